//! Files and directories that this session has renamed for good, and whether they are still there.

use crate::{Finding, RenderContext, RowStatus, State, UndoStatus};
use runbook::{kind::Role, model::HostName};

/// A file or directory that was renamed and that no undo restores.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AsidePath {
    pub host: HostName,
    /// Its new path.
    pub path: String,
    /// The reason, if it is gone: the person who removed it, or the time at which it was missing.
    pub gone_reason: Option<String>,
}

/// Everything that was renamed for good, oldest first.
pub fn aside_paths(state: &State) -> Vec<AsidePath> {
    // An interrupted rename that had not happened has left nothing. It ran again, under another name.
    let settled = state
        .undo
        .iter()
        .filter(|entry| matches!(entry.status, UndoStatus::Settled { .. }) && !entry.is_partial);
    // An undo also renames what it finds in its way.
    let replaced = state.undo.iter().filter_map(|entry| match &entry.status {
        UndoStatus::Undone { replaced, .. } => Some((entry.host.clone(), replaced.clone()?)),
        _ => None,
    });
    let moved = settled.filter_map(|entry| match entry.kind.role()? {
        Role::Restores { from, .. } => Some((entry.host.clone(), from?.as_str().to_owned())),
        _ => None,
    });
    moved
        .chain(replaced)
        .map(|(host, path)| AsidePath {
            gone_reason: removed_by_step(state, &host, &path)
                .or_else(|| missing_at_last_check(state, &host, &path)),
            host,
            path,
        })
        .collect()
}

/// The renamed files and directories that are still there, as far as this session knows: host and path.
pub fn remaining_aside_paths(state: &State) -> Vec<(HostName, String)> {
    aside_paths(state)
        .into_iter()
        .filter(|file| file.gone_reason.is_none())
        .map(|file| (file.host, file.path))
        .collect()
}

/// The copies of directories that this session made next to the originals and that no undo removes: host and path. A
/// copy from another host is no backup: it replaces what was lost.
pub fn backup_copies(state: &State) -> Vec<(HostName, String)> {
    let mut copies = Vec::new();
    for (step, model) in state.steps_with_models() {
        if model.undo.why_not_undone().is_none() {
            continue;
        }
        for row in step.rows.iter().filter(|row| row.has_acted) {
            let context = RenderContext::new(state, &row.host);
            let finished_actions = match row.status {
                RowStatus::Done { .. } | RowStatus::Verifying { .. } => model.actions.len(),
                _ => row.next_action,
            };
            for action in model.actions.iter().take(finished_actions) {
                let runs = context
                    .applies_if_known(action.when.as_ref())
                    .unwrap_or(false);
                if let Some(Role::Creates {
                    path: destination,
                    is_backup: true,
                }) = action.kind.role()
                    && runs
                    && let Ok(path) = context.render(destination)
                {
                    copies.push((row.host.clone(), path));
                }
            }
        }
    }
    copies
}

/// Names the step that has removed a path on this host.
fn removed_by_step(state: &State, host: &HostName, path: &str) -> Option<String> {
    let context = RenderContext::new(state, host);
    state.steps_with_models().find_map(|(step, model)| {
        let row = step.row(host)?;
        let index = model.action_kinds().position(|kind| match kind.role() {
            Some(Role::Deletes(deleted)) => {
                context.render(deleted).is_ok_and(|deleted| deleted == path)
            }
            _ => false,
        })?;
        let is_done = row.next_action > index || row.status.is_done();
        is_done.then(|| format!("removed by “{}”", model.title))
    })
}

/// Says that a path is gone if the last check of it did not find it.
fn missing_at_last_check(state: &State, host: &HostName, path: &str) -> Option<String> {
    let rows = state
        .steps
        .iter()
        .filter_map(|step| Some((step, step.row(host)?)));
    let checks = rows.flat_map(|(step, row)| {
        row.gates
            .iter()
            .enumerate()
            .map(move |(index, gate)| (step, index, gate))
    });
    let checks = checks.filter_map(|(step, index, gate)| {
        let Role::ExpectsPath {
            path: checked_path,
            exists,
        } = gate.rendered.kind.role()?
        else {
            return None;
        };
        if checked_path.as_str() != path {
            return None;
        }
        // A recheck replaces the first finding.
        let recheck = state
            .drift
            .iter()
            .find(|drift| drift.step == step.id && &drift.host == host && drift.gate == index);
        let observation = gate.observation.as_ref()?;
        let finding = recheck.map_or(observation.finding, |recheck| recheck.finding);
        (finding != Finding::Unknown).then_some((
            recheck.is_some(),
            observation.checked_at.utc_ms,
            (finding == Finding::Holds) == exists,
        ))
    });
    let (.., is_present) = checks.max_by_key(|(is_recheck, time, _)| (*is_recheck, *time))?;
    (!is_present).then(|| "someone else has removed it".to_owned())
}
