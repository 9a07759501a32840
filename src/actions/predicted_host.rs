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

use async_trait::async_trait;
use tokio::io::AsyncRead;

use crate::{
    kinds::{Edit, Files},
    prelude::*,
    preview::{Answers, PrecedingActions},
};
use hosts::{
    AsidePlan, Attributes, FileContent, Host, HostError, HostIdentity, Hosts, LockDir, OutputSink,
    PathKind, PortState, ProcessInfo, Replacement, Run, RunResult, Stat, StopSignal, TreeEntry,
    WrittenFile, lock, parent_dir,
};
use runbook::kind::{Command, file_name, shell_words};

const READ_ONLY_REASON: &str = "a preview changes nothing";
/// Programs that remove or rename files.
const REMOVING_PROGRAMS: [&str; 5] = ["rm", "rmdir", "mv", "unlink", "rename"];

/// The earlier actions, in order.
#[derive(Debug)]
pub struct EarlierActions {
    hosts: Hosts,
    actions: PrecedingActions,
    pub(crate) answers: Arc<Answers>,
    /// Paths that an earlier command may change.
    uncertain_paths: Mutex<Vec<UncertainPath>>,
}

/// A path that an earlier command may change.
#[derive(Debug)]
struct UncertainPath {
    path: String,
    command: String,
    exists: bool,
    /// Whether the command names the path, so that it probably changes it on purpose.
    is_named: bool,
}

/// Where the future content of a path is now.
enum Origin {
    Nothing,
    /// The empty directory that remains after its contents were moved.
    Emptied(Stat),
    At(HostName, String),
}

impl EarlierActions {
    pub(crate) fn new(
        hosts: &Hosts,
        actions: PrecedingActions,
        answers: &Arc<Answers>,
    ) -> Arc<Self> {
        Arc::new(Self {
            hosts: hosts.clone(),
            actions,
            answers: answers.clone(),
            uncertain_paths: Mutex::default(),
        })
    }

    /// Returns the prediction, but as unknown if it fails because of something that an earlier command may
    /// change.
    pub fn adjust_prediction(&self, kind: &Kind, prediction: ActionPrediction) -> ActionPrediction {
        let paths = lock(&self.uncertain_paths);
        if prediction.possible != Finding::Fails {
            return prediction;
        }
        let affected: Vec<&UncertainPath> = paths
            .iter()
            .filter(|uncertain| prediction.summary.contains(&uncertain.path))
            .collect();
        if let Some(UncertainPath {
            path,
            command,
            exists: is_there,
            ..
        }) = affected.iter().find(|path| path.is_named)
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
        match affected.iter().find(|path| !path.exists) {
            Some(UncertainPath { command, .. }) => {
                let would = format!(
                    "{}, unless \u{201c}{command}\u{201d} creates it, which is unknown",
                    prediction.summary
                );
                ActionPrediction::new(Finding::Unknown, would)
            }
            None => prediction,
        }
    }

    /// Returns the actions on a host.
    pub fn on_host(&self, host: &HostName) -> impl Iterator<Item = &Kind> {
        self.actions
            .iter()
            .filter(move |(name, _)| name == host)
            .map(|(_, kind)| kind)
    }

    /// Returns the host as it will be, or as it is if no action comes first.
    pub fn predicted_host(self: &Arc<Self>, name: &HostName) -> Result<Arc<dyn Host>, String> {
        let host = self
            .hosts
            .get(name)
            .ok_or_else(|| format!("the inventory has no host {name}"))?;
        if self.actions.is_empty() {
            return Ok(host);
        }
        Ok(Arc::new(PredictedHost {
            host,
            earlier_actions: Arc::clone(self),
        }))
    }

    /// Traces a path back through the first `count` actions. Also returns the index of the first action from which on
    /// nothing moves it any more.
    async fn trace_origin(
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
                    let moved = to
                        .as_ref()
                        .and_then(|to| strip_directory(&path, to.as_str()));
                    match (moved, strip_directory(&path, from.as_str())) {
                        (Some(rest), _) => format!("{}{rest}", trim_slashes(from.as_str())),
                        (None, Some("")) => {
                            let from = trim_slashes(from.as_str());
                            let mut original = Box::pin(self.stat(&host_name, from, index)).await?;
                            if original
                                .as_ref()
                                .is_some_and(|stat| stat.kind == PathKind::Link)
                            {
                                original =
                                    hosts::stat_target(&*self.real_host(&host_name)?, from).await?;
                                // A link without a target stays as it is.
                                if original.is_none() {
                                    continue;
                                }
                            }
                            let emptied =
                                original.filter(|original| original.kind == PathKind::Directory);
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
                } => match (
                    strip_directory(&path, to.as_str()),
                    strip_directory(&path, from.as_str()),
                ) {
                    (Some(_), _) if *absent => return Ok((Origin::Nothing, index + 1)),
                    (Some(rest), _) => format!("{}{rest}", trim_slashes(from.as_str())),
                    (None, Some(_)) => return Ok((Origin::Nothing, index + 1)),
                    (None, None) => continue,
                },
                Files::Remove { path: removed, .. }
                    if strip_directory(&path, removed.as_str()).is_some() =>
                {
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
                    ..
                } => {
                    let Some(rest) = strip_directory(&path, to.as_str()) else {
                        continue;
                    };
                    if let Some(from_host) = from_host {
                        host_name = HostName::from(from_host.as_str());
                    }
                    format!("{}{rest}", trim_slashes(from.as_str()))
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
        let (origin, since) = self.trace_origin(name, path, count).await?;
        let stat = match origin {
            Origin::Nothing => None,
            Origin::Emptied(emptied) => Some(emptied),
            Origin::At(host, path) => self.real_host(&host)?.stat(&path).await?,
        };
        let exists = stat.is_some();
        let later = self
            .actions
            .iter()
            .take(count)
            .skip(since)
            .filter(|(host, _)| host == name);
        let is_written = |kind: &Kind| matches!(kind.get(), Some(Edit::Write { file, .. }) if file.as_str() == path);
        if !exists && later.clone().any(|(_, kind)| is_written(kind)) {
            lock(&self.uncertain_paths).push(UncertainPath {
                path: path.to_owned(),
                command: "edit: write".to_owned(),
                exists,
                is_named: true,
            });
        }
        let commands = later.filter_map(|(_, kind)| kind.get::<Command>());
        for command in commands.filter(|command| !command.reads) {
            let words = command_words(command);
            let is_named = mentions_path(&words, path);
            if !exists || is_named && words.iter().any(|word| REMOVING_PROGRAMS.contains(word)) {
                let uncertain = UncertainPath {
                    path: trim_slashes(path).to_owned(),
                    command: command.describe(),
                    exists,
                    is_named,
                };
                lock(&self.uncertain_paths).push(uncertain);
            }
        }
        Ok(stat)
    }

    fn real_host(&self, name: &HostName) -> Result<Arc<dyn Host>, HostError> {
        self.hosts.get(name).ok_or_else(|| HostError::Unreachable {
            why: format!("the inventory has no host {name}"),
        })
    }
}

fn trim_slashes(path: &str) -> &str {
    path.trim_end_matches('/')
}

/// Returns the rest of a path below a directory; empty for the directory itself.
fn strip_directory<'p>(path: &'p str, directory: &str) -> Option<&'p str> {
    let rest = trim_slashes(path).strip_prefix(trim_slashes(directory))?;
    (rest.is_empty() || rest.starts_with('/')).then_some(rest)
}

/// Returns the words of a command, with the program's name instead of its path.
fn command_words(command: &Command) -> Vec<&str> {
    let mut inputs = command.all_texts();
    let program = if command.shell.is_none() {
        inputs.next().map(file_name)
    } else {
        None
    };
    program
        .into_iter()
        .chain(inputs.flat_map(shell_words))
        .collect()
}

/// Returns whether these words name a path or a directory above it.
fn mentions_path(words: &[&str], path: &str) -> bool {
    words.iter().any(|word| {
        word.starts_with('/')
            && trim_slashes(word).len() > 1
            && strip_directory(path, word).is_some()
    })
}

/// A read-only view of a host after the earlier actions.
#[derive(Debug)]
struct PredictedHost {
    host: Arc<dyn Host>,
    earlier_actions: Arc<EarlierActions>,
}

impl PredictedHost {
    async fn origin(&self, path: &str) -> Result<Origin, HostError> {
        Ok(self
            .earlier_actions
            .trace_origin(self.host.name(), path, self.earlier_actions.actions.len())
            .await?
            .0)
    }

    /// Returns the host and path where the content of a file is now.
    async fn locate_content(&self, path: &str) -> Result<(Arc<dyn Host>, String), HostError> {
        match self.origin(path).await? {
            Origin::At(host_name, path) => Ok((self.earlier_actions.real_host(&host_name)?, path)),
            _ => Err(HostError::NotFound(path.to_owned())),
        }
    }

    /// Returns the paths below a directory that earlier actions change.
    fn changed_paths_below(&self, path: &str) -> BTreeSet<&str> {
        let paths = self
            .earlier_actions
            .on_host(self.host.name())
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
            .map(|changed| trim_slashes(changed.as_str()))
            .filter(|changed| strip_directory(changed, path).is_some_and(|rest| !rest.is_empty()))
            .collect()
    }

    /// Adds the effect of earlier actions to a directory listing.
    async fn apply_earlier_actions(
        &self,
        path: &str,
        mut entries: Vec<TreeEntry>,
        recursive: bool,
    ) -> Result<Vec<TreeEntry>, HostError> {
        for changed in self.changed_paths_below(path) {
            let name = strip_directory(changed, path)
                .unwrap_or_default()
                .trim_start_matches('/')
                .to_owned();
            entries.retain(|entry| strip_directory(&entry.name, &name).is_none());
            if !recursive && name.contains('/') {
                continue;
            }
            if let Some(stat) = self.stat(changed).await? {
                entries.push(TreeEntry {
                    name,
                    stat,
                    sha256: None,
                });
            }
        }
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    fn refuse_change<T>(path: &str) -> Result<T, HostError> {
        Err(HostError::Refused {
            path: path.to_owned(),
            why: READ_ONLY_REASON,
        })
    }
}

#[async_trait]
impl Host for PredictedHost {
    fn name(&self) -> &HostName {
        self.host.name()
    }

    async fn identity(&self) -> Result<HostIdentity, HostError> {
        self.host.identity().await
    }

    async fn exec(
        &self,
        run: &Run,
        output: &dyn OutputSink,
        stop: &StopSignal,
    ) -> Result<RunResult, HostError> {
        self.host.exec(run, output, stop).await
    }

    async fn ask_helper(
        &self,
        question: &[u8],
        timeout: Duration,
        output: &dyn OutputSink,
        stop: &StopSignal,
    ) -> Result<Option<Vec<u8>>, HostError> {
        self.host.ask_helper(question, timeout, output, stop).await
    }

    async fn read_file(&self, path: &str, limit: u64) -> Result<Vec<u8>, HostError> {
        let (host, path) = self.locate_content(path).await?;
        host.read_file(&path, limit).await
    }

    async fn read_tail(&self, path: &str, limit: u64) -> Result<Vec<u8>, HostError> {
        let (host, path) = self.locate_content(path).await?;
        host.read_tail(&path, limit).await
    }

    async fn reader(&self, path: &str) -> Result<Box<dyn AsyncRead + Send + Unpin>, HostError> {
        let (host, path) = self.locate_content(path).await?;
        host.reader(&path).await
    }

    async fn write_atomic(
        &self,
        path: &str,
        _: &mut (dyn AsyncRead + Send + Unpin),
        _: &Attributes,
        _: Option<&str>,
    ) -> Result<WrittenFile, HostError> {
        Self::refuse_change(path)
    }

    async fn read_files(
        &self,
        paths: &[&str],
        limit: u64,
    ) -> Result<Vec<Option<FileContent>>, HostError> {
        let mut contents = Vec::new();
        for path in paths {
            contents.extend(match self.origin(path).await? {
                Origin::At(host_name, path) => {
                    self.earlier_actions
                        .real_host(&host_name)?
                        .read_files(&[&path], limit)
                        .await?
                }
                _ => vec![None],
            });
        }
        Ok(contents)
    }

    async fn stat(&self, path: &str) -> Result<Option<Stat>, HostError> {
        self.earlier_actions
            .stat(self.host.name(), path, self.earlier_actions.actions.len())
            .await
    }

    async fn list(&self, path: &str, limit: usize) -> Result<Vec<TreeEntry>, HostError> {
        let entries = match self.origin(path).await? {
            Origin::At(host_name, path) => {
                self.earlier_actions
                    .real_host(&host_name)?
                    .list(&path, limit)
                    .await?
            }
            Origin::Emptied(_) => Vec::new(),
            Origin::Nothing => return Err(HostError::NotFound(path.to_owned())),
        };
        self.apply_earlier_actions(path, entries, false).await
    }

    async fn tree(
        &self,
        path: &str,
        limit: usize,
        digest_limit: u64,
    ) -> Result<Vec<TreeEntry>, HostError> {
        let entries = match self.origin(path).await? {
            Origin::At(host_name, path) => {
                self.earlier_actions
                    .real_host(&host_name)?
                    .tree(&path, limit, digest_limit)
                    .await?
            }
            Origin::Emptied(_) => Vec::new(),
            Origin::Nothing => return Err(HostError::NotFound(path.to_owned())),
        };
        self.apply_earlier_actions(path, entries, true).await
    }

    async fn rename(&self, from: &str, _: &str) -> Result<(), HostError> {
        Self::refuse_change(from)
    }

    async fn replace(&self, path: &str, _: &Replacement<'_>) -> Result<(), HostError> {
        Self::refuse_change(path)
    }

    async fn set_aside(&self, path: &str, _: &AsidePlan<'_>) -> Result<(), HostError> {
        Self::refuse_change(path)
    }

    async fn restore_aside(
        &self,
        from: &str,
        _: &str,
        _: &str,
        _: &str,
    ) -> Result<bool, HostError> {
        Self::refuse_change(from)
    }

    async fn remove(&self, path: &str) -> Result<bool, HostError> {
        Self::refuse_change(path)
    }

    async fn make_dir(&self, path: &str, _: &Attributes) -> Result<(), HostError> {
        Self::refuse_change(path)
    }

    async fn is_mount_point(&self, path: &str) -> Result<bool, HostError> {
        match self.origin(path).await? {
            Origin::At(host_name, path) if host_name == *self.host.name() => {
                let known = &self.earlier_actions.answers.is_mount_point;
                let ask = self.host.is_mount_point(&path);
                known.get_or_ask(&host_name, path.clone(), ask).await
            }
            _ => Ok(false),
        }
    }

    async fn acquire_lock(&self, claim: &LockDir, _: &[(String, String)]) -> Result<(), HostError> {
        Self::refuse_change(&format!("{claim:?}"))
    }

    async fn release_lock(&self, claim: &LockDir) -> Result<bool, HostError> {
        Self::refuse_change(&format!("{claim:?}"))
    }

    async fn append(&self, path: &str, _: u64, _: &[u8]) -> Result<(), HostError> {
        Self::refuse_change(path)
    }

    async fn sha256(&self, path: &str) -> Result<String, HostError> {
        let (host, path) = self.locate_content(path).await?;
        host.sha256(&path).await
    }

    /// If the directory does not exist yet, the file system of the nearest existing parent is used.
    async fn free_bytes(&self, path: &str) -> Result<u64, HostError> {
        let mut path = path;
        while path != "/" && self.host.stat(path).await?.is_none() {
            path = parent_dir(path);
        }
        let known = &self.earlier_actions.answers.free_bytes;
        let ask = self.host.free_bytes(path);
        known.get_or_ask(self.name(), path.to_owned(), ask).await
    }

    async fn processes(&self) -> Result<Vec<ProcessInfo>, HostError> {
        self.host.processes().await
    }

    async fn lock_holder(&self, path: &str) -> Result<Option<i32>, HostError> {
        match self.origin(path).await? {
            Origin::At(host_name, path) if host_name == *self.host.name() => {
                self.host.lock_holder(&path).await
            }
            _ => Ok(None),
        }
    }

    async fn probe_port(&self, address: &str, timeout: Duration) -> PortState {
        self.host.probe_port(address, timeout).await
    }

    fn open_directory(&self, path: &str) -> Box<dyn text::directory::DirSource + Send> {
        self.host.open_directory(path)
    }
}
