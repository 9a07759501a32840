//! Checks the places of placeholders in a shell line.
//!
//! A value becomes one quoted word of a shell line. This only works where the shell reads plain words. Within quotes,
//! the value's own quotes would end them; in a comment or a here-document, they would be text; after `$` or a
//! backslash, they would mean something else. A runbook with a placeholder at such a place is refused when it is
//! loaded. The check follows the quoting rules of the shell (POSIX, Shell Command Language, section 2.2) in the text
//! that the author wrote. Placeholders within `$( … )` are allowed, because the shell reads plain words there.
//!
//! Programs that evaluate their arguments again (`eval`, `sh -c`) are not found here. Lint warns about them.

pub(crate) mod hidden_failure;

use super::template::TemplatePart;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum QuoteState {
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
    Unknown,
}

impl QuoteState {
    /// Describes the place, if a placeholder is not allowed there.
    fn describe_forbidden(self) -> Option<&'static str> {
        match self {
            Self::Plain => None,
            Self::Single => Some("within single quotes"),
            Self::Double => Some("within double quotes"),
            Self::Backquote => Some("within backquotes"),
            Self::Comment => Some("in a comment"),
            Self::Brace => Some("within `${ }`"),
            Self::Arithmetic(_) => Some("within `$(( ))`"),
            Self::HereDocument => Some("after the start of a here-document"),
            Self::Unknown => {
                Some("after quotes within a substitution, which are not followed here")
            }
        }
    }

    fn unclosed(self) -> Option<&'static str> {
        match self {
            Self::Plain | Self::Comment | Self::HereDocument | Self::Unknown => None,
            Self::Single => Some("a single quote"),
            Self::Double => Some("a double quote"),
            Self::Backquote => Some("a backquote"),
            Self::Brace => Some("a `${`"),
            Self::Arithmetic(_) => Some("a `$((`"),
        }
    }
}

/// Checks that every placeholder of a shell line is at a place where a quoted value is one word.
pub fn check_placeholders(parts: &[TemplatePart]) -> Result<(), String> {
    let mut scan = QuoteScanner {
        state: QuoteState::Plain,
        previous: None,
        escaped: false,
    };
    for part in parts {
        match part {
            TemplatePart::Literal(text) => scan.scan_literal(text),
            TemplatePart::Placeholder(name) => {
                if let Some(place) = scan.forbidden_position() {
                    return Err(format!(
                        "`{{{{ {name} }}}}` is {place}: move it into plain text, because its value is already quoted"
                    ));
                }
                scan.previous = Some('x');
            }
        }
    }
    scan.state
        .unclosed()
        .map_or(Ok(()), |what| Err(format!("{what} has no end")))
}

/// True if a `$` within double quotes begins a construct that can have its own quotes.
fn starts_substitution(next: &str) -> bool {
    match next.strip_prefix('{') {
        Some(inside) => !inside
            .split_once('}')
            .is_some_and(|(name, _)| name.chars().all(|char| !"'\"`$\\".contains(char))),
        None => next.starts_with('('),
    }
}

struct QuoteScanner {
    state: QuoteState,
    /// The previous character, if it was not escaped.
    previous: Option<char>,
    /// True after a backslash.
    escaped: bool,
}

impl QuoteScanner {
    fn forbidden_position(&self) -> Option<&'static str> {
        if self.escaped {
            return Some("right after a backslash");
        }
        if self.state == QuoteState::Plain && self.previous == Some('$') {
            return Some("right after `$`");
        }
        self.state.describe_forbidden()
    }

    fn scan_literal(&mut self, text: &str) {
        let mut rest = text.chars();
        while let Some(char) = rest.next() {
            if self.escaped {
                self.escaped = false;
                // A shell ignores a backslash and the line break after it.
                if char != '\n' {
                    self.previous = Some('x');
                } else if self.state == QuoteState::Plain
                    && self.previous.is_some_and(|before| "$<(".contains(before))
                {
                    // The check does not recognise an operator that is split over two lines.
                    self.state = QuoteState::Unknown;
                }
                continue;
            }
            self.scan_char(char, rest.as_str());
        }
    }

    fn scan_char(&mut self, char: char, next: &str) {
        match (self.state, char) {
            (QuoteState::Single, '\'')
            | (QuoteState::Double, '"')
            | (QuoteState::Backquote, '`')
            | (QuoteState::Brace, '}')
            | (QuoteState::Arithmetic(1), ')') => self.enter(QuoteState::Plain, 'x'),
            (QuoteState::Comment, '\n') => self.enter(QuoteState::Plain, '\n'),
            (
                QuoteState::Plain
                | QuoteState::Double
                | QuoteState::Backquote
                | QuoteState::Brace
                | QuoteState::Arithmetic(_),
                '\\',
            ) => {
                self.escaped = true;
            }
            (QuoteState::Plain, _) => self.scan_unquoted(char, next),
            (QuoteState::Double, '$') if !starts_substitution(next) => self.previous = Some(char),
            (QuoteState::Double, '`' | '$')
            | (QuoteState::Backquote, '\'' | '"')
            | (QuoteState::Arithmetic(_), '\'' | '"' | '`' | '#')
            | (QuoteState::Brace, '\'' | '"' | '`' | '$') => self.state = QuoteState::Unknown,
            (QuoteState::Arithmetic(open), '(') => {
                self.state = QuoteState::Arithmetic(open.saturating_add(1));
            }
            (QuoteState::Arithmetic(open), ')') => {
                self.state = QuoteState::Arithmetic(open.saturating_sub(1));
            }
            _ => self.previous = Some(char),
        }
    }

    fn scan_unquoted(&mut self, char: char, next: &str) {
        let word_begins = self
            .previous
            .is_none_or(|before| before.is_whitespace() || ";&|()<>".contains(before));
        match char {
            // `$'…'` and `$[…]` mean different things in different shells.
            '\'' | '[' if self.previous == Some('$') => self.state = QuoteState::Unknown,
            '\'' => self.enter(QuoteState::Single, char),
            '"' => self.enter(QuoteState::Double, char),
            '`' => self.enter(QuoteState::Backquote, char),
            '#' if word_begins => self.enter(QuoteState::Comment, char),
            '{' if self.previous == Some('$') => self.enter(QuoteState::Brace, char),
            '(' if self.previous == Some('$') && next.starts_with('(') => {
                self.enter(QuoteState::Arithmetic(1), char);
            }
            // The check does not find the end of a here-document, so it refuses all placeholders after its start.
            '<' if next.starts_with('<') => self.enter(QuoteState::HereDocument, char),
            _ => self.previous = Some(char),
        }
    }

    fn enter(&mut self, state: QuoteState, before: char) {
        self.state = state;
        self.previous = Some(before);
    }
}
