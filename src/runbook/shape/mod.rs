//! Checks a document's values against a JSON Schema and reports all errors of shape at once.
//!
//! Editors use the same schema, so they report the same errors. This file understands the parts of JSON Schema that
//! are generated from our types: references, maps with fixed or free keys, lists, scalars, fixed words, alternatives, and
//! "exactly one of these keys".
//!
//! The check changes values in two ways. If a text is expected, a scalar without quotes becomes the characters that
//! the author wrote: `8081`, `0123`, `1e3` and `true` stay as they are. And an invalid value is replaced by a valid
//! one, so that later checks can read the rest of the file. The paths of these repairs are kept, because later
//! problems there would be about something that nobody wrote.

mod definitions;
mod retired;

use serde_json::{Map, Number, Value};

use super::{
    locate::{YamlContent, YamlEntry, YamlNode},
    problem::{DocPath, FilePosition, Problem, Problems, did_you_mean, most_similar, one_of},
    retired::Retired,
    schema::{NEEDED_KEYWORD, TEXT_KEYWORD},
};
use text::units::yes_no;

/// The depth at which a repair stops in a recursive schema. The deepest required part of a kind has three levels.
const FILLER_DEPTH_MAX: usize = 8;

/// The number of unknown keys of one map that are reported one by one. With more, it is another kind of file.
const UNKNOWN_KEYS_MAX: usize = 50;

/// The result of the check.
#[derive(Debug, Default)]
pub struct ShapeReport {
    pub problems: Problems,
    /// The paths at which a value was replaced.
    pub repaired: Vec<DocPath>,
    /// The retired keys and kinds, each with its problem for an author. A key is removed, and a kind stays.
    pub retired: Vec<(&'static Retired, Problem)>,
}

/// Checks `value` against `schema` and repairs it.
pub fn check_shape(file: &str, schema: &Value, value: &mut Value, node: &YamlNode) -> ShapeReport {
    let mut walker = Walker {
        file,
        root: schema,
        shape: ShapeReport::default(),
        definitions: definitions::Definitions::default(),
    };
    walker.take_definitions(value, node);
    walker.walk(CheckedValue {
        schema,
        value,
        node,
        path: DocPath::root(),
    });
    walker.insert_branches(value);
    walker.shape
}

struct Walker<'a> {
    file: &'a str,
    root: &'a Value,
    shape: ShapeReport,
    definitions: definitions::Definitions<'a>,
}

/// One value of the document, with the schema that it must fit.
struct CheckedValue<'a, 'v> {
    schema: &'a Value,
    value: &'v mut Value,
    node: &'v YamlNode,
    path: DocPath,
}

impl<'a> Walker<'a> {
    fn report(
        &mut self,
        place: FilePosition,
        path: DocPath,
        message: String,
        suggestion: Option<String>,
    ) {
        let problem = Problem::new(self.file, Some(place), &path, message);
        self.shape
            .problems
            .0
            .push(problem.with_suggestion(suggestion));
        self.shape.repaired.push(path);
    }

    /// Reports a value, and replaces it by one of the right shape.
    fn refuse(&mut self, spot: CheckedValue<'a, '_>, message: String, suggestion: Option<String>) {
        self.report(spot.node.position, spot.path, message, suggestion);
        *spot.value = self.filler(spot.schema, FILLER_DEPTH_MAX);
    }

    fn refuse_type(&mut self, spot: CheckedValue<'a, '_>, expected: &str) {
        let found = match &spot.node.content {
            YamlContent::Map(_) => "a map".to_owned(),
            YamlContent::List(_) => "a list".to_owned(),
            YamlContent::Scalar { text, plain: true }
                if spot.value.is_null() && text.is_empty() =>
            {
                "nothing".to_owned()
            }
            YamlContent::Scalar { text, .. } => format!("`{}`", clip(text)),
        };
        let advice = self
            .keys_advice(spot.schema)
            .filter(|_| expected.contains("a map"));
        self.refuse(spot, format!("expected {expected}, found {found}"), advice);
    }

    /// Names the keys that a map needs, or else the first ones that it can have.
    fn keys_advice(&self, schema: &'a Value) -> Option<String> {
        const NAMED_MAX: usize = 4;
        let keys = required(schema).map(|keys| format!("{{ {}: … }}", keys.join(": …, ")));
        let first = properties(schema)?
            .keys()
            .take(NAMED_MAX)
            .map(String::as_str);
        Some(keys.map_or_else(
            || format!("write a key such as {}", one_of(first)),
            |keys| format!("for example `{keys}`"),
        ))
    }

    fn resolve(&self, schema: &'a Value) -> &'a Value {
        let reference = keyword(schema, "$ref").and_then(Value::as_str);
        reference
            .and_then(|to| keyword(self.root, "$defs")?.get(to.strip_prefix("#/$defs/")?))
            .unwrap_or(schema)
    }

    /// Returns the forms that a value can have, if there are several.
    fn branches(&self, schema: &'a Value) -> Option<Vec<&'a Value>> {
        if keyword(schema, "properties").is_some() {
            return None;
        }
        let list = keyword(schema, "anyOf")
            .or(keyword(schema, "oneOf"))?
            .as_array()?;
        let all = (list.iter().map(|branch| self.resolve(branch)))
            .flat_map(|branch| self.branches(branch).unwrap_or_else(|| vec![branch]));
        Some(all.collect())
    }

    fn walk(&mut self, spot: CheckedValue<'a, '_>) {
        let schema = self.resolve(spot.schema);
        let spot = CheckedValue { schema, ..spot };
        if let Some(name) = self.condition_name(&spot) {
            self.insert_condition(name, spot);
        } else if self.is_worded_condition(&spot) {
            self.check_worded_condition(spot);
        } else if let Some(branches) = self.branches(schema) {
            self.check_alternatives(&branches, spot);
        } else if let Some(words) = allowed_words(schema) {
            self.check_word(&words, Vec::new(), spot);
        } else {
            match types_of(schema).as_slice() {
                ["object"] => self.check_map(spot),
                ["array"] => self.check_list(spot),
                ["boolean"] => self.check_boolean(spot),
                ["integer"] => self.check_integer(spot),
                ["string"] => self.check_text(spot),
                _ => self.check_scalar(spot),
            }
        }
    }

    fn check_alternatives(&mut self, branches: &[&'a Value], mut spot: CheckedValue<'a, '_>) {
        let mut matching = branches.to_vec();
        matching.retain(|branch| accepts(branch, spot.node));
        // A wrong value is repaired to this form.
        spot.schema = matching
            .first()
            .or(branches.first())
            .unwrap_or(&spot.schema);
        if matching.is_empty() {
            let mut expected: Vec<&str> = branches.iter().copied().map(describe_type).collect();
            expected.dedup();
            self.refuse_type(spot, &expected.join(" or "));
        } else if matching.len() > 1 && matching.iter().all(|branch| types_of(branch) == ["object"])
        {
            self.check_tagged(&matching, spot);
        } else if let Some(schema) = matching
            .iter()
            .find(|branch| allowed_words(branch).is_none())
        {
            self.walk(CheckedValue { schema, ..spot });
        } else {
            let words: Vec<&str> = matching
                .into_iter()
                .filter_map(allowed_words)
                .flatten()
                .collect();
            let others = branches
                .iter()
                .copied()
                .filter(|branch| allowed_words(branch).is_none());
            self.check_word(&words, others.map(describe_type).collect(), spot);
        }
    }

    /// Checks a map with one key, which decides the form of its value.
    fn check_tagged(&mut self, branches: &[&'a Value], spot: CheckedValue<'a, '_>) {
        let YamlContent::Map(entries) = &spot.node.content else {
            return;
        };
        let mut tags: Vec<(&str, &Value)> = (branches.iter())
            .filter_map(|branch| Some((properties(branch)?.keys().next()?.as_str(), *branch)))
            .collect();
        let known: Vec<&str> = tags.iter().map(|(tag, _)| *tag).collect();
        tags.retain(|(tag, _)| has_key(entries, tag));
        match (tags.as_slice(), entries.first()) {
            ([(_, schema)], _) => self.check_map(CheckedValue { schema, ..spot }),
            ([], None) => self.refuse(
                spot,
                format!("it is empty; expected {}", one_of(known)),
                None,
            ),
            (
                [],
                Some(YamlEntry {
                    key,
                    key_position: key_place,
                    ..
                }),
            ) => {
                let suggestion = did_you_mean(key, known.clone());
                let message = format!("unknown key `{key}`; expected {}", one_of(known));
                self.report(*key_place, spot.path.key(key), message, suggestion);
                *spot.value = self.filler(spot.schema, FILLER_DEPTH_MAX);
            }
            _ => self.refuse(
                spot,
                exclusive_keys_message(tags.iter().map(|(tag, _)| *tag).collect()),
                None,
            ),
        }
    }

    fn check_map(&mut self, spot: CheckedValue<'a, '_>) {
        let YamlContent::Map(entries) = &spot.node.content else {
            return self.refuse_type(spot, "a map");
        };
        let CheckedValue {
            schema,
            value,
            node,
            path,
        } = spot;
        let Value::Object(map) = value else { return };
        let additional =
            keyword(schema, "additionalProperties").filter(|schema| schema.is_object());
        let mut unknown = Vec::new();
        let mut unlisted = Vec::new();
        let mut has_retired_kind = false;
        for YamlEntry {
            key,
            key_position: key_place,
            value: node,
        } in entries
        {
            match (property(schema, key).or(additional), map.get_mut(key)) {
                // All its entries may be comments.
                (Some(schema), Some(Value::Null)) if keyword(schema, "mayBeBlank").is_some() => {
                    map.remove(key);
                }
                (Some(_), Some(fields))
                    if takes_kind(schema)
                        && self.accept(Retired::verb(key, fields), *key_place, &path) =>
                {
                    has_retired_kind = true;
                }
                (Some(schema), Some(value)) => self.walk(CheckedValue {
                    schema,
                    value,
                    node,
                    path: path.key(key),
                }),
                (Some(_), None) => {}
                (None, _)
                    if takes_kind(schema) && self.accept_retired_kind(key, *key_place, &path) =>
                {
                    has_retired_kind = true;
                }
                (None, _) if self.accept_retired_key(key, *key_place, &path) => {
                    map.remove(key);
                }
                (None, _) if unknown.len() == UNKNOWN_KEYS_MAX => {
                    map.remove(key);
                    unlisted.push(*key_place);
                }
                (None, _) => {
                    let has_value = map.remove(key).is_some_and(|value| !value.is_null());
                    unknown.push(key);
                    let known = properties(schema)
                        .into_iter()
                        .flat_map(Map::keys)
                        .map(String::as_str);
                    let ours = key_for_ansible(key).filter(|ours| property(schema, ours).is_some());
                    let intended = ours
                        .or_else(|| most_similar(key, known.filter(|key| !map.contains_key(*key))))
                        .filter(|_| key.split(' ').count() <= 2);
                    // The key was misspelt, so it is not reported as missing, too.
                    self.shape
                        .repaired
                        .extend(intended.map(|key| path.key(key)));
                    let suggestion = intended
                        .map(|key| format!("did you mean `{key}`?"))
                        .or_else(|| unknown_key_advice(schema, key, has_value).map(str::to_owned));
                    self.report(
                        *key_place,
                        path.key(key),
                        format!("unknown key `{key}`"),
                        suggestion,
                    );
                }
            }
        }
        if let Some(place) = unlisted.first() {
            let message = format!("more unknown keys follow: {}", unlisted.len());
            let problem = Problem::new(self.file, Some(*place), &path, message);
            self.shape.problems.0.push(problem);
        }
        self.insert_defaults(schema, map, &path);
        if !has_retired_kind {
            self.check_needed_keys(schema, map, &unknown, node, path);
        }
    }

    /// Reports keys that are missing, unless they were misspelt, and keys that exclude each other.
    fn check_needed_keys(
        &mut self,
        schema: &'a Value,
        map: &mut Map<String, Value>,
        unknown: &[&String],
        node: &YamlNode,
        path: DocPath,
    ) {
        for key in required(schema).unwrap_or_default() {
            if !map.contains_key(key)
                && unknown.iter().any(|word| {
                    most_similar(word, [key]).is_some() || key_for_ansible(word) == Some(key)
                })
            {
                self.shape.repaired.push(path.key(key));
                self.fill(schema, map, key, FILLER_DEPTH_MAX);
            }
            self.require(schema, map, key, node.position, &path);
        }
        let Some(sets) = key_sets(schema) else { return };
        let first_keys = sets.iter().filter_map(|set| set.first().copied());
        let present: Vec<&str> = first_keys
            .clone()
            .filter(|key| map.contains_key(*key))
            .collect();
        match present.as_slice() {
            [only] => {
                for key in sets
                    .iter()
                    .filter(|set| set.first() == Some(only))
                    .flatten()
                {
                    self.require(schema, map, key, node.position, &path);
                }
            }
            [] => {
                if unknown.is_empty() {
                    let message = format!("one of these keys is missing: {}", one_of(first_keys));
                    self.report(node.position, path, message, None);
                } else {
                    self.shape.repaired.push(path);
                }
                for key in sets.first().into_iter().flatten() {
                    self.fill(schema, map, key, FILLER_DEPTH_MAX);
                }
            }
            [_, others @ ..] => {
                others.iter().for_each(|key| drop(map.remove(*key)));
                let suggestion = "write several actions as several entries of the list".to_owned();
                self.report(
                    node.position,
                    path,
                    exclusive_keys_message(present),
                    Some(suggestion),
                );
            }
        }
    }

    /// Reports and adds a key if it is missing.
    fn require(
        &mut self,
        schema: &'a Value,
        map: &mut Map<String, Value>,
        key: &str,
        place: FilePosition,
        path: &DocPath,
    ) {
        if !map.contains_key(key) {
            self.report(place, path.key(key), format!("`{key}` is missing"), None);
            self.fill(schema, map, key, FILLER_DEPTH_MAX);
        }
    }

    fn check_list(&mut self, spot: CheckedValue<'a, '_>) {
        let items = keyword(spot.schema, "items");
        let YamlContent::List(nodes) = &spot.node.content else {
            let is_item = items.is_some_and(|items| accepts(self.resolve(items), spot.node));
            return self.refuse_type(
                spot,
                if is_item {
                    "a list; write `- ` before it"
                } else {
                    "a list"
                },
            );
        };
        let (Value::Array(values), Some(schema)) = (spot.value, items) else {
            return;
        };
        for (index, (value, node)) in values.iter_mut().zip(nodes).enumerate() {
            self.walk(CheckedValue {
                schema,
                value,
                node,
                path: spot.path.index(index),
            });
        }
    }

    /// Checks one of several fixed words. `others` are the other forms that are possible here.
    fn check_word(&mut self, words: &[&str], mut others: Vec<&str>, spot: CheckedValue<'a, '_>) {
        match &spot.node.content {
            YamlContent::Scalar { text, .. } if words.contains(&text.as_str()) => {
                *spot.value = text.as_str().into();
            }
            YamlContent::Scalar { text, .. } => {
                others.dedup();
                let listed = one_of(words.to_vec());
                let expected = [vec![listed.as_str()], others].concat().join(" or ");
                self.refuse(
                    spot,
                    format!("`{}` is not {expected}", clip(text)),
                    did_you_mean(text, words.to_vec()),
                );
            }
            _ => self.refuse_type(spot, &one_of(words.to_vec())),
        }
    }

    fn check_boolean(&mut self, spot: CheckedValue<'a, '_>) {
        let YamlContent::Scalar { text, .. } = &spot.node.content else {
            return self.refuse_type(spot, "`true` or `false`");
        };
        match yes_no::parse(text) {
            Some(value) => *spot.value = value.into(),
            None => self.refuse(
                spot,
                format!("`{}` is not `true` or `false`", clip(text)),
                None,
            ),
        }
    }

    fn check_integer(&mut self, spot: CheckedValue<'a, '_>) {
        let (min, max) = bounds(spot.schema);
        let parsed = match &spot.node.content {
            YamlContent::Scalar { plain: true, .. } => {
                spot.value.as_number().and_then(Number::as_i128)
            }
            // A template may have quoted the number.
            YamlContent::Scalar { text, .. } => text.parse::<i64>().ok().map(i128::from),
            _ => None,
        };
        match parsed {
            Some(number) if (min..=max).contains(&number) => {
                if let Ok(number) = i64::try_from(number) {
                    *spot.value = number.into();
                }
            }
            Some(number) => self.refuse(
                spot,
                format!("{number} is not between {min} and {max}"),
                None,
            ),
            None => self.refuse_type(spot, "a whole number"),
        }
    }

    fn check_text(&mut self, spot: CheckedValue<'a, '_>) {
        match &spot.node.content {
            YamlContent::Scalar { plain: true, .. } if spot.value.is_null() => {
                let suggestion = "write \"\" if an empty text is meant, or leave the key out";
                self.refuse(spot, "no value".to_owned(), Some(suggestion.to_owned()));
            }
            YamlContent::Scalar { text, .. } => *spot.value = text.as_str().into(),
            _ => self.refuse_type(spot, "a text"),
        }
    }

    /// Checks a text, number or bool. It stays a text if JSON would write it differently than the author.
    fn check_scalar(&mut self, spot: CheckedValue<'a, '_>) {
        match (&spot.node.content, &*spot.value) {
            (YamlContent::Scalar { text, .. }, Value::Number(number))
                if number.to_string() == *text => {}
            (YamlContent::Scalar { text, .. }, Value::Bool(value))
                if value.to_string() == *text => {}
            (_, Value::String(_)) => {}
            _ => self.check_text(spot),
        }
    }

    /// Sets a key of a map to a value of the right shape.
    fn fill(&self, schema: &'a Value, map: &mut Map<String, Value>, key: &str, depth: usize) {
        let value = property(schema, key).map(|schema| self.filler(schema, depth));
        map.insert(key.to_owned(), value.unwrap_or_default());
    }

    /// Returns the simplest value of the right shape.
    fn filler(&self, schema: &'a Value, depth: usize) -> Value {
        let schema = self.resolve(schema);
        let Some(depth) = depth.checked_sub(1) else {
            return Value::Null;
        };
        if let Some(first) = self.branches(schema).unwrap_or_default().first() {
            return self.filler(first, depth);
        }
        if let Some(word) = allowed_words(schema).unwrap_or_default().first() {
            return Value::from(*word);
        }
        match types_of(schema).as_slice() {
            ["object"] => {
                let first_set = key_sets(schema).and_then(|sets| sets.into_iter().next());
                let mut map = Map::new();
                for key in required(schema).into_iter().chain(first_set).flatten() {
                    self.fill(schema, &mut map, key, depth);
                }
                map.into()
            }
            ["array"] => Value::Array(Vec::new()),
            ["boolean"] => false.into(),
            ["integer"] => 0.into(),
            _ => "".into(),
        }
    }
}

/// Returns our key for one of Ansible.
fn key_for_ansible(key: &str) -> Option<&'static str> {
    match key {
        "name" => Some("title"),
        "hosts" => Some("on"),
        "tasks" => Some("steps"),
        _ => None,
    }
}

/// Says what an author probably meant with a key that is not a typing error.
fn unknown_key_advice(schema: &Value, key: &str, has_value: bool) -> Option<&'static str> {
    let has = |key| property(schema, key).is_some();
    Some(match key {
        _ if !has_value => "a comma ends a text within `{ … }`: put quotes around the text",
        _ if key.contains(' ') || key.starts_with(char::is_uppercase) => {
            "put quotes around a text that contains `: `"
        }
        "is" | "at_least" | "at_most" | "more_than" | "less_than" | "equals" | "output"
            if has("command") =>
        {
            "to compare what a command prints, write `output: { is: … }` within `command`"
        }
        "shell" | "argv" if has("command") => {
            "write it within `command`, as in `command: { shell: … }`"
        }
        "hosts" if has("phases") || has("steps") => "write `on: GROUP` in each step",
        "steps" if has("phases") => "steps belong to a phase: `phases: [{ title: …, steps: […] }]`",
        "command" | "shell" | "run" if has("do") => {
            "write `by_hand: …` to show a command, or `do: [{ command: { shell: … } }]` to run it"
        }
        _ => return None,
    })
}

fn has_key(entries: &[YamlEntry], key: &str) -> bool {
    entries.iter().any(|entry| entry.key == key)
}

fn exclusive_keys_message(keys: Vec<&str>) -> String {
    format!(
        "{} exclude each other; keep one",
        one_of(keys).replace(" or ", " and ")
    )
}

fn clip(text: &str) -> String {
    // Long enough to recognise a value, and short enough for one line.
    const CHARS_MAX: usize = 40;
    if text.chars().count() <= CHARS_MAX {
        return text.to_owned();
    }
    text.chars().take(CHARS_MAX).chain(['…']).collect()
}

/// Returns a keyword of a schema. A schema has only a few, so comparing them is faster than hashing.
fn keyword<'a>(schema: &'a Value, name: &str) -> Option<&'a Value> {
    let mut keywords = schema.as_object()?.iter();
    keywords.find_map(|(key, value)| (key == name).then_some(value))
}

fn properties(schema: &Value) -> Option<&Map<String, Value>> {
    keyword(schema, "properties").and_then(Value::as_object)
}

fn property<'a>(schema: &'a Value, key: &str) -> Option<&'a Value> {
    properties(schema)?.get(key)
}

/// True for the schema of an action or a check.
fn takes_kind(schema: &Value) -> bool {
    key_sets(schema).is_some_and(|sets| sets.contains(&vec!["command"]))
}

/// Returns the sets of keys of which a map must have exactly one. A set is recognised by its first key.
fn key_sets(schema: &Value) -> Option<Vec<Vec<&str>>> {
    properties(schema)?;
    keyword(schema, "oneOf")?
        .as_array()?
        .iter()
        .map(required)
        .collect()
}

/// Returns the text, or the list of texts, at a key of a schema.
fn strings_at<'a>(schema: &'a Value, key: &str) -> Option<Vec<&'a str>> {
    match keyword(schema, key)? {
        Value::String(text) => Some(vec![text]),
        list => Some(list.as_array()?.iter().filter_map(Value::as_str).collect()),
    }
}

fn required(schema: &Value) -> Option<Vec<&str>> {
    strings_at(schema, "required").or_else(|| strings_at(schema, NEEDED_KEYWORD))
}

fn types_of(schema: &Value) -> Vec<&str> {
    if keyword(schema, TEXT_KEYWORD).is_some() {
        return vec!["string"];
    }
    strings_at(schema, "type").unwrap_or_default()
}

/// Returns the words that a schema allows.
fn allowed_words(schema: &Value) -> Option<Vec<&str>> {
    strings_at(schema, "const").or_else(|| strings_at(schema, "enum"))
}

fn accepts(schema: &Value, node: &YamlNode) -> bool {
    let types = types_of(schema);
    match &node.content {
        YamlContent::Map(_) => types.contains(&"object"),
        YamlContent::List(_) => types.contains(&"array"),
        YamlContent::Scalar { .. } => types
            .iter()
            .any(|name| !matches!(*name, "object" | "array")),
    }
}

fn describe_type(schema: &Value) -> &'static str {
    match types_of(schema).as_slice() {
        ["object"] => "a map",
        ["array"] => "a list",
        ["boolean"] => "`true` or `false`",
        ["integer"] => "a whole number",
        _ if allowed_words(schema).is_some() => "a word",
        _ => "a text",
    }
}

/// Returns the smallest and the largest value of an integer.
fn bounds(schema: &Value) -> (i128, i128) {
    let (min, max) = match keyword(schema, "format").and_then(Value::as_str) {
        Some("int32") => (i32::MIN.into(), i32::MAX.into()),
        Some("uint16") => (0, u16::MAX.into()),
        Some("uint64") => (0, u64::MAX.into()),
        _ => (i64::MIN, i64::MAX.into()),
    };
    let minimum = keyword(schema, "minimum").and_then(Value::as_i64);
    (min.max(minimum.unwrap_or(min)).into(), max)
}
