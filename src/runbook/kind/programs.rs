//! Finds the programs that a command runs, and whether it may install one.
//!
//! It only reads the text of the runbook. A shell line may handle a missing program, or define functions. None of its
//! programs count then, because a program that is reported as missing stops the procedure.

use super::Command;
use crate::{
    checker::is_made_of,
    shell,
    text::{ShellText, Text},
};

/// Parts of a shell line that may handle a missing program, or that give a word another meaning.
const FALLBACK_MARKERS: [&str; 7] = ["||", "<<", "()", "command -v", "which ", "case ", "type "];
/// Words after which a name may be a function, or a program in another directory.
const REDEFINING: [&str; 5] = [".", "source", "eval", "alias", "PATH="];
/// A strict line can run in bash, while `/bin/sh` looks for its programs.
const BASH_BUILTINS: [&str; 13] = [
    "shopt",
    "declare",
    "typeset",
    "let",
    "mapfile",
    "readarray",
    "pushd",
    "popd",
    "dirs",
    "disown",
    "builtin",
    "select",
    "function",
];
/// Programs that run the program named after them.
const WRAPPERS: [&str; 8] = [
    "sudo", "env", "nice", "timeout", "nohup", "setsid", "time", "chroot",
];
/// Words of commands that install programs of any name.
const INSTALLERS: [&str; 18] = [
    "install",
    "apt",
    "apt-get",
    "yum",
    "dnf",
    "zypper",
    "apk",
    "pacman",
    "rpm",
    "dpkg",
    "pip",
    "pip3",
    "npm",
    "make",
    "puppet",
    "ansible-playbook",
    "chef-client",
    "salt-call",
];

impl Command {
    /// Returns the programs that it runs, by name or absolute path.
    pub fn named_programs(&self) -> Vec<String> {
        let cwd = self
            .cwd
            .as_ref()
            .map(|cwd| cwd.as_str().trim_end_matches('/'))
            .filter(|cwd| cwd.starts_with('/'));
        let programs = match (&self.shell, self.argv.first()) {
            (Some(line), _) => shell_programs(line.as_str()),
            (None, Some(program)) => vec![program.as_str()],
            (None, None) => Vec::new(),
        };
        let programs = programs
            .into_iter()
            .filter(|program| !program.is_empty() && !program.contains("{{"))
            .filter(|program| !(self.is_strict() && BASH_BUILTINS.contains(program)))
            .filter(|program| program.contains('/') || !self.env.contains_key("PATH"));
        programs
            .filter_map(|program| match cwd {
                _ if program.starts_with('/') || !program.contains('/') => Some(program.to_owned()),
                Some(cwd) => Some(format!("{cwd}/{}", program.trim_start_matches("./"))),
                // A path with `~` depends on the user's home directory.
                None => None,
            })
            .collect()
    }

    pub(super) fn may_install(&self, name: &str) -> bool {
        let programs = self.named_programs();
        let wraps = programs
            .first()
            .is_some_and(|program| WRAPPERS.contains(&file_name(program)));
        self.all_texts().flat_map(shell_words).any(|word| {
            let runs = programs
                .iter()
                .any(|program| file_name(program) == file_name(word));
            let fills_bin = word.trim_end_matches('/').ends_with("/bin");
            let writes_it = file_name(word) == name && (!wraps || word.contains("/bin"));
            INSTALLERS.contains(&file_name(word)) || !runs && (fills_bin || writes_it)
        })
    }

    /// Returns the program and its arguments, the shell line, and the values of the variables.
    pub fn all_texts(&self) -> impl Iterator<Item = &str> {
        let argv = self.argv.iter().map(Text::as_str);
        argv.chain(self.shell.iter().map(ShellText::as_str))
            .chain(self.env.values().map(Text::as_str))
    }
}

/// Splits a text at spaces and at the signs of a shell.
pub fn shell_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|char: char| char.is_whitespace() || "'\"=;|&<>(){}".contains(char))
        .filter(|word| !word.is_empty())
}

/// Returns the last part of a path.
pub fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

/// Returns the programs that a shell line certainly needs.
fn shell_programs(line: &str) -> Vec<&str> {
    if FALLBACK_MARKERS.iter().any(|marker| line.contains(marker)) {
        return Vec::new();
    }
    without_redefined(first_words(line))
}

/// Returns the first word of each command in a shell line, if it is written out.
fn first_words(line: &str) -> Vec<&str> {
    let commands = shell::scan(line).commands;
    let mut programs = Vec::new();
    for command in commands.iter().filter(|command| !command.is_substituted) {
        // Assignments come before the command to which they apply.
        let first = command
            .words
            .iter()
            .find(|word| word.assigned_name().is_none());
        let is_written_out = |word: &&str| is_made_of(word, "_./+-") && !word.starts_with('-');
        let sets_path = |word: &shell::Word<'_>| word.assigned_name() == Some("PATH");
        if command.words.first().is_some_and(sets_path) {
            programs.push("PATH=");
        }
        programs.extend(first.map(|word| word.raw).filter(is_written_out));
        if command.words.iter().skip(1).any(sets_path) {
            programs.push("PATH=");
        }
    }
    programs
}

/// Removes the programs that an earlier command of the line may provide, or that it makes the shell look for elsewhere.
fn without_redefined(mut programs: Vec<&str>) -> Vec<&str> {
    if let Some(first) = programs.iter().position(|word| REDEFINING.contains(word)) {
        programs.truncate(first);
    }
    let mut has_moved = false;
    programs.retain(|program| {
        has_moved |= *program == "cd";
        !has_moved || program.starts_with('/') || !program.contains('/')
    });
    programs
}

#[cfg(test)]
mod tests {
    use super::{Command, shell_programs};
    use crate::{
        kind::Spec as _,
        text::{ShellText, Text},
    };

    #[test]
    fn the_required_programs_of_a_shell_line_are_found() {
        for (line, programs) in [
            ("index-tool verify /data", &["index-tool"][..]),
            (
                "A=1 b c | jq '.x | y' > /dev/null; /usr/bin/d && e",
                &["b", "jq", "/usr/bin/d", "e"],
            ),
            ("cat \"$X\" 2>&1\n  grep x", &["cat", "grep"]),
            (
                "echo \"a \\\"; b\"; c # d; e\n# f; g\nh",
                &["echo", "c", "h"],
            ),
            ("a || true", &[]),
            ("a; . /etc/default/b; b", &["a"]),
            ("export PATH=/opt/b:$PATH; b", &["export"]),
            ("./a; cd /opt && ./b && c", &["./a", "cd", "c"]),
            ("f() { b; }; f", &[]),
            ("$TOOL x; {{ host.tool }} y", &[]),
        ] {
            assert_eq!(shell_programs(line), programs, "{line}");
        }
    }

    #[test]
    fn a_strict_line_needs_no_program_for_what_bash_has() {
        let command = Command {
            shell: Some("shopt -s nullglob; jq . *".into()),
            strict: Some(true),
            ..Command::default()
        };
        assert_eq!(command.named_programs(), ["jq"]);
    }

    #[test]
    fn commands_that_may_install_a_program_are_detected() {
        let texts = |argv: &[&str]| argv.iter().map(|word| Text::from(*word)).collect();
        for (argv, brings) in [
            (&["touch", "/data/compact"][..], false),
            (&["index-tool", "compact"], false),
            (&["sudo", "index-tool", "compact"], false),
            (&["tar", "xf", "/tmp/index.tar", "-C", "/data"], false),
            (
                &["tar", "xf", "/tmp/tools.tar", "-C", "/usr/local/bin"],
                true,
            ),
            (&["sudo", "/opt/search/bin/drain"], false),
            (&["touch", "/data/binlog"], false),
            (&["sudo", "cp", "/tmp/new", "/usr/bin/index-tool"], true),
            (&["apt-get", "install", "-y", "search-tools"], true),
            (&["cp", "/tmp/index-tool", "/opt/"], true),
        ] {
            let kind = Command {
                argv: texts(argv),
                ..Command::default()
            };
            assert_eq!(kind.may_install_program("index-tool"), brings, "{argv:?}");
        }
        let shell = Some(ShellText("yum -y update".to_owned()));
        assert!(
            Command {
                shell,
                ..Command::default()
            }
            .may_install_program("index-tool")
        );
    }
}
