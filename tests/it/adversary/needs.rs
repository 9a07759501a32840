//! A check blocks only a plan that needs it. Any other plan gets a to-do.

use super::{
    cluster::{Cluster, TASKS, TASKS_IN_BACKUP},
    direct::{LOST, direct},
    looks::{HOSTS, REFUSED_LOGIN},
    stories::{SURVIVOR, answers, story},
    walk::Simulation,
};
use crate::typed::{Typed, typed};
use aurora_kinds::{CanStart, SchedulerDirs};
use driver::exit::Exit;
use practice::Scenario;
use runbook::{kind::Kind, model::HostName};
use session::{Cause, EarlierOutputs, RemedyAction, Report};

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Lack {
    EditableFlags,
    Login,
    ReadableBackup,
    /// The first schedulers cannot start, this many of them.
    Start(usize),
    /// The master has removed the framework of every backup, and perhaps that of the log.
    AcceptedBackup {
        accepts_log: bool,
    },
}

const OF_THE_OFFICIAL_ROUTE: [Lack; 3] = [Lack::EditableFlags, Lack::Login, Lack::ReadableBackup];

impl Lack {
    pub fn finding(self) -> &'static str {
        match self {
            Self::EditableFlags => "the flags file is read-only",
            Self::Login => REFUSED_LOGIN,
            Self::ReadableBackup => "aurora cannot read backups",
            Self::Start(_) => "aurora cannot write backups",
            Self::AcceptedBackup { .. } => "no backup can be restored",
        }
    }
}

/// The model's answer to a check of what later steps need.
pub fn check(cluster: &Cluster, kind: &Kind) -> Report {
    let found = cluster.lacks.filter(|lack| match (lack, typed(kind)) {
        (Lack::EditableFlags, Typed::Possible(later)) => {
            let mut actions = later.actions.iter().filter_map(|action| action.kind());
            actions.any(|kind| kind.name() == "flags")
        }
        (Lack::ReadableBackup, Typed::SchedulerDirs(SchedulerDirs::Readable(_))) => true,
        _ => false,
    });
    match found {
        Some(lack) => Report::fails(lack.finding()),
        None => Report::passes("nothing stands in the way"),
    }
}

pub fn can_start(cluster: &Cluster, check: &CanStart, known: &EarlierOutputs) -> Report {
    let Some(lack @ Lack::Start(count)) = cluster.lacks else {
        return Report::passes("they can start");
    };
    let hosts = HOSTS[..count].iter().map(|host| HostName::from(*host));
    let hosts: Vec<_> = hosts
        .filter(|host| !known.excluded_hosts.contains_key(host))
        .collect();
    if hosts.is_empty() || check.only_notes {
        return Report::passes("they can start");
    }
    let others_suffice = count == 1;
    Report::fails(lack.finding()).with_cause(Cause::CannotStart {
        service: check.service.to_string(),
        hosts,
        others_suffice,
    })
}

impl Simulation<'_> {
    fn set_lack(&mut self, lack: Option<Lack>) {
        self.sim.world.lacks = lack;
        self.sim.world.refuses_login = lack == Some(Lack::Login);
    }
}

#[test]
fn a_recovered_log_and_the_direct_route_end_with_a_to_do() {
    for lack in OF_THE_OFFICIAL_ROUTE {
        for (logs, text, exit, tasks) in [
            (
                SURVIVOR,
                answers(Scenario::LostQuorum),
                Exit::EndedEarly,
                TASKS,
            ),
            (
                LOST,
                direct(Scenario::CorruptLog),
                Exit::Done,
                TASKS_IN_BACKUP,
            ),
        ] {
            story(logs, |walk| {
                walk.set_lack(Some(lack));
                walk.end_with(&text, exit);
                walk.assert_serves(0, tasks);
                let page = ui::last_page_text(&walk.sim.state, walk.sim.now, 200);
                assert!(page.contains(lack.finding()), "{page}");
            });
        }
    }
}

#[test]
fn the_official_route_waits_before_the_stop_and_a_repair_leaves_no_to_do() {
    for lack in OF_THE_OFFICIAL_ROUTE {
        story(LOST, |walk| {
            let text =
                super::stories::with_input(&answers(Scenario::CorruptLog), "route: official");
            walk.set_lack(Some(lack));
            walk.end_with(&text, Exit::Blocked);
            assert!(!walk.sim.state.has_changed_anything());
            walk.set_lack(None);
            walk.kill_and_resume();
            let closing = walk.end_with(&text, Exit::Done);
            assert!(!closing.contains(lack.finding()), "{closing}");
        });
    }
}

#[test]
fn no_route_begins_while_a_scheduler_cannot_start_and_only_a_quorum_goes_on_without_it() {
    for (logs, text, exit) in [
        (LOST, answers(Scenario::CorruptLog), Exit::Done),
        (LOST, direct(Scenario::CorruptLog), Exit::Done),
        (SURVIVOR, answers(Scenario::LostQuorum), Exit::EndedEarly),
    ] {
        for count in [1, 2] {
            story(logs, |walk| {
                walk.set_lack(Some(Lack::Start(count)));
                let began = walk.sim.now;
                let why = walk.end_with(&text.replace("wait: 3min", ""), Exit::Blocked);
                assert!(
                    walk.sim.now.since(began) < 300_000,
                    "it has waited for a repair"
                );
                assert!(why.contains("cannot write backups"), "{why}");
                assert_eq!(why.contains("leave_out: { s1: WHY }"), count == 1, "{why}");
                assert!(!walk.sim.state.has_changed_anything());
                let remedies = walk.sim.state.problem(walk.sim.now).unwrap().remedies;
                let offers =
                    |action: RemedyAction| remedies.iter().any(|remedy| remedy.action == action);
                assert_eq!(offers(RemedyAction::Exclude("s1".into())), count == 1);
                assert!(offers(RemedyAction::Override("local".into(), 0)));
                walk.set_lack(None);
                walk.kill_and_resume();
                walk.end_with(&text, exit);
            });
        }
    }
}

#[test]
fn an_override_accepts_a_scheduler_that_seems_not_to_start() {
    story(LOST, |walk| {
        walk.set_lack(Some(Lack::Start(3)));
        let text =
            direct(Scenario::CorruptLog) + "override: { can-start: our build has that flag }\n";
        walk.end_with(&text, Exit::Done);
    });
}

#[test]
fn a_backup_instead_of_the_log_is_checked_before_any_flag_or_log_changes() {
    for lack in OF_THE_OFFICIAL_ROUTE {
        story(SURVIVOR, |walk| {
            let text = super::stories::with_input(
                &answers(Scenario::LostQuorum),
                "route: official\n  plan_at_rest: restore",
            );
            walk.set_lack(Some(lack));
            walk.end_with(&text, Exit::Blocked);
            assert_eq!(walk.sim.current().unwrap(), "official-is-open");
        });
    }
}

#[test]
fn a_removed_framework_blocks_a_log_only_if_the_master_may_refuse_that_too() {
    for (logs, scenario, accepts_log, exit) in [
        (SURVIVOR, Scenario::LostQuorum, true, Exit::EndedEarly),
        (SURVIVOR, Scenario::LostQuorum, false, Exit::Failed),
        (LOST, Scenario::CorruptLog, true, Exit::Failed),
    ] {
        story(logs, |walk| {
            walk.set_lack(Some(Lack::AcceptedBackup { accepts_log }));
            walk.end_with(&answers(scenario), exit);
            if exit == Exit::EndedEarly {
                walk.assert_serves(0, TASKS);
            } else {
                assert_eq!(walk.sim.current().unwrap(), "backup-accepted");
            }
        });
    }
}
