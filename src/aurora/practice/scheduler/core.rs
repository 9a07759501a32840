//! State that all parts of one scheduler process share.
//!
//! It runs on one thread, so it uses cells instead of locks. No borrow is held across an await.

use std::{
    cell::{Cell, OnceCell, RefCell},
    collections::BTreeMap,
    rc::Rc,
    time::{Duration, Instant},
};

use aurora::value::Struct;
use tokio::sync::mpsc;

use super::{
    election::LeaderElection,
    entry,
    flags::CheckedFlags,
    log_output::{log_error, log_state_change},
    native_log::{LogError, NativeLog},
    state::SchedulerStore,
};
use crate::{
    layout::{Layout, SchedulerHome},
    plan::{ClusterPlan, PlannedScheduler},
};

/// The states of a scheduler. Clients distinguish the same ones.
pub use aurora::vars::SchedulerLifecycle;

/// The states of its storage.
#[derive(Clone, Copy, PartialEq)]
pub enum StorageState {
    /// It was created.
    Constructed,
    /// The replica is open.
    Prepared,
    /// The log was replayed, and calls are answered.
    Ready,
    /// It has ended.
    Stopped,
}

impl StorageState {
    fn name(self) -> &'static str {
        match self {
            Self::Constructed => "CONSTRUCTED",
            Self::Prepared => "PREPARED",
            Self::Ready => "READY",
            Self::Stopped => "STOPPED",
        }
    }
}

/// The reason why a scheduler ends.
#[derive(Clone, Copy, PartialEq)]
pub enum ExitReason {
    /// Its supervisor sent a signal.
    Signal,
    /// `/quitquitquit`.
    Quit,
    /// `/abortabortabort`.
    Abort,
    /// A backup was committed. The commit makes the scheduler DEAD, so this keeps whether it was ACTIVE.
    Committed { was_active: bool },
    /// It could not register in time.
    NotRegistered,
    /// A failure that was logged already.
    Failed,
}

/// A request to the leader's driver.
pub enum DriverRequest {
    ReconcileExplicitly,
    ReconcileImplicitly,
    LaunchPending,
}

/// The shared part of one process.
pub struct Core {
    /// The cluster's files.
    pub layout: Layout,
    /// This scheduler's files.
    pub home: SchedulerHome,
    /// The cluster's settings.
    pub plan: ClusterPlan,
    /// This scheduler's name, address and ports.
    pub own: PlannedScheduler,
    pub flags: CheckedFlags,
    /// The class and the flags, as one line.
    pub command: String,
    /// When it began.
    pub started: Instant,
    pub lifecycle: Cell<SchedulerLifecycle>,
    pub storage: Cell<StorageState>,
    /// Whether the master knows it now.
    pub registered: Cell<bool>,
    /// Its state; empty until replayed.
    pub state: RefCell<SchedulerStore>,
    /// A backup that is staged.
    pub staged: RefCell<Option<SchedulerStore>>,
    /// Its log, once opened.
    pub log: OnceCell<Rc<NativeLog>>,
    pub election: OnceCell<LeaderElection>,
    /// Exported numbers that only increase.
    pub counters: RefCell<BTreeMap<&'static str, i64>>,
    /// Allows one writer at a time, like the storage's write lock.
    pub write_lock: tokio::sync::Mutex<()>,
    /// Held during a round of a busy cluster. A stop waits for it, because the practice master repeats no status.
    pub routine: tokio::sync::Mutex<()>,
    /// The time of the last backup, or of the start.
    pub last_backup: Cell<Instant>,
    /// Sends requests to the driver.
    pub driver: OnceCell<mpsc::Sender<DriverRequest>>,
    exit_sender: mpsc::Sender<ExitReason>,
}

/// The reason why a call on the storage fails.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    /// It has not begun, or has ended.
    #[error("Storage is not READY")]
    NotReady,
    #[error("{0}")]
    Log(#[from] LogError),
}

impl Core {
    /// Creates a scheduler that has not started, and the channel that tells why it ends.
    pub fn new(
        (layout, plan, own): (Layout, ClusterPlan, PlannedScheduler),
        home: SchedulerHome,
        flags: CheckedFlags,
        command: String,
    ) -> (Rc<Self>, mpsc::Receiver<ExitReason>) {
        // The first reason counts.
        let (end, ends) = mpsc::channel(4);
        let core = Self {
            layout,
            home,
            plan,
            own,
            flags,
            command,
            started: Instant::now(),
            lifecycle: Cell::new(SchedulerLifecycle::Idle),
            storage: Cell::new(StorageState::Constructed),
            registered: Cell::new(false),
            state: RefCell::default(),
            staged: RefCell::default(),
            log: OnceCell::new(),
            election: OnceCell::new(),
            counters: RefCell::default(),
            write_lock: tokio::sync::Mutex::new(()),
            routine: tokio::sync::Mutex::new(()),
            last_backup: Cell::new(Instant::now()),
            driver: OnceCell::new(),
            exit_sender: end,
        };
        (Rc::new(core), ends)
    }

    /// Goes to the next state of the scheduler.
    pub fn set_lifecycle(&self, thread: &str, to: SchedulerLifecycle) {
        let from = self.lifecycle.replace(to);
        log_state_change(thread, "SchedulerLifecycle", from.name(), to.name());
    }

    /// Goes to the next state of the storage.
    pub fn set_storage_state(&self, thread: &str, to: StorageState) {
        let from = self.storage.replace(to);
        log_state_change(thread, "storage", from.name(), to.name());
    }

    /// Tells the process to end.
    pub fn request_exit(&self, why: ExitReason) {
        // If the queue is full, the process is already ending.
        let _ = self.exit_sender.try_send(why);
    }

    /// Tells the process to end after a failure that was logged already, and never returns.
    pub async fn fail<T>(&self) -> T {
        self.request_exit(ExitReason::Failed);
        std::future::pending().await
    }

    /// Sends a request to the driver, if there is one.
    pub fn send_to_driver(&self, request: DriverRequest) {
        if let Some(sender) = self.driver.get() {
            // If a request is already waiting, that is enough.
            let _ = sender.try_send(request);
        }
    }

    /// Increases a counter.
    pub fn count(&self, name: &'static str, amount: i64) {
        *self.counters.borrow_mut().entry(name).or_default() += amount;
    }

    /// The time between two snapshots, or two backups. A session works in real time, so a shorter interval would let
    /// the machine's speed decide which backup it finds.
    pub fn saving_interval(&self, real: Duration) -> Duration {
        if self.plan.slow_snapshots || self.home.session_lock().exists() {
            real
        } else {
            self.plan.compress_time(real)
        }
    }

    /// The frame size of the log.
    fn frame_max(&self) -> usize {
        self.flags.bytes("dlog_max_entry_size")
    }

    /// Returns the log, for callers that run after it was opened.
    pub fn log(&self) -> Result<&Rc<NativeLog>, StorageError> {
        self.log.get().ok_or(StorageError::NotReady)
    }

    /// Returns an error unless the storage answers calls.
    pub fn check_ready(&self) -> Result<(), StorageError> {
        if self.storage.get() == StorageState::Ready {
            Ok(())
        } else {
            Err(StorageError::NotReady)
        }
    }

    /// Applies operations and appends them to the log as one transaction.
    pub async fn transact(&self, ops: Vec<Struct>) -> Result<(), StorageError> {
        let _writing = self.write_lock.lock().await;
        self.check_ready()?;
        for bytes in entry::transaction(ops.clone(), self.frame_max()) {
            self.append(&bytes).await?;
        }
        let mut state = self.state.borrow_mut();
        for op in &ops {
            // These operations come from the same table, so they are known.
            let _ = state.apply(op);
        }
        self.count("scheduler_log_un_snapshotted_transactions", 1);
        Ok(())
    }

    /// Appends one entry. A failure ends this scheduler, as it ends a real one.
    pub async fn append(&self, bytes: &[u8]) -> Result<u64, StorageError> {
        match self.log()?.append(bytes).await {
            Ok(position) => {
                self.count("scheduler_log_entries_written", 1);
                self.count("scheduler_log_bytes_written", bytes.len() as i64);
                Ok(position)
            }
            Err(error) => {
                log_error(
                    "storage",
                    "LogManager",
                    &format!("Problem performing logappend: {error}"),
                );
                self.request_exit(ExitReason::Failed);
                Err(error.into())
            }
        }
    }

    /// Writes a snapshot and removes all entries before it. The caller has the write lock.
    pub async fn write_snapshot(&self, snapshot: &Struct) -> Result<(), StorageError> {
        let mut first = None;
        for bytes in entry::snapshot(snapshot, self.frame_max()) {
            let position = self.append(&bytes).await?;
            first.get_or_insert(position);
        }
        if let Some(first) = first {
            self.log()?.truncate(first).await?;
        }
        self.count("scheduler_log_snapshots", 1);
        self.counters
            .borrow_mut()
            .insert("scheduler_log_un_snapshotted_transactions", 0);
        Ok(())
    }
}
