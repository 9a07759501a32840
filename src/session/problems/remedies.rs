//! The answers to a problem, with their costs. Only answers that the session accepts are offered.

use crate::{
    AttemptId, Cause, Command, Finding, MissingValue, ProblemKind, RowStatus, Stamp, State,
    StepState, asking::plans::DataLocations, decide,
};
use runbook::model::{Confirm, HostName, InputId, InputKind, Repair, Step, StepId};
use text::words::{count, duration};

#[derive(Debug, Clone, PartialEq)]
pub struct Remedy {
    pub action: RemedyAction,
    pub label: String,
    pub cost: String,
    pub is_recommended: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub enum RemedyAction {
    /// Do nothing: the session keeps checking.
    Wait,
    /// Run the step again on these hosts. It may need its phrase and its secrets again.
    Retry(Vec<HostName>),
    Exclude(HostName),
    Include(HostName),
    /// Confirm a completed step again. No command does this.
    Rerun,
    StopService(HostName, String),
    Kill(HostName),
    CheckAgain(AttemptId),
    /// Say whether the action has happened.
    Resolve(AttemptId, bool),
    EnterValue(MissingValue),
    Override(HostName, usize),
    /// Continue without an unknown check.
    Waive(HostName),
    ChooseAgain(StepId),
    /// Give another answer to a question of the step.
    AnswerAgain(InputId),
    AskColleague(HostName),
    /// Read the inventory again, after a person has edited it. No command does this.
    CorrectInventory,
    ByHand,
    /// Take a change off the list.
    UndoneByHand(crate::UndoId),
    Skip,
    Abort,
}

impl RemedyAction {
    /// True if a person has to type a reason, or a value.
    pub fn needs_text(&self) -> bool {
        !matches!(
            self,
            Self::Wait
                | Self::Rerun
                | Self::Retry(_)
                | Self::StopService(..)
                | Self::CheckAgain(_)
                | Self::ChooseAgain(_)
                | Self::AskColleague(_)
                | Self::CorrectInventory
        )
    }

    /// The phrase that a person has to type besides the reason.
    pub fn phrase(&self, state: &State, step: &StepId) -> Option<String> {
        match self {
            Self::Override(host, gate) => Some(state.override_phrase(step, host, *gate)),
            Self::Waive(_) => Some(state.waiver_phrase()),
            _ => None,
        }
    }

    /// The commands that carry it out. `typed` is its phrase.
    pub fn commands(&self, step: &StepId, text: &str, typed: &str) -> Vec<Command> {
        let (step, reason) = (step.clone(), text.to_owned());
        vec![match self.clone() {
            Self::Wait | Self::Rerun | Self::CorrectInventory => return Vec::new(),
            Self::Retry(hosts) => {
                return hosts
                    .into_iter()
                    .map(|host| Command::Retry {
                        step: step.clone(),
                        host,
                    })
                    .collect();
            }
            Self::Exclude(host) => Command::ExcludeHost { host, reason },
            Self::Include(host) => Command::IncludeHost { host, reason },
            Self::StopService(host, service) => Command::StopService { host, service },
            Self::Kill(host) => Command::Kill { step, host, reason },
            Self::CheckAgain(attempt) => Command::CheckAgain { attempt },
            Self::Resolve(attempt, happened) => Command::ResolveDoubt {
                attempt,
                happened,
                reason,
            },
            Self::EnterValue(MissingValue { name, host, .. }) => Command::EnterValue {
                step,
                host,
                name,
                value: reason,
            },
            Self::Override(host, gate) => Command::Override {
                step,
                host,
                gate,
                typed: typed.to_owned(),
                reason,
            },
            Self::Waive(host) => Command::Waive {
                step,
                host,
                typed: typed.to_owned(),
                reason,
            },
            Self::ChooseAgain(step) => Command::GoBack {
                step,
                reason: "the chosen entry cannot be used".to_owned(),
            },
            Self::AnswerAgain(input) => Command::Answer {
                input,
                given: crate::GivenAnswer::Text(reason),
            },
            Self::AskColleague(host) => Command::AskColleague { host },
            Self::ByHand => Command::ByHand {
                step,
                host: None,
                reason,
            },
            Self::UndoneByHand(entry) => Command::UndoByHand { entry, reason },
            Self::Skip => Command::Skip { step, reason },
            Self::Abort => Command::Abandon { reason },
        }]
    }

    /// An answer that takes a person's word for something is never recommended.
    fn may_be_recommended(&self) -> bool {
        !matches!(
            self,
            Self::Resolve(..)
                | Self::Override(..)
                | Self::Waive(_)
                | Self::ByHand
                | Self::UndoneByHand(_)
                | Self::Skip
                | Self::Abort
        )
    }
}

fn remedy(action: RemedyAction, label: impl Into<String>, cost: impl Into<String>) -> Remedy {
    Remedy {
        action,
        label: label.into(),
        cost: cost.into(),
        is_recommended: false,
    }
}

fn stop_service(host: &HostName, service: &str) -> Remedy {
    remedy(
        RemedyAction::StopService(host.clone(), service.to_owned()),
        format!("Stop the {service} on {host}"),
        "its data stays as it is",
    )
}

fn run_again(host: &HostName, cause: Option<&Cause>) -> Remedy {
    let cost = match cause {
        Some(Cause::StartFailed { .. }) => "after you have repaired the cause",
        Some(Cause::StillStarting) => "stops it, so that its start begins again",
        _ => "the runbook allows that",
    };
    remedy(
        RemedyAction::Retry(vec![host.clone()]),
        "Run the step again",
        cost,
    )
}

impl State {
    /// The problem's own first answer is recommended, if it may be, unless the state of a start calls for another one.
    pub(crate) fn remedies(
        &self,
        step: &StepState,
        model: &Step,
        kind: &ProblemKind,
        now: Stamp,
    ) -> Vec<Remedy> {
        let mut remedies = self.own_remedies(step, model, kind);
        let mut more = Vec::new();
        if let ProblemKind::Stopped(host, _) | ProblemKind::Gate { host, .. } = kind
            && self.can_leave_behind(&step.id, host)
            && !remedies
                .iter()
                .any(|remedy| matches!(remedy.action, RemedyAction::Exclude(_)))
        {
            more.push(self.exclude(host));
        }
        if let ProblemKind::Gate {
            host,
            finding: Finding::Unknown,
            cause: Some(Cause::StartFailed { .. }),
            ..
        } = kind
            && model.idempotent
            && model.has_changes()
        {
            more.push(run_again(host, kind.cause()));
        }
        if let Some(entry) = self.blocking_undo() {
            let exclude = self.exclude(&entry.host);
            let is_offered = remedies.iter().any(|own| own.action == exclude.action);
            more.extend((!is_offered).then_some(exclude));
            more.push(remedy(
                RemedyAction::UndoneByHand(entry.id),
                "It is undone",
                "say how you know; the clean-up goes on",
            ));
        }
        more.push(remedy(
            RemedyAction::Skip,
            "Skip this step",
            "the runbook allows it; needs a reason",
        ));
        let undoes = match self.open_change_count() {
            _ if self.point_of_no_return().is_some() => {
                "cleans up; what is permanent stays".to_owned()
            }
            0 => "ends the session; shows first what that does".to_owned(),
            changes => format!(
                "tries to undo {}; asks first",
                count(changes as u64, "change")
            ),
        };
        more.push(remedy(RemedyAction::Abort, "Abort", undoes));
        // It comes last, so that the other answers have the same numbers as on a real cluster.
        let favour = self.favours().next();
        more.extend(favour.map(|favour| {
            remedy(
                RemedyAction::AskColleague(favour.host),
                "Ask a colleague",
                favour.say,
            )
        }));
        let is_possible = |remedy: &Remedy| self.accepts(step, model, &remedy.action, now);
        remedies.retain(is_possible);
        let first_own = (!remedies.is_empty()).then_some(0);
        remedies.extend(more.into_iter().filter(is_possible));
        let called_for = remedies.iter().position(|remedy| match kind.cause() {
            Some(Cause::StillStarting) => remedy.action == RemedyAction::Wait,
            Some(Cause::StartFailed { .. }) => matches!(remedy.action, RemedyAction::Retry(_)),
            _ => false,
        });
        if let Some(position) = called_for.or(first_own)
            && let Some(best) = remedies.get_mut(position)
        {
            best.is_recommended = best.action.may_be_recommended();
        }
        remedies
    }

    fn accepts(&self, step: &StepState, model: &Step, action: &RemedyAction, now: Stamp) -> bool {
        match action {
            RemedyAction::EnterValue(_) => true,
            RemedyAction::AnswerAgain(input) => self.why_answer_is_final(input).is_none(),
            // The front end asks for the confirmation.
            RemedyAction::Retry(hosts)
                if step.needs_phrase_again() || step.is_unconfirmed(model) =>
            {
                !hosts.is_empty()
            }
            RemedyAction::Retry(hosts) if hosts.is_empty() => false,
            _ => {
                let phrase = action.phrase(self, &step.id).unwrap_or_default();
                let commands = action.commands(&step.id, "any reason", &phrase);
                commands
                    .first()
                    .is_none_or(|command| decide(self, now, command).is_ok())
            }
        }
    }

    fn for_doubt(&self, host: &HostName, attempt: AttemptId) -> Vec<Remedy> {
        let mut remedies = vec![
            remedy(
                RemedyAction::CheckAgain(attempt),
                "Check again",
                "changes nothing",
            ),
            remedy(
                RemedyAction::Resolve(attempt, true),
                "It has happened",
                "say how you know; it does not run again",
            ),
            remedy(
                RemedyAction::Resolve(attempt, false),
                "It has not happened",
                "say how you know; then it can run again",
            ),
            self.exclude(host),
        ];
        // No check can tell as long as the host is silent.
        if self
            .attempts
            .get(&attempt)
            .is_some_and(|open| open.is_host_silent)
            && !self.has_only_copy(host)
        {
            remedies.rotate_right(1);
        }
        remedies
    }

    fn own_remedies(&self, step: &StepState, model: &Step, kind: &ProblemKind) -> Vec<Remedy> {
        use RemedyAction as Do;
        let stopped = step.hosts_where(|row| row.status.is_stopped());
        let slow = step
            .rows
            .iter()
            .find(|row| row.time_outs > 0 && row.status.is_stopped());
        let retry = |cost: &str| match slow {
            Some(row) => remedy(
                Do::Retry(stopped.clone()),
                "Wait longer",
                format!(
                    "runs it again, for up to {}",
                    duration(self.time_limit_ms(model, &row.host))
                ),
            ),
            None => remedy(Do::Retry(stopped.clone()), "Try again", cost),
        };
        let by_hand = remedy(
            Do::ByHand,
            "Do it by hand",
            "shows the commands; the checks still run",
        );
        let inventory = remedy(
            Do::CorrectInventory,
            "Correct the inventory",
            "edit its file, then choose this",
        );
        match kind {
            ProblemKind::SilentHost(host) => self.for_silent_host(step, host),
            ProblemKind::Outdated => vec![remedy(
                Do::Rerun,
                self.rerun_title(model),
                self.rerun_cost(model),
            )],
            ProblemKind::ServiceRuns { host, service } => vec![
                stop_service(host, service),
                remedy(
                    Do::Include(host.clone()),
                    format!("Include {host} again"),
                    "runs the steps that it missed",
                ),
                retry("if you have stopped it yourself"),
            ],
            ProblemKind::InDoubt(host, attempt) => self.for_doubt(host, *attempt),
            ProblemKind::MissingValue(value) => vec![remedy(
                Do::EnterValue(value.clone()),
                "Enter it",
                "Firstlight cannot check it",
            )],
            ProblemKind::UnknownCheck(host) => vec![
                retry("runs the check again"),
                remedy(
                    Do::Waive(host.clone()),
                    "Continue anyway",
                    "check it yourself; needs a reason and a phrase",
                ),
                inventory,
            ],
            ProblemKind::Stopped(_, Some(Cause::Interrupted)) => vec![
                remedy(
                    Do::Retry(stopped.clone()),
                    "Continue",
                    "checks again, and runs it",
                ),
                by_hand,
            ],
            ProblemKind::Stopped(host, Some(Cause::IgnoresStop)) => vec![
                remedy(
                    Do::Kill(host.clone()),
                    "End it with SIGKILL",
                    "a file that it is writing may be incomplete",
                ),
                remedy(
                    Do::Retry(stopped.clone()),
                    "Wait longer",
                    "sends the stop command again",
                ),
            ],
            ProblemKind::Stopped(_, Some(Cause::MissingPrograms)) => vec![
                remedy(
                    Do::Wait,
                    "Install them first",
                    "then choose the next answer",
                ),
                remedy(
                    Do::Retry(stopped.clone()),
                    "Continue",
                    "a step that lacks a program will stop",
                ),
            ],
            ProblemKind::Stopped(_, Some(Cause::WrongDirectory)) => {
                vec![inventory, retry("if you have moved the data")]
            }
            ProblemKind::Stopped(_, cause) => {
                let retry = retry(match cause {
                    Some(Cause::DiskFull) => "after you have freed some space",
                    Some(Cause::PermissionDenied) => "after you have corrected the permissions",
                    Some(Cause::StartFailed { .. }) => "after you have repaired the cause",
                    Some(Cause::LoginRefused) => "reads the password again",
                    _ if self.used_secrets(model).next().is_some() => {
                        "lets you correct a mistyped secret"
                    }
                    _ => "if the cause is gone",
                });
                let stop = self
                    .unwanted_service()
                    .map(|(host, service)| stop_service(host, service));
                self.choose_again(model, cause.as_ref())
                    .into_iter()
                    .chain([retry])
                    .chain(stop)
                    .chain([inventory, by_hand])
                    .collect()
            }
            ProblemKind::Gate {
                host,
                gate,
                finding,
                cause,
            } => self.for_gate(model, (host, *gate), *finding, cause.as_ref(), inventory),
        }
    }

    fn rerun_title(&self, model: &Step) -> String {
        if self.own_stop().is_some() {
            "Start them again".to_owned()
        } else if self.is_just_resumed
            && let steps @ 2.. = self.outdated_changes().count()
        {
            format!("Repeat {steps} steps, from “{}”", model.title)
        } else {
            format!("Repeat “{}”", model.title)
        }
    }

    fn for_gate(
        &self,
        model: &Step,
        (host, gate): (&HostName, usize),
        finding: Finding,
        cause: Option<&Cause>,
        inventory: Remedy,
    ) -> Vec<Remedy> {
        use RemedyAction as Do;
        let may_rerun = model.idempotent && model.has_changes() && finding == Finding::Fails;
        let unknown = finding == Finding::Unknown;
        let risk = if unknown {
            "check it yourself; needs a reason and a phrase"
        } else {
            "the check fails; needs a reason and a phrase"
        };
        let mut remedies = self.choose_again(model, cause);
        let mut typed = model
            .inputs
            .iter()
            .filter(|input| !matches!(input.kind, InputKind::Secret | InputKind::Pick { .. }));
        let rejected = typed.find(|input| {
            finding == Finding::Fails
                && model.gates.get(gate).is_some_and(|gate| {
                    crate::asking::questions::mentions_input(&gate.kind, &input.id)
                })
        });
        remedies.extend(rejected.map(|input| {
            remedy(
                Do::AnswerAgain(input.id.clone()),
                "Give another answer",
                &input.title,
            )
        }));
        if may_rerun {
            remedies.push(run_again(host, cause));
        }
        let repair = model.gates.get(gate).and_then(|gate| gate.needs_repair);
        let wait = remedy(Do::Wait, "Wait longer", "continues when the check passes");
        remedies.push(match cause {
            Some(Cause::LoginRefused) => remedy(
                Do::Wait,
                "Correct the login",
                self.inventory().api.how_to_correct_login(),
            ),
            Some(Cause::TimeLimit { .. } | Cause::StillStarting) => wait,
            Some(Cause::StartFailed { .. }) => remedy(
                Do::Wait,
                "Repair the host",
                "in another terminal; continues once it runs",
            ),
            _ if repair.is_some() => remedy(
                Do::Wait,
                "Repair the host",
                "in another terminal; Firstlight notices that",
            ),
            _ => wait,
        });
        remedies.push(remedy(
            Do::Override(host.clone(), gate),
            "Continue anyway",
            risk,
        ));
        let dispensable = cause.into_iter().flat_map(Cause::dispensable_hosts);
        let mut dispensable = dispensable.filter(|host| self.exclusion(host).is_none());
        remedies.extend(dispensable.next().map(|host| self.exclude(host)));
        remedies.extend(matches!(cause, Some(Cause::TimeLimit { .. })).then(|| self.exclude(host)));
        remedies.insert(
            if repair == Some(Repair::Inventory) {
                0
            } else {
                remedies.len()
            },
            inventory,
        );
        remedies
    }

    fn for_silent_host(&self, step: &StepState, host: &HostName) -> Vec<Remedy> {
        let has_only_copy = self.has_only_copy(host);
        let cost = if has_only_copy {
            "only it has what you restore"
        } else {
            "continues when it answers"
        };
        let mut remedies = vec![
            self.exclude(host),
            remedy(RemedyAction::Wait, format!("Wait for {host}"), cost),
        ];
        if has_only_copy {
            remedies.reverse();
        }
        // Too few hosts may be left to exclude it.
        if self.why_cannot_exclude(host).is_some() {
            let anyway = step.rows.iter().find_map(|row| match row.status {
                RowStatus::Verifying { .. } => {
                    let is_unknown = |gate: &crate::GateState| {
                        gate.is_required()
                            && gate
                                .observation
                                .as_ref()
                                .is_some_and(|seen| seen.finding == Finding::Unknown)
                    };
                    Some(RemedyAction::Override(
                        row.host.clone(),
                        row.gates.iter().position(is_unknown)?,
                    ))
                }
                _ => row
                    .unknown_check()
                    .map(|_| RemedyAction::Waive(row.host.clone())),
            });
            remedies.extend(anyway.map(|action| {
                remedy(
                    action,
                    "Continue anyway",
                    "check it yourself; needs a reason and a phrase",
                )
            }));
        }
        remedies
    }

    fn data_locations(&self) -> impl Iterator<Item = DataLocations> {
        self.outputs
            .values()
            .flat_map(|by_host| by_host.values())
            .map(DataLocations::read)
    }

    /// False if this session has read the data of this host and found it useless.
    pub fn may_have_best_data(&self, host: &HostName) -> bool {
        !self
            .data_locations()
            .any(|found| found.useless.contains(host))
    }

    /// Each comparison of plans replaces the one before.
    fn needed_by_plan(&self) -> Option<DataLocations> {
        let registers = self.runbook().all_steps().flat_map(Step::registers);
        let outputs = registers.filter_map(|register| self.outputs.get(register)?.values().next());
        outputs.filter_map(DataLocations::of_plan).last()
    }

    /// A recovery needs one host of each list.
    pub(crate) fn needed_hosts(&self) -> Vec<Vec<HostName>> {
        let of_plan = self
            .needed_by_plan()
            .map_or_else(|| self.needed_before.clone(), |plan| vec![plan.best_on]);
        let all = self
            .data_locations()
            .map(|found| found.best_on)
            .chain(of_plan);
        all.filter(|hosts| !hosts.is_empty()).collect()
    }

    pub(crate) fn has_copied_data(&self) -> bool {
        (self.data_locations()).any(|found| !found.copied_to.is_empty())
    }

    fn has_only_copy(&self, host: &HostName) -> bool {
        self.passed_point_of_no_return().is_none()
            && !self.has_copied_data()
            && self.needed_hosts().iter().any(|hosts| {
                hosts
                    .iter()
                    .filter(|holder| self.exclusion(holder).is_none())
                    .eq([host])
            })
    }

    fn exclude(&self, host: &HostName) -> Remedy {
        let group = self.used_groups_of(host).first().copied();
        let (left, all) = group.map_or((0, 0), |group| {
            (
                self.included_hosts(group).len(),
                self.inventory().hosts_of(group).len(),
            )
        });
        let rows = self.current_step().into_iter().flat_map(|step| &step.rows);
        let other = rows
            .filter_map(crate::StepRow::silent_host)
            .find(|other| *other != host && self.exclusion(other).is_none());
        let is_unread = self
            .outputs
            .values()
            .all(|by_host| !by_host.contains_key(host));
        let left = left.saturating_sub(1);
        let has_only_log =
            (self.data_locations()).any(|found| found.best_on == std::slice::from_ref(host));
        let cost = if self.holds_up_undo(host) {
            "undoes the rest; its own changes stay".to_owned()
        } else if self.step_to_repeat_without(host).is_some() && !has_only_log {
            "compares the plans again, without its log and backups".to_owned()
        } else if self.has_only_copy(host) {
            "loses the only good copy".to_owned()
        } else if self
            .current_step()
            .is_some_and(|step| self.can_leave_behind(&step.id, host))
        {
            format!("keeps it stopped; {left} of {all} are enough")
        } else if self.cannot_start_on(host) {
            format!("it has to stay stopped; {left} of {all} are enough")
        } else if let Some(other) = other {
            format!("{other} does not answer either")
        } else if is_unread && self.is_untouched() {
            "reads the others, and changes nothing yet".to_owned()
        } else if is_unread {
            format!("{left} of {all} are enough; its data is unknown")
        } else {
            format!("{left} of {all} hosts are enough, if it is really down")
        };
        remedy(
            RemedyAction::Exclude(host.clone()),
            format!("Continue without {host}"),
            cost,
        )
    }

    /// Goes back to the step that made the last list to choose from, so that the list shows what can be used now.
    fn choose_again(&self, model: &Step, cause: Option<&Cause>) -> Vec<Remedy> {
        let done = self
            .steps_with_models()
            .take_while(|(step, _)| step.id != model.id)
            .filter_map(|(step, model)| step.is_done().then_some(model));
        let earlier = done
            .filter(|model| {
                model
                    .inputs
                    .iter()
                    .any(|input| matches!(input.kind, InputKind::Pick { .. }))
            })
            .last();
        let mut choosers = [model].into_iter().chain(earlier).filter(|chooser| {
            let is_out = |input| {
                self.excluded_hosts
                    .iter()
                    .any(|out| self.answer_names_host(input, &out.host))
            };
            cause == Some(&Cause::UnusableFile) || chooser.inputs.iter().any(is_out)
        });
        let target = choosers.find_map(|chooser| {
            let lister = chooser.inputs.iter().find_map(|input| match &input.kind {
                InputKind::Pick { from, .. } => self
                    .runbook()
                    .all_steps()
                    .find(|step| step.has_register(from.as_str())),
                _ => None,
            })?;
            // After a change, the session can go back only as far as the choice that confirmed it.
            [lister, chooser]
                .into_iter()
                .find(|step| crate::why_cannot_go_back(self, &step.id).is_none())
        });
        Vec::from_iter(target.map(|step| {
            remedy(
                RemedyAction::ChooseAgain(step.id.clone()),
                "Choose another one",
                "shows the list again",
            )
        }))
    }
}

impl State {
    fn rerun_cost(&self, model: &Step) -> &'static str {
        if matches!(model.confirm, Confirm::Phrase(_)) || model.decision.is_some() {
            "you confirm it first"
        } else if self.is_just_resumed && self.own_stop().is_none() {
            "then goes on, up to the next decision"
        } else if self
            .runbook()
            .all_steps()
            .any(|later| self.repeats_with(&model.id, later))
        {
            "also repeats the steps that belong to it"
        } else if self.own_stop().is_some() {
            "as before, and returns to where you left"
        } else {
            "runs it now"
        }
    }
}
