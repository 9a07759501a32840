//! The engineer leaves while the empty logs can vote.

use ratatui::crossterm::event::KeyCode;

use super::{
    cluster::TASKS_IN_BACKUP,
    log::ModelContent::Damaged,
    stories::{answers, power_off},
    walk::Simulation,
};
use crate::session::{
    aurora_runbook,
    sim::{Healthy, INVENTORY, Sim},
};
use driver::{
    exit::Exit,
    plain::{ParsedInput, parse_line},
};
use practice::Scenario;
use runbook::Mode;
use session::Command;
use ui::ScriptedWizard;

const COMMANDS: &str = "start: [start], stop: [stop], status: [status]";
pub const OWN_HOLD: &str =
    "start: [start], stop: [stop], status: [status], hold: [hold], release: [release]";
pub const SYSTEMD: &str = "manager: systemd, unit: aurora";

pub fn session_with(service: &str) -> Sim<Healthy> {
    Sim::over(
        &INVENTORY.replace(COMMANDS, service),
        aurora_runbook(),
        Mode::Recovery,
        Healthy,
    )
}

pub fn at_the_commit(service: &str, tell: impl FnOnce(&mut Simulation, &str)) {
    at_step(service, "commit", tell);
}

pub fn at_step(service: &str, step: &str, tell: impl FnOnce(&mut Simulation, &str)) {
    let start = session_with(service);
    let mut walk = Simulation::over(
        [Some(Damaged); 3],
        &start,
        fastrand::Rng::with_seed(1),
        true,
    );
    walk.steady = true;
    let text = answers(Scenario::CorruptLog);
    walk.reach(&text, step);
    tell(&mut walk, &text);
}

impl Simulation<'_> {
    /// Returns what the engineer reads at the end.
    pub(super) fn secure(&mut self) -> String {
        self.send_command(&Command::Secure);
        while self.sim.state.is_busy() && self.run_next() {}
        self.sim.state.describe_absence().unwrap_or_default()
    }

    fn barred_logs(&self) -> usize {
        let machines = self.sim.world.machines.iter();
        machines.filter(|one| one.barred.is_some()).count()
    }

    fn blocked_schedulers(&self) -> usize {
        let machines = self.sim.world.machines.iter();
        machines
            .filter(|one| one.start_blocked_by.is_some() && one.process.is_none())
            .count()
    }
}

#[test]
fn both_front_ends_recommend_stopping_the_schedulers_first() {
    at_the_commit(OWN_HOLD, |walk, _| {
        let mut wizard = ScriptedWizard::default();
        wizard.press(walk, &[KeyCode::Esc, KeyCode::Char('q')]);
        let ParsedInput::Print(lines) = parse_line(&walk.sim.state, None, ":leave", walk.sim.now)
        else {
            panic!("line mode leaves without a warning");
        };
        for shown in [wizard.screen(walk), lines] {
            assert!(
                shown.contains("stop every scheduler, and block its start (recommended)"),
                "{shown}"
            );
            assert!(
                shown.contains("NOT SAFE") && !shown.contains("stays down"),
                "{shown}"
            );
        }
    });
}

#[test]
fn no_start_orphans_the_tasks_after_leaving_whatever_the_service_manager_is() {
    let runit = "manager: runit, unit: /etc/service/aurora";
    for (service, is_barred) in [
        (SYSTEMD, false),
        (OWN_HOLD, false),
        (runit, true),
        (COMMANDS, true),
    ] {
        for aborts in [false, true] {
            at_the_commit(service, |walk, text| {
                let said = walk.secure();
                assert!(said.contains("stays down"), "{service}: {said}");
                assert_eq!(walk.sim.state.securing(), None);
                assert_eq!(
                    walk.barred_logs(),
                    if is_barred { 3 } else { 0 },
                    "{service}"
                );
                walk.kill_and_resume();
                if aborts {
                    walk.abandon();
                    walk.reach(text, "logs-at-rest");
                    let logs = walk.sim.world.logs();
                    assert!(logs.iter().all(|log| log.unwrap().holds == Damaged));
                } else {
                    walk.end_with(text, Exit::Done);
                    walk.assert_serves(1, TASKS_IN_BACKUP);
                }
                assert_eq!(walk.barred_logs(), 0);
                assert_eq!(walk.sim.state.open_change_count(), 0);
            });
        }
    }
}

#[test]
fn a_staged_backup_is_gone_after_the_stop_before_leaving() {
    at_the_commit(COMMANDS, |walk, text| {
        let progress = |walk: &Simulation<'_>| walk.sim.state.describe_progress().unwrap();
        assert!(progress(walk).contains("is staged"));
        walk.secure();
        let brief = ui::report::brief(&walk.sim.state, walk.sim.now, false);
        assert!(
            brief.contains("The scheduler is stopped on s1, s2, s3"),
            "{brief}"
        );
        let stopped = "The old logs are renamed, and kept. The new ones are empty. The scheduler is stopped on s1, s2, s3.";
        assert_eq!(progress(walk), stopped);
        walk.kill_and_resume();
        assert_eq!(progress(walk), stopped);
        walk.reach(text, "put-back");
        assert!(!progress(walk).contains("empty"), "{}", progress(walk));
    });
}

#[test]
fn a_refusal_keeps_its_reason_after_the_stop_before_leaving() {
    at_step(COMMANDS, "choose-backup", |walk, text| {
        let low = text.replace("kills_at_most: 7", "kills_at_most: 0");
        walk.end_with(&low, Exit::MissingAnswer);
        walk.secure();
        walk.kill_and_resume();
        walk.wait_for_the_watch();
        let commit = walk.sim.state.step(&"commit".into()).unwrap();
        let why = commit.rows[0].report.as_deref().unwrap();
        assert!(why.contains("the limit is 0"), "{why}");
    });
}

#[test]
fn a_host_that_does_not_answer_is_not_called_safe() {
    at_the_commit(OWN_HOLD, |walk, _| {
        power_off(&mut walk.sim.world, 1);
        assert!(walk.secure().contains("nothing prevents a start on s2."));
    });
}

#[test]
fn the_block_lasts_until_the_resumed_session_starts_the_schedulers() {
    at_the_commit(OWN_HOLD, |walk, text| {
        walk.secure();
        walk.kill_and_resume();
        walk.wait_for_the_watch();
        assert_eq!(walk.blocked_schedulers(), 3);
        walk.end_with(text, Exit::Done);
        walk.assert_serves(1, TASKS_IN_BACKUP);
        assert_eq!(walk.sim.state.open_change_count(), 0);
    });
}

#[test]
fn an_abort_removes_the_block() {
    at_the_commit(OWN_HOLD, |walk, text| {
        walk.secure();
        walk.kill_and_resume();
        walk.abandon();
        walk.reach(text, "logs-at-rest");
        assert_eq!(walk.blocked_schedulers(), 0);
    });
}

#[test]
fn an_outage_that_the_diagnosis_has_found_is_as_old_as_the_session() {
    at_the_commit(OWN_HOLD, |walk, _| {
        walk.kill_and_resume();
        let state = &walk.sim.state;
        assert_ne!(state.downtime().unwrap().0, state.session.opened_at);
        assert_eq!(
            state.cluster_outage().unwrap().since,
            state.session.opened_at
        );
    });
}

#[test]
fn the_stop_before_leaving_is_no_problem_after_a_resume() {
    at_the_commit(OWN_HOLD, |walk, text| {
        walk.secure();
        walk.resume();
        let mut wizard = ScriptedWizard::default();
        let page = walk.wait_for(&mut wizard, "Every scheduler was stopped when the session");
        assert!(!page.contains("has changed"), "{page}");
        wizard.press(walk, &[KeyCode::Enter]);
        walk.wait_for(&mut wizard, "type to confirm: overwrite");
        // The same stop does not explain a later failure.
        walk.reach(text, "commit");
        for machine in &mut walk.sim.world.machines {
            machine.process = None;
        }
        walk.resume();
        walk.wait_for(&mut ScriptedWizard::default(), "on s1, s2, s3 has changed");
    });
}

#[test]
fn lessons_go_on_after_a_resume_only_if_the_driver_asks_again() {
    use crate::session::sim::{Healthy, Sim};
    let yaml = "format: 1\nid: a\ntitle: A\nphases: [{ title: A, steps: [{ title: One }, { title: Two }] }]";
    for asks in [true, false] {
        let mut first = Sim::new(yaml, runbook::Mode::Recovery, Healthy);
        let opened = first.state.clone();
        first.send(&Command::Learn).unwrap();
        first.begin();
        let mut sim = first.resumed_after_crash(&opened, first.events.len(), Healthy);
        assert!(sim.state.has_lessons());
        if asks {
            sim.send(&Command::Learn).unwrap();
        }
        sim.run().unwrap();
        assert_eq!(sim.state.lesson().is_some(), asks);
    }
}
