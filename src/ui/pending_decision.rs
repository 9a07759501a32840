//! The current decision: its answers, and the later steps that it also confirms.

use super::{
    correction,
    handlers::{Pressed, Situation},
    messages,
    model::{self, DONE, Item},
    selection::{self, selected},
    step_keys,
    ui_state::{Asked, UiState},
};
use crossterm::event::KeyCode;
use runbook::model::{Confirm, Danger, Decision, Input, InputId, InputKind, Step, StepId, With};
use session::{
    Answer, Command, Context, Given, State, StepCondition, StepState, StepStatus, blocks,
    step_condition,
};

/// Everything that the engineer has confirmed in this wizard.
#[derive(Default)]
pub struct Agreed {
    /// Confirmations that cover later steps.
    confirmed: session::Agreed,
    /// Confirmations that the engine has not replied to yet, with their request ids.
    asked: Vec<(u64, With)>,
    /// The last step that was started because it was confirmed earlier, and the question behind it.
    begun: Option<(StepId, u64)>,
    /// The step that runs as soon as these answers are recorded.
    answered: Option<(StepId, Vec<InputId>)>,
    /// The step that runs again as soon as this question has this answer.
    corrected: Option<(StepId, InputId, String)>,
    /// The id of a request to go back, and the state to restore if the engine refuses it.
    before: Option<(u64, Box<Self>)>,
}

impl Agreed {
    /// Records that a command was sent with this request id.
    pub fn asks(&mut self, request_id: u64, command: &Command) {
        if matches!(command, Command::GoBack { .. }) {
            // After going back, the engineer is asked again.
            let before = std::mem::take(self);
            self.before = Some((request_id, Box::new(before)));
        }
        self.asked
            .extend(session::Agreed::confirmed_by(command).map(|with| (request_id, with)));
    }

    /// Records the engine's reply to a request.
    pub fn is_taken(&mut self, request_id: u64, is_accepted: bool) {
        if let Some((_, before)) = self.before.take_if(|(id, _)| *id == request_id)
            && !is_accepted
        {
            *self = *before;
        }
        if let Some(index) = self.asked.iter().position(|(id, _)| *id == request_id) {
            let (_, with) = self.asked.remove(index);
            if is_accepted {
                self.confirmed.take(with);
            }
        }
        if !is_accepted {
            self.answered = None;
            self.corrected = None;
        }
    }

    /// Records that the answer to a question of an earlier step is being corrected.
    pub fn corrects(&mut self, model: &Step, input: &InputId, value: &str) {
        self.confirmed = session::Agreed::only_for(model);
        self.corrected = Some((model.id.clone(), input.clone(), value.to_owned()));
    }
}

/// A decision that waits for the engineer.
#[derive(Clone, Copy)]
pub struct PendingDecision<'a> {
    pub step: &'a StepState,
    pub model: &'a Step,
    pub decision: &'a Decision,
}

impl PendingDecision<'_> {
    /// True if Enter runs the step, instead of choosing an answer.
    pub fn runs(&self) -> bool {
        self.model.inputs.is_empty() && self.model.danger > Danger::Reads
    }

    /// Identifies the question as it is now.
    pub fn asked(&self, state: &State) -> Option<Asked> {
        Some((state.position(&self.step.id)?, self.step.asked_seq))
    }

    /// True if there are findings to read.
    pub fn has_evidence(&self) -> bool {
        !self.decision.evidence.is_empty() || self.decision.table.is_some()
    }
}

/// The current step, unless the engineer has chosen another page.
fn followed<'a>(state: &'a State, ui: &UiState) -> Option<(&'a StepState, &'a Step)> {
    model::current(state).filter(|_| !ui.long && ui.viewing.is_none() && model::is_walking(state))
}

/// The decision on the screen. Steps that run again or are already confirmed do not ask.
pub fn pending_decision<'a>(situation: Situation<'a>, ui: &UiState) -> Option<PendingDecision<'a>> {
    let state = situation.state;
    let (step, model) = followed(state, ui)?;
    let decision = model.decision.as_ref()?;
    if step.status != StepStatus::Ready
        || step.reopened.is_some()
        || ui.agreed.confirmed.covers(state, model)
    {
        return None;
    }
    // A decision has one answer. If more are needed, the page of the step asks for all of them.
    let first = first_asked(state, model).map(|input| &input.id);
    let needs_more = state.asked_by(model).any(|input| {
        !input.optional && first != Some(&input.id) && answer_now(state, input).is_none()
    });
    (!needs_more).then_some(PendingDecision {
        step,
        model,
        decision,
    })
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
    let Some((step, model)) = followed(state, ui).filter(|_| !state.held && has_decisions(state))
    else {
        return false;
    };
    match step_condition(state, step, situation.now) {
        StepCondition::Running | StepCondition::Verifying => !step.is_only_claimed(model),
        // The session is about to start it.
        StepCondition::Ready => {
            step.reopened.is_none()
                && blocks(state, &step.id, situation.now).is_empty()
                && ui.agreed.confirmed.covers(state, model)
        }
        _ => false,
    }
}

/// True if a key was pressed after this question was visible to its end; otherwise a message says why it cannot answer.
pub fn was_read(ui: &mut UiState, question: Option<Asked>, pressed: Pressed) -> bool {
    let why = match ui.read.filter(|(visible, _)| Some(*visible) == question) {
        _ if pressed.held => messages::HELD_DOWN,
        None => messages::MORE_BELOW,
        Some((_, since)) if pressed.read < since => messages::NOT_DRAWN,
        Some(_) => return true,
    };
    ui.say(why);
    false
}

/// One of the offered answers.
#[derive(Debug, Clone, PartialEq)]
pub struct Offer {
    /// The value that is recorded.
    pub value: String,
    /// The text on the screen.
    pub shown: String,
    /// Its meaning and its consequences.
    pub means: Option<String>,
    /// True if it is recommended.
    pub advised: bool,
}

impl Offer {
    /// Its item on the page.
    pub fn item(&self, input: &Input) -> Item {
        Item::Offer(input.id.clone(), self.value.clone())
    }
}

/// The question of a decision, with its answers.
pub fn asked<'a>(state: &'a State, model: &'a Step) -> Option<(&'a Input, Vec<Offer>)> {
    first_asked(state, model).map(|input| (input, offers(state, input)))
}

/// The question of a decision.
pub fn first_asked<'a>(state: &'a State, model: &'a Step) -> Option<&'a Input> {
    state.asked_by(model).find(|input| {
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
    let context = Context::here(state);
    let values: Vec<String> = match &input.kind {
        InputKind::Choice(_) => {
            let recommended = context.advised(input).map(|choice| &choice.value);
            let offers = context.offered(input).into_iter().map(|choice| Offer {
                value: choice.value.clone(),
                shown: context.shown(choice),
                means: choice.means.as_ref().map(|means| context.show(means)),
                advised: recommended == Some(&choice.value),
            });
            return offers.collect();
        }
        InputKind::YesNoUnsure => input.kind.offers().into_iter().map(str::to_owned).collect(),
        InputKind::Host(group) => state
            .inventory()
            .hosts_of(group)
            .iter()
            .map(ToString::to_string)
            .collect(),
        InputKind::Pick { value, .. } => context
            .choices(input)
            .iter()
            .map(|entry| match entry.get(value) {
                Some(serde_json::Value::String(text)) => text.clone(),
                other => other.map(ToString::to_string).unwrap_or_default(),
            })
            .collect(),
        _ => Vec::new(),
    };
    values
        .into_iter()
        .map(|value| Offer {
            shown: value.clone(),
            value,
            means: None,
            advised: false,
        })
        .collect()
}

/// The current answer: by a person, or the default.
pub fn answer_now(state: &State, input: &Input) -> Option<String> {
    Context::here(state).answer(input).and_then(text_of)
}

/// The answer that is selected at first.
pub fn proposed(state: &State, input: &Input) -> Option<String> {
    Context::here(state).proposed(input).and_then(text_of)
}

fn text_of(answer: Answer) -> Option<String> {
    match answer {
        Answer::Text(text) | Answer::Picked { value: text, .. } => Some(text),
        Answer::Secret => None,
    }
}

/// Answers that must be recorded before a step runs, because the proposed answer is not the default. `None` as the
/// answer means that the engineer has to choose.
pub fn to_be_given(state: &State, model: &Step) -> Vec<(InputId, Option<String>)> {
    let unanswered = state
        .asked_by(model)
        .filter(|input| !state.answers.contains_key(&input.id) && !input.optional);
    let differing = unanswered.filter(|input| proposed(state, input) != answer_now(state, input));
    differing
        .map(|input| (input.id.clone(), proposed(state, input)))
        .collect()
}

/// True if the engineer has to choose, because no answer is recommended.
pub fn is_undecided(situation: Situation<'_>, ui: &UiState) -> bool {
    let question = pending_decision(situation, ui)
        .and_then(|pending| first_asked(situation.state, pending.model));
    question.is_some_and(|input| {
        matches!(input.kind, InputKind::Choice(_)) && proposed(situation.state, input).is_none()
    })
}

fn is_open(state: &State, id: &StepId) -> bool {
    state.step(id).is_some_and(|step| !step.is_closed())
}

/// Titles of the steps that this one also confirms.
pub fn covered_by<'a>(state: &'a State, id: &StepId) -> Vec<&'a str> {
    let covered = state.runbook().all_steps().filter(|step| {
        // If several steps confirm this one, the next of them counts.
        let next = step
            .with
            .iter()
            .find(|with| matches!(with, With::Step(id) if is_open(state, id)));
        next == Some(&With::Step(id.clone())) && step.when.is_none() && is_open(state, &step.id)
    });
    covered.map(|step| step.title.as_str()).collect()
}

/// Selects the answer with this number.
pub fn select_number(situation: Situation<'_>, ui: &mut UiState, code: KeyCode) {
    if let Some(pending) = pending_decision(situation, ui)
        && let Some(number @ 1..) = code.as_char().and_then(|digit| digit.to_digit(10))
        && let Some(answer) = selection::answers(situation.state, pending)
            .into_iter()
            .nth(number as usize - 1)
    {
        ui.select(Some(answer));
    }
}

/// Accepts the selected answer and continues with the step.
pub fn accept_answer(situation: Situation<'_>, ui: &mut UiState, pending: PendingDecision<'_>) {
    let (state, id) = (situation.state, &pending.step.id);
    match selected(situation, ui) {
        Some(Item::Correct(earlier)) => correction::open(state, ui, earlier),
        None if is_undecided(situation, ui) => ui.say(messages::CHOOSE),
        Some(Item::Offer(input, value))
            if let Some(question) = first_asked(state, pending.model)
                && !(state.answers.contains_key(&input)
                    && answer_now(state, question).as_ref() == Some(&value)) =>
        {
            ui.decided = Some(id.clone());
            answer_first(ui, id, vec![(input, chosen(question, value))]);
        }
        _ => step_keys::run(situation, ui),
    }
}

/// The answer for a chosen offer.
pub fn chosen(question: &Input, value: String) -> Given {
    match question.kind {
        InputKind::Pick { .. } => Given::Pick(value),
        _ => Given::Text(value),
    }
}

/// Asks for the phrase of the step to which the chosen answer leads, because that is one decision for the engineer. The
/// page of that step must be visible completely, and nothing else may have run in between. Returns whether it asks.
pub fn ask_for_phrase(situation: Situation<'_>, ui: &mut UiState) -> bool {
    let state = situation.state;
    let Some(pending) = pending_decision(situation, ui) else {
        return false;
    };
    let Some(decided) = ui.decided.take_if(|id| *id != pending.step.id) else {
        return false;
    };
    let between = state
        .position(&decided)
        .and_then(|from| state.steps.get(from + 1..state.position(&pending.step.id)?));
    let is_direct = between.is_some_and(|steps| steps.iter().all(|step| step.status != DONE));
    let was_visible = ui
        .read
        .is_some_and(|(visible, _)| Some(visible) == pending.asked(state));
    let needs_phrase = pending.runs() && matches!(pending.model.confirm, Confirm::Phrase(_));
    if !(is_direct && was_visible && needs_phrase && ui.dialog.is_none() && ui.output.is_none()) {
        return false;
    }
    step_keys::run(situation, ui);
    // No key was pressed for this step, so only its dialog may open.
    ui.requests.clear();
    ui.dialog.is_some()
}

/// Records answers, then runs the step.
pub fn answer_first(ui: &mut UiState, step: &StepId, answers: Vec<(InputId, Given)>) {
    let inputs = answers.iter().map(|(input, _)| input.clone()).collect();
    ui.agreed.answered = Some((step.clone(), inputs));
    for (input, given) in answers {
        ui.ask(Command::Answer { input, given });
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
    let is_delayed = ui.leaving
        || ui
            .dialog
            .as_ref()
            .is_some_and(|dialog| dialog.form().delays_steps);
    let can_start = !state.held && situation.is_writing() && !is_delayed;
    if let Some((id, inputs)) = &ui.agreed.answered
        && *id == step.id
    {
        if inputs.iter().all(|input| state.answers.contains_key(input)) {
            ui.agreed.answered = None;
            if can_start {
                step_keys::run(situation, ui);
            }
        }
        return;
    }
    if let Some((id, input, value)) = &ui.agreed.corrected
        && *id == step.id
    {
        let corrected = model.inputs.iter().find(|candidate| candidate.id == *input);
        if corrected
            .and_then(|corrected| answer_now(state, corrected))
            .as_ref()
            != Some(value)
        {
            return;
        }
        ui.agreed.corrected = None;
    }
    let question = Some((step.id.clone(), step.asked_seq));
    if can_start
        && ui.agreed.begun != question
        && let Some(command) = ui.agreed.confirmed.next(state, situation.now)
    {
        ui.agreed.begun = question;
        ui.ask(command);
    }
}
