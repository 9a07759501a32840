//! Excludes dead hosts, includes them again, and marks them as repaired. The session decides whether that is possible.

use super::{dialog::Reason, handlers::Situation, ui_state::UiState};
use runbook::model::LOCAL;
use session::{Finding, NOT_REACHED, Row, RowStatus};

/// [`NOT_REACHED`] in journals of earlier versions.
const NOT_REACHED_BEFORE: &str = "nothing was asked of it";

/// True if the status of this host suggests that it is dead.
pub fn seems_dead(row: &Row) -> bool {
    match &row.status {
        RowStatus::Stopped { why, .. } => {
            why.contains(NOT_REACHED) || why.contains(NOT_REACHED_BEFORE)
        }
        RowStatus::InDoubt { .. } => true,
        RowStatus::Verifying { .. } => {
            let mut observation = row.gates.iter().filter_map(|gate| gate.seen.as_ref());
            observation.any(|observation| observation.finding == Finding::Unknown)
        }
        _ => false,
    }
}

/// Returns the effect of `x`: exclude, include or repair, and which host.
pub fn meant(situation: Situation<'_>, ui: &UiState) -> Option<Reason> {
    let state = situation.state;
    let chosen = ui.chosen_host().filter(|host| host.as_str() != LOCAL);
    if state.is_over() {
        let follow_ups = state.open_ends();
        let follow_up = follow_ups
            .iter()
            .find(|follow_up| Some(&follow_up.host) == chosen)
            .or(follow_ups.first());
        return follow_up.map(|follow_up| Reason::MarkRepaired(follow_up.host.clone()));
    }
    let (step, _) = ui.shown_step(state)?;
    let dead = step.rows.iter().find(|row| seems_dead(row));
    let returned = state.runs_again().map(|excluded| &excluded.host);
    // A host that is back comes first, unless the engineer has selected another one with a problem.
    let troubled = chosen
        .filter(|host| state.is_left_out(host).is_some() || step.row(host).is_some_and(seems_dead));
    let candidate = troubled.or(returned).or(dead.map(|row| &row.host));
    let host = candidate.or(chosen)?.clone();
    Some(match state.is_left_out(&host) {
        None => Reason::ExcludeHost(host),
        // It cannot be included any more, because a change was made without it. It can only be repaired.
        Some(excluded) if excluded.answers_again() && state.keeps_out(&host).is_some() => {
            Reason::MarkRepaired(host)
        }
        Some(_) => Reason::IncludeHost(host),
    })
}

pub fn is_useful(situation: Situation<'_>, ui: &UiState) -> bool {
    match meant(situation, ui) {
        Some(Reason::MarkRepaired(_)) => true,
        Some(Reason::IncludeHost(host)) => situation.state.keeps_out(&host).is_none(),
        Some(Reason::ExcludeHost(host)) => {
            let row = situation.state.current().and_then(|step| step.row(&host));
            row.is_some_and(seems_dead) && situation.state.keeps_in(&host).is_none()
        }
        _ => false,
    }
}

/// The label of the key, with the host's name.
pub fn label(situation: Situation<'_>, ui: &UiState) -> Option<String> {
    Some(match meant(situation, ui)? {
        Reason::ExcludeHost(host) => format!("exclude {host}"),
        Reason::IncludeHost(host) => format!("include {host}"),
        Reason::MarkRepaired(host) => format!("{host} is repaired"),
        _ => return None,
    })
}
