//! Debriefs of small drills that exist only in memory: the session decides, and the test gives the results and the time.

use serde_json::{Value, json};

use super::{
    debrief::{Debrief, Outage, compute_debrief},
    fault::DrillFault,
    page::{lines, render},
    reactions::Reaction,
    record::{DrillRecord, LateParticipant},
    surprise::{Surprise, SurpriseKind, SurpriseTrigger, TriggeredSurprise, why_person_is_needed},
};
use crate::systems::DRILLS;
use engine::journal::{JournalRecord, LineHash};
use runbook::{Mode, inventory::load_inventory, model::HostName};
use session::{
    ActionRequest, CheckRequest, Command, Effect, Event, GivenAnswer, Outcome, RenderContext,
    Report, SessionStart, State, decide,
};
use text::units::Stamp;

const INVENTORY: &str = r"
format: 1
cluster: { name: west, practice: true }
services:
  etcd: { start: [start], stop: [stop], status: [status] }
groups:
  members:
    hosts:
      - { name: m1, reach: local }
      - { name: m2, reach: local }
";
const BEGAN_MS: i64 = 1_800_000_000_000;

/// A drill with its journal.
struct Drill {
    state: State,
    now: Stamp,
    records: Vec<JournalRecord>,
    actions: Vec<ActionRequest>,
    checks: Vec<CheckRequest>,
    record: DrillRecord,
    /// The number of members that have a leader. No member has its data.
    with_leader: u32,
}

impl Drill {
    /// Runs Ann's drill on a cluster that is down, up to the first decision.
    fn new() -> Self {
        Self::with_leaders(0)
    }

    fn with_leaders(with_leader: u32) -> Self {
        let now = Stamp {
            utc_ms: BEGAN_MS,
            mono_ms: 0,
        };
        let opened = SessionStart {
            session: "20270115-080000-west-1".to_owned(),
            mode: Mode::Recovery,
            operator: "root".to_owned(),
            machine: "vm".to_owned(),
            version: "0".to_owned(),
            runbook_name: "small".to_owned(),
            runbook: include_str!("small.yaml").to_owned(),
            runbook_sha256: "0".repeat(64),
            revision: 1,
            inventory_name: "west".to_owned(),
            inventory: load_inventory("west", INVENTORY.as_bytes()).unwrap(),
        };
        let record = json!({ "format": 1, "system": "etcd", "seed": 6930, "names": ["Ann"] });
        let mut drill = Self {
            state: State::open(opened.clone(), now).unwrap(),
            now,
            records: Vec::new(),
            actions: Vec::new(),
            checks: Vec::new(),
            record: serde_json::from_value(record).unwrap(),
            with_leader,
        };
        drill.append(Event::Opened(Box::new(opened)));
        drill.send(&Command::Begin);
        drill.settle();
        drill
    }

    fn append(&mut self, event: Event) {
        self.records.push(JournalRecord {
            seq: self.records.len() as u64,
            at: self.now,
            event,
            hash: LineHash::NONE,
        });
    }

    fn wait(&mut self, seconds: u32) {
        self.now.utc_ms += i64::from(seconds) * 1000;
        self.now.mono_ms += u64::from(seconds) * 1000;
    }

    fn send(&mut self, command: &Command) {
        let decision = decide(&self.state, self.now, command).unwrap();
        for event in decision.events {
            self.state.apply(self.now, &event).unwrap();
            self.append(event);
        }
        for effect in decision.effects {
            match effect {
                Effect::Interrupt(_) => {}
                Effect::Attempt(request) | Effect::Reattach(request) => self.actions.push(request),
                Effect::Check(check) => self.checks.push(check),
            }
        }
    }

    /// Every action and check succeeds. Each service was stopped before.
    fn settle(&mut self) {
        while !self.actions.is_empty() || !self.checks.is_empty() {
            for request in std::mem::take(&mut self.actions) {
                let outputs = match request.step.as_str() {
                    "seen" => json!({
                        "with_a_leader": self.with_leader, "with_their_data": 0, "majority": 2,
                        "backups": [
                            { "name": "b3", "fit": "yes" }, { "name": "b2", "fit": "yes" }, { "name": "b1", "fit": "yes" }
                        ],
                    }),
                    "stop" | "start" => json!({ "was": "stopped" }),
                    _ => Value::Null,
                };
                let report = Report {
                    outputs,
                    ..Report::passes("done")
                };
                self.finish(&request, Outcome::Done(report));
            }
            for check in std::mem::take(&mut self.checks) {
                self.send(&Command::Checked {
                    purpose: check.purpose.clone(),
                    report: Report::passes("it is so"),
                });
            }
        }
    }

    fn finish(&mut self, request: &ActionRequest, outcome: Outcome) {
        self.send(&Command::Finished {
            attempt: request.attempt,
            outcome,
        });
    }

    fn answer(&mut self, input: &str, given: GivenAnswer) {
        self.send(&Command::Answer {
            input: input.into(),
            given,
        });
    }

    /// Confirms the current step, without finishing its actions or checks.
    fn confirm(&mut self, shown: &str) {
        let step = self.state.current_step().unwrap().id.clone();
        let (_, model) = self.state.phase_and_step(&step).unwrap();
        let typed = match &model.confirm {
            runbook::model::Confirm::Phrase(text) => {
                Some(RenderContext::local(&self.state).render(text).unwrap())
            }
            _ => None,
        };
        self.send(&Command::Run {
            step,
            typed,
            shown: shown.to_owned(),
            seen_seq: self.state.seq,
            unattended: false,
        });
    }

    fn run(&mut self) {
        self.confirm("shown");
        self.settle();
    }

    /// Decides to restore, stops the members, and is asked for the backup.
    fn up_to_the_backup(&mut self) {
        self.answer("course", GivenAnswer::Text("restore".to_owned()));
        self.run();
        self.run();
    }

    /// Restores this backup, and ends the session.
    fn restore(&mut self, backup: &str) {
        self.answer("backup", GivenAnswer::Pick(backup.to_owned()));
        self.run();
        self.run();
        assert!(self.state.is_over(), "{:?}", self.state.current_step());
    }

    fn leave_and_resume(&mut self, operator: &str, seconds: u32) {
        self.send(&Command::Leave {
            why: "the engineer left".to_owned(),
        });
        self.wait(seconds);
        let event = Event::Resumed {
            operator: operator.to_owned(),
            machine: "vm".to_owned(),
            version: "0".to_owned(),
            pid: 2,
            asks_first: false,
        };
        self.state.apply(self.now, &event).unwrap();
        self.append(event);
    }

    fn trigger(&mut self, what: SurpriseKind, host: Option<&str>, file: Option<&str>) {
        self.record.happened.push(TriggeredSurprise {
            number: self.record.happened.len(),
            at_ms: self.now.utc_ms,
            what,
            host: host.map(str::to_owned),
            damage: None,
            file: file.map(str::to_owned),
            failed: None,
        });
    }

    fn debrief(&self) -> Debrief {
        compute_debrief(
            &self.records,
            &self.record,
            &DRILLS.system("etcd"),
            &self.fault(),
        )
        .unwrap()
    }

    fn fault(&self) -> DrillFault {
        DrillFault::from_name(&DRILLS.system("etcd"), "all-lost").unwrap()
    }

    fn page(&self) -> String {
        render(
            &self.record,
            &lines(&self.record, &self.fault(), &self.debrief(), None, &[]),
        )
    }
}

/// The time of each decision, in seconds.
fn times(debrief: &Debrief) -> Vec<(&str, u64)> {
    let decisions = debrief.decisions.iter();
    decisions
        .map(|decision| (decision.title.as_str(), decision.took_ms / 1000))
        .collect()
}

#[test]
fn the_outage_of_a_stopped_cluster_ends_with_the_restore() {
    let mut drill = Drill::new();
    drill.wait(10);
    drill.up_to_the_backup();
    drill.wait(20);
    drill.restore("b3");
    drill.wait(5);
    let debrief = drill.debrief();
    assert_eq!(debrief.outage, Outage::Ended(30_000, true));
    let result = debrief.result(&drill.fault(), None);
    assert_eq!((result.outage_ms, result.still_down), (Some(30_000), false));
}

#[test]
fn a_cluster_that_serves_no_data_is_down() {
    let mut drill = Drill::with_leaders(2);
    drill.wait(10);
    drill.up_to_the_backup();
    drill.restore("b3");
    assert_eq!(drill.debrief().outage, Outage::Ended(10_000, true));
}

#[test]
fn a_damaged_backup_is_never_recommended() {
    let mut drill = Drill::new();
    drill.up_to_the_backup();
    drill.trigger(SurpriseKind::NewestBackupDamaged, None, Some("b3"));
    drill.restore("b2");
    assert_eq!(drill.debrief().deviations, []);
    assert!(drill.page().contains("The surprise damaged"));

    // Nobody could know about the damage yet.
    let mut drill = Drill::new();
    drill.up_to_the_backup();
    drill.trigger(SurpriseKind::NewestBackupDamaged, None, Some("b3"));
    drill.restore("b3");
    assert_eq!(drill.debrief().deviations, []);

    let mut drill = Drill::new();
    drill.up_to_the_backup();
    drill.trigger(SurpriseKind::NewestBackupDamaged, None, Some("b3"));
    drill.restore("b1");
    assert_eq!(
        drill.debrief().deviations.first().unwrap().recommended,
        "b2"
    );
    assert!(drill.page().contains("The surprise damaged"));
}

#[test]
fn decision_time_counts_only_while_a_question_is_open() {
    let mut drill = Drill::new();
    drill.wait(4);
    drill.answer("course", GivenAnswer::Text("restore".to_owned()));
    drill.run();
    drill.wait(5);
    drill.confirm("shown");
    drill.wait(60);
    drill.settle();
    drill.wait(7);
    drill.answer("backup", GivenAnswer::Pick("b3".to_owned()));
    drill.confirm("shown");
    drill.wait(30);
    let request = drill.actions.remove(0);
    let why = "b3 cannot be read".to_owned();
    drill.finish(
        &request,
        Outcome::failed(why).with_cause(Some(session::Cause::UnusableFile)),
    );
    drill.wait(8);
    drill.restore("b2");
    let debrief = drill.debrief();
    assert_eq!(
        times(&debrief),
        [
            ("Start “Recover a small cluster”", 0),
            ("Choose what to do", 4),
            ("Stop every member", 5),
            ("Choose the backup", 7),
            ("Choose the backup", 8),
            ("Start every member", 0),
        ]
    );
    assert!(drill.page().contains("these decisions took 24s"));
}

#[test]
fn a_question_that_a_repeated_step_has_interrupted_counts_anew() {
    let mut drill = Drill::new();
    drill.up_to_the_backup();
    drill.wait(6);
    let event = Event::StepReopened {
        step: "stop".into(),
        why: "etcd runs".to_owned(),
        hosts: Vec::new(),
    };
    drill.state.apply(drill.now, &event).unwrap();
    drill.append(event);
    drill.run();
    drill.wait(3);
    drill.restore("b3");
    assert!(times(&drill.debrief()).contains(&("Choose the backup", 3)));
}

#[test]
fn unattended_waiting_is_not_decision_time() {
    let mut drill = Drill::new();
    drill.answer("course", GivenAnswer::Text("restore".to_owned()));
    drill.confirm("Choose what to do: Only a person can decide.");
    drill.settle();
    drill.wait(100);
    drill.leave_and_resume("bob", 50);
    drill.wait(6);
    drill.run();
    let debrief = drill.debrief();
    assert_eq!(
        times(&debrief).last().unwrap(),
        &("Stop every member", 6),
        "{debrief:?}"
    );
}

#[test]
fn going_back_counts_as_a_separate_decision() {
    let mut drill = Drill::new();
    drill.wait(9);
    drill.send(&Command::GoBack {
        step: "seen".into(),
        reason: "m2 is back".to_owned(),
    });
    drill.settle();
    drill.wait(3);
    drill.up_to_the_backup();
    assert_eq!(
        times(&drill.debrief()).get(1..3).unwrap(),
        [
            ("Go back to: Check every member", 9),
            ("Choose what to do", 3)
        ]
    );
    // If the session goes back, nobody has decided that.
    for record in &mut drill.records {
        if let Event::WentBack { automatic, .. } = &mut record.event {
            *automatic = true;
        }
    }
    assert_eq!(times(&drill.debrief())[1], ("Choose what to do", 3));
}

#[test]
fn the_diagnosis_ends_with_the_last_answer() {
    let mut drill = Drill::new();
    drill.wait(9);
    drill.answer("course", GivenAnswer::Text("look again".to_owned()));
    drill.run();
    drill.send(&Command::GoBack {
        step: "decide".into(),
        reason: "look again".to_owned(),
    });
    drill.settle();
    drill.wait(13);
    drill.up_to_the_backup();
    drill.wait(10);
    drill.restore("b3");
    assert_eq!(drill.debrief().diagnosis_ms, Some(22_000));
}

#[test]
fn the_debrief_names_the_person_who_resumes() {
    let mut drill = Drill::new();
    drill.up_to_the_backup();
    drill.leave_and_resume("bob", 50);
    drill.wait(3);
    drill.restore("b2");
    let debrief = drill.debrief();
    assert_eq!(debrief.people, ["Ann", "bob"]);
    let by = debrief
        .decisions
        .iter()
        .map(|decision| decision.by.as_str());
    let by: Vec<&str> = by.collect();
    assert_eq!(by, ["Ann", "Ann", "Ann", "bob", "bob"]);
    let page = drill.page();
    for expected in [
        "the drill with Ann, bob",
        "Choose the backup: b2 (bob, 3s)",
        "bob chose \u{201c}b2\u{201d}",
    ] {
        assert!(page.contains(expected), "{expected}: {page}");
    }
    drill.record.result = Some(debrief.result(&drill.fault(), None));
    assert_eq!(drill.record.people(), ["Ann", "bob"]);
}

#[test]
fn a_takeover_splits_the_decision_time_between_people() {
    let mut drill = Drill::new();
    drill.up_to_the_backup();
    drill.wait(30);
    drill.send(&Command::Leave {
        why: "the engineer left".to_owned(),
    });
    drill.wait(100);
    drill.append(Event::Noted {
        text: "from root on vm".to_owned(),
        takes_over: true,
        automatic: false,
    });
    drill.leave_and_resume("bob", 0);
    drill.wait(3);
    drill.restore("b3");
    let debrief = drill.debrief();
    let waited = debrief
        .decisions
        .iter()
        .filter(|decision| decision.took_ms > 0);
    let waited: Vec<_> = waited
        .map(|decision| (decision.by.as_str(), decision.took_ms))
        .collect();
    assert_eq!(waited, [("Ann", 30_000), ("bob", 3_000)]);
}

#[test]
fn a_resume_by_the_same_user_adds_no_person_unless_named() {
    let mut drill = Drill::new();
    drill.leave_and_resume("root", 50);
    assert_eq!(drill.debrief().people, ["Ann"]);
    drill.record.joined.push(LateParticipant {
        at_ms: drill.now.utc_ms,
        name: "Cy".to_owned(),
    });
    assert_eq!(drill.debrief().people, ["Ann", "Cy"]);
}

#[test]
fn the_debrief_shows_the_reaction_to_a_surprise() {
    let mut drill = Drill::new();
    drill.up_to_the_backup();
    drill.answer("backup", GivenAnswer::Pick("b3".to_owned()));
    drill.trigger(SurpriseKind::NewestBackupDamaged, None, Some("b3"));
    drill.confirm("shown");
    let request = drill.actions.remove(0);
    let why = "b3 cannot be read".to_owned();
    drill.finish(
        &request,
        Outcome::failed(why).with_cause(Some(session::Cause::UnusableFile)),
    );
    drill.wait(12);
    drill.restore("b2");
    let debrief = drill.debrief();
    let reaction = Reaction {
        after_ms: 12_000,
        description: "The session went on with b2".to_owned(),
    };
    let happening = debrief.incidents.first().unwrap();
    assert_eq!(happening.reaction, Some(reaction));

    let mut drill = Drill::new();
    drill.up_to_the_backup();
    drill.trigger(SurpriseKind::ColleagueStartsScheduler, Some("m2"), None);
    let event = Event::StepReopened {
        step: "stop".into(),
        why: "its result on m2 has changed: etcd runs".to_owned(),
        hosts: vec![HostName::from("m2")],
    };
    drill.state.apply(drill.now, &event).unwrap();
    drill.append(event);
    drill.wait(24);
    drill.run();
    let page = drill.page();
    let line = page.replace("\n           ", " ");
    let expected = format!(
        "Then, at {}: \u{201c}Stop every member\u{201d}.",
        text::words::clock(drill.debrief().incidents[0].at_ms + 24_000)
    );
    assert!(line.contains(&expected), "{page}");
    assert_eq!(
        times(&drill.debrief()).last().unwrap(),
        &("Stop every member", 24)
    );
}

#[test]
fn a_host_dies_or_returns_only_once_in_a_row() {
    use SurpriseKind::{HostDies, HostReturns};
    let mut drill = Drill::new();
    drill.up_to_the_backup();
    for what in [HostDies, HostDies, HostReturns, HostReturns] {
        drill.wait(1);
        drill.trigger(what, Some("m2"), None);
    }
    let kinds: Vec<_> = drill
        .debrief()
        .incidents
        .iter()
        .filter_map(|incident| incident.kind)
        .collect();
    assert_eq!(kinds, [HostDies, HostReturns]);
}

#[test]
fn some_surprises_are_refused_in_unattended_drills() {
    let surprise = |what| Surprise {
        when: SurpriseTrigger::At(0),
        what,
        host: None,
        damage: None,
    };
    for what in [SurpriseKind::NewestBackupDamaged, SurpriseKind::HostReturns] {
        let why =
            why_person_is_needed(&[surprise(SurpriseKind::HostDies), surprise(what)]).unwrap();
        assert!(why.contains(&what.name()), "{why}");
    }
    assert_eq!(
        why_person_is_needed(&[surprise(SurpriseKind::HostDies)]),
        None
    );
}

#[test]
fn a_surprise_with_two_moments_is_played_if_one_came() {
    let mut drill = Drill::new();
    drill.record.surprises =
        super::surprise::find("next-person", &DRILLS.system("aurora"), 1, &DRILLS).unwrap();
    assert_eq!(drill.page().matches("not played").count(), 1);
    drill.trigger(SurpriseKind::SessionKilled, None, None);
    assert!(!drill.page().contains("not played"));
}

#[test]
fn chance_never_damages_the_only_snapshot() {
    let system = DRILLS.system("etcd");
    let other = super::fault::DrillFault::from_name(&system, "lost-quorum").unwrap();
    let seed =
        super::draw_winnable_seed(&system, Some(&other), Some("damaged-backup"), &DRILLS).unwrap();
    assert_eq!(
        super::fault::DrillFault::from_seed(&system, seed).unwrap(),
        other
    );
}
