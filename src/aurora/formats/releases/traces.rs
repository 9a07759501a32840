//! The forms in which the releases show themselves: in their logs, in their class path, and at the Mesos master.

use text::units::release;

/// The lines before the flags of a start: from 0.20, and up to 0.18. 0.19 logs no flag.
const FLAG_HEADERS: [&str; 2] = ["Parameters:", "Command line argument values"];
/// The classes that log the flags.
const FLAG_LOGGERS: [&str; 2] = ["CommandLine", "ArgScanner"];
/// Up to 0.12, the flags come before the log is set up. Java then puts the class on a line of its own.
const JAVA_LEVEL: &str = "INFO: ";

#[derive(Debug, PartialEq, Eq)]
pub enum FlagLine<'a> {
    Header,
    /// Defaults are logged, too: as `null` if there is none, and times as `(360, mins)`.
    Flag {
        name: &'a str,
        value: &'a str,
    },
}

impl<'a> FlagLine<'a> {
    /// Reads `-name: value` (from 0.20), `name: value` (from 0.13) or `name (class.name): value`.
    pub fn read(origin: Option<&str>, message: &'a str) -> Option<Self> {
        let message = message.trim();
        let message = message.strip_prefix(JAVA_LEVEL).unwrap_or(message);
        let is_logger =
            origin.is_some_and(|origin| FLAG_LOGGERS.iter().any(|class| origin.contains(class)));
        let [_, old_header] = FLAG_HEADERS;
        if message == old_header
            || is_logger
                && FLAG_HEADERS
                    .iter()
                    .any(|header| message.starts_with(header))
        {
            return Some(Self::Header);
        }
        let (label, value) = message.split_once(": ")?;
        let name = match label.split_once(" (") {
            Some((name, class)) => class.ends_with(&format!(".{name})")).then_some(name)?,
            None => is_logger.then(|| label.trim_start_matches('-'))?,
        };
        let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        is_name.then_some(Self::Flag { name, value })
    }
}

/// Returns the value of one flag from a whole line with any prefix.
pub fn logged_value<'a>(line: &'a str, flag: &str) -> Option<&'a str> {
    let labels = [format!("{flag}: "), format!(".{flag}): ")];
    labels
        .iter()
        .find_map(|label| Some(line.split_once(label.as_str())?.1.trim()))
}

/// Finds Aurora's own jar in a class path, or in a script that has one, and returns the release in its name.
pub fn release_of_jar(class_path: &str) -> Option<&str> {
    class_path
        .split(['/', ':', '"', ' ', '\n'])
        .find_map(|name| {
            let text = name.strip_prefix("aurora-")?.strip_suffix(".jar")?;
            (release::parse(text)?.major == 0).then_some(text)
        })
}

/// True for a run of the GC executor, up to 0.8. The master lists it as a task, but Aurora never stores it.
pub fn is_gc_run(id: &str, name: &str) -> bool {
    name == "system-gc" && id.starts_with("system-gc-")
}
