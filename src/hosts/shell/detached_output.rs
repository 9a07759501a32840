//! Parses what a host reports about a program that it keeps.
//!
//! The output comes in chunks with their length in front, so that the exact position is known if the connection
//! is lost. Each chunk begins with a marker and an unpredictable number. Text between chunks is ignored.

use session::Stream;

use crate::bytes::drain_until;

/// Maximum length of a chunk's first line.
const HEADER_BYTES_MAX: usize = 256;

/// One chunk or a part of it.
#[derive(Debug, PartialEq)]
pub(super) enum OutputChunk {
    /// The program runs as this process, which leads its own session.
    Running(i32),
    /// The program printed this.
    Printed(Stream, Vec<u8>),
    /// The program ended: its exit code or what is known instead, then the incomplete outputs.
    Ended(String),
}

/// Splits a stream into chunks.
pub(super) struct ChunkParser {
    marker: Vec<u8>,
    pending: Vec<u8>,
    open_chunk: Option<(Stream, usize)>,
}

impl ChunkParser {
    pub fn new(key: &str) -> Self {
        Self {
            marker: [b"\x1e", key.as_bytes()].concat(),
            pending: Vec::new(),
            open_chunk: None,
        }
    }

    /// Adds received bytes and returns complete chunks.
    pub fn push(&mut self, bytes: &[u8]) -> Vec<OutputChunk> {
        self.pending.extend_from_slice(bytes);
        let mut chunks = Vec::new();
        while self.parse_next(&mut chunks) {}
        chunks
    }

    /// Parses the next part; returns false if more bytes are needed.
    fn parse_next(&mut self, chunks: &mut Vec<OutputChunk>) -> bool {
        if let Some((stream, remaining)) = self.open_chunk {
            let bytes: Vec<u8> = self
                .pending
                .drain(..remaining.min(self.pending.len()))
                .collect();
            self.open_chunk =
                Some((stream, remaining - bytes.len())).filter(|(_, remaining)| *remaining > 0);
            let has_bytes = !bytes.is_empty();
            chunks.extend(has_bytes.then_some(OutputChunk::Printed(stream, bytes)));
            return has_bytes;
        }
        let Some(start) = memchr::memmem::find(&self.pending, &self.marker) else {
            let noise = self.pending.len().saturating_sub(self.marker.len() - 1);
            self.pending.drain(..noise);
            return false;
        };
        self.pending.drain(..start);
        let Some(header) = drain_until(&mut self.pending, "\n") else {
            let is_too_long = self.pending.len() > HEADER_BYTES_MAX;
            if is_too_long {
                self.pending.drain(..self.marker.len());
            }
            return is_too_long;
        };
        let header = header.get(self.marker.len()..).unwrap_or_default();
        chunks.extend(self.parse_header(&String::from_utf8_lossy(header)));
        true
    }

    fn parse_header(&mut self, header: &str) -> Option<OutputChunk> {
        let (name, rest) = header.trim_end().split_once(' ')?;
        let stream = match name {
            "runs" => return rest.parse().ok().map(OutputChunk::Running),
            "ended" => return Some(OutputChunk::Ended(rest.to_owned())),
            "out" => Stream::Out,
            "err" => Stream::Err,
            _ => return None,
        };
        self.open_chunk =
            Some((stream, rest.parse().ok()?)).filter(|(_, remaining)| *remaining > 0);
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks_are_parsed_at_any_read_size() {
        let stream = b"noise\n\x1ek1runs 7\n\x1ek1out 7\na\x1ek1o\nb\x1ek1err 1\nc\x1ek1out 0\n~\x1ek1what 3\n\x1ek1ended 0-held out\n";
        for size in [1, 2, 5, 13, stream.len()] {
            let mut parser = ChunkParser::new("k1");
            let (mut out, mut err, mut rest) = (Vec::new(), Vec::new(), Vec::new());
            for chunk in stream.chunks(size).flat_map(|bytes| parser.push(bytes)) {
                match chunk {
                    OutputChunk::Printed(Stream::Out, bytes) => out.extend(bytes),
                    OutputChunk::Printed(_, bytes) => err.extend(bytes),
                    other => rest.push(other),
                }
            }
            assert_eq!(
                (out.as_slice(), err.as_slice()),
                (&b"a\x1ek1o\nb"[..], &b"c"[..]),
                "{size}"
            );
            assert_eq!(
                rest,
                [
                    OutputChunk::Running(7),
                    OutputChunk::Ended("0-held out".to_owned())
                ]
            );
        }
    }
}
