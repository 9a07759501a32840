//! Compares texts by their meaning.

use super::{release, yes_no};

/// Returns whether a text equals the expected one: literally, as another form of a release (`0.20.0-1` for
/// `0.20.0`), or as another form of yes and no (`True` for `true`).
pub fn is_same(actual: &str, expected: &str) -> bool {
    if actual == expected {
        return true;
    }
    // This needs a plain release: someone who asks for one package means only that one.
    let release = release::parse(expected).filter(|release| release.to_string() == expected);
    match (release, yes_no::parse(expected)) {
        (Some(release), _) => release::parse(actual) == Some(release),
        (None, Some(expected)) => yes_no::parse(actual) == Some(expected),
        (None, None) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_and_booleans_are_compared_by_meaning() {
        for (actual, expected, same) in [
            ("0.20.0-1", "0.20.0", true),
            ("v0.20.0", "0.20.0", true),
            ("0.20", "0.20.0", true),
            ("0.20.1", "0.20.0", false),
            ("0.20.0", "0.20.0-1", false),
            ("0.20.0-2", "0.20.0-1", false),
            ("True", "true", true),
            ("yes", "true", true),
            ("no", "true", false),
            ("No", "no", true),
            ("", "no", false),
            ("Restore", "restore", false),
            ("a", "a", true),
        ] {
            assert_eq!(is_same(actual, expected), same, "{actual} {expected}");
        }
    }
}
