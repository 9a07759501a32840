//! Finds the last error in the log of a member.

use serde::Deserialize;

const CHARS_MAX: usize = 200;

/// A line in the format of 3.5, or Docker's record of any line.
#[derive(Default, Deserialize)]
#[serde(default)]
struct JsonLine {
    level: String,
    msg: String,
    error: String,
    log: Option<String>,
}

/// `None` if the member has served since, or was stopped on purpose. Warnings do not count, because they can quote requests.
pub fn last_error(lines: &[&str]) -> Option<String> {
    let since = lines.iter().rev().take_while(|line| {
        !(line.contains("ready to serve client requests")
            || line.contains("received") && line.contains("signal"))
    });
    since
        .copied()
        .find_map(error_of)
        .map(|error| text::truncate(&text::clean::line(error), CHARS_MAX, '…'))
}

fn error_of(line: &str) -> Option<String> {
    // A container runtime puts the time and the stream first.
    let line = line
        .split_once(" stderr F ")
        .map_or(line, |(_, rest)| rest)
        .trim_end();
    match serde_json::from_str(line) {
        Ok(JsonLine {
            log: Some(inner), ..
        }) => error_of(&inner),
        Ok(JsonLine {
            level, msg, error, ..
        }) => {
            let is_error = ["error", "panic", "fatal"].contains(&level.as_str())
                || msg.starts_with("failed to verify flags");
            is_error.then(|| {
                if error.is_empty() {
                    msg
                } else {
                    format!("{msg}: {error}")
                }
            })
        }
        Err(_) => {
            let marked = [" C | ", " E | "]
                .into_iter()
                .find_map(|mark| Some(line.split_once(mark)?.1));
            // Under systemd, 3.4 logs no level.
            let is_bare_error = !line.contains(" | ")
                && [
                    "panic: ",
                    "fatal error: ",
                    "flag provided but",
                    "listen tcp ",
                    "cannot ",
                    "error ",
                ]
                .iter()
                .any(|start| line.starts_with(start));
            marked.or(is_bare_error.then_some(line)).map(str::to_owned)
        }
    }
}
