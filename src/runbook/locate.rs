//! Reads the structure of a YAML document, with the place of each node.
//!
//! Only simple YAML is allowed: one document of maps, lists and scalars. Anchors, aliases, tags, merge keys, duplicate
//! keys and keys that are not scalars are refused, because they make a file mean something else than a reader sees.
//! Size, depth and the number of nodes are checked before anything is built. Other files check the meaning of values.

use std::collections::BTreeMap;

use saphyr_parser::{Event, Parser, ScalarStyle, Span};

use super::problem::{DocPath, Place, Problem, Problems, Seg, Severity};

/// The largest file, in bytes. No procedure for people is that long.
pub const FILE_BYTES_MAX: usize = 1024 * 1024;
/// The deepest nesting. The deepest valid path (a condition within a condition of a gate) has about 16 levels.
pub const DEPTH_MAX: usize = 32;
/// The largest number of nodes, keys included. A runbook with a hundred steps has about five thousand.
pub const NODES_MAX: usize = 50_000;

/// A node of a document with its place.
#[derive(Debug, Clone, PartialEq)]
pub struct Node {
    /// The place where it begins.
    pub place: Place,
    pub content: Content,
}

/// The content of a node.
#[derive(Debug, Clone, PartialEq)]
pub enum Content {
    /// A scalar as the author wrote it, with quotes and escapes resolved.
    Scalar {
        text: String,
        /// True if it was written without quotes and not as a block.
        plain: bool,
    },
    List(Vec<Node>),
    /// A map, in the order of the file.
    Map(Vec<Entry>),
}

/// One entry of a map.
#[derive(Debug, Clone, PartialEq)]
pub struct Entry {
    pub key: String,
    pub key_place: Place,
    pub value: Node,
}

impl Node {
    /// Returns the node at this path, or the nearest one above it.
    pub fn nearest(&self, path: &DocPath) -> &Node {
        let mut node = self;
        for seg in &path.0 {
            match node.child(seg) {
                Some(child) => node = child,
                None => break,
            }
        }
        node
    }

    /// Returns the place of the key at the end of this path, or of the nearest node if there is no such key.
    pub fn key_place(&self, path: &DocPath) -> Place {
        let Some((Seg::Key(last), above)) = path.0.split_last() else {
            return self.nearest(path).place;
        };
        let parent = self.nearest(&DocPath(above.to_vec()));
        match &parent.content {
            Content::Map(entries) => entries
                .iter()
                .find(|entry| &entry.key == last)
                .map_or(parent.place, |entry| entry.key_place),
            Content::List(_) | Content::Scalar { .. } => parent.place,
        }
    }

    /// Returns the path, relative to this node, of the first scalar with this text.
    pub fn find_scalar(&self, wanted: &str) -> Option<DocPath> {
        let mut path = DocPath::root();
        self.find_below(wanted, &mut path).then_some(path)
    }

    fn find_below(&self, wanted: &str, path: &mut DocPath) -> bool {
        match &self.content {
            Content::Scalar { text, .. } => text == wanted,
            Content::List(items) => items.iter().enumerate().any(|(at, item)| {
                path.0.push(Seg::Index(at));
                item.find_below(wanted, path) || path.0.pop().is_none()
            }),
            Content::Map(entries) => entries.iter().any(|entry| {
                path.0.push(Seg::Key(entry.key.clone()));
                entry.value.find_below(wanted, path) || path.0.pop().is_none()
            }),
        }
    }

    fn child(&self, seg: &Seg) -> Option<&Node> {
        match (&self.content, seg) {
            (Content::Map(entries), Seg::Key(key)) => entries
                .iter()
                .find(|entry| &entry.key == key)
                .map(|entry| &entry.value),
            (Content::List(items), Seg::Index(index)) => items.get(*index),
            _ => None,
        }
    }
}

/// Reads the structure of a document.
///
/// # Errors
/// Everything in it that is refused here. A syntax error or a limit ends the search.
pub fn locate(file: &str, bytes: &[u8]) -> Result<Node, Problems> {
    let mut builder = Builder {
        file,
        problems: Problems::default(),
        stack: Vec::new(),
        nodes: 0,
        root: None,
    };
    match builder.read(bytes) {
        Ok(()) => {}
        Err(fatal) => builder.problems.0.push(*fatal),
    }
    builder.problems.settle();
    match builder.root {
        Some(root) if builder.problems.0.is_empty() => Ok(root),
        _ => Err(builder.problems),
    }
}

/// A list or map whose end has not been read yet.
enum Open {
    List {
        place: Place,
        items: Vec<Node>,
    },
    Map {
        place: Place,
        entries: Vec<Entry>,
        key: Option<(String, Place)>,
        seen: BTreeMap<String, Place>,
    },
}

struct Builder<'a> {
    file: &'a str,
    problems: Problems,
    stack: Vec<Open>,
    nodes: usize,
    root: Option<Node>,
}

fn place_of(span: Span) -> Place {
    Place {
        line: span.start.line().max(1),
        column: span.start.col().saturating_add(1),
    }
}

impl Builder<'_> {
    fn problem(
        &self,
        place: Option<Place>,
        message: impl Into<String>,
        suggestion: Option<&str>,
    ) -> Problem {
        Problem {
            severity: Severity::Error,
            file: self.file.to_owned(),
            place,
            path: self.path(),
            message: message.into(),
            suggestion: suggestion.map(str::to_owned),
        }
    }

    fn refuse(&mut self, place: Place, message: impl Into<String>, suggestion: Option<&str>) {
        let problem = self.problem(Some(place), message, suggestion);
        self.problems.0.push(problem);
    }

    #[expect(
        clippy::unnecessary_box_returns,
        reason = "it is the error of every function here, and large"
    )]
    fn fatal(&self, place: Option<Place>, message: impl Into<String>) -> Box<Problem> {
        Box::new(self.problem(place, message, None))
    }

    /// Returns the path of the node that is being read.
    fn path(&self) -> DocPath {
        let segs = self.stack.iter().filter_map(|open| match open {
            Open::List { items, .. } => Some(Seg::Index(items.len())),
            Open::Map { key, .. } => key.as_ref().map(|(key, _)| Seg::Key(key.clone())),
        });
        DocPath(segs.collect())
    }

    fn read(&mut self, bytes: &[u8]) -> Result<(), Box<Problem>> {
        if bytes.len() > FILE_BYTES_MAX {
            let message = format!(
                "the file has {} bytes, more than the {FILE_BYTES_MAX} allowed",
                bytes.len()
            );
            return Err(self.fatal(None, message));
        }
        let bytes = text::decode::whole(bytes);
        let text = std::str::from_utf8(&bytes).map_err(|error| {
            self.fatal(
                None,
                format!("the file is not UTF-8 after byte {}", error.valid_up_to()),
            )
        })?;
        let mut parser = Parser::new_from_str(text);
        while let Some(event) = parser.next_event() {
            let (event, span) = event.map_err(|error| {
                let place = Place {
                    line: error.marker().line().max(1),
                    column: error.marker().col().saturating_add(1),
                };
                self.fatal(Some(place), format!("not valid YAML: {}", error.info()))
            })?;
            self.event(&event, place_of(span))?;
        }
        if self.root.is_none() {
            return Err(self.fatal(None, "the file is empty"));
        }
        Ok(())
    }

    fn event(&mut self, event: &Event<'_>, place: Place) -> Result<(), Box<Problem>> {
        match event {
            Event::DocumentStart(_) if self.root.is_some() => {
                return Err(self.fatal(
                    Some(place),
                    "a second document begins here, but a file can only have one",
                ));
            }
            Event::Alias(_) => {
                self.refuse(place, "an alias is not allowed: write the value", None);
                self.count(place)?;
                self.put(Node {
                    place,
                    content: Content::Scalar {
                        text: String::new(),
                        plain: false,
                    },
                });
            }
            Event::Scalar(text, style, anchor, tag) => {
                self.decorations(place, *anchor, tag.is_some());
                self.count(place)?;
                let plain = *style == ScalarStyle::Plain;
                self.put(Node {
                    place,
                    content: Content::Scalar {
                        text: text.to_string(),
                        plain,
                    },
                });
            }
            Event::SequenceStart(anchor, tag) => {
                self.decorations(place, *anchor, tag.is_some());
                self.open(
                    place,
                    Open::List {
                        place,
                        items: Vec::new(),
                    },
                )?;
            }
            Event::MappingStart(anchor, tag) => {
                self.decorations(place, *anchor, tag.is_some());
                self.open(
                    place,
                    Open::Map {
                        place,
                        entries: Vec::new(),
                        key: None,
                        seen: BTreeMap::new(),
                    },
                )?;
            }
            Event::SequenceEnd | Event::MappingEnd => self.close(),
            Event::Nothing
            | Event::StreamStart
            | Event::StreamEnd
            | Event::DocumentStart(_)
            | Event::DocumentEnd => {}
        }
        Ok(())
    }

    fn decorations(&mut self, place: Place, anchor: usize, tagged: bool) {
        if anchor > 0 {
            self.refuse(
                place,
                "an anchor is not allowed: write the value where it is needed",
                None,
            );
        }
        if tagged {
            self.refuse(
                place,
                "a tag is not allowed",
                Some("put the value in quotes if it is a text"),
            );
        }
    }

    fn count(&mut self, place: Place) -> Result<(), Box<Problem>> {
        self.nodes = self.nodes.saturating_add(1);
        if self.nodes > NODES_MAX {
            return Err(self.fatal(
                Some(place),
                format!("more than the {NODES_MAX} nodes allowed"),
            ));
        }
        Ok(())
    }

    fn open(&mut self, place: Place, open: Open) -> Result<(), Box<Problem>> {
        self.count(place)?;
        if self.stack.len() >= DEPTH_MAX {
            return Err(self.fatal(
                Some(place),
                format!("nested deeper than the {DEPTH_MAX} levels allowed"),
            ));
        }
        self.stack.push(open);
        Ok(())
    }

    fn close(&mut self) {
        match self.stack.pop() {
            Some(Open::List { place, items }) => self.put(Node {
                place,
                content: Content::List(items),
            }),
            Some(Open::Map { place, entries, .. }) => self.put(Node {
                place,
                content: Content::Map(entries),
            }),
            None => {}
        }
    }

    /// Adds a finished node to the document, as its root, an item, a key or a value.
    fn put(&mut self, node: Node) {
        match self.stack.last_mut() {
            None => self.root = Some(node),
            Some(Open::List { items, .. }) => items.push(node),
            Some(Open::Map { entries, key, .. }) => match key.take() {
                Some((key, key_place)) => entries.push(Entry {
                    key,
                    key_place,
                    value: node,
                }),
                None => self.key(node),
            },
        }
    }

    fn key(&mut self, node: Node) {
        let place = node.place;
        let (text, plain) = match node.content {
            Content::Scalar { text, plain } => (text, plain),
            Content::List(_) | Content::Map(_) => {
                let suggestion = "put quotes around a text that begins with `{{`";
                self.refuse(place, "a key must be a word", Some(suggestion));
                // Makes the key unique, so that only this problem is reported, and no duplicate key.
                (format!("\0{}:{}", place.line, place.column), false)
            }
        };
        if plain && text == "<<" {
            self.refuse(place, "a merge key is not allowed: write the entries", None);
        }
        let Some(Open::Map { key, seen, .. }) = self.stack.last_mut() else {
            return;
        };
        let first = seen.get(&text).copied();
        seen.entry(text.clone()).or_insert(place);
        *key = Some((text.clone(), place));
        if let Some(first) = first {
            self.refuse(
                place,
                format!("`{text}` is a duplicate of the key in line {}", first.line),
                None,
            );
        }
    }
}
