//! Interprets a typed line: an answer to the question, or a command that starts with a colon.

use super::question::{self, ExpectedAnswer, LineQuestion};
use runbook::model::{Confirm, HostName, InputId, InputKind, StepId};
use session::{
    Command, GivenAnswer, MissingValue, Remedy, RemedyAction, RenderContext, RowStatus, State,
    begin_commands, last_answered_step, normalize_answer, row_gates, why_cannot_go_back,
};
use text::{
    phrase,
    units::{Stamp, yes_no},
};
use ui::{
    Activity, RECORD_WIDTH, abandon_text, by_hand_text, correctable_step_of_input, corrections,
    evidence_text, page_text, question_text, tables_text, undo_text,
};

const HELP: &str = "\
:more            the whole step: why, what to expect, every command
:h               how to do it by hand, with the commands for each host
:e               the evidence;  :t  the saved tables
:list            every answer to the question
:B               a short status, for the incident channel
:L               the checklist;  :O  a message for each owner
:P               run the action that a waiting step offers
:run [N] [HOST]  run a block of your own step in this terminal; asks first
:C               in a practice: ask a colleague to switch a dead host on
:hand WHY        you did it by hand; Firstlight still runs the checks
:retry [HOST]    run again what failed
:kill HOST WHY   end with SIGKILL a service that ignores its stop command
:override        go on past the first failed check; needs a phrase and a reason
:value TEXT      enter a value that an earlier step did not find
:happened WHY    an action with an unknown result has happened;  :not WHY  it has not
:x HOST WHY      exclude a dead host; the same command includes it again
:skip WHY        skip the step, if the runbook allows it
:S               skip the rest of this section: it does not apply
:back [WHY]      go back to the last question, until something is changed
:answer ID TEXT  change an answer
:answer ID       enter a password or another secret, also again: it is not shown
:note TEXT       write into the session record
:pause  :go      start nothing new;  continue
:abort           show what aborting would do;  :abort WHY  undo all changes and end
:changes         the changes by this session, and whether they are undone
:leave           leave; firstlight resume continues the session
If a text names a key of the wizard, it is a command here: b is :b, h is :h, A is :A";

/// A width at which no line is wrapped.
const UNWRAPPED_WIDTH: u16 = 8_000;

/// The meaning of a line.
pub enum ParsedInput {
    /// Send these commands, in order.
    Send(Vec<Command>),
    /// Send this, and print the decision again.
    Switch(Command),
    /// Send these commands, which go back to an earlier step. That step then runs again automatically.
    Correct(StepId, Vec<Command>),
    /// Store a secret. `None` keeps the one that was entered before.
    StoreSecret(InputId, Option<String>),
    /// Ask for these secrets, then send these commands.
    AskSecrets(Vec<InputId>, Vec<Command>),
    /// Print this, then repeat the question.
    Print(String),
    /// Print this help page, then repeat the question.
    Help(Activity, String),
    /// Print this. It ends with the text to type.
    Prompt(String),
    /// Show this block, and ask whether to run it.
    AskAboutBlock(ui::BlockChoice),
    /// The engineer does not confirm; the question stays open.
    Declined,
    Leave,
    SecureAndLeave,
}

/// Interprets a line.
pub fn parse_line(
    state: &State,
    question: Option<&LineQuestion>,
    line: &str,
    now: Stamp,
) -> ParsedInput {
    if let Some(ExpectedAnswer::Secret(input, is_known)) =
        question.map(|question| &question.expects)
    {
        // No secret looks like these words. Someone may have missed that an empty line is needed first.
        return match line.strip_prefix(':') {
            Some(command @ ("help" | "leave")) => parse_command(state, command, now),
            _ => parse_secret(input, *is_known, line),
        };
    }
    let typed = line.trim();
    let line = phrase::normalize(line);
    let line = line.trim();
    if let Some(command) = line.strip_prefix(':') {
        return parse_command(state, command, now);
    }
    let Some(question) = question else {
        return print("there is no question now: Firstlight is working (:help lists all commands)");
    };
    let is_free_text = matches!(
        question.expects,
        ExpectedAnswer::Phrase | ExpectedAnswer::Text(..)
    );
    if !is_free_text && matches!(line, "?" | "help") {
        return ParsedInput::Help(Activity::Keys, HELP.to_owned());
    }
    // Texts name the keys of the wizard.
    if !is_free_text && matches!(line, "b" | "h" | "A" | "u") {
        return parse_command(state, line, now);
    }
    let agrees = line.is_empty() || yes_no::parse(line) == Some(true);
    // Without a step, the question is whether to begin.
    let Some(step) = question.step.clone() else {
        return if agrees {
            ParsedInput::Send(begin_commands(state))
        } else {
            ParsedInput::Declined
        };
    };
    match &question.expects {
        ExpectedAnswer::Tick(item) if agrees && !line.is_empty() => send(Command::Tick {
            step,
            item: item.clone(),
            on: true,
        }),
        ExpectedAnswer::Confirmation if agrees => run_step(state, step, None),
        ExpectedAnswer::Lesson if agrees => send(Command::Continue),
        ExpectedAnswer::Begin
        | ExpectedAnswer::Lesson
        | ExpectedAnswer::Tick(_)
        | ExpectedAnswer::Confirmation
        | ExpectedAnswer::Secret(..) => ParsedInput::Declined,
        ExpectedAnswer::Phrase => run_step(state, step, Some(line.to_owned())),
        ExpectedAnswer::Text(input, default) => match (line, default) {
            ("", None) => print("an answer is needed"),
            ("", Some(default)) => send_answer(input, GivenAnswer::Text(default.clone())),
            _ => send_answer(input, GivenAnswer::Text(typed.to_owned())),
        },
        ExpectedAnswer::Offer {
            input,
            values,
            default,
            is_pick,
        } => {
            let number = line
                .parse::<usize>()
                .ok()
                .and_then(|number| number.checked_sub(1));
            // The number after the last answer corrects a finding.
            if number == Some(values.len())
                && let Some(text) = question::correction_hint(state, &step)
            {
                return print(text);
            }
            let model = state.runbook_step(&step).into_iter();
            let mut switches = model.flat_map(|model| ui::switches(state, model));
            let first_switch =
                values.len() + usize::from(question::correction_hint(state, &step).is_some());
            if let Some(index) = number.and_then(|number| number.checked_sub(first_switch))
                && let Some(switch) = switches.nth(index)
            {
                return ParsedInput::Switch(switch.command());
            }
            let kept = switches.filter_map(|switch| switch.keep(state));
            let index = if line.is_empty() { *default } else { number };
            let value = index
                .and_then(|index| values.get(index))
                .cloned()
                .unwrap_or_else(|| line.to_owned());
            let given = match value.is_empty() {
                true => return print(format!("type a number from 1 to {}", values.len())),
                false if *is_pick => GivenAnswer::Pick(value),
                false => GivenAnswer::Text(value),
            };
            ParsedInput::Send(
                kept.chain([Command::Answer {
                    input: input.clone(),
                    given,
                }])
                .collect(),
            )
        }
        ExpectedAnswer::Remedy => choose_remedy(state, line, now),
    }
}

/// The whole line is the secret, even if it starts with a colon.
fn parse_secret(input: &InputId, is_known: bool, line: &str) -> ParsedInput {
    match line {
        "" if is_known => ParsedInput::StoreSecret(input.clone(), None),
        "" => ParsedInput::Prompt(
            "Nothing was entered. Type a command, such as :leave or :help; it is shown.\nAn empty line asks for the secret again."
                .to_owned(),
        ),
        _ => ParsedInput::StoreSecret(input.clone(), Some(line.to_owned())),
    }
}

fn send(command: Command) -> ParsedInput {
    ParsedInput::Send(vec![command])
}

fn print(text: impl Into<String>) -> ParsedInput {
    ParsedInput::Print(text.into())
}

fn run_step(state: &State, step: StepId, typed: Option<String>) -> ParsedInput {
    let shown = question_text(state, &step, RECORD_WIDTH);
    send(Command::Run {
        step,
        typed,
        shown,
        seen_seq: state.seq,
        unattended: false,
    })
}

fn send_answer(input: &InputId, given: GivenAnswer) -> ParsedInput {
    send(Command::Answer {
        input: input.clone(),
        given,
    })
}

fn parse_command(state: &State, command: &str, now: Stamp) -> ParsedInput {
    let (word, rest) = command
        .split_once(char::is_whitespace)
        .unwrap_or((command, ""));
    let reason = rest.trim().to_owned();
    match word {
        "help" | "?" => ParsedInput::Help(Activity::Keys, HELP.to_owned()),
        "leave" | "q" | "quit" => match (state.securing(), reason.as_str()) {
            (None, _) if state.renews_before_leaving() => ParsedInput::SecureAndLeave,
            (None, _) | (_, "now") => ParsedInput::Leave,
            (_, "stopped") => ParsedInput::SecureAndLeave,
            (Some(securing), _) => print(format!(
                "{}\n:leave stopped   first {securing} (recommended)\n:leave now       leave everything as it is",
                state.describe_absence().unwrap_or_default()
            )),
        },
        "u" | "undo" | "changes" => print(undo_text(state)),
        "B" | "brief" => print(question::brief(state, now).trim_end()),
        "t" | "table" => ParsedInput::Help(Activity::Table, tables_text(state)),
        "l" | "list" => print(
            question::all_answers(state)
                .unwrap_or_else(|| "this question takes any text".to_owned()),
        ),
        "L" | "checklist" => print(ui::checklist_text(state, now)),
        "O" | "owners" => print(ui::messages_text(state)),
        "n" | "note" => send(Command::Note { text: reason }),
        "p" | "pause" | "hold" => send(Command::Pause),
        "go" => send(Command::Continue),
        "abort" | "A" if reason.is_empty() && state.is_untouched() => send(Command::Abandon {
            reason: ui::NO_REASON_NEEDED.to_owned(),
        }),
        "abort" | "A" if reason.is_empty() => ParsedInput::Prompt(format!(
            "{}\nType: :abort WHY",
            abandon_text(state, question::WIDTH)
        )),
        "abort" | "A" => send(Command::Abandon { reason }),
        "answer" => change_answer(state, &reason),
        "run" | "!" => {
            super::block::choose(state, &reason).map_or_else(print, ParsedInput::AskAboutBlock)
        }
        _ => parse_step_command(state, word, reason, now).unwrap_or_else(|| {
            print(format!(
                "there is no `:{word}` at this moment; :help lists all commands"
            ))
        }),
    }
}

/// Interprets the words after `:answer`.
fn change_answer(state: &State, words: &str) -> ParsedInput {
    let (id, text) = words.split_once(char::is_whitespace).unwrap_or((words, ""));
    let (id, text) = (InputId::from(id), text.trim());
    let kind = state.runbook().input(&id).map(|(_, input)| &input.kind);
    match (kind, text) {
        (Some(InputKind::Secret), "") => ParsedInput::AskSecrets(vec![id], Vec::new()),
        (Some(InputKind::Secret), _) => print(format!(
            "! This is a secret, and what you typed is on the screen. Firstlight did not use it. `:answer {id}` alone asks for \
             it and does not show it."
        )),
        (_, "") => print("name the question and the answer, as in `:answer max_backup_age 4h`"),
        _ => match (
            correctable_step_of_input(state, &id),
            kind.and_then(|kind| normalize_answer(kind, text).err()),
        ) {
            // Check the new answer first, so that the session does not go back in vain.
            (Some(_), Some(why)) => print(why),
            (Some(step), None) => {
                ParsedInput::Correct(step.id.clone(), corrections(state, step, &id, text))
            }
            (None, _) => send_answer(&id, GivenAnswer::Text(text.to_owned())),
        },
    }
}

/// Splits the words after a command into a host and a reason.
fn host_and_reason(words: &str) -> Option<(HostName, String)> {
    let (host, reason) = words.split_once(char::is_whitespace)?;
    Some((host.into(), reason.trim().to_owned()))
}

/// Interprets a command for the current step. `None` if there is no such command now.
fn parse_step_command(
    state: &State,
    word: &str,
    reason: String,
    now: Stamp,
) -> Option<ParsedInput> {
    let step = state.current_step()?;
    let model = state.runbook_step(&step.id)?;
    let id = step.id.clone();
    Some(match word {
        // Long commands are not wrapped, so that they can be copied.
        "h" => ParsedInput::Help(Activity::ByHand, by_hand_text(state, &id, UNWRAPPED_WIDTH)),
        "m" | "more" | "w" => {
            ParsedInput::Help(Activity::Details, page_text(state, &id, question::WIDTH))
        }
        "e" | "evidence" => ParsedInput::Help(
            Activity::Evidence,
            evidence_text(state, &id, now, question::WIDTH),
        ),
        "x" | "without" => match host_and_reason(&reason) {
            Some((host, reason)) if state.exclusion(&host).is_some() => {
                send(Command::IncludeHost { host, reason })
            }
            Some((host, reason)) => send(Command::ExcludeHost { host, reason }),
            None => print("name the dead host and the reason, as in `:x s3 its power is gone`"),
        },
        "kill" => match host_and_reason(&reason) {
            Some((host, reason)) => send(Command::Kill {
                step: id,
                host,
                reason,
            }),
            None => print("name the host and the reason, as in `:kill s2 it deadlocked`"),
        },
        "C" | "colleague" => send(Command::AskColleague {
            host: state.favours().next()?.host,
        }),
        "P" | "offer" => send(Command::TakeOffer { step: id }),
        "S" => send(Command::SkipSection {
            step: id,
            outwards: 0,
        }),
        "skip" => send(Command::Skip { step: id, reason }),
        "hand" if model.is_question_only() => {
            print("there is nothing to do by hand: answer the question")
        }
        "hand" => send(Command::ByHand {
            step: id,
            host: None,
            reason,
        }),
        "happened" | "not" => {
            let attempt = step.rows.iter().find_map(|row| match row.status {
                RowStatus::InDoubt { attempt, .. } => Some(attempt),
                _ => None,
            })?;
            send(Command::ResolveDoubt {
                attempt,
                happened: word == "happened",
                reason,
            })
        }
        "r" | "retry" => {
            let rows = step.rows.iter().filter(|row| {
                let is_over = matches!(
                    row.status,
                    RowStatus::Done { .. } | RowStatus::Running { .. }
                );
                !is_over && (reason.is_empty() || row.host.as_str() == reason)
            });
            let retries = rows
                .map(|row| Command::Retry {
                    step: id.clone(),
                    host: row.host.clone(),
                })
                .collect::<Vec<_>>();
            let secrets: Vec<InputId> = state
                .used_secrets(model)
                .map(|input| input.id.clone())
                .collect();
            if retries.is_empty() || secrets.is_empty() {
                ParsedInput::Send(retries)
            } else {
                ParsedInput::AskSecrets(secrets, retries)
            }
        }
        "value" => match state.missing_values(&id).into_iter().next() {
            Some(MissingValue { name, host, .. }) => send(Command::EnterValue {
                step: id,
                host,
                name,
                value: reason,
            }),
            None => print("this step lacks no value"),
        },
        "o" | "override" => {
            let mut rows = step.rows.iter();
            let unknown = rows.clone().find(|row| row.unknown_check().is_some());
            let action = unknown.map(|row| RemedyAction::Waive(row.host.clone()));
            let action = action.or_else(|| {
                rows.find_map(|row| {
                    let views = row_gates(model, row, now);
                    let gate = views.iter().position(|gate| !gate.has_passed)?;
                    Some(RemedyAction::Override(row.host.clone(), gate))
                })
            });
            match action {
                Some(action) => with_phrase(state, &id, &action, (":override", &reason), now),
                None => print("this step has no failed check"),
            }
        }
        "back" | "b" => go_back(state, &id, reason),
        _ => return None,
    })
}

/// Continues past a check. The words after the command are the phrase, a colon, and the reason.
fn with_phrase(
    state: &State,
    step: &StepId,
    action: &RemedyAction,
    (command, words): (&str, &str),
    now: Stamp,
) -> ParsedInput {
    if let Some((typed, reason)) = words.split_once(':') {
        return ParsedInput::Send(action.commands(step, reason.trim(), typed));
    }
    let phrase = action.phrase(state, step).unwrap_or_default();
    let mut commands = action.commands(step, "any reason", &phrase).into_iter();
    match commands.find_map(|command| session::decide(state, now, &command).err()) {
        Some(refusal) => print(refusal.to_string()),
        None => ParsedInput::Prompt(format!(
            "Check it yourself first. The report shows your reason.\nType: {command} {phrase}: WHY"
        )),
    }
}

/// Goes back to the last step that asked something.
fn go_back(state: &State, current: &StepId, mut reason: String) -> ParsedInput {
    let Some(step) = last_answered_step(state, current) else {
        return print("no earlier step asked anything");
    };
    if let Some(why) = why_cannot_go_back(state, &step) {
        return print(format!("cannot go back: {why}"));
    }
    if reason.is_empty() {
        reason = "no reason given".to_owned();
    }
    send(Command::GoBack { step, reason })
}

/// Interprets the number of an answer to a problem, and the reason after it.
fn choose_remedy(state: &State, line: &str, now: Stamp) -> ParsedInput {
    let Some(problem) = state.problem(now) else {
        return print("the problem is gone");
    };
    let (number, text) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    let chosen = number
        .parse::<usize>()
        .ok()
        .and_then(|number| problem.remedies.get(number.checked_sub(1)?));
    let Some(Remedy { action, label, .. }) = chosen else {
        return print(format!(
            "type a number from 1 to {}",
            problem.remedies.len()
        ));
    };
    let (step, text) = (&problem.step, text.trim());
    let ask = |before: String, words: &str| {
        ParsedInput::Prompt(format!("{before}\nType: {number} {words}"))
    };
    match action {
        RemedyAction::Wait => ParsedInput::Prompt(
            "Waiting. Firstlight continues when the problem is gone.".to_owned(),
        ),
        RemedyAction::CorrectInventory => {
            let opened = &state.session.opened;
            print(format!(
                "Edit {0}, type :leave, and run: firstlight resume {1} --inventory {0}",
                opened.inventory_name, opened.session
            ))
        }
        RemedyAction::Retry(_) if let Some(phrase) = phrase_to_repeat(state, step) => match text {
            "" => {
                let boxes = crate::output::prefixed(" ", state.describe_boxes_of_phrase(step));
                ask(
                    format!("This step has to be confirmed again.{boxes}"),
                    &phrase,
                )
            }
            _ => run_step(state, step.clone(), Some(text.to_owned())),
        },
        RemedyAction::Retry(_) => {
            let used = state
                .runbook_step(step)
                .into_iter()
                .flat_map(|model| state.used_secrets(model));
            let (secrets, retries): (Vec<InputId>, _) = (
                used.map(|input| input.id.clone()).collect(),
                action.commands(step, "", ""),
            );
            if secrets.is_empty() {
                ParsedInput::Send(retries)
            } else {
                ParsedInput::AskSecrets(secrets, retries)
            }
        }
        RemedyAction::Waive(_) | RemedyAction::Override(..) => {
            with_phrase(state, step, action, (number, text), now)
        }
        _ if !text.is_empty() || !action.needs_text() => {
            ParsedInput::Send(action.commands(step, text, ""))
        }
        RemedyAction::Abort => ask(abandon_text(state, question::WIDTH), "WHY"),
        RemedyAction::ByHand => ask(by_hand_text(state, step, UNWRAPPED_WIDTH), "WHAT YOU DID"),
        RemedyAction::AnswerAgain(_) => ask(format!("{label}."), "ANSWER"),
        RemedyAction::EnterValue(value) => ask(format!("Find out {}.", value.describe()), "VALUE"),
        _ => ask(format!("{label}: the record needs your reason."), "WHY"),
    }
}

/// What confirms a step again, if a resume or work by hand has made that necessary.
fn phrase_to_repeat(state: &State, id: &StepId) -> Option<String> {
    let (step, model) = (state.step(id)?, state.runbook_step(id)?);
    (step.needs_phrase_again() || step.is_unconfirmed(model)).then(|| match &model.confirm {
        Confirm::Phrase(phrase) => RenderContext::local(state).display(phrase),
        Confirm::None | Confirm::Key => "yes".to_owned(),
    })
}
