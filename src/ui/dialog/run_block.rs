//! Asks whether and where to run a block of a person's step.

use super::{DialogContent, DialogFooter, DialogKind, DialogOptions, check_command};
use crate::{
    content::block::{BlockChoice, RECORDED, RUN_ANYWAY, describe_place},
    drawing::{doc::Doc, theme::TextRole},
    flows::instructions,
    keys::{
        editor::Editor,
        handlers::{Situation, UiRequest},
        keymap::KeyContext,
    },
    ui_state::UiState,
    view::Scene,
};
use runbook::model::Step;
use session::State;
use text::phrase;

#[derive(Clone)]
pub struct RunBlock {
    choice: BlockChoice,
    has_parts: bool,
    has_doubts: bool,
    /// What was typed so far, once Enter has met a doubt.
    phrase: Option<Editor>,
}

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
            BlockChoice::of_open_part(state, model, meant_block(situation, ui, model)?)
        });
        match choice {
            Ok(choice) => ui.open_dialog(Self {
                has_parts: choice.has_parts(state),
                has_doubts: has_doubts(&choice, state),
                choice,
                phrase: None,
            }),
            Err(why) => ui.show_message(&why),
        }
    }

    pub fn edit(&self, state: &State, ui: &mut UiState) {
        match self.choice.text_to_edit(state) {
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
            own.choice.set_text(state, text);
            own.has_doubts = has_doubts(&own.choice, state);
            dialog.revision += 1;
            dialog.refusal = None;
        }
    }
}

fn has_doubts(choice: &BlockChoice, state: &State) -> bool {
    (choice.question(state)).is_ok_and(|question| !question.doubts.is_empty())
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
        let has_phrase = self.phrase.is_some();
        let has_choice =
            self.choice.hosts.len() > 1 || self.choice.selected.is_none() || self.has_parts;
        DialogOptions {
            context: if has_phrase {
                KeyContext::Type
            } else {
                KeyContext::Choose
            },
            has_fields: has_choice && !has_phrase,
            allows_fast_typing: has_phrase,
            ..DialogOptions::confirm(if self.has_doubts && !has_phrase {
                "go on"
            } else {
                "run it"
            })
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        match self.choice.host() {
            Some(host) => doc.text(
                TextRole::Strong,
                &format!("On {}:", describe_place(state, host)),
            ),
            None => doc.text(
                TextRole::Warn,
                "Where? This step names no host: choose with Tab.",
            ),
        }
        match self.choice.question(state) {
            Ok(question) => {
                if !question.facts.is_empty() {
                    doc.text(TextRole::Plain, &question.facts.join(" "));
                }
                question
                    .doubts
                    .iter()
                    .for_each(|doubt| doc.warning("! ", doubt));
                doc.gap();
                doc.code(0, &question.commands);
                for (heading, lines) in question.left_out() {
                    doc.gap();
                    doc.text(TextRole::Warn, heading);
                    doc.code(0, lines);
                }
            }
            Err(why) => doc.text(TextRole::Warn, &why),
        }
        doc.gap();
        if self.has_parts {
            doc.text(
                TextRole::Dim,
                "After the last host, Tab goes to the next part.",
            );
        }
        doc.text(TextRole::Dim, RECORDED);
        "Run this block?".to_owned()
    }

    fn show_fields(&self, _: Scene<'_>, footer: &mut DialogFooter) {
        if let Some(editor) = &self.phrase {
            footer
                .doc
                .labelled("type to confirm: ", TextRole::Strong, RUN_ANYWAY);
            footer.field("> ", editor, true);
        }
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        self.phrase.as_mut()
    }

    fn next_field(&mut self, state: &State) {
        if self.phrase.is_none() {
            self.choice = self.choice.next(state);
            self.has_doubts = has_doubts(&self.choice, state);
        }
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        let state = situation.state;
        let is_deliberate = (self.phrase.as_ref())
            .is_some_and(|editor| phrase::is_same(&editor.text(), RUN_ANYWAY));
        match self.choice.command(state, is_deliberate) {
            Ok(command) => {
                ui.dialog = None;
                if check_command(situation, ui, &command) {
                    let rest = self.choice.question(state).map(|question| question.rest);
                    ui.requests
                        .push(UiRequest::RunBlock(command, rest.unwrap_or_default()));
                }
            }
            Err(_) if self.phrase.is_none() && self.choice.command(state, true).is_ok() => {
                ui.open_dialog(Self {
                    phrase: Some(Editor::default()),
                    ..self.clone()
                });
            }
            Err(why) => ui.refuse(&why),
        }
    }
}
