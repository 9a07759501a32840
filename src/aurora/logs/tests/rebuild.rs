//! Rebuilds one log from the remains of several replicas. The replicas come from a real site, and were damaged there.

use std::collections::BTreeMap;

use logs::replog::{
    FirstPosition, MemoryDir, PositionSpan, RebuildError, RebuildOutput, ReplicaInspection,
    ReplicaSource, VotingStatus,
    content::ReplayOutcome,
    inspect, rebuild, rebuild_and_verify,
    verdict::{LeaderStability, LogDecision, LogVerdict, ReplicaEvidence, VerdictInput, judge},
};
use testing::replicas::directory;

const HOSTS: [&str; 3] = ["aurora1", "aurora2", "aurora3"];

fn recorded_replicas(story: &str) -> Vec<(String, MemoryDir)> {
    HOSTS
        .map(|host| (host.to_owned(), directory(&format!("{story}/{host}"))))
        .to_vec()
}

fn built(
    from: &[(String, MemoryDir)],
    base: Option<&str>,
    begin: Option<u64>,
) -> Result<RebuildOutput, RebuildError> {
    let parts: Vec<ReplicaSource<'_>> = from
        .iter()
        .map(|(name, source)| ReplicaSource::new(name, source))
        .collect();
    rebuild(
        &parts,
        base,
        begin.map(|at| FirstPosition::new(at).unwrap()),
    )
}

pub fn files(built: &RebuildOutput) -> MemoryDir {
    let files: BTreeMap<String, Vec<u8>> = built
        .files
        .iter()
        .map(|(name, bytes)| ((*name).to_owned(), bytes.clone()))
        .collect();
    MemoryDir::new("built", files)
}

fn read(built: &RebuildOutput) -> ReplicaInspection {
    inspect(&files(built))
}

fn spans(spans: &[PositionSpan]) -> Vec<(u64, u64)> {
    spans.iter().map(|span| (span.first, span.last)).collect()
}

/// Asserts that two logs have the same state, even if one begins beyond the end of the other.
fn assert_same_state(one: &ReplicaInspection, other: &ReplicaInspection) {
    assert_eq!(one.content.held, other.content.held);
    assert_eq!(one.tasks(), other.tasks());
    assert_eq!(
        one.content
            .newest_snapshot()
            .and_then(|snapshot| snapshot.timestamp_ms),
        other
            .content
            .newest_snapshot()
            .and_then(|snapshot| snapshot.timestamp_ms)
    );
    assert_eq!(one.content.transactions, other.content.transactions);
}

#[test]
fn a_log_is_rebuilt_completely_without_any_manifest() {
    let from = recorded_replicas("site-2/cut");
    let whole = built(&from, None, None).unwrap();
    let report = &whole.report;
    assert_eq!(
        (report.begin, report.end, report.missing_count),
        (2, 16, 0),
        "{report:#?}"
    );
    // One of the three replicas lacks position 11.
    assert_eq!(
        report.replicas.iter().map(|one| one.count).sum::<u64>(),
        15 + 15 + 14
    );
    let log = read(&whole);
    let view = &log.mesos_view;
    assert_eq!(
        (view.status, view.begin, view.end, view.holes),
        (Some(VotingStatus::Voting), Some(2), Some(16), Some(0))
    );
    assert_eq!(
        (log.content.replay, log.findings.len()),
        (ReplayOutcome::FromSnapshot, 0),
        "{:#?}",
        log.findings
    );
    let beyond = built(&from, None, Some(1_100)).unwrap();
    let moved = read(&beyond);
    let view = &moved.mesos_view;
    assert_eq!(
        (view.begin, view.begun_at, view.holes),
        (Some(1_100), Some(1_100), Some(0))
    );
    assert_eq!(view.end, Some(1_100 + beyond.report.entries));
    assert_same_state(&log, &moved);
}

#[test]
fn each_position_is_taken_from_any_replica_that_has_it() {
    let from = recorded_replicas("site-2/holes");
    let all = built(&from, Some("aurora2"), None).unwrap();
    assert_eq!(
        (all.report.begin, all.report.end, all.report.missing_count),
        (0, 55, 0),
        "{:#?}",
        all.report
    );
    let [base, other, _] = all.report.replicas.as_slice() else {
        panic!("{:#?}", all.report)
    };
    assert_eq!(
        (base.name.as_str(), spans(&other.gives)),
        ("aurora2", vec![(3, 12)])
    );
    assert_eq!(read(&all).content.transactions, 54);
    // Alone, the replica that opens lacks ten positions.
    let alone = built(&from[1..2], None, None).unwrap();
    assert_eq!(spans(&alone.report.missing), [(3, 12)]);
}

#[test]
fn two_logs_are_not_mixed() {
    let from = recorded_replicas("site-2/older");
    let mixed = built(&from, Some("aurora1"), None).unwrap();
    let other = mixed
        .report
        .replicas
        .iter()
        .find(|one| one.name == "aurora3")
        .unwrap();
    assert_eq!(spans(&other.differs), [(8, 14)], "{other:#?}");
    assert!(other.refused.is_some() && other.gives.is_empty());
    assert_same_state(&read(&mixed), &inspect(&from[0].1));
}

#[test]
fn a_healthy_log_is_rebuilt_unchanged() {
    for name in [
        "site/aurora1",
        "aurora-log/aurora-framed/r1",
        "aurora-log/aurora-restored/r1",
        "returning/begun/r1",
    ] {
        let from = [(name.to_owned(), directory(name))];
        let before = inspect(&from[0].1);
        let same = read(&built(&from, None, None).unwrap());
        let (view, old) = (&same.mesos_view, &before.mesos_view);
        assert_eq!(
            (view.begin, view.end, view.holes),
            (old.begin, old.end, old.holes),
            "{name}"
        );
        assert_same_state(&before, &same);
        let far = read(&built(&from, None, Some(5_000)).unwrap());
        assert_same_state(&before, &far);
        assert_eq!(
            (far.mesos_view.holes, far.mesos_view.unlearned),
            (Some(0), Some(0)),
            "{name}"
        );
    }
}

/// The entries after the last truncation are no valid state without the snapshot that precedes them.
#[test]
fn a_log_without_its_snapshot_is_not_recovered() {
    let mut from = recorded_replicas("site-2/cut");
    for (_, files) in &mut from {
        let kept = files
            .files()
            .iter()
            .filter(|(name, _)| !name.contains(".ldb"));
        *files = MemoryDir::new(
            "cut",
            kept.map(|(name, bytes)| (name.clone(), bytes.clone()))
                .collect(),
        );
    }
    let parts: Vec<ReplicaSource<'_>> = from
        .iter()
        .map(|(name, source)| ReplicaSource::new(name, source))
        .collect();
    for begin in [None, Some(FirstPosition::new(1_100).unwrap())] {
        let error = rebuild_and_verify(&parts, None, begin).unwrap_err();
        assert!(matches!(error, RebuildError::Unusable(_)), "{error}");
    }
    assert_eq!(verdict(from).decision, LogDecision::Reinitialize);
}

#[test]
fn a_new_log_begins_beyond_every_old_one() {
    let from = recorded_replicas("site-2/cut");
    let error = built(&from, None, Some(16)).unwrap_err();
    assert!(
        matches!(error, RebuildError::TooLow { end: 16, .. }),
        "{error}"
    );
    let nothing = [("blank".to_owned(), directory("replicated-log/initialized"))];
    assert_eq!(
        built(&nothing, None, None).unwrap_err(),
        RebuildError::Read(logs::replog::ReadError::NoEntries)
    );
}

fn verdict(from: Vec<(String, MemoryDir)>) -> LogVerdict {
    let sources = from
        .iter()
        .map(|(host, files)| ReplicaSource::new(host, files));
    let histories = logs::replog::Reading::read(&sources.collect::<Vec<_>>(), Some(2))
        .unwrap()
        .summaries();
    let replica = |(host, files): (String, MemoryDir)| {
        ReplicaEvidence::new(host, Some(inspect(&files).summary))
    };
    let replicas = from.into_iter().map(replica).collect();
    judge(&VerdictInput {
        replicas,
        histories,
        quorum: 2,
        leadership: LeaderStability::Stable,
        ..VerdictInput::default()
    })
}

#[test]
fn the_verdict_does_not_call_rebuildable_data_lost() {
    let cut = verdict(recorded_replicas("site-2/cut"));
    assert_eq!(cut.decision.as_str(), "survivor", "{cut:#?}");
    assert!(
        cut.lacks.is_empty() && cut.headline().contains("can be rebuilt"),
        "{cut:#?}"
    );
    let holes = verdict(recorded_replicas("site-2/holes"));
    assert_eq!(
        holes.decision,
        LogDecision::DoNotTouchSurvivor {
            host: "aurora2".to_owned()
        },
        "{holes:#?}"
    );
    assert!(holes.lacks.is_empty(), "{holes:#?}");
}

#[test]
fn the_verdict_names_the_same_losses_as_the_rebuilt_log() {
    let from = recorded_replicas("disasters/recovered-log-rolls-back");
    let report = built(&from, None, None).unwrap().report;
    assert_eq!(spans(&report.missing), [(37, 43)]);
    assert_eq!(verdict(from).lacks, report.missing);
}

#[test]
fn the_verdict_prefers_the_current_history_to_higher_positions() {
    let decide = |damaged: &[&str], site: &str| {
        let replicas = ["old", "r1", "r2"].map(|name| {
            let mut files = directory(&format!("disasters/restored-{site}/{name}"))
                .files()
                .clone();
            files.retain(|file, _| !(damaged.contains(&name) && file.starts_with("MANIFEST")));
            (name.to_owned(), MemoryDir::new(name, files))
        });
        let decision = verdict(replicas.into()).decision;
        (decision.as_str(), decision.host() == Some("old"))
    };
    assert_eq!(decide(&["r1", "r2"], "twice"), ("survivor", false));
    assert_eq!(decide(&["old", "r1", "r2"], "twice"), ("survivor", false));
    assert_eq!(decide(&["old"], "low"), ("one_replica", true));
    // No change follows their restore, and their end is unknown: `old` may as well have continued it.
    assert_eq!(decide(&["r1", "r2"], "low"), ("cannot_tell", false));
}
