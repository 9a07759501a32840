//! Inventories of etcd that lack hosts, while something starts members at any time.

use super::{
    MOVES_MAX, Model, Run, SESSIONS,
    etcd::{Members, inventory},
    number,
};
use crate::session::sim::{Healthy, Sim};
use runbook::Mode;
use session::{Availability, Command, GivenAnswer};

/// Returns whether two clusters run at the end.
fn run_seed(starts: &[Sim<Healthy>; 2], seed: u64) -> bool {
    let mut rng = fastrand::Rng::with_seed(seed);
    let (mut world, listed) = (Members::disaster(&mut rng), rng.usize(1..=2));
    world.1 = listed;
    let ran_before = world.0[listed..].iter().any(|one| one.runs);
    let start = &starts[listed - 1];
    let mut run = Run {
        seed: 0,
        start,
        story: vec![format!(
            "FIRSTLIGHT_FIRST={seed}: {listed} listed, {world:?}"
        )],
        sim: start.fork(world),
        due: Vec::new(),
        faults: Vec::new(),
        reads_until: 0,
        others: None,
        has_guessed: false,
        has_waited: false,
    };
    run.sim.begin();
    let (insists, mut starts_left) = (rng.bool(), rng.u8(..3));
    for _ in 0..MOVES_MAX {
        let Some(step) = run.sim.current() else { break };
        if insists && step == "decide" {
            let given = GivenAnswer::Text("restore".to_owned());
            drop(run.sim.send(&Command::Answer {
                input: "course".into(),
                given,
            }));
        }
        if starts_left > 0 && rng.u8(..60) == 0 {
            starts_left -= 1;
            run.sim.world.0[rng.usize(..3)].runs = true;
            if rng.bool() && !run.sim.state.is_busy() {
                run.due.clear();
                run.sim.pending.clear();
                let resume = Command::Resume {
                    operator: "bob".into(),
                    machine: "m".into(),
                    version: "9.0.0".into(),
                    pid: 1,
                    asks_first: false,
                };
                run.sim.send(&resume).unwrap();
            }
        }
        if run.next_move().is_err() {
            let reason = "nothing helps".to_owned();
            run.sim
                .send(&Command::Abandon { reason })
                .unwrap_or_else(|why| panic!("{why}: {:#?}", run.story));
        }
    }
    let (state, members) = (&run.sim.state, &run.sim.world.0);
    assert!(state.is_over(), "{:#?}", run.story);
    assert!(
        !(ran_before && state.has_changed_anything()),
        "it stops a part of a running cluster: {:#?}",
        run.story
    );
    let is_restored = members.iter().any(|one| one.runs && one.restored.is_some());
    let was_asked = state.step(&"exclude-unlisted".into()).unwrap().is_done();
    assert!(
        !is_restored || was_asked == (listed == 1),
        "{:#?}",
        run.story
    );
    let is_split = is_restored && members[listed..].iter().any(|one| one.runs);
    let health = state.cluster_health().unwrap();
    assert_eq!(
        health.reasons().contains("second cluster"),
        is_split,
        "{health:?}: {:#?}",
        run.story
    );
    assert!(!is_split || health.availability != Availability::Up);
    is_split
}

#[test]
fn no_last_page_hides_a_second_cluster() {
    let runbook = runbook::shipped::by_file("etcd-restore.yaml")
        .unwrap()
        .yaml();
    let starts = [1, 2].map(|hosts| Sim::over(&inventory(hosts), runbook, Mode::Recovery, Healthy));
    let (first, count) = (
        number("FIRSTLIGHT_FIRST").unwrap_or(0),
        number("FIRSTLIGHT_WALKS").unwrap_or(SESSIONS),
    );
    let split = (first..first + count)
        .filter(|seed| run_seed(&starts, *seed))
        .count();
    println!("{split} of {count} sessions ended with a second cluster");
    assert!(split > 0 || count < SESSIONS);
}
