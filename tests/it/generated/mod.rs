//! Seeded simulations of small, generated runbooks. After each event, everything that Firstlight says about the session
//! is compared with a model of the hosts' files and of one service.
//!
//! Actions fail, lose their results and are interrupted. A person confirms, aborts, leaves, works by hand and sometimes
//! gives a wrong answer. `FIRSTLIGHT_SEED=n` runs one seed, and prints its runbook and its trace. `FIRSTLIGHT_WALKS=n`
//! sets the number of runbooks.

mod runbooks;
mod site;
mod statements;
mod walk;

use self::{runbooks::Generated, walk::Walk};
use crate::{
    adversary::number,
    session::sim::{Healthy, Sim},
};

/// Runbooks per test run.
const RUNBOOKS: u64 = 2_000;
/// Reading a runbook takes longer than a session, so each one has several.
const SESSIONS_PER_RUNBOOK: u64 = 4;
/// The test stops after this many failed seeds.
const FAILURES_MAX: usize = 20;

/// Returns the first false statement, and how the session came to it.
fn run_seed(seed: u64) -> Result<(), (String, String)> {
    let mut rng = fastrand::Rng::with_seed(seed);
    let runbook = Generated::that_passes_lint(&mut rng);
    let start = Sim::over(
        runbooks::INVENTORY,
        &runbook.yaml,
        runbook::Mode::Recovery,
        Healthy,
    );
    for _ in 0..SESSIONS_PER_RUNBOOK {
        let mut walk = Walk::new(&runbook, &start, rng.fork());
        if let Err(wrong) = walk.run() {
            let story = format!("{}\n{}", runbook.yaml, walk.trace.join("\n"));
            return Err((wrong, story));
        }
    }
    Ok(())
}

#[test]
fn every_statement_about_a_generated_runbook_is_true() {
    let seeds = match number("FIRSTLIGHT_SEED") {
        Some(seed) => seed..seed + 1,
        None => 0..number("FIRSTLIGHT_WALKS").unwrap_or(RUNBOOKS),
    };
    let failures = seeds.filter_map(|seed| Some((seed, run_seed(seed).err()?)));
    let failures: Vec<_> = failures.take(FAILURES_MAX).collect();
    let Some((_, (_, story))) = failures.first() else {
        return;
    };
    let lines: Vec<_> = failures
        .iter()
        .map(|(seed, (wrong, _))| format!("FIRSTLIGHT_SEED={seed}: {wrong}"))
        .collect();
    panic!("{story}\n\n{}", lines.join("\n"));
}

#[test]
fn some_generated_runbooks_go_host_by_host() {
    let runbooks =
        (0..20).map(|seed| Generated::that_passes_lint(&mut fastrand::Rng::with_seed(seed)));
    assert!((2..18).contains(&runbooks.filter(Generated::has_group).count()));
}
