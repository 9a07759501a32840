//! Aurora's part of the report: the tasks that a restore kills, from the outputs of `impact`, `unknown_tasks` and
//! `outcome`. Journals of every release are read, so any member may be missing.

use std::{cmp::Reverse, collections::BTreeMap};

use actions::prelude::*;
use runbook::kind::loss::{JobLoss, Loss, LossLine, LossTotals, RestartCounts};
use text::words;

/// Most changes of one kind that are listed.
const CHANGES_MAX: usize = 50;
/// Most lost tasks that are listed.
const TASKS_MAX: usize = 500;
/// Most differences that are listed.
const DIFFERENCES_MAX: usize = 200;

pub(super) fn predicted(outputs: &Value) -> Loss {
    Loss {
        amount: describe_pending_kills(outputs),
        headline: text(outputs, "headline").to_owned(),
        goes_on: non_empty(text(outputs, "goes_on").trim().trim_end_matches('.')),
        goes_on_after_offer: non_empty(
            text(outputs, "goes_on_if_paused")
                .trim()
                .trim_end_matches('.'),
        ),
        how_to_stop: non_empty(&text(outputs, "drain_commands").replace('\n', " `"))
            .map(|text| text + "`"),
        totals: totals(outputs, &predicted_kills(outputs)),
        to_act: texts(outputs, "to_act").map(str::to_owned).collect(),
        messages_file: non_empty(text(&outputs["messages_file"], "path")),
        jobs: predicted_kills(outputs),
        to_create: texts(outputs, "gone").map(str::to_owned).collect(),
        besides: lost_besides_tasks(outputs),
        changes: non_empty(text(outputs, "setbacks_text"))
            .map(plain)
            .into_iter()
            .chain(extra_start_lines(outputs))
            .chain(reverted_lines(outputs, false))
            .collect(),
        details: prediction_lines(outputs),
        files: saved_files(outputs),
        ..Loss::default()
    }
}

/// The jobs that start more tasks than they lose.
fn extra_start_lines(predicted: &Value) -> impl Iterator<Item = LossLine> {
    list(predicted, "jobs").iter().filter_map(|job| {
        let tasks = count(job, "starts")?.saturating_sub(count(job, "kills")?);
        let what = format!(
            " gets {} from the backup, which did not run before the restore",
            words::count(tasks, "task")
        );
        (tasks > 0).then(|| LossLine::Named("jobs: ".to_owned(), text(job, "job").to_owned(), what))
    })
}

/// The jobs that are gone, and the changes that are set back.
fn lost_besides_tasks(predicted: &Value) -> String {
    let jobs = match texts(predicted, "gone").collect::<Vec<_>>().as_slice() {
        [] => String::new(),
        [job] => format!("The job {job} is gone. "),
        [one, other] => format!("The jobs {one} and {other} are gone. "),
        [job, ..] => format!("{job} and other jobs are gone. "),
    };
    (jobs + text(predicted, "setbacks_text")).trim().to_owned()
}

/// `None` if the start is known to cost nothing.
pub(super) fn at_start(outputs: &Value) -> Option<Loss> {
    non_empty(text(outputs, "costs")).map(|_| Loss {
        headline: "Aurora kills the tasks that are not in its log".to_owned(),
        ..predicted(outputs)
    })
}

pub(super) fn counted(outputs: &Value, predicted: Option<&Value>) -> Loss {
    let may_be_moved = count_or_zero(outputs, "gone_unpredicted") > 0
        && predicted.is_some_and(|predicted| !text(predicted, "goes_on").is_empty());
    Loss {
        amount: describe_gone(outputs),
        headline: describe_losses(outputs)
            + &text_if(
                may_be_moved,
                ". A resumed drain or update may explain the unexpected loss",
            ),
        unknown: non_empty(text(outputs, "unknown")),
        restarts: describe_restarts(outputs),
        is_as_predicted: was_compared(outputs).then(|| text(outputs, "as_predicted") == "yes"),
        totals: totals(
            predicted
                .filter(|_| !was_compared(outputs))
                .unwrap_or(outputs),
            &killed_jobs(outputs, predicted),
        ),
        jobs: killed_jobs(outputs, predicted),
        details: actual_lines(outputs, predicted),
        files: saved_files(outputs),
        ..Loss::default()
    }
}

/// Older journals have only the listed jobs.
fn totals(outputs: &Value, listed: &[JobLoss]) -> LossTotals {
    serde::Deserialize::deserialize(&outputs["totals"]).unwrap_or_else(|_| LossTotals::of(listed))
}

/// The output `totals` for all entries of `killed_jobs`.
pub(super) fn predicted_totals(jobs: &[Value]) -> Value {
    let jobs: Vec<_> = jobs
        .iter()
        .map(|job| job_loss(job, "kills", None))
        .collect();
    json!(LossTotals::of(&jobs))
}

/// The same for `lost_jobs`.
pub(super) fn counted_totals(jobs: &[Value]) -> Value {
    let jobs: Vec<_> = jobs.iter().map(lost_job).collect();
    json!(LossTotals::of(&jobs))
}

fn lost_job(job: &Value) -> JobLoss {
    let fates = RestartCounts {
        restarted: count_or_zero(job, "again"),
        restarted_ms: job.get("since_ms").and_then(Value::as_i64),
        awaited: count_or_zero(job, "awaited"),
        gone_for_good: count_or_zero(job, "for_good"),
        unknown: count_or_zero(job, "unknown"),
    };
    job_loss(job, "tasks", Some(fates))
}

fn saved_files(outputs: &Value) -> Vec<String> {
    ["text", "tasks_csv", "jobs_csv", "evidence"]
        .into_iter()
        .filter_map(|member| outputs.get(member).filter(|file| file.is_object()))
        .map(|file| format!("{}, SHA-256 {}", text(file, "file"), text(file, "sha256")))
        .collect()
}

/// Reads the entry of a job. `tasks` names the member that counts them.
fn job_loss(job: &Value, tasks: &str, restarts: Option<RestartCounts>) -> JobLoss {
    JobLoss {
        job: text(job, "job").to_owned(),
        tasks: count_or_zero(job, tasks),
        owners: owners(job),
        restarts,
    }
}

/// How many tasks will still be killed, in the words of the confirmation.
fn describe_pending_kills(predicted: &Value) -> String {
    match text(predicted, "kills_text") {
        "" => {
            let tasks = predicted_kills(predicted).iter().map(|job| job.tasks).sum();
            words::count(tasks, "task") + " will be KILLED"
        }
        summary => summary.to_owned(),
    }
}

/// How many tasks are gone, and how many of them run again.
fn describe_losses(happened: &Value) -> String {
    let unknown = non_empty(text(happened, "unknown").trim_end_matches('.'));
    describe_gone(happened)
        + &phrase(". Of these, ", describe_restarts(happened), "")
        + &phrase(". ", unknown, "")
}

/// False if the master could not say what ran before the restore, or what runs after it.
fn was_compared(happened: &Value) -> bool {
    text(happened, "as_predicted") != "unknown"
}

/// True if more may be lost than was counted.
fn is_incomplete(happened: &Value) -> bool {
    !text(happened, "unknown").is_empty()
}

/// How many tasks are gone, in the same parts as the prediction.
fn describe_gone(happened: &Value) -> String {
    let how = phrase(": ", non_empty(text(happened, "lost_text")), "");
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
        [("awaited", "awaited"), ("undecided", "unknown")].map(|(sum, name)| {
            count(happened, sum)
                .unwrap_or_else(|| jobs.iter().map(|job| count_or_zero(job, name)).sum())
        });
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
fn killed_jobs(happened: &Value, predicted: Option<&Value>) -> Vec<JobLoss> {
    if !was_compared(happened) {
        return predicted.map(predicted_kills).unwrap_or_default();
    }
    let by_job = list(happened, "lost_jobs");
    if !by_job.is_empty() {
        return by_job.iter().map(lost_job).collect();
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
    let mut by_job: BTreeMap<_, Vec<_>> = BTreeMap::new();
    tasks.for_each(|(name, job)| by_job.entry(name).or_default().push(job));
    let mut tasks = Vec::from_iter(by_job);
    tasks.sort_by_key(|(name, jobs)| (Reverse(jobs.len()), *name));
    let losses = tasks.into_iter().map(|(name, jobs)| JobLoss {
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
fn predicted_kills(predicted: &Value) -> Vec<JobLoss> {
    let jobs = match list(predicted, "killed_jobs") {
        [] => list(predicted, "jobs"),
        named => named,
    };
    let killed = jobs.iter().filter(|job| count(job, "kills") != Some(0));
    killed.map(|job| job_loss(job, "kills", None)).collect()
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

/// The running tasks that a prediction counts neither as killed nor as kept.
fn other_tasks(predicted: &Value) -> Option<u64> {
    let later = count_or_zero(&predicted["counts"], "pending-runs");
    count(predicted, "running")?
        .checked_sub(count(predicted, "kills")? + count(predicted, "kept")? + later)
}

fn prediction_lines(outputs: &Value) -> Vec<LossLine> {
    let later = outputs
        .get("counts")
        .map_or(0, |counts| count_or_zero(counts, "pending-runs"));
    // A task that is killed later gets a successor, too.
    let starts = or_unknown(count(outputs, "starts").map(|starts| starts + later));
    let counts = ["running", "kills", "kept", "unknown"].map(|name| count(outputs, name));
    let others = or_unknown(other_tasks(outputs));
    let [running, kills, kept, unknown] = counts.map(or_unknown);
    let mut lines = vec![plain(text(outputs, "headline"))];
    lines.extend(non_empty(text(outputs, "unknown_text")).map(plain));
    // Without a list of running tasks, every count would be 0.
    if !outputs.get("running").is_some_and(Value::is_null) {
        lines.push(plain(format!(
            "running tasks: {running}; killed at the first implicit reconciliation: {kills}; killed later: {later}; kept: {kept}; \
             others, listed in the table of tasks: {others}; restarted or scheduled: {starts}; out of reach or without data: {unknown}"
        )));
    }
    lines.extend(texts(outputs, "warnings").map(|note| plain(format!("note: {note}"))));
    lines.extend(reverted_lines(outputs, true));
    lines
}

/// The changes that are not about tasks: those that are only in the backup, or the others.
fn reverted_lines(outputs: &Value, in_backup: bool) -> Vec<LossLine> {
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
        for item in items.take(CHANGES_MAX) {
            let change = format!(
                " {}: {}",
                match text(item, "change") {
                    // Firstlight itself may have paused it in that file.
                    "stays" => "is on hold".to_owned(),
                    "in-backup" => "in the restored file".to_owned(),
                    change => change.replace('-', " "),
                },
                text(item, "words")
            );
            lines.push(LossLine::Named(
                format!("{section}: "),
                text(item, "name").to_owned(),
                change,
            ));
        }
        let more = count_or_zero(changes, "more");
        if more > 0 && in_backup {
            lines.push(plain(format!("{section}: {more} more")));
        }
    }
    lines
}

fn actual_lines(outputs: &Value, predicted: Option<&Value>) -> Vec<LossLine> {
    if !was_compared(outputs) {
        return vec![plain(describe_losses(outputs))];
    }
    let [kept, alive, new] =
        ["kept", "still_alive", "new"].map(|name| or_unknown(count(outputs, name)));
    let mut lines = vec![plain(format!(
        "{}; {kept} kept; {alive} predicted to be killed, but still alive; {new} new, without a prediction",
        describe_gone(outputs)
    ))];
    if let ended @ 1.. = count_or_zero(outputs, "ended") {
        lines.push(plain(format!("{ended} ended without a kill")));
    }
    if let Some(others @ 1..) = predicted.and_then(other_tasks) {
        lines.push(plain(format!(
            "“others” in the prediction: {others}; its table says why, for example that a task was just starting"
        )));
    }
    lines.extend(
        texts(outputs, "lost")
            .take(TASKS_MAX)
            .map(|task| LossLine::Named("lost: ".to_owned(), task.to_owned(), String::new())),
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
        lines.push(LossLine::Warning(
            "it differs from the prediction".to_owned(),
            owners,
        ));
        lines.extend(
            texts(outputs, "differences")
                .take(DIFFERENCES_MAX)
                .map(plain),
        );
    }
    lines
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
fn texts<'v>(outputs: &'v Value, name: &str) -> impl Iterator<Item = &'v str> {
    list(outputs, name).iter().filter_map(Value::as_str)
}

fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

fn plain(text: impl Into<String>) -> LossLine {
    LossLine::Plain(text.into())
}

#[cfg(test)]
mod tests {
    use super::*;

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
    fn lost_jobs_and_other_tasks_are_not_left_out() {
        let before = json!({ "running": 44, "kills": 3, "kept": 40, "gone": ["a/b/c"], "setbacks_text": "Also lost: a quota." });
        assert_eq!(
            predicted(&before).besides,
            "The job a/b/c is gone. Also lost: a quota."
        );
        let details = counted(&json!({ "killed": 3, "kept": 40 }), Some(&before)).details;
        assert!(
            format!("{details:?}").contains("in the prediction: 1;"),
            "{details:?}"
        );
    }

    #[test]
    fn revived_tasks_and_the_end_of_a_drain_are_named() {
        let loss = predicted(&json!({
            "jobs": [{ "job": "a/b/back", "kills": 0, "starts": 2 }, { "job": "a/b/same", "kills": 3, "starts": 3 }],
            "drain_commands": crate::aftermath::drain_commands("west", &["h1".to_owned()]),
        }));
        assert!(
            matches!(&*loss.changes, [LossLine::Named(_, job, what)] if job == "a/b/back" && what.contains("2 tasks"))
        );
        assert!(
            loss.how_to_stop
                .unwrap()
                .ends_with(": `aurora_admin host_activate --hosts=h1 west`")
        );
    }

    #[test]
    fn the_successor_of_a_pending_task_counts_as_a_start() {
        let loss = predicted(&json!({ "starts": 5, "counts": { "pending-runs": 1 } }));
        assert!(format!("{:?}", loss.details).contains("or scheduled: 6"));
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
