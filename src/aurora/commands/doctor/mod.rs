//! `doctor` for Aurora. Every check that a restore makes comes from its runbook, and [`diagnosis`] runs the kinds that
//! judge the log and the frameworks. [`scheduler_host`], [`scheduler`] and [`cluster`] add what no step checks, such as clocks.

mod blocked_starts;
mod can_start;
mod cluster;
mod deleted_log;
mod diagnosis;
mod log_place;
mod log_rows;
mod login;
pub mod readiness;
mod scheduler;
mod scheduler_host;
mod scheduler_log;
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
use actions::{StartBlock, kinds::files::HeldFiles};
use aurora::vars::Vars;
use aurora_kinds::{client::ClientOptions, client_options, outputs::ReplicaOutputs};
use blocked_starts::may_be_changed_by_session;
use diagnosis::Examiner;
use logs::replog::verdict::{ReplicaEvidence, STALE_ADVICE};
use runbook::{inventory::HelperSource, model::HostName, output::Output as _};
use session::Report;

/// The command for a restore. In advice, `NAME` is replaced with the cluster.
const START: &str = "firstlight start --cluster NAME";

pub fn scheduler_problems(check_up: &CheckUp, host: &HostName) -> ReturnedHostProblems {
    let mut problems = ReturnedHostProblems::default();
    if !check_up.rows.iter().any(|row| row.is_on_host(&host.0)) {
        problems
            .leftovers
            .push("it could not be checked".to_owned());
    }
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
    /// The result of `replica`.
    log: Option<Report>,
    /// The files of the log that were deleted, and are still open.
    deleted: Option<Result<HeldFiles, String>>,
    /// The scheduler's `/vars`, if it answers.
    vars: Option<Vars>,
    /// The file that blocks the scheduler's start, or why it is unknown.
    start_block: Result<Option<StartBlock>, String>,
}

impl SchedulerFacts {
    /// `None` if its log could not be read.
    fn replica(&self, host: &str) -> Option<ReplicaEvidence> {
        let read = ReplicaOutputs::read(&self.log.as_ref()?.outputs);
        Some(ReplicaEvidence::new(host.to_owned(), Some(read.summary?)))
    }
}

type Schedulers = BTreeMap<HostName, SchedulerFacts>;

/// Runs all checks of an Aurora cluster, and adds their rows to `rows`.
pub async fn check_aurora(doctor: &Arc<Doctor>, mut rows: Vec<CheckRow>) -> CheckUp {
    let inventory = doctor.inventory();
    let names = inventory.hosts_of(&GROUP.into());
    let examiner = match Examiner::new(doctor) {
        Ok(examiner) => Arc::new(examiner),
        Err(error) => {
            let row =
                CheckKind::Log.unknown(format!("no temporary directory can be made: {error}"));
            rows.push(row.with_advice("set TMPDIR to a directory that you can write"));
            return CheckUp::new(&inventory.cluster, rows);
        }
    };
    let check = |target| check_scheduler(target, examiner.clone());
    let (mut of_hosts, schedulers) = host::check_each(doctor, &names, check).await;
    let (of_sessions, has_begun) = active_session::rows(doctor).await;
    rows.extend(of_sessions);
    let found = examiner.diagnose(doctor, &schedulers).await;
    let (readiness, live) =
        cluster::check(doctor, &schedulers, found.master, found.orphans, &mut rows).await;
    rows.extend(missing_helper(&inventory.ssh.helper));
    rows.extend(crate::doctor::runbook_checks::missing_hosts(doctor).await);
    can_start::add_rows(doctor, &mut of_hosts).await;
    rows.extend(of_hosts);
    login::drop_untested(&mut rows);
    let quorum = cluster::quorum(doctor).unwrap_or(usize::MAX);
    log_rows::apply(&found.verdict, quorum, &schedulers, &live, &mut rows);
    // They are added last, because no other finding may reword them.
    let deleted = deleted_log::rows(&schedulers, &rows);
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

async fn check_scheduler(
    target: CheckedHost,
    examiner: Arc<Examiner>,
) -> (Vec<CheckRow>, SchedulerFacts) {
    let plans = plans::of_host(&target);
    let ((mut rows, log), (of_scheduler, vars), block) = tokio::join!(
        scheduler_host::rows(&target, &examiner, &plans),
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
    let deleted = match log {
        Some(_) => deleted_log::read(&target).await,
        None => None,
    };
    let scheduler = SchedulerFacts {
        log,
        deleted,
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
    fn a_host_without_any_result_is_not_repaired() {
        let rows = vec![CheckKind::Log.unknown("no temporary directory can be made")];
        let found = scheduler_problems(&CheckUp::new("west", rows), &"s1".into());
        assert_eq!(found.leftovers, ["it could not be checked"]);
    }

    #[test]
    fn a_log_that_was_only_read_is_not_good() {
        let mut rows = vec![CheckKind::Log.good("VOTING").on_host("s1")];
        let no_verdict = Err("the inventory has no quorum".to_owned());
        let live = aurora::impact::LiveSide::without_answers("no master");
        log_rows::apply(&no_verdict, 2, &Schedulers::new(), &live, &mut rows);
        let found = scheduler_problems(&CheckUp::new("west", rows), &"s1".into());
        assert_eq!(found.log.len(), 1);
    }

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
