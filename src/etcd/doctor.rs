//! The row of `doctor` about the snapshots: could the cluster be restored tonight?

use std::{env, path::PathBuf, time::Duration};

use crate::doctor::{
    Doctor,
    check_up::{CheckKind, CheckRow, UsableBackup},
};
use actions::context::Context;
use engine::journal::sessions_root;
use etcd_kinds::SnapshotReadiness;
use runbook::model::{HostName, LOCAL};
use text::{compose::phrase, digest::sha256_hex, words};

/// The group in the shipped runbooks.
const GROUP: &str = "members";
const READING_MAX: Duration = Duration::from_mins(20);
/// Many sites take one snapshot a night. This leaves time for a slow one, and for the day on which the clocks go back.
const AGE_LIMIT_SECONDS: u64 = 27 * 3_600;
const TAKE_ONE: &str = "take one with `etcdctl snapshot save`, and repair the job that writes them";

/// Next to the sessions.
fn known_files(doctor: &Doctor) -> Option<PathBuf> {
    let sessions = sessions_root(env::var_os("XDG_STATE_HOME"), env::var_os("HOME"))?;
    let cluster = sha256_hex(&doctor.inventory().cluster);
    Some(sessions.with_file_name("snapshots-read").join(cluster))
}

fn has_none(context: &Context<'_>) -> bool {
    let place = |host| context.env.inventory.host_text(host, "snapshots");
    let hosts = context.all_hosts_of(GROUP);
    hosts
        .iter()
        .all(|host| matches!(place(host).as_deref(), Some("none" | "")))
}

pub(super) async fn snapshots(doctor: &Doctor) -> Option<(CheckRow, Option<UsableBackup>)> {
    doctor.inventory().services.get(super::NAME)?;
    doctor
        .inventory()
        .groups
        .get(&runbook::model::GroupName::from(GROUP))?;
    let (name, outputs) = (HostName::from(LOCAL), session::EarlierOutputs::default());
    let here = doctor.env.host(&name).ok()?;
    let context = Context::new(&doctor.env, &name, here, &outputs, READING_MAX);
    let row = match SnapshotReadiness::of_group(&context, GROUP, known_files(doctor)).await {
        SnapshotReadiness::Usable { newest, unusable, unchecked } => {
            let row = CheckKind::Backups.good(format!(
                "{} on {} can be restored{}{}{}",
                newest.name,
                newest.host,
                phrase("; it is from ", newest.written_ms.map(words::utc_time), ""),
                phrase(". NOT USABLE: ", unusable, ""),
                phrase(". NOT CHECKED: ", unchecked, "")
            ));
            let backup = UsableBackup {
                host: newest.host,
                path: newest.path,
                utc_ms: newest.written_ms,
                age_limit_seconds: Some(AGE_LIMIT_SECONDS),
            };
            return Some((row, Some(backup)));
        }
        SnapshotReadiness::NoneUsable(why) => CheckKind::Backups
            .bad(format!("no snapshot can be restored. {why}"))
            .with_advice(TAKE_ONE),
        SnapshotReadiness::Unknown(why) => CheckKind::Backups
            .unknown(format!("no usable snapshot was found. {why}"))
            .with_advice(format!("`firstlight backup list --cluster {}` shows every file", doctor.cluster_arg)),
        SnapshotReadiness::Unchecked(why) => CheckKind::Backups
            .good(format!("note: the snapshots were NOT CHECKED. {why}")),
        SnapshotReadiness::NoSnapshots(_) if has_none(&context) => CheckKind::Backups
            .good("note: the inventory says that the hosts have NO SNAPSHOT. Without one from elsewhere, only a member's own data can be restored"),
        SnapshotReadiness::NoSnapshots(why) => CheckKind::Backups
            .bad(format!("the hosts have NO SNAPSHOT{}", phrase(" (", why, ")")))
            .with_advice(format!("{TAKE_ONE}. If you keep them elsewhere, write `snapshots: none` in the inventory")),
    };
    Some((row, None))
}
