//! The later actions and checks on a host, as far as they are known. Some checks need them to predict problems.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::{RenderContext, State, StepState, state::StepStatus};
use runbook::{
    CountsFor,
    inventory::HostVars,
    kind::{Kind, LaterAction, LaterCheck, NeededProgram, PlannedAction, Possible, WayPast},
    model::{Action, Condition, Danger, HostName, InputId, LOCAL, Step, Target},
    need::{KnownSoFar, Need},
    output::Output as _,
    template::{Lookup, LookupError, render_known_kind},
};

/// Adds the later actions, programs and checks of a host.
pub(crate) fn fill_in(possible: &mut Possible, state: &State, host: &HostName) {
    let plan = possible.plan.clone();
    let ahead = Ahead {
        state,
        host,
        plan: plan.as_ref(),
    };
    let mut steps = if plan.is_some() {
        let steps = ahead.plan_steps();
        possible.actions = ahead.plan_actions(&steps);
        possible.checks = ahead.plan_checks(&steps);
        steps
    } else {
        let all = state.runbook().all_steps();
        let steps: Vec<&Step> = all
            .filter(|step| is_listed(step, &possible.steps))
            .collect();
        possible.actions = ahead.listed_actions(&possible.steps);
        let expected = steps.iter().filter(|step| ahead.need(step).is_expected());
        possible.checks = expected.flat_map(|step| ahead.checks(step)).collect();
        steps
    };
    steps.retain(|step| step.counts_for() != CountsFor::Warning);
    possible.programs = ahead.programs(&steps);
}

fn is_listed(step: &Step, ids: &[String]) -> bool {
    ids.iter().any(|id| id == step.id.as_str())
}

/// The programs that steps need on a host, each with the first step that needs it. Programs that an earlier step may
/// install are not included.
pub fn needed_programs(state: &State, host: &HostName, steps: &[&Step]) -> Vec<NeededProgram> {
    Ahead {
        state,
        host,
        plan: None,
    }
    .programs(steps)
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

/// The steps that a host has ahead, and the values that their conditions can use.
#[derive(Clone, Copy)]
struct Ahead<'a> {
    state: &'a State,
    host: &'a HostName,
    /// The answers of the plan to follow. Without one, a question that is still open has no answer.
    plan: Option<&'a BTreeMap<String, String>>,
}

impl<'a> Ahead<'a> {
    fn known(self) -> KnownSoFar<Self> {
        KnownSoFar(self.state.session.opened.mode, self)
    }

    /// Whether a step runs, on any host.
    fn need_anywhere(self, step: &Step) -> Need {
        let local = HostName::from(LOCAL);
        let known = Ahead {
            state: self.state,
            host: &local,
            plan: self.plan,
        }
        .known();
        let need = self.state.runbook().need(step, &known);
        let mut plans = step.planned.iter().filter(|_| self.plan.is_some());
        match need {
            Need::Perhaps(why)
                if plans.any(|plan| Need::when(Some(&plan.when), &known) == Need::Yes) =>
            {
                Need::Expected(why)
            }
            need => need,
        }
    }

    /// Whether a step runs on this host.
    fn need(self, step: &Step) -> Need {
        self.need_of_host(step).and(|| self.need_anywhere(step))
    }

    fn need_of_host(self, step: &Step) -> Need {
        let Self { state, host, .. } = self;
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

    /// The steps that the plan cannot do without, from its first change on.
    fn plan_steps(self) -> Vec<&'a Step> {
        let state = self.state;
        let all = state.runbook().steps_with_phases();
        let required = all.filter(|(phase, step)| {
            let is_optional =
                !step.is_for_cluster() || step.may_skip && (phase.always || phase.serves);
            let is_over = state.step(&step.id).is_some_and(StepState::is_closed);
            !is_optional && !is_over && self.need_anywhere(step).is_expected()
        });
        let steps = required.map(|(_, step)| step);
        steps
            .skip_while(|step| step.danger == Danger::Reads)
            .collect()
    }

    /// The changes of a plan. Its reading actions would find something else after them.
    fn plan_actions(self, steps: &[&Step]) -> Vec<LaterAction> {
        let mut actions: Vec<LaterAction> = Vec::new();
        let is_change = |action: &Action| {
            !action.kind.is_read_only() && !action.kind.is_undo() && !action.may_fail
        };
        for step in steps
            .iter()
            .filter(|step| self.need_of_host(step) == Need::Yes)
        {
            let mut own = self.actions(step, is_change);
            // If all of them are open, they are alternatives, and the step needs one.
            if own.iter().any(|action| !action.perhaps) {
                own.retain(|action| !action.perhaps);
            }
            for action in own {
                let unasked = action.kind().is_some()
                    && actions.iter().any(|earlier| earlier.known == action.known);
                actions.push(LaterAction { unasked, ..action });
            }
        }
        actions
    }

    /// Each check of a plan once, with the first step that has it.
    fn plan_checks(self, steps: &[&Step]) -> Vec<LaterCheck> {
        let mut checks: Vec<LaterCheck> = Vec::new();
        let here = steps
            .iter()
            .filter(|step| step.on == Target::Local || self.need_of_host(step) == Need::Yes);
        for check in here.flat_map(|step| self.checks(step)) {
            if !check.kind.predicts_steps()
                && checks.iter().all(|earlier| earlier.kind != check.kind)
            {
                checks.push(check);
            }
        }
        checks
    }

    /// The actions of these steps that may run, with the changes between them, in the runbook's order.
    fn listed_actions(self, ids: &[String]) -> Vec<LaterAction> {
        let steps: Vec<&Step> = self.state.runbook().all_steps().collect();
        let last = steps
            .iter()
            .rposition(|step| is_listed(step, ids))
            .map_or(0, |last| last + 1);
        let mut actions = Vec::new();
        for step in steps.into_iter().take(last) {
            let unasked = !is_listed(step, ids);
            if unasked && self.state.step(&step.id).is_some_and(StepState::is_closed) {
                continue;
            }
            // Checks that predict something themselves run later.
            for action in self.actions(step, |action| !action.kind.predicts_steps()) {
                if !unasked
                    || !action.perhaps
                        && action
                            .kind()
                            .is_some_and(runbook::kind::Kind::changes_files)
                {
                    actions.push(LaterAction { unasked, ..action });
                }
            }
        }
        actions
    }

    fn actions(self, step: &Step, is_wanted: impl Fn(&Action) -> bool) -> Vec<LaterAction> {
        let step_runs = self.need(step);
        let mut actions = Vec::new();
        for action in step.actions.iter().filter(|action| is_wanted(action)) {
            let action_runs = step_runs
                .clone()
                .and(|| Need::when(action.when.as_ref(), &self.known()));
            if action_runs.is_no() {
                continue;
            }
            let known = match RenderContext::new(self.state, self.host).render_kind(&action.kind) {
                Ok(mut kind) => {
                    kind.assign_attempt_names(&self.state.placeholder_attempt_tag());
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
                way_past: WayPast::skip(step),
            });
        }
        actions
    }

    /// The checks of a step whose values are known.
    fn checks(self, step: &Step) -> Vec<LaterCheck> {
        LaterCheck::for_step(step, self.state.session.opened.mode, &self)
    }

    fn programs(self, steps: &[&Step]) -> Vec<NeededProgram> {
        let mut programs: Vec<NeededProgram> = Vec::new();
        for (index, step) in steps.iter().enumerate() {
            if !self.need(step).is_expected() {
                continue;
            }
            let kinds = conditional_kinds(step)
                .filter(|(when, _)| Need::when(*when, &self.known()).is_expected());
            for program in kinds.flat_map(|(_, kind)| kind_programs(self.state, self.host, kind)) {
                let mut earlier = steps.iter().take(index + 1).flat_map(|step| &step.actions);
                if !programs.iter().any(|needed| needed.program == program)
                    && !earlier.any(|action| action.kind.may_install_program(&program))
                {
                    programs.push(NeededProgram {
                        host: self.host.clone(),
                        program,
                        step: step.title.clone(),
                    });
                }
            }
        }
        programs
    }

    fn is_open(self, id: &InputId) -> bool {
        let asked_by = self.state.runbook().input(id).and_then(|(step, _)| step);
        let status = asked_by
            .and_then(|step| self.state.step(&step.id))
            .map(|step| &step.status);
        matches!(status, Some(StepStatus::Locked | StepStatus::Ready))
            && !self.state.answers.contains_key(id)
    }
}

impl Lookup for Ahead<'_> {
    fn is_data_directory(&self, var: &str) -> bool {
        self.state.runbook().is_data_directory(var)
    }

    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        match (path, self.plan) {
            (["inputs", id, ..], Some(plan)) => {
                if let Some(answer) = plan.get(*id) {
                    return Ok(answer.as_str().into());
                }
            }
            // A proposed answer is no answer.
            (["inputs", id, ..], None) if self.is_open(&InputId::from(*id)) => {
                return Err(LookupError::NotYet);
            }
            (["session", "changed"], Some(_)) => return Ok(true.to_json()),
            (["session", "stopped"], Some(_)) => {
                let mut kinds = self.state.runbook().all_steps().flat_map(Step::kinds);
                return Ok(kinds.any(|kind| kind.stopped_service().is_some()).to_json());
            }
            (["session", "no_way_back"], Some(_)) => return Err(LookupError::NotYet),
            _ => {}
        }
        RenderContext::new(self.state, self.host).get(path)
    }
}
