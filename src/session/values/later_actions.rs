//! The later actions and checks on a host, as far as they are known. Some checks need them to predict problems.

use crate::{Later, RenderContext, State, Turn, Walk, values::foresight::Certain};
use runbook::{
    CountsFor,
    inventory::HostVars,
    kind::{Kind, LaterAction, LaterCheck, NeededProgram, PlannedAction, Possible, WayPast},
    model::{Action, Condition, Danger, HostName, LOCAL, Step, Target},
    need::{KnownSoFar, Need},
    template::render_known_kind,
};

/// A step, and whether it runs on any host.
type LaterStep<'a> = (&'a Step, Need);

/// Adds the later actions, programs and checks of a host.
pub(crate) fn fill_in(possible: &mut Possible, state: &State, host: &HostName) {
    let plan = possible.plan.clone();
    let mut walk = match plan {
        Some(_) => Walk::following(state, possible),
        None => Walk::new(state, Later::Unknown),
    };
    let turns = walk
        .by_ref()
        .filter(|turn| plan.is_none() || is_required(turn));
    let mut steps: Vec<LaterStep<'_>> = turns.map(|turn| (turn.step, turn.need)).collect();
    let ahead = Ahead {
        state: walk.state(),
        host,
    };
    if plan.is_some() {
        let reads = steps
            .iter()
            .take_while(|(step, _)| step.danger == Danger::Reads)
            .count();
        steps.drain(..reads);
        possible.actions = ahead.plan_actions(&steps);
        possible.checks = ahead.plan_checks(&steps);
    } else {
        possible.actions = ahead.listed_actions(&steps, &possible.steps);
        steps.retain(|(step, _)| is_listed(step, &possible.steps));
        let expected = steps.iter().filter(|later| ahead.need(later).is_expected());
        possible.checks = expected.flat_map(|(step, _)| ahead.checks(step)).collect();
    }
    steps.retain(|(step, _)| step.counts_for() != CountsFor::Warning);
    possible.programs = ahead.programs(&steps);
}

/// True if a plan cannot do without this step.
fn is_required(
    Turn {
        phase, step, need, ..
    }: &Turn<'_>,
) -> bool {
    let is_optional = !step.is_for_cluster() || step.may_skip && (phase.always || phase.serves);
    !is_optional && need.is_expected()
}

fn is_listed(step: &Step, ids: &[String]) -> bool {
    ids.iter().any(|id| id == step.id.as_str())
}

/// The programs that steps need on a host, each with the first step that needs it. Programs that an earlier step may
/// install are not included.
pub fn needed_programs(state: &State, host: &HostName, steps: &[&Step]) -> Vec<NeededProgram> {
    if steps
        .iter()
        .all(|step| conditional_kinds(step).next().is_none())
    {
        return Vec::new();
    }
    let state = &state.foreseen(Later::Unknown);
    let steps: Vec<_> = steps
        .iter()
        .map(|step| (*step, state.need_so_far(step)))
        .collect();
    Ahead { state, host }.programs(&steps)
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

/// What the later steps do on one host.
#[derive(Clone, Copy)]
struct Ahead<'a> {
    state: &'a State,
    host: &'a HostName,
}

impl<'a> Ahead<'a> {
    fn known(self) -> KnownSoFar<Certain<'a>> {
        let context = RenderContext::new(self.state, self.host);
        KnownSoFar(self.state.session.opened.mode, Certain(context))
    }

    /// Whether a step runs on this host.
    fn need(self, (step, need): &LaterStep<'_>) -> Need {
        self.need_of_host(step).and(|| need.clone())
    }

    fn need_of_host(self, step: &Step) -> Need {
        let Self { state, host } = self;
        let is_local = host.as_str() == LOCAL;
        let is_target = match &step.on {
            Target::Local => is_local,
            Target::Group(group) => state.hosts_for(step, group).contains(host),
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

    /// The changes of a plan. Its reading actions would find something else after them.
    fn plan_actions(self, steps: &[LaterStep<'_>]) -> Vec<LaterAction> {
        let mut actions: Vec<LaterAction> = Vec::new();
        let is_change = |action: &Action| {
            !action.kind.is_read_only() && !action.kind.is_undo() && !action.may_fail
        };
        for later in steps
            .iter()
            .filter(|(step, _)| self.need_of_host(step) == Need::Yes)
        {
            let mut own = self.actions(later, is_change);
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
    fn plan_checks(self, steps: &[LaterStep<'_>]) -> Vec<LaterCheck> {
        let mut checks: Vec<LaterCheck> = Vec::new();
        let here = steps
            .iter()
            .filter(|(step, _)| step.on == Target::Local || self.need_of_host(step) == Need::Yes);
        for check in here.flat_map(|(step, _)| self.checks(step)) {
            if !check.kind.predicts_steps()
                && checks.iter().all(|earlier| earlier.kind != check.kind)
            {
                checks.push(check);
            }
        }
        checks
    }

    /// The actions of these steps that may run, with the changes between them, in the runbook's order.
    fn listed_actions(self, steps: &[LaterStep<'_>], ids: &[String]) -> Vec<LaterAction> {
        let last = steps
            .iter()
            .rposition(|(step, _)| is_listed(step, ids))
            .map_or(0, |last| last + 1);
        let mut actions = Vec::new();
        for later in steps.iter().take(last) {
            let unasked = !is_listed(later.0, ids);
            // Checks that predict something themselves run later.
            for action in self.actions(later, |action| !action.kind.predicts_steps()) {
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

    fn actions(
        self,
        later: &LaterStep<'_>,
        is_wanted: impl Fn(&Action) -> bool,
    ) -> Vec<LaterAction> {
        let (step, step_runs) = (later.0, self.need(later));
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
        let KnownSoFar(mode, known) = self.known();
        LaterCheck::for_step(step, mode, &known)
    }

    fn programs(self, steps: &[LaterStep<'_>]) -> Vec<NeededProgram> {
        let mut programs: Vec<NeededProgram> = Vec::new();
        for (index, later @ (step, _)) in steps.iter().enumerate() {
            if !self.need(later).is_expected() {
                continue;
            }
            let kinds = conditional_kinds(step)
                .filter(|(when, _)| Need::when(*when, &self.known()).is_expected());
            for program in kinds.flat_map(|(_, kind)| kind_programs(self.state, self.host, kind)) {
                let mut earlier = steps
                    .iter()
                    .take(index + 1)
                    .flat_map(|(step, _)| &step.actions);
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
}
