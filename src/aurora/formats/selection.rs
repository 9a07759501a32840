//! Selects tasks: by their ids, or by a query.
//!
//! There are two forms: ids, separated by commas or white space; or a query with terms `name=value`, which must all
//! match: `role=www env=prod job=hello status=RUNNING,FINISHED host=h1.example.com instance=0-9`. A value can be a
//! list separated by commas, of which one must match, and can end in `*`. Case only matters in ids and in the names of
//! jobs and roles, as in Aurora. An empty selection is an error, because a deletion would delete all tasks.

use std::{collections::BTreeSet, fmt};

use thiserror::Error;

use super::types::{ScheduleStatus, ScheduledTask};

/// Longest text of a selection, in bytes: 50,000 ids of the usual length.
pub const TEXT_BYTES_MAX: usize = 4 << 20;

/// The reason why a text selects no tasks.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SelectionError {
    /// It is empty.
    #[error(
        "it selects no task: write ids separated by commas, or a query such as role=www env=prod"
    )]
    Empty,
    #[error("it is longer than {TEXT_BYTES_MAX} bytes: use a query")]
    TooLong,
    /// It has both ids and terms.
    #[error("{0:?} is an id next to a query: write either ids or a query")]
    Mixed(String),
    /// There is no term with this name.
    #[error("there is no term {0:?}: use id, role, env, job, name, instance, status or host")]
    NoSuchTerm(String),
    /// A term without a value.
    #[error("{0} has no value")]
    NoValue(String),
    /// A status that no task has.
    #[error("{0:?} is not a status of a task")]
    NoSuchStatus(String),
    /// An instance that is not a number or a range.
    #[error("{0:?} is not an instance or a range as in 0-9")]
    BadInstance(String),
}

/// A selection of tasks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selection {
    /// Tasks with these ids.
    Ids(BTreeSet<String>),
    /// Tasks that match every term.
    Query(Vec<SelectionTerm>),
}

/// A term of a query.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SelectionTerm {
    /// One of these ids.
    Id(Vec<String>),
    /// One of these roles.
    Role(Vec<String>),
    /// One of these environments.
    Environment(Vec<String>),
    /// One of these jobs: `role/environment/name`, or the name alone.
    Job(Vec<String>),
    /// One of these instances, in ranges from first to last.
    Instance(Vec<(i32, i32)>),
    /// One of these states.
    Status(Vec<ScheduleStatus>),
    /// One of these hosts, in lower case.
    Host(Vec<String>),
}

/// Returns whether a value is one of the patterns, or begins like one that ends in `*`.
fn matches_any(patterns: &[String], value: &str) -> bool {
    patterns
        .iter()
        .any(|pattern| match pattern.strip_suffix('*') {
            Some(start) => value.starts_with(start),
            None => value == pattern,
        })
}

impl Selection {
    /// Reads a selection.
    pub fn parse(text: &str) -> Result<Self, SelectionError> {
        if text.len() > TEXT_BYTES_MAX {
            return Err(SelectionError::TooLong);
        }
        let (terms, ids): (Vec<&str>, Vec<&str>) =
            text.split_whitespace().partition(|word| word.contains('='));
        if terms.is_empty() {
            let ids: BTreeSet<String> = ids
                .into_iter()
                .flat_map(|word| word.split(','))
                .filter(|id| !id.is_empty())
                .map(str::to_owned)
                .collect();
            if ids.is_empty() {
                return Err(SelectionError::Empty);
            }
            return Ok(Self::Ids(ids));
        }
        if let Some(id) = ids.first() {
            return Err(SelectionError::Mixed((*id).to_owned()));
        }
        terms
            .into_iter()
            .map(parse_term)
            .collect::<Result<_, _>>()
            .map(Self::Query)
    }

    /// Returns whether the task is selected.
    pub fn matches(&self, task: &ScheduledTask) -> bool {
        match self {
            Self::Ids(ids) => ids.contains(task.id()),
            Self::Query(terms) => !terms.is_empty() && terms.iter().all(|term| term.matches(task)),
        }
    }
}

fn parse_term(word: &str) -> Result<SelectionTerm, SelectionError> {
    let (name, value) = word.split_once('=').unwrap_or((word, ""));
    let values = value.split(',').filter(|item| !item.is_empty());
    let patterns: Vec<String> = values.clone().map(str::to_owned).collect();
    if patterns.is_empty() {
        return Err(SelectionError::NoValue(name.to_owned()));
    }
    Ok(match name {
        "id" => SelectionTerm::Id(patterns),
        "role" => SelectionTerm::Role(patterns),
        "env" | "environment" => SelectionTerm::Environment(patterns),
        "job" | "name" => SelectionTerm::Job(patterns),
        "host" => SelectionTerm::Host(values.map(str::to_ascii_lowercase).collect()),
        "instance" => SelectionTerm::Instance(values.map(parse_range).collect::<Result<_, _>>()?),
        "status" => SelectionTerm::Status(values.map(parse_status).collect::<Result<_, _>>()?),
        other => return Err(SelectionError::NoSuchTerm(other.to_owned())),
    })
}

fn parse_range(value: &str) -> Result<(i32, i32), SelectionError> {
    let (first, last) = value.split_once('-').unwrap_or((value, value));
    match (first.parse(), last.parse()) {
        (Ok(first), Ok(last)) if 0 <= first && first <= last => Ok((first, last)),
        _ => Err(SelectionError::BadInstance(value.to_owned())),
    }
}

fn parse_status(value: &str) -> Result<ScheduleStatus, SelectionError> {
    let mut all = ScheduleStatus::ALL.iter().copied();
    let selected = all.find(|status| status.name().eq_ignore_ascii_case(value));
    selected.ok_or_else(|| SelectionError::NoSuchStatus(value.to_owned()))
}

impl SelectionTerm {
    fn matches(&self, task: &ScheduledTask) -> bool {
        let key = task.job_key();
        match self {
            Self::Id(patterns) => matches_any(patterns, task.id()),
            Self::Role(patterns) => key.is_some_and(|key| matches_any(patterns, &key.role)),
            Self::Environment(patterns) => {
                key.is_some_and(|key| matches_any(patterns, &key.environment))
            }
            Self::Job(patterns) => key.is_some_and(|key| {
                matches_any(patterns, &key.name) || matches_any(patterns, &key.to_string())
            }),
            Self::Instance(ranges) => {
                let instance = task.assigned_task.instance_id;
                ranges
                    .iter()
                    .any(|(first, last)| (*first..=*last).contains(&instance))
            }
            Self::Status(states) => states.contains(&task.status),
            Self::Host(patterns) => {
                let host = task.assigned_task.slave_host.as_deref();
                host.is_some_and(|host| matches_any(patterns, &host.to_ascii_lowercase()))
            }
        }
    }
}

impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ids(ids) => write!(f, "{} ids", ids.len()),
            Self::Query(terms) => write!(f, "a query of {} terms", terms.len()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{AssignedTask, JobKey, TaskConfig};

    fn task(
        id: &str,
        job: (&str, &str, &str),
        instance: i32,
        status: ScheduleStatus,
        host: &str,
    ) -> ScheduledTask {
        ScheduledTask {
            status,
            assigned_task: AssignedTask {
                task_id: id.to_owned(),
                instance_id: instance,
                slave_host: Some(host.to_owned()),
                task: Some(TaskConfig {
                    job: Some(JobKey::new(job.0, job.1, job.2)),
                    ..TaskConfig::default()
                }),
                ..AssignedTask::default()
            },
            ..ScheduledTask::default()
        }
    }

    fn tasks() -> Vec<ScheduledTask> {
        vec![
            task(
                "a",
                ("www", "prod", "hello"),
                0,
                ScheduleStatus::Running,
                "h1.example",
            ),
            task(
                "b",
                ("www", "prod", "hello"),
                7,
                ScheduleStatus::Pending,
                "h2.example",
            ),
            task(
                "c",
                ("www", "test", "batch"),
                1,
                ScheduleStatus::Running,
                "h1.example",
            ),
            task(
                "d",
                ("db", "prod", "hello"),
                3,
                ScheduleStatus::Finished,
                "h3.example",
            ),
        ]
    }

    #[test]
    fn ids_and_queries_select_matching_tasks() {
        let cases = [
            ("a", "a"),
            ("a,c d", "acd"),
            ("role=www", "abc"),
            ("role=www env=prod", "ab"),
            ("job=hello", "abd"),
            ("job=www/prod/hello", "ab"),
            ("job=www/*", "abc"),
            ("status=running", "ac"),
            ("status=PENDING,FINISHED", "bd"),
            ("host=H1.*", "ac"),
            ("instance=0-3", "acd"),
            ("instance=7 role=www", "b"),
            ("id=a,b env=prod", "ab"),
            ("role=nobody", ""),
        ];
        for (text, expected) in cases {
            let selection = Selection::parse(text).unwrap();
            let selected: String = tasks()
                .iter()
                .filter(|task| selection.matches(task))
                .map(|task| task.id().to_owned())
                .collect();
            assert_eq!(selected, expected, "{text}");
        }
    }

    #[test]
    fn empty_and_invalid_selections_are_errors() {
        use SelectionError as E;
        let cases = [
            ("", E::Empty),
            (" , ,", E::Empty),
            ("role=", E::NoValue("role".to_owned())),
            ("=x", E::NoSuchTerm(String::new())),
            ("rolle=www", E::NoSuchTerm("rolle".to_owned())),
            ("a role=www", E::Mixed("a".to_owned())),
            ("status=UP", E::NoSuchStatus("UP".to_owned())),
            ("instance=9-0", E::BadInstance("9-0".to_owned())),
            ("instance=-1", E::BadInstance("-1".to_owned())),
        ];
        for (text, expected) in cases {
            assert_eq!(Selection::parse(text), Err(expected), "{text}");
        }
    }
}
