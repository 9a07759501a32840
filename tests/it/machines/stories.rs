//! Incidents from a real site, with its replicas, and the complete procedure over ssh. The tests check which tasks run at
//! the end.

use std::{collections::BTreeMap, fs, path::Path};

use firstlight::{
    aurora::{
        log_entry::{LogEntry, Op, Reassembler},
        schema::SetOf,
        snapshot::encode_snapshot,
        types::{ScheduledTask, Snapshot},
    },
    practice::{Cluster, Scenario, replica_store::ReplicaStore},
    replog::{MemoryDir, RebuildInput, rebuild},
    session::Command,
};

use super::{
    dead::{force_election, unmark},
    init::Init,
    rig::Site,
    site::seed_master,
};
use crate::{
    e2e::{
        cluster_checks::{Before, leftovers, log_lines, running},
        dead_host::apply_command,
        rig::{RECOVERY_TIMEOUT, Rig, answers_text, get, wait_for},
        scenarios::outputs,
        survivor::recover,
    },
    practice_returning::cut,
    replog::directory,
    services::script,
};

const HOSTS: [&str; 3] = ["s1", "s2", "s3"];
/// When the backup was written, and its name.
const BACKUP_MS: i64 = 1_797_955_200_000;
const BACKUP: &str = "scheduler-backup-2026-12-22-16-00";

/// Replaces a scheduler's log directory with a replica's files.
fn replace_replica(dir: &Path, files: &MemoryDir) {
    fs::remove_dir_all(dir).unwrap();
    fs::create_dir(dir).unwrap();
    files
        .files()
        .iter()
        .for_each(|(name, bytes)| fs::write(dir.join(name), bytes).unwrap());
}

/// Two backups of the combined state of these replicas: from the middle of their log, and from its end.
fn states(replicas: &[&MemoryDir]) -> [Vec<u8>; 2] {
    let parts: Vec<RebuildInput<'_>> = replicas
        .iter()
        .map(|source| RebuildInput {
            name: "one".to_owned(),
            source: *source,
        })
        .collect();
    let dir = tempfile::tempdir().unwrap();
    for (name, bytes) in rebuild(&parts, None, None).unwrap().files {
        fs::write(dir.path().join(name), bytes).unwrap();
    }
    let (store, found) = ReplicaStore::open(dir.path()).unwrap();
    [u64::midpoint(found.begin, found.end), found.end].map(|last| {
        let payloads = store
            .read(found.begin..=last)
            .into_iter()
            .map(|(_, payload)| payload);
        let mut frames = Reassembler::new();
        let entries = payloads
            .filter(|payload| !payload.is_empty())
            .filter_map(|one| frames.push(&one).unwrap().entry);
        encode_snapshot(&replayed(entries))
    })
}

/// A scheduler's tasks after it has replayed these entries.
fn replayed(entries: impl Iterator<Item = LogEntry>) -> Snapshot {
    let (mut state, mut tasks) = (Snapshot::default(), BTreeMap::new());
    let keep = |task: ScheduledTask| (task.id().to_owned(), task);
    for entry in entries.map(|entry| entry.inflate().unwrap()) {
        let LogEntry::Transaction(changes) = entry else {
            if let Some(snapshot) = entry.into_snapshot().unwrap() {
                tasks = snapshot
                    .tasks
                    .iter()
                    .flat_map(|tasks| tasks.0.iter().cloned())
                    .map(keep)
                    .collect();
                state = snapshot;
            }
            continue;
        };
        for change in changes.into_operations().flatten() {
            match change {
                Op::SaveTasks(saved) => tasks.extend(saved.into_iter().map(keep)),
                Op::RemoveTasks(ids) => ids.iter().for_each(|id| drop(tasks.remove(id))),
                Op::SaveFrameworkId(id) => {
                    state.metadata.get_or_insert_default().framework_id = Some(id);
                }
                _ => {}
            }
        }
    }
    state.timestamp_ms = BACKUP_MS;
    state.tasks = Some(SetOf(tasks.into_values().collect()));
    state
}

/// Starts the practice cluster with an incident's replicas, and a backup from the middle of their log. The master runs the
/// tasks that exist at the end of the log.
fn start_incident(
    scenario: Scenario,
    replicas: [Option<&MemoryDir>; 3],
    whole: &[&MemoryDir],
) -> Option<(Site, Rig, Before)> {
    let prepare = |cluster: &Cluster| {
        let [backup, now] = states(whole);
        for (name, replica) in HOSTS.iter().zip(replicas) {
            let home = cluster.layout().home(name);
            replace_replica(
                &home.log_dir(),
                replica.unwrap_or(&MemoryDir::new("wiped", BTreeMap::new())),
            );
            fs::write(home.log_file(), "").unwrap();
            for old in fs::read_dir(home.backup_dir()).unwrap() {
                fs::remove_file(old.unwrap().path()).unwrap();
            }
        }
        fs::write(
            cluster.layout().home("s1").backup_dir().join(BACKUP),
            backup,
        )
        .unwrap();
        seed_master(&cluster.layout().master_state(), &now);
    };
    let (site, rig) = Site::up_with(Init::Runit, scenario, 3, prepare)?;
    let before = Before::of(&rig);
    Some((site, rig, before))
}

/// The tasks that the master was told to kill.
fn killed(rig: &Rig) -> Vec<String> {
    let lines = fs::read_to_string(rig.cluster().layout().master_kills()).unwrap_or_default();
    lines.lines().map(str::to_owned).collect()
}

/// Waits until the scheduler that leads has compared its tasks with those of the master.
fn wait_for_reconciliation(rig: &Rig) {
    let compared = "Performing implicit reconciliation";
    wait_for(
        "the first implicit reconciliation",
        RECOVERY_TIMEOUT,
        || (log_lines(rig, compared) > 0).then_some(()),
    );
}

/// Recovers the log from the damaged replicas, and asserts that all tasks still run.
fn recovers_everything(rig: &Rig, before: &Before, from: &str) {
    recover(rig, &answers_text(Scenario::LostQuorum)).expect(9);
    let rebuilt = outputs(rig, "rebuilt");
    assert_eq!(
        (&rebuilt["from"], &rebuilt["loses"]),
        (&from.into(), &"nothing, as far as is known".into()),
        "{rebuilt}"
    );
    assert_eq!(rebuilt["kills"], 0, "{rebuilt}");
    wait_for_reconciliation(rig);
    before.assert_nothing_lost(rig);
    assert_eq!(killed(rig), Vec::<String>::new());
    assert!(
        rig.report().contains("no backup was restored"),
        "{}",
        rig.report()
    );
    rig.verify();
}

/// The recovered log is older than that of a dead host. The host returns and takes part in an election, but undoes nothing.
#[test]
#[ignore = "long"]
fn a_returning_newer_replica_does_not_undo_a_recovered_older_log() {
    let (older, newer) = (
        cut("site-2/older/aurora1", 7),
        cut("site-2/older/aurora3", 14),
    );
    // The dead host gets its log only after it is dead. Otherwise the others would copy it.
    let Some((mut site, rig, _)) =
        start_incident(Scenario::DeadHost, [Some(&older), None, None], &[&newer])
    else {
        return;
    };
    site.machine("s3").crash();
    let home = rig.cluster().layout().home("s3");
    replace_replica(&home.log_dir(), &newer);
    recover(
        &rig,
        &answers_text(Scenario::DeadHost).replace("survivor: restore", "survivor: copy"),
    )
    .expect(9);
    let rebuilt = outputs(&rig, "rebuilt");
    assert_eq!(rebuilt["newer"], "yes", "{rebuilt}");
    assert!(
        rebuilt["costs"]
            .as_str()
            .unwrap()
            .contains("s3 IS EXCLUDED"),
        "{rebuilt}"
    );
    let kills = usize::try_from(rebuilt["kills"].as_u64().unwrap()).unwrap();
    assert_ne!(kills, 0, "the dead host alone knows the newest tasks");
    wait_for_reconciliation(&rig);
    wait_for(
        "what the old log does not know is killed",
        RECOVERY_TIMEOUT,
        || (killed(&rig).len() == kills).then_some(()),
    );
    unmark(&rig);
    let recovered = running(&rig).unwrap();

    fs::remove_file(home.off_file()).unwrap();
    let service = site.dir().join("s3/service/aurora-scheduler");
    fs::write(service.join("down"), "").unwrap();
    site.machine("s3").boot();
    site.machine("s3").wait_until_up();
    let settle = [
        "settle",
        "s3",
        "--because",
        "its scheduler copied the log of the others",
    ];
    let refused = rig.run(&settle).expect(3).err;
    let checked = rig.run(&["doctor", "--json", &rig.inventory()]).out;
    for said in [refused, checked] {
        assert!(said.contains("before the others begin"), "{said}");
    }
    // Nobody moves its log aside, so its scheduler starts on the old log.
    fs::remove_file(service.join("down")).unwrap();
    site.machine("s3")
        .shell(&format!("sv up {}", service.display()));
    let at = rig.cluster().plan().schedulers[2].http_address();
    wait_for("its scheduler answers", RECOVERY_TIMEOUT, || {
        get(&at, "/vars")
    });
    force_election(&mut site, &rig);
    assert_eq!(running(&rig).unwrap(), recovered);
    // The recommended repair: rename and keep the old log, so that the scheduler copies the log from the others.
    site.machine("s3")
        .shell(&format!("sv -w 30 stop {}", service.display()));
    fs::rename(home.log_dir(), home.log_dir().with_extension("old")).unwrap();
    site.machine("s3")
        .shell(&format!("sv start {}", service.display()));
    wait_for("it was seen to", RECOVERY_TIMEOUT, || {
        (rig.run(&settle).code == Some(0)).then_some(())
    });
    assert_eq!(running(&rig).unwrap(), recovered);
}

/// The MANIFEST of every replica was cut to 20 bytes.
#[test]
#[ignore = "long"]
fn a_log_is_recovered_from_replicas_with_truncated_manifests() {
    let replicas =
        ["aurora1", "aurora2", "aurora3"].map(|host| directory(&format!("site-2/cut/{host}")));
    let all = replicas.each_ref();
    let Some((_site, rig, before)) = start_incident(Scenario::Healthy, all.map(Some), &all) else {
        return;
    };
    recovers_everything(&rig, &before, "s3 and s1");
}

/// Of three replicas one was wiped, one opens and has ten holes, and one does not open and has every position.
#[test]
#[ignore = "long"]
fn a_log_is_recovered_from_a_replica_with_holes_and_a_damaged_one() {
    let replicas =
        ["aurora1", "aurora2", "aurora3"].map(|host| directory(&format!("site-2/holes/{host}")));
    let all = replicas.each_ref();
    let Some((_site, rig, before)) = start_incident(Scenario::Healthy, all.map(Some), &all) else {
        return;
    };
    recovers_everything(&rig, &before, "s2 and s3");
}

/// A host died while the backup was chosen, and comes back with flags that isolate its scheduler from the Mesos master.
#[test]
#[ignore = "long"]
fn settle_refuses_a_returned_host_that_runs_with_prepared_flags() {
    let Some((mut site, rig)) = Site::up(Init::Runit, Scenario::WipedLog, 3) else {
        return;
    };
    let before = Before::of(&rig);
    let text = answers_text(Scenario::WipedLog);
    let asked = text.replace("tick: { all: true }", "tick: { only: [old-log-first] }");
    rig.start_recovery(&rig.file("asked.yaml", &asked))
        .wait(RECOVERY_TIMEOUT)
        .expect(4);
    site.machine("s3").crash();
    let home = rig.cluster().layout().home("s3");
    // The files of a machine that is off must not be read.
    let off = [home.off_file(), rig.path("site").join("s3/machine.off")];
    off.iter().for_each(|file| fs::write(file, "").unwrap());
    let known = text.replace("inputs:\n", "leave_out: { s3: its disk died }\ninputs:\n");
    rig.start(&[
        "resume",
        &rig.id(),
        "--answers",
        &rig.file("known.yaml", &known),
    ])
    .wait(RECOVERY_TIMEOUT)
    .expect(0);
    unmark(&rig);
    before.assert_recovered(&rig);

    off.iter().for_each(|file| fs::remove_file(file).unwrap());
    site.machine("s3").boot();
    site.machine("s3").wait_until_up();
    let at = rig.cluster().plan().schedulers[2].http_address();
    wait_for("its scheduler answers", RECOVERY_TIMEOUT, || {
        get(&at, "/vars")
    });
    let settle = [
        "settle",
        "s3",
        "--because",
        "its flags are back, and it was restarted",
    ];
    let isolated = |when: &str| {
        let refused = rig.run(&settle).expect(3).err;
        assert!(
            refused.contains("was started with -mesos_master_address="),
            "{when}: {refused}"
        );
    };
    isolated("with the flags of the restore");
    // Restore the original flags file as instructed. Neither the file alone nor starting the running service has any
    // effect.
    let flags = home.flags_file();
    let original = leftovers(&rig)
        .into_iter()
        .find(|path| path.parent() == flags.parent())
        .unwrap();
    fs::rename(original, flags).unwrap();
    let service = rig.path("site/s3/service/aurora-scheduler");
    site.machine("s3")
        .shell(&format!("sv start {}", service.display()));
    isolated("with its own flags in the file");
    site.machine("s3")
        .shell(&format!("sv restart {}", service.display()));
    wait_for("it was seen to", RECOVERY_TIMEOUT, || {
        (rig.run(&settle).code == Some(0)).then_some(())
    });
    force_election(&mut site, &rig);
    unmark(&rig);
    before.assert_recovered(&rig);
}

/// A scheduler has deadlocked, and ignores SIGTERM. Firstlight names its process, and kills it if the answers say so. It
/// does not prevent an abort.
#[test]
#[ignore = "long"]
fn a_scheduler_that_ignores_sigterm_is_killed_only_on_request() {
    let Some((site, rig)) = Site::up(Init::Runit, Scenario::Healthy, 3) else {
        return;
    };
    let before = Before::of(&rig);
    // runit runs these programs before it sends TERM, and after it has sent CONT. It sends no TERM if the first one
    // succeeds. The first process that is told to stop hangs: on a busy machine the scheduler may have been restarted by
    // then.
    let service = site.dir().join("s2/service/aurora-scheduler");
    let read = |file: &str| {
        fs::read_to_string(service.join(file))
            .unwrap()
            .trim()
            .to_owned()
    };
    for asked in ["t", "d"] {
        let hangs = "#!/bin/sh\n[ -e hung ] || cp supervise/pid hung\ncmp -s hung supervise/pid && kill -STOP $(cat hung)\n";
        script(&service.join("control").join(asked), hangs);
    }

    let text = answers_text(Scenario::Healthy);
    let ran = rig
        .start_recovery(&rig.file("answers.yaml", &text))
        .wait(RECOVERY_TIMEOUT)
        .expect(7);
    let pid = read("hung");
    let named = format!("scheduler ignores its stop command: process {pid}, started at");
    assert!(
        ran.err.contains(&named) && ran.err.contains("`kill: { s2: WHY }`"),
        "{}",
        ran.tail()
    );
    assert_eq!(read("supervise/pid"), pid, "nobody ended it");
    apply_command(
        &rig,
        &Command::Abandon {
            reason: "we restore tomorrow".to_owned(),
        },
    );
    let with_kill = text.replace("inputs:\n", "kill: { s2: it deadlocked }\ninputs:\n");
    let ran = rig
        .start(&[
            "resume",
            &rig.id(),
            "--answers",
            &rig.file("kill.yaml", &with_kill),
        ])
        .wait(RECOVERY_TIMEOUT);
    assert!(ran.err.contains("practice is UP"), "{}", ran.tail());
    assert!(
        rig.report().contains("SIGKILL on s2: it deadlocked"),
        "{}",
        rig.report()
    );
    assert_ne!(read("supervise/pid"), pid);
    before.assert_nothing_lost(&rig);
}
