//! Asks for the confirmation of an abort: a word and a reason. Shows the changes that Firstlight undoes, those that stay,
//! and the state of the cluster afterwards.

use std::collections::BTreeSet;

use super::{Content, Foot, Form};
use crate::{
    compose::{Joined, only_if, unique},
    doc::Doc,
    editor::Editor,
    handlers::Situation,
    model,
    report::{self, status::Losses},
    theme::Role,
    ui_state::UiState,
    view::Scene,
};
use text::phrase;

use session::{Command, Context, State, kept_aside};

/// The words to type for an abort. The second one is from released versions.
const ABORT_WORDS: [&str; 2] = ["abort", "abandon"];

#[derive(Clone, Default)]
pub struct Abandon {
    /// The word that confirms it.
    word: Editor,
    reason: Editor,
    /// True while the reason is typed, not the word.
    on_reason: bool,
}

impl Content for Abandon {
    fn form(&self) -> Form {
        Form {
            has_fields: true,
            refuses_paste: !self.on_reason,
            ..Form::typing(if self.on_reason { "abort" } else { "next" })
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        show_consequences(state, doc);
        doc.gap();
        doc.text(
            Role::Plain,
            &format!(
                "Type \u{201c}abort\u{201d} and a reason. {}",
                what_follows(state)
            ),
        );
        "Abort the session?".to_owned()
    }

    fn show_fields(&self, _: Scene<'_>, footer: &mut Foot) {
        footer.field("word   > ", &self.word, !self.on_reason);
        footer.field("reason > ", &self.reason, self.on_reason);
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        Some(if self.on_reason {
            &mut self.reason
        } else {
            &mut self.word
        })
    }

    fn next_field(&mut self) {
        self.on_reason = !self.on_reason;
    }

    fn submit(&self, _: Situation<'_>, ui: &mut UiState) {
        let typed = self.word.text();
        let is_confirmed = ABORT_WORDS.iter().any(|word| phrase::is_same(&typed, word));
        if is_confirmed && self.on_reason {
            let reason = self.reason.text();
            return ui.ask_and_wait(Command::Abandon { reason });
        }
        if let Some(dialog) = &mut ui.dialog {
            dialog.revision += 1;
            dialog.refusal = (!is_confirmed).then(|| "type \u{201c}abort\u{201d} first".to_owned());
            dialog.kind = Self {
                on_reason: is_confirmed,
                ..self.clone()
            }
            .into();
        }
    }
}

fn what_follows(state: &State) -> &'static str {
    match state.changes() {
        _ if !state.has_changed_anything() => "The session then ends. There is nothing to undo.",
        0 => {
            "There is nothing to undo. Firstlight then only checks the cluster. It starts no service without asking."
        }
        _ if state.past_return().is_some() => {
            "Firstlight then undoes only the changes listed after \u{201c}undo\u{201d}. It starts no service without asking."
        }
        _ => "Firstlight then undoes its changes. It starts no service without asking.",
    }
}

fn show_consequences(state: &State, doc: &mut Doc) {
    let cluster = &state.inventory().cluster;
    if !state.has_changed_anything() {
        let text = format!("Nothing was changed. {cluster} stays as it is.");
        return doc.text(Role::Strong, &text);
    }
    if let Some(model) = state.past_return() {
        let text = format!(
            "\u{201c}{}\u{201d} CANNOT BE UNDONE. An abort only ends the session early.",
            model.title
        );
        doc.text(Role::Bad, &text);
    }
    if let Some((model, host)) = state.undecided() {
        let text = format!(
            "\u{201c}{}\u{201d} on {host} has no result yet: what can be undone depends on it",
            model.title
        );
        doc.labelled("first     ", Role::Bad, &text);
    }
    doc.fact("undo      ", &put_back(state));
    for (model, row) in state.half_done() {
        let text = format!(
            "\u{201c}{}\u{201d} on {}, which failed halfway",
            model.title, row.host
        );
        doc.labelled("and undo  ", Role::Warn, &text);
    }
    for stays in stays(state) {
        doc.labelled("stays     ", Role::Warn, &stays);
    }
    doc.labelled("then      ", Role::Strong, &afterwards(state));
    // These tasks are killed even after an abort: undoing changes does not bring them back into the restored state.
    let owners = report::by_owner(&Losses::of(state).to_tell);
    if !owners.is_empty() {
        doc.labelled(
            "killed    ",
            Role::Bad,
            &format!("in any case: tasks of {owners}"),
        );
    }
}

/// The consequences of an abort, as text of this width.
pub fn abandon_text(state: &State, width: u16) -> String {
    Doc::record(width, |doc| show_consequences(state, doc))
}

/// Changes by the steps that made them, newest first.
fn put_back(state: &State) -> String {
    let changed: Vec<_> = state
        .still_changed()
        .filter(|entry| !entry.is_part)
        .collect();
    if changed.is_empty() {
        return "nothing: no change is left on the cluster".to_owned();
    }
    let titles = unique(
        changed
            .iter()
            .map(|entry| report::title(state, &entry.step)),
    );
    let hosts: BTreeSet<_> = changed.iter().map(|entry| &entry.host).collect();
    let count = state.changes();
    format!(
        "{count} change{} on {}, newest first: \u{201c}{}\u{201d}",
        only_if(count != 1, "s"),
        model::names(&Vec::from_iter(hosts)),
        titles.joined("\u{201d}, \u{201c}")
    )
}

/// Lists the changes that Firstlight cannot undo.
fn stays(state: &State) -> Vec<String> {
    let mut changes: Vec<String> = state.stays().iter().map(ToString::to_string).collect();
    if let Some((model, _)) = state.undecided() {
        changes.push(format!(
            "the changes by \u{201c}{}\u{201d}, if it has happened",
            model.title
        ));
    }
    let renamed = kept_aside(state).len();
    if renamed > 0 {
        changes.push(format!(
            "{renamed} director{} that Firstlight renamed and keeps",
            if renamed == 1 { "y" } else { "ies" }
        ));
    }
    changes
}

fn afterwards(state: &State) -> String {
    // The runbook's text describes the cluster as it was before the point of no return.
    let description = state
        .runbook()
        .abandon
        .as_ref()
        .filter(|_| state.past_return().is_none() && state.undecided().is_none());
    let description = description.and_then(|text| Context::here(state).text(text).ok());
    description.unwrap_or_else(|| {
        "Firstlight checks the cluster, and starts nothing without asking".to_owned()
    })
}
