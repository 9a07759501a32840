//! What the earlier sessions on this machine have decided about the files of this cluster.

use crate::{SourceEntry, SourceSurvey, SourcesOutputs, ranking::EarlierUse, verify::Verified};
use actions::prelude::*;
use session::{RecordedAnswer, RenderContext, State};

/// The entry that a session has chosen to restore.
pub fn restored_entry(state: &State) -> Option<SourceEntry> {
    let (_, input) = state.runbook().input(&"source".into())?;
    match RenderContext::local(state).answer(input)? {
        RecordedAnswer::Picked { entry, .. } => SourceEntry::from_json(&entry),
        RecordedAnswer::Text(_) | RecordedAnswer::Secret => None,
    }
}

impl SourceSurvey {
    /// Only the last restore counts, and the attempts that have failed since.
    pub(crate) fn mind_earlier_sessions(&mut self, context: &Context<'_>) {
        for state in &context.env.earlier_sessions {
            let Some(restored) = restored_entry(state) else {
                continue;
            };
            if state.outputs.contains_key(&"now".into()) {
                let offered = state
                    .results::<SourcesOutputs>("found")
                    .flat_map(|found| found.files);
                for newer in offered.filter(|entry| entry.revision > restored.revision) {
                    let snapshots = self.sources.iter_mut().filter(|one| one.is_snapshot());
                    for same in snapshots.filter(|one| one.database.sha256 == newer.sha256) {
                        same.earlier = Some(EarlierUse::PassedOver);
                    }
                }
                return;
            }
            if state
                .results::<Verified>("verified")
                .any(|found| !found.is_same)
            {
                for same in self
                    .sources
                    .iter_mut()
                    .filter(|one| one.name == restored.name)
                {
                    same.earlier = Some(EarlierUse::NotServed);
                }
            }
        }
    }
}
