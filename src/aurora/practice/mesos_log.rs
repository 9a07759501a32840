//! Imitates `mesos-log` of Mesos: `initialize` and `read`, with its messages and exit codes.

use std::{fmt::Write as _, path::Path};

use logs::replog::{ActionKind, LogAction};

use super::replica_store::{ReplicaStore, StoreError, initialize};

/// The line between actions.
const SEPARATOR: &str = "----------------------------------------------";

/// The output and exit code of the tool.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MesosLogOutput {
    pub stdout: String,
    pub stderr: String,
    pub code: i32,
}

fn parse_position(text: Option<&str>, default: u64) -> Result<u64, String> {
    text.map_or(Ok(default), |text| {
        text.parse()
            .map_err(|_| format!("Failed to load value '{text}'"))
    })
}

/// Runs the tool.
pub fn run(args: &[String]) -> MesosLogOutput {
    match perform(args) {
        Ok(out) => MesosLogOutput {
            stdout: out,
            ..MesosLogOutput::default()
        },
        Err(why) => MesosLogOutput {
            stdout: String::new(),
            stderr: why + "\n",
            code: 1,
        },
    }
}

/// Returns the output, or the error message.
fn perform(args: &[String]) -> Result<String, String> {
    let (command, flags) = args
        .split_first()
        .ok_or("Usage: mesos-log <command> [OPTIONS]\n\nAvailable commands: initialize, read")?;
    if !matches!(command.as_str(), "initialize" | "read") {
        return Err(format!("Cannot find command '{command}'"));
    }
    let [path, from, to] = ["--path=", "--from=", "--to="]
        .map(|name| flags.iter().find_map(|flag| flag.strip_prefix(name)));
    let path = Path::new(path.ok_or("Missing required option --path")?);
    if command == "read" {
        return read(path, from, to);
    }
    initialize(path).map_err(describe_error)?;
    Ok(String::new())
}

fn describe_error(error: StoreError) -> String {
    match error {
        StoreError::Recover(_) => format!("EXIT with status 1: {error}"),
        other => other.to_string(),
    }
}

fn read(path: &Path, from: Option<&str>, to: Option<&str>) -> Result<String, String> {
    let (store, restored) = ReplicaStore::open(path).map_err(describe_error)?;
    let (from, to) = (
        parse_position(from, restored.begin)?,
        parse_position(to, restored.end)?,
    );
    if to < from {
        return Err("Bad read range (to < from)".to_owned());
    }
    if from < restored.begin {
        return Err("Bad read range (truncated position)".to_owned());
    }
    if to > restored.end {
        return Err("Bad read range (past end of log)".to_owned());
    }
    Ok(store
        .read(from..=to)
        .iter()
        .map(|(action, bytes)| format!("{SEPARATOR}\n{}", format_action(action, bytes)))
        .collect())
}

/// Formats an action in Protobuf's text format.
fn format_action(action: &LogAction, bytes: &[u8]) -> String {
    let mut out = format!(
        "position: {}\npromised: {}\n",
        action.position, action.promised
    );
    if let Some(performed) = action.performed {
        let _ = writeln!(out, "performed: {performed}");
    }
    if let Some(learned) = action.learned {
        let _ = writeln!(out, "learned: {learned}");
    }
    match action.kind {
        Some(ActionKind::Nop { tombstone: false }) => out.push_str("type: NOP\nnop {\n}\n"),
        Some(ActionKind::Nop { tombstone: true }) => {
            out.push_str("type: NOP\nnop {\n  tombstone: true\n}\n");
        }
        Some(ActionKind::Append { .. }) => {
            let _ = writeln!(
                out,
                "type: APPEND\nappend {{\n  bytes: \"{}\"\n}}",
                escaped(bytes)
            );
        }
        Some(ActionKind::Truncate { to }) => {
            let _ = writeln!(out, "type: TRUNCATE\ntruncate {{\n  to: {to}\n}}");
        }
        None => {}
    }
    out
}

fn escaped(bytes: &[u8]) -> String {
    let mut out = String::new();
    for byte in bytes {
        let _ = match byte {
            b'\n' | b'\r' | b'\t' | b' '..=b'~' => write!(out, "{}", byte.escape_ascii()),
            _ => write!(out, "\\{byte:03o}"),
        };
    }
    out
}
