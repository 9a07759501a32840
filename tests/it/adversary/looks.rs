//! The result of each check of the shipped runbook in the model. An unknown kind fails the test and
//! is named: add it here.

use serde_json::{Value, json};

use super::{
    cluster::{Cluster, Flags, Listing, Machine, TASKS_IN_BACKUP},
    identity::UNLISTED,
    log::{Log, ModelContent, QUORUM, Unread, judged},
    needs::Lack,
};
use crate::typed::{Typed, typed};
use actions::kinds::{Files, Firewall, Port, Process, Service};
use aurora_kinds::outputs::{CostRows, CountedJob, LossTotals};
use aurora_kinds::{
    Aurora, Flags as FlagsKind, Isolation, Leader, LogFits, Master, NewestBackup, OtherRestore,
    Plans, Presence, RebuiltLog, Replica, ReplicaStatus, Vars, Verdict,
};
use runbook::kind::Kind;
use session::{Cause, EarlierOutputs, Finding, Report};

/// The time of the one backup.
const BACKUP_MS: i64 = 1_772_334_000_000;
pub const BACKUP: &str = "scheduler-backup-2026-03-01-03-00";

/// The first position of a new log that an old replica must not overwrite.
const BEYOND: u32 = 1_000;

pub const REFUSED_LOGIN: &str = "the scheduler refuses the login";

pub const HOSTS: [&str; 3] = ["s1", "s2", "s3"];

/// The index of a host in the machines, or `None` for the engineer's machine.
pub fn host_index(host: &str) -> Option<usize> {
    HOSTS.iter().position(|known| *known == host)
}

fn is(so: bool, words: impl Into<String>) -> Report {
    Report::new(if so { Finding::Holds } else { Finding::Fails }, words)
}

/// True if the expected flags are the prepared ones. `None` if no flag that matters is checked.
pub fn wants_prepared(flags: &FlagsKind) -> Option<bool> {
    let wanted = flags.requested();
    let address = wanted
        .set
        .get("mesos_master_address")
        .or_else(|| wanted.where_given.get("mesos_master_address"));
    address.map(|address| address.as_str().contains("1111"))
}

pub fn run_check(cluster: &mut Cluster, kind: &Kind, host: &str, known: &EarlierOutputs) -> Report {
    // No check sees more of an unlisted host than of an excluded one.
    let mut known = std::borrow::Cow::Borrowed(known);
    if cluster.lacks_host {
        known
            .to_mut()
            .excluded_hosts
            .insert(HOSTS[UNLISTED].into(), String::new());
    }
    answer_check(cluster, kind, host, &known)
}

fn answer_check(cluster: &mut Cluster, kind: &Kind, host: &str, known: &EarlierOutputs) -> Report {
    let at = host_index(host);
    if let Some(at) = at
        && !(cluster.machines[at].on && cluster.machines[at].answers)
    {
        return silence(host);
    }
    let listing = if cluster.master {
        cluster.listing
    } else {
        Listing::Silent
    };
    match typed(kind) {
        Typed::Master(master) => ask_master(cluster, master, listing, known),
        Typed::Sweep(_) if listing == Listing::Silent => {
            Report::unknown("the master does not answer")
        }
        Typed::Outcome(_) if listing != Listing::Complete => {
            Report::passes("what was killed is unknown")
        }
        Typed::Impact(_) if listing != Listing::Complete => {
            holds(json!({ "kills": "an unknown number of", "total": "an unknown number of tasks" }))
        }
        Typed::KillLimit(limit) => super::plans::within_limit(limit, listing, known),
        Typed::AuroraLogin(_) => is(
            !cluster.refuses_login,
            if cluster.refuses_login {
                REFUSED_LOGIN
            } else {
                "logged in"
            },
        ),
        Typed::Aurora(Aurora::Staged { .. }) if cluster.refuses_login => {
            Report::unknown(REFUSED_LOGIN)
        }
        Typed::Leader(_) | Typed::LogGroup(_) | Typed::Leadership(_) | Typed::Serverset(_)
            if !cluster.zookeeper || cluster.hides_zookeeper =>
        {
            Report::unknown("ZooKeeper does not answer")
        }
        Typed::Frameworks(kind) => super::identity::frameworks(cluster, listing, kind),
        Typed::CanStart(check) => super::needs::can_start(cluster, check, known),
        Typed::UnlistedSchedulers(_) => super::identity::unlisted(cluster),
        Typed::ConfigManagement(kind) => kind.judge(super::puppet::search(cluster)),
        Typed::Verdict(verdict) => verdict_over(verdict, known),
        Typed::RebuiltLog(rebuilt) => rebuilt_log(cluster, listing, rebuilt, known),
        Typed::RecoveryPlans(plans) => super::plans::compare(cluster, listing, plans, known),
        Typed::Plans(Plans::Record(chosen)) => super::plans::choose(chosen, known),
        Typed::NoNewFacts(check) => super::plans::no_new_facts(&check.since, listing, known),
        Typed::ServingLeader(_) => holds(
            cluster
                .leader
                .filter(|_| cluster.serves())
                .map_or(json!({}), |at| json!({ "name": HOSTS[at], "backups": 0 })),
        ),
        Typed::SameState(_) => holds(json!({ "same": "yes", "text": "" })),
        Typed::NewestBackup(check) => newest_backup(cluster, check),
        Typed::Leader(_)
            if cluster
                .leader
                .is_some_and(|leader| included(known).all(|at| at != leader)) =>
        {
            Report::fails("an excluded host leads")
        }
        Typed::Leader(leader) => who_leads(cluster, leader),
        Typed::OtherRestore(check) => other_restore(cluster, check, known),
        Typed::LogGroup(group) => {
            let registered = cluster
                .machines
                .iter()
                .filter(|machine| machine.process.is_some())
                .count();
            let most = group
                .at_most
                .as_ref()
                .and_then(|most| most.as_str().parse().ok());
            let left_out = known.excluded_hosts.len();
            let strangers = group.among.is_some() && registered > HOSTS.len() - left_out;
            is(
                !strangers && most.is_none_or(|most: usize| registered <= most),
                "who is registered",
            )
        }
        Typed::Leadership(_) => {
            holds(json!({ "watched": "stable", "elections": 0, "leader": "s1", "story": [] }))
        }
        Typed::LogBegin(begin) => log_begin(begin, known),
        Typed::Impact(impact) => {
            let kills = cluster.tasks.saturating_sub(TASKS_IN_BACKUP);
            let enough = |most: &str| most.parse().ok().is_none_or(|most: u32| kills <= most);
            let owners = "payments-oncall@example.com";
            is(impact.kills_at_most.as_ref().is_none_or(|most| enough(most.as_str())), "what would be killed")
                .with_outputs(json!({ "kills": kills, "total": format!("{} tasks", kills + 1), "headline": "",
                    "kills_text": format!("{} running tasks will be KILLED", kills + 1), "setbacks_text": "", "gone_text": "", "unknown_text": "", "orphans_text": if cluster.orphaned { "1 task will be orphaned." } else { "" }, "goes_on": "",
                    "rows": Value::from(CostRows { restores: "the backup of 03:00:00 UTC".to_owned(), kills: format!("{} tasks", kills + 1), orphans: text::compose::text_if(cluster.orphaned, "1 task"), ..CostRows::default() }),
                    "goes_on_if_paused": "Paused: www/prod/web.", "killed_jobs": [{ "job": "www/prod/web", "kills": kills + 1 }],
                    "totals": totals_of_web(kills + 1),
                    "updates": "www/prod/web 1", "updated_jobs": "www/prod/web", "drain_commands": "",
                    "messages": [{ "to": owners, "text": "Three tasks of yours are killed." }],
                    "owners_text": owners, "list": "list.txt" }))
        }
        Typed::UnknownTasks(_) if listing == Listing::Complete => {
 holds(json!({ "kills": cluster.tasks.saturating_sub(TASKS_IN_BACKUP), "kills_text": "the model's kills", "killed_jobs": [] }))
 }
 Typed::UnknownTasks(_) => {
            holds(json!({ "kills": "unknown", "kills_text": "NOT KNOWN", "killed_jobs": [] }))
        }
        Typed::Outcome(_) => is(
            cluster.tasks <= TASKS_IN_BACKUP,
            "what was to be killed is gone", ).with_outputs(json!({ "as_predicted": "yes", "lost": [], "killed": super::cluster::TASKS - cluster.tasks,
            "totals": totals_of_web(super::cluster::TASKS - cluster.tasks),
            "lost_jobs": [{ "job": "www/prod/web", "tasks": super::cluster::TASKS - cluster.tasks }] })),
        Typed::StartLog(_) => holds(json!({ "warning": "" })),
        Typed::LostTasks(_) => holds(json!({})),
        Typed::Sweep(_) => holds(json!({ "at_ms": BACKUP_MS })),
        Typed::Process(Process::SeenEverywhere(_)) => included(known)
            .find(|at| !(cluster.machines[*at].on && cluster.machines[*at].answers))
            .map_or_else(|| Report::passes("they answer"), |at| silence(HOSTS[at])),
        Typed::Process(Process::AbsentEverywhere { .. }) => everywhere_down(cluster, known),
        Typed::Plans(Plans::Offer(_)) | Typed::BackupLog(_) | Typed::NewLog(_) | Typed::LogsUnchanged(_) | Typed::FirstStart(_) => super::direct::check(cluster, kind, at, known),
Typed::Files(Files::Exists { .. }) if at.is_none() => {
            Report::passes("the rebuilt log is here")
        }
        _ => match at {
            Some(at) => run_check_on_host(cluster, kind, at, known),
            None => panic!(
                "the model does not know the look `{}` from here: {kind:?}",
                kind.name()
            ),
        },
    }
}

/// Without the master, the schedulers say whether one of them is registered.
fn ask_master(
    cluster: &Cluster,
    master: &Master,
    listing: Listing,
    known: &EarlierOutputs,
) -> Report {
    let excluded = &known.excluded_hosts;
    let is_silent = |at: usize| {
        let machine = &cluster.machines[at];
        !(machine.on && machine.answers || excluded.contains_key(&HOSTS[at].into()))
    };
    let registered = cluster.registered.is_some();
    let says_yes = registered && cluster.leader.is_some_and(|at| !is_silent(at));
    if listing == Listing::Silent
        && (master.among.is_none()
            || master.registered.is_some() && !says_yes && (0..3).any(is_silent))
    {
        return Report::unknown("the master does not answer");
    }
    let tasks = if listing == Listing::Complete {
        json!(cluster.tasks)
    } else {
        json!("unknown")
    };
    is(
        master.registered.is_none_or(|wanted| wanted == registered),
        "what the master knows",
    )
    .with_outputs(
        json!({ "tasks": tasks, "ids": [], "registered": if registered { "yes" } else { "no" } }),
    )
}

fn holds(outputs: Value) -> Report {
    Report::passes("seen").with_outputs(outputs)
}

fn everywhere_down(cluster: &Cluster, known: &EarlierOutputs) -> Report {
    let excluded = &known.excluded_hosts;
    let hosts = || {
        let hosts = HOSTS.iter().zip(&cluster.machines);
        hosts.filter(|(name, _)| !excluded.contains_key(&(**name).into()))
    };
    if hosts().any(|(_, machine)| machine.process.is_some() && machine.answers) {
        return Report::fails("a scheduler runs");
    }
    match hosts().find(|(_, machine)| !(machine.on && machine.answers)) {
        Some((name, _)) => silence(name),
        None => Report::passes("no scheduler runs"),
    }
}

fn who_leads(cluster: &Cluster, leader: &Leader) -> Report {
    let Some(at) = cluster.leader.filter(|at| cluster.machines[*at].answers) else {
        return Report::fails("nobody leads");
    };
    let name = HOSTS[at];
    let is_meant = leader
        .is
        .as_ref()
        .is_none_or(|wanted| wanted.as_str() == name)
        && (leader.after.as_ref()).is_none_or(|former| former.as_str() != name);
    let advertised = leader.prepared || cluster.registered.is_some();
    let outputs = json!({ "name": name, "url": format!("http://{name}:8081") });
    is(is_meant && advertised, format!("{name} leads")).with_outputs(outputs)
}

fn verdict_over(verdict: &Verdict, known: &EarlierOutputs) -> Report {
    let read = known.get(&verdict.replicas.as_str().into());
    let of = |host: &str| {
        read.and_then(|hosts| hosts.get(&host.into()))
            .filter(|outputs| !outputs.is_null())
    };
    let found = HOSTS.map(of);
    if verdict.stopped
        && found
            .iter()
            .flatten()
            .any(|outputs| outputs["lock_holder"].is_u64())
    {
        return Report::fails("a replica was open in a process while it was read");
    }
    let is_out = HOSTS.map(|host| known.excluded_hosts.contains_key(&host.into()));
    let read = [0, 1, 2].map(|at| found[at].filter(|_| !is_out[at]).map(log_of).ok_or(Unread));
    let (decision, meant) = judged(read, is_out);
    let contrary = meant
        .filter(|_| decision == "one_replica")
        .and_then(|at| log_of(found[at]?))
        .is_some_and(|log| log.is_good());
    let host = meant.map_or("", |at| HOSTS[at]);
    Report::passes(decision).with_outputs(json!({
        "only_copy": if decision == "survivor" { host } else { "" },
        "decision": decision, "headline": decision, "diagnosis": decision, "host": host, "path": "/var/lib/aurora/scheduler/db", "reason": decision,
        "contrary": if contrary { "one" } else { "none" }, "contradicted": "no", "challenge": "", "initialize": "no", "new_begin": 0,
        "elsewhere": if is_out.contains(&true) { "An excluded host may have more." } else { "" },
    }))
}

/// Builds a log from one host's content, at the same positions or after every old log.
fn rebuilt_log(
    cluster: &Cluster,
    listing: Listing,
    rebuilt: &RebuiltLog,
    known: &EarlierOutputs,
) -> Report {
    let around = known
        .get(&rebuilt.replicas.as_str().into())
        .and_then(|hosts| hosts.get(&rebuilt.around.as_str().into()));
    let log = around.and_then(log_of).filter(Log::is_good);
    let newer = if known.excluded_hosts.is_empty() {
        "no"
    } else {
        "yes"
    };
    let begin = rebuilt.begin.as_str();
    let mut file = around.cloned().unwrap_or_default();
    file["path"] = json!("/sessions/rebuilt-log.bin");
    let is_accepted = listing == Listing::Complete
        && cluster.lacks != Some(Lack::AcceptedBackup { accepts_log: false });
    holds(json!({
        "kills": if is_accepted { json!(0) } else { json!("unknown") },
        "fit": if log.is_some() { "yes" } else { "no" }, "log": file, "begin": begin, "from": rebuilt.around.as_str(),
        "loses": "nothing, as far as is known", "whole": "yes", "newer": newer, "kills_text": "NOT KNOWN", "killed_jobs": [],
    }))
}

fn newest_backup(cluster: &Cluster, check: &NewestBackup) -> Report {
    match cluster.lacks {
        Some(lack @ Lack::AcceptedBackup { .. }) if check.master.is_some() => {
            Report::fails(lack.finding())
        }
        _ => holds(
            json!({ "usable": "yes", "host": "s1", "name": BACKUP, "age": "1h 5min", "stale": "no" }),
        ),
    }
}

const WORDS: [(ModelContent, &str); 6] = [
    (ModelContent::Blank, "blank"),
    (ModelContent::Anew, "anew"),
    (ModelContent::Original, "original"),
    (ModelContent::Newer, "newer"),
    (ModelContent::Backup, "backup"),
    (ModelContent::Damaged, "damaged"),
];

pub fn log_of(outputs: &Value) -> Option<Log> {
    let number = |name: &str| outputs[name].as_u64().unwrap_or(0) as u32;
    let holds = WORDS.iter().find(|(_, word)| outputs["holds"] == *word)?.0;
    Some(Log {
        holds,
        begin: number("begin"),
        end: number("end"),
        has_holes: outputs["has_holes"] == true,
        version: number("version"),
    })
}

/// Checks whether a commit has happened: first by a quorum of the logs, then by what is still
/// staged.
fn committed(cluster: &Cluster, at: usize) -> Report {
    let holds = |machine: &Machine| {
        machine
            .log
            .is_some_and(|log| log.holds == ModelContent::Backup)
    };
    let unread = cluster
        .machines
        .iter()
        .any(|machine| !(machine.on && machine.answers));
    match cluster
        .machines
        .iter()
        .filter(|machine| machine.on && machine.answers && holds(machine))
        .count()
    {
        QUORUM.. => Report::passes("a quorum holds what was committed"),
        0 if !unread => {
            let staged = cluster.machines[at]
                .process
                .is_some_and(|process| process.staged.is_some());
            Report::fails(if staged {
                "it is staged still"
            } else {
                "what was staged is gone, and no log has it"
            })
        }
        _ => Report::unknown("too few logs tell"),
    }
}

fn other_restore(cluster: &Cluster, check: &OtherRestore, known: &EarlierOutputs) -> Report {
    let machines = included(known).map(|at| &cluster.machines[at]);
    let read: Vec<_> = machines.filter(|one| one.on && one.answers).collect();
    let is_restored = |log: Log| {
        log.holds == ModelContent::Backup || check.kept.as_str() == "no" && log.is_good()
    };
    let with = read.iter().filter(|one| one.log.is_some_and(is_restored));
    let (with, yes_no) = (with.count(), actions::wording::yes_no);
    if with == 0 && read.len() < QUORUM && !check.may_be_unknown {
        return Report::unknown("too few logs can be read");
    }
    let id = if with > 0 { "1" } else { "none" };
    let is_known = check.known.as_ref().is_none_or(|known| known.0 == id);
    is(with == 0 || is_known, format!("{with} logs have a restore")).with_outputs(json!({
        "found": yes_no(with > 0), "id": id, "name": BACKUP, "tasks": TASKS_IN_BACKUP, "hosts": "s1, s2, s3",
        "has_quorum": yes_no(with >= QUORUM),
    }))
}

fn replica(machine: &Machine, wanted: &Replica, had_snapshot: bool) -> Report {
    let log = machine.log;
    let state = log.map_or_else(|| "empty".to_owned(), |log| log.version.to_string());
    let word = log
        .and_then(|log| WORDS.iter().find(|(holds, _)| *holds == log.holds))
        .map_or("empty", |(_, word)| word);
    let status = if log.is_none() {
        ReplicaStatus::Empty
    } else {
        ReplicaStatus::Voting
    };
    let holds = |wanted: ModelContent| log.is_some_and(|log| log.holds == wanted);
    let fits = [
        wanted.status.is_none_or(|wanted| wanted == status),
        !wanted.blank || log.is_none() || holds(ModelContent::Blank),
        wanted
            .begins
            .as_ref()
            .and_then(|at| at.as_str().parse().ok())
            .is_none_or(|at| log.is_some_and(|log| log.end >= at)),
        !wanted.unlocked || machine.process.is_none(),
        !wanted.sound || !holds(ModelContent::Damaged),
        wanted.snapshot.is_none()
            || holds(ModelContent::Backup)
            || had_snapshot && holds(ModelContent::Anew),
        wanted
            .unchanged
            .as_ref()
            .is_none_or(|judged| judged.as_str() == state),
    ];
    is(fits.iter().all(|fits| *fits), format!("the replica is {word}, {fits:?}")).with_outputs(json!({
        "has_holes": log.map(|log| log.has_holes), "state": state, "holds": word, "begin": log.map(|log| log.begin), "end": log.map(|log| log.end), "version": log.map(|log| log.version),
        "lock_holder": machine.process.map(|_| 1), "last": log.map_or(0, |log| log.end).to_string(),
        "status": if log.is_none() { "EMPTY" } else { "VOTING" },
        "start_loses": if holds(ModelContent::Damaged) { "yes" } else { "no" },
    }))
}

/// Checks whether a scheduler may start on a log: the log is still as it was judged, or agrees with
/// the others.
fn log_fits(
    cluster: &Cluster,
    fits: &LogFits,
    at: usize,
    known: &EarlierOutputs,
    may_run: bool,
) -> Report {
    let machine = &cluster.machines[at];
    let left_out = known
        .excluded_hosts
        .keys()
        .filter_map(|host| host_index(host.as_str()));
    let runs = |at: usize| cluster.machines[at].process.is_some() && cluster.machines[at].answers;
    if let Some(returned) = left_out
        .into_iter()
        .find(|at| runs(*at) && !cluster.is_unlisted(*at))
    {
        return Report::fails("a scheduler runs on an excluded host").with_cause(
            Cause::ServiceRuns {
                host: HOSTS[returned].into(),
                service: "scheduler".to_owned(),
            },
        );
    }
    if machine.process.is_some() && !may_run {
        return Report::fails("a scheduler runs over it");
    }
    let judged_then = known.get(&fits.judged.as_str().into());
    let version = |at: usize| cluster.machines[at].log.map(|log| u64::from(log.version));
    let is_as_judged = |at: usize| {
        judged_then
            .and_then(|hosts| hosts.get(&HOSTS[at].into()))
            .is_some_and(|log| log["version"].as_u64() == version(at))
    };
    let read = |machine: &Machine| {
        if machine.on && machine.answers {
            Ok(machine.log)
        } else {
            Err(Unread)
        }
    };
    let (decision, bad) = judged(cluster.machines.each_ref().map(read), [false; 3]);
    let contrary = bad.filter(|bad| cluster.machines[*bad].log.is_some_and(|log| log.is_good()));
    if contrary.is_some_and(|bad| bad == at || runs(bad)) {
        return Report::fails("a log could undo what the others hold");
    }
    let starts = ["healthy", "one_replica"].contains(&decision);
    let unread = cluster
        .machines
        .iter()
        .any(|machine| read(machine).is_err());
    if unread && cluster.runs_conflicting_log(at) {
        return Report::fails(
            "a scheduler runs over another state, and who would tell which one counts is not read",
        );
    }
    is(
        is_as_judged(at) || starts,
        format!("the logs are {decision} now"),
    )
}

fn run_check_on_host(
    cluster: &mut Cluster,
    kind: &Kind,
    at: usize,
    known: &EarlierOutputs,
) -> Report {
    let (now, leads, tasks) = (cluster.now, cluster.leader == Some(at), cluster.tasks);
    let (registered, swept, has_master) =
        (cluster.registered.is_some(), cluster.swept, cluster.master);
    let machine = &cluster.machines[at];
    let open = machine.process.filter(|process| !process.port_closed);
    match typed(kind) {
        Typed::Backups(_) if !machine.has_backup => holds(json!({ "backups": [] })),
        Typed::Backups(_) => holds(json!({ "backups": [{
            "host": HOSTS[at], "name": BACKUP, "rank": at, "path": format!("/backups/{BACKUP}"),
            "sha256": "ab", "tasks": TASKS_IN_BACKUP, "jobs": 4, "age": "1h 5min", "fit": "yes",
        }]})),
        Typed::Backup(_) => holds(
            json!({ "tasks": TASKS_IN_BACKUP, "active": TASKS_IN_BACKUP, "age": "1h 5min", "stale": "no", "timestamp_ms": BACKUP_MS }),
        ),
        Typed::LogLines(lines) => {
            let restored = machine
                .log
                .is_some_and(|log| log.holds == ModelContent::Backup);
            is(lines.snapshot.is_none() || restored, "its log")
        }
        Typed::LogPath(_) | Typed::SchedulerDirs(_) | Typed::Possible(_) | Typed::Port(Port::MasterAddress(_) | Port::Reachable { .. }) => {
            super::needs::check(cluster, kind)
        }
        Typed::Isolation(isolation) => is_isolated(machine, isolation, at, known),
        Typed::LogFits(fits) => log_fits(cluster, fits, at, known, false),
        Typed::SchedulerRuns(look) => {
            let fits = |log| log_fits(cluster, log, at, known, true).finding == Finding::Holds;
            let state = match open {
                Some(process) if process.flags == Flags::Own && look.log.as_ref().is_some_and(fits) => "serves",
                _ if machine.process.is_some() => "needs_stop",
                _ => "stopped",
            };
            let seen = match state {
                "serves" => "it has the right flags and log, and keeps running",
                "needs_stop" => "it runs, and has to be RESTARTED",
                _ => "it is stopped",
            };
            Report::passes(seen).with_outputs(json!({ "state": state }))
        }
        Typed::Examine(_) => {
            let flags = match machine.flags {
                Flags::Own => "normal",
                Flags::Prepared => "isolated",
            };
            holds(json!({ "runs": machine.process.is_some(), "cells": { "flags": flags } }))
        }
        Typed::Replica(wanted) => replica(machine, wanted, cluster.had_snapshot),
        Typed::Process(Process::Present(_) | Process::Running { .. }) => {
            is(machine.process.is_some(), "whether its process is there")
        }
        Typed::Process(Process::Absent(_)) if machine.process.is_none() => {
            is(true, "whether its process is gone")
        }
        Typed::Process(Process::Absent(_)) => {
            is(false, "whether its process is gone").with_cause(Cause::ServiceRuns {
                host: HOSTS[at].into(),
                service: "scheduler".to_owned(),
            })
        }
        Typed::Port(Port::Open(_) | Port::Reached(_) | Port::OpenFrom { .. }) => {
            is(open.is_some(), "whether its port is open")
        }
        Typed::Port(Port::Closed(_)) => is(open.is_none(), "whether its port is closed"),
        Typed::Port(Port::NoMasterAt(_)) => Report::passes("nothing answers there"),
        Typed::Port(Port::MasterAt(_)) => is(has_master, "whether a master leads"),
        Typed::Port(Port::ShutFrom { .. }) => {
            is(machine.blocked.is_some(), "whether users are kept out")
        }
        Typed::Serverset(serverset) => match serverset.is {
            Presence::Absent => is(!(leads && registered), "whether it is advertised"),
            Presence::Present | Presence::Only => {
                is(leads && registered, "whether it is advertised")
            }
        },
        Typed::Service(Service::Held { .. }) => is(
            machine.start_blocked_by.is_some(),
            "whether it is held down",
        )
        .with_outputs(json!({ "enforced": cluster.can_block(at) })),
        Typed::Service(Service::MayStart { .. }) if cluster.runs_held => Report::passes("its block can be lifted"),
        Typed::Service(Service::Free { .. } | Service::MayStart { .. }) => {
            is(machine.start_blocked_by.is_none(), "whether it is free")
        }
        Typed::Service(Service::Running(_)) => is(machine.process.is_some(), "whether it runs"),
        Typed::Service(Service::Stopped(_)) => is(machine.process.is_none(), "whether it is down"),
        Typed::Flags(flags @ FlagsKind::File { .. }) => {
            let prepared = machine.flags == Flags::Prepared;
            is(
                wants_prepared(flags).is_none_or(|wanted| wanted == prepared),
                format!("{:?} flags", machine.flags),
            )
        }
        Typed::Flags(flags @ FlagsKind::Running { .. }) => match machine.process {
            Some(process) => {
                let prepared = process.flags == Flags::Prepared;
                is(
                    wants_prepared(flags).is_none_or(|wanted| wanted == prepared),
                    format!("{:?} flags", process.flags),
                )
            }
            // If nothing runs, nothing contradicts the inventory.
            None if flags.requested().set.is_empty() => Report::passes("nothing runs"),
            None => Report::unknown("nothing runs"),
        },
        Typed::Firewall(Firewall::Blocked { .. }) => {
            is(machine.blocked.is_some(), "whether the rules are there")
        }
        Typed::Firewall(Firewall::Open { .. }) => {
            is(machine.blocked.is_none(), "whether the rules are gone")
        }
        Typed::Vars(vars) => match open {
            Some(_) => is(vars_fit(vars, leads && registered, swept), "its gauges")
                .with_outputs(json!({ "reconciliation_implicit_runs": u32::from(swept), "scheduler_backup_success": 1 })),
            None => Report::unknown("it does not answer"),
        },
        Typed::Aurora(Aurora::Committed { .. }) => committed(cluster, at),
        Typed::Aurora(Aurora::Ready { .. }) if open.is_some() => {
            let restored = machine
                .log
                .is_some_and(|log| log.holds == ModelContent::Backup);
            let there = if restored { TASKS_IN_BACKUP } else { 0 };
            is(leads, "its storage").with_outputs(json!({ "tasks": there }))
        }
        Typed::Aurora(Aurora::Staged {
            tasks: Some(none), ..
        }) if open.is_none() && none.as_str() == "none" => {
            Report::passes("what was staged is gone with its process")
        }
        Typed::Aurora(Aurora::Staged { tasks: wanted, .. }) => match open {
            Some(process) => {
                let there = process
                    .staged
                    .map_or_else(|| "none".to_owned(), |tasks| tasks.to_string());
                let fits = wanted
                    .as_ref()
                    .map_or(process.staged.is_some(), |wanted| wanted.as_str() == there);
                let outputs = json!({ "tasks": process.staged.unwrap_or(0), "digest": there });
                is(fits, format!("{there} staged")).with_outputs(outputs)
            }
            None => Report::unknown("it does not answer"),
        },
        Typed::Aurora(Aurora::Ready { .. }) => Report::unknown("it does not answer"),
        Typed::Files(files) => file(machine, files),
        _ => panic!(
            "the model does not know the look `{}`: {kind:?} ({now}, {tasks})",
            kind.name()
        ),
    }
}

fn is_isolated(machine: &Machine, check: &Isolation, at: usize, known: &EarlierOutputs) -> Report {
    let isolated = if let Isolation::Tried(register) = check {
        let trial = known.get(&register.as_str().into());
        let said = trial.and_then(|hosts| hosts.get(&HOSTS[at].into())?["isolated"].as_str());
        said.filter(|said| *said != "unknown")
            .map(|said| said == "yes")
    } else {
        let process = machine.process.filter(|_| !machine.hides_flags);
        process.map(|process| process.flags == Flags::Prepared)
    };
    match isolated {
        Some(true) => Report::passes("it is isolated"),
        Some(false) => Report::fails("it is not isolated"),
        None => Report::unknown("it shows no flags"),
    }
}

fn vars_fit(vars: &Vars, registered: bool, swept: bool) -> bool {
    let gauge = |name: &str, value: &str| match name {
        "framework_registered" => (value == "1") == registered,
        _ => true,
    };
    let reached = |name: &str| name != "reconciliation_implicit_runs" || swept;
    vars.has
        .iter()
        .all(|(name, value)| gauge(name, value.as_str()))
        && vars.at_least.keys().all(|name| reached(name))
}

fn file(machine: &Machine, files: &Files) -> Report {
    let there = |path: &str| match path {
        path if path.contains(BACKUP) => machine.has_backup,
        path if path.contains(".aside-") => machine.aside.contains_key(path),
        _ => true,
    };
    match files {
        Files::Exists { path } => is(there(path.as_str()), "whether it is there"),
        Files::Absent { path } => is(!there(path.as_str()), "whether it is gone"),
        Files::Same { path, .. } => is(there(path.as_str()), "whether it is the same"),
        Files::MovedAside { to, .. } => is(there(to.as_str()), "whether it was moved")
            .with_outputs(json!({ "to": to, "manifest": "m" })),
        Files::MovedBack { from, .. } => is(!there(from.as_str()), "whether it is back"),
        _ => panic!("the model does not know this look at files: {files:?}"),
    }
}

pub fn silence(host: &str) -> Report {
    Report::unknown(format!("{host} does not answer"))
        .with_cause(Cause::HostUnreachable { host: host.into() })
}

pub fn included(known: &EarlierOutputs) -> impl Iterator<Item = usize> {
    let excluded = &known.excluded_hosts;
    (0..3).filter(move |at| !excluded.contains_key(&HOSTS[*at].into()))
}

fn log_begin(begin: &aurora_kinds::LogBegin, known: &EarlierOutputs) -> Report {
    let aside = begin
        .aside
        .as_ref()
        .map(|aside| known.get(&aside.as_str().into()));
    let is_out = |host: &str| known.excluded_hosts.contains_key(&host.into());
    let all = HOSTS.iter().all(|host| match aside {
        Some(aside) => aside.is_some_and(|hosts| hosts.contains_key(&(*host).into())),
        None => !is_out(host),
    });
    let (at, old) = if all {
        ("none".to_owned(), "nowhere")
    } else {
        (BEYOND.to_string(), "somewhere")
    };
    holds(json!({ "at": at, "old": old, "sure": "yes" }))
}

/// The output `totals`, if the one job of the model loses these tasks.
fn totals_of_web(tasks: u32) -> Value {
    let job = CountedJob {
        job: "www/prod/web".to_owned(),
        tasks: tasks.into(),
        ..CountedJob::default()
    };
    LossTotals::of(&[job]).into()
}
