//! The predicted and the actual effect of a restore on the tasks, the differences, and the owners to tell.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;

use super::{
    Moment, Story,
    first_page::clock_ms,
    page::{Block, Line, Tone},
    standing::point_of_no_return,
};
use runbook::{kind::Told, model::Register};
use session::State;
use text::words::{count as count_of, moment};

/// Most jobs that are listed; the saved lists have all of them.
const JOBS_MAX: usize = 50;
/// Most lost tasks that are listed.
const TASKS_MAX: usize = 500;
/// Most differences that are listed.
const DIFFERENCES_MAX: usize = 200;

/// A prediction, or the actual effect.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Radius {
    /// The step's title.
    pub step: String,
    /// The host that reported it.
    pub host: String,
    /// `predicted` or `happened`.
    pub what: &'static str,
    /// The findings, with the saved files.
    pub found: Value,
}

/// All predictions and effects, in the runbook's order.
pub(super) fn gather(state: &State) -> Vec<Radius> {
    let mut found = Vec::new();
    for (_, step) in state.runbook().steps() {
        let actions = step
            .actions
            .iter()
            .map(|action| (&action.kind, &action.register));
        let gates = step.gates.iter().map(|gate| (&gate.kind, &gate.register));
        for (kind, register) in actions.chain(gates) {
            let what = match kind.told() {
                Some(Told::LossPredicted) => "predicted",
                Some(Told::LossCounted) => "happened",
                Some(Told::LossAt | Told::Running) | None => continue,
            };
            let outputs = register
                .as_ref()
                .and_then(|register| state.outputs.get(register));
            for (host, found_there) in outputs.into_iter().flat_map(|hosts| hosts.iter()) {
                let (step, host) = (step.title.clone(), host.to_string());
                found.push(Radius {
                    step,
                    host,
                    what,
                    found: found_there.clone(),
                });
            }
        }
    }
    found
}

/// The last effect of this kind: `predicted` or `happened`.
pub(super) fn last<'r>(all: &'r [Radius], what: &str) -> Option<&'r Radius> {
    all.iter().rev().find(|one| one.what == what)
}

/// Tasks of a job that are or will be killed, with the people to tell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ToTell {
    /// The job, or the id of a task whose job is unknown.
    pub job: String,
    /// Number of killed tasks.
    pub tasks: u64,
    /// The known owners.
    pub owners: Vec<String>,
    /// The tasks that run instead, if somebody has checked.
    pub since: Option<Since>,
}

/// The fate of the killed tasks' instances: the number of each kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Since {
    /// Running again, with a new id.
    pub again: u64,
    /// When the last of these started, in milliseconds since 1970.
    pub again_ms: Option<i64>,
    /// The scheduler will restart them, but they are not running yet.
    pub awaited: u64,
    /// Only their owners can start them again.
    pub for_good: u64,
    pub unknown: u64,
}

impl Since {
    fn of(lost: &Value) -> Self {
        Self {
            again: known_count(lost, "again"),
            again_ms: lost.get("since_ms").and_then(Value::as_i64),
            awaited: known_count(lost, "awaited"),
            for_good: known_count(lost, "for_good"),
            unknown: known_count(lost, "unknown"),
        }
    }
}

/// The jobs whose tasks were killed, with the owners to tell, most tasks first. Before anybody has checked, the
/// prediction counts, if the commit has begun.
pub fn to_tell(state: &State) -> Vec<ToTell> {
    let all = gather(state);
    match (last(&all, "happened"), last(&all, "predicted")) {
        (Some(happened), predicted) => seen(&happened.found, predicted.map(|one| &one.found)),
        (None, Some(predicted)) if point_of_no_return(state).is_some() => {
            expected(&predicted.found)
        }
        (None, _) => Vec::new(),
    }
}

/// Separates an outcome from its warning about updates and drains. They can still kill tasks, so the warning gets its
/// own line.
pub fn apart(state: &State, outcome: &str) -> (String, Option<String>) {
    apart_of(&gather(state), outcome)
}

pub(super) fn apart_of(radius: &[Radius], outcome: &str) -> (String, Option<String>) {
    let said = radius.iter().filter(|one| one.what == "predicted");
    let said = said
        .map(|one| text(&one.found, "goes_on").trim().trim_end_matches('.'))
        .rfind(|said| !said.is_empty() && outcome.contains(said));
    match said {
        Some(said) => {
            let rest = outcome.replacen(&format!(", {said}"), "", 1);
            (rest.replacen(said, "", 1), Some(said.to_owned()))
        }
        None => (outcome.to_owned(), None),
    }
}

/// The owners who were warned before the session was aborted: none of their tasks is killed after all.
pub fn spared(state: &State) -> Vec<ToTell> {
    let actions = state.runbook().steps().flat_map(|(_, step)| &step.actions);
    let predictions: Vec<&Register> = actions
        .filter(|action| action.kind.told() == Some(Told::LossPredicted))
        .filter_map(|action| action.register.as_ref())
        .collect();
    let mut ticked = state.steps.iter().filter(|step| !step.ticked.is_empty());
    let were_told = ticked.any(|step| {
        let model = state.step_model(&step.id);
        let table = model.and_then(|(_, model)| model.decision.as_ref()?.table.as_ref());
        table.is_some_and(|table| predictions.contains(&&table.from))
    });
    if !were_told || !state.is_over() || point_of_no_return(state).is_some() {
        return Vec::new();
    }
    last(&gather(state), "predicted")
        .map(|one| expected(&one.found))
        .unwrap_or_default()
}

/// The predicted time of the first implicit reconciliation, if it is past.
pub(super) fn swept(state: &State) -> Option<i64> {
    let steps = state.runbook().steps().map(|(_, step)| step);
    let actions = steps.flat_map(|step| {
        step.actions
            .iter()
            .map(|action| (&action.kind, &action.register))
    });
    let asked = actions
        .filter(|(kind, _)| kind.told() == Some(Told::LossAt))
        .filter_map(|(_, register)| register.as_ref());
    let found = asked
        .filter_map(|register| state.outputs.get(register))
        .flat_map(|hosts| hosts.values());
    found
        .filter_map(|found| found.get("at_ms")?.as_i64())
        .max()
        .filter(|at_ms| *at_ms <= state.at.utc_ms)
}

/// The owners with their numbers of tasks, in one line. Owners whose tasks do not come back are first.
pub fn by_owner(told: &[ToTell]) -> String {
    let mut owners: BTreeMap<&str, (u64, u64, u64)> = BTreeMap::new();
    for one in told {
        let since = one.since.unwrap_or_default();
        let nobody = one.owners.is_empty().then_some("unknown owners");
        for owner in one.owners.iter().map(String::as_str).chain(nobody) {
            let (tasks, gone, again) = owners.entry(owner).or_default();
            (*tasks, *gone, *again) = (
                *tasks + one.tasks,
                *gone + since.for_good,
                *again + since.again,
            );
        }
    }
    let mut owners: Vec<_> = owners.into_iter().collect();
    owners.sort_by_key(|(_, (_, gone, _))| std::cmp::Reverse(*gone));
    let told = owners
        .into_iter()
        .map(|(owner, (tasks, gone, again))| match (gone, again) {
            (0, again) if again == tasks => {
                format!("{owner} ({}, running again)", count_of(tasks, "task"))
            }
            (0, _) => format!("{owner} ({})", count_of(tasks, "task")),
            (gone, _) if gone == tasks => {
                format!("{owner} ({} GONE FOR GOOD)", count_of(tasks, "task"))
            }
            (gone, _) => format!(
                "{owner} ({}, {gone} of them GONE FOR GOOD)",
                count_of(tasks, "task")
            ),
        });
    told.collect::<Vec<_>>().join(", ")
}

/// The same by job: first the tasks that are gone for good, then those that run again.
pub(super) fn by_job(told: &[ToTell]) -> String {
    let mut fates = vec![
        ("GONE FOR GOOD: ", Vec::new()),
        ("not restarted yet: ", Vec::new()),
        ("unknown whether restarted: ", Vec::new()),
        ("running again: ", Vec::new()),
    ];
    let mut unchecked = Vec::new();
    for one in told {
        let Some(since) = one.since else {
            unchecked.push(format!("{} ({})", one.job, one.tasks));
            continue;
        };
        let counts = [since.for_good, since.awaited, since.unknown, since.again];
        for ((_, jobs), tasks) in fates.iter_mut().zip(counts) {
            if tasks > 0 {
                jobs.push(format!("{} ({tasks})", one.job));
            }
        }
    }
    fates.push(("", unchecked));
    fates.retain(|(_, jobs)| !jobs.is_empty());
    let parts = fates
        .iter()
        .map(|(fate, jobs)| format!("{fate}{}", jobs.join(", ")));
    parts.collect::<Vec<_>>().join("; ")
}

/// Adds what was lost and whom to tell; if nobody has checked, the prediction. Returns the step that found it.
pub(super) fn lost(story: &Story, blocks: &mut Vec<Block>) -> Option<String> {
    let predicted = last(&story.radius, "predicted");
    if let Some(happened) = last(&story.radius, "happened") {
        let found = &happened.found;
        blocks.push(Block::Text(
            Line::default().strong(format!("{}.", gone(found))),
        ));
        if let Some(back) = back(found) {
            let left = known_count(found, "for_good") > 0;
            let swept = story.swept.as_ref().map(|at| {
                format!(
                    " The first implicit reconciliation came at {}.",
                    clock_ms(at.utc_ms, &story.began)
                )
            });
            let swept = swept.unwrap_or_default();
            let owners = if left {
                " Tasks that are gone for good run again only if their owners start them."
            } else {
                ""
            };
            blocks.push(Block::Text(Line::of(format!(
                "Of these {back}.{owners}{swept}"
            ))));
        }
        if text(found, "as_predicted") != "yes" {
            let what = Line::default().strong("This differs from the prediction.");
            blocks.push(Block::Said(
                Tone::Warn,
                what.plain(" The differences are below, under \u{201c}Tasks\u{201d}."),
            ));
        }
        table(
            "Tasks lost",
            &seen(found, predicted.map(|one| &one.found)),
            &story.began,
            blocks,
        );
        went_back(predicted, blocks);
        return Some(happened.step.clone());
    }
    let (Some(predicted), Some(title)) = (predicted, &story.no_way_back) else {
        // No backup was committed, but schedulers were started over an existing log.
        if let (Some((clock, at_ms)), Some(means)) = (story.to_come.first(), &story.means) {
            let when = format!(" The {clock} comes at {}.", moment(*at_ms));
            blocks.push(Block::Text(
                Line::default().strong(format!("{means}.")).plain(when),
            ));
        }
        return None;
    };
    if let Some((clock, at_ms)) = story.to_come.first() {
        let what = Line::default().strong(format!("{}.", still_to_kill(&predicted.found)));
        let when = format!(
            " The {clock} comes at {}. This is the prediction from before \u{201c}{title}\u{201d}.",
            moment(*at_ms)
        );
        blocks.push(Block::Said(Tone::Warn, what.plain(when)));
        table(
            "Will be killed",
            &expected(&predicted.found),
            &story.began,
            blocks,
        );
        went_back(Some(predicted), blocks);
        return Some(predicted.step.clone());
    }
    let what = Line::default().strong("The losses are unknown");
    let why = format!(
        ": nobody has checked since \u{201c}{title}\u{201d}. Prediction: {}",
        text(&predicted.found, "headline")
    );
    blocks.push(Block::Said(Tone::Warn, what.plain(why)));
    table(
        "Would be killed",
        &expected(&predicted.found),
        &story.began,
        blocks,
    );
    went_back(Some(predicted), blocks);
    Some(predicted.step.clone())
}

/// How many tasks will still be killed, in the words of the confirmation.
pub(super) fn still_to_kill(predicted: &Value) -> String {
    match text(predicted, "kills_text") {
        "" => {
            let tasks: u64 = expected(predicted).iter().map(|one| one.tasks).sum();
            format!("{} will be KILLED", count_of(tasks, "task"))
        }
        said => said.to_owned(),
    }
}

/// How many tasks are gone, in the same parts as the prediction.
pub fn gone(happened: &Value) -> String {
    let how = text(happened, "lost_text");
    let how = if how.is_empty() {
        String::new()
    } else {
        format!(": {how}")
    };
    // The list of ids may be cut; the numbers are whole.
    let parts =
        ["killed", "killed_besides", "gone_unpredicted"].map(|part| known_count(happened, part));
    match parts
        .iter()
        .sum::<u64>()
        .max(list(happened, "lost").len() as u64)
    {
        0 => "No task was lost".to_owned(),
        1 => format!("1 task{how}"),
        count => format!("{count} tasks{how}"),
    }
}

/// How many of them run again, if somebody has checked.
pub fn back(happened: &Value) -> Option<String> {
    let jobs = list(happened, "lost_jobs");
    if jobs.is_empty() {
        return None;
    }
    let [awaited, unknown] = ["awaited", "unknown"]
        .map(|name| jobs.iter().map(|job| known_count(job, name)).sum::<u64>());
    let again = count(happened, "again")?;
    let for_good = count(happened, "for_good")?;
    let fates = [
        (
            again,
            "runs again under a new id",
            "run again under new ids",
        ),
        (awaited, "is not restarted yet", "are not restarted yet"),
        (for_good, "is GONE FOR GOOD", "are GONE FOR GOOD"),
        (
            unknown,
            "may run again (unknown)",
            "may run again (unknown)",
        ),
    ];
    let mut parts = Vec::new();
    for (tasks, one, several) in fates {
        match tasks {
            0 => {}
            1 => parts.push(format!("1 {one}")),
            _ => parts.push(format!("{tasks} {several}")),
        }
    }
    Some(parts.join(", "))
}

/// The lost tasks by job, with the owners from the prediction.
fn seen(happened: &Value, predicted: Option<&Value>) -> Vec<ToTell> {
    let by_job = list(happened, "lost_jobs");
    if !by_job.is_empty() {
        let told = by_job.iter().map(|lost| ToTell {
            job: text(lost, "job").to_owned(),
            tasks: known_count(lost, "tasks"),
            owners: owners(lost),
            since: Some(Since::of(lost)),
        });
        return told.collect();
    }
    // Older journals have only one list of jobs.
    let jobs: Vec<&Value> = predicted
        .into_iter()
        .flat_map(|found| list(found, "killed_jobs").iter().chain(list(found, "jobs")))
        .collect();
    let mut told: Vec<ToTell> = Vec::new();
    for task in list(happened, "lost").iter().filter_map(Value::as_str) {
        let mut of = jobs.clone();
        of.retain(|job| is_of(task, text(job, "job")));
        of.dedup_by_key(|job| text(job, "job"));
        let name = if let [job] = of.as_slice() {
            text(job, "job")
        } else {
            task
        };
        match told.iter_mut().find(|one| one.job == name) {
            Some(known) => known.tasks += 1,
            None => {
                let owners = of.pop().map(owners).unwrap_or_default();
                told.push(ToTell {
                    job: name.to_owned(),
                    tasks: 1,
                    owners,
                    since: None,
                });
            }
        }
    }
    told.sort_by(|one, other| {
        other
            .tasks
            .cmp(&one.tasks)
            .then_with(|| one.job.cmp(&other.job))
    });
    told
}

/// Returns the tasks that would be killed, according to a prediction.
fn expected(predicted: &Value) -> Vec<ToTell> {
    let named = list(predicted, "killed_jobs");
    let jobs = if named.is_empty() {
        list(predicted, "jobs")
    } else {
        named
    };
    let killed = jobs.iter().filter(|job| count(job, "kills") != Some(0));
    let told = killed.map(|job| ToTell {
        job: text(job, "job").to_owned(),
        tasks: known_count(job, "kills"),
        owners: owners(job),
        since: None,
    });
    told.collect()
}

fn owners(job: &Value) -> Vec<String> {
    list(job, "owners")
        .iter()
        .filter_map(|owner| owner.as_str().map(str::to_owned))
        .collect()
}

/// True if a task's id is one of this job: role, environment, name, instance and a unique part.
fn is_of(task: &str, job: &str) -> bool {
    let rest = task
        .strip_prefix(&job.replace('/', "-"))
        .and_then(|rest| rest.strip_prefix('-'));
    let instance = rest
        .and_then(|rest| rest.split_once('-'))
        .map(|(instance, _)| instance);
    instance.is_some_and(|instance| {
        !instance.is_empty() && instance.bytes().all(|byte| byte.is_ascii_digit())
    })
}

fn table(lost: &'static str, told: &[ToTell], began: &Moment, blocks: &mut Vec<Block>) {
    let looked = told.iter().any(|one| one.since.is_some());
    let mut head = vec!["Job", lost, "To tell"];
    if looked {
        head.splice(2..2, ["Run again", "Gone for good"]);
    }
    let mut rows = Vec::new();
    for one in told.iter().take(JOBS_MAX) {
        let owners = if one.owners.is_empty() {
            "unknown".to_owned()
        } else {
            one.owners.join(", ")
        };
        let mut cells = vec![
            Line::default().code(&one.job),
            Line::of(one.tasks.to_string()),
            Line::of(owners),
        ];
        if looked {
            let since = one.since.unwrap_or_default();
            cells.splice(2..2, [Line::of(again(since, began)), Line::of(left(since))]);
        }
        rows.push(cells);
    }
    if told.len() > JOBS_MAX {
        let mut more = vec![Line::default(); head.len()];
        if let Some(first) = more.first_mut() {
            *first = Line::of(format!("and {} more", told.len() - JOBS_MAX));
        }
        rows.push(more);
    }
    if !rows.is_empty() {
        blocks.push(Block::Table(head, rows));
    }
}

fn again(since: Since, began: &Moment) -> String {
    let at = since
        .again_ms
        .map(|ms| format!(", since {}", clock_ms(ms, began)))
        .unwrap_or_default();
    let runs = (since.again > 0).then(|| format!("{}{at}", since.again));
    let awaited = (since.awaited > 0).then(|| format!("{} not yet", since.awaited));
    let unknown = (since.unknown > 0).then(|| format!("{} unknown", since.unknown));
    let parts: Vec<String> = [runs, awaited, unknown].into_iter().flatten().collect();
    if parts.is_empty() {
        "none".to_owned()
    } else {
        parts.join("; ")
    }
}

fn left(since: Since) -> String {
    if since.for_good == 0 {
        "none".to_owned()
    } else {
        since.for_good.to_string()
    }
}

/// Adds the updates, drains and the like that the backup brought back or removed, if they act without a person.
fn went_back(predicted: Option<&Radius>, blocks: &mut Vec<Block>) {
    let lines = predicted
        .map(|one| reverted(&one.found, |change| change != "in-backup"))
        .unwrap_or_default();
    if !lines.is_empty() {
        blocks.push(Block::Text(Line::of("The restore also changes these:")));
        blocks.push(Block::List(lines));
    }
}

/// Adds the section, if anything was predicted.
pub(super) fn write(story: &Story, blocks: &mut Vec<Block>) {
    if story.radius.is_empty() {
        return;
    }
    blocks.push(Block::Heading("Tasks".to_owned()));
    let mut said: Vec<&Value> = Vec::new();
    for one in &story.radius {
        let which = Line::default()
            .strong(&one.step)
            .plain(format!(" (from {}), {}:", one.host, one.what));
        let facts = match one.what {
            "predicted" => predicted(&one.found),
            _ => happened(&one.found),
        };
        // An identical second prediction is not repeated.
        let same = ["headline", "jobs", "running"].map(|member| one.found.get(member));
        let again = said
            .iter()
            .any(|known| ["headline", "jobs", "running"].map(|member| known.get(member)) == same);
        if again && one.what == "predicted" {
            blocks.push(Block::Text(which.plain(" the same.")));
        } else {
            blocks.extend([Block::Text(which), Block::List(facts)]);
        }
        let kept = files(&one.found);
        if !kept.is_empty() {
            blocks.push(Block::More("saved files".to_owned(), kept));
        }
        said.push(&one.found);
    }
}

fn text<'v>(found: &'v Value, name: &str) -> &'v str {
    found.get(name).and_then(Value::as_str).unwrap_or_default()
}

fn count(found: &Value, name: &str) -> Option<u64> {
    found.get(name).and_then(Value::as_u64)
}

/// A number, or 0 if it is unknown.
fn known_count(found: &Value, name: &str) -> u64 {
    count(found, name).unwrap_or_default()
}

/// A number, or `unknown`.
fn number(found: &Value, name: &str) -> String {
    count(found, name).map_or_else(|| "unknown".to_owned(), |number| number.to_string())
}

fn list<'v>(found: &'v Value, name: &str) -> &'v [Value] {
    found
        .get(name)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
}

/// Running tasks that are neither killed nor kept, if all numbers are known.
fn other_fates(found: &Value, later: u64) -> Option<u64> {
    count(found, "running")?
        .checked_sub(count(found, "kills")?)?
        .checked_sub(count(found, "kept")?)?
        .checked_sub(later)
}

fn predicted(found: &Value) -> Vec<Line> {
    let later = found
        .get("counts")
        .map_or(0, |counts| known_count(counts, "pending-runs"));
    let others =
        other_fates(found, later).map_or_else(|| "unknown".to_owned(), |others| others.to_string());
    let mut lines = vec![
        Line::of(text(found, "headline")),
        Line::of(format!(
            "running tasks: {}; killed at the first implicit reconciliation: {}; killed later: {later}; kept: {}; others, listed \
             in the table of tasks: {others}; restarted or scheduled: {}; unknown: {}",
            number(found, "running"),
            number(found, "kills"),
            number(found, "kept"),
            number(found, "starts"),
            number(found, "unknown")
        )),
    ];
    lines.extend(
        list(found, "warnings")
            .iter()
            .filter_map(Value::as_str)
            .map(|note| Line::of(format!("note: {note}"))),
    );
    lines.extend(reverted(found, |change| change == "in-backup"));
    lines
}

/// The wanted changes that are not about tasks.
fn reverted(found: &Value, wanted: fn(&str) -> bool) -> Vec<Line> {
    let mut lines = Vec::new();
    for (section, of) in found
        .get("reverted")
        .and_then(Value::as_object)
        .into_iter()
        .flatten()
    {
        let section = section.replace('_', " ");
        for item in list(of, "items")
            .iter()
            .filter(|item| wanted(text(item, "change")))
            .take(JOBS_MAX)
        {
            let change = format!(
                " {}: {}",
                text(item, "change").replace('-', " "),
                text(item, "words")
            );
            lines.push(
                Line::of(format!("{section}: "))
                    .code(text(item, "name"))
                    .plain(change),
            );
        }
        let more = known_count(of, "more");
        if more > 0 && wanted("in-backup") {
            lines.push(Line::of(format!("{section}: {more} more")));
        }
    }
    lines
}

fn happened(found: &Value) -> Vec<Line> {
    let mut lines = vec![Line::of(format!(
        "{}; {} kept; {} predicted to be killed, but still alive; {} new, without a prediction",
        gone(found),
        number(found, "kept"),
        number(found, "still_alive"),
        number(found, "new")
    ))];
    let gone = list(found, "lost")
        .iter()
        .filter_map(Value::as_str)
        .take(TASKS_MAX);
    lines.extend(gone.map(|task| Line::of("lost: ").code(task)));
    let later = known_count(found, "killed_later");
    if later > 0 {
        lines.push(Line::of(format!(
            "{later} still alive, but killed at a later reconciliation: PENDING in the backup"
        )));
    }
    if text(found, "as_predicted") == "yes" {
        lines.push(Line::of("nothing differs from the prediction"));
        return lines;
    }
    let told = format!(
        "; owners of the tasks that differ: {}",
        text(found, "owners_text")
    );
    lines.push(
        Line::default()
            .strong("it differs from the prediction")
            .plain(told),
    );
    let differences = list(found, "differences").iter().filter_map(Value::as_str);
    lines.extend(differences.take(DIFFERENCES_MAX).map(Line::of));
    lines
}

/// The files next to the journal with the whole list.
fn files(found: &Value) -> Vec<String> {
    let kept = ["text", "tasks_csv", "jobs_csv", "evidence"]
        .into_iter()
        .filter_map(|member| found.get(member));
    let kept = kept.filter(|kept| kept.is_object());
    kept.map(|kept| format!("{}, SHA-256 {}", text(kept, "file"), text(kept, "sha256")))
        .collect()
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
