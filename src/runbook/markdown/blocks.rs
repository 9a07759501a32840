//! Reads a Markdown page as a flat list of blocks with plain text.

use std::{mem::take, sync::LazyLock};

use pulldown_cmark::{Event, HeadingLevel, Options, Parser, Tag, TagEnd};
use regex_lite::Regex;

/// Deeper lists get no more indentation.
const INDENT_LEVELS_MAX: usize = 6;

pub(super) enum Block {
    Heading(HeadingLevel, String),
    /// A paragraph, or a row of a table.
    Prose(String),
    Code(String),
    /// An item of a list, with everything in it.
    Item(ListItem),
}

#[derive(Default)]
pub(super) struct ListItem {
    /// Its paragraphs, code and inner items.
    pub parts: Vec<String>,
    /// Its inner items with a box to tick.
    pub boxes: Vec<String>,
}

pub(super) fn read(page: &str) -> Vec<Block> {
    let mut options = Options::ENABLE_TABLES | Options::ENABLE_TASKLISTS;
    // Further down, two rules with text between them are not front matter.
    options.set(
        Options::ENABLE_YAML_STYLE_METADATA_BLOCKS,
        page.starts_with("---"),
    );
    let mut reader = Reader::default();
    for event in Parser::new_ext(page, options) {
        match event {
            Event::Start(tag) => reader.start(tag),
            Event::End(tag) => reader.end(tag),
            // A value to fill in, such as `<cluster>`, looks like HTML.
            Event::Text(text) | Event::Html(text) | Event::InlineHtml(text) => reader.push(&text),
            Event::Code(code) => reader.push(&format!("`{code}`")),
            Event::SoftBreak => reader.push(" "),
            Event::HardBreak => reader.push("\n"),
            Event::TaskListMarker(_) => reader.has_box = reader.lists.len() > 1,
            _ => {}
        }
    }
    reader.blocks
}

#[derive(Default)]
struct Reader {
    blocks: Vec<Block>,
    text: String,
    /// The open lists, each with the number of its next item.
    lists: Vec<Option<u64>>,
    /// The items of the outermost list.
    items: Vec<ListItem>,
    /// The mark of the inner item that has just begun.
    bullet: String,
    has_box: bool,
    /// The targets of the open links.
    links: Vec<String>,
    /// False for a table of contents: a list with nothing but links within the page.
    list_has_content: bool,
}

impl Reader {
    fn push(&mut self, text: &str) {
        let is_anchor = self.links.last().is_some_and(|link| link.starts_with('#'));
        self.list_has_content |= !is_anchor && !text.trim().is_empty();
        self.text.push_str(text);
    }

    fn start(&mut self, tag: Tag<'_>) {
        match tag {
            Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. } => {
                self.links.push(dest_url.into_string());
            }
            Tag::Emphasis | Tag::Strong => {}
            Tag::TableCell => self.text.push_str("| "),
            Tag::List(first) => {
                self.end_prose();
                self.list_has_content &= !self.lists.is_empty();
                self.lists.push(first);
            }
            Tag::Item => match self.lists.as_mut_slice() {
                [_] => self.items.push(ListItem::default()),
                [.., Some(number)] => {
                    self.bullet = format!("{number}. ");
                    *number += 1;
                }
                _ => self.bullet = "- ".to_owned(),
            },
            _ => self.end_prose(),
        }
    }

    fn end(&mut self, tag: TagEnd) {
        match tag {
            TagEnd::Link | TagEnd::Image => {
                let target = self.links.pop().unwrap_or_default();
                if !target.starts_with('#')
                    && !target.starts_with("data:")
                    && !self.text.ends_with(&target)
                {
                    self.text.extend([" (", &target, ")"]);
                }
            }
            TagEnd::Emphasis | TagEnd::Strong => {}
            TagEnd::TableCell => self.text.push(' '),
            TagEnd::MetadataBlock(_) if self.blocks.is_empty() => self.text.clear(),
            TagEnd::Heading(level) => {
                self.text = without_html(&self.text).trim().to_owned();
                self.end_block(|text| Block::Heading(level, text));
            }
            TagEnd::CodeBlock => self.end_block(Block::Code),
            TagEnd::HtmlBlock => {
                let is_code = self.text.trim_start().starts_with("<pre");
                self.text = without_html(&self.text);
                self.end_block(if is_code { Block::Code } else { Block::Prose });
            }
            TagEnd::List(_) => {
                self.lists.pop();
                if self.lists.is_empty() {
                    let items = take(&mut self.items)
                        .into_iter()
                        .filter(|_| self.list_has_content);
                    self.blocks.extend(items.map(Block::Item));
                }
            }
            _ => self.end_prose(),
        }
    }

    fn end_prose(&mut self) {
        self.end_block(Block::Prose);
    }

    fn end_block(&mut self, block: impl FnOnce(String) -> Block) {
        let text = take(&mut self.text)
            .trim_start_matches('\n')
            .trim_end()
            .to_owned();
        match self.items.last_mut() {
            _ if text.is_empty() => {}
            None => self.blocks.push(block(text)),
            Some(item) => match take(&mut self.bullet) {
                _ if take(&mut self.has_box) => item.boxes.push(text),
                bullet if bullet.is_empty() => item.parts.push(text),
                bullet => {
                    let indent =
                        "  ".repeat(self.lists.len().saturating_sub(2).min(INDENT_LEVELS_MAX));
                    item.parts.push(format!("{indent}{bullet}{text}"));
                }
            },
        }
    }
}

/// Removes comments and the usual tags. Anything else in angle brackets may be a value to fill in.
fn without_html(html: &str) -> String {
    static MARKUP: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?s)<!--.*?-->|</?(a|b|br|code|details|div|em|p|pre|span|strong|summary)(\s[^>]*)?/?>")
            .unwrap_or_else(|error| unreachable!("{error}"))
    });
    let entities = [
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&quot;", "\""),
        ("&#39;", "'"),
        ("&nbsp;", " "),
        ("&amp;", "&"),
    ];
    let text = MARKUP.replace_all(html, "").into_owned();
    entities
        .into_iter()
        .fold(text, |text, (entity, char)| text.replace(entity, char))
}
