//! The shipped runbook in a world that interferes: thousands of short simulations, each from a seed.
//!
//! A model of the cluster answers every effect of the session. Between any two answers colleagues, supervisors and power cuts
//! act on it, the driver is killed, and a person tries whatever is offered. After each event the invariants hold, and once
//! everybody else is gone a careful person brings the session to an end.
//!
//! `FIRSTLIGHT_SEED=n` walks one seed and prints its story; `FIRSTLIGHT_WALKS=n` sets how many are walked.
//!
//! A new kind, or a new way to use one, stops these tests with its name: teach it to `looks` or `acts`.

mod acts;
mod cluster;
mod invariants;
mod log;
mod looks;
mod mischief;
mod operator;
mod walk;

use std::panic::{AssertUnwindSafe, catch_unwind};

use firstlight::{runbook::Mode, session::Serves};

use self::{
    cluster::{TASKS, TASKS_IN_BACKUP},
    log::Holds,
    walk::Walk,
};
use crate::session::{
    RUNBOOK,
    sim::{Fine, Sim},
};

/// Walks in each run of the tests.
const WALKS: u64 = 2_000;
/// Walks that went wrong, after which no more are walked.
const WRONG_MAX: usize = 20;

fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| {
        text.parse()
            .unwrap_or_else(|_| panic!("{name} is not a number: {text}"))
    })
}

/// Walks one seed; what is wrong with it, and its story.
fn walked(start: &Sim<Fine>, seed: u64, traced: bool) -> (Result<(), String>, Vec<String>) {
    let mut walk = Walk::new(start, seed, traced);
    let ended = catch_unwind(AssertUnwindSafe(|| walk.run()));
    let ended = ended.unwrap_or_else(|_| Err("it panicked".to_owned()));
    let mut story = walk.told_so_far().to_vec();
    story.push(format!("the logs are now {:?}", walk.sim.world.logs()));
    (ended, story)
}

/// The ends that `e2e::scenarios` expects of the practice cluster: who leads, whether a backup was committed, and what it killed.
#[test]
fn undisturbed_it_ends_as_the_practice_cluster_does() {
    let start = Sim::new(RUNBOOK, Mode::Recovery, Fine);
    let original = Some(Holds::Original);
    for (logs, survivor, commits, tasks) in [
        ([None; 3], "restore", 1, TASKS_IN_BACKUP),
        ([Some(Holds::Damaged); 3], "restore", 1, TASKS_IN_BACKUP),
        ([original, None, None], "restore", 1, TASKS_IN_BACKUP),
        ([original, None, None], "copy", 0, TASKS),
    ] {
        let mut walk = Walk::over(logs, &start, fastrand::Rng::with_seed(1), true);
        let ended = walk.undisturbed("survivor", survivor);
        let story = walk.told_so_far().join("\n");
        assert_eq!(ended, Ok(()), "{story}");
        let cluster = &walk.sim.world;
        assert_eq!(
            (cluster.commits.len(), cluster.tasks),
            (commits, tasks),
            "{logs:?}, {survivor}: {story}"
        );
        assert!(
            cluster.serves() && !cluster.orphaned,
            "{logs:?}, {survivor}: {story}"
        );
        assert_eq!(
            walk.sim.state.service().unwrap().serves,
            Serves::Yes,
            "{logs:?}, {survivor}: {story}"
        );
        assert!(
            walk.operator.forced.is_empty(),
            "{:?}",
            walk.operator.forced
        );
    }
}

#[test]
fn whatever_interferes_nothing_is_lost_and_it_ends() {
    let start = Sim::new(RUNBOOK, Mode::Recovery, Fine);
    if let Some(seed) = number("FIRSTLIGHT_SEED") {
        let (ended, story) = walked(&start, seed, true);
        println!("{}\n{ended:?}", story.join("\n"));
        return ended.unwrap();
    }
    let first = number("FIRSTLIGHT_FIRST").unwrap_or(0);
    let seeds = first..first + number("FIRSTLIGHT_WALKS").unwrap_or(WALKS);
    let wrong = seeds.filter_map(|seed| Some((seed, walked(&start, seed, false).0.err()?)));
    let wrong: Vec<(u64, String)> = wrong.take(WRONG_MAX).collect();
    if let Some((seed, _)) = wrong.first() {
        let (_, story) = walked(&start, *seed, true);
        let last = &story[story.len().saturating_sub(30)..];
        let all = wrong
            .iter()
            .map(|(seed, wrong)| format!("FIRSTLIGHT_SEED={seed}: {wrong}"));
        panic!(
            "{}\n\nthe end of the first:\n{}",
            all.collect::<Vec<_>>().join("\n"),
            last.join("\n")
        );
    }
}
