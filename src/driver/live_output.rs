//! Selects the output of long actions for the front ends that print lines. Short actions stay silent.

use std::collections::BTreeMap;

use session::{AttemptId, OutputStore, State, Stream};
use text::{units::Stamp, words::count};

/// An action shows its output once it has run this long, in milliseconds.
const LONG_MS: u64 = 2_000;
/// The most lines of one action at a time, so that a slow terminal does not delay the session.
const LINES_MAX: usize = 50;

#[derive(Default)]
pub struct LiveOutput {
    followed: BTreeMap<AttemptId, FollowedAction>,
}

struct FollowedAction {
    /// The number of the first line of the store that was not read yet.
    next_line: u64,
    /// The notes of a change show its progress. Those of a check only repeat its evidence once it has ended.
    shows_notes: bool,
}

impl LiveOutput {
    /// Returns the lines that are new since the last call.
    pub fn take_lines(&mut self, state: &State, store: &OutputStore, now: Stamp) -> Vec<String> {
        for (id, attempt) in state
            .attempts
            .iter()
            .filter(|(_, attempt)| now.since(attempt.started_at) >= LONG_MS)
        {
            self.followed.entry(*id).or_insert(FollowedAction {
                next_line: 0,
                shows_notes: !attempt.kind.is_read_only(),
            });
        }
        let mut printed = Vec::new();
        for (id, action) in &mut self.followed {
            action.next_line = store.read_from(action.next_line, |lines| {
                let (mut own, mut notes): (Vec<_>, Vec<_>) = lines
                    .filter(|line| line.attempt == *id)
                    .partition(|line| action.shows_notes || line.stream != Stream::Note);
                own.extend(notes.pop().filter(|_| state.attempts.contains_key(id)));
                let skipped = own.len().saturating_sub(LINES_MAX);
                if skipped > 0 {
                    printed.push(format!(
                        "   {} not shown: see output/{id}.log in the session's directory",
                        count(skipped as u64, "line")
                    ));
                }
                printed.extend(
                    own.iter()
                        .skip(skipped)
                        .map(|line| format!("   {} | {}", line.host, line.text)),
                );
            });
        }
        self.followed
            .retain(|id, _| state.attempts.contains_key(id));
        printed
    }
}
