//! The answers to a question, each with its number and meaning. A long list shows only the entries around the selected
//! one, so that the rest of the page stays visible.

use unicode_width::UnicodeWidthStr as _;

use crate::{
    content::{
        pending_decision::{self, Offer},
        pick_list,
    },
    drawing::{
        doc::{Doc, centred_start},
        theme::TextRole,
    },
};
use runbook::model::{Input, InputKind};
use session::{RenderContext, State};
use text::compose::only_if;

/// Most warnings about the selected entry.
const WARNINGS_MAX: usize = 3;
const RECOMMENDED: &str = " (recommended)";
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
    let columns = column_widths(doc, input, offered, widest);
    if let Some(columns) = &columns {
        let (first, last) = table_row(columns, &input.columns);
        doc.labelled(&" ".repeat(widest + 4), TextRole::Dim, &(first + last));
    }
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
            Some(blanks)
                if let Some(columns) = &columns
                    && !offer.cells.is_empty() =>
            {
                let (first, last) = table_row(columns, &offer.cells);
                (
                    format!("{number} {shown}{:blanks$}  {first}", ""),
                    format!("{last}{recommended}"),
                )
            }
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

/// The widths of all columns but the last, which wraps. `None` if the answers are sentences, which lose nothing at any width.
fn column_widths(
    doc: &Doc,
    input: &Input,
    offered: &[Offer],
    label_width: usize,
) -> Option<Vec<usize>> {
    let headings = input
        .columns
        .split_last()
        .filter(|_| !doc.is_text)?
        .1
        .iter()
        .enumerate();
    let widths: Vec<_> = headings
        .map(|(at, heading)| {
            Some(
                offered
                    .iter()
                    .filter_map(|offer| Some(offer.cells.get(at)?.width()))
                    .max()?
                    .max(heading.width()),
            )
        })
        .collect::<Option<_>>()?;
    let before_last = label_width + 4 + widths.iter().map(|width| width + 2).sum::<usize>();
    (before_last <= usize::from(doc.width) * 2 / 3).then_some(widths)
}

fn table_row<'a>(widths: &[usize], cells: &'a [String]) -> (String, &'a str) {
    let first = cells
        .iter()
        .zip(widths)
        .map(|(cell, width)| format!("{cell:<width$}  "));
    (first.collect(), cells.last().map_or("", String::as_str))
}

/// Adds everything that is known about one answer.
pub fn write_details(state: &State, doc: &mut Doc, input: &Input, value: &str) -> Option<()> {
    let (index, offer) = pending_decision::offers(state, input)
        .into_iter()
        .enumerate()
        .find(|(_, offer)| offer.value == value)?;
    if let InputKind::Pick { show, .. } = &input.kind {
        let entry = pick_list::entries(state, input).into_iter().nth(index)?;
        for (line, role) in pick_list::details(&entry, show, &[]) {
            doc.text(role, &line);
        }
        doc.text(TextRole::Plain, &pick_list::describe(&entry, show));
    } else {
        let context = RenderContext::local(state);
        let details =
            context.render_if_known(context.offered_choices(input).get(index)?.details.as_ref());
        doc.text(
            TextRole::Plain,
            details
                .filter(|text| !text.is_empty())
                .or(offer.meaning)?
                .trim(),
        );
    }
    Some(())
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
    let entries = pick_list::entries(state, input);
    let layout = lay_out(doc, &entries, show);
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
            &format!(
                "{line}{}",
                only_if(
                    entries.get(index).is_some_and(session::is_advised),
                    RECOMMENDED
                )
            ),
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
    if let Some(index) = entries
        .iter()
        .position(session::is_advised)
        .filter(|index| !(from..from.saturating_add(max_entries)).contains(index))
    {
        doc.labelled(
            "   ",
            TextRole::Strong,
            &format!(
                "{} is recommended: {}",
                index + 1,
                layout.lines.get(index).map_or("", |(line, _)| line.trim())
            ),
        );
    }
    // The other details are shown only if there is room.
    let details = selected
        .and_then(|index| entries.get(index))
        .map(|entry| pick_list::details(entry, show, &[]));
    for (line, role) in details
        .iter()
        .flatten()
        .filter(|(_, role)| is_warning(*role))
        .take(WARNINGS_MAX)
    {
        doc.labelled(
            &format!("answer {}:  ", selected.unwrap_or(0) + 1),
            *role,
            line,
        );
    }
}

fn is_warning(role: TextRole) -> bool {
    matches!(role, TextRole::Warn | TextRole::Bad)
}

fn lay_out(doc: &Doc, entries: &[serde_json::Value], show: &[String]) -> pick_list::ListLayout {
    let mark = only_if(entries.iter().any(session::is_advised), RECOMMENDED.len());
    pick_list::lay_out(doc.theme, entries, show, doc.remaining_width(5 + mark))
}

/// Adds the details of the selected answer, as far as they fit into a page of this height.
pub fn write_selected_details(
    state: &State,
    doc: &mut Doc,
    input: &Input,
    height: usize,
) -> Option<()> {
    let context = RenderContext::local(state);
    let index = pending_decision::offers(state, input)
        .iter()
        .position(|offer| doc.selected == Some(offer.item(input)))?;
    let mut details = Doc::with_selection(doc.theme, doc.width, None);
    if let InputKind::Pick { show, .. } = &input.kind {
        let entries = pick_list::entries(state, input);
        let mut label = format!("answer {}:  ", index + 1);
        for (line, role) in pick_list::details(
            entries.get(index)?,
            show,
            &lay_out(doc, &entries, show).shortened,
        ) {
            if !is_warning(role) {
                details.labelled(&label, role, &line);
                label = " ".repeat(label.len());
            }
        }
    } else {
        let text =
            context.render_if_known(context.offered_choices(input).get(index)?.details.as_ref())?;
        details.optional_fact(&format!("answer {}:  ", index + 1), text.trim());
        // A few lines of a list would mislead.
        (doc.len() + details.len() < height).then(|| doc.gap())?;
    }
    let room = height
        .checked_sub(doc.len())
        .filter(|room| *room > 1 || *room >= details.len())?;
    doc.append(details, room);
    Some(())
}
