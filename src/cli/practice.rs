//! `practice`: a cluster of real processes to practise on.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use anyhow::Result;
use clap::Parser as _;

use super::args::print_usage;
use crate::{
    aurora_commands::practice as default_cluster,
    drills,
    practice_clusters::scripted::{self, PracticeSystem, SystemArgs, system_dir},
    systems::{DRILLS, PRACTICE, ScriptedPractice},
};
use driver::{exit::Exit, plain::terminal as plain};

pub use default_cluster::PracticeArgs;

/// Options that `practice DIR` has, too, and that have no value.
const OWN_SYSTEM_OPTIONS: [&str; 6] = [
    "--list",
    "--learn",
    "--headless",
    "--json",
    "--verbose",
    "--fresh",
];
/// The end of the help of `practice`.
pub const OWN_SYSTEM_HELP: &str = "\
Your own procedure:
  firstlight new --practice DIR    create a practice system in a directory
  firstlight practice DIR --list   list its damages
  firstlight practice DIR          start it, and recover it
  firstlight practice DIR --abort-everywhere
                                   test the abort after each changing step";

#[derive(clap::Subcommand)]
pub enum PracticeCommand {
    #[command(flatten)]
    Scripted(ScriptedPractice),
    #[command(flatten)]
    Default(default_cluster::ClusterCommand),
    /// The directory of the user's own practice system, and its options.
    #[command(external_subcommand)]
    Own(Vec<OsString>),
}

/// Returns the exit code.
pub fn run(args: PracticeArgs, command: Option<PracticeCommand>) -> Result<i32> {
    match command {
        None => {
            if args.learn {
                driver::run::learn()?;
            }
            default_cluster::run(args, None, &DRILLS)
        }
        Some(PracticeCommand::Default(command)) => {
            default_cluster::run(args, Some(command), &DRILLS)
        }
        Some(PracticeCommand::Scripted(command)) => {
            let (system, own) = command.parts();
            args.allow_only(
                &[],
                &format!("; write the options of `{}` after it", system.name()),
            )?;
            Ok(run_scripted(&system, own)? as i32)
        }
        Some(PracticeCommand::Own(mut words)) => {
            args.allow_only(
                &OWN_SYSTEM_OPTIONS,
                "; write the options of a directory after it",
            )?;
            words.extend(args.given_options().map(OsString::from));
            Ok(run_own(&words)? as i32)
        }
    }
}

fn run_scripted(system: &PracticeSystem, args: &SystemArgs) -> Result<Exit> {
    scripted::run(system, args, &PRACTICE, |session, drive| {
        drills::resume(session, &DRILLS, drive)
    })
}

/// Practise your own procedure on your own practice system.
#[derive(clap::Parser)]
#[command(name = "firstlight practice", term_width = 80, after_help = include_str!("../../assets/help/own-practice.txt"))]
struct OwnSystemArgs {
    /// The directory of the practice system. `firstlight manual runbooks rehearse` explains it.
    #[arg(value_name = "DIR")]
    system: PathBuf,
    #[command(flatten)]
    args: SystemArgs,
    /// Ask line by line instead of on the whole screen.
    #[arg(long)]
    plain: bool,
}

/// Runs `practice DIR`, of which clap knows only the words.
fn run_own(words: &[OsString]) -> Result<Exit> {
    if let Some(word) = words.first()
        && !Path::new(word).is_dir()
        && !word.as_encoded_bytes().starts_with(b"-")
    {
        let word = word.to_string_lossy();
        return Err(Exit::Usage.error(format!(
            "`practice` has no subcommand {word}, and there is no directory with this name. `firstlight practice --help` lists the \
             subcommands"
        )));
    }
    let program = OsString::from("firstlight practice");
    match OwnSystemArgs::try_parse_from([program].iter().chain(words)) {
        Ok(own) => {
            if own.plain {
                plain::set_requested(true);
            }
            run_scripted(&PracticeSystem::Own(system_dir(&own.system)?), &own.args)
        }
        Err(error) => Ok(print_usage(&error)),
    }
}
