//! `edit`: writes a configuration file or changes its lines, restores the original, and checks its contents.
//!
//! The original is saved next to the file before the file is changed. The file is replaced as a whole, but only
//! if it is still as it was read. The original is restored only if the file is still as the edit left it;
//! changes by others are reported and kept.

mod ini;
mod lines;

use std::{collections::BTreeMap, path::Path};

use crate::{
    kinds::files::{Files, check_path, read_files, with_mode},
    needs::{self, Need},
    prelude::*,
};
use hosts::{Attributes, FileContent, Replacement, parent_dir};
use runbook::kind::file_name;
use text::{diff::diff, digest::sha256_hex, mask};

fields! {
    /// A text file on the host.
    pub enum Edit {
        /// Change lines, each identified by its beginning. `{ "PORT=": "8080" }` changes the line that begins with `PORT=`
        /// into `PORT=8080`, also if it is indented, or adds it at the end. A list item such as `- --port=` is added after
        /// the last similar one. The change is refused if several lines begin like this. The key `w` shows the difference, and
        /// the original is kept next to the file, under a hidden name.
        Set {
            /// The file.
            file: Text,
            /// The beginning of each line, and the text after it.
            lines: BTreeMap<String, Text>,
            /// The path of the saved original. Without it, `.NAME.before-…~` next to the file. If your server reads
            /// even such names, choose another directory.
            keep: Option<Text> = default,
            /// A section of an INI file, such as `mysqld`. The keys of `lines` are then names of settings in it:
            /// `{ port: "3307" }` also changes `port = 3306`. A comment after the old value goes with it.
            /// A missing setting or section is added. An indented `name = value` is a setting of its own. A setting is
            /// refused if it ends with a backslash, if indented bare text follows it, or if the file writes it in another case.
            section: Option<Text> = default,
        },
        /// Write a whole file. The key `w` shows the difference. An existing file keeps its owner and mode, and its original
        /// is kept next to it. A new file gets the owner of its directory, and the undo removes it.
        Write {
            /// The file.
            file: Text,
            /// Its contents. They can be empty.
            text: Text,
            /// The permissions of a new file, such as `"600"`. Without it, `"644"`.
            mode: Option<String> = default,
            /// The path of the saved original. Without it, `.NAME.before-…~` next to the file. If your server reads
            /// even such names, choose another directory.
            keep: Option<Text> = default,
        },
        /// Restore the original, unless someone else changed the file since.
        Restore {
            /// The file.
            file: Text,
            /// The changed lines.
            lines: BTreeMap<String, Text> = default,
            /// The path of the saved original.
            keep: Text,
            /// The section of these lines.
            section: Option<Text> = default,
            /// The contents, after `write`.
            text: Option<Text> = default,
        },
        /// Check: the file has these lines.
        Has {
            /// The file.
            file: Text,
            /// The beginning of each line, and the text after it.
            lines: BTreeMap<String, Text>,
            /// A section of an INI file, as for `set`.
            section: Option<Text> = default,
        },
        /// Check: the file has exactly these contents.
        Equals {
            /// The file.
            file: Text,
            /// The contents.
            text: Text,
        },
    }
}

/// What a file must contain.
#[derive(Clone, Copy)]
enum Wanted<'a> {
    /// These lines, perhaps in a section.
    Lines(&'a LineEdits, Option<&'a Text>),
    Whole(&'a Text),
}

impl Wanted<'_> {
    fn apply(self, text: &str) -> Result<String, String> {
        match self {
            Self::Lines(lines, None) => lines::apply_edits(text, lines),
            Self::Lines(lines, Some(section)) => {
                ini::check_unambiguous(text, section.as_str(), lines)?;
                ini::set_in_section(text, section.as_str(), lines, ini::SEPARATORS)
            }
            Self::Whole(whole) => Ok(whole.0.clone()),
        }
    }

    /// What the edit may have made of a text. Releases before 0.5 knew only `=` in a section, and refused less.
    fn results(self, text: &str) -> Vec<String> {
        let released = match self {
            Self::Lines(lines, Some(section)) => {
                ini::set_in_section(text, section.as_str(), lines, &['=']).ok()
            }
            _ => None,
        };
        self.apply(text).into_iter().chain(released).collect()
    }

    fn is_in(self, text: &str) -> bool {
        self.apply(text).is_ok_and(|new_text| new_text == text)
    }

    fn describe(self) -> String {
        match self {
            Self::Lines(lines, section) => {
                let lines = lines.iter().map(|(key, rest)| {
                    let sign = text_if(
                        section.is_some() && !key.contains('=') && !rest.0.is_empty(),
                        "=",
                    );
                    format!("`{key}{sign}{rest}`")
                });
                lines.joined(", ") + &phrase(" in the section ", section, "")
            }
            Self::Whole(text) if text.0.is_empty() => "no contents".to_owned(),
            Self::Whole(text) => format!("the contents\n{}", text.0.trim_end()),
        }
    }
}

impl Edit {
    fn file_and_wanted(&self) -> (&Text, Wanted<'_>) {
        match self {
            Self::Write { file, text, .. }
            | Self::Equals { file, text }
            | Self::Restore {
                file,
                text: Some(text),
                ..
            } => (file, Wanted::Whole(text)),
            Self::Set {
                file,
                lines,
                section,
                ..
            }
            | Self::Restore {
                file,
                lines,
                section,
                ..
            }
            | Self::Has {
                file,
                lines,
                section,
            } => (file, Wanted::Lines(lines, section.as_ref())),
        }
    }
}

output_words! {
    enum FileWas {
        Equal = "equal",
        Absent = "absent",
    }
}

outputs! {
    /// Only for the undo.
    struct Edited {
        was: Option<FileWas>,
    }
}

impl Spec for Edit {
    fn facts(&self) -> runbook::kind::KindFacts<'_> {
        runbook::kind::KindFacts {
            original: match self {
                Self::Restore { keep, .. } => Some(keep),
                _ => None,
            },
            ..Default::default()
        }
    }

    fn change(&self) -> Option<ChangeSpec> {
        let (inverse, happened) = match self.clone() {
            Self::Set {
                file,
                lines,
                keep,
                section,
            } => {
                let inverse = keep.map(|keep| Self::Restore {
                    file: file.clone(),
                    lines: lines.clone(),
                    keep,
                    section: section.clone(),
                    text: None,
                });
                (
                    inverse,
                    Some(Self::Has {
                        file,
                        lines,
                        section,
                    }),
                )
            }
            Self::Write {
                file, text, keep, ..
            } => {
                let inverse = keep.map(|keep| Self::Restore {
                    file: file.clone(),
                    lines: LineEdits::new(),
                    keep,
                    section: None,
                    text: Some(text.clone()),
                });
                (inverse, Some(Self::Equals { file, text }))
            }
            Self::Restore { .. } => (None, None),
            Self::Has { .. } | Self::Equals { .. } => return None,
        };
        Some(ChangeSpec {
            inverse: inverse.map(Kind::from),
            happened_check: happened.map(Kind::from),
            may_leave_partial: true,
            ..ChangeSpec::new("edits a file")
        })
    }

    fn one_line_field(&self) -> Option<&'static str> {
        Some("lines")
    }

    fn outputs(&self) -> OutputType {
        OutputType::NONE
    }

    fn describe(&self) -> String {
        let (file, wanted) = self.file_and_wanted();
        let wanted = wanted.describe();
        match self {
            Self::Set { .. } => format!("edit {file}: {wanted}"),
            Self::Write { mode, .. } => {
                format!("write {file}{} with {wanted}", phrase(" (mode ", mode, ")"))
            }
            Self::Restore { keep, text, .. } => format!(
                "restore {file} from {keep}{}",
                text_if(text.is_some(), ", if it existed before")
            ),
            Self::Has { .. } | Self::Equals { .. } => format!("{file} has {wanted}"),
        }
    }

    fn assign_attempt_names(&mut self, tag: &str) {
        if let Self::Set { file, keep, .. } | Self::Write { file, keep, .. } = self {
            // Servers that read a whole directory leave out hidden names, or those that end with a tilde.
            let name = file_name(file.as_str());
            let directory = file.0.strip_suffix(name).unwrap_or_default();
            keep.get_or_insert(Text(format!("{directory}.{name}.before-{tag}~")));
        }
    }

    fn lint(&self, checker: &mut Checker<'_>, path: &DocPath) {
        if let Some(why) = self.why_impossible() {
            checker.error(path, why);
        }
    }

    fn may_install_program(&self, program: &str) -> bool {
        matches!(self, Self::Write { file, .. } if file_name(file.as_str()) == file_name(program))
    }

    fn changed_nothing(&self, outputs: &Value) -> bool {
        matches!(self, Self::Write { .. }) && Edited::read(outputs).was == Some(FileWas::Equal)
    }

    fn inverse_after(&self, outputs: &Value) -> Option<Kind> {
        match self {
            Self::Write { file, text, .. }
                if Edited::read(outputs).was == Some(FileWas::Absent) =>
            {
                Some(
                    Files::Remove {
                        path: file.clone(),
                        only_if_sha256: Some(Text(sha256_hex(text.as_str()))),
                    }
                    .into(),
                )
            }
            _ => None,
        }
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        if let Self::Write { mode, .. } = self
            && let Err(why) = parse_mode(mode.as_deref())
        {
            checker.error(path, why);
        }
        let (_, Wanted::Lines(lines, _)) = self.file_and_wanted() else {
            return;
        };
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

impl ActionImpl for Edit {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        if self.change().is_some() {
            return not_a_check();
        }
        let (file, wanted) = self.file_and_wanted();
        let [content] = read_files(context, [file.as_str()]).await?;
        let Some(content) = content else {
            return Ok(Report::fails(format!("{file} does not exist")));
        };
        let text = text_of(file, &content)?;
        let has_lines = match wanted.apply(text) {
            Ok(new_text) => new_text == text,
            Err(why) => {
                return Ok(Report::fails(format!(
                    "{file} does not have the required lines: {why}"
                )));
            }
        };
        let summary = if has_lines {
            "has the required lines"
        } else {
            "does not have the required lines"
        };
        Ok(passes_if(has_lines, format!("{file} {summary}")))
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let (file, wanted) = self.file_and_wanted();
        match self {
            Self::Set {
                keep: Some(keep), ..
            }
            | Self::Write {
                keep: Some(keep), ..
            } => write(context, file, self.prepare(context).await?, keep.as_str()).await,
            Self::Set { .. } | Self::Write { .. } => {
                failed("it is not defined where the original is kept")
            }
            Self::Restore { keep, .. } => restore(context, file, wanted, keep.as_str()).await,
            Self::Has { .. } | Self::Equals { .. } => not_an_action(),
        }
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        Ok(Some(match self {
            Self::Set { file, .. } | Self::Write { file, .. } => {
                let edit = self.prepare(context).await?;
                if edit.old_text.as_ref() != Some(&edit.new_text) {
                    let path = file.as_str();
                    needs::require(
                        context,
                        &[Need::Write(parent_dir(path)), Need::Replace(path)],
                    )
                    .await?;
                }
                let verb = if edit.old_text.is_some() {
                    "edit"
                } else {
                    "create"
                };
                feasible(format!("would {verb} {file}")).with_details(edit.diff())
            }
            Self::Restore { file, .. } => feasible(format!("would restore the original {file}")),
            Self::Has { .. } | Self::Equals { .. } => return Ok(None),
        }))
    }
}

fn parse_mode(mode: Option<&str>) -> Result<u32, String> {
    let text = mode.unwrap_or("644");
    u32::from_str_radix(text, 8)
        .ok()
        .filter(|mode| *mode <= 0o777)
        .ok_or_else(|| format!("`{text}` is no mode: write three octal digits, such as \"600\""))
}

fn text_of<'a>(file: &Text, content: &'a FileContent) -> Result<&'a str, String> {
    std::str::from_utf8(&content.bytes).map_err(|_| format!("{file} is not UTF-8 text"))
}

/// A file before and after its change.
struct PreparedEdit {
    /// `None` for a new file.
    old_text: Option<String>,
    new_text: String,
    attributes: Attributes,
    /// The signs of the lines in its differences that the runbook names.
    named: &'static str,
}

impl PreparedEdit {
    fn diff(&self) -> Vec<String> {
        let old = self.old_text.as_deref().unwrap_or_default();
        diff_lines(old, &self.new_text, self.attributes, self.named)
    }
}

impl Edit {
    /// Says why it fails on every host.
    fn why_impossible(&self) -> Option<String> {
        match self {
            Self::Set { file, keep: Some(keep), .. } | Self::Write { file, keep: Some(keep), .. } if Path::new(file.as_str()) == Path::new(keep.as_str()) =>
                Some("`keep` is the file itself, so its original would be lost: name another path, or leave `keep` out".to_owned()),
            _ => self.file_and_wanted().0.as_str().is_empty().then(|| "`file` is empty: write its path".to_owned()),
        }
    }

    async fn prepare(&self, context: &Context<'_>) -> Result<PreparedEdit, ActionError> {
        let (file, wanted) = self.file_and_wanted();
        if let Some(why) = self.why_impossible() {
            return refused(why);
        }
        let [content] = read_files(context, [file.as_str()]).await?;
        let (old_text, attributes) = match (&content, self) {
            (Some(content), _) => (
                Some(text_of(file, content).map_err(ActionError::Refused)?),
                content.stat.attributes,
            ),
            (None, Self::Write { mode, .. }) => {
                check_path(file.as_str(), None)?;
                let directory = parent_dir(file.as_str());
                // With the slash, a link is followed.
                let Some(stat) = context.stat(&format!("{directory}/")).await? else {
                    return refused(format!("{directory} does not exist: create it first"));
                };
                let mode = parse_mode(mode.as_deref()).map_err(ActionError::Refused)?;
                (None, with_mode(stat.attributes, mode))
            }
            (None, _) => return refused(format!("{file} does not exist")),
        };
        let new_text = wanted
            .apply(old_text.unwrap_or_default())
            .or_else(|why| refused(format!("{file}: {why}")))?;
        Ok(PreparedEdit {
            old_text: old_text.map(str::to_owned),
            new_text,
            attributes,
            named: match wanted {
                Wanted::Lines(..) => "+-",
                Wanted::Whole(_) => "+",
            },
        })
    }
}

/// The differences without passwords. If others may not read the file, any value may be one, so values are shown only
/// in lines with one of the signs in `named`.
fn diff_lines(old: &str, new: &str, file: Attributes, named: &str) -> Vec<String> {
    let is_private = file.mode & 0o004 == 0;
    let masked = |line: &str| match line.split_at_checked(1) {
        Some((sign @ (" " | "+" | "-"), text)) if is_private && !named.contains(sign) => {
            format!("{sign}{}", mask::every_value(text))
        }
        Some((sign, text)) => format!("{sign}{}", mask::secret_values(text)),
        None => String::new(),
    };
    let diff = diff(old, new);
    diff.lines()
        .take(DIFF_LINES)
        .map(|line| clean::line(masked(line)).to_string())
        .collect()
}

async fn write(
    context: &Context<'_>,
    file: &Text,
    edit: PreparedEdit,
    backup: &str,
) -> ActionResult {
    if edit.old_text.as_ref() == Some(&edit.new_text) {
        return Ok(
            Report::passes(format!("{file} already has the required lines")).with_outputs(
                Edited {
                    was: Some(FileWas::Equal),
                }
                .into(),
            ),
        );
    }
    let diff = edit.diff();
    context.sink.note(&diff.join("\n"));
    context.cancel_if_stopped("stopped before anything was changed")?;
    let change = Replacement {
        old_content: edit.old_text.as_deref().map(str::as_bytes),
        new_content: edit.new_text.as_bytes(),
        attributes: &edit.attributes,
        backup_path: Some(backup),
    };
    context.host.replace(file.as_str(), &change).await?;
    let report = match edit.old_text {
        Some(_) => Report::passes(format!("edited {file}; the original is at {backup}")),
        None => Report::passes(format!("created {file}")).with_outputs(
            Edited {
                was: Some(FileWas::Absent),
            }
            .into(),
        ),
    };
    Ok(report.with_details(diff))
}

async fn restore(
    context: &Context<'_>,
    file: &Text,
    wanted: Wanted<'_>,
    backup: &str,
) -> ActionResult {
    let [current, saved] = read_files(context, [file.as_str(), backup]).await?;
    let Some(saved) = saved else {
        let has_lines =
            current.is_some_and(|current| wanted.is_in(&String::from_utf8_lossy(&current.bytes)));
        if has_lines && matches!(wanted, Wanted::Whole(_)) {
            return Ok(Report::fails(format!(
                "{file} stays, because it is unknown whether it existed before. If it did not, remove it"
            )));
        }
        return Ok(Report::passes(if has_lines {
            format!(
                "nothing was restored, because {backup} does not exist: {file} had these lines before, or someone deleted its original"
            )
        } else {
            format!("{file} was not edited: {backup} does not exist")
        }));
    };
    let original = text_of(file, &saved).map_err(ActionError::Failed)?;
    let current = current.map_or_default(|current| current.bytes);
    if current != saved.bytes {
        let expected = wanted.results(original);
        if expected.iter().all(|text| current != text.as_bytes()) {
            let changes = diff_lines(
                expected.first().map_or(original, String::as_str),
                &String::from_utf8_lossy(&current),
                saved.stat.attributes,
                "",
            )
            .join("\n");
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
