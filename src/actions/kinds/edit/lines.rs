//! Changes lines of a text that are known by their beginning.

use super::LineEdits;

/// Returns the text with the new lines. Each replaces the line with the same beginning, or is added at the end.
pub(super) fn apply_edits(text: &str, lines: &LineEdits) -> Result<String, String> {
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

#[cfg(test)]
mod tests {
    use super::*;
    use runbook::text::Text;
    use std::collections::BTreeMap;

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
