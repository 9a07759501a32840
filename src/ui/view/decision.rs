//! Lays out a [`Decision`]. A small page leaves out pictures, tables and ticks, but never a cost or an instruction.

use super::{Scene, decision_table, offers, proof_grid, step_page, timeline};
use crate::{
    content::{
        decision::Decision,
        model,
        pending_decision::{self, PendingDecision},
    },
    drawing::{doc::Doc, theme::TextRole},
};
use runbook::model::{Danger, InputKind, StepId};
use session::State;
use text::{compose::only_if, words::duration};

/// Width of pages that are recorded, not drawn.
pub const RECORD_WIDTH: u16 = 120;
/// Older findings show their age.
const MINUTE_MS: u64 = 60_000;
/// A shortened list of answers has at least this many entries.
const ENTRIES_MIN: usize = 5;
/// A longer list leaves this many lines for the details of the selected entry.
const DETAIL_LINES: usize = 3;
/// Line mode shows this many entries.
const ENTRIES_AS_TEXT: usize = 12;

/// How much room a page has, the least first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Room {
    /// No empty lines, and the checks are only counted.
    Tight,
    /// A table has its first rows.
    Small,
    Usual,
    /// Also for the time line.
    Ample,
}

/// The lines of the whole page, or of its shortest form.
pub fn height(
    scene: Scene<'_>,
    pending: PendingDecision<'_>,
    empty: &Doc,
    is_tight: bool,
) -> usize {
    let decision = Decision::new(scene.state(), pending, scene.situation.leader);
    let (room, entries) = if is_tight {
        (Room::Tight, ENTRIES_MIN)
    } else {
        (Room::Ample, ENTRIES_AS_TEXT)
    };
    lay_out(scene, pending, &decision, empty, (room, entries)).len()
}

/// The fullest page that fits this height, in the form of an empty one. If none fits, the shortest one scrolls.
pub fn build_page(
    scene: Scene<'_>,
    pending: PendingDecision<'_>,
    empty: &Doc,
    height: usize,
    has_pane: bool,
) -> Doc {
    let decision = Decision::new(scene.state(), pending, scene.situation.leader);
    let build = |room, entries| lay_out(scene, pending, &decision, empty, (room, entries));
    let room = [Room::Ample, Room::Usual, Room::Small]
        .into_iter()
        .find(|room| build(*room, ENTRIES_MIN).len() <= height)
        .unwrap_or(Room::Tight);
    let mut page = build(room, ENTRIES_MIN);
    if let Some((input, _)) = &decision.input.question
        && matches!(input.kind, InputKind::Pick { .. })
    {
        let spare = height.saturating_sub(page.len() + only_if(!has_pane, DETAIL_LINES));
        page = build(room, ENTRIES_MIN + spare);
        if !has_pane {
            offers::write_selected_details(scene.state(), &mut page, input, height);
        }
    }
    page
}

fn lay_out(
    scene: Scene<'_>,
    pending: PendingDecision<'_>,
    decision: &Decision<'_>,
    empty: &Doc,
    (room, entries): (Room, usize),
) -> Doc {
    let state = scene.state();
    let mut doc = Doc::with_selection(empty.theme, empty.width, empty.selected.clone());
    doc.key_prefix = only_if(scene.ui.is_confirming_run(), "Esc, then ");
    doc.has_no_gaps = room == Room::Tight;
    write_situation(state, pending, decision, room, &mut doc);
    if room == Room::Ample {
        timeline::write(&decision.proof.timeline, &mut doc);
    }
    if let Some(grid) = &decision.proof.grid {
        proof_grid::write(
            grid,
            room > Room::Tight,
            Some(scene.situation.now),
            &mut doc,
        );
    }
    doc.gap();
    write_input(state, pending, decision, entries, &mut doc);
    // While the phrase is being typed, its field says what to do.
    if let Some(phrase) = &decision.input.phrase
        && !scene.ui.is_confirming_run()
    {
        doc.gap();
        if state
            .checklist(pending.model)
            .any(|item| !pending.step.ticked.contains(&item.id))
        {
            doc.text(TextRole::Strong, "First tick every box");
        }
        doc.labelled("Enter, then type  ", TextRole::Strong, phrase);
    }
    doc.trim_end();
    doc.required_lines = doc.len();
    write_age(scene, pending, &mut doc);
    doc
}

/// Says how old the findings are, after a minute.
fn write_age(scene: Scene<'_>, pending: PendingDecision<'_>, doc: &mut Doc) {
    let PendingDecision { step, model, .. } = pending;
    let has_list = model
        .inputs
        .iter()
        .any(|input| matches!(input.kind, InputKind::Pick { .. }));
    let minutes = step
        .ready_at
        .map_or(0, |ready| scene.situation.now.since(ready) / MINUTE_MS);
    if minutes > 0 && (has_list || pending.has_evidence()) {
        let verb = if step.reopen_reason.is_some() {
            "may be"
        } else {
            "are"
        };
        doc.text(
            TextRole::Dim,
            &format!(
                "All ages and numbers {verb} from {} ago.",
                duration(minutes * MINUTE_MS)
            ),
        );
    }
}

/// The question of a step as text of this width: its decision if the runbook has one, else the step itself.
pub fn question_text(state: &State, id: &StepId, width: u16) -> String {
    Doc::render_text(width, |doc| match model::step(state, id) {
        Some((step, model)) if let Some(decision) = pending_decision::decision_of(state, model) => {
            let pending = PendingDecision {
                step,
                model,
                decision,
            };
            let decision = Decision::new(state, pending, None);
            write_situation(state, pending, &decision, Room::Usual, doc);
            if let Some(grid) = &decision.proof.grid {
                proof_grid::write(grid, true, None, doc);
            }
            doc.gap();
            write_input(state, pending, &decision, ENTRIES_AS_TEXT, doc);
            // A step without actions asks for work by hand: show the instructions.
            if model.actions.is_empty() && !model.checklist.is_empty() && !model.is_manual() {
                doc.gap();
                step_page::write_manual_work(state, doc, model);
            }
        }
        _ => step_page::write_confirmation(state, id, doc),
    })
}

fn write_situation(
    state: &State,
    pending: PendingDecision<'_>,
    decision: &Decision<'_>,
    room: Room,
    doc: &mut Doc,
) {
    let role = if decision.is_bad_news {
        TextRole::Bad
    } else {
        TextRole::Strong
    };
    super::resume::write_news(decision.news.as_ref(), doc);
    doc.text(role, &decision.headline);
    doc.optional_fact("", &decision.reason);
    // A text has no pane for the table and the background.
    let is_brief =
        !doc.is_text && (decision.input.has_plans() || !pending.decision.proof.is_empty());
    if is_brief && decision.input.has_plans() {
        decision_table::write_in_a_line(state, pending.decision, doc);
    } else {
        doc.gap();
    }
    let background = only_if(!is_brief, decision.proof.background.as_slice());
    let shown = match room {
        _ if doc.is_text => usize::MAX,
        Room::Tight => 1,
        Room::Small => 3,
        Room::Usual | Room::Ample => 8,
    };
    let rows: Vec<_> = decision
        .costs
        .rows
        .iter()
        .chain(background.iter().take(shown))
        .cloned()
        .collect();
    doc.facts(&rows);
    if background.len() > shown {
        doc.text(TextRole::Dim, "and more: Tab shows the details");
    }
    for warning in &decision.costs.warnings {
        doc.text(TextRole::Warn, warning.trim());
    }
    doc.gap();
    match room {
        _ if is_brief => {}
        Room::Tight if pending.model.danger == Danger::Reads => {
            decision_table::write_in_a_line(state, pending.decision, doc);
        }
        Room::Tight | Room::Small => {
            decision_table::write_decision_table(state, pending.decision, 2, doc);
        }
        Room::Usual | Room::Ample => {
            decision_table::write_decision_table(state, pending.decision, 6, doc);
        }
    }
}

fn write_input(
    state: &State,
    pending: PendingDecision<'_>,
    decision: &Decision<'_>,
    entries: usize,
    doc: &mut Doc,
) {
    if pending.model.is_manual() {
        step_page::write_manual_work(state, doc, pending.model);
    }
    step_page::write_checklist(state, doc, pending.step, pending.model);
    offers::write_answers(state, &decision.input, entries, doc);
}
