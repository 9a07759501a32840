//! Placeholders: a text can contain `{{ root.name }}`. There are no filters, no logic and no nesting.
//!
//! `\{{` means two braces. A name has two or more parts with dots between them, each of letters, digits, `_` and `-`.
//! Its value must be a scalar; a list or a map is an error. A text is rendered once. Values are never searched for
//! placeholders, so a value cannot insert any.
//!
//! The texts of a kind get exact values or none: see `slot_values`. All other functions here make texts for people and
//! for conditions.
//!
//! Values come from a [`Lookup`], and `names` checks which names are defined.

use std::fmt::{self, Display, Formatter};

use serde_json::Value;

use super::{
    Mode,
    checker::is_made_of,
    compare,
    kind::Kind,
    markdown,
    model::Condition,
    shell::insert::{self, Unfit},
    slot_values,
    text::{ShellText, Text, TextSlot},
    value::{Found, Withheld},
};
use text::shell::shell_quote;
use text::units::meaning;

/// The longest text after rendering, in bytes. It is longer than any command line can be.
const RENDERED_BYTES_MAX: usize = 256 * 1024;

/// The first parts of names.
pub(crate) const ROOTS: [&str; 9] = [
    "remaining",
    "secrets",
    "cluster",
    "host",
    "hosts",
    "inputs",
    "outputs",
    "service",
    "session",
];
/// The names below `session`.
pub(crate) const SESSION_NAMES: [&str; 18] = [
    "status",
    "restarted",
    "unattended",
    "practice",
    "local_backups",
    "id",
    "operator",
    "current_operator",
    "mode",
    "started",
    "ending",
    "changed",
    "no_way_back",
    "stopped",
    "left_out",
    "back",
    "returned",
    "unread",
];

/// A name such as `outputs.leader.url`, with at least two parts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PlaceholderName(Vec<String>);

impl PlaceholderName {
    pub fn parts(&self) -> Vec<&str> {
        self.0.iter().map(String::as_str).collect()
    }
}

impl Display for PlaceholderName {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join("."))
    }
}

/// A piece of a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TemplatePart {
    /// Characters as they are.
    Literal(String),
    /// A value.
    Placeholder(PlaceholderName),
}

impl TemplatePart {
    pub fn name(&self) -> Option<&PlaceholderName> {
        match self {
            Self::Placeholder(name) => Some(name),
            Self::Literal(_) => None,
        }
    }
}

/// The reason why a text cannot be parsed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TemplateError {
    /// `{{` has no end.
    #[error("`{{{{` has no `}}}}`: write `\\{{{{` for two braces")]
    Unclosed,
    /// The text between the braces is not a name.
    #[error(
        "`{0}` is not a name such as `inputs.backup`: only a name is allowed between the braces. Write `\\{{{{` for two braces that are not a placeholder"
    )]
    NotAName(String),
}

/// Splits a text into its pieces.
pub fn parse(text: &str) -> Result<Vec<TemplatePart>, TemplateError> {
    let mut parts = Vec::new();
    let mut literal = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("{{") {
        if let Some(before) = before.strip_suffix('\\') {
            literal.push_str(before);
            literal.push_str("{{");
            rest = after;
            continue;
        }
        literal.push_str(before);
        let (inside, after) = after.split_once("}}").ok_or(TemplateError::Unclosed)?;
        if !literal.is_empty() {
            parts.push(TemplatePart::Literal(std::mem::take(&mut literal)));
        }
        parts.push(TemplatePart::Placeholder(parse_name(inside)?));
        rest = after;
    }
    literal.push_str(rest);
    if !literal.is_empty() {
        parts.push(TemplatePart::Literal(literal));
    }
    Ok(parts)
}

/// Returns the names in a text, in order.
pub fn names(text: &str) -> Result<Vec<PlaceholderName>, TemplateError> {
    let parts = parse(text)?;
    Ok(parts
        .iter()
        .filter_map(TemplatePart::name)
        .cloned()
        .collect())
}

/// Returns the text between `{{` at the beginning and `}}` at the end.
pub fn between_braces(text: &str) -> Option<&str> {
    Some(text.strip_prefix("{{")?.strip_suffix("}}")?.trim())
}

fn parse_name(inside: &str) -> Result<PlaceholderName, TemplateError> {
    let name = inside.trim();
    let parts =
        split_name(name).ok_or_else(|| TemplateError::NotAName(name.chars().take(60).collect()))?;
    Ok(PlaceholderName(
        parts.into_iter().map(str::to_owned).collect(),
    ))
}

fn split_name(name: &str) -> Option<Vec<&str>> {
    let parts: Vec<&str> = name.split('.').collect();
    // The last three signs are for the questions of a group that goes host by host.
    let is_name = parts.len() >= 2 && parts.iter().all(|part| is_made_of(part, "_-@+:"));
    is_name.then_some(parts)
}

/// The source of values.
pub trait Lookup {
    /// True before the session, when a missing value may still come.
    fn is_forecast(&self) -> bool {
        false
    }

    /// True if a variable of the hosts is the data directory of the runbook's system.
    fn is_data_directory(&self, _var: &str) -> bool {
        false
    }

    /// Returns the value of a name, given by its parts: `cluster.X`, `host.X`, `inputs.ID[.MEMBER]`,
    /// `outputs.REGISTER.MEMBER…`, `session.id`, `session.mode`, `session.started`; in `by_hand`, also
    /// `service.NAME.start` and the others of [`crate::inventory::SERVICE_VERBS`].
    fn get(&self, path: &[&str]) -> Result<Value, LookupError>;
}

/// The reason why a name has no value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum LookupError {
    /// It has no value yet: the input is not answered, or the step is not done or was skipped.
    #[error("has no value yet")]
    NotYet,
    /// There is no such name.
    #[error("is not defined")]
    Undefined,
    /// The command that should print it has run, but did not print it.
    #[error("was not printed by its command")]
    NotPrinted,
    /// In a prediction: it depends on a step that has not really run.
    #[error("is known only during the run")]
    Unforeseen,
}

/// The reason why a text could not be rendered.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RenderError {
    /// The text is malformed. A checked runbook has no such text.
    #[error(transparent)]
    Template(#[from] TemplateError),
    /// A name has no value.
    #[error("`{name}` {why}")]
    NoValue { name: String, why: LookupError },
    /// The value is a list, a map or empty.
    #[error("`{name}` is {what}, not a single value: name one of its members")]
    NotAScalar {
        name: String,
        /// `a list`, `a map`, `empty`.
        what: &'static str,
    },
    /// Two values of different types cannot be compared.
    #[error(
        "`{found}` cannot be compared with `{than}`: only numbers, versions and times can be compared"
    )]
    NotComparable {
        /// The value.
        found: String,
        /// The value to compare it with.
        than: String,
    },
    /// The answer depends on whether two values are decimals or versions.
    #[error(
        "`{found}` and `{than}` have one order as decimal numbers and another as versions: {}",
        compare::disambiguation_advice(than)
    )]
    Ambiguous { found: String, than: String },
    /// Its command would not get the value as it is.
    #[error("the value of `{name}` {why}")]
    Unfit { name: String, why: Unfit },
    #[error("the value of `{name}` {why}")]
    Withheld { name: String, why: Withheld },
    /// Other users could see it in the list of processes, a log or a file.
    #[error("`{name}`: a secret is only allowed in the environment of a command, and in a request")]
    ExposedSecret { name: String },
    /// The request would go to the collection above the meant address.
    #[error(
        "`{name}` is empty, or has a part of only dots, so the URL would name something else: check the answer that it comes from"
    )]
    NoPathPart { name: String },
    /// The result is too long.
    #[error("the text and its values are longer than {RENDERED_BYTES_MAX} bytes")]
    TooLong,
}

impl RenderError {
    /// True if the text can be rendered later, when more values are known.
    pub fn is_not_yet_known(&self) -> bool {
        matches!(
            self,
            Self::NoValue {
                why: LookupError::NotYet,
                ..
            }
        )
    }

    /// True if the value is known, but no action may get it there.
    pub fn is_refused_value(&self) -> bool {
        matches!(
            self,
            Self::Unfit { .. } | Self::Withheld { .. } | Self::NoPathPart { .. } | Self::TooLong
        )
    }

    pub fn is_unforeseen(&self) -> bool {
        matches!(
            self,
            Self::NoValue {
                why: LookupError::Unforeseen,
                ..
            }
        )
    }

    /// True if the value will never be known. A condition with it is neither true nor false.
    pub fn is_never_known(&self) -> bool {
        matches!(
            self,
            Self::NoValue {
                why: LookupError::NotPrinted,
                ..
            } | Self::NotComparable { .. }
                | Self::Ambiguous { .. }
        )
    }
}

/// Inserts the values for a page. Those of the inventory stay as they are.
pub fn render(text: &Text, lookup: &dyn Lookup) -> Result<String, RenderError> {
    render_as(text, lookup, Found::shown)
}

fn render_as(
    text: &Text,
    lookup: &dyn Lookup,
    form: fn(Found) -> String,
) -> Result<String, RenderError> {
    // Conditions are evaluated after every event, and nearly all of their texts are one name.
    match between_braces(text.as_str()).and_then(split_name) {
        Some(path) => within_limit(form(Found::at(&path, lookup)?)),
        None => fill(text.as_str(), lookup, |name| {
            Found::at(&name.parts(), lookup).map(form)
        }),
    }
}

/// Inserts the values as they were written or printed, for a text that an action may get later.
pub fn render_exact(text: &Text, lookup: &dyn Lookup) -> Result<String, RenderError> {
    slot_values::render(&TextSlot::Plain(&mut text.clone()), lookup)
}

/// Inserts the values, each quoted as one word for a POSIX shell.
pub fn render_shell(text: &ShellText, lookup: &dyn Lookup) -> Result<String, RenderError> {
    slot_values::render(&TextSlot::Shell(&mut text.clone()), lookup)
}

/// Inserts the values into every text of a kind. After an error the kind is only partly rendered and must not be used.
pub fn render_kind(kind: &mut Kind, lookup: &dyn Lookup) -> Result<(), RenderError> {
    let mut result = slot_values::check_kind(kind, lookup);
    kind.visit_texts(&mut |slot| {
        if result.is_ok() {
            result = slot_values::render(&slot, lookup).map(|rendered| match slot {
                TextSlot::Plain(text) | TextSlot::Private(text) | TextSlot::Url(text) => {
                    text.0 = rendered;
                }
                TextSlot::Shell(text) => text.0 = rendered,
            });
        }
    });
    result
}

/// Renders a text for display. A name without a value stays as `<name>`. Never run the result.
pub fn render_known(text: &Text, lookup: &dyn Lookup) -> String {
    render_known_with(text, lookup, str::to_owned)
}

/// Each inserted value passes through the function.
pub(crate) fn render_known_with(
    text: &Text,
    lookup: &dyn Lookup,
    insert: fn(&str) -> String,
) -> String {
    fill(text.as_str(), lookup, |name| {
        Ok(insert(&value_or_placeholder(name, lookup)))
    })
    .unwrap_or_else(|_| text.0.clone())
}

/// As [`render_known`], for commands that a person types. A value is quoted if a shell would read it as something
/// else. Text within single quotes is for another shell. A value that is itself a command is not quoted.
pub fn render_commands(text: &Text, lookup: &dyn Lookup) -> String {
    render_commands_with(text, text.as_str(), lookup, str::to_owned)
}

/// `code` is the text without the Markdown around its lines. Each quoted value passes through the function.
pub(crate) fn render_commands_with(
    text: &Text,
    code: &str,
    lookup: &dyn Lookup,
    escape: fn(&str) -> String,
) -> String {
    if !text.has_placeholder() {
        return text.0.clone();
    }
    let typed = markdown::split_at_prompts(code)
        .into_iter()
        .filter_map(|typed| parse(typed).ok());
    let mut holes = typed.flat_map(|parts| insert::holes(&parts));
    let filled = fill_with(text.as_str(), |name, next| {
        let hole = holes.next();
        Ok(escape(&match scalar_value(name, lookup) {
            Ok(value) if name.parts().first() != Some(&"service") => {
                insert::for_people(slot_values::before_suffix(name, &value, next, lookup), hole)
            }
            _ => value_or_placeholder(name, lookup),
        }))
    });
    filled.unwrap_or_else(|_| text.0.clone())
}

/// As [`render_known`], with the values quoted as in the real command.
fn render_known_shell(text: &ShellText, lookup: &dyn Lookup) -> String {
    let filled = fill(text.as_str(), lookup, |name| {
        match scalar_value(name, lookup) {
            Ok(value) => Ok(shell_quote(&value)),
            Err(_) => Ok(value_or_placeholder(name, lookup)),
        }
    });
    filled.unwrap_or_else(|_| text.0.clone())
}

/// Renders every text of a kind for display, as [`render_known`] does.
pub fn render_known_kind(kind: &mut Kind, lookup: &dyn Lookup) {
    kind.visit_texts(&mut |slot| match slot {
        TextSlot::Plain(text) | TextSlot::Private(text) | TextSlot::Url(text) => {
            *text = Text(render_known(text, lookup));
        }
        TextSlot::Shell(text) => *text = ShellText(render_known_shell(text, lookup)),
    });
}

/// As [`render_known_kind`], and marks each text with a value, so that it cannot run.
pub fn render_inexact_kind(kind: &mut Kind, lookup: &dyn Lookup) {
    kind.visit_texts(&mut |slot| match slot {
        TextSlot::Plain(Text(text))
        | TextSlot::Private(Text(text))
        | TextSlot::Url(Text(text))
        | TextSlot::Shell(ShellText(text)) => {
            if names(text).is_ok_and(|names| !names.is_empty()) {
                *text = crate::value::inexact(text);
            }
        }
    });
    render_known_kind(kind, lookup);
}

/// Returns whether a condition is true. An unknown value is an error, unless the other parts decide: one false part
/// decides `all`, one true part decides `any`.
pub fn evaluate(
    condition: &Condition,
    mode: Mode,
    lookup: &dyn Lookup,
) -> Result<bool, RenderError> {
    match condition {
        Condition::Mode(expected) => Ok(*expected == mode),
        Condition::Is { text, values } => {
            let text = render_as(text, lookup, Found::compared)?;
            for value in values {
                if meaning::is_same(&text, &render_as(value, lookup, Found::compared)?) {
                    return Ok(true);
                }
            }
            Ok(false)
        }
        Condition::Compare { text, how, than } => compare::compare_texts(text, *how, than, lookup),
        Condition::Known(text) => {
            if lookup.is_forecast() {
                render(text, lookup)?;
            }
            compare::has_value(text, lookup)
        }
        Condition::All(parts) => evaluate_list(parts, false, mode, lookup),
        Condition::Any(parts) => evaluate_list(parts, true, mode, lookup),
        Condition::Not(part) => evaluate(part, mode, lookup).map(|holds| !holds),
    }
}

fn evaluate_list(
    parts: &[Condition],
    deciding_value: bool,
    mode: Mode,
    lookup: &dyn Lookup,
) -> Result<bool, RenderError> {
    let mut errors = Vec::new();
    for part in parts {
        match evaluate(part, mode, lookup) {
            Ok(value) if value == deciding_value => return Ok(deciding_value),
            Ok(_) => {}
            Err(error) => errors.push(error),
        }
    }
    if deciding_value {
        // A session takes a value of a skipped step as "does not apply". In `any`, that must not hide a part that may
        // be true.
        errors.sort_by_key(RenderError::is_not_yet_known);
    }
    errors.sort_by_key(|error| !error.is_unforeseen());
    errors.into_iter().next().map_or(Ok(!deciding_value), Err)
}

fn fill(
    text: &str,
    lookup: &dyn Lookup,
    mut value: impl FnMut(&PlaceholderName) -> Result<String, RenderError>,
) -> Result<String, RenderError> {
    fill_with(text, |name, next| {
        Ok(slot_values::before_suffix(name, &value(name)?, next, lookup).to_owned())
    })
}

/// The function also gets the part after each placeholder.
fn fill_with(
    text: &str,
    mut value: impl FnMut(&PlaceholderName, Option<&TemplatePart>) -> Result<String, RenderError>,
) -> Result<String, RenderError> {
    if !text.contains('{') {
        return within_limit(text.to_owned());
    }
    let mut rendered = String::with_capacity(text.len());
    let mut parts = parse(text)?.into_iter().peekable();
    while let Some(part) = parts.next() {
        match part {
            TemplatePart::Literal(literal) => rendered.push_str(&literal),
            TemplatePart::Placeholder(name) => rendered += &value(&name, parts.peek())?,
        }
        rendered = within_limit(rendered)?;
    }
    Ok(rendered)
}

pub(crate) fn within_limit(rendered: String) -> Result<String, RenderError> {
    if rendered.len() > RENDERED_BYTES_MAX {
        return Err(RenderError::TooLong);
    }
    Ok(rendered)
}

pub(crate) fn scalar_value(
    name: &PlaceholderName,
    lookup: &dyn Lookup,
) -> Result<String, RenderError> {
    Found::at(&name.parts(), lookup).map(Found::shown)
}

fn value_or_placeholder(name: &PlaceholderName, lookup: &dyn Lookup) -> String {
    scalar_value(name, lookup).unwrap_or_else(|_| format!("<{name}>"))
}
