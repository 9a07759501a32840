//! The one walk over the later steps: which of them a run will reach, and which questions it will ask.
//!
//! It runs nothing. It answers and decides with the code of a run, and notes each value that only the run will know.

use std::{sync::Arc, vec};

use serde_json::Value;

use crate::{Foresight, PreparedAnswers, RecordedAnswer, RenderContext, State};
use runbook::{
    kind::{Kind, Possible},
    model::{
        Danger, HostName, Input, InputId, InputKind, LOCAL, Phase, Register, Step, StepId, Target,
    },
    need::Need,
};

/// Who answers the later questions.
#[derive(Clone, Copy)]
pub enum Later<'a> {
    /// Nobody knows the answers yet.
    Unknown,
    /// A person who takes the defaults.
    Person,
    File(&'a dyn PreparedAnswers),
}

/// Yields each step that is not over. Until the next one, [`Self::state`] is the session at that step.
pub struct Walk<'a> {
    start: &'a State,
    state: State,
    /// The steps that the plan needs, although they depend on a later result.
    expected: Vec<String>,
    later: Later<'a>,
    steps: vec::IntoIter<(&'a Phase, &'a Step)>,
    /// The step that was yielded last, if it may run, and whether that is certain.
    unfinished: Option<(&'a Step, bool)>,
    /// True if the answers file aborts after the step that was yielded last.
    aborts: bool,
    /// True if the run ends without carrying out its plan.
    is_cut_short: bool,
}

/// A later step.
pub struct Turn<'a> {
    pub phase: &'a Phase,
    pub step: &'a Step,
    /// Whether the run gets to it, and needs it.
    pub need: Need,
    /// True if the answers file skips it.
    pub is_skipped: bool,
    /// The questions that an answers file may have to answer.
    pub questions: Vec<Asked<'a>>,
}

/// A question for an answers file.
pub struct Asked<'a> {
    pub input: &'a Input,
    /// True if its step certainly asks it.
    pub is_certain: bool,
    /// Why the run would end at it.
    pub refusal: Option<String>,
}

impl<'a> Iterator for Walk<'a> {
    type Item = Turn<'a>;

    fn next(&mut self) -> Option<Turn<'a>> {
        self.finish(&[]);
        self.foresight().ends_early |= self.aborts;
        self.is_cut_short |=
            self.aborts || self.foresight().ends_early && self.foresight().changed == Some(false);
        let (phase, step) = self.steps.next()?;
        self.aborts = matches!(self.later, Later::File(file) if file.aborts_after(&step.id));
        let need = self.need(phase, step);
        let is_skipped = matches!(self.later, Later::File(file) if file.skips(&step.id));
        let may_run = !need.is_no() && !is_skipped;
        let questions = self.answer_all(&step.inputs, may_run);
        if may_run {
            self.unfinished = Some((step, need == Need::Yes));
            self.foresight()
                .open_outputs
                .extend(step.registers().cloned());
        }
        Some(Turn {
            phase,
            step,
            need,
            is_skipped,
            questions,
        })
    }
}

impl<'a> Walk<'a> {
    /// Follows the plan that the session has checked with `possible`, if it has got that far.
    pub fn new(start: &'a State, later: Later<'a>) -> Self {
        let all = start.runbook().steps_with_phases().zip(&start.steps);
        let open = all.filter(|(_, step)| !step.is_closed());
        let steps: Vec<_> = open.map(|(model, _)| model).collect();
        let mut walk = Self {
            start,
            state: start.foreseen(later),
            expected: Vec::new(),
            later,
            steps: steps.into_iter(),
            unfinished: None,
            aborts: false,
            is_cut_short: start.end_reason().is_some(),
        };
        walk.follow_checked_plan(start);
        walk
    }

    /// Follows this plan, whatever the session has chosen.
    pub(crate) fn following(start: &'a State, possible: &Possible) -> Self {
        let mut walk = Self::new(start, Later::Person);
        walk.expected.clone_from(&possible.steps);
        walk.foresight().assumed = assumed_by(possible).collect();
        walk
    }

    fn follow_checked_plan(&mut self, state: &State) {
        let gates = state
            .runbook()
            .all_steps()
            .flat_map(|step| step.gates.iter().map(move |gate| (step, gate)));
        let mut chosen = None;
        for (step, gate) in gates {
            let Some(possible) = gate
                .kind
                .get::<Possible>()
                .filter(|possible| possible.plan.is_some())
            else {
                continue;
            };
            let applies =
                RenderContext::local(state).applies_if_known(gate.when.as_ref()) == Some(true);
            if applies && state.was_started(&step.id) {
                chosen = Some(possible);
                self.expected.clone_from(&possible.steps);
            } else if self.expected.is_empty() && chosen.is_none() {
                self.expected.clone_from(&possible.steps);
            }
        }
        let later = self.later;
        let open = chosen.into_iter().flat_map(assumed_by).filter(|(id, _)| {
            state.why_answer_is_final(id).is_none()
                && !state.answers.contains_key(id)
                && !matches!(later, Later::File(file) if file.text(id).is_some())
        });
        self.foresight().assumed = open.collect();
    }

    /// Takes the answers and results of a session that has really run the steps before `next`.
    pub fn continue_after(&mut self, tried: &State, next: Option<&StepId>) {
        let rest = self
            .steps
            .by_ref()
            .skip_while(|(_, step)| Some(&step.id) != next);
        let rest: Vec<_> = rest.collect();
        self.steps = rest.into_iter();
        self.follow_checked_plan(tried);
        self.state.answers = Arc::clone(&tried.answers);
        self.state.outputs = Arc::clone(&tried.outputs);
        self.foresight().ends_early = tried.end_reason().is_some();
    }

    /// Answers the questions before the first step.
    pub fn begin(&mut self) -> Vec<Asked<'a>> {
        if let Later::File(file) = self.later {
            for limit in self.start.limits() {
                if let Some(text) = file.text(&limit.id) {
                    Arc::make_mut(&mut self.state.answers)
                        .insert(limit.id.clone(), RecordedAnswer::Text(text.to_owned()));
                }
            }
        }
        self.answer_all(&self.start.runbook().inputs, true)
    }

    pub fn state(&self) -> &State {
        &self.state
    }

    fn foresight(&mut self) -> &mut Foresight {
        self.state.foresight.get_or_insert_default()
    }

    fn need(&mut self, phase: &Phase, step: &Step) -> Need {
        if self.foresight().ends_early && !phase.always {
            return Need::No("the run has ended before it".to_owned());
        }
        let is_expected =
            self.expected.iter().any(|id| id == step.id.as_str()) && !self.is_cut_short;
        match self.state.step_need(step) {
            Need::Perhaps(why) if is_expected => Need::Expected(why),
            need => need,
        }
    }

    fn answer_all(&mut self, inputs: &'a [Input], is_reached: bool) -> Vec<Asked<'a>> {
        let mut asked = Vec::new();
        for input in inputs {
            let need = RenderContext::local(&self.state).need(input.when.as_ref());
            if !is_reached
                || input.kind == InputKind::Limit
                || matches!(need, Need::No(_) | Need::Undecidable(_))
                || self.state.why_answer_is_final(&input.id).is_some()
            {
                self.foresight().open_inputs.remove(&input.id);
            } else if let Later::File(file) = self.later {
                asked.push(self.answer(input, need == Need::Yes, file));
            }
        }
        asked
    }

    fn answer(
        &mut self,
        input: &'a Input,
        is_certain: bool,
        file: &dyn PreparedAnswers,
    ) -> Asked<'a> {
        let is_written = self.state.written_answer(input, file).is_some();
        if is_written {
            // The file corrects an earlier answer.
            Arc::make_mut(&mut self.state.answers).remove(&input.id);
        }
        self.foresight().open_inputs.remove(&input.id);
        let is_open = self.is_open(input, file);
        let refusal = self.record_answer(input, file).err();
        if is_open || refusal.is_some() || !is_certain && self.differs_from_default(input) {
            self.foresight().open_inputs.insert(input.id.clone());
        }
        // An entry that today's list lacks is a mistake, even if the list can still change.
        let has_list = is_written
            && !RenderContext::local(&self.state)
                .pick_entries(input)
                .is_empty();
        let is_left_to_person = file.is_preview() && !input.kind.has_list();
        let is_known = is_certain && (!is_open || has_list) && !is_left_to_person;
        Asked {
            input,
            is_certain,
            refusal: if is_known { refusal } else { None },
        }
    }

    fn record_answer(&mut self, input: &Input, file: &dyn PreparedAnswers) -> Result<(), String> {
        let Some(open) = self.state.open_inputs([input].into_iter()).pop() else {
            return Ok(());
        };
        let Some(given) = self.state.prepared_answer(open, file)? else {
            return Ok(());
        };
        let answer = self.state.checked_answer(input, &given);
        if let Some(answer) =
            answer.map_err(|refusal| format!("input `{}`: {refusal}", input.id))?
        {
            Arc::make_mut(&mut self.state.answers).insert(input.id.clone(), answer);
        }
        Ok(())
    }

    /// True if the answer follows from values that only the run will know.
    fn is_open(&self, input: &Input, file: &dyn PreparedAnswers) -> bool {
        let context = RenderContext::local(&self.state);
        if let InputKind::Pick {
            from, also_from, ..
        } = &input.kind
            && also_from
                .iter()
                .chain([from])
                .any(|list| self.is_open_output(list))
        {
            return true;
        }
        if self.state.written_answer(input, file).is_some() {
            return false;
        }
        let choices = match &input.kind {
            InputKind::Choice(choices) if self.state.may_recommend(input) => &choices[..],
            _ => &[],
        };
        let mut lists = choices.iter().filter_map(|choice| choice.found_in.as_ref());
        if lists.any(|(register, _)| self.is_open_output(register)) {
            return true;
        }
        let of_choices = choices
            .iter()
            .flat_map(|choice| [&choice.when, &choice.advised]);
        let mut conditions = of_choices.chain(
            input
                .agreed
                .iter()
                .flat_map(|agreed| [&agreed.when, &agreed.unattended]),
        );
        let mut texts = input
            .default
            .iter()
            .chain(input.agreed.iter().map(|agreed| &agreed.answer));
        texts.any(|text| context.is_unforeseen(text))
            || conditions.any(|when| matches!(context.need(when.as_ref()), Need::Perhaps(_)))
    }

    fn differs_from_default(&self, input: &Input) -> bool {
        let default = RenderContext::local(&self.state).render_if_known(input.default.as_ref());
        match self.state.answers.get(&input.id) {
            Some(RecordedAnswer::Text(given) | RecordedAnswer::Picked { value: given, .. }) => {
                default.as_ref() != Some(given)
            }
            Some(RecordedAnswer::Secret) | None => false,
        }
    }

    fn is_open_output(&self, register: &Register) -> bool {
        self.state
            .foresight
            .iter()
            .any(|foresight| foresight.open_outputs.contains(register))
    }

    /// True if a check would judge results that the run will have, but that are missing here.
    pub fn lacks_results_for(&self, kind: &Kind) -> bool {
        kind.needed_registers()
            .into_iter()
            .map(|needed| Register::from(needed.name))
            .any(|register| {
                self.is_open_output(&register) && !self.state.outputs.contains_key(&register)
            })
    }

    /// Completes the step that was yielded last, with the outputs of those checks that have really run. Says whether the
    /// run ends after it. If it only may, the later steps still have to work.
    pub fn finish(&mut self, found: &[(HostName, Kind, Value)]) -> Option<String> {
        let (step, is_certain) = self.unfinished.take()?;
        self.note_actions(step, is_certain, found);
        if step.is_manual() && step.danger > Danger::Reads {
            raise(&mut self.foresight().changed, is_certain);
        }
        for input in &step.inputs {
            if !is_certain && self.differs_from_default(input) {
                self.foresight().open_inputs.insert(input.id.clone());
            }
        }
        let (end, context) = (step.ends.as_ref()?, RenderContext::local(&self.state));
        let need = context.need(Some(&end.when));
        if need.is_no() {
            return None;
        }
        let outcome = context.display(&end.outcome);
        // A person may refuse a default that ends the session.
        if is_certain && need == Need::Yes && matches!(self.later, Later::File(_)) {
            self.foresight().ends_early = true;
            return Some(format!("would end here: {outcome}"));
        }
        Some(format!("may end here: {outcome}"))
    }

    fn note_actions(&mut self, step: &Step, is_certain: bool, found: &[(HostName, Kind, Value)]) {
        let hosts = match &step.on {
            Target::Group(group) => self.state.hosts_for(step, group),
            Target::Host(name) => vec![HostName(RenderContext::local(&self.state).display(name))],
            Target::Local => vec![LOCAL.into()],
        };
        for action in &step.actions {
            let mut is_known = true;
            for host in &hosts {
                let context = RenderContext::new(&self.state, host);
                let runs = match context.action_need(action.when.as_ref()) {
                    Need::No(_) => continue,
                    need => is_certain && need == Need::Yes,
                };
                let outputs = found.iter().find(|(on, kind, outputs)| {
                    on == host
                        && !outputs.is_null()
                        && context.render_kind(&action.kind).as_ref() == Ok(kind)
                });
                // After a change, the run may read something else.
                is_known &= runs && self.foresight().changed == Some(false) && outputs.is_some();
                if let Some((register, (.., outputs))) = action.register.clone().zip(outputs) {
                    let by_host = Arc::make_mut(&mut self.state.outputs)
                        .entry(register)
                        .or_default();
                    Arc::make_mut(by_host).insert(host.clone(), outputs.clone());
                }
                self.note_change(step, &action.kind, runs);
            }
            if is_known && let Some(register) = &action.register {
                self.foresight().open_outputs.remove(register);
            }
        }
    }

    fn note_change(&mut self, step: &Step, kind: &Kind, is_certain: bool) {
        if kind.is_read_only() || kind.is_undo() {
            return;
        }
        let foresight = self.foresight();
        raise(&mut foresight.changed, is_certain);
        if kind.stopped_service().is_some() {
            raise(&mut foresight.stopped, is_certain);
        }
        if step.danger == Danger::PointOfNoReturn {
            raise(&mut foresight.no_way_back, is_certain);
        }
    }
}

fn assumed_by(possible: &Possible) -> impl Iterator<Item = (InputId, String)> {
    let answers = possible.plan.iter().flatten();
    answers.map(|(id, text)| (id.as_str().into(), text.clone()))
}

fn raise(flag: &mut Option<bool>, is_certain: bool) {
    *flag = (is_certain || *flag == Some(true)).then_some(true);
}
