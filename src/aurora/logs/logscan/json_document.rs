//! Reads a JSON document in pieces, and extracts its log lines.

use memchr::memchr2;
use serde_json::Value;

use super::{
    file_format::FormatOutput,
    log_store::{entries_in_value, is_column},
};

/// The largest element of a document, in bytes. Anything longer is not a line.
const ELEMENT_BYTES_MAX: usize = 64 << 20;

/// Parses JSON in pieces: each element of a list, or each document, is read once it is complete, and then deleted.
#[derive(Default)]
pub(super) struct JsonDocument {
    /// The elements that are not complete yet.
    pub buffer: Vec<u8>,
    /// The start of each open list or object, and whether it is a list.
    open: Vec<(usize, bool)>,
    in_string: bool,
    is_escaped: bool,
    lines_found: LinesFound,
}

/// The places where lines were found so far.
#[derive(Default, PartialEq)]
enum LinesFound {
    #[default]
    Nowhere,
    /// In earlier documents. The rest belongs among them.
    InEarlierDocuments,
    /// In this document.
    InThisDocument,
}

impl JsonDocument {
    pub fn feed(&mut self, bytes: &[u8], out: &mut FormatOutput<'_>) {
        let mut rest = bytes;
        while let Some((byte, after)) = rest.split_first() {
            if self.in_string && !self.is_escaped {
                // In a string only its end and backslashes matter.
                let end = memchr2(b'"', b'\\', rest).unwrap_or(rest.len());
                let (text, after) = rest.split_at(end);
                self.buffer.extend_from_slice(text);
                let Some((byte, after)) = after.split_first() else {
                    break;
                };
                self.buffer.push(*byte);
                (self.is_escaped, self.in_string) = (*byte == b'\\', *byte != b'"');
                rest = after;
                continue;
            }
            rest = after;
            self.buffer.push(*byte);
            if std::mem::take(&mut self.is_escaped) {
                continue;
            }
            match byte {
                b'"' => self.in_string = true,
                b'{' | b'[' => self.open.push((self.buffer.len() - 1, *byte == b'[')),
                b'}' | b']' => self.close_element(out),
                _ => {}
            }
            if self.buffer.len() > ELEMENT_BYTES_MAX {
                (out.lines)(&self.buffer);
                *self = Self::default();
            }
        }
    }

    fn close_element(&mut self, out: &mut FormatOutput<'_>) {
        let Some((at, is_list)) = self.open.pop() else {
            return;
        };
        let outermost = self.open.is_empty();
        if !outermost && (is_list || !self.open.last().is_some_and(|(_, is_list)| *is_list)) {
            return;
        }
        let element = self.buffer.get(at..).unwrap_or_default();
        let value = serde_json::from_slice::<Value>(element).ok();
        if !outermost && value.as_ref().is_some_and(is_column) {
            return;
        }
        let entries = value.map_or_default(|value| entries_in_value(&value, out.clock));
        if !entries.is_empty() {
            out.entries.extend(entries);
            self.lines_found = LinesFound::InThisDocument;
            self.buffer.truncate(at);
            self.buffer.extend_from_slice(b"null");
        } else if outermost && self.lines_found == LinesFound::InEarlierDocuments {
            out.add_lines(element);
        } else if outermost && self.lines_found == LinesFound::Nowhere {
            // No known member has a line, but the text may contain some.
            (out.lines)(element);
            (out.lines)(b"\n");
        }
        if outermost {
            self.buffer.clear();
            if self.lines_found == LinesFound::InThisDocument {
                self.lines_found = LinesFound::InEarlierDocuments;
            }
        }
    }
}
