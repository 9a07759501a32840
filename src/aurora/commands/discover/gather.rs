//! Collects everything that can be seen of a cluster, and gives every scheduler a name.

use std::{net::IpAddr, time::Duration};

use super::{
    candidate::{Candidate, machine_name},
    cluster,
    places::{ElectionAddress, KnownPlaces},
    search::SchedulerSearch,
};
use crate::{
    aurora_commands::{
        known_cluster::KnownCluster,
        survey::{
            ClusterSurvey, DiscoveredFacts, SourceRank, SurveyedScheduler, facts_from_flags,
            normalize_release,
        },
    },
    discover::{DiscoverArgs, is_safe_host_name},
};
use aurora::{flags::Flags, vars::Vars};
use aurora_kinds::{
    client::{ClientOptions, SchedulerClient},
    client_options,
};
use driver::runtime;
use hosts::{Hosts, PortState};
use runbook::inventory::{Inventory, Reach};
use text::units::host::{self, HostPort};

/// Longest silence of a scheduler.
const HTTP_TIMEOUT: Duration = Duration::from_secs(3);
/// The schedulers' default port in all packages.
pub(super) const HTTP_PORT: u16 = 8081;

const LOG_DIR_FLAG: &str = "native_log_file_path";

/// Explains an inventory of a practice cluster that is gone.
const PRACTICE_STOPPED: &str = "this inventory is of a practice cluster that has stopped. If you started another one, type the \
    `export` line that it printed, and run this command again";

/// Collects everything that can be seen, and closes all connections.
pub(super) fn gather(
    args: &DiscoverArgs,
    before: &KnownCluster,
    known: KnownPlaces,
    election: Option<ElectionAddress>,
) -> anyhow::Result<ClusterSurvey> {
    let mut connections = Vec::new();
    let survey = gather_over(args, before, known, election, &mut connections);
    connections.iter().try_for_each(driver::connect::close)?;
    survey
}

/// The same, but it adds to these connections, and leaves them open.
pub(super) fn gather_over(
    args: &DiscoverArgs,
    before: &KnownCluster,
    known: KnownPlaces,
    election: Option<ElectionAddress>,
    connections: &mut Vec<Hosts>,
) -> anyhow::Result<ClusterSurvey> {
    let runtime = runtime()?;
    let survey = cluster::begin_survey(args, before);
    let options = ClientOptions {
        connect_timeout: HTTP_TIMEOUT,
        read_timeout: HTTP_TIMEOUT,
        total_timeout: HTTP_TIMEOUT * 2,
        ..client_options(
            &survey.earlier.api,
            &Hosts::new(&Inventory::default(), None),
        )?
    };
    let mut search = SchedulerSearch::new(args, survey, election);
    search.connections = std::mem::take(connections);
    let result = search.run(&runtime, known);
    if result.is_ok() {
        runtime.block_on(complete_survey(&mut search, before, &options));
    }
    *connections = search.connections;
    result.map(|()| search.survey)
}

/// Adds the schedulers that were found, and the values that they lead to.
async fn complete_survey(
    search: &mut SchedulerSearch,
    before: &KnownCluster,
    options: &ClientOptions,
) {
    search.survey.notes = search.notes();
    search.survey.stopped_notes = search.stopped_notes();
    search.survey.sudo_problems = search.sudo_problems();
    search.survey.restarted = search.restarted();
    let (survey, candidates) = (&mut search.survey, std::mem::take(&mut search.candidates));
    // Nothing on these machines belongs to the cluster that was asked for.
    if before.inventory.is_none()
        && !candidates
            .iter()
            .any(|candidate| candidate.is_running() || candidate.scheduler.has_own_file)
    {
        survey.other_clusters = candidates
            .iter()
            .flat_map(|candidate| candidate.scheduler.other_clusters.clone())
            .collect();
    }
    survey.likely_manager = candidates
        .iter()
        .find_map(|candidate| candidate.scheduler.likely_manager);
    let (names, is_alone) = (unique_names(&candidates), candidates.len() == 1);
    let machines: Vec<String> = candidates
        .iter()
        .filter_map(|candidate| candidate.machine_id.clone())
        .collect();
    for (mut candidate, name) in candidates.into_iter().zip(names) {
        if let Reach::Ssh(ssh) = &mut candidate.place.reach {
            ssh.same_machine = candidate
                .machine_id
                .as_ref()
                .is_some_and(|own| is_duplicate(own, &machines));
        }
        if survey.is_remote {
            choose_address(survey, &search.connections, &mut candidate, is_alone).await;
        }
        survey
            .schedulers
            .push(survey_scheduler(name, candidate, options).await);
    }
    survey
        .schedulers
        .sort_by(|candidate, other| candidate.name.cmp(&other.name));
    if survey.earlier.practice && survey.running_flags().is_empty() {
        survey.notes.insert(0, PRACTICE_STOPPED.to_owned());
    }
    let mut hosts = Vec::new();
    for scheduler in &survey.schedulers {
        let name = machine_name(&scheduler.reach);
        hosts.extend(search.connections.iter().find_map(|hosts| hosts.get(&name)));
    }
    cluster::finish_survey(survey, &hosts, &search.connections).await;
}

/// Gives a scheduler an address that its own host knows, and that leads to no other scheduler.
async fn choose_address(
    survey: &mut ClusterSurvey,
    connections: &[Hosts],
    candidate: &mut Candidate,
    is_alone: bool,
) {
    let (port, machine) = (
        candidate.port().unwrap_or(HTTP_PORT),
        machine_name(&candidate.place.reach),
    );
    let (login_host, at) = (&candidate.place.host, &mut candidate.scheduler.address);
    let is_called_localhost = at.host.as_deref().is_some_and(host::is_loopback);
    if candidate.place.facts.text("api_url").is_some() {
        return;
    }
    if at.is_on_loopback || is_called_localhost {
        let other = at
            .host
            .take_if(|name| !(is_called_localhost && is_alone || host::is_same(name, login_host)));
        // ZooKeeper then has another name than the inventory. Without -hostname, it is the machine's own.
        let advertised = match (
            other,
            connections.iter().find_map(|hosts| hosts.get(&machine)),
        ) {
            _ if is_called_localhost || at.host.is_some() => None,
            (None, Some(machine)) => first_address(&*machine).await,
            (other, _) => other,
        };
        if let Some(name) = advertised {
            candidate.scheduler.facts.observe(
                "advertised",
                name.as_str(),
                "-hostname, or the machine's address",
            );
        }
        let host = at.host.clone().unwrap_or(login_host.clone());
        super::loopback::add(survey, connections, vec![HostPort { host, port }]);
    } else if at.host.is_none()
        && let Some(machine) = connections.iter().find_map(|hosts| hosts.get(&machine))
        // The name may exist only in the engineer's ssh configuration.
        && let PortState::Unknown(_) = machine.probe_port(&format!("{login_host}:{port}"), HTTP_TIMEOUT).await
        && let Ok(identity) = machine.identity().await
    {
        let address = first_address(&*machine).await;
        for name in [identity.host_name.as_str()]
            .into_iter()
            .chain(address.as_deref())
        {
            if is_safe_host_name(name)
                && !matches!(
                    machine
                        .probe_port(&format!("{name}:{port}"), HTTP_TIMEOUT)
                        .await,
                    PortState::Unknown(_)
                )
            {
                return name.clone_into(&mut candidate.place.host);
            }
        }
    }
}

async fn first_address(machine: &dyn hosts::Host) -> Option<String> {
    let addresses = crate::discover::connect::command_stdout(machine, &["hostname", "-I"])
        .await
        .unwrap_or_default();
    addresses
        .split_whitespace()
        .next()
        .filter(|address| is_safe_host_name(address))
        .map(str::to_owned)
}

/// Returns the name that a scheduler already has, or else the first part of its host's name.
fn short_name(candidate: &Candidate) -> String {
    let host = &candidate.place.host;
    let short = match host.split_once('.') {
        Some((first, _)) if host.parse::<IpAddr>().is_err() => first,
        _ => host,
    };
    candidate
        .place
        .name
        .clone()
        .or(candidate.scheduler.practice_name())
        .unwrap_or(short.to_owned())
}

fn is_duplicate(name: &str, names: &[String]) -> bool {
    names.iter().filter(|other| *other == name).count() > 1
}

/// Names every scheduler. Equal short names are made different: by the whole host name, or else by the port.
fn unique_names(candidates: &[Candidate]) -> Vec<String> {
    let names: Vec<String> = candidates.iter().map(short_name).collect();
    let hosts: Vec<String> = candidates
        .iter()
        .map(|candidate| candidate.place.host.clone())
        .collect();
    let mut qualified = names.clone();
    for (name, host) in qualified.iter_mut().zip(&hosts) {
        if is_duplicate(name, &names) && !is_duplicate(host, &hosts) {
            name.clone_from(host);
        }
    }
    let mut unique = Vec::new();
    for (index, (mut name, candidate)) in qualified.iter().cloned().zip(candidates).enumerate() {
        if is_duplicate(&name, &qualified) {
            name = format!("{name}-{}", candidate.port().map_or(index, usize::from));
        }
        if unique.contains(&name) {
            name = format!("{name}-{index}");
        }
        unique.push(name);
    }
    unique
}

/// Reads a scheduler's `/vars`, and adds its addresses.
async fn survey_scheduler(
    name: String,
    candidate: Candidate,
    options: &ClientOptions,
) -> SurveyedScheduler {
    let port = candidate.port();
    let Candidate {
        place,
        scheduler: mut found,
        machine_id,
    } = candidate;
    let (facts, at) = (&mut found.facts, &found.address);
    let mut host = at.host.clone().unwrap_or(place.host);
    if host.contains(':') {
        host = format!("[{host}]");
    }
    let http_at = format!("{host}:{}", port.unwrap_or(HTTP_PORT));
    let own_url = format!("http://{http_at}/api");
    let mut answered = None;
    // If no scheduler runs, another program may listen on the port.
    if !found.absent {
        // An earlier inventory may have the address of a proxy.
        for url in place
            .facts
            .text("api_url")
            .into_iter()
            .chain([own_url.clone()])
        {
            if let Some(vars) = fetch_vars(&url, options, found.flags.as_ref()).await {
                add_vars(&vars, facts, &mut found.flags);
                answered = Some(url);
                break;
            }
        }
    }
    if let Some(variable) = &found.guessed_address
        && answered.is_none()
    {
        let why = format!(
            "the start script takes it from ${variable}, whose setting Firstlight cannot read"
        );
        for (name, value) in [
            ("http_at", &http_at),
            ("outside_at", &http_at),
            ("api_url", &own_url),
        ] {
            facts.add_guess(name, value, &why);
        }
    } else if port.is_some() || answered.is_some() {
        let address = http_at.as_str();
        let rank = if found.pid.is_some() {
            SourceRank::Running
        } else {
            SourceRank::File
        };
        match (&at.host, at.port) {
            (Some(_), Some(_)) => facts.add("http_at", address, "-hostname and -http_port", rank),
            (None, Some(_)) => facts.add("http_at", address, "its host and -http_port", rank),
            _ if port.is_some() => facts.assume("http_at", address, &place.source),
            _ => facts.assume("http_at", address, "it answers there"),
        }
        match answered {
            Some(url) => facts.observe("api_url", url, "it answers"),
            None => facts.assume("api_url", own_url, "it does not answer now"),
        }
        facts.assume(
            "outside_at",
            address,
            "as http_at; change it if machines outside use another name",
        );
    }
    if let Some(home) = &found.practice {
        home.add_facts(facts);
    }
    facts.extend(place.facts);
    SurveyedScheduler {
        name,
        http_host: host,
        was_read: machine_id.is_some(),
        reach: place.reach,
        source: place.source,
        facts: found.facts,
        flags: found.flags,
        service: found.service,
        clock_ahead_secs: found.clock_ahead_secs,
    }
}

/// Returns a scheduler's `/vars`, if it answers at this address. `flags` are those of its process: if a scheduler with
/// another log directory answers, the address leads to another scheduler.
async fn fetch_vars(url: &str, options: &ClientOptions, flags: Option<&Flags>) -> Option<Vars> {
    let vars = SchedulerClient::new(url, options.clone())
        .ok()?
        .vars()
        .await
        .ok()?;
    let answered = vars.flags();
    let log_dir = answered.as_ref().and_then(|flags| flags.get(LOG_DIR_FLAG));
    (log_dir.is_none() || flags.is_none_or(|flags| flags.get(LOG_DIR_FLAG) == log_dir))
        .then_some(vars)
}

/// Adds the values from a scheduler's `/vars`. Takes its flags only if its command line was not seen.
fn add_vars(vars: &Vars, facts: &mut DiscoveredFacts, flags: &mut Option<Flags>) {
    if let Some(release) = vars.release().as_deref().and_then(normalize_release) {
        facts.observe("version", release, "its build, in /vars");
    }
    if flags.is_none()
        && let Some(exported) = vars.flags()
    {
        facts.extend(facts_from_flags(
            &exported,
            "running command line in /vars",
            SourceRank::Running,
        ));
        if let Some(user) = vars.text("jvm_prop_user.name") {
            facts.observe("scheduler_user", user, "user.name in /vars");
        }
        *flags = Some(exported);
    }
}

#[cfg(test)]
mod tests {
    use super::super::{machine::FoundScheduler, places::PossibleHost};
    use super::*;

    fn candidate(host: &str, port: u16) -> Candidate {
        let place = PossibleHost {
            port: Some(port),
            ..PossibleHost::new(host, Reach::Local, "")
        };
        Candidate {
            place,
            scheduler: FoundScheduler::default(),
            machine_id: None,
        }
    }

    #[test]
    fn every_scheduler_gets_a_unique_name() {
        for (hosts, names) in [
            (["aurora.one", "aurora.two"], ["aurora.one", "aurora.two"]),
            (["s1.one", "s2.one"], ["s1", "s2"]),
            (["s1.one", "s1.one"], ["s1-8081", "s1-8081-1"]),
        ] {
            let all = hosts.map(|host| candidate(host, 8081));
            assert_eq!(unique_names(&all), names);
        }
    }
}
