//! Follows an answers file through the steps without running them. It answers and decides with the code of a run, and
//! notes each value that only the run will know.

use std::sync::Arc;

use serde_json::Value;

use super::{AnswersFile, DriverMove, drive::answer_input};
use runbook::{
    kind::Kind,
    model::{Danger, HostName, Input, InputKind, Register, Step, Target},
};
use session::{Foresight, Need, RenderContext, State, decide};

pub struct Rehearsal<'a> {
    pub state: State,
    pub answers: &'a AnswersFile,
}

impl Rehearsal<'_> {
    fn foresight(&mut self) -> &mut Foresight {
        self.state.foresight.get_or_insert_default()
    }

    /// Takes the answers and results of the steps that have really run.
    pub fn continue_after(&mut self, tried: &State) {
        self.state.answers = Arc::clone(&tried.answers);
        self.state.outputs = Arc::clone(&tried.outputs);
        self.foresight().ends_early = tried.end_reason().is_some();
    }

    /// Returns whether the run would get to this step, and need it.
    pub fn need(&mut self, step: &Step) -> Need {
        let runs_always = self
            .state
            .phase_and_step(&step.id)
            .is_some_and(|(phase, _)| phase.always);
        if self.foresight().ends_early && !runs_always {
            return Need::No("the run has ended before it".to_owned());
        }
        self.state.step_need(step)
    }

    /// Answers a step. Returns each reason why the run would end there, and whether that is certain.
    pub fn refusals(&mut self, step: &Step, need: &Need) -> Vec<(String, bool)> {
        let mut all = Vec::new();
        if !matches!(need, Need::No(_)) {
            let own = self
                .answer(&step.inputs)
                .into_iter()
                .chain(self.answers.missing_exclusions(&self.state, step));
            all.extend(own.map(|why| (why, *need == Need::Yes)));
        }
        if let Some(names) = &step.excludes
            && let Some(why) = self.answers.unknown_exclusion(&self.state)
        {
            all.push(if RenderContext::local(&self.state).is_unforeseen(names) { ("`leave_out` has a name outside the inventory, and only the run can tell whether the cluster has it".to_owned(), false) } else { (why, true) });
        }
        all
    }

    /// Returns why the run would end at these questions.
    pub fn answer(&mut self, inputs: &[Input]) -> Vec<String> {
        inputs
            .iter()
            .filter_map(|input| self.answer_one(input).err())
            .collect()
    }

    fn answer_one(&mut self, input: &Input) -> Result<(), String> {
        let is_certain = match RenderContext::local(&self.state).need(input.when.as_ref()) {
            Need::No(_) | Need::Undecidable(_) => return Ok(()),
            need => need == Need::Yes,
        };
        let is_open = self.is_open(input);
        let open = self.state.open_inputs([input].into_iter()).pop();
        let result = match open.and_then(|open| answer_input(&self.state, open, "", self.answers)) {
            Some(DriverMove::Send(command)) => {
                decide(&self.state, self.state.last_event_at, &command)
                    .map(|decision| self.state = decision.next)
                    .map_err(|refusal| format!("input `{}`: {refusal}", input.id))
            }
            Some(DriverMove::End(_, why)) => Err(why),
            _ => Ok(()),
        };
        if is_open || result.is_err() || !is_certain && self.differs_from_default(input) {
            self.foresight().open_inputs.insert(input.id.clone());
        }
        // An entry that today's list lacks is a mistake, even if the list can still change.
        let has_list = self.answers.inputs.contains_key(&input.id)
            && !RenderContext::local(&self.state)
                .pick_entries(input)
                .is_empty();
        if is_certain && (!is_open || has_list) {
            result
        } else {
            Ok(())
        }
    }

    /// True if the answer follows from values that only the run will know.
    fn is_open(&self, input: &Input) -> bool {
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
        if self.answers.inputs.contains_key(&input.id) {
            return false;
        }
        let agreed = input
            .agreed
            .as_ref()
            .filter(|agreed| agreed.unattended.is_some());
        match agreed.map(|agreed| (agreed, context.need(agreed.unattended.as_ref()))) {
            Some((_, Need::Perhaps(_))) => true,
            Some((agreed, Need::Yes)) => {
                let choices = match &input.kind {
                    InputKind::Choice(choices) => &choices[..],
                    _ => &[],
                };
                let mut conditions = choices
                    .iter()
                    .map(|choice| &choice.when)
                    .chain([&agreed.when]);
                context.is_unforeseen(&agreed.answer)
                    || self.state.agreed_command(input).is_none()
                        && conditions
                            .any(|when| matches!(context.need(when.as_ref()), Need::Perhaps(_)))
            }
            _ => input.default.iter().any(|text| context.is_unforeseen(text)),
        }
    }

    fn differs_from_default(&self, input: &Input) -> bool {
        let default = RenderContext::local(&self.state).render_if_known(input.default.as_ref());
        super::validate::recorded_answer(&self.state, &input.id)
            .is_some_and(|given| default.as_deref() != Some(given))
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

    pub fn begin(&mut self, step: &Step) {
        self.foresight()
            .open_outputs
            .extend(step.registers().cloned());
    }

    /// Takes the outputs of the checks that have really run. `is_certain` is false for a step that may run.
    pub fn finish(&mut self, step: &Step, is_certain: bool, found: &[(HostName, Kind, Value)]) {
        let hosts = match &step.on {
            Target::Group(group) => self.state.included_hosts(group),
            Target::Host(name) => vec![HostName(RenderContext::local(&self.state).display(name))],
            Target::Local => vec![runbook::model::LOCAL.into()],
        };
        for action in &step.actions {
            let mut is_known = true;
            for host in &hosts {
                let context = RenderContext::new(&self.state, host);
                let runs = match context.action_need(action.when.as_ref()) {
                    Need::No(_) => continue,
                    need => is_certain && need == Need::Yes,
                };
                let rendered = context.render_kind(&action.kind).ok();
                let outputs = found.iter().find(|(on, kind, outputs)| {
                    on == host && Some(kind) == rendered.as_ref() && !outputs.is_null()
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
        if step.is_manual() && step.danger > Danger::Reads {
            raise(&mut self.foresight().changed, is_certain);
        }
        for input in &step.inputs {
            if !is_certain && self.differs_from_default(input) {
                self.foresight().open_inputs.insert(input.id.clone());
            }
        }
    }

    /// Says whether the run ends after this step. If it only may, the later steps still have to work.
    pub fn end_after(&mut self, step: &Step, is_certain: bool) -> Option<String> {
        let (end, context) = (step.ends.as_ref()?, RenderContext::local(&self.state));
        let (outcome, ends) = match context.need(Some(&end.when)) {
            Need::No(_) => return None,
            need => (
                context.display(&end.outcome),
                is_certain && need == Need::Yes,
            ),
        };
        self.foresight().ends_early |= ends;
        Some(format!(
            "{} end here: {outcome}",
            if ends { "would" } else { "may" }
        ))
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

fn raise(flag: &mut Option<bool>, is_certain: bool) {
    *flag = (is_certain || *flag == Some(true)).then_some(true);
}
