//! Reads the log of a host from where the inventory says: a file with its rotated and compressed files, a
//! directory, or `journal:UNIT` for a unit of the journal. Also finds the time zone.
//!
//! Damaged or too many rotated files, compression bombs and very long journals do not break it; the result says
//! what was omitted. Links to directories within a directory are not followed, and pipes are not read.

use std::{collections::BTreeSet, sync::Mutex, time::Duration};

use jiff::tz::TimeZone;
use tokio::io::AsyncReadExt as _;

use actions::{
    inventory_values::{JOURNAL_PREFIX, NO_LOG_FILE, ZONE_VAR},
    prelude::*,
};
use hosts::{
    Host, HostError, OutputSink, PathKind, ProgramEnd, Run, RunResult, Stat, StopSignal, TreeEntry,
    lock,
};
use logs::logscan::{
    JOURNAL_ARGS, LogUnpacker, RotationAge, glog_info_name, may_be_log, parse_rotated_name,
    strip_compression_suffix,
};
use runbook::inventory::Inventory;
use session::Stream;

/// Maximum number of names in a log directory.
const NAMES_MAX: usize = 100_000;
/// Maximum number of files per source; log rotation usually keeps a few.
const FILES_MAX: usize = 200;
/// Maximum size of a source's files; a busy scheduler writes about that much in a week.
const BYTES_MAX: u64 = 8 << 30;
/// Approximate compression ratio of logs.
const COMPRESSION_RATIO: u64 = 10;
/// Number of newest journal entries to read: more than a scheduler writes in a day, about 200 MB of output.
const ENTRIES_MAX: usize = 200_000;
/// Number of entries to read if only the end is needed; a start with its flags has about 300.
pub(super) const TAIL_ENTRIES_MAX: usize = 20_000;
/// Size of one read.
const READ_BYTES: usize = 256 * 1024;
/// The output of `journalctl` if there are no entries.
const NO_ENTRIES: &[u8] = b"-- No entries --";

/// One place to read from.
pub(crate) enum LogSource {
    /// A file, or a link to one.
    File { path: String, stat: Stat },
    /// The journal of a unit.
    Journal(String),
}

impl LogSource {
    pub(crate) fn written_ms(&self) -> Option<i64> {
        match self {
            // The time of a link does not tell when the log was written.
            Self::File { stat, .. } if stat.kind == PathKind::File => Some(stat.modified_ms),
            Self::File { .. } | Self::Journal(_) => None,
        }
    }

    pub(crate) fn name(&self) -> String {
        match self {
            Self::File { path, .. } => path.clone(),
            Self::Journal(unit) => format!("{JOURNAL_PREFIX}{unit}"),
        }
    }
}

/// The sources to read, oldest first, and a description of what is omitted.
pub(crate) struct LogSources {
    pub sources: Vec<LogSource>,
    pub notes: Vec<String>,
}

/// Finds the sources of a configured name.
pub(crate) async fn find_sources(host: &dyn Host, log_name: &str) -> Result<LogSources, String> {
    require_log(log_name)?;
    if let Some(unit) = log_name.strip_prefix(JOURNAL_PREFIX) {
        return Ok(LogSources {
            sources: vec![LogSource::Journal(unit.to_owned())],
            notes: Vec::new(),
        });
    }
    let metadata = host.stat(log_name).await?;
    match metadata.as_ref().map(|stat| stat.kind) {
        Some(PathKind::Directory) => return sources_in_directory(host, log_name).await,
        Some(PathKind::Other) => {
            return Err(format!("{log_name} is neither a file nor a directory"));
        }
        Some(PathKind::Link) if host.list(log_name, NAMES_MAX).await.is_ok() => {
            return sources_in_directory(host, log_name).await;
        }
        Some(PathKind::File | PathKind::Link) | None => {}
    }
    let (directory, name) = log_name
        .rsplit_once('/')
        .ok_or_else(|| format!("{log_name} is not an absolute path"))?;
    let directory = if directory.is_empty() { "/" } else { directory };
    let mut entries = host.list(directory, NAMES_MAX).await?;
    // Files with other names may be copies that somebody made.
    entries.retain(|entry| {
        let (set, age) = parse_rotated_name(&entry.name);
        entry.name == name || set == name && age != RotationAge::Copy
    });
    let sources = select_files(directory, entries);
    // A missing file must be reported.
    if sources.sources.is_empty() {
        Err(HostError::NotFound(log_name.to_owned()).to_string())
    } else {
        Ok(sources)
    }
}

fn require_log(log_name: &str) -> Result<(), String> {
    if log_name == NO_LOG_FILE {
        return Err("the inventory names no log file".to_owned());
    }
    Ok(())
}

async fn sources_in_directory(host: &dyn Host, directory: &str) -> Result<LogSources, String> {
    let mut entries = host.list(directory, NAMES_MAX).await?;
    entries.retain(|entry| may_be_log(&entry.name));
    let sources = select_files(directory.trim_end_matches('/'), entries);
    if sources.sources.is_empty() {
        Err(format!("{directory} contains no files"))
    } else {
        Ok(sources)
    }
}

/// Selects the files and sorts each set by age. If there are too many, the oldest are omitted.
fn select_files(directory: &str, entries: Vec<TreeEntry>) -> LogSources {
    let sets: BTreeSet<String> = entries
        .iter()
        .map(|entry| parse_rotated_name(&entry.name).0)
        .collect();
    let mut files: Vec<TreeEntry> = entries
        .into_iter()
        .filter(|entry| {
            glog_info_name(&entry.name).is_none_or(|complete| !sets.contains(&complete))
        })
        .filter(|entry| matches!(entry.stat.kind, PathKind::File | PathKind::Link))
        .collect();
    files.sort_by_cached_key(|entry| parse_rotated_name(&entry.name));
    let mut newest: Vec<&TreeEntry> = files.iter().collect();
    newest.sort_by_key(|entry| std::cmp::Reverse(entry.stat.modified_ms));
    let mut bytes: u64 = 0;
    let kept = newest
        .iter()
        .enumerate()
        .take_while(|(index, entry)| {
            let ratio = if strip_compression_suffix(&entry.name).is_some() {
                COMPRESSION_RATIO
            } else {
                1
            };
            bytes = bytes.saturating_add(entry.stat.len.saturating_mul(ratio));
            *index == 0 || *index < FILES_MAX && bytes <= BYTES_MAX
        })
        .count();
    let oldest = newest.get(kept..).unwrap_or_default();
    let mut notes = Vec::new();
    if !oldest.is_empty() {
        notes.push(format!(
            "{} older logs were not read: there are more than {FILES_MAX} or {BYTES_MAX} bytes",
            oldest.len()
        ));
    }
    let sources = files
        .iter()
        .filter(|entry| oldest.iter().all(|old| old.name != entry.name))
        .map(|entry| LogSource::File {
            path: format!("{directory}/{}", entry.name).replace("//", "/"),
            stat: entry.stat.clone(),
        })
        .collect();
    LogSources { sources, notes }
}

/// Passes all bytes of a source to `consume`. Returns a note about what was not read.
pub(crate) async fn read(
    context: &Context<'_>,
    source: &LogSource,
    since_ms: Option<i64>,
    consume: &mut (dyn FnMut(&[u8]) + Send),
) -> Result<Option<String>, String> {
    let note = match source {
        LogSource::File { path, .. } => read_file(context, path, consume).await?,
        LogSource::Journal(unit) => read_journal(context, unit, since_ms, consume).await?,
    };
    Ok(note.map(|note| format!("{}: {note}", source.name())))
}

async fn read_journal(
    context: &Context<'_>,
    unit: &str,
    since_ms: Option<i64>,
    consume: &mut (dyn FnMut(&[u8]) + Send),
) -> Result<Option<String>, String> {
    let mut argv = journalctl_argv(unit, ENTRIES_MAX);
    argv.extend(since_ms.map(|ms| format!("--since=@{}", ms.div_euclid(1000))));
    let mut lines = 0;
    let ran = stream_stdout(
        &*context.host,
        argv,
        context.time_left(),
        &context.stop,
        &mut |bytes: &[u8]| {
            lines += memchr::memchr_iter(b'\n', bytes).count();
            consume(bytes);
        },
    )
    .await?;
    let cut =
        (lines >= ENTRIES_MAX).then(|| format!("only the newest {ENTRIES_MAX} entries were read"));
    // It prints this hint if the user may not see all entries.
    let hint = clean::lines(&ran.stderr, 1)
        .into_iter()
        .next()
        .filter(|line| !line.is_blank())
        .map(|line| line.to_string());
    let notes: Vec<String> = cut.into_iter().chain(hint).collect();
    Ok((!notes.is_empty()).then(|| notes.join("; ")))
}

async fn read_file(
    context: &Context<'_>,
    path: &str,
    consume: &mut (dyn FnMut(&[u8]) + Send),
) -> Result<Option<String>, String> {
    let host = &*context.host;
    let mut reader = host.reader(path).await?;
    let mut bytes = vec![0; READ_BYTES];
    let mut unpack = LogUnpacker::default();
    loop {
        let count = reader
            .read(&mut bytes)
            .await
            .map_err(|error| format!("read {path}: {error}"))?;
        if count == 0 || !unpack.feed(bytes.get(..count).unwrap_or_default(), consume) {
            break;
        }
    }
    drop(reader);
    let len = host
        .stat(path)
        .await
        .ok()
        .flatten()
        .map_or(0, |stat| stat.len);
    let Some(program) = unpack.external_unpacker(len) else {
        return Ok(unpack.finish(consume));
    };
    let mut unpacked_bytes = 0;
    let ran = stream_stdout(
        host,
        program.argv(path),
        context.time_left(),
        &context.stop,
        &mut |bytes: &[u8]| {
            unpacked_bytes += bytes.len() as u64;
            consume(bytes);
        },
    )
    .await?;
    Ok(program.finish(unpacked_bytes, &ran.stderr))
}

/// Returns the last bytes of the newest log; for a journal only the messages.
pub(crate) async fn read_tail(
    host: &dyn Host,
    log_name: &str,
    bytes: u64,
    timeout: Duration,
) -> Result<Vec<u8>, String> {
    require_log(log_name)?;
    if let Some(unit) = log_name.strip_prefix(JOURNAL_PREFIX) {
        let mut argv = journalctl_argv(unit, TAIL_ENTRIES_MAX);
        argv.push("--output=cat".to_owned());
        return end_of_stdout(host, argv, bytes, timeout).await;
    }
    let metadata = host.stat(log_name).await?;
    if metadata.is_some_and(|stat| stat.kind == PathKind::Directory) {
        let newest = sources_in_directory(host, log_name)
            .await?
            .sources
            .into_iter()
            .rev()
            .max_by_key(LogSource::written_ms);
        let newest = newest.map_or_default(|source| source.name());
        return Ok(host.read_tail(&newest, bytes).await?);
    }
    Ok(host.read_tail(log_name, bytes).await?)
}

/// Returns the last bytes that a program prints.
pub(super) async fn end_of_stdout(
    host: &dyn Host,
    argv: Vec<String>,
    bytes: u64,
    timeout: Duration,
) -> Result<Vec<u8>, String> {
    let limit = usize::try_from(bytes).unwrap_or(usize::MAX);
    let mut tail = Vec::new();
    stream_stdout(
        host,
        argv,
        timeout,
        &StopSignal::never(),
        &mut |bytes: &[u8]| {
            tail.extend_from_slice(bytes);
            if tail.len() / 2 > limit {
                tail.drain(..tail.len() - limit);
            }
        },
    )
    .await?;
    tail.drain(..tail.len().saturating_sub(limit));
    Ok(tail)
}

pub(super) fn journalctl_argv(unit: &str, entries: usize) -> Vec<String> {
    let mut argv = vec!["journalctl".to_owned()];
    argv.extend(JOURNAL_ARGS.map(str::to_owned));
    argv.extend([unit.to_owned(), format!("--lines={entries}")]);
    argv
}

/// Passes on the output of a program while it runs.
struct StdoutTap<'a>(Mutex<TapState<'a>>);

struct TapState<'a> {
    consume: &'a mut (dyn FnMut(&[u8]) + Send),
    has_output: bool,
}

impl OutputSink for StdoutTap<'_> {
    fn receive(&self, stream: Stream, bytes: &[u8]) {
        if stream != Stream::Out {
            return;
        }
        let mut tapped = lock(&self.0);
        if tapped.has_output || !bytes.starts_with(NO_ENTRIES) {
            (tapped.consume)(bytes);
        }
        tapped.has_output = true;
    }
}

async fn stream_stdout(
    host: &dyn Host,
    argv: Vec<String>,
    timeout: Duration,
    stop: &StopSignal,
    consume: &mut (dyn FnMut(&[u8]) + Send),
) -> Result<RunResult, String> {
    let mut run = Run::new(argv, timeout);
    run.stdout_limit = 0;
    let tap = StdoutTap(Mutex::new(TapState {
        consume,
        has_output: false,
    }));
    let ran = host.exec(&run, &tap, stop).await?;
    if ran.end == ProgramEnd::Exited(0) {
        return Ok(ran);
    }
    let program = run.argv.first().map_or("", String::as_str);
    Err(format!(
        "{program}: {}",
        describe_exit_and_output(&ran, &run)
    ))
}

/// Returns the name of a host's time zone, to send it to another machine; none if the zone of this machine has
/// no name.
pub(crate) fn zone_name(inventory: &Inventory, host: &HostName) -> Option<String> {
    inventory
        .host_text(host, ZONE_VAR)
        .or_else(|| TimeZone::system().iana_name().map(str::to_owned))
}

/// Returns the time zone of a host: its variable `timezone`, or that of this machine.
pub(crate) fn host_zone(inventory: &Inventory, host: &HostName) -> Result<TimeZone, String> {
    match inventory.host_text(host, ZONE_VAR) {
        None => Ok(TimeZone::system()),
        Some(text) => {
            text::units::zone::parse(&text).map_err(|why| format!("{ZONE_VAR} of {host}: {why}"))
        }
    }
}
