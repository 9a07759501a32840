//! The parts of a report, before they become Markdown or HTML.

/// The importance of a text. Only the colour depends on it.
#[derive(Debug, Clone, Copy, Default)]
pub enum Tone {
    #[default]
    Plain,
    /// Everything is fine.
    Good,
    /// Needs attention, or is unknown.
    Warn,
    /// Something has to be done.
    Bad,
}

/// A part of a line. Each output format escapes it in its own way.
#[derive(Debug, Clone)]
pub enum Span {
    Plain(String),
    /// Text that readers look for.
    Strong(String),
    /// A command, a path or another text for machines.
    Code(String),
}

#[derive(Debug, Clone, Default)]
pub struct Line(pub Vec<Span>);

/// Begins a line with plain text.
pub fn plain(text: impl Into<String>) -> Line {
    Line::default().plain(text)
}

/// Begins a line with text that readers look for.
pub fn strong(text: impl Into<String>) -> Line {
    Line::default().strong(text)
}

impl Line {
    pub fn plain(mut self, text: impl Into<String>) -> Self {
        self.0.push(Span::Plain(text.into()));
        self
    }

    pub fn strong(mut self, text: impl Into<String>) -> Self {
        self.0.push(Span::Strong(text.into()));
        self
    }

    pub fn code(mut self, text: impl Into<String>) -> Self {
        self.0.push(Span::Code(text.into()));
        self
    }
}

/// A part of a page.
#[derive(Debug)]
pub enum Block {
    Heading(&'static str),
    Subheading(String),
    /// A short paragraph.
    Text(Line),
    /// An important message.
    Notice(Tone, Line),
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
#[derive(Debug)]
pub struct Bar {
    pub label: String,
    /// The length of the bar, compared with the longest one.
    pub percent: u64,
    /// The value in words.
    pub value: String,
}

/// An event.
#[derive(Debug, Default)]
pub struct Entry {
    /// The time; empty if it is unknown.
    pub when: String,
    pub tone: Tone,
    pub what: Line,
    /// Its details.
    pub below: Page,
    /// True if the details are unfolded.
    pub open: bool,
}

/// A whole report, or the details of an event.
#[derive(Debug, Default)]
pub struct Page {
    pub blocks: Vec<Block>,
}

impl Page {
    pub fn push(&mut self, block: Block) {
        self.blocks.push(block);
    }

    pub fn heading(&mut self, text: &'static str) {
        self.push(Block::Heading(text));
    }

    pub fn text(&mut self, line: Line) {
        self.push(Block::Text(line));
    }

    pub fn notice(&mut self, tone: Tone, line: Line) {
        self.push(Block::Notice(tone, line));
    }

    /// Adds a list, unless it is empty.
    pub fn list(&mut self, lines: Vec<Line>) {
        if !lines.is_empty() {
            self.push(Block::List(lines));
        }
    }

    /// Adds folded details, if there are any.
    pub fn more(&mut self, title: &str, lines: Vec<String>) {
        if !lines.is_empty() {
            self.push(Block::More(title.to_owned(), lines));
        }
    }
}
