//! Recorded directories of replicas of the replicated log.

use std::{collections::BTreeMap, io::Read, sync::LazyLock};

use text::directory::MemoryDir;

/// Three healthy replicas of a real site, and the backup that its leader wrote last.
static SITE: LazyLock<(Index, Vec<u8>)> =
    LazyLock::new(|| unpack(&crate::read("data/replog/site.pack.gz")));

/// Replicas of the same site after three failures: every manifest is truncated (`cut`); one of the two remaining
/// replicas lacks ten positions (`holes`); and a log was copied while a replica with a newer log was away, which then
/// came back (`older`).
static SITE_2: LazyLock<(Index, Vec<u8>)> =
    LazyLock::new(|| unpack(&crate::read("data/replog/site-2.pack.gz")));

/// Directory to file to ranges in the pool.
type Index = BTreeMap<String, BTreeMap<String, Vec<(usize, usize)>>>;

/// The recorded directories: an index line (directory, file, ranges) and a pool of bytes shared between them.
static PACK: LazyLock<(Index, Vec<u8>)> =
    LazyLock::new(|| unpack(&crate::read("data/replog/directories.pack.gz")));

/// The directories of a group that was restored while one host was away, and that host's old log.
static RETURNING: LazyLock<(Index, Vec<u8>)> =
    LazyLock::new(|| unpack(&crate::read("data/replog/returning.pack.gz")));

/// A replica of a healthy practice cluster. Its write-ahead log has transactions, a snapshot in chunks, and a truncation.
static RUNNING: LazyLock<(Index, Vec<u8>)> =
    LazyLock::new(|| unpack(&crate::read("data/replog/running.pack.gz")));

/// Disasters of a real site. Each has replicas in `NAME/…`, and in `NAME` itself its last `backup`, the true `final`
/// state and the state of the `master`. `restored-…` have two replicas after a restore, and an `old` one that missed it.
static DISASTERS: LazyLock<(Index, Vec<u8>)> =
    LazyLock::new(|| unpack(&crate::read("data/replog/disasters.pack.gz")));

fn unpack(packed: &[u8]) -> (Index, Vec<u8>) {
    let mut bytes = Vec::new();
    flate2::read::GzDecoder::new(packed)
        .read_to_end(&mut bytes)
        .unwrap();
    let line = bytes.iter().position(|byte| *byte == b'\n').unwrap();
    (
        serde_json::from_slice(&bytes[..line]).unwrap(),
        bytes.split_off(line + 1),
    )
}

pub fn names() -> Vec<String> {
    PACK.0.keys().cloned().collect()
}

pub fn directory(name: &str) -> MemoryDir {
    let (index, pool) = match name {
        name if name.starts_with("returning/") => &*RETURNING,
        name if name.starts_with("disasters/") => &*DISASTERS,
        name if name.starts_with("running/") => &*RUNNING,
        name if name.starts_with("site/") => &*SITE,
        name if name.starts_with("site-2/") => &*SITE_2,
        _ => &*PACK,
    };
    let files = index[name].iter().map(|(file, ranges)| {
        (
            file.clone(),
            ranges
                .iter()
                .flat_map(|(at, len)| &pool[*at..at + len])
                .copied()
                .collect(),
        )
    });
    MemoryDir::new("@DIR@", files.collect())
}
