//! Keeps the wizard's table of hosts up to date. Its results are not recorded, and allow no step.

use std::{sync::Arc, time::Duration};

use tokio::task::{JoinHandle, JoinSet};

use crate::run::RunningSession;
use engine::{Executor, HostSight, SharedLeader, system_clock};
use runbook::{kind::catalog, model::HostName};
use session::{Cause, CheckPurpose, CheckRequest, EarlierOutputs, Finding};

const INTERVAL: Duration = Duration::from_secs(5);
const INTERVAL_MIN: Duration = Duration::from_secs(1);
const TIMEOUT_MS: u64 = 8_000;
/// The hosts of a larger cluster take turns, so that watching them costs no more.
const HOSTS_PER_ROUND: usize = 7;

/// Watches until the task is aborted. A process that only reads the session has no connection to the hosts.
pub fn spawn(running: &RunningSession) -> Option<JoinHandle<()>> {
    let (executor, board, state) = (
        running.executor.clone()?,
        running.handle.leader.clone(),
        running.state(),
    );
    let service = state.main_service().map(str::to_owned);
    let hosts = ui::table_hosts(&state);
    Some(tokio::spawn(async move {
        for round in hosts.chunks(HOSTS_PER_ROUND).cycle() {
            let checks: JoinSet<()> = round
                .iter()
                .map(|host| {
                    check(
                        executor.clone(),
                        board.clone(),
                        host.clone(),
                        service.clone(),
                    )
                })
                .collect();
            checks.join_all().await;
            // The table must not lag behind the status line above it.
            let changed = tokio::time::timeout(INTERVAL, board.members_changed());
            let _ = tokio::join!(changed, tokio::time::sleep(INTERVAL_MIN));
        }
    }))
}

async fn check(
    executor: Arc<dyn Executor>,
    board: SharedLeader,
    host: HostName,
    service: Option<String>,
) {
    let (at, built_in) = (system_clock(), catalog().built_in);
    let ask = |kind| {
        executor.check(CheckRequest {
            purpose: CheckPurpose::HostAnswers { host: host.clone() },
            host: host.clone(),
            kind,
            earlier_outputs: EarlierOutputs::new(),
            delay_ms: 0,
            timeout_ms: TIMEOUT_MS,
        })
    };
    let name = service.as_deref();
    let mut report = ask(name.map_or_else(built_in.host_answers, |name| {
        (built_in.has_no_process)(name.into())
    }))
    .await;
    let mut finding_if_running = Finding::Fails;
    // An inventory need not say how to find the processes of a service.
    if let (Some(name), Finding::Unknown, None) = (
        name,
        report.finding,
        report.cause.as_ref().and_then(Cause::silent_host),
    ) {
        report = ask((built_in.service_runs)(name.into())).await;
        finding_if_running = Finding::Holds;
    }
    let (answers, runs) = match (report.finding, report.cause) {
        (Finding::Unknown, Some(Cause::HostUnreachable { .. })) => (Some(false), None),
        (Finding::Unknown, _) => (None, None),
        (finding, _) => (Some(true), service.map(|_| finding == finding_if_running)),
    };
    board.set_host(host, HostSight { answers, runs, at });
}
