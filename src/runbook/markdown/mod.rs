//! Turns a Markdown page into a checklist: headings become phases, list items steps, and code blocks instructions.
//!
//! A person does every step, so no command of the page ever runs. All its text is kept, apart from a table of contents,
//! front matter and comments.

mod blocks;

use std::mem::take;

use serde::Serialize;
use serde_json::json;

use crate::raw::{FORMAT, to_yaml};
use blocks::Block;

/// The longest title of a step, in characters. With its number and its marks, it fits on one line.
const TITLE_CHARS_MAX: usize = 62;
/// Before the first step, a section with such a heading describes the procedure.
const INTRODUCTIONS: [&str; 8] = [
    "about",
    "background",
    "contents",
    "introduction",
    "overview",
    "purpose",
    "summary",
    "table of contents",
];

#[derive(Serialize)]
struct Checklist<'a> {
    format: u64,
    id: &'a str,
    title: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    summary: String,
    phases: Vec<PagePhase>,
}

#[derive(Serialize)]
struct PagePhase {
    title: String,
    steps: Vec<PageStep>,
}

#[derive(Default, Serialize)]
struct PageStep {
    title: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    why: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    by_hand: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    checklist: Vec<String>,
    /// A page says in words when a step is not needed, so the person decides.
    may_skip: bool,
}

/// Returns the YAML of a runbook for a page, or `None` if the page has nothing that could be a step.
pub fn runbook_from_page(id: &str, page: &str) -> Option<String> {
    let mut blocks = blocks::read(&page.replace("\r\n", "\n").replace('\r', "\n"));
    let title = take_title(&mut blocks).unwrap_or_else(|| id.to_owned());
    let (mut summary, mut phases, mut parents) = (String::new(), Vec::new(), String::new());
    let mut sections = blocks
        .chunk_by(|_, next| !matches!(next, Block::Heading(..)))
        .peekable();
    while let Some(section) = sections.next() {
        let (level, heading, mut body) = match section {
            [Block::Heading(level, heading), body @ ..] => {
                (Some(level), without_number(heading), body)
            }
            body => (None, "Steps", body),
        };
        if phases.is_empty()
            && (level.is_none() || INTRODUCTIONS.contains(&&*heading.to_lowercase()))
        {
            while let [Block::Prose(text), rest @ ..] = body
                && !matches!(rest, [Block::Code(_), ..])
            {
                append(&mut summary, &literal(text));
                body = rest;
            }
            if body.is_empty() {
                continue;
            }
        }
        let has_subsections =
            matches!(sections.peek(), Some([Block::Heading(next, _), ..]) if Some(next) > level);
        if body.is_empty() && has_subsections {
            parents.extend([heading, ": "]);
        } else {
            phases.push(PagePhase {
                title: literal(&(take(&mut parents) + heading)),
                steps: steps(heading, body),
            });
        }
    }
    let checklist = Checklist {
        format: FORMAT,
        id,
        title: literal(&title),
        summary,
        phases,
    };
    (!checklist.phases.is_empty()).then(|| to_yaml(&json!(checklist)))
}

/// Removes the first heading, if all others are below it.
fn take_title(blocks: &mut Vec<Block>) -> Option<String> {
    let mut headings = blocks
        .iter()
        .enumerate()
        .filter_map(|(at, block)| match block {
            Block::Heading(level, text) => Some((at, level, text)),
            _ => None,
        });
    let (at, top, title) = headings.next()?;
    let title = headings
        .all(|(_, level, _)| level > top)
        .then(|| title.clone())?;
    blocks.remove(at);
    Some(title)
}

/// Returns the steps of a section. Paragraphs explain the step after them, or else are a step of their own: a warning
/// must come before the work, and a last paragraph may be an instruction.
fn steps(heading: &str, body: &[Block]) -> Vec<PageStep> {
    let (mut steps, mut prose) = (Vec::<PageStep>::new(), Vec::<&str>::new());
    for block in body {
        let step = match block {
            Block::Prose(text) | Block::Heading(_, text) => {
                prose.push(text);
                continue;
            }
            Block::Item(item) if item.parts.is_empty() && item.boxes.is_empty() => continue,
            Block::Item(item) => PageStep {
                checklist: item.boxes.iter().map(|text| escaped(text)).collect(),
                ..PageStep::new(heading, item.parts.iter().map(String::as_str))
            },
            Block::Code(code)
                if prose.is_empty()
                    && let Some(last) = steps.last_mut() =>
            {
                append(&mut last.by_hand, &escaped(code));
                continue;
            }
            Block::Code(code) => PageStep::new(heading, [prose.pop().unwrap_or(heading), code]),
        };
        steps.push(PageStep {
            why: escaped(&take(&mut prose).join("\n")),
            ..step
        });
    }
    if steps.is_empty() || !prose.is_empty() {
        steps.push(PageStep::new(heading, prose));
    }
    steps
}

impl PageStep {
    /// The title is the beginning of the first part. The instructions repeat that part, unless the title has all of it.
    fn new<'a>(heading: &'a str, parts: impl IntoIterator<Item = &'a str>) -> Self {
        let mut parts = parts.into_iter();
        let first = parts.next().unwrap_or(heading).trim();
        let title = title_of(first);
        let repeated = Some(first).filter(|first| first.trim_end_matches(['.', ':']) != title);
        let parts: Vec<&str> = repeated.into_iter().chain(parts).collect();
        Self {
            title,
            by_hand: escaped(&parts.join("\n")),
            may_skip: true,
            ..Self::default()
        }
    }
}

/// Returns the first sentence, or its first words.
fn title_of(text: &str) -> String {
    let line = text.lines().next().unwrap_or_default();
    let mut ends = line
        .match_indices(". ")
        .filter_map(|(at, _)| line.split_at_checked(at));
    let end = ends.find(|(before, after)| {
        before.contains(' ') && after.chars().nth(2).is_some_and(char::is_uppercase)
    });
    let sentence = end
        .map_or(line, |(before, _)| before)
        .trim_end_matches(['.', ':', ' ']);
    let mut title: String = sentence.chars().take(TITLE_CHARS_MAX).collect();
    if title.is_empty() || title.len() < sentence.len() {
        title.truncate(title.rfind(' ').unwrap_or(title.len()));
        title.push('…');
    }
    literal(&title)
}

/// Firstlight numbers the phases itself.
fn without_number(heading: &str) -> &str {
    let rest = heading.trim_start_matches(|char: char| char.is_ascii_digit());
    rest.strip_prefix(". ")
        .or(rest.strip_prefix(") "))
        .unwrap_or(heading)
}

fn append(text: &mut String, more: &str) {
    text.extend([if text.is_empty() { "" } else { "\n" }, more]);
}

/// Double braces on the page are not placeholders.
fn escaped(text: &str) -> String {
    text.replace("{{", "\\{{")
}

/// Titles and the summary cannot have double braces at all.
fn literal(text: &str) -> String {
    text.replace("{{", "{ {").replace("{{", "{ {")
}
