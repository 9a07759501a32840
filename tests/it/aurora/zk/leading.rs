//! Finds the leader in three ways, one of them a real ensemble. Covers the election nodes of every library, every form
//! of host name, and watching the leadership over time.

use std::{fs, time::Duration};

use serde_json::{Value, json};

use super::{
    ensemble::{self, Ensemble, announce, create_path, endpoint},
    run,
};
use crate::aurora::kinds::{run_check, scheduler_state, server, world};
use session::{EarlierOutputs, Finding, Report};

/// Returns the name of a library's election node, without its sequence number.
fn ballot(library: &str, salt: &str) -> String {
    match library {
        "commons" => "singleton_candidate_".to_owned(),
        library => format!("_c_{salt}-0000-0000-0000-000000000000-{library}-"),
    }
}

fn leader(zk: &Ensemble, path: &str, prepared: bool, log: Option<&str>) -> Value {
    json!({ "leader": {
        "among": "schedulers", "url_var": "api_url", "log_var": log, "connect": zk.connect(), "path": path,
        "prepared": prepared,
    } })
}

fn by_zookeeper(seen: &Report) -> String {
    let line = seen
        .details
        .iter()
        .find(|line| line.starts_with("election nodes: "));
    line.unwrap_or_else(|| panic!("{seen:?}"))
        .trim_start_matches("election nodes: ")
        .to_owned()
}

/// A name, the election nodes as library and data, the leader according to them, and the result of the check.
type Case<'a> = (&'a str, &'a [(&'a str, &'a str)], String, Finding);

#[test]
#[ignore = "long"]
fn the_leader_is_found_for_every_library_and_form_of_name() {
    let Some(zk) = ensemble::shared() else { return };
    let _guard = zk.lock_shared();
    run(async {
        let (one, other) = (scheduler_state(None), scheduler_state(None));
        one.lock().unwrap().vars =
            "scheduler_lifecycle_LEADER_AWAITING_REGISTRATION 1\n".to_owned();
        other.lock().unwrap().vars = "scheduler_lifecycle_STORAGE_PREPARED 1\n".to_owned();
        let port_of = |url: &str| url.rsplit(':').next().unwrap().parse::<u16>().unwrap();
        let urls = [server(&one), server(&other)];
        let hosts = [
            json!({ "name": "s1", "reach": "local", "vars": {
                "api_url": format!("http://127.0.0.1:{}", port_of(&urls[0])), "hostname": "sched-1.example",
            } }),
            json!({ "name": "s2", "reach": "local", "vars": {
                "api_url": format!("http://[::ffff:127.0.0.1]:{}", port_of(&urls[1])), "address": "10.9.9.9",
            } }),
        ];
        let world = world(&json!(hosts));
        let unknown = |part: &str| format!("unknown (the leading election node {part}");
        let cases: [Case; 10] = [
            // The random part of the later one sorts first.
            (
                "selector",
                &[("lock", "sched-1.example"), ("lock", "10.9.9.9")],
                "s1".to_owned(),
                Finding::Holds,
            ),
            (
                "commons",
                &[("commons", "127.0.0.1"), ("commons", "10.9.9.9")],
                "s1".to_owned(),
                Finding::Holds,
            ),
            (
                "latch",
                &[("latch", ""), ("latch", "")],
                unknown("_c_9"),
                Finding::Holds,
            ),
            // Each library has its own election: either the same host wins both, or there are two leaders.
            (
                "mixed-same",
                &[("commons", "127.0.0.1"), ("lock", "SCHED-1.example.")],
                "s1".to_owned(),
                Finding::Holds,
            ),
            (
                "mixed-two",
                &[("commons", "10.9.9.9"), ("lock", "s1")],
                "several: s2, s1".to_owned(),
                Finding::Fails,
            ),
            // No host is called `localhost`, but one has its address.
            (
                "resolved",
                &[("lock", "localhost")],
                "s1".to_owned(),
                Finding::Holds,
            ),
            (
                "stranger",
                &[("lock", "no-such-host.invalid\u{1b}[2J")],
                unknown("names no-such-host.invalid,"),
                Finding::Holds,
            ),
            (
                "unnamed",
                &[("commons", "<unknown>")],
                unknown("singleton_candidate_"),
                Finding::Holds,
            ),
            (
                "other",
                &[("lock", "s2"), ("lock", "s1")],
                "s2".to_owned(),
                Finding::Fails,
            ),
            ("nobody", &[], "nobody".to_owned(), Finding::Fails),
        ];
        for (name, ballots, wanted, finding) in cases {
            let path = format!("/libraries/{name}");
            let client = zk.writer().await;
            create_path(&client, &path).await;
            for (at, (library, data)) in ballots.iter().enumerate() {
                announce(
                    &client,
                    &format!("{path}/{}", ballot(library, &format!("{}fffffff", 9 - at))),
                    data,
                )
                .await;
            }
            let seen = run_check(
                &world,
                leader(zk, &path, true, None),
                &EarlierOutputs::new(),
            )
            .await;
            assert!(by_zookeeper(&seen).starts_with(&wanted), "{name}: {seen:?}");
            assert_eq!(seen.finding, finding, "{name}: {seen:?}");
            assert!(
                !seen.details.iter().any(|line| line.contains('\u{1b}')),
                "{seen:?}"
            );
        }
    });
}

#[test]
#[ignore = "long"]
fn the_leader_check_compares_vars_logs_and_zookeeper() {
    let Some(zk) = ensemble::shared() else { return };
    let _guard = zk.lock_shared();
    run(async {
        let (one, other) = (scheduler_state(None), scheduler_state(None));
        let vars = |host: &crate::aurora::kinds::Shared, state: &str| {
            host.lock().unwrap().vars =
                format!("scheduler_lifecycle_{state} 1\nframework_registered 1\n");
        };
        vars(&one, "ACTIVE");
        vars(&other, "STORAGE_PREPARED");
        let urls = [server(&one), server(&other)];
        let dir = tempfile::tempdir().unwrap();
        let log = |name: &str, text: &str| {
            let path = dir.path().join(name);
            fs::write(&path, text).unwrap();
            path.display().to_string()
        };
        let elected =
            "I0102 03:04:05.678 [main, SchedulerLifecycle] Elected as leading scheduler!\n";
        let (log_1, log_2) = (log("s1", elected), log("s2", ""));
        let world = world(&json!([
            { "name": "s1", "reach": "local", "vars": { "api_url": urls[0], "hostname": "sched-1", "log": log_1 } },
            { "name": "s2", "reach": "local", "vars": { "api_url": urls[1], "hostname": "sched-2", "log": log_2 } },
        ]));
        let port = |url: &str| url.rsplit(':').next().unwrap().parse::<u16>().unwrap();
        let client = zk.writer().await;
        create_path(&client, "/three").await;
        let ballot = announce(&client, "/three/_c_f-lock-", "sched-1").await;
        let asked = |prepared| leader(zk, "/three", prepared, Some("log"));
        let seen = run_check(&world, asked(false), &EarlierOutputs::new()).await;
        assert!(
            seen.finding == Finding::Fails
                && seen
                    .seen
                    .contains("not advertised, because it has not registered yet"),
            "{seen:?}"
        );
        let seen = run_check(&world, asked(true), &EarlierOutputs::new()).await;
        assert_eq!(seen.finding, Finding::Holds, "{seen:?}");
        let ways = ["by_vars", "by_log", "by_zookeeper"]
            .map(|way| seen.outputs[way].as_str().unwrap().to_owned());
        assert_eq!(ways, ["s1", "s1", "s1"], "{seen:?}");
        announce(
            &client,
            "/three/member_",
            &endpoint("sched-1", port(&urls[0]), "ALIVE"),
        )
        .await;
        let seen = run_check(&world, asked(false), &EarlierOutputs::new()).await;
        assert_eq!(
            (seen.finding, &seen.outputs["by_zookeeper"]),
            (Finding::Holds, &json!("s1, s1")),
            "{seen:?}"
        );
        // After a commit, another scheduler leads while the old leader still answers.
        vars(&other, "LEADER_AWAITING_REGISTRATION");
        let next = zk.writer().await;
        announce(&next, "/three/_c_a-lock-", "sched-2").await;
        client.delete(&ballot, None).await.unwrap();
        let seen = run_check(&world, asked(true), &EarlierOutputs::new()).await;
        assert!(
            seen.finding == Finding::Fails
                && seen.seen.contains("normal for some seconds after a commit"),
            "{seen:?}"
        );
        for part in [
            "/vars: several: s1, s2",
            "election nodes: s2",
            "logs: s1",
            "advertisement: s1",
        ] {
            assert!(
                seen.details.iter().any(|line| line.contains(part)),
                "{part}: {seen:?}"
            );
        }
        vars(&one, "DEAD");
        drop(client);
        fs::write(&log_2, elected.replace("03:04:05", "03:04:06")).unwrap();
        let waited = async {
            loop {
                let seen = run_check(&world, asked(true), &EarlierOutputs::new()).await;
                if seen.finding == Finding::Holds {
                    return seen;
                }
            }
        };
        let seen = tokio::time::timeout(ensemble::WAIT_MAX, waited)
            .await
            .unwrap();
        assert_eq!(seen.outputs["name"], "s2");
        announce(
            &next,
            "/three/member_",
            &endpoint("sched-2", port(&urls[1]), "ALIVE"),
        )
        .await;
        announce(
            &next,
            "/three/member_",
            &endpoint("sched-1", port(&urls[0]), "ALIVE"),
        )
        .await;
        let seen = run_check(&world, asked(true), &EarlierOutputs::new()).await;
        assert!(
            seen.finding == Finding::Fails
                && seen.seen.contains("more than one scheduler is advertised"),
            "{seen:?}"
        );
    });
}

#[test]
#[ignore = "long"]
fn checks_find_serverset_members_and_nodes() {
    let Some(zk) = ensemble::shared() else { return };
    let _guard = zk.lock_shared();
    run(async {
        let world = world(&json!([{ "name": "s1", "reach": "local" }]));
        let connect = format!("{}/advertised", zk.connect());
        let serverset = |member: Option<&str>, is: &str| json!({ "serverset": { "connect": connect, "path": "/scheduler", "member": member, "is": is } });
        let seen = run_check(&world, serverset(None, "absent"), &EarlierOutputs::new()).await;
        assert!(
            seen.finding == Finding::Holds && seen.seen.contains("does not exist"),
            "{seen:?}"
        );
        let client = zk.writer().await;
        create_path(&client, "/advertised/scheduler").await;
        let member = announce(
            &client,
            "/advertised/scheduler/member_",
            &endpoint("sched-1", 8081, "ALIVE"),
        )
        .await;
        for (member, is, wanted) in [
            (Some("sched-1:8081"), "present", Finding::Holds),
            (Some("sched-1:8081"), "only", Finding::Holds),
            (Some("sched-1:8081"), "absent", Finding::Fails),
            (Some("sched-2:8081"), "absent", Finding::Holds),
            (Some("sched-2:8081"), "present", Finding::Fails),
            (None, "absent", Finding::Fails),
        ] {
            assert_eq!(
                run_check(&world, serverset(member, is), &EarlierOutputs::new())
                    .await
                    .finding,
                wanted,
                "{member:?} {is}"
            );
        }
        let node = |exists| json!({ "zookeeper": { "connect": zk.connect(), "path": member, "exists": exists } });
        assert_eq!(
            run_check(&world, node(true), &EarlierOutputs::new())
                .await
                .finding,
            Finding::Holds
        );
        assert_eq!(
            run_check(&world, node(false), &EarlierOutputs::new())
                .await
                .finding,
            Finding::Fails
        );
        client
            .set_data(&member, endpoint("sched-1", 8081, "DEAD").as_bytes(), None)
            .await
            .unwrap();
        let seen = run_check(&world, serverset(None, "present"), &EarlierOutputs::new()).await;
        assert!(
            seen.finding == Finding::Fails && seen.seen.contains("sched-1:8081 with status DEAD"),
            "{seen:?}"
        );
        announce(&client, "/advertised/scheduler/member_", "not json").await;
        assert_eq!(
            run_check(&world, serverset(None, "absent"), &EarlierOutputs::new())
                .await
                .finding,
            Finding::Unknown
        );
    });
}

/// A scheduler that is started without a master gives up, so it is not enough that ZooKeeper answers.
#[test]
#[ignore = "long"]
fn the_master_check_passes_only_if_a_master_has_a_node() {
    let Some(zk) = ensemble::shared() else { return };
    let _guard = zk.lock_shared();
    run(async {
        let world = world(&json!([{ "name": "s1", "reach": "local" }]));
        let at = format!("zk://{}/masters", zk.connect());
        let check = json!({ "port": { "master_at": at } });
        assert_eq!(
            run_check(&world, check.clone(), &EarlierOutputs::new())
                .await
                .finding,
            Finding::Fails
        );
        let client = zk.writer().await;
        create_path(&client, "/masters/log_replicas").await;
        let seen = run_check(&world, check.clone(), &EarlierOutputs::new()).await;
        assert!(
            seen.finding == Finding::Fails && seen.seen.contains("no Mesos master leads"),
            "{seen:?}"
        );
        announce(&client, "/masters/json.info_", "{}").await;
        assert_eq!(
            run_check(&world, check, &EarlierOutputs::new())
                .await
                .finding,
            Finding::Holds
        );
        let nobody = json!({ "port": { "master_at": "zk://127.0.0.1:1/masters" } });
        assert_eq!(
            run_check(&world, nobody, &EarlierOutputs::new())
                .await
                .finding,
            Finding::Fails
        );
    });
}

#[test]
#[ignore = "long"]
fn the_leadership_watch_detects_a_flapping_leader() {
    let Some(zk) = ensemble::shared() else { return };
    let _guard = zk.lock_shared();
    run(async {
        let world = world(
            &json!([{ "name": "s1", "reach": "local", "vars": { "api_url": "http://127.0.0.1:1" } }]),
        );
        let keeper = zk.writer().await;
        let watch = |connect: &str, path: &str| {
            json!({ "leadership": {
                "among": "schedulers", "url_var": "api_url", "connect": connect, "path": path, "for": "1500ms",
            } })
        };
        for (path, ballots, wanted) in [
            ("/watched/nobody", 0, "nobody"),
            ("/watched/steady", 1, "steady"),
        ] {
            create_path(&keeper, path).await;
            for _ in 0..ballots {
                announce(&keeper, &format!("{path}/_c_0-lock-"), "s1").await;
            }
            let seen = run_check(&world, watch(&zk.connect(), path), &EarlierOutputs::new()).await;
            assert_eq!(
                (seen.finding, &seen.outputs["watched"]),
                (Finding::Holds, &json!(wanted)),
                "{seen:?}"
            );
        }
        create_path(&keeper, "/watched/flapping").await;
        let flapping = async {
            loop {
                let node = announce(&keeper, "/watched/flapping/_c_0-lock-", "s1").await;
                tokio::time::sleep(Duration::from_millis(200)).await;
                keeper.delete(&node, None).await.unwrap();
            }
        };
        let watching = watch(&zk.connect(), "/watched/flapping");
        let known = EarlierOutputs::new();
        let seen = tokio::select! {
            seen = run_check(&world, watching, &known) => seen,
            () = flapping => unreachable!(),
        };
        assert_eq!(
            (seen.finding, &seen.outputs["watched"]),
            (Finding::Holds, &json!("changing")),
            "{seen:?}"
        );
        assert!(
            seen.seen.contains("the leader keeps changing") && seen.details.len() > 3,
            "{seen:?}"
        );
        // The result of the watch is shown next to the logs, and decides if they contain no elections.
        let known: EarlierOutputs = [(
            "watched".into(),
            [("s1".into(), seen.outputs.clone())].into(),
        )]
        .into();
        let logs: serde_json::Value = aurora_kinds::outputs::LogLinesOutputs::default().into();
        let replica = aurora_kinds::outputs::ReplicaOutputs::default().into();
        let others = [("logs", logs), ("replicas", replica)]
            .map(|(register, outputs)| (register.into(), [("s1".into(), outputs)].into()));
        let known = known.registers.into_iter().chain(others).collect();
        let verdict = json!({ "verdict": {
            "replicas": "replicas", "logs": "logs", "watched": "watched", "quorum": "2", "flapping": "", "messages": "", "damaged": "",
        } });
        let told = run_check(&world, verdict, &known).await;
        assert_eq!(told.outputs["flapping"], "yes", "{told:?}");
        assert!(
            told.details
                .iter()
                .any(|line| line.starts_with("ZooKeeper, watched: the leader keeps changing"))
        );
        let nowhere = run_check(&world, watch("127.0.0.1:1", "/x"), &EarlierOutputs::new()).await;
        assert!(
            nowhere.finding == Finding::Unknown
                && nowhere
                    .seen
                    .contains("cannot open a session with ZooKeeper"),
            "{nowhere:?}"
        );
    });
}
