//! Names what copying from a web page or a chat leaves in a file: spaces that YAML does not take as spaces, and the
//! fence of a Markdown block. The reader's own errors are then about a line that looks right.
//!
//! Only a file with problems is searched, because such characters are fine within a text.

use std::collections::BTreeSet;

use super::problem::{DocPath, FilePosition, Problem, Problems};

/// The number of lines that are named. The advice is the same for all.
const LINES_MAX: usize = 5;

/// Returns the name of a character that looks like a space or like nothing.
fn invisible_name(char: char) -> Option<&'static str> {
    match char {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => Some("no-break space"),
        '\u{ad}' => Some("soft hyphen"),
        '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => Some("zero-width character"),
        _ if char.is_whitespace() && !char.is_ascii() => Some("unusual space"),
        _ => None,
    }
}

fn describe(char: char) -> Option<String> {
    invisible_name(char).map(|name| format!("{name} U+{:04X}", u32::from(char)))
}

/// Replaces the invisible characters in a message by their names.
pub(super) fn show_invisible(message: String) -> String {
    if message.is_ascii() {
        return message;
    }
    let shown = |char| describe(char).map_or_else(|| char.to_string(), |name| format!("<{name}>"));
    message.chars().map(shown).collect()
}

/// Puts the likely causes before the problems of a file, if it has any.
pub(super) fn name_causes(file: &str, text: &str, problems: &mut Problems) {
    if problems.0.is_empty() {
        return;
    }
    let problem_lines: BTreeSet<usize> = (problems.0.iter())
        .filter_map(|problem| Some(problem.position?.line))
        .collect();
    let causes = (1..).zip(text.lines()).filter_map(|(line, content)| {
        let (column, message, advice) = if is_fence(content) {
            let message = "this line is the fence of a Markdown block, not YAML".to_owned();
            (1, message, "keep only the lines between the fences")
        } else {
            let (column, name) = find_invisible(content, problem_lines.contains(&line))?;
            let message = format!(
                "an invisible character is here, which YAML does not take as a space: {name}"
            );
            (
                column,
                message,
                "replace each one in the file with a plain space, or delete it",
            )
        };
        let place = Some(FilePosition { line, column });
        let cause = Problem::new(file, place, &DocPath::root(), message);
        Some(cause.with_suggestion(Some(advice.to_owned())))
    });
    problems.0.splice(..0, causes.take(LINES_MAX));
}

/// A fence within a text of the document is indented.
fn is_fence(line: &str) -> bool {
    line.starts_with("```") || line.starts_with("~~~")
}

/// Returns the column and the name of a line's first invisible character, if the line has a problem, or if the
/// character is where YAML needs a space: in the indentation, or after a dash or a key.
fn find_invisible(line: &str, has_problem: bool) -> Option<(usize, String)> {
    let (at, name) = (line.char_indices()).find_map(|(at, char)| Some((at, describe(char)?)))?;
    let before = line.get(..at)?;
    let key = before.trim_start_matches([' ', '-']);
    let is_structure = key.is_empty() || key.ends_with(':') && !key.contains([' ', '#']);
    (has_problem || is_structure).then(|| (before.chars().count() + 1, name))
}
