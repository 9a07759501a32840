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

/// The beginning of the name of a result that contains a secret.
pub const RESULT: &str = "result.";

/// The mark for the original of such a result.
pub(crate) fn of_result(name: &str) -> String {
    of(&format!("{RESULT}{name}"))
}

/// True if a rendered text needs the original of a result.
pub fn has_result(text: &str) -> bool {
    text.contains(&format!("{START}{RESULT}"))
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
