//! Follows the states of a scheduler. Each step begins in the state in which the one before it ended. If a process
//! continues after another one began, it belongs to another host: the lines of several hosts are mixed.

/// A step from one state to the next, in the words of the scheduler.
const TRANSITION: &str = "SchedulerLifecycle state machine transition ";
/// The first and the last state of each process.
const FIRST_STATE: &str = "IDLE";
const LAST_STATE: &str = "DEAD";
/// Lines so close together may have changed places, in milliseconds.
const REORDER_MS_MAX: i64 = 2_000;
/// A clock may go back by an hour. If times go back further, another log follows in the same file. In milliseconds.
const CLOCK_JUMP_MS_MAX: i64 = 2 * 3_600_000;
/// The largest number of processes without a logged end to remember, such as killed ones.
const PROCESSES_MAX: usize = 8;

/// The running processes, newest last: the state after the last step of each, and its time.
#[derive(Default)]
pub(super) struct LifecycleTracker(Vec<(String, Option<i64>)>);

impl LifecycleTracker {
    /// Reads a message. Returns false if it is a step of a process after which another one had already begun.
    /// `newest_ms` is the latest time so far.
    pub fn is_one_process(
        &mut self,
        message: &str,
        time_ms: Option<i64>,
        newest_ms: Option<i64>,
    ) -> bool {
        let Some((from, to)) = message
            .strip_prefix(TRANSITION)
            .and_then(|step| step.split_once(" -> "))
        else {
            return true;
        };
        let current = (to.trim_end().to_owned(), time_ms);
        if from == FIRST_STATE {
            self.0.retain(|(state, _)| state != LAST_STATE);
            // The oldest are forgotten first.
            self.0.drain(..self.0.len().saturating_sub(PROCESSES_MAX));
            self.0.push(current);
            return !is_later(newest_ms, time_ms, CLOCK_JUMP_MS_MAX);
        }
        let Some((newest, before)) = self.0.split_last() else {
            self.0.push(current);
            return true;
        };
        // If no process was in that state, lines are missing, which proves nothing.
        let is_other_process = newest.0 != from
            && is_later(time_ms, newest.1, REORDER_MS_MAX)
            && before.iter().any(|(state, _)| state == from);
        self.0.pop();
        self.0.push(current);
        !is_other_process
    }
}

/// Returns whether a time is later than another by more than this, if both are known.
fn is_later(time_ms: Option<i64>, other_ms: Option<i64>, by_ms: i64) -> bool {
    time_ms
        .zip(other_ms)
        .is_some_and(|(time_ms, other_ms)| time_ms > other_ms.saturating_add(by_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn whole(steps: &[(i64, &str)]) -> bool {
        let (mut life, mut newest) = (LifecycleTracker::default(), 0);
        steps.iter().all(|(minute, step)| {
            let at = minute * 60_000;
            newest = newest.max(at);
            life.is_one_process(&format!("{TRANSITION}{step} "), Some(at), Some(newest))
        })
    }

    #[test]
    fn lifecycle_transitions_reveal_mixed_processes() {
        let start = [
            (0, "IDLE -> PREPARING_STORAGE"),
            (0, "PREPARING_STORAGE -> STORAGE_PREPARED"),
        ];
        let then = |more: &[(i64, &'static str)]| whole(&[&start, more].concat());
        let leads = (1, "STORAGE_PREPARED -> ACTIVE");
        assert!(then(&[
            leads,
            (9, "ACTIVE -> DEAD"),
            (9, "DEAD -> DEAD"),
            (10, "IDLE -> PREPARING_STORAGE")
        ]));
        // The process was killed.
        assert!(then(&[leads, (9, "IDLE -> PREPARING_STORAGE")]));
        // A second process starts while the first one leads.
        assert!(!then(&[
            leads,
            (9, "IDLE -> PREPARING_STORAGE"),
            (11, "ACTIVE -> DEAD")
        ]));
        // The log of another host follows.
        assert!(!then(&[
            (600, "STORAGE_PREPARED -> ACTIVE"),
            (9, "IDLE -> PREPARING_STORAGE")
        ]));
        // Only some lines are left.
        assert!(then(&[
            (9, "ACTIVE -> DEAD"),
            (10, "IDLE -> PREPARING_STORAGE"),
            (20, "ACTIVE -> DEAD")
        ]));
        // The log begins in the middle, and two lines are swapped.
        assert!(whole(&[
            (0, "ACTIVE -> DEAD"),
            (1, "PREPARING_STORAGE -> STORAGE_PREPARED"),
            (1, "IDLE -> PREPARING_STORAGE")
        ]));
    }
}
