//! The main loop of the engine. It decides on each command, writes the events to the journal, applies them, and starts
//! the actions and checks. Results that arrive together are written together, because many hosts can answer during one
//! sync.

use std::{sync::Arc, time::Duration};

use tokio::{
    sync::{Semaphore, broadcast, mpsc, watch},
    time::{MissedTickBehavior, interval, sleep, timeout},
};

use super::{
    Ask, Clock, Handle, Health, LeaderBoard, Mirror, Numbered, Perform, Snapshot, clock::jump,
    mirror::taken_over,
};
use crate::journal::Journal;
use session::{
    AttemptId, CheckRequest, Command, Decision, Effect, Event, Outcome, OutputStore, Refusal,
    Report, State, decide,
};

/// Maximum number of commands that wait for the engine.
const ASKS_MAX: usize = 64;

/// Maximum number of results that are written with one sync.
const TOGETHER_MAX: usize = 256;

/// How many events a view may lag behind.
const EVENTS_MAX: usize = 4096;

/// Maximum number of checks that run at the same time.
const LOOKS_MAX: usize = 64;

/// How often the two clocks are compared.
const CLOCKS_EVERY: Duration = Duration::from_secs(5);

/// After this extra time, the engine no longer waits for an action.
const PAST_TIME: Duration = Duration::from_secs(30);

/// A session that this process drives.
pub struct Engine {
    state: State,
    journal: Journal,
    mirror: Option<Arc<dyn Mirror>>,
    performer: Arc<dyn Perform>,
    clock: Clock,
    health: Health,
    published: watch::Sender<Snapshot>,
    asks: mpsc::Receiver<Ask>,
    results: mpsc::UnboundedReceiver<Command>,
    report: mpsc::UnboundedSender<Command>,
    events: broadcast::Sender<Numbered>,
    output: OutputStore,
    looks: Arc<Semaphore>,
    left: bool,
}

impl Engine {
    /// An engine for a session whose journal is open for writing, and the connection for its views.
    pub fn new(
        state: State,
        journal: Journal,
        executor: Arc<dyn Perform>,
        clock: Clock,
    ) -> (Self, Handle) {
        let (sender, requests) = mpsc::channel(ASKS_MAX);
        // No limit is needed: every action and check returns once.
        let (result_sender, results) = mpsc::unbounded_channel();
        let snapshot = Snapshot {
            state: Arc::new(state.clone()),
            health: Health::Writing,
        };
        let (published, snapshots) = watch::channel(snapshot);
        let output = OutputStore::default();
        let events = broadcast::Sender::new(EVENTS_MAX);
        let handle = Handle {
            snapshots,
            asks: sender,
            events: events.clone(),
            output: output.clone(),
            leader: LeaderBoard::default(),
        };
        let engine = Self {
            state,
            journal,
            mirror: None,
            performer: executor,
            clock,
            health: Health::Writing,
            published,
            asks: requests,
            results,
            report: result_sender,
            events,
            output,
            looks: Arc::new(Semaphore::new(LOOKS_MAX)),
            left: false,
        };
        (engine, handle)
    }

    /// Copies the journal to a second place. No action that changes something starts before the copy is there.
    #[must_use]
    pub fn mirrored(mut self, mirror: Arc<dyn Mirror>) -> Self {
        // Send older records now, so that nobody has to wait for them later.
        mirror.more(self.journal.head());
        self.mirror = Some(mirror);
        self
    }

    /// Runs until a view leaves, or until all views are gone. Actions that are still running then have an unknown
    /// result for the next process.
    pub async fn run(mut self) -> State {
        let mut clocks = interval(CLOCKS_EVERY);
        clocks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut previous = (self.clock)();
        let mirror = self.mirror.clone();
        let mut taken_over = std::pin::pin!(taken_over(mirror.as_deref()));
        while !self.left {
            tokio::select! {
                biased;
                // Before results, because one of them may say that an action could not start for this reason.
                why = &mut taken_over, if self.health == Health::Writing => self.stop_writing(why),
                Some(command) = self.results.recv() => {
                    let mut batch = vec![command];
                    while batch.len() < TOGETHER_MAX && let Ok(more) = self.results.try_recv() {
                        batch.push(more);
                    }
                    self.record_results(&batch);
                }
                request = self.asks.recv() => match request {
                    Some(request) => self.ask(request),
                    None => break,
                },
                _ = clocks.tick() => {
                    self.look_at_record();
                    let now = (self.clock)();
                    if let Some(by_ms) = jump(previous, now) {
                        self.record_results(&[Command::ClockJumped { by_ms }]);
                    }
                    previous = now;
                }
            }
        }
        self.state
    }

    fn ask(&mut self, request: Ask) {
        let answer = match &self.health {
            Health::Writing => self.carry_out(std::slice::from_ref(&request.command)),
            Health::ReadOnly(why) => Err(Refusal::NotYet(why.clone())),
        };
        if matches!(request.command, Command::Leave { .. }) {
            // The engineer can always leave, even if that cannot be recorded.
            self.left = true;
        }
        if let Some(reply) = request.reply {
            // The view may be gone.
            drop(reply.send(answer));
        }
    }

    fn record_results(&mut self, results: &[Command]) {
        if self.health != Health::Writing {
            return;
        }
        if let Err(refusal) = self.carry_out(results) {
            let why = format!("a result could not be recorded: {refusal}");
            self.stop_writing(why);
        }
    }

    /// Executes commands up to the first refused one, and writes all their events with one sync.
    fn carry_out(&mut self, commands: &[Command]) -> Result<u64, Refusal> {
        let now = (self.clock)();
        let (mut durable, mut effects) = (Vec::new(), Vec::new());
        let mut next_state = None;
        let mut refused = None;
        for command in commands {
            match decide(next_state.as_ref().unwrap_or(&self.state), now, command) {
                Ok(Decision {
                    events,
                    effects: more,
                    next,
                }) => {
                    durable.extend(events.into_iter().filter(Event::is_durable));
                    effects.extend(more);
                    next_state = Some(next);
                }
                Err(refusal) => {
                    refused = Some(refusal);
                    break;
                }
            }
        }
        if !durable.is_empty() {
            if let Err(error) = self.journal.append(now, &durable) {
                let why = format!("the journal cannot be written, nothing new is started: {error}");
                self.stop_writing(why.clone());
                return Err(Refusal::NotYet(why));
            }
            if let Some(mirror) = &self.mirror {
                mirror.more(self.journal.head());
            }
        }
        let first = self.state.seq + 1;
        if let Some(next) = next_state {
            self.state = next;
            self.publish();
        }
        for (seq, event) in (first..).zip(durable) {
            // There may be no listener.
            drop(self.events.send(Arc::new((seq, now, event))));
        }
        for effect in effects {
            self.hand_out(effect);
        }
        refused.map_or(Ok(self.state.seq), Err)
    }

    /// Shows at once if the journal is gone, before the next command fails.
    fn look_at_record(&mut self) {
        if self.health == Health::Writing
            && let Some(Err(error)) = self.journal.place().map(|place| place.check())
        {
            self.stop_writing(format!("nothing new is started: {error}"));
        }
    }

    fn stop_writing(&mut self, why: String) {
        self.health = Health::ReadOnly(why);
        self.publish();
    }

    fn publish(&self) {
        let snapshot = Snapshot {
            state: Arc::new(self.state.clone()),
            health: self.health.clone(),
        };
        self.published.send_replace(snapshot);
    }

    fn hand_out(&self, effect: Effect) {
        let (executor, output) = (Arc::clone(&self.performer), self.output.clone());
        match effect {
            Effect::Attempt(request) => {
                let mirror = self.mirror.clone().filter(|_| !request.kind.looks());
                self.attempt(request.attempt, request.timeout_ms, mirror, async move {
                    executor.attempt(request, output).await
                });
            }
            // The mirror already has this attempt.
            Effect::Reattach(request) => {
                self.attempt(request.attempt, request.timeout_ms, None, async move {
                    executor.reattach(request, output).await
                });
            }
            Effect::Check(check) => self.check(check),
        }
    }

    /// Runs an action to its end and reports the result. It starts only when the mirror has its record.
    fn attempt(
        &self,
        attempt: AttemptId,
        timeout_ms: u64,
        mirror: Option<Arc<dyn Mirror>>,
        action: impl Future<Output = Outcome> + Send + 'static,
    ) {
        let time_limit = Duration::from_millis(timeout_ms).saturating_add(PAST_TIME);
        let head = self.journal.head();
        let task = tokio::spawn(async move {
            if let Some(mirror) = mirror
                && let Err(why) = mirror.holds(head).await
            {
                return Outcome::Refused { why };
            }
            let why = "it did not end in time, and could not be stopped".to_owned();
            timeout(time_limit, action)
                .await
                .unwrap_or(Outcome::InDoubt { why })
        });
        let sender = self.report.clone();
        tokio::spawn(async move {
            let outcome = task.await.unwrap_or_else(|error| Outcome::InDoubt {
                why: format!("a defect of firstlight interrupted it: {error}"),
            });
            drop(sender.send(Command::Finished { attempt, outcome }));
        });
    }

    /// Runs a check and reports the result.
    fn check(&self, request: CheckRequest) {
        let (sender, purpose) = (self.report.clone(), request.purpose.clone());
        let (executor, check_slots) = (Arc::clone(&self.performer), Arc::clone(&self.looks));
        let time_limit = Duration::from_millis(request.timeout_ms).saturating_add(PAST_TIME);
        let task = tokio::spawn(async move {
            sleep(Duration::from_millis(request.after_ms)).await;
            let _permit = check_slots.acquire().await;
            timeout(time_limit, executor.check(request))
                .await
                .unwrap_or_else(|_| Report::unknown("the check did not end in time"))
        });
        tokio::spawn(async move {
            let report = task.await.unwrap_or_else(|error| {
                Report::unknown(format!(
                    "a defect of firstlight interrupted the check: {error}"
                ))
            });
            drop(sender.send(Command::Looked { purpose, report }));
        });
    }
}
