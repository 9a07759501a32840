//! `doctor` for Aurora. Every check that a restore makes comes from its runbook. [`scheduler_host`], [`scheduler`] and
//! [`cluster`] add those that no step makes, such as clocks.

mod blocked_starts;
mod can_start;
mod cluster;
mod deleted_log;
mod frameworks;
mod log_place;
mod login;
pub mod readiness;
mod scheduler;
mod scheduler_host;
mod scheduler_log;
mod stale_replicas;
mod tasks;
use std::{collections::BTreeMap, sync::Arc};

use super::survey::GROUP;
use crate::doctor::{
    CHECK_TIMEOUT, Doctor, ReturnedHostProblems, active_session,
    check_up::{CheckKind, CheckRow, CheckState, CheckUp, RowReason},
    excluded_hosts,
    host::{self, CheckedHost},
    plans,
};
use actions::StartBlock;
use aurora::vars::Vars;
use aurora_kinds::{client::ClientOptions, client_options};
use blocked_starts::may_be_changed_by_session;
use logs::replog::verdict::{ReplicaEvidence, STALE_ADVICE};
use runbook::{inventory::HelperSource, model::HostName};

/// The command for a restore. In advice, `NAME` is replaced with the cluster.
const START: &str = "firstlight start --cluster NAME";

pub fn scheduler_problems(check_up: &CheckUp, host: &HostName) -> ReturnedHostProblems {
    let mut problems = ReturnedHostProblems::default();
    for row in check_up.rows.iter().filter(|row| row.is_on_host(&host.0)) {
        let words = format!("{}: {}", row.check.label(), row.seen);
        match row.check {
            CheckKind::Log if row.reason == Some(RowReason::StaleData) => {
                problems.leftovers.push(format!("{words}. {STALE_ADVICE}"));
            }
            CheckKind::Log
                if row.state == CheckState::Unknown
                    || row.reason == Some(RowReason::CopiesData) =>
            {
                problems.log.push(words);
            }
            _ if row.state != CheckState::NotWell => {}
            CheckKind::Log | CheckKind::Reach | CheckKind::Service | CheckKind::Flags => {
                problems.leftovers.push(words);
            }
            _ => {}
        }
    }
    problems
}

/// The findings on a scheduler's host that are compared with those of the others.
struct SchedulerFacts {
    replica: Option<ReplicaEvidence>,
    /// The scheduler's `/vars`, if it answers.
    vars: Option<Vars>,
    /// The file that blocks the scheduler's start, or why it is unknown.
    start_block: Result<Option<StartBlock>, String>,
}

impl SchedulerFacts {
    fn framework_id(&self) -> Option<&str> {
        self.replica
            .as_ref()?
            .summary
            .as_ref()?
            .content
            .held
            .framework_id
            .as_deref()
    }
}

type Schedulers = BTreeMap<HostName, SchedulerFacts>;

/// Runs all checks of an Aurora cluster, and adds their rows to `rows`.
pub async fn check_aurora(doctor: &Arc<Doctor>, mut rows: Vec<CheckRow>) -> CheckUp {
    let inventory = doctor.inventory();
    let names = inventory.hosts_of(&GROUP.into());
    let (mut of_hosts, schedulers) = host::check_each(doctor, &names, check_scheduler).await;
    let (of_sessions, has_begun) = active_session::rows(doctor).await;
    rows.extend(of_sessions);
    let (readiness, live) = cluster::check(doctor, &names, &schedulers, &mut rows).await;
    rows.extend(missing_helper(&inventory.ssh.helper));
    rows.extend(crate::doctor::runbook_checks::missing_hosts(doctor).await);
    can_start::add_rows(doctor, &mut of_hosts).await;
    // No other finding may reword these warnings.
    let (deleted, of_hosts): (Vec<_>, Vec<_>) = of_hosts
        .into_iter()
        .partition(|row| row.reason == Some(RowReason::DataOnlyOpen));
    rows.extend(of_hosts);
    login::drop_untested(&mut rows);
    stale_replicas::compare(doctor, &names, &schedulers, &live, &mut rows);
    if has_begun {
        active_session::explain(&mut rows, may_be_changed_by_session);
    }
    blocked_starts::explain(&mut rows, &schedulers);
    for row in rows
        .iter_mut()
        .filter(|row| row.check == CheckKind::Service)
    {
        row.is_explained |= has_begun && row.state == CheckState::NotWell;
    }
    let to_repair = excluded_hosts::rows(inventory, &rows);
    for row in &mut rows {
        let awaits_repair =
            row.host.is_some() && to_repair.iter().any(|repair| repair.host == row.host);
        // The advice about its log is a part of that repair.
        if awaits_repair
            && row.state != CheckState::Well
            && row.check != CheckKind::Log
            && may_be_changed_by_session(row)
        {
            row.mend =
                Some("the host awaits its repair, which the row `session` describes".to_owned());
        }
    }
    rows.extend(to_repair);
    rows.extend(deleted);
    deleted_log::put_first(&mut rows);
    let start = format!("firstlight start --cluster {}", doctor.cluster_arg);
    for advice in rows.iter_mut().filter_map(|row| row.mend.as_mut()) {
        *advice = advice.replace(START, &start);
    }
    CheckUp {
        readiness: Some(readiness),
        ..CheckUp::new(&inventory.cluster, rows)
    }
}

async fn check_scheduler(target: CheckedHost) -> (Vec<CheckRow>, SchedulerFacts) {
    let plans = plans::of_host(&target);
    let ((mut rows, replica), (of_scheduler, vars), block) = tokio::join!(
        scheduler_host::rows(&target, &plans),
        scheduler::rows(&target),
        blocked_starts::read(&target)
    );
    rows.extend(of_scheduler);
    if rows
        .iter()
        .any(|row| row.check == CheckKind::Reach && row.state == CheckState::Well)
    {
        if vars.is_none() {
            rows.extend(scheduler_log::start_error(&target).await);
        }
        let (of_inventory, login) = tokio::join!(
            scheduler::compare_with_inventory(&target, &plans),
            login::row(&target)
        );
        rows.extend(of_inventory);
        rows.push(login);
    }
    let scheduler = SchedulerFacts {
        replica,
        vars,
        start_block: block,
    };
    (rows, scheduler)
}

/// Reports a helper binary in the inventory that does not exist.
fn missing_helper(helper: &HelperSource) -> Option<CheckRow> {
    let HelperSource::At(path) = helper else {
        return None;
    };
    let why = match std::fs::metadata(path) {
        Ok(metadata) if metadata.is_file() => return None,
        Ok(_) => "it is not a file".to_owned(),
        Err(error) => error.to_string(),
    };
    let summary = format!("ssh.helper names {path}, which cannot be used: {why}");
    let advice = "build it with `cargo static` and write its path, or write `helper: never` to read everything over ssh";
    Some(CheckKind::Tools.bad(summary).with_advice(advice))
}

/// Wrong credentials have their own row. Everything else is checked without them.
fn options_of(doctor: &Doctor) -> ClientOptions {
    let options = client_options(&doctor.inventory().api, &doctor.env.hosts);
    ClientOptions {
        read_timeout: CHECK_TIMEOUT / 4,
        total_timeout: CHECK_TIMEOUT / 2,
        ..options.unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_returned_log_is_judged_by_its_reason_and_not_by_its_advice() {
        let problems = |state, reason| {
            let row = CheckKind::Log.row(state, String::new()).on_host("s1");
            let rows = vec![row.with_advice("other words").with_reason(reason)];
            let found = scheduler_problems(&CheckUp::new("west", rows), &"s1".into());
            (found.leftovers.len(), found.log.len())
        };
        assert_eq!(problems(CheckState::Unknown, RowReason::StaleData), (1, 0));
        assert_eq!(problems(CheckState::NotWell, RowReason::CopiesData), (0, 1));
    }
}
