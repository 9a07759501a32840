//! Compares what a command prints with what the runbook expects.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::KindField;
use crate::{
    checker::Checker,
    compare::compare_operands,
    model::{AnswerPattern, CompareOp},
    problem::DocPath,
    text::{Text, TextSlot},
};

/// What a command must print, without the white space around it. All keys must be true.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExpectedOutput {
    /// This text, or one of these texts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    is: Option<AcceptedTexts>,
    /// A part of the output.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    contains: Option<Text>,
    /// A regular expression that the whole output must match.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    matches: Option<String>,
    /// This number, version or time, or more. If the output cannot be compared with it, the result is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    at_least: Option<Text>,
    /// This or less.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    at_most: Option<Text>,
    /// More than this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    more_than: Option<Text>,
    /// Less than this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    less_than: Option<Text>,
}

/// One text, or a list of texts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
enum AcceptedTexts {
    /// One text.
    One(Text),
    /// Any of these texts.
    Any(Vec<Text>),
}

impl ExpectedOutput {
    /// Returns whether the output is as expected, or why it cannot be compared.
    pub fn accepts(&self, output: &str) -> Result<bool, String> {
        let mut is_accepted = self
            .accepted()
            .is_none_or(|texts| texts.iter().any(|text| text.0.trim() == output))
            && self
                .contains
                .iter()
                .all(|part| output.contains(part.as_str()));
        if let Some(pattern) = &self.matches {
            is_accepted &= AnswerPattern(pattern.clone()).is_match(output)?;
        }
        for (how, limit) in self.limits() {
            is_accepted &= compare_operands(output.into(), how, limit.as_str().into())
                .map_err(|why| why.to_string())?;
        }
        Ok(is_accepted)
    }

    /// Completes the sentence "it must print".
    pub fn describe(&self) -> String {
        let accepted = self.accepted().map(|texts| {
            texts
                .iter()
                .map(|text| format!("“{text}”"))
                .collect::<Vec<_>>()
                .join(" or ")
        });
        let parts = accepted
            .into_iter()
            .chain(
                self.contains
                    .iter()
                    .map(|part| format!("a text with “{part}”")),
            )
            .chain(
                self.matches
                    .iter()
                    .map(|pattern| format!("a text that matches {pattern}")),
            )
            .chain(
                self.limits()
                    .map(|(how, limit)| format!("{} {limit}", how.as_str())),
            );
        parts.collect::<Vec<_>>().join(" and ")
    }

    pub(super) fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        if *self == Self::default() || self.accepted().is_some_and(<[Text]>::is_empty) {
            checker.error_with_advice(
                path,
                "there is nothing to compare the output with",
                "write `is: TEXT` or `at_least: NUMBER`",
            );
        }
        if let Some(pattern) = &self.matches
            && let Err(why) = AnswerPattern(pattern.clone()).is_match("")
        {
            checker.error(&path.key("matches"), why);
        }
    }

    fn accepted(&self) -> Option<&[Text]> {
        Some(match self.is.as_ref()? {
            AcceptedTexts::One(text) => std::slice::from_ref(text),
            AcceptedTexts::Any(texts) => texts,
        })
    }

    pub(crate) fn limits(&self) -> impl Iterator<Item = (CompareOp, &Text)> {
        [
            (CompareOp::AtLeast, &self.at_least),
            (CompareOp::AtMost, &self.at_most),
            (CompareOp::MoreThan, &self.more_than),
            (CompareOp::LessThan, &self.less_than),
        ]
        .into_iter()
        .filter_map(|(how, limit)| Some((how, limit.as_ref()?)))
    }
}

impl KindField for ExpectedOutput {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        match &mut self.is {
            Some(AcceptedTexts::One(text)) => text.visit_texts(visit),
            Some(AcceptedTexts::Any(texts)) => texts.visit_texts(visit),
            None => {}
        }
        for text in [
            &mut self.contains,
            &mut self.at_least,
            &mut self.at_most,
            &mut self.more_than,
            &mut self.less_than,
        ] {
            text.visit_texts(visit);
        }
    }
}
