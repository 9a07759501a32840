//! `lint` knows the names and values of outputs.

use crate::session::aurora_runbook;
use runbook::lint::lint_source;

#[test]
fn a_misspelt_name_or_value_is_one_warning_on_its_line() {
    for (right, wrong, word) in [
        ("is: [survivor]", "is: [survivr]", "survivr"),
        (
            "is: [healthy, one_replica,",
            "is: [healthy, one_replcia,",
            "one_replcia",
        ),
        ("is: [reinitialize]", "is: [reinitialise]", "reinitialise"),
        ("is: [early]", "is: erly", "erly"),
        ("is: [EMPTY]", "is: [empty]", "EMPTY"),
        ("repaired.first.costs", "repaired.first.cost", "costs"),
        ("repaired.first.costs", "repaired.first", "map"),
        ("last.start_loses", "last.start_looses", "start_loses"),
        ("doomed.rows.kills", "doomed.rows.kils", "kils"),
        ("show: [time, change,", "show: [time, chnage,", "chnage"),
    ] {
        let text = aurora_runbook().replacen(right, wrong, 1);
        let line = aurora_runbook()
            .split(right)
            .next()
            .unwrap()
            .lines()
            .count();
        let problems = lint_source("copy", text.as_bytes());
        let said = problems.to_string();
        assert!(
            problems.0.len() == 1
                && !problems.has_errors()
                && said.contains(word)
                && said.contains(&format!("copy:{line}:")),
            "{wrong}: {said}"
        );
    }
}

#[test]
fn a_tally_counts_only_values_that_exist() {
    let text = "{ format: 1, id: a, title: A, phases: [{ title: P, steps: [
        { title: Read, on: all, do: [{ replica: { path: /log }, register: logs }] },
        { title: Count, do: [tally: { found: logs, most: ende, count: { good: { status: VOTNG, holes: 0 } } }] } ] }] }";
    let problems = lint_source("a", text.as_bytes());
    let said = problems.to_string();
    assert!(
        problems.0.len() == 2 && said.contains("ende") && said.contains("VOTNG"),
        "{said}"
    );
}

#[test]
fn a_register_of_a_shipped_runbook_has_one_type() {
    for name in [
        "aurora-restore-from-backup",
        "etcd-restore",
        "etcd-replace-member",
    ] {
        let loaded =
            runbook::load_runbook(name, &driver::locate::runbook(name).unwrap().bytes).unwrap();
        let mut kinds = std::collections::BTreeMap::new();
        for (register, kind) in loaded.all_steps().flat_map(runbook::model::Step::writers) {
            // Both list backups.
            let name_of_type = kind.name().trim_start_matches("local_");
            assert_eq!(
                *kinds.entry(register).or_insert(name_of_type),
                name_of_type,
                "{name}: {register}"
            );
        }
    }
}
