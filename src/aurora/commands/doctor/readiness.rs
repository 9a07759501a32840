//! Tells what losing the replicated log now would cost, and how long a restore takes.

use std::collections::{BTreeMap, BTreeSet};

use super::{Schedulers, tasks};
use crate::doctor::{
    CHECK_TIMEOUT, Doctor,
    check_up::{OutageHistory, OwnerLoss, PredictedLoss, Readiness, UsableBackup},
};
use aurora::{
    brief::TaskBrief,
    impact::{
        self, BackupSide, ImpactVerdict, JobGroup, LiveSide, RestoreImpact, RevertedChange,
        TaskFate,
    },
    schema::SetOf,
    types::{JobKey, TaskQuery},
};
use aurora_kinds::decode_file;
use driver::{locate, sessions};
use engine::journal::StoredStatus;
use text::clean;

/// Newest sessions that are read for the length of a restore. Each journal has up to a megabyte.
const SESSIONS_MAX: usize = 20;

/// Owners by `role/environment/name`.
type JobOwners = BTreeMap<String, BTreeSet<String>>;

/// Compares this backup with the running tasks. Reads the backup once more.
pub(super) async fn predict(
    doctor: &Doctor,
    backup: Option<&UsableBackup>,
    live: &LiveSide,
) -> Result<RestoreImpact, String> {
    let UsableBackup { host, path, .. } = backup.ok_or("no usable backup was found")?;
    let host = doctor.env.hosts.get(&host.as_str().into());
    let host = host.ok_or("the host of the backup is not in the inventory")?;
    let read = decode_file(&*host, path, BackupSide::read);
    let side = tokio::time::timeout(CHECK_TIMEOUT * 3, read)
        .await
        .map_err(|_| format!("{path} could not be read in time"))?
        .map_err(|error| error.to_string())?
        .map_err(|error| format!("{path}: {error}"))?;
    Ok(impact::assess(&side, live))
}

/// Returns the cost of restoring this backup now.
pub(super) async fn readiness(
    doctor: &Doctor,
    schedulers: &Schedulers,
    backup: Option<UsableBackup>,
    impact: Result<RestoreImpact, String>,
) -> Readiness {
    let found = match impact {
        Ok(impact) => summarize(
            backup,
            &impact,
            &ask_for_owners(doctor, schedulers, &impact).await,
        ),
        Err(why) => Readiness {
            backup,
            unknown: Some(why),
            ..Readiness::default()
        },
    };
    Readiness {
        restores: restores_of(&doctor.inventory().cluster),
        ..found
    }
}

fn summarize(backup: Option<UsableBackup>, impact: &RestoreImpact, known: &JobOwners) -> Readiness {
    if impact.verdict == ImpactVerdict::MustNotRestore {
        return Readiness {
            unknown: Some("the newest backup must not be restored".to_owned()),
            ..Readiness::default()
        };
    }
    let loss = loss(impact, known);
    Readiness {
        backup,
        // A lower limit of 0 says nothing.
        loss: (impact.is_complete() || loss.kills > 0).then_some(loss),
        unknown: impact.unknowns.first().map(|note| {
            let sentences = format!("{}. {}", note.message, impact.describe_unreachable());
            clean::line(sentences.trim_end_matches(['.', ' '])).to_string()
        }),
        ..Readiness::default()
    }
}

/// Returns the number of a job's tasks that are killed, up to the first implicit reconciliation or later.
fn kills(job: &JobGroup) -> u64 {
    job.counts.kills() + job.counts.get(TaskFate::PendingRuns)
}

fn loss(impact: &RestoreImpact, known: &JobOwners) -> PredictedLoss {
    let (mut owners, mut jobs_without_owner) = (BTreeMap::<String, u64>::new(), 0);
    for job in impact.by_job.iter().filter(|job| kills(job) > 0) {
        let names: Vec<&String> = match known.get(&job.job) {
            Some(names) => names.iter().collect(),
            None => job.owners.iter().collect(),
        };
        jobs_without_owner += u64::from(names.is_empty());
        for name in names {
            *owners.entry(clean::line(name).to_string()).or_default() += 1;
        }
    }
    let jobs = &impact.reverted.jobs;
    let new_jobs = jobs
        .items
        .iter()
        .filter(|item| item.change == RevertedChange::Vanishes);
    PredictedLoss {
        kills: impact.by_job.iter().map(kills).sum(),
        unknown: impact.counts.unknown(),
        new_jobs: new_jobs.count() as u64,
        owners: owners
            .into_iter()
            .map(|(owner, jobs)| OwnerLoss { owner, jobs })
            .collect(),
        jobs_without_owner,
    }
}

/// Asks the leader for the owners of the jobs that lose tasks and are not in the backup. The master knows no owners.
async fn ask_for_owners(
    doctor: &Doctor,
    schedulers: &Schedulers,
    impact: &RestoreImpact,
) -> JobOwners {
    let keys: Vec<JobKey> = impact
        .by_job
        .iter()
        .filter(|job| kills(job) > 0 && (job.owners.is_empty() || job.owners_by_role))
        .filter_map(|job| {
            let (role, rest) = job.job.split_once('/')?;
            let (environment, name) = rest.split_once('/')?;
            Some(JobKey::new(role, environment, name))
        })
        .collect();
    let mut owners = JobOwners::new();
    let Some(url) = tasks::leader_url(doctor, schedulers).filter(|_| !keys.is_empty()) else {
        return owners;
    };
    let query = TaskQuery {
        job_keys: Some(SetOf(keys)),
        ..TaskQuery::default()
    };
    let answer = tasks::ask(doctor, &url, &query)
        .await
        .map_or_default(|(_, tasks)| tasks);
    for task in answer.iter().map(TaskBrief::from_task) {
        if task.status.is_active() && !task.owner().is_empty() {
            owners
                .entry(task.job())
                .or_default()
                .insert(task.owner().to_owned());
        }
    }
    owners
}

/// Returns how long this user's sessions have interrupted this cluster. Only complete outages of readable sessions
/// count.
pub fn restores_of(cluster: &str) -> OutageHistory {
    let Ok(all) = locate::sessions() else {
        return OutageHistory::default();
    };
    let listed = all.list().unwrap_or_default();
    let outages = listed
        .iter()
        .filter(|listing| {
            let heading = listing.header.as_ref();
            matches!(listing.status, StoredStatus::Ended { .. })
                && heading.is_some_and(|heading| heading.cluster == cluster)
        })
        .take(SESSIONS_MAX)
        .filter_map(|listing| {
            let (_, state) = sessions::load(all.root(), &listing.id).ok()?;
            let (_, from, to) = state.outage()?;
            Some(to?.since(from))
        });
    OutageHistory::from_outages(outages.collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use aurora::mesos::state::MasterState;

    const NEW_TASK: &str =
        r#"{"id":"shop-prod-basket-0-a","name":"shop/prod/basket","state":"TASK_RUNNING"}"#;

    fn readiness_with(live: &LiveSide, known: &JobOwners) -> Readiness {
        let side = BackupSide {
            framework_id: Some("f".to_owned()),
            ..BackupSide::default()
        };
        let backup = UsableBackup {
            age_limit_seconds: None,
            host: "s1".to_owned(),
            path: "/backups/one".to_owned(),
            utc_ms: Some(1),
        };
        summarize(Some(backup), &impact::assess(&side, live), known)
    }

    fn master(members: &str) -> LiveSide {
        let state = format!(r#"{{"version":"0.28.2",{members}}}"#);
        LiveSide::from_master(MasterState::from_slice(state.as_bytes()).unwrap())
    }

    #[test]
    fn an_unknown_loss_is_not_zero() {
        for live in [
            LiveSide::without_answers("no connection"),
            master(r#""frameworks":[],"recovered_slaves":[{}]"#),
            master(&format!(
                r#""frameworks":[{{"id":"f","unreachable_tasks":[{NEW_TASK}]}}]"#
            )),
        ] {
            let found = readiness_with(&live, &JobOwners::new());
            assert!(found.backup.is_some() && found.loss.is_none() && found.unknown.is_some());
        }
    }

    #[test]
    fn the_backup_of_a_removed_framework_is_not_usable() {
        let live = master(r#""frameworks":[],"completed_frameworks":[{"id":"f"}]"#);
        let found = readiness_with(&live, &JobOwners::new());
        assert!(found.backup.is_none() && found.loss.is_none());
    }

    #[test]
    fn the_owner_of_a_new_role_is_named_or_counted_as_unknown() {
        let live = master(&format!(
            r#""frameworks":[{{"id":"f","tasks":[{NEW_TASK}]}}]"#
        ));
        let loss = readiness_with(&live, &JobOwners::new()).loss.unwrap();
        assert_eq!(
            (loss.kills, loss.new_jobs, loss.jobs_without_owner),
            (1, 1, 1)
        );
        let known = [(
            "shop/prod/basket".to_owned(),
            ["shop@example.com".to_owned()].into(),
        )];
        let loss = readiness_with(&live, &known.into()).loss.unwrap();
        assert_eq!(loss.owners.first().unwrap().owner, "shop@example.com");
        assert_eq!(loss.jobs_without_owner, 0);
    }
}
