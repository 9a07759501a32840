//! Keeps the values in `instructions` from being read as Markdown.
//!
//! A backslash does not work in code, in HTML or in the address of a link. So the parser gets a private-use character for
//! each one that could be markup.

use super::{Block, Span};

/// The first of 128 such characters, one for each in ASCII.
const MASKS: u32 = 0xF_FF00;

pub(super) fn mask(value: &str) -> String {
    let inner = value.len() - value.trim_start().len()..value.trim_end().len();
    value
        .char_indices()
        .map(|(at, char)| match char {
            // It would come out as a character that nobody has quoted.
            _ if original(char).is_some() => char::REPLACEMENT_CHARACTER,
            ' ' if inner.contains(&at) => char,
            _ if char.is_ascii() && !char.is_ascii_alphanumeric() => {
                char::from_u32(MASKS + u32::from(char)).unwrap_or(char)
            }
            _ => char,
        })
        .collect()
}

fn original(mask: char) -> Option<char> {
    char::from_u32(u32::from(mask).checked_sub(MASKS)?).filter(char::is_ascii)
}

pub(super) fn unmask(text: &str) -> String {
    text.chars()
        .map(|char| original(char).unwrap_or(char))
        .collect()
}

/// Reads Markdown, which may have masked values.
pub fn parse(source: &str) -> Vec<Block> {
    let mut blocks = super::blocks::parse(source);
    blocks.iter_mut().for_each(unmask_block);
    blocks
}

fn unmask_block(block: &mut Block) {
    let unmask_span = |span: &mut Span| span.text = unmask(&span.text);
    match block {
        Block::Prose(spans) => spans.iter_mut().for_each(unmask_span),
        Block::Table(rows) => rows.iter_mut().flatten().flatten().for_each(unmask_span),
        Block::Code(code) => *code = unmask(code),
        Block::Item { blocks, .. } => blocks.iter_mut().for_each(unmask_block),
        Block::Quote { label, blocks } => {
            *label = label.as_deref().map(unmask);
            blocks.iter_mut().for_each(unmask_block);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{
        markdown::{Block, code_blocks, parse, plain_text, render_masked},
        template::{Lookup, LookupError},
    };

    struct Always(&'static str);

    impl Lookup for Always {
        fn get(&self, _: &[&str]) -> Result<serde_json::Value, LookupError> {
            Ok(self.0.into())
        }
    }

    #[test]
    fn a_value_stays_text_wherever_it_stands() {
        for value in [
            "/srv/_old_/a b",
            "*.db *.wal",
            "a|b",
            "<b>&amp;",
            "# 1. [a](b)",
            "`x` \\*",
            "    a\n\n```\n- b",
        ] {
            let blocks = |source: &str| parse(&render_masked(&source.into(), &Always(value)));
            for source in [
                "{{ a.b }}",
                "**{{ a.b }}**",
                "<div>{{ a.b }}</div>",
                "| {{ a.b }} |\n|---|",
            ] {
                let shown = match &blocks(source)[..] {
                    [Block::Prose(spans)] => plain_text(spans),
                    [Block::Table(rows)] => plain_text(&rows[0][0]),
                    other => panic!("{source}: {other:?}"),
                };
                assert_eq!(shown, value, "{source}");
            }
            for source in ["`rm {{ a.b }}`", "- Run:\n  ```\n  rm {{ a.b }}\n  ```"] {
                assert_eq!(
                    code_blocks(&blocks(source)).collect::<Vec<_>>(),
                    [format!("rm {}", text::shell::quote(value).unwrap())]
                );
            }
        }
    }
}
