//! Keeps the wizard's status line up to date. Its results allow no step.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::task::JoinHandle;

use driver::run::RunningSession;
use engine::{Executor, LeaderDisplay, LeaderPhase, RunningMembers};
use etcd_kinds::{DiagnosisOutputs, EtcdMember};
use runbook::model::HostName;
use session::{CheckPurpose, CheckRequest, EarlierOutputs, Finding};

const INTERVAL: Duration = Duration::from_secs(5);
const TIMEOUT_MS: u64 = 15_000;

/// Returns `None` for a runbook of another system.
pub fn spawn(running: &RunningSession) -> Option<JoinHandle<()>> {
    let state = running.state();
    state
        .runbook()
        .all_steps()
        .flat_map(|step| &step.actions)
        .find_map(|action| action.kind.get::<EtcdMember>())?;
    let executor = running.executor.clone()?;
    let handle = running.handle.clone();
    let board = handle.leader.clone();
    let mut snapshots = handle.snapshots.clone();
    let hosts = ui::table_hosts(&state);
    board.set(LeaderDisplay::without_leader(
        String::new(),
        LeaderPhase::Unwatched,
    ));
    Some(tokio::spawn(async move {
        loop {
            let state = snapshots.borrow().state.clone();
            let show = |description: &str| {
                board.set_running_members(RunningMembers {
                    description: description.to_owned(),
                    ..RunningMembers::default()
                });
            };
            let is_whole = sees_enough_members(&state);
            let watch = async {
                if state.keeps_down() {
                    show("in recovery");
                    handle.report_serving(None);
                    return std::future::pending().await;
                }
                show("checking the members");
                loop {
                    let members = join_all(hosts.iter().map(|host| serves(&*executor, host))).await;
                    board.set_running_members(describe(&members));
                    let is_up = is_up(&members).filter(|is_up| *is_up || is_whole);
                    handle.report_serving(is_up);
                    tokio::time::sleep(INTERVAL).await;
                }
            };
            // A start or a stop makes the last answers outdated.
            tokio::select! {
                () = watch => {}
                is_open = async { snapshots.wait_for(|now| now.state.service_changes.len() != state.service_changes.len() || now.state.is_over() != state.is_over() || sees_enough_members(&now.state) != is_whole).await.is_ok() } => if !is_open { return },
            }
        }
    }))
}

/// False if the listed members can be down while the cluster serves, and until a diagnosis has found that out.
fn sees_enough_members(state: &session::State) -> bool {
    let actions = state.runbook().all_steps().flat_map(|step| &step.actions);
    let registers: Vec<_> = actions
        .filter(|action| action.kind.get::<etcd_kinds::EtcdDiagnosis>().is_some())
        .filter_map(|action| action.register.as_ref())
        .collect();
    let last = registers
        .iter()
        .rev()
        .find_map(|register| state.results::<DiagnosisOutputs>(register.as_str()).next());
    registers.is_empty()
        || !state.service_changes.is_empty()
        || last.is_some_and(|found| !found.may_serve_elsewhere)
}

async fn serves<'h>(executor: &dyn Executor, host: &'h HostName) -> (&'h str, Finding) {
    let request = CheckRequest {
        purpose: CheckPurpose::HostAnswers { host: host.clone() },
        host: host.clone(),
        kind: EtcdMember::Up {
            revision: None,
            with_alarm: false,
            among: None,
            cluster_id: None,
        }
        .into(),
        earlier_outputs: EarlierOutputs::new(),
        delay_ms: 0,
        timeout_ms: TIMEOUT_MS,
    };
    (host.as_str(), finding_of(&executor.check(request).await))
}

/// A mistake in the inventory says nothing about the member.
fn finding_of(report: &session::Report) -> Finding {
    match report.cause {
        Some(session::Cause::WrongDirectory) => Finding::Unknown,
        _ => report.finding,
    }
}

/// A member serves only with a quorum.
fn is_up(members: &[(&str, Finding)]) -> Option<bool> {
    let count = |wanted| {
        members
            .iter()
            .filter(|(_, finding)| *finding == wanted)
            .count()
    };
    let is_up = count(Finding::Holds) > 0;
    (is_up || 2 * count(Finding::Fails) >= members.len()).then_some(is_up)
}

fn describe(members: &[(&str, Finding)]) -> RunningMembers {
    let [up, down, unknown] = [Finding::Holds, Finding::Fails, Finding::Unknown].map(|wanted| {
        members
            .iter()
            .filter_map(|(host, finding)| (*finding == wanted).then_some(*host))
            .collect::<Vec<_>>()
    });
    let mut parts = vec![format!("{} of {} members serve", up.len(), members.len())];
    parts.extend(
        (!down.is_empty() && !up.is_empty()).then(|| format!("not serving: {}", down.join(", "))),
    );
    parts.extend((!unknown.is_empty()).then(|| format!("{} unknown", unknown.join(", "))));
    RunningMembers {
        description: parts.join("; "),
        has_failed: !down.is_empty(),
        ..RunningMembers::default()
    }
}

#[cfg(test)]
mod tests {
    use session::Finding::{Fails, Holds, Unknown};

    #[test]
    fn a_wrong_directory_is_no_outage() {
        let report = session::Report::fails("").with_cause(session::Cause::WrongDirectory);
        assert_eq!(super::is_up(&[("m1", super::finding_of(&report))]), None);
    }

    #[test]
    fn a_silent_member_is_neither_up_nor_down() {
        let status = super::describe(&[("m1", Holds), ("m2", Fails), ("m3", Unknown)]);
        assert_eq!(
            status.description,
            "1 of 3 members serve; not serving: m2; m3 unknown"
        );
    }
}
