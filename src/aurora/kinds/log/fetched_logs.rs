//! Brings the intact entries of the hosts' replicas to this machine, to read them together.

use crate::{
    log::{earlier_outputs::replica_path, progress::read_replica, restored_log::renamed_path},
    outputs::SavedLog,
    remote_check::{self, FileProbe, FileReport},
};
use futures_util::future::join_all;

use actions::{evidence::EvidenceStore, prelude::*};
use hosts::known_digests::sha256_of_bytes;
use logs::replog::{Losses, MemoryDir, Reading, ReplicaCopy, ReplicaSource, files_with_wal};

/// Which directory to read if this session has renamed a host's log.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum WhichLog {
    Original,
    Present,
}

/// Returns the logs of the hosts in a register of `replica`, and a line for each one that cannot be read.
pub(crate) async fn fetch_logs(
    context: &Context<'_>,
    replicas: &str,
    which: WhichLog,
) -> (Vec<FetchedLog>, Vec<String>) {
    let hosts = context.hosts_in(replicas);
    let hosts: Vec<_> = hosts.filter(|host| !context.is_excluded(host)).collect();
    let fetched = join_all(hosts.iter().map(async |host| {
        let path = replica_path(context, replicas, host.as_str());
        fetch_readable_entries(context, host, &path.ok_or("its log is unknown")?, which).await
    }))
    .await;
    let (mut logs, mut unread) = (Vec::new(), Vec::new());
    for (host, files) in hosts.into_iter().zip(fetched) {
        match files {
            Ok(files) => logs.extend(files),
            Err(why) => unread.push(format!("the log of {host} could not be read: {why}")),
        }
    }
    (logs, unread)
}

pub(crate) fn read_together(logs: &[FetchedLog], quorum: usize) -> Result<Reading<'_>, String> {
    let sources: Vec<_> = logs.iter().map(FetchedLog::source).collect();
    Reading::read(&sources, Some(quorum)).map_err(error_text)
}

/// The intact entries of a host's replica, and the traces of the others.
pub(crate) struct FetchedLog {
    pub host: String,
    files: MemoryDir,
    losses: Losses,
    sha256: String,
}

impl FetchedLog {
    fn new(host: &str, path: &str, copy: ReplicaCopy, sha256: String) -> Self {
        let files = files_with_wal(copy.wal)
            .into_iter()
            .map(|(name, bytes)| (name.to_owned(), bytes));
        Self {
            host: host.to_owned(),
            files: MemoryDir::new(path, files.collect()),
            losses: copy.losses,
            sha256,
        }
    }

    /// Saves it with the session's evidence, and returns what [`Self::load`] needs.
    pub async fn save(&self, context: &Context<'_>, details: &mut Vec<String>) -> Option<SavedLog> {
        let (_, wal) = self
            .files
            .files()
            .iter()
            .find(|(name, _)| name.rsplit('.').next() == Some("log"))?;
        let file = context
            .save_as_output(&format!("log-{}.bin", self.host), wal.clone(), details)
            .await;
        Some(SavedLog {
            host: self.host.as_str().into(),
            entries: file?,
            losses: Some(self.losses.clone()),
        })
    }

    /// `None` if the file is on another machine, or has changed.
    pub async fn load(context: &Context<'_>, saved: &SavedLog) -> Option<Self> {
        let (host, losses) = (saved.host.as_str(), saved.losses.clone()?);
        let wal = context.read_evidence(Some(&saved.entries)).await.ok()?;
        let sha256 = sha256_of_bytes(&wal);
        Some(Self::new(host, host, ReplicaCopy { wal, losses }, sha256))
    }

    pub fn source(&self) -> ReplicaSource<'_> {
        ReplicaSource {
            losses: self.losses.clone(),
            ..ReplicaSource::new(&self.host, &self.files)
        }
    }

    /// The size of its intact entries, in bytes.
    pub fn size(&self) -> usize {
        self.files.files().values().map(Vec::len).sum()
    }

    /// Equal for equal contents.
    pub fn identity(&self) -> (String, String, Losses) {
        (self.host.clone(), self.sha256.clone(), self.losses.clone())
    }
}

/// Returns the readable entries of a host's replica; none if it is empty.
pub(crate) async fn fetch_readable_entries(
    context: &Context<'_>,
    name: &HostName,
    path: &str,
    which: WhichLog,
) -> Result<Option<FetchedLog>, String> {
    let host = context.env.hosts.get(name).ok_or("its log is unknown")?;
    let session = context
        .env
        .evidence
        .as_ref()
        .and_then(EvidenceStore::session_name);
    let renamed = match session.filter(|_| which == WhichLog::Original) {
        Some(session) => renamed_path(&*host, path, &session).await?,
        None => None,
    };
    let path = renamed.as_deref().unwrap_or(path);
    let remote = context.for_host(name, host);
    let result = remote_check::read(
        &remote,
        FileProbe::Readable {
            path: path.to_owned(),
        },
    )
    .await;
    let log = match verify_transfer(result) {
        // The answer was too long for the program on the host, so the files are read over ssh.
        Err(TransferError::Truncated) => {
            verify_transfer(read_entries_on_host(&remote, path).await?)
        }
        log => log,
    };
    match log {
        Ok(log) => Ok(log.map(|(copy, sha256)| FetchedLog::new(name.as_str(), path, copy, sha256))),
        Err(TransferError::Truncated) => Err("not everything was transferred".to_owned()),
        Err(TransferError::Unreadable(why)) => Err(why),
    }
}

outputs! {
    struct Transfer {
        /// `None` if the replica has no entry.
        sha256: Option<String> as OrNone,
        losses: Option<Losses> as Serde,
    }
}

enum TransferError {
    Truncated,
    Unreadable(String),
}

/// Checks that the data of a host arrived completely, and returns it with its digest.
fn verify_transfer(result: FileReport) -> Result<Option<(ReplicaCopy, String)>, TransferError> {
    let Some(sent) = Transfer::from_json(&result.report.outputs) else {
        return Err(TransferError::Unreadable(result.report.seen));
    };
    match (sent.sha256, sent.losses, result.values) {
        (None, ..) => Ok(None),
        // Without the losses, a damaged end would look intact.
        (Some(sha256), Some(losses), Some(wal)) if sha256_of_bytes(&wal) == sha256 => {
            Ok(Some((ReplicaCopy { wal, losses }, sha256)))
        }
        _ => Err(TransferError::Truncated),
    }
}

/// Reads the replica on the host of the context.
pub(crate) async fn read_entries_on_host(
    context: &Context<'_>,
    path: &str,
) -> Result<FileReport, String> {
    let name = path.to_owned();
    let copy = read_replica(context, path, |source| {
        ReplicaCopy::read(&ReplicaSource::new(name, source))
    })
    .await?;
    let (values, losses) = copy
        .map_err(error_text)?
        .map(|copy| (copy.wal, copy.losses))
        .unzip();
    let (message, sha256) = match &values {
        Some(log) => (format!("{} bytes", log.len()), Some(sha256_of_bytes(log))),
        None => ("no entry".to_owned(), None),
    };
    let report = Report::passes(message).with_outputs(Transfer { sha256, losses }.into());
    Ok(FileReport { report, values })
}
