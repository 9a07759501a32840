//! The predicted and the actual effect of a restore on the tasks, the differences, and the owners to tell.

use std::{cmp::Reverse, collections::BTreeMap};

use serde::Serialize;
use serde_json::Value;

use super::{
    SessionReport,
    page::{ReportBlock, ReportLine, ReportPage, Tone, plain, strong},
};
use crate::{
    compose::{JoinDisplay, grouped, non_empty, only_if, prefixed},
    model,
};
use runbook::{kind::ReportRole, model::HostName};
use session::State;
use text::words::{self, utc_time};

/// Most jobs that are listed; the saved lists have all of them.
const JOBS_MAX: usize = 50;
/// Most lost tasks that are listed.
const TASKS_MAX: usize = 500;
/// Most differences that are listed.
const DIFFERENCES_MAX: usize = 200;

pub const PREDICTED: &str = "predicted";
pub const HAPPENED: &str = "happened";

/// A prediction, or the actual effect.
#[derive(Serialize)]
pub struct TaskImpact {
    /// The step's title.
    pub step: String,
    /// The host that reported it.
    host: String,
    /// [`PREDICTED`] or [`HAPPENED`].
    what: &'static str,
    /// The findings, with the saved files.
    pub found: Value,
}

/// All predictions and effects, in the runbook's order.
pub fn gather(state: &State) -> Vec<TaskImpact> {
    let mut impacts = Vec::new();
    for step in state.runbook().all_steps() {
        let actions = step
            .actions
            .iter()
            .map(|action| (&action.kind, &action.register));
        let gates = step.gates.iter().map(|gate| (&gate.kind, &gate.register));
        for (kind, register) in actions.chain(gates) {
            let what = match kind.report_role() {
                Some(ReportRole::LossPredicted) => PREDICTED,
                Some(ReportRole::LossCounted) => HAPPENED,
                _ => continue,
            };
            let outputs = register.iter().filter_map(|name| state.outputs.get(name));
            for (HostName(host), found) in outputs.flat_map(|hosts| hosts.iter()) {
                impacts.push(TaskImpact {
                    step: step.title.clone(),
                    host: host.clone(),
                    what,
                    found: found.clone(),
                });
            }
        }
    }
    impacts
}

/// The prediction for the start of the services, if they were started after it and it expects a loss or is unknown.
/// It counts when no backup was committed, for example after an older log was recovered.
pub fn gather_at_start(state: &State) -> Option<TaskImpact> {
    let mut predictions = model::steps(state).filter_map(|(step, model)| {
        let mut actions = model.actions.iter();
        let action =
            actions.find(|action| action.kind.report_role() == Some(ReportRole::LossAtStart))?;
        let (HostName(host), found) = state
            .outputs
            .get(action.register.as_ref()?)?
            .iter()
            .next()?;
        let predicted_ms = step.started_at?.utc_ms;
        let mut changes = state.service_changes.iter();
        let has_started =
            changes.any(|change| change.is_start && change.started_at.utc_ms >= predicted_ms);
        (has_started && !text(found, "costs").is_empty()).then(|| TaskImpact {
            step: model.title.clone(),
            host: host.clone(),
            what: PREDICTED,
            found: found.clone(),
        })
    });
    predictions.next()
}

/// Describes such a prediction once the reconciliation may have come.
pub fn describe_unchecked(at_start: &Value) -> String {
    format!(
        "nobody has checked since the start. Prediction: {}",
        describe_pending_kills(at_start)
    )
}

/// The last effect of this kind: [`PREDICTED`] or [`HAPPENED`].
pub fn last<'r>(impacts: &'r [TaskImpact], what: &str) -> Option<&'r TaskImpact> {
    impacts.iter().rfind(|impact| impact.what == what)
}

/// Tasks of a job that are or will be killed, with the people to tell.
pub struct OwnerNotice {
    /// The job, or the id of a task whose job is unknown.
    job: String,
    /// Number of killed tasks.
    tasks: u64,
    owners: Vec<String>,
    /// What became of them, if somebody has checked.
    restarts: Option<RestartCounts>,
}

impl OwnerNotice {
    /// Reads the entry of a job. `tasks` names the member that counts them.
    fn from_job(job: &Value, tasks: &str, fates: Option<RestartCounts>) -> Self {
        Self {
            job: text(job, "job").to_owned(),
            tasks: count_or_zero(job, tasks),
            owners: owners(job),
            restarts: fates,
        }
    }
}

/// The fates of the killed tasks' instances: the number of each kind.
#[derive(Clone, Copy, Default)]
struct RestartCounts {
    /// Running again, with a new id.
    restarted: u64,
    /// When the last of these started, in milliseconds since 1970.
    restarted_ms: Option<i64>,
    /// The cluster will restart them, but they are not running yet.
    awaited: u64,
    /// Only their owners can start them again.
    gone_for_good: u64,
    unknown: u64,
}

/// Separates an outcome from its warning about updates and drains. They can still kill tasks, so the warning gets its
/// own line.
pub fn split_warning(impacts: &[TaskImpact], outcome: &str) -> (String, Option<String>) {
    let predictions = impacts.iter().filter(|impact| impact.what == PREDICTED);
    let warning = predictions
        .map(|impact| text(&impact.found, "goes_on").trim().trim_end_matches('.'))
        .rfind(|sentence| !sentence.is_empty() && outcome.contains(sentence));
    let Some(sentence) = warning else {
        return (outcome.to_owned(), None);
    };
    let rest = outcome.replacen(&format!(", {sentence}"), "", 1);
    (rest.replacen(sentence, "", 1), Some(sentence.to_owned()))
}

/// True if a checklist was ticked below the table of a prediction: the owners have been warned then.
pub fn owners_were_warned(state: &State) -> bool {
    let mut ticked = state.steps.iter().filter(|step| !step.ticked.is_empty());
    ticked.any(|step| {
        let table = state
            .runbook_step(&step.id)
            .and_then(|model| model.decision.as_ref()?.table.as_ref());
        let mut actions = state.runbook().all_steps().flat_map(|step| &step.actions);
        table.is_some_and(|table| {
            actions.any(|action| {
                action.kind.report_role() == Some(ReportRole::LossPredicted)
                    && action.register.as_ref() == Some(&table.from)
            })
        })
    })
}

/// The predicted time of the first implicit reconciliation, if it is past.
pub fn sweep_time(state: &State) -> Option<i64> {
    let actions = state.runbook().all_steps().flat_map(|step| &step.actions);
    actions
        .filter(|action| action.kind.report_role() == Some(ReportRole::LossAt))
        .filter_map(|action| state.outputs.get(action.register.as_ref()?))
        .flat_map(|hosts| hosts.values())
        .filter_map(|outputs| outputs.get("at_ms")?.as_i64())
        .max()
        .filter(|at_ms| *at_ms <= state.last_event_at.utc_ms)
}

/// The owners with their numbers of tasks, in one line. Owners whose tasks do not come back are first.
pub fn describe_by_owner(jobs: &[OwnerNotice]) -> String {
    let mut owners: BTreeMap<&str, (u64, u64, u64)> = BTreeMap::new();
    for job in jobs {
        let fates = job.restarts.unwrap_or_default();
        let nobody = job.owners.is_empty().then_some("unknown owners");
        for owner in job.owners.iter().map(String::as_str).chain(nobody) {
            let (tasks, gone, again) = owners.entry(owner).or_default();
            *tasks += job.tasks;
            *gone += fates.gone_for_good;
            *again += fates.restarted;
        }
    }
    let mut owners = Vec::from_iter(owners);
    owners.sort_by_key(|(_, (_, gone, _))| Reverse(*gone));
    let parts = owners.into_iter().map(|(owner, (tasks, gone, again))| {
        let fate = match gone {
            0 => only_if(again == tasks, ", running again"),
            _ if gone == tasks => " GONE FOR GOOD",
            _ => &format!(", {gone} of them GONE FOR GOOD"),
        };
        format!("{owner} ({}{fate})", words::count(tasks, "task"))
    });
    parts.joined(", ")
}

/// The jobs with their numbers of tasks, in one line: first the tasks that are gone for good, then those that run
/// again, then those that nobody has checked.
pub fn describe_by_job(losses: &[OwnerNotice]) -> String {
    let mut groups = [
        "GONE FOR GOOD: ",
        "not restarted yet: ",
        "unknown whether restarted: ",
        "running again: ",
        "",
    ]
    .map(|fate| (fate, Vec::new()));
    for loss in losses {
        let Some(fates) = loss.restarts else {
            let [.., (_, unchecked)] = &mut groups;
            unchecked.push(format!("{} ({})", loss.job, loss.tasks));
            continue;
        };
        let counts = [
            fates.gone_for_good,
            fates.awaited,
            fates.unknown,
            fates.restarted,
        ];
        for ((_, jobs), tasks) in groups.iter_mut().zip(counts) {
            if tasks > 0 {
                jobs.push(format!("{} ({tasks})", loss.job));
            }
        }
    }
    let used = groups.iter().filter(|(_, jobs)| !jobs.is_empty());
    used.map(|(fate, jobs)| format!("{fate}{}", jobs.join(", ")))
        .joined("; ")
}

/// Adds what was lost and whom to tell; if nobody has checked, the prediction. Returns the step that found it.
pub fn write_lost<'s>(report: &'s SessionReport, page: &mut ReportPage) -> Option<&'s String> {
    let SessionReport {
        summary, losses, ..
    } = report;
    let predicted = losses.predicted();
    let coming = summary
        .coming
        .first()
        .map(|clock| format!(" The {} comes at {}.", clock.title, utc_time(clock.at_ms)));
    let (source, heading) = if let Some(happened) = losses.happened() {
        write_happened(report, &happened.found, page);
        if was_compared(&happened.found) {
            (happened, "Tasks lost")
        } else {
            (happened, "Predicted to be killed")
        }
    } else if let (Some(predicted), Some(title)) = (predicted, &summary.no_way_back) {
        if let Some(when) = coming {
            let what = strong(describe_pending_kills(&predicted.found) + ".");
            page.notice(
                Tone::Warn,
                what.plain(format!(
                    "{when} This is the prediction from before \u{201c}{title}\u{201d}."
                )),
            );
            (predicted, "Will be killed")
        } else {
            let why = format!(
                ": nobody has checked since \u{201c}{title}\u{201d}. Prediction: {}",
                text(&predicted.found, "headline")
            );
            page.notice(Tone::Warn, strong("The losses are unknown").plain(why));
            (predicted, "Would be killed")
        }
    } else if let Some(at_start) = &losses.at_start {
        write_at_start(report, &at_start.found, coming, page);
        return Some(&at_start.step);
    } else {
        // No backup was committed, but services were started over an existing log.
        page.text(strong(format!("{}.", summary.means.as_ref()?)).plain(coming?));
        return None;
    };
    write_table(report, heading, page);
    // The updates, drains and the like that the backup brought back or removed, if they act without a person.
    let changes = predicted
        .map(|impact| reverted_lines(&impact.found, false))
        .unwrap_or_default();
    if !changes.is_empty() {
        page.text(plain("The restore also changes these:"));
        page.list(changes);
    }
    Some(&source.step)
}

/// Adds the tasks that are not in the log with which the schedulers were started. `coming` says when they are killed,
/// if that is still ahead.
fn write_at_start(
    report: &SessionReport,
    outputs: &Value,
    coming: Option<String>,
    page: &mut ReportPage,
) {
    let (what, heading) = match coming {
        Some(when) => (
            strong(describe_pending_kills(outputs) + ".").plain(when),
            "Will be killed",
        ),
        None => (
            strong("Aurora kills the tasks that are not in its log")
                .plain(format!(", and {}.", describe_unchecked(outputs))),
            "Predicted to be killed",
        ),
    };
    page.notice(Tone::Warn, what);
    write_table(report, heading, page);
    if !report.losses.to_tell.is_empty() {
        page.text(plain(
            "If one of these jobs is newer than the log, someone has to create it again.",
        ));
    }
}

fn write_happened(report: &SessionReport, outputs: &Value, page: &mut ReportPage) {
    page.text(strong(describe_gone(outputs) + "."));
    if let Some(why) = non_empty(text(outputs, "unknown")) {
        page.notice(Tone::Warn, plain(why));
    }
    if let Some(back) = describe_restarts(outputs) {
        let owners = only_if(
            count_or_zero(outputs, "for_good") > 0,
            " Tasks that are gone for good run again only if their owners start them.",
        );
        let swept = report
            .remains
            .swept
            .as_ref()
            .map(|at| report.clock(at) + ".");
        let swept = prefixed(" The first implicit reconciliation came at ", swept);
        page.text(plain(format!("Of these {back}.{owners}{swept}")));
    }
    if was_compared(outputs) && text(outputs, "as_predicted") != "yes" {
        let what = strong("This differs from the prediction.");
        page.notice(
            Tone::Warn,
            what.plain(" The differences are below, under \u{201c}Tasks\u{201d}."),
        );
    }
}

/// How many tasks will still be killed, in the words of the confirmation.
pub fn describe_pending_kills(predicted: &Value) -> String {
    match text(predicted, "kills_text") {
        "" => {
            let tasks = predicted_kills(predicted).iter().map(|job| job.tasks).sum();
            words::count(tasks, "task") + " will be KILLED"
        }
        summary => summary.to_owned(),
    }
}

/// How many tasks are gone, and how many of them run again.
pub fn describe_losses(happened: &Value) -> String {
    let unknown = non_empty(text(happened, "unknown").trim_end_matches('.'));
    describe_gone(happened)
        + &prefixed("; ", describe_restarts(happened))
        + &prefixed(". ", unknown)
}

/// False if the master could not say what ran before the restore, or what runs after it.
fn was_compared(happened: &Value) -> bool {
    text(happened, "as_predicted") != "unknown"
}

/// True if more may be lost than was counted.
pub fn is_incomplete(happened: &Value) -> bool {
    !text(happened, "unknown").is_empty()
}

/// How many tasks are gone, in the same parts as the prediction.
fn describe_gone(happened: &Value) -> String {
    let how = prefixed(": ", non_empty(text(happened, "lost_text")));
    // The list of ids may be cut; the counts are complete.
    let parts =
        ["killed", "killed_besides", "gone_unpredicted"].map(|part| count_or_zero(happened, part));
    match u64::max(parts.iter().sum(), list(happened, "lost").len() as u64) {
        0 if !was_compared(happened) => "It is UNKNOWN which tasks were lost".to_owned(),
        0 if is_incomplete(happened) => "No task that the Mesos master listed was lost".to_owned(),
        0 => "No task was lost".to_owned(),
        count if is_incomplete(happened) => {
            format!("At least {}{how}", words::count(count, "task"))
        }
        1 => format!("1 task{how}"),
        count => format!("{count} tasks{how}"),
    }
}

/// How many of them run again, if somebody has checked.
fn describe_restarts(happened: &Value) -> Option<String> {
    let jobs = list(happened, "lost_jobs");
    if jobs.is_empty() {
        return None;
    }
    let [awaited, unknown] =
        ["awaited", "unknown"].map(|name| jobs.iter().map(|job| count_or_zero(job, name)).sum());
    let fates = [
        (
            count(happened, "again")?,
            "runs again under a new id",
            "run again under new ids",
        ),
        (awaited, "is not restarted yet", "are not restarted yet"),
        (
            count(happened, "for_good")?,
            "is GONE FOR GOOD",
            "are GONE FOR GOOD",
        ),
        (
            unknown,
            "may run again (unknown)",
            "may run again (unknown)",
        ),
    ];
    let parts = fates
        .into_iter()
        .filter_map(|(tasks, singular, plural)| match tasks {
            0 => None,
            1 => Some(format!("1 {singular}")),
            _ => Some(format!("{tasks} {plural}")),
        });
    Some(parts.joined(", "))
}

/// The lost tasks by job.
pub fn killed_jobs(happened: &Value, predicted: Option<&Value>) -> Vec<OwnerNotice> {
    if !was_compared(happened) {
        return predicted.map(predicted_kills).unwrap_or_default();
    }
    let by_job = list(happened, "lost_jobs");
    if !by_job.is_empty() {
        let losses = by_job.iter().map(|job| {
            let fates = RestartCounts {
                restarted: count_or_zero(job, "again"),
                restarted_ms: job.get("since_ms").and_then(Value::as_i64),
                awaited: count_or_zero(job, "awaited"),
                gone_for_good: count_or_zero(job, "for_good"),
                unknown: count_or_zero(job, "unknown"),
            };
            OwnerNotice::from_job(job, "tasks", Some(fates))
        });
        return losses.collect();
    }
    // Older journals have only the ids of the tasks. Their jobs and owners are in the prediction.
    let jobs = predicted.iter().flat_map(|outputs| {
        list(outputs, "killed_jobs")
            .iter()
            .chain(list(outputs, "jobs"))
    });
    let tasks = texts(happened, "lost").map(|task| {
        let mut matching: Vec<_> = jobs
            .clone()
            .filter(|job| is_task_of_job(task, text(job, "job")))
            .collect();
        matching.dedup_by_key(|job| text(job, "job"));
        let name = if let [job] = matching.as_slice() {
            text(job, "job")
        } else {
            task
        };
        (name, matching.pop())
    });
    let mut tasks = grouped(tasks);
    tasks.sort_by_key(|(name, jobs)| (Reverse(jobs.len()), *name));
    let losses = tasks.into_iter().map(|(name, jobs)| OwnerNotice {
        job: name.to_owned(),
        tasks: jobs.len() as u64,
        owners: jobs
            .first()
            .and_then(|job| job.map(owners))
            .unwrap_or_default(),
        restarts: None,
    });
    losses.collect()
}

/// Returns the tasks that would be killed, according to a prediction.
pub fn predicted_kills(predicted: &Value) -> Vec<OwnerNotice> {
    let jobs = match list(predicted, "killed_jobs") {
        [] => list(predicted, "jobs"),
        named => named,
    };
    let killed = jobs.iter().filter(|job| count(job, "kills") != Some(0));
    killed
        .map(|job| OwnerNotice::from_job(job, "kills", None))
        .collect()
}

fn owners(job: &Value) -> Vec<String> {
    texts(job, "owners").map(str::to_owned).collect()
}

/// True if a task's id is one of this job: role, environment, name, instance and a unique part.
fn is_task_of_job(task: &str, job: &str) -> bool {
    let rest = task.strip_prefix(&(job.replace('/', "-") + "-"));
    rest.and_then(|rest| rest.split_once('-'))
        .is_some_and(|(instance, _)| {
            !instance.is_empty() && instance.bytes().all(|byte| byte.is_ascii_digit())
        })
}

/// Adds the table of the jobs whose owners have to be told.
fn write_table(report: &SessionReport, heading: &'static str, page: &mut ReportPage) {
    let jobs = &report.losses.to_tell;
    let is_checked = jobs.iter().any(|job| job.restarts.is_some());
    let mut head = vec!["Job", heading];
    if is_checked {
        head.extend(["Run again", "Gone for good"]);
    }
    head.push("To tell");
    let mut rows = Vec::new();
    for job in jobs.iter().take(JOBS_MAX) {
        let mut cells = vec![
            ReportLine::default().code(&job.job),
            plain(job.tasks.to_string()),
        ];
        if let Some(fates) = job.restarts {
            let since = prefixed(", since ", fates.restarted_ms.map(|ms| report.clock_ms(ms)));
            cells.push(counts_cell(&[
                (fates.restarted, &since),
                (fates.awaited, " not yet"),
                (fates.unknown, " unknown"),
            ]));
            cells.push(counts_cell(&[(fates.gone_for_good, "")]));
        }
        cells.push(if job.owners.is_empty() {
            plain("unknown")
        } else {
            plain(job.owners.join(", "))
        });
        rows.push(cells);
    }
    if jobs.len() > JOBS_MAX {
        let mut more = vec![plain(format!("and {} more", jobs.len() - JOBS_MAX))];
        more.resize(head.len(), ReportLine::default());
        rows.push(more);
    }
    if !rows.is_empty() {
        page.push(ReportBlock::Table(head, rows));
    }
}

/// The counts that are not 0, each with its remark.
fn counts_cell(counts: &[(u64, &str)]) -> ReportLine {
    let used = counts.iter().filter(|(count, _)| *count > 0);
    let cell = used
        .map(|(count, remark)| format!("{count}{remark}"))
        .joined("; ");
    plain(non_empty(&cell).unwrap_or("none"))
}

/// Adds the section of the appendix, if anything was predicted.
pub fn write(impacts: &[TaskImpact], page: &mut ReportPage) {
    if !impacts.is_empty() {
        page.heading("Tasks");
    }
    let mut written = Vec::new();
    for impact in impacts {
        let outputs = &impact.found;
        let heading =
            strong(&impact.step).plain(format!(" (from {}), {}:", impact.host, impact.what));
        // An identical second prediction is not repeated.
        let essence = ["headline", "jobs", "running"].map(|member| outputs.get(member));
        if impact.what == PREDICTED && written.contains(&essence) {
            page.text(heading.plain(" the same."));
        } else {
            page.text(heading);
            page.list(if impact.what == PREDICTED {
                prediction_lines(outputs)
            } else {
                actual_lines(outputs)
            });
        }
        written.push(essence);
        // The files next to the journal with the complete list.
        let files = ["text", "tasks_csv", "jobs_csv", "evidence"]
            .into_iter()
            .filter_map(|member| outputs.get(member).filter(|file| file.is_object()))
            .map(|file| format!("{}, SHA-256 {}", text(file, "file"), text(file, "sha256")));
        page.details("saved files", files.collect());
    }
}

fn text<'v>(outputs: &'v Value, name: &str) -> &'v str {
    outputs
        .get(name)
        .and_then(Value::as_str)
        .unwrap_or_default()
}

fn count(outputs: &Value, name: &str) -> Option<u64> {
    outputs.get(name)?.as_u64()
}

/// A number, or 0 if it is unknown.
fn count_or_zero(outputs: &Value, name: &str) -> u64 {
    count(outputs, name).unwrap_or_default()
}

fn or_unknown(number: Option<u64>) -> String {
    number.map_or("unknown".to_owned(), |number| number.to_string())
}

fn list<'v>(outputs: &'v Value, name: &str) -> &'v [Value] {
    outputs
        .get(name)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
}

/// The texts in a list.
pub fn texts<'v>(outputs: &'v Value, name: &str) -> impl Iterator<Item = &'v str> {
    list(outputs, name).iter().filter_map(Value::as_str)
}

fn prediction_lines(outputs: &Value) -> Vec<ReportLine> {
    let later = outputs
        .get("counts")
        .map_or(0, |counts| count_or_zero(counts, "pending-runs"));
    let counts = ["running", "kills", "kept", "starts", "unknown"].map(|name| count(outputs, name));
    let [running, kills, kept, ..] = counts;
    let others = or_unknown(running.and_then(|all| {
        all.checked_sub(kills?)?
            .checked_sub(kept?)?
            .checked_sub(later)
    }));
    let [running, kills, kept, starts, unknown] = counts.map(or_unknown);
    let mut lines = vec![plain(text(outputs, "headline"))];
    lines.extend(non_empty(text(outputs, "unknown_text")).map(plain));
    // Without a list of running tasks, every count would be 0.
    if !outputs.get("running").is_some_and(Value::is_null) {
        lines.push(plain(format!(
            "running tasks: {running}; killed at the first implicit reconciliation: {kills}; killed later: {later}; kept: {kept}; \
             others, listed in the table of tasks: {others}; restarted or scheduled: {starts}; unknown: {unknown}"
        )));
    }
    lines.extend(texts(outputs, "warnings").map(|note| plain(format!("note: {note}"))));
    lines.extend(reverted_lines(outputs, true));
    lines
}

/// The changes that are not about tasks: those that are only in the backup, or the others.
fn reverted_lines(outputs: &Value, in_backup: bool) -> Vec<ReportLine> {
    let mut lines = Vec::new();
    for (section, changes) in outputs
        .get("reverted")
        .and_then(Value::as_object)
        .into_iter()
        .flatten()
    {
        let section = section.replace('_', " ");
        let items = list(changes, "items")
            .iter()
            .filter(|item| (text(item, "change") == "in-backup") == in_backup);
        for item in items.take(JOBS_MAX) {
            let change = format!(
                " {}: {}",
                text(item, "change").replace('-', " "),
                text(item, "words")
            );
            lines.push(
                plain(format!("{section}: "))
                    .code(text(item, "name"))
                    .plain(change),
            );
        }
        let more = count_or_zero(changes, "more");
        if more > 0 && in_backup {
            lines.push(plain(format!("{section}: {more} more")));
        }
    }
    lines
}

fn actual_lines(outputs: &Value) -> Vec<ReportLine> {
    if !was_compared(outputs) {
        return vec![plain(describe_losses(outputs))];
    }
    let [kept, alive, new] =
        ["kept", "still_alive", "new"].map(|name| or_unknown(count(outputs, name)));
    let mut lines = vec![plain(format!(
        "{}; {kept} kept; {alive} predicted to be killed, but still alive; {new} new, without a prediction",
        describe_gone(outputs)
    ))];
    lines.extend(
        texts(outputs, "lost")
            .take(TASKS_MAX)
            .map(|task| plain("lost: ").code(task)),
    );
    let later = count_or_zero(outputs, "killed_later");
    if later > 0 {
        lines.push(plain(format!(
            "{later} still alive, but killed at a later reconciliation: PENDING in the backup"
        )));
    }
    if text(outputs, "as_predicted") == "yes" {
        lines.push(plain("nothing differs from the prediction"));
    } else {
        let owners = format!(
            "; owners of the tasks that differ: {}",
            text(outputs, "owners_text")
        );
        lines.push(strong("it differs from the prediction").plain(owners));
        lines.extend(
            texts(outputs, "differences")
                .take(DIFFERENCES_MAX)
                .map(plain),
        );
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_warning_about_resumed_updates_is_split_from_the_outcome() {
        let warning = "3 updates and drains from the backup resume, and may kill more tasks: a, b";
        let impacts = [TaskImpact {
            step: "Predict".to_owned(),
            host: "s1".to_owned(),
            what: "predicted",
            found: serde_json::json!({ "goes_on": format!("{warning}.") }),
        }];
        let outcome = format!("completed: restored from x, {warning}");
        assert_eq!(
            split_warning(&impacts, &outcome),
            (
                "completed: restored from x".to_owned(),
                Some(warning.to_owned())
            )
        );
        let other = "aborted: the wrong cluster";
        assert_eq!(split_warning(&impacts, other), (other.to_owned(), None));
    }

    #[test]
    fn an_unknown_loss_is_never_no_loss() {
        for (happened, words) in [
            (serde_json::json!({ "killed": 0 }), "No task was lost"),
            (
                serde_json::json!({ "as_predicted": "unknown", "unknown": "No answer." }),
                "It is UNKNOWN which tasks were lost. No answer",
            ),
            (
                serde_json::json!({ "killed": 0, "unknown": "On unreachable agents: a." }),
                "No task that the Mesos master listed was lost. On unreachable agents: a",
            ),
            (
                serde_json::json!({ "killed": 2, "unknown": "An agent is missing." }),
                "At least 2 tasks. An agent is missing",
            ),
        ] {
            assert_eq!(describe_losses(&happened), words);
        }
    }

    #[test]
    fn a_task_id_matches_only_its_own_job() {
        let id = "search-prod-indexer-3-2681cb9e-5d6b-4064-acea-ef845ec9533a";
        assert!(is_task_of_job(id, "search/prod/indexer"));
        assert!(
            !is_task_of_job(id, "search/prod/index")
                && !is_task_of_job(id, "search/prod")
                && !is_task_of_job("", "a/b/c")
        );
    }
}
