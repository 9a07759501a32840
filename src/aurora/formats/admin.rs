//! Builds the command line of Aurora's own `aurora_admin`, and interprets its output.
//!
//! The output has one result line, `Response from scheduler: CODE (message: TEXT)`, with names or tasks below it; or a
//! traceback, whose last line names the error.
//!
//! `aurora_admin` cannot show the name of the cluster that answered, ended tasks of a staged backup, or a task's
//! environment except through its id. It repeats a call after the answer "not now", for up to ten minutes. It asks for
//! the staged tasks as long while the port is closed. It repeats no change whose connection broke.

use super::types::{
    AssignedTask, JobKey, Response, ResponseCode, ScheduleStatus, ScheduledTask, TaskConfig,
};
use crate::mesos::state::job_in_task_id;
use thiserror::Error;

/// The name of the scheduler in the `clusters.json` that Firstlight writes. The user's own file must not have it,
/// because the later file counts.
pub const CLUSTER: &str = "firstlight-direct";
/// The program, unless the inventory names another.
pub const PROGRAM: &str = "aurora_admin";
/// The longest list of ids in one command. One argument of a process can have 128 KiB.
pub const IDS_BYTES_MAX: usize = 100_000;
/// Length of the random part of a task's id.
const UUID_LEN: usize = 36;
/// The start of the result line.
const RESULT_PREFIX: &str = "Response from scheduler: ";
/// Longest text that an error quotes.
const QUOTED_MAX: usize = 600;

/// A subcommand of `aurora_admin`, with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminCall {
    /// Names in the backup directory.
    ListBackups,
    /// Stages a backup.
    Stage(String),
    /// Lists the active tasks of the staged backup.
    PrintTasks,
    /// Removes tasks from the staged backup.
    DeleteTasks(Vec<String>),
    Commit,
    /// Discards the staged backup.
    Unload,
    /// Writes a backup.
    BackupNow,
    /// Writes a snapshot into the log.
    Snapshot,
}

impl AdminCall {
    /// The subcommand.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::ListBackups => "scheduler_list_backups",
            Self::Stage(_) => "scheduler_stage_recovery",
            Self::PrintTasks => "scheduler_print_recovery_tasks",
            Self::DeleteTasks(_) => "scheduler_delete_recovery_tasks",
            Self::Commit => "scheduler_commit_recovery",
            Self::Unload => "scheduler_unload_recovery",
            Self::BackupNow => "scheduler_backup_now",
            Self::Snapshot => "scheduler_snapshot",
        }
    }

    /// Returns the whole command. The option that keeps a call at one scheduler comes before the cluster, and exists
    /// since 0.12.
    pub fn argv(&self, program: &[String], bypass: bool) -> Vec<String> {
        let mut argv = if program.is_empty() {
            vec![PROGRAM.to_owned()]
        } else {
            program.to_vec()
        };
        argv.push(self.name().to_owned());
        if bypass {
            argv.push("--bypass-leader-redirect".to_owned());
        }
        argv.push(CLUSTER.to_owned());
        match self {
            Self::Stage(name) => argv.push(name.clone()),
            Self::DeleteTasks(ids) => argv.push(ids.join(",")),
            _ => {}
        }
        argv
    }
}

/// Returns a `clusters.json` in which [`CLUSTER`] is the scheduler at this address.
pub fn clusters_json(uri: &str, auth_mechanism: Option<&str>) -> String {
    let mechanism = auth_mechanism.unwrap_or(super::clusters::UNAUTHENTICATED);
    serde_json::json!([{ "name": CLUSTER, "scheduler_uri": uri, "auth_mechanism": mechanism }])
        .to_string()
}

/// The exit code and output of a command.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AdminOutput {
    /// Exit code; none if it was ended.
    pub exit_code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

/// The parsed output of a command.
#[derive(Clone, Debug, PartialEq)]
pub struct AdminReply {
    /// Its result line.
    pub response: Response,
    /// Names below it.
    pub names: Vec<String>,
    /// Tasks below it.
    pub tasks: Vec<ScheduledTask>,
}

/// Why a command has no result.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum AdminError {
    /// It did not reach a scheduler.
    #[error("aurora_admin could not reach the scheduler: {0}")]
    NotReached(String),
    /// The credentials were refused.
    #[error("the scheduler refused aurora_admin access: {0}")]
    NotAllowed(String),
    /// The scheduler, or something before it, answered with another status.
    #[error("the scheduler answered aurora_admin with status {status}: {text}")]
    Status {
        status: u16,
        /// The line with the status.
        text: String,
    },
    /// It could not be run, or does not know the subcommand.
    #[error("aurora_admin cannot be used: {0}")]
    NotRun(String),
    /// It was killed, or its output is unknown.
    #[error("aurora_admin returned no result: {0}")]
    NoResult(String),
}

/// Interprets the output of a command.
pub fn parse_output(call: &AdminCall, output: &AdminOutput) -> Result<AdminReply, AdminError> {
    let Some(code) = output.exit_code else {
        return Err(AdminError::NoResult(
            "it was stopped before it answered".to_owned(),
        ));
    };
    let lines: Vec<&str> = output.stdout.lines().chain(output.stderr.lines()).collect();
    let Some((index, response)) = parse_result_line(&lines) else {
        return Err(classify_failure(code, &lines));
    };
    // The exit code is 1 unless the result is OK. Any other combination does not come from `aurora_admin`.
    if (response.code == ResponseCode::Ok) != (code == 0) {
        return Err(AdminError::NoResult(format!(
            "it reports {}, but its exit code is {code}",
            response.code
        )));
    }
    let mut reply = AdminReply {
        response,
        names: Vec::new(),
        tasks: Vec::new(),
    };
    match call {
        // A refusal has no list below it.
        _ if code != 0 => {}
        AdminCall::ListBackups => reply.names = parse_backup_names(&output.stdout)?,
        AdminCall::PrintTasks => {
            reply.tasks = parse_tasks(lines.get(index + 1..).unwrap_or_default())?;
        }
        _ => {}
    }
    Ok(reply)
}

/// Parses the result, and returns it with the index of its last line.
fn parse_result_line(lines: &[&str]) -> Option<(usize, Response)> {
    let (index, rest) = lines
        .iter()
        .enumerate()
        .find_map(|(index, line)| Some((index, line.split_once(RESULT_PREFIX)?.1)))?;
    let (code, text) = rest.split_once(" (message: ")?;
    let code = response_code(code)?;
    let mut text = text.to_owned();
    let mut last = index;
    // A text may have several lines.
    while !text.ends_with(')') {
        last += 1;
        text.push('\n');
        text.push_str(lines.get(last)?);
    }
    text.pop();
    let mut response = Response {
        code,
        ..Response::default()
    };
    if !text.is_empty() {
        response = response.with_detail(&text);
    }
    Some((last, response))
}

fn response_code(name: &str) -> Option<ResponseCode> {
    if name == "JOB_UPDATING_ERROR" {
        return Some(ResponseCode::LockError);
    }
    ResponseCode::ALL
        .iter()
        .copied()
        .find(|code| code.name() == name)
}

/// Parses `<n> available backups:` and that many names.
fn parse_backup_names(stdout: &str) -> Result<Vec<String>, AdminError> {
    let mut lines = stdout
        .lines()
        .skip_while(|line| !line.trim_end().ends_with("available backups:"));
    let count = lines
        .next()
        .and_then(|line| line.split_whitespace().next()?.parse::<usize>().ok());
    let count = count.ok_or_else(|| bad_list("their number is missing"))?;
    let names: Vec<String> = lines
        .map(str::to_owned)
        .filter(|line| !line.is_empty())
        .collect();
    if names.len() == count {
        Ok(names)
    } else {
        Err(bad_list(&format!(
            "the output announces {count} names, but has {}",
            names.len()
        )))
    }
}

fn bad_list(why: &str) -> AdminError {
    AdminError::NoResult(format!("its list of backups cannot be read: {why}"))
}

fn parse_tasks(lines: &[&str]) -> Result<Vec<ScheduledTask>, AdminError> {
    let mut rows = lines
        .iter()
        .map(|line| line.split_once("INFO] ").map_or(*line, |(_, rest)| rest))
        .skip_while(|line| *line != "Role\tJob\tShard\tStatus\tTask ID");
    if rows.next().is_none() {
        return Err(AdminError::NoResult(
            "its list of tasks has no heading".to_owned(),
        ));
    }
    rows.filter(|row| !row.trim().is_empty())
        .map(|row| {
            parse_task(row)
                .ok_or_else(|| AdminError::NoResult(format!("{:?} is not a task", excerpt(row))))
        })
        .collect()
}

fn parse_task(row: &str) -> Option<ScheduledTask> {
    let cells: Vec<&str> = row.split('\t').collect();
    let [role, job, shard, status, id] = cells.as_slice() else {
        return None;
    };
    let status = ScheduleStatus::ALL
        .iter()
        .copied()
        .find(|known| known.name() == *status)?;
    let instance_id = shard.parse().ok()?;
    let key = environment_of(id, role, job, instance_id)
        .map(|environment| JobKey::new(role, environment, job));
    let task = TaskConfig {
        job: key,
        ..TaskConfig::default()
    };
    let assigned_task = AssignedTask {
        task_id: (*id).to_owned(),
        task: Some(task),
        instance_id,
        ..AssignedTask::default()
    };
    Some(ScheduledTask {
        assigned_task,
        status,
        ..ScheduledTask::default()
    })
}

/// A task's id is `role-environment-job-instance-uuid`.
fn environment_of<'a>(id: &'a str, role: &str, job: &str, instance: i32) -> Option<&'a str> {
    let uuid_start = id.len().checked_sub(UUID_LEN)?;
    let end = format!("-{}-{instance}-", job_in_task_id(job));
    let head = id.get(..uuid_start)?.strip_suffix(&end)?;
    head.strip_prefix(&job_in_task_id(role))?
        .strip_prefix('-')
        .filter(|environment| !environment.is_empty())
}

/// Interprets the output of a command without a result line.
fn classify_failure(code: i32, lines: &[&str]) -> AdminError {
    let last = lines
        .iter()
        .rfind(|line| !line.trim().is_empty())
        .map_or_else(String::new, |line| excerpt(line));
    if matches!(code, 126 | 127)
        || last_line_with(lines, "Unknown command").is_some()
        || last_line_with(lines, "no such option").is_some()
    {
        return AdminError::NotRun(if last.is_empty() {
            format!("exit code {code}")
        } else {
            last
        });
    }
    if let Some(text) =
        last_line_with(lines, "AuthError:").or_else(|| last_line_with(lines, "401 Client Error"))
    {
        return AdminError::NotAllowed(text);
    }
    let before_sending = [
        "No schedulers detected",
        "Failed to establish a new connection",
        "Could not connect to scheduler",
        "Unknown cluster",
    ];
    if let Some(text) = before_sending
        .iter()
        .find_map(|part| last_line_with(lines, part))
    {
        return AdminError::NotReached(text);
    }
    for line in lines.iter().rev() {
        let words: Vec<&str> = line.split_whitespace().collect();
        let status = words.windows(3).find_map(|window| match window {
            [status, "Server" | "Client", "Error:"] => status.parse::<u16>().ok(),
            _ => None,
        });
        if let Some(status) = status {
            return AdminError::Status {
                status,
                text: excerpt(line),
            };
        }
    }
    AdminError::NoResult(format!("exit code {code}: {last}"))
}

fn last_line_with(lines: &[&str], part: &str) -> Option<String> {
    let line = lines.iter().rfind(|line| line.contains(part))?;
    Some(excerpt(line))
}

fn excerpt(line: &str) -> String {
    let clean = line
        .trim()
        .chars()
        .map(|c| if c.is_control() { ' ' } else { c });
    clean.take(QUOTED_MAX).collect()
}
