//! Turns the bytes of a file into text.

use std::borrow::Cow;

/// The reason why a file is not text.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotText {
    #[error("the file is not {encoding} in line {line}: save it as UTF-8")]
    InvalidBytes { encoding: &'static str, line: usize },
    #[error(
        "the file has zero bytes, like UTF-32, or UTF-16 without a byte order mark: save it as UTF-8"
    )]
    ZeroBytes,
}

/// Returns the text of a file in UTF-8, or in the encoding that its byte order mark names.
pub fn from_bytes(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    let (text, encoding, has_invalid_bytes) = encoding_rs::UTF_8.decode(bytes);
    if text.contains('\0') {
        return Err(NotText::ZeroBytes);
    }
    if has_invalid_bytes {
        let valid = text
            .chars()
            .take_while(|char| *char != char::REPLACEMENT_CHARACTER);
        return Err(NotText::InvalidBytes {
            encoding: encoding.name(),
            line: 1 + valid.filter(|char| *char == '\n').count(),
        });
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_names_the_encoding() {
        for bytes in [
            &b"a\xc3\xbc"[..],
            b"\xef\xbb\xbfa\xc3\xbc",
            b"\xff\xfea\0\xfc\0",
            b"\xfe\xff\0a\0\xfc",
        ] {
            assert_eq!(from_bytes(bytes).unwrap(), "a\u{fc}", "{bytes:?}");
        }
    }

    #[test]
    fn other_bytes_are_refused_with_the_cause() {
        for (bytes, cause) in [
            (&b"a\nb\xfc\n"[..], "not UTF-8 in line 2"),
            (b"\xff\xfea\0\0\xd8", "not UTF-16LE in line 1"),
            (b"a\0\xfc\0", "UTF-16 without a byte order mark"),
            (b"\0a\0b", "UTF-16 without a byte order mark"),
        ] {
            let message = from_bytes(bytes).unwrap_err().to_string();
            assert!(message.contains(cause), "{message}");
        }
    }
}
