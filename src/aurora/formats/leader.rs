//! Finds the leader from several sources, and checks whether they agree.
//!
//! The input is the data from `/vars`, ZooKeeper and logs. A scheduler that is isolated from Mesos is not advertised,
//! so a missing `member_` node does not contradict the other sources. A scheduler that gives no answer may be the
//! leader, so silence means "unknown" and not "nobody".
//!
//! ZooKeeper has the names that schedulers give themselves. A [`Roster`] translates them to the inventory's names. If
//! several schedulers share a name, the port decides.

use std::{collections::BTreeMap, fmt};

use serde_json::Value as Json;

use super::vars::{LifecycleUnknown, SchedulerLifecycle};
use text::units::{
    ensemble::{ElectionLibrary, Znode},
    host,
};

/// A scheduler, with its other names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RosterEntry {
    /// Name in the inventory.
    pub host: String,
    /// Other names and addresses, as in `-hostname` or of its interfaces.
    pub aliases: Vec<String>,
    /// HTTP port, if known.
    pub http_port: Option<u16>,
}

impl RosterEntry {
    fn has_name(&self, name: &str) -> bool {
        host::is_same(&self.host, name)
            || self.aliases.iter().any(|alias| host::is_same(alias, name))
    }
}

/// All schedulers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster(pub Vec<RosterEntry>);

impl Roster {
    /// Adds a name for the schedulers that have one of these addresses. It comes from a resolver.
    pub fn add_alias(&mut self, name: &str, addresses: &[String]) {
        for entry in &mut self.0 {
            if addresses.iter().any(|address| entry.has_name(address)) && !entry.has_name(name) {
                entry.aliases.push(name.to_owned());
            }
        }
    }

    /// Returns whether no scheduler has this name.
    pub fn is_unknown_name(&self, name: &str) -> bool {
        !self.0.iter().any(|entry| entry.has_name(name))
    }

    fn identify(&self, name: &str, port: Option<u16>) -> LeaderObservation {
        let by_name: Vec<_> = self.0.iter().filter(|entry| entry.has_name(name)).collect();
        let by_port: Vec<_> = by_name
            .iter()
            .filter(|entry| port.is_none() || entry.http_port.is_none() || entry.http_port == port)
            .collect();
        match (by_name.as_slice(), by_port.as_slice()) {
            (_, [entry]) => LeaderObservation::Leader(entry.host.clone()),
            ([], _) => LeaderObservation::NotInInventory(name.to_owned()),
            (_, []) => {
                LeaderObservation::NotInInventory(format!("{name}:{}", port.unwrap_or_default()))
            }
            _ => LeaderObservation::Unknown(format!("{name:?} is the name of several schedulers")),
        }
    }
}

/// The leader according to one source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaderObservation {
    /// This scheduler, by its inventory name.
    Leader(String),
    /// A scheduler that is not in the inventory.
    NotInInventory(String),
    /// No scheduler leads.
    Nobody,
    /// More than one. Schedulers treat that like no leader.
    Several(Vec<String>),
    /// The source did not answer, or its answer is unclear.
    Unknown(String),
}

/// The sources, with the most credible one during a recovery first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LeaderSource {
    /// The life cycle gauges of every scheduler.
    Vars,
    /// Election nodes in ZooKeeper.
    Ballots,
    /// Lines of the schedulers' logs.
    Logs,
    /// The advertisement in ZooKeeper.
    Members,
}

impl fmt::Display for LeaderSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Vars => "/vars",
            Self::Ballots => "election nodes",
            Self::Logs => "logs",
            Self::Members => "advertisement",
        })
    }
}

/// The conclusion from all sources.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaderAgreement {
    /// Every source that names a leader names this one.
    Agree(String),
    /// They contradict each other, or one contradicts itself.
    Disagree(Vec<(LeaderSource, LeaderObservation)>),
    /// No source that answered names a leader, and all important sources answered.
    None,
    /// Unknown, with the reason.
    Unknown(String),
}

/// The result of reading one scheduler's `/vars`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VarsObservation {
    Answered(Result<SchedulerLifecycle, LifecycleUnknown>),
    /// No process listens there: it certainly does not lead through this port. A scheduler that is shutting down closes
    /// it early.
    Refused,
    /// It did not answer, for this reason.
    NoAnswer(String),
}

/// Finds the leader by life cycle gauges.
pub fn by_vars(observations: &[(String, VarsObservation)]) -> LeaderObservation {
    let leading: Vec<_> = observations
        .iter()
        .filter(|(_, observation)| matches!(observation, VarsObservation::Answered(Ok(state)) if state.is_leading()))
        .map(|(host, _)| host.clone())
        .collect();
    let first_unknown = observations
        .iter()
        .find_map(|(host, observation)| match observation {
            VarsObservation::Answered(Ok(_)) | VarsObservation::Refused => None,
            VarsObservation::Answered(Err(why)) => Some(format!("{host}: {why}")),
            VarsObservation::NoAnswer(why) => Some(format!("{host}: {why}")),
        });
    match (leading.as_slice(), first_unknown) {
        ([host], _) => LeaderObservation::Leader(host.clone()),
        ([], Some(why)) => LeaderObservation::Unknown(why),
        ([], None) if observations.is_empty() => {
            LeaderObservation::Unknown("no scheduler was asked".to_owned())
        }
        ([], None) => LeaderObservation::Nobody,
        _ => LeaderObservation::Several(leading),
    }
}

/// Returns the election nodes, with the leading one first. Their names begin with a random id, so only the digits at
/// the end decide the order.
pub fn ballots(nodes: &[Znode]) -> Vec<&Znode> {
    let mut ballots: Vec<_> = nodes.iter().filter(|node| node.is_ballot()).collect();
    ballots.sort_by_key(|node| node.sequence());
    ballots
}

/// Returns the advertisements.
pub(crate) fn members(nodes: &[Znode]) -> Vec<&Znode> {
    nodes.iter().filter(|node| node.is_member()).collect()
}

/// Returns the leading election node of each library that has one.
pub fn leading_ballots(nodes: &[Znode]) -> Vec<&Znode> {
    let mut first: BTreeMap<Option<ElectionLibrary>, &Znode> = BTreeMap::new();
    for node in ballots(nodes) {
        first.entry(node.library()).or_insert(node);
    }
    first.into_values().collect()
}

/// Returns the host in an election node: a name or an address.
pub fn ballot_host(node: &Znode) -> Result<&str, String> {
    match std::str::from_utf8(&node.data).map(str::trim) {
        Ok("" | "<unknown>") => Err(format!(
            "the leading election node {} does not name its host",
            node.name
        )),
        Ok(name) => Ok(name),
        Err(_) => Err(format!(
            "the leading election node {} does not contain text",
            node.name
        )),
    }
}

/// Finds the leader by election nodes. If schedulers of different releases use different libraries, each library elects
/// a leader. A host that matches no scheduler is unknown, and contradicts no other source.
pub fn by_ballots(nodes: &[Znode], roster: &Roster) -> LeaderObservation {
    let mut names: Vec<String> = Vec::new();
    for node in leading_ballots(nodes) {
        match by_ballot(node, roster) {
            LeaderObservation::Leader(name) => names.push(name),
            other => return other,
        }
    }
    names.dedup();
    match names.as_slice() {
        [] => LeaderObservation::Nobody,
        [name] => LeaderObservation::Leader(name.clone()),
        _ => LeaderObservation::Several(names),
    }
}

fn by_ballot(node: &Znode, roster: &Roster) -> LeaderObservation {
    match ballot_host(node).map(|name| roster.identify(name, None)) {
        Err(why) => LeaderObservation::Unknown(why),
        Ok(LeaderObservation::NotInInventory(name)) => LeaderObservation::Unknown(format!(
            "the leading election node names {name}, which is not a scheduler in the inventory"
        )),
        Ok(observation) => observation,
    }
}

/// The content of an advertisement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServersetMember {
    /// The host's name for itself.
    pub host: String,
    /// HTTP port.
    pub port: u16,
    /// `ALIVE`; a node with any other status cannot be used.
    pub status: Option<String>,
}

impl ServersetMember {
    /// Reads the JSON of a `member_` node: the additional endpoint with this name (`http` by default), or else the
    /// service endpoint. Unknown keys are ignored.
    pub fn parse(data: &[u8], endpoint_name: &str) -> Option<Self> {
        let json: Json = serde_json::from_slice(data).ok()?;
        let named = json
            .get("additionalEndpoints")
            .and_then(|endpoints| endpoints.get(endpoint_name));
        let endpoint = named.or_else(|| json.get("serviceEndpoint"))?;
        Some(Self {
            host: endpoint.get("host")?.as_str()?.to_owned(),
            port: u16::try_from(endpoint.get("port")?.as_u64()?).ok()?,
            status: json.get("status").and_then(Json::as_str).map(str::to_owned),
        })
    }

    /// Returns whether the node can be used.
    pub fn is_alive(&self) -> bool {
        self.status.as_deref() == Some("ALIVE")
    }
}

fn usable_member(node: &Znode, endpoint_name: &str) -> Result<ServersetMember, String> {
    match ServersetMember::parse(&node.data, endpoint_name) {
        Some(member) if member.is_alive() => Ok(member),
        Some(member) => Err(format!("{} has status {:?}", node.name, member.status)),
        None => Err(format!("{} has no endpoint", node.name)),
    }
}

/// The leader in a serverset, if the schedulers' names are unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdvertisedLeader {
    /// This one leads.
    Leader(ServersetMember),
    /// No leader is advertised. These are the candidates by their own names, the leading one first. This is normal
    /// while the schedulers are isolated from Mesos, or stopped.
    Nobody(Vec<String>),
    /// More than one, or one that cannot be used.
    Unclear(String),
}

/// Reads the nodes of a serverset.
pub fn advertised(nodes: &[Znode], endpoint_name: &str) -> AdvertisedLeader {
    match members(nodes).as_slice() {
        [] => {
            let names = ballots(nodes)
                .into_iter()
                .map(|node| String::from_utf8_lossy(&node.data).trim().to_owned());
            AdvertisedLeader::Nobody(names.collect())
        }
        [node] => match usable_member(node, endpoint_name) {
            Ok(member) => AdvertisedLeader::Leader(member),
            Err(why) => AdvertisedLeader::Unclear(why),
        },
        several => AdvertisedLeader::Unclear(format!(
            "{} are advertised, which schedulers treat as none",
            several.len()
        )),
    }
}

/// Finds the leader by advertisement. A leader that is isolated from Mesos is not advertised either.
pub fn by_members(nodes: &[Znode], roster: &Roster, endpoint_name: &str) -> LeaderObservation {
    match members(nodes).as_slice() {
        [] => LeaderObservation::Nobody,
        [node] => match usable_member(node, endpoint_name) {
            Ok(member) => roster.identify(&member.host, Some(member.port)),
            Err(why) => LeaderObservation::Unknown(why),
        },
        several => {
            LeaderObservation::Several(several.iter().map(|node| node.name.clone()).collect())
        }
    }
}

/// The state of one scheduler by its log. All hosts must use the same unit of time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogObservation {
    /// Newest `Elected as leading scheduler!`.
    pub elected_at: Option<i64>,
    /// Newest line that ends a leadership: lost, or shut down.
    pub ended_at: Option<i64>,
}

/// Finds the leader by logs: the scheduler with the newest election, unless a later line ended it.
pub fn by_logs(observations: &[(String, Option<LogObservation>)]) -> LeaderObservation {
    let newest = observations
        .iter()
        .filter_map(|(host, observation)| {
            observation.and_then(|observation| {
                observation
                    .elected_at
                    .map(|at| (at, host, observation.ended_at))
            })
        })
        .max_by_key(|(at, ..)| *at);
    let unread = observations
        .iter()
        .find(|(_, observation)| observation.is_none());
    match (newest, unread) {
        (Some((at, host, ended)), _) if ended.is_none_or(|ended| ended < at) => {
            LeaderObservation::Leader(host.clone())
        }
        (_, Some((host, _))) => {
            LeaderObservation::Unknown(format!("the log of {host} could not be read"))
        }
        _ if observations.is_empty() => LeaderObservation::Unknown("no log was read".to_owned()),
        _ => LeaderObservation::Nobody,
    }
}

/// Combines the answers of all sources.
pub fn agreement(observations: &[(LeaderSource, LeaderObservation)]) -> LeaderAgreement {
    if observations.iter().any(|(_, observation)| {
        matches!(
            observation,
            LeaderObservation::Several(_) | LeaderObservation::NotInInventory(_)
        )
    }) {
        return disagreement(observations);
    }
    let mut named = observations
        .iter()
        .filter_map(|(_, observation)| match observation {
            LeaderObservation::Leader(host) => Some(host),
            _ => None,
        });
    if let Some(first) = named.next() {
        // Only a registered leader is advertised, and a log may already be deleted by the rotation.
        let denied = observations.iter().any(|(source, observation)| {
            *observation == LeaderObservation::Nobody
                && matches!(source, LeaderSource::Vars | LeaderSource::Ballots)
        });
        let differ = named.any(|other| other != first);
        return if differ || denied {
            disagreement(observations)
        } else {
            LeaderAgreement::Agree(first.clone())
        };
    }
    match (
        observation_from(LeaderSource::Vars, observations),
        observation_from(LeaderSource::Ballots, observations),
    ) {
        (Some(LeaderObservation::Unknown(why)), _) | (_, Some(LeaderObservation::Unknown(why))) => {
            LeaderAgreement::Unknown(why.clone())
        }
        (None, None) => LeaderAgreement::Unknown(
            "neither the schedulers nor the election were asked".to_owned(),
        ),
        _ => LeaderAgreement::None,
    }
}

fn disagreement(observations: &[(LeaderSource, LeaderObservation)]) -> LeaderAgreement {
    let answers = observations
        .iter()
        .filter(|(_, observation)| !matches!(observation, LeaderObservation::Unknown(_)));
    LeaderAgreement::Disagree(answers.cloned().collect())
}

fn observation_from(
    source: LeaderSource,
    observations: &[(LeaderSource, LeaderObservation)],
) -> Option<&LeaderObservation> {
    let (_, observation) = observations
        .iter()
        .find(|(candidate, _)| *candidate == source)?;
    Some(observation)
}
