//! The page of a decision: the situation, the findings, and the possible answers with their consequences.

use super::{
    Scene,
    offers::{write_offers, write_selected_details},
    step_page,
};
use crate::{
    content::{
        model::{self, PageItem},
        pending_decision::{self, PendingDecision},
        pick_list,
    },
    drawing::{compose::max_chars, doc::Doc, theme::TextRole},
    flows::correction,
};
use runbook::model::{Confirm, Danger, DecisionScreen, InputKind, LOCAL, StepId};
use session::{RenderContext, State, StepState};
use text::compose::{JoinExt, only_if};
use text::words::duration;

/// Width of pages that are recorded, not drawn.
pub const RECORD_WIDTH: u16 = 120;
/// Older findings show their age.
const MINUTE_MS: u64 = 60_000;

/// For a part that is not shortened.
const ALL: usize = usize::MAX;
/// A shortened list of answers has at least this many entries.
const ENTRIES_MIN: usize = 5;
/// A longer list leaves this many lines for the details of the selected entry.
const DETAIL_LINES: usize = 3;
/// The line mode shows this many.
const ENTRIES_AS_TEXT: usize = 12;

/// How much of a decision's findings is shown: rows of the table, lines of each step's findings, and lines of the
/// explanation. `None` leaves even the labels of the findings out.
type FindingLimits = (usize, Option<usize>, usize);

/// For a page that may be long.
const FULL_LIMITS: FindingLimits = (6, Some(7), ALL);
/// Tried in this order until the answers are visible.
const SHRINKING_LIMITS: [FindingLimits; 10] = [
    FULL_LIMITS,
    (4, Some(3), ALL),
    (3, Some(1), ALL),
    (3, None, ALL),
    (0, None, ALL),
    (0, None, 8),
    (2, Some(1), 4),
    (3, Some(0), 4),
    (3, None, 4),
    (1, None, 2),
];

/// Beside the pane, a page has at least this many lines of checks.
const TIGHT_PROOF_LINES: usize = 7;

/// How much of each part a page shows.
#[derive(Clone, Copy)]
struct Extent {
    findings: FindingLimits,
    entries: usize,
    proof: usize,
    /// True if a practice shows the reason of the item.
    has_reason: bool,
}

const WHOLE: Extent = Extent {
    findings: FULL_LIMITS,
    entries: ALL,
    proof: ALL,
    has_reason: true,
};

/// The lines of the whole page, or of one that leaves room for the pane.
pub fn height(
    scene: Scene<'_>,
    pending: PendingDecision<'_>,
    empty: &Doc,
    is_tight: bool,
) -> usize {
    let extent = match (is_tight, super::space::has_answer_details(scene)) {
        (false, _) => WHOLE,
        (true, false) => Extent {
            proof: TIGHT_PROOF_LINES,
            ..WHOLE
        },
        (true, true) => Extent {
            findings: (0, None, ALL),
            entries: ENTRIES_MIN,
            ..WHOLE
        },
    };
    build(scene, pending, empty, extent).len()
}

/// The page of a decision, in the form of an empty one. On a small screen the checks and the findings are shortened, so
/// that the answers stay visible; the page says how to see the rest.
pub fn build_page(
    scene: Scene<'_>,
    pending: PendingDecision<'_>,
    empty: &Doc,
    height: usize,
    has_pane: bool,
) -> Doc {
    let build = |extent| build(scene, pending, empty, extent);
    let mut page = build(WHOLE);
    if let Some(spare) = height.checked_sub(page.len()) {
        page = build(Extent {
            findings: (FULL_LIMITS.0 + spare, FULL_LIMITS.1, ALL),
            ..WHOLE
        });
    }
    for findings in SHRINKING_LIMITS {
        if page.len() <= height {
            break;
        }
        // The consequences matter more than the reason.
        let least = Extent {
            findings,
            entries: ENTRIES_MIN,
            proof: 1,
            has_reason: findings.2 == ALL,
        };
        page = build(least);
        let mut larger = (1..=height.saturating_sub(page.len())).rev().map(|spare| {
            build(Extent {
                entries: ENTRIES_MIN + spare.saturating_sub(only_if(!has_pane, DETAIL_LINES)),
                proof: 1 + spare,
                ..least
            })
        });
        page = larger.find(|larger| larger.len() <= height).unwrap_or(page);
    }
    if !has_pane
        && let Some(input) = pending_decision::decision_question(scene.state(), pending.model)
    {
        write_selected_details(scene.state(), &mut page, input, height);
    }
    page
}

fn build(scene: Scene<'_>, pending: PendingDecision<'_>, empty: &Doc, extent: Extent) -> Doc {
    let (state, PendingDecision { step, model, .. }) = (scene.state(), pending);
    let mut doc = Doc::with_selection(empty.theme, empty.width, empty.selected.clone());
    doc.key_prefix = only_if(scene.ui.is_confirming_run(), "Esc, then ");
    write_situation(state, pending, &mut doc, extent);
    let before = doc.len();
    super::proof::write(state, scene.situation.now, &mut doc, &step.id, extent.proof);
    if doc.len() > before + 1 {
        doc.gap();
    }
    write_question(state, pending, &mut doc, extent.entries);
    // While the phrase is being typed, its field says what to do.
    if let Confirm::Phrase(phrase) = &model.confirm
        && !scene.ui.is_confirming_run()
    {
        doc.gap();
        match state
            .checklist(model)
            .filter(|item| !step.ticked.contains(&item.id))
            .count()
        {
            0 => {}
            1 => doc.text(TextRole::Strong, "First tick the box"),
            _ => doc.text(TextRole::Strong, "First tick every box"),
        }
        doc.labelled(
            "Enter, then type  ",
            TextRole::Strong,
            &RenderContext::local(state).display(phrase),
        );
    }
    doc.required_lines = doc.len();
    if let Some(favour) = state.favours().next()
        && model.danger == Danger::Reads
        && state.why_cannot_include(&favour.host).is_none()
    {
        doc.text(
            TextRole::Strong,
            &format!("Or press C to ask a colleague {}.", favour.say),
        );
    }
    let has_list = model
        .inputs
        .iter()
        .any(|input| matches!(input.kind, InputKind::Pick { .. }));
    let minutes = step
        .ready_at
        .map_or(0, |ready| scene.situation.now.since(ready) / MINUTE_MS);
    if minutes > 0 && (has_list || pending.has_evidence()) {
        let age = duration(minutes * MINUTE_MS);
        doc.gap();
        doc.text(
            TextRole::Dim,
            &match step.reopen_reason {
                Some(_) => format!("first asked {age} ago: ages and numbers may be from that time"),
                None => format!("found {age} ago: all ages and numbers are from that time"),
            },
        );
    }
    doc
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
            write_situation(state, pending, doc, WHOLE);
            write_question(state, pending, doc, ENTRIES_AS_TEXT);
            // A step without actions asks for work by hand: show the instructions.
            if model.actions.is_empty() && !model.checklist.is_empty() && !model.is_manual() {
                doc.gap();
                step_page::write_manual_work(state, doc, model);
            }
        }
        _ => step_page::write_confirmation(state, id, doc),
    })
}

fn write_situation(state: &State, pending: PendingDecision<'_>, doc: &mut Doc, extent: Extent) {
    let (rows, findings, explanation) = extent.findings;
    let PendingDecision {
        step,
        model,
        decision,
    } = pending;
    let context = RenderContext::local(state);
    let role = if decision.warns
        || context.render_if_known(decision.alert.as_ref()).is_some()
        || model.danger >= Danger::Destroys
    {
        TextRole::Bad
    } else {
        TextRole::Strong
    };
    if model.decision.is_some() {
        doc.text(role, context.headline(decision).trim_end());
    } else {
        write_continuation(state, pending, doc);
    }
    if let Some(own) = state.own_stop() {
        doc.fact("again, because ", &own);
    } else if let Some(why) = &step.reopen_reason {
        doc.warning("again, because ", why);
        doc.optional_fact("cause  ", &state.revert_cause().unwrap_or_default());
    } else if let Some(why) = state.why_revisited(model) {
        doc.warning("Check your choice: ", why);
    } else if state.resumed_at.is_some() && state.has_standing_agreement(model) {
        doc.text(
            TextRole::Strong,
            "The earlier choice still holds. After a resume, you confirm it once more.",
        );
    }
    if let Some(means) = &decision.means {
        // An empty placeholder between two sentences leaves its spaces behind.
        let means = context.display(means);
        let sentences = means
            .split_inclusive(". ")
            .map(|part| part.trim_start_matches(' '));
        doc.truncated_text(sentences.collect::<String>().trim(), explanation);
    }
    if let Some(costs) = context.render_known_lines(decision.costs.as_ref()) {
        doc.text(TextRole::Bad, costs.trim_end());
    }
    step_page::write_warnings(state, model, doc);
    if extent.has_reason
        && state.inventory().practice
        && state.end_reason().is_none()
        && model.decision.is_some()
        && super::lesson::stands_for_item(state, model)
    {
        if findings == FULL_LIMITS.1
            && decision.table.is_none()
            && let Some(item) = super::lesson::unseen_item_before(state, &step.id)
        {
            doc.fact("done  ", &format!("{}. {}", item.title, item.why));
        }
        doc.optional_fact("why   ", &super::reason_of(state, &step.id));
    }
    doc.gap();
    // The table of a change is what the engineer confirms.
    match (rows, pending.runs_step()) {
        (0, false) => write_table_in_a_line(state, decision, doc),
        (0, true) => write_decision_table(state, decision, 2, doc),
        _ => write_decision_table(state, decision, rows, doc),
    }
    let widest = max_chars(decision.evidence.iter().map(|(label, _)| label));
    for (label, id) in &decision.evidence {
        if let Some((earlier, findings)) = state.step(id).zip(findings) {
            write_evidence(doc, format!("  {label:<widest$}  "), earlier, findings);
        }
    }
    doc.gap();
}

fn write_question(state: &State, pending: PendingDecision<'_>, doc: &mut Doc, entries: usize) {
    let PendingDecision {
        step,
        model,
        decision,
    } = pending;
    if model.is_manual() {
        step_page::write_manual_work(state, doc, model);
    }
    step_page::write_checklist(state, doc, step, model);
    if let Some((input, offered)) = pending_decision::question_with_offers(state, model) {
        doc.text(TextRole::Dim, &input.title);
        write_offers(state, doc, input, &offered, entries);
        if let Some(earlier) = correction::correctable_step(state, decision) {
            let number = format!("{} ", offered.len() + 1);
            doc.item(
                PageItem::Correction(earlier.id.clone()),
                TextRole::Dim,
                &number,
                TextRole::Plain,
                "correct a finding",
            );
        } else if let Some(question) = correction::refining_question(state, model) {
            doc.item(
                PageItem::Question(question.id.clone()),
                TextRole::Dim,
                &format!("{:<3}", offered.len() + 1),
                TextRole::Plain,
                &question.title,
            );
        }
    }
    write_switches(state, pending, doc);
    // Only the author and the engineer can know how long a command needs.
    if model
        .changes()
        .any(|kind| kind.get::<runbook::kind::Command>().is_some())
    {
        doc.labelled(
            "limit ",
            TextRole::Dim,
            &step_page::time_limit_text(state, step, model),
        );
    }
    let this = runbook::model::ConfirmedWith::Step(model.id.clone());
    let has_agreed_step = state
        .runbook()
        .all_steps()
        .any(|later| later.may_be_agreed() && later.when.is_none() && later.with.contains(&this));
    let covered = pending_decision::covered_step_titles(state, &model.id);
    if !covered.is_empty() && model.decision.is_some() && model.danger > Danger::Reads {
        doc.labelled(
            "then  ",
            TextRole::Dim,
            &(covered.join(" \u{b7} ")
                + only_if(has_agreed_step, " \u{b7} on to the next decision")),
        );
    }
}

/// They have the last numbers.
fn write_switches(state: &State, pending: PendingDecision<'_>, doc: &mut Doc) {
    let items = crate::keys::selection::decision_items(state, pending);
    let offers = pending_decision::question_with_offers(state, pending.model)
        .map(|(_, offers)| offers)
        .unwrap_or_default();
    let widest = max_chars(offers.iter().map(|offer| &offer.label));
    for switch in crate::switches(state, pending.model) {
        let item = PageItem::Question(switch.input.id.clone());
        let number = items.iter().take_while(|other| **other != item).count() + 1;
        doc.item(
            item,
            TextRole::Plain,
            &format!("{number} {:<widest$}  ", switch.label()),
            TextRole::Plain,
            &switch.describe(),
        );
    }
}

/// Says what Enter does at a step that has no decision of its own.
fn write_continuation(
    state: &State,
    PendingDecision { step, model, .. }: PendingDecision<'_>,
    doc: &mut Doc,
) {
    doc.text(
        TextRole::Strong,
        &format!("Continue with “{}”", model.title),
    );
    doc.text(
        TextRole::Plain,
        RenderContext::local(state).display(&model.why).trim(),
    );
    doc.gap();
    let mut hosts = model::step_hosts(state, step, model);
    hosts.retain(|host| host.as_str() != LOCAL);
    doc.fact(
        "does  ",
        &format!(
            "{}{}",
            if model.danger == Danger::Reads {
                "only reads"
            } else {
                "changes the cluster"
            },
            only_if(
                !hosts.is_empty(),
                format!(", on {}", model::host_list(&hosts))
            )
        ),
    );
    doc.fact("then  ", "goes on by itself, up to the next decision");
}

/// Adds the first two columns of a short table as one paragraph.
fn write_table_in_a_line(state: &State, decision: &DecisionScreen, doc: &mut Doc) {
    let Some(table) = &decision.table else { return };
    let entries = RenderContext::local(state).list_entries(&table.from, &table.list);
    if entries.len() > ENTRIES_MIN || table.show.first().is_none_or(|name| name != "host") {
        return write_decision_table(state, decision, 2, doc);
    }
    let rows = entries.iter().map(|entry| {
        table
            .show
            .iter()
            .take(2)
            .map(|name| pick_list::cell(entry, name))
            .joined(": ")
    });
    doc.trim_end();
    doc.text(
        pick_list::role(entries.iter().all(session::is_usable)),
        &rows.joined("; "),
    );
}

/// Adds the table of the decision with at most this many rows. If all rows are wanted, each of them is followed by
/// the complete texts that did not fit into its line.
pub fn write_decision_table(
    state: &State,
    decision: &DecisionScreen,
    max_rows: usize,
    doc: &mut Doc,
) {
    let hint = if doc.key_prefix.is_empty() {
        "e shows all"
    } else {
        "the tab Affected has all"
    };
    write_table_rows(state, decision, max_rows, doc, hint);
}

/// As [`write_decision_table`]. `hint` says where the other rows are.
pub fn write_table_rows(
    state: &State,
    decision: &DecisionScreen,
    max_rows: usize,
    doc: &mut Doc,
    hint: &str,
) {
    let Some(table) = &decision.table else { return };
    let entries = RenderContext::local(state).list_entries(&table.from, &table.list);
    if entries.is_empty() {
        return;
    }
    // The hint would take the line of that row.
    let max_rows = if entries.len() - 1 == max_rows {
        entries.len()
    } else {
        max_rows
    };
    let layout = pick_list::lay_out(doc.theme, &entries, &table.show, doc.remaining_width(2));
    doc.fact(&layout.heading, "");
    for ((line, is_usable), cut) in layout.lines.iter().zip(&layout.full_texts).take(max_rows) {
        doc.text(pick_list::role(*is_usable), line);
        for (name, text) in cut.iter().filter(|_| max_rows == ALL) {
            doc.fact(&format!("    {name}  "), text);
        }
    }
    let outputs = state
        .outputs
        .get(&table.from)
        .into_iter()
        .flat_map(|hosts| hosts.values());
    let omitted: u64 = outputs
        .filter_map(|outputs| outputs.get(format!("{}_omitted", table.list))?.as_u64())
        .sum();
    if omitted > 0 {
        let more = omitted + entries.len().saturating_sub(max_rows) as u64;
        doc.text(TextRole::Dim, &format!("  and {more} more"));
    } else if entries.len() > max_rows {
        doc.text(
            TextRole::Dim,
            &format!("  and {} more: {hint}", entries.len() - max_rows),
        );
    }
    doc.gap();
}

/// Adds the findings of an earlier step. Hosts with the same findings share a line.
fn write_evidence(doc: &mut Doc, mut label: String, step: &StepState, max_rows: usize) {
    let reports = model::grouped_reports(step);
    // One short finding needs no more room than a hint where to read it.
    let is_short = matches!(reports.as_slice(), [(report, hosts)] if hosts.iter().all(|host| host.as_str() == LOCAL) && report.chars().count() <= doc.remaining_width(label.chars().count()));
    let max_rows = max_rows.max(
        usize::from(is_short || max_rows > 0 && reports.len() == max_rows + 1) * reports.len(),
    );
    for (report, hosts) in reports.iter().take(max_rows) {
        let named = hosts.iter().any(|host| host.as_str() != LOCAL);
        doc.fact(
            &label,
            &(only_if(named, model::host_list(hosts) + "  ") + report),
        );
        label = " ".repeat(label.chars().count());
    }
    if reports.len() > max_rows || reports.is_empty() && !step.rows.is_empty() {
        match max_rows {
            0 => doc.labelled(
                &label,
                TextRole::Dim,
                &format!("(press {}e)", doc.key_prefix),
            ),
            _ => doc.text(
                TextRole::Dim,
                &format!("  and more: {}e shows all", doc.key_prefix),
            ),
        }
    }
}
