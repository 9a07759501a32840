//! Asks whether to end the wizard.

use super::{DialogContent, DialogOptions};
use crate::{
    content::{messages, model::PageItem},
    drawing::{doc::Doc, theme::TextRole},
    keys::{
        handlers::{self, Situation},
        keymap::KeyContext,
    },
    ui_state::UiState,
    view::Scene,
};
use text::wrap;

use runbook::plan;
use session::State;

#[derive(Clone)]
pub struct Leave {
    /// What to do first, if leaving is not safe.
    securing: Option<String>,
    selected: usize,
}

impl Leave {
    pub fn new(situation: Situation<'_>) -> Self {
        Self {
            securing: situation
                .state
                .securing()
                .filter(|_| situation.is_writing()),
            selected: 0,
        }
    }
}

impl DialogContent for Leave {
    fn options(&self) -> DialogOptions {
        let options = DialogOptions::confirm("leave");
        DialogOptions {
            delays_steps: self.securing.is_some(),
            context: self
                .securing
                .as_ref()
                .map_or(options.context, |_| KeyContext::Choose),
            ..options
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        *doc = Doc::with_selection(
            doc.theme,
            doc.width,
            Some(PageItem::ListEntry(self.selected)),
        );
        let text = if scene.situation.is_writing() {
            &consequences(scene.state())
        } else if *scene.situation.health == engine::WriteAccess::Vacant {
            &format!(
                "NOBODY DRIVES this session. To take it over, press Esc and T.\n{}",
                scene.state().describe_downtime().unwrap_or_default()
            )
        } else {
            "You are only watching: the session continues without you."
        };
        for line in wrap(text, usize::from(u16::MAX)) {
            doc.text(TextRole::Plain, &line);
        }
        if let Some(securing) = &self.securing {
            doc.gap();
            let answers = [
                format!("First {securing} (recommended)"),
                "Leave everything as it is".to_owned(),
            ];
            for (index, answer) in answers.iter().enumerate() {
                let number = format!("{}  ", index + 1);
                doc.item(
                    PageItem::ListEntry(index),
                    TextRole::Plain,
                    &number,
                    TextRole::Strong,
                    answer,
                );
            }
        }
        "Leave?".to_owned()
    }

    fn list_selection(&mut self, _: Situation<'_>) -> Option<(&mut usize, usize)> {
        self.securing.as_ref().map(|_| (&mut self.selected, 2))
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        ui.secures_first = self.securing.is_some() && self.selected == 0
            || situation.is_writing() && situation.state.renews_before_leaving();
        handlers::leave_when_idle(situation, ui);
    }
}

/// Describes what happens to the running actions and to the cluster if you leave now.
fn consequences(state: &State) -> String {
    let down = state.describe_downtime();
    let mut lines = Vec::from_iter(down.as_ref().map(|down| format!("{down}.")));
    lines.extend(state.describe_absence());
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
    match state.cluster_change_count() {
        0 => {}
        1 => lines.push("1 change of this session is still on the cluster.".to_owned()),
        count => lines.push(format!(
            "{count} changes of this session are still on the cluster."
        )),
    }
    lines.extend(state.describe_team_on_leave());
    lines.extend(messages::left_stopped(state).filter(|_| down.is_none()));
    if state.inventory().practice && state.has_changed_anything() {
        lines.push("If you began with `practice` or `drill`, the cluster stops, too. A resume then repeats some steps.".to_owned());
    }
    lines.join("\n")
}
