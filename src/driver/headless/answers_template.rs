//! Writes an answers file to fill in, with an explanation for each question.

use std::fmt::Write as _;

use runbook::{
    model::{Confirm, Input, InputKind, Step},
    problem::one_of,
    shipped,
    template::{Lookup, render, render_known},
};
use session::{Basis, Later, RenderContext, State, Walk};
use text::{clean, wrap_hanging};

/// Columns of a comment.
const COMMENT_COLUMNS: usize = 101;

const HEAD: &str = "\
This file answers all questions of the session in advance. Read every line, and delete what is not true. If an answer is empty, \
its default counts. Values in <>, and a number N, are known only during the session.";

const ALL_STEPS: &str = "\
Every step that needs no phrase may run; `firstlight plan` shows them. With a list of steps, an update of Firstlight that adds \
one would refuse this file.";

const PHRASES: &str = "\
Confirmation phrases. Type each one yourself. If a phrase is missing, the run stops at its step, or does not start if it is \
sure to need it.";

/// Follows `PHRASES` if a phrase has a count.
const COUNTS: &str = "\
If your number differs from the prediction before the stop, you get a warning. If the run can count exactly, it ends before \
the stop at a phrase with \u{201c}at least\u{201d} or \u{201c}an unknown number\u{201d}. If it cannot count at all, it ends at a phrase \
with a number. In both cases, it prints the right phrase.";

const RETRIES: &str = "\
How often a failed action runs again, and the longest wait for the checks of one step. After a resume, a failed action gets one \
more attempt. If a service is slow to start, each attempt waits this long, and does not restart it.";

/// The answers file for a session that has not started. It is valid only for the plan with this digest.
pub fn answers_template(state: &State, digest: &str) -> String {
    let mut walk = Walk::new(state, Basis::Answers, Later::Unknown);
    let turns: Vec<_> = walk.by_ref().filter(|turn| !turn.need.is_no()).collect();
    let (context, runbook) = (RenderContext::local(walk.state()), state.runbook());
    let known = context.certain();
    let mut questions: Vec<_> = runbook.inputs.iter().map(|input| (None, input)).collect();
    let (mut by_key, mut ticks, mut phrases, mut may_skip) = (vec![], vec![], vec![], vec![]);
    for step in turns.iter().map(|turn| turn.step) {
        let (id, title) = (step.id.as_str(), &step.title);
        questions.extend(step.inputs.iter().map(|input| (Some(step), input)));
        for item in step.checklist.iter().filter(|item| !item.in_person) {
            ticks.push((
                format!("{title}: {}", render_known(&item.text, &known)),
                item.id.as_str(),
            ));
        }
        match &step.confirm {
            Confirm::None => {}
            Confirm::Phrase(_) if step.excludes.is_some() => {}
            Confirm::Key => by_key.push((title.clone(), id)),
            Confirm::Phrase(phrase) => {
                let phrase = runbook.shown_phrase(phrase, &known);
                phrases.push((
                    format!("{title}: type \u{201c}{phrase}\u{201d}"),
                    id,
                    String::new(),
                ));
            }
        }
        if step.may_skip {
            may_skip.push(id);
        }
    }
    let mut out = TemplateWriter(String::new());
    out.comment(
        "",
        &format!(
            "{}, on {}. {HEAD}",
            runbook.title,
            state.inventory().cluster
        ),
    );
    let mode = state.session.opened.mode.as_str();
    out.line(&format!("format: 1\nrunbook: {}\nmode: {mode}", runbook.id));
    out.comment("", "This file is valid only for this plan. `firstlight plan --digest` prints the current digest.");
    out.line(&format!("plan: {digest}"));

    let consequences = runbook
        .consequences
        .iter()
        .map(|item| (render_known(&item.text, &known), item.id.as_str()));
    out.list(
        "acknowledge",
        "Consequences that you accept.",
        consequences.collect(),
    );

    questions.retain(|(_, input)| !context.need(input.when.as_ref()).is_no());
    let inputs = questions
        .into_iter()
        .map(|(step, input)| describe_input(state, step, input, &known));
    out.map("inputs", "Answers.", inputs.collect());
    if shipped::by_file(&state.session.opened.runbook_name).is_some() {
        out.section(ALL_STEPS);
        out.line("run: { all: true }");
    } else {
        out.list("run", "Steps that may run without a phrase.", by_key);
    }
    out.list("tick", "Checklist items that are true.", ticks);
    let mut planned = turns.iter().flat_map(|turn| &turn.step.planned);
    if planned.any(|plan| plan.count.is_some()) {
        out.map("type", &format!("{PHRASES} {COUNTS}"), phrases);
    } else {
        out.map("type", PHRASES, phrases);
    }
    let skip = match may_skip.as_slice() {
        [] => "Steps to skip, with the reason. This runbook allows none.".to_owned(),
        ids => format!(
            "Steps to skip, as in {{ step: the reason }}. The runbook allows: {}.",
            ids.join(", ")
        ),
    };
    for (key, about) in [
        ("skip", skip.as_str()),
        (
            "override",
            "Steps whose failed checks count as passed, as in { step: the reason }. A reason here or in `skip` also \
             counts for the check that predicts the failure. It cannot waive a safety check.",
        ),
        (
            "leave_out",
            "Dead hosts, as in { host: the reason }. The session excludes them if enough others remain. Also name \
             silent members of the cluster that the inventory lacks.",
        ),
        (
            "kill",
            "Hosts where SIGKILL may end a service that ignores its stop command, as in { host: the reason }.",
        ),
    ] {
        out.map(key, about, Vec::new());
    }
    out.section(RETRIES);
    out.line("retries: 0\nwait: 10min");
    out.0
}

/// Returns the explanation, the id and the initial answer of a question.
fn describe_input<'a>(
    state: &State,
    step: Option<&Step>,
    input: &'a Input,
    known: &dyn Lookup,
) -> (String, &'a str, String) {
    let advised = RenderContext::local(state)
        .recommended_choice(input)
        .map(|choice| choice.value.as_str());
    let accepts = match &input.kind {
        InputKind::Choice(_) | InputKind::YesNoUnsure => one_of(input.kind.choice_values()),
        InputKind::Text(None) => "any text".to_owned(),
        InputKind::Text(Some(pattern)) => format!("a text that matches {}", pattern.0),
        InputKind::Pick { value, .. } => {
            let words = if input.agreed.is_some() {
                "`first` for the first one, or `recommended` for the best one"
            } else {
                "or `first` for the first one"
            };
            format!("the {value} of an entry that the session finds, {words}")
        }
        InputKind::Rows { .. } => "row ids separated by commas, or a query".to_owned(),
        InputKind::Duration => "a duration, such as 2h".to_owned(),
        InputKind::Path => "a path".to_owned(),
        InputKind::Host(group) => format!("a host of {group}"),
        InputKind::Secret => {
            "a secret: say under `secrets` where it is, as { env: VARIABLE } or { file: PATH }"
                .to_owned()
        }
    };
    let fallback = match (advised, &input.default) {
        (Some(advised), _) => format!("recommended: {advised}"),
        (None, Some(default)) => format!("default: {}", render_known(default, known)),
        (None, None) if input.optional => "optional".to_owned(),
        (None, None) => "no default".to_owned(),
    };
    let step_title = step
        .map(|step| format!("{}: ", step.title))
        .unwrap_or_default();
    // The default of such a question is a position in a list, not an entry.
    let value = match (advised, &input.kind) {
        (Some(advised), _) => Some(advised.to_owned()),
        (None, InputKind::Pick { .. }) => None,
        (None, _) => input
            .default
            .as_ref()
            .and_then(|default| render(default, known).ok()),
    };
    (
        format!(
            "{step_title}{} [{accepts}; {fallback}]{}",
            input.title,
            describe_choices(input, known)
        ),
        input.id.as_str(),
        value.unwrap_or_default(),
    )
}

/// Says what each answer of a choice means, as far as that is known before the session.
fn describe_choices(input: &Input, known: &dyn Lookup) -> String {
    let InputKind::Choice(choices) = &input.kind else {
        return String::new();
    };
    let mut text = String::new();
    for choice in choices.iter().filter(|choice| !choice.waits) {
        let mut texts = choice.shown.iter().chain(&choice.means);
        if let Some(meaning) = texts.find_map(|text| render(text, known).ok())
            && !meaning.is_empty()
        {
            let _ = write!(text, " `{}`: {meaning}.", choice.value);
        }
    }
    text
}

struct TemplateWriter(String);

impl TemplateWriter {
    fn line(&mut self, line: &str) {
        self.0.push_str(line);
        self.0.push('\n');
    }

    /// Adds a wrapped comment.
    fn comment(&mut self, indent: &str, text: &str) {
        let lead = format!("{indent}# ");
        for line in wrap_hanging(
            &lead,
            &lead,
            &clean::line(text).to_string(),
            indent.len() + COMMENT_COLUMNS,
        ) {
            self.line(&line);
        }
    }

    /// Adds an empty line and a comment.
    fn section(&mut self, about: &str) {
        self.line("");
        self.comment("", about);
    }

    /// Adds a list of ids, each with an explanation.
    fn list(&mut self, key: &str, about: &str, entries: Vec<(String, &str)>) {
        self.section(about);
        self.line(&format!(
            "{key}:\n  only:{}",
            if entries.is_empty() { " []" } else { "" }
        ));
        for (explanation, id) in entries {
            self.comment("    ", &explanation);
            self.line(&format!("    - {id}"));
        }
    }

    /// Adds ids with their texts, each with an explanation.
    fn map(&mut self, key: &str, about: &str, entries: Vec<(String, &str, String)>) {
        self.section(about);
        self.line(&format!(
            "{key}:{}",
            if entries.is_empty() { " {}" } else { "" }
        ));
        for (explanation, id, text) in entries {
            self.comment("  ", &explanation);
            // JSON strings are also valid in YAML.
            self.line(&format!("  {id}: {}", serde_json::Value::from(text)));
        }
    }
}
