//! `log_begin`: calculates where a new log must begin, so that no old replica can undo a restore.
//!
//! The positions of the old replicas come from earlier steps. If the end of a replica is unknown, the positions
//! in the leaders' logs are used. Without them, the result is a guess, and the message says so.

use std::collections::BTreeMap;

use crate::{
    leaders::roster::build_roster,
    log::{
        earlier_outputs::{old_ends, sorted_hosts},
        verdict::parse_quorum,
    },
    outputs::{LogLinesOutputs, ReplicaOutputs},
};
use actions::prelude::*;
use logs::replog::{OldEnds, group_size};

fields! {
    /// Finds the position at which a new log has to begin. An old replica may still exist on an excluded host, or on one
    /// that the inventory does not know. When it returns, it restores its old state, unless the new log begins beyond its
    /// end.
    ///
    /// Outputs:
    /// - `at`: the position for `begin` of `initialize_log`; `none` if every old replica was renamed, so that the log can
    ///   begin at the start
    /// - `old`: where an old replica may still be, in words; or `nowhere`
    /// - `sure`: `no` if the end of an old replica is unknown. The position is then a guess, far beyond the known ones
    pub struct LogBegin {
        /// The register with each host's `replica` outputs for the old log.
        pub replicas: String,
        /// The register of the action that renamed the old logs. If a host has no such output, its old log may still be
        /// there. Without this key, all logs that were read will be renamed later.
        pub aside: Option<String> = default,
        /// The quorum size. It tells how many replicas there are.
        pub quorum: Option<Text> = default,
        /// The register of a `log_group` from before the stop. If that has failed, an unknown replica may exist.
        pub registered: Option<String> = default,
        /// The register with each host's `log_lines` outputs. They show the last position that a leader wrote.
        pub logs: Option<String> = default,
        /// With `direct`, the old logs are renamed later, and the position always lies beyond them.
        pub route: Option<Text> = default,
    }
}

outputs! {
    struct Outputs {
        at: Option<Digits> as OrNone,
        old: String,
        sure: bool,
        page: Vec<String>,
    }

    /// The outputs of a `log_group` that may have failed.
    struct Group {
        registered: Option<Vec<String>>,
    }
}

impl Spec for LogBegin {
    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn describe(&self) -> String {
        "find the first position of the new log".to_owned()
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<ReplicaOutputs>([&self.replicas]),
            read_as::<Value>(&self.aside),
            read_as::<Group>(&self.registered),
            read_as::<LogLinesOutputs>(&self.logs),
        ]
        .concat()
    }
}

/// Kinds of `log_lines` for a leader that writes and a replica that receives a write.
const WRITE_LINE_KINDS: [&str; 2] = ["coordinator-write", "write-request"];
/// The text before the position in both lines.
const POSITION_PREFIX: &str = " position ";
/// Host variable with a scheduler's address.
const URL_VAR: &str = "api_url";

impl Probe for LogBegin {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let is_direct = self
            .route
            .as_ref()
            .is_some_and(|route| route.0 == crate::direct::ROUTE);
        let hosts = sorted_hosts(context, &self.replicas);
        let mut old: Vec<String> = hosts
            .iter()
            .filter(|host| match self.aside.as_ref().filter(|_| !is_direct) {
                Some(aside) => context.hosts_in(aside).all(|moved| moved != *host),
                None => context.is_excluded(host),
            })
            .map(|host| format!("{host}, whose old log was not renamed"))
            .collect();
        let strangers = unknown_replicas(context, self.registered.as_deref(), &hosts).await;
        let all_in_inventory = strangers.is_empty();
        old.extend(strangers);
        let quorum = self.quorum.as_ref().map(parse_quorum).transpose()?;
        let unnamed = quorum.map_or(0, |quorum| group_size(quorum).saturating_sub(hosts.len()));
        if unnamed > 0 {
            old.push(format!(
                "{unnamed} more that the quorum size implies, but that are not in the inventory"
            ));
        }
        if old.is_empty() && !is_direct {
            let message = "at the start: every old log was renamed";
            let outputs = Outputs {
                at: None,
                old: "nowhere".into(),
                sure: true,
                page: vec![message.into()],
            };
            return Ok(Report::passes(message).with_outputs(outputs.into()));
        }
        let written = last_written_positions(context, self.logs.as_deref());
        let mut ends: OldEnds = old_ends(context, &self.replicas);
        ends.highest = ends.highest.max(written.values().copied().max());
        // A quorum accepted every write, and any two quorums share a host. Therefore the included hosts know,
        // together, every position that the others can have, and the new log can begin right after. If an
        // excluded replica returns and becomes leader, it fills the gap position by position before it leads.
        let all_logged_writes = hosts
            .iter()
            .all(|host| context.is_excluded(host) || written.contains_key(host));
        if all_in_inventory
            && all_logged_writes
            && quorum.is_none_or(|quorum| written.len() >= quorum)
        {
            ends.unread.clear();
        }
        let begin = ends.safe_first_position().map_err(|error| {
            format!("{error}: make sure that the old replicas cannot start, and rename their logs")
        })?;
        let (at, old_replicas) = (begin.position(), old.join("; "));
        if old.is_empty() {
            let message = format!("at position {at}, beyond the old logs");
            let outputs = Outputs {
                at: Some(Digits(at)),
                old: "nowhere".into(),
                sure: true,
                page: vec![message.clone()],
            };
            return Ok(Report::passes(message).with_outputs(outputs.into()));
        }
        let sure = ends.highest.is_some();
        let ends = match ends.highest {
            Some(end) => format!("the highest known position is {end}"),
            None => "DANGER: the end of an old log is UNKNOWN, so this position is a guess. Rename that log before \
                     its scheduler starts"
                .to_owned(),
        };
        let message = format!(
            "at position {at}, because an old replica may still exist: {old_replicas}; {ends}"
        );
        let page = vec![
            format!("the new log begins at position {at}"),
            format!("an old replica may still exist: {old_replicas}"),
            ends,
        ];
        let outputs = Outputs {
            at: Some(Digits(at)),
            old: old_replicas,
            sure,
            page,
        };
        Ok(Report::passes(message).with_outputs(outputs.into()))
    }
}

/// Returns replicas that were registered in ZooKeeper while the schedulers ran, but whose address belongs to no
/// host.
async fn unknown_replicas(
    context: &Context<'_>,
    register: Option<&str>,
    hosts: &[HostName],
) -> Vec<String> {
    // A cluster without ZooKeeper has no such result.
    let Some(register) = register.filter(|register| context.has_register(register)) else {
        return Vec::new();
    };
    let group = context.first_result::<Group>(register);
    let Some(registered) = group.and_then(|group| group.registered) else {
        return vec!["unknown replicas that were registered in ZooKeeper".to_owned()];
    };
    let roster = build_roster(context.env, hosts, URL_VAR).await;
    registered
        .iter()
        .filter(|address| roster.is_unknown_name(text::units::host::split(address).0))
        .map(|address| format!("{address}, registered in ZooKeeper, but not in the inventory"))
        .collect()
}

/// Parses the output `at`: a position, or `none`.
pub(crate) fn parse_begin(text: &Text) -> Result<Option<u64>, String> {
    match text.as_str().trim() {
        "none" => Ok(None),
        text => text
            .parse()
            .map(Some)
            .map_err(|_| format!("{text:?} is neither a position nor `none`")),
    }
}

/// Returns the position that a line of the log names.
fn parse_position(line: &str) -> Option<u64> {
    let (_, rest) = line.rsplit_once(POSITION_PREFIX)?;
    rest.split(|c: char| !c.is_ascii_digit())
        .next()?
        .parse()
        .ok()
}

/// Returns the highest written position in the log of each host.
pub(crate) fn last_written_positions(
    context: &Context<'_>,
    logs: Option<&str>,
) -> BTreeMap<HostName, u64> {
    let hosts = logs
        .into_iter()
        .flat_map(|logs| context.results::<LogLinesOutputs>(logs));
    hosts
        .filter_map(|(host, outputs)| {
            let lines = WRITE_LINE_KINDS
                .iter()
                .filter_map(|kind| outputs.samples.get(*kind))
                .flatten();
            let last = lines.filter_map(|line| parse_position(line)).max()?;
            Some((host.clone(), last))
        })
        .collect()
}
