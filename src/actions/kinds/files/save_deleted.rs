//! `files: save_deleted`: saves files that were deleted while a process still has them open.
//!
//! They are lost when that process ends. The whole directory is saved as the process sees it, with existing and
//! deleted files. Nothing is written to the directory itself.

use crate::{prelude::*, program::sh};
use hosts::{DiscardOutput, OutputSink, ProgramEnd, Run, RunResult};

/// Lists the deleted files of `$1` that a process has open: path and name.
const LIST: &str = r#"
LC_ALL=C; export LC_ALL
open=$(ls -l /proc/[0-9]*/fd 2>/dev/null | awk -v dir="$1/" '
  /^\/proc\// { sub(/:$/, ""); process = $0; next }
  (at = index($0, " -> " dir)) && / \(deleted\)$/ {
    name = substr($0, at + 4 + length(dir)); sub(/ \(deleted\)$/, "", name)
    if (name !~ /\//) print process "/" $9, name
  }')
"#;
/// Copies existing and deleted files to `$2`. Prints the name with a slash in front if the file was closed
/// before it was read, which LevelDB does with replaced files. LevelDB does not keep CURRENT open, so it is
/// written with the name of the newest manifest.
const SAVE: &str = r#"
[ -n "$open" ] || exit 0
umask 077
mkdir -p "$2" || exit 1
if [ -d "$1" ]; then cp -pR "$1/." "$2/" || exit 1; fi
printf '%s\n' "$open" | while read -r from name; do
  if cat "$from" >"$2/$name"; then read=yes; else read=no; fi
  case $(ls -l "$from" 2>/dev/null) in
    *"/$name (deleted)") [ "$read" = yes ] || exit 1; printf '%s\n' "$name" ;;
    *) rm -f "$2/$name"; printf '/%s\n' "$name" ;;
  esac
done || exit 1
if [ ! -e "$2/CURRENT" ]; then
  manifest=$(cd "$2" && ls -1 | grep '^MANIFEST-' | tail -n 1)
  [ -z "$manifest" ] || printf '%s\n' "$manifest" >"$2/CURRENT"
fi
"#;

pub async fn save(context: &Context<'_>, path: &str, to: &str) -> ActionResult {
    let ran = run_script(context, &[LIST, SAVE], &[path, to], &context.sink).await?;
    let (closed, names): (Vec<String>, Vec<String>) = stdout_lines(&ran)
        .into_iter()
        .partition(|name| name.starts_with('/'));
    if ran.end != ProgramEnd::Exited(0) {
        let why = clean::lines(&ran.stderr, 3).join("; ");
        return failed(format!("deleted files of {path} could not be saved: {why}"));
    }
    let saved = if names.is_empty() { "none" } else { to };
    let mut summary = match names.len() {
        0 => format!("no running process has deleted files of {path} open: nothing to save"),
        count => format!("saved {count} deleted files that a running process had open to {to}"),
    };
    if names.is_empty() && !is_root(context).await {
        summary += " (without root, processes of other users cannot be checked)";
    }
    if !closed.is_empty() {
        let names = closed
            .iter()
            .map(|name| name.trim_start_matches('/'))
            .joined(", ");
        summary = format!("{summary}; its process closed these before they were read: {names}");
    }
    Ok(Report::passes(summary).with_details(names).with_outputs(
        super::Saved {
            to: saved.to_owned(),
        }
        .into(),
    ))
}

async fn is_root(context: &Context<'_>) -> bool {
    let identity = context.host.identity().await;
    identity.is_ok_and(|identity| identity.user == "root")
}

pub async fn predict(context: &Context<'_>, path: &str) -> PredictResult {
    let ran = run_script(
        context,
        &[LIST, "printf '%s\\n' \"$open\""],
        &[path],
        &DiscardOutput,
    )
    .await?;
    Ok(feasible(match stdout_lines(&ran).len() {
        0 => format!("no running process has deleted files of {path} open: nothing to save"),
        count => {
            format!("would save {count} deleted files of {path} that a running process has open")
        }
    }))
}

async fn run_script(
    context: &Context<'_>,
    program: &[&str],
    args: &[&str],
    output: &dyn OutputSink,
) -> Result<RunResult, ActionError> {
    let argv = sh(&program.concat(), &[&["firstlight"], args].concat());
    let mut run = Run::new(argv, context.time_left());
    run.stdout_limit = 256 * 1024;
    Ok(context.exec(&run, output).await?)
}

fn stdout_lines(ran: &RunResult) -> Vec<String> {
    clean::lines(&ran.stdout, usize::MAX)
        .into_iter()
        .filter(|line| !line.is_empty())
        .collect()
}

#[cfg(test)]
mod tests {
    use std::{fs::File, os::fd::AsRawFd as _, process::Command};

    use super::SAVE;

    /// A process closes a file between the list and the copy, and keeps another.
    #[test]
    fn closed_files_are_reported_and_open_files_are_saved() {
        let dir = tempfile::tempdir().unwrap();
        let (log, to) = (dir.path().join("db"), dir.path().join("saved"));
        std::fs::create_dir(&log).unwrap();
        std::fs::write(log.join("000007.log"), "held").unwrap();
        let held = File::open(log.join("000007.log")).unwrap();
        std::fs::remove_file(log.join("000007.log")).unwrap();
        let fds = format!("/proc/{}/fd", std::process::id());
        let open = format!(
            "{fds}/{} 000007.log\n{fds}/99999 000005.log",
            held.as_raw_fd()
        );
        let ran = Command::new("/bin/sh")
            .args(["-c", SAVE, "sh"])
            .args([&log, &to])
            .env("open", open)
            .output()
            .unwrap();
        assert_eq!(
            (
                ran.status.code(),
                String::from_utf8(ran.stdout).unwrap().as_str()
            ),
            (Some(0), "000007.log\n/000005.log\n")
        );
        assert_eq!(
            std::fs::read_to_string(to.join("000007.log")).unwrap(),
            "held"
        );
        assert!(!to.join("000005.log").exists());
    }
}
