//! Parsing of flags and `/vars`, and leader detection.

use std::time::Duration;

use proptest::prelude::*;

use aurora::{
    flags::{Flags, TimeAmount, TimeAmountError, TimeUnit, parse_data_bytes},
    leader::{
        self, LeaderAgreement, LeaderObservation, LeaderSource, LogObservation, Roster,
        RosterEntry, ServersetMember, VarsObservation,
    },
    vars::{LifecycleUnknown, SchedulerLifecycle, VarValue, Vars, VarsError},
};
use testing::aurora::{data, http};
use text::units::{
    ensemble::Znode,
    master_address::{MasterAddress, MasterAddressError},
};

fn page(name: &str) -> String {
    let bytes = std::fs::read(data("http").join(format!("{name}.http.response"))).unwrap();
    String::from_utf8(http(&bytes).1).unwrap()
}

#[test]
fn recorded_variables_are_read_in_both_forms() {
    for (lines, json, state, registered) in [
        (
            "200-leader-GET-vars",
            Some("200-leader-GET-vars.json"),
            SchedulerLifecycle::Active,
            Some(true),
        ),
        (
            "200-standby-GET-vars",
            Some("200-standby-GET-vars.json"),
            SchedulerLifecycle::StoragePrepared,
            Some(false),
        ),
        (
            "530-noleader-GET-vars",
            None,
            SchedulerLifecycle::LeaderAwaitingRegistration,
            Some(false),
        ),
    ] {
        let lines = Vars::parse_lines(&page(lines)).unwrap();
        let both = json.map(|name| Vars::parse_json(&page(name)).unwrap());
        for vars in [Some(lines), both].into_iter().flatten() {
            assert_eq!(vars.lifecycle(), Ok(state));
            assert_eq!(
                vars.int("framework_registered").map(|number| number != 0),
                registered
            );
            assert_eq!(vars.build_version().as_deref(), Some("0.23.0-SNAPSHOT"));
            assert_eq!(
                vars.text("jvm_prop_user.timezone")
                    .or(vars.text("jvm_prop_user_timezone")),
                Some("Etc/UTC")
            );
            let flags = vars.flags().unwrap();
            assert_eq!(flags.get("cluster_name"), Some("oracle"));
            assert!(
                flags
                    .get("mesos_master_address")
                    .unwrap()
                    .starts_with("zk://")
            );
            assert!(flags.duplicates().is_empty());
        }
    }
}

#[test]
fn missing_vars_are_unknown_and_bad_pages_are_errors() {
    let vars = Vars::parse_lines("a 1\nb 0.5\nc some text\nd\n").unwrap();
    assert_eq!(vars.values["b"], VarValue::Float(0.5));
    assert_eq!(vars.text("c"), Some("some text"));
    assert_eq!(vars.text("d"), Some(""));
    assert_eq!(
        (
            vars.lifecycle(),
            vars.int("framework_registered"),
            vars.command_line()
        ),
        (Err(LifecycleUnknown::Missing), None, None)
    );
    let two =
        Vars::parse_lines("scheduler_lifecycle_ACTIVE 1\nscheduler_lifecycle_DEAD 1\n").unwrap();
    assert_eq!(
        two.lifecycle(),
        Err(LifecycleUnknown::Several(vec![
            SchedulerLifecycle::Active,
            SchedulerLifecycle::Dead
        ]))
    );
    let none = Vars::parse_lines("scheduler_lifecycle_ACTIVE 0\n").unwrap();
    assert_eq!(none.lifecycle(), Err(LifecycleUnknown::NoneSet));
    assert_eq!(Vars::parse_lines(""), Err(VarsError::Empty));
    assert_eq!(
        Vars::parse_lines("<html> x"),
        Err(VarsError::Line { line: 1 })
    );
    assert!(matches!(
        Vars::parse_json("<html>"),
        Err(VarsError::Json(_))
    ));
}

#[test]
fn flags_are_taken_from_a_command_line() {
    let flags = Flags::parse_line("org.Main -a=1 -b two -c --d=4 -no_e -f -1 -a=x=y stray");
    let found: Vec<_> = flags
        .flags
        .iter()
        .map(|flag| (flag.name.as_str(), flag.value.as_deref(), flag.dashes))
        .collect();
    assert_eq!(
        found,
        [
            ("a", Some("1"), 1),
            ("b", Some("two"), 1),
            ("c", None, 1),
            ("d", Some("4"), 2),
            ("no_e", None, 1),
            ("f", Some("-1"), 1),
            ("a", Some("x=y"), 1)
        ]
    );
    assert_eq!(
        (flags.get("a"), flags.get("c"), flags.get("z")),
        (Some("x=y"), Some(""), None)
    );
    assert_eq!(flags.duplicates().into_iter().collect::<Vec<_>>(), ["a"]);
}

#[test]
fn time_and_data_amounts_parse_as_in_the_scheduler() {
    let amount = TimeAmount::parse("360mins").unwrap();
    assert_eq!(
        (amount.duration(), amount.to_string()),
        (Duration::from_hours(6), "360mins".to_owned())
    );
    assert_eq!(
        TimeAmount::parse("365days").unwrap().duration(),
        Duration::from_hours(365 * 24)
    );
    for (text, meant) in [
        ("360min", Some(TimeUnit::Mins)),
        ("1h", Some(TimeUnit::Hrs)),
        ("5 secs", Some(TimeUnit::Secs)),
        ("1Days", Some(TimeUnit::Days)),
        ("5", None),
        ("5x", None),
    ] {
        assert!(
            matches!(TimeAmount::parse(text), Err(TimeAmountError::Unit { meant: found, .. }) if found == meant),
            "{text}"
        );
    }
    assert!(
        TimeAmount::parse("360min")
            .unwrap_err()
            .to_string()
            .contains("write 360mins")
    );
    assert!(matches!(
        TimeAmount::parse("mins"),
        Err(TimeAmountError::NoNumber(_))
    ));
    assert_eq!(
        (
            parse_data_bytes("512KB"),
            parse_data_bytes("1Mb"),
            parse_data_bytes("1kb")
        ),
        (Some(524_288), Some(131_072), None)
    );
}

#[test]
fn master_address_needs_a_port_and_a_zookeeper_path() {
    let parse = MasterAddress::parse;
    assert_eq!(
        parse("zk://localhost:1111/mesos/master")
            .unwrap()
            .to_string(),
        "zk://localhost:1111/mesos/master"
    );
    assert_eq!(
        parse("zk://u:p@a:1,b:2/m").unwrap().to_string(),
        "zk://a:1,b:2/m"
    );
    assert_eq!(parse("a:5050").unwrap().to_string(), "a:5050");
    for text in [
        "zk://localhost:1111",
        "zk://localhost:1111/",
        "zk://localhost:1111//",
    ] {
        assert_eq!(parse(text), Err(MasterAddressError::NoPath), "{text}");
    }
    for text in [
        "zk://localhost/m",
        "zk://:1/m",
        "host",
        "host:0",
        "host:99999",
        "",
    ] {
        assert!(
            matches!(parse(text), Err(MasterAddressError::HostPort(_))),
            "{text}"
        );
    }
}

/// Children of the serverset path in a dump.
fn znodes(name: &str) -> Vec<Znode> {
    let text = std::fs::read_to_string(data("zk").join(name)).unwrap();
    let mut nodes: Vec<Znode> = Vec::new();
    let mut inside = false;
    for line in text.lines() {
        if line.starts_with('/') {
            inside = line.starts_with("/aurora/scheduler/");
            if inside {
                nodes.push(Znode {
                    name: line.rsplit('/').next().unwrap().to_owned(),
                    data: Vec::new(),
                });
            }
        } else if let (true, Some(quoted)) = (inside, line.trim().strip_prefix("data=b'")) {
            nodes.last_mut().unwrap().data = quoted.trim_end_matches('\'').into();
        }
    }
    nodes
}

fn roster(ports: &[(&str, u16)]) -> Roster {
    let entry = |(host, port): &(&str, u16)| RosterEntry {
        host: (*host).to_owned(),
        aliases: vec!["127.0.0.1".to_owned()],
        http_port: Some(*port),
    };
    Roster(ports.iter().map(entry).collect())
}

#[test]
fn recorded_znodes_name_the_leader() {
    let three = roster(&[("s1", 18081), ("s2", 18082), ("s3", 18083)]);
    let nodes = znodes("02-leader-s1-standbys-s2-s3.txt");
    let sequences: Vec<_> = leader::ballots(&nodes)
        .iter()
        .map(|node| node.sequence().unwrap())
        .collect();
    assert_eq!(sequences, [30, 32, 33]);
    assert_eq!(
        leader::by_members(&nodes, &three, "http"),
        LeaderObservation::Leader("s1".to_owned())
    );
    assert!(
        matches!(
            leader::by_ballots(&nodes, &three),
            LeaderObservation::Unknown(_)
        ),
        "three schedulers share the address"
    );
    assert_eq!(
        leader::by_ballots(&nodes, &roster(&[("s1", 18081)])),
        LeaderObservation::Leader("s1".to_owned())
    );
    assert_eq!(
        leader::by_members(&nodes, &roster(&[("s2", 18082)]), "http"),
        LeaderObservation::NotInInventory("127.0.0.1:18081".to_owned())
    );
    let prepared = znodes("10-dr-procedure-elected-unregistered.txt");
    assert_eq!(
        (
            leader::by_members(&prepared, &three, "http"),
            leader::ballots(&prepared).len()
        ),
        (LeaderObservation::Nobody, 2)
    );
}

fn node(name: &str, data: &str) -> Znode {
    Znode {
        name: name.to_owned(),
        data: data.as_bytes().to_vec(),
    }
}

#[test]
fn old_and_unusual_znodes_are_parsed() {
    let one = Roster(vec![RosterEntry {
        host: "s1".to_owned(),
        aliases: vec!["10.0.0.1".to_owned()],
        http_port: None,
    }]);
    let old = [
        node("singleton_candidate_0000000009", "10.0.0.9"),
        node("singleton_candidate_0000000002", "10.0.0.1"),
    ];
    assert_eq!(
        leader::by_ballots(&old, &one),
        LeaderObservation::Leader("s1".to_owned())
    );
    let latch = [
        node("_c_ffff-latch-0000000001", ""),
        node("_c_aaaa-latch-0000000002", ""),
    ];
    assert!(matches!(
        leader::by_ballots(&latch, &one),
        LeaderObservation::Unknown(_)
    ));
    assert_eq!(
        leader::by_ballots(&[node("other", "x"), node("_c_x-lock-abc", "y")], &one),
        LeaderObservation::Nobody
    );
    let json =
        r#"{"serviceEndpoint":{"host":"s1","port":1},"status":"ALIVE","shard":3,"later":[]}"#;
    assert!(
        ServersetMember::parse(json.as_bytes(), "http")
            .unwrap()
            .is_alive()
    );
    assert_eq!(
        leader::by_members(&[node("member_1", json)], &one, "http"),
        LeaderObservation::Leader("s1".to_owned())
    );
    assert!(matches!(
        leader::by_members(
            &[node("member_1", json), node("member_2", json)],
            &one,
            "http"
        ),
        LeaderObservation::Several(_)
    ));
    for data in [
        json.replace("ALIVE", "DEAD"),
        "{}".to_owned(),
        "x".to_owned(),
    ] {
        assert!(
            matches!(
                leader::by_members(&[node("member_1", &data)], &one, "http"),
                LeaderObservation::Unknown(_)
            ),
            "{data}"
        );
    }
}

#[test]
fn leader_sources_agree_disagree_or_are_unknown() {
    let host = |name: &str| LeaderObservation::Leader(name.to_owned());
    let unknown = || LeaderObservation::Unknown("silent".to_owned());
    let (vars, ballots, logs, members) = (
        LeaderSource::Vars,
        LeaderSource::Ballots,
        LeaderSource::Logs,
        LeaderSource::Members,
    );
    let agree = LeaderAgreement::Agree("a".to_owned());
    for (index, (sights, wanted)) in [
        (
            vec![
                (vars, host("a")),
                (ballots, host("a")),
                (members, LeaderObservation::Nobody),
            ],
            Some(agree.clone()),
        ),
        (
            vec![
                (vars, host("a")),
                (ballots, unknown()),
                (logs, LeaderObservation::Nobody),
            ],
            Some(agree),
        ),
        (vec![(vars, host("a")), (ballots, host("b"))], None),
        (
            vec![(vars, LeaderObservation::Nobody), (ballots, host("b"))],
            None,
        ),
        (
            vec![(vars, host("a")), (ballots, LeaderObservation::Nobody)],
            None,
        ),
        (
            vec![
                (vars, LeaderObservation::Several(vec![])),
                (ballots, host("a")),
            ],
            None,
        ),
        (
            vec![
                (vars, host("a")),
                (members, LeaderObservation::NotInInventory("x".to_owned())),
            ],
            None,
        ),
        (
            vec![
                (vars, LeaderObservation::Nobody),
                (ballots, LeaderObservation::Nobody),
                (members, LeaderObservation::Nobody),
            ],
            Some(LeaderAgreement::None),
        ),
        (
            vec![(vars, unknown()), (ballots, LeaderObservation::Nobody)],
            Some(LeaderAgreement::Unknown("silent".to_owned())),
        ),
    ]
    .into_iter()
    .enumerate()
    {
        let found = leader::agreement(&sights);
        match wanted {
            Some(wanted) => assert_eq!(found, wanted, "row {index}"),
            None => assert!(
                matches!(found, LeaderAgreement::Disagree(_)),
                "row {index}: {found:?}"
            ),
        }
    }
    assert!(matches!(
        leader::agreement(&[]),
        LeaderAgreement::Unknown(_)
    ));
}

#[test]
fn silent_scheduler_makes_the_leader_unknown_not_absent() {
    let answered = |state| VarsObservation::Answered(Ok(state));
    let of = |sights: Vec<VarsObservation>| {
        leader::by_vars(
            &sights
                .into_iter()
                .enumerate()
                .map(|(index, sight)| (format!("s{index}"), sight))
                .collect::<Vec<_>>(),
        )
    };
    let standby = || answered(SchedulerLifecycle::StoragePrepared);
    assert_eq!(
        of(vec![
            standby(),
            answered(SchedulerLifecycle::LeaderAwaitingRegistration)
        ]),
        LeaderObservation::Leader("s1".to_owned())
    );
    assert_eq!(
        of(vec![standby(), VarsObservation::Refused]),
        LeaderObservation::Nobody
    );
    assert!(matches!(
        of(vec![
            standby(),
            VarsObservation::NoAnswer("timeout".to_owned())
        ]),
        LeaderObservation::Unknown(_)
    ));
    assert!(matches!(
        of(vec![
            answered(SchedulerLifecycle::Active),
            answered(SchedulerLifecycle::Active)
        ]),
        LeaderObservation::Several(_)
    ));
    let log = |elected, ended| {
        Some(LogObservation {
            elected_at: elected,
            ended_at: ended,
        })
    };
    let logs = |sights: &[Option<LogObservation>]| {
        leader::by_logs(
            &sights
                .iter()
                .enumerate()
                .map(|(index, sight)| (format!("s{index}"), *sight))
                .collect::<Vec<_>>(),
        )
    };
    assert_eq!(
        logs(&[log(Some(5), None), log(Some(9), Some(7))]),
        LeaderObservation::Leader("s1".to_owned())
    );
    assert_eq!(
        logs(&[log(Some(5), None), log(Some(9), Some(10))]),
        LeaderObservation::Nobody
    );
    assert!(matches!(
        logs(&[None, log(None, None)]),
        LeaderObservation::Unknown(_)
    ));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn parsers_do_not_panic_on_any_text(text in "\\PC{0,60}") {
        let _ = Vars::parse_lines(&text);
        let _ = Vars::parse_json(&text);
        let _ = TimeAmount::parse(&text);
        let _ = parse_data_bytes(&text);
        let _ = MasterAddress::parse(&text);
        let _ = Flags::parse_line(&text);
        let node = Znode { name: text.clone(), data: text.into_bytes() };
        let _ = (node.sequence(), node.is_ballot(), ServersetMember::parse(&node.data, "http"));
    }
}
