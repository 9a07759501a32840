//! Keeps the hosts in the session's picture up to date while the wizard is open.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::task::JoinHandle;

use crate::run::RunningSession;
use engine::{Executor as _, system_clock};
use runbook::{
    kind::{Kind, catalog},
    model::HostName,
    output::Output as _,
};
use session::{
    Cause, CheckPurpose, CheckRequest, ExaminedHost, Finding, HostFacts, RenderContext, Report,
    Sighting, State,
};

/// The longest wait after `INTERVAL_MIN`.
const INTERVAL: Duration = Duration::from_secs(4);
const INTERVAL_MIN: Duration = Duration::from_secs(1);
const TIMEOUT_MS: u64 = 8_000;
/// The hosts of a larger cluster take turns, so that watching them costs no more.
const HOSTS_PER_ROUND: usize = 7;

/// Watches until the task is aborted. A process that only reads the session has no connection to the hosts.
pub(crate) fn spawn(running: &RunningSession) -> Option<JoinHandle<()>> {
    let executor = running.executor.clone()?;
    let handle = running.handle.clone();
    let mut snapshots = handle.snapshots.clone();
    let examine = (running.hooks.examine)(&running.state());
    let hosts = ui::table_hosts(&running.state());
    Some(tokio::spawn(async move {
        for round in hosts.chunks(HOSTS_PER_ROUND).cycle() {
            let asked_at = system_clock();
            let state = snapshots.borrow().state.clone();
            join_all(round.iter().map(async |host| {
                let ask = |request| executor.check(request);
                for sighting in look(&state, host, examine.as_ref(), ask).await {
                    handle.report(sighting, asked_at);
                }
            }))
            .await;
            tokio::time::sleep(INTERVAL_MIN).await;
            let outdated =
                snapshots.wait_for(|now| round.iter().any(|host| is_due(&now.state, host)));
            let changed = async {
                tokio::select! {
                    // The table must not lag behind the status line above it.
                    () = handle.leader.members_changed() => {}
                    _ = outdated => {}
                }
            };
            let _ = tokio::time::timeout(INTERVAL, changed).await;
        }
    }))
}

/// True once a change by the session has ended there, and no other has begun.
fn is_due(state: &State, host: &HostName) -> bool {
    let seen = state.picture.host(host);
    seen.is_some_and(|seen| seen.is_outdated) && !state.is_changing(host)
}

/// Looks at one host. `examine` is the kind with which its system reads it.
pub async fn look<Answer: Future<Output = Report>>(
    state: &State,
    host: &HostName,
    examine: Option<&Kind>,
    run_check: impl Fn(CheckRequest) -> Answer,
) -> Vec<Sighting> {
    let ask = |kind: Kind| {
        run_check(CheckRequest {
            purpose: CheckPurpose::HostAnswers { host: host.clone() },
            host: host.clone(),
            earlier_outputs: state.earlier_outputs(&kind),
            kind,
            delay_ms: 0,
            timeout_ms: TIMEOUT_MS,
        })
    };
    // A host of another group lacks the variables.
    let examine = examine.and_then(|kind| RenderContext::new(state, host).render_kind(kind).ok());
    let found = match examine {
        Some(kind) => ExaminedHost::read(&ask(kind).await.outputs),
        None => ExaminedHost::default(),
    };
    let (answers, runs) = match found.runs {
        Some(runs) => (Some(true), Some(runs)),
        None => answers_and_runs(state.main_service(), &ask).await,
    };
    let mut sightings = vec![Sighting::Host {
        host: host.clone(),
        facts: HostFacts {
            answers,
            runs,
            cells: found.cells,
        },
    }];
    if runs == Some(true)
        && let Some(kind) = state.check_before_start(host)
    {
        sightings.push(Sighting::BeforeStart {
            host: host.clone(),
            seen: ask(kind).await.seen,
        });
    }
    sightings
}

/// What every inventory can tell about a host.
async fn answers_and_runs<Answer: Future<Output = Report>>(
    service: Option<&str>,
    ask: &impl Fn(Kind) -> Answer,
) -> (Option<bool>, Option<bool>) {
    let built_in = catalog().built_in;
    let first = service.map_or_else(built_in.host_answers, |name| {
        (built_in.has_no_process)(name.into())
    });
    let mut report = ask(first).await;
    let mut finding_if_running = Finding::Fails;
    // An inventory need not say how to find the processes of a service.
    if let Some(name) = service
        && report.finding == Finding::Unknown
        && report.cause.as_ref().and_then(Cause::silent_host).is_none()
    {
        report = ask((built_in.service_runs)(name.into())).await;
        finding_if_running = Finding::Holds;
    }
    match (report.finding, report.cause) {
        (Finding::Unknown, Some(Cause::HostUnreachable { .. })) => (Some(false), None),
        (Finding::Unknown, _) => (None, None),
        (finding, _) => (Some(true), service.map(|_| finding == finding_if_running)),
    }
}
