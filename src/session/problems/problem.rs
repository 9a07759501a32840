//! The one problem that keeps the current step from continuing. Every front end shows these texts.

use crate::{
    AttemptId, Cause, Finding, MissingValue, Remedy, RowStatus, Stamp, State, StepDisplayStatus,
    StepRow, StepState, StepStatus, display_status, row_gates, state::StoredProblem,
};
use runbook::{
    kind::Role,
    model::{HostName, LOCAL, Step, StepId},
};
use text::{compose::JoinExt as _, words::duration};

#[derive(Debug, Clone, PartialEq)]
pub struct Problem {
    pub step: StepId,
    pub kind: ProblemKind,
    /// True if it only follows from what the engineer has asked for, or needs more time. It is then no bad news.
    pub is_expected: bool,
    /// The cause, in one sentence.
    pub headline: String,
    /// The host's or the check's own message.
    pub detail: String,
    /// What to find out, if the usual answer has not helped. No answer is recommended then.
    pub advice: Option<String>,
    /// The ways on that the session accepts now. At most one is recommended.
    pub remedies: Vec<Remedy>,
}

#[derive(Debug, Clone, PartialEq)]
pub enum ProblemKind {
    SilentHost(HostName),
    /// A service runs that has to be stopped.
    ServiceRuns {
        host: HostName,
        service: String,
    },
    /// The result of a completed step has changed, so it has to run again.
    Outdated,
    /// It is unknown whether an action has happened.
    InDoubt(HostName, AttemptId),
    MissingValue(MissingValue),
    /// An action has failed or was refused.
    Stopped(HostName, Option<Cause>),
    /// A check before an action has no result.
    UnknownCheck(HostName),
    /// A gate has not passed in its time.
    Gate {
        host: HostName,
        gate: usize,
        finding: Finding,
        cause: Option<Cause>,
    },
}

impl ProblemKind {
    pub(crate) fn cause(&self) -> Option<&Cause> {
        match self {
            Self::Stopped(_, cause) | Self::Gate { cause, .. } => cause.as_ref(),
            _ => None,
        }
    }
}

impl State {
    /// Returns `None` while the step works, waits for an ordinary answer, or an earlier step has to run again.
    pub fn problem(&self, now: Stamp) -> Option<Problem> {
        let step = self
            .current_step()
            .filter(|_| !self.is_over() && !self.is_paused)?;
        let model = self.runbook_step(&step.id)?;
        let (kind, detail) = self.find_problem(step, model, now)?;
        Some(self.with_remedies(step, model, (kind, detail), now))
    }

    /// The current problem in one line, for a record.
    pub(crate) fn describe_problem(&self, now: Stamp) -> Option<String> {
        let step = self.current_step()?;
        let model = self.runbook_step(&step.id)?;
        let (kind, detail) = self.find_problem(step, model, now)?;
        let headline = self.headline(model, &kind);
        Some(match (kind, detail.lines().next()) {
            (ProblemKind::Stopped(..) | ProblemKind::Gate { .. }, Some(line)) => {
                format!("{headline}: {line}")
            }
            _ => headline,
        })
    }

    /// True while the first check of an action in doubt is under way. It usually leaves nothing to ask.
    pub fn is_checking_doubt(&self) -> bool {
        self.attempts.values().any(|attempt| {
            let has_rule = attempt.undoes.is_none()
                && self
                    .runbook_step(&attempt.step)
                    .is_some_and(|model| model.in_doubt.is_some());
            attempt.doubt.is_some()
                && !attempt.was_checked
                && (has_rule || attempt.kind.happened_check().is_some())
        })
    }

    /// True while results of earlier steps, or a refusal from before the resume, are checked again.
    pub fn is_rechecking(&self) -> bool {
        !self.rechecking.is_empty()
            || self
                .current_step()
                .is_some_and(|step| step.rows.iter().any(StepRow::is_checking_guards))
    }

    fn with_remedies(
        &self,
        step: &StepState,
        model: &Step,
        (kind, detail): (ProblemKind, String),
        now: Stamp,
    ) -> Problem {
        let warnings = self.watch_warnings().join("\n");
        let may_need_inventory = match &kind {
            ProblemKind::Gate { gate, .. } => model
                .gates
                .get(*gate)
                .is_some_and(|gate| gate.needs_repair.is_some()),
            other => matches!(other, ProblemKind::Stopped(_, Some(Cause::WrongDirectory))),
        };
        let wrong = step
            .hosts_where(|row| row.status.is_stopped() && row.cause == Some(Cause::WrongDirectory));
        let detail = if may_need_inventory && wrong.len() > 1 {
            let names: Vec<_> = wrong.iter().map(HostName::as_str).collect();
            format!("{detail}\nCorrect it for each of {}.", names.join(", "))
        } else {
            detail
        };
        let detail = match (&kind, self.revert_cause()) {
            // They are newer than the cause.
            _ if !warnings.is_empty() => format!("{warnings}\n{detail}"),
            (ProblemKind::Outdated | ProblemKind::ServiceRuns { .. }, Some(cause)) => {
                format!("{cause}\n{detail}")
            }
            _ if may_need_inventory => {
                format!(
                    "{detail}\nThe inventory is {}",
                    self.session.opened.inventory_name
                )
            }
            _ => detail,
        };
        let detail = [detail]
            .into_iter()
            .chain(self.describe_what_would_stay())
            .joined("\n");
        let advice = self.advice_after_failed_answers(step, model, &kind, now);
        let mut remedies = self.remedies(step, model, &kind, now);
        for remedy in &mut remedies {
            remedy.is_recommended &= advice.is_none();
        }
        Problem {
            step: step.id.clone(),
            is_expected: kind.cause() == Some(&Cause::StillStarting),
            headline: self.headline(model, &kind),
            kind,
            detail,
            advice,
            remedies,
        }
    }

    /// As [`Self::problem`], for a step that has to run again. Line mode asks for its confirmation directly.
    pub fn rerun_problem(&self, now: Stamp) -> Option<Problem> {
        let step = self
            .current_step()
            .filter(|step| step.status == StepStatus::Ready && !self.is_paused)?;
        let model = self.runbook_step(&step.id)?;
        let why = step
            .reopen_reason
            .as_ref()
            .filter(|_| crate::block_reasons(self, &step.id, now).is_empty())?;
        let mut detail = match &step.reopened_before {
            Some(rerun) => format!(
                "“{}” was repeated, and has passed. This step was outdated, too, and comes next.",
                self.step_title(rerun)
            ),
            None => text::words::capitalized(why),
        };
        let later = self.outdated_changes().filter(|later| later.id != step.id);
        let later: Vec<_> = later
            .map(|later| {
                let is_covered = self.repeats_with(&step.id, later)
                    || self.is_just_resumed
                        && crate::asking::confirmations::is_safe_to_repeat(later);
                format!(
                    "“{}”{}",
                    later.title,
                    text::compose::only_if(!is_covered, " (asks first)")
                )
            })
            .collect();
        if !later.is_empty() {
            detail = format!(
                "{detail}\nAlso to repeat, after this step: {}.",
                later.join(", ")
            );
        }
        let found = (ProblemKind::Outdated, detail);
        let mut problem = self.with_remedies(step, model, found, now);
        if let Some(own) = self.own_stop() {
            problem.is_expected = true;
            problem.headline = text::words::capitalized(&own);
            problem.detail.clear();
        }
        Some(problem)
    }

    fn find_problem(
        &self,
        step: &StepState,
        model: &Step,
        now: Stamp,
    ) -> Option<(ProblemKind, String)> {
        let service_runs =
            self.unwanted_service()
                .filter(|_| !self.is_busy())
                .map(|(host, service)| {
                    let failure = self
                        .current_side_action()
                        .filter(|stop| &stop.host == host)
                        .and_then(|stop| stop.result.as_ref()?.as_ref().err());
                    let detail = match (failure, self.exclusion(host)) {
                    (Some(why), _) => format!("It could not be stopped: {why}"),
                    (None, Some(_)) => {
                        "It was excluded, so nobody has prepared it, and it could harm the recovery. It counts as running until it has stayed stopped for a while."
                            .to_owned()
                    }
                    (None, None) => format!(
                        "“{}” needs it stopped, and has changed nothing there.{}",
                        model.title,
                        self.unblocked_start_warning()
                            .map_or_else(String::new, |warning| format!("\n{warning}."))
                    ),
                };
                    (
                        ProblemKind::ServiceRuns {
                            host: host.clone(),
                            service: service.to_owned(),
                        },
                        detail,
                    )
                });
        let missing_value = || {
            let value = self
                .missing_values(&step.id)
                .into_iter()
                .find(|value| value.entered.is_none())?;
            Some((
                ProblemKind::MissingValue(value),
                "An earlier step did not find it.".to_owned(),
            ))
        };
        match step.status {
            StepStatus::Ready => {
                return service_runs
                    .or_else(|| self.host_seen_silent(model))
                    .filter(|_| model.has_changes())
                    .or_else(missing_value);
            }
            StepStatus::Active => {}
            StepStatus::Locked | StepStatus::Closed(_) => return None,
        }
        let is_stuck = match display_status(self, step, now) {
            StepDisplayStatus::Blocked | StepDisplayStatus::Failed | StepDisplayStatus::InDoubt => {
                true
            }
            // The check keeps its time, because the host may only reboot. The last checks just report such a host.
            StepDisplayStatus::Verifying => {
                self.silent_host_problem(step).is_some()
                    && self
                        .phase_and_step(&step.id)
                        .is_some_and(|(phase, _)| !phase.serves)
            }
            _ => false,
        };
        if !is_stuck || self.is_busy() || self.lost_secrets(model).next().is_some() {
            return None;
        }
        let in_doubt = step.rows.iter().find_map(|row| match &row.status {
            RowStatus::InDoubt { attempt, why } => Some((
                ProblemKind::InDoubt(row.host.clone(), *attempt),
                match self.attempts.get(attempt) {
                    Some(open) if open.is_host_silent => {
                        format!(
                            "{} stopped answering during “{}”.\nChecked at {}.",
                            row.host,
                            model.title,
                            text::words::utc_time(open.updated_at.utc_ms)
                        )
                    }
                    _ => why.clone(),
                },
            )),
            _ => None,
        });
        // Earlier steps were checked after the resume. Only the guards can tell whether an older refusal still applies.
        let is_stale = step
            .rows
            .iter()
            .filter(|row| row.status.is_stopped())
            .all(|row| row.stored_problem.is_some());
        let service_runs =
            service_runs.filter(|_| !is_stale || self.running_excluded_host().is_some());
        let silent = self.silent_host_problem(step);
        // The checks of earlier steps may show the real cause. They cannot while a host is silent.
        if in_doubt.is_none()
            && silent.is_none()
            && step.rows.iter().any(|row| row.status.is_stopped())
            && self.is_rechecking()
        {
            return None;
        }
        if in_doubt.is_none() && self.first_invalidated_step().is_some() {
            return None;
        }
        let mut stopped = step.rows.iter().filter_map(stopped_problem);
        // Nothing can run again before a returned host is stopped.
        let returned = self.running_excluded_host().and(service_runs.clone());
        in_doubt
            .or(returned)
            .or(silent)
            .or(service_runs)
            .or_else(|| stopped.clone().next().and_then(|_| missing_value()))
            .or_else(|| stopped.next())
            .or_else(|| self.gate_problem(step, model, now))
    }

    /// A start that has failed comes first, because it explains the other gates. A slow one comes last.
    fn gate_problem(
        &self,
        step: &StepState,
        model: &Step,
        now: Stamp,
    ) -> Option<(ProblemKind, String)> {
        let only_reports = self
            .phase_and_step(&step.id)
            .is_some_and(|(phase, _)| phase.serves);
        let problems = step
            .rows
            .iter()
            .flat_map(|row| gate_problems(model, row, now));
        let ranked = problems.filter_map(|problem| {
            let rank = match problem.0.cause() {
                // The last page reports it.
                Some(Cause::StartFailed { .. }) if only_reports => return None,
                Some(Cause::StartFailed { .. }) => 0,
                Some(Cause::StillStarting) => 2,
                _ => 1,
            };
            Some((rank, problem))
        });
        let first = ranked.min_by_key(|(rank, _)| *rank);
        first.map(|(_, problem)| problem)
    }

    fn silent_host_problem(&self, step: &StepState) -> Option<(ProblemKind, String)> {
        let mut silent = step.rows.iter().filter_map(StepRow::silent_host);
        let host = silent
            .find(|host| self.exclusion(host).is_none() && self.inventory().host(host).is_some())?;
        let detail = format!("The step “{}” waits for it.", self.step_title(&step.id));
        Some((ProblemKind::SilentHost(host.clone()), detail))
    }

    /// Asks about a dead host before the step's confirmation, if the step needs it and the session could exclude it.
    fn host_seen_silent(&self, model: &Step) -> Option<(ProblemKind, String)> {
        let host = self.picture.silent_hosts().find(|host| {
            let is_needed = self.runs_on(model, host)
                || self.relevant_drift().any(|drift| drift.host == **host);
            is_needed && self.why_cannot_exclude(host).is_none()
        })?;
        let detail = format!("The step “{}” waits for it.", model.title);
        Some((ProblemKind::SilentHost(host.clone()), detail))
    }

    fn headline(&self, model: &Step, kind: &ProblemKind) -> String {
        let title = &model.title;
        let service = self.main_service().unwrap_or("service");
        match kind {
            ProblemKind::Stopped(..) if let Some(entry) = self.blocking_undo() => {
                format!(
                    "The undo of “{}” has failed{}",
                    self.step_title(&entry.step),
                    on(&entry.host)
                )
            }
            ProblemKind::Stopped(host, Some(Cause::StartFailed { .. }))
            | ProblemKind::Gate {
                host,
                cause: Some(Cause::StartFailed { .. }),
                ..
            } => format!("The {service}{} does not start", on(host)),
            ProblemKind::Gate {
                host,
                cause: Some(Cause::StillStarting),
                ..
            } => format!("The {service}{} is still starting", on(host)),
            ProblemKind::SilentHost(host) => format!("{host} does not answer"),
            ProblemKind::ServiceRuns { host, service }
                if self
                    .exclusion(host)
                    .is_some_and(crate::Exclusion::still_runs) =>
            {
                format!("{host} is excluded, and its {service} still runs")
            }
            ProblemKind::ServiceRuns { host, service } if self.exclusion(host).is_some() => {
                format!("{host} is back, and has started its {service}")
            }
            ProblemKind::ServiceRuns { host, service } => {
                format!("Somebody has started the {service} on {host}")
            }
            ProblemKind::Outdated => {
                let mut changes = self.service_changes.iter();
                match changes.rfind(|change| {
                    change.step == model.id && change.must_repeat && !model.starts_service()
                }) {
                    Some(stop) => {
                        format!(
                            "The {} on {} has to be stopped again",
                            stop.service, stop.host
                        )
                    }
                    None => format!("“{title}” has to run again"),
                }
            }
            ProblemKind::InDoubt(host, _) => {
                format!("It is unknown whether “{title}” has happened{}", on(host))
            }
            ProblemKind::MissingValue(value) => format!("“{title}” needs {}", value.describe()),
            ProblemKind::UnknownCheck(host) => cause_headline(
                self.row(&model.id, host).and_then(StepRow::stop_cause),
                host,
            )
            .unwrap_or_else(|| format!("A check for “{title}” has no result{}", on(host))),
            ProblemKind::Stopped(host, Some(Cause::Interrupted)) => {
                format!("“{title}” was interrupted{}", on(host))
            }
            ProblemKind::Stopped(host, None)
                if self
                    .row(&model.id, host)
                    .is_some_and(|row| row.stored_problem == Some(StoredProblem::GuardsPass)) =>
            {
                format!("The safety checks of “{title}” pass now{}", on(host))
            }
            ProblemKind::Stopped(host, cause) => cause_headline(cause.as_ref(), host)
                .or_else(|| self.service_headline(model, host))
                .unwrap_or_else(|| format!("“{title}” has stopped{}", on(host))),
            ProblemKind::Gate {
                host, cause: None, ..
            } if let Some(service) = self.main_service()
                && model.starts_service()
                && self.can_leave_behind(&model.id, host) =>
            {
                format!("The {service} on {host} does not start")
            }
            ProblemKind::Gate {
                host,
                gate,
                finding,
                cause,
            } => cause_headline(cause.as_ref(), host).unwrap_or_else(|| {
                let say = self
                    .gate(&model.id, host, *gate)
                    .map_or("", |(_, gate)| &gate.rendered.say);
                let result = if *finding == Finding::Unknown {
                    "has no result"
                } else {
                    "has not passed"
                };
                format!("The check “{say}” {result}{}", on(host))
            }),
        }
    }
}

impl State {
    /// Names the fault, if a command of the runbook's only service has failed.
    fn service_headline(&self, model: &Step, host: &HostName) -> Option<String> {
        let [service] = self.runbook().needs.services.as_slice() else {
            return None;
        };
        let row = self.row(&model.id, host).filter(|row| !row.was_refused)?;
        let on = on(host);
        Some(match model.actions.get(row.next_action)?.kind.role()? {
            Role::Starts(_) => format!("The {service}{on} does not start"),
            Role::Stops(_) => format!("The {service}{on} does not stop"),
            Role::Blocks {
                is_release: false, ..
            } => format!("The start of the {service}{on} cannot be blocked"),
            Role::Blocks { .. } => format!("The start of the {service}{on} stays blocked"),
            _ => return None,
        })
    }
}

impl Problem {
    /// The cause in a failed action's long message: its end, without the commands and paths before it. `None` if the
    /// message is short enough.
    pub fn gist(&self) -> Option<String> {
        const SHORT_MAX: usize = 100;
        if !matches!(self.kind, ProblemKind::Stopped(_, None)) || self.detail.len() <= SHORT_MAX {
            return None;
        }
        let mut lines = self.detail.lines();
        let parts: Vec<&str> = lines.next_back()?.split(": ").collect();
        let from = parts.iter().rposition(|part| part.contains(['/', '`']))? + 1;
        let gist = parts
            .get(from..)
            .filter(|rest| !rest.is_empty())?
            .join(": ");
        let gist = gist.split(" (os error").next().unwrap_or_default();
        // Warnings stand in the lines before it.
        Some(lines.chain([gist]).collect::<Vec<_>>().join("\n"))
    }
}

pub(crate) fn on(host: &HostName) -> String {
    if host.as_str() == LOCAL {
        String::new()
    } else {
        format!(" on {host}")
    }
}

fn cause_headline(cause: Option<&Cause>, host: &HostName) -> Option<String> {
    let on = on(host);
    Some(match cause? {
        Cause::IgnoresStop => format!("The service{on} ignores its stop command"),
        Cause::MissingPrograms => format!("Programs that later steps need are missing{on}"),
        Cause::CannotStart { service, hosts, .. } => {
            let hosts = hosts.iter().joined(", ");
            format!("The {service} cannot start on {hosts}")
        }
        Cause::AboveLimit => "The limit of the answers file is too low".to_owned(),
        Cause::LoginRefused => format!("A login is refused{on}"),
        Cause::DiskFull => format!("A disk is full{on}"),
        Cause::PermissionDenied => format!("Permission is denied{on}"),
        Cause::UnusableFile => "The chosen file cannot be used".to_owned(),
        Cause::WrongDirectory => format!("The inventory names the wrong directory{on}"),
        Cause::TimeLimit { ms } => format!("There was no answer within {}{on}", duration(*ms)),
        Cause::HostUnreachable { .. }
        | Cause::ServiceRuns { .. }
        | Cause::NoResult
        | Cause::LaterSteps { .. }
        | Cause::ChangedSinceGuard
        | Cause::StartFailed { .. }
        | Cause::WasStopped
        | Cause::NotBackAfterUndo
        | Cause::StillStarting
        | Cause::Interrupted => return None,
    })
}

fn stopped_problem(row: &StepRow) -> Option<(ProblemKind, String)> {
    let RowStatus::Stopped {
        why,
        auto_retry: false,
    } = &row.status
    else {
        return None;
    };
    let kind = match row.unknown_check() {
        Some(_) => ProblemKind::UnknownCheck(row.host.clone()),
        None => ProblemKind::Stopped(row.host.clone(), row.cause.clone()),
    };
    Some((
        kind,
        match row.cause {
            Some(Cause::Interrupted) => {
                "Firstlight has checked: it has not happened there, so it can run now.".to_owned()
            }
            _ if row.stored_problem == Some(StoredProblem::GuardsPass) => {
                format!("Before the resume, it was {why}")
            }
            _ if row.stored_problem.is_some() => {
                format!(
                    "This was found before the resume. Only another try shows whether it is solved: {why}"
                )
            }
            _ => why.clone(),
        },
    ))
}

fn gate_problems(
    model: &Step,
    row: &StepRow,
    now: Stamp,
) -> impl Iterator<Item = (ProblemKind, String)> {
    let views = row_gates(model, row, now);
    let gates = views.into_iter().zip(&row.gates).enumerate();
    let overdue = gates.filter(|(_, (view, _))| view.overdue && row.status.is_verifying());
    // A check that has not run yet, or is passing, needs no decision.
    overdue.filter_map(|(gate, (_, state))| {
        let seen = state
            .observation
            .as_ref()
            .filter(|seen| seen.finding != Finding::Holds)?;
        let kind = ProblemKind::Gate {
            host: row.host.clone(),
            gate,
            finding: seen.finding,
            cause: seen.cause.clone(),
        };
        Some((kind, seen.message.clone()))
    })
}
