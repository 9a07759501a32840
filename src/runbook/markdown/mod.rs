//! Markdown: the `instructions` of a step, and the import of a whole page.

mod admonitions;
mod blocks;
mod import;
mod runnable;
mod sections;
mod values;

use std::ops::Range;

use pulldown_cmark::{Event, Options, Parser, Tag};
use regex_lite::Regex;

use crate::{
    template::{self, Lookup},
    text::Text,
};

pub use blocks::{Block, Span, SpanKind, code_blocks, plain_text};
pub use import::{ImportError, ImportedPage, runbook_from_page};
pub use runnable::{Prompt, may_be_command};
pub(crate) use runnable::{WrittenBlock, behind_prompts, split_at_prompts, written_blocks};
pub use values::parse;

/// Fills in the placeholders. In code, a value is quoted as in `by_hand`.
pub fn render(instructions: &Text, lookup: &dyn Lookup) -> String {
    values::unmask(&render_masked(instructions, lookup))
}

/// The same for [`parse`], which then takes no value for Markdown. Show the result in no other way.
pub fn render_masked(instructions: &Text, lookup: &dyn Lookup) -> String {
    let source = admonitions::as_quotes(instructions.as_str());
    let part = |range: Range<usize>| Text::from(source.get(range).unwrap_or_default());
    let (mut rendered, mut done) = (String::new(), 0);
    let mut events = parser(&source).into_offset_iter();
    while let Some((event, range)) = events.next() {
        let mut code = String::new();
        match event {
            Event::Code(text) => code += &text,
            Event::Start(Tag::CodeBlock(_)) => {
                while let Some((Event::Text(text), _)) = events.next() {
                    code += &text;
                }
            }
            _ => continue,
        }
        rendered += &template::render_known_with(&part(done..range.start), lookup, values::mask);
        done = range.end;
        rendered += &template::render_commands_with(&part(range), &code, lookup, values::mask);
    }
    rendered + &template::render_known_with(&part(done..source.len()), lookup, values::mask)
}

/// Deeper lists and quotes are shown as part of the one around them.
const DEPTH_MAX: usize = 12;

fn parser(source: &str) -> Parser<'_> {
    Parser::new_ext(
        source,
        Options::ENABLE_TABLES | Options::ENABLE_TASKLISTS | Options::ENABLE_FOOTNOTES,
    )
}

pub(crate) fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).unwrap_or_else(|error| unreachable!("{error}"))
}
