//! The results of checks that stand behind a step, for a person who has to confirm it.

use crate::{Finding, Stamp, State, StepState};
use runbook::model::{HostName, LOCAL, StepId};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProofResult {
    Found(Finding),
    Overridden,
    NotChecked,
}

/// One gate, on the hosts where it has the same result.
#[derive(Debug, Clone)]
pub struct Proof<'a> {
    pub step: &'a StepId,
    pub say: &'a str,
    pub result: ProofResult,
    pub hosts: Vec<&'a HostName>,
    /// What was found on the first of them.
    pub message: &'a str,
    /// The oldest of their results.
    pub at: Option<Stamp>,
    /// The gate's position in its step.
    pub gate: usize,
}

impl Proof<'_> {
    pub fn has_passed(&self) -> bool {
        self.result == ProofResult::Found(Finding::Holds)
    }
}

impl State {
    /// The gates that later steps rely on, and those since the previous item of the checklist began, as far as their
    /// results still stand. A team's step does not count as that item.
    pub fn proofs_before(&self, id: &StepId) -> Vec<Proof<'_>> {
        let items = self.runbook().items();
        let previous = items
            .iter()
            .take_while(|item| !item.has(id))
            .filter(|item| !item.first.id.is_of_team())
            .filter(|item| {
                item.steps
                    .iter()
                    .any(|model| self.step(&model.id).is_some_and(StepState::is_done))
            });
        let from = previous
            .last()
            .and_then(|item| self.position(&item.first.id))
            .unwrap_or(0);
        let earlier = self
            .all_steps()
            .take_while(|step| step.id != *id)
            .enumerate();
        earlier
            .filter(|(at, step)| step.is_done() && *at >= from || self.is_relied_on(step))
            .flat_map(|(_, step)| self.standing_proofs(step))
            .collect()
    }

    /// A later start or stop on a host ends whatever was seen there, and a change by someone else makes it unknown. Only a
    /// result that is relied on is checked again, and so stays.
    fn standing_proofs<'a>(&'a self, step: &'a StepState) -> Vec<Proof<'a>> {
        let mut proofs = self.proofs_of(step);
        if self.is_relied_on(step) {
            return proofs;
        }
        let later: Vec<_> = self
            .service_changes
            .iter()
            .filter(|change| {
                !change.changed_nothing && self.position(&change.step) > self.position(&step.id)
            })
            .collect();
        let mut overtaken = Vec::new();
        for proof in proofs.iter_mut().filter(|proof| proof.has_passed()) {
            let Some(at) = proof.at else { continue };
            proof.hosts.retain(|host| {
                !later.iter().any(|change| {
                    change.finished_at.utc_ms >= at.utc_ms
                        && (change.host == **host || host.as_str() == LOCAL)
                })
            });
            let changed = proof
                .hosts
                .extract_if(.., |host| self.picture.has_news(host, at));
            for host in changed.collect::<Vec<_>>() {
                overtaken.push(Proof {
                    result: ProofResult::Found(Finding::Unknown),
                    hosts: vec![host],
                    message: self.describe_news(host),
                    ..*proof
                });
            }
        }
        proofs.extend(overtaken);
        proofs.retain(|proof| !proof.hosts.is_empty());
        proofs
    }

    fn describe_news(&self, host: &HostName) -> &'static str {
        if host.as_str() == LOCAL {
            "true earlier, but a host has changed"
        } else if self.picture.silent_hosts().any(|silent| silent == host) {
            "the host does not answer now"
        } else {
            "true earlier, but the host has changed"
        }
    }

    /// The gates of a step, as far as they have begun. A later result of a gate replaces the first.
    pub fn proofs_of<'a>(&'a self, step: &'a StepState) -> Vec<Proof<'a>> {
        let mut proofs: Vec<Proof<'a>> = Vec::new();
        for row in step.rows.iter().filter(|row| self.is_in_place(step, row)) {
            for (gate, own) in row
                .gates
                .iter()
                .enumerate()
                .filter(|(_, own)| own.rendered.not_needed.is_none())
            {
                let drift = self.drift.iter().find(|drift| {
                    (&drift.step, &drift.host, drift.gate) == (&step.id, &row.host, gate)
                });
                let (result, message, at) = match (&own.override_reason, drift, &own.observation) {
                    (Some(reason), ..) => (ProofResult::Overridden, reason.as_str(), None),
                    (_, Some(drift), _) => (
                        ProofResult::Found(drift.finding),
                        drift.message.as_str(),
                        None,
                    ),
                    (.., Some(seen)) => (
                        ProofResult::Found(seen.finding),
                        seen.message.as_str(),
                        self.repassed_at
                            .get(&(step.id.clone(), row.host.clone(), gate))
                            .copied()
                            .into_iter()
                            .chain([seen.checked_at])
                            .max_by_key(|at| at.utc_ms),
                    ),
                    _ => (ProofResult::NotChecked, "", None),
                };
                let say = own.rendered.say.as_str();
                match proofs
                    .iter_mut()
                    .find(|proof| (proof.gate, proof.say, proof.result) == (gate, say, result))
                {
                    Some(proof) => {
                        proof.hosts.push(&row.host);
                        proof.at = proof.at.into_iter().chain(at).min_by_key(|at| at.utc_ms);
                    }
                    None => proofs.push(Proof {
                        step: &step.id,
                        say,
                        result,
                        hosts: vec![&row.host],
                        message,
                        at,
                        gate,
                    }),
                }
            }
        }
        proofs.sort_by_key(|proof| proof.gate);
        proofs
    }
}
