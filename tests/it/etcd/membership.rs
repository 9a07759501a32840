//! What only the raft log knows: the members, and the keys of the v2 API.

use std::{fs, process::Command};

use super::{Drill, clusters::RESTORE, installed};
use etcd_formats::{
    diagnosis::{ComparedMembers, Course},
    member::{EtcdMemberFacts, ListedMember},
    raft_state::{RaftChange, RaftState},
    unlisted::{Unlisted, UnlistedSign, names},
    wal::{RaftFiles, WalFile},
};
use serde_json::json;
use testing::needs;

fn listed(id: u64) -> ListedMember {
    ListedMember {
        id,
        ..ListedMember::from_entry(&format!("m{id}=http://m{id}"))
    }
}

fn add(id: u64, host: &str, is_learner: bool) -> RaftChange {
    RaftChange::Add(
        id,
        serde_json::from_value(
            json!({ "peerURLs": [format!("http://{host}")], "isLearner": is_learner }),
        )
        .unwrap(),
    )
}

/// Each file has the index of its first entry.
fn replayed(committed: u64, files: &[(u64, &[RaftChange])]) -> RaftState {
    let log = files.iter().map(|(first, changes)| {
        (
            *first,
            WalFile {
                committed,
                first_entry: Some(*first),
                changes: (*first..).zip(changes.to_vec()).collect(),
                ..WalFile::default()
            },
        )
    });
    let mut state = RaftState::default();
    RaftFiles {
        log: log.collect(),
        ..RaftFiles::default()
    }
    .replay(&mut state, 0);
    state
}

#[test]
fn the_log_decides_who_votes_and_a_part_of_it_only_adds_voters() {
    let grown = [
        add(1, "m1", false),
        add(2, "m2", true),
        RaftChange::Promote(2),
        add(3, "m3", true),
        add(4, "m1", false),
        RaftChange::Remove(2),
    ];
    let voters = |state: &RaftState, is_whole| {
        // Its database also has a member from former hosts.
        let mut member = EtcdMemberFacts {
            list: vec![listed(1), listed(9)],
            ..EtcdMemberFacts::default()
        };
        member.take_raft_state(state, is_whole);
        let ids: Vec<_> = member
            .list
            .iter()
            .filter(|one| !one.is_learner)
            .map(|one| one.id)
            .collect();
        (ids, ComparedMembers::new(&[member]).quorum())
    };
    assert_eq!(voters(&replayed(6, &[(1, &grown)]), true), (vec![1], 1));
    assert_eq!(
        voters(&replayed(5, &[(1, &grown)]), true),
        (vec![1, 2], 2),
        "the removal is not committed"
    );
    assert_eq!(
        voters(
            &replayed(6, &[(1, &grown), (6, &[RaftChange::Promote(3)])]),
            true
        ),
        (vec![1, 2, 3], 2),
        "it is overwritten"
    );
    assert_eq!(
        voters(&replayed(6, &[(1, &grown)]), false),
        (vec![1, 3, 9], 2)
    );
}

#[test]
fn a_replay_begins_with_the_members_of_its_base() {
    let run = |id| RaftChange::Update(id, etcd_formats::raft_state::Attributes::default());
    let former = ListedMember { id: 9, ..listed(3) };
    let replaced = [run(3), RaftChange::Remove(3), add(4, "m3", false), run(4)];
    let successor = ListedMember { id: 4, ..listed(3) };
    for (later, stored, expected) in [
        (&[][..], vec![listed(1), listed(3)], &[1, 3][..]),
        // A restore has left a member with the address that is added again.
        (&replaced, vec![listed(1), listed(3), former], &[1, 3]),
        // The database already has the change.
        (&replaced, vec![listed(1), successor], &[1, 3]),
        // etcd has refused the address.
        (&[add(4, "m3", false)], vec![listed(1), listed(3)], &[1, 3]),
    ] {
        let members = etcd_formats::working_copy::members_before(later, &stored, 1);
        let ids: Vec<_> = members.iter().map(|member| member.id).collect();
        assert_eq!(ids, expected, "{later:?}");
    }
}

#[test]
fn unlisted_voters_count_with_the_excluded_hosts_and_without_replaced_ones() {
    let members = [EtcdMemberFacts {
        list: (1..=3).map(listed).collect(),
        ..EtcdMemberFacts::default()
    }];
    let inventory = [listed(1), ListedMember::from_entry("m2=http://new")];
    let mut unlisted = Unlisted::find(&members, &inventory, &[]);
    let mut alive = unlisted.clone();
    unlisted.drop_replaced(&inventory);
    assert_eq!(names(&unlisted.with(|_| true)), ["m3"]);
    assert_eq!(
        [0, 1].map(|excluded| unlisted.could_form_quorum(excluded)),
        [false, true]
    );
    alive.members[0].1 = UnlistedSign::Serves { cluster_id: 1 };
    alive.drop_replaced(&inventory);
    assert_eq!(names(&alive.serving()), ["m2"]);
}

#[test]
fn no_restore_is_recommended_while_an_unread_majority_may_be_intact() {
    let members = [EtcdMemberFacts {
        list: (1..=3).map(listed).collect(),
        ..EtcdMemberFacts::default()
    }];
    for (hosts, course) in [(1, Course::Undecided), (2, Course::Restore)] {
        let inventory: Vec<_> = (1..=hosts).map(listed).collect();
        let mut diagnosis = ComparedMembers::new(&members).diagnose(None);
        Unlisted::find(&members, &inventory, &[]).correct(&mut diagnosis, false, "");
        assert_eq!(diagnosis.course, course, "{diagnosis:?}");
    }
}

impl Drill {
    pub(super) fn list_only_m1(&self) {
        let text = fs::read_to_string(self.inventory()).unwrap();
        fs::write(
            self.inventory(),
            text.split_once("      - name: m2").unwrap().0,
        )
        .unwrap();
    }

    fn lose(&self, member: &str, directory: &str) {
        assert!(self.service("stop", member));
        fs::remove_dir_all(self.cluster().join(member).join(directory)).unwrap();
    }

    fn v2(&self, args: &[&str]) -> bool {
        let settings = fs::read_to_string(self.cluster().join("m1/settings")).unwrap();
        let client = settings
            .lines()
            .find_map(|line| line.strip_prefix("CLIENT="))
            .unwrap();
        let ran = Command::new("etcdctl")
            .env("ETCDCTL_API", "2")
            .args(["--no-sync", "--endpoints", client])
            .args(args)
            .output();
        ran.unwrap().status.success()
    }
}

#[test]
#[ignore = "long"]
fn nothing_is_restored_while_unlisted_members_run() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let snapshot = drill.cluster().join("m1/snapshots/now.db");
    drill.ctl("m1", &["snapshot", "save", snapshot.to_str().unwrap()]);
    drill.list_only_m1();
    let (code, said) = drill.doctor();
    assert!(code == Some(22) && said.contains("RUNNING"), "{said}");
    // First its database names them, and then only a snapshot.
    for lost in ["data/member/wal", "data"] {
        drill.lose("m1", lost);
        let (code, said) = drill.run_runbook(
            "etcd-restore",
            &format!("{RESTORE}leave_out: {{ m2: dead, m3: dead }}\n"),
        );
        assert!(
            code != Some(0) && said.contains("The inventory lacks running members: m2, m3"),
            "{said}"
        );
        assert!(
            !said.contains("is DOWN") && !drill.service("status", "m1"),
            "{said}"
        );
    }
}

#[test]
#[ignore = "long"]
fn silent_unlisted_voters_have_to_be_excluded_by_name() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    // The members are then in a raft snapshot.
    drill.recreate_with_flags("--snapshot-count 10");
    for key in 0..60 {
        drill.ctl("m1", &["put", &format!("/orders/{key}"), "v"]);
    }
    drill.lose("m2", "data");
    drill.lose("m3", "data");
    assert!(drill.service("stop", "m1"));
    drill.list_only_m1();
    let restore = RESTORE.replace("course: restore", "course: restore, source: data of m1");
    for (names, is_done, says) in [
        ("m2: dead", false, "write `leave_out: { m3: WHY }`"),
        (
            "m2: dead, m3: dead, m4: dead",
            false,
            "m4 cannot be excluded",
        ),
        ("m2: dead, m3: dead", true, "Keep etcd stopped on m2, m3"),
    ] {
        let (code, said) = drill.run_runbook(
            "etcd-restore",
            &format!("{restore}leave_out: {{ {names} }}\n"),
        );
        assert!(
            said.contains(says) && said.contains("1 of 3 members, 2 needed"),
            "{said}"
        );
        assert_eq!(
            (code == Some(0), drill.service("status", "m1")),
            (is_done, is_done),
            "{said}"
        );
    }
    // After a restore with 3.4, the database still has the former members.
    assert!(drill.service("stop", "m1"));
    let (_, said) = drill.run_runbook("etcd-restore", "inputs: { course: leave it }\n");
    assert!(
        said.contains("1 of 1 members, 1 needed") && !said.contains("Not in the inventory"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn v2_keys_are_a_loss_and_the_way_by_hand_keeps_them() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.recreate_with_flags("--enable-v2");
    for member in ["m1", "m2", "m3"] {
        fs::remove_dir_all(drill.cluster().join(member).join("snapshots")).unwrap();
    }
    drill.ctl("m1", &["endpoint", "health"]);
    if !needs::that(
        drill.v2(&["set", "/old/a", "b"]),
        "needs an etcdctl with the v2 API",
    ) {
        return;
    }
    assert!(drill.v2(&["rm", "--recursive", "/old"]));
    // Every member then knows that the deletion is committed.
    for member in ["m1", "m2", "m3"] {
        drill.ctl(member, &["lease", "grant", "600"]);
    }
    let (_, said) = drill.run_runbook("etcd-restore", "inputs: { course: leave it }\n");
    let mut findings = said.lines().filter(|line| !line.contains("is not needed"));
    assert!(
        !findings.any(|line| line.contains("keys of the v2 API")),
        "{said}"
    );

    assert!(drill.v2(&["set", "/service/leader", "db1"]));
    drill.ctl("m1", &["lease", "grant", "600"]);
    drill.lose("m2", "data");
    drill.lose("m3", "data");
    let (_, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert!(
        said.contains("there are only v2 keys") && drill.service("status", "m1"),
        "{said}"
    );
    assert!(
        drill
            .firstlight(&["report", "last"])
            .contains("force-new-cluster")
    );

    for (from, to) in [
        ("--enable-v2", "--enable-v2 --force-new-cluster"),
        (" --force-new-cluster", ""),
    ] {
        drill.edit("member", from, to);
        assert!(drill.service("stop", "m1") && drill.service("start", "m1"));
        drill.ctl("m1", &["put", "/orders/1", "v"]);
    }
    // The practice cluster has its list of members on the command line.
    drill.edit("m2/settings", ",m3=", " # m3=");
    let (_, said) = drill.run_runbook(
        "etcd-replace-member",
        "inputs: { lost: m2 }\ntype: { stop: replace m2 }\n",
    );
    assert!(
        drill.service("status", "m2") && drill.v2(&["get", "--quorum", "/service/leader"]),
        "{said}"
    );

    let mut answers = RESTORE.to_owned();
    for (line, why) in [
        ("v2_keys: lose them", "v2 API"),
        ("source: data of m1", "It lacks all v2 keys"),
    ] {
        let (code, said) = drill.run_runbook("etcd-restore", &answers);
        assert!(
            code == Some(4)
                && said.contains(line)
                && said.contains(why)
                && drill.service("status", "m1"),
            "{said}"
        );
        answers = answers.replace("course: restore", &format!("course: restore, {line}"));
    }
    let (code, said) = drill.run_runbook("etcd-restore", &answers);
    assert!(
        code == Some(0) && said.contains("lost: ALL v2 KEYS"),
        "{said}"
    );
}
