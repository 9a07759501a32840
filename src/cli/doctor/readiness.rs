//! Tells what losing the replicated log now would cost, and how long a restore takes.

use serde_json::Value;

use super::{CHECK_TIMEOUT, Doctor};
use crate::{
    cli::{locate, sessions},
    discovery::{OutageHistory, OwnerLoss, PredictedLoss, Readiness, UsableBackup},
};
use actions::kinds::Impact;
use engine::journal::StoredStatus;
use runbook::{inventory::scalar_text, text::Text};

/// Newest sessions that are read for the length of a restore. Each journal has up to a megabyte.
const SESSIONS_MAX: usize = 20;

/// Returns the cost of restoring this backup now. Asks only the Mesos master, and reads the backup once more.
pub(super) async fn readiness(doctor: &Doctor, backup: Option<UsableBackup>) -> Readiness {
    let loss = loss(doctor, backup.as_ref()).await;
    Readiness {
        backup,
        unknown: loss.as_ref().err().cloned(),
        loss: loss.ok(),
        restores: restores_of(&doctor.inventory().cluster),
    }
}

async fn loss(doctor: &Doctor, backup: Option<&UsableBackup>) -> Result<PredictedLoss, String> {
    let backup = backup.ok_or("no usable backup was found")?;
    let master = doctor
        .cluster_var("master_url")
        .ok_or("the inventory has no master_url")?;
    let comparison = Impact {
        backup: Text(backup.path.clone()),
        sha256: None,
        master: Text(master),
        staged: None,
        cluster: None,
        // With a limit, no evidence is saved. Only the numbers count here.
        kills_at_most: Some("0".into()),
    };
    let host = backup.host.as_str().into();
    let report = doctor
        .check(host, comparison.into(), CHECK_TIMEOUT * 3)
        .await;
    let [Some(kills), Some(unknown)] =
        ["kills", "unknown"].map(|name| report.outputs.get(name)?.as_u64())
    else {
        return Err(report.seen);
    };
    // Aurora kills these after its first implicit reconciliation.
    let later = report.outputs.pointer("/counts/pending-runs");
    Ok(PredictedLoss {
        kills: kills + later.and_then(Value::as_u64).unwrap_or(0),
        unknown,
        new_jobs: list(&report.outputs, "gone").len() as u64,
        owners: list(&report.outputs, "owners")
            .iter()
            .map(|owner| OwnerLoss {
                owner: owner.get("owner").map(scalar_text).unwrap_or_default(),
                jobs: list(owner, "jobs").len() as u64,
            })
            .collect(),
    })
}

fn list<'v>(value: &'v Value, name: &str) -> &'v [Value] {
    value
        .get(name)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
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
