//! Writes the whole procedure without running it: every step, and every command for every host.
//!
//! A plan can be plain text or Markdown. An unknown value, such as an answer or the result of an earlier step, stays
//! as `<outputs.leader.url>`. For a reader, a list below each step says where such values come from, and commands have
//! the real destinations of ssh. The digest of a plan does not depend on any of these texts.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::LazyLock,
};

use serde_json::Value;

use super::{
    Mode,
    kind::{Command, Kind, Possible},
    model::{
        Condition, Confirm, ConfirmedWith, Danger, Gate, GroupName, HostName, Input, InputId,
        InputKind, LOCAL, RowOrder, Runbook, Step, StepId, Target, UndoPolicy,
    },
    need::{Knowledge, Need},
    template::{self, Lookup, LookupError, RenderError},
    text::Text,
};
use crate::inventory::{Inventory, scalar_text};
use text::{clean, compose::only_if, words};

pub use super::describe::{HostLookup, describe, describe_on};
pub use super::plan_digest::{plan_digest, shipped_digest};
pub use super::plan_outline::outline;
pub use super::plan_short::short;

/// The values that are known when a plan is made.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct KnownValues {
    /// The mode, if it is decided.
    pub mode: Option<Mode>,
    /// The answers so far: a scalar, or the chosen entry of a pick. A secret is never shown.
    pub inputs: BTreeMap<InputId, Value>,
}

/// A plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunbookPlan {
    blocks: Vec<Block>,
    /// The plain text, without explanations.
    text: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Block {
    /// The title of the plan (1), a phase (2) or a step (3).
    Heading(usize, String),
    Paragraph(String),
    /// A label with a text.
    Field(&'static str, String),
    /// A label with a list of lines.
    List(String, Vec<String>),
    /// A label with exact commands.
    Commands(String, Vec<String>),
}

impl RunbookPlan {
    /// Returns the plan as plain text that ends with a line break, without explanations.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the plan as plain text, with explanations for a reader.
    pub fn explained_text(&self) -> String {
        render_text(&self.blocks)
    }

    /// Returns the plan as Markdown, with explanations.
    pub fn markdown(&self) -> String {
        let blocks: String = self.blocks.iter().map(Block::markdown).collect();
        let blocks = blocks.strip_prefix('\n').unwrap_or(&blocks);
        clean::text(blocks)
    }
}

fn render_text(blocks: &[Block]) -> String {
    let text: String = blocks.iter().map(Block::text).collect();
    // The first heading needs no empty line above it.
    clean::text(text.strip_prefix('\n').unwrap_or(&text))
}

impl Block {
    fn text(&self) -> String {
        match self {
            Self::Heading(level @ (1 | 2), title) => {
                let line = if *level == 1 { "=" } else { "-" };
                format!("\n{title}\n{}\n", line.repeat(title.chars().count()))
            }
            Self::Heading(_, title) => format!("\n{title}\n"),
            Self::Paragraph(text) => indented("", text),
            Self::Field(label, text) => indented(&format!("  {label}: "), text),
            Self::List(label, lines) | Self::Commands(label, lines) => {
                let lines: String = lines.iter().map(|line| indented("    - ", line)).collect();
                format!("  {label}:\n{lines}")
            }
        }
    }

    fn markdown(&self) -> String {
        match self {
            Self::Heading(level, title) => {
                format!("\n{} {}\n\n", "#".repeat(*level), escape_markdown(title))
            }
            Self::Paragraph(text) => escape_markdown(text.trim_end()) + "\n\n",
            Self::Field(label, text) => {
                format!("- **{label}**: {}\n", escape_markdown(&one_line(text)))
            }
            Self::List(label, lines) => {
                let lines: String = lines
                    .iter()
                    .map(|line| format!("  - {}\n", escape_markdown(&one_line(line))))
                    .collect();
                format!("- **{}**:\n{lines}", escape_markdown(label))
            }
            Self::Commands(label, lines) => {
                let lines: String = lines
                    .iter()
                    .flat_map(|line| line.lines())
                    .map(|line| format!("  {line}\n"))
                    .collect();
                // The fence is longer than any run of backquotes in the lines, so that no command can end the block.
                let runs = lines.split(|char| char != '`').map(str::len);
                let fence = "`".repeat(runs.fold(2, usize::max) + 1);
                format!(
                    "- **{}**:\n\n  {fence}\n{lines}  {fence}\n\n",
                    escape_markdown(label)
                )
            }
        }
    }
}

/// Returns a text with `prefix` in front of it, and its other lines indented as far.
fn indented(prefix: &str, text: &str) -> String {
    let indent = " ".repeat(prefix.chars().count());
    let lines = text.trim_end().lines().enumerate().map(|(index, line)| {
        let before = if index == 0 { prefix } else { &indent };
        format!("{before}{line}").trim_end().to_owned() + "\n"
    });
    lines.collect()
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Escapes a text so that Markdown shows it literally.
fn escape_markdown(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for char in text.chars() {
        if matches!(char, '\\' | '`' | '*' | '_' | '<' | '[' | ']' | '#' | '|') {
            escaped.push('\\');
        }
        escaped.push(char);
    }
    escaped
}

/// Makes the plan of a procedure, for a cluster if one is given.
pub fn make_plan(
    runbook: &Runbook,
    inventory: Option<&Inventory>,
    known: &KnownValues,
) -> RunbookPlan {
    let step_context = RowContext::new(runbook, inventory, known);
    let [plain, blocks] = [false, true].map(|explains| {
        Planner {
            step_context: RowContext {
                is_on_paper: explains && runbook.all_steps().any(|step| step.on_paper.is_some()),
                ..step_context
            },
            explains,
            blocks: Vec::new(),
        }
        .build()
    });
    let text = render_text(&plain);
    RunbookPlan { blocks, text }
}

/// The heading of a team's steps for a pause.
pub(crate) const ON_PAUSE: &str = "If the session is left unfinished";

fn step_heading(number: &str, step: &Step) -> String {
    let heading = format!("{number} {}", step.title);
    match step.danger {
        Danger::Reads => heading,
        _ => format!("{heading}  [{}]", step.danger_label()),
    }
}

/// Puts the blocks of a plan together.
struct Planner<'a> {
    /// The values for texts without a host.
    step_context: RowContext<'a>,
    /// Whether to add explanations for a reader.
    explains: bool,
    blocks: Vec<Block>,
}

impl<'a> Planner<'a> {
    fn build(mut self) -> Vec<Block> {
        let step_context = self.step_context;
        let runbook = step_context.runbook;
        self.blocks.push(Block::Heading(1, runbook.title.clone()));
        self.blocks.push(Block::Paragraph(runbook.summary.clone()));
        let mut about = vec![format!("runbook {}", runbook.id)];
        if let Some(inventory) = step_context.inventory {
            let practice = if inventory.practice {
                " (practice)"
            } else {
                ""
            };
            about.push(format!("cluster {}{practice}", inventory.cluster));
        }
        about.extend(
            step_context
                .known
                .mode
                .map(|mode| format!("mode {}", mode.as_str())),
        );
        self.push_list("for", about);
        self.push_list(
            "consequences to acknowledge",
            runbook
                .consequences
                .iter()
                .map(|item| step_context.display(&item.text)),
        );
        self.push_list(
            "asked first",
            runbook
                .inputs
                .iter()
                .map(|input| step_context.describe_input(input)),
        );
        let routes = runbook.routes.iter().map(|route| match &route.when {
            Some(when) => format!("{}, if {}", route.id, step_context.describe_condition(when)),
            None => format!("otherwise {}", route.id),
        });
        self.push_list("routes; the first that applies", routes);
        if self.explains {
            // An overview with one line for each step, because the details fill many pages.
            let lines = runbook.numbered_steps().map(|(number, _, step)| {
                step_heading(&number, step) + only_if(runbook.is_branch(step), ", if needed")
            });
            if step_context.is_on_paper {
                self.push_field("without a session", "follow “by hand” in each step that applies, and compare with “expect”. The other lines say what a session does".to_owned());
            }
            self.push_list("steps", lines);
        }
        for (major, shown) in (1..).zip(runbook.shown_phases()) {
            let serves = shown.steps.iter().all(|(phase, _)| phase.serves);
            let always = match (serves, shown.runs_always()) {
                (true, _) => " (always; its result comes first in the report)",
                (false, true) => " (always)",
                (false, false) => "",
            };
            self.blocks.push(Block::Heading(
                2,
                format!("{major}. {}{always}", shown.title),
            ));
            for (minor, (phase, step)) in (1..).zip(&shown.steps) {
                self.push_step(step_heading(&format!("{major}.{minor}"), step), step);
                if phase.always && !shown.runs_always() {
                    self.push_field("runs", "also after an abort or an early end".to_owned());
                }
            }
        }
        if !runbook.pause_steps.is_empty() {
            self.blocks.push(Block::Heading(2, ON_PAUSE.to_owned()));
        }
        for step in &runbook.pause_steps {
            self.push_step(step.title.clone(), step);
        }
        if !runbook.commands.is_empty() {
            self.blocks.push(Block::Heading(
                2,
                "Commands that several steps use".to_owned(),
            ));
        }
        for (name, command) in &runbook.commands {
            let command = Command {
                env: BTreeMap::new(),
                ..command.clone()
            };
            self.blocks.push(Block::Commands(
                name.clone(),
                vec![describe(&command.into())],
            ));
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
        self.blocks
    }

    fn push_field(&mut self, label: &'static str, text: String) {
        if !text.is_empty() {
            self.blocks.push(Block::Field(label, text));
        }
    }

    fn push_list(&mut self, label: &str, lines: impl IntoIterator<Item = String>) {
        let lines = Vec::from_iter(lines);
        if !lines.is_empty() {
            self.blocks.push(Block::List(label.to_owned(), lines));
        }
    }

    fn push_step(&mut self, heading: String, step: &Step) {
        let (step_context, first_block) = (self.step_context, self.blocks.len());
        self.blocks.push(Block::Heading(3, heading));
        self.push_field("why", step_context.display(&step.why));
        self.push_field("expect", step_context.display(&step.expect));
        self.push_conditions(step);
        self.push_field("where", step_context.describe_target(step));
        match &step.confirm {
            Confirm::None => {}
            Confirm::Key => self.push_field(
                "confirm",
                step_context.describe_key_confirmation(&step.with),
            ),
            Confirm::Phrase(phrase) => {
                self.push_field(
                    "confirm",
                    format!("type \"{}\"", step_context.display(phrase)),
                );
            }
        }
        self.push_list(
            "tick",
            step.checklist.iter().map(|item| {
                step_context.display(&item.text)
                    + &step_context.describe_when(" (", item.when.as_ref(), ")")
            }),
        );
        self.push_list(
            "asked",
            step.inputs
                .iter()
                .map(|input| step_context.describe_input(input)),
        );
        let rows = step_context.rows_of(step);
        self.push_for_each_row("offers", &rows, Block::List, &|row| {
            step.offer
                .iter()
                .map(|offer| row.describe_kind(&offer.kind))
                .collect()
        });
        self.push_for_each_row("refused unless", &rows, Block::List, &|row| {
            step.guards().map(|kind| row.describe_kind(kind)).collect()
        });
        self.push_for_each_row("do", &rows, Block::Commands, &|row| {
            let actions = step.actions.iter();
            actions
                .map(|action| {
                    row.describe_kind(&action.kind)
                        + &row.describe_when("    # ", action.when.as_ref(), "")
                })
                .collect()
        });
        if !step.actions.is_empty() {
            self.push_field(
                "time limit",
                format!("{} for each action", words::duration(step.timeout_ms)),
            );
        }
        self.push_for_each_row("done when", &rows, Block::List, &|row| {
            step.gates
                .iter()
                .map(|gate| row.describe_gate(gate))
                .collect()
        });
        self.push_for_each_row("if not", &rows, Block::List, &|row| {
            let kinds = step.explain.iter();
            kinds.map(|kind| row.describe_kind(kind)).collect()
        });
        self.push_for_each_row("then watches", &rows, Block::List, &|row| {
            let watches = step.watch.iter().map(|watch| {
                let (end, then) = (watch.describe_end(), watch.describe_reaction());
                format!(
                    "until {end}: {}; if not, {then}",
                    row.describe_kind(&watch.kind)
                )
            });
            watches.collect()
        });
        match step.undo.why_not_undone() {
            Some(super::CHANGES_NOTHING)
                if step.danger > Danger::Reads || step.is_only_described() =>
            {
                self.push_field("undo", "by hand".to_owned());
            }
            Some(reason) => self.push_field("undo", format!("none: {reason}")),
            None => self.push_for_each_row("undo", &rows, Block::Commands, &|row| {
                row.describe_undo(step)
            }),
        }
        let by_hand = rows
            .iter()
            .filter_map(|(row, _)| row.by_hand_commands(step, self.explains));
        let mut by_hand: Vec<String> = by_hand.collect();
        by_hand.dedup();
        if !step.by_hand.0.is_empty() || step.on_paper.is_some() || step.instructions.is_some() {
            self.blocks
                .push(Block::Commands("by hand".to_owned(), by_hand));
        }
        if let Some(ends) = &step.ends {
            self.push_field(
                "may end here",
                format!(
                    "if {}: {}",
                    step_context.describe_condition(&ends.when),
                    step_context.display(&ends.outcome)
                ),
            );
        }
        if step.may_skip {
            self.push_field("skip", "allowed, with a reason".to_owned());
        }
        if self.explains {
            let text = render_text(self.blocks.get(first_block..).unwrap_or_default());
            self.push_list(
                "values in <>",
                value_sources(step_context.runbook, step, &text),
            );
        }
    }

    fn push_conditions(&mut self, step: &Step) {
        let step_context = self.step_context;
        self.push_field("route", step.route_text());
        if let Some(when) = &step.when {
            let (label, condition) = step_context.labeled_condition(when);
            self.push_field(label, condition);
        }
        if let Some(unless) = &step.unless {
            self.push_field("not if", step_context.describe_condition(unless));
        }
    }

    /// Adds a block for each row that has lines.
    fn push_for_each_row(
        &mut self,
        label: &str,
        rows: &[(RowContext<'a>, String)],
        block: fn(String, Vec<String>) -> Block,
        lines: &dyn Fn(&RowContext<'a>) -> Vec<String>,
    ) {
        for (row, place) in rows {
            let lines = lines(row);
            if !lines.is_empty() {
                self.blocks.push(block(format!("{label}{place}"), lines));
            }
        }
    }
}

/// Says where the values come from that the text of a step names in angle brackets.
fn value_sources(runbook: &Runbook, step: &Step, text: &str) -> Vec<String> {
    let mut sources: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for part in text.split('<').skip(1) {
        if let Some((name, _)) = part.split_once('>')
            && let Some(source) = value_source(runbook, step, name)
        {
            sources.entry(source).or_default().insert(name);
        }
    }
    let lines = sources
        .into_iter()
        .map(|(source, names)| format!("<{}>: {source}", Vec::from_iter(names).join(">, <")));
    lines.collect()
}

fn value_source(runbook: &Runbook, using_step: &Step, name: &str) -> Option<String> {
    Some(match *name.split('.').collect::<Vec<_>>() {
        ["outputs", register, ..] => {
            // Several steps can use one register. The last one before this step counts.
            let earlier = runbook
                .all_steps()
                .take_while(|step| step.id != using_step.id);
            let step = [using_step]
                .into_iter()
                .chain(earlier)
                .filter(|step| step.has_register(register))
                .last()?;
            format!("found by the step “{}”", step.title)
        }
        ["inputs", id, ..] => format!("your answer to “{}”", runbook.input(&id.into())?.1.title),
        ["host", _] => "the value of that host in the inventory".to_owned(),
        ["cluster", _] | ["hosts" | "service", _, _] => "the value in the inventory".to_owned(),
        ["session", _] => "known when the session runs".to_owned(),
        _ => return None,
    })
}

/// Describes the parts of a step with the values that are known for one row.
#[derive(Clone, Copy)]
pub(crate) struct RowContext<'a> {
    runbook: &'a Runbook,
    inventory: Option<&'a Inventory>,
    known: &'a KnownValues,
    /// `None` for a text about a whole step, or if the hosts are not known yet.
    pub host: Option<&'a HostName>,
    /// True if the reader may work without a session, and so has none of its files.
    is_on_paper: bool,
}

impl Lookup for RowContext<'_> {
    fn is_data_directory(&self, var: &str) -> bool {
        self.runbook.is_data_directory(var)
    }

    fn is_forecast(&self) -> bool {
        true
    }

    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        let inventory = self.inventory.ok_or(LookupError::NotYet);
        let host = self.host.ok_or(LookupError::NotYet);
        let value = match path {
            ["cluster", var] => inventory?.cluster_var(var),
            ["host", "name"] => Some(host?.as_str().into()),
            ["host", var] => self.runbook.host_var(inventory?, host?, var),
            ["hosts", group, var] => inventory?.joined_host_var(group, var),
            ["service", name, "runs_held"] => inventory?.runs_held(name),
            ["service", name, verb] => inventory?
                .service_command_lines(host?, name, verb)
                .map(Value::from),
            ["inputs", id, rest @ ..] => return self.answer(id, rest).ok_or(LookupError::NotYet),
            ["session", "mode"] => {
                Some(self.known.mode.ok_or(LookupError::NotYet)?.as_str().into())
            }
            _ => return Err(LookupError::NotYet),
        };
        value.ok_or(LookupError::Undefined)
    }
}

impl Knowledge for RowContext<'_> {
    fn evaluate(&self, condition: &Condition) -> Result<bool, RenderError> {
        let mode = self.known.mode;
        let is_true = template::evaluate(condition, mode.unwrap_or(Mode::Recovery), self)?;
        if mode.is_none() && template::evaluate(condition, Mode::Training, self)? != is_true {
            return Err(RenderError::NoValue {
                name: "session.mode".to_owned(),
                why: LookupError::NotYet,
            });
        }
        Ok(is_true)
    }
}

/// Whether a step runs, as far as the inventory and the mode decide that.
pub fn need_on_cluster(runbook: &Runbook, step: &Step, inventory: &Inventory, mode: Mode) -> Need {
    let known = KnownValues {
        mode: Some(mode),
        ..KnownValues::default()
    };
    runbook.need(step, &RowContext::new(runbook, Some(inventory), &known))
}

impl<'a> RowContext<'a> {
    pub(crate) fn new(
        runbook: &'a Runbook,
        inventory: Option<&'a Inventory>,
        known: &'a KnownValues,
    ) -> Self {
        Self {
            runbook,
            inventory,
            known,
            host: None,
            is_on_paper: false,
        }
    }

    fn answer(&self, id: &str, rest: &[&str]) -> Option<Value> {
        let id = InputId::from(id);
        let answer = self.known.inputs.get(&id)?;
        match (&self.runbook.input(&id)?.1.kind, rest) {
            (InputKind::Secret, _) => None,
            (InputKind::Pick { value, .. }, []) if answer.is_object() => answer.get(value).cloned(),
            (_, []) => Some(answer.clone()),
            (_, [member, ..]) => answer.get(*member).cloned(),
        }
    }

    pub(crate) fn display(&self, text: &Text) -> String {
        template::render_known(text, self)
    }

    fn describe_input(&self, input: &Input) -> String {
        let kind = match &input.kind {
            InputKind::Text(None) => "text".to_owned(),
            InputKind::Text(Some(pattern)) => format!("a text that matches {}", pattern.0),
            InputKind::Choice(_) | InputKind::YesNoUnsure => input.kind.choice_values().join(" | "),
            InputKind::Pick { from, list, .. } => format!("one of outputs.{from}.{list}"),
            InputKind::Rows { from, table } => format!("rows of outputs.{from}.{table}"),
            InputKind::Duration => "a time".to_owned(),
            InputKind::Limit => "a number or `any`, only in an answers file".to_owned(),
            InputKind::Path => "a path".to_owned(),
            InputKind::Host(group) => format!("a host of {group}"),
            InputKind::Secret => "a secret".to_owned(),
        };
        let mut line = format!("{} ({}: {kind})", input.title, input.id);
        match (self.answer(&input.id.0, &[]), &input.default) {
            (Some(answer), _) if !answer.is_null() => line.extend([" = ", &scalar_text(&answer)]),
            (_, Some(default)) => line.extend([", default ", &self.display(default)]),
            _ => {}
        }
        if input.optional {
            line.push_str(", optional");
        }
        if let Some(when) = &input.when {
            line.extend([", if ", &self.describe_condition(when)]);
        }
        line
    }

    /// Describes a confirmation with one key, and whether it is asked for.
    fn describe_key_confirmation(&self, with: &[ConfirmedWith]) -> String {
        if with.is_empty() {
            return "one key".to_owned();
        }
        let confirmations = with.iter().map(|with| match with {
            ConfirmedWith::Begin => "the beginning".to_owned(),
            ConfirmedWith::Abandon => "an abandon".to_owned(),
            ConfirmedWith::Step(id) => format!(
                "“{}”",
                self.runbook.step(id).map_or(&id.0, |step| &step.title)
            ),
        });
        let confirmations = confirmations.collect::<Vec<_>>().join(" or ");
        format!("together with {confirmations}; one key if anything is not as expected")
    }

    fn hosts_of(&self, group: &GroupName) -> impl Iterator<Item = &'a HostName> {
        let group = self
            .inventory
            .and_then(|inventory| inventory.groups.get(group));
        group
            .into_iter()
            .flat_map(|group| group.hosts.iter())
            .map(|host| &host.name)
    }

    fn describe_target(&self, step: &Step) -> String {
        let order = match step.order {
            _ if step.host_by_host.is_some() => "host by host with the other steps of its group",
            RowOrder::Parallel => "at once",
            RowOrder::OneAtATime => "one at a time",
        };
        let last = step.last.as_ref().map(|host| self.display(host));
        let last = text::compose::phrase(
            "; when the group begins, the turn of ",
            last,
            " moves to its end",
        );
        match &step.on {
            Target::Local => "this machine".to_owned(),
            _ if let Some(host) = step.id.host_of_turn() => format!("host {host}{last}"),
            Target::Group(group) => {
                let names: Vec<&str> = self.hosts_of(group).map(HostName::as_str).collect();
                let colon = if names.is_empty() { "" } else { ": " };
                format!(
                    "every host of {group}, {order}{colon}{}{last}",
                    names.join(", ")
                )
            }
            Target::Host(host) => format!("host {}", self.display(host)),
        }
    }

    /// Returns the rows of a step, each with the end of its labels. If the hosts are not known yet, there is one row
    /// without a host.
    pub(crate) fn rows_of(self, step: &Step) -> Vec<(Self, String)> {
        match step.id.host_of_turn() {
            Some(host) => vec![self.row_on(&host)],
            None => self.rows(&step.on),
        }
    }

    fn row_on(self, name: &HostName) -> (Self, String) {
        let known = self.inventory.and_then(|inventory| inventory.host(name));
        let host = known.map(|(_, _, host)| &host.name);
        (Self { host, ..self }, format!(", on {name}"))
    }

    pub(crate) fn rows(self, target: &Target) -> Vec<(Self, String)> {
        static OWN_MACHINE: LazyLock<HostName> = LazyLock::new(|| LOCAL.into());
        let on = |host| Self { host, ..self };
        match target {
            Target::Local => vec![(on(Some(&OWN_MACHINE)), String::new())],
            Target::Group(group) if self.hosts_of(group).next().is_none() => {
                vec![(self, format!(", on each of {group}"))]
            }
            Target::Group(group) => self
                .hosts_of(group)
                .map(|host| (on(Some(host)), format!(", on {host}")))
                .collect(),
            Target::Host(host) => vec![self.row_on(&HostName(self.display(host)))],
        }
    }

    pub(crate) fn describe_kind(&self, kind: &Kind) -> String {
        let mut shown = match kind.get::<Possible>() {
            Some(possible) => possible
                .with_titles(|id| Some(self.runbook.step(&StepId::from(id))?.title.as_str()))
                .into(),
            None => kind.clone(),
        };
        template::render_known_kind(&mut shown, self);
        if let Some(text) = shown.describe_on_paper().filter(|_| self.is_on_paper) {
            return text;
        }
        match self.inventory {
            Some(inventory) => shown.describe_on(&HostLookup {
                inventory,
                host: self.host,
            }),
            None => shown.describe(),
        }
    }

    pub(crate) fn describe_gate(&self, gate: &Gate) -> String {
        let mut line = self.describe_kind(&gate.kind);
        if gate.stable_for_ms > 0 {
            line.extend([", for ", &words::duration(gate.stable_for_ms)]);
        }
        if !gate.allows_override() {
            line += ", no override";
        }
        line + ", within "
            + &words::duration(gate.within_ms)
            + &self.describe_when(", ", gate.when.as_ref(), "")
    }

    fn describe_undo(&self, step: &Step) -> Vec<String> {
        const ATTEMPT: &str = "<attempt>";
        if let UndoPolicy::Actions(list) = &step.undo {
            return list
                .iter()
                .map(|action| {
                    self.describe_kind(&action.kind)
                        + &self.describe_when(" (", action.when.as_ref(), ")")
                })
                .collect();
        }
        let inverses = step.actions.iter().rev().filter_map(|action| {
            let mut kind = action.kind.clone();
            // The path of a saved original contains the number of the attempt, which is not known yet.
            kind.assign_attempt_names(ATTEMPT);
            let inverse = step.inverse_of(&kind)?;
            let again = if inverse == kind {
                " (again, once the earlier changes are undone)"
            } else {
                ""
            };
            let undo = self.describe_kind(&inverse) + again;
            Some(if self.is_on_paper && undo.contains(ATTEMPT) {
                "put the original back".to_owned()
            } else {
                undo
            })
        });
        inverses.collect()
    }

    /// Returns the commands to type, or `None` if there is nothing to do on this host.
    pub(crate) fn by_hand_commands(&self, step: &Step, explains: bool) -> Option<String> {
        let markdown = step
            .instructions
            .as_ref()
            .filter(|_| step.on_paper.is_none());
        let mut commands = match markdown {
            Some(text) => super::markdown::render(text, self),
            None => {
                let commands = step.on_paper.as_ref().unwrap_or(&step.by_hand);
                template::render_commands(
                    &self
                        .runbook
                        .reworded(commands, |when| self.is_true(when) == Some(true)),
                    self,
                )
            }
        };
        if explains
            && markdown.is_none()
            && let Some(inventory) = self.inventory
        {
            commands = inventory.resolve_ssh_destinations(&commands);
        }
        // If no action runs on a host, nothing has to be done there by hand either.
        let first = step.actions.first().and_then(|action| action.when.as_ref());
        let shared = first.filter(|_| {
            step.actions
                .iter()
                .all(|action| action.when.as_ref() == first)
        });
        let when = step.by_hand_when.as_ref().or(shared);
        match when.map_or(Some(true), |when| self.is_true(when)) {
            Some(is_true) => is_true.then_some(commands),
            None => Some(self.describe_when("# ", when, ":\n") + &commands),
        }
    }

    /// Returns whether a condition is true, if that is already known.
    pub(crate) fn is_true(&self, condition: &Condition) -> Option<bool> {
        self.evaluate(condition).ok()
    }

    /// Describes a condition between two texts. Empty if there is no condition.
    fn describe_when(&self, before: &str, condition: Option<&Condition>, after: &str) -> String {
        let parts = condition.map(|condition| self.labeled_condition(condition));
        parts.map_or_else(String::new, |(word, condition)| {
            format!("{before}{word} {condition}{after}")
        })
    }

    /// Returns a condition with the word in front of it. A negated condition becomes an exception.
    fn labeled_condition(&self, condition: &Condition) -> (&'static str, String) {
        match condition {
            Condition::Not(part) if self.in_words(condition).is_none() => {
                ("unless", self.describe_condition(part))
            }
            _ => ("only if", self.describe_condition(condition)),
        }
    }

    /// Returns the author's words for a condition, or those of the question that it is about.
    fn in_words(&self, condition: &Condition) -> Option<String> {
        let mut branches = self.runbook.branches.iter();
        if let Some(branch) = branches.find(|branch| branch.when == *condition) {
            return Some(branch.say.clone());
        }
        let Condition::Is { text, values } = condition else {
            return None;
        };
        let id = template::between_braces(&text.0)?.strip_prefix("inputs.")?;
        let (_, input) = self.runbook.input(&id.into())?;
        let answers: Vec<_> = values.iter().map(|value| self.display(value)).collect();
        Some(format!(
            "your answer to “{}” is “{}”",
            input.title,
            answers.join("” or “")
        ))
    }

    pub(crate) fn describe_condition(&self, condition: &Condition) -> String {
        if let Some(words) = self.in_words(condition) {
            return words;
        }
        match condition {
            Condition::Mode(mode) => format!("the mode is {}", mode.as_str()),
            Condition::Is { text, values } => {
                let values = values.iter().map(|value| match self.display(value) {
                    value if value.is_empty() => "empty".to_owned(),
                    value => value,
                });
                let (values, value) = (values.collect::<Vec<_>>().join(" or "), self.display(text));
                match template::between_braces(&text.0) {
                    // Without the name, nobody would know what the value means.
                    Some(name)
                        if !name.contains("{{")
                            && !value.contains("{{")
                            && !value.contains(name) =>
                    {
                        format!("{name} ({value}) is {values}")
                    }
                    _ => format!("{value} is {values}"),
                }
            }
            Condition::Compare { text, how, than } => {
                format!(
                    "{} is {} {}",
                    self.display(text),
                    how.as_str(),
                    self.display(than)
                )
            }
            Condition::Known(text) => format!("{} is known", self.display(text)),
            Condition::All(parts) => self.describe_conditions(parts).join(" and "),
            Condition::Any(parts) => format!("({})", self.describe_conditions(parts).join(" or ")),
            Condition::Not(part) => format!("not ({})", self.describe_condition(part)),
        }
    }

    fn describe_conditions(&self, parts: &[Condition]) -> Vec<String> {
        parts
            .iter()
            .map(|part| self.describe_condition(part))
            .collect()
    }
}
