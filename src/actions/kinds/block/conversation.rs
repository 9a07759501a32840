//! Talks to the shell of a block through its terminal, while the person uses the same terminal.

use std::{
    io::{self, Write as _},
    process::ExitStatus,
};

use super::memory::ShellState;
use hosts::{
    StopSignal,
    pty::{Pty, PtyEvent},
};

const BELL: u8 = 7;
const END_OF_COMMAND: u8 = 0x1f;
/// The longest report of a shell, in bytes of Base64.
const REPORT_BYTES_MAX: usize = 16 << 20;

/// Why the shell takes no further command.
pub(super) enum Over {
    Ended(ExitStatus),
    Stopped,
    Broken(io::Error),
}

impl From<io::Error> for Over {
    fn from(error: io::Error) -> Self {
        Self::Broken(error)
    }
}

pub(super) struct Conversation<'a> {
    pty: Pty<'a>,
    stop: &'a StopSignal,
    token: &'a str,
    reports: Reports,
    last: ShellState,
    /// The bytes that the person has typed during the last command.
    typed: usize,
}

impl<'a> Conversation<'a> {
    pub fn new(pty: Pty<'a>, token: &'a str, stop: &'a StopSignal) -> Self {
        Self {
            pty,
            stop,
            token,
            reports: Reports::new(token),
            last: ShellState::default(),
            typed: 0,
        }
    }

    /// Shows the output until the shell waits for a command.
    pub fn wait(&mut self) -> Result<ShellState, Over> {
        loop {
            match self.pty.next(self.stop)? {
                PtyEvent::Typed(count) => self.typed += count,
                PtyEvent::Ended(status) => return Err(Over::Ended(status)),
                PtyEvent::Stopped => return Err(Over::Stopped),
                PtyEvent::Output(bytes) => {
                    let (shown, report) = self.reports.take_from(&bytes);
                    let mut stdout = io::stdout();
                    stdout.write_all(&shown).and_then(|()| stdout.flush())?;
                    if let Some(report) = report {
                        if !report.is_empty() {
                            self.last = ShellState::read(&report).unwrap_or_default();
                        }
                        if self.last.directory().is_empty() {
                            let why = "its shell cannot report its variables: it needs `base64`, and at most 12 MB of them";
                            return Err(io::Error::other(why).into());
                        }
                        return Ok(self.last.clone());
                    }
                }
            }
        }
    }

    /// No byte that a terminal or ssh would act on is typed.
    pub fn run(&mut self, command: &[u8]) -> Result<ShellState, Over> {
        let mut typed = self.token.as_bytes().to_vec();
        for byte in command {
            match byte {
                b' ' | b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' => typed.push(*byte),
                _ => typed.extend(format!("\\0{byte:03o}").bytes()),
            }
        }
        typed.push(END_OF_COMMAND);
        self.typed = 0;
        self.pty.send(&typed);
        self.wait()
    }

    /// True if the last command has read some of the person's keys. An impatient Enter waits unread.
    pub fn has_taken_keys(&mut self) -> Result<bool, Over> {
        let typed = self.typed;
        Ok(typed > 0 && self.run(b"")?.unread() != Some(typed))
    }

    /// True if the person answers with `run`.
    pub fn agrees(&self, question: &str) -> io::Result<bool> {
        let ask = || {
            let mut stdout = io::stdout();
            let text = format!(
                "\nfirstlight: {question}\nType `run` to go on. Anything else ends the block.\n> "
            );
            drop(
                stdout
                    .write_all(text::clean::text(&text).as_bytes())
                    .and_then(|()| stdout.flush()),
            );
        };
        Ok(self.pty.read_answer(self.stop, ask)? == "run")
    }
}

/// Takes the shell's reports out of the terminal's output. Each line of one stands between a mark and a bell, and an empty
/// line ends it.
struct Reports {
    mark: Vec<u8>,
    /// Output that may be, or is, the beginning of such a line.
    held_back: Vec<u8>,
    report: Vec<u8>,
}

impl Reports {
    fn new(token: &str) -> Self {
        Self {
            mark: format!("\u{1b}]{token};").into_bytes(),
            held_back: Vec::new(),
            report: Vec::new(),
        }
    }

    /// Returns the output to show, and a report if one is complete.
    fn take_from(&mut self, bytes: &[u8]) -> (Vec<u8>, Option<Vec<u8>>) {
        let (mut shown, mut complete) = (Vec::new(), None);
        for byte in bytes {
            if self.held_back.len() < self.mark.len() {
                if self.mark.get(self.held_back.len()) != Some(byte) {
                    shown.append(&mut self.held_back);
                }
                if self.mark.get(self.held_back.len()) == Some(byte) {
                    self.held_back.push(*byte);
                } else {
                    shown.push(*byte);
                }
            } else if *byte == BELL {
                if self.held_back.len() == self.mark.len() {
                    complete = Some(std::mem::take(&mut self.report));
                }
                self.report
                    .extend(self.held_back.drain(..).skip(self.mark.len()));
            } else if self.report.len() + self.held_back.len() < REPORT_BYTES_MAX {
                self.held_back.push(*byte);
            } else {
                (self.report, complete) = (Vec::new(), Some(b"too long".to_vec()));
                self.held_back.clear();
            }
        }
        (shown, complete)
    }
}

#[cfg(test)]
mod tests {
    use super::Reports;

    #[test]
    fn a_report_is_taken_out_wherever_the_output_is_cut() {
        let output = b"a\x1b[1m\x1b\x1b]T;AB\x07job\x1b]0;title\x07\x1b]T;CD\x07\x1b]T;\x07z";
        for size in 1..=output.len() {
            let mut reports = Reports::new("T");
            let (shown, found): (Vec<_>, Vec<_>) = output
                .chunks(size)
                .map(|chunk| reports.take_from(chunk))
                .unzip();
            assert_eq!(shown.concat(), b"a\x1b[1m\x1bjob\x1b]0;title\x07z");
            assert_eq!(found.into_iter().flatten().collect::<Vec<_>>(), [b"ABCD"]);
        }
    }
}
