//! `/vars` and `/vars.json`: the exported numbers and texts, by the real one's names.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    core::{Core, SchedulerLifecycle, StorageState},
    election::LeaderElection,
    state::status,
};
use crate::plan::now_ms;

/// Counters that are exported from the beginning.
const COUNTERS: [&str; 21] = [
    "reconciliation_explicit_runs",
    "reconciliation_implicit_runs",
    "scheduler_backup_failed",
    "scheduler_backup_success",
    "scheduler_framework_disconnects",
    "scheduler_framework_message",
    "scheduler_framework_reregisters",
    "scheduler_illegal_task_state_transitions",
    "scheduler_log_bad_frames_read",
    "scheduler_log_bytes_read",
    "scheduler_log_bytes_written",
    "scheduler_log_deflated_entries_read",
    "scheduler_log_entries_read",
    "scheduler_log_entries_written",
    "scheduler_log_snapshots",
    "scheduler_log_un_snapshotted_transactions",
    "scheduler_thrift_response_ERROR",
    "scheduler_thrift_response_ERROR_TRANSIENT",
    "scheduler_thrift_response_OK",
    "timed_out_tasks",
    "uncaught_exceptions",
];

/// Everything that is exported at this moment, sorted.
pub fn collect(core: &Core) -> BTreeMap<String, Value> {
    let mut vars = ExportedVars::default();
    for name in COUNTERS {
        vars.set(name, 0);
    }
    for (name, value) in core.counters.borrow().iter() {
        vars.set(name, *value);
    }
    for lifecycle in SchedulerLifecycle::ALL {
        vars.set(
            &format!("scheduler_lifecycle_{}", lifecycle.name()),
            i32::from(core.lifecycle.get() == lifecycle),
        );
    }
    vars.set("framework_registered", i32::from(core.registered.get()));
    let connected = core
        .election
        .get()
        .is_some_and(LeaderElection::is_connected);
    for state in ["CONNECTED", "SUSPENDED", "RECONNECTED", "LOST", "READ_ONLY"] {
        let gauge = i32::from(connected && state == "CONNECTED");
        vars.set(&format!("zk_connection_state_{state}"), gauge);
        vars.set(&format!("zk_connection_state_{state}_counter"), gauge);
    }
    let zone = jiff::tz::TimeZone::system();
    for (name, text) in [
        ("build.build.version", core.plan.release.version()),
        ("build.build.date", "Fri, 18 Oct 2019 00:00:00 +0000"),
        ("build.build.git.revision", "practice"),
        ("build.build.path", "/practice"),
        ("build.build.timestamp", "1571356800"),
        ("build.build.user.name", "firstlight"),
        ("jvm_prop_java.version", "1.8.0_292"),
        ("jvm_prop_os.name", "Linux"),
        ("jvm_prop_sun.java.command", &core.command),
        ("jvm_prop_user.name", &core.plan.user),
        ("jvm_prop_user.timezone", zone.iana_name().unwrap_or("GMT")),
    ] {
        vars.set(name, text);
    }
    if let Ok(port) = std::env::var("LIBPROCESS_PORT") {
        vars.set("system_env_LIBPROCESS_PORT", port);
    }
    vars.set("jvm_uptime_secs", core.started.elapsed().as_secs());
    vars.set("jvm_time_ms", now_ms());
    let state = core.state.borrow();
    if core.storage.get() == StorageState::Ready {
        vars.set("mem_storage_attribute_size", state.hosts.len());
        vars.set("mem_storage_cron_size", state.crons.len());
        vars.set("mem_storage_maintenance_size", state.maintenance.len());
        vars.set("mem_storage_quota_size", state.quotas.len());
        vars.set("mem_storage_update_size", state.updates.len());
    }
    // Counts of tasks are exported by a service that runs only when ACTIVE.
    if core.lifecycle.get() == SchedulerLifecycle::Active {
        for (number, name) in status::NAMES {
            vars.set(
                &format!("task_store_{name}"),
                state.tasks_in(number).count(),
            );
        }
    }
    if core.plan.release.is_old() {
        vars.make_old();
    }
    vars.0
}

#[derive(Default)]
struct ExportedVars(BTreeMap<String, Value>);

impl ExportedVars {
    /// 0.8 has fewer names, and no dot in them.
    fn make_old(&mut self) {
        const LATER: [&str; 6] = [
            "build.",
            "reconciliation_",
            "zk_connection_",
            "mem_storage_",
            "scheduler_thrift_response_",
            "task_store_PARTITIONED",
        ];
        let all = std::mem::take(&mut self.0).into_iter();
        let kept = all.filter(|(name, _)| !LATER.iter().any(|later| name.starts_with(later)));
        self.0 = kept
            .map(|(name, value)| (name.replace('.', "_"), value))
            .collect();
        self.set(
            "jvm_prop_java_class_path",
            "/usr/local/aurora-scheduler/lib/aurora-0.8.0.jar",
        );
    }

    fn set(&mut self, name: &str, value: impl Into<Value>) {
        self.0.insert(name.to_owned(), value.into());
    }
}

/// `name value` lines.
pub fn lines(core: &Core) -> String {
    collect(core)
        .into_iter()
        .map(|(name, value)| match value {
            Value::String(text) => format!("{name} {text}\n"),
            number => format!("{name} {number}\n"),
        })
        .collect()
}
