//! Predicts how a host looks after the actions that come first.
//!
//! Earlier actions are not executed. Files that they rename, copy or remove are traced back to where their
//! content is now. The effect of an earlier command is unknown: if an action would fail because a path exists
//! or is missing, and an earlier command names that path, the command is assumed to solve that. The result of
//! an edit is not predicted. Nothing can be changed through such a host.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use tokio::io::AsyncRead;

use crate::kinds::{Files, Typed, typed};
use hosts::{
    Answer, Aside, Attributes, Claim, Entry, FileContent, FileKind, Host, HostError, Hosts,
    Identity, Output, Proc, Ran, Replacement, Run, Stat, Stop, Written, above, lock,
};
use runbook::{
    kind::{Command, Kind},
    model::HostName,
    plan::describe,
    text::{Slot, Text},
};
use session::{Finding, Prediction};

const ONLY_FORESEEN: &str = "a preview changes nothing";
/// Programs that remove or rename files.
const TAKES_AWAY: [&str; 5] = ["rm", "rmdir", "mv", "unlink", "rename"];

/// The earlier actions, in order.
#[derive(Debug)]
pub(super) struct Before {
    hosts: Hosts,
    actions: Vec<(HostName, Kind)>,
    /// Paths that an earlier command may change.
    open: Mutex<Vec<Open>>,
}

/// A path that an earlier command may change.
#[derive(Debug)]
struct Open {
    path: String,
    /// The command line.
    by: String,
    is_there: bool,
    /// Whether the command names the path, so that it probably changes it on purpose.
    is_meant: bool,
}

/// The place at which the future content of a path is now.
enum Place {
    Nothing,
    /// The empty directory that remains after its contents were moved.
    Emptied(Stat),
    At(HostName, String),
}

impl Before {
    pub fn new(hosts: &Hosts, actions: Vec<(HostName, Kind)>) -> Arc<Self> {
        Arc::new(Self {
            hosts: hosts.clone(),
            actions,
            open: Mutex::default(),
        })
    }

    /// Returns the prediction, but as unknown if it fails because of something that an earlier command may
    /// change.
    pub fn judge(&self, kind: &Kind, prediction: Prediction) -> Prediction {
        let open = lock(&self.open);
        if prediction.possible != Finding::Fails {
            return prediction;
        }
        let concerned: Vec<&Open> = open
            .iter()
            .filter(|open| prediction.would.contains(&open.path))
            .collect();
        if let Some(Open {
            path, by, is_there, ..
        }) = concerned.iter().find(|open| open.is_meant)
        {
            let does = if *is_there {
                "has removed"
            } else {
                "has created"
            };
            let would = format!(
                "would {}, after \u{201c}{by}\u{201d} {does} {path}",
                describe(kind)
            );
            return Prediction::new(Finding::Holds, would);
        }
        match concerned.iter().find(|open| !open.is_there) {
            Some(Open { by, .. }) => {
                let would = format!(
                    "{}, unless \u{201c}{by}\u{201d} creates it, which is unknown",
                    prediction.would
                );
                Prediction::new(Finding::Unknown, would)
            }
            None => prediction,
        }
    }

    /// Returns the actions on a host.
    pub fn on(&self, host: &HostName) -> impl Iterator<Item = &Kind> {
        self.actions
            .iter()
            .filter(move |(on, _)| on == host)
            .map(|(_, kind)| kind)
    }

    /// Returns the host as it will be, or as it is if no action comes first.
    pub fn host(self: &Arc<Self>, name: &HostName) -> Option<Arc<dyn Host>> {
        let host = self.hosts.get(name)?;
        Some(if self.actions.is_empty() {
            host
        } else {
            Arc::new(HostAhead {
                host,
                before: Arc::clone(self),
            })
        })
    }

    /// Traces a path back through the first `count` actions. The number is that of the first action after which
    /// it did not move.
    async fn place(
        &self,
        name: &HostName,
        path: &str,
        count: usize,
    ) -> Result<(Place, usize), HostError> {
        let (mut name, mut path, mut since) = (name.clone(), path.to_owned(), 0);
        for (at, (host, kind)) in self.actions.iter().enumerate().take(count).rev() {
            let Typed::Files(files) = typed(kind) else {
                continue;
            };
            if *host != name {
                continue;
            }
            let from = match files {
                Files::MoveAside { path: from, to } => {
                    let moved = to.as_ref().and_then(|to| below(&path, to.as_str()));
                    match (moved, below(&path, from.as_str())) {
                        (Some(rest), _) => format!("{}{rest}", bare(from.as_str())),
                        (None, Some("")) => {
                            let was = Box::pin(self.stat(&name, from.as_str(), at)).await?;
                            let left = was.filter(|was| was.kind == FileKind::Directory);
                            return Ok((left.map_or(Place::Nothing, Place::Emptied), at + 1));
                        }
                        (None, Some(_)) => return Ok((Place::Nothing, at + 1)),
                        (None, None) => continue,
                    }
                }
                Files::MoveBack {
                    from, to, absent, ..
                } => match (below(&path, to.as_str()), below(&path, from.as_str())) {
                    (Some(_), _) if *absent => return Ok((Place::Nothing, at + 1)),
                    (Some(rest), _) => format!("{}{rest}", bare(from.as_str())),
                    (None, Some(_)) => return Ok((Place::Nothing, at + 1)),
                    (None, None) => continue,
                },
                Files::Remove { path: gone, .. } if below(&path, gone.as_str()).is_some() => {
                    return Ok((Place::Nothing, at + 1));
                }
                Files::Copy {
                    from,
                    from_host,
                    to,
                    ..
                }
                | Files::CopyDir {
                    from,
                    from_host,
                    to,
                } => {
                    let Some(rest) = below(&path, to.as_str()) else {
                        continue;
                    };
                    if let Some(from_host) = from_host {
                        name = HostName::from(from_host.as_str());
                    }
                    format!("{}{rest}", bare(from.as_str()))
                }
                Files::Remove { .. }
                | Files::SaveDeleted { .. }
                | Files::Exists { .. }
                | Files::Absent { .. }
                | Files::MovedAside { .. }
                | Files::MovedBack { .. }
                | Files::Same { .. } => continue,
            };
            since = since.max(at + 1);
            path = from;
        }
        Ok((Place::At(name, path), since))
    }

    async fn stat(
        &self,
        name: &HostName,
        path: &str,
        count: usize,
    ) -> Result<Option<Stat>, HostError> {
        let (place, since) = self.place(name, path, count).await?;
        let found = match place {
            Place::Nothing => None,
            Place::Emptied(left) => Some(left),
            Place::At(on, path) => self.real(&on)?.stat(&path).await?,
        };
        let is_there = found.is_some();
        let later = self
            .actions
            .iter()
            .take(count)
            .skip(since)
            .filter(|(on, _)| on == name);
        for (_, kind) in later
            .filter(|(_, kind)| matches!(typed(kind), Typed::Command(command) if !command.reads))
        {
            let words = words(kind);
            let is_meant = names(&words, path);
            if !is_there || is_meant && words.iter().any(|word| TAKES_AWAY.contains(&word.as_str()))
            {
                let open = Open {
                    path: bare(path).to_owned(),
                    by: describe(kind),
                    is_there,
                    is_meant,
                };
                lock(&self.open).push(open);
            }
        }
        Ok(found)
    }

    fn real(&self, name: &HostName) -> Result<Arc<dyn Host>, HostError> {
        self.hosts.get(name).ok_or_else(|| HostError::NotReached {
            why: format!("the inventory has no host {name}"),
        })
    }
}

fn bare(path: &str) -> &str {
    path.trim_end_matches('/')
}

/// Returns the rest of a path below `of`; empty for `of` itself.
fn below<'p>(path: &'p str, of: &str) -> Option<&'p str> {
    let rest = bare(path).strip_prefix(bare(of))?;
    (rest.is_empty() || rest.starts_with('/')).then_some(rest)
}

/// Returns the words of a command, without the program and its directory.
fn words(kind: &Kind) -> Vec<String> {
    let mut kind = kind.clone();
    let is_line = matches!(typed(&kind), Typed::Command(command) if command.shell.is_some());
    if let Some(command) = kind.get_mut::<Command>() {
        command.cwd = None;
    }
    let mut texts = Vec::new();
    kind.texts(&mut |slot| {
        texts.push(match slot {
            Slot::Plain(text) | Slot::Private(text) => text.as_str().to_owned(),
            Slot::Shell(text) => text.as_str().to_owned(),
        });
    });
    let program = texts
        .first()
        .filter(|_| !is_line)
        .map(|program| program.rsplit('/').next().unwrap_or_default().to_owned());
    let rest = texts.into_iter().skip(usize::from(program.is_some()));
    let words = rest.flat_map(|text| {
        text.split(|char: char| char.is_whitespace() || "'\"=;|&<>(){}".contains(char))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    });
    program
        .into_iter()
        .chain(words.filter(|word| !word.is_empty()))
        .collect()
}

/// Returns whether these words name a path or a directory above it.
fn names(words: &[String], path: &str) -> bool {
    words
        .iter()
        .any(|word| word.starts_with('/') && bare(word).len() > 1 && below(path, word).is_some())
}

/// A host as it will be.
#[derive(Debug)]
struct HostAhead {
    host: Arc<dyn Host>,
    before: Arc<Before>,
}

impl HostAhead {
    async fn place(&self, path: &str) -> Result<Place, HostError> {
        Ok(self
            .before
            .place(self.host.name(), path, self.before.actions.len())
            .await?
            .0)
    }

    /// Returns the host and path where the content of a file is now.
    async fn content(&self, path: &str) -> Result<(Arc<dyn Host>, String), HostError> {
        match self.place(path).await? {
            Place::At(on, path) => Ok((self.before.real(&on)?, path)),
            Place::Nothing | Place::Emptied(_) => Err(HostError::NotFound(path.to_owned())),
        }
    }

    /// Returns the paths below a directory that earlier actions change.
    fn concerned(&self, path: &str) -> Vec<String> {
        let mut found = Vec::new();
        for kind in self.before.on(self.host.name()) {
            let Typed::Files(files) = typed(kind) else {
                continue;
            };
            let paths: Vec<&str> = match files {
                Files::MoveAside { path, to } => {
                    std::iter::once(path).chain(to).map(Text::as_str).collect()
                }
                Files::MoveBack { from, to, .. } => vec![from.as_str(), to.as_str()],
                Files::Remove { path, .. } => vec![path.as_str()],
                Files::Copy { to, .. } | Files::CopyDir { to, .. } => vec![to.as_str()],
                Files::SaveDeleted { .. }
                | Files::Exists { .. }
                | Files::Absent { .. }
                | Files::MovedAside { .. }
                | Files::MovedBack { .. }
                | Files::Same { .. } => Vec::new(),
            };
            found.extend(
                paths
                    .into_iter()
                    .filter(|one| below(one, path).is_some_and(|rest| !rest.is_empty()))
                    .map(bare)
                    .map(str::to_owned),
            );
        }
        found.sort();
        found.dedup();
        found
    }

    /// Adds the effect of earlier actions to a directory listing.
    async fn with_earlier(
        &self,
        path: &str,
        mut entries: Vec<Entry>,
        deep: bool,
    ) -> Result<Vec<Entry>, HostError> {
        for one in self.concerned(path) {
            let name = below(&one, path)
                .unwrap_or_default()
                .trim_start_matches('/')
                .to_owned();
            entries.retain(|entry| below(&entry.name, &name).is_none());
            if !deep && name.contains('/') {
                continue;
            }
            if let Some(stat) = self.stat(&one).await? {
                entries.push(Entry {
                    name,
                    stat,
                    sha256: None,
                });
            }
        }
        entries.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(entries)
    }

    fn refused<T>(path: &str) -> Result<T, HostError> {
        Err(HostError::Refused {
            path: path.to_owned(),
            why: ONLY_FORESEEN,
        })
    }
}

#[async_trait]
impl Host for HostAhead {
    fn name(&self) -> &HostName {
        self.host.name()
    }

    async fn identity(&self) -> Result<Identity, HostError> {
        self.host.identity().await
    }

    async fn exec(&self, run: &Run, output: &dyn Output, stop: &Stop) -> Result<Ran, HostError> {
        self.host.exec(run, output, stop).await
    }

    async fn ask_helper(
        &self,
        question: &[u8],
        within: Duration,
        output: &dyn Output,
        stop: &Stop,
    ) -> Result<Option<Vec<u8>>, HostError> {
        self.host.ask_helper(question, within, output, stop).await
    }

    async fn read_file(&self, path: &str, limit: u64) -> Result<Vec<u8>, HostError> {
        let (host, path) = self.content(path).await?;
        host.read_file(&path, limit).await
    }

    async fn read_end(&self, path: &str, limit: u64) -> Result<Vec<u8>, HostError> {
        let (host, path) = self.content(path).await?;
        host.read_end(&path, limit).await
    }

    async fn reader(&self, path: &str) -> Result<Box<dyn AsyncRead + Send + Unpin>, HostError> {
        let (host, path) = self.content(path).await?;
        host.reader(&path).await
    }

    async fn write_atomic(
        &self,
        path: &str,
        _: &mut (dyn AsyncRead + Send + Unpin),
        _: &Attributes,
        _: Option<&str>,
    ) -> Result<Written, HostError> {
        Self::refused(path)
    }

    async fn read_files(
        &self,
        paths: &[&str],
        limit: u64,
    ) -> Result<Vec<Option<FileContent>>, HostError> {
        let mut found = Vec::new();
        for path in paths {
            found.extend(match self.place(path).await? {
                Place::At(on, path) => self.before.real(&on)?.read_files(&[&path], limit).await?,
                Place::Nothing | Place::Emptied(_) => vec![None],
            });
        }
        Ok(found)
    }

    async fn stat(&self, path: &str) -> Result<Option<Stat>, HostError> {
        self.before
            .stat(self.host.name(), path, self.before.actions.len())
            .await
    }

    async fn list(&self, path: &str, limit: usize) -> Result<Vec<Entry>, HostError> {
        let entries = match self.place(path).await? {
            Place::At(on, path) => self.before.real(&on)?.list(&path, limit).await?,
            Place::Emptied(_) => Vec::new(),
            Place::Nothing => return Err(HostError::NotFound(path.to_owned())),
        };
        self.with_earlier(path, entries, false).await
    }

    async fn tree(&self, path: &str, limit: usize, digested: u64) -> Result<Vec<Entry>, HostError> {
        let entries = match self.place(path).await? {
            Place::At(on, path) => self.before.real(&on)?.tree(&path, limit, digested).await?,
            Place::Emptied(_) => Vec::new(),
            Place::Nothing => return Err(HostError::NotFound(path.to_owned())),
        };
        self.with_earlier(path, entries, true).await
    }

    async fn rename(&self, from: &str, _: &str) -> Result<(), HostError> {
        Self::refused(from)
    }

    async fn replace(&self, path: &str, _: &Replacement<'_>) -> Result<(), HostError> {
        Self::refused(path)
    }

    async fn set_aside(&self, path: &str, _: &Aside<'_>) -> Result<(), HostError> {
        Self::refused(path)
    }

    async fn put_back(&self, from: &str, _: &str, _: &str, _: &str) -> Result<bool, HostError> {
        Self::refused(from)
    }

    async fn remove(&self, path: &str) -> Result<bool, HostError> {
        Self::refused(path)
    }

    async fn make_dir(&self, path: &str, _: &Attributes) -> Result<(), HostError> {
        Self::refused(path)
    }

    async fn is_mount_point(&self, path: &str) -> Result<bool, HostError> {
        match self.place(path).await? {
            Place::At(on, path) if on == *self.host.name() => self.host.is_mount_point(&path).await,
            Place::At(..) | Place::Nothing | Place::Emptied(_) => Ok(false),
        }
    }

    async fn take(&self, claim: &Claim, _: &[(String, String)]) -> Result<(), HostError> {
        Self::refused(&format!("{claim:?}"))
    }

    async fn let_go(&self, claim: &Claim) -> Result<bool, HostError> {
        Self::refused(&format!("{claim:?}"))
    }

    async fn append(&self, path: &str, _: u64, _: &[u8]) -> Result<(), HostError> {
        Self::refused(path)
    }

    async fn sha256(&self, path: &str) -> Result<String, HostError> {
        let (host, path) = self.content(path).await?;
        host.sha256(&path).await
    }

    /// If the directory does not exist yet, the file system of the nearest existing parent is used.
    async fn free_bytes(&self, path: &str) -> Result<u64, HostError> {
        let mut path = path;
        while path != "/" && self.host.stat(path).await?.is_none() {
            path = above(path);
        }
        self.host.free_bytes(path).await
    }

    async fn processes(&self) -> Result<Vec<Proc>, HostError> {
        self.host.processes().await
    }

    async fn lock_holder(&self, path: &str) -> Result<Option<i32>, HostError> {
        match self.place(path).await? {
            Place::At(on, path) if on == *self.host.name() => self.host.lock_holder(&path).await,
            Place::At(..) | Place::Nothing | Place::Emptied(_) => Ok(None),
        }
    }

    async fn connect(&self, at: &str, within: Duration) -> Answer {
        self.host.connect(at, within).await
    }

    fn log_source(&self, path: &str) -> Box<dyn logs::replog::Source + Send> {
        self.host.log_source(path)
    }
}
