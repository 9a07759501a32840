//! The CPU time and the memory of each feature through each interface, for a usual input and one of ten times its size.
//!
//! A growth of 10 is linear. The times include the programs that Firstlight starts on its hosts, which are this machine.
//! It needs GNU `time`.
//!
//! `FIRSTLIGHT_BENCH_SEED` chooses the inputs, and `FIRSTLIGHT_BENCH_ONLY` the rows whose label contains one of its
//! texts, which commas separate. The arguments are pairs: another build, and its answers file for the scenario `corrupt-log`.

mod inputs;
mod usage;

use std::{env, fs};

use self::{
    Interface::{Doctor, DryRun, LineMode, Lint, Plan, Report, Run, Sessions, Wizard},
    inputs::Site,
    usage::Usage,
};
use crate::pty::Result;

const ANSWERS: &str = include_str!("../../../assets/practice/corrupt-log.answers.yaml");

#[derive(Debug, Clone, Copy, PartialEq)]
enum Interface {
    Lint,
    Plan,
    Doctor,
    DryRun,
    Run,
    /// Of the session of `Run`.
    Report,
    Sessions,
    LineMode,
    Wizard,
}

struct Feature {
    name: &'static str,
    sizes: &'static [usize],
    interfaces: &'static [Interface],
    prepare: fn(&mut Site<'_>, usize) -> Result<()>,
}

const fn feature(
    name: &'static str,
    sizes: &'static [usize],
    interfaces: &'static [Interface],
    prepare: fn(&mut Site<'_>, usize) -> Result<()>,
) -> Feature {
    Feature {
        name,
        sizes,
        interfaces,
        prepare,
    }
}

/// The wizard waits half a second for each answer, so it gets only the inputs with few questions.
const FEATURES: [Feature; 11] = [
    feature(
        "steps by hand",
        &[100, 1_000],
        &[Lint, Plan, DryRun, Run, Report, LineMode],
        inputs::steps_by_hand,
    ),
    feature(
        "changes on three hosts",
        &[20, 200],
        &[Lint, Plan, DryRun, Run, Report, LineMode, Wizard],
        inputs::changes,
    ),
    feature(
        "hosts of a roll",
        &[5, 50],
        &[DryRun, Run, Report, LineMode, Wizard],
        inputs::short_roll,
    ),
    feature(
        "hosts of a long roll",
        &[80, 800],
        &[Plan],
        inputs::long_roll,
    ),
    feature(
        "hosts of one step",
        &[500, 5_000],
        &[Plan],
        inputs::wide_step,
    ),
    feature(
        "lines of output",
        &[100_000, 1_000_000],
        &[Run, Report, LineMode, Wizard],
        inputs::output,
    ),
    feature(
        "tasks of a small Aurora",
        &[44, 440],
        &[DryRun],
        inputs::aurora,
    ),
    feature(
        "tasks of Aurora",
        &[1_000, 10_000],
        &[Lint, Plan, Doctor, DryRun, Run, Report, LineMode, Wizard],
        inputs::aurora,
    ),
    feature(
        "members of etcd",
        &[3],
        &[Lint, Run, Report, LineMode, Wizard],
        inputs::etcd,
    ),
    feature(
        "members of a running etcd",
        &[3],
        &[Plan, Doctor, DryRun],
        inputs::running_etcd,
    ),
    feature("sessions", &[10, 100], &[Sessions], inputs::sessions),
];

/// A program to measure.
pub struct Build {
    path: String,
    /// Its answers for Aurora.
    answers: String,
}

pub fn run(peers: &[String]) -> Result<()> {
    let mut builds = vec![Build {
        path: crate::binary().to_owned(),
        answers: ANSWERS.to_owned(),
    }];
    for pair in peers.chunks(2) {
        let [path, answers] = pair else {
            return Err("name each other build with its answers file".into());
        };
        builds.push(Build {
            path: path.clone(),
            answers: fs::read_to_string(answers)?,
        });
    }
    let seed = env::var("FIRSTLIGHT_BENCH_SEED").map_or(Ok(1), |text| text.parse())?;
    let only = env::var("FIRSTLIGHT_BENCH_ONLY").unwrap_or_default();
    for feature in &FEATURES {
        let label = |interface: Interface| format!("{}: {interface:?}", feature.name);
        let mut interfaces = feature.interfaces.to_vec();
        interfaces.retain(|one| only.split(',').any(|text| label(*one).contains(text)));
        if interfaces.is_empty() {
            continue;
        }
        for (number, build) in builds.iter().enumerate() {
            let sizes = feature.sizes.iter();
            let by_size = sizes.map(|size| measure(feature, *size, &interfaces, build, seed));
            let by_size = by_size.collect::<Result<Vec<_>>>()?;
            for (at, interface) in interfaces.iter().enumerate() {
                let row: Vec<_> = by_size.iter().filter_map(|all| all.get(at)).collect();
                println!(
                    "{:36} build {number} {}",
                    label(*interface),
                    describe(feature.sizes, &row)
                );
            }
        }
    }
    Ok(())
}

fn measure(
    feature: &Feature,
    size: usize,
    interfaces: &[Interface],
    build: &Build,
    seed: u64,
) -> Result<Vec<Usage>> {
    let new_site = || -> Result<Site<'_>> {
        let mut site = Site::new(build, seed)?;
        (feature.prepare)(&mut site, size)?;
        Ok(site)
    };
    let (mut site, mut has_session, mut all) = (new_site()?, false, Vec::new());
    for &interface in interfaces {
        let opens_session = matches!(interface, Run | LineMode | Wizard);
        if opens_session && has_session {
            drop(site);
            site = new_site()?;
        } else if interface == Report && !has_session {
            usage::of(&site, Run)?;
        }
        has_session |= opens_session || interface == Report;
        all.push(usage::of(&site, interface)?);
    }
    Ok(all)
}

fn describe(sizes: &[usize], row: &[&Usage]) -> String {
    let cells = sizes.iter().zip(row);
    let cells = cells.map(|(size, usage)| {
        format!(
            "| {size:>7}: {:6.2} s {:4} MB ",
            usage.seconds, usage.megabytes
        )
    });
    let growth = match row {
        // `time` counts in hundredths of a second.
        [usual, large] => format!("| growth {:.1}", large.seconds / usual.seconds.max(0.01)),
        _ => String::new(),
    };
    cells.collect::<String>() + &growth
}
