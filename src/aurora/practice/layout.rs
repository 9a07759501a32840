//! Paths of a practice cluster's files.
//!
//! One directory has the whole cluster. Below it, each scheduler's home has the paths of the Debian package, as in a
//! real incident.

use std::{
    io,
    path::{Path, PathBuf},
};

use super::{
    error::{PracticeError, Result},
    plan::create_dir,
};

/// The directory of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Layout {
    dir: PathBuf,
}

/// A scheduler's home.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SchedulerHome {
    dir: PathBuf,
}

/// The name of the file that makes a disk count as full. A disk that is really full would need root, or fill that of
/// the user.
const DISK_FULL_FILE: &str = "disk.full";
/// The log and the backups are this many directories below the scheduler's home.
const DEPTH_BELOW_HOME: usize = 5;

/// Returns the error of a full disk, if the disk of this practice scheduler counts as full. `dir` is its log or its
/// backups.
pub fn check_space(dir: &Path) -> io::Result<()> {
    match dir.ancestors().nth(DEPTH_BELOW_HOME) {
        Some(home) if home.join(DISK_FULL_FILE).exists() => Err(io::ErrorKind::StorageFull.into()),
        _ => Ok(()),
    }
}

/// `$XDG_STATE_HOME/firstlight/practice/<name>`, with the specification's default for the variable.
pub fn default_dir(name: &str) -> Result<PathBuf> {
    if name.is_empty()
        || !name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_')
    {
        return Err(PracticeError::Name(name.to_owned()));
    }
    let state = std::env::var_os("XDG_STATE_HOME")
        .map(PathBuf::from)
        .filter(|path| path.is_absolute())
        .or_else(|| std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".local/state")))
        .unwrap_or_else(std::env::temp_dir);
    Ok(state.join("firstlight").join("practice").join(name))
}

impl Layout {
    pub fn new(dir: impl Into<PathBuf>) -> Self {
        Self { dir: dir.into() }
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The inventory for the wizard.
    pub fn inventory(&self) -> PathBuf {
        self.dir.join("inventory.yaml")
    }

    /// The cluster list of the real `aurora_admin`.
    pub fn clusters_json(&self) -> PathBuf {
        self.dir.join("clusters.json")
    }

    /// The cluster's settings: ports, seed, scenario, speed. Written once.
    pub fn plan(&self) -> PathBuf {
        self.dir.join("cluster.json")
    }

    /// The running processes with their start times. Written by the supervisor.
    pub fn pids(&self) -> PathBuf {
        self.dir.join("pids.json")
    }

    /// The name of the scheduler that has to win the next election, if one was chosen.
    pub fn chosen_leader(&self) -> PathBuf {
        self.dir.join("chosen-leader")
    }

    /// The supervisor's socket.
    pub fn socket(&self) -> PathBuf {
        self.dir.join("control")
    }

    /// The Mesos master's directory.
    pub fn master(&self) -> PathBuf {
        self.dir.join("master")
    }

    /// The master's knowledge of tasks, which survives its restart.
    pub fn master_state(&self) -> PathBuf {
        self.master().join("state.json")
    }

    /// One line for each task that was killed, with the reason.
    pub fn master_kills(&self) -> PathBuf {
        self.master().join("kills.jsonl")
    }

    /// ZooKeeper's directory.
    pub fn zookeeper(&self) -> PathBuf {
        self.dir.join("zookeeper")
    }

    /// A scheduler's home.
    pub fn home(&self, host: &str) -> SchedulerHome {
        SchedulerHome {
            dir: self.dir.join(host),
        }
    }
}

impl SchedulerHome {
    pub fn new(dir: impl Into<PathBuf>) -> Self {
        Self { dir: dir.into() }
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    pub fn flags_file(&self) -> PathBuf {
        self.dir.join("etc/default/aurora-scheduler")
    }

    /// The script that reads the flags file and becomes the scheduler.
    pub fn startup(&self) -> PathBuf {
        self.dir.join("usr/bin/aurora-scheduler-startup")
    }

    /// The stand-in for the script in Aurora's packages that starts Java.
    pub fn launcher(&self) -> PathBuf {
        self.dir.join("usr/lib/aurora/bin/aurora-scheduler")
    }

    /// An empty file, without which the scheduler does not start.
    pub fn libmesos(&self) -> PathBuf {
        self.dir.join("usr/lib/libmesos.so")
    }

    /// The stand-in for Mesos's own tool.
    pub fn mesos_log(&self) -> PathBuf {
        self.dir.join("usr/bin/mesos-log")
    }

    /// The native log.
    pub fn log_dir(&self) -> PathBuf {
        self.dir.join("var/lib/aurora/scheduler/db")
    }

    /// It exists while a session has locked this host.
    pub fn session_lock(&self) -> PathBuf {
        self.log_dir().with_added_extension("session")
    }

    pub fn backup_dir(&self) -> PathBuf {
        self.dir.join("var/lib/aurora/scheduler/backups")
    }

    /// The scheduler's log.
    pub fn log_file(&self) -> PathBuf {
        self.dir.join("var/log/aurora/scheduler.log")
    }

    /// The scheduler's process id.
    pub fn pid_file(&self) -> PathBuf {
        self.dir.join("run/aurora-scheduler.pid")
    }

    /// While this file exists, the supervisor neither starts nor restarts the scheduler.
    pub fn no_start_file(&self) -> PathBuf {
        self.dir.join("run/aurora-scheduler.no-start")
    }

    /// While this file exists the scheduler was stopped, and stays so when the cluster is started again.
    pub fn stopped_file(&self) -> PathBuf {
        self.dir.join("run/aurora-scheduler.stopped")
    }

    /// While this file exists the scheduler behaves as if deadlocked: it ignores SIGTERM until it is started again.
    pub fn deadlock_file(&self) -> PathBuf {
        self.dir.join("run/aurora-scheduler.deadlock")
    }

    /// While this file exists the whole machine is switched off.
    pub fn off_file(&self) -> PathBuf {
        self.dir.join("machine.off")
    }

    /// While this file exists the machine's disk counts as full.
    pub fn full_file(&self) -> PathBuf {
        self.dir.join(DISK_FULL_FILE)
    }

    /// While this file exists the scheduler does not listen to the outside.
    pub fn block_file(&self) -> PathBuf {
        self.dir.join("run/outside-traffic.blocked")
    }

    /// Creates every directory except that of the replicated log, which its first writer creates.
    pub fn create(&self) -> Result<()> {
        let files = [
            self.flags_file(),
            self.startup(),
            self.launcher(),
            self.log_dir(),
            self.log_file(),
            self.pid_file(),
        ];
        let parents = files.iter().filter_map(|file| file.parent());
        for dir in parents.chain([self.backup_dir().as_path()]) {
            create_dir(dir)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_affects_only_its_scheduler() {
        let dir = tempfile::tempdir().unwrap();
        let layout = Layout::new(dir.path());
        let (full, other) = (layout.home("s1"), layout.home("s2"));
        full.create().unwrap();
        std::fs::write(full.full_file(), "").unwrap();
        for path in [full.log_dir(), full.backup_dir()] {
            let error = check_space(&path).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::StorageFull);
        }
        check_space(&other.log_dir()).unwrap();
    }
}
