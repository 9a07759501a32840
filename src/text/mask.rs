//! Hides passwords in lines of configuration files, whose values Firstlight does not know.

use crate::clean::without_user;

const HIDDEN: &str = "***";
/// A longer text before a `=` is no name.
const NAME_BYTES_MAX: usize = 40;

/// True if a setting with this name may have a secret.
pub fn is_secret_name(name: &str) -> bool {
    const PARTS: [&str; 6] = [
        "pass",
        "secret",
        "token",
        "vault",
        "credential",
        "private_key",
    ];
    const ENDINGS: [&str; 7] = ["key", "keys", "pw", "pwd", "auth", "cookie", "salt"];
    let name = name.to_lowercase();
    PARTS.iter().any(|part| name.contains(part))
        || ENDINGS.iter().any(|ending| name.ends_with(ending))
}

fn is_in_name(char: char) -> bool {
    char.is_ascii_alphanumeric() || "_-.".contains(char)
}

/// Hides the login of an address, and each value whose name sounds like a secret.
pub fn secret_values(line: &str) -> String {
    let line = without_user(line);
    let (mut shown, mut rest) = (String::new(), line.as_str());
    while let Some(start) = rest.find(is_in_name) {
        let (before, from_name) = rest.split_at(start);
        let (name, after) = from_name.split_at(
            from_name
                .find(|char| !is_in_name(char))
                .unwrap_or(from_name.len()),
        );
        let value = after.trim_start_matches(['"', '\'', ' ', '\t', '=', ':', '>']);
        let (sign, _) = after.split_at(after.len() - value.len());
        let is_first = matches!(
            shown.trim_matches(|char: char| !char.is_alphanumeric()),
            "" | "export"
        );
        let is_flag = name.starts_with('-');
        shown.extend([before, name]);
        rest = after;
        let is_setting =
            sign.contains(['=', ':', '>']) || is_first || is_flag || name == "password";
        let is_path = ["file", "path", "dir"]
            .iter()
            .any(|end| name.to_lowercase().ends_with(end));
        if is_secret_name(name) && is_setting && !is_path && !sign.is_empty() && !value.is_empty() {
            shown.extend([sign, HIDDEN]);
            // The first setting of a line can have spaces in its value.
            let end = match sign.chars().last() {
                _ if is_first && !is_flag => None,
                Some(quote @ ('"' | '\'')) => value.find(quote),
                _ => value.find(char::is_whitespace),
            };
            rest = end.and_then(|end| value.get(end..)).unwrap_or_default();
        }
    }
    shown + rest
}

/// Hides everything but the name of a setting, or the heading of a section.
pub fn every_value(line: &str) -> String {
    let text = line.trim();
    let is_name = |name: &str| {
        name.len() <= NAME_BYTES_MAX
            && name
                .chars()
                .all(|char| is_in_name(char) || " \t\"".contains(char))
    };
    let heading = text
        .strip_prefix('[')
        .and_then(|text| text.strip_suffix(']'));
    if text.is_empty() || heading.is_some_and(|name| name.chars().all(is_in_name)) {
        return line.to_owned();
    }
    match line.find(['=', ':']).map(|sign| line.split_at(sign + 1)) {
        // Base64 ends with these signs.
        Some((name, value))
            if is_name(name.trim_end_matches(['=', ':']))
                && !value.trim_matches('=').is_empty() =>
        {
            format!("{name}{HIDDEN}")
        }
        _ => HIDDEN.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_hidden_by_their_names() {
        for (line, expected) in [
            ("password = two words", "password = ***"),
            ("export DB_PASS='a b'", "export DB_PASS='***"),
            ("requirepass abc", "requirepass ***"),
            (
                r#"{ "user": "a", "apiKey": "b c", "port": 1 }"#,
                r#"{ "user": "a", "apiKey": "***", "port": 1 }"#,
            ),
            ("ARGS=--token abc --port=1", "ARGS=--token *** --port=1"),
            (
                "machine a login b password c",
                "machine a login b password ***",
            ),
            ("<password>abc</password>", "<password>***"),
            ("url: postgres://a:b@host/db", "url: postgres://***@host/db"),
            ("password_file=/etc/a", "password_file=/etc/a"),
            ("# größer: the token is old", "# größer: the token is old"),
        ] {
            assert_eq!(secret_values(line), expected);
        }
    }

    #[test]
    fn only_names_and_headings_are_left_of_a_private_file() {
        for (line, expected) in [
            ("[client]", "[client]"),
            ("  odd = abc", "  odd =***"),
            ("db1:5432:*:app:abc", "db1:***"),
            ("two words", "***"),
            ("c2VjcmV0cw==", "***"),
        ] {
            assert_eq!(every_value(line), expected);
        }
    }
}
