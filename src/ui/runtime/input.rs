//! Reads keys, and notices if the terminal goes away. This takes two threads, because reading from a terminal that is
//! gone may never return.

use std::{
    io::{self, Write},
    os::unix::net::UnixStream,
    sync::mpsc::SyncSender,
    thread::JoinHandle,
    time::{Duration, Instant},
};

use crossterm::event::{self, Event};
use rustix::{
    event::{PollFd, PollFlags, Timespec},
    termios::{OptionalActions, tcgetattr, tcsetattr},
};

use crate::runtime::{
    background_colour::{AnswerFilter, FilteredKey},
    terminal::Tty,
    wakeup::{Wakeup, spawn},
};

/// How often the size is checked. A signal to another thread does not end a wait.
const RESIZE_POLL_INTERVAL: Timespec = Timespec {
    tv_sec: 0,
    tv_nsec: 250_000_000,
};

pub(crate) struct InputThreads {
    stop: UnixStream,
    reader: JoinHandle<()>,
}

impl InputThreads {
    /// Starts both threads. The times of keys count from `started`.
    pub(crate) fn start(sender: SyncSender<Wakeup>, started: Instant) -> io::Result<Self> {
        let (stop, stopped) = UnixStream::pair()?;
        let watched = stopped.try_clone()?;
        let watch_sender = sender.clone();
        let tty = Tty::find()?;
        let watched_tty = Tty::find()?;
        spawn("tty-watch", move || {
            if watch_for_hangup(&watched_tty, &watched).is_err() {
                drop(watch_sender.send(Wakeup::TerminalLost));
            }
        })?;
        let reader = spawn("tty-read", move || {
            if read_events(&tty, &stopped, &sender, started).is_err() {
                drop(sender.send(Wakeup::TerminalLost));
            }
        })?;
        Ok(Self { stop, reader })
    }

    /// Stops reading, so that the next program gets all further keys. This does not wait if the terminal is gone,
    /// because the reader may never return from it.
    pub(crate) fn stop(mut self, is_gone: bool) {
        drop(self.stop.write_all(&[0]));
        if !is_gone {
            drop(self.reader.join());
        }
    }
}

/// Waits for an event of the terminal, and returns the events. Returns `None` if the wizard has ended, and an error if
/// the terminal is gone.
fn poll(
    tty: &Tty,
    interest: PollFlags,
    stop: &UnixStream,
    timeout: Option<&Timespec>,
) -> io::Result<Option<PollFlags>> {
    let mut fds = [PollFd::new(tty, interest), PollFd::new(stop, PollFlags::IN)];
    match rustix::event::poll(&mut fds, timeout) {
        Ok(_) | Err(rustix::io::Errno::INTR) => {}
        Err(error) => return Err(error.into()),
    }
    let [tty_events, stop_events] = fds.map(|fd| fd.revents());
    if !stop_events.is_empty() {
        return Ok(None);
    }
    if tty_events.intersects(PollFlags::HUP | PollFlags::ERR | PollFlags::NVAL) {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(Some(tty_events))
}

/// Waits until the wizard has ended. Fails if the terminal goes away first.
fn watch_for_hangup(tty: &Tty, stop: &UnixStream) -> io::Result<()> {
    while poll(tty, PollFlags::empty(), stop, None)?.is_some() {}
    Ok(())
}

fn read_events(
    tty: &Tty,
    stop: &UnixStream,
    sender: &SyncSender<Wakeup>,
    started: Instant,
) -> io::Result<()> {
    let mut filter = AnswerFilter::default();
    while let Some(events) = poll(tty, PollFlags::IN, stop, Some(&RESIZE_POLL_INTERVAL))? {
        // Keys that arrive together were all typed before the screen could react.
        let read = started.elapsed();
        let mut has_events = false;
        while event::poll(Duration::ZERO)? {
            has_events = true;
            let wake = match event::read()? {
                Event::Key(key) => match filter.push(key) {
                    FilteredKey::Key => Wakeup::Key(key, read),
                    FilteredKey::AnswerPart => continue,
                    FilteredKey::Answer(colours) => Wakeup::Background(colours),
                },
                Event::Paste(text) => Wakeup::Paste(text),
                Event::Resize(..) => Wakeup::Resize,
                Event::Mouse(event) => Wakeup::Mouse(event, read),
                Event::FocusGained | Event::FocusLost => continue,
            };
            if sender.send(wake).is_err() {
                return Ok(());
            }
        }
        if !has_events && events.contains(PollFlags::IN) {
            flush_pending_key(tty)?;
        }
    }
    Ok(())
}

/// Makes crossterm report a key that came together with a change of the size; otherwise it would wait for the next key.
/// Setting the terminal's own settings again does that.
fn flush_pending_key(tty: &Tty) -> io::Result<()> {
    let settings = tcgetattr(tty)?;
    Ok(tcsetattr(tty, OptionalActions::Now, &settings)?)
}
