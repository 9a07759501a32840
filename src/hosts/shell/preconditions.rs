//! The part of a script that tests the conditions of a change right before it.

use std::fmt::Write as _;

use super::syntax::{PRECONDITION_FAILED, SCRIPT_MARKER, quote_argument, quote_path};
use crate::{Precondition, Result, processes::is_java_class, ssh};

/// `nobody TEXT WORD CLASS` fails if a process has the text in its command line, twice in a row, because the
/// first match may be somebody else's search for the same text. WORD is a part of the text without spaces, to
/// preselect the processes. Our own scripts match too and are excluded later. The preselection therefore always finds
/// something unless grep does not work, and then all processes are examined. That is also the case if grep
/// stops at a NUL, like that of busybox: it would only find the script.
const NO_PROCESS_TEST: &str = r#"nobody() { none "$@" || { sleep 1; none "$@"; }; }
none() { [ -r /proc/1/stat ] || exit 92
o=; ! printf 'a\000b' | grep -qF b || o=$(LC_ALL=C grep -lsF -e "$2" -e MARK -e READ_BACK /proc/[0-9]*/cmdline)
[ -n "$o" ] || o=$(printf '%s\n' /proc/[0-9]*/cmdline)
for c in $o; do a=$(tr '\000' ' ' 2> /dev/null < "$c") || continue; case $a in *MARK* | *READ_BACK*) ;; *"$1"*) return 1;; esac; done
IFS= read -r o < /proc/sys/kernel/osrelease; case $o in [123].* | 4.[01][.-]*) ;; *) return 0;; esac
for c in /proc/[0-9]*/cmdline; do a=$(tr '\000' ' ' 2> /dev/null < "$c") || continue; case $a in *MARK* | *READ_BACK*) continue;; esac
if cut_off "$c" "$3" 2> /dev/null; then echo "the kernel shows only the beginning of the command line in $c" >&2; return 1; fi; done; }
"#;
/// `cut_off FILE CLASS` succeeds if a text may be in the missing part of a command line. If CLASS is not empty,
/// the text is the name of a Java class, which can only follow in the command line of Java, and only if no
/// other class is visible.
const TRUNCATION_TEST: &str = r#"cut_off() { [ "$(wc -c < "$1")" -eq 4096 ] || return 1; [ -n "$2" ] || return 0; tr '\000' '\n' < "$1" | {
IFS= read -r a; case ${a##*/} in *java* | jsvc) ;; *) exit 1;; esac
while IFS= read -r a; do case $a in -cp | -classpath | --class-path | -p | --module-path | --add-modules) IFS= read -r a;; -*) ;; *.*) exit 1;; *) exit 0;; esac
done; exit 0; }; }
"#;
/// `ended FILE` fails if a process in the pid file runs, or if it names none. The ids end at the first line that is no
/// number. A zombie has ended.
const PID_FILE_TEST: &str = r#"ended() { [ -e "$1" ] || return 0; [ -r /proc/1/stat ] || exit 92; tr -d '\r' < "$1" | ( n=1
while read -r o || [ -n "$o" ]; do case $o in '') continue;; *[!0-9]*) break;; esac; n=0
a=; [ ! -d "/proc/$o" ] || IFS= read -r a 2> /dev/null < "/proc/$o/stat"; case ${a##*) } in '' | Z* | X*) ;; *) exit 1;; esac; done; exit $n ); }
"#;

/// Returns the script. At the first condition that is no longer met, it exits with [`PRECONDITION_FAILED`] and prints
/// the reason to standard error.
pub(super) fn script(conditions: &[Precondition]) -> Result<String> {
    let mut script = String::new();
    if conditions
        .iter()
        .any(|condition| matches!(condition, Precondition::NoProcessWith(_)))
    {
        script.push_str(TRUNCATION_TEST);
        script.push_str(
            &NO_PROCESS_TEST
                .replace("MARK", SCRIPT_MARKER)
                .replace("READ_BACK", &quote_argument(ssh::DECODE_AND_RUN)?),
        );
    }
    if conditions
        .iter()
        .any(|condition| matches!(condition, Precondition::ProcessEnded(_)))
    {
        script.push_str(PID_FILE_TEST);
    }
    for condition in conditions {
        let so = match condition {
            Precondition::NoProcessWith(text) => {
                let longest = text
                    .split(' ')
                    .max_by_key(|part| part.len())
                    .unwrap_or_default();
                let class = if is_java_class(text) { "class" } else { "''" };
                format!(
                    "nobody {} {} {class}",
                    quote_argument(text)?,
                    quote_argument(longest)?
                )
            }
            Precondition::ProcessEnded(path) => format!("ended {}", quote_path(path)?),
            Precondition::HasDigest(path, sha256) => {
                let (path, sha256) = (quote_path(path)?, quote_path(&sha256.to_ascii_lowercase())?);
                format!("tool sha256sum; o=$(sha256sum < {path}) && [ \"${{o%% *}}\" = {sha256} ]")
            }
            Precondition::Exists(path) => {
                format!("[ -e {p} ] || [ -L {p} ]", p = quote_path(path)?)
            }
            Precondition::Absent(path) => {
                format!("[ ! -e {p} ] && [ ! -L {p} ]", p = quote_path(path)?)
            }
        };
        let why = quote_argument(&condition.to_string())?;
        let _ = writeln!(
            script,
            "{{ {so}; }} || {{ printf '%s\\n' {why} >&2; exit {PRECONDITION_FAILED}; }}"
        );
    }
    Ok(script)
}

#[cfg(test)]
mod tests {
    use std::{fs, process::Command};

    use super::TRUNCATION_TEST;
    use crate::processes::{parse_process, split_args};

    /// The script and `ProcessInfo` agree on the truncated command lines of an old kernel.
    #[test]
    fn script_and_parser_agree_on_truncated_command_lines() {
        let dir = tempfile::TempDir::new().unwrap();
        let file = dir.path().join("cmdline");
        let service = "org.example.service.app.ServiceMain";
        let line = |program: &str, class: &str, jars: usize| {
            format!(
                "{program}\0-Xmx4g\0-cp\0{}\0{class}\0-x=1\0{}",
                "j".repeat(jars),
                "-y=2\0".repeat(900)
            )
        };
        for (text, line, may_be) in [
            (service, line("/usr/bin/java", service, 4_100), true),
            (service, line("java", "org.example.Other", 100), false),
            (service, line("/usr/bin/python3", "x", 4_100), false),
            ("-cluster_name=west", line("java", service, 100), true),
        ] {
            let shown_bytes = line.as_bytes().get(..4_096).unwrap();
            fs::write(&file, shown_bytes).unwrap();
            let process = parse_process(
                7,
                b"7 (java) S 1 7 7 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 5 0",
                split_args(shown_bytes, 0),
                0,
            );
            assert_eq!(
                process.unwrap().command_line_contains(text).is_none(),
                may_be,
                "{text}"
            );
            let class = if text == service { "class" } else { "" };
            let script = format!("{TRUNCATION_TEST}cut_off \"$1\" \"$2\"");
            let status = Command::new("sh")
                .args(["-c", &script, "sh"])
                .arg(&file)
                .arg(class)
                .status()
                .unwrap();
            assert_eq!(status.success(), may_be, "{text}");
            fs::write(&file, &shown_bytes[..4_000]).unwrap();
            let status = Command::new("sh")
                .args(["-c", &script, "sh"])
                .arg(&file)
                .arg(class)
                .status()
                .unwrap();
            assert!(!status.success(), "{text}");
        }
    }
}
