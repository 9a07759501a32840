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

use super::{
    background_colour::{AnswerFilter, Heard},
    terminal::Tty,
    wakeup::{Wake, spawn},
};

/// How often the size is checked. A signal to another thread does not end a wait.
const WAIT: Timespec = Timespec {
    tv_sec: 0,
    tv_nsec: 250_000_000,
};

pub(super) struct Input {
    stop: UnixStream,
    reader: JoinHandle<()>,
}

impl Input {
    /// Starts both threads. The times of keys count from `started`.
    pub(super) fn start(sender: SyncSender<Wake>, started: Instant) -> io::Result<Self> {
        let (stop, stopped) = UnixStream::pair()?;
        let watched = stopped.try_clone()?;
        let watch_sender = sender.clone();
        let tty = Tty::find()?;
        let watched_tty = Tty::find()?;
        spawn("tty-watch", move || {
            if watch(&watched_tty, &watched).is_err() {
                drop(watch_sender.send(Wake::Lost));
            }
        })?;
        let reader = spawn("tty-read", move || {
            if read(&tty, &stopped, &sender, started).is_err() {
                drop(sender.send(Wake::Lost));
            }
        })?;
        Ok(Self { stop, reader })
    }

    /// Stops reading, so that the next program gets all further keys. This does not wait if the terminal is gone,
    /// because the reader may never return from it.
    pub(super) fn stop(mut self, is_gone: bool) {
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
fn watch(tty: &Tty, stop: &UnixStream) -> io::Result<()> {
    while poll(tty, PollFlags::empty(), stop, None)?.is_some() {}
    Ok(())
}

fn read(
    tty: &Tty,
    stop: &UnixStream,
    sender: &SyncSender<Wake>,
    started: Instant,
) -> io::Result<()> {
    let mut filter = AnswerFilter::default();
    while let Some(events) = poll(tty, PollFlags::IN, stop, Some(&WAIT))? {
        // Keys that arrive together were all typed before the screen could react.
        let read = started.elapsed();
        let mut has_events = false;
        while event::poll(Duration::ZERO)? {
            has_events = true;
            let wake = match event::read()? {
                Event::Key(key) => match filter.take(key) {
                    Heard::Key => Wake::Key(key, read),
                    Heard::Part => continue,
                    Heard::Answer(colours) => Wake::Background(colours),
                },
                Event::Paste(text) => Wake::Paste(text),
                Event::Resize(..) => Wake::Resize,
                Event::Mouse(event) => Wake::Mouse(event, read),
                Event::FocusGained | Event::FocusLost => continue,
            };
            if sender.send(wake).is_err() {
                return Ok(());
            }
        }
        if !has_events && events.contains(PollFlags::IN) {
            wake(tty)?;
        }
    }
    Ok(())
}

/// Makes crossterm report a key that came together with a change of the size; otherwise it would wait for the next key.
/// Setting the terminal's own settings again does that.
fn wake(tty: &Tty) -> io::Result<()> {
    let settings = tcgetattr(tty)?;
    Ok(tcsetattr(tty, OptionalActions::Now, &settings)?)
}
