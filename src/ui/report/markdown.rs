//! Writes the report as Markdown, which can be read as it is and pasted into a post-mortem.

use super::{
    Story,
    first_page::whole,
    markup::{code, inline},
    page::{Block, Line, Page, Span},
};
use crate::compose::{Joined, only_if};

/// The report as Markdown.
pub fn markdown(report: &Story) -> String {
    let (title, page) = whole(report);
    format!("# {}\n{}", inline(&title), blocks(&page, ""))
}

fn blocks(page: &Page, indent: &str) -> String {
    // No empty lines between the parts of an entry.
    let gap = only_if(indent.is_empty(), "\n");
    let shown = page.blocks.iter().filter_map(|part| block(part, indent));
    shown.map(|text| format!("{gap}{text}")).collect()
}

fn block(block: &Block, indent: &str) -> Option<String> {
    Some(match block {
        Block::Heading(text) => format!("## {}\n", inline(text)),
        Block::Subheading(text) => format!("### {}\n", inline(text)),
        Block::Text(text) => line(text) + "\n",
        // The tone has no form of its own: the words already say it.
        Block::Notice(_, text) => format!("> {}\n", line(text)),
        Block::List(items) => items
            .iter()
            .map(|item| format!("{indent}- {}\n", line(item)))
            .collect(),
        Block::Ordered(items) => (1..)
            .zip(items)
            .map(|(number, item)| format!("{number}. {}\n", line(item)))
            .collect(),
        Block::Table(heads, rows) => {
            let heading = heads.iter().map(|head| inline(head)).joined(" | ");
            let rows = rows
                .iter()
                .map(|row| format!("| {} |\n", row.iter().map(cell).joined(" | ")));
            format!(
                "| {heading} |\n|{}\n{}",
                "---|".repeat(heads.len()),
                rows.joined("")
            )
        }
        Block::Timeline(entries) => entries
            .iter()
            .map(|entry| {
                let gap = only_if(!entry.when.is_empty(), " ");
                format!(
                    "- {}{gap}{}\n{}",
                    entry.when,
                    line(&entry.what),
                    blocks(&entry.below, "  ")
                )
            })
            .collect(),
        Block::Lines(lines) => format!(
            "```text\n{}```\n",
            // Three backticks at the start of a line would end the block.
            lines
                .iter()
                .map(|line| line.replace("```", "'''") + "\n")
                .joined("")
        ),
        Block::Chart(bars) => bars
            .iter()
            .map(|bar| format!("- {}: {}\n", inline(&bar.label), inline(&bar.value)))
            .collect(),
        Block::More(..) => return None,
    })
}

/// A vertical bar would end the cell, even inside code.
fn cell(Line(spans): &Line) -> String {
    let parts = spans.iter().map(|part| match part {
        Span::Code(text) => code(&text.replace('|', "/")),
        other => span(other),
    });
    parts.collect()
}

fn line(Line(spans): &Line) -> String {
    spans.iter().map(span).collect()
}

fn span(span: &Span) -> String {
    match span {
        // A text keeps its spaces at both ends, because other text may follow.
        Span::Plain(text) => {
            let inside = inline(text);
            let lead = only_if(text.starts_with(' '), " ");
            let end = only_if(text.ends_with(' ') && !inside.is_empty(), " ");
            format!("{lead}{inside}{end}")
        }
        Span::Strong(text) => format!("**{}**", inline(text)),
        Span::Code(text) => code(text),
    }
}
