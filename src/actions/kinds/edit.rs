//! `edit`: changes lines of a configuration file, restores the original, and checks whether lines exist.
//!
//! The original is saved next to the file before the file is changed. The file is replaced as a whole, but only
//! if it is still as it was read. The original is restored only if the file is still as the edit left it;
//! changes by others are reported and kept.

use std::collections::BTreeMap;

use crate::{kinds::files::read_files, prelude::*};
use aurora::flags_file::diff;
use hosts::{FileContent, Replacement};

fields! {
    /// Lines of a text file on the host.
    pub enum Edit {
        /// Change lines, each identified by its beginning. `{ "PORT=": "8080" }` changes the line that begins with `PORT=`
        /// into `PORT=8080`, also if it is indented, or adds it at the end. A list item such as `- --port=` is added after
        /// the last similar one. The change is refused if several lines begin like this. You see the difference first, and
        /// the original is kept next to the file.
        Set {
            /// The file.
            file: Text,
            /// The beginning of each line, and the text after it.
            lines: BTreeMap<String, Text>,
            /// The path of the saved original; set automatically before the action runs.
            keep: Option<Text> = default,
        },
        /// Restore the original, unless someone else changed the file since.
        Restore {
            /// The file.
            file: Text,
            /// The changed lines.
            lines: BTreeMap<String, Text>,
            /// The path of the saved original.
            keep: Text,
        },
        /// Check: the file has these lines.
        Has {
            /// The file.
            file: Text,
            /// The beginning of each line, and the text after it.
            lines: BTreeMap<String, Text>,
        },
    }
}

impl Edit {
    fn parts(&self) -> (&Text, &Lines) {
        match self {
            Self::Set { file, lines, .. }
            | Self::Restore { file, lines, .. }
            | Self::Has { file, lines } => (file, lines),
        }
    }
}

impl Spec for Edit {
    fn change(&self) -> Option<Change> {
        let (inverse, happened) = match self {
            Self::Set { file, lines, keep } => {
                let (file, lines) = (file.clone(), lines.clone());
                let inverse = keep.clone().map(|keep| Self::Restore {
                    file: file.clone(),
                    lines: lines.clone(),
                    keep,
                });
                (inverse, Some(Self::Has { file, lines }))
            }
            Self::Restore { .. } => (None, None),
            Self::Has { .. } => return None,
        };
        Some(Change {
            inverse: inverse.map(Kind::from),
            happened: happened.map(Kind::from),
            may_leave_a_part: true,
            ..Change::new("edits a file")
        })
    }

    fn outputs(&self) -> Option<Vec<String>> {
        Some(Vec::new())
    }

    fn describe(&self) -> String {
        let (file, lines) = self.parts();
        let lines = lines
            .iter()
            .map(|(begins, rest)| format!("`{begins}{rest}`"))
            .joined(", ");
        match self {
            Self::Set { .. } => format!("edit {file}: {lines}"),
            Self::Restore { keep, .. } => format!("restore {file} from {keep}"),
            Self::Has { .. } => format!("{file} has {lines}"),
        }
    }

    fn settle_names(&mut self, tag: &str) {
        if let Self::Set { file, keep, .. } = self {
            keep.get_or_insert(Text(format!("{file}.before-{tag}")));
        }
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        let (_, lines) = self.parts();
        if lines.is_empty() {
            checker.error(path, "there is no line: add one to `lines`");
        }
        for begins in lines.keys().filter(|begins| begins.trim().is_empty()) {
            checker.error(
                path,
                format!("{begins:?} matches every line: write how the line begins"),
            );
        }
    }
}

/// Maximum number of shown diff lines.
const DIFF_LINES: usize = 60;

type Lines = BTreeMap<String, Text>;

#[async_trait]
impl Action for Edit {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let Self::Has { file, lines } = self else {
            return not_a_check();
        };
        let [found] = read_files(context, [file.as_str()]).await?;
        let Some(found) = found else {
            return Ok(Report::fails(format!("{file} does not exist")));
        };
        let text = text_of(file, &found)?;
        let has = edited(text, lines).is_ok_and(|made| made == text);
        let words = if has {
            "has the required lines"
        } else {
            "does not have the required lines"
        };
        Ok(passes_if(has, format!("{file} {words}")))
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        match self {
            Self::Set {
                file,
                lines,
                keep: Some(keep),
            } => set(context, file, lines, keep.as_str()).await,
            Self::Set { keep: None, .. } => failed("it is not defined where the original is kept"),
            Self::Restore { file, lines, keep } => {
                restore(context, file, lines, keep.as_str()).await
            }
            Self::Has { .. } => not_an_action(),
        }
    }

    async fn predict(&self, context: &Context<'_>) -> Result<Option<Prediction>, ActionError> {
        Ok(Some(match self {
            Self::Set { file, lines, .. } => {
                let (_, _, diff) = prepare(context, file, lines).await?;
                feasible(format!("would edit {file}")).with(diff)
            }
            Self::Restore { file, .. } => feasible(format!("would restore the original {file}")),
            Self::Has { .. } => return Ok(None),
        }))
    }
}

/// Returns the text with the new lines. Each replaces the line with the same beginning, or is added at the end.
fn edited(text: &str, lines: &Lines) -> Result<String, String> {
    let mut all: Vec<String> = text.split_inclusive('\n').map(str::to_owned).collect();
    for (begins, rest) in lines {
        let mut own = all
            .iter_mut()
            .filter(|line| line.trim_start().starts_with(begins.trim_start()));
        match (own.next(), own.next()) {
            (Some(_), Some(_)) => return Err(format!("more than one line begins with {begins:?}")),
            (Some(line), None) => {
                let before: String = line
                    .chars()
                    .take_while(|char| matches!(char, ' ' | '\t'))
                    .collect();
                let end = if line.ends_with('\n') { "\n" } else { "" };
                *line = format!("{before}{}{rest}{end}", begins.trim_start());
            }
            (None, _) => {
                if let Some(last) = all.last_mut().filter(|last| !last.ends_with('\n')) {
                    last.push('\n');
                }
                let (at, before) = place_of_a_new_line(&all, begins);
                all.insert(at, format!("{before}{begins}{rest}\n"));
            }
        }
    }
    Ok(all.concat())
}

/// Returns the place and the indentation of a new line. An item of a YAML list goes after the last similar one.
fn place_of_a_new_line(all: &[String], begins: &str) -> (usize, String) {
    let dashes = begins.len() - begins.trim_start_matches(['-', ' ']).len();
    let is_like_it =
        |line: &str| begins.starts_with("- ") && line.trim_start().starts_with(&begins[..dashes]);
    match all.iter().enumerate().rfind(|(_, line)| is_like_it(line)) {
        Some((at, line)) => (
            at + 1,
            line.chars().take_while(|char| *char == ' ').collect(),
        ),
        None => (all.len(), String::new()),
    }
}

fn text_of<'a>(file: &Text, found: &'a FileContent) -> Result<&'a str, String> {
    std::str::from_utf8(&found.bytes).map_err(|_| format!("{file} is not UTF-8 text"))
}

/// Returns the file, the edited text and the diff.
async fn prepare(
    context: &Context<'_>,
    file: &Text,
    lines: &Lines,
) -> Result<(FileContent, String, Vec<String>), ActionError> {
    let [found] = read_files(context, [file.as_str()]).await?;
    let found = found.ok_or_else(|| ActionError::Refused(format!("{file} does not exist")))?;
    let text = text_of(file, &found).map_err(ActionError::Refused)?;
    let made = edited(text, lines).map_err(|why| ActionError::Refused(format!("{file}: {why}")))?;
    let diff = diff_lines(text, &made);
    Ok((found, made, diff))
}

fn diff_lines(one: &str, other: &str) -> Vec<String> {
    diff(one, other)
        .lines()
        .take(DIFF_LINES)
        .map(clean::line)
        .collect()
}

async fn set(context: &Context<'_>, file: &Text, lines: &Lines, keep: &str) -> ActionResult {
    let (found, made, diff) = prepare(context, file, lines).await?;
    if made.as_bytes() == found.bytes {
        return Ok(Report::holds(format!(
            "{file} already has the required lines"
        )));
    }
    context.sink.note(&diff.join("\n"));
    context.cancel_if_stopped("stopped before anything was changed")?;
    let change = Replacement {
        seen: Some(&found.bytes),
        with: made.as_bytes(),
        like: &found.stat.attributes,
        keep: Some(keep),
    };
    context.host.replace(file.as_str(), &change).await?;
    Ok(Report::holds(format!("edited {file}; the original is at {keep}")).with_details(diff))
}

async fn restore(context: &Context<'_>, file: &Text, lines: &Lines, keep: &str) -> ActionResult {
    let [current, kept] = read_files(context, [file.as_str(), keep]).await?;
    let Some(kept) = kept else {
        return Ok(Report::holds(format!(
            "{file} was not edited: {keep} does not exist"
        )));
    };
    let original = text_of(file, &kept).map_err(ActionError::Failed)?;
    let current = current.map(|current| current.bytes).unwrap_or_default();
    if current != kept.bytes {
        let ours = edited(original, lines).map_err(ActionError::Failed)?;
        if current != ours.as_bytes() {
            let since = diff_lines(&ours, &String::from_utf8_lossy(&current)).join("\n");
            return refused(format!(
                "someone has changed {file} since. It was not touched; the original is at {keep}\n{since}"
            ));
        }
        let change = Replacement {
            seen: Some(&current),
            with: &kept.bytes,
            like: &kept.stat.attributes,
            keep: None,
        };
        context.host.replace(file.as_str(), &change).await?;
    }
    context.host.remove(keep).await?;
    Ok(Report::holds(format!("restored the original {file}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_changed_where_it_stands_and_added_where_there_is_none() {
        let edit = |text: &str, begins: &str, rest: &str| {
            edited(
                text,
                &BTreeMap::from([(begins.to_owned(), Text::from(rest))]),
            )
        };
        for (text, begins, rest, wanted) in [
            ("A=1\nB=2\n", "B=", "3", "A=1\nB=3\n"),
            ("A=1\n", "B=", "3", "A=1\nB=3\n"),
            ("A=1", "B=", "3", "A=1\nB=3\n"),
            ("", "B=", "3", "B=3\n"),
            (
                "x:\n    - --state=new\n",
                "- --state=",
                "existing",
                "x:\n    - --state=existing\n",
            ),
            ("#B=1\nB=2", "B=", "3", "#B=1\nB=3"),
            (
                "x:\n  - --a=1\n  - --b=2\ny:\n- z\n",
                "- --c=",
                "3",
                "x:\n  - --a=1\n  - --b=2\n  - --c=3\ny:\n- z\n",
            ),
        ] {
            assert_eq!(edit(text, begins, rest).as_deref(), Ok(wanted), "{text:?}");
        }
        assert!(edit("B=1\nB=2\n", "B=", "3").is_err());
    }
}
