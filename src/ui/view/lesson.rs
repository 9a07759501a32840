//! The page before an item of the checklist, for someone who learns: why it is needed, and how to do it by hand.

use crate::{
    content::model,
    drawing::{doc::Doc, theme::TextRole},
};
use runbook::{
    model::{LOCAL, Step, StepId},
    template::{self, TemplatePart},
    text::Text,
};
use session::{RenderContext, State};
use text::compose::JoinExt;

/// The reason for the item that has this step. Without one, that of the step.
pub fn reason_of(state: &State, id: &StepId) -> String {
    let item = state
        .runbook()
        .item_of(id)
        .and_then(|item| item.outline)
        .filter(|item| !item.why.is_empty());
    item.map(|item| item.why.clone())
        .or_else(|| {
            Some(
                RenderContext::local(state)
                    .display(&state.runbook_step(id)?.why)
                    .trim()
                    .to_owned(),
            )
        })
        .unwrap_or_default()
}

/// False for a side question, to which the reason of its item does not apply.
pub fn stands_for_item(state: &State, model: &Step) -> bool {
    model.decision.is_none()
        || model.has_changes()
        || state
            .runbook()
            .item_of(&model.id)
            .is_some_and(|item| item.first.id == model.id)
}

pub fn write_page(state: &State, doc: &mut Doc) {
    let Some(item) = state.lesson() else { return };
    doc.text(TextRole::Strong, &format!("Next: {}", item.title()));
    doc.optional_fact("why         ", &reason_of(state, &item.first.id));
    if let Some(item) = item.outline.filter(|item| !item.without.is_empty()) {
        doc.labelled("without it  ", TextRole::Warn, &item.without);
    }
    let mut has_heading = false;
    for step in item
        .main_steps()
        .filter(|step| state.will_run(step) != Some(false))
    {
        let groups = model::manual_commands(state, &step.id, None);
        let Some((commands, hosts)) = groups.first() else {
            continue;
        };
        if !has_heading {
            has_heading = true;
            doc.gap();
            doc.text(
                TextRole::Dim,
                "Type nothing now. By hand, with your own value for each $NAME:",
            );
        }
        let place = match (model::host_list(hosts), groups.len()) {
            (hosts, _) if hosts == LOCAL || hosts.starts_with('<') => String::new(),
            (hosts, 1) => format!(", on {hosts}"),
            (hosts, _) => format!(", on {hosts} and likewise on the others"),
        };
        doc.text(TextRole::Strong, &format!("{}{place}", step.title));
        if step.instructions.is_some() {
            super::markdown::write(doc, commands);
            continue;
        }
        // A reader without a session has none of its files.
        let written = step.on_paper.as_ref().unwrap_or(&step.by_hand);
        match hosts.first() {
            Some(host) if !written.0.is_empty() => {
                let context = RenderContext::new(state, host);
                doc.code(
                    2,
                    context
                        .render_commands(&with_short_names(written, context))
                        .trim_end(),
                );
            }
            _ => doc.code(2, commands.trim_end()),
        }
    }
}

/// Writes `$LOG_DIR` for `{{ host.log_dir }}`. Only the cluster's own values stay, unless they have a path: all others
/// differ from one host or session to the next, and would hide the idea.
fn with_short_names(commands: &Text, context: RenderContext<'_>) -> Text {
    let mut text = String::new();
    for part in template::parse(&commands.0).unwrap_or_default() {
        let piece = match part {
            TemplatePart::Literal(literal) => literal.replace("{{", "\\{{"),
            TemplatePart::Placeholder(name) => {
                let placeholder = Text(format!("{{{{ {name} }}}}"));
                let is_short = context.render(&placeholder).is_ok_and(|value| {
                    !value
                        .split([' ', '\'', '='])
                        .any(|word| word.starts_with('/'))
                });
                match *name.parts() {
                    ["cluster" | "service", ..] if is_short => placeholder.0,
                    ["host", "name"] => "$HOST".to_owned(),
                    ref parts => format!(
                        "${}",
                        parts
                            .iter()
                            .skip(1)
                            .joined("_")
                            .replace('-', "_")
                            .to_uppercase()
                    ),
                }
            }
        };
        text.push_str(&piece);
    }
    Text(text)
}

/// The same for line mode.
pub fn lesson_text(state: &State, width: u16) -> String {
    Doc::render_text(width, |doc| write_page(state, doc))
}
