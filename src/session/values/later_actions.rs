//! The later actions and checks on a host, as far as they are known. Some checks need them to predict problems.

use serde_json::Value;

use crate::{RenderContext, State, StepState, state::StepStatus};
use runbook::{
    inventory::HostVars,
    kind::{Kind, LaterAction, LaterCheck, NeededProgram, PlannedAction},
    model::{Condition, HostName, InputId, LOCAL, Step, Target},
    need::{KnownSoFar, Need},
    template::{Lookup, LookupError, render_known_kind},
};

/// The actions of these steps that may run on a host, with the changes between them, in the runbook's order.
pub(crate) fn later_actions(state: &State, host: &HostName, ids: &[String]) -> Vec<LaterAction> {
    let steps: Vec<&Step> = state.runbook().all_steps().collect();
    let last = steps
        .iter()
        .rposition(|step| is_listed(step, ids))
        .map_or(0, |last| last + 1);
    let mut actions = Vec::new();
    for step in steps.into_iter().take(last) {
        let unasked = !is_listed(step, ids);
        if unasked && state.step(&step.id).is_some_and(StepState::is_closed) {
            continue;
        }
        actions.extend(
            later_actions_on(state, host, step)
                .into_iter()
                .filter(|action| {
                    !unasked
                        || matches!(&action.known, PlannedAction::Whole(kind) if !action.perhaps && kind.changes_files())
                })
                .map(|action| LaterAction { unasked, ..action }),
        );
    }
    actions
}

pub(crate) fn is_listed(step: &Step, ids: &[String]) -> bool {
    ids.iter().any(|id| id == step.id.as_str())
}

/// The programs that steps need on a host, each with the first step that needs it. Programs that an earlier step may
/// install are not included.
pub fn needed_programs(state: &State, host: &HostName, steps: &[&Step]) -> Vec<NeededProgram> {
    let mut programs: Vec<NeededProgram> = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        if !step_need(state, host, step).is_expected() {
            continue;
        }
        let kinds = conditional_kinds(step)
            .filter(|(when, _)| Need::when(*when, &answered(state, host)).is_expected());
        for program in kinds.flat_map(|(_, kind)| kind_programs(state, host, kind)) {
            let mut earlier = steps.iter().take(index + 1).flat_map(|step| &step.actions);
            if !programs.iter().any(|needed| needed.program == program)
                && !earlier.any(|action| action.kind.may_install_program(&program))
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
fn conditional_kinds(step: &Step) -> impl Iterator<Item = (Option<&Condition>, &Kind)> {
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
        step.guards()
            .chain(in_doubt_checks)
            .map(|kind| (None, kind)),
    )
}

fn kind_programs(state: &State, host: &HostName, kind: &Kind) -> Vec<String> {
    // The arguments may be unknown yet, but the program usually is not.
    let mut kind = kind.clone();
    render_known_kind(&mut kind, &RenderContext::new(state, host));
    kind.programs(&HostVars {
        inventory: state.inventory(),
        host,
    })
}

/// The checks of these steps on a host that can already run now.
pub(crate) fn later_checks(state: &State, host: &HostName, ids: &[String]) -> Vec<LaterCheck> {
    state
        .runbook()
        .all_steps()
        .filter(|step| is_listed(step, ids) && step_need(state, host, step).is_expected())
        .flat_map(|step| {
            LaterCheck::for_step(
                step,
                state.session.opened.mode,
                &AnsweredLookup(state, host),
            )
        })
        .collect()
}

fn later_actions_on(state: &State, host: &HostName, step: &Step) -> Vec<LaterAction> {
    let step_runs = step_need(state, host, step);
    let mut actions = Vec::new();
    for action in &step.actions {
        let action_runs = step_runs
            .clone()
            .and(|| Need::when(action.when.as_ref(), &answered(state, host)));
        // Checks that predict something themselves run later.
        if action_runs.is_no() || action.kind.predicts_steps() {
            continue;
        }
        let known = match RenderContext::new(state, host).render_kind(&action.kind) {
            Ok(mut kind) => {
                kind.assign_attempt_names(&state.placeholder_attempt_tag());
                PlannedAction::Whole(Box::new(kind))
            }
            Err(error) if error.is_not_yet_known() => PlannedAction::NotYet(error.to_string()),
            Err(error) => PlannedAction::Never(error.to_string()),
        };
        actions.push(LaterAction {
            step: step.title.clone(),
            perhaps: !action_runs.is_expected(),
            unasked: false,
            known,
        });
    }
    actions
}

/// Whether a step runs on this host.
fn step_need(state: &State, host: &HostName, step: &Step) -> Need {
    let local = HostName::from(LOCAL);
    need_of_host(state, host, step).and(|| state.runbook().need(step, &answered(state, &local)))
}

fn need_of_host(state: &State, host: &HostName, step: &Step) -> Need {
    let is_local = host.as_str() == LOCAL;
    let is_target = match &step.on {
        Target::Local => is_local,
        Target::Group(group) => state.included_hosts(group).contains(host),
        Target::Host(text) => match RenderContext::local(state).render(text) {
            Ok(name) => name == host.as_str(),
            // The host is unknown, but it is not the operator's own machine.
            Err(missing) if !is_local => return Need::Perhaps(missing),
            Err(_) => false,
        },
    };
    if is_target {
        Need::Yes
    } else {
        Need::No("it runs on other hosts".to_owned())
    }
}

fn answered<'a>(state: &'a State, host: &'a HostName) -> KnownSoFar<AnsweredLookup<'a>> {
    KnownSoFar(state.session.opened.mode, AnsweredLookup(state, host))
}

/// The known values, without proposed answers to questions that are still open.
struct AnsweredLookup<'a>(&'a State, &'a HostName);

impl Lookup for AnsweredLookup<'_> {
    fn is_data_directory(&self, var: &str) -> bool {
        self.0.runbook().is_data_directory(var)
    }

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
        RenderContext::new(state, host).get(path)
    }
}
