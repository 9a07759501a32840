//! Reads the processes of a machine from `/proc`, without our own scripts.

use std::collections::{BTreeMap, BTreeSet};

use super::syntax::SCRIPT_MARKER;
use crate::{
    ProcessInfo,
    bytes::{parse_number, split_once},
    processes, ssh,
};

/// Prints the boot time, then every `stat` file and every argument list, each with its path in front and a
/// final NUL. If grep cannot do that, the arguments are in one record, separated by `\1`. Processes may end in
/// the meantime, so it is no error if grep misses some, but only if it cannot run.
pub(super) const SCRIPT: &str = r#"[ -r /proc/1/stat ] || exit 92
printf 'boot:%s\0' "$(grep '^btime ' /proc/stat)"
if printf 'x\0' | grep -azsqH x 2> /dev/null; then
printf '%s\0' /proc/[0-9]*/stat /proc/[0-9]*/cmdline | xargs -0 grep -azsH ''
[ $? -le 123 ] || exit 1
else for d in /proc/[0-9]*; do
s=$(cat "$d/stat" 2> /dev/null) || continue
printf '%s/stat:%s\0%s/args:%s\0' "$d" "$s" "$d" "$(tr '\000' '\001' < "$d/cmdline" 2> /dev/null)"
done; fi
exit 0"#;

/// Parses the records, without our scripts, their sessions and the given sessions. `None` if process 1 is
/// missing, because others may be hidden too.
pub(super) fn parse(bytes: &[u8], own_sessions: &BTreeSet<i32>) -> Option<Vec<ProcessInfo>> {
    let mut booted_ms = 0;
    let mut stats: BTreeMap<i32, &[u8]> = BTreeMap::new();
    let mut arguments: BTreeMap<i32, Vec<String>> = BTreeMap::new();
    for record in bytes.split(|byte| *byte == 0) {
        if let Some(text) = record.strip_prefix(b"boot:btime ") {
            booted_ms = parse_number(text).unwrap_or(0) * 1000;
        } else if let Some((pid, file, content)) = split_record(record) {
            match file {
                b"stat" => drop(stats.insert(pid, content)),
                b"cmdline" => {
                    arguments
                        .entry(pid)
                        .or_default()
                        .push(String::from_utf8_lossy(content).into_owned());
                }
                b"args" => drop(arguments.insert(pid, processes::split_args(content, 1))),
                _ => {}
            }
        }
    }
    if !stats.contains_key(&1) {
        return None;
    }
    let mut all: Vec<ProcessInfo> = stats
        .into_iter()
        .filter_map(|(pid, stat)| {
            processes::parse_process(
                pid,
                stat,
                arguments.remove(&pid).unwrap_or_default(),
                booted_ms,
            )
        })
        .collect();
    let scripts: BTreeSet<i32> = all
        .iter()
        .filter(|process| is_script(process))
        .map(|process| process.pid)
        .collect();
    // Each script and each program that it starts leads its own session, so a new one may appear here before we
    // know it. A script that is just starting is still in its parent's session, where a service may run too.
    let script_sessions = all
        .iter()
        .filter(|process| process.session == process.pid)
        .filter(|process| scripts.contains(&process.pid) || scripts.contains(&process.parent))
        .map(|process| process.session);
    let sessions: BTreeSet<i32> = script_sessions
        .chain(own_sessions.iter().copied())
        .collect();
    all.retain(|process| !scripts.contains(&process.pid) && !sessions.contains(&process.session));
    Some(all)
}

/// Returns whether a process runs one of our scripts.
fn is_script(process: &ProcessInfo) -> bool {
    process
        .args
        .iter()
        .any(|argument| argument.contains(SCRIPT_MARKER) || argument.contains(ssh::DECODE_AND_RUN))
}

/// Splits `/proc/PID/FILE:CONTENT`.
fn split_record(record: &[u8]) -> Option<(i32, &[u8], &[u8])> {
    let (pid, rest) = split_once(record.strip_prefix(b"/proc/")?, "/")?;
    let (file, content) = split_once(rest, ":")?;
    Some((parse_number(pid)?, file, content))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_our_own_scripts_and_their_sessions_are_filtered_out() {
        let table = |rows: &[(i32, i32, i32, &str)]| {
            let rows = rows.iter().map(|(pid, parent, session, args)| {
                let stat = format!(
                    "{pid} (x) S {parent} {session} {session} 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 5 0"
                );
                format!(
                    "/proc/{pid}/stat:{stat}\0/proc/{pid}/args:{}\0",
                    args.replace(' ', "\u{1}")
                )
            });
            rows.collect::<String>()
        };
        let text = table(&[
            (1, 0, 1, "init"),
            (10, 1, 10, "java service"),
            (20, 1, 20, "sh -c :firstlight-script"),
            (21, 20, 20, "grep service"),
            // An unknown program, and the command that it runs.
            (22, 20, 22, "sh stop"),
            (23, 22, 22, "sleep 1"),
            // This script has no session of its own yet.
            (30, 10, 10, "ssh a :firstlight-script"),
            (40, 1, 40, "sleep 5"),
            // Started in the foreground by a parent that has exited.
            (50, 1, 50, "java service"),
        ]);
        let processes = parse(text.as_bytes(), &BTreeSet::from([40])).unwrap();
        assert_eq!(
            processes
                .iter()
                .map(|process| process.pid)
                .collect::<Vec<_>>(),
            [1, 10, 50]
        );
        assert_eq!(
            parse(
                table(&[(10, 1, 10, "java service")]).as_bytes(),
                &BTreeSet::new()
            ),
            None
        );
    }
}
