//! What a person can do while the current step waits.

use crate::{
    content::model,
    dialog::owner_messages,
    drawing::{doc::Doc, theme::TextRole},
};
use session::{Finding, RenderContext, State};

/// `key` writes a key as the front end takes it.
pub fn write(state: &State, doc: &mut Doc, key: fn(char) -> String) {
    let Some((_, model)) = model::current(state)
        .filter(|(_, model)| model.meanwhile.is_some() || model.offer.is_some())
    else {
        return;
    };
    match state
        .current_side_action()
        .and_then(|action| action.result.as_ref())
    {
        Some(Ok(report)) => doc.finding("", Finding::Holds, report),
        Some(Err(why)) => doc.finding("", Finding::Fails, why),
        None => {}
    }
    if let Some(offer) = state.open_offer() {
        doc.marked(TextRole::Strong, &key('P'), TextRole::Plain, &offer.say);
    }
    if !owner_messages(state).is_empty() {
        doc.marked(
            TextRole::Strong,
            &key('O'),
            TextRole::Plain,
            "a message for each owner",
        );
    }
    if let Some(advice) = RenderContext::local(state)
        .render_if_known(model.meanwhile.as_ref())
        .filter(|text| !text.is_empty())
    {
        doc.text(TextRole::Plain, advice.trim());
    }
}

/// The same for line mode.
pub fn meanwhile_text(state: &State) -> String {
    Doc::render_text(super::RECORD_WIDTH, |doc| {
        write(state, doc, |key| format!(":{key}  "));
    })
}
