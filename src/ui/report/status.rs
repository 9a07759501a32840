//! The one account of a session: up or down, what was done, what is lost or in doubt, what is still changed, and what
//! comes next. The last page, the report, the brief, the closing lines, the debrief and `doctor` only lay it
//! out. Lists that the session keeps ready, such as its notes, are not repeated.
//!
//! The three parts are members of the JSON report, except for the fields with `serde(skip)`.

use serde::Serialize;

use super::{
    Moment,
    impact::{self, Impact, Stage},
    recommendation::{Recommendation, named_by_a_step, recommend},
    sentence::title,
};
use crate::{
    content::model,
    drawing::compose::{non_empty, unique},
};
use runbook::{
    kind::{
        ReportRole, Role,
        loss::{LossFacts, Topic},
    },
    model::{Danger, DecisionScreen, HostName},
    output::Output as _,
    plan::describe_on,
};
use session::{
    Availability, ClusterHealth, Countdown, EndReason, Finding, RecordedAnswer, RenderContext,
    SessionLifecycle, State, StepLoss, StepState, StepStatus, UndoEntry, UndoStatus, old_journals,
    shared_outputs::{Amendment, EntryNotes},
};
use text::compose::{JoinExt, only_if, prefixed};
use text::units::Stamp;

/// The status of a change that is still in place.
pub const STILL_CHANGED: &str = "still changed";

pub struct StatusReport {
    pub summary: SessionSummary,
    pub remains: Leftovers,
    pub losses: Losses,
}

impl StatusReport {
    pub fn new(state: &State, now: Stamp) -> Self {
        let losses = Losses::new(state);
        let mut summary = SessionSummary::new(state, now, &losses);
        summary.findings = super::findings::list(state, &summary, &losses, now);
        Self {
            summary,
            remains: Leftovers::new(state),
            losses,
        }
    }
}

/// The lines that a program prints when it leaves a session.
pub fn closing_lines(state: &State) -> Vec<String> {
    let now = state.last_event_at;
    let StatusReport { summary, .. } = StatusReport::new(state, now);
    // The outcome of a finished session says what was done.
    let done = summary
        .done
        .filter(|_| !summary.over && state.has_changed_anything());
    let uptime = summary.uptime.filter(|_| summary.downtime.is_some());
    let lines = uptime
        .into_iter()
        .chain(done)
        .chain(describe_coming(state, now));
    lines.map(text::clean::line).collect()
}

/// How far the changes have come: in the runbook's words, or else by the last step that has changed something.
pub fn describe_done(state: &State) -> Option<String> {
    if !state.has_changed_anything() {
        return Some(format!(
            "Nothing was changed{}.",
            only_if(!state.is_over(), " yet")
        ));
    }
    let last = model::steps(state)
        .filter(|(step, _)| step.is_done() && step.has_acted())
        .last();
    let by_title = last.map(|(_, model)| format!("“{}” is done.", model.title));
    (state.describe_progress().or(by_title))
        .or_else(|| Some(format!("“{}” has begun.", model::current(state)?.1.title)))
}

/// Says when the next event with known consequences comes.
pub fn describe_coming(state: &State, now: Stamp) -> Option<String> {
    let clocks = if state.is_over() {
        session::countdowns_after_end(state, now)
    } else {
        session::active_countdowns(state)
    };
    let clock = clocks.into_iter().find(|clock| clock.at_ms > now.utc_ms)?;
    Some(format!(
        "The {} comes at about {}, in {}{}.",
        clock.title,
        text::words::time_of_day(clock.at_ms),
        model::duration_in_seconds(model::ms_between(now.utc_ms, clock.at_ms)),
        prefixed(
            ": ",
            clock
                .consequences
                .as_deref()
                .map(|text| text.trim_end_matches('.'))
        )
    ))
}

/// How far the session is, and whether the cluster is up.
#[derive(Serialize)]
pub struct SessionSummary {
    pub over: bool,
    /// When it ended. Notes may be newer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended: Option<Moment>,
    /// The outcome, or the current step.
    pub outcome: String,
    /// Why it was aborted. Only the report has this: it comes from the journal.
    pub abandoned: Option<String>,
    /// Whether the cluster is up, if the runbook has checks for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<ClusterStatus>,
    /// The step that cannot be undone, once it has changed something.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub no_way_back: Option<String>,
    /// The step that cannot be undone, while it is unknown whether it has happened.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undecided: Option<String>,
    /// The titles and times of `coming`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    to_come: Vec<(String, i64)>,
    /// The consequences of the first of them, if they are known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub means: Option<String>,
    /// Hosts on which a service must not start after the end.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub held_down: Vec<HostName>,
    /// Those of them on which nothing prevents a start.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub may_start: Vec<HostName>,
    /// Why the running tasks could not be counted at first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uncounted: Option<String>,
    /// The first diagnosis.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The service that the session stopped, since when, and when the cluster served again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<(String, Moment, Option<Moment>)>,
    /// The session that followed with another runbook. Only the report has this: it comes from the session's directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub continued_in: Option<String>,
    /// Work that is left after the end.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reminders: Vec<String>,
    #[serde(skip)]
    pub findings: Vec<super::findings::OutcomeFinding>,
    /// The problem that was open when it was aborted.
    #[serde(skip)]
    pub problem_at_abort: Option<String>,
    /// The outage, also the part before the session.
    #[serde(skip)]
    pub downtime: Option<session::Outage>,
    /// Says whether the cluster is up, since when, and how long it was down.
    #[serde(skip)]
    pub uptime: Option<String>,
    /// How far the changes have come.
    #[serde(skip)]
    pub done: Option<String>,
    /// Events that are still to come, because nobody waited for them.
    #[serde(skip)]
    pub coming: Vec<Countdown>,
    /// Time from the beginning to the end, or until now.
    #[serde(skip)]
    pub took_ms: u64,
    /// The outcome without the state of the cluster, the losses and `watch`.
    #[serde(skip)]
    pub ending: String,
    /// The outcome's warning about updates and drains that can still kill tasks.
    #[serde(skip)]
    pub watch: Option<String>,
    /// The result of the step that has no undo. It is set once the session is ending or over.
    #[serde(skip)]
    pub permanent: Option<String>,
    /// The last diagnosis, in the words that the engineer read; empty if there is none.
    #[serde(skip)]
    pub diagnosis: String,
    /// The recommendation, if the session is over and the cluster is not up, or needs a repair.
    #[serde(skip)]
    pub next: Option<Recommendation>,
}

impl SessionSummary {
    fn new(state: &State, now: Stamp, losses: &Losses) -> Self {
        let ended = model::end_time(state);
        let over = ended.is_some();
        let outcome = outcome(state);
        let diagnosis = diagnosis_text(state).unwrap_or_default();
        let service = state.cluster_health().map(|checks| ClusterStatus {
            serves: match checks.availability {
                Availability::Up => "yes",
                Availability::Degraded => "in_part",
                Availability::Down => "no",
                Availability::Unknown => "unknown",
            },
            headline: checks.headline(),
            seen: findings(state, &checks, &diagnosis),
            besides: state
                .outcome_parts
                .as_ref()
                .filter(|parts| parts.health.is_some())
                .map(session::OutcomeParts::result_with_repairs),
            checks,
        });
        let result = state
            .outcome_parts
            .as_ref()
            .map(session::OutcomeParts::result_with_repairs);
        let ongoing = |has_taken_offer| losses.say_committed(Topic::Ongoing { has_taken_offer });
        let ending =
            old_journals::without_warning(result.as_ref().unwrap_or(&outcome), &ongoing(false));
        let watch = non_empty(&ongoing(state.has_taken_offer)).map(|watch| {
            watch.to_owned() + &prefixed(". ", non_empty(&losses.say_committed(Topic::HowToStop)))
        });
        let held_down: Vec<_> = state.hosts_left_blocked().into_iter().cloned().collect();
        let is_down = service.as_ref().is_some_and(|service| !service.is_up());
        let past_return = state.passed_point_of_no_return();
        let permanent = past_return
            .filter(|_| over || state.end_reason().is_some())
            .map(|model| match &model.outcome {
                Some(text) => RenderContext::local(state).display(text),
                None => format!("\u{201c}{}\u{201d} was done", model.title),
            });
        let coming = session::countdowns_after_end(state, now);
        Self {
            over,
            ended: ended.map(Moment::from),
            outcome,
            abandoned: None,
            findings: Vec::new(),
            continued_in: None,
            reminders: if over { state.reminders() } else { Vec::new() },
            problem_at_abort: state.problem_at_abort.clone(),
            downtime: state.cluster_outage(),
            uptime: state.describe_uptime(),
            done: describe_done(state),
            service,
            no_way_back: past_return.map(|model| model.title.clone()),
            undecided: state
                .pending_point_of_no_return()
                .map(|(model, host)| format!("\u{201c}{}\u{201d} on {host}", model.title)),
            to_come: coming
                .iter()
                .map(|clock| (clock.title.clone(), clock.at_ms))
                .collect(),
            means: coming.first().and_then(|clock| clock.consequences.clone()),
            may_start: held_down
                .iter()
                .filter(|host| {
                    state
                        .unenforced_blocks
                        .iter()
                        .any(|(open, _)| open == *host)
                })
                .cloned()
                .collect(),
            held_down,
            uncounted: why_uncounted(state),
            cause: diagnoses(state)
                .next()
                .map(|(_, decision)| RenderContext::local(state).headline(decision)),
            outage: state
                .outage()
                .map(|(name, from, to)| (name.to_owned(), from.into(), to.map(Moment::from))),
            coming,
            took_ms: text::words::clock_difference_ms(
                state.session.opened_at.utc_ms,
                ended.unwrap_or(now).utc_ms,
            ),
            ending,
            watch,
            permanent,
            diagnosis,
            next: if over && is_down && !state.has_only_team_problems() {
                Some(recommend(state))
            } else {
                named_by_a_step(state)
            },
        }
    }

    /// Says where a service must not start, and whether anything prevents it.
    pub fn describe_blocks(&self) -> impl Iterator<Item = String> {
        let blocked = self
            .held_down
            .iter()
            .filter(|host| !self.may_start.contains(host))
            .joined(", ");
        let open = self.may_start.iter().joined(", ");
        let blocked = non_empty(&blocked).map(|hosts| format!("Starts are blocked on {hosts} until the next session. To unblock them by hand, read the .held file next to the data"));
        let open = non_empty(&open).map(|hosts| format!("NOTHING PREVENTS A START on {hosts}: the service manager cannot block it. Tell everyone who could start it"));
        open.into_iter().chain(blocked)
    }

    /// Whether the cluster is up, once the session is over.
    pub fn final_service(&self) -> Option<&ClusterStatus> {
        self.service.as_ref().filter(|_| self.over)
    }
}

/// How the session ended, or its current step.
pub fn outcome(state: &State) -> String {
    let at = match state.current_step() {
        Some(step) => format!("at \u{201c}{}\u{201d}", title(state, &step.id)),
        None => "after the last step".to_owned(),
    };
    match &state.lifecycle {
        SessionLifecycle::Ended { outcome, .. } => outcome.clone(),
        SessionLifecycle::Opening => "not started".to_owned(),
        SessionLifecycle::Running => format!("not finished, {at}"),
        SessionLifecycle::Ending {
            why: EndReason::Abandoned { .. },
        } => format!("aborted, but not finished, {at}"),
        SessionLifecycle::Ending {
            why: EndReason::Early { outcome },
        } => format!("{outcome}; not finished, {at}"),
    }
}

/// The last diagnosis: a decision that has evidence and changes nothing itself.
pub fn diagnosis(state: &State) -> Option<(&StepState, &DecisionScreen)> {
    diagnoses(state).last()
}

fn diagnoses(state: &State) -> impl Iterator<Item = (&StepState, &DecisionScreen)> {
    let reached = model::steps(state).filter(|(step, model)| {
        step.status != StepStatus::Locked
            && !model::is_not_needed(step)
            && model.danger == Danger::Reads
    });
    reached
        .filter_map(|(step, model)| Some((step, model.decision.as_ref()?)))
        // A headline whose finding no longer counts cannot be rendered.
        .filter(|(_, decision)| {
            !decision.evidence.is_empty()
                && RenderContext::local(state)
                    .render(&decision.headline)
                    .is_ok()
        })
}

fn why_uncounted(state: &State) -> Option<String> {
    model::steps(state).find_map(|(step, model)| {
        let count = model
            .actions
            .iter()
            .find(|action| action.kind.report_role() == Some(ReportRole::Workload))?;
        let (host, outputs) = state.outputs.get(count.register.as_ref()?)?.iter().next()?;
        step.row(host)?
            .report
            .clone()
            .filter(|_| count.kind.is_uncounted(outputs))
    })
}

fn diagnosis_text(state: &State) -> Option<String> {
    let context = RenderContext::local(state);
    let (step, decision) = diagnosis(state)?;
    let headline = context.headline(decision);
    // The explanation was true only until the decision.
    Some(match &decision.means {
        Some(means) if !step.is_closed() => format!("{headline}. {}", context.display(means)),
        _ => headline,
    })
}

/// Whether the cluster is up, by the last phase of the runbook.
#[derive(Serialize)]
pub struct ClusterStatus {
    serves: &'static str,
    pub headline: String,
    /// The findings, each once.
    pub seen: Vec<String>,
    /// The outcome of the session without this headline.
    #[serde(skip)]
    pub besides: Option<String>,
    #[serde(skip)]
    pub checks: ClusterHealth,
}

impl ClusterStatus {
    pub fn is_up(&self) -> bool {
        self.checks.availability == Availability::Up
    }

    /// The findings about the whole cluster. Of several counts, only the last one is still true.
    pub fn cluster_findings(&self) -> impl Iterator<Item = &str> {
        let overall = self.checks.checks.iter().filter(|look| look.host.is_none());
        let last_count = overall.clone().rfind(|look| look.is_count);
        unique(
            overall
                .filter(|look| !look.is_count)
                .chain(last_count)
                .map(|look| look.message.as_str()),
        )
    }
}

fn findings(state: &State, checks: &ClusterHealth, diagnosis: &str) -> Vec<String> {
    // The check of all hosts already names the excluded ones.
    let last_count = checks.checks.iter().rfind(|check| check.is_count);
    let relevant = checks.checks.iter().filter(|check| {
        let is_replaced =
            check.is_count && check.finding == Finding::Holds && Some(*check) != last_count;
        !is_replaced
            && check.host.as_ref().is_none_or(|host| {
                check.finding != Finding::Holds && state.exclusion(host).is_none()
            })
    });
    let seen = relevant.clone().map(|check| {
        // Hosts with the same result share one entry. The details of each are further down.
        let alike = relevant.clone().filter(|other| {
            other.description == check.description && other.finding == check.finding
        });
        let hosts = alike.filter_map(|other| other.host.as_ref());
        match &check.host {
            None => check.message.clone(),
            Some(host) if hosts.clone().count() < 2 => format!("{host}: {}", check.message),
            _ if check.finding == Finding::Unknown => {
                format!("{}: unknown on {}", check.description, hosts.joined(", "))
            }
            _ => format!("{}: NOT on {}", check.description, hosts.joined(", ")),
        }
    });
    let diagnosis = non_empty(diagnosis).filter(|_| checks.availability != Availability::Up);
    let first = diagnosis.map(|text| format!("last diagnosis: {}", text.trim_end_matches('.')));
    first.into_iter().chain(unique(seen)).collect()
}

/// The changes and files that the session leaves on the cluster.
#[derive(Serialize)]
pub struct Leftovers {
    /// The changes by this session, oldest first.
    pub changed: Vec<ChangeEntry>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<ExcludedHost>,
    /// The step that left services stopped, until the session continues or is aborted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left_stopped: Option<String>,
    /// Changes that Firstlight does not undo, each with the runbook's explanation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stays: Vec<String>,
    /// Renamed files and directories that are still there, with their paths.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kept_aside: Vec<(HostName, String)>,
    /// Copies of directories that this session made and that stay, with their paths.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub copied: Vec<(HostName, String)>,
    /// Data that would have been lost: host and path.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub saved: Vec<(HostName, String)>,
    /// When the first implicit reconciliation came, if it did.
    pub swept: Option<Moment>,
    /// Renamed files and directories that are gone: their paths, and who removed them.
    pub gone_aside: Vec<(HostName, String, String)>,
}

impl Leftovers {
    fn new(state: &State) -> Self {
        let open_ends = state.follow_ups();
        let left_out = state.excluded_hosts.iter().map(|excluded| {
            let follow_up = open_ends
                .iter()
                .find(|follow_up| follow_up.host == excluded.host);
            ExcludedHost {
                host: excluded.host.clone(),
                at: excluded.at.into(),
                reason: excluded.reason.clone(),
                todo: follow_up
                    .map(|follow_up| follow_up.tasks.clone())
                    .unwrap_or_default(),
                seen_to: excluded.repair_note.clone(),
                when: state.when_to_repair(&excluded.host),
                missed: state.missed_changes(&excluded.host),
            }
        });
        let aside = session::aside_paths(state).into_iter();
        Self {
            changed: state
                .undo
                .iter()
                .map(|entry| ChangeEntry::new(state, entry))
                .collect(),
            left_out: left_out.collect(),
            left_stopped: state
                .step_that_left_stopped()
                .map(|step| step.title.clone()),
            stays: state
                .irreversible_changes()
                .iter()
                .map(ToString::to_string)
                .collect(),
            kept_aside: session::remaining_aside_paths(state),
            saved: state.saved_paths.clone(),
            copied: session::backup_copies(state),
            swept: impact::sweep_time(state).map(Moment::from_ms),
            gone_aside: aside
                .filter_map(|entry| Some((entry.host, entry.path, entry.gone_reason?)))
                .collect(),
        }
    }
}

#[derive(Serialize)]
pub struct ExcludedHost {
    pub host: HostName,
    pub at: Moment,
    pub reason: String,
    /// The work to do there when it returns, in this order.
    pub todo: Vec<String>,
    /// How it was repaired, if it was.
    pub seen_to: Option<String>,
    #[serde(skip)]
    pub when: String,
    /// The titles of the changes that it lacks.
    #[serde(skip)]
    pub missed: Vec<String>,
}

/// A change by this session.
#[derive(Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct ChangeEntry {
    /// The step's title.
    pub step: String,
    pub host: HostName,
    /// The action that undoes it.
    pub undo: String,
    /// The same for a person, as a command if there is one.
    pub by_hand: String,
    /// True if it is still in place and should not stay.
    pub open: bool,
    pub status: String,
    /// True if its undo puts renamed data back.
    #[serde(skip)]
    pub moves_back: bool,
    /// True if its action was not completed. It may have left nothing.
    #[serde(skip)]
    pub is_partial: bool,
    #[serde(skip)]
    pub is_undone: bool,
}

impl ChangeEntry {
    fn new(state: &State, entry: &UndoEntry) -> Self {
        let (mut open, mut status) = match &entry.status {
            UndoStatus::Open => (true, STILL_CHANGED.to_owned()),
            UndoStatus::LeftAsFound { message: seen, .. } => (true, format!("not undone: {seen}")),
            UndoStatus::Undone { message: seen, .. } => (false, format!("undone: {seen}")),
            UndoStatus::ByHand { reason } => (false, format!("undone or left by hand: {reason}")),
            UndoStatus::Settled { by } => (
                false,
                format!("permanent since \u{201c}{}\u{201d}", title(state, by)),
            ),
        };
        if open && let Some(by) = state.replacing_step(entry) {
            open = false;
            status = format!("permanent since \u{201c}{}\u{201d}", by.title);
        }
        if open
            && let Some((model, _)) = state.pending_point_of_no_return()
            && model.settles.contains(&entry.step)
        {
            status = format!(
                "do NOT undo it before you know whether \u{201c}{}\u{201d} has happened",
                model.title
            );
        }
        Self {
            step: title(state, &entry.step),
            host: entry.host.clone(),
            undo: describe_on(&entry.kind, state.inventory(), &entry.host),
            by_hand: entry.by_hand(state),
            open,
            status,
            is_partial: entry.is_partial || state.is_uncertain(entry),
            is_undone: matches!(entry.status, UndoStatus::Undone { .. }),
            moves_back: matches!(entry.kind.role(), Some(Role::Restores { .. })),
        }
    }
}

/// What was lost or will be lost, and whom to tell.
#[derive(Serialize)]
pub struct Losses {
    /// The predicted and the actual effect of a commit.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub radius: Vec<Impact>,
    /// What the start of the services loses, if nothing was committed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_start: Option<Impact>,
    /// The owners who have to do something, each with that work.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub to_act: Vec<String>,
    /// The file with a message for every owner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub messages_file: Option<String>,
    /// What Firstlight added to the restored backup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amended: Option<Amendment>,
    /// What was gone at the end of the session, beyond what `radius` has counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub so_far: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub so_far_jobs: Option<Vec<String>>,
    /// The losses that the steps have found, with their titles.
    #[serde(skip)]
    pub by_step: Vec<(String, StepLoss)>,
    #[serde(skip)]
    is_committed: bool,
    /// True if the owners were warned, and the session then ended without the commit.
    #[serde(skip)]
    is_spared: bool,
}

impl Losses {
    pub fn new(state: &State) -> Self {
        let is_committed = state.passed_point_of_no_return().is_some();
        let gone = state.gone_so_far();
        let mut losses = Self {
            so_far: gone.so_far,
            so_far_jobs: gone.so_far_jobs,
            radius: impact::gather(state),
            at_start: None,
            is_committed,
            is_spared: !is_committed && state.is_over() && impact::owners_were_warned(state),
            by_step: state.found_losses(),
            to_act: Vec::new(),
            messages_file: None,
            amended: None,
        };
        if let Some(Impact { loss, .. }) = losses.committed() {
            (losses.to_act, losses.messages_file) = (loss.to_act(), loss.messages_file());
        }
        if is_committed {
            losses.amended = state.answers.values().find_map(|answer| match answer {
                RecordedAnswer::Picked { entry, .. } => EntryNotes::read(entry).amended,
                RecordedAnswer::Text(_) | RecordedAnswer::Secret => None,
            });
        } else {
            losses.at_start = state.loss_at_start().map(Impact::from);
        }
        losses
    }

    /// The last prediction.
    pub fn predicted(&self) -> Option<&Impact> {
        impact::last(&self.radius, Stage::Predicted)
    }

    /// The actual effect, if somebody has checked.
    pub fn happened(&self) -> Option<&Impact> {
        impact::last(&self.radius, Stage::Happened)
    }

    fn committed(&self) -> Option<&Impact> {
        self.is_committed.then(|| self.predicted())?
    }

    /// The loss that the owners have to know of. Before anybody has checked, the prediction counts.
    pub fn to_tell(&self) -> Option<&Impact> {
        self.happened()
            .or(self.committed())
            .or(self.at_start.as_ref())
    }

    pub fn facts(&self) -> LossFacts {
        self.to_tell()
            .map(|impact| impact.loss.facts())
            .unwrap_or_default()
    }

    /// Words a part of that loss; empty if there is none.
    pub fn say(&self, topic: Topic) -> String {
        self.to_tell()
            .map(|impact| impact.loss.say(topic))
            .unwrap_or_default()
    }

    /// The same for what only the prediction of a commit knows.
    pub fn say_committed(&self, topic: Topic) -> String {
        self.committed()
            .map(|impact| impact.loss.say(topic))
            .unwrap_or_default()
    }

    /// The losses that the final checks found; empty without such a check.
    pub fn describe_found(&self) -> String {
        let losses = self.by_step.iter().map(|(step, loss)| loss.describe(step));
        losses.joined("; ")
    }

    /// Those who have to act must be told, too.
    pub fn describe_whom_to_tell(&self) -> String {
        self.say(Topic::Owners)
            + only_if(
                self.facts().has_owners && !self.to_act.is_empty(),
                "; and everyone who has to act",
            )
    }

    /// The owners who were warned in vain.
    pub fn describe_spared(&self) -> Option<String> {
        let loss = &self.predicted()?.loss;
        (self.is_spared && loss.facts().has_owners)
            .then(|| format!("{}: {}", loss.say(Topic::Owners), loss.say(Topic::Spared)))
    }

    pub fn to_deploy(&self) -> String {
        self.amended
            .iter()
            .flat_map(|amended| &amended.deploy_again)
            .joined(", ")
    }
}
