//! Reads Markdown as a tree of blocks, which a terminal can show.

use std::{mem::take, sync::LazyLock};

use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag, TagEnd};
use regex_lite::Regex;

use super::{DEPTH_MAX, parser, regex};

/// A longer command within a sentence becomes a block, so that it can be copied.
const INLINE_BYTES_MAX: usize = 60;

#[derive(Debug, Clone, PartialEq)]
pub enum Block {
    Prose(Vec<Span>),
    /// Exactly as written, without the last line end.
    Code(String),
    /// An item of a list. `has_box` is true for `[ ]`.
    Item {
        number: Option<u64>,
        has_box: bool,
        blocks: Vec<Block>,
    },
    /// A quote. That of an admonition has a label, such as `WARNING`.
    Quote {
        label: Option<String>,
        blocks: Vec<Block>,
    },
    /// Rows of cells. The first row is the heading.
    Table(Vec<Vec<Vec<Span>>>),
}

#[derive(Debug, Clone, PartialEq)]
pub struct Span {
    pub kind: SpanKind,
    pub text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SpanKind {
    Plain,
    Strong,
    /// Its text has the backquotes.
    Code,
}

pub fn parse(source: &str) -> Vec<Block> {
    Reader {
        events: parser(source),
        spans: Vec::new(),
        emphasis: 0,
        links: Vec::new(),
    }
    .container(0)
    .0
}

pub fn plain_text(spans: &[Span]) -> String {
    spans.iter().map(|span| span.text.as_str()).collect()
}

/// These blocks and those inside them, in their order.
pub(super) fn flattened(blocks: &[Block]) -> Vec<&Block> {
    let mut all = Vec::new();
    for block in blocks {
        all.push(block);
        if let Block::Item { blocks, .. } | Block::Quote { blocks, .. } = block {
            all.extend(flattened(blocks));
        }
    }
    all
}

pub fn code_blocks(blocks: &[Block]) -> impl Iterator<Item = &str> {
    flattened(blocks)
        .into_iter()
        .filter_map(|block| match block {
            Block::Code(code) => Some(code.as_str()),
            _ => None,
        })
}

struct Reader<'a> {
    events: Parser<'a>,
    /// The open paragraph.
    spans: Vec<Span>,
    emphasis: usize,
    /// The targets of the open links.
    links: Vec<String>,
}

impl Reader<'_> {
    /// Reads to the end of the open item or quote. Returns its blocks, and whether it begins with a box.
    fn container(&mut self, depth: usize) -> (Vec<Block>, bool) {
        let (mut blocks, mut has_box, mut next_number, mut too_deep) = (Vec::new(), false, None, 0);
        while let Some(event) = self.next_block_event() {
            blocks.extend(with_long_commands(&take(&mut self.spans)));
            match event {
                Event::TaskListMarker(_) => has_box = true,
                Event::Start(Tag::List(first)) => next_number = first,
                Event::Start(Tag::Item | Tag::BlockQuote(_)) if depth == DEPTH_MAX => too_deep += 1,
                Event::End(TagEnd::Item | TagEnd::BlockQuote(_)) if too_deep > 0 => too_deep -= 1,
                Event::End(TagEnd::Item | TagEnd::BlockQuote(_)) => break,
                Event::Start(Tag::Item) => {
                    let (inner, has_box) = self.container(depth + 1);
                    blocks.push(Block::Item {
                        number: next_number,
                        has_box,
                        blocks: inner,
                    });
                    next_number = next_number.map(|number| number + 1);
                }
                Event::Start(Tag::BlockQuote(_)) => blocks.push(quote(self.container(depth + 1).0)),
                Event::Start(Tag::CodeBlock(kind)) => {
                    blocks.extend(caption(&kind).into_iter().chain(code(&self.raw_text())));
                }
                Event::Start(Tag::FootnoteDefinition(name)) => {
                    blocks.push(strong(format!("[^{name}]:")));
                }
                Event::Start(Tag::HtmlBlock) => blocks.extend(from_html(&self.raw_text())),
                Event::Start(Tag::Table(_)) => blocks.push(self.table()),
                Event::Start(Tag::Heading { .. }) => self.emphasis += 1,
                Event::End(TagEnd::Heading(_)) => self.emphasis -= 1,
                _ => {}
            }
        }
        (blocks, has_box)
    }

    /// Adds everything before that event to the open paragraph.
    fn next_block_event(&mut self) -> Option<Event<'static>> {
        loop {
            match self.events.next()? {
                Event::Text(text) => self.push(&text),
                Event::InlineHtml(html) => self.push(&without_markup(&html)),
                Event::Code(code) => self.spans.push(Span {
                    kind: SpanKind::Code,
                    text: format!("`{code}`"),
                }),
                Event::FootnoteReference(name) => self.push(&format!("[^{name}]")),
                Event::SoftBreak => self.push(" "),
                Event::HardBreak => self.push("\n"),
                Event::Start(Tag::Emphasis | Tag::Strong) => self.emphasis += 1,
                Event::End(TagEnd::Emphasis | TagEnd::Strong) => self.emphasis -= 1,
                Event::Start(Tag::Link { dest_url, .. }) => self.links.push(dest_url.into_string()),
                Event::Start(Tag::Image { dest_url, .. }) => {
                    self.push("picture: ");
                    self.links.push(dest_url.into_string());
                }
                Event::End(TagEnd::Link | TagEnd::Image) => {
                    let target = self.links.pop().unwrap_or_default();
                    let is_shown = self
                        .spans
                        .last()
                        .is_some_and(|span| span.text.ends_with(&target));
                    if !is_shown && !target.starts_with("data:") {
                        self.push(&format!(" ({target})"));
                    }
                }
                event => return Some(event.into_static()),
            }
        }
    }

    fn push(&mut self, text: &str) {
        let kind = if self.emphasis > 0 {
            SpanKind::Strong
        } else {
            SpanKind::Plain
        };
        // A terminal would get the selector after an emoji as its number.
        let text = text.replace('\u{fe0f}', "");
        match self.spans.last_mut() {
            Some(last) if last.kind == kind => last.text += &text,
            _ => self.spans.push(Span { kind, text }),
        }
    }

    fn raw_text(&mut self) -> String {
        let mut raw = String::new();
        while let Some(Event::Text(text) | Event::Html(text)) = self.events.next() {
            raw += &text;
        }
        raw
    }

    fn table(&mut self) -> Block {
        let (mut rows, mut cells) = (Vec::new(), Vec::new());
        loop {
            match self.next_block_event() {
                Some(Event::End(TagEnd::TableCell)) => cells.push(take(&mut self.spans)),
                Some(Event::End(TagEnd::TableHead | TagEnd::TableRow)) => {
                    rows.push(take(&mut cells));
                }
                Some(Event::End(TagEnd::Table)) | None => return Block::Table(rows),
                Some(_) => {}
            }
        }
    }
}

fn strong(text: String) -> Block {
    Block::Prose(vec![Span {
        kind: SpanKind::Strong,
        text,
    }])
}

/// A `title` after the language often says where the code belongs.
fn caption(kind: &CodeBlockKind<'_>) -> Option<Block> {
    static TITLE: LazyLock<Regex> = LazyLock::new(|| regex(r#"title=("[^"]+"|'[^']+'|[^\s}]+)"#));
    let CodeBlockKind::Fenced(info) = kind else {
        return None;
    };
    Some(strong(
        TITLE.captures(info)?[1]
            .trim_matches(['"', '\''])
            .to_owned(),
    ))
}

fn with_long_commands(spans: &[Span]) -> impl Iterator<Item = Block> {
    let is_long = |span: &Span| {
        span.kind == SpanKind::Code && span.text.len() > INLINE_BYTES_MAX && span.text.contains(' ')
    };
    spans
        .chunk_by(move |one, next| !is_long(one) && !is_long(next))
        // Below a command, the full stop would look like its argument.
        .filter(|part| spans.len() == 1 || plain_text(part) != ".")
        .filter_map(|part| paragraph(part.to_vec()))
}

/// A paragraph that has nothing but code with arguments can be copied like a block.
fn paragraph(spans: Vec<Span>) -> Option<Block> {
    match spans.as_slice() {
        [
            Span {
                kind: SpanKind::Code,
                text,
            },
        ] if text.contains(' ') => code(text.strip_prefix('`')?.strip_suffix('`')?),
        _ => spans
            .iter()
            .any(|span| !span.text.trim().is_empty())
            .then_some(Block::Prose(spans)),
    }
}

fn code(text: &str) -> Option<Block> {
    (!text.trim().is_empty())
        .then(|| Block::Code(text.strip_suffix('\n').unwrap_or(text).to_owned()))
}

fn quote(mut blocks: Vec<Block>) -> Block {
    let mut label = None;
    if let Some(Block::Prose(spans)) = blocks.first_mut()
        && let Some(first) = spans.first_mut()
        && let Some((kind, rest)) = first
            .text
            .strip_prefix("[!")
            .and_then(|text| text.split_once(']'))
    {
        label = Some(kind.to_uppercase());
        first.text = rest.trim_start().to_owned();
        let rest = paragraph(take(spans));
        blocks.splice(..1, rest);
    }
    Block::Quote { label, blocks }
}

fn from_html(html: &str) -> Vec<Block> {
    static PARTS: LazyLock<Regex> = LazyLock::new(|| {
        regex(r"(?s)(.*?)(?:<!--.*?-->|<pre(?:\s[^>]*)?>\n?(.*?)</pre>|```[^\n]*\n(.*?) *```|$)")
    });
    let parts = PARTS.captures_iter(html).flat_map(|found| {
        let part = |index| found.get(index).map_or("", |part| part.as_str());
        let text = without_markup(part(1)).trim().to_owned();
        [
            paragraph(vec![Span {
                kind: SpanKind::Plain,
                text,
            }]),
            code(&without_markup(part(2))),
            code(part(3)),
        ]
    });
    parts.flatten().collect()
}

/// Removes comments and the usual tags. Anything else in angle brackets may be a value to fill in, or a link.
fn without_markup(html: &str) -> String {
    static MARKUP: LazyLock<Regex> = LazyLock::new(|| {
        regex(
            r"(?s)<!--.*?-->|<a (name|id)=[^>]*>|</a>|</?(b|code|details|div|em|p|span|strong|summary|Tabs)(\s[^>]*)?/?>",
        )
    });
    let replacements = [
        ("<br>", "\n"),
        ("<br/>", "\n"),
        ("<br />", "\n"),
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&quot;", "\""),
        ("&#39;", "'"),
        ("&nbsp;", " "),
        ("&amp;", "&"),
    ];
    let text = MARKUP.replace_all(html, "").into_owned();
    replacements
        .into_iter()
        .fold(text, |text, (from, to)| text.replace(from, to))
}
