//! Asks for a reason or a note.

use super::{DialogContent, DialogFooter, DialogOptions, check_command};
use crate::{
    content::model,
    drawing::{doc::Doc, theme::TextRole},
    keys::{editor::Editor, handlers::Situation},
    ui_state::UiState,
    view::Scene,
};
use runbook::{
    model::{HostName, StepId},
    plan,
};
use session::{AttemptId, Command, MissingValue, UndoId};

/// What the engineer types the text for.
#[derive(Debug, Clone, PartialEq)]
pub enum ReasonFor {
    Note,
    /// Why a step is skipped.
    Skip(StepId),
    /// Why the session goes back to a step.
    GoBack(StepId),
    /// How a step was done by hand, on one host or on all.
    ByHand(StepId, Option<HostName>),
    /// A value that a step needs.
    EnterValue(StepId, MissingValue),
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

impl ReasonFor {
    /// The command for the typed text.
    fn into_command(self, reason: String) -> Command {
        match self {
            Self::Note => Command::Note { text: reason },
            Self::Skip(step) => Command::Skip { step, reason },
            Self::GoBack(step) => Command::GoBack { step, reason },
            Self::ByHand(step, host) => Command::ByHand { step, host, reason },
            Self::EnterValue(step, MissingValue { name, host, .. }) => Command::EnterValue {
                step,
                host,
                name,
                value: reason,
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
    fn title_and_question(&self, state: &session::State) -> (&'static str, &'static str) {
        match self {
            Self::ExcludeHost(host) if state.holds_up_undo(host) => (
                "Go on without this host",
                "Why? Firstlight then undoes the earlier steps on the other hosts, so make sure that this one cannot harm them. The last page says what stays there.",
            ),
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
            Self::EnterValue(..) => (
                "Enter a missing value",
                "Find it out by hand. Firstlight uses it without a check, and the report says that you entered it.",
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
    purpose: ReasonFor,
    editor: Editor,
}

/// Opens the dialog for a reason, unless the session would refuse the command anyway.
pub fn ask_reason(situation: Situation<'_>, ui: &mut UiState, reason: ReasonFor) {
    propose_reason(situation, ui, reason, "");
}

/// As [`ask_reason`], with a reason that the engineer can accept or edit.
pub fn propose_reason(situation: Situation<'_>, ui: &mut UiState, reason: ReasonFor, text: &str) {
    let command = reason.clone().into_command("any reason".to_owned());
    // No made-up value can be tried in advance.
    if matches!(reason, ReasonFor::EnterValue(..)) || check_command(situation, ui, &command) {
        ui.open_dialog(TypeReason {
            purpose: reason,
            editor: Editor::proposing(text),
        });
    }
}

impl DialogContent for TypeReason {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            delays_steps: self.purpose != ReasonFor::Note,
            allows_fast_typing: true,
            ..DialogOptions::typing("save")
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        let (title, mut question) = self.purpose.title_and_question(state);
        if let ReasonFor::ExcludeHost(host) = &self.purpose
            && state
                .current_step()
                .is_some_and(|step| state.can_leave_behind(&step.id, host))
        {
            question = "Why? Its service is stopped, and has to stay so. The last page says how to repair the host.";
        } else if let ReasonFor::ExcludeHost(host) = &self.purpose
            && state.cannot_start_on(host)
        {
            question = "Why? If its service runs, Firstlight asks you to stop it before the first change. The last page says how to repair the host.";
        }
        match &self.purpose {
            ReasonFor::EnterValue(_, value) => {
                doc.labelled("value  ", TextRole::Warn, &value.describe());
            }
            ReasonFor::ResolveDoubt(attempt, _) => {
                if let Some(record) = state.attempts.get(attempt) {
                    let action = format!("{}: {}", record.host, plan::describe(&record.kind));
                    doc.labelled("action ", TextRole::Warn, &action);
                }
            }
            ReasonFor::UndoByHand(entry) => {
                if let Some(record) = state.undo.iter().find(|record| &record.id == entry) {
                    let change = format!("{}: {}", record.host, plan::describe(&record.kind));
                    doc.labelled("change ", TextRole::Warn, &change);
                }
            }
            ReasonFor::ByHand(_, None) => {
                doc.labelled(
                    "hosts  ",
                    TextRole::Strong,
                    "all on which it is not done yet",
                );
            }
            ReasonFor::GoBack(step) => {
                doc.labelled("step   ", TextRole::Strong, model::title(state, step));
            }
            ReasonFor::ByHand(_, Some(host))
            | ReasonFor::ExcludeHost(host)
            | ReasonFor::IncludeHost(host)
            | ReasonFor::Kill(_, host) => doc.labelled("host   ", TextRole::Strong, host.as_str()),
            ReasonFor::MarkRepaired(host) => {
                doc.labelled("host   ", TextRole::Strong, host.as_str());
                for follow_up in state
                    .follow_ups()
                    .iter()
                    .filter(|follow_up| &follow_up.host == host)
                {
                    for todo in &follow_up.tasks {
                        doc.task("  - ", todo);
                    }
                }
            }
            ReasonFor::Note | ReasonFor::Skip(_) => {}
        }
        doc.text(TextRole::Plain, question);
        title.to_owned()
    }

    fn show_fields(&self, _: Scene<'_>, footer: &mut DialogFooter) {
        footer.field("> ", &self.editor, true);
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        Some(&mut self.editor)
    }

    fn submit(&self, _: Situation<'_>, ui: &mut UiState) {
        if matches!(self.purpose, ReasonFor::GoBack(_)) {
            ui.viewing = None;
        }
        ui.send_and_wait(self.purpose.clone().into_command(self.editor.text()));
    }
}
