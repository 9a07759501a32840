//! Hides the credentials in flags before they are shown.

use actions::prelude::*;
use text::clean::without_user;

/// Maximum number of diff lines in a report.
const DIFF_LINES_MAX: usize = 60;

/// The flag whose value is never shown.
const SECRET_FLAG: &str = "zk_digest_credentials";

/// Returns the lines of a diff without secrets.
pub(super) fn redacted_diff_lines(text: &str) -> Vec<String> {
    text.lines()
        .take(DIFF_LINES_MAX)
        .map(|line| redact_digest(&clean::line(line).to_string()))
        .map(|line| match line.split_at_checked(1) {
            Some((sign, text)) => format!("{sign}{}", text::mask::secret_values(text)),
            None => line,
        })
        .collect()
}

pub(super) fn redact_credentials(line: &str) -> String {
    redact_digest(&without_user(line))
}

/// Returns `-name=value` without secrets.
pub(crate) fn masked_flag(flag: &str) -> String {
    text::mask::secret_values(&redact_credentials(flag))
}

/// Returns the value of a flag without secrets.
pub(super) fn masked_value(flag: &str, value: &str) -> String {
    if flag == SECRET_FLAG {
        "***".to_owned()
    } else {
        without_user(value)
    }
}

fn redact_digest(line: &str) -> String {
    let Some(at) = line.find(SECRET_FLAG).map(|at| at + SECRET_FLAG.len()) else {
        return line.to_owned();
    };
    let (head, tail) = line.split_at(at);
    let quote = ['"', '\'', '\\'];
    // The character after the name is a sign or a space, then a quote may follow. A quoted value ends at the
    // next quote, any other at the next space.
    let value = tail.get(1..).unwrap_or_default().trim_start_matches(' ');
    let inside = value.trim_start_matches(quote);
    let ends: &[char] = if inside.len() < value.len() {
        &quote
    } else {
        &[' ', '"', '\'', '\\']
    };
    let rest = inside
        .find(ends)
        .and_then(|end| inside.get(end..))
        .unwrap_or_default();
    format!(
        "{head}{}***{}",
        tail.get(..1).unwrap_or_default(),
        redact_digest(rest)
    )
}

#[cfg(test)]
mod tests {
    #[test]
    fn values_that_differ_are_shown_without_credentials() {
        assert_eq!(super::masked_value(super::SECRET_FLAG, "a:b"), "***");
        let address = super::masked_value("mesos_master_address", "zk://a:b@h1/mesos");
        assert_eq!(address, "zk://***@h1/mesos");
    }

    #[test]
    fn credentials_are_not_shown() {
        for (line, expected) in [
            ("+-zk_digest_credentials=a:b", "+-zk_digest_credentials=***"),
            (
                " X=\"-zk_digest_credentials=a:b -c=1\"",
                " X=\"-zk_digest_credentials=*** -c=1\"",
            ),
            (
                " -zk_digest_credentials a:b -c=1",
                " -zk_digest_credentials *** -c=1",
            ),
            (
                "-zk_digest_credentials='a:b c' -d=1",
                "-zk_digest_credentials=***' -d=1",
            ),
            (
                "X=\"-zk_digest_credentials=\\\"a:b\\\" -d=1\"",
                "X=\"-zk_digest_credentials=***\\\" -d=1\"",
            ),
            (
                "-zk_digest_credentials=a:b -zk_digest_credentials c:d",
                "-zk_digest_credentials=*** -zk_digest_credentials ***",
            ),
            ("-zk_digest_credentials", "-zk_digest_credentials***"),
            (
                "-MESOS_MASTER=zk://a:b@h1,h2/mesos -b=c@d",
                "-MESOS_MASTER=zk://***@h1,h2/mesos -b=c@d",
            ),
            ("X='zk://a:b@h1' http://h2/@", "X='zk://***@h1' http://h2/@"),
            ("-a=1", "-a=1"),
        ] {
            assert_eq!(super::redact_credentials(line), expected);
        }
    }
}
