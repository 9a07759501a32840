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

use text::directory::{DirError, DirSource, FileEntry};
use tokio::{runtime::Handle, sync::oneshot};

use super::{
    metadata,
    runner::{Operation, run_read_only},
    syntax::quote_path,
};
use crate::{
    HostError, PathKind, TreeEntry,
    bytes::{random_key, split_once},
    transport::Transport,
};

/// Maximum size of a copied directory; the data of a coordination service usually has some ten million bytes.
const BYTES_MAX: usize = 256 * 1024 * 1024;
/// Maximum number of names in it.
const NAMES_MAX: usize = 20_000;
/// Additional size for names, metadata and markers.
const OVERHEAD_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Maximum number of copies if files appear or disappear, and the time between them. A service only replaces
/// its files at the start and from time to time.
const COPIES_MAX: u32 = 5;
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// Exit code if the directory could not be listed.
const LISTING_FAILED: i32 = 6;
/// The file that the service locks.
const LOCK: &str = "LOCK";

/// A directory that is copied on the first access.
pub(super) struct CopiedDirectory {
    transport: Arc<dyn Transport>,
    path: String,
    runtime: Option<Handle>,
    files: OnceLock<Result<Vec<CopiedFile>, DirError>>,
}

struct CopiedFile {
    entry: FileEntry,
    content: Result<Vec<u8>, DirError>,
}

impl CopiedDirectory {
    /// Creates the reader for a path. It must be read outside the runtime's threads.
    pub(super) fn new(transport: Arc<dyn Transport>, path: &str) -> Self {
        Self {
            transport,
            path: path.to_owned(),
            runtime: Handle::try_current().ok(),
            files: OnceLock::new(),
        }
    }

    fn files(&self) -> Result<&[CopiedFile], DirError> {
        self.files
            .get_or_init(|| self.fetch_blocking())
            .as_deref()
            .map_err(Clone::clone)
    }

    /// Copies the directory in a thread of the runtime, because programs end with the thread that starts them.
    fn fetch_blocking(&self) -> Result<Vec<CopiedFile>, DirError> {
        let lost = || DirError::Io("the host cannot be reached from here".to_owned());
        let runtime = self.runtime.as_ref().ok_or_else(lost)?;
        let (sender, receiver) = oneshot::channel();
        let (transport, path) = (Arc::clone(&self.transport), self.path.clone());
        runtime.spawn(async move { drop(sender.send(fetch_consistent(&*transport, &path).await)) });
        receiver.blocking_recv().unwrap_or_else(|_| Err(lost()))
    }
}

impl DirSource for CopiedDirectory {
    fn path(&self) -> &str {
        &self.path
    }

    fn list(&self) -> Result<Vec<FileEntry>, DirError> {
        Ok(self
            .files()?
            .iter()
            .map(|file| file.entry.clone())
            .collect())
    }

    fn read_at(&self, name: &str, offset: u64, len: u64) -> Result<Vec<u8>, DirError> {
        let copy = self
            .files()?
            .iter()
            .find(|file| file.entry.name == name)
            .ok_or(DirError::NotFound)?;
        let content = copy.content.as_ref().map_err(Clone::clone)?;
        let [offset, len] =
            [offset, len].map(|number| usize::try_from(number).unwrap_or(usize::MAX));
        let rest = content.get(offset..).unwrap_or_default();
        Ok(rest.get(..len).unwrap_or(rest).to_vec())
    }
}

fn source_error(error: HostError) -> DirError {
    match error {
        HostError::NotFound(_) => DirError::NotFound,
        HostError::Denied { .. } => DirError::Denied,
        HostError::Io { why, .. } if why.contains("Not a directory") => DirError::NotADirectory,
        other => DirError::Io(other.to_string()),
    }
}

async fn fetch_consistent(
    transport: &dyn Transport,
    path: &str,
) -> Result<Vec<CopiedFile>, DirError> {
    for _ in 1..COPIES_MAX {
        match fetch(transport, path).await {
            Ok((files, false)) => return Ok(files),
            Ok((_, true)) | Err(DirError::Changed) => tokio::time::sleep(RETRY_DELAY).await,
            Err(error) => return Err(error),
        }
    }
    // A file that disappeared causes an error when it is read.
    fetch(transport, path).await.map(|(files, _)| files)
}

/// Returns the files, and whether some appeared or disappeared in the meantime.
async fn fetch(transport: &dyn Transport, path: &str) -> Result<(Vec<CopiedFile>, bool), DirError> {
    let key = random_key();
    let script = copy_script(&quote_path(path).map_err(source_error)?, &key);
    let limit = BYTES_MAX + OVERHEAD_BYTES_MAX;
    let operation = Operation::short("read", path)
        .with_long_timeout()
        .with_output_limit(limit);
    let output = run_read_only(transport, &script, operation)
        .await
        .map_err(source_error)?;
    match output.code {
        0 => parse_copy(&output.stdout, &key),
        3 => Err(DirError::NoParent),
        4 => Err(DirError::NotADirectory),
        5 => {
            let bytes = String::from_utf8_lossy(&output.stdout).trim().to_owned();
            Err(DirError::Io(format!(
                "{bytes} bytes are too many to copy (at most {BYTES_MAX}); a static build of Firstlight reads them \
                 on the host itself: see `ssh.helper` in the inventory"
            )))
        }
        // The directory exists, so the error is about a file that was just in it.
        LISTING_FAILED => Err(match source_error(output.error()) {
            DirError::NotFound => DirError::Changed,
            other => other,
        }),
        _ => Err(source_error(output.error())),
    }
}

/// Returns a script that prints the metadata and content of each file and a marker with the result of reading.
/// At the end, it prints all metadata again, as the content of a file without a name.
fn copy_script(path: &str, key: &str) -> String {
    let names = metadata::list_script("\"$q\"");
    format!(
        "q={path}\nif ! [ -d \"$q\" ]; then [ -e \"$q\" ] && exit 4; a=${{q%/*}}; [ -d \"${{a:-/}}\" ] || exit 3; \
         ls -d -- \"$q\" > /dev/null; exit 1; fi\n\
         [ -r \"$q\" ] && [ -x \"$q\" ] || {{ ls -- \"$q\" > /dev/null; exit 1; }}\n\
         cd -- \"$q\" || exit 1\ns=0\n\
         for k in $(stat -c %s -- * .[!.]* 2> /dev/null); do s=$((s + k)); done\n\
         if [ \"$s\" -gt {BYTES_MAX} ]; then echo \"$s\"; exit 5; fi\n( {names} ) || exit {LISTING_FAILED}\nprintf '%s\\n' {key}\n\
         for f in * .*; do if [ \"$f\" = {LOCK} ] || [ -L \"$f\" ] || ! [ -f \"$f\" ]; then continue; fi\n\
         printf '%s\\0' \"$f\"; head -c {most} < \"./$f\" 2> /dev/null; printf '\\n{key}%s\\n' \"$?\"; done\n\
         printf '\\0'; ( {names} ); printf '\\n{key}%s\\n' \"$?\"",
        most = BYTES_MAX + 1,
    )
}

fn parse_copy(stdout: &[u8], key: &str) -> Result<(Vec<CopiedFile>, bool), DirError> {
    let broken = || DirError::Io("the copy is damaged".to_owned());
    let (names, rest) = split_once(stdout, format!("{key}\n")).ok_or_else(broken)?;
    let names = parse_listing(names)?;
    let mut contents = parse_contents(rest, key).ok_or_else(broken)?;
    let after = contents
        .remove("")
        .ok_or_else(broken)?
        .and_then(|bytes| parse_listing(&bytes));
    let has_changed = after.map_or(true, |after| identities(&names) != identities(&after));
    let files = names.into_iter().map(|entry| {
        let content = match (entry.name.as_str(), entry.stat.kind) {
            (LOCK, PathKind::File) => Ok(Vec::new()),
            (_, PathKind::File) => contents
                .remove(&entry.name)
                .unwrap_or(Err(DirError::Changed)),
            _ => Err(DirError::NotAFile),
        };
        let stamp = entry.stat.inode.rotate_left(32) ^ entry.stat.modified_ms as u64;
        CopiedFile {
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

fn parse_listing(names: &[u8]) -> Result<Vec<TreeEntry>, DirError> {
    let entries = metadata::parse_entries(names, NAMES_MAX).map_err(DirError::Io)?;
    if entries.len() > NAMES_MAX {
        return Err(DirError::Io(format!("more than {NAMES_MAX} names")));
    }
    Ok(entries)
}

/// Identifies files by name and inode: a file that grows stays the same, a replaced one does not.
fn identities(entries: &[TreeEntry]) -> BTreeSet<(&str, u64)> {
    entries
        .iter()
        .map(|entry| (entry.name.as_str(), entry.stat.inode))
        .collect()
}

type Contents = std::collections::BTreeMap<String, Result<Vec<u8>, DirError>>;

fn parse_contents(mut rest: &[u8], key: &str) -> Option<Contents> {
    let mut files = Contents::new();
    while !rest.is_empty() {
        let (name, after) = split_once(rest, "\0")?;
        let (content, after) = split_once(after, format!("\n{key}"))?;
        let (code, after) = split_once(after, "\n")?;
        rest = after;
        let content = match code {
            // It has grown since it was measured, and only its beginning was sent.
            _ if content.len() > BYTES_MAX => Err(DirError::Changed),
            b"0" => Ok(content.to_vec()),
            _ => Err(DirError::Denied),
        };
        files.insert(String::from_utf8_lossy(name).into_owned(), content);
    }
    Some(files)
}
