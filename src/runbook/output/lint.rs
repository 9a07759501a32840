//! Warns of names and values that no output has. A condition with one of them would silently disable its branch.
//!
//! It reads the file as written, so a named condition is reported once, where it is defined.

use std::collections::BTreeMap;

use super::{Output, Shape};
use crate::{
    checker::Checker,
    kind::Kind,
    locate::{YamlContent, YamlNode},
    model::{InputKind, Runbook, Step},
    problem::{DocPath, PathSegment, did_you_mean},
    template,
};

pub(crate) fn lint_outputs(checker: &mut Checker<'_>, runbook: &Runbook, document: &YamlNode) {
    let mut registers: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (register, kind) in runbook.all_steps().flat_map(Step::writers) {
        let may_fail = runbook.all_steps().any(|step| step.may_fail_in(register));
        let outputs = if may_fail {
            super::OutputType::ANY
        } else {
            kind.outputs()
        };
        registers
            .entry(register.as_str())
            .or_default()
            .push(outputs.shape);
    }
    OutputLint {
        checker,
        runbook,
        registers,
    }
    .walk(document, &DocPath::root());
}

/// Warns if a kind of this step names a register that has the outputs of another type.
pub(crate) fn lint_registers(
    checker: &mut Checker<'_>,
    runbook: &Runbook,
    step: &Step,
    kind: &Kind,
    path: &DocPath,
) {
    for needed in kind.needed_registers() {
        let earlier = runbook.all_steps().take_while(|other| other.id != step.id);
        // A register can be written again with another type. Only the last writer before the reader counts.
        let writers = earlier
            .chain([step])
            .flat_map(|step| step.writers().map(move |writer| (step, writer)));
        let last = writers
            .take_while(|(_, (_, writer))| !std::ptr::eq(*writer, kind))
            .filter(|(_, (register, _))| register.as_str() == needed.name)
            .last();
        let Some((source, (register, writer))) = last else {
            continue;
        };
        let mut shape = writer.outputs().shape;
        if let Shape::Map(members) = &mut shape
            && source.may_fail_in(register)
        {
            members.push(("problem".to_owned(), Shape::Text));
        }
        if let Some(member) = (needed.never_has)(&shape) {
            let message = format!(
                "`{}` needs `{member}` in the register `{register}`, but `{}` writes no such output there",
                kind.name(),
                writer.name()
            );
            checker.warn(
                path,
                message,
                Some("`firstlight manual KIND` says which register each key needs"),
            );
        }
    }
}

struct OutputLint<'a, 'c> {
    checker: &'a mut Checker<'c>,
    runbook: &'a Runbook,
    /// One shape for each kind that writes it. No shape at all means that nothing is known.
    registers: BTreeMap<&'a str, Vec<Shape>>,
}

/// The scalars below a key: one, or a list.
fn texts<'n>(map: &'n YamlNode, key: &str) -> Vec<&'n str> {
    let nodes = map
        .child(&PathSegment::Key(key.into()))
        .map_or(&[][..], |node| match &node.content {
            YamlContent::List(items) => items,
            _ => std::slice::from_ref(node),
        });
    nodes
        .iter()
        .filter_map(|node| match &node.content {
            YamlContent::Scalar { text, .. } => Some(text.as_str()),
            _ => None,
        })
        .collect()
}

impl OutputLint<'_, '_> {
    fn walk(&mut self, node: &YamlNode, path: &DocPath) {
        match &node.content {
            YamlContent::Scalar { text, .. } => {
                for name in template::names(text).unwrap_or_default() {
                    if let Some(why) = self.runbook.why_not_captured(&name) {
                        self.checker.warn(path, why, None);
                        continue;
                    }
                    let shapes = self.shapes_of(&name.parts(), path);
                    if !shapes.is_empty()
                        && shapes
                            .iter()
                            .all(|shape| matches!(shape, Shape::List(_) | Shape::Map(_)))
                    {
                        self.checker.warn(
                            path,
                            format!("`{name}` is a list or a map, so no text can have it"),
                            None,
                        );
                    }
                }
            }
            YamlContent::List(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.walk(item, &path.index(index));
                }
            }
            YamlContent::Map(entries) => {
                self.check_comparison(node, path);
                self.check_columns(node, path);
                self.check_counts(node, path);
                for entry in entries.iter().filter(|entry| entry.key != "scripts") {
                    self.walk(&entry.value, &path.key(&entry.key));
                }
            }
        }
    }

    fn check_comparison(&mut self, map: &YamlNode, path: &DocPath) {
        if let [text] = texts(map, "text")[..]
            && let Some(name) = template::between_braces(text.trim())
            && !name.contains('{')
        {
            let shapes = self.shapes_of(&name.split('.').collect::<Vec<_>>(), &path.key("text"));
            self.check_values(name, &shapes, texts(map, "is"), &path.key("is"));
        }
    }

    /// The members that a `pick` or a table shows.
    fn check_columns(&mut self, map: &YamlNode, path: &DocPath) {
        let [list] = texts(map, "list")[..] else {
            return;
        };
        let entries = self.entries_of([texts(map, "from"), texts(map, "also_from")].concat(), list);
        for key in ["value", "show"] {
            for name in texts(map, key) {
                self.member(
                    &format!("an entry of `{list}`"),
                    &entries,
                    name,
                    &path.key(key),
                );
            }
        }
    }

    /// The outputs that `tally` counts and compares.
    fn check_counts(&mut self, map: &YamlNode, path: &DocPath) {
        let [register] = texts(map, "found")[..] else {
            return;
        };
        for name in texts(map, "most") {
            self.shapes_of(&["outputs", register, name], &path.key("most"));
        }
        let Some(YamlContent::Map(counts)) = map
            .child(&PathSegment::Key("count".into()))
            .map(|node| &node.content)
        else {
            return;
        };
        for count in counts {
            let YamlContent::Map(wanted) = &count.value.content else {
                continue;
            };
            for name in wanted.iter().map(|entry| &entry.key) {
                let path = path.key("count").key(&count.key).key(name);
                let shapes = self.shapes_of(&["outputs", register, name], &path);
                self.check_values(name, &shapes, texts(&count.value, name), &path);
            }
        }
    }

    fn check_values(&mut self, name: &str, shapes: &[Shape], values: Vec<&str>, path: &DocPath) {
        let mut allowed = Vec::new();
        for shape in shapes {
            let Shape::OneOf { words, or_number } = shape else {
                return;
            };
            for word in or_number
                .then_some("a number")
                .into_iter()
                .chain(words.iter().map(String::as_str))
            {
                if !word.is_empty() && !allowed.contains(&word) {
                    allowed.push(word);
                }
            }
        }
        // A comparison with an empty text asks whether there is a value.
        for value in values
            .into_iter()
            .filter(|value| !value.is_empty() && !value.contains("{{"))
        {
            if !allowed.is_empty() && !shapes.iter().any(|shape| shape.allows(value)) {
                let message = format!(
                    "`{name}` is never `{value}`: it can be {}",
                    allowed.join(", ")
                );
                self.checker.warn(
                    path,
                    message,
                    did_you_mean(value, allowed.clone()).as_deref(),
                );
            }
        }
    }

    /// Follows a name, and warns where that fails.
    fn shapes_of(&mut self, name: &[&str], path: &DocPath) -> Vec<Shape> {
        let mut shapes = match *name {
            ["outputs", register, ..] => self.registers.get(register).cloned().unwrap_or_default(),
            ["inputs", id, ref members @ ..] => match (
                self.runbook.input(&id.into()).map(|(_, input)| &input.kind),
                members,
            ) {
                (
                    Some(InputKind::Pick {
                        from,
                        also_from,
                        list,
                        ..
                    }),
                    [_, ..],
                ) => self.entries_of(
                    also_from
                        .iter()
                        .chain([from])
                        .map(|register| &*register.0)
                        .collect(),
                    list,
                ),
                (Some(kind), []) => vec![Shape::words(kind.choice_values())],
                _ => Vec::new(),
            },
            ["session", "ending"] => vec![Shape::words(["none", "early", "abandoned"])],
            ["session", "mode"] => vec![Shape::words(["recovery", "training"])],
            ["session", "changed" | "stopped" | "no_way_back"] => vec![bool::shape()],
            _ => Vec::new(),
        };
        for (at, member) in name.iter().enumerate().skip(2) {
            shapes = self.member(
                &format!("`{}`", name.split_at(at).0.join(".")),
                &shapes,
                member,
                path,
            );
        }
        shapes
    }

    fn entries_of(&self, registers: Vec<&str>, list: &str) -> Vec<Shape> {
        let shapes = registers
            .into_iter()
            .filter_map(|register| self.registers.get(register))
            .flatten();
        shapes
            .filter_map(|shape| shape.member(list)?.entry().cloned())
            .collect()
    }

    fn member(&mut self, owner: &str, shapes: &[Shape], name: &str, path: &DocPath) -> Vec<Shape> {
        let found: Vec<_> = shapes
            .iter()
            .filter_map(|shape| shape.member(name).cloned())
            .collect();
        if found.is_empty() && !shapes.is_empty() {
            let known: Vec<_> = shapes
                .iter()
                .cloned()
                .flat_map(Shape::into_members)
                .collect();
            let advice = did_you_mean(name, known.iter().map(|(name, _)| name.as_str()));
            self.checker
                .warn(path, format!("{owner} has no `{name}`"), advice.as_deref());
        }
        found
    }
}
