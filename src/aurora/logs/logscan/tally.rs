//! Counts the lines of one kind, and keeps samples of them.

use std::{
    borrow::Cow,
    collections::{BTreeMap, VecDeque},
};

use super::{
    patterns::PatternTable,
    summary::{KindCount, SampleLine},
};

/// The longest sample, in bytes.
const SAMPLE_BYTES_MAX: usize = 400;
/// The number of samples for each kind: the first ones and the last ones.
const SAMPLES_FIRST: usize = 3;
const SAMPLES_LAST: usize = 5;
/// The number of minutes for each kind: a week.
const MINUTES_MAX: usize = 7 * 24 * 60;
/// The largest number of hosts in one log.
const HOSTS_MAX: usize = 1000;
const MINUTE_MS: i64 = 60_000;

/// The counts of one kind while reading.
#[derive(Default)]
pub(super) struct KindTally {
    /// The index of the kind's first pattern.
    pattern: usize,
    count: u64,
    statuses: BTreeMap<&'static str, u64>,
    hosts: BTreeMap<String, u64>,
    minutes: BTreeMap<i64, u64>,
    minutes_dropped: u64,
    /// The minute that is being counted.
    minute: Option<(i64, u64)>,
    first_ms: Option<i64>,
    last_ms: Option<i64>,
    first: Vec<RawSample>,
    last: VecDeque<RawSample>,
}

/// A sample before it is made readable. Later samples replace most of them.
#[derive(Default)]
pub(super) struct RawSample {
    file: usize,
    line: u64,
    time_ms: Option<i64>,
    bytes: Vec<u8>,
}

impl RawSample {
    pub fn set(&mut self, place: (usize, u64), time_ms: Option<i64>, bytes: &[u8]) {
        (self.file, self.line) = place;
        self.time_ms = time_ms;
        self.bytes.clear();
        self.bytes
            .extend_from_slice(bytes.get(..SAMPLE_BYTES_MAX).unwrap_or(bytes));
    }

    /// Returns the sample in readable form.
    pub fn to_sample(&self, files: &[String]) -> SampleLine {
        let text = lossy_text(&self.bytes);
        let is_plain = text.bytes().all(|byte| matches!(byte, b' '..=b'~'));
        SampleLine {
            file: files.get(self.file).cloned().unwrap_or_default(),
            line: self.line,
            time_ms: self.time_ms,
            text: if is_plain {
                text.into_owned()
            } else {
                text.replace(char::is_control, " ")
            },
        }
    }
}

impl KindTally {
    pub fn new(pattern: usize) -> Self {
        Self {
            pattern,
            ..Self::default()
        }
    }

    /// Returns the kind and its counts; `None` if it has no lines.
    pub fn finish(mut self, table: &PatternTable, files: &[String]) -> Option<(String, KindCount)> {
        let pattern = table
            .patterns()
            .get(self.pattern)
            .filter(|_| self.count > 0)?;
        self.close_minute();
        let samples = self.first.iter().chain(&self.last);
        let count = KindCount {
            count: self.count,
            health: pattern.health,
            own: table.is_note(&pattern.kind),
            meaning: pattern.meaning.clone(),
            releases: pattern.releases.clone(),
            statuses: self
                .statuses
                .into_iter()
                .map(|(status, count)| (status.to_owned(), count))
                .collect(),
            hosts: self.hosts,
            minutes: Vec::from_iter(self.minutes),
            minutes_dropped: self.minutes_dropped,
            first_ms: self.first_ms,
            last_ms: self.last_ms,
            samples: samples.map(|sample| sample.to_sample(files)).collect(),
        };
        Some((pattern.kind.clone(), count))
    }

    pub fn add(
        &mut self,
        time_ms: Option<i64>,
        status: Option<&'static str>,
        place: (usize, u64),
        line: &[u8],
    ) {
        self.count += 1;
        if self.count == 1 {
            self.first_ms = time_ms;
        }
        self.last_ms = time_ms;
        if let Some(status) = status {
            *self.statuses.entry(status).or_default() += 1;
        }
        if let Some(ms) = time_ms {
            let start = ms - ms.rem_euclid(MINUTE_MS);
            match &mut self.minute {
                Some((minute, count)) if *minute == start => *count += 1,
                _ => {
                    self.close_minute();
                    self.minute = Some((start, 1));
                }
            }
        }
        let mut sample = if self.last.len() < SAMPLES_LAST {
            RawSample::default()
        } else {
            self.last.pop_front().unwrap_or_default()
        };
        sample.set(place, time_ms, line);
        if self.first.len() < SAMPLES_FIRST {
            self.first.push(sample);
        } else {
            self.last.push_back(sample);
        }
    }

    fn close_minute(&mut self) {
        let Some((minute, count)) = self.minute.take() else {
            return;
        };
        *self.minutes.entry(minute).or_default() += count;
        if self.minutes.len() > MINUTES_MAX {
            self.minutes.pop_first();
            self.minutes_dropped += 1;
        }
    }

    pub fn add_host(&mut self, host: &str) {
        if let Some(count) = self.hosts.get_mut(host) {
            *count += 1;
        } else if self.hosts.len() < HOSTS_MAX {
            self.hosts.insert(host.to_owned(), 1);
        }
    }
}

/// Converts bytes to text. Nearly all are valid UTF-8, and checking that first is much faster.
pub(super) fn lossy_text(bytes: &[u8]) -> Cow<'_, str> {
    std::str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed)
}
