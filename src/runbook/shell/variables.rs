//! Finds what a text takes from the terminal in which it runs, and what it leaves there.

use std::collections::BTreeSet;

use super::{Separator, SimpleCommand, Word, is_name, scan};

const DECLARING: [&str; 5] = ["export", "declare", "typeset", "readonly", "local"];
/// Bash or every login sets these, and those that begin with `BASH`.
const ALWAYS_SET: [&str; 24] = [
    "HOME",
    "PATH",
    "USER",
    "LOGNAME",
    "SHELL",
    "TERM",
    "PWD",
    "OLDPWD",
    "UID",
    "EUID",
    "GROUPS",
    "PPID",
    "HOSTNAME",
    "HOSTTYPE",
    "OSTYPE",
    "RANDOM",
    "SECONDS",
    "LINENO",
    "IFS",
    "OPTARG",
    "OPTIND",
    "PIPESTATUS",
    "REPLY",
    "_",
];

/// How a text changes the directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Move {
    Relative,
    Absolute,
}

/// What a text has to do with the texts before and after it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Variables {
    /// The variables that it uses before it sets them.
    pub takes: BTreeSet<String>,
    /// Those of them for which it has no default and no test.
    pub relies_on: BTreeSet<String>,
    /// The variables that stay set after it.
    pub sets: BTreeSet<String>,
    /// Those of them that every later program gets.
    pub exports: BTreeSet<String>,
    /// True if it reads a file or evaluates a text, which can set any variable.
    pub sources: bool,
    pub moves: Option<Move>,
    /// True if a program of it runs in the directory in which the text begins.
    pub needs_directory: bool,
}

impl Variables {
    pub fn of(text: &str) -> Self {
        let (mut found, mut known) = (Self::default(), BTreeSet::new());
        let mut is_piped = false;
        for command in &scan(text).commands {
            found.add_uses(command, &known);
            let (program, set) = (command.program(), set_names(command));
            let changes_directory = matches!(program, "cd" | "pushd" | "popd");
            let is_absolute = matches!(program, "cd" | "pushd") && goes_to_absolute_path(command);
            let is_builtin = program.is_empty()
                || DECLARING.contains(&program)
                || matches!(program, "set" | "unset" | "umask");
            found.needs_directory |=
                found.moves != Some(Move::Absolute) && !is_absolute && !is_builtin;
            let is_apart = is_piped
                || command.is_in_subshell
                || matches!(command.separator, Separator::Pipe | Separator::Background);
            if !is_apart && program != "local" {
                found.sets.extend(set.iter().cloned());
                if matches!(program, "export" | "unset")
                    || command.arguments().iter().any(|word| word.raw == "-x")
                {
                    found.exports.extend(set.iter().cloned());
                }
                found.sources |= matches!(program, "." | "source" | "eval");
                if changes_directory {
                    found.moves = found.moves.max(Some(if is_absolute {
                        Move::Absolute
                    } else {
                        Move::Relative
                    }));
                }
            }
            known.extend(set);
            is_piped = command.is_piped() || is_piped && command.is_substituted;
        }
        found
    }

    fn add_uses(&mut self, command: &SimpleCommand<'_>, known: &BTreeSet<String>) {
        let is_test = matches!(command.program(), "[" | "[[" | "test");
        let own = command.own_words();
        let mut assigned = BTreeSet::new();
        let mut before = "";
        for word in command.all_words() {
            let is_tested = is_test
                && (matches!(before, "-z" | "-n") || own.len() == 3 && word.raw.starts_with("\"$"));
            for one in &word.expansions {
                if is_name(&one.name)
                    && !known.contains(&one.name)
                    && !assigned.contains(one.name.as_str())
                {
                    self.takes.insert(one.name.clone());
                    if !(one.may_be_unset || is_tested || self.sources || is_always_set(&one.name))
                    {
                        self.relies_on.insert(one.name.clone());
                    }
                }
            }
            if command.arguments().is_empty() {
                assigned.extend(word.assigned_name());
            }
            before = word.raw;
        }
    }
}

/// Returns the commands with which a text leaves its directory and its variables, without those between them.
pub fn setting_commands(text: &str) -> Vec<String> {
    let scan = scan(text);
    let own = scan
        .commands
        .iter()
        .filter(|command| !command.is_in_subshell);
    let sets = |command: &&SimpleCommand<'_>| match command.program() {
        "cd" | "pushd" | "popd" | "." | "source" | "eval" => true,
        "for" | "select" | "local" => false,
        _ => !set_names(command).is_empty(),
    };
    let written = |command: &SimpleCommand<'_>| {
        let words = command.own_words().iter().map(|word| word.raw.to_owned());
        let inputs = command
            .redirections
            .iter()
            .filter(|one| matches!(one.sign, "<" | "<<<"));
        let all: Vec<String> = words
            .chain(inputs.map(|one| format!("{} {}", one.sign, one.word.raw)))
            .collect();
        all.join(" ")
    };
    own.filter(sets).map(written).collect()
}

pub fn is_always_set(name: &str) -> bool {
    ALWAYS_SET.contains(&name) || name.starts_with("BASH")
}

fn goes_to_absolute_path(command: &SimpleCommand<'_>) -> bool {
    let mut operands = command
        .arguments()
        .iter()
        .skip(1)
        .filter(|word| !matches!(word.raw, "--" | "-P" | "-L"));
    operands
        .next()
        .is_none_or(|word| word.text.starts_with(['/', '~']) || word.text.starts_with("$HOME"))
}

/// The variables that a command sets. An assignment before a program is only for that program.
fn set_names(command: &SimpleCommand<'_>) -> Vec<String> {
    let words = match command.program() {
        "" => command.own_words(),
        program if DECLARING.contains(&program) || program == "unset" => {
            command.arguments().get(1..).unwrap_or_default()
        }
        _ => &[],
    };
    let named = (words.iter().chain(filled_names(command)))
        .map(|word| word.text.split(['=', '+', '[']).next().unwrap_or_default());
    let expansions = command.all_words().flat_map(|word| &word.expansions);
    let defaults = expansions
        .filter(|one| one.assigns)
        .map(|one| one.name.as_str());
    // Such as the counter of `for (( … ))`.
    let counts =
        command.program() == "let" || command.words.iter().any(|word| word.raw.starts_with("(("));
    let parts = command
        .words
        .iter()
        .filter(|_| counts)
        .flat_map(|word| word.raw.split([';', '(', ' ', ',', '"']));
    let counters = parts.filter_map(|part| Some(part.split_once('=')?.0));
    let names = named.chain(defaults).chain(counters);
    names
        .filter(|name| is_name(name))
        .map(str::to_owned)
        .collect()
}

/// The words that name the variables which a command such as `read` fills.
pub(super) fn filled_names<'c, 'a>(command: &'c SimpleCommand<'a>) -> Vec<&'c Word<'a>> {
    let words = command.arguments().get(1..).unwrap_or_default();
    let operands = |with_value: &[char]| {
        let is_option = |word: &Word<'_>| word.text.starts_with('-');
        let pairs = command.arguments().iter().zip(words);
        let names = pairs.filter(|(before, word)| {
            !(is_option(word) || is_option(before) && before.text.ends_with(with_value))
        });
        names.map(|(_, word)| word).collect()
    };
    match command.program() {
        "for" | "select" => words.iter().take(1).collect(),
        "getopts" => words.iter().skip(1).take(1).collect(),
        "read" => operands(&['d', 'i', 'n', 'N', 'p', 't', 'u']),
        "mapfile" | "readarray" => operands(&['d', 'n', 'O', 's', 'u', 'C', 'c']),
        "printf" => after_option(words, "-v").collect(),
        "wait" => after_option(words, "-p").collect(),
        _ => Vec::new(),
    }
}

pub(super) fn after_option<'c, 'a>(
    words: &'c [Word<'a>],
    option: &'c str,
) -> impl Iterator<Item = &'c Word<'a>> {
    let pairs = words.iter().zip(words.iter().skip(1));
    pairs
        .filter(move |(before, _)| before.text == option)
        .map(|(_, word)| word)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined(names: &BTreeSet<String>) -> String {
        names.iter().cloned().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_text_relies_on_the_variables_that_it_neither_sets_nor_tests() {
        for (text, relies_on, sets) in [
            (
                "rm -rf releases/$OLD \"${DIR}\"/* '$NOT' \\$NOR # $NONE",
                "DIR OLD",
                "",
            ),
            ("A=1 B=$A; export C=$B; echo $C $HOME $1 $?", "", "A B C"),
            ("A=1 run $A", "A", ""),
            ("[ -z \"$A\" ] && echo ${B:-b} ${C:?} ${D:=d}", "", "D"),
            (
                "read -r -p \"$Q\" a b; for c in $a; do echo $b $c; done",
                "Q",
                "a b c",
            ),
            ("(A=1); B=1 | cat; x=$(C=1; echo $D)", "D", "x"),
            ("cat <<END\n$A\nEND\ncat <<'END'\n$B\nEND", "A", ""),
            ("echo $A; . ./settings; echo $B", "A", ""),
            ("for ((i=0; i<$N; i++)); do echo $i; done", "N", "i"),
        ] {
            let found = Variables::of(text);
            assert_eq!(
                [joined(&found.relies_on), joined(&found.sets)],
                [relies_on, sets],
                "{text}"
            );
        }
    }

    #[test]
    fn a_text_needs_its_directory_unless_it_leaves_first() {
        for (text, moves, needs_directory) in [
            ("rm -rf ./*", None, true),
            ("cd spool", Some(Move::Relative), true),
            (
                "A=1; cd \"/srv/$A\" && rm x; cd y",
                Some(Move::Absolute),
                false,
            ),
            ("(cd /srv; ls)", None, true),
            ("export A=1", None, false),
        ] {
            let found = Variables::of(text);
            assert_eq!(
                (found.moves, found.needs_directory),
                (moves, needs_directory),
                "{text}"
            );
        }
    }
}
