//! The runbooks, inventories and answers files that a team wrote for the last release keep working. If a test here fails,
//! fix the code, not the files.

use std::fs;

use super::recorded_sessions::lines_of;
use crate::e2e::rig::Rig;
use driver::{
    headless::{AnswersFile, load_answers, session_digest, validate_answers},
    run::SessionSetup,
};

/// Each runbook with its inventory and an answers file, which has the digest that the release printed.
const PLANS: [(&str, Option<&str>, &str); 11] = [
    ("count", Some("depot"), "count"),
    ("failover", None, "failover"),
    ("keys", None, "keys"),
    ("mark", Some("shop"), "mark-template"),
    ("move", Some("shop"), "move"),
    ("move-joined", Some("shop"), "move"),
    ("notify", Some("shop-team"), "notify"),
    ("roll", Some("shop"), "roll"),
    ("roll", Some("shop"), "roll-abort"),
    ("routes", Some("shop"), "routes"),
    ("sale", Some("shop"), "sale"),
];

pub fn path(name: &str) -> String {
    format!(
        "{}/tests/data/released/files/{name}.yaml",
        env!("CARGO_MANIFEST_DIR")
    )
}

fn answers(name: &str) -> AnswersFile {
    let bytes = fs::read(path(&format!("{name}.answers"))).unwrap();
    load_answers(name, &bytes).unwrap()
}

#[test]
fn own_runbooks_keep_their_digests_and_their_answers_fit() {
    for (runbook, inventory, name) in PLANS {
        let answers = answers(name);
        let inventory = inventory.map(path);
        let setup = SessionSetup::find(&path(runbook), inventory.as_deref(), answers.mode).unwrap();
        let state = setup.initial_state().unwrap();
        assert_eq!(
            session_digest(&state, Some(answers.mode)),
            answers.plan,
            "{name}"
        );
        if !name.ends_with("template") {
            let problems = validate_answers(&state, &answers);
            assert_eq!(problems.certain, [""; 0], "{name}");
        }
    }
}

#[test]
fn a_runbook_with_planned_works_again_without_the_line_that_lint_names() {
    let rig = Rig::bare();
    let ran = rig.run(&["lint", &path("rotate")]).expect(3);
    let said = ran.out + &ran.err;
    assert!(
        said.contains("rotate.yaml:35:9") && said.contains("(delete this line)"),
        "{said}"
    );
    let text = fs::read_to_string(path("rotate")).unwrap();
    let file = rig.file(
        "rotate.yaml",
        &text.replace("        planned: [{ when: keeps-none }]\n", ""),
    );
    let setup = SessionSetup::find(&file, Some(&path("shop")), answers("rotate").mode).unwrap();
    let problems = validate_answers(&setup.initial_state().unwrap(), &answers("rotate"));
    assert_eq!(problems.certain, [""; 0]);
}

/// The copy is the text that a session has recorded.
#[test]
fn a_copy_of_a_shipped_runbook_keeps_its_digest_without_its_branches() {
    let rig = Rig::bare();
    let lines = lines_of("20270105-120958-practice-etcd-cytb");
    let first = lines.lines().next().unwrap().splitn(3, ' ').last().unwrap();
    let event: serde_json::Value = serde_json::from_str(first).unwrap();
    let text = event["opened"]["runbook"].as_str().unwrap();
    let (before, rest) = text.split_once("\nbranches:").unwrap();
    let (_, after) = rest.split_once("\n\n").unwrap();
    let copy = rig.file("etcd-replace-member.yaml", &format!("{before}\n{after}"));
    let plan = ["plan", &copy, "--cluster", &path("etcd")];
    let printed = rig.run(&[&plan[..], &["--mode", "recovery", "--digest"]].concat());
    assert_eq!(
        printed.expect(0).out.trim(),
        answers("etcd-replace-member-template").plan
    );
}

#[test]
fn the_inventories_make_a_plan_with_the_shipped_runbooks() {
    let rig = Rig::bare();
    for inventory in ["first", "etcd"] {
        let plan = rig.run(&["plan", "--outline", "--cluster", &path(inventory)]);
        let said = plan.expect(0).err;
        assert!(!said.contains("NO SESSION STARTS"), "{said}");
    }
}
