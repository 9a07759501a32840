//! Compares replicas: their values and ends, survivors, and what a restart of the group does.

use logs::replog::{
    ComparedReplica, FindingSeverity, MemoryDir, PositionSpan, ReplicaComparison, ReplicaGroup,
    ReplicaInspection, RestartOutcome, compare, inspect,
};
use testing::replicas::directory;

/// Compares recorded directories by name. `?` is a directory that could not be read, `-` a missing one.
fn compared(names: &[&str], group: ReplicaGroup) -> ReplicaComparison {
    let read: Vec<Option<ReplicaInspection>> = names
        .iter()
        .map(|name| match *name {
            "?" => None,
            "-" => Some(inspect(&MemoryDir::missing("/log"))),
            name => Some(inspect(&directory(name))),
        })
        .collect();
    let all: Vec<ComparedReplica<'_>> = names
        .iter()
        .zip(&read)
        .map(|(name, inspection)| ComparedReplica {
            name,
            inspection: inspection.as_ref(),
        })
        .collect();
    compare(&all, group)
}

fn with_quorum_two(names: &[&str]) -> ReplicaComparison {
    compared(
        names,
        ReplicaGroup {
            quorum: Some(2),
            auto_initialize: false,
        },
    )
}

fn damage(comparison: &ReplicaComparison) -> Vec<&str> {
    comparison
        .findings
        .iter()
        .filter(|f| f.severity == FindingSeverity::Damage)
        .map(|f| f.code.as_str())
        .collect()
}

fn restarts(comparison: &ReplicaComparison) -> Vec<RestartOutcome> {
    comparison
        .members
        .iter()
        .map(|member| member.restart)
        .collect()
}

const R1: &str = "replicated-log/ensemble-healthy/r1";
const R2: &str = "replicated-log/ensemble-healthy/r2";
const R3: &str = "replicated-log/ensemble-healthy/r3";

#[test]
fn replicas_of_one_group_agree() {
    for names in [
        [R1, R2, R3],
        [
            "aurora-log/aurora-healthy/r1",
            "aurora-log/aurora-healthy/r2",
            "aurora-log/aurora-healthy/r3",
        ],
        [
            "aurora-log/aurora-noops/r1",
            "aurora-log/aurora-noops/r2",
            "aurora-log/aurora-noops/r3",
        ],
        [
            "aurora-log/aurora-restored/r1",
            "aurora-log/aurora-restored/r2",
            "aurora-log/aurora-restored/r3",
        ],
    ] {
        let all = with_quorum_two(&names);
        assert_eq!(
            (all.voting, all.unknown, all.different_count),
            (3, 0, 0),
            "{names:?}: {:?}",
            all.differences
        );
        assert_eq!(
            (all.below_quorum_count, all.ends_apart),
            (0, 0),
            "{names:?}: {:?}",
            all.below_quorum
        );
        assert_eq!(damage(&all), Vec::<&str>::new());
        assert_eq!(restarts(&all), [RestartOutcome::Votes; 3]);
        assert_eq!(all.do_not_touch, Vec::<String>::new());
    }
}

#[test]
fn a_differing_value_is_found_even_if_checksums_are_right() {
    let sound = "replicated-log/voting-healthy";
    let all = with_quorum_two(&[sound, "replicated-log/corrupt-table", sound]);
    let at = PositionSpan {
        first: 1019,
        last: 1019,
    };
    assert_eq!(
        (all.different_count, all.different.as_slice()),
        (1, [at].as_slice())
    );
    let values = &all.differences.first().unwrap().values;
    assert!(
        values.first() == values.get(2) && values.first() != values.get(1),
        "{values:?}"
    );
    assert_eq!(damage(&all), ["values-differ"]);
    // A frame has a wrong digest. Mesos and LevelDB accept it, but it differs from the healthy replica.
    let all = with_quorum_two(&[
        "aurora-log/aurora-framed/r1",
        "aurora-log/aurora-bad-md5/r1",
    ]);
    assert_eq!(
        all.different,
        [PositionSpan {
            first: 13,
            last: 13
        }]
    );
}

#[test]
fn the_last_good_copy_must_not_be_touched() {
    let empty = "replicated-log/empty-dir";
    let initialized = "replicated-log/initialized";
    // One replica votes and two are empty: they are stuck forever.
    for other in [empty, "-"] {
        let all = with_quorum_two(&[other, R1, other]);
        assert_eq!(all.do_not_touch, [R1], "{other}");
        assert_eq!(
            restarts(&all),
            [
                RestartOutcome::StuckForEver,
                RestartOutcome::Votes,
                RestartOutcome::StuckForEver
            ]
        );
        assert!(
            damage(&all).contains(&"restart-stuck"),
            "{:?}",
            all.findings
        );
        assert!(damage(&all).contains(&"below-quorum"));
    }
    // Two replicas were initialized: a quorum without any position silently outvotes the survivor.
    let all = with_quorum_two(&[initialized, R1, initialized]);
    assert_eq!(all.do_not_touch, [R1]);
    assert!(
        damage(&all).contains(&"quorum-of-blanks"),
        "{:?}",
        all.findings
    );
    // If two replicas could not be read, none of this can be concluded.
    let all = with_quorum_two(&["?", R1, "?"]);
    assert_eq!((all.unknown, damage(&all)), (2, Vec::new()));
    assert_eq!(all.below_quorum_count, 0);
    assert_eq!(
        restarts(&all),
        [
            RestartOutcome::Unknown,
            RestartOutcome::Votes,
            RestartOutcome::Unknown
        ]
    );
}

#[test]
fn a_replica_older_than_the_restore_is_not_compared() {
    let old = "returning/old";
    for (log, severity) in [
        ("blank", FindingSeverity::Damage),
        ("begun", FindingSeverity::Warning),
    ] {
        let restored = ["r1", "r2"].map(|host| format!("returning/{log}/{host}"));
        let all = with_quorum_two(&[&restored[0], &restored[1], old]);
        let finding = all.findings.first().unwrap();
        assert_eq!(
            (finding.code.as_str(), finding.severity),
            ("older-than-restore", severity),
            "{:?}",
            all.findings
        );
        assert!(
            finding.message.starts_with("returning/old is older"),
            "{finding:?}"
        );
        assert_eq!(
            (
                all.do_not_touch.len(),
                all.different_count,
                all.below_quorum_count
            ),
            (0, 0, 0),
            "{all:#?}"
        );
        assert!(all.ends_apart <= 1, "{all:#?}");
    }
    // Two logs were reinitialized beyond the end of the third, and not restored yet. The third log is kept, and its
    // state does not come back.
    let all = with_quorum_two(&["returning/new", "returning/new", old]);
    assert_eq!(all.do_not_touch, [old]);
    let blanks = all
        .findings
        .iter()
        .find(|finding| finding.code == "begun-anew")
        .unwrap();
    assert!(
        blanks.message.contains("begin at position 201"),
        "{blanks:?}"
    );
}

#[test]
fn the_recovery_protocol_decides_what_a_restart_does() {
    use RestartOutcome::{
        CatchesUp, DoesNotStart, InitializesItself, StuckForEver, Unknown, Votes,
        WaitsForInitialize,
    };
    let (empty, starting) = ("replicated-log/empty-dir", "replicated-log/starting");
    let (recovering, broken) = ("replicated-log/recovering", "replicated-log/empty-current");
    let check = |names: [&str; 3], auto: bool, expected: [RestartOutcome; 3]| {
        let all = compared(
            &names,
            ReplicaGroup {
                quorum: Some(2),
                auto_initialize: auto,
            },
        );
        assert_eq!(restarts(&all), expected, "{names:?} {auto}");
    };
    check([empty; 3], false, [WaitsForInitialize; 3]);
    check([empty; 3], true, [InitializesItself; 3]);
    check(
        [empty, starting, empty],
        true,
        [InitializesItself, StuckForEver, InitializesItself],
    );
    check([starting; 3], true, [Votes; 3]);
    check([R1, R2, empty], false, [Votes, Votes, CatchesUp]);
    check([R1, R2, starting], true, [Votes, Votes, CatchesUp]);
    check([R1, R2, recovering], false, [Votes, Votes, CatchesUp]);
    check(
        [R1, empty, empty],
        true,
        [Votes, StuckForEver, StuckForEver],
    );
    check([R1, R2, broken], false, [Votes, Votes, DoesNotStart]);
    check([R1, "?", empty], false, [Votes, Unknown, Unknown]);
    check(
        [empty, "?", empty],
        false,
        [StuckForEver, Unknown, StuckForEver],
    );
}

#[test]
fn different_ends_and_a_wrong_group_size_are_reported() {
    let (long, short) = (
        "replicated-log/voting-healthy",
        "replicated-log/truncated-wal",
    );
    let all = with_quorum_two(&[long, short, short]);
    assert_eq!(all.ends_apart, 2001 - 1955);
    // A quorum accepted each learned position, but only one replica still has these.
    assert_eq!(
        all.below_quorum,
        [PositionSpan {
            first: 1956,
            last: 2001
        }]
    );
    assert_eq!(all.members.first().unwrap().only_here, all.below_quorum);
    assert_eq!(all.do_not_touch, [long]);
    let two = compared(&[R1, R2], ReplicaGroup::default());
    assert_eq!(two.quorum, 2);
    assert!(
        two.findings
            .iter()
            .any(|finding| finding.code == "group-size")
    );
    let text = serde_json::to_string(&all).unwrap();
    assert_eq!(
        serde_json::from_str::<ReplicaComparison>(&text).unwrap(),
        all
    );
}

/// Running replicas are read at different moments, and a part of a write-ahead log is the replica at an earlier one.
#[test]
fn a_replica_that_is_read_during_a_snapshot_is_not_older_than_a_restore() {
    const WAL: &str = "000009.log";
    let whole = directory("running/writes-snapshots");
    let mut moments: Vec<ReplicaInspection> = Vec::new();
    for length in (0..whole.files()[WAL].len()).step_by(40) {
        let mut earlier = whole.clone();
        earlier.get_mut(WAL).unwrap().truncate(length);
        let read = inspect(&earlier);
        if moments.last().map(|last| last.mesos_view.end) != Some(read.mesos_view.end) {
            moments.push(read);
        }
    }
    let ends: Vec<_> = moments
        .iter()
        .filter_map(|read| read.mesos_view.end)
        .collect();
    assert!((24..=29).all(|end| ends.contains(&end)), "{ends:?}");
    for one in &moments {
        for others in &moments {
            let group = [("r1", one), ("r2", others), ("r3", others)];
            let group = group.map(|(name, read)| ComparedReplica {
                name,
                inspection: Some(read),
            });
            let compared = compare(&group, ReplicaGroup::default());
            assert!(
                !damage(&compared).contains(&"older-than-restore"),
                "{:?} and {:?}",
                one.mesos_view.end,
                others.mesos_view.end
            );
        }
    }
}
