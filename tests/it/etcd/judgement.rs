//! The diagnosis, the ranking of snapshots and the plan for a new member, without a cluster.

use super::snapshots::hourly;
use etcd_formats::{
    database::Database,
    diagnosis::{ComparedMembers, Course},
    member::{DataHash, EtcdMemberFacts, ListedMember, MemberState, Obstacle},
    origin::Origin,
    replacement,
};
use etcd_kinds::ranking::{RestoreSource, SourceKind, rank};

fn listed(id: u64) -> ListedMember {
    ListedMember {
        id,
        ..ListedMember::from_entry(&format!("m{id}=http://m{id}:2380"))
    }
}

/// One description for each member: words for its state, and its revision.
fn members(descriptions: &str) -> Vec<EtcdMemberFacts> {
    let member = |(id, words): (u64, &str)| {
        let mut member = EtcdMemberFacts::unknown(&format!("m{id}"));
        member.entry = Some(listed(id));
        for word in words.split_whitespace() {
            let hash = |hash, compacted| {
                Some(DataHash {
                    hash,
                    compacted,
                    revision: member.revision.unwrap(),
                })
            };
            match word {
                "gone" => {}
                "up" => member.state = MemberState::Follower,
                "leaderless" => member.state = MemberState::NoLeader,
                "stopped" => member.state = MemberState::Stopped,
                "silent" => member.state = MemberState::Silent,
                "panics" => member.log.panics_at_start = true,
                "ended" => member.log.stops = 4,
                "wrong" => member.set_wrong_data("differs from its log"),
                "cut" => member.log.peer_error = Some("i/o timeout".to_owned()),
                "without-m3" => member.list.truncate(2),
                "alone" => member.list = vec![listed(id)],
                "default" => {
                    member.id = Some(7);
                    member.list = vec![listed(7)];
                }
                "moved" => {
                    member.entry = Some(ListedMember::from_entry(&format!(
                        "m{id}=http://new{id}:2380"
                    )));
                }
                "mismatch" => {
                    member.log.id_mismatch = Some("request cluster ID mismatch".to_owned());
                }
                "other" => member.cluster_id = Some(2),
                "damaged" => member.set_damage("its log is damaged".to_owned()),
                "forced" => member.obstacles.push(Obstacle::ForceNewCluster),
                "api" => member
                    .obstacles
                    .push(Obstacle::ExpiredApiCertificate("api.crt".to_owned())),
                "full" => member.is_full = true,
                "a" => member.hash = hash(1, 0),
                "b" => member.hash = hash(2, 0),
                "compacted" => member.hash = hash(3, 5),
                revision => {
                    member.set_revision(revision.parse().unwrap());
                    (member.id, member.cluster_id, member.list) =
                        (Some(id), Some(1), (1..=3).map(listed).collect());
                }
            }
        }
        member
    };
    (1..).zip(descriptions.split(',')).map(member).collect()
}

#[test]
fn no_plan_that_loses_v2_keys_is_recommended() {
    let mut members = members("leaderless 9, stopped 0, stopped 0");
    members[0].has_v2_keys = true;
    let mut diagnosis = ComparedMembers::new(&members).diagnose(None);
    diagnosis.mind_v2_keys(&members);
    assert!(
        diagnosis.course == Course::Repair && diagnosis.advice.contains("Start m1 once"),
        "{diagnosis:?}"
    );
    let mut panicking = members.clone();
    panicking[0].log.panics_at_start = true;
    let mut diagnosis = ComparedMembers::new(&panicking).diagnose(None);
    diagnosis.mind_v2_keys(&panicking);
    assert!(!diagnosis.advice.contains("Start m1"), "{diagnosis:?}");
    let data = [RestoreSource {
        host: "m1".to_owned(),
        path: "db".to_owned(),
        name: "data of m1".to_owned(),
        kind: SourceKind::MemberData,
        written_ms: None,
        database: Database {
            revision: 9,
            ..Database::default()
        }
        .into(),
        has_keys: true,
        earlier: None,
    }];
    let ranking = rank(&data, &members, &[]);
    let first = &ranking.sources[0];
    assert!(!first.may_be_default && first.describe_loss().starts_with("ALL v2 KEYS"));
}

#[test]
fn every_member_that_is_stopped_from_outside_is_named() {
    let members = members("leaderless 9, leaderless 9 ended, stopped 9 ended");
    let advice = ComparedMembers::new(&members).diagnose(None).advice;
    let is_named = |host| advice.contains(&format!("{host} was stopped from outside"));
    assert_eq!(["m1", "m2", "m3"].map(is_named), [false, true, true]);
}

#[test]
fn each_state_has_its_way_on() {
    for (state, course, says) in [
        ("up 9 a, up 9 a, up 9 compacted", Course::Nothing, "deleted"),
        ("up 9, up 9, stopped 8", Course::Repair, "Start m3"),
        ("up 9, up 9, gone", Course::Repair, "Bring m3 back"),
        (
            "up 9 without-m3, up 9 without-m3, gone",
            Course::Repair,
            "has removed m3",
        ),
        (
            "up 9 without-m3, up 9 without-m3, stopped 8",
            Course::Replace,
            "Replace m3",
        ),
        (
            "up 9, up 9, stopped 8 panics",
            Course::Replace,
            "Replace m3",
        ),
        ("up 9, up 9, stopped 8 cut", Course::Repair, "Start m3"),
        (
            "up 9, up 9, leaderless 8 cut",
            Course::Repair,
            "(2380). m3 logs: “i/o timeout”",
        ),
        (
            "leaderless 9 cut, silent 9 cut, silent cut",
            Course::Repair,
            "A restore does not help",
        ),
        (
            "leaderless 9 cut, stopped 9, stopped 9",
            Course::Repair,
            "Start m2, m3",
        ),
        (
            "up 9 full, up 9, gone",
            Course::Repair,
            "--auto-compaction-retention",
        ),
        ("up 9 api, up 9, up 9", Course::Repair, "api.crt"),
        ("up 9 api, stopped 0, up 9", Course::Replace, "api.crt"),
        ("leaderless 9 api, gone, gone", Course::Restore, "api.crt"),
        ("up 9 full, up 9, up 9", Course::Repair, "Compact"),
        ("stopped 9, stopped 9, gone", Course::Repair, "Start m1, m2"),
        (
            "up 9 alone forced, stopped 9, stopped 9",
            Course::Repair,
            "--force-new-cluster",
        ),
        (
            "up 4 alone other, stopped 9, stopped 9",
            Course::Undecided,
            "Never run both",
        ),
        (
            "up 1 alone other, stopped 9, stopped 9",
            Course::Repair,
            "First stop m1",
        ),
        ("up 9, stopped 0, up 9", Course::Replace, "Replace m2"),
        (
            "up 4 alone other, up 9, up 9",
            Course::Replace,
            "Replace m1",
        ),
        ("up 9 alone, up 9, up 9", Course::Replace, "Replace m1"),
        ("up 9 a, up 9 a, up 9 b", Course::Replace, "Replace m3"),
        // Hosts came back after a restore without them.
        (
            "up 9 alone other, stopped 9, stopped 9",
            Course::Replace,
            "Replace m2, m3",
        ),
        (
            "up 99 alone other, up 9, up 9",
            Course::Undecided,
            "m1: revision 99. m2, m3: revision 9.",
        ),
        (
            "up 9 default, up 1 default, up 1 default",
            Course::Undecided,
            "m1: revision 9. m2: no keys. m3: no keys.",
        ),
        (
            "stopped 9 default, stopped 4 default, gone",
            Course::Undecided,
            "You choose which data stays",
        ),
        (
            "up 9 alone, up 1 other, up 1 other",
            Course::Undecided,
            "m2, m3: no keys",
        ),
        ("up 4 default, up 9, up 9", Course::Replace, "Replace m1"),
        (
            "up 9 moved, up 9 moved, up 9 moved",
            Course::Nothing,
            "deleted",
        ),
        (
            "up 9, up 9, leaderless 9 moved",
            Course::Repair,
            "m3 is at http://new3:2380, but stored as http://m3:2380. Correct that with `member update`",
        ),
        (
            "silent 9 moved cut, silent 9 moved, silent 9",
            Course::Restore,
            "m2 is at http://new2:2380, but stored as http://m2:2380",
        ),
        (
            "silent 9 moved cut, silent 9 cut, silent 9 cut",
            Course::Repair,
            "Check the firewall",
        ),
        (
            "up 9 mismatch, up 9, silent",
            Course::Repair,
            "m1 has met a member of ANOTHER CLUSTER",
        ),
        ("up 99 b, up 9 a, up 9 a", Course::Undecided, "cannot tell"),
        (
            "leaderless 9, stopped, stopped 0",
            Course::Undecided,
            "m2 is unknown",
        ),
        (
            "leaderless 9, gone, gone",
            Course::Restore,
            "hosts that are left",
        ),
        (
            "leaderless 9, stopped 4 damaged, stopped 4 damaged",
            Course::Restore,
            "m2, m3 cannot start, each for the same reason: its log",
        ),
        (
            "stopped 9 panics, stopped 9, stopped 0",
            Course::Restore,
            "another start does not help",
        ),
        (
            "stopped 9 panics, stopped 9, stopped 9",
            Course::Repair,
            "Start m2, m3 again",
        ),
        (
            "stopped ended, stopped 9, stopped 0",
            Course::Repair,
            "m1 was stopped from outside",
        ),
        (
            "stopped 9 wrong, stopped 9, stopped 0",
            Course::Restore,
            "m1 must not start",
        ),
        ("stopped 99, up 4, up 4", Course::Restore, "lost data"),
        ("up 1, up 1, up 1", Course::Restore, "unless it is new"),
    ] {
        let diagnosis = ComparedMembers::new(&members(state)).diagnose(None);
        assert!(
            diagnosis.course == course
                && diagnosis.advice.contains(says)
                && !diagnosis.advice.contains(" : "),
            "{state}: {diagnosis:?}"
        );
    }
}

#[test]
fn of_separate_clusters_with_keys_none_is_the_default() {
    for (state, is_split) in [
        ("up 9 default, up 1 default, up 1 default", false),
        ("up 9 default, up 4 default, up 1 default", true),
        ("up 9, up 9, up 4 default", false),
    ] {
        assert_eq!(
            rank(&[], &members(state), &[]).is_split,
            is_split,
            "{state}"
        );
    }
}

fn source(name: &str, database: Database) -> RestoreSource {
    RestoreSource {
        host: "m1".to_owned(),
        path: String::new(),
        name: name.to_owned(),
        kind: if name == "data" {
            SourceKind::MemberData
        } else {
            SourceKind::Snapshot
        },
        written_ms: None,
        database: database.into(),
        has_keys: true,
        earlier: None,
    }
}

#[test]
fn the_origin_needs_evidence() {
    let (ours, current) = (hourly(3).members, hourly(2));
    let moved = vec![ListedMember {
        name: ours[0].name.clone(),
        ..listed(7)
    }];
    let uid = current.kubernetes_uid.as_deref();
    for (hour, members, uid, origin) in [
        (1, &ours, uid, Origin::Own),
        (1, &ours, None, Origin::Own),
        (1, &vec![listed(7)], uid, Origin::Own),
        (3, &vec![listed(7)], uid, Origin::Unknown),
        (1, &moved, None, Origin::Unknown),
        (1, &vec![], None, Origin::Unknown),
        (1, &ours, Some("other"), Origin::EarlierLife),
        (1, &moved, Some("other"), Origin::Foreign),
        (1, &vec![listed(7)], None, Origin::OtherMembers),
    ] {
        let snapshot = Database {
            members: members.clone(),
            kubernetes_uid: uid.map(Into::into),
            ..hourly(hour)
        };
        assert_eq!(
            Origin::of(&snapshot, &ours, Some(&current)),
            origin,
            "{hour} {members:?} {uid:?}"
        );
    }
}

#[test]
fn a_foreign_snapshot_comes_last_and_the_loss_names_objects() {
    let foreign = Database {
        revision: 9000,
        members: vec![listed(7)],
        kubernetes_uid: Some("other".into()),
        ..hourly(1)
    };
    let sources = [
        source("foreign", foreign),
        source("second", hourly(2)),
        source("data", hourly(3)),
    ];
    let ranking = rank(
        &sources,
        &members("leaderless 585, stopped 0, gone"),
        &hourly(3).members,
    );
    let order: Vec<_> = ranking
        .sources
        .iter()
        .map(|one| (one.source.name.as_str(), one.lacks, one.may_be_default))
        .collect();
    assert_eq!(
        order,
        [
            ("data", Some(0), true),
            ("second", Some(93), true),
            ("foreign", None, false)
        ]
    );
    assert!(ranking.ahead.is_none());
    assert_eq!(
        ranking.sources[0].describe_loss(),
        "nothing that m1 has (m2, m3 could not be compared)"
    );
    assert!(ranking.sources[1].describe_loss().starts_with(
        "3 objects (shop: deployment checkout, secret checkout-login; cluster-wide: node worker-3)"
    ));
}

#[test]
fn a_snapshot_ahead_of_a_cluster_that_began_again_is_an_alarm() {
    let mut fresh = hourly(1);
    (fresh.revision, fresh.kubernetes_uid) = (2, Some("new".into()));
    let sources = [
        source("second", hourly(2)),
        source("third", hourly(3)),
        source("data", fresh),
    ];
    let members = members("up 2, up 2, up 2");
    let ranking = rank(&sources, &members, &hourly(3).members);
    let ahead = ranking.ahead.map(|source| source.name.as_str());
    let diagnosis = ComparedMembers::new(&members).diagnose(ahead);
    assert_eq!(diagnosis.course, Course::Restore);
    assert_eq!(diagnosis.headline, "ALARM: third is ahead of the cluster");
    assert_eq!(ranking.sources[0].source.name, "third");
}

#[test]
fn other_members_prove_a_foreign_snapshot_only_with_another_history() {
    let (ours, current) = (hourly(3).members, hourly(3));
    let mut snapshot = Database {
        members: vec![listed(7)],
        kubernetes_uid: None,
        ..hourly(2)
    };
    snapshot.keys.clear();
    assert_eq!(
        [None, Some(&current)].map(|current| Origin::of(&snapshot, &ours, current)),
        [Origin::OtherMembers, Origin::Foreign]
    );
}

#[test]
fn the_only_snapshot_of_former_hosts_has_to_be_named() {
    let former = |name, hour| {
        let mut snapshot = hourly(hour);
        (snapshot.members, snapshot.kubernetes_uid) = (vec![listed(7)], None);
        source(name, snapshot)
    };
    let (lost, one_left) = (
        "stopped 0, stopped 0, stopped 0",
        "stopped 585, stopped 0, stopped 0",
    );
    for (sources, state) in [
        (vec![former("only", 2)], lost),
        (vec![former("only", 2)], "up 1, up 1, stopped 0"),
        (vec![former("first", 1), former("second", 2)], lost),
        (vec![former("only", 2)], one_left),
    ] {
        let ranking = rank(&sources, &members(state), &hourly(3).members);
        assert!(!ranking.sources[0].may_be_default);
    }
    let loss = |sources: &[RestoreSource], state| {
        let ranking = rank(sources, &members(state), &hourly(3).members);
        ranking.sources.last().unwrap().describe_loss()
    };
    let sources = [former("only", 2), source("data", hourly(3))];
    assert!(loss(&sources[..1], lost).ends_with("may be of another cluster"));
    assert!(loss(&sources, one_left).contains("keys that these members had before the restore"));
}

#[test]
fn without_a_comparison_no_loss_is_nothing() {
    let began_again = Database {
        revision: 200,
        kubernetes_uid: Some("new".into()),
        ..Database::default()
    };
    let sources = [
        source("first", hourly(1)),
        source("third", hourly(3)),
        source("data", began_again),
    ];
    for (sources, state, is_alarm) in [
        (&sources[..], "up 200, up 200, up 200", true),
        (&sources[..2], "stopped 0, stopped 0, stopped 0", false),
    ] {
        let ranking = rank(sources, &members(state), &hourly(3).members);
        assert_eq!(
            (
                ranking.sources[0].source.name.as_str(),
                ranking.ahead.is_some()
            ),
            ("third", is_alarm)
        );
        assert!(
            ranking
                .sources
                .iter()
                .all(|one| one.lacks.is_none() && one.describe_loss().contains("unknown"))
        );
        assert!(
            ranking.sources[1]
                .warnings
                .contains(&"third is newer, by 150 revisions".to_owned())
        );
    }
}

#[test]
fn an_old_snapshot_is_no_default_next_to_a_newer_one_that_was_too_large_to_read() {
    let large = RestoreSource {
        has_keys: false,
        ..source(
            "large",
            Database {
                revision: 900,
                ..Database::default()
            },
        )
    };
    let sources = [large, source("first", hourly(1))];
    let ranking = rank(&sources, &members("stopped 0"), &hourly(3).members);
    assert!(!ranking.sources[0].may_be_default && ranking.sources[1].differences.is_none());
    let serving = members("up 500, up 500, up 500");
    let mut diagnosis = ComparedMembers::new(&serving).diagnose(None);
    diagnosis.doubt(
        &rank(&sources, &serving, &hourly(3).members)
            .perhaps_ahead
            .unwrap()
            .name,
    );
    assert_eq!(diagnosis.course, Course::Undecided);
}

#[test]
fn every_restore_ends_above_all_revisions() {
    // Its last change is far below its revision: it was restored, and then compacted.
    let restored = Database {
        revision: 3_000_000_585,
        ..hourly(3)
    };
    let sources = [source("first", hourly(1)), source("restored", restored)];
    for (state, seen) in [
        ("stopped 0", 3_000_000_585),
        ("up 5000000000", 5_000_000_000),
    ] {
        let ranking = rank(&sources, &members(state), &hourly(3).members);
        assert!(
            ranking
                .sources
                .iter()
                .all(|one| one.source.database.last_change + one.bump > seen)
        );
    }
}

#[test]
fn a_new_member_never_costs_the_quorum() {
    for (size, up, version, expected) in [
        (3, &[1, 3][..], "3.4.23", "voter"),
        (1, &[1], "3.4.23", "promoted"),
        (2, &[1], "3.4.23", "LOSES ITS QUORUM"),
        (3, &[1, 2], "3.6.14", "LOSES ITS QUORUM"),
        (5, &[1, 3, 4], "3.5.29", "another member is down"),
        (5, &[1, 3, 4], "3.5.30", "voter"),
    ] {
        let helper = EtcdMemberFacts {
            list: (1..=size).map(listed).collect(),
            version: Some(version.into()),
            ..EtcdMemberFacts::default()
        };
        let said = match replacement::plan(&listed(2), &helper, &up.iter().copied().collect()) {
            Ok(plan) if plan.joins_as_learner && plan.is_promoted => "promoted".to_owned(),
            Ok(_) => "voter".to_owned(),
            Err(why) => why,
        };
        assert!(said.contains(expected), "{size} {up:?} {version}: {said}");
    }
}

#[test]
fn a_clone_that_still_lists_our_members_is_not_ours() {
    let current = hourly(2);
    for (hour, origin) in [(3, Origin::Unknown), (1, Origin::Own)] {
        let mut snapshot = hourly(hour);
        snapshot.members.push(listed(7));
        assert_eq!(
            Origin::of(&snapshot, &current.members, Some(&current)),
            origin
        );
    }
}

#[test]
fn an_earlier_installation_is_ahead_only_of_a_young_one() {
    let (up, down) = (
        "up 585, up 585, up 585",
        "leaderless 585, stopped 0, stopped 0",
    );
    for (days, state, best) in [(30, up, "data"), (1, up, "earlier"), (1, down, "data")] {
        let earlier = Database {
            revision: 9000,
            kubernetes_uid: Some("other".into()),
            ..hourly(1)
        };
        let mut sources = [
            source("first", hourly(1)),
            source("second", hourly(2)),
            source("earlier", earlier),
            source("data", hourly(3)),
        ];
        (sources[0].written_ms, sources[1].written_ms) = (Some(0), Some(days * 86_400_000));
        let ranking = rank(&sources, &members(state), &hourly(3).members);
        assert_eq!(
            (
                ranking.sources[0].source.name.as_str(),
                ranking.ahead.is_some()
            ),
            (best, best == "earlier")
        );
    }
}

#[test]
fn a_restore_needs_a_host_with_the_newest_data() {
    for (states, needed) in [
        ("leaderless 585, stopped 0, gone", 1),
        ("stopped 585, stopped 585, stopped 580", 2),
        ("stopped 0, stopped 0, gone", 0),
        ("stopped 585 damaged, stopped 0, gone", 1),
    ] {
        assert_eq!(
            ComparedMembers::new(&members(states))
                .hosts_with_newest_data()
                .len(),
            needed,
            "{states}"
        );
    }
}

#[test]
fn members_that_a_restore_left_in_the_list_are_no_voters() {
    let mut all = members("stopped 585, stopped 585, gone");
    for member in &mut all {
        member.list = [1, 2, 3, 1, 2, 3].map(listed).into();
    }
    assert_eq!(ComparedMembers::new(&all).quorum(), 2);
}

#[test]
fn members_whose_hashes_were_not_compared_are_named() {
    let advice = |state| ComparedMembers::new(&members(state)).diagnose(None).advice;
    assert!(advice("up 9, up 9 a, up 9 a").ends_with("The data of m1 was NOT COMPARED."));
    assert!(!advice("up 9 a, up 9 a, stopped 9").contains("COMPARED"));
}

#[test]
fn a_higher_revision_of_another_history_is_not_recommended() {
    for uid in [None, Some("other".to_owned())] {
        let mut earlier = Database {
            revision: 9000,
            kubernetes_uid: uid,
            ..hourly(1)
        };
        earlier.keys.values_mut().for_each(|key| key.revision += 1);
        let mut sources = [source("earlier", earlier), source("latest", hourly(3))];
        (sources[0].written_ms, sources[1].written_ms) = (Some(1), Some(2));
        let ranking = rank(
            &sources,
            &members("stopped 0, stopped 0, stopped 0"),
            &hourly(3).members,
        );
        let first = &ranking.sources[0];
        assert!(!first.may_be_default && first.warnings[0].contains("latest has ANOTHER HISTORY"));
    }
}

#[test]
fn copies_that_differ_need_a_log_or_a_person() {
    let truth = hourly(3);
    let oldest = truth
        .keys
        .iter()
        .min_by_key(|(_, version)| version.revision);
    let (key, revision) = oldest
        .map(|(key, one)| (key.clone(), one.revision))
        .unwrap();
    let mut flipped = truth.clone();
    flipped.keys.get_mut(&key).unwrap().value_crc = Some(1);
    let of_m2 = RestoreSource {
        host: "m2".to_owned(),
        ..source("data", truth.clone())
    };
    for other in [of_m2, source("hourly-2.db", hourly(2))] {
        let sources = [source("data", flipped.clone()), other];
        let mut members = members("stopped 585, stopped 585, stopped 0");
        let ranking = rank(&sources, &members, &truth.members);
        let doubt = ranking.doubt.unwrap().text;
        assert!(
            doubt.contains("no log says which is right") && doubt.contains(&key),
            "{doubt}"
        );
        for one in &ranking.sources {
            assert!(!one.may_be_default && one.describe_loss().contains(&key));
        }
        members[0].logged_since = Some(revision);
        let ranking = rank(&sources, &members, &truth.members);
        let [right, wrong] = &ranking.sources[..] else {
            panic!()
        };
        assert!(ranking.doubt.is_none() && right.may_be_default && right.source.host == "m1");
        assert!(!wrong.may_be_default && wrong.warnings[0].contains("differs from the log of m1"));
    }
    let sources = [
        source("data", truth.clone()),
        source("hourly-2.db", hourly(2)),
    ];
    let members = members("stopped 585, stopped 0, stopped 0");
    assert!(rank(&sources, &members, &truth.members).sources[0].may_be_default);
}
