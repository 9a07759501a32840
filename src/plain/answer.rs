//! Interprets a typed line: an answer to the question, or a command that starts with a colon.

use super::question::{self, Question, Takes};
use runbook::model::{HostName, InputId, InputKind, Step, StepId};
use session::{
    Command, Given, RowStatus, State, StepState, asked_before, begin, kept_answer, no_way_back,
    row_gates,
};
use text::phrase;
use text::units::{Stamp, yes_no};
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

/// A width at which no line is broken.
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
    /// The same for a help page that the engineer asked for.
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
            Some(command @ ("help" | "leave")) => said(state, command, now),
            _ => entered(input, *is_known, line),
        };
    }
    let line = phrase::typed(line);
    let line = line.trim();
    if let Some(command) = line.strip_prefix(':') {
        return said(state, command, now);
    }
    let Some(question) = question else {
        return Meant::Say(
            "there is no question now: Firstlight is working (:help lists all commands)".to_owned(),
        );
    };
    let free = matches!(question.takes, Takes::Phrase | Takes::Text(..));
    if !free && matches!(line, "?" | "help") {
        return Meant::Help(Activity::Keys, HELP.to_owned());
    }
    // Texts name the keys of the wizard.
    if !free && matches!(line, "b" | "h" | "A" | "u") {
        return said(state, line, now);
    }
    let agrees = line.is_empty() || yes_no::read(line) == Some(true);
    let run = |typed: Option<String>| match &question.step {
        Some(step) => ask(Command::Run {
            step: step.clone(),
            typed,
            shown: question_text(state, step, RECORD_WIDTH),
            seen_seq: state.seq,
        }),
        None => Meant::Ask(Vec::new()),
    };
    match &question.takes {
        Takes::Begin if agrees => Meant::Ask(begin(state)),
        Takes::Tick(item) if agrees && !line.is_empty() => match &question.step {
            Some(step) => ask(Command::Tick {
                step: step.clone(),
                item: item.clone(),
                on: true,
            }),
            None => Meant::No,
        },
        Takes::Key if agrees => run(None),
        Takes::Begin | Takes::Tick(_) | Takes::Key | Takes::Secret(..) => Meant::No,
        Takes::Phrase => run(Some(line.to_owned())),
        Takes::Text(input, default) => match (line, default) {
            ("", None) => Meant::Say("an answer is needed".to_owned()),
            ("", Some(default)) => give(input, Given::Text(default.clone())),
            _ => give(input, Given::Text(line.to_owned())),
        },
        Takes::Offer(input, values, default, is_pick) => {
            let number = line
                .parse::<usize>()
                .ok()
                .and_then(|number| number.checked_sub(1));
            // The number after the last answer corrects a finding.
            let correct = question
                .step
                .as_ref()
                .filter(|_| number == Some(values.len()));
            if let Some(text) = correct.and_then(|step| question::correct(state, step)) {
                return Meant::Say(text);
            }
            let at = if line.is_empty() { *default } else { number };
            let value = at
                .and_then(|at| values.get(at))
                .cloned()
                .unwrap_or_else(|| line.to_owned());
            match value.is_empty() {
                true => Meant::Say(format!("type a number from 1 to {}", values.len())),
                false if *is_pick => give(input, Given::Pick(value)),
                false => give(input, Given::Text(value)),
            }
        }
        Takes::WayOn => Meant::Say(HELP.to_owned()),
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

fn give(input: &InputId, given: Given) -> Meant {
    ask(Command::Answer {
        input: input.clone(),
        given,
    })
}

fn said(state: &State, command: &str, now: Stamp) -> Meant {
    let (word, rest) = command
        .split_once(char::is_whitespace)
        .unwrap_or((command, ""));
    let reason = rest.trim().to_owned();
    let current = state
        .current()
        .and_then(|step| Some((step, state.model(&step.id)?)));
    match (word, current) {
        ("help" | "?", _) => Meant::Help(Activity::Keys, HELP.to_owned()),
        ("leave" | "q" | "quit", _) => Meant::Leave,
        ("u" | "undo" | "changes", _) => Meant::Say(undo_text(state)),
        ("B" | "brief", _) => Meant::Say(question::brief(state, now).trim_end().to_owned()),
        ("t" | "table", _) => Meant::Help(Activity::Table, lists_text(state)),
        ("l" | "list", _) => Meant::Say(
            question::all_answers(state)
                .unwrap_or_else(|| "this question takes any text".to_owned()),
        ),
        ("n" | "note", _) => ask(Command::Note { text: reason }),
        ("p" | "pause" | "hold", _) => ask(Command::Hold),
        ("go", _) => ask(Command::Release),
        ("abort" | "abandon" | "A", _) if reason.is_empty() => Meant::Prompt(format!(
            "{}\nType: :abort WHY",
            abandon_text(state, question::WIDTH)
        )),
        ("abort" | "abandon" | "A", _) => ask(Command::Abandon { reason }),
        ("answer", _) if is_secret(state, &reason) => {
            match reason.split_once(char::is_whitespace) {
                None => Meant::Enter(vec![InputId::from(reason.as_str())], Vec::new()),
                Some((id, _)) => Meant::Say(format!(
                    "! This is a secret, and what you typed is on the screen. Firstlight did not use it. `:answer {id}` alone asks for \
                 it and does not show it."
                )),
            }
        }
        ("answer", _) => match reason.split_once(char::is_whitespace) {
            Some((id, text)) => {
                let (id, text) = (InputId::from(id), text.trim());
                let kind = state.runbook().input(&id).map(|(_, input)| &input.kind);
                match (
                    answered_before(state, &id),
                    kind.and_then(|kind| kept_answer(kind, text).err()),
                ) {
                    // Check the new answer first, so that the session does not go back in vain.
                    (Some(_), Some(why)) => Meant::Say(why),
                    (Some(step), None) => {
                        Meant::Correct(step.id.clone(), corrections(state, step, &id, text))
                    }
                    (None, _) => give(&id, Given::Text(text.to_owned())),
                }
            }
            None => Meant::Say(
                "name the question and the answer, as in `:answer max_backup_age 4h`".to_owned(),
            ),
        },
        (_, Some((step, model))) => on_step(state, (step, model), word, reason, now),
        (_, None) => Meant::Say(format!(
            "there is no `:{word}` at this moment; :help lists all commands"
        )),
    }
}

/// True if the answer to change is a secret.
fn is_secret(state: &State, reason: &str) -> bool {
    let id = InputId::from(reason.split_whitespace().next().unwrap_or_default());
    state
        .runbook()
        .input(&id)
        .is_some_and(|(_, input)| input.kind == InputKind::Secret)
}

fn on_step(
    state: &State,
    (step, model): (&StepState, &Step),
    word: &str,
    reason: String,
    now: Stamp,
) -> Meant {
    let id = step.id.clone();
    let doubt = step.rows.iter().find_map(|row| match &row.status {
        RowStatus::InDoubt { attempt, .. } => Some(*attempt),
        _ => None,
    });
    match (word, doubt) {
        // Long commands are not broken, so that they can be copied.
        ("h", _) => Meant::Help(Activity::ByHand, by_hand_text(state, &id, WHOLE)),
        ("m" | "more" | "w", _) => {
            Meant::Help(Activity::Details, page_text(state, &id, question::WIDTH))
        }
        ("e" | "evidence", _) => Meant::Help(
            Activity::Evidence,
            evidence_text(state, &id, now, question::WIDTH),
        ),
        ("x" | "without", _) => match reason.split_once(char::is_whitespace) {
            Some((host, why)) if state.is_left_out(&HostName::from(host)).is_some() => {
                ask(Command::TakeIn {
                    host: HostName::from(host),
                    reason: why.trim().to_owned(),
                })
            }
            Some((host, why)) => ask(Command::LeaveOut {
                host: HostName::from(host),
                reason: why.trim().to_owned(),
            }),
            None => Meant::Say(
                "name the dead host and the reason, as in `:x s3 its power is gone`".to_owned(),
            ),
        },
        ("kill", _) => match reason.split_once(char::is_whitespace) {
            Some((host, why)) => ask(Command::Kill {
                step: id,
                host: HostName::from(host),
                reason: why.trim().to_owned(),
            }),
            None => Meant::Say(
                "name the host and the reason, as in `:kill s2 it deadlocked`".to_owned(),
            ),
        },
        ("skip", _) => ask(Command::Skip { step: id, reason }),
        ("hand", _) if state.model(&id).is_some_and(Step::only_asks) => {
            Meant::Say("there is nothing to do by hand: answer the question".to_owned())
        }
        ("hand", _) => ask(Command::ByHand {
            step: id,
            host: None,
            reason,
        }),
        ("happened", Some(attempt)) => ask(Command::Settle {
            attempt,
            happened: true,
            reason,
        }),
        ("not", Some(attempt)) => ask(Command::Settle {
            attempt,
            happened: false,
            reason,
        }),
        ("r" | "retry", _) => {
            let rows = step.rows.iter().filter(|row| {
                let is_over = matches!(
                    row.status,
                    RowStatus::Done { .. } | RowStatus::Running { .. }
                );
                !is_over && (reason.is_empty() || row.host.as_str() == reason)
            });
            let again = rows
                .map(|row| Command::Retry {
                    step: id.clone(),
                    host: row.host.clone(),
                })
                .collect::<Vec<_>>();
            let used: Vec<InputId> = state
                .used_secrets(model)
                .map(|input| input.id.clone())
                .collect();
            if again.is_empty() || used.is_empty() {
                Meant::Ask(again)
            } else {
                Meant::Enter(used, again)
            }
        }
        ("o" | "override", _) => {
            let shut = step.rows.iter().find_map(|row| {
                let gate = row_gates(model, row, now)
                    .iter()
                    .position(|gate| !gate.open)?;
                Some((row.host.clone(), gate))
            });
            match shut {
                Some((host, gate)) => ask(Command::Override {
                    step: id,
                    host,
                    gate,
                    reason,
                }),
                None => Meant::Say("this step has no failed check".to_owned()),
            }
        }
        ("back" | "b", _) => match asked_before(state, &id) {
            Some(step) => match no_way_back(state, &step) {
                None if reason.is_empty() => ask(Command::GoBack {
                    step,
                    reason: "no reason given".to_owned(),
                }),
                None => ask(Command::GoBack { step, reason }),
                Some(why) => Meant::Say(format!("cannot go back: {why}")),
            },
            None => Meant::Say("no earlier step asked anything".to_owned()),
        },
        _ => Meant::Say(format!(
            "there is no `:{word}` at this moment; :help lists all commands"
        )),
    }
}
