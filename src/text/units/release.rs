//! Parses releases as packages, tags and builds write them.

use std::fmt;

/// A release.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release {
    /// The first number.
    pub major: u16,
    /// The second.
    pub minor: u16,
    /// The third number; 0 if it is missing.
    pub patch: u16,
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

/// Parses `0.22.0` and its other forms: `v0.22.0` (tag), `1:0.22.0-1~focal` (package), `0.22`, and
/// `0.22.0-SNAPSHOT`.
pub fn parse(text: &str) -> Option<Release> {
    let text = text.trim();
    if text.contains(char::is_whitespace) {
        return None;
    }
    // A Debian package can begin with an epoch.
    let text = match text.split_once(':') {
        Some((epoch, rest)) if is_number(epoch) => rest,
        _ => text,
    };
    let text = text.strip_prefix(['v', 'V']).unwrap_or(text);
    let end = text
        .find(|char: char| !char.is_ascii_digit() && char != '.')
        .unwrap_or(text.len());
    let (numbers, suffix) = text.split_at(end);
    // In 0.22.O, the last character is a letter.
    if numbers.ends_with('.') && !suffix.is_empty() && numbers.matches('.').count() < 3 {
        return None;
    }
    let mut numbers = numbers
        .trim_end_matches('.')
        .split('.')
        .map(|number| number.parse().ok());
    let (major, minor) = (numbers.next()??, numbers.next()??);
    let patch = numbers.next().unwrap_or(Some(0))?;
    numbers.next().is_none().then_some(Release {
        major,
        minor,
        patch,
    })
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_a_release_is_parsed() {
        for text in [
            "0.20.0",
            "0.20.0-1",
            "v0.20.0",
            "V0.20.0",
            " 0.20 ",
            "1:0.20.0-1~focal",
            "0.20.0-1.el7",
            "0.20.0-SNAPSHOT",
            "0.20.0+dfsg",
            "0.20.0.el7",
            "0.20.0rc1",
        ] {
            assert_eq!(
                parse(text).map(|release| release.to_string()).as_deref(),
                Some("0.20.0"),
                "{text}"
            );
        }
        for text in [
            "",
            "20",
            "unknown",
            "0.x",
            "0..1",
            "10.0.0.1",
            "0.20.0 or so",
            "0.70000.1",
            "10.0.0.1:80",
            "-0.1",
            "0.22.O",
            "0.22.x",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
