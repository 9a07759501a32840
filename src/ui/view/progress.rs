//! The page between two decisions: the running step, the time that is left, and what to do meanwhile.

use super::{Scene, meanwhile};
use crate::{
    content::model,
    drawing::{doc::Doc, theme::TextRole},
};
use runbook::model::{Confirm, Step};
use session::{Finding, RowStatus, State, StepState, StepStatus, active_countdowns, row_gates};
use text::{
    units::Stamp,
    words::{clock, duration},
};

/// The frames of the spinner.
const SPINNER: [char; 4] = ['◐', '◓', '◑', '◒'];
const SPINNER_ASCII: [char; 4] = ['|', '/', '-', '\\'];
/// Time between two frames, in milliseconds.
const SPINNER_FRAME_MS: i64 = 250;
/// After this time a step says what it is waiting for, in milliseconds.
const SLOW_MS: u64 = 3_000;

pub fn write_page(scene: Scene<'_>, doc: &mut Doc, height: usize) {
    let (state, now) = (scene.state(), scene.situation.now);
    let Some((step, model)) = model::current(state) else {
        return;
    };
    if let Some(text) = state.returned_host_warning() {
        doc.text(TextRole::Bad, &text);
        doc.gap();
    }
    super::resume::write_news(crate::content::resume::news(state).as_ref(), doc);
    // The remaining waits concern only the engineer.
    let seen = crate::report::standing::Standing::new(state, now).service;
    if seen.is_some_and(|seen| seen.is_up) && matches!(state.downtime(), Some((_, false))) {
        doc.text(
            TextRole::Good,
            &format!("{} is up again: users can work", state.inventory().cluster),
        );
    }
    if state.awaits_forecast(model) {
        write_spinner(scene, doc, "Predicting what the steps would do");
        return doc.fact("  ", &format!("“{}” has not begun.", model.title));
    }
    write_spinner(scene, doc, &model.title);
    for row in step
        .rows
        .iter()
        .filter(|row| {
            model::is_stopped(row) && row.silent_host().is_none_or(|silent| *silent == row.host)
        })
        .take(model::NAMED_HOSTS_MAX)
    {
        let (finding, result) = if matches!(row.status, session::RowStatus::InDoubt { .. }) {
            (Finding::Unknown, "result unknown")
        } else if row.has_acted {
            (Finding::Fails, "not completed")
        } else {
            (Finding::Fails, "not done")
        };
        doc.finding(
            "  ",
            finding,
            &format!("{result}{}", model::on_host(&row.host)),
        );
    }
    if step.rows.len() > 1 {
        let done = step
            .rows
            .iter()
            .filter(|row| matches!(row.status, RowStatus::Done { .. }));
        doc.labelled(
            "  ",
            TextRole::Dim,
            &format!("{} of {} hosts", done.count(), step.rows.len()),
        );
    }
    write_last_notes(scene, doc);
    let awaited = state
        .runbook()
        .clocks
        .iter()
        .find(|clock| clock.until.as_ref() == Some(&step.id));
    let countdown = active_countdowns(state).into_iter().find(|left| {
        awaited.is_some_and(|clock| clock.title == left.title) && left.at_ms > now.utc_ms
    });
    if let Some(countdown) = countdown {
        doc.labelled(
            "  ",
            TextRole::Strong,
            &format!(
                "{} left",
                clock(model::ms_between(now.utc_ms, countdown.at_ms))
            ),
        );
    } else if let Some(text) = awaited_check(step, model, now) {
        doc.labelled("  ", TextRole::Dim, &text);
    }
    if state.inventory().practice && state.end_reason().is_none() {
        doc.optional_fact("  ", &super::reason_of(state, &step.id));
    }
    doc.gap();
    meanwhile::write(state, doc, |key| format!("[{key}] "));
    doc.gap();
    if let Some(next) = next_decision(state) {
        doc.text(TextRole::Dim, &format!("Next decision: {}", next.title));
        doc.gap();
    }
    // The steps before it fill the rest, in their order.
    let done: Vec<_> = model::steps(state)
        .take_while(|(step, _)| step.is_closed())
        .filter(|(step, _)| step.is_done())
        .collect();
    let hidden = done.len().saturating_sub(height.saturating_sub(doc.len()));
    for (_, model) in done.iter().skip(hidden) {
        let ((mark, role), title) = match state.unblockable_hosts(|_, step| *step == model.id) {
            Some(hosts) => (
                ('!', TextRole::Warn),
                format!("Only a note forbids starts on {hosts}"),
            ),
            None => (scene.theme.finding(Finding::Holds), model.title.clone()),
        };
        let title = scene.theme.fit(&title, doc.remaining_width(4));
        doc.marked(role, &format!("{mark} "), TextRole::Dim, &title);
    }
}

pub fn write_spinner(scene: Scene<'_>, doc: &mut Doc, text: &str) {
    let now = scene.situation.now;
    let frame = now.utc_ms.div_euclid(SPINNER_FRAME_MS).rem_euclid(4) as usize;
    let sign = *scene
        .theme
        .symbol(SPINNER, SPINNER_ASCII)
        .get(frame)
        .unwrap_or(&'*');
    doc.marked(TextRole::Busy, &format!("{sign} "), TextRole::Strong, text);
}

/// Adds how far each slow check is.
fn write_last_notes(scene: Scene<'_>, doc: &mut Doc) {
    let attempts = scene.state().attempts.iter();
    let slow = attempts.filter(|(_, attempt)| {
        attempt.kind.is_read_only() && scene.situation.now.since(attempt.started_at) >= SLOW_MS
    });
    for (id, attempt) in slow.take(model::NAMED_HOSTS_MAX) {
        scene.situation.output.with_lines(|lines| {
            if let Some(note) = lines
                .iter()
                .rfind(|line| line.attempt == *id && line.stream == session::Stream::Note)
            {
                let text = format!("{}: {}", attempt.host, note.text);
                doc.fact("  ", &scene.theme.fit(&text, doc.remaining_width(4)));
            }
        });
    }
}

/// `None` while it is not known which step asks next.
fn next_decision(state: &State) -> Option<&Step> {
    let applies = |model: &Step| {
        state
            .will_run(model)
            .map(|runs| runs && !model::has_typed_phrase_of(state, model))
    };
    let mut later = model::steps(state)
        .filter(|(step, _)| step.status == StepStatus::Locked)
        .map(|(_, model)| model);
    later
        .find(|model| needs_engineer(model) && applies(model) != Some(false))
        .filter(|model| applies(model).is_some())
}

/// The check that a slow step is waiting for, and how long that may take.
pub fn awaited_check(step: &StepState, model: &Step, now: Stamp) -> Option<String> {
    step.started_at
        .filter(|since| now.since(*since) >= SLOW_MS)?;
    step.rows
        .iter()
        .filter(|row| row.status.is_verifying())
        .find_map(|row| {
            let index = row_gates(model, row, now)
                .iter()
                .position(|view| !view.has_passed)?;
            Some(format!(
                "waits until {} (at most {})",
                row.gates.get(index)?.rendered.say,
                duration(model.gates.get(index)?.within_ms)
            ))
        })
}

/// True if the engineer has to confirm or answer something.
fn needs_engineer(model: &Step) -> bool {
    model.with.is_empty() && (model.confirm != Confirm::None || !model.inputs.is_empty())
}
