//! Shows which results of earlier steps have changed.

use super::{DialogContent, DialogOptions};
use crate::{
    content::model,
    drawing::{compose::grouped, doc::Doc, theme::TextRole},
    view::Scene,
};
use session::Finding;

#[derive(Clone)]
pub struct Drift;

impl DialogContent for Drift {
    fn options(&self) -> DialogOptions {
        DialogOptions::FULL_SCREEN
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        doc.text(
            TextRole::Plain,
            "These results of earlier steps have changed, or could not be checked again:",
        );
        doc.gap();
        // If several checks of a host failed for the same reason, show one line.
        let unknown = state
            .relevant_drift()
            .filter(|drift| drift.finding == Finding::Unknown);
        let mut unchecked = grouped(unknown.map(|drift| ((&drift.host, &drift.message), drift)));
        unchecked.retain(|(_, drifts)| drifts.len() > 1);
        for ((host, why), drifts) in &unchecked {
            let count = drifts.len();
            let text = format!("{host}: {count} results could not be checked: {why}");
            doc.finding("", Finding::Unknown, &text);
        }
        for drift in state.relevant_drift() {
            if !unchecked.iter().any(|(_, drifts)| drifts.contains(&drift)) {
                let number = model::step_number(state, &drift.step);
                let text = format!(
                    "step {number} on {}: {}: {}",
                    drift.host, drift.description, drift.message
                );
                doc.finding("", drift.finding, &text);
            }
        }
        let open_steps = model::steps(state).filter(|(step, _)| !step.is_closed());
        for (why, steps) in grouped(
            open_steps.filter_map(|(step, model)| Some((step.reopen_reason.as_ref()?, model))),
        ) {
            doc.marked(
                TextRole::Warn,
                "! ",
                TextRole::Plain,
                &format!("has to run again, because {why}:"),
            );
            for model in steps {
                let name = format!("{} {}", model::step_number(state, &model.id), model.title);
                doc.marked(TextRole::Plain, "    ", TextRole::Plain, &name);
            }
        }
        "Changed since".to_owned()
    }
}
