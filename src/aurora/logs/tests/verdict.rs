//! Checks the verdicts for recorded replicas, and feeds arbitrary bytes to every decoder.

use std::{collections::BTreeMap, sync::LazyLock};

use proptest::prelude::*;

use logs::replog::{
    DirSource, LevelDbVersion, MemoryDir, PositionSpan, ReplicaSummary, decode_record, inspect,
    inspect_as, parse_key, subtract,
    verdict::{
        LeaderStability, LogDecision, ReplicaEvidence, TriageAnswer, TriageAnswers, ValueDigests,
        VerdictInput, VerdictMode, judge,
    },
};
use testing::replicas::{directory, names};

fn summary(name: &str) -> Option<ReplicaSummary> {
    match name {
        "?" => None,
        "absent" => Some(inspect(&MemoryDir::missing("/var/lib/aurora/log")).summary),
        _ => Some(inspect(&directory(name)).summary),
    }
}

fn evidence(replicas: [&str; 3]) -> VerdictInput {
    let replica =
        |(at, name): (usize, &&str)| ReplicaEvidence::new(format!("h{}", at + 1), summary(name));
    let replicas = replicas.iter().enumerate().map(replica).collect();
    VerdictInput {
        replicas,
        quorum: 2,
        leadership: LeaderStability::Stable,
        ..VerdictInput::default()
    }
}

const GOOD: [&str; 3] = [
    "aurora-log/aurora-healthy/r1",
    "aurora-log/aurora-healthy/r2",
    "aurora-log/aurora-healthy/r3",
];
const EMPTY: &str = "replicated-log/empty-dir";
const BLANK: &str = "replicated-log/initialized";
const BAD_MD5: &str = "aurora-log/aurora-bad-md5/r1";
const NO_CURRENT: &str = "replicated-log/missing-current";
const NO_MANIFEST: &str = "replicated-log/missing-manifest";

#[test]
fn three_replicas_with_quorum_two_get_the_right_verdict() {
    let host = |n: u32| format!("h{n}");
    let check = |replicas: [&str; 3], want: LogDecision| {
        let verdict = judge(&evidence(replicas));
        assert_eq!(verdict.decision, want, "{replicas:?}: {verdict:#?}");
        assert!(verdict.reasons.len() >= 3, "{verdict:#?}");
        let json = serde_json::to_string(&verdict).unwrap();
        let read: logs::replog::verdict::LogVerdict = serde_json::from_str(&json).unwrap();
        assert_eq!(serde_json::to_string(&read).unwrap(), json);
        let first = &verdict.reasons[0];
        assert!(first.text.starts_with(&first.finding), "{first:?}");
        assert!(
            !first.finding.contains(". "),
            "a headline has one sentence: {first:?}"
        );
    };
    check(GOOD, LogDecision::Healthy);
    for bad in [EMPTY, BLANK, NO_CURRENT, NO_MANIFEST, BAD_MD5, "absent"] {
        // These damaged directories have positions beyond the end of all others, which exist nowhere else.
        let third = host(3);
        let ahead = [NO_CURRENT, NO_MANIFEST].contains(&bad);
        let wanted = if ahead {
            LogDecision::DoNotTouchSurvivor { host: third }
        } else {
            LogDecision::OneReplicaOnly {
                host: third,
                then: Vec::new(),
            }
        };
        check([GOOD[0], GOOD[1], bad], wanted);
        check(
            [bad, GOOD[0], bad],
            LogDecision::DoNotTouchSurvivor { host: host(2) },
        );
        // Three hosts do not lose the same file. It is more likely that the file is missing from a copy.
        check(
            [bad, bad, bad],
            if ahead {
                LogDecision::CannotTell
            } else {
                LogDecision::Reinitialize
            },
        );
    }
    // A recovering replica catches up from a quorum by itself. Without a quorum, it is of no use.
    let recovering = "replicated-log/recovering";
    check([GOOD[0], GOOD[1], recovering], LogDecision::Healthy);
    let headline = judge(&evidence([GOOD[0], GOOD[1], recovering])).headline();
    assert!(
        headline.contains("Start h3: the missing entries are copied"),
        "{headline}"
    );
    check(
        [recovering, GOOD[0], recovering],
        LogDecision::DoNotTouchSurvivor { host: host(2) },
    );
    check([recovering; 3], LogDecision::Reinitialize);
    // Unknown is neither good nor bad.
    check(["?", "?", "?"], LogDecision::CannotTell);
    check([GOOD[0], "?", "?"], LogDecision::CannotTell);
    check([GOOD[0], "?", EMPTY], LogDecision::CannotTell);
    check(["?", "?", EMPTY], LogDecision::CannotTell);
    check([GOOD[0], GOOD[1], "?"], LogDecision::Healthy);
    check(["?", EMPTY, EMPTY], LogDecision::CannotTell);
    check([EMPTY, BLANK, NO_CURRENT], LogDecision::Reinitialize);
}

#[test]
fn the_verdict_weighs_answers_leadership_and_mode() {
    let mut survivor = evidence([EMPTY, GOOD[1], EMPTY]);
    for answer in [TriageAnswer::Yes, TriageAnswer::No, TriageAnswer::Unsure] {
        survivor.answers = TriageAnswers {
            failing_over: answer,
            unusual_messages: answer,
            log_corrupt: answer,
        };
        assert_eq!(
            judge(&survivor).decision,
            LogDecision::DoNotTouchSurvivor {
                host: "h2".to_owned()
            }
        );
    }
    survivor.mode = VerdictMode::Rollback;
    let verdict = judge(&survivor);
    assert_eq!(verdict.decision, LogDecision::Reinitialize);
    assert!(
        verdict
            .reasons
            .iter()
            .any(|reason| reason.text.contains("backed up"))
    );

    let mut well = evidence(GOOD);
    well.answers.log_corrupt = TriageAnswer::Yes;
    let verdict = judge(&well);
    assert_eq!(verdict.decision, LogDecision::Healthy);
    assert!(
        verdict
            .reasons
            .iter()
            .any(|reason| reason.text.starts_with("you answered yes")),
        "{verdict:#?}"
    );
    for leadership in [LeaderStability::Flapping, LeaderStability::NotRegistering] {
        well.leadership = leadership;
        "4 elections".clone_into(&mut well.leadership_description);
        let verdict = judge(&well);
        assert_eq!(
            (verdict.decision.as_str(), verdict.copy_first.len()),
            ("not_the_log", 0)
        );
        assert!(verdict.headline().contains("check Mesos"), "{verdict:#?}");
        let reason = verdict
            .reasons
            .iter()
            .find(|reason| reason.text.contains("4 elections"))
            .unwrap();
        assert_eq!(reason.evidence[0].code, "leadership");
        // A flapping leader does not make a damaged log healthy.
        let mut damaged = evidence([GOOD[0], NO_MANIFEST, NO_MANIFEST]);
        damaged.leadership = leadership;
        assert_eq!(
            judge(&damaged).decision,
            LogDecision::DoNotTouchSurvivor {
                host: "h1".to_owned()
            }
        );
    }
    assert_eq!(
        judge(&VerdictInput::default()).decision,
        LogDecision::CannotTell
    );
}

/// A replica that missed a position learns an empty value for it from a replica that has truncated it.
#[test]
fn values_before_the_beginning_do_not_count() {
    let mut healthy = evidence(GOOD);
    let mut judged = |position: u64| {
        for (replica, name) in healthy.replicas.iter_mut().zip(GOOD) {
            let digest = u64::from(name != GOOD[0]);
            let early = [
                position.to_le_bytes().as_slice(),
                &digest.to_le_bytes(),
                &[1],
            ]
            .concat();
            let begins = [
                early,
                ValueDigests::from_inspection(&inspect(&directory(name)))
                    .unwrap()
                    .to_bytes(),
            ]
            .concat();
            replica.digests = Some(ValueDigests::from_bytes(&begins).unwrap());
            replica.summary.as_mut().unwrap().mesos_view.begin = Some(137);
        }
        judge(&healthy).decision
    };
    assert_eq!(judged(130), LogDecision::Healthy);
    assert_eq!(judged(136), LogDecision::Healthy);
}

/// Real replicas after a restore on two hosts of three, and the log with which the third comes back.
#[test]
fn a_replica_that_missed_the_restore_is_not_a_survivor() {
    let third = LogDecision::OneReplicaOnly {
        host: "h3".to_owned(),
        then: Vec::new(),
    };
    let judged = |log: &str, live: bool, with_values: bool| {
        let names = [
            format!("returning/{log}/r1"),
            format!("returning/{log}/r2"),
            "returning/old".to_owned(),
        ];
        let mut evidence = evidence(names.each_ref().map(String::as_str));
        for (replica, name) in evidence.replicas.iter_mut().zip(&names) {
            replica.is_running = live;
            replica.digests = with_values
                .then(|| ValueDigests::from_inspection(&inspect(&directory(name))).unwrap());
        }
        judge(&evidence)
    };
    for with_values in [true, false] {
        for live in [true, false] {
            let verdict = judged("blank", live, with_values);
            assert_eq!(verdict.decision, third, "{verdict:#?}");
            assert!(
                verdict
                    .headline()
                    .starts_with("h3 is OLDER THAN THE RESTORE"),
                "{verdict:#?}"
            );
            assert!(
                verdict.reasons[0]
                    .text
                    .contains("its old state can replace theirs"),
                "{verdict:#?}"
            );
            assert_eq!(
                (verdict.copy_first.len(), verdict.answers[2].evidence),
                (0, TriageAnswer::No),
                "{verdict:#?}"
            );
            assert_eq!(
                verdict.conflicting_hosts(),
                ["h3"],
                "no scheduler may be started over it"
            );
        }
        let verdict = judged("begun", false, with_values);
        assert_eq!(verdict.decision, third, "{verdict:#?}");
        assert!(
            verdict.reasons[0]
                .text
                .contains("ends at position 97, before the others begin"),
            "{verdict:#?}"
        );
        // The old replica already runs in the group, and does no harm.
        assert_eq!(
            judged("begun", true, with_values).decision,
            LogDecision::Healthy
        );
        let rows = judged("begun", true, with_values).replicas;
        assert_eq!(
            rows.iter().map(|row| row.fit).collect::<Vec<_>>(),
            [TriageAnswer::Yes, TriageAnswer::Yes, TriageAnswer::Unsure]
        );
        assert!(rows[2].is_behind());
    }
    // Two replicas from before the restore elect a leader without the restored replica, wherever its log begins.
    let (lags, restored) = (
        "Either h1 was down while the others continued",
        "restored on h1, but not on h2, h3",
    );
    for (log, said) in [
        ("returning/blank/r1", lags),
        ("returning/begun/r1", restored),
    ] {
        let verdict = judge(&evidence([log, "returning/old", "returning/old"]));
        assert_eq!(
            (&verdict.decision, verdict.copy_first.len()),
            (&LogDecision::CannotTell, 3),
            "{log}: {verdict:#?}"
        );
        assert!(verdict.reasons[0].text.contains(said), "{verdict:#?}");
    }
    // Nothing is restored yet. The old log is kept, but must not be copied to the other replicas.
    let begun = judge(&evidence([
        "returning/new",
        "returning/new",
        "returning/old",
    ]));
    assert_eq!(
        (&begun.decision, begun.copy_first.as_slice()),
        (&LogDecision::Reinitialize, &["h3".to_owned()][..])
    );
    assert!(
        begun.reasons[0]
            .text
            .contains("do not copy it to the other hosts"),
        "{begun:#?}"
    );
    assert!(
        !begun
            .reasons
            .iter()
            .any(|reason| reason.text.contains("To recover the log")),
        "{begun:#?}"
    );
    assert!(
        begun
            .reasons
            .iter()
            .any(|reason| reason.text == "h1: VOTING, begins at position 201, blank"),
        "{begun:#?}"
    );
}

/// Schedulers that were started with an empty log write a valid log, and their replicas vote.
#[test]
fn a_log_without_tasks_is_bad_if_tasks_are_running() {
    let judged = |forgets: &[usize], running: Option<u64>| {
        let mut evidence = VerdictInput {
            running_tasks: running,
            ..evidence(GOOD)
        };
        for at in forgets {
            let held = &mut evidence.replicas[*at]
                .summary
                .as_mut()
                .unwrap()
                .content
                .held;
            assert!(held.complete && held.tasks > 0);
            held.tasks = 0;
        }
        judge(&evidence)
    };
    for (forgets, running, wanted) in [
        (&[0, 1, 2][..], Some(44), LogDecision::Reinitialize),
        // An empty cluster has not lost its tasks. Without the master, the two cases cannot be told apart.
        (&[0, 1, 2], Some(0), LogDecision::Healthy),
        (&[0, 1, 2], None, LogDecision::Healthy),
        (&[], Some(44), LogDecision::Healthy),
        (
            &[1, 2],
            Some(44),
            LogDecision::DoNotTouchSurvivor {
                host: "h1".to_owned(),
            },
        ),
        (
            &[2],
            Some(44),
            LogDecision::OneReplicaOnly {
                host: "h3".to_owned(),
                then: Vec::new(),
            },
        ),
    ] {
        let verdict = judged(forgets, running);
        assert_eq!(
            verdict.decision, wanted,
            "{forgets:?}, {running:?}: {verdict:#?}"
        );
        let told = verdict
            .reasons
            .iter()
            .filter(|reason| {
                reason
                    .text
                    .contains("has no task in its log, but 44 are running")
            })
            .count();
        assert_eq!(
            told,
            if running == Some(44) {
                forgets.len()
            } else {
                0
            },
            "{verdict:#?}"
        );
        assert_eq!(verdict.conflicting_hosts(), Vec::<&str>::new());
    }
}

/// The disk of a dead host may still have the complete log.
#[test]
fn the_verdict_warns_that_an_excluded_host_may_have_the_log() {
    let of = |names: [&str; 3]| {
        let mut evidence = evidence(names);
        evidence.replicas.truncate(2);
        evidence.excluded = vec!["h3".to_owned()];
        judge(&evidence)
    };
    let lost = of(["returning/new", "returning/new", "?"]);
    assert_eq!(lost.decision, LogDecision::Reinitialize, "{lost:#?}");
    assert!(
        lost.reasons[0]
            .text
            .contains("h3 (excluded) may still have the log"),
        "{lost:#?}"
    );
    // The same applies to a replica that is missing from the inventory.
    let mut unnamed = evidence([EMPTY; 3]);
    unnamed.replicas.truncate(2);
    let lost = judge(&unnamed);
    assert_eq!(
        (lost.decision.clone(), unnamed.unlisted_replicas()),
        (LogDecision::Reinitialize, 1),
        "{lost:#?}"
    );
    assert!(
        lost.reasons[0]
            .text
            .contains("1 more may still have the log"),
        "{lost:#?}"
    );
    // Two replicas that agree are a quorum without the dead host. One of them may lack entries that only the other and
    // the dead host have.
    let well = of(["returning/blank/r1", "returning/blank/r2", "?"]);
    assert_eq!(well.decision, LogDecision::Healthy, "{well:#?}");
    assert!(
        well.missing.iter().any(|missing| missing.contains("h3")),
        "{well:#?}"
    );
    assert!(
        !well
            .missing
            .iter()
            .any(|missing| missing.contains("right quorum size")),
        "{well:#?}"
    );
}

/// Within one log, a newer snapshot has a higher position.
#[test]
fn a_replica_with_a_newer_state_than_the_quorum_is_not_wiped() {
    let mut two = evidence([
        "returning/blank/r1",
        "returning/blank/r2",
        "returning/blank/r2",
    ]);
    assert_eq!(judge(&two).decision, LogDecision::Healthy);
    let snapshots = |at: usize, two: &mut VerdictInput| {
        two.replicas[at]
            .summary
            .as_mut()
            .unwrap()
            .content
            .snapshots
            .clone()
    };
    let mut newer = snapshots(2, &mut two);
    newer.last_mut().unwrap().timestamp_ms =
        newer.last().unwrap().timestamp_ms.map(|ms| ms + 600_000);
    two.replicas[2].summary.as_mut().unwrap().content.snapshots = newer;
    let verdict = judge(&two);
    assert_eq!(verdict.decision, LogDecision::CannotTell, "{verdict:#?}");
    assert!(
        verdict.reasons[0]
            .text
            .starts_with("h3 has a newer state than h1"),
        "{verdict:#?}"
    );
}

/// An hour after the restore, the first snapshot of a scheduler replaces the restored one. Then timestamps decide.
#[test]
fn a_quorum_with_a_newer_nonempty_snapshot_beats_an_old_replica() {
    let mut later = evidence(["returning/blank/r1", "returning/blank/r2", "returning/old"]);
    let own = later.replicas[2]
        .summary
        .as_ref()
        .unwrap()
        .content
        .newest_snapshot()
        .and_then(|snapshot| snapshot.timestamp_ms)
        .unwrap();
    let judged = |evidence: &mut VerdictInput, after: i64, tasks: u64| {
        for replica in &mut evidence.replicas[..2] {
            let snapshot = &mut replica.summary.as_mut().unwrap().content.snapshots[0];
            (snapshot.restored, snapshot.timestamp_ms, snapshot.tasks) =
                (false, Some(own + after), tasks);
        }
        for (replica, name) in evidence
            .replicas
            .iter_mut()
            .zip(["blank/r1", "blank/r2", "old"])
        {
            replica.digests =
                ValueDigests::from_inspection(&inspect(&directory(&format!("returning/{name}"))));
        }
        judge(evidence).decision
    };
    let third = "h3".to_owned();
    assert_eq!(
        judged(&mut later, 3_600_000, 38),
        LogDecision::OneReplicaOnly {
            host: third.clone(),
            then: Vec::new()
        }
    );
    // Schedulers that were started with an empty log write an empty state. An older snapshot is no sign of a restore
    // either.
    assert_eq!(
        judged(&mut later, 3_600_000, 0),
        LogDecision::DoNotTouchSurvivor {
            host: third.clone()
        }
    );
    assert_eq!(
        judged(&mut later, -1, 38),
        LogDecision::DoNotTouchSurvivor { host: third }
    );
}

/// The newest snapshot of h3 is a committed backup. The others begin beyond it, with a later snapshot: they either
/// continued from that restore, or never had it.
#[test]
fn a_restored_log_is_not_called_old() {
    let mut evidence = evidence(["returning/begun/r1", "returning/begun/r2", "returning/old"]);
    let mark = |evidence: &mut VerdictInput, at: usize, restored: bool| {
        evidence.replicas[at]
            .summary
            .as_mut()
            .unwrap()
            .content
            .snapshots
            .last_mut()
            .unwrap()
            .restored = restored;
    };
    [(0, false), (1, false), (2, true)]
        .into_iter()
        .for_each(|(at, restored)| mark(&mut evidence, at, restored));
    for live in [false, true] {
        evidence.replicas[..2]
            .iter_mut()
            .for_each(|replica| replica.is_running = live);
        let verdict = judge(&evidence);
        assert!(verdict.replicas[2].is_behind(), "{verdict:#?}");
        assert_eq!(verdict.why_older("h3"), None);
        assert_eq!(
            verdict.conflicting_hosts(),
            Vec::<&str>::new(),
            "{verdict:#?}"
        );
        assert!(!verdict.headline().contains("OLDER"), "{verdict:#?}");
    }
    // If no snapshot is marked as restored, the host may just have been away.
    mark(&mut evidence, 2, false);
    assert!(judge(&evidence).replicas[2].is_behind());
}

/// A leader writes one position after another, each to a quorum.
#[test]
fn a_position_that_every_replica_lost_is_damage() {
    let mut holed = evidence(GOOD);
    let lost = PositionSpan {
        first: 140,
        last: 140,
    };
    for replica in &mut holed.replicas {
        let summary = replica.summary.as_mut().unwrap();
        summary.mesos_view.hole_spans = vec![PositionSpan {
            first: 138,
            last: 141,
        }];
        summary.salvage.learned_spans = subtract(
            PositionSpan {
                first: 137,
                last: 154,
            },
            &[lost],
        );
    }
    let verdict = judge(&holed);
    assert_eq!(
        (verdict.decision.as_str(), verdict.copy_first.len()),
        ("reinitialize", 3),
        "{verdict:#?}"
    );
    assert!(
        verdict.reasons[0]
            .text
            .starts_with("1 position (140) missing on every replica"),
        "{verdict:#?}"
    );
    assert_eq!(verdict.answers[2].evidence, TriageAnswer::Yes);
    // The engineer knowingly recovered the log without this position.
    assert_eq!(
        judge(&VerdictInput {
            accepted_losses: vec![lost],
            ..holed.clone()
        })
        .decision,
        LogDecision::Healthy
    );
    // One replica still has the position, or may have it.
    holed.replicas[2]
        .summary
        .as_mut()
        .unwrap()
        .mesos_view
        .hole_spans
        .clear();
    assert_eq!(judge(&holed).decision, LogDecision::Healthy);
    holed.replicas[2].summary = None;
    assert_eq!(judge(&holed).decision, LogDecision::Healthy);
}

#[test]
fn an_engineers_yes_counts_if_evidence_is_missing() {
    let mut well = VerdictInput {
        leadership: LeaderStability::Unknown,
        ..evidence(GOOD)
    };
    assert_eq!(judge(&well).decision, LogDecision::Healthy);
    well.answers.unusual_messages = TriageAnswer::Yes;
    let verdict = judge(&well);
    assert_eq!(verdict.decision, LogDecision::CannotTell);
    assert!(
        verdict
            .missing
            .iter()
            .any(|missing| missing.contains("-native_log_file_path")),
        "{verdict:#?}"
    );
    well.answers.failing_over = TriageAnswer::Yes;
    assert_eq!(judge(&well).decision, LogDecision::NotTheLog);
}

#[test]
fn several_bad_replicas_are_repaired_one_after_another() {
    let names = [GOOD[0], EMPTY, GOOD[1], BLANK, GOOD[2]];
    let replica =
        |(at, name): (usize, &&str)| ReplicaEvidence::new(format!("h{}", at + 1), summary(name));
    let replicas = names.iter().enumerate().map(replica).collect();
    let verdict = judge(&VerdictInput {
        replicas,
        quorum: 3,
        leadership: LeaderStability::Stable,
        ..VerdictInput::default()
    });
    assert_eq!(
        verdict.decision,
        LogDecision::OneReplicaOnly {
            host: "h2".to_owned(),
            then: vec!["h4".to_owned()]
        }
    );
    assert!(
        verdict
            .headline()
            .contains("rename the log directory on h2")
            && verdict.headline().contains("then h4"),
        "{verdict:#?}"
    );
}

/// LevelDB opens a log with a torn end, so data may be lost without any error.
#[test]
fn a_torn_log_does_not_contradict_the_answer_corrupt() {
    let mut torn = directory(GOOD[0]);
    let log = torn.get_mut("000029.log").unwrap();
    log.truncate(log.len() - 5);
    let summary = inspect(&torn).summary;
    let finding = summary
        .findings
        .iter()
        .find(|finding| finding.code == "wal-torn")
        .unwrap();
    assert!(
        finding
            .message
            .contains("and everything after it may be lost"),
        "{finding:?}"
    );
    let mut evidence = evidence(GOOD);
    evidence.answers.log_corrupt = TriageAnswer::Yes;
    assert!(judge(&evidence).answers[2].contradicts);
    evidence.replicas[0].summary = Some(summary);
    let verdict = judge(&evidence);
    assert_eq!(
        (verdict.answers[2].evidence, verdict.answers[2].contradicts),
        (TriageAnswer::Unsure, false),
        "{verdict:#?}"
    );
}

#[test]
fn an_undecided_verdict_lists_the_missing_evidence() {
    let mut unknown = evidence([GOOD[0], "?", "?"]);
    unknown.leadership = LeaderStability::Unknown;
    let verdict = judge(&unknown);
    assert_eq!(verdict.decision, LogDecision::CannotTell);
    for wanted in [
        "h2: read its log directory",
        "h3: read its log directory",
        "whether the leader keeps changing",
    ] {
        assert!(
            verdict
                .missing
                .iter()
                .any(|missing| missing.starts_with(wanted)),
            "{wanted}: {:?}",
            verdict.missing
        );
    }
    assert!(
        !verdict
            .missing
            .iter()
            .any(|missing| missing.starts_with("h1")),
        "{:?}",
        verdict.missing
    );
    let blind = judge(&evidence(["?", "?", "?"]));
    assert!(
        blind
            .missing
            .iter()
            .any(|missing| missing.contains("may destroy the only good copy")),
        "{blind:#?}"
    );
    let quorum = judge(&VerdictInput {
        quorum: 0,
        ..evidence([GOOD[0], "?", "?"])
    });
    assert!(
        quorum
            .missing
            .iter()
            .any(|missing| missing.contains("-native_log_quorum_size")),
        "{quorum:#?}"
    );
    let group = judge(&VerdictInput {
        quorum: 3,
        ..evidence([GOOD[0], GOOD[1], "?"])
    });
    assert!(
        group
            .missing
            .iter()
            .any(|missing| missing.contains("a quorum of 3 means 5 replicas, but 3 are given")),
        "{group:#?}"
    );
    let nobody = judge(&VerdictInput {
        quorum: 2,
        ..VerdictInput::default()
    });
    assert!(
        nobody.missing.contains(&"at least one replica".to_owned()),
        "{nobody:#?}"
    );
}

/// Directories small enough to be read many times.
static SMALL: LazyLock<Vec<String>> = LazyLock::new(|| {
    let bytes = |name: &str| {
        directory(name)
            .list()
            .unwrap()
            .iter()
            .map(|file| file.len)
            .sum::<u64>()
    };
    names()
        .into_iter()
        .filter(|name| bytes(name) < 300_000)
        .collect()
});

fn inspect_with_all_profiles(source: &MemoryDir) {
    for profile in [
        LevelDbVersion::Leveldb14,
        LevelDbVersion::Leveldb119,
        LevelDbVersion::Leveldb123,
    ] {
        let inspection = inspect_as(source, profile);
        for at in inspection.actions().iter().take(8) {
            inspection.payload(source, at);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn arbitrary_bytes_cause_no_panic(bytes in proptest::collection::vec(any::<u8>(), 0..600)) {
        let _ = decode_record(&bytes);
        parse_key(&bytes);
        for name in ["CURRENT", "MANIFEST-000002", "000004.log", "000005.ldb"] {
            let mut files: BTreeMap<String, Vec<u8>> = directory("replicated-log/initialized").files().clone();
            files.insert(name.to_owned(), bytes.clone());
            inspect_with_all_profiles(&MemoryDir::new("d", files));
        }
    }

    #[test]
    fn mutated_files_cause_no_panic(
        dir in any::<prop::sample::Index>(),
        edits in proptest::collection::vec((any::<prop::sample::Index>(), any::<prop::sample::Index>(), any::<u8>()), 1..6),
        cut in proptest::option::of((any::<prop::sample::Index>(), any::<prop::sample::Index>())),
    ) {
        let mut source = directory(&SMALL[dir.index(SMALL.len())]);
        let files: Vec<String> = source.files().keys().filter(|name| !name.starts_with("LO")).cloned().collect();
        for (file, at, byte) in &edits {
            let bytes = source.get_mut(&files[file.index(files.len())]).unwrap();
            if !bytes.is_empty() {
                let at = at.index(bytes.len());
                bytes[at] = *byte;
            }
        }
        if let Some((file, at)) = cut {
            let bytes = source.get_mut(&files[file.index(files.len())]).unwrap();
            if !bytes.is_empty() {
                bytes.truncate(at.index(bytes.len()));
            }
        }
        inspect_with_all_profiles(&source);
    }

    /// The checksums are corrected, so that the mutations reach the decoders.
    #[test]
    fn mutations_with_valid_checksums_cause_no_panic(seed in any::<u64>(), edits in 1_usize..8) {
        let mut source = directory("replicated-log/small-healthy");
        let mut rng = fastrand::Rng::with_seed(seed);
        for name in ["MANIFEST-000025", "000028.log"] {
            let bytes = source.get_mut(name).unwrap();
            let len = usize::from(bytes[4]) | usize::from(bytes[5]) << 8;
            for _ in 0..edits {
                bytes[7 + rng.usize(..len)] = rng.u8(..);
            }
            let crc = logs::replog::crc_masked(&[&bytes[6..7 + len]]);
            bytes[..4].copy_from_slice(&crc.to_le_bytes());
        }
        inspect_with_all_profiles(&source);
    }
}

#[test]
fn an_abort_promises_a_block_only_if_one_is_possible() {
    for can_block in [true, false] {
        let said = judge(&VerdictInput::default()).describe_abort(can_block);
        assert_eq!(said.contains("has stopped can start"), can_block);
        assert_eq!(said.contains("CAN STILL START"), !can_block);
    }
}
