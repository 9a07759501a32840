//! What follows from a look at the cluster: a record if it shows something new, and fresh checks for the page that waits.

use super::Sighting;
use crate::{
    Event, Stamp, State, StepStatus,
    decide::{DecideResult, DecisionDraft},
};
use runbook::{
    kind::Kind,
    model::{Danger, HostName, StepId},
};

/// A fact that could not be read has not changed for that reason.
fn differs<T: PartialEq>(before: Option<T>, now: Option<T>) -> bool {
    before.zip(now).is_some_and(|(before, now)| before != now)
}

impl State {
    /// True if the host differs from the earlier looks, although this session has done nothing there.
    fn is_news(&self, sighting: &Sighting) -> bool {
        let Sighting::Host { host, facts } = sighting else {
            return false;
        };
        let Some(last) = self.picture.host(host).filter(|last| !last.is_outdated) else {
            return false;
        };
        let known = &last.known;
        let mut cells = facts.cells.iter();
        let has_changed = differs(known.answers, facts.answers)
            || cells.any(|(title, cell)| differs(known.cells.get(title), Some(cell)))
            || differs(known.runs, facts.runs) && !self.awaits_first_stop(host);
        has_changed && !self.is_changing(host)
    }

    /// True if the session has neither stopped nor started the service there, and its next stop is for this host. A
    /// broken service often crashes and restarts until then, which changes nothing about that stop.
    fn awaits_first_stop(&self, host: &HostName) -> bool {
        let is_stop = |kind: &Kind| kind.stopped_service().is_some();
        let mut steps = self.steps_with_models();
        let next_stop =
            steps.find(|(step, model)| !step.is_closed() && model.action_kinds().any(is_stop));
        self.service_changes.iter().all(|own| own.host != *host)
            && next_stop.is_some_and(|(_, model)| self.runs_on(model, host))
    }

    /// A check that the waiting page relies on, and whose host has changed since its last result. A person's own work
    /// is meant to change hosts.
    fn overtaken_gate(&self) -> Option<(StepId, HostName)> {
        let step = self.current_step()?;
        let model = self.runbook_step(&step.id)?;
        let is_waiting = step.status == StepStatus::Ready
            && model.danger > Danger::Reads
            && !model.is_manual()
            && self.attempts.is_empty()
            && !(self.is_paused || self.is_busy() || self.is_rechecking());
        if !is_waiting || self.picture.news.is_empty() {
            return None;
        }
        let rechecked_at = self.last_recheck_at();
        self.gates_to_recheck().find_map(|(step, host, gate)| {
            let (_, own) = self.gate(&step, &host, gate)?;
            let checked_at = own.observation.as_ref().map(|seen| seen.checked_at);
            let last = checked_at.into_iter().chain(rechecked_at);
            let last = last.max_by_key(|at| at.utc_ms)?;
            self.picture.has_news(&host, last).then_some((step, host))
        })
    }

    /// Every recheck covers all gates, so the newest one counts for each.
    fn last_recheck_at(&self) -> Option<Stamp> {
        let rows = self.all_steps().flat_map(|step| &step.rows);
        rows.filter_map(|row| row.rechecked_at)
            .max_by_key(|at| at.utc_ms)
    }
}

impl DecisionDraft<'_> {
    pub(crate) fn saw(&mut self, sighting: &Sighting, asked_at: Stamp) -> DecideResult {
        let state = &self.state;
        let changed_at = (sighting.host()).and_then(|host| state.picture.own_changes.get(host));
        if changed_at.is_some_and(|at| at.utc_ms > asked_at.utc_ms) {
            return Ok(());
        }
        let is_news = state.is_news(sighting);
        let sighting = sighting.clone();
        // Until the first change, and after the end, no account depends on it.
        let matters = !(state.is_untouched() || state.is_over() || state.pause.is_some());
        if matters && !state.picture.recorded.contains(&sighting) {
            self.emit(Event::Seen { sighting, is_news })?;
        } else {
            self.emit(Event::Glimpsed { sighting, is_news })?;
        }
        if self.state.pause.is_none()
            && let Some((step, host)) = self.state.overtaken_gate()
        {
            self.emit(Event::RecheckStarted { step, host })?;
            self.recheck();
        }
        Ok(())
    }
}
