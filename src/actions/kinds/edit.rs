//! `edit`: changes lines of a configuration file, restores the original, and checks whether lines exist.
//!
//! The original is saved next to the file before the file is changed. The file is replaced as a whole, but only
//! if it is still as it was read. The original is restored only if the file is still as the edit left it;
//! changes by others are reported and kept.

use std::collections::BTreeMap;

use crate::{
    kinds::files::read_files,
    needs::{self, Need},
    prelude::*,
};
use hosts::{FileContent, Replacement, parent_dir};
use text::diff::diff;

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
    fn file_and_lines(&self) -> (&Text, &LineEdits) {
        match self {
            Self::Set { file, lines, .. }
            | Self::Restore { file, lines, .. }
            | Self::Has { file, lines } => (file, lines),
        }
    }
}

impl Spec for Edit {
    fn change(&self) -> Option<ChangeSpec> {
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
        Some(ChangeSpec {
            inverse: inverse.map(Kind::from),
            happened_check: happened.map(Kind::from),
            may_leave_partial: true,
            ..ChangeSpec::new("edits a file")
        })
    }

    fn outputs(&self) -> Option<Vec<String>> {
        Some(Vec::new())
    }

    fn describe(&self) -> String {
        let (file, lines) = self.file_and_lines();
        let lines = lines
            .iter()
            .map(|(prefix, rest)| format!("`{prefix}{rest}`"))
            .joined(", ");
        match self {
            Self::Set { .. } => format!("edit {file}: {lines}"),
            Self::Restore { keep, .. } => format!("restore {file} from {keep}"),
            Self::Has { .. } => format!("{file} has {lines}"),
        }
    }

    fn assign_attempt_names(&mut self, tag: &str) {
        if let Self::Set { file, keep, .. } = self {
            keep.get_or_insert(Text(format!("{file}.before-{tag}")));
        }
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        let (_, lines) = self.file_and_lines();
        if lines.is_empty() {
            checker.error(path, "there is no line: add one to `lines`");
        }
        for prefix in lines.keys().filter(|prefix| prefix.trim().is_empty()) {
            checker.error(
                path,
                format!("{prefix:?} matches every line: write how the line begins"),
            );
        }
    }
}

/// Maximum number of shown diff lines.
const DIFF_LINES: usize = 60;

type LineEdits = BTreeMap<String, Text>;

#[async_trait]
impl ActionImpl for Edit {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let Self::Has { file, lines } = self else {
            return not_a_check();
        };
        let [content] = read_files(context, [file.as_str()]).await?;
        let Some(content) = content else {
            return Ok(Report::fails(format!("{file} does not exist")));
        };
        let text = text_of(file, &content)?;
        let has_lines = apply_edits(text, lines).is_ok_and(|new_text| new_text == text);
        let summary = if has_lines {
            "has the required lines"
        } else {
            "does not have the required lines"
        };
        Ok(passes_if(has_lines, format!("{file} {summary}")))
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        match self {
            Self::Set {
                file,
                lines,
                keep: Some(keep),
            } => set_lines(context, file, lines, keep.as_str()).await,
            Self::Set { keep: None, .. } => failed("it is not defined where the original is kept"),
            Self::Restore { file, lines, keep } => {
                restore(context, file, lines, keep.as_str()).await
            }
            Self::Has { .. } => not_an_action(),
        }
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        Ok(Some(match self {
            Self::Set { file, lines, .. } => {
                let (content, new_text, diff) = prepare_edit(context, file, lines).await?;
                if new_text.as_bytes() != content.bytes {
                    let path = file.as_str();
                    needs::require(
                        context,
                        &[Need::Write(parent_dir(path)), Need::Replace(path)],
                    )
                    .await?;
                }
                feasible(format!("would edit {file}")).with_details(diff)
            }
            Self::Restore { file, .. } => feasible(format!("would restore the original {file}")),
            Self::Has { .. } => return Ok(None),
        }))
    }
}

/// Returns the text with the new lines. Each replaces the line with the same beginning, or is added at the end.
fn apply_edits(text: &str, lines: &LineEdits) -> Result<String, String> {
    let mut file_lines: Vec<String> = text.split_inclusive('\n').map(str::to_owned).collect();
    for (prefix, rest) in lines {
        let mut matching = file_lines
            .iter_mut()
            .filter(|line| line.trim_start().starts_with(prefix.trim_start()));
        match (matching.next(), matching.next()) {
            (Some(_), Some(_)) => return Err(format!("more than one line begins with {prefix:?}")),
            (Some(line), None) => {
                let indent: String = line
                    .chars()
                    .take_while(|char| matches!(char, ' ' | '\t'))
                    .collect();
                let end = if line.ends_with('\n') { "\n" } else { "" };
                *line = format!("{indent}{}{rest}{end}", prefix.trim_start());
            }
            (None, _) => {
                if let Some(last) = file_lines.last_mut().filter(|last| !last.ends_with('\n')) {
                    last.push('\n');
                }
                let (index, indent) = insertion_point(&file_lines, prefix);
                file_lines.insert(index, format!("{indent}{prefix}{rest}\n"));
            }
        }
    }
    Ok(file_lines.concat())
}

/// Returns the place and the indentation of a new line. An item of a YAML list goes after the last similar one.
fn insertion_point(file_lines: &[String], prefix: &str) -> (usize, String) {
    let dashes = prefix.len() - prefix.trim_start_matches(['-', ' ']).len();
    let is_similar =
        |line: &str| prefix.starts_with("- ") && line.trim_start().starts_with(&prefix[..dashes]);
    match file_lines
        .iter()
        .enumerate()
        .rfind(|(_, line)| is_similar(line))
    {
        Some((index, line)) => (
            index + 1,
            line.chars().take_while(|char| *char == ' ').collect(),
        ),
        None => (file_lines.len(), String::new()),
    }
}

fn text_of<'a>(file: &Text, content: &'a FileContent) -> Result<&'a str, String> {
    std::str::from_utf8(&content.bytes).map_err(|_| format!("{file} is not UTF-8 text"))
}

/// Returns the file, the edited text and the diff.
async fn prepare_edit(
    context: &Context<'_>,
    file: &Text,
    lines: &LineEdits,
) -> Result<(FileContent, String, Vec<String>), ActionError> {
    let [content] = read_files(context, [file.as_str()]).await?;
    let content = content.ok_or_else(|| ActionError::Refused(format!("{file} does not exist")))?;
    let text = text_of(file, &content).map_err(ActionError::Refused)?;
    let new_text =
        apply_edits(text, lines).map_err(|why| ActionError::Refused(format!("{file}: {why}")))?;
    let diff = diff_lines(text, &new_text);
    Ok((content, new_text, diff))
}

fn diff_lines(old: &str, new: &str) -> Vec<String> {
    diff(old, new)
        .lines()
        .take(DIFF_LINES)
        .map(clean::line)
        .collect()
}

async fn set_lines(
    context: &Context<'_>,
    file: &Text,
    lines: &LineEdits,
    backup: &str,
) -> ActionResult {
    let (content, new_text, diff) = prepare_edit(context, file, lines).await?;
    if new_text.as_bytes() == content.bytes {
        return Ok(Report::passes(format!(
            "{file} already has the required lines"
        )));
    }
    context.sink.note(&diff.join("\n"));
    context.cancel_if_stopped("stopped before anything was changed")?;
    let change = Replacement {
        old_content: Some(&content.bytes),
        new_content: new_text.as_bytes(),
        attributes: &content.stat.attributes,
        backup_path: Some(backup),
    };
    context.host.replace(file.as_str(), &change).await?;
    Ok(Report::passes(format!("edited {file}; the original is at {backup}")).with_details(diff))
}

async fn restore(
    context: &Context<'_>,
    file: &Text,
    lines: &LineEdits,
    backup: &str,
) -> ActionResult {
    let [current, saved] = read_files(context, [file.as_str(), backup]).await?;
    let Some(saved) = saved else {
        let text = current.map(|current| String::from_utf8_lossy(&current.bytes).into_owned());
        let has_lines =
            text.is_some_and(|text| apply_edits(&text, lines).is_ok_and(|new| new == text));
        return Ok(Report::passes(if has_lines {
            format!(
                "nothing was restored, because {backup} does not exist: {file} had these lines before, or someone deleted its original"
            )
        } else {
            format!("{file} was not edited: {backup} does not exist")
        }));
    };
    let original = text_of(file, &saved).map_err(ActionError::Failed)?;
    let current = current.map(|current| current.bytes).unwrap_or_default();
    if current != saved.bytes {
        let expected = apply_edits(original, lines).map_err(ActionError::Failed)?;
        if current != expected.as_bytes() {
            let changes = diff_lines(&expected, &String::from_utf8_lossy(&current)).join("\n");
            return refused(format!(
                "someone has changed {file} since. It was not touched; the original is at {backup}\n{changes}"
            ));
        }
        let change = Replacement {
            old_content: Some(&current),
            new_content: &saved.bytes,
            attributes: &saved.stat.attributes,
            backup_path: None,
        };
        context.host.replace(file.as_str(), &change).await?;
    }
    context.host.remove(backup).await?;
    Ok(Report::passes(format!("restored the original {file}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_replaced_in_place_or_added_if_missing() {
        let edit = |text: &str, prefix: &str, rest: &str| {
            apply_edits(
                text,
                &BTreeMap::from([(prefix.to_owned(), Text::from(rest))]),
            )
        };
        for (text, prefix, rest, wanted) in [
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
            assert_eq!(edit(text, prefix, rest).as_deref(), Ok(wanted), "{text:?}");
        }
        assert!(edit("B=1\nB=2\n", "B=", "3").is_err());
    }
}
