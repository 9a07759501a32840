//! Skips a whole section that does not apply. A section is a phase, with the phases whose titles continue its title.

use crate::{
    Event, State,
    decide::{DecideResult, DecisionDraft, not_yet},
};
use runbook::model::{Phase, SUBSECTION_MARK, Step, StepId};

pub struct SkippableSection<'a> {
    pub title: &'a str,
    /// Its open steps, beginning with the current one.
    pub steps: Vec<&'a Step>,
    pub next: Option<&'a Step>,
}

impl State {
    /// The sections around the current step in which every open step may be skipped, the innermost first.
    pub fn skippable_sections(&self) -> Vec<SkippableSection<'_>> {
        let current = self
            .current_step()
            .and_then(|step| self.phase_and_step(&step.id));
        // With an outline, the wizard does not show the phases.
        let Some((own, _)) =
            current.filter(|(phase, _)| !phase.serves && self.runbook().outline.is_empty())
        else {
            return Vec::new();
        };
        let outer = own
            .title
            .rmatch_indices(SUBSECTION_MARK)
            .filter_map(|(at, _)| own.title.get(..at));
        let sections = std::iter::once(own.title.as_str())
            .chain(outer)
            .map_while(|title| {
                let is_inside = |phase: &&Phase| {
                    phase.id == own.id
                        || phase
                            .title
                            .strip_prefix(title)
                            .is_some_and(|rest| rest.starts_with(SUBSECTION_MARK))
                };
                let phases = self
                    .runbook()
                    .phases
                    .iter()
                    .skip_while(|phase| phase.id != own.id)
                    .take_while(is_inside);
                let all = phases.flat_map(|phase| &phase.steps);
                let open = all
                    .clone()
                    .filter(|model| self.step(&model.id).is_some_and(|step| !step.is_closed()));
                open.clone()
                    .all(|model| model.may_skip)
                    .then(|| SkippableSection {
                        title,
                        steps: open.collect(),
                        next: all.last().and_then(|last| {
                            self.runbook()
                                .all_steps()
                                .skip_while(|step| step.id != last.id)
                                .skip(1)
                                .find(|step| {
                                    !crate::changes::undo::is_added_undo_step(step)
                                        || self.open_change_count() > 0
                                })
                        }),
                    })
            });
        let mut sections: Vec<_> = sections.collect();
        sections.dedup_by_key(|section| section.steps.len());
        sections
    }
}

impl DecisionDraft<'_> {
    pub(crate) fn skip_section(&mut self, from: &StepId, outwards: usize) -> DecideResult {
        let sections = self.state.skippable_sections();
        let Some(section) = sections
            .get(outwards)
            .filter(|_| self.state.is_current(from))
        else {
            return not_yet("the runbook does not allow skipping this whole section");
        };
        let reason = format!("the section “{}” does not apply", section.title);
        let later: Vec<_> = section
            .steps
            .iter()
            .skip(1)
            .map(|step| step.id.clone())
            .collect();
        self.skip(from, &reason)?;
        later.into_iter().try_for_each(|step| {
            self.emit(Event::StepSkipped {
                step,
                reason: reason.clone(),
            })
        })
    }
}
