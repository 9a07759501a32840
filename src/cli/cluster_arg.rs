//! Lets commands take their cluster in both forms: `NAME` and `--cluster NAME`.

use std::ffi::OsString;

/// Returns the command line with the cluster in the form that its command takes, if it has the other one.
pub fn other_form(mut args: Vec<OsString>) -> Option<Vec<OsString>> {
    let is_word = |arg: &OsString| !arg.as_encoded_bytes().starts_with(b"-");
    let command = 1 + args.iter().skip(1).position(is_word)?;
    let option = args.iter().position(|arg| arg == "--cluster");
    match (args.get(command)?.to_str()?, option) {
        ("doctor" | "cluster" | "discover", Some(at)) => drop(args.remove(at)),
        ("start" | "run" | "sessions", None) => {
            let at = command
                + args
                    .iter()
                    .skip(command + 1)
                    .take_while(|arg| is_word(arg))
                    .count();
            let word = args.get(at).filter(|_| at > command)?.to_str()?;
            // A single word may be the runbook, and a pipe can be read only once.
            let is_runbook = at == command + 1
                && args.get(command)? != "sessions"
                && (driver::own_runbooks::find(word).is_some()
                    || word.contains('/') && !std::path::Path::new(word).is_file());
            if is_runbook {
                return None;
            }
            driver::locate::inventory(word).ok()?;
            args.insert(at, "--cluster".into());
        }
        _ => return None,
    }
    Some(args)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cluster_is_a_word_or_an_option() {
        let dir = tempfile::tempdir().unwrap();
        let west = dir.path().join("west.yaml").display().to_string();
        std::fs::write(&west, "format: 1\ncluster: { name: west }\ngroups: { all: { hosts: [{ name: s1, reach: local }] } }\n").unwrap();
        let words = |line: &str| {
            line.split(' ')
                .map(|word| word.replace("WEST", &west).into())
                .collect::<Vec<OsString>>()
        };
        for (given, wanted) in [
            (
                "f doctor --cluster WEST --json",
                Some("f doctor WEST --json"),
            ),
            (
                "f --plain start WEST",
                Some("f --plain start --cluster WEST"),
            ),
            (
                "f start etcd-restore WEST --dry-run",
                Some("f start etcd-restore --cluster WEST --dry-run"),
            ),
            ("f start etcd-restore", None),
            ("f start", None),
        ] {
            assert_eq!(other_form(words(given)), wanted.map(words), "{given}");
        }
    }
}
