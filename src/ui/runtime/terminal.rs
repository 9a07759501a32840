//! Sets up the terminal for the wizard, and restores it on every path.
//!
//! The wizard uses raw mode, the alternate screen and bracketed paste, and sends each frame as a synchronized update.
//!
//! After a panic of the thread that owns the terminal, the terminal is restored first, and the panic is reported
//! next. A panic of another thread is reported after the end, so that nothing is written over a frame. Only SIGKILL
//! leaves the terminal as it is; `reset` repairs it then.

use std::{
    fs::File,
    io::{self, BufWriter, IsTerminal, Stdout, Write},
    mem::ManuallyDrop,
    os::fd::{AsFd, BorrowedFd},
    sync::{
        Mutex, Once, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread::ThreadId,
    time::{Duration, Instant},
};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use crossterm::{
    cursor::Show,
    event::{DisableBracketedPaste, EnableBracketedPaste},
    execute, queue,
    style::Print,
    terminal::{
        BeginSynchronizedUpdate, EndSynchronizedUpdate, EnterAlternateScreen, LeaveAlternateScreen,
        SetTitle, disable_raw_mode, enable_raw_mode,
    },
};
use ratatui::{
    Frame, Terminal, TerminalOptions, Viewport,
    backend::{Backend as _, CrosstermBackend},
    layout::Rect,
};

/// Space for a coloured frame of 200 by 60 cells, so that it is written in one piece.
const FRAME_BYTES: usize = 64 * 1024;

/// A stop signal has reached every thread after this time.
const STOP_SIGNAL_DELAY: Duration = Duration::from_millis(50);
/// People need longer than this to type `fg`: if `suspend` returns earlier, the process was not stopped.
const SUSPENSION_MIN: Duration = Duration::from_millis(150);

/// Used if the terminal reports no size, as serial consoles do.
const DEFAULT_SIZE: Rect = Rect::new(0, 0, 80, 24);

/// Reports clicks and the wheel, but not movements (xterm modes 1000 and 1006).
const MOUSE_ON: &str = "\u{1b}[?1000h\u{1b}[?1006h";
const MOUSE_OFF: &str = "\u{1b}[?1006l\u{1b}[?1000l";
/// Lets the terminal remember its window title, so that it can be restored.
const SAVE_TITLE: &str = "\u{1b}[22;2t";
const RESTORE_TITLE: &str = "\u{1b}[23;2t";

/// True while the wizard has the terminal.
static IS_ACQUIRED: AtomicBool = AtomicBool::new(false);
/// The thread that owns the terminal.
static OWNER: Mutex<Option<ThreadId>> = Mutex::new(None);
/// Panic messages of other threads. They are printed after the terminal is restored.
static DEFERRED_PANICS: Mutex<Vec<String>> = Mutex::new(Vec::new());
static HOOK: Once = Once::new();

type Backend = CrosstermBackend<BufWriter<Stdout>>;

/// The terminal in raw mode. Dropping it restores the terminal.
pub(crate) struct Screen {
    /// Never dropped. Its own drop shows the cursor, which `restore_terminal` has done already, and panics if the terminal is
    /// gone. The leak is two buffers at the end of a run.
    terminal: ManuallyDrop<Terminal<Backend>>,
    /// Size of the frames.
    area: Rect,
    /// True if the next frame redraws every cell.
    needs_full_redraw: bool,
    /// The last window title; `None` outside of a window.
    title: Option<String>,
    /// True while the terminal reports the mouse.
    captures_mouse: bool,
}

impl Screen {
    /// Sets up the terminal. `window` is true for a terminal emulator, which has a window title.
    pub(crate) fn acquire(window: bool) -> io::Result<Self> {
        install_panic_hook();
        *OWNER.lock().unwrap_or_else(PoisonError::into_inner) = Some(std::thread::current().id());
        // After the poll crossterm notices changes of the size, even before the first key. Poll only here: if the terminal
        // is gone, crossterm would never return.
        let modes_set = enter_modes().and_then(|()| crossterm::event::poll(Duration::ZERO));
        let backend = CrosstermBackend::new(BufWriter::with_capacity(FRAME_BYTES, io::stdout()));
        // A fixed size, because some terminals report none.
        let viewport = Viewport::Fixed(DEFAULT_SIZE);
        let terminal =
            modes_set.and_then(|_| Terminal::with_options(backend, TerminalOptions { viewport }));
        Ok(Self {
            terminal: ManuallyDrop::new(terminal.inspect_err(|_| drop(restore_terminal()))?),
            area: DEFAULT_SIZE,
            // Clear the screen: a killed wizard may have left its last frame there.
            needs_full_redraw: true,
            title: window.then(String::new),
            captures_mouse: false,
        })
    }

    /// Draws a frame and writes it in one piece.
    pub(crate) fn draw(&mut self, draw: impl FnOnce(&mut Frame<'_>)) -> io::Result<()> {
        queue!(self.terminal.backend_mut(), BeginSynchronizedUpdate)?;
        let cleared = self.update_size();
        let drawn = cleared.and_then(|()| self.terminal.draw(draw).map(|_| ()));
        let ended = execute!(self.terminal.backend_mut(), EndSynchronizedUpdate);
        drawn.and(ended)
    }

    /// Redraws every cell with the next frame.
    pub(crate) fn invalidate(&mut self) {
        self.needs_full_redraw = true;
    }

    /// Adapts to the size of the terminal, and clears the screen if the size has changed. `Terminal::clear` is no
    /// option: it asks the terminal for the cursor position, and the thread that reads the keys would get the answer.
    fn update_size(&mut self) -> io::Result<()> {
        let size = self.terminal.backend().size()?;
        let area = if size.width == 0 || size.height == 0 {
            DEFAULT_SIZE
        } else {
            Rect::new(0, 0, size.width, size.height)
        };
        if std::mem::take(&mut self.needs_full_redraw) || area != self.area {
            self.area = area;
            self.terminal.resize(area)?;
        }
        Ok(())
    }

    /// Copies a text to the terminal's clipboard (OSC 52).
    pub(crate) fn copy(&mut self, text: &str) -> io::Result<()> {
        self.send(&format!(
            "\u{1b}]52;c;{}\u{7}",
            BASE64_STANDARD.encode(text)
        ))
    }

    /// Sends a control sequence at once.
    pub(crate) fn send(&mut self, sequence: &str) -> io::Result<()> {
        execute!(self.terminal.backend_mut(), Print(sequence))
    }

    /// Sets the window title.
    pub(crate) fn set_title(&mut self, title: &str) -> io::Result<()> {
        if self.title.as_ref().is_none_or(|current| current == title) {
            return Ok(());
        }
        self.title = Some(title.to_owned());
        execute!(self.terminal.backend_mut(), SetTitle(title))
    }

    /// Switches the reports of the mouse on or off. While they are off, the mouse selects text.
    pub(crate) fn capture_mouse(&mut self, listen: bool) -> io::Result<()> {
        self.captures_mouse = listen;
        self.send(if listen { MOUSE_ON } else { MOUSE_OFF })
    }

    /// Restores the terminal, stops the process, and sets the terminal up again when the process continues. Returns
    /// false if the process was not stopped: without a shell with job control nobody could continue it, so the kernel
    /// ignores the request.
    ///
    /// The signal goes to the whole process group, as after Ctrl-Z in a terminal. A script that waits for this process
    /// has to stop too, or its shell never notices.
    pub(crate) fn suspend(&mut self) -> io::Result<bool> {
        restore_terminal()?;
        let started = Instant::now();
        let sent = rustix::process::kill_current_process_group(rustix::process::Signal::TSTP);
        // The signal goes to the process, not to this thread, and may take a moment to arrive. Taking the terminal
        // earlier would let the shell reset its modes.
        std::thread::sleep(STOP_SIGNAL_DELAY);
        let stopped = started.elapsed() > SUSPENSION_MIN;
        self.reenter_modes()?;
        sent.map_err(io::Error::from).map(|()| stopped)
    }

    /// Sets the terminal's modes again, after someone else has stopped and continued the process. Fails if the terminal
    /// is gone: the kernel also continues a process whose terminal hangs up.
    pub(crate) fn reacquire(&mut self) -> io::Result<()> {
        // Keep the old mode that crossterm remembers: it is the mode of the shell.
        disable_raw_mode()?;
        // The terminal still remembers the old window title: do not let it remember the wizard's, too.
        drop(execute!(io::stdout(), Print(RESTORE_TITLE)));
        self.title = self.title.take().map(|_| String::new());
        self.reenter_modes()
    }

    pub(crate) fn reenter_modes(&mut self) -> io::Result<()> {
        enter_modes()?;
        self.capture_mouse(self.captures_mouse)?;
        flush_input();
        self.invalidate();
        Ok(())
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        drop(restore_terminal());
        for text in std::mem::take(
            &mut *DEFERRED_PANICS
                .lock()
                .unwrap_or_else(PoisonError::into_inner),
        ) {
            drop(writeln!(io::stderr(), "{text}"));
        }
    }
}

/// The terminal's file: standard input if it is a terminal, as for the thread that reads the keys.
pub(crate) enum Tty {
    Stdin(io::Stdin),
    Opened(File),
}

impl Tty {
    pub(crate) fn find() -> io::Result<Self> {
        let stdin = io::stdin();
        if stdin.is_terminal() {
            return Ok(Self::Stdin(stdin));
        }
        Ok(Self::Opened(
            File::options().read(true).write(true).open("/dev/tty")?,
        ))
    }
}

impl AsFd for Tty {
    fn as_fd(&self) -> BorrowedFd<'_> {
        match self {
            Self::Stdin(stdin) => stdin.as_fd(),
            Self::Opened(file) => file.as_fd(),
        }
    }
}

/// Drops keys that were pressed before the first frame was visible.
pub(crate) fn flush_input() {
    if let Ok(tty) = Tty::find() {
        let _ = rustix::termios::tcflush(&tty, rustix::termios::QueueSelector::IFlush);
    }
}

fn enter_modes() -> io::Result<()> {
    IS_ACQUIRED.store(true, Ordering::Release);
    enable_raw_mode()?;
    execute!(
        io::stdout(),
        Print(SAVE_TITLE),
        EnterAlternateScreen,
        EnableBracketedPaste
    )
}

/// Restores the terminal if the wizard owns it. Tries every step, and returns the first error.
pub fn restore_terminal() -> io::Result<()> {
    if !IS_ACQUIRED.swap(false, Ordering::AcqRel) {
        return Ok(());
    }
    let raw = disable_raw_mode();
    let modes = execute!(
        io::stdout(),
        EndSynchronizedUpdate,
        Print(MOUSE_OFF),
        DisableBracketedPaste
    );
    let rest = modes.and(execute!(
        io::stdout(),
        LeaveAlternateScreen,
        Print(RESTORE_TITLE),
        Show
    ));
    raw.and(rest)
}

/// Installs the panic hook. It restores the terminal before it reports a panic of the owner, and keeps reports of
/// other threads until the end.
fn install_panic_hook() {
    HOOK.call_once(|| {
        let previous_hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            let owner = *OWNER.lock().unwrap_or_else(PoisonError::into_inner);
            let is_owner = owner == Some(std::thread::current().id());
            if is_owner {
                drop(restore_terminal());
            } else if IS_ACQUIRED.load(Ordering::Acquire) {
                let mut deferred = DEFERRED_PANICS
                    .lock()
                    .unwrap_or_else(PoisonError::into_inner);
                if deferred.len() < 32 {
                    deferred.push(format!("a defect of firstlight: {info}"));
                }
                return;
            }
            previous_hook(info);
        }));
    });
}
