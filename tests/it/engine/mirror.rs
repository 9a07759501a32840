//! The journal's mirror: a change starts only after its record has been mirrored.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use async_trait::async_trait;
use tokio::sync::{mpsc, watch};

use crate::{
    runbook::team::joined,
    session::sim::{Healthy, Sim, opened},
};
use engine::{
    Engine, EngineHandle, Executor, Mirror, WriteAccess,
    journal::{Journal, JournalHead, MemoryDisk},
    system_clock,
};
use runbook::{
    Mode,
    model::{HostName, StepId},
};
use session::{
    ActionRequest, CheckRequest, Command, Outcome, OutputStore, Report, RowStatus, State,
};

pub const RUNBOOK: &str = r#"
format: 1
id: small
title: Small
summary: One step.
needs:
  groups: { schedulers: {} }
phases:
  - id: one
    title: One
    steps:
      - id: look
        title: Look
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: key
        do: [{ command: { argv: [look], reads: true } }]
      - id: change
        title: Change
        why: w
        expect: e
        by_hand: b
        danger: changes
        confirm: key
        undo: { none: "there is none" }
        do: [{ command: { argv: [change] } }]
"#;

/// The mirror's response about the journal.
#[derive(Debug, Clone, PartialEq)]
enum MirrorState {
    Silent,
    Has,
    HasNot,
    TakenOver,
}

struct FakeMirror {
    place: watch::Sender<MirrorState>,
    asked: mpsc::UnboundedSender<JournalHead>,
    newest: AtomicU64,
}

impl FakeMirror {
    async fn until(&self, is: impl Fn(&MirrorState) -> bool) -> MirrorState {
        let mut place = self.place.subscribe();
        let place = place.wait_for(is).await.unwrap();
        place.clone()
    }
}

#[async_trait]
impl Mirror for FakeMirror {
    async fn wait_until_copied(&self, head: JournalHead) -> Result<(), String> {
        self.asked.send(head).unwrap();
        match self.until(|place| *place != MirrorState::Silent).await {
            MirrorState::Has => Ok(()),
            other => Err(format!("{other:?}")),
        }
    }

    fn notify_appended(&self, head: JournalHead) {
        self.newest.store(head.seq, Ordering::Relaxed);
    }

    async fn wait_for_takeover(&self) -> String {
        self.until(|place| *place == MirrorState::TakenOver).await;
        "ben has it".to_owned()
    }
}

/// Reports each step that it is asked to run.
pub struct World(pub mpsc::UnboundedSender<StepId>);

#[async_trait]
impl Executor for World {
    async fn attempt(&self, order: ActionRequest, _: OutputStore) -> Outcome {
        self.0.send(order.step).unwrap();
        Outcome::Done(Report::passes("done"))
    }

    async fn reattach(&self, _: ActionRequest, _: OutputStore) -> Outcome {
        unreachable!("nothing was begun before")
    }

    async fn check(&self, _: CheckRequest) -> Report {
        Report::passes("seen")
    }

    fn stop(&self) {}
}

struct MirrorFixture {
    handle: EngineHandle,
    fake: Arc<FakeMirror>,
    asked: mpsc::UnboundedReceiver<JournalHead>,
    done: mpsc::UnboundedReceiver<StepId>,
}

impl MirrorFixture {
    fn start(state: State, place: MirrorState) -> Self {
        let journal = Journal::new(Box::new(MemoryDisk::default()), JournalHead::EMPTY);
        let (does, done) = mpsc::unbounded_channel();
        let (asks, asked) = mpsc::unbounded_channel();
        let fake = Arc::new(FakeMirror {
            place: watch::channel(place).0,
            asked: asks,
            newest: AtomicU64::new(0),
        });
        let (engine, handle) = Engine::new(state, journal, Arc::new(World(does)), system_clock);
        tokio::spawn(
            engine
                .with_mirror(Arc::clone(&fake) as Arc<dyn Mirror>)
                .run(),
        );
        Self {
            handle,
            fake,
            asked,
            done,
        }
    }

    /// A session that was left before its change. It has a step for a pause on this machine, and then one on a host.
    fn after_leaving(place: MirrorState) -> Self {
        let runbook = RUNBOOK.replace(
            "phases:",
            "points: { before_stop: look, after_start: change }\nphases:",
        );
        let team = "format: 1\non_pause:\n\
            - { title: Call, do: [command: { argv: [call] }] }\n\
            - { title: Mark, on: schedulers, do: [command: { argv: [mark] }] }\n";
        let mut sim = Sim::new(&joined(&runbook, team), Mode::Recovery, Healthy);
        sim.begin();
        let why = "no host answers".to_owned();
        sim.send(&Command::Leave { why }).unwrap();
        Self::start(sim.state, place)
    }

    /// A session whose second step waits for its record to be mirrored.
    async fn at_a_change() -> (Self, JournalHead) {
        let state = State::open(opened(RUNBOOK), system_clock()).unwrap();
        let mut setting = Self::start(state, MirrorState::Silent);
        setting.handle.send(Command::Begin).await.unwrap();
        // A read-only step does not wait for the mirror.
        setting.run("look").await;
        assert_eq!(setting.done.recv().await.unwrap(), StepId::from("look"));
        let ready = |state: &State| state.is_current(&StepId::from("change"));
        setting
            .handle
            .snapshots
            .wait_for(|snapshot| ready(&snapshot.state))
            .await
            .unwrap();
        assert!(setting.asked.try_recv().is_err());
        setting.run("change").await;
        let head = setting.asked.recv().await.unwrap();
        assert_eq!(setting.fake.newest.load(Ordering::Relaxed), head.seq);
        assert!(
            setting.done.try_recv().is_err(),
            "begun before its record was there"
        );
        (setting, head)
    }

    async fn run(&self, step: &str) {
        let seen_seq = self.handle.snapshots.borrow().state.seq;
        let run = Command::Run {
            step: StepId::from(step),
            typed: None,
            shown: String::new(),
            seen_seq,
            unattended: false,
        };
        self.handle.send(run).await.unwrap();
    }
}

#[tokio::test]
async fn a_change_starts_after_its_record_is_mirrored() {
    let (mut setting, head) = MirrorFixture::at_a_change().await;
    assert!(head.seq <= setting.handle.snapshots.borrow().state.seq);
    setting.fake.place.send_replace(MirrorState::Has);
    assert_eq!(setting.done.recv().await.unwrap(), StepId::from("change"));
    setting
        .handle
        .snapshots
        .wait_for(|snapshot| snapshot.state.is_over())
        .await
        .unwrap();
    assert!(
        setting.fake.newest.load(Ordering::Relaxed) > head.seq,
        "its result goes there as well"
    );
}

#[tokio::test]
async fn a_change_is_refused_if_mirroring_fails_and_can_be_retried() {
    let (mut setting, _) = MirrorFixture::at_a_change().await;
    setting.fake.place.send_replace(MirrorState::HasNot);
    let (step, host) = (StepId::from("change"), HostName::from("local"));
    let stopped = |state: &State| match &state.step(&step).unwrap().rows[0].status {
        RowStatus::Stopped { why, .. } => Some(why.clone()),
        _ => None,
    };
    let snapshot = setting
        .handle
        .snapshots
        .wait_for(|snapshot| stopped(&snapshot.state).is_some())
        .await
        .unwrap();
    assert_eq!(
        stopped(&snapshot.state).unwrap(),
        "refused, nothing was done: HasNot"
    );
    drop(snapshot);
    assert!(setting.done.try_recv().is_err());
    setting.fake.place.send_replace(MirrorState::Has);
    setting
        .handle
        .send(Command::Retry {
            step: step.clone(),
            host,
        })
        .await
        .unwrap();
    assert_eq!(setting.done.recv().await.unwrap(), step);
}

#[tokio::test]
async fn a_session_that_is_taken_over_writes_nothing_more() {
    let (mut setting, _) = MirrorFixture::at_a_change().await;
    let known = setting.handle.snapshots.borrow().state.seq;
    setting.fake.place.send_replace(MirrorState::TakenOver);
    let snapshot = setting
        .handle
        .snapshots
        .wait_for(|snapshot| snapshot.access != WriteAccess::Writable)
        .await
        .unwrap();
    assert_eq!(
        snapshot.access,
        WriteAccess::ReadOnly("ben has it".to_owned())
    );
    drop(snapshot);
    let refused = setting
        .handle
        .send(Command::Note {
            text: "one more thing".to_owned(),
        })
        .await
        .unwrap_err();
    assert_eq!(refused.to_string(), "ben has it");
    assert_eq!(setting.handle.snapshots.borrow().state.seq, known);
    assert!(setting.done.try_recv().is_err());
}

#[tokio::test]
async fn only_a_step_for_a_pause_on_this_machine_needs_no_copy() {
    let mut setting = MirrorFixture::after_leaving(MirrorState::Silent);
    setting.handle.send(Command::RunPauseSteps).await.unwrap();
    setting.asked.recv().await.unwrap();
    let step = setting.done.try_recv().unwrap();
    assert!(step.as_str().contains("call"), "{step}");
    assert!(setting.done.try_recv().is_err());
}

#[tokio::test]
async fn no_step_for_a_pause_runs_after_a_takeover() {
    let mut setting = MirrorFixture::after_leaving(MirrorState::TakenOver);
    let refused = setting.handle.send(Command::RunPauseSteps).await;
    assert_eq!(refused.unwrap_err().to_string(), "ben has it");
    assert!(setting.done.try_recv().is_err());
}
