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
pub enum ReportSpan {
    Plain(String),
    /// Text that readers look for.
    Strong(String),
    /// A command, a path or another text for machines.
    Code(String),
}

#[derive(Debug, Clone, Default)]
pub struct ReportLine(pub Vec<ReportSpan>);

/// Begins a line with plain text.
pub fn plain(text: impl Into<String>) -> ReportLine {
    ReportLine::default().plain(text)
}

/// Begins a line with text that readers look for.
pub fn strong(text: impl Into<String>) -> ReportLine {
    ReportLine::default().strong(text)
}

impl ReportLine {
    pub fn plain(mut self, text: impl Into<String>) -> Self {
        self.0.push(ReportSpan::Plain(text.into()));
        self
    }

    pub fn strong(mut self, text: impl Into<String>) -> Self {
        self.0.push(ReportSpan::Strong(text.into()));
        self
    }

    pub fn code(mut self, text: impl Into<String>) -> Self {
        self.0.push(ReportSpan::Code(text.into()));
        self
    }
}

/// A part of a page.
#[derive(Debug)]
pub enum ReportBlock {
    Heading(String),
    Subheading(String),
    /// A short paragraph.
    Text(ReportLine),
    /// An important message.
    Notice(Tone, ReportLine),
    /// A list without an order.
    List(Vec<ReportLine>),
    /// A list of steps.
    Ordered(Vec<ReportLine>),
    /// A table with its headings.
    Table(Vec<&'static str>, Vec<Vec<ReportLine>>),
    /// Events in order.
    Timeline(Vec<TimelineItem>),
    /// Lines with fixed columns.
    Lines(Vec<String>),
    /// Values next to each other.
    Chart(Vec<Bar>),
    /// Details that few readers need, with a title. Only the HTML report has them, and it folds them.
    Details(String, Vec<String>),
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
pub struct TimelineItem {
    /// The time; empty if it is unknown.
    pub when: String,
    pub tone: Tone,
    pub what: ReportLine,
    /// Its details.
    pub details: ReportPage,
    /// True if the details are unfolded.
    pub is_unfolded: bool,
}

/// A whole report, or the details of an event.
#[derive(Debug, Default)]
pub struct ReportPage {
    pub blocks: Vec<ReportBlock>,
}

impl ReportPage {
    pub fn push(&mut self, block: ReportBlock) {
        self.blocks.push(block);
    }

    pub fn heading(&mut self, text: impl Into<String>) {
        self.push(ReportBlock::Heading(text.into()));
    }

    pub fn text(&mut self, line: ReportLine) {
        self.push(ReportBlock::Text(line));
    }

    pub fn notice(&mut self, tone: Tone, line: ReportLine) {
        self.push(ReportBlock::Notice(tone, line));
    }

    /// Adds a list, unless it is empty.
    pub fn list(&mut self, lines: Vec<ReportLine>) {
        if !lines.is_empty() {
            self.push(ReportBlock::List(lines));
        }
    }

    /// Adds folded details, if there are any.
    pub fn details(&mut self, title: &str, lines: Vec<String>) {
        if !lines.is_empty() {
            self.push(ReportBlock::Details(title.to_owned(), lines));
        }
    }
}
