//! The commands that the lessons show recover a lost quorum, if someone types them.

use std::process::Command;

use super::{
    cluster_checks::{Before, leader},
    rig::{RECOVERY_TIMEOUT, Rig, answers},
};
use practice::Scenario;
use session::{Event, State};

/// The commands of each step in the lessons of a finished session, with the step's heading.
fn lessons(rig: &Rig) -> Vec<(String, String)> {
    let mut events = rig.events().into_iter();
    let at = engine::system_clock();
    let mut state =
        State::from_events([(at, events.next().unwrap()), (at, Event::Learning)]).unwrap();
    let mut steps: Vec<(String, String)> = Vec::new();
    for event in events {
        state.apply(at, &event).unwrap();
        if state.lesson().is_none() {
            continue;
        }
        let text = ui::lesson_text(&state, 200);
        assert!(!text.ends_with("$NAME:"), "{text}");
        for line in text.split_once("$NAME:\n").unwrap_or_default().1.lines() {
            if line.starts_with(char::is_uppercase) {
                steps.push((line.to_owned(), String::new()));
            } else {
                steps.last_mut().unwrap().1.extend([line, "\n"]);
            }
        }
        state.apply(at, &Event::Continued).unwrap();
    }
    steps
}

#[test]
#[ignore = "long"]
fn the_lessons_recover_a_lost_quorum() {
    let teacher = Rig::up(Scenario::LostQuorum, 3);
    teacher
        .start_recovery(&answers(Scenario::LostQuorum))
        .wait(RECOVERY_TIMEOUT)
        .expect(9);
    let lessons = lessons(&teacher);
    drop(teacher);

    let rig = Rig::up(Scenario::LostQuorum, 3);
    let before = Before::of(&rig);
    let (binary, root) = (crate::binary(), rig.path("cluster"));
    // Every host is a directory of this machine.
    let tools = format!(
        r#"sudo() {{ [ "$1" != -u ] || shift 2; "$@"; }}
ssh() {{ (cd {0}/"$1" && eval "$2"); }}
firstlight() {{ {binary} "$@"; }}
SCHEDULER_STOP="firstlight practice service stop $HOST --dir {0}"
SCHEDULER_START="firstlight practice service start $HOST --dir {0}"
"#,
        root.display()
    );
    let type_in = |title: &str, host: &str, log: &str| {
        let (_, commands) = lessons
            .iter()
            .find(|(heading, _)| heading.starts_with(title))
            .unwrap_or_else(|| panic!("{title}: {lessons:#?}"));
        let ran = Command::new("bash")
            .args(["-c", &format!("{tools}{commands}")])
            .envs([("HOST", host), ("HOSTS", "s1 s2 s3"), ("LOG_DIR", log)])
            .current_dir(rig.path(""))
            .output()
            .unwrap();
        assert!(ran.status.success(), "{commands}{ran:?}");
    };
    let on_each_host = |title: &str| {
        for host in ["s1", "s2", "s3"] {
            type_in(
                title,
                host,
                rig.cluster()
                    .layout()
                    .home(host)
                    .log_dir()
                    .to_str()
                    .unwrap(),
            );
        }
    };
    on_each_host("Stop every scheduler,");
    type_in("Build one log", "", "var/lib/aurora/scheduler/db");
    for title in [
        "Copy the new log",
        "Rename the old logs",
        "Put the new log",
        "Start every scheduler normally",
    ] {
        on_each_host(title);
    }
    leader(&rig);
    assert_eq!(before.lost(&rig), Vec::<String>::new());
}
