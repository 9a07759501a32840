//! Excludes dead hosts, includes them again, and marks them as repaired. The session decides whether that is possible.

use crate::{dialog::ReasonFor, keys::handlers::Situation, ui_state::UiState};
use runbook::model::LOCAL;
use session::{Finding, RowStatus, StepRow};

/// True if the status of this host suggests that it is dead.
pub fn seems_dead(row: &StepRow) -> bool {
    match &row.status {
        RowStatus::Stopped { .. } | RowStatus::Verifying { .. } if row.is_service_absent => true,
        RowStatus::Stopped { .. } => row.silent_host() == Some(&row.host),
        RowStatus::InDoubt { .. } => true,
        RowStatus::Verifying { .. } => {
            let mut observation = row
                .gates
                .iter()
                .filter_map(|gate| gate.observation.as_ref());
            row.silent_host().is_none_or(|silent| *silent == row.host)
                && observation.any(|observation| observation.finding == Finding::Unknown)
        }
        _ => false,
    }
}

/// Returns the effect of `x`: exclude, include or repair, and which host.
pub fn host_action(situation: Situation<'_>, ui: &UiState) -> Option<ReasonFor> {
    let state = situation.state;
    let chosen = ui.chosen_host().filter(|host| host.as_str() != LOCAL);
    if state.is_over() {
        let follow_ups = state.follow_ups();
        let follow_up = follow_ups
            .iter()
            .find(|follow_up| Some(&follow_up.host) == chosen)
            .or(follow_ups.first());
        return follow_up.map(|follow_up| ReasonFor::MarkRepaired(follow_up.host.clone()));
    }
    let (step, _) = ui.shown_step(state)?;
    let dead = step.rows.iter().find(|row| seems_dead(row));
    let returned = state.running_excluded_host().map(|excluded| &excluded.host);
    // A host that is back comes first, unless the engineer has selected another one with a problem.
    let troubled = chosen
        .filter(|host| state.exclusion(host).is_some() || step.row(host).is_some_and(seems_dead));
    let candidate = troubled.or(returned).or(dead.map(|row| &row.host));
    let host = candidate.or(chosen)?.clone();
    Some(match state.exclusion(&host) {
        None => ReasonFor::ExcludeHost(host),
        // It cannot be included any more, because a change was made without it. It can only be repaired.
        Some(excluded) if excluded.has_returned() && state.why_cannot_include(&host).is_some() => {
            ReasonFor::MarkRepaired(host)
        }
        Some(_) => ReasonFor::IncludeHost(host),
    })
}

pub fn is_available(situation: Situation<'_>, ui: &UiState) -> bool {
    match host_action(situation, ui) {
        Some(ReasonFor::MarkRepaired(_)) => true,
        Some(ReasonFor::IncludeHost(host)) => situation.state.why_cannot_include(&host).is_none(),
        Some(ReasonFor::ExcludeHost(host)) => {
            let row = situation
                .state
                .current_step()
                .and_then(|step| step.row(&host));
            row.is_some_and(seems_dead) && situation.state.why_cannot_exclude(&host).is_none()
        }
        _ => false,
    }
}

/// The label of the key, with the host's name.
pub fn key_label(situation: Situation<'_>, ui: &UiState) -> Option<String> {
    Some(match host_action(situation, ui)? {
        ReasonFor::ExcludeHost(host) => format!("exclude {host}"),
        ReasonFor::IncludeHost(host) => format!("include {host}"),
        ReasonFor::MarkRepaired(host) => format!("{host} is repaired"),
        _ => return None,
    })
}
