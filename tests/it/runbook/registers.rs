//! A kind reads a register only as the type that it has declared.

use serde_json::json;

use crate::{
    aurora::kinds::{run_check, single_host_world},
    session::sim::{Healthy, Sim, opened},
};
use aurora_kinds::outputs::{BackupEntry, BackupList};
use runbook::{Mode, lint::lint_source, output::Output, shipped::RUNBOOKS};
use session::{Effect, Finding, State};

fn mismatches(yaml: &[u8]) -> Vec<String> {
    let messages = lint_source("", yaml)
        .0
        .into_iter()
        .map(|problem| problem.message);
    messages
        .filter(|message| message.contains("in the register"))
        .collect()
}

#[test]
fn lint_finds_swapped_registers() {
    let swapped = RUNBOOKS[0].yaml().replace(
        "frameworks: { replicas: replicas, backups: early }",
        "frameworks: { replicas: early, backups: replicas }",
    );
    let found = mismatches(swapped.as_bytes());
    assert_eq!(found.len(), 2, "{found:?}");
    assert!(
        found
            .concat()
            .contains("needs `backups` in the register `replicas`")
    );
    // All members of this reader are optional.
    let wrong = RUNBOOKS[0].yaml().replace("paths: paths", "paths: early");
    assert_eq!(mismatches(wrong.as_bytes()).len(), 1);
}

#[test]
fn a_required_member_is_missed_at_any_depth() {
    let mut list = BackupList {
        backups: vec![BackupEntry::default(); 2],
    }
    .to_json();
    assert_eq!(BackupList::missing(&list), None);
    list["backups"][1]["fit"] = json!(7);
    assert_eq!(BackupList::missing(&list).unwrap(), "backups.1.fit");
    assert_eq!(BackupList::missing(&json!({})).unwrap(), "backups");
}

#[tokio::test]
async fn a_wrong_register_is_unknown_except_in_the_journal_of_another_release() {
    let kind = json!({ "newest_backup": { "backups": "found", "max_age": "2h" } });
    let step = json!({ "title": "A", "do": [{ "replica": { "path": "/a/db" }, "register": "found" }, kind] });
    let yaml = json!({ "format": 1, "id": "a", "title": "A", "phases": [{ "title": "A", "steps": [step] }] }).to_string();
    for (version, expected) in [
        (env!("CARGO_PKG_VERSION"), Finding::Unknown),
        ("0.6.0", Finding::Holds),
    ] {
        let mut start = opened(&yaml);
        version.clone_into(&mut start.version);
        let mut sim = Sim::new(&yaml, Mode::Recovery, Healthy);
        sim.state = State::open(start, sim.now).unwrap();
        sim.begin();
        sim.run_one_effect();
        let Some(Effect::Attempt(request)) = sim.pending.pop_back() else {
            panic!("the second action has not begun");
        };
        let report = run_check(&single_host_world(), kind.clone(), &request.earlier_outputs).await;
        assert_eq!(report.finding, expected, "{}", report.seen);
    }
}
