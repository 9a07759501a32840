//! The one account of a session: up or down, what was done, what is lost or in doubt, what is still changed, and what
//! comes next. The last page, the closing lines, the brief, line mode, the report and `doctor` only lay it out.
//!
//! `summary`, `remains` and `losses` are members of the JSON report, except for the fields with `serde(skip)`.

use serde::Serialize;

use super::{
    Moment,
    course::Course,
    findings::{OutcomeFinding, Subject},
    impact::{self, Impact, Stage},
    leftovers::{Leftovers, describe_count},
    recommendation::{Recommendation, named_by_a_step, recommend},
    sentence::title,
};
use crate::{
    content::model,
    drawing::compose::{non_empty, unique},
};
use runbook::{
    kind::{
        ReportRole,
        loss::{LossFacts, Topic},
    },
    model::{Danger, DecisionScreen, HostName},
    output::Output as _,
};
use session::{
    Availability, ClusterHealth, Countdown, EndReason, Finding, Happened, OutageStatus,
    RecordedAnswer, RenderContext, SessionLifecycle, State, StepLoss, StepState, StepStatus, Tense,
    shared_outputs::{Amendment, EntryNotes},
};
use text::compose::{JoinExt, only_if, prefixed};
use text::{clean, units::Stamp};

pub struct StatusReport {
    pub summary: SessionSummary,
    pub remains: Leftovers,
    pub losses: Losses,
    pub course: Course,
}

impl StatusReport {
    /// The account of the process that drives the session.
    pub fn new(state: &State, now: Stamp) -> Self {
        Self::build(state, now, true)
    }

    /// The account of a record that nobody drives. It says that the cluster is up only with a date.
    pub fn of_record(state: &State, now: Stamp) -> Self {
        Self::build(state, now, false)
    }

    pub(super) fn build(state: &State, now: Stamp, is_driven: bool) -> Self {
        let tense = if is_driven {
            state.tense_at(now)
        } else {
            Tense::Past
        };
        let losses = Losses::new(state);
        let remains = Leftovers::new(state);
        let mut summary = SessionSummary::new(state, now, tense, &losses);
        summary.findings = super::findings::list(state, &summary, &remains, &losses, now);
        Self {
            course: Course::new(state, now, is_driven),
            summary,
            remains,
            losses,
        }
    }

    /// Says whether the cluster is up, how far an unfinished session has come, and what comes by itself.
    pub fn position(&self) -> Vec<String> {
        let summary = &self.summary;
        // The outcome of a finished session says what was done.
        let done = summary.done.as_ref();
        let done = done.filter(|_| !summary.over && summary.has_changed);
        let uptime = summary.uptime.as_ref();
        let uptime = uptime.filter(|_| summary.downtime.is_some());
        let lines = [uptime, done, summary.next_event.as_ref()];
        lines
            .into_iter()
            .flatten()
            .map(|line| clean::line(line).to_string())
            .collect()
    }

    /// The lines for a person who leaves an unfinished session. The team's own changes follow after `on_pause`.
    pub fn lines_on_leaving(&self) -> Vec<String> {
        let mut lines = self.position();
        let on_cluster = self.remains.counted().filter(|entry| !entry.is_of_team);
        lines.extend(describe_count(on_cluster.count()).map(|text| text + "."));
        if !self.summary.keeps_down() {
            let stopped = self.remains.stopped_service.as_ref();
            lines.extend(stopped.map(|text| clean::line(text).to_string() + "."));
        }
        lines
    }

    /// Says in one line what the session has left on its cluster; `None` if there is nothing.
    pub fn describe_remains(&self) -> Option<String> {
        let mut parts = self.remains.in_short(self.summary.over);
        if let Some(down) = self.summary.uptime.as_ref()
            && self.summary.keeps_down()
        {
            parts.insert(0, clean::line(down.trim_end_matches('.')).to_string());
        }
        (!parts.is_empty()).then(|| parts.join(", and "))
    }

    /// The findings about these subjects, each in one line with its label.
    pub fn labelled(&self, subjects: &[Subject]) -> Vec<String> {
        let findings = self.summary.findings.iter();
        findings
            .filter(|one| subjects.contains(&one.subject) && !one.details.is_empty())
            .map(|one| clean::line(format!("{}: {}", one.subject.label(), one.details)).to_string())
            .collect()
    }
}

/// How far the changes have come: in the runbook's words, or else by the last step that has changed something.
pub fn describe_done(state: &State) -> Option<String> {
    if state.is_untouched() {
        return Some(format!(
            "Nothing was changed{}.",
            only_if(!state.is_over(), " yet")
        ));
    }
    if let Some(progress) = state.describe_progress() {
        return Some(progress);
    }
    let changed = model::steps(state)
        .filter(|(step, model)| model.is_for_cluster() && state.happened(&step.id) != Happened::No);
    let (step, model) = changed.last()?;
    Some(match state.happened(&step.id) {
        _ if state.is_undone(step) => format!("“{}” is undone.", model.title),
        Happened::Yes if step.is_done() => format!("“{}” is done.", model.title),
        Happened::Maybe if model.is_final() => state.describe_incomplete(model) + ".",
        _ => format!("“{}” has begun.", model.title),
    })
}

/// Says when the next event with known consequences comes.
fn describe_coming(state: &State, now: Stamp) -> Option<String> {
    let clocks = if state.is_over() {
        session::countdowns_after_end(state, now)
    } else {
        session::active_countdowns(state)
    };
    let clock = clocks.into_iter().find(|clock| clock.at_ms > now.utc_ms)?;
    let has_begun = state.gone_so_far().so_far.is_some();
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
                .filter(|_| !has_begun)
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
    /// The point of no return, once it has or may have changed something.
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
    pub findings: Vec<OutcomeFinding>,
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
    /// The step that has no undo, once it has or may have happened.
    #[serde(skip)]
    pub point_of_no_return: Option<PointOfNoReturn>,
    /// Why the session ends or has ended before its last step.
    #[serde(skip)]
    pub end_reason: Option<EndReason>,
    /// True once the session has or may have changed the cluster.
    #[serde(skip)]
    pub has_changed: bool,
    /// The tense of `uptime`.
    #[serde(skip)]
    pub tense: Tense,
    /// Says when the next event with known consequences comes.
    #[serde(skip)]
    pub next_event: Option<String>,
    /// The last diagnosis, in the words that the engineer read; empty if there is none.
    #[serde(skip)]
    pub diagnosis: String,
    /// The recommendation, if the session is over and the cluster is not up, or needs a repair.
    #[serde(skip)]
    pub next: Option<Recommendation>,
}

pub struct PointOfNoReturn {
    pub title: String,
    /// Its result, if it has happened. Otherwise, this says where it has or may have.
    pub result: String,
    pub has_happened: bool,
}

impl PointOfNoReturn {
    fn of(state: &State) -> Option<Self> {
        let (model, happened) = state.point_of_no_return()?;
        let has_happened = happened == Happened::Yes;
        let result = match &model.outcome {
            _ if !has_happened => state.describe_incomplete(model),
            Some(text) => RenderContext::local(state).display(text),
            None => format!("“{}” was done", model.title),
        };
        Some(Self {
            title: model.title.clone(),
            result,
            has_happened,
        })
    }
}

/// A runbook may put this warning into its `outcome`, but every page has a line of its own for it.
fn without_warning(outcome: &str, warning: &str) -> String {
    if warning.is_empty() {
        return outcome.to_owned();
    }
    outcome
        .replacen(&format!(", {warning}"), "", 1)
        .replacen(warning, "", 1)
}

impl SessionSummary {
    fn new(state: &State, now: Stamp, tense: Tense, losses: &Losses) -> Self {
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
            checks,
        });
        let result = state
            .outcome_parts
            .as_ref()
            .map(session::OutcomeParts::result_with_repairs);
        let ongoing = |has_taken_offer| losses.say_committed(Topic::Ongoing { has_taken_offer });
        let ending = without_warning(result.as_ref().unwrap_or(&outcome), &ongoing(false));
        let watch = non_empty(&ongoing(state.has_taken_offer)).map(|watch| {
            watch.to_owned() + &prefixed(". ", non_empty(&losses.say_committed(Topic::HowToStop)))
        });
        let held_down: Vec<_> = state.hosts_left_blocked().into_iter().cloned().collect();
        let is_down = service.as_ref().is_some_and(|service| !service.is_up());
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
            uptime: state.describe_uptime(tense),
            done: describe_done(state),
            service,
            no_way_back: (state.passed_point_of_no_return()).map(|model| model.title.clone()),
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
            point_of_no_return: PointOfNoReturn::of(state),
            end_reason: state.end_reason().cloned(),
            has_changed: !state.is_untouched(),
            tense,
            next_event: describe_coming(state, now),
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

    /// True while this session keeps the cluster down.
    pub fn keeps_down(&self) -> bool {
        self.downtime
            .is_some_and(|outage| outage.status == OutageStatus::Kept)
    }

    /// True if the session has run to its last step.
    pub fn is_completed(&self) -> bool {
        self.over && self.end_reason.is_none()
    }

    /// The point of no return, if it is known to have happened.
    pub fn passed_point(&self) -> Option<&PointOfNoReturn> {
        let point = self.point_of_no_return.as_ref();
        point.filter(|point| point.has_happened)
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
    /// What is lost if the point of no return has happened, while that is unknown.
    #[serde(skip)]
    pub possible: Option<String>,
    /// False if the runbook can neither predict nor count a loss.
    #[serde(skip)]
    pub is_reported: bool,
    #[serde(skip)]
    is_committed: bool,
    /// True if the owners were warned, and the session then ended without the commit.
    #[serde(skip)]
    is_spared: bool,
}

impl Losses {
    pub fn new(state: &State) -> Self {
        let happened = (state.point_of_no_return()).map_or(Happened::No, |(_, happened)| happened);
        let is_committed = happened == Happened::Yes;
        let gone = state.gone_so_far();
        let mut losses = Self {
            so_far: gone.so_far,
            so_far_jobs: gone.so_far_jobs,
            radius: impact::gather(state),
            at_start: None,
            is_committed,
            possible: state.describe_possible_loss(),
            is_reported: state.reports_losses(),
            is_spared: happened == Happened::No
                && state.is_over()
                && impact::owners_were_warned(state),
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
        self.to_tell().map_or_default(|impact| impact.loss.facts())
    }

    /// Words a part of that loss; empty if there is none.
    pub fn say(&self, topic: Topic) -> String {
        self.to_tell()
            .map_or_default(|impact| impact.loss.say(topic))
    }

    /// The same for what only the prediction of a commit knows.
    pub fn say_committed(&self, topic: Topic) -> String {
        self.committed()
            .map_or_default(|impact| impact.loss.say(topic))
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
