//! A backup as a whole log. Aurora 0.23 has accepted the logs `plain`, `framed` and `half-done` in `tests/data/direct`,
//! and has failed with the others.

use std::{
    fs,
    io::Read as _,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
};

use async_trait::async_trait;
use serde_json::{Value, json};

use super::kinds::world;
use crate::e2e::rig::Rig;
use actions::{Environment, EvidenceStore, Sink, StopSignal, attempt};
use aurora::{
    snapshot::{decode_snapshot, encode_snapshot, load_failure, read_backup},
    types::Snapshot,
};
use hosts::{
    HostError,
    shell::ShellHost,
    transport::{LocalTransport, RunningScript, Transport},
};
use logs::replog::{files_with_wal, initialized_files};
use session::{ActionRequest, AttemptId, EarlierOutputs, Finding, Outcome};

pub fn data(name: &str) -> Vec<u8> {
    let packed = fs::File::open(format!(
        "{}/tests/data/direct/{name}.gz",
        env!("CARGO_MANIFEST_DIR")
    ));
    let mut bytes = Vec::new();
    flate2::read::GzDecoder::new(packed.unwrap())
        .read_to_end(&mut bytes)
        .unwrap();
    bytes
}

fn unpacked(rig: &Rig, name: &str) -> String {
    fs::write(rig.path(name), data(name)).unwrap();
    rig.path(name).display().to_string()
}

fn write_log(dir: &Path, files: Vec<(&str, Vec<u8>)>) -> String {
    fs::create_dir_all(dir).unwrap();
    for (name, bytes) in files {
        fs::write(dir.join(name), bytes).unwrap();
    }
    dir.display().to_string()
}

#[test]
fn a_backup_becomes_the_bytes_that_aurora_has_accepted() {
    let rig = Rig::bare();
    for (name, begin) in [("plain", "1032"), ("framed", "2061"), ("half-done", "3076")] {
        let (backup, to) = (
            unpacked(&rig, &format!("{name}.backup")),
            rig.path(name).display().to_string(),
        );
        assert!(
            rig.run(&["backup", "to-log", &backup, "--to", &to])
                .expect(3)
                .err
                .contains("--beyond")
        );
        rig.run(&["backup", "to-log", &backup, "--to", &to, "--begin", begin])
            .expect(0);
        assert!(
            fs::read(format!("{to}/000004.log")).unwrap() == data(&format!("{name}.log")),
            "{name}"
        );
    }
}

#[test]
fn what_aurora_could_not_load_is_refused() {
    let rig = Rig::bare();
    let (backup, to) = (
        unpacked(&rig, "quota.backup"),
        rig.path("new").display().to_string(),
    );
    for name in ["truncated", "missing-chunk", "quota"] {
        let log = write_log(
            &rig.path(name),
            files_with_wal(data(&format!("{name}.log"))),
        );
        rig.run(&["log", "rebuild", &log, "--to", &to]).expect(3);
    }
    assert!(
        rig.run(&["backup", "verify", &backup])
            .expect(12)
            .out
            .contains("quota of")
    );
    rig.run(&["backup", "verify", &backup, "--release", "0.19.0"])
        .expect(0);
    rig.run(&["backup", "to-log", &backup, "--to", &to, "--begin", "5"])
        .expect(12);
    assert!(!Path::new(&to).exists());
}

#[test]
fn only_the_releases_that_fail_refuse_a_backup() {
    fn without(snapshot: &mut Snapshot, ids: &[i16]) {
        let details = snapshot.job_updates.as_mut().unwrap().0[0]
            .details
            .as_mut()
            .unwrap();
        details
            .update
            .as_mut()
            .unwrap()
            .instructions
            .as_mut()
            .unwrap()
            .fields
            .retain(|(id, _)| !ids.contains(id));
    }
    // Returns the first release that refuses it, and whether an unknown one does.
    let refusals = |change: fn(&mut Snapshot)| {
        let mut snapshot = decode_snapshot(&data("plain.backup")).unwrap();
        change(&mut snapshot);
        let parts = read_backup(&encode_snapshot(&snapshot)).unloadable;
        (
            (5..28).find(|minor| load_failure(&parts, Some(&format!("0.{minor}.0"))).is_some()),
            load_failure(&parts, None).is_some(),
        )
    };
    assert_eq!(refusals(|_| ()), (None, false));
    assert_eq!(
        refusals(|all| all.quotas.as_mut().unwrap().0[0]
            .quota
            .as_mut()
            .unwrap()
            .resources = None),
        (Some(21), false)
    );
    assert_eq!(
        refusals(|all| all.host_attributes.as_mut().unwrap().0[0].mode = None),
        (Some(19), true)
    );
    assert_eq!(
        refusals(|all| all.cron_jobs.as_mut().unwrap().0[0].job_configuration = None),
        (Some(19), true)
    );
    assert_eq!(refusals(|all| without(all, &[1, 2])), (Some(19), true));
    assert_eq!(refusals(|all| without(all, &[3])), (Some(22), true));
}

/// Runs a number of scripts, and then loses the connection.
#[derive(Debug)]
struct Line {
    local: LocalTransport,
    left: AtomicI64,
    mount_point: Option<String>,
}

#[async_trait]
impl Transport for Line {
    async fn start(&self, script: &str) -> Result<RunningScript, HostError> {
        let is_change = script.contains("sync_dir_of");
        if self.left.fetch_sub(is_change.into(), Ordering::Relaxed) <= 0 {
            return Err(HostError::ConnectionLost {
                operation: "run",
                path: String::new(),
                why: "cut".into(),
            });
        }
        let Some(dir) = &self.mount_point else {
            return self.local.start(script).await;
        };
        self.local
            .start(&format!(
                "exec unshare --mount sh -c 'mount --bind {dir} {dir} && exec sh -c \"$0\"' {}",
                shlex::try_quote(script).unwrap()
            ))
            .await
    }
}

/// Two hosts with the directories `s1` and `s2`, and a log that was built.
struct Site {
    rig: Rig,
    env: Environment,
    known: EarlierOutputs,
    line: Arc<Line>,
}

impl Site {
    async fn new(is_mounted: bool) -> Self {
        let rig = Rig::bare();
        let hosts = ["s1", "s2"].map(|name| json!({ "name": name, "reach": "local", "vars": { "log_dir": write_log(&rig.path(name), Vec::new()) } }));
        let line = Arc::new(Line {
            local: LocalTransport::new(Some(Path::new(crate::binary()))),
            left: i64::MAX.into(),
            mount_point: is_mounted.then(|| rig.path("s1").display().to_string()),
        });
        let mut env = world(&json!(hosts)).with_evidence(EvidenceStore::in_session(write_log(
            &rig.path("id"),
            Vec::new(),
        )));
        env.hosts = env
            .hosts
            .with_host(Arc::new(ShellHost::new("s1".into(), line.clone())));
        let backup = json!({ "backup": { "path": unpacked(&rig, "plain.backup") } });
        let mut site = Self {
            rig,
            env,
            known: EarlierOutputs::new(),
            line,
        };
        for (register, kind) in [
            ("chosen", backup),
            (
                "direct",
                json!({ "backup_log": { "backup": "chosen", "begin": "1032" } }),
            ),
        ] {
            let outcome = site.run(kind).await;
            let Outcome::Done(report) = outcome else {
                panic!("{outcome:?}")
            };
            site.known
                .insert(register.into(), [("s1".into(), report.outputs)].into());
        }
        site
    }

    async fn run(&self, kind: Value) -> Outcome {
        let request = ActionRequest {
            attempt: AttemptId(1),
            step: "s".into(),
            host: "s1".into(),
            kind: serde_json::from_value(kind).unwrap(),
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: self.known.clone(),
            timeout_ms: 60_000,
        };
        attempt(&self.env, &request, &Sink::none(), &StopSignal::never()).await
    }

    /// True if it succeeds with this many changes.
    async fn works(&self, action: &str, changes: i64) -> bool {
        let path = self.rig.path("s1").display().to_string();
        let user = self
            .env
            .host(&"s2".into())
            .unwrap()
            .stat(&path)
            .await
            .unwrap()
            .unwrap()
            .owner;
        self.line.left.store(changes, Ordering::Relaxed);
        let outcome = self.run(json!({ "new_log": { action: { "among": "schedulers", "path": path, "user": user, "from": ["direct"] } } })).await;
        matches!(outcome, Outcome::Done(report) if report.finding == Finding::Holds)
    }

    fn has_new_log(&self) -> bool {
        fs::read(self.rig.path("s1/000004.log")).ok() == Some(data("plain.log"))
    }
}

const ALL: i64 = i64::MAX;

#[tokio::test]
async fn each_action_continues_after_a_cut_also_in_a_mount_point() {
    for is_mounted in [false, testing::needs::mounts()] {
        let site = Site::new(is_mounted).await;
        let names = || fs::read_dir(site.rig.path("s1")).unwrap().count();
        for changes in 0..6 {
            site.works("stage", changes).await;
            assert!(site.works("stage", ALL).await && site.works("staged", ALL).await);
            assert_eq!(names(), usize::from(is_mounted));
            site.works("install", changes).await;
            let is_complete = site.rig.path("s1/CURRENT").exists();
            assert_eq!(
                (is_complete, site.works("installed", ALL).await),
                (changes >= if is_mounted { 4 } else { 1 }, is_complete)
            );
            assert!(site.works("install", ALL).await && site.has_new_log() && names() == 4);
            site.works("remove", changes).await;
            assert_eq!(site.has_new_log(), changes == 0);
            assert!(site.works("remove", ALL).await && names() == 0);
        }
    }
}

#[tokio::test]
async fn a_blank_log_is_replaced_but_another_state_stops_every_host() {
    let site = Site::new(false).await;
    let other = || write_log(&site.rig.path("s2"), files_with_wal(data("framed.log")));
    write_log(&site.rig.path("s1"), initialized_files());
    other();
    assert!(!site.works("install", ALL).await && !site.has_new_log());
    write_log(&site.rig.path("s2"), initialized_files());
    assert!(site.works("install", ALL).await && !site.works("installed_everywhere", ALL).await);
    assert!(site.rig.path("s1.aside-id-replaced-1/CURRENT").exists());
    other();
    assert!(!site.works("remove", ALL).await && site.has_new_log());
}

#[tokio::test]
async fn a_changed_log_is_noticed_until_its_rename_begins() {
    let mut site = Site::new(false).await;
    let path = write_log(&site.rig.path("s2"), initialized_files());
    let Outcome::Done(read) = site.run(json!({ "replica": { "path": path } })).await else {
        panic!("not read")
    };
    site.known
        .insert("stopped".into(), [("s2".into(), read.outputs)].into());
    for (file, passes) in [
        ("s2/LOG", true),
        ("s2/000007.log", false),
        ("s2.aside-id-a7.manifest", true),
    ] {
        fs::write(site.rig.path(file), "").unwrap();
        let outcome = site
            .run(json!({ "logs_unchanged": { "since": "stopped", "among": "schedulers" } }))
            .await;
        assert_eq!(matches!(outcome, Outcome::Done(_)), passes, "{file}");
    }
}
