//! Inserts values into one text of a kind, so that no value changes the meaning of the author's text around it.

use crate::{
    secret_mark,
    template::{self, Lookup, PlaceholderName, RenderError, TemplatePart},
    text::TextSlot,
};
use text::shell::quote;

pub(crate) fn render(slot: &TextSlot<'_>, lookup: &dyn Lookup) -> Result<String, RenderError> {
    let is_private = matches!(slot, TextSlot::Private(_) | TextSlot::Url(_));
    let mut rendered = String::new();
    let mut parts = template::parse(slot.as_str())?.into_iter().peekable();
    while let Some(part) = parts.next() {
        let piece = match part {
            TemplatePart::Literal(literal) if is_private => secret_mark::escape(&literal),
            TemplatePart::Literal(literal) => literal,
            TemplatePart::Placeholder(name) => {
                let value = template::scalar_value(&name, lookup)?;
                let value = before_suffix(&name, &value, parts.peek(), lookup);
                insert(slot, &rendered, &name, value)?
            }
        };
        rendered = template::within_limit(rendered + &piece)?;
    }
    Ok(rendered)
}

/// `DIRECTORY.old` is a neighbour of the directory, also if the inventory's value ends with a slash.
pub(crate) fn before_suffix<'a>(
    name: &PlaceholderName,
    value: &'a str,
    next: Option<&TemplatePart>,
    lookup: &dyn Lookup,
) -> &'a str {
    if value.ends_with('/')
        && matches!(next, Some(TemplatePart::Literal(text)) if text.starts_with('.'))
        && let ["host", var] = *name.parts()
        && lookup.is_data_directory(var)
    {
        return value.trim_end_matches('/');
    }
    value
}

fn insert(
    slot: &TextSlot<'_>,
    before: &str,
    name: &PlaceholderName,
    value: &str,
) -> Result<String, RenderError> {
    let is_captured = matches!(*name.parts(), ["outputs", ..]);
    let is_secret = match *name.parts() {
        ["secrets", _] => true,
        ["inputs", id] => value == secret_mark::of(id),
        _ => false,
    };
    let name = name.to_string();
    match slot {
        TextSlot::Private(_) | TextSlot::Url(_) if is_secret => Ok(value.to_owned()),
        _ if is_secret => Err(RenderError::ExposedSecret { name }),
        TextSlot::Plain(_) => Ok(value.to_owned()),
        TextSlot::Shell(_) => quote(value).ok_or(RenderError::Nul { name }),
        TextSlot::Private(_) => Ok(secret_mark::escape(value)),
        TextSlot::Url(_)
            if is_captured && is_in_path(before) && matches!(value.trim(), "" | "." | "..") =>
        {
            Err(RenderError::NoPathPart { name })
        }
        TextSlot::Url(_) => Ok(secret_mark::escape(&in_url(before, value))),
    }
}

/// A value at the very beginning is a URL of its own.
fn is_in_path(before: &str) -> bool {
    !before.is_empty() && !before.contains(['?', '#'])
}

/// Returns a value for its place in a URL. It can have slashes and a query, but cannot cut the path off with `#`.
pub fn in_url(before: &str, value: &str) -> String {
    if !is_in_path(before) {
        return value.to_owned();
    }
    let (path, query) = value.split_at(value.find('?').unwrap_or(value.len()));
    path.replace('#', "%23") + query
}
