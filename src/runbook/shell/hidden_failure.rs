//! Finds a command in a shell line whose failure would not make the line fail.
//!
//! It does not look into substitutions.

use super::{Separator, SimpleCommand, Source};
use crate::template;

/// Commands that only fail if their output cannot be written.
const HARMLESS: [&str; 12] = [
    "echo", "printf", "export", "unset", "set", "sleep", "true", ":", "trap", "umask", "exit",
    "local",
];
/// Commands whose exit code is an answer, not a failure.
const TESTS: [&str; 3] = ["[", "[[", "test"];
/// Words before a command whose exit code chooses a branch.
const CONDITIONS: [&str; 4] = ["if", "elif", "while", "until"];
/// Words that begin a branch.
const BRANCHES: [&str; 3] = ["then", "do", "else"];
/// Words that begin or end a compound command, and run nothing.
const STRUCTURE: [&str; 6] = ["fi", "done", "esac", "}", "for", "case"];

/// The way in which the failure of a program is lost, with the program's name.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum HiddenFailure {
    /// It is not the last one of its pipe.
    InPipe(String),
    /// Another command follows.
    BeforeNext(String),
    /// It is before `&&`, which `set -e` ignores, and another command follows the list.
    BeforeAnd(String),
}

/// Returns the first failure that a shell would not report. A strict shell has `set -e -o pipefail`.
pub(crate) fn find_hidden_failure(line: &str, is_strict: bool) -> Option<HiddenFailure> {
    let (mut stops_at_failure, mut checks_pipes) = (is_strict, is_strict);
    let (mut in_condition, mut in_function) = (false, false);
    // The failure that is lost if another command follows, and the one of the list that has not ended yet.
    let (mut pending, mut before_and) = (None, None);
    // After `||`, the author has thought of a failure.
    let mut is_handled = false;
    let source = Source::new(&template::parse(line).ok()?);
    for command in source
        .scan()
        .commands
        .iter()
        .filter(|one| !one.is_substituted)
    {
        let words: Vec<&str> = command.own_words().iter().map(|word| word.raw).collect();
        let keywords = command.words.iter().take(command.words.len() - words.len());
        let mut is_negated = false;
        for word in keywords.map(|word| word.raw) {
            if BRANCHES.contains(&word) || word == "elif" {
                (pending, in_condition) = (None, false);
            }
            in_condition |= CONDITIONS.contains(&word);
            is_negated |= word == "!";
        }
        let Some(&first) = words.first() else {
            // `;;` on a line of its own.
            pending = pending.filter(|_| command.separator != Separator::EndOfCase);
            continue;
        };
        if first == "set" {
            let is_errexit =
                |word: &&str| *word == "errexit" || word.starts_with('-') && word.contains('e');
            stops_at_failure |= words.iter().any(is_errexit);
            checks_pipes |= words.contains(&"pipefail");
        }
        // The last command of a function gives it its exit code.
        in_function |= command.defines_function;
        let uses_exit_code = words.iter().any(|word| word.contains("$?"));
        if uses_exit_code || first == "}" && std::mem::take(&mut in_function) {
            pending = None;
        }
        if pending.is_some() && !STRUCTURE.contains(&first) {
            return pending;
        }
        let fallible = fallible_program(command);
        match command.separator {
            Separator::Pipe if !checks_pipes && fallible.is_some() => {
                return fallible.map(HiddenFailure::InPipe);
            }
            Separator::Pipe => {}
            Separator::And if in_condition || is_negated || TESTS.contains(&first) => {}
            Separator::And => before_and = before_and.or(fallible),
            Separator::Or => (is_handled, before_and) = (true, None),
            Separator::Background | Separator::EndOfCase => {
                (pending, before_and, is_handled) = (None, None, false);
            }
            Separator::Next => {
                let before_and = before_and.take();
                if !std::mem::take(&mut is_handled) && !in_condition {
                    pending = pending.or(if stops_at_failure {
                        before_and.map(HiddenFailure::BeforeAnd)
                    } else {
                        before_and.or(fallible).map(HiddenFailure::BeforeNext)
                    });
                }
            }
        }
    }
    None
}

/// Returns the name of a command that can fail.
fn fallible_program(command: &SimpleCommand<'_>) -> Option<String> {
    let Some(program) = command.arguments().first().map(|word| word.raw) else {
        // An assignment has the exit code of its substitution.
        let mut words = command.words.iter().map(|word| word.raw);
        return words
            .find(|word| word.contains("$(") || word.contains('`'))
            .map(str::to_owned);
    };
    let writes_file =
        (command.redirections.iter()).any(|one| one.sign.contains('>') && one.sign != ">&");
    let is_harmless = HARMLESS.contains(&program) && !writes_file || STRUCTURE.contains(&program);
    (!is_harmless && !command.defines_function).then(|| program.to_owned())
}
