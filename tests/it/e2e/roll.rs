//! A team's rolling restart on servers that read their settings when they start.

use std::fs;

use super::rig::{Ran, Rig};

const SERVICE: &str = r#"#!/bin/sh
cd "$(dirname "$0")/$2" || exit 4
case $1 in
start) grep -q bad settings || cp settings in-use ;;
stop) rm -f in-use ;;
status) [ -e in-use ] || exit 3 ;;
esac
"#;

const RUNBOOK: &str = r#"
format: 1
id: roll
title: Roll
phases:
  - title: Restart
    steps:
      - { title: Find, do: [{ command: { argv: [echo, a], reads: true, capture: text }, register: leader }] }
      - on: servers
        order: one_at_a_time
        last: "{{ outputs.leader.text }}"
        steps:
          - id: change
            title: Change it
            danger: changes
            confirm: key
            idempotent: true
            do:
              - edit: { write: { file: "{{ host.dir }}/settings", text: new } }
              - service: { restart: web }
            gates: [{ command: { argv: [test, -e, "{{ host.dir }}/in-use"], reads: true }, within: 2s }]
      - id: after
        title: Edit a missing file
        on: servers
        danger: changes
        confirm: key
        idempotent: true
        do: [edit: { set: { file: "{{ host.dir }}/missing", lines: { "a=": b } } }]
        gates: [service: { running: web }]
        settles: [change, after]
"#;

/// `settings` is in the file of the leader, which runs with the old ones.
fn roll(settings: &str, options: &str) -> (Rig, Ran) {
    let rig = Rig::bare();
    let dir = rig.path("").display().to_string();
    rig.file("web", SERVICE);
    rig.file("roll.yaml", RUNBOOK);
    let command = |verb| format!("{verb}: [sh, '{dir}/web', {verb}, '{{{{ host.name }}}}']");
    let inventory = format!(
        "{{ format: 1, cluster: {{ name: shop, practice: true }}, services: {{ web: {{ {} }} }}, groups: {{ servers: {{ \
         vars: {{ dir: '{dir}/{{{{ host.name }}}}', session_dir: '{dir}/{{{{ host.name }}}}' }}, \
         hosts: [{{ name: a, reach: local }}, {{ name: b, reach: local }}] }} }} }}",
        ["start", "stop", "status"].map(command).join(", ")
    );
    rig.file("shop.yaml", &inventory);
    rig.file(
        "answers.yaml",
        "{ format: 1, runbook: roll, mode: recovery, plan: practice, run: { all: true } }",
    );
    let ran = rig.shell(&format!(
        "mkdir a b; echo old | tee a/in-use b/in-use >b/settings; echo {settings} >a/settings
         {options}"
    ));
    (rig, ran)
}

const RUN: &str = "firstlight run ./roll.yaml --cluster ./shop.yaml --answers answers.yaml";

#[test]
fn a_dry_run_predicts_the_steps_after_a_roll_in_another_order() {
    let (_rig, ran) = roll("old", &format!("{RUN} --dry-run"));
    let said = ran.expect(22).out;
    assert!(
        said.contains("Change it (a, 2 of 2)") && said.contains("missing does not exist"),
        "{said}"
    );
}

fn abort(settings: &str) -> (Rig, Ran) {
    roll(
        settings,
        &format!("sed -i 's/^{{/{{ abort_after: change,/' answers.yaml; {RUN}"),
    )
}

#[test]
fn an_abort_brings_the_old_settings_into_use() {
    let (rig, ran) = abort("old");
    ran.expect(10);
    for host in ["a", "b"] {
        assert_eq!(
            fs::read_to_string(rig.path(host).join("in-use")).unwrap(),
            "old\n"
        );
    }
}

#[test]
#[ignore = "long"]
fn an_abort_restarts_no_second_server_while_the_first_stays_down() {
    let (rig, ran) = abort("bad");
    let said = ran.expect(7).out;
    assert!(
        said.contains("it ran again, but the check “service web runs” does not pass"),
        "{said}"
    );
    assert_eq!(
        fs::read_to_string(rig.path("b/in-use")).unwrap().trim(),
        "new"
    );
}
