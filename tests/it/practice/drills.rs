//! `firstlight drill` and `firstlight drills`, as a team uses them.

use std::{fs, process::Command};

use crate::{
    driver::plain::answered_seeing,
    e2e::rig::{RECOVERY_TIMEOUT, Rig},
    screen::{Terminal, program},
};
use driver::exit::Exit;

/// Names of faults, none of which may be visible before the end. `flapping` is missing: a question of the procedure has
/// the same id.
const FAULTS: [&str; 5] = [
    "corrupt-log",
    "lost-quorum",
    "wiped-log",
    "stale-backup",
    "dead-host",
];

fn names_a_fault(text: &str) -> bool {
    FAULTS.iter().any(|fault| text.contains(fault))
}

#[test]
fn preparing_a_drill_does_not_reveal_its_fault() {
    let rig = Rig::bare();
    let prepared = rig
        .run(&["drill", "--prepare", "--scenario", "lost-quorum"])
        .expect(0)
        .out;
    let seed = prepared
        .trim()
        .strip_prefix("firstlight drill --seed ")
        .unwrap();
    rig.run(&["drill", "--prepare", "--seed", seed]).expect(0);
    let other = [
        "drill",
        "--prepare",
        "--seed",
        seed,
        "--scenario",
        "flapping",
    ];
    assert!(!names_a_fault(&rig.run(&other).expect(3).err));
    rig.run(&["drill", "--prepare", "--scenario", "quake"])
        .expect(3);
    assert!(rig.run(&["drills"]).expect(0).out.contains("no drills yet"));
    assert_eq!(
        rig.run(&["drills", "--format", "json"])
            .expect(0)
            .out
            .trim(),
        "[]"
    );
}

#[test]
fn a_file_with_surprises_is_created_and_checked() {
    let rig = Rig::bare();
    let file = rig.path("monday.yaml").display().to_string();
    rig.run(&["new", "--drill", &file]).expect(0);
    rig.run(&["lint", &file]).expect(0);
    rig.run(&["new", "--drill", &file]).expect(3);
    rig.run(&["drill", "--prepare", "--surprises", &file])
        .expect(0);
    let text = fs::read_to_string(&file)
        .unwrap()
        .replace("after: stop-schedulers", "after: stop-scheduler");
    fs::write(&file, text).unwrap();
    let wrong = rig.run(&["lint", &file]).expect(3).out;
    assert!(wrong.contains("did you mean stop-schedulers?"), "{wrong}");
    rig.run(&["drill", "--surprises", &file]).expect(3);
}

/// A colleague starts a scheduler during the recovery. The fault is secret until the end, and the debrief has both.
#[test]
#[ignore = "long"]
fn debrief_reveals_the_fault_and_the_surprise() {
    let rig = Rig::bare();
    let drill = rig.start(&[
        "drill",
        "--headless",
        "--scenario",
        "lost-quorum",
        "--names",
        "Ada, Ben",
        "--surprises",
        "helpful-colleague",
    ]);
    let ran = drill.wait(RECOVERY_TIMEOUT).expect(9);
    let (before, page) = ran.out.split_once("DEBRIEF").unwrap();
    assert!(!names_a_fault(before), "{before}");
    for says in [
        "(lost-quorum)",
        "Ada, Ben",
        "A colleague started s2",
        "A step noticed it at",
        "the best recovery loses 0",
        "firstlight drill --seed",
    ] {
        assert!(page.contains(says), "{says}: {page}");
    }
    let journal = fs::read_to_string(rig.session().join("journal.jsonl")).unwrap();
    assert!(!names_a_fault(&journal));
    let saved = fs::read_to_string(rig.session().join("debrief.txt")).unwrap();
    assert!(rig.run(&["drills", "last"]).expect(0).out.contains(&saved));
    let csv = rig.run(&["drills", "--format", "csv"]).expect(0).out;
    assert!(csv.contains("Ada; Ben,lost-quorum,"), "{csv}");

    // The files as they are while the last page is still open.
    let path = rig.session().join("drill.json");
    let mut record: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    record["result"].take();
    fs::write(path, record.to_string()).unwrap();
    fs::remove_file(rig.session().join("debrief.txt")).unwrap();
    let report = rig.run(&["report"]).expect(0).out;
    assert!(report.contains("A colleague started s2"), "{report}");
}

/// Each attempt to write on the host fails until someone frees space. Nothing is lost.
#[test]
#[ignore = "long"]
fn a_full_disk_stops_the_recovery_until_there_is_space() {
    let rig = Rig::bare();
    let args = [
        "drill",
        "--headless",
        "--scenario",
        "corrupt-log",
        "--surprises",
        "full-disk",
    ];
    let ran = rig.start(&args).wait(RECOVERY_TIMEOUT).expect(0);
    let (before, page) = ran.out.split_once("DEBRIEF").unwrap();
    assert!(
        before.contains("No space left on device. In this practice, "),
        "{before}"
    );
    assert!(page.contains("The disk of s2 filled up"), "{page}");
}

/// One person starts in plain mode and leaves. Another takes the session over in the wizard, with a
/// separate state directory.
#[test]
#[ignore = "long"]
fn drill_continues_when_a_colleague_takes_over() {
    let (first, second) = (Rig::bare(), Rig::bare());
    let args = [
        "drill",
        "--plain",
        "--scenario",
        "lost-quorum",
        "--names",
        "Ada",
    ];
    let (code, said) = answered_seeing(
        Command::new(crate::binary())
            .args(args)
            .env("XDG_STATE_HOME", first.state()),
        |said| match said.lines().last()? {
            "Type: stop practice" if !said.contains("is not the phrase") => Some("stop pratice"),
            "Type: stop practice" if !said.contains("by hand:") => Some(":h"),
            last if last.starts_with("Type: copy the log") => Some(":leave"),
            _ => None,
        },
    );
    assert_eq!(code, Some(i32::from(Exit::Left.code())), "{said}");

    let inventory = first
        .state()
        .join("firstlight/practice/drill/inventory.yaml");
    let inventory = inventory.display().to_string();
    let args = [
        "resume",
        "--from",
        "s1",
        "--cluster",
        &inventory,
        "--reason",
        "my turn",
    ];
    let mut terminal = Terminal::run(program(&args, second.state()), (40, 120));
    terminal.wait("Who takes over?");
    terminal.confirm("Ben");
    terminal.wait("Checklist");
    terminal.follow_until(|text| text.contains("The session is over"));
    terminal.press("?");
    terminal.wait("Find any other command");
    terminal.press("\u{1b}");
    terminal.wait("The session is over");
    terminal.press("q");
    terminal.code();

    let page = second.run(&["drills", "last"]).expect(0).out;
    for says in [
        "with Ada, Ben",
        "(lost-quorum)",
        "Mistyped phrases: at the step \u{201c}Stop every scheduler\u{201d} once",
        "Help opened: commands by hand once, list of keys once",
    ] {
        assert!(page.contains(says), "{says}: {page}");
    }
    // The first person has the result, too, and is no longer offered the drill.
    assert_eq!(first.run(&["drills", "last"]).expect(0).out, page);
    let csv = first.run(&["drills", "--format", "csv"]).expect(0).out;
    assert!(csv.trim_end().ends_with(",,0,1,2"), "{csv}");
    assert!(first.run(&[]).out.contains("no unfinished session"));
}

#[test]
#[ignore = "long"]
fn the_newest_drill_is_not_passed_over_if_its_record_is_damaged() {
    let rig = Rig::bare();
    let dir = rig.path("clocks").display().to_string();
    rig.run(&["new", "--practice", &dir]).expect(0);
    rig.run(&[
        "drill",
        &dir,
        "--headless",
        "--scenario",
        "crashed",
        "--names",
        "Annika",
    ])
    .expect(0);
    fs::write(rig.session().join("drill.json"), "{\"format\": 1, ").unwrap();
    let ran = rig.run(&["drills", "last"]);
    assert!(
        ran.code != Some(0) && ran.err.contains(&rig.id()),
        "{}",
        ran.tail()
    );
}

#[test]
#[ignore = "long"]
fn a_fault_of_the_same_name_in_another_system_is_no_earlier_drill() {
    let rig = Rig::bare();
    let [first, second] = ["clocks", "watches"].map(|name| {
        let dir = rig.path(name).display().to_string();
        rig.run(&["new", "--practice", &dir]).expect(0);
        dir
    });
    let has_earlier = [&first, &second, &first].map(|dir| {
        let ran = rig.run(&["drill", dir, "--headless", "--scenario", "crashed"]);
        ran.expect(0).out.contains("Earlier drills")
    });
    assert_eq!(has_earlier, [false, false, true]);
}
