//! Whether the cluster is up, by the checks of the runbook's last phase. Every summary of a finished session starts
//! with this.

use crate::{
    CloseReason, EndReason, Finding, RenderContext, RowStatus, Stamp, State, StepRow, StepState,
    StepStatus, Tense, outcome::uptime::on_date,
};
use runbook::{
    CountsFor,
    kind::{ReportRole, Role},
    model::{HostName, LOCAL, Step},
};

/// The largest number of reasons in one line.
const REASONS_MAX: usize = 3;

/// Whether the cluster is up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Availability {
    Up,
    /// It is up, but parts of it are down.
    Degraded,
    Down,
    /// There was no check, or the checks had no clear result.
    Unknown,
}

/// The state of the cluster with the checks behind it.
#[derive(Debug, Clone, PartialEq)]
pub struct ClusterHealth {
    pub availability: Availability,
    /// The checks of all hosts, in the runbook's order.
    pub checks: Vec<HealthCheck>,
    /// The titles of a team's checks that have no result. They do not count for `availability`.
    pub unchecked: Vec<String>,
    /// When the last of these checks ended.
    pub checked_at: Stamp,
    cluster: String,
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq)]
pub struct HealthCheck {
    /// The host; `None` for a check of the whole cluster.
    pub host: Option<HostName>,
    /// The meaning of the check.
    pub description: String,
    pub finding: Finding,
    /// The finding in words.
    pub message: String,
    /// True if it counts what runs on the cluster. A later count replaces it.
    pub is_count: bool,
}

impl ClusterHealth {
    /// The state of the cluster in a few words.
    pub fn headline(&self) -> String {
        self.describe_availability(Tense::Present) + &self.describe_unchecked()
    }

    /// The same; in the past tense, with the date of the checks.
    pub fn headline_in(&self, tense: Tense) -> String {
        match tense {
            Tense::Present => self.headline(),
            Tense::Past => format!(
                "{}, {}{}",
                on_date(self.checked_at),
                self.describe_availability(tense),
                self.describe_unchecked()
            ),
        }
    }

    /// An addition to a sentence about the cluster; empty if every check of a team has a result.
    fn describe_unchecked(&self) -> String {
        let titles = self.unchecked.iter();
        titles
            .map(|title| format!("; “{title}” has no result"))
            .collect::<Vec<_>>()
            .concat()
    }

    fn describe_availability(&self, tense: Tense) -> String {
        let cluster = &self.cluster;
        let (is, are, answers, lead) = match tense {
            Tense::Present => ("is", "are", "answers", ""),
            Tense::Past => ("was", "were", "answered", "it was "),
        };
        match self.availability {
            Availability::Up => format!("{cluster} {is} UP"),
            Availability::Degraded
                if self
                    .checks
                    .iter()
                    .any(|check| check.host.is_none() && check.finding == Finding::Fails) =>
            {
                format!("{cluster} {answers}, but {is} NOT HEALTHY")
            }
            Availability::Degraded => {
                let are = are.to_uppercase();
                format!("{cluster} {is} up, but PARTS OF IT {are} DOWN")
            }
            Availability::Down => format!("{cluster} {is} DOWN"),
            Availability::Unknown if self.has_passed_cluster_checks() => {
                format!("{cluster} {is} up, but parts of it {are} UNKNOWN")
            }
            Availability::Unknown => format!("{lead}UNKNOWN whether {cluster} {is} up"),
        }
    }

    /// True if all checks of the whole cluster passed, even if single hosts are unknown.
    pub fn has_passed_cluster_checks(&self) -> bool {
        let mut cluster_checks = self
            .checks
            .iter()
            .filter(|check| check.host.is_none())
            .peekable();
        cluster_checks.peek().is_some()
            && cluster_checks.all(|check| check.finding == Finding::Holds)
    }

    /// The first few problems; empty if there are none.
    pub fn reasons(&self) -> String {
        let mut reasons: Vec<(Vec<&str>, &str)> = Vec::new();
        // Failures before unknown results.
        let checks = [Finding::Fails, Finding::Unknown]
            .into_iter()
            .flat_map(|finding| {
                self.checks
                    .iter()
                    .filter(move |check| check.finding == finding)
            });
        for check in checks {
            let host = check.host.as_ref().map(HostName::as_str);
            // The first failure on a host usually causes the others, such as a closed port without its process.
            if host.is_some_and(|host| reasons.iter().any(|(hosts, _)| hosts.contains(&host))) {
                continue;
            }
            let message = check.message.as_str();
            match reasons
                .iter_mut()
                .find(|(hosts, reason)| !hosts.is_empty() && *reason == message)
            {
                Some((hosts, _)) => hosts.extend(host),
                None => reasons.push((host.into_iter().collect(), message)),
            }
        }
        let more = match reasons.len().saturating_sub(REASONS_MAX) {
            0 => String::new(),
            more => format!("; and {more} more"),
        };
        reasons
            .iter()
            .take(REASONS_MAX)
            .map(|(hosts, message)| match hosts.as_slice() {
                [host] if message.starts_with(host) => (*message).to_owned(),
                [] => (*message).to_owned(),
                hosts => format!("{}: {message}", hosts.join(", ")),
            })
            .collect::<Vec<_>>()
            .join("; ")
            + &more
    }

    /// The state of the cluster with the reasons, in one line.
    pub fn summary(&self) -> String {
        let reasons = self.reasons();
        if reasons.is_empty() {
            self.headline()
        } else {
            format!("{} ({reasons})", self.headline())
        }
    }
}

impl State {
    /// Whether the cluster is up; `None` if the runbook has no checks for it.
    pub fn cluster_health(&self) -> Option<ClusterHealth> {
        let mut steps = self.health_steps().peekable();
        steps.peek()?;
        let mut checks = Vec::new();
        let mut step_results = Vec::new();
        let mut unchecked = Vec::new();
        for (model, step) in steps {
            let mut count = |result| match (model.counts_for(), result) {
                (CountsFor::Team, Availability::Unknown) => unchecked.push(model.title.clone()),
                _ => step_results.push(result),
            };
            match &step.status {
                StepStatus::Closed(CloseReason::NotNeeded { .. }) => {}
                StepStatus::Closed(CloseReason::Done) if checked_nothing(model, step) => {}
                // It does not show that the cluster is up.
                StepStatus::Closed(CloseReason::Done)
                    if model.degrades && step_availability(model, step) == Availability::Up => {}
                StepStatus::Closed(CloseReason::Done) => {
                    count(step_availability(model, step));
                    checks.extend(step.rows.iter().flat_map(|row| health_checks(model, row)));
                }
                StepStatus::Closed(CloseReason::Skipped { .. })
                | StepStatus::Locked
                | StepStatus::Ready
                | StepStatus::Active => {
                    count(Availability::Unknown);
                    checks.push(missing_check(model, step));
                }
            }
        }
        checks.extend(self.excluded_host_checks());
        let checks = checks.into_iter().fold(Vec::new(), push_unless_repeated);
        let availability = [
            Availability::Down,
            Availability::Unknown,
            Availability::Degraded,
            Availability::Up,
        ]
        .into_iter()
        .find(|result| step_results.contains(result));
        let cluster = self.inventory().cluster.clone();
        Some(ClusterHealth {
            availability: availability.unwrap_or(Availability::Unknown),
            checks,
            unchecked,
            checked_at: (self.health_steps())
                .filter_map(|(_, step)| step.closed_at)
                .max_by_key(|at| at.utc_ms)
                .unwrap_or(self.last_event_at),
            cluster,
        })
    }

    /// True if only the last checks of a team have found a problem. Another recovery would not help then.
    pub fn has_only_team_problems(&self) -> bool {
        let mut failed = self
            .health_steps()
            .filter(|(model, step)| {
                step.is_done()
                    && !checked_nothing(model, step)
                    && step_availability(model, step) != Availability::Up
            })
            .peekable();
        failed.peek().is_some() && failed.all(|(model, _)| model.counts_for() == CountsFor::Team)
    }

    /// When checks first showed that the cluster serves, after the last start. `None` if none has, or before the end.
    pub fn served_again_at(&self) -> Option<Stamp> {
        let start = self
            .service_changes
            .last()
            .filter(|last| last.is_start && self.is_over())?;
        let is_up = |health: ClusterHealth| match health.availability {
            Availability::Up | Availability::Degraded => true,
            Availability::Down => false,
            Availability::Unknown => health.has_passed_cluster_checks(),
        };
        if !self
            .cluster_health()
            .map_or(self.changes_by_watches().next().is_none(), is_up)
        {
            return None;
        }
        // An earlier step may have made the same checks as the first one about the whole cluster.
        let local = HostName::from(LOCAL);
        let wanted = self
            .health_steps()
            .find_map(|(model, step)| step.row(&local).filter(|_| !model.degrades));
        let first_passes = wanted
            .into_iter()
            .flat_map(|row| &row.gates)
            .filter_map(|wanted| {
                let gates = self
                    .all_steps()
                    .filter_map(|step| step.row(&local))
                    .flat_map(|row| &row.gates);
                gates
                    .filter(|gate| gate.rendered.kind == wanted.rendered.kind)
                    .filter_map(|gate| gate.observation.as_ref())
                    .filter(|seen| {
                        seen.finding == Finding::Holds
                            && seen.since.utc_ms >= start.finished_at.utc_ms
                    })
                    .map(|seen| seen.since)
                    .min_by_key(|at| at.utc_ms)
            });
        let checked = self.step(&start.step).and_then(|step| step.closed_at);
        first_passes
            .chain(checked)
            .chain([start.finished_at])
            .max_by_key(|at| at.utc_ms)
    }

    /// Returns the outcomes of the completed steps, after a colon.
    pub(crate) fn describe_achievements(&self) -> String {
        let context = RenderContext::local(self);
        let outcomes = self
            .done_models()
            .filter_map(|model| model.outcome.as_ref());
        // Some outcomes may be empty.
        let texts = outcomes.filter_map(|text| context.render(text).ok());
        let texts: Vec<String> = texts
            .map(|text| text.trim_end_matches('.').to_owned())
            .filter(|text| !text.is_empty())
            .collect();
        if texts.is_empty() {
            String::new()
        } else {
            format!(": {}", texts.join(", "))
        }
    }

    /// True if there is no point in waiting for a check of the last phase: an earlier check has failed on all hosts, or
    /// this session has stopped the service and not started it again, or the session ended before it started or stopped
    /// anything.
    pub(crate) fn is_waiting_useless(&self, step: &StepState) -> bool {
        if matches!(self.end_reason(), Some(EndReason::Early { .. }))
            && self.service_changes.is_empty()
        {
            return true;
        }
        if self
            .runbook_step(&step.id)
            .is_some_and(|model| self.expects_stopped_service_running(model, step))
        {
            return true;
        }
        let mut earlier_steps = self
            .health_steps()
            .take_while(|(_, earlier)| earlier.id != step.id);
        earlier_steps.any(|(model, earlier)| {
            earlier.is_done() && step_availability(model, earlier) == Availability::Down
        })
    }

    fn expects_stopped_service_running(&self, model: &Step, step: &StepState) -> bool {
        model.gates.iter().any(|gate| {
            let Some(Role::ExpectsRunning(service)) = gate.kind.role() else {
                return false;
            };
            step.rows.iter().all(|row| {
                let mut changes = self
                    .service_changes
                    .iter()
                    .filter(|change| change.host == row.host);
                changes
                    .rfind(|change| change.service == service.as_str())
                    .is_some_and(|last| !last.is_start)
            })
        })
    }

    pub(crate) fn health_steps(&self) -> impl Iterator<Item = (&Step, &StepState)> {
        self.steps_with_phases()
            .filter_map(|(step, phase, model)| phase.serves.then_some((model, step)))
    }
}

/// Reports a failure once if a later check finds it again.
fn push_unless_repeated(mut checks: Vec<HealthCheck>, check: HealthCheck) -> Vec<HealthCheck> {
    let is_repeated = checks.iter().any(|earlier| {
        (&earlier.host, earlier.finding, &earlier.message)
            == (&check.host, check.finding, &check.message)
    });
    if check.finding == Finding::Holds || !is_repeated {
        checks.push(check);
    }
    checks
}

fn missing_check(model: &Step, step: &StepState) -> HealthCheck {
    let why = match &step.status {
        StepStatus::Closed(CloseReason::Skipped { reason }) => format!("skipped: {reason}"),
        _ => "not checked".to_owned(),
    };
    let title = model.title.clone();
    HealthCheck {
        host: None,
        message: format!("“{title}” was {why}"),
        description: title,
        is_count: false,
        finding: Finding::Unknown,
    }
}

/// Combines the findings of a step on all included hosts.
pub(crate) fn step_availability(model: &Step, step: &StepState) -> Availability {
    let rows = step
        .rows
        .iter()
        .filter(|row| !row.status.is_excluded() && !needs_no_check(model, row));
    let findings: Vec<Finding> = rows.map(|row| worst_finding(model, row)).collect();
    if findings.iter().all(|finding| *finding == Finding::Holds) {
        Availability::Up
    } else if model.degrades && findings.contains(&Finding::Fails) {
        Availability::Degraded
    } else if findings.iter().all(|finding| *finding == Finding::Fails) {
        Availability::Down
    } else if findings.contains(&Finding::Holds) && findings.contains(&Finding::Fails) {
        Availability::Degraded
    } else {
        Availability::Unknown
    }
}

/// Returns whether no gate of a step applies to any included host.
fn checked_nothing(model: &Step, step: &StepState) -> bool {
    let included = step.rows.iter().filter(|row| !row.status.is_excluded());
    let mut included = included.peekable();
    included.peek().is_some() && included.all(|row| needs_no_check(model, row))
}

/// Returns whether a step has only gates, and none of them applies to this host. Such a row says nothing about the cluster.
fn needs_no_check(model: &Step, row: &StepRow) -> bool {
    model.actions.is_empty()
        && !row.gates.is_empty()
        && row
            .gates
            .iter()
            .all(|gate| gate.rendered.not_needed.is_some())
}

/// The worst finding of the checks on a host.
pub fn worst_finding(model: &Step, row: &StepRow) -> Finding {
    let findings: Vec<Finding> = health_checks(model, row)
        .map(|check| check.finding)
        .collect();
    match row.status {
        RowStatus::Done { .. } if findings.contains(&Finding::Fails) => Finding::Fails,
        RowStatus::Done { .. } if !findings.contains(&Finding::Unknown) => Finding::Holds,
        _ => Finding::Unknown,
    }
}

fn health_checks<'a>(model: &'a Step, row: &'a StepRow) -> impl Iterator<Item = HealthCheck> + 'a {
    let host = Some(&row.host).filter(|host| host.as_str() != LOCAL);
    // The journal has no repeated findings. A finding stayed the same until the row was completed.
    let done_at = match row.status {
        RowStatus::Done { at } => Some(at),
        _ => None,
    };
    // An overridden check is reported with its real finding.
    model
        .gates
        .iter()
        .zip(&row.gates)
        .filter(|(_, gate)| gate.rendered.not_needed.is_none())
        .map(move |(gate, gate_state)| {
            let (finding, seen) = match &gate_state.observation {
                None => (Finding::Unknown, "not checked".to_owned()),
                // The finding changes all the time.
                Some(seen)
                    if seen.finding == Finding::Holds
                        && done_at.unwrap_or(seen.checked_at).since(seen.since)
                            < gate.stable_for_ms =>
                {
                    (
                        Finding::Fails,
                        format!("{}, but it is not stable", seen.message),
                    )
                }
                Some(seen) => (seen.finding, seen.message.clone()),
            };
            HealthCheck {
                host: host.cloned(),
                description: gate_state.rendered.say.clone(),
                finding,
                // A team's check is about another service, which its result may not name.
                message: if model.counts_for() == CountsFor::Team {
                    format!("{}: {seen}", model.title)
                } else {
                    seen
                },
                is_count: gate.kind.report_role() == Some(ReportRole::Workload),
            }
        })
}
