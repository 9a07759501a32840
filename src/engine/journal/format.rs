//! Converts a record into a line, and back.

use serde::{Deserialize, Serialize};

use super::LineDamage;
use session::{Event, Upgrader};
use text::units::Stamp;

/// Version of the written format. Other versions are not read.
pub const FORMAT: u32 = 1;

/// Longest line in bytes with its end. The longest event has a runbook or the findings of one action. This leaves room
/// for both, and limits the memory that a damaged file can use.
pub const LINE_BYTES_MAX: usize = 4 << 20;

/// Length of `,"crc":"01234567"}`, which follows the bytes covered by the checksum.
const SUFFIX_LEN: usize = 18;
const SUFFIX_HEAD: &[u8] = b",\"crc\":\"";
const SUFFIX_TAIL: &[u8] = b"\"}";

/// SHA-256 of a line with its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LineHash(pub [u8; 32]);

impl LineHash {
    /// The previous hash in the first line.
    pub const NONE: Self = Self([0; 32]);

    /// The hash of a line with its end.
    pub fn from_line(line: &[u8]) -> Self {
        Self(text::digest::sha256(line))
    }

    /// In hex, as `sha256sum` prints it.
    pub fn hex(&self) -> String {
        text::digest::hex(self.0)
    }
}

impl std::fmt::Display for LineHash {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.hex())
    }
}

/// An event with its place in the journal.
#[derive(Debug, Clone, PartialEq)]
pub struct JournalRecord {
    /// Its number, which is the number of its line.
    pub seq: u64,
    /// When it happened.
    pub at: Stamp,
    pub event: Event,
    /// The hash of its line.
    pub hash: LineHash,
}

#[derive(Serialize)]
struct LineOut<'a> {
    v: u32,
    seq: u64,
    at: &'a str,
    utc_ms: i64,
    mono_ms: u64,
    prev: &'a str,
    event: &'a Event,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LineIn {
    v: u32,
    seq: u64,
    at: String,
    utc_ms: i64,
    mono_ms: u64,
    prev: String,
    event: serde_json::Value,
    #[serde(rename = "crc")]
    _crc: String,
}

impl LineIn {
    fn into_record(
        self,
        line: &[u8],
        upgrader: &mut Upgrader,
    ) -> Result<JournalRecord, LineDamage> {
        let event = upgrader
            .upgrade(self.event)
            .map_err(|error| classify_event(&error))?;
        if !event.is_durable() {
            return Err(LineDamage::UnknownEvent(
                "an event that is never kept".to_owned(),
            ));
        }
        Ok(JournalRecord {
            seq: self.seq,
            at: Stamp {
                utc_ms: self.utc_ms,
                mono_ms: self.mono_ms,
            },
            event,
            hash: LineHash::from_line(line),
        })
    }
}

#[derive(Deserialize)]
struct VersionIn {
    v: u64,
}

/// Converts a record into a line with its end. It also reads the line back, so a returned line is always readable.
pub fn encode(seq: u64, at: Stamp, prev: LineHash, event: &Event) -> Result<Vec<u8>, String> {
    if !event.is_durable() {
        return Err("an event that is never kept was to be written".to_owned());
    }
    let (when, chain) = (utc_text(at.utc_ms), prev.hex());
    let out = LineOut {
        v: FORMAT,
        seq,
        at: &when,
        utc_ms: at.utc_ms,
        mono_ms: at.mono_ms,
        prev: &chain,
        event,
    };
    let mut line = serde_json::to_vec(&out).map_err(|error| error.to_string())?;
    line.pop();
    let crc = crc32c::crc32c(&line);
    line.extend_from_slice(format!(",\"crc\":\"{crc:08x}\"}}\n").as_bytes());
    if line.len() > LINE_BYTES_MAX {
        return Err(format!(
            "an event takes {} bytes, at most {LINE_BYTES_MAX} are allowed",
            line.len()
        ));
    }
    match decode(&line, seq, prev) {
        Ok(decoded) if &decoded.event == event && decoded.at == at => Ok(line),
        Ok(_) => Err("an event would read back as another".to_owned()),
        Err(damage) => Err(format!("an event would not read back: {damage}")),
    }
}

/// Reads one line with its end, without the events before it. It must have this number and follow a line with this hash.
pub fn decode(line: &[u8], seq: u64, prev: LineHash) -> Result<JournalRecord, LineDamage> {
    decode_next(line, seq, prev, &mut Upgrader::default())
}

/// The same with an upgrader that has read the lines before it.
pub(super) fn decode_next(
    line: &[u8],
    seq: u64,
    prev: LineHash,
    upgrader: &mut Upgrader,
) -> Result<JournalRecord, LineDamage> {
    let parsed = parse(line)?;
    if parsed.seq != seq {
        return Err(LineDamage::Sequence {
            expected: seq,
            found: parsed.seq,
        });
    }
    if parsed.prev != prev.hex() {
        return Err(LineDamage::Chain);
    }
    if parsed.at != utc_text(parsed.utc_ms) {
        return Err(LineDamage::Time);
    }
    parsed.into_record(line, upgrader)
}

/// Reads a line with its end, without looking at the previous one.
pub(super) fn decode_unchained(line: &[u8]) -> Result<JournalRecord, LineDamage> {
    parse(line)?.into_record(line, &mut Upgrader::default())
}

fn parse(line: &[u8]) -> Result<LineIn, LineDamage> {
    let body = line.strip_suffix(b"\n").ok_or(LineDamage::CutOff)?;
    if body.contains(&0) {
        return Err(LineDamage::Nul);
    }
    verify_checksum(body)?;
    let parsed: LineIn =
        serde_json::from_slice(body).map_err(|error| classify_damage(body, &error))?;
    if parsed.v != FORMAT {
        return Err(LineDamage::Version(u64::from(parsed.v)));
    }
    Ok(parsed)
}

fn verify_checksum(body: &[u8]) -> Result<(), LineDamage> {
    let at = body
        .len()
        .checked_sub(SUFFIX_LEN)
        .ok_or(LineDamage::CutOff)?;
    let (covered, suffix) = body.split_at_checked(at).ok_or(LineDamage::CutOff)?;
    let hex = suffix
        .strip_prefix(SUFFIX_HEAD)
        .and_then(|rest| rest.strip_suffix(SUFFIX_TAIL));
    let hex = hex.ok_or(LineDamage::CutOff)?;
    if hex == format!("{:08x}", crc32c::crc32c(covered)).as_bytes() {
        Ok(())
    } else {
        Err(LineDamage::Checksum)
    }
}

/// Finds the problem with a line whose checksum is right.
fn classify_damage(body: &[u8], error: &serde_json::Error) -> LineDamage {
    if let Ok(VersionIn { v }) = serde_json::from_slice(body)
        && v != u64::from(FORMAT)
    {
        return LineDamage::Version(v);
    }
    LineDamage::Shape(clipped(&error.to_string()))
}

/// Finds the problem with the event of a record.
fn classify_event(error: &serde_json::Error) -> LineDamage {
    let message = error.to_string();
    match message
        .strip_prefix("unknown variant `")
        .and_then(|rest| rest.split_once('`'))
    {
        Some((name, _)) => LineDamage::UnknownEvent(clipped(name)),
        None => LineDamage::Shape(clipped(&message)),
    }
}

fn clipped(text: &str) -> String {
    const CHARS_MAX: usize = 200;
    text.chars()
        .filter(|c| !c.is_control())
        .take(CHARS_MAX)
        .collect()
}

/// A time such as `2026-03-01T04:05:06.789Z`, or the milliseconds if that is not possible.
pub fn utc_text(utc_ms: i64) -> String {
    match jiff::Timestamp::from_millisecond(utc_ms) {
        Ok(time) => format!("{time:.3}"),
        Err(_) => format!("{utc_ms} ms"),
    }
}
