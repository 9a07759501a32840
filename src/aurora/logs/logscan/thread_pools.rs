//! Notices mixed logs by the threads of the replicated log. Each process has a pool of threads with neighbouring
//! numbers. If two pools write in turns, the lines of several hosts are mixed.

/// The files of Mesos whose lines those threads write.
const SOURCE_FILES: [&[u8]; 5] = [
    b"replica.cpp:",
    b"network.hpp:",
    b"group.cpp:",
    b"coordinator.cpp:",
    b"recover.cpp:",
];
/// The end of glog's date and time, without and with a year.
const AFTER_TIME: [usize; 2] = [21, 25];
/// Threads whose numbers are closer than this may belong together.
const POOL_SPREAD: u32 = 256;
/// A process that was silent for longer has ended, in milliseconds, and its numbers are used again some day.
const SILENT_MS: i64 = 10_000;
/// This many changes between pools prove it. A process that ends may still write a line after the next one has started.
const SWITCHES_MIN: u32 = 2;

/// The pools that wrote, with the latest one at the end: the first thread of each, and the time of its last line.
#[derive(Default)]
pub(super) struct ThreadPools {
    pools: Vec<(u32, i64)>,
    switches: u32,
}

impl ThreadPools {
    /// Reads a line. Returns false as soon as two pools have written in turns.
    pub fn is_one_process(&mut self, line: &[u8], now: i64) -> bool {
        if let Some((thread, origin)) = parse_thread_id(line) {
            // Nearly every line comes from the process that wrote the last one.
            if let Some((_, at)) = self
                .pools
                .last_mut()
                .filter(|(last, _)| last.abs_diff(thread) < POOL_SPREAD)
            {
                *at = now;
            } else if SOURCE_FILES.iter().any(|file| origin.starts_with(file)) {
                self.note_pool(thread, now);
            }
        }
        self.switches < SWITCHES_MIN
    }

    fn note_pool(&mut self, thread: u32, now: i64) {
        self.pools
            .retain(|(_, last)| (now - last).abs() <= SILENT_MS);
        let same_pool = self
            .pools
            .iter()
            .position(|(first, _)| first.abs_diff(thread) < POOL_SPREAD);
        if let Some(at) = same_pool {
            self.switches += u32::from(at + 1 < self.pools.len());
            self.pools.remove(at);
        }
        self.pools.push((thread, now));
    }
}

/// Returns the number of the thread that wrote a line of glog, and the text after it.
#[inline]
fn parse_thread_id(line: &[u8]) -> Option<(u32, &[u8])> {
    let rest = AFTER_TIME
        .iter()
        .find_map(|at| line.get(*at..)?.strip_prefix(b" "))?
        .trim_ascii_start();
    let digits = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let (number, origin) = rest
        .split_at_checked(digits)
        .filter(|_| (1..=9).contains(&digits))?;
    let number = number
        .iter()
        .fold(0, |number, digit| number * 10 + u32::from(digit - b'0'));
    Some((number, origin.trim_ascii_start()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn whole(threads: &[(i64, u32)]) -> bool {
        let mut pools = ThreadPools::default();
        let line = |thread| {
            format!(
                "I1220 14:02:28.762784  {thread} network.hpp:437] ZooKeeper group memberships changed"
            )
        };
        threads.iter().fold(true, |_, (second, thread)| {
            pools.is_one_process(line(*thread).as_bytes(), second * 1_000)
        })
    }

    #[test]
    fn alternating_thread_pools_reveal_several_processes() {
        assert!(whole(&[(0, 8_619), (1, 8_626), (2, 8_620), (3, 8_619)]));
        // A restart, and a number that is used again after days.
        assert!(whole(&[
            (0, 8_619),
            (1, 8_626),
            (5, 9_300),
            (6, 9_301),
            (7, 8_620),
            (90_000, 8_619)
        ]));
        assert!(!whole(&[(0, 8_619), (1, 8_202), (2, 8_620), (3, 8_205)]));
    }
}
