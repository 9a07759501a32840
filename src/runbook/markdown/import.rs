//! Turns a Markdown page into a checklist: each section becomes a phase, with its text as `instructions`.
//!
//! A person does every step, so no command of the page runs unasked. Apart from the heading of a rollback, only the page's
//! structure counts, not its words.

use std::sync::LazyLock;

use pulldown_cmark::HeadingLevel;
use regex_lite::Regex;
use serde_json::{Value, json};

use super::{
    Block, SpanKind, admonitions,
    blocks::flattened,
    parse, plain_text, regex,
    sections::{Part, Section, sections},
};
use crate::{
    locate::parse_structure,
    model::SUBSECTION_MARK,
    raw::{FORMAT, to_yaml},
};

const ABORT_AND_ROLLBACK: &str = "An abort does not follow the rollback of the page. To follow it, skip the steps before its question instead.";

pub struct ImportedPage {
    pub yaml: String,
    /// The title of each phase, and those of its steps.
    pub sections: Vec<(String, Vec<String>)>,
    /// The sections that `only` leaves out, without their subsections.
    pub left_out: Vec<String>,
    /// The lines that a site generator replaces with another file.
    pub includes: Vec<String>,
    /// The questions whether to follow a rollback.
    pub questions: Vec<String>,
}

#[derive(Debug, PartialEq)]
pub enum ImportError {
    Empty,
    /// The name means none or several of these sections.
    UnclearSection(Vec<String>),
}

/// With `only`, the runbook has that section, its subsections, and the text of the sections around it.
pub fn runbook_from_page(
    id: &str,
    page: &str,
    only: Option<&str>,
) -> Result<ImportedPage, ImportError> {
    let page = page.replace("\r\n", "\n").replace('\r', "\n");
    let (front_title, body) = split_front_matter(&page);
    let mut sections = sections(&admonitions::as_quotes(body));
    let title = take_title(&mut sections, front_title)
        .map_or_else(|| id.to_owned(), |title| as_title(&title));
    let paths = paths(&sections);
    let chosen = only.map(|name| find(&paths, name)).transpose()?;
    let (mut phases, mut listed, mut left_out) = (Vec::new(), Vec::new(), Vec::new());
    let mut places = Vec::new();
    for (index, (mut section, path)) in sections.into_iter().zip(&paths).enumerate() {
        match chosen.filter(|chosen| !path.starts_with(chosen)) {
            Some(chosen) if chosen.starts_with(path) => {
                left_out.extend(
                    section
                        .keep_only_text()
                        .then(|| format!("the commands of {}", path.last().unwrap_or(&title))),
                );
            }
            Some(chosen) => {
                left_out.extend(
                    path.split_last()
                        .filter(|(_, outer)| chosen.starts_with(outer))
                        .map(|_| path.join(" > ")),
                );
                continue;
            }
            None => {}
        }
        // Any other heading without text is itself the instruction.
        if section.is_empty()
            && (path.is_empty()
                || paths
                    .get(index + 1)
                    .is_some_and(|next| next.len() > path.len()))
        {
            continue;
        }
        let place = &path[..];
        let path = if path.is_empty() {
            std::slice::from_ref(&title)
        } else {
            path
        };
        // They may be alternatives, so skipping one must not skip the next.
        for (inner, parts) in &section.alternatives() {
            let inner: Vec<_> = inner.iter().map(|name| as_title(name)).collect();
            let (name, heading) = (
                [path, &inner].concat().join(SUBSECTION_MARK),
                inner.last().or(path.last()).unwrap_or(&title),
            );
            let titles: Vec<_> = match &parts[..] {
                [_] => vec![heading.clone()],
                _ => parts
                    .iter()
                    .map(|part| first_words(part).unwrap_or_else(|| heading.clone()))
                    .collect(),
            };
            let steps = titles
                .iter()
                .zip(parts)
                .map(|(title, part)| step(title, part));
            phases.push(json!({ "title": name, "steps": steps.collect::<Vec<_>>() }));
            listed.push((name, titles));
            places.push(place);
        }
    }
    if phases.is_empty() {
        return Err(ImportError::Empty);
    }
    let questions = ask_before_rollbacks(&mut phases, &places, chosen.unwrap_or_default());
    let title = chosen
        .and_then(<[String]>::last)
        .map_or(title.clone(), |section| format!("{title}: {section}"));
    let abandon = (!questions.is_empty()).then_some(("abandon", json!(ABORT_AND_ROLLBACK)));
    let head = [
        ("format", json!(FORMAT)),
        ("id", json!(id)),
        ("title", json!(title)),
    ];
    let keys = head
        .into_iter()
        .chain(abandon)
        .chain([("phases", json!(phases))]);
    Ok(ImportedPage {
        yaml: to_yaml(&keys.collect()),
        sections: listed,
        left_out,
        questions,
        includes: regex(r"--8<--.*|\{(%-?|\{[<%#]) *include\b.*")
            .find_iter(body)
            .map(|found| found.as_str().to_owned())
            .collect(),
    })
}

/// Makes each rollback depend on a question, and returns the questions. `places` has the headings above each phase.
fn ask_before_rollbacks(
    phases: &mut [Value],
    places: &[&[String]],
    chosen: &[String],
) -> Vec<String> {
    static ROLLBACK: LazyLock<Regex> = LazyLock::new(|| regex(r"(?i)^[^a-z]*roll[ -]?back"));
    let (mut questions, mut asked) = (Vec::new(), None);
    for (phase, place) in phases.iter_mut().zip(places) {
        let Some(depth) = place.iter().position(|heading| ROLLBACK.is_match(heading)) else {
            continue;
        };
        let (section, _) = place.split_at(depth + 1);
        let is_all = (places.iter()).all(|other| other.is_empty() || other.starts_with(section));
        let (Some(Value::Array(steps)), Some(heading)) = (phase.get_mut("steps"), section.last())
        else {
            continue;
        };
        if chosen.starts_with(section) || is_all {
            continue;
        }
        let is_new = asked.replace(section) != Some(section);
        questions.extend(is_new.then(|| format!("Follow “{heading}”?")));
        let id = format!("rollback-{}", questions.len());
        let when = json!({ "text": format!("{{{{ inputs.{id} }}}}"), "is": "yes" });
        for step in steps.iter_mut().filter_map(Value::as_object_mut) {
            step.insert("when".to_owned(), when.clone());
        }
        if is_new {
            let title = questions.last();
            let input = json!({ "id": id, "title": title, "type": "choice", "choices": ["no", "yes"], "default": "no" });
            steps.insert(
                0,
                json!({ "title": title, "inputs": [input], "may_skip": true }),
            );
        }
    }
    questions
}

/// Returns the title in the front matter, and the page without that block.
fn split_front_matter(page: &str) -> (Option<String>, &str) {
    static FRONT: LazyLock<Regex> = LazyLock::new(|| {
        regex(r"(?s)\A(?:---|\+\+\+) *\n((?:#[^\n]*\n)*[\w-]+ *[:=].*?)\n(?:---|\+\+\+) *(?:\n|\z)")
    });
    let Some(found) = FRONT.captures(page) else {
        return (None, page);
    };
    let mut yaml = found[1].to_owned();
    if page.starts_with("+++") {
        // With a colon, the line of TOML that has the title is YAML.
        let line = found[1].lines().find(|line| line.starts_with("title"));
        yaml = line.unwrap_or_default().replacen('=', ": ", 1);
    }
    let root = parse_structure("", yaml.as_bytes()).ok();
    let title = root.as_ref().and_then(|root| root.text_at("title"));
    (
        title
            .filter(|title| !title.trim().is_empty())
            .map(str::to_owned),
        page.strip_prefix(&found[0]).unwrap_or(page),
    )
}

/// A first heading that is above all others names the page, and no section.
fn take_title(sections: &mut [Section], front_title: Option<String>) -> Option<String> {
    let [_, first, others @ ..] = sections else {
        return front_title;
    };
    let is_top = first.level == Some(HeadingLevel::H1);
    if others.iter().all(|other| other.level > first.level)
        && front_title
            .as_ref()
            .is_none_or(|title| is_top || *title == first.heading)
    {
        first.level = None;
        return Some(first.heading.clone());
    }
    front_title.or_else(|| is_top.then(|| first.heading.clone()))
}

/// For each section, the headings that lead to it, and its own.
fn paths(sections: &[Section]) -> Vec<Vec<String>> {
    let mut open: Vec<&Section> = Vec::new();
    let paths = sections.iter().map(|section| {
        open.retain(|outer| outer.level < section.level);
        open.extend(section.level.map(|_| section));
        open.iter()
            .map(|section| as_title(&section.heading))
            .collect()
    });
    paths.collect()
}

/// A section is named by its heading, after as many outer ones as make it unique.
fn find<'a>(paths: &'a [Vec<String>], name: &str) -> Result<&'a [String], ImportError> {
    let simple = |text: &str| {
        format!("{SUBSECTION_MARK}{}", text.trim())
            .replace(SUBSECTION_MARK, " > ")
            .replace('`', "")
            .to_lowercase()
    };
    let all = paths
        .iter()
        .filter(|path| !path.is_empty())
        .map(|path| (path, path.join(" > ")));
    let matching: Vec<_> = all
        .clone()
        .filter(|(_, full)| simple(full).ends_with(&simple(name)))
        .collect();
    let exact = matching
        .iter()
        .find(|(_, full)| simple(full) == simple(name));
    match (exact, matching.as_slice()) {
        (Some((path, _)), _) | (None, [(path, _)]) => Ok(path),
        _ => Err(ImportError::UnclearSection(
            all.map(|(_, full)| full).collect(),
        )),
    }
}

/// The beginning of a part's own item, without the introduction that it repeats.
fn first_words(part: &Part) -> Option<String> {
    const CHARS_MAX: usize = 60;
    let all = parse(&part.source);
    let item = all.iter().find_map(|block| match block {
        Block::Item {
            number: Some(_),
            blocks,
            ..
        } if part.is_numbered => Some(blocks),
        _ => None,
    });
    let text = flattened(item.unwrap_or(&all))
        .into_iter()
        .find_map(|block| match block {
            Block::Prose(spans) => Some(plain_text(spans)),
            Block::Code(code) => code.lines().next().map(str::to_owned),
            _ => None,
        })?;
    let text = as_title(&text);
    let sentence = text.split(". ").next()?.trim_end_matches(['.', ':']);
    (!sentence.is_empty()).then(|| ::text::truncate(sentence, CHARS_MAX, '…'))
}

fn step(title: &str, part: &Part) -> Value {
    let blocks = parse(&part.source);
    let blocks = flattened(&blocks);
    let boxes: Vec<String> = blocks
        .iter()
        .filter_map(|block| match block {
            Block::Item {
                has_box: true,
                blocks,
                ..
            } if let Some(Block::Prose(spans)) = blocks.first() => {
                Some(escaped(&plain_text(spans)))
            }
            _ => None,
        })
        .collect();
    let is_text = !part.is_numbered
        && !blocks.is_empty()
        && boxes.is_empty()
        && !blocks.into_iter().any(may_be_command);
    let keys = [
        ("title", Some(json!(title))),
        (
            "instructions",
            (!part.source.trim().is_empty()).then(|| json!(escaped(&part.source) + "\n")),
        ),
        ("checklist", (!boxes.is_empty()).then(|| json!(boxes))),
        ("danger", is_text.then(|| json!("reads"))),
        // A page says in words when a step is not needed, so the person decides.
        ("may_skip", Some(json!(true))),
    ];
    keys.into_iter()
        .filter_map(|(key, value)| Some((key, value?)))
        .collect()
}

fn may_be_command(block: &Block) -> bool {
    match block {
        Block::Prose(spans) => spans
            .iter()
            .any(|span| span.kind == SpanKind::Code && span.text.contains(' ')),
        // Such as a list in a tab. A table of contents orders nothing.
        Block::Item {
            number: Some(_),
            blocks,
            ..
        } => {
            !matches!(blocks.first(), Some(Block::Prose(spans)) if plain_text(spans).contains(" (#"))
        }
        _ => matches!(block, Block::Code(_)),
    }
}

/// Double braces on the page are not placeholders.
fn escaped(text: &str) -> String {
    text.replace("{{", "\\{{")
}

/// A title has one line, and cannot have double braces at all.
fn as_title(text: &str) -> String {
    text.split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
        .replace("{{", "{ {")
        .replace("{{", "{ {")
        .replace(SUBSECTION_MARK, " > ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_title_comes_from_front_matter_in_yaml_or_toml() {
        for (page, title) in [
            (
                "---\ntags: [a]\n\"title\": 'Keys: a = b'\n---\ntext",
                Some("Keys: a = b"),
            ),
            (
                "+++\ntitle = \"Keys\"\n[extra]\na = 1\n+++\ntext",
                Some("Keys"),
            ),
            ("---\ntitle:\n---\ntext", None),
        ] {
            assert_eq!(
                split_front_matter(page),
                (title.map(str::to_owned), "text"),
                "{page}"
            );
        }
    }
}
