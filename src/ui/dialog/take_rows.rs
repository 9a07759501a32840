//! Asks whether to answer a question with the marked rows of a table.

use std::{cmp::Reverse, collections::BTreeMap};

use super::{DialogContent, DialogOptions};
use crate::{
    content::model,
    drawing::{doc::Doc, theme::TextRole},
    flows::correction,
    keys::handlers::Situation,
    ui_state::UiState,
    view::Scene,
};
use runbook::model::InputId;
use session::{Command, GivenAnswer, RenderContext};

/// Most groups that are listed.
const GROUPS_SHOWN: usize = 6;

#[derive(Clone)]
pub struct TakeRows {
    pub input: InputId,
    pub answer: String,
    /// How many rows the answer selects.
    pub rows: usize,
}

/// The marked rows, counted by the first column that can group them, the largest group first. A short query may select
/// more rows than expected: this shows it.
fn marked_groups(scene: Scene<'_>) -> Option<String> {
    let viewer = scene.ui.table.as_ref()?;
    let loaded = viewer.loaded()?;
    let table = &loaded.table;
    let column = table.columns().iter().position(|column| column.group)?;
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for row in viewer.browse.marked_rows() {
        *counts.entry(table.cell(row, column)).or_default() += 1;
    }
    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, count)| Reverse(*count));
    let more = counts.len().saturating_sub(GROUPS_SHOWN);
    counts.truncate(GROUPS_SHOWN);
    let mut groups: Vec<String> = counts
        .into_iter()
        .map(|(name, count)| format!("{} ({count})", scene.theme.clean(name)))
        .collect();
    if more > 0 {
        groups.push(format!("and {more} others"));
    }
    Some(groups.join(", "))
}

impl DialogContent for TakeRows {
    fn options(&self) -> DialogOptions {
        DialogOptions::confirm("answer")
    }

    /// Shows the question, the answer, and how many rows it selects.
    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        if let Some(input) = model::input(state, &self.input) {
            doc.text(TextRole::Strong, &input.title);
            if let Some(help) = &input.help {
                doc.text(TextRole::Warn, &RenderContext::local(state).display(help));
            }
        }
        doc.gap();
        if self.rows == 0 {
            let text = "No row is marked: this withdraws the earlier answer.";
            doc.text(TextRole::Plain, text);
        } else {
            let groups = marked_groups(scene).unwrap_or_default();
            doc.labelled("rows    ", TextRole::Strong, &self.rows.to_string());
            doc.labelled("groups  ", TextRole::Strong, &groups);
            doc.fact("answer  ", &self.answer);
        }
        "Answer with these rows?".to_owned()
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        if let Some(step) = correction::correctable_step_of_input(situation.state, &self.input) {
            ui.table = None;
            return correction::apply(situation.state, ui, &step.id, &self.input, &self.answer);
        }
        let given = if self.answer.is_empty() {
            GivenAnswer::Withdrawn
        } else {
            GivenAnswer::Text(self.answer.clone())
        };
        ui.send_and_wait(Command::Answer {
            input: self.input.clone(),
            given,
        });
    }

    fn on_accepted(&self, ui: &mut UiState) {
        ui.table = None;
    }
}
