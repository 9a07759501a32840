//! Options for the first position of a new log: a position, or replicas of the old log.
//!
//! An old replica is a directory, or a file with the output of `log inspect --json` from its own host. A
//! replica that was not read completely is refused: its end is unknown, so it could undo the new log.

use std::{fs, path::Path};

use clap::Args;
use serde::Deserialize;

use super::inspect::trim_end_slashes;
use driver::exit::bad_input;
use hosts::LocalDirectory;
use logs::replog::{FirstPosition, FirstPositionError, OldEnds, ReplicaSummary, inspect};

/// Largest file with the output of `log inspect`.
const INSPECT_JSON_BYTES_MAX: u64 = 64 << 20;

#[derive(Debug, Args)]
pub(crate) struct FirstPositionArgs {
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
struct InspectJson {
    directories: Vec<ReplicaSummary>,
}

impl FirstPositionArgs {
    /// Returns the first position, if an option sets it.
    pub fn position(&self) -> anyhow::Result<Option<FirstPosition>> {
        let begin = self
            .begin
            .map(FirstPosition::new)
            .transpose()
            .map_err(out_of_range)?;
        if self.beyond.is_empty() {
            return Ok(begin);
        }
        let old = self.old_ends()?;
        let Some(begin) = begin else {
            return old.safe_first_position().map(Some).map_err(out_of_range);
        };
        if old.is_behind(begin) {
            return Ok(Some(begin));
        }
        let safe = old.safe_first_position().map_err(out_of_range)?.position();
        Err(bad_input(format!(
            "--begin {}: an old replica ends at position {} and has promised {}; begin at {safe} or later",
            begin.position(),
            old.highest.unwrap_or_default(),
            old.promised
        )))
    }

    /// Returns the ends of the old replicas.
    fn old_ends(&self) -> anyhow::Result<OldEnds> {
        let mut summaries: Vec<ReplicaSummary> = Vec::new();
        for name in &self.beyond {
            let path = Path::new(name);
            if path.is_dir() {
                summaries.push(
                    inspect(&LocalDirectory::new(Path::new(&trim_end_slashes(name)))).summary,
                );
            } else {
                summaries.extend(read_inspect_json(path)?);
            }
        }
        let old = OldEnds::from_replicas(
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

fn out_of_range(error: FirstPositionError) -> anyhow::Error {
    bad_input(error.to_string())
}

fn read_inspect_json(path: &Path) -> anyhow::Result<Vec<ReplicaSummary>> {
    let shown = path.display();
    let metadata =
        fs::metadata(path).map_err(|error| bad_input(format!("reading {shown}: {error}")))?;
    if !metadata.is_file() || metadata.len() > INSPECT_JSON_BYTES_MAX {
        return Err(bad_input(format!(
            "{shown} is neither a replica's directory nor output of `log inspect --json`"
        )));
    }
    let bytes = fs::read(path).map_err(|error| bad_input(format!("reading {shown}: {error}")))?;
    let printed: InspectJson = serde_json::from_slice(&bytes).map_err(|error| {
        bad_input(format!(
            "{shown} is not output of `log inspect --json`: {error}"
        ))
    })?;
    Ok(printed.directories)
}
