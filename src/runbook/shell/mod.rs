//! Reads shell text, for `lint`, for `shell` lines and for blocks.
//!
//! `scan` finds the commands and their words. All other modules here work on its result.

pub(crate) mod hidden_failure;
pub mod insert;
mod launchers;
mod needs;
mod scan;
pub mod variables;

use std::{collections::BTreeSet, ops::Range};

use crate::{kind::file_name, template::TemplatePart};

pub(crate) use launchers::words_read_again;
pub use launchers::{SHELLS, SSH_OPTIONS_WITH_VALUE, unwrapped};

/// Words that come before a command.
const OPENING: [&str; 11] = [
    "{", "(", "!", "time", "if", "elif", "while", "until", "then", "do", "else",
];

/// A text, with the range of each placeholder.
pub(crate) struct Source {
    text: String,
    holes: Vec<Range<usize>>,
}

impl Source {
    pub fn new(parts: &[TemplatePart]) -> Self {
        let (mut text, mut holes) = (String::new(), Vec::new());
        for part in parts {
            let start = text.len();
            match part {
                TemplatePart::Literal(literal) => text += literal,
                TemplatePart::Placeholder(name) => {
                    text.extend(["{{ ", &name.to_string(), " }}"]);
                    holes.push(start..text.len());
                }
            }
        }
        Self { text, holes }
    }

    pub fn scan(&self) -> Scan<'_> {
        let mut scan = scan::scan(&self.text, &self.holes);
        needs::add_to_holes(&mut scan);
        scan
    }
}

/// Scans a text that has no placeholders.
pub(crate) fn scan(text: &str) -> Scan<'_> {
    scan::scan(text, &[])
}

/// True if a terminal would run these lines, and not wait for another one.
pub(crate) fn is_complete(lines: &str) -> bool {
    let scan = scan(lines);
    scan.piece_ends.last() == Some(&lines.len())
        && scan.unclosed.is_none()
        && !scan.has_open_here_document
}

/// Splits a text where a terminal would begin to run what was typed. Comments stay with the command after them.
pub fn pieces(text: &str) -> Vec<Piece<'_>> {
    let scan = scan(text);
    let ends = scan.piece_ends.iter().copied().chain([text.len()]);
    let (mut pieces, mut start, mut commands) = (Vec::new(), 0, scan.commands.as_slice());
    for (index, end) in ends.enumerate() {
        let own;
        (own, commands) = commands.split_at(commands.partition_point(|one| one.piece <= index));
        if !own.is_empty() {
            pieces.push(Piece {
                text: text.get(start..end).unwrap_or_default(),
                end,
                opens_shell: launchers::login(own),
                leaves_shell: matches!(own, [one] if matches!(one.program(), "exit" | "logout")),
                cuts_pipe: own.windows(2).any(|pair| matches!(pair, [from, to] if from.separator == Separator::Pipe && to.may_stop_reading())),
                only_asks: own.iter().all(|command| command.program() == "read"),
            });
            start = end;
        }
    }
    pieces
}

/// A complete command with the lines that belong to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Piece<'a> {
    pub text: &'a str,
    /// Its end in the whole text.
    pub end: usize,
    pub opens_shell: Option<Login>,
    pub leaves_shell: bool,
    /// True if what a person types during it is only the value of a variable.
    pub only_asks: bool,
    /// True if a program such as `head` may end a pipe, which makes the one before it fail.
    pub cuts_pipe: bool,
}

/// A command that opens a shell for a person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Login {
    pub command: String,
    /// The destination, if it is a plain `ssh`.
    pub host: Option<String>,
}

#[derive(Debug, Default)]
pub(crate) struct Scan<'a> {
    /// In the order in which they end, so a substitution comes before the command that has it.
    pub commands: Vec<SimpleCommand<'a>>,
    /// One for each placeholder.
    pub holes: Vec<Hole>,
    /// The ends of the lines after which no command is incomplete.
    piece_ends: Vec<usize>,
    /// The variables whose values bash evaluates as arithmetic.
    pub evaluated: BTreeSet<String>,
    /// The first quote or substitution without an end.
    pub unclosed: Option<&'static str>,
    pub has_open_here_document: bool,
}

impl Scan<'_> {
    /// Notes that bash evaluates a word as arithmetic.
    fn evaluate(&mut self, word: &Word<'_>) {
        self.require(word, Needs::Number);
        let expanded = word
            .expansions
            .iter()
            .filter(|one| !one.is_length)
            .map(|one| one.name.as_str());
        (self.evaluated).extend(word.names().chain(expanded).map(str::to_owned));
    }

    fn require(&mut self, word: &Word<'_>, needs: Needs) {
        for index in word.holes.iter().chain(&word.echoed) {
            if let Some(hole) = self.holes.get_mut(*index) {
                hole.needs = hole.needs.max(needs);
            }
        }
    }
}

/// The place of a placeholder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Hole {
    pub quoting: Quoting,
    pub needs: Needs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Quoting {
    Bare,
    /// Bare, but a value without quotes could mean something else there.
    AlwaysQuoted,
    Single,
    Double,
    Backquotes,
    Braces,
    Comment,
    HereDocument,
    /// After `$`, `$NAME` or a backslash, or within `$'…'`.
    AfterSign,
    Unknown,
}

/// What a command does with a value. Each one allows less than the one before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Needs {
    Anything,
    /// A shell reads it a second time, without its quotes.
    PlainWord,
    /// Bash evaluates it, which can run a program.
    Number,
}

#[derive(Debug, Default)]
pub(crate) struct SimpleCommand<'a> {
    /// With the keywords and the assignments before the program.
    pub words: Vec<Word<'a>>,
    pub redirections: Vec<Redirection<'a>>,
    pub separator: Separator,
    /// True within `$( )` or backquotes.
    pub is_substituted: bool,
    pub is_in_subshell: bool,
    pub defines_function: bool,
    /// The number of `piece_ends` before it.
    piece: usize,
}

impl<'a> SimpleCommand<'a> {
    /// Its words without the keywords before them.
    pub fn own_words(&self) -> &[Word<'a>] {
        let keywords = (self.words.iter()).take_while(|word| OPENING.contains(&word.raw));
        self.words.get(keywords.count()..).unwrap_or_default()
    }

    /// The program and its arguments.
    pub fn arguments(&self) -> &[Word<'a>] {
        let own = self.own_words();
        let is_prefix = |word: &&Word<'_>| word.assigned_name().is_some() || word.raw == "builtin";
        (own.get(own.iter().take_while(is_prefix).count()..)).unwrap_or_default()
    }

    /// Empty if it only assigns.
    pub fn program(&self) -> &str {
        (self.arguments().first()).map_or("", |word| file_name(&word.text))
    }

    fn all_words(&self) -> impl Iterator<Item = &Word<'a>> {
        let targets = self.redirections.iter().map(|one| &one.word);
        self.words.iter().chain(targets)
    }

    fn declares_maps(&self) -> bool {
        let has_option = |word: &Word<'_>| word.raw.starts_with('-') && word.raw.contains('A');
        matches!(self.program(), "declare" | "typeset" | "local")
            && self.arguments().iter().any(has_option)
    }

    fn may_stop_reading(&self) -> bool {
        let is_early = |word: &Word<'_>| {
            word.raw == "--quiet"
                || word.raw.starts_with('-')
                    && !word.raw.starts_with("--")
                    && word.raw.contains(['q', 'm'])
        };
        match self.program() {
            "head" | "less" | "more" => true,
            "grep" | "egrep" => self.arguments().iter().any(is_early),
            _ => false,
        }
    }

    fn is_piped(&self) -> bool {
        self.separator == Separator::Pipe && !self.is_substituted
    }
}

/// The operator after a command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Separator {
    Pipe,
    And,
    Or,
    /// `;` or the end of a line.
    #[default]
    Next,
    Background,
    EndOfCase,
}

#[derive(Debug)]
pub(crate) struct Redirection<'a> {
    pub sign: &'static str,
    /// Its target, or the body of a here-document.
    pub word: Word<'a>,
}

#[derive(Debug, Default, Clone)]
pub(crate) struct Word<'a> {
    /// As it is written.
    pub raw: &'a str,
    /// Without its quotes. `$()` stands for each substitution.
    pub text: String,
    /// The numbers of its placeholders, except those within a substitution.
    holes: Vec<usize>,
    /// Those that a substitution only prints again.
    echoed: Vec<usize>,
    expansions: Vec<Expansion>,
}

impl Word<'_> {
    /// The variable of `NAME=VALUE`, `NAME+=VALUE` or `NAME[INDEX]=VALUE`.
    pub fn assigned_name(&self) -> Option<&str> {
        let end = self.raw.find(['=', '+', '['])?;
        let (name, rest) = self.raw.split_at(end);
        let assigns = rest.starts_with('=')
            || rest.starts_with("+=")
            || rest.starts_with('[') && (rest.contains("]=") || rest.contains("]+="));
        (assigns && is_name(name)).then_some(name)
    }

    /// What arithmetic would take for variables.
    fn names(&self) -> impl Iterator<Item = &str> {
        let outside_placeholders = (self.text.split("{{ ").enumerate()).map(|(index, part)| {
            part.split_once(" }}")
                .filter(|_| index > 0)
                .map_or(part, |(_, after)| after)
        });
        let words =
            outside_placeholders.flat_map(|part| part.split(|char| !scan::is_in_name(char)));
        words.filter(|word| is_name(word))
    }
}

/// A use of a variable.
#[derive(Debug, Clone)]
struct Expansion {
    name: String,
    /// True if the author has thought of an unset one, as in `${NAME:-DEFAULT}`.
    may_be_unset: bool,
    /// True for `${NAME:=DEFAULT}`.
    assigns: bool,
    is_length: bool,
}

impl Expansion {
    fn of(name: String, may_be_unset: bool) -> Self {
        Self {
            name,
            may_be_unset,
            assigns: false,
            is_length: false,
        }
    }
}

pub fn is_name(text: &str) -> bool {
    text.starts_with(|char: char| !char.is_ascii_digit()) && text.chars().all(scan::is_in_name)
}
