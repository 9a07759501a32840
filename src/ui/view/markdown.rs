//! Shows Markdown. Prose, code, lists, tables and admonitions differ in their marks, and not only in their colours.

use unicode_width::UnicodeWidthStr as _;

use crate::{
    content::model::PageItem,
    drawing::{
        canvas::{GAP, width_with_gaps},
        doc::Doc,
        theme::TextRole,
    },
};
use runbook::markdown::{Block, Span, SpanKind, parse, plain_text};
use text::compose::JoinExt;

/// The admonitions that are warnings.
const WARNINGS: [&str; 8] = [
    "WARNING",
    "CAUTION",
    "DANGER",
    "IMPORTANT",
    "ATTENTION",
    "ERROR",
    "FAILURE",
    "BUG",
];

type Parts = Vec<(TextRole, String)>;

pub fn write(doc: &mut Doc, markdown: &str) {
    Writer {
        doc,
        margins: Vec::new(),
    }
    .blocks(&parse(markdown));
}

struct Writer<'a> {
    doc: &'a mut Doc,
    /// One for each open item or quote.
    margins: Vec<Margin>,
}

struct Margin {
    role: TextRole,
    /// The mark for the next line, if it is not `usual`.
    bullet: Option<String>,
    usual: String,
}

impl Writer<'_> {
    fn blocks(&mut self, blocks: &[Block]) {
        let mut before = None;
        for block in blocks {
            match (before.replace(block), block) {
                (None, _)
                | (Some(Block::Prose(_) | Block::Item { .. }), Block::Item { number: None, .. })
                | (Some(Block::Prose(_)), Block::Code(_)) => {}
                _ if self
                    .margins
                    .iter()
                    .all(|margin| margin.usual.trim().is_empty()) =>
                {
                    self.doc.gap();
                }
                _ => self.line(Vec::new()),
            }
            match block {
                Block::Prose(spans) => self.prose(spans),
                Block::Code(code) => self.code(code),
                Block::Table(rows) => self.table(rows),
                Block::Item { number, blocks, .. } => {
                    let bullet = number
                        .map_or(self.doc.theme.symbol("• ", "- ").to_owned(), |number| {
                            format!("{number}. ")
                        });
                    self.margins.push(Margin {
                        role: TextRole::Strong,
                        usual: " ".repeat(bullet.width()),
                        bullet: Some(bullet),
                    });
                    self.blocks(blocks);
                    self.margins.pop();
                }
                Block::Quote { label, blocks } => {
                    let role = match label.as_deref() {
                        Some(label) if WARNINGS.contains(&label) => TextRole::Bad,
                        Some(_) => TextRole::Strong,
                        None => TextRole::Warn,
                    };
                    self.margins.push(Margin {
                        role,
                        bullet: None,
                        usual: self.doc.theme.symbol("┃ ", "| ").to_owned(),
                    });
                    if role == TextRole::Bad {
                        self.doc.last_warning = Some(self.doc.len());
                    }
                    if let Some(label) = label {
                        self.line(vec![(role, self.doc.theme.clean_line(label))]);
                    }
                    self.blocks(blocks);
                    self.margins.pop();
                }
            }
        }
    }

    /// The marks before the next line. The outer ones are dropped if they would take more than a third of it.
    fn take_marks(&mut self) -> Parts {
        let hidden = self.margins.len() - self.visible_margins().count();
        let marks = self.margins.iter_mut().map(|margin| {
            (
                margin.role,
                margin.bullet.take().unwrap_or_else(|| margin.usual.clone()),
            )
        });
        marks.skip(hidden).collect()
    }

    fn visible_margins(&self) -> impl Iterator<Item = usize> {
        self.margins
            .iter()
            .rev()
            .scan(self.doc.text_width() / 3, |room, margin| {
                *room = room.checked_sub(margin.usual.width())?;
                Some(margin.usual.width())
            })
    }

    fn room(&self) -> usize {
        self.doc.text_width() - self.visible_margins().sum::<usize>()
    }

    fn line(&mut self, parts: Parts) {
        let marks = self.take_marks();
        self.doc.line(true, marks.into_iter().chain(parts));
    }

    /// Code has no marks before it, so that the mouse selects only the code.
    fn code(&mut self, code: &str) {
        let index = self
            .doc
            .items
            .iter()
            .filter(|(.., item)| matches!(item, PageItem::Code(_)))
            .count();
        let marks = self
            .take_marks()
            .into_iter()
            .map(|(_, mark)| mark)
            .joined("");
        let heading = format!(
            "{} code {}",
            self.doc.theme.horizontal_bar().repeat(2),
            index + 1
        );
        self.doc.item(
            PageItem::Code(index),
            TextRole::Dim,
            &marks,
            TextRole::Dim,
            &heading,
        );
        self.doc.code(marks.width(), code);
        self.doc.extend_item();
        self.doc.gap();
    }

    /// Code within a sentence stays on one line. If no line is long enough, it is broken like a block.
    fn prose(&mut self, spans: &[Span]) {
        let (room, theme, mut line) = (self.room(), self.doc.theme, Parts::new());
        for span in spans {
            let role = match span.kind {
                SpanKind::Plain => TextRole::Plain,
                SpanKind::Strong => TextRole::Strong,
                SpanKind::Code => TextRole::Code,
            };
            for raw in span
                .text
                .split_inclusive(|char| role != TextRole::Code && matches!(char, ' ' | '\n'))
            {
                let word = theme.clean_line(raw);
                let (used, needed) = (
                    line.iter().map(|(_, text)| text.width()).sum::<usize>(),
                    word.trim_end().width(),
                );
                if used > 0 && needed > 0 && used + needed > room {
                    self.line(std::mem::take(&mut line));
                }
                if needed <= room {
                    line.extend((needed > 0 || used > 0).then_some((role, word)));
                } else if role == TextRole::Code {
                    self.doc.code(self.visible_margins().sum(), &word);
                } else {
                    for piece in text::wrap(word.trim_end(), room) {
                        self.line(vec![(role, piece)]);
                    }
                }
                if raw.ends_with('\n') {
                    self.line(std::mem::take(&mut line));
                }
            }
        }
        if !line.is_empty() {
            self.line(line);
        }
    }

    fn table(&mut self, rows: &[Vec<Vec<Span>>]) {
        let Some((head, body)) = rows.split_first() else {
            return;
        };
        let theme = self.doc.theme;
        let texts: Vec<Vec<_>> = rows
            .iter()
            .map(|row| {
                row.iter()
                    .map(|cell| theme.clean_line(&plain_text(cell)))
                    .collect()
            })
            .collect();
        let widths: Vec<_> = (0..head.len())
            .map(|at| {
                texts
                    .iter()
                    .filter_map(|row| Some(row.get(at)?.width()))
                    .max()
                    .unwrap_or(0)
            })
            .collect();
        let rule = |width| vec![(TextRole::Dim, theme.horizontal_bar().repeat(width))];
        let width = width_with_gaps(widths.iter().copied());
        if width <= self.room() {
            for (index, row) in texts.iter().enumerate() {
                let cells = row
                    .iter()
                    .zip(&widths)
                    .map(|(cell, width)| cell.clone() + &" ".repeat(width - cell.width() + GAP));
                self.line(vec![(
                    if index == 0 {
                        TextRole::Strong
                    } else {
                        TextRole::Plain
                    },
                    cells.collect(),
                )]);
                if index == 0 {
                    self.line(rule(width));
                }
            }
            return;
        }
        // Narrower columns would break the commands in them, so each cell gets its own line.
        for row in if body.is_empty() { rows } else { body } {
            self.line(rule(self.room() / 2));
            for (name, cell) in head.iter().zip(row) {
                let label = Span {
                    kind: SpanKind::Strong,
                    text: plain_text(name) + ": ",
                };
                self.prose(&[&[label], cell.as_slice()].concat());
            }
        }
    }
}
