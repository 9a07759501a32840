//! Lists the surprises of a drill and the excluded hosts that came back, with the trainee's first reaction to each.

use std::slice::from_ref;

use super::surprise::{SurpriseKind, TriggeredSurprise};
use engine::journal::JournalRecord;
use runbook::model::HostName;
use runbook::output::Output as _;
use session::shared_outputs::{Advice, EntryName};
use session::{AttemptId, Cause, Event, Finding, Outcome, RecordedAnswer, State};

/// Something that happened during the drill, and how long it took until someone reacted.
#[derive(Debug)]
pub struct Incident {
    /// The kind of surprise; `None` for an excluded host that came back.
    pub kind: Option<SurpriseKind>,
    pub description: String,
    /// From the start of the drill.
    pub at_ms: u64,
    /// Until a check of the session found it.
    pub noticed_ms: Option<u64>,
    /// What the trainee did about it.
    pub reaction: Option<Reaction>,
    /// True if the trainee had to do something about it.
    pub needs_reaction: bool,
}

/// The first thing that the trainee did about it.
#[derive(Debug, PartialEq)]
pub struct Reaction {
    /// How long after it happened.
    pub after_ms: u64,
    /// The step that ran again, the question with a new answer, or what was done with the host.
    pub description: String,
}

/// When a colleague was asked, about which host, and for what.
pub type AskedFavour = (i64, HostName, String);

/// Lists them in the order of the surprises, and then the hosts that came back.
pub fn list_incidents(
    records: &[JournalRecord],
    state: &State,
    happened: &[TriggeredSurprise],
    favours: &[AskedFavour],
) -> Vec<Incident> {
    let began_ms = state.session.opened_at.utc_ms;
    let surprises = happened
        .iter()
        .filter(|surprise| {
            surprise.failed.is_some() || !changed_nothing(records, happened, surprise)
        })
        .map(|surprise| {
            let noticed = records_since(records, surprise.at_ms)
                .find(|record| reveals(records, &record.event, surprise));
            Incident {
                kind: Some(surprise.what),
                description: surprise.describe(),
                at_ms: elapsed_ms(began_ms, surprise.at_ms),
                noticed_ms: noticed.map(|record| elapsed_ms(surprise.at_ms, record.at.utc_ms)),
                reaction: first_reaction(records, state, surprise, favours),
                needs_reaction: surprise.what == SurpriseKind::HostDies
                    && surprise.failed.is_none(),
            }
        });
    let planned = happened.iter().filter(|surprise| {
        surprise.what == SurpriseKind::HostReturns && !changed_nothing(records, happened, surprise)
    });
    let mut returned_hosts: Vec<_> = planned
        .filter_map(|surprise| surprise.host.as_deref())
        .collect();
    let returned = records.iter().filter_map(|record| match &record.event {
        Event::ExcludedHostObserved { host, finding, .. }
            if *finding != Finding::Unknown && !returned_hosts.contains(&host.as_str()) =>
        {
            returned_hosts.push(host.as_str());
            let at_ms = record.at.utc_ms;
            let reaction = records_since(records, at_ms).find_map(|record| {
                Some(Reaction {
                    after_ms: elapsed_ms(at_ms, record.at.utc_ms),
                    description: match &record.event {
                        Event::ExcludedHostObserved {
                            host: on,
                            finding: Finding::Holds,
                            ..
                        } if on == host && *finding == Finding::Fails => {
                            format!("Stop the {} on {host}", state.main_service()?)
                        }
                        event => describe_host_event(event, host.as_str())?,
                    },
                })
            });
            Some(Incident {
                kind: None,
                description: format!("{host} came back after it had been excluded"),
                at_ms: elapsed_ms(began_ms, at_ms),
                noticed_ms: Some(0),
                reaction,
                needs_reaction: *finding == Finding::Fails,
            })
        }
        _ => None,
    });
    surprises.chain(returned).collect()
}

/// True if a host was to die that was dead already, or to return that was back already.
fn changed_nothing(
    records: &[JournalRecord],
    all: &[TriggeredSurprise],
    surprise: &TriggeredSurprise,
) -> bool {
    let planned = all
        .iter()
        .take_while(|other| other.number != surprise.number)
        .filter(|other| other.host == surprise.host);
    let planned = planned.filter_map(|other| match other.what {
        SurpriseKind::HostDies => Some((other.at_ms, true)),
        SurpriseKind::HostReturns => Some((other.at_ms, false)),
        _ => None,
    });
    let seen = records
        .iter()
        .take_while(|record| record.at.utc_ms < surprise.at_ms)
        .filter_map(|record| {
            let (host, is_dead) = match &record.event {
                Event::HostExcluded { host, .. } => (host, true),
                Event::ExcludedHostObserved { host, finding, .. } => {
                    (host, *finding == Finding::Unknown)
                }
                Event::HostIncluded { host, .. } | Event::RowDone { host, .. } => (host, false),
                _ => return None,
            };
            (surprise.host.as_deref() == Some(host.as_str())).then_some((record.at.utc_ms, is_dead))
        });
    matches!(
        (surprise.what, planned.chain(seen).max()),
        (SurpriseKind::HostDies, Some((_, true))) | (SurpriseKind::HostReturns, Some((_, false)))
    )
}

fn elapsed_ms(from_ms: i64, to_ms: i64) -> u64 {
    u64::try_from(to_ms - from_ms).unwrap_or(0)
}

fn records_since(records: &[JournalRecord], at_ms: i64) -> impl Iterator<Item = &JournalRecord> {
    records
        .iter()
        .filter(move |record| record.at.utc_ms >= at_ms)
}

/// Finds the first thing that the trainee did about a surprise.
fn first_reaction(
    records: &[JournalRecord],
    state: &State,
    happened: &TriggeredSurprise,
    favours: &[AskedFavour],
) -> Option<Reaction> {
    let host = happened.host.as_deref();
    let mut is_noticed = false;
    // The steps that have to run again because of it.
    let mut reopened = Vec::new();
    for record in records_since(records, happened.at_ms) {
        let event = &record.event;
        is_noticed |= reveals(records, event, happened);
        let what = match event {
            Event::StepReopened { step, .. } if reveals(records, event, happened) => {
                reopened.push(step);
                continue;
            }
            Event::Confirmed { step, .. } if reopened.contains(&step) => {
                Some(ui::report::title(state, step))
            }
            // Space was freed.
            Event::RowRestarted { step, host: row }
            | Event::AttemptStarted {
                step, host: row, ..
            } if is_noticed
                && happened.what == SurpriseKind::DiskFills
                && host == Some(row.as_str()) =>
            {
                Some(format!("Try again: {}", ui::report::title(state, step)))
            }
            Event::Abandoned { .. }
                if is_noticed && happened.what != SurpriseKind::SessionKilled =>
            {
                Some("Abort".to_owned())
            }
            Event::SideActionStarted { .. }
                if let Some((.., what)) = favours.iter().find(|(at_ms, on, _)| {
                    *at_ms == record.at.utc_ms && host == Some(on.as_str())
                }) =>
            {
                Some(what.clone())
            }
            // The host works again, so later events have other causes.
            Event::RowDone { host: row, .. }
                if is_noticed
                    && happened.what == SurpriseKind::HostDies
                    && host == Some(row.as_str()) =>
            {
                Some(format!("Wait for {row}"))
            }
            Event::Answered {
                answer: Some(RecordedAnswer::Picked { value, entry }),
                ..
            } if is_noticed && happened.file.is_some() && !happened.has_damaged(value) => {
                Some(format!(
                    "The session went on with {}",
                    super::debrief::entry_name(entry, value)
                ))
            }
            _ => host.and_then(|host| describe_host_event(event, host)),
        };
        if let Some(what) = what {
            let after_ms = elapsed_ms(happened.at_ms, record.at.utc_ms);
            return Some(Reaction {
                after_ms,
                description: what,
            });
        }
    }
    None
}

/// True if this record shows the surprise: something does not pass because of its host, or because of a damaged file.
fn reveals(records: &[JournalRecord], event: &Event, happened: &TriggeredSurprise) -> bool {
    if happened.what == SurpriseKind::SessionKilled {
        return matches!(event, Event::Resumed { .. });
    }
    let (hosts, cause) = match event {
        Event::Observed {
            host,
            finding,
            cause,
            ..
        } if *finding != Finding::Holds => (from_ref(host), cause.as_ref()),
        Event::Rechecked { host, finding, .. } if *finding != Finding::Holds => {
            (from_ref(host), None)
        }
        Event::AttemptFinished {
            attempt, outcome, ..
        } => match outcome {
            Outcome::Refused { cause, .. } | Outcome::Failed { cause, .. } => {
                (host_of(records, *attempt), cause.as_ref())
            }
            Outcome::InDoubt { .. } => (host_of(records, *attempt), None),
            Outcome::Done(report) => {
                let lists = report
                    .outputs
                    .as_object()
                    .into_iter()
                    .flat_map(|all| all.values());
                let mut unfit = lists
                    .filter_map(|list| list.as_array())
                    .flatten()
                    .filter(|entry| !session::is_usable(entry))
                    .filter_map(|entry| EntryName::read(entry).name);
                return happened.file.is_some() && Advice::read(&report.outputs).differs.is_some()
                    || unfit.any(|name| happened.has_damaged(&name));
            }
            Outcome::Cancelled { .. } => return false,
        },
        Event::RowStopped { host, .. }
        | Event::HostExcluded { host, .. }
        | Event::ExcludedHostObserved { host, .. } => (from_ref(host), None),
        Event::StepReopened { hosts, .. } => (hosts.as_slice(), None),
        _ => return false,
    };
    let is_affected = |host: &HostName| happened.host.as_deref() == Some(host.as_str());
    match cause {
        Some(Cause::ServiceRuns { host, .. } | Cause::HostUnreachable { host }) => {
            is_affected(host)
        }
        Some(Cause::UnusableFile) => happened.file.is_some(),
        _ => hosts.iter().any(is_affected),
    }
}

/// Returns the host of an attempt; none if its start is not recorded.
fn host_of(records: &[JournalRecord], id: AttemptId) -> &[HostName] {
    let host = records.iter().find_map(|record| match &record.event {
        Event::AttemptStarted { attempt, host, .. } if *attempt == id => Some(from_ref(host)),
        _ => None,
    });
    host.unwrap_or_default()
}

/// Describes the event if it excludes, includes or repairs this host.
fn describe_host_event(event: &Event, host: &str) -> Option<String> {
    let (verb, subject) = match event {
        Event::HostExcluded { host, .. } => ("Exclude", host),
        Event::HostIncluded { host, .. } => ("Include", host),
        Event::HostRepaired { host, .. } => ("Repair", host),
        Event::SideActionStarted { host: on, kind, .. } if on.as_str() == host => {
            return Some(format!("Stop the {} on {host}", kind.stopped_service()?));
        }
        _ => return None,
    };
    (subject.as_str() == host).then(|| format!("{verb} {host}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_reveals_the_host_of_its_cause() {
        let refused = r#"{"attempt_finished": {"attempt": 1, "took_ms": 1, "outcome": {"refused":
            {"why": "etcd is process 9", "cause": {"service_runs": {"host": "m2", "service": "etcd"}}}}}}"#;
        for (host, is_revealed) in [("m2", true), ("m1", false)] {
            let surprise = serde_json::json!({ "number": 0, "at_ms": 0, "what": "colleague-starts-scheduler", "host": host });
            assert_eq!(
                reveals(
                    &[],
                    &serde_json::from_str(refused).unwrap(),
                    &serde_json::from_value(surprise).unwrap()
                ),
                is_revealed
            );
        }
    }
}
