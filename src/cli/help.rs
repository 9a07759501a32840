//! The text of `--help`: commands in groups, and `--plain` only where it has an effect.

use std::{ffi::OsString, fmt::Write as _, iter};

use clap::{Arg, Command, CommandFactory as _, Subcommand as _, error::ErrorKind};

use super::{args::Cli, help_notes::NOTES};
use crate::systems::ScriptedPractice;

/// The commands of the first page, by what someone wants to do.
const GROUPS: [(&str, &[&str]); 5] = [
    (
        "Recover",
        &[
            "start", "resume", "practice", "drill", "drills", "plan", "run", "settle",
        ],
    ),
    (
        "Every day",
        &["discover", "doctor", "cluster", "backup", "log"],
    ),
    ("Records", &["sessions", "brief", "report", "journal"]),
    ("Write runbooks", &["runbooks", "new", "lint", "schema"]),
    ("This program", &["manual", "completions", "man"]),
];

/// The commands that can ask line by line.
const INTERACTIVE_COMMANDS: [&str; 5] = ["firstlight", "start", "resume", "practice", "drill"];

/// For a reader whose cluster is down.
pub const WARNING: &str = "\
Is your cluster down? Do not start a scheduler or an etcd member, and do not
delete or initialize any log. Running tasks continue. Then run:";
const FIRST_COMMANDS: &str = "
  firstlight start --host HOST   diagnoses, and asks before it stops anything";

/// The command line, as programs and people see it.
pub fn command() -> Command {
    let command = Cli::command();
    let global: Vec<_> = command.get_arguments().cloned().collect();
    let command = add_notes(adjust_args(command, &global), "").term_width(80);
    let template = format!(
        "{{about}}.\n\n{WARNING}\n{FIRST_COMMANDS}\n\n{{usage-heading}} {{usage}}\n\n{}Options:\n{{options}}{{after-help}}",
        render_groups(&command)
    );
    command.help_template(template)
}

/// The text of `-h`, which fits on one screen.
pub fn short() -> String {
    let command = Cli::command();
    let listed = [
        "resume", "practice", "drill", "doctor", "plan", "backup", "log", "brief", "report",
        "manual",
    ];
    let lines: String = listed
        .iter()
        .filter_map(|name| {
            Some(format!(
                "  {name:<10}{}\n",
                about(command.find_subcommand(name)?)
            ))
        })
        .collect();
    format!(
        "{}.\n\n{WARNING}\n{FIRST_COMMANDS}\n\nOther commands:\n{lines}\n`firstlight --help` lists all commands and options.",
        about(&command)
    )
}

/// Says what to do instead of a command that people expect, but that does not exist.
pub fn with_hint(error: clap::Error, args: &[OsString]) -> clap::Error {
    let word = args.get(1).and_then(|word| word.to_str());
    let (word, hint) = match word.filter(|_| error.kind() == ErrorKind::InvalidSubcommand) {
        Some(word @ ("train" | "training")) => (
            word,
            "On a small local cluster:  firstlight practice\n\
             On your own cluster:       firstlight start --cluster NAME --mode training",
        ),
        Some(word @ "abort") => (
            word,
            "To abort a session and undo its changes, run `firstlight resume`, and press A.",
        ),
        Some(word @ ("recover" | "restore")) => (
            word,
            "To recover a cluster:  firstlight start --host HOST\n\
             It diagnoses, and asks before it stops anything.",
        ),
        _ => return error,
    };
    let text = format!("there is no command '{word}'\n\n{hint}\n");
    clap::Error::raw(ErrorKind::InvalidSubcommand, text)
}

/// The command line for `man`, which prints no template.
pub fn for_man() -> Command {
    let command = command();
    let about = about(&command);
    command.long_about(format!("{about}.\n\n{WARNING}\n{FIRST_COMMANDS}"))
}

/// Hides a global option where it has no effect.
fn adjust_args(command: Command, global: &[Arg]) -> Command {
    let name = command.get_name();
    let is_interactive =
        INTERACTIVE_COMMANDS.contains(&name) || ScriptedPractice::has_subcommand(name);
    let reads_team_steps = ["plan", "run", "doctor"].contains(&name);
    let unused = global
        .iter()
        .filter(|arg| !(is_interactive || reads_team_steps && arg.get_id() == "team_steps"));
    let command = command.args(unused.map(|arg| arg.clone().hide(true)));
    command
        .mut_args(with_full_stop)
        .mut_subcommands(|subcommand| adjust_args(subcommand, global))
}

/// Adds its note to each subcommand. `path` has the words of this command, each followed by a space.
fn add_notes(command: Command, path: &str) -> Command {
    command.mut_subcommands(|mut subcommand| {
        let path = format!("{path}{}", subcommand.get_name());
        if let Some(note) = NOTES.iter().find(|note| note.about == path) {
            let text = match subcommand.get_after_help() {
                Some(own) => format!("{own}\n\n{}", note.text),
                None => note.text.to_owned(),
            };
            subcommand = subcommand.after_help(text);
        }
        add_notes(subcommand, &format!("{path} "))
    })
}

/// The derive macro drops the last full stop, which several sentences need.
fn with_full_stop(arg: Arg) -> Arg {
    match arg.get_help().map(ToString::to_string) {
        Some(help) if help.contains(". ") && !help.ends_with('.') => arg.help(help + "."),
        _ => arg,
    }
}

fn about(command: &Command) -> String {
    command.get_about().map_or_default(ToString::to_string)
}

fn render_groups(command: &Command) -> String {
    let mut text = String::new();
    for (title, names) in GROUPS {
        let _ = writeln!(text, "{title}:");
        for subcommand in names
            .iter()
            .filter_map(|name| command.find_subcommand(name))
        {
            let names: Vec<_> = iter::once(subcommand.get_name())
                .chain(subcommand.get_visible_aliases())
                .collect();
            let about = about(subcommand);
            let _ = writeln!(text, "  {:<18}{about}", names.join(", "));
        }
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn top_level_help_lists_every_command_within_80_columns() {
        let mut command = command();
        let help = command.render_help().to_string();
        let listed: Vec<&str> = GROUPS
            .iter()
            .flat_map(|(_, names)| names.iter().copied())
            .collect();
        let all: Vec<&str> = command
            .get_subcommands()
            .map(Command::get_name)
            .filter(|name| *name != "help")
            .collect();
        assert_eq!(
            listed, all,
            "the groups have the commands in the order of their declaration"
        );
        for line in help.lines() {
            assert!(line.chars().count() <= 80, "{line}");
        }
    }

    fn help_of(words: &str) -> String {
        let line = format!("firstlight {words} --help");
        let error = command().try_get_matches_from(line.split(' ')).unwrap_err();
        error.to_string()
    }

    #[test]
    fn every_note_is_in_the_help_of_its_command() {
        let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
        for note in NOTES {
            let help = help_of(note.about);
            assert!(words(&help).contains(&words(note.text)), "{help}");
            // An indented line is a row of a table, which must not wrap.
            for row in note
                .text
                .lines()
                .filter(|line| line.starts_with("  ") && !line.starts_with("      "))
            {
                assert!(help.contains(row), "{row}");
            }
        }
    }

    #[test]
    fn the_examples_in_the_help_are_accepted() {
        for name in ["start", "resume", "discover", "log scan"] {
            let help = help_of(name);
            let (_, examples) = help.split_once("Examples:\n").unwrap();
            for line in examples.lines().take_while(|line| !line.is_empty()) {
                let example = &line[line.find("firstlight").unwrap()..];
                let example = example
                    .split("  ")
                    .next()
                    .unwrap()
                    .replace("FILE", "Cargo.toml");
                let parsed = command().try_get_matches_from(example.split(' '));
                assert!(parsed.is_ok(), "{line}: {parsed:?}");
            }
        }
    }

    #[test]
    fn a_command_that_people_expect_gets_a_hint() {
        for (word, hint) in [
            ("train", "--mode training"),
            ("abort", "firstlight resume"),
            ("recover", "firstlight start"),
            ("resum", "similar"),
        ] {
            let args = ["firstlight", word].map(OsString::from);
            let error = with_hint(command().try_get_matches_from(&args).unwrap_err(), &args);
            assert!(
                error.use_stderr() && error.to_string().contains(hint),
                "{error}"
            );
        }
    }

    #[test]
    fn the_short_help_fits_on_one_screen() {
        let help = short();
        assert!(
            help.lines().count() < 24 && help.lines().all(|line| line.chars().count() <= 80),
            "{help}"
        );
    }

    #[test]
    fn only_interactive_commands_show_the_plain_option() {
        let mut command = command();
        command.build();
        for (path, shown) in [
            (&["start"][..], true),
            (&["practice"], true),
            (&["practice", "etcd"], true),
            (&["practice", "up"], false),
            (&["lint"], false),
            (&["log", "scan"], false),
        ] {
            let subcommand = path.iter().fold(&command, |command, name| {
                command.find_subcommand(name).unwrap()
            });
            let help = subcommand.clone().render_help().to_string();
            assert_eq!(help.contains("--plain"), shown, "{path:?}: {help}");
        }
        let matches = command
            .try_get_matches_from(["firstlight", "lint", "x", "--plain"])
            .unwrap();
        assert!(matches.get_flag("plain"), "it is accepted everywhere");
    }

    #[test]
    fn old_command_and_option_names_work_as_aliases() {
        for (old, new) in [
            ("settle s3 --because x", "repaired s3 --reason x"),
            ("brief last", "status last"),
            (
                "sessions --cluster w --unmark i --because x",
                "sessions --cluster w --unlock i --reason x",
            ),
            (
                "resume --from s1 --because x",
                "resume --from s1 --reason x",
            ),
            (
                "run r --cluster w --answers a --beside",
                "run r --cluster w --answers a --ignore-unfinished",
            ),
        ] {
            let parse = |line: &str| {
                command()
                    .try_get_matches_from(format!("firstlight {line}").split(' '))
                    .unwrap()
            };
            assert_eq!(parse(old), parse(new));
        }
    }
}
