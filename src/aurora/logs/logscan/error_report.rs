//! Finds the reason in an error that spans several lines. Java's first line often names only a wrapper.

use text::{clean, mask};

const COLUMNS_MAX: usize = 300;
/// The stack traces of Guice have a few hundred lines.
const LINES_MAX: usize = 1_000;
/// Aurora's handler writes this before the exception, with the thread's name in between.
const UNCAUGHT: (&str, &str) = ("Uncaught exception from Thread[", "]:");
const CAUSED_BY: &str = "Caused by: ";
/// Guice numbers its errors.
const FIRST_OF_GUICE: &str = "1) ";
/// First lines whose reason is in the next one.
const HEADINGS: [&str; 3] = [
    FLAGS_REFUSED,
    "Error occurred during initialization of VM",
    "There is insufficient memory for the Java Runtime Environment to continue.",
];
/// The message of Aurora up to 0.18 for every bad flag.
pub(super) const FLAGS_REFUSED: &str = "Failed to apply arguments";
/// Java writes this after the line with the reason, if there is one.
const NO_VM: &str = "Error: Could not create the Java Virtual Machine.";

/// From 0.19 on, every bad flag is one error line of this class, with many different texts.
pub(super) fn is_flag_error(level: Option<char>, line: &[u8]) -> bool {
    level == Some('E') && memchr::memmem::find(line, b"CommandLine] ").is_some()
}

/// An error, while its lines are read.
#[derive(Debug, Clone, Default)]
pub(super) struct ErrorReport {
    reason: String,
    /// True if the reason goes on in the next line.
    is_incomplete: bool,
    lines: usize,
}

impl ErrorReport {
    /// Begins with the message of the first line.
    pub fn new(message: &str) -> Self {
        let (before, after) = UNCAUGHT;
        let exception = message
            .strip_prefix(before)
            .and_then(|rest| rest.split_once(after))
            .map(|(_, exception)| without_repetition(exception.trim()))
            .filter(|exception| !exception.is_empty());
        let mut report = Self::default();
        report.replace(exception.unwrap_or(message));
        report
    }

    /// Reads a following line that has no level. Returns true if it certainly belongs to this error.
    pub fn read(&mut self, line: &str) -> bool {
        let line = line.trim();
        self.lines += 1;
        if line.is_empty() || self.lines > LINES_MAX {
            return false;
        }
        if line.starts_with("at ") || line.starts_with("... ") {
            self.is_incomplete = false;
        } else if let Some(cause) = line.strip_prefix(CAUSED_BY) {
            // A class without a message says less than its wrapper.
            if cause.contains(": ") {
                self.replace(cause);
            }
        } else if let Some(first) = line.strip_prefix(FIRST_OF_GUICE) {
            self.replace(first);
        } else if self.reason.contains(line) || line == NO_VM {
            self.is_incomplete = false;
        } else if self.is_incomplete {
            self.append(line);
        } else {
            return false;
        }
        true
    }

    /// Returns the reason in one line, without secrets.
    pub fn reason(&self) -> String {
        let reason = mask::secret_values(&clean::line(&self.reason).to_string());
        text::truncate(&reason, COLUMNS_MAX, '…')
    }

    fn replace(&mut self, reason: &str) {
        reason.trim().clone_into(&mut self.reason);
        self.is_incomplete = self.reason.ends_with(':') || self.is_heading();
    }

    /// A colon may begin a list, which has one line for each entry.
    fn append(&mut self, line: &str) {
        if self.is_heading() {
            self.is_incomplete = line.ends_with(':');
            self.reason = format!("{}:", self.reason.trim_end_matches('.'));
        }
        self.reason.push(' ');
        self.reason.push_str(line.trim_start_matches("# "));
        self.is_incomplete &= self.reason.len() < COLUMNS_MAX;
    }

    fn is_heading(&self) -> bool {
        HEADINGS
            .iter()
            .any(|heading| self.reason.ends_with(heading))
    }
}

/// Aurora writes the exception into its message, and its logger adds it again.
fn without_repetition(text: &str) -> &str {
    match text.split_at_checked(text.len() / 2) {
        Some((first, second)) if second.strip_prefix(' ') == Some(first) => first,
        _ => text,
    }
}
