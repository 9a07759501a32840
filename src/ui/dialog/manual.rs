//! Shows how to do a step by hand: the commands for each host. Hosts with the same commands share one list.

use super::{DialogContent, DialogOptions, ReasonFor, ask_reason};
use crate::{
    content::model,
    drawing::{doc::Doc, theme::TextRole},
    keys::handlers::Situation,
    pane::Tab,
    ui_state::UiState,
    view::{Scene, write_manual_commands},
};
use runbook::model::{HostName, Step, StepId};
use session::State;
use text::compose::JoinExt;

#[derive(Clone)]
pub struct Manual {
    pub step: StepId,
    /// Without a host, it is about all of them.
    pub host: Option<HostName>,
    /// How often `y` was pressed. It copies one block of code after the other.
    copies: usize,
}

impl Manual {
    pub fn new(step: StepId, host: Option<HostName>) -> Self {
        Self {
            step,
            host,
            copies: 0,
        }
    }

    /// The block that `y` copies next, with its number.
    fn next_code(&self, state: &State) -> Option<(usize, String)> {
        let blocks = crate::flows::instructions::code_blocks(
            state,
            state.runbook_step(&self.step)?,
            self.host.as_ref(),
        );
        (1..).zip(blocks).cycle().nth(self.copies)
    }

    /// Handles `h`: the engineer has done the step by hand.
    pub fn did_by_hand(self, situation: Situation<'_>, ui: &mut UiState) {
        // If the step only asks a question, the answer is what the engineer did.
        if situation
            .state
            .runbook_step(&self.step)
            .is_some_and(Step::is_question_only)
        {
            ui.dialog = None;
            return ui.show_message("there is nothing to do by hand here: choose an answer");
        }
        ask_reason(situation, ui, ReasonFor::ByHand(self.step, self.host));
    }
}

/// The commands to do a step by hand on all hosts, as text of this width.
pub fn by_hand_text(state: &State, id: &StepId, width: u16) -> String {
    Doc::render_text(width, |doc| {
        doc.text(
            TextRole::Plain,
            &format!("To do \u{201c}{}\u{201d} by hand:", model::title(state, id)),
        );
        doc.gap();
        write_manual_commands(state, doc, "", id, None);
    })
}

impl DialogContent for Manual {
    fn tab(&self) -> Option<Tab> {
        Some(Tab::Commands)
    }

    fn options(&self) -> DialogOptions {
        DialogOptions::READ_ONLY
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        let groups = model::manual_commands(state, &self.step, self.host.as_ref());
        write_manual_commands(state, doc, "", &self.step, self.host.as_ref());
        doc.gap();
        let hosts = self
            .host
            .as_ref()
            .map_or("all hosts where it is not done yet", HostName::as_str);
        let only_asks = state
            .runbook_step(&self.step)
            .is_some_and(Step::is_question_only);
        let text = match (groups.is_empty(), only_asks) {
            (true, true) => "There is nothing to do by hand. Answer the question.",
            (true, false) => "Nothing: it is already done or not needed on every host.",
            (false, true) => "Then answer the question.",
            (false, false) => &format!(
                "Afterwards press h again to mark it as done by hand on {hosts}. Firstlight still runs the checks."
            ),
        };
        doc.text(TextRole::Plain, text);
        if let Some((step, model)) =
            model::step(state, &self.step).filter(|(_, model)| !model.actions.is_empty())
        {
            doc.gap();
            crate::view::write_commands(state, doc, step, model);
        }
        format!("By hand: {}", model::title(state, &self.step))
    }

    fn on_copied(&mut self, situation: Situation<'_>) -> Option<String> {
        let (number, _) = self.next_code(situation.state)?;
        self.copies += 1;
        Some(format!("copied code {number}; y copies the next one"))
    }

    fn text_to_copy(&self, situation: Situation<'_>) -> Option<String> {
        if situation
            .state
            .runbook_step(&self.step)?
            .instructions
            .is_some()
        {
            return Some(self.next_code(situation.state)?.1);
        }
        let mut groups = model::manual_commands(situation.state, &self.step, self.host.as_ref());
        if groups.len() > 1 {
            for (lines, hosts) in &mut groups {
                let names = model::host_list(hosts);
                lines.insert_str(0, &format!("# on {names}\n"));
            }
        }
        Some(groups.iter().map(|(lines, _)| lines).joined("\n"))
    }
}
