//! A check without a result, or a path without evidence, decides nothing.

use std::fs;

use serde_json::{Value, json};

use super::{
    kinds::{run_check, single_host_world, world},
    logs::disk::write_recorded,
};
use session::{EarlierOutputs, Finding};

fn on_s1<const N: usize>(registers: [(&str, &Value); N]) -> EarlierOutputs {
    registers
        .into_iter()
        .map(|(name, outputs)| (name.into(), [("s1".into(), outputs.clone())].into()))
        .collect()
}

#[tokio::test]
async fn only_checks_with_results_switch_the_route() {
    let passes = json!({});
    let fails = json!({ "problem": "it is read-only" });
    let late = json!({ "problem": "no answer", "no_result": "yes" });
    for (official, login, direct, is_switched) in [
        (&fails, &passes, &passes, true),
        (&passes, &fails, &passes, true),
        (&late, &passes, &passes, false),
        (&passes, &late, &passes, false),
        (&fails, &passes, &late, false),
    ] {
        let known = on_s1([
            ("official", official),
            ("login", login),
            ("direct", direct),
            (
                "tools",
                &actions::kinds::ConfigManagement::report(&[]).outputs,
            ),
        ]);
        let kind = json!({ "plans": { "offer": { "official": "official", "direct": "direct", "login": "login", "dirs": "dirs",
            "shared": [], "management": "tools", "backups": "early", "service": "scheduler",
            "verdict": "verdict", "frameworks": "frameworks", "plans": "plans", "newest": "newest",
            "mode": "recovery", "practice": "no", "limit": "" } } });
        let found = run_check(&single_host_world(), kind, &known).await.outputs;
        assert_eq!(found["routes"][1]["advised"], is_switched, "{found}");
        assert_eq!(
            found["obstacle"] == "To check before the stop: on s1, no answer",
            !is_switched,
            "{found}"
        );
    }
}

#[tokio::test]
async fn puppet_does_not_count_as_paused_on_a_silent_host() {
    let hosts = json!([{ "name": "s1", "reach": { "ssh": { "to": "127.0.0.1", "port": 1 } } }]);
    let kind = json!({ "config_management": { "among": "schedulers", "paused": true } });
    let report = run_check(&world(&hosts), kind, &EarlierOutputs::new()).await;
    assert_eq!(report.finding, Finding::Unknown, "{}", report.seen);
}

#[tokio::test]
async fn only_a_start_with_another_directory_is_evidence() {
    for (starts, logs, finding, hint) in [
        (&["db", "real"][..], &["real"][..], Finding::Fails, None),
        (&["real"], &["db", "real"], Finding::Holds, None),
        (&["real", "db"], &["real"], Finding::Holds, None),
        (&["link"], &[], Finding::Holds, None),
        (&["old-disk"], &[], Finding::Holds, None),
        (
            &["old-disk"],
            &["real"],
            Finding::Holds,
            Some("real may be"),
        ),
        (&["unreadable"], &[], Finding::Fails, None),
        (
            &["in-a-container"],
            &[],
            Finding::Holds,
            Some("in-a-container"),
        ),
        (&[], &["real"], Finding::Holds, Some("real may be")),
        (
            &[],
            &[
                "db.aside-20260301-040506-west-7k2m-a1",
                "db.copy-20260301-040506-west-7k2m",
            ],
            Finding::Holds,
            None,
        ),
        (
            &[],
            &["db.copy-mine"],
            Finding::Holds,
            Some("db.copy-mine may be"),
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        for log in logs {
            write_recorded("returning/old", &path(log));
        }
        fs::create_dir_all(path("db")).unwrap();
        std::os::unix::fs::symlink("db", path("link")).unwrap();
        fs::create_dir_all(path("old-disk/lost+found")).unwrap();
        // Not even root can follow this link.
        std::os::unix::fs::symlink("unreadable", path("unreadable")).unwrap();
        let lines: Vec<_> = starts
            .iter()
            .map(|name| {
                format!(
                    "I1122 16:04:37.693 [main, CommandLine] -native_log_file_path: {} \n",
                    path(name).display()
                )
            })
            .collect();
        fs::write(path("log.1"), lines.concat()).unwrap();
        fs::write(path("log"), "").unwrap();
        let kind = json!({ "log_path": { "path": path("db"), "service": "scheduler", "url": "http://127.0.0.1:1", "if_empty": path("log") } });
        let report = run_check(&single_host_world(), kind, &EarlierOutputs::new()).await;
        assert_eq!(report.finding, finding, "{report:?}");
        assert_eq!(
            report.outputs.get("hint").is_some(),
            hint.is_some(),
            "{report:?}"
        );
        assert!(report.seen.contains(hint.unwrap_or_default()), "{report:?}");
    }
}

#[tokio::test]
async fn a_log_that_nobody_uses_or_that_was_replaced_is_not_continued() {
    let dir = tempfile::tempdir().unwrap();
    let world = single_host_world();
    let path = dir.path().join("db");
    write_recorded("returning/old", &path);
    let before = run_check(
        &world,
        json!({ "replica": { "path": path } }),
        &EarlierOutputs::new(),
    )
    .await;
    for expected in ["neither locked", "no longer has the log"] {
        let kind = json!({ "log_path": { "path": path, "service": "scheduler", "url": "http://127.0.0.1:1", "continues": "last" } });
        let report = run_check(&world, kind, &on_s1([("last", &before.outputs)])).await;
        assert!(
            report.finding == Finding::Fails && report.seen.contains(expected),
            "{report:?}"
        );
        fs::remove_dir_all(&path).unwrap();
        write_recorded("returning/new", &path);
    }
}

#[tokio::test]
async fn without_a_log_file_a_failed_start_keeps_the_new_log() {
    let hosts = json!([{ "name": "s1", "reach": "local", "vars": { "log": "none", "url": "http://127.0.0.1:1" } }]);
    let kind = json!({ "first_start": { "log_var": "log", "url_var": "url", "since": "note" } });
    let report = run_check(
        &world(&hosts),
        kind,
        &on_s1([("note", &json!({ "at_ms": 1, "is_read": "no" }))]),
    )
    .await;
    assert_eq!(report.finding, Finding::Holds, "{}", report.seen);
    assert_eq!(
        [&report.outputs["registered"], &report.outputs["never"]],
        ["no", "no"]
    );
}

#[tokio::test]
async fn a_default_that_the_service_may_replace_contradicts_no_inventory() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("run");
    for (value, finding) in [
        ("${TOP:-/a}/db", Finding::Holds),
        ("/a/db -ip=$IP", Finding::Fails),
    ] {
        fs::write(
            &file,
            format!("#!/bin/bash\nexec aurora-scheduler -native_log_file_path={value}\n"),
        )
        .unwrap();
        let kind = json!({ "flags": { "file": { "file": file, "where_given": { "native_log_file_path": "/b/db" } } } });
        let report = run_check(&single_host_world(), kind, &EarlierOutputs::new()).await;
        assert_eq!(report.finding, finding, "{}", report.seen);
    }
}

#[tokio::test]
async fn a_recorded_plan_names_the_risk_of_its_own_route() {
    // Its service has no start block, and its release was never run with the direct route.
    let text = crate::session::sim::INVENTORY.replace("0.22.0", "0.21.0");
    let inventory = runbook::inventory::load_inventory("west.yaml", text.as_bytes()).unwrap();
    let world = actions::Environment::new(inventory.into(), actions::Secrets::default());
    for (route, kept, expected) in [
        ("official", "no", &["while the logs are empty"][..]),
        ("official", "yes", &[]),
        ("direct", "no", &["CANNOT BE BLOCKED", "never run with"]),
    ] {
        let kind = json!({ "plans": { "record": { "plans": "plans", "backups": "early", "replicas": "replicas",
            "master": "http://127.0.0.1:1", "plan": "restore", "service": "scheduler", "route": route, "kept": kept } } });
        let found = run_check(&world, kind, &EarlierOutputs::new())
            .await
            .outputs;
        let risk = found["risk"].as_str().unwrap_or_default();
        assert_eq!(risk.is_empty(), expected.is_empty(), "{found}");
        assert!(expected.iter().all(|words| risk.contains(words)), "{risk}");
    }
}
