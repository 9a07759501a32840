//! `backups`: decodes the backups in a directory.
//!
//! Their age comes from the time inside the file. `rank` sorts the usable backups of all hosts: newest first,
//! then those without tasks, then the unusable ones. Files are streamed. The newest backups are also compared
//! with the one before.

use std::{
    collections::BTreeMap,
    io::{self, Read},
    time::Duration,
};

use crate::{
    backup_files::backup_cache::{self, FileVersion, Proof},
    frameworks::FrameworksOutputs,
    inventory_values::MASTER_URLS,
    outputs::{BackupEntry, BackupList},
    remote_check::{self, FileProbe},
    tasks::impact,
};
use tokio::{io::AsyncReadExt as _, sync::mpsc};

use actions::prelude::*;
use aurora::{
    backups::{BackupFileInfo, BackupReport, DiffBase, diff, words},
    snapshot::{BACKUP_NAME_PREFIX, BackupSummary, read_backup_from},
};
use hosts::{Host, HostError, PathKind};
use runbook::kind::file_name;
use text::digest::Sha256;

fields! {
    /// Reads all backups in a directory. Output `backups`: a list with the newest first (by the time inside). Each entry
    /// has `host`, `name`, `path`, `sha256`, `bytes`, `timestamp_ms`, `age`, `fit`, `tasks`, `active`, `jobs`,
    /// `framework_id` and `problems`.
    pub struct Backups {
        /// The directory.
        pub dir: Text,
        /// Base URL of the Mesos master. The newest safe backups are compared with the running tasks, and get `impact`, in
        /// words.
        pub master: Option<Text> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

impl Spec for Backups {
    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<FrameworksOutputs>(&self.frameworks)
    }

    fn outputs(&self) -> OutputType {
        OutputType::of::<BackupList>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        let mut formats = vec![(&self.dir, ValueFormat::Path)];
        formats.extend(self.master.iter().map(|master| (master, MASTER_URLS)));
        formats
    }

    fn describe(&self) -> String {
        let compared = phrase(", and compare the newest with GET ", &self.master, "/state");
        format!("read every backup in {}{compared}", self.dir)
    }
}

/// Maximum number of backups to decode per directory; by default, a scheduler keeps 48.
const BACKUPS_MAX: usize = 200;
/// Maximum number of names in a backup directory.
const NAMES_MAX: usize = 100_000;
/// Number of newest backups to compare with the one before. Each is read a second time for that.
const COMPARED_MAX: usize = 3;
/// Added to the rank of backups without tasks, so that they come last: a scheduler that started with an empty
/// log writes such backups.
const EMPTY_BACKUP_PENALTY: i64 = 1 << 60;
/// Maximum number of reasons per backup.
const REASONS_MAX: usize = 8;
/// Size of one chunk, and number of chunks that wait for the decoder.
const CHUNK_BYTES: usize = 256 << 10;
const QUEUED_CHUNKS_MAX: usize = 4;
const STALL_MAX: Duration = Duration::from_mins(2);

impl Probe for Backups {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        // All hosts begin together, so they share one reading of the master.
        let live =
            async { Some(impact::fetch_live_side(context, self.master.as_ref()?.as_str()).await) };
        let (listed, live) = tokio::join!(list(context, self), live);
        let (mut report, mut backups) = listed?;
        if let Some(live) = live {
            report.seen += &phrase(
                ": ",
                impact::add_to_backup_list(context, &live, &mut backups).await,
                "",
            );
        }
        Ok(report.with_outputs(BackupList { backups }.into()))
    }
}

async fn list(
    context: &Context<'_>,
    backups: &Backups,
) -> Result<(Report, Vec<BackupEntry>), String> {
    let directory = backups.dir.as_str().trim_end_matches('/');
    if unless_stalled(directory, STALL_MAX, context.host.stat(directory))
        .await??
        .is_none()
    {
        return Ok((
            Report::passes(format!("{directory} does not exist: no backups")),
            Vec::new(),
        ));
    }
    let (files, skipped, _) = list_files(&*context.host, directory).await?;
    let (mut reports, mut unread) = (Vec::new(), Vec::new());
    let mut was_listed = false;
    for ((path, version), number) in files.iter().zip(1..) {
        context
            .sink
            .note(&format!("reading backup {number} of {}", files.len()));
        match backup_cache::report(context, path, *version, Proof::Version).await {
            Ok((report, was_known)) => {
                was_listed |= was_known;
                reports.push(
                    report
                        .for_staging()
                        .for_release(site_release(&context.env.inventory).as_deref()),
                );
            }
            // If the connection is lost, the other files cannot be read either.
            Err(error @ (HostError::ConnectionLost { .. } | HostError::Unreachable { .. })) => {
                return Err(error.to_string());
            }
            Err(error) => unread.push(format!("not read: {error}")),
        }
    }
    reports.sort_by_key(|report| std::cmp::Reverse(report.timestamp_ms));
    let usable_reports: Vec<&BackupReport> = reports.iter().filter(|report| report.fit).collect();
    let newest = phrase(
        ", newest ",
        usable_reports
            .first()
            .map(|report| dated_age(report.age_ms)),
        "",
    );
    let usable_note = text_if(
        usable_reports.len() < reports.len(),
        format!(", {} usable", usable_reports.len()),
    );
    let older_note = text_if(skipped > 0, format!("; {skipped} older ones were not read"));
    let unread_note = text_if(
        !unread.is_empty(),
        format!("; {} could not be read", unread.len()),
    );
    let total = if reports.is_empty() {
        "no backups".to_owned()
    } else {
        words::count(reports.len() as u64, "backup")
    };
    let message = format!("{total}{usable_note}{newest}{older_note}{unread_note}");
    let mut changes_by_path = BTreeMap::new();
    for (after, before) in usable_reports
        .iter()
        .zip(usable_reports.iter().skip(1))
        .take(COMPARED_MAX)
    {
        let pair = [before, after].map(|report| report.sha256.clone());
        // A second list is made during the outage, and decodes no old file.
        if !was_listed {
            let probe = FileProbe::BackupChanges([before, after].map(|report| report.path.clone()));
            let summary = remote_check::check(context, probe).await.seen;
            backup_cache::with(context, |all| all.changes.insert(pair.clone(), summary));
        }
        changes_by_path.extend(
            backup_cache::with(context, |all| all.changes.get(&pair).cloned())
                .map(|summary| (&after.path, summary)),
        );
    }
    let (mut entries, mut details) = (Vec::new(), Vec::new());
    for report in &reports {
        let changes = changes_by_path.get(&report.path).map_or("", String::as_str);
        entries.push(output_entry(context, report, changes));
        let since = format!("; changes since the previous one: {changes}");
        details.push(summary_line(report) + &text_if(!changes.is_empty(), since));
    }
    details.extend(unread);
    Ok((Report::passes(message).with_details(details), entries))
}

/// Reads a file of a host for the decoders, chunk by chunk, so that a large file needs no more memory.
pub struct FileChunkReader {
    receiver: mpsc::Receiver<io::Result<Vec<u8>>>,
    chunk: Vec<u8>,
    offset: usize,
}

impl Read for FileChunkReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.offset >= self.chunk.len() {
            match self.receiver.blocking_recv() {
                Some(piece) => (self.chunk, self.offset) = (piece?, 0),
                None => return Ok(0),
            }
        }
        let count = Read::read(
            &mut self.chunk.get(self.offset..).unwrap_or_default(),
            buffer,
        )?;
        self.offset += count;
        Ok(count)
    }
}

/// Reads a file of a host with a decoder that runs in parallel.
pub async fn decode_file<T: Send + 'static>(
    host: &dyn Host,
    path: &str,
    decode: impl FnOnce(FileChunkReader) -> T + Send + 'static,
) -> Result<T, HostError> {
    let file = unless_stalled(path, STALL_MAX, host.reader(path)).await??;
    decode_stream(file, path, STALL_MAX, decode).await
}

async fn decode_stream<T: Send + 'static>(
    mut file: impl tokio::io::AsyncRead + Unpin,
    path: &str,
    stall_max: Duration,
    decode: impl FnOnce(FileChunkReader) -> T + Send + 'static,
) -> Result<T, HostError> {
    let (sender, from) = mpsc::channel(QUEUED_CHUNKS_MAX);
    let decoder = tokio::task::spawn_blocking(move || {
        decode(FileChunkReader {
            receiver: from,
            chunk: Vec::new(),
            offset: 0,
        })
    });
    loop {
        let mut piece = vec![0; CHUNK_BYTES];
        match unless_stalled(path, stall_max, file.read(&mut piece)).await? {
            Ok(0) => break,
            Ok(count) => piece.truncate(count),
            Err(error) => {
                drop(sender.send(Err(error)).await);
                break;
            }
        }
        // The decoder stops reading once it has seen enough.
        if sender.send(Ok(piece)).await.is_err() {
            break;
        }
    }
    drop(sender);
    decoder.await.map_err(|error| HostError::Io {
        operation: "decode",
        path: path.to_owned(),
        why: error.to_string(),
    })
}

/// Reading may take any time, as long as it makes progress.
async fn unless_stalled<T>(
    path: &str,
    limit: Duration,
    work: impl Future<Output = T>,
) -> Result<T, HostError> {
    tokio::time::timeout(limit, work)
        .await
        .map_err(|_| HostError::ConnectionLost {
            operation: "read",
            path: path.to_owned(),
            why: format!("nothing has arrived for {}", time_text(limit)),
        })
}

/// A reader that also calculates the digest.
struct HashingReader<R> {
    inner: R,
    sha256: Sha256,
    at_end: bool,
}

impl<R: Read> Read for HashingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.at_end |= count == 0 && !buffer.is_empty();
        self.sha256.update(buffer.get(..count).unwrap_or_default());
        Ok(count)
    }
}

/// Reads the data once for both `read` and the digest; no digest if `read` stops early.
pub fn read_with_digest<R: Read, T>(
    reader: R,
    read: impl FnOnce(&mut dyn Read) -> T,
) -> (T, Option<String>) {
    let mut hashing = HashingReader {
        inner: reader,
        sha256: Sha256::new(),
        at_end: false,
    };
    let result = read(&mut hashing);
    let digest = hashing.at_end.then(|| hashing.sha256.hex());
    (result, digest)
}

/// Reads the summary and the digest of a backup.
fn read_and_digest(source: impl Read) -> (BackupSummary, Option<String>) {
    read_with_digest(source, |reader| read_backup_from(reader))
}

/// Reads a backup on a host.
pub async fn read_report(host: &dyn Host, path: &str) -> Result<BackupReport, HostError> {
    if let Some(report) = remote_check::backup_report(host, path).await {
        return Ok(report);
    }
    let (summary, sha256) = decode_file(host, path, read_and_digest).await?;
    let now_ms = jiff::Timestamp::now().as_millisecond();
    Ok(BackupReport::new(
        BackupFileInfo {
            path,
            sha256: sha256.as_deref(),
            now_ms,
        },
        summary,
    ))
}

/// Returns the paths of the backups in a directory, the number of omitted backups and the number of other
/// files. If there are too many, the newest are kept: their names sort last.
pub async fn backup_paths_in(
    host: &dyn Host,
    directory: &str,
) -> Result<(Vec<String>, usize, usize), HostError> {
    let (files, skipped, others) = list_files(host, directory).await?;
    Ok((
        files.into_iter().map(|(path, _)| path).collect(),
        skipped,
        others,
    ))
}

async fn list_files(
    host: &dyn Host,
    directory: &str,
) -> Result<(Vec<(String, FileVersion)>, usize, usize), HostError> {
    let entries = unless_stalled(directory, STALL_MAX, host.list(directory, NAMES_MAX)).await??;
    let backups = entries.iter().filter(|entry| {
        entry.stat.kind == PathKind::File && entry.name.starts_with(BACKUP_NAME_PREFIX)
    });
    let mut paths: Vec<_> = backups
        .map(|entry| {
            (
                format!("{directory}/{}", entry.name),
                backup_cache::version(&entry.stat),
            )
        })
        .collect();
    let others = entries.len() - paths.len();
    let skipped = paths.len().saturating_sub(BACKUPS_MAX);
    Ok((paths.split_off(skipped), skipped, others))
}

/// The release of Aurora that an inventory names.
pub fn site_release(inventory: &runbook::inventory::Inventory) -> Option<String> {
    inventory
        .cluster_var("version")
        .as_ref()
        .map(runbook::inventory::scalar_text)
}

/// Returns whether a backup is older than the limit. An unknown or negative age counts as too old.
pub(crate) fn is_stale(age_ms: Option<i64>, limit: Duration) -> bool {
    let age_ms = age_ms.and_then(|age| u128::try_from(age).ok());
    age_ms.is_none_or(|age| age > limit.as_millis())
}

/// Returns a short summary of the changes from one backup to the next.
pub(crate) async fn describe_changes(context: &Context<'_>, before: &str, after: &str) -> String {
    let compared = async {
        let read = decode_file(&*context.host, before, DiffBase::read);
        let before = read.await?.map_err(error_text)?;
        let differences = decode_file(&*context.host, after, move |pieces| diff(&before, pieces));
        differences.await?.map_err(error_text)
    };
    match compared.await {
        Ok(difference) => difference.headline(),
        Err(why) => format!("not compared: {why}"),
    }
}

/// Returns the first problems and warnings of a backup.
pub(crate) fn first_problems(report: &BackupReport) -> Vec<String> {
    let all = report.problems.iter().chain(&report.warnings);
    all.take(REASONS_MAX)
        .map(|problem| problem.message.clone())
        .collect()
}

pub(crate) fn output_entry(
    context: &Context<'_>,
    report: &BackupReport,
    changes: &str,
) -> BackupEntry {
    let newest_first = -report.timestamp_ms.unwrap_or(0);
    let rank = match (report.fit, report.counts.tasks) {
        (false, _) => i64::MAX,
        (true, Some(0)) => newest_first.saturating_add(EMPTY_BACKUP_PENALTY),
        (true, _) => newest_first,
    };
    BackupEntry {
        host: context.host_name.clone(),
        name: file_name(&report.path).to_owned(),
        path: report.path.clone(),
        sha256: report.sha256.clone(),
        bytes: report.size,
        timestamp_ms: report.timestamp_ms,
        age: words::age(report.age_ms),
        fit: report.fit,
        tasks: report.counts.tasks,
        active: report.counts.active_tasks,
        jobs: report.counts.jobs,
        framework_id: report.framework_id.clone(),
        version: report
            .written_by
            .as_ref()
            .and_then(|writer| writer.version.clone()),
        changes: text_if(
            !changes.is_empty(),
            format!("{changes} since the previous one"),
        ),
        problems: first_problems(report),
        rank,
        ..BackupEntry::default()
    }
}

fn describe_count(number: Option<u64>, noun: &str) -> String {
    number.map_or_else(
        || format!("{noun}s unknown"),
        |number| words::count(number, noun),
    )
}

pub(crate) fn summary_line(report: &BackupReport) -> String {
    let name = file_name(&report.path);
    let problem = report.problems.first().map(|first| &first.message);
    let problem = phrase("; not usable: ", problem, "");
    format!(
        "{name}: {}, {}, {}, {}{problem}",
        words::how_old(report.age_ms),
        describe_count(report.counts.tasks, "task"),
        describe_count(report.counts.jobs, "job"),
        describe_count(report.size, "byte"),
    )
}

/// A page shows an age for minutes, so a small one needs the time at which it was true.
fn dated_age(age_ms: Option<i64>) -> String {
    const HOUR_MS: i64 = 3_600_000;
    let at = jiff::Timestamp::now().strftime(" at %H:%M:%S").to_string();
    words::how_old(age_ms) + &text_if(matches!(age_ms, Some(0..HOUR_MS)), at)
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;

    use super::*;

    #[tokio::test]
    async fn a_slow_file_is_read_to_its_end_but_a_silent_one_is_not() {
        const LIMIT: Duration = Duration::from_millis(200);
        let read = |file| decode_stream(file, "backup", LIMIT, io::read_to_string);
        let (mut sender, file) = tokio::io::duplex(64);
        let send = async move {
            for _ in 0..10 {
                tokio::time::sleep(LIMIT / 4).await;
                sender.write_all(b"x").await.unwrap();
            }
        };
        // The sender is polled first, so a busy machine cannot make it late.
        let ((), text) = tokio::join!(biased; send, read(file));
        assert_eq!(text.unwrap().unwrap().len(), 10);

        let (_silent, file) = tokio::io::duplex(64);
        assert!(matches!(
            read(file).await,
            Err(HostError::ConnectionLost { .. })
        ));
    }
}
