//! Backups, requests and answers that were recorded from real schedulers and Mesos masters.

use std::{
    io::Read,
    path::{Path, PathBuf},
};

use serde_json::Value;

pub fn data(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../data/aurora")
        .join(path)
}

pub fn backup(name: &str) -> Vec<u8> {
    let path = data("backups").join(name);
    if path.exists() {
        return std::fs::read(&path).unwrap();
    }
    let mut plain = Vec::new();
    let packed = std::fs::File::open(data("backups").join(format!("{name}.gz"))).unwrap();
    flate2::read::GzDecoder::new(packed)
        .read_to_end(&mut plain)
        .unwrap();
    plain
}

/// A state that a real master returned.
pub fn recorded_state(name: &str) -> Value {
    let file = std::fs::File::open(data("mesos-master.json.gz")).unwrap();
    let text = std::io::read_to_string(flate2::read::GzDecoder::new(file)).unwrap();
    serde_json::from_str::<Value>(&text).unwrap()[name].take()
}

/// Head and body of a recorded HTTP message, chunks joined.
pub fn http(bytes: &[u8]) -> (String, Vec<u8>) {
    let split = bytes
        .windows(4)
        .position(|four| four == b"\r\n\r\n")
        .unwrap_or(bytes.len());
    let head = String::from_utf8_lossy(&bytes[..split]).into_owned();
    let mut body = bytes.get(split + 4..).unwrap_or_default();
    if !head
        .to_ascii_lowercase()
        .contains("transfer-encoding: chunked")
    {
        return (head.clone(), unpacked(&head, body.to_vec()));
    }
    let mut joined = Vec::new();
    while let Some(line) = body.windows(2).position(|two| two == b"\r\n") {
        let size =
            usize::from_str_radix(std::str::from_utf8(&body[..line]).unwrap().trim(), 16).unwrap();
        joined.extend_from_slice(&body[line + 2..line + 2 + size]);
        body = &body[line + 4 + size..];
        if size == 0 {
            break;
        }
    }
    let joined = unpacked(&head, joined);
    (head, joined)
}

fn unpacked(head: &str, body: Vec<u8>) -> Vec<u8> {
    if !head.to_ascii_lowercase().contains("content-encoding: gzip") {
        return body;
    }
    let mut plain = Vec::new();
    flate2::read::GzDecoder::new(&body[..])
        .read_to_end(&mut plain)
        .unwrap();
    plain
}
