//! Runs a program on a terminal of its own, and connects that to the person's terminal.
//!
//! The caller sees all output first, and can type, too. Everything here blocks its thread, and the program is killed
//! when that thread ends.

use std::{
    io,
    os::{
        fd::{BorrowedFd, OwnedFd},
        unix::ffi::OsStrExt as _,
    },
    path::Path,
    process::{Child, Command, ExitStatus, Stdio},
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    fs::{Mode, OFlags},
    io::Errno,
    pty::{self, OpenptFlags},
    termios::{self, LocalModes, OptionalActions, QueueSelector, SpecialCodeIndex, Termios},
};

use crate::{EXEC_STUB, StopSignal};

/// How often it looks for a stop, the end of the program, and a new size of the window.
const TICK: Timespec = Timespec {
    tv_sec: 0,
    tv_nsec: 20_000_000,
};
/// The first terminal that the leader of a session opens becomes that session's own.
const TAKE_TERMINAL: &str = r#"exec 0<>"$0" 1>&0 2>&0; exec "$@""#;
/// A background job can write forever, so only this many chunks are read after the program has ended.
const LAST_CHUNKS_MAX: usize = 64;
const CTRL_C: u8 = 3;

/// What has happened since the last call of [`Pty::next`].
#[derive(Debug)]
pub enum PtyEvent {
    Output(Vec<u8>),
    /// The person has typed this many bytes, and the program gets them.
    Typed(usize),
    Ended(ExitStatus),
    /// A stop was requested, or the person's terminal is gone.
    Stopped,
}

pub struct Pty<'a> {
    person: BorrowedFd<'a>,
    /// The modes of the person's terminal before.
    modes: Termios,
    master: OwnedFd,
    /// Keeps the terminal open, and with it its modes.
    _slave: OwnedFd,
    child: Child,
    /// What the program's terminal has not taken yet.
    unsent: Vec<u8>,
    last_chunks: usize,
}

impl<'a> Pty<'a> {
    /// `person` is a terminal that can be read.
    pub fn start(stub: &Path, argv: &[String], person: BorrowedFd<'a>) -> io::Result<Self> {
        let modes = termios::tcgetattr(person)?;
        let master = pty::openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC)?;
        pty::grantpt(&master)?;
        pty::unlockpt(&master)?;
        rustix::fs::fcntl_setfl(&master, OFlags::NONBLOCK)?;
        let name = pty::ptsname(&master, Vec::new())?;
        let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
        let slave = rustix::fs::open(&name, flags, Mode::empty())?;
        let mut own = modes.clone();
        // No shell could continue a suspended program.
        own.special_codes[SpecialCodeIndex::VSUSP] = 0;
        termios::tcsetattr(&slave, OptionalActions::Now, &own)?;
        termios::tcsetwinsize(&master, termios::tcgetwinsize(person)?)?;
        let child = Command::new(stub)
            .args([EXEC_STUB, &std::process::id().to_string(), "--"])
            .args(["/bin/sh", "-c", TAKE_TERMINAL])
            .arg(std::ffi::OsStr::from_bytes(name.as_bytes()))
            .args(argv)
            .stdin(Stdio::null())
            .spawn()?;
        let started = Self {
            person,
            modes,
            master,
            _slave: slave,
            child,
            unsent: Vec::new(),
            last_chunks: 0,
        };
        started.pass_keys_on()?;
        Ok(started)
    }

    fn pass_keys_on(&self) -> io::Result<()> {
        let mut raw = self.modes.clone();
        raw.make_raw();
        Ok(termios::tcsetattr(
            self.person,
            OptionalActions::Drain,
            &raw,
        )?)
    }

    /// Types into the program's terminal.
    pub fn send(&mut self, bytes: &[u8]) {
        self.unsent.extend(bytes);
    }

    pub fn next(&mut self, stop: &StopSignal) -> io::Result<PtyEvent> {
        let mut buffer = vec![0; 16 * 1024];
        while !stop.is_stopped() {
            // The kernel tells the program only about a size that is new.
            if let Ok(size) = termios::tcgetwinsize(self.person) {
                termios::tcsetwinsize(&self.master, size)?;
            }
            let ended = self.child.try_wait()?;
            let mut wanted = PollFlags::IN;
            wanted.set(PollFlags::OUT, !self.unsent.is_empty());
            let mut fds = [
                PollFd::new(&self.master, wanted),
                PollFd::new(&self.person, PollFlags::IN),
            ];
            match poll(&mut fds, Some(&TICK)) {
                Ok(_) | Err(Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
            let [program, person] = fds.map(|fd| fd.revents());
            if program.contains(PollFlags::OUT)
                && let Ok(written) = rustix::io::write(&self.master, &self.unsent)
            {
                self.unsent.drain(..written);
            }
            if !person.is_empty() && ended.is_none() {
                let Ok(count @ 1..) = rustix::io::read(self.person, &mut buffer) else {
                    break;
                };
                self.unsent.extend(buffer.iter().take(count));
                return Ok(PtyEvent::Typed(count));
            }
            self.last_chunks += usize::from(ended.is_some());
            if self.last_chunks < LAST_CHUNKS_MAX
                && let Ok(count @ 1..) = rustix::io::read(&self.master, &mut buffer)
            {
                buffer.truncate(count);
                return Ok(PtyEvent::Output(buffer));
            }
            if let Some(status) = ended {
                return Ok(PtyEvent::Ended(status));
            }
        }
        Ok(PtyEvent::Stopped)
    }

    /// Reads a line that the person types after `ask` has shown a question. Ctrl-C and a stop give an empty one.
    pub fn read_answer(&self, stop: &StopSignal, ask: impl FnOnce()) -> io::Result<String> {
        let mut modes = self.modes.clone();
        modes.local_modes.remove(LocalModes::ISIG);
        modes.special_codes[SpecialCodeIndex::VEOL] = CTRL_C;
        termios::tcsetattr(self.person, OptionalActions::Drain, &modes)?;
        termios::tcflush(self.person, QueueSelector::IFlush)?;
        ask();
        let mut line = vec![0; 4096];
        let mut count = 0;
        while !stop.is_stopped() {
            if poll(&mut [PollFd::new(&self.person, PollFlags::IN)], Some(&TICK))
                .is_ok_and(|ready| ready > 0)
            {
                count = rustix::io::read(self.person, &mut line)?;
                break;
            }
        }
        self.pass_keys_on()?;
        line.truncate(count);
        let line = line.strip_suffix(b"\n").unwrap_or_default();
        Ok(String::from_utf8_lossy(line).trim().to_owned())
    }
}

impl Drop for Pty<'_> {
    fn drop(&mut self) {
        // The program has usually ended, and the terminal may be gone.
        let _ = termios::tcsetattr(self.person, OptionalActions::Drain, &self.modes);
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
