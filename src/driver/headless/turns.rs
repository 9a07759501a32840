//! Fits an answers file to the groups that go host by host. An id counts for every host, unless the file also has
//! `ID@HOST`.

use std::collections::BTreeMap;

use super::AnswersFile;
use runbook::model::{InputId, Runbook, StepId};

impl AnswersFile {
    /// Returns `None` if the runbook has no such group.
    pub(super) fn for_turns(&self, runbook: &Runbook) -> Option<Self> {
        let steps = runbook
            .all_steps()
            .filter(|step| step.id.host_of_turn().is_some());
        let steps: Vec<_> = steps.collect();
        steps.first()?;
        let mut fitted = self.clone();
        let ids = || {
            steps
                .iter()
                .map(|step| (StepId::from(step.id.written()), &step.id))
        };
        for texts in [&mut fitted.phrases, &mut fitted.skip, &mut fitted.overrides] {
            spread(texts, ids());
        }
        fitted
            .run
            .only
            .retain(|id| ids().all(|(written, _)| written.0 != *id));
        let allowed = ids().filter(|(written, _)| self.run.only.contains(&written.0));
        fitted.run.only.extend(allowed.map(|(_, id)| id.0.clone()));
        // The step is over when its last host is.
        if let Some((_, last)) =
            ids().rfind(|(written, _)| Some(written) == self.abort_after.as_ref())
        {
            fitted.abort_after = Some(last.clone());
        }
        fitted.inputs = (self.inputs.iter())
            .map(|(id, text)| {
                let own = Some(id.without_dots()).filter(|own| runbook.input(own).is_some());
                (own.unwrap_or_else(|| id.clone()), text.clone())
            })
            .collect();
        let inputs = steps.iter().flat_map(|step| &step.inputs);
        spread(
            &mut fitted.inputs,
            inputs.map(|input| (InputId::from(input.id.written()), &input.id)),
        );
        Some(fitted)
    }
}

/// `ids` has each written id with that of one of its turns.
fn spread<'a, Id: Ord + Clone + 'a>(
    texts: &mut BTreeMap<Id, String>,
    ids: impl Iterator<Item = (Id, &'a Id)>,
) {
    let given = texts.clone();
    for (written, id) in ids {
        if let Some(text) = given.get(&written) {
            texts.entry(id.clone()).or_insert_with(|| text.clone());
            texts.remove(&written);
        }
    }
}
