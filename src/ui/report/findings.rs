//! One list of what a session has restored and lost, and of the work that is left. The last page, the brief and the
//! report only format this list.

use super::{
    impact,
    status::{Losses, SessionSummary},
};
use crate::{content::model::ms_between, drawing::compose::non_empty};
use runbook::kind::loss::Topic;
use session::{State, countdowns_after_end};
use text::{
    compose::{only_if, phrase, prefixed},
    units::Stamp,
    words::{duration, utc_time},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subject {
    Problem,
    Restored,
    Guessed,
    /// A counted loss that is just what the engineer has confirmed.
    Killed,
    Lost,
    /// What is lost apart from the counted things.
    Besides,
    Unknown,
    ToCome,
    Watch,
    ToDo,
    ToCreate,
    ToDeploy,
    ToTell,
    /// Work for an owner.
    ToAct,
}

impl Subject {
    pub fn label(self) -> &'static str {
        match self {
            Self::Problem => "problem",
            Self::Restored => "restored",
            Self::Guessed => "guessed",
            Self::Killed => "killed",
            Self::Lost => "lost",
            Self::Besides => "also lost",
            Self::Unknown => "unknown",
            Self::ToCome => "to come",
            Self::Watch => "watch",
            Self::ToDo => "to do",
            Self::ToCreate => "to create",
            Self::ToDeploy => "to deploy",
            Self::ToTell => "to tell",
            Self::ToAct => "to act",
        }
    }

    pub fn is_work(self) -> bool {
        matches!(
            self,
            Self::ToDo | Self::ToCreate | Self::ToDeploy | Self::ToTell | Self::ToAct
        )
    }
}

/// One of its texts is empty if the same text of another finding already says it.
#[derive(Debug, Clone)]
pub struct OutcomeFinding {
    pub subject: Subject,
    /// For the last page.
    pub headline: String,
    /// For the brief and the report.
    pub details: String,
}

fn finding(subject: Subject, headline: String, details: String) -> OutcomeFinding {
    OutcomeFinding {
        subject,
        headline,
        details,
    }
}

fn same(subject: Subject, text: String) -> OutcomeFinding {
    finding(subject, text.clone(), text)
}

pub fn list(
    state: &State,
    summary: &SessionSummary,
    losses: &Losses,
    now: Stamp,
) -> Vec<OutcomeFinding> {
    let restored = losses.say_committed(Topic::Restored);
    // Older journals have only the long sentences.
    let has_short_words = !restored.is_empty();
    let mut all = vec![
        same(
            Subject::Problem,
            prefixed("at the abort: ", summary.problem_at_abort.as_ref()),
        ),
        same(Subject::Restored, restored),
        same(Subject::Guessed, losses.say_committed(Topic::Guessed)),
    ];
    match &losses.so_far {
        Some(gone) if losses.happened().is_none() && losses.by_step.is_empty() => {
            all.push(loss_so_far(gone, summary, losses));
        }
        more => {
            all.extend(counted_loss(state, summary, losses, now));
            all.extend(more.clone().map(|gone| same(Subject::Lost, gone)));
        }
    }
    let mut besides = same(Subject::Besides, losses.say_committed(Topic::Besides));
    let mut watch = same(Subject::Watch, summary.watch.clone().unwrap_or_default());
    if has_short_words {
        besides.headline = losses.say_committed(Topic::BesidesInShort);
    }
    if has_short_words && !state.has_taken_offer {
        watch.headline = losses.say_committed(Topic::Resumed)
            + &prefixed(". ", non_empty(&losses.say_committed(Topic::HowToStop)));
    }
    all.extend([besides, watch]);
    for clock in &summary.coming {
        let left = duration(ms_between(now.utc_ms, clock.at_ms));
        let text = format!(
            "{} in {left}{}",
            clock.title,
            prefixed(": ", clock.consequences.as_ref())
        );
        all.push(finding(Subject::ToCome, text, String::new()));
    }
    all.extend(work(summary, losses));
    all.retain(|one| !one.headline.is_empty() || !one.details.is_empty());
    all
}

/// More may come, so the prediction stays.
fn loss_so_far(gone: &str, summary: &SessionSummary, losses: &Losses) -> OutcomeFinding {
    let clock = summary
        .coming
        .iter()
        .find(|clock| clock.consequences.is_some());
    let details = match clock {
        Some(clock) => format!(
            "{gone}. Prediction for the {} at {}{}",
            clock.title,
            utc_time(clock.at_ms),
            prefixed(": ", clock.consequences.as_ref())
        ),
        None => {
            gone.to_owned() + &prefixed(". Prediction: ", non_empty(&losses.say(Topic::Amount)))
        }
    };
    // The last page has the clock in a row of its own.
    finding(
        Subject::Lost,
        clock.map_or(details.as_str(), |_| gone).to_owned(),
        details.clone(),
    )
}

fn counted_loss(
    state: &State,
    summary: &SessionSummary,
    losses: &Losses,
    now: Stamp,
) -> Vec<OutcomeFinding> {
    let details = describe_losses(state, summary, losses, now);
    let as_predicted = losses.say(Topic::AsPredicted);
    if !as_predicted.is_empty() && losses.by_step.len() <= 1 {
        return vec![
            finding(Subject::Killed, as_predicted, String::new()),
            finding(Subject::Lost, String::new(), details),
            finding(Subject::Unknown, losses.say(Topic::Doubt), String::new()),
        ];
    }
    let is_ahead = losses.by_step.is_empty()
        && summary
            .coming
            .iter()
            .any(|clock| clock.consequences.is_some());
    vec![finding(
        Subject::Lost,
        only_if(!is_ahead, details.clone()),
        details,
    )]
}

/// Describes the tasks that the commit has killed, or will kill.
fn describe_losses(state: &State, summary: &SessionSummary, losses: &Losses, now: Stamp) -> String {
    if let Some(happened) = losses.happened()
        && losses.by_step.len() <= 1
    {
        return happened.loss.say(Topic::Headline);
    }
    if !losses.by_step.is_empty() {
        return losses.describe_found();
    }
    if !summary.over {
        return String::new();
    }
    if summary.no_way_back.is_none() {
        let ahead = summary.coming.iter().find_map(|clock| {
            Some(format!(
                "prediction for the {} at {}: {}",
                clock.title,
                utc_time(clock.at_ms),
                clock.consequences.as_ref()?
            ))
        });
        let past = losses.at_start.as_ref();
        let past = past.map(impact::describe_unchecked);
        return ahead.or(past).unwrap_or_default();
    }
    let clocks = countdowns_after_end(state, state.session.opened_at);
    let ahead = clocks.iter().find(|clock| clock.at_ms > now.utc_ms);
    let Some(clock) = ahead.or(clocks.first()) else {
        return "unknown: nobody has checked since the restore".to_owned();
    };
    let amount = losses
        .predicted()
        .map(|prediction| prediction.loss.say(Topic::Amount))
        .unwrap_or_default();
    let (title, at) = (&clock.title, utc_time(clock.at_ms));
    match ahead {
        Some(_) => format!("nothing yet. {amount}; the {title} comes at {at}"),
        None => format!(
            "unknown: the {title} came at {at}, and nobody has checked since. Prediction: {amount}"
        ),
    }
}

/// The engineer's own work comes first.
fn work(summary: &SessionSummary, losses: &Losses) -> Vec<OutcomeFinding> {
    let mut all: Vec<_> = summary
        .reminders
        .iter()
        .map(|text| same(Subject::ToDo, text.clone()))
        .collect();
    for (subject, verb, names, why) in [
        (
            Subject::ToCreate,
            "create",
            losses.say_committed(Topic::ToCreate),
            "it is not in the backup",
        ),
        (
            Subject::ToDeploy,
            "deploy",
            losses.to_deploy(),
            "its configuration may be outdated",
        ),
    ] {
        // Older journals do not say who has to act.
        let has_no_owner = losses.to_act.is_empty() && !names.is_empty();
        all.push(finding(
            subject,
            only_if(
                has_no_owner,
                format!("have someone {verb} {names} again: {why}"),
            ),
            names,
        ));
    }
    let spared = losses.describe_spared();
    let whom = spared
        .clone()
        .unwrap_or_else(|| losses.describe_whom_to_tell());
    let mut headline = phrase(
        "tell ",
        non_empty(&spared.unwrap_or_else(|| losses.say(Topic::Owners))),
        "",
    );
    if !headline.is_empty() && !summary.coming.is_empty() {
        headline = format!("{headline}: {}", losses.say(Topic::StillToCome));
    }
    all.push(finding(Subject::ToTell, headline, whom));
    all.extend(
        losses
            .to_act
            .iter()
            .map(|work| same(Subject::ToAct, work.clone())),
    );
    all
}
