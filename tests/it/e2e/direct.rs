//! The direct route on the practice cluster. `FIRSTLIGHT_ALL_ROUTES=1` compares both routes in every scenario.

use std::{fs, process::Command};

use super::{
    cluster_checks::{Before, log_lines},
    rig::{RECOVERY_TIMEOUT, RUNBOOK, Rig, answers, answers_text},
    scenarios::outputs,
};
use aurora::snapshot::{decode_snapshot, encode_snapshot, read_backup};
use practice::Scenario;

fn with_route(rig: &Rig, scenario: Scenario, route: &str) -> String {
    rig.file(
        "route.yaml",
        &answers_text(scenario).replace("inputs:\n", &format!("inputs:\n  route: {route}\n")),
    )
}

fn backups(rig: &Rig) -> impl Iterator<Item = std::path::PathBuf> {
    let dirs =
        ["s1", "s2", "s3"].map(|host| fs::read_dir(rig.cluster().layout().home(host).backup_dir()));
    dirs.into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.unwrap().path())
}

/// What the leader's own last backup has, and how many tasks the master has lost. Ids differ between clusters.
fn final_state(scenario: Scenario, route: &str, check: fn(&Rig, &Before)) -> String {
    let rig = Rig::up(scenario, 3);
    let before = Before::of(&rig);
    if scenario == Scenario::BrokenSnapshot {
        let dry = rig
            .run(&[
                "run",
                RUNBOOK,
                "--cluster",
                &rig.inventory(),
                "--answers",
                &with_route(&rig, scenario, route),
                "--dry-run",
                "--verbose",
            ])
            .expect(0);
        assert!(
            dry.out.contains("would wait until a scheduler") && !dry.out.contains("(0 files"),
            "{}",
            dry.out
        );
    }
    let commits = log_lines(&rig, "] commitRecovery(");
    rig.start_recovery(&with_route(&rig, scenario, route))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    assert_eq!(
        log_lines(&rig, "] commitRecovery(") > commits,
        route == "official"
    );
    assert_eq!(outputs(&rig, "happened")["as_predicted"], "yes");
    check(&rig, &before);
    let newest = backups(&rig)
        .map(|path| read_backup(&fs::read(path).unwrap()))
        .max_by_key(|backup| backup.timestamp_ms)
        .unwrap();
    assert_eq!(
        outputs(&rig, "chosen")["framework_id"].as_str(),
        newest.framework_id.as_deref()
    );
    let lists = newest.lists;
    let jobs: Vec<_> = lists
        .by_job
        .iter()
        .map(|(job, count)| (job, count.active))
        .collect();
    let updates: Vec<_> = lists
        .active_updates
        .iter()
        .map(|update| (&update.job, &update.status))
        .collect();
    format!(
        "{:?}",
        (
            jobs,
            updates,
            &lists.quotas,
            &lists.cron_jobs,
            &lists.draining_hosts,
            before.lost(&rig).len()
        )
    )
}

/// `check` sees the end of the official route.
fn assert_same_state(scenario: Scenario, check: fn(&Rig, &Before)) {
    let direct = std::thread::spawn(move || final_state(scenario, "direct", |_, _| ()));
    assert_eq!(
        final_state(scenario, "official", check),
        direct.join().unwrap(),
        "{scenario:?}"
    );
}

#[test]
#[ignore = "long"]
fn both_routes_end_in_the_same_state() {
    // Only the snapshot is destroyed, so the replay kills no task. The master's own list is the judge.
    assert_same_state(Scenario::BrokenSnapshot, |rig, before| {
        before.assert_nothing_lost(rig);
        let report = rig.report();
        for said in [
            "The old log has a gap",
            "later changes: kills 0",
            "aurora update resume",
        ] {
            assert!(report.contains(said), "{said}: {report}");
        }
        let brief = rig.run(&["brief", &rig.id()]).out;
        assert!(brief.contains("The replicated log"), "{brief}");
        rig.verify();
    });
    if std::env::var_os("FIRSTLIGHT_ALL_ROUTES").is_some() {
        for scenario in Scenario::ALL {
            if !matches!(
                scenario,
                Scenario::BrokenSnapshot | Scenario::KilledJobs | Scenario::LostQuorum
            ) {
                assert_same_state(scenario, |_, _| ());
            }
        }
    }
}

#[test]
#[ignore = "long"]
fn both_routes_undo_the_kill_of_every_job() {
    assert_same_state(Scenario::KilledJobs, |rig, _| {
        assert_eq!(outputs(rig, "before")["tasks"], 0);
        assert_eq!(outputs(rig, "restored")["active"], 44);
        assert_eq!(outputs(rig, "after")["tasks"], 44);
    });
}

#[test]
#[ignore = "long"]
fn the_direct_route_needs_no_writable_flags_and_no_login() {
    if !testing::needs::mounts() {
        return;
    }
    let rig = Rig::created(Scenario::CorruptLog, 3);
    let users = rig.file(
        "shiro.ini",
        "[users]\nroot = secret, admin\n[roles]\nadmin = *\n",
    );
    let mounts = ["s1", "s2", "s3"].map(|host| {
        let (flags, extra) = (
            rig.cluster().layout().home(host).flags_file(),
            "EXTRA_SCHEDULER_ARGS=\"",
        );
        let text = fs::read_to_string(&flags).unwrap().replace(
            extra,
            &format!("{extra}-http_authentication_mechanism=BASIC -shiro_ini_path={users} "),
        );
        fs::write(&flags, text).unwrap();
        format!(
            "mount --bind -o ro {0} {0} && ",
            flags.parent().unwrap().display()
        )
    });
    rig.cluster().start().unwrap();
    let before = Before::of(&rig);
    let run = |words: &[&str]| {
        Command::new("unshare")
            .args([
                "--mount",
                "sh",
                "-c",
                &(mounts.concat() + "exec \"$0\" \"$@\""),
                crate::binary(),
            ])
            .args(words)
            .env("XDG_STATE_HOME", rig.state())
            .output()
            .unwrap()
    };
    let ran = run(&[
        "run",
        RUNBOOK,
        "--cluster",
        &rig.inventory(),
        "--answers",
        &with_route(&rig, Scenario::CorruptLog, "direct"),
    ]);
    assert!(
        ran.status.success(),
        "{}",
        String::from_utf8_lossy(&ran.stderr)
    );
    for register in ["official_steps", "login"] {
        assert!(outputs(&rig, register)["problem"].is_string(), "{register}");
    }
    before.assert_recovered(&rig);
}

/// With a wrong release in the inventory, only the schedulers notice the bad quota.
#[test]
#[ignore = "long"]
fn after_a_failed_start_the_official_route_restores_another_backup() {
    let rig = Rig::up(Scenario::WipedLog, 3);
    let before = Before::of(&rig);
    let path = backups(&rig)
        .filter(|path| read_backup(&fs::read(path).unwrap()).is_usable())
        .max_by_key(|path| read_backup(&fs::read(path).unwrap()).timestamp_ms)
        .unwrap();
    let mut bad = decode_snapshot(&fs::read(&path).unwrap()).unwrap();
    bad.timestamp_ms += 1;
    bad.quotas.as_mut().unwrap().0[0]
        .quota
        .as_mut()
        .unwrap()
        .resources
        .as_mut()
        .unwrap()
        .0
        .pop();
    fs::write(
        path.with_file_name("scheduler-backup-bad"),
        encode_snapshot(&bad),
    )
    .unwrap();
    let inventory = fs::read_to_string(rig.inventory()).unwrap();
    let release = inventory
        .lines()
        .find(|line| line.trim().starts_with("version:"))
        .unwrap()
        .trim();
    fs::write(
        rig.inventory(),
        inventory.replace(release, "version: 0.19.0"),
    )
    .unwrap();
    let text = fs::read_to_string(with_route(&rig, Scenario::WipedLog, "direct")).unwrap()
        + "override: { inventory-fits: the release is right, way-is-open: the release is right }\n";
    let failed = rig
        .start_recovery(&rig.file("wrong.yaml", &text))
        .wait(RECOVERY_TIMEOUT)
        .expect(23);
    assert!(
        failed.tail().contains("Quota resources must be exactly"),
        "{}",
        failed.tail()
    );
    for host in ["s1", "s2", "s3"] {
        assert_eq!(
            logs::replog::inspect(&hosts::LocalDirectory::new(
                &rig.cluster().layout().home(host).log_dir()
            ))
            .content
            .held
            .tasks,
            0
        );
    }
    assert_eq!(before.lost(&rig), [""; 0]);
    fs::write(rig.inventory(), inventory).unwrap();
    rig.start_recovery(&answers(Scenario::WipedLog))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    before.assert_has_the_backup(&rig);
}

#[test]
#[ignore = "long"]
fn neither_route_needs_a_log_file() {
    for route in ["official", "direct"] {
        let rig = Rig::up(Scenario::WipedLog, 1);
        let before = Before::of(&rig);
        super::unprepared::edit_inventory(&rig, |inventory| {
            inventory["groups"]["schedulers"]["hosts"][0]["vars"]["log_file"] = "none".into();
        });
        rig.start_recovery(&with_route(&rig, Scenario::WipedLog, route))
            .wait(RECOVERY_TIMEOUT)
            .expect(0);
        before.assert_has_the_backup(&rig);
        let report = rig.report();
        assert!(
            report.contains("Give the scheduler a log file on s1")
                && report.contains("it continues the log in"),
            "{report}"
        );
    }
}

/// A file can be missing, belong to another program, or be the scheduler's log of last year.
#[test]
#[ignore = "long"]
fn a_wrong_log_file_blocks_neither_route() {
    let old = "I0102 03:04:05.678 [main, LogStorage] Applying snapshot taken on Fri Jan 02 03:04:05 UTC 2026\n";
    for (route, text, why) in [
        ("official", None, "does not exist"),
        (
            "official",
            Some("Jan  2 03:04:05 s1 cron[7]: done\n"),
            "gets no line",
        ),
        ("direct", Some(old), "gets no line"),
    ] {
        let rig = Rig::up(Scenario::WipedLog, 1);
        let (before, wrong) = (Before::of(&rig), rig.path("other.log"));
        if let Some(text) = text {
            std::fs::write(&wrong, text).unwrap();
        }
        if text == Some(old) {
            let file = std::fs::File::open(&wrong).unwrap();
            file.set_modified(std::time::SystemTime::UNIX_EPOCH)
                .unwrap();
        }
        super::unprepared::edit_inventory(&rig, |inventory| {
            inventory["groups"]["schedulers"]["hosts"][0]["vars"]["log_file"] =
                wrong.to_str().into();
        });
        let ran = rig
            .start_recovery(&with_route(&rig, Scenario::WipedLog, route))
            .wait(RECOVERY_TIMEOUT)
            .expect(0);
        before.assert_has_the_backup(&rig);
        let warning = format!("other.log {why}");
        let checked = rig.run(&["doctor", &rig.inventory(), "--json"]);
        assert!(
            text.is_none() || checked.out.contains(&warning),
            "{}",
            checked.out
        );
        assert!(ran.err.contains(&warning), "{}", ran.err);
        assert!(rig.report().contains(&warning), "{}", rig.report());
    }
}
