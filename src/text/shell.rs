//! Quotes words for a POSIX shell.

/// Quotes a value as one word. Returns `None` if it contains a NUL byte.
pub fn quote(value: &str) -> Option<String> {
    shlex::try_quote(value).ok().map(Into::into)
}

/// As [`quote`], but leaves a value with a NUL byte as it is. It is for commands that a person reads.
pub fn shell_quote(value: &str) -> String {
    quote(value).unwrap_or_else(|| value.to_owned())
}
