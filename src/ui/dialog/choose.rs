//! Lets the engineer choose from a list.

use super::{DialogContent, DialogHeight, DialogOptions, PassCheck, ReasonFor, ask_reason};
use crate::{
    content::{
        evidence_files::{self, SavedFile},
        messages,
        model::{self, PageItem},
        pending_decision, pick_list,
    },
    drawing::{compose::non_empty, doc::Doc, theme::TextRole},
    flows::{correction, table_viewer},
    keys::{handlers::Situation, keymap::KeyContext, secret, step_keys},
    pane::Tab,
    ui_state::UiState,
    view::Scene,
};
use runbook::{
    model::{Danger, HostName, InputId, InputKind, RowOrder, StepId},
    plan,
};
use session::{AttemptId, Command, RemedyAction, State, UndoEntry, UndoStatus};
use text::compose::{JoinExt, only_if, prefixed};

/// Shorter dialogs do not show details of the selected entry.
const DETAILS_HEIGHT_MIN: u16 = 12;
/// Most lines of these details.
pub const DETAILS_MAX: u16 = 8;

#[derive(Clone)]
pub struct Choose {
    choices: Choices,
    pub selected: Option<usize>,
}

/// What the entries of the list are.
#[derive(Clone, PartialEq)]
pub enum Choices {
    /// The failed checks of a step.
    FailedChecks(StepId),
    /// The changes by this session.
    Changes,
    /// Answers for an action with an unknown result.
    UnknownResult(AttemptId),
    /// Hosts on which a step has failed, to run it again there.
    Retry(StepId),
    /// The answers to a question.
    Answer(InputId),
    /// The questions of an earlier step, to correct an answer.
    Correct(StepId),
    /// The answers to a question of an earlier step.
    NewAnswer(StepId, InputId),
    SavedFiles,
}

impl Choices {
    /// Opens the list, at its first entry if none is selected.
    pub fn open(self, ui: &mut UiState, selected: Option<usize>) {
        ui.open_dialog(Choose {
            choices: self,
            selected: selected.or(Some(0)),
        });
    }

    /// Opens the list so that Enter alone chooses nothing.
    pub fn open_unselected(self, ui: &mut UiState) {
        ui.open_dialog(Choose {
            choices: self,
            selected: None,
        });
    }

    /// The entries of the list: the line of each, and what Enter does with it.
    fn entries(&self, situation: Situation<'_>) -> Vec<(String, EntryAction)> {
        let state = situation.state;
        match self {
            Self::FailedChecks(step) => step_keys::failed_checks(situation, step)
                .into_iter()
                .map(|check| {
                    (
                        check.line,
                        EntryAction::PassCheck(
                            step.clone(),
                            RemedyAction::Override(check.host, check.gate),
                        ),
                    )
                })
                .chain(ways_past_unknowns(state, step))
                .collect(),
            Self::Changes => state
                .undo
                .iter()
                .rev()
                .map(|entry| {
                    let effect = if entry.status.is_open() {
                        EntryAction::AskReason(ReasonFor::UndoByHand(entry.id))
                    } else {
                        EntryAction::Refuse("nothing is left to do about this change".to_owned())
                    };
                    (describe_change(state, entry), effect)
                })
                .collect(),
            &Self::UnknownResult(attempt) => vec![
                (
                    "check again".to_owned(),
                    EntryAction::Send(Command::CheckAgain { attempt }),
                ),
                (
                    "it has happened, and I say how I know".to_owned(),
                    EntryAction::AskReason(ReasonFor::ResolveDoubt(attempt, true)),
                ),
                (
                    "it has not happened, and I say how I know".to_owned(),
                    EntryAction::AskReason(ReasonFor::ResolveDoubt(attempt, false)),
                ),
            ],
            Self::Retry(step) => hosts_to_retry(state, step),
            Self::Answer(id) | Self::NewAnswer(_, id) => {
                let Some(input) = model::input(state, id) else {
                    return Vec::new();
                };
                pending_decision::offers(state, input)
                    .into_iter()
                    .map(|offer| {
                        let effect = match self {
                            Self::NewAnswer(step, _) => {
                                EntryAction::Correct(step.clone(), id.clone(), offer.value)
                            }
                            _ => EntryAction::Send(Command::Answer {
                                input: id.clone(),
                                given: pending_decision::given_for_offer(input, offer.value),
                            }),
                        };
                        (offer.label + &prefixed(": ", offer.meaning), effect)
                    })
                    .collect()
            }
            Self::Correct(step) => state
                .runbook_step(step)
                .into_iter()
                .flat_map(|model| correction::correctable_questions(state, model))
                .map(|(input, current_answer)| {
                    (
                        format!("{}  {current_answer}", input.title),
                        EntryAction::Open(Self::NewAnswer(step.clone(), input.id.clone())),
                    )
                })
                .collect(),
            Self::SavedFiles => evidence_files::all(state)
                .into_iter()
                .map(|file| {
                    let remark = only_if(!file.is_table(), "  (not a table)");
                    (
                        format!("{}{remark}: {}", file.name, file.path),
                        EntryAction::OpenFile(file),
                    )
                })
                .collect(),
        }
    }

    /// The entries that the list offers, and their members to show as columns.
    fn table<'a>(&self, state: &'a State) -> Option<(Vec<serde_json::Value>, &'a [String])> {
        let Self::Answer(id) = self else { return None };
        let input = model::input(state, id)?;
        let InputKind::Pick { show, .. } = &input.kind else {
            return None;
        };
        Some((pick_list::entries(state, input), show))
    }
}

/// What Enter does with an entry.
enum EntryAction {
    Send(Command),
    AskReason(ReasonFor),
    PassCheck(StepId, RemedyAction),
    Refuse(String),
    Open(Choices),
    OpenFile(SavedFile),
    Retry(StepId, Vec<HostName>),
    /// Gives a new answer to a question of an earlier step.
    Correct(StepId, InputId, String),
}

/// The changes of the session as text, one per line, with their status.
pub fn undo_text(state: &State) -> String {
    let others = Some(messages::unlisted_changes(state)).filter(|others| !others.is_empty());
    let listed = state
        .undo
        .iter()
        .rev()
        .map(|entry| describe_change(state, entry));
    non_empty(&others.into_iter().chain(listed).joined("\n"))
        .unwrap_or(messages::NOTHING_CHANGED)
        .to_owned()
}

fn describe_change(state: &State, entry: &UndoEntry) -> String {
    let (host, step) = (&entry.host, model::step_number(state, &entry.step));
    let undo = plan::describe(&entry.kind);
    let settled = (state.replacing_step(entry))
        .filter(|_| entry.status.is_open())
        .map(|by| UndoStatus::Settled { by: by.id.clone() });
    match settled.as_ref().unwrap_or(&entry.status) {
        UndoStatus::Open if state.was_tried_again(entry) => {
            format!("failed on {host} in step {step}, and was tried again")
        }
        UndoStatus::Open if entry.is_partial => {
            format!(
                "may be left on {host} by step {step}, which was not completed; to remove it: {undo}"
            )
        }
        UndoStatus::Open => format!("STILL CHANGED on {host} by step {step}; to undo it: {undo}"),
        UndoStatus::Undone { message: seen, .. } => {
            format!("undone on {host}, step {step}: {seen}")
        }
        UndoStatus::LeftAsFound { message: seen, .. } => {
            format!("NOT UNDONE on {host}, step {step}: {seen}")
        }
        UndoStatus::ByHand { reason } => {
            format!("undone or left by hand on {host}, step {step}: {reason}")
        }
        UndoStatus::Settled { by } => {
            let is_permanent = state
                .runbook_step(by)
                .is_some_and(|by| by.danger > Danger::Changes);
            let (by, step) = (
                numbered_title(state, by),
                numbered_title(state, &entry.step),
            );
            if is_permanent {
                format!("PERMANENT on {host} since {by}: the change by {step} cannot be undone")
            } else {
                format!("finished on {host} since {by}: the change by {step} need not be undone")
            }
        }
    }
}

/// The number and title of a step.
fn numbered_title(state: &State, id: &StepId) -> String {
    format!(
        "step {} \u{201c}{}\u{201d}",
        model::step_number(state, id),
        model::title(state, id)
    )
}

/// Entries that enter a missing value, or continue without a check that has no result.
fn ways_past_unknowns(state: &State, step: &StepId) -> Vec<(String, EntryAction)> {
    let (missing, entered): (Vec<_>, Vec<_>) = state
        .missing_values(step)
        .into_iter()
        .partition(|value| value.entered.is_none());
    let [missing, entered] = [missing, entered].map(|values| {
        values.into_iter().map(|value| {
            let so_far = prefixed("; so far: ", value.entered.as_ref());
            let line = format!("enter {}{so_far}", value.describe());
            (
                line,
                EntryAction::AskReason(ReasonFor::EnterValue(step.clone(), value)),
            )
        })
    });
    let mut checks: Vec<(String, Vec<HostName>)> = Vec::new();
    for row in model::rows(state, step) {
        let Some(check) = row.unknown_check().map(|(check, _)| check.describe()) else {
            continue;
        };
        match checks.iter_mut().find(|(known, _)| *known == check) {
            Some((_, hosts)) => hosts.push(row.host.clone()),
            None => checks.push((check, vec![row.host.clone()])),
        }
    }
    let checks = checks.into_iter().filter_map(|(check, hosts)| {
        let line = format!(
            "{}: continue without {check}, whose result is unknown",
            model::host_list(&hosts)
        );
        Some((
            line,
            EntryAction::PassCheck(step.clone(), RemedyAction::Waive(hosts.first()?.clone())),
        ))
    });
    missing.chain(checks).chain(entered).collect()
}

fn hosts_to_retry(state: &State, step: &StepId) -> Vec<(String, EntryAction)> {
    let hosts = step_keys::stopped_hosts(state, step);
    let mut entries = Vec::new();
    // Steps that run on one host after the other cannot run again on all at once.
    if hosts.len() > 1
        && state
            .runbook_step(step)
            .is_some_and(|model| model.order != RowOrder::OneAtATime)
    {
        let line = format!("all {} hosts: {}", hosts.len(), model::host_list(&hosts));
        entries.push((line, EntryAction::Retry(step.clone(), hosts.clone())));
    }
    for host in &hosts {
        entries.push((
            format!("only {host}"),
            EntryAction::Retry(step.clone(), vec![host.clone()]),
        ));
    }
    for host in hosts {
        if state.force_stop_action(step, &host).is_some() {
            let line = format!(
                "{host}: end the process with SIGKILL, because it ignores its stop command"
            );
            entries.push((
                line,
                EntryAction::AskReason(ReasonFor::Kill(step.clone(), host)),
            ));
        }
    }
    entries
}

impl Choose {
    /// Writes what comes above the list, and returns the title.
    fn show_question(&self, state: &State, doc: &mut Doc) -> String {
        let title = match &self.choices {
            Choices::FailedChecks(step) if step_keys::has_unknowns(state, step) => {
                "How do you want to continue?"
            }
            Choices::FailedChecks(_) => "Which check should count as passed?",
            Choices::Changes => {
                for line in messages::unlisted_changes(state).lines() {
                    doc.text(TextRole::Warn, line);
                }
                "Changes by this session, newest first"
            }
            Choices::UnknownResult(attempt) => {
                if let Some(record) = state.attempts.get(attempt) {
                    let action = format!("{}: {}", record.host, plan::describe(&record.kind));
                    let doubt = record.doubt.as_deref().unwrap_or("it is still running");
                    doc.text(TextRole::Plain, &action);
                    doc.text(TextRole::Warn, doubt);
                    doc.gap();
                }
                "Has it happened?"
            }
            Choices::Retry(_) => "Run it again on which host? Unknown results are checked first",
            Choices::Correct(_) => "Which finding is wrong? Your answer leads to a new diagnosis",
            Choices::SavedFiles => "Saved files; Enter opens a table",
            Choices::Answer(id) | Choices::NewAnswer(_, id) => {
                let Some(input) = model::input(state, id) else {
                    return String::new();
                };
                if let Some(help) = &input.help {
                    doc.text(
                        TextRole::Dim,
                        &session::RenderContext::local(state).display(help),
                    );
                    doc.gap();
                }
                &input.title
            }
        };
        title.to_owned()
    }
}

impl DialogContent for Choose {
    fn tab(&self) -> Option<Tab> {
        (self.choices == Choices::Changes).then_some(Tab::Commands)
    }

    fn options(&self) -> DialogOptions {
        DialogOptions {
            context: KeyContext::Choose,
            height: if let Choices::Answer(_) = self.choices {
                DialogHeight::WithDetails
            } else {
                DialogHeight::Text
            },
            submit_label: if self.choices == Choices::Changes {
                "mark an open change as undone"
            } else {
                "choose"
            },
            ..DialogOptions::READ_ONLY
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        *doc = Doc::with_selection(doc.theme, doc.width, self.selected.map(PageItem::ListEntry));
        let title = self.show_question(scene.state(), doc);
        let list = self.choices.entries(scene.situation);
        if let Some((entries, show)) = self.choices.table(scene.state()) {
            let layout = pick_list::lay_out(doc.theme, &entries, show, doc.remaining_width(2));
            doc.fact(&layout.heading, "");
            for (index, (line, is_usable)) in layout.lines.iter().enumerate() {
                let role = pick_list::role(*is_usable);
                doc.item(PageItem::ListEntry(index), role, line, role, "");
            }
        } else {
            for (index, (line, _)) in list.iter().enumerate() {
                doc.item(
                    PageItem::ListEntry(index),
                    TextRole::Plain,
                    "",
                    TextRole::Plain,
                    line,
                );
            }
        }
        if list.is_empty() {
            doc.text(
                TextRole::Warn,
                match self.choices {
                    Choices::Changes => "no other change has to be undone",
                    _ => "the list of answers is not known yet",
                },
            );
        }
        title
    }

    fn show_details(&self, scene: Scene<'_>, doc: &mut Doc, height: u16) {
        let Some((entries, show)) = self.choices.table(scene.state()) else {
            return;
        };
        let Some(entry) = self.selected.and_then(|selected| entries.get(selected)) else {
            return;
        };
        let short = pick_list::lay_out(doc.theme, &entries, show, doc.remaining_width(2)).shortened;
        let mut details = Doc::new(doc.theme, doc.width);
        for (text, role) in pick_list::details(entry, show, &short) {
            details.text(role, &text);
        }
        if height >= DETAILS_HEIGHT_MIN && !details.is_empty() {
            doc.text(TextRole::Dim, "more about the selected one:");
            doc.append(details, DETAILS_MAX.min(height / 3).into());
        }
    }

    fn list_selection(&mut self, situation: Situation<'_>) -> Option<(&mut usize, usize)> {
        Some((
            self.selected.get_or_insert(0),
            self.choices.entries(situation).len(),
        ))
    }

    fn is_unselected(&self) -> bool {
        self.selected.is_none()
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        let Some(selected) = self.selected else {
            return ui.refuse("nothing is selected: choose an entry with the arrows");
        };
        let Some((_, effect)) = self.choices.entries(situation).into_iter().nth(selected) else {
            return;
        };
        match effect {
            EntryAction::Send(command) => ui.send_and_wait(command),
            EntryAction::AskReason(reason) => ask_reason(situation, ui, reason),
            EntryAction::PassCheck(step, action) => PassCheck::open(situation, ui, step, action),
            EntryAction::Refuse(why) => ui.refuse(&why),
            EntryAction::Open(choices) => choices.open(ui, None),
            EntryAction::OpenFile(file) if file.is_table() => table_viewer::open(ui, file, None),
            EntryAction::OpenFile(file) => {
                ui.refuse(&format!("not a table; the file is {}", file.path));
            }
            EntryAction::Retry(step, hosts) => secret::retry(situation, ui, &step, hosts),
            EntryAction::Correct(step, input, value) => {
                correction::apply(situation.state, ui, &step, &input, &value);
            }
        }
    }
}
