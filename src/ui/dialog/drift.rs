//! Shows which results of earlier steps have changed.

use super::{Content, Form};
use crate::{compose::grouped, doc::Doc, model, theme::Role, view::Scene};
use session::Finding;

#[derive(Clone)]
pub struct Drift;

impl Content for Drift {
    fn form(&self) -> Form {
        Form::FULL_SCREEN
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        doc.text(
            Role::Plain,
            "These results of earlier steps have changed, or could not be checked again:",
        );
        doc.gap();
        // If several checks of a host failed for the same reason, show one line.
        let unknown = state
            .drift_that_counts()
            .filter(|drift| drift.finding == Finding::Unknown);
        let mut unchecked = grouped(unknown.map(|drift| ((&drift.host, &drift.seen), drift)));
        unchecked.retain(|(_, drifts)| drifts.len() > 1);
        for ((host, why), drifts) in &unchecked {
            let count = drifts.len();
            let text = format!("{host}: {count} results could not be checked: {why}");
            doc.finding("", Finding::Unknown, &text);
        }
        for drift in state.drift_that_counts() {
            if !unchecked.iter().any(|(_, drifts)| drifts.contains(&drift)) {
                let number = model::number(state, &drift.step);
                let text = format!(
                    "step {number} on {}: {}: {}",
                    drift.host, drift.say, drift.seen
                );
                doc.finding("", drift.finding, &text);
            }
        }
        let open_steps = model::steps(state).filter(|(step, _)| !step.is_closed());
        for (why, steps) in
            grouped(open_steps.filter_map(|(step, model)| Some((step.reopened.as_ref()?, model))))
        {
            doc.marked(
                Role::Warn,
                "! ",
                Role::Plain,
                &format!("has to run again, because {why}:"),
            );
            for model in steps {
                let name = format!("{} {}", model::number(state, &model.id), model.title);
                doc.marked(Role::Plain, "    ", Role::Plain, &name);
            }
        }
        "Changed since".to_owned()
    }
}
