//! Compares the outcome of a finished session with the model's true state.

use super::{cluster::TASKS, looks::HOSTS, walk::Simulation};
use runbook::model::HostName;
use session::{Availability, Event};
use ui::report::StatusReport;

fn ensure(is_true: bool, claim: &str) -> Result<(), String> {
    is_true
        .then_some(())
        .ok_or_else(|| format!("the outcome is wrong about {claim}"))
}

pub fn is_true(walk: &Simulation) -> Result<(), String> {
    let (state, world) = (&walk.sim.state, &walk.sim.world);
    let status = StatusReport::new(state, walk.sim.now);
    let StatusReport {
        summary,
        remains,
        losses,
        ..
    } = &status;
    ensure(
        state
            .unblockable_hosts(|_, _| true)
            .is_none_or(|hosts| hosts == HOSTS[2]),
        "hosts that cannot block a start",
    )?;
    for host in HOSTS.map(HostName::from) {
        let is_out = walk
            .sim
            .events
            .iter()
            .rev()
            .find_map(|(_, event)| match event {
                Event::HostExcluded { host: named, .. } if *named == host => Some(true),
                Event::HostIncluded { host: named, .. } if *named == host => Some(false),
                _ => None,
            });
        ensure(
            remains.left_out.iter().any(|out| out.host == host) == is_out.unwrap_or(false),
            "an excluded host",
        )?;
    }
    if let Some(counted) = losses
        .happened()
        .filter(|counted| counted.loss.facts().has_owners)
    {
        ensure(
            counted
                .loss
                .facts()
                .count
                .map_or(walk.interfered > 0, |count| {
                    count == u64::from(TASKS - world.tasks)
                }),
            "the killed tasks",
        )?;
    }
    let is_warned =
        summary.no_way_back.is_some() && (losses.predicted().is_some() || is_unpredicted(walk));
    ensure(
        world.commits.is_empty() || is_warned || walk.operator.has_misreported(&["commit"]),
        "the tasks that the commit kills",
    )?;

    // It cannot know what others have done since the clean-up began.
    let cleaned = state
        .step(&"stop-for-cleanup".into())
        .and_then(|step| step.started_at);
    if cleaned.is_none_or(|at| walk.interfered >= at.mono_ms) {
        return Ok(());
    }
    let availability = summary
        .service
        .as_ref()
        .map(|service| service.checks.availability);
    if let Some((.., Some(end))) = &summary.outage {
        let (_, _, served) = state.outage().unwrap();
        ensure(
            world
                .registered
                .is_some_and(|at| at <= served.unwrap().mono_ms)
                && end.utc_ms <= walk.sim.now.utc_ms,
            "the end of the outage",
        )?;
    } else {
        ensure(
            summary.outage.is_none() || availability != Some(Availability::Up),
            "the outage",
        )?;
    }
    (0..HOSTS.len())
        .filter(|at| !world.is_unlisted(*at))
        .try_for_each(|at| host_is_true(walk, &status, at))
}

/// True if a person has gone on without the prediction of the kills.
fn is_unpredicted(walk: &Simulation) -> bool {
    let doomed = walk.sim.state.step(&"doomed".into()).unwrap();
    !doomed.is_done() || doomed.rows.iter().any(|row| row.by_hand.is_some())
}

fn host_is_true(
    walk: &Simulation,
    StatusReport {
        summary, remains, ..
    }: &StatusReport,
    at: usize,
) -> Result<(), String> {
    let (host, machine) = (HostName::from(HOSTS[at]), &walk.sim.world.machines[at]);
    let own = Some(&walk.sim.state.session.opened.session);
    let is_blocked = machine.start_blocked_by.as_ref() == own;
    if remains.left_out.iter().any(|out| out.host == host) {
        return Ok(());
    }
    // Firstlight knows only what a person has said about these steps.
    let state = &walk.sim.state;
    let mut misreported = walk.operator.misreported.iter();
    if misreported.any(|id| {
        let mut kinds = state.runbook_step(id).unwrap().action_kinds();
        kinds.any(|kind| kind.name() == "service")
    }) {
        return Ok(());
    }
    let is_held = summary.held_down.contains(&host);
    ensure(!is_held || is_blocked, "a block that is not there")?;
    ensure(
        is_held || !(is_blocked && machine.stays_blocked),
        "a block that stays",
    )?;
    ensure(
        !is_held || walk.sim.world.can_block(at) || summary.may_start.contains(&host),
        "a start that nothing prevents",
    )?;
    // If a person has overridden the checks of its stop, nothing checks this host again.
    let is_unchecked = walk.sim.events.iter().any(|(_, event)| {
        matches!(event, Event::Overridden { step, host: on, .. } if step.as_str() == "stop-for-cleanup" && *on == host)
    });
    ensure(
        remains.left_stopped.is_none() || machine.process.is_none() || is_unchecked,
        "a stopped scheduler",
    )
}
