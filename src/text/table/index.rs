//! An index that makes searches in a table fast. It has the texts in lower case, and for each column the rank of each
//! row's cell. It needs about as much memory as the cells.

use std::{collections::HashMap, ops::Range};

use memchr::memmem::Finder;

use super::{ColumnKind, Filter, FilterTerm, Table, model::piece_range};

/// A set of rows, with one bit for each.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct RowSet {
    words: Vec<u64>,
}

impl RowSet {
    pub(super) fn empty(rows: usize) -> Self {
        Self {
            words: vec![0; rows.div_ceil(64)],
        }
    }

    pub(super) fn all(rows: usize) -> Self {
        let mut set = Self {
            words: vec![u64::MAX; rows.div_ceil(64)],
        };
        if let Some(last) = set.words.last_mut()
            && !rows.is_multiple_of(64)
        {
            *last = (1 << (rows % 64)) - 1;
        }
        set
    }

    pub(super) fn contains(&self, row: usize) -> bool {
        self.words
            .get(row / 64)
            .is_some_and(|word| word >> (row % 64) & 1 == 1)
    }

    pub(super) fn set(&mut self, row: usize, is_member: bool) {
        if let Some(word) = self.words.get_mut(row / 64) {
            let bit = 1 << (row % 64);
            if is_member {
                *word |= bit;
            } else {
                *word &= !bit;
            }
        }
    }

    pub(super) fn count(&self) -> usize {
        self.words
            .iter()
            .map(|word| word.count_ones() as usize)
            .sum()
    }

    /// Returns the number of rows that are in both.
    pub(super) fn count_common(&self, other: &Self) -> usize {
        self.words
            .iter()
            .zip(&other.words)
            .map(|(a, b)| (a & b).count_ones() as usize)
            .sum()
    }

    /// Keeps only the rows that are `inside` the other set, or else those outside it.
    pub(super) fn retain(&mut self, other: &Self, inside: bool) {
        for (word, other) in self.words.iter_mut().zip(&other.words) {
            *word &= if inside { *other } else { !other };
        }
    }

    pub(super) fn union_with(&mut self, other: &Self) {
        for (word, other) in self.words.iter_mut().zip(&other.words) {
            *word |= other;
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = usize> {
        self.words.iter().enumerate().flat_map(|(index, word)| {
            let mut bits = *word;
            std::iter::from_fn(move || {
                let bit = bits.trailing_zeros() as usize;
                bits &= bits.wrapping_sub(1);
                (bit < 64).then_some(index * 64 + bit)
            })
        })
    }
}

#[derive(Debug, Clone, Default)]
struct Ranks {
    /// For each row, the rank of its cell among the values of the column. Rows with the same value have the same rank.
    by_row: Vec<u32>,
    /// For each rank, a row that has it.
    first_row: Vec<u32>,
}

/// The index of a table.
#[derive(Debug, Clone, Default)]
pub struct TableIndex {
    /// For each row, its visible cells and then its key, in lower case, each followed by a line end.
    lowercase: String,
    ends: Vec<u32>,
    /// The number of pieces of a row: its cells, and the key if no column contains it.
    width: usize,
    ranks: Vec<Ranks>,
}

impl TableIndex {
    pub fn new(table: &Table) -> Self {
        let columns = table.columns().len();
        let key_is_cell = (0..columns)
            .any(|column| (0..table.len()).all(|row| table.cell(row, column) == table.key(row)));
        let width = columns + usize::from(!key_is_cell || columns == 0);
        let mut index = Self {
            width,
            ..Self::default()
        };
        index.ends.reserve_exact(width * table.len());
        let mut piece = String::new();
        for row in 0..table.len() {
            for column in 0..width {
                piece.clear();
                if column < columns {
                    table.format_cell_into(row, column, &mut piece);
                } else {
                    piece.push_str(table.key(row));
                }
                index.push_piece(&piece);
            }
        }
        index.ranks = (0..columns)
            .map(|column| index.rank_column(table, column))
            .collect();
        index
    }

    fn push_piece(&mut self, piece: &str) {
        if piece.is_ascii() {
            self.lowercase.extend(piece.bytes().map(|byte| match byte {
                b'\n' => ' ',
                other => char::from(other.to_ascii_lowercase()),
            }));
        } else {
            self.lowercase
                .extend(piece.chars().flat_map(char::to_lowercase).map(|c| match c {
                    '\n' => ' ',
                    other => other,
                }));
        }
        self.lowercase.push('\n');
        self.ends
            .push(u32::try_from(self.lowercase.len()).unwrap_or(u32::MAX));
    }

    fn rank_column(&self, table: &Table, column: usize) -> Ranks {
        let kind = table.kind(column);
        let mut numbers: HashMap<&str, u32> = HashMap::new();
        let mut values: Vec<(&str, u32)> = Vec::new();
        let mut by_row: Vec<u32> = Vec::with_capacity(table.len());
        for row in 0..table.len() {
            let value = if kind == ColumnKind::Text {
                self.piece(row, column)
            } else {
                table.cell(row, column)
            };
            let number = *numbers.entry(value).or_insert_with(|| {
                values.push((value, row as u32));
                values.len() as u32 - 1
            });
            by_row.push(number);
        }
        let mut by_value: Vec<(u32, &str, Option<f64>)> = values
            .iter()
            .enumerate()
            .map(|(id, (value, _))| (id as u32, *value, sort_number(kind, value)))
            .collect();
        by_value.sort_unstable_by(|(_, value_a, first), (_, value_b, second)| {
            let numbers = match (first, second) {
                (Some(first), Some(second)) => first.total_cmp(second),
                _ => first.is_none().cmp(&second.is_none()),
            };
            numbers.then_with(|| value_a.cmp(value_b))
        });
        let mut ranks = vec![0; values.len()];
        let mut first = Vec::with_capacity(values.len());
        for (rank, (id, ..)) in by_value.iter().enumerate() {
            if let (Some(slot), Some((_, row))) =
                (ranks.get_mut(*id as usize), values.get(*id as usize))
            {
                *slot = rank as u32;
                first.push(*row);
            }
        }
        for number in &mut by_row {
            *number = ranks.get(*number as usize).copied().unwrap_or(0);
        }
        Ranks {
            by_row,
            first_row: first,
        }
    }

    /// Returns the rank of a row's cell among the values of its column.
    pub(super) fn rank_of(&self, row: usize, column: usize) -> u32 {
        self.ranks
            .get(column)
            .and_then(|ranks| ranks.by_row.get(row))
            .copied()
            .unwrap_or(0)
    }

    /// Returns, for each value of a column in their order, a row that has it.
    pub(super) fn row_per_value(&self, column: usize) -> &[u32] {
        self.ranks.get(column).map_or(&[], |ranks| &ranks.first_row)
    }

    /// Returns a piece of a row in lower case, without its line end.
    pub(super) fn piece(&self, row: usize, column: usize) -> &str {
        let Range { start, end } = self.piece_range(row, column);
        self.lowercase
            .get(start..end.saturating_sub(1).max(start))
            .unwrap_or_default()
    }

    fn piece_range(&self, row: usize, column: usize) -> Range<usize> {
        piece_range(&self.ends, row * self.width + column)
    }

    fn row_range(&self, row: usize) -> Range<usize> {
        self.piece_range(row, 0).start..self.piece_range(row, self.width.saturating_sub(1)).end
    }

    /// Returns the number of rows.
    pub(super) fn row_count(&self) -> usize {
        self.ends.len().checked_div(self.width).unwrap_or(0)
    }

    /// Returns the candidates that match a filter.
    pub(super) fn matching(&self, filter: &Filter, mut candidates: RowSet) -> RowSet {
        for term in filter.terms() {
            let hits = self.term_hits(term, &candidates);
            candidates.retain(&hits, !term.negated);
        }
        candidates
    }

    fn term_hits(&self, term: &FilterTerm, candidates: &RowSet) -> RowSet {
        let finder = Finder::new(term.text.as_bytes());
        // Searching all rows at once is faster than many short searches, unless few rows are left.
        if !term.exact && candidates.count() > self.row_count() / 8 {
            return self.scan(term, &finder);
        }
        let mut hits = RowSet::empty(self.row_count());
        for row in candidates.iter() {
            let is_match = match term.column {
                Some(column) if term.exact => self.piece(row, column) == term.text,
                Some(column) => finder.find(self.piece(row, column).as_bytes()).is_some(),
                None => {
                    let bytes = self.lowercase.as_bytes().get(self.row_range(row));
                    finder.find(bytes.unwrap_or_default()).is_some()
                }
            };
            if is_match {
                hits.set(row, true);
            }
        }
        hits
    }

    /// Searches all rows at once. After a hit, it continues with the next row.
    fn scan(&self, term: &FilterTerm, finder: &Finder<'_>) -> RowSet {
        let mut hits = RowSet::empty(self.row_count());
        let bytes = self.lowercase.as_bytes();
        let (mut offset, mut row) = (0, 0);
        let mut end = self.row_range(row).end;
        while let Some(hit) = bytes.get(offset..).and_then(|rest| finder.find(rest)) {
            let hit = offset + hit;
            while hit >= end && row < self.row_count() {
                row += 1;
                end = self.row_range(row).end;
            }
            let range = term
                .column
                .map_or(hit..end, |column| self.piece_range(row, column));
            if hit < range.start {
                offset = range.start;
                continue;
            }
            if hit < range.end {
                hits.set(row, true);
            }
            offset = end.max(hit + 1);
        }
        hits
    }
}

/// Returns the number by which a cell is sorted. Other texts come after all numbers.
fn sort_number(kind: ColumnKind, value: &str) -> Option<f64> {
    match kind {
        ColumnKind::Text => None,
        _ => value.trim().parse().ok(),
    }
}
