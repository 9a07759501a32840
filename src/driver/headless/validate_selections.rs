//! Finds answers that an action could not read, such as a selection of tasks.
//!
//! The session records such an answer as a text. Only the action that uses it knows the syntax, and it runs in the
//! middle of the outage.

use serde_json::Value;

use super::AnswersFile;
use runbook::{
    kind::ValueFormat,
    model::{InputId, Runbook},
    template::{self, Lookup, LookupError},
    text::Text,
};
use session::normalize_answer;

/// Describes each answer that an action could not read.
pub(super) fn invalid_selections(runbook: &Runbook, answers: &AnswersFile) -> Vec<String> {
    let given = GivenInputs { runbook, answers };
    let steps = runbook
        .all_steps()
        .filter(|step| !answers.skip.contains_key(&step.id));
    let formats = steps
        .flat_map(|step| &step.actions)
        .flat_map(|action| action.kind.formats());
    let problems = formats.filter_map(|format| match format {
        (text, ValueFormat::Parsed(problem)) => answer_problem(text, problem, &given),
        _ => None,
    });
    problems.collect()
}

/// Returns the problem of a text that depends on the answers alone.
fn answer_problem(
    text: &Text,
    problem: fn(&str) -> Option<String>,
    given: &GivenInputs<'_>,
) -> Option<String> {
    let names = template::names(text.as_str()).ok()?;
    let input = names.first()?.parts().get(1)?.to_string();
    let why = problem(&template::render(text, given).ok()?)?;
    Some(format!("input `{input}`: {why}"))
}

/// The answers of the file. An empty one selects nothing, and so has no value here.
struct GivenInputs<'a> {
    runbook: &'a Runbook,
    answers: &'a AnswersFile,
}

impl Lookup for GivenInputs<'_> {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        let ["inputs", id] = path else {
            return Err(LookupError::NotYet);
        };
        let id = InputId::from(*id);
        let given = self.runbook.input(&id).zip(self.answers.inputs.get(&id));
        given
            .and_then(|((_, input), text)| normalize_answer(&input.kind, text).ok())
            .filter(|text| !text.is_empty())
            .map(Value::String)
            .ok_or(LookupError::NotYet)
    }
}
