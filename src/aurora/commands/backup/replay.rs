//! `backup replay`: writes a new backup from an old one and the log's later transactions.

use std::{
    fs::{self, File},
    io::{Read as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
};

use anyhow::Context as _;

use super::{
    impact::{Addresses, MASTER_TIMEOUT},
    open, verdict,
};
use crate::aurora_commands::log_directories::LogDirectories;
use aurora::{
    impact::{BackupSide, LiveSide, MasterAnswer, assess},
    replay::{LogPayloads, ReplayOptions, Until, amend, rewind},
};
use aurora_kinds::client::mesos::fetch_first_state;
use driver::{
    exit::{Exit, bad_input},
    output::{print, print_json},
    page::TextPage,
};
use logs::replog::{MemoryDir, ReadError, Reading, ReplicaSource, files_with_wal};

#[derive(clap::Args)]
pub struct ReplayArgs {
    /// The backup.
    file: String,
    /// A copy of a replica's log directory. Repeat it for each replica. Without it, tasks can only be adopted. The
    /// copy in a session's evidence works, too.
    #[arg(long, value_name = "DIR", required_unless_present = "adopt")]
    log: Vec<String>,
    /// The quorum (`-native_log_quorum_size`). Without it, the majority of the directories, and at least 2.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1000))]
    quorum: Option<u16>,
    /// The new backup. It must not exist.
    #[arg(long, value_name = "NEW")]
    to: String,
    /// Apply nothing after this position of the log, or after this time, such as 2026-03-01T04:05:00Z.
    #[arg(long, value_name = "POSITION|TIME", value_parser = parse_until)]
    until: Option<Until>,
    /// Write the state just before this position. It comes from the log alone, so the backup may be newer.
    #[arg(long, value_name = "POSITION", conflicts_with_all = ["until", "adopt"])]
    before: Option<u64>,
    /// Ask this cluster's Mesos master which tasks run: its name, or the path of its inventory.
    #[arg(long, group = "live")]
    cluster: Option<String>,
    /// Ask this Mesos master which tasks run.
    #[arg(long, value_name = "URL", group = "live")]
    master: Option<String>,
    /// Keep the running tasks of this job that no log knows. They may get an outdated configuration. Can be repeated.
    #[arg(long, value_name = "ROLE/ENV/JOB", requires = "live")]
    adopt: Vec<String>,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

fn parse_until(text: &str) -> Result<Until, &'static str> {
    let time = || {
        text.parse()
            .map(|at: jiff::Timestamp| Until::TimeMs(at.as_millisecond()))
    };
    text.parse()
        .map(Until::Position)
        .or_else(|_| time())
        .map_err(|_| "write a position, or a time with its zone, such as 2026-03-01T04:05:00Z")
}

pub(super) fn replay(args: &ReplayArgs) -> anyhow::Result<Exit> {
    if args.file == "-" {
        return Err(bad_input(
            "a replay cannot read standard input: name the backup file",
        ));
    }
    if Path::new(&args.to).symlink_metadata().is_ok() {
        return Err(bad_input(format!(
            "{} already exists: choose another name after --to. Nothing was written",
            args.to
        )));
    }
    let checked = open::read_until_fault(&args.file).for_staging();
    verdict::ensure_opened(&checked)?;
    if let Some(problem) = checked.problems.first() {
        return Err(verdict::exit_code(checked.verdict).error(format!(
            "{}: {}. Nothing was written",
            args.file, problem.message
        )));
    }
    let mut backup = Vec::new();
    open::open_or_exit(&args.file)?.read_to_end(&mut backup)?;
    let (log, live) = (read_logs(&args.log, args.quorum)?, ask_master(args)?);
    let master = match &live {
        Some(LiveSide {
            master: MasterAnswer::Answered(state),
            ..
        }) => Some(state),
        _ => None,
    };
    let (amended, report) = match args.before.zip(log.first()) {
        Some((position, log)) if position > log.end => {
            return Err(bad_input(format!(
                "the log ends at position {}: correct --before. Nothing was written",
                log.end
            )));
        }
        Some((position, log)) => rewind(&backup, log, position, master),
        None => amend(
            &backup,
            &log,
            &ReplayOptions {
                until: args.until,
                master,
                adopt: &args.adopt,
            },
        ),
    }
    .map_err(|error| {
        Exit::UnusableBackup.error(format!(
            "{error}. Nothing was written; you can still restore a backup as it is"
        ))
    })?;
    write_new(&args.to, &amended).with_context(|| format!("writing {}", args.to))?;
    if args.json {
        print_json(&report)?;
        return Ok(Exit::Done);
    }
    let mut page = TextPage::default();
    page.line(&format!(
        "{}: written, with the state of {}",
        args.to,
        text::words::utc_time(report.timestamp_ms)
    ));
    report
        .describe()
        .iter()
        .for_each(|(label, text)| page.field(label, text));
    match &live {
        Some(live) => {
            for (label, bytes) in [("old backup", &backup), ("new backup", &amended)] {
                page.field(
                    label,
                    &assess(&BackupSide::read(bytes.as_slice())?, live).describe_kills(),
                );
            }
        }
        None => page.field(
            "kills",
            "unknown. With --cluster or --master, the repairs use the running tasks, too",
        ),
    }
    page.paragraph("To restore it, name it with `firstlight start --backup`. Or copy it into a scheduler's backup directory, readable for its user, with a name that begins with scheduler-backup-.");
    print(page.text())?;
    Ok(Exit::Done)
}

fn read_logs(dirs: &[String], quorum: Option<u16>) -> anyhow::Result<Vec<LogPayloads>> {
    if dirs.is_empty() {
        return Ok(Vec::new());
    }
    let (saved, dirs): (Vec<_>, Vec<_>) = dirs
        .iter()
        .cloned()
        .partition(|name| is_saved_log(Path::new(name)));
    let mut copies = Vec::new();
    for name in &saved {
        let wal = fs::read(name).with_context(|| format!("reading {name}"))?;
        let files = files_with_wal(wal)
            .into_iter()
            .map(|(file, bytes)| (file.to_owned(), bytes));
        copies.push(MemoryDir::new(name, files.collect()));
    }
    if let Some(dir) = dirs.iter().find(|dir| Path::new(dir).is_file()) {
        return Err(bad_input(format!(
            "{dir} is no directory. Correct the name, or leave it out. Nothing was written"
        )));
    }
    let replicas = LogDirectories::open(&dirs)?;
    let mut inputs = replicas.inputs();
    inputs.extend(
        saved
            .iter()
            .zip(&copies)
            .map(|(name, copy)| ReplicaSource::new(name, copy)),
    );
    let read = Reading::read(&inputs, quorum.map(usize::from)).and_then(|mut reading| {
        let histories = reading.payloads()?;
        if histories.is_empty() {
            Err(ReadError::NoEntries)
        } else {
            Ok(histories)
        }
    });
    read.map_err(|error| {
        Exit::Unreadable.error(format!(
            "{error}. --log needs the directory with the file CURRENT. Nothing was written"
        ))
    })
}

fn is_saved_log(path: &Path) -> bool {
    path.is_file() && path.extension().is_some_and(|end| end == "bin")
}

fn ask_master(args: &ReplayArgs) -> anyhow::Result<Option<LiveSide>> {
    let addresses = Addresses::of_cluster(args.cluster.as_deref())?;
    let Some(url) = args.master.as_ref().or(addresses.master.as_ref()) else {
        return match &args.cluster {
            Some(name) => Err(bad_input(format!(
                "the master of {name} is unknown: name it with --master instead"
            ))),
            None => Ok(None),
        };
    };
    let state = driver::runtime()?.block_on(fetch_first_state(url, &addresses.api, MASTER_TIMEOUT));
    let state = state.map_err(|why| {
        Exit::Unknown.error(format!(
            "{why}. Nothing was written. Without --cluster and --master, the replay needs no master"
        ))
    })?;
    Ok(Some(LiveSide {
        at_ms: Some(open::now_ms()),
        ..LiveSide::from_master(state)
    }))
}

/// A backup has the configurations of all jobs, so only its owner may read it.
fn write_new(path: &str, bytes: &[u8]) -> std::io::Result<()> {
    let mut file = File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)?;
    file.write_all(bytes)
        .and_then(|()| file.sync_all())
        .inspect_err(|_| drop(fs::remove_file(path)))
}
