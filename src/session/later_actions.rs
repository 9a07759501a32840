//! The later actions and checks on a host, as far as they are known. Some checks need them to predict problems.

use serde_json::Value;

use super::{Context, State, StepState, state::StepStatus};
use runbook::{
    inventory::OnHost,
    kind::{Foreknown, Kind, LaterAction, LaterCheck, NeededProgram},
    model::{Condition, HostName, InputId, LOCAL, Step, Target},
    template::{self, Lookup, LookupError, render_known_kind},
};

/// Whether an action or a check will run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Needed {
    No,
    Perhaps,
    Yes,
}

/// The actions of these steps that may run on a host, with the changes between them, in the runbook's order.
pub(super) fn later_actions(state: &State, host: &HostName, ids: &[String]) -> Vec<LaterAction> {
    let steps: Vec<&Step> = state.runbook().all_steps().collect();
    let last = steps
        .iter()
        .rposition(|step| is_named(step, ids))
        .map_or(0, |last| last + 1);
    let mut actions = Vec::new();
    for step in steps.into_iter().take(last) {
        let unasked = !is_named(step, ids);
        if unasked && state.step(&step.id).is_some_and(StepState::is_closed) {
            continue;
        }
        actions.extend(
            later_actions_on(state, host, step)
                .into_iter()
                .filter(|action| {
                    !unasked
                        || matches!(&action.known, Foreknown::Whole(kind) if !action.perhaps && kind.changes_files())
                })
                .map(|action| LaterAction { unasked, ..action }),
        );
    }
    actions
}

pub(super) fn is_named(step: &Step, ids: &[String]) -> bool {
    ids.iter().any(|id| id == step.id.as_str())
}

/// The programs that steps need on a host, each with the first step that needs it. Programs that an earlier step may
/// install are not included.
pub fn needed_programs(state: &State, host: &HostName, steps: &[&Step]) -> Vec<NeededProgram> {
    let mut programs: Vec<NeededProgram> = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        if comes(state, host, step) != Needed::Yes {
            continue;
        }
        let kinds = kinds_of(step).filter(|(when, _)| applies(state, host, *when) == Needed::Yes);
        for program in kinds.flat_map(|(_, kind)| programs_of(state, host, kind)) {
            let mut earlier = steps.iter().take(index + 1).flat_map(|step| &step.actions);
            if !programs.iter().any(|needed| needed.program == program)
                && !earlier.any(|action| action.kind.may_bring(&program))
            {
                programs.push(NeededProgram {
                    host: host.clone(),
                    program,
                    step: step.title.clone(),
                });
            }
        }
    }
    programs
}

/// All actions and checks of a step on its hosts.
fn kinds_of(step: &Step) -> impl Iterator<Item = (Option<&Condition>, &Kind)> {
    let in_doubt_checks = step
        .in_doubt
        .iter()
        .flat_map(|rule| std::iter::once(&rule.happened).chain(&rule.did_not));
    let actions = step
        .actions
        .iter()
        .map(|action| (action.when.as_ref(), &action.kind));
    let gates = step
        .gates
        .iter()
        .map(|gate| (gate.when.as_ref(), &gate.kind));
    let undo = step
        .undo
        .actions()
        .iter()
        .map(|action| (action.when.as_ref(), &action.kind));
    actions.chain(gates).chain(undo).chain(
        step.guard
            .iter()
            .chain(in_doubt_checks)
            .map(|kind| (None, kind)),
    )
}

fn programs_of(state: &State, host: &HostName, kind: &Kind) -> Vec<String> {
    // The arguments may be unknown yet, but the program usually is not.
    let mut kind = kind.clone();
    render_known_kind(&mut kind, &Context::new(state, host));
    kind.programs(&OnHost {
        inventory: state.inventory(),
        host,
    })
}

/// The checks of these steps on a host that can already run now.
pub(super) fn later_checks(state: &State, host: &HostName, ids: &[String]) -> Vec<LaterCheck> {
    state
        .runbook()
        .all_steps()
        .filter(|step| is_named(step, ids) && comes(state, host, step) == Needed::Yes)
        .flat_map(|step| {
            LaterCheck::of(step, state.session.opened.mode, &GivenAnswers(state, host))
        })
        .collect()
}

fn later_actions_on(state: &State, host: &HostName, step: &Step) -> Vec<LaterAction> {
    let step_runs = comes(state, host, step);
    let mut actions = Vec::new();
    for action in &step.actions {
        let action_runs = step_runs.min(applies(state, host, action.when.as_ref()));
        // Checks that predict something themselves run later.
        if action_runs == Needed::No || action.kind.predicts_steps() {
            continue;
        }
        let known = match Context::new(state, host).kind(&action.kind) {
            Ok(mut kind) => {
                kind.settle_names(&state.name_ahead());
                Foreknown::Whole(Box::new(kind))
            }
            Err(error) if error.not_yet() => Foreknown::NotYet(error.to_string()),
            Err(error) => Foreknown::Never(error.to_string()),
        };
        actions.push(LaterAction {
            step: step.title.clone(),
            perhaps: action_runs == Needed::Perhaps,
            unasked: false,
            known,
        });
    }
    actions
}

/// Whether a step runs on this host.
fn comes(state: &State, host: &HostName, step: &Step) -> Needed {
    let local = HostName::from(LOCAL);
    runs_on(state, host, step).min(applies(state, &local, step.when.as_ref()))
}

fn runs_on(state: &State, host: &HostName, step: &Step) -> Needed {
    let local = HostName::from(LOCAL);
    let is_target = match &step.on {
        Target::Local => *host == local,
        Target::Group(group) => state.hosts_of(group).contains(host),
        Target::Host(text) => match Context::here(state).text(text) {
            Ok(name) => name == host.as_str(),
            // The host is unknown, but it is not the operator's own machine.
            Err(_) if *host != local => return Needed::Perhaps,
            Err(_) => false,
        },
    };
    if is_target { Needed::Yes } else { Needed::No }
}

fn applies(state: &State, host: &HostName, when: Option<&Condition>) -> Needed {
    let Some(when) = when else { return Needed::Yes };
    match template::holds(when, state.session.opened.mode, &GivenAnswers(state, host)) {
        Ok(true) => Needed::Yes,
        Ok(false) => Needed::No,
        Err(_) => Needed::Perhaps,
    }
}

/// The known values, without proposed answers to questions that are still open.
struct GivenAnswers<'a>(&'a State, &'a HostName);

impl Lookup for GivenAnswers<'_> {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        let Self(state, host) = self;
        if let ["inputs", id, ..] = path {
            let id = InputId::from(*id);
            let asked_by = state.runbook().input(&id).and_then(|(step, _)| step);
            let status = asked_by
                .and_then(|step| state.step(&step.id))
                .map(|step| &step.status);
            if matches!(status, Some(StepStatus::Locked | StepStatus::Ready))
                && !state.answers.contains_key(&id)
            {
                return Err(LookupError::NotYet);
            }
        }
        Context::new(state, host).get(path)
    }
}
