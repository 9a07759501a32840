//! The recommended way to recover real members.

use std::{cell::Cell, fs, process::Command};

use super::{Drill, KEYS, clusters::RESTORE, installed};
use crate::screen::{Terminal, program};

impl Drill {
    pub(super) fn open_wizard(&self) -> Terminal {
        let args = ["start", "etcd-restore", "--cluster", &self.inventory()];
        let mut command = program(&args, &self.state());
        command.env("PATH", self.path());
        let mut terminal = Terminal::run(command, (24, 80));
        terminal.wait("Enter accepts 3 consequences");
        terminal.press("\r");
        terminal
    }
}

#[test]
#[ignore = "long"]
fn a_lost_member_leads_into_its_replacement() {
    if !installed() {
        return;
    }
    let drill = Drill::up("lost-member");
    let mut terminal = drill.open_wizard();
    terminal.follow_until(|text| text.contains("FIRSTLIGHT  Replace a member"));
    terminal.press("\r");
    let page = terminal.follow_until(|text| text.contains("type to confirm"));
    assert!(page.contains("replace m2"), "{page}");
}

#[test]
#[ignore = "long"]
fn the_file_is_chosen_again_only_if_it_is_gone() {
    if !installed() {
        return;
    }
    for is_gone in [false, true] {
        let drill = Drill::up("lost-quorum");
        let newest = drill.cluster().join("m2/snapshots/newest.db");
        drill.ctl("m1", &["snapshot", "save", newest.to_str().unwrap()]);
        assert!(
            Command::new("gzip")
                .arg(&newest)
                .status()
                .unwrap()
                .success()
                && drill.service("stop", "m1")
        );
        fs::remove_dir_all(drill.cluster().join("m1/data")).unwrap();
        let mut terminal = drill.open_wizard();
        terminal.follow_until(|text| {
            text.contains("restore newest.db.gz") && text.contains("type to confirm")
        });
        if is_gone {
            fs::remove_file(newest.with_extension("db.gz")).unwrap();
        }
        let asked = Cell::new(None);
        let page = terminal.follow_until(|text| {
            if text.contains("The chosen file cannot be used") {
                asked.set(Some(text.contains("nothing changed")));
            }
            text.contains("type to confirm: start")
        });
        assert_eq!(asked.get(), is_gone.then_some(true));
        let file = if is_gone {
            "nightly.db"
        } else {
            "newest.db.gz"
        };
        assert!(
            page.contains(&format!("Start practice-etcd from snapshot {file}")),
            "{page}"
        );
    }
}

#[test]
#[ignore = "long"]
fn members_with_zeros_inside_their_logs_are_restored_from_their_databases() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    for member in ["m1", "m2", "m3"] {
        assert!(drill.service("stop", member));
        let path = drill
            .cluster()
            .join(member)
            .join(format!("data/member/wal/{0:016}-{0:016}.wal", 0));
        let log = fs::File::options().write(true).open(path).unwrap();
        std::os::unix::fs::FileExt::write_all_at(&log, &[0; 512], 1024).unwrap();
    }
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert!(
        code == Some(0) && said.contains("has lost entries"),
        "{said}"
    );
    drill.assert_keys(KEYS);
}

#[tokio::test]
async fn an_excluded_host_with_newer_data_blocks_the_start_until_it_was_offered() {
    use crate::aurora::kinds::{run_check, world};
    use serde_json::json;
    use session::Finding::{Fails, Holds};
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir_all(dir.path().join("member/snap")).unwrap();
    fs::write(
        dir.path().join("member/snap/db"),
        super::snapshots::data("hourly-3.db"),
    )
    .unwrap();
    let vars =
        json!({ "data_dir": dir.path(), "member": "s1=http://s1", "client": "http://127.0.0.1:1" });
    let world = world(&json!([{ "name": "s1", "reach": "local", "vars": vars }]));
    for (back, revision, finding) in [
        ("none", "492", Fails),
        ("none", "585", Holds),
        ("s1", "492", Holds),
    ] {
        let mut known = session::EarlierOutputs::new();
        known.excluded_hosts.insert("s1".into(), "dead".into());
        let read = run_check(
            &world,
            json!({ "etcd_plan": { "returned": { "back": back, "revision": revision } } }),
            &known,
        )
        .await;
        assert_eq!(read.outputs["newer"].is_string(), back == "s1");
        known.insert("returned".into(), [("local".into(), read.outputs)].into());
        let guard = json!({ "etcd_plan": { "nothing_newer": { "since": "returned", "revision": revision } } });
        assert_eq!(run_check(&world, guard, &known).await.finding, finding);
    }
}

#[test]
#[ignore = "long"]
fn the_debrief_of_a_lost_member_covers_its_replacement() {
    if !installed() {
        return;
    }
    let rig = crate::e2e::rig::Rig::bare();
    let args = ["drill", "etcd", "--scenario", "lost-member", "--names", "A"];
    let mut terminal =
        crate::screen::Terminal::run(crate::screen::program(&args, rig.state()), (40, 120));
    terminal.wait("Enter accepts 3 consequences");
    terminal.press("\r");
    terminal.follow_until(|text| text.contains("FIRSTLIGHT  Replace a member"));
    terminal.press("\r");
    terminal.follow_until(|text| text.contains("The session is over"));
    terminal.press("q");
    assert_eq!(terminal.code(), 0);
    let page = rig.run(&["drills", "last"]).expect(0).out;
    assert!(
        page.contains("RIGHT") && page.contains("Replace m2"),
        "{page}"
    );
    let list: serde_json::Value =
        serde_json::from_str(&rig.run(&["drills", "--format", "json"]).out).unwrap();
    let first = list[0]["session"].as_str().unwrap();
    assert!(rig.run(&["brief"]).out.contains("drill      with A"));
    for command in ["brief", "report"] {
        assert!(
            rig.run(&[command, first])
                .out
                .contains("has continued this work")
        );
    }
}

#[test]
#[ignore = "long"]
fn a_file_that_brings_nothing_back_is_not_selected() {
    if !installed() {
        return;
    }
    let rig = crate::e2e::rig::Rig::bare();
    let mut command = std::process::Command::new(crate::binary());
    command
        .args([
            "practice",
            "etcd",
            "--plain",
            "--scenario",
            "deleted-namespace",
        ])
        .env("XDG_STATE_HOME", rig.state());
    let (_, said) =
        crate::driver::plain::answered_seeing(&mut command, |said| match said.lines().last()? {
            line if line.starts_with("What now? Choose") => Some("1"),
            line => line.starts_with("Restore from Choose").then_some(":abort"),
        });
    assert!(said.contains("Restore from Choose a number\n"), "{said}");
}
