//! Finds out whether the shell's result for a text depends only on that text. The shell is then asked once, and not at
//! each check.
//!
//! This is true for nearly every settings file: it has plain assignments, and a start script reads them and executes
//! the scheduler. Anything else may have another result the next time, so the host is asked each time.

use std::collections::BTreeSet;

use super::tokens::{is_name, split_name};

/// Characters whose effect depends on more than the text, or needs a full parser.
const UNPREDICTABLE_CHARS: &str = "`*?[]~<>|&;()!";

/// Returns whether a shell always gets the same result from these lines, on every host. `settings` is the path and the
/// text of the file that a start script reads.
pub(super) fn is_deterministic(text: &str, settings: Option<(&str, &str)>) -> bool {
    check_lines(text, settings, &mut BTreeSet::new())
}

fn check_lines(text: &str, settings: Option<(&str, &str)>, defined: &mut BTreeSet<String>) -> bool {
    let joined = text.replace("\\\n", " ");
    joined
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .all(|line| {
            if line.contains(|char| UNPREDICTABLE_CHARS.contains(char))
                || !uses_only_defined(line, defined)
            {
                return false;
            }
            let Some(words) = shlex::split(line) else {
                return false;
            };
            match words.split_first() {
                Some((word, rest)) if word == "set" => rest
                    .iter()
                    .all(|option| ["-e", "-a", "+e", "+a"].contains(&&**option)),
                Some((word, rest)) if word == "export" => define_variables(rest, defined),
                Some((word, [path])) if word == "." || word == "source" => {
                    settings.is_some_and(|(settings_path, settings)| {
                        path == settings_path && check_lines(settings, None, defined)
                    })
                }
                Some((word, [_, ..])) if word == "exec" => true,
                _ => {
                    words.iter().all(|word| word.contains('=')) && define_variables(&words, defined)
                }
            }
        })
}

/// Adds the variables in words of the form `NAME` or `NAME=value`. Returns false for any other word.
fn define_variables(words: &[String], defined: &mut BTreeSet<String>) -> bool {
    words.iter().all(|word| {
        let name = word.split('=').next().unwrap_or_default();
        defined.insert(name.to_owned());
        is_name(name)
    })
}

/// Returns whether a line only uses variables that were set before.
fn uses_only_defined(line: &str, defined: &BTreeSet<String>) -> bool {
    line.split('$').skip(1).all(|rest| {
        let braced = rest.strip_prefix('{');
        let (name, after) = split_name(braced.unwrap_or(rest));
        defined.contains(name) && (braced.is_none() || after.starts_with('}'))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_assignments_are_deterministic() {
        let settings =
            "# of [this] host\nHTTP_PORT=\"8081\"\nexport ZK=a:1,b:2\nARGS=\"-x=${ZK} -y='z'\"\n";
        let script =
            "#!/bin/sh\nset -e\n. '/etc/default/s'\nexec java \\\n  -port=\"$HTTP_PORT\" $ARGS\n";
        assert!(is_deterministic(settings, None));
        assert!(is_deterministic(script, Some(("/etc/default/s", settings))));
        assert!(!is_deterministic(
            script,
            Some(("/etc/default/other", settings))
        ));
        for line in [
            "A=$(hostname)",
            "A=`hostname`",
            "A=\"-ip=$HOSTNAME\"",
            "A=b$$",
            "A=$RANDOM",
            "A=${B:-c}",
            "A=b java",
            ". /etc/profile",
            "if true; then A=b; fi",
            "A=/etc/*",
            "A=~/x",
            "A=(b c)",
            "A='b",
            "hostname",
            "A+=b",
        ] {
            assert!(!is_deterministic(line, None), "{line}");
        }
    }
}
