//! The checks behind a dangerous step, summed up by host. A tick always stands for results that still hold.

use crate::drawing::compose::{grouped, unique};
use engine::LeaderDisplay;
use runbook::model::{Danger, HostName, LOCAL, Step, StepId, Target};
use session::{Finding, Proof, ProofResult, RenderContext, Stamp, State};

/// If the runbook names no rows, this many steps get one.
const ROWS_MAX: usize = 3;

#[derive(Default)]
pub struct ProofGrid<'a> {
    pub rows: Vec<GridRow<'a>>,
    /// Every check that has not passed.
    pub open: Vec<Proof<'a>>,
    pub passed: usize,
    /// When the oldest of them has passed.
    pub oldest: Option<Stamp>,
    /// The number of checks that run after the confirmation, right before the action.
    pub guards: usize,
}

pub struct GridRow<'a> {
    pub label: &'a str,
    /// The worst result on each host. A check of the whole cluster counts for all of them.
    pub cells: Vec<(&'a HostName, Finding)>,
}

impl<'a> ProofGrid<'a> {
    pub fn before(state: &'a State, model: &'a Step, leader: Option<&LeaderDisplay>) -> Self {
        if model.danger == Danger::Reads {
            return Self::default();
        }
        let proofs = proofs_before(state, model, leader);
        let rows = row_steps(state, model, &proofs)
            .into_iter()
            .map(|(label, steps)| {
                let own: Vec<_> = proofs
                    .iter()
                    .filter(|proof| steps.contains(&proof.step))
                    .collect();
                GridRow {
                    label,
                    cells: cells(&own),
                }
            });
        let rows = rows.filter(|row| !row.cells.is_empty()).collect();
        let (passed, open): (Vec<_>, Vec<_>) = proofs.into_iter().partition(Proof::has_passed);
        Self {
            rows,
            open,
            passed: passed.len(),
            oldest: passed
                .iter()
                .filter_map(|proof| proof.at)
                .min_by_key(|at| at.utc_ms),
            guards: model.guard.len(),
        }
    }

    pub fn hosts(&self) -> Vec<&'a HostName> {
        let cells = self.rows.iter().flat_map(|row| &row.cells);
        let mut hosts: Vec<_> = unique(cells.map(|(host, _)| *host)).collect();
        hosts.sort();
        hosts
    }
}

/// The session's proofs. If a step is for one host, and another one has been elected since, those of its host are in doubt.
pub fn proofs_before<'a>(
    state: &'a State,
    model: &Step,
    leader: Option<&LeaderDisplay>,
) -> Vec<Proof<'a>> {
    let mut proofs = state.proofs_before(&model.id);
    let (Target::Host(target), Some(leader)) = (&model.on, leader) else {
        return proofs;
    };
    let target = HostName(RenderContext::local(state).display(target));
    if leader.began_earlier || leader.host.as_ref().is_none_or(|host| *host == target.0) {
        return proofs;
    }
    for proof in &mut proofs {
        if proof.has_passed()
            && proof.hosts == [&target]
            && proof.at.is_some_and(|at| at.utc_ms < leader.since.utc_ms)
        {
            proof.result = ProofResult::Found(Finding::Unknown);
            proof.message = "another host has been elected since";
        }
    }
    proofs
}

/// The label of each row, and the steps whose checks it sums up.
fn row_steps<'a>(
    state: &'a State,
    model: &'a Step,
    proofs: &[Proof<'a>],
) -> Vec<(&'a str, Vec<&'a StepId>)> {
    if let Some(decision) = &model.decision
        && !decision.proof.is_empty()
    {
        return grouped(
            decision
                .proof
                .iter()
                .map(|(label, step)| (label.as_str(), step)),
        );
    }
    let steps: Vec<_> = unique(proofs.iter().map(|proof| proof.step)).collect();
    let last = steps.iter().skip(steps.len().saturating_sub(ROWS_MAX));
    last.map(|step| (super::model::title(state, step), vec![*step]))
        .collect()
}

fn cells<'a>(proofs: &[&Proof<'a>]) -> Vec<(&'a HostName, Finding)> {
    let mut hosts: Vec<_> = unique(proofs.iter().flat_map(|proof| proof.hosts.clone())).collect();
    if hosts.len() > 1 {
        hosts.retain(|host| host.as_str() != LOCAL);
    }
    let worst = |host: &HostName| {
        let mut own = proofs.iter().filter(|proof| {
            proof
                .hosts
                .iter()
                .any(|on| *on == host || on.as_str() == LOCAL)
        });
        if own.clone().all(|proof| proof.has_passed()) {
            Finding::Holds
        } else if own.any(|proof| proof.result == ProofResult::Found(Finding::Fails)) {
            Finding::Fails
        } else {
            Finding::Unknown
        }
    };
    hosts.into_iter().map(|host| (host, worst(host))).collect()
}
