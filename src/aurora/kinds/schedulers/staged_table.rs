//! Converts the staged tasks to a table for the screen: one row per task, with details.

use actions::prelude::*;
use aurora::{types::ScheduledTask, value::Value as Wire};
use text::table::{self, Column, ColumnKind, Table};

/// Shown under every task: what happens if it is deleted.
const DELETE_WARNING: &str =
    "If you delete it, the restored scheduler does not know it: if its process runs, it is KILLED.";
/// Maximum number of events per task, the newest last.
const EVENTS_MAX: usize = 20;
/// Field number of the constraints in a task's configuration.
const CONSTRAINTS_FIELD: i16 = 20;
/// Maximum number of constraints per task.
const CONSTRAINTS_MAX: usize = 20;

/// Later rows have no events and constraints, which would be most of a large table.
const DETAILED_MAX: usize = 10_000;

pub(crate) fn new() -> Result<Table, String> {
    let columns = vec![
        // Jobs in different environments often have the same name, so the whole key is shown.
        Column::groupable("key", "Job"),
        Column::groupable("role", "Role"),
        Column::groupable("env", "Environment"),
        Column::groupable("job", "Name"),
        Column::with_kind("instance", "Instance", ColumnKind::Number),
        Column::groupable("status", "Status"),
        Column::groupable("host", "Host"),
        Column::with_kind("since", "Since", ColumnKind::Time),
        Column::with_kind("cpus", "CPU", ColumnKind::Number),
        Column::with_kind("ram_mb", "RAM MB", ColumnKind::Number),
    ];
    Table::new("staged tasks", columns).map_err(error_text)
}

pub(crate) fn add(table: &mut Table, task: &ScheduledTask) -> Result<(), String> {
    let [job_key, role, environment, name] = task.job_key().map_or_else(Default::default, |key| {
        [key.to_string(), key.role, key.environment, key.name]
    });
    let (cpus, ram, _) = resources(task);
    let cells = [
        job_key,
        role,
        environment,
        name,
        task.assigned_task.instance_id.to_string(),
        task.status.to_string(),
        task.assigned_task
            .slave_host
            .as_deref()
            .map_or_else(String::new, String::from),
        phrase("", task.last_event_ms(), ""),
        phrase("", cpus, ""),
        phrase("", ram, ""),
    ];
    let key = task.id();
    let details = if table.len() < DETAILED_MAX {
        detail_lines(task)
    } else {
        vec![DELETE_WARNING.to_owned()]
    };
    table.push(key, &cells, details).map_err(error_text)?;
    Ok(())
}

pub(crate) fn encode(table: &Table) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    table::write(table, &mut bytes).map_err(error_text)?;
    Ok(bytes)
}

fn resources(task: &ScheduledTask) -> (Option<f64>, Option<i64>, Option<i64>) {
    task.assigned_task
        .task
        .as_ref()
        .map_or_default(aurora::types::TaskConfig::resources_flat)
}

/// Formats a constraint as `name = a, b`, `name != a` or `at most n per name`.
fn describe_constraint(item: &Wire) -> Option<String> {
    let fields = item.as_struct()?;
    let (name, rule) = (fields.str(1)?, fields.get_struct(2)?);
    if let Some(limit) = rule.get_struct(2).and_then(|limit| limit.get(1)) {
        return Some(format!(
            "constraint: at most {} per {name}",
            limit.as_i32()?
        ));
    }
    let values = rule.get_struct(1)?;
    let listed = values.get(2).and_then(Wire::as_items).unwrap_or_default();
    let listed: Vec<&str> = listed.iter().filter_map(Wire::as_str).collect();
    let operator = if matches!(values.get(1), Some(Wire::Bool(true))) {
        "!="
    } else {
        "="
    };
    Some(format!(
        "constraint: {name} {operator} {}",
        listed.join(", ")
    ))
}

fn detail_lines(task: &ScheduledTask) -> Vec<String> {
    let mut lines = vec![DELETE_WARNING.to_owned()];
    let config = task.assigned_task.task.as_ref();
    if let Some(owner) = config.and_then(|config| config.contact_email.as_deref()) {
        lines.push(format!("owner: {owner}"));
    }
    let (cpus, ram, disk) = resources(task);
    let amounts = [
        phrase("", cpus, " cores"),
        phrase("", ram, " MB of memory"),
        phrase("", disk, " MB of disk"),
    ];
    let amounts = amounts.iter().filter(|amount| !amount.is_empty());
    lines.push(format!("resources: {}", amounts.joined(", ")));
    let constraints = config
        .and_then(|config| config.other.get(CONSTRAINTS_FIELD)?.as_items())
        .unwrap_or_default();
    lines.extend(
        constraints
            .iter()
            .take(CONSTRAINTS_MAX)
            .filter_map(describe_constraint),
    );
    let events = task.task_events.as_deref().unwrap_or_default();
    let skipped = events.len().saturating_sub(EVENTS_MAX);
    lines.extend(events.iter().skip(skipped).map(|event| {
        let at = jiff::Timestamp::from_millisecond(event.timestamp_ms)
            .map_or_else(|_| "?".to_owned(), |at| at.to_string());
        format!(
            "{at} {} {}",
            event.status,
            event.message.as_deref().unwrap_or_default()
        )
    }));
    lines
}
