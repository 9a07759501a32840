//! The text of a plan, as earlier releases wrote it. Never reword it: digests depend on every character.

use serde_json::{Value, json};

use super::{
    Release,
    wording::{Wording, duration},
};
use crate::{
    CHANGES_NOTHING, Mode,
    inventory::Inventory,
    kind::Kind,
    model::{
        CompareOp, Condition, Confirm, ConfirmedWith, Danger, Gate, HostName, Input, InputKind,
        LOCAL, RowOrder, Runbook, Step, Target, UndoPolicy,
    },
    template::{self, Lookup, LookupError},
    text::Text,
};

/// Returns the plan before a session.
pub(super) fn write(
    release: Release,
    runbook: &Runbook,
    inventory: &Inventory,
    mode: Option<Mode>,
) -> String {
    let plan = PlanRow {
        release,
        runbook,
        inventory,
        mode,
        host: None,
    };
    let mut page = PlanPage::default();
    plan.write_head(&mut page);
    for (phase_number, phase) in (1..).zip(&runbook.phases) {
        let always = match (phase.serves, phase.always) {
            (true, _) if release == Release::Third => {
                " (always; its result comes first in the report)"
            }
            (true, _) => " (always; what it finds is said first at the end)",
            (false, true) => " (always)",
            (false, false) => "",
        };
        page.heading(&format!("{phase_number}. {}{always}", phase.title), "-");
        for (step_number, step) in (1..).zip(&phase.steps) {
            let danger = plan.danger(step);
            page.heading(
                &format!("{phase_number}.{step_number} {}{danger}", step.title),
                "",
            );
            plan.write_step(&mut page, step);
        }
    }
    plan.write_shared(&mut page);
    match release {
        Release::First => page.0,
        _ => ::text::clean::text(&page.0),
    }
}

#[derive(Default)]
struct PlanPage(String);

impl PlanPage {
    fn heading(&mut self, title: &str, underline: &str) {
        self.0
            .extend([if self.0.is_empty() { "" } else { "\n" }, title, "\n"]);
        if !underline.is_empty() {
            self.0
                .extend([&underline.repeat(title.chars().count()), "\n"]);
        }
    }

    fn indented(&mut self, prefix: &str, text: &str) {
        let indent = " ".repeat(prefix.chars().count());
        for (index, line) in text.trim_end().lines().enumerate() {
            let before = if index == 0 { prefix } else { &indent };
            self.0.extend([format!("{before}{line}").trim_end(), "\n"]);
        }
    }

    fn field(&mut self, label: &str, text: &str) {
        self.indented(&format!("  {label}: "), text);
    }

    /// Writes the label even if there are no lines.
    fn block(&mut self, label: &str, lines: &[String]) {
        self.0.extend(["  ", label, ":\n"]);
        lines.iter().for_each(|line| self.indented("    - ", line));
    }

    fn list(&mut self, label: &str, lines: impl IntoIterator<Item = String>) {
        let lines = Vec::from_iter(lines);
        if !lines.is_empty() {
            self.block(label, &lines);
        }
    }
}

/// The values that are known for one row of a step.
#[derive(Clone, Copy)]
struct PlanRow<'a> {
    release: Release,
    runbook: &'a Runbook,
    inventory: &'a Inventory,
    mode: Option<Mode>,
    /// `None` for a text about a whole step, or if the host is not known yet.
    host: Option<&'a HostName>,
}

impl Lookup for PlanRow<'_> {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        let host = self.host.ok_or(LookupError::NotYet);
        let value = match path {
            ["cluster", var] => self.inventory.cluster_var(var),
            ["host", var] => self.runbook.host_var(self.inventory, host?, var),
            ["hosts", group, var] => self.inventory.joined_host_var(group, var),
            ["service", name, verb] => self.wording().by_hand(host?, name, verb).map(Value::from),
            ["session", "mode"] => Some(self.mode.ok_or(LookupError::NotYet)?.as_str().into()),
            _ => return Err(LookupError::NotYet),
        };
        value.ok_or(LookupError::Undefined)
    }
}

impl<'a> PlanRow<'a> {
    fn wording(&self) -> Wording<'a> {
        Wording {
            release: self.release,
            runbook: self.runbook,
            inventory: self.inventory,
            host: self.host,
        }
    }

    fn show(&self, text: &Text) -> String {
        template::render_known(text, self)
    }

    fn write_head(&self, page: &mut PlanPage) {
        let Self {
            runbook, inventory, ..
        } = self;
        page.heading(&runbook.title, "=");
        page.indented("", &runbook.summary);
        let practice = if inventory.practice {
            " (practice)"
        } else {
            ""
        };
        let about = [
            format!("runbook {}", runbook.id),
            format!("cluster {}{practice}", inventory.cluster),
        ];
        let mode = self.mode.map(|mode| format!("mode {}", mode.as_str()));
        page.list("for", about.into_iter().chain(mode));
        let consequences = runbook.consequences.iter();
        page.list(
            "consequences to acknowledge",
            consequences.map(|item| self.show(&item.text)),
        );
        page.list(
            "asked first",
            runbook.inputs.iter().map(|input| self.question(input)),
        );
    }

    fn write_shared(&self, page: &mut PlanPage) {
        let [commands, scripts] = match self.release {
            Release::Third => ["Commands that several steps use", "Scripts"],
            _ => [
                "Commands that steps run by their name",
                "Scripts that are sent along",
            ],
        };
        if !self.runbook.commands.is_empty() {
            page.heading(commands, "-");
        }
        for (name, command) in &self.runbook.commands {
            let mut command = command.clone();
            command.env.clear();
            page.block(name, &[self.wording().kind(&json!({ "command": command }))]);
        }
        if !self.runbook.scripts.is_empty() {
            page.heading(scripts, "-");
        }
        for (name, script) in &self.runbook.scripts {
            page.block(name, std::slice::from_ref(script));
        }
    }

    fn danger(&self, step: &Step) -> &'static str {
        let is_undone = matches!(step.undo, UndoPolicy::Inverse | UndoPolicy::Actions(_));
        match (step.danger, self.release) {
            (Danger::Reads, _) => "",
            (Danger::Changes, _) => "  [CHANGES]",
            (Danger::Destroys, Release::Third) if is_undone => "  [REPLACES DATA, keeps the old]",
            (Danger::Destroys, Release::Third) => "  [DELETES DATA]",
            (Danger::Destroys, _) => "  [DESTROYS]",
            (Danger::PointOfNoReturn, Release::Third) => "  [NO UNDO]",
            (Danger::PointOfNoReturn, _) => "  [POINT OF NO RETURN]",
        }
    }

    fn write_step(&self, page: &mut PlanPage, step: &Step) {
        page.field("why", &self.show(&step.why));
        page.field("expect", &self.show(&step.expect));
        if let Some(when) = &step.when {
            let (label, condition) = self.labeled(when);
            page.field(label, &condition);
        }
        page.field("where", &self.target(step));
        match &step.confirm {
            Confirm::None => {}
            Confirm::Key => page.field("confirm", &self.one_key(&step.with)),
            Confirm::Phrase(phrase) => {
                page.field("confirm", &format!("type \"{}\"", self.show(phrase)));
            }
        }
        let ticks = step.checklist.iter().map(|item| {
            let when = item
                .when
                .as_ref()
                .filter(|_| self.release == Release::Third);
            self.show(&item.text) + &self.when(" (", when, ")")
        });
        page.list("tick", ticks);
        page.list(
            "asked",
            step.inputs.iter().map(|input| self.question(input)),
        );
        let rows = self.rows(&step.on);
        for (row, place) in &rows {
            let guards = step.guards().map(|kind| row.kind(kind));
            page.list(&format!("refused unless{place}"), guards);
        }
        for (row, place) in &rows {
            let actions = step.actions.iter().map(|action| {
                row.kind(&action.kind) + &row.when("    # ", action.when.as_ref(), "")
            });
            page.list(&format!("do{place}"), actions);
        }
        for (row, place) in &rows {
            page.list(
                &format!("done when{place}"),
                step.gates.iter().map(|gate| row.gate(gate)),
            );
        }
        let why_not_undone = match step.undo {
            UndoPolicy::Final => None,
            _ => step.undo.why_not_undone(),
        };
        match why_not_undone {
            Some(CHANGES_NOTHING) => page.field("undo", "none: it changes nothing"),
            Some(reason) => page.field("undo", &format!("none: {reason}")),
            None => rows
                .iter()
                .for_each(|(row, place)| page.list(&format!("undo{place}"), row.undo(step))),
        }
        let mut by_hand = rows
            .iter()
            .filter_map(|(row, _)| row.by_hand(step))
            .collect::<Vec<_>>();
        by_hand.dedup();
        page.block("by hand", &by_hand);
        if let Some(ends) = &step.ends {
            let (when, outcome) = (self.condition(&ends.when), self.show(&ends.outcome));
            page.field("may end here", &format!("if {when}: {outcome}"));
        }
        if step.may_skip {
            page.field("skip", "allowed, with a reason");
        }
    }

    fn question(&self, input: &Input) -> String {
        let kind = match &input.kind {
            InputKind::Text(None) => "text".to_owned(),
            InputKind::Text(Some(pattern)) => {
                let verb = self.release.choose(["fits", "fits", "matches"]);
                format!("a text that {verb} {}", pattern.0)
            }
            InputKind::Choice(_) => input.kind.choice_values().join(" | "),
            InputKind::YesNoUnsure => "yes | no | unsure".to_owned(),
            InputKind::Pick { from, list, .. } => format!("one of outputs.{from}.{list}"),
            InputKind::Rows { from, table } => format!("rows of outputs.{from}.{table}"),
            InputKind::Duration => "a time".to_owned(),
            InputKind::Path => "a path".to_owned(),
            InputKind::Host(group) => format!("a host of {group}"),
            InputKind::Secret => "a secret".to_owned(),
        };
        let mut line = format!("{} ({}: {kind})", input.title, input.id);
        if let Some(default) = &input.default {
            line.extend([", default ", &self.show(default)]);
        }
        if input.optional {
            line.push_str(", optional");
        }
        if let Some(when) = &input.when {
            line.extend([", if ", &self.condition(when)]);
        }
        line
    }

    fn one_key(&self, with: &[ConfirmedWith]) -> String {
        if with.is_empty() {
            return "one key".to_owned();
        }
        let earlier = with.iter().map(|with| match with {
            ConfirmedWith::Begin => "the beginning".to_owned(),
            ConfirmedWith::Abandon => "an abandon".to_owned(),
            ConfirmedWith::Step(id) => self.wording().step_title(id.as_str()),
        });
        let earlier = earlier.collect::<Vec<_>>().join(" or ");
        let verb = self.release.choose(["was", "was", "is"]);
        format!("together with {earlier}; one key if anything {verb} not as expected")
    }

    fn target(&self, step: &Step) -> String {
        let order = match step.order {
            RowOrder::Parallel => "at once",
            RowOrder::OneAtATime => "one at a time",
        };
        match &step.on {
            Target::Local => "this machine".to_owned(),
            Target::Group(group) => {
                let hosts = self.inventory.hosts_of(group);
                let names = hosts
                    .iter()
                    .map(HostName::as_str)
                    .collect::<Vec<_>>()
                    .join(", ");
                let colon = if hosts.is_empty() { "" } else { ": " };
                format!("every host of {group}, {order}{colon}{names}")
            }
            Target::Host(host) => format!("host {}", self.show(host)),
        }
    }

    /// Returns the rows of a step, each with the end of its labels.
    fn rows(self, target: &Target) -> Vec<(Self, String)> {
        static OWN_MACHINE: std::sync::LazyLock<HostName> =
            std::sync::LazyLock::new(|| LOCAL.into());
        let on = |host| Self { host, ..self };
        match target {
            Target::Local => vec![(on(Some(&OWN_MACHINE)), String::new())],
            Target::Group(name) => match self.inventory.groups.get(name) {
                Some(group) if !group.hosts.is_empty() => {
                    let names = group.hosts.iter().map(|host| &host.name);
                    names
                        .map(|host| (on(Some(host)), format!(", on {host}")))
                        .collect::<Vec<_>>()
                }
                _ => vec![(self, format!(", on each of {name}"))],
            },
            Target::Host(host) => {
                let name = HostName(self.show(host));
                let known = self.inventory.host(&name).map(|(.., host)| &host.name);
                vec![(on(known), format!(", on {name}"))]
            }
        }
    }

    fn kind(&self, kind: &Kind) -> String {
        let mut shown = kind.clone();
        template::render_known_kind(&mut shown, self);
        self.wording().kind_on_host(&json!(shown))
    }

    fn gate(&self, gate: &Gate) -> String {
        let mut line = self.kind(&gate.kind);
        if gate.stable_for_ms > 0 {
            line.extend([", for ", &duration(self.release, gate.stable_for_ms)]);
        }
        line.extend([", within ", &duration(self.release, gate.within_ms)]);
        line + &self.when(", ", gate.when.as_ref(), "")
    }

    fn undo(&self, step: &Step) -> Vec<String> {
        if let UndoPolicy::Actions(actions) = &step.undo {
            let lines = actions.iter().map(|action| {
                self.kind(&action.kind) + &self.when(" (", action.when.as_ref(), ")")
            });
            return lines.collect();
        }
        let inverses = step.actions.iter().rev().filter_map(|action| {
            let mut kind = with_released_keep(&action.kind).unwrap_or_else(|| action.kind.clone());
            kind.assign_attempt_names("<attempt>");
            Some(self.kind(&kind.inverse()?))
        });
        inverses.collect()
    }

    fn by_hand(&self, step: &Step) -> Option<String> {
        if self.release == Release::First {
            return Some(self.show(&step.by_hand));
        }
        let commands = template::render_commands(&step.by_hand, self);
        let first = step.actions.first().and_then(|action| action.when.as_ref());
        let shared = first.filter(|_| {
            step.actions
                .iter()
                .all(|action| action.when.as_ref() == first)
        });
        let Some(when) = step.by_hand_when.as_ref().or(shared) else {
            return Some(commands);
        };
        let [recovery, training] = [Mode::Recovery, Mode::Training]
            .map(|mode| template::evaluate(when, self.mode.unwrap_or(mode), self).ok());
        match recovery.filter(|_| recovery == training) {
            Some(is_true) => is_true.then_some(commands),
            None => Some(self.when("# ", Some(when), ":\n") + &commands),
        }
    }

    fn when(&self, before: &str, condition: Option<&Condition>, after: &str) -> String {
        let parts = condition.map(|condition| self.labeled(condition));
        parts.map_or_else(String::new, |(word, condition)| {
            format!("{before}{word} {condition}{after}")
        })
    }

    fn labeled(&self, condition: &Condition) -> (&'static str, String) {
        match condition {
            Condition::Not(part) => ("unless", self.condition(part)),
            _ => ("only if", self.condition(condition)),
        }
    }

    fn condition(&self, condition: &Condition) -> String {
        let several = |parts: &[Condition], between| {
            parts
                .iter()
                .map(|part| self.condition(part))
                .collect::<Vec<_>>()
                .join(between)
        };
        match condition {
            Condition::Mode(mode) => format!("the mode is {}", mode.as_str()),
            Condition::Is { text, values } => {
                let values = values.iter().map(|value| match self.show(value) {
                    value if value.is_empty() && self.release != Release::First => {
                        "empty".to_owned()
                    }
                    value => value,
                });
                let (values, value) = (values.collect::<Vec<_>>().join(" or "), self.show(text));
                let name = template::between_braces(&text.0).filter(|name| {
                    let is_repeated = self.release == Release::Third && value.contains(name);
                    !(name.contains("{{") || value.contains("{{") || is_repeated)
                });
                match name {
                    Some(name) => format!("{name} ({value}) is {values}"),
                    None => format!("{value} is {values}"),
                }
            }
            Condition::Compare { text, how, than } => {
                let how = match how {
                    CompareOp::AtLeast => "at least",
                    CompareOp::AtMost => "at most",
                    CompareOp::MoreThan => "more than",
                    CompareOp::LessThan => "less than",
                };
                format!("{} is {how} {}", self.show(text), self.show(than))
            }
            Condition::Known(text) => format!("{} is known", self.show(text)),
            Condition::All(parts) => several(parts, " and "),
            Condition::Any(parts) => format!("({})", several(parts, " or ")),
            Condition::Not(part) => format!("not ({})", self.condition(part)),
        }
    }
}

/// These releases kept the original of an edited file under a visible name.
fn with_released_keep(kind: &Kind) -> Option<Kind> {
    let mut written = serde_json::to_value(kind).ok()?;
    let set = written
        .pointer_mut("/edit/set")
        .filter(|set| set["keep"].is_null())?
        .as_object_mut()?;
    let keep = format!("{}.before-<attempt>", set.get("file")?.as_str()?);
    set.insert("keep".to_owned(), keep.into());
    serde_json::from_value(written).ok()
}
