//! Checks a scheduler's host: its connection, its service and its files.

use std::sync::Arc;

use tokio::task::JoinSet;

use super::{START, diagnosis::Examiner, log_place, scheduler_log};
use crate::{
    aurora_commands::survey::SERVICE,
    discover::connect::command_stdout,
    doctor::{
        CheckedHost, NOT_CHECKED,
        check_up::{CheckKind, CheckRow, CheckState},
        host::compare_clock,
        plans::Plans,
        runbook_checks,
    },
};
use actions::{kinds::Port, slow_start_warning};
use aurora_kinds::{Flags, outputs::ReplicaOutputs};
use hosts::Host;
use runbook::{output::Output as _, text::Text};
use session::Report;

/// Most commands that a session runs on one host at the same time.
const PARALLEL_COMMANDS: usize = 8;
/// Checks that are unknown while a host cannot be reached.
const ON_HOST: [CheckKind; 10] = [
    CheckKind::User,
    CheckKind::Clock,
    CheckKind::Service,
    CheckKind::Flags,
    CheckKind::LogDir,
    CheckKind::Log,
    CheckKind::Room,
    CheckKind::Tools,
    CheckKind::PreparedMaster,
    CheckKind::Inventory,
];

/// Runs all checks on the host. Also returns the reading of its log, which only the verdict on all hosts judges.
pub(super) async fn rows(
    target: &CheckedHost,
    examiner: &Examiner,
    plans: &[Plans],
) -> (Vec<CheckRow>, Option<Report>) {
    let sudo = target.ssh().and_then(|ssh| ssh.sudo.as_deref());
    let (connection, user) = match target.connect(sudo).await {
        Ok(connected) => connected,
        Err(row) => {
            let mut rows = Vec::new();
            if row.state == CheckState::NotWell {
                let others = ON_HOST.iter().filter(|check| **check != row.check);
                rows.extend(others.map(|check| check.unknown(NOT_CHECKED)));
            }
            rows.insert(0, row);
            return (rows, None);
        }
    };
    let host = &*connection;
    let mut rows = vec![CheckKind::Reach.good(format!("as {user}"))];
    if target.ssh().is_some() {
        rows.push(ssh_limits(&connection).await);
    }
    rows.push(compare_clock(host).await);
    rows.extend(scheduler_log::unreadable_zone(target));
    rows.extend(scheduler_log::row(target, host).await);
    let advice = format!("read its log. If the replicated log is lost, recover it with `{START}`");
    rows.push(target.service(SERVICE).await.with_advice(advice));
    rows.push(flags_file(target).await);
    let (log_row, log) = read_log(target, examiner).await.unzip();
    let summary = log
        .as_ref()
        .and_then(|log| ReplicaOutputs::read(&log.outputs).summary);
    let is_missing = summary.is_some_and(|summary| !summary.exists);
    rows.extend(log_place::rows(target, plans, is_missing).await);
    rows.extend(log_row);
    rows.push(target.tools(host).await);
    rows.push(prepared_master(target).await);
    (rows, log)
}

/// Checks that one connection accepts as many commands as a session sends.
async fn ssh_limits(host: &Arc<dyn Host>) -> CheckRow {
    // If a single command fails, the number is not the problem.
    if let Err(why) = command_stdout(&**host, &["true"]).await {
        return CheckKind::SshLimits
            .bad(format!("commands fail: {why}"))
            .with_advice("fix this first: every step runs commands there");
    }
    if let Some(late) = slow_start_warning(&**host).await {
        let advice = "remove programs that run at each login, for example from .bashrc: a restore runs many commands";
        return CheckKind::SshLimits.bad(late).with_advice(advice);
    }
    let mut running = JoinSet::new();
    for _ in 0..PARALLEL_COMMANDS {
        let host = host.clone();
        running.spawn(async move { command_stdout(&*host, &["sleep", "0.1"]).await });
    }
    let mut failed = Vec::new();
    while let Some(ended) = running.join_next().await {
        failed.extend(ended.unwrap_or_else(|error| Err(error.to_string())).err());
    }
    match failed.first() {
        None => CheckKind::SshLimits.good(format!("{PARALLEL_COMMANDS} commands at once work")),
        Some(why) => CheckKind::SshLimits
            .bad(format!(
                "{} of {PARALLEL_COMMANDS} commands at once fail: {why}",
                failed.len()
            ))
            .with_advice("raise MaxSessions in the host's sshd_config to 10, which is its default"),
    }
}

/// Checks that the flags file can be read, matches the inventory, and has the real master address.
async fn flags_file(target: &CheckedHost) -> CheckRow {
    let mut flags = match runbook_checks::gate(&target.doctor, &target.name, "way-is-open") {
        Ok(flags) => flags,
        Err(why) => return CheckKind::Flags.unknown(why),
    };
    // Without this flag, a scheduler uses a quorum of 1. A restore does not insist on it, because it may be set elsewhere.
    if let Flags::File { has, .. } = &mut flags
        && let Some(quorum) = target.var("quorum").filter(|quorum| quorum != "1")
    {
        has.insert("native_log_quorum_size".to_owned(), Text(quorum));
    }
    let row = target.check(CheckKind::Flags, flags.into()).await;
    if row.state == CheckState::Well {
        // Without the path, hosts with this result share a row.
        return CheckKind::Flags.good("it matches the inventory, and has the real master address");
    }
    row.with_advice("correct the file or the inventory: cluster, quorum, directories and the real master address must be the same")
}

/// Another row reports an inventory without the directory.
async fn read_log(target: &CheckedHost, examiner: &Examiner) -> Option<(CheckRow, Report)> {
    let dir = target.var("log_dir")?;
    let report = examiner.read_replica(&target.name, &dir).await;
    let row = CheckKind::Log.row(report.finding.into(), report.seen.clone());
    Some((row, report))
}

async fn prepared_master(target: &CheckedHost) -> CheckRow {
    let advice = "write an address, with a path, at which nothing answers: a scheduler would register with a master there";
    target
        .check_gate::<Port>(CheckKind::PreparedMaster, "set-flags")
        .await
        .with_advice(advice)
}
