//! Tells schedulers apart: pairs those that run on a machine with the places that led there, and recognises a scheduler
//! that was found twice.

use super::{machine::FoundScheduler, places::PossibleHost};
use crate::aurora_commands::survey::DiscoveredFacts;
use runbook::{inventory::Reach, model::HostName};
use text::units::host;

/// A scheduler that has no name yet.
pub(super) struct Candidate {
    pub place: PossibleHost,
    pub scheduler: FoundScheduler,
    /// The id of its machine, if known. It is the same for all names of one machine.
    pub machine_id: Option<String>,
}

/// Values that no other scheduler of a machine has. A scheduler that keeps crashing has a new process each time, but
/// the same values.
struct SchedulerIdentity {
    /// The name that it advertises.
    host: Option<String>,
    port: Option<u16>,
    log_dir: Option<String>,
}

impl SchedulerIdentity {
    fn from_scheduler(scheduler: &FoundScheduler) -> Self {
        Self {
            host: scheduler.address.host.clone(),
            port: scheduler.address.port,
            log_dir: scheduler.facts.text("log_dir"),
        }
    }

    fn from_place(place: &PossibleHost) -> Self {
        Self {
            host: place.advertised_name(),
            port: place.port,
            log_dir: place.facts.text("log_dir"),
        }
    }

    /// Returns whether both are the same scheduler of one machine; `None` if they have no value to compare.
    fn matches(self, other: Self) -> Option<bool> {
        let hosts = self.host.zip(other.host);
        let is_same_host = hosts.is_none_or(|(own, other)| host::is_same(&own, &other));
        let by_port = self
            .port
            .zip(other.port)
            .map(|(own, other)| own == other && is_same_host);
        let by_log = self
            .log_dir
            .zip(other.log_dir)
            .map(|(own, other)| own == other);
        // One match is enough.
        by_port.max(by_log)
    }
}

impl Candidate {
    pub fn port(&self) -> Option<u16> {
        self.scheduler.address.port.or(self.place.port)
    }

    pub fn is_running(&self) -> bool {
        self.scheduler.pid.is_some()
    }

    fn identity(&self) -> SchedulerIdentity {
        let own = SchedulerIdentity::from_scheduler(&self.scheduler);
        let known = SchedulerIdentity::from_place(&self.place);
        SchedulerIdentity {
            host: own.host.or(known.host),
            port: self.port(),
            log_dir: own.log_dir.or(known.log_dir),
        }
    }

    /// Returns whether two searches found the same scheduler: under two names of one machine, or one after the other.
    pub fn is_same(&self, other: &Self) -> bool {
        let (own, others) = (&self.place, &other.place);
        let is_same_reach = machine_name(&own.reach) == machine_name(&others.reach);
        if self.machine_id.is_none() || other.machine_id.is_none() {
            // A host that does not answer, or did not answer before.
            return is_same_reach
                && own.name == others.name
                && own.host == others.host
                && own.port == others.port;
        }
        if self.machine_id != other.machine_id
            || are_different(own.name.as_ref(), others.name.as_ref())
        {
            return false;
        }
        if self.is_running() && self.scheduler.pid == other.scheduler.pid {
            return true;
        }
        let both_run = self.is_running() && other.is_running();
        self.identity()
            .matches(other.identity())
            .unwrap_or(!is_same_reach || !both_run && own.host == others.host)
    }
}

/// Returns whether both names are known, and differ.
fn are_different(one: Option<&String>, other: Option<&String>) -> bool {
    one.is_some() && other.is_some() && one != other
}

/// Returns a temporary name for a machine.
pub(super) fn machine_name(reach: &Reach) -> HostName {
    HostName(match reach {
        Reach::Local => "this machine".to_owned(),
        Reach::Ssh(reach) => match reach.port {
            Some(port) => format!("{}:{port}", reach.to),
            None => reach.to.clone(),
        },
    })
}

/// Adds a scheduler, unless it is there already. If it did not run before, it gets the values that it has now.
pub(super) fn add(candidates: &mut Vec<Candidate>, candidate: Candidate) {
    match candidates.iter_mut().find(|other| candidate.is_same(other)) {
        None => candidates.push(candidate),
        Some(known) if candidate.is_running() && !known.is_running() => {
            known.scheduler = candidate.scheduler;
        }
        Some(_) => {}
    }
}

/// Scores how well a scheduler matches a place: 2 for the same port or log directory, 1 for the same host name, 0 if
/// nothing contradicts it. `None` if the place belongs to another scheduler.
fn match_score(place: &PossibleHost, scheduler: &FoundScheduler) -> Option<u8> {
    match SchedulerIdentity::from_place(place).matches(SchedulerIdentity::from_scheduler(scheduler))
    {
        Some(is_same) => is_same.then_some(2),
        None if place.only_this_port
            || are_different(scheduler.practice_name().as_ref(), place.name.as_ref()) =>
        {
            None
        }
        None => {
            let advertised = scheduler.address.host.as_ref();
            Some(advertised.is_some_and(|name| place.has_name(name)).into())
        }
    }
}

/// Pairs each scheduler of a machine with its place. A scheduler whose place is unknown gets none of the values that are
/// known about the others. Keeps places without a scheduler if they were named, because one may still answer there.
pub(super) fn pair_with_places(
    places: &[PossibleHost],
    mut found: Vec<FoundScheduler>,
) -> Vec<(PossibleHost, FoundScheduler)> {
    let (mut unused, mut pairs) = (places.to_vec(), Vec::new());
    let is_only_one = places.len() == 1 && found.len() == 1;
    for score in [2, 1, 0] {
        for scheduler in std::mem::take(&mut found) {
            match unused
                .iter()
                .position(|place| match_score(place, &scheduler) == Some(score))
            {
                Some(at) => pairs.push((unused.remove(at), scheduler)),
                None => found.push(scheduler),
            }
        }
    }
    for found in found {
        let place = match unused.first() {
            // The files of a stopped scheduler belong to the named place.
            Some(_) if found.pid.is_none() => Some(unused.remove(0)),
            // It got another port and another directory: what was known about it is no longer true.
            Some(place) if is_only_one && !place.only_this_port && found.practice.is_none() => {
                Some(PossibleHost {
                    facts: DiscoveredFacts::default(),
                    port: None,
                    ..unused.remove(0)
                })
            }
            _ => places.first().map(|place| {
                PossibleHost::new(
                    &place.host,
                    place.reach.clone(),
                    "found on the same machine",
                )
            }),
        };
        pairs.extend(place.map(|place| (place, found)));
    }
    let is_empty = pairs.is_empty();
    for place in unused {
        if is_empty || place.only_this_port || place.name.is_some() {
            pairs.push((place, FoundScheduler::default()));
        }
    }
    pairs
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::aurora_commands::survey::{HttpAddress, SourceRank};
    use runbook::inventory::SshReach;

    fn place(host: &str, port: Option<u16>) -> PossibleHost {
        PossibleHost {
            port,
            ..PossibleHost::new(host, Reach::Local, "")
        }
    }

    /// A place in an earlier inventory.
    fn earlier(name: &str, port: u16) -> PossibleHost {
        let mut facts = DiscoveredFacts::default();
        let values = [
            ("log_dir", format!("/{name}/db")),
            ("api_url", format!("http://{name}:{port}/api")),
        ];
        for (variable, value) in values {
            facts.add(
                variable,
                value,
                "as in the earlier inventory",
                SourceRank::Earlier,
            );
        }
        PossibleHost {
            name: Some(name.to_owned()),
            facts,
            ..place(name, Some(port))
        }
    }

    fn running(name: &str, port: u16, pid: i32) -> FoundScheduler {
        let mut facts = DiscoveredFacts::default();
        facts.add(
            "log_dir",
            format!("/{name}/db"),
            "flags",
            SourceRank::Running,
        );
        FoundScheduler {
            pid: Some(pid),
            facts,
            address: HttpAddress {
                is_on_loopback: false,
                host: None,
                port: Some(port),
            },
            ..FoundScheduler::default()
        }
    }

    fn candidate(place: PossibleHost, found: FoundScheduler) -> Candidate {
        Candidate {
            place,
            scheduler: found,
            machine_id: Some("machine".to_owned()),
        }
    }

    /// The places with the ports of their schedulers.
    fn pairs(
        places: &[PossibleHost],
        found: Vec<FoundScheduler>,
    ) -> Vec<(Option<String>, Option<u16>)> {
        let mut pairs: Vec<(Option<String>, Option<u16>)> = pair_with_places(places, found)
            .into_iter()
            .map(|(place, found)| (place.name, found.address.port))
            .collect();
        pairs.sort();
        pairs
    }

    #[test]
    fn a_scheduler_never_gets_the_values_of_another_one() {
        let places = [earlier("s1", 1), earlier("s2", 2)];
        let named = |name: &str, port| (Some(name.to_owned()), port);
        // The inventory lacks s3, and s1 is restarting.
        let found = vec![running("s3", 3, 30), running("s2", 2, 20)];
        assert_eq!(
            pairs(&places, found),
            [(None, Some(3)), named("s1", None), named("s2", Some(2))]
        );
        let new = pair_with_places(&places, vec![running("s3", 3, 30)])
            .remove(0)
            .0;
        assert_eq!(new.facts, DiscoveredFacts::default());
        // A port or a directory may change, but not both.
        let found = vec![running("s2", 9, 20), running("other", 1, 10)];
        assert_eq!(
            pairs(&places, found),
            [named("s1", Some(1)), named("s2", Some(9))]
        );
    }

    #[test]
    fn a_scheduler_that_restarted_is_found_once() {
        let mut all = Vec::new();
        add(
            &mut all,
            candidate(earlier("s1", 1), FoundScheduler::default()),
        );
        add(&mut all, candidate(earlier("s2", 2), running("s2", 2, 20)));
        assert!(!all[0].is_running());
        add(&mut all, candidate(place("s1", None), running("s1", 1, 11)));
        add(&mut all, candidate(place("s2", None), running("s2", 2, 21)));
        let pids: Vec<Option<i32>> = all.iter().map(|one| one.scheduler.pid).collect();
        assert_eq!(pids, [Some(11), Some(20)]);
        assert_eq!(all[0].place.name.as_deref(), Some("s1"));
        // A host that does not answer is searched again.
        for _ in 0..2 {
            let away = candidate(earlier("away", 1), FoundScheduler::default());
            let machine = None;
            add(
                &mut all,
                Candidate {
                    machine_id: machine,
                    ..away
                },
            );
        }
        assert_eq!(all.len(), 3);
        // Candidates of the election on one machine, none of which runs now.
        for host in ["127.0.0.1", "127.0.0.2", "127.0.0.1"] {
            add(
                &mut all,
                candidate(place(host, None), FoundScheduler::default()),
            );
        }
        assert_eq!(all.len(), 5);
    }

    fn ssh(host: &str, port: u16, pid: Option<i32>) -> Candidate {
        let reach = Reach::Ssh(SshReach {
            to: host.to_owned(),
            port: None,
            sudo: None,
            same_machine: true,
        });
        let place = PossibleHost {
            reach,
            ..place(host, Some(port))
        };
        let found = FoundScheduler {
            pid,
            ..FoundScheduler::default()
        };
        candidate(place, found)
    }

    #[test]
    fn a_scheduler_is_recognized_under_another_host_name() {
        let first = ssh("a", 8081, Some(7));
        assert!(ssh("b", 8081, Some(7)).is_same(&first));
        assert!(
            ssh("b", 8081, Some(8)).is_same(&first),
            "it crashed and was started again"
        );
        assert!(
            ssh("b", 8081, None).is_same(&first),
            "it is down for a moment"
        );
        assert!(!ssh("b", 8082, Some(8)).is_same(&first));
        assert!(!ssh("a", 8082, Some(8)).is_same(&first));
        let elsewhere = Candidate {
            machine_id: Some("another".to_owned()),
            ..ssh("b", 8081, Some(7))
        };
        assert!(!elsewhere.is_same(&first));
    }
}
