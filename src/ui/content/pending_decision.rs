//! The current decision: its answers, and the later steps that it also confirms.

use std::sync::Arc;

use crate::{
    content::{
        messages,
        model::{self, PageItem},
        resume,
        switch::switches,
    },
    flows::correction,
    keys::{
        handlers::{KeyPress, Situation},
        selection::{self, selected_item},
        step_keys,
    },
    ui_state::{QuestionId, UiState},
};
use crossterm::event::KeyCode;
use runbook::model::{
    ConfirmedWith, Danger, DecisionScreen, Input, InputId, InputKind, Step, StepId,
};
use session::{
    Command, GivenAnswer, Question, RecordedAnswer, RenderContext, State, StepDisplayStatus,
    StepQuestion, StepState, StepStatus, block_reasons, display_status,
};

/// Everything that the engineer has confirmed in this wizard.
#[derive(Default)]
pub struct ConfirmationTracker {
    /// Confirmations that cover later steps.
    confirmed: session::Confirmations,
    /// Confirmations that the engine has not replied to yet, with their request ids.
    pending: Vec<(u64, ConfirmedWith)>,
    /// The last step that was started because it was confirmed earlier, the question behind it, and the number of answers then.
    last_started: Option<(StepId, u64, usize)>,
    /// The step that runs as soon as these answers are recorded.
    awaited_answers: Option<(StepId, Vec<InputId>)>,
    /// The step that runs again as soon as this question has this answer.
    awaited_correction: Option<(StepId, InputId, String)>,
    /// The id of a request to go back, and the state to restore if the engine refuses it.
    rollback: Option<(u64, Box<Self>)>,
}

impl ConfirmationTracker {
    /// Records that a command was sent with this request id.
    pub fn record_command(&mut self, request_id: u64, command: &Command) {
        if matches!(command, Command::GoBack { .. }) {
            // After going back, the engineer is asked again.
            let before = std::mem::take(self);
            self.rollback = Some((request_id, Box::new(before)));
        }
        self.pending
            .extend(session::Confirmations::confirmed_by(command).map(|with| (request_id, with)));
    }

    /// Records the engine's reply to a request.
    pub fn record_reply(&mut self, request_id: u64, is_accepted: bool) {
        if let Some((_, before)) = self.rollback.take_if(|(id, _)| *id == request_id)
            && !is_accepted
        {
            *self = *before;
        }
        if let Some(index) = self.pending.iter().position(|(id, _)| *id == request_id) {
            let (_, with) = self.pending.remove(index);
            if is_accepted {
                self.confirmed.push(with);
            }
        }
        if !is_accepted {
            self.awaited_answers = None;
            self.awaited_correction = None;
        }
    }

    /// Lets the steps that only read run again without a question, from this one up to the next decision.
    pub fn cover_reading_from(&mut self, state: &State, first: &StepId) {
        let steps = state
            .runbook()
            .all_steps()
            .skip_while(|model| model.id != *first);
        let before = steps.take_while(|model| {
            model.danger == Danger::Reads
                && !model
                    .inputs
                    .iter()
                    .any(|input| matches!(input.kind, InputKind::Pick { .. }))
        });
        before
            .flat_map(|model| &model.with)
            .for_each(|with| self.confirmed.push(with.clone()));
    }

    /// Records that the answer to a question of an earlier step is being corrected.
    pub fn record_correction(&mut self, model: &Step, input: &InputId, value: &str) {
        self.confirmed = session::Confirmations::for_step(model);
        self.awaited_correction = Some((model.id.clone(), input.clone(), value.to_owned()));
    }
}

/// A decision that waits for the engineer.
#[derive(Clone, Copy)]
pub struct PendingDecision<'a> {
    pub step: &'a StepState,
    pub model: &'a Step,
    pub decision: &'a DecisionScreen,
}

impl PendingDecision<'_> {
    /// True if Enter runs the step, instead of choosing an answer.
    pub fn runs_step(&self) -> bool {
        self.model.inputs.is_empty() && self.model.danger > Danger::Reads
    }

    /// Identifies the question as it is now.
    pub fn question_id(&self, state: &State) -> Option<QuestionId> {
        Some((state.position(&self.step.id)?, self.step.prompt_seq))
    }

    /// The one answer with which this step ends the session. Its number differs from page to page.
    pub fn exit(&self, state: &State) -> Option<PageItem> {
        let end = self.model.ends.as_ref().filter(|end| end.then.is_none())?;
        let input = decision_question(state, self.model)?;
        let mut answered = state.clone();
        let offered = RenderContext::local(state).offered_choices(input);
        let mut exits = offered.into_iter().filter(|choice| {
            let answer = RecordedAnswer::Text(choice.value.clone());
            Arc::make_mut(&mut answered.answers).insert(input.id.clone(), answer);
            RenderContext::local(&answered).applies_if_known(Some(&end.when)) == Some(true)
        });
        let only = exits.next().filter(|_| exits.next().is_none())?;
        Some(PageItem::Offer(input.id.clone(), only.value.clone()))
    }

    /// True if there are findings to read.
    pub fn has_evidence(&self) -> bool {
        !self.decision.evidence.is_empty() || self.decision.table.is_some()
    }
}

/// The current step, unless the engineer has chosen another page.
fn followed_step<'a>(state: &'a State, ui: &UiState) -> Option<(&'a StepState, &'a Step)> {
    model::current(state).filter(|_| {
        !ui.shows_details
            && ui.viewing.is_none()
            && model::is_in_progress(state)
            && state.lesson().is_none()
    })
}

/// Identifies the lesson on the screen.
pub fn lesson_id(state: &State, ui: &UiState) -> Option<QuestionId> {
    let item = state
        .lesson()
        .filter(|_| ui.viewing.is_none() && !ui.shows_details)?;
    Some((state.position(&item.first.id)?, u64::MAX))
}

/// The decision on the screen. A step that is already confirmed asks only if it runs again.
pub fn pending_decision<'a>(situation: Situation<'a>, ui: &UiState) -> Option<PendingDecision<'a>> {
    let state = situation.state;
    followed_step(state, ui).filter(|_| !resume::is_checking(situation, ui))?;
    let Question::Step(StepQuestion {
        step,
        model,
        inputs,
        ..
    }) = state.question()?
    else {
        return None;
    };
    let decision = decision_of(state, model)?;
    if ui.confirmations.confirmed.runs_unasked(state, step, model)
        || model.decision.is_none() && session::awaits_recheck(state, model)
    {
        return None;
    }
    // A decision has one answer. If more are needed, the page of the step asks for all of them.
    let first = decision_question(state, model).map(|input| &input.id);
    let needs_more = inputs
        .iter()
        .any(|open| open.is_required && first != Some(&open.input.id));
    (!needs_more).then_some(PendingDecision {
        step,
        model,
        decision,
    })
}

/// A step that is usually confirmed with an earlier one gets a decision of its own, for the time after a resume.
pub fn decision_of<'a>(state: &State, model: &'a Step) -> Option<&'a DecisionScreen> {
    static CONTINUE: DecisionScreen = DecisionScreen {
        alert: None,
        headline: runbook::text::Text(String::new()),
        warns: false,
        means: None,
        costs: None,
        facts: Vec::new(),
        proof: Vec::new(),
        timeline: None,
        evidence: Vec::new(),
        table: None,
    };
    let is_plain = || {
        // After going back to a question, the engineer wants to change its answer.
        let is_revisited =
            !model.inputs.is_empty() && state.went_back_to.as_ref() == Some(&model.id);
        !(model.with.is_empty() || model.is_manual() || is_revisited) && has_decisions(state)
    };
    model
        .decision
        .as_ref()
        .or_else(|| is_plain().then_some(&CONTINUE))
}

pub fn has_decisions(state: &State) -> bool {
    state
        .runbook()
        .all_steps()
        .any(|step| step.decision.is_some())
}

/// True while steps run without questions, in a runbook with decisions. Then the progress is shown instead of single
/// steps.
pub fn shows_progress(situation: Situation<'_>, ui: &UiState) -> bool {
    let state = situation.state;
    if resume::is_checking(situation, ui) {
        return true;
    }
    let Some((step, model)) = followed_step(state, ui)
        .filter(|_| !state.is_paused && has_decisions(state) && state.held_change().is_none())
    else {
        return false;
    };
    match display_status(state, step, situation.now) {
        StepDisplayStatus::Running | StepDisplayStatus::Verifying => !step.is_unconfirmed(model),
        StepDisplayStatus::InDoubt if state.is_checking_doubt() => true,
        // The page of the problem follows, once the other hosts and the checks of earlier steps have answered.
        StepDisplayStatus::Failed | StepDisplayStatus::InDoubt | StepDisplayStatus::Blocked => {
            (state.is_busy() || state.is_rechecking())
                && ui.dismissed_problem.is_none()
                && state.problem(situation.now).is_none()
        }
        // The session is about to start it.
        StepDisplayStatus::Ready
            if model.decision.is_none() && session::awaits_recheck(state, model) =>
        {
            true
        }
        StepDisplayStatus::Ready => {
            block_reasons(state, &step.id, situation.now).is_empty()
                && ui.confirmations.confirmed.runs_unasked(state, step, model)
        }
        _ => false,
    }
}

/// True if a key was pressed after this question was visible to its end; otherwise a message says why it cannot answer.
pub fn check_was_visible(
    ui: &mut UiState,
    question: Option<QuestionId>,
    pressed: KeyPress,
) -> bool {
    let why = match ui
        .visible_question
        .filter(|(visible, _)| Some(*visible) == question)
    {
        _ if pressed.is_held => messages::KEY_HELD,
        None => messages::MORE_BELOW,
        Some((_, since)) if pressed.read_at < since => messages::NOT_DRAWN,
        Some((_, since)) if pressed.is_too_soon_after(since) => messages::TOO_SOON,
        Some(_) => return true,
    };
    ui.show_message(why);
    false
}

/// One of the offered answers.
#[derive(Debug, Clone, PartialEq)]
pub struct Offer {
    /// The value that is recorded.
    pub value: String,
    /// The text on the screen.
    pub label: String,
    /// Its meaning and its consequences.
    pub meaning: Option<String>,
    /// Its row in a table of the answers; empty if it has none.
    pub cells: Vec<String>,
    /// True if it is recommended.
    pub is_recommended: bool,
    /// Why it is, if it is.
    pub because: Option<String>,
    /// What it does, for the lines below a table of plans.
    pub does: Option<String>,
    /// True if it belongs into a table of plans, also while its costs are unknown.
    pub is_plan: bool,
}

impl Offer {
    /// Its item on the page.
    pub fn item(&self, input: &Input) -> PageItem {
        PageItem::Offer(input.id.clone(), self.value.clone())
    }
}

/// The question of a decision, with its answers.
pub fn question_with_offers<'a>(
    state: &'a State,
    model: &'a Step,
) -> Option<(&'a Input, Vec<Offer>)> {
    decision_question(state, model).map(|input| (input, offers(state, input)))
}

/// The question of a decision.
pub fn decision_question<'a>(state: &'a State, model: &'a Step) -> Option<&'a Input> {
    model.decision.as_ref()?;
    state.questions_of(model).find(|input| {
        matches!(
            input.kind,
            InputKind::Choice(_)
                | InputKind::YesNoUnsure
                | InputKind::Pick { .. }
                | InputKind::Host(_)
        )
    })
}

/// The offered answers; empty if any text is possible.
pub fn offers(state: &State, input: &Input) -> Vec<Offer> {
    let context = RenderContext::local(state);
    let values: Vec<String> = match &input.kind {
        InputKind::Choice(_) => {
            let recommended = context
                .recommended_choice(input)
                .map(|choice| &choice.value);
            let offers = context.offered_choices(input).into_iter().map(|choice| {
                let words = context.choice_words(choice);
                let unfinished = || choice.means.as_ref().map(|means| context.display(means));
                Offer {
                    value: choice.value.clone(),
                    label: words.shown.unwrap_or_else(|| choice.value.clone()),
                    meaning: words.means.or_else(unfinished),
                    is_plan: words.cells.is_some(),
                    cells: words.cells.unwrap_or_default(),
                    is_recommended: recommended == Some(&choice.value),
                    because: words.because,
                    does: words.does,
                }
            });
            return offers.collect();
        }
        InputKind::YesNoUnsure => input
            .kind
            .choice_values()
            .into_iter()
            .map(str::to_owned)
            .collect(),
        InputKind::Host(group) => state
            .inventory()
            .hosts_of(group)
            .iter()
            .map(ToString::to_string)
            .collect(),
        InputKind::Pick { .. } => {
            let all = context.pick_entries(input);
            crate::content::pick_list::entries(state, input)
                .iter()
                .map(|entry| session::exact_answer(input, &all, entry).unwrap_or_default())
                .collect()
        }
        _ => Vec::new(),
    };
    values
        .into_iter()
        .map(|value| Offer {
            label: match &input.kind {
                InputKind::Host(_) if state.exclusion(&value.as_str().into()).is_some() => {
                    format!("{value} (excluded)")
                }
                _ => value.clone(),
            },
            value,
            meaning: None,
            cells: Vec::new(),
            is_recommended: false,
            because: None,
            does: None,
            is_plan: false,
        })
        .collect()
}

/// The current answer: by a person, or the default.
pub fn current_answer(state: &State, input: &Input) -> Option<String> {
    RenderContext::local(state)
        .answer(input)
        .and_then(answer_value)
}

/// The answer that is selected at first.
pub fn proposed_answer(state: &State, input: &Input) -> Option<String> {
    RenderContext::local(state)
        .proposed_answer(input)
        .and_then(answer_value)
}

fn answer_value(answer: RecordedAnswer) -> Option<String> {
    match answer {
        RecordedAnswer::Text(text) | RecordedAnswer::Picked { value: text, .. } => Some(text),
        RecordedAnswer::Secret => None,
    }
}

/// Answers that must be recorded before a step runs, because the proposed answer is not the default. `None` as the
/// answer means that the engineer has to choose.
pub fn answers_to_send(state: &State, model: &Step) -> Vec<(InputId, Option<String>)> {
    let unanswered = state
        .questions_of(model)
        .filter(|input| !state.answers.contains_key(&input.id) && must_be_answered(state, input));
    let differing =
        unanswered.filter(|input| proposed_answer(state, input) != current_answer(state, input));
    differing
        .map(|input| (input.id.clone(), proposed_answer(state, input)))
        .collect()
}

/// False if the engineer may pass over a question.
pub fn must_be_answered(state: &State, input: &Input) -> bool {
    !input.optional || RenderContext::local(state).must_choose(input)
}

/// True if the engineer has to choose, because no answer is recommended.
pub fn is_undecided(situation: Situation<'_>, ui: &UiState) -> bool {
    let question = pending_decision(situation, ui)
        .and_then(|pending| decision_question(situation.state, pending.model));
    question.is_some_and(|input| {
        (matches!(input.kind, InputKind::Choice(_))
            || matches!(input.kind, InputKind::Pick { .. }) && !input.optional)
            && proposed_answer(situation.state, input).is_none()
            || RenderContext::local(situation.state).must_choose(input)
    })
}

fn is_open(state: &State, id: &StepId) -> bool {
    state.step(id).is_some_and(|step| !step.is_closed())
}

/// Titles of the steps that this one also confirms.
pub fn covered_step_titles(state: &State, id: &StepId) -> Vec<String> {
    let covered = state.runbook().all_steps().filter(|step| {
        // If several steps confirm this one, the next of them counts.
        let next = step
            .with
            .iter()
            .find(|with| matches!(with, ConfirmedWith::Step(id) if is_open(state, id)));
        next == Some(&ConfirmedWith::Step(id.clone()))
            && !state.runbook().is_branch(step)
            && !state.is_off_route(step)
            && !step.may_be_agreed()
            && is_open(state, &step.id)
    });
    let may_end_before = |later: &StepId| {
        let rest = state
            .runbook()
            .all_steps()
            .skip_while(|step| step.id != *id);
        state
            .phase_and_step(later)
            .is_some_and(|(phase, _)| !phase.always)
            && rest
                .take_while(|step| step.id != *later)
                .any(|step| step.ends.is_some())
    };
    let may_be_left_out = |later: &Step| {
        state.runbook_step(id).is_some_and(|own| {
            later.unless.is_some() && later.unless != own.unless
                || !later.route.is_empty() && later.route != own.route
        })
    };
    covered
        .map(|step| {
            let is_open = may_end_before(&step.id) || may_be_left_out(step);
            step.title.clone() + text::compose::only_if(is_open, " (only if the plan needs it)")
        })
        .collect()
}

/// Lets the step go on that a resume holds back. That also confirms the steps that follow it without a question,
/// but stands for no phrase.
pub fn go_on(state: &State, ui: &mut UiState) {
    if let Some((held, _)) = state.held_change()
        && !(state.runbook().all_steps())
            .any(|other| other.has_phrase_of(held) || held.has_phrase_of(other))
    {
        let with = ConfirmedWith::Step(held.id.clone());
        ui.confirmations.pending.push((ui.next_request_id, with));
    }
    ui.send(Command::Continue);
}

/// Selects the answer with this number.
pub fn select_number(situation: Situation<'_>, ui: &mut UiState, code: KeyCode) {
    if let Some(pending) = pending_decision(situation, ui)
        && let Some(number @ 1..) = code.as_char().and_then(|digit| digit.to_digit(10))
        && let Some(answer) = selection::decision_items(situation.state, pending)
            .into_iter()
            .nth(number as usize - 1)
    {
        ui.select(Some(answer));
    }
}

/// Accepts the selected answer and continues with the step.
pub fn accept_answer(situation: Situation<'_>, ui: &mut UiState, pending: PendingDecision<'_>) {
    let (state, id) = (situation.state, &pending.step.id);
    match selected_item(situation, ui) {
        Some(PageItem::Correction(earlier)) => correction::open_dialog(state, ui, earlier),
        Some(PageItem::Question(id))
            if let Some(switch) =
                switches(state, pending.model).find(|switch| switch.input.id == id) =>
        {
            ui.send(switch.command());
            ui.select(None);
        }
        Some(PageItem::Question(input))
            if let Some(file) = crate::content::evidence_files::table_for_input(state, &input) =>
        {
            crate::flows::table_viewer::open(ui, file, Some(input));
        }
        _ if step_keys::is_open_box_selected(situation, ui) => {
            step_keys::acknowledge(situation, ui);
        }
        None if is_undecided(situation, ui) => ui.show_message(messages::CHOOSE_AN_ANSWER),
        Some(PageItem::Offer(input, value))
            if let Some(question) = decision_question(state, pending.model)
                && !(state.answers.contains_key(&input)
                    && current_answer(state, question).as_ref() == Some(&value)) =>
        {
            answer_then_run(ui, id, vec![(input, given_for_offer(question, value))]);
        }
        _ => step_keys::run(situation, ui),
    }
}

/// The answer for a chosen offer.
pub fn given_for_offer(question: &Input, value: String) -> GivenAnswer {
    match question.kind {
        InputKind::Pick { .. } => GivenAnswer::Pick(value),
        _ => GivenAnswer::Text(value),
    }
}

/// Records answers, then runs the step.
pub fn answer_then_run(ui: &mut UiState, step: &StepId, answers: Vec<(InputId, GivenAnswer)>) {
    let inputs = answers.iter().map(|(input, _)| input.clone()).collect();
    ui.confirmations.awaited_answers = Some((step.clone(), inputs));
    for (input, given) in answers {
        ui.send(Command::Answer { input, given });
    }
}

/// Starts a step that was confirmed earlier, or whose answers are recorded now.
pub fn run_confirmed(situation: Situation<'_>, ui: &mut UiState) {
    let state = situation.state;
    let Some((step, model)) =
        model::current(state).filter(|(step, _)| step.status == StepStatus::Ready)
    else {
        return;
    };
    let is_delayed = ui.is_leaving
        || ui
            .dialog
            .as_ref()
            .is_some_and(|dialog| dialog.options().delays_steps);
    let can_start = !state.is_paused && situation.is_writing() && !is_delayed;
    if let Some((id, inputs)) = &ui.confirmations.awaited_answers
        && *id == step.id
    {
        if inputs.iter().all(|input| state.answers.contains_key(input)) {
            ui.confirmations.awaited_answers = None;
            if can_start {
                step_keys::run(situation, ui);
            }
        }
        return;
    }
    if let Some((id, input, value)) = &ui.confirmations.awaited_correction
        && *id == step.id
    {
        let corrected = model.inputs.iter().find(|candidate| candidate.id == *input);
        if corrected
            .and_then(|corrected| current_answer(state, corrected))
            .unwrap_or_default()
            != *value
        {
            return;
        }
        ui.confirmations.awaited_correction = None;
    }
    let question = Some((step.id.clone(), step.prompt_seq, state.answers.len()));
    if can_start
        && ui.confirmations.last_started != question
        && let Some(command) = ui
            .confirmations
            .confirmed
            .next_command(state, situation.now)
    {
        ui.confirmations.last_started = question;
        ui.send(command);
    }
}
