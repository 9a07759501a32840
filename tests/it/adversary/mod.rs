//! Thousands of short, seeded simulations of the shipped runbook under interference.
//!
//! A model of the cluster answers every effect of the session. Between any two answers, colleagues,
//! Puppet, supervisors and power cuts change the model, the driver is killed, and a user tries any command
//! on offer. The invariants, and what Firstlight says, must be true after each event. Once the interference stops, a careful
//! user must be able to finish the session.
//!
//! `FIRSTLIGHT_SEED=n` runs one seed and prints its trace. `FIRSTLIGHT_WALKS=n` sets the number of
//! simulations.
//!
//! A new kind, or a new use of one, fails these tests and is named: add it to `looks` or `acts`.

mod absence;
mod acts;
mod best_answer;
mod by_hand;
mod cluster;
mod colleagues;
mod direct;
mod held;
mod identity;
mod invariants;
mod isolation;
mod log;
mod looks;
mod mischief;
mod needs;
mod off_the_path;
mod operator;
mod outcome;
mod overview;
mod own_blocks;
mod plans;
mod problems;
mod puppet;
mod resumes;
mod statements;
mod stories;
mod told;
mod unwatched;
mod views;
mod walk;
mod way_on;

use std::panic::{AssertUnwindSafe, catch_unwind};

use self::{
    cluster::{TASKS, TASKS_IN_BACKUP},
    log::ModelContent,
    walk::Simulation,
};
use crate::session::{
    aurora_runbook,
    sim::{Healthy, Sim},
};
use runbook::Mode;
use session::Availability;

/// Simulations per test run.
const WALKS: u64 = 2_000;
/// The test stops after this many failed simulations.
const FAILURES_MAX: usize = 20;

pub fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| {
        text.parse()
            .unwrap_or_else(|_| panic!("{name} is not a number: {text}"))
    })
}

/// Runs one seed, and returns its result and its trace.
fn run_seed(
    [whole, lacking, held]: &[Sim<Healthy>; 3],
    seed: u64,
    traced: bool,
) -> (Result<(), String>, Vec<String>) {
    let start = [whole, held, whole, held, lacking][seed as usize % 5];
    let mut walk = Simulation::new(start, seed, traced);
    let ended = catch_unwind(AssertUnwindSafe(|| walk.run()));
    let ended = ended.unwrap_or_else(|_| Err("it panicked".to_owned()));
    let mut story = walk.trace_lines().to_vec();
    story.push(format!("the logs are now {:?}", walk.sim.world.logs()));
    (ended, story)
}

/// The model ends as `e2e::scenarios` expects of the practice cluster: the leader, whether a backup
/// was committed, and the tasks that it killed.
#[test]
fn undisturbed_model_ends_like_the_practice_cluster() {
    let start = Sim::new(aurora_runbook(), Mode::Recovery, Healthy);
    let original = Some(ModelContent::Original);
    for (logs, survivor, commits, tasks) in [
        ([None; 3], "restore", 1, TASKS_IN_BACKUP),
        (
            [Some(ModelContent::Damaged); 3],
            "restore",
            1,
            TASKS_IN_BACKUP,
        ),
        ([original, None, None], "restore", 1, TASKS_IN_BACKUP),
        ([original, None, None], "copy", 0, TASKS),
    ] {
        let mut walk = Simulation::over(logs, &start, fastrand::Rng::with_seed(1), true);
        let ended = walk.undisturbed("plan_at_rest", survivor);
        let story = walk.trace_lines().join("\n");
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
            walk.sim.state.cluster_health().unwrap().availability,
            Availability::Up,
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
fn session_keeps_its_invariants_and_ends_under_interference() {
    let start = [
        Sim::new(aurora_runbook(), Mode::Recovery, Healthy),
        identity::session_without_s3(),
        absence::session_with(absence::SYSTEMD),
    ];
    if let Some(seed) = number("FIRSTLIGHT_SEED") {
        let (ended, story) = run_seed(&start, seed, true);
        println!("{}\n{ended:?}", story.join("\n"));
        return ended.unwrap();
    }
    let first = number("FIRSTLIGHT_FIRST").unwrap_or(0);
    let seeds = first..first + number("FIRSTLIGHT_WALKS").unwrap_or(WALKS);
    let wrong = seeds.filter_map(|seed| Some((seed, run_seed(&start, seed, false).0.err()?)));
    let wrong: Vec<(u64, String)> = wrong.take(FAILURES_MAX).collect();
    if let Some((seed, _)) = wrong.first() {
        let (_, story) = run_seed(&start, *seed, true);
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
