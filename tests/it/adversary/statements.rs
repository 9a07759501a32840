//! Compares the account of a session, its checklist and the abort's dialog with the model, after each event.
//!
//! A person's wrong answer excuses only the statements about its own step.

use super::{cluster::Flags, looks::HOSTS, walk::Simulation};
use runbook::model::{HostName, Step};
use session::EndReason;
use ui::report::{ChangeState, StatusReport, Subject};

/// An answer can be this old when it arrives.
const LATE_MS: u64 = 600_000;

pub fn ensure(is_true: bool, claim: &str) -> Result<(), String> {
    is_true
        .then_some(())
        .ok_or_else(|| format!("Firstlight is wrong about {claim}"))
}

pub fn check(walk: &Simulation) -> Result<(), String> {
    let (state, now) = (&walk.sim.state, walk.sim.now);
    let account = StatusReport::new(state, now);
    let checklist = ui::checklist_text(state, now);
    ensure(
        account.summary.has_changed || walk.sim.world.moved.is_empty(),
        "nothing being changed",
    )?;
    if !walk.operator.has_misreported(&["commit"]) {
        commit(walk, &account, &checklist)?;
    }
    service(walk, &account)?;
    old_logs(walk, &account, &checklist)?;
    (0..HOSTS.len())
        .filter(|at| !walk.sim.world.is_unlisted(*at))
        .try_for_each(|at| changes(walk, &account, at))
}

fn has_finding(account: &StatusReport, subject: Subject) -> bool {
    let mut findings = account.summary.findings.iter();
    findings.any(|one| one.subject == subject)
}

fn commit(walk: &Simulation, account: &StatusReport, checklist: &str) -> Result<(), String> {
    let (state, world) = (&walk.sim.state, &walk.sim.world);
    let step = state.step(&"commit".into()).unwrap();
    let point = account.summary.point_of_no_return.as_ref();
    let point = point.filter(|point| point.title == state.step_title(&step.id));
    let done = account.summary.done.as_deref().unwrap_or_default();
    let is_called_done = point.is_some_and(|point| point.has_happened)
        || done.contains("The backup is committed")
        || checklist.contains("Commit it: done")
        || step.started_at.is_some() && has_finding(account, Subject::Restored);
    ensure(
        !is_called_done || world.was_committed,
        "a commit that has not happened",
    )?;
    let is_denied = point.is_none()
        || done.contains("not committed")
        || done.contains("No backup is committed")
        || checklist.contains("Commit it: skipped");
    ensure(
        !is_denied || world.commits.is_empty(),
        "a commit that has happened",
    )?;
    let undone = [
        "Isolate from Mesos",
        "Elect a leader",
        "Stage it on the leader",
    ];
    ensure(
        !step.is_done()
            || !undone
                .iter()
                .any(|item| checklist.contains(&format!("{item}: undone"))),
        "the steps that have led to a commit",
    )?;
    ensure(
        !step.is_done() || point.is_some_and(|point| point.has_happened),
        "a commit whose result it has",
    )?;
    if !world.commits.is_empty() && state.end_reason().is_none() && state.attempts.is_empty() {
        let dialog = ui::abandon_text(state, 2_000);
        let mut undone = dialog.lines().filter(|line| line.starts_with("undo"));
        let renaming = state.step_title(&"move-aside".into()).to_owned();
        ensure(
            dialog.contains("cannot be undone") && !undone.any(|line| line.contains(&renaming)),
            &format!("an abort after the commit:\n{dialog}"),
        )?;
    }
    Ok(())
}

/// Firstlight cannot know what others have done since its last check.
fn service(walk: &Simulation, account: &StatusReport) -> Result<(), String> {
    let (state, world) = (&walk.sim.state, &walk.sim.world);
    let uptime = account.summary.uptime.as_deref().unwrap_or_default();
    if !uptime.contains("is UP") || world.serves() {
        return Ok(());
    }
    let looked = match account.summary.downtime.map(|outage| outage.status) {
        // It is as old as the last look, after which `views` compares it.
        Some(session::OutageStatus::SeenUp(_)) => return Ok(()),
        Some(session::OutageStatus::Ended(at)) if !state.is_over() => {
            at.mono_ms.saturating_sub(LATE_MS)
        }
        _ => 0,
    };
    let resumed = state.resumed_at.map_or(0, |at| at.mono_ms);
    ensure(
        walk.interfered > 0 && walk.interfered >= looked.max(resumed),
        "a cluster that does not serve",
    )
}

/// After an abort, the renamed logs are either back in their place, or their item keeps its tick.
fn old_logs(walk: &Simulation, account: &StatusReport, checklist: &str) -> Result<(), String> {
    let (state, world) = (&walk.sim.state, &walk.sim.world);
    let renaming = state.step_title(&"move-aside".into()).to_owned();
    let is_aborted = matches!(state.end_reason(), Some(EndReason::Abandoned { .. }));
    ensure(
        !checklist.contains("Stop the schedulers: undone"),
        "a stop that only a start can undo",
    )?;
    // A colleague may have moved or removed a renamed log.
    if !is_aborted || walk.interfered > 0 || walk.operator.has_misreported(&["move-aside"]) {
        return Ok(());
    }
    let is_aside = |at: usize| {
        let mut paths = world.machines[at].aside.keys();
        // The repair of an excluded host keeps its old log aside.
        paths.any(|path| !path.ends_with(".replaced"))
            && state.exclusion(&HOSTS[at].into()).is_none()
    };
    let is_any_aside = (0..HOSTS.len()).any(is_aside);
    let was_renamed = (account.remains.changed.iter()).any(|entry| entry.step == renaming);
    ensure(
        !checklist.contains("Rename the old logs: undone") || !is_any_aside,
        "logs that are still renamed",
    )?;
    ensure(
        !checklist.contains("Rename the old logs: done,")
            && !checklist.contains("Rename the old logs: done\n")
            || !was_renamed
            || is_any_aside
            || !state.excluded_hosts.is_empty()
            || !state.attempts.is_empty()
            || world.was_committed,
        "logs that are back in their place",
    )
}

/// Each change of the session that is on a host is on a list, or its action has no result yet.
fn changes(walk: &Simulation, account: &StatusReport, at: usize) -> Result<(), String> {
    let (state, machine) = (&walk.sim.state, &walk.sim.world.machines[at]);
    let (host, remains) = (HostName::from(HOSTS[at]), &account.remains);
    if state.attempts.values().any(|open| open.host == host) {
        return Ok(());
    }
    let own = Some(&state.session.opened.session);
    let is_blocked = machine.start_blocked_by.as_ref() == own && !machine.stays_blocked;
    for (kind, is_there) in [
        ("flags", machine.flags == Flags::Prepared),
        ("firewall", machine.blocked.as_ref() == own),
        ("service", is_blocked),
    ] {
        if !is_there {
            continue;
        }
        let makes_it = |model: &&Step| model.changes().any(|one| one.name() == kind);
        let mut steps = state.runbook().all_steps().filter(makes_it);
        let is_told = steps.any(|model| {
            let mut entries = remains.changed.iter();
            let is_listed = entries.any(|entry| {
                entry.host == host
                    && entry.step == model.title
                    && (entry.open || entry.state == ChangeState::ByHand)
            });
            // The report names work by hand. Firstlight does not know what it has changed.
            let is_by_hand = (state.row(&model.id, &host)).is_some_and(|row| row.by_hand.is_some());
            is_listed || is_by_hand || walk.operator.misreported.contains(&model.id)
        });
        let mut excluded = remains.left_out.iter();
        let is_repaired_later = excluded.any(|out| out.host == host && !out.todo.is_empty());
        ensure(
            is_told || is_repaired_later,
            &format!("its change of the kind `{kind}` on {host}"),
        )?;
    }
    Ok(())
}
