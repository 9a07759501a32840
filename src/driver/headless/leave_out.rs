//! Tells the hosts of the inventory in `leave_out` from the machines that a step with `excludes` names.

use super::AnswersFile;
use runbook::model::{HostName, Step};
use session::{Need, RenderContext, State, Turn};

fn excluded_by(state: &State, step: &Step) -> Vec<HostName> {
    let names = RenderContext::local(state).render_if_known(step.excludes.as_ref());
    names
        .iter()
        .flat_map(|names| names.split_whitespace())
        .map(HostName::from)
        .collect()
}

/// Says how a file does without the hosts that block a step, if the others are enough.
pub(super) fn hint(state: &State, step: &Step) -> String {
    let rows = state.step(&step.id).into_iter().flat_map(|step| &step.rows);
    let causes = rows
        .flat_map(|row| &row.gates)
        .filter_map(session::GateState::cause);
    let hosts = causes.flat_map(session::Cause::dispensable_hosts);
    let entries: Vec<_> = hosts.map(|host| format!("{host}: WHY")).collect();
    if entries.is_empty() {
        return String::new();
    }
    format!(
        " The others are enough: to go on with them, stop the service there, and write `leave_out: {{ {} }}`",
        entries.join(", ")
    )
}

impl AnswersFile {
    /// Without such a step, every name has to be a host.
    pub fn hosts_to_exclude(&self, state: &State) -> impl Iterator<Item = (&HostName, &String)> {
        let may_be_outside = || (state.runbook().all_steps()).any(|step| step.excludes.is_some());
        let aborts = self.abort_after.is_some() || state.end_reason().is_some();
        self.leave_out
            .iter()
            .filter(move |(host, _)| match state.inventory().host(host) {
                None => !may_be_outside(),
                // Without `remain`, only an undo can go on without a host.
                Some(_) => !aborts || state.has_quorum_rule(host) || state.holds_up_undo(host),
            })
    }

    /// Finds a mistyped name, once the steps have said who is outside the inventory.
    pub fn unknown_exclusion(&self, state: &State) -> Option<String> {
        let outside: Vec<_> = state
            .runbook()
            .all_steps()
            .flat_map(|step| excluded_by(state, step))
            .collect();
        let name = self
            .leave_out
            .keys()
            .find(|name| state.inventory().host(name).is_none() && !outside.contains(name))?;
        Some(format!(
            "{name} cannot be excluded: neither the inventory nor the cluster has it. Correct `leave_out`"
        ))
    }

    /// Returns each reason why a later step would refuse `leave_out`, and whether that is certain.
    pub fn exclusion_refusals(&self, state: &State, turn: &Turn<'_>) -> Vec<(String, bool)> {
        let mut all = Vec::new();
        if !turn.need.is_no() {
            let missing = self.missing_exclusions(state, turn.step);
            all.extend(missing.map(|why| (why, turn.need == Need::Yes)));
        }
        if let Some(names) = &turn.step.excludes
            && let Some(why) = self.unknown_exclusion(state)
        {
            if RenderContext::local(state).is_unforeseen(names) {
                let why = "`leave_out` has a name outside the inventory, and only the run can tell whether the cluster has it";
                all.push((why.to_owned(), false));
            } else {
                all.push((why, true));
            }
        }
        all
    }

    /// Says what the file lacks to confirm a step with `excludes`.
    pub fn missing_exclusions(&self, state: &State, step: &Step) -> Option<String> {
        let mut missing = excluded_by(state, step);
        missing.retain(|name| !self.leave_out.contains_key(name));
        let entries: Vec<_> = missing.iter().map(|name| format!("{name}: WHY")).collect();
        (!entries.is_empty()).then(|| {
            let why = RenderContext::local(state).display(&step.why);
            format!(
                "step `{}`: {}. {why} If they stay off, write `leave_out: {{ {} }}`",
                step.id,
                step.title,
                entries.join(", ")
            )
        })
    }
}
