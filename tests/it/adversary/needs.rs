//! A check blocks only a plan that needs it. Any other plan gets a to-do.

use super::{
    cluster::{Cluster, TASKS, TASKS_IN_BACKUP},
    direct::{LOST, direct},
    looks::REFUSED_LOGIN,
    stories::{SURVIVOR, answers, story},
    walk::Simulation,
};
use crate::typed::{Typed, typed};
use aurora_kinds::SchedulerDirs;
use driver::exit::Exit;
use practice::Scenario;
use runbook::kind::Kind;
use session::Report;

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Lack {
    EditableFlags,
    Login,
    ReadableBackup,
    WritableBackups,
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
            Self::WritableBackups => "aurora cannot write backups",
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
        (Lack::ReadableBackup, Typed::SchedulerDirs(SchedulerDirs::Readable(_)))
        | (Lack::WritableBackups, Typed::SchedulerDirs(SchedulerDirs::Usable(_))) => true,
        _ => false,
    });
    match found {
        Some(lack) => Report::fails(lack.finding()),
        None => Report::passes("nothing stands in the way"),
    }
}

impl Simulation<'_> {
    fn set_lack(&mut self, lack: Option<Lack>) {
        self.sim.world.lacks = lack;
        self.sim.world.refuses_login = lack == Some(Lack::Login);
    }
}

#[test]
fn a_recovered_log_and_the_direct_route_end_with_a_to_do() {
    for lack in OF_THE_OFFICIAL_ROUTE
        .into_iter()
        .chain([Lack::WritableBackups])
    {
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
            let text = answers(Scenario::CorruptLog);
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
fn the_official_route_needs_no_new_backup() {
    story(LOST, |walk| {
        walk.set_lack(Some(Lack::WritableBackups));
        let closing = walk.end_with(&answers(Scenario::CorruptLog), Exit::Done);
        assert!(
            closing.contains("cannot write backups") && closing.contains("write a new backup"),
            "{closing}"
        );
    });
}

#[test]
fn a_backup_instead_of_the_log_is_checked_before_any_flag_or_log_changes() {
    for lack in OF_THE_OFFICIAL_ROUTE {
        story(SURVIVOR, |walk| {
            let text = answers(Scenario::LostQuorum).replace("survivor: copy", "survivor: restore");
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
