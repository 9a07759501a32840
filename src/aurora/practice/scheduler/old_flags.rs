//! The command line of 0.8: which flags it has, and how it refuses and prints them.

/// The name, the class and the printed default of each flag.
fn table() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    include_str!("old_flags.tsv").lines().filter_map(|line| {
        let (name, rest) = line.split_once('\t')?;
        let (class, default) = rest.split_once('\t')?;
        Some((name, class, default))
    })
}

/// Returns the given flags. One without a value is a boolean.
pub fn read(args: &[String]) -> Result<Vec<(&'static str, &str)>, String> {
    let (mut flags, mut unknown) = (Vec::new(), String::new());
    for arg in args {
        let bare = arg.trim_start_matches('-');
        let (given, value) = bare.split_once('=').unwrap_or((bare, "true"));
        match table().find(|(name, ..)| *name == given) {
            Some((name, ..)) => flags.push((name, value)),
            None => unknown.extend(["\n\t", given]),
        }
    }
    if unknown.is_empty() {
        Ok(flags)
    } else {
        Err(format!("Unrecognized arguments:{unknown}"))
    }
}

/// `name (class.name): value` for every flag.
pub fn printed(given: impl Fn(&str) -> Option<String>) -> Vec<String> {
    let lines = table().map(|(name, class, default)| {
        format!(
            "{name} ({class}.{name}): {}",
            given(name).as_deref().unwrap_or(default)
        )
    });
    lines.collect()
}
