//! `backup diff`: compares two backups.

use std::{fmt::Display, io::Read};

use super::{
    layout::{add_heading, add_hidden_count, table_with_header},
    open, verdict,
};
use aurora::backups::{BackupDiff, BackupReport, BackupVerdict, DiffBase, ItemKind, diff};
use driver::{
    exit::{Exit, ExitError},
    output::{self, print, print_json},
    page::{
        ColumnAlign::{Left, Right},
        TextPage,
    },
};
use text::words;

/// Rows of a table to show without `--all`.
const ROWS_SHOWN: usize = 12;

/// Prints the differences between two backups.
pub(super) fn compare(before: &str, after: &str, json: bool, all: bool) -> anyhow::Result<Exit> {
    // Checked first, so that errors are the same as in `verify`. Unsafe backups are compared, with a warning.
    let reports = [open::read_report(before), open::read_report(after)];
    if let Some(damaged) = reports
        .iter()
        .find(|report| report.verdict == BackupVerdict::Unreadable)
    {
        let messages: Vec<&str> = damaged
            .problems
            .iter()
            .map(|problem| problem.message.as_str())
            .collect();
        return Err(unreadable_error(&damaged.path, messages.join("; ")).into());
    }
    let older = DiffBase::read(open_rereadable(before)?)
        .map_err(|error| unreadable_error(before, error))?;
    let differences =
        diff(&older, open_rereadable(after)?).map_err(|error| unreadable_error(after, error))?;
    if json {
        print_json(&differences)?;
    } else {
        let rows = if all { usize::MAX } else { ROWS_SHOWN };
        print(&render(&differences, &reports, rows))?;
    }
    Ok(if differences.equal {
        Exit::Done
    } else {
        Exit::Differs
    })
}

fn open_rereadable(path: &str) -> Result<Box<dyn Read>, ExitError> {
    if path == "-" {
        let why = "`diff` reads each backup twice, so it cannot use standard input: save it to a file first";
        return Err(ExitError::new(Exit::Usage, why));
    }
    open::open_or_exit(path)
}

fn unreadable_error(path: &str, error: impl Display) -> ExitError {
    ExitError::new(
        Exit::Unreadable,
        format!("{path} cannot be compared: {error}"),
    )
}

fn render(diff: &BackupDiff, reports: &[BackupReport; 2], rows: usize) -> String {
    let mut page = TextPage::default();
    for (label, report) in ["A", "B"].iter().zip(reports) {
        page.hanging(&format!("{label}  "), &report.path);
        let time = report
            .timestamp_ms
            .map_or_else(|| "at an unknown time".to_owned(), words::utc_time);
        let tasks = output::prefixed(
            ", ",
            report.counts.tasks.map(|tasks| words::count(tasks, "task")),
        );
        page.hanging(
            "   ",
            &format!("taken {time}, {} ago{tasks}", words::age(report.age_ms)),
        );
        if report.verdict != BackupVerdict::Fit {
            verdict::add_reasons(&mut page, report);
        }
    }
    page.blank();
    page.paragraph(&headline(diff));
    if diff.framework_changed {
        page.hanging(
            "! ",
            "they have different framework ids: another cluster, or one that was reinitialized",
        );
        for (name, side) in [("in A", &diff.before), ("in B", &diff.after)] {
            page.field(name, side.framework_id.as_deref().unwrap_or("none"));
        }
    }
    add_tasks(&mut page, diff, rows);
    add_jobs(&mut page, diff, rows);
    for kind in ItemKind::ALL {
        add_items(&mut page, diff, kind, rows);
    }
    page.text().to_owned()
}

fn headline(diff: &BackupDiff) -> String {
    let time_apart = match diff.apart_ms {
        None => String::new(),
        Some(0) => ", taken at the same moment".to_owned(),
        Some(ms) if ms < 0 => format!("; B is {} OLDER than A", words::duration(ms.unsigned_abs())),
        Some(ms) => format!("; B is {} newer than A", words::duration(ms.unsigned_abs())),
    };
    if diff.equal {
        format!("They are equal{time_apart}.")
    } else {
        format!("From A to B: {}{time_apart}.", diff.headline())
    }
}

fn add_tasks(page: &mut TextPage, diff: &BackupDiff, rows: usize) {
    let tasks = &diff.tasks;
    if !tasks.has_changes() {
        return;
    }
    add_heading(page, "Tasks");
    for (name, side) in [
        ("+ only in B", &tasks.added),
        ("- only in A", &tasks.removed),
    ] {
        if side.count > 0 {
            let (count, active) = (words::grouped(side.count), words::grouped(side.active));
            page.field(name, &format!("{count}, {active} active"));
        }
    }
    if tasks.status_changed > 0 {
        page.field(
            "~ state",
            &format!("{} in another state", words::grouped(tasks.status_changed)),
        );
        let lines: Vec<Vec<String>> = tasks
            .transitions
            .iter()
            .take(rows)
            .map(|transition| {
                vec![
                    String::new(),
                    words::grouped(transition.count),
                    format!("{} -> {}", transition.from, transition.to),
                ]
            })
            .collect();
        page.table(&[Left, Right, Left], &lines);
        add_hidden_count(page, tasks.transitions.len(), rows, 0);
    }
    if tasks.moved > 0 {
        page.field(
            "~ host",
            &format!("{} on another host or agent", words::grouped(tasks.moved)),
        );
    }
    if tasks.otherwise > 0 {
        let count = words::grouped(tasks.otherwise);
        page.field(
            "~ other",
            &format!(
                "{count} with another job, instance, owner or size, which no scheduler changes"
            ),
        );
    }
    for (lead, side) in [("    + ", &tasks.added), ("    - ", &tasks.removed)] {
        for id in side.ids.iter().take(rows) {
            page.hanging(lead, id);
        }
        add_hidden_count(
            page,
            side.ids.len(),
            rows,
            side.count - side.ids.len() as u64,
        );
    }
}

fn add_jobs(page: &mut TextPage, diff: &BackupDiff, rows: usize) {
    let jobs = &diff.jobs;
    if jobs.list.is_empty() {
        return;
    }
    add_heading(
        page,
        &format!(
            "Jobs by their tasks: {} only in B, {} only in A, {} changed",
            jobs.added, jobs.removed, jobs.changed
        ),
    );
    let mut sorted: Vec<_> = jobs.list.iter().collect();
    sorted.sort_by_key(|job| std::cmp::Reverse(job.added + job.removed + job.changed));
    let mut table = table_with_header(&["", "tasks A", "B", "+", "-", "~", "job"]);
    for job in sorted.iter().take(rows) {
        let sign = match (job.tasks_before, job.tasks_after) {
            (0, _) => "+",
            (_, 0) => "-",
            _ => "~",
        };
        let numbers = [
            job.tasks_before,
            job.tasks_after,
            job.added,
            job.removed,
            job.changed,
        ]
        .map(words::grouped);
        table.push(
            std::iter::once(sign.to_owned())
                .chain(numbers)
                .chain([job.job.clone()])
                .collect(),
        );
    }
    page.table(&[Left, Right, Right, Right, Right, Right, Left], &table);
    add_hidden_count(page, sorted.len(), rows, jobs.more);
}

fn add_items(page: &mut TextPage, diff: &BackupDiff, kind: ItemKind, rows: usize) {
    let title = match kind {
        ItemKind::CronJob => "Cron jobs",
        ItemKind::Quota => "Quotas",
        ItemKind::JobUpdate => "Job updates",
        ItemKind::Host => "Hosts",
        ItemKind::Lock => "Locks",
        ItemKind::MaintenanceRequest => "Maintenance requests",
    };
    let items = diff.items(kind);
    if !items.compared {
        page.blank();
        page.paragraph(&format!(
            "{title}: not compared, because one of the backups has them as SQL"
        ));
        return;
    }
    if items.list.is_empty() {
        return;
    }
    add_heading(
        page,
        &format!(
            "{title}: {} in A, {} in B",
            words::grouped(items.before),
            words::grouped(items.after)
        ),
    );
    for change in items.list.iter().take(rows) {
        let (sign, description) = match (&change.before, &change.after) {
            (None, after) => ("+", after.clone().unwrap_or_default()),
            (Some(before), None) => ("-", before.clone()),
            (Some(before), Some(after)) if before == after => {
                ("~", format!("{after}; other details changed"))
            }
            (Some(before), Some(after)) => ("~", format!("{before} -> {after}")),
        };
        page.hanging(
            &format!("  {sign} "),
            &format!("{}: {description}", change.name),
        );
    }
    add_hidden_count(page, items.list.len(), rows, items.more);
}
