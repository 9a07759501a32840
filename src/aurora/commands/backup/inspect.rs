//! `backup inspect`: prints the contents of a backup.

use std::{cmp::Reverse, collections::BTreeMap};

use super::{
    layout::{
        add_counted_heading, add_heading, add_hidden_count, optional_cell, table_with_header,
    },
    open, verdict,
};
use aurora::{
    backups::{BackupReport, BackupVerdict},
    snapshot::{BackupCounts, JobCount},
};
use driver::{
    exit::Exit,
    output::{prefixed, print, print_json},
    page::{
        ColumnAlign::{Left, Right},
        TextPage,
    },
};
use text::words;

/// Rows of a table to show without `--all`.
const ROWS_SHOWN: usize = 8;

pub(super) fn inspect(file: &str, json: bool, all: bool) -> anyhow::Result<Exit> {
    let report = open::read_report(file);
    if json {
        print_json(&report)?;
    } else {
        verdict::ensure_opened(&report)?;
        print(&render(&report, if all { usize::MAX } else { ROWS_SHOWN }))?;
    }
    Ok(verdict::exit_code(report.verdict))
}

fn render(report: &BackupReport, rows: usize) -> String {
    let mut page = verdict::start_page(report);
    page.blank();
    verdict::add_times(&mut page, report);
    verdict::add_size_and_digest(&mut page, report);
    add_writer(&mut page, report);
    let missing = if report.verdict == BackupVerdict::Unreadable {
        "not read"
    } else {
        "none"
    };
    page.field(
        "framework",
        report.framework_id.as_deref().unwrap_or(missing),
    );
    if let Some(counts) = &report.counted_before_the_damage {
        page.field(
            "readable",
            &format!("{}; the rest is unknown", describe_partial_counts(counts)),
        );
        return page.text().to_owned();
    }
    add_contents(&mut page, report);
    add_ongoing_work(&mut page, report, rows);
    add_statuses(&mut page, report);
    let lists = &report.lists;
    for (key, counts) in [
        ("role", &lists.by_role),
        ("environment", &lists.by_environment),
        ("job", &lists.by_job),
        ("host", &lists.by_host),
    ] {
        add_task_groups(&mut page, key, counts, rows);
    }
    add_cron_jobs(&mut page, report, rows);
    add_quotas(&mut page, report, rows);
    page.text().to_owned()
}

fn add_writer(page: &mut TextPage, report: &BackupReport) {
    let description = match &report.written_by {
        Some(writer) if writer.made_by_restore => {
            "a commit of a staged backup, by an unknown version".to_owned()
        }
        Some(writer) => {
            let version = writer.version.as_deref().unwrap_or("(unknown version)");
            let revision = ["build.git.revision", "git.revision"]
                .iter()
                .find_map(|key| writer.build.get(*key));
            format!("Aurora {version}{}", prefixed(", revision ", revision))
        }
        None if report.verdict == BackupVerdict::Unreadable => "not read".to_owned(),
        None => "unknown, as in versions before 0.10".to_owned(),
    };
    page.field("written by", &description);
}

fn describe_partial_counts(counts: &BackupCounts) -> String {
    let tasks = words::count(counts.tasks, "task");
    format!(
        "{tasks}, {} active, and {}",
        words::grouped(counts.active_tasks),
        words::count(counts.cron_jobs, "cron job")
    )
}

fn add_contents(page: &mut TextPage, report: &BackupReport) {
    let count = &report.counts;
    let jobs = prefixed(" of ", count.jobs.map(|jobs| words::count(jobs, "job")));
    let tasks = words::count(count.tasks.unwrap_or_default(), "task");
    let active = words::grouped(count.active_tasks.unwrap_or_default());
    let parts = [
        (count.cron_jobs, "cron job"),
        (count.quotas, "quota"),
        (count.job_updates, "job update"),
        (count.host_attributes, "host"),
        (count.locks, "lock"),
        (count.maintenance_requests, "maintenance request"),
    ]
    .map(|(number, noun)| match number {
        Some(number) => words::count(number, noun),
        None => format!("{noun}s in SQL, not counted"),
    });
    page.field(
        "contains",
        &format!("{tasks}{jobs}, {active} active; {}", parts.join(", ")),
    );
}

/// Lists updates, drains and locks that a restored scheduler continues.
fn add_ongoing_work(page: &mut TextPage, report: &BackupReport, rows: usize) {
    let lists = &report.lists;
    let mut lines = Vec::new();
    for update in &lists.active_updates {
        let (job, user) = (or_unknown(&update.job), or_unknown(&update.user));
        let next = if update.status.ends_with("_PAUSED") {
            "stays paused"
        } else {
            "continues"
        };
        lines.push(format!(
            "update of {job} {next}: {}, {}, by {user}",
            update.status, update.id
        ));
    }
    for host in &lists.draining_hosts {
        lines.push(format!(
            "host {} is under maintenance: {}",
            host.host, host.mode
        ));
    }
    for request in &lists.maintenance_requests {
        let time = words::duration(request.timeout_secs.unsigned_abs().saturating_mul(1000));
        lines.push(format!(
            "host {} will be drained within {time}",
            request.host
        ));
    }
    for lock in &lists.locks {
        lines.push(format!(
            "{} is locked by {}",
            or_unknown(&lock.job),
            or_unknown(&lock.user)
        ));
    }
    let more = lists.not_listed;
    let more = more.active_updates + more.draining_hosts + more.maintenance_requests + more.locks;
    if lines.is_empty() {
        return;
    }
    add_heading(
        page,
        "Unfinished work, and what Aurora does with it after a restore",
    );
    for line in lines.iter().take(rows) {
        page.hanging("  - ", line);
    }
    add_hidden_count(page, lines.len(), rows, more);
}

fn or_unknown(text: &str) -> &str {
    if text.is_empty() { "?" } else { text }
}

fn add_statuses(page: &mut TextPage, report: &BackupReport) {
    if report.lists.by_status.is_empty() {
        return;
    }
    add_heading(page, "Tasks by state");
    let mut states: Vec<_> = report.lists.by_status.iter().collect();
    states.sort_by_key(|(_, count)| Reverse(*count));
    let counts: Vec<String> = states
        .iter()
        .map(|(name, count)| format!("{} {name}", words::grouped(**count)))
        .collect();
    page.hanging("  ", &counts.join(", "));
}

fn add_task_groups(
    page: &mut TextPage,
    key: &str,
    counts: &BTreeMap<String, JobCount>,
    rows: usize,
) {
    if counts.is_empty() {
        return;
    }
    let mut sorted: Vec<_> = counts.iter().collect();
    sorted.sort_by_key(|(_, count)| Reverse((count.active, count.total)));
    let mut table = table_with_header(&["active", "all", ""]);
    for (name, count) in sorted.iter().take(rows) {
        let name = if name.is_empty() {
            "(not said)"
        } else {
            name.as_str()
        };
        table.push(vec![
            words::grouped(count.active),
            words::grouped(count.total),
            name.to_owned(),
        ]);
    }
    add_counted_heading(page, &format!("Tasks by {key}"), counts.len() as u64);
    page.table(&[Right, Right, Left], &table);
    add_hidden_count(page, sorted.len(), rows, 0);
}

fn add_cron_jobs(page: &mut TextPage, report: &BackupReport, rows: usize) {
    let BackupReport { lists, counts, .. } = report;
    if lists.cron_jobs.is_empty() {
        return;
    }
    add_counted_heading(page, "Cron jobs", counts.cron_jobs.unwrap_or_default());
    let table: Vec<_> = lists
        .cron_jobs
        .iter()
        .take(rows)
        .map(|cron| {
            vec![
                cron.schedule.clone(),
                format!("x{}", cron.instances),
                cron.job.clone(),
            ]
        })
        .collect();
    page.table(&[Left, Right, Left], &table);
    add_hidden_count(
        page,
        lists.cron_jobs.len(),
        rows,
        lists.not_listed.cron_jobs,
    );
}

fn add_quotas(page: &mut TextPage, report: &BackupReport, rows: usize) {
    let BackupReport { lists, counts, .. } = report;
    if lists.quotas.is_empty() {
        return;
    }
    let mut table = table_with_header(&["CPU", "RAM MiB", "disk MiB", ""]);
    for quota in lists.quotas.iter().take(rows) {
        let cpus = optional_cell(quota.cpus, |cpus| cpus.to_string());
        let [ram, disk] = [quota.ram_mb, quota.disk_mb]
            .map(|mb| optional_cell(mb, |mb| words::grouped(mb.unsigned_abs())));
        table.push(vec![cpus, ram, disk, quota.role.clone()]);
    }
    add_counted_heading(page, "Quotas", counts.quotas.unwrap_or_default());
    page.table(&[Right, Right, Right, Left], &table);
    add_hidden_count(page, lists.quotas.len(), rows, lists.not_listed.quotas);
}
