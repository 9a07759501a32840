//! Drives a session without a person: takes each answer from the file, and ends if one is missing.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use super::{
    Answers,
    answers::WAIT_DEFAULT,
    validate::{given_text, is_another},
};
use crate::exit::Exit;
use engine::{Handle, Health, Snapshot, system_clock};
use runbook::{
    kind::MISSING_PROGRAMS,
    model::{Confirm, HostName, Input, Step, StepId, Target},
};
use session::{
    AttemptId, Command, Context, Ending, Event, GateState, Given, Life, Row, RowStatus, Serves,
    State, StepState, StepStatus, blocks, row_gates,
};
use text::units::Stamp;

/// How often the state is read if nothing changes, because checks can run out of time.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Time for a service to settle before a failed action runs again.
const BEFORE_RETRY: Duration = Duration::from_secs(2);

/// Time that almost every check needs.
const LOOK_TIME: Duration = Duration::from_secs(10);

/// How often Firstlight checks whether an action has happened before it needs a person.
const DOUBT_LOOKS_MAX: u32 = 5;

/// A step and one of its hosts.
type RowKey = (StepId, HostName);

/// The commands that were already tried.
#[derive(Default)]
struct Tried {
    /// Steps and hosts that an earlier process left stopped or waiting. A resume tries each of them once more.
    left: Option<BTreeSet<RowKey>>,
    retries: BTreeMap<RowKey, u32>,
    looks: BTreeMap<AttemptId, u32>,
    /// Steps and hosts whose service was ended with SIGKILL.
    killed: BTreeSet<RowKey>,
    /// When the checks of a host started, and when this process first saw them fail.
    waits: BTreeMap<RowKey, (Stamp, Stamp)>,
}

impl Tried {
    fn was_left(&self, key: &RowKey) -> bool {
        self.left.as_ref().is_some_and(|left| left.contains(key))
    }

    /// Counts another try on a host; false if there are none left.
    fn may_retry(&mut self, state: &State, key: &RowKey, answers: &Answers) -> bool {
        let was_left = self.was_left(key);
        let max = answers
            .retries
            .saturating_add(run_again_before(state, &key.0))
            .saturating_add(u32::from(was_left));
        let count = self.retries.entry(key.clone()).or_default();
        *count = count.saturating_add(1);
        *count <= max
    }
}

enum Next {
    Ask(Command),
    AskAfter(Duration, Command),
    Wait,
    End(Exit, String),
}

/// Runs a session until it is over or an answer is missing, and returns the exit code with its reason. `on_event` gets each
/// event with its number and time, and the state after it.
pub async fn drive(
    mut handle: Handle,
    answers: &Answers,
    on_event: impl Fn(&(u64, Stamp, Event), &State),
) -> (Exit, String) {
    let mut events = handle.events.subscribe();
    let mut tried = Tried::default();
    loop {
        while let Ok(entry) = events.try_recv() {
            let state = handle.snapshots.borrow().state.clone();
            on_event(&entry, &state);
        }
        let snapshot = handle.snapshots.borrow_and_update().clone();
        match next(&snapshot, answers, system_clock(), &mut tried) {
            Next::End(exit, why) => return (exit, why),
            Next::Wait => drop(tokio::time::timeout(LOOK_EVERY, handle.snapshots.changed()).await),
            Next::Ask(command) => {
                let what = command_name(&command);
                if let Err(refusal) = handle.ask(command).await {
                    return (Exit::MissingAnswer, format!("{what}: {refusal}"));
                }
            }
            Next::AskAfter(pause, command) => ask_after(&handle, pause, command).await,
        }
    }
}

/// Sends a command after a pause, unless the session continues by itself meanwhile. A refusal is no problem: the next
/// round reads the new state.
async fn ask_after(handle: &Handle, pause: Duration, command: Command) {
    let mut snapshots = handle.snapshots.clone();
    let overtaken = snapshots.wait_for(|snapshot| match &command {
        Command::LookAgain { attempt } => snapshot
            .state
            .attempts
            .get(attempt)
            .is_none_or(|open| open.doubt.is_none()),
        _ => false,
    });
    if tokio::time::timeout(pause, overtaken).await.is_err() {
        drop(handle.ask(command).await);
    }
}

fn command_name(command: &Command) -> String {
    match command {
        Command::Run { step, .. } => format!("step {step}"),
        Command::Answer { input, .. } => format!("input {input}"),
        Command::Acknowledge { item, .. } => format!("consequence {item}"),
        Command::Skip { step, .. } => format!("skipping step {step}"),
        Command::GoBack { step, .. } => format!("going back to step {step}"),
        Command::Retry { step, host } => format!("running step {step} on {host} again"),
        Command::ExcludeHost { host, .. } => format!("excluding {host}"),
        Command::Override { step, .. } => format!("overriding a check of step {step}"),
        _ => "the session".to_owned(),
    }
}

fn missing(message: String) -> Next {
    Next::End(Exit::MissingAnswer, message)
}

fn give(input: &Input, given: Given) -> Next {
    Next::Ask(Command::Answer {
        input: input.id.clone(),
        given,
    })
}

fn next(snapshot: &Snapshot, answers: &Answers, now: Stamp, tried: &mut Tried) -> Next {
    let state = &snapshot.state;
    if let Health::ReadOnly(why) = &snapshot.health {
        Next::End(Exit::Journal, why.clone())
    } else if let Life::Ended { outcome, .. } = &state.life {
        Next::End(ended_exit(state), outcome.clone())
    } else if let Some(next) = exclude_dead(state, answers) {
        next
    } else if state.life == Life::Opening {
        opening(state, answers)
    } else {
        walking(state, answers, now, tried).unwrap_or(Next::Wait)
    }
}

/// The exit code of a finished session. If the cluster is down, that decides.
pub fn ended_exit(state: &State) -> Exit {
    match state.service().map(|service| service.serves) {
        Some(Serves::No | Serves::InPart) => return Exit::NotServing,
        Some(Serves::Unknown) => return Exit::NotKnown,
        Some(Serves::Yes) | None => {}
    }
    match state.ending() {
        Some(Ending::Abandoned { .. }) => Exit::Abandoned,
        Some(Ending::Early { .. }) => Exit::EndedEarly,
        None => Exit::Done,
    }
}

/// Excludes a host that is dead according to the file, once no action is running there.
fn exclude_dead(state: &State, answers: &Answers) -> Option<Next> {
    let (host, reason) = answers
        .leave_out
        .iter()
        .find(|(host, _)| state.is_left_out(host).is_none())?;
    if state
        .attempts
        .values()
        .any(|attempt| &attempt.host == host && attempt.doubt.is_none())
    {
        return Some(Next::Wait);
    }
    Some(Next::Ask(Command::ExcludeHost {
        host: host.clone(),
        reason: reason.clone(),
    }))
}

fn opening(state: &State, answers: &Answers) -> Next {
    let runbook = state.runbook();
    if let Some(item) = runbook
        .consequences
        .iter()
        .find(|item| !state.acknowledged.contains(&item.id))
    {
        let (item, shown) = (item.id.clone(), Context::here(state).show(&item.text));
        if !answers.acknowledge.has(&item.0) {
            return missing(format!("consequence `{item}` is not accepted: {shown}"));
        }
        return Next::Ask(Command::Acknowledge { item, shown });
    }
    let inputs = runbook.inputs.iter();
    inputs
        .filter(|input| state.is_asked(input) || answers.secrets.contains_key(&input.id))
        .find_map(|input| answer(state, input, "", answers))
        .unwrap_or(Next::Ask(Command::Begin))
}

/// Answers a question that is still open. `of_step` names its step in messages.
fn answer(state: &State, input: &Input, of_step: &str, answers: &Answers) -> Option<Next> {
    let Input { id, title, .. } = input;
    if state.answers.contains_key(id) {
        None
    } else if answers.secrets.contains_key(id) {
        Some(give(input, Given::Secret))
    } else if let Some(text) = answers.inputs.get(id) {
        Some(give(input, Given::Text(text.clone())))
    } else {
        let is_missing = !input.optional && Context::here(state).answer(input).is_none();
        is_missing.then(|| missing(format!("input `{id}`{of_step} is not answered: {title}")))
    }
}

/// Returns `None` if the current step needs nothing now.
fn walking(state: &State, answers: &Answers, now: Stamp, tried: &mut Tried) -> Option<Next> {
    tried.left.get_or_insert_with(|| left_behind(state));
    let step = state.current()?;
    let model = state.model(&step.id)?;
    let current = Current {
        state,
        step,
        model,
        answers,
        now,
    };
    match step.status {
        StepStatus::Ready => Some(current.ready()),
        StepStatus::Active => current.active(tried),
        StepStatus::Locked | StepStatus::Closed(_) => None,
    }
}

fn left_behind(state: &State) -> BTreeSet<RowKey> {
    let steps = state.steps.iter();
    let rows = steps.flat_map(|step| step.rows.iter().map(|row| (&step.id, row)));
    rows.filter(|(_, row)| {
        matches!(
            row.status,
            RowStatus::Stopped { .. } | RowStatus::Verifying { .. }
        )
    })
    .map(|(step, row)| (step.clone(), row.host.clone()))
    .collect()
}

/// The current step, with everything that decides its next command.
struct Current<'a> {
    state: &'a State,
    step: &'a StepState,
    model: &'a Step,
    answers: &'a Answers,
    now: Stamp,
}

impl Current<'_> {
    fn skip(&self) -> Option<Command> {
        let step = self.model.id.clone();
        let reason = self.answers.skip.get(&step)?.clone();
        Some(Command::Skip { step, reason })
    }

    /// Sends an answer that has changed in the file, if only checks have used the old one.
    fn correct_answer(&self) -> Option<Next> {
        self.state.asked_by(self.model).find_map(|input| {
            let text = self.answers.inputs.get(&input.id)?;
            let given = given_text(self.state, &input.id)?;
            let is_corrected =
                is_another(input, text, given) && self.state.answer_stands(&input.id).is_none();
            is_corrected.then(|| give(input, Given::Text(text.clone())))
        })
    }

    fn ready(&self) -> Next {
        let Self {
            state,
            model,
            answers,
            ..
        } = self;
        let step = model.id.clone();
        let of_step = format!(" of step `{step}`");
        if let Some(next) = self
            .skip()
            .map(Next::Ask)
            .or_else(|| self.correct_answer())
            .or_else(|| {
                state
                    .asked_by(model)
                    .find_map(|input| answer(state, input, &of_step, answers))
            })
        {
            return next;
        }
        let mut items = state.checklist(model).map(|item| item.id.clone());
        match items.find(|item| !self.step.ticked.contains(item)) {
            Some(item) if answers.tick.has(&item.0) => Next::Ask(Command::Tick {
                step,
                item,
                on: true,
            }),
            Some(item) => missing(format!("checklist item `{item}`{of_step} is not ticked")),
            None => self.run(),
        }
    }

    /// Runs the step, with the phrase from the file.
    fn run(&self) -> Next {
        let Step {
            id,
            title,
            why,
            confirm,
            ..
        } = self.model;
        let context = Context::here(self.state);
        let typed = match (confirm, self.answers.phrases.get(id)) {
            (Confirm::Key, _) if !self.answers.run.has(&id.0) => {
                return missing(format!(
                    "step `{id}` is not allowed to run (`run:`): {title}"
                ));
            }
            (Confirm::None | Confirm::Key, _) => None,
            (Confirm::Phrase(_), Some(typed)) => Some(typed.clone()),
            (Confirm::Phrase(phrase), None) => {
                let phrase = context.show(phrase);
                return missing(format!(
                    "step `{id}` asks for the phrase \u{201c}{phrase}\u{201d}"
                ));
            }
        };
        Next::Ask(Command::Run {
            step: id.clone(),
            typed,
            shown: format!("{title}: {}", context.show(why)),
            seen_seq: self.state.seq,
        })
    }

    fn active(&self, tried: &mut Tried) -> Option<Next> {
        let Self {
            state, step, model, ..
        } = self;
        let is_open = step.rows.iter().any(|row| {
            matches!(
                row.status,
                RowStatus::Running { .. } | RowStatus::InDoubt { .. }
            )
        });
        // Some steps start without a confirmation, so this one may already be running.
        if model.may_skip
            && !is_open
            && let Some(skip) = self.skip()
        {
            return Some(Next::AskAfter(LOOK_EVERY, skip));
        }
        if let Some(next) = self.correct_answer() {
            return Some(next);
        }
        if let Some(secret) = state
            .lost_secrets(model)
            .find(|input| self.answers.secrets.contains_key(&input.id))
        {
            return Some(give(secret, Given::Secret));
        }
        step.rows.iter().find_map(|row| match &row.status {
            RowStatus::InDoubt { attempt, why } => {
                Some(self.in_doubt(&row.host, *attempt, why, tried))
            }
            // Earlier results are being checked. If one has changed, its step runs first.
            RowStatus::Stopped { why, .. } if !state.is_busy() && state.rechecking.is_empty() => {
                Some(self.after_stop(&row.host, why, tried))
            }
            RowStatus::Verifying { since } => self.verifying(row, *since, tried),
            _ => None,
        })
    }

    fn in_doubt(&self, host: &HostName, attempt: AttemptId, why: &str, tried: &mut Tried) -> Next {
        let checks = tried.looks.entry(attempt).or_default();
        *checks += 1;
        let can_check = self.state.attempts.get(&attempt).is_some_and(|open| {
            open.kind.did_it_happen().is_some()
                || self.model.in_doubt.is_some()
                || self.state.is_kept(open)
        });
        if !can_check || *checks > DOUBT_LOOKS_MAX {
            let id = &self.model.id;
            return Next::End(
                Exit::InDoubt,
                format!(
                    "step `{id}` on {host}: {why}; say in the wizard whether it happened (firstlight resume)"
                ),
            );
        }
        // The engine is already checking whether the action has happened; give it time.
        Next::AskAfter(BEFORE_RETRY * 2, Command::LookAgain { attempt })
    }

    /// Waits for the checks of a host. When their time is over, overrides one, runs the actions again, or stops here.
    fn verifying(&self, row: &Row, since: Stamp, tried: &mut Tried) -> Option<Next> {
        let Self {
            state,
            model,
            answers,
            ..
        } = self;
        let key = (model.id.clone(), row.host.clone());
        let wait = tried.waits.entry(key.clone()).or_insert((since, self.now));
        // The actions ran again, so the checks have their full time again.
        if wait.0 != since {
            *wait = (since, self.now);
        }
        let from = wait.1;
        if let Some(gate) = self.overdue_gate(row, from)
            && let Some(reason) = answers.overrides.get(&model.id).cloned()
        {
            let (step, host) = key;
            return Some(Next::Ask(Command::Override {
                step,
                host,
                gate,
                reason,
            }));
        }
        if !self.waited_enough(row, from) {
            return None;
        }
        // The result of the action may be gone, such as a service that has crashed, so the action can run again.
        let can_rerun = model.idempotent && model.actions.iter().any(|action| !action.kind.looks());
        if can_rerun && state.rechecking.is_empty() && tried.may_retry(state, &key, answers) {
            return Some(self.again(key));
        }
        Some(Next::End(Exit::Blocked, blocked(state, model, self.now)))
    }

    /// Returns the next command after a failed action: run it again, end the service with SIGKILL, or stop here.
    fn after_stop(&self, host: &HostName, why: &str, tried: &mut Tried) -> Next {
        let Self {
            state,
            model,
            answers,
            ..
        } = self;
        let key = (model.id.clone(), host.clone());
        let hint = if why.contains(MISSING_PROGRAMS) && !tried.was_left(&key) {
            // Another run would ignore the missing programs. Only a person may decide that.
            String::new()
        } else if state.ignores_stop(&model.id, host).is_some() {
            if let Some(reason) = answers.kill.get(host).cloned()
                && tried.killed.insert(key.clone())
            {
                let (step, host) = key;
                return Next::Ask(Command::Kill { step, host, reason });
            }
            format!(" (`kill: {{ {host}: WHY }}` in the answers file ends it with SIGKILL)")
        } else if tried.may_retry(state, &key, answers) {
            return self.again(key);
        } else {
            let retries = answers.retries.saturating_add(1);
            let exclude_hint = match model.on {
                Target::Group(_) => {
                    &format!("; if {host} is dead, `leave_out: {{ {host}: WHY }}` excludes it")
                }
                _ => "",
            };
            format!(" (`retries: {retries}` in the answers file allows another run{exclude_hint})")
        };
        Next::End(
            Exit::Failed,
            format!("step `{}` on {host}: {why}{hint}", model.id),
        )
    }

    /// Runs a failed step again, with its phrase if it has to be typed again.
    fn again(&self, (step, host): RowKey) -> Next {
        if !self.step.asks_again() {
            return Next::AskAfter(BEFORE_RETRY, Command::Retry { step, host });
        }
        match self.run() {
            Next::Ask(command) => Next::AskAfter(BEFORE_RETRY, command),
            other => other,
        }
    }

    /// The first check that did not pass in its time. The time counts from when this process started to wait, because
    /// nobody may have checked before. A check that has not run since then does not count.
    fn overdue_gate(&self, row: &Row, from: Stamp) -> Option<usize> {
        let views = row_gates(self.model, row, self.now);
        let mut gates = views.iter().zip(&self.model.gates).zip(&row.gates);
        gates.position(|((view, gate), gate_state)| {
            !view.open && self.now.since(from) > gate.within_ms && ran_since(gate_state, from)
        })
    }

    /// True if a check still fails after the time that the file allows. Before an override, the check gets the
    /// runbook's full time.
    fn waited_enough(&self, row: &Row, from: Stamp) -> bool {
        let Answers {
            wait, overrides, ..
        } = self.answers;
        let waited = Duration::from_millis(self.now.since(from));
        let max = wait.unwrap_or(WAIT_DEFAULT);
        if waited <= max {
            return false;
        }
        if wait.is_none() || overrides.contains_key(&self.model.id) {
            return self.overdue_gate(row, from).is_some();
        }
        // After a resume each check runs once more, but a very slow one does not delay the decision.
        let is_late = waited > max + LOOK_TIME;
        let mut gates = row_gates(self.model, row, self.now)
            .into_iter()
            .zip(&row.gates);
        gates.any(|(view, gate)| !view.open && (is_late || ran_since(gate, from)))
    }
}

fn ran_since(gate: &GateState, from: Stamp) -> bool {
    gate.seen
        .as_ref()
        .is_some_and(|seen| seen.last.utc_ms >= from.utc_ms)
}

/// Number of earlier steps that had to run again. Each of them is a reason to try this step once more.
fn run_again_before(state: &State, id: &StepId) -> u32 {
    let before = state.steps.iter().take_while(|step| &step.id != id);
    u32::try_from(before.filter(|step| step.reopened.is_some()).count()).unwrap_or(u32::MAX)
}

fn blocked(state: &State, model: &Step, now: Stamp) -> String {
    let lines = blocks(state, &model.id, now)
        .into_iter()
        .map(|(host, why)| match host {
            Some(host) => format!("{host}: {why}"),
            None => why,
        });
    let lines = lines.collect::<Vec<_>>().join("; ");
    format!(
        "step `{}`: {lines} (`override:` in the answers file accepts it without this check)",
        model.id
    )
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::headless::load_answers;
    use runbook::{Mode, inventory::load_inventory};
    use session::{Finding, GateOrder, Opened, Seen};

    const RUNBOOK: &str = "\
format: 1
id: small
title: Small
summary: One step.
phases:
  - id: only
    title: Only
    steps:
      - id: see
        title: See
        why: It is looked at.
        expect: It is there.
        by_hand: ls /there
        danger: reads
        confirm: none
        gates:
          - files: { exists: { path: /there } }
            within: 10s
";

    fn at(seconds: i64) -> Stamp {
        Stamp {
            utc_ms: seconds * 1_000,
            mono_ms: 0,
        }
    }

    /// A session with a single check, which started at second 0 and last failed at second `seen`.
    fn verifying(seen: i64) -> State {
        let inventory = "format: 1\ncluster: { name: west }\ngroups: { all: { hosts: [{ name: a, reach: local }] } }\n";
        let opened = Opened {
            session: "20260301-040506-west-abcd".to_owned(),
            mode: Mode::Recovery,
            operator: "ada".to_owned(),
            machine: "bastion".to_owned(),
            version: "0".to_owned(),
            runbook_name: "small.yaml".to_owned(),
            runbook: RUNBOOK.to_owned(),
            runbook_sha256: String::new(),
            inventory_name: "west.yaml".to_owned(),
            inventory: load_inventory("west.yaml", inventory.as_bytes()).unwrap(),
        };
        let mut state = State::open(opened, at(0)).unwrap_or_else(|error| panic!("{error}"));
        let kind = state.runbook().step(&StepId::from("see")).unwrap().gates[0]
            .kind
            .clone();
        let order = GateOrder {
            kind,
            say: "it is there".to_owned(),
            not_needed: None,
        };
        let (text, details) = ("it is not there".to_owned(), Vec::new());
        let seen = Seen {
            finding: Finding::Fails,
            text,
            details,
            since: at(0),
            last: at(seen),
        };
        let row = Row {
            host: HostName::from(runbook::model::LOCAL),
            status: RowStatus::Verifying { since: at(0) },
            next: 0,
            report: None,
            gates: vec![GateState {
                order: order.into(),
                seen: Some(seen),
                overridden: None,
            }],
            epoch: 0,
            looked_back: None,
            by_hand: None,
            has_acted: false,
            doubts: 0,
        };
        state.life = Life::Walking;
        let step = Arc::make_mut(&mut state.steps[0]);
        (step.status, step.rows) = (StepStatus::Active, vec![row]);
        state
    }

    fn answers(wait: Option<u64>) -> Answers {
        let text =
            "format: 1\nrunbook: small\nmode: recovery\nplan: practice\nrun: { all: true }\n";
        let mut answers = load_answers("answers.yaml", text.as_bytes()).unwrap();
        answers.wait = wait.map(Duration::from_secs);
        answers
    }

    /// True if the driver gives up at this second. It reads the state from the start, and the check, which may take 10
    /// s, never passes.
    fn gives_up(answers: &Answers, at_second: i64) -> bool {
        let mut tried = Tried::default();
        walking(&verifying(0), answers, at(0), &mut tried);
        matches!(
            walking(&verifying(at_second), answers, at(at_second), &mut tried),
            Some(Next::End(..))
        )
    }

    #[test]
    fn the_answers_say_how_long_a_gate_is_waited_for() {
        assert_eq!(
            [2, 4].map(|second| gives_up(&answers(Some(3)), second)),
            [false, true]
        );
        assert_eq!(
            [15, 21].map(|second| gives_up(&answers(Some(20)), second)),
            [false, true]
        );
        assert_eq!(
            [500, 601].map(|second| gives_up(&answers(None), second)),
            [false, true]
        );
    }

    #[test]
    fn a_gate_has_its_whole_time_after_a_resume() {
        let answers = answers(Some(20));
        let mut tried = Tried::default();
        // Another process resumes the session an hour later. Each entry: the second at which it reads the state, the
        // second of the last finding, and whether it gives up.
        for (now, seen, ends) in [
            (3_600, 5, false),
            (3_615, 3_614, false),
            (3_625, 5, false),
            (3_625, 3_624, true),
        ] {
            let next = walking(&verifying(seen), &answers, at(now), &mut tried);
            assert_eq!(
                matches!(next, Some(Next::End(Exit::Blocked, _))),
                ends,
                "{now} {seen}"
            );
        }
    }
}
