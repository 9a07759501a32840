//! The parts of a report, before they become Markdown or HTML.

/// The importance of a text. Only the colour depends on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tone {
    /// Information.
    Plain,
    /// Everything is fine.
    Good,
    /// Needs attention, or is unknown.
    Warn,
    /// Something has to be done.
    Bad,
}

/// A part of a line. Each output format escapes it in its own way.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Span {
    /// Plain text.
    Plain(String),
    /// Text that readers look for.
    Strong(String),
    /// A command, a path or another text for machines.
    Code(String),
}

/// A line of text.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Line(pub(super) Vec<Span>);

impl Line {
    /// A line with this text.
    pub(super) fn of(text: impl Into<String>) -> Self {
        Self::default().plain(text)
    }

    /// Adds plain text.
    pub(super) fn plain(mut self, text: impl Into<String>) -> Self {
        self.0.push(Span::Plain(text.into()));
        self
    }

    /// Adds text that readers look for.
    pub(super) fn strong(mut self, text: impl Into<String>) -> Self {
        self.0.push(Span::Strong(text.into()));
        self
    }

    /// Adds a command, a path or the like.
    pub(super) fn code(mut self, text: impl Into<String>) -> Self {
        self.0.push(Span::Code(text.into()));
        self
    }
}

/// A part of a page.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Block {
    Heading(String),
    /// A smaller heading.
    Below(String),
    /// A short paragraph.
    Text(Line),
    /// An important message.
    Said(Tone, Line),
    /// A list without an order.
    List(Vec<Line>),
    /// A list of steps.
    Ordered(Vec<Line>),
    /// A table with its headings.
    Table(Vec<&'static str>, Vec<Vec<Line>>),
    /// Events in order.
    Timeline(Vec<Entry>),
    /// Lines with fixed columns.
    Lines(Vec<String>),
    /// Values next to each other.
    Chart(Vec<Bar>),
    /// Details that few readers need, with a title. Only the HTML report has them, and it folds them.
    More(String, Vec<String>),
}

/// A value of a chart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Bar {
    /// Its name.
    pub(super) label: String,
    /// The length of the bar, compared with the longest one.
    pub(super) percent: u64,
    /// The value in words.
    pub(super) value: String,
}

/// An event.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Entry {
    /// The time; empty if it is unknown.
    pub(super) when: String,
    /// Its importance.
    pub(super) tone: Tone,
    /// What happened.
    pub(super) what: Line,
    /// Its details.
    pub(super) below: Vec<Block>,
    /// True if the details are unfolded.
    pub(super) open: bool,
}

/// A whole report.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Page {
    pub(super) title: String,
    /// Everything below it.
    pub(super) blocks: Vec<Block>,
}
