//! Checks every name in a runbook: placeholders, steps, groups, services and registers.
//!
//! A name must be defined before it is used: an input must have been asked, and a register written. The texts of a row
//! (actions, gates, guards, undo, `by_hand`) can use `host.*` and the results of the same host. The texts of a whole
//! step (`why`, `expect`, its conditions and confirmation) have no host. If a text on the screen has a value that is
//! still unknown, its name is shown instead.

use std::collections::BTreeMap;

use super::{
    kind::{Kind, Reference},
    locate::Node,
    model::{
        Condition, Confirm, GroupName, Input, InputId, InputKind, Register, Runbook, Step, StepId,
        Target, Undo,
    },
    never_so,
    problem::{DocPath, did_you_mean},
    shell,
    template::{self, Name, Part},
    text::{Slot, Text},
};
use crate::inventory::SERVICE_VERBS;

/// The first parts of names.
const ROOTS: [&str; 7] = [
    "cluster", "host", "hosts", "inputs", "outputs", "service", "session",
];
/// The names below `session`.
const SESSION: [&str; 10] = [
    "id",
    "operator",
    "mode",
    "started",
    "ending",
    "changed",
    "no_way_back",
    "left_out",
    "back",
    "returned",
];

/// Receives a problem: path, message, suggestion.
pub(crate) type Report<'a> = dyn FnMut(&DocPath, String, Option<String>) + 'a;

/// Returns every step in order, with its path.
pub(crate) fn steps(runbook: &Runbook) -> impl Iterator<Item = (DocPath, &Step)> {
    runbook
        .phases
        .iter()
        .enumerate()
        .flat_map(|(phase_at, phase)| {
            let steps = DocPath::root().key("phases").index(phase_at).key("steps");
            phase
                .steps
                .iter()
                .enumerate()
                .map(move |(at, step)| (steps.index(at), step))
        })
}

/// Checks every name of a runbook.
pub(crate) fn check(runbook: &Runbook, node: &Node, report: &mut Report<'_>) {
    let mut names = Names {
        runbook,
        node,
        registers: BTreeMap::new(),
        inputs: BTreeMap::new(),
        report,
    };
    names.collect();
    names.first();
    for (at, (path, step)) in steps(runbook).enumerate() {
        names.step(at, &path, step);
    }
}

/// A step that writes a register.
struct Writer<'a> {
    step: usize,
    on: &'a Target,
    /// The names of its outputs; `None` if any name is possible.
    outputs: Option<Vec<String>>,
}

pub(super) struct Names<'a, 'r> {
    pub(super) runbook: &'a Runbook,
    pub(super) node: &'a Node,
    registers: BTreeMap<&'a Register, Vec<Writer<'a>>>,
    /// Each input with the step that asks it (`None`: before the first step).
    inputs: BTreeMap<&'a InputId, (Option<usize>, &'a Input)>,
    pub(super) report: &'r mut Report<'r>,
}

/// The position in the runbook from which a name is used.
#[derive(Clone)]
pub(super) struct Scope<'a> {
    /// The step; `None` before the first.
    pub(super) step: Option<usize>,
    /// True if the inputs of this step are answered.
    asked: bool,
    /// The registers that this step has written so far.
    written: Vec<&'a Register>,
    /// The row's host.
    pub(super) row: Row<'a>,
    /// True if a person types the text.
    by_hand: bool,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Row<'a> {
    /// No host: the step runs on the engineer's machine, or the text is about the whole step.
    None,
    /// Each host of a group, one after another.
    Group(&'a GroupName),
    /// One host that is known when the step begins.
    One,
}

impl<'a> Row<'a> {
    fn of(target: &'a Target) -> Self {
        match target {
            Target::Local => Self::None,
            Target::Group(group) => Self::Group(group),
            Target::Host(_) => Self::One,
        }
    }
}

impl<'a> Names<'a, '_> {
    fn collect(&mut self) {
        for input in &self.runbook.inputs {
            self.inputs.entry(&input.id).or_insert((None, input));
        }
        for (at, (_, step)) in self.runbook.steps().enumerate() {
            for input in &step.inputs {
                self.inputs.entry(&input.id).or_insert((Some(at), input));
            }
            let actions = step
                .actions
                .iter()
                .map(|action| (&action.kind, action.register.as_ref()));
            let gates = step
                .gates
                .iter()
                .map(|gate| (&gate.kind, gate.register.as_ref()));
            for (kind, register) in actions.chain(gates) {
                if let Some(register) = register {
                    let writer = Writer {
                        step: at,
                        on: &step.on,
                        outputs: kind.outputs(),
                    };
                    self.registers.entry(register).or_default().push(writer);
                }
            }
        }
    }

    fn first(&mut self) {
        let root = DocPath::root();
        let scope = Scope {
            step: None,
            asked: false,
            written: Vec::new(),
            row: Row::None,
            by_hand: false,
        };
        for (at, item) in self.runbook.consequences.iter().enumerate() {
            self.text(
                &item.text,
                &root.key("consequences").index(at).key("text"),
                &Scope {
                    asked: true,
                    ..scope.clone()
                },
            );
        }
        self.inputs(&self.runbook.inputs, &root.key("inputs"), &scope);
        for (group, needs) in &self.runbook.needs.groups {
            let path = root
                .key("needs")
                .key("groups")
                .key(group.as_str())
                .key("remain");
            needs
                .remain
                .iter()
                .for_each(|remain| self.text(remain, &path, &scope));
        }
        // A clock is shown once its time is known, so it can use the results of all steps.
        let end = self.runbook.steps().count();
        let last = Scope {
            step: Some(end),
            asked: true,
            ..scope
        };
        self.runbook
            .abandon
            .iter()
            .for_each(|text| self.text(text, &root.key("abandon"), &last));
        for (at, clock) in self.runbook.clocks.iter().enumerate() {
            let path = root.key("clocks").index(at);
            self.text(&clock.at, &path.key("at"), &last);
            clock
                .means
                .iter()
                .for_each(|means| self.text(means, &path.key("means"), &last));
            if let Some(until) = &clock.until
                && self.runbook.step(until).is_none()
            {
                self.no_step(until, &path.key("until"));
            }
        }
    }

    /// Checks inputs in order. Each can use those before it.
    fn inputs(&mut self, inputs: &'a [Input], path: &DocPath, scope: &Scope<'a>) {
        for (at, input) in inputs.iter().enumerate() {
            let path = path.index(at);
            let before: Vec<&InputId> = inputs.iter().take(at).map(|input| &input.id).collect();
            let own = |names: &mut Self, text: &Text, path: &DocPath| {
                names.text_with(text, path, scope, &before);
            };
            if let Some(help) = &input.help {
                own(self, help, &path.key("help"));
            }
            if let Some(default) = &input.default {
                own(self, default, &path.key("default"));
            }
            if let Some(when) = &input.when {
                each_text(when, &path.key("when"), &mut |text, path| {
                    own(self, text, path);
                });
            }
            match &input.kind {
                InputKind::Host(group) => self.group(group, &path.key("group")),
                InputKind::Pick { from, list, .. } => self.pick(from, list, "list", &path, scope),
                InputKind::Rows { from, table } => self.pick(from, table, "table", &path, scope),
                InputKind::Choice(choices) => {
                    for (at, choice) in choices.iter().enumerate() {
                        let path = path.key("choices").index(at);
                        for (key, text) in [("shown", &choice.shown), ("means", &choice.means)] {
                            text.iter().for_each(|text| own(self, text, &path.key(key)));
                        }
                        for (key, condition) in
                            [("when", &choice.when), ("advised", &choice.advised)]
                        {
                            if let Some(condition) = condition {
                                each_text(condition, &path.key(key), &mut |text, path| {
                                    own(self, text, path);
                                });
                            }
                        }
                    }
                }
                InputKind::Text(_)
                | InputKind::Duration
                | InputKind::Path
                | InputKind::Secret
                | InputKind::YesNoUnsure => {}
            }
        }
    }

    fn pick(&mut self, from: &Register, list: &str, key: &str, path: &DocPath, scope: &Scope<'a>) {
        self.register(from, &path.key("from"), scope);
        if let Some(outputs) = self.outputs_of(from)
            && !outputs.iter().any(|output| output == list)
        {
            let suggestion = did_you_mean(list, outputs.iter().map(String::as_str));
            (self.report)(
                &path.key(key),
                format!("`{from}` has no output `{list}`"),
                suggestion,
            );
        }
    }

    fn step(&mut self, at: usize, path: &DocPath, step: &'a Step) {
        let before = Scope {
            step: Some(at),
            asked: false,
            written: Vec::new(),
            row: Row::None,
            by_hand: false,
        };
        let asked = Scope {
            asked: true,
            ..before.clone()
        };
        match &step.on {
            Target::Local => {}
            Target::Group(group) => self.group(group, &path.key("on")),
            // The hosts of a step are known when its own inputs are answered.
            Target::Host(host) => self.text(host, &path.key("on").key("host"), &asked),
        }
        if let Some(when) = &step.when {
            self.condition(when, &path.key("when"), &before);
        }
        self.inputs(&step.inputs, &path.key("inputs"), &before);
        for (at, item) in step.checklist.iter().enumerate() {
            let path = path.key("checklist").index(at);
            self.text(&item.text, &path.key("text"), &asked);
            if let Some(when) = &item.when {
                self.condition(when, &path.key("when"), &asked);
            }
        }
        if let Confirm::Phrase(phrase) = &step.confirm {
            self.text(phrase, &path.key("confirm").key("type"), &asked);
        }
        if let Some(decision) = &step.decision {
            let path = path.key("decision");
            self.text(&decision.headline, &path.key("headline"), &before);
            for (text, key) in [(&decision.means, "means"), (&decision.costs, "costs")] {
                text.iter()
                    .for_each(|text| self.text(text, &path.key(key), &before));
            }
            if let Some(table) = &decision.table {
                self.pick(
                    &table.from,
                    &table.list,
                    "list",
                    &path.key("table"),
                    &before,
                );
            }
        }
        let mut row = Scope {
            row: Row::of(&step.on),
            ..asked.clone()
        };
        for (at, kind) in step.guard.iter().enumerate() {
            self.kind(kind, &path.key("guard").index(at), &row);
        }
        if let Some(in_doubt) = &step.in_doubt {
            let path = path.key("in_doubt");
            self.kind(&in_doubt.happened, &path.key("happened"), &row);
            if let Some(did_not) = &in_doubt.did_not {
                self.kind(did_not, &path.key("did_not"), &row);
            }
        }
        self.actions_and_gates(step, path, &mut row);
        if let Undo::Actions(undoing) = &step.undo {
            for (at, one) in undoing.iter().enumerate() {
                let path = path.key("undo").index(at);
                self.kind(&one.kind, &path, &row);
                if let Some(when) = &one.when {
                    self.condition(when, &path.key("when"), &row);
                }
            }
        }
        let after = Scope {
            row: Row::None,
            ..row.clone()
        };
        self.text(&step.why, &path.key("why"), &after);
        self.text(&step.expect, &path.key("expect"), &after);
        self.text(
            &step.by_hand,
            &path.key("by_hand"),
            &Scope {
                by_hand: true,
                ..row.clone()
            },
        );
        if let Some(when) = &step.by_hand_when {
            self.condition(when, &path.key("by_hand_when"), &row);
        }
        let at_the_end = Scope {
            by_hand: true,
            step: Some(self.runbook.steps().count()),
            ..row.clone()
        };
        step.on_return
            .iter()
            .for_each(|text| self.text(text, &path.key("on_return"), &at_the_end));
        step.outcome
            .iter()
            .for_each(|text| self.text(text, &path.key("outcome"), &after));
        if let Some(ends) = &step.ends {
            self.condition(&ends.when, &path.key("ends").key("when"), &after);
            self.text(&ends.outcome, &path.key("ends").key("outcome"), &after);
        }
        self.other_steps(at, step, path);
    }

    fn actions_and_gates(&mut self, step: &'a Step, path: &DocPath, row: &mut Scope<'a>) {
        for (at, action) in step.actions.iter().enumerate() {
            let path = path.key("do").index(at);
            if let Some(when) = &action.when {
                self.condition(when, &path.key("when"), row);
            }
            self.kind(&action.kind, &path, row);
            row.written.extend(&action.register);
        }
        for (at, gate) in step.gates.iter().enumerate() {
            let path = path.key("gates").index(at);
            if let Some(when) = &gate.when {
                self.condition(when, &path.key("when"), row);
            }
            if let Some(say) = &gate.say {
                self.text(say, &path.key("say"), row);
            }
            self.kind(&gate.kind, &path, row);
            row.written.extend(&gate.register);
        }
    }

    fn group(&mut self, group: &GroupName, path: &DocPath) {
        let groups = &self.runbook.needs.groups;
        if !groups.contains_key(group) {
            let suggestion = did_you_mean(group.as_str(), groups.keys().map(GroupName::as_str));
            let message = format!("`{group}` is not in `needs.groups`");
            (self.report)(
                path,
                message,
                suggestion.or_else(|| Some("add it to `needs.groups`".to_owned())),
            );
        }
    }

    fn service(&mut self, service: &Text, path: &DocPath) {
        let services = &self.runbook.needs.services;
        if !service.as_str().contains("{{")
            && !services.iter().any(|known| known == service.as_str())
        {
            let suggestion = did_you_mean(service.as_str(), services.iter().map(String::as_str));
            let message = format!("`{service}` is not in `needs.services`");
            (self.report)(
                path,
                message,
                suggestion.or_else(|| Some("add it to `needs.services`".to_owned())),
            );
        }
    }

    fn kind(&mut self, kind: &Kind, path: &DocPath, scope: &Scope<'a>) {
        let mut copy = kind.clone();
        let below = self.node.nearest(path);
        let mut texts = Vec::new();
        copy.texts(&mut |slot| {
            texts.push(match slot {
                Slot::Plain(text) | Slot::Private(text) => (text.0.clone(), false),
                Slot::Shell(text) => (text.0.clone(), true),
            });
        });
        for (text, shell) in texts {
            let relative = below.find_scalar(&text).unwrap_or_default();
            let path = DocPath(path.0.iter().cloned().chain(relative.0).collect());
            self.parsed(&text, shell, &path, scope, &[]);
        }
        let own = path.key(kind.name());
        for register in kind.registers() {
            let relative = below.find_scalar(register).unwrap_or_default();
            let path = DocPath(path.0.iter().cloned().chain(relative.0).collect());
            self.register(&Register::from(register), &path, scope);
        }
        kind.references(&mut |keys, reference| {
            let path = keys.iter().fold(own.clone(), |path, key| path.key(key));
            self.reference(&reference, &path, scope);
        });
    }

    fn reference(&mut self, reference: &Reference<'_>, path: &DocPath, scope: &Scope<'a>) {
        match reference {
            Reference::Service(service) => self.service(service, path),
            Reference::Group(group) => self.group(&GroupName::from(*group), path),
            Reference::GroupVar { group, var } => {
                self.host_var(var, &[&GroupName::from(*group)], path);
            }
            Reference::RowVar(var) => match scope.row {
                Row::Group(group) => self.host_var(var, &[group], path),
                Row::None | Row::One => {
                    let message = "this action allows connections from the hosts of its group, so the step needs `on` with a group".to_owned();
                    (self.report)(path, message, None);
                }
            },
            Reference::LaterStep(id) => self.later_step(&StepId::from(*id), path, scope),
        }
    }

    fn condition(&mut self, condition: &Condition, path: &DocPath, scope: &Scope<'a>) {
        each_text(condition, path, &mut |text, path| {
            self.text(text, path, scope);
        });
        never_so::check(self.runbook, condition, path, &mut *self.report);
    }

    fn text(&mut self, text: &Text, path: &DocPath, scope: &Scope<'a>) {
        self.parsed(text.as_str(), false, path, scope, &[]);
    }

    fn text_with(&mut self, text: &Text, path: &DocPath, scope: &Scope<'a>, asked: &[&InputId]) {
        self.parsed(text.as_str(), false, path, scope, asked);
    }

    fn parsed(
        &mut self,
        text: &str,
        shell: bool,
        path: &DocPath,
        scope: &Scope<'a>,
        asked: &[&InputId],
    ) {
        let parts = match template::parse(text) {
            Ok(parts) => parts,
            Err(error) => return (self.report)(path, error.to_string(), None),
        };
        if shell && let Err(error) = shell::check(&parts) {
            (self.report)(path, error.to_string(), None);
        }
        for part in &parts {
            if let Part::Placeholder(name) = part {
                self.name(name, path, scope, asked);
                if shell && self.is_secret(name) {
                    let suggestion = Some("give it to the program through `env`".to_owned());
                    (self.report)(
                        path,
                        format!("`{name}` is a secret, but other users can see a shell line"),
                        suggestion,
                    );
                }
            }
        }
    }

    fn name(&mut self, name: &Name, path: &DocPath, scope: &Scope<'a>, asked: &[&InputId]) {
        let parts = name.parts();
        let [root, second, rest @ ..] = parts.as_slice() else {
            return;
        };
        if matches!(*root, "cluster" | "host" | "session") && !rest.is_empty() {
            return (self.report)(
                path,
                format!("`{name}`: values of `{root}` have no members"),
                None,
            );
        }
        match *root {
            "cluster" => {
                let needed = self.runbook.needs.cluster.iter().map(String::as_str);
                let known = needed.chain(crate::inventory::model::CLUSTER_ALWAYS);
                self.known(
                    second,
                    known.collect(),
                    path,
                    |known| format!("`{name}` is not in {known}"),
                    "`needs.cluster`",
                );
            }
            "host" => self.host(second, path, scope),
            "hosts" => self.every_host(name, second, rest, path),
            "session" => {
                self.known(
                    second,
                    SESSION.to_vec(),
                    path,
                    |known| format!("`{name}` is not defined for {known}"),
                    "a session",
                );
            }
            "service" => match rest {
                _ if !scope.by_hand => {
                    let message = format!("`{name}` is only allowed in `by_hand` and `on_return`");
                    (self.report)(path, message, None);
                }
                [doing] if SERVICE_VERBS.contains(doing) => {
                    self.service(&Text::from(*second), path);
                }
                _ => {
                    let suggestion =
                        did_you_mean(rest.first().copied().unwrap_or_default(), SERVICE_VERBS);
                    let message = format!(
                        "`{name}` is not one of service.NAME.{}",
                        SERVICE_VERBS.join("|")
                    );
                    (self.report)(path, message, suggestion);
                }
            },
            "inputs" => self.input(second, rest, path, scope, asked),
            "outputs" => self.output(name, second, rest, path, scope),
            _ => {
                let suggestion = did_you_mean(root, ROOTS);
                (self.report)(
                    path,
                    format!("`{name}` is not defined: there is no `{root}`"),
                    suggestion,
                );
            }
        }
    }

    fn is_secret(&self, name: &Name) -> bool {
        match name.parts().as_slice() {
            ["inputs", id, ..] => self
                .inputs
                .get(&InputId::from(*id))
                .is_some_and(|(_, input)| input.kind == InputKind::Secret),
            _ => false,
        }
    }

    fn known(
        &mut self,
        word: &str,
        known: Vec<&str>,
        path: &DocPath,
        say: impl Fn(&str) -> String,
        place: &str,
    ) {
        if !known.contains(&word) {
            (self.report)(path, say(place), did_you_mean(word, known));
        }
    }

    fn host(&mut self, var: &str, path: &DocPath, scope: &Scope<'a>) {
        let needs = &self.runbook.needs;
        match scope.row {
            Row::None => {
                let message = format!("`host.{var}` is not allowed here: this text has no host");
                (self.report)(path, message, None);
            }
            Row::Group(group) => self.host_var(var, &[group], path),
            // The group of this host is not known yet, so it is enough if one group has the variable.
            Row::One => self.host_var(var, &needs.groups.keys().collect::<Vec<_>>(), path),
        }
    }

    /// Checks `hosts.GROUP.VAR`, a variable of all hosts of a group.
    fn every_host(&mut self, name: &Name, group: &str, rest: &[&str], path: &DocPath) {
        let group = GroupName::from(group);
        self.group(&group, path);
        match rest {
            [var] => self.host_var(var, &[&group], path),
            _ => (self.report)(
                path,
                format!("`{name}` does not have the form hosts.GROUP.VARIABLE"),
                None,
            ),
        }
    }

    fn host_var(&mut self, var: &str, groups: &[&GroupName], path: &DocPath) {
        let needs = &self.runbook.needs.groups;
        let known: Vec<&str> = groups
            .iter()
            .filter_map(|group| needs.get(*group))
            .flat_map(|needs| needs.vars.iter().chain(&needs.optional).map(String::as_str))
            .chain(["name"])
            .collect();
        let all_known = groups.iter().any(|group| needs.contains_key(*group));
        if all_known && !known.contains(&var) {
            let suggestion = did_you_mean(var, known);
            (self.report)(
                path,
                format!("`host.{var}` is not in the `vars` that `needs.groups` asks for"),
                suggestion,
            );
        }
    }

    fn input(
        &mut self,
        id: &str,
        rest: &[&str],
        path: &DocPath,
        scope: &Scope<'a>,
        asked: &[&InputId],
    ) {
        let input_id = InputId(id.to_owned());
        let Some((step, input)) = self.inputs.get(&input_id).copied() else {
            let suggestion = did_you_mean(id, self.inputs.keys().map(|id| id.as_str()));
            return (self.report)(path, format!("there is no input `{id}`"), suggestion);
        };
        let answered = asked.contains(&&input_id)
            || match (step, scope.step) {
                (None, here) => here.is_some() || scope.asked,
                (Some(step), Some(here)) => step < here || step == here && scope.asked,
                (Some(_), None) => false,
            };
        if !answered {
            (self.report)(path, format!("input `{id}` is asked later"), None);
        }
        match (&input.kind, rest) {
            (_, []) | (InputKind::Pick { .. }, [_]) => {}
            (InputKind::Pick { .. }, _) => {
                (self.report)(
                    path,
                    format!("the members of `inputs.{id}` have no members themselves"),
                    None,
                );
            }
            _ => (self.report)(path, format!("`inputs.{id}` has no members"), None),
        }
    }

    fn outputs_of(&self, register: &Register) -> Option<Vec<String>> {
        let writers = self.registers.get(register)?;
        let all: Option<Vec<&[String]>> = writers
            .iter()
            .map(|writer| writer.outputs.as_deref())
            .collect();
        Some(all?.concat())
    }

    /// Reports a register that is not written before it is used. Returns true if it is.
    fn register(&mut self, register: &Register, path: &DocPath, scope: &Scope<'a>) -> bool {
        let Some(writers) = self.registers.get(register) else {
            let suggestion = did_you_mean(
                register.as_str(),
                self.registers.keys().map(|known| known.as_str()),
            );
            (self.report)(
                path,
                format!("nothing has `register: {register}`"),
                suggestion,
            );
            return false;
        };
        let by_then = writers
            .iter()
            .any(|writer| scope.step.is_some_and(|here| writer.step < here));
        if !by_then && !scope.written.contains(&register) {
            (self.report)(path, format!("`{register}` is written later"), None);
            return false;
        }
        true
    }

    fn output(
        &mut self,
        name: &Name,
        register: &str,
        rest: &[&str],
        path: &DocPath,
        scope: &Scope<'a>,
    ) {
        let register = Register(register.to_owned());
        if !self.register(&register, path, scope) {
            return;
        }
        let Some(first) = rest.first() else {
            let message = format!("`{name}` has several outputs: name one of them");
            return (self.report)(path, message, None);
        };
        if let Some(outputs) = self.outputs_of(&register)
            && !outputs.iter().any(|output| output == first)
        {
            let suggestion = did_you_mean(first, outputs.iter().map(String::as_str));
            (self.report)(
                path,
                format!("`{register}` has no output `{first}`"),
                suggestion,
            );
        }
        let writers = self.registers.get(&register).into_iter().flatten();
        let elsewhere = writers
            .filter(|writer| scope.step.is_some_and(|here| writer.step <= here))
            .find_map(|writer| {
                let Target::Group(group) = writer.on else {
                    return None;
                };
                let same_host = scope.row == Row::One || scope.row == Row::Group(group);
                (!same_host).then_some(group)
            });
        if let Some(group) = elsewhere {
            let message = format!(
                "`{name}` has a value for each host of `{group}`, and this text does not say which host"
            );
            (self.report)(path, message, None);
        }
    }
}

/// Passes every text of a condition to `give`, with its path.
fn each_text(condition: &Condition, path: &DocPath, give: &mut dyn FnMut(&Text, &DocPath)) {
    match condition {
        Condition::Mode(_) => {}
        Condition::Is { text, values } => {
            give(text, &path.key("text"));
            for value in values {
                give(value, &path.key("is"));
            }
        }
        Condition::Compare { text, how: _, than } => {
            give(text, &path.key("text"));
            give(than, path);
        }
        Condition::Known(text) => give(text, &path.key("text")),
        Condition::All(parts) => {
            parts
                .iter()
                .enumerate()
                .for_each(|(at, part)| each_text(part, &path.key("all").index(at), give));
        }
        Condition::Any(parts) => {
            parts
                .iter()
                .enumerate()
                .for_each(|(at, part)| each_text(part, &path.key("any").index(at), give));
        }
        Condition::Not(part) => each_text(part, &path.key("not"), give),
    }
}
