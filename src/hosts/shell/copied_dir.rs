//! Copies a service's directory for readers that need random access, which is not possible over a shell.
//!
//! If a copy of Firstlight is allowed on the host, it reads the directory there, and only small or empty ones
//! are copied.
//!
//! The whole directory is copied on the first access, within limits, and again if files appeared or disappeared
//! in the meantime, because a mix of two states never existed. `LOCK` is always empty and never opened.

use std::{
    collections::BTreeSet,
    sync::{Arc, OnceLock},
    time::Duration,
};

use text::directory::{FileEntry, Source, SourceError};
use tokio::{runtime::Handle, sync::oneshot};

use super::{
    metadata,
    runner::{Operation, look},
    syntax::word,
};
use crate::{
    Entry, FileKind, HostError,
    bytes::{random_key, split_once},
    transport::Line,
};

/// Maximum size of a copied directory; the data of a coordination service usually has some ten million bytes.
const BYTES_MAX: usize = 256 * 1024 * 1024;
/// Maximum number of names in it.
const NAMES_MAX: usize = 20_000;
/// Additional size for names, metadata and markers.
const AROUND_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Maximum number of copies if files appear or disappear, and the time between them. A service only replaces
/// its files at the start and from time to time.
const COPIES_MAX: u32 = 5;
const BETWEEN: Duration = Duration::from_millis(500);
/// Exit code if the directory could not be listed.
const LISTING: i32 = 6;
/// The file that the service locks.
const LOCK: &str = "LOCK";

/// A directory that is copied on the first access.
pub(super) struct Copied {
    line: Arc<dyn Line>,
    path: String,
    runtime: Option<Handle>,
    found: OnceLock<Result<Vec<File>, SourceError>>,
}

struct File {
    entry: FileEntry,
    content: Result<Vec<u8>, SourceError>,
}

impl Copied {
    /// Creates the reader for a path. It must be read outside the runtime's threads.
    pub(super) fn new(transport: Arc<dyn Line>, path: &str) -> Self {
        Self {
            line: transport,
            path: path.to_owned(),
            runtime: Handle::try_current().ok(),
            found: OnceLock::new(),
        }
    }

    fn found(&self) -> Result<&[File], SourceError> {
        self.found
            .get_or_init(|| self.fetched())
            .as_deref()
            .map_err(Clone::clone)
    }

    /// Copies the directory in a thread of the runtime, because programs end with the thread that starts them.
    fn fetched(&self) -> Result<Vec<File>, SourceError> {
        let lost = || SourceError::Io("the host cannot be reached from here".to_owned());
        let runtime = self.runtime.as_ref().ok_or_else(lost)?;
        let (sender, receiver) = oneshot::channel();
        let (transport, path) = (Arc::clone(&self.line), self.path.clone());
        runtime.spawn(async move { drop(sender.send(fetch_one_state(&*transport, &path).await)) });
        receiver.blocking_recv().unwrap_or_else(|_| Err(lost()))
    }
}

impl Source for Copied {
    fn path(&self) -> &str {
        &self.path
    }

    fn list(&self) -> Result<Vec<FileEntry>, SourceError> {
        Ok(self
            .found()?
            .iter()
            .map(|file| file.entry.clone())
            .collect())
    }

    fn read_at(&self, name: &str, offset: u64, len: u64) -> Result<Vec<u8>, SourceError> {
        let copy = self
            .found()?
            .iter()
            .find(|file| file.entry.name == name)
            .ok_or(SourceError::NotFound)?;
        let content = copy.content.as_ref().map_err(Clone::clone)?;
        let [offset, len] =
            [offset, len].map(|number| usize::try_from(number).unwrap_or(usize::MAX));
        let rest = content.get(offset..).unwrap_or_default();
        Ok(rest.get(..len).unwrap_or(rest).to_vec())
    }
}

fn source_error(error: HostError) -> SourceError {
    match error {
        HostError::NotFound(_) => SourceError::NotFound,
        HostError::Denied { .. } => SourceError::Denied,
        HostError::Io { why, .. } if why.contains("Not a directory") => SourceError::NotADirectory,
        other => SourceError::Io(other.to_string()),
    }
}

async fn fetch_one_state(transport: &dyn Line, path: &str) -> Result<Vec<File>, SourceError> {
    for _ in 1..COPIES_MAX {
        match fetch(transport, path).await {
            Ok((files, false)) => return Ok(files),
            Ok((_, true)) | Err(SourceError::Changed) => tokio::time::sleep(BETWEEN).await,
            Err(error) => return Err(error),
        }
    }
    // A file that disappeared causes an error when it is read.
    fetch(transport, path).await.map(|(files, _)| files)
}

/// Returns the files, and whether some appeared or disappeared in the meantime.
async fn fetch(transport: &dyn Line, path: &str) -> Result<(Vec<File>, bool), SourceError> {
    let key = random_key();
    let script = script(&word(path).map_err(source_error)?, &key);
    let limit = BYTES_MAX + AROUND_BYTES_MAX;
    let operation = Operation::moment("read", path).long().at_most(limit);
    let output = look(transport, &script, operation)
        .await
        .map_err(source_error)?;
    match output.code {
        0 => parse_copy(&output.out, &key),
        3 => Err(SourceError::NoParent),
        4 => Err(SourceError::NotADirectory),
        5 => {
            let bytes = String::from_utf8_lossy(&output.out).trim().to_owned();
            Err(SourceError::Io(format!(
                "{bytes} bytes are too many to copy (at most {BYTES_MAX}); a static build of Firstlight reads them \
                 on the host itself: see `ssh.helper` in the inventory"
            )))
        }
        // The directory exists, so the error is about a file that was just in it.
        LISTING => Err(match source_error(output.failure()) {
            SourceError::NotFound => SourceError::Changed,
            other => other,
        }),
        _ => Err(source_error(output.failure())),
    }
}

/// Returns a script that prints the metadata and content of each file and a marker with the result of reading.
/// At the end, it prints all metadata again, as the content of a file without a name.
fn script(path: &str, key: &str) -> String {
    let names = metadata::list_script("\"$q\"");
    format!(
        "q={path}\nif ! [ -d \"$q\" ]; then [ -e \"$q\" ] && exit 4; a=${{q%/*}}; [ -d \"${{a:-/}}\" ] || exit 3; \
         ls -d -- \"$q\" > /dev/null; exit 1; fi\n\
         [ -r \"$q\" ] && [ -x \"$q\" ] || {{ ls -- \"$q\" > /dev/null; exit 1; }}\n\
         k=$(du -sk -- \"$q\" 2> /dev/null | cut -f 1); s=$((${{k:-0}} * 1024))\n\
         if [ \"$s\" -gt {most} ]; then echo \"$s\"; exit 5; fi\n\
         cd -- \"$q\" || exit 1\n( {names} ) || exit {LISTING}\nprintf '%s\\n' {key}\n\
         for f in * .*; do if [ \"$f\" = {LOCK} ] || [ -L \"$f\" ] || ! [ -f \"$f\" ]; then continue; fi\n\
         printf '%s\\0' \"$f\"; head -c {most} < \"./$f\" 2> /dev/null; printf '\\n{key}%s\\n' \"$?\"; done\n\
         printf '\\0'; ( {names} ); printf '\\n{key}%s\\n' \"$?\"",
        most = BYTES_MAX + 1,
    )
}

fn parse_copy(stdout: &[u8], key: &str) -> Result<(Vec<File>, bool), SourceError> {
    let broken = || SourceError::Io("the copy is damaged".to_owned());
    let (names, rest) = split_once(stdout, format!("{key}\n")).ok_or_else(broken)?;
    let names = read(names)?;
    let mut contents = contents(rest, key).ok_or_else(broken)?;
    let after = contents
        .remove("")
        .ok_or_else(broken)?
        .and_then(|bytes| read(&bytes));
    let has_changed = after.map_or(true, |after| identities(&names) != identities(&after));
    let files = names.into_iter().map(|entry| {
        let content = match (entry.name.as_str(), entry.stat.kind) {
            (LOCK, FileKind::File) => Ok(Vec::new()),
            (_, FileKind::File) => contents
                .remove(&entry.name)
                .unwrap_or(Err(SourceError::Changed)),
            _ => Err(SourceError::NotAFile),
        };
        let stamp = entry.stat.inode.rotate_left(32) ^ entry.stat.modified_ms as u64;
        File {
            entry: FileEntry {
                name: entry.name,
                len: entry.stat.len,
                stamp,
            },
            content,
        }
    });
    Ok((files.collect(), has_changed))
}

fn read(names: &[u8]) -> Result<Vec<Entry>, SourceError> {
    let entries = metadata::read(names, NAMES_MAX).map_err(SourceError::Io)?;
    if entries.len() > NAMES_MAX {
        return Err(SourceError::Io(format!("more than {NAMES_MAX} names")));
    }
    Ok(entries)
}

/// Identifies files by name and inode: a file that grows stays the same, a replaced one does not.
fn identities(entries: &[Entry]) -> BTreeSet<(&str, u64)> {
    entries
        .iter()
        .map(|entry| (entry.name.as_str(), entry.stat.inode))
        .collect()
}

type Contents = std::collections::BTreeMap<String, Result<Vec<u8>, SourceError>>;

fn contents(mut rest: &[u8], key: &str) -> Option<Contents> {
    let mut files = Contents::new();
    while !rest.is_empty() {
        let (name, after) = split_once(rest, "\0")?;
        let (content, after) = split_once(after, format!("\n{key}"))?;
        let (code, after) = split_once(after, "\n")?;
        rest = after;
        let content = (code == b"0")
            .then(|| content.to_vec())
            .ok_or(SourceError::Denied);
        files.insert(String::from_utf8_lossy(name).into_owned(), content);
    }
    Some(files)
}
