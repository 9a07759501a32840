//! Actions and checks for Aurora and Mesos, and their shared code.

mod backup_files;
mod can_start;
pub mod client;
mod cluster_watch;
pub mod direct;
mod flags;
mod inventory_values;
mod leaders;
mod log;
mod losses;
pub mod outputs;
pub mod plans;
mod remote_check;
mod schedulers;
mod stored;
mod tasks;

pub use backup_files::backups::{
    backup_paths_in, decode_file, read_report as backup_report_of, read_with_digest, site_release,
};
pub use can_start::StartOutputs;
pub use cluster_watch::ClusterWatch;
pub use flags::{
    RequestedFlags,
    environment::{ServiceEnvironment, ServiceOnHost, read_override},
    handed::FlagsEvaluation,
    supervisor::supervisor_programs,
};
pub use leaders::leadership::LeaderWatch;
pub use leaders::serverset::Presence;
pub use log::replica::ReplicaStatus;
pub use remote_check::serve_helper_request;
pub use schedulers::live_scheduler;
pub use schedulers::log_lines::start_error;
pub use schedulers::reach::{admin_tool, client_options};
pub use tasks::frameworks;
pub use tasks::master::{fetch_shared as shared_master_state, master_state};

actions::kinds! {
    system: Some("Aurora and Mesos"),
    invalid_values: inventory_values::find,
    "flags" = Flags in flags: "Edit, restore or check a scheduler's flags.",
    "isolation" = Isolation in schedulers::isolation: "Prove on the running scheduler that it cannot reach the Mesos master.",
    "log_lines" = LogLines in schedulers::log_lines: "Count lines of a log by kind.",
    "start_log" = StartLog in schedulers::start_log: "Find out from its log why a scheduler is not up after its start.",
    "aurora" = Aurora in schedulers::api: "Call the scheduler's API.",
    "aurora_login" = AuroraLogin in schedulers::login: "Check the login that a restore needs.",
    "vars" = Vars in schedulers::vars: "Check a scheduler's `/vars`.",
    "serverset" = Serverset in leaders::serverset: "Check which schedulers are advertised in ZooKeeper.",
    "leader" = Leader in leaders::leader: "Find the leader in three ways.",
    "replica" = Replica in log::replica: "Read one replica of the log.",
    "backups" = Backups in backup_files::backups: "Read all backups in a directory.",
    "local_backups" = LocalBackups in backup_files::local_backups: "Read the backups that `--backup` has named.",
    "scheduler_dirs" = SchedulerDirs in schedulers::scheduler_dirs: "Create or check the directories of a scheduler.",
    "examine" = Examine in schedulers::examine: "Read the facts of a host that the wizard keeps up to date.",
    "scheduler_runs" = SchedulerRuns in schedulers::scheduler_runs: "Find out whether a scheduler is stopped, or already serves.",
    "can_start" = CanStart in can_start: "Check that each scheduler can start.",
    "log_path" = LogPath in log::log_path: "Check which directory the scheduler uses for its log.",
    "backup" = Backup in backup_files::backup: "Read one backup file.",
    "recovery_plans" = RecoveryPlans in plans: "Compare the ways to recover, with what each one loses.",
    "plans" = Plans in plans: "Offer the plans and the routes, or record the chosen plan.",
    "no_new_facts" = NoNewFacts in plans: "Notice that an excluded host or the Mesos master is back.",
    "serving_leader" = ServingLeader in leaders::serving_leader: "Wait for a leader that can write a backup.",
    "same_state" = SameState in backup_files::same_state: "Compare the state after a training with that before.",
    "master" = Master in tasks::master: "Ask the Mesos master for Aurora's running tasks.",
    "kill_limit" = KillLimit in tasks::kill_limit: "Compare the predicted kills with the limit of an answers file.",
    "frameworks" = Frameworks in tasks::frameworks: "Compare the framework ids, and find orphaned tasks.",
    "verdict" = Verdict in log::verdict: "Judge the replicated log from the results of earlier steps.",
    "leadership" = Leadership in leaders::leadership: "Watch the leader in ZooKeeper for some time.",
    "unlisted_schedulers" = UnlistedSchedulers in schedulers::unlisted_schedulers: "Look for schedulers that the inventory lacks.",
    "log_group" = LogGroup in log::log_group: "Count the replicas of the log registered in ZooKeeper.",
    "log_begin" = LogBegin in log::log_begin: "Find the first position of a new log, so that no old replica can replace it.",
    "rebuilt_log" = RebuiltLog in log::rebuilt_log: "Build one log from everything that the stopped replicas still have.",
    "backup_log" = BackupLog in direct: "Build a whole log from a backup.",
    "logs_unchanged" = LogsUnchanged in direct: "Notice that a stopped log has changed.",
    "new_log" = NewLog in direct: "Put a log that was built next to the old one, and then in its place.",
    "first_start" = FirstStart in direct: "Find out whether a scheduler registers with a new log.",
    "log_fits" = LogFits in log::log_fits: "Check whether a scheduler can be started with this replica.",
    "other_restore" = OtherRestore in log::other_restore: "Find a restore that someone else has committed.",
    "initialize_log" = InitializeLog in log::initialize_log: "Create a new log for one replica.",
    "empty_log" = EmptyLog in log::empty_log: "Make a start fail while the log is empty.",
    "impact" = Impact in tasks::impact: "Predict what a restore does to the running tasks.",
    "outcome" = Outcome in tasks::outcome: "Compare the prediction with the tasks that run now.",
    "lost_tasks" = LostTasks in tasks::lost_tasks: "Name the tasks that have ended since the session began.",
    "sweep" = Sweep in tasks::sweep: "Calculate when Aurora kills unknown tasks.",
    "unknown_tasks" = UnknownTasks in tasks::unknown_tasks: "Find running tasks that the log does not have.",
    "newest_backup" = NewestBackup in backup_files::newest_backup: "Compare the age of the newest usable backup with a limit.",
}

use runbook::retired::{Part, Retired};

const fn retired(name: &'static str, part: Part, instead: &'static str) -> Retired {
    Retired {
        name,
        part,
        last_release: "0.9.0",
        instead,
    }
}

runbook::kind::register! { retired("kill_forecast", Part::Check, "use `kill_limit`") }
runbook::kind::register! { retired("overridden_with", Part::Key { of: "can_start" }, "delete it, and override the step of this check") }
runbook::kind::register! { retired("started_by", Part::Key { of: "can_start" }, "delete it, and override the step of this check") }
runbook::kind::register! { retired("unattended", Part::Key { of: "recovery_plans" }, "delete it") }
runbook::kind::register! { retired("replayed_backup", Part::Check, "use `recovery_plans`, with `save: true`") }
runbook::kind::register! { retired("restore_routes", Part::Check, "use `plans: offer`") }
runbook::kind::register! { retired("chosen_plan", Part::Check, "use `plans: record`") }
runbook::kind::register! { retired("write_risks", Part::Check, "use the output `risk` of `plans: record`") }
runbook::kind::register! { retired("elections", Part::Check, "use `verdict`, with `logs`") }
runbook::kind::register! { retired("quorum", Part::Check, "use `verdict`, and give `log_begin` the quorum size and the register of a `log_group`") }
runbook::kind::register! { retired("recovery_memory", Part::Check, "use `newest_backup`, with `replicas`") }
runbook::kind::register! { retired("scheduler_dirs: usable", Part::Check, "use `can_start`, and `readable`") }
runbook::kind::register! { retired("since", Part::Key { of: "master" }, "use `lost_tasks`") }
runbook::kind::register! { retired("tasks", Part::Key { of: "ready" }, "use `staged`") }
runbook::kind::register! { retired("log", Part::Key { of: "initialize_log" }, "use `new_log`") }

runbook::ship! {
    "aurora-restore-from-backup.yaml" revision 2;
    "aurora-restore-from-backup/1.1-look-at-the-cluster.yaml",
    "aurora-restore-from-backup/1.2-choose-how-to-recover.yaml",
    "aurora-restore-from-backup/1.3-check-before-the-stop.yaml",
    "aurora-restore-from-backup/1.4-stop-the-schedulers.yaml",
    "aurora-restore-from-backup/2.1-check-every-replica.yaml",
    "aurora-restore-from-backup/2.2-recover-the-log-or-not.yaml",
    "aurora-restore-from-backup/2.5-find-the-first-position.yaml",
    "aurora-restore-from-backup/3.2-prepare-the-backup.yaml",
    "aurora-restore-from-backup/3.5-write-the-new-log.yaml",
    "aurora-restore-from-backup/4.1-undo-temporary-changes.yaml",
    "aurora-restore-from-backup/4.2-start-the-schedulers.yaml",
    "aurora-restore-from-backup/4.3-check-the-result.yaml",
    "aurora-restore-from-backup/4.4-is-the-cluster-up.yaml",
    "aurora-restore-from-backup/direct/3.4-build-the-new-log.yaml",
    "aurora-restore-from-backup/direct/3.7-allow-the-start.yaml",
    "aurora-restore-from-backup/official/2.3-isolate-from-mesos.yaml",
    "aurora-restore-from-backup/official/2.4-rename-the-old-logs.yaml",
    "aurora-restore-from-backup/official/2.6-reinitialize-the-log.yaml",
    "aurora-restore-from-backup/official/3.1-elect-a-leader.yaml",
    "aurora-restore-from-backup/official/3.3-stage-and-commit.yaml",
    "aurora-restore-from-backup/rare/a-new-host.yaml",
    "aurora-restore-from-backup/rare/a-simulation.yaml",
    "aurora-restore-from-backup/rare/a-start-is-unsafe.yaml",
    "aurora-restore-from-backup/rare/a-training.yaml",
    "aurora-restore-from-backup/rare/an-answer-is-contradicted.yaml",
    "aurora-restore-from-backup/rare/an-earlier-state.yaml",
    "aurora-restore-from-backup/rare/memory-is-short.yaml",
    "aurora-restore-from-backup/rare/one-replica-is-bad.yaml",
    "aurora-restore-from-backup/rare/someone-else-has-restored.yaml",
    "aurora-restore-from-backup/rare/the-direct-start-fails.yaml",
    "aurora-restore-from-backup/rare/the-inventory-is-wrong.yaml",
    "aurora-restore-from-backup/rare/the-log-is-given-up.yaml",
    "aurora-restore-from-backup/rare/the-log-was-copied-by-hand.yaml",
    "aurora-restore-from-backup/recovered-log/3.6-check-the-copies.yaml",
    "common/configuration-management.yaml",
}
