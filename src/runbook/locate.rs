//! Reads the structure of a YAML document, with the place of each node.
//!
//! Only simple YAML is allowed: one document of maps, lists and scalars. Anchors, aliases, tags, merge keys, duplicate
//! keys and keys that are not scalars are refused, because they make a file mean something else than a reader sees.
//! Size, depth and the number of nodes are checked before anything is built. Other files check the meaning of values.

use std::collections::BTreeMap;

use saphyr_parser::{Event, Marker, Parser, ScalarStyle};

use super::problem::{DocPath, FilePosition, PathSegment, Problem, Problems};

/// The largest file, in bytes. No procedure for people is that long.
pub const FILE_BYTES_MAX: usize = 1024 * 1024;
/// The deepest nesting. The deepest valid path (a condition within a condition of a gate) has about 16 levels.
const DEPTH_MAX: usize = 32;
/// The largest number of nodes, keys included. A runbook with a hundred steps has about five thousand.
const NODES_MAX: usize = 50_000;

/// A node of a document with its place.
#[derive(Debug, Clone, PartialEq)]
pub struct YamlNode {
    /// The place where it begins.
    pub position: FilePosition,
    pub content: YamlContent,
}

/// The content of a node.
#[derive(Debug, Clone, PartialEq)]
pub enum YamlContent {
    /// A scalar as the author wrote it, with quotes and escapes resolved.
    Scalar {
        text: String,
        /// True if it was written without quotes and not as a block.
        plain: bool,
    },
    List(Vec<YamlNode>),
    /// A map, in the order of the file.
    Map(Vec<YamlEntry>),
}

/// One entry of a map.
#[derive(Debug, Clone, PartialEq)]
pub struct YamlEntry {
    pub key: String,
    pub key_position: FilePosition,
    pub value: YamlNode,
}

impl YamlNode {
    /// Returns the node at this path, or the nearest one above it.
    pub fn nearest(&self, path: &DocPath) -> &YamlNode {
        let mut node = self;
        for segment in &path.0 {
            match node.child(segment) {
                Some(child) => node = child,
                None => break,
            }
        }
        node
    }

    /// Returns the path, relative to this node, of the first scalar with this text.
    pub(crate) fn find_scalar(&self, needle: &str) -> Option<Vec<PathSegment>> {
        let (first, rest) = match &self.content {
            YamlContent::Scalar { text, .. } => return (text == needle).then(Vec::new),
            YamlContent::List(items) => (items.iter().enumerate()).find_map(|(index, item)| {
                item.find_scalar(needle)
                    .map(|rest| (PathSegment::Index(index), rest))
            })?,
            YamlContent::Map(entries) => entries.iter().find_map(|entry| {
                let rest = entry.value.find_scalar(needle)?;
                Some((PathSegment::Key(entry.key.as_str().into()), rest))
            })?,
        };
        Some([vec![first], rest].concat())
    }

    /// Returns whether this is a map with this key.
    pub fn has_key(&self, key: &str) -> bool {
        self.child(&PathSegment::Key(key.into())).is_some()
    }

    /// Returns the text below a key of this map, if it is a scalar.
    pub fn text_at(&self, key: &str) -> Option<&str> {
        match &self.child(&PathSegment::Key(key.into()))?.content {
            YamlContent::Scalar { text, .. } => Some(text),
            YamlContent::List(_) | YamlContent::Map(_) => None,
        }
    }

    pub(crate) fn child(&self, segment: &PathSegment) -> Option<&YamlNode> {
        match (&self.content, segment) {
            (YamlContent::Map(entries), PathSegment::Key(key)) => entries
                .iter()
                .find(|entry| entry.key == **key)
                .map(|entry| &entry.value),
            (YamlContent::List(items), PathSegment::Index(index)) => items.get(*index),
            _ => None,
        }
    }
}

/// Returns the text of a file, or the reason why it has none. A carriage return without a line feed ends a line, as
/// in the definition of YAML, but not every reader takes it so.
pub(crate) fn decode(bytes: &[u8]) -> Result<String, String> {
    let size = bytes.len();
    if size > FILE_BYTES_MAX {
        return Err(format!(
            "the file has {size} bytes, more than the {FILE_BYTES_MAX} allowed"
        ));
    }
    let text = text::from_bytes(bytes).map_err(|why| why.to_string())?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// Reads the structure of a document.
///
/// # Errors
/// Everything in it that is refused here. A syntax error or a limit ends the search.
pub fn parse_structure(file: &str, bytes: &[u8]) -> Result<YamlNode, Problems> {
    let mut builder = Builder {
        file,
        ..Builder::default()
    };
    if let Err((place, message)) = builder.read(bytes) {
        let advice = "check the indentation, and put quotes around a text that contains `: `";
        builder.refuse(
            place,
            &message,
            message.contains("mapping values").then_some(advice),
        );
    }
    builder.problems.sort_and_dedup();
    match builder.root {
        Some(root) if builder.problems.0.is_empty() => Ok(root),
        _ => Err(builder.problems),
    }
}

/// A problem that ends the search: its place and message.
type FatalProblem = (Option<FilePosition>, String);

/// A list or map whose end has not been read yet.
struct OpenCollection {
    node: YamlNode,
    /// The key whose value comes next.
    key: Option<(String, FilePosition)>,
    /// The first place of each key.
    key_positions: BTreeMap<String, FilePosition>,
}

#[derive(Default)]
struct Builder<'a> {
    file: &'a str,
    problems: Problems,
    stack: Vec<OpenCollection>,
    nodes: usize,
    root: Option<YamlNode>,
}

fn position_of(marker: Marker) -> FilePosition {
    FilePosition {
        line: marker.line().max(1),
        column: marker.col() + 1,
    }
}

impl Builder<'_> {
    /// Adds a problem, with the path of the node that is being read.
    fn refuse(&mut self, place: Option<FilePosition>, message: &str, suggestion: Option<&str>) {
        let path = self
            .stack
            .iter()
            .filter_map(|open| match &open.node.content {
                YamlContent::List(items) => Some(PathSegment::Index(items.len())),
                _ => open
                    .key
                    .clone()
                    .map(|(key, _)| PathSegment::Key(key.into())),
            });
        let problem = Problem::new(
            self.file,
            place,
            &DocPath(path.collect()),
            message.to_owned(),
        );
        self.problems
            .0
            .push(problem.with_suggestion(suggestion.map(str::to_owned)));
    }

    fn read(&mut self, bytes: &[u8]) -> Result<(), FatalProblem> {
        let text = decode(bytes).map_err(|message| (None, message))?;
        let mut parser = Parser::new_from_str(&text);
        while let Some(event) = parser.next_event() {
            let (event, span) = event.map_err(|error| {
                (
                    Some(position_of(*error.marker())),
                    format!("not valid YAML: {}", error.info()),
                )
            })?;
            self.push_event(event, position_of(span.start))?;
        }
        if self.root.is_none() {
            return Err((None, "the file is empty".to_owned()));
        }
        Ok(())
    }

    fn push_event(&mut self, event: Event<'_>, place: FilePosition) -> Result<(), FatalProblem> {
        let here = Some(place);
        let (content, anchor, tag) = match event {
            Event::DocumentStart(_) if self.root.is_some() => {
                let message = "a second document begins here, but a file can only have one";
                return Err((here, message.to_owned()));
            }
            Event::Alias(_) => {
                self.refuse(here, "an alias is not allowed: write the value", None);
                let (text, plain) = (String::new(), false);
                (YamlContent::Scalar { text, plain }, 0, None)
            }
            Event::Scalar(text, style, anchor, tag) => {
                let (text, plain) = (text.into_owned(), style == ScalarStyle::Plain);
                (YamlContent::Scalar { text, plain }, anchor, tag)
            }
            Event::SequenceStart(anchor, tag) => (YamlContent::List(Vec::new()), anchor, tag),
            Event::MappingStart(anchor, tag) => (YamlContent::Map(Vec::new()), anchor, tag),
            Event::SequenceEnd | Event::MappingEnd => {
                if let Some(open) = self.stack.pop() {
                    self.push_node(open.node);
                }
                return Ok(());
            }
            _ => return Ok(()),
        };
        if anchor > 0 {
            self.refuse(
                here,
                "an anchor is not allowed: write the value where it is needed",
                None,
            );
        }
        if tag.is_some() {
            self.refuse(
                here,
                "a tag is not allowed",
                Some("put the value in quotes if it is a text"),
            );
        }
        self.nodes += 1;
        if self.nodes > NODES_MAX {
            return Err((here, format!("more than the {NODES_MAX} nodes allowed")));
        }
        let node = YamlNode {
            position: place,
            content,
        };
        if matches!(node.content, YamlContent::Scalar { .. }) {
            self.push_node(node);
        } else if self.stack.len() < DEPTH_MAX {
            self.stack.push(OpenCollection {
                node,
                key: None,
                key_positions: BTreeMap::new(),
            });
        } else {
            return Err((
                here,
                format!("nested deeper than the {DEPTH_MAX} levels allowed"),
            ));
        }
        Ok(())
    }

    /// Adds a finished node to the document, as its root, an item, a key or a value.
    fn push_node(&mut self, node: YamlNode) {
        match self
            .stack
            .last_mut()
            .map(|open| (&mut open.node.content, open.key.take()))
        {
            None => self.root = Some(node),
            Some((YamlContent::List(items), _)) => items.push(node),
            Some((YamlContent::Map(entries), Some((key, key_place)))) => entries.push(YamlEntry {
                key,
                key_position: key_place,
                value: node,
            }),
            Some(_) => self.push_key(node),
        }
    }

    fn push_key(
        &mut self,
        YamlNode {
            position: place,
            content,
        }: YamlNode,
    ) {
        let here = Some(place);
        let text = if let YamlContent::Scalar { text, plain } = content {
            if plain && text == "<<" {
                self.refuse(here, "a merge key is not allowed: write the entries", None);
            }
            text
        } else {
            let suggestion = "put quotes around a text that begins with `{{`";
            self.refuse(here, "a key must be a word", Some(suggestion));
            // Makes the key unique, so that only this problem is reported, and no duplicate key.
            format!("\0{}:{}", place.line, place.column)
        };
        let Some(open) = self.stack.last_mut() else {
            return;
        };
        open.key = Some((text.clone(), place));
        if let Some(first) = open.key_positions.get(&text) {
            let message = format!("`{text}` is a duplicate of the key in line {}", first.line);
            self.refuse(here, &message, None);
        } else {
            open.key_positions.insert(text, place);
        }
    }
}
