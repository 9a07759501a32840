//! Reads the clocks.

use rustix::time::{ClockId, clock_gettime};
use text::units::Stamp;

/// Reads both clocks.
pub type ClockFn = fn() -> Stamp;

/// Reads the clocks of this machine.
#[must_use]
pub fn system_clock() -> Stamp {
    let [utc_ms, mono_ms] = [ClockId::Realtime, ClockId::Monotonic].map(|clock| {
        let now = clock_gettime(clock);
        let millis = now.tv_sec.saturating_mul(1000);
        millis.saturating_add(now.tv_nsec / 1_000_000)
    });
    Stamp {
        utc_ms,
        mono_ms: u64::try_from(mono_ms).unwrap_or(0),
    }
}

/// A larger difference between wall clock and monotonic clock is a jump, in milliseconds. Time synchronization makes
/// smaller ones; a suspended laptop makes larger ones.
const JUMP_MS: i64 = 5_000;

/// How far the wall clock has jumped between two stamps since the same boot, if it has.
pub(super) fn clock_jump(before: Stamp, after: Stamp) -> Option<i64> {
    let wall = after.utc_ms.saturating_sub(before.utc_ms);
    let mono = i64::try_from(after.mono_ms.saturating_sub(before.mono_ms)).unwrap_or(i64::MAX);
    let difference = wall.saturating_sub(mono);
    (difference.abs() >= JUMP_MS).then_some(difference)
}
