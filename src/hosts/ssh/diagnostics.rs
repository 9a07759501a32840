//! Interprets the messages of ssh and sudo. They are the only sign, because ssh exits with 255 for every error.

use std::time::Duration;

use super::{master::CONNECT_TIMEOUT, route::Route};
use crate::{ProgramEnd, RunResult, clean};

/// Printed instead of opening a new connection, if only the existing one may be used.
pub const NO_MASTER: &str = "firstlight: no master";
/// Maximum number of quoted characters of ssh's messages.
const MESSAGE_CHARS_MAX: usize = 300;
/// Time before an unreachable host is tried again, because every step checks every few seconds.
const RETRY_DELAY: Duration = Duration::from_secs(5);
/// Time before a login is tried again after the host refused it. Servers lock out an address with too many refused
/// logins: OpenSSH 9.8 after three within 15 seconds, fail2ban after five within ten minutes.
const LOGIN_RETRY_DELAY: Duration = Duration::from_mins(3);

/// Why a connection could not be opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SshErrorKind {
    /// The host's key is unknown. A user can check and accept it.
    UnknownKey,
    /// The host's key has changed. The user is not asked.
    ChangedKey,
    /// None of the available keys was accepted. A user can enter a password.
    LoginRefused,
    /// The connection was closed before the host identified itself: the host has too many logins, or a program on
    /// the way could not log in. Clients since 9.5 print no message then.
    ClosedEarly,
    /// The host did not log in within the time. A user may have to confirm the login elsewhere.
    TimedOut,
    /// Any other reason: unknown name, no route, connection refused.
    Other,
}

impl SshErrorKind {
    /// Returns whether a user at the terminal may be able to connect.
    pub fn needs_user(self) -> bool {
        matches!(
            self,
            Self::UnknownKey | Self::LoginRefused | Self::ClosedEarly | Self::TimedOut
        )
    }

    /// Returns the time before the next attempt without a user.
    pub fn retry_delay(self) -> Duration {
        if self == Self::LoginRefused {
            LOGIN_RETRY_DELAY
        } else {
            RETRY_DELAY
        }
    }
}

/// Interprets the messages of ssh.
fn classify(stderr: &[u8]) -> SshErrorKind {
    let text = String::from_utf8_lossy(stderr);
    if text.contains("IDENTIFICATION HAS CHANGED")
        || text.contains("has changed and you have requested strict")
    {
        SshErrorKind::ChangedKey
    } else if text.contains("Host key verification failed") {
        SshErrorKind::UnknownKey
    } else if text.contains("Permission denied (") || offered_too_many_keys(stderr) {
        SshErrorKind::LoginRefused
    } else if text.contains("kex_exchange_identification")
        || text.contains("UNKNOWN port 65535")
        || text.trim().is_empty()
    {
        SshErrorKind::ClosedEarly
    } else {
        SshErrorKind::Other
    }
}

/// Explains why a connection was not opened, and what to do. `manual_command` is the equivalent for a user.
pub fn explain(
    result: &RunResult,
    to: &str,
    manual_command: &str,
    route: &Route,
    jump_host: Option<&str>,
) -> (SshErrorKind, String) {
    let messages = last_messages(&result.stderr);
    let in_brackets = in_brackets(&messages);
    if result.end == ProgramEnd::TimedOut {
        // Without a terminal, a request for a second factor looks like this.
        return (
            SshErrorKind::TimedOut,
            format!("{to} did not log in within {CONNECT_TIMEOUT:?}"),
        );
    }
    let trouble = classify(&result.stderr);
    // ssh hides the message of the jump host.
    if let Some(jump_host) = jump_host.filter(|_| trouble == SshErrorKind::ClosedEarly) {
        let server = &route.server;
        let why = format!(
            "the jump host {jump_host} cannot connect to {to} ({server}). {to} is down, or {jump_host} does not \
             allow forwarding (`AllowTcpForwarding` in its sshd_config)"
        );
        return (SshErrorKind::Other, why);
    }
    let why = match trouble {
        SshErrorKind::UnknownKey => format!(
            "the host key of {to} is unknown on this machine, and was not accepted. At a terminal, Firstlight \
             shows the key and asks you before the session starts; `{manual_command}` asks too"
        ),
        SshErrorKind::ChangedKey => format!(
            "the host key of {to} has changed: the host was reinstalled, or someone intercepts the connection. \
             The key was not accepted. Compare it with `ssh-keygen -lf` of the host's own key file. If it is \
             right, remove the old one with `ssh-keygen -R` ({messages})"
        ),
        SshErrorKind::LoginRefused if offered_too_many_keys(&result.stderr) => format!(
            "ssh offered too many keys, and {to} closed the connection before the right one ({messages}). Set that \
             key for {to} in ~/.ssh/config, with `IdentityFile` and `IdentitiesOnly yes`"
        ),
        SshErrorKind::LoginRefused => format!(
            "none of your keys can log in to {to} ({messages}). Load one with `ssh-add`, or start or resume the \
             session at a terminal, where you can type a password before it starts"
        ),
        SshErrorKind::ClosedEarly if route.uses_proxy_command => format!(
            "the connection to {to} ended before {to} identified itself{in_brackets}. Its ProxyCommand may need a \
             password or another key. At a terminal, ssh asks, and shows the cause; so does `{manual_command}`"
        ),
        SshErrorKind::ClosedEarly => format!(
            "{to} closed the connection before it identified itself{in_brackets}. It may block this machine after \
             refused logins, or have too many logins. Wait a minute, then try `{manual_command}`"
        ),
        SshErrorKind::Other | SshErrorKind::TimedOut => {
            format!("{to} cannot be reached: {messages}")
        }
    };
    (trouble, why)
}

/// Returns messages in parentheses for the end of a sentence, if there are any.
pub fn in_brackets(messages: &str) -> String {
    if messages.is_empty() {
        String::new()
    } else {
        format!(" ({messages})")
    }
}

/// Returns whether the host accepts no more keys, so that another key would not help.
fn offered_too_many_keys(stderr: &[u8]) -> bool {
    String::from_utf8_lossy(stderr)
        .to_ascii_lowercase()
        .contains("too many authentication failures")
}

/// Returns the last useful messages of ssh in one line.
pub fn last_messages(stderr: &[u8]) -> String {
    let lines: Vec<String> = clean::exact_lines(stderr)
        .iter()
        .map(|line| clean::line(line).to_string())
        .collect();
    let is_useful =
        |line: &&String| line.chars().any(char::is_alphanumeric) && !line.contains(NO_MASTER);
    let mut last_lines: Vec<&str> = lines
        .iter()
        .rev()
        .filter(is_useful)
        .take(2)
        .map(|line| line.trim())
        .collect();
    last_lines.reverse();
    let text = last_lines.join("; ");
    match text.char_indices().nth(MESSAGE_CHARS_MAX) {
        Some((at, _)) => format!("{}\u{2026}", text.get(..at).unwrap_or_default()),
        None => text,
    }
}

/// Tries sudo on a host, and explains why it fails. `None` if it works, or if the host does not answer.
pub async fn sudo_problem(host: &dyn crate::Host, user: &str) -> Option<String> {
    let login = host.identity().await.ok()?.user;
    let argv = ["sh", "-c", r#"LC_ALL=C sudo -n -u "$0" -- sh -c :"#, user];
    let run = crate::Run::from_args(&argv, std::time::Duration::from_secs(20));
    let ran = host
        .exec(&run, &crate::DiscardOutput, &crate::StopSignal::never())
        .await
        .ok()?;
    if ran.end == crate::ProgramEnd::Exited(0) {
        return None;
    }
    let otherwise =
        format!("sudo refused to become {user}. To see why, run there: sudo -n -u {user} true");
    Some(sudo_refusal(&ran.stderr, user, &login).unwrap_or(otherwise))
}

/// Explains why sudo refused, if it did.
pub fn sudo_refusal(stderr: &[u8], user: &str, login: &str) -> Option<String> {
    let stderr: Vec<String> = clean::exact_lines(stderr)
        .iter()
        .map(|line| clean::line(line).to_string())
        .collect();
    let is_missing = |line: &String| {
        [
            "sudo: not found",
            "sudo: command not found",
            "command not found: sudo",
        ]
        .iter()
        .any(|words| line.to_lowercase().contains(words))
    };
    if stderr.iter().any(is_missing) {
        return Some(format!(
            "sudo is not installed. Install it, or log in as {user}"
        ));
    }
    let line = stderr
        .iter()
        .rfind(|line| line.starts_with("sudo:") || line.contains("not allowed to execute"))?;
    let rule = format!("{login} ALL=({user}) NOPASSWD: ALL");
    if line.contains("must have a tty") {
        return Some(format!(
            "sudo requires a terminal there (`requiretty`), and Firstlight uses none. Add this line to \
             /etc/sudoers.d: Defaults:{login} !requiretty"
        ));
    }
    if line.contains("a password is required") || line.contains("terminal is required") {
        return Some(format!(
            "sudo requires a password to become {user}, and nobody can type it here. Add this line to \
             /etc/sudoers.d: {rule}"
        ));
    }
    Some(format!(
        "sudo refused to become {user}: {}. Perhaps /etc/sudoers.d needs this line: {rule}",
        line.trim()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ssh_errors_are_classified() {
        for (stderr, expected) in [
            (
                "No ED25519 host key is known for a and you have requested strict checking.\r\nHost key verification failed.\r\n",
                SshErrorKind::UnknownKey,
            ),
            (
                "@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @\nHost key verification failed.\n",
                SshErrorKind::ChangedKey,
            ),
            (
                "me@a: Permission denied (publickey,password).\n",
                SshErrorKind::LoginRefused,
            ),
            (
                "Received disconnect from a port 22:2: Too many authentication failures\r\n",
                SshErrorKind::LoginRefused,
            ),
            (
                "kex_exchange_identification: Connection closed by remote host\n",
                SshErrorKind::ClosedEarly,
            ),
            (
                "ssh: connect to host a port 22: Connection refused\n",
                SshErrorKind::Other,
            ),
            ("bash: /x: Permission denied\n", SshErrorKind::Other),
            ("", SshErrorKind::ClosedEarly),
        ] {
            assert_eq!(classify(stderr.as_bytes()), expected, "{stderr}");
        }
    }

    #[test]
    fn a_sudo_refusal_suggests_the_missing_sudoers_line() {
        let advice = sudo_refusal(b"sh: 1: exec: sudo: not found\n", "root", "me").unwrap();
        assert!(advice.starts_with("sudo is not installed"), "{advice}");
        let advice = sudo_refusal(b"sudo: a password is required\n", "service", "me").unwrap();
        assert!(
            advice.contains("me ALL=(service) NOPASSWD: ALL"),
            "{advice}"
        );
        let advice = sudo_refusal(
            b"sudo: sorry, you must have a tty to run sudo\n",
            "service",
            "me",
        )
        .unwrap();
        assert!(
            advice.contains("Defaults:me !requiretty") && !advice.contains("NOPASSWD"),
            "{advice}"
        );
        assert!(
            sudo_refusal(b"sudo: unknown user: nobody2\n", "nobody2", "me")
                .unwrap()
                .contains("unknown user")
        );
        assert_eq!(
            sudo_refusal(b"cat: x: No such file\n", "service", "me"),
            None
        );
    }

    #[test]
    fn ssh_messages_are_shortened_and_cleaned() {
        assert_eq!(
            last_messages(b"@@@@\nssh: no way\x1b[31m\r\n\n"),
            "ssh: no way"
        );
        assert!(last_messages(&[b'x'; 10_000]).chars().count() < 400);
    }
}
