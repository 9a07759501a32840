//! Restores text whose line ends were removed, encoded or made visible by a tool, before the lines are read.

use memchr::{memchr, memmem, memrchr, memrchr_iter};

use super::{file_format::LineSink, line::line_starts};

/// If at least this many lines begin within one line, it consists of several.
const LINE_STARTS_MIN: usize = 4;
/// If at least this many lines end in the same way, a tool did it.
const SAME_ENDINGS_MIN: usize = 3;
/// The longest line of an encoded mail.
const MAIL_WIDTH: usize = 77;
/// A text without the start of a line is ignored after this many bytes.
const PENDING_BYTES_MAX: usize = 1 << 20;

/// A change that a tool made to the text.
enum Reformatting {
    /// Lines follow each other with nothing, a space or `\n` between them.
    OneLine,
    /// A mail has `=` at the places where it broke a line, and `=3D` for that character.
    Mail,
    /// `cat -A` shows the end of each line as `$`.
    ShownEnds,
}

/// Reads such a text in portions of any size.
pub(super) struct Reformatted {
    reformatting: Reformatting,
    /// True if the one line is a quoted string of a program, with `\n` for each line end.
    is_quoted_string: bool,
    pending: Vec<u8>,
}

impl Reformatted {
    /// Recognises such a text by its beginning.
    pub fn detect(begin: &[u8]) -> Option<Self> {
        let heads = line_starts(begin).count();
        let lines: Vec<&[u8]> = begin
            .split_inclusive(|byte| *byte == b'\n')
            .map(strip_line_end)
            .filter(|line| !line.is_empty())
            .collect();
        let [mail_ends, shown_ends] =
            [b'=', b'$'].map(|sign| lines.iter().filter(|line| line.ends_with(&[sign])).count());
        let reformatting = if heads >= LINE_STARTS_MIN && heads > 2 * lines.len() {
            Reformatting::OneLine
        } else if mail_ends >= SAME_ENDINGS_MIN && lines.iter().all(|line| line.len() <= MAIL_WIDTH)
        {
            Reformatting::Mail
        } else if shown_ends >= SAME_ENDINGS_MIN && shown_ends + 1 >= lines.len() {
            Reformatting::ShownEnds
        } else {
            return None;
        };
        Some(Self {
            reformatting,
            is_quoted_string: memmem::find(begin, b"\\n").is_some(),
            pending: Vec::new(),
        })
    }

    pub fn feed(&mut self, text: &[u8], lines: &mut LineSink<'_>) {
        self.pending.extend_from_slice(text);
        // The end of the last complete line.
        let end = match self.reformatting {
            Reformatting::OneLine => line_starts(&self.pending).last().filter(|at| *at > 0),
            Reformatting::Mail => memrchr_iter(b'\n', &self.pending)
                .map(|at| at + 1)
                .find(|end| !strip_line_end(self.pending.split_at(*end).0).ends_with(b"=")),
            Reformatting::ShownEnds => memrchr(b'\n', &self.pending).map(|at| at + 1),
        };
        let end =
            end.or_else(|| (self.pending.len() > PENDING_BYTES_MAX).then_some(self.pending.len()));
        if let Some(end) = end {
            let rest = self.pending.split_off(end);
            let complete = std::mem::replace(&mut self.pending, rest);
            self.restore_lines(&complete, lines);
        }
    }

    /// Ends the text.
    pub fn finish(&mut self, lines: &mut LineSink<'_>) {
        let rest = std::mem::take(&mut self.pending);
        self.restore_lines(&rest, lines);
    }

    fn restore_lines(&self, text: &[u8], lines: &mut LineSink<'_>) {
        match self.reformatting {
            Reformatting::OneLine => {
                let starts = std::iter::once(0)
                    .chain(line_starts(text))
                    .chain([text.len()])
                    .collect::<Vec<_>>();
                for &[from, to] in starts.array_windows() {
                    let part = text.get(from..to).unwrap_or_default().trim_ascii();
                    let result = self.is_quoted_string.then(|| {
                        let part = part
                            .strip_suffix(b"\"")
                            .filter(|part| !part.ends_with(b"\\"))
                            .unwrap_or(part);
                        replace_bytes(&replace_bytes(part, b"\\n", b"\n"), b"\\\"", b"\"")
                    });
                    let part = result.as_deref().unwrap_or(part).trim_ascii();
                    if !part.is_empty() {
                        lines(part);
                        lines(b"\n");
                    }
                }
            }
            Reformatting::Mail => {
                let complete = replace_bytes(&replace_bytes(text, b"=\r\n", b""), b"=\n", b"");
                lines(&decode_quoted_printable(&complete));
            }
            Reformatting::ShownEnds => {
                lines(&replace_bytes(
                    &replace_bytes(text, b"$\n", b"\n"),
                    b"^I",
                    b"\t",
                ));
            }
        }
    }
}

fn strip_line_end(line: &[u8]) -> &[u8] {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}

fn replace_bytes(text: &[u8], from: &[u8], to: &[u8]) -> Vec<u8> {
    let mut result = Vec::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = memmem::find(rest, from) {
        let (before, after) = rest.split_at(at);
        result.extend_from_slice(before);
        result.extend_from_slice(to);
        rest = after.get(from.len()..).unwrap_or_default();
    }
    result.extend_from_slice(rest);
    result
}

/// Decodes `=3D` and similar codes to one byte each.
fn decode_quoted_printable(text: &[u8]) -> Vec<u8> {
    let mut result = Vec::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = memchr(b'=', rest) {
        let (before, after) = rest.split_at(at);
        result.extend_from_slice(before);
        let byte = after
            .get(1..3)
            .and_then(|hex| u8::from_str_radix(std::str::from_utf8(hex).ok()?, 16).ok());
        result.push(byte.unwrap_or(b'='));
        rest = after
            .get(if byte.is_some() { 3 } else { 1 }..)
            .unwrap_or_default();
    }
    result.extend_from_slice(rest);
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_ends_of_a_reformatted_log_are_restored() {
        let plain: String = (10..16)
            .map(|minute| format!("I1122 15:{minute}:33.175 [main, L] a = \"{minute}\"\n"))
            .collect();
        let shell = format!("\"{}\"", plain.replace('"', "\\\"").replace('\n', "\\n"));
        let mail = plain.replace('=', "=3D").replace("[main", "[ma=\nin");
        for (text, name) in [
            (plain.replace('\n', " "), "one line"),
            (shell, "a string"),
            (mail, "a mail"),
            (plain.replace('\n', "$\n"), "shown"),
        ] {
            for portion in [1, 40, 10_000] {
                let mut read =
                    Reformatted::detect(text.as_bytes()).unwrap_or_else(|| panic!("{name}"));
                let mut lines = Vec::new();
                text.as_bytes()
                    .chunks(portion)
                    .for_each(|part| read.feed(part, &mut |line| lines.extend_from_slice(line)));
                read.finish(&mut |line| lines.extend_from_slice(line));
                assert_eq!(
                    String::from_utf8(lines).unwrap(),
                    plain,
                    "{name} in {portion}"
                );
            }
        }
        assert!(Reformatted::detect(plain.as_bytes()).is_none());
        assert!(Reformatted::detect(b"cost: 5$\nprice: 7$\nx\ny\n").is_none());
    }
}
