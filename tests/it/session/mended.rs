//! Fixing the inventory during a session. A value that was used for a change must stay. A value that was only used for
//! reading may change.

use super::sim::{Healthy, INVENTORY, Sim};
use runbook::{Mode, inventory::load_inventory};
use session::{Command, Refusal};

const RUNBOOK: &str = r#"
format: 1
id: flags
title: Flags
summary: An edit, and a step after it.
phases:
  - id: only
    title: Only
    steps:
      - id: edit
        title: Edit
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: key
        undo: { none: Put the flag back. }
        do:
          - flags:
              edit:
                file: "{{ host.flags_file }}"
                log: "{{ host.log_file }}"
                set: { max_registration_delay: 360mins }
          - isolation:
              try:
                service: scheduler
                master: zk://localhost:1111/mesos
                url: "{{ host.api_url }}"
                log: "{{ host.log_file }}"
                path: "{{ host.log_dir }}"
                user: aurora
      - { id: after, title: After, why: w, expect: e, by_hand: b, danger: reads, confirm: key, do: [ { command: { argv: [after], reads: true } } ] }
"#;

#[test]
fn inventory_values_can_be_fixed_unless_used_for_a_change() {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Healthy);
    sim.begin();
    sim.run().unwrap();
    sim.settle(1_000);
    assert_eq!(sim.current().as_deref(), Some("after"));
    let mut take = |from: &str, to: &str| {
        assert!(INVENTORY.contains(from));
        let inventory = load_inventory("west", INVENTORY.replace(from, to).as_bytes()).unwrap();
        let (operator, name) = ("ada".to_owned(), "west".to_owned());
        sim.send(&Command::ReplaceInventory {
            operator,
            name,
            inventory: Box::new(inventory),
        })
    };
    let refused = take("/etc/default/aurora-scheduler", "/etc/sysconfig/aurora")
        .map_err(|why: Refusal| why.to_string());
    assert!(
        refused
            .as_ref()
            .is_err_and(|why| why.contains("has used the old value for a change on s1")),
        "{refused:?}"
    );
    assert!(take("/var/lib/aurora/scheduler/db", "/srv/db").is_err());
    assert!(take("/var/log/aurora/scheduler.log", "journal:aurora-scheduler").is_ok());
}
