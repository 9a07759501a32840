//! Fills the directory and free ports into the inventory of a practice system.

use std::{collections::BTreeMap, path::Path};

use anyhow::Context as _;

use driver::exit::bad_input;

/// The beginning of the names that are filled in. They look like the names that runbooks use.
const OPEN: &str = "{{ practice.";
const CLOSE: &str = " }}";

/// Replaces `{{ practice.dir }}` and `{{ practice.port.NAME }}`. Adds a free port for each name that has none yet.
pub fn fill_template(
    template: &str,
    dir: &Path,
    ports: &mut BTreeMap<String, u16>,
) -> anyhow::Result<String> {
    let mut pieces = template.split(OPEN);
    let mut text = pieces.next().unwrap_or_default().to_owned();
    // All stay open until the end, so that no port is found twice.
    let mut listeners = Vec::new();
    for piece in pieces {
        let (name, rest) = piece.split_once(CLOSE).unwrap_or((piece, ""));
        match name.strip_prefix("port.") {
            // A quoted word for a shell, in a YAML string.
            _ if name == "dir" && text.ends_with("\"'") => {
                text.push_str(&dir.display().to_string().replace('\'', r"'\\''"));
            }
            _ if name == "dir" => text.push_str(&dir.display().to_string()),
            Some(name) if is_variable_name(name) => {
                let port = match ports.get(name) {
                    Some(port) => *port,
                    None => {
                        let listener = practice::listen_on_free_port(practice::LOOPBACK)
                            .context("looking for a free port")?;
                        let port = listener.local_addr()?.port();
                        listeners.push(listener);
                        ports.insert(name.to_owned(), port);
                        port
                    }
                };
                text.push_str(&port.to_string());
            }
            _ => {
                let name = name.lines().next().unwrap_or_default();
                return Err(bad_input(format!(
                    "the inventory has {OPEN}{name}{CLOSE}. There are {OPEN}dir{CLOSE} and {OPEN}port.NAME{CLOSE}, with letters, \
                     digits and _ in the name"
                )));
            }
        }
        text.push_str(rest);
    }
    Ok(text)
}

/// True if a shell variable can have this name.
fn is_variable_name(name: &str) -> bool {
    !name.is_empty()
        && name
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || char == '_')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quote_in_the_directory_does_not_end_a_word_for_the_shell() {
        let template = r#""'{{ practice.dir }}/member' on""#;
        let text = fill_template(template, Path::new("/a'$(b c)'"), &mut BTreeMap::new()).unwrap();
        let line: String = serde_json::from_str(&text).unwrap();
        assert_eq!(shlex::split(&line).unwrap(), ["/a'$(b c)'/member", "on"]);
    }

    #[test]
    fn each_port_name_in_a_template_gets_one_port() {
        let mut ports = BTreeMap::from([("a".to_owned(), 4711)]);
        let template = "{{ practice.dir }}/x {{ practice.port.a }} {{ practice.port.b }} {{ practice.port.b }} {{ host.name }}";
        let text = fill_template(template, Path::new("/copy"), &mut ports).unwrap();
        let b = ports["b"];
        assert_eq!(text, format!("/copy/x 4711 {b} {b} {{{{ host.name }}}}"));
        for wrong in ["{{ practice.home }}", "{{ practice.port.a-b }}"] {
            assert!(fill_template(wrong, Path::new("/copy"), &mut ports).is_err());
        }
    }
}
