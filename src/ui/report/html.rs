//! Writes the report as one HTML file, without scripts, pictures or links to other files.

use super::{
    SessionReport,
    first_page::build_page,
    markup::escaped,
    page::{ReportBlock, ReportLine, ReportPage, ReportSpan, TimelineItem, Tone},
};
use text::clean;
use text::compose::{JoinExt, only_if};

/// The style for screens, phones and paper.
const STYLE: &str = include_str!("report.css");

/// Most lines of a folded section; the JSON report has all of them.
const LINES_MAX: usize = 400;

/// The report as HTML.
pub fn html(report: &SessionReport) -> String {
    let (title, page) = build_page(report);
    let (title, body) = (escaped(&title), blocks(&page));
    // The policy blocks all scripts and downloads, in case a value is not escaped correctly.
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n<title>{title}</title>\n<style>\n{STYLE}</style>\n</head>\n\
         <body>\n<main>\n<h1>{title}</h1>\n{body}</main>\n</body>\n</html>\n"
    )
}

fn blocks(page: &ReportPage) -> String {
    page.blocks.iter().map(|part| block(part) + "\n").collect()
}

fn block(block: &ReportBlock) -> String {
    match block {
        ReportBlock::Heading(text) => element("h2", escaped(text)),
        ReportBlock::Subheading(text) => element("h3", escaped(text)),
        ReportBlock::Text(text) => element("p", line(text)),
        ReportBlock::Notice(tone, text) => {
            format!("<p class=\"said {}\">{}</p>", class(*tone), line(text))
        }
        ReportBlock::List(items) => element("ul", elements("li", items)),
        ReportBlock::Ordered(items) => element("ol", elements("li", items)),
        ReportBlock::Table(heads, rows) => {
            let head = heads
                .iter()
                .map(|head| element("th", escaped(head)))
                .joined("");
            let has_head = heads.iter().any(|head| !head.is_empty());
            let head = only_if(has_head, format!("<thead><tr>{head}</tr></thead>\n"));
            let rows = rows
                .iter()
                .map(|row| element("tr", elements("td", row)) + "\n");
            format!(
                "<div class=\"wide\"><table>\n{head}{}</table></div>",
                rows.joined("")
            )
        }
        ReportBlock::Timeline(entries) => format!(
            "<ol class=\"timeline\">\n{}</ol>",
            entries.iter().map(entry).joined("")
        ),
        ReportBlock::Lines(lines) => {
            element("pre", lines.iter().map(|line| escaped(line)).joined("\n"))
        }
        ReportBlock::Chart(bars) => {
            let rows = bars.iter().map(|bar| {
                format!(
                    "<tr><th>{}</th><td><span style=\"width: {}%\"></span>{}</td></tr>\n",
                    escaped(&bar.label),
                    bar.percent,
                    escaped(&bar.value)
                )
            });
            format!("<table class=\"chart\">\n{}</table>", rows.joined(""))
        }
        ReportBlock::Details(title, lines) => {
            let shown = lines
                .iter()
                .take(LINES_MAX)
                .map(|line| escaped(line) + "\n");
            let more = lines.len().saturating_sub(LINES_MAX);
            format!(
                "<details class=\"more\"><summary>{}</summary><pre>{}{}</pre></details>",
                escaped(title),
                shown.joined(""),
                only_if(more > 0, format!("and {more} more lines\n"))
            )
        }
    }
}

fn element(tag: &str, inside: String) -> String {
    format!("<{tag}>{inside}</{tag}>")
}

/// An element for each line.
fn elements(tag: &str, lines: &[ReportLine]) -> String {
    lines.iter().map(|item| element(tag, line(item))).collect()
}

fn entry(entry: &TimelineItem) -> String {
    let what = format!(
        "<time>{}</time> <span>{}</span>",
        escaped(&entry.when),
        line(&entry.what)
    );
    let inside = if entry.details.blocks.is_empty() {
        format!("<div class=\"what\">{what}</div>")
    } else {
        format!(
            "<details{}><summary class=\"what\">{what}</summary><div class=\"below\">\n{}</div></details>",
            only_if(entry.is_unfolded, " open"),
            blocks(&entry.details)
        )
    };
    format!("<li class=\"{}\">{inside}</li>\n", class(entry.tone))
}

fn class(tone: Tone) -> &'static str {
    match tone {
        Tone::Plain => "plain",
        Tone::Good => "good",
        Tone::Warn => "warn",
        Tone::Bad => "bad",
    }
}

fn line(ReportLine(spans): &ReportLine) -> String {
    let parts = spans.iter().map(|span| match span {
        ReportSpan::Plain(text) => with_code(text),
        ReportSpan::Strong(text) => element("strong", escaped(text)),
        ReportSpan::Code(text) if clean::line(text).to_string().trim().is_empty() => {
            "(nothing)".to_owned()
        }
        ReportSpan::Code(text) if text.trim_end().contains('\n') => {
            element("pre", text.lines().map(escaped).joined("\n"))
        }
        ReportSpan::Code(text) => element("code", escaped(text)),
    });
    parts.collect()
}

/// Messages put commands between backticks.
fn with_code(text: &str) -> String {
    let text = escaped(text);
    if !text.matches('`').count().is_multiple_of(2) {
        return text;
    }
    let parts = text.split('`').zip([false, true].into_iter().cycle());
    parts
        .map(|(part, is_code)| {
            if is_code {
                element("code", part.to_owned())
            } else {
                part.to_owned()
            }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn pairs_of_backticks_become_code() {
        assert_eq!(
            super::with_code("run `a <b>` now"),
            "run <code>a &lt;b&gt;</code> now"
        );
        assert_eq!(super::with_code("a ` alone"), "a ` alone");
    }
}
