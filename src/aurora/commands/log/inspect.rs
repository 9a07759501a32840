//! `log inspect`: shows what a replica would find in a directory, and what it would silently lose.

use std::{collections::BTreeMap, ffi::OsString, path::Path};

use clap::{Args, ValueEnum};

use super::{
    inspect_report::{InspectOptions, build_report},
    inspect_text,
};
use driver::{
    exit::{Exit, bad_input},
    output::{print, print_json},
};
use logs::replog::{
    LevelDbVersion,
    verdict::{TriageAnswer, TriageAnswers},
};

/// Logs with fewer bytes have no state.
const STATE_BYTES_MIN: u64 = 4 << 10;
/// Larger files are compared by name and size only.
const COMPARED_BYTES_MAX: u64 = 4 << 20;

#[derive(Debug, Args)]
pub struct InspectArgs {
    /// The replicas' directories (`-native_log_file_path`), or copies of them.
    #[arg(required = true, value_name = "DIR")]
    dirs: Vec<String>,
    /// Print JSON; `firstlight schema log` prints its schema.
    #[arg(long)]
    json: bool,
    /// Print every finding, not only the first ones.
    #[arg(long, conflicts_with = "json")]
    all: bool,
    /// The quorum (`-native_log_quorum_size`). Without it, the majority of the directories.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    quorum: Option<u32>,
    /// Count equal logs as replicas of different hosts, because one log was copied to several hosts.
    #[arg(long)]
    alike: bool,
    /// The scheduler's user, by name or number: reports files that it may not read or write.
    #[arg(long)]
    user: Option<String>,
    /// The version of LevelDB that opens the log. Versions differ in what they silently drop.
    #[arg(long, value_enum, default_value_t = LevelDbArg::Bundled)]
    leveldb: LevelDbArg,
    /// The log file of a scheduler, as for `log scan`: it shows who leads. Repeat the option for each host.
    #[arg(long, value_name = "[HOST=]FILE")]
    logs: Vec<String>,
    /// The time zone of those log files if they do not name one, as `Europe/Berlin` or `+02:00`. Without it, this
    /// machine's.
    #[arg(long, requires = "logs")]
    zone: Option<String>,
    /// Your own answer: does the leader keep changing?
    #[arg(long, value_enum, default_value_t = AnswerArg::Unsure)]
    failing_over: AnswerArg,
    /// Your own answer: do the logs show unusual replica messages?
    #[arg(long, value_enum, default_value_t = AnswerArg::Unsure)]
    unusual_messages: AnswerArg,
    /// Your own answer: is the log missing or corrupt on any replica?
    #[arg(long, value_enum, default_value_t = AnswerArg::Unsure)]
    log_corrupt: AnswerArg,
}

/// The LevelDB that Mesos was built with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum LevelDbArg {
    /// Mesos up to 1.2.
    #[value(name = "1.4")]
    Old,
    /// Mesos since 1.3.
    #[value(name = "1.19")]
    Bundled,
    /// The library of a distribution, with snappy.
    #[value(name = "1.23")]
    Distribution,
}

impl LevelDbArg {
    pub fn version(self) -> LevelDbVersion {
        match self {
            Self::Old => LevelDbVersion::Leveldb14,
            Self::Bundled => LevelDbVersion::Leveldb119,
            Self::Distribution => LevelDbVersion::Leveldb123,
        }
    }

    pub fn description(self) -> &'static str {
        match self {
            Self::Old => "1.4, bundled with Mesos up to 1.2",
            Self::Bundled => "1.19, bundled with Mesos since 1.3",
            Self::Distribution => "1.23 with snappy, of a distribution",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum AnswerArg {
    Yes,
    No,
    Unsure,
}

impl From<AnswerArg> for TriageAnswer {
    fn from(word: AnswerArg) -> Self {
        match word {
            AnswerArg::Yes => Self::Yes,
            AnswerArg::No => Self::No,
            AnswerArg::Unsure => Self::Unsure,
        }
    }
}

/// Prints each directory and, for several, the verdict.
pub(super) fn inspect(args: &InspectArgs) -> anyhow::Result<Exit> {
    let dirs: Vec<String> = args.dirs.iter().map(|dir| trim_end_slashes(dir)).collect();
    if let Some((first, second)) = find_duplicate_directory(&dirs) {
        let why =
            format!("{first} and {second} are the same directory: name each replica only once");
        return Err(bad_input(why));
    }
    if dirs.len() > 1 && !dirs.iter().any(|dir| Path::new(dir).exists()) {
        let why = "none of these directories exists. Check the paths (-native_log_file_path) and the host";
        return Err(Exit::Unreadable.error(why));
    }
    let copies = if args.alike {
        Vec::new()
    } else {
        find_equal_directories(&dirs)
    };
    for file in dirs.iter().filter(|dir| Path::new(dir).is_file()) {
        tell!(
            "firstlight: {file} is a file, but a replica's log is a directory. Unpack an archive first"
        );
    }
    let logs = super::scan::summarize_logs(&args.logs, args.zone.as_deref())?;
    let inspected = build_report(&InspectOptions {
        logs: &logs,
        dirs: &dirs,
        copies: &copies,
        quorum: args.quorum,
        user: args.user.as_deref(),
        library: args.leveldb,
        answers: TriageAnswers {
            failing_over: args.failing_over.into(),
            unusual_messages: args.unusual_messages.into(),
            log_corrupt: args.log_corrupt.into(),
        },
    });
    if args.json {
        print_json(&inspected)?;
    } else {
        print(&inspect_text::page(&inspected, args.all))?;
    }
    Ok(inspected.exit())
}

/// Finds two names for one directory.
fn find_duplicate_directory(dirs: &[String]) -> Option<(&str, &str)> {
    let mut by_real_path = BTreeMap::new();
    dirs.iter().map(String::as_str).find_map(|dir| {
        let real = std::fs::canonicalize(dir).ok()?;
        Some((by_real_path.insert(real, dir)?, dir))
    })
}

/// LevelDB's text files and its lock, which are not part of the log.
const IGNORED_FILES: [&str; 3] = ["LOG", "LOG.old", "LOCK"];

/// Returns pairs of equal directories. Empty logs do not count, because they are always equal.
fn find_equal_directories(dirs: &[String]) -> Vec<(&str, &str)> {
    let logs: Vec<_> = dirs
        .iter()
        .filter_map(|dir| Some((dir.as_str(), file_sizes(dir)?)))
        .filter(|(_, files)| files.values().sum::<u64>() > STATE_BYTES_MIN)
        .collect();
    let mut pairs = Vec::new();
    for (index, (first, files)) in logs.iter().enumerate() {
        for (second, theirs) in logs.iter().skip(index + 1) {
            if files == theirs && have_same_contents(first, second, files) {
                pairs.push((*first, *second));
            }
        }
    }
    pairs
}

/// Returns the files of a log with their sizes.
fn file_sizes(dir: &str) -> Option<BTreeMap<OsString, u64>> {
    let mut files = BTreeMap::new();
    for entry in std::fs::read_dir(dir).ok()?.flatten() {
        let name = entry.file_name();
        if let Ok(metadata) = entry.metadata()
            && metadata.is_file()
            && metadata.len() > 0
            && !IGNORED_FILES.iter().any(|ignored| name == *ignored)
        {
            files.insert(name, metadata.len());
        }
    }
    Some(files)
}

/// Compares the contents of the smaller files.
fn have_same_contents(first: &str, second: &str, files: &BTreeMap<OsString, u64>) -> bool {
    files
        .iter()
        .filter(|(_, bytes)| **bytes <= COMPARED_BYTES_MAX)
        .all(|(name, _)| {
            let [first, second] =
                [first, second].map(|dir| std::fs::read(Path::new(dir).join(name)).ok());
            first == second
        })
}

/// Removes slashes at the end, as Mesos does.
pub(super) fn trim_end_slashes(dir: &str) -> String {
    let cut = dir.trim_end_matches('/');
    if cut.is_empty() { dir } else { cut }.to_owned()
}
