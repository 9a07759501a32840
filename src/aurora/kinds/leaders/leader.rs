//! `leader`: finds the leader by asking the schedulers, their logs and ZooKeeper in parallel.
//!
//! If they disagree, the check fails and shows all answers. A single source is enough only if the others say
//! nothing, and the result says so. An isolated leader is not advertised, so the election nodes in ZooKeeper
//! are used instead. The check does not pass for a leader whose storage does not answer yet.

use std::time::Duration;

use futures_util::future::try_join_all;
use tokio::time::{Instant, sleep};

use crate::{
    leaders::roster::{build_roster, rendered_var, required_var, resolve_node_names},
    schedulers::{api::scheduler_client, log_lines, log_source},
};
use actions::{
    declare::visit_group_references,
    kinds::zookeeper::{DEFAULT_ENDPOINT, NO_ENSEMBLE, read_candidates},
    prelude::*,
};
use aurora::leader::{
    LeaderAgreement, LeaderObservation, LeaderSource, LogObservation, Roster, VarsObservation,
    agreement, by_ballots, by_logs, by_members, by_vars,
};
use text::units::ensemble::Znode;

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
        /// The host that has led until a commit. The check then waits up to 30 seconds for another one.
        pub after: Option<Text> = default,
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
    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        let format = ValueFormat::ZooKeeper(self.path.as_ref());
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
        let is =
            phrase(", must be ", &self.is, "") + &phrase(", another one than ", &self.after, "");
        let prepared = text_if(self.prepared, " isolated");
        format!(
            "find the{prepared} leader among {}, from {ways}{is}",
            self.among
        )
    }

    fn visit_references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        let group = &self.among;
        visit_group_references(group, ("url_var", &self.url_var), give);
        self.log_var
            .iter()
            .for_each(|var| give(&["log_var"], Reference::GroupVar { group, var }));
    }
}

/// Number of bytes at the end of a log to search for the newest election.
const LOG_TAIL_BYTES: u64 = 8 * 1024 * 1024;

/// A standby is elected within a second, and then loads the log.
const SUCCESSOR_WAIT: Duration = Duration::from_secs(30);
const SUCCESSOR_POLL: Duration = Duration::from_millis(500);

impl Probe for Leader {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match &self.after {
            Some(former) => self.wait_for_successor(context, former.as_str()).await,
            None => self.find(context).await,
        }
    }
}

impl Leader {
    async fn wait_for_successor(&self, context: &Context<'_>, former: &str) -> CheckResult {
        let end = Instant::now() + SUCCESSOR_WAIT.min(context.time_left() / 2);
        let mut others = context.hosts_of(&self.among);
        others.retain(|host| host.as_str() != former);
        loop {
            let answers = ask_schedulers(context, self, &others).await?;
            if (answers.iter()).all(|(_, answer)| *answer == VarsObservation::Refused) {
                return Ok(Report::fails("no standby runs"));
            }
            let report = self.find(context).await.unwrap_or_else(Report::unknown);
            if report.finding == Finding::Holds && Outputs::read(&report.outputs).name != former {
                return Ok(report);
            }
            if Instant::now() >= end {
                return Ok(Report::fails(format!(
                    "no standby has taken over: {}",
                    report.seen
                )));
            }
            sleep(SUCCESSOR_POLL).await;
        }
    }

    async fn find(&self, context: &Context<'_>) -> CheckResult {
        let hosts = context.hosts_of(&self.among);
        if hosts.is_empty() {
            return Err(format!("the inventory has no hosts in {}", self.among));
        }
        let vars = ask_schedulers(context, self, &hosts).await?;
        let logs = read_logs(context, self, &hosts).await;
        // If a host that is excluded as dead leads anyway, the message must name it.
        let all_hosts = context.all_hosts_of(&self.among);
        let (ballots, members) = ask_ensemble(context, self, &all_hosts).await;
        let mut observations = vec![(LeaderSource::Vars, by_vars(&vars))];
        observations.extend(ballots.map(|observation| (LeaderSource::Ballots, observation)));
        observations.extend(logs.map(|logs| (LeaderSource::Logs, by_logs(&logs))));
        // An isolated leader is not advertised, so a missing advertisement means nothing.
        let members = members
            .filter(|observation| !(self.prepared && *observation == LeaderObservation::Nobody));
        observations.extend(members.map(|observation| (LeaderSource::Members, observation)));
        let by_source = observations.iter().map(|(source, observation)| {
            format!("{source}: {}", describe_observation(observation))
        });
        let by_host = vars
            .iter()
            .map(|(host, observation)| format!("{host} says: {}", describe_vars(observation)));
        let lines: Vec<String> = by_source.chain(by_host).collect();
        let answers = lines
            .get(..observations.len())
            .unwrap_or_default()
            .join("; ");
        let report = match agreement(&without_outvoted_logs(&observations)) {
            LeaderAgreement::Agree(name) => {
                check_agreed_leader(context, self, &name, &observations, &answers).await?
            }
            LeaderAgreement::Disagree(_) => {
                Report::fails(describe_disagreement(&observations, &answers))
            }
            LeaderAgreement::None => {
                // A scheduler that gave up because it found no master keeps running, but is useless.
                let refusing: Vec<&str> = vars
                    .iter()
                    .filter(|(_, observation)| *observation == VarsObservation::Refused)
                    .map(|(host, _)| host.as_str())
                    .collect();
                let refusing = text_if(
                    !refusing.is_empty(),
                    format!("; nothing listens on {}", refusing.join(", ")),
                );
                Report::fails(format!("no scheduler leads{refusing}"))
            }
            LeaderAgreement::Unknown(why) => Report::unknown(format!("{why} ({answers})")),
        };
        Ok(report.with_details(lines))
    }
}

/// Ignores the logs if the schedulers and ZooKeeper agree on another leader: the log file may be old.
fn without_outvoted_logs(
    observations: &[(LeaderSource, LeaderObservation)],
) -> Vec<(LeaderSource, LeaderObservation)> {
    let [vars, ballots, logs] = [
        LeaderSource::Vars,
        LeaderSource::Ballots,
        LeaderSource::Logs,
    ]
    .map(|expected| {
        let entry = observations.iter().find(|(source, _)| *source == expected);
        entry.map(|(_, observation)| observation)
    });
    let is_outvoted =
        matches!(vars, Some(LeaderObservation::Leader(_))) && vars == ballots && logs != vars;
    observations
        .iter()
        .filter(|(source, _)| !(is_outvoted && *source == LeaderSource::Logs))
        .cloned()
        .collect()
}

fn join_answers(
    observations: &[(LeaderSource, LeaderObservation)],
    sources: &[LeaderSource],
) -> String {
    let matching = observations
        .iter()
        .filter(|(source, _)| sources.contains(source));
    matching
        .map(|(_, observation)| describe_observation(observation))
        .joined_or(", ", "not asked")
}

async fn check_agreed_leader(
    context: &Context<'_>,
    leader: &Leader,
    name: &str,
    observations: &[(LeaderSource, LeaderObservation)],
    answers: &str,
) -> CheckResult {
    let url = Text(required_var(context.env, &name.into(), &leader.url_var)?);
    let confirming: Vec<&LeaderSource> = observations
        .iter()
        .filter(|(_, observation)| matches!(observation, LeaderObservation::Leader(_)))
        .map(|(source, _)| source)
        .collect();
    let alone = match confirming.as_slice() {
        [only] => format!("; only {only} says so"),
        _ => String::new(),
    };
    let outputs = Outputs {
        name: name.to_owned(),
        url: url.0.clone(),
        by_vars: join_answers(observations, &[LeaderSource::Vars]),
        by_log: join_answers(observations, &[LeaderSource::Logs]),
        by_zookeeper: join_answers(
            observations,
            &[LeaderSource::Members, LeaderSource::Ballots],
        ),
    };
    if let Some(expected) = &leader.is
        && expected.as_str() != name
    {
        return Ok(Report::fails(format!(
            "{name} leads, not {expected} ({answers})"
        )));
    }
    if !leader.prepared
        && observations.contains(&(LeaderSource::Members, LeaderObservation::Nobody))
    {
        return Ok(Report::fails(format!(
            "{name} leads, but is not advertised, because it has not registered yet ({answers})"
        )));
    }
    match scheduler_client(context, &url)?.get_role_summary().await {
        Ok(_) => {
            let excluded_note = context.excluded_hosts_note();
            Ok(Report::passes(format!(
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
fn describe_disagreement(
    observations: &[(LeaderSource, LeaderObservation)],
    answers: &str,
) -> String {
    let several: Vec<LeaderSource> = observations
        .iter()
        .filter(|(_, observation)| matches!(observation, LeaderObservation::Several(_)))
        .map(|(source, _)| *source)
        .collect();
    if several.contains(&LeaderSource::Vars) {
        return format!(
            "more than one scheduler says that it leads. This is normal for some seconds after a commit, while the \
             old leader shuts down. If it does not end, the schedulers are split: {answers}"
        );
    }
    if several.contains(&LeaderSource::Members) {
        return format!(
            "more than one scheduler is advertised, which counts as none. The entry of a dead scheduler disappears \
             after some seconds, with its session: {answers}"
        );
    }
    format!("the sources do not agree: {answers}")
}

fn describe_observation(observation: &LeaderObservation) -> String {
    match observation {
        LeaderObservation::Leader(name) => name.clone(),
        LeaderObservation::NotInInventory(name) => format!("{name}, which is not in the inventory"),
        LeaderObservation::Nobody => "nobody".to_owned(),
        LeaderObservation::Several(names) => format!("several: {}", names.join(", ")),
        LeaderObservation::Unknown(why) => format!("unknown ({why})"),
    }
}

fn describe_vars(observation: &VarsObservation) -> String {
    match observation {
        VarsObservation::Answered(Ok(state)) => state.to_string(),
        VarsObservation::Answered(Err(why)) => why.to_string(),
        VarsObservation::Refused => "nothing listens".to_owned(),
        VarsObservation::NoAnswer(why) => why.clone(),
    }
}

async fn ask_schedulers(
    context: &Context<'_>,
    leader: &Leader,
    hosts: &[HostName],
) -> Result<Vec<(String, VarsObservation)>, String> {
    let mut clients = Vec::new();
    for host in hosts {
        let url = Text(required_var(context.env, host, &leader.url_var)?);
        clients.push((host.0.clone(), scheduler_client(context, &url)?));
    }
    // A scheduler that does not answer must leave time for the logs and for ZooKeeper.
    let timeout = context.time_left().mul_f32(0.4);
    let answers = clients.into_iter().map(|(host, client)| {
        tokio::spawn(async move {
            let observation = match tokio::time::timeout(timeout, client.vars()).await {
                Ok(Ok(vars)) => VarsObservation::Answered(vars.lifecycle()),
                Ok(Err(error)) if error.is_refused() => VarsObservation::Refused,
                Ok(Err(error)) => VarsObservation::NoAnswer(error.to_string()),
                Err(_) => VarsObservation::NoAnswer("no answer in time".to_owned()),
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
) -> Option<Vec<(String, Option<LogObservation>)>> {
    let var = leader.log_var.as_ref()?;
    let mut observations = Vec::new();
    for name in hosts {
        observations.push((name.0.clone(), read_log(context, name, var).await));
    }
    Some(observations)
}

/// Returns the newest election in the log of a host; `None` if the log cannot be read.
async fn read_log(context: &Context<'_>, name: &HostName, log_var: &str) -> Option<LogObservation> {
    let zone = log_source::host_zone(&context.env.inventory, name).ok()?;
    let path = rendered_var(context.env, name, log_var)?;
    let host = context.env.host(name).ok()?;
    let scan = log_lines::scan_tail(&*host, &path, zone, LOG_TAIL_BYTES, context.time_left())
        .await
        .ok()?;
    let last = scan.elections.last();
    Some(LogObservation {
        elected_at: last.and_then(|election| election.started_ms),
        ended_at: last.and_then(|election| election.ended_ms),
    })
}

async fn ask_ensemble(
    context: &Context<'_>,
    leader: &Leader,
    hosts: &[HostName],
) -> (Option<LeaderObservation>, Option<LeaderObservation>) {
    let (Some(connect), Some(path)) = (&leader.connect, &leader.path) else {
        return (None, None);
    };
    if connect.as_str().trim() == NO_ENSEMBLE {
        return (None, None);
    }
    let (mut roster, nodes) = tokio::join!(
        build_roster(context.env, hosts, &leader.url_var),
        read_candidates(context, connect.as_str(), path.as_str()),
    );
    let nodes = match nodes {
        Ok(nodes) => nodes.unwrap_or_default(),
        Err(why) => return (Some(LeaderObservation::Unknown(why)), None),
    };
    let members = advertised_member(&mut roster, &nodes).await;
    (Some(by_ballots(&nodes, &roster)), Some(members))
}

/// Returns who is advertised, after resolving unknown names.
async fn advertised_member(roster: &mut Roster, nodes: &[Znode]) -> LeaderObservation {
    let unresolved = resolve_node_names(roster, nodes, DEFAULT_ENDPOINT).await;
    match by_members(nodes, roster, DEFAULT_ENDPOINT) {
        // A name that cannot be resolved may be a scheduler of the inventory, so it does not contradict.
        LeaderObservation::NotInInventory(name)
            if unresolved.iter().any(|host| is_same_host(&name, host)) =>
        {
            LeaderObservation::Unknown(format!(
                "{name} is advertised, but {}",
                hosts::names::describe_unresolved(&name)
            ))
        }
        observation => observation,
    }
}

/// Compares two host names, ignoring their ports.
fn is_same_host(name: &str, host: &str) -> bool {
    text::units::host::split(name).0 == text::units::host::split(host).0
}
