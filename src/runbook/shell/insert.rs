//! Inserts a value into shell text, so that its command gets it unchanged. Where that is impossible, it is refused.

use super::{Hole, Needs, Quoting, Source};
use crate::template::TemplatePart;
use text::shell::{quote, shell_quote};

/// A shell would take these for its own words.
const RESERVED: [&str; 18] = [
    "if", "then", "elif", "else", "fi", "case", "esac", "for", "select", "in", "while", "until",
    "do", "done", "function", "time", "coproc", "]]",
];

/// Why a value cannot stand at its place.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    #[error("contains a NUL byte, which no command line can hold")]
    Nul,
    #[error(
        "is no whole number without leading zeros, and a shell evaluates it as arithmetic there"
    )]
    NoNumber,
    #[error(
        "may not stay one word, because a shell reads it a second time there, as after `ssh` or `eval`"
    )]
    ReadAgain,
    #[error("has a line break or another control character, but must stay within its line")]
    NotOneLine,
    #[error(
        "makes its text longer than the 128 KiB that a program can get as one argument or variable"
    )]
    TooLong,
    #[error("may not stay one word {0}")]
    Enclosed(&'static str),
}

/// The place of each placeholder, in order.
pub(crate) fn holes(parts: &[TemplatePart]) -> Vec<Hole> {
    Source::new(parts).scan().holes
}

impl Quoting {
    /// Describes a place where the shell reads no plain words.
    fn describe(self) -> Option<&'static str> {
        match self {
            Self::Bare | Self::AlwaysQuoted => None,
            Self::Single => Some("within single quotes"),
            Self::Double => Some("within double quotes"),
            Self::Backquotes => Some("within backquotes"),
            Self::Braces => Some("within `${ }`"),
            Self::Comment => Some("in a comment"),
            Self::HereDocument => Some("in a here-document"),
            Self::AfterSign => Some("right after `$`, a variable's name or a backslash"),
            Self::Unknown => Some("after text that bash and dash read in different ways"),
        }
    }
}

/// Checks that a `shell` line has its placeholders only where the shell reads plain words.
pub(crate) fn check_placeholders(parts: &[TemplatePart]) -> Result<(), String> {
    let source = Source::new(parts);
    let scan = source.scan();
    if let Some(what) = scan.unclosed {
        return Err(format!("{what} has no end"));
    }
    let names = parts.iter().filter_map(TemplatePart::name);
    for (name, hole) in names.zip(&scan.holes) {
        if let Some(place) = hole.quoting.describe() {
            return Err(format!(
                "`{{{{ {name} }}}}` is {place}: move it into plain text, where its value gets its own quotes, or pass it through `env`"
            ));
        }
    }
    Ok(())
}

/// Returns the text that gives a command exactly this value.
pub(crate) fn exact(value: &str, hole: Hole) -> Result<String, Unfit> {
    let quoted = quote(value).ok_or(Unfit::Nul)?;
    check(value, hole.needs)?;
    match (hole.quoting, hole.quoting.describe()) {
        (Quoting::AfterSign | Quoting::Unknown, Some(place)) => Err(Unfit::Enclosed(place)),
        (_, Some(place)) if !is_plain_word(value) => Err(Unfit::Enclosed(place)),
        (_, Some(_)) => Ok(value.to_owned()),
        _ if hole.needs == Needs::Number => Ok(value.to_owned()),
        _ if quoted != value => Ok(quoted),
        _ if hole.quoting == Quoting::AlwaysQuoted || RESERVED.contains(&value) => {
            Ok(format!("'{value}'"))
        }
        _ => Ok(quoted),
    }
}

/// Checks a value for what its command does with it.
pub(crate) fn check(value: &str, needs: Needs) -> Result<(), Unfit> {
    match needs {
        Needs::Number
            if !value
                .parse()
                .is_ok_and(|number: i64| number.to_string() == value) =>
        {
            Err(Unfit::NoNumber)
        }
        Needs::PlainWord if !is_plain_word(value) => Err(Unfit::ReadAgain),
        _ => Ok(()),
    }
}

/// Checks a value that stands without quotes of its own in a command for another shell.
pub(crate) fn check_unquoted(value: &str, hole: Hole) -> Result<(), Unfit> {
    match hole.quoting {
        Quoting::Single if !value.contains('\'') => check(value, hole.needs),
        Quoting::Double if !value.contains(['"', '\\', '$', '`']) => check(value, hole.needs),
        _ => check(value, hole.needs.max(Needs::PlainWord)),
    }
}

/// Returns a value for a command that a person reads or copies. Text within single quotes is for another shell.
pub(crate) fn for_people(value: &str, hole: Option<Hole>) -> String {
    let hole = hole.unwrap_or(Hole {
        quoting: Quoting::Bare,
        needs: Needs::Anything,
    });
    match hole.quoting {
        Quoting::AlwaysQuoted if let Ok(text) = exact(value, hole) => text,
        _ if is_plain_word(value) => value.to_owned(),
        Quoting::Single => shell_quote(value).replace('\'', r"'\''"),
        Quoting::Double | Quoting::HereDocument => {
            let signs: &[char] = if hole.quoting == Quoting::Double {
                &['\\', '"', '$', '`']
            } else {
                &['\\', '$', '`']
            };
            // The backslash comes first, because the others add more of them.
            signs.iter().fold(value.to_owned(), |text, char| {
                text.replace(*char, &format!("\\{char}"))
            })
        }
        _ => shell_quote(value),
    }
}

/// True if every shell reads it as one word, also without quotes.
fn is_plain_word(value: &str) -> bool {
    let is_plain = |char: char| char.is_alphanumeric() || "_-./:,@%+=".contains(char);
    !value.is_empty() && value.chars().all(is_plain)
}
