//! Asks whether and where to run a block of a person's step.

use super::{DialogContent, DialogKind, DialogOptions, check_command};
use crate::{
    content::block::{BlockChoice, RECORDED, describe_place},
    drawing::{doc::Doc, theme::TextRole},
    flows::instructions,
    keys::{
        handlers::{Situation, UiRequest},
        keymap::KeyContext,
    },
    ui_state::UiState,
    view::Scene,
};
use runbook::model::Step;
use session::State;

#[derive(Clone)]
pub struct RunBlock(BlockChoice);

impl RunBlock {
    pub fn open(situation: Situation<'_>, ui: &mut UiState) {
        let state = situation.state;
        let shown = ui.shown_step(state).map(|(step, _)| step.id.clone());
        let choice = state.step_with_blocks().and_then(|model| {
            if !situation.is_writing() {
                return Err("you are only watching this session".to_owned());
            }
            if shown.as_ref() != Some(&model.id) {
                return Err("only the blocks of the current step can be run: c shows it".to_owned());
            }
            BlockChoice::new(state, model, meant_block(situation, ui, model)?)
        });
        match choice {
            Ok(choice) => ui.open_dialog(Self(choice)),
            Err(why) => ui.show_message(&why),
        }
    }

    pub fn edit(&self, state: &State, ui: &mut UiState) {
        match self.0.text(state) {
            Ok(text) => ui.requests.push(UiRequest::EditBlock(text)),
            Err(why) => ui.refuse(&why),
        }
    }

    pub fn handle_edited(state: &State, ui: &mut UiState, edited: Result<String, String>) {
        let text = match edited {
            Ok(text) => text,
            Err(why) => return ui.refuse(&why),
        };
        if let Some(dialog) = &mut ui.dialog
            && let DialogKind::RunBlock(own) = &mut dialog.kind
        {
            own.0.set_text(state, text);
            dialog.revision += 1;
            dialog.refusal = None;
        }
    }
}

/// The position of the block that `y` would copy. If the page shows none, the step's only block.
fn meant_block(situation: Situation<'_>, ui: &UiState, model: &Step) -> Result<usize, String> {
    let state = situation.state;
    let on_page = instructions::code_blocks(state, model, None);
    let Some(code) = instructions::visible_code(situation, ui).and_then(|at| on_page.get(at))
    else {
        return (on_page.len() <= 1)
            .then_some(0)
            .ok_or_else(|| "no code is on the screen: Tab goes to it".to_owned());
    };
    let mut hosts = state.block_hosts(model).into_iter();
    let index = hosts.find_map(|host| {
        state
            .blocks_on(model, &host)
            .iter()
            .position(|block| block.shown == *code)
    });
    index.ok_or_else(|| "this block can only be copied".to_owned())
}

impl DialogContent for RunBlock {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            context: KeyContext::Choose,
            has_fields: self.0.hosts.len() > 1 || self.0.selected.is_none(),
            ..DialogOptions::confirm("run it")
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let (state, choice) = (scene.state(), &self.0);
        match choice.selected.and_then(|at| choice.hosts.get(at)) {
            Some(host) => doc.text(
                TextRole::Strong,
                &format!("On {}:", describe_place(state, host)),
            ),
            None => doc.text(
                TextRole::Warn,
                "Where? This step names no host: choose with Tab.",
            ),
        }
        doc.gap();
        match choice.text(state) {
            Ok(text) => doc.code(0, &text),
            Err(why) => doc.text(TextRole::Warn, &why),
        }
        doc.gap();
        doc.text(TextRole::Dim, RECORDED);
        "Run this block?".to_owned()
    }

    fn next_field(&mut self) {
        let choice = &mut self.0;
        choice.selected = Some(
            choice
                .selected
                .map_or(0, |at| (at + 1) % choice.hosts.len()),
        );
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        match self.0.command(situation.state) {
            Ok(command) => {
                ui.dialog = None;
                if check_command(situation, ui, &command) {
                    ui.requests.push(UiRequest::RunBlock(command));
                }
            }
            Err(why) => ui.refuse(&why),
        }
    }
}
