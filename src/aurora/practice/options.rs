//! Settings and scenarios of a practice cluster.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::{
    Release,
    error::{PracticeError, Result},
};

/// No real cluster has more than seven replicas: quorum 4 already waits for four disks on every write.
pub const SCHEDULERS_MAX: usize = 7;
/// The cluster waits a second instead of a minute: short enough to practise, long enough to see.
pub const SPEED_DEFAULT: f64 = 60.0;
/// Above this, waits are shorter than a scheduling quantum and nothing is compressed any more.
const SPEED_MAX: f64 = 10_000.0;

/// A quorum has to remain without the dead host.
const WITH_DEAD_HOST_MIN: usize = 3;

/// The explanation of a scenario at the end of a drill.
pub struct Lesson {
    pub fault: &'static str,
    /// The best known recovery.
    pub best_recovery: &'static str,
    /// True if that recovery loses no task.
    pub loses_nothing: bool,
}

/// Defines the scenarios from the only list of them. `assets/practice` has an answers file with the name of each.
macro_rules! scenarios {
    ($($(#[$doc:meta])* $name:literal $Scenario:ident $about:literal $lesson:tt)*) => {
        /// The damage that the cluster starts with.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Scenario {
            $(
                $(#[$doc])*
                #[serde(rename = $name)]
                $Scenario,
            )*
        }

        impl Scenario {
            /// All, the default first.
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$Scenario),*];

            /// Its name on the command line.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$Scenario => $name,)*
                }
            }

            /// One sentence for a list.
            pub fn about(self) -> &'static str {
                match self {
                    $(Self::$Scenario => $about,)*
                }
            }

            pub fn lesson(self) -> Lesson {
                match self {
                    $(Self::$Scenario => Lesson $lesson,)*
                }
            }

            /// The name and the text of its answers file.
            pub fn answers(self) -> (&'static str, &'static str) {
                match self {
                    $(Self::$Scenario => (
                        concat!($name, ".answers.yaml"),
                        include_str!(concat!("assets/practice/", $name, ".answers.yaml")),
                    ),)*
                }
            }
        }
    };
}

scenarios! {
    /// Every replica is damaged, and no log can be recovered.
    "corrupt-log" CorruptLog "every scheduler's log is damaged; only a backup helps" {
        fault: "The replicated log was damaged on every scheduler. Only parts of it could be read.",
        best_recovery: "Restore the newest backup with the log's later changes. It loses the tasks and changes that no readable entry knows.",
        loses_nothing: false,
    }
    /// One replica still has everything, the others have nothing. No leader can serve.
    "lost-quorum" LostQuorum "only one replica still has its log; no leader can serve" {
        fault: "Two of three schedulers had lost their replicated log. One still had everything, but without a quorum \
            no leader could serve.",
        best_recovery: "Recover the log from the last good copy. It loses nothing, and needs no backup.",
        loses_nothing: true,
    }
    /// All replicas vote, but a damaged entry crashes every leader.
    "flapping" Flapping "a damaged entry crashes every new leader" {
        fault: "All replicas voted, but one damaged entry of the log crashed every new leader.",
        best_recovery: "Restore the newest backup with the log's later changes. It loses the tasks and changes that no readable entry knows.",
        loses_nothing: false,
    }
    /// Every log directory is gone.
    "wiped-log" WipedLog "the log directories of all schedulers are gone" {
        fault: "The log directories of all schedulers had been deleted, so they started with empty ones.",
        best_recovery: "Restore the newest backup. It loses the tasks that were started after it, except those that you adopt.",
        loses_nothing: false,
    }
    /// Like `corrupt-log`, and the newest backup is nine hours old.
    "stale-backup" StaleBackup "the log is damaged, and the newest backup is nine hours old" {
        fault: "The replicated log was damaged on every scheduler, and the newest backup was nine hours old.",
        best_recovery: "Restore the newest backup with the log's later changes, and tell the owners first. An alert on \
            old backups limits what such a restore can lose.",
        loses_nothing: false,
    }
    /// One host does not answer, and the others have lost their log.
    "dead-host" DeadHost "the last host does not answer, and the others have lost their log" {
        fault: "One host was dead, and the other schedulers had lost their log. Only the dead host still had it.",
        best_recovery: "Switch the dead host on again if that is possible in time. Its log loses nothing. Without the host, \
            restore the newest backup.",
        loses_nothing: true,
    }
    /// Like `corrupt-log`, and every machine has restarted: no task runs, and the master knows no framework.
    "power-cut" PowerCut "every machine has restarted: no task runs, and the logs are damaged" {
        fault: "The power had failed. No task ran, the Mesos master had forgotten Aurora, and every replicated log was \
            damaged.",
        best_recovery: "Restore the newest backup with the log's later changes. Aurora starts every job again that they know.",
        loses_nothing: false,
    }
    /// The same entry is damaged on every replica, and nothing else.
    "broken-snapshot" BrokenSnapshot "the log's snapshot is destroyed, but the later transactions are intact" {
        fault: "The snapshot in the log was destroyed on every replica. The transactions after it were intact.",
        best_recovery: "Restore the newest backup together with the later changes. That kills no task.",
        loses_nothing: true,
    }
    /// The log is healthy, and has the kill of every job.
    "killed-jobs" KilledJobs "the log is healthy, but a script has killed every job" {
        fault: "A script had killed every job. The schedulers and their log were healthy.",
        best_recovery: "Undo the mistake: go back to just before the first kill. Every job comes back as it was.",
        loses_nothing: true,
    }
    /// The schedulers serve, but as a new framework with one job.
    "new-framework" NewFramework "someone has started Aurora with empty logs; its tasks are orphaned" {
        fault: "Someone had initialized every log, and started the schedulers. Aurora registered as a new framework and \
            looked healthy, while the old tasks ran without a scheduler.",
        best_recovery: "Restore the newest backup of the OLD framework, although there is a newer file. Then create the \
            jobs of the new framework again, and end it.",
        loses_nothing: false,
    }
    /// The cluster is healthy: for a training.
    "healthy" Healthy "a healthy cluster, to train the whole procedure" {
        fault: "Nothing was broken: this was a false alarm.",
        best_recovery: "Stop after the diagnosis, and change nothing.",
        loses_nothing: true,
    }
}

impl Scenario {
    /// The scenario with this name.
    pub fn parse(name: &str) -> Result<Self> {
        Self::ALL
            .into_iter()
            .find(|scenario| scenario.name() == name)
            .ok_or_else(|| PracticeError::UnknownScenario(name.to_owned()))
    }
}

/// Separate machines for the schedulers. Something else runs their services, and this machine has only the Mesos
/// master. All machines see the cluster's directory under the same path.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Machines {
    /// The address where they reach this machine.
    pub here: String,
    /// Their own addresses, in the order of the schedulers.
    pub schedulers: Vec<String>,
    /// The servers of an external ZooKeeper, as `host:port,…`.
    pub zookeeper: Option<String>,
}

/// Choices for a new cluster.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the choices are independent")]
pub struct Options {
    /// Its directory. `None` means [`super::layout::default_dir`] of its scenario.
    pub dir: Option<PathBuf>,
    pub scenario: Scenario,
    pub release: Release,
    /// How many schedulers, 1 to [`SCHEDULERS_MAX`].
    pub schedulers: usize,
    /// Seeds names, ids and counts.
    pub seed: u64,
    /// The number of tasks of a large cluster.
    pub tasks: Option<usize>,
    /// Whether cron, an update and a crashing job keep changing tasks.
    pub busy: bool,
    /// Whether the supervisor can block starts.
    pub blocks_starts: bool,
    /// The factor by which waits are shortened.
    pub speed: f64,
    /// Whether periodic snapshots and backups keep their real interval of an hour.
    pub slow_snapshots: bool,
    /// Whether a real ZooKeeper may be used if one is installed.
    pub zookeeper: bool,
    /// Separate machines for the schedulers.
    pub machines: Option<Machines>,
    /// Whether the cluster's files omit the scenario, as in a drill.
    pub hide_scenario: bool,
    /// The `firstlight` binary whose hidden subcommands are the cluster's processes.
    pub program: PathBuf,
}

impl Options {
    /// The default cluster, run by `program`.
    pub fn new(program: impl Into<PathBuf>) -> Self {
        Self {
            dir: None,
            scenario: Scenario::CorruptLog,
            release: Release::default(),
            schedulers: 3,
            seed: 1,
            tasks: None,
            busy: false,
            blocks_starts: true,
            speed: SPEED_DEFAULT,
            slow_snapshots: false,
            zookeeper: true,
            machines: None,
            hide_scenario: false,
            program: program.into(),
        }
    }

    /// Refuses impossible settings.
    pub fn check(&self) -> Result<()> {
        if !(1..=SCHEDULERS_MAX).contains(&self.schedulers) {
            return Err(PracticeError::SchedulerCount(self.schedulers));
        }
        if self.scenario == Scenario::DeadHost && self.schedulers < WITH_DEAD_HOST_MIN {
            return Err(PracticeError::DeadHost(self.schedulers));
        }
        if !(1.0..=SPEED_MAX).contains(&self.speed) {
            return Err(PracticeError::Speed(self.speed));
        }
        Ok(())
    }
}
