//! Runs the program in a real terminal, types keys as a user does, and reads the screen.

use std::{
    io::{Read as _, Write},
    path::Path,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, native_pty_system};
use rustix::process::{Pid, Signal, kill_process};

/// Longest wait for a text to appear on the screen.
const WAIT: Duration = Duration::from_secs(90);
/// Time limit for running a session.
const SESSION_TIMEOUT: Duration = Duration::from_mins(5);
/// Pause between two reads of the screen. Keys at this interval do not count as a key that is held down.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const READING_TIME: Duration = Duration::from_millis(550);
/// Longest wait for a typed phrase to appear on the screen.
const PHRASE: Duration = Duration::from_secs(2);
/// The wizard's messages for a confirmation that came too soon after another key, or before its question was drawn.
const REFUSED: [&str; 4] = [
    "Press Enter to confirm",
    "read it, then press it again",
    "a key that is held down",
    "an action is running or has an unknown result",
];

/// Appears below a warning that the wizard would cover. On a shared machine, other tests can cause such a warning.
pub const ANYWAY: &str = "[Enter] to continue anyway";

pub struct Terminal {
    master: Option<Box<dyn MasterPty + Send>>,
    writer: Option<Box<dyn Write + Send>>,
    child: Box<dyn Child + Send + Sync>,
    screen: Arc<Mutex<vt100::Parser>>,
    /// Everything that was ever written to it.
    written: Arc<Mutex<Vec<u8>>>,
    initial_termios: String,
    /// True once a warning was confirmed.
    confirmed_warning: bool,
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // After a failed test, the program still runs. Otherwise this does nothing.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Returns the length of the output before a frame that is still arriving. Half a frame would mix two pages.
fn whole_frames(output: &[u8]) -> usize {
    let last = |code: &[u8]| output.windows(code.len()).rposition(|bytes| bytes == code);
    let (begin, end) = (last(b"\x1b[?2026h"), last(b"\x1b[?2026l"));
    begin.filter(|_| begin > end).unwrap_or(output.len())
}

fn parser((rows, cols): (u16, u16)) -> vt100::Parser {
    vt100::Parser::new(rows.try_into().unwrap(), cols.try_into().unwrap(), 0)
}

fn size((rows, cols): (u16, u16)) -> PtySize {
    PtySize {
        rows,
        cols,
        pixel_width: 0,
        pixel_height: 0,
    }
}

/// Returns the command for the program, with these arguments and this state directory.
pub fn program(args: &[&str], state: &Path) -> CommandBuilder {
    let mut command = CommandBuilder::new(crate::binary());
    command.args(args);
    command.env("XDG_STATE_HOME", state);
    command.env("TERM", "xterm-256color");
    command.env("LANG", "C.UTF-8");
    // This terminal answers no question about its background.
    command.env("FIRSTLIGHT_THEME", "dark");
    command.env_remove("NO_COLOR");
    command
}

/// Returns the hint for Enter if the screen shows a decision: Enter then answers it, or runs the step.
pub fn decision_hint(text: &str) -> Option<&'static str> {
    let keys = text.lines().rev().find(|line| !line.trim().is_empty())?;
    [
        "[Enter] choose",
        "[Enter] continue",
        "[Enter] run  ",
        "[Enter] tick",
    ]
    .into_iter()
    .find(|offered| keys.contains(offered))
}

/// The part of a line that belongs to the page, without the checklist and the borders.
pub fn in_page(line: &str) -> &str {
    let line = line.trim_end();
    let has_frame = line.matches('│').count() > 1;
    let line = if has_frame {
        line.trim_end_matches('│')
    } else {
        line
    };
    line.rsplit('│').next().unwrap_or_default().trim()
}

/// The words of the page in one line, so that a sentence is found wherever it is wrapped.
pub fn flowed(screen: &str) -> String {
    let words = screen
        .lines()
        .flat_map(|line| in_page(line).split_whitespace());
    words.collect::<Vec<_>>().join(" ")
}

/// The phrase that the screen asks for. A long one is on the next line.
pub fn asked_phrase(screen: &str) -> Option<&str> {
    let (_, rest) = screen.split_once("type to confirm:")?;
    let mut lines = rest.lines();
    let beside = lines.next()?.trim_matches([' ', '│']);
    if beside.is_empty() {
        lines.next().map(in_page)
    } else {
        Some(beside)
    }
}

/// The number of the first answer that does not wait.
pub fn first_plan(page: &str) -> &'static str {
    if page.contains("1 wait for") {
        "2"
    } else {
        "1"
    }
}

impl Terminal {
    /// Starts a program in a terminal of the given size.
    pub fn run(command: CommandBuilder, rows_cols: (u16, u16)) -> Self {
        let pair = native_pty_system().openpty(size(rows_cols)).unwrap();
        let before = format!("{:?}", pair.master.get_termios().unwrap());
        let child = pair.slave.spawn_command(command).unwrap();
        drop(pair.slave);
        let screen = Arc::new(Mutex::new(parser(rows_cols)));
        let written = Arc::new(Mutex::new(Vec::new()));
        let (to_screen, to_written) = (Arc::clone(&screen), Arc::clone(&written));
        let mut reader = pair.master.try_clone_reader().unwrap();
        std::thread::spawn(move || {
            let (mut bytes, mut unshown) = ([0; 8192], Vec::new());
            while let Ok(read @ 1..) = reader.read(&mut bytes) {
                unshown.extend_from_slice(&bytes[..read]);
                let whole = whole_frames(&unshown);
                to_screen
                    .lock()
                    .unwrap()
                    .process(unshown.drain(..whole).as_slice());
                to_written.lock().unwrap().extend_from_slice(&bytes[..read]);
            }
        });
        let writer = Some(pair.master.take_writer().unwrap());
        Self {
            master: Some(pair.master),
            writer,
            child,
            screen,
            written,
            initial_termios: before,
            confirmed_warning: false,
        }
    }

    /// Everything that was written to it.
    pub fn raw_output(&self) -> String {
        String::from_utf8_lossy(&self.written.lock().unwrap()).into_owned()
    }

    pub fn text(&self) -> String {
        self.screen.lock().unwrap().screen().contents()
    }

    /// Waits for a screen. Repeats a refused confirmation, because keys can arrive together on a slow machine.
    #[track_caller]
    pub fn until(&mut self, what: &str, holds: impl Fn(&str) -> bool) -> String {
        let end = Instant::now() + WAIT;
        loop {
            let text = self.text();
            if holds(&text) {
                return text;
            }
            assert!(Instant::now() < end, "{what}: not on\n{text}");
            if !self.confirmed_warning && text.contains(ANYWAY) {
                self.confirmed_warning = true;
                self.press("\r");
            } else if REFUSED.iter().any(|said| flowed(&text).contains(said)) {
                self.press("\r");
            } else {
                std::thread::sleep(POLL_INTERVAL);
            }
        }
    }

    #[track_caller]
    pub fn wait(&mut self, what: &str) -> String {
        self.until(what, |text| {
            text.contains(what) || flowed(text).contains(what)
        })
    }

    pub fn press(&mut self, keys: &str) {
        let writer = self.writer.as_mut().unwrap();
        writer.write_all(keys.as_bytes()).unwrap();
        writer.flush().unwrap();
        std::thread::sleep(POLL_INTERVAL);
        if keys == "\r" {
            self.repeat_early_enter();
        }
    }

    /// A test reads a new question faster than a person. On a busy machine the refusal is drawn late, so every loop
    /// that waits has to look for it.
    fn repeat_early_enter(&mut self) {
        if self.text().contains("Enter came too soon")
            && let Some(writer) = &mut self.writer
        {
            std::thread::sleep(READING_TIME);
            writer.write_all(b"\r").unwrap();
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Closes the field for a phrase, so that letters are commands.
    #[track_caller]
    pub fn leave_field(&mut self) {
        self.wait("type to confirm:");
        self.press("\u{1b}");
        self.wait("Enter, then type");
    }

    /// Types into a dialog, and confirms once the text is visible.
    #[track_caller]
    pub fn confirm(&mut self, typed: &str) {
        self.press(typed);
        self.wait(typed);
        self.press("\r");
    }

    /// Does what the screen asks for, until `stop` returns true.
    pub fn follow_until(&mut self, stop: impl Fn(&str) -> bool) -> String {
        let end = Instant::now() + SESSION_TIMEOUT;
        loop {
            let text = self.text();
            if stop(&text) {
                return text;
            }
            assert!(
                Instant::now() < end,
                "the walk does not end; on the screen stands\n{text}"
            );
            if text.contains("This question is outdated") {
                self.press("\r");
            } else if text.contains("[Enter] tick the box") {
                self.enter_until_gone("[Enter] tick the box");
            } else if let Some(phrase) = asked_phrase(&text) {
                // Keys that arrive before the dialog is drawn are refused. So clear the input, type the phrase, and
                // confirm once it is visible.
                let typed = format!("> {phrase}");
                self.press("\u{15}");
                self.press(phrase);
                let late = Instant::now() + PHRASE;
                while Instant::now() < late
                    && !self.text().lines().any(|line| in_page(line) == typed)
                {
                    std::thread::sleep(POLL_INTERVAL);
                }
                self.press("\r");
                self.wait_until_gone(&typed);
            } else if text.contains("─ Changed since ─")
                || text.lines().any(|line| line.trim() == "[Esc] close")
            {
                self.press("\u{1b}");
            } else if text.contains("no answer is recommended here") {
                // The user has to choose. The first plan continues the session.
                self.press(first_plan(&text));
                self.wait_until_gone("no answer is recommended here");
            } else if text.contains("PgDn shows it") {
                self.press("\u{1b}[6~");
            } else if let Some(offered) = ["[Enter] run it", "[Enter] do it"]
                .iter()
                .find(|words| text.contains(**words))
            {
                self.enter_until_gone(offered);
            } else if let Some(offered) = decision_hint(&text) {
                self.enter_until_gone(offered);
            } else if text.contains("r shows what will run") || text.contains("r runs it") {
                self.press("r");
            } else {
                self.repeat_early_enter();
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    fn enter_until_gone(&mut self, words: &str) {
        self.press("\r");
        self.wait_until_gone(words);
    }

    /// Waits briefly for a text to disappear, because the same key would mean something else on the next screen. If the
    /// text stays, the caller sees it again.
    fn wait_until_gone(&self, words: &str) {
        let late = Instant::now() + PHRASE;
        while Instant::now() < late && self.text().contains(words) {
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    pub fn resize(&self, rows_cols: (u16, u16)) {
        self.master
            .as_ref()
            .unwrap()
            .resize(size(rows_cols))
            .unwrap();
    }

    /// Starts over with an empty screen, because the terminal emulator itself does not survive many quick resizes.
    pub fn reset_screen(&self, rows_cols: (u16, u16)) {
        *self.screen.lock().unwrap() = parser(rows_cols);
        self.resize(rows_cols);
    }

    /// Closes the terminal and sends SIGHUP, as if the connection were lost.
    pub fn hang_up(&mut self) {
        drop(self.writer.take());
        drop(self.master.take());
        self.signal(Signal::HUP);
    }

    pub fn signal(&self, signal: Signal) {
        let pid = self
            .child
            .process_id()
            .and_then(|pid| i32::try_from(pid).ok())
            .and_then(Pid::from_raw)
            .unwrap();
        kill_process(pid, signal).unwrap();
    }

    /// Waits for the program to exit, and returns its exit code.
    #[track_caller]
    pub fn code(&mut self) -> u32 {
        let end = Instant::now() + WAIT;
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status.exit_code();
            }
            assert!(
                Instant::now() < end,
                "it does not end; on the screen stands\n{}",
                self.text()
            );
            self.repeat_early_enter();
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Asserts that the terminal's modes are the same as before the program started.
    #[track_caller]
    pub fn assert_restored(&self) {
        let end = Instant::now() + WAIT;
        loop {
            let screen = self.screen.lock().unwrap();
            let odd = (
                screen.screen().alternate_screen(),
                screen.screen().hide_cursor(),
            );
            drop(screen);
            if odd == (false, false) {
                break;
            }
            assert!(
                Instant::now() < end,
                "alternate screen, hidden cursor: {odd:?}"
            );
            std::thread::sleep(POLL_INTERVAL);
        }
        assert_eq!(
            format!("{:?}", self.master.as_ref().unwrap().get_termios().unwrap()),
            self.initial_termios
        );
    }

    /// Colours that were set, by their numbers.
    pub fn colours(&self) -> Vec<u32> {
        let text = self.raw_output();
        let sequences = text.split("\u{1b}[").skip(1).filter_map(|rest| {
            let end = rest.find(|c: char| !c.is_ascii_digit() && c != ';' && c != ':')?;
            rest[end..].starts_with('m').then(|| rest[..end].to_owned())
        });
        let numbers = sequences.flat_map(|sequence| {
            sequence
                .split([';', ':'])
                .filter_map(|number| number.parse().ok())
                .collect::<Vec<u32>>()
        });
        numbers
            .filter(|number| matches!(number, 30..=38 | 40..=48 | 90..=97 | 100..=107))
            .collect()
    }
}
