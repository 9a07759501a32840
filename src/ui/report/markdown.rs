//! Writes the report as Markdown, which can be read as it is and pasted into a post-mortem.

use super::{
    SessionReport,
    first_page::build_page,
    markup::{code, code_block, inline},
    page::{ReportBlock, ReportLine, ReportPage, ReportSpan},
};
use text::compose::{JoinExt, only_if};

/// The report as Markdown.
pub fn markdown(report: &SessionReport) -> String {
    let (title, page) = build_page(report);
    format!("# {}\n{}", inline(&title), blocks(&page, ""))
}

fn blocks(page: &ReportPage, indent: &str) -> String {
    // No empty lines between the parts of an entry.
    let gap = only_if(indent.is_empty(), "\n");
    let shown = page.blocks.iter().filter_map(|part| block(part, indent));
    shown.map(|text| format!("{gap}{text}")).collect()
}

fn block(block: &ReportBlock, indent: &str) -> Option<String> {
    Some(match block {
        ReportBlock::Heading(text) => format!("## {}\n", inline(text)),
        ReportBlock::Subheading(text) => format!("### {}\n", inline(text)),
        ReportBlock::Text(text) => line(text) + "\n",
        // Markdown has no colours, so only the text shows how serious a notice is.
        ReportBlock::Notice(_, text) => format!("> {}\n", line(text)),
        ReportBlock::List(items) => items
            .iter()
            .map(|item| list_item(&format!("{indent}- "), item))
            .collect(),
        ReportBlock::Ordered(items) => (1..)
            .zip(items)
            .map(|(number, item)| list_item(&format!("{number}. "), item))
            .collect(),
        ReportBlock::Table(heads, rows) => {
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
        ReportBlock::Timeline(entries) => entries
            .iter()
            .map(|entry| {
                let gap = only_if(!entry.when.is_empty(), " ");
                format!(
                    "- {}{gap}{}\n{}",
                    inline(&entry.when),
                    line(&entry.what),
                    blocks(&entry.details, "  ")
                )
            })
            .collect(),
        ReportBlock::Lines(lines) => format!(
            "```text\n{}```\n",
            // Three backticks at the start of a line would end the block.
            lines
                .iter()
                .map(|line| line.replace("```", "'''") + "\n")
                .joined("")
        ),
        ReportBlock::Chart(bars) => bars
            .iter()
            .map(|bar| format!("- {}: {}\n", inline(&bar.label), inline(&bar.value)))
            .collect(),
        ReportBlock::Details(..) => return None,
    })
}

/// A command of several lines becomes a block inside the item: on one line, it would mean something else.
fn list_item(marker: &str, ReportLine(spans): &ReportLine) -> String {
    let new_line = format!("\n{}", " ".repeat(marker.len()));
    let parts = spans.iter().map(|part| match part {
        ReportSpan::Code(text) if text.trim_end().contains('\n') => {
            format!("{new_line}{}{new_line}", code_block(text).join(&new_line))
        }
        other => span(other),
    });
    format!("{marker}{}\n", parts.collect::<String>().trim())
}

/// A vertical bar would end the cell, even inside code.
fn cell(ReportLine(spans): &ReportLine) -> String {
    let parts = spans.iter().map(|part| match part {
        ReportSpan::Code(text) => code(&text.replace('|', "/")),
        other => span(other),
    });
    parts.collect()
}

fn line(ReportLine(spans): &ReportLine) -> String {
    spans.iter().map(span).collect()
}

fn span(span: &ReportSpan) -> String {
    match span {
        // A text keeps its spaces at both ends, because other text may follow.
        ReportSpan::Plain(text) => {
            let inside = inline(text);
            let lead = only_if(text.starts_with(' '), " ");
            let end = only_if(text.ends_with(' ') && !inside.is_empty(), " ");
            format!("{lead}{inside}{end}")
        }
        ReportSpan::Strong(text) => format!("**{}**", inline(text)),
        ReportSpan::Code(text) => code(text),
    }
}
