//! The effect of each action of the shipped runbook on the model. An unknown kind fails the test
//! and is named.

use serde_json::json;

use super::{
    cluster::{Cluster, Flags, Machine, Process, RealStart, TASKS_IN_BACKUP},
    log::{Log, ModelContent, is_conflicting},
    looks::{BACKUP, REFUSED_LOGIN, host_index, run_check},
};
use crate::typed::{Typed, typed};
use actions::kinds::{Files, Firewall, Service};
use aurora_kinds::{Aurora, EmptyLog, Flags as FlagsKind, Isolation};
use session::{ActionRequest, Outcome, Report};

/// Suffix for the log that an undo replaced.
const REPLACED: &str = ".replaced";

/// Runs an action with its guards.
pub fn attempt(cluster: &mut Cluster, order: &ActionRequest) -> Outcome {
    let host = order.host.as_str();
    for guard in &order.guards {
        let report = run_check(cluster, guard, host, &order.earlier_outputs);
        if let Some(refused) = Outcome::from_guard(order, guard, &report) {
            return refused;
        }
    }
    if order.kind.is_read_only() {
        let report = run_check(cluster, &order.kind, host, &order.earlier_outputs);
        return Outcome::from_read(report);
    }
    let at = host_index(host)
        .unwrap_or_else(|| panic!("{} changes something on {host}", order.kind.name()));
    if !(cluster.machines[at].on && cluster.machines[at].answers) {
        return Outcome::refused("the host does not answer; nothing was changed")
            .with_cause(super::looks::silence(host).cause);
    }
    if let Some(outcome) = cluster.next_outcome.take() {
        return outcome;
    }
    let outcome = act(cluster, at, order);
    if matches!(outcome, Outcome::Done(_)) && !cluster.acted.insert(order.attempt) {
        cluster.twice = Some(order.attempt);
    }
    if let Some(lost) = cluster.lost_answer.take() {
        return lost;
    }
    if order.kind.can_reattach() {
        cluster.machines[at]
            .outcomes
            .insert(order.attempt, outcome.clone());
    }
    outcome
}

/// Returns the outcome that a host saved for an attempt started by another process.
pub fn saved_outcome(cluster: &Cluster, order: &ActionRequest) -> Outcome {
    let machine = &cluster.machines[host_index(order.host.as_str()).unwrap()];
    let kept = machine
        .outcomes
        .get(&order.attempt)
        .filter(|_| machine.on && machine.answers);
    kept.cloned().unwrap_or_else(|| Outcome::InDoubt {
        why: "its host knows nothing of it".to_owned(),
    })
}

fn done(words: &str) -> Outcome {
    Outcome::Done(Report::passes(words))
}

pub fn act(cluster: &mut Cluster, at: usize, order: &ActionRequest) -> Outcome {
    match typed(&order.kind) {
        Typed::Service(service) => switch(cluster, at, order, service),
        Typed::Flags(flags) => edit(cluster, at, flags),
        Typed::Isolation(isolation) => try_isolation(cluster, at, isolation),
        Typed::Files(files) => move_files(cluster, at, order, files),
        Typed::NewLog(kind) => super::direct::act(cluster, at, kind, &order.earlier_outputs),
        Typed::InitializeLog(initialize) => {
            let end = initialize.position().unwrap().unwrap_or(0) as u32;
            let version = cluster.version();
            let machine = &mut cluster.machines[at];
            if machine.log.is_some() {
                return Outcome::failed("there is a log already".to_owned());
            }
            cluster.recovered = None;
            machine.log = Some(Log {
                begin: end,
                ..Log::new(ModelContent::Blank, end, version)
            });
            done("initialized")
        }
        Typed::EmptyLog(EmptyLog::Bar { .. }) => {
            let machine = &mut cluster.machines[at];
            if machine.log.is_some_and(|log| log.is_good()) {
                return Outcome::refused("the log is not empty");
            }
            machine.barred = machine.log.take().or(machine.barred);
            done("a start fails")
        }
        Typed::EmptyLog(EmptyLog::Unbar { .. }) => {
            let machine = &mut cluster.machines[at];
            machine.log = machine.barred.take().or(machine.log);
            done("the empty log is back")
        }
        Typed::Firewall(Firewall::Block { session, .. }) => {
            cluster.machines[at].blocked = Some(session.as_str().to_owned());
            done("users are kept out")
        }
        Typed::Firewall(Firewall::Unblock { session, .. }) => {
            let blocked = &mut cluster.machines[at].blocked;
            *blocked = blocked.take().filter(|by| by != session.as_str());
            done("users are let in")
        }
        Typed::Aurora(aurora) => call(cluster, at, order, aurora),
        _ => panic!(
            "the model does not know the action `{}`: {:?}",
            order.kind.name(),
            order.kind
        ),
    }
}

fn try_isolation(cluster: &mut Cluster, at: usize, isolation: &Isolation) -> Outcome {
    let machine = &mut cluster.machines[at];
    if machine
        .log
        .is_some_and(|log| log.holds != ModelContent::Blank)
    {
        return Outcome::refused("the log is not empty");
    }
    machine.log = None;
    if matches!(isolation, Isolation::Clear { .. }) {
        return done("cleared");
    }
    if let Isolation::Try { held: true, by, .. } = isolation
        && cluster.runs_held
    {
        if !block_again(machine, by.as_ref()) {
            return Outcome::refused("another session holds it");
        }
    } else if machine.start_blocked_by.is_some() {
        return Outcome::failed("its manager does not start it: it is held down".to_owned());
    }
    let isolated = match machine.flags_at_start() {
        _ if machine.hides_flags => "unknown",
        Flags::Prepared => "yes",
        Flags::Own => "no",
    };
    cluster.stop(at);
    cluster.start(at);
    Outcome::Done(Report::passes("started").with_outputs(json!({ "isolated": isolated })))
}

/// Extracts the session from a name of the form `SESSION-ATTEMPT`.
fn session_of(by: Option<&runbook::text::Text>) -> String {
    by.and_then(|by| by.as_str().rsplit_once('-'))
        .map_or_default(|(session, _)| session.to_owned())
}

/// False if another session blocks the start.
fn block_again(machine: &mut Machine, by: Option<&runbook::text::Text>) -> bool {
    *machine.start_blocked_by.get_or_insert(session_of(by)) == session_of(by)
}

fn switch(cluster: &mut Cluster, at: usize, order: &ActionRequest, service: &Service) -> Outcome {
    let machine = &mut cluster.machines[at];
    let was = if machine.process.is_some() {
        "running"
    } else {
        "stopped"
    };
    if let Service::StartHeld { by, .. } = service
        && !block_again(machine, by.as_ref())
    {
        return Outcome::refused("another session holds it");
    }
    match service {
        Service::Stop(_) | Service::StopUnwatched(_) => cluster.stop(at),
        Service::Start(_) | Service::StartHeld { .. } if let Some(error) = machine.cannot_start => {
            return Outcome::failed(error.to_owned());
        }
        Service::Start(_) if machine.start_blocked_by.is_some() => {
            return Outcome::failed("its manager does not start it: it is held down".to_owned());
        }
        Service::Start(_) | Service::StartHeld { .. } => {
            let is_new = |log: Log| matches!(log.holds, ModelContent::Blank | ModelContent::Anew);
            if machine.process.is_none()
                && machine.flags_at_start() != machine.flags
                && machine.log.is_some_and(is_new)
                && order.step.as_str() == "start-initialized"
                && order.attempt.0 > 0
            {
                cluster.blind_start = Some(at);
            }
            if machine.on && machine.process.is_none() && machine.flags == Flags::Own {
                // Once schedulers run normally, starting one more decides nothing.
                let quorum = cluster.quorum_holds() || cluster.runs_normally();
                let version = cluster.machines[at].log.map(|log| log.version);
                let contrary = is_conflicting(&cluster.logs(), at);
                let against = cluster.runs_conflicting_log(at);
                cluster.real_starts.push(RealStart {
                    attempt: order.attempt,
                    at,
                    quorum,
                    contrary,
                    against,
                    version,
                });
            }
            cluster.start(at);
        }
        Service::Hold { .. } if let Some(outcome) = machine.hold_outcome.take() => return outcome,
        Service::Hold { by, stays, .. } => {
            machine.has_only_note = false;
            let session = session_of(by.as_ref());
            if machine
                .start_blocked_by
                .as_ref()
                .is_some_and(|by| *by != session)
                && !machine.stays_blocked
            {
                return Outcome::refused("another session holds it".to_owned());
            }
            (machine.start_blocked_by, machine.stays_blocked) = (Some(session), *stays);
            if !cluster.can_block(at) {
                return Outcome::Done(
                    Report::passes("wrote a file").with_outputs(json!({ "enforced": false })),
                );
            }
        }
        Service::Release { by, .. } => {
            let session = session_of(by.as_ref());
            machine.start_blocked_by = machine.start_blocked_by.take().filter(|by| *by != session);
        }
        _ => panic!("the model does not know this action on a service: {service:?}"),
    }
    Outcome::Done(Report::passes("told its manager").with_outputs(json!({ "was": was })))
}

fn edit(cluster: &mut Cluster, at: usize, flags: &FlagsKind) -> Outcome {
    let machine = &mut cluster.machines[at];
    match flags {
        FlagsKind::Edit { keep, .. } => {
            let keep = keep.as_ref().unwrap().as_str().to_owned();
            machine.kept_flags.insert(keep, machine.flags);
            (machine.flags, machine.edited) = (Flags::Prepared, false);
            done("edited")
        }
        FlagsKind::Restore { keep, .. }
            if machine.edited && machine.kept_flags.contains_key(keep.as_str()) =>
        {
            Outcome::Done(Report::fails(
                "somebody has edited the file since: it is left as it is",
            ))
        }
        FlagsKind::Restore { keep, .. } => match machine.kept_flags.remove(keep.as_str()) {
            Some(kept) => {
                machine.flags = kept;
                done("the original is back")
            }
            None => done("nothing was kept: nothing to put back"),
        },
        FlagsKind::File { .. } | FlagsKind::Running { .. } => panic!("{flags:?} only looks"),
    }
}

fn move_files(cluster: &mut Cluster, at: usize, order: &ActionRequest, files: &Files) -> Outcome {
    if let Files::CopyDir {
        from_host: Some(from),
        ..
    } = files
    {
        let from = host_index(from.as_str())
            .filter(|from| cluster.machines[*from].on)
            .map(|from| cluster.machines[from].log);
        return match (from, cluster.machines[at].log) {
            (None, _) => Outcome::failed("the source does not answer".to_owned()),
            (Some(source), Some(there)) if source != Some(there) => {
                Outcome::refused("something else is there already".to_owned())
            }
            (Some(source), _) => {
                cluster.machines[at].log = source;
                done("copied")
            }
        };
    }
    if let Files::MoveBack { from, .. } = files {
        return restore_log(cluster, at, from.as_str());
    }
    let machine = &mut cluster.machines[at];
    match files {
        Files::SaveDeleted { .. } => done("nothing was deleted"),
        Files::CopyDir { .. } => done("copied beside it"),
        Files::MoveAside { to, .. } => {
            let to = to.as_ref().unwrap().as_str().to_owned();
            let log = machine.log.take();
            cluster
                .moved
                .push((order.attempt, at, log.map(|log| log.version)));
            machine.aside.insert(to.clone(), log);
            Outcome::Done(
                Report::passes("moved aside").with_outputs(json!({ "to": to, "manifest": "m" })),
            )
        }
        Files::Copy { to, .. } => {
            let copied = !std::mem::replace(&mut machine.has_backup, to.as_str().contains(BACKUP));
            let copied = if copied { "yes" } else { "no" };
            Outcome::Done(Report::passes("copied").with_outputs(json!({ "copied": copied })))
        }
        Files::Remove { path, .. } if path.as_str().contains(BACKUP) => {
            machine.has_backup = false;
            done("removed")
        }
        Files::Remove { path, .. } => {
            machine.aside.remove(path.as_str());
            done("removed")
        }
        _ => panic!("the model does not know this action on files: {files:?}"),
    }
}

/// Restores a log that was moved aside, unless someone else has restored a log on this or another
/// host.
fn restore_log(cluster: &mut Cluster, at: usize, from: &str) -> Outcome {
    if !cluster.machines[at].aside.contains_key(from) {
        return done("nothing to put back");
    }
    let is_restored = |machine: &Machine| {
        let of_others = |log: Log| log.is_good() || log.holds == ModelContent::Damaged;
        machine.aside.keys().any(|aside| !aside.ends_with(REPLACED))
            && machine.log.is_some_and(of_others)
    };
    if is_restored(&cluster.machines[at]) {
        return Outcome::Done(Report::fails(
            "it is left as it is: somebody else has put it there",
        ));
    }
    cluster.recovered = None;
    let beside = cluster.machines.iter().any(is_restored);
    let machine = &mut cluster.machines[at];
    let log = if beside {
        None
    } else {
        machine.aside.remove(from).flatten()
    };
    let replaced = std::mem::replace(&mut machine.log, log);
    machine.aside.insert(format!("{from}{REPLACED}"), replaced);
    if beside {
        Outcome::Done(Report::fails("somebody has restored a log on another host"))
    } else {
        done("put back")
    }
}

fn call(cluster: &mut Cluster, at: usize, order: &ActionRequest, aurora: &Aurora) -> Outcome {
    if cluster.refuses_login {
        return Outcome::refused(REFUSED_LOGIN);
    }
    let leads = cluster.leader == Some(at);
    let machine = &mut cluster.machines[at];
    let Some(Process {
        port_closed: false,
        staged,
        ..
    }) = &mut machine.process
    else {
        if let Aurora::Unload { .. } = aurora {
            return done("what was staged is gone with its process");
        }
        return Outcome::failed("it does not answer; nothing was sent".to_owned());
    };
    match aurora {
        Aurora::Stage { .. } if !machine.has_backup => {
            return Outcome::failed("the backup does not exist".to_owned());
        }
        Aurora::Stage { .. } => *staged = Some(TASKS_IN_BACKUP),
        Aurora::Unload { .. } => *staged = None,
        Aurora::Commit { .. } if !leads || staged.is_none() => {
            return Outcome::refused("nothing is staged on the leader".to_owned());
        }
        Aurora::Commit { .. } => {
            let committed = cluster.commit(at).map(|tasks| (order.attempt, tasks));
            cluster.commits.extend(committed);
        }
        Aurora::Backup { .. } | Aurora::PauseUpdates { .. } => {}
        _ => panic!("the model does not know this call: {aurora:?}"),
    }
    done("answered")
}
