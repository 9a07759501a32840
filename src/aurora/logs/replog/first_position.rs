//! Calculates where a new log must begin, so that no old replica can bring its state back.
//!
//! Replicas compare positions, not values: a new leader takes the highest position of the first quorum, and
//! copies the missing entries up to it. If a replica was down while the others got a new log, its old state
//! would return with the next election, unless every position of the new log is higher. An old replica's end
//! can never be lowered.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::inspect::{NOT_A_LOG, ReplicaSummary};

/// Distance between the highest known end and the new log: a leader may have written more since it was read. An
/// old replica that becomes leader fills the gap position by position.
const MARGIN: u64 = 1_000;
/// Distance if a replica could not be read. An old replica skips so many positions within seconds.
const MARGIN_UNREAD: u64 = 1_000_000;
/// Mesos up to 1.11 cannot count beyond 2147483647. This limit leaves enough positions for years.
const BEGIN_MAX: u64 = 2_000_000_000;
/// Promised proposals per position before the beginning. Every attempt to become leader uses one, even if it
/// fails, and a replica with a higher promise than the new ones would reject their leader.
const PROMISES_PER_POSITION: u64 = 1_000;

/// First position of a log that begins after older ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct FirstPosition(u64);

/// The position is outside the possible range.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "a log cannot begin at position {0}: the limit is 1 to {BEGIN_MAX}, since Mesos up to 1.11 counts no further \
     than 2147483647"
)]
pub struct FirstPositionError(u64);

impl FirstPosition {
    /// Checks that a log can begin at this position.
    pub fn new(position: u64) -> Result<Self, FirstPositionError> {
        if (1..=BEGIN_MAX).contains(&position) {
            Ok(Self(position))
        } else {
            Err(FirstPositionError(position))
        }
    }

    pub fn position(self) -> u64 {
        self.0
    }

    /// Returns the promise of new replicas: higher than any old one. It depends only on the position, so it is
    /// the same on every host.
    pub fn promised(self) -> u64 {
        self.0.saturating_mul(PROMISES_PER_POSITION)
    }
}

/// Ends of the older replicas, as far as they are known.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OldEnds {
    /// Highest position that was found; `None` if there is none.
    pub highest: Option<u64>,
    /// The highest proposal that was promised.
    pub promised: u64,
    /// Replicas that could not be read completely: their end is unknown.
    pub unread: Vec<String>,
}

impl OldEnds {
    /// Collects the ends of these replicas, by name. `None` stands for a replica that could not be read.
    pub fn from_replicas<'a>(
        replicas: impl IntoIterator<Item = (&'a str, Option<&'a ReplicaSummary>)>,
    ) -> Self {
        let mut ends = Self::default();
        for (name, summary) in replicas {
            let Some(summary) = summary.filter(|summary| has_reliable_end(summary)) else {
                ends.unread.push(name.to_owned());
                continue;
            };
            let (view, salvage) = (&summary.mesos_view, &summary.salvage);
            ends.highest = ends.highest.max(last_position(summary));
            ends.promised = ends
                .promised
                .max(view.promised.unwrap_or(0))
                .max(salvage.promised.unwrap_or(0));
        }
        ends
    }

    /// Returns whether a log that begins at `begin` is ahead of all replicas that were read.
    pub fn is_behind(&self, begin: FirstPosition) -> bool {
        self.highest.is_none_or(|end| end < begin.position()) && self.promised < begin.promised()
    }

    /// Returns where a new log must begin to be ahead of all replicas.
    pub fn safe_first_position(&self) -> Result<FirstPosition, FirstPositionError> {
        FirstPosition::new(self.safe_position())
    }

    /// Returns the first safe position as a number, even if it is outside the possible range.
    pub fn safe_position(&self) -> u64 {
        let after = self.highest.unwrap_or(0).saturating_add(1);
        let margin = if self.unread.is_empty() {
            MARGIN
        } else {
            MARGIN_UNREAD
        };
        // A damaged number must not move the new log too far.
        let above_promises =
            (self.promised / PROMISES_PER_POSITION + 1).min(after.saturating_add(MARGIN_UNREAD));
        after.saturating_add(margin).max(above_promises)
    }
}

/// Returns the last position in a directory.
fn last_position(summary: &ReplicaSummary) -> Option<u64> {
    // Without an action, the end is 0 and means nothing.
    summary
        .mesos_view
        .end
        .filter(|_| summary.mesos_view.actions > 0)
        .max(summary.salvage.end)
}

/// Findings that make the end uncertain: wrong or impossible positions, and files that are lost, ignored or not
/// part of a log.
const UNRELIABLE_END_CODES: [&str; 7] = [
    "key-mismatch",
    "key-overflow",
    "wal-missing",
    "wal-misnamed",
    "table-missing",
    "file-packed",
    NOT_A_LOG,
];

/// Returns whether the end of this replica is reliable.
fn has_reliable_end(summary: &ReplicaSummary) -> bool {
    let has_anomaly = UNRELIABLE_END_CODES
        .iter()
        .any(|code| summary.has_finding(code));
    summary.mesos_view.certain
        && !has_anomaly
        && last_position(summary).is_none_or(|end| end <= BEGIN_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_log_is_ahead_of_every_old_one() {
        let old = |highest, promised, unread: &[&str]| OldEnds {
            highest,
            promised,
            unread: unread.iter().map(|name| (*name).to_owned()).collect(),
        };
        for (old, begin) in [
            (old(None, 0, &[]), 1_001),
            (old(Some(200), 3, &[]), 1_201),
            (old(Some(200), 3, &["h3"]), 1_000_201),
            // Failed elections increment the promise and write nothing.
            (old(Some(200), 7_000_000, &[]), 7_001),
        ] {
            let begun = old.safe_first_position().unwrap();
            assert_eq!(begun.position(), begin, "{old:?}");
            assert!(old.is_behind(begun), "{old:?}");
        }
        assert_eq!(old(Some(200), u64::MAX, &[]).safe_position(), 1_000_201);
        assert!(old(Some(BEGIN_MAX), 0, &[]).safe_first_position().is_err());
        assert!(FirstPosition::new(0).is_err() && FirstPosition::new(BEGIN_MAX).is_ok());
    }
}
