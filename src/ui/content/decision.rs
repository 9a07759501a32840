//! What the page of a decision says. It has fixed slots: a headline, one reason, the costs, the proof and the input.
//! [`Decision::new`] fills them from the session. The wizard, line mode and the record only lay them out.

use super::{
    model::{self, PageItem},
    pending_decision::{self, Offer, PendingDecision},
    proof_grid::ProofGrid,
};
use crate::flows::correction;
use engine::LeaderDisplay;
use runbook::{
    model::{Confirm, Danger, DecisionScreen, Input, InputKind, LOCAL, Step},
    output::Output as _,
};
use session::{
    OutageStatus, RenderContext, State,
    shared_outputs::{TimeMark, Timeline},
};
use text::{
    compose::{JoinExt, only_if, prefixed},
    words::capitalized,
};

pub struct Decision<'a> {
    /// After a resume: what came before, and what has changed since.
    pub news: Option<super::resume::News>,
    pub headline: String,
    pub is_bad_news: bool,
    pub reason: String,
    pub costs: Costs,
    pub proof: Evidence<'a>,
    pub input: Answers<'a>,
}

/// Every loss and every doubt. No layout may leave one out.
pub struct Costs {
    pub rows: Vec<Fact>,
    pub warnings: Vec<String>,
}

pub struct Evidence<'a> {
    /// `None` if the news of a resume says what was checked.
    pub grid: Option<ProofGrid<'a>>,
    /// What earlier steps have found, and what follows without a question.
    pub background: Vec<Fact>,
    pub timeline: Vec<TimeMark>,
}

pub struct Answers<'a> {
    pub question: Option<(&'a Input, Vec<Offer>)>,
    /// The answer that also has a letter.
    pub exit: Option<PageItem>,
    /// Why an answer is recommended, or that none is.
    pub advice: Option<String>,
    /// Corrections and settings. Their numbers follow those of the answers.
    pub settings: Vec<Setting>,
    pub phrase: Option<String>,
}

pub struct Setting {
    pub item: PageItem,
    pub label: String,
    pub meaning: String,
    /// True if the meaning has to be read, also without selecting it.
    pub is_unusual: bool,
}

#[derive(Clone)]
pub struct Fact {
    pub label: String,
    pub text: String,
}

impl Fact {
    pub fn new(label: &str, text: &str) -> Self {
        Self {
            label: capitalized(label),
            text: text.trim().to_owned(),
        }
    }
}

impl<'a> Decision<'a> {
    /// `leader` is what a watching front end sees now.
    pub fn new(
        state: &'a State,
        pending: PendingDecision<'a>,
        leader: Option<&LeaderDisplay>,
    ) -> Self {
        let PendingDecision {
            model, decision, ..
        } = pending;
        let context = RenderContext::local(state);
        let news = super::resume::news(state);
        let mut rows = facts(state, decision);
        let (headline, reason) = match &model.decision {
            Some(own) => (context.headline(own), own.means.as_ref()),
            // The news is all that there is to say.
            None if news.is_some() => (format!("Go on with “{}”?", model.title), None),
            None => (format!("Continue with “{}”", model.title), Some(&model.why)),
        };
        let input = answers(state, pending);
        let mut background = Vec::new();
        for (fact, is_of_hosts) in evidence(state, decision) {
            // A table of plans has its own costs.
            if is_of_hosts || input.has_plans() {
                background.push(fact);
            } else {
                rows.push(fact);
            }
        }
        rows.extend(effects(state, pending));
        background.extend(following_steps(state, model));
        let timeline = decision
            .timeline
            .iter()
            .filter_map(|register| state.outputs.get(register)?.values().next());
        Self {
            news,
            headline: headline.trim_end().to_owned(),
            is_bad_news: decision.warns
                || context.render_if_known(decision.alert.as_ref()).is_some()
                || model.danger >= Danger::Destroys,
            reason: single_spaced(
                &(describe_outage(state, model)
                    + &reason.map_or_default(|text| context.display(text))),
            ),
            costs: Costs {
                rows,
                warnings: warnings(state, pending),
            },
            proof: Evidence {
                grid: (model.decision.is_some() || state.since_interruption().is_none())
                    .then(|| ProofGrid::before(state, model, leader)),
                background,
                timeline: timeline
                    .flat_map(|outputs| Timeline::read(outputs).timeline)
                    .collect(),
            },
            input,
        }
    }
}

impl Answers<'_> {
    /// True if the answers are a table of plans, with exits below it.
    pub fn has_plans(&self) -> bool {
        self.question
            .as_ref()
            .is_some_and(|(input, _)| !input.columns.is_empty())
    }
}

/// The first thing to know about a start that ends the outage.
fn describe_outage(state: &State, model: &Step) -> String {
    if model.decision.is_none() || !model.starts_service() || state.has_prepared_flags() {
        return String::new();
    }
    let cluster = &state.inventory().cluster;
    match state.cluster_outage().map(|outage| outage.status) {
        Some(OutageStatus::Kept) => format!("{cluster} stays down until you confirm. "),
        Some(OutageStatus::SeenUp(_)) => {
            format!("{cluster} is up already, so what this page predicts may have happened. ")
        }
        _ => String::new(),
    }
}

/// An empty placeholder leaves its spaces behind. The indentation of a line stays.
fn single_spaced(text: &str) -> String {
    let lines = text.trim().lines().map(|line| {
        let indent = line.len() - line.trim_start().len();
        " ".repeat(indent) + &line.split_whitespace().joined(" ")
    });
    lines.joined("\n")
}

/// The runbook's rows that have something to say.
pub fn facts(state: &State, decision: &DecisionScreen) -> Vec<Fact> {
    let context = RenderContext::local(state);
    let known = decision
        .facts
        .iter()
        .filter_map(|fact| Some(Fact::new(&fact.label, &context.render(&fact.text).ok()?)));
    known.filter(|fact| !fact.text.is_empty()).collect()
}

/// The reports of earlier steps, each with whether it is about single hosts. Hosts with the same report share a row.
fn evidence(state: &State, decision: &DecisionScreen) -> Vec<(Fact, bool)> {
    let mut all = Vec::new();
    for (label, id) in &decision.evidence {
        for (report, hosts) in state.step(id).map_or_default(model::grouped_reports) {
            let is_of_hosts = hosts.iter().any(|host| host.as_str() != LOCAL);
            let text = only_if(is_of_hosts, model::host_list(&hosts) + ": ") + report;
            all.push((Fact::new(label, &text), is_of_hosts));
        }
    }
    all
}

fn effects(state: &State, PendingDecision { step, model, .. }: PendingDecision<'_>) -> Vec<Fact> {
    let mut rows = Vec::new();
    if model.decision.is_none() && state.since_interruption().is_some() {
        rows.push(Fact::new("Enter", "goes on, up to the next decision"));
    } else if model.decision.is_none() {
        let mut hosts = model::step_hosts(state, step, model);
        hosts.retain(|host| host.as_str() != LOCAL);
        let place = if hosts.is_empty() {
            "the cluster".to_owned()
        } else {
            model::host_list(&hosts)
        };
        rows.push(Fact::new(
            if model.danger == Danger::Reads {
                "Reads"
            } else {
                "Changes"
            },
            &place,
        ));
        rows.push(Fact::new("Then", "goes on, up to the next decision"));
    }
    // Only the author and the engineer can know how long a command needs.
    if model
        .changes()
        .any(|kind| kind.get::<runbook::kind::Command>().is_some())
    {
        rows.push(Fact::new(
            "Limit",
            &model::time_limit_text(state, step, model),
        ));
    }
    rows
}

/// The later steps that a decision also confirms.
pub fn following_steps(state: &State, model: &Step) -> Option<Fact> {
    if model.decision.is_none() || model.danger == Danger::Reads {
        return None;
    }
    let titles = pending_decision::covered_step_titles(state, &model.id);
    (!titles.is_empty()).then(|| Fact::new("Then", &titles.join(" · ")))
}

fn warnings(state: &State, pending: PendingDecision<'_>) -> Vec<String> {
    let PendingDecision {
        model, decision, ..
    } = pending;
    let mut all = Vec::from_iter(why_asked_again(state, pending));
    all.extend(RenderContext::local(state).render_known_lines(decision.costs.as_ref()));
    let running = crate::drawing::compose::grouped(state.findings_before_start());
    all.extend(
        running
            .into_iter()
            .map(|(seen, hosts)| format!("{}: {seen}.", model::host_list(&hosts))),
    );
    all.extend(state.absent_hosts_warning(model));
    all.extend(state.overrides_warning(model));
    // Only the next decision repeats a failed message. The checklist and the last page keep it.
    let earlier = state
        .steps
        .iter()
        .rev()
        .skip_while(|step| step.id != model.id)
        .skip(1);
    all.extend(
        earlier
            .take_while(|step| !step.confirmed || step.id.is_of_team())
            .flat_map(|step| state.failures_of(&step.id)),
    );
    all.extend(state.forecast_warnings().iter().cloned());
    all.retain(|text| !text.trim().is_empty());
    all
}

fn why_asked_again(
    state: &State,
    PendingDecision { step, model, .. }: PendingDecision<'_>,
) -> Option<String> {
    if let Some(own) = state.own_stop() {
        Some(format!("Asked again, because {own}"))
    } else if let Some(why) = &step.reopen_reason {
        Some(format!(
            "Asked again, because {why}{}",
            prefixed("\n", state.revert_cause())
        ))
    } else if let Some(why) = state.why_revisited(model) {
        Some(format!("Check your choice: {why}"))
    } else if state.resumed_at.is_some() && state.has_standing_agreement(model) {
        Some("The earlier choice still holds. After a resume, you confirm it once more.".to_owned())
    } else {
        None
    }
}

fn answers<'a>(state: &'a State, pending: PendingDecision<'a>) -> Answers<'a> {
    let question = pending_decision::question_with_offers(state, pending.model);
    Answers {
        advice: question
            .as_ref()
            .and_then(|(input, offers)| advice(state, input, offers)),
        exit: pending.exit(state),
        settings: only_if(question.is_some(), settings(state, pending)),
        question,
        phrase: match &pending.model.confirm {
            Confirm::Phrase(phrase) => Some(RenderContext::local(state).display(phrase)),
            Confirm::None | Confirm::Key => None,
        },
    }
}

fn advice(state: &State, input: &Input, offers: &[Offer]) -> Option<String> {
    if let Some((number, offer)) = (1..).zip(offers).find(|(_, offer)| offer.is_recommended) {
        let because = offer.because.as_ref()?.trim_end_matches('.');
        let noun = if offer.is_plan { "Plan" } else { "Answer" };
        return Some(format!("{noun} {number} is recommended: {because}."));
    }
    let is_open = (matches!(input.kind, InputKind::Choice(_))
        || RenderContext::local(state).must_choose(input))
        && pending_decision::proposed_answer(state, input).is_none();
    is_open.then(|| "Firstlight cannot tell which is best. Choose one by its number.".to_owned())
}

pub fn settings(state: &State, pending: PendingDecision<'_>) -> Vec<Setting> {
    let plain = |item, label: &str| Setting {
        item,
        label: label.to_owned(),
        meaning: String::new(),
        is_unusual: false,
    };
    let mut all = Vec::new();
    if let Some(earlier) = correction::correctable_step(state, pending.decision) {
        all.push(plain(
            PageItem::Correction(earlier.id.clone()),
            "correct the diagnosis",
        ));
    } else if let Some(question) = correction::refining_question(state, pending.model) {
        all.push(plain(
            PageItem::Question(question.id.clone()),
            &question.title,
        ));
    }
    all.extend(crate::switches(state, pending.model).map(|switch| switch.setting()));
    all
}
