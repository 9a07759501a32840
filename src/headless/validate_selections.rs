//! Finds answers that should select tasks, but cannot be read as ids or as a query.
//!
//! The session records such an answer as a text. Only the action that uses it knows the syntax, and it runs in the
//! middle of the outage.

use serde_json::Value;

use super::AnswersFile;
use actions::kinds::Aurora;
use aurora::selection::Selection;
use runbook::{
    model::{InputId, Runbook},
    template::{self, Lookup, LookupError},
    text::Text,
};
use session::normalize_answer;

/// Describes each answer that makes a selection of tasks invalid.
pub(super) fn invalid_selections(runbook: &Runbook, answers: &AnswersFile) -> Vec<String> {
    let given = GivenInputs { runbook, answers };
    let steps = runbook
        .all_steps()
        .filter(|step| !answers.skip.contains_key(&step.id));
    let problems =
        steps
            .flat_map(|step| &step.actions)
            .filter_map(|action| match action.kind.get()? {
                Aurora::DeleteStaged { tasks, .. } => selection_problem(tasks, &given),
                _ => None,
            });
    problems.collect()
}

/// Returns the problem of a selection that depends on the answers alone.
fn selection_problem(tasks: &Text, given: &GivenInputs<'_>) -> Option<String> {
    let names = template::names(tasks.as_str()).ok()?;
    let input = names.first()?.parts().get(1)?.to_string();
    let text = template::render(tasks, given).ok()?;
    let why = Selection::parse(&text).err()?;
    Some(format!(
        "input `{input}`: {why}. A query looks like `role=www env=prod`, without spaces around `=` or after commas"
    ))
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
