//! Parses `~/.netrc`, which contains user names and passwords per host.
//!
//! The rules are those of Python's `netrc`, which Aurora's own client uses: the words `machine NAME`,
//! `default`, `login`, `password`, `account`, `macdef` up to an empty line, and comments from a `#` at the
//! start of a word to the end of the line. If a machine has two entries, the later one counts.

use super::options::BasicLogin;
use text::secret::Secret;

/// Maximum size of the file.
pub const NETRC_BYTES_MAX: u64 = 1 << 20;

#[derive(Default)]
struct NetrcEntry {
    /// `None` for the `default` entry.
    machine: Option<String>,
    user: Option<String>,
    password: String,
    /// The first problem with this entry. Never contains its text, because that includes passwords.
    problem: Option<String>,
}

/// Returns user and password for a host: from its own entry, or else from `default` if that is complete. Errors are
/// only reported for the requested entry, because other tools may use additional keywords.
pub fn login(text: &str, host: &str) -> Result<Option<BasicLogin>, String> {
    let entries = parse_entries(text);
    let own = entries
        .iter()
        .rfind(|entry| entry.machine.as_deref() == Some(host));
    let default = entries.iter().rfind(|entry| entry.machine.is_none());
    let Some(entry) = own.or(default.filter(|entry| entry.problem.is_none())) else {
        return Ok(None);
    };
    if let Some(problem) = &entry.problem {
        return Err(problem.clone());
    }
    let Some(user) = entry.user.clone() else {
        return Ok(None);
    };
    if [&user, &entry.password]
        .iter()
        .any(|text| text.contains(char::REPLACEMENT_CHARACTER))
    {
        return Err(format!(
            "the login or the password of {host} is not UTF-8: save the file as UTF-8"
        ));
    }
    let password = Secret::new(entry.password.clone());
    Ok(Some(BasicLogin { user, password }))
}

fn parse_entries(text: &str) -> Vec<NetrcEntry> {
    let mut entries = Vec::new();
    // Words before the first entry belong to none.
    let mut entry = &mut NetrcEntry::default();
    let mut words = split_words(text).into_iter().peekable();
    while let Some((line, word)) = words.next() {
        let keyword = match word.as_str() {
            "machine" | "default" => {
                entry = entries.push_mut(NetrcEntry::default());
                entry.machine = (word == "machine").then(|| words.next().unwrap_or_default().1);
                continue;
            }
            "login" | "user" => "login",
            "password" => "password",
            "account" => "account",
            _ => {
                entry.problem.get_or_insert(format!(
                    "line {line}: neither login, password nor account; put a password with spaces in quotes"
                ));
                continue;
            }
        };
        // `machine` or `default` on the next line starts the next entry and is not a value.
        let value = words.next_if(|(word_line, word)| {
            *word_line == line || !matches!(word.as_str(), "machine" | "default")
        });
        match (keyword, value) {
            (_, None) => drop(
                entry
                    .problem
                    .get_or_insert(format!("line {line}: {keyword} has no value")),
            ),
            ("login", Some((_, value))) => entry.user = Some(value),
            ("password", Some((_, value))) => entry.password = value,
            _ => {}
        }
    }
    entries
}

/// Splits the text into words with line numbers. Quotes may contain spaces, and a backslash escapes the next
/// character. Macros and comments are skipped.
fn split_words(text: &str) -> Vec<(usize, String)> {
    let mut words: Vec<(usize, String)> = Vec::new();
    let mut in_macro = false;
    for (index, line) in text.lines().enumerate() {
        if in_macro {
            in_macro = !line.trim().is_empty();
            continue;
        }
        let mut chars = line.chars().peekable();
        while let Some(&next) = chars.peek() {
            if next.is_whitespace() {
                chars.next();
                continue;
            }
            let password_next = words.last().is_some_and(|(_, word)| word == "password");
            if next == '#' && !password_next {
                break;
            }
            let word = read_word(&mut chars);
            if word == "macdef" {
                in_macro = true;
                break;
            }
            words.push((index + 1, word));
        }
    }
    words
}

fn read_word(chars: &mut std::iter::Peekable<std::str::Chars<'_>>) -> String {
    let mut word = String::new();
    let quoted = chars.next_if_eq(&'"').is_some();
    while let Some(next) = chars.next_if(|next| quoted || !next.is_whitespace()) {
        match next {
            '"' if quoted => break,
            '\\' => word.extend(chars.next()),
            other => word.push(other),
        }
    }
    word
}

#[cfg(test)]
mod tests {
    fn login(text: &str, host: &str) -> Option<(String, String)> {
        let found = super::login(text, host).unwrap()?;
        Some((found.user, found.password.expose().to_owned()))
    }

    #[test]
    fn a_host_gets_its_own_login_or_the_default() {
        let text = "# ours\nmachine a login me password \"with space\"\nmacdef init\n cd /x\n machine b login no password no\n\n\
                    machine b\n\tlogin you\n\tpassword #hash\\\\x\ndefault login any password all # who else\n";
        let is = |host: &str, user: &str, password: &str| {
            assert_eq!(
                login(text, host),
                Some((user.to_owned(), password.to_owned())),
                "{host}"
            );
        };
        is("a", "me", "with space");
        is("b", "you", "#hash\\x");
        is("c", "any", "all");
        assert_eq!(login("machine a login me password x", "c"), None);
        assert_eq!(login("machine a password x", "a"), None);
    }

    #[test]
    fn invalid_entry_fails_only_its_host_and_leaks_no_password() {
        for (text, expected) in [
            ("machine a login me password my\nsecret", "line 2: neither"),
            ("machine a login", "line 1: login has no value"),
            ("machine a login me password se\u{fffd}cret", "is not UTF-8"),
        ] {
            let error = super::login(text, "a").unwrap_err();
            assert!(
                error.contains(expected) && !error.contains("secret"),
                "{error}"
            );
            assert_eq!(super::login(text, "b"), Ok(None), "{text}");
            assert_eq!(
                login(&format!("{text} \nmachine b login me password x"), "b")
                    .map(|(_, secret)| secret)
                    .as_deref(),
                Some("x")
            );
        }
        assert_eq!(login("login me password x", "a"), None);
        assert_eq!(login("default login me password x method basic", "a"), None);
        assert_eq!(
            login(
                "machine b login me method x\nmachine a login me password x",
                "a"
            )
            .unwrap()
            .1,
            "x"
        );
    }
}
