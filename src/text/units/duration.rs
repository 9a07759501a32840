//! Parses durations: `90s`, `10min`, `1h 30m`.

use std::time::Duration;

use humantime::{DurationError, parse_duration};

/// Parses a duration. Capital letters are allowed: `30M` is half an hour, because nobody means months.
///
/// # Errors
/// Describes what is wrong, and how to write it. A number without a unit is an error.
pub fn parse(text: &str) -> Result<Duration, String> {
    let text = text.trim();
    parse_duration(&text.to_lowercase()).map_err(|error| match error {
        DurationError::UnknownUnit { unit, .. }
            if unit.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) =>
        {
            format!("`{text}` is not a time such as `90s` or `5m` (did you mean `{text}s`?)")
        }
        DurationError::NumberOverflow => format!("`{text}` is too long or too precise"),
        _ => format!("`{text}` is not a time such as `90s` or `5m`"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_are_parsed_case_insensitively() {
        for (text, seconds) in [
            ("90s", 90),
            (" 5m ", 300),
            ("30M", 1_800),
            ("90M", 5_400),
            ("10Min", 600),
            ("2H", 7_200),
            ("1h 30m", 5_400),
            ("1.5h", 5_400),
            ("1D", 86_400),
            ("1day", 86_400),
            ("2 weeks", 1_209_600),
            ("0", 0),
        ] {
            assert_eq!(parse(text), Ok(Duration::from_secs(seconds)), "{text}");
        }
        assert_eq!(parse("250MS"), Ok(Duration::from_millis(250)));
    }

    #[test]
    fn invalid_durations_are_refused_with_an_example() {
        for (text, expected) in [
            ("180", "(did you mean `180s`?)"),
            ("", "`90s`"),
            ("soon", "`90s`"),
            ("2h30", "`90s`"),
            ("-5m", "`90s`"),
            ("1,5h", "`90s`"),
            ("3 fortnights", "`90s`"),
            ("99999999999999999999h", "too long"),
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
