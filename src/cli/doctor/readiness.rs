//! Tells what losing the replicated log now would cost, and how long a restore takes.

use serde_json::Value;

use super::{Doctor, LOOK_MAX};
use crate::{
    cli::{locate, sessions},
    discovery::{Loss, OwnerLoss, Readiness, Restores, UsableBackup},
};
use actions::kinds::Impact;
use engine::journal::{Sessions, Standing};
use runbook::{inventory::scalar_text, kind::Kind, model::HostName, text::Text};

/// Newest sessions that are read for the length of a restore. Each journal has up to a megabyte.
const SESSIONS_MAX: usize = 20;

/// Returns the cost of restoring this backup now. Asks only the Mesos master, and reads the backup once more.
pub(super) async fn readiness(doctor: &Doctor, backup: Option<UsableBackup>) -> Readiness {
    let (loss, unknown) = match &backup {
        None => (None, Some("no usable backup was found".to_owned())),
        Some(backup) => match loss(doctor, backup).await {
            Ok(loss) => (Some(loss), None),
            Err(why) => (None, Some(why)),
        },
    };
    Readiness {
        backup,
        loss,
        unknown,
        restores: restores_of(&doctor.inventory().cluster),
    }
}

async fn loss(doctor: &Doctor, backup: &UsableBackup) -> Result<Loss, String> {
    let master = doctor
        .cluster_var("master_url")
        .ok_or("the inventory has no master_url")?;
    let comparison = Impact {
        backup: Text::from(backup.path.as_str()),
        sha256: None,
        master: Text(master),
        staged: None,
        cluster: None,
        // With a limit, no evidence is saved. Only the numbers count here.
        kills_at_most: Some(Text::from("0")),
    };
    let host = HostName::from(backup.host.as_str());
    let report = doctor
        .look_within(LOOK_MAX * 3, &host, Kind::from(comparison))
        .await;
    let [Some(kills), Some(unknown)] =
        ["kills", "unknown"].map(|name| report.outputs.get(name)?.as_u64())
    else {
        return Err(report.seen);
    };
    // Aurora kills these after its first implicit reconciliation.
    let later = report.outputs.pointer("/counts/pending-runs");
    Ok(Loss {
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

/// Returns how long this user's sessions have interrupted this cluster.
pub fn restores_of(cluster: &str) -> Restores {
    Restores::of(outages(cluster))
}

/// Returns the complete outages of this user's sessions on this cluster, in milliseconds. Unreadable sessions do not
/// count.
fn outages(cluster: &str) -> Vec<u64> {
    let Ok(root) = locate::sessions() else {
        return Vec::new();
    };
    let listed = Sessions::at(root.root()).list().unwrap_or_default();
    listed
        .into_iter()
        .filter(|listing| {
            let heading = listing.heading.as_ref();
            matches!(listing.standing, Standing::Ended { .. })
                && heading.is_some_and(|heading| heading.cluster == cluster)
        })
        .take(SESSIONS_MAX)
        .filter_map(|listing| {
            let (_, state) = sessions::load(root.root(), &listing.id).ok()?;
            let (_, from, to) = state.outage()?;
            Some(to?.since(from))
        })
        .collect()
}
