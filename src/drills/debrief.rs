//! Computes the debrief of a drill from the records of its session. Pure: the same records always give the same debrief.
//!
//! It judges the recovery, not the person. Anything that was not recorded is left out.

use runbook::output::Output as _;
use serde_json::Value;
use session::{
    LossExtent,
    shared_outputs::{Advice, EntryName},
};

use super::{
    activity::{self, ActivityEntry},
    fault::{DrillFault, DrillSystem, LeastLoss},
    participants::{Participants, WaitTimes},
    reactions::{AskedFavour, Incident, list_incidents},
    record::{DrillRecord, DrillResult},
    surprise::TriggeredSurprise,
};
use engine::journal::JournalRecord;
use runbook::model::{Confirm, Input, InputKind, Step, StepId};
use session::{Availability, Event, RecordedAnswer, RemedyAction, RenderContext, State};
use text::{units::Stamp, words::clock_difference_ms};
use ui::report::{StatusReport, title};

/// No person decides faster than this. Shorter times belong to Firstlight itself.
const PERSON_MS_MIN: u64 = 200;
/// A step that was confirmed with an earlier one starts within this time, unless it waits for a person after all.
const COVERED_MS_MAX: u64 = 3_000;

/// The results of a drill.
#[derive(Debug)]
pub struct Debrief {
    /// When the drill began, in milliseconds UTC.
    pub began_ms: i64,
    /// From the first record to the last one.
    pub took_ms: u64,
    /// From the start to the first decision about the recovery.
    pub diagnosis_ms: Option<u64>,
    pub outage: Outage,
    /// True if it was up at the end, but parts of it were down.
    pub is_degraded: bool,
    /// True if users would still report the same.
    pub has_complaint_left: bool,
    /// Lost tasks or revisions.
    pub lost: DrillLoss,
    /// The part of them that no plan showed.
    pub unpredicted_loss: u64,
    /// The loss of the best recovery, as far as the session's own checks show it.
    pub best_loss: Option<u64>,
    /// What a loss counts. `None` if Firstlight cannot count it.
    pub loss_unit: Option<&'static str>,
    /// The same for a recovery that guesses.
    pub loss_by_guessing: Option<u64>,
    /// Excluded hosts that still need work.
    pub to_repair: Vec<String>,
    pub decisions: Vec<TimedDecision>,
    pub deviations: Vec<Deviation>,
    /// Overridden checks, skipped steps, and answers that contradicted the evidence.
    pub overrides: Vec<OverrideNote>,
    /// Surprises, and hosts that came back.
    pub incidents: Vec<Incident>,
    /// Everyone who took part, in order.
    pub people: Vec<String>,
    /// True if somebody else continued the session.
    pub was_handed_over: bool,
    /// How many times faster than a real cluster this one waited.
    pub speed: Option<f64>,
}

/// How long the cluster was down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outage {
    None,
    /// It was down this long. True if it was already down when the drill began.
    Ended(u64, bool),
    /// It was still down at the end.
    Ongoing,
    Unknown,
}

/// How much was lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DrillLoss {
    /// It was checked.
    Counted(u64),
    /// Firstlight predicted it, and nobody has checked since.
    Predicted(u64),
    Unknown,
}

/// A decision, and how long it took.
#[derive(Debug)]
pub struct TimedDecision {
    /// From the start of the drill to the decision.
    pub at_ms: u64,
    /// While the question was open, someone was there, and nothing ran.
    pub took_ms: u64,
    /// Who decided.
    pub by: String,
    pub title: String,
    pub answers: Vec<String>,
}

/// An answer that was not the recommended one.
#[derive(Debug, PartialEq)]
pub struct Deviation {
    /// Who answered.
    pub by: String,
    pub question: String,
    pub chosen: String,
    pub recommended: String,
}

/// A decision against a check or the evidence: the person's name (empty if unknown), and the rest of the sentence.
pub type OverrideNote = (String, String);

impl DrillLoss {
    pub fn number(self) -> Option<u64> {
        match self {
            Self::Counted(number) | Self::Predicted(number) => Some(number),
            Self::Unknown => None,
        }
    }
}

impl Debrief {
    /// Adds the session that this one has led into. The diagnosis and the surprises belong to the first.
    pub fn followed_by(mut self, mut next: Self) -> Self {
        let offset_ms = u64::try_from(next.began_ms - self.began_ms).unwrap_or(0);
        for decision in &mut next.decisions {
            decision.at_ms += offset_ms;
        }
        self.decisions.append(&mut next.decisions);
        self.deviations.append(&mut next.deviations);
        self.overrides.append(&mut next.overrides);
        next.people.retain(|name| !self.people.contains(name));
        self.people.append(&mut next.people);
        Self {
            took_ms: offset_ms + next.took_ms,
            outage: match next.outage {
                Outage::None => self.outage,
                Outage::Ended(ms, true) => Outage::Ended(offset_ms + ms, true),
                other => other,
            },
            is_degraded: next.is_degraded,
            to_repair: next.to_repair,
            was_handed_over: self.was_handed_over || next.was_handed_over,
            ..self
        }
    }

    /// The numbers for the list of drills.
    pub fn result(&self, fault: &DrillFault, activity: Option<&[ActivityEntry]>) -> DrillResult {
        let mistyped = activity.map(|activity| activity::mistyped(activity).count());
        let outage_ms = match self.outage {
            Outage::None => Some(0),
            Outage::Ended(ms, _) => Some(ms),
            Outage::Ongoing | Outage::Unknown => None,
        };
        DrillResult {
            scenario: fault.name.clone(),
            took_ms: self.took_ms,
            diagnosis_ms: self.diagnosis_ms,
            outage_ms,
            still_down: self.outage == Outage::Ongoing,
            lost: self.lost.number(),
            is_predicted: matches!(self.lost, DrillLoss::Predicted(_)),
            best: self.best_loss,
            people: self.people.clone(),
            not_recommended: Some(self.deviations.len() + self.overrides.len()),
            mistyped,
            help_pages: activity.zip(mistyped).map(|(all, typed)| all.len() - typed),
        }
    }
}

/// Computes the debrief. Returns `None` if the records are not those of a session.
pub fn compute_debrief(
    records: &[JournalRecord],
    drill: &DrillRecord,
    system: &DrillSystem,
    fault: &DrillFault,
) -> Option<Debrief> {
    let (first, rest) = records.split_first()?;
    let Event::Opened(opened) = &first.event else {
        return None;
    };
    let began = first.at;
    let mut reader = DebriefBuilder {
        drill,
        system,
        state: State::open((**opened).clone(), began).ok()?,
        people: Participants::new(drill, &opened.operator),
        waits: WaitTimes::new(began),
        diagnosis: None,
        decisions: Vec::new(),
        deviations: Vec::new(),
        overrides: Vec::new(),
        favours: Vec::new(),
        follows_own_note: false,
        has_complaint: !fault.complaint.is_empty(),
    };
    for record in rest {
        reader.push(record);
        reader.state.apply(record.at, &record.event).ok()?;
    }
    let (state, happened) = (&reader.state, &drill.happened);
    for challenge in state
        .results("verdict")
        .filter_map(|advice: Advice| advice.challenge)
    {
        reader.overrides.push((
            String::new(),
            format!("contradicted the evidence: {challenge}"),
        ));
    }
    let (outage, status) = (
        compute_outage(state, system, fault),
        StatusReport::new(state, state.last_event_at),
    );
    Some(Debrief {
        began_ms: began.utc_ms,
        took_ms: ended_at(records)
            .unwrap_or(state.last_event_at)
            .since(began),
        diagnosis_ms: reader.diagnosis.map(|(_, at)| at.since(began)),
        outage,
        is_degraded: state
            .cluster_health()
            .is_some_and(|health| health.availability == Availability::Degraded),
        has_complaint_left: reader.has_complaint
            && (outage == Outage::None || !system.rules().answers_complaint(state)),
        unpredicted_loss: match state.loss_extent() {
            LossExtent::Counted { unpredicted, .. } => unpredicted,
            LossExtent::Predicted(_) | LossExtent::Unknown => 0,
        },
        loss_unit: system.loss_unit(),
        loss_by_guessing: system.rules().loss_by_guessing(state),
        to_repair: status
            .remains
            .left_out
            .iter()
            .filter(|out| !out.todo.is_empty())
            .map(|out| out.host.to_string())
            .collect(),
        lost: match system.loss_unit() {
            None => DrillLoss::Unknown,
            // A plan that was given up has lost nothing, and saved nothing.
            Some(_)
                if outage == Outage::Ongoing
                    || outage == Outage::None && !fault.complaint.is_empty() =>
            {
                DrillLoss::Unknown
            }
            Some(_) if !state.has_changed_anything() && state.outage().is_none() => {
                DrillLoss::Counted(0)
            }
            Some(_) => system.rules().loss(state),
        },
        best_loss: match fault.least_loss {
            LeastLoss::Nothing => Some(0),
            LeastLoss::Found => system.rules().smallest_loss(state, &|file| {
                happened.iter().any(|surprise| surprise.has_damaged(file))
            }),
            LeastLoss::Uncountable => None,
        },
        incidents: list_incidents(records, state, happened, &reader.favours),
        speed: state.inventory().vars.get("speed").and_then(Value::as_f64),
        decisions: reader.decisions,
        deviations: reader.deviations,
        overrides: reader.overrides,
        was_handed_over: reader.people.was_handed_over(),
        people: reader.people.into_names(),
    })
}

/// Reads the records in order, with the state at that moment.
struct DebriefBuilder<'a> {
    drill: &'a DrillRecord,
    system: &'a DrillSystem,
    state: State,
    people: Participants<'a>,
    waits: WaitTimes,
    /// The step that decided how to recover, and when it was answered for the last time.
    diagnosis: Option<(StepId, Stamp)>,
    decisions: Vec<TimedDecision>,
    deviations: Vec<Deviation>,
    overrides: Vec<OverrideNote>,
    favours: Vec<AskedFavour>,
    has_complaint: bool,
    /// True if the next side action is no decision of a person.
    follows_own_note: bool,
}

impl DebriefBuilder<'_> {
    fn push(&mut self, record: &JournalRecord) {
        let at = record.at;
        self.waits.push(&self.state, record);
        let current = self.state.current_step().map(|step| step.id.clone());
        let current = current.as_ref();
        let is_own_note = matches!(
            record.event,
            Event::Noted {
                automatic: true,
                ..
            }
        );
        let is_automatic = std::mem::replace(&mut self.follows_own_note, is_own_note);
        match &record.event {
            Event::Resumed { operator, .. } => {
                let previous = self.people.current.clone();
                self.people.on_resumed(operator, at);
                // If somebody else continues, the time at the open question so far belongs to the earlier person.
                if let Some(step) = current
                    && self.people.current != previous
                    && let Some(decision) = self.add_reaction(
                        current,
                        at,
                        format!("Handed over: {}", title(&self.state, step)),
                    )
                {
                    decision.by = previous;
                }
            }
            Event::Began => {
                let took_ms = self.waits.before_start_ms;
                self.add_decision(
                    took_ms,
                    at,
                    format!("Start “{}”", self.state.runbook().title),
                    Vec::new(),
                );
            }
            Event::Confirmed { step, .. } => {
                if let Some((_, model)) = self.state.phase_and_step(step) {
                    self.on_confirmed(&model.clone(), at);
                }
            }
            Event::HostExcluded { host, .. } => {
                self.on_excluded(current, at, host);
            }
            Event::Left { .. } if !self.state.is_over() => {
                self.add_reaction(current, at, "Leave the session".to_owned());
            }
            Event::Abandoned { .. } => {
                self.judge_remedy(at, &RemedyAction::Abort);
                self.add_answer(at, "Abort".to_owned());
            }
            Event::SideActionStarted {
                host,
                kind,
                watch: None,
                ..
            } if !is_automatic => {
                let favour = self.state.favours().find(|favour| favour.kind == *kind);
                if let Some(favour) = favour {
                    let what = format!("Ask a colleague {}", favour.say);
                    self.favours.push((at.utc_ms, favour.host, what.clone()));
                    self.add_answer(at, what);
                } else if let Some(service) = kind.stopped_service() {
                    self.add_reaction(current, at, format!("Stop the {service} on {host}"));
                }
            }
            Event::AttemptStarted { step, host, .. }
                if let Some(row) = self
                    .state
                    .row(step, host)
                    .filter(|row| row.status.is_stopped()) =>
            {
                let what = match row.silent_host() {
                    // It follows from the record before, such as a resume or a repeated step. Nobody chose it.
                    None if self.state.last_event_at == at => {
                        self.waits.take_ms(step);
                        return;
                    }
                    // Asking the colleague was the decision.
                    Some(silent) if self.favours.iter().any(|(_, host, _)| host == silent) => {
                        self.waits.take_ms(step);
                        return;
                    }
                    Some(silent) => format!("Wait for {silent}"),
                    None => format!("Try again: {}", title(&self.state, step)),
                };
                self.add_reaction(Some(step), at, what);
            }
            Event::WentBack {
                step,
                automatic: false,
                ..
            } => {
                self.add_reaction(
                    current,
                    at,
                    format!("Go back to: {}", title(&self.state, step)),
                );
            }
            Event::Overridden { step, reason, .. } | Event::Waived { step, reason, .. } => {
                let title = title(&self.state, step);
                self.add_reaction(Some(step), at, format!("Override a check: {title}"));
                let description =
                    format!("overrode a failed check of \u{201c}{title}\u{201d}: {reason}");
                self.overrides
                    .push((self.people.current.clone(), description));
            }
            Event::StepSkipped { step, reason } => {
                let title = title(&self.state, step);
                self.add_reaction(Some(step), at, format!("Skip: {title}"));
                let description = format!("skipped \u{201c}{title}\u{201d}: {reason}");
                self.overrides
                    .push((self.people.current.clone(), description));
            }
            _ => {}
        }
    }

    fn on_excluded(
        &mut self,
        current: Option<&StepId>,
        at: Stamp,
        host: &runbook::model::HostName,
    ) {
        self.add_reaction(current, at, format!("Exclude {host}"));
        self.judge_remedy(at, &RemedyAction::Exclude(host.clone()));
        let has_died = self.drill.happened.iter().any(|surprise| {
            surprise.what == super::surprise::SurpriseKind::HostDies
                && surprise.host.as_deref() == Some(host.as_str())
        });
        let row = current.and_then(|step| self.state.row(step, host));
        if !has_died && row.is_some_and(|row| !ui::seems_dead(row)) {
            self.overrides.push((
                self.people.current.clone(),
                format!("excluded {host}, although nothing showed that it was dead."),
            ));
        }
    }

    /// Compares the answer to a problem with what its page recommended at that moment.
    fn judge_remedy(&mut self, at: Stamp, action: &RemedyAction) -> Option<()> {
        let problem = self.state.problem(at)?;
        let chosen = problem
            .remedies
            .iter()
            .find(|remedy| remedy.action == *action && !remedy.is_recommended)?;
        let recommended = problem
            .remedies
            .iter()
            .find(|remedy| remedy.is_recommended)?;
        self.deviations.push(Deviation {
            by: self.people.current.clone(),
            question: problem.headline,
            chosen: format!("{}: {}", chosen.label, chosen.cost),
            recommended: recommended.label.clone(),
        });
        Some(())
    }

    /// Adds a decision that only a person makes, however fast.
    fn add_answer(&mut self, at: Stamp, what: String) {
        let took_ms = self
            .state
            .current_step()
            .map_or(0, |step| self.waits.take_ms(&step.id));
        self.add_decision(took_ms, at, what, Vec::new());
    }

    fn on_confirmed(&mut self, model: &Step, at: Stamp) {
        let took_ms = self.waits.take_ms(&model.id);
        let context = RenderContext::local(&self.state);
        let inputs: Vec<_> = self.state.questions_of(model).collect();
        let needs_decision = model.decision.is_some()
            || !inputs.is_empty()
            || !model.checklist.is_empty()
            || matches!(model.confirm, Confirm::Phrase(_));
        // A procedure of the user may ask nothing: then its first change is the decision.
        let is_own = matches!(self.system, DrillSystem::Own(_));
        if is_own && model.has_changes() && self.diagnosis.is_none() {
            self.diagnosis = Some((model.id.clone(), at));
        }
        // An earlier confirmation covers it, unless the session was resumed in between.
        if !model.with.is_empty() && !self.state.is_decided_anew(model) || !needs_decision {
            if took_ms > COVERED_MS_MAX {
                self.add_decision(took_ms, at, model.title.clone(), Vec::new());
            }
            return;
        }
        let (mut answers, mut is_diagnosis) = (Vec::new(), false);
        for input in inputs {
            let Some(answer) = context.answer(input) else {
                continue;
            };
            let shown = answer_label(&context, input, &answer);
            let has_advice = context
                .offered_choices(input)
                .iter()
                .any(|choice| choice.may_be_advised());
            // A procedure of the user may recommend no answer.
            is_diagnosis |= (has_advice || is_own) && model.decision.is_some();
            // Firstlight does not know the complaint.
            let recommended = other_recommendation(&context, input, &answer, &self.drill.happened)
                .filter(|_| !self.has_complaint);
            self.deviations
                .extend(recommended.map(|recommended| Deviation {
                    by: self.people.current.clone(),
                    question: input.title.clone(),
                    chosen: shown.clone(),
                    recommended,
                }));
            answers.extend(Some(shown).filter(|shown| !shown.is_empty()));
        }
        // An answer such as "check again" asks the same question again.
        let is_open = self
            .diagnosis
            .as_ref()
            .is_none_or(|(step, _)| *step == model.id && !self.state.has_changed_anything());
        if is_diagnosis && is_open {
            self.diagnosis = Some((model.id.clone(), at));
        }

        // The headline of a change is what the trainee has read and confirmed.
        let page = model
            .decision
            .as_ref()
            .filter(|_| model.has_changes() && answers.is_empty());
        let what = page.map_or_else(
            || model.title.clone(),
            |page| context.display(&page.headline),
        );
        self.add_decision(took_ms, at, what, answers);
    }

    fn add_decision(&mut self, took_ms: u64, at: Stamp, what: String, answers: Vec<String>) {
        self.decisions.push(TimedDecision {
            at_ms: at.since(self.state.session.opened_at),
            took_ms,
            by: self.people.current.clone(),
            title: what,
            answers,
        });
    }

    /// Adds a decision that no question asked for, if a step waited for it.
    fn add_reaction(
        &mut self,
        step: Option<&StepId>,
        at: Stamp,
        what: String,
    ) -> Option<&mut TimedDecision> {
        let took_ms = self.waits.take_ms(step?);
        if took_ms < PERSON_MS_MIN {
            return None;
        }
        self.add_decision(took_ms, at, what, Vec::new());
        self.decisions.last_mut()
    }
}

pub fn ended_at(records: &[JournalRecord]) -> Option<Stamp> {
    let ended = records
        .iter()
        .rfind(|record| matches!(record.event, Event::Ended { .. }))?;
    Some(ended.at)
}

/// An answer as the screen showed it.
fn answer_label(context: &RenderContext<'_>, input: &Input, answer: &RecordedAnswer) -> String {
    match answer {
        RecordedAnswer::Text(text) => context
            .offered_choices(input)
            .into_iter()
            .find(|choice| &choice.value == text)
            .map_or_else(|| text.clone(), |choice| context.choice_label(choice)),
        RecordedAnswer::Picked { value, entry } => entry_name(entry, value),
        RecordedAnswer::Secret => String::new(),
    }
}

pub(super) fn entry_name(entry: &Value, value: &str) -> String {
    let EntryName { name, what, .. } = EntryName::read(entry);
    name.or(what).unwrap_or_else(|| value.to_owned())
}

/// The recommended answer, if it is another one.
fn other_recommendation(
    context: &RenderContext<'_>,
    input: &Input,
    answer: &RecordedAnswer,
    happened: &[TriggeredSurprise],
) -> Option<String> {
    match (answer, &input.kind) {
        (RecordedAnswer::Text(text), _) => {
            let advised = context.recommended_choice(input)?;
            (&advised.value != text).then(|| context.choice_label(advised))
        }
        // These lists begin with the entry that loses the least.
        (RecordedAnswer::Picked { entry, .. }, InputKind::Pick { value: member, .. }) => {
            let value = entry[member].as_str()?;
            let entries = context.pick_entries(input);
            let usable = entries
                .iter()
                .filter(|entry| is_usable(entry, happened))
                .min_by_key(|entry| !session::is_advised(entry))?;
            let usable_value = usable[member].as_str()?;
            // Nobody could know that a surprise had damaged the first entry.
            let seemed_best = entries.first().is_some_and(|first| {
                first[member].as_str() == Some(value) && is_damaged(first, happened)
            });
            (usable_value != value && !seemed_best).then(|| entry_name(usable, usable_value))
        }
        _ => None,
    }
}

/// True if an entry of a list, such as a backup, can be restored.
fn is_usable(entry: &Value, happened: &[TriggeredSurprise]) -> bool {
    session::is_usable(entry) && !is_damaged(entry, happened)
}

/// True if a surprise damaged the file of this entry.
fn is_damaged(entry: &Value, happened: &[TriggeredSurprise]) -> bool {
    let EntryName { name, path, .. } = EntryName::read(entry);
    name.iter()
        .chain(&path)
        .any(|name| happened.iter().any(|surprise| surprise.has_damaged(name)))
}

fn compute_outage(state: &State, system: &DrillSystem, fault: &DrillFault) -> Outage {
    let serves = state.cluster_health().map(|service| service.availability);
    if let DrillSystem::Own(_) = system {
        return match serves {
            // It was damaged when the drill began.
            Some(Availability::Up) if fault.is_false_alarm() => Outage::None,
            Some(Availability::Up) => {
                Outage::Ended(state.last_event_at.since(state.session.opened_at), true)
            }
            Some(Availability::Down | Availability::Degraded) => Outage::Ongoing,
            _ => Outage::Unknown,
        };
    }
    let was_stopped = state.outage().is_some();
    let is_up = matches!(serves, Some(Availability::Up | Availability::Degraded));
    match (system.rules().was_up(state), serves) {
        (_, Some(Availability::Down)) => Outage::Ongoing,
        _ if !state.is_over() && state.downtime().is_some_and(|(_, still)| still) => {
            Outage::Ongoing
        }
        (Some(true), _) if !was_stopped => Outage::None,
        (Some(was_up), _) if is_up => match (state.outage(), state.served_again_at()) {
            (Some((_, from, _)), Some(to)) if was_up => {
                Outage::Ended(clock_difference_ms(from.utc_ms, to.utc_ms), false)
            }
            // Nothing was left to stop if every process was already gone.
            (_, Some(to)) => Outage::Ended(
                clock_difference_ms(state.session.opened_at.utc_ms, to.utc_ms),
                true,
            ),
            _ => Outage::Unknown,
        },
        (Some(false), _) if !was_stopped => Outage::Ongoing,
        _ => Outage::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::{super::surprise::SurpriseKind, *};
    use practice::Scenario;

    /// Restored a backup although one replica still had the log.
    const AGAINST: &[u8] = include_bytes!("../../tests/data/drills/lost-quorum.jsonl.gz");
    /// A session of the released version 0.1.0.
    const RELEASED: &[u8] = include_bytes!("../../tests/data/released/corrupt-log.jsonl.gz");
    const UNFINISHED: &[u8] = include_bytes!("../../tests/data/released/unfinished.jsonl.gz");

    fn records(packed: &[u8]) -> Vec<JournalRecord> {
        let mut text = Vec::new();
        flate2::read::GzDecoder::new(packed)
            .read_to_end(&mut text)
            .unwrap();
        engine::journal::read(text.as_slice(), "journal.jsonl".as_ref())
            .unwrap()
            .0
    }

    fn drill(happened: &[TriggeredSurprise]) -> DrillRecord {
        serde_json::from_value(serde_json::json!({
            "format": 1, "system": "aurora", "seed": 5354, "names": ["Ada"], "happened": happened
        }))
        .unwrap()
    }

    fn told(packed: &[u8], scenario: Scenario, happened: &[TriggeredSurprise]) -> Debrief {
        let records = records(packed);
        compute_debrief(
            &records,
            &drill(happened),
            &crate::systems::DRILLS.system("aurora"),
            &scenario.into(),
        )
        .unwrap()
    }

    #[test]
    fn restoring_a_backup_despite_a_good_log_is_a_deviation() {
        let debrief = told(AGAINST, Scenario::LostQuorum, &[]);
        assert_eq!(debrief.lost, DrillLoss::Counted(7));
        assert_eq!(debrief.best_loss, Some(0));
        let against = Deviation {
            by: "Ada".to_owned(),
            question: "What do you want to do?".to_owned(),
            chosen: "restore a backup instead".to_owned(),
            recommended: "recover the log".to_owned(),
        };
        assert_eq!(debrief.deviations, [against]);
        assert!(matches!(debrief.outage, Outage::Ended(_, true)));
        assert!(debrief.diagnosis_ms.unwrap() < debrief.took_ms);
    }

    #[test]
    fn the_verdict_judges_the_decisions() {
        for (best, guess, has_deviated, expected) in [
            (
                9,
                Some(7),
                false,
                "with the smallest loss that was possible.",
            ),
            (
                9,
                Some(5),
                false,
                "with a smaller loss than any plan without guessing.",
            ),
            (
                7,
                None,
                true,
                "possible. But 1 decision went against what was known then.",
            ),
            (
                5,
                None,
                false,
                "against a recommendation. In hindsight, 2 tasks could have been saved.",
            ),
        ] {
            let mut debrief = Debrief {
                best_loss: Some(best),
                loss_by_guessing: guess,
                ..told(AGAINST, Scenario::LostQuorum, &[])
            };
            debrief.deviations.retain(|_| has_deviated);
            let lines = crate::drills::page::lines(
                &drill(&[]),
                &Scenario::LostQuorum.into(),
                &debrief,
                None,
                &[],
            );
            assert!(lines[1].text.ends_with(expected), "{}", lines[1].text);
        }
    }

    #[test]
    fn a_second_session_continues_the_timeline() {
        let part = || told(AGAINST, Scenario::LostQuorum, &[]);
        let first = Debrief {
            is_degraded: true,
            outage: Outage::None,
            ..part()
        };
        let text = |debrief: &Debrief| {
            let lines = crate::drills::page::lines(
                &drill(&[]),
                &Scenario::LostQuorum.into(),
                debrief,
                None,
                &[],
            );
            crate::drills::page::render(&drill(&[]), &lines)
        };
        assert!(text(&first).contains("NOT FINISHED"));
        let mut both = first.followed_by(Debrief {
            began_ms: part().began_ms + 600_000,
            outage: Outage::None,
            ..part()
        });
        assert_eq!(both.took_ms, 600_000 + part().took_ms);
        assert_eq!(both.people, ["Ada"]);
        assert!(both.decisions[part().decisions.len()].at_ms >= 600_000);
        both.decisions.truncate(3);
        for decision in &mut both.decisions {
            decision.took_ms = 1_900;
        }
        let page = text(&both);
        assert!(page.contains("RIGHT") && page.contains("took 3s"), "{page}");
    }

    #[test]
    fn an_unpredicted_loss_is_not_blamed_on_the_choice() {
        let debrief = Debrief {
            best_loss: Some(9),
            loss_by_guessing: Some(6),
            unpredicted_loss: 1,
            ..told(AGAINST, Scenario::LostQuorum, &[])
        };
        let lines = crate::drills::page::lines(
            &drill(&[]),
            &Scenario::LostQuorum.into(),
            &debrief,
            None,
            &[],
        );
        assert!(
            lines[1].text.contains("1 task more than predicted"),
            "{lines:?}"
        );
    }

    #[test]
    fn the_page_fits_a_terminal() {
        let debrief = told(AGAINST, Scenario::LostQuorum, &[]);
        let fault = Scenario::LostQuorum.into();
        let page = crate::drills::page::render(
            &drill(&[]),
            &crate::drills::page::lines(&drill(&[]), &fault, &debrief, None, &[]),
        );
        assert_eq!(
            page.lines().nth(1),
            Some("RECOVERED, but 7 tasks could have been saved.")
        );
        assert!(
            page.lines().all(|line| line.chars().count() <= 80),
            "{page}"
        );
        for expected in [
            "DEBRIEF of the drill with Ada",
            "(lost-quorum)",
            "7 tasks; the best recovery loses 0",
            "You chose \u{201c}restore a backup instead\u{201d}",
            "lesson      Recover the log from the last good copy",
            "firstlight drill --seed 5354",
        ] {
            assert!(page.contains(expected), "{expected}: {page}");
        }
    }

    #[test]
    fn journals_of_an_earlier_release_get_a_debrief() {
        let debrief = told(RELEASED, Scenario::CorruptLog, &[]);
        assert_eq!(debrief.lost, DrillLoss::Counted(6));
        assert!(debrief.deviations.is_empty() && !debrief.decisions.is_empty());
        let debrief = told(UNFINISHED, Scenario::CorruptLog, &[]);
        assert_eq!(
            (debrief.lost, debrief.outage),
            (DrillLoss::Unknown, Outage::Ongoing)
        );
    }

    #[test]
    fn an_unnoticed_surprise_still_needs_a_reaction() {
        let records = records(AGAINST);
        let ended = ended_at(&records).unwrap().utc_ms;
        let died = TriggeredSurprise {
            number: 0,
            at_ms: ended - 1,
            what: SurpriseKind::HostDies,
            host: Some("s3".to_owned()),
            damage: None,
            file: None,
            failed: None,
        };
        let debrief = told(AGAINST, Scenario::LostQuorum, &[died]);
        let [died] = debrief.incidents.as_slice() else {
            panic!("{:?}", debrief.incidents);
        };
        assert_eq!((died.noticed_ms, &died.reaction), (None, &None));
        assert!(died.needs_reaction);
    }
}
