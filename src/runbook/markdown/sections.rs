//! Cuts a page at its headings, and a section at its numbered items. The pieces stay Markdown as their author wrote it.

use std::{collections::BTreeMap, sync::LazyLock};

use pulldown_cmark::{Event, HeadingLevel, Tag};

use super::{Block, code_blocks, parse, parser, plain_text};

/// Of a longer text above a list, later items repeat only the last paragraph and the admonitions.
const REPEATED_BYTES_MAX: usize = 400;

/// With more text above a list, an item would not be on the first screen of its step.
const ABOVE_ITEM_LINES_MAX: usize = 9;

pub(super) struct Section {
    /// `None` for the text above the first heading.
    pub level: Option<HeadingLevel>,
    pub heading: String,
    pieces: Vec<Piece>,
}

#[derive(Clone)]
struct Piece {
    kind: PieceKind,
    source: String,
    /// The definitions of its links and footnotes, which can stand anywhere on the page.
    definitions: String,
    has_code: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum PieceKind {
    Heading(HeadingLevel),
    Paragraph,
    Quote,
    /// An item of a numbered list, with its number as a reader sees it.
    Numbered(u64),
    Other,
}

pub(super) fn sections(page: &str) -> Vec<Section> {
    let mut sections = vec![Section {
        level: None,
        heading: String::new(),
        pieces: Vec::new(),
    }];
    for mut piece in pieces(page) {
        let blocks = parse(&piece.source);
        piece.has_code = code_blocks(&blocks).next().is_some();
        let (level, text) = match (piece.kind, blocks.first()) {
            (_, None) => continue,
            (PieceKind::Heading(level), Some(Block::Prose(spans))) => (level, plain_text(spans)),
            (PieceKind::Heading(level), Some(Block::Code(text))) => (level, text.clone()),
            _ => {
                if let Some(section) = sections.last_mut() {
                    section.pieces.push(piece);
                }
                continue;
            }
        };
        let without_anchor = text
            .rsplit_once(" {#")
            .filter(|_| text.ends_with('}'))
            .map_or(&*text, |(before, _)| before);
        sections.push(Section {
            level: Some(level),
            heading: without_anchor.to_owned(),
            pieces: Vec::new(),
        });
    }
    sections
}

fn pieces(page: &str) -> Vec<Piece> {
    let (mut pieces, mut depth, mut next_number) = (Vec::<Piece>::new(), 0, None);
    let footnotes = footnotes(page);
    for (event, range) in parser(page).into_offset_iter() {
        if let Event::FootnoteReference(name) = &event
            && let (Some(text), Some(last)) =
                (footnotes.get(&name.to_lowercase()), pieces.last_mut())
        {
            last.definitions.extend(["\n\n", text]);
        }
        let Event::Start(tag) = event else {
            depth -= usize::from(matches!(event, Event::End(_)));
            continue;
        };
        depth += 1;
        let source = || {
            // The indentation of the first line matters.
            let start = page
                .get(..range.start)
                .and_then(|before| before.rfind('\n'))
                .map_or(0, |at| at + 1);
            page.get(start..range.end)
                .unwrap_or_default()
                .trim_end()
                .to_owned()
        };
        next_number = next_number.filter(|_| depth > 1);
        let kind = match (depth, tag) {
            (1, Tag::Heading { level, .. }) => PieceKind::Heading(level),
            (1, Tag::Paragraph) if source().lines().all(is_markup) => continue,
            (1, Tag::Paragraph) => PieceKind::Paragraph,
            (1, Tag::BlockQuote(_)) => PieceKind::Quote,
            (1, Tag::List(first @ Some(_))) if !is_table_of_contents(&source()) => {
                next_number = first;
                continue;
            }
            (1, _) => PieceKind::Other,
            (2, Tag::Item) if let Some(number) = next_number => {
                next_number = Some(number + 1);
                PieceKind::Numbered(number)
            }
            (_, Tag::Link { id, dest_url, .. } | Tag::Image { id, dest_url, .. })
                if !id.is_empty()
                    && let Some(last) = pieces.last_mut() =>
            {
                last.definitions
                    .extend(["\n\n[", &id, "]: <", &dest_url, ">"]);
                continue;
            }
            _ => continue,
        };
        let source = match kind {
            PieceKind::Numbered(number) => renumbered(&source(), number),
            _ => source(),
        };
        pieces.push(Piece {
            kind,
            source,
            definitions: String::new(),
            has_code: false,
        });
    }
    pieces
}

fn footnotes(page: &str) -> BTreeMap<String, &str> {
    parser(page)
        .into_offset_iter()
        .filter_map(|(event, range)| match event {
            Event::Start(Tag::FootnoteDefinition(name)) => {
                Some((name.to_lowercase(), page.get(range)?.trim_end()))
            }
            _ => None,
        })
        .collect()
}

/// True for a line that only a site generator needs.
fn is_markup(line: &str) -> bool {
    let tag = line
        .trim_start_matches(['{', '<', '%', '/', ' '])
        .trim_start_matches("end");
    line.starts_with("import ") && line.contains("@theme/")
        || line.starts_with('{') && tag.starts_with("tabs")
}

fn is_table_of_contents(list: &str) -> bool {
    let mut items = list.lines().filter_map(|line| line.trim().split_once(' '));
    items.all(|(_, text)| {
        text.trim_start().starts_with('[') && text.contains("](#") && text.ends_with(')')
    })
}

/// Authors write `1.` before every item, and refer to "step 3". A number of another width would change what belongs to
/// the item; the step's title has it anyway.
fn renumbered(item: &str, number: u64) -> String {
    let written = item
        .trim_start()
        .split(['.', ')'])
        .next()
        .unwrap_or_default();
    let number = number.to_string();
    if written.len() == number.len() {
        item.replacen(written, &number, 1)
    } else {
        item.to_owned()
    }
}

impl Piece {
    fn is_numbered(&self) -> bool {
        matches!(self.kind, PieceKind::Numbered(_))
    }

    /// True for an admonition, and for a paragraph that begins in bold and introduces nothing.
    fn stands_out(&self) -> bool {
        self.kind == PieceKind::Quote
            || self.is_sentence()
                && self.source.starts_with("**")
                && !self.source.trim_end_matches('*').ends_with(':')
    }

    /// The name and the contents of a tab.
    fn as_tab(&self) -> Option<(&str, Vec<Self>)> {
        let (name, quoted) = self
            .source
            .trim_start()
            .strip_prefix("> [!TAB] ")?
            .split_once('\n')?;
        let lines = quoted
            .lines()
            .map(|line| line.trim_start().get(2..).unwrap_or_default());
        let mut inner = pieces(&(lines.collect::<Vec<_>>().join("\n") + &self.definitions));
        for piece in &mut inner {
            piece.has_code = code_blocks(&parse(&piece.source)).next().is_some();
        }
        Some((name, inner))
    }

    fn is_warning(&self) -> bool {
        self.stands_out()
            && !["> [!NOTE", "> [!TIP", "> [!INFO"]
                .iter()
                .any(|start| self.source.starts_with(start))
    }

    fn is_sentence(&self) -> bool {
        self.kind == PieceKind::Paragraph && !self.has_code
    }
}

/// The Markdown of one step.
pub(super) struct Part {
    pub source: String,
    pub is_numbered: bool,
}

impl Part {
    fn new<'a>(pieces: impl IntoIterator<Item = &'a Piece>) -> Self {
        let pieces = Vec::from_iter(pieces);
        let mut source = pieces
            .iter()
            .map(|piece| piece.source.as_str())
            .collect::<Vec<_>>()
            .join("\n\n");
        source.extend(pieces.iter().map(|piece| piece.definitions.as_str()));
        Self {
            source,
            is_numbered: pieces.iter().any(|piece| piece.is_numbered()),
        }
    }
}

impl Section {
    pub fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }

    /// Keeps what a reader knows on the way to a subsection: the text before the first command, and all admonitions.
    /// Returns whether it had commands.
    pub fn keep_only_text(&mut self) -> bool {
        let mut has_begun = false;
        self.pieces.retain(|piece| {
            has_begun |= piece.has_code || piece.is_numbered();
            !has_begun || piece.stands_out()
        });
        has_begun
    }

    /// The parts that can be skipped by themselves, each with its names below the section's: tabs and numbered lists.
    pub fn alternatives(&self) -> Vec<(Vec<String>, Vec<Part>)> {
        let is_text = |piece: &Piece| piece.as_tab().is_none();
        // A warning outside the tabs applies to each of them.
        let warnings = self
            .pieces
            .iter()
            .filter(|piece| is_text(piece) && piece.stands_out());
        let mut all = Vec::new();
        let mut add = |name: Option<&str>, condition: &str, pieces: &[Piece]| {
            let (listed, after) =
                pieces.split_at(start_of_later_commands(pieces).unwrap_or(pieces.len()));
            let later_warnings = after.iter().filter(|piece| piece.stands_out());
            let lists = Self::lists(
                &listed
                    .iter()
                    .chain(later_warnings)
                    .cloned()
                    .collect::<Vec<_>>(),
            );
            let are_several = lists.len() > 1 || !after.is_empty();
            let lists = (1..)
                .zip(lists)
                .map(|(number, parts)| (are_several.then(|| format!("List {number}")), parts));
            let earlier_warnings = listed.iter().filter(|piece| piece.is_warning());
            let after = after.first().map(|_| {
                (
                    Some("After the list".to_owned()),
                    vec![Part::new(after.iter().chain(earlier_warnings))],
                )
            });
            for (inner, mut parts) in lists.chain(after) {
                for part in &mut parts {
                    part.source.insert_str(0, condition);
                }
                all.push((
                    name.map(str::to_owned).into_iter().chain(inner).collect(),
                    parts,
                ));
            }
        };
        if self.pieces.iter().all(is_text) {
            add(None, "", &self.pieces);
            return all;
        }
        for (index, run) in self
            .pieces
            .chunk_by(|one, next| is_text(one) && is_text(next))
            .enumerate()
        {
            match run.first().and_then(Piece::as_tab) {
                Some((name, mut inner)) => {
                    inner.extend(warnings.clone().cloned());
                    add(Some(name), &format!("**Only for {name}:**\n\n"), &inner);
                }
                None => add((index > 0).then_some("After the tabs"), "", run),
            }
        }
        all
    }

    /// For each numbered list, a part for each item, with everything up to the next one. Or else one part.
    fn lists(whole: &[Piece]) -> Vec<Vec<Part>> {
        let (lead, rest) = whole.split_at(
            whole
                .iter()
                .take_while(|piece| !piece.is_numbered())
                .count(),
        );
        let items: Vec<_> = rest.chunk_by(|_, next| !next.is_numbered()).collect();
        if items.len() < 2 {
            return vec![vec![Part::new(whole)]];
        }
        let (mut all, mut above) = (Vec::new(), lead);
        let mut lists = items
            .chunk_by(|item, next| !begins_another_list(item, next))
            .peekable();
        while let Some(list) = lists.next() {
            let Some([_, below @ ..]) = list.last() else {
                continue;
            };
            // A warning below a list can be about any of its items.
            let warnings = below
                .iter()
                .take_while(|piece| {
                    lists.peek().is_none() || piece.stands_out() || !piece.is_sentence()
                })
                .filter(|piece| piece.stands_out())
                .collect::<Vec<_>>();
            let mut parts = Vec::new();
            for (position, item) in (1..).zip(list) {
                let is_first = all.is_empty() && position == 1;
                let mut pieces = if is_first {
                    lead.iter().collect()
                } else {
                    introduction(above)
                };
                // Commands above the list come before its first item, so they get a step of their own.
                if is_first
                    && hides_item(&pieces)
                    && lead
                        .iter()
                        .any(|piece| piece.has_code && !piece.stands_out())
                {
                    parts.push(Part::new(std::mem::replace(
                        &mut pieces,
                        introduction(above),
                    )));
                }
                let notes = take_notes(&mut pieces);
                pieces.extend(*item);
                if position < list.len() {
                    pieces.extend(&warnings);
                } else if lists.peek().is_some() {
                    pieces.pop_if(|last| only_introduces(last));
                }
                if !notes.is_empty() {
                    pieces.extend([&*ABOVE_THE_LIST].into_iter().chain(notes));
                }
                parts.push(Part::new(pieces));
            }
            all.push(parts);
            above = below;
        }
        all
    }
}

static ABOVE_THE_LIST: LazyLock<Piece> = LazyLock::new(|| Piece {
    kind: PieceKind::Paragraph,
    source: "**The page says this above the list:**".to_owned(),
    definitions: String::new(),
    has_code: false,
});

/// Finds a sentence with commands below the last list. The list's condition may not apply to them, as after “Otherwise”.
fn start_of_later_commands(pieces: &[Piece]) -> Option<usize> {
    let first = pieces
        .iter()
        .position(Piece::is_numbered)
        .filter(|first| *first > 0)?;
    let last = pieces
        .iter()
        .rposition(Piece::is_numbered)
        .filter(|last| *last > first)?;
    let mut below = pieces.get(last..)?.windows(2);
    Some(last + below.position(|pair| matches!(pair, [text, code] if text.is_sentence() && !text.stands_out() && code.has_code && !code.stands_out()))?)
}

fn hides_item(above: &[&Piece]) -> bool {
    let lines = above.iter().flat_map(|piece| piece.source.lines());
    lines.map(|line| line.len().div_ceil(76)).sum::<usize>() + above.len() > ABOVE_ITEM_LINES_MAX
}

/// Of a long text above an item, the list's condition stays: the last plain paragraph. So do the warnings that fit.
/// Returns the rest, warnings first.
fn take_notes<'a>(above: &mut Vec<&'a Piece>) -> Vec<&'a Piece> {
    if !hides_item(above) {
        return Vec::new();
    }
    let mut notes = std::mem::take(above);
    if let Some(at) = notes
        .iter()
        .rposition(|piece| piece.is_sentence() && !piece.stands_out())
    {
        // It may lead to code or to a list of symptoms.
        let end = at
            + notes
                .iter()
                .skip(at)
                .take_while(|piece| !piece.stands_out())
                .count();
        above.extend(notes.drain(at..end));
    }
    notes.sort_by_key(|note| !note.is_warning());
    let mut kept = 0;
    while let Some(warning) = notes.first().filter(|note| note.is_warning())
        && !hides_item(&[&above[..], &[*warning]].concat())
    {
        above.insert(kept, notes.remove(0));
        kept += 1;
    }
    notes
}

/// True for one sentence that ends with a colon. It says nothing about the command above it.
fn only_introduces(piece: &Piece) -> bool {
    piece.is_sentence() && piece.source.ends_with(':') && !piece.source.contains(['.', '!'])
}

/// Code that is not indented ends a list for Markdown, but not for its reader.
fn begins_another_list(item: &[Piece], next: &[Piece]) -> bool {
    let is_first = |item: &[Piece]| {
        item.first()
            .is_some_and(|piece| matches!(piece.kind, PieceKind::Numbered(0 | 1)))
    };
    let ends_with_colon = item
        .last()
        .is_some_and(|last| last.is_sentence() && last.source.trim_end_matches('*').ends_with(':'));
    is_first(next) && (ends_with_colon || !is_first(item) && item.iter().any(Piece::is_sentence))
}

/// The text above a list that each item repeats. It has code only if the last sentence leads to that code.
fn introduction(above: &[Piece]) -> Vec<&Piece> {
    let (earlier, last) = above.split_at(
        above
            .iter()
            .rposition(Piece::is_sentence)
            .unwrap_or(above.len()),
    );
    let is_short = earlier.iter().all(|piece| !piece.has_code)
        && earlier
            .iter()
            .map(|piece| piece.source.len())
            .sum::<usize>()
            <= REPEATED_BYTES_MAX;
    earlier
        .iter()
        .filter(|piece| is_short || piece.stands_out())
        .chain(last)
        .collect()
}
