//! Changes settings in one section of an INI file. Comments, spacing and all other lines stay as they are.

use super::LineEdits;

/// The signs between a name and its value.
pub(super) const SEPARATORS: &[char] = &['=', ':'];

/// Refuses settings that programs read in different ways. For some, bare text that is indented further continues the
/// line above, and `Port` is `port`. For others, both are settings of their own. An indented `name = value` always is.
pub(super) fn check_unambiguous(
    text: &str,
    section: &str,
    settings: &LineEdits,
) -> Result<(), String> {
    let section = section_name(section).unwrap_or(section.trim());
    let indent = |line: &str| line.len() - line.trim_start().len();
    let wanted = |line: &str| {
        let mut names = settings.keys().map(|key| setting_name(key));
        let exact = names
            .clone()
            .find(|name| separator(line, name, SEPARATORS).is_some());
        exact.or_else(|| {
            names.find(|name| {
                separator(&line.to_lowercase(), &name.to_lowercase(), SEPARATORS).is_some()
            })
        })
    };
    let (mut is_inside, mut open, mut is_continued) = (false, None::<&str>, false);
    for (number, line) in (1..)
        .zip(text.lines())
        .filter(|(_, line)| has_content(line))
    {
        let continues = open.filter(|first| {
            is_continued
                || indent(line) > indent(first)
                    && !is_assignment(line)
                    && !is_header_after(first, line)
        });
        let advice = if is_continued {
            "Remove the backslash and join these lines"
        } else {
            "Join these lines, indent them equally"
        };
        is_continued = line.ends_with('\\');
        if is_inside
            && let Some(name) = continues.and_then(|first| wanted(first).or_else(|| wanted(line)))
        {
            return Err(format!(
                "line {number} may continue the setting above it, so it is unclear what belongs to {name}. {advice}, or use `edit: write`"
            ));
        }
        if let Some(found) = section_name(line) {
            if continues.is_some() && (is_inside || found == section) {
                return Err(format!(
                    "line {number} may begin a section, or continue the setting above it. Remove its indentation, or use `edit: write`"
                ));
            }
            if found.eq_ignore_ascii_case(section) && found != section {
                return Err(format!(
                    "line {number} writes [{section}] in another case. Use the same spelling in the file and in the runbook"
                ));
            }
            (is_inside, open) = (found == section, None);
            continue;
        }
        open = continues.or(Some(line));
        if is_inside
            && let Some(name) = wanted(line)
            && separator(line, name, SEPARATORS).is_none()
        {
            return Err(format!(
                "line {number} writes {name} in another case. Use the same spelling in the file and in the runbook"
            ));
        }
    }
    if is_continued && (is_inside || text.lines().all(|line| section_name(line) != Some(section))) {
        return Err(format!(
            "line {} or the last setting above it ends with `\\`, so a new line would continue it. Remove that mark",
            text.lines().count()
        ));
    }
    Ok(())
}

/// True for `name = value`, but not for an address with a query or for `package>=1`. Samba has names such as
/// `idmap config * : range`.
fn is_assignment(line: &str) -> bool {
    let is_in_name = |char: char| char.is_alphanumeric() || " \t_-.:*".contains(char);
    line.split_once('=').is_some_and(|(name, value)| {
        !name.trim().is_empty() && name.chars().all(is_in_name) && !value.starts_with('=')
    })
}

/// True for `[name]` below a complete setting. Below `name =`, it may be the value.
fn is_header_after(setting: &str, line: &str) -> bool {
    let is_name = |name: &str| !name.contains([',', ':', '"', '\'']);
    section_name(line).is_some_and(is_name)
        && line.trim_end().ends_with(']')
        && !setting.trim_end().ends_with(['=', ':', ',', '['])
}

fn has_content(line: &str) -> bool {
    line.trim_start()
        .starts_with(|first| !"#;!".contains(first))
}

/// Returns the sign after the name, if the line has this setting. A switch counts as if it had the first sign.
fn separator(line: &str, name: &str, separators: &[char]) -> Option<char> {
    separators.iter().copied().find(|sign| {
        line.split(*sign)
            .next()
            .is_some_and(|before| before.trim() == name)
    })
}

/// Returns the text with these settings. A section can appear several times; new settings go into its last part.
pub(super) fn set_in_section(
    text: &str,
    section: &str,
    settings: &LineEdits,
    separators: &[char],
) -> Result<String, String> {
    let section = section_name(section).unwrap_or(section.trim());
    let end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let mut lines: Vec<String> = text.split_inclusive('\n').map(str::to_owned).collect();
    for (key, value) in settings {
        let name = setting_name(key);
        if [section, key, value.as_str()]
            .iter()
            .any(|part| part.contains(['\n', '\r']))
        {
            return Err(format!("{name} needs a value of one line"));
        }
        let (mut is_inside, mut last, mut matching) = (false, None, Vec::new());
        for (index, line) in lines.iter_mut().enumerate() {
            is_inside = section_name(line).map_or(is_inside, |found| found == section);
            if is_inside && has_content(line) {
                last = Some(index);
                matching.extend(separator(line, name, separators).map(|sign| (line, sign)));
            }
        }
        match matching.as_mut_slice() {
            [(line, sign)] => **line = with_value(line, *sign, value.as_str()),
            [] => {
                if let Some(line) = lines.last_mut().filter(|line| !line.ends_with('\n')) {
                    line.push_str(end);
                }
                let line = with_value(&format!("{key}{end}"), '=', value.as_str());
                match last {
                    Some(index) => lines.insert(index + 1, line),
                    None => lines.extend([format!("[{section}]{end}"), line]),
                }
            }
            _ => {
                return Err(format!(
                    "[{section}] sets {name} more than once: remove all but one of these lines"
                ));
            }
        }
    }
    Ok(lines.concat())
}

fn section_name(line: &str) -> Option<&str> {
    let header = line
        .trim_start_matches('\u{feff}')
        .trim_start()
        .strip_prefix('[')?;
    Some(header.split_once(']')?.0.trim())
}

fn setting_name(line: &str) -> &str {
    line.split_once('=').map_or(line, |(name, _)| name).trim()
}

/// A name without `=` is a switch, such as `skip-networking`. It stays one if the value is empty.
fn with_value(line: &str, sign: char, value: &str) -> String {
    let (setting, end) = line.split_at(line.trim_end_matches(['\r', '\n']).len());
    match setting.split_once(sign) {
        Some((name, old)) => {
            let (gap, _) = old.split_at(old.len() - old.trim_start().len());
            format!("{name}{sign}{gap}{}{end}", value.trim_start())
        }
        None if value.is_empty() => line.to_owned(),
        None => format!("{setting}={}{end}", value.trim_start()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_named_setting_of_the_named_section_changes() {
        let set = |text: &str, key: &str, value: &str| {
            let lines = LineEdits::from([(key.to_owned(), value.into())]);
            super::super::Wanted::Lines(&lines, Some(&"db".into())).apply(text)
        };
        for (text, key, value, wanted) in [
            (
                "[a]\nport=1\n[db]\nport = 1\nports=1\n",
                "port",
                "2",
                "[a]\nport=1\n[db]\nport = 2\nports=1\n",
            ),
            (
                "[db] # x\n#port=1\n\n[a]\n",
                "port = ",
                "2",
                "[db] # x\nport = 2\n#port=1\n\n[a]\n",
            ),
            (
                "[db]\nport=1\n[a]\n[db]\n",
                "port=",
                "2",
                "[db]\nport=2\n[a]\n[db]\n",
            ),
            (
                "[a]\r\nport=1",
                "port",
                "2",
                "[a]\r\nport=1\r\n[db]\r\nport=2\r\n",
            ),
            (
                "[db]\n!includedir /x\n",
                "quick",
                "",
                "[db]\nquick\n!includedir /x\n",
            ),
            ("[db]\nurl: a?b=c\n", "url", "d", "[db]\nurl: d\n"),
            (
                "[db]\n  a = 1\n    2\n  port = 1\n",
                "port",
                "2",
                "[db]\n  a = 1\n    2\n  port = 2\n",
            ),
        ] {
            assert_eq!(set(text, key, value).as_deref(), Ok(wanted));
            assert_eq!(set(wanted, key, value).as_deref(), Ok(wanted));
        }
        assert!(set("[db]\nport=1\nport=3\n", "port", "2").is_err());
        for unclear in [
            "port = 1\n  3",
            "port = 1\n\n# c\n  3",
            "a =\n  b\n  port",
            "port = 1\n  db2:5432",
            "port = 1\n  [::1]",
            "port = 1\n  http://db2/?a=b",
            "port =\n  package==1",
            "port = 1 \\\n  a = 3",
            "a = 1 \\\n  port = 1",
            "a = 1\n  port = 1\n    3",
            "port = 1 \\\n3",
            "Port = 1",
            "[DB]",
            "a = 1 \\",
            "a =\n  [n]\nport = 1",
        ] {
            assert!(
                set(&format!("[db]\n{unclear}\n"), "port", "2")
                    .unwrap_err()
                    .starts_with("line "),
                "{unclear}"
            );
        }
        let continued = set("[db]\nport = 1 \\\n3\n", "port", "2");
        assert!(continued.unwrap_err().contains("backslash"));
        assert!(set("", "port", "2\n[a]").is_err());
    }

    #[test]
    fn an_indented_setting_is_one_of_its_own() {
        let lines = LineEdits::from([("read only".to_owned(), "no".into())]);
        for text in [
            "[db]\nread only = yes\n\n  # Tuning\n  max_connections = 500\n  quick\n",
            "[db]\r\n read only = yes\r\n\t\tidmap config * : range = 1-9\r\n",
            "[global]\na = 1\n   [db]\nread only = yes\n   [share]\n",
            "[db]\nvalid users =\n   read only = yes\n      path=/srv\n",
            "[db]\nuser = mysql\n  skip-networking\n  read only = yes\n",
        ] {
            let edited = super::super::Wanted::Lines(&lines, Some(&"db".into())).apply(text);
            assert_eq!(edited, Ok(text.replace("yes", "no")));
        }
    }

    #[test]
    fn the_undo_knows_the_edit_of_an_earlier_release() {
        let lines = LineEdits::from([("port".to_owned(), "2".into())]);
        for (original, edited) in [
            ("[db]\nport: 1\n", "[db]\nport: 1\nport=2\n"),
            ("[db]\nport=1\n 3\n", "[db]\nport=2\n 3\n"),
        ] {
            assert!(
                super::super::Wanted::Lines(&lines, Some(&"db".into()))
                    .results(original)
                    .contains(&edited.to_owned())
            );
        }
    }
}
