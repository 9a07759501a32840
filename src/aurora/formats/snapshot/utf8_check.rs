//! Checks a text for valid UTF-8 piece by piece, because it may be larger than the window.

/// The state of the check of one text.
#[derive(Default)]
pub(super) struct Utf8Check {
    /// First bytes of a character that continues in the next piece.
    partial_char: Vec<u8>,
    is_invalid: bool,
}

impl Utf8Check {
    pub(super) fn push(&mut self, mut piece: &[u8]) {
        while let Some((first, rest)) = piece
            .split_first()
            .filter(|_| !self.partial_char.is_empty() && !self.is_invalid)
        {
            self.partial_char.push(*first);
            piece = rest;
            match std::str::from_utf8(&self.partial_char) {
                Ok(_) => self.partial_char.clear(),
                Err(error) => self.is_invalid = error.error_len().is_some(),
            }
        }
        if self.is_invalid {
            return;
        }
        if let Err(error) = std::str::from_utf8(piece) {
            self.is_invalid = error.error_len().is_some();
            self.partial_char.extend(
                piece
                    .get(error.valid_up_to()..)
                    .unwrap_or_default()
                    .iter()
                    .take(4),
            );
        }
    }

    /// Returns whether the whole text is valid.
    pub(super) fn is_valid(&self) -> bool {
        !self.is_invalid && self.partial_char.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::Utf8Check;

    #[test]
    fn pieces_give_the_same_result_as_the_complete_text() {
        let texts: [&[u8]; 8] = [
            b"",
            b"plain",
            "h\u{e9}llo \u{20ac} \u{1f980}".as_bytes(),
            b"\xff",
            b"a\xc3",
            b"\xe2\x82",
            b"\xc3(",
            b"\xed\xa0\x80",
        ];
        for text in texts {
            for size in 1..=text.len().max(1) {
                let mut check = Utf8Check::default();
                text.chunks(size).for_each(|piece| check.push(piece));
                assert_eq!(
                    check.is_valid(),
                    std::str::from_utf8(text).is_ok(),
                    "{text:?} in pieces of {size}"
                );
            }
        }
    }
}
