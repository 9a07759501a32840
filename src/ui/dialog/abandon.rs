//! Asks for the confirmation of an abort: a word and a reason. Shows the changes that Firstlight undoes, those that stay,
//! and the state of the cluster afterwards.

use std::collections::BTreeSet;

use super::{DialogContent, DialogFooter, DialogOptions};
use crate::{
    content::model,
    drawing::{compose::unique, doc::Doc, theme::TextRole},
    keys::{editor::Editor, handlers::Situation},
    report::{self, status::Losses},
    ui_state::UiState,
    view::Scene,
};
use runbook::kind::loss::Topic;
use text::phrase;

use session::{Command, RenderContext, State, remaining_aside_paths};
use text::compose::{JoinExt, only_if};

/// The words to type for an abort. The second one is from released versions.
const ABORT_WORDS: [&str; 2] = ["abort", "abandon"];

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
        show_consequences(state, doc);
        doc.gap();
        doc.text(
            TextRole::Plain,
            &format!(
                "{}{}",
                only_if(
                    !self.is_harmless,
                    "Type \u{201c}abort\u{201d} and a reason. "
                ),
                describe_next_steps(state)
            ),
        );
        "Abort the session?".to_owned()
    }

    fn show_fields(&self, _: Scene<'_>, footer: &mut DialogFooter) {
        if self.is_harmless {
            return;
        }
        footer.field("word   > ", &self.word, !self.is_typing_reason);
        footer.field("reason > ", &self.reason, self.is_typing_reason);
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        (!self.is_harmless).then_some(if self.is_typing_reason {
            &mut self.reason
        } else {
            &mut self.word
        })
    }

    fn next_field(&mut self) {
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
        let is_confirmed = ABORT_WORDS.iter().any(|word| phrase::is_same(&typed, word));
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

fn describe_next_steps(state: &State) -> &'static str {
    match state.open_change_count() {
        _ if !state.has_changed_anything() => "The session then ends. There is nothing to undo.",
        0 if !state.irreversible_changes().is_empty() => {
            "Firstlight does not undo the changes listed after \u{201c}stays\u{201d}. It starts no service without asking."
        }
        0 => {
            "There is nothing to undo. Firstlight then only checks the cluster. It starts no service without asking."
        }
        _ if state
            .open_changes()
            .any(|entry| entry.kind.starts_service()) =>
        {
            "Firstlight then undoes the changes listed after \u{201c}undo\u{201d}, which starts services."
        }
        _ if state.passed_point_of_no_return().is_some() => {
            "Firstlight then undoes only the changes listed after \u{201c}undo\u{201d}. It starts no service without asking."
        }
        _ => "Firstlight then undoes its changes. It starts no service without asking.",
    }
}

fn show_consequences(state: &State, doc: &mut Doc) {
    let cluster = &state.inventory().cluster;
    if !state.has_changed_anything() {
        let text = if state.is_untouched() {
            format!("Nothing was changed. {cluster} stays as it is.")
        } else {
            "A change is still running, or its result is unknown. What can be undone depends on it."
                .to_owned()
        };
        return doc.text(TextRole::Strong, &text);
    }
    if let Some(model) = state.passed_point_of_no_return() {
        let text = format!(
            "\u{201c}{}\u{201d} cannot be undone. An abort only ends the session early.",
            model.title
        );
        doc.text(TextRole::Bad, &text);
    }
    if let Some((model, host)) = state.pending_point_of_no_return() {
        let text = format!(
            "\u{201c}{}\u{201d} on {host} has no result yet: what can be undone depends on it",
            model.title
        );
        doc.labelled("first     ", TextRole::Bad, &text);
    }
    doc.fact("undo      ", &describe_undo(state));
    for (model, row) in state.half_done_rows() {
        let text = format!(
            "\u{201c}{}\u{201d} on {}, which failed halfway",
            model.title, row.host
        );
        doc.labelled("and undo  ", TextRole::Warn, &text);
    }
    for stays in permanent_changes(state) {
        doc.labelled("stays     ", TextRole::Warn, &stays);
    }
    doc.labelled("then      ", TextRole::Strong, &describe_final_state(state));
    // Undoing changes does not bring back what the restored state lacks.
    let losses = Losses::new(state);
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
    Doc::render_text(width, |doc| show_consequences(state, doc))
}

/// Changes by the steps that made them, newest first.
fn describe_undo(state: &State) -> String {
    let changed: Vec<_> = state
        .open_changes()
        .filter(|entry| !entry.is_partial && !state.was_tried_again(entry))
        .collect();
    if changed.is_empty() {
        return if state.irreversible_changes().is_empty()
            && !crate::content::model::has_followed_text(state)
        {
            "nothing: no change is left on the cluster"
        } else {
            "nothing that Firstlight can undo"
        }
        .to_owned();
    }
    let titles = unique(
        changed
            .iter()
            .map(|entry| report::title(state, &entry.step)),
    );
    let hosts: BTreeSet<_> = changed.iter().map(|entry| &entry.host).collect();
    let count = state.open_change_count();
    format!(
        "{count} change{} on {}, newest first: \u{201c}{}\u{201d}",
        only_if(count != 1, "s"),
        model::host_list(&Vec::from_iter(hosts)),
        titles.joined("\u{201d}, \u{201c}")
    )
}

/// Lists the changes that Firstlight cannot undo.
fn permanent_changes(state: &State) -> Vec<String> {
    let mut changes: Vec<String> = state
        .irreversible_changes()
        .iter()
        .map(ToString::to_string)
        .collect();
    if let Some((model, _)) = state.pending_point_of_no_return() {
        changes.push(format!(
            "the changes by \u{201c}{}\u{201d}, if it has happened",
            model.title
        ));
    }
    let renamed = remaining_aside_paths(state).len();
    if renamed > 0 {
        changes.push(format!(
            "{renamed} director{} that Firstlight renamed and keeps",
            if renamed == 1 { "y" } else { "ies" }
        ));
    }
    changes
}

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
    description.unwrap_or_else(|| {
        "Firstlight checks the cluster, and starts nothing else by itself".to_owned()
    })
}
