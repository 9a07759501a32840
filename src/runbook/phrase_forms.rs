//! The forms that a step's phrase can have, while some of its values are still unknown.

use regex_lite::{Regex, escape};

use crate::{
    model::{Confirm, InputKind, Runbook, Step},
    output::Shape,
    template::{self, Lookup, PlaceholderName, TemplatePart},
    text::Text,
};
use text::{compose::JoinExt as _, phrase};

/// Stands for the digits in a form of [`Shape::Count`].
pub const DIGITS: &str = "N";
const SPACE: &str = r"\s+";
const ANYTHING: &str = ".*";

impl Runbook {
    /// False if the step will certainly refuse this phrase. An unknown value can match anything. With `counted`, a count
    /// has to begin with one of those forms.
    pub fn phrase_may_fit(
        &self,
        step: &Step,
        typed: &str,
        known: &dyn Lookup,
        counted: Option<&[String]>,
    ) -> bool {
        let Confirm::Phrase(own) = &step.confirm else {
            return true;
        };
        let wider = step.wider_phrases.iter().map(|wider| &wider.phrase);
        let mut accepted = [own].into_iter().chain(&step.former_phrase).chain(wider);
        let is_possible = |form: &str| {
            counted.is_none_or(|counted| counted.iter().any(|start| form.starts_with(start)))
        };
        let any_form = |forms: &[&str]| {
            // A session puts `unknown` in the place of an output that it lacks.
            let forms = forms.iter().copied().chain(["unknown"]);
            let patterns = forms
                .filter(|form| is_possible(form))
                .map(|form| words_pattern(form).replace(DIGITS, r"\d+"));
            format!("(?:{})", patterns.joined("|"))
        };
        accepted.any(|text| self.matches(text, typed, known, any_form))
            || is_possible(DIGITS) && !self.spelled_out(step, typed, known).is_empty()
    }

    /// Returns the full forms of a phrase that ends with a bare number: `kill 1 tasks` and `kill 1 task` for `kill 1`.
    pub fn spelled_out(&self, step: &Step, typed: &str, known: &dyn Lookup) -> Vec<String> {
        let Confirm::Phrase(own) = &step.confirm else {
            return Vec::new();
        };
        let Some(TemplatePart::Placeholder(last)) =
            template::parse(&own.0).unwrap_or_default().pop()
        else {
            return Vec::new();
        };
        let forms = self.count_forms(&last).unwrap_or_default();
        if !self.matches(own, typed, known, |_| r"\d+".to_owned()) {
            return Vec::new();
        }
        let units = forms.iter().filter_map(|form| form.strip_prefix(DIGITS));
        units
            .map(|unit| format!("{}{unit}", typed.trim_end()))
            .collect()
    }

    /// Shows a phrase with an unknown count in its usual form, as in `kill N tasks`.
    pub fn shown_phrase(&self, text: &Text, known: &dyn Lookup) -> String {
        self.phrase_with_count(text, known, |forms| Some((*forms.first()?).to_owned()))
    }

    /// Shows a phrase with the text that `count` makes from the forms of its count.
    pub fn phrase_with_count(
        &self,
        text: &Text,
        known: &dyn Lookup,
        count: impl Fn(&[&str]) -> Option<String>,
    ) -> String {
        let mut shown = template::render_known(text, known);
        for name in template::names(&text.0).unwrap_or_default() {
            if let Some(count) = self.count_forms(&name).and_then(&count) {
                shown = shown.replace(&format!("<{name}>"), &count);
            }
        }
        shown
    }

    /// `count` gives the pattern for the forms of a count. It also takes the place of a count that is known.
    fn matches(
        &self,
        text: &Text,
        typed: &str,
        known: &dyn Lookup,
        count: impl Fn(&[&str]) -> String,
    ) -> bool {
        let (mut pattern, mut words) = (String::new(), String::new());
        for part in template::parse(&text.0).unwrap_or_default() {
            let open = match part {
                TemplatePart::Literal(literal) => {
                    words += &literal;
                    continue;
                }
                TemplatePart::Placeholder(name) => match (
                    self.count_forms(&name),
                    template::scalar_value(&name, known),
                ) {
                    (Some(forms), _) => count(forms),
                    (None, Ok(value)) => {
                        words += &value;
                        continue;
                    }
                    (None, Err(_)) => ANYTHING.to_owned(),
                },
            };
            pattern += &(words_pattern(&std::mem::take(&mut words)) + &open);
        }
        pattern += &words_pattern(&words);
        // An unknown value can be empty.
        let pattern = pattern
            .replace(&format!("{SPACE}{ANYTHING}"), ANYTHING)
            .replace(&format!("{ANYTHING}{SPACE}"), ANYTHING);
        let pattern = pattern.trim_start_matches(SPACE).trim_end_matches(SPACE);
        let typed = phrase::normalize(typed);
        Regex::new(&format!("(?s)^{pattern}$")).is_ok_and(|regex| regex.is_match(typed.trim()))
    }

    /// The forms of an output, or of a member of a chosen entry, if it is a count.
    fn count_forms(&self, name: &PlaceholderName) -> Option<&'static [&'static str]> {
        let parts = name.parts();
        let (register, list) = match parts[..] {
            ["outputs", register, ..] => (register, None),
            ["inputs", id, ..] => match &self.input(&id.into())?.1.kind {
                InputKind::Pick { from, list, .. } => (from.as_str(), Some(list)),
                _ => return None,
            },
            _ => return None,
        };
        let writers = self.all_steps().flat_map(Step::writers);
        writers
            .filter(|(own, _)| own.as_str() == register)
            .find_map(|(_, kind)| {
                let outputs = kind.outputs().shape;
                let mut shape = match list {
                    Some(list) => outputs.member(list)?.entry()?,
                    None => &outputs,
                };
                for member in parts.iter().skip(2) {
                    shape = shape.member(member)?;
                }
                match shape {
                    Shape::Count(forms) => Some(*forms),
                    _ => None,
                }
            })
    }
}

/// Matches these words with any spaces between them.
fn words_pattern(words: &str) -> String {
    let mut pattern = String::new();
    for char in phrase::normalize(words).chars() {
        if !char.is_whitespace() {
            pattern += &escape(&char.to_string());
        } else if !pattern.ends_with(SPACE) {
            pattern += SPACE;
        }
    }
    pattern
}
