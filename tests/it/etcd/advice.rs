//! The advice for members that do not serve, from the evidence of a real etcd. The tests then follow that advice.

use std::fs;

use super::{Drill, KEYS, clusters::RESTORE, installed};
use crate::driver::plain::answered_seeing;
use etcd_formats::last_error::LogFindings;

/// Defines `until_logged MEMBER TEXT`.
const WAIT: &str = r#"until_logged() { for _ in $(seq 600); do grep -q "$2" $1/log && return; sleep 0.1; done; false; }"#;

#[test]
fn a_log_shows_panics_and_unreachable_peers_but_no_clean_stop() {
    let start = r#"{"level":"info","msg":"starting an etcd server"}"#;
    let ready = r#"{"level":"info","msg":"ready to serve client requests"}"#;
    let panic = "panic: tocommit(9) is out of range";
    for (lines, panics) in [
        (vec![ready, start, panic], true),
        (vec![start, ready, panic, start, ready, panic], true),
        (vec![start, ready, panic], false),
        (vec![start, "panic: open db: permission denied"], false),
    ] {
        assert_eq!(
            LogFindings::read(&lines).panics_at_start,
            panics,
            "{lines:?}"
        );
    }
    for line in [
        r#"{"level":"warn","msg":"prober detected unhealthy status","error":"i/o timeout"}"#,
        "2026-01-01 00:00:00.1 W | rafthttp: health check for peer 1 could not connect: i/o timeout",
        "health check for peer 1 could not connect: i/o timeout",
    ] {
        let found = LogFindings::read(&[line]);
        assert!(found.peer_error.unwrap().ends_with("i/o timeout"));
        assert_eq!(found.last_error, None);
    }
    for line in [
        r#"{"level":"warn","msg":"request cluster ID mismatch"}"#,
        "2026-01-01 00:00:00.1 E | rafthttp: request cluster ID mismatch (got 1 want 2)",
    ] {
        assert!(
            LogFindings::read(&[ready, line]).id_mismatch.is_some(),
            "{line}"
        );
    }
    let clean_stop = [
        r#"{"level":"info","msg":"received signal; shutting down"}"#,
        r#"{"level":"error","msg":"setting up serving from embedded etcd failed.","error":"http: Server closed"}"#,
    ];
    assert_eq!(LogFindings::read(&clean_stop).last_error, None);
    let [signal, closed] = clean_stop;
    let ended = [
        start, panic, start, ready, signal, closed, start, ready, signal, closed, start,
    ];
    assert_eq!(LogFindings::read(&ended).stops, 2);
    assert_eq!(
        LogFindings::read(&[start, signal, start, signal, start, panic]).stops,
        0
    );
    let listens = r#"{"level":"info","msg":"configuring peer listeners"}"#;
    let taken =
        r#"{"level":"fatal","msg":"discovery failed","error":"bind: address already in use"}"#;
    assert_eq!(
        LogFindings::read(&[start, signal, start, signal, listens, taken]).stops,
        0
    );
}

#[test]
#[ignore = "long"]
fn a_dead_member_is_removed_with_the_shown_command_and_replaced_on_its_return() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell(
        "./member stop m3; cp practice.yaml all.yaml; sed -i '/- name: m3/,$d' practice.yaml",
    );
    drill.ctl("m1", &["endpoint", "health"]);
    drill.assert_diagnosis(&["The cluster is up, without m3"]);
    let report = drill.firstlight(&["report", "last"]);
    let commands: Vec<_> = report
        .lines()
        .map(str::trim)
        .filter(|line| line.starts_with("ctl"))
        .take(2)
        .collect();
    assert_eq!(commands.len(), 2, "{report}");
    drill.shell(&commands.join("\n"));
    drill.shell(&format!("{WAIT}; mv all.yaml practice.yaml; ./member start m3; until_logged m3 'permanently removed'"));
    drill.assert_diagnosis(&["The cluster is up, but it has removed m3"]);
    drill.complete("etcd-replace-member", "type: { stop: replace m3 }\n");
    assert_eq!(drill.keys("m3"), KEYS);
}

/// A disk that went back in time lacks entries that the member has confirmed to the leader.
#[test]
#[ignore = "long"]
fn a_member_that_panics_is_replaced() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell("./member stop m3; cp -a m3/data old");
    drill.ctl("m1", &["put", "/later", "x"]);
    drill.shell("./member start m3");
    drill.ctl("m3", &["put", "/later", "y"]);
    drill.shell(&format!("{WAIT}; ./member stop m3; rm -r m3/data; mv old m3/data; ./member start m3; until_logged m3 ^panic"));
    drill.assert_diagnosis(&["panics at its start on m3", "etcd-replace-member"]);
}

#[test]
#[ignore = "long"]
fn members_that_cannot_reach_each_other_need_no_restore() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.edit(
        "member",
        r#"--listen-peer-urls "$PEER""#,
        "--listen-peer-urls http://127.0.0.1:0",
    );
    drill.shell(&format!(
        "{WAIT}; for m in m1 m2 m3; do ./member stop $m; done
        for m in m1 m2 m3; do : >$m/log; ./member start $m; done; for m in m1 m2 m3; do until_logged $m prober.detected; done"
    ));
    drill.assert_diagnosis(&["m1, m2, m3 run, but cannot reach each other", "refused"]);
}

#[test]
#[ignore = "long"]
fn members_with_new_addresses_are_restored() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell(&format!(
        r"{WAIT}; for m in m1 m2 m3; do ./member stop $m; done
        sed -i -E '/PEER=|ALL=/s#//127[.0-9]*:#//127.0.0.2:#g' m?/settings; sed -i -E 's#(m[123]=http://)127[.0-9]*:#\1127.0.0.2:#' practice.yaml
        for m in m1 m2 m3; do : >$m/log; ./member start $m; done; for m in m1 m2 m3; do until_logged $m prober.detected; done"
    ));
    drill.assert_diagnosis(&[
        "call each other at their old addresses",
        "m1 is at http://127.0.0.2:",
    ]);
    drill.complete("etcd-restore", RESTORE);
    drill.assert_keys(KEYS);
}

#[test]
#[ignore = "long"]
fn three_clusters_of_one_member_need_a_choice() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    // A package has started each one before it had its settings.
    drill.shell(
        r"for m in m1 m2 m3; do ./member stop $m; rm -r $m/data; done; cp -p member own
        sed -i -e 's#advertise-peer-urls .$PEER.#advertise-peer-urls http://localhost:2380#' -e 's#cluster .$ALL.#cluster $2=http://localhost:2380#' member
        for m in m1 m2 m3; do ./member start $m; done",
    );
    drill.ctl("m1", &["put", "/orders/1", "x"]);
    drill.ctl("m2", &["put", "/orders/2", "x"]);
    drill.ctl("m2", &["put", "/orders/3", "x"]);
    drill.ctl("m3", &["endpoint", "health"]);
    drill.shell("mv own member; rm m3/snapshots/*; for m in m1 m2 m3; do ./member stop $m; ./member start $m; done");
    for member in ["m1", "m2", "m3"] {
        drill.ctl(member, &["endpoint", "health"]);
    }
    let (code, said) = drill.doctor();
    assert!(
        code != Some(0) && said.contains("3 separate clusters"),
        "{said}"
    );
    drill.assert_diagnosis(&["m1: 1 key, revision 2. m2: 2 keys, revision 3. m3: no keys."]);
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert!(
        code != Some(0) && said.contains("source: data of m1") && drill.all_run(),
        "{said}"
    );
    drill.complete(
        "etcd-restore",
        &RESTORE.replace("course: restore", "course: restore, source: data of m1"),
    );
    drill.assert_keys(1);
}

#[test]
#[ignore = "long"]
fn members_that_no_flag_names_are_found_and_added() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    // As on the first node of kubeadm. Without the others, m1 does not answer.
    drill.shell("for m in m1 m2 m3; do ./member stop $m; done; sed -i '/^ALL=/s/,.*//' m1/settings; ./member start m1");
    let settings = fs::read_to_string(drill.cluster().join("m1/settings")).unwrap();
    let place = settings
        .lines()
        .find_map(|line| line.strip_prefix("CLIENT=http://"))
        .unwrap();
    let (_, said) = drill.run_program(&["discover", "west", "--etcd", place, "--out", "-"]);
    assert!(
        said.contains("member m2=http") && said.contains("member m3=http"),
        "{said}"
    );

    drill.shell("./member start m2; ./member start m3");
    drill.ctl("m1", &["endpoint", "health"]);
    drill.list_only_m1();
    let mut command = drill.command(&["start", "--plain", "--cluster", &drill.inventory()]);
    let (_, said) = answered_seeing(&mut command, |said| {
        said.contains("Every member is up\n").then_some(":quit")
    });
    assert!(
        said.contains("Every member is up") && !said.contains("scheduler"),
        "{said}"
    );
    let (code, said) = drill.doctor();
    // A script starts the practice's members, so no unit or manifest names their settings file. Only a replacement needs it.
    assert_eq!(code, Some(22), "{said}");
    for line in [
        "To fix: 2; unknown: 0",
        "the hosts have NO SNAPSHOT",
        "hosts[2].vars.settings_file: it is missing",
        "it has what `etcd-restore` needs",
        "m1, m2, m3: etcd runs",
    ] {
        assert!(said.contains(line), "{line}: {said}");
    }
}

#[test]
#[ignore = "long"]
fn the_process_that_holds_the_port_is_named() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let pid = fs::read_to_string(drill.cluster().join("m2/pid")).unwrap();
    drill.shell(&format!("kill -STOP {pid}"));
    drill.ctl("m1", &["endpoint", "health"]);
    let said = drill
        .run_runbook("etcd-restore", "inputs: { course: leave it }\nwait: 1s\n")
        .1;
    drill.shell(&format!("kill -9 {pid}"));
    let named = format!("the frozen process {} (etcd) holds its port", pid.trim());
    assert!(said.contains(&named), "{said}");
}

#[test]
#[ignore = "long"]
fn the_member_that_nobody_can_call_is_named() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let list = drill.ctl("m1", &["member", "list"]);
    let line = list.lines().find(|line| line.contains(" m3,")).unwrap();
    let id = line.split(',').next().unwrap();
    drill.ctl(
        "m1",
        &["member", "update", id, "--peer-urls=http://127.0.0.1:1"],
    );
    drill.shell(&format!(
        "{WAIT}; until_logged m1 127.0.0.1:1:.connect; until_logged m2 127.0.0.1:1:.connect"
    ));
    let said = drill
        .run_runbook("etcd-restore", "inputs: { course: leave it }\nwait: 1s\n")
        .1;
    let named = "m3 is up, but no member can call it at http://127.0.0.1:1";
    assert!(
        said.contains(named) && !said.contains("m1 is up, but"),
        "{said}"
    );
}
