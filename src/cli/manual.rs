//! `manual`: prints and searches the pages of `assets/manual`. They are in the binary, so that they can be read without
//! a network.

use std::ffi::OsStr;

use clap::{
    Arg,
    builder::{PossibleValue, TypedValueParser},
};
use pulldown_cmark::{Event, Parser, Tag, TagEnd};

use crate::{
    system::{Document, documents},
    systems::SYSTEMS,
};
use driver::{exit::Exit, output::print, page::TextPage};

/// The pages of the systems follow these. Each reader begins with the first page of a list.
const IN_AN_OUTAGE: &[Document] = documents! {
    "manual/", ".md";
    "quickstart": "Your cluster is down: begin here",
    "sessions": "Leave, resume, abort, take over; dead hosts",
    "troubleshooting": "Frequent problems and their solutions",
    "direct": "Restore a backup with one start, and without changed flags",
    "glossary": "Words that Firstlight uses",
};

const TO_PREPARE: &[Document] = documents! {
    "manual/", ".md";
    "prepare": "Install, check and practise: begin here",
    "clusters": "Find a cluster, check it, describe it",
    "hosts": "ssh, services, flags, firewall",
    "readiness": "What losing the log now would cost, and alerts",
    "drills": "Practise with a hidden fault, and compare drills",
    "training": "An exercise on your real cluster",
    "team": "Add your own steps: chat, pager, a last check",
    "unattended": "Recover without a terminal",
    "exit-codes": "The meaning of each exit code",
    "procedure": "Aurora's own procedure, and where ours differs",
    "changes": "Files that Firstlight writes on hosts, and how to remove them",
    "security": "Root access, trust, and stored data",
    "measurements": "How fast Firstlight is, and how to measure it",
};

const FOR_AUTHORS: &[Document] = documents! {
    "manual/", ".md";
    "runbooks": "Write your own runbook: begin here",
    "advanced": "Routes, decisions, shared parts and rehearsals",
    "kinds": "Every key and kind of a runbook",
};

fn pages_by_reader() -> [(&'static str, Vec<&'static Document>); 3] {
    let of_systems = SYSTEMS
        .iter()
        .rev()
        .flat_map(|system| system.manual_pages());
    [
        (
            "In an outage:",
            IN_AN_OUTAGE.iter().chain(of_systems).collect(),
        ),
        ("To prepare:", TO_PREPARE.iter().collect()),
        ("To write a runbook:", FOR_AUTHORS.iter().collect()),
    ]
}

fn pages() -> impl Iterator<Item = &'static Document> {
    pages_by_reader().into_iter().flat_map(|(_, pages)| pages)
}

/// Accepts any word, and offers the names of the pages in help and completions.
#[derive(Clone)]
pub struct TopicParser;

impl TypedValueParser for TopicParser {
    type Value = String;

    fn parse_ref(
        &self,
        _: &clap::Command,
        _: Option<&Arg>,
        value: &OsStr,
    ) -> Result<String, clap::Error> {
        Ok(value.to_string_lossy().into_owned())
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(
            pages().map(|page| PossibleValue::new(page.name).help(page.about)),
        ))
    }
}

pub fn run(topic: Option<&str>) -> anyhow::Result<()> {
    let why = "no page of the manual contains this; `firstlight manual` lists the pages";
    print(&render(topic).ok_or_else(|| Exit::Usage.error(why))?)
}

/// Lists the pages, prints one, or prints the passages that contain a word. `None` if no page contains it.
fn render(topic: Option<&str>) -> Option<String> {
    let mut text = TextPage::default();
    match topic {
        None => {
            text.line("firstlight manual PAGE prints a page. Any other word searches all of them.");
            for (reader, pages) in pages_by_reader() {
                text.blank();
                text.line(reader);
                for page in pages {
                    text.hanging(&format!("  {:<17}", page.name), page.about);
                }
            }
        }
        Some(name)
            if let Some(page) = pages().find(|page| page.name.eq_ignore_ascii_case(name)) =>
        {
            for block in parse_blocks(page.text) {
                block.print(&mut text);
            }
        }
        Some(word) => {
            for page in pages() {
                print_passages(page, word, &mut text);
            }
        }
    }
    Some(text.text().to_owned()).filter(|text| !text.is_empty())
}

/// Prints the passages of a page that contain `word`, below the name of the page and the nearest heading. If that
/// heading contains the word, prints its whole section.
fn print_passages(page: &Document, word: &str, text: &mut TextPage) {
    let needle = word.to_lowercase();
    let (mut heading, mut printed) = ("", "");
    for block in parse_blocks(page.text) {
        if let Block::Heading(title) = block {
            heading = title;
        }
        if !block.contains(&needle) && !heading.to_lowercase().contains(&needle) {
            continue;
        }
        if printed != heading {
            text.blank();
            text.paragraph(&format!("== {}: {}", page.name, plain(heading)));
            printed = heading;
        }
        if !matches!(block, Block::Heading(_)) {
            block.print(text);
        }
    }
}

/// A part of a page that is printed in one way.
enum Block<'a> {
    Heading(&'a str),
    Paragraph(&'a str),
    /// With its dash or its number.
    Item(&'a str, &'a str),
    Code(Vec<&'a str>),
    /// A row of a table, each cell with the title of its column.
    Row(Vec<(String, String)>),
    Blank,
}

impl Block<'_> {
    fn contains(&self, word: &str) -> bool {
        let has = |text: &str| text.to_lowercase().contains(word);
        match self {
            Self::Heading(text) | Self::Paragraph(text) | Self::Item(_, text) => has(text),
            Self::Code(lines) => lines.iter().copied().any(has),
            Self::Row(cells) => cells.iter().any(|(_, cell)| has(cell)),
            Self::Blank => false,
        }
    }

    fn print(&self, text: &mut TextPage) {
        match self {
            Self::Heading(line) => {
                let line = plain(line);
                text.paragraph(&line);
                text.line(&"─".repeat(line.chars().count()));
            }
            Self::Paragraph(line) => text.paragraph(&plain(line)),
            Self::Item(mark, line) => text.hanging(&format!("{mark} "), &plain(line)),
            Self::Code(lines) => lines.iter().for_each(|line| text.code(line)),
            Self::Row(cells) => {
                let mut cells = cells.iter().filter(|(_, cell)| !cell.is_empty());
                if let Some((_, cell)) = cells.next() {
                    text.hanging("- ", cell);
                }
                for (title, cell) in cells {
                    let lead = if title.is_empty() {
                        "    ".to_owned()
                    } else {
                        format!("    {title}: ")
                    };
                    text.hanging(&lead, cell);
                }
            }
            Self::Blank => text.blank(),
        }
    }
}

fn parse_blocks(markdown: &str) -> Vec<Block<'_>> {
    let mut blocks = Vec::new();
    let mut titles: Option<Vec<String>> = None;
    let mut lines = markdown.lines();
    while let Some(line) = lines.next() {
        if !line.starts_with('|') {
            titles = None;
        }
        blocks.push(if line.starts_with("```") {
            Block::Code(
                lines
                    .by_ref()
                    .take_while(|line| !line.starts_with("```"))
                    .collect(),
            )
        } else if line.is_empty() {
            Block::Blank
        } else if line.starts_with('#') {
            Block::Heading(line.trim_start_matches(['#', ' ']))
        } else if let Some((mark, item)) = line.split_once(' ')
            && (mark == "-"
                || mark
                    .strip_suffix('.')
                    .is_some_and(|number| number.parse::<u8>().is_ok()))
        {
            Block::Item(mark, item)
        } else if line.starts_with("|---") {
            continue;
        } else if line.starts_with('|') {
            let row = split_cells(line);
            let Some(titles) = &titles else {
                titles = Some(row);
                continue;
            };
            Block::Row(titles.iter().cloned().zip(row).collect())
        } else {
            Block::Paragraph(line)
        });
    }
    blocks
}

/// Returns a line without its markup. A link names its page.
fn plain(line: &str) -> String {
    let mut text = String::new();
    let mut target = String::new();
    // The first character keeps a line such as `1. Install` from being read as a list.
    for event in Parser::new(&format!(". {line}")) {
        match event {
            Event::Text(words) | Event::InlineHtml(words) => text.push_str(&words),
            Event::Code(code) => text.extend(["‘", &code, "’"]),
            Event::Start(Tag::Link { dest_url, .. }) => {
                target = match dest_url.split_once(".md") {
                    _ if dest_url.starts_with('#') => String::new(),
                    Some((page, _)) if !page.contains('/') => {
                        format!(" (see ‘firstlight manual {page}’)")
                    }
                    _ => format!(" ({dest_url})"),
                };
            }
            Event::End(TagEnd::Link) => text.push_str(&target),
            _ => {}
        }
    }
    text.get(2..).unwrap_or_default().to_owned()
}

/// The cells of a table's row. `\\|` is a bar within a cell.
fn split_cells(line: &str) -> Vec<String> {
    let line = line.trim().trim_matches('|').replace("\\|", "\u{0}");
    line.split('|')
        .map(|cell| plain(&cell.trim().replace('\u{0}', "|")))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_page_is_printed_completely() {
        let pages = render(None).unwrap();
        for page in super::pages() {
            assert!(pages.contains(&format!("\n  {} ", page.name)), "{pages}");
            let printed = render(Some(page.name)).unwrap();
            let words = |text: &str| -> Vec<String> {
                text.split(|c: char| !c.is_alphanumeric())
                    .filter(|word| !word.is_empty())
                    .map(str::to_owned)
                    .collect()
            };
            // Three stars are what a record has instead of a password.
            let prose = printed.replace("‘***’", "");
            for markup in ["](", "**", "\n## "] {
                assert!(
                    !prose.contains(markup),
                    "{markup} on the page {}",
                    page.name
                );
            }
            let mut printed = words(&printed).into_iter();
            let fences = |line: &&str| !line.starts_with("```") && !is_header(page.text, line);
            for word in page
                .text
                .lines()
                .filter(fences)
                .flat_map(without_targets)
                .flat_map(words)
            {
                assert!(
                    printed.any(|candidate| candidate == word),
                    "{word} is missing on the page {}",
                    page.name
                );
            }
        }
    }

    fn without_targets(line: &str) -> impl Iterator<Item = &str> {
        let mut parts = line.split("](");
        let first = parts.next();
        first
            .into_iter()
            .chain(parts.filter_map(|part| Some(part.split_once(')')?.1)))
    }

    /// Whether a line has the titles of a table, which are printed with each cell.
    fn is_header(markdown: &str, line: &str) -> bool {
        line.starts_with('|') && markdown.contains(&format!("{line}\n|---"))
    }

    #[test]
    fn a_word_is_found_on_all_pages() {
        let parse = |word: &str| {
            TopicParser
                .parse_ref(&clap::Command::new("manual"), None, OsStr::new(word))
                .unwrap()
        };
        let page = render(Some(&parse("hosts"))).unwrap();
        assert!(page.starts_with("Hosts"), "{page}");
        let passages = render(Some(&parse("Known_Hosts"))).unwrap();
        assert!(passages.contains("== prepare: 2. Test ssh"), "{passages}");
        assert!(passages.contains("== hosts: Over ssh"), "{passages}");
        assert!(
            passages.contains("== security: What is trusted"),
            "{passages}"
        );
        let section = render(Some(&parse("test ssh"))).unwrap();
        assert!(
            section.contains("only if you do not log in as root"),
            "{section}"
        );
        assert_eq!(render(Some(&parse("no-such-word"))), None);
    }
}
