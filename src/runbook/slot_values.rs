//! Inserts values into one text of a kind. Each arrives as it was written, and none changes the meaning of the author's
//! text around it. Otherwise the text is refused.

use crate::{
    kind::{Command, Kind},
    secret_mark,
    shell::{
        self, Hole, Needs, Source,
        insert::{self, Unfit},
    },
    template::{self, Lookup, PlaceholderName, RenderError, TemplatePart},
    text::{ShellText, Text, TextSlot},
    value::{Exact, Found, Withheld},
};

/// The limit of Linux, with room for the name of a variable.
const ARGUMENT_BYTES_MAX: usize = 128 * 1024 - 256;

pub(crate) fn render(slot: &TextSlot<'_>, lookup: &dyn Lookup) -> Result<String, RenderError> {
    render_parts(slot, template::parse(slot.as_str())?, lookup)
}

/// A block differs from a `shell` line only in that it is not checked when it is loaded.
pub(crate) fn render_block(
    parts: Vec<TemplatePart>,
    lookup: &dyn Lookup,
) -> Result<String, RenderError> {
    let source = Source::new(&parts);
    let first = parts
        .iter()
        .find_map(TemplatePart::name)
        .map(ToString::to_string);
    let rendered = render_parts(&TextSlot::Shell(&mut ShellText::default()), parts, lookup)?;
    // Even a plain word can end a here-document.
    match first {
        Some(name) if source.scan().commands.len() != shell::scan(&rendered).commands.len() => {
            Err(RenderError::Unfit {
                name,
                why: Unfit::Enclosed("in a here-document"),
            })
        }
        _ => Ok(rendered),
    }
}

fn render_parts(
    slot: &TextSlot<'_>,
    parts: Vec<TemplatePart>,
    lookup: &dyn Lookup,
) -> Result<String, RenderError> {
    let is_private = matches!(slot, TextSlot::Private(_) | TextSlot::Url(_));
    let is_scanned =
        matches!(slot, TextSlot::Shell(_)) && parts.iter().any(|part| part.name().is_some());
    let mut holes = if is_scanned {
        insert::holes(&parts)
    } else {
        Vec::new()
    }
    .into_iter();
    let (mut rendered, mut parts) = (String::new(), parts.into_iter().peekable());
    while let Some(part) = parts.next() {
        let piece = match part {
            TemplatePart::Literal(literal) if is_private => secret_mark::escape(&literal),
            TemplatePart::Literal(literal) => literal,
            TemplatePart::Placeholder(name) => match Found::at(&name.parts(), lookup)?.exact() {
                Ok(value) => insert(
                    slot,
                    (&rendered, parts.peek()),
                    &name,
                    value,
                    holes.next(),
                    lookup,
                )?,
                Err(Withheld::Secret { original }) if is_private && !original.is_empty() => {
                    secret_mark::of_result(&name.to_string(), &original)
                }
                Err(why) => {
                    return Err(RenderError::Withheld {
                        name: name.to_string(),
                        why,
                    });
                }
            },
        };
        rendered = template::within_limit(rendered + &piece)?;
    }
    Ok(rendered)
}

/// Checks each value for what its kind does with it, so that the kind cannot fail after an earlier one has made a change.
pub(crate) fn check_kind(kind: &Kind, lookup: &dyn Lookup) -> Result<(), RenderError> {
    for text in kind.one_line_texts() {
        for name in template::names(&text)? {
            let is_broken =
                |value: &str| value.contains(|char: char| char.is_ascii_control() && char != '\t');
            check(&name, lookup, |value| {
                if is_broken(value) {
                    Err(Unfit::NotOneLine)
                } else {
                    Ok(())
                }
            })?;
        }
    }
    kind.get()
        .map_or(Ok(()), |command| check_command(command, lookup))
}

fn check(
    name: &PlaceholderName,
    lookup: &dyn Lookup,
    test: impl FnOnce(&str) -> Result<(), Unfit>,
) -> Result<(), RenderError> {
    let found = Found::at(&name.parts(), lookup)?;
    let unfit = found
        .exact()
        .ok()
        .and_then(|value| test(value.as_str()).err());
    unfit.map_or(Ok(()), |why| {
        Err(RenderError::Unfit {
            name: name.to_string(),
            why,
        })
    })
}

/// A command can pass a value on: to another shell in its `argv`, or to arithmetic in its `env`.
fn check_command(command: &Command, lookup: &dyn Lookup) -> Result<(), RenderError> {
    for text in command
        .all_texts()
        .chain(command.cwd.iter().map(Text::as_str))
    {
        let mut bytes = text.len();
        for name in template::names(text)? {
            check(&name, lookup, |value| {
                // A quote takes up to five bytes in a shell line.
                bytes += value.len() + 4 * value.matches('\'').count();
                match bytes {
                    _ if value.contains('\0') => Err(Unfit::Nul),
                    ..ARGUMENT_BYTES_MAX => Ok(()),
                    _ => Err(Unfit::TooLong),
                }
            })?;
        }
    }
    let words: Vec<&str> = command.argv.iter().map(Text::as_str).collect();
    let read_again = words
        .get(shell::words_read_again(&words))
        .unwrap_or_default();
    let parts = template::parse(&read_again.join(" "))?;
    if parts.iter().any(|part| part.name().is_some()) {
        for (name, hole) in parts
            .iter()
            .filter_map(TemplatePart::name)
            .zip(insert::holes(&parts))
        {
            check(name, lookup, |value| insert::check_unquoted(value, hole))?;
        }
    }
    if let Some(line) = command.shell.as_ref().filter(|_| !command.env.is_empty()) {
        let source = Source::new(&template::parse(line.as_str())?);
        let evaluated = source.scan().evaluated;
        for text in evaluated.iter().filter_map(|name| command.env.get(name)) {
            for name in template::names(text.as_str())? {
                check(&name, lookup, |value| insert::check(value, Needs::Number))?;
            }
        }
    }
    Ok(())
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
    (before, next): (&str, Option<&TemplatePart>),
    name: &PlaceholderName,
    value: Exact<'_>,
    hole: Option<Hole>,
    lookup: &dyn Lookup,
) -> Result<String, RenderError> {
    let value = before_suffix(name, value.as_str(), next, lookup);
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
        _ if let Some(hole) = hole => {
            insert::exact(value, hole).map_err(|why| RenderError::Unfit { name, why })
        }
        TextSlot::Plain(_) | TextSlot::Shell(_) => Ok(value.to_owned()),
        TextSlot::Private(_) => Ok(secret_mark::escape(value)),
        TextSlot::Url(_) if is_captured && is_in_path(before) && names_other_path(value) => {
            Err(RenderError::NoPathPart { name })
        }
        TextSlot::Url(_) => Ok(secret_mark::escape(&in_url(before, value))),
    }
}

/// A parser of URLs removes `.` and `..` from a path, also if they are encoded.
fn names_other_path(value: &str) -> bool {
    let path = value
        .split('?')
        .next()
        .unwrap_or_default()
        .to_ascii_lowercase()
        .replace("%2e", ".");
    value.trim().is_empty()
        || path
            .split('/')
            .any(|part| matches!(part.trim(), "." | ".."))
}

/// A value at the very beginning is a URL of its own.
fn is_in_path(before: &str) -> bool {
    !before.is_empty() && !before.contains(['?', '#'])
}

/// Returns a value for its place in a URL. It can have slashes and a query, but cannot cut the path off with `#`. Spaces,
/// control characters and backslashes are encoded. In the value of a parameter, so are `&` and `+`.
pub fn in_url(before: &str, value: &str) -> String {
    if before.is_empty() {
        return value.to_owned();
    }
    let path_end = if is_in_path(before) {
        value.find('?').unwrap_or(value.len())
    } else {
        0
    };
    let is_parameter = before
        .rsplit_once(['?', '&'])
        .is_some_and(|(_, last)| last.contains('='))
        && before.contains('?');
    let encoded = value.char_indices().map(|(at, char)| match char {
        '#' if at < path_end => "%23".to_owned(),
        '#' if before.contains('?') => "%23".to_owned(),
        '&' | '+' if is_parameter => format!("%{:02X}", u32::from(char)),
        '\0'..=' ' | '\\' => format!("%{:02X}", u32::from(char)),
        _ => char.to_string(),
    });
    encoded.collect()
}
