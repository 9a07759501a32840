//! Whether the cluster is up, by the checks of the runbook's last phase. Every summary of a finished session starts
//! with this.

use super::{Closing, Context, Ending, Finding, Row, RowStatus, State, StepState, StepStatus};
use runbook::{
    kind::Role,
    model::{HostName, LOCAL, Step},
};

/// Most reasons in one line.
const REASONS_MAX: usize = 3;

/// Whether the cluster is up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Serves {
    /// It is up.
    Yes,
    /// It is up, but parts of it are down.
    InPart,
    /// It is down.
    No,
    /// There was no check, or the checks had no clear result.
    Unknown,
}

/// The state of the cluster with the checks behind it.
#[derive(Debug, Clone, PartialEq)]
pub struct Service {
    /// Whether it is up.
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
        let mut whole = self
            .looks
            .iter()
            .filter(|check| check.host.is_none())
            .peekable();
        whole.peek().is_some() && whole.all(|check| check.finding == Finding::Holds)
    }

    /// The first few problems; empty if there are none.
    pub fn reasons(&self) -> String {
        let mut told: Vec<(Vec<&str>, &str)> = Vec::new();
        // Failures before unknown results.
        let looks = [Finding::Fails, Finding::Unknown]
            .into_iter()
            .flat_map(|finding| {
                self.looks
                    .iter()
                    .filter(move |check| check.finding == finding)
            });
        for check in looks {
            let host = check.host.as_ref().map(HostName::as_str);
            // The first failure on a host usually causes the others, such as a closed port without its process.
            if host.is_some_and(|host| told.iter().any(|(hosts, _)| hosts.contains(&host))) {
                continue;
            }
            // The report has the details in brackets.
            let aside = check
                .seen
                .strip_suffix(')')
                .and_then(|seen| seen.split_once(" ("));
            let aside =
                aside.filter(|(_, aside)| check.finding == Finding::Fails && !aside.contains('('));
            let seen = aside.map_or(check.seen.as_str(), |(seen, _)| seen);
            match told
                .iter_mut()
                .find(|(hosts, known)| !hosts.is_empty() && *known == seen)
            {
                Some((hosts, _)) => hosts.extend(host),
                None => told.push((host.into_iter().collect(), seen)),
            }
        }
        let more = match told.len().saturating_sub(REASONS_MAX) {
            0 => String::new(),
            more => format!("; and {more} more"),
        };
        told.iter()
            .take(REASONS_MAX)
            .map(|(hosts, seen)| match hosts.as_slice() {
                [host] if seen.starts_with(host) => (*seen).to_owned(),
                [] => (*seen).to_owned(),
                hosts => format!("{}: {seen}", hosts.join(", ")),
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
        let mut open = 1;
        let end = reasons.char_indices().find(|(_, sign)| {
            open += i32::from(*sign == '(') - i32::from(*sign == ')');
            open == 0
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
        let mut looks = Vec::new();
        let mut all = Vec::new();
        for (model, step) in steps {
            match &step.status {
                StepStatus::Closed(Closing::NotNeeded { .. }) => {}
                StepStatus::Closed(Closing::Done) => {
                    all.push(step_result(model, step));
                    looks.extend(step.rows.iter().flat_map(|row| looks_of(model, row)));
                }
                StepStatus::Closed(Closing::Skipped { .. })
                | StepStatus::Locked
                | StepStatus::Ready
                | StepStatus::Active => {
                    all.push(Serves::Unknown);
                    looks.push(unchecked(model, step));
                }
            }
        }
        looks.extend(self.left_out_looks());
        let looks = looks.into_iter().fold(Vec::new(), add_look);
        let serves = [Serves::No, Serves::Unknown, Serves::InPart, Serves::Yes]
            .into_iter()
            .find(|one| all.contains(one));
        let cluster = self.inventory().cluster.clone();
        Some(Service {
            serves: serves.unwrap_or(Serves::Unknown),
            looks,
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
        let said = outcomes.filter_map(|text| context.text(text).ok());
        let said: Vec<String> = said
            .map(|text| text.trim_end_matches('.').to_owned())
            .filter(|text| !text.is_empty())
            .collect();
        if said.is_empty() {
            String::new()
        } else {
            format!(": {}", said.join(", "))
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
        let mut before = self
            .service_steps()
            .take_while(|(_, one)| one.id != step.id);
        before.any(|(model, one)| one.is_done() && step_result(model, one) == Serves::No)
    }

    fn looks_for_stopped(&self, model: &Step, step: &StepState) -> bool {
        model.gates.iter().any(|gate| {
            let Some(Role::ExpectsRunning(service)) = gate.kind.role() else {
                return false;
            };
            step.rows.iter().all(|row| {
                let mut own = self.switched.iter().filter(|one| one.host == row.host);
                own.rfind(|one| one.service == service.as_str())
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
fn add_look(mut told: Vec<ServiceLook>, check: ServiceLook) -> Vec<ServiceLook> {
    let is_repeated = told.iter().any(|one| {
        (&one.host, one.finding, &one.seen) == (&check.host, check.finding, &check.seen)
    });
    if check.finding == Finding::Holds || !is_repeated {
        told.push(check);
    }
    told
}

fn unchecked(model: &Step, step: &StepState) -> ServiceLook {
    let why = match &step.status {
        StepStatus::Closed(Closing::Skipped { reason }) => format!("skipped: {reason}"),
        _ => "not checked".to_owned(),
    };
    let say = model.title.clone();
    ServiceLook {
        host: None,
        seen: format!("“{say}” was {why}"),
        say,
        finding: Finding::Unknown,
    }
}

/// The findings of a step on all hosts.
pub(super) fn step_result(model: &Step, step: &StepState) -> Serves {
    let rows = step.rows.iter().filter(|row| !row.status.is_left_out());
    let found: Vec<Finding> = rows.map(|row| worst(model, row)).collect();
    if found.iter().all(|one| *one == Finding::Holds) {
        Serves::Yes
    } else if found.iter().all(|one| *one == Finding::Fails) {
        Serves::No
    } else if found.contains(&Finding::Holds) && found.contains(&Finding::Fails) {
        Serves::InPart
    } else {
        Serves::Unknown
    }
}

/// The worst finding of the checks on a host.
pub fn worst(model: &Step, row: &Row) -> Finding {
    let found: Vec<Finding> = looks_of(model, row).map(|check| check.finding).collect();
    match row.status {
        RowStatus::Done { .. } if found.contains(&Finding::Fails) => Finding::Fails,
        RowStatus::Done { .. } if !found.contains(&Finding::Unknown) => Finding::Holds,
        _ => Finding::Unknown,
    }
}

fn looks_of<'a>(model: &'a Step, row: &'a Row) -> impl Iterator<Item = ServiceLook> + 'a {
    let host = Some(&row.host).filter(|host| host.as_str() != LOCAL);
    // The record does not have repeated findings, but the end of the checks: the finding was the same until then.
    let done = match row.status {
        RowStatus::Done { at } => Some(at),
        _ => None,
    };
    // An overridden check is reported with its real finding.
    model
        .gates
        .iter()
        .zip(&row.gates)
        .filter(|(_, gate)| gate.order.not_needed.is_none())
        .map(move |(gate, state)| {
            let (finding, seen) = match &state.seen {
                None => (Finding::Unknown, "not checked".to_owned()),
                // The finding changes all the time.
                Some(seen)
                    if seen.finding == Finding::Holds
                        && done.unwrap_or(seen.last).since(seen.since) < gate.stable_for_ms =>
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
                say: state.order.say.clone(),
                finding,
                seen,
            }
        })
}
