//! Computes the debrief of a drill from the records of its session. Pure: the same records always give the same debrief.
//!
//! It judges the recovery, not the person. Anything that was not recorded is left out.

use serde_json::Value;

use super::{
    activity::{self, Noted},
    fault::{Fault, System},
    participants::{People, Waits},
    reactions::{Happening, happenings},
    record::{DrillRecord, DrillResult},
    surprise::Happened,
};
use engine::journal::Record;
use runbook::model::{Confirm, Input, InputKind, Step, StepId};
use session::{Answer, Context, Event, Serves, State};
use text::units::Stamp;
use ui::report::title;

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
    /// Lost tasks or revisions.
    pub lost: Loss,
    /// The loss of the best recovery, as far as the session's own checks show it.
    pub best: Option<u64>,
    pub decisions: Vec<Decision>,
    pub against: Vec<Against>,
    /// Overridden checks, skipped steps, and answers that contradicted the evidence.
    pub overridden: Vec<Overridden>,
    /// Surprises, and hosts that came back.
    pub happenings: Vec<Happening>,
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
    Over(u64, bool),
    /// It was still down at the end.
    Lasts,
    Unknown,
}

/// How much was lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Loss {
    /// It was checked.
    Counted(u64),
    /// Firstlight predicted it, and nobody has checked since.
    Predicted(u64),
    Unknown,
}

/// A decision, and how long it took.
#[derive(Debug)]
pub struct Decision {
    /// From the start of the drill to the decision.
    pub at_ms: u64,
    /// While the question was open, someone was there, and nothing ran.
    pub took_ms: u64,
    /// Who decided.
    pub by: String,
    pub what: String,
    pub answers: Vec<String>,
}

/// An answer that was not the recommended one.
#[derive(Debug, PartialEq)]
pub struct Against {
    /// Who answered.
    pub by: String,
    pub question: String,
    pub chosen: String,
    pub recommended: String,
}

/// A decision against a check or the evidence: the person's name (empty if unknown), and the rest of the sentence.
pub type Overridden = (String, String);

impl Loss {
    pub fn number(self) -> Option<u64> {
        match self {
            Self::Counted(number) | Self::Predicted(number) => Some(number),
            Self::Unknown => None,
        }
    }
}

impl Debrief {
    /// The numbers for the list of drills.
    pub fn result(&self, fault: &Fault, activity: Option<&[Noted]>) -> DrillResult {
        let mistyped = activity.map(|activity| activity::mistyped(activity).count());
        let outage_ms = match self.outage {
            Outage::None => Some(0),
            Outage::Over(ms, _) => Some(ms),
            Outage::Lasts | Outage::Unknown => None,
        };
        DrillResult {
            scenario: fault.name(),
            took_ms: self.took_ms,
            diagnosis_ms: self.diagnosis_ms,
            outage_ms,
            still_down: self.outage == Outage::Lasts,
            lost: self.lost.number(),
            best: self.best,
            people: self.people.clone(),
            not_recommended: Some(self.against.len() + self.overridden.len()),
            mistyped,
            help_pages: activity.zip(mistyped).map(|(all, typed)| all.len() - typed),
        }
    }
}

/// Computes the debrief. Returns `None` if the records are not those of a session.
pub fn debrief(records: &[Record], drill: &DrillRecord, fault: &Fault) -> Option<Debrief> {
    let (first, rest) = records.split_first()?;
    let Event::Opened(opened) = &first.event else {
        return None;
    };
    let began = first.at;
    let mut reader = Reader {
        drill,
        state: State::open((**opened).clone(), began).ok()?,
        people: People::new(drill, &opened.operator),
        waits: Waits::new(began),
        diagnosis: None,
        decisions: Vec::new(),
        against: Vec::new(),
        overridden: Vec::new(),
    };
    for record in rest {
        reader.take(record);
        reader.state.apply(record.at, &record.event).ok()?;
    }
    let (state, system, happened) = (&reader.state, &drill.system, &drill.happened);
    for verdict in outputs(state, "verdict") {
        if text(verdict, "contradicted") == Some("yes")
            && let Some(challenge) = text(verdict, "challenge")
        {
            let description = format!("contradicted the evidence: {challenge}");
            reader.overridden.push((String::new(), description));
        }
    }
    Some(Debrief {
        began_ms: began.utc_ms,
        took_ms: ended_at(records).unwrap_or(state.at).since(began),
        diagnosis_ms: reader.diagnosis.map(|(_, at)| at.since(began)),
        outage: outage(state, system, fault),
        lost: lost(state, system),
        best: best(state, system, fault, happened),
        happenings: happenings(records, state, happened),
        speed: state.inventory().vars.get("speed").and_then(Value::as_f64),
        decisions: reader.decisions,
        against: reader.against,
        overridden: reader.overridden,
        was_handed_over: reader.people.has_changed(),
        people: reader.people.all(),
    })
}

/// Reads the records in order, with the state at that moment.
struct Reader<'a> {
    drill: &'a DrillRecord,
    state: State,
    people: People<'a>,
    waits: Waits,
    /// The step that decided how to recover, and when it was answered for the last time.
    diagnosis: Option<(StepId, Stamp)>,
    decisions: Vec<Decision>,
    against: Vec<Against>,
    overridden: Vec<Overridden>,
}

impl Reader<'_> {
    fn take(&mut self, record: &Record) {
        let at = record.at;
        self.waits.take(&self.state, record);
        let current = self.state.current().map(|step| step.id.clone());
        let current = current.as_ref();
        match &record.event {
            Event::Resumed { operator, .. } => {
                let previous = self.people.now.clone();
                self.people.resumed(operator, at);
                // If somebody else continues, the time at the open question so far belongs to the earlier person.
                if let Some(step) = current
                    && self.people.now != previous
                    && let Some(decision) = self.reacted(
                        current,
                        at,
                        format!("Handed over: {}", title(&self.state, step)),
                    )
                {
                    decision.by = previous;
                }
            }
            Event::Began => {
                let took_ms = self.waits.before_start;
                self.decided(took_ms, at, "Start the session".to_owned(), Vec::new());
            }
            Event::Confirmed { step, .. } => {
                if let Some((_, model)) = self.state.step_model(step) {
                    self.confirmed(&model.clone(), at);
                }
            }
            Event::HostLeftOut { host, .. } => {
                self.reacted(current, at, format!("Exclude {host}"));
            }
            Event::WentBack { step, .. } => {
                self.reacted(
                    current,
                    at,
                    format!("Go back to: {}", title(&self.state, step)),
                );
            }
            Event::Overridden { step, reason, .. } => {
                let title = title(&self.state, step);
                self.reacted(Some(step), at, format!("Override a check: {title}"));
                let description =
                    format!("overrode a failed check of \u{201c}{title}\u{201d}: {reason}");
                self.overridden.push((self.people.now.clone(), description));
            }
            Event::StepSkipped { step, reason } => {
                let title = title(&self.state, step);
                self.reacted(Some(step), at, format!("Skip: {title}"));
                let description = format!("skipped \u{201c}{title}\u{201d}: {reason}");
                self.overridden.push((self.people.now.clone(), description));
            }
            _ => {}
        }
    }

    fn confirmed(&mut self, model: &Step, at: Stamp) {
        let took_ms = self.waits.end(&model.id);
        let context = Context::here(&self.state);
        let inputs: Vec<_> = self.state.asked_by(model).collect();
        let needs_decision = model.decision.is_some()
            || !inputs.is_empty()
            || !model.checklist.is_empty()
            || matches!(model.confirm, Confirm::Phrase(_));
        // An earlier confirmation covers it, unless the session was resumed in between.
        if !model.with.is_empty() || !needs_decision {
            if took_ms > COVERED_MS_MAX {
                self.decided(took_ms, at, model.title.clone(), Vec::new());
            }
            return;
        }
        let is_own = matches!(self.drill.system, System::Own(_));
        let (mut answers, mut is_diagnosis) = (Vec::new(), false);
        for input in inputs {
            let Some(answer) = context.answer(input) else {
                continue;
            };
            let shown = shown(&context, input, &answer);
            let has_advice = context
                .offered(input)
                .iter()
                .any(|choice| choice.advised.is_some());
            // A procedure of the user may recommend no answer.
            is_diagnosis |= (has_advice || is_own) && model.decision.is_some();
            let recommended = recommended(&context, input, &answer, &self.drill.happened);
            self.against.extend(recommended.map(|recommended| Against {
                by: self.people.now.clone(),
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

        self.decided(took_ms, at, model.title.clone(), answers);
    }

    fn decided(&mut self, took_ms: u64, at: Stamp, what: String, answers: Vec<String>) {
        self.decisions.push(Decision {
            at_ms: at.since(self.state.session.at),
            took_ms,
            by: self.people.now.clone(),
            what,
            answers,
        });
    }

    /// Adds a decision that no question asked for, if a step waited for it.
    fn reacted(&mut self, step: Option<&StepId>, at: Stamp, what: String) -> Option<&mut Decision> {
        let took_ms = self.waits.end(step?);
        if took_ms < PERSON_MS_MIN {
            return None;
        }
        self.decided(took_ms, at, what, Vec::new());
        self.decisions.last_mut()
    }
}

pub fn ended_at(records: &[Record]) -> Option<Stamp> {
    let ended = records
        .iter()
        .rfind(|record| matches!(record.event, Event::Ended { .. }))?;
    Some(ended.at)
}

/// An answer as the screen showed it.
fn shown(context: &Context<'_>, input: &Input, answer: &Answer) -> String {
    match answer {
        Answer::Text(text) => context
            .offered(input)
            .into_iter()
            .find(|choice| &choice.value == text)
            .map_or_else(|| text.clone(), |choice| context.shown(choice)),
        Answer::Picked { value, entry } => entry_name(entry, value),
        Answer::Secret => String::new(),
    }
}

fn entry_name(entry: &Value, value: &str) -> String {
    text(entry, "name")
        .or(text(entry, "what"))
        .unwrap_or(value)
        .to_owned()
}

/// The recommended answer, if it is another one.
fn recommended(
    context: &Context<'_>,
    input: &Input,
    answer: &Answer,
    happened: &[Happened],
) -> Option<String> {
    match (answer, &input.kind) {
        (Answer::Text(text), _) => {
            let advised = context.advised(input)?;
            (&advised.value != text).then(|| context.shown(advised))
        }
        // These lists begin with the entry that loses the least.
        (Answer::Picked { value, .. }, InputKind::Pick { value: member, .. }) => {
            let entries = context.choices(input);
            let usable = entries.iter().find(|entry| is_usable(entry, happened))?;
            let usable_value = text(usable, member)?;
            // Nobody could know that a surprise had damaged the first entry.
            let seemed_best = entries.first().is_some_and(|first| {
                text(first, member) == Some(value) && is_damaged(first, happened)
            });
            (usable_value != value && !seemed_best).then(|| entry_name(usable, usable_value))
        }
        _ => None,
    }
}

/// True if an entry of a list, such as a backup, can be restored.
fn is_usable(entry: &Value, happened: &[Happened]) -> bool {
    text(entry, "fit").is_none_or(|fit| fit == "yes") && !is_damaged(entry, happened)
}

/// True if a surprise damaged the file of this entry.
fn is_damaged(entry: &Value, happened: &[Happened]) -> bool {
    let names = ["name", "path"].map(|member| text(entry, member));
    let mut names = names.into_iter().flatten();
    names.any(|name| happened.iter().any(|surprise| surprise.has_damaged(name)))
}

/// The outputs of a register on every host.
fn outputs<'a>(state: &'a State, register: &str) -> impl Iterator<Item = &'a Value> {
    let by_host = state.outputs.get(&register.into());
    by_host.into_iter().flat_map(|hosts| hosts.values())
}

fn text<'a>(value: &'a Value, member: &str) -> Option<&'a str> {
    value.get(member)?.as_str()
}

fn count(value: &Value, member: &str) -> Option<u64> {
    value
        .get(member)?
        .as_u64()
        .or_else(|| text(value, member)?.parse().ok())
}

fn list<'a>(value: &'a Value, member: &str) -> &'a [Value] {
    value
        .get(member)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
}

/// Whether the cluster was up when the drill began.
fn was_up(state: &State, system: &System) -> Option<bool> {
    match system {
        System::Aurora => Some(text(outputs(state, "before").next()?, "registered")? == "yes"),
        System::Etcd => {
            let members = outputs(state, "seen").next()?;
            let majority = count(members, "majority")?;
            // Members without data can elect a leader, and then serve an empty cluster.
            let has_data = count(members, "with_their_data")
                .is_none_or(|count_with_data| count_with_data >= majority);
            Some(has_data && count(members, "with_a_leader")? >= majority)
        }
        System::Own(_) => None,
    }
}

fn outage(state: &State, system: &System, fault: &Fault) -> Outage {
    let serves = state.service().map(|service| service.serves);
    if let System::Own(_) = system {
        return match serves {
            // It was damaged when the drill began.
            Some(Serves::Yes) if fault.is_false_alarm() => Outage::None,
            Some(Serves::Yes) => Outage::Over(state.at.since(state.session.at), true),
            Some(Serves::No | Serves::InPart) => Outage::Lasts,
            _ => Outage::Unknown,
        };
    }
    let was_stopped = state.outage().is_some();
    let is_up = matches!(serves, Some(Serves::Yes | Serves::InPart));
    match (was_up(state, system), serves) {
        (_, Some(Serves::No)) => Outage::Lasts,
        _ if !state.is_over() && state.down().is_some_and(|(_, still)| still) => Outage::Lasts,
        (Some(true), _) if !was_stopped => Outage::None,
        (Some(was_up), _) if is_up => match (state.outage(), started(state)) {
            (Some((_, from, _)), Some(to)) if was_up => Outage::Over(to.since(from), false),
            // Nothing was left to stop if every process was already gone.
            (_, Some(to)) => Outage::Over(to.since(state.session.at), true),
            _ => Outage::Unknown,
        },
        (Some(false), _) if !was_stopped => Outage::Lasts,
        _ => Outage::Unknown,
    }
}

/// When the cluster was started for the last time, and the checks of that step had passed.
fn started(state: &State) -> Option<Stamp> {
    let last = state
        .switched
        .last()
        .filter(|last| last.on && state.is_over())?;
    let checked = state.step(&last.step).and_then(|step| step.closed);
    Some(
        checked
            .filter(|at| at.utc_ms > last.to.utc_ms)
            .unwrap_or(last.to),
    )
}

fn lost(state: &State, system: &System) -> Loss {
    let is_untouched = !state.has_changed_anything() && state.outage().is_none();
    match system {
        System::Own(_) => Loss::Unknown,
        _ if is_untouched => Loss::Counted(0),
        System::Aurora => lost_tasks(state),
        System::Etcd => {
            let source = state.runbook().input(&"source".into());
            let restored = source.and_then(|(_, input)| Context::here(state).answer(input));
            match restored {
                Some(Answer::Picked { entry, .. }) => {
                    count(&entry, "lacks").map_or(Loss::Unknown, Loss::Counted)
                }
                _ => Loss::Unknown,
            }
        }
    }
}

fn lost_tasks(state: &State) -> Loss {
    if let Some(impact) = outputs(state, "happened").next() {
        // The numbers of the confirmation, the later kills, and surprises.
        let parts = ["killed", "killed_besides", "gone_unpredicted"]
            .map(|part| count(impact, part).unwrap_or(0));
        return Loss::Counted(parts.iter().sum());
    }
    let predicted = outputs(state, "unknown").next().and_then(kills);
    predicted.map_or(Loss::Unknown, Loss::Predicted)
}

/// The tasks that a prediction kills, now or later.
fn kills(predicted: &Value) -> Option<u64> {
    let per_job = list(predicted, "killed_jobs")
        .iter()
        .filter_map(|job| count(job, "kills"));
    Some(count(predicted, "kills")?.max(per_job.sum()))
}

/// The smallest loss among everything that the session found.
fn best(state: &State, system: &System, fault: &Fault, happened: &[Happened]) -> Option<u64> {
    if fault.loses_nothing() {
        return Some(0);
    }
    match system {
        System::Aurora => {
            let rebuilt = outputs(state, "rebuilt")
                .filter(|output| text(output, "fit") == Some("yes"))
                .filter_map(kills);
            let backups = outputs(state, "early")
                .chain(outputs(state, "found"))
                .flat_map(|output| list(output, "backups"))
                .filter(|backup| is_usable(backup, happened))
                .filter_map(|backup| count(backup, "kills"));
            rebuilt.chain(backups).min()
        }
        System::Etcd => outputs(state, "found")
            .flat_map(|output| list(output, "files"))
            .filter(|file| is_usable(file, happened))
            .filter_map(|file| count(file, "lacks"))
            .min(),
        System::Own(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::{super::surprise::What, *};
    use practice::Scenario;

    /// Restored a backup although one replica still had the log.
    const AGAINST: &[u8] = include_bytes!("../../../tests/data/drills/lost-quorum.jsonl.gz");
    /// A session of the released version 0.1.0.
    const RELEASED: &[u8] = include_bytes!("../../../tests/data/released/corrupt-log.jsonl.gz");
    const UNFINISHED: &[u8] = include_bytes!("../../../tests/data/released/unfinished.jsonl.gz");

    fn records(packed: &[u8]) -> Vec<Record> {
        let mut text = Vec::new();
        flate2::read::GzDecoder::new(packed)
            .read_to_end(&mut text)
            .unwrap();
        engine::journal::read(text.as_slice(), "journal.jsonl".as_ref())
            .unwrap()
            .0
    }

    fn drill(happened: &[Happened]) -> DrillRecord {
        serde_json::from_value(serde_json::json!({
            "format": 1, "system": "aurora", "seed": 5354, "names": ["Ada"], "happened": happened
        }))
        .unwrap()
    }

    fn told(packed: &[u8], scenario: Scenario, happened: &[Happened]) -> Debrief {
        let records = records(packed);
        debrief(&records, &drill(happened), &Fault::Aurora(scenario)).unwrap()
    }

    #[test]
    fn a_backup_instead_of_the_good_log_is_named() {
        let debrief = told(AGAINST, Scenario::LostQuorum, &[]);
        assert_eq!(debrief.lost, Loss::Counted(7));
        assert_eq!(debrief.best, Some(0));
        let against = Against {
            by: "Ada".to_owned(),
            question: "What do you want to do?".to_owned(),
            chosen: "restore a backup instead".to_owned(),
            recommended: "recover the log".to_owned(),
        };
        assert_eq!(debrief.against, [against]);
        assert!(matches!(debrief.outage, Outage::Over(_, true)));
        assert!(debrief.diagnosis_ms.unwrap() < debrief.took_ms);
    }

    #[test]
    fn the_page_fits_a_terminal() {
        let debrief = told(AGAINST, Scenario::LostQuorum, &[]);
        let fault = Fault::Aurora(Scenario::LostQuorum);
        let page = super::super::page::page(&drill(&[]), &fault, &debrief, None, &[]);
        assert!(page.lines().count() <= 24, "{page}");
        assert!(
            page.lines().all(|line| line.chars().count() <= 80),
            "{page}"
        );
        for expected in [
            "DEBRIEF of the drill with Ada",
            "(lost-quorum)",
            "7 tasks; the best recovery loses 0",
            "You chose \u{201c}restore a backup instead\u{201d}",
            "Best recovery: Recover the log from the last good copy",
            "firstlight drill --seed 5354",
        ] {
            assert!(page.contains(expected), "{expected}: {page}");
        }
    }

    #[test]
    fn old_sessions_can_be_told() {
        let debrief = told(RELEASED, Scenario::CorruptLog, &[]);
        assert_eq!(debrief.lost, Loss::Counted(6));
        assert!(debrief.against.is_empty() && !debrief.decisions.is_empty());
        let debrief = told(UNFINISHED, Scenario::CorruptLog, &[]);
        assert_eq!(
            (debrief.lost, debrief.outage),
            (Loss::Unknown, Outage::Lasts)
        );
    }

    #[test]
    fn a_surprise_counts_until_someone_reacts() {
        let records = records(AGAINST);
        let ended = ended_at(&records).unwrap().utc_ms;
        let died = Happened {
            number: 0,
            at_ms: ended - 1,
            what: What::HostDies,
            host: Some("s3".to_owned()),
            damage: None,
            file: None,
            failed: None,
        };
        let debrief = told(AGAINST, Scenario::LostQuorum, &[died]);
        let [died] = debrief.happenings.as_slice() else {
            panic!("{:?}", debrief.happenings);
        };
        assert_eq!((died.found_ms, &died.reaction), (None, &None));
        assert!(died.needs_reaction);
    }
}
