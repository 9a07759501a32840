//! Reads a database on a host: with the helper there, or else as a stream. No copy is written.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::{io::AsyncReadExt as _, time::Instant};

use crate::{known_files::KnownFiles, member_host::MemberHost};
use actions::prelude::*;
use etcd_formats::database::{Database, DatabaseReader, PIECE_BYTES, ReadError};
use hosts::{DiscardOutput, PathKind, lock};

/// If a file would need longer to arrive, its host reads only its revision. The speed is known after the trial.
const STREAM_MAX: Duration = Duration::from_mins(1);
const STREAM_TRIAL: Duration = Duration::from_secs(5);
/// About 300 MB.
const CACHED_KEYS_MAX: usize = 2_000_000;

#[derive(Clone)]
pub struct ReadDatabase {
    pub database: Arc<Database>,
    pub has_keys: bool,
}

/// Size, time and inode.
pub type FileVersion = (u64, i64, u64);
/// The snapshots were read before the stop, so the outage does not wait for them again.
type Cache = Mutex<BTreeMap<(String, String), (FileVersion, ReadDatabase)>>;

#[derive(Serialize, Deserialize)]
struct HelperRequest {
    version: String,
    etcd_database: String,
}

/// Answers as the helper on a host. `None` if the request is about something else.
pub fn serve_helper_request(request: &[u8]) -> Option<Vec<u8>> {
    let request = serde_json::from_slice::<HelperRequest>(request)
        .ok()
        .filter(|request| request.version == env!("CARGO_PKG_VERSION"))?;
    serde_json::to_vec(
        &std::fs::File::open(request.etcd_database)
            .map_err(no_access)
            .and_then(Database::read),
    )
    .ok()
}

fn no_access(error: impl std::fmt::Display) -> ReadError {
    ReadError::Access(error.to_string())
}

impl MemberHost<'_> {
    pub async fn read_database(&self, path: &str) -> Result<ReadDatabase, ReadError> {
        let (key, version) = (
            (self.name().to_owned(), path.to_owned()),
            self.version_of(path).await?,
        );
        let cache = self.context.env.caches.of::<Cache>();
        if let Some((_, read)) = lock(&cache)
            .get(&key)
            .filter(|(cached, _)| Some(*cached) == version)
        {
            return Ok(read.clone());
        }
        self.context
            .sink
            .note(&format!("{}: reading {path} …", self.name()));
        let known_files = self.context.env.caches.of::<KnownFiles>();
        let known = known_files.find(self, path).await;
        let is_new = known.is_none();
        let answer = match known {
            Some(known) => Some(known),
            None => self.ask_helper(path).await,
        };
        let whole = match answer {
            Some(answer) => answer.map(Some),
            None => {
                self.stream_database(path, version.map_or(0, |(len, ..)| len))
                    .await
            }
        };
        if self.version_of(path).await? != version {
            return Err(no_access("it is being written"));
        }
        if is_new
            && known_files.is_kept()
            && let Some(read) = whole.clone().transpose()
        {
            known_files.remember(self, path, read).await;
        }
        let read = match whole? {
            Some(database) => ReadDatabase {
                database: database.into(),
                has_keys: true,
            },
            None => ReadDatabase {
                database: self.read_revision(path).await?.into(),
                has_keys: false,
            },
        };
        let mut cache = lock(&cache);
        if cache
            .values()
            .map(|(_, read)| read.database.keys.len())
            .sum::<usize>()
            < CACHED_KEYS_MAX
        {
            cache.extend(version.map(|version| (key, (version, read.clone()))));
        }
        Ok(read)
    }

    /// Reads a copy of a file with this digest, unless that file was read already.
    pub async fn read_copy(&self, path: &str, sha256: &str) -> Result<ReadDatabase, ReadError> {
        let cache = self.context.env.caches.of::<Cache>();
        let has_digest = |(_, read): &&(_, ReadDatabase)| read.database.sha256 == sha256;
        let known = lock(&cache).values().find(has_digest).cloned();
        match known {
            Some((_, read)) => Ok(read),
            None => self.read_database(path).await,
        }
    }

    /// A link has none.
    pub async fn version_of(&self, path: &str) -> Result<Option<FileVersion>, ReadError> {
        let stat = self.context.host.stat(path).await.map_err(no_access)?;
        Ok(stat
            .filter(|stat| stat.kind == PathKind::File)
            .map(|stat| (stat.len, stat.modified_ms, stat.inode)))
    }

    async fn ask_helper(&self, path: &str) -> Option<Result<Database, ReadError>> {
        let request = json!(HelperRequest {
            version: env!("CARGO_PKG_VERSION").into(),
            etcd_database: path.into()
        })
        .to_string();
        let context = &self.context;
        let answer = context
            .host
            .ask_helper(
                request.as_bytes(),
                context.time_left(),
                &DiscardOutput,
                &context.stop,
            )
            .await;
        serde_json::from_slice(&answer.ok()??).ok()
    }

    /// Passes on the pieces of a file, until the function returns false.
    pub async fn stream(
        &self,
        path: &str,
        mut take: impl FnMut(&[u8]) -> bool,
    ) -> Result<(), String> {
        let (mut file, mut piece) = (self.context.host.reader(path).await?, vec![0; PIECE_BYTES]);
        loop {
            let len = file.read(&mut piece).await.map_err(error_text)?;
            if len == 0 || !take(piece.split_at(len).0) {
                return Ok(());
            }
        }
    }

    /// `None` if it would take too long.
    async fn stream_database(&self, path: &str, len: u64) -> Result<Option<Database>, ReadError> {
        let (mut reader, began) = (DatabaseReader::default(), Instant::now());
        let (mut fed, mut arrived, mut is_slow) = (Ok(()), 0, false);
        let take = |piece: &[u8]| {
            fed = reader.feed(piece);
            arrived += piece.len() as u64;
            let took = began.elapsed();
            is_slow = took > STREAM_TRIAL
                && arrived > PIECE_BYTES as u64
                && took.mul_f64(len.max(arrived) as f64 / arrived as f64) > STREAM_MAX;
            fed.is_ok() && !is_slow
        };
        self.stream(path, take).await.map_err(ReadError::Access)?;
        fed?;
        if is_slow && reader.is_packed() {
            Err(ReadError::Packed(
                text::ArchiveFormat::Gzip.unpack_command().to_owned(),
            ))
        } else if is_slow {
            Ok(None)
        } else {
            reader.finish().map(Some)
        }
    }

    async fn read_revision(&self, path: &str) -> Result<Database, ReadError> {
        let printed = self
            .ask(include_str!("scripts/revision.sh"), &[path])
            .await
            .map_err(ReadError::Access)?;
        if printed.get("computed") != printed.get("checksum") {
            return Err(ReadError::Checksum);
        }
        let revision = parse_number(printed.get("revision").unwrap_or_default(), "revision")
            .map_err(ReadError::Access)?;
        Ok(Database {
            revision,
            last_change: revision,
            sha256: printed.get("sha256").unwrap_or_default().to_owned(),
            has_checksum: printed.has("checksum"),
            ..Database::default()
        })
    }
}
