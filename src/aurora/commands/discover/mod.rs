//! `discover` for Aurora: finds the schedulers, and asks for what could not be seen.

mod ask;
mod candidate;
mod cluster;
mod cold_start;
mod containers;
mod cut_line;
mod facts_script;
mod flags_file;
mod gather;
mod installation;
mod loopback;
mod machine;
mod places;
mod practice;
mod search;
mod start_files;
mod trust;

use super::survey::{ClusterSurvey, draft_inventory};
use crate::discover::{DiscoverArgs, not_found_error, write};
use driver::{
    exit::{Exit, bad_input},
    run::has_terminal,
};
use runbook::inventory::Reach;

pub fn discover(args: &DiscoverArgs) -> anyhow::Result<Exit> {
    let before = super::known_cluster::known_cluster(&args.cluster)?;
    let known = places::known_places(args, &before).map_err(bad_input)?;
    let election = places::election_address(args, &before);
    if known.named.is_empty() && known.listed.is_none() && election.is_none() {
        return Err(bad_input(format!(
            "unknown cluster {}: {}. Name its ZooKeeper with --zookeeper host:port,host:port, or each of its schedulers \
             with --scheduler HOST",
            args.cluster,
            before.searched.join("; ")
        )));
    }
    let mut answers = ask::Answers::new(args.flags_file.clone());
    let survey = loop {
        let args = &DiscoverArgs {
            flags_file: answers.flags_file(),
            ..args.clone()
        };
        let mut survey = gather::gather(args, &before, known.clone(), election.clone())?;
        if survey.schedulers.is_empty() {
            return Err(no_scheduler_error(&args.cluster, &survey));
        }
        if !has_terminal() {
            // An inventory without them would look complete.
            if let Some(why) = survey.restart_note() {
                return Err(not_found_error(format!("{why}. No inventory was written")));
            }
            break survey;
        }
        // Before anyone enters the values of another cluster.
        if let Some(why) = survey.wrong_name_note() {
            tell!("\nfirstlight: {why}");
        }
        if answers.complete(&mut survey)? {
            break survey;
        }
    };
    let local: Vec<&str> = survey
        .schedulers
        .iter()
        .filter(|scheduler| scheduler.reach == Reach::Local)
        .map(|scheduler| scheduler.name.as_str())
        .collect();
    if args.ssh_config.is_some() && !local.is_empty() {
        tell!(
            "firstlight: ssh is not used for the schedulers on this machine: {}. To use it, change their `reach` in the inventory",
            local.join(", ")
        );
    }
    write::write(
        args,
        before.file.as_ref(),
        before.is_replaced,
        &draft_inventory(&survey),
    )
}

fn no_scheduler_error(cluster: &str, survey: &ClusterSurvey) -> anyhow::Error {
    let mut reasons = survey.problems().join("; ");
    if reasons.is_empty() {
        reasons.push_str("ZooKeeper has none");
    }
    not_found_error(format!(
        "found no scheduler of {cluster}: {reasons}. Name their hosts with --scheduler"
    ))
}
