//! The news that the first page after a resume begins with.

use super::decision::Fact;
use crate::report::status::{Losses, describe_done};
use runbook::kind::loss::Topic;
use session::{SinceInterruption, State};

/// How far the session had come, and what has changed since. Empty once a person has decided anything.
pub fn news(state: &State) -> Vec<Fact> {
    let Some(since) = state.since_interruption() else {
        return Vec::new();
    };
    let mut before = Vec::from_iter(describe_done(state));
    before.extend(state.recovered_results.iter().map(|result| {
        format!(
            "“{}” succeeded before the interruption.",
            super::model::title(state, &result.step)
        )
    }));
    let losses = Losses::new(state);
    if state.point_of_no_return().is_some() && losses.facts().has_owners {
        before.push(losses.say(Topic::Amount) + ".");
    }
    before.extend(state.describe_undone_at_pause());
    let since = match since {
        SinceInterruption::NothingToCheck | SinceInterruption::OwnStop => None,
        SinceInterruption::Checking => Some("Firstlight is checking what has changed."),
        SinceInterruption::Unchanged => Some("Checked again: what was done still holds."),
        SinceInterruption::Unknown => Some("Not everything could be checked again."),
        SinceInterruption::Changed => Some("The cluster has changed."),
    };
    let mut rows = vec![Fact::new("Before", &before.join(" "))];
    rows.extend(since.map(|text| Fact::new("Since", text)));
    rows
}
