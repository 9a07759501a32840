//! Who belongs to the model cluster: its frameworks at the master, and a scheduler that the inventory lacks.

use serde_json::json;

use super::{
    cluster::{Cluster, Listing, TASKS_IN_BACKUP},
    log::{
        ModelContent::{Anew, Damaged},
        QUORUM,
    },
    stories::{answers, power_off},
    walk::Simulation,
};
use crate::session::{
    aurora_runbook,
    sim::{Healthy, INVENTORY, Sim},
};
use aurora::{
    leader::{Roster, RosterEntry},
    mesos::state::{ClusterIdentity, MasterState},
};
use aurora_kinds::{Frameworks, UnlistedSchedulers};
use driver::exit::Exit;
use practice::Scenario;
use runbook::Mode;
use session::{Availability, Report};

/// The index of the host that an inventory may lack.
pub const UNLISTED: usize = 2;

pub fn session_without_s3() -> Sim<Healthy> {
    Sim::over(
        &INVENTORY.replace("      - { name: s3, reach: local }\n", ""),
        aurora_runbook(),
        Mode::Recovery,
        Healthy,
    )
}

fn serves_as_new_framework(cluster: &Cluster) -> bool {
    cluster.serves()
        && cluster
            .leader
            .and_then(|at| cluster.machines[at].log)
            .is_some_and(|log| log.holds == Anew)
}

/// The product judges what a master would answer. All three frameworks have the same name.
pub fn frameworks(cluster: &Cluster, listing: Listing, kind: &Frameworks) -> Report {
    let framework = |id: &str, host: &str, active: bool, since: u32, tasks: u32| {
        let tasks: Vec<_> = (0..tasks).map(|number| json!({ "id": format!("{id}-{number}"), "state": "TASK_RUNNING", "slave_id": "a" })).collect();
        json!({ "id": id, "name": "Aurora", "active": active, "connected": active, "registered_time": since, "webui_url": format!("http://{host}:8081"), "tasks": tasks })
    };
    let is_new = serves_as_new_framework(cluster);
    let mut all = vec![
        framework("old", "s1", cluster.serves() && !is_new, 1, cluster.tasks),
        framework("east", "e1", true, 2, 3),
    ];
    all.extend(
        cluster
            .orphaned
            .then(|| framework("new", "s1", is_new, 3, 0)),
    );
    let identity = ClusterIdentity {
        in_backups: ["old".to_owned()].into(),
        ..ClusterIdentity::default()
    };
    let mut state = MasterState::from_slice(
        json!({ "version": "1.11.0", "frameworks": all, "slaves": [{ "id": "a" }] })
            .to_string()
            .as_bytes(),
    )
    .unwrap();
    state.assign_frameworks(
        &identity,
        &Roster(vec![RosterEntry {
            host: "s1".to_owned(),
            aliases: Vec::new(),
            http_port: Some(8081),
        }]),
    );
    if kind.none_new {
        let earlier = aurora_kinds::frameworks::ClusterFrameworks {
            identity,
            ..Default::default()
        };
        return earlier.find_new(&state);
    }
    let state = (listing == Listing::Complete)
        .then_some(state)
        .ok_or("the master lists no tasks".to_owned());
    kind.report(&state, identity, true, |_| None)
}

pub fn unlisted(cluster: &Cluster) -> Report {
    let runs = cluster.lacks_host && cluster.machines[UNLISTED].process.is_some();
    let suspects = Vec::from_iter(runs.then(|| "10.0.0.3:8083".to_owned()));
    UnlistedSchedulers::report(
        3 - usize::from(cluster.lacks_host),
        QUORUM,
        (cluster.zookeeper && !cluster.hides_zookeeper).then_some(&suspects),
    )
}

/// The last page names orphaned tasks, or says that it has not looked.
pub fn hides_nothing(walk: &Simulation) -> Result<(), String> {
    let (state, cluster) = (&walk.sim.state, &walk.sim.world);
    let health = state.cluster_health().unwrap();
    let looked = state
        .step(&"no-orphans".into())
        .and_then(|step| step.started_at)
        .map_or(u64::MAX, |at| at.mono_ms);
    let was_visible = serves_as_new_framework(cluster)
        && cluster.listing == Listing::Complete
        && cluster.registered < Some(looked)
        && walk.interfered < looked;
    let is_told = health.checks.iter().any(|check| {
        check.message.contains("tasks are orphaned")
            || check.finding == session::Finding::Unknown && check.description.contains("task")
    });
    if was_visible && (health.availability == Availability::Up || !is_told) {
        return Err(format!("the last page hides orphaned tasks: {health:?}"));
    }
    Ok(())
}

#[test]
fn stopping_on_a_new_framework_ends_with_its_orphans() {
    super::stories::story([Some(Anew); 3], |walk| {
        let text =
            answers(Scenario::CorruptLog).replace("course: backup", "course: do not restore");
        let (exit, closing) = walk.follow_file(&text, &|_| false).unwrap();
        assert_ne!(exit, Exit::Done);
        assert!(
            closing.contains("NOT HEALTHY") && closing.contains("44 tasks are orphaned"),
            "{closing}"
        );
    });
}

#[test]
fn an_unlisted_scheduler_blocks_the_stop_and_the_start_only_while_it_runs() {
    let (start, text) = (session_without_s3(), answers(Scenario::CorruptLog));
    let mut walk = Simulation::over(
        [Some(Damaged); 3],
        &start,
        fastrand::Rng::with_seed(1),
        true,
    );
    walk.steady = true;
    let (_, why) = walk.follow_file(&text, &|_| false).unwrap();
    assert!(
        why.contains("lacks is running, at 10.0.0.3:8083") && !walk.has_started("stop-schedulers"),
        "{why}"
    );
    power_off(&mut walk.sim.world, UNLISTED);
    walk.reach(&text, "start-normal");
    super::mischief::boot(&mut walk.sim.world, UNLISTED);
    let (_, why) = walk.follow_file(&text, &|_| false).unwrap();
    assert!(
        why.contains("lacks is running") && walk.sim.world.real_starts.is_empty(),
        "{why}"
    );
    power_off(&mut walk.sim.world, UNLISTED);
    walk.kill_and_resume();
    let closing = walk.end_with(&text, Exit::Done);
    assert!(
        closing.contains("rename its log before it starts again"),
        "{closing}"
    );
    walk.assert_serves(1, TASKS_IN_BACKUP);
}

#[test]
fn an_inventory_needs_a_quorum_of_hosts() {
    for (listed, passes, warns) in [(2, false, false), (3, true, true), (5, true, false)] {
        let report = UnlistedSchedulers::report(listed, 3, None);
        let warning = report.outputs["warning"].as_str().unwrap_or_default();
        assert_eq!(
            (
                report.finding == session::Finding::Holds,
                warning.contains("allows 5")
            ),
            (passes, warns),
            "{report:?}"
        );
    }
}
