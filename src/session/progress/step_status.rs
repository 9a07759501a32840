//! Describes the progress of a step, and why it is blocked. All pages show these texts unchanged.

use crate::{
    Availability, CloseReason, GateView, RenderContext, RowStatus, Stamp, State, StepState,
    StepStatus,
    asking::questions::lost_secret_message,
    outcome::cluster_health,
    progress::gate::gate_view,
    state::{SessionLifecycle, StepRow},
};
use runbook::model::{Danger, HostName, Input, Step, StepId, Target};

/// The status that views show for a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StepDisplayStatus {
    /// An earlier step comes first.
    Locked,
    /// It waits for the engineer.
    Ready,
    /// An action is running.
    Running,
    /// Its checks are running.
    Verifying,
    /// It is blocked; [`block_reasons`] says why.
    Blocked,
    /// An action has an unknown result.
    InDoubt,
    /// An action has failed.
    Failed,
    /// Completed.
    Done,
    /// Its condition did not apply.
    NotNeeded,
    /// The engineer skipped it.
    Skipped,
    /// The session has left it after a part of its work.
    Incomplete,
    /// Only for an item of the checklist: its changes were taken back.
    Undone,
}

/// The status to show for a step at this moment.
pub fn display_status(state: &State, step: &StepState, now: Stamp) -> StepDisplayStatus {
    match &step.status {
        StepStatus::Locked => StepDisplayStatus::Locked,
        StepStatus::Ready => StepDisplayStatus::Ready,
        StepStatus::Closed(CloseReason::Done)
            if !reports_no_problem(state, step) || !state.failures_of(&step.id).is_empty() =>
        {
            StepDisplayStatus::Failed
        }
        StepStatus::Closed(CloseReason::Done) => StepDisplayStatus::Done,
        // An abort closes even a step that has begun as not needed.
        StepStatus::Closed(CloseReason::NotNeeded { .. }) => match state.happened(&step.id) {
            crate::Happened::No => StepDisplayStatus::NotNeeded,
            _ if state.has_known_change(step) => StepDisplayStatus::Incomplete,
            _ => StepDisplayStatus::InDoubt,
        },
        StepStatus::Closed(CloseReason::Skipped { .. }) => StepDisplayStatus::Skipped,
        StepStatus::Active if !state.is_current(&step.id) => StepDisplayStatus::Blocked,
        StepStatus::Active => active_display_status(state, step, now),
    }
}

/// False for a step that only reports the state of the cluster, and has found a problem.
fn reports_no_problem(state: &State, step: &StepState) -> bool {
    let health_step = state
        .phase_and_step(&step.id)
        .filter(|(phase, _)| phase.serves);
    health_step
        .is_none_or(|(_, model)| cluster_health::step_availability(model, step) == Availability::Up)
}

fn active_display_status(state: &State, step: &StepState, now: Stamp) -> StepDisplayStatus {
    if state.waits_for_returned_host(&step.id) && !state.is_busy() {
        return StepDisplayStatus::Blocked;
    }
    let any =
        |predicate: fn(&RowStatus) -> bool| step.rows.iter().any(|row| predicate(&row.status));
    if any(RowStatus::is_in_doubt) {
        return StepDisplayStatus::InDoubt;
    }
    // An interrupted action that only waits for a key has not failed.
    if any(|status| status.is_stopped() && !status.is_due())
        || any(RowStatus::is_stopped) && !state.awaits_key()
    {
        return StepDisplayStatus::Failed;
    }
    if any(|status| matches!(status, RowStatus::Running { .. }) || status.is_due()) {
        return StepDisplayStatus::Running;
    }
    let Some(model) = state.runbook_step(&step.id) else {
        return StepDisplayStatus::Verifying;
    };
    let overdue = step
        .rows
        .iter()
        .any(|row| row_gates(model, row, now).iter().any(|gate| gate.overdue));
    if overdue {
        StepDisplayStatus::Blocked
    } else {
        StepDisplayStatus::Verifying
    }
}

/// All checks of a host at this moment; empty before they start.
pub fn row_gates(model: &Step, row: &StepRow, now: Stamp) -> Vec<GateView> {
    let since = match row.status {
        RowStatus::Verifying { since } => since,
        _ => now,
    };
    model
        .gates
        .iter()
        .zip(&row.gates)
        .map(|(gate, gate_state)| gate_view(gate, gate_state, since, now))
        .collect()
}

/// True while it is unknown whether an earlier step has to run again before this one, or a later one may fail.
pub fn awaits_recheck(state: &State, model: &Step) -> bool {
    model.danger > Danger::Reads && !state.rechecking.is_empty() || state.awaits_forecast(model)
}

/// The reasons why a step is blocked, each with its host if it concerns only one. Empty if the step can continue.
pub fn block_reasons(state: &State, id: &StepId, now: Stamp) -> Vec<(Option<HostName>, String)> {
    let (Some(step), Some(model)) = (state.step(id), state.runbook_step(id)) else {
        return Vec::new();
    };
    match &step.status {
        StepStatus::Closed(_) => Vec::new(),
        StepStatus::Locked => vec![(None, locked_reason(state, id))],
        StepStatus::Ready => not_ready_reasons(state, step, model)
            .into_iter()
            .map(|why| (None, why))
            .collect(),
        StepStatus::Active => {
            let row_reasons = step.rows.iter().flat_map(|row| {
                row_block_reasons(model, row, now)
                    .into_iter()
                    .map(|why| (Some(row.host.clone()), why))
            });
            let returned_host = state
                .returned_host_warning()
                .filter(|_| state.is_current(id));
            let step_reasons = returned_host
                .into_iter()
                .chain(why_not_current(state, id))
                .map(|why| (None, why));
            step_reasons.chain(row_reasons).collect()
        }
    }
}

/// Why a started step cannot continue: an earlier step has to run again first.
pub(crate) fn why_not_current(state: &State, id: &StepId) -> Option<String> {
    let current = state.current_step()?;
    if &current.id != id {
        return Some(format!(
            "continues after {}, which has to run again first",
            quoted_title(state, &current.id)
        ));
    }
    let drifted = quoted_title(state, &state.first_invalidated_step()?.id);
    Some(format!(
        "{drifted} has to run again first: Firstlight runs it when no action is running and no result is unknown"
    ))
}

fn quoted_title(state: &State, id: &StepId) -> String {
    format!("“{}”", state.step_title(id))
}

fn locked_reason(state: &State, id: &StepId) -> String {
    if state.lifecycle == SessionLifecycle::Opening {
        return "the consequences are not accepted yet".to_owned();
    }
    match state.current_step() {
        Some(current) if &current.id != id => {
            format!("comes after {}", quoted_title(state, &current.id))
        }
        _ => "its turn has not come".to_owned(),
    }
}

/// Why the session cannot go back to a step; `None` if it can. Only steps that changed nothing can simply run again.
pub fn why_cannot_go_back(state: &State, id: &StepId) -> Option<String> {
    let position = state.position(id)?;
    let Some(current) = state.current_position() else {
        return Some("all steps are completed".to_owned());
    };
    let always = state
        .phase_and_step_at(position)
        .is_some_and(|(phase, _)| phase.always);
    match &state.lifecycle {
        SessionLifecycle::Running => {}
        // The phases that always run can be repeated until the end.
        SessionLifecycle::Ending { .. } if always => {}
        SessionLifecycle::Ending { .. } => return Some("the session is ending".to_owned()),
        SessionLifecycle::Opening | SessionLifecycle::Ended { .. } => {
            return Some("the session has not started, or it is over".to_owned());
        }
    }
    if position >= current {
        return Some("that step is not completed".to_owned());
    }
    if !state.attempts.is_empty()
        || !state.rechecking.is_empty()
        || state.first_invalidated_step().is_some()
    {
        return Some(
            "an action is running, has an unknown result, or has to run again first".to_owned(),
        );
    }
    // If the current step has to run again, later ones may have acted, too.
    let since = state.steps.get(position..).unwrap_or_default();
    let mut before = state.steps.get(..position).unwrap_or_default().iter();
    let has_acted_before = before.any(|step| step.has_ever_acted());
    let changed = since
        .iter()
        .filter(|step| !(has_acted_before && state.reruns_with(id, &step.id)))
        .find(|step| {
            let can_repeat = state
                .phase_and_step(&step.id)
                .is_some_and(|(phase, model)| {
                    // The steps of the cleanup are made to run more than once.
                    let is_cleanup =
                        phase.always && model.idempotent && model.danger == Danger::Changes;
                    model.danger == Danger::Reads
                        || is_cleanup && !state.open_changes().any(|entry| entry.step == step.id)
                });
            !can_repeat && step.has_ever_acted()
        });
    changed.map(|step| {
        format!(
            "{} may have changed something since then; A aborts, and shows first what that would do",
            quoted_title(state, &step.id)
        )
    })
}

/// Lists the missing answers and confirmations of the current step.
pub(crate) fn not_ready_reasons(state: &State, step: &StepState, model: &Step) -> Vec<String> {
    not_ready_for(state, step, model, false)
}

/// An answers file needs no box that is only for a person. For such a box later on, see [`State::boxes_of_phrase`].
pub(crate) fn not_ready_for(
    state: &State,
    step: &StepState,
    model: &Step,
    is_unattended: bool,
) -> Vec<String> {
    let mut missing = Vec::new();
    missing.extend(
        state
            .returned_host_warning()
            .filter(|_| model.has_changes() && state.waits_for_returned_host(&step.id)),
    );
    missing.extend(state.excluded_target(model).map(|excluded| {
        format!(
            "{}, and this step would run there: go back (b) to choose another host",
            excluded.describe()
        )
    }));
    missing.extend(state.why_later_step_cannot_run(model));
    missing.extend(state.why_last_host_is_unknown(model));
    let skips_own_boxes = is_unattended || step.needs_phrase_again();
    let unticked = state
        .checklist(model)
        .filter(|item| !(step.ticked.contains(&item.id) || skips_own_boxes && item.in_person))
        .count();
    if unticked > 0 {
        missing.push(match unticked {
            1 => "tick the box".to_owned(),
            more => format!("tick {more} boxes"),
        });
    }
    let context = RenderContext::local(state);
    missing.extend(undecidable_conditions(state, model, &context));
    let lost_secrets: Vec<&Input> = state.lost_secrets(model).collect();
    for input in model
        .inputs
        .iter()
        .filter(|input| !lost_secrets.contains(input))
    {
        let is_asked = context.applies_if_known(input.when.as_ref()) != Some(false);
        if is_asked && !input.optional && context.answer(input).is_none() {
            missing.push(format!("“{}” is not answered", input.title));
        }
        // The default can be an excluded host.
        if let (runbook::model::InputKind::Host(_), Some(crate::RecordedAnswer::Text(host))) =
            (&input.kind, context.answer(input).filter(|_| is_asked))
        {
            missing.extend(state.why_host_cannot_answer(input, &HostName(host)));
        }
    }
    missing.extend(lost_secrets.into_iter().map(lost_secret_message));
    if missing.is_empty()
        && let Target::Host(host) = &model.on
        && let Err(error) = context.render(host)
    {
        // The step that would have found the host was skipped, or did not pass its checks.
        missing.push(format!(
            "it is unknown on which host this step runs: {error}; o lets you enter it"
        ));
    }
    missing
}

/// Reports if it will never be known whether a step is needed, or whether the session should have ended before it.
fn undecidable_conditions(state: &State, model: &Step, context: &RenderContext<'_>) -> Vec<String> {
    if state.lifecycle != SessionLifecycle::Running {
        return Vec::new();
    }
    let needed = match state.step_need(model) {
        crate::Need::Undecidable(why) => Some(format!(
            "it is unknown whether this step is needed: {why}. Go back to find the value again, or abort"
        )),
        _ => None,
    };
    let ended = state
        .done_at(&state.session.rare.with_end)
        .filter_map(|earlier| {
            let why = context.why_never_known(&earlier.ends.as_ref()?.when)?;
            Some(format!(
                "it is unknown whether the session ends with “{}”: {why}",
                earlier.title
            ))
        });
    needed.into_iter().chain(ended).collect()
}

fn row_block_reasons(model: &Step, row: &StepRow, now: Stamp) -> Vec<String> {
    match &row.status {
        RowStatus::Waiting
        | RowStatus::Running { .. }
        | RowStatus::Done { .. }
        | RowStatus::Excluded { .. } => Vec::new(),
        RowStatus::Stopped { why, .. } => vec![why.clone()],
        RowStatus::InDoubt { why, .. } => vec![format!("unknown whether it happened: {why}")],
        RowStatus::Verifying { .. } => {
            let views = row_gates(model, row, now);
            let not_passed = views
                .iter()
                .zip(&row.gates)
                .filter(|(view, _)| !view.has_passed);
            not_passed
                .map(|(view, gate)| {
                    format!("“{}” has not passed: {}", gate.rendered.say, view.reason)
                })
                .collect()
        }
    }
}

/// A coming event with a known time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Countdown {
    /// The event.
    pub title: String,
    /// When, in milliseconds UTC. This may be in the past.
    pub at_ms: i64,
    /// Its consequences, if they are known.
    pub consequences: Option<String>,
}

/// Events that were still to come when the session ended, because nobody waited for them.
pub fn countdowns_after_end(state: &State, now: Stamp) -> Vec<Countdown> {
    let pending = state.runbook().clocks.iter().filter(|clock| {
        let until = clock.until.as_ref().and_then(|until| state.step(until));
        !until.is_some_and(StepState::is_done)
    });
    pending
        .filter_map(|clock| render_countdown(state, clock))
        .filter(|clock| clock.at_ms > now.utc_ms)
        .collect()
}

/// The runbook's events with a known time whose steps are not over, in the runbook's order.
pub fn active_countdowns(state: &State) -> Vec<Countdown> {
    let shown = state.runbook().clocks.iter().filter(|clock| {
        let until = clock.until.as_ref().and_then(|until| state.step(until));
        !state.is_over() && !until.is_some_and(StepState::is_closed)
    });
    shown
        .filter_map(|clock| render_countdown(state, clock))
        .collect()
}

fn render_countdown(state: &State, clock: &runbook::model::RunbookClock) -> Option<Countdown> {
    let context = RenderContext::local(state);
    let at_ms = context.render(&clock.at).ok()?.trim().parse().ok()?;
    let means = context.render_if_known(clock.means.as_ref());
    Some(Countdown {
        title: clock.title.clone(),
        at_ms,
        consequences: means,
    })
}
