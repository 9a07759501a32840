//! Reads texts in UTF-8, with or without a byte order mark, and in UTF-16, as some programs on Windows write it.

use std::borrow::Cow;

const UTF8_BOM: &[u8] = b"\xef\xbb\xbf";
/// This many bytes are enough to recognize the encoding.
const DETECT_BYTES: usize = 4;

/// Converts the bytes of a file into UTF-8, in pieces of any size.
#[derive(Debug, Default)]
pub struct Decoder {
    encoding: TextEncoding,
    /// Bytes for the next call: too few to recognize the encoding, or half a character.
    pending: Vec<u8>,
    out: Vec<u8>,
}

#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum TextEncoding {
    #[default]
    Undetected,
    Utf8,
    Utf16 {
        little_endian: bool,
    },
}

impl Decoder {
    /// Converts the next bytes.
    pub fn feed<'b>(&'b mut self, bytes: &'b [u8]) -> &'b [u8] {
        if self.encoding == TextEncoding::Utf8 {
            return bytes;
        }
        self.pending.extend_from_slice(bytes);
        if self.encoding == TextEncoding::Undetected {
            if self.pending.len() < DETECT_BYTES {
                return &[];
            }
            self.detect_encoding();
        }
        self.decode_pending(false)
    }

    /// Converts the last bytes.
    pub fn finish(&mut self) -> &[u8] {
        if self.encoding == TextEncoding::Undetected {
            self.detect_encoding();
        }
        self.decode_pending(true)
    }

    fn detect_encoding(&mut self) {
        let (form, bom_len) = detect(&self.pending);
        self.encoding = form;
        self.pending.drain(..bom_len);
    }

    /// Converts the pending bytes, without half a character at the end.
    fn decode_pending(&mut self, is_last: bool) -> &[u8] {
        self.out.clear();
        let TextEncoding::Utf16 {
            little_endian: little,
        } = self.encoding
        else {
            std::mem::swap(&mut self.out, &mut self.pending);
            return &self.out;
        };
        let (pairs, _) = self.pending.as_chunks::<2>();
        let to_unit: fn([u8; 2]) -> u16 = if little {
            u16::from_le_bytes
        } else {
            u16::from_be_bytes
        };
        let mut units: Vec<u16> = pairs.iter().map(|pair| to_unit(*pair)).collect();
        // Keep the first half of a character beyond the first 65,536 for the next call.
        if !is_last
            && units
                .last()
                .is_some_and(|last| (0xd800..0xdc00).contains(last))
        {
            units.pop();
        }
        self.pending.drain(..units.len() * 2);
        for char in char::decode_utf16(units) {
            let char = char.unwrap_or(char::REPLACEMENT_CHARACTER);
            self.out
                .extend_from_slice(char.encode_utf8(&mut [0; 4]).as_bytes());
        }
        &self.out
    }
}

/// Returns the encoding of a text that begins with these bytes, and the length of its byte order mark.
fn detect(head: &[u8]) -> (TextEncoding, usize) {
    match head {
        [0xff, 0xfe, ..] => (
            TextEncoding::Utf16 {
                little_endian: true,
            },
            2,
        ),
        [0xfe, 0xff, ..] => (
            TextEncoding::Utf16 {
                little_endian: false,
            },
            2,
        ),
        // No mark, but ASCII letters with a zero next to each.
        [1..=127, 0, 1..=127, 0, ..] => (
            TextEncoding::Utf16 {
                little_endian: true,
            },
            0,
        ),
        [0, 1..=127, 0, 1..=127, ..] => (
            TextEncoding::Utf16 {
                little_endian: false,
            },
            0,
        ),
        _ if head.starts_with(UTF8_BOM) => (TextEncoding::Utf8, UTF8_BOM.len()),
        _ => (TextEncoding::Utf8, 0),
    }
}

/// Converts a whole text, and removes its byte order mark.
pub fn to_utf8(bytes: &[u8]) -> Cow<'_, [u8]> {
    if let (TextEncoding::Utf8, bom_len) = detect(bytes) {
        return Cow::Borrowed(bytes.get(bom_len..).unwrap_or_default());
    }
    let mut decoder = Decoder::default();
    let mut text = decoder.feed(bytes).to_vec();
    text.extend_from_slice(decoder.finish());
    Cow::Owned(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_encoding_decodes_to_the_same_text() {
        let text = "I1122 Grüße \u{1f980}\r\n";
        let utf16 = |little: bool| -> Vec<u8> {
            text.encode_utf16()
                .flat_map(|unit| {
                    if little {
                        unit.to_le_bytes()
                    } else {
                        unit.to_be_bytes()
                    }
                })
                .collect()
        };
        let forms = [
            text.as_bytes().to_vec(),
            [UTF8_BOM, text.as_bytes()].concat(),
            [b"\xff\xfe".as_slice(), &utf16(true)].concat(),
            [b"\xfe\xff".as_slice(), &utf16(false)].concat(),
            utf16(true),
            utf16(false),
        ];
        for form in forms {
            assert_eq!(*to_utf8(&form), *text.as_bytes());
            for portion in [1, 3, 1000] {
                let (mut decoder, mut all) = (Decoder::default(), Vec::new());
                form.chunks(portion)
                    .for_each(|piece| all.extend_from_slice(decoder.feed(piece)));
                all.extend_from_slice(decoder.finish());
                assert_eq!(
                    String::from_utf8(all).unwrap(),
                    text,
                    "{form:?} in {portion}"
                );
            }
        }
        for short in [b"".as_slice(), b"I", b"\0", b"\0\0\0\0\0"] {
            let mut decoder = Decoder::default();
            let all = [decoder.feed(short).to_vec(), decoder.finish().to_vec()].concat();
            assert_eq!(all, short);
            assert_eq!(*to_utf8(short), *short);
        }
    }
}
