//! Finds the current question, and formats it with its possible answers.

use runbook::model::{Confirm, Input, InputId, InputKind, ItemId, Step, StepId};
use session::{Question, RenderContext, SessionLifecycle, State, StepQuestion};
use text::{units::Stamp, wrap_hanging};
use ui::{
    correctable_questions, correctable_step, decision_question, mode_sentence, offers, offers_text,
    proposed_answer,
};

/// Columns of a line.
pub const WIDTH: u16 = 78;
/// Longer lists show this many entries at first.
const LISTED_MAX: usize = 12;

/// How a question is answered.
#[derive(PartialEq)]
pub enum ExpectedAnswer {
    /// Accept the consequences and start.
    Begin,
    /// An empty line ends the pause before an item.
    Lesson,
    /// Tick an item.
    Tick(ItemId),
    /// One of these values, by its number or its text.
    Offer {
        input: InputId,
        values: Vec<String>,
        /// The index of the default.
        default: Option<usize>,
        /// True if the values are entries of a list that the session found.
        is_pick: bool,
    },
    /// Any text, and the default.
    Text(InputId, Option<String>),
    /// A hidden text. If it is true, one was entered before, and an empty line keeps it.
    Secret(InputId, bool),
    /// An empty line runs the step.
    Confirmation,
    Phrase,
    /// A command that solves a problem.
    Remedy,
}

/// A question.
pub struct LineQuestion {
    /// The step, if the session has started.
    pub step: Option<StepId>,
    /// How it is answered.
    pub expects: ExpectedAnswer,
    pub text: String,
}

impl LineQuestion {
    /// Questions with the same key are the same question, and are printed once.
    pub fn key(&self) -> (Option<&StepId>, &ExpectedAnswer, Option<&String>) {
        let why = (self.expects == ExpectedAnswer::Remedy).then_some(&self.text);
        (self.step.as_ref(), &self.expects, why)
    }

    pub fn is_secret(&self) -> bool {
        matches!(self.expects, ExpectedAnswer::Secret(..))
    }
}

/// The current question; `None` while steps are running.
pub fn current_question(state: &State, now: Stamp) -> Option<LineQuestion> {
    if let Some(item) = state.lesson() {
        return step_question(
            &item.first.id,
            ExpectedAnswer::Lesson,
            ui::lesson_text(state, WIDTH) + "\nContinue? [yes]",
        );
    }
    if let Some((step, problem)) = state.current_step().zip(state.problem(now)) {
        let text = ui::problem_text(&problem, WIDTH);
        let text =
            format!("{text}\n:e shows the evidence, and :help all commands. Choose a number");
        return step_question(&step.id, ExpectedAnswer::Remedy, text);
    }
    match state.question()? {
        Question::Begin { inputs, .. } => {
            let secret = inputs
                .iter()
                .find(|open| open.is_required && open.input.kind == InputKind::Secret);
            Some(secret.map_or_else(
                || begin_question(state),
                |open| secret_question(state, None, open.input),
            ))
        }
        Question::Step(question) => next_of_step(state, &question),
        Question::Secrets(model, lost) => {
            let first = lost.first().filter(|_| !state.is_busy());
            first.map(|input| secret_question(state, Some(&model.id), input))
        }
    }
}

fn next_of_step(state: &State, question: &StepQuestion<'_>) -> Option<LineQuestion> {
    let (model, context) = (question.model, RenderContext::local(state));
    let id = &model.id;
    if let Some(item) = question.unticked.first() {
        // The decision already has the text. If there are several items, each one is named.
        let is_in_decision = model.decision.is_some() && state.checklist(model).count() == 1;
        let text = if is_in_decision {
            "Is this true?\n".to_owned()
        } else {
            wrapped("", context.display(&item.text).trim_end())
        };
        return step_question(
            id,
            ExpectedAnswer::Tick(item.id.clone()),
            format!("{text}Type: yes"),
        );
    }
    // Optional secrets are entered with `:answer`.
    let mut inputs = question.inputs.iter().filter(|open| !open.input.switch);
    if let Some(open) = inputs.find(|open| open.is_required || open.input.kind != InputKind::Secret)
    {
        return input_question(state, model, open.input);
    }
    match &model.confirm {
        Confirm::None | Confirm::Key => step_question(
            id,
            ExpectedAnswer::Confirmation,
            format!(
                "{}{}{}Continue? [yes]",
                state
                    .skippable_sections()
                    .first()
                    .map_or_default(|section| wrapped(
                        "",
                        &format!(":S skips “{}”, if it does not apply.", section.title)
                    )),
                optional_secrets(state, &model.inputs),
                if model.is_manual() {
                    "Answer when you have done it. "
                } else {
                    ""
                }
            ),
        ),
        Confirm::Phrase(phrase) => step_question(
            id,
            ExpectedAnswer::Phrase,
            format!("Type: {}", context.display(phrase)),
        ),
    }
}

fn step_question(step: &StepId, takes: ExpectedAnswer, text: String) -> Option<LineQuestion> {
    Some(LineQuestion {
        step: Some(step.clone()),
        expects: takes,
        text,
    })
}

/// Asks for a secret. It is not shown while it is typed.
pub fn secret_question(state: &State, step: Option<&StepId>, input: &Input) -> LineQuestion {
    let is_known = state.answers.contains_key(&input.id);
    let how = if is_known {
        "what you type is not shown; an empty line keeps what you entered before"
    } else {
        "what you type is not shown; an empty line lets you type a command"
    };
    let heading = if state.lifecycle == SessionLifecycle::Opening {
        session_title(state)
    } else {
        String::new()
    };
    let text = format!(
        "{heading}{}{}({how})",
        input_help(state, input),
        wrapped("", &input.title)
    );
    LineQuestion {
        step: step.cloned(),
        expects: ExpectedAnswer::Secret(input.id.clone(), is_known),
        text,
    }
}

fn input_help(state: &State, input: &Input) -> String {
    let help = input.help.as_ref();
    help.map_or_default(|help| wrapped("", RenderContext::local(state).display(help).trim_end()))
}

/// Optional secrets, with the command to enter them.
fn optional_secrets(state: &State, inputs: &[Input]) -> String {
    let optional = inputs
        .iter()
        .filter(|input| input.kind == InputKind::Secret && input.optional && state.is_asked(input));
    optional.map(|input| secret_line(state, input)).collect()
}

/// Whether a secret was entered, and the command to enter it.
fn secret_line(state: &State, input: &Input) -> String {
    let is_known = state.answers.contains_key(&input.id);
    let (status, effect) = if is_known {
        ("entered", "enters it again")
    } else {
        ("not entered", "enters it")
    };
    wrapped(
        "? ",
        &format!(
            "{}: {status} (:answer {} {effect}; it is not shown)",
            input.title, input.id
        ),
    )
}

fn session_title(state: &State) -> String {
    format!(
        "{}, on {}.\n",
        state.runbook().title,
        state.inventory().cluster
    )
}

fn input_question(state: &State, model: &Step, input: &Input) -> Option<LineQuestion> {
    let step = &model.id;
    if input.kind == InputKind::Secret {
        return Some(secret_question(state, Some(step), input));
    }
    let has_decision = model.decision.is_some();
    // The decision already has the important part; `:more` prints the rest.
    let help = if has_decision {
        String::new()
    } else {
        input_help(state, input)
    };
    let offered = offers(state, input);
    let preset = proposed_answer(state, input);
    if offered.is_empty() {
        let default = preset
            .as_ref()
            .map(|preset| format!(" [{preset}]"))
            .or_else(|| input.optional.then(|| " [nothing]".to_owned()));
        let text = format!("{help}{}{}", input.title, default.unwrap_or_default());
        return step_question(
            step,
            ExpectedAnswer::Text(
                input.id.clone(),
                preset.or_else(|| input.optional.then(String::new)),
            ),
            text,
        );
    }
    let index = preset.and_then(|preset| offered.iter().position(|offer| offer.value == preset));
    let default = index.map_or_default(|index| format!(" [{}]", index + 1));
    let is_pick = matches!(input.kind, InputKind::Pick { .. });
    // The decision has only shown the answers to the first question.
    let first = decision_question(state, model).map(|first| &first.id);
    let mut text = help;
    if !has_decision || first != Some(&input.id) {
        text = format!("{text}{}\n", offers_text(state, input, WIDTH, LISTED_MAX));
    }
    if is_pick && offered.len() > LISTED_MAX {
        text.push_str(":list shows all answers\n");
    }
    let values = offered.into_iter().map(|offer| offer.value).collect();
    step_question(
        step,
        ExpectedAnswer::Offer {
            input: input.id.clone(),
            values,
            default: index,
            is_pick,
        },
        format!("{text}{} Choose a number{default}", input.title),
    )
}

/// Every answer to the current question.
pub fn all_answers(state: &State) -> Option<String> {
    let model = state.runbook_step(&state.current_step()?.id)?;
    let open = state
        .questions_of(model)
        .find(|input| !state.answers.contains_key(&input.id) && input.kind != InputKind::Secret);
    open.map(|input| offers_text(state, input, WIDTH, usize::MAX))
        .filter(|text| !text.is_empty())
}

/// How to correct a finding, if that is possible.
pub fn correction_hint(state: &State, step: &StepId) -> Option<String> {
    let model = state.runbook_step(step)?;
    if let Some(input) = ui::refining_question(state, model) {
        let context = RenderContext::local(state);
        let help = context
            .render_if_known(input.help.as_ref())
            .unwrap_or_default();
        let path = &context.evidence_table(input)?.path;
        let rows =
            table_lines(path).unwrap_or_else(|error| format!("{path} cannot be read: {error}\n"));
        return Some(format!(
            "{help}\n{rows}  :answer {} NAME,NAME  or none",
            input.id
        ));
    }
    let decision = model.decision.as_ref()?;
    let inputs = correctable_questions(state, correctable_step(state, decision)?).into_iter();
    let lines = inputs.map(|(input, counts)| {
        format!(
            "{}  {counts}\n  :answer {} yes, no or unsure",
            input.title, input.id
        )
    });
    Some(lines.collect::<Vec<_>>().join("\n"))
}

/// Returns a line for each row of a saved table.
fn table_lines(path: &str) -> anyhow::Result<String> {
    let table = text::table::read(&mut std::io::BufReader::new(std::fs::File::open(path)?))?;
    Ok((0..table.len())
        .map(|row| text::clean::line(table.cells(row).join("  ")).to_string() + "\n")
        .collect())
}

fn begin_question(state: &State) -> LineQuestion {
    let context = RenderContext::local(state);
    let runbook = state.runbook();
    let mut text = session_title(state);
    text += &wrapped("", mode_sentence(state));
    text += &wrapped("", runbook.summary.trim_end());
    if let Some(why) = &state.missing_lock {
        text += &wrapped(
            "NO LOCK: ",
            &format!("Another session could run at the same time: {why}."),
        );
    }
    for item in runbook
        .consequences
        .iter()
        .filter(|item| !state.acknowledged.contains(&item.id))
    {
        text += &wrapped("- ", context.display(&item.text).trim_end());
    }
    for input in runbook.inputs.iter().filter(|input| state.is_asked(input)) {
        if input.kind == InputKind::Secret {
            text += &secret_line(state, input);
            continue;
        }
        let preset = proposed_answer(state, input).map_or_else(
            || "Not answered yet.".to_owned(),
            |preset| format!("Preset: {preset}."),
        );
        let values: Vec<String> = offers(state, input)
            .into_iter()
            .map(|offer| offer.value)
            .collect();
        let values = if values.is_empty() {
            "TEXT".to_owned()
        } else {
            values.join(" or ")
        };
        text += &wrapped(
            "* ",
            &format!(
                "{} {preset} To change it: :answer {} {values}",
                input.title, input.id
            ),
        );
    }
    text.push_str("Do you accept these consequences, and start now? [yes]");
    LineQuestion {
        step: None,
        expects: ExpectedAnswer::Begin,
        text,
    }
}

/// Wraps a text. All lines after the first are indented like the text after `lead`.
fn wrapped(lead: &str, text: &str) -> String {
    let indent = " ".repeat(lead.len());
    wrap_hanging(lead, &indent, text, usize::from(WIDTH))
        .into_iter()
        .map(|line| line + "\n")
        .collect()
}

/// The short status of the session, wrapped.
pub fn brief(state: &State, now: Stamp) -> String {
    let indent = " ".repeat(ui::report::BRIEF_LABEL_WIDTH);
    let status = ui::report::brief(state, now, true);
    let lines = status.lines().map(|line| {
        let (label, text) = line
            .split_at_checked(ui::report::BRIEF_LABEL_WIDTH)
            .unwrap_or(("", line));
        wrap_hanging(label, &indent, text, usize::from(WIDTH)).join("\n") + "\n"
    });
    lines.collect()
}
