//! Searches the text of a start script, without running it.

use std::{collections::BTreeMap, path::Path};

/// Places that scripts name, and that have nothing of Aurora.
const SKIPPED: [&str; 9] = [
    "/dev/",
    "/proc/",
    "/sys/",
    "/bin/",
    "/sbin/",
    "/var/log/",
    "/lib/lsb/",
    "/etc/init.d/functions",
    "/etc/rc.d/init.d/functions",
];

pub fn without_comments(text: &str) -> String {
    text.split_inclusive('\n')
        .filter(|line| !line.trim_start().starts_with(['#', ';']))
        .collect()
}

/// Describes each line that deletes or initializes the log, also in a branch that would not run now. Each file is its
/// path and its code.
pub fn lines_that_reset(
    files: &[(&str, String)],
    mut variables: BTreeMap<String, String>,
    log_dir: Option<&str>,
) -> Vec<String> {
    // A script comes before the settings that it reads.
    for (_, code) in files.iter().rev() {
        paths_in(code, &mut variables);
    }
    let has_log = |word: &str| {
        let path = expand(word, &variables).unwrap_or_default();
        let path = path.trim_end_matches(['*', '/']);
        !path.is_empty() && log_dir.is_some_and(|log| Path::new(log).starts_with(path))
    };
    let mut found = Vec::new();
    for (path, code) in files {
        let code = code.replace("\\\n", " ").replace(['"', '\''], "");
        for command in code.split(['\n', ';', '&', '|']) {
            let has = |name| {
                command
                    .split([' ', '\t', '/', '='])
                    .any(|word| word == name)
            };
            let deed = if has("mesos-log") && has("initialize") {
                "INITIALIZE"
            } else if (has("rm") || has("-delete")) && command.split_whitespace().any(has_log) {
                "DELETE"
            } else {
                continue;
            };
            found.push(format!(
                "{path} can {deed} THE LOG at a start. Remove this command first: {}",
                command.trim()
            ));
        }
    }
    found
}

/// Returns the absolute paths in a script or a service's file, and remembers its plain variables.
pub fn paths_in(code: &str, variables: &mut BTreeMap<String, String>) -> Vec<String> {
    let mut paths = Vec::new();
    let mut after_redirect = false;
    for word in code
        .replace(['"', '\''], "")
        .split(|char: char| char.is_whitespace() || ";&|()".contains(char))
        .filter(|word| !word.is_empty())
    {
        // Output is no script, and the scheduler's own messages quote `mesos-log initialize`.
        let is_output = after_redirect || Path::new(word).extension() == Some("log".as_ref());
        after_redirect = word.ends_with('>');
        // The value of a flag is data, and may be a file with a password.
        let Some(word) = expand(word, variables).filter(|word| !word.starts_with('-')) else {
            continue;
        };
        let mut parts = word.rsplit('=');
        let value = parts
            .next()
            .unwrap_or_default()
            .trim_start_matches(['-', '@']);
        variables.extend(parts.next().map(|name| (name.to_owned(), value.to_owned())));
        if value.starts_with('/')
            && !is_output
            && !value.contains([':', '*'])
            && !SKIPPED.iter().any(|place| value.starts_with(place))
        {
            paths.push(value.to_owned());
        }
    }
    paths
}

/// Fills in `$NAME`, `${NAME}` and `${NAME:-DEFAULT}`. None if a value is unknown, or the result is too long for a path.
fn expand(word: &str, variables: &BTreeMap<String, String>) -> Option<String> {
    let mut parts = word.split('$');
    let mut expanded = parts.next()?.to_owned();
    for part in parts {
        let (name, rest) = match part.strip_prefix('{') {
            Some(braced) => braced.split_once('}')?,
            None => part.split_at(
                part.find(|char: char| !char.is_ascii_alphanumeric() && char != '_')
                    .unwrap_or(part.len()),
            ),
        };
        let (name, default) = name
            .split_once(":-")
            .map_or((name, None), |(name, default)| (name, Some(default)));
        expanded.extend([variables.get(name).map(String::as_str).or(default)?, rest]);
    }
    (expanded.len() < 4096).then_some(expanded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_that_reset_the_log_get_a_warning() {
        for (code, count) in [
            (
                "[ -d /srv/db ] || /usr/bin/mesos-log initialize --path=/srv/db",
                1,
            ),
            ("top=/srv\nrm -rf \"$top\"/db/*", 1),
            ("ExecStartPre=-/bin/rm -r /srv", 1),
            (
                "rm -f /srv/db/LOCK /srv/d $UNSET; mkdir -p /srv/db\n# rm -r /srv/db",
                0,
            ),
        ] {
            let file = ("/run", without_comments(code));
            assert_eq!(
                lines_that_reset(&[file], BTreeMap::new(), Some("/srv/db")).len(),
                count,
                "{code}"
            );
        }
    }

    #[test]
    fn paths_are_found_through_plain_variables() {
        for (code, expected) in [
            ("ExecStart=-/bin/bash /opt/run.sh", "/opt/run.sh"),
            (
                "name=aurora\n[ -e x ] && . \"/etc/sysconfig/$name\"",
                "/etc/sysconfig/aurora",
            ),
            (
                "Environment=TOP=/opt\nExecStart=${TOP}/run",
                "/opt /opt/run",
            ),
            (". ${CONF:-/etc/a}/flags; . $UNSET/flags", "/etc/a/flags"),
            ("run -shiro_ini_path=/etc/users < /dev/zero", ""),
            (
                "/opt/run >>  /srv/out 2>&1\n/opt/next",
                "/opt/run /opt/next",
            ),
            ("OUT=/srv/scheduler.log; /opt/run > $OUT", "/opt/run"),
            ("render > /srv/run; sh /srv/run", "/srv/run"),
        ] {
            assert_eq!(paths_in(code, &mut BTreeMap::new()).join(" "), expected);
        }
    }
}
