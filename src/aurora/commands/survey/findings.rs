//! Describes problems of a discovered cluster: hosts that disagree, wrong clocks, missing schedulers.

use std::collections::BTreeMap;

use super::{
    draft::ClusterSurvey,
    fact::ChosenValue,
    flags::{describe_flag_differences, is_prepared},
    variables::{CLUSTER_VARIABLES, HOST_VARIABLES},
};
use crate::discover::machine_facts::{CLOCK_SECS_MAX, describe_clock_offset};
use runbook::inventory::scalar_text;

/// Host variables that normally have the same value on all hosts.
const USUALLY_EQUAL_VARS: [&str; 5] = [
    "flags_file",
    "log_dir",
    "backup_dir",
    "log_file",
    "timezone",
];

/// Returns all problems.
pub(super) fn collect(survey: &ClusterSurvey) -> Vec<String> {
    let mut findings = Vec::from_iter(survey.wrong_name_note());
    findings.extend(survey.problems());
    let (name, _) = survey.cluster_name();
    if name != survey.requested_name {
        findings.push(format!(
            "its schedulers call the cluster {name}, not {}: this inventory uses {name}",
            survey.requested_name
        ));
    }
    for (name, _) in CLUSTER_VARIABLES {
        findings.extend(describe_disagreement(
            name,
            survey.choose_value(name),
            "but",
        ));
    }
    for (name, _) in HOST_VARIABLES {
        for scheduler in &survey.schedulers {
            let subject = format!("{}: {name}", scheduler.name);
            findings.extend(describe_disagreement(
                &subject,
                scheduler.facts.choose_value(name),
                "but it",
            ));
        }
    }
    findings.extend(describe_flag_differences(&survey.running_flags()));
    for scheduler in &survey.schedulers {
        let name = &scheduler.name;
        if let Some(flags) = &scheduler.flags {
            if is_prepared(flags) {
                findings.push(format!("{name} is isolated from Mesos: its master address is not the real one, and is ignored"));
            }
            if flags
                .get("mesos_master_address")
                .unwrap_or_default()
                .contains('@')
            {
                findings.push(format!(
                    "the master address of {name} contains a password, and is not copied"
                ));
            }
        }
        let ahead = scheduler.clock_ahead_secs.unwrap_or(0);
        if ahead.abs() > CLOCK_SECS_MAX {
            findings.push(format!(
                "the clock of {name} is {}",
                describe_clock_offset(ahead)
            ));
        }
        for refusal in &scheduler.facts.refused {
            findings.push(format!("{name}: {refusal}"));
        }
    }
    findings.extend_from_slice(&survey.facts.refused);
    // In a practice cluster, paths always differ.
    if !survey.practice {
        findings.extend(
            USUALLY_EQUAL_VARS
                .iter()
                .filter_map(|name| describe_host_difference(survey, name)),
        );
    }
    if let Some((first, service)) = survey.service() {
        for scheduler in &survey.schedulers {
            if scheduler
                .service
                .as_ref()
                .is_some_and(|other| !service.has_same_manager(other))
            {
                let name = &scheduler.name;
                findings.push(format!("{name} and {first} have different service managers, and an inventory can name only one: it names that of {first}"));
            }
        }
    }
    findings.extend(check_scheduler_count(survey));
    findings
}

fn describe_disagreement(subject: &str, chosen: Option<ChosenValue>, but: &str) -> Option<String> {
    let ChosenValue {
        value,
        source: from,
        contradictions: against,
        ..
    } = chosen?;
    let (value, others) = (scalar_text(&value), against.join("; "));
    (!against.is_empty()).then(|| format!("{subject} is {value} by {from}, {but} {others}"))
}

/// Reports a variable that differs between hosts.
fn describe_host_difference(survey: &ClusterSurvey, name: &str) -> Option<String> {
    let mut values: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for scheduler in &survey.schedulers {
        if let Some(value) = scheduler.facts.text(name) {
            values.entry(value).or_default().push(&scheduler.name);
        }
    }
    let parts: Vec<_> = values
        .iter()
        .map(|(value, hosts)| format!("{value} on {}", hosts.join(", ")))
        .collect();
    (parts.len() > 1).then(|| format!("{name} differs: {}", parts.join("; ")))
}

/// Compares the number of schedulers with the quorum: a quorum of q belongs to 2q-1 schedulers. A missing one would
/// keep running during a restore.
fn check_scheduler_count(survey: &ClusterSurvey) -> Option<String> {
    let quorum: usize = survey.value("quorum")?.parse().ok()?;
    let expected = quorum.checked_mul(2)?.checked_sub(1)?;
    let found = survey.schedulers.len();
    let advice = if found < expected && survey.is_on_page {
        "a missing one could keep running while the log is replaced"
    } else if found < expected {
        "if one is restarting, run the same command again. Name any other one with --scheduler, because a missing one would keep running while the log is replaced"
    } else {
        "with more replicas than that, two halves of the cluster could both write"
    };
    (found != expected && survey.restarted.is_empty()).then(|| {
        format!(
            "a quorum of {quorum} belongs to {expected} schedulers, but Firstlight found {found}: {advice}"
        )
    })
}
