//! Calls the scripts that keep a program running on its host until somebody asks for the result.
//!
//! `scripts/records.sh` describes their files.

use super::{
    exec,
    scripts::call,
    syntax::{quote_argument, quote_path},
};
use crate::{DetachedId, Result, Run};

/// Maximum size of each saved output. The program continues if it prints more.
const KEPT_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// The unit of `ulimit -f`.
const BLOCK_BYTES: u64 = 512;
/// Files of other sessions are deleted after this many days.
const RETENTION_DAYS: u32 = 30;
/// A session without an end counts as active for this many minutes.
const ACTIVE_MINUTES: u32 = 24 * 60;

/// Builds the scripts that start, find and terminate one detached program.
pub(super) struct DetachedScripts<'a> {
    /// The host's name in the inventory, because two names may be one machine.
    pub host: &'a str,
    pub detached: &'a DetachedId,
    /// Marker at the start of each chunk of output.
    pub key: &'a str,
    /// Number of received bytes of both outputs.
    pub offsets: [u64; 2],
}

impl DetachedScripts<'_> {
    /// Returns the script that starts and follows the program.
    pub fn start(&self, run: &Run) -> Result<String> {
        Ok(call(
            include_str!("scripts/start-kept.sh"),
            &[
                &self.record_words()?,
                &quote_argument(self.key)?,
                &(KEPT_BYTES_MAX / BLOCK_BYTES).to_string(),
                if run.stdin.is_some() { "yes" } else { "no" },
                &exec::program_words(run)?,
            ],
        ))
    }

    /// Returns the script that searches for the program and follows it. If it does not exist, it will never
    /// start.
    pub fn find(&self) -> Result<String> {
        let [out, err] = self.offsets.map(|bytes| bytes.to_string());
        Ok(call(
            include_str!("scripts/find-kept.sh"),
            &[
                &self.record_words()?,
                &quote_argument(self.key)?,
                &out,
                &err,
            ],
        ))
    }

    /// Returns the script that ends the program. It prints `never` if it prevented the start.
    pub fn terminate(&self) -> Result<String> {
        Ok(call(
            include_str!("scripts/end-kept.sh"),
            &[&self.record_words()?],
        ))
    }

    /// The arguments `PLACE` and `NAME`.
    fn record_words(&self) -> Result<String> {
        let DetachedId {
            session,
            attempt,
            number,
            ..
        } = self.detached;
        Ok(format!(
            "{}/{} {}",
            quote_path(session)?,
            quote_path(self.host)?,
            quote_path(&format!("{attempt}-{number}"))?
        ))
    }
}

/// Prints the names of other sessions that recently started something here and have not ended, once per
/// program.
pub(super) fn other_sessions_script(session: &str) -> Result<String> {
    Ok(call(
        include_str!("scripts/other-sessions.sh"),
        &[&quote_path(session)?, &ACTIVE_MINUTES.to_string()],
    ))
}

/// Deletes the files of a session and old files. Prints programs that still run, and keeps them.
pub(super) fn cleanup_script(session: &str) -> Result<String> {
    Ok(call(
        include_str!("scripts/remove-records.sh"),
        &[&quote_path(session)?, &RETENTION_DAYS.to_string()],
    ))
}
