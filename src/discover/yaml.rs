//! Writes an inventory as YAML with comments. It quotes values if necessary. A comment never contains a line break.

use serde::Serialize;
use serde_json::{Value, json};

use super::draft::{COMMANDS, MANAGER, OWN_COMMANDS, VERBS};
use runbook::{
    inventory::{Reach, SshConfig, UNSEEN},
    raw,
};

/// A comment after a value ends at this column at the latest. A longer one goes above it.
const WIDTH: usize = 110;
/// Longest comment, in characters.
const COMMENT_CHARS_MAX: usize = 400;
/// The column at which comments begin, so that they are aligned.
const VALUE_WIDTH: usize = 44;

/// The text so far.
#[derive(Default)]
pub struct YamlWriter {
    pub text: String,
    pub values: Vec<WrittenValue>,
}

/// How a value is known, the surest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// In the running program, or on its machine.
    Seen,
    /// From a file.
    Read,
    Assumed,
    Typed,
}

impl Origin {
    pub const fn word(self) -> &'static str {
        match self {
            Self::Seen => "seen",
            Self::Read => "read",
            Self::Assumed => "assumed",
            Self::Typed => "typed",
        }
    }
}

/// A single value, which a person may replace later.
pub struct WrittenValue {
    pub key: String,
    pub text: String,
    pub source: String,
    pub origin: Option<Origin>,
    /// The answer to offer if the value is missing.
    pub offered: Option<String>,
    indent: usize,
    /// Its lines, with the comment.
    bytes: std::ops::Range<usize>,
}

/// Returns the text with values that a person has entered. An empty one removes its key.
pub fn with_values(
    yaml: &str,
    mut changes: Vec<(&WrittenValue, String)>,
    command: impl Fn(&str) -> Option<String>,
) -> String {
    let mut yaml = yaml.to_owned();
    changes.sort_by_key(|(old, _)| std::cmp::Reverse(old.bytes.start));
    for (old, new) in changes {
        let mut lines = YamlWriter::default();
        if old.key == MANAGER && new == OWN_COMMANDS {
            lines.commands(&command);
        } else if VERBS.contains(&old.key.as_str()) {
            lines.found(old.indent, &old.key, ["sh", "-c", &new], Origin::Typed, "");
        } else if !new.is_empty() {
            lines.found(
                old.indent,
                &old.key,
                new.parse::<u64>().map_or(new.into(), Value::from),
                Origin::Typed,
                "entered by you",
            );
        }
        yaml.replace_range(old.bytes.clone(), &lines.text);
    }
    yaml
}

impl YamlWriter {
    /// Adds a line unchanged. Never pass text from a host.
    pub fn line(&mut self, text: &str) {
        self.text.extend([text, "\n"]);
    }

    /// Adds a comment on a separate line.
    pub fn comment(&mut self, indent: usize, text: &str) {
        self.line(&format!("{:indent$}# {}", "", one_line(text)));
    }

    /// Adds `key: value`, with its source as a comment.
    pub fn value(&mut self, indent: usize, key: &str, value: impl Serialize, from: &str) {
        let start = self.text.len();
        self.commented_line(indent, &format!("{key}: {}", scalar(json!(value))), from);
        self.values.push(WrittenValue {
            key: key.to_owned(),
            text: runbook::inventory::scalar_text(&json!(value)),
            source: one_line(from),
            origin: None,
            offered: None,
            indent,
            bytes: start..self.text.len(),
        });
    }

    /// Adds a value that was discovered.
    pub fn found(
        &mut self,
        indent: usize,
        key: &str,
        value: impl Serialize,
        origin: Origin,
        from: &str,
    ) {
        self.value(indent, key, value, &format!("({}) {from}", origin.word()));
        if let Some(written) = self.values.last_mut() {
            written.origin = Some(origin);
            written.source = one_line(from);
        }
    }

    /// Marks a value as missing, although it has a default.
    pub fn question(&mut self, indent: usize, key: &str, default: &str, why: &str) {
        self.value(
            indent,
            key,
            UNSEEN,
            &format!("{why}. Without that variable, it is {default}"),
        );
        if let Some(written) = self.values.last_mut() {
            written.offered = Some(default.to_owned());
        }
    }

    /// Adds the three commands of a service without a manager, or marks them as missing.
    pub fn commands(&mut self, typed: impl Fn(&str) -> Option<String>) {
        for (verb, meaning) in COMMANDS {
            match typed(verb) {
                Some(line) => self.found(4, verb, ["sh", "-c", &line], Origin::Typed, ""),
                None => self.value(4, verb, ["sh", "-c", UNSEEN], meaning),
            }
        }
    }

    /// Adds an entry of a list.
    pub fn item(&mut self, indent: usize, value: &str) {
        self.commented_line(indent, &format!("- {}", scalar(value.into())), "");
    }

    /// Adds a value that may have parts, with its source as a comment.
    pub fn block(&mut self, indent: usize, key: &str, value: impl Serialize, from: &str) {
        let value = json!(value);
        if !(value.is_object() || value.is_array()) {
            return self.value(indent, key, value, from);
        }
        self.commented_line(indent, &format!("{}:", scalar(key.into())), from);
        for line in raw::to_yaml(&value).lines() {
            self.commented_line(indent + 2, line, "");
        }
    }

    /// Adds a line, with its source as a comment.
    pub fn commented_line(&mut self, indent: usize, text: &str, from: &str) {
        let line = " ".repeat(indent) + text;
        let from = one_line(from);
        if !from.is_empty() {
            let commented = format!("{line:<VALUE_WIDTH$}  # {from}");
            if commented.chars().count() <= WIDTH {
                return self.line(&commented);
            }
            self.comment(indent, &from);
        }
        self.line(&line);
    }

    /// Adds the ssh settings, unless they are the default.
    pub fn ssh(&mut self, ssh: &SshConfig) {
        if *ssh != SshConfig::default() {
            self.block(0, "ssh", ssh, "");
        }
    }

    /// Begins a host. Its variables follow.
    pub fn begin_host(&mut self, name: &str, reach: &Reach, from: &str) {
        self.value(6, "- name", name, from);
        if let Reach::Ssh(ssh) = reach {
            self.line("        reach:\n          ssh:");
            self.value(12, "to", &ssh.to, "");
            if let Some(port) = ssh.port {
                self.value(12, "port", port, "");
            }
            if let Some(sudo) = &ssh.sudo {
                self.value(12, "sudo", sudo, "sudo needs no password");
            }
            if ssh.same_machine {
                self.commented_line(12, "same_machine: true", "several schedulers share it");
            }
        } else {
            self.line("        reach: local");
        }
        self.line("        vars:");
    }
}

/// Returns a value as YAML on one line.
fn scalar(value: Value) -> String {
    let text = raw::to_yaml(&value);
    let text = text.trim_end_matches('\n');
    // JSON keeps a text of several lines on one line.
    if text.contains('\n') || value.is_array() {
        value.to_string()
    } else {
        text.to_owned()
    }
}

fn one_line(text: &str) -> String {
    let text: String = text.chars().take(COMMENT_CHARS_MAX).collect();
    text.replace(is_unprintable, " ").trim().to_owned()
}

/// Returns whether a character ends a line or moves the cursor, also according to YAML.
pub fn is_unprintable(char: char) -> bool {
    char.is_control() || matches!(char, '\u{2028}' | '\u{2029}' | '\u{feff}')
}
