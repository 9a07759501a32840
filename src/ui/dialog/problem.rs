//! The page of a problem: its cause in one sentence, and numbered answers with their costs.
//!
//! It opens by itself, and closes when the problem is gone. The keys of the step's own page keep their meaning.

use crossterm::event::{KeyCode, KeyEventKind, KeyModifiers};

use super::{
    Abandon, DialogContent, DialogKind, DialogOptions, Manual, NewInventory, PassCheck, ReasonFor,
    propose_reason,
};
use crate::{
    content::{
        model::{self, PageItem},
        pending_decision::{pending_decision, shows_progress},
    },
    drawing::{doc::Doc, theme::TextRole},
    keys::{
        handlers::{self, KeyPress, Situation},
        keymap::KeyContext,
        secret, step_keys,
    },
    ui_state::UiState,
    view::{AnswerRow, Scene, write_answer_rows},
};
use session::{Problem, ProblemKind, RemedyAction};

/// The host's own message is cut only to keep the answers visible, and not below this. The step's page has all of it.
const DETAIL_LINES_MIN: usize = 3;

/// A longer reason to repeat a step has its findings only in the pane.
const REASON_MAX: usize = 100;

#[derive(Clone)]
pub struct ProblemPage {
    problem: Problem,
    selected: usize,
    /// False until a key selects an answer, if the usual one has not helped.
    has_selection: bool,
}

impl ProblemPage {
    fn new(problem: Problem) -> Self {
        let mut remedies = problem.remedies.iter();
        Self {
            has_selection: problem.advice.is_none(),
            selected: remedies
                .position(|remedy| remedy.is_recommended)
                .unwrap_or(0),
            problem,
        }
    }

    /// Opens, updates or closes the page, so that it shows the session's problem.
    pub fn follow(situation: Situation<'_>, ui: &mut UiState) {
        if ui.outdated_page().is_some() || crate::content::resume::is_checking(situation, ui) {
            return;
        }
        let problem = current_problem(situation).filter(|problem| {
            situation.is_writing()
                && !(problem.kind == ProblemKind::Outdated && is_explained(situation, ui))
        });
        if !situation.state.is_rechecking() && !situation.state.is_busy() {
            let kind = problem.as_ref().map(|problem| &problem.kind);
            ui.dialog.take_if(|dialog| {
                dialog
                    .answers_problem
                    .as_ref()
                    .is_some_and(|answered| Some(answered) != kind)
            });
        }
        let Some(problem) = problem else {
            // Checks of earlier steps hide a problem for a moment.
            ui.dismissed_problem
                .take_if(|_| !situation.state.is_rechecking());
            ui.dialog
                .take_if(|dialog| matches!(dialog.kind, DialogKind::ProblemPage(_)));
            return;
        };
        let is_followed = ui.viewing.is_none()
            && !ui.shows_details
            && ui.output.is_none()
            && ui.open_table().is_none();
        match ui.dialog.as_mut().map(|dialog| &mut dialog.kind) {
            Some(DialogKind::ProblemPage(page)) if page.has_same_answers(&problem) => {
                return page.problem = problem;
            }
            // With other answers it is a new page, so that no key confirms what nobody has read.
            Some(DialogKind::ProblemPage(_)) => {}
            // The problem explains why earlier results have changed.
            Some(DialogKind::Drift(_)) => {}
            // No phrase would be accepted now.
            Some(DialogKind::Run(_))
                if ui.dismissed_problem.as_ref() != Some(&problem.kind)
                    && situation
                        .state
                        .current_step()
                        .is_some_and(|step| step.status == session::StepStatus::Ready) => {}
            None if is_followed
                && !ui.is_leaving
                && ui.dismissed_problem.as_ref() != Some(&problem.kind) => {}
            _ => return,
        }
        ui.open_dialog(Self::new(problem));
    }

    /// Opens the page again after it was closed. Returns false if there is no problem.
    pub fn reopen(situation: Situation<'_>, ui: &mut UiState) -> bool {
        let problem = current_problem(situation).filter(|problem| {
            problem.kind != ProblemKind::Outdated && ui.viewing.is_none() && situation.is_writing()
        });
        ui.dismissed_problem.take_if(|_| problem.is_some());
        problem
            .map(|problem| {
                ui.open_dialog(Self::new(problem));
            })
            .is_some()
    }

    /// Handles a digit, and passes a letter on to the step's page. Returns false for the keys of a list.
    pub fn handle_key(situation: Situation<'_>, ui: &mut UiState, pressed: KeyPress) -> bool {
        let (Some(dialog), KeyCode::Char(key)) = (&mut ui.dialog, pressed.event.code) else {
            return false;
        };
        let DialogKind::ProblemPage(page) = &mut dialog.kind else {
            return false;
        };
        if matches!(key, 'j' | 'k')
            || pressed.event.modifiers.contains(KeyModifiers::CONTROL)
            || pressed.event.kind == KeyEventKind::Release
        {
            return false;
        }
        match key.to_digit(10).map(|number| number as usize) {
            Some(number) if (1..=page.problem.remedies.len()).contains(&number) => {
                (page.selected, page.has_selection) = (number - 1, true);
                dialog.revision += 1;
            }
            Some(number) => ui.show_message(&format!("there is no answer {number}")),
            None if key == 'm' => {
                page.clone().on_cancelled(ui);
                ui.dialog = None;
            }
            None => {
                if key == 'r' && page.problem.kind == ProblemKind::Outdated {
                    ui.dismissed_problem = Some(ProblemKind::Outdated);
                }
                ui.dialog = None;
                handlers::handle_key(situation, ui, pressed);
                Self::follow(situation, ui);
            }
        }
        true
    }

    fn has_same_answers(&self, other: &Problem) -> bool {
        let actions = |problem: &Problem| {
            problem
                .remedies
                .iter()
                .map(|remedy| remedy.action.clone())
                .collect::<Vec<_>>()
        };
        self.problem.kind == other.kind
            && self.problem.advice == other.advice
            && actions(&self.problem) == actions(other)
    }
}

/// The problem as text of this width, for line mode.
pub fn problem_text(problem: &Problem, width: u16) -> String {
    Doc::render_text(width, |doc| {
        doc.text(TextRole::Bad, &format!("! {}", problem.headline));
        write_problem(problem, doc, usize::MAX);
    })
}

fn write_problem(problem: &Problem, doc: &mut Doc, detail_lines: usize) {
    doc.truncated_text(&problem.detail, detail_lines);
    if let Some(advice) = &problem.advice {
        doc.text(TextRole::Warn, advice);
    }
    doc.gap();
    doc.text(TextRole::Dim, "What do you want to do?");
    let rows = problem
        .remedies
        .iter()
        .enumerate()
        .map(|(index, remedy)| AnswerRow {
            item: PageItem::ListEntry(index),
            label: remedy.label.clone(),
            meaning: remedy.cost.clone(),
            is_recommended: remedy.is_recommended,
        });
    write_answer_rows(doc, 1, &rows.collect::<Vec<_>>());
}

/// True if the page of an earlier step has announced that this one runs again. Its own decision is then enough.
fn is_explained(situation: Situation<'_>, ui: &UiState) -> bool {
    shows_progress(situation, ui)
        || pending_decision(situation, ui).is_some_and(|pending| {
            pending.step.reopened_before.is_some() && pending.model.decision.is_some()
        })
}

fn current_problem(Situation { state, now, .. }: Situation<'_>) -> Option<Problem> {
    let is_checked = |problem: &Problem| match problem.kind {
        ProblemKind::InDoubt(..) => !state.is_checking_doubt(),
        ProblemKind::Outdated => !state.is_rechecking(),
        _ => true,
    };
    state
        .problem(now)
        .or_else(|| state.rerun_problem(now))
        .filter(is_checked)
}

impl DialogContent for ProblemPage {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            context: KeyContext::Choose,
            submit_label: "choose",
            delays_steps: false,
            ..DialogOptions::FULL_SCREEN
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let news = crate::content::resume::news(scene.state());
        let mut problem = self.problem.clone();
        if let Some(gist) = problem.gist() {
            problem.detail = format!("{gist} (i shows the whole error)");
        }
        let reason = (scene.state().current_step()).and_then(|step| step.reopen_reason.as_deref());
        if let Some(reason) = reason
            .filter(|reason| reason.len() > REASON_MAX)
            .map(text::words::capitalized)
            && let Some((summary, _)) = reason.split_once(": ")
        {
            problem.detail = problem
                .detail
                .replace(&reason, &format!("{summary} (i shows how)."));
        }
        let page = |detail_lines| {
            let mut page = Doc::with_selection(
                doc.theme,
                doc.width,
                self.has_selection
                    .then_some(PageItem::ListEntry(self.selected)),
            );
            let role = if self.problem.is_expected {
                TextRole::Strong
            } else {
                TextRole::Bad
            };
            crate::view::resume::write_news(news.as_ref(), &mut page);
            page.text(role, &problem.headline);
            write_problem(&problem, &mut page, detail_lines);
            page
        };
        let room = doc
            .height
            .map_or(usize::MAX, |height| height.saturating_sub(page(0).len()));
        *doc = page(room.max(DETAIL_LINES_MIN));
        format!(
            "Problem: {}",
            model::title(scene.state(), &self.problem.step)
        )
    }

    fn list_selection(&mut self, _: Situation<'_>) -> Option<(&mut usize, usize)> {
        self.has_selection = true;
        Some((&mut self.selected, self.problem.remedies.len()))
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        if !self.has_selection {
            return ui.show_message("no answer is recommended here: choose one by its number");
        }
        let Some(action) = self
            .problem
            .remedies
            .get(self.selected)
            .map(|remedy| remedy.action.clone())
        else {
            return;
        };
        let step = self.problem.step.clone();
        let reason = match action {
            RemedyAction::Exclude(host) => ReasonFor::ExcludeHost(host),
            RemedyAction::Include(host) => ReasonFor::IncludeHost(host),
            RemedyAction::Rerun => {
                (ui.dialog, ui.dismissed_problem) = (None, Some(ProblemKind::Outdated));
                if pending_decision(situation, ui)
                    .is_none_or(|pending| pending.model.decision.is_none())
                {
                    step_keys::run_chosen(situation, ui);
                }
                return;
            }
            RemedyAction::Kill(host) => ReasonFor::Kill(step, host),
            RemedyAction::Resolve(attempt, happened) => ReasonFor::ResolveDoubt(attempt, happened),
            RemedyAction::EnterValue(value) => ReasonFor::EnterValue(step, value),
            RemedyAction::UndoneByHand(entry) => ReasonFor::UndoByHand(entry),
            RemedyAction::Skip => ReasonFor::Skip(step),
            RemedyAction::Wait => {
                return ui.show_message("waiting: this page closes when the problem is gone");
            }
            RemedyAction::Override(..) | RemedyAction::Waive(_) => {
                return PassCheck::open(situation, ui, step, action);
            }
            RemedyAction::CorrectInventory => return NewInventory::open(ui),
            RemedyAction::ByHand => return ui.open_dialog(Manual::new(step, None)),
            RemedyAction::Abort => return ui.open_dialog(Abandon::new(situation.state)),
            RemedyAction::Retry(hosts) => {
                let must_confirm =
                    model::step(situation.state, &step).is_some_and(|(step, model)| {
                        step.needs_phrase_again() || step.is_unconfirmed(model)
                    });
                return if must_confirm {
                    step_keys::run(situation, ui);
                } else {
                    secret::retry(situation, ui, &step, hosts);
                };
            }
            RemedyAction::AnswerAgain(input) => {
                return step_keys::open_answer(situation, ui, &input);
            }
            RemedyAction::ChooseAgain(ref target) => {
                action
                    .commands(&step, "", "")
                    .into_iter()
                    .for_each(|command| ui.send_and_wait(command));
                return ui.confirmations.cover_reading_from(situation.state, target);
            }
            RemedyAction::AskColleague(_) => return handlers::ask_colleague(situation.state, ui),
            RemedyAction::StopService(..) | RemedyAction::CheckAgain(_) => {
                return action
                    .commands(&step, "", "")
                    .into_iter()
                    .for_each(|command| ui.send_and_wait(command));
            }
        };
        // The problem is the reason for these answers. Others need the engineer's own words.
        let is_obvious = matches!(
            (&reason, &self.problem.kind),
            (
                ReasonFor::ExcludeHost(_),
                ProblemKind::SilentHost(_) | ProblemKind::InDoubt(..) | ProblemKind::Stopped(..)
            ) | (ReasonFor::Kill(..), _)
        );
        // The reason stays in the records after the host has come back.
        let proposed = match &self.problem.kind {
            _ if !is_obvious => String::new(),
            ProblemKind::SilentHost(host) => format!("{host} did not answer"),
            ProblemKind::InDoubt(host, attempt)
                if situation
                    .state
                    .attempts
                    .get(attempt)
                    .is_some_and(|open| open.is_host_silent) =>
            {
                format!(
                    "{host} stopped answering during “{}”",
                    model::title(situation.state, &self.problem.step)
                )
            }
            _ => self.problem.headline.clone(),
        };
        propose_reason(situation, ui, reason, &proposed);
        if let Some(dialog) = ui.dialog.as_mut().filter(|_| is_obvious) {
            dialog.answers_problem = Some(self.problem.kind.clone());
        }
    }

    fn on_cancelled(&self, ui: &mut UiState) {
        ui.dismissed_problem = Some(self.problem.kind.clone());
        if self.problem.kind != ProblemKind::Outdated {
            ui.show_message("Enter shows the answers to this problem again");
        }
    }
}
