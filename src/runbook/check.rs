//! Turns an author's text into a [`Runbook`], or reports everything that is wrong with it.
//!
//! The checks run in this order, each as far as the file allows: structure (`locate`), shape (`shape`), the meaning of
//! values (here), names (`names`). All problems are reported together, in the order of the file. If a value was
//! repaired so that the checks could continue, it is reported only once. This code reads no files and knows no hosts.

use super::{
    checker::Checker,
    kind::{Command, Kind},
    locate::{Node, locate},
    model::{
        Action, Clock, Comparison, Condition, Confirm, Danger, Decision, End, Gate, GroupName,
        GroupNeeds, InDoubt, Item, ItemId, Needs, Order, Phase, PhaseId, Register, Runbook, Shown,
        Step, StepId, Target, Undo, Undoing, With,
    },
    names,
    problem::{DocPath, Problem, Problems, Seg, Severity, did_you_mean},
    raw::{
        self, RawAction, RawClock, RawCondition, RawConfirm, RawConfirmWord, RawEntry, RawGate,
        RawGroupNeeds, RawItem, RawNeeds, RawPhase, RawProbe, RawRunbook, RawStep, RawTarget,
        RawTogether, RawUndo, RawUndoing, RawValues,
    },
    reuse,
    schema::runbook_schema,
    shape,
};

/// The longest time for one action, in milliseconds, if the step does not say.
const TIMEOUT_MS: u64 = 60_000;
/// The time between two checks of a gate, in milliseconds, if the gate does not say.
const GATE_EVERY_MS: u64 = 1_000;
/// The time after which a gate is shown as blocked, in milliseconds, if the gate does not say.
const GATE_WITHIN_MS: u64 = 60_000;
/// The age at which a result no longer counts, in milliseconds, if the gate does not say.
const GATE_VALID_FOR_MS: u64 = 60_000;
/// The value of `with` for the beginning of the session.
pub const BEGIN: &str = "begin";
/// The value of `with` for an abort.
pub const ABANDON: &str = "abandon";
/// The reason why a step without changes has no undo.
pub const CHANGES_NOTHING: &str = "it changes nothing";

/// A document whose shape has been checked.
pub struct Document {
    /// Its structure.
    pub node: Node,
    /// Its values, repaired to the right shape.
    pub value: serde_json::Value,
    /// The problems with its shape, and the repaired places.
    pub shape: shape::Shape,
}

/// Reads a document's structure and values and checks their shape.
pub fn read(
    file: &str,
    bytes: &[u8],
    what: &str,
    schema: &serde_json::Value,
) -> Result<Document, Problems> {
    let bytes = &*::text::decode::whole(bytes);
    let node = locate(file, bytes)?;
    let problem = |place, path, message, suggestion| {
        let severity = Severity::Error;
        Problems(vec![Problem {
            severity,
            file: file.to_owned(),
            place: Some(place),
            path,
            message,
            suggestion,
        }])
    };
    let text = std::str::from_utf8(bytes).unwrap_or_default();
    let mut value = raw::values(text, &node)
        .map_err(|no_value| problem(no_value.place, DocPath::root(), no_value.message, None))?;
    let path = DocPath::root().key("format");
    // A template may have quoted the number.
    let number = value.get("format").and_then(|format| {
        format
            .as_u64()
            .or_else(|| format.as_str()?.trim().parse().ok())
    });
    if let Some((format, number)) = value.get_mut("format").zip(number) {
        *format = number.into();
    }
    let format = value.get("format");
    if number != Some(raw::FORMAT) && value.is_object() {
        let newer = number.is_some_and(|format| format > raw::FORMAT);
        let message = match format {
            None => "`format` is missing".to_owned(),
            Some(format) => format!(
                "this is {what} of format {format}; this version reads format {}",
                raw::FORMAT
            ),
        };
        let suggestion = (!newer).then(|| format!("write `format: {}`", raw::FORMAT));
        return Err(problem(
            node.nearest(&path).place,
            path,
            message,
            suggestion,
        ));
    }
    let shape = shape::check(file, schema, &mut value, &node);
    Ok(Document { node, value, shape })
}

/// Reads and checks a runbook. `name` is the beginning of every problem.
///
/// # Errors
/// Everything that is wrong with it.
pub fn load_runbook(name: &str, bytes: &[u8]) -> Result<Runbook, Problems> {
    let Document {
        node,
        mut value,
        shape,
    } = read(name, bytes, "a runbook", runbook_schema())?;
    let mut checker = Checker::new(name, &node);
    reuse::put_in(&mut value, &mut |path, message, suggestion| {
        checker.report(path, message, suggestion);
    });
    let runbook = match serde_json::from_value::<RawRunbook>(value) {
        Ok(raw) => {
            let runbook = checker.runbook(raw);
            if !names_are_unsure(&shape.repaired) {
                names::check(&runbook, &node, &mut |path, message, suggestion| {
                    checker.report(path, message, suggestion);
                });
            }
            Some(runbook)
        }
        Err(error) => {
            if shape.problems.0.is_empty() {
                checker.report(
                    &DocPath::root(),
                    format!("it does not have the shape of a runbook: {error}"),
                    None,
                );
            }
            None
        }
    };
    let problems = merge(shape, checker.problems);
    match runbook {
        Some(runbook) if problems.0.is_empty() => Ok(runbook),
        _ => Err(problems),
    }
}

/// Joins the problems of shape with the later ones, except those about repaired values.
pub fn merge(shape: shape::Shape, later: Problems) -> Problems {
    let mut problems = shape.problems;
    let repaired: Vec<DocPath> = shape.repaired.iter().flat_map(touched).collect();
    let own = later.0.into_iter().filter(|problem| {
        !repaired
            .iter()
            .any(|path| path.holds(&problem.path) || problem.path.holds(path))
    });
    problems.0.extend(own);
    problems.settle();
    problems
}

/// Returns a repaired path, and the paths whose check depends on it.
fn touched(path: &DocPath) -> Vec<DocPath> {
    let mut all = vec![path.clone()];
    match path.0.split_last() {
        // The type of an input decides which keys it can have.
        Some((Seg::Key(last), above)) if last == "type" => all.push(DocPath(above.to_vec())),
        _ => {}
    }
    let actions = path
        .0
        .iter()
        .position(|seg| matches!(seg, Seg::Key(key) if key == "do"));
    if let Some(step) = actions.and_then(|at| path.0.get(..at)) {
        // The actions of a step decide how dangerous it is and how it is undone.
        let step = DocPath(step.to_vec());
        all.extend([step.key("danger"), step.key("undo")]);
    }
    all
}

/// True if a repair removed something that names may refer to. Problems about names would then be wrong.
fn names_are_unsure(repaired: &[DocPath]) -> bool {
    const DEFINING: [&str; 10] = [
        "id", "register", "on", "type", "needs", "inputs", "phases", "steps", "do", "gates",
    ];
    repaired.iter().any(|path| match path.0.as_slice() {
        [Seg::Key(first), ..] if first == "needs" => true,
        [.., Seg::Key(above), Seg::Index(_)] => {
            matches!(above.as_str(), "inputs" | "phases" | "steps")
        }
        [.., Seg::Key(last)] => {
            DEFINING.contains(&last.as_str()) || did_you_mean(last, DEFINING).is_some()
        }
        _ => true,
    })
}

impl Checker<'_> {
    fn runbook(&mut self, raw: RawRunbook) -> Runbook {
        let root = DocPath::root();
        self.id(&raw.id, &root.key("id"));
        self.plain(&raw.title, &root.key("title"));
        self.plain(&raw.summary, &root.key("summary"));
        if raw.phases.is_empty() {
            self.report(
                &root.key("phases"),
                "a runbook has at least one phase",
                None,
            );
        }
        for (at, _) in raw
            .consequences
            .iter()
            .enumerate()
            .filter(|(_, item)| item.when.is_some())
        {
            let path = root.key("consequences").index(at).key("when");
            self.report(&path, "a consequence always applies: remove this key", None);
        }
        let runbook = Runbook {
            id: raw.id,
            title: raw.title,
            summary: raw.summary,
            consequences: self.items(raw.consequences, &root.key("consequences")),
            needs: self.needs(raw.needs, &root.key("needs")),
            inputs: self.inputs(raw.inputs, &root.key("inputs")),
            commands: raw.commands,
            scripts: raw.scripts,
            clocks: self.clocks(raw.clocks, &root.key("clocks")),
            abandon: raw
                .abandon
                .inspect(|text| self.filled(text.as_str(), &root.key("abandon"))),
            phases: (raw.phases.into_iter().enumerate())
                .map(|(at, phase)| self.phase(phase, &root.key("phases").index(at)))
                .collect(),
        };
        self.unique_ids(&runbook);
        runbook
    }

    fn unique_ids(&mut self, runbook: &Runbook) {
        let phases = DocPath::root().key("phases");
        let phase_ids = runbook.phases.iter().enumerate();
        self.unique(
            "phase",
            phase_ids.map(|(at, phase)| (phases.index(at).key("id"), phase.id.as_str())),
        );
        self.unique(
            "step",
            names::steps(runbook).map(|(path, step)| (path.key("id"), step.id.as_str())),
        );
        let first = DocPath::root().key("inputs");
        let own = runbook
            .inputs
            .iter()
            .enumerate()
            .map(|(at, input)| (first.index(at).key("id"), input.id.as_str()));
        let later = names::steps(runbook).flat_map(|(path, step)| {
            let inputs = step.inputs.iter().enumerate();
            inputs
                .map(move |(at, input)| (path.key("inputs").index(at).key("id"), input.id.as_str()))
        });
        self.unique("input", own.chain(later));
        for (path, step) in names::steps(runbook) {
            let actions = step
                .actions
                .iter()
                .enumerate()
                .map(|(at, action)| ("do", at, action.register.as_ref()));
            let gates = step
                .gates
                .iter()
                .enumerate()
                .map(|(at, gate)| ("gates", at, gate.register.as_ref()));
            let written = actions.chain(gates).filter_map(|(list, at, register)| {
                Some((path.key(list).index(at).key("register"), register?.as_str()))
            });
            self.unique("register of this step", written);
        }
    }

    fn needs(&mut self, raw: RawNeeds, path: &DocPath) -> Needs {
        for (at, name) in raw.cluster.iter().enumerate() {
            self.var_name(name, &path.key("cluster").index(at));
        }
        let groups = raw.groups.into_iter().map(|(name, needs)| {
            let path = path.key("groups").key(&name);
            self.var_name(&name, &path);
            for (list, vars) in [("vars", &needs.vars), ("optional", &needs.optional)] {
                for (at, var) in vars.iter().enumerate() {
                    self.var_name(var, &path.key(list).index(at));
                }
            }
            let hosts_min = needs.hosts_min.map_or(1, usize::from);
            let RawGroupNeeds {
                vars,
                optional,
                remain,
                ..
            } = needs;
            (
                GroupName(name),
                GroupNeeds {
                    vars,
                    optional,
                    hosts_min,
                    remain,
                },
            )
        });
        Needs {
            cluster: raw.cluster,
            groups: groups.collect(),
            services: raw.services,
        }
    }

    fn clocks(&mut self, raw: Vec<RawClock>, path: &DocPath) -> Vec<Clock> {
        let ids = raw
            .iter()
            .enumerate()
            .map(|(at, clock)| (path.index(at).key("id"), clock.id.as_str()));
        self.unique("clock", ids.collect::<Vec<_>>().into_iter());
        let clocks = raw.into_iter().enumerate().map(|(at, clock)| {
            let path = path.index(at);
            self.id(&clock.id, &path.key("id"));
            self.plain(&clock.title, &path.key("title"));
            self.filled(clock.at.as_str(), &path.key("at"));
            let (id, until) = (ItemId(clock.id), clock.until.map(StepId));
            Clock {
                id,
                title: clock.title,
                at: clock.at,
                means: clock.means,
                until,
            }
        });
        clocks.collect()
    }

    fn items(&mut self, raw: Vec<RawItem>, path: &DocPath) -> Vec<Item> {
        let ids = raw
            .iter()
            .enumerate()
            .map(|(at, item)| (path.index(at).key("id"), item.id.as_str()));
        self.unique("item of this list", ids.collect::<Vec<_>>().into_iter());
        let items = raw.into_iter().enumerate().map(|(at, item)| {
            self.id(&item.id, &path.index(at).key("id"));
            self.filled(item.text.as_str(), &path.index(at).key("text"));
            let when = item
                .when
                .map(|when| self.condition(when, &path.index(at).key("when")));
            Item {
                id: ItemId(item.id),
                text: item.text,
                when,
            }
        });
        items.collect()
    }

    /// Checks a condition.
    pub(super) fn condition(&mut self, raw: RawCondition, path: &DocPath) -> Condition {
        if let Some(parts) = raw.all {
            return Condition::All(self.conditions(parts, &path.key("all")));
        }
        if let Some(parts) = raw.any {
            return Condition::Any(self.conditions(parts, &path.key("any")));
        }
        if let Some(part) = raw.not {
            return Condition::Not(Box::new(self.condition(*part, &path.key("not"))));
        }
        if let Some(mode) = raw.mode {
            return Condition::Mode(mode);
        }
        self.about_a_text(raw, path)
    }

    fn conditions(&mut self, parts: Vec<RawCondition>, path: &DocPath) -> Vec<Condition> {
        if parts.is_empty() {
            self.report(path, "the list is empty", None);
        }
        let parts = parts.into_iter().enumerate();
        parts
            .map(|(at, part)| self.condition(part, &path.index(at)))
            .collect()
    }

    /// Checks a condition that compares a text, or asks whether it has a value.
    fn about_a_text(&mut self, raw: RawCondition, path: &DocPath) -> Condition {
        let text = raw.text.unwrap_or_default();
        if !text.as_str().contains("{{") {
            self.report(
                &path.key("text"),
                "it has no placeholder, so it is always the same",
                None,
            );
        }
        let compared = [
            (Comparison::AtLeast, raw.at_least),
            (Comparison::AtMost, raw.at_most),
            (Comparison::MoreThan, raw.more_than),
            (Comparison::LessThan, raw.less_than),
        ];
        if let Some((how, than)) = compared
            .into_iter()
            .find_map(|(how, than)| Some((how, than?)))
        {
            return Condition::Compare { text, how, than };
        }
        match raw.known {
            Some(true) => return Condition::Known(text),
            Some(false) => return Condition::Not(Box::new(Condition::Known(text))),
            None => {}
        }
        let values = match raw.is {
            Some(RawValues::One(value)) => vec![value],
            Some(RawValues::Several(values)) => values,
            None => Vec::new(),
        };
        if values.is_empty() {
            self.report(&path.key("is"), "the list of values is empty", None);
        }
        Condition::Is { text, values }
    }

    fn phase(&mut self, raw: RawPhase, path: &DocPath) -> Phase {
        self.id(&raw.id, &path.key("id"));
        self.plain(&raw.title, &path.key("title"));
        if raw.steps.is_empty() {
            self.report(&path.key("steps"), "a phase has at least one step", None);
        }
        let steps = raw.steps.into_iter().enumerate();
        let steps = steps
            .map(|(at, step)| self.step(step, &path.key("steps").index(at)))
            .collect();
        Phase {
            id: PhaseId(raw.id),
            title: raw.title,
            always: raw.always || raw.serves,
            serves: raw.serves,
            steps,
        }
    }

    fn step(&mut self, raw: RawStep, path: &DocPath) -> Step {
        self.id(&raw.id, &path.key("id"));
        self.plain(&raw.title, &path.key("title"));
        for (key, text) in [
            ("why", &raw.why),
            ("expect", &raw.expect),
            ("by_hand", &raw.by_hand),
        ] {
            self.filled(text.as_str(), &path.key(key));
        }
        let actions = self.actions(raw.r#do, &path.key("do"));
        let gates = raw.gates.into_iter().enumerate();
        let gates = gates
            .map(|(at, gate)| self.gate(gate, &path.key("gates").index(at)))
            .collect();
        self.danger(raw.danger, &actions, path);
        Step {
            id: StepId(raw.id),
            title: raw.title,
            why: raw.why,
            expect: raw.expect,
            by_hand: raw.by_hand,
            by_hand_when: raw
                .by_hand_when
                .map(|when| self.condition(when, &path.key("by_hand_when"))),
            on: match raw.on {
                None => Target::Local,
                Some(RawTarget::Group(group)) => Target::Group(GroupName(group)),
                Some(RawTarget::Host(host)) => Target::Host(host.host),
            },
            order: raw.order.unwrap_or(Order::Parallel),
            when: raw.when.map(|when| self.condition(when, &path.key("when"))),
            danger: raw.danger,
            checklist: self.items(raw.checklist, &path.key("checklist")),
            inputs: self.inputs(raw.inputs, &path.key("inputs")),
            guard: self.looks(raw.guard, &path.key("guard"), "a guard"),
            with: raw
                .with
                .map(|with| self.with(with, raw.confirm.as_ref(), path))
                .unwrap_or_default(),
            confirm: self.confirm(raw.confirm, raw.danger, path),
            decision: raw.decision.map(|decision| {
                self.filled(
                    decision.headline.as_str(),
                    &path.key("decision").key("headline"),
                );
                let evidence = decision
                    .evidence
                    .into_iter()
                    .map(|found| (found.r#as, StepId(found.step)))
                    .collect();
                let table = decision.table.map(|table| Shown {
                    from: Register(table.from),
                    list: table.list,
                    show: table.show,
                });
                Decision {
                    headline: decision.headline,
                    warns: decision.warns,
                    means: decision.means,
                    costs: decision.costs,
                    evidence,
                    table,
                }
            }),
            undo: self.undo(raw.undo, &actions, path),
            actions,
            gates,
            idempotent: raw.idempotent,
            in_doubt: raw.in_doubt.map(|raw| {
                let path = path.key("in_doubt");
                let happened =
                    self.look(raw.happened, &path.key("happened"), "a check of `in_doubt`");
                let did_not = raw
                    .did_not
                    .map(|raw| self.look(raw, &path.key("did_not"), "a check of `in_doubt`"));
                InDoubt { happened, did_not }
            }),
            timeout_ms: self.time(
                raw.timeout.as_deref(),
                TIMEOUT_MS,
                false,
                &path.key("timeout"),
            ),
            holds_until: raw.holds_until.map(StepId),
            again_from: raw.again_from.map(StepId),
            settles: raw.settles.into_iter().map(StepId).collect(),
            on_return: raw.on_return,
            outcome: raw.outcome,
            ends: raw.ends.map(|end| {
                self.filled(end.outcome.as_str(), &path.key("ends").key("outcome"));
                let when = self.condition(end.when, &path.key("ends").key("when"));
                End {
                    when,
                    outcome: end.outcome,
                }
            }),
            may_skip: raw.may_skip,
        }
    }

    fn danger(&mut self, danger: Danger, actions: &[Action], path: &DocPath) {
        let changing = actions.iter().find(|action| !action.kind.looks());
        if let (Danger::Reads, Some(action)) = (danger, changing) {
            let message = format!(
                "`reads`, but its action `{}` may change something",
                action.kind.name()
            );
            let suggestion = if action.kind.get::<Command>().is_some() {
                "write `reads: true` in the command if it changes nothing"
            } else {
                "write `changes` or more"
            };
            self.report(&path.key("danger"), message, Some(suggestion.to_owned()));
        }
    }

    fn confirm(&mut self, raw: Option<RawConfirm>, danger: Danger, path: &DocPath) -> Confirm {
        match raw {
            Some(RawConfirm::Word(RawConfirmWord::None)) => Confirm::None,
            Some(RawConfirm::Word(RawConfirmWord::Key)) => Confirm::Key,
            Some(RawConfirm::Phrase(phrase)) => {
                self.filled(phrase.r#type.as_str(), &path.key("confirm").key("type"));
                Confirm::Phrase(phrase.r#type)
            }
            None if danger == Danger::Reads => Confirm::None,
            None => {
                let suggestion =
                    "write `confirm: key`, or `confirm: { type: … }` if it destroys something"
                        .to_owned();
                self.report(
                    path,
                    "`confirm` is missing for a step that does more than read",
                    Some(suggestion),
                );
                Confirm::Key
            }
        }
    }

    /// Only a step that is confirmed with a key can be confirmed earlier. A phrase must be typed for its own step.
    fn with(
        &mut self,
        raw: RawTogether,
        confirm: Option<&RawConfirm>,
        path: &DocPath,
    ) -> Vec<With> {
        if !matches!(confirm, Some(RawConfirm::Word(RawConfirmWord::Key))) {
            let suggestion = Some("write `confirm: key` next to it, or leave it out".to_owned());
            self.report(
                &path.key("with"),
                "only a step with `confirm: key` can be confirmed together with another one",
                suggestion,
            );
        }
        let ids = match raw {
            RawTogether::One(id) => vec![id],
            RawTogether::Any(ids) => ids,
        };
        let meant = ids.into_iter().map(|id| match id.as_str() {
            BEGIN => With::Begin,
            ABANDON => With::Abandon,
            _ => With::Step(StepId(id)),
        });
        meant.collect()
    }

    fn undo(&mut self, raw: Option<RawUndo>, actions: &[Action], path: &DocPath) -> Undo {
        let without = actions
            .iter()
            .map(|action| &action.kind)
            .find(|kind| !kind.looks() && !has_inverse(kind));
        let changes = actions.iter().any(|action| !action.kind.looks());
        let own = path.key("undo");
        match raw {
            Some(RawUndo::Word(_)) => {
                if let Some(kind) = without {
                    self.report(
                        &own,
                        format!("its action `{}` has no inverse", kind.name()),
                        Some(say_undo()),
                    );
                }
                Undo::Inverse
            }
            Some(RawUndo::Actions(list)) => {
                if list.is_empty() {
                    self.report(&own, "the list is empty", Some(say_undo()));
                }
                let kinds = list.into_iter().enumerate();
                Undo::Actions(
                    kinds
                        .map(|(at, raw)| self.undo_action(raw, &own.index(at)))
                        .collect(),
                )
            }
            Some(RawUndo::None(none)) => {
                self.plain(&none.none, &own.key("none"));
                Undo::None(none.none)
            }
            Some(RawUndo::Unneeded(unneeded)) => {
                self.plain(&unneeded.unneeded, &own.key("unneeded"));
                Undo::Unneeded(unneeded.unneeded)
            }
            None if !changes => Undo::None(CHANGES_NOTHING.to_owned()),
            None => {
                if let Some(kind) = without {
                    let message = format!(
                        "`undo` is missing: its action `{}` has no inverse",
                        kind.name()
                    );
                    self.report(path, message, Some(say_undo()));
                }
                Undo::Inverse
            }
        }
    }

    fn undo_action(&mut self, raw: RawEntry<RawUndoing>, path: &DocPath) -> Undoing {
        let kind = self.kind(raw.kind, path);
        if kind.undoes() {
            self.report(path, "an undo cannot contain another one", None);
        }
        Undoing {
            kind,
            when: raw
                .with
                .when
                .map(|when| self.condition(when, &path.key("when"))),
        }
    }

    fn actions(&mut self, raw: Vec<RawEntry<RawAction>>, path: &DocPath) -> Vec<Action> {
        let actions = raw.into_iter().enumerate().map(|(at, raw)| {
            let path = path.index(at);
            let kind = self.kind(raw.kind, &path);
            let register = self.register(raw.with.register, &path);
            Action {
                kind,
                register,
                when: raw
                    .with
                    .when
                    .map(|when| self.condition(when, &path.key("when"))),
            }
        });
        actions.collect()
    }

    fn register(&mut self, raw: Option<String>, path: &DocPath) -> Option<Register> {
        let register = raw?;
        self.id(&register, &path.key("register"));
        Some(Register(register))
    }

    fn gate(&mut self, raw: RawEntry<RawGate>, path: &DocPath) -> Gate {
        let RawEntry { kind, with: raw } = raw;
        let kind = self.kind(kind, path);
        self.must_look(&kind, path, "a gate");
        let register = self.register(raw.register, path);
        let mut time = |text: Option<String>, key, default, zero| {
            self.time(text.as_deref(), default, zero, &path.key(key))
        };
        let every_ms = time(raw.every, "every", GATE_EVERY_MS, false);
        let within_ms = time(raw.within, "within", GATE_WITHIN_MS, false);
        let stable_for_ms = time(raw.stable_for, "stable_for", 0, true);
        let valid_for_ms = time(raw.valid_for, "valid_for", GATE_VALID_FOR_MS, false);
        if valid_for_ms < every_ms {
            let message = "`valid_for` is shorter than `every`: the result would be too old before the next check";
            self.report(path, message, None);
        }
        let when = raw.when.map(|when| self.condition(when, &path.key("when")));
        Gate {
            kind,
            say: raw.say,
            when,
            register,
            every_ms,
            within_ms,
            stable_for_ms,
            valid_for_ms,
        }
    }

    fn looks(&mut self, raw: Vec<RawEntry<RawProbe>>, path: &DocPath, what: &str) -> Vec<Kind> {
        raw.into_iter()
            .enumerate()
            .map(|(at, raw)| self.look(raw, &path.index(at), what))
            .collect()
    }

    fn look(&mut self, raw: RawEntry<RawProbe>, path: &DocPath, what: &str) -> Kind {
        let kind = self.kind(raw.kind, path);
        self.must_look(&kind, path, what);
        kind
    }

    fn must_look(&mut self, kind: &Kind, path: &DocPath, what: &str) {
        if !kind.looks() {
            let suggestion = kind
                .get::<Command>()
                .is_some()
                .then(|| "write `reads: true` in the command if it changes nothing".to_owned());
            let message = format!(
                "{what} can only check, but this `{}` may change something",
                kind.name()
            );
            self.report(path, message, suggestion);
        }
    }

    /// Checks the values of a kind.
    fn kind(&mut self, kind: Kind, path: &DocPath) -> Kind {
        kind.check(self, &path.key(kind.name()));
        kind
    }
}

fn say_undo() -> String {
    "write a list of actions, or `{ none: … }` with the reason".to_owned()
}

/// True if an action has an inverse, once the names that depend on the attempt are filled in.
pub fn has_inverse(kind: &Kind) -> bool {
    let mut kind = kind.clone();
    kind.settle_names("check");
    kind.inverse().is_some()
}
