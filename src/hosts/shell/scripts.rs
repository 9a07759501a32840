//! The scripts that change a host, and the files that they include.
//!
//! A host has none of these files. It gets one text, with each `. ./FILE` replaced by that file. Comments are left out,
//! because the text has to fit into one argument, and must not match somebody's `pgrep -f`.

macro_rules! included {
    ($($name:literal),* $(,)?) => {
        &[$(($name, include_str!(concat!("scripts/", $name)))),*]
    };
}

const INCLUDED: &[(&str, &str)] = included![
    "exit-codes.sh",
    "files.sh",
    "following.sh",
    "in-use.sh",
    "mount-point.sh",
    "processes.sh",
    "records.sh",
    "renaming.sh",
    "starting.sh",
    "writing.sh",
];

pub(super) const EMPTY_WORD: &str = "''";

/// Returns the script with its arguments, which are quoted already.
pub(super) fn call(script: &str, arguments: &[&str]) -> String {
    format!("set -- {}\n{}", arguments.join(" "), for_host(script))
}

pub(super) fn for_host(script: &str) -> String {
    let mut text = String::new();
    append(script, &mut text, &mut Vec::new());
    text
}

fn append(script: &str, text: &mut String, seen: &mut Vec<&str>) {
    for line in script.lines().map(str::trim_start) {
        let name = line.strip_prefix(". ./");
        match INCLUDED.iter().find(|(known, _)| Some(*known) == name) {
            Some((name, _)) if seen.contains(name) => {}
            Some((name, included)) => {
                seen.push(name);
                append(included, text, seen);
            }
            None if line.is_empty() || line.starts_with('#') => {}
            None => text.extend([line, "\n"]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::for_host;
    use crate::{
        capture::TIMED_OUT_OFFSET,
        host_dir::ASIDE_INFIX,
        shell::{LOST_AND_FOUND, PARENT_WORLD_WRITABLE, syntax},
    };

    fn every_script() -> Vec<String> {
        std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/shell/scripts"))
            .unwrap()
            .map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap())
            .collect()
    }

    #[test]
    fn a_host_gets_each_included_file_once_and_no_comment() {
        for script in every_script() {
            let text = for_host(&script);
            assert!(!text.contains(". ./") && !text.contains("\n#"), "{text}");
            assert!(text.matches("EXIT_CHANGED=").count() <= 1, "{text}");
        }
    }

    #[test]
    fn the_scripts_have_the_codes_and_names_that_their_readers_expect() {
        let all = every_script().concat();
        let codes = [
            ("OVERWRITTEN", syntax::OVERWRITTEN),
            ("CHANGED", syntax::CHANGED),
            ("IN_USE", syntax::IN_USE),
            ("OTHER_FILE_SYSTEM", syntax::OTHER_FILE_SYSTEM),
            ("ALREADY_EXISTS", syntax::ALREADY_EXISTS),
            ("DIGEST_MISMATCH", syntax::DIGEST_MISMATCH),
            ("ALREADY_STARTED", syntax::ALREADY_STARTED),
            ("EARLIER_ATTEMPT_RUNNING", syntax::EARLIER_ATTEMPT_RUNNING),
        ];
        let others = [
            format!("TIMED_OUT_OFFSET={TIMED_OUT_OFFSET}\n"),
            format!("{LOST_AND_FOUND} | *{ASIDE_INFIX}*)"),
            PARENT_WORLD_WRITABLE.to_owned(),
        ];
        let lines = codes.map(|(name, code)| format!("EXIT_{name}={code}\n"));
        for expected in lines.iter().chain(&others) {
            assert!(all.contains(expected), "{expected}");
        }
    }
}
