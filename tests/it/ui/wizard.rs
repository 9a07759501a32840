//! Runs a complete recovery with the real program in a real terminal: with a typo, a kill, and a resume at another
//! size. The tests then check the cluster itself, not the program's messages.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use rustix::process::Signal;

use crate::screen::{Terminal, decision_hint, in_page, program};
use practice::Cluster;

pub struct Home(tempfile::TempDir);

impl Home {
    pub fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// Starts the practice run in a terminal.
    pub fn open(&self, rows_cols: (u16, u16)) -> Terminal {
        self.practise("corrupt-log", rows_cols)
    }

    /// The same with another scenario.
    pub fn practise(&self, scenario: &str, rows_cols: (u16, u16)) -> Terminal {
        let dir = self.cluster().display().to_string();
        let args = [
            "practice",
            "--scenario",
            scenario,
            "--speed",
            "300",
            "--dir",
            &dir,
        ];
        Terminal::run(program(&args, &self.state()), rows_cols)
    }

    pub fn cluster(&self) -> PathBuf {
        self.0.path().join("cluster")
    }

    pub fn state(&self) -> PathBuf {
        self.0.path().join("state")
    }

    pub fn flags(&self) -> Vec<(String, Vec<u8>)> {
        let cluster = Cluster::open(&self.cluster()).unwrap();
        let names = cluster
            .plan()
            .schedulers
            .iter()
            .map(|scheduler| scheduler.name.clone());
        names
            .map(|name| {
                (
                    name.clone(),
                    std::fs::read(cluster.layout().home(&name).flags_file()).unwrap(),
                )
            })
            .collect()
    }

    /// Returns each scheduler's log file.
    pub fn logs(&self) -> impl Iterator<Item = String> {
        let cluster = Cluster::open(&self.cluster()).unwrap();
        let names: Vec<String> = cluster
            .plan()
            .schedulers
            .iter()
            .map(|scheduler| scheduler.name.clone())
            .collect();
        names
            .into_iter()
            .map(move |name| read(&cluster.layout().home(&name).log_file()))
    }

    /// Names of the tables in a scheduler's log.
    fn tables(&self, name: &str) -> Vec<String> {
        let cluster = Cluster::open(&self.cluster()).unwrap();
        let dir = std::fs::read_dir(cluster.layout().home(name).log_dir()).unwrap();
        let names = dir.map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned());
        names
            .filter(|name| Path::new(name).extension().is_some_and(|end| end == "ldb"))
            .collect()
    }

    /// True if a scheduler's log was moved aside.
    fn is_aside(&self, name: &str) -> bool {
        let cluster = Cluster::open(&self.cluster()).unwrap();
        let log = cluster.layout().home(name).log_dir();
        let mut beside = std::fs::read_dir(log.parent().unwrap()).unwrap();
        beside.any(|entry| {
            entry
                .unwrap()
                .file_name()
                .to_string_lossy()
                .starts_with("db.aside-")
        })
    }

    pub fn firstlight(&self, args: &[&str]) -> String {
        let out = Command::new(crate::binary())
            .args(args)
            .env("XDG_STATE_HOME", self.state())
            .output()
            .unwrap();
        assert!(
            out.status.success(),
            "{args:?}: {}",
            String::from_utf8_lossy(&out.stderr)
        );
        String::from_utf8(out.stdout).unwrap()
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        if let Ok(cluster) = Cluster::open(&self.cluster()) {
            // Leave nothing running, even after a failed test.
            drop(cluster.down());
        }
    }
}

/// Returns whether the screen shows the decision with this headline.
pub fn shows_decision(text: &str, headline: &str) -> bool {
    let asks = decision_hint(text).is_some() || text.contains("type to confirm:");
    asks && text.lines().any(|line| in_page(line).starts_with(headline))
}

/// Returns whether the screen shows that every log was renamed, or already shows the next question.
fn is_moved(text: &str) -> bool {
    text.contains("✓ Rename the log")
        || shows_decision(text, "The cluster goes back to the moment of a backup")
        || shows_decision(text, "Overwrite the log")
}

pub fn begin(terminal: &mut Terminal) {
    terminal.wait("Enter accepts 3 consequences");
    terminal.press("\r");
}

/// Asserts that the cluster was restored once, that none of its processes is left, and that it has these flags, if
/// given.
pub fn assert_restored(home: &Home, flags: Option<&[(String, Vec<u8>)]>) {
    if let Some(flags) = flags {
        assert_eq!(
            home.flags(),
            flags,
            "every flags file is what it was, byte for byte"
        );
    }
    assert!(
        home.firstlight(&["journal", "verify", "last"])
            .starts_with("complete")
    );
    let report = home.firstlight(&["report", "last"]);
    assert!(report.contains("Still changed\n\nNothing"), "{report}");
    let committed: usize = home
        .logs()
        .map(|log| {
            log.lines()
                .filter(|line| line.contains(" commitRecovery("))
                .count()
        })
        .sum();
    assert_eq!(committed, 1, "the commit was sent once");
    let cluster = Cluster::open(&home.cluster()).unwrap();
    assert_eq!(
        cluster.status().processes,
        Vec::new(),
        "nothing of the practice cluster runs any more"
    );
}

fn read(path: &Path) -> String {
    String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into_owned()
}

#[test]
#[ignore = "long"]
fn a_recovery_in_the_wizard_survives_a_typo_and_a_kill() {
    let home = Home::new();
    let mut terminal = home.open((24, 80));
    begin(&mut terminal);
    let flags = home.flags();
    // Everything before this phrase is read-only. The answer to the diagnosis leads to the phrase, so it is asked for
    // at once.
    terminal.follow_until(|text| text.contains("type to confirm: stop practice"));
    terminal.confirm("stop east");
    terminal.wait("is not the phrase");
    terminal.press("\u{15}");
    terminal.confirm("stop practice");
    terminal.wait("type to confirm: move");
    terminal.leave_field();
    terminal.press("n");
    terminal.confirm("the pager woke me");
    terminal.follow_until(is_moved);
    terminal.signal(Signal::KILL);
    terminal.code();

    let mut terminal = home.open((45, 140));
    terminal.wait("Unfinished session");
    terminal.press("\r");
    terminal.wait("Checked again");
    terminal.follow_until(|text| shows_decision(text, "Overwrite the log"));
    terminal.leave_field();
    terminal.press("t");
    terminal.wait("what happens to each task");
    terminal.press("\u{1b}");
    let last = terminal.follow_until(|text| text.contains("The session is over"));
    assert!(last.contains("Killed") && last.contains("To do"), "{last}");
    terminal.press("i");
    terminal.wait("nothing is left to undo");
    terminal.press("i");
    terminal.press("q");
    assert_eq!(terminal.code(), 0, "{}", terminal.text());
    assert!(
        home.firstlight(&["report", "last"])
            .contains("the pager woke me")
    );
    assert_restored(&home, Some(&flags));
}

#[test]
#[ignore = "long"]
fn an_abort_in_the_wizard_undoes_all_changes() {
    let home = Home::new();
    let mut terminal = home.open((24, 80));
    begin(&mut terminal);
    let flags = home.flags();
    terminal.follow_until(|text| shows_decision(text, "Rename the old logs of"));
    assert_ne!(home.flags(), flags);
    terminal.signal(Signal::KILL);
    terminal.code();
    // The cluster outlives the process that started it. The next process stops it at the end.
    let mut terminal = Terminal::run(program(&["resume", "last"], &home.state()), (24, 80));
    terminal.wait("Checked again");
    let names: Vec<String> = flags.iter().map(|(name, _)| name.clone()).collect();
    let damaged: Vec<_> = names
        .iter()
        .map(|name| (name.clone(), home.tables(name)))
        .collect();
    assert!(damaged.iter().any(|(_, tables)| !tables.is_empty()));
    // On the way there, a page could take the next keys for its phrase.
    terminal.follow_until(|text| shows_decision(text, "Overwrite the log"));
    terminal.leave_field();
    // A pause starts nothing new. An abort then continues the session.
    terminal.press("p");
    assert!(
        names.iter().all(|name| home.is_aside(name)),
        "every log was moved aside"
    );
    terminal.press("A");
    terminal.wait("Type “abort”");
    terminal.press("abort\t");
    terminal.confirm("it was the wrong cluster");
    // The abort waits for running actions.
    terminal.wait("aborted: it was the wrong cluster");
    // The outcome first says that the cluster is down.
    terminal.follow_until(|text| text.contains("practice is DOWN") && !text.contains("DOWN since"));
    // The log has no quorum, so no scheduler was started, and the log is unchanged.
    for (name, tables) in damaged {
        assert_eq!(home.tables(&name), tables, "the log of {name}");
    }
    terminal.press("q");
    assert_eq!(terminal.code(), 23);
    assert_eq!(home.flags(), flags);
    assert!(
        home.firstlight(&["journal", "verify", "last"])
            .starts_with("complete")
    );
    let cluster = Cluster::open(&home.cluster()).unwrap();
    assert_eq!(
        cluster.status().processes,
        Vec::new(),
        "nothing of the practice cluster runs any more"
    );
}

/// The most words that a tired engineer can be expected to read.
const WORDS_MAX: usize = 550;

/// Simulates a new user who follows every recommendation.
#[test]
fn a_recovery_takes_few_decisions_keys_and_words() {
    let home = Home::new();
    let mut terminal = home.open((24, 80));
    let (mut pages, mut keys) = (Vec::new(), 0);
    loop {
        let text = terminal.until("a decision or the end", |text| {
            [
                "and starts the session",
                "[Enter] choose",
                "type to confirm:",
                "The session is over",
            ]
            .iter()
            .any(|words| text.contains(words))
        });
        if text.contains("The session is over") {
            break;
        }
        // Without the lines about the cluster, the checklist and the keys.
        let body = text
            .lines()
            .skip(2)
            .take_while(|line| !line.starts_with(" ["))
            .map(in_page)
            .filter(|line| !line.contains("· Clean up"));
        let page = body.collect::<Vec<_>>().join("\n");
        if text.contains("[Enter] tick") {
            terminal.press("\r");
            terminal.wait("[x]");
            keys += 1;
        }
        if let Some(phrase) = crate::screen::asked_phrase(&text) {
            terminal.press(phrase.trim());
            terminal.wait(&format!("> {}", phrase.trim()));
        }
        terminal.press("\r");
        keys += 1;
        let headline = page.trim().lines().next().unwrap().to_owned();
        terminal.until("it goes on", |text| {
            // The field keeps the typed phrase until the reply has arrived.
            let has_typed = text.lines().any(|line| in_page(line).starts_with("> "));
            !text.contains(&headline) && !has_typed
        });
        pages.push(page);
    }
    let all = pages.join("\n");
    let words = all
        .split_whitespace()
        .filter(|word| word.contains(char::is_alphabetic))
        .count();
    // The first page only starts the session.
    let decisions = pages.len() - 1;
    println!("{all}\n{decisions} decisions, {keys} keys outside of phrases, {words} words");
    let headlines: Vec<_> = pages
        .iter()
        .filter_map(|page| page.trim().lines().next())
        .collect();
    assert!(
        decisions <= 5 && keys <= 12 && words <= WORDS_MAX,
        "{headlines:#?}"
    );
    terminal.press("q");
    assert_eq!(terminal.code(), 0);
}
