//! Options for the first position of a new log: a position, or replicas of the old log.
//!
//! An old replica is a directory, or a file with the output of `log inspect --json` from its own host. A
//! replica that was not read completely is refused: its end is unknown, so it could undo the new log.

use std::{fs, path::Path};

use clap::Args;
use serde::Deserialize;

use super::inspect::without_end_slashes;
use crate::cli::args::bad_input;
use hosts::Disk;
use logs::replog::{Begin, BeginError, OldEnds, Summary, inspect};

/// Largest file with the output of `log inspect`.
const PRINTED_MAX: u64 = 64 << 20;

#[derive(Debug, Args)]
pub(super) struct BeginArgs {
    /// Begin at this position, the same on every host. It must lie beyond the end of every old replica, or a host that
    /// returns later can bring the old state back.
    #[arg(long, value_name = "POSITION")]
    begin: Option<u64>,
    /// Begin beyond this old replica: its directory, or a file with the output of `log inspect --json`. Repeat the
    /// option for each replica.
    #[arg(long, value_name = "DIR|FILE")]
    beyond: Vec<String>,
}

/// The part of the output of `log inspect --json` that is needed.
#[derive(Deserialize)]
struct Printed {
    directories: Vec<Summary>,
}

impl BeginArgs {
    /// Returns the first position, if an option sets it.
    pub fn position(&self) -> anyhow::Result<Option<Begin>> {
        let begin = self.begin.map(Begin::at).transpose().map_err(too_far)?;
        if self.beyond.is_empty() {
            return Ok(begin);
        }
        let old = self.old()?;
        let Some(begin) = begin else {
            return old.begin().map(Some).map_err(too_far);
        };
        if old.is_behind(begin) {
            return Ok(Some(begin));
        }
        let safe = old.begin().map_err(too_far)?.position();
        Err(bad_input(format!(
            "--begin {}: an old replica ends at position {} and has promised {}; begin at {safe} or later",
            begin.position(),
            old.highest.unwrap_or_default(),
            old.promised
        )))
    }

    /// Returns the ends of the old replicas.
    fn old(&self) -> anyhow::Result<OldEnds> {
        let mut summaries: Vec<Summary> = Vec::new();
        for name in &self.beyond {
            let path = Path::new(name);
            if path.is_dir() {
                summaries.push(inspect(&Disk::new(Path::new(&without_end_slashes(name)))).summary);
            } else {
                summaries.extend(printed(path)?);
            }
        }
        let old = OldEnds::of(
            summaries
                .iter()
                .map(|summary| (summary.path.as_str(), Some(summary))),
        );
        if !old.unread.is_empty() {
            return Err(bad_input(format!(
                "the end of {} is unknown: it is not a log, or it is incomplete or not readable. See `firstlight log inspect`. Run as the scheduler's user or with sudo, or set the position with --begin",
                old.unread.join(", ")
            )));
        }
        if old.highest.is_none() {
            return Err(bad_input(
                "the old replicas have no positions. Set the position with --begin, well beyond the last `Coordinator attempting to write … at position` in the schedulers' logs",
            ));
        }
        Ok(old)
    }
}

fn too_far(error: BeginError) -> anyhow::Error {
    bad_input(error.to_string())
}

fn printed(path: &Path) -> anyhow::Result<Vec<Summary>> {
    let shown = path.display();
    let metadata =
        fs::metadata(path).map_err(|error| bad_input(format!("reading {shown}: {error}")))?;
    if !metadata.is_file() || metadata.len() > PRINTED_MAX {
        return Err(bad_input(format!(
            "{shown} is neither a replica's directory nor output of `log inspect --json`"
        )));
    }
    let bytes = fs::read(path).map_err(|error| bad_input(format!("reading {shown}: {error}")))?;
    let printed: Printed = serde_json::from_slice(&bytes).map_err(|error| {
        bad_input(format!(
            "{shown} is not output of `log inspect --json`: {error}"
        ))
    })?;
    Ok(printed.directories)
}
