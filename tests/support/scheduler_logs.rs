//! Recorded log files of schedulers and replicas.

use std::{collections::BTreeMap, io::Read, sync::LazyLock};

/// Each log: a line `@ name length`, then its bytes.
pub static LOGS: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let mut bytes = Vec::new();
    let packed = crate::read("data/logscan/logs.pack.gz");
    flate2::read::GzDecoder::new(packed.as_slice())
        .read_to_end(&mut bytes)
        .unwrap();
    let mut rest = bytes.as_slice();
    let mut logs = BTreeMap::new();
    while let Some(end) = rest.iter().position(|byte| *byte == b'\n') {
        let head = std::str::from_utf8(&rest[2..end]).unwrap();
        let (name, len) = head.rsplit_once(' ').unwrap();
        let (text, after) = rest[end + 1..].split_at(len.parse().unwrap());
        logs.insert(name.to_owned(), String::from_utf8_lossy(text).into_owned());
        rest = after;
    }
    logs
});
