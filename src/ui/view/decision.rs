//! The page of a decision: the situation, the findings, and the possible answers with their consequences.

use super::{Scene, offers::offers, page};
use crate::{
    correct,
    decide::{self, PendingDecision},
    dialog::DialogKind,
    doc::Doc,
    groups::add_to_group,
    model::{self, Item},
    pick, select, text,
    theme::{Role, Theme},
};
use ::text::words;
use runbook::model::{Confirm, Danger, Decision, HostName, InputKind, LOCAL, StepId};
use session::{Context, State, StepState};

/// Width of pages that are recorded, not drawn.
pub const RECORD_WIDTH: u16 = 120;
/// Older findings show their age.
const MINUTE_MS: u64 = 60_000;

/// How much of a decision's page is shown.
#[derive(Debug, Clone, Copy)]
pub(super) struct Room {
    /// Rows of the table.
    rows: usize,
    /// Lines of each step's findings.
    hosts: usize,
    /// Lines of the explanation.
    means: usize,
    /// Entries of a list of answers.
    entries: usize,
}

impl Room {
    /// For a page that may be long.
    const ENOUGH: Self = Self {
        rows: 6,
        hosts: 7,
        means: usize::MAX,
        entries: usize::MAX,
    };
    /// For the line mode.
    const TEXT: Self = Self {
        entries: 12,
        ..Self::ENOUGH
    };
    /// Tried in this order until the answers are visible.
    const LESS: [Self; 6] = [
        Self::ENOUGH,
        Self {
            rows: 4,
            hosts: 3,
            ..Self::ENOUGH
        },
        Self {
            rows: 3,
            hosts: 1,
            ..Self::ENOUGH
        },
        Self {
            rows: 2,
            hosts: 1,
            means: 4,
            ..Self::ENOUGH
        },
        Self {
            rows: 3,
            hosts: 0,
            means: 4,
            ..Self::ENOUGH
        },
        Self {
            rows: 1,
            hosts: 0,
            means: 2,
            ..Self::ENOUGH
        },
    ];
    /// A shortened list has at least this many entries.
    const ENTRIES_LEAST: usize = 5;
}

/// The page of a decision. On a small screen the findings are shortened, so that the answers stay visible; the page
/// says how to see the rest.
pub(super) fn page(scene: Scene<'_>, pending: PendingDecision<'_>, width: u16, height: u16) -> Doc {
    let height = usize::from(height);
    let mut page = draft(scene, pending, width, Room::ENOUGH);
    for room in Room::LESS {
        if page.len() <= height {
            break;
        }
        page = draft(
            scene,
            pending,
            width,
            Room {
                entries: Room::ENTRIES_LEAST,
                ..room
            },
        );
        if page.len() < height {
            let entries = Room::ENTRIES_LEAST + height - page.len();
            page = draft(scene, pending, width, Room { entries, ..room });
        }
    }
    page
}

fn draft(scene: Scene<'_>, pending: PendingDecision<'_>, width: u16, room: Room) -> Doc {
    let state = scene.world.state;
    let mut doc = Doc::selecting(scene.theme, width, select::selected(scene.world, scene.ui));
    body(state, pending, &mut doc, room);
    // While the phrase is being typed, its field says what to do.
    let typing = scene
        .ui
        .dialog
        .as_ref()
        .is_some_and(|dialog| matches!(dialog.kind, DialogKind::Run(_)));
    if let Confirm::Phrase(phrase) = &pending.model.confirm
        && !typing
    {
        doc.gap();
        let open = state
            .checklist(pending.model)
            .filter(|item| !pending.step.ticked.contains(&item.id));
        match open.count() {
            0 => {}
            1 => doc.text(Role::Strong, "First tick the box: space"),
            _ => doc.text(Role::Strong, "First tick every box: space"),
        }
        let phrase = Context::here(state).show(phrase);
        doc.labelled("Enter, then type  ", Role::Strong, &phrase);
    }
    doc.decisive();
    if let Some(old) = findings_age(scene, pending) {
        doc.gap();
        doc.text(
            Role::Dim,
            &format!("found {old} ago: all ages and numbers are from that time"),
        );
    }
    doc
}

/// Age of the findings in whole minutes; `None` if they are new or if there are none.
fn findings_age(scene: Scene<'_>, pending: PendingDecision<'_>) -> Option<String> {
    let lists = pending
        .model
        .inputs
        .iter()
        .any(|input| matches!(input.kind, InputKind::Pick { .. }));
    let open = scene.world.now.since(
        pending
            .step
            .ready
            .filter(|_| lists || pending.has_evidence())?,
    );
    (open >= MINUTE_MS).then(|| words::age(i64::try_from(open / MINUTE_MS * MINUTE_MS).ok()))
}

/// The question of a step as text of this width: its decision if the runbook has one, else the step itself.
pub fn question_text(state: &State, id: &StepId, width: u16) -> String {
    let mut doc = Doc::new(Theme::RECORDED, width);
    let found = state
        .step(id)
        .and_then(|step| Some((step, state.step_model(id)?.1)));
    match found.and_then(|(step, model)| {
        Some(PendingDecision {
            step,
            model,
            decision: model.decision.as_ref()?,
        })
    }) {
        Some(pending) if pending.step.reopened.is_none() => {
            body(state, pending, &mut doc, Room::TEXT);
            // A step without actions asks for work by hand: show the instructions.
            if pending.model.actions.is_empty() && !pending.model.checklist.is_empty() {
                doc.gap();
                page::by_person(state, &mut doc, pending.model);
            }
        }
        _ => page::confirm_body(state, id, &mut doc),
    }
    doc.plain()
}

fn body(
    state: &State,
    PendingDecision {
        step,
        model,
        decision,
    }: PendingDecision<'_>,
    doc: &mut Doc,
    room: Room,
) {
    let context = Context::here(state);
    let role = if decision.warns || model.danger >= Danger::Destroys {
        Role::Bad
    } else {
        Role::Strong
    };
    doc.text(role, context.show(&decision.headline).trim_end());
    if let Some(means) = &decision.means {
        doc.begin_of(Role::Plain, context.show(means).trim(), room.means);
    }
    if let Some(costs) = context.known(decision.costs.as_ref()) {
        doc.text(Role::Bad, costs.trim_end());
    }
    if let Some(away) = state.says_who_is_away(model) {
        doc.text(Role::Bad, &away);
    }
    doc.gap();
    decision_table(state, decision, room.rows, doc);
    let widest = decision
        .evidence
        .iter()
        .map(|(word, _)| word.chars().count())
        .max()
        .unwrap_or(0);
    for (word, id) in &decision.evidence {
        evidence(state, doc, &format!("  {word:<widest$}  "), id, room.hosts);
    }
    doc.gap();
    for item in state.checklist(model) {
        let (mark, role) = if step.ticked.contains(&item.id) {
            ("[x] ", Role::Good)
        } else {
            ("[ ] ", Role::Strong)
        };
        doc.put(
            Some(&Item::Check(item.id.clone())),
            (mark, role),
            (context.show(&item.text).trim_end(), Role::Plain),
        );
    }
    if let Some((input, offered)) = decide::asked(state, model) {
        doc.text(Role::Dim, &input.title);
        offers(state, doc, input, &offered, room.entries);
        if let Some(earlier) = correct::rests_on(state, decision) {
            let number = format!("{} ", offered.len() + 1);
            doc.put(
                Some(&Item::Correct(earlier.id.clone())),
                (&number, Role::Dim),
                (text::CORRECT, Role::Plain),
            );
        }
    }
    let then = decide::covered_by(state, &model.id);
    if !then.is_empty() && model.danger > Danger::Reads {
        doc.labelled("then  ", Role::Dim, &then.join(" \u{b7} "));
    }
}

/// Adds the table of the decision with at most this many rows. If all rows are wanted, each of them is followed by
/// the whole texts that did not fit into its line.
pub fn decision_table(state: &State, decision: &Decision, most: usize, doc: &mut Doc) {
    let Some(table) = &decision.table else { return };
    let entries = Context::here(state).list(&table.from, &table.list);
    if entries.is_empty() {
        return;
    }
    let laid = pick::lay_out(
        doc.theme(),
        &entries,
        &table.show,
        usize::from(doc.width()).saturating_sub(2),
    );
    doc.put(None, (&laid.heading, Role::Dim), ("", Role::Dim));
    for ((line, fit), cut) in laid.lines.iter().zip(&laid.cut).take(most) {
        doc.text(if *fit { Role::Plain } else { Role::Bad }, line);
        for (name, text) in cut.iter().filter(|_| most == usize::MAX) {
            doc.put(
                None,
                (&format!("    {name}  "), Role::Dim),
                (text, Role::Plain),
            );
        }
    }
    if laid.lines.len() > most {
        doc.text(
            Role::Dim,
            &format!("  and {} more: e shows all", laid.lines.len() - most),
        );
    }
    doc.gap();
}

/// Adds the findings of an earlier step. Hosts with the same findings share a line.
fn evidence(state: &State, doc: &mut Doc, word: &str, id: &StepId, most: usize) {
    let Some(step) = state.step(id) else { return };
    let lines = found(step);
    let hosts = lines
        .iter()
        .map(|(_, hosts)| hosts.len())
        .max()
        .unwrap_or(0);
    for (at, (report, hosts)) in lines.iter().take(most).enumerate() {
        let named = hosts.iter().any(|host| host.as_str() != LOCAL);
        let host = if named {
            format!("{}  ", model::names(hosts))
        } else {
            String::new()
        };
        let word = if at == 0 {
            word.to_owned()
        } else {
            " ".repeat(word.chars().count())
        };
        doc.put(
            None,
            (&word, Role::Dim),
            (&format!("{host}{report}"), Role::Plain),
        );
    }
    let more = lines.len() > most || hosts == 0 && !step.rows.is_empty();
    match more {
        true if most == 0 => doc.put(None, (word, Role::Dim), ("e shows it", Role::Dim)),
        true => doc.text(Role::Dim, "  and more: e shows all"),
        false => {}
    }
}

fn found(step: &StepState) -> Vec<(&str, Vec<&HostName>)> {
    let mut lines = Vec::new();
    for row in &step.rows {
        if let Some(report) = row.report.as_deref() {
            add_to_group(&mut lines, report, &row.host);
        }
    }
    lines
}
