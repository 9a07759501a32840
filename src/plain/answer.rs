//! Interprets a typed line: an answer to the question, or a command that starts with a colon.

use super::question::{self, Question, Takes};
use runbook::model::{HostName, InputId, InputKind, StepId};
use session::{
    Command, Given, RowStatus, State, asked_before, begin, kept_answer, no_way_back, row_gates,
};
use text::{
    phrase,
    units::{Stamp, yes_no},
};
use ui::{
    Activity, RECORD_WIDTH, abandon_text, answered_before, by_hand_text, corrections,
    evidence_text, lists_text, page_text, question_text, undo_text,
};

const HELP: &str = "\
:more            the whole step: why, what to expect, every command
:h               how to do it by hand, with the commands for each host
:e               the evidence;  :t  the saved tables
:list            every answer to the question
:B               a short status, for the incident channel
:hand WHY        you did it by hand; Firstlight still runs the checks
:retry [HOST]    run again what failed
:kill HOST WHY   end with SIGKILL a service that ignores its stop command
:override WHY    count the first failed check as passed
:happened WHY    an action with an unknown result has happened;  :not WHY  it has not
:x HOST WHY      exclude a dead host; the same command includes it again
:skip WHY        skip the step, if the runbook allows it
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
const WHOLE: u16 = 8_000;

/// The meaning of a line.
pub enum Meant {
    /// Send these commands, in order.
    Ask(Vec<Command>),
    /// Send these commands, which go back to an earlier step. That step then runs again automatically.
    Correct(StepId, Vec<Command>),
    /// Store a secret. `None` keeps the one that was entered before.
    Keep(InputId, Option<String>),
    /// Ask for these secrets, then send these commands.
    Enter(Vec<InputId>, Vec<Command>),
    /// Print this, then repeat the question.
    Say(String),
    /// Print this help page, then repeat the question.
    Help(Activity, String),
    /// Print this. It ends with the text to type.
    Prompt(String),
    /// The engineer does not confirm; the question stays open.
    No,
    Leave,
}

/// Interprets a line.
pub fn answer(state: &State, question: Option<&Question>, line: &str, now: Stamp) -> Meant {
    if let Some(Takes::Secret(input, is_known)) = question.map(|question| &question.takes) {
        // No secret looks like these words. Someone may have missed that an empty line is needed first.
        return match line.strip_prefix(':') {
            Some(command @ ("help" | "leave")) => command_line(state, command, now),
            _ => entered(input, *is_known, line),
        };
    }
    let line = phrase::typed(line);
    let line = line.trim();
    if let Some(command) = line.strip_prefix(':') {
        return command_line(state, command, now);
    }
    let Some(question) = question else {
        return say("there is no question now: Firstlight is working (:help lists all commands)");
    };
    let is_free_text = matches!(question.takes, Takes::Phrase | Takes::Text(..));
    if !is_free_text && matches!(line, "?" | "help") {
        return Meant::Help(Activity::Keys, HELP.to_owned());
    }
    // Texts name the keys of the wizard.
    if !is_free_text && matches!(line, "b" | "h" | "A" | "u") {
        return command_line(state, line, now);
    }
    let agrees = line.is_empty() || yes_no::read(line) == Some(true);
    // Without a step, the question is whether to begin.
    let Some(step) = question.step.clone() else {
        return if agrees {
            Meant::Ask(begin(state))
        } else {
            Meant::No
        };
    };
    match &question.takes {
        Takes::Tick(item) if agrees && !line.is_empty() => ask(Command::Tick {
            step,
            item: item.clone(),
            on: true,
        }),
        Takes::Key if agrees => run(state, step, None),
        Takes::Begin | Takes::Tick(_) | Takes::Key | Takes::Secret(..) => Meant::No,
        Takes::Phrase => run(state, step, Some(line.to_owned())),
        Takes::Text(input, default) => match (line, default) {
            ("", None) => say("an answer is needed"),
            ("", Some(default)) => give(input, Given::Text(default.clone())),
            _ => give(input, Given::Text(line.to_owned())),
        },
        Takes::Offer {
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
                && let Some(text) = question::correct(state, &step)
            {
                return say(text);
            }
            let index = if line.is_empty() { *default } else { number };
            let value = index
                .and_then(|index| values.get(index))
                .cloned()
                .unwrap_or_else(|| line.to_owned());
            match value.is_empty() {
                true => say(format!("type a number from 1 to {}", values.len())),
                false if *is_pick => give(input, Given::Pick(value)),
                false => give(input, Given::Text(value)),
            }
        }
        Takes::Remedy => say(HELP),
    }
}

/// The whole line is the secret, even if it starts with a colon.
fn entered(input: &InputId, is_known: bool, line: &str) -> Meant {
    match line {
        "" if is_known => Meant::Keep(input.clone(), None),
        "" => Meant::Prompt(
            "Nothing was entered. Type a command, such as :leave or :help; it is shown.\nAn empty line asks for the secret again."
                .to_owned(),
        ),
        _ => Meant::Keep(input.clone(), Some(line.to_owned())),
    }
}

fn ask(command: Command) -> Meant {
    Meant::Ask(vec![command])
}

fn say(text: impl Into<String>) -> Meant {
    Meant::Say(text.into())
}

fn run(state: &State, step: StepId, typed: Option<String>) -> Meant {
    let shown = question_text(state, &step, RECORD_WIDTH);
    ask(Command::Run {
        step,
        typed,
        shown,
        seen_seq: state.seq,
    })
}

fn give(input: &InputId, given: Given) -> Meant {
    ask(Command::Answer {
        input: input.clone(),
        given,
    })
}

fn command_line(state: &State, command: &str, now: Stamp) -> Meant {
    let (word, rest) = command
        .split_once(char::is_whitespace)
        .unwrap_or((command, ""));
    let reason = rest.trim().to_owned();
    match word {
        "help" | "?" => Meant::Help(Activity::Keys, HELP.to_owned()),
        "leave" | "q" | "quit" => Meant::Leave,
        "u" | "undo" | "changes" => say(undo_text(state)),
        "B" | "brief" => say(question::brief(state, now).trim_end()),
        "t" | "table" => Meant::Help(Activity::Table, lists_text(state)),
        "l" | "list" => say(question::all_answers(state)
            .unwrap_or_else(|| "this question takes any text".to_owned())),
        "n" | "note" => ask(Command::Note { text: reason }),
        "p" | "pause" | "hold" => ask(Command::Pause),
        "go" => ask(Command::Continue),
        "abort" | "abandon" | "A" if reason.is_empty() => Meant::Prompt(format!(
            "{}\nType: :abort WHY",
            abandon_text(state, question::WIDTH)
        )),
        "abort" | "abandon" | "A" => ask(Command::Abandon { reason }),
        "answer" => change_answer(state, &reason),
        _ => on_step(state, word, reason, now).unwrap_or_else(|| {
            say(format!(
                "there is no `:{word}` at this moment; :help lists all commands"
            ))
        }),
    }
}

/// Interprets the words after `:answer`.
fn change_answer(state: &State, words: &str) -> Meant {
    let (id, text) = words.split_once(char::is_whitespace).unwrap_or((words, ""));
    let (id, text) = (InputId::from(id), text.trim());
    let kind = state.runbook().input(&id).map(|(_, input)| &input.kind);
    match (kind, text) {
        (Some(InputKind::Secret), "") => Meant::Enter(vec![id], Vec::new()),
        (Some(InputKind::Secret), _) => say(format!(
            "! This is a secret, and what you typed is on the screen. Firstlight did not use it. `:answer {id}` alone asks for \
             it and does not show it."
        )),
        (_, "") => say("name the question and the answer, as in `:answer max_backup_age 4h`"),
        _ => match (
            answered_before(state, &id),
            kind.and_then(|kind| kept_answer(kind, text).err()),
        ) {
            // Check the new answer first, so that the session does not go back in vain.
            (Some(_), Some(why)) => say(why),
            (Some(step), None) => {
                Meant::Correct(step.id.clone(), corrections(state, step, &id, text))
            }
            (None, _) => give(&id, Given::Text(text.to_owned())),
        },
    }
}

/// Splits the words after a command into a host and a reason.
fn host_and_reason(words: &str) -> Option<(HostName, String)> {
    let (host, reason) = words.split_once(char::is_whitespace)?;
    Some((host.into(), reason.trim().to_owned()))
}

/// Interprets a command for the current step. `None` if there is no such command now.
fn on_step(state: &State, word: &str, reason: String, now: Stamp) -> Option<Meant> {
    let step = state.current()?;
    let model = state.model(&step.id)?;
    let id = step.id.clone();
    Some(match word {
        // Long commands are not wrapped, so that they can be copied.
        "h" => Meant::Help(Activity::ByHand, by_hand_text(state, &id, WHOLE)),
        "m" | "more" | "w" => {
            Meant::Help(Activity::Details, page_text(state, &id, question::WIDTH))
        }
        "e" | "evidence" => Meant::Help(
            Activity::Evidence,
            evidence_text(state, &id, now, question::WIDTH),
        ),
        "x" | "without" => match host_and_reason(&reason) {
            Some((host, reason)) if state.is_left_out(&host).is_some() => {
                ask(Command::IncludeHost { host, reason })
            }
            Some((host, reason)) => ask(Command::ExcludeHost { host, reason }),
            None => say("name the dead host and the reason, as in `:x s3 its power is gone`"),
        },
        "kill" => match host_and_reason(&reason) {
            Some((host, reason)) => ask(Command::Kill {
                step: id,
                host,
                reason,
            }),
            None => say("name the host and the reason, as in `:kill s2 it deadlocked`"),
        },
        "skip" => ask(Command::Skip { step: id, reason }),
        "hand" if model.only_asks() => say("there is nothing to do by hand: answer the question"),
        "hand" => ask(Command::ByHand {
            step: id,
            host: None,
            reason,
        }),
        "happened" | "not" => {
            let attempt = step.rows.iter().find_map(|row| match row.status {
                RowStatus::InDoubt { attempt, .. } => Some(attempt),
                _ => None,
            })?;
            ask(Command::ResolveDoubt {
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
                Meant::Ask(retries)
            } else {
                Meant::Enter(secrets, retries)
            }
        }
        "o" | "override" => {
            let failing = step.rows.iter().find_map(|row| {
                let gate = row_gates(model, row, now)
                    .iter()
                    .position(|gate| !gate.open)?;
                Some((row.host.clone(), gate))
            });
            match failing {
                Some((host, gate)) => ask(Command::Override {
                    step: id,
                    host,
                    gate,
                    reason,
                }),
                None => say("this step has no failed check"),
            }
        }
        "back" | "b" => go_back(state, &id, reason),
        _ => return None,
    })
}

/// Goes back to the last step that asked something.
fn go_back(state: &State, current: &StepId, mut reason: String) -> Meant {
    let Some(step) = asked_before(state, current) else {
        return say("no earlier step asked anything");
    };
    if let Some(why) = no_way_back(state, &step) {
        return say(format!("cannot go back: {why}"));
    }
    if reason.is_empty() {
        reason = "no reason given".to_owned();
    }
    ask(Command::GoBack { step, reason })
}
