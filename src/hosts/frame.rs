//! Separates the output of a script from other text, which a login shell, a banner or a wrapper may add.
//!
//! The script prints a marker before its output and another one after it, with its exit code. Everything else
//! is ignored. The markers contain an unpredictable number.

use crate::bytes::{drain_until, keep_last, parse_number};

/// First byte of a marker. It is rare in text, so output is seldom held back.
const MARKER_BYTE: u8 = 0x1e;
/// Number of bytes of other text to keep for an error message.
const NOISE_BYTES_MAX: usize = 2 * 1024;
/// Maximum length of an exit code and its line end.
const EXIT_CODE_BYTES_MAX: usize = 8;

/// The markers of one script.
pub struct Markers {
    key: String,
}

impl Markers {
    /// Creates markers with this number.
    pub fn new(key: u128) -> Self {
        Self {
            key: format!("{key:032x}"),
        }
    }

    /// Returns a POSIX script that runs another one, with markers on both outputs and the exit code in the last
    /// marker. The inner script runs in its own shell, so that its `exit` does not end the outer one.
    pub fn wrap_script(&self, script: &str) -> String {
        let (begin, end) = (self.begin_for_printf(), self.end_for_printf());
        format!(
            "LC_ALL=C; export LC_ALL; printf '{begin}'; printf '{begin}' >&2\n(\n:\n{script}\n)\n\
             r=$?; printf '{end}\\n' >&2; printf '{end}%s\\n' \"$r\""
        )
    }

    /// Returns the first marker for `printf`.
    pub fn begin_for_printf(&self) -> String {
        format!("\\036{}+\\n", self.key)
    }

    /// Returns the last marker for `printf`; the exit code and a line end follow.
    pub fn end_for_printf(&self) -> String {
        format!("\\036{}-", self.key)
    }

    fn begin(&self) -> Vec<u8> {
        [&[MARKER_BYTE], self.key.as_bytes(), b"+\n"].concat()
    }

    fn end(&self) -> Vec<u8> {
        [&[MARKER_BYTE], self.key.as_bytes(), b"-"].concat()
    }
}

/// Splits a stream into the script's output and other text.
#[derive(Default)]
pub struct FrameParser {
    begin: Vec<u8>,
    end: Vec<u8>,
    section: FrameSection,
    pending: Vec<u8>,
    noise: Vec<u8>,
    exit_code: Option<i32>,
    /// Whether something followed after the last marker.
    has_trailing_output: bool,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum FrameSection {
    #[default]
    Before,
    Inside,
    ExitCode,
    After,
}

impl FrameParser {
    /// Creates the parser of a new stream.
    pub fn new(markers: &Markers) -> Self {
        Self {
            begin: markers.begin(),
            end: markers.end(),
            ..Self::default()
        }
    }

    /// Adds received bytes and returns those that certainly belong to the script.
    pub fn push(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.pending.extend_from_slice(bytes);
        let mut output = Vec::new();
        loop {
            let before = self.section;
            match self.section {
                FrameSection::Before => {
                    let noise = self.drain_to_marker(self.begin.clone(), FrameSection::Inside);
                    keep_last(&mut self.noise, &noise, NOISE_BYTES_MAX);
                }
                FrameSection::Inside => {
                    output.extend(self.drain_to_marker(self.end.clone(), FrameSection::ExitCode));
                }
                FrameSection::ExitCode => match drain_until(&mut self.pending, "\n") {
                    Some(line) => {
                        (self.exit_code, self.section) = (parse_number(&line), FrameSection::After);
                    }
                    None if self.pending.len() > EXIT_CODE_BYTES_MAX => {
                        self.section = FrameSection::After;
                    }
                    None => {}
                },
                FrameSection::After => {
                    self.has_trailing_output |= !self.pending.is_empty();
                    self.flush();
                }
            }
            if before == self.section {
                return output;
            }
        }
    }

    /// Removes and returns the bytes before a marker, and goes to the next part if the marker is there. Otherwise
    /// it holds back a possible beginning of the marker.
    fn drain_to_marker(&mut self, marker: Vec<u8>, next: FrameSection) -> Vec<u8> {
        if let Some(before) = drain_until(&mut self.pending, &marker) {
            self.section = next;
            return before;
        }
        let partial_len = (1..marker.len()).rev().find(|len| {
            marker
                .get(..*len)
                .is_some_and(|start| self.pending.ends_with(start))
        });
        self.pending
            .drain(..self.pending.len() - partial_len.unwrap_or(0))
            .collect()
    }

    /// Returns the held-back bytes if the stream ended within a possible marker: they belong to the script.
    pub fn flush(&mut self) -> Vec<u8> {
        let rest = std::mem::take(&mut self.pending);
        if self.section == FrameSection::Inside {
            return rest;
        }
        keep_last(&mut self.noise, &rest, NOISE_BYTES_MAX);
        Vec::new()
    }

    /// Returns whether the script has certainly started.
    pub fn has_started(&self) -> bool {
        self.section != FrameSection::Before
    }

    /// Returns whether the last marker was read completely.
    pub fn has_ended(&self) -> bool {
        self.section == FrameSection::After
    }

    /// Returns whether nothing has followed after the last marker.
    pub fn has_ended_cleanly(&self) -> bool {
        self.has_ended() && !self.has_trailing_output
    }

    /// Returns the exit code after the last marker.
    pub fn exit_code(&self) -> Option<i32> {
        self.exit_code
    }

    /// Returns the end of the other text.
    pub fn noise(&self) -> &[u8] {
        &self.noise
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses a stream in chunks of one size. Returns the script's output, its exit code and the other text.
    fn parse_in_chunks(
        markers: &Markers,
        stream: &[u8],
        piece: usize,
    ) -> (Vec<u8>, Option<i32>, Vec<u8>) {
        let mut frame = FrameParser::new(markers);
        let mut output = Vec::new();
        for piece in stream.chunks(piece) {
            output.extend(frame.push(piece));
        }
        output.extend(frame.flush());
        (output, frame.exit_code(), frame.noise().to_vec())
    }

    #[test]
    fn output_between_the_markers_is_extracted_at_any_chunk_size() {
        let markers = Markers::new(7);
        let (begin, end) = (markers.begin(), markers.end());
        let half = &end[..20];
        let cases: &[(Vec<u8>, &[u8], Option<i32>)] = &[
            (
                [&begin, &b"out"[..], &end, b"0\n"].concat(),
                b"out",
                Some(0),
            ),
            (
                [
                    b"noise\n",
                    &begin[..],
                    b"out\n",
                    &end,
                    b"255\n",
                    b"more noise",
                ]
                .concat(),
                b"out\n",
                Some(255),
            ),
            // Without the trailer there is no exit code, even if the text looks like one.
            ([&begin, &b"rc=0\n"[..]].concat(), b"rc=0\n", None),
            (
                [&begin, &b"x"[..], half].concat(),
                &[&b"x"[..], half].concat(),
                None,
            ),
            (
                [&begin, &b"x"[..], half, b"y", &end, b"3\n"].concat(),
                &[&b"x"[..], half, b"y"].concat(),
                Some(3),
            ),
            ([&begin, &end[..], b"1"].concat(), b"", None),
            ([&begin, &end[..], b"one\n"].concat(), b"", None),
            // Markers of another script are ordinary output.
            (
                [&begin, &Markers::new(8).end()[..], b"0\n", &end, b"9\n"].concat(),
                &[&Markers::new(8).end()[..], b"0\n"].concat(),
                Some(9),
            ),
            (b"only noise".to_vec(), b"", None),
            (Vec::new(), b"", None),
        ];
        for (stream, output, code) in cases {
            for piece in [1, 2, 3, 7, 4096] {
                let result = parse_in_chunks(&markers, stream, piece);
                assert_eq!(
                    (result.0.as_slice(), result.1),
                    (*output, *code),
                    "{}",
                    String::from_utf8_lossy(stream)
                );
            }
        }
    }

    #[test]
    fn bytes_are_buffered_only_while_they_may_start_a_marker() {
        let markers = Markers::new(7);
        let mut frame = FrameParser::new(&markers);
        assert_eq!(frame.push(&markers.begin()), b"");
        assert!(frame.has_started());
        assert_eq!(frame.push(b"question?"), b"question?");
        assert_eq!(frame.push(b"a\x1e"), b"a");
        assert_eq!(frame.push(b"b"), b"\x1eb");
    }

    #[test]
    fn the_noise_buffer_is_bounded() {
        let mut frame = FrameParser::new(&Markers::new(7));
        for _ in 0..1000 {
            assert!(frame.push(&[b'x'; 1024]).is_empty());
        }
        assert!(frame.noise().len() <= NOISE_BYTES_MAX && frame.pending.len() <= 64);
    }
}
