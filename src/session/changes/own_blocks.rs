//! Start blocks by the inventory's own `hold` command. No check can see such a block, so the command runs again whenever
//! someone may have lifted it: after a resume, after a repeated stop, before a step destroys data, and before leaving.

use crate::{
    State,
    decide::{DecideResult, DecisionDraft, Refusal},
};
use runbook::{
    inventory::ServiceTemplates,
    kind::{Kind, Role},
    model::{Danger, HostName, Step, StepId},
};

#[derive(Debug, Clone)]
pub(crate) struct OwnBlock {
    /// The action that has set it.
    kind: Kind,
    service: String,
    trust: Trust,
}

#[derive(Debug, Clone, PartialEq)]
enum Trust {
    Set,
    Doubted,
    Renewing,
    Failed(String),
}

impl State {
    pub(crate) fn note_block(&mut self, host: &HostName, kind: &Kind) {
        let Some(Role::Blocks {
            service,
            is_release: false,
            ..
        }) = kind.role()
        else {
            return;
        };
        self.blocked_hosts.insert(host.clone());
        let templates = self.inventory().services.get(service.as_str());
        if templates.is_some_and(ServiceTemplates::uses_own_hold) {
            let block = OwnBlock {
                kind: kind.clone(),
                service: service.to_string(),
                trust: Trust::Set,
            };
            self.own_blocks.insert(host.clone(), block);
        }
    }

    pub(crate) fn doubt_all_blocks(&mut self) {
        for block in self.own_blocks.values_mut() {
            block.trust = Trust::Doubted;
        }
    }

    pub(crate) fn doubt_blocks_before(&mut self, step: &StepId) {
        if (self.runbook_step(step)).is_some_and(|model| model.danger == Danger::Destroys) {
            self.doubt_all_blocks();
        }
    }

    /// A service that had to be stopped again was started by someone who may have lifted its block.
    pub(crate) fn doubt_block(&mut self, host: &HostName) {
        self.set_trust(host, Trust::Doubted);
    }

    pub(crate) fn renewal_started(&mut self, host: &HostName) {
        self.set_trust(host, Trust::Renewing);
    }

    pub(crate) fn block_failed(&mut self, host: &HostName, why: &str) {
        self.set_trust(host, Trust::Failed(why.to_owned()));
    }

    fn set_trust(&mut self, host: &HostName, trust: Trust) {
        if let Some(block) = self.own_blocks.get_mut(host) {
            block.trust = trust;
        }
    }

    pub(crate) fn has_failed_block(&self, host: &HostName) -> bool {
        (self.own_blocks.get(host)).is_some_and(|block| matches!(block.trust, Trust::Failed(_)))
    }

    pub(crate) fn needed_blocks(&self) -> Vec<(HostName, Kind)> {
        let hosts = self.own_blocks.keys();
        let blocks =
            hosts.filter_map(|host| Some((host.clone(), self.needed_block(host)?.kind.clone())));
        blocks.collect()
    }

    /// The block of a host, if it is still meant to be there, and its command would stop nothing that has to run.
    fn needed_block(&self, host: &HostName) -> Option<&OwnBlock> {
        let block = self.own_blocks.get(host)?;
        let is_listed = self.open_changes().any(|entry| {
            &entry.host == host && matches!(entry.kind.role(), Some(Role::Blocks { .. }))
        });
        let last = (self.service_changes.iter())
            .rfind(|change| &change.host == host && change.service == block.service);
        let is_harmless = last.is_some_and(|last| !last.is_start)
            || self.inventory().services.get(&block.service)?.runs_held();
        (self.blocked_hosts.contains(host) && is_listed && is_harmless).then_some(block)
    }
}

impl DecisionDraft<'_> {
    /// Waits until the cluster is known to be as the session has left it: a colleague may have brought it back.
    pub(crate) fn renew_doubted_blocks(&mut self) -> DecideResult {
        let state = &self.state;
        if state.is_paused
            || state.is_busy()
            || !state.attempts.is_empty()
            || !state.rechecking.is_empty()
            || state.relevant_drift().next().is_some()
            || (state.current_step()).is_none_or(|step| step.reopen_reason.is_some())
        {
            return Ok(());
        }
        let doubted = state.own_blocks.keys().filter_map(|host| {
            let block = state.needed_block(host)?;
            (block.trust == Trust::Doubted).then(|| (host.clone(), block.kind.clone()))
        });
        for (host, kind) in doubted.collect::<Vec<_>>() {
            self.start_renewal(&host, kind)?;
        }
        Ok(())
    }

    /// True if a change has to wait for a block. One that destroys data does not begin without it.
    pub(crate) fn waits_for_block(
        &mut self,
        model: &Step,
        host: &HostName,
    ) -> Result<bool, Refusal> {
        let mut blocks = self.state.own_blocks.values();
        let is_renewing = blocks.any(|block| block.trust == Trust::Renewing);
        let row = self.state.row(&model.id, host);
        let has_stopped = row.is_some_and(|row| row.status.is_stopped());
        let begins_to_destroy =
            model.danger == Danger::Destroys && row.is_some_and(|row| !row.has_acted);
        let block = self.state.needed_block(host).filter(|_| begins_to_destroy);
        let Some(OwnBlock { kind, trust, .. }) = block.cloned() else {
            return Ok(is_renewing);
        };
        match trust {
            Trust::Set | Trust::Renewing => return Ok(is_renewing),
            Trust::Failed(why) if !has_stopped => {
                let why = format!("its start could not be blocked again: {why}");
                self.stop_row(&model.id, host, why)?;
            }
            _ if self.state.runs_side_action_on(host) => {}
            Trust::Doubted | Trust::Failed(_) => {
                if has_stopped {
                    self.restart_rows(&model.id, vec![host.clone()])?;
                }
                self.start_renewal(host, kind)?;
            }
        }
        Ok(true)
    }
}
