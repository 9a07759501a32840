//! Parses what a host reports about a program that it keeps.
//!
//! The output comes in pieces with their length in front, so that the exact position is known if the connection
//! is lost. Each piece begins with a marker and an unpredictable number. Text between pieces is ignored.

use session::Stream;

use crate::bytes::cut;

/// Maximum length of a piece's first line.
const HEAD_BYTES_MAX: usize = 256;

/// One piece or a part of it.
#[derive(Debug, PartialEq)]
pub(super) enum Piece {
    /// The program runs as this process, which leads its own session.
    Runs(i32),
    /// The program printed this.
    Printed(Stream, Vec<u8>),
    /// The program ended: its exit code or what is known instead, then the incomplete outputs.
    Ended(String),
}

/// Splits a stream into pieces.
pub(super) struct Pieces {
    sign: Vec<u8>,
    pending: Vec<u8>,
    inside: Option<(Stream, usize)>,
}

impl Pieces {
    pub fn new(key: &str) -> Self {
        Self {
            sign: [b"\x1e", key.as_bytes()].concat(),
            pending: Vec::new(),
            inside: None,
        }
    }

    /// Adds received bytes and returns complete pieces.
    pub fn take(&mut self, bytes: &[u8]) -> Vec<Piece> {
        self.pending.extend_from_slice(bytes);
        let mut found = Vec::new();
        while self.goes_on(&mut found) {}
        found
    }

    /// Parses the next part; returns false if more bytes are needed.
    fn goes_on(&mut self, found: &mut Vec<Piece>) -> bool {
        if let Some((stream, left)) = self.inside {
            let some: Vec<u8> = self.pending.drain(..left.min(self.pending.len())).collect();
            self.inside = Some((stream, left - some.len())).filter(|(_, left)| *left > 0);
            let any = !some.is_empty();
            found.extend(any.then_some(Piece::Printed(stream, some)));
            return any;
        }
        let Some(at) = memchr::memmem::find(&self.pending, &self.sign) else {
            let noise = self.pending.len().saturating_sub(self.sign.len() - 1);
            self.pending.drain(..noise);
            return false;
        };
        self.pending.drain(..at);
        let Some(head) = cut(&mut self.pending, "\n") else {
            let endless = self.pending.len() > HEAD_BYTES_MAX;
            if endless {
                self.pending.drain(..self.sign.len());
            }
            return endless;
        };
        let head = head.get(self.sign.len()..).unwrap_or_default();
        found.extend(self.headed(&String::from_utf8_lossy(head)));
        true
    }

    fn headed(&mut self, head: &str) -> Option<Piece> {
        let (name, rest) = head.trim_end().split_once(' ')?;
        let stream = match name {
            "runs" => return rest.parse().ok().map(Piece::Runs),
            "ended" => return Some(Piece::Ended(rest.to_owned())),
            "out" => Stream::Out,
            "err" => Stream::Err,
            _ => return None,
        };
        self.inside = Some((stream, rest.parse().ok()?)).filter(|(_, left)| *left > 0);
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_are_taken_apart_however_they_arrive() {
        let told = b"noise\n\x1ek1runs 7\n\x1ek1out 7\na\x1ek1o\nb\x1ek1err 1\nc\x1ek1out 0\n~\x1ek1what 3\n\x1ek1ended 0-held out\n";
        for size in [1, 2, 5, 13, told.len()] {
            let mut pieces = Pieces::new("k1");
            let (mut out, mut err, mut rest) = (Vec::new(), Vec::new(), Vec::new());
            for piece in told.chunks(size).flat_map(|bytes| pieces.take(bytes)) {
                match piece {
                    Piece::Printed(Stream::Out, bytes) => out.extend(bytes),
                    Piece::Printed(_, bytes) => err.extend(bytes),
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
                [Piece::Runs(7), Piece::Ended("0-held out".to_owned())]
            );
        }
    }
}
