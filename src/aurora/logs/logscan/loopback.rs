//! Finds replicas that announce a loopback address. No replica on another machine can answer them, so each of them
//! hears only itself.
//!
//! Schedulers on one machine can use such addresses and hear each other. The logs of the others then have the same
//! requests at the same moment, or a quorum answers the request.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    hash::BuildHasher as _,
    net::SocketAddr,
};

use foldhash::fast::FixedState;

use super::summary::{Diagnosis, HostScans, LogScan};

/// Kinds of lines with a request to a quorum, and of lines that follow after an answer.
const REQUEST_KINDS: [&str; 3] = ["promise-implicit", "promise-ignored", "recover-request"];
const ANSWERED_KINDS: [&str; 6] = [
    "promise-explicit",
    "write-request",
    "learned-notice",
    "writer-started",
    "coordinator-write",
    "joined",
];
const MEMBERS_KIND: &str = "group-members";
/// The number of newest requests to remember.
const REQUESTS_MAX: usize = 64;
/// The number of addresses to remember.
const ADDRESSES_MAX: usize = 64;
/// This many requests without any effect are a sign.
const UNANSWERED_MIN: u64 = 3;
/// The time of a request to another replica on the same machine, in milliseconds.
const LOCAL_DELAY_MS: i64 = 500;

/// Returns whether lines of this kind contain the addresses of replicas.
pub(super) fn has_addresses(kind: &str) -> bool {
    REQUEST_KINDS.contains(&kind) || ANSWERED_KINDS.contains(&kind) || kind == MEMBERS_KIND
}

/// A request of a replica to the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct QuorumRequest {
    /// A digest of the sender's whole name.
    sender: u64,
    address: SocketAddr,
    /// The time of the log's own clock.
    time_ms: Option<i64>,
}

/// The requests of replicas: their senders' addresses and their effects.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReplicaRequests {
    /// Loopback addresses, each with the number of its requests since a write followed one.
    unanswered: BTreeMap<SocketAddr, u64>,
    newest: VecDeque<QuorumRequest>,
    /// The members of the group in the newest line that lists them, and its time.
    members: BTreeSet<SocketAddr>,
    members_ms: Option<i64>,
}

impl ReplicaRequests {
    pub(super) fn add(&mut self, kind: &str, message: &[u8], at_ms: Option<i64>) {
        if kind == MEMBERS_KIND {
            (self.members, self.members_ms) = (
                addresses(message).map(|(_, address)| address).collect(),
                at_ms,
            );
            return;
        }
        let sender = addresses(message).next();
        if !REQUEST_KINDS.contains(&kind) {
            match sender {
                Some((_, address)) => self.unanswered.remove(&address),
                // Old releases do not log whose write it is.
                None => return self.unanswered.clear(),
            };
            return;
        }
        let Some((name, address)) = sender else {
            return;
        };
        if is_local(&address)
            && (self.unanswered.len() < ADDRESSES_MAX || self.unanswered.contains_key(&address))
        {
            *self.unanswered.entry(address).or_default() += 1;
        }
        if self.newest.len() == REQUESTS_MAX {
            self.newest.pop_front();
        }
        self.newest.push_back(QuorumRequest {
            sender: FixedState::default().hash_one(name),
            address,
            time_ms: at_ms,
        });
    }

    /// Returns the loopback address from which a replica asks without an answer, if there is only one. Several would
    /// hear each other.
    fn unanswered_address(&self) -> Option<SocketAddr> {
        let mut asking = self
            .newest
            .iter()
            .map(|request| request.address)
            .filter(is_local);
        let only = asking.next()?;
        (asking.all(|other| other == only) && *self.unanswered.get(&only)? >= UNANSWERED_MIN)
            .then_some(only)
    }

    /// Returns whether another log has this request. `None` if that log is from another time.
    fn has_request(&self, request: &QuorumRequest, until_ms: i64) -> Option<bool> {
        let (first_ms, at_ms) = (self.newest.front()?.time_ms?, request.time_ms?);
        if at_ms + LOCAL_DELAY_MS < first_ms || at_ms > until_ms {
            return None;
        }
        Some(self.newest.iter().any(|other| {
            (other.sender, other.address) == (request.sender, request.address)
                && other
                    .time_ms
                    .is_some_and(|ms| (ms - at_ms).abs() <= LOCAL_DELAY_MS)
        }))
    }
}

/// Returns the addresses in a message, each with the whole name before it: `log-replica(1)@127.0.1.1:8083`.
fn addresses(message: &[u8]) -> impl Iterator<Item = (&[u8], SocketAddr)> {
    let is_separator = |byte: &u8| matches!(byte, b' ' | b',' | b'{' | b'}' | b'\'' | b'"');
    memchr::memchr_iter(b'@', message).filter_map(move |at| {
        let name = message.get(..at)?.rsplit(is_separator).next()?;
        let address = message.get(at + 1..)?.split(is_separator).next()?;
        let word = message.get(at - name.len()..=at + address.len())?;
        Some((word, std::str::from_utf8(address).ok()?.parse().ok()?))
    })
}

/// Returns whether only programs on the same machine can reach an address.
fn is_local(address: &SocketAddr) -> bool {
    address.ip().is_loopback() || address.ip().is_unspecified()
}

/// Reports replicas that announce a loopback address, so that no other replica can answer them.
pub(super) fn loopback_diagnosis(hosts: &HostScans) -> Option<Diagnosis> {
    let alone: Vec<(&String, SocketAddr)> = hosts
        .iter()
        .filter_map(|(host, scan)| Some((host, isolated_address(hosts, host, scan)?)))
        .collect();

    let advice = "Set LIBPROCESS_IP to an address that the other schedulers reach, and restart the scheduler";
    let (affected, message) = match alone.as_slice() {
        [(host, address)] if hosts.len() == 1 => (
            vec![*host],
            format!(
                "{host} announces itself as {}, a loopback address, and only its own replica answers it. Schedulers on other \
                 machines cannot reach that address. {advice}",
                address.ip()
            ),
        ),
        [] => {
            let address = hosts
                .values()
                .find_map(|scan| loopback_member(hosts, &scan.requests.members))?;
            let message = format!(
                "a scheduler announces itself as {}, a loopback address: schedulers on other machines cannot reach it. {advice}",
                address.ip()
            );
            (
                hosts
                    .iter()
                    .filter(|(_, scan)| scan.requests.members.contains(&address))
                    .map(|(host, _)| host)
                    .collect(),
                message,
            )
        }
        [(_, address), ..] => {
            let names: Vec<&str> = alone.iter().map(|(host, _)| host.as_str()).collect();
            let (announce, hears) = if names.len() == 1 {
                ("announces itself", "it hears")
            } else {
                ("announce themselves", "each hears")
            };
            let message = format!(
                "{} {announce} as {}, a loopback address: {hears} only itself, and wins no election. {advice}",
                names.join(", "),
                address.ip()
            );
            (alone.iter().map(|(host, _)| *host).collect(), message)
        }
    };
    let mut diagnosis = Diagnosis::new("loopback", true, &message);
    for scan in affected.into_iter().filter_map(|host| hosts.get(host)) {
        let mut own = scan
            .diagnosis("loopback", true, &REQUEST_KINDS, "")
            .with_kinds_of(scan, &[MEMBERS_KIND, "bound-to-loopback"]);
        diagnosis.kinds.extend(own.kinds);
        diagnosis.evidence.extend(own.evidence.pop());
    }
    diagnosis.kinds.sort();
    diagnosis.kinds.dedup();
    Some(diagnosis)
}

/// Returns the loopback address from which a host sends requests, if no other log of that time has them.
fn isolated_address(hosts: &HostScans, host: &str, scan: &LogScan) -> Option<SocketAddr> {
    let address = scan.requests.unanswered_address()?;

    let (mut heard, mut missed) = (0, 0);
    for request in scan
        .requests
        .newest
        .iter()
        .filter(|request| request.address == address)
    {
        let others = hosts.iter().filter(|(other, _)| *other != host);
        let received: Vec<bool> = others
            .filter_map(|(_, other)| {
                let until_ms = other.last_ms? + other.clock_ahead_ms.unwrap_or(0);
                other.requests.has_request(request, until_ms)
            })
            .collect();
        heard += u64::from(received.contains(&true));
        missed += u64::from(!received.is_empty() && !received.contains(&true));
    }
    (hosts.len() == 1 || missed >= UNANSWERED_MIN && missed > heard).then_some(address)
}

/// Returns a loopback address in a group whose members are not all on one machine: other members have reachable
/// addresses, or the group has more schedulers at one moment than addresses.
fn loopback_member(hosts: &HostScans, members: &BTreeSet<SocketAddr>) -> Option<SocketAddr> {
    let local = members.iter().find(|address| is_local(address))?;
    let same_group = hosts
        .values()
        .filter(|scan| scan.requests.members == *members);
    let times: Vec<(i64, i64)> = same_group
        .filter_map(|scan| Some((scan.requests.members_ms?, scan.last_ms?)))
        .collect();
    let most = times
        .iter()
        .map(|(time, _)| {
            times
                .iter()
                .filter(|(from, to)| (*from..=*to).contains(time))
                .count()
        })
        .max()
        .unwrap_or(0);
    (members.iter().any(|address| !is_local(address)) || most > members.len()).then_some(*local)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_extracted_from_libprocess_pids() {
        let read = |message: &str| {
            addresses(message.as_bytes())
                .map(|(_, address)| address.to_string())
                .collect::<Vec<_>>()
        };
        let members =
            "ZooKeeper group PIDs: { log-replica(1)@127.0.1.1:8083, log-replica(1)@10.0.0.2:8083 }";
        assert_eq!(read(members), ["127.0.1.1:8083", "10.0.0.2:8083"]);
        assert_eq!(
            read("from __req_res__(3)@[::1]:80 with proposal 1"),
            ["[::1]:80"]
        );
        assert!(read("a@b c@1.2.3.4 @ @:1").is_empty());
    }
}
