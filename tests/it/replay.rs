//! The commands that replay and verify backups, with the files of a real Aurora 0.23.

use std::{fs, process::Command};

use aurora::{snapshot::decode_snapshot, tbinary::encode_struct};
use testing::roll_forward::{LOG_FILES, file};

#[test]
fn the_command_writes_only_a_new_file_and_verify_finds_inconsistencies() {
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name);
    fs::create_dir(path("log")).unwrap();
    for name in LOG_FILES {
        fs::write(path("log").join(name), file(name)).unwrap();
    }
    fs::write(path("old"), file("backup")).unwrap();
    let run = |line: &str| {
        Command::new(crate::screen::PROGRAM)
            .args(line.split(' '))
            .current_dir(&dir)
            .output()
            .unwrap()
    };
    let ran = run("backup replay old --log log --to new");
    assert!(
        format!("{ran:?}").contains("101 transactions, at 70 to 170"),
        "{ran:?}"
    );
    fs::write(path("final"), file("final-backup")).unwrap();
    assert!(run("backup diff final new").status.success());
    assert!(!run("backup replay old --log log --to old").status.success());
    assert_eq!(fs::read(path("old")).unwrap(), file("backup"));
    assert_eq!(fs::read_dir(path("log")).unwrap().count(), LOG_FILES.len());
    assert!(!format!("{:?}", run("backup verify new")).contains("WARNING"));
    let mut twice = decode_snapshot(&file("backup")).unwrap();
    let tasks = &mut twice.tasks.as_mut().unwrap().0;
    tasks.insert(
        0,
        tasks
            .iter()
            .find(|task| task.status.is_active())
            .unwrap()
            .clone(),
    );
    tasks[0].assigned_task.task_id.push('2');
    fs::write(path("twice"), encode_struct(&twice.to_struct())).unwrap();
    assert!(format!("{:?}", run("backup verify twice")).contains("has 2 active tasks"));
}
