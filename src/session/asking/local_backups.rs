//! Says why a session does not restore a file of `--backup`. Naming a file only adds it to the list, and nobody sees that
//! list in an unattended run.

use serde_json::Value;

use super::picks::problems_of;
use crate::{
    Event, RecordedAnswer, RenderContext, State,
    values::{
        context::{is_usable, may_be_default, member_text},
        shared_outputs::EntryName,
    },
};
use runbook::{
    model::{Input, InputKind, LOCAL, StepId},
    output::Output as _,
};

impl State {
    /// Returns a warning for each file of `--backup` that is passed over by this event.
    pub fn unused_backup_warnings(&self, event: &Event) -> Vec<String> {
        let (Event::StepDone { step } | Event::StepNotNeeded { step, .. }) = event else {
            return Vec::new();
        };
        let warning = |path: &String| {
            let input = self.final_pick_in(step)?;
            let why = match event {
                Event::StepDone { .. } => self.why_passed_over(input, path)?,
                _ => "this session restores no backup".to_owned(),
            };
            Some(format!("--backup {path} is not used: {why}"))
        };
        self.inventory()
            .local_backups
            .iter()
            .filter_map(warning)
            .collect()
    }

    /// The last question that lists the files of `--backup`, if this step asks it. Earlier ones only make a plan.
    fn final_pick_in(&self, step: &StepId) -> Option<&Input> {
        let context = RenderContext::local(self);
        let picks = self.all_inputs().filter(|(_, input)| {
            matches!(&input.kind, InputKind::Pick { from, .. }
                if context.is_written_by(from.as_str(), |facts| facts.reads_local_backups))
        });
        let (asked_by, input) = picks.last()?;
        (asked_by?.id == *step).then_some(input)
    }

    /// `None` if the answer has the contents of the file, alone or with later changes.
    fn why_passed_over(&self, input: &Input, path: &str) -> Option<String> {
        let context = RenderContext::local(self);
        let (InputKind::Pick { value: key, .. }, RecordedAnswer::Picked { entry: taken, .. }) =
            (&input.kind, context.answer(input)?)
        else {
            return None;
        };
        let entries = context.nameable_entries(input);
        let is_file = |entry: &&Value| {
            let name = EntryName::read(entry);
            name.host == Some(LOCAL.into()) && name.path.as_deref() == Some(path)
        };
        let Some(own) = entries.iter().find(is_file) else {
            return Some("it is not among the files that could be read".to_owned());
        };
        let chosen = EntryName::read(&taken);
        let sha256 = EntryName::read(own).sha256;
        if sha256.is_some() && [chosen.sha256, chosen.made_from].contains(&sha256) {
            return None;
        }
        let problems = problems_of(own);
        if !is_usable(own) {
            return Some(format!("it cannot be restored{problems}"));
        }
        let other = chosen.name.or(chosen.path)?;
        let why = if !may_be_default(own) {
            "it counts only if the answers file names it".to_owned()
        } else if entries.first() == Some(&taken) {
            format!("{other} is the newest usable one")
        } else {
            format!("the answers choose {other}")
        };
        Some(format!(
            "{why}{problems}. To restore your file, write `{}: {}` under `inputs:`",
            input.id,
            member_text(own, key)?
        ))
    }
}
