//! Rewrites the admonitions of other dialects in that of GitHub: a quote that begins with `[!WARNING]`.

use std::sync::LazyLock;

use pulldown_cmark::{Event, Tag};
use regex_lite::Regex;

use super::{DEPTH_MAX, parser, regex};

/// `!!! note "Title"`, `??? note` and `=== "Tab"`. Their text is indented.
static INDENTED: LazyLock<Regex> =
    LazyLock::new(|| regex(r#"^(?:(?:!!!|\?\?\?\+?) *(?<kind>[\w-]+)|===\+? ")(?<title>.*)"#));
/// `:::note[Title]`, `{% hint style="info" %}`, `{{< note >}}` and `<TabItem label="Tab">`. Their text ends at [`CLOSING`].
static OPENING: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r#"^(?::{3,} *\{?(?<kind>\w+)\}?(?<title>.*)|\{% *hint style="(?<hint>\w+)" *%\}$|\{\{[<%] *(?<short>note|caution|warning) *[>%]\}\}$|<TabItem\b.*(?:value|label)=["'](?<tab>[^"']*)[^<]*>$|\{\{?[<%] *tab +(?:\w+=)?"(?<named>[^"]*)" *[>%]\}\}?$)"#,
    )
});
static CLOSING: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"^(:{3,}|</TabItem>|\{% *end(hint|tab) *%\}|\{\{[<%] */ *(note|caution|warning|tab) *[>%]\}\})$",
    )
});

pub(super) fn as_quotes(source: &str) -> String {
    rewrite(source, 0)
}

#[derive(Clone, Copy)]
struct Line<'a> {
    text: &'a str,
    /// The text without its indentation; empty in a block of code.
    marker: &'a str,
}

fn lines(source: &str) -> Vec<Line<'_>> {
    let events = parser(source).into_offset_iter();
    let mut code = events
        .filter_map(|(event, range)| {
            matches!(event, Event::Start(Tag::CodeBlock(_))).then_some(range)
        })
        .peekable();
    let mut end = 0;
    let lines = source.split_inclusive('\n').map(|text| {
        end += text.len();
        let at = end - text.trim_start().len();
        while code.next_if(|range| range.end <= at).is_some() {}
        let is_code = code.peek().is_some_and(|range| range.contains(&at));
        Line {
            text,
            marker: if is_code { "" } else { text.trim() },
        }
    });
    lines.collect()
}

fn rewrite(source: &str, depth: usize) -> String {
    let (all, mut out) = (lines(source), String::new());
    let mut rest = all.as_slice();
    while let [line, after @ ..] = rest {
        rest = after;
        let indented = INDENTED.captures(line.marker);
        let is_indented = indented.is_some();
        let Some(found) = indented
            .or_else(|| OPENING.captures(line.marker))
            .filter(|_| depth < DEPTH_MAX)
        else {
            out += line.text;
            continue;
        };
        let indent = line
            .text
            .strip_suffix(line.text.trim_start())
            .unwrap_or_default();
        let body = if is_indented {
            take_indented(&mut rest, indent)
        } else {
            take_until_closed(&mut rest, indent)
        };
        let kind = ["kind", "hint", "short"]
            .into_iter()
            .find_map(|name| found.name(name))
            .map_or("tab", |kind| kind.as_str());
        let title = found
            .name("title")
            .or(found.name("tab"))
            .or(found.name("named"))
            .map_or("", |title| title.as_str().trim());
        let bare = title
            .strip_prefix('[')
            .and_then(|title| title.strip_suffix(']'))
            .unwrap_or(title.trim_matches('"'));
        let heading = format!("[!{}] {bare}", kind.to_uppercase());
        let quote = format!(
            "{}\n\n{}",
            heading.trim_end(),
            rewrite(body.trim_matches('\n'), depth + 1)
        );
        out.push('\n');
        for line in quote.lines() {
            out.extend([indent, if line.is_empty() { ">" } else { "> " }, line, "\n"]);
        }
        out.push('\n');
    }
    out
}

/// Takes the lines that are indented further, and removes the indentation of the first one.
fn take_indented(rest: &mut &[Line<'_>], outer: &str) -> String {
    let first = rest
        .iter()
        .find(|line| !line.text.trim().is_empty())
        .map_or("", |line| line.text);
    let inner = first.strip_prefix(outer).and_then(|text| {
        ["    ", "\t", "   ", "  "]
            .into_iter()
            .find(|indent| text.starts_with(indent))
    });
    let indent = format!("{outer}{}", inner.unwrap_or("    "));
    let mut body = String::new();
    while let [line, after @ ..] = *rest
        && let Some(text) =
            line.text
                .strip_prefix(&indent)
                .or(line.text.trim().is_empty().then_some("\n"))
    {
        body += text;
        *rest = after;
    }
    body
}

/// Takes nothing if the closing line is missing.
fn take_until_closed(rest: &mut &[Line<'_>], indent: &str) -> String {
    let mut open = 1;
    let end = rest.iter().position(|line| {
        if line.marker.starts_with([':', '{', '<']) {
            open +=
                i32::from(OPENING.is_match(line.marker)) - i32::from(CLOSING.is_match(line.marker));
        }
        open == 0
    });
    let Some((body, [_, after @ ..])) = end.map(|end| rest.split_at(end)) else {
        return String::new();
    };
    *rest = after;
    body.iter()
        .map(|line| line.text.strip_prefix(indent).unwrap_or(line.text))
        .collect()
}
