//! Checks every name in a runbook: placeholders, steps, groups, services and registers.
//!
//! A name must be defined before it is used: an input must have been asked, and a register written. The texts of a row
//! (actions, gates, guards, undo, `by_hand`) can use `host.*` and the results of the same host. The texts of a whole
//! step (`why`, `expect`, its conditions and confirmation) have no host. If a text on the screen has a value that is
//! still unknown, its name is shown instead.

mod conditions;
mod other_steps;

use std::collections::BTreeMap;

use super::{
    checker::{Checker, is_made_of},
    inventory::{SERVICE_VERBS, model::BUILT_IN_CLUSTER_VARS},
    kind::{Kind, Reference},
    model::{
        Confirm, GroupName, GroupNeeds, Input, InputKind, LOCAL, Needs, Register, Runbook, Step,
        Target,
    },
    overview::HostCell,
    problem::{DocPath, PathSegment, did_you_mean},
    shell,
    template::{self, PlaceholderName, ROOTS, SESSION_NAMES, TemplatePart},
    text::{Text, TextSlot},
};

/// Returns every step in order, with its path.
pub(crate) fn steps_with_paths(runbook: &Runbook) -> impl Iterator<Item = (DocPath, &Step)> {
    let phases = DocPath::root().list("phases", &runbook.phases);
    phases
        .into_iter()
        .flat_map(|(path, phase)| path.list("steps", &phase.steps))
}

/// Checks every name of a runbook, and returns its needs. A list of `needs` that the author wrote must be complete, so
/// that it shows typing errors. The other lists get the names that the runbook uses.
pub(crate) fn check_names(runbook: &Runbook, checker: &mut Checker<'_>) -> Needs {
    let mut names = NameChecker {
        runbook,
        steps: runbook.all_steps().collect(),
        needs: runbook.needs.clone(),
        registers: BTreeMap::new(),
        inputs: BTreeMap::new(),
        checker,
    };
    names.collect_definitions();
    names.check_top_level();
    names.check_routes();
    for (position, (path, step)) in steps_with_paths(runbook).enumerate() {
        names.check_step(position, step, &path);
        names.check_step_references(position, step, &path);
    }
    if names.needs.groups.is_empty() {
        // Runbooks without groups have always started with any inventory.
        names.needs.on_some_host.clear();
    }
    names.needs
}

fn add_once(list: &mut Vec<String>, name: &str) {
    if !list.iter().any(|other| other == name) {
        list.push(name.to_owned());
    }
}

/// A step that writes a register.
struct RegisterWriter<'a> {
    step: usize,
    on: &'a Target,
    /// The names of its outputs; `None` if any name is possible.
    outputs: Option<Vec<String>>,
}

struct NameChecker<'a, 'c> {
    runbook: &'a Runbook,
    steps: Vec<&'a Step>,
    needs: Needs,
    registers: BTreeMap<&'a str, Vec<RegisterWriter<'a>>>,
    /// Each input with the step that asks it (`None`: before the first step).
    inputs: BTreeMap<&'a str, (Option<usize>, &'a Input)>,
    checker: &'a mut Checker<'c>,
}

/// The position in the runbook from which a name is used.
#[derive(Clone, Default)]
struct Scope<'a> {
    /// The step; `None` before the first.
    step: Option<usize>,
    /// True if all inputs of this step are answered.
    all_answered: bool,
    /// The inputs of this step that are answered so far.
    answered: Vec<&'a str>,
    /// The registers that this step has written so far.
    written: Vec<&'a str>,
    row: HostScope<'a>,
    /// True if a person types the text.
    by_hand: bool,
}

/// The host of a text.
#[derive(Clone, Copy, PartialEq, Default)]
enum HostScope<'a> {
    /// No host: the step runs on the engineer's machine, or the text is about the whole step.
    #[default]
    None,
    /// Each host of a group, one after another.
    Group(&'a GroupName),
    /// One host that is known when the step begins.
    One,
}

impl<'a> NameChecker<'a, '_> {
    fn collect_definitions(&mut self) {
        for input in &self.runbook.inputs {
            self.inputs.entry(&input.id.0).or_insert((None, input));
        }
        for (position, step) in self.runbook.all_steps().enumerate() {
            for input in &step.inputs {
                self.inputs
                    .entry(&input.id.0)
                    .or_insert((Some(position), input));
            }
            for (register, kind) in step.writers() {
                let writer = RegisterWriter {
                    step: position,
                    on: &step.on,
                    outputs: kind
                        .outputs()
                        .strict_names()
                        .filter(|_| !step.may_fail_in(register)),
                };
                self.registers.entry(&register.0).or_default().push(writer);
            }
        }
    }

    fn check_top_level(&mut self) {
        let (root, runbook) = (DocPath::root(), self.runbook);
        let mut scope = Scope::default();
        self.check_inputs(&runbook.inputs, &root, scope.clone());
        for (group, needs) in &runbook.needs.groups {
            let path = root.key("needs").key("groups").key(&group.0);
            self.check_texts(&needs.remain, &path.key("remain"), &scope);
        }
        scope.all_answered = true;
        for (path, item) in root.list("consequences", &runbook.consequences) {
            self.check_texts([&item.text], &path.key("text"), &scope);
        }
        // A clock is shown once its time is known, so it can use the results of all steps.
        scope.step = Some(self.steps.len());
        for (path, rule) in root.list("reword", &runbook.reword) {
            self.check_condition([&rule.when], &path.key("when"), &scope);
            self.checker
                .require_non_empty(&rule.from, &path.key("from"));
        }
        self.check_texts(&runbook.abandon, &root.key("abandon"), &scope);
        let last = Scope {
            step: Some(self.steps.len()),
            ..scope.clone()
        };
        self.check_texts(&runbook.time_factor, &root.key("time_factor"), &last);
        for (path, section) in root.list("outline", &runbook.outline) {
            for (path, item) in path.list("items", &section.items) {
                self.find_step(&item.from.0, &path.key("from"));
                for (path, step) in path.list("main", &item.main) {
                    self.find_step(&step.0, &path);
                }
                self.check_condition(&item.unless, &path.key("unless"), &scope);
                self.check_condition(&item.when, &path.key("when"), &scope);
            }
        }
        for (path, column) in root.list("host_columns", &runbook.host_columns) {
            self.check_group(&column.on.0, &path.key("on"));
            let mut scope = scope.clone();
            scope.row = HostScope::Group(&column.on);
            for (step, cell) in &column.after {
                let path = path.key("after").key(&step.0);
                self.find_step(&step.0, &path);
                match cell {
                    HostCell::Text(text) => self.check_texts([text], &path, &scope),
                    HostCell::Entry(of) => {
                        self.check_list_source(&of.from, &of.list, "list", &path, &scope);
                    }
                }
            }
        }
        if let Some(points) = &runbook.points {
            self.find_step(
                &points.before_stop.0,
                &root.key("points").key("before_stop"),
            );
            self.find_step(
                &points.after_start.0,
                &root.key("points").key("after_start"),
            );
        }
        for (path, clock) in root.list("clocks", &runbook.clocks) {
            self.check_texts([&clock.at], &path.key("at"), &scope);
            self.check_texts(&clock.means, &path.key("means"), &scope);
            if let Some(until) = &clock.until {
                self.find_step(&until.0, &path.key("until"));
            }
        }
    }

    /// Checks the `inputs` of the runbook or step at `path`. Each can use those before it.
    fn check_inputs(&mut self, inputs: &'a [Input], path: &DocPath, mut scope: Scope<'a>) {
        for (path, input) in path.list("inputs", inputs) {
            self.check_texts(&input.help, &path.key("help"), &scope);
            self.check_texts(&input.default, &path.key("default"), &scope);
            if let Some(agreed) = &input.agreed {
                let path = path.key("agreed");
                self.check_texts([&agreed.answer], &path.key("answer"), &scope);
                self.check_condition(&agreed.when, &path.key("when"), &scope);

                self.check_condition(&agreed.unattended, &path.key("unattended"), &scope);
                self.check_texts(&agreed.sha256, &path.key("sha256"), &scope);
            }
            self.check_condition_texts(&input.when, &path.key("when"), &scope);
            match &input.kind {
                InputKind::Host(group) => self.check_group(&group.0, &path.key("group")),
                InputKind::Pick {
                    from,
                    also_from,
                    preview_from,
                    list,
                    ..
                } => {
                    for from in also_from.iter().chain(preview_from).chain([from]) {
                        self.check_list_source(from, list, "list", &path, &scope);
                    }
                }
                InputKind::Rows { from, table } => {
                    // An optional question can wait for the table of its own step, which then runs again.
                    let mut scope = scope.clone();
                    if input.optional {
                        scope.step = scope.step.map(|step| step + 1);
                    }
                    self.check_list_source(from, table, "table", &path, &scope);
                }
                InputKind::Choice(choices) => {
                    if let Some((from, list)) = choices.iter().find_map(|one| one.found_in.as_ref())
                    {
                        self.check_list_source(from, list, "list", &path, &scope);
                    }
                    for (path, choice) in path.list("choices", choices) {
                        self.check_texts(&choice.shown, &path.key("shown"), &scope);
                        self.check_texts(&choice.cells, &path.key("cells"), &scope);
                        if ![0, input.columns.len()].contains(&choice.cells.len()) {
                            let why = "`cells` needs one text for each of the question's `columns`";
                            self.checker.error(&path.key("cells"), why);
                        }
                        self.check_texts(&choice.means, &path.key("means"), &scope);
                        self.check_texts(&choice.because, &path.key("because"), &scope);
                        self.check_texts(&choice.does, &path.key("does"), &scope);
                        self.check_texts(&choice.details, &path.key("details"), &scope);
                        self.check_condition_texts(&choice.when, &path.key("when"), &scope);
                        self.check_condition_texts(&choice.advised, &path.key("advised"), &scope);
                    }
                }
                _ => {}
            }
            scope.answered.push(&input.id.0);
        }
    }

    fn check_list_source(
        &mut self,
        from: &Register,
        output: &str,
        key: &str,
        path: &DocPath,
        scope: &Scope<'a>,
    ) {
        self.require_written(&from.0, &path.key("from"), scope);
        self.require_output(&from.0, output, &path.key(key));
    }

    fn check_decision(
        &mut self,
        decision: &'a crate::model::DecisionScreen,
        path: &DocPath,
        scope: &Scope<'a>,
    ) {
        self.check_texts([&decision.headline], &path.key("headline"), scope);
        self.check_texts(&decision.alert, &path.key("alert"), scope);
        self.check_texts(&decision.means, &path.key("means"), scope);
        self.check_texts(&decision.costs, &path.key("costs"), scope);
        for (path, fact) in path.list("facts", &decision.facts) {
            self.check_texts([&fact.text], &path.key("text"), scope);
        }
        if let Some(register) = &decision.timeline {
            self.require_written(&register.0, &path.key("timeline"), scope);
        }
        if let Some(table) = &decision.table {
            self.check_list_source(&table.from, &table.list, "list", &path.key("table"), scope);
        }
    }

    /// Checks the texts of a step, in the order in which their values become known.
    fn check_step(&mut self, position: usize, step: &'a Step, path: &DocPath) {
        let mut scope = Scope {
            step: Some(position),
            ..Scope::default()
        };
        self.check_texts(&step.last, &path.key("last"), &scope);
        if let (Some(_), Target::Group(group)) = (step.host_by_host, &step.on) {
            self.check_group(&group.0, &path.key("on"));
            scope.row = HostScope::Group(group);
        }
        self.check_condition(&step.when, &path.key("when"), &scope);
        self.check_condition(&step.unless, &path.key("unless"), &scope);
        scope.row = HostScope::None;
        self.check_inputs(&step.inputs, path, scope.clone());
        if let Some(decision) = &step.decision {
            self.check_decision(decision, &path.key("decision"), &scope);
        }

        scope.all_answered = true;
        for (path, item) in path.list("checklist", &step.checklist) {
            self.check_texts([&item.text], &path.key("text"), &scope);
            self.check_condition(&item.when, &path.key("when"), &scope);
        }
        if let Confirm::Phrase(phrase) = &step.confirm {
            self.check_texts([phrase], &path.key("confirm").key("type"), &scope);
        }
        self.check_texts(&step.meanwhile, &path.key("meanwhile"), &scope);

        scope.row = match &step.on {
            Target::Local => HostScope::None,
            Target::Group(group) => {
                self.check_group(&group.0, &path.key("on"));
                HostScope::Group(group)
            }
            Target::Host(host) => {
                self.check_texts([host], &path.key("on").key("host"), &scope);
                HostScope::One
            }
        };
        for (path, guard) in path.list("guard", &step.guard) {
            self.check_kind(&guard.kind, &path, &scope);
            self.check_texts(&guard.say, &path.key("say"), &scope);
        }
        if let Some(offer) = &step.offer {
            let path = path.key("offer");
            self.check_kind(&offer.kind, &path, &scope);
            self.check_texts([&offer.say], &path.key("say"), &scope);
            self.check_condition(&offer.when, &path.key("when"), &scope);
        }
        if let Some(in_doubt) = &step.in_doubt {
            let path = path.key("in_doubt");
            self.check_kind(&in_doubt.happened, &path.key("happened"), &scope);
            if let Some(did_not) = &in_doubt.did_not {
                self.check_kind(did_not, &path.key("did_not"), &scope);
            }
        }
        for (path, action) in path.list("do", &step.actions) {
            self.check_condition(&action.when, &path.key("when"), &scope);
            self.check_kind(&action.kind, &path, &scope);
            scope
                .written
                .extend(action.register.iter().map(Register::as_str));
        }
        for (path, gate) in path.list("gates", &step.gates) {
            self.check_condition(&gate.when, &path.key("when"), &scope);
            self.check_texts(&gate.say, &path.key("say"), &scope);
            self.check_kind(&gate.kind, &path, &scope);
            scope
                .written
                .extend(gate.register.iter().map(Register::as_str));
        }
        self.check_watch(position, step, path, &scope);
        for (path, action) in path.list("undo", step.undo.actions()) {
            self.check_kind(&action.kind, &path, &scope);
            self.check_condition(&action.when, &path.key("when"), &scope);
        }
        self.check_condition(&step.by_hand_when, &path.key("by_hand_when"), &scope);

        let mut by_hand_scope = Scope {
            by_hand: true,
            ..scope.clone()
        };
        self.check_texts([&step.by_hand], &path.key("by_hand"), &by_hand_scope);
        self.check_texts(
            &step.instructions,
            &path.key("instructions"),
            &by_hand_scope,
        );
        self.check_texts(&step.on_paper, &path.key("on_paper"), &by_hand_scope);
        by_hand_scope.step = Some(self.steps.len());
        self.check_texts(&step.on_return, &path.key("on_return"), &by_hand_scope);

        scope.row = HostScope::None;
        self.check_texts([&step.why], &path.key("why"), &scope);
        self.check_texts([&step.expect], &path.key("expect"), &scope);
        for (text, key) in [
            (&step.outcome, "outcome"),
            (&step.leaves, "leaves"),
            (&step.abandon, "abandon"),
            (&step.excludes, "excludes"),
            (&step.warning, "warning"),
            (&step.reminder, "reminder"),
            (&step.if_reverted, "if_reverted"),
        ] {
            self.check_texts(text, &path.key(key), &scope);
        }
        if let Some(ends) = &step.ends {
            self.check_condition([&ends.when], &path.key("ends").key("when"), &scope);
            self.check_texts([&ends.outcome], &path.key("ends").key("outcome"), &scope);
        }
    }

    fn check_watch(&mut self, position: usize, step: &'a Step, path: &DocPath, scope: &Scope<'a>) {
        if let Some(kind) = &step.explain {
            self.check_kind(kind, &path.key("explain"), scope);
        }
        if let Some(watch) = &step.watch {
            let path = path.key("watch");
            self.check_kind(&watch.kind, &path, scope);
            let later = Scope {
                step: Some(self.steps.len()),
                ..scope.clone()
            };
            self.check_condition(&watch.when, &path.key("when"), &later);
            if let Some(service) = &watch.stops {
                self.check_service(service, &path.key("stops"));
            }
            if let Some(until) = &watch.until {
                self.later_step(position, &until.0, &path.key("until"));
            }
            if let Some(kind) =
                (watch.on_leave.as_ref()).and_then(|on_leave| on_leave.otherwise.as_ref())
            {
                let path = path.key("on_leave").key("otherwise");
                self.check_kind(kind, &path, scope);
                if kind.inverse().is_none() {
                    self.checker
                        .error(&path, "this must be an action that has an inverse");
                }
            }
            let risk = watch.on_leave.as_ref().map(|on_leave| &on_leave.risk);
            self.check_texts(risk, &path.key("on_leave").key("risk"), scope);
        }
    }

    fn check_group(&mut self, group: &str, path: &DocPath) {
        let known = self.runbook.needs.groups.keys().map(GroupName::as_str);
        // An author may list one group only to give it `remain`, so only a typing error is refused.
        if known
            .clone()
            .any(|listed| strsim::osa_distance(group, listed) <= 1)
        {
            self.require_in_needs(group, known.collect(), "`needs.groups`", path);
        } else if !is_made_of(group, "-_") || group == LOCAL {
            let advice =
                "write `on: { host: … }` for one host, or leave `on` out for your own machine";
            self.checker.error_with_advice(
                path,
                format!("`{group}` is not the name of a group"),
                advice,
            );
        } else {
            self.needs.groups.entry(group.into()).or_insert(GroupNeeds {
                hosts_min: 1,
                ..GroupNeeds::default()
            });
        }
    }

    fn check_service(&mut self, service: &str, path: &DocPath) {
        let known = self.runbook.needs.services.iter().map(String::as_str);
        if service.contains("{{") {
            return;
        }
        if self.runbook.needs.services.is_empty() {
            add_once(&mut self.needs.services, service);
        } else {
            self.require_in_needs(service, known.collect(), "`needs.services`", path);
        }
    }

    /// Reports a name that is not in a list of `needs`.
    fn require_in_needs(&mut self, name: &str, known: Vec<&str>, list: &str, path: &DocPath) {
        if !known.contains(&name) {
            let advice = did_you_mean(name, known).unwrap_or_else(|| {
                format!("add it, or remove {list}: Firstlight then works it out")
            });
            self.checker
                .error_with_advice(path, format!("`{name}` is not in {list}"), &advice);
        }
    }

    fn check_kind(&mut self, kind: &Kind, path: &DocPath, scope: &Scope<'a>) {
        kind.clone().visit_texts(&mut |slot| {
            let path = self.checker.path_of(slot.as_str(), path);
            self.check_placeholders(
                slot.as_str(),
                matches!(slot, TextSlot::Shell(_)),
                &path,
                scope,
            );
        });
        for register in kind.needed_registers() {
            self.require_written(
                register.name,
                &self.checker.path_of(register.name, path),
                scope,
            );
        }
        kind.visit_references(&mut |keys, reference| {
            let path = &keys.iter().fold(path.key(kind.name()), |path, key| path.key(key));
            match (reference, scope.row) {
                (Reference::Service(service), _) => self.check_service(&service.0, path),
                (Reference::Group(group), _) => self.check_group(group, path),
                (Reference::GroupVar { group, var }, _) => self.check_host_var(var, Some(group), path),
                (Reference::RowVar(var), HostScope::Group(group)) => self.check_host_var(var, Some(&group.0), path),
                (Reference::RowVar(_), _) => {
                    let message = "this action allows connections from the hosts of its group, so the step needs `on` with a group";
                    self.checker.error(path, message);
                }
                (Reference::Input(id), _) if self.runbook.input(&id.into()).is_none() => {
                    self.checker.error(path, format!("the runbook has no input `{id}`"));
                }
                (Reference::Input(_), _) => {}
                (Reference::LaterStep(id), _) => self.check_predicted_step(id, path, scope),
            }
        });
    }

    /// Checks the texts at a path: an optional one, or a list.
    fn check_texts(
        &mut self,
        texts: impl IntoIterator<Item = &'a Text>,
        path: &DocPath,
        scope: &Scope<'a>,
    ) {
        for text in texts {
            self.check_placeholders(&text.0, false, path, scope);
        }
    }

    fn check_placeholders(
        &mut self,
        text: &str,
        is_shell: bool,
        path: &DocPath,
        scope: &Scope<'a>,
    ) {
        let parts = match template::parse(text) {
            Ok(parts) => parts,
            Err(error) => return self.checker.error(path, error.to_string()),
        };
        if is_shell && let Err(message) = shell::insert::check_placeholders(&parts) {
            self.checker.error(path, message);
        }
        for part in &parts {
            let TemplatePart::Placeholder(name) = part else {
                continue;
            };
            self.check_name(name, path, scope);
            if is_shell && is_secret(self.runbook, name) {
                let message = format!("`{name}` is a secret, but other users can see a shell line");
                self.checker.error_with_advice(
                    path,
                    message,
                    "give it to the program through `env`",
                );
            }
        }
    }

    fn check_name(&mut self, name: &PlaceholderName, path: &DocPath, scope: &Scope<'a>) {
        match *name.parts() {
            [root @ ("cluster" | "host" | "session"), _, _, ..] => {
                self.checker.error(
                    path,
                    format!("`{name}`: values of `{root}` have no members"),
                );
            }
            ["cluster", var]
                if self.runbook.needs.cluster.is_empty()
                    && !BUILT_IN_CLUSTER_VARS.contains(&var) =>
            {
                add_once(&mut self.needs.cluster, var);
            }
            ["cluster", var] => {
                let needed = self.runbook.needs.cluster.iter().map(String::as_str);
                let known: Vec<&str> = needed.chain(BUILT_IN_CLUSTER_VARS).collect();
                self.checker.require_known(
                    var,
                    &known,
                    path,
                    format_args!("`{name}` is not in `needs.cluster`"),
                );
            }
            ["host", "name"] if self.host_by_host(scope.step).is_some() => {}
            ["host", var] => match scope.row {
                HostScope::None => self.checker.error_with_advice(
                    path,
                    format!("`{name}` is not allowed here: this text has no host"),
                    self.no_host_advice(path, scope),
                ),
                HostScope::Group(group) => self.check_host_var(var, Some(&group.0), path),
                HostScope::One => self.check_host_var(var, None, path),
            },
            ["hosts", group, ref rest @ ..] => {
                self.check_group(group, path);
                match rest {
                    [var] => self.check_host_var(var, Some(group), path),
                    _ => self.checker.error(
                        path,
                        format!("`{name}` does not have the form hosts.GROUP.VARIABLE"),
                    ),
                }
            }
            ["remaining", group, ref rest @ ..] => self.check_remaining(group, rest, path, scope),
            ["secrets", ref rest @ ..] => {
                let known: Vec<_> = self.runbook.secrets.keys().map(String::as_str).collect();
                self.checker.require_known(
                    &rest.join("."),
                    &known,
                    path,
                    format_args!("`{name}` is not in `secrets`"),
                );
            }
            ["session", var] => self.checker.require_known(
                var,
                &SESSION_NAMES,
                path,
                format_args!("`{name}` is not defined for a session"),
            ),
            ["service", service, "runs_held"] => self.check_service(service, path),
            ["service", ..] if !scope.by_hand => {
                self.checker.error(
                    path,
                    format!(
                        "`{name}` is only allowed in `instructions`, `by_hand` and `on_return`"
                    ),
                );
            }
            ["service", service, verb] if SERVICE_VERBS.contains(&verb) => {
                self.check_service(service, path);
            }
            ["service", _, ref rest @ ..] => {
                let message = format!(
                    "`{name}` is not one of service.NAME.{}",
                    SERVICE_VERBS.join("|")
                );
                self.checker.report(
                    path,
                    message,
                    did_you_mean(rest.first().unwrap_or(&""), SERVICE_VERBS),
                );
            }
            ["inputs", id, ref members @ ..] => self.check_input(id, members.len(), path, scope),
            ["outputs", register, ref rest @ ..] => {
                self.check_output(name, register, rest, path, scope);
            }
            [root, ..] => self.checker.require_known(
                root,
                &ROOTS,
                path,
                format_args!("`{name}` is not defined: there is no `{root}`"),
            ),
            [] => {}
        }
    }

    fn check_remaining(&mut self, group: &str, rest: &[&str], path: &DocPath, scope: &Scope<'a>) {
        self.check_group(group, path);
        match rest {
            [var] => self.check_host_var(var, Some(group), path),
            ["outputs", register, ..] => _ = self.require_written(register, path, scope),
            _ => self.checker.error(
                path,
                "write remaining.GROUP.VARIABLE, or remaining.GROUP.outputs.REGISTER",
            ),
        }
    }

    fn no_host_advice(&self, path: &DocPath, scope: &Scope<'a>) -> &'static str {
        match scope.step.and_then(|position| self.steps.get(position)) {
            Some(step) if step.on == Target::Local => "add `on: GROUP` to the step",
            Some(_) if path.0.contains(&PathSegment::Key("when".into())) => {
                "this `when` counts for the whole step: to choose hosts, move it to the entries of `do` and `gates`"
            }
            _ => "it is shown once for all hosts: `hosts.GROUP.NAME` lists the values of a group",
        }
    }

    /// Checks a variable of the hosts of a group. If the group is not known yet, it is enough if any group has it.
    fn check_host_var(&mut self, var: &str, group: Option<&str>, path: &DocPath) {
        let groups = self.runbook.needs.groups.iter();
        let mut groups = groups.filter(|(name, _)| group.is_none_or(|group| name.0 == group));
        let vars = groups
            .clone()
            .flat_map(|(_, needs)| needs.vars.iter().chain(&needs.optional));
        let known: Vec<&str> = vars.map(String::as_str).chain(["name"]).collect();
        if known.contains(&var) || groups.any(|(_, needs)| !needs.vars.is_empty()) {
            let message = format!("`host.{var}` is not in the `vars` that `needs.groups` asks for");
            return self.checker.require_known(var, &known, path, message);
        }
        match group.and_then(|group| self.needs.groups.get_mut(&group.into())) {
            Some(needs) => add_once(&mut needs.vars, var),
            None => add_once(&mut self.needs.on_some_host, var),
        }
    }

    fn check_input(&mut self, id: &str, members: usize, path: &DocPath, scope: &Scope<'a>) {
        let Some(&(step, input)) = self.inputs.get(id) else {
            let suggestion = did_you_mean(id, self.inputs.keys().copied());
            return self
                .checker
                .report(path, format!("there is no input `{id}`"), suggestion);
        };
        if !(step < scope.step
            || step == scope.step && scope.all_answered
            || scope.answered.contains(&id))
        {
            self.checker
                .error(path, format!("input `{id}` is asked later"));
        }
        let group = self.host_by_host(step);
        if group.is_some() && group != self.host_by_host(scope.step) {
            let message =
                format!("input `{id}` is asked for each host, so only its group can use it");
            self.checker.error(path, message);
        }
        if members > 0 && !matches!(input.kind, InputKind::Pick { .. }) {
            self.checker
                .error(path, format!("`inputs.{id}` has no members"));
        }
    }

    /// Reports an output that a register does not have, if all its outputs are known.
    fn require_output(&mut self, register: &str, output: &str, path: &DocPath) {
        let Some(writers) = self.registers.get(register) else {
            return;
        };
        let lists: Option<Vec<_>> = writers
            .iter()
            .map(|writer| writer.outputs.as_ref())
            .collect();
        if let Some(lists) = lists {
            let known: Vec<&str> = lists.into_iter().flatten().map(String::as_str).collect();
            self.checker.require_known(
                output,
                &known,
                path,
                format_args!("`{register}` has no output `{output}`"),
            );
        }
    }

    /// Reports a register that is not written before it is used. Returns true if it is.
    fn require_written(&mut self, register: &str, path: &DocPath, scope: &Scope<'a>) -> bool {
        let Some(writers) = self.registers.get(register) else {
            let suggestion = did_you_mean(register, self.registers.keys().copied());
            self.checker.report(
                path,
                format!("nothing has `register: {register}`"),
                suggestion,
            );
            return false;
        };
        let is_written = scope.written.contains(&register)
            || writers.iter().any(|writer| Some(writer.step) < scope.step);
        if !is_written {
            self.checker
                .error(path, format!("`{register}` is written later"));
        }
        is_written
    }

    fn check_output(
        &mut self,
        name: &PlaceholderName,
        register: &str,
        rest: &[&str],
        path: &DocPath,
        scope: &Scope<'a>,
    ) {
        if !self.require_written(register, path, scope) {
            return;
        }
        let Some(output) = rest.first() else {
            return self.checker.error(
                path,
                format!("`{name}` has several outputs: name one of them"),
            );
        };
        self.require_output(register, output, path);
        for writer in self.registers.get(register).into_iter().flatten() {
            if let Target::Group(group) = writer.on
                && Some(writer.step) <= scope.step
                && ![HostScope::One, HostScope::Group(group)].contains(&scope.row)
            {
                let message = format!(
                    "`{name}` has a value for each host of `{group}`, and this text does not say which host"
                );
                let advice = format!(
                    "use it in an action or a gate with `on: {group}`, or compare the hosts with `tally`. If the group has \
                     one host, write `on: {{ host: \"{{{{ hosts.{group}.name }}}}\" }}` in the step that finds the value"
                );
                return self.checker.error_with_advice(path, message, &advice);
            }
        }
    }
}

/// True if a name stands for a secret.
pub(crate) fn is_secret(runbook: &Runbook, name: &PlaceholderName) -> bool {
    let ["inputs", id, ..] = *name.parts() else {
        return name.parts().first() == Some(&"secrets");
    };
    runbook
        .input(&id.into())
        .is_some_and(|(_, input)| input.kind == InputKind::Secret)
}
