//! Two clusters may have one name: a session of the other one is not offered.

use super::rig::Rig;
use crate::screen::{Terminal, program};

const RUNBOOK: &str = "\
format: 1
id: small
title: Small
summary: It asks, and changes nothing.
phases:
  - id: only
    title: Only
    steps:
      - id: look
        title: Look
        why: To see.
        expect: Nothing.
        by_hand: look
        danger: reads
        confirm: { type: go on }
        do:
          - command: { argv: [\"true\"], reads: true }
";

#[test]
fn a_session_of_another_cluster_with_the_same_name_is_not_offered() {
    let rig = Rig::bare();
    let runbook = rig.file("small.yaml", RUNBOOK);
    let cluster = |name: &str, port: u16| {
        let vars = format!("{{ zookeeper: \"127.0.0.1:{port}\" }}");
        rig.file(
            name,
            &format!(
                "format: 1\ncluster: {{ name: west, practice: true, vars: {vars} }}\ngroups: {{}}\n"
            ),
        )
    };
    let (one, other) = (cluster("one.yaml", 1), cluster("other.yaml", 2));
    let start = |cluster: &str| {
        let args = ["start", &runbook, "--cluster", cluster];
        Terminal::run(program(&args, rig.state()), (30, 120))
    };
    let leave = |mut terminal: Terminal| {
        terminal.wait("starts the session");
        terminal.press("q");
        terminal.wait("Leave?");
        terminal.press("\r");
        terminal.code();
    };
    leave(start(&one));
    leave(start(&other));
    let mut again = start(&one);
    again.wait("[Enter] for the first");
    let text = again.text();
    let (said, offered) = text.split_once("Unfinished sessions:").unwrap();
    assert!(
        said.contains("ANOTHER cluster") && said.contains("127.0.0.1:2"),
        "{text}"
    );
    assert!(
        offered.matches("ago, before its first step").count() == 1 && !offered.contains("127.0.0"),
        "{text}"
    );
    again.press("\r");
    leave(again);
    // Only the addresses tell the two apart.
    let mut both = Terminal::run(program(&[], rig.state()), (30, 120));
    both.wait("[Enter] for the first");
    let text = both.text();
    assert!(
        text.contains("ZooKeeper 127.0.0.1:1") && text.contains("ZooKeeper 127.0.0.1:2"),
        "{text}"
    );
    both.press("n\r");
    both.code();
}
