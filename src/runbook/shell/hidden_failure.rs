//! Finds a command in a shell line whose failure would not make the line fail.
//!
//! This only splits the line into commands, and does not look into substitutions. It serves a warning, so a construct
//! that it does not understand does no harm.

/// Commands that only fail if their output cannot be written.
const HARMLESS: [&str; 12] = [
    "echo", "printf", "export", "unset", "set", "sleep", "true", ":", "trap", "umask", "exit",
    "local",
];
/// Commands whose exit code is an answer, not a failure.
const TESTS: [&str; 4] = ["[", "[[", "test", "!"];
/// Words that come before a command.
const OPENING: [&str; 3] = ["{", "(", "time"];
/// Words before a command whose exit code chooses a branch.
const CONDITIONS: [&str; 4] = ["if", "elif", "while", "until"];
/// Words that begin a branch.
const BRANCHES: [&str; 3] = ["then", "do", "else"];
/// Words that begin or end a compound command, and run nothing.
const STRUCTURE: [&str; 7] = ["fi", "done", "esac", "}", ")", "for", "case"];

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

/// The operator after a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Separator {
    Pipe,
    And,
    Or,
    /// `;` or the end of a line.
    Next,
    /// `&`, or `;;` at the end of a branch.
    Other,
}

/// Returns the first failure that a shell would not report. A strict shell has `set -e -o pipefail`.
pub(crate) fn find_hidden_failure(line: &str, is_strict: bool) -> Option<HiddenFailure> {
    let (mut stops_at_failure, mut checks_pipes) = (is_strict, is_strict);
    let (mut in_case, mut in_condition, mut in_function) = (false, false, false);
    // The failure that is lost if another command follows, and the one of the list that has not ended yet.
    let (mut pending, mut before_and) = (None, None);
    // After `||`, the author has thought of a failure.
    let mut is_handled = false;
    for (command, separator) in split_commands(line) {
        let mut words = command.split_whitespace().peekable();
        while let Some(word) = words.next_if(|word| {
            OPENING.contains(word) || CONDITIONS.contains(word) || BRANCHES.contains(word)
        }) {
            if BRANCHES.contains(&word) || word == "elif" {
                (pending, in_condition) = (None, false);
            }
            in_condition |= CONDITIONS.contains(&word);
        }
        let words: Vec<&str> = words.collect();
        let Some(&first) = words.first() else {
            // `;;` on a line of its own.
            pending = pending.filter(|_| separator != Separator::Other);
            continue;
        };
        in_case = first == "case" || in_case && first != "esac";
        if first == "set" {
            let is_errexit =
                |word: &&str| *word == "errexit" || word.starts_with('-') && word.contains('e');
            stops_at_failure |= words.iter().any(is_errexit);
            checks_pipes |= words.contains(&"pipefail");
        }
        // The last command of a function gives it its exit code.
        in_function |= first.ends_with("()");
        if command.contains("$?") || first == "}" && std::mem::take(&mut in_function) {
            pending = None;
        }
        if pending.is_some() && !STRUCTURE.contains(&first) {
            return pending;
        }
        let fallible = fallible_program(&words);
        match separator {
            // In a pattern of `case`, the sign means "or".
            Separator::Pipe if !checks_pipes && !in_case && fallible.is_some() => {
                return fallible.map(HiddenFailure::InPipe);
            }
            Separator::Pipe => {}
            Separator::And if in_condition || TESTS.contains(&first) => {}
            Separator::And => before_and = before_and.or(fallible),
            Separator::Or => (is_handled, before_and) = (true, None),
            Separator::Other => (pending, before_and, is_handled) = (None, None, false),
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
fn fallible_program(words: &[&str]) -> Option<String> {
    let Some(program) = words.iter().find(|word| !word.contains('=')) else {
        // An assignment has the exit code of its substitution.
        let assignment = words
            .iter()
            .find(|word| word.contains("$(") || word.contains('`'));
        return assignment.map(|word| word.replace('·', " "));
    };
    let writes_file = words
        .iter()
        .any(|word| word.contains('>') && !word.contains(">&"));
    let is_harmless = HARMLESS.contains(program) && !writes_file || STRUCTURE.contains(program);
    // The definition of a function runs nothing.
    (!is_harmless && !program.ends_with("()")).then(|| program.replace('·', " "))
}

/// Splits a line into commands, without comments and here-documents. Spaces within quotes and substitutions become
/// `·`, so that they do not separate words.
fn split_commands(line: &str) -> Vec<(String, Separator)> {
    let (mut commands, mut command) = (Vec::new(), String::new());
    // The characters that end the open quotes and substitutions.
    let mut open: Vec<char> = Vec::new();
    let mut here_document: Option<String> = None;
    let mut chars = line.chars().peekable();
    while let Some(char) = chars.next() {
        let (inside, previous) = (open.last().copied(), command.chars().next_back());
        let mut separator = None;
        match (inside, char) {
            (Some(end), _) if end == char => drop(open.pop()),
            (Some('\''), _) => {}
            (_, '\\') => {
                command.push(
                    chars
                        .next()
                        .filter(|next| *next != '\n')
                        .map_or(' ', |_| '\\'),
                );
                continue;
            }
            (_, '(') if previous == Some('$') || inside == Some(')') => open.push(')'),
            (_, '{') if previous == Some('$') => open.push('}'),
            // A placeholder.
            (None, '{') if chars.peek() == Some(&'{') => open.extend(['}', '}']),
            (_, '"' | '`') | (None | Some(')' | '}' | '`'), '\'') => open.push(char),
            (Some(_), _) => {}
            (None, '#') if previous.is_none_or(char::is_whitespace) => {
                while chars.next_if(|next| *next != '\n').is_some() {}
                continue;
            }
            (None, '<') if previous == Some('<') => {
                let rest = chars.clone().skip_while(|next| "-\\'\" ".contains(*next));
                let end: String = rest
                    .take_while(|next| next.is_alphanumeric() || *next == '_')
                    .collect();
                here_document = Some(end).filter(|end| !end.is_empty() && !command.ends_with("<<"));
            }
            (None, '&' | '|') if matches!(previous, Some('<' | '>')) => {}
            (None, '&' | '|' | ';') => {
                separator = Some(match (char, chars.next_if_eq(&char).is_some()) {
                    ('|', false) => Separator::Pipe,
                    ('|', true) => Separator::Or,
                    ('&', true) => Separator::And,
                    (';', false) => Separator::Next,
                    _ => Separator::Other,
                });
            }
            (None, '\n') => {
                separator = Some(Separator::Next);
                if let Some(end) = here_document.take() {
                    while chars.peek().is_some() {
                        let skipped: String =
                            chars.by_ref().take_while(|next| *next != '\n').collect();
                        if skipped.trim() == end {
                            break;
                        }
                    }
                }
            }
            (None, _) => {}
        }
        match separator {
            // A line may continue after an operator.
            Some(Separator::Next) if command.trim().is_empty() => command.clear(),
            Some(separator) => commands.push((std::mem::take(&mut command), separator)),
            None if inside.is_some() && char.is_whitespace() => command.push('·'),
            None => command.push(char),
        }
    }
    commands.push((command, Separator::Next));
    commands
}
