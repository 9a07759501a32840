//! Asks whether to end the wizard.

use super::{DialogContent, DialogOptions};
use crate::{
    doc::Doc,
    handlers::{self, Situation},
    messages,
    theme::TextRole,
    ui_state::UiState,
    view::Scene,
};
use text::wrap;

use runbook::plan;
use session::State;

#[derive(Clone)]
pub struct Leave;

impl DialogContent for Leave {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            delays_steps: false,
            ..DialogOptions::confirm("leave")
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let text = if scene.situation.is_writing() {
            &consequences(scene.state())
        } else {
            "You are only watching: the session continues without you."
        };
        for line in wrap(text, usize::from(u16::MAX)) {
            doc.text(TextRole::Plain, &line);
        }
        "Leave?".to_owned()
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        handlers::leave_when_idle(situation, ui);
    }
}

/// Describes what happens to the running actions and to the cluster if you leave now.
fn consequences(state: &State) -> String {
    let down = state.describe_downtime();
    let mut lines = Vec::from_iter(
        down.as_ref()
            .map(|down| format!("{down}. It stays down until you resume this session.")),
    );
    let running = state
        .attempts
        .values()
        .filter(|attempt| attempt.doubt.is_none());
    let running: String = running
        .map(|attempt| format!("  {} on {}\n", plan::describe(&attempt.kind), attempt.host))
        .collect();
    lines.push(if running.is_empty() {
        "No action is running. `firstlight resume` continues the session.".to_owned()
    } else {
        format!("Running now:\n{running}Enter or Ctrl-C: wait until this has ended, start nothing new, then leave.")
    });
    match state.open_change_count() {
        0 => {}
        1 => lines.push("1 change of this session is still on the cluster.".to_owned()),
        count => lines.push(format!(
            "{count} changes of this session are still on the cluster."
        )),
    }
    lines.extend(messages::left_stopped(state).filter(|_| down.is_none()));
    if state.inventory().practice && state.has_changed_anything() {
        lines.push("A practice cluster that this command started stops, too. After its restart, some steps may have to run again.".to_owned());
    }
    lines.join("\n")
}
