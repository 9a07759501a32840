//! Writes an answers file to fill in. A line that a usual run does not need is a comment, and so is one that only a person
//! can know to be true.

use std::sync::Arc;

use super::answers::is_unproven_work;
use runbook::{
    model::{Confirm, Input, InputKind, NO_LIMIT, Step},
    problem::one_of,
    template::{Lookup, render_known},
};
use session::{Later, RecordedAnswer, RenderContext, State, Walk};
use text::clean;

/// A line below a key.
struct Entry {
    line: String,
    about: String,
    is_comment: bool,
}

impl Entry {
    fn item(id: &str, about: String, is_comment: bool) -> Self {
        Self {
            line: format!("- {id}"),
            about,
            is_comment,
        }
    }

    fn to_fill_in(id: &str, about: String, is_comment: bool) -> Self {
        Self {
            line: format!("{id}: \"\""),
            about,
            is_comment,
        }
    }
}

/// The entries of each key.
#[derive(Default)]
struct Entries {
    inputs: Vec<Entry>,
    secrets: Vec<Entry>,
    run: Vec<Entry>,
    phrases: Vec<Entry>,
    ticks: Vec<Entry>,
}

impl Entries {
    fn add_question(&mut self, state: &State, input: &Input, is_usual: bool, known: &dyn Lookup) {
        if RenderContext::local(state)
            .need(input.when.as_ref())
            .is_no()
        {
            return;
        }
        let id = input.id.as_str();
        if input.kind == InputKind::Secret {
            let line = format!("{id}: {{ env: VARIABLE }}");
            return self.secrets.push(Entry {
                line,
                about: input.title.clone(),
                is_comment: true,
            });
        }
        let otherwise = match &input.default {
            _ if state.may_recommend(input) => Some("the recommendation".to_owned()),
            Some(default) => Some(render_known(default, known)),
            None => input.optional.then(|| "nothing".to_owned()),
        };
        let about = format!(
            "{} [{}{}]",
            input.title,
            accepted_answers(input),
            text::compose::phrase("; otherwise ", &otherwise, "")
        );
        self.inputs.push(Entry::to_fill_in(
            id,
            about,
            otherwise.is_some() || !is_usual,
        ));
    }

    fn add_step(&mut self, state: &State, step: &Step, is_usual: bool, known: &dyn Lookup) {
        let (id, title) = (step.id.as_str(), &step.title);
        // The manual has the other questions of a shipped runbook, and a run names those that it needs.
        let is_own = !state.has_shipped_runbook() || step.id.is_of_team();
        if is_own || is_usual && step.decision.is_some() {
            for input in &step.inputs {
                self.add_question(state, input, is_usual, known);
            }
        }
        for item in step.checklist.iter().filter(|item| !item.in_person) {
            self.ticks.push(Entry::item(
                item.id.as_str(),
                render_known(&item.text, known),
                true,
            ));
        }
        match &step.confirm {
            Confirm::Key if is_own && is_unproven_work(step) => {
                self.run.push(Entry::item(
                    id,
                    format!("once a person has done it: {title}"),
                    true,
                ));
            }
            Confirm::Key if !state.has_shipped_runbook() => {
                self.run.push(Entry::item(id, title.clone(), false));
            }
            Confirm::Phrase(phrase)
                if step.excludes.is_none() && state.limit_of(step).is_none() =>
            {
                let about = format!(
                    "type \u{201c}{}\u{201d}: {title}",
                    render_known(phrase, known)
                );
                self.phrases.push(Entry::to_fill_in(id, about, !is_usual));
            }
            Confirm::None | Confirm::Key | Confirm::Phrase(_) => {}
        }
    }
}

/// The answers file for a session that has not started. It is valid only for the plan with this digest.
pub fn answers_template(state: &State, digest: &str) -> String {
    let mut state = state.clone();
    // Some steps are only for a file with a limit, and some only for a person.
    for limit in state
        .limits()
        .map(|limit| limit.id.clone())
        .collect::<Vec<_>>()
    {
        Arc::make_mut(&mut state.answers).insert(limit, RecordedAnswer::Text(NO_LIMIT.to_owned()));
    }
    let mut walk = Walk::new(&state, Later::Unknown);
    let turns: Vec<_> = walk.by_ref().filter(|turn| !turn.need.is_no()).collect();
    let (runbook, known) = (
        state.runbook(),
        RenderContext::local(walk.state()).certain(),
    );
    let mut entries = Entries::default();
    for input in &runbook.inputs {
        entries.add_question(walk.state(), input, true, &known);
    }
    for turn in &turns {
        entries.add_step(
            walk.state(),
            turn.step,
            turn.need.expectation() == Some(true),
            &known,
        );
    }
    let consequences = runbook.consequences.iter();
    let consequences: Vec<_> = consequences
        .map(|item| Entry::item(item.id.as_str(), render_known(&item.text, &known), false))
        .collect();
    let title = clean::line(format!(
        "{}, on {}",
        runbook.title,
        state.inventory().cluster
    ));
    let mode = state.session.opened.mode.as_str();
    let run = match (state.has_shipped_runbook(), entries.run.is_empty()) {
        (true, true) => "run: { all: true }  # the steps that need no phrase\n".to_owned(),
        (true, false) => section(
            "run:  # the steps that need no phrase\n  all: true\n  only:",
            &entries.run,
        ),
        (false, _) => section(
            "run:  # the steps that may run without a phrase\n  only:",
            &entries.run,
        ),
    };
    [
        format!("# {title}. Fill in each \"\" that is no comment.\n"),
        format!(
            "format: 1\nrunbook: {}\nmode: {mode}\nplan: {digest}\n",
            runbook.id
        ),
        section(
            "acknowledge:  # you accept these consequences\n  only:",
            &consequences,
        ),
        section("inputs:", &entries.inputs),
        section(
            "secrets:  # each is in a variable, or in a `file`",
            &entries.secrets,
        ),
        section(
            "type:  # a rare phrase is a comment; a run that needs it says so",
            &entries.phrases,
        ),
        section(
            "tick:  # remove the # only if you know that it is true\n  only:",
            &entries.ticks,
        ),
        run,
        "# `firstlight run --help` has the other keys, such as `leave_out` for a dead host.\n"
            .to_owned(),
    ]
    .concat()
}

fn accepted_answers(input: &Input) -> String {
    match &input.kind {
        InputKind::Choice(choices) => {
            let nameable = choices
                .iter()
                .filter(|choice| !choice.waits && !choice.takes_in);
            one_of(nameable.map(|choice| choice.value.as_str()))
        }
        InputKind::YesNoUnsure => one_of(input.kind.choice_values()),
        InputKind::Text(None) | InputKind::Secret => "any text".to_owned(),
        InputKind::Text(Some(pattern)) => format!("a text that matches {}", pattern.0),
        InputKind::Pick { value, .. } => format!("an entry of the list, by its name or {value}"),
        InputKind::Rows { .. } => "row ids separated by commas, or a query".to_owned(),
        InputKind::Duration => "a duration".to_owned(),
        InputKind::Limit => format!("a number, or `{NO_LIMIT}`"),
        InputKind::Path => "a path".to_owned(),
        InputKind::Host(group) => format!("a host of {group}"),
    }
}

/// `head` has the keys above the entries. Without entries, there is no section.
fn section(head: &str, entries: &[Entry]) -> String {
    if entries.is_empty() {
        return String::new();
    }
    let indent = if head.contains('\n') { "    " } else { "  " };
    let lines = entries.iter().map(
        |Entry {
             line,
             about,
             is_comment,
         }| {
            let mark = if *is_comment { "# " } else { "" };
            format!("{indent}{mark}{line}  # {}\n", clean::line(about))
        },
    );
    format!("{head}\n{}", lines.collect::<Vec<_>>().concat())
}
