//! Joins a runbook and the files that it includes into one text. The digest, the journal and every check use that text,
//! so a runbook means the same however it is divided.

use std::sync::Arc;

use super::{
    locate::{FILE_BYTES_MAX, YamlContent, YamlNode, decode, parse_structure},
    problem::{DocPath, FilePosition, PathSegment, Problem, Problems},
};

/// The key of an entry of `steps` that stands for the steps of another file.
pub const KEY: &str = "include";
const DEPTH_MAX: usize = 8;

/// Returns the file at a path below the runbook's folder, or why it cannot be read.
pub type ReadFile<'a> = &'a dyn Fn(&str) -> Result<Vec<u8>, String>;

/// Where the lines of a joined text come from. Empty for a single file.
#[derive(Debug, Clone, Default)]
pub struct Origins(Vec<Origin>);

#[derive(Debug, Clone)]
struct Origin {
    file: Arc<str>,
    line: usize,
    /// The number of columns by which the line has moved to the right.
    shift: isize,
}

impl Origins {
    /// Gives problems of the joined text the files and the places that their author sees.
    pub fn relocate(&self, mut problems: Problems) -> Problems {
        for problem in &mut problems.0 {
            if let Some(place) = &mut problem.position
                && let Some(origin) = self.0.get(place.line.saturating_sub(1))
            {
                problem.file = origin.file.to_string();
                place.line = origin.line;
                place.column = place.column.saturating_add_signed(-origin.shift).max(1);
            }
        }
        problems
    }
}

/// Returns the whole text of the runbook with this name. A file that includes nothing stays as it is.
pub fn join(
    name: &str,
    bytes: Vec<u8>,
    read: ReadFile<'_>,
) -> Result<(Vec<u8>, Origins), Problems> {
    let text = decode(&bytes).unwrap_or_default();
    // The loader reports what is wrong with the runbook's own structure.
    let root = text
        .contains(KEY)
        .then(|| parse_structure(name, &bytes).ok())
        .flatten();
    let phases = root.iter().flat_map(|root| list(root, "phases"));
    let includes: Vec<_> = phases.flat_map(includes_in).collect();
    if includes.is_empty() {
        return Ok((bytes, Origins::default()));
    }
    let (folder, file) = name.split_at(name.rfind('/').map_or(0, |slash| slash + 1));
    let mut joiner = Joiner {
        folder,
        read,
        open: Vec::new(),
        text: String::new(),
        origins: Vec::new(),
    };
    joiner.add_file(file, &text, &includes, 0)?;
    Ok((joiner.text.into_bytes(), Origins(joiner.origins)))
}

/// Returns whether a file is a part of a runbook, and not a whole one.
pub fn is_list_of_steps(bytes: &[u8]) -> bool {
    parse_structure("", bytes).is_ok_and(|root| {
        let is_entry = |entry| {
            ["title", KEY, "steps"]
                .iter()
                .any(|key| member(entry, key).is_some())
        };
        is_group(&root) || items(&root).iter().any(is_entry)
    })
}

/// A whole runbook has a title, even if its `steps` are in the wrong place.
fn is_group(file: &YamlNode) -> bool {
    !list(file, "steps").is_empty() && member(file, "title").is_none()
}

/// Returns the entries with `include` in a list of steps, a phase or a group, in the order of the file.
fn includes_in(node: &YamlNode) -> Vec<&YamlNode> {
    let entries = items(node).iter().chain(list(node, "steps"));
    entries
        .flat_map(|entry| match member(entry, KEY) {
            Some(_) => vec![entry],
            None => includes_in(entry),
        })
        .collect()
}

fn member<'n>(node: &'n YamlNode, key: &str) -> Option<&'n YamlNode> {
    node.child(&PathSegment::Key(key.into()))
}

fn items(node: &YamlNode) -> &[YamlNode] {
    match &node.content {
        YamlContent::List(items) => items,
        _ => &[],
    }
}

fn list<'n>(node: &'n YamlNode, key: &str) -> &'n [YamlNode] {
    member(node, key).map_or(&[], items)
}

fn indent_of(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}

fn has_content(line: &str) -> bool {
    !(is_marker(line) || line.trim().is_empty() || line.trim().starts_with('#'))
}

/// Returns how many of the lines below the first one of an entry belong to it.
fn continued_lines<'t>(first: &str, below: impl Iterator<Item = &'t str>) -> usize {
    let filled = (1..).zip(below).filter(|(_, line)| has_content(line));
    let own = filled.take_while(|(_, line)| indent_of(line) > indent_of(first));
    own.last().map_or(0, |(count, _)| count)
}

/// Returns whether a line marks the beginning or the end of a document.
fn is_marker(line: &str) -> bool {
    ["---", "...", "%"]
        .iter()
        .any(|marker| line.starts_with(marker))
}

/// Returns the path below the runbook's folder that `from` means; `None` if it leads outside.
fn resolve(from: &str, path: &str) -> Option<String> {
    let mut parts: Vec<&str> = from.split('/').collect();
    parts.pop();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." => _ = parts.pop()?,
            name => parts.push(name),
        }
    }
    (!path.starts_with('/')).then(|| parts.join("/"))
}

struct Joiner<'a> {
    /// Goes before the paths in messages.
    folder: &'a str,
    read: ReadFile<'a>,
    /// The runbook, and the files on the way to the current one.
    open: Vec<String>,
    text: String,
    origins: Vec<Origin>,
}

impl Joiner<'_> {
    fn add_file(
        &mut self,
        path: &str,
        text: &str,
        includes: &[&YamlNode],
        shift: isize,
    ) -> Result<(), Problems> {
        let file: Arc<str> = format!("{}{path}", self.folder).into();
        let origin = |line| Origin {
            file: Arc::clone(&file),
            line,
            shift,
        };
        let is_included = !self.open.is_empty();
        let mut entries = includes.iter().peekable();
        self.open.push(path.to_owned());
        let mut lines = (1..).zip(text.lines());
        while let Some((number, line)) = lines.next() {
            let Some(entry) = entries.next_if(|entry| entry.position.line == number) else {
                if !(is_included && is_marker(line)) {
                    self.add_line(line, origin(number));
                }
                continue;
            };
            let mut indent = indent_of(line);
            let more = continued_lines(line, lines.clone().map(|(_, line)| line));
            if more > 0 {
                // The entry becomes a group with its other keys.
                self.add_line(&format!("{:indent$}-", ""), origin(number));
                for (number, line) in lines.by_ref().take(more) {
                    self.add_line(line, origin(number));
                }
                indent = line.len() - line.trim_start_matches([' ', '-']).len();
                self.add_line(&format!("{:indent$}steps:", ""), origin(number));
            }
            self.include(path, entry, line, indent.saturating_add_signed(shift))?;
        }
        self.open.pop();
        Ok(())
    }

    fn add_line(&mut self, line: &str, origin: Origin) {
        if !line.is_empty() {
            let indent = indent_of(line).saturating_add_signed(origin.shift);
            self.text
                .extend([&" ".repeat(indent), line.trim_start_matches(' ')]);
        }
        self.text.push('\n');
        self.origins.push(origin);
    }

    /// Adds the steps that an entry on this line stands for.
    fn include(
        &mut self,
        from: &str,
        entry: &YamlNode,
        line: &str,
        indent: usize,
    ) -> Result<(), Problems> {
        let refuse =
            |message: String, advice: &str| self.refusal(from, entry.position, message, advice);
        let written = included_path(entry, line).ok_or_else(|| {
            refuse(
                format!("`{KEY}` needs a line of its own, with one file and no other key"),
                "write `- include: FILE`, and its `route` or `when` on the next line",
            )
        })?;
        let path = resolve(from, written).ok_or_else(|| {
            refuse(
                format!("{written} is outside the runbook's folder"),
                "move the file into that folder, and write a relative path",
            )
        })?;
        if self.open.contains(&path) {
            let circle = format!(
                "these files include each other in a circle: {} → {path}",
                self.open.join(" → ")
            );
            return Err(refuse(circle, "remove this line"));
        }
        if self.open.len() > DEPTH_MAX || self.text.len() > FILE_BYTES_MAX {
            let limit =
                format!("a runbook can have {FILE_BYTES_MAX} bytes in {DEPTH_MAX} levels of files");
            return Err(refuse(limit, "include fewer files"));
        }
        let name = format!("{}{path}", self.folder);
        let bytes = (self.read)(&path).map_err(|why| {
            refuse(
                format!("{name} cannot be included: {why}"),
                "correct the path, or copy the runbook together with its folder",
            )
        })?;
        let (root, text) = (
            parse_structure(&name, &bytes)?,
            decode(&bytes).unwrap_or_default(),
        );
        let first = text
            .lines()
            .find(|line| has_content(line))
            .unwrap_or_default();
        let mut shift = indent as isize - indent_of(first) as isize;
        if is_group(&root) {
            let origin = Origin {
                file: name.into(),
                line: root.position.line,
                shift: 0,
            };
            self.add_line(&format!("{:indent$}-", ""), origin);
            shift += 2;
        } else if !first.trim().starts_with('-') || items(&root).is_empty() {
            let message = "an included file is a list of steps, alone or below `steps`".to_owned();
            return Err(self.refusal(&path, root.position, message, "begin each step with `- `"));
        }
        self.add_file(&path, &text, &includes_in(&root), shift)
    }

    fn refusal(&self, path: &str, place: FilePosition, message: String, advice: &str) -> Problems {
        let problem = Problem::new(
            &format!("{}{path}", self.folder),
            Some(place),
            &DocPath::root(),
            message,
        );
        Problems(vec![problem.with_suggestion(Some(advice.to_owned()))])
    }
}

/// Returns the path of an entry, if its first line has all of the path and nothing else.
fn included_path<'n>(entry: &'n YamlNode, line: &str) -> Option<&'n str> {
    let YamlContent::Scalar { text: path, .. } = &member(entry, KEY)?.content else {
        return None;
    };
    let alone = parse_structure("", line.as_bytes()).ok()?;
    let YamlContent::Map(keys) = &items(&alone).first()?.content else {
        return None;
    };
    let [only] = &keys[..] else { return None };
    let is_whole = only.key == KEY && only.value.content == member(entry, KEY)?.content;
    (is_whole && !path.is_empty() && line.trim().starts_with('-')).then_some(path)
}
