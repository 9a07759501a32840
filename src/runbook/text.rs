//! Texts with placeholders, such as `{{ host.http_port }}`.
//!
//! There are two types: [`Text`] contains values as they are, and [`ShellText`] contains them quoted for a shell. An
//! unquoted value cannot get into a [`ShellText`]. The values come from `session::context`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A text in which `{{ name }}` stands for a value. After rendering it holds the final text.
#[derive(
    Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize, JsonSchema,
)]
#[serde(transparent)]
pub struct Text(pub String);

/// A shell command line in which `{{ name }}` stands for a value quoted for a POSIX shell.
#[derive(
    Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize, JsonSchema,
)]
#[serde(transparent)]
pub struct ShellText(pub String);

/// A text of a kind, for checking or rendering.
#[derive(Debug)]
pub enum TextSlot<'a> {
    /// The value is inserted as it is.
    Plain(&'a mut Text),
    /// The value is inserted as it is, and other users cannot read the text: an environment variable, a header or a
    /// body. It can contain a secret.
    Private(&'a mut Text),
    /// As `Private`, for the address of a request.
    Url(&'a mut Text),
    /// The value is inserted with quotes.
    Shell(&'a mut ShellText),
}

impl TextSlot<'_> {
    /// Returns the author's text before rendering, and the final text after it.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Plain(text) | Self::Private(text) | Self::Url(text) => text.as_str(),
            Self::Shell(text) => text.as_str(),
        }
    }
}

impl Text {
    /// Returns the author's text before rendering, and the final text after it.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub fn has_placeholder(&self) -> bool {
        self.0.contains("{{")
    }
}

impl ShellText {
    /// Returns the author's text before rendering, and the final text after it.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<&str> for Text {
    fn from(text: &str) -> Self {
        Self(text.to_owned())
    }
}

impl From<String> for Text {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl From<&str> for ShellText {
    fn from(text: &str) -> Self {
        Self(text.to_owned())
    }
}

impl std::fmt::Display for Text {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::fmt::Display for ShellText {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}
