//! The screens and outputs in the manual are real.
//!
//! A block of `text screen` is part of a snapshot of the wizard. In a block of `console`, the commands behind `$` run, and
//! print the lines below them. In both, `…` stands for any text, and numbers and spacing may differ.

use std::{fs, os::unix::fs::symlink, path::Path};

use crate::e2e::rig::Rig;
use practice::Scenario;
use testing::needs;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
/// `guide.rs` runs the examples of these pages.
const GUIDES: [&str; 2] = ["runbooks.md", "advanced.md"];
/// These pages are only tables.
const TABLES: [&str; 4] = [
    "kinds.md",
    "kinds-systems.md",
    "measurements.md",
    "reference.md",
];

/// Returns the name and the text of each file in a folder of the project.
fn files(folder: &str) -> Vec<(String, String)> {
    let entries = fs::read_dir(Path::new(ROOT).join(folder)).unwrap();
    let read = |entry: fs::DirEntry| {
        let name = entry.file_name().into_string().unwrap();
        (name, fs::read_to_string(entry.path()).unwrap())
    };
    entries.map(|entry| read(entry.unwrap())).collect()
}

/// Returns a section of a page, with its subsections.
pub fn section<'a>(page: &'a str, title: &str) -> &'a str {
    page.split("\n## ")
        .find(|part| part.starts_with(title))
        .unwrap()
}

/// Returns each block of code with its language.
pub fn blocks(markdown: &str) -> Vec<(&str, &str)> {
    let fenced = markdown.split("```").skip(1).step_by(2);
    fenced
        .map(|block| block.split_once('\n').unwrap())
        .collect()
}

/// Makes each number 0, and each run of white space one space.
fn levelled(text: &str) -> String {
    let mut letters: Vec<char> = text
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
        .chars()
        .collect();
    for letter in letters.iter_mut().filter(|letter| letter.is_ascii_digit()) {
        *letter = '0';
    }
    letters.dedup_by(|a, b| (*a, *b) == ('0', '0'));
    letters.into_iter().collect()
}

fn shows(whole: &str, excerpt: &str) -> bool {
    let whole = levelled(whole);
    let found = excerpt.split('…').try_fold(whole.as_str(), |rest, part| {
        Some(rest.split_once(&levelled(part))?.1)
    });
    found.is_some()
}

#[test]
fn only_numbers_spacing_and_gaps_may_differ() {
    let whole = "kills  12 tasks\nof www\nlater";
    assert!(shows(whole, "kills 3 tasks\n…\nlater"));
    for other in [
        "kills 3 jobs",
        "kills tasks",
        "tasks\nlater",
        "later … kills",
    ] {
        assert!(!shows(whole, other), "{other}");
    }
}

#[test]
fn every_screen_is_one_that_a_test_draws() {
    let books = [
        files("tests/it/ui/snapshots"),
        files("tests/it/adversary/snapshots"),
    ]
    .concat();
    // The manual leaves out the checklist, which is left of the bar.
    let right_of_bar = |page: &str| -> String {
        let lines = page.split_inclusive('\n');
        lines
            .map(|line| line.split_once('│').map_or(line, |(_, right)| right))
            .collect()
    };
    let pages = books.iter().flat_map(|(_, book)| book.split("\n═"));
    let screens: Vec<_> = pages.map(right_of_bar).collect();
    for (name, page) in files("assets/manual") {
        for (language, text) in blocks(&page) {
            let is_drawn = || screens.iter().any(|screen| shows(screen, text));
            assert!(language != "text screen" || is_drawn(), "{name}:\n{text}");
        }
    }
}

#[test]
fn every_page_for_a_task_shows_a_screen_or_an_output() {
    for (name, page) in files("assets/manual") {
        let has_one = page.contains("```text screen") || page.contains("```console");
        assert!(has_one || TABLES.contains(&name.as_str()), "{name}");
    }
}

/// Runs the commands of a `console` block in the rig's directory.
pub fn assert_console(rig: &Rig, block: &str) {
    for example in format!("\n{block}").split("\n$ ").skip(1) {
        let example = example.replace("\\\n", "");
        let (command, output) = example.split_once('\n').unwrap_or((&example, ""));
        let ran = rig.shell(command);
        assert!(
            shows(&ran.out, output),
            "$ {command}\n{}\nis not\n{output}",
            ran.out
        );
        // Without an output, only the exit code shows that it works.
        if output.is_empty() {
            ran.expect(0);
        }
    }
}

#[test]
#[ignore = "long"]
fn every_command_prints_what_the_manual_shows() {
    if !needs::zookeeper() {
        return;
    }
    let rig = Rig::with_zookeeper(Scenario::Healthy, 3);
    let broken = Rig::created(Scenario::LostQuorum, 3);
    let (homes, broken_homes) = (rig.cluster().layout(), broken.cluster().layout());
    for number in 1..=3 {
        let log = broken_homes.home(&format!("s{number}")).log_dir();
        symlink(log, rig.path(&format!("r{number}"))).unwrap();
    }
    let backups = fs::read_dir(homes.home("s1").backup_dir()).unwrap();
    let newest = backups.map(|entry| entry.unwrap().path()).max().unwrap();
    fs::copy(newest, rig.path("scheduler-backup")).unwrap();
    rig.file("team.yaml", crate::runbook::team::example());
    let mut pages = files("assets/manual");
    pages.retain(|(name, _)| !GUIDES.contains(&name.as_str()));
    // It writes the inventory that the others use.
    pages.sort_by_key(|(name, _)| name != "setup.md");
    for (_, page) in &pages {
        for (language, text) in blocks(page) {
            if language == "console" {
                assert_console(&rig, text);
            }
        }
    }
}
