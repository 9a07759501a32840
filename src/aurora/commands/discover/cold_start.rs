//! `start --host` for Aurora. It reads the cluster's name from the flags, and assumes what a later check can test.

use std::collections::BTreeSet;

use anyhow::Result;

use super::{
    cluster, gather,
    places::{self, KnownPlaces},
    search::SchedulerSearch,
};
use crate::{
    aurora_commands::{
        Aurora,
        known_cluster::KnownCluster,
        survey::{ClusterSurvey, draft_inventory, shown_variables},
    },
    discover::{
        DiscoverArgs,
        cold_start::{ColdStart, FoundSite, SiteSearch},
        connect::split_host_port,
        draft::Variable,
    },
};
use driver::exit::bad_input;
use runbook::inventory::{Reach, UNSEEN};
use text::words::count;

impl ColdStart for Aurora {
    fn title(&self) -> &'static str {
        "Aurora"
    }

    fn runbook(&self) -> &'static str {
        "aurora-restore-from-backup"
    }

    fn variables(&self) -> Vec<Variable> {
        shown_variables()
    }

    fn is_installed(&self, search: &mut SiteSearch) -> Result<bool> {
        Ok(cluster_names(search)?.is_some())
    }

    fn search(&self, search: &mut SiteSearch) -> Result<FoundSite> {
        let (mut args, known) = arguments(search)?;
        let names = cluster_names(search)?.unwrap_or_default();
        if args.cluster.is_empty() {
            args.cluster = names
                .first()
                .filter(|_| names.len() == 1)
                .map_or(UNSEEN, String::as_str)
                .to_owned();
        }
        let mut survey = gather::gather_over(
            &args,
            &KnownCluster::default(),
            known,
            None,
            &mut search.connections,
        )?;
        if names.len() > 1 || names.first().is_some_and(|name| *name != args.cluster) {
            survey.notes.insert(
                0,
                format!(
                    "the schedulers there call their cluster {}",
                    Vec::from_iter(names).join(" and ")
                ),
            );
        }
        // The page says these things in its own words.
        survey.other_clusters.clear();
        survey.stopped_notes.clear();
        survey.is_on_page = true;
        if search.has_all_hosts {
            keep_only(&search.hosts, &mut survey);
        }
        let doubt = survey.schedulers.iter().find_map(|scheduler| {
            let has_sign = scheduler.flags.is_some()
                || scheduler.service.is_some()
                || ["flags_file", "log_dir"]
                    .iter()
                    .any(|name| scheduler.facts.text(name).is_some());
            match (scheduler.was_read, has_sign) {
                (false, _) => Some(format!("{} could not be read.", scheduler.name)),
                (true, false) => Some(format!(
                    "No scheduler was recognised on {}.",
                    scheduler.name
                )),
                (true, true) => None,
            }
        });
        assume_the_rest(&mut survey);
        let (found, running) = (survey.schedulers.len(), survey.running_flags().len());
        let quorum: usize = survey
            .value("quorum")
            .and_then(|quorum| quorum.parse().ok())
            .unwrap_or(1);
        let expected = logs::replog::group_size(quorum);
        let sudo_problems = std::mem::take(&mut survey.sudo_problems);
        Ok(FoundSite {
            sudo_problems,
            draft: draft_inventory(&survey),
            hosts: survey
                .schedulers
                .iter()
                .map(|scheduler| scheduler.reach.clone())
                .collect(),
            summary: format!(
                "{}, {running} seen running",
                count(found as u64, "scheduler")
            ),
            is_empty: !survey.schedulers.iter().any(|scheduler| scheduler.was_read),
            lacks_hosts: doubt.or((found < expected).then(|| {
                format!("There must be {expected} schedulers, and ZooKeeper lists no stopped one.")
            })),
        })
    }
}

/// Drops the hosts that only ZooKeeper has named.
fn keep_only(hosts: &[String], survey: &mut ClusterSurvey) {
    let is_listed = |reach: &Reach| match reach {
        Reach::Local => true,
        Reach::Ssh(ssh) => hosts
            .iter()
            .any(|place| ssh.to.rsplit('@').next() == Some(split_host_port(place).0)),
    };
    for other in survey
        .schedulers
        .extract_if(.., |scheduler| !is_listed(&scheduler.reach))
    {
        survey.notes.push(format!(
            "ZooKeeper also names {}, which is not among your hosts",
            other.name
        ));
    }
}

fn arguments(search: &SiteSearch) -> Result<(DiscoverArgs, KnownPlaces)> {
    let args = DiscoverArgs {
        scheduler: search.hosts.clone(),
        ..search.args.clone()
    };
    let known = places::known_places(&args, &KnownCluster::default()).map_err(bad_input)?;
    Ok((args, known))
}

/// Returns each `-cluster_name` on the named hosts; `None` if there is no sign of a scheduler.
fn cluster_names(site: &mut SiteSearch) -> Result<Option<BTreeSet<String>>> {
    let (mut args, known) = arguments(site)?;
    args.cluster.clear();
    let mut search = SchedulerSearch::new(
        &args,
        cluster::begin_survey(&args, &KnownCluster::default()),
        None,
    );
    search.connections.clone_from(&site.connections);
    let runtime = driver::runtime()?;
    for place in known.named {
        // Each dead host costs many seconds.
        if search
            .candidates
            .iter()
            .all(|candidate| candidate.scheduler.cluster_name.is_none())
        {
            search.search_only(&runtime, vec![place])?;
        }
    }
    site.connections = search.connections;
    let (mut names, mut is_installed) = (BTreeSet::new(), false);
    for found in search
        .candidates
        .into_iter()
        .map(|candidate| candidate.scheduler)
    {
        is_installed |= found.has_container
            || found.service.is_some()
            || ["flags_file", "log_dir"]
                .iter()
                .any(|name| found.facts.text(name).is_some());
        // A port or a flags file says which of several schedulers on a machine is meant.
        let is_meant = found.has_own_file || args.flags_file.is_some();
        names.extend(
            found
                .other_clusters
                .into_iter()
                .filter(|_| !is_meant)
                .chain(found.cluster_name),
        );
    }
    Ok((is_installed || !names.is_empty()).then_some(names))
}

/// A host that was not read is taken to be like the others. The session compares each value with its flags.
fn assume_the_rest(survey: &mut ClusterSurvey) {
    let model = survey
        .schedulers
        .iter()
        .find(|scheduler| {
            scheduler.facts.text("log_dir").is_some() || scheduler.facts.guess("log_dir").is_some()
        })
        .cloned();
    let port = model
        .as_ref()
        .and_then(|model| split_host_port(&model.facts.text("http_at")?).1)
        .unwrap_or(gather::HTTP_PORT);
    for scheduler in &mut survey.schedulers {
        let (address, from) = (
            format!("{}:{port}", scheduler.http_host),
            "no flag was read",
        );
        let mut assumed = vec![
            ("api_url", format!("http://{address}/api")),
            ("outside_at", address.clone()),
            ("http_at", address),
        ];
        if let Some(model) = model.as_ref().filter(|_| !scheduler.was_read) {
            assumed.extend(
                [
                    "flags_file",
                    "flags_form",
                    "log_dir",
                    "backup_dir",
                    "log_file",
                    "mesos_log",
                    "timezone",
                ]
                .into_iter()
                .filter_map(|name| Some((name, model.facts.text(name)?))),
            );
            if let (Reach::Ssh(own), Reach::Ssh(other)) = (&mut scheduler.reach, &model.reach) {
                own.sudo.clone_from(&other.sudo);
            }
            survey.notes.push(format!(
                "{} gets the values of {}. If its name is wrong, correct `hosts`",
                scheduler.name, model.name
            ));
        }
        for (name, value) in assumed {
            if scheduler.facts.get(name).is_empty() {
                scheduler.facts.assume(name, value, from);
            }
        }
    }
    survey.facts.assume(
        "prepared_master_address",
        "zk://localhost:1111/mesos/master",
        "from Aurora's guide; it is tested before the stop",
    );
}
