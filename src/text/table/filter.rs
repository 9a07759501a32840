//! Parses the text of a filter. All its terms must match.

use super::Table;

/// One condition for a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FilterTerm {
    /// The column to search; `None` for every column and the key.
    pub column: Option<usize>,
    /// The text to search for, in lower case, without line ends.
    pub text: String,
    /// True if the cell must be equal to the text, not only contain it. Only with a column.
    pub exact: bool,
    /// True if the text must not be found.
    pub negated: bool,
}

/// The terms, which must all match.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Filter {
    terms: Vec<FilterTerm>,
}

impl Filter {
    /// Parses a filter. Words are separated by spaces, and each is searched for in every column. `column:text`
    /// searches one column, `column=text` finds cells with exactly this text, and `!` before a word finds rows without
    /// it. Quotes keep spaces, and two quotes within them are one. Every text is a valid filter: if no column has the
    /// name, it is an ordinary word.
    pub fn parse(text: &str, table: &Table) -> Self {
        Self {
            terms: split_words(text)
                .iter()
                .filter_map(|word| parse_term(word, table))
                .collect(),
        }
    }

    pub fn terms(&self) -> &[FilterTerm] {
        &self.terms
    }

    /// Returns whether it shows only rows that `previous` also shows.
    pub fn narrows(&self, previous: &Self) -> bool {
        previous
            .terms
            .iter()
            .all(|old| self.terms.iter().any(|new| implies(new, old)))
    }
}

fn implies(new: &FilterTerm, old: &FilterTerm) -> bool {
    if old.negated || old.exact || new.negated {
        return new == old;
    }
    (old.column.is_none() || old.column == new.column) && new.text.contains(&old.text)
}

/// Stands for `""` in a word. The text of a filter contains no control characters.
const EMPTY_QUOTES: char = '\0';

fn split_words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = String::new();
    let mut quoted_from = None;
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            // Two quotes within quotes are one.
            '"' if quoted_from.is_some() && chars.next_if_eq(&'"').is_some() => word.push('"'),
            '"' => match quoted_from.take() {
                None => quoted_from = Some(word.len()),
                Some(from) if from == word.len() => word.push(EMPTY_QUOTES),
                Some(_) => {}
            },
            blank if blank.is_whitespace() && quoted_from.is_none() => {
                words.push(std::mem::take(&mut word));
            }
            other => word.push(if other.is_control() { ' ' } else { other }),
        }
    }
    words.push(word);
    words.retain(|word| !word.is_empty());
    words
}

fn parse_term(word: &str, table: &Table) -> Option<FilterTerm> {
    let (not, word) = match word.strip_prefix('!') {
        Some(rest) => (true, rest),
        None => (false, word),
    };
    let in_column = word.find([':', '=']).and_then(|at| {
        let column = table.column_index(word.get(..at)?)?;
        Some((Some(column), word.get(at..=at)? == "=", word.get(at + 1..)?))
    });
    let (column, exact, text) = in_column.unwrap_or((None, false, word));
    // `column=""` finds empty cells. An incomplete term hides no rows.
    let text = text.replace(EMPTY_QUOTES, "");
    if text.is_empty() && !(exact && word.ends_with(EMPTY_QUOTES)) {
        return None;
    }
    Some(FilterTerm {
        column,
        text: text.to_lowercase(),
        exact,
        negated: not,
    })
}
