//! Builds the parts of requests that come from the session: earlier outputs, and the check for missing programs.

use std::sync::Arc;

use serde_json::json;

use super::Draft;
use crate::{
    CheckRequest, Context, EarlierOutputs, KEEPER, LEFT_OUT, OWN_STOPS, Purpose,
    gate::LOOK_TIMEOUT_MS,
    later_actions::needed_programs,
    state::{Life, RowStatus},
};
use runbook::{
    kind::{Kind, MISSING_PROGRAMS, Role},
    model::{HostName, LOCAL, Register, StepId},
    template::render_known_kind,
};

/// With more hosts than this, each host checks only its own programs.
const LOOKED_AT_MAX: usize = 12;

impl Draft<'_> {
    /// Creates a check with the usual time limit.
    pub(super) fn check(
        &self,
        purpose: Purpose,
        host: &HostName,
        kind: Kind,
        after_ms: u64,
    ) -> CheckRequest {
        CheckRequest {
            purpose,
            host: host.clone(),
            known: self.known_for(&kind),
            kind,
            after_ms,
            timeout_ms: LOOK_TIMEOUT_MS,
        }
    }

    /// The complete outputs of earlier steps that an action or a check needs.
    pub(super) fn known_for(&self, kind: &Kind) -> EarlierOutputs {
        let mut outputs = EarlierOutputs::new();
        for name in kind.registers() {
            let register = Register::from(name);
            let by_host = self
                .state
                .outputs
                .get(&register)
                .cloned()
                .unwrap_or_default();
            outputs.insert(register, Arc::unwrap_or_clone(by_host));
        }
        if kind.needs_own_stops() {
            outputs.insert(Register::from(OWN_STOPS), self.state.own_stops());
        }
        if !self.state.left_out.is_empty() {
            let reasons = self
                .state
                .left_out
                .iter()
                .map(|excluded| (excluded.host.clone(), excluded.reason.clone().into()));
            outputs.insert(Register::from(LEFT_OUT), reasons.collect());
        }
        outputs
    }

    /// As [`Self::earlier_outputs`], for an action on a host. An undo also gets the action that made the files in its
    /// way.
    pub(super) fn known_on(&self, host: &HostName, kind: &Kind) -> EarlierOutputs {
        let mut outputs = self.known_for(kind);
        if let Some(Role::Restores { to, .. }) = kind.role()
            && let Some(creator) = self.keeper(host, to.as_str())
        {
            outputs.insert(
                Register::from(KEEPER),
                [(host.clone(), json!(creator))].into(),
            );
        }
        outputs
    }

    /// Before the first change of the session, checks that all programs for the rest of the procedure are there. If
    /// some are missing, the engineer can run the step again to continue without them.
    pub(super) fn programs_guard(&self, id: &StepId, host: &HostName) -> Option<Kind> {
        let row = self.state.row(id, host);
        let was_reported = row
            .is_some_and(|row| matches!(&row.status, RowStatus::Stopped { why, .. } if why.contains(MISSING_PROGRAMS)));
        if was_reported || self.state.has_run_a_change() || self.state.life != Life::Walking {
            return None;
        }
        let steps = self.state.runbook().all_steps();
        let steps: Vec<_> = steps.skip_while(|step| &step.id != id).collect();
        let groups = self.state.inventory().groups.keys();
        let mut hosts: Vec<HostName> = groups
            .flat_map(|group| self.state.hosts_of(group))
            .collect();
        // All hosts check before one of them starts.
        if hosts.len() > LOOKED_AT_MAX {
            hosts = vec![host.clone()];
        }
        hosts.push(HostName::from(LOCAL));
        hosts.sort();
        hosts.dedup();
        let programs: Vec<_> = hosts
            .iter()
            .flat_map(|host| needed_programs(&self.state, host, &steps))
            .collect();
        (!programs.is_empty()).then(|| Kind::programs_exist(programs))
    }

    fn keeper(&self, host: &HostName, path: &str) -> Option<Kind> {
        let context = Context::new(&self.state, host);
        let mut actions = self
            .state
            .runbook()
            .all_steps()
            .flat_map(|step| &step.actions);
        let creator = actions.find(|action| {
            let owned = action
                .kind
                .keeps()
                .and_then(|owned| context.text(owned).ok());
            owned.is_some_and(|owned| owned.trim_end_matches('/') == path.trim_end_matches('/'))
        });
        let mut creator = creator?.kind.clone();
        render_known_kind(&mut creator, &context);
        Some(creator)
    }
}
