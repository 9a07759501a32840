//! Asks for a reason or a note.

use super::{Content, Foot, Form, is_accepted};
use crate::{
    doc::Doc, editor::Editor, handlers::Situation, model, step_keys, theme::Role,
    ui_state::UiState, view::Scene,
};
use runbook::{
    model::{HostName, StepId},
    plan,
};
use session::{AttemptId, Command, UndoId};

/// What the engineer types the text for.
#[derive(Debug, Clone, PartialEq)]
pub enum Reason {
    Note,
    /// Why a step is skipped.
    Skip(StepId),
    /// Why the session goes back to a step.
    GoBack(StepId),
    /// How a step was done by hand, on one host or on all.
    ByHand(StepId, Option<HostName>),
    /// Why a failed check counts as passed.
    Override(StepId, HostName, usize),
    /// How the engineer knows whether an action has happened.
    ResolveDoubt(AttemptId, bool),
    /// How a change was undone, or why it stays.
    UndoByHand(UndoId),
    /// Why a host is excluded.
    ExcludeHost(HostName),
    /// Why a service is ended with SIGKILL.
    Kill(StepId, HostName),
    /// Why a host is included again.
    IncludeHost(HostName),
    /// How an excluded host was repaired.
    MarkRepaired(HostName),
}

impl Reason {
    /// The command for the typed text.
    fn command(self, reason: String) -> Command {
        match self {
            Self::Note => Command::Note { text: reason },
            Self::Skip(step) => Command::Skip { step, reason },
            Self::GoBack(step) => Command::GoBack { step, reason },
            Self::ByHand(step, host) => Command::ByHand { step, host, reason },
            Self::Override(step, host, gate) => Command::Override {
                step,
                host,
                gate,
                reason,
            },
            Self::ResolveDoubt(attempt, happened) => Command::ResolveDoubt {
                attempt,
                happened,
                reason,
            },
            Self::UndoByHand(entry) => Command::UndoByHand { entry, reason },
            Self::ExcludeHost(host) => Command::ExcludeHost { host, reason },
            Self::Kill(step, host) => Command::Kill { step, host, reason },
            Self::IncludeHost(host) => Command::IncludeHost { host, reason },
            Self::MarkRepaired(host) => Command::MarkRepaired { host, how: reason },
        }
    }

    /// The title of the dialog, and its question.
    fn title_and_question(&self) -> (&'static str, &'static str) {
        match self {
            Self::Note => (
                "Note",
                "It is saved in the session record, with the time and the current step.",
            ),
            Self::Skip(_) => (
                "Skip this step",
                "Why can it be skipped? The reason is saved in the record and the report.",
            ),
            Self::GoBack(_) => (
                "Go back",
                "Why? This step and all later ones run again. Their answers and results no longer count. They stay in the session record.",
            ),
            Self::ByHand(..) => (
                "Done by hand",
                "What did you do, and how do you know that it worked? Firstlight still runs the checks.",
            ),
            Self::Override(..) => (
                "Override a check",
                "Why should it count as passed? The record and the report will mark it as overridden.",
            ),
            Self::ResolveDoubt(_, true) => (
                "It has happened",
                "How do you know that the action has happened?",
            ),
            Self::ResolveDoubt(_, false) => (
                "It has not happened",
                "How do you know that the action has not happened?",
            ),
            Self::UndoByHand(_) => (
                "Undone by hand",
                "How did you undo it, or why should it stay? Firstlight then takes it off the list and does not undo it.",
            ),
            Self::ExcludeHost(_) => (
                "Exclude this host",
                "Why is it dead? Make sure that it is really down. If it is only unreachable from here, its service still takes part. The last page says what to do when it returns.",
            ),
            Self::Kill(..) => (
                "End it with SIGKILL",
                "Why? It ignores its stop command. SIGKILL ends it at once: a file that it is writing may be incomplete. Firstlight checks the process again right before.",
            ),
            Self::IncludeHost(_) => (
                "Include this host again",
                "How do you know that it is healthy again?",
            ),
            Self::MarkRepaired(_) => (
                "This host is repaired",
                "What was done there? This removes the host from the to-do list.",
            ),
        }
    }
}

#[derive(Clone)]
pub struct TypeReason {
    about: Reason,
    editor: Editor,
}

/// Opens the dialog for a reason, unless the session would refuse the command anyway.
pub fn ask_reason(situation: Situation<'_>, ui: &mut UiState, reason: Reason) {
    let command = reason.clone().command("any reason".to_owned());
    if is_accepted(situation, ui, &command) {
        ui.open(TypeReason {
            about: reason,
            editor: Editor::default(),
        });
    }
}

impl Content for TypeReason {
    fn form(&self) -> Form {
        Form {
            delays_steps: self.about != Reason::Note,
            takes_fast_typing: true,
            ..Form::typing("save")
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        let (title, question) = self.about.title_and_question();
        match &self.about {
            Reason::Override(step, host, gate) => {
                for check in step_keys::failed_checks(scene.situation, step) {
                    if check.host == *host && check.gate == *gate {
                        doc.labelled("check  ", Role::Warn, &check.line);
                    }
                }
            }
            Reason::ResolveDoubt(attempt, _) => {
                if let Some(record) = state.attempts.get(attempt) {
                    let action = format!("{}: {}", record.host, plan::describe(&record.kind));
                    doc.labelled("action ", Role::Warn, &action);
                }
            }
            Reason::UndoByHand(entry) => {
                if let Some(record) = state.undo.iter().find(|record| &record.id == entry) {
                    let change = format!("{}: {}", record.host, plan::describe(&record.kind));
                    doc.labelled("change ", Role::Warn, &change);
                }
            }
            Reason::ByHand(_, None) => {
                doc.labelled("hosts  ", Role::Strong, "all on which it is not done yet");
            }
            Reason::GoBack(step) => {
                doc.labelled("step   ", Role::Strong, model::title(state, step));
            }
            Reason::ByHand(_, Some(host))
            | Reason::ExcludeHost(host)
            | Reason::IncludeHost(host)
            | Reason::Kill(_, host) => doc.labelled("host   ", Role::Strong, host.as_str()),
            Reason::MarkRepaired(host) => {
                doc.labelled("host   ", Role::Strong, host.as_str());
                for follow_up in state
                    .open_ends()
                    .iter()
                    .filter(|follow_up| &follow_up.host == host)
                {
                    for todo in &follow_up.todo {
                        doc.fact("  - ", todo);
                    }
                }
            }
            Reason::Note | Reason::Skip(_) => {}
        }
        doc.text(Role::Plain, question);
        title.to_owned()
    }

    fn show_fields(&self, _: Scene<'_>, footer: &mut Foot) {
        footer.field("> ", &self.editor, true);
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        Some(&mut self.editor)
    }

    fn submit(&self, _: Situation<'_>, ui: &mut UiState) {
        if matches!(self.about, Reason::GoBack(_)) {
            ui.viewing = None;
        }
        ui.ask_and_wait(self.about.clone().command(self.editor.text()));
    }
}
