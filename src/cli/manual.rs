//! `manual`: prints and searches the pages of `assets/manual`. They are in the binary, so that they can be read without
//! a network.

use std::ffi::OsStr;

use clap::{
    Arg,
    builder::{PossibleValue, TypedValueParser},
};
use pulldown_cmark::{Event, Parser, Tag, TagEnd};

use super::{
    help_notes::NOTES,
    manual_pages::{pages, pages_by_reader},
};
use crate::system::Document;
use driver::{exit::Exit, output::print, page::TextPage};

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

pub fn run(topic: Option<&str>, section: Option<&str>) -> anyhow::Result<()> {
    print(&render(topic, section)?)
}

/// Lists the pages, prints a page or one of its sections, or prints the passages that contain a word.
fn render(topic: Option<&str>, section: Option<&str>) -> anyhow::Result<String> {
    let mut text = TextPage::default();
    let Some(topic) = topic else {
        text.paragraph("firstlight manual PAGE prints a page, and PAGE SECTION a part of it. Any other word searches all pages and the help.");
        for (reader, pages) in pages_by_reader() {
            text.blank();
            text.line(reader);
            for page in pages {
                text.hanging(&format!("  {:<17}", page.name), page.about);
            }
        }
        return Ok(text.text().to_owned());
    };
    let name = topic.to_lowercase();
    if let Some(page) = pages().find(|page| page.name == name) {
        print_page(page, section, &mut text)?;
    } else {
        let phrase = section.map_or(name, |second| format!("{topic} {second}").to_lowercase());
        search(Query::Phrase(&phrase), &mut text);
        if text.text().is_empty() {
            search(Query::Words(&phrase), &mut text);
        }
    }
    if text.text().is_empty() {
        let why = "no page of the manual contains this; `firstlight manual` lists the pages";
        return Err(Exit::Usage.error(why));
    }
    Ok(text.text().to_owned())
}

/// What a search looks for, in lower case.
#[derive(Clone, Copy)]
enum Query<'a> {
    Phrase(&'a str),
    /// Each of these words, in any order. "takeover" also finds "take over".
    Words(&'a str),
}

impl Query<'_> {
    fn is_in(self, text: &str) -> bool {
        let text = text.to_lowercase();
        match self {
            Self::Phrase(phrase) => text.contains(phrase),
            Self::Words(wanted) => {
                let words: Vec<_> = text.split(|c: char| !c.is_alphanumeric()).collect();
                wanted.split_whitespace().all(|word| {
                    text.contains(word) || words.windows(2).any(|pair| pair.concat() == word)
                })
            }
        }
    }
}

fn search(query: Query<'_>, text: &mut TextPage) {
    for page in pages() {
        print_passages(page, query, text);
    }
    for note in NOTES {
        print_note_passages(note, query, text);
    }
}

/// Returns the name of a section, as a link has it.
fn anchor(heading: &str) -> String {
    let mut name = heading.to_lowercase();
    name.retain(|letter| letter.is_alphanumeric() || " -_".contains(letter));
    name.replace(' ', "-")
}

/// Prints a page, or one of its sections with the subsections.
fn print_page(page: &Document, section: Option<&str>, text: &mut TextPage) -> anyhow::Result<()> {
    let blocks = parse_blocks(page.text);
    let Some(section) = section else {
        blocks.iter().for_each(|block| block.print(text));
        return Ok(());
    };
    let mut from_heading = blocks.iter().skip_while(
        |block| !matches!(block, Block::Heading(_, title) if anchor(title) == anchor(section)),
    );
    let Some(heading @ Block::Heading(level, _)) = from_heading.next() else {
        let names = blocks.iter().filter_map(|block| match block {
            Block::Heading(2, title) => Some(anchor(title)),
            _ => None,
        });
        let names = names.collect::<Vec<_>>().join(", ");
        return Err(Exit::Usage.error(format!(
            "{} has no section {section}. It has: {names}",
            page.name
        )));
    };
    heading.print(text);
    from_heading
        .take_while(|block| !matches!(block, Block::Heading(next, _) if next <= level))
        .for_each(|block| block.print(text));
    Ok(())
}

/// Prints the paragraphs of a command's help that match.
fn print_note_passages(note: &Document, query: Query<'_>, text: &mut TextPage) {
    for paragraph in note.text.split("\n\n") {
        if !query.is_in(paragraph) {
            continue;
        }
        text.blank();
        text.line(&format!("== firstlight {} --help", note.about));
        for line in paragraph.lines() {
            let words = line.trim_start();
            if words.len() == line.len() {
                text.paragraph(line);
            } else if line.chars().count() <= 80 {
                text.line(line);
            } else {
                text.hanging(&line[..line.len() - words.len()], words);
            }
        }
    }
}

/// Prints the passages of a page that match, below the name of the page and the nearest heading. If that
/// heading matches, prints its whole section.
fn print_passages(page: &Document, query: Query<'_>, text: &mut TextPage) {
    let (mut heading, mut printed) = ("", "");
    for block in parse_blocks(page.text) {
        if let Block::Heading(_, title) = block {
            heading = title;
        }
        if !block.matches(query) && !query.is_in(heading) {
            continue;
        }
        if printed != heading {
            text.blank();
            text.paragraph(&format!("== {}: {}", page.name, plain(heading)));
            printed = heading;
        }
        if !matches!(block, Block::Heading(..)) {
            block.print(text);
        }
    }
}

/// A part of a page that is printed in one way.
enum Block<'a> {
    /// With its level: 1 for the title of the page.
    Heading(usize, &'a str),
    Paragraph(&'a str),
    /// With its dash or its number.
    Item(&'a str, &'a str),
    Code(Vec<&'a str>),
    /// A screen, or a command with its output. Lines above and below keep it apart from the manual's own words.
    Example(Vec<&'a str>),
    /// A row of a table, each cell with the title of its column.
    Row(Vec<(String, String)>),
    Blank,
}

impl Block<'_> {
    fn matches(&self, query: Query<'_>) -> bool {
        let has = |text: &str| query.is_in(text);
        match self {
            Self::Heading(_, text) | Self::Paragraph(text) | Self::Item(_, text) => has(text),
            Self::Code(lines) | Self::Example(lines) => lines.iter().copied().any(has),
            Self::Row(cells) => cells.iter().any(|(_, cell)| has(cell)),
            Self::Blank => false,
        }
    }

    fn print(&self, text: &mut TextPage) {
        match self {
            Self::Heading(_, line) => {
                let line = plain(line);
                text.paragraph(&line);
                text.line(&"─".repeat(line.chars().count()));
            }
            Self::Paragraph(line) => text.paragraph(&plain(line)),
            Self::Item(mark, line) => text.hanging(&format!("{mark} "), &plain(line)),
            Self::Code(lines) => lines.iter().for_each(|line| text.code(line)),
            Self::Example(lines) => {
                text.line(&format!("{:┄<80}", "┄┄ example "));
                lines.iter().for_each(|line| text.code(line));
                text.line(&"┄".repeat(80));
            }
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
        blocks.push(if let Some(language) = line.strip_prefix("```") {
            let code = lines.by_ref().take_while(|line| !line.starts_with("```"));
            match language {
                "text screen" | "console" => Block::Example(code.collect()),
                _ => Block::Code(code.collect()),
            }
        } else if line.is_empty() {
            Block::Blank
        } else if line.starts_with('#') {
            let title = line.trim_start_matches('#');
            Block::Heading(line.len() - title.len(), title.trim_start())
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

/// Returns a line without its markup. A link names its page and its section.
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
                    Some((page, section)) if !page.contains('/') => {
                        format!(
                            " (see ‘firstlight manual {page}{}’)",
                            section.replace('#', " ")
                        )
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
        let pages = render(None, None).unwrap();
        for page in super::pages() {
            assert!(pages.contains(&format!("\n  {} ", page.name)), "{pages}");
            let printed = render(Some(page.name), None).unwrap();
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
        let search = |word| render(Some(&parse(word)), None);
        let passages = search("Known_Hosts").unwrap();
        assert!(
            passages.contains("== setup: Check your cluster"),
            "{passages}"
        );
        let section = search("repair a returned").unwrap();
        assert!(section.contains("firstlight settle s3"), "{section}");
        let help = render(Some("sticky"), Some("bit")).unwrap();
        assert!(
            help.contains("== firstlight sessions --help\nIf all users"),
            "{help}"
        );
        assert!(search("no-such-word").is_err());
    }

    #[test]
    fn words_are_found_in_another_order_or_spelling() {
        let full = render(Some("disk"), Some("full")).unwrap();
        assert!(full.contains("Delete nothing in"), "{full}");
        let taken = render(Some("takeover"), None).unwrap();
        assert!(taken.contains("== outage: Take over"), "{taken}");
    }

    #[test]
    fn a_screen_is_set_apart_from_the_text() {
        let section = render(Some("outage"), Some("resume")).unwrap();
        assert!(
            section.contains("┄\nResumed. ") && section.contains(".\n┄┄┄"),
            "{section}"
        );
    }

    #[test]
    fn a_section_has_its_subsections_and_ends_at_the_next_one() {
        let section = render(Some("problems"), Some("dead-host")).unwrap();
        assert!(
            section.starts_with("Dead host\n") && section.contains("Repair a returned host"),
            "{section}"
        );
        assert!(!section.contains("Wrong inventory"), "{section}");
        let error = render(Some("problems"), Some("dead")).unwrap_err();
        assert!(
            error
                .to_string()
                .contains("It has: dead-host, wrong-inventory"),
            "{error}"
        );
    }
}
