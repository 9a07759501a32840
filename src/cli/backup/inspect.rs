//! `backup inspect`: prints the contents of a backup.

use std::{cmp::Reverse, collections::BTreeMap};

use super::{
    layout::{cell, counted_heading, heading, rest, table_of},
    open, verdict,
};
use crate::{
    cli::{
        output::{after, print, print_json},
        page::{
            Page,
            Side::{Left, Right},
        },
    },
    exit::Exit,
};
use ::text::words;
use aurora::backups::{BackupReport, Verdict};
use aurora::snapshot::{BackupCounts, JobCount};

/// Rows of a table to show without `--all`.
const ROWS_SHOWN: usize = 8;

pub(super) fn inspect(file: &str, json: bool, all: bool) -> anyhow::Result<Exit> {
    let report = open::report(file);
    if json {
        print_json(&report)?;
    } else {
        verdict::opened(&report)?;
        print(&text(&report, if all { usize::MAX } else { ROWS_SHOWN }))?;
    }
    Ok(verdict::exit_of(report.verdict))
}

fn text(report: &BackupReport, rows: usize) -> String {
    let mut page = verdict::page(report);
    page.blank();
    verdict::times(&mut page, report);
    verdict::file(&mut page, report);
    writer(&mut page, report);
    let missing = if report.verdict == Verdict::Unreadable {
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
            &format!("{}; the rest is unknown", counted_early(counts)),
        );
        return page.text().to_owned();
    }
    contents(&mut page, report);
    by_itself(&mut page, report, rows);
    statuses(&mut page, report);
    let lists = &report.lists;
    for (key, counts) in [
        ("role", &lists.by_role),
        ("environment", &lists.by_environment),
        ("job", &lists.by_job),
        ("host", &lists.by_host),
    ] {
        groups(&mut page, key, counts, rows);
    }
    cron_jobs(&mut page, report, rows);
    quotas(&mut page, report, rows);
    page.text().to_owned()
}

fn writer(page: &mut Page, report: &BackupReport) {
    let description = match &report.written_by {
        Some(writer) if writer.made_by_restore => {
            "a commit of a staged backup, by an unknown version".to_owned()
        }
        Some(writer) => {
            let version = writer.version.as_deref().unwrap_or("(unknown version)");
            let revision = ["build.git.revision", "git.revision"]
                .iter()
                .find_map(|key| writer.build.get(*key));
            format!("Aurora {version}{}", after(", revision ", revision))
        }
        None if report.verdict == Verdict::Unreadable => "not read".to_owned(),
        None => "unknown, as in versions before 0.10".to_owned(),
    };
    page.field("written by", &description);
}

fn counted_early(counts: &BackupCounts) -> String {
    let tasks = words::count(counts.tasks, "task");
    format!(
        "{tasks}, {} active, and {}",
        words::grouped(counts.active_tasks),
        words::count(counts.cron_jobs, "cron job")
    )
}

fn contents(page: &mut Page, report: &BackupReport) {
    let count = &report.counts;
    let jobs = after(" of ", count.jobs.map(|jobs| words::count(jobs, "job")));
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
fn by_itself(page: &mut Page, report: &BackupReport, rows: usize) {
    let lists = &report.lists;
    let mut lines = Vec::new();
    for update in &lists.active_updates {
        let (job, user) = (or_none(&update.job), or_none(&update.user));
        lines.push(format!(
            "update of {job} continues: {}, {}, by {user}",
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
            or_none(&lock.job),
            or_none(&lock.user)
        ));
    }
    let more = lists.not_listed;
    let more = more.active_updates + more.draining_hosts + more.maintenance_requests + more.locks;
    if lines.is_empty() {
        return;
    }
    heading(
        page,
        "After a restore, Aurora continues these without being asked",
    );
    for line in lines.iter().take(rows) {
        page.words("  - ", line);
    }
    rest(page, lines.len(), rows, more);
}

fn or_none(text: &str) -> &str {
    if text.is_empty() { "?" } else { text }
}

fn statuses(page: &mut Page, report: &BackupReport) {
    if report.lists.by_status.is_empty() {
        return;
    }
    heading(page, "Tasks by state");
    let mut states: Vec<_> = report.lists.by_status.iter().collect();
    states.sort_by_key(|(_, count)| Reverse(*count));
    let counts: Vec<String> = states
        .iter()
        .map(|(name, count)| format!("{} {name}", words::grouped(**count)))
        .collect();
    page.words("  ", &counts.join(", "));
}

fn groups(page: &mut Page, key: &str, counts: &BTreeMap<String, JobCount>, rows: usize) {
    if counts.is_empty() {
        return;
    }
    let mut sorted: Vec<_> = counts.iter().collect();
    sorted.sort_by_key(|(_, count)| Reverse((count.active, count.total)));
    let mut table = table_of(&["active", "all", ""]);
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
    counted_heading(page, &format!("Tasks by {key}"), counts.len() as u64);
    page.table(&[Right, Right, Left], &table);
    rest(page, sorted.len(), rows, 0);
}

fn cron_jobs(page: &mut Page, report: &BackupReport, rows: usize) {
    let BackupReport { lists, counts, .. } = report;
    if lists.cron_jobs.is_empty() {
        return;
    }
    counted_heading(page, "Cron jobs", counts.cron_jobs.unwrap_or_default());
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
    rest(
        page,
        lists.cron_jobs.len(),
        rows,
        lists.not_listed.cron_jobs,
    );
}

fn quotas(page: &mut Page, report: &BackupReport, rows: usize) {
    let BackupReport { lists, counts, .. } = report;
    if lists.quotas.is_empty() {
        return;
    }
    let mut table = table_of(&["CPU", "RAM MiB", "disk MiB", ""]);
    for quota in lists.quotas.iter().take(rows) {
        let cpus = cell(quota.cpus, |cpus| cpus.to_string());
        let [ram, disk] = [quota.ram_mb, quota.disk_mb]
            .map(|mb| cell(mb, |mb| words::grouped(mb.unsigned_abs())));
        table.push(vec![cpus, ram, disk, quota.role.clone()]);
    }
    counted_heading(page, "Quotas", counts.quotas.unwrap_or_default());
    page.table(&[Right, Right, Right, Left], &table);
    rest(page, lists.quotas.len(), rows, lists.not_listed.quotas);
}
