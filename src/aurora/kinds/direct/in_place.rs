//! Compares a replica's directory with the log that this session has built.

use futures_util::future::try_join_all;

use super::LogPlace;
use crate::{
    log::{
        initialize_log::list_entries,
        restored_log::{corresponding_path, describe_foreign_state, read_log_summary},
    },
    outputs::BuiltLog,
};
use actions::prelude::*;
use logs::replog::{ReplicaSummary, files_with_wal};
use text::digest::sha256_hex;

#[derive(Debug, PartialEq)]
pub(super) enum InPlace {
    /// These files of the new log and nothing else; none if it is empty.
    Part(Vec<&'static str>),
    New,
    /// The new log, in the files of a scheduler that has changed nothing.
    Opened,
    /// The snapshot of the new log, and what a leader has written since.
    Used,
    /// A log without jobs or tasks.
    Stateless,
    /// An old log, someone's restore, or a log whose origin no longer shows.
    Other(String),
}

/// It stays the same if a replica opens the log, or a leader only reads it. A leader that registers writes a transaction.
pub fn state_digest(log: &ReplicaSummary) -> String {
    let content = &log.content;
    sha256_hex(
        serde_json::json!([
            log.mesos_view.begin,
            content.transactions,
            content.snapshots,
            content.held
        ])
        .to_string(),
    )
}

/// It stays the same until a leader writes its own snapshot.
pub(super) fn origin_digest(log: &ReplicaSummary) -> String {
    sha256_hex(serde_json::json!(log.content.snapshots).to_string())
}

pub(super) struct LogFile {
    pub name: &'static str,
    pub sha256: String,
    /// `None` for the write-ahead log, which is among the evidence.
    pub bytes: Option<Vec<u8>>,
}

pub(super) struct Site<'a> {
    pub path: &'a str,
    pub user: &'a Text,
    pub register: &'a str,
    pub wal: EvidenceFile,
    /// The write-ahead log first, and `CURRENT` last.
    pub files: Vec<LogFile>,
    state: Option<String>,
    origin: Option<String>,
    among: &'a str,
}

impl<'a> Site<'a> {
    pub fn new(context: &Context<'_>, place: &'a LogPlace) -> Result<Self, String> {
        let built = place.from.iter().find_map(|register| {
            let built: BuiltLog = context.first_result(register)?;
            Some((register, built.log?, built.state, built.origin))
        });
        let (register, wal, state, origin) = built.ok_or("no log was built")?;
        let files =
            files_with_wal(Vec::new())
                .into_iter()
                .enumerate()
                .map(|(index, (name, bytes))| {
                    let bytes = (index > 0).then_some(bytes);
                    LogFile {
                        name,
                        sha256: bytes
                            .as_ref()
                            .map_or_else(|| wal.sha256.clone(), sha256_hex),
                        bytes,
                    }
                });
        Ok(Self {
            path: place.path.as_str().trim_end_matches('/'),
            user: &place.user,
            among: &place.among,
            register,
            files: files.collect(),
            wal,
            state,
            origin,
        })
    }

    /// Returns the files of the new log in a directory; `None` if it has anything else.
    pub async fn compare(
        &self,
        context: &Context<'_>,
        dir: &str,
    ) -> Result<Option<Vec<&'static str>>, ActionError> {
        let entries = list_entries(context, dir).await?;
        let present: Vec<_> = self
            .files
            .iter()
            .filter(|file| entries.iter().any(|entry| entry.name == file.name))
            .collect();
        if present.len() < entries.len() {
            return Ok(None);
        }
        for file in &present {
            if context
                .host
                .sha256(&format!("{dir}/{}", file.name))
                .await
                .map_err(nothing_changed)?
                != file.sha256
            {
                return Ok(None);
            }
        }
        Ok(Some(present.iter().map(|file| file.name).collect()))
    }

    pub async fn in_place(
        &self,
        context: &Context<'_>,
        path: &str,
    ) -> Result<InPlace, ActionError> {
        Ok(match self.compare(context, path).await? {
            Some(names) if names.len() == self.files.len() => InPlace::New,
            Some(names) => InPlace::Part(names),
            None => {
                let log = read_log_summary(context, path).await.map_err(|why| {
                    ActionError::Unreadable(format!(
                        "the log on {} cannot be read: {why}",
                        context.host_name
                    ))
                })?;
                if log.is_usable() && self.state == Some(state_digest(&log)) {
                    InPlace::Opened
                } else if log.is_usable() && self.origin == Some(origin_digest(&log)) {
                    InPlace::Used
                } else {
                    describe_foreign_state(&log).map_or(InPlace::Stateless, InPlace::Other)
                }
            }
        })
    }

    /// This host comes last.
    pub async fn everywhere(
        &self,
        context: &Context<'_>,
    ) -> Result<Vec<(HostName, InPlace)>, ActionError> {
        let mut hosts = context.hosts_of(self.among);
        hosts.retain(|host| host != context.host_name);
        hosts.push(context.host_name.clone());
        try_join_all(hosts.iter().map(async |name| {
            let there =
                context.for_host(name, context.host_named(name).map_err(ActionError::Failed)?);
            Ok((
                name.clone(),
                self.in_place(&there, &corresponding_path(context, name, self.path))
                    .await?,
            ))
        }))
        .await
    }
}
