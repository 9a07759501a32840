//! The list of all kinds of actions and checks, and one file for each general kind. Aurora's kinds are in
//! [`crate::aurora`].
//!
//! A kind's file has its fields (`fields!`), its outputs (`outputs!`), its description (`Spec`) and its implementation
//! (`Probe` for a check, `ActionImpl` for a change). The runbook and the session know a kind only by its description.
//! `command`, `possible` and `undo` are part of the runbook language, so their fields are in `runbook::kind`.

pub(crate) mod command;
pub(crate) mod edit;
pub(crate) mod files;
pub(crate) mod firewall;
pub(crate) mod http;
pub(crate) mod one_of;
pub(crate) mod port;
pub(crate) mod possible;
pub(crate) mod process;
pub(crate) mod service;
pub(crate) mod tally;
pub(crate) mod undo;
pub(crate) mod wait;
pub(crate) mod zookeeper;

pub use crate::aurora::flags::RequestedFlags;
pub use crate::aurora::replica::ReplicaStatus;
pub use crate::aurora::serverset::Presence;
pub use http::Method;

use crate::{action::ActionImpl, context::Context};
use runbook::kind::{Catalog, Kind, KindType};
use session::Report;

/// Defines everything that needs the whole list.
macro_rules! kinds {
    ($($system:expr => { $($name:literal = $Kind:ident in $($module:ident)::+ : $purpose:literal,)* })*) => {
        $($(pub use $($module)::+::$Kind;)*)*

        static KINDS: &[KindType] = &[$($(KindType::new::<$Kind>($name, $system),)*)*];

        /// Returns the name, purpose and schema of each kind. Only tests call it, so the linker drops this code.
        pub fn schemas(
            generator: &mut schemars::SchemaGenerator,
        ) -> Vec<(&'static str, &'static str, schemars::Schema)> {
            vec![$($(($name, $purpose, generator.subschema_for::<$Kind>()),)*)*]
        }

        /// A [`Kind`] with its type, for `match`.
        #[derive(Debug, Clone, Copy)]
        pub enum Typed<'a> {
            $($($Kind(&'a $Kind),)*)*
        }

        /// Returns a kind with its type.
        pub fn typed(kind: &Kind) -> Typed<'_> {
            $($(if let Some(kind) = kind.get() {
                return Typed::$Kind(kind);
            })*)*
            unreachable!("every kind is made from an entry of the list")
        }

        /// Returns the implementation of a kind.
        pub(crate) fn action_of(kind: &Kind) -> &dyn ActionImpl {
            match typed(kind) {
                $($(Typed::$Kind(kind) => kind,)*)*
            }
        }
    };
}

kinds! {
    None => {
        "command" = Command in runbook::kind: "Run a program or a shell line on the row's host.",
        "service" = Service in service: "Start, stop or check a service with the inventory's commands.",
        "firewall" = Firewall in firewall: "Block connections from outside, allow them again, or check the rules.",
        "files" = Files in files: "Rename, restore, copy, delete or check files.",
        "edit" = Edit in edit: "Change lines of a configuration file, and keep the original.",
        "http" = Http in http: "Send one HTTP request.",
        "zookeeper" = Zookeeper in zookeeper: "Read a ZooKeeper node.",
        "wait" = Wait in wait: "Wait.",
        "process" = Process in process: "Check whether a service's process runs.",
        "port" = Port in port: "Check whether something accepts connections.",
        "one_of" = OneOf in one_of: "Check whether one of several checks passes.",
        "tally" = Tally in tally: "Compare the results of an earlier step on all hosts.",
        "possible" = Possible in runbook::kind: "Predict whether later steps would be refused now.",
        "undo" = Undo in runbook::kind: "Undo what this session changed.",
    }
    Some("Aurora and Mesos") => {
        "flags" = Flags in crate::aurora::flags: "Edit, restore or check a scheduler's flags.",
        "log_lines" = LogLines in crate::aurora::log_lines: "Count lines of a log by kind.",
        "aurora" = Aurora in crate::aurora::api: "Call the scheduler's API.",
        "aurora_login" = AuroraLogin in crate::aurora::login: "Check the login that a restore needs.",
        "vars" = Vars in crate::aurora::vars: "Check a scheduler's `/vars`.",
        "serverset" = Serverset in crate::aurora::serverset: "Check which schedulers are advertised in ZooKeeper.",
        "leader" = Leader in crate::aurora::leader: "Find the leader in three ways.",
        "replica" = Replica in crate::aurora::replica: "Read one replica of the log.",
        "backups" = Backups in crate::aurora::backups: "Read all backups in a directory.",
        "backup" = Backup in crate::aurora::backup: "Read one backup file.",
        "master" = Master in crate::aurora::master: "Ask the Mesos master for Aurora's running tasks.",
        "verdict" = Verdict in crate::aurora::verdict: "Judge the replicated log from the results of earlier steps.",
        "elections" = Elections in crate::aurora::elections: "Show who led when, from the logs of all hosts.",
        "leadership" = Leadership in crate::aurora::leadership: "Watch the leader in ZooKeeper for some time.",
        "quorum" = Quorum in crate::aurora::quorum: "Count the voting replicas.",
        "log_group" = LogGroup in crate::aurora::log_group: "Count the replicas of the log registered in ZooKeeper.",
        "log_begin" = LogBegin in crate::aurora::log_begin: "Find the first position of a new log, so that no old replica can replace it.",
        "rebuilt_log" = RebuiltLog in crate::aurora::rebuilt_log: "Build one log from everything that the stopped replicas still have.",
        "log_fits" = LogFits in crate::aurora::log_fits: "Check whether a scheduler can be started with this replica.",
        "initialize_log" = InitializeLog in crate::aurora::initialize_log: "Create a new log for one replica.",
        "impact" = Impact in crate::aurora::impact: "Predict what a restore does to the running tasks.",
        "outcome" = Outcome in crate::aurora::outcome: "Compare the prediction with the tasks that run now.",
        "sweep" = Sweep in crate::aurora::sweep: "Calculate when Aurora kills unknown tasks.",
        "unknown_tasks" = UnknownTasks in crate::aurora::unknown_tasks: "Find running tasks that the log does not have.",
        "newest_backup" = NewestBackup in crate::aurora::newest_backup: "Compare the age of the newest usable backup with a limit.",
    }
}

/// Runs a check once. An error becomes an unknown result.
pub(crate) async fn check_once(context: &Context<'_>, kind: &Kind) -> Report {
    action_of(kind)
        .check(context)
        .await
        .unwrap_or_else(Report::unknown)
}

runbook::kind::register! {
    Catalog {
        kinds: KINDS,
        host_answers: || Files::Exists { path: "/".into() }.into(),
        has_no_process: |service| Process::Absent(service).into(),
    }
}
