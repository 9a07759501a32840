//! Aborts a shipped runbook after each of its changing steps, and compares the hosts' files with those before.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use super::rig::{RECOVERY_TIMEOUT, Rig, answers_text};
use engine::journal::SessionStore;
use practice::Scenario;
use runbook::model::{Danger, StepId};
use session::{EndReason, State};

/// One session on a fresh cluster.
pub struct Trial {
    session: State,
    before: Files,
    after: Files,
}

/// The digest of each file, by its path below the cluster's directory.
type Files = BTreeMap<PathBuf, String>;

impl Trial {
    /// `state` is the directory that `run` keeps its session in.
    pub fn of(cluster: &Path, hosts: [&str; 3], state: &Path, run: impl FnOnce()) -> Self {
        let read = || {
            let mut files = Files::new();
            for host in hosts {
                add_files(&cluster.join(host), cluster, &mut files);
            }
            files
        };
        let before = read();
        run();
        let sessions = SessionStore::new(state.join("firstlight/sessions"));
        let id = sessions.resolve("last").unwrap();
        let session = driver::sessions::replay(sessions.open_read_only(&id).unwrap().0).unwrap();
        Self {
            session,
            before,
            after: read(),
        }
    }

    fn changing_steps(&self) -> Vec<StepId> {
        let steps = self.session.runbook().steps_with_phases();
        let changing = steps.filter(|(phase, model)| {
            !phase.always
                && model.danger > Danger::Reads
                && self.session.step(&model.id).unwrap().is_done()
        });
        changing.map(|(_, model)| model.id.clone()).collect()
    }

    /// True if the runbook says that the new data stays.
    fn keeps_new_data(&self) -> bool {
        let mut steps = self.session.runbook().all_steps();
        steps.any(|model| {
            model.danger >= Danger::Destroys && self.session.why_change_stays(model).is_some()
        })
    }
}

fn add_files(dir: &Path, root: &Path, files: &mut Files) {
    for path in fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
    {
        if path.is_dir() {
            add_files(&path, root, files);
        } else if let Ok(bytes) = fs::read(&path) {
            files.insert(
                path.strip_prefix(root).unwrap().to_owned(),
                text::digest::sha256_hex(bytes),
            );
        }
    }
}

/// Words of the paths that may differ after an abort.
pub struct Excused {
    /// The data, once the runbook says that the new data stays.
    pub data: &'static str,
    /// What the service writes when it runs.
    pub volatile: &'static [&'static str],
    /// Files that may be added, but not changed or removed.
    pub added: &'static [&'static str],
}

/// `run` gets a line for its answers file. Several trials run at once, because each one mostly waits.
pub fn assert_every_abort_puts_the_files_back(
    run: impl Fn(&str) -> Trial + Sync,
    excused: &Excused,
) {
    let steps = run("").changing_steps();
    let trials = steps.chunks(4).flat_map(|steps| {
        std::thread::scope(|scope| {
            let start = |step| {
                let (run, line) = (&run, format!("abort_after: {step}\n"));
                scope.spawn(move || run(&line))
            };
            let threads: Vec<_> = steps.iter().map(start).collect();
            threads
                .into_iter()
                .map(|thread| thread.join().unwrap())
                .collect::<Vec<_>>()
        })
    });
    let (mut wrong, mut compared) = (Vec::new(), 0);
    for (step, trial) in steps.iter().zip(trials) {
        let Trial {
            session,
            before,
            after,
        } = &trial;
        if !(session.is_over() && matches!(session.end_reason(), Some(EndReason::Abandoned { .. })))
        {
            wrong.push(format!("{step}: the abort has not ended"));
        }
        let keeps_data = trial.keeps_new_data();
        compared += usize::from(!keeps_data);
        for path in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
            let name = path.display().to_string();
            let has = |words: &[&str]| words.iter().any(|word| name.contains(word));
            let is_excused = has(excused.volatile)
                || keeps_data && has(&[excused.data])
                || !before.contains_key(path) && has(excused.added);
            if before.get(path) != after.get(path) && !is_excused {
                wrong.push(format!("{step}: {name}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(
        compared >= 4,
        "the data was compared after only {compared} of {steps:?}"
    );
}

fn abort_aurora(route: &str) {
    let run = |line: &str| {
        let rig = Rig::up(Scenario::CorruptLog, 3);
        // A scheduler rewrites its log whenever it opens it.
        let dir = rig.cluster().layout().dir().display().to_string();
        for host in ["s1", "s2", "s3"] {
            rig.run(&["practice", "service", "stop", host, "--dir", &dir])
                .expect(0);
        }
        let answers = answers_text(Scenario::CorruptLog)
            .replace("inputs:\n", &format!("inputs:\n  route: {route}\n"));
        let answers = rig.file("abort.yaml", &(answers + line));
        Trial::of(
            rig.cluster().layout().dir(),
            ["s1", "s2", "s3"],
            rig.state(),
            || {
                let ran = rig.start_recovery(&answers).wait(RECOVERY_TIMEOUT);
                eprintln!("{line}{}", ran.err);
            },
        )
    };
    let excused = Excused {
        data: "scheduler/db",
        volatile: &["var/log/", ".pid", ".stopped"],
        // The runbook leaves the start of a corrupt log blocked, and the session keeps its lock.
        added: &[
            ".no-start",
            "db.held",
            "db.session/",
            ".replaced",
            "/backups/",
        ],
    };
    assert_every_abort_puts_the_files_back(run, &excused);
}

#[test]
#[ignore = "long"]
fn the_official_route_can_be_aborted_after_each_change() {
    abort_aurora("official");
}

#[test]
#[ignore = "long"]
fn the_direct_route_can_be_aborted_after_each_change() {
    abort_aurora("direct");
}
