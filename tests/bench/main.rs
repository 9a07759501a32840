//! Benchmarks, each compared with a baseline in the same run. Run one with `cargo bench NAME`, or
//! all with `cargo bench`.
//!
//! Each prints one line per figure, and exits with 1 if a figure misses a target that does not
//! depend on the machine.
//! `picture` measures nothing: it draws `assets/screen.svg`.

mod backup;
mod copy;
mod etcd;
mod impact;
mod interfaces;
mod journal;
mod logscan;
mod made;
mod outage;
mod picture;
mod pty;
mod recovery;
mod replay;
mod replog;
mod restarts;
#[expect(dead_code, reason = "made for tests, which use all of it")]
#[path = "../it/hosts/ssh/rig.rs"]
mod rig;
#[expect(dead_code, reason = "made for tests, which use all of it")]
#[path = "../it/screen.rs"]
mod screen;
mod ssh;
mod table;
mod verify;
mod wizard;

use std::{
    env,
    error::Error,
    process::{Command, ExitCode},
};

// Links the kinds that runbooks use.
use firstlight as _;

/// The names of all benchmarks.
const ALL: [&str; 16] = [
    "backup",
    "copy",
    "etcd",
    "impact",
    "interfaces",
    "journal",
    "logscan",
    "outage",
    "recovery",
    "replay",
    "replog",
    "restarts",
    "ssh",
    "table",
    "verify",
    "wizard",
];

fn main() -> ExitCode {
    // Cargo adds an option of its own.
    let words: Vec<String> = env::args()
        .skip(1)
        .filter(|word| word != "--bench")
        .collect();
    match measure(&words) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn measure(words: &[String]) -> Result<(), Box<dyn Error>> {
    let Some((name, rest)) = words.split_first() else {
        return all();
    };
    match name.as_str() {
        "backup" => backup::run(rest),
        "copy" => copy::run(),
        "etcd" => etcd::run(),
        "impact" => impact::run(rest),
        "interfaces" => interfaces::run(rest),
        "journal" => journal::run(),
        "logscan" => logscan::run(),
        "outage" => outage::run(rest),
        "picture" => picture::run(),
        "recovery" => recovery::run(rest),
        "replay" => replay::run(),
        "replog" => replog::run(rest),
        "restarts" => restarts::run(rest),
        "ssh" => {
            ssh::run(rest);
            Ok(())
        }
        "table" => table::run(),
        "verify" => verify::run(),
        "wizard" => wizard::run(),
        _ => Err(format!(
            "there is no bench {name}; there are {} and picture",
            ALL.join(", ")
        )
        .into()),
    }
}

/// Runs each benchmark in its own process, because peak memory is measured too.
fn all() -> Result<(), Box<dyn Error>> {
    let mut missed = Vec::new();
    for name in ALL {
        println!("== {name}");
        if !Command::new(env::current_exe()?)
            .arg(name)
            .status()?
            .success()
        {
            missed.push(name);
        }
    }
    if missed.is_empty() {
        Ok(())
    } else {
        Err(format!("not met: {}", missed.join(", ")).into())
    }
}

/// The program, for the helpers that are shared with the tests.
fn binary() -> &'static str {
    env!("CARGO_BIN_EXE_firstlight")
}
