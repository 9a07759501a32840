//! Converts a typed answer into the form that is recorded.

use runbook::{
    model::{InputKind, NO_LIMIT},
    problem::{did_you_mean, one_of},
};
use text::units::{duration, yes_no};
use text::{clean, phrase};

/// Words that people type if they want no rows.
const NO_ROWS: [&str; 4] = ["none", "nothing", "no", "-"];

/// Converts an answer, so that all texts and conditions see the same value.
///
/// # Errors The problem with the answer, and a correct form. This does not check whether a path or a host exists.
pub fn normalize_answer(kind: &InputKind, text: &str) -> Result<String, String> {
    // An action gets these as they were written.
    let is_value = matches!(
        kind,
        InputKind::Text(_) | InputKind::Path | InputKind::Secret
    );
    let plain = phrase::normalize(text);
    let text = if is_value { text } else { plain.trim() };
    match kind {
        InputKind::Choice(_) | InputKind::YesNoUnsure => match_choice(&kind.choice_values(), text),
        // Always in lower case.
        InputKind::Duration => duration::parse(text).map(|_| text.to_lowercase()),
        InputKind::Limit if text == NO_LIMIT || text.parse::<u64>().is_ok() => Ok(text.to_owned()),
        InputKind::Limit => Err(format!(
            "`{text}` is neither a whole number nor `{NO_LIMIT}`"
        )),
        InputKind::Rows { .. } if NO_ROWS.iter().any(|none| text.eq_ignore_ascii_case(none)) => {
            Ok(String::new())
        }
        InputKind::Text(Some(pattern)) if !text.is_empty() && !pattern.is_match(text)? => {
            Err(format!("`{text}` does not fit {}", pattern.0))
        }
        InputKind::Path if text.contains(clean::is_hidden) => Err(format!(
            "`{}` has an invisible character, perhaps from a web page: type the path again",
            clean::line(text)
        )),
        InputKind::Text(_)
        | InputKind::Pick { .. }
        | InputKind::Rows { .. }
        | InputKind::Path
        | InputKind::Host(_)
        | InputKind::Secret => Ok(text.to_owned()),
    }
}

fn match_choice(offered: &[&str], text: &str) -> Result<String, String> {
    let (lowercase, is_yes) = (text.to_ascii_lowercase(), yes_no::parse(text));
    let mut choices = offered.iter().copied();
    let choice = (choices.clone().find(|choice| *choice == text))
        .or_else(|| {
            choices
                .clone()
                .find(|choice| phrase::is_same(&choice.to_ascii_lowercase(), &lowercase))
        })
        // Templates write `true` for yes.
        .or_else(|| choices.find(|choice| is_yes.is_some() && yes_no::parse(choice) == is_yes));
    choice.map(str::to_owned).ok_or_else(|| {
        let hint = did_you_mean(text, offered.iter().copied()).map(|hint| format!(" ({hint})"));
        format!(
            "`{text}` is not {}{}",
            one_of(offered.iter().copied()),
            hint.unwrap_or_default()
        )
    })
}
