//! The predicted and the actual effect of a restore on the tasks, the differences, and the owners to tell.

use std::{cmp::Reverse, collections::BTreeMap};

use serde::Serialize;
use serde_json::Value;

use super::{
    Story,
    page::{Block, Line, Page, Tone, plain, strong},
};
use crate::compose::{Joined, grouped, non_empty, only_if, prefixed};
use runbook::{kind::Told, model::HostName};
use session::State;
use text::words::{self, moment};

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
pub struct Radius {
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
pub fn gather(state: &State) -> Vec<Radius> {
    let mut all = Vec::new();
    for step in state.runbook().all_steps() {
        let actions = step
            .actions
            .iter()
            .map(|action| (&action.kind, &action.register));
        let gates = step.gates.iter().map(|gate| (&gate.kind, &gate.register));
        for (kind, register) in actions.chain(gates) {
            let what = match kind.told() {
                Some(Told::LossPredicted) => PREDICTED,
                Some(Told::LossCounted) => HAPPENED,
                _ => continue,
            };
            let outputs = register.iter().filter_map(|name| state.outputs.get(name));
            for (HostName(host), found) in outputs.flat_map(|hosts| hosts.iter()) {
                all.push(Radius {
                    step: step.title.clone(),
                    host: host.clone(),
                    what,
                    found: found.clone(),
                });
            }
        }
    }
    all
}

/// The last effect of this kind: [`PREDICTED`] or [`HAPPENED`].
pub fn last<'r>(all: &'r [Radius], what: &str) -> Option<&'r Radius> {
    all.iter().rfind(|one| one.what == what)
}

/// Tasks of a job that are or will be killed, with the people to tell.
pub struct ToTell {
    /// The job, or the id of a task whose job is unknown.
    job: String,
    /// Number of killed tasks.
    tasks: u64,
    owners: Vec<String>,
    /// What became of them, if somebody has checked.
    fates: Option<Fates>,
}

impl ToTell {
    /// Reads the entry of a job. `tasks` names the member that counts them.
    fn of(job: &Value, tasks: &str, fates: Option<Fates>) -> Self {
        Self {
            job: text(job, "job").to_owned(),
            tasks: known_count(job, tasks),
            owners: owners(job),
            fates,
        }
    }
}

/// The fates of the killed tasks' instances: the number of each kind.
#[derive(Clone, Copy, Default)]
struct Fates {
    /// Running again, with a new id.
    again: u64,
    /// When the last of these started, in milliseconds since 1970.
    again_ms: Option<i64>,
    /// The cluster will restart them, but they are not running yet.
    awaited: u64,
    /// Only their owners can start them again.
    for_good: u64,
    unknown: u64,
}

/// Separates an outcome from its warning about updates and drains. They can still kill tasks, so the warning gets its
/// own line.
pub fn apart_of(radius: &[Radius], outcome: &str) -> (String, Option<String>) {
    let predictions = radius.iter().filter(|one| one.what == PREDICTED);
    let warning = predictions
        .map(|one| text(&one.found, "goes_on").trim().trim_end_matches('.'))
        .rfind(|said| !said.is_empty() && outcome.contains(said));
    let Some(said) = warning else {
        return (outcome.to_owned(), None);
    };
    let rest = outcome.replacen(&format!(", {said}"), "", 1);
    (rest.replacen(said, "", 1), Some(said.to_owned()))
}

/// True if a checklist was ticked below the table of a prediction: the owners have been warned then.
pub fn were_warned(state: &State) -> bool {
    let mut ticked = state.steps.iter().filter(|step| !step.ticked.is_empty());
    ticked.any(|step| {
        let table = state
            .model(&step.id)
            .and_then(|model| model.decision.as_ref()?.table.as_ref());
        let mut actions = state.runbook().all_steps().flat_map(|step| &step.actions);
        table.is_some_and(|table| {
            actions.any(|action| {
                action.kind.told() == Some(Told::LossPredicted)
                    && action.register.as_ref() == Some(&table.from)
            })
        })
    })
}

/// The predicted time of the first implicit reconciliation, if it is past.
pub fn swept(state: &State) -> Option<i64> {
    let actions = state.runbook().all_steps().flat_map(|step| &step.actions);
    actions
        .filter(|action| action.kind.told() == Some(Told::LossAt))
        .filter_map(|action| state.outputs.get(action.register.as_ref()?))
        .flat_map(|hosts| hosts.values())
        .filter_map(|found| found.get("at_ms")?.as_i64())
        .max()
        .filter(|at_ms| *at_ms <= state.at.utc_ms)
}

/// The owners with their numbers of tasks, in one line. Owners whose tasks do not come back are first.
pub fn by_owner(told: &[ToTell]) -> String {
    let mut owners: BTreeMap<&str, (u64, u64, u64)> = BTreeMap::new();
    for one in told {
        let fates = one.fates.unwrap_or_default();
        let nobody = one.owners.is_empty().then_some("unknown owners");
        for owner in one.owners.iter().map(String::as_str).chain(nobody) {
            let (tasks, gone, again) = owners.entry(owner).or_default();
            *tasks += one.tasks;
            *gone += fates.for_good;
            *again += fates.again;
        }
    }
    let mut owners = Vec::from_iter(owners);
    owners.sort_by_key(|(_, (_, gone, _))| Reverse(*gone));
    let told = owners.into_iter().map(|(owner, (tasks, gone, again))| {
        let fate = match gone {
            0 => only_if(again == tasks, ", running again"),
            _ if gone == tasks => " GONE FOR GOOD",
            _ => &format!(", {gone} of them GONE FOR GOOD"),
        };
        format!("{owner} ({}{fate})", words::count(tasks, "task"))
    });
    told.joined(", ")
}

/// The same by job: first the tasks that are gone for good, then those that run again, then those that nobody has
/// checked.
pub fn by_job(told: &[ToTell]) -> String {
    let mut groups = [
        "GONE FOR GOOD: ",
        "not restarted yet: ",
        "unknown whether restarted: ",
        "running again: ",
        "",
    ]
    .map(|fate| (fate, Vec::new()));
    for one in told {
        let Some(fates) = one.fates else {
            let [.., (_, unchecked)] = &mut groups;
            unchecked.push(format!("{} ({})", one.job, one.tasks));
            continue;
        };
        let counts = [fates.for_good, fates.awaited, fates.unknown, fates.again];
        for ((_, jobs), tasks) in groups.iter_mut().zip(counts) {
            if tasks > 0 {
                jobs.push(format!("{} ({tasks})", one.job));
            }
        }
    }
    let used = groups.iter().filter(|(_, jobs)| !jobs.is_empty());
    used.map(|(fate, jobs)| format!("{fate}{}", jobs.join(", ")))
        .joined("; ")
}

/// Adds what was lost and whom to tell; if nobody has checked, the prediction. Returns the step that found it.
pub fn write_lost<'s>(story: &'s Story, page: &mut Page) -> Option<&'s String> {
    let Story {
        summary, losses, ..
    } = story;
    let predicted = losses.predicted();
    let coming = summary
        .coming
        .first()
        .map(|clock| format!(" The {} comes at {}.", clock.title, moment(clock.at_ms)));
    let (source, heading) = if let Some(happened) = losses.happened() {
        write_happened(story, &happened.found, page);
        (happened, "Tasks lost")
    } else if let (Some(predicted), Some(title)) = (predicted, &summary.no_way_back) {
        if let Some(when) = coming {
            let what = strong(still_to_kill(&predicted.found) + ".");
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
    } else {
        // No backup was committed, but services were started over an existing log.
        page.text(strong(format!("{}.", summary.means.as_ref()?)).plain(coming?));
        return None;
    };
    write_table(story, heading, page);
    // The updates, drains and the like that the backup brought back or removed, if they act without a person.
    let changes = predicted
        .map(|one| reverted(&one.found, false))
        .unwrap_or_default();
    if !changes.is_empty() {
        page.text(plain("The restore also changes these:"));
        page.list(changes);
    }
    Some(&source.step)
}

fn write_happened(story: &Story, found: &Value, page: &mut Page) {
    page.text(strong(gone(found) + "."));
    if let Some(back) = back(found) {
        let owners = only_if(
            known_count(found, "for_good") > 0,
            " Tasks that are gone for good run again only if their owners start them.",
        );
        let swept = story.remains.swept.as_ref().map(|at| story.clock(at) + ".");
        let swept = prefixed(" The first implicit reconciliation came at ", swept);
        page.text(plain(format!("Of these {back}.{owners}{swept}")));
    }
    if text(found, "as_predicted") != "yes" {
        let what = strong("This differs from the prediction.");
        page.notice(
            Tone::Warn,
            what.plain(" The differences are below, under \u{201c}Tasks\u{201d}."),
        );
    }
}

/// How many tasks will still be killed, in the words of the confirmation.
pub fn still_to_kill(predicted: &Value) -> String {
    match text(predicted, "kills_text") {
        "" => {
            let tasks = expected(predicted).iter().map(|one| one.tasks).sum();
            words::count(tasks, "task") + " will be KILLED"
        }
        said => said.to_owned(),
    }
}

/// How many tasks are gone, and how many of them run again.
pub fn gone_and_back(happened: &Value) -> String {
    gone(happened) + &prefixed("; ", back(happened))
}

/// How many tasks are gone, in the same parts as the prediction.
fn gone(happened: &Value) -> String {
    let how = prefixed(": ", non_empty(text(happened, "lost_text")));
    // The list of ids may be cut; the numbers are whole.
    let parts =
        ["killed", "killed_besides", "gone_unpredicted"].map(|part| known_count(happened, part));
    match u64::max(parts.iter().sum(), list(happened, "lost").len() as u64) {
        0 => "No task was lost".to_owned(),
        1 => format!("1 task{how}"),
        count => format!("{count} tasks{how}"),
    }
}

/// How many of them run again, if somebody has checked.
fn back(happened: &Value) -> Option<String> {
    let jobs = list(happened, "lost_jobs");
    if jobs.is_empty() {
        return None;
    }
    let [awaited, unknown] =
        ["awaited", "unknown"].map(|name| jobs.iter().map(|job| known_count(job, name)).sum());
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
        .filter_map(|(tasks, one, several)| match tasks {
            0 => None,
            1 => Some(format!("1 {one}")),
            _ => Some(format!("{tasks} {several}")),
        });
    Some(parts.joined(", "))
}

/// The lost tasks by job.
pub fn killed(happened: &Value, predicted: Option<&Value>) -> Vec<ToTell> {
    let by_job = list(happened, "lost_jobs");
    if !by_job.is_empty() {
        let told = by_job.iter().map(|job| {
            let fates = Fates {
                again: known_count(job, "again"),
                again_ms: job.get("since_ms").and_then(Value::as_i64),
                awaited: known_count(job, "awaited"),
                for_good: known_count(job, "for_good"),
                unknown: known_count(job, "unknown"),
            };
            ToTell::of(job, "tasks", Some(fates))
        });
        return told.collect();
    }
    // Older journals have only the ids of the tasks. Their jobs and owners are in the prediction.
    let jobs = predicted
        .iter()
        .flat_map(|found| list(found, "killed_jobs").iter().chain(list(found, "jobs")));
    let tasks = texts(happened, "lost").map(|task| {
        let mut own: Vec<_> = jobs
            .clone()
            .filter(|job| is_of(task, text(job, "job")))
            .collect();
        own.dedup_by_key(|job| text(job, "job"));
        let name = if let [job] = own.as_slice() {
            text(job, "job")
        } else {
            task
        };
        (name, own.pop())
    });
    let mut tasks = grouped(tasks);
    tasks.sort_by_key(|(name, jobs)| (Reverse(jobs.len()), *name));
    let told = tasks.into_iter().map(|(name, jobs)| ToTell {
        job: name.to_owned(),
        tasks: jobs.len() as u64,
        owners: jobs
            .first()
            .and_then(|job| job.map(owners))
            .unwrap_or_default(),
        fates: None,
    });
    told.collect()
}

/// Returns the tasks that would be killed, according to a prediction.
pub fn expected(predicted: &Value) -> Vec<ToTell> {
    let jobs = match list(predicted, "killed_jobs") {
        [] => list(predicted, "jobs"),
        named => named,
    };
    let killed = jobs.iter().filter(|job| count(job, "kills") != Some(0));
    killed.map(|job| ToTell::of(job, "kills", None)).collect()
}

fn owners(job: &Value) -> Vec<String> {
    texts(job, "owners").map(str::to_owned).collect()
}

/// True if a task's id is one of this job: role, environment, name, instance and a unique part.
fn is_of(task: &str, job: &str) -> bool {
    let rest = task.strip_prefix(&(job.replace('/', "-") + "-"));
    rest.and_then(|rest| rest.split_once('-'))
        .is_some_and(|(instance, _)| {
            !instance.is_empty() && instance.bytes().all(|byte| byte.is_ascii_digit())
        })
}

/// Adds the table of the jobs whose owners have to be told.
fn write_table(story: &Story, heading: &'static str, page: &mut Page) {
    let told = &story.losses.to_tell;
    let is_checked = told.iter().any(|one| one.fates.is_some());
    let mut head = vec!["Job", heading];
    if is_checked {
        head.extend(["Run again", "Gone for good"]);
    }
    head.push("To tell");
    let mut rows = Vec::new();
    for one in told.iter().take(JOBS_MAX) {
        let mut cells = vec![Line::default().code(&one.job), plain(one.tasks.to_string())];
        if let Some(fates) = one.fates {
            let since = prefixed(", since ", fates.again_ms.map(|ms| story.clock_ms(ms)));
            cells.push(counts_cell(&[
                (fates.again, &since),
                (fates.awaited, " not yet"),
                (fates.unknown, " unknown"),
            ]));
            cells.push(counts_cell(&[(fates.for_good, "")]));
        }
        cells.push(if one.owners.is_empty() {
            plain("unknown")
        } else {
            plain(one.owners.join(", "))
        });
        rows.push(cells);
    }
    if told.len() > JOBS_MAX {
        let mut more = vec![plain(format!("and {} more", told.len() - JOBS_MAX))];
        more.resize(head.len(), Line::default());
        rows.push(more);
    }
    if !rows.is_empty() {
        page.push(Block::Table(head, rows));
    }
}

/// The counts that are not 0, each with its remark.
fn counts_cell(counts: &[(u64, &str)]) -> Line {
    let used = counts.iter().filter(|(count, _)| *count > 0);
    let cell = used
        .map(|(count, remark)| format!("{count}{remark}"))
        .joined("; ");
    plain(non_empty(&cell).unwrap_or("none"))
}

/// Adds the section of the appendix, if anything was predicted.
pub fn write(all: &[Radius], page: &mut Page) {
    if !all.is_empty() {
        page.heading("Tasks");
    }
    let mut said = Vec::new();
    for one in all {
        let found = &one.found;
        let which = strong(&one.step).plain(format!(" (from {}), {}:", one.host, one.what));
        // An identical second prediction is not repeated.
        let essence = ["headline", "jobs", "running"].map(|member| found.get(member));
        if one.what == PREDICTED && said.contains(&essence) {
            page.text(which.plain(" the same."));
        } else {
            page.text(which);
            page.list(if one.what == PREDICTED {
                predicted(found)
            } else {
                happened(found)
            });
        }
        said.push(essence);
        // The files next to the journal with the whole list.
        let files = ["text", "tasks_csv", "jobs_csv", "evidence"]
            .into_iter()
            .filter_map(|member| found.get(member).filter(|file| file.is_object()))
            .map(|file| format!("{}, SHA-256 {}", text(file, "file"), text(file, "sha256")));
        page.more("saved files", files.collect());
    }
}

fn text<'v>(found: &'v Value, name: &str) -> &'v str {
    found.get(name).and_then(Value::as_str).unwrap_or_default()
}

fn count(found: &Value, name: &str) -> Option<u64> {
    found.get(name)?.as_u64()
}

/// A number, or 0 if it is unknown.
fn known_count(found: &Value, name: &str) -> u64 {
    count(found, name).unwrap_or_default()
}

fn or_unknown(number: Option<u64>) -> String {
    number.map_or("unknown".to_owned(), |number| number.to_string())
}

fn list<'v>(found: &'v Value, name: &str) -> &'v [Value] {
    found
        .get(name)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
}

/// The texts in a list.
pub fn texts<'v>(found: &'v Value, name: &str) -> impl Iterator<Item = &'v str> {
    list(found, name).iter().filter_map(Value::as_str)
}

fn predicted(found: &Value) -> Vec<Line> {
    let later = found
        .get("counts")
        .map_or(0, |counts| known_count(counts, "pending-runs"));
    let counts = ["running", "kills", "kept", "starts", "unknown"].map(|name| count(found, name));
    let [running, kills, kept, ..] = counts;
    let others = or_unknown(running.and_then(|all| {
        all.checked_sub(kills?)?
            .checked_sub(kept?)?
            .checked_sub(later)
    }));
    let [running, kills, kept, starts, unknown] = counts.map(or_unknown);
    let mut lines = vec![
        plain(text(found, "headline")),
        plain(format!(
            "running tasks: {running}; killed at the first implicit reconciliation: {kills}; killed later: {later}; kept: {kept}; \
             others, listed in the table of tasks: {others}; restarted or scheduled: {starts}; unknown: {unknown}"
        )),
    ];
    lines.extend(texts(found, "warnings").map(|note| plain(format!("note: {note}"))));
    lines.extend(reverted(found, true));
    lines
}

/// The changes that are not about tasks: those that are only in the backup, or the others.
fn reverted(found: &Value, in_backup: bool) -> Vec<Line> {
    let mut lines = Vec::new();
    for (section, of) in found
        .get("reverted")
        .and_then(Value::as_object)
        .into_iter()
        .flatten()
    {
        let section = section.replace('_', " ");
        let items = list(of, "items")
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
        let more = known_count(of, "more");
        if more > 0 && in_backup {
            lines.push(plain(format!("{section}: {more} more")));
        }
    }
    lines
}

fn happened(found: &Value) -> Vec<Line> {
    let [kept, alive, new] =
        ["kept", "still_alive", "new"].map(|name| or_unknown(count(found, name)));
    let mut lines = vec![plain(format!(
        "{}; {kept} kept; {alive} predicted to be killed, but still alive; {new} new, without a prediction",
        gone(found)
    ))];
    lines.extend(
        texts(found, "lost")
            .take(TASKS_MAX)
            .map(|task| plain("lost: ").code(task)),
    );
    let later = known_count(found, "killed_later");
    if later > 0 {
        lines.push(plain(format!(
            "{later} still alive, but killed at a later reconciliation: PENDING in the backup"
        )));
    }
    if text(found, "as_predicted") == "yes" {
        lines.push(plain("nothing differs from the prediction"));
    } else {
        let owners = format!(
            "; owners of the tasks that differ: {}",
            text(found, "owners_text")
        );
        lines.push(strong("it differs from the prediction").plain(owners));
        lines.extend(texts(found, "differences").take(DIFFERENCES_MAX).map(plain));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_resumes_is_taken_out_of_the_outcome() {
        let said = "3 updates and drains from the backup resume, and may kill more tasks: a, b";
        let radius = [Radius {
            step: "Predict".to_owned(),
            host: "s1".to_owned(),
            what: "predicted",
            found: serde_json::json!({ "goes_on": format!("{said}.") }),
        }];
        let whole = format!("completed: restored from x, {said}");
        assert_eq!(
            apart_of(&radius, &whole),
            (
                "completed: restored from x".to_owned(),
                Some(said.to_owned())
            )
        );
        let other = "aborted: the wrong cluster";
        assert_eq!(apart_of(&radius, other), (other.to_owned(), None));
    }

    #[test]
    fn a_task_belongs_to_its_job() {
        let id = "search-prod-indexer-3-2681cb9e-5d6b-4064-acea-ef845ec9533a";
        assert!(is_of(id, "search/prod/indexer"));
        assert!(
            !is_of(id, "search/prod/index") && !is_of(id, "search/prod") && !is_of("", "a/b/c")
        );
    }
}
