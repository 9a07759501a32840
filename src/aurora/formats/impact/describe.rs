//! Describes the result as text, for a terminal or a chat.

use std::{cmp::Reverse, fmt::Write as _};

use super::{
    fate::TaskFate,
    groups::Resources,
    model::{ImpactVerdict, RestoreImpact},
    outcome::RestoreOutcome,
    reverted::{RevertedChange, RevertedSection},
};
use text::{
    clean,
    words::{capitalized, utc_time},
    wrap_hanging,
};

/// Minimum width of the text.
const WIDTH_MIN: usize = 40;
/// Maximum number of listed jobs per fate; other exports have all.
const JOBS_MAX: usize = 40;
/// Maximum number of listed items per kind.
const ITEMS_MAX: usize = 20;
/// Maximum number of jobs or hosts that a sentence names.
const NAMED_MAX: usize = 3;
/// Maximum number of listed roles and environments.
const GROUPS_MAX: usize = 20;
/// Maximum length of the list of instances of one job, in bytes.
const INSTANCES_MAX: usize = 60;

const UNKNOWN_JOB: &str = "(unknown job)";

const MIB_PER_GIB: f64 = 1024.0;

impl RestoreImpact {
    /// Returns the text with lines of at most `width` columns.
    pub fn to_text(&self, width: usize) -> String {
        let mut text = ImpactWriter::new(width);
        text.head(self);
        for (label, notes) in [
            ("STOP", &self.stops),
            ("UNKNOWN", &self.unknowns),
            ("NOTE", &self.warnings),
        ] {
            for note in notes {
                text.line("  ", &format!("{label}: {}", sentence(&note.message)));
            }
        }
        text.counts(self);
        for fate in TaskFate::ALL.into_iter().filter(|fate| fate.is_listed()) {
            text.jobs(self, fate);
        }
        text.reverted(self);
        text.groups(self);
        text.out
    }

    /// Describes what else may be killed: tasks after the first implicit reconciliation, and tasks of updates and
    /// drains that resume. Each text begins with a space, or is empty.
    pub fn describe_other_kills(&self) -> (String, String) {
        let later = self.counts.get(TaskFate::PendingRuns);
        let were = if later == 1 { "it was" } else { "they were" };
        let later = match (later, self.kills()) {
            (0, _) => String::new(),
            (later, 0) => format!(
                " {} will be KILLED later: {were} PENDING in the backup.",
                counted(later, "task")
            ),
            (later, first) => {
                let all = first + later;
                format!(
                    " {later} more will be KILLED later: {were} PENDING in the backup. Total: {all}."
                )
            }
        };
        (later, self.describe_resumed(false))
    }

    /// Names the updates and drains that go on or are unknown, in sentences after a space. Empty if there are none.
    pub fn describe_resumed(&self, are_updates_paused: bool) -> String {
        let resumed: Vec<String> = [
            ("updating", &self.reverted.updates),
            ("draining", &self.reverted.maintenance),
        ]
        .into_iter()
        .skip(are_updates_paused.into())
        .filter_map(|(verb, section)| Some(format!("{verb} {}", resumed_names(section)?)))
        .collect();
        let mut text = String::new();
        if !resumed.is_empty() {
            let _ = write!(
                text,
                " The restore resumes {}, which may kill more tasks.",
                resumed.join(" and ")
            );
        }
        if let Some(doubt) = self.backup.unknown.doubt() {
            let _ = write!(text, " {} tasks.", capitalized(doubt));
        }
        text
    }

    /// Names the jobs with tasks on unreachable agents, in a sentence. Empty if there are none.
    pub fn describe_unreachable(&self) -> String {
        let jobs: Vec<&str> = self
            .by_job
            .iter()
            .filter(|job| job.counts.get(TaskFate::Unreachable) > 0)
            .map(|job| {
                if job.job.is_empty() {
                    UNKNOWN_JOB
                } else {
                    &job.job
                }
            })
            .collect();
        let Some(jobs) = first_names(&jobs) else {
            return String::new();
        };
        match self.counts.get(TaskFate::Unreachable) {
            1 => format!(
                "1 task is on an unreachable agent, and may be killed when it is back: {jobs}."
            ),
            tasks => format!(
                "{tasks} tasks are on unreachable agents, and may be killed when these are back: {jobs}."
            ),
        }
    }

    /// The words of the release that restores the backup.
    pub fn words(&self) -> crate::releases::ReleaseWords {
        crate::releases::ReleaseWords::of(
            self.site_release
                .as_deref()
                .or(self.version.read_by.as_deref()),
        )
    }

    /// Says when the tasks of [`Self::kills`] are killed.
    pub fn kill_time(&self) -> &'static str {
        match self.counts.sum(TaskFate::is_killed_early) {
            _ if !self.words().reconciles() => "by the GC executor, usually within an hour",
            0 => "at the first implicit reconciliation",
            early if early == self.kills() => "within about a minute of the start",
            _ => "between the start and the first implicit reconciliation",
        }
    }

    /// The same as a time, if the site's flags say after how many milliseconds the first implicit reconciliation comes.
    pub fn kill_time_after(&self, delay_ms: Option<u64>) -> String {
        let early = self.counts.sum(TaskFate::is_killed_early);
        match delay_ms {
            Some(0) => "right after the start".to_owned(),
            Some(ms) if early == 0 => format!("{} after the start", text::words::duration(ms)),
            Some(ms) if early < self.kills() => {
                format!("within {} of the start", text::words::duration(ms))
            }
            _ => self.kill_time().to_owned(),
        }
    }

    /// Returns how many running tasks are killed up to the first implicit reconciliation and later. People confirm the
    /// first number.
    pub fn describe_kills(&self) -> String {
        let when = self.kill_time();
        let kills = match (self.kills(), self.counts.get(TaskFate::PendingRuns)) {
            (0, 0) if self.is_complete() => return "No running task will be killed".to_owned(),
            (0, 0) => return "The number of killed tasks is unknown".to_owned(),
            (first, 0) => format!("{} will be killed {when}", counted(first, "running task")),
            (0, later) => format!(
                "{} will be killed {}",
                counted(later, "running task"),
                if self.words().reconciles() {
                    "after the first implicit reconciliation"
                } else {
                    "later"
                }
            ),
            (first, later) => format!(
                "{} will be killed: {first} {when}, {later} later",
                counted(first + later, "running task")
            ),
        };
        if self.is_complete() {
            kills
        } else {
            format!("At least {kills}")
        }
    }

    /// Returns the result in a few sentences.
    pub fn headline(&self) -> String {
        let jobs = self
            .by_job
            .iter()
            .filter(|job| job.counts.kills() > 0)
            .count();
        let killed = format!(
            "{} of {} will be KILLED {} ({})",
            counted(self.kills(), "task"),
            counted(jobs as u64, "job"),
            self.kill_time(),
            describe_resources(&self.killed_resources)
        );
        let (later, resumed) = self.describe_other_kills();
        let first = match self.verdict {
            ImpactVerdict::MustNotRestore => return "This backup MUST NOT be restored.".to_owned(),
            ImpactVerdict::KillsNone if later.is_empty() => {
                "No running task will be killed.".to_owned()
            }
            ImpactVerdict::KillsNone if !self.words().reconciles() => {
                "No running task will be killed at first.".to_owned()
            }
            ImpactVerdict::KillsNone => {
                "No running task will be killed at the first implicit reconciliation.".to_owned()
            }
            ImpactVerdict::Kills if self.is_complete() => format!("{killed}."),
            _ if self.kills() > 0 => format!("At least {killed}; the rest is unknown."),
            _ => "The number of killed tasks is UNKNOWN.".to_owned(),
        };
        let mut text = format!("{first}{later}{resumed}");
        if self.starts_every_job_again() {
            text.push_str(" No task of the backup is running: every job starts again.");
        }
        if let tasks @ 1.. = self.counts.get(TaskFate::Orphaned) {
            let _ = write!(
                text,
                " If the other framework is this cluster's, {} will be orphaned, and killed when its failover timeout ends.",
                counted(tasks, "task")
            );
        }
        let unreachable = self.describe_unreachable();
        if !unreachable.is_empty() {
            let _ = write!(text, " {unreachable}");
        }
        text
    }
}

impl RestoreOutcome {
    /// Returns the text with lines of at most `width` columns.
    pub fn to_text(&self, width: usize) -> String {
        let mut text = ImpactWriter::new(width);
        for line in self.describe() {
            text.line("", &line);
        }
        for (label, sample) in [
            ("gone", &self.gone_unpredicted),
            ("alive", &self.still_alive),
            ("without successor", &self.not_restarted),
            ("new", &self.new),
        ] {
            for id in sample.ids.iter().take(ITEMS_MAX) {
                text.line("  ", &format!("{label}: {id}"));
            }
            text.more(
                sample
                    .count
                    .saturating_sub(ITEMS_MAX.min(sample.ids.len()) as u64),
                label,
            );
        }
        text.out
    }
}

struct ImpactWriter {
    out: String,
    width: usize,
}

impl ImpactWriter {
    fn new(width: usize) -> Self {
        Self {
            out: String::new(),
            width: width.max(WIDTH_MIN),
        }
    }

    fn head(&mut self, impact: &RestoreImpact) {
        let backup = &impact.backup;
        let backup_time = backup.timestamp_ms.map_or_else(
            || "without a time".to_owned(),
            |ms| format!("of {}", utc_time(ms)),
        );
        let writer = backup
            .build_version
            .as_deref()
            .map_or_default(|writer| format!(" (written by Aurora {writer})"));
        self.line(
            "",
            &format!("Effect of restoring the backup {backup_time}{writer}"),
        );
        self.line("", &impact.headline());
        self.out.push('\n');
        let live = &impact.live;
        let live_time = live
            .at_ms
            .map_or_default(|ms| format!(" at {}", utc_time(ms)));
        let running = match (live.running, impact.counts.get(TaskFate::Unreachable)) {
            (None, _) => "unknown".to_owned(),
            (Some(count), 0) => count.to_string(),
            (Some(count), unreachable) => {
                format!(
                    "{}, and {unreachable} on unreachable agents",
                    count.saturating_sub(unreachable)
                )
            }
        };
        let active = backup.active_tasks;
        let source = match (live.master, live.scheduler) {
            (true, true) => "the Mesos master and a scheduler",
            (true, false) => "the Mesos master",
            (false, true) => "a scheduler, NOT the Mesos master",
            (false, false) => "nobody",
        };
        self.line(
            "",
            &format!("Active tasks in the backup: {active}. Running tasks{live_time}: {running} (source: {source})."),
        );
        self.line("", &sentence(&impact.framework.words));
        if let Some(removal) = &impact.framework.removal {
            self.line("", &sentence(removal));
        }
    }

    fn counts(&mut self, impact: &RestoreImpact) {
        self.title("Tasks");
        for (fate, count) in impact.counts.nonzero() {
            self.line("        ", &format!("{count:>7} {}", fate.describe()));
        }
    }

    fn jobs(&mut self, impact: &RestoreImpact, fate: TaskFate) {
        let count = impact.counts.get(fate);
        if count == 0 {
            return;
        }
        self.title(&format!("{}: {}", fate_title(fate), counted(count, "task")));
        let mut jobs: Vec<_> = impact
            .by_job
            .iter()
            .filter(|job| job.counts.get(fate) > 0)
            .collect();
        jobs.sort_by_key(|job| (Reverse(job.counts.get(fate)), &job.job));
        for job in jobs.iter().take(JOBS_MAX) {
            let name = if job.job.is_empty() {
                UNKNOWN_JOB
            } else {
                &job.job
            };
            let mut line = format!("{name}: {}", job.counts.get(fate));
            if let Some(instances) = job
                .instances
                .get(&fate)
                .filter(|instances| !instances.0.is_empty())
            {
                let _ = write!(line, ", instances {}", truncate_instances(&instances.0));
            }
            if !job.owners.is_empty() {
                let label = if job.owners_by_role {
                    "role's owners"
                } else {
                    "owner"
                };
                let _ = write!(line, " ({label} {})", job.owners.join(", "));
            }
            self.line("  ", &line);
        }
        self.more(jobs.len().saturating_sub(JOBS_MAX) as u64, "jobs");
    }

    fn reverted(&mut self, impact: &RestoreImpact) {
        let reverted = &impact.reverted;
        for (title, section) in [
            ("Jobs", &reverted.jobs),
            ("Cron jobs", &reverted.cron_jobs),
            ("Quotas", &reverted.quotas),
            ("Job updates", &reverted.updates),
            ("Host maintenance", &reverted.maintenance),
            ("Locks", &reverted.locks),
        ] {
            self.section(title, section);
        }
    }

    fn section(&mut self, title: &str, section: &RevertedSection) {
        let Some(in_backup) = section.in_backup else {
            self.title(title);
            self.line("  ", "stored as SQL statements: not counted here");
            return;
        };
        if section.items.is_empty() {
            return;
        }
        let caveat = if section.compared {
            ""
        } else {
            "; the current ones are unknown"
        };
        self.title(&format!("{title} ({in_backup} in the backup{caveat})"));
        for item in section.items.iter().take(ITEMS_MAX) {
            let (label, description) = (change_label(item.change), &item.words);
            self.line("  ", &format!("{label} {}: {description}", item.name));
        }
        self.more(
            section.more + section.items.len().saturating_sub(ITEMS_MAX) as u64,
            "things",
        );
    }

    fn groups(&mut self, impact: &RestoreImpact) {
        for (title, groups) in [
            ("Affected roles", &impact.by_role),
            ("Affected environments", &impact.by_environment),
        ] {
            let mut groups: Vec<_> = groups
                .iter()
                .filter(|group| group.counts.sum(TaskFate::is_listed) > 0)
                .collect();
            if groups.is_empty() {
                continue;
            }
            groups.sort_by_key(|group| (Reverse(group.counts.kills()), &group.name));
            self.title(title);
            for group in groups.iter().take(GROUPS_MAX) {
                let name = if group.name.is_empty() {
                    "(unknown)"
                } else {
                    &group.name
                };
                let counts: Vec<String> = group
                    .counts
                    .nonzero()
                    .filter(|(fate, _)| *fate != TaskFate::History)
                    .map(|(fate, count)| format!("{count} {}", fate.name()))
                    .collect();
                let jobs = counted(group.jobs, "job");
                self.line("  ", &format!("{name}: {jobs}: {}", counts.join(", ")));
            }
            self.more(groups.len().saturating_sub(GROUPS_MAX) as u64, "groups");
        }
    }

    fn title(&mut self, title: &str) {
        self.out.push('\n');
        self.line("", title);
    }

    fn more(&mut self, more: u64, noun: &str) {
        if more > 0 {
            self.line("  ", &format!("and {more} more {noun}"));
        }
    }

    /// Adds a paragraph; all lines but the first are indented by two more columns.
    fn line(&mut self, indent: &str, text: &str) {
        let text = &clean::line(text).to_string();
        // There is a number before the indentation.
        let (first_prefix, other_prefix) = if text.starts_with(' ') || indent.len() > 2 {
            (String::new(), indent.to_owned())
        } else {
            (indent.to_owned(), format!("{indent}  "))
        };
        let padding = text.len() - text.trim_start().len();
        let first_prefix = first_prefix + text.get(..padding).unwrap_or_default();
        for line in wrap_hanging(&first_prefix, &other_prefix, text, self.width) {
            self.out.push_str(&line);
            self.out.push('\n');
        }
    }
}

fn fate_title(fate: TaskFate) -> &'static str {
    match fate {
        TaskFate::Killed => "KILLED, not in the backup",
        TaskFate::EndedInBackup => "KILLED, ended in the backup",
        TaskFate::Killing => "KILLED, KILLING in the backup",
        TaskFate::Replaced => "KILLED and restarted",
        TaskFate::Assigned => "Kept if they report in time, ASSIGNED in the backup",
        TaskFate::Restarted => "Lost and restarted",
        TaskFate::PartitionedGone => "Gone, PARTITIONED in the backup",
        TaskFate::EndedMeanwhile => "Ended while no scheduler was there",
        TaskFate::PendingRuns => "KILLED later, PENDING in the backup",
        TaskFate::Pending => "Will be scheduled, PENDING in the backup",
        TaskFate::Orphaned => "Continue without a scheduler, in another framework",
        TaskFate::Stuck => "In the backup, but nothing happens to them",
        TaskFate::Ending => "Already being killed",
        TaskFate::KillingGone => "Gone, KILLING in the backup",
        TaskFate::Unreachable => "On unreachable agents",
        TaskFate::Unknown => "UNKNOWN",
        TaskFate::Starting | TaskFate::PartitionedBack | TaskFate::Kept => "Kept",
        TaskFate::History => "Over",
    }
}

/// Names the jobs or hosts whose update or drain continues after a restore.
fn resumed_names(section: &RevertedSection) -> Option<String> {
    // The name of an update contains its job and its id; the job is enough here.
    let all: Vec<&str> = section
        .items
        .iter()
        .filter(|item| item.change == RevertedChange::Resumes)
        .filter_map(|item| item.name.split(' ').next())
        .collect();
    first_names(&all)
}

/// Joins the first names, and counts the rest. `None` if there are none.
fn first_names(all: &[&str]) -> Option<String> {
    let (names, more) = all.split_at(all.len().min(NAMED_MAX));
    match more.len() {
        _ if names.is_empty() => None,
        0 => Some(names.join(", ")),
        more => Some(format!("{} and {more} more", names.join(", "))),
    }
}

/// Returns a number with its noun. Unlike `words::count`, it does not group the digits.
fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

fn change_label(change: RevertedChange) -> &'static str {
    match change {
        RevertedChange::Vanishes => "- vanishes:",
        RevertedChange::ComesBack => "+ comes back:",
        RevertedChange::Changes => "~ changes back:",
        RevertedChange::Resumes => "> RESUMES:",
        RevertedChange::Waits => "> waits:",
        RevertedChange::Stays => "= as in the backup:",
        RevertedChange::InBackup => "in the backup:",
    }
}

fn describe_resources(resources: &Resources) -> String {
    format!(
        "{} CPUs, {:.1} GiB RAM, {:.1} GiB disk",
        rounded(resources.cpus),
        resources.ram_mb / MIB_PER_GIB,
        resources.disk_mb / MIB_PER_GIB
    )
}

fn rounded(number: f64) -> f64 {
    (number * 100.0).round() / 100.0
}

fn sentence(text: &str) -> String {
    capitalized(text) + "."
}

fn truncate_instances(text: &str) -> String {
    if text.len() <= INSTANCES_MAX {
        return text.into();
    }
    let cut = text
        .get(..INSTANCES_MAX)
        .and_then(|head| head.rfind(','))
        .unwrap_or(INSTANCES_MAX);
    format!("{},…", text.get(..cut).unwrap_or_default())
}
