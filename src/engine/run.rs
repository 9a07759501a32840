//! The main loop of the engine. It decides on each command, writes the events to the journal, applies them, and starts
//! the actions and checks. Results that arrive together are written together, because many hosts can answer during one
//! sync.

use std::{sync::Arc, time::Duration};

use tokio::{
    sync::{Semaphore, broadcast, mpsc, watch},
    time::{MissedTickBehavior, interval, sleep, timeout},
};

use super::{
    ClockFn, CommandRequest, EngineHandle, Executor, Mirror, NumberedEvent, SessionSnapshot,
    SharedLeader, WriteAccess, clock::clock_jump, mirror::wait_for_takeover,
};
use crate::journal::Journal;
use session::{
    AttemptId, CheckRequest, Command, Decision, Effect, Event, Outcome, OutputStore, Refusal,
    Report, State, decide,
};

/// Maximum number of commands that wait for the engine.
const REQUESTS_MAX: usize = 64;

/// Maximum number of results that are written with one sync.
const BATCH_MAX: usize = 256;

/// How many events a view may lag behind.
const EVENTS_MAX: usize = 4096;

/// Maximum number of checks that run at the same time.
const PARALLEL_CHECKS_MAX: usize = 64;

/// How often the two clocks are compared.
const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// After this extra time, the engine no longer waits for an action.
const TIMEOUT_GRACE: Duration = Duration::from_secs(30);

/// A session that this process drives.
pub struct Engine {
    state: State,
    journal: Journal,
    mirror: Option<Arc<dyn Mirror>>,
    executor: Arc<dyn Executor>,
    clock: ClockFn,
    access: WriteAccess,
    published: watch::Sender<SessionSnapshot>,
    requests: mpsc::Receiver<CommandRequest>,
    results: mpsc::UnboundedReceiver<Command>,
    result_sender: mpsc::UnboundedSender<Command>,
    events: broadcast::Sender<NumberedEvent>,
    output: OutputStore,
    check_slots: Arc<Semaphore>,
    has_left: bool,
}

impl Engine {
    /// An engine for a session whose journal is open for writing, and the connection for its views.
    pub fn new(
        state: State,
        journal: Journal,
        executor: Arc<dyn Executor>,
        clock: ClockFn,
    ) -> (Self, EngineHandle) {
        let (sender, requests) = mpsc::channel(REQUESTS_MAX);
        // No limit is needed: every action and check returns once.
        let (result_sender, results) = mpsc::unbounded_channel();
        let snapshot = SessionSnapshot {
            state: Arc::new(state.clone()),
            access: WriteAccess::Writable,
        };
        let (published, snapshots) = watch::channel(snapshot);
        let output = OutputStore::default();
        let events = broadcast::Sender::new(EVENTS_MAX);
        let handle = EngineHandle {
            snapshots,
            requests: sender,
            events: events.clone(),
            output: output.clone(),
            leader: SharedLeader::default(),
        };
        let engine = Self {
            state,
            journal,
            mirror: None,
            executor,
            clock,
            access: WriteAccess::Writable,
            published,
            requests,
            results,
            result_sender,
            events,
            output,
            check_slots: Arc::new(Semaphore::new(PARALLEL_CHECKS_MAX)),
            has_left: false,
        };
        (engine, handle)
    }

    /// Copies the journal to a second place. Changes wait for the copy: see `State::needs_journal_copy`.
    #[must_use]
    pub fn with_mirror(mut self, mirror: Arc<dyn Mirror>) -> Self {
        // Send older records now, so that nobody has to wait for them later.
        mirror.notify_appended(self.journal.head());
        self.mirror = Some(mirror);
        self
    }

    /// Runs until a view leaves, or until all views are gone. Actions that are still running then have an unknown
    /// result for the next process.
    pub async fn run(self) -> State {
        self.run_and_keep_journal().await.0
    }

    /// The same, but also returns the journal with its lock, if this process may still write it.
    pub async fn run_and_keep_journal(mut self) -> (State, Option<Journal>) {
        let mut clocks = interval(CLOCK_CHECK_INTERVAL);
        clocks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut previous = (self.clock)();
        let mirror = self.mirror.clone();
        let mut taken_over = std::pin::pin!(wait_for_takeover(mirror.as_deref()));
        while !self.has_left {
            tokio::select! {
                biased;
                // Before results, because one of them may say that an action could not start for this reason.
                why = &mut taken_over, if self.access == WriteAccess::Writable => self.stop_writing(why),
                Some(command) = self.results.recv() => {
                    let mut batch = vec![command];
                    while batch.len() < BATCH_MAX && let Ok(more) = self.results.try_recv() {
                        batch.push(more);
                    }
                    self.record_results(&batch);
                }
                request = self.requests.recv() => match request {
                    Some(request) => self.handle_request(request),
                    None => break,
                },
                _ = clocks.tick() => {
                    self.check_journal_file();
                    let now = (self.clock)();
                    if let Some(by_ms) = clock_jump(previous, now) {
                        self.record_results(&[Command::ClockJumped { by_ms }]);
                    }
                    previous = now;
                }
            }
        }
        let journal = (self.access == WriteAccess::Writable).then_some(self.journal);
        (self.state, journal)
    }

    fn handle_request(&mut self, mut request: CommandRequest) {
        if let Command::RunBlock { text, recorded, .. } = &mut request.command {
            *recorded = self.executor.redact(text.expose());
        }
        let answer = match &self.access {
            WriteAccess::Writable => self.execute(std::slice::from_ref(&request.command)),
            // The status line goes on, also if nothing can be recorded.
            _ if let Command::Saw { sighting, .. } = &request.command => {
                self.state.glimpse(sighting, (self.clock)());
                self.publish();
                Ok(self.state.seq)
            }
            other @ (WriteAccess::ReadOnly(_) | WriteAccess::Vacant) => Err(Refusal::NotYet(
                other.why_read_only().unwrap_or_default().to_owned(),
            )),
        };
        if matches!(request.command, Command::Leave { .. }) {
            // The engineer can always leave, even if that cannot be recorded.
            self.has_left = true;
        }
        if let Some(reply) = request.reply {
            // The view may be gone.
            drop(reply.send(answer));
        }
    }

    fn record_results(&mut self, results: &[Command]) {
        if self.access != WriteAccess::Writable {
            return;
        }
        if let Err(refusal) = self.execute(results) {
            let why = format!("a result could not be recorded: {refusal}");
            self.stop_writing(why);
        }
    }

    /// Executes commands up to the first refused one, and writes all their events with one sync.
    fn execute(&mut self, commands: &[Command]) -> Result<u64, Refusal> {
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
                mirror.notify_appended(self.journal.head());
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
            self.start_effect(effect);
        }
        refused.map_or(Ok(self.state.seq), Err)
    }

    /// Shows at once if the journal is gone, before the next command fails.
    fn check_journal_file(&mut self) {
        if self.access == WriteAccess::Writable
            && let Some(Err(error)) = self.journal.file().map(|place| place.check())
        {
            self.stop_writing(format!("nothing new is started: {error}"));
        }
    }

    fn stop_writing(&mut self, why: String) {
        self.access = WriteAccess::ReadOnly(why);
        self.publish();
    }

    fn publish(&self) {
        let snapshot = SessionSnapshot {
            state: Arc::new(self.state.clone()),
            access: self.access.clone(),
        };
        self.published.send_replace(snapshot);
    }

    fn start_effect(&self, effect: Effect) {
        let (executor, output) = (Arc::clone(&self.executor), self.output.clone());
        match effect {
            Effect::Attempt(request) => {
                let mirror = if self.state.needs_journal_copy(&request) {
                    self.mirror.clone()
                } else {
                    None
                };
                self.spawn_attempt(request.attempt, request.timeout_ms, mirror, async move {
                    executor.attempt(request, output).await
                });
            }
            // The mirror already has this attempt.
            Effect::Reattach(request) => {
                self.spawn_attempt(request.attempt, request.timeout_ms, None, async move {
                    executor.reattach(request, output).await
                });
            }
            Effect::Interrupt(attempt) => executor.interrupt(attempt),
            Effect::Check(check) => self.spawn_check(check),
        }
    }

    /// Runs an action to its end and reports the result. It starts only when the mirror has its record.
    fn spawn_attempt(
        &self,
        attempt: AttemptId,
        timeout_ms: u64,
        mirror: Option<Arc<dyn Mirror>>,
        action: impl Future<Output = Outcome> + Send + 'static,
    ) {
        let time_limit = Duration::from_millis(timeout_ms).saturating_add(TIMEOUT_GRACE);
        let head = self.journal.head();
        let task = tokio::spawn(async move {
            if let Some(mirror) = mirror
                && let Err(why) = mirror.wait_until_copied(head).await
            {
                return Outcome::refused(why);
            }
            let why = "it did not end in time, and could not be stopped".to_owned();
            timeout(time_limit, action)
                .await
                .unwrap_or(Outcome::InDoubt { why })
        });
        let sender = self.result_sender.clone();
        tokio::spawn(async move {
            let outcome = task.await.unwrap_or_else(|error| Outcome::InDoubt {
                why: format!("a defect of firstlight interrupted it: {error}"),
            });
            drop(sender.send(Command::Finished { attempt, outcome }));
        });
    }

    /// Runs a check and reports the result.
    fn spawn_check(&self, request: CheckRequest) {
        let (sender, purpose) = (self.result_sender.clone(), request.purpose.clone());
        let (executor, check_slots) = (Arc::clone(&self.executor), Arc::clone(&self.check_slots));
        let time_limit = Duration::from_millis(request.timeout_ms).saturating_add(TIMEOUT_GRACE);
        let task = tokio::spawn(async move {
            sleep(Duration::from_millis(request.delay_ms)).await;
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
            drop(sender.send(Command::Checked { purpose, report }));
        });
    }
}
