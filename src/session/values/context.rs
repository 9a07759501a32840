//! The values of the names in a text, at one moment of a session and on one host.

use std::sync::LazyLock;

use crate::{
    Exclusion, RecordedAnswer, State,
    state::{CloseReason, EndReason, SessionLifecycle, StepStatus},
    values::{
        later_actions,
        shared_outputs::{EntryLimits, EntryMarks, EntryNotes, HostEntry},
    },
};
use runbook::output::{EvidenceFile, Output as _, Scalar};
use serde_json::Value;

use runbook::{
    Mode,
    kind::{Kind, KindFacts, Possible},
    model::{Condition, HostName, Input, InputId, InputKind, LOCAL, Register, Step, Target},
    template::{self, Lookup, LookupError, RenderError},
    text::Text,
};

/// Renders texts and evaluates conditions for one host.
#[derive(Debug, Clone, Copy)]
pub struct RenderContext<'a> {
    pub(crate) state: &'a State,
    host: &'a HostName,
}

impl<'a> RenderContext<'a> {
    /// Creates the context of a host.
    pub fn new(state: &'a State, host: &'a HostName) -> Self {
        Self { state, host }
    }

    /// Creates the context of the engineer's own machine.
    pub fn local(state: &'a State) -> Self {
        static HERE: LazyLock<HostName> = LazyLock::new(|| HostName::from(LOCAL));
        Self { state, host: &HERE }
    }

    /// Renders a text.
    pub fn render(&self, text: &Text) -> Result<String, RenderError> {
        template::render(text, self)
    }

    /// Returns a kind that is ready to run: with all texts rendered, and with the actions of later steps if it needs
    /// them.
    pub fn render_kind(&self, kind: &Kind) -> Result<Kind, RenderError> {
        let mut kind = kind.clone();
        template::render_kind(&mut kind, self)?;
        if let Some(possible) = kind.get_mut::<Possible>() {
            later_actions::fill_in(possible, self.state, self.host);
        }
        Ok(kind)
    }

    /// Renders a text for display. A value that is still to come stays as its name in angle brackets.
    pub fn display(&self, text: &Text) -> String {
        template::render_known(text, &OrUnknown(*self))
    }

    /// Renders the phrase of a step. It can be typed even if an earlier step has not found a value.
    pub fn render_phrase(&self, text: &Text) -> Result<String, RenderError> {
        template::render(text, &OrUnknown(*self))
    }

    /// Renders an optional text for display. Returns `None` while one of its values is unknown.
    pub fn render_if_known(&self, text: Option<&Text>) -> Option<String> {
        text.and_then(|text| self.render(text).ok())
    }

    /// The first line of a decision.
    pub fn headline(&self, decision: &runbook::model::DecisionScreen) -> String {
        self.render_if_known(decision.alert.as_ref())
            .unwrap_or_else(|| self.display(&decision.headline))
    }

    /// Leaves out each line with an unknown value; `None` if no line is left.
    pub fn render_known_lines(&self, text: Option<&Text>) -> Option<String> {
        let lines: Vec<_> = text?
            .0
            .lines()
            .filter_map(|line| self.render(&line.into()).ok())
            .collect();
        (!lines.is_empty()).then(|| lines.join("\n"))
    }

    /// Renders commands that a person types. An unknown value stays as its name in angle brackets.
    pub fn render_commands(&self, text: &Text) -> String {
        template::render_commands(
            &self
                .state
                .runbook()
                .reworded(text, |when| self.is_true(when)),
            self,
        )
    }

    /// Returns whether a condition is true, if that is known. Without a condition, it is true.
    pub fn applies_if_known(&self, when: Option<&Condition>) -> Option<bool> {
        when.map_or(Some(true), |when| self.evaluate(when).ok())
    }

    /// Returns whether a condition is known to be true.
    pub(crate) fn is_true(&self, condition: &Condition) -> bool {
        self.evaluate(condition).unwrap_or(false)
    }

    /// Returns whether a condition is true. An unknown value is an error, unless the other parts decide.
    pub fn evaluate(&self, condition: &Condition) -> Result<bool, RenderError> {
        template::evaluate(
            condition,
            self.state.session.opened.mode,
            &crate::values::foresight::Certain(*self),
        )
    }

    /// Explains why a condition is false, with the current values of the parts that make it false.
    pub fn why_false(&self, condition: &Condition) -> String {
        match condition {
            Condition::Mode(_) => self.describe_mode(),
            Condition::Is { text, values } => {
                let shown = |value| match self.display(value) {
                    text if text.is_empty() => "empty".to_owned(),
                    text => text,
                };
                let values: Vec<_> = values.iter().map(shown).collect();
                let is_yes_or_no = self
                    .render(text)
                    .is_ok_and(|actual| matches!(actual.as_str(), "yes" | "no"));
                let expected = if is_yes_or_no {
                    String::new()
                } else {
                    format!(", not {}", values.join(" or "))
                };
                match (text.as_str().trim(), values.as_slice()) {
                    ("{{ session.ending }}", [expected]) if expected == "none" => {
                        "the session is ending".to_owned()
                    }
                    ("{{ session.ending }}", [expected]) => {
                        format!("the session was not {expected}")
                    }
                    _ => self.describe_value(text, &expected),
                }
            }
            Condition::Compare { text, how, than } => {
                let expected = format!(", not {} {}", how.as_str(), self.display(than));
                self.describe_value(text, &expected)
            }
            Condition::Known(text) => self.describe_value(text, ""),
            Condition::Not(part) => match &**part {
                Condition::Mode(_) => self.describe_mode(),
                Condition::Is { text, .. }
                | Condition::Compare { text, .. }
                | Condition::Known(text) => self.describe_value(text, ""),
                Condition::Not(part) => self.why_false(part),
                Condition::All(parts) | Condition::Any(parts) => {
                    let parts = parts.iter().filter(|part| self.is_true(part));
                    let parts: Vec<_> = parts
                        .map(|part| self.why_false(&Condition::Not(Box::new(part.clone()))))
                        .collect();
                    parts.join(" and ")
                }
            },
            Condition::All(parts) | Condition::Any(parts) => {
                let parts = parts.iter().filter(|part| self.rules_out(part));
                parts
                    .map(|part| self.why_false(part))
                    .collect::<Vec<_>>()
                    .join(" and ")
            }
        }
    }

    fn describe_mode(&self) -> String {
        match self.state.session.opened.mode {
            Mode::Recovery => "this is a recovery".to_owned(),
            Mode::Training => "this is a training".to_owned(),
        }
    }

    /// Describes an answer whose stored value would mislead: nobody was asked, or the page had other words for it.
    fn describe_answer(&self, input: &Input) -> Option<String> {
        let title = &input.title;
        let mut steps = self.state.runbook().all_steps();
        let step = steps.find(|step| step.inputs.iter().any(|own| own.id == input.id));
        if step.is_some_and(|step| !self.state.was_started(&step.id))
            && self.state.foresight.is_none()
            && !self.state.answers.contains_key(&input.id)
        {
            return Some(format!("“{title}” was not asked"));
        }
        let (InputKind::Choice(choices), RecordedAnswer::Text(value)) =
            (&input.kind, self.answer(input)?)
        else {
            return None;
        };
        let choice = choices.iter().find(|choice| choice.value == value)?;
        Some(format!("“{title}” is {}", self.choice_words(choice).shown?))
    }

    /// Describes a text and its current value, followed by `suffix`; or else says that the value is unknown.
    fn describe_value(&self, text: &Text, suffix: &str) -> String {
        let name = template::between_braces(text.as_str().trim());
        let path: Vec<&str> = name.unwrap_or_default().split('.').collect();
        let runbook = self.state.runbook();
        let subject = match path.as_slice() {
            ["inputs", id] => {
                let input = runbook.input(&InputId::from(*id));
                if let Some(text) = input.and_then(|(_, input)| self.describe_answer(input)) {
                    return text;
                }
                input.map(|(_, input)| format!("“{}” is", input.title))
            }
            ["outputs", register, rest @ ..] => {
                let step = self.state.step_with_register(register);
                if let Some(step) = step
                    .filter(|step| !self.state.was_started(&step.id) && self.render(text).is_err())
                {
                    return format!("“{}” did not run", step.title);
                }
                step.map(|step| {
                    format!(
                        "“{}” found {}:",
                        step.title,
                        rest.join(" ").replace('_', " ")
                    )
                })
            }
            [owner @ ("cluster" | "host" | "session"), name] => {
                Some(format!("the {owner}'s {} is", name.replace('_', " ")))
            }
            _ => None,
        };
        let subject =
            subject.unwrap_or_else(|| format!("{} is", name.unwrap_or(text.as_str()).trim()));
        match template::render(text, &crate::values::foresight::Certain(*self)) {
            Ok(value) if value.is_empty() => format!("{subject} nothing{suffix}"),
            Ok(value) => format!("{subject} {value}{suffix}"),
            Err(_) if path.first() == Some(&"inputs") => format!(
                "{} was not asked",
                subject.strip_suffix(" is").unwrap_or(&subject)
            ),
            Err(_) => format!("{subject} not known"),
        }
    }

    /// Returns the answer to an input, or else its default.
    pub fn answer(&self, input: &Input) -> Option<RecordedAnswer> {
        if let Some(answer) = self.state.answers.get(&input.id) {
            return Some(answer.clone());
        }
        if input.kind == InputKind::Limit {
            return Some(RecordedAnswer::Text(String::new()));
        }
        let default = template::render_exact(input.default.as_ref()?, self).ok()?;
        match &input.kind {
            InputKind::Pick { value, .. } => {
                let entries = self.pick_entries(input);
                let entry = match default.as_str() {
                    "first" => entries.first().filter(|entry| may_be_default(entry)),
                    name => entries
                        .iter()
                        .find(|entry| member_text(entry, value).as_deref() == Some(name)),
                }?;
                Some(RecordedAnswer::Picked {
                    value: crate::exact_answer(input, &entries, entry)?,
                    entry: entry.clone(),
                })
            }
            InputKind::Secret | InputKind::Limit => None,
            InputKind::Text(_)
            | InputKind::Rows { .. }
            | InputKind::Choice(_)
            | InputKind::Duration
            | InputKind::Path
            | InputKind::Host(_)
            | InputKind::YesNoUnsure => Some(RecordedAnswer::Text(default)),
        }
    }

    /// Returns the answer that is used if a person continues without a choice: the given answer, or else the
    /// recommended one, or else the default. Returns `None` if the input has recommendations, but none applies now:
    /// then a person has to choose. An entry of an excluded host is never proposed.
    pub fn proposed_answer(&self, input: &Input) -> Option<RecordedAnswer> {
        if let Some(answer) = self.state.answers.get(&input.id) {
            return Some(answer.clone());
        }
        self.preset_answer(input)
            .filter(|answer| !self.is_of_excluded_host(answer) && !self.lacks_recommendation(input))
    }

    /// True if a person has to choose, because the entry that would be proposed belongs to an excluded host.
    pub fn is_preset_excluded(&self, input: &Input) -> bool {
        !self.state.excluded_hosts.is_empty()
            && !self.state.answers.contains_key(&input.id)
            && self
                .preset_answer(input)
                .is_some_and(|answer| self.is_of_excluded_host(&answer))
    }

    /// True if no entry of a list is selected for a person, although the question is optional or has a default.
    pub fn must_choose(&self, input: &Input) -> bool {
        self.is_preset_excluded(input)
            || !self.state.answers.contains_key(&input.id) && self.lacks_recommendation(input)
    }

    /// True if a list should have a recommended entry, and has none. After a file has failed, the next one is proposed.
    fn lacks_recommendation(&self, input: &Input) -> bool {
        // Only a training wants the data that the cluster has already.
        let is_pointless = |answer| {
            self.state.session.opened.mode == runbook::Mode::Recovery
                && matches!(answer, RecordedAnswer::Picked { entry, .. } if EntryLimits::read(&entry).changes_nothing)
        };
        input.agreed.is_some()
            && self.state.failed_entries.is_empty()
            && self.state.agreed_answer(input).is_none_or(is_pointless)
            && {
                let entries = self.pick_entries(input);
                !entries.is_empty() && !entries.iter().any(is_advised)
            }
    }

    fn is_of_excluded_host(&self, answer: &RecordedAnswer) -> bool {
        matches!(answer, RecordedAnswer::Picked { entry, .. } if self.excluded_host_of(entry).is_some())
    }

    /// Returns the `host` of an entry, if that is excluded.
    pub fn excluded_host_of(&self, entry: &Value) -> Option<HostName> {
        let host = HostEntry::read(entry).host;
        host.filter(|host| !self.results_count(host))
    }

    /// The choice or the entry that is marked as recommended.
    pub(crate) fn advised_answer(&self, input: &Input) -> Option<RecordedAnswer> {
        if let Some(choice) = self.recommended_choice(input) {
            return Some(RecordedAnswer::Text(choice.value.clone()));
        }
        let entries = self.pick_entries(input);
        let entry = entries.iter().find(|entry| is_advised(entry))?;
        Some(RecordedAnswer::Picked {
            value: crate::exact_answer(input, &entries, entry)?,
            entry: entry.clone(),
        })
    }

    fn preset_answer(&self, input: &Input) -> Option<RecordedAnswer> {
        if let Some(answer) = self
            .state
            .agreed_answer(input)
            .or_else(|| self.advised_answer(input))
        {
            return Some(answer);
        }
        self.answer(input).filter(|_| {
            input.switch
                || !self
                    .offered_choices(input)
                    .iter()
                    .any(|choice| choice.may_be_advised())
        })
    }

    /// Returns the entries that a pick offers: the lists of all hosts, one after another, sorted by the member `rank`
    /// if the list has it.
    pub fn pick_entries(&self, input: &Input) -> Vec<Value> {
        let mut entries = self.nameable_entries(input);
        entries.retain(|entry| !EntryLimits::read(entry).unlisted);
        entries
    }

    /// Also returns the unlisted ones.
    pub(crate) fn nameable_entries(&self, input: &Input) -> Vec<Value> {
        let InputKind::Pick {
            from, also_from, ..
        } = &input.kind
        else {
            return Vec::new();
        };
        let registers = [from].into_iter().chain(also_from);
        let mut entries: Vec<Value> = registers
            .flat_map(|from| self.pick_entries_in(input, from))
            .map(|entry| self.state.marked_if_failed(entry))
            .collect();
        entries.sort_by_cached_key(rank);
        entries
    }

    /// Returns the entries that one register adds to a pick.
    pub(crate) fn pick_entries_in(&self, input: &Input, from: &Register) -> Vec<Value> {
        let InputKind::Pick {
            list,
            value,
            drop_excluded,
            ..
        } = &input.kind
        else {
            return Vec::new();
        };
        let mut entries = self.list_entries(from, list);
        entries.retain(|entry| entry.as_str().is_none_or(|line| !line.trim().is_empty()));
        for entry in entries.iter_mut().filter(|entry| !entry.is_object()) {
            *entry = serde_json::json!({ value: entry.take() });
        }
        if *drop_excluded || self.is_written_by(from.as_str(), |facts| facts.lists_files_of_hosts) {
            entries.retain(|entry| self.excluded_host_of(entry).is_none());
        }
        entries
    }

    pub(crate) fn results_count(&self, host: &HostName) -> bool {
        self.state
            .exclusion(host)
            .is_none_or(|excluded| self.was_excluded_after_no_return(excluded))
    }

    /// Returns whether a host was excluded only after a change that cannot be undone. A choice that used its results
    /// then stays valid.
    fn was_excluded_after_no_return(&self, excluded: &Exclusion) -> bool {
        let step = self
            .state
            .passed_point_of_no_return()
            .and_then(|model| self.state.step(&model.id));
        step.and_then(|step| step.started_at)
            .is_some_and(|started| started.utc_ms < excluded.at.utc_ms)
    }

    /// Returns the entries of a list from all hosts, one after another.
    pub fn list_entries(&self, from: &Register, list: &str) -> Vec<Value> {
        let Some(by_host) = self.state.outputs.get(from) else {
            return Vec::new();
        };
        let mut entries: Vec<Value> = by_host
            .iter()
            .filter(|(host, _)| self.results_count(host))
            .filter_map(|(_, outputs)| outputs.get(list).and_then(Value::as_array))
            .flatten()
            .cloned()
            .collect();
        entries.sort_by_cached_key(rank);
        entries
    }

    /// Returns the evidence file (`file`, `path`, `sha256`, `bytes`) with the table from which an input's rows are
    /// chosen. Returns `None` if the input takes no rows, or if no table was saved.
    pub fn evidence_table(&self, input: &Input) -> Option<EvidenceFile> {
        let InputKind::Rows { from, table } = &input.kind else {
            return None;
        };
        let by_host = self.state.outputs.get(from)?;
        by_host
            .values()
            .find_map(|outputs| EvidenceFile::from_json(outputs.get(table.as_str())?))
    }

    fn input_value(&self, id: &str, rest: &[&str]) -> Result<Value, LookupError> {
        let id = InputId::from(id);
        let (_, input) = self
            .state
            .runbook()
            .input(&id)
            .ok_or(LookupError::Undefined)?;
        match (self.answer(input), rest) {
            (Some(RecordedAnswer::Text(text)), []) => Ok(Value::String(text)),
            // The recorded answer may be `first`, `recommended`, or the entry's `name`.
            (Some(RecordedAnswer::Picked { value, entry }), []) => {
                Ok(Value::String(match &input.kind {
                    InputKind::Pick { value: key, .. } => member_text(&entry, key).unwrap_or(value),
                    _ => value,
                }))
            }
            (Some(RecordedAnswer::Picked { entry, .. }), rest) => nested_member(&entry, rest),
            (Some(RecordedAnswer::Secret), []) => {
                Ok(Value::String(runbook::secret_mark::of(id.as_str())))
            }
            (Some(RecordedAnswer::Text(_) | RecordedAnswer::Secret), _) => {
                Err(LookupError::Undefined)
            }
            (None, []) if input.optional => Ok(Value::String(String::new())),
            (None, _) => Err(LookupError::NotYet),
        }
    }

    fn output_value(&self, register: &str, rest: &[&str]) -> Result<Value, LookupError> {
        self.found_output(register, rest).or_else(|error| {
            let entered = &self.state.entered_values;
            if entered.is_empty() {
                return Err(error);
            }
            let value = entered.get(&self.entered_key(register, rest));
            value.cloned().map(Value::String).ok_or(error)
        })
    }

    /// The name of an output, and the host for which a person enters it.
    pub(crate) fn entered_key(&self, register: &str, rest: &[&str]) -> (String, HostName) {
        let host = if self.is_per_host_register(register) {
            self.host.clone()
        } else {
            HostName::from(LOCAL)
        };
        ([&["outputs", register], rest].concat().join("."), host)
    }

    /// True if a step with this register is over, although it was needed, and the current step has none.
    fn is_register_final(&self, register: &str) -> bool {
        let reached = self.state.steps_with_models().filter(|(step, model)| {
            model.has_register(register)
                && !matches!(
                    step.status,
                    StepStatus::Locked | StepStatus::Closed(CloseReason::NotNeeded { .. })
                )
        });
        reached.map(|(step, _)| step.is_closed()).next_back() == Some(true)
    }

    /// An output as its step has found it.
    pub(crate) fn found_output(&self, register: &str, rest: &[&str]) -> Result<Value, LookupError> {
        let by_host = self
            .state
            .outputs
            .get(&Register::from(register))
            .ok_or(LookupError::NotYet)?;
        let outputs = match by_host.get(self.host) {
            // If each host has its own value, the value of another host does not count.
            None if self.is_per_host_register(register) => None,
            None if by_host.len() == 1 => by_host.values().next(),
            None => by_host.get(&HostName::from(LOCAL)),
            outputs => outputs,
        };
        nested_member(outputs.ok_or(LookupError::NotYet)?, rest).map_err(|error| {
            // Only the author knows the names of the outputs that a command prints.
            if self.is_written_by(register, |facts| facts.prints_outputs) {
                LookupError::NotPrinted
            } else {
                error
            }
        })
    }

    /// Returns whether a kind with these properties writes a register.
    pub(crate) fn is_written_by(
        &self,
        register: &str,
        matches: fn(&KindFacts<'_>) -> bool,
    ) -> bool {
        let mut writers = self.state.runbook().all_steps().flat_map(Step::writers);
        writers.any(|(name, kind)| name.as_str() == register && matches(&kind.facts()))
    }

    /// Returns the reason why a condition can never be decided. Returns `None` if it can be decided now or later.
    pub fn why_never_known(&self, condition: &Condition) -> Option<String> {
        self.evaluate(condition)
            .err()
            .filter(RenderError::is_never_known)
            .map(|error| error.to_string())
    }

    /// Returns whether each host has its own outputs in this register.
    fn is_per_host_register(&self, register: &str) -> bool {
        self.state.runbook().all_steps().any(|step| match &step.on {
            Target::Group(group) => {
                step.has_register(register)
                    && self.state.inventory().hosts_of(group).contains(self.host)
            }
            Target::Local | Target::Host(_) => false,
        })
    }

    /// A JSON list with a variable or an output of each host that is not excluded.
    fn remaining_values(&self, group: &str, name: &[&str]) -> Result<Value, LookupError> {
        let hosts = self.state.included_hosts(&group.into());
        let values = hosts.iter().map(|host| match name {
            [var] => RenderContext::new(self.state, host).get(&["host", var]),
            _ => RenderContext::new(self.state, host).get(name),
        });
        Ok(values.collect::<Result<Value, _>>()?.to_string().into())
    }

    fn session_value(&self, name: &str) -> Result<Value, LookupError> {
        let opened = &self.state.session.opened;
        Ok(Value::String(match name {
            "id" => opened.session.clone(),
            "practice" => yes_or_no(opened.inventory.practice),
            "operator" => opened.operator.clone(),
            "current_operator" => self.state.current_operator.clone(),
            "mode" => opened.mode.as_str().to_owned(),
            "started" => jiff::Timestamp::from_millisecond(self.state.session.opened_at.utc_ms)
                .map_or_default(|at| at.to_string()),
            "ending" => match &self.state.lifecycle {
                SessionLifecycle::Ending {
                    why: EndReason::Abandoned { .. },
                } => "abandoned".to_owned(),
                SessionLifecycle::Ending {
                    why: EndReason::Early { .. },
                } => "early".to_owned(),
                SessionLifecycle::Opening
                | SessionLifecycle::Running
                | SessionLifecycle::Ended { .. } => "none".to_owned(),
            },
            "left_out" => join_host_names(self.state.excluded_hosts.iter()),
            // This value exists only while a host is back, so that a text with it is hidden otherwise.
            "returned"
                if !self
                    .state
                    .excluded_hosts
                    .iter()
                    .any(Exclusion::has_returned) =>
            {
                return Err(LookupError::NotYet);
            }
            "back" | "returned" => join_host_names(
                self.state
                    .excluded_hosts
                    .iter()
                    .filter(|excluded| excluded.has_returned()),
            ),
            "unread" => {
                let excluded = self.state.excluded_hosts.iter();
                let mut unread = excluded
                    .filter(|excluded| {
                        excluded.has_returned() && self.state.may_have_best_data(&excluded.host)
                    })
                    .peekable();
                unread.peek().ok_or(LookupError::NotYet)?;
                join_host_names(unread)
            }
            "local_backups" => yes_or_no(!self.state.inventory().local_backups.is_empty()),
            "changed" => yes_or_no(self.state.has_changed_anything()),
            "stopped" => yes_or_no(self.state.has_run_a_stop()),
            "status" => self.state.short_status(),
            "unattended" => yes_or_no(self.state.steps.iter().any(|step| step.is_unattended)),
            "restarted" => yes_or_no(self.state.has_restarted()),
            "no_way_back" => yes_or_no(self.state.passed_point_of_no_return().is_some()),
            _ => return Err(LookupError::Undefined),
        }))
    }
}

impl Lookup for RenderContext<'_> {
    fn is_data_directory(&self, var: &str) -> bool {
        self.state.runbook().is_data_directory(var)
    }

    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        let inventory = self.state.inventory();
        let value = match path {
            ["cluster", name] => inventory.cluster_var(name),
            ["host", name] => self.state.runbook().host_var(inventory, self.host, name),
            ["service", name, "runs_held"] => inventory.runs_held(name),
            ["service", name, verb] => inventory
                .service_command_lines(self.host, name, verb)
                .map(Value::String),
            ["hosts", group, var] => inventory.joined_host_var(group, var),
            ["inputs", id, rest @ ..] => return self.input_value(id, rest),
            ["outputs", register, rest @ ..] => return self.output_value(register, rest),
            ["remaining", group, rest @ ..] => return self.remaining_values(group, rest),
            ["secrets", _] => Some(runbook::secret_mark::of(&path.join(".")).into()),
            ["session", name] => return self.session_value(name),
            _ => None,
        };
        value.ok_or(LookupError::Undefined)
    }
}

/// Says “unknown” for an output that its step has not found, for example because it was done by hand.
struct OrUnknown<'a>(RenderContext<'a>);

impl Lookup for OrUnknown<'_> {
    fn is_data_directory(&self, var: &str) -> bool {
        self.0.is_data_directory(var)
    }

    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        match (self.0.get(path), path) {
            (Err(_), ["outputs", register, ..]) if self.0.is_register_final(register) => {
                Ok(Value::String("unknown".to_owned()))
            }
            (found, _) => found,
        }
    }
}

fn yes_or_no(is_yes: bool) -> String {
    if is_yes { "yes" } else { "no" }.to_owned()
}

/// Returns the names of hosts, or `none`.
fn join_host_names<'a>(hosts: impl Iterator<Item = &'a Exclusion>) -> String {
    let names: Vec<&str> = hosts.map(|excluded| excluded.host.as_str()).collect();
    if names.is_empty() {
        "none".to_owned()
    } else {
        names.join(" and ")
    }
}

fn nested_member(value: &Value, rest: &[&str]) -> Result<Value, LookupError> {
    let member = rest.iter().try_fold(value, |value, name| value.get(*name));
    member.cloned().ok_or(LookupError::NotYet)
}

fn rank(entry: &Value) -> i64 {
    EntryMarks::read(entry).rank.unwrap_or(0)
}

/// True if an entry of a list is recommended instead of the first one.
pub fn is_advised(entry: &Value) -> bool {
    EntryMarks::read(entry).advised == Some(true)
}

/// False if an entry counts only when someone names it.
pub(crate) fn may_be_default(entry: &Value) -> bool {
    !EntryLimits::read(entry).never_first
}

/// Returns false if the member `fit` marks an entry as unusable.
pub fn is_usable(entry: &Value) -> bool {
    EntryMarks::read(entry).fit != Some(false)
}

/// Returns the problems that an unusable entry lists.
pub(crate) fn why_unusable(entry: &Value) -> String {
    let messages: Vec<_> = EntryNotes::read(entry)
        .problems
        .into_iter()
        .map(|problem| problem.0)
        .collect();
    if messages.is_empty() {
        "it is not fit".to_owned()
    } else {
        messages.join("; ")
    }
}

/// Returns a member of an entry as text.
pub(crate) fn member_text(entry: &Value, name: &str) -> Option<String> {
    Some(Scalar::from_json(entry.get(name)?)?.0)
}
