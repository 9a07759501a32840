//! The live output of actions for the screen. It is limited and never used as evidence; the full output of an action is
//! in its file.
//!
//! The lines are already free of secrets and control characters. Many lines share one text, so that a line needs little
//! more memory than its characters.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use crate::AttemptId;
use runbook::model::HostName;

/// The largest number of lines that are kept. Lines have at most [`LINE_CHARS_MAX`] characters, so this limits the
/// memory.
pub const LINES_MAX: usize = 100_000;

/// Longest line in characters.
pub const LINE_CHARS_MAX: usize = 2_000;

/// Lines that share a text.
const LINES_PER_BLOCK: usize = 256;

/// The source of a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    Out,
    Err,
    /// A message by Firstlight about the action.
    Note,
}

/// A new line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutputLine {
    pub attempt: AttemptId,
    pub host: HostName,
    pub stream: Stream,
    /// The text, without control characters and line end.
    pub text: String,
}

/// A line in the buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutputLineRef<'a> {
    pub attempt: AttemptId,
    pub host: &'a HostName,
    pub stream: Stream,
    /// The text, without control characters and line end.
    pub text: &'a str,
}

/// The origin of lines. Most lines share their origin with many others.
#[derive(Debug, Clone, PartialEq, Eq)]
struct LineOrigin {
    attempt: AttemptId,
    host: HostName,
    stream: Stream,
}

/// [`LINES_PER_BLOCK`] lines, or fewer in the newest block.
#[derive(Debug, Default)]
struct LineBlock {
    text: String,
    /// For each line, its end in the text and the position of its origin.
    lines: Vec<(u32, u32)>,
    origins: Vec<LineOrigin>,
}

/// The kept lines, oldest first.
#[derive(Debug, Default)]
pub struct OutputLines {
    blocks: VecDeque<LineBlock>,
    /// Dropped lines of the oldest block.
    skipped: usize,
    count: usize,
}

impl OutputLines {
    /// Number of lines.
    pub fn len(&self) -> usize {
        self.count
    }

    /// True if there is no line.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// A line by its position.
    pub fn get(&self, index: usize) -> Option<OutputLineRef<'_>> {
        let index = self.skipped + index;
        self.blocks
            .get(index / LINES_PER_BLOCK)?
            .get(index % LINES_PER_BLOCK)
    }

    /// The lines from this position on.
    pub fn iter_from(&self, index: usize) -> impl DoubleEndedIterator<Item = OutputLineRef<'_>> {
        (index..self.count).filter_map(|index| self.get(index))
    }

    /// All lines.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = OutputLineRef<'_>> {
        self.iter_from(0)
    }

    fn push(&mut self, line: &OutputLine) {
        if self
            .blocks
            .back()
            .is_none_or(|block| block.lines.len() >= LINES_PER_BLOCK)
        {
            if let Some(full) = self.blocks.back_mut() {
                full.text.shrink_to_fit();
                full.origins.shrink_to_fit();
            }
            self.blocks.push_back(LineBlock {
                lines: Vec::with_capacity(LINES_PER_BLOCK),
                ..LineBlock::default()
            });
        }
        if let Some(block) = self.blocks.back_mut() {
            block.push(line);
            self.count += 1;
        }
    }

    fn drop_oldest(&mut self) {
        self.skipped += 1;
        self.count = self.count.saturating_sub(1);
        if self.skipped >= LINES_PER_BLOCK {
            self.blocks.pop_front();
            self.skipped = 0;
        }
    }
}

impl LineBlock {
    fn get(&self, index: usize) -> Option<OutputLineRef<'_>> {
        let (end, writer) = *self.lines.get(index)?;
        let start = index
            .checked_sub(1)
            .and_then(|before| self.lines.get(before))
            .map_or(0, |(end, _)| *end);
        let writer = self.origins.get(writer as usize)?;
        let text = self.text.get(start as usize..end as usize)?;
        Some(OutputLineRef {
            attempt: writer.attempt,
            host: &writer.host,
            stream: writer.stream,
            text,
        })
    }

    fn push(&mut self, line: &OutputLine) {
        let writer = self
            .origins
            .iter()
            .position(|writer| {
                (writer.attempt, writer.stream, &writer.host)
                    == (line.attempt, line.stream, &line.host)
            })
            .unwrap_or_else(|| {
                self.origins.push(LineOrigin {
                    attempt: line.attempt,
                    host: line.host.clone(),
                    stream: line.stream,
                });
                self.origins.len() - 1
            });
        self.text.extend(line.text.chars().take(LINE_CHARS_MAX));
        self.lines.push((self.text.len() as u32, writer as u32));
    }
}

#[derive(Debug, Default)]
struct OutputBuffer {
    lines: OutputLines,
    dropped: u64,
}

/// The newest lines of all actions, shared by the engine and the screen.
#[derive(Debug, Clone, Default)]
pub struct OutputStore {
    buffer: Arc<Mutex<OutputBuffer>>,
}

impl OutputStore {
    /// Adds a line, and drops the oldest one if there are too many.
    pub fn push(&self, line: OutputLine) {
        let mut buffer = self.lock();
        if buffer.lines.len() >= LINES_MAX {
            buffer.lines.drop_oldest();
            buffer.dropped += 1;
        }
        buffer.lines.push(&line);
    }

    /// Number of lines, and how many were dropped before them.
    pub fn len(&self) -> (usize, u64) {
        let buffer = self.lock();
        (buffer.lines.len(), buffer.dropped)
    }

    /// True if there is no line.
    pub fn is_empty(&self) -> bool {
        self.lock().lines.is_empty()
    }

    /// Reads the lines. `read` must be quick, because it holds the lock.
    pub fn with_lines<R>(&self, read: impl FnOnce(&OutputLines) -> R) -> R {
        read(&self.lock().lines)
    }

    /// Reads the lines from this number on, and returns the number of the next one. Dropped lines keep their numbers.
    pub fn read_from(
        &self,
        number: u64,
        read: impl FnOnce(&mut dyn Iterator<Item = OutputLineRef<'_>>),
    ) -> u64 {
        let buffer = self.lock();
        read(
            &mut buffer
                .lines
                .iter_from(number.saturating_sub(buffer.dropped) as usize),
        );
        buffer.dropped + buffer.lines.len() as u64
    }

    fn lock(&self) -> MutexGuard<'_, OutputBuffer> {
        // The lines are complete even if a writer has panicked.
        self.buffer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
