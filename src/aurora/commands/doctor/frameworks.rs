//! Finds orphaned tasks, as the diagnosis of a session does.

use super::{START, Schedulers};
use crate::doctor::{
    Doctor,
    check_up::{CheckKind, CheckRow},
};
use aurora::{
    impact::{LiveSide, MasterAnswer},
    mesos::state::ClusterIdentity,
};
use aurora_kinds::{
    backup_paths_in, backup_report_of,
    frameworks::{OrphanShare, Orphans, assign_frameworks},
};

/// Also sets whose each framework is.
pub(super) async fn row(
    doctor: &Doctor,
    schedulers: &Schedulers,
    live: &mut LiveSide,
) -> Option<CheckRow> {
    let MasterAnswer::Answered(state) = &mut live.master else {
        return None;
    };
    let mut identity = ClusterIdentity {
        in_logs: schedulers
            .values()
            .filter_map(|one| one.framework_id().map(str::to_owned))
            .collect(),
        ..ClusterIdentity::default()
    };
    // Reading every backup takes long, and one framework needs none.
    let ids: std::collections::BTreeSet<_> = state
        .aurora_frameworks()
        .map(|one| &one.id)
        .chain(&identity.in_logs)
        .collect();
    if ids.len() > 1 {
        for name in schedulers.keys() {
            identity
                .in_backups
                .extend(ids_in_backups(doctor, name).await.unwrap_or_default());
        }
    }
    assign_frameworks(&doctor.env, &identity, state).await;
    let orphans = Orphans::find(state, &identity, |_| None)?;
    let advice = match orphans.share {
        OrphanShare::Most => format!("{} with `{START}`", orphans.advice()),
        OrphanShare::Few | OrphanShare::Many => orphans.advice().to_owned(),
    };
    Some(CheckKind::Tasks.bad(orphans.describe()).with_advice(advice))
}

/// The row of the backups reports what cannot be read.
async fn ids_in_backups(doctor: &Doctor, name: &runbook::model::HostName) -> Option<Vec<String>> {
    let (host, dir) = (
        doctor.env.hosts.get(name)?,
        doctor.inventory().host_text(name, "backup_dir")?,
    );
    let mut ids = Vec::new();
    for path in backup_paths_in(&*host, dir.trim_end_matches('/'))
        .await
        .ok()?
        .0
    {
        ids.extend(
            backup_report_of(&*host, &path)
                .await
                .ok()
                .and_then(|report| report.framework_id),
        );
    }
    Some(ids)
}
