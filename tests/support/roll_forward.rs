//! Two backups of a real Aurora 0.23, the log after them, and the true final state.

use std::io::Read as _;

pub const LOG_FILES: [&str; 4] = ["000009.log", "000011.ldb", "CURRENT", "MANIFEST-000006"];

pub fn file(name: &str) -> Vec<u8> {
    let packed = std::fs::File::open(format!(
        "{}/../data/replay/{name}.gz",
        env!("CARGO_MANIFEST_DIR")
    ));
    let mut bytes = Vec::new();
    flate2::read::GzDecoder::new(packed.unwrap())
        .read_to_end(&mut bytes)
        .unwrap();
    bytes
}

/// The log of a busy cluster with the same release, after a script has killed its six jobs. `busy/backup` is older.
pub fn busy_log() -> std::collections::BTreeMap<String, Vec<u8>> {
    ["000033.log", "000035.ldb", "CURRENT", "MANIFEST-000030"]
        .map(|name| (name.to_owned(), file(&format!("busy/{name}"))))
        .into()
}
