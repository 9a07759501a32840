//! Steps that a session leaves out on another route, those that stand for them, and those that are taken back.

use std::sync::Arc;

use crate::{RenderContext, State, UndoStatus, values::foresight::Certain};
use runbook::{
    model::{Danger, Step, StepId},
    need::{KnownSoFar, Need},
};

impl State {
    fn known_so_far<'a>(&self, context: RenderContext<'a>) -> KnownSoFar<Certain<'a>> {
        KnownSoFar(self.session.opened.mode, Certain(context))
    }

    /// The conditions of a step have a host if it belongs to that host's turn.
    fn need_with(&self, model: &Step, need: impl FnOnce(RenderContext<'_>) -> Need) -> Need {
        if let Some(why) = self.why_turn_is_left_out(model) {
            return Need::No(why);
        }
        match model.id.host_of_turn() {
            Some(host) => need(RenderContext::new(self, &host)),
            None => need(RenderContext::local(self)),
        }
    }

    /// True once it is known that a step belongs to another route.
    pub fn is_off_route(&self, model: &Step) -> bool {
        let need = |context: RenderContext<'_>| {
            self.runbook()
                .need_on_route(model, &self.known_so_far(context))
        };
        self.need_with(model, need).is_no()
    }

    /// Whether a later step is expected to run, if that is known already.
    pub fn will_run(&self, model: &Step) -> Option<bool> {
        self.need_so_far(model).expectation()
    }

    /// The same, and how certain that is.
    pub fn need_so_far(&self, model: &Step) -> Need {
        self.need_with(model, |context| {
            self.runbook().need(model, &self.known_so_far(context))
        })
    }

    /// Whether a step runs, now that its turn has come.
    pub fn step_need(&self, model: &Step) -> Need {
        self.need_with(model, |context| self.runbook().need(model, &context))
    }

    /// The step that plays the part of this one on the session's route.
    pub(crate) fn on_this_route<'a>(&'a self, id: &'a StepId) -> &'a StepId {
        let mut stand_ins = self
            .runbook()
            .all_steps()
            .filter(|other| other.stands_for.contains(id))
            .peekable();
        // Few steps have a stand-in, and a condition takes longer than this search.
        if stand_ins.peek().is_none()
            || !self
                .runbook_step(id)
                .is_some_and(|model| self.is_off_route(model))
        {
            return id;
        }
        stand_ins
            .find(|other| self.will_run(other) == Some(true))
            .map_or(id, |other| &other.id)
    }

    /// The step without an undo whose work someone else has done, by using a change that it would have settled.
    pub(crate) fn point_passed_by_others(&self) -> Option<&Step> {
        let used = self
            .changes_left_as_found()
            .find(|entry| entry.kind.facts().stays_once_used)?;
        let mut finals = self
            .runbook()
            .all_steps()
            .filter(|model| model.settles.contains(&used.step));
        // Its condition may ask for this very answer, so the steps that it settles say whether it is on the route.
        finals.find(|model| {
            model.danger == Danger::PointOfNoReturn
                && model.settles.iter().all(|id| self.was_started(id))
        })
    }

    pub(crate) fn is_taken_back(&self, id: &StepId) -> bool {
        self.done_at(&self.session.rare.settling)
            .any(|model| model.takes_back.contains(id))
    }

    /// Puts the changes back on the list that were final because of the steps that this one takes back.
    pub(crate) fn reopen_changes_for(&mut self, done: &StepId) {
        let taken_back = self
            .runbook_step(done)
            .map(|model| model.takes_back.clone());
        for by in taken_back.into_iter().flatten() {
            let settled = UndoStatus::Settled { by };
            for entry in Arc::make_mut(&mut self.undo) {
                if entry.status == settled {
                    entry.status = UndoStatus::Open;
                }
            }
        }
    }
}
