//! Exports tables for spreadsheets.
//!
//! Texts come from a cluster's users, so a quote is added before anything that a spreadsheet would treat as a
//! formula. Names that it would convert are only protected on request, because scripts read the same tables.

use std::{borrow::Cow, collections::BTreeMap};

use super::{
    fate::TaskFate,
    groups::{JobGroup, Resources},
    model::RestoreImpact,
};
use crate::brief::job_parts;

const TASK_COLUMNS: &str =
    "id,role,environment,job,instance,fate,in_backup,now,host,owner,owner_of,cpus,ram_mb,disk_mb";
/// The first columns for jobs. A column for each fate follows.
const JOB_COLUMNS: &str = "role,environment,job,owners,owners_of,killed_instances,killed_cpus,killed_ram_mb,killed_disk_mb";

/// The beginnings of the months, which a spreadsheet takes for a date if a number follows.
const MONTHS: [&str; 12] = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
];

/// Converts a text to a cell.
type CellFormat = fn(&str) -> Cow<'_, str>;

/// Type of the rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CsvRows {
    /// Affected tasks.
    Tasks,
    Jobs,
}

impl RestoreImpact {
    /// Returns one row for each affected task or for each job, after a header.
    pub fn to_csv(&self, rows: CsvRows) -> String {
        self.write_csv(rows, csv_cell)
    }

    /// Like [`Self::to_csv`], but a spreadsheet shows names such as `007` and `mar-1` unchanged.
    pub fn to_spreadsheet(&self, rows: CsvRows) -> String {
        self.write_csv(rows, spreadsheet_cell)
    }

    fn write_csv(&self, rows: CsvRows, cell: CellFormat) -> String {
        let mut writer = csv::Writer::from_writer(Vec::new());
        // Writing to memory fails only for rows of unequal length.
        let result = match rows {
            CsvRows::Tasks => self.write_task_rows(&mut writer, cell),
            CsvRows::Jobs => self.write_job_rows(&mut writer, cell),
        };
        let bytes = result
            .ok()
            .and_then(|()| writer.into_inner().ok())
            .unwrap_or_default();
        String::from_utf8(bytes).unwrap_or_default()
    }

    fn write_task_rows(
        &self,
        writer: &mut csv::Writer<Vec<u8>>,
        cell: CellFormat,
    ) -> csv::Result<()> {
        writer.write_record(TASK_COLUMNS.split(','))?;
        let jobs: BTreeMap<&str, &JobGroup> = self
            .by_job
            .iter()
            .map(|job| (job.job.as_str(), job))
            .collect();
        for task in self.tasks.iter() {
            let (role, environment, name) = job_parts(&task.job);
            // The owner of a task that only the master has is unknown, so the owners of its job or role are used.
            let (owner, owner_source) = match jobs.get(&*task.job) {
                _ if !task.owner.is_empty() => (task.owner.to_string(), "task"),
                Some(job) if !job.owners.is_empty() => (job.owners.join(" "), owners_source(job)),
                _ => (String::new(), ""),
            };
            writer.write_record([
                &*cell(&task.id),
                &*cell(role),
                &*cell(environment),
                &*cell(name),
                &number(task.instance),
                task.fate.map_or("", TaskFate::name),
                &*cell(&task.in_backup),
                &*cell(&task.now),
                &*cell(&task.host),
                &*cell(&owner),
                owner_source,
                &number(task.cpus),
                &number(task.ram_mb),
                &number(task.disk_mb),
            ])?;
        }
        Ok(())
    }

    fn write_job_rows(
        &self,
        writer: &mut csv::Writer<Vec<u8>>,
        cell: CellFormat,
    ) -> csv::Result<()> {
        writer.write_record(
            JOB_COLUMNS
                .split(',')
                .chain(TaskFate::ALL.map(TaskFate::name)),
        )?;
        for job in &self.by_job {
            let (role, environment, name) = job_parts(&job.job);
            let owners = job.owners.join(" ");
            let killed = job
                .instances
                .iter()
                .filter(|(fate, _)| fate.is_killed())
                .map(|(_, instances)| instances.0.as_str());
            let killed = killed.collect::<Vec<_>>().join(",");
            let Resources {
                cpus,
                ram_mb,
                disk_mb,
            } = job.killed_resources;
            let mut row = [role, environment, name, &owners]
                .map(|text| cell(text).into_owned())
                .to_vec();
            row.push(owners_source(job).into());
            // A range is not a number for a spreadsheet, and `1-2` could become a date.
            row.push(if killed.is_empty() {
                killed
            } else {
                format!("[{killed}]")
            });
            row.extend([cpus, ram_mb, disk_mb].map(|number| number.to_string()));
            row.extend(TaskFate::ALL.map(|fate| job.counts.get(fate).to_string()));
            writer.write_record(row)?;
        }
        Ok(())
    }
}

fn owners_source(job: &JobGroup) -> &'static str {
    if job.owners_by_role { "role" } else { "job" }
}

fn number(value: Option<impl ToString>) -> String {
    value.map_or_default(|number| number.to_string())
}

/// Makes a text safe for a spreadsheet, which would take some texts for formulas.
pub fn csv_cell(text: &str) -> Cow<'_, str> {
    let text = text::clean::line(text).to_string();
    if text.starts_with(['=', '+', '-', '@']) {
        format!("'{text}").into()
    } else {
        text.into()
    }
}

/// Like [`csv_cell`], but writes a text that could become a number, a date or a truth value as `="TEXT"`.
fn spreadsheet_cell(text: &str) -> Cow<'_, str> {
    let cell = csv_cell(text);
    let lower = cell.to_ascii_lowercase();
    let may_be_date = MONTHS.iter().any(|month| lower.starts_with(month))
        && lower.ends_with(|last: char| last.is_ascii_digit());
    let is_converted = lower.starts_with(|first: char| first.is_ascii_digit() || first == '.')
        || may_be_date
        || matches!(lower.as_str(), "true" | "false");
    if is_converted {
        format!("=\"{}\"", cell.replace('"', "\"\"")).into()
    } else {
        cell
    }
}
