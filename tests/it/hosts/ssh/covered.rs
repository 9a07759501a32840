//! A warning that the wizard would cover waits until the user has read it.

use std::{
    fs::{self, DirBuilder},
    os::unix::fs::DirBuilderExt as _,
    path::Path,
};

use rustix::process::Signal;
use tempfile::TempDir;

use super::rig::Rig;
use crate::{screen::ANYWAY, ui::terminal::WorkDir};

/// Creates the files of a program that another session has started. The rig's hosts are this machine.
fn left_by_somebody() -> TempDir {
    let own = format!("/var/tmp/firstlight-{}", rustix::process::getuid().as_raw());
    // The end of another test's session removes the directory while it is empty.
    let created = (0..100).find_map(|_| {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&own)
            .ok()?;
        TempDir::with_prefix_in("20260101-000000-somebody-", Path::new(&own)).ok()
    });
    let session = created.unwrap();
    fs::create_dir(session.path().join("a")).unwrap();
    fs::write(session.path().join("a/1"), "").unwrap();
    session
}

#[test]
fn the_wizard_opens_when_the_warning_is_read() {
    let Some(rig) = Rig::start(1, "") else { return };
    let _left = left_by_somebody();
    let place = WorkDir::new();
    let inventory = rig
        .inventory_yaml("")
        .replace("name: west", "name: attic")
        .replace("  schedulers:", "  hosts:");
    fs::write(place.path("attic.yaml"), inventory).unwrap();
    let start = ["start", "./trouble.yaml", "--cluster", "attic.yaml"];

    let mut terminal = place.open(&start, &[]);
    let text = terminal.wait(ANYWAY);
    assert!(text.contains("SOMEONE ELSE may be working on a"), "{text}");
    terminal.press("\u{3}");
    assert_eq!(terminal.code(), 11, "{}", terminal.raw_output());

    let mut terminal = place.open(&["resume", "last"], &[]);
    // `wait` presses [Enter] below the warning.
    terminal.wait("Look for what never comes");
    assert!(
        terminal.raw_output().contains(ANYWAY),
        "{}",
        terminal.raw_output()
    );
    terminal.signal(Signal::TERM);
    terminal.code();
}
