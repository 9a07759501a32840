//! The page of a decision: the situation, the findings, and the possible answers with their consequences.

use super::{Scene, offers::offers, step_page};
use crate::{
    compose::{longest, only_if},
    correction,
    doc::Doc,
    model::{self, Item},
    pending_decision::{self, PendingDecision},
    pick_list,
    theme::Role,
};
use runbook::model::{Confirm, Danger, Decision, InputKind, LOCAL, StepId};
use session::{Context, State, StepState};
use text::words::duration;

/// Width of pages that are recorded, not drawn.
pub const RECORD_WIDTH: u16 = 120;
/// Older findings show their age.
const MINUTE_MS: u64 = 60_000;

/// For a part that is not shortened.
const ALL: usize = usize::MAX;
/// A shortened list of answers has at least this many entries.
const ENTRIES_LEAST: usize = 5;
/// The line mode shows this many.
const ENTRIES_AS_TEXT: usize = 12;

/// How much of a decision's findings is shown: rows of the table, lines of each step's findings, and lines of the
/// explanation.
type Room = (usize, usize, usize);

/// For a page that may be long.
const ENOUGH: Room = (6, 7, ALL);
/// Tried in this order until the answers are visible.
const LESS: [Room; 6] = [
    ENOUGH,
    (4, 3, ALL),
    (3, 1, ALL),
    (2, 1, 4),
    (3, 0, 4),
    (1, 0, 2),
];

/// The page of a decision, in the form of an empty one. On a small screen the findings are shortened, so that the
/// answers stay visible; the page says how to see the rest.
pub fn page(scene: Scene<'_>, pending: PendingDecision<'_>, empty: &Doc, height: usize) -> Doc {
    let mut page = draft(scene, pending, empty, ENOUGH, ALL);
    for limits in LESS {
        if page.len() <= height {
            break;
        }
        page = draft(scene, pending, empty, limits, ENTRIES_LEAST);
        if page.len() < height {
            page = draft(
                scene,
                pending,
                empty,
                limits,
                ENTRIES_LEAST + height - page.len(),
            );
        }
    }
    page
}

fn draft(
    scene: Scene<'_>,
    pending: PendingDecision<'_>,
    empty: &Doc,
    limits: Room,
    entries: usize,
) -> Doc {
    let (state, PendingDecision { step, model, .. }) = (scene.state(), pending);
    let mut doc = Doc::selecting(empty.theme, empty.width, empty.selected.clone());
    body(state, pending, &mut doc, limits, entries);
    // While the phrase is being typed, its field says what to do.
    if let Confirm::Phrase(phrase) = &model.confirm
        && !scene.ui.asks_to_run()
    {
        doc.gap();
        match state
            .checklist(model)
            .filter(|item| !step.ticked.contains(&item.id))
            .count()
        {
            0 => {}
            1 => doc.text(Role::Strong, "First tick the box: space"),
            _ => doc.text(Role::Strong, "First tick every box: space"),
        }
        doc.labelled(
            "Enter, then type  ",
            Role::Strong,
            &Context::here(state).show(phrase),
        );
    }
    doc.decisive = doc.len();
    let has_list = model
        .inputs
        .iter()
        .any(|input| matches!(input.kind, InputKind::Pick { .. }));
    let minutes = step
        .ready
        .map_or(0, |ready| scene.situation.now.since(ready) / MINUTE_MS);
    if minutes > 0 && (has_list || pending.has_evidence()) {
        let age = duration(minutes * MINUTE_MS);
        doc.gap();
        doc.text(
            Role::Dim,
            &format!("found {age} ago: all ages and numbers are from that time"),
        );
    }
    doc
}

/// The question of a step as text of this width: its decision if the runbook has one, else the step itself.
pub fn question_text(state: &State, id: &StepId, width: u16) -> String {
    Doc::record(width, |doc| match model::step(state, id) {
        Some((step, model))
            if step.reopened.is_none()
                && let Some(decision) = &model.decision =>
        {
            body(
                state,
                PendingDecision {
                    step,
                    model,
                    decision,
                },
                doc,
                ENOUGH,
                ENTRIES_AS_TEXT,
            );
            // A step without actions asks for work by hand: show the instructions.
            if model.actions.is_empty() && !model.checklist.is_empty() {
                doc.gap();
                step_page::by_person(state, doc, model);
            }
        }
        _ => step_page::confirm_body(state, id, doc),
    })
}

fn body(
    state: &State,
    pending: PendingDecision<'_>,
    doc: &mut Doc,
    (rows, findings, explanation): Room,
    entries: usize,
) {
    let PendingDecision {
        step,
        model,
        decision,
    } = pending;
    let context = Context::here(state);
    let role = if decision.warns || model.danger >= Danger::Destroys {
        Role::Bad
    } else {
        Role::Strong
    };
    doc.text(role, context.show(&decision.headline).trim_end());
    if let Some(means) = &decision.means {
        doc.begin_of(context.show(means).trim(), explanation);
    }
    if let Some(costs) = context.known(decision.costs.as_ref()) {
        doc.text(Role::Bad, costs.trim_end());
    }
    if let Some(away) = state.says_who_is_away(model) {
        doc.text(Role::Bad, &away);
    }
    doc.gap();
    decision_table(state, decision, rows, doc);
    let widest = longest(decision.evidence.iter().map(|(label, _)| label));
    for (label, id) in &decision.evidence {
        if let Some(earlier) = state.step(id) {
            evidence(doc, format!("  {label:<widest$}  "), earlier, findings);
        }
    }
    doc.gap();
    step_page::checklist(state, doc, step, model);
    if let Some((input, offered)) = pending_decision::asked(state, model) {
        doc.text(Role::Dim, &input.title);
        offers(state, doc, input, &offered, entries);
        if let Some(earlier) = correction::rests_on(state, decision) {
            let number = format!("{} ", offered.len() + 1);
            doc.item(
                Item::Correct(earlier.id.clone()),
                Role::Dim,
                &number,
                Role::Plain,
                "correct a finding",
            );
        }
    }
    let covered = pending_decision::covered_by(state, &model.id);
    if !covered.is_empty() && model.danger > Danger::Reads {
        doc.labelled("then  ", Role::Dim, &covered.join(" \u{b7} "));
    }
}

/// Adds the table of the decision with at most this many rows. If all rows are wanted, each of them is followed by
/// the complete texts that did not fit into its line.
pub fn decision_table(state: &State, decision: &Decision, max_rows: usize, doc: &mut Doc) {
    let Some(table) = &decision.table else { return };
    let entries = Context::here(state).list(&table.from, &table.list);
    if entries.is_empty() {
        return;
    }
    let layout = pick_list::lay_out(doc.theme, &entries, &table.show, doc.room(2));
    doc.fact(&layout.heading, "");
    for ((line, is_usable), cut) in layout.lines.iter().zip(&layout.cut).take(max_rows) {
        doc.text(pick_list::role(*is_usable), line);
        for (name, text) in cut.iter().filter(|_| max_rows == ALL) {
            doc.fact(&format!("    {name}  "), text);
        }
    }
    if entries.len() > max_rows {
        doc.text(
            Role::Dim,
            &format!("  and {} more: e shows all", entries.len() - max_rows),
        );
    }
    doc.gap();
}

/// Adds the findings of an earlier step. Hosts with the same findings share a line.
fn evidence(doc: &mut Doc, mut label: String, step: &StepState, max_rows: usize) {
    let reports = model::reports(step);
    for (report, hosts) in reports.iter().take(max_rows) {
        let named = hosts.iter().any(|host| host.as_str() != LOCAL);
        doc.fact(
            &label,
            &(only_if(named, model::names(hosts) + "  ") + report),
        );
        label = " ".repeat(label.chars().count());
    }
    if reports.len() > max_rows || reports.is_empty() && !step.rows.is_empty() {
        match max_rows {
            0 => doc.labelled(&label, Role::Dim, "e shows it"),
            _ => doc.text(Role::Dim, "  and more: e shows all"),
        }
    }
}
