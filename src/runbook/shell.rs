//! Checks the places of placeholders in a shell line.
//!
//! A value becomes one quoted word of a shell line. This only works where the shell reads plain words. Within quotes,
//! the value's own quotes would end them; in a comment or a here-document, they would be text; after `$` or a
//! backslash, they would mean something else. A runbook with a placeholder at such a place is refused when it is
//! loaded. The check follows the quoting rules of the shell (POSIX, Shell Command Language, section 2.2) in the text
//! that the author wrote. Placeholders within `$( … )` are allowed, because the shell reads plain words there.
//!
//! Programs that evaluate their arguments again (`eval`, `sh -c`) are not found here. Lint warns about them.

use super::template::Part;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Plain,
    Single,
    Double,
    Backquote,
    Comment,
    /// `${…}`; the first `}` ends it.
    Brace,
    /// `$((…))`, with the parentheses that are open.
    Arithmetic(usize),
    HereDocument,
    /// Quotes within a construct that has quotes itself. The check does not follow them, so it no longer knows what
    /// plain text is.
    Lost,
}

impl State {
    /// Describes the place, if a placeholder is not allowed there.
    fn place(self) -> Option<&'static str> {
        match self {
            Self::Plain => None,
            Self::Single => Some("within single quotes"),
            Self::Double => Some("within double quotes"),
            Self::Backquote => Some("within backquotes"),
            Self::Comment => Some("in a comment"),
            Self::Brace => Some("within `${ }`"),
            Self::Arithmetic(_) => Some("within `$(( ))`"),
            Self::HereDocument => Some("after the start of a here-document"),
            Self::Lost => Some("after quotes within a substitution, which are not followed here"),
        }
    }

    fn unclosed(self) -> Option<&'static str> {
        match self {
            Self::Plain | Self::Comment | Self::HereDocument | Self::Lost => None,
            Self::Single => Some("a single quote"),
            Self::Double => Some("a double quote"),
            Self::Backquote => Some("a backquote"),
            Self::Brace => Some("a `${`"),
            Self::Arithmetic(_) => Some("a `$((`"),
        }
    }
}

/// Checks that every placeholder of a shell line is at a place where a quoted value is one word.
pub fn check(parts: &[Part]) -> Result<(), String> {
    let mut scan = Scan {
        state: State::Plain,
        before: None,
        escaped: false,
    };
    for part in parts {
        match part {
            Part::Literal(text) => scan.literal(text),
            Part::Placeholder(name) => {
                if let Some(place) = scan.refuses() {
                    return Err(format!(
                        "`{{{{ {name} }}}}` is {place}: move it into plain text, because its value is already quoted"
                    ));
                }
                scan.before = Some('x');
            }
        }
    }
    scan.state
        .unclosed()
        .map_or(Ok(()), |what| Err(format!("{what} has no end")))
}

/// True if a `$` within double quotes begins a construct that can have its own quotes.
fn substitutes(next: &str) -> bool {
    match next.strip_prefix('{') {
        Some(inside) => !inside
            .split_once('}')
            .is_some_and(|(name, _)| name.chars().all(|char| !"'\"`$\\".contains(char))),
        None => next.starts_with('('),
    }
}

struct Scan {
    state: State,
    /// The previous character, if it was not escaped.
    before: Option<char>,
    /// True after a backslash.
    escaped: bool,
}

impl Scan {
    fn refuses(&self) -> Option<&'static str> {
        if self.escaped {
            return Some("right after a backslash");
        }
        if self.state == State::Plain && self.before == Some('$') {
            return Some("right after `$`");
        }
        self.state.place()
    }

    fn literal(&mut self, text: &str) {
        let mut rest = text.chars();
        while let Some(char) = rest.next() {
            if self.escaped {
                self.escaped = false;
                // A shell ignores a backslash and the line break after it.
                if char != '\n' {
                    self.before = Some('x');
                } else if self.state == State::Plain
                    && self.before.is_some_and(|before| "$<(".contains(before))
                {
                    // The check does not recognise an operator that is split over two lines.
                    self.state = State::Lost;
                }
                continue;
            }
            self.step(char, rest.as_str());
        }
    }

    fn step(&mut self, char: char, next: &str) {
        match (self.state, char) {
            (State::Single, '\'')
            | (State::Double, '"')
            | (State::Backquote, '`')
            | (State::Brace, '}')
            | (State::Arithmetic(1), ')') => self.enter(State::Plain, 'x'),
            (State::Comment, '\n') => self.enter(State::Plain, '\n'),
            (
                State::Plain
                | State::Double
                | State::Backquote
                | State::Brace
                | State::Arithmetic(_),
                '\\',
            ) => {
                self.escaped = true;
            }
            (State::Plain, _) => self.plain(char, next),
            (State::Double, '$') if !substitutes(next) => self.before = Some(char),
            (State::Double, '`' | '$')
            | (State::Backquote, '\'' | '"')
            | (State::Arithmetic(_), '\'' | '"' | '`' | '#')
            | (State::Brace, '\'' | '"' | '`' | '$') => self.state = State::Lost,
            (State::Arithmetic(open), '(') => {
                self.state = State::Arithmetic(open.saturating_add(1));
            }
            (State::Arithmetic(open), ')') => {
                self.state = State::Arithmetic(open.saturating_sub(1));
            }
            _ => self.before = Some(char),
        }
    }

    fn plain(&mut self, char: char, next: &str) {
        let word_begins = self
            .before
            .is_none_or(|before| before.is_whitespace() || ";&|()<>".contains(before));
        match char {
            // `$'…'` and `$[…]` mean different things in different shells.
            '\'' | '[' if self.before == Some('$') => self.state = State::Lost,
            '\'' => self.enter(State::Single, char),
            '"' => self.enter(State::Double, char),
            '`' => self.enter(State::Backquote, char),
            '#' if word_begins => self.enter(State::Comment, char),
            '{' if self.before == Some('$') => self.enter(State::Brace, char),
            '(' if self.before == Some('$') && next.starts_with('(') => {
                self.enter(State::Arithmetic(1), char);
            }
            // The check does not find the end of a here-document, so it refuses all placeholders after its start.
            '<' if next.starts_with('<') => self.enter(State::HereDocument, char),
            _ => self.before = Some(char),
        }
    }

    fn enter(&mut self, state: State, before: char) {
        self.state = state;
        self.before = Some(before);
    }
}
