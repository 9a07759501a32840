//! Commands by a person or an answers file.

use serde_json::Value;

use super::{
    DecideResult, DecisionDraft, Refusal, cannot_render, changes_are, no_such_row, not_yet,
    require_reason,
};
use crate::{
    AttemptId, Command, Event, GivenAnswer, RecordedAnswer, RenderContext, State, UndoId,
    asking::{picks, questions::lost_secret_message},
    normalize_answer,
    progress::{
        outdated::OutdatedCause,
        step_status::{
            block_reasons, not_ready_for, not_ready_reasons, row_gates, why_cannot_go_back,
            why_not_current,
        },
    },
    state::{RowStatus, SessionLifecycle, StepStatus, UndoStatus},
};
use runbook::model::{
    Confirm, Danger, HostName, Input, InputId, InputKind, ItemId, LOCAL, Step, StepId, Target,
};
use text::words::count;

/// The engineer marked the step as done by hand, and never confirmed that Firstlight runs it.
pub(super) const NOT_CONFIRMED: &str =
    "you said that it was done by hand, so nobody has confirmed that Firstlight runs it";
/// The phrase is from before the last resume.
const PHRASE_BEFORE_RESUME: &str =
    "its phrase was typed before this session was resumed: r asks for it again";
/// Longest answer in bytes. A list of a few thousand task ids fits.
const ANSWER_BYTES_MAX: usize = 1 << 20;

impl State {
    /// Returns what the session would record for an answer, or why it refuses it.
    pub(crate) fn checked_answer(
        &self,
        input: &Input,
        given: &GivenAnswer,
    ) -> Result<Option<RecordedAnswer>, Refusal> {
        self.why_answer_is_final(&input.id)
            .map_or(Ok(()), not_yet)?;
        let context = RenderContext::local(self);
        if let Some(when) = &input.when
            && context.rules_out(when)
        {
            let why = format!(
                "“{}” is not asked: {}",
                input.title,
                context.why_false(when)
            );
            return not_yet(why);
        }
        if let GivenAnswer::Text(text) = given
            && context
                .offered_choices(input)
                .iter()
                .any(|choice| choice.waits && choice.value == *text)
        {
            return not_yet("waiting: the answers change as soon as there is news");
        }
        let answer = self.validate_answer(input, given);
        answer.map_err(|why| Refusal::BadAnswer {
            input: input.title.clone(),
            why,
        })
    }

    fn validate_answer(
        &self,
        input: &Input,
        given: &GivenAnswer,
    ) -> Result<Option<RecordedAnswer>, String> {
        let text = match given {
            GivenAnswer::Withdrawn => return Ok(None),
            GivenAnswer::Secret if input.kind == InputKind::Secret => {
                return Ok(Some(RecordedAnswer::Secret));
            }
            GivenAnswer::Secret => return Err("this question does not ask for a secret".to_owned()),
            GivenAnswer::Text(_) if input.kind == InputKind::Secret => {
                return Err(
                    "this question asks for a secret, which is never written down".to_owned(),
                );
            }
            GivenAnswer::Text(text) | GivenAnswer::Pick(text) => text,
        };
        if text.len() > ANSWER_BYTES_MAX {
            return Err(format!(
                "the answer is longer than {ANSWER_BYTES_MAX} bytes"
            ));
        }
        let written = text.as_str();
        let text = normalize_answer(&input.kind, written)?;
        match &input.kind {
            InputKind::Host(group)
                if !self
                    .inventory()
                    .hosts_of(group)
                    .iter()
                    .any(|host| host.as_str() == text) =>
            {
                return Err(format!("there is no host {text} in group {group}"));
            }
            InputKind::Host(_)
                if let Some(why) = self.why_host_cannot_answer(input, &text.as_str().into()) =>
            {
                return Err(why);
            }
            InputKind::Pick { value, .. } => {
                let entries = RenderContext::local(self).nameable_entries(input);
                let is_exact = |entry| {
                    crate::values::context::member_text(entry, value)
                        .is_some_and(|own| own == written)
                };
                let text = if entries.iter().any(is_exact) {
                    written
                } else {
                    &text
                };
                return picks::choose(input, &entries, text).map(Some);
            }
            InputKind::Choice(choices) => {
                let choice = choices.iter().find(|choice| choice.value == text);
                let context = RenderContext::local(self);
                if let Some(why) = choice.and_then(|choice| context.why_ruled_out(choice)) {
                    let offered: Vec<_> = context
                        .offered_choices(input)
                        .iter()
                        .map(|choice| format!("“{}”", choice.value))
                        .collect();
                    return Err(format!(
                        "“{text}” is not offered, only {}. The reason: {why}",
                        offered.join(", ")
                    ));
                }
            }
            InputKind::Text(_)
            | InputKind::Rows { .. }
            | InputKind::Duration
            | InputKind::Limit
            | InputKind::Path
            | InputKind::Host(_)
            | InputKind::Secret
            | InputKind::YesNoUnsure => {}
        }
        Ok(Some(RecordedAnswer::Text(text)))
    }
}

impl DecisionDraft<'_> {
    pub(super) fn emit_unless(&mut self, is_redundant: bool, event: Event) -> DecideResult {
        if is_redundant {
            Ok(())
        } else {
            self.emit(event)
        }
    }

    pub(super) fn withdraw_limits(&mut self) -> DecideResult {
        let mut events = self.state.withdrawals_of_limits().into_iter();
        events.try_for_each(|event| self.emit(event))
    }

    pub(super) fn acknowledge(&mut self, item: &ItemId, shown: &str) -> DecideResult {
        if !self
            .state
            .runbook()
            .consequences
            .iter()
            .any(|entry| &entry.id == item)
        {
            return Err(Refusal::NoSuch(format!("consequence {item}")));
        }
        if self.state.acknowledged.contains(item) {
            return Ok(());
        }
        self.emit(Event::Acknowledged {
            item: item.clone(),
            shown: shown.to_owned(),
        })
    }

    pub(super) fn begin(&mut self) -> DecideResult {
        if self.state.lifecycle != SessionLifecycle::Opening {
            return not_yet("the session has already started");
        }
        let runbook = self.state.runbook();
        let unaccepted = runbook
            .consequences
            .iter()
            .filter(|item| !self.state.acknowledged.contains(&item.id))
            .count();
        if unaccepted > 0 {
            return not_yet(format!(
                "{} not accepted yet",
                count(unaccepted as u64, "consequence")
            ));
        }
        let context = RenderContext::local(&self.state);
        let missing = runbook
            .inputs
            .iter()
            .find(|input| !input.optional && context.answer(input).is_none());
        if let Some(input) = missing {
            return not_yet(format!("“{}” is not answered", input.title));
        }
        self.emit(Event::Began)
    }

    pub(super) fn answer(&mut self, id: &InputId, given: &GivenAnswer) -> DecideResult {
        let question = self.before.runbook().input(id);
        let (step, input) = question.ok_or_else(|| Refusal::NoSuch(format!("question {id}")))?;
        let answer = self.state.checked_answer(input, given)?;
        let is_secret = input.kind == InputKind::Secret;
        let step = step.and_then(|step| self.state.step(&step.id));
        let has_begun = step.is_some_and(|step| step.status == StepStatus::Active);
        if has_begun && !is_secret && self.state.answers.get(id) == answer.as_ref() {
            return Ok(());
        }
        self.emit(Event::Answered {
            input: id.clone(),
            answer,
        })?;
        if is_secret {
            return self.continue_with_secret(id, &lost_secret_message(input));
        }
        self.redo_outdated(OutdatedCause::NewAnswer(input))
            .map(drop)
    }

    /// Continues what was waiting for a secret: stopped hosts, and checks whether an action has happened.
    fn continue_with_secret(&mut self, secret: &InputId, stop_reason: &str) -> DecideResult {
        let current = self.state.current_step();
        let Some(step) = current.filter(|step| {
            let model = self.state.runbook_step(&step.id);
            model.is_some_and(|model| self.state.uses_secret(model, secret))
        }) else {
            return Ok(());
        };
        let id = step.id.clone();
        let hosts = step.hosts_where(|row| match &row.status {
            RowStatus::Stopped { why, .. } => why == stop_reason,
            RowStatus::InDoubt { .. } => true,
            _ => false,
        });
        for host in hosts {
            match self.retry(&id, &host) {
                // Something else blocks this host; its status says so.
                Ok(()) | Err(Refusal::NotYet(_)) => {}
                Err(refusal) => return Err(refusal),
            }
        }
        Ok(())
    }

    pub(super) fn tick(&mut self, step: &StepId, item: &ItemId, on: bool) -> DecideResult {
        let model = self.runbook_step(step)?;
        if !model.checklist.iter().any(|entry| &entry.id == item) {
            return Err(Refusal::NoSuch(format!("checklist item {item}")));
        }
        let ticked = self.step(step)?.ticked.contains(item);
        self.emit_unless(
            ticked == on,
            Event::Ticked {
                step: step.clone(),
                item: item.clone(),
                on,
            },
        )
    }

    pub(super) fn run(
        &mut self,
        id: &StepId,
        typed: Option<&str>,
        shown: &str,
        seen_seq: u64,
        unattended: bool,
    ) -> DecideResult {
        let model = self.runbook_step(id)?;
        let step = self.step(id)?;
        // A step that was only marked as done by hand runs like a new one.
        let is_unconfirmed = step.is_unconfirmed(model);
        // A phrase that was typed before the last resume has to be typed again.
        let needs_phrase_again = step.needs_phrase_again();
        if step.status != StepStatus::Ready && !is_unconfirmed && !needs_phrase_again {
            let why = block_reasons(&self.state, id, self.now)
                .into_iter()
                .next()
                .map(|(_, why)| why);
            return not_yet(why.unwrap_or_else(|| "it is already running or done".to_owned()));
        }
        if self.state.is_paused {
            return not_yet("the session is paused: nothing new is started until you continue (p)");
        }
        if let Some(why) = not_ready_for(&self.state, step, model, unattended)
            .into_iter()
            .next()
        {
            return not_yet(why);
        }
        if seen_seq < step.prompt_seq {
            return Err(Refusal::StaleScreen);
        }
        if let Confirm::Phrase(phrase) = &model.confirm {
            let phrase = RenderContext::local(&self.state)
                .render_phrase(phrase)
                .map_err(cannot_render("the phrase"))?;
            let is_limited = unattended && self.state.has_limit_for(model);
            if !is_limited && !typed.is_some_and(|typed| text::phrase::is_same(typed, &phrase)) {
                return Err(Refusal::WrongPhrase { phrase });
            }
        }
        if !unattended {
            self.withdraw_limits()?;
            let boxes = self.state.boxes_of_phrase(id).into_iter();
            for item in boxes.map(|item| item.id.clone()).collect::<Vec<_>>() {
                self.tick(id, &item, true)?;
            }
        }
        let hosts = self.pending_hosts(model)?;
        if model.confirm != Confirm::None {
            let typed = typed.map(str::to_owned);
            self.emit(Event::Confirmed {
                step: id.clone(),
                typed,
                shown: shown.to_owned(),
                seen_seq,
                unattended,
            })?;
        }
        if is_unconfirmed {
            let hosts = self
                .step(id)?
                .hosts_where(|row| !row.status.is_done() && !row.status.has_open_attempt());
            return self.restart_rows(id, hosts);
        }
        if needs_phrase_again {
            return self.continue_with_phrase(id);
        }
        self.emit(Event::StepStarted {
            step: id.clone(),
            hosts,
        })
    }

    /// Continues on stopped hosts. If there are none, hosts with failed checks start again.
    fn continue_with_phrase(&mut self, id: &StepId) -> DecideResult {
        let (step, model) = (self.step(id)?, self.runbook_step(id)?);
        let stopped = step.hosts_where(|row| row.status.is_stopped());
        if !stopped.is_empty() {
            return stopped
                .iter()
                .try_for_each(|host| self.start_next_action(id, host));
        }
        let not_passed = step.hosts_where(|row| {
            row.status.is_verifying()
                && row_gates(model, row, self.now)
                    .iter()
                    .any(|gate| !gate.has_passed)
        });
        not_passed
            .iter()
            .try_for_each(|host| self.restart_row(id, host))
    }

    /// The hosts on which a step has to run.
    pub(crate) fn pending_hosts(&self, model: &Step) -> Result<Vec<HostName>, Refusal> {
        let mut hosts = self.target_hosts(model)?;
        hosts.retain(|host| {
            let row = self.state.row(&model.id, host);
            !row.is_some_and(|row| row.status.is_done())
        });
        Ok(hosts)
    }

    fn target_hosts(&self, step: &Step) -> Result<Vec<HostName>, Refusal> {
        Ok(match &step.on {
            Target::Local => vec![HostName::from(LOCAL)],
            Target::Group(group) => self.state.hosts_for(step, group),
            Target::Host(text) => {
                let name = RenderContext::local(&self.state)
                    .render(text)
                    .map_err(cannot_render("the host of this step"))?;
                let host = HostName(name);
                if host.as_str() != LOCAL && self.state.inventory().host(&host).is_none() {
                    return Err(Refusal::NoSuch(format!("host {host} in the inventory")));
                }
                if let Some(excluded) = self.state.exclusion(&host) {
                    return not_yet(excluded.describe());
                }
                vec![host]
            }
        })
    }

    /// Why a started step cannot continue: an earlier step has to run again first. Unknown results can still be
    /// settled.
    pub(super) fn why_command_must_wait(&self, command: &Command) -> Option<String> {
        let (Command::Run { step: id, .. }
        | Command::Retry { step: id, .. }
        | Command::Kill { step: id, .. }
        | Command::Skip { step: id, .. }
        | Command::ByHand { step: id, .. }
        | Command::Waive { step: id, .. }
        | Command::EnterValue { step: id, .. }
        | Command::Override { step: id, .. }) = command
        else {
            return None;
        };
        let step = self
            .state
            .step(id)
            .filter(|step| step.status == StepStatus::Active)?;
        let settles_doubt = step.rows.iter().any(|row| {
            let is_target = match command {
                Command::Retry { host, .. }
                | Command::ByHand {
                    host: Some(host), ..
                } => &row.host == host,
                Command::ByHand { host: None, .. } => true,
                _ => false,
            };
            is_target && row.status.is_in_doubt()
        });
        why_not_current(&self.state, id).filter(|_| !settles_doubt)
    }

    pub(crate) fn retry(&mut self, id: &StepId, host: &HostName) -> DecideResult {
        let step = self.step(id)?;
        let row = step.row(host).ok_or_else(|| no_such_row(id, host))?;
        let is_unconfirmed = step.is_unconfirmed(self.runbook_step(id)?);
        match &row.status {
            RowStatus::Stopped { .. } | RowStatus::Verifying { .. } if is_unconfirmed => {
                not_yet(NOT_CONFIRMED)
            }
            RowStatus::Stopped { .. } | RowStatus::Verifying { .. }
                if step.needs_phrase_again() =>
            {
                not_yet(PHRASE_BEFORE_RESUME)
            }
            RowStatus::Stopped { .. } => self.start_next_action(id, host),
            // The checks fail, so run all actions again.
            RowStatus::Verifying { .. } => self.restart_row(id, host),
            RowStatus::InDoubt { attempt, .. } => self.check_if_it_happened(*attempt),
            RowStatus::Waiting
            | RowStatus::Running { .. }
            | RowStatus::Excluded { .. }
            | RowStatus::Done { .. } => not_yet(format!("there is nothing to run again on {host}")),
        }
    }

    pub(crate) fn skip(&mut self, id: &StepId, reason: &str) -> DecideResult {
        let model = self.runbook_step(id)?;
        if !model.may_skip {
            let why = "this step cannot be skipped; do it by hand (h), or override a check (o)";
            return not_yet(why);
        }
        let step = self.step(id)?;
        let has_open_attempt = step.rows.iter().any(|row| row.status.has_open_attempt());
        if !matches!(step.status, StepStatus::Ready | StepStatus::Active) || has_open_attempt {
            return not_yet(
                "only the current step can be skipped, and only while none of its actions is running",
            );
        }
        require_reason(reason)?;
        self.emit(Event::StepSkipped {
            step: id.clone(),
            reason: reason.to_owned(),
        })
    }

    pub(super) fn go_back(&mut self, id: &StepId, reason: &str) -> DecideResult {
        self.step(id)?;
        why_cannot_go_back(&self.state, id).map_or(Ok(()), not_yet)?;
        require_reason(reason)?;
        self.emit(Event::WentBack {
            automatic: false,
            step: id.clone(),
            reason: reason.to_owned(),
        })
    }

    pub(super) fn mark_done_by_hand(
        &mut self,
        id: &StepId,
        host: Option<&HostName>,
        reason: &str,
    ) -> DecideResult {
        require_reason(reason)?;
        let model = self.runbook_step(id)?;
        let change_count = self.state.open_change_count();
        if change_count > 0 && model.runs_undo() {
            return not_yet(format!(
                "{} still on the list (u): undo each by hand and confirm it there, then run this step",
                changes_are(change_count)
            ));
        }
        let step = self.step(id)?;
        match step.status {
            StepStatus::Ready => {
                if let Some(why) = not_ready_reasons(&self.state, step, model)
                    .into_iter()
                    .next()
                {
                    return not_yet(why);
                }
                let hosts = self.pending_hosts(model)?;
                // A new step runs on all hosts, and nobody has confirmed the others.
                if let Some(host) = host.filter(|_| hosts.len() > 1) {
                    return not_yet(format!(
                        "this step also runs on other hosts and has not started: start it (r), then say what you did on {host}"
                    ));
                }
                self.emit(Event::StepStarted {
                    step: id.clone(),
                    hosts,
                })?;
            }
            StepStatus::Active => {}
            StepStatus::Locked | StepStatus::Closed(_) => {
                return not_yet("this is not the current step");
            }
        }
        let step = self.step(id)?;
        let idle_hosts = step.hosts_where(|row| {
            host.is_none_or(|host| &row.host == host)
                && matches!(
                    row.status,
                    RowStatus::Waiting | RowStatus::Stopped { .. } | RowStatus::InDoubt { .. }
                )
        });
        if idle_hosts.is_empty() {
            return not_yet("an action is running, or all actions are already done");
        }
        for host in idle_hosts {
            self.emit(Event::RowByHand {
                step: id.clone(),
                host,
                reason: reason.to_owned(),
            })?;
        }
        Ok(())
    }

    pub(super) fn resolve_doubt(
        &mut self,
        attempt: AttemptId,
        happened: bool,
        reason: &str,
    ) -> DecideResult {
        let in_doubt = self
            .state
            .attempts
            .get(&attempt)
            .is_some_and(|attempt| attempt.doubt.is_some());
        if !in_doubt {
            return Err(Refusal::NoSuch(format!(
                "action {attempt} with an unknown result"
            )));
        }
        require_reason(reason)?;
        let outputs = Value::Null;
        self.emit(Event::DoubtSettled {
            attempt,
            happened,
            how: format!("the engineer says: {reason}"),
            by_person: true,
            outputs,
        })
    }

    pub(super) fn undo_by_hand(&mut self, entry: UndoId, reason: &str) -> DecideResult {
        let is_open = self
            .state
            .undo
            .iter()
            .any(|change| change.id == entry && change.status.is_open());
        let is_running = self
            .state
            .attempts
            .values()
            .any(|attempt| attempt.undoes == Some(entry));
        if !is_open || is_running {
            return not_yet("that change is already undone, or being undone");
        }
        require_reason(reason)?;
        self.emit(Event::UndoByHand {
            entry,
            reason: reason.to_owned(),
        })
    }

    pub(super) fn abandon(&mut self, reason: &str) -> DecideResult {
        if matches!(self.state.lifecycle, SessionLifecycle::Ending { .. }) {
            return not_yet("the session is already ending");
        }
        let (interrupted, others): (Vec<_>, Vec<_>) =
            self.state.attempts.iter().partition(|(_, attempt)| {
                attempt.doubt.is_none() && attempt.kind.facts().can_interrupt
            });
        let interrupted: Vec<_> = interrupted.into_iter().map(|(id, _)| *id).collect();
        // A stop command that never ends must not block the abort: the cleanup stops the service again.
        let may_stop_again = others.iter().all(|(_, attempt)| {
            attempt.undoes.is_none()
                && attempt.kind.stopped_service().is_some()
                && self.state.is_idempotent(attempt)
        });
        if !may_stop_again {
            let why = "an action is running or has an unknown result: wait for it, or say whether it happened (d), then abort. \
                       Pause (p) starts nothing new";
            return not_yet(why);
        }
        require_reason(reason)?;
        let in_doubt = self
            .state
            .attempts
            .iter()
            .filter(|(_, attempt)| attempt.doubt.is_some());
        for attempt in in_doubt.map(|(id, _)| *id).collect::<Vec<_>>() {
            let how = "unknown, and the session was aborted: the cleanup stops it again".to_owned();
            self.emit(Event::DoubtSettled {
                attempt,
                happened: false,
                by_person: false,
                how,
                outputs: Value::Null,
            })?;
        }
        let replaced = self
            .state
            .undo
            .iter()
            .filter(|entry| entry.status == UndoStatus::Open);
        let replaced: Vec<_> = replaced
            .filter_map(|entry| Some((entry.id, self.state.replacing_step(entry)?.id.clone())))
            .collect();
        for (entry, by) in replaced {
            self.emit(Event::UndoSettled { entry, by })?;
        }
        self.register_half_done_undo()?;
        self.emit(Event::Abandoned {
            reason: reason.to_owned(),
        })?;
        self.end_needless_waits()?;
        for attempt in interrupted {
            self.push_effect(crate::Effect::Interrupt(attempt));
        }
        // Without this, nothing could be undone.
        self.emit_unless(!self.state.is_paused, Event::Continued)
    }

    /// The clean-up goes on after an abort, but without the checks whose condition the abort has made false.
    fn end_needless_waits(&mut self) -> DecideResult {
        for (step, phase, model) in self.before.steps_with_phases() {
            let context = RenderContext::local(&self.state);
            if let Some(when) = &model.when
                && phase.always
                && model.danger == Danger::Reads
                && matches!(step.status, StepStatus::Ready | StepStatus::Active)
                && !step.rows.iter().any(|row| row.status.has_open_attempt())
                && RenderContext::local(self.before).is_true(when)
                && context.applies_if_known(Some(when)) == Some(false)
            {
                let (step, why) = (step.id.clone(), context.why_false(when));
                self.emit(Event::StepNotNeeded { step, why })?;
            }
        }
        Ok(())
    }
}
