//! Actions beside the steps, one at a time on each host: the offer of a waiting step, a start block, or a stop.
//! A service is stopped if somebody has started it, its excluded host is back, a watch has failed, or the engineer leaves.
//!
//! The cleanup starts the services of included hosts, and the repairs of an excluded host end with its start. So this
//! stop has no undo. If its result is lost, the checks that asked for it still tell whether the service runs.

use crate::{
    ActionRequest, ApplyError, AttemptId, Cause, EarlierOutputs, Effect, Event, Outcome,
    RenderContext, State,
    decide::{DecideResult, DecisionDraft, not_yet},
    problems::failed_answers::Failure,
};
use runbook::{
    kind::{Kind, catalog},
    model::{HostName, StepId},
};

const TIMEOUT_MS: u64 = 120_000;

#[derive(Debug, Clone, PartialEq)]
pub struct SideAction {
    pub attempt: AttemptId,
    pub host: HostName,
    /// The current step at its start.
    pub step: Option<StepId>,
    pub kind: Kind,
    /// True for the stop before leaving. No other side action comes right after a new block.
    follows_block: bool,
    renews: bool,
    /// Its report, or why it has failed; `None` while it runs.
    pub result: Option<Result<String, String>>,
}

/// The offer of the current step, with all values filled in.
pub struct OpenOffer {
    pub say: String,
    pub host: HostName,
    pub kind: Kind,
}

impl State {
    /// The newest side action of the current step.
    pub fn current_side_action(&self) -> Option<&SideAction> {
        self.side_actions.iter().rfind(|action| {
            !action.renews && (action.step.as_ref()).is_some_and(|step| self.is_current(step))
        })
    }

    /// The offer stays open while the step's checks run, until it has succeeded.
    pub fn open_offer(&self) -> Option<OpenOffer> {
        let step = self.current_step()?;
        let offer = self.runbook_step(&step.id)?.offer.as_ref()?;
        let row = step.rows.iter().find(|row| row.status.is_verifying())?;
        let context = RenderContext::new(self, &row.host);
        let kind = context.render_kind(&offer.kind).ok()?;
        let is_taken = self
            .current_side_action()
            .is_some_and(|action| action.kind == kind && !matches!(action.result, Some(Err(_))));
        (context.applies_if_known(offer.when.as_ref())? && !is_taken).then(|| OpenOffer {
            say: context.display(&offer.say),
            host: row.host.clone(),
            kind,
        })
    }

    /// A host and a service that runs there, although the current step needs it stopped.
    pub fn unwanted_service(&self) -> Option<(&HostName, &str)> {
        let step = self.current_step()?;
        if let Some(excluded) = self
            .running_excluded_host()
            .filter(|_| self.waits_for_returned_host(&step.id))
        {
            return Some((&excluded.host, self.main_service()?));
        }
        step.rows.iter().find_map(|row| match row.stop_cause()? {
            Cause::ServiceRuns { host, service } => Some((host, service.as_str())),
            _ => None,
        })
    }

    pub(crate) fn runs_side_action(&self) -> bool {
        let mut actions = self.side_actions.iter();
        actions.any(|action| action.result.is_none())
    }

    pub(crate) fn runs_side_action_on(&self, host: &HostName) -> bool {
        let mut actions = self.side_actions.iter();
        actions.any(|action| &action.host == host && action.result.is_none())
    }

    pub(crate) fn side_action_started(
        &mut self,
        attempt: AttemptId,
        host: &HostName,
        kind: &Kind,
        renews: bool,
    ) -> Result<(), ApplyError> {
        if attempt.0 != self.next_attempt {
            return Err(ApplyError::Attempt(attempt));
        }
        self.next_attempt += 1;
        let step = self.current_step().map(|step| step.id.clone());
        if let Some(step) = step.as_ref().filter(|_| kind.stopped_service().is_some()) {
            self.count_answer(step, Some(Failure::ServiceRuns(host.clone())));
        }
        if renews {
            self.renewal_started(host);
        } else {
            self.absence_block_started(host, kind);
            self.absence_bar_started(host, kind);
        }
        let follows_block = self
            .side_actions
            .iter()
            .any(|action| &action.host == host && action.kind.blocks_start() && !action.renews);
        self.side_actions.retain(|action| &action.host != host);
        self.side_actions.push(SideAction {
            attempt,
            host: host.clone(),
            step,
            kind: kind.clone(),
            follows_block,
            renews,
            result: None,
        });
        Ok(())
    }

    pub(crate) fn side_action_finished(&mut self, host: &HostName, succeeded: bool, seen: &str) {
        let mut actions = self.side_actions.iter_mut();
        if let Some(action) = actions.find(|action| &action.host == host) {
            let offer = action
                .step
                .as_ref()
                .and_then(|step| self.session.runbook.step(step)?.offer.as_ref());
            self.has_taken_offer |=
                succeeded && offer.is_some_and(|offer| offer.kind.name() == action.kind.name());
            if succeeded && action.follows_block {
                self.stopped_at_leave.insert(host.clone());
            }
            let text = seen.to_owned();
            action.result = Some(if succeeded { Ok(text) } else { Err(text) });
            let (kind, follows_block) = (action.kind.clone(), action.follows_block);
            if succeeded {
                self.note_block(host, &kind);
            } else if kind.blocks_start() {
                self.block_failed(host, seen);
            }
            if self.is_bar(&kind) {
                self.barred_hosts.remove(host);
                self.barred_hosts.extend(succeeded.then(|| host.clone()));
            }
            if succeeded && kind.stopped_service().is_some() && !follows_block {
                self.doubt_block(host);
            }
            self.note_stop_result(host, &kind, succeeded);
        }
    }
}

impl DecisionDraft<'_> {
    pub(crate) fn stop_service(&mut self, host: &HostName, service: &str) -> DecideResult {
        if self.state.unwanted_service() != Some((host, service)) {
            return not_yet(format!("{service} on {host} does not block this step"));
        }
        self.start_side_action(host, (catalog().built_in.stop_service)(service.into()))
    }

    pub(crate) fn take_offer(&mut self, step: &StepId) -> DecideResult {
        match self
            .state
            .open_offer()
            .filter(|_| self.state.is_current(step))
        {
            Some(offer) => self.start_side_action(&offer.host, offer.kind),
            None => not_yet("this step offers nothing now"),
        }
    }

    pub(crate) fn start_side_action(&mut self, host: &HostName, kind: Kind) -> DecideResult {
        self.start_side_action_for(None, host, kind)
    }

    pub(crate) fn start_side_action_for(
        &mut self,
        watch: Option<StepId>,
        host: &HostName,
        kind: Kind,
    ) -> DecideResult {
        self.record_side_action(watch, host, kind, false)
    }

    pub(crate) fn start_renewal(&mut self, host: &HostName, block: Kind) -> DecideResult {
        self.record_side_action(None, host, block, true)
    }

    fn record_side_action(
        &mut self,
        watch: Option<StepId>,
        host: &HostName,
        kind: Kind,
        renews: bool,
    ) -> DecideResult {
        let step = self
            .state
            .current_step()
            .filter(|_| !self.state.runs_side_action_on(host));
        let Some(step) = step.map(|step| step.id.clone()) else {
            return not_yet("an action is still running: wait for it");
        };
        let attempt = AttemptId(self.state.next_attempt);
        self.emit(Event::SideActionStarted {
            attempt,
            host: host.clone(),
            kind: kind.clone(),
            watch,
            renews,
        })?;
        self.push_effect(Effect::Attempt(ActionRequest {
            attempt,
            step,
            host: host.clone(),
            kind,
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: TIMEOUT_MS,
        }));
        Ok(())
    }

    pub(crate) fn finish_side_action(&mut self, id: AttemptId, outcome: &Outcome) -> DecideResult {
        let running = self
            .state
            .side_actions
            .iter()
            .find(|stop| stop.attempt == id && stop.result.is_none());
        let Some(SideAction {
            host,
            kind,
            renews,
            follows_block,
            ..
        }) = running.cloned()
        else {
            return Ok(());
        };
        let (succeeded, seen) = match outcome {
            Outcome::Done(report) => (true, report.seen.clone()),
            Outcome::InDoubt { why } => (false, format!("its result is unknown: {why}")),
            Outcome::Refused { why, .. }
            | Outcome::Failed { why, .. }
            | Outcome::Cancelled { why } => (false, why.clone()),
        };
        self.emit(Event::SideActionFinished {
            host: host.clone(),
            succeeded,
            seen: seen.clone(),
        })?;
        if renews {
            return Ok(());
        }
        if kind.blocks_start() {
            return self.stop_after_block(&host);
        }
        if succeeded && self.state.favours().any(|favour| favour.kind == kind) {
            let doubts = self
                .state
                .attempts
                .iter()
                .filter(|(_, open)| open.is_host_silent);
            for attempt in doubts.map(|(id, _)| *id).collect::<Vec<_>>() {
                self.check_if_it_happened(attempt)?;
            }
            return self.continue_after(&Cause::DiskFull);
        }
        let Some(service) = kind.stopped_service().filter(|_| succeeded) else {
            return Ok(());
        };
        if follows_block {
            self.bar_after_stop(&host)?;
        }
        self.recheck_after_watch(&host)?;
        if self.state.exclusion(&host).is_some() {
            // The stop has waited for the end of the process, and a service manager does not restart what it stopped.
            self.emit(Event::ExcludedHostObserved {
                host: host.clone(),
                finding: crate::Finding::Holds,
                seen,
            })?;
        }
        self.continue_after(&Cause::ServiceRuns {
            host,
            service: service.to_string(),
        })
    }
}
