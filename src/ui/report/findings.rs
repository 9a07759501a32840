//! One list of what a session has restored, lost and left behind, and of the work that is left. It has every row of the
//! last page. The closing lines, the brief and the report only format this list, too.

use super::{
    impact, leftover_findings,
    leftovers::Leftovers,
    status::{Losses, SessionSummary},
};
use crate::{content::model::ms_between, drawing::compose::non_empty};
use runbook::kind::loss::Topic;
use session::{State, countdowns_after_end, shared_outputs::Restored};
use text::{
    compose::{only_if, phrase, prefixed},
    units::Stamp,
    words::{duration, utc_time},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subject {
    /// A check that a person has overridden.
    Overridden,
    /// The last result of a cleanup, if no check says whether the cluster is up.
    LastSeen,
    Undone,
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
    /// A change that Firstlight does not undo.
    Stays,
    OldData,
    /// Data that would have been deleted.
    Saved,
    Skipped,
    /// The diagnosis that still applies.
    Found,
    /// The way on, if the cluster is not up.
    Next,
    /// The repair of an excluded host.
    ToRepair,
    ToDo,
    ToCreate,
    ToDeploy,
    ToTell,
    /// Work for an owner.
    ToAct,
    /// A change whose undo has found the data of someone else.
    NotUndone,
    Stopped,
    NoStart,
    /// A change that is still in place after the end.
    ToUndo,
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
            Self::ToDo | Self::ToRepair => "to do",
            Self::ToCreate => "to create",
            Self::ToDeploy => "to deploy",
            Self::ToTell => "to tell",
            Self::ToAct => "to act",
            Self::Overridden => "overridden",
            Self::LastSeen => "last seen",
            Self::Undone => "undone",
            Self::Stays => "stays",
            Self::OldData => "old data",
            Self::Saved => "saved",
            Self::Skipped => "skipped",
            Self::Found => "at first",
            Self::Next => "next",
            Self::NotUndone => "NOT UNDONE",
            Self::Stopped => "stopped",
            Self::NoStart => "no start",
            Self::ToUndo => "to undo",
        }
    }

    /// True if it belongs under "To do".
    pub fn is_work(self) -> bool {
        matches!(
            self,
            Self::Next
                | Self::ToRepair
                | Self::ToDo
                | Self::ToCreate
                | Self::ToDeploy
                | Self::ToTell
                | Self::ToAct
                | Self::NotUndone
                | Self::Stopped
                | Self::NoStart
                | Self::ToUndo
        )
    }

    /// True if it is about the session's own changes and exceptions, and not about the data of the cluster's users.
    pub fn is_leftover(self) -> bool {
        matches!(
            self,
            Self::Overridden
                | Self::Undone
                | Self::Stays
                | Self::OldData
                | Self::Saved
                | Self::ToRepair
                | Self::NotUndone
                | Self::NoStart
                | Self::ToUndo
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

pub(super) fn finding(subject: Subject, headline: String, details: String) -> OutcomeFinding {
    OutcomeFinding {
        subject,
        headline,
        details,
    }
}

pub(super) fn same(subject: Subject, text: String) -> OutcomeFinding {
    finding(subject, text.clone(), text)
}

pub fn list(
    state: &State,
    summary: &SessionSummary,
    remains: &Leftovers,
    losses: &Losses,
    now: Stamp,
) -> Vec<OutcomeFinding> {
    let mut all = leftover_findings::before_the_losses(state, summary, remains);
    all.extend(from_outputs(state, summary));
    let of_losses = of_losses(state, summary, losses, now);
    // The outcome and the pane have the rest of what a completed restore has done.
    let is_restored = of_losses.iter().any(|one| one.subject == Subject::Restored);
    all.extend(of_losses);
    all.extend(leftover_findings::kept(summary, remains, is_restored));
    all.extend(leftover_findings::exceptions(state));
    all.extend(leftover_findings::way_on(summary, remains));
    all.extend(work(summary, losses));
    all.extend(leftover_findings::in_place(state, summary, remains));
    all.retain(OutcomeFinding::has_text);
    all
}

impl OutcomeFinding {
    fn has_text(&self) -> bool {
        !self.headline.is_empty() || !self.details.is_empty()
    }
}

/// The brief and the report have these facts in the outcome.
fn from_outputs(state: &State, summary: &SessionSummary) -> Vec<OutcomeFinding> {
    if !summary.is_completed() {
        return Vec::new();
    }
    let all = state.all_results::<Restored>();
    let Some(found) = all.filter(|found| found.restored_state.is_some()).last() else {
        return Vec::new();
    };
    [
        (Subject::Restored, found.restored_state),
        (Subject::Lost, found.no_loss),
    ]
    .into_iter()
    .filter_map(|(subject, text)| Some(finding(subject, text?, String::new())))
    .collect()
}

fn of_losses(
    state: &State,
    summary: &SessionSummary,
    losses: &Losses,
    now: Stamp,
) -> Vec<OutcomeFinding> {
    let mut all = vec![
        same(
            Subject::Problem,
            prefixed("before the abort: ", summary.problem_at_abort.as_ref()),
        ),
        same(Subject::Restored, losses.say_committed(Topic::Restored)),
        same(Subject::Guessed, losses.say_committed(Topic::Guessed)),
    ];
    match &losses.so_far {
        Some(gone) if losses.happened().is_none() && losses.by_step.is_empty() => {
            all.push(loss_so_far(gone, losses));
        }
        more => {
            all.extend(counted_loss(state, summary, losses, now));
            all.extend(more.clone().map(|gone| same(Subject::Lost, gone)));
        }
    }
    let mut besides = same(Subject::Besides, losses.say_committed(Topic::Besides));
    let mut watch = same(Subject::Watch, summary.watch.clone().unwrap_or_default());
    besides.headline = losses.say_committed(Topic::BesidesInShort);
    if !state.has_taken_offer {
        watch.headline = losses.say_committed(Topic::Resumed)
            + &prefixed(". ", non_empty(&losses.say_committed(Topic::HowToStop)));
    }
    all.extend([besides, watch]);
    for clock in &summary.coming {
        let left = duration(ms_between(now.utc_ms, clock.at_ms));
        // What is gone already cannot be announced any more.
        let means = clock.consequences.as_ref();
        let means = means.filter(|_| losses.so_far.is_none());
        let text = format!("{} in {left}{}", clock.title, prefixed(": ", means));
        all.push(finding(Subject::ToCome, text, String::new()));
    }
    // Until the end, the brief has it as a risk.
    if summary.end_reason.is_some() || summary.over {
        all.extend(
            losses
                .possible
                .clone()
                .map(|text| same(Subject::Unknown, text)),
        );
    }
    all.retain(OutcomeFinding::has_text);
    all
}

/// More may come, so the prediction stays.
fn loss_so_far(gone: &str, losses: &Losses) -> OutcomeFinding {
    let predicted = losses.say(Topic::Predicted);
    same(
        Subject::Lost,
        gone.to_owned() + &prefixed(". Prediction: ", non_empty(&predicted)),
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
    if !summary.over || !losses.is_reported {
        return String::new();
    }
    if summary.passed_point().is_none() {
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
        .map_or_default(|prediction| prediction.loss.say(Topic::Amount));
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
    if !headline.is_empty() && !summary.coming.is_empty() && losses.so_far.is_none() {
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
