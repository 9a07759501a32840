//! The lines with which an answers file gets past a question that it has left open.

use std::sync::Arc;

use crate::{
    GivenAnswer, PreparedAnswers, RecordedAnswer, RenderContext, State, exact_answer, is_usable,
    shared_outputs::{EntryLimits, EntryName, EntryNotes},
};
use runbook::{
    model::{Choice, Danger, Input, InputKind},
    need::Need,
    output::Output as _,
};

/// A message lists this many answers.
const LINES_MAX: usize = 6;
const NO_WAY: &str = "No answer goes on. The wizard shows what else you can do";

/// An answer, and what it means.
struct WayOn {
    answer: String,
    means: String,
}

impl State {
    /// Ends the run at a question, unless it is a preview. `why` continues "input `ID`".
    pub(super) fn way_on(
        &self,
        input: &Input,
        why: &str,
        file: &dyn PreparedAnswers,
    ) -> Result<Option<GivenAnswer>, String> {
        match self.ways_on(input).into_iter().next() {
            Some(first) if file.is_preview() => Ok(Some(GivenAnswer::Text(first.answer))),
            None if file.is_preview() => Err(format!("\u{201c}{}\u{201d}: {NO_WAY}", input.title)),
            _ => Err(self.describe_ways_on(input, why)),
        }
    }

    /// Says why a run ends at a question, and lists the lines that go on.
    pub fn describe_ways_on(&self, input: &Input, why: &str) -> String {
        let context = RenderContext::local(self);
        let id = &self.later_question(input).unwrap_or(input).id;
        let mut lines = vec![format!("input `{id}` {why}")];
        match self
            .step_that_asks(input)
            .and_then(|step| step.decision.as_ref())
        {
            Some(decision) => {
                lines.extend(
                    context
                        .render_if_known(decision.alert.as_ref())
                        .or_else(|| context.render(&decision.headline).ok()),
                );
                let costs = context.render_known_lines(decision.costs.as_ref());
                let costs = costs.iter().flat_map(|costs| costs.lines());
                lines.extend(
                    costs
                        .filter(|line| !why.contains(line.trim()))
                        .map(str::to_owned),
                );
            }
            None => lines.push(input.title.clone()),
        }
        let ways = self.ways_on(input);
        lines.push(match ways.len() {
            0 => NO_WAY.to_owned(),
            1 => "To go on, write this line under `inputs:`".to_owned(),
            _ => "To go on, write one of these lines under `inputs:`".to_owned(),
        });
        for WayOn { answer, means } in ways.iter().take(LINES_MAX) {
            let means =
                text::compose::phrase("  # ", Some(means).filter(|means| !means.is_empty()), "");
            lines.push(format!("  {id}: {}{means}", yaml_text(answer)));
        }
        let lines: Vec<_> = lines
            .iter()
            .map(|line| text::clean::line(line).to_string())
            .collect();
        lines.join("\n  ")
    }

    /// False if another answer has ended the run already.
    pub(super) fn has_way_on(&self, input: &Input) -> bool {
        !self.ways_on(input).is_empty()
    }

    fn ways_on(&self, input: &Input) -> Vec<WayOn> {
        let context = RenderContext::local(self);
        let InputKind::Choice(_) = &input.kind else {
            let mut entries = context.nameable_entries(input);
            if entries.is_empty()
                && let Some(preview) = self.preview_entries(input)
            {
                entries = preview;
                // One without a name repeats an entry that has one.
                if entries
                    .iter()
                    .any(|entry| EntryName::read(entry).name.is_some())
                {
                    entries.retain(|entry| EntryName::read(entry).name.is_some());
                }
            }
            let usable = entries.iter().filter(|entry| is_usable(entry));
            let ways = usable.filter_map(|entry| {
                let name = EntryName::read(entry).name;
                let is_named = |name: &String| {
                    EntryLimits::read(entry).unlisted
                        || entries
                            .iter()
                            .filter(|other| EntryName::read(other).name.as_ref() == Some(name))
                            .count()
                            == 1
                };
                let problem = EntryNotes::read(entry).problems.into_iter().next();
                Some(WayOn {
                    answer: name
                        .filter(is_named)
                        .or_else(|| exact_answer(input, &entries, entry))?,
                    means: problem.map_or_default(|problem| problem.0),
                })
            });
            return ways.collect();
        };
        let offered = context.offered_choices(input).into_iter();
        let ways = offered
            .filter(|choice| self.goes_on_with(input, choice))
            .map(|choice| {
                let words = context.choice_words(choice);
                let words = [words.shown, words.means];
                let words: Vec<_> = words.into_iter().flatten().collect();
                WayOn {
                    answer: choice.value.clone(),
                    means: words.join(": "),
                }
            });
        ways.collect()
    }

    /// False if a session that has changed nothing would also end that way, or would ask again.
    pub fn goes_on_with(&self, input: &Input, choice: &Choice) -> bool {
        if choice.waits || choice.takes_in {
            return false;
        }
        if self.has_changed_anything() {
            return true;
        }
        let mut chosen = self.clone();
        Arc::make_mut(&mut chosen.answers)
            .insert(input.id.clone(), RecordedAnswer::Text(choice.value.clone()));
        let first = self
            .step_that_asks(input)
            .and_then(|step| self.position(&step.id));
        let mut has_changes = false;
        for step in self.runbook().all_steps().skip(first.unwrap_or(0)) {
            has_changes |= step.danger > Danger::Reads;
            let need = chosen.need_so_far(step);
            if step.danger > Danger::Reads && !need.is_no() {
                return true;
            }
            if need == Need::Yes
                && step
                    .ends
                    .iter()
                    .any(|end| RenderContext::local(&chosen).is_true(&end.when))
            {
                return false;
            }
        }
        !has_changes
    }
}

/// A text that YAML reads unchanged.
fn yaml_text(text: &str) -> String {
    let is_plain = text.starts_with(|first: char| first.is_alphanumeric() || first == '/')
        && text
            .chars()
            .all(|char| char.is_alphanumeric() || " /._+-".contains(char))
        && !text.ends_with(' ');
    if is_plain {
        text.to_owned()
    } else {
        serde_json::Value::from(text).to_string()
    }
}
