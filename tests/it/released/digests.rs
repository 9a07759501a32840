//! What the digest of a plan covers, and what happens to an answers file with another one.

use std::{fs, process::Command};

use super::team_files::path;
use crate::e2e::rig::Rig;
use driver::{
    headless::{ensure_same_plan, load_answers, session_digest},
    run::SessionSetup,
};
use runbook::{
    Mode,
    inventory::load_inventory,
    load_runbook,
    plan::{plan_digest, shipped_digest},
    shipped::RUNBOOKS,
};

const EVERY_KIND: &str = include_str!("../../data/released/every-kind.yaml");
const EVERY_KIND_INVENTORY: &str = include_str!("../../data/released/every-kind.inventory.yaml");

fn read(name: &str) -> String {
    fs::read_to_string(path(name)).unwrap()
}

#[test]
fn the_digest_of_an_own_runbook_covers_what_runs_and_nothing_else() {
    let digest = |from: &str, to: &str| {
        assert!(
            EVERY_KIND.contains(from) || EVERY_KIND_INVENTORY.contains(from),
            "{from}"
        );
        let [source, inventory] =
            [EVERY_KIND, EVERY_KIND_INVENTORY].map(|text| text.replacen(from, to, 1).into_bytes());
        let inventory = load_inventory("shop.yaml", &inventory).unwrap();
        let runbook = load_runbook("r.yaml", &source).unwrap();
        plan_digest(&source, &runbook, Some(&inventory), Some(Mode::Recovery))
    };
    let original = digest("", "");
    assert_eq!(
        original,
        "b06dbc40752265b509c8257fb3a93035159e3df28c08c17ed0f548e013d6a232"
    );
    for (from, to, counts) in [
        ("title: Files", "title: Rename", false),
        ("why: w", "why: because", false),
        ("by_hand: b", "by_hand: ls", false),
        ("text: I told them.", "text: They know.", false),
        ("none: it is gone", "none: no way back", false),
        ("# Every general kind", "# All kinds", false),
        ("ada@a.example", "ben@a.example", false),
        ("spare: /spare", "spare: /spare, unused: 1", false),
        ("argv: [ls,", "argv: [rm,", true),
        ("echo \"$1\"", "echo \"$2\"", true),
        (
            "may_skip: true",
            "may_skip: true\n        timeout: 1h",
            true,
        ),
        ("type: last", "type: final", true),
        ("dir: /srv/shop", "dir: /srv/other", true),
        ("zk.example", "zk2.example", true),
        ("[/srv/run, stop]", "[/srv/run, halt]", true),
        ("manager: nftables", "manager: iptables", true),
        ("- { name: b,", "- { name: c,", true),
    ] {
        assert_eq!(digest(from, to) != original, counts, "{to}");
    }
}

#[test]
fn the_digest_of_a_shipped_runbook_covers_its_revision_and_the_site_but_not_its_steps() {
    let team = read("team")
        + "after_start: [{ title: Wave, danger: reads, do: [http: { method: GET, url: 'http://{{ cluster.speed }}' }] }]";
    let texts = [RUNBOOKS[0].yaml().to_owned(), team, read("first")];
    let digest = |from: &str, to: &str, revision: u32, mode: Mode| {
        assert!(texts.iter().any(|text| text.contains(from)), "{from}");
        let [shipped, team, inventory] = texts.each_ref().map(|text| text.replace(from, to));
        let source = crate::runbook::team::joined(&shipped, &team);
        let runbook = load_runbook("r.yaml", source.as_bytes()).unwrap();
        let inventory = load_inventory("first.yaml", inventory.as_bytes()).unwrap();
        shipped_digest(revision, &runbook, Some(&inventory), Some(mode))
    };
    let original = digest("", "", 1, Mode::Recovery);
    assert_ne!(digest("", "", 2, Mode::Recovery), original);
    assert_ne!(digest("", "", 1, Mode::Training), original);
    let second_phase = "    title: Assess log damage\n    steps:\n";
    let new_step = format!(
        "{second_phase}      - {{ title: New, danger: reads, confirm: key, why: '{{{{ cluster.outside }}}}' }}\n"
    );
    for (from, to, counts) in [
        (second_phase, new_step.as_str(), false),
        ("default: 2h", "default: 3h", false),
        (
            "  - title: Tell the chat\n",
            "  - title: Tell the chat\n    why: They wait.\n",
            false,
        ),
        ("  quorum: 2", "  unused: 1\n    quorum: 2", false),
        ("id: aurora-restore-from-backup", "id: other", true),
        ("8099/health", "8099/other", true),
        ("  name: practice", "  name: other", true),
        ("name: s3", "name: s4", true),
        ("  quorum: 2", "  quorum: 3", true),
        ("scheduler/backups", "scheduler/older", true),
        ("  speed: ", "  speed: 1", true),
        ("- unblock", "- open", true),
        ("- stop", "- halt", true),
    ] {
        assert_eq!(
            digest(from, to, 1, Mode::Recovery) != original,
            counts,
            "{to}"
        );
    }
}

/// Every answers file for a runbook has to be written again if its digest changes here.
#[test]
fn the_digests_of_the_shipped_runbooks_change_only_with_their_revisions() {
    let rig = Rig::bare();
    let mut digests = Vec::new();
    for shipped in RUNBOOKS.iter() {
        let inventory = path(if shipped.name.starts_with("etcd") {
            "etcd"
        } else {
            "first"
        });
        let plan = [
            "plan",
            shipped.name,
            "--cluster",
            &inventory,
            "--mode",
            "recovery",
        ];
        let digest = rig.run(&[&plan[..], &["--digest"]].concat()).expect(0).out;
        let template = rig.run(&[&plan[..], &["--answers"]].concat()).expect(0).out;
        assert!(
            template.contains(&format!("\nplan: {digest}")),
            "{template}"
        );
        assert!(template.contains("\nrun: { all: true }"), "{template}");
        digests.push(format!(
            "{} revision {}: {digest}",
            shipped.name, shipped.revision
        ));
    }
    insta::assert_snapshot!(digests.concat());
}

/// An update that raises the revision must not let its files drive a session of the earlier one.
#[test]
fn a_session_keeps_the_revision_with_which_it_began() {
    let setup = SessionSetup::find("etcd-restore", Some(&path("etcd")), Mode::Recovery).unwrap();
    let today = setup.initial_state().unwrap();
    let mut opened = today.session.opened.clone();
    opened.revision += 1;
    let stored = serde_json::to_string(&opened).unwrap();
    let other = today.rewound(serde_json::from_str(&stored).unwrap());
    let mut answers = load_answers("a.yaml", read("etcd-replay.answers").as_bytes()).unwrap();
    answers.plan = session_digest(&today, Some(Mode::Recovery));
    ensure_same_plan(&answers, &today).unwrap();
    let refusal = ensure_same_plan(&answers, &other).unwrap_err().to_string();
    assert!(
        refusal.contains(&session_digest(&other, Some(Mode::Recovery))),
        "{refusal}"
    );
}

#[test]
fn a_released_file_for_a_shipped_runbook_is_refused_with_commands_that_write_it_again() {
    let rig = Rig::bare();
    let inventory = rig.file("my etcd.yaml", &read("etcd"));
    let team = rig.file("our steps.yaml", &read("team"));
    let run = |answers: &str| {
        let site = ["--cluster", &inventory, "--team-steps", &team];
        let ran = rig.run(&[["run", "etcd-restore", "--answers", answers], site].concat());
        ran.expect(4).err
    };
    let refusal = run(&path("etcd-replay.answers"));
    assert!(refusal.contains("for another plan"), "{refusal}");
    assert_eq!(rig.sessions().len(), 0);
    let dry = [
        "run",
        "etcd-restore",
        "--dry-run",
        "--cluster",
        &inventory,
        "--team-steps",
        &team,
    ];
    let ran = rig.run(&[&dry[..], &["--answers", &path("etcd-replay.answers")]].concat());
    assert_eq!(ran.expect(4).err, refusal);
    let commands = refusal
        .lines()
        .filter_map(|line| line.strip_prefix("  firstlight "));
    for command in commands {
        let ran = Command::new("sh")
            .args(["-c", &format!("\"$0\" {command}"), crate::binary()])
            .current_dir(rig.path(""))
            .output();
        assert!(ran.unwrap().status.success(), "{command}");
    }
    // Only its phrases are missing.
    let said = run(rig.path("answers.new.yaml").to_str().unwrap());
    assert!(
        said.contains("asks for the phrase") && !said.contains("another plan"),
        "{said}"
    );
    assert!(!said.contains("not allowed to run"), "{said}");
}
