//! Asks for the confirmation of an abort: a word and a reason. Shows the changes that Firstlight undoes, those that stay,
//! and the state of the cluster afterwards.

use std::collections::BTreeSet;

use super::{DialogContent, DialogFooter, DialogOptions};
use crate::{
    content::model,
    drawing::{compose::unique, doc::Doc, theme::TextRole},
    keys::{editor::Editor, handlers::Situation},
    report::{StatusReport, leftovers::Leftovers},
    ui_state::UiState,
    view::Scene,
};
use runbook::{kind::loss::Topic, model::Confirm};
use text::phrase;

use session::{Command, RenderContext, State};
use text::compose::{JoinExt, only_if};

#[derive(Clone, Default)]
pub struct Abandon {
    /// The word that confirms it.
    word: Editor,
    reason: Editor,
    /// True while the reason is typed, not the word.
    is_typing_reason: bool,
    /// True if nothing had been changed when it was opened. Enter is enough then.
    is_harmless: bool,
}

impl Abandon {
    pub fn new(state: &State) -> Self {
        Self {
            is_harmless: state.is_untouched(),
            ..Self::default()
        }
    }
}

impl DialogContent for Abandon {
    fn options(&self) -> DialogOptions {
        if self.is_harmless {
            return DialogOptions::confirm("abort");
        }
        DialogOptions {
            has_fields: true,
            refuses_paste: !self.is_typing_reason,
            ..DialogOptions::typing(if self.is_typing_reason {
                "abort"
            } else {
                "next"
            })
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        let account = scene.account();
        show_consequences(state, &account, doc);
        doc.gap();
        // The text of a shipped runbook says what its cleanup does.
        if runbook::shipped::by_file(&state.session.opened.runbook_name).is_none() {
            let mut allowed =
                session::steps_allowed_by(state, runbook::model::ConfirmedWith::Abandon);
            allowed.retain(|step| !step.runs_undo());
            crate::view::write_allowed_steps(state, doc, &allowed);
        }
        doc.text(
            TextRole::Plain,
            &format!(
                "{}{}",
                only_if(
                    !self.is_harmless,
                    "Type \u{201c}abort\u{201d} and a reason. "
                ),
                describe_next_steps(state, &account)
            ),
        );
        "Abort the session?".to_owned()
    }

    fn show_fields(&self, _: Scene<'_>, footer: &mut DialogFooter) {
        if self.is_harmless {
            return;
        }
        footer.field("type abort > ", &self.word, !self.is_typing_reason);
        footer.field("reason     > ", &self.reason, self.is_typing_reason);
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        (!self.is_harmless).then_some(if self.is_typing_reason {
            &mut self.reason
        } else {
            &mut self.word
        })
    }

    fn next_field(&mut self, _: &session::State) {
        self.is_typing_reason = !self.is_typing_reason;
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        match (self.is_harmless, situation.state.is_untouched()) {
            (true, true) => {
                return ui.send_and_wait(Command::Abandon {
                    reason: crate::NO_REASON_NEEDED.to_owned(),
                });
            }
            (true, false) => return ui.open_dialog(Self::default()),
            (false, _) => {}
        }
        let typed = self.word.text();
        let is_confirmed = phrase::is_same(&typed, "abort");
        if is_confirmed && self.is_typing_reason {
            let reason = self.reason.text();
            return ui.send_and_wait(Command::Abandon { reason });
        }
        if let Some(dialog) = &mut ui.dialog {
            dialog.revision += 1;
            dialog.refusal = (!is_confirmed).then(|| "type \u{201c}abort\u{201d} first".to_owned());
            dialog.kind = Self {
                is_typing_reason: is_confirmed,
                ..self.clone()
            }
            .into();
        }
    }
}

fn describe_next_steps(state: &State, account: &StatusReport) -> String {
    if !account.summary.has_changed
        && account.remains.open().next().is_none()
        && account.remains.half_done.is_empty()
    {
        return "The session then ends. There is nothing to undo.".to_owned();
    }
    if state.open_changes().any(|entry| entry.is_again) {
        return "The undo repeats each restart or reload, after the earlier changes on its host."
            .to_owned();
    }
    if account.remains.open().any(|entry| entry.starts_service) {
        return "The undo starts the services that this session has stopped.".to_owned();
    }
    match phrase_of_start(state).filter(|_| account.summary.keeps_down()) {
        Some(phrase) => format!("Firstlight starts nothing unless you type “{phrase}”."),
        None => "Firstlight starts no service without asking.".to_owned(),
    }
}

/// The phrase of the step that starts the service after an abort.
fn phrase_of_start(state: &State) -> Option<String> {
    let mut steps = state.runbook().steps_with_phases();
    steps.find_map(|(phase, model)| match &model.confirm {
        Confirm::Phrase(phrase) if phase.always && model.starts_service() => {
            RenderContext::local(state).render_phrase(phrase).ok()
        }
        _ => None,
    })
}

fn show_consequences(state: &State, account: &StatusReport, doc: &mut Doc) {
    let StatusReport {
        summary,
        remains,
        losses,
        course,
    } = account;
    if !state.has_changed_anything() {
        let text = if summary.has_changed {
            "A change is still running, or its result is unknown. What can be undone depends on it."
                .to_owned()
        } else {
            format!("Nothing was changed. {} stays as it is.", course.cluster)
        };
        doc.text(TextRole::Strong, &text);
        // A team's steps change its own services.
        if remains.open().next().is_none()
            && remains.stays.is_empty()
            && remains.half_done.is_empty()
        {
            return;
        }
    }
    if let Some(step) = &summary.undecided {
        let text = format!("{step} has no result yet: what can be undone depends on it");
        doc.labelled("first     ", TextRole::Bad, &text);
    } else if let Some(point) = &summary.point_of_no_return {
        let text = if point.has_happened {
            format!("“{}” cannot be undone.", point.title)
        } else {
            format!("{}. That cannot be undone.", point.result)
        };
        doc.text(TextRole::Bad, &text);
    }
    doc.fact("undo      ", &describe_undo(remains));
    for (step, host) in &remains.half_done {
        let text = format!("“{step}” on {host}, which has stopped halfway");
        doc.labelled("and undo  ", TextRole::Warn, &text);
    }
    for stays in &remains.stays {
        doc.labelled("stays     ", TextRole::Warn, stays);
    }
    let renamed = remains.kept_aside.len();
    if renamed > 0 {
        let ending = if renamed == 1 { "y" } else { "ies" };
        let text = format!("{renamed} director{ending} that Firstlight renamed and keeps");
        doc.labelled("stays     ", TextRole::Warn, &text);
    }
    let then = describe_final_state(state);
    if !then.is_empty() {
        doc.labelled("then      ", TextRole::Strong, &then);
    }
    // Undoing changes does not bring back what the restored state lacks.
    if losses.facts().has_owners {
        doc.labelled(
            "lost      ",
            TextRole::Bad,
            &losses.say(Topic::DespiteAbort),
        );
    }
}

/// The consequences of an abort, as text of this width.
pub fn abandon_text(state: &State, width: u16) -> String {
    let account = StatusReport::new(state, state.last_event_at);
    Doc::render_text(width, |doc| show_consequences(state, &account, doc))
}

/// Changes by the steps that made them, newest first.
fn describe_undo(remains: &Leftovers) -> String {
    let changed = remains.open();
    if changed.clone().next().is_none() {
        let has_others = !remains.stays.is_empty()
            || !remains.half_done.is_empty()
            || remains.has_followed_text
            || remains.left_stopped.is_some();
        return if has_others {
            "nothing on the list of changes"
        } else {
            "nothing: no change is left on the cluster"
        }
        .to_owned();
    }
    let titles = unique(changed.clone().map(|entry| entry.step.as_str()));
    let hosts: BTreeSet<_> = changed.map(|entry| &entry.host).collect();
    let amount = match remains.counted().count() {
        0 => "what may be left".to_owned(),
        number => text::words::count(number as u64, "change"),
    };
    format!(
        "{amount} on {}, newest first: “{}”",
        model::host_list(&Vec::from_iter(hosts)),
        titles.joined("”, “")
    )
}

/// What the runbook says about the cluster after an abort; empty if it says nothing.
fn describe_final_state(state: &State) -> String {
    let passed = state.runbook().all_steps().filter(|model| {
        let step = state.step(&model.id);
        step.is_some_and(|step| step.is_done() || step.has_acted())
    });
    let of_step = passed.filter_map(|model| model.abandon.as_ref()).last();
    // The texts describe the cluster as it was before the point of no return.
    let description = of_step.or(state.runbook().abandon.as_ref()).filter(|_| {
        state.passed_point_of_no_return().is_none() && state.pending_point_of_no_return().is_none()
    });
    let description = description.and_then(|text| RenderContext::local(state).render(text).ok());
    description.unwrap_or_default()
}
