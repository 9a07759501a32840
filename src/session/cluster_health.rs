//! Whether the cluster is up, by the checks of the runbook's last phase. Every summary of a finished session starts
//! with this.

use super::{Closing, Context, Ending, Finding, Row, RowStatus, State, StepState, StepStatus};
use runbook::{
    kind::Role,
    model::{HostName, LOCAL, Step},
};

/// The largest number of reasons in one line.
const REASONS_MAX: usize = 3;

/// Whether the cluster is up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Serves {
    Yes,
    /// It is up, but parts of it are down.
    InPart,
    No,
    /// There was no check, or the checks had no clear result.
    Unknown,
}

/// The state of the cluster with the checks behind it.
#[derive(Debug, Clone, PartialEq)]
pub struct Service {
    pub serves: Serves,
    /// The checks of all hosts, in the runbook's order.
    pub looks: Vec<ServiceLook>,
    cluster: String,
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq)]
pub struct ServiceLook {
    /// The host; `None` for a check of the whole cluster.
    pub host: Option<HostName>,
    /// The meaning of the check.
    pub say: String,
    pub finding: Finding,
    /// The finding in words.
    pub seen: String,
}

impl Service {
    /// The state of the cluster in a few words.
    pub fn headline(&self) -> String {
        let cluster = &self.cluster;
        match self.serves {
            Serves::Yes => format!("{cluster} is UP"),
            Serves::InPart => format!("{cluster} is up, but PARTS OF IT ARE DOWN"),
            Serves::No => format!("{cluster} is DOWN"),
            Serves::Unknown if self.is_seen_to_serve() => {
                format!("{cluster} is up, but parts of it are UNKNOWN")
            }
            Serves::Unknown => format!("UNKNOWN whether {cluster} is up"),
        }
    }

    /// The headline that the first releases wrote into journals.
    fn old_headline(&self) -> String {
        let cluster = &self.cluster;
        match self.serves {
            Serves::Yes => format!("{cluster} SERVES"),
            Serves::InPart => format!("{cluster} serves, but NOT ALL OF IT RUNS"),
            Serves::No => format!("{cluster} DOES NOT SERVE"),
            Serves::Unknown if self.is_seen_to_serve() => {
                format!("{cluster} serves, and whether ALL OF IT RUNS is not known")
            }
            Serves::Unknown => format!("whether {cluster} serves is NOT KNOWN"),
        }
    }

    /// True if all checks of the whole cluster passed, even if single hosts are unknown.
    pub fn is_seen_to_serve(&self) -> bool {
        let mut cluster_checks = self
            .looks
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
                self.looks
                    .iter()
                    .filter(move |check| check.finding == finding)
            });
        for check in checks {
            let host = check.host.as_ref().map(HostName::as_str);
            // The first failure on a host usually causes the others, such as a closed port without its process.
            if host.is_some_and(|host| reasons.iter().any(|(hosts, _)| hosts.contains(&host))) {
                continue;
            }
            // The report has the details in brackets.
            let details = check
                .seen
                .strip_suffix(')')
                .and_then(|message| message.split_once(" ("));
            let details = details
                .filter(|(_, details)| check.finding == Finding::Fails && !details.contains('('));
            let message = details.map_or(check.seen.as_str(), |(message, _)| message);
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

    /// The outcome of a session without the headline and its reasons.
    pub fn besides<'a>(&self, outcome: &'a str) -> Option<&'a str> {
        let headlines = [self.headline(), self.old_headline()];
        let rest = headlines
            .iter()
            .find_map(|headline| outcome.strip_prefix(headline))?;
        let Some(reasons) = rest.strip_prefix(" (") else {
            return rest.strip_prefix("; ");
        };
        let mut depth = 1;
        let end = reasons.char_indices().find(|(_, char)| {
            depth += i32::from(*char == '(') - i32::from(*char == ')');
            depth == 0
        });
        reasons.get(end?.0 + 1..)?.strip_prefix("; ")
    }

    /// The state of the cluster with the reasons, in one line.
    pub fn words(&self) -> String {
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
    pub fn service(&self) -> Option<Service> {
        let mut steps = self.service_steps().peekable();
        steps.peek()?;
        let mut checks = Vec::new();
        let mut step_results = Vec::new();
        for (model, step) in steps {
            match &step.status {
                StepStatus::Closed(Closing::NotNeeded { .. }) => {}
                StepStatus::Closed(Closing::Done)
                    if !step.rows.is_empty()
                        && step.rows.iter().all(|row| needs_no_check(model, row)) => {}
                StepStatus::Closed(Closing::Done) => {
                    step_results.push(step_result(model, step));
                    checks.extend(step.rows.iter().flat_map(|row| looks_of(model, row)));
                }
                StepStatus::Closed(Closing::Skipped { .. })
                | StepStatus::Locked
                | StepStatus::Ready
                | StepStatus::Active => {
                    step_results.push(Serves::Unknown);
                    checks.push(unchecked(model, step));
                }
            }
        }
        checks.extend(self.left_out_looks());
        let checks = checks.into_iter().fold(Vec::new(), add_look);
        let availability = [Serves::No, Serves::Unknown, Serves::InPart, Serves::Yes]
            .into_iter()
            .find(|result| step_results.contains(result));
        let cluster = self.inventory().cluster.clone();
        Some(Service {
            serves: availability.unwrap_or(Serves::Unknown),
            looks: checks,
            cluster,
        })
    }

    /// Returns the outcomes of the completed steps, after a colon.
    pub(super) fn achieved(&self) -> String {
        let context = Context::here(self);
        let outcomes = self
            .done_models()
            .filter_map(|model| model.outcome.as_ref());
        // Some outcomes may be empty.
        let texts = outcomes.filter_map(|text| context.text(text).ok());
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
    pub(super) fn is_waiting_useless(&self, step: &StepState) -> bool {
        if matches!(self.ending(), Some(Ending::Early { .. })) && self.switched.is_empty() {
            return true;
        }
        if self
            .model(&step.id)
            .is_some_and(|model| self.looks_for_stopped(model, step))
        {
            return true;
        }
        let mut earlier_steps = self
            .service_steps()
            .take_while(|(_, earlier)| earlier.id != step.id);
        earlier_steps
            .any(|(model, earlier)| earlier.is_done() && step_result(model, earlier) == Serves::No)
    }

    fn looks_for_stopped(&self, model: &Step, step: &StepState) -> bool {
        model.gates.iter().any(|gate| {
            let Some(Role::ExpectsRunning(service)) = gate.kind.role() else {
                return false;
            };
            step.rows.iter().all(|row| {
                let mut changes = self
                    .switched
                    .iter()
                    .filter(|change| change.host == row.host);
                changes
                    .rfind(|change| change.service == service.as_str())
                    .is_some_and(|last| !last.on)
            })
        })
    }

    fn service_steps(&self) -> impl Iterator<Item = (&Step, &StepState)> {
        self.steps_with_phases()
            .filter_map(|(step, phase, model)| phase.serves.then_some((model, step)))
    }
}

/// Reports a failure once if a later check finds it again.
fn add_look(mut checks: Vec<ServiceLook>, check: ServiceLook) -> Vec<ServiceLook> {
    let is_repeated = checks.iter().any(|earlier| {
        (&earlier.host, earlier.finding, &earlier.seen) == (&check.host, check.finding, &check.seen)
    });
    if check.finding == Finding::Holds || !is_repeated {
        checks.push(check);
    }
    checks
}

fn unchecked(model: &Step, step: &StepState) -> ServiceLook {
    let why = match &step.status {
        StepStatus::Closed(Closing::Skipped { reason }) => format!("skipped: {reason}"),
        _ => "not checked".to_owned(),
    };
    let title = model.title.clone();
    ServiceLook {
        host: None,
        seen: format!("“{title}” was {why}"),
        say: title,
        finding: Finding::Unknown,
    }
}

/// Combines the findings of a step on all included hosts.
pub(super) fn step_result(model: &Step, step: &StepState) -> Serves {
    let rows = step
        .rows
        .iter()
        .filter(|row| !row.status.is_left_out() && !needs_no_check(model, row));
    let findings: Vec<Finding> = rows.map(|row| worst_of(model, row)).collect();
    if findings.iter().all(|finding| *finding == Finding::Holds) {
        Serves::Yes
    } else if findings.iter().all(|finding| *finding == Finding::Fails) {
        Serves::No
    } else if findings.contains(&Finding::Holds) && findings.contains(&Finding::Fails) {
        Serves::InPart
    } else {
        Serves::Unknown
    }
}

/// Returns whether a step has only gates, and none of them applies to this host. Such a row says nothing about the cluster.
fn needs_no_check(model: &Step, row: &Row) -> bool {
    model.actions.is_empty()
        && !row.gates.is_empty()
        && row.gates.iter().all(|gate| gate.order.not_needed.is_some())
}

/// The worst finding of the checks on a host.
pub fn worst_of(model: &Step, row: &Row) -> Finding {
    let findings: Vec<Finding> = looks_of(model, row).map(|check| check.finding).collect();
    match row.status {
        RowStatus::Done { .. } if findings.contains(&Finding::Fails) => Finding::Fails,
        RowStatus::Done { .. } if !findings.contains(&Finding::Unknown) => Finding::Holds,
        _ => Finding::Unknown,
    }
}

fn looks_of<'a>(model: &'a Step, row: &'a Row) -> impl Iterator<Item = ServiceLook> + 'a {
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
        .filter(|(_, gate)| gate.order.not_needed.is_none())
        .map(move |(gate, gate_state)| {
            let (finding, seen) = match &gate_state.seen {
                None => (Finding::Unknown, "not checked".to_owned()),
                // The finding changes all the time.
                Some(seen)
                    if seen.finding == Finding::Holds
                        && done_at.unwrap_or(seen.last).since(seen.since) < gate.stable_for_ms =>
                {
                    (
                        Finding::Fails,
                        format!("{}, but it is not stable", seen.text),
                    )
                }
                Some(seen) => (seen.finding, seen.text.clone()),
            };
            ServiceLook {
                host: host.cloned(),
                say: gate_state.order.say.clone(),
                finding,
                seen,
            }
        })
}
