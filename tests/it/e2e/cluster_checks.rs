//! Checks that a cluster is healthy, using its own files, processes and responses.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use super::rig::{Rig, SHORT, get, wait_for};
use aurora::{
    snapshot::{list_tasks, read_backup},
    types::TaskQuery,
};
use aurora_kinds::client::{ClientOptions, SchedulerClient};
use practice::PlannedScheduler;

/// Flags that are on the command line only while the schedulers are isolated from Mesos.
const PREPARED_FLAGS: [&str; 2] = ["-max_registration_delay", "-reconciliation_initial_delay"];

/// A cluster as it was before anybody touched it.
pub struct Before {
    flags: BTreeMap<PathBuf, Vec<u8>>,
    backup: Vec<u8>,
    running: BTreeSet<String>,
}

impl Before {
    /// Records the flags files, the running tasks and the newest usable backup.
    pub fn of(rig: &Rig) -> Self {
        let cluster = rig.cluster();
        let files = cluster
            .plan()
            .schedulers
            .iter()
            .map(|scheduler| cluster.layout().home(&scheduler.name));
        let flags = files
            .map(|home| (home.flags_file(), std::fs::read(home.flags_file()).unwrap()))
            .collect();
        let running = wait_for("the master answers", SHORT, || running(rig));
        Self {
            flags,
            backup: newest_fit_backup(rig),
            running,
        }
    }

    /// Asserts that the flags files are byte for byte the originals.
    pub fn assert_flags_restored(&self) {
        for (file, bytes) in self.flags.iter().filter(|(file, _)| !is_powered_off(file)) {
            assert_eq!(&std::fs::read(file).unwrap(), bytes, "{}", file.display());
        }
    }

    /// Writes the original flags of a scheduler, as somebody does by hand.
    pub fn put_flags_back(&self, home: &Path) {
        let own = self.flags.iter().filter(|(file, _)| file.starts_with(home));
        own.for_each(|(file, bytes)| std::fs::write(file, bytes).unwrap());
    }

    /// Asserts everything that a recovery promises.
    pub fn assert_recovered(&self, rig: &Rig) {
        assert_eq!(leftovers(rig), Vec::<PathBuf>::new());
        self.assert_has_the_backup(rig);
    }

    /// The same, but old logs may be left.
    pub fn assert_has_the_backup(&self, rig: &Rig) {
        self.assert_flags_restored();
        assert_none_isolated(rig);
        let leader = leader(rig);
        is_registered(rig, &leader);
        self.tasks_are_the_backups(rig, &leader);
    }

    /// Asserts that every task still runs, and that exactly one scheduler leads.
    pub fn assert_nothing_lost(&self, rig: &Rig) {
        self.assert_flags_restored();
        let leader = leader(rig);
        is_registered(rig, &leader);
        assert_none_isolated(rig);
        assert_eq!((leftovers(rig), self.lost(rig)), (Vec::new(), Vec::new()));
    }

    fn tasks_are_the_backups(&self, rig: &Rig, leader: &str) {
        let saved: BTreeSet<String> = list_tasks(&self.backup)
            .unwrap()
            .into_iter()
            .map(|task| task.id)
            .collect();
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        let client =
            SchedulerClient::new(&format!("http://{leader}"), ClientOptions::default()).unwrap();
        let tasks = runtime
            .block_on(client.get_tasks_without_configs(&TaskQuery::default()))
            .unwrap()
            .value;
        let held: BTreeSet<String> = tasks.iter().map(|task| task.id().to_owned()).collect();
        let missing: Vec<_> = saved.difference(&held).collect();
        assert!(
            missing.is_empty(),
            "in the backup, and not in the scheduler: {missing:?}"
        );
        for task in tasks.iter().filter(|task| !saved.contains(task.id())) {
            // A saved task that the master no longer knew is lost, and is rescheduled as a child of
            // that task.
            let parent = task.ancestor_id.as_ref();
            assert!(
                parent.is_some_and(|id| held.contains(id)),
                "{} comes from nowhere",
                task.id()
            );
        }
        let now = running(rig).unwrap();
        // A task that was not yet running in the backup may get a new id.
        let steady = list_tasks(&self.backup)
            .unwrap()
            .into_iter()
            .filter(|task| task.status == "RUNNING");
        let steady: BTreeSet<String> = steady.map(|task| task.id).collect();
        let adopted: BTreeSet<_> = self.running.intersection(&steady).cloned().collect();
        let gone: Vec<_> = adopted.difference(&now).collect();
        assert!(
            gone.is_empty(),
            "known to the backup, running before, and not after: {gone:?}"
        );
        let unknown: Vec<_> = now.difference(&held).collect();
        assert!(
            unknown.is_empty(),
            "runs, and the scheduler does not know it: {unknown:?}"
        );
    }

    /// The tasks that ran before, and that the newest backup does not have.
    pub fn newer_than_backup(&self) -> Vec<String> {
        let saved = list_tasks(&self.backup)
            .unwrap()
            .into_iter()
            .map(|task| task.id)
            .collect();
        self.running.difference(&saved).cloned().collect()
    }

    /// The tasks that ran before and no longer run.
    pub fn lost(&self, rig: &Rig) -> Vec<String> {
        let now = running(rig).unwrap();
        self.running.difference(&now).cloned().collect()
    }
}

fn newest_fit_backup(rig: &Rig) -> Vec<u8> {
    let cluster = rig.cluster();
    let mut newest = (None, Vec::new());
    for scheduler in &cluster.plan().schedulers {
        let Ok(entries) = std::fs::read_dir(cluster.layout().home(&scheduler.name).backup_dir())
        else {
            continue;
        };
        for entry in entries {
            let bytes = std::fs::read(entry.unwrap().path()).unwrap();
            let summary = read_backup(&bytes);
            if summary.is_usable() && summary.timestamp_ms > newest.0 {
                newest = (summary.timestamp_ms, bytes);
            }
        }
    }
    assert!(newest.0.is_some(), "no backup is fit");
    newest.1
}

fn state(rig: &Rig) -> Option<serde_json::Value> {
    let plan = rig.cluster().plan();
    let (_, body) = get(
        &format!("{}:{}", plan.address(), plan.master_port),
        "/master/state.json",
    )?;
    serde_json::from_slice(&body).ok()
}

/// Ids of the running tasks according to the master, whether or not their framework is connected.
pub fn running(rig: &Rig) -> Option<BTreeSet<String>> {
    let state = state(rig)?;
    let tasks = state["frameworks"]
        .as_array()?
        .iter()
        .flat_map(|one| one["tasks"].as_array().into_iter().flatten());
    Some(
        tasks
            .filter(|task| task["name"] != "system-gc")
            .filter_map(|task| task["id"].as_str())
            .map(str::to_owned)
            .collect(),
    )
}

/// True if the path is on a machine that is switched off.
fn is_powered_off(path: &Path) -> bool {
    path.ancestors().any(|dir| dir.join("machine.off").exists())
}

/// The address of the leader, if exactly one scheduler claims to lead.
pub fn leads(rig: &Rig) -> Option<String> {
    let schedulers = rig
        .cluster()
        .plan()
        .schedulers
        .iter()
        .map(PlannedScheduler::http_address)
        .collect::<Vec<_>>();
    let mut leaders = schedulers
        .into_iter()
        .filter(|at| match get(at, "/leaderhealth") {
            // Aurora 0.8 has no such page.
            Some((404, _)) => get(at, "/vars").is_some_and(|(_, vars)| {
                String::from_utf8_lossy(&vars).contains("scheduler_lifecycle_ACTIVE 1")
            }),
            answer => answer.is_some_and(|(code, _)| code == 200),
        });
    leaders.next().filter(|_| leaders.next().is_none())
}

/// Waits until exactly one scheduler leads, and returns its address.
pub fn leader(rig: &Rig) -> String {
    wait_for("one scheduler leads", SHORT, || leads(rig))
}

fn is_registered(rig: &Rig, leader: &str) {
    let state = state(rig).unwrap();
    let active: Vec<_> = state["frameworks"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|one| one["active"] == true)
        .collect();
    assert_eq!(active.len(), 1, "{state}");
    assert_ne!(active[0]["connected"], false);
    let page = active[0]["webui_url"].as_str().unwrap();
    assert!(
        page.ends_with(&format!("/{leader}")),
        "registered is {page}, and {leader} leads"
    );
}

fn assert_none_isolated(rig: &Rig) {
    let cluster = rig.cluster();
    let master = format!("-mesos_master_address={}", cluster.plan().mesos_master());
    let answers = |scheduler: &&PlannedScheduler| {
        !is_powered_off(&cluster.layout().home(&scheduler.name).log_dir())
    };
    for scheduler in cluster.plan().schedulers.iter().filter(answers) {
        let (_, vars) = wait_for("the scheduler answers", SHORT, || {
            get(&scheduler.http_address(), "/vars")
        });
        let vars = String::from_utf8(vars).unwrap();
        let line = vars
            .lines()
            .find(|line| {
                line.replace('.', "_")
                    .starts_with("jvm_prop_sun_java_command ")
            })
            .unwrap();
        assert!(line.split(' ').any(|flag| flag == master), "{line}");
        assert!(
            !PREPARED_FLAGS.iter().any(|flag| line.contains(flag)),
            "{line}"
        );
    }
}

/// Files and directories that Firstlight left on the hosts: temporary files, saved originals,
/// locks, and files that block a scheduler's start.
pub fn leftovers(rig: &Rig) -> Vec<PathBuf> {
    let mut found = Vec::new();
    visit(&rig.path(""), &mut |path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if [".firstlight-", ".held", "firstlight-hold", "db.session"]
            .iter()
            .any(|left| name.contains(left))
            || name == "down"
        {
            found.push(path.to_owned());
        }
    });
    found.retain(|path| !is_powered_off(path));
    found
}

/// Visits every file and directory below `dir`.
pub fn visit(dir: &Path, see: &mut dyn FnMut(&Path)) {
    let Ok(entries) = std::fs::read_dir(dir) else {
        return;
    };
    for entry in entries.flatten() {
        let path = entry.path();
        see(&path);
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            visit(&path, see);
        }
    }
}

/// Counts the lines with this text in the logs of all schedulers.
pub fn log_lines(rig: &Rig, words: &str) -> usize {
    let cluster = rig.cluster();
    let files = cluster
        .plan()
        .schedulers
        .iter()
        .map(|scheduler| cluster.layout().home(&scheduler.name).log_file());
    let text =
        files.map(|file| String::from_utf8_lossy(&std::fs::read(file).unwrap()).into_owned());
    text.map(|text| text.lines().filter(|line| line.contains(words)).count())
        .sum()
}
