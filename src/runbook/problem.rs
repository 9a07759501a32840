//! A problem in a document, with its place.
//!
//! All readers of runbooks and inventories report problems in this form: file, place, path in the document, message
//! and suggestion. A check collects as many problems as it can and reports them together.

use std::{
    fmt::{self, Display, Formatter},
    sync::Arc,
};

/// The smallest similarity (Jaro-Winkler, 0 to 1) at which a known word is suggested. With less, a suggestion would
/// mislead more often than help.
const SIMILARITY_MIN: f64 = 0.8;

/// A position in a file. Lines and columns count from 1, columns in characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FilePosition {
    pub line: usize,
    pub column: usize,
}

/// One part of a [`DocPath`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum PathSegment {
    /// A key of a map.
    Key(Arc<str>),
    /// An index of a list, from 0.
    Index(usize),
}

/// A path in a document, shown as `phases[0].steps[2].title`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct DocPath(pub Vec<PathSegment>);

impl DocPath {
    /// The whole document.
    pub fn root() -> Self {
        Self::default()
    }

    /// This path, then a key.
    #[must_use]
    pub fn key(&self, key: &str) -> Self {
        self.child(PathSegment::Key(key.into()))
    }

    /// This path, then an index.
    #[must_use]
    pub fn index(&self, index: usize) -> Self {
        self.child(PathSegment::Index(index))
    }

    fn child(&self, last: PathSegment) -> Self {
        let mut parts = Vec::with_capacity(self.0.len() + 1);
        parts.extend_from_slice(&self.0);
        parts.push(last);
        Self(parts)
    }

    /// Returns each item of the list at `key`, with its path.
    pub(crate) fn list<T>(&self, key: &str, items: impl IntoIterator<Item = T>) -> Vec<(Self, T)> {
        let (list, items) = (self.key(key), items.into_iter().enumerate());
        items
            .map(|(position, item)| (list.index(position), item))
            .collect()
    }

    /// True if `other` is this path or is below it.
    pub fn contains(&self, other: &Self) -> bool {
        other.0.starts_with(&self.0)
    }
}

impl Display for DocPath {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for (position, segment) in self.0.iter().enumerate() {
            match segment {
                PathSegment::Key(key) if position == 0 => f.write_str(key)?,
                PathSegment::Key(key) => write!(f, ".{key}")?,
                PathSegment::Index(index) => write!(f, "[{index}]")?,
            }
        }
        Ok(())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ProblemSeverity {
    /// The document is refused.
    Error,
    /// The document works, but its author should check this.
    Warning,
}

/// A problem.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    pub severity: ProblemSeverity,
    /// The file's name as the caller gave it.
    pub file: String,
    /// `None` if the document has no source, such as a checked runbook.
    pub position: Option<FilePosition>,
    pub path: DocPath,
    /// The message, which begins in lower case.
    pub message: String,
    /// A suggestion: the word that was probably meant, or what to do.
    pub suggestion: Option<String>,
}

impl Problem {
    /// Creates an error without a suggestion.
    pub(crate) fn new(
        file: &str,
        place: Option<FilePosition>,
        path: &DocPath,
        message: String,
    ) -> Self {
        Self {
            severity: ProblemSeverity::Error,
            file: file.to_owned(),
            position: place,
            path: path.clone(),
            message: super::pasted::show_invisible(message),
            suggestion: None,
        }
    }

    pub(crate) fn with_suggestion(self, suggestion: Option<String>) -> Self {
        Self { suggestion, ..self }
    }
}

impl Display for Problem {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.file)?;
        if let Some(place) = self.position {
            write!(f, ":{}:{}", place.line, place.column)?;
        }
        f.write_str(": ")?;
        if self.severity == ProblemSeverity::Warning {
            f.write_str("warning: ")?;
        }
        if !self.path.0.is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        f.write_str(&self.message)?;
        if let Some(suggestion) = &self.suggestion {
            write!(f, " ({suggestion})")?;
        }
        Ok(())
    }
}

/// All problems of a document, in the order of the file. As an error, it is never empty.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Problems(pub Vec<Problem>);

impl std::error::Error for Problems {}

impl Display for Problems {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let lines: Vec<String> = self.0.iter().map(Problem::to_string).collect();
        f.write_str(&lines.join("\n"))
    }
}

impl Problems {
    /// True if at least one of them refuses the document.
    pub fn has_errors(&self) -> bool {
        self.0
            .iter()
            .any(|problem| problem.severity == ProblemSeverity::Error)
    }

    /// Sorts by position and removes duplicates.
    pub fn sort_and_dedup(&mut self) {
        self.0
            .sort_by(|a, b| (a.position, &a.path).cmp(&(b.position, &b.path)));
        self.0.dedup();
        // The condition of a group is checked with each of its steps.
        self.0.dedup_by(|a, b| {
            a.position.is_some() && a.position == b.position && a.message == b.message
        });
    }
}

/// Returns `did you mean …` with the known word that is most similar to `word`, if one is similar enough.
pub fn did_you_mean<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<String> {
    most_similar(word, known).map(|candidate| format!("did you mean `{candidate}`?"))
}

/// Returns the known word that is most similar to `word`, if one is similar enough.
pub fn most_similar<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let word = word.to_lowercase();
    known
        .into_iter()
        .map(|candidate| {
            (
                strsim::jaro_winkler(&word, &candidate.to_lowercase()),
                candidate,
            )
        })
        .filter(|(similarity, _)| *similarity >= SIMILARITY_MIN)
        .max_by(|a, b| a.0.total_cmp(&b.0))
        .map(|(_, candidate)| candidate)
}

/// Joins words to a list: `a`, `b` or `c`, each in backquotes.
pub fn one_of<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    let quoted: Vec<String> = words.into_iter().map(|word| format!("`{word}`")).collect();
    match quoted.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} or {last}", rest.join(", ")),
        Some((last, _)) => last.clone(),
        None => String::new(),
    }
}
