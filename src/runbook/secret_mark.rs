//! The mark that stands for a secret in a rendered text, until the action runs.
//!
//! Reports and journals show marks, so a value can contain one. It must not become the secret: everything but a secret
//! passes through [`escape`], and [`reveal`] gives it back unchanged.

const BRACKET: &str = "\u{27e6}";
const START: &str = "\u{27e6}secret:";
const END: char = '\u{27e7}';

/// `name` is the id of an input, or `secrets.NAME`.
pub fn of(name: &str) -> String {
    format!("{START}{name}{END}")
}

const RESULT: &str = " in result ";

/// The mark for the original of a result that contains a secret. `placeholder` is only for people.
pub(crate) fn of_result(placeholder: &str, original: &str) -> String {
    of(&format!("{placeholder}{RESULT}{original}"))
}

/// Splits the name in such a mark into the placeholder and the name of the original.
pub fn split_result(name: &str) -> Option<(&str, &str)> {
    name.split_once(RESULT)
}

/// The placeholder and the original of each result that a rendered text needs.
pub fn results(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split(START)
        .skip(1)
        .filter_map(|mark| split_result(mark.split_once(END)?.0))
}

/// Says why an action cannot get such a result.
pub fn describe_lost(placeholder: &str) -> String {
    format!(
        "`{placeholder}` contains a secret, so no record has it, and the resume has lost it. Find its value again, and do this by hand"
    )
}

/// A mark without a name stands for the bracket, so not even two values together can form a mark.
pub(crate) fn escape(text: &str) -> String {
    text.replace(BRACKET, &of(""))
}

/// Replaces each mark. `secret` gets the text so far, and the secret's name.
pub fn reveal<E>(
    text: &str,
    secret: impl Fn(&str, &str) -> Result<String, E>,
) -> Result<String, E> {
    let mut revealed = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, after)) = rest.split_once(START)
        && let Some((name, after)) = after.split_once(END)
    {
        revealed += before;
        if name.is_empty() {
            revealed += BRACKET;
        } else {
            revealed += &secret(&revealed, name)?;
        }
        rest = after;
    }
    Ok(revealed + rest)
}
