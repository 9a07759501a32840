//! Writes the whole procedure without running it: every step, and every command for every host.
//!
//! A plan can be plain text or Markdown. An unknown value, such as an answer or the result of an earlier step, stays
//! as `<outputs.leader.url>`. The digest is the SHA-256 of the plain text, so anyone can check it with `sha256sum`. A
//! phrase that is confirmed in advance is valid for one digest only.
//!
//! For a reader, a list below each step says where such values come from, and commands have the real destinations of
//! ssh. The digest does not depend on these explanations, so that they can improve without invalidating anyone's answers.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::{self, Write as _},
};

use serde_json::Value;

pub use super::describe::{HostLookup, describe, describe_on};
use super::{
    Mode,
    kind::{Command, Kind, Possible},
    model::{
        Condition, Confirm, Danger, Gate, HostName, Input, InputId, InputKind, LOCAL, Order, Phase,
        Runbook, Step, StepId, Target, Undo, With,
    },
    template::{self, Lookup, LookupError},
    text::Text,
};
use crate::inventory::Inventory;
use ::text::clean;

/// The values that are known when a plan is made.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Known {
    /// The mode, if it is decided.
    pub mode: Option<Mode>,
    /// The answers so far: a scalar, or the chosen entry of a pick. A secret is never shown.
    pub inputs: BTreeMap<InputId, Value>,
}

/// A plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    blocks: Vec<Block>,
    /// The plain text, without explanations.
    text: String,
    digest: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Block {
    /// The title of the whole (1), a phase (2) or a step (3).
    Heading(usize, String),
    Paragraph(String),
    /// A label with a text.
    Field(&'static str, String),
    /// A label with a list of lines.
    List(String, Vec<String>),
    /// A label with exact commands.
    Commands(String, Vec<String>),
}

impl Plan {
    /// The SHA-256 of [`Plan::text`], in lower-case hex.
    pub fn digest(&self) -> &str {
        &self.digest
    }

    /// Returns the plan as plain text that ends with a line break, without explanations.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the plan as plain text, with explanations for a reader.
    pub fn explained(&self) -> String {
        text_of(&self.blocks)
    }

    /// Returns the plan as Markdown, with explanations, and with the digest at the end.
    pub fn markdown(&self) -> String {
        let mut out = String::new();
        for block in &self.blocks {
            let _ = markdown_block(&mut out, block);
        }
        let _ = writeln!(out, "\nDigest of this plan: `{}`", self.digest());
        clean::text(&out)
    }
}

fn text_of(blocks: &[Block]) -> String {
    let mut out = String::new();
    for block in blocks {
        // Writing to a string cannot fail.
        let _ = text_block(&mut out, block);
    }
    clean::text(&out)
}

fn text_block(out: &mut String, block: &Block) -> fmt::Result {
    match block {
        Block::Heading(level, title) => {
            let line = match level {
                1 => "=",
                2 => "-",
                _ => "",
            };
            writeln!(out, "{}{title}", if out.is_empty() { "" } else { "\n" })?;
            if !line.is_empty() {
                writeln!(out, "{}", line.repeat(title.chars().count()))?;
            }
            Ok(())
        }
        Block::Paragraph(text) => indented(out, "", text),
        Block::Field(word, text) => indented(out, &format!("  {word}: "), text),
        Block::List(word, lines) | Block::Commands(word, lines) => {
            writeln!(out, "  {word}:")?;
            lines
                .iter()
                .try_for_each(|line| indented(out, "    - ", line))
        }
    }
}

/// Writes a text, with its other lines indented below the first.
fn indented(out: &mut String, first: &str, text: &str) -> fmt::Result {
    let below = " ".repeat(first.chars().count());
    for (at, line) in text.trim_end().lines().enumerate() {
        let before = if at == 0 { first } else { below.as_str() };
        writeln!(out, "{}", format!("{before}{line}").trim_end())?;
    }
    Ok(())
}

fn markdown_block(out: &mut String, block: &Block) -> fmt::Result {
    match block {
        Block::Heading(level, title) => {
            writeln!(
                out,
                "{}{} {}\n",
                if out.is_empty() { "" } else { "\n" },
                "#".repeat(*level),
                escape(title)
            )
        }
        Block::Paragraph(text) => writeln!(out, "{}\n", escape(text.trim_end())),
        Block::Field(word, text) => writeln!(out, "- **{word}**: {}", escape(&one_line(text))),
        Block::List(word, lines) => {
            writeln!(out, "- **{}**:", escape(word))?;
            lines
                .iter()
                .try_for_each(|line| writeln!(out, "  - {}", escape(&one_line(line))))
        }
        Block::Commands(word, lines) => {
            writeln!(out, "- **{}**:\n", escape(word))?;
            // The fence is longer than any run of backquotes in the lines, so that no command can end the block.
            let longest = lines
                .iter()
                .flat_map(|line| line.split(|char| char != '`'))
                .map(str::len)
                .max();
            let fence = "`".repeat(longest.unwrap_or(0).max(2).saturating_add(1));
            writeln!(out, "  {fence}")?;
            lines
                .iter()
                .flat_map(|line| line.lines())
                .try_for_each(|line| writeln!(out, "  {line}"))?;
            writeln!(out, "  {fence}\n")
        }
    }
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Escapes a text so that Markdown shows it literally.
fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for char in text.chars() {
        if matches!(char, '\\' | '`' | '*' | '_' | '<' | '[' | ']' | '#' | '|') {
            out.push('\\');
        }
        out.push(char);
    }
    out
}

/// Makes the plan of a procedure, for a cluster if one is given.
pub fn plan(runbook: &Runbook, inventory: Option<&Inventory>, known: &Known) -> Plan {
    let blocks = |explains| {
        let mut planner = Planner {
            runbook,
            inventory,
            known,
            explains,
            blocks: Vec::new(),
        };
        planner.whole();
        planner.blocks
    };
    let text = text_of(&blocks(false));
    Plan {
        blocks: blocks(true),
        digest: text::digest::sha256_hex(&text),
        text,
    }
}

fn step_heading(number: &str, step: &Step) -> String {
    let danger = match step.danger {
        Danger::Reads => String::new(),
        Danger::Changes | Danger::Destroys | Danger::PointOfNoReturn => {
            format!("  [{}]", step.danger_label())
        }
    };
    format!("{number} {}{danger}", step.title)
}

struct Planner<'a> {
    runbook: &'a Runbook,
    inventory: Option<&'a Inventory>,
    known: &'a Known,
    /// Whether to add explanations for a reader.
    explains: bool,
    blocks: Vec<Block>,
}

/// The names and values of one row.
struct Row<'a> {
    planner: &'a Planner<'a>,
    host: Option<&'a HostName>,
}

impl Lookup for Row<'_> {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        let inventory = self.planner.inventory;
        match path {
            ["cluster", var] => inventory
                .ok_or(LookupError::NotYet)?
                .cluster_var(var)
                .ok_or(LookupError::Undefined),
            ["host", "name"] => self
                .host
                .map(|host| Value::from(host.as_str()))
                .ok_or(LookupError::NotYet),
            ["host", var] => {
                let (Some(inventory), Some(host)) = (inventory, self.host) else {
                    return Err(LookupError::NotYet);
                };
                self.planner
                    .runbook
                    .host_var(inventory, host, var)
                    .ok_or(LookupError::Undefined)
            }
            ["hosts", group, var] => inventory
                .ok_or(LookupError::NotYet)?
                .every_host(group, var)
                .ok_or(LookupError::Undefined),
            ["service", name, doing] => {
                let (Some(inventory), Some(host)) = (inventory, self.host) else {
                    return Err(LookupError::NotYet);
                };
                inventory
                    .typed(host, name, doing)
                    .map(Value::from)
                    .ok_or(LookupError::Undefined)
            }
            ["inputs", id, rest @ ..] => self.planner.input(id, rest),
            ["session", "mode"] => self
                .planner
                .known
                .mode
                .map(Mode::word)
                .map(Value::from)
                .ok_or(LookupError::NotYet),
            _ => Err(LookupError::NotYet),
        }
    }
}

impl Planner<'_> {
    fn input(&self, id: &str, rest: &[&str]) -> Result<Value, LookupError> {
        let id = InputId::from(id);
        let input = self
            .runbook
            .inputs()
            .map(|(_, input)| input)
            .find(|input| input.id == id);
        let input = input.ok_or(LookupError::Undefined)?;
        let answer = self.known.inputs.get(&id).ok_or(LookupError::NotYet)?;
        match (&input.kind, rest) {
            (InputKind::Secret, _) => Err(LookupError::NotYet),
            (InputKind::Pick { value, .. }, []) if answer.is_object() => {
                answer.get(value).cloned().ok_or(LookupError::NotYet)
            }
            (_, []) => Ok(answer.clone()),
            (_, [member, ..]) => answer.get(*member).cloned().ok_or(LookupError::NotYet),
        }
    }

    fn show(&self, text: &Text) -> String {
        template::render_known(
            text,
            &Row {
                planner: self,
                host: None,
            },
        )
    }

    fn whole(&mut self) {
        let runbook = self.runbook;
        self.blocks.push(Block::Heading(1, runbook.title.clone()));
        self.blocks.push(Block::Paragraph(runbook.summary.clone()));
        let mut about = vec![format!("runbook {}", runbook.id)];
        about.extend(self.inventory.map(|inventory| {
            let practice = if inventory.practice {
                " (practice)"
            } else {
                ""
            };
            format!("cluster {}{practice}", inventory.cluster)
        }));
        about.extend(self.known.mode.map(|mode| format!("mode {}", mode.word())));
        self.blocks.push(Block::List("for".to_owned(), about));
        self.list(
            "consequences to acknowledge",
            runbook
                .consequences
                .iter()
                .map(|item| self.show(&item.text))
                .collect(),
        );
        self.list(
            "asked first",
            runbook
                .inputs
                .iter()
                .map(|input| self.question(input))
                .collect(),
        );
        if self.explains {
            self.overview();
        }
        for (phase_at, phase) in runbook.phases.iter().enumerate() {
            let always = match phase {
                Phase { serves: true, .. } => " (always; its result comes first in the report)",
                Phase { always: true, .. } => " (always)",
                Phase { .. } => "",
            };
            self.blocks.push(Block::Heading(
                2,
                format!("{}. {}{always}", phase_at.saturating_add(1), phase.title),
            ));
            for (at, step) in phase.steps.iter().enumerate() {
                let number = format!("{}.{}", phase_at.saturating_add(1), at.saturating_add(1));
                self.step(&number, step);
            }
        }
        if !runbook.commands.is_empty() {
            self.blocks.push(Block::Heading(
                2,
                "Commands that several steps use".to_owned(),
            ));
        }
        for (name, command) in &runbook.commands {
            let line = describe(
                &Command {
                    env: BTreeMap::new(),
                    ..command.clone()
                }
                .into(),
            );
            self.blocks.push(Block::Commands(name.clone(), vec![line]));
        }
        if !runbook.scripts.is_empty() {
            self.blocks.push(Block::Heading(2, "Scripts".to_owned()));
        }
        for (name, script) in &runbook.scripts {
            self.blocks.push(Block::Commands(
                name.clone(),
                vec![script.trim_end().to_owned()],
            ));
        }
    }

    /// Lists all steps in a line each, because the details fill many pages.
    fn overview(&mut self) {
        let numbered = (1..).zip(&self.runbook.phases);
        let lines = numbered.flat_map(|(phase_at, phase)| {
            (1..).zip(&phase.steps).map(move |(at, step)| {
                let sometimes = if step.when.is_some() {
                    ", if needed"
                } else {
                    ""
                };
                let heading = step_heading(&format!("{phase_at}.{at}"), step);
                format!("{heading}{sometimes}")
            })
        });
        let lines = lines.collect();
        self.list("steps", lines);
    }

    fn list(&mut self, word: &str, lines: Vec<String>) {
        if !lines.is_empty() {
            self.blocks.push(Block::List(word.to_owned(), lines));
        }
    }

    fn question(&self, input: &Input) -> String {
        let kind = match &input.kind {
            InputKind::Text(None) => "text".to_owned(),
            InputKind::Text(Some(pattern)) => format!("a text that matches {}", pattern.0),
            InputKind::Choice(_) => input.kind.offers().join(" | "),
            InputKind::Pick { from, list, .. } => format!("one of outputs.{from}.{list}"),
            InputKind::Rows { from, table } => format!("rows of outputs.{from}.{table}"),
            InputKind::Duration => "a time".to_owned(),
            InputKind::Path => "a path".to_owned(),
            InputKind::Host(group) => format!("a host of {group}"),
            InputKind::Secret => "a secret".to_owned(),
            InputKind::YesNoUnsure => "yes | no | unsure".to_owned(),
        };
        let mut line = format!("{} ({}: {kind})", input.title, input.id);
        match self.input(input.id.as_str(), &[]) {
            Ok(Value::String(answer)) => line.extend([" = ", &answer]),
            Ok(answer) if !answer.is_null() => line.extend([" = ", &answer.to_string()]),
            _ => line.extend(
                input
                    .default
                    .as_ref()
                    .map(|default| format!(", default {}", self.show(default))),
            ),
        }
        if input.optional {
            line.push_str(", optional");
        }
        line.extend(
            input
                .when
                .as_ref()
                .map(|when| format!(", if {}", self.condition(when, None))),
        );
        line
    }

    fn step(&mut self, number: &str, step: &Step) {
        let before = self.blocks.len();
        self.blocks
            .push(Block::Heading(3, step_heading(number, step)));
        let mut fields = vec![
            ("why", self.show(&step.why)),
            ("expect", self.show(&step.expect)),
        ];
        fields.extend(step.when.as_ref().map(|when| self.only(when, None)));
        fields.push(("where", self.place(step)));
        fields.extend(match &step.confirm {
            Confirm::None => None,
            Confirm::Key => Some(("confirm", self.one_key(&step.with))),
            Confirm::Phrase(phrase) => Some(("confirm", format!("type \"{}\"", self.show(phrase)))),
        });
        self.blocks.extend(
            fields
                .into_iter()
                .map(|(word, text)| Block::Field(word, text)),
        );
        let items = step.checklist.iter().map(|item| {
            let text = self.show(&item.text);
            match &item.when {
                Some(when) => {
                    let (word, condition) = self.only(when, None);
                    format!("{text} ({word} {condition})")
                }
                None => text,
            }
        });
        self.list("tick", items.collect());
        self.list(
            "asked",
            step.inputs
                .iter()
                .map(|input| self.question(input))
                .collect(),
        );
        let hosts = self.hosts(&step.on);
        self.rows("refused unless", step, &hosts, false, |planner, host| {
            step.guard
                .iter()
                .map(|kind| planner.kind(kind, host))
                .collect()
        });
        self.rows("do", step, &hosts, true, |planner, host| {
            let lines = step.actions.iter().map(|action| {
                let line = planner.kind(&action.kind, host);
                match action.when.as_ref().map(|when| planner.only(when, host)) {
                    Some((word, condition)) => format!("{line}    # {word} {condition}"),
                    None => line,
                }
            });
            lines.collect()
        });
        self.rows("done when", step, &hosts, false, |planner, host| {
            step.gates
                .iter()
                .map(|gate| planner.gate(gate, host))
                .collect()
        });
        self.undo(step, &hosts);
        self.by_hand(step, &hosts);
        if let Some(ends) = &step.ends {
            let text = format!(
                "if {}: {}",
                self.condition(&ends.when, None),
                self.show(&ends.outcome)
            );
            self.blocks.push(Block::Field("may end here", text));
        }
        if step.may_skip {
            self.blocks
                .push(Block::Field("skip", "allowed, with a reason".to_owned()));
        }
        if self.explains {
            let text = text_of(self.blocks.get(before..).unwrap_or_default());
            self.list("values in <>", self.sources(step, &text));
        }
    }

    /// Says where the values come from that a text names in angle brackets.
    fn sources(&self, step: &Step, text: &str) -> Vec<String> {
        let mut sources: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
        for part in text.split('<').skip(1) {
            let Some((name, _)) = part.split_once('>') else {
                continue;
            };
            let parts: Vec<&str> = name.split('.').collect();
            if let Some(source) = self.source(step, &parts) {
                sources.entry(source).or_default().insert(name);
            }
        }
        let lines = sources.into_iter().map(|(source, names)| {
            let names: Vec<String> = names.iter().map(|name| format!("<{name}>")).collect();
            format!("{}: {source}", names.join(", "))
        });
        lines.collect()
    }

    fn source(&self, user: &Step, name: &[&str]) -> Option<String> {
        match name {
            ["outputs", register, ..] => {
                // Several steps can use one register. The last one before this step counts.
                let earlier = self
                    .runbook
                    .all_steps()
                    .take_while(|step| step.id != user.id);
                let step = earlier
                    .filter(|step| step.has_register(register))
                    .last()
                    .or(Some(user).filter(|user| user.has_register(register)))?;
                Some(format!("found by the step \u{201c}{}\u{201d}", step.title))
            }
            ["inputs", id, ..] => {
                let id = InputId::from(*id);
                let (_, input) = self.runbook.inputs().find(|(_, input)| input.id == id)?;
                Some(format!("your answer to \u{201c}{}\u{201d}", input.title))
            }
            ["host", _] => Some("the value of that host in the inventory".to_owned()),
            ["cluster", _] | ["hosts" | "service", _, _] => {
                Some("the value in the inventory".to_owned())
            }
            ["session", _] => Some("known when the session runs".to_owned()),
            _ => None,
        }
    }

    /// Describes a confirmation with one key, and whether it is asked for.
    fn one_key(&self, with: &[With]) -> String {
        if with.is_empty() {
            return "one key".to_owned();
        }
        let before = with.iter().map(|with| match with {
            With::Begin => "the beginning".to_owned(),
            With::Abandon => "an abandon".to_owned(),
            With::Step(id) => {
                let step = self.runbook.step(id);
                let title = step.map_or(id.as_str(), |step| step.title.as_str());
                format!("\u{201c}{title}\u{201d}")
            }
        });
        let before = before.collect::<Vec<_>>().join(" or ");
        format!("together with {before}; one key if anything is not as expected")
    }

    fn place(&self, step: &Step) -> String {
        let order = match step.order {
            Order::Parallel => "at once",
            Order::OneAtATime => "one at a time",
        };
        match &step.on {
            Target::Local => "this machine".to_owned(),
            Target::Group(group) => {
                let hosts = self
                    .inventory
                    .map(|inventory| inventory.hosts_of(group))
                    .unwrap_or_default();
                let names: Vec<&str> = hosts.iter().map(HostName::as_str).collect();
                let names = if names.is_empty() {
                    String::new()
                } else {
                    format!(": {}", names.join(", "))
                };
                format!("every host of {group}, {order}{names}")
            }
            Target::Host(host) => format!("host {}", self.show(host)),
        }
    }

    /// Returns the rows of a step. If its hosts are not known yet, it has one row without a host.
    fn hosts(&self, target: &Target) -> Vec<Option<HostName>> {
        match target {
            Target::Local => vec![Some(HostName::from(LOCAL))],
            Target::Group(group) => {
                let hosts = self
                    .inventory
                    .map(|inventory| inventory.hosts_of(group))
                    .unwrap_or_default();
                if hosts.is_empty() {
                    vec![None]
                } else {
                    hosts.into_iter().map(Some).collect()
                }
            }
            Target::Host(host) => {
                let name = HostName(self.show(host));
                let known = self
                    .inventory
                    .is_some_and(|inventory| inventory.host(&name).is_some());
                vec![known.then_some(name)]
            }
        }
    }

    /// Returns the lines of each row of a step. Empty if there are none.
    fn rows(
        &mut self,
        word: &str,
        step: &Step,
        hosts: &[Option<HostName>],
        commands: bool,
        lines: impl Fn(&Self, Option<&HostName>) -> Vec<String>,
    ) {
        for host in hosts {
            let lines = lines(self, host.as_ref());
            if lines.is_empty() {
                continue;
            }
            let label = match (host, &step.on) {
                (_, Target::Local) => word.to_owned(),
                (Some(host), _) => format!("{word}, on {host}"),
                (None, Target::Host(host)) => format!("{word}, on {}", self.show(host)),
                (None, Target::Group(group)) => format!("{word}, on each of {group}"),
            };
            self.blocks.push(if commands {
                Block::Commands(label, lines)
            } else {
                Block::List(label, lines)
            });
        }
    }

    fn kind(&self, kind: &Kind, host: Option<&HostName>) -> String {
        let mut shown = if let Some(possible) = kind.get::<Possible>() {
            possible
                .titled(|id| Some(self.runbook.step(&StepId::from(id))?.title.as_str()))
                .into()
        } else {
            kind.clone()
        };
        template::render_known_kind(
            &mut shown,
            &Row {
                planner: self,
                host,
            },
        );
        match self.inventory {
            Some(inventory) => shown.describe_on(&HostLookup { inventory, host }),
            None => describe(&shown),
        }
    }

    fn gate(&self, gate: &Gate, host: Option<&HostName>) -> String {
        let mut line = self.kind(&gate.kind, host);
        if gate.stable_for_ms > 0 {
            line.push_str(", for ");
            line.push_str(&time(gate.stable_for_ms));
        }
        line.push_str(", within ");
        line.push_str(&time(gate.within_ms));
        line.extend(gate.when.as_ref().map(|when| {
            let (word, condition) = self.only(when, host);
            format!(", {word} {condition}")
        }));
        line
    }

    fn undo(&mut self, step: &Step, hosts: &[Option<HostName>]) {
        match &step.undo {
            Undo::None(reason) | Undo::Unneeded(reason) => {
                self.blocks
                    .push(Block::Field("undo", format!("none: {reason}")));
            }
            Undo::Inverse => self.rows("undo", step, hosts, true, |planner, host| {
                let inverses = step.actions.iter().rev().filter_map(|action| {
                    let mut kind = action.kind.clone();
                    // The path of a saved original contains the number of the attempt, which is not known yet.
                    kind.settle_names("<attempt>");
                    Some(planner.kind(&kind.inverse()?, host))
                });
                inverses.collect()
            }),
            Undo::Actions(undoing) => self.rows("undo", step, hosts, true, |planner, host| {
                let lines = undoing.iter().map(|one| {
                    let kind = planner.kind(&one.kind, host);
                    match one.when.as_ref().map(|when| planner.only(when, host)) {
                        Some((word, when)) => format!("{kind} ({word} {when})"),
                        None => kind,
                    }
                });
                lines.collect()
            }),
        }
    }

    fn by_hand(&mut self, step: &Step, hosts: &[Option<HostName>]) {
        // If no action runs on a host, nothing has to be done there by hand either.
        let whens: Vec<_> = step
            .actions
            .iter()
            .map(|action| action.when.as_ref())
            .collect();
        let shared = whens
            .first()
            .copied()
            .flatten()
            .filter(|when| whens.iter().all(|other| *other == Some(*when)));
        let when = step.by_hand_when.as_ref().or(shared);
        let shown = hosts.iter().filter_map(|host| {
            let typed = template::render_typed(
                &step.by_hand,
                &Row {
                    planner: self,
                    host: host.as_ref(),
                },
            );
            let typed = match self.inventory.filter(|_| self.explains) {
                Some(inventory) => inventory.with_destinations(&typed),
                None => typed,
            };
            let Some(when) = when else { return Some(typed) };
            match self.holds(when, host.as_ref()) {
                Some(holds) => holds.then_some(typed),
                None => {
                    let (word, when) = self.only(when, host.as_ref());
                    Some(format!("# {word} {when}:\n{typed}"))
                }
            }
        });
        let mut lines: Vec<String> = shown.collect();
        lines.dedup();
        self.blocks
            .push(Block::Commands("by hand".to_owned(), lines));
    }

    /// Returns whether a condition is true, if that is already known.
    fn holds(&self, condition: &Condition, host: Option<&HostName>) -> Option<bool> {
        let row = Row {
            planner: self,
            host,
        };
        let holds =
            template::holds(condition, self.known.mode.unwrap_or(Mode::Recovery), &row).ok()?;
        let is_certain = self.known.mode.is_some()
            || template::holds(condition, Mode::Training, &row) == Ok(holds);
        is_certain.then_some(holds)
    }

    /// Returns a condition with the word in front of it. A negated condition becomes an exception.
    fn only(&self, condition: &Condition, host: Option<&HostName>) -> (&'static str, String) {
        if let Condition::Not(part) = condition {
            return ("unless", self.condition(part, host));
        }
        ("only if", self.condition(condition, host))
    }

    fn condition(&self, condition: &Condition, host: Option<&HostName>) -> String {
        let row = Row {
            planner: self,
            host,
        };
        let show = |text: &Text| template::render_known(text, &row);
        let several = |parts: &[Condition], between: &str| {
            parts
                .iter()
                .map(|part| self.condition(part, host))
                .collect::<Vec<_>>()
                .join(between)
        };
        match condition {
            Condition::Mode(mode) => format!("the mode is {}", mode.word()),
            Condition::Is { text, values } => {
                let values = values.iter().map(|value| match show(value) {
                    value if value.is_empty() => "empty".to_owned(),
                    value => value,
                });
                let (values, value) = (values.collect::<Vec<_>>().join(" or "), show(text));
                // Without the name, nobody would know what the value means.
                let name = text
                    .as_str()
                    .strip_prefix("{{")
                    .and_then(|text| text.strip_suffix("}}"))
                    .map(str::trim);
                let name = name.filter(|name| !name.contains("{{") && !value.contains(name));
                match name.filter(|_| !value.contains("{{")) {
                    Some(name) => format!("{name} ({value}) is {values}"),
                    None => format!("{value} is {values}"),
                }
            }
            Condition::Compare { text, how, than } => {
                format!("{} is {} {}", show(text), how.word(), show(than))
            }
            Condition::Known(text) => format!("{} is known", show(text)),
            Condition::All(parts) => several(parts, " and "),
            Condition::Any(parts) => format!("({})", several(parts, " or ")),
            Condition::Not(part) => format!("not ({})", self.condition(part, host)),
        }
    }
}

fn time(ms: u64) -> String {
    ::text::words::duration(ms)
}
