//! The manual's rules for Prometheus fire when they should, and only then.

use std::{fs, process::Command};

use serde_json::{Value, json};
use testing::needs;

const MANUAL: &str = include_str!("../../../assets/manual/setup.md");
const CHECKED: &str = "firstlight_check_up_timestamp_seconds{cluster='west'}";
const BACKUP: &str = "firstlight_usable_backup_timestamp_seconds{cluster='west'}";
const BAD: &str = "firstlight_checks{cluster='west',result='bad'}";
const UNKNOWN: &str = "firstlight_checks{cluster='west',result='unknown'}";
const GOOD: &str = "firstlight_checks{cluster='west',result='good'}";
const LIMIT: &str = "firstlight_backup_age_limit_seconds{cluster='west'}";
/// Four hours of samples, one a minute.
const NOW: &str = "0+60x240";
const ZERO: &str = "0+0x240";
const SOME: &str = "2+0x240";

/// A test for `promtool`: after these samples, this alert fires, and no other.
fn case(series: &[(&str, &str)], fires: Option<&str>) -> Value {
    let input: Vec<_> = series
        .iter()
        .map(|(series, values)| json!({ "series": series, "values": values }))
        .collect();
    let firing: Vec<_> = fires
        .iter()
        .map(|name| json!({ "labels": format!("{{alertname='{name}'}}"), "value": 1 }))
        .collect();
    let query = "count by (alertname) (ALERTS{alertstate='firing'})";
    json!({
        "interval": "1m",
        "input_series": input,
        "promql_expr_test": [{ "expr": query, "eval_time": "4h", "exp_samples": firing }],
    })
}

#[test]
fn the_alerts_fire_for_old_or_missing_backups_and_for_failed_checks() {
    if !needs::programs(&["promtool"]) {
        return;
    }
    let (_, section) = MANUAL.split_once("## Alerts").unwrap();
    let (_, rules) = section.split_once("```yaml\n").unwrap();
    let (rules, _) = rules.split_once("```").unwrap();
    let exported = |series: &str| series.replace("{cluster", "{cluster='other',exported_cluster");
    let tests = [
        case(
            &[
                (CHECKED, NOW),
                (BACKUP, NOW),
                (GOOD, SOME),
                (BAD, ZERO),
                (UNKNOWN, ZERO),
            ],
            None,
        ),
        case(
            &[(CHECKED, NOW), (BACKUP, NOW), (BAD, SOME)],
            Some("RestoreNotReady"),
        ),
        case(
            &[(CHECKED, NOW), (BACKUP, NOW), (UNKNOWN, SOME)],
            Some("RestoreNotReady"),
        ),
        case(&[(CHECKED, NOW), (BACKUP, ZERO)], Some("NoRecentBackup")),
        case(&[(CHECKED, NOW)], Some("BackupsNotChecked")),
        case(&[(CHECKED, ZERO), (BACKUP, NOW)], Some("BackupsNotChecked")),
        // In the end, the snapshot is 26 hours old, and then 28.
        case(
            &[
                (CHECKED, NOW),
                (BACKUP, "-79200+0x240"),
                (LIMIT, "97200+0x240"),
            ],
            None,
        ),
        case(
            &[
                (CHECKED, NOW),
                (BACKUP, "-86400+0x240"),
                (LIMIT, "97200+0x240"),
            ],
            Some("NoRecentBackup"),
        ),
        case(&[(&exported(CHECKED), NOW), (&exported(BACKUP), NOW)], None),
        case(&[], Some("BackupsNotChecked")),
    ];
    let dir = tempfile::tempdir().unwrap();
    let file = json!({ "rule_files": ["rules.yaml"], "tests": tests });
    fs::write(dir.path().join("rules.yaml"), rules).unwrap();
    fs::write(dir.path().join("tests.yaml"), file.to_string()).unwrap();
    let mut promtool = Command::new("promtool");
    let ran = promtool
        .args(["test", "rules", "tests.yaml"])
        .current_dir(&dir)
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
    assert!(ran.status.success(), "{said}");
}
