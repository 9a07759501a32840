//! The answers to a question, each with its number and meaning. A long list shows only the entries around the selected
//! one, so that the rest of the page stays visible.

use unicode_width::UnicodeWidthStr as _;

use crate::{
    content::{
        decision::Answers,
        model::PageItem,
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
const LABEL_WIDTH_MAX: usize = 26;
/// A narrower column would break a meaning into many lines.
const MEANING_WIDTH_MIN: usize = 36;
/// A table of plans needs this width.
const PLANS_WIDTH_MIN: usize = 68;

/// One numbered answer.
pub struct AnswerRow {
    pub item: PageItem,
    pub label: String,
    pub meaning: String,
    pub is_recommended: bool,
}

/// The answers as text of this width, with at most this many entries.
pub fn offers_text(state: &State, input: &Input, width: u16, max_entries: usize) -> String {
    let offers = pending_decision::offers(state, input);
    Doc::render_text(width, |doc| match &input.kind {
        InputKind::Pick { show, .. } => {
            write_pick_list(state, doc, input, show, &offers, max_entries);
        }
        _ => write_rows(doc, 1, &offer_rows(input, &offers)),
    })
}

/// True if the answers are a list that would lose too much on this page.
pub fn is_too_wide(state: &State, input: &Input, doc: &Doc) -> bool {
    match &input.kind {
        _ if doc.text_width() >= PLANS_WIDTH_MIN => false,
        InputKind::Pick { show, .. } => !lay_out(doc, &pick_list::entries(state, input), show)
            .shortened
            .is_empty(),
        _ => !input.columns.is_empty(),
    }
}

/// Adds the question of a decision. Plans are one list, and exits and settings another.
pub fn write_answers(state: &State, answers: &Answers<'_>, max_entries: usize, doc: &mut Doc) {
    let Some((input, offers)) = &answers.question else {
        return;
    };
    let mut offers = offers.clone();
    for offer in &mut offers {
        if !doc.is_text && answers.exit == Some(offer.item(input)) {
            offer.label.push_str(" [E]");
        }
    }
    let listed = match &input.kind {
        InputKind::Pick { show, .. } => {
            doc.text(TextRole::Dim, &input.title);
            write_pick_list(state, doc, input, show, &offers, max_entries);
            offers.len()
        }
        _ => {
            let last_plan = offers.iter().rposition(|offer| offer.is_plan);
            let (plans, _) = offers.split_at(last_plan.map_or(offers.len(), |at| at + 1));
            write_plans(doc, input, plans);
            plans.len()
        }
    };
    // An exit explains itself when it is selected.
    let is_explained = |item: &PageItem| doc.is_text || doc.selected.as_ref() == Some(item);
    let mut others = offer_rows(input, offers.split_at(listed).1);
    for row in others.iter_mut().filter(|row| !is_explained(&row.item)) {
        row.meaning.clear();
    }
    others.extend(answers.settings.iter().map(|setting| AnswerRow {
        item: setting.item.clone(),
        label: setting.label.clone(),
        meaning: only_if(
            setting.is_unusual || is_explained(&setting.item),
            setting.meaning.clone(),
        ),
        is_recommended: false,
    }));
    // Line mode selects nothing, so it explains the recommended plan.
    let explained = offers
        .iter()
        .zip(1..)
        .find(|(offer, _)| match &doc.selected {
            Some(selected) => *selected == offer.item(input),
            None => offer.is_recommended,
        });
    if let Some((
        Offer {
            does: Some(does), ..
        },
        number,
    )) = explained
    {
        doc.gap();
        doc.labelled(&format!("Plan {number} "), TextRole::Plain, does.trim());
    }
    if let Some(advice) = &answers.advice {
        doc.gap();
        doc.text(TextRole::Plain, advice);
    }
    if answers.has_plans() {
        doc.gap();
        doc.text(TextRole::Dim, "Or, instead of these plans:");
    }
    write_rows(doc, listed + 1, &others);
}

fn offer_rows(input: &Input, offers: &[Offer]) -> Vec<AnswerRow> {
    let rows = offers.iter().map(|offer| AnswerRow {
        item: offer.item(input),
        label: offer.label.clone(),
        meaning: offer
            .meaning
            .as_deref()
            .unwrap_or_default()
            .trim_end()
            .to_owned(),
        is_recommended: offer.is_recommended,
    });
    rows.collect()
}

/// Adds answers from this number on. Their meanings stand next to them if there is room, and else below them.
pub fn write_rows(doc: &mut Doc, first: usize, rows: &[AnswerRow]) {
    let labels = rows.iter().map(|row| row.label.width());
    let widest = labels
        .filter(|width| *width <= LABEL_WIDTH_MAX)
        .max()
        .unwrap_or(0);
    let room = doc.text_width().saturating_sub(widest + 4);
    let mark = |row: &AnswerRow| only_if(row.is_recommended, RECOMMENDED);
    let has_column = room >= MEANING_WIDTH_MIN
        || rows
            .iter()
            .all(|row| row.meaning.width() + mark(row).len() <= room);
    for (number, row) in (first..).zip(rows) {
        let role = if row.is_recommended {
            TextRole::Strong
        } else {
            TextRole::Plain
        };
        let item = row.item.clone();
        if has_column && let Some(blanks) = widest.checked_sub(row.label.width()) {
            let label = format!("{number} {}{:blanks$}  ", row.label, "");
            doc.item(
                item,
                role,
                &label,
                TextRole::Plain,
                (row.meaning.clone() + mark(row)).trim(),
            );
        } else {
            doc.item(
                item,
                role,
                &format!("{number} "),
                role,
                &(row.label.clone() + mark(row)),
            );
            if !row.meaning.is_empty() {
                doc.labelled("    ", TextRole::Dim, &row.meaning);
                doc.extend_item();
            }
        }
    }
}

/// The question is the heading of the first column.
fn write_plans(doc: &mut Doc, input: &Input, plans: &[Offer]) {
    let labels = plans.iter().map(|offer| offer.label.width());
    let widest = labels.fold(input.title.width().saturating_sub(2), usize::max);
    let Some(columns) = column_widths(doc, input, plans, widest) else {
        doc.text(TextRole::Dim, &input.title);
        return write_rows(doc, 1, &offer_rows(input, plans));
    };
    let (first, last) = table_row(&columns, &input.columns);
    doc.labelled(
        &format!("{:<1$}{first}", input.title, widest + 4),
        TextRole::Dim,
        last,
    );
    for (number, offer) in (1..).zip(plans) {
        let role = if offer.is_recommended {
            TextRole::Strong
        } else {
            TextRole::Plain
        };
        let (first, last) = match &offer.meaning {
            Some(meaning) if offer.cells.is_empty() => (String::new(), meaning.trim_end()),
            _ => table_row(&columns, &offer.cells),
        };
        // A line below the list names the recommended plan, with its reason.
        let mark = only_if(offer.is_recommended && offer.because.is_none(), RECOMMENDED);
        doc.item(
            offer.item(input),
            role,
            &format!("{number} {:<widest$}  {first}", offer.label),
            role,
            &format!("{last}{mark}"),
        );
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
        let details = context
            .choice_words(context.offered_choices(input).get(index)?)
            .details;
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

/// Adds the details of a list's selected entry, as far as they fit into a page of this height.
pub fn write_selected_details(
    state: &State,
    doc: &mut Doc,
    input: &Input,
    height: usize,
) -> Option<()> {
    let InputKind::Pick { show, .. } = &input.kind else {
        return None;
    };
    let offers = pending_decision::offers(state, input);
    let index = offers
        .iter()
        .position(|offer| doc.selected == Some(offer.item(input)))?;
    let entries = pick_list::entries(state, input);
    let mut details = doc.like();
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
    if doc.len() + details.len() < height {
        doc.gap();
    }
    let room = height
        .checked_sub(doc.len())
        .filter(|room| *room > 1 || *room >= details.len())?;
    doc.append(details, room);
    Some(())
}
