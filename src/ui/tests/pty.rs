//! Tests the wizard on a real terminal, by running this test program again on a pty, as [`child`].

use std::{
    io::{Read, Write},
    num::NonZero,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
        mpsc::{Receiver, channel},
    },
    time::{Duration, Instant},
};

use async_trait::async_trait;
use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, native_pty_system};

use super::fixture::{backups, opened};
use crate::{TuiExit, TuiOptions, content::messages::NOT_DRAWN, run, wakeup_channel};
use engine::journal::{Journal, JournalHead, MemoryDisk};
use engine::{Engine, Executor, system_clock};
use runbook::Mode;
use session::{
    ActionRequest, CheckRequest, Outcome, OutputLine, OutputStore, Report, State, Stream,
};
use text::units::Stamp;

/// The environment variable that tells the child what to do.
const ROLE: &str = "FIRSTLIGHT_TUI_CHILD";
/// Longest wait for anything.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Two presses that are further apart than this do not count as a held key.
const NOT_HELD: Duration = Duration::from_millis(300);

/// An executor whose actions and checks all succeed after a moment.
struct SucceedingExecutor;

#[async_trait]
impl Executor for SucceedingExecutor {
    async fn attempt(&self, order: ActionRequest, output: OutputStore) -> Outcome {
        for number in 1..=8 {
            let text = format!("working on it, part {number} of 8");
            output.push(OutputLine {
                attempt: order.attempt,
                host: order.host.clone(),
                stream: Stream::Out,
                text,
            });
            tokio::time::sleep(Duration::from_millis(150)).await;
        }
        Outcome::Done(backups())
    }

    async fn reattach(&self, order: ActionRequest, output: OutputStore) -> Outcome {
        self.attempt(order, output).await
    }

    async fn check(&self, check: CheckRequest) -> Report {
        tokio::time::sleep(Duration::from_millis(check.delay_ms.min(500))).await;
        Report::passes("seen, as it should be")
    }

    fn stop(&self) {}
}

static PANIC: AtomicBool = AtomicBool::new(false);

fn clock() -> Stamp {
    assert!(!PANIC.load(Ordering::Acquire), "asked to panic");
    system_clock()
}

/// The other tests start this one as a child process on a pty.
#[test]
fn child() {
    let Ok(role) = std::env::var(ROLE) else {
        return;
    };
    let state = State::open(opened(Mode::Recovery, role == "practice"), system_clock()).unwrap();
    let journal = Journal::new(Box::new(MemoryDisk::default()), JournalHead::EMPTY);
    let (engine, handle) = Engine::new(state, journal, Arc::new(SucceedingExecutor), system_clock);
    let (ready, wait) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        runtime.block_on(async {
            // Without a handler, a hangup would end the process before the wizard sees it.
            let mut hangup =
                tokio::signal::unix::signal(tokio::signal::unix::SignalKind::hangup()).unwrap();
            tokio::spawn(async move { while hangup.recv().await.is_some() {} });
            ready.send(()).unwrap();
            engine.run().await
        });
    });
    wait.recv().unwrap();
    let (outside, wakes) = wakeup_channel();
    let mut options = TuiOptions::new(clock, wakes);
    options.practice_note = (role == "practice").then(|| "Waits are 60 times shorter.".to_owned());
    match role.as_str() {
        "panic" => drop(std::thread::spawn(|| {
            std::thread::sleep(Duration::from_millis(400));
            PANIC.store(true, Ordering::Release);
        })),
        "panic-elsewhere" => drop(std::thread::spawn(|| {
            std::thread::sleep(Duration::from_millis(400));
            panic!("elsewhere");
        })),
        "quit" => drop(std::thread::spawn(move || {
            std::thread::sleep(Duration::from_millis(400));
            outside.quit();
        })),
        _ => {}
    }
    let end = run(handle, options);
    let code = match end {
        Ok(
            TuiExit::Left | TuiExit::TakeOver | TuiExit::InventoryChanged | TuiExit::SecureAndLeave,
        ) => 40,
        Ok(TuiExit::Over) => 41,
        Ok(TuiExit::TerminalLost) => 42,
        Err(_) => 43,
    };
    std::process::exit(code);
}

fn cells(count: u16) -> NonZero<u16> {
    NonZero::new(count).unwrap()
}

struct Pty {
    master: Option<Box<dyn MasterPty + Send>>,
    writer: Option<Box<dyn Write + Send>>,
    child: Box<dyn Child + Send + Sync>,
    screen: Arc<Mutex<vt100::Parser>>,
    updates: Receiver<()>,
    gone: Arc<AtomicBool>,
    before: String,
}

impl Pty {
    fn start(role: &str, rows: u16, cols: u16) -> Self {
        let pair = native_pty_system()
            .openpty(PtySize {
                rows,
                cols,
                pixel_width: 0,
                pixel_height: 0,
            })
            .unwrap();
        // The size to assume for a terminal that does not report one.
        let (rows, cols) = if rows == 0 { (24, 80) } else { (rows, cols) };
        let before = format!("{:?}", pair.master.get_termios().unwrap());
        let mut command = CommandBuilder::new(std::env::current_exe().unwrap());
        command.args([
            "tests::pty::child",
            "--exact",
            "--nocapture",
            "--test-threads=1",
        ]);
        command.env(ROLE, role);
        command.env("TERM", "xterm-256color");
        command.env("RUST_BACKTRACE", "0");
        let child = pair.slave.spawn_command(command).unwrap();
        drop(pair.slave);
        let screen = Arc::new(Mutex::new(vt100::Parser::new(cells(rows), cells(cols), 0)));
        let (notify, news) = channel();
        let mut reader = pair.master.try_clone_reader().unwrap();
        let parser = screen.clone();
        let gone = Arc::new(AtomicBool::new(false));
        let hung_up = gone.clone();
        std::thread::spawn(move || {
            let mut bytes = [0; 8192];
            while let Ok(read @ 1..) = reader.read(&mut bytes) {
                parser.lock().unwrap().process(&bytes[..read]);
                if notify.send(()).is_err() || hung_up.load(Ordering::Acquire) {
                    return;
                }
            }
        });
        let writer = pair.master.take_writer().unwrap();
        Self {
            master: Some(pair.master),
            writer: Some(writer),
            child,
            screen,
            updates: news,
            gone,
            before,
        }
    }

    fn text(&self) -> String {
        self.screen.lock().unwrap().screen().contents()
    }

    fn wait_for(&self, what: &str, condition: impl Fn(&vt100::Screen) -> bool) {
        let end = Instant::now() + TIMEOUT;
        while !condition(self.screen.lock().unwrap().screen()) {
            let left = end.saturating_duration_since(Instant::now());
            assert!(!left.is_zero(), "{what} was not seen on\n{}", self.text());
            let _ = self
                .updates
                .recv_timeout(left.min(Duration::from_millis(200)));
        }
    }

    fn wait_text(&self, text: &str) {
        self.wait_for(text, |screen| screen.contents().contains(text));
    }

    fn send(&mut self, keys: &str) {
        self.writer
            .as_mut()
            .unwrap()
            .write_all(keys.as_bytes())
            .unwrap();
    }

    /// Presses Enter once `prompt` is on the screen. The screen may be a moment ahead of the wizard, which then ignores
    /// the key as typed ahead. So press it again if the wizard says so.
    fn confirm(&mut self, prompt: &str) {
        self.wait_text(prompt);
        std::thread::sleep(crate::keys::handlers::READING_TIME);
        let refused = |screen: &vt100::Screen| screen.contents().contains(NOT_DRAWN);
        self.send("\r");
        self.wait_for("an answer to Enter", |screen| {
            refused(screen) || !screen.contents().contains(prompt)
        });
        if refused(self.screen.lock().unwrap().screen()) {
            // Without this pause, the key would count as held down.
            std::thread::sleep(NOT_HELD);
            self.send("\r");
        }
    }

    fn resize(&self, rows: u16, cols: u16) {
        self.screen
            .lock()
            .unwrap()
            .screen_mut()
            .set_size(cells(rows), cells(cols));
        self.master
            .as_ref()
            .unwrap()
            .resize(PtySize {
                rows,
                cols,
                pixel_width: 0,
                pixel_height: 0,
            })
            .unwrap();
    }

    fn exit_code(&mut self) -> u32 {
        let end = Instant::now() + TIMEOUT;
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status.exit_code();
            }
            if Instant::now() > end {
                let _ = self.child.kill();
                panic!("it does not end:\n{}", self.text());
            }
            let _ = self.updates.recv_timeout(Duration::from_millis(50));
        }
    }

    /// Asserts that the terminal is as it was before.
    fn assert_restored(&mut self) {
        self.wait_for("the ordinary screen", |screen| {
            !screen.alternate_screen() && !screen.bracketed_paste() && !screen.hide_cursor()
        });
        let after = format!("{:?}", self.master.as_ref().unwrap().get_termios().unwrap());
        assert_eq!(self.before, after);
    }
}

impl Drop for Pty {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn leaving_a_running_session_restores_the_terminal() {
    let mut pty = Pty::start("walk", 24, 80);
    pty.wait_text("Enter accepts 2 consequences");
    pty.send("r");
    pty.wait_text("2 consequences not accepted yet");
    pty.send(" ");

    pty.wait_text("r starts the session");
    // Keys that are typed ahead confirm nothing: the dialog was not on the screen.
    pty.send("r\r");
    pty.wait_text("that key came before");
    pty.send("\u{1b}");
    pty.wait_for("the plan", |screen| {
        !screen.contents().contains("Start the session?")
    });
    pty.send("r");
    pty.confirm("Start the session?");
    pty.wait_text("Look at every scheduler");
    pty.wait_text("working on it, part 8 of 8");
    pty.wait_text("1.2 Answer what cannot");
    pty.send("s");
    pty.wait_text("Why can it be skipped?");
    pty.send("\u{1b}[200~not\rneeded\u{1b}[201~");
    pty.wait_text("> not needed");
    pty.send("\r");
    pty.wait_text("2.1 Stop every scheduler");
    // The next step can appear before the dialog closes, and the dialog would get the key.
    pty.wait_for("the closed dialog", |screen| {
        !screen.contents().contains("> not needed")
    });
    pty.send("r");
    pty.confirm("Run this step?");
    pty.wait_text("running");
    pty.send("\u{3}");
    pty.wait_text("Running now:");
    pty.send("\u{3}");
    pty.wait_text("leaves when the running actions");
    assert_eq!(pty.exit_code(), 40);
    pty.assert_restored();
}

#[test]
fn rapid_resizes_end_with_a_complete_frame() {
    let mut pty = Pty::start("practice", 24, 80);
    pty.wait_text("PRACTICE");
    for round in 0..60u16 {
        pty.resize(1 + round * 7 % 50, 1 + round * 13 % 150);
    }
    // The simulated terminal fails in a storm of resizes, so only later output counts.
    let mut fresh = vt100::Parser::new(cells(24), cells(80), 0);
    fresh.process(b"\x1b[?1049h");
    *pty.screen.lock().unwrap() = fresh;
    pty.resize(24, 80);
    pty.wait_for("a whole frame", |screen| {
        let lines: Vec<String> = screen.rows(0, 80).collect();
        lines[0].contains("PRACTICE")
            && lines[23].contains("[q] leave")
            && lines[0].contains("session 00")
    });
    pty.send("q");
    pty.confirm("Leave?");
    assert_eq!(pty.exit_code(), 40);
    pty.assert_restored();
}

#[test]
fn a_terminal_without_a_size_is_treated_as_80_by_24() {
    for (rows, cols) in [(0, 0), (0, 132)] {
        let mut pty = Pty::start("walk", rows, cols);
        pty.wait_for("a whole frame", |screen| {
            let lines: Vec<String> = screen.rows(0, 80).collect();
            lines[0].contains("RECOVERY") && lines[23].contains("[q] leave")
        });
        pty.send("q");
        pty.confirm("Leave?");
        assert_eq!(pty.exit_code(), 40);
        pty.assert_restored();
    }
}

#[test]
fn suspend_is_refused_without_job_control() {
    let mut pty = Pty::start("walk", 24, 80);
    pty.wait_text("RECOVERY");
    // This test program leads the terminal's session: there is no shell with job control.
    pty.send("\u{1a}");
    pty.wait_text("there is no shell that could continue");
    pty.send("q");
    pty.confirm("Leave?");
    assert_eq!(pty.exit_code(), 40);
    pty.assert_restored();
}

#[test]
fn a_panic_restores_the_terminal_and_is_printed() {
    let mut pty = Pty::start("panic", 24, 80);
    pty.wait_text("RECOVERY");
    pty.wait_text("asked to panic");
    pty.exit_code();
    pty.assert_restored();
}

#[test]
fn a_panic_in_another_thread_leaves_the_screen_intact() {
    let mut pty = Pty::start("panic-elsewhere", 24, 80);
    pty.wait_text("session 00:02");
    assert!(pty.screen.lock().unwrap().screen().alternate_screen());
    pty.send("q");
    pty.confirm("Leave?");
    assert_eq!(pty.exit_code(), 40);
    pty.wait_text("a defect of firstlight");
    pty.assert_restored();
}

#[test]
fn a_quit_request_from_the_caller_ends_the_wizard() {
    let mut pty = Pty::start("quit", 24, 80);
    assert_eq!(pty.exit_code(), 40);
    pty.assert_restored();
}

#[test]
fn a_hangup_ends_the_wizard_at_once() {
    let mut pty = Pty::start("hangup", 24, 80);
    pty.wait_text("RECOVERY");
    // The reader closes the terminal with the next tick of the clock.
    pty.gone.store(true, Ordering::Release);
    drop(pty.writer.take());
    drop(pty.master.take());
    assert_eq!(pty.exit_code(), 42);
}
