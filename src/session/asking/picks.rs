//! Finds the entry of a list that an answer means.

use super::namesakes;
use crate::{
    Cause, Event, PreparedAnswers, RecordedAnswer, RenderContext, State,
    values::{
        context::{is_advised, is_usable, may_be_default, member_text, why_unusable},
        shared_outputs::{EntryLimits, EntryMarks, EntryName, EntryNotes, LaterEntries},
    },
};
use runbook::output::{Output as _, Scalar};
use serde_json::Value;

use runbook::model::{Input, InputKind, StepId};

/// The answers that mean an entry without naming it, unless an entry has that name.
pub(super) const FIRST: &str = "first";
pub(super) const RECOMMENDED: &str = "recommended";

/// A refusal names this many entries.
const NAMES_SHOWN: usize = 5;

/// Returns the entry that a text means, or why it means none.
pub(crate) fn choose(
    input: &Input,
    entries: &[Value],
    text: &str,
) -> Result<RecordedAnswer, String> {
    let InputKind::Pick {
        value, only_fit, ..
    } = &input.kind
    else {
        return Err("this question has no list".to_owned());
    };
    let with_values = || {
        let entries = entries.iter();
        entries.filter_map(|entry| Some((member_text(entry, value)?, entry)))
    };
    let named = with_values()
        .find(|(name, _)| name == text)
        .or_else(|| with_values().find(|(name, _)| text::phrase::is_same(name, text)))
        .map(|(name, entry)| (name, namesakes::best(entries, entry, value)))
        .or_else(|| {
            let is_meant =
                |entry: &&Value| namesakes::with_host(entry, value).as_deref() == Some(text);
            Some((text.to_owned(), entries.iter().find(is_meant)?))
        });
    let by_name: Vec<_> = entries
        .iter()
        .filter(|entry| EntryName::read(entry).name.as_deref() == Some(text))
        .collect();
    let first = entries.first().filter(|entry| may_be_default(entry));
    let (text, entry) = match (named, first) {
        (Some(named), _) => named,
        (None, Some(first)) if text == FIRST => (text.to_owned(), first),
        (None, Some(first)) if text == RECOMMENDED => {
            let advised = entries.iter().find(|entry| is_advised(entry));
            let allowed = || {
                entries
                    .iter()
                    .find(|entry| !EntryLimits::read(entry).never_recommended)
                    .filter(|entry| may_be_default(entry))
            };
            (text.to_owned(), advised.or_else(allowed).unwrap_or(first))
        }
        (None, _) if let [only] = by_name[..] => (text.to_owned(), only),
        (None, _)
            if let [first, ref others @ ..] = by_name[..]
                && others
                    .iter()
                    .any(|other| namesakes::are_namesakes(first, other, "name")) =>
        {
            (text.to_owned(), namesakes::best(entries, first, "name"))
        }
        (None, _) => {
            let why = match entries.first() {
                Some(first) if [FIRST, RECOMMENDED].contains(&text) => {
                    format!("the first entry has to be named{}", problems_of(first))
                }
                _ => format!("there is no entry {text} in the list"),
            };
            let names = with_values()
                .filter(|(_, entry)| !EntryLimits::read(entry).unlisted)
                .map(|(name, _)| name);
            return Err(why + &list_names(names.collect()));
        }
    };
    if *only_fit && !is_usable(entry) {
        return Err(format!("{text} cannot be chosen: {}", why_unusable(entry)));
    }
    Ok(RecordedAnswer::Picked {
        value: text,
        entry: entry.clone(),
    })
}

fn list_names(mut names: Vec<String>) -> String {
    if names.is_empty() {
        return String::new();
    }
    names.dedup();
    if let more @ 1.. = names.len().saturating_sub(NAMES_SHOWN) {
        names.truncate(NAMES_SHOWN);
        names.push(format!("and {more} more"));
    }
    format!(". The list has {}", names.join(", "))
}

pub(super) fn problems_of(entry: &Value) -> String {
    if EntryNotes::read(entry).problems.is_empty() {
        String::new()
    } else {
        format!(". {}", why_unusable(entry))
    }
}

impl State {
    /// Remembers the entry that was chosen last, if the current step cannot use its file.
    pub(crate) fn note_failed_entry(&mut self) {
        let Some(step) = self.current_step().filter(|step| {
            step.rows
                .iter()
                .any(|row| row.stop_cause() == Some(&Cause::UnusableFile))
        }) else {
            return;
        };
        let reached = self
            .runbook()
            .all_steps()
            .take(self.position(&step.id).map_or(0, |at| at + 1));
        let last = reached
            .flat_map(|model| &model.inputs)
            .filter(|input| matches!(input.kind, InputKind::Pick { .. }))
            .last();
        if let Some(RecordedAnswer::Picked { entry, .. }) =
            last.and_then(|input| self.answers.get(&input.id)).cloned()
            && EntryName::read(&entry).path.is_some()
        {
            std::sync::Arc::make_mut(&mut self.failed_entries).push(entry);
        }
    }

    /// A file that has failed comes last, and is never proposed. Someone who has repaired it can still name it.
    pub(crate) fn marked_if_failed(&self, mut entry: Value) -> Value {
        let file = |entry| {
            let EntryName {
                host, path, sha256, ..
            } = EntryName::read(entry);
            (host, path, sha256)
        };
        if self
            .failed_entries
            .iter()
            .any(|failed| file(failed) == file(&entry))
        {
            EntryMarks {
                fit: Some(false),
                rank: Some(i64::MAX),
                advised: Some(false),
            }
            .add_to(&mut entry);
            let problems = vec![Scalar("it has failed in this session".to_owned())];
            EntryNotes {
                problems,
                ..EntryNotes::default()
            }
            .add_to(&mut entry);
        }
        entry
    }

    /// Warns if a step starts with an entry of an excluded host, or if the host of an entry in use is excluded.
    pub fn excluded_entry_warnings(&self, event: &Event) -> Vec<String> {
        let context = RenderContext::local(self);
        let steps: Vec<_> = match event {
            Event::StepStarted { step, .. } => self.runbook_step(step).into_iter().collect(),
            Event::HostExcluded { .. } => (self.steps_with_models())
                .filter_map(|(step, model)| step.started_at.map(|_| model))
                .collect(),
            _ => return Vec::new(),
        };
        let inputs = steps.into_iter().flat_map(|model| self.questions_of(model));
        let warnings = inputs.filter_map(|input| {
            let RecordedAnswer::Picked { entry, .. } = context.answer(input)? else {
                return None;
            };
            Some(format!(
                "input `{}` takes an entry of {}, although that host is excluded. To leave such entries out, add \
                 `drop_excluded: true` to this input in the runbook",
                input.id,
                context.excluded_host_of(&entry)?
            ))
        });
        warnings.collect()
    }

    /// Returns why the run would end at a later pick, or at a gate after it, if the preview of its list already shows that.
    pub fn foreseen_refusal(
        &self,
        step: &StepId,
        input: &Input,
        file: &dyn PreparedAnswers,
        is_overridden: bool,
    ) -> Option<String> {
        let id = &input.id;
        let written = self.earlier_answer(input).or(file.text(id)).map(str::trim);
        let default = RenderContext::local(self).render_if_known(input.default.as_ref());
        let entries = self.preview_entries(input)?;
        // The earlier choice is then made of other answers.
        if written.is_none_or(|text| text == RECOMMENDED)
            && matches!(
                input.kind,
                InputKind::Pick {
                    also_from: Some(_),
                    ..
                }
            )
        {
            return None;
        }
        match (
            choose(input, &entries, written.or(default.as_deref())?),
            written,
        ) {
            (Ok(RecordedAnswer::Picked { entry, .. }), _) if !is_overridden => {
                let why = EntryNotes::read(&entry).fails_gate?.0;
                Some(format!(
                    "input `{id}`: {why}. Correct that or choose another one, or accept it with `override: {{ {step}: WHY }}`"
                ))
            }
            (Ok(_), _) => None,
            (Err(why), Some(_)) => Some(format!(
                "input `{id}`: {why}. Write an entry as `{id}` under `inputs:`, or bring a file with --backup"
            )),
            (Err(_), None) => {
                Some(self.describe_ways_on(input, "is not answered, and nothing is recommended"))
            }
        }
    }

    pub(super) fn will_list(&self, input: &Input, text: &str) -> bool {
        self.preview_entries(input)
            .is_some_and(|entries| choose(input, &entries, text).is_ok())
    }

    /// The entries that a later list is known to have; `None` if nothing is known.
    pub(super) fn preview_entries(&self, input: &Input) -> Option<Vec<Value>> {
        let InputKind::Pick {
            preview_from: Some(preview),
            ..
        } = &input.kind
        else {
            return None;
        };
        let context = RenderContext::local(self);
        let mut entries = context.pick_entries_in(input, preview);
        entries.first()?;
        let previews = self
            .outputs
            .get(preview)?
            .iter()
            .filter(|(host, _)| context.results_count(host));
        entries.extend(previews.flat_map(|(_, outputs)| LaterEntries::read(outputs).later));
        Some(entries)
    }
}
