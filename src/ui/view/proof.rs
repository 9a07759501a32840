//! Lists the checks behind a step: what was proved, where and when, and what is checked again right before the action.
//! A tick always stands for a result.

use unicode_width::UnicodeWidthStr as _;

use crate::{
    content::model,
    drawing::{compose::unique, doc::Doc, theme::TextRole},
    keys::handlers::Situation,
};
use runbook::model::{Danger, HostName, LOCAL, Step, StepId};
use session::{Finding, Proof, ProofResult, RenderContext, Stamp, State, StepState, StepStatus};
use text::compose::{JoinExt, only_if};

const GUARDED: &str = "checked when you confirm";

struct Row {
    mark: (char, TextRole),
    say: String,
    /// The hosts and the time.
    place: String,
    has_passed: bool,
}

fn place<'a>(hosts: impl Iterator<Item = &'a HostName>, at: Option<Stamp>, now: Stamp) -> String {
    let hosts: Vec<_> = unique(hosts.filter(|host| host.as_str() != LOCAL)).collect();
    let age = at.map(|at| model::duration_in_seconds(now.since(at)) + " ago");
    let hosts = (!hosts.is_empty()).then(|| format!("on {}", model::host_list(&hosts)));
    age.into_iter().chain(hosts).joined(" ")
}

fn rows(doc: &Doc, proofs: &[Proof<'_>], now: Stamp) -> Vec<Row> {
    proofs
        .iter()
        .map(|proof| {
            let (mark, result) = match proof.result {
                ProofResult::Found(Finding::Holds) => {
                    (doc.theme.finding(Finding::Holds), String::new())
                }
                ProofResult::Found(other) => {
                    (doc.theme.finding(other), format!(": {}", proof.message))
                }
                ProofResult::Overridden => (('!', TextRole::Warn), ": OVERRIDDEN".to_owned()),
                ProofResult::NotChecked => (waiting(doc), String::new()),
            };
            Row {
                mark,
                say: proof.say.to_owned() + &result,
                place: place(proof.hosts.iter().copied(), proof.at, now),
                has_passed: proof.has_passed(),
            }
        })
        .collect()
}

fn waiting(doc: &Doc) -> (char, TextRole) {
    (doc.theme.symbol('·', '.'), TextRole::Dim)
}

fn guard_rows(state: &State, doc: &Doc, step: &StepState, model: &Step) -> Vec<Row> {
    let host = model::step_hosts(state, step, model)
        .into_iter()
        .next()
        .unwrap_or(LOCAL.into());
    let context = RenderContext::new(state, &host);
    let when = if step.status == StepStatus::Ready {
        GUARDED
    } else {
        "checked before each action"
    };
    model
        .guard
        .iter()
        .map(|guard| Row {
            mark: waiting(doc),
            say: guard.say.as_ref().map_or_else(
                || runbook::plan::describe(&model::render_for_display(&context, &guard.kind)),
                |say| context.display(say),
            ),
            place: when.to_owned(),
            has_passed: false,
        })
        .collect()
}

fn write_rows(doc: &mut Doc, rows: &[Row]) {
    let room = doc
        .text_width()
        .saturating_sub(4 + rows.iter().map(|row| row.place.width()).max().unwrap_or(0));
    let column = rows
        .iter()
        .map(|row| row.say.width())
        .max()
        .unwrap_or(0)
        .min(room);
    for Row {
        mark: (mark, role),
        say,
        place,
        ..
    } in rows
    {
        let [text, place] =
            [format!("{say:<column$}  "), place.clone()].map(|text| doc.theme.clean_line(&text));
        if 2 + text.width() + place.width() <= doc.text_width() {
            doc.line(
                true,
                [
                    (*role, format!("{mark} ")),
                    (TextRole::Plain, text),
                    (TextRole::Dim, place),
                ],
            );
        } else {
            doc.marked(
                *role,
                &format!("{mark} "),
                TextRole::Plain,
                &format!("{say} ({place})"),
            );
        }
    }
}

/// Adds every check behind a dangerous step.
pub fn write(state: &State, now: Stamp, doc: &mut Doc, id: &StepId) {
    if let Some((step, model)) = model::step(state, id)
        && model.danger > Danger::Reads
        && step.status == StepStatus::Ready
    {
        let mut all = rows(doc, &state.proofs_before(id), now);
        if !all.is_empty() {
            // Without it, a tick below the instructions would say that this step is done.
            doc.text(TextRole::Dim, "Checks before this step");
        }
        all.extend(guard_rows(state, doc, step, model));
        write_rows(doc, &all);
    }
}

/// The same for line mode. The text of a decision has its own.
pub fn proof_text(state: &State, id: &StepId, now: Stamp, width: u16) -> Option<String> {
    if crate::content::pending_decision::decision_of(state, state.runbook_step(id)?).is_some() {
        return None;
    }
    Some(Doc::render_text(width, |doc| {
        write(state, now, doc, id);
    }))
    .filter(|text| !text.is_empty())
}

/// Adds the step's own checks, and the earlier ones behind it.
pub fn write_all(
    Situation {
        state, now, leader, ..
    }: Situation<'_>,
    doc: &mut Doc,
    step: &StepState,
    model: &Step,
) {
    if let Some(why) = step
        .reopen_reason
        .as_ref()
        .filter(|_| step.status == StepStatus::Ready)
    {
        doc.finding("", Finding::Fails, why);
    }
    let mut own = rows(doc, &state.proofs_of(step), now);
    // A check that still has time has not failed.
    if session::display_status(state, step, now) == session::StepDisplayStatus::Verifying {
        own.iter_mut()
            .filter(|row| row.mark == doc.theme.finding(Finding::Fails))
            .for_each(|row| row.mark = waiting(doc));
    }
    own.sort_by_key(|row| row.has_passed);
    own.extend(guard_rows(state, doc, step, model));
    let earlier = only_if(
        state.is_current(&step.id),
        rows(
            doc,
            &crate::content::proof_grid::proofs_before(state, model, leader),
            now,
        ),
    );
    for (heading, rows) in [("This step", own), ("Earlier steps", earlier)] {
        if !rows.is_empty() {
            doc.text(TextRole::Strong, heading);
        }
        write_rows(doc, &rows);
    }
}
