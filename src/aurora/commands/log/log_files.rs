//! Finds and reads log files: rotated sets, directories, standard input and the systemd journal, complete or while they
//! grow.
//!
//! Reads only regular files, standard input, and the output of commands.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File, Metadata},
    io::{self, Read, Seek as _, SeekFrom},
    os::unix::fs::{FileExt as _, MetadataExt as _},
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    time::{Duration, Instant, UNIX_EPOCH},
};

use schemars::JsonSchema;
use serde::Serialize;

use super::{
    file_order::{FilePreview, find_copies, overlap_in_time, read_preview},
    inspect::trim_end_slashes,
    progress::ReadProgress,
};
use aurora::snapshot::{describe_replica_file_by_head, describe_replica_file_by_tail};
use logs::logscan::{
    ExternalUnpacker, JOURNAL_ARGS, LogUnpacker, RotationAge, SVLOGD_CURRENT, Scanner, may_be_log,
    parse_rotated_name,
};
use text::clean;

/// Bytes to read at once.
const READ_BYTES: usize = 256 * 1024;
/// Zero bytes that replace a hole in a file.
const HOLE_BYTES: usize = 4096;
/// Bytes to keep of a program's standard error.
const STDERR_BYTES_MAX: u64 = 4096;
/// Most names to read in a directory.
const NAMES_MAX: usize = 10_000;
/// Levels of directories to search: a site's hosts, and the log directory below each.
const DEPTH_MAX: usize = 4;
/// Unread directories to list in a message.
const SUBDIRS_SHOWN: usize = 5;
/// Last bytes to remember of a growing file, about one line. They show whether it was replaced.
const LAST_BYTES: usize = 256;
/// First bytes that distinguish a log from other files.
const MAGIC_BYTES: u64 = 64;
/// The first bytes of every backup: the field with its time.
const BACKUP_MAGIC: [u8; 6] = [10, 0, 1, 0, 0, 1];
/// Time between two reads of a growing file.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The preview of each file.
type Previews = BTreeMap<PathBuf, FilePreview>;

/// A source of log lines.
#[derive(PartialEq)]
pub(super) enum LogLocation {
    File(PathBuf),
    Stdin,
    /// The systemd journal of a unit.
    Journal(String),
}

impl LogLocation {
    pub fn file(&self) -> Option<&Path> {
        match self {
            Self::File(path) => Some(path),
            _ => None,
        }
    }
}

/// The sources of one host.
pub(super) struct HostSources {
    /// Oldest first.
    pub places: Vec<LogLocation>,
    /// The common name of its files, unless the user named the host.
    pub set_name: Option<String>,
}

pub(super) type LocationsByHost = BTreeMap<String, HostSources>;

/// A file that could not be read.
#[derive(Serialize, JsonSchema)]
pub(super) struct UnreadFile {
    /// The file or directory.
    pub place: String,
    /// The reason.
    pub why: String,
}

impl UnreadFile {
    fn new(place: &Path, error: &io::Error) -> Self {
        Self {
            place: place.display().to_string(),
            why: describe_error(place, error),
        }
    }
}

/// Describes an error. If the file is a link, its target is missing.
fn describe_error(place: &Path, error: &io::Error) -> String {
    match fs::read_link(place) {
        Ok(target) if error.kind() == io::ErrorKind::NotFound => {
            format!(
                "it is a link to {}, which does not exist",
                clean::line(target.as_os_str().as_encoded_bytes())
            )
        }
        _ => error.to_string(),
    }
}

/// A source whose host is not known yet.
struct FoundLog {
    /// The host that the user named.
    host: Option<String>,
    dir: PathBuf,
    /// The common name of its rotated set.
    base: String,
    /// Its age in the set.
    age: RotationAge,
    location: LogLocation,
}

impl FoundLog {
    fn from_file(file: PathBuf, host: Option<String>) -> Self {
        let (base, age) = parse_rotated_name(&file_name(&file));
        Self {
            host,
            dir: file.parent().map_or_default(Path::to_path_buf),
            base,
            age,
            location: LogLocation::File(file),
        }
    }

    /// A source that is not a file.
    fn from_stream(place: LogLocation, name: &str, host: Option<String>) -> Self {
        Self {
            host: host.or_else(|| Some(name.to_owned())),
            dir: PathBuf::new(),
            base: name.to_owned(),
            age: RotationAge::Current,
            location: place,
        }
    }

    /// Files with the same key belong to one rotated set.
    fn rotation_key(&self) -> (&str, Option<&Path>) {
        (&self.base, self.location.file().and_then(Path::parent))
    }
}

pub(super) fn file_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default();
    name.to_string_lossy().into_owned()
}

/// Resolves the arguments (`HOST=FILE`, `FILE`, a directory, or `-`). Returns files that cannot be read separately.
pub(super) fn resolve_sources(
    args: &[String],
    host: Option<&str>,
    journal: &[String],
) -> Result<(LocationsByHost, Vec<UnreadFile>), String> {
    let (mut sources, mut not_read) = (Vec::new(), Vec::new());
    for arg in args {
        let (named, path) = match arg.split_once('=') {
            Some((name, path)) if !name.contains('/') && !Path::new(arg).exists() => {
                (Some(name.to_owned()), path)
            }
            _ => (host.map(str::to_owned), arg.as_str()),
        };
        if path == "-" {
            sources.push(FoundLog::from_stream(LogLocation::Stdin, path, named));
            continue;
        }
        for file in list_log_files(&trim_end_slashes(path), &mut not_read)? {
            sources.push(FoundLog::from_file(file, named.clone()));
        }
    }
    let previews = remove_copies(&mut sources)?;
    split_concurrent_logs(&mut sources, &previews);
    for unit in journal {
        let place = LogLocation::Journal(unit.clone());
        sources.push(FoundLog::from_stream(place, unit, host.map(str::to_owned)));
    }
    let names = HostNames::new(&sources);
    let mut hosts: BTreeMap<String, Vec<FoundLog>> = BTreeMap::new();
    for source in sources {
        let host = source
            .host
            .clone()
            .unwrap_or_else(|| names.name_for(&source));
        hosts.entry(host).or_default().push(source);
    }
    let hosts = hosts.into_iter().map(|(host, of_host)| {
        let unnamed = of_host.iter().find(|source| source.host.is_none());
        let set_name = unnamed.map(|source| source.base.clone());
        let places = sort_by_age(of_host, &previews);
        (host, HostSources { places, set_name })
    });
    Ok((hosts.collect(), not_read))
}

/// Names hosts after their files.
struct HostNames {
    /// The directories that have a rotated set with this name.
    dirs: BTreeMap<String, BTreeSet<PathBuf>>,
}

impl HostNames {
    fn new(sources: &[FoundLog]) -> Self {
        let mut dirs: BTreeMap<String, BTreeSet<PathBuf>> = BTreeMap::new();
        for source in sources.iter().filter(|source| source.host.is_none()) {
            dirs.entry(source.base.clone())
                .or_default()
                .insert(source.dir.clone());
        }
        Self { dirs }
    }

    fn name_for(&self, source: &FoundLog) -> String {
        let dirs = self.dirs.get(&source.base);
        // All logs of svlogd are called `current`, so the directory gives the name.
        if source.base == SVLOGD_CURRENT
            && let Some(name) = svlogd_service(&source.dir)
        {
            let same = dirs
                .into_iter()
                .flatten()
                .filter_map(|dir| svlogd_service(dir));
            if same.filter(|other| *other == name).count() <= 1 {
                return name;
            }
        }
        let short = source.base.strip_suffix(".log").unwrap_or(&source.base);
        if dirs.is_some_and(|dirs| dirs.len() > 1) {
            source.dir.join(short).display().to_string()
        } else {
            short.to_owned()
        }
    }
}

/// Returns the sources of one host, oldest first.
fn sort_by_age(mut sources: Vec<FoundLog>, previews: &Previews) -> Vec<LogLocation> {
    sources.sort_by(|a, b| {
        (&a.dir, a.rotation_key(), &a.age).cmp(&(&b.dir, b.rotation_key(), &b.age))
    });
    sources.dedup_by(|a, b| a.location == b.location);
    // The names of one rotated set are in order. Other names and directories are not.
    let is_one_set = sources
        .array_windows()
        .all(|[a, b]| a.rotation_key() == b.rotation_key() && a.age != b.age);
    if !is_one_set
        && sources
            .iter()
            .all(|source| first_ms(source, previews).is_some())
    {
        sources.sort_by_key(|source| first_ms(source, previews));
    }
    sources.into_iter().map(|source| source.location).collect()
}

/// Returns the time of the first line, if it is known. An empty file comes first, because its place does not matter.
fn first_ms(source: &FoundLog, previews: &Previews) -> Option<i64> {
    let file = source.location.file()?;
    let first = previews.get(file).and_then(|begin| begin.first_ms);
    let is_empty = fs::metadata(file).is_ok_and(|metadata| metadata.len() == 0);
    first.or(is_empty.then_some(i64::MIN))
}

/// Removes copies of other files, and reports them. Returns the preview of each file if there are several. Refuses one
/// log for two hosts, because it would count twice.
fn remove_copies(sources: &mut Vec<FoundLog>) -> Result<Previews, String> {
    let mut by_host: BTreeMap<Option<String>, Previews> = BTreeMap::new();
    if sources.len() > 1 {
        for source in sources.iter() {
            let files = by_host.entry(source.host.clone()).or_default();
            files.extend(
                source
                    .location
                    .file()
                    .map(|file| (file.to_owned(), read_preview(file))),
            );
        }
    }
    let copied: BTreeMap<PathBuf, PathBuf> = by_host.values().flat_map(find_copies).collect();
    let all: Previews = by_host
        .values()
        .flatten()
        .map(|(file, begin)| (file.clone(), begin.clone()))
        .collect();
    if let Some(why) = find_duplicate_log(&by_host, &all) {
        return Err(why);
    }
    for (copy, other) in &copied {
        tell!(
            "firstlight: skipped {}: all its lines are in {}",
            copy.display(),
            other.display()
        );
    }
    sources.retain(|source| {
        !source
            .location
            .file()
            .is_some_and(|file| copied.contains_key(file))
    });
    Ok(all)
}

/// Finds two hosts with the same log. A single common old file does not count.
fn find_duplicate_log(
    by_host: &BTreeMap<Option<String>, Previews>,
    all: &Previews,
) -> Option<String> {
    let hosts = by_host.iter().filter(|(host, _)| host.is_some());
    if hosts.clone().count() < 2 {
        return None;
    }
    let copies = find_copies(all);
    let mut logs: BTreeMap<BTreeSet<&PathBuf>, &str> = BTreeMap::new();
    for (host, files) in hosts {
        let originals: BTreeSet<&PathBuf> = files
            .keys()
            .map(|file| copies.get(file).unwrap_or(file))
            .collect();
        let (Some(&log), Some(second)) = (originals.first(), host.as_deref()) else {
            continue;
        };
        if let Some(first) = logs.insert(originals, second) {
            return Some(format!(
                "{}: {first} and {second} have the same log: name each host's own log",
                log.display()
            ));
        }
    }
    None
}

/// Assigns numbered files to several hosts if they were written at the same time: `scheduler.1.log`, `scheduler.2.log`.
fn split_concurrent_logs(sources: &mut [FoundLog], previews: &Previews) {
    let mut sets: BTreeMap<(PathBuf, String), Vec<&FilePreview>> = BTreeMap::new();
    for source in sources.iter().filter(|source| source.host.is_none()) {
        let logs = sets
            .entry((source.dir.clone(), source.base.clone()))
            .or_default();
        logs.extend(source.location.file().and_then(|file| previews.get(file)));
    }
    // Files of svlogd have no such numbers.
    sets.retain(|(_, base), logs| base != SVLOGD_CURRENT && overlap_in_time(logs.iter().copied()));
    for source in sources.iter_mut().filter(|source| source.host.is_none()) {
        if sets.contains_key(&(source.dir.clone(), source.base.clone()))
            && let Some(name) = source.location.file().map(file_name)
        {
            (source.base, source.age) = (name, RotationAge::Current);
        }
    }
}

/// Returns the service's name from a directory of svlogd: `aurora1/log`, `sv/aurora/log/main`.
fn svlogd_service(directory: &Path) -> Option<String> {
    let mut names = directory
        .iter()
        .rev()
        .map(|name| name.to_string_lossy().into_owned());
    names.find(|name| !matches!(name.as_str(), "log" | "logs" | "main" | "." | ".." | "/"))
}

/// Returns the file, or the log files in a directory.
fn list_log_files(path: &str, not_read: &mut Vec<UnreadFile>) -> Result<Vec<PathBuf>, String> {
    let place = PathBuf::from(path);
    let metadata = fs::metadata(&place)
        .map_err(|error| format!("{path}: {}", describe_error(&place, &error)))?;
    if metadata.is_file() {
        return not_a_log_reason(&place)
            .map_or_else(|| Ok(vec![place]), |why| Err(format!("{path}: {why}")));
    }
    if !metadata.is_dir() {
        return Err(format!(
            "{path} is neither a file nor a directory; pipe it in and name it -"
        ));
    }
    let entries = fs::read_dir(&place).map_err(|error| format!("{path}: {error}"))?;
    let (mut logs, mut subdirs, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for entry in entries.take(NAMES_MAX) {
        let file = entry.map_err(|error| format!("{path}: {error}"))?.path();
        if !may_be_log(&file_name(&file)) {
            continue;
        }
        match fs::metadata(&file) {
            Ok(metadata) if metadata.is_file() && not_a_log_reason(&file).is_some() => {
                others.push(file);
            }
            Ok(metadata) if metadata.is_file() => logs.push(file),
            Ok(metadata) if metadata.is_dir() => subdirs.push(file),
            Ok(_) => {}
            Err(error) => not_read.push(UnreadFile::new(&file, &error)),
        }
    }
    subdirs.sort();
    if let Some(why) = others.iter().find_map(|file| not_a_log_reason(file)) {
        // Next to a replica's files, empty files belong to the replica.
        logs.retain(|file| fs::metadata(file).is_ok_and(|metadata| metadata.len() > 0));
        if logs.is_empty() && subdirs.is_empty() {
            return Err(format!(
                "{path} contains no log file of a scheduler. One of its files: {why}"
            ));
        }
    }
    // Logs that were collected from several hosts have a directory for each.
    if !logs.iter().any(|file| is_surely_log(file)) {
        let below: Vec<PathBuf> = subdirs
            .iter()
            .flat_map(|dir| find_logs(dir, DEPTH_MAX - 1, not_read))
            .collect();
        if !below.is_empty() {
            return Ok(below);
        }
    }
    let mut subdirs: Vec<String> = subdirs
        .iter()
        .map(|dir| clean::line(file_name(dir)).to_string())
        .collect();
    if !subdirs.is_empty() {
        let more = if subdirs.len() > SUBDIRS_SHOWN {
            ", …"
        } else {
            ""
        };
        subdirs.truncate(SUBDIRS_SHOWN);
        let subdirs = subdirs.join(", ");
        tell!(
            "firstlight: skipped the directories in {path}: {subdirs}{more}. If they contain logs, name them, too"
        );
    }
    match not_read.last() {
        _ if !logs.is_empty() => Ok(logs),
        Some(last) => Err(format!(
            "{path} contains no readable log. {}: {}",
            last.place, last.why
        )),
        None => Err(format!("{path} contains no files")),
    }
}

/// Recognises a file that is not a log. Returns what it is, with the right command.
fn not_a_log_reason(path: &Path) -> Option<&'static str> {
    let file = File::open(path).ok()?;
    let (mut begin, mut end) = (Vec::new(), [0; 8]);
    (&file).take(MAGIC_BYTES).read_to_end(&mut begin).ok()?;
    if begin.starts_with(&BACKUP_MAGIC) {
        return Some("it is a backup: use `firstlight backup inspect`");
    }
    let from = file.metadata().ok()?.len().checked_sub(end.len() as u64)?;
    file.read_exact_at(&mut end, from).ok()?;
    describe_replica_file_by_head(&begin).or_else(|| describe_replica_file_by_tail(&end))
}

/// Returns whether a file is certainly a log by its name.
fn is_surely_log(file: &Path) -> bool {
    let name = file_name(file);
    let stem = name.strip_suffix(".log");
    // LevelDB's own files have such names.
    if stem.is_some_and(|stem| stem.len() >= 6 && stem.bytes().all(|byte| byte.is_ascii_digit())) {
        return false;
    }
    let written = [".log.", ".log-", ".INFO", ".WARNING", ".ERROR", ".FATAL"]
        .iter()
        .any(|part| name.contains(part));
    may_be_log(&name)
        && (written || stem.is_some() || name == SVLOGD_CURRENT || name.starts_with('@'))
}

/// Finds the logs in a directory and below. Skips LevelDB's files.
fn find_logs(dir: &Path, levels: usize, not_read: &mut Vec<UnreadFile>) -> Vec<PathBuf> {
    let entries = match fs::read_dir(dir) {
        Ok(entries) => entries.flatten().take(NAMES_MAX),
        Err(error) => {
            not_read.push(UnreadFile::new(dir, &error));
            return Vec::new();
        }
    };
    let mut entries: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    entries.sort();
    if entries
        .iter()
        .any(|path| file_name(path).starts_with("MANIFEST-"))
    {
        return Vec::new();
    }
    let mut logs = Vec::new();
    for path in entries {
        match fs::metadata(&path) {
            Ok(metadata) if metadata.is_dir() && levels > 1 => {
                logs.extend(find_logs(&path, levels - 1, not_read));
            }
            Ok(metadata) if metadata.is_dir() => not_read.push(UnreadFile {
                place: path.display().to_string(),
                why: "it is too far below the directory that you named: name each host's logs instead, as HOST=DIR".to_owned(),
            }),
            Ok(metadata) if metadata.is_file() && is_surely_log(&path) => logs.push(path),
            Err(error) if is_surely_log(&path) => not_read.push(UnreadFile::new(&path, &error)),
            Ok(_) | Err(_) => {}
        }
    }
    logs
}

/// Returns when a file was last written, in milliseconds since 1970. No line in it is newer.
pub(super) fn modified_ms(path: &Path) -> Option<i64> {
    let written = fs::metadata(path).ok()?.modified().ok()?;
    i64::try_from(written.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok()
}

/// Reads a source into the scanner. Returns a text if something could not be read.
pub(super) fn read_location(
    place: &LogLocation,
    scanner: &mut Scanner,
) -> Result<Option<String>, String> {
    match place {
        LogLocation::Stdin => {
            let mut unpack = LogUnpacker::default();
            pump(&mut io::stdin().lock(), &mut |bytes| {
                unpack.feed(bytes, &mut |log| scanner.feed(log))
            })
            .map_err(|error| error.to_string())?;
            Ok(unpack.finish(&mut |log| scanner.feed(log)))
        }
        LogLocation::Journal(unit) => match read_journal(unit, scanner) {
            Ok(status) if status.success() => Ok(None),
            Ok(status) => Err(format!("journalctl ended with {status}")),
            Err(error) => Err(format!("journalctl: {error}")),
        },
        LogLocation::File(path) => {
            read_file(path, scanner).map_err(|error| describe_error(path, &error))
        }
    }
}

fn read_file(path: &Path, scanner: &mut Scanner) -> io::Result<Option<String>> {
    // Reading a pipe could wait forever.
    if !fs::metadata(path)?.is_file() {
        return Err(io::Error::other("not a regular file"));
    }
    let mut unpack = LogUnpacker::default();
    let mut file = File::open(path)?;
    let len = file.metadata()?.len();
    let mut progress = ReadProgress::new(path, len);
    let (mut offset, mut bytes) = (0, vec![0; READ_BYTES]);
    loop {
        let hole = seek_data(&mut file, offset)? - offset;
        offset += hole;
        // A few zero bytes are enough to show the unpacker a hole.
        let begin = usize::try_from(hole).unwrap_or(usize::MAX).min(HOLE_BYTES);
        if hole > 0 && !unpack.feed(&vec![0; begin], &mut |log| scanner.feed(log)) {
            break;
        }
        scanner.skip_zeros(hole - begin as u64);
        let count = match file.read(&mut bytes) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            read => read?,
        };
        let new = bytes.split_at(count).0;
        if new.is_empty() || !unpack.feed(new, &mut |log| scanner.feed(log)) {
            break;
        }
        offset += count as u64;
        progress.update(offset);
    }
    match unpack.external_unpacker(len) {
        Some(program) => read_with_unpacker(&program, path, scanner),
        None => Ok(unpack.finish(&mut |log| scanner.feed(log))),
    }
}

/// Returns the next position with data. A log that was truncated while it was written begins with a hole, which may be
/// larger than the disk.
fn seek_data(file: &mut File, offset: u64) -> io::Result<u64> {
    match rustix::fs::seek(&*file, rustix::fs::SeekFrom::Data(offset)) {
        Ok(data) => Ok(data),
        // The rest of the file is a hole.
        Err(rustix::io::Errno::NXIO) => Ok(file.seek(SeekFrom::End(0))?.max(offset)),
        // Not every file system supports holes.
        Err(_) => Ok(offset),
    }
}

fn read_with_unpacker(
    program: &ExternalUnpacker,
    path: &Path,
    scanner: &mut Scanner,
) -> io::Result<Option<String>> {
    let argv = program.argv(&path.to_string_lossy());
    let [name, args @ ..] = argv.as_slice() else {
        return Ok(None);
    };
    let mut child = Command::new(name)
        .args(args)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let byte_count = read_output(&mut child, scanner);
    let mut stderr = Vec::new();
    // Its messages are short, so they wait in the pipe.
    let stderr_read = child.stderr.take().map_or(Ok(0), |err| {
        err.take(STDERR_BYTES_MAX).read_to_end(&mut stderr)
    });
    child.wait()?;
    let byte_count = byte_count?;
    stderr_read.map(|_| program.finish(byte_count, &stderr))
}

/// Reads the output of a program into the scanner. Returns the number of bytes.
fn read_output(child: &mut Child, scanner: &mut Scanner) -> io::Result<u64> {
    let mut byte_count = 0;
    if let Some(mut out) = child.stdout.take() {
        pump(&mut out, &mut |bytes| {
            byte_count += bytes.len() as u64;
            scanner.feed(bytes);
            true
        })?;
    }
    Ok(byte_count)
}

/// Reads to the end, or until `sink` returns false.
fn pump(from: &mut dyn Read, sink: &mut dyn FnMut(&[u8]) -> bool) -> io::Result<()> {
    let mut bytes = vec![0; READ_BYTES];
    loop {
        match from.read(&mut bytes) {
            Ok(count) if count > 0 && sink(bytes.split_at(count).0) => {}
            Ok(_) => return Ok(()),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
}

fn read_journal(unit: &str, scanner: &mut Scanner) -> io::Result<ExitStatus> {
    let mut child = Command::new("journalctl")
        .args(JOURNAL_ARGS)
        .arg(unit)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;
    let read = read_output(&mut child, scanner);
    let status = child.wait()?;
    read.and(Ok(status))
}

/// Reads a file and everything that is added to it, until the time is over or `sink` returns false. Returns a note
/// for each rotation and truncation.
///
/// A rotation loses no lines, because the old file is read to its end first. A file that was truncated and has grown
/// beyond its old end is recognised by the bytes before that end.
pub(super) fn follow(
    path: &Path,
    duration: Duration,
    sink: &mut dyn FnMut(&[u8]) -> bool,
) -> io::Result<Vec<String>> {
    let mut notes = Vec::new();
    let until = Instant::now() + duration;
    if !fs::metadata(path)?.is_file() {
        return Err(io::Error::other("only a regular file can be followed"));
    }
    let mut file = File::open(path)?;
    let mut offset: u64 = 0;
    let mut last = Vec::new();
    let mut bytes = vec![0; READ_BYTES];
    loop {
        let is_over = Instant::now() >= until;
        // Checked before reading, so that lines written meanwhile are still read from the old file.
        let at_path = fs::metadata(path).ok().filter(Metadata::is_file);
        loop {
            let count = file.read(&mut bytes)?;
            // Checked after reading, because the file may have been truncated at any moment before.
            if !has_bytes_before(&file, offset, &last)? {
                file.rewind()?;
                (offset, last) = (0, Vec::new());
                notes.push(
                    "truncated while it was followed; read from the beginning again".to_owned(),
                );
                continue;
            }
            if count == 0 {
                break;
            }
            offset += count as u64;
            let new = bytes.split_at(count).0;
            last.extend_from_slice(new.split_at(count.saturating_sub(LAST_BYTES)).1);
            last.drain(..last.len().saturating_sub(LAST_BYTES));
            if !sink(new) || Instant::now() >= until {
                return Ok(notes);
            }
        }
        if is_over {
            return Ok(notes);
        }
        let opened = file.metadata()?;
        if at_path
            .is_some_and(|at_path| (at_path.dev(), at_path.ino()) != (opened.dev(), opened.ino()))
        {
            // The new file may be gone already.
            if let Ok(next) = File::open(path) {
                (file, offset, last) = (next, 0, Vec::new());
                notes.push("rotated while it was followed".to_owned());
                continue;
            }
        }
        std::thread::sleep(POLL_INTERVAL.min(until.saturating_duration_since(Instant::now())));
    }
}

/// Returns whether these bytes are still before this position of a file.
fn has_bytes_before(file: &File, offset: u64, last: &[u8]) -> io::Result<bool> {
    let mut actual = vec![0; last.len()];
    match file.read_exact_at(&mut actual, offset.saturating_sub(last.len() as u64)) {
        Ok(()) => Ok(actual == last),
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(false),
        Err(error) => Err(error),
    }
}
