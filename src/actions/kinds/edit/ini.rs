//! Changes settings in one section of an INI file. Comments, spacing and all other lines stay as they are.

use super::LineEdits;

/// Returns the text with these settings. A section can appear several times; new settings go into its last part.
pub(super) fn set_in_section(
    text: &str,
    section: &str,
    settings: &LineEdits,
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
            if is_inside
                && line
                    .trim_start()
                    .starts_with(|first| !"#;!".contains(first))
            {
                last = Some(index);
                matching.extend((setting_name(line) == name).then_some(line));
            }
        }
        match matching.as_mut_slice() {
            [line] => **line = with_value(line, value.as_str()),
            [] => {
                if let Some(line) = lines.last_mut().filter(|line| !line.ends_with('\n')) {
                    line.push_str(end);
                }
                let line = with_value(&format!("{key}{end}"), value.as_str());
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
fn with_value(line: &str, value: &str) -> String {
    let (setting, end) = line.split_at(line.trim_end_matches(['\r', '\n']).len());
    match setting.split_once('=') {
        Some((name, old)) => {
            let (gap, _) = old.split_at(old.len() - old.trim_start().len());
            format!("{name}={gap}{}{end}", value.trim_start())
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
            set_in_section(
                text,
                "db",
                &LineEdits::from([(key.to_owned(), value.into())]),
            )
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
        ] {
            assert_eq!(set(text, key, value).as_deref(), Ok(wanted));
            assert_eq!(set(wanted, key, value).as_deref(), Ok(wanted));
        }
        assert!(set("[db]\nport=1\nport=3\n", "port", "2").is_err());
        assert!(set("", "port", "2\n[a]").is_err());
    }
}
