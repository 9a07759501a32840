//! Inserts the scripts next to a runbook into its text when a session begins. The record, a resumed session and
//! another machine then have them, too, and a changed script gives the plan another digest.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::{
    checker::Checker,
    locate::{YamlContent, decode, parse_structure},
    problem::DocPath,
    raw,
};

/// The number of arguments before those of the script: the shell, `-c`, its command, the name and the script.
pub(crate) const RUNNER_ARGS: usize = 5;

/// Returns the names of the scripts that are files next to the runbook. Empty if the runbook has `scripts`.
pub fn external_names(bytes: &[u8]) -> Vec<String> {
    let text = decode(bytes).unwrap_or_default();
    // Few runbooks use scripts, so this saves parsing most of them twice.
    if !text.contains("script") {
        return Vec::new();
    }
    let mut script_names = BTreeSet::new();
    if let Ok(node) = parse_structure("", bytes)
        && let Ok(value) = raw::parse_values(&text, &node)
        && value.get("scripts").is_none()
    {
        collect_script_names(&value, &mut script_names);
    }
    script_names.into_iter().collect()
}

fn collect_script_names(value: &Value, script_names: &mut BTreeSet<String>) {
    match value {
        Value::Array(items) => items
            .iter()
            .for_each(|item| collect_script_names(item, script_names)),
        Value::Object(map) => {
            script_names.extend(map.get("script").and_then(Value::as_str).map(str::to_owned));
            map.values()
                .for_each(|value| collect_script_names(value, script_names));
        }
        _ => {}
    }
}

/// Returns the text of a runbook with these scripts. The runbook must not have `scripts` yet.
pub fn embed(bytes: &[u8], scripts: &[(impl AsRef<str>, impl AsRef<str>)]) -> Vec<u8> {
    add_map(
        bytes,
        "scripts",
        "These scripts were next to this file.",
        scripts,
    )
}

/// Adds a key with a map of texts to the end of a runbook.
pub(crate) fn add_map(
    bytes: &[u8],
    key: &str,
    comment: &str,
    texts: &[(impl AsRef<str>, impl AsRef<str>)],
) -> Vec<u8> {
    let Ok(text) = ::text::from_bytes(bytes) else {
        // The loader refuses these bytes, and names the cause.
        return bytes.to_vec();
    };
    // JSON strings are also valid YAML.
    let entries: Vec<String> = (texts.iter())
        .map(|(name, script)| {
            [name.as_ref(), script.as_ref()]
                .map(|text| Value::from(text).to_string())
                .join(": ")
        })
        .collect();
    let first_line = (text.split(['\n', '\r']))
        .map(|line| line.strip_prefix("---").unwrap_or(line))
        .find(|line| !line.trim().is_empty() && !line.trim_start().starts_with(['#', '%']))
        .unwrap_or_default();
    if first_line.trim_start().starts_with('{') {
        return embed_in_braces(&text, key, &entries).into_bytes();
    }
    let indent = " ".repeat(first_line.len() - first_line.trim_start_matches(' ').len());
    // Nothing of the document can follow the marker of its end.
    let end = ["\n...", "\r..."]
        .iter()
        .find_map(|marker| text.find(marker));
    let document = end.and_then(|end| text.get(..end)).unwrap_or(&text);
    let entries = entries.join(&format!("\n{indent}  "));
    format!("{document}\n# {comment}\n{indent}{key}:\n{indent}  {entries}\n").into_bytes()
}

/// Adds the scripts to a runbook in the style of JSON, before its last brace, so that everything else keeps its place.
fn embed_in_braces(text: &str, key: &str, entries: &[String]) -> String {
    /// A comment after the document can have braces, too.
    const BRACES_MAX: usize = 16;
    let scripts = format!("\"{key}\": {{ {} }}", entries.join(", "));
    let ends = text.rmatch_indices('}').take(BRACES_MAX);
    let mut candidates = ends
        .filter_map(|(end, _)| text.split_at_checked(end))
        // The last entry may already have a comma.
        .flat_map(|(before, after)| {
            [", ", " "].map(|comma| format!("{before}{comma}{scripts} {after}"))
        });
    let has_scripts = |candidate: &String| {
        parse_structure("", candidate.as_bytes()).is_ok_and(|node| {
            matches!(&node.content, YamlContent::Map(keys) if keys.iter().any(|entry| entry.key == key))
        })
    };
    candidates
        .find(has_scripts)
        .unwrap_or_else(|| text.to_owned())
}

/// Replaces the name of a script with the command that runs it.
pub(super) fn expand_script(
    command: &mut Map<String, Value>,
    path: &DocPath,
    scripts: &Map<String, Value>,
    checker: &mut Checker<'_>,
) {
    let Some(Value::String(name)) = command.get("script").cloned() else {
        return;
    };
    if let Some(other) = ["argv", "shell"]
        .into_iter()
        .find(|other| command.contains_key(*other))
    {
        checker.error(
            &path.key(other),
            format!("`script` and `{other}` exclude each other; keep one"),
        );
    }
    command.remove("shell");
    let known: Vec<&str> = scripts.keys().map(String::as_str).collect();
    let message = format!("there is no script `{name}` next to the runbook or in its `scripts`");
    checker.require_known(&name, &known, &path.key("script"), message);
    let script = scripts
        .get(&name)
        .and_then(Value::as_str)
        .unwrap_or_default();
    // Double braces in a script are not placeholders.
    let text = script.replace("{{", "\\{{");
    let mut argv =
        Vec::from(["/bin/sh", "-c", &runner_command(script), &name, &text].map(Value::from));
    if let Some(Value::Array(args)) = command.remove("args") {
        argv.extend(args);
    }
    command.insert("argv".to_owned(), argv.into());
}

/// Returns the shell command that runs a script. It also works if programs in the directory for temporary files cannot
/// be executed.
fn runner_command(script: &str) -> String {
    let first = script
        .lines()
        .next()
        .and_then(|line| line.strip_prefix("#!"))
        .unwrap_or("/bin/sh");
    let words: Vec<_> = first
        .split_whitespace()
        .filter_map(|word| shlex::try_quote(word).ok())
        .collect();
    format!(
        r#"f=$(mktemp) || exit 125
trap 'rm -f "$f"' EXIT
trap 'exit 143' TERM
trap 'exit 130' INT
printf '%s' "$1" >"$f" || exit 125
shift
{} "$f" "$@""#,
        words.join(" ")
    )
}
