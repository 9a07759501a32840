//! Finds the leader from several sources, and checks whether they agree.
//!
//! The input is the data from `/vars`, ZooKeeper and logs. A scheduler that is isolated from Mesos is not advertised,
//! so a missing `member_` node does not contradict the other sources. A scheduler that gives no answer may be the
//! leader, so silence means "unknown" and not "nobody".
//!
//! ZooKeeper has the names that schedulers give themselves. A [`Roster`] translates them to the inventory's names. If
//! several schedulers share a name, the port decides.

use super::vars::{Lifecycle, LifecycleUnknown};
use serde_json::Value as Json;
use std::{collections::BTreeMap, fmt};
use text::units::host;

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
    fn is_called(&self, name: &str) -> bool {
        host::is_same(&self.host, name)
            || self.aliases.iter().any(|alias| host::is_same(alias, name))
    }
}

/// All schedulers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster(pub Vec<RosterEntry>);

impl Roster {
    /// Adds a name for the schedulers that have one of these addresses. It comes from a resolver.
    pub fn learn(&mut self, name: &str, addresses: &[String]) {
        for entry in &mut self.0 {
            if addresses.iter().any(|address| entry.is_called(address)) && !entry.is_called(name) {
                entry.aliases.push(name.to_owned());
            }
        }
    }

    /// Returns whether no scheduler has this name.
    pub fn lacks(&self, name: &str) -> bool {
        !self.0.iter().any(|entry| entry.is_called(name))
    }

    fn sight_of(&self, name: &str, port: Option<u16>) -> Sight {
        let by_name: Vec<_> = self
            .0
            .iter()
            .filter(|entry| entry.is_called(name))
            .collect();
        let by_port: Vec<_> = by_name
            .iter()
            .filter(|entry| port.is_none() || entry.http_port.is_none() || entry.http_port == port)
            .collect();
        match (by_name.as_slice(), by_port.as_slice()) {
            (_, [entry]) => Sight::Leader(entry.host.clone()),
            ([], _) => Sight::Stranger(name.to_owned()),
            (_, []) => Sight::Stranger(format!("{name}:{}", port.unwrap_or_default())),
            _ => Sight::Unknown(format!("{name:?} is the name of several schedulers")),
        }
    }
}

/// The leader according to one source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sight {
    /// This scheduler, by its inventory name.
    Leader(String),
    /// A scheduler that is not in the inventory.
    Stranger(String),
    /// No scheduler leads.
    Nobody,
    /// More than one. Schedulers treat that like no leader.
    Several(Vec<String>),
    /// The source did not answer, or its answer is unclear.
    Unknown(String),
}

/// The sources, with the most credible one during a recovery first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// The life cycle gauges of every scheduler.
    Vars,
    /// Election nodes in ZooKeeper.
    Ballots,
    /// Lines of the schedulers' logs.
    Logs,
    /// The advertisement in ZooKeeper.
    Members,
}

impl fmt::Display for Source {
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
pub enum Agreement {
    /// Every source that names a leader names this one.
    Agree(String),
    /// They contradict each other, or one contradicts itself.
    Disagree(Vec<(Source, Sight)>),
    /// No source that answered names a leader, and all important sources answered.
    None,
    /// Unknown, with the reason.
    Unknown(String),
}

/// The result of reading one scheduler's `/vars`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VarsSight {
    Answered(Result<Lifecycle, LifecycleUnknown>),
    /// No process listens there: it certainly does not lead through this port. A scheduler that is shutting down closes
    /// it early.
    Refused,
    /// It did not answer, for this reason.
    Silent(String),
}

/// Finds the leader by life cycle gauges.
pub fn by_vars(observations: &[(String, VarsSight)]) -> Sight {
    let leading: Vec<_> = observations
        .iter()
        .filter(|(_, observation)| matches!(observation, VarsSight::Answered(Ok(state)) if state.leads()))
        .map(|(host, _)| host.clone())
        .collect();
    let first_unknown = observations
        .iter()
        .find_map(|(host, observation)| match observation {
            VarsSight::Answered(Ok(_)) | VarsSight::Refused => None,
            VarsSight::Answered(Err(why)) => Some(format!("{host}: {why}")),
            VarsSight::Silent(why) => Some(format!("{host}: {why}")),
        });
    match (leading.as_slice(), first_unknown) {
        ([host], _) => Sight::Leader(host.clone()),
        ([], Some(why)) => Sight::Unknown(why),
        ([], None) if observations.is_empty() => {
            Sight::Unknown("no scheduler was asked".to_owned())
        }
        ([], None) => Sight::Nobody,
        _ => Sight::Several(leading),
    }
}

/// A child of the serverset path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Znode {
    /// Its name, without the path.
    pub name: String,
    pub data: Vec<u8>,
}

impl Znode {
    /// The sequence number at the end of the name.
    pub fn sequence(&self) -> Option<u64> {
        self.name
            .rsplit(|c: char| !c.is_ascii_digit())
            .next()?
            .parse()
            .ok()
    }

    pub fn named(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            data: Vec::new(),
        }
    }

    /// Returns the library that wrote it, if it is a vote.
    pub fn library(&self) -> Option<Library> {
        let library = if self.name.starts_with("singleton_candidate_") {
            Library::Commons
        } else if !self.name.starts_with("_c_") {
            return None;
        } else if self.name.contains("-latch-") {
            Library::Latch
        } else if self.name.contains("-lock-") {
            Library::Selector
        } else {
            return None;
        };
        self.sequence().map(|_| library)
    }

    /// A vote in the election.
    pub fn is_ballot(&self) -> bool {
        self.library().is_some()
    }

    pub fn has_part(&self) -> bool {
        self.is_ballot() || self.is_member()
    }

    /// The advertisement of a leader.
    pub fn is_member(&self) -> bool {
        self.name.starts_with("member_")
    }
}

/// The library for the election. Each library counts only its own candidates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Library {
    /// Twitter commons, up to 0.13, and until 0.18 if Curator is switched off.
    Commons,
    /// Curator's `LeaderLatch`, 0.14 to 0.16.
    Latch,
    /// Curator's `LeaderSelector`, from 0.17 on.
    Selector,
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
pub fn leading(nodes: &[Znode]) -> Vec<&Znode> {
    let mut first: BTreeMap<Option<Library>, &Znode> = BTreeMap::new();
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
pub fn by_ballots(nodes: &[Znode], roster: &Roster) -> Sight {
    let mut names: Vec<String> = Vec::new();
    for node in leading(nodes) {
        match by_ballot(node, roster) {
            Sight::Leader(name) => names.push(name),
            other => return other,
        }
    }
    names.dedup();
    match names.as_slice() {
        [] => Sight::Nobody,
        [name] => Sight::Leader(name.clone()),
        _ => Sight::Several(names),
    }
}

fn by_ballot(node: &Znode, roster: &Roster) -> Sight {
    match ballot_host(node).map(|name| roster.sight_of(name, None)) {
        Err(why) => Sight::Unknown(why),
        Ok(Sight::Stranger(name)) => Sight::Unknown(format!(
            "the leading election node names {name}, which is not a scheduler in the inventory"
        )),
        Ok(observation) => observation,
    }
}

/// The content of an advertisement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// The host's name for itself.
    pub host: String,
    /// HTTP port.
    pub port: u16,
    /// `ALIVE`; a node with any other status cannot be used.
    pub status: Option<String>,
}

impl Member {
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

fn usable_member(node: &Znode, endpoint_name: &str) -> Result<Member, String> {
    match Member::parse(&node.data, endpoint_name) {
        Some(member) if member.is_alive() => Ok(member),
        Some(member) => Err(format!("{} has status {:?}", node.name, member.status)),
        None => Err(format!("{} has no endpoint", node.name)),
    }
}

/// The leader in a serverset, if the schedulers' names are unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Advertised {
    /// This one leads.
    Leader(Member),
    /// No leader is advertised. These are the candidates by their own names, the leading one first. This is normal
    /// while the schedulers are isolated from Mesos, or stopped.
    Nobody(Vec<String>),
    /// More than one, or one that cannot be used.
    Unclear(String),
}

/// Reads the nodes of a serverset.
pub fn advertised(nodes: &[Znode], endpoint_name: &str) -> Advertised {
    match members(nodes).as_slice() {
        [] => {
            let names = ballots(nodes)
                .into_iter()
                .map(|node| String::from_utf8_lossy(&node.data).trim().to_owned());
            Advertised::Nobody(names.collect())
        }
        [node] => match usable_member(node, endpoint_name) {
            Ok(member) => Advertised::Leader(member),
            Err(why) => Advertised::Unclear(why),
        },
        several => Advertised::Unclear(format!(
            "{} are advertised, which schedulers treat as none",
            several.len()
        )),
    }
}

/// Finds the leader by advertisement. A leader that is isolated from Mesos is not advertised either.
pub fn by_members(nodes: &[Znode], roster: &Roster, endpoint_name: &str) -> Sight {
    match members(nodes).as_slice() {
        [] => Sight::Nobody,
        [node] => match usable_member(node, endpoint_name) {
            Ok(member) => roster.sight_of(&member.host, Some(member.port)),
            Err(why) => Sight::Unknown(why),
        },
        several => Sight::Several(several.iter().map(|node| node.name.clone()).collect()),
    }
}

/// The state of one scheduler by its log. All hosts must use the same unit of time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogSight {
    /// Newest `Elected as leading scheduler!`.
    pub elected: Option<i64>,
    /// Newest line that ends a leadership: lost, or shut down.
    pub ended: Option<i64>,
}

/// Finds the leader by logs: the scheduler with the newest election, unless a later line ended it.
pub fn by_logs(observations: &[(String, Option<LogSight>)]) -> Sight {
    let newest = observations
        .iter()
        .filter_map(|(host, observation)| {
            observation
                .and_then(|observation| observation.elected.map(|at| (at, host, observation.ended)))
        })
        .max_by_key(|(at, ..)| *at);
    let unread = observations
        .iter()
        .find(|(_, observation)| observation.is_none());
    match (newest, unread) {
        (Some((at, host, ended)), _) if ended.is_none_or(|ended| ended < at) => {
            Sight::Leader(host.clone())
        }
        (_, Some((host, _))) => Sight::Unknown(format!("the log of {host} could not be read")),
        _ if observations.is_empty() => Sight::Unknown("no log was read".to_owned()),
        _ => Sight::Nobody,
    }
}

/// Combines the answers of all sources.
pub fn agreement(observations: &[(Source, Sight)]) -> Agreement {
    if observations
        .iter()
        .any(|(_, observation)| matches!(observation, Sight::Several(_) | Sight::Stranger(_)))
    {
        return disagreement(observations);
    }
    let mut named = observations
        .iter()
        .filter_map(|(_, observation)| match observation {
            Sight::Leader(host) => Some(host),
            _ => None,
        });
    if let Some(first) = named.next() {
        // Only a registered leader is advertised, and a log may already be deleted by the rotation.
        let denied = observations.iter().any(|(source, observation)| {
            *observation == Sight::Nobody && matches!(source, Source::Vars | Source::Ballots)
        });
        let differ = named.any(|other| other != first);
        return if differ || denied {
            disagreement(observations)
        } else {
            Agreement::Agree(first.clone())
        };
    }
    match (
        answer_of(Source::Vars, observations),
        answer_of(Source::Ballots, observations),
    ) {
        (Some(Sight::Unknown(why)), _) | (_, Some(Sight::Unknown(why))) => {
            Agreement::Unknown(why.clone())
        }
        (None, None) => {
            Agreement::Unknown("neither the schedulers nor the election were asked".to_owned())
        }
        _ => Agreement::None,
    }
}

fn disagreement(observations: &[(Source, Sight)]) -> Agreement {
    let answers = observations
        .iter()
        .filter(|(_, observation)| !matches!(observation, Sight::Unknown(_)));
    Agreement::Disagree(answers.cloned().collect())
}

fn answer_of(source: Source, observations: &[(Source, Sight)]) -> Option<&Sight> {
    let (_, observation) = observations
        .iter()
        .find(|(candidate, _)| *candidate == source)?;
    Some(observation)
}
