//! Events for the main loop of the wizard: keys, new states of the session, replies by the engine. They come through
//! one bounded channel. Changes of the state only set a flag, because a newer state replaces the older one.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc::{Receiver, SyncSender, sync_channel},
    },
    thread::{Builder, JoinHandle},
    time::Duration,
};

use crossterm::event::{KeyEvent, MouseEvent};

use super::{table_viewer::Loaded, theme::Colours};
use session::Refusal;

/// The size of the channel. People do not type this many keys ahead, and a paste is a single event.
const WAKES_MAX: usize = 1_024;

/// An event for the main loop.
#[derive(Debug)]
pub(super) enum Wake {
    /// A key, and when it was read, counted from the start.
    Key(KeyEvent, Duration),
    /// A click or the wheel, and when.
    Mouse(MouseEvent, Duration),
    Paste(String),
    /// The terminal has reported its background colour.
    Background(Colours),
    /// The terminal has another size.
    Resize,
    /// The engine's reply to a command.
    Answered(u64, Result<u64, Refusal>),
    /// A table, or why it cannot be read.
    Loaded(u64, Result<Arc<Loaded>, String>),
    /// The preview of a step.
    Preview(u64, Vec<String>),
    /// The changes in the inventory, or why the session cannot use it.
    NewInventory(u64, Result<Vec<String>, String>),
    /// A flag was set.
    Flags,
    /// The terminal is gone.
    Lost,
}

/// Sends events from outside, for example from the signal handlers.
#[derive(Debug, Clone)]
pub struct Remote {
    sender: SyncSender<Wake>,
    flags: Arc<Flags>,
}

/// The receiving end of the events.
#[derive(Debug)]
pub struct Wakes {
    pub(super) receiver: Receiver<Wake>,
    pub(super) remote: Remote,
}

#[derive(Debug, Default)]
struct Flags {
    changed: AtomicBool,
    continued: AtomicBool,
    queued: AtomicBool,
    quit: AtomicBool,
}

/// Flags that were set since they were last read.
pub(super) struct Flagged {
    pub changed: bool,
    pub continued: bool,
    pub quit: bool,
}

/// Creates both ends.
pub fn remote() -> (Remote, Wakes) {
    let (sender, receiver) = sync_channel(WAKES_MAX);
    let remote = Remote {
        sender,
        flags: Arc::default(),
    };
    (remote.clone(), Wakes { receiver, remote })
}

impl Remote {
    /// Reports a new state or new output.
    pub fn changed(&self) {
        self.raise(&self.flags.changed);
    }

    /// Reports that the process was stopped and continues (SIGCONT): the wizard sets the terminal up again and redraws
    /// it.
    pub fn continued(&self) {
        self.raise(&self.flags.continued);
    }

    /// Ends the wizard. The session can be resumed. The caller records the reason.
    pub fn quit(&self) {
        self.raise(&self.flags.quit);
    }

    pub(super) fn sender(&self) -> SyncSender<Wake> {
        self.sender.clone()
    }

    pub(super) fn take_flags(&self) -> Flagged {
        self.flags.queued.store(false, Ordering::Release);
        Flagged {
            changed: self.flags.changed.swap(false, Ordering::AcqRel),
            continued: self.flags.continued.swap(false, Ordering::AcqRel),
            quit: self.flags.quit.swap(false, Ordering::AcqRel),
        }
    }

    /// Never blocks: if the channel is full, its reader is busy and reads the flags after each event.
    fn raise(&self, flag: &AtomicBool) {
        flag.store(true, Ordering::Release);
        if !self.flags.queued.swap(true, Ordering::AcqRel) {
            drop(self.sender.try_send(Wake::Flags));
        }
    }
}

/// Starts a thread with a name.
pub(super) fn spawn(name: &str, run: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    // One type of closure keeps the code for threads from being copied for each caller.
    let run: Box<dyn FnOnce() + Send> = Box::new(run);
    Builder::new().name(name.to_owned()).spawn(run)
}
