//! Splits and parses the bytes that programs and scripts print.

use std::str::FromStr;

/// Splits bytes at the first separator, like `str::split_once`.
pub fn split_once(bytes: &[u8], separator: impl AsRef<[u8]>) -> Option<(&[u8], &[u8])> {
    let separator = separator.as_ref();
    let index = memchr::memmem::find(bytes, separator)?;
    Some((bytes.get(..index)?, bytes.get(index + separator.len()..)?))
}

/// Returns the first line without its line end, and the rest.
pub fn split_line(bytes: &[u8]) -> (&[u8], &[u8]) {
    split_once(bytes, "\n").unwrap_or((bytes, &[]))
}

/// Removes and returns the bytes before a separator, and removes the separator; `None` if it is not there.
pub fn drain_until(bytes: &mut Vec<u8>, separator: impl AsRef<[u8]>) -> Option<Vec<u8>> {
    let (before, after) = split_once(bytes, separator)?;
    let (before, used) = (before.to_vec(), bytes.len() - after.len());
    bytes.drain(..used);
    Some(before)
}

/// Parses a number, which may have white space around it.
pub fn parse_number<T: FromStr>(bytes: &[u8]) -> Option<T> {
    str::from_utf8(bytes).ok()?.trim().parse().ok()
}

/// Appends bytes, and keeps only the last `limit` of all.
pub fn keep_last(buffer: &mut Vec<u8>, bytes: &[u8], limit: usize) {
    buffer.extend_from_slice(bytes);
    buffer.drain(..buffer.len().saturating_sub(limit));
}

/// Returns an unpredictable text that marks places in the output of a script.
pub fn random_key() -> String {
    format!("{:032x}", fastrand::u128(..))
}
