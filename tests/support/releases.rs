//! Recordings of released Aurora. `tests/data/releases/README.md` describes them.

use std::{fs, io::Read as _, path::Path};

pub const ALL: [&str; 4] = ["0.7.0", "0.8.0", "0.18.1", "0.22.0"];

pub fn file(recording: &str, name: &str) -> Vec<u8> {
    let packed = crate::read(&format!("data/releases/{recording}/{name}.gz"));
    let mut bytes = Vec::new();
    flate2::read::GzDecoder::new(&*packed)
        .read_to_end(&mut bytes)
        .unwrap();
    bytes
}

/// Writes the recorded replica into a directory.
pub fn unpack_log(recording: &str, into: &Path) {
    let packed = format!(
        "{}/../data/releases/{recording}/db",
        env!("CARGO_MANIFEST_DIR")
    );
    for entry in fs::read_dir(packed).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap();
        fs::write(into.join(name), file(recording, &format!("db/{name}"))).unwrap();
    }
}
