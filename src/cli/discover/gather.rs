//! Collects everything that can be seen of a cluster, and gives every scheduler a name.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc, time::Duration};

use tokio::runtime::Runtime;

use super::{
    DiscoverArgs,
    candidate::{Candidate, machine_name},
    cluster,
    machine::FoundScheduler,
    places::{Election, KnownPlaces},
    search::Search,
};
use crate::cli::locate::Before;
use crate::discovery::{ClusterSurvey, Facts, Rank, Scheduler, of_flags, release};
use actions::client::{Client, ClientOptions};
use actions::client_options;
use aurora::{flags::Flags, vars::Vars};
use hosts::{Host, Hosts};
use runbook::inventory::{Inventory, Reach};

/// Longest silence of a scheduler.
const HTTP_MAX: Duration = Duration::from_secs(3);
/// The schedulers' default port in all packages.
pub(super) const HTTP_PORT: u16 = 8081;

const LOG_DIR_FLAG: &str = "native_log_file_path";

/// Explains an inventory of a practice cluster that is gone.
const STOPPED: &str = "this inventory is of a practice cluster that has stopped. If you started another one, type the \
    `export` line that it printed, and run this command again";

/// Collects everything that can be seen, and closes all connections.
pub(super) fn gather(
    args: &DiscoverArgs,
    before: &Before,
    known: KnownPlaces,
    election: Option<Election>,
) -> anyhow::Result<ClusterSurvey> {
    let runtime = crate::cli::runtime()?;
    let earlier = before.inventory.clone().unwrap_or_default();
    let options = quick(&earlier)?;
    let mut seen = cluster::begin(args, before);
    let (asked, ssh) = (seen.asked.clone(), seen.ssh.clone());
    let mut search = Search::new(args, &earlier, (&asked, &ssh), election);
    let searched = search.run(&runtime, known);
    let found = searched.map(|()| {
        seen.notes = search.notes();
        seen.restarted = search.restarted();
        let all = std::mem::take(&mut search.all);
        if before.inventory.is_none() {
            seen.others = only_others(&all);
        }
        seen.schedulers = runtime.block_on(name_schedulers(all, &options));
        if earlier.practice && seen.schedulers.iter().all(|one| one.flags.is_none()) {
            seen.notes.insert(0, STOPPED.to_owned());
        }
        let hosts = seen
            .schedulers
            .iter()
            .filter_map(|scheduler| host_of(&search.reached, scheduler));
        let hosts: Vec<Arc<dyn Host>> = hosts.collect();
        runtime.block_on(cluster::finish(&mut seen, &earlier, &hosts));
        seen
    });
    close(&runtime, &search.reached);
    found
}

/// Returns the names of the clusters on these machines, if nothing there belongs to the cluster that was asked for.
fn only_others(all: &[Candidate]) -> BTreeSet<String> {
    let is_this_one_there = all.iter().any(|one| {
        one.is_running()
            || !one.found.is_others_file && !one.found.facts.of("flags_file").is_empty()
    });
    if is_this_one_there {
        return BTreeSet::new();
    }
    all.iter()
        .flat_map(|one| one.found.others.iter().cloned())
        .collect()
}

fn close(runtime: &Runtime, reached: &[Hosts]) {
    runtime.block_on(async {
        for hosts in reached {
            hosts.close().await;
        }
    });
}

fn host_of(reached: &[Hosts], scheduler: &Scheduler) -> Option<Arc<dyn Host>> {
    let name = machine_name(&scheduler.reach);
    reached.iter().find_map(|hosts| hosts.get(&name))
}

/// Returns the options for calls to schedulers: those of an earlier inventory, with short time limits.
fn quick(earlier: &Inventory) -> anyhow::Result<ClientOptions> {
    let options = client_options(&earlier.api, &Hosts::new(&Inventory::default(), None))?;
    Ok(ClientOptions {
        connect_timeout: HTTP_MAX,
        read_timeout: HTTP_MAX,
        total_timeout: HTTP_MAX * 2,
        ..options
    })
}

/// Returns the name that a scheduler already has, or else the first part of its host's name.
fn short_name(one: &Candidate) -> String {
    let own = one.place.name.clone().or_else(|| one.found.name.clone());
    own.unwrap_or_else(|| {
        let host = one.place.host.as_str();
        let first = host
            .split('.')
            .next()
            .filter(|_| host.parse::<IpAddr>().is_err());
        first.unwrap_or(host).to_owned()
    })
}

/// Names every scheduler, and reads its `/vars`.
async fn name_schedulers(all: Vec<Candidate>, options: &ClientOptions) -> Vec<Scheduler> {
    let names: Vec<String> = all.iter().map(short_name).collect();
    let names = make_unique(&all, &names);
    let machines: Vec<Option<String>> = all.iter().map(|one| one.machine.clone()).collect();
    let mut schedulers = Vec::new();
    for ((at, one), name) in all.into_iter().enumerate().zip(names) {
        let own = machines.get(at).cloned().flatten();
        let shares =
            own.is_some() && machines.iter().filter(|machine| **machine == own).count() > 1;
        schedulers.push(scheduler(name, one, shares, options).await);
    }
    schedulers.sort_by(|one, other| one.name.cmp(&other.name));
    schedulers
}

fn is_double(name: &str, names: &[String]) -> bool {
    names.iter().filter(|other| *other == name).count() > 1
}

/// Makes equal names different: by the whole host name, or else by the port. An inventory needs different names.
fn make_unique(all: &[Candidate], names: &[String]) -> Vec<String> {
    let hosts: Vec<String> = all.iter().map(|one| one.place.host.clone()).collect();
    let whole: Vec<String> = names
        .iter()
        .zip(&hosts)
        .map(|(name, host)| {
            if is_double(name, names) && !is_double(host, &hosts) {
                host.clone()
            } else {
                name.clone()
            }
        })
        .collect();
    let mut different: Vec<String> = Vec::new();
    for (at, (name, one)) in whole.iter().zip(all).enumerate() {
        let mut name = name.clone();
        if is_double(&name, &whole) {
            let port = one
                .port()
                .map_or_else(|| at.to_string(), |port| port.to_string());
            name = format!("{name}-{port}");
        }
        if different.contains(&name) {
            name = format!("{name}-{at}");
        }
        different.push(name);
    }
    different
}

async fn scheduler(
    name: String,
    one: Candidate,
    shares: bool,
    options: &ClientOptions,
) -> Scheduler {
    let Candidate {
        place,
        mut reach,
        found,
        ..
    } = one;
    if let Reach::Ssh(reach) = &mut reach {
        reach.same_machine = shares;
    }
    let FoundScheduler {
        mut facts,
        mut flags,
        at,
        service,
        ahead_secs,
        practice,
        absent,
        ..
    } = found;
    let said = at.port.or(place.port);
    let host = at.host.clone().unwrap_or_else(|| place.host.clone());
    let host = if host.contains(':') {
        format!("[{host}]")
    } else {
        host
    };
    let http_at = format!("{host}:{}", said.unwrap_or(HTTP_PORT));
    // An earlier inventory may have the address of a proxy.
    let mut urls: Vec<String> = place.facts.text("api_url").into_iter().collect();
    urls.push(format!("http://{http_at}/api"));
    // If no scheduler runs, another program may listen on the port.
    let (url, answer) = if absent {
        (urls.pop().unwrap_or_default(), None)
    } else {
        answering(urls, options, flags.as_ref()).await
    };
    if let Some(vars) = &answer {
        of_vars(vars, flags.is_none(), &mut facts);
        flags = flags.or_else(|| vars.flags());
    }
    if said.is_some() || answer.is_some() {
        let from = match (&at.host, at.port) {
            (Some(_), Some(_)) => "-hostname and -http_port",
            (None, Some(_)) => "its host and -http_port",
            _ if place.port.is_some() => place.from.as_str(),
            _ => "it answers there",
        };
        let rank = if at.port.is_some() {
            Rank::Running
        } else {
            Rank::Package
        };
        facts.add("http_at", http_at.as_str(), from, rank);
        let (words, rank) = if answer.is_some() {
            ("it answers", Rank::Running)
        } else {
            ("it does not answer now", Rank::Package)
        };
        facts.add("api_url", url, words, rank);
        let words = "as http_at; change it if machines outside use another name";
        facts.add("outside_at", http_at, words, Rank::Package);
    }
    if let Some(home) = &practice {
        home.tell(&mut facts);
    }
    facts.extend(place.facts);
    Scheduler {
        name,
        reach,
        from: place.from,
        facts,
        flags,
        service,
        ahead_secs,
    }
}

/// Returns the first address at which this scheduler answers, or else the last one. `flags` are those of its process: if
/// a scheduler with another log directory answers, the address leads to another scheduler.
async fn answering(
    urls: Vec<String>,
    options: &ClientOptions,
    flags: Option<&Flags>,
) -> (String, Option<Vars>) {
    for url in &urls {
        if let Ok(client) = Client::new(url, options.clone())
            && let Ok(vars) = client.vars().await
        {
            let answered = vars.flags();
            let log_dir = answered.as_ref().and_then(|flags| flags.get(LOG_DIR_FLAG));
            if log_dir.is_none() || flags.is_none_or(|flags| flags.get(LOG_DIR_FLAG) == log_dir) {
                return (url.clone(), Some(vars));
            }
        }
    }
    (urls.last().cloned().unwrap_or_default(), None)
}

/// Adds the values from a scheduler's `/vars`. Adds its flags only if its command line was not seen.
fn of_vars(vars: &Vars, with_flags: bool, facts: &mut Facts) {
    if let Some(release) = vars.build_version().and_then(|text| release(&text)) {
        facts.add("version", release, "its build, in /vars", Rank::Running);
    }
    if let (true, Some(flags)) = (with_flags, vars.flags()) {
        facts.extend(of_flags(
            &flags,
            "running command line in /vars",
            Rank::Running,
        ));
        if let Some(user) = vars.text("jvm_prop_user.name") {
            facts.add("scheduler_user", user, "user.name in /vars", Rank::Running);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::places::Place;
    use super::*;
    use runbook::inventory::SshReach;

    fn one(host: &str, port: u16) -> Candidate {
        let reach = Reach::Ssh(SshReach {
            to: host.to_owned(),
            port: None,
            sudo: None,
            same_machine: true,
        });
        let place = Place {
            host: host.to_owned(),
            port: Some(port),
            only: false,
            reach: reach.clone(),
            name: None,
            from: String::new(),
            facts: Facts::default(),
        };
        Candidate {
            place,
            reach,
            found: FoundScheduler::default(),
            machine: None,
        }
    }

    #[test]
    fn every_scheduler_gets_a_name_of_its_own() {
        for (hosts, names) in [
            (["aurora.one", "aurora.two"], ["aurora.one", "aurora.two"]),
            (["s1.one", "s2.one"], ["s1", "s2"]),
            (["s1.one", "s1.one"], ["s1-8081", "s1-8081-1"]),
        ] {
            let all = hosts.map(|host| one(host, 8081));
            let short = hosts.map(|host| host.split('.').next().unwrap().to_owned());
            assert_eq!(make_unique(&all, &short), names);
        }
    }
}
