//! Predicts a host's files after the actions that come first.
//!
//! Earlier actions are not executed. Files that they rename, copy or remove are traced back to where their
//! content is now. The effect of an earlier command is unknown: if an action would fail because a path exists
//! or is missing, and an earlier command names that path, the command is assumed to solve that. The result of
//! an edit is not predicted. Nothing can be changed through such a host.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::io::AsyncRead;

use crate::{kinds::Files, prelude::*};
use hosts::{
    Answer, Aside, Attributes, Claim, Entry, FileContent, FileKind, Host, HostError, Hosts,
    Identity, Output, Proc, Ran, Replacement, Run, Stat, Stop, Written, above, lock,
};
use runbook::kind::{Command, file_name, words_in};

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
    by: String,
    is_there: bool,
    /// Whether the command names the path, so that it probably changes it on purpose.
    is_meant: bool,
}

/// Where the future content of a path is now.
enum Origin {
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
        let paths = lock(&self.open);
        if prediction.possible != Finding::Fails {
            return prediction;
        }
        let affected: Vec<&Open> = paths
            .iter()
            .filter(|uncertain| prediction.would.contains(&uncertain.path))
            .collect();
        if let Some(Open {
            path,
            by: command,
            is_there,
            ..
        }) = affected.iter().find(|path| path.is_meant)
        {
            let effect = if *is_there {
                "has removed"
            } else {
                "has created"
            };
            let would = format!(
                "would {}, after \u{201c}{command}\u{201d} {effect} {path}",
                kind.describe()
            );
            return feasible(would);
        }
        match affected.iter().find(|path| !path.is_there) {
            Some(Open { by: command, .. }) => {
                let would = format!(
                    "{}, unless \u{201c}{command}\u{201d} creates it, which is unknown",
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
            .filter(move |(name, _)| name == host)
            .map(|(_, kind)| kind)
    }

    /// Returns the host as it will be, or as it is if no action comes first.
    pub fn host(self: &Arc<Self>, name: &HostName) -> Result<Arc<dyn Host>, String> {
        let host = self
            .hosts
            .get(name)
            .ok_or_else(|| format!("the inventory has no host {name}"))?;
        if self.actions.is_empty() {
            return Ok(host);
        }
        Ok(Arc::new(HostAhead {
            host,
            before: Arc::clone(self),
        }))
    }

    /// Traces a path back through the first `count` actions. Also returns the index of the first action from which on
    /// nothing moves it any more.
    async fn place(
        &self,
        host_name: &HostName,
        path: &str,
        count: usize,
    ) -> Result<(Origin, usize), HostError> {
        let (mut host_name, mut path, mut since) = (host_name.clone(), path.to_owned(), 0);
        for (index, (host, kind)) in self.actions.iter().enumerate().take(count).rev() {
            let Some(files) = kind.get::<Files>().filter(|_| *host == host_name) else {
                continue;
            };
            let from = match files {
                Files::MoveAside { path: from, to } => {
                    let moved = to.as_ref().and_then(|to| below(&path, to.as_str()));
                    match (moved, below(&path, from.as_str())) {
                        (Some(rest), _) => format!("{}{rest}", bare(from.as_str())),
                        (None, Some("")) => {
                            let original =
                                Box::pin(self.stat(&host_name, from.as_str(), index)).await?;
                            let emptied =
                                original.filter(|original| original.kind == FileKind::Directory);
                            return Ok((
                                emptied.map_or(Origin::Nothing, Origin::Emptied),
                                index + 1,
                            ));
                        }
                        (None, Some(_)) => return Ok((Origin::Nothing, index + 1)),
                        (None, None) => continue,
                    }
                }
                Files::MoveBack {
                    from, to, absent, ..
                } => match (below(&path, to.as_str()), below(&path, from.as_str())) {
                    (Some(_), _) if *absent => return Ok((Origin::Nothing, index + 1)),
                    (Some(rest), _) => format!("{}{rest}", bare(from.as_str())),
                    (None, Some(_)) => return Ok((Origin::Nothing, index + 1)),
                    (None, None) => continue,
                },
                Files::Remove { path: removed, .. } if below(&path, removed.as_str()).is_some() => {
                    return Ok((Origin::Nothing, index + 1));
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
                        host_name = HostName::from(from_host.as_str());
                    }
                    format!("{}{rest}", bare(from.as_str()))
                }
                _ => continue,
            };
            since = since.max(index + 1);
            path = from;
        }
        Ok((Origin::At(host_name, path), since))
    }

    async fn stat(
        &self,
        name: &HostName,
        path: &str,
        count: usize,
    ) -> Result<Option<Stat>, HostError> {
        let (origin, since) = self.place(name, path, count).await?;
        let stat = match origin {
            Origin::Nothing => None,
            Origin::Emptied(emptied) => Some(emptied),
            Origin::At(host, path) => self.real(&host)?.stat(&path).await?,
        };
        let exists = stat.is_some();
        let later = self
            .actions
            .iter()
            .take(count)
            .skip(since)
            .filter(|(host, _)| host == name);
        let commands = later.filter_map(|(_, kind)| kind.get::<Command>());
        for command in commands.filter(|command| !command.reads) {
            let words = words(command);
            let is_named = names(&words, path);
            if !exists || is_named && words.iter().any(|word| TAKES_AWAY.contains(word)) {
                let uncertain = Open {
                    path: bare(path).to_owned(),
                    by: command.describe(),
                    is_there: exists,
                    is_meant: is_named,
                };
                lock(&self.open).push(uncertain);
            }
        }
        Ok(stat)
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

/// Returns the rest of a path below a directory; empty for the directory itself.
fn below<'p>(path: &'p str, directory: &str) -> Option<&'p str> {
    let rest = bare(path).strip_prefix(bare(directory))?;
    (rest.is_empty() || rest.starts_with('/')).then_some(rest)
}

/// Returns the words of a command, with the program's name instead of its path.
fn words(command: &Command) -> Vec<&str> {
    let mut inputs = command.inputs();
    let program = if command.shell.is_none() {
        inputs.next().map(file_name)
    } else {
        None
    };
    program
        .into_iter()
        .chain(inputs.flat_map(words_in))
        .collect()
}

/// Returns whether these words name a path or a directory above it.
fn names(words: &[&str], path: &str) -> bool {
    words
        .iter()
        .any(|word| word.starts_with('/') && bare(word).len() > 1 && below(path, word).is_some())
}

/// A read-only view of a host after the earlier actions.
#[derive(Debug)]
struct HostAhead {
    host: Arc<dyn Host>,
    before: Arc<Before>,
}

impl HostAhead {
    async fn place(&self, path: &str) -> Result<Origin, HostError> {
        Ok(self
            .before
            .place(self.host.name(), path, self.before.actions.len())
            .await?
            .0)
    }

    /// Returns the host and path where the content of a file is now.
    async fn content(&self, path: &str) -> Result<(Arc<dyn Host>, String), HostError> {
        match self.place(path).await? {
            Origin::At(host_name, path) => Ok((self.before.real(&host_name)?, path)),
            _ => Err(HostError::NotFound(path.to_owned())),
        }
    }

    /// Returns the paths below a directory that earlier actions change.
    fn concerned(&self, path: &str) -> BTreeSet<&str> {
        let paths = self
            .before
            .on(self.host.name())
            .flat_map(|kind| match kind.get() {
                Some(Files::MoveAside { path, to }) => std::iter::once(path).chain(to).collect(),
                Some(Files::MoveBack { from, to, .. }) => vec![from, to],
                Some(
                    Files::Remove { path: to, .. }
                    | Files::Copy { to, .. }
                    | Files::CopyDir { to, .. },
                ) => vec![to],
                _ => Vec::new(),
            });
        paths
            .map(|changed| bare(changed.as_str()))
            .filter(|changed| below(changed, path).is_some_and(|rest| !rest.is_empty()))
            .collect()
    }

    /// Adds the effect of earlier actions to a directory listing.
    async fn with_earlier(
        &self,
        path: &str,
        mut entries: Vec<Entry>,
        recursive: bool,
    ) -> Result<Vec<Entry>, HostError> {
        for changed in self.concerned(path) {
            let name = below(changed, path)
                .unwrap_or_default()
                .trim_start_matches('/')
                .to_owned();
            entries.retain(|entry| below(&entry.name, &name).is_none());
            if !recursive && name.contains('/') {
                continue;
            }
            if let Some(stat) = self.stat(changed).await? {
                entries.push(Entry {
                    name,
                    stat,
                    sha256: None,
                });
            }
        }
        entries.sort_by(|a, b| a.name.cmp(&b.name));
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
        timeout: Duration,
        output: &dyn Output,
        stop: &Stop,
    ) -> Result<Option<Vec<u8>>, HostError> {
        self.host.ask_helper(question, timeout, output, stop).await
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
        let mut contents = Vec::new();
        for path in paths {
            contents.extend(match self.place(path).await? {
                Origin::At(host_name, path) => {
                    self.before
                        .real(&host_name)?
                        .read_files(&[&path], limit)
                        .await?
                }
                _ => vec![None],
            });
        }
        Ok(contents)
    }

    async fn stat(&self, path: &str) -> Result<Option<Stat>, HostError> {
        self.before
            .stat(self.host.name(), path, self.before.actions.len())
            .await
    }

    async fn list(&self, path: &str, limit: usize) -> Result<Vec<Entry>, HostError> {
        let entries = match self.place(path).await? {
            Origin::At(host_name, path) => self.before.real(&host_name)?.list(&path, limit).await?,
            Origin::Emptied(_) => Vec::new(),
            Origin::Nothing => return Err(HostError::NotFound(path.to_owned())),
        };
        self.with_earlier(path, entries, false).await
    }

    async fn tree(
        &self,
        path: &str,
        limit: usize,
        digest_limit: u64,
    ) -> Result<Vec<Entry>, HostError> {
        let entries = match self.place(path).await? {
            Origin::At(host_name, path) => {
                self.before
                    .real(&host_name)?
                    .tree(&path, limit, digest_limit)
                    .await?
            }
            Origin::Emptied(_) => Vec::new(),
            Origin::Nothing => return Err(HostError::NotFound(path.to_owned())),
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
            Origin::At(host_name, path) if host_name == *self.host.name() => {
                self.host.is_mount_point(&path).await
            }
            _ => Ok(false),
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
            Origin::At(host_name, path) if host_name == *self.host.name() => {
                self.host.lock_holder(&path).await
            }
            _ => Ok(None),
        }
    }

    async fn connect(&self, address: &str, timeout: Duration) -> Answer {
        self.host.connect(address, timeout).await
    }

    fn log_source(&self, path: &str) -> Box<dyn logs::replog::Source + Send> {
        self.host.log_source(path)
    }
}
