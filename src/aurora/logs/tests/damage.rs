//! Damages real logs, and compares each replay with the true final state.

use aurora::{
    replay::{ReplayError, ReplayOptions, ReplayReport, amend},
    snapshot::read_and_check_backup,
};
use logs::replog::{
    HistorySummary, MemoryDir, PositionSpan, Reading, ReplicaCopy, ReplicaSource, files_with_wal,
    inspect, rebuild_and_verify,
};
use testing::{replicas::directory, roll_forward::file};

use crate::replay::{differences, histories, recorded, replica};

const PAGE: usize = 4096;

/// A log, its last backup, and the true final state.
struct Story {
    name: &'static str,
    log: MemoryDir,
    backup: Vec<u8>,
    truth: Vec<u8>,
}

fn stories() -> Vec<Story> {
    let disasters = [
        "adoption",
        "busy-cluster",
        "power-cut",
        "recovered-log-rolls-back",
        "recovered-log-runs-twice",
        "replay-with-holes",
    ];
    let disasters = disasters.map(|name| Story {
        name,
        log: directory(&format!("disasters/{name}/undamaged")),
        backup: recorded(name, "backup"),
        truth: recorded(name, "final"),
    });
    // The second one has its entries in a table, as after a restart.
    let forms = [
        ("backup", replica(|_| ())),
        ("backup-now", directory("disasters/reopened")),
    ];
    let forms = forms.map(|(name, log)| Story {
        name,
        log,
        backup: file(name),
        truth: file("final-backup"),
    });
    disasters.into_iter().chain(forms).collect()
}

/// Returns the damaged log, and what was done to it.
fn damaged(log: &MemoryDir, random: &mut fastrand::Rng) -> (MemoryDir, Vec<String>) {
    let (mut files, mut done) = (log.files().clone(), Vec::new());
    for _ in 0..random.usize(1..=3) {
        // Large files are hit more often.
        let weighted = files.iter().flat_map(|(name, bytes)| {
            vec![name.clone(); bytes.len().min(1) + bytes.len() / 30_000]
        });
        let name = random.choice(weighted.collect::<Vec<_>>()).unwrap();
        let bytes = files.get_mut(&name).unwrap();
        // Damage at the end is the hardest to notice.
        let from = if random.bool() {
            0
        } else {
            bytes.len().saturating_sub(2 * PAGE)
        };
        let at = random.usize(from..bytes.len());
        let page = at - at % PAGE..bytes.len().min(at - at % PAGE + PAGE);
        let how = random
            .choice([
                "zeroed", "zeroed", "rubbish", "flipped", "flipped", "cut", "removed",
            ])
            .unwrap();
        match how {
            "zeroed" => bytes[page].fill(0),
            "rubbish" => bytes[page].fill_with(|| random.u8(..)),
            "flipped" => bytes[at] ^= 1 << random.u8(..8),
            "cut" if name.contains(".log") && is_between_records(bytes, at) => {}
            "cut" => bytes.truncate(at),
            _ => drop(files.remove(&name)),
        }
        done.push(format!("{name} {how} at {at}"));
    }
    (MemoryDir::new("log", files), done)
}

/// A write-ahead log that is cut there looks like a shorter one: the manual names that limit.
fn is_between_records(wal: &[u8], cut: usize) -> bool {
    let before = files_with_wal(wal[..cut].to_vec()).into_iter();
    let before = MemoryDir::new(
        "log",
        before
            .map(|(name, bytes)| (name.to_owned(), bytes))
            .collect(),
    );
    !inspect(&before).has_finding("wal-torn")
}

fn replay(story: &Story, replicas: &[MemoryDir]) -> Result<(Vec<i16>, ReplayReport), ReplayError> {
    let (bytes, report) = amend(
        &story.backup,
        &histories(replicas),
        &ReplayOptions::default(),
    )?;
    let (summary, inconsistent) = read_and_check_backup(bytes.as_slice());
    assert!(summary.problems().is_empty() && inconsistent.is_empty());
    Ok((differences(&bytes, &story.truth), report))
}

#[test]
fn intact_logs_give_the_true_state_without_a_warning() {
    for story in stories() {
        for count in 1..=3 {
            let (wrong, report) = replay(&story, &vec![story.log.clone(); count]).unwrap();
            let labels: Vec<_> = report
                .describe()
                .into_iter()
                .map(|(label, _)| label)
                .collect();
            assert_eq!(
                (wrong, labels),
                (vec![], vec!["applied", "missing"]),
                "{}: {report:?}",
                story.name
            );
            assert!(!report.has_holes(), "{}: {report:?}", story.name);
        }
    }
}

#[test]
fn a_replay_of_damaged_logs_is_exact_or_says_that_something_may_be_missing() {
    let stories = stories();
    let seeds = std::env::var("FIRSTLIGHT_DAMAGES").map_or(400, |count| count.parse().unwrap());
    for seed in 0..seeds {
        let mut random = fastrand::Rng::with_seed(seed);
        let story = &stories[random.usize(..stories.len())];
        let (mut replicas, done): (Vec<_>, Vec<_>) = (0..random.usize(1..=3))
            .map(|_| damaged(&story.log, &mut random))
            .unzip();
        let has_intact = replicas.len() < 3 && random.u8(..3) == 0;
        if has_intact {
            replicas.insert(random.usize(..=replicas.len()), story.log.clone());
        }
        let case = format!("seed {seed}, {}, {done:?}", story.name);
        let (wrong, report) = match replay(story, &replicas) {
            // What is left no longer shows whose log it is.
            Err(ReplayError::Unrelated) if !has_intact => continue,
            result => result.unwrap_or_else(|why| panic!("{case}: {why}")),
        };
        assert!(
            wrong.is_empty() || report.has_holes(),
            "{case}: {wrong:?} {report:?}"
        );
        assert!(
            !has_intact || wrong.is_empty() && !report.has_holes(),
            "{case}: {wrong:?} {report:?}"
        );
        assert!(!report.is_other_history, "{case}: {report:?}");
    }
}

#[test]
fn the_recorded_damage_is_repaired_from_the_other_replicas_or_named() {
    let stories = stories();
    for (index, hosts) in [(1, 3), (3, 3), (4, 1), (5, 1)] {
        let story = &stories[index];
        let replicas =
            (1..=hosts).map(|host| directory(&format!("disasters/{}/aurora{host}", story.name)));
        let (wrong, report) = replay(story, &replicas.collect::<Vec<_>>()).unwrap();
        assert!(report.has_holes(), "{}: {report:?}", story.name);
        // Only its snapshot is lost, so only a paused update differs.
        assert!(
            story.name != "busy-cluster" || wrong == [10] && report.missing.is_empty(),
            "{report:?}"
        );
    }
}

fn zeroed(mut log: MemoryDir, name: &str, from: usize) -> MemoryDir {
    let bytes = log.get_mut(name).unwrap();
    let to = bytes.len().min(from + PAGE);
    bytes[from..to].fill(0);
    log
}

fn summary(input: ReplicaSource<'_>) -> HistorySummary {
    Reading::read(&[input], None).unwrap().summaries().remove(0)
}

#[test]
fn records_after_zeros_in_the_same_block_are_read() {
    let log = zeroed(
        directory("disasters/power-cut/undamaged"),
        "000009.log",
        49_152,
    );
    let read = summary(ReplicaSource::new("r", &log));
    assert_eq!(
        (read.trusted, read.end_may_be_lost),
        (vec![PositionSpan::new(109, 138)], false)
    );
    // In the last block, such zeros are no torn end.
    let log = zeroed(replica(|_| ()), "000009.log", 262_144);
    let inspection = inspect(&log);
    assert!(
        inspection.has_finding("wal-zeros") && !inspection.has_finding("wal-torn"),
        "{:?}",
        inspection.findings
    );
}

#[test]
fn blocks_after_damage_are_read_without_an_index() {
    let log = zeroed(directory("disasters/reopened"), "000013.ldb", 118_784);
    let with_index = summary(ReplicaSource::new("r", &log));
    // The footer, or entries of the index.
    for before_end in [40, 900] {
        let mut log = log.clone();
        let table = log.get_mut("000013.ldb").unwrap();
        let from = table.len() - before_end;
        table[from..from + 40].fill(0xff);
        assert_eq!(
            summary(ReplicaSource::new("r", &log)).trusted,
            with_index.trusted,
            "{before_end}"
        );
    }
}

#[test]
fn an_entry_of_a_block_with_a_wrong_checksum_is_never_used() {
    let intact = directory("disasters/reopened");
    let log = zeroed(intact.clone(), "000013.ldb", 118_784);
    let read = summary(ReplicaSource::new("r", &log));
    assert!(
        read.damaged
            .iter()
            .chain(&read.disputed)
            .any(|span| span.contains(84)),
        "{read:?}"
    );
    let inputs = [&log, &intact].map(|dir| ReplicaSource::new("r", dir));
    let (built, inspection) = rebuild_and_verify(&inputs, None, None).unwrap();
    assert!(
        built
            .report
            .replicas
            .iter()
            .all(|replica| replica.refused.is_none())
    );
    assert_eq!(inspection.tasks(), inspect(&intact).tasks());
}

#[test]
fn a_lost_end_is_known_also_in_the_copy_that_a_host_sends() {
    let table = zeroed(directory("disasters/reopened"), "000013.ldb", 270_336);
    for (log, may_be_lost) in [
        (replica(|wal| wal.truncate(wal.len() - 4000)), true),
        (table, false),
    ] {
        let read = summary(ReplicaSource::new("r", &log));
        // The manifest says how far a table reached.
        assert_eq!(read.end_may_be_lost, may_be_lost);
        assert!(
            may_be_lost || read.damaged.last().unwrap().last == 170,
            "{read:?}"
        );
        let copy = ReplicaCopy::read(&ReplicaSource::new("r", &log))
            .unwrap()
            .unwrap();
        let files = files_with_wal(copy.wal).into_iter();
        let files = MemoryDir::new(
            "copy",
            files
                .map(|(name, bytes)| (name.to_owned(), bytes))
                .collect(),
        );
        let losses = copy.losses;
        assert_eq!(
            summary(ReplicaSource {
                losses,
                ..ReplicaSource::new("r", &files)
            }),
            read
        );
    }
}
