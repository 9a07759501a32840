//! For someone who learns, the session pauses once before each item of the checklist.

use crate::{RenderContext, State};
use runbook::{model::StepId, overview::ItemSteps};

#[derive(Debug, Clone, Default)]
pub(crate) struct Lessons {
    /// The first steps of the items that had their pause.
    given: Vec<StepId>,
    pub is_open: bool,
    /// A resume turns them off, because an answers file may drive the session from there.
    pub is_on: bool,
}

impl State {
    /// True if the engineer has asked for lessons at any time.
    pub fn has_lessons(&self) -> bool {
        self.lessons.is_some()
    }

    /// The item before which the session has paused.
    pub fn lesson(&self) -> Option<ItemSteps<'_>> {
        let lessons = self
            .lessons
            .as_ref()
            .filter(|lessons| lessons.is_open && self.is_paused)?;
        self.runbook().item_of(lessons.given.last()?)
    }

    /// Pauses if this step, which has become ready, begins an item on the session's route.
    pub(crate) fn begin_lesson(&mut self, step: &StepId) -> Option<()> {
        self.lessons.as_ref().filter(|lessons| lessons.is_on)?;
        let item = self.runbook().item_of(step)?;
        let applies = |condition: &Option<_>| {
            RenderContext::local(self).applies_if_known(Some(condition.as_ref()?))
        };
        let is_left_out = item.outline.is_some_and(|item| {
            applies(&item.unless) == Some(true) || applies(&item.when) == Some(false)
        });
        // The texts describe the procedure, and not how it is given up.
        let is_given_up = self.end_reason().is_some_and(|why| {
            matches!(why, crate::EndReason::Abandoned { .. }) || !self.has_changed_anything()
        });
        let first = item.first.id.clone();
        let lessons = self
            .lessons
            .as_mut()
            .filter(|lessons| !(is_left_out || is_given_up || lessons.given.contains(&first)))?;
        lessons.given.push(first);
        (lessons.is_open, self.is_paused) = (true, true);
        Some(())
    }
}
