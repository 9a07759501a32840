//! The names and values that an output can have.

use super::Output;
use text::units::meaning;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Shape {
    Any,
    /// Any single value.
    Text,
    OneOf {
        words: Vec<String>,
        or_number: bool,
    },
    List(Box<Self>),
    Map(Vec<(String, Self)>),
}

impl Shape {
    pub const NUMBER: Self = Self::OneOf {
        words: Vec::new(),
        or_number: true,
    };

    pub fn words<'a>(words: impl IntoIterator<Item = &'a str>) -> Self {
        Self::OneOf {
            words: words.into_iter().map(str::to_owned).collect(),
            or_number: false,
        }
    }

    #[must_use]
    pub fn or<'a>(mut self, more: impl IntoIterator<Item = &'a str>) -> Self {
        if let Self::OneOf { words, .. } = &mut self {
            words.extend(more.into_iter().map(str::to_owned));
        }
        self
    }

    pub fn into_members(self) -> Vec<(String, Self)> {
        match self {
            Self::Map(members) => members,
            _ => Vec::new(),
        }
    }

    pub fn member(&self, name: &str) -> Option<&Self> {
        match self {
            Self::Any => Some(self),
            Self::Map(members) => members
                .iter()
                .find(|(own, _)| own == name)
                .map(|(_, shape)| shape),
            _ => None,
        }
    }

    /// The shape of each entry, if this may be a list.
    pub fn entry(&self) -> Option<&Self> {
        match self {
            Self::Any => Some(self),
            Self::List(entry) => Some(entry),
            _ => None,
        }
    }

    /// True if a comparison with this text can be true.
    pub fn allows(&self, value: &str) -> bool {
        match self {
            Self::Any | Self::Text => true,
            Self::OneOf { words, or_number } => {
                *or_number && value.parse::<f64>().is_ok()
                    || words.iter().any(|word| meaning::is_same(word, value))
            }
            Self::List(_) | Self::Map(_) => false,
        }
    }
}

/// All outputs of a kind.
pub struct OutputType {
    pub shape: Shape,
    /// True if a runbook that uses another name at the top level does not load. Everything else is a warning of `lint`.
    pub is_strict: bool,
}

impl OutputType {
    pub const ANY: Self = Self {
        shape: Shape::Any,
        is_strict: false,
    };
    pub const NONE: Self = Self {
        shape: Shape::Map(Vec::new()),
        is_strict: true,
    };

    pub fn of<T: Output>() -> Self {
        Self {
            shape: T::shape(),
            is_strict: true,
        }
    }

    /// For a kind with which a release has loaded any name.
    pub fn lenient<T: Output>() -> Self {
        Self {
            shape: T::shape(),
            is_strict: false,
        }
    }

    /// For outputs that the runbook's author names.
    pub fn named(names: impl IntoIterator<Item: ToString>) -> Self {
        Self {
            shape: Shape::Map(
                names
                    .into_iter()
                    .map(|name| (name.to_string(), Shape::Any))
                    .collect(),
            ),
            is_strict: true,
        }
    }

    /// `None` if a runbook loads with any name.
    pub fn strict_names(self) -> Option<Vec<String>> {
        self.is_strict.then(|| {
            self.shape
                .into_members()
                .into_iter()
                .map(|(name, _)| name)
                .collect()
        })
    }
}
