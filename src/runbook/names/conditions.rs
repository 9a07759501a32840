//! Checks the names in conditions.

use super::{NameChecker, Scope};
use crate::{
    model::{Condition, InputKind},
    problem::{DocPath, did_you_mean},
    template,
    text::Text,
};
use text::units::meaning;

impl<'a> NameChecker<'a, '_> {
    /// The route has to be decided before the first step that names one.
    pub(super) fn check_routes(&mut self) {
        let first = self.steps.iter().position(|step| !step.route.is_empty());
        let scope = Scope {
            step: first.or(Some(self.steps.len())),
            ..Scope::default()
        };
        for (path, route) in DocPath::root().list("routes", &self.runbook.routes) {
            self.check_condition(&route.when, &path.key("when"), &scope);
        }
    }

    /// Checks a condition, if there is one.
    pub(super) fn check_condition(
        &mut self,
        condition: impl IntoIterator<Item = &'a Condition>,
        path: &DocPath,
        scope: &Scope<'a>,
    ) {
        for condition in condition {
            self.check_condition_texts([condition], path, scope);
            self.check_impossible_answer(condition, path);
        }
    }

    /// Checks only the texts of a condition, if there is one.
    pub(super) fn check_condition_texts(
        &mut self,
        condition: impl IntoIterator<Item = &'a Condition>,
        path: &DocPath,
        scope: &Scope<'a>,
    ) {
        for condition in condition {
            let mut parts = Vec::new();
            match condition {
                Condition::Mode(_) => {}
                Condition::Is { text, values } => {
                    self.check_texts([text], &path.key("text"), scope);
                    self.check_texts(values, &path.key("is"), scope);
                }
                Condition::Compare { text, than, .. } => {
                    self.check_texts([text], &path.key("text"), scope);
                    self.check_texts([than], path, scope);
                }
                Condition::Known(text) => self.check_texts([text], &path.key("text"), scope),
                Condition::All(all) => parts = path.list("all", all),
                Condition::Any(any) => parts = path.list("any", any),
                Condition::Not(part) => parts.push((path.key("not"), part)),
            }
            for (path, part) in parts {
                self.check_condition_texts([part], &path, scope);
            }
        }
    }

    /// Reports a condition that compares an answer with a value that it cannot have. After a choice is renamed, such
    /// a condition would silently skip a step, or run it.
    fn check_impossible_answer(&mut self, condition: &Condition, path: &DocPath) {
        let (text, values) = match condition {
            Condition::Is { text, values } => (text, values),
            Condition::All(parts) | Condition::Any(parts) => {
                return parts
                    .iter()
                    .for_each(|part| self.check_impossible_answer(part, path));
            }
            Condition::Not(part) => return self.check_impossible_answer(part, path),
            _ => return,
        };
        let id =
            template::between_braces(text.0.trim()).and_then(|name| name.strip_prefix("inputs."));
        let input = id
            .and_then(|id| self.inputs.get(id))
            .map(|(_, input)| *input);
        let Some(input) = input.filter(|input| matches!(input.kind, InputKind::Choice(_))) else {
            return;
        };
        let (id, offered) = (&input.id, input.kind.choice_values());
        let values: Vec<&str> = values.iter().map(Text::as_str).collect();
        let may_be_true = values.iter().map(|value| value.trim()).any(|value| {
            value.is_empty()
                || value.contains("{{")
                || offered.iter().any(|choice| meaning::is_same(choice, value))
        });
        if !offered.is_empty() && !may_be_true {
            let (expected, choices) = (values.join("` or `"), offered.join(", "));
            let message =
                format!("`inputs.{id}` cannot be `{expected}`: its choices are {choices}");
            let suggestion = values
                .first()
                .and_then(|value| did_you_mean(value, offered));
            self.checker.report(path, message, suggestion);
        }
    }
}
