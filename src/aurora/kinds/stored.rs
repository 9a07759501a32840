//! Aurora's part of the door for stored events: adds what earlier releases did not write to the outputs of its kinds.

use std::{cmp::Reverse, collections::BTreeMap};

use crate::{
    log::replica::Replica,
    losses::sentences::lost_besides_tasks,
    outputs::{
        CostRows, CountedJob, CountedTasks, ImpactOutputs, KilledJob, LossTotals, OutcomeOutputs,
        PredictedKills,
    },
    tasks::{impact::Impact, outcome::Outcome, unknown_tasks::UnknownTasks},
};
use actions::prelude::*;
use aurora::snapshot::UnknownStores;
use runbook::{kind::Kind, stored::OldOutputs};
use serde_json::{Map, json};

runbook::kind::register! { OldOutputs(complete) }

fn complete(kind: &Kind, outputs: &mut Value, prediction: Option<&Value>) {
    if kind.get::<Impact>().is_some() {
        add_killed_jobs(outputs);
        add_predicted_totals(outputs);
        add_rows(outputs);
    } else if kind.get::<UnknownTasks>().is_some() {
        add_predicted_totals(outputs);
    } else if kind.get::<Outcome>().is_some() {
        add_lost_jobs(outputs, prediction);
    } else if kind.get::<Replica>().is_some() {
        add_unknown_stores(outputs);
    }
}

/// Returns the members of outputs that lack this one.
fn lacking<'a>(outputs: &'a mut Value, member: &str) -> Option<&'a mut Map<String, Value>> {
    outputs
        .as_object_mut()
        .filter(|members| !members.contains_key(member))
}

/// Adds a member, unless the outputs have it.
fn add(outputs: &mut Value, member: &str, value: Value) {
    if let Some(members) = lacking(outputs, member) {
        members.insert(member.to_owned(), value);
    }
}

/// The first release listed all affected jobs, and not those with kills.
fn add_killed_jobs(outputs: &mut Value) {
    if lacking(outputs, "killed_jobs").is_none() {
        return;
    }
    let affected = ImpactOutputs::read(outputs).jobs.into_iter();
    let killed: Vec<KilledJob> = affected
        .filter(|job| job.kills > 0)
        .map(|job| KilledJob {
            job: job.job,
            after: None,
            kills: job.kills,
            killed: job.kills,
            later: 0,
            first: job.kills,
            owners: job.owners,
        })
        .collect();
    add(outputs, "killed_jobs", killed.to_json());
}

/// Up to 0.4.0, there were no totals.
fn add_predicted_totals(outputs: &mut Value) {
    if lacking(outputs, "totals").is_none() {
        return;
    }
    let killed = PredictedKills::read(outputs).killed_jobs;
    let with_kills = killed.iter().filter(|job| job.kills > 0);
    let jobs: Vec<CountedJob> = with_kills.map(CountedJob::from).collect();
    if !jobs.is_empty() {
        add(outputs, "totals", LossTotals::of(&jobs).to_json());
    }
}

/// Up to 0.6.0, there were only the long sentences.
fn add_rows(outputs: &mut Value) {
    if lacking(outputs, "rows").is_none() {
        return;
    }
    let prediction = ImpactOutputs::read(outputs);
    let rows = CostRows {
        loses: lost_besides_tasks(&prediction),
        resumes: prediction.goes_on.trim().trim_end_matches('.').to_owned(),
        ..CostRows::default()
    };
    add(outputs, "rows", rows.to_json());
}

/// Up to 0.4.0, there were no totals. The first release had only the ids of the tasks.
fn add_lost_jobs(outputs: &mut Value, prediction: Option<&Value>) {
    if lacking(outputs, "totals").is_none() {
        return;
    }
    let Some(mut counted) = OutcomeOutputs::read(outputs).counted else {
        return;
    };
    if lacking(outputs, "lost_jobs").is_some() {
        let prediction = prediction.map_or_default(ImpactOutputs::read);
        counted.lost_jobs = jobs_by_id(&counted, &prediction);
        add(outputs, "lost_jobs", counted.lost_jobs.to_json());
    }
    add(
        outputs,
        "totals",
        LossTotals::of(&counted.lost_jobs).to_json(),
    );
}

/// The jobs and the owners of the lost tasks are in the prediction.
fn jobs_by_id(counted: &CountedTasks, prediction: &ImpactOutputs) -> Vec<CountedJob> {
    let mut by_job = BTreeMap::new();
    for task in &counted.lost {
        let mut matching = prediction.jobs.iter().collect::<Vec<_>>();
        matching.retain(|job| is_task_of_job(task, &job.job));
        let name = if let [only] = matching[..] {
            &only.job
        } else {
            task
        };
        let job = by_job.entry(name).or_insert_with(|| CountedJob {
            job: name.clone(),
            owners: matching.last().map_or_default(|job| job.owners.clone()),
            ..CountedJob::default()
        });
        job.tasks += 1;
    }
    let mut jobs: Vec<_> = by_job.into_values().collect();
    jobs.sort_by_key(|job| Reverse(job.tasks));
    jobs
}

/// True if a task's id is one of this job: role, environment, name, instance and a unique part.
fn is_task_of_job(task: &str, job: &str) -> bool {
    let rest = task.strip_prefix(&(aurora::mesos::state::job_in_task_id(job) + "-"));
    rest.and_then(|rest| rest.split_once('-'))
        .is_some_and(|(instance, _)| {
            !instance.is_empty() && instance.bytes().all(|byte| byte.is_ascii_digit())
        })
}

/// Up to 0.6.0, an incomplete state did not say which of its stores are unknown.
fn add_unknown_stores(outputs: &mut Value) {
    if let Some(held) = outputs.pointer_mut("/summary/content/held")
        && held.get("complete") == Some(&Value::Bool(false))
    {
        add(held, "unknown", json!(UnknownStores::all()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_store_of_an_old_incomplete_state_is_unknown() {
        let unknown_of = |held: Value| {
            let mut outputs = json!({ "summary": { "content": { "held": held } } });
            add_unknown_stores(&mut outputs);
            outputs.pointer("/summary/content/held/unknown").cloned()
        };
        assert_eq!(
            unknown_of(json!({ "complete": false })),
            Some(json!(UnknownStores::all()))
        );
        assert_eq!(unknown_of(json!({ "complete": true })), None);
        assert_eq!(
            unknown_of(json!({ "complete": false, "unknown": ["quotas"] })),
            Some(json!(["quotas"]))
        );
    }

    #[test]
    fn a_task_id_matches_only_its_own_job() {
        let id = "search-prod-indexer-3-2681cb9e-5d6b-4064-acea-ef845ec9533a";
        assert!(is_task_of_job(id, "search/prod/indexer"));
        assert!(is_task_of_job("www-prod-api-v2-3-2681", "www/prod/api.v2"));
        assert!(
            !is_task_of_job(id, "search/prod/index")
                && !is_task_of_job(id, "search/prod")
                && !is_task_of_job("", "a/b/c")
        );
    }
}
