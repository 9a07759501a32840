//! Colours and symbols. Each state has its own symbol and word, and colours only repeat them. So nothing is lost with
//! `NO_COLOR` or on a simple terminal.
//!
//! All symbols are one column wide on every terminal: no emoji, no variation selectors.

use ratatui::style::{Color, Modifier, Style};
use unicode_width::UnicodeWidthChar as _;

use session::{Finding, StepDisplayStatus};
use text::clean;
use text::compose::JoinExt as _;

/// Longer texts are cut, with a mark at the end.
const TEXT_CHARS_MAX: usize = 16_000;

/// The appearance of the wizard.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Theme {
    /// The symbols.
    pub symbols: SymbolSet,
    pub colours: Colours,
}

/// The symbols of the terminal's font.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum SymbolSet {
    /// The symbols of a terminal in a window.
    #[default]
    Unicode,
    /// The symbols of Linux's own console: letters and lines, and ASCII for everything else.
    Console,
    /// Only ASCII.
    Ascii,
}

/// Colours that fit the terminal's background.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Colours {
    /// For a dark background: the terminal's own colours.
    #[default]
    Dark,
    /// For a light background: darker colours, because the terminal's own yellow and green are hard to read there.
    Light,
    /// No colours.
    None,
}

/// The purpose of a text, which decides its colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextRole {
    Plain,
    /// Labels and less important texts.
    Dim,
    /// Headings and other important texts.
    Strong,
    /// As expected.
    Good,
    /// Needs attention, or is unknown.
    Warn,
    /// Blocks the session, or destroys something.
    Bad,
    /// Running.
    Busy,
    /// Commands and other code.
    Code,
    Selected,
    /// A real recovery.
    Recovery,
    /// A training on a real cluster.
    Training,
    /// A practice cluster.
    Drill,
}

impl Theme {
    /// For texts in the record.
    pub const PLAIN_TEXT: Self = Self {
        symbols: SymbolSet::Unicode,
        colours: Colours::None,
    };

    /// The Unicode symbol, or its ASCII replacement if the font does not have it.
    pub fn symbol<T>(self, unicode: T, ascii: T) -> T {
        if self.symbols == SymbolSet::Unicode {
            unicode
        } else {
            ascii
        }
    }

    /// The style of a text with this role.
    pub fn style(self, role: TextRole) -> Style {
        let plain = Style::default();
        let shape = match role {
            TextRole::Plain | TextRole::Good | TextRole::Warn | TextRole::Busy | TextRole::Code => {
                plain
            }
            TextRole::Dim if self.colours == Colours::None => plain,
            TextRole::Dim => plain.add_modifier(Modifier::DIM),
            TextRole::Strong | TextRole::Bad => plain.add_modifier(Modifier::BOLD),
            TextRole::Selected | TextRole::Recovery | TextRole::Training | TextRole::Drill => {
                plain.add_modifier(Modifier::REVERSED)
            }
        };
        let (dark, light) = match role {
            TextRole::Plain | TextRole::Dim | TextRole::Strong | TextRole::Selected => {
                return shape;
            }
            TextRole::Good => (Color::Green, Color::Indexed(28)),
            TextRole::Warn | TextRole::Training => (Color::Yellow, Color::Indexed(130)),
            TextRole::Bad | TextRole::Recovery => (Color::Red, Color::Indexed(124)),
            TextRole::Busy | TextRole::Code | TextRole::Drill => (Color::Cyan, Color::Indexed(25)),
        };
        match self.colours {
            Colours::Dark => shape.fg(dark),
            Colours::Light => shape.fg(light),
            Colours::None => shape,
        }
    }

    /// The symbol, the word and the role of a step's condition.
    pub fn condition(self, condition: StepDisplayStatus) -> (char, &'static str, TextRole) {
        let (unicode, ascii, word, role) = match condition {
            StepDisplayStatus::Locked => ('·', '.', "later", TextRole::Dim),
            StepDisplayStatus::Ready => ('▸', '>', "ready", TextRole::Strong),
            StepDisplayStatus::Running => ('●', '*', "running", TextRole::Busy),
            StepDisplayStatus::Verifying => ('○', 'o', "checking", TextRole::Busy),
            StepDisplayStatus::Blocked => ('■', '#', "BLOCKED", TextRole::Bad),
            StepDisplayStatus::InDoubt => ('?', '?', "RESULT UNKNOWN", TextRole::Bad),
            StepDisplayStatus::Failed => ('✗', 'x', "FAILED", TextRole::Bad),
            StepDisplayStatus::Done => ('✓', 'v', "done", TextRole::Good),
            StepDisplayStatus::NotNeeded => ('-', '-', "not needed", TextRole::Dim),
            StepDisplayStatus::Skipped => ('»', 's', "skipped", TextRole::Warn),
            StepDisplayStatus::Incomplete => ('◐', '~', "done in part", TextRole::Warn),
            StepDisplayStatus::Undone => ('↶', 'u', "undone", TextRole::Warn),
        };
        (self.symbol(unicode, ascii), word, role)
    }

    /// The symbol and the role of a finding.
    pub fn finding(self, finding: Finding) -> (char, TextRole) {
        match finding {
            Finding::Holds => (self.symbol('✓', 'v'), TextRole::Good),
            Finding::Fails => (self.symbol('✗', 'x'), TextRole::Bad),
            Finding::Unknown => ('?', TextRole::Warn),
        }
    }

    /// The mark of the selected item.
    pub fn cursor(self) -> char {
        self.symbol('▸', '>')
    }

    /// A vertical line.
    pub fn vertical_bar(self) -> &'static str {
        if self.symbols == SymbolSet::Ascii {
            "|"
        } else {
            "│"
        }
    }

    /// A horizontal line.
    pub fn horizontal_bar(self) -> &'static str {
        if self.symbols == SymbolSet::Ascii {
            "-"
        } else {
            "─"
        }
    }

    /// The mark at the end of a cut text.
    pub fn ellipsis(self) -> char {
        self.symbol('…', '~')
    }

    /// Cuts a clean text to this width.
    pub fn cut(self, text: &str, width: usize) -> String {
        text::truncate(text, width, self.ellipsis())
    }

    /// Cleans a text and cuts it to this width.
    pub fn fit(self, text: &str, width: usize) -> String {
        self.cut(&self.clean_line(text), width)
    }

    /// Makes a text safe to draw in one line.
    pub fn clean_line(self, text: &str) -> String {
        self.clean(text).replace('\n', " ")
    }

    /// Makes a text safe to draw: control characters are removed, and very long texts are cut. Line ends stay.
    pub fn clean(self, text: &str) -> String {
        let end = text.char_indices().nth(TEXT_CHARS_MAX).map(|(at, _)| at);
        let mut out = clean::lines(&text[..end.unwrap_or(text.len())], usize::MAX)
            .iter()
            .joined("\n");
        out.extend(end.map(|_| self.ellipsis()));
        match self.symbols {
            SymbolSet::Unicode => out,
            SymbolSet::Console => to_ascii(&out, is_latin),
            SymbolSet::Ascii => to_ascii(&out, |_| false),
        }
    }
}

/// True for letters that the fonts of a console have.
fn is_latin(char: char) -> bool {
    char.is_alphabetic() && char < '\u{180}'
}

/// Replaces all characters outside of ASCII, except those that `keep` accepts.
fn to_ascii(text: &str, keep: fn(char) -> bool) -> String {
    // Accents that are separate characters take no column.
    text.chars()
        .filter(|char| *char == '\n' || char.width() != Some(0))
        .map(|char| match char {
            '\n' | ' '..='~' => char,
            char if keep(char) => char,
            '\u{2018}' | '\u{2019}' => '\'',
            '\u{201c}' | '\u{201d}' => '"',
            '\u{2013}' | '\u{2014}' | '─' => '-',
            '…' => '~',
            '·' => '.',
            '›' => '>',
            '\u{27e6}' => '[',
            '\u{27e7}' => ']',
            _ => '?',
        })
        .collect()
}
