//! Reads the log of a host from where the inventory says: a file with its rotated and compressed files, a
//! directory, or `journal:UNIT` for a unit of the journal. Also finds the time zone.
//!
//! Damaged or too many rotated files, compression bombs and very long journals do not break it; the result says
//! what was omitted. Links to directories within a directory are not followed, and pipes are not read.

use std::{collections::BTreeSet, sync::Mutex, time::Duration};

use jiff::tz::TimeZone;
use tokio::io::AsyncReadExt as _;

use crate::prelude::*;
use hosts::{End, Entry, FileKind, Host, HostError, Output, Ran, Run, Stop, lock};
use logs::logscan::{Age, JOURNAL_ARGS, Unpack, is_log, packed, rotated, whole_log};
use runbook::inventory::Inventory;
use session::Stream;

/// Prefix of a unit's name.
pub(crate) const JOURNAL: &str = "journal:";
/// Variable of a host, a group or the cluster with the time zone of its logs.
pub(crate) const ZONE_VAR: &str = "timezone";
/// Maximum number of names in a log directory.
const NAMES_MAX: usize = 100_000;
/// Maximum number of files per source; log rotation usually keeps a few.
const FILES_MAX: usize = 200;
/// Maximum size of a source's files; a busy scheduler writes about that much in a week.
const BYTES_MAX: u64 = 8 << 30;
/// Approximate compression ratio of logs.
const PACKED: u64 = 10;
/// Number of newest journal entries to read: more than a scheduler writes in a day, about 200 MB of output.
const ENTRIES_MAX: usize = 200_000;
/// Number of entries to read if only the end is needed; a start with its flags has about 300.
const ENTRIES_END: usize = 20_000;
/// Size of one read.
const READ_BYTES: usize = 256 * 1024;
/// The output of `journalctl` if there are no entries.
const NO_ENTRIES: &[u8] = b"-- No entries --";

/// One place to read from.
pub(super) enum LogSource {
    /// A file, and when it was last written.
    File {
        path: String,
        written_ms: Option<i64>,
    },
    /// The journal of a unit.
    Journal(String),
}

impl LogSource {
    pub(super) fn written_ms(&self) -> Option<i64> {
        match self {
            Self::File { written_ms, .. } => *written_ms,
            Self::Journal(_) => None,
        }
    }

    pub(super) fn name(&self) -> String {
        match self {
            Self::File { path, .. } => path.clone(),
            Self::Journal(unit) => format!("{JOURNAL}{unit}"),
        }
    }
}

/// The sources to read, oldest first, and a description of what is omitted.
pub(super) struct LogSources {
    pub sources: Vec<LogSource>,
    pub notes: Vec<String>,
}

/// Finds the sources of a configured name.
pub(super) async fn sources(host: &dyn Host, log_name: &str) -> Result<LogSources, String> {
    if let Some(unit) = log_name.strip_prefix(JOURNAL) {
        return Ok(LogSources {
            sources: vec![LogSource::Journal(unit.to_owned())],
            notes: Vec::new(),
        });
    }
    let metadata = host.stat(log_name).await?;
    match metadata.as_ref().map(|stat| stat.kind) {
        Some(FileKind::Directory) => return in_directory(host, log_name).await,
        Some(FileKind::Other) => {
            return Err(format!("{log_name} is neither a file nor a directory"));
        }
        Some(FileKind::Link) if host.list(log_name, NAMES_MAX).await.is_ok() => {
            return in_directory(host, log_name).await;
        }
        Some(FileKind::File | FileKind::Link) | None => {}
    }
    let (directory, name) = log_name
        .rsplit_once('/')
        .ok_or_else(|| format!("{log_name} is not an absolute path"))?;
    let directory = if directory.is_empty() { "/" } else { directory };
    let mut entries = host.list(directory, NAMES_MAX).await?;
    // Files with other names may be copies that somebody made.
    entries.retain(|entry| {
        let (set, age) = rotated(&entry.name);
        entry.name == name || set == name && age != Age::Kept
    });
    let sources = chosen(directory, entries);
    // A missing file must be reported.
    if sources.sources.is_empty() {
        Err(HostError::NotFound(log_name.to_owned()).to_string())
    } else {
        Ok(sources)
    }
}

async fn in_directory(host: &dyn Host, directory: &str) -> Result<LogSources, String> {
    let mut entries = host.list(directory, NAMES_MAX).await?;
    entries.retain(|entry| is_log(&entry.name));
    let sources = chosen(directory.trim_end_matches('/'), entries);
    if sources.sources.is_empty() {
        Err(format!("{directory} contains no files"))
    } else {
        Ok(sources)
    }
}

/// Selects the files and sorts each set by age. If there are too many, the oldest are omitted.
fn chosen(directory: &str, entries: Vec<Entry>) -> LogSources {
    let sets: BTreeSet<String> = entries.iter().map(|entry| rotated(&entry.name).0).collect();
    let mut files: Vec<Entry> = entries
        .into_iter()
        .filter(|entry| whole_log(&entry.name).is_none_or(|complete| !sets.contains(&complete)))
        .filter(|entry| matches!(entry.stat.kind, FileKind::File | FileKind::Link))
        .collect();
    files.sort_by_cached_key(|entry| rotated(&entry.name));
    let mut newest: Vec<&Entry> = files.iter().collect();
    newest.sort_by_key(|entry| std::cmp::Reverse(entry.stat.modified_ms));
    let mut bytes: u64 = 0;
    let kept = newest
        .iter()
        .enumerate()
        .take_while(|(index, entry)| {
            let ratio = if packed(&entry.name).is_some() {
                PACKED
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
            // The time of a link does not tell when the log was written.
            written_ms: (entry.stat.kind == FileKind::File).then_some(entry.stat.modified_ms),
        })
        .collect();
    LogSources { sources, notes }
}

/// Passes all bytes of a source to `consume`. Returns a note about what was not read.
pub(super) async fn read(
    context: &Context<'_>,
    source: &LogSource,
    since_ms: Option<i64>,
    consume: &mut (dyn FnMut(&[u8]) + Send),
) -> Result<Option<String>, String> {
    let note = match source {
        LogSource::File { path, .. } => file(context, path, consume).await?,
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
    let mut argv = journal(unit, ENTRIES_MAX);
    argv.extend(since_ms.map(|ms| format!("--since=@{}", ms.div_euclid(1000))));
    let mut lines = 0;
    let ran = ask(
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
        .filter(|line| !line.trim().is_empty());
    let notes: Vec<String> = cut.into_iter().chain(hint).collect();
    Ok((!notes.is_empty()).then(|| notes.join("; ")))
}

async fn file(
    context: &Context<'_>,
    path: &str,
    consume: &mut (dyn FnMut(&[u8]) + Send),
) -> Result<Option<String>, String> {
    let host = &*context.host;
    let mut reader = host.reader(path).await?;
    let mut bytes = vec![0; READ_BYTES];
    let mut unpack = Unpack::default();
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
    let Some(program) = unpack.program(len) else {
        return Ok(unpack.finish(consume));
    };
    let mut unpacked_bytes = 0;
    let ran = ask(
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
pub(super) async fn end(
    host: &dyn Host,
    log_name: &str,
    bytes: u64,
    timeout: Duration,
) -> Result<Vec<u8>, String> {
    if let Some(unit) = log_name.strip_prefix(JOURNAL) {
        let mut argv = journal(unit, ENTRIES_END);
        argv.push("--output=cat".to_owned());
        let limit = usize::try_from(bytes).unwrap_or(usize::MAX);
        let mut tail = Vec::new();
        ask(
            host,
            argv,
            timeout,
            &Stop::never(),
            &mut |bytes: &[u8]| {
                tail.extend_from_slice(bytes);
                if tail.len() / 2 > limit {
                    tail.drain(..tail.len() - limit);
                }
            },
        )
        .await?;
        tail.drain(..tail.len().saturating_sub(limit));
        return Ok(tail);
    }
    let metadata = host.stat(log_name).await?;
    if metadata.is_some_and(|stat| stat.kind == FileKind::Directory) {
        let newest = in_directory(host, log_name)
            .await?
            .sources
            .into_iter()
            .rev()
            .max_by_key(LogSource::written_ms);
        let newest = newest.map(|source| source.name()).unwrap_or_default();
        return Ok(host.read_end(&newest, bytes).await?);
    }
    Ok(host.read_end(log_name, bytes).await?)
}

fn journal(unit: &str, entries: usize) -> Vec<String> {
    let mut argv = vec!["journalctl".to_owned()];
    argv.extend(JOURNAL_ARGS.map(str::to_owned));
    argv.extend([unit.to_owned(), format!("--lines={entries}")]);
    argv
}

/// Passes on the output of a program while it runs.
struct Tap<'a>(Mutex<Tapped<'a>>);

struct Tapped<'a> {
    take: &'a mut (dyn FnMut(&[u8]) + Send),
    begun: bool,
}

impl Output for Tap<'_> {
    fn take(&self, stream: Stream, bytes: &[u8]) {
        if stream != Stream::Out {
            return;
        }
        let mut tapped = lock(&self.0);
        if tapped.begun || !bytes.starts_with(NO_ENTRIES) {
            (tapped.take)(bytes);
        }
        tapped.begun = true;
    }
}

async fn ask(
    host: &dyn Host,
    argv: Vec<String>,
    timeout: Duration,
    stop: &Stop,
    consume: &mut (dyn FnMut(&[u8]) + Send),
) -> Result<Ran, String> {
    let mut run = Run::new(argv, timeout);
    run.keep_bytes = 0;
    let tap = Tap(Mutex::new(Tapped {
        take: consume,
        begun: false,
    }));
    let ran = host.exec(&run, &tap, stop).await?;
    if ran.end == End::Exited(0) {
        return Ok(ran);
    }
    let program = run.argv.first().map_or("", String::as_str);
    Err(format!("{program}: {}", ended_saying(&ran, &run)))
}

/// Returns the name of a host's time zone, to send it to another machine; none if the zone of this machine has
/// no name.
pub(crate) fn zone_name(inventory: &Inventory, host: &HostName) -> Option<String> {
    inventory
        .host_text(host, ZONE_VAR)
        .or_else(|| TimeZone::system().iana_name().map(str::to_owned))
}

/// Returns the time zone of a host: its variable `timezone`, or that of this machine.
pub(super) fn zone_of(inventory: &Inventory, host: &HostName) -> Result<TimeZone, String> {
    match inventory.host_text(host, ZONE_VAR) {
        None => Ok(TimeZone::system()),
        Some(text) => {
            text::units::zone::read(&text).map_err(|why| format!("{ZONE_VAR} of {host}: {why}"))
        }
    }
}
