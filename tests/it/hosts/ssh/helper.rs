//! The copy of Firstlight on hosts: it returns the same results as the shell, and is deleted at the end.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, SystemTime},
};

use serde_json::{Value, json};

use super::rig::{Rig, stub};
use actions::{Environment, EvidenceStore, Secrets, check};
use aurora::backups::BackupReport;
use aurora_kinds::backup_report_of;
use hosts::Hosts;
use runbook::{
    inventory::load_inventory,
    kind::Kind,
    model::{HostName, StepId},
};
use session::{CheckPurpose, CheckRequest, EarlierOutputs, Finding, Report};
use testing::needs;
use testing::{replicas::directory, scheduler_logs::LOGS};

/// Larger than the limit for copying a log.
const LARGE_BYTES: usize = 257 << 20;

fn name() -> HostName {
    HostName::from("a")
}

/// Returns the cluster, with this program as the copy.
fn world(rig: &Rig, helper: &str) -> Environment {
    let text = rig
        .inventory_yaml("")
        .replace(" }\ngroups:", &format!(", helper: {helper} }}\ngroups:"));
    let inventory = Arc::new(load_inventory("west.yaml", text.as_bytes()).unwrap());
    let hosts = Hosts::new(&inventory, Some(stub()));
    let session = rig.dir.path().join("session");
    fs::create_dir_all(&session).unwrap();
    Environment::with_hosts(inventory, Secrets::default(), hosts)
        .with_evidence(EvidenceStore::in_session(session))
}

async fn run_check(world: &Environment, kind: &Value) -> Report {
    let kind: Kind = serde_json::from_value(kind.clone()).unwrap();
    let purpose = CheckPurpose::Gate {
        step: StepId::from("s"),
        host: name(),
        gate: 0,
        epoch: 0,
    };
    check(
        world,
        &CheckRequest {
            host: name(),
            kind,
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: 60_000,
            delay_ms: 0,
            purpose,
        },
    )
    .await
}

/// A small program that is sent instead of the real one, because debug builds are large. It records its path and then
/// runs the real one.
struct FakeHelper {
    path: PathBuf,
    runs: PathBuf,
}

impl FakeHelper {
    fn new(rig: &Rig) -> Self {
        let (path, runs) = (rig.dir.path().join("brought"), rig.dir.path().join("runs"));
        let text = format!(
            "#!/bin/sh\necho \"$0\" >> {}\nexec {} \"$@\"\n",
            runs.display(),
            stub().display()
        );
        fs::write(&path, text).unwrap();
        Self { path, runs }
    }

    /// Returns its path for each run.
    fn runs(&self) -> Vec<PathBuf> {
        fs::read_to_string(&self.runs)
            .unwrap_or_default()
            .lines()
            .map(PathBuf::from)
            .collect()
    }
}

async fn wait_for_path(path: &Path) {
    wait_for_existence(path, true).await;
}

async fn wait_for_removal(path: &Path) {
    wait_for_existence(path, false).await;
}

async fn wait_for_existence(path: &Path, wanted: bool) {
    for _ in 0..3000 {
        if path.exists() == wanted {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("{} is there: {}", path.display(), !wanted);
}

fn write_recorded(rig: &Rig, log: &str) -> PathBuf {
    let dir = rig.dir.path().join(log.replace('/', "-"));
    fs::create_dir_all(&dir).unwrap();
    for (file, bytes) in directory(log).files() {
        fs::write(dir.join(file), bytes).unwrap();
    }
    dir
}

#[tokio::test]
#[ignore = "long"]
async fn the_helper_returns_the_same_results_as_the_shell() {
    let Some(rig) = Rig::start(1, "") else { return };
    // Every directory that is created on a host is recorded here.
    let made = rig.dir.path().join("made");
    rig.host("a").program(
        "mkdir",
        &format!(
            "#!/bin/sh\ntouch {}\nexec /bin/mkdir \"$@\"\n",
            made.display()
        ),
    );
    let brought = FakeHelper::new(&rig);
    let (there, here) = (
        world(&rig, &brought.path.display().to_string()),
        world(&rig, "never"),
    );
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/aurora/backups");
    let backup = fs::read_dir(&data)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .min()
        .unwrap();
    let log = rig.dir.path().join("scheduler.log");
    fs::write(
        &log,
        &LOGS["aurora/02-s1-leader-populate-and-recordings.log"],
    )
    .unwrap();
    let kinds = [
        json!({ "replica": { "path": write_recorded(&rig, "aurora-log/aurora-framed/r1") } }),
        json!({ "replica": { "path": write_recorded(&rig, "replicated-log/missing-current"), "sound": true } }),
        json!({ "replica": { "path": rig.dir.path().join("none/log") } }),
        json!({ "backups": { "dir": data } }),
        json!({ "backup": { "path": backup } }),
        json!({ "log_lines": { "file": log } }),
        json!({ "log_lines": { "file": log, "contains": "Elected" } }),
    ];
    let mut expected = Vec::new();
    for kind in &kinds {
        expected.push(run_check(&here, kind).await);
    }
    assert!(
        !made.exists() && brought.runs().is_empty(),
        "something was written on the host"
    );
    for (kind, expected) in kinds.iter().zip(&expected) {
        assert_eq!(&run_check(&there, kind).await, expected, "{kind}");
    }
    let reports = [&there, &here].map(|world| {
        let host = world.hosts.get(&name()).unwrap();
        let path = backup.display().to_string();
        async move {
            backup_report_of(&*host, &path)
                .await
                .map(|report| BackupReport {
                    age_ms: None,
                    ..report
                })
        }
    });
    let [one, other] = reports;
    assert_eq!(one.await.unwrap(), other.await.unwrap());
    // All were read there by the same copy, and each backup in a run of its own.
    let runs = brought.runs();
    assert!(
        made.exists() && runs.len() > kinds.len() && runs.iter().all(|run| run == &runs[0]),
        "{runs:?}"
    );
    there.hosts.close().await;
    assert!(!runs[0].parent().unwrap().exists(), "it was left behind");
    here.hosts.close().await;
}

#[tokio::test]
async fn a_log_too_large_to_copy_is_read_on_the_host() {
    let Some(rig) = Rig::start(1, "") else { return };
    let brought = FakeHelper::new(&rig);
    let (there, here) = (
        world(&rig, &brought.path.display().to_string()),
        world(&rig, "never"),
    );
    let dir = write_recorded(&rig, "replicated-log/small-healthy");
    let kind = json!({ "replica": { "path": dir } });
    let small = run_check(&here, &kind).await;
    // It takes no space on the disk.
    let sparse = fs::File::create(dir.join("LOG.old")).unwrap();
    sparse.set_len(LARGE_BYTES as u64).unwrap();
    let unknown = run_check(&here, &kind).await;
    let told = format!("{} {:?}", unknown.seen, unknown.details);
    assert!(
        told.contains("too many to copy") && told.contains("ssh.helper"),
        "{told}"
    );
    assert_eq!(unknown.finding, Finding::Unknown);
    let large = run_check(&there, &kind).await;
    assert_eq!((large.finding, &large.seen), (Finding::Holds, &small.seen));
    assert_eq!(large.outputs["values"], small.outputs["values"]);
    there.hosts.close().await;
    here.hosts.close().await;
}

#[tokio::test]
async fn a_changed_or_deleted_helper_is_uploaded_again() {
    let Some(rig) = Rig::start(1, "") else { return };
    let brought = FakeHelper::new(&rig);
    let world = world(&rig, &brought.path.display().to_string());
    // The copy of a killed process, and one that is in use.
    let left = ["left", "used"].map(|what| {
        let dir = PathBuf::from(format!(
            "/var/tmp/firstlight-helper-{what}-{}",
            std::process::id()
        ));
        fs::create_dir_all(&dir).unwrap();
        dir
    });
    let long_ago = fs::FileTimes::new().set_modified(SystemTime::now() - Duration::from_hours(3));
    fs::File::open(&left[0])
        .unwrap()
        .set_times(long_ago)
        .unwrap();
    let kind =
        json!({ "replica": { "path": write_recorded(&rig, "replicated-log/small-healthy") } });
    let expected = run_check(&world, &kind).await;
    let stay = left.each_ref().map(|dir| dir.exists());
    fs::remove_dir(&left[1]).unwrap();
    assert_eq!(stay, [false, true]);
    let first = brought.runs().pop().unwrap();
    // Somebody changes the copy.
    let ran = rig.dir.path().join("ran");
    fs::remove_file(&first).unwrap();
    fs::write(&first, format!("#!/bin/sh\ntouch {}\n", ran.display())).unwrap();
    fs::set_permissions(&first, std::os::unix::fs::PermissionsExt::from_mode(0o700)).unwrap();
    assert_eq!(run_check(&world, &kind).await, expected);
    let second = brought.runs().pop().unwrap();
    assert!(!ran.exists() && second != first && !first.exists());
    // Somebody deletes the copy.
    fs::remove_dir_all(second.parent().unwrap()).unwrap();
    assert_eq!(run_check(&world, &kind).await, expected);
    let third = brought.runs().pop().unwrap();
    assert!(third != second && brought.runs().len() == 3);
    world.hosts.close().await;
    assert!(!third.parent().unwrap().exists());
}

#[tokio::test]
async fn a_cancelled_check_ends_its_processes_on_the_host() {
    let Some(rig) = Rig::start(1, "") else { return };
    let brought = FakeHelper::new(&rig);
    let world = world(&rig, &brought.path.display().to_string());
    let journal = rig.dir.path().join("journal");
    let text = format!(
        "#!/bin/sh\necho $$ > {0}.new; mv {0}.new {0}; exec sleep 600\n",
        journal.display()
    );
    rig.host("a").program("journalctl", &text);
    let kind = json!({ "log_lines": { "file": "journal:aurora-scheduler" } });
    tokio::select! {
        report = run_check(&world, &kind) => panic!("{report:?}"),
        () = wait_for_path(&journal) => {}
    }
    let pid = fs::read_to_string(&journal).unwrap().trim().to_owned();
    assert_eq!(brought.runs().len(), 1);
    wait_for_removal(&Path::new("/proc").join(pid)).await;
    world.hosts.close().await;
}

#[tokio::test]
#[ignore = "long"]
async fn the_shell_reads_and_says_why_if_the_helper_cannot_run() {
    let Some(rig) = Rig::start(1, "") else { return };
    let kind =
        json!({ "replica": { "path": write_recorded(&rig, "replicated-log/small-healthy") } });
    let here = world(&rig, "never");
    let expected = run_check(&here, &kind).await;
    here.hosts.close().await;
    let falls_back = async |rig: &Rig, helper: &str, why: &str| {
        let world = world(rig, helper);
        for _ in 0..2 {
            let found = run_check(&world, &kind).await;
            let said = found
                .details
                .iter()
                .find(|line| line.starts_with("read over the network, because"));
            assert!(said.is_some_and(|said| said.contains(why)), "{found:?}");
            assert_eq!(
                (&found.seen, &found.outputs["summary"]),
                (&expected.seen, &expected.outputs["summary"])
            );
        }
        world.hosts.close().await;
    };
    falls_back(&rig, "/none/firstlight", "/none/firstlight: No such file").await;
    // The configured program is not Firstlight.
    falls_back(&rig, "/bin/true", "answers in a different format").await;
    rig.host("a").program("uname", "#!/bin/sh\necho s390x\n");
    falls_back(&rig, "/bin/true", "the host is s390x, the binary is for ").await;

    // Programs cannot run from the usual writable directories.
    let shut = "for d in /var/tmp /tmp; do mount --bind $d $d && mount -o remount,bind,noexec $d || exit 1; done";
    let wrapped =
        format!("ForceCommand unshare --mount sh -c '{shut}; eval \"$SSH_ORIGINAL_COMMAND\"'");
    if !needs::mounts() {
        return;
    }
    let Some(shut) = Rig::start(1, &wrapped) else {
        return;
    };
    let brought = FakeHelper::new(&shut);
    falls_back(
        &shut,
        &brought.path.display().to_string(),
        "it cannot be kept and run in /var/tmp /tmp",
    )
    .await;
    assert!(brought.runs().is_empty());

    // One directory is full.
    let full = "mount -t tmpfs -o size=64k tmpfs /var/tmp";
    let Some(full) = Rig::start(
        1,
        &format!("ForceCommand unshare --mount sh -c '{full}; eval \"$SSH_ORIGINAL_COMMAND\"'"),
    ) else {
        return;
    };
    let brought = FakeHelper::new(&full);
    let text = fs::read_to_string(&brought.path).unwrap() + &"#".repeat(100_000);
    fs::write(&brought.path, text).unwrap();
    let world = world(&full, &brought.path.display().to_string());
    assert_eq!(run_check(&world, &kind).await.seen, expected.seen);
    assert!(
        brought.runs().iter().any(|run| run.starts_with("/tmp")),
        "{:?}",
        brought.runs()
    );
    world.hosts.close().await;
}
