//! Keeps what `doctor` has read of each file until its next run, so that it fetches a snapshot only once.

use std::{
    collections::BTreeSet,
    fs,
    io::Write as _,
    os::unix::fs::DirBuilderExt as _,
    path::PathBuf,
    sync::{Mutex, OnceLock},
};

use serde::{Deserialize, Serialize};

use crate::member_host::MemberHost;
use etcd_formats::database::{Database, ReadError};
use hosts::lock;
use text::digest::sha256_hex;

type Read = Result<Database, ReadError>;

/// Without a directory, nothing is kept. A failure only costs another reading.
#[derive(Default)]
pub(crate) struct KnownFiles {
    directory: OnceLock<PathBuf>,
    used: Mutex<BTreeSet<PathBuf>>,
}

/// It has the names of the keys, and no value.
#[derive(Serialize, Deserialize)]
struct KnownFile {
    /// Another release may read more.
    version: String,
    sha256: String,
    read: Read,
}

impl KnownFiles {
    pub fn keep_in(&self, directory: PathBuf) {
        let mut builder = fs::DirBuilder::new();
        if builder
            .recursive(true)
            .mode(0o700)
            .create(&directory)
            .is_ok()
        {
            let _ = self.directory.set(directory);
        }
    }

    pub fn is_kept(&self) -> bool {
        self.directory.get().is_some()
    }

    fn place(&self, host: &MemberHost<'_>, path: &str) -> Option<PathBuf> {
        let name = sha256_hex(format!("{}:{path}", host.name())) + ".json";
        let place = self.directory.get()?.join(name);
        lock(&self.used).insert(place.clone());
        Some(place)
    }

    /// The earlier result, if the host finds the same checksum.
    pub async fn find(&self, host: &MemberHost<'_>, path: &str) -> Option<Read> {
        let bytes = fs::read(self.place(host, path)?).ok()?;
        let known: KnownFile = serde_json::from_slice(&bytes).ok()?;
        let is_same = known.version == env!("CARGO_PKG_VERSION")
            && host.context.host.sha256(path).await.ok()? == known.sha256;
        is_same.then_some(known.read)
    }

    pub async fn remember(&self, host: &MemberHost<'_>, path: &str, read: Read) -> Option<()> {
        let place = self.place(host, path)?;
        let sha256 = match &read {
            Ok(database) => database.sha256.clone(),
            // The first bytes show these, or nothing is known.
            Err(ReadError::NoDatabase | ReadError::Packed(_) | ReadError::Access(_)) => {
                return None;
            }
            Err(_) => host.context.host.sha256(path).await.ok()?,
        };
        let known = KnownFile {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            sha256,
            read,
        };
        // A file that is cut off is no JSON, and is read again.
        let mut file = fs::File::create(place).ok()?;
        file.write_all(&serde_json::to_vec(&known).ok()?).ok()
    }

    /// Forgets the files that this run has not asked for.
    pub fn forget_others(&self) {
        let entries = self.directory.get().map(fs::read_dir).into_iter();
        for entry in entries.flatten().flatten().flatten() {
            let is_own = entry.path().extension().is_some_and(|end| end == "json");
            if is_own && !lock(&self.used).contains(&entry.path()) {
                let _ = fs::remove_file(entry.path());
            }
        }
    }
}
