//! The answers to a question, each with its number and meaning. A long list shows only the entries around the selected
//! one, so that the rest of the page stays visible.

use unicode_width::UnicodeWidthStr as _;

use crate::{
    compose::only_if,
    doc::{Doc, centred_start},
    pending_decision::{self, Offer},
    pick_list,
    theme::TextRole,
};
use runbook::model::{Input, InputKind};
use session::{RenderContext, State};

/// Most lines of details for the selected entry.
const DETAILS_MAX: usize = 3;
/// The widest answers that have their meanings next to them, in a column.
const VALUE_WIDTH_MAX: usize = 24;

/// The answers as text of this width, with at most this many entries.
pub fn offers_text(state: &State, input: &Input, width: u16, max_entries: usize) -> String {
    Doc::render_text(width, |doc| {
        write_offers(
            state,
            doc,
            input,
            &pending_decision::offers(state, input),
            max_entries,
        );
    })
}

pub fn write_offers(
    state: &State,
    doc: &mut Doc,
    input: &Input,
    offered: &[Offer],
    max_entries: usize,
) {
    if let InputKind::Pick { show, .. } = &input.kind {
        return write_pick_list(state, doc, input, show, offered, max_entries);
    }
    let widest = offered
        .iter()
        .map(|offer| offer.label.width())
        .max()
        .unwrap_or(0)
        .min(VALUE_WIDTH_MAX);
    for (number, offer) in (1..).zip(offered) {
        let shown = &offer.label;
        let recommended = only_if(offer.is_recommended, "  (recommended)");
        let means = offer.meaning.as_ref().map_or("", |means| means.trim_end());
        let role = if offer.is_recommended {
            TextRole::Strong
        } else {
            TextRole::Plain
        };
        let (label, text) = match widest.checked_sub(shown.width()) {
            Some(blanks) => (
                format!("{number} {shown}{:blanks$}  ", ""),
                format!("{means}{recommended}"),
            ),
            // A longer answer has its meaning below it.
            None => (
                format!("{number} "),
                format!("{shown}  {means}{recommended}"),
            ),
        };
        doc.item(offer.item(input), role, &label, role, text.trim_end());
    }
}

/// Adds the entries of a list from a step's outputs, with details of the selected one.
fn write_pick_list(
    state: &State,
    doc: &mut Doc,
    input: &Input,
    show: &[String],
    offered: &[Offer],
    max_entries: usize,
) {
    let entries = RenderContext::local(state).pick_entries(input);
    let layout = pick_list::lay_out(doc.theme, &entries, show, doc.remaining_width(5));
    let selected = offered
        .iter()
        .position(|offer| doc.selected == Some(offer.item(input)));
    let from = centred_start(selected.unwrap_or(0), max_entries, offered.len());
    doc.labelled("   ", TextRole::Dim, &layout.heading);
    for (index, (offer, (line, is_usable))) in offered
        .iter()
        .zip(&layout.lines)
        .enumerate()
        .skip(from)
        .take(max_entries)
    {
        doc.item(
            offer.item(input),
            TextRole::Dim,
            &format!("{:<3}", index + 1),
            pick_list::role(*is_usable),
            line,
        );
    }
    if offered.len() > max_entries {
        doc.text(
            TextRole::Dim,
            &format!(
                "   entries {} to {} of {}",
                from + 1,
                from + max_entries,
                offered.len()
            ),
        );
    }
    if let Some(index) = entries.iter().position(session::is_advised) {
        doc.labelled(
            "   ",
            TextRole::Strong,
            &format!("{} is recommended", index + 1),
        );
    }
    if let Some(entry) = selected.and_then(|index| entries.get(index)) {
        for (line, role) in pick_list::details(entry, show, &layout.shortened)
            .iter()
            .take(DETAILS_MAX)
        {
            doc.labelled("   ", *role, line);
        }
    }
}
