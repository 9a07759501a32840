//! Finds the words that a command evaluates or reads a second time. Quotes do not protect a value there.

use super::{Needs, Scan, SimpleCommand, Word, launchers, variables};

const COMPARISONS: [&str; 6] = ["-eq", "-ne", "-lt", "-le", "-gt", "-ge"];
/// Bash evaluates what is assigned to these.
const INTEGERS: [&str; 6] = [
    "RANDOM", "SRANDOM", "OPTIND", "HISTCMD", "SECONDS", "BASHPID",
];

pub(super) fn add_to_holes(scan: &mut Scan<'_>) {
    let commands = std::mem::take(&mut scan.commands);
    scan.evaluated.extend(INTEGERS.map(str::to_owned));
    for (index, command) in commands.iter().enumerate() {
        for word in arithmetic_words(command) {
            scan.evaluate(word);
        }
        for word in name_words(command).into_iter().chain(shell_words(command)) {
            scan.require(word, Needs::PlainWord);
        }
        let mut later = commands
            .iter()
            .skip(index + 1)
            .filter(|next| next.is_substituted == command.is_substituted);
        if command.separator == super::Separator::Pipe
            && matches!(command.program(), "echo" | "printf")
            && later.next().is_some_and(reads_commands)
        {
            (command.words.iter()).for_each(|word| scan.require(word, Needs::PlainWord));
        }
    }
    let functions: Vec<&str> = (commands.iter())
        .filter(|command| command.defines_function)
        .filter_map(|command| Some(command.words.last()?.raw))
        .collect();
    // The value of an evaluated variable is evaluated, too, and so are the variables in that value.
    let mut known = 0;
    while known < scan.evaluated.len() {
        known = scan.evaluated.len();
        for command in &commands {
            for word in values_of_evaluated(scan, command, &functions) {
                scan.evaluate(&word);
            }
        }
    }
    scan.commands = commands;
}

fn has_option(command: &SimpleCommand<'_>, letters: &[char]) -> bool {
    (command.arguments().iter())
        .any(|word| word.text.starts_with('-') && word.text.contains(letters))
}

fn arithmetic_words<'c, 'a>(command: &'c SimpleCommand<'a>) -> Vec<&'c Word<'a>> {
    let words = command.arguments().get(1..).unwrap_or_default();
    match command.program() {
        "let" => words.iter().collect(),
        "declare" | "typeset" | "local" if has_option(command, &['i']) => words
            .iter()
            .filter(|word| !word.text.starts_with('-'))
            .collect(),
        "[[" => (words.windows(3))
            .filter_map(|three| match three {
                [left, sign, right] if COMPARISONS.contains(&sign.raw) => Some([left, right]),
                _ => None,
            })
            .flatten()
            .collect(),
        _ => Vec::new(),
    }
}

/// Bash evaluates the index in a name such as `list[INDEX]`.
fn name_words<'c, 'a>(command: &'c SimpleCommand<'a>) -> Vec<&'c Word<'a>> {
    let words = command.arguments().get(1..).unwrap_or_default();
    match command.program() {
        "[[" | "[" | "test" => variables::after_option(words, "-v").collect(),
        "unset" => words.iter().collect(),
        "declare" | "typeset" | "local" | "readonly" | "export" => {
            let reads_value = has_option(command, &['a', 'A', 'n']);
            let is_safe = |word: &Word<'_>| match word.text.split_once('=') {
                Some((name, value)) => {
                    !name.contains("{{") && (!reads_value || value.starts_with('('))
                }
                None => command.program() == "export" && !reads_value,
            };
            words.iter().filter(|word| !is_safe(word)).collect()
        }
        _ => variables::filled_names(command),
    }
}

/// The words that become a part of a command for another shell.
fn shell_words<'c, 'a>(command: &'c SimpleCommand<'a>) -> Vec<&'c Word<'a>> {
    let words = command.arguments();
    let texts: Vec<&str> = words.iter().map(|word| word.text.as_str()).collect();
    let read_again = words
        .get(launchers::words_read_again(&texts))
        .unwrap_or_default();
    // Bash expands the name of a file after `>&` twice.
    let targets = (command.redirections.iter())
        .filter(|one| one.sign == ">&" || one.sign == "<<<" && reads_commands(command));
    read_again
        .iter()
        .chain(targets.map(|one| &one.word))
        .collect()
}

fn reads_commands(command: &SimpleCommand<'_>) -> bool {
    let texts: Vec<&str> = command
        .arguments()
        .iter()
        .map(|word| word.text.as_str())
        .collect();
    launchers::splits_its_input(&texts)
}

/// The words from which a command fills an evaluated variable.
fn values_of_evaluated<'a>(
    scan: &Scan<'_>,
    command: &SimpleCommand<'a>,
    functions: &[&str],
) -> Vec<Word<'a>> {
    let is_evaluated = |name: &str| scan.evaluated.contains(name);
    let is_positional =
        |name: &String| name.starts_with(|char: char| char.is_ascii_digit() || "@*".contains(char));
    let mut words: Vec<&Word<'a>> = (command.words.iter())
        .filter(|word| word.assigned_name().is_some_and(is_evaluated))
        .collect();
    let fills_evaluated =
        (variables::filled_names(command).iter()).any(|word| is_evaluated(&word.text));
    let arguments = command.arguments().iter();
    match command.program() {
        "for" | "select" | "printf" if fills_evaluated => words.extend(arguments.skip(3)),
        _ if fills_evaluated => {
            let strings = command.redirections.iter().filter(|one| one.sign == "<<<");
            words.extend(strings.map(|one| &one.word));
        }
        program
            if (program == "set" || functions.contains(&program))
                && scan.evaluated.iter().any(is_positional) =>
        {
            words.extend(arguments.skip(1));
        }
        _ => {}
    }
    words.into_iter().cloned().collect()
}
