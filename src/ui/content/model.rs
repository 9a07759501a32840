//! Prepares parts of the session state for the screen: the items that can be selected, the commands for each host, and
//! texts about hosts and times.

use std::{borrow::Borrow, collections::BTreeMap};

use crate::drawing::compose::grouped;
use runbook::{
    kind::Kind,
    model::{Confirm, Danger, HostName, Input, InputId, ItemId, LOCAL, Step, StepId, Target},
    plan, template,
    text::TextSlot,
};
use session::{
    CloseReason, RenderContext, RowStatus, SessionLifecycle, State, StepRow, StepState, StepStatus,
    row_gates,
};
use text::compose::{JoinExt, only_if};
use text::{units::Stamp, words::duration};

/// True if the phrase of this step was typed at an earlier one.
pub fn has_typed_phrase_of(state: &State, model: &Step) -> bool {
    matches!(model.confirm, runbook::model::Confirm::Phrase(_))
        && steps(state).any(|(step, earlier)| step.is_done() && earlier.has_phrase_of(model))
}

/// The status of a completed step.
pub const DONE: StepStatus = StepStatus::Closed(CloseReason::Done);

/// The state of a step, with its description in the runbook.
pub fn step<'a>(state: &'a State, id: &StepId) -> Option<(&'a StepState, &'a Step)> {
    state.step(id).zip(state.runbook_step(id))
}

/// The state and the description of the current step.
pub fn current(state: &State) -> Option<(&StepState, &Step)> {
    step(state, &state.current_step()?.id)
}

/// The state and the description of each step.
pub fn steps(state: &State) -> impl Iterator<Item = (&StepState, &Step)> {
    state
        .steps
        .iter()
        .filter_map(|step_state| step(state, &step_state.id))
}

/// The title of a step; empty if the runbook does not have it.
pub fn title<'a>(state: &'a State, id: &StepId) -> &'a str {
    state.runbook_step(id).map_or("", |model| &model.title)
}

pub fn input<'a>(state: &'a State, id: &InputId) -> Option<&'a Input> {
    Some(state.runbook().input(id)?.1)
}

/// The rows of a step; none if the runbook does not have it.
pub fn rows<'a>(state: &'a State, id: &StepId) -> &'a [StepRow] {
    state.step(id).map_or(&[], |step| &step.rows)
}

pub fn is_done(state: &State, id: &StepId) -> bool {
    state.step(id).is_some_and(|step| step.status == DONE)
}

pub fn is_not_needed(step: &StepState) -> bool {
    matches!(
        step.status,
        StepStatus::Closed(CloseReason::NotNeeded { .. })
    )
}

/// True once a person has followed a text whose changes Firstlight does not know.
pub fn has_followed_text(state: &State) -> bool {
    steps(state).any(|(step, model)| step.is_done() && model.is_only_described())
}

/// True for the work of a person that concerns no host, and that nothing checks.
pub fn has_no_host(model: &Step) -> bool {
    model.is_manual() && model.on == Target::Local && model.gates.is_empty()
}

/// True if no action of the step changes anything.
pub fn is_read_only(model: &Step) -> bool {
    model
        .actions
        .iter()
        .all(|action| action.kind.is_read_only())
}

/// True if the action has failed on this host, or has an unknown result.
pub fn is_stopped(row: &StepRow) -> bool {
    matches!(
        row.status,
        RowStatus::Stopped { .. } | RowStatus::InDoubt { .. }
    )
}

/// When the checks of a host started; `None` if they are not running.
pub fn checks_started(row: &StepRow) -> Option<Stamp> {
    match row.status {
        RowStatus::Verifying { since } => Some(since),
        _ => None,
    }
}

/// When the session ended.
pub fn end_time(state: &State) -> Option<Stamp> {
    match state.lifecycle {
        SessionLifecycle::Ended { at, .. } => Some(at),
        _ => None,
    }
}

/// The reports of a step, each with the hosts that share it.
pub fn grouped_reports(step: &StepState) -> Vec<(&String, Vec<&HostName>)> {
    grouped(
        step.rows
            .iter()
            .filter_map(|row| Some((row.report.as_ref()?, &row.host))),
    )
}

/// ` on HOST`; empty for the operator's own machine.
pub fn on_host(host: &HostName) -> String {
    only_if(host.as_str() != LOCAL, format!(" on {host}"))
}

/// The time between two moments in milliseconds since 1970; 0 if the second is earlier.
pub fn ms_between(from_ms: i64, to_ms: i64) -> u64 {
    to_ms.saturating_sub(from_ms).max(0) as u64
}

/// A duration without its milliseconds.
pub fn duration_in_seconds(ms: u64) -> String {
    duration(ms / 1_000 * 1_000)
}

/// True if results of earlier steps have changed, or if steps have to run again because of that.
pub fn has_drifted(state: &State) -> bool {
    state.relevant_drift().next().is_some()
        || state
            .steps
            .iter()
            .any(|step| !step.is_closed() && step.reopen_reason.is_some())
}

/// With more hosts than this, texts give a number instead of names.
pub const NAMED_HOSTS_MAX: usize = 10;
/// From this many consecutive names on, only the first and the last are shown.
const RANGE_LEN_MIN: usize = 3;

/// Something on a page that can be selected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PageItem {
    Consequences,
    /// An item of the step's checklist.
    ChecklistItem(ItemId),
    /// A question.
    Question(InputId),
    /// One of the offered answers to a question.
    Offer(InputId, String),
    /// The offer to correct a finding of this earlier step.
    Correction(StepId),
    /// A block of code in the instructions, counted from 0.
    Code(usize),
    /// A host of the step.
    Row(HostName),
    /// A check on a host.
    Gate(HostName, usize),
    /// An entry in the list of a dialog.
    ListEntry(usize),
}

impl PageItem {
    pub fn host(&self) -> Option<&HostName> {
        match self {
            Self::Row(host) | Self::Gate(host, _) => Some(host),
            _ => None,
        }
    }
}

/// The progress of a step on one host. The order puts hosts first that need attention.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum HostProgress {
    Failed,
    /// It is unknown whether its action has happened.
    InDoubt,
    /// A check has not passed in time.
    Blocked,
    /// Its checks run.
    Checking,
    Running,
    /// Its action has not started.
    Waiting,
    Done,
    /// The host is excluded.
    Excluded,
}

impl HostProgress {
    pub fn for_row(model: &Step, row: &StepRow, now: Stamp) -> Self {
        match row.status {
            RowStatus::Stopped { .. } => Self::Failed,
            RowStatus::InDoubt { .. } => Self::InDoubt,
            RowStatus::Verifying { .. }
                if row_gates(model, row, now)
                    .iter()
                    .any(|gate| gate.overdue && !gate.has_passed) =>
            {
                Self::Blocked
            }
            RowStatus::Verifying { .. } => Self::Checking,
            RowStatus::Running { .. } => Self::Running,
            RowStatus::Waiting => Self::Waiting,
            RowStatus::Done { .. } => Self::Done,
            RowStatus::Excluded { .. } => Self::Excluded,
        }
    }

    fn label(self) -> &'static str {
        match self {
            Self::Failed => "FAILED",
            Self::InDoubt => "RESULT UNKNOWN",
            Self::Blocked => "BLOCKED",
            Self::Checking => "checking",
            Self::Running => "running",
            Self::Waiting => "waiting",
            Self::Done => "done",
            Self::Excluded => "excluded",
        }
    }
}

/// The hosts of a step in the order of the page. In long lists, hosts that need attention come first, and completed
/// ones last.
pub fn hosts_in_page_order(
    state: &State,
    step: &StepState,
    model: &Step,
    now: Stamp,
) -> Vec<HostName> {
    if step.rows.len() <= NAMED_HOSTS_MAX {
        return step_hosts(state, step, model);
    }
    let mut rows: Vec<&StepRow> = step.rows.iter().collect();
    rows.sort_by_cached_key(|row| HostProgress::for_row(model, row, now));
    rows.into_iter().map(|row| row.host.clone()).collect()
}

/// Counts hosts by their progress, if there are too many to see it at a glance.
pub fn progress_summary(step: &StepState, model: &Step, now: Stamp) -> Option<String> {
    if step.rows.len() <= NAMED_HOSTS_MAX {
        return None;
    }
    let mut counts: BTreeMap<HostProgress, usize> = BTreeMap::new();
    for row in &step.rows {
        *counts
            .entry(HostProgress::for_row(model, row, now))
            .or_default() += 1;
    }
    let parts = counts
        .into_iter()
        .map(|(progress, count)| format!("{count} {}", progress.label()));
    Some(parts.joined(", "))
}

/// Joins host names. Consecutive numbers become a range, such as `s1 to s9`.
pub fn host_list(hosts: &[impl Borrow<HostName>]) -> String {
    let hosts: Vec<&HostName> = hosts.iter().map(Borrow::borrow).collect();
    let mut entries = Vec::new();
    let mut rest = hosts.as_slice();
    while let Some(first) = rest.first() {
        let pairs = rest.iter().zip(rest.iter().skip(1));
        let mut parts = pairs.map(|(host, next)| consecutive_pattern(host.as_str(), next.as_str()));
        let more = match parts.next().flatten() {
            Some(pattern) => 1 + parts.take_while(|part| *part == Some(pattern)).count(),
            None => 0,
        };
        let (entry, count) = match rest.get(more) {
            Some(last) if more >= RANGE_LEN_MIN => (format!("{first} to {last}"), more + 1),
            _ => (first.to_string(), 1),
        };
        entries.push(entry);
        rest = rest.split_at(count).1;
    }
    entries.join(", ")
}

/// The text before and after the number in a name, if `next` has the next number and the same text.
fn consecutive_pattern<'a>(name: &'a str, next: &str) -> Option<(&'a str, &'a str)> {
    let common_len = name
        .bytes()
        .zip(next.bytes())
        .take_while(|(name, next)| name == next)
        .count();
    let before = name
        .get(..common_len)?
        .trim_end_matches(|char: char| char.is_ascii_digit());
    let rest = name.get(before.len()..)?;
    let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
    let (number, after) = rest.split_at_checked(digits)?;
    let expected = format!(
        "{before}{:0digits$}{after}",
        number.parse::<u64>().ok()?.checked_add(1)?
    );
    (next == expected).then_some((before, after))
}

/// True once the results of the hosts are more useful than the explanation of the step.
pub fn shows_rows_first(step: &StepState) -> bool {
    !matches!(step.status, StepStatus::Locked | StepStatus::Ready) && !step.rows.is_empty()
}

/// The hosts on which a step runs or will run.
pub fn step_hosts(state: &State, step: &StepState, model: &Step) -> Vec<HostName> {
    match &model.on {
        _ if !step.rows.is_empty() => step.rows.iter().map(|row| row.host.clone()).collect(),
        Target::Local => vec![LOCAL.into()],
        Target::Group(group) => state.hosts_for(model, group),
        Target::Host(text) => vec![HostName(RenderContext::local(state).display(text))],
    }
}

pub fn is_done_on(step: &StepState, host: &HostName) -> bool {
    step.row(host)
        .is_some_and(|row| matches!(row.status, RowStatus::Done { .. }))
}

/// The commands of a step, with one entry for all hosts that run the same ones.
pub fn grouped_commands(
    state: &State,
    step: &StepState,
    model: &Step,
) -> Vec<(Vec<String>, Vec<HostName>)> {
    // A reopened step runs only where it is needed again.
    let is_rerun = step.status == StepStatus::Ready;
    let mut hosts = step_hosts(state, step, model);
    hosts.retain(|host| state.exclusion(host).is_none() && !(is_rerun && is_done_on(step, host)));
    grouped(
        hosts
            .into_iter()
            .map(|host| (host_commands(state, model, &host), host)),
    )
}

/// True if the first page has a line that starts the session. Enter on a question only answers it.
pub fn has_start_item(state: &State) -> bool {
    !state.runbook().consequences.is_empty() || !state.runbook().inputs.is_empty()
}

/// The commands to do a step by hand, each with its hosts. `only_host` limits them to one host; otherwise completed
/// hosts are omitted.
pub fn manual_commands(
    state: &State,
    id: &StepId,
    only_host: Option<&HostName>,
) -> Vec<(String, Vec<HostName>)> {
    let Some((step, model)) = step(state, id) else {
        return Vec::new();
    };
    grouped(
        step_hosts(state, step, model)
            .into_iter()
            .filter_map(|host| {
                let is_wanted = match only_host {
                    Some(only_host) => *only_host == host,
                    None => {
                        (step.is_closed() && model.is_manual() || !is_done_on(step, &host))
                            && state.exclusion(&host).is_none()
                    }
                };
                // Some hosts have nothing to do, such as the host whose log is copied to the others.
                let context = RenderContext::new(state, &host);
                let mut conditions = model.actions.iter().map(|action| action.when.as_ref());
                let is_idle = context.applies_if_known(model.by_hand_when.as_ref()) == Some(false)
                    || !model.actions.is_empty()
                        && conditions.all(|when| context.applies_if_known(when) == Some(false));
                if !is_wanted || is_idle {
                    return None;
                }
                if let Some(text) = &model.instructions {
                    return Some((runbook::markdown::render_masked(text, &context), host));
                }
                let commands = match (model.by_hand.0.is_empty(), model.actions.is_empty()) {
                    (false, _) => context.render_commands(&model.by_hand),
                    (true, false) => host_commands(state, model, &host).join("\n"),
                    (true, true) => model.title.clone(),
                };
                Some((
                    state
                        .inventory()
                        .resolve_ssh_destinations(commands.trim_end()),
                    host,
                ))
            }),
    )
}

/// The commands of a step on one host.
pub fn host_commands(state: &State, model: &Step, host: &HostName) -> Vec<String> {
    let context = RenderContext::new(state, host);
    model
        .actions
        .iter()
        .filter(|action| context.applies_if_known(action.when.as_ref()) != Some(false))
        .map(|action| {
            plan::describe_on(
                &render_for_display(&context, &action.kind),
                state.inventory(),
                host,
            )
        })
        .collect()
}

/// Fills in the values of an action. Values that are not known yet keep their names.
pub fn render_for_display(context: &RenderContext<'_>, kind: &Kind) -> Kind {
    let mut rendered = kind.clone();
    if template::render_kind(&mut rendered, context).is_ok() {
        return rendered;
    }
    let mut partial = kind.clone();
    partial.visit_texts(&mut |slot| {
        if let TextSlot::Plain(text) | TextSlot::Private(text) = slot {
            text.0 = context.display(text);
        }
    });
    partial
}

/// The number of a step, such as `2.1`: phase and step, both counted from 1.
pub fn step_number(state: &State, id: &StepId) -> String {
    let mut steps = state.runbook().numbered_steps();
    steps
        .find_map(|(number, _, step)| (step.id == *id).then_some(number))
        .unwrap_or_default()
}

/// When this process began to wait for a step. The time before a resume does not count.
pub fn waiting_since(state: &State, step: &StepState) -> Option<Stamp> {
    let since = step.started_at.or(step.ready_at)?;
    let resumed = state.resumed_at.filter(|_| !step.is_closed());
    resumed
        .filter(|at| at.utc_ms > since.utc_ms)
        .or(Some(since))
}

/// Says when an action is stopped. A host on which the time ran out gets more.
pub fn time_limit_text(state: &State, step: &StepState, model: &Step) -> String {
    let limits = step
        .rows
        .iter()
        .map(|row| state.time_limit_ms(model, &row.host));
    format!(
        "each action is stopped after {}",
        duration(limits.max().unwrap_or(model.timeout_ms))
    )
}

pub fn ago(now: Stamp, then: Stamp) -> String {
    format!("{} ago", duration(now.since(then)))
}

/// True between the start and the end of the session.
pub fn is_in_progress(state: &State) -> bool {
    matches!(
        state.lifecycle,
        SessionLifecycle::Running | SessionLifecycle::Ending { .. }
    )
}

/// True if a step shows what it will do before it runs. A read-only step does not, unless it would use an answer that
/// nobody has given.
pub fn needs_confirmation(state: &State, model: &Step) -> bool {
    let mut unanswered = model
        .inputs
        .iter()
        .filter(|input| !state.answers.contains_key(&input.id));
    match &model.confirm {
        Confirm::None => false,
        Confirm::Key => {
            model.danger > Danger::Reads
                || model.instructions.is_some()
                || unanswered.any(|input| state.is_asked(input))
        }
        Confirm::Phrase(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_host_names_become_a_range() {
        for (given, expected) in [
            ("s1 s2 s3", "s1, s2, s3"),
            ("s1 s2 s3 s4", "s1 to s4"),
            ("h008 h009 h010 h011 h013 db", "h008 to h011, h013, db"),
            ("h9.a h10.a h11.a h12.a h13.b", "h9.a to h12.a, h13.b"),
            (
                "h1.a1 h1.a2 h1.a3 h2.a3 h3.a3 h4.a3",
                "h1.a1, h1.a2, h1.a3 to h4.a3",
            ),
            ("h09 h10 h011 h12", "h09, h10, h011, h12"),
            ("a a a a a", "a, a, a, a, a"),
            ("", ""),
        ] {
            let hosts: Vec<HostName> = given.split_whitespace().map(HostName::from).collect();
            assert_eq!(host_list(&hosts), expected);
        }
    }
}
