//! Turns an author's text into a [`Runbook`], or reports everything that is wrong with it.
//!
//! The checks run in this order, each as far as the file allows: structure (`locate`), shape (`shape`), the meaning of
//! values (here), names (`names`). All problems are reported together, in the order of the file. If a value was
//! repaired so that the checks could continue, it is reported only once. This code reads no files and knows no hosts.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{
    checker::Checker,
    kind::{Command, Kind},
    locate::{YamlNode, decode, parse_structure},
    model::{
        ChecklistItem, Condition, Confirm, Danger, Gate, Input, InputKind, Needs, Register,
        RowOrder, Runbook, Step, UndoPolicy,
    },
    names, pasted,
    problem::{DocPath, PathSegment, Problem, Problems, did_you_mean, one_of},
    raw::{self, FORMAT},
    schema::runbook_schema,
    shape::{self, ShapeReport},
    shared_parts, short_form, team,
};

/// The longest time for one action, in milliseconds, if the step does not say.
const TIMEOUT_MS: u64 = 60_000;
/// The time between two checks of a gate, in milliseconds, if the gate does not say.
const GATE_EVERY_MS: u64 = 1_000;
/// The time after which a gate is shown as blocked, in milliseconds, if the gate does not say.
const GATE_WITHIN_MS: u64 = 60_000;
/// The age at which a result no longer counts, in milliseconds, if the gate does not say.
const GATE_VALID_FOR_MS: u64 = 60_000;
/// The reason why a step without changes has no undo.
pub const CHANGES_NOTHING: &str = "it changes nothing";
const READS_ADVICE: &str = "write `reads: true` in the command if it changes nothing";
const UNDO_ADVICE: &str =
    "write a list of actions, `again` for a reload, or `{ none: … }` with the reason";

/// The keys that depend on the type of an input: the key, the types that can have it, and whether they need it.
const INPUT_KEYS: [(&str, &[&str], bool); 12] = [
    ("also_from", &["pick"], false),
    ("pattern", &["text"], false),
    ("only_fit", &["pick"], false),
    ("drop_excluded", &["pick"], false),
    ("preview_from", &["pick"], false),
    ("choices", &["choice"], true),
    ("from", &["pick", "rows", "choice"], true),
    ("list", &["pick", "choice"], true),
    ("value", &["pick"], true),
    ("show", &["pick"], false),
    ("table", &["rows"], true),
    ("group", &["host"], true),
];

/// A document whose shape has been checked.
pub struct Document {
    /// Its structure.
    pub node: YamlNode,
    /// Its values, repaired to the right shape.
    pub value: Value,
    /// The problems with its shape, and the repaired places.
    pub shape: ShapeReport,
}

/// Reads a document's structure and values and checks their shape.
pub fn read_document(
    file: &str,
    bytes: &[u8],
    what: &str,
    schema: &Value,
) -> Result<Document, Problems> {
    // `parse_structure` reports a file without a text.
    let text = decode(bytes).unwrap_or_default();
    let mut document = parse_document(file, bytes, &text, what, schema);
    let problems = match &mut document {
        Ok(document) => &mut document.shape.problems,
        Err(problems) => problems,
    };
    pasted::name_causes(file, &text, problems);
    document
}

fn parse_document(
    file: &str,
    bytes: &[u8],
    text: &str,
    what: &str,
    schema: &Value,
) -> Result<Document, Problems> {
    let mut node = parse_structure(file, bytes)?;
    let root = DocPath::root();
    let mut value = raw::parse_values(text, &node).map_err(|(place, message)| {
        Problems(vec![Problem::new(file, Some(place), &root, message)])
    })?;
    let mut number = None;
    if let Some(format) = value.get_mut("format") {
        // A template may have quoted the number.
        number = format
            .as_u64()
            .or_else(|| format.as_str()?.trim().parse().ok());
        if let Some(number) = number {
            *format = number.into();
        }
    }
    if number != Some(FORMAT) && value.is_object() {
        let message = match value.get("format") {
            None => "`format` is missing".to_owned(),
            Some(format) => {
                format!("this is {what} of format {format}; this version reads format {FORMAT}")
            }
        };
        let suggestion = (number < Some(FORMAT)).then(|| format!("write `format: {FORMAT}`"));
        let mut checker = Checker::new(file, &node);
        checker.report(&root.key("format"), message, suggestion);
        return Err(checker.problems);
    }
    if schema.pointer("/properties/phases").is_some() {
        if team::file::has_points(&node) {
            (node, value) = team::file::as_runbook(file, node, value)?;
        }
        (node, value) = crate::groups::dissolve(file, node, value)?;
    }
    let shape = shape::check_shape(file, schema, &mut value, &node);
    Ok(Document { node, value, shape })
}

/// Returns the values of a runbook as its author wrote them, with the short forms written out.
pub(crate) fn read_runbook_values(bytes: &[u8]) -> Option<Value> {
    let document = read_document("", bytes, "a runbook", runbook_schema());
    let mut value = document.ok()?.value;
    short_form::fill_in(&mut value);
    Some(value)
}

/// Returns the structure of a runbook, in which each step has the same path as in the model.
pub(crate) fn read_runbook_structure(bytes: &[u8]) -> Option<YamlNode> {
    Some(
        read_document("", bytes, "a runbook", runbook_schema())
            .ok()?
            .node,
    )
}

/// Reads and checks a runbook. `name` is the beginning of every problem.
///
/// # Errors
/// Everything that is wrong with it.
pub fn load_runbook(name: &str, bytes: &[u8]) -> Result<Runbook, Problems> {
    load_whole(Origin::Author, name, bytes)
}

/// Reads the runbook in a journal. Its session has begun, so a rule that came later does not count for it.
///
/// # Errors
/// It does not have the shape of a runbook of this release or an earlier one.
pub fn load_stored(name: &str, bytes: &[u8]) -> Result<Runbook, Problems> {
    crate::recent::load(Origin::Journal, name, bytes)
}

/// Where the text of a runbook comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    Author,
    Journal,
}

/// Reads a runbook with its team's steps.
pub(crate) fn load_whole(origin: Origin, name: &str, bytes: &[u8]) -> Result<Runbook, Problems> {
    let mut runbook = load_edited(origin, name, bytes, |_| {})?;
    team::insert_steps(origin, &mut runbook)?;
    Ok(runbook)
}

/// `edit` gets the values after their short forms are written out.
pub(crate) fn load_edited(
    origin: Origin,
    name: &str,
    bytes: &[u8],
    edit: fn(&mut Value),
) -> Result<Runbook, Problems> {
    let (runbook, shape, problems) = load_repaired(name, bytes, &edit)?;
    let has_shape = shape.problems.0.is_empty();
    let problems = merge_problems(shape, problems);
    let is_accepted = match origin {
        Origin::Author => problems.0.is_empty(),
        Origin::Journal => has_shape,
    };
    match runbook {
        Some(runbook) if is_accepted => Ok(runbook),
        _ => Err(problems),
    }
}

/// Reads a runbook as far as possible, and returns it with the problems of its shape and all others. If there are any,
/// it is only good for finding more.
pub(crate) fn load_repaired(
    name: &str,
    bytes: &[u8],
    edit: &dyn Fn(&mut Value),
) -> Result<(Option<Runbook>, ShapeReport, Problems), Problems> {
    let what = "a runbook";
    let Document {
        node,
        mut value,
        shape,
    } = read_document(name, bytes, what, runbook_schema())?;
    let mut checker = Checker::new(name, &node);
    short_form::fill_in(&mut value);
    shared_parts::insert_shared(&mut value, &mut checker);
    edit(&mut value);
    // Shared gates must be readable even if no step uses them.
    let readable = value.get("checks").is_none_or(|checks| {
        checker
            .parse::<BTreeMap<String, Vec<Gate>>>(checks, what, &shape)
            .is_some()
    });
    let mut runbook: Option<Runbook> = readable
        .then(|| checker.parse(&value, what, &shape))
        .flatten();
    checker.values = value;
    if let Some(runbook) = &mut runbook {
        runbook.retired = shape.retired.iter().map(|(retired, _)| *retired).collect();
        checker.check_runbook(runbook);
        if !has_repaired_definitions(&shape.repaired) {
            runbook.needs = names::check_names(runbook, &mut checker);
        }
    }
    Ok((runbook, shape, checker.problems))
}

/// Joins the problems of shape with the later ones, except those about repaired values.
pub fn merge_problems(shape: ShapeReport, later: Problems) -> Problems {
    let mut problems = shape.problems;
    let mut repaired: Vec<DocPath> = shape.repaired.iter().flat_map(affected_paths).collect();
    for (_, problem) in shape.retired {
        repaired.extend(affected_paths(&problem.path));
        problems.0.push(problem);
    }
    let unrelated = later
        .0
        .into_iter()
        .filter(|problem| !repaired.iter().any(|path| may_cause(path, &problem.path)));
    problems.0.extend(unrelated);
    problems.sort_and_dedup();
    problems
}

/// True if a problem may only be the result of a repair. The rules for a whole step depend on a few of its keys.
fn may_cause(repaired: &DocPath, problem: &DocPath) -> bool {
    match (
        problem.0.as_slice(),
        repaired.0.strip_prefix(problem.0.as_slice()),
    ) {
        (
            [.., PathSegment::Key(list), PathSegment::Index(_)],
            Some([PathSegment::Key(key), below @ ..]),
        ) if &**list == "steps" => {
            matches!(
                (&**key, below),
                ("do" | "danger" | "confirm" | "undo", _) | ("guard" | "gates" | "checks", [])
            )
        }
        (_, below) => below.is_some() || repaired.contains(problem),
    }
}

/// Returns a repaired path, and the paths whose check depends on it.
fn affected_paths(path: &DocPath) -> Vec<DocPath> {
    let mut paths = vec![path.clone()];
    if let Some((PathSegment::Key(last), parent)) = path.0.split_last()
        && &**last == "type"
    {
        // The type of an input decides which keys it can have.
        paths.push(DocPath(parent.to_vec()));
    }
    let actions = path
        .0
        .iter()
        .position(|segment| matches!(segment, PathSegment::Key(key) if &**key == "do"));
    if let Some(step) = actions.and_then(|at| path.0.get(..at)) {
        // The actions of a step decide how dangerous it is and how it is undone.
        let step = DocPath(step.to_vec());
        paths.extend([step.key("danger"), step.key("undo"), step.key("confirm")]);
    }
    paths
}

/// True if a repair removed something that names may refer to. Problems about names would then be wrong.
fn has_repaired_definitions(repaired: &[DocPath]) -> bool {
    const DEFINING: [&str; 10] = [
        "id", "register", "on", "type", "needs", "inputs", "phases", "steps", "do", "gates",
    ];
    repaired.iter().any(|path| match path.0.as_slice() {
        [PathSegment::Key(first), ..] if &**first == "needs" => true,
        [.., PathSegment::Key(above), PathSegment::Index(_)] => {
            matches!(&**above, "inputs" | "phases" | "steps")
        }
        [.., PathSegment::Key(last)] => {
            DEFINING.contains(&&**last) || did_you_mean(last, DEFINING).is_some()
        }
        _ => true,
    })
}

impl Checker<'_> {
    fn check_runbook(&mut self, runbook: &mut Runbook) {
        let root = DocPath::root();
        self.check_id_and_title(&runbook.id, &runbook.title, &root);
        if self.has_key(&root, "summary") {
            self.require_literal(&runbook.summary, &root.key("summary"));
        }
        if runbook.phases.is_empty() {
            self.error(&root.key("phases"), "a runbook has at least one phase");
        }
        for (path, item) in root.list("consequences", &runbook.consequences) {
            if item.when.is_some() {
                self.error(
                    &path.key("when"),
                    "a consequence always applies: remove this key",
                );
            }
        }
        self.check_items(&root.list("consequences", &runbook.consequences));
        self.check_needs(&runbook.needs, &root.key("needs"));
        self.check_inputs(&runbook.inputs, &root);
        let clocks = root.list("clocks", &runbook.clocks);
        self.require_unique_by("clock", &clocks, |clock| clock.id.as_str());
        for (path, clock) in clocks {
            self.check_id_and_title(&clock.id.0, &clock.title, &path);
            self.require_non_empty(&clock.at.0, &path.key("at"));
        }
        if let Some(text) = &runbook.abandon {
            self.require_non_empty(&text.0, &root.key("abandon"));
        }
        for (path, phase) in root.list("phases", &mut runbook.phases) {
            self.check_id_and_title(&phase.id.0, &phase.title, &path);
            if phase.steps.is_empty() {
                self.error(&path.key("steps"), "a phase has at least one step");
            }
            phase.always |= phase.serves;
            for (path, step) in path.list("steps", &mut phase.steps) {
                self.check_step(step, &path);
            }
        }
        self.check_unique_ids(runbook);
        self.check_team_rules(runbook);
        self.check_routes(runbook);
        self.check_host_by_host(runbook);
        self.check_overview(runbook);
    }

    fn check_id_and_title(&mut self, id: &str, title: &str, path: &DocPath) {
        self.check_id(id, &path.key("id"));
        self.require_literal(title, &path.key("title"));
    }

    /// Reports entries of a list that have the same `id`.
    fn require_unique_by<T>(&mut self, what: &str, entries: &[(DocPath, &T)], id: fn(&T) -> &str) {
        let ids = entries
            .iter()
            .map(|(path, entry)| (path.key("id"), id(entry)));
        self.require_unique(what, ids);
    }

    fn check_unique_ids(&mut self, runbook: &Runbook) {
        let root = DocPath::root();
        let phases = root.list("phases", &runbook.phases);
        self.require_unique_by("phase", &phases, |phase| phase.id.as_str());
        self.require_unique(
            "step",
            names::steps_with_paths(runbook).map(|(path, step)| (path.key("id"), step.id.as_str())),
        );
        let mut inputs = root.list("inputs", &runbook.inputs);
        for (path, step) in names::steps_with_paths(runbook) {
            inputs.extend(path.list("inputs", &step.inputs));
            // Actions with conditions are alternatives, and can share a register.
            let mut of_alternatives = BTreeSet::new();
            let of_actions = step.actions.iter().map(|action| {
                let register = action.register.as_ref()?;
                (action.when.is_none() || of_alternatives.insert(register)).then_some(register)
            });
            let mut registers = path.list("do", of_actions);
            registers.extend(path.list(
                "gates",
                step.gates.iter().map(|gate| gate.register.as_ref()),
            ));
            let registers = (registers.iter())
                .filter_map(|(path, register)| Some((path.key("register"), (*register)?.as_str())));
            self.require_unique("register of this step", registers);
        }
        self.require_unique_by("input", &inputs, |input| input.id.as_str());
    }

    fn check_needs(&mut self, needs: &Needs, path: &DocPath) {
        let mut names = path.list("cluster", &needs.cluster);
        for (group, needs) in &needs.groups {
            let path = path.key("groups").key(&group.0);
            self.check_var_name(&group.0, &path);
            names.extend(path.list("vars", &needs.vars));
            names.extend(path.list("optional", &needs.optional));
        }
        for (path, name) in names {
            self.check_var_name(name, &path);
        }
    }

    fn check_items(&mut self, items: &[(DocPath, &ChecklistItem)]) {
        self.require_unique_by("item of this list", items, |item| item.id.as_str());
        for (path, item) in items {
            self.check_id(&item.id.0, &path.key("id"));
            self.require_non_empty(&item.text.0, &path.key("text"));
            self.check_when(item.when.as_ref(), path);
        }
    }

    /// Checks the `inputs` of the runbook or step at `path`.
    fn check_inputs(&mut self, inputs: &[Input], path: &DocPath) {
        for (path, input) in path.list("inputs", inputs) {
            self.check_id_and_title(&input.id.0, &input.title, &path);
            self.check_input_keys(&path);
            self.check_input_kind(&input.kind, &path);
            if let Some(default) = input
                .default
                .as_ref()
                .filter(|text| !text.has_placeholder())
            {
                let path = path.key("default");
                match &input.kind {
                    InputKind::Choice(_) | InputKind::YesNoUnsure => {
                        let words = input.kind.choice_values();
                        let message = format!("`{default}` is not {}", one_of(words.clone()));
                        self.require_known(&default.0, &words, &path, message);
                    }
                    InputKind::Duration => self.check_duration(default, &path),
                    InputKind::Secret => self.error(&path, "a secret cannot have a default, because everyone could read it in this file"),
                    _ => {}
                }
            }
            self.check_when(input.when.as_ref(), &path);
        }
    }

    /// Reports keys that are missing or superfluous for the type of an input.
    fn check_input_keys(&mut self, path: &DocPath) {
        let written = self
            .value_at(&path.key("type"))
            .cloned()
            .unwrap_or_default();
        let is_plain_choice =
            written == "choice" && !self.has_key(path, "from") && !self.has_key(path, "list");
        for (key, types, needed) in INPUT_KEYS {
            if is_plain_choice && ["from", "list"].contains(&key) {
                continue;
            }
            let belongs = types.iter().any(|name| written == *name);
            // A line is its own value.
            let has_members = self
                .value_at(&path.key("list"))
                .is_none_or(|list| list != "lines");
            let needed = needed && (key != "value" || has_members);
            match (self.has_key(path, key), belongs) {
                (true, false) => self.error(
                    &path.key(key),
                    format!("`{key}` does not belong to an input of this type"),
                ),
                (false, true) if needed => self.error(
                    path,
                    format!("`{key}` is missing for an input of this type"),
                ),
                _ => {}
            }
        }
    }

    fn check_input_kind(&mut self, kind: &InputKind, path: &DocPath) {
        if let InputKind::Text(Some(pattern)) = kind
            && let Err(why) = pattern.is_match("")
        {
            self.error(&path.key("pattern"), why);
        }
        let InputKind::Choice(choices) = kind else {
            return;
        };
        if choices.is_empty() {
            self.error(&path.key("choices"), "the list of choices is empty");
        }
        for (path, choice) in path.list("choices", choices) {
            if self.has_key(&path, "choice") {
                self.require_literal(&choice.value, &path.key("choice"));
            }
            self.check_when(choice.when.as_ref(), &path);
            if let Some(advised) = &choice.advised {
                self.check_condition(advised, &path.key("advised"));
            }
        }
        self.require_unique("choice", path.list("choices", kind.choice_values()));
    }

    /// Checks the `when` of the map at `path`.
    pub(crate) fn check_when(&mut self, when: Option<&Condition>, path: &DocPath) {
        if let Some(when) = when {
            self.check_condition(when, &path.key("when"));
        }
    }

    fn check_condition(&mut self, condition: &Condition, path: &DocPath) {
        match condition {
            Condition::Mode(_) => {}
            Condition::All(parts) => self.check_conditions(parts, "all", path),
            Condition::Any(parts) => self.check_conditions(parts, "any", path),
            Condition::Not(part) if self.has_key(path, "not") => {
                self.check_condition(part, &path.key("not"));
            }
            // This is `known: false`.
            Condition::Not(part) => self.check_condition(part, path),
            Condition::Is { text, .. }
            | Condition::Compare { text, .. }
            | Condition::Known(text) => {
                if !text.has_placeholder() {
                    self.error(
                        &path.key("text"),
                        "it has no placeholder, so it is always the same",
                    );
                }
                if matches!(condition, Condition::Is { values, .. } if values.is_empty()) {
                    self.error(&path.key("is"), "the list of values is empty");
                }
            }
        }
    }

    fn check_conditions(&mut self, parts: &[Condition], key: &str, path: &DocPath) {
        if parts.is_empty() {
            self.error(&path.key(key), "the list is empty");
        }
        for (path, part) in path.list(key, parts) {
            self.check_condition(part, &path);
        }
    }

    fn check_step(&mut self, step: &mut Step, path: &DocPath) {
        self.check_id_and_title(&step.id.0, &step.title, path);
        for (key, text) in [
            ("why", &step.why),
            ("expect", &step.expect),
            ("by_hand", &step.by_hand),
        ] {
            if self.has_key(path, key) {
                self.require_non_empty(&text.0, &path.key(key));
            }
        }
        if let Some(instructions) = &step.instructions {
            self.require_non_empty(&instructions.0, &path.key("instructions"));
            if self.has_key(path, "by_hand") {
                self.error_with_advice(
                    &path.key("by_hand"),
                    "a step has either `by_hand` or `instructions`",
                    "move it into `instructions`, as a block of code",
                );
            }
        }
        for (path, action) in path.list("do", &step.actions) {
            self.check_kind(&action.kind, &path);
            self.check_register(action.register.as_ref(), &path);
            self.check_when(action.when.as_ref(), &path);
            if action.may_fail {
                self.require_read_only(&action.kind, &path, "an action with `may_fail`");
            }
        }
        for (path, action) in path.list("do", &mut step.actions) {
            if let Some(first) = &mut action.everywhere_first {
                let path = path.key("everywhere_first");
                first.timeout_ms = self.read_duration_ms(&path.key("timeout"), 0);
                if step.order == RowOrder::OneAtATime {
                    self.error(
                        &path,
                        "with `order: one_at_a_time`, the first host would wait for ever",
                    );
                }
            }
        }
        for (path, gate) in path.list("gates", &mut step.gates) {
            self.check_gate(gate, &path);
        }
        self.check_danger(step, path);
        self.check_best_effort(step, path);
        if let Some(when) = &step.by_hand_when {
            self.check_condition(when, &path.key("by_hand_when"));
        }
        self.check_when(step.when.as_ref(), path);
        if let Some(unless) = &step.unless {
            self.check_condition(unless, &path.key("unless"));
        }
        for (index, (path, input)) in path.list("inputs", &step.inputs).into_iter().enumerate() {
            let can_switch = index > 0
                && step.decision.is_some()
                && input.default.is_some()
                && !input.kind.choice_values().is_empty();
            if input.switch && !can_switch {
                self.error(
                    &path.key("switch"),
                    "a switch is a `choice` with a `default`, after the question of a `decision`",
                );
            }
        }
        self.check_items(&path.list("checklist", &step.checklist));
        self.check_inputs(&step.inputs, path);
        for (path, kind) in path.list("guard", step.guards()) {
            self.require_read_only(kind, &path, "a guard");
        }
        self.check_confirm(step, path);
        if let Some(decision) = &step.decision {
            self.require_non_empty(&decision.headline.0, &path.key("decision").key("headline"));
        }
        if let Some(kind) = &step.explain {
            self.require_read_only(kind, &path.key("explain"), "`explain`");
        }
        if let Some(watch) = &step.watch {
            self.require_read_only(&watch.kind, &path.key("watch"), "a watch");
            if watch.stops.is_some() && watch.then.is_some() {
                self.error(&path.key("watch"), "write either `stops` or `then`");
            }
            if watch.stops.is_some() && !matches!(step.on, crate::model::Target::Group(_)) {
                self.error(
                    &path.key("watch"),
                    "a watch with `stops` needs `on` with a group",
                );
            }
        }
        self.check_undo(step, path);
        if let Some(in_doubt) = &step.in_doubt {
            let (path, what) = (path.key("in_doubt"), "a check of `in_doubt`");
            self.require_read_only(&in_doubt.happened, &path.key("happened"), what);
            if let Some(kind) = &in_doubt.did_not {
                self.require_read_only(kind, &path.key("did_not"), what);
            }
        }
        step.timeout_ms = self.read_duration_ms(&path.key("timeout"), TIMEOUT_MS);
        if let Some(end) = &step.ends {
            self.require_non_empty(&end.outcome.0, &path.key("ends").key("outcome"));
            self.check_when(Some(&end.when), &path.key("ends"));
        }
    }

    fn check_best_effort(&mut self, step: &Step, path: &DocPath) {
        let needs_proof = step.danger > Danger::Changes
            || step.changes().any(|kind| {
                kind.min_danger().0 > Danger::Changes
                    || kind.starts_service()
                    || kind.stopped_service().is_some()
            });
        let path = path.key("best_effort");
        if step.best_effort && (step.actions.is_empty() || !step.gates.is_empty()) {
            self.error(&path, "a step with `best_effort` has `do`, and no gates");
        }
        if step.best_effort && needs_proof {
            self.error(
                &path,
                "a step with `best_effort` cannot destroy anything, or start or stop a service",
            );
        }
    }

    /// Raises a danger that is too low, so that the rules for changes are checked in the same run.
    fn check_danger(&mut self, step: &mut Step, path: &DocPath) {
        let worst = step.changes().max_by_key(|kind| kind.min_danger().0);
        let Some(kind) = worst.filter(|_| step.danger == Danger::Reads) else {
            return;
        };
        let (path, minimum) = (path.key("danger"), kind.min_danger().0.max(Danger::Changes));
        let found = if self.is_in_file(&path) {
            "`reads`, but"
        } else {
            "`danger` is missing, and"
        };
        let mut advice = format!("write `danger: {}`", minimum.as_str());
        if kind.get::<Command>().is_some() {
            advice = format!("{READS_ADVICE}, or else {advice}");
        }
        if step.gates.is_empty() && minimum == Danger::Changes && kind.name() == "http" {
            advice.push_str("; a message needs only `best_effort: true`");
        }
        self.error_with_advice(
            &path,
            format!("{found} its action `{}` may change something", kind.label()),
            &advice,
        );
        step.danger = minimum;
    }

    fn check_confirm(&mut self, step: &mut Step, path: &DocPath) {
        // A phrase must be typed for its own step.
        if self.has_key(path, "with") && step.confirm != Confirm::Key {
            self.error_with_advice(
                &path.key("with"),
                "only a step with `confirm: key` can be confirmed together with another one",
                "write `confirm: key` next to it, or leave it out",
            );
        }
        if let Confirm::Phrase(phrase) = &step.confirm {
            self.require_non_empty(&phrase.0, &path.key("confirm").key("type"));
        }
        if step.danger != Danger::Reads && !self.has_key(path, "confirm") {
            self.error_with_advice(
                path,
                "`confirm` is missing for a step that does more than read",
                "write `confirm: key`, or `confirm: { type: … }` if it destroys something",
            );
            // This satisfies `lint`, which would report the same again.
            step.confirm = Confirm::Phrase("{{ cluster.name }}".into());
        }
    }

    fn check_undo(&mut self, step: &mut Step, path: &DocPath) {
        let (undo_path, is_written) = (path.key("undo"), self.has_key(path, "undo"));
        let only_reads = !step.has_changes();
        if step.undo_repeats_actions() {
            step.undo = UndoPolicy::Again;
        }
        match &step.undo {
            UndoPolicy::Again if only_reads => {
                self.error_with_advice(
                    &undo_path,
                    "the step has no change to run again",
                    UNDO_ADVICE,
                );
            }
            UndoPolicy::Inverse if !is_written && step.best_effort => {
                step.undo = UndoPolicy::Unneeded("a message stays".to_owned());
            }
            UndoPolicy::Inverse if !is_written && only_reads => {
                step.undo = UndoPolicy::None(CHANGES_NOTHING.to_owned());
            }
            UndoPolicy::Inverse if !is_written && step.changes().all(Kind::is_undo) => {
                step.undo = UndoPolicy::Unneeded("it only undoes changes".to_owned());
            }
            UndoPolicy::Inverse => {
                let without: Vec<String> = (step.action_kinds().enumerate())
                    .filter(|(_, kind)| !kind.is_read_only() && !has_inverse(kind))
                    .map(|(index, kind)| format!("`{}` in do[{index}]", kind.label()))
                    .collect();
                if without.is_empty() {
                    if !is_written && step.danger == Danger::PointOfNoReturn {
                        step.undo = UndoPolicy::Final;
                    }
                    return;
                }
                let message = format!("Firstlight cannot undo {} by itself", without.join(" and "));
                if is_written {
                    self.error_with_advice(&undo_path, message, UNDO_ADVICE);
                } else {
                    self.error_with_advice(
                        path,
                        format!("`undo` is missing: {message}"),
                        UNDO_ADVICE,
                    );
                }
            }
            UndoPolicy::Actions(actions) => {
                if actions.is_empty() {
                    self.error_with_advice(&undo_path, "the list is empty", UNDO_ADVICE);
                }
                for (path, action) in path.list("undo", actions) {
                    self.check_kind(&action.kind, &path);
                    if action.kind.is_undo() {
                        self.error(&path, "an undo cannot contain another one");
                    }
                    self.check_when(action.when.as_ref(), &path);
                }
            }
            UndoPolicy::Again | UndoPolicy::Final => {}
            UndoPolicy::None(reason) => self.require_literal(reason, &undo_path.key("none")),
            UndoPolicy::Unneeded(reason) => {
                self.require_literal(reason, &undo_path.key("unneeded"));
            }
        }
    }

    fn check_register(&mut self, register: Option<&Register>, path: &DocPath) {
        if let Some(register) = register {
            self.check_id(&register.0, &path.key("register"));
        }
    }

    fn check_gate(&mut self, gate: &mut Gate, path: &DocPath) {
        self.require_read_only(&gate.kind, path, "a gate");
        self.check_register(gate.register.as_ref(), path);
        gate.every_ms = self.read_duration_ms(&path.key("every"), GATE_EVERY_MS);
        gate.within_ms = self.read_duration_ms(&path.key("within"), GATE_WITHIN_MS);
        gate.stable_for_ms = self.read_duration_ms(&path.key("stable_for"), 0);
        gate.valid_for_ms = self.read_duration_ms(&path.key("valid_for"), GATE_VALID_FOR_MS);
        if gate.valid_for_ms < gate.every_ms {
            self.error(path, "`valid_for` is shorter than `every`: the result would be too old before the next check");
        }
        self.check_when(gate.when.as_ref(), path);
    }

    /// Checks a kind that may not change anything.
    fn require_read_only(&mut self, kind: &Kind, path: &DocPath, what: &str) {
        self.check_kind(kind, path);
        if !kind.is_read_only() {
            let message = format!(
                "{what} can only check, but this `{}` may change something",
                kind.name()
            );
            self.report(
                path,
                message,
                kind.get::<Command>().map(|_| READS_ADVICE.to_owned()),
            );
        }
    }

    fn check_kind(&mut self, kind: &Kind, path: &DocPath) {
        kind.validate(self, &path.key(kind.name()));
    }
}

/// True if an action has an inverse, once the names that depend on the attempt are filled in.
pub(crate) fn has_inverse(kind: &Kind) -> bool {
    let mut kind = kind.clone();
    kind.assign_attempt_names("check");
    kind.inverse().is_some()
}
