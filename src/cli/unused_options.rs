//! Warns about options that have no effect together with the others. They are not refused, because released versions
//! accepted them.

use clap::{ArgMatches, parser::ValueSource};

/// Command, option, and the option `with` or `without` which the first one has no effect.
const NO_EFFECT: [(&str, &str, &str, &str); 8] = [
    ("resume", "json", "without", "answers"),
    ("practice", "json", "without", "headless"),
    ("log scan", "for", "without", "follow"),
    ("log scan", "lines", "without", "follow"),
    ("run", "json", "with", "dry-run"),
    ("practice", "headless", "with", "list"),
    ("practice", "fresh", "with", "list"),
    ("practice", "scenario", "with", "list"),
];

/// Prints a warning for each option that has no effect.
pub fn warn(matches: &ArgMatches) {
    let (mut path, mut leaf) = (Vec::new(), matches);
    while let Some((name, subcommand)) = leaf.subcommand() {
        path.push(name);
        leaf = subcommand;
    }
    for (command, option, when, other) in NO_EFFECT {
        if command == path.join(" ")
            && is_given(leaf, option)
            && is_given(leaf, other) == (when == "with")
        {
            tell!("firstlight: --{option} has no effect {when} --{other}");
        }
    }
}

fn is_given(matches: &ArgMatches, option: &str) -> bool {
    let id = if option == "for" {
        "lasts"
    } else {
        &option.replace('-', "_")
    };
    matches.try_contains_id(id).is_ok()
        && matches.value_source(id) == Some(ValueSource::CommandLine)
}
