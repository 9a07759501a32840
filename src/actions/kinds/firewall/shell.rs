//! Runs scripts on a host, each in a single round trip and with defined exit codes.
//!
//! All variable values are arguments or standard input, never part of the script.

use std::collections::BTreeMap;

use crate::{
    prelude::*,
    program::{message_lines, sh},
};
use hosts::{HostError, Run, RunResult};

/// A condition was not met; nothing was done.
pub const REFUSED: i32 = 65;
/// The change was made, but the resulting rules cannot be read.
pub const RULES_UNREADABLE: i32 = 68;
/// Printed before the current rules.
pub const RULES: &str = "--- rules";
/// Printed if there was nothing to remove.
pub const WAS_GONE: &str = "--- was gone";

/// The main part of a script that only prints the rules.
pub const INSPECT: &str = "see || exit 66\n";

/// Maximum size of the output; the rules of one port are far shorter.
const KEEP_BYTES: usize = 256 * 1024;
/// Maximum number of shown lines of an error.
const ERROR_LINES_MAX: usize = 4;

pub const COMMON: &str = include_str!("common.sh");

/// A script for a host, and the equivalent command for a person.
#[derive(Default)]
pub struct FirewallScript {
    pub argv: Vec<String>,
    pub env: BTreeMap<String, String>,
    pub stdin: Option<String>,
    pub by_hand: Vec<String>,
}

impl FirewallScript {
    /// Creates a shell script with its arguments.
    pub fn new(program: &[&str], args: &[&str]) -> Self {
        Self {
            argv: sh(&program.concat(), &[&["firstlight"], args].concat()),
            ..Self::default()
        }
    }

    /// Runs a script that only reads.
    pub async fn run_read_only(&self, context: &Context<'_>) -> Result<RunResult, HostError> {
        context.ask(&self.program(context)).await
    }

    /// Runs a script that changes something. The host completes it even if the connection is lost.
    pub async fn run_change(&self, context: &Context<'_>) -> Result<RunResult, HostError> {
        let mut run = self.program(context);
        run.detached = context.next_detached_id();
        context.exec(&run, &context.sink).await
    }

    fn program(&self, context: &Context<'_>) -> Run {
        let mut run = Run::new(self.argv.clone(), context.time_left());
        run.env.clone_from(&self.env);
        run.stdin = self.stdin.clone().map(String::into_bytes);
        run.stdout_limit = KEEP_BYTES;
        run
    }
}

/// Returns the error messages of a program, without lines that only point at a position.
pub fn error_message(ran: &RunResult) -> String {
    message_lines(ran)
        .iter()
        .map(|line| line.trim())
        .filter(|line| line.chars().any(char::is_alphanumeric) && !line.starts_with("# Warning"))
        .take(ERROR_LINES_MAX)
        .joined_or("; ", "without a message")
}
