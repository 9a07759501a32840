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

use crate::{drawing::theme::Colours, flows::table_viewer::LoadedTable};
use session::Refusal;

/// The size of the channel. People do not type this many keys ahead, and a paste is a single event.
const WAKEUPS_MAX: usize = 1_024;

/// An event for the main loop.
#[derive(Debug)]
pub(crate) enum Wakeup {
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
    Reply(u64, Result<u64, Refusal>),
    /// A table, or why it cannot be read.
    TableLoaded(u64, Result<Arc<LoadedTable>, String>),
    /// The preview of a step.
    Preview(u64, Vec<String>),
    /// The changes in the inventory, or why the session cannot use it.
    NewInventory(u64, Result<Vec<String>, String>),
    /// A flag was set.
    Flags,
    /// The terminal is gone.
    TerminalLost,
}

/// Sends events from outside, for example from the signal handlers.
#[derive(Debug, Clone)]
pub struct UiWaker {
    sender: SyncSender<Wakeup>,
    flags: Arc<WakeFlags>,
}

/// The receiving end of the events.
#[derive(Debug)]
pub struct Wakeups {
    pub(crate) receiver: Receiver<Wakeup>,
    pub(crate) waker: UiWaker,
}

#[derive(Debug, Default)]
struct WakeFlags {
    changed: AtomicBool,
    continued: AtomicBool,
    queued: AtomicBool,
    quit: AtomicBool,
}

/// Flags that were set since they were last read.
pub(crate) struct RaisedFlags {
    pub changed: bool,
    pub continued: bool,
    pub quit: bool,
}

/// Creates both ends.
pub fn wakeup_channel() -> (UiWaker, Wakeups) {
    let (sender, receiver) = sync_channel(WAKEUPS_MAX);
    let remote = UiWaker {
        sender,
        flags: Arc::default(),
    };
    (
        remote.clone(),
        Wakeups {
            receiver,
            waker: remote,
        },
    )
}

impl UiWaker {
    /// Reports a new state or new output.
    pub fn notify_changed(&self) {
        self.raise(&self.flags.changed);
    }

    /// Reports that the process was stopped and continues (SIGCONT): the wizard sets the terminal up again and redraws
    /// it.
    pub fn notify_continued(&self) {
        self.raise(&self.flags.continued);
    }

    /// Ends the wizard. The session can be resumed. The caller records the reason.
    pub fn quit(&self) {
        self.raise(&self.flags.quit);
    }

    pub(crate) fn sender(&self) -> SyncSender<Wakeup> {
        self.sender.clone()
    }

    pub(crate) fn is_asked_to_quit(&self) -> bool {
        self.flags.quit.load(Ordering::Acquire)
    }

    pub(crate) fn take_flags(&self) -> RaisedFlags {
        self.flags.queued.store(false, Ordering::Release);
        RaisedFlags {
            changed: self.flags.changed.swap(false, Ordering::AcqRel),
            continued: self.flags.continued.swap(false, Ordering::AcqRel),
            quit: self.flags.quit.swap(false, Ordering::AcqRel),
        }
    }

    /// Never blocks: if the channel is full, its reader is busy and reads the flags after each event.
    fn raise(&self, flag: &AtomicBool) {
        flag.store(true, Ordering::Release);
        if !self.flags.queued.swap(true, Ordering::AcqRel) {
            drop(self.sender.try_send(Wakeup::Flags));
        }
    }
}

/// Starts a thread with a name.
pub(crate) fn spawn(name: &str, run: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    // One type of closure keeps the code for threads from being copied for each caller.
    let run: Box<dyn FnOnce() + Send> = Box::new(run);
    Builder::new().name(name.to_owned()).spawn(run)
}
