//! `leader`: finds the leader by asking the schedulers, their logs and ZooKeeper in parallel.
//!
//! If they disagree, the check fails and shows all answers. A single source is enough only if the others say
//! nothing, and the result says so. An isolated leader is not advertised, so the election nodes in ZooKeeper
//! are used instead. The check does not pass for a leader whose storage does not answer yet.

use futures_util::future::try_join_all;

use super::{
    api::client,
    log_lines, log_source,
    roster::{learn, required_var, roster, text_var},
};
use crate::{
    World,
    declare::among,
    kinds::zookeeper::{ENDPOINT, NO_ENSEMBLE, candidates},
    prelude::*,
};
use aurora::leader::{
    Agreement, LogSight, Roster, Sight, Source, VarsSight, Znode, agreement, by_ballots, by_logs,
    by_members, by_vars,
};

fields! {
    /// Finds the leader in `/vars`, in the logs and in ZooKeeper. Outputs `name`, `url`, `by_vars`, `by_log`,
    /// `by_zookeeper`.
    pub struct Leader {
        /// The group of schedulers.
        pub among: String,
        /// The host variable with a scheduler's base URL.
        pub url_var: String,
        /// The host variable with the path of a scheduler's log.
        pub log_var: Option<String> = default,
        /// The ZooKeeper servers, `host:port,host:port`. Without it, or with `none`, ZooKeeper is not asked.
        pub connect: Option<Text> = default,
        /// The path of the serverset, with the chroot.
        pub path: Option<Text> = default,
        /// True if the leader is isolated from Mesos. It is elected, but not registered, and not advertised.
        #[serde(default)]
        pub prepared: bool,
        /// The host that must lead. Without it, any single leader passes.
        pub is: Option<Text> = default,
    }
}

outputs! {
    struct Outputs {
        name: String,
        url: String,
        by_vars: String,
        by_log: String,
        by_zookeeper: String,
    }
}

impl Spec for Leader {
    fn outputs(&self) -> Option<Vec<String>> {
        Some(Outputs::names())
    }

    fn formats(&self) -> Vec<(&Text, Format<'_>)> {
        let format = Format::ZooKeeper(self.path.as_ref());
        self.connect
            .iter()
            .map(|connect| (connect, format))
            .collect()
    }

    fn describe(&self) -> String {
        let ways = match (&self.log_var, &self.connect) {
            (Some(_), Some(_)) => "/vars, the logs and ZooKeeper",
            (Some(_), None) => "/vars and the logs",
            (None, Some(_)) => "/vars and ZooKeeper",
            (None, None) => "/vars",
        };
        let is = phrase(", must be ", &self.is, "");
        let prepared = text_if(self.prepared, " isolated");
        format!(
            "find the{prepared} leader among {}, from {ways}{is}",
            self.among
        )
    }

    fn references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        let group = &self.among;
        among(group, ("url_var", &self.url_var), give);
        self.log_var
            .iter()
            .for_each(|var| give(&["log_var"], Reference::GroupVar { group, var }));
    }
}

/// Number of bytes at the end of a log to search for the newest election.
const LOG_TAIL_BYTES: u64 = 8 * 1024 * 1024;

#[async_trait]
impl Probe for Leader {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let hosts = context.hosts_of(&self.among);
        if hosts.is_empty() {
            return Err(format!("the inventory has no hosts in {}", self.among));
        }
        let vars = ask_schedulers(context, self, &hosts).await?;
        let logs = read_logs(context, self, &hosts).await;
        // If a host that is excluded as dead leads anyway, the message must name it.
        let all_hosts = context.all_hosts_of(&self.among);
        let (ballots, members) = ask_ensemble(context, self, &all_hosts).await;
        let mut observations = vec![(Source::Vars, by_vars(&vars))];
        observations.extend(ballots.map(|observation| (Source::Ballots, observation)));
        observations.extend(logs.map(|logs| (Source::Logs, by_logs(&logs))));
        // An isolated leader is not advertised, so a missing advertisement means nothing.
        let members =
            members.filter(|observation| !(self.prepared && *observation == Sight::Nobody));
        observations.extend(members.map(|observation| (Source::Members, observation)));
        let by_source = observations
            .iter()
            .map(|(source, observation)| format!("{source}: {}", words(observation)));
        let by_host = vars
            .iter()
            .map(|(host, observation)| format!("{host} says: {}", vars_words(observation)));
        let lines: Vec<String> = by_source.chain(by_host).map(clean::line).collect();
        let answers = lines
            .get(..observations.len())
            .unwrap_or_default()
            .join("; ");
        let report = match agreement(&outweighed(&observations)) {
            Agreement::Agree(name) => agreed(context, self, &name, &observations, &answers).await?,
            Agreement::Disagree(_) => Report::fails(disagreed(&observations, &answers)),
            Agreement::None => {
                // A scheduler that gave up because it found no master keeps running, but is useless.
                let refusing: Vec<&str> = vars
                    .iter()
                    .filter(|(_, observation)| *observation == VarsSight::Refused)
                    .map(|(host, _)| host.as_str())
                    .collect();
                let refusing = text_if(
                    !refusing.is_empty(),
                    format!("; nothing listens on {}", refusing.join(", ")),
                );
                Report::fails(format!("no scheduler leads{refusing} ({answers})"))
            }
            Agreement::Unknown(why) => Report::unknown(format!("{why} ({answers})")),
        };
        Ok(report.with_details(lines))
    }
}

/// Ignores the logs if the schedulers and ZooKeeper agree on another leader: the log file may be old.
fn outweighed(observations: &[(Source, Sight)]) -> Vec<(Source, Sight)> {
    let [vars, ballots, logs] = [Source::Vars, Source::Ballots, Source::Logs].map(|expected| {
        let entry = observations.iter().find(|(source, _)| *source == expected);
        entry.map(|(_, observation)| observation)
    });
    let is_outvoted = matches!(vars, Some(Sight::Leader(_))) && vars == ballots && logs != vars;
    observations
        .iter()
        .filter(|(source, _)| !(is_outvoted && *source == Source::Logs))
        .cloned()
        .collect()
}

fn join_answers(observations: &[(Source, Sight)], sources: &[Source]) -> String {
    let matching = observations
        .iter()
        .filter(|(source, _)| sources.contains(source));
    matching
        .map(|(_, observation)| words(observation))
        .joined_or(", ", "not asked")
}

async fn agreed(
    context: &Context<'_>,
    leader: &Leader,
    name: &str,
    observations: &[(Source, Sight)],
    answers: &str,
) -> CheckResult {
    let url = Text(required_var(context.world, &name.into(), &leader.url_var)?);
    let confirming: Vec<&Source> = observations
        .iter()
        .filter(|(_, observation)| matches!(observation, Sight::Leader(_)))
        .map(|(source, _)| source)
        .collect();
    let alone = match confirming.as_slice() {
        [only] => format!("; only {only} says so"),
        _ => String::new(),
    };
    let outputs = Outputs {
        name: name.to_owned(),
        url: url.0.clone(),
        by_vars: join_answers(observations, &[Source::Vars]),
        by_log: join_answers(observations, &[Source::Logs]),
        by_zookeeper: join_answers(observations, &[Source::Members, Source::Ballots]),
    };
    if let Some(expected) = &leader.is
        && expected.as_str() != name
    {
        return Ok(Report::fails(format!(
            "{name} leads, not {expected} ({answers})"
        )));
    }
    if !leader.prepared && observations.contains(&(Source::Members, Sight::Nobody)) {
        return Ok(Report::fails(format!(
            "{name} leads, but is not advertised, because it has not registered yet ({answers})"
        )));
    }
    match client(context, &url)?.get_role_summary().await {
        Ok(_) => {
            let excluded_note = context.but_for();
            Ok(Report::holds(format!(
                "{name} leads, and its storage answers{alone}{excluded_note}"
            ))
            .with_outputs(outputs.into()))
        }
        Err(error) if error.is_transient() => Ok(Report::fails(format!(
            "{name} leads, but its storage is not ready"
        ))),
        Err(error) => Err(format!("{name} leads, but {error}")),
    }
}

/// Describes a disagreement, and says if it is probably temporary.
fn disagreed(observations: &[(Source, Sight)], answers: &str) -> String {
    let several: Vec<Source> = observations
        .iter()
        .filter(|(_, observation)| matches!(observation, Sight::Several(_)))
        .map(|(source, _)| *source)
        .collect();
    if several.contains(&Source::Vars) {
        return format!(
            "more than one scheduler says that it leads. This is normal for some seconds after a commit, while the \
             old leader shuts down. If it does not end, the schedulers are split: {answers}"
        );
    }
    if several.contains(&Source::Members) {
        return format!(
            "more than one scheduler is advertised, which counts as none. The entry of a dead scheduler disappears \
             after some seconds, with its session: {answers}"
        );
    }
    format!("the sources do not agree: {answers}")
}

fn words(observation: &Sight) -> String {
    match observation {
        Sight::Leader(name) => name.clone(),
        Sight::Stranger(name) => format!("{name}, which is not in the inventory"),
        Sight::Nobody => "nobody".to_owned(),
        Sight::Several(names) => format!("several: {}", names.join(", ")),
        Sight::Unknown(why) => format!("unknown ({why})"),
    }
}

fn vars_words(observation: &VarsSight) -> String {
    match observation {
        VarsSight::Answered(Ok(state)) => state.to_string(),
        VarsSight::Answered(Err(why)) => why.to_string(),
        VarsSight::Refused => "nothing listens".to_owned(),
        VarsSight::Silent(why) => why.clone(),
    }
}

async fn ask_schedulers(
    context: &Context<'_>,
    leader: &Leader,
    hosts: &[HostName],
) -> Result<Vec<(String, VarsSight)>, String> {
    let mut clients = Vec::new();
    for host in hosts {
        let url = Text(required_var(context.world, host, &leader.url_var)?);
        clients.push((host.0.clone(), client(context, &url)?));
    }
    // A scheduler that does not answer must leave time for the logs and for ZooKeeper.
    let timeout = context.time_left().mul_f32(0.4);
    let answers = clients.into_iter().map(|(host, client)| {
        tokio::spawn(async move {
            let observation = match tokio::time::timeout(timeout, client.vars()).await {
                Ok(Ok(vars)) => VarsSight::Answered(vars.lifecycle()),
                Ok(Err(error)) if error.is_refused() => VarsSight::Refused,
                Ok(Err(error)) => VarsSight::Silent(error.to_string()),
                Err(_) => VarsSight::Silent("no answer in time".to_owned()),
            };
            (host, observation)
        })
    });
    try_join_all(answers).await.map_err(error_text)
}

async fn read_logs(
    context: &Context<'_>,
    leader: &Leader,
    hosts: &[HostName],
) -> Option<Vec<(String, Option<LogSight>)>> {
    let var = leader.log_var.as_ref()?;
    let mut observations = Vec::new();
    for name in hosts {
        observations.push((name.0.clone(), read_log(context, name, var).await));
    }
    Some(observations)
}

/// Returns the newest election in the log of a host; `None` if the log cannot be read.
async fn read_log(context: &Context<'_>, name: &HostName, log_var: &str) -> Option<LogSight> {
    let zone = log_source::zone_of(&context.world.inventory, name).ok()?;
    let path = text_var(context.world, name, log_var)?;
    let host = context.world.host(name).ok()?;
    let scan = log_lines::scan_end(&*host, &path, zone, LOG_TAIL_BYTES, context.time_left())
        .await
        .ok()?;
    let last = scan.elections.last();
    Some(LogSight {
        elected: last.and_then(|election| election.started_ms),
        ended: last.and_then(|election| election.ended_ms),
    })
}

async fn ask_ensemble(
    context: &Context<'_>,
    leader: &Leader,
    hosts: &[HostName],
) -> (Option<Sight>, Option<Sight>) {
    let (Some(connect), Some(path)) = (&leader.connect, &leader.path) else {
        return (None, None);
    };
    if connect.as_str().trim() == NO_ENSEMBLE {
        return (None, None);
    }
    let (mut roster, nodes) = tokio::join!(
        roster(context.world, hosts, &leader.url_var),
        candidates(context, connect.as_str(), path.as_str()),
    );
    let nodes = match nodes {
        Ok(nodes) => nodes.unwrap_or_default(),
        Err(why) => return (Some(Sight::Unknown(why)), None),
    };
    let members = members(&mut roster, &nodes).await;
    (Some(by_ballots(&nodes, &roster)), Some(members))
}

/// Returns who is advertised, after resolving unknown names.
async fn members(roster: &mut Roster, nodes: &[Znode]) -> Sight {
    let unresolved = learn(roster, nodes, ENDPOINT).await;
    match by_members(nodes, roster, ENDPOINT) {
        // A name that cannot be resolved may be a scheduler of the inventory, so it does not contradict.
        Sight::Stranger(name) if unresolved.iter().any(|host| is_named(&name, host)) => {
            Sight::Unknown(format!(
                "{name} is advertised, but this machine cannot resolve that name"
            ))
        }
        observation => observation,
    }
}

/// Returns which of these hosts the nodes advertise. A stranger matches neither their advertised addresses nor
/// their URLs.
pub async fn advertised(world: &World, hosts: &[HostName], nodes: &[Znode]) -> Sight {
    match members(&mut roster(world, hosts, "http_at").await, nodes).await {
        Sight::Stranger(_) | Sight::Unknown(_) => {
            members(&mut roster(world, hosts, "api_url").await, nodes).await
        }
        observation => observation,
    }
}

/// Compares two host names, ignoring their ports.
fn is_named(name: &str, host: &str) -> bool {
    text::units::host::split(name).0 == text::units::host::split(host).0
}
