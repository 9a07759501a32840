//! Reads a snapshot, one element after another, without storing any of them.
#![expect(
    clippy::redundant_closure_for_method_calls,
    reason = "a method's path is not general over both lifetimes"
)]

use super::elements::{self, Decode};
use super::stores::{StoreName, UnknownStores};
use super::task;
use super::unusual_fields::{FieldCounts, UnusualFields};
use super::utf8_check::Utf8Check;
use super::window::StreamWindow;
use crate::brief::TaskBrief;
use crate::cursor::{CursorError, CursorResult, ThriftCursor};
use crate::tbinary::{TBinaryError, ThriftReader};
use crate::types::{
    HostAttributes, HostMaintenanceRequest, QuotaConfiguration, SchedulerMetadata, StoredCronJob,
    StoredJobUpdateDetails,
};
use crate::value::{Struct, TType};
use std::{collections::BTreeSet, io::Read};
use thiserror::Error;

/// The largest number of values in one element that is not a task. An update of a job with 100,000 instances has about
/// a million.
const ELEMENT_VALUES_MAX: u64 = 2_000_000;
/// The largest number of strange top-level fields to remember. A damaged file may have many more.
const STRANGE_FIELDS_MAX: usize = 64;

/// Receives the elements that [`walk_from`] finds, in the order of the file. Only tasks are shortened.
pub trait SnapshotSink {
    fn task(&mut self, _task: &TaskBrief<'_>) {}
    fn cron_job(&mut self, _job: StoredCronJob) {}
    fn quota(&mut self, _quota: QuotaConfiguration) {}
    fn host(&mut self, _host: HostAttributes) {}
    fn job_update(&mut self, _update: StoredJobUpdateDetails) {}
    fn lock(&mut self, _lock: Struct) {}
    fn maintenance_request(&mut self, _request: HostMaintenanceRequest) {}
}

/// The reason why reading ended early.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum WalkError {
    /// The bytes are not a snapshot, or not a complete one.
    #[error(transparent)]
    Bytes(#[from] TBinaryError),
    /// The stream failed. The bytes after that are unknown.
    #[error("reading failed after {at} bytes: {message}")]
    Read {
        /// The number of bytes read before.
        at: u64,
        /// The cause.
        message: String,
    },
    /// An element needs more memory than the limit.
    #[error("the element at byte {at} is larger than {limit} bytes, the limit")]
    ElementTooLarge {
        /// Offset of the element.
        at: u64,
        limit: u64,
    },
    /// An element has more values than the limit.
    #[error("the element at byte {at} has more than {limit} values, the limit")]
    TooManyValues {
        /// Offset of the element.
        at: u64,
        limit: u64,
    },
    /// The stream is longer than the limit.
    #[error("longer than {limit} bytes, the limit")]
    TooLong { limit: u64 },
}

/// Facts about a backup, without its elements.
#[derive(Clone, Debug, Default, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct SnapshotInfo {
    /// The size of the whole stream in bytes, as far as it could be read.
    pub size: u64,
    /// The stream may be longer than `size`, because its end was not needed.
    pub is_partial: bool,
    /// The first byte ends the struct.
    pub starts_with_end: bool,
    /// Field 1, if it was found.
    pub timestamp_ms: Option<i64>,
    /// Field 6, if it was found.
    pub metadata: Option<SchedulerMetadata>,
    /// Statements of field 11.
    pub db_statements: u64,
    /// The stores that have a field, also an empty one.
    pub in_thrift: BTreeSet<StoreName>,
    /// Field 12.
    pub experimental_task_store: bool,
    /// The first 64 top-level fields that no release has, or that have another type than declared. Each is listed
    /// once.
    pub strange_fields: Vec<i16>,
    /// Fields within the elements that no release up to 0.27 has.
    pub unknown_fields: FieldCounts,
    /// Fields within the elements that are of another type than declared.
    pub mistyped_fields: FieldCounts,
    /// Strings that are not UTF-8. No release writes one.
    pub invalid_texts: u64,
    /// True if the stream is compressed. Sizes and offsets are those of the uncompressed data.
    pub is_compressed: bool,
    /// Offset after the last byte that could be decoded.
    pub end: u64,
    /// Bytes after the closing byte.
    pub trailing_bytes: u64,
    /// The reason why reading ended early.
    pub error: Option<WalkError>,
}

impl SnapshotInfo {
    /// Returns the framework id, unless it is empty.
    pub(crate) fn framework_id(&self) -> Option<String> {
        self.metadata
            .as_ref()?
            .framework_id
            .clone()
            .filter(|id| !id.is_empty())
    }

    pub(crate) fn build_version(&self) -> Option<String> {
        self.metadata.as_ref()?.build_version().map(str::to_owned)
    }

    /// Returns whether the commit of a staged backup wrote it.
    pub(crate) fn is_restored(&self) -> bool {
        self.metadata
            .as_ref()
            .is_some_and(SchedulerMetadata::is_restored)
    }

    pub fn unknown_stores(&self) -> UnknownStores {
        if self.db_statements == 0 {
            return UnknownStores::default();
        }
        UnknownStores::beside_sql(|store| match store {
            StoreName::Tasks => !self.experimental_task_store,
            _ => self.in_thrift.contains(&store),
        })
    }

    /// Returns whether a scheduler loads tasks and cron jobs from the SQL statements.
    pub(crate) fn has_tasks_in_sql(&self) -> bool {
        self.db_statements > 0 && self.experimental_task_store
    }
}

/// Reads a snapshot to its end or to the first byte that cannot be decoded, and then the rest of the stream.
pub fn walk_from(mut reader: impl Read, sink: &mut dyn SnapshotSink) -> SnapshotInfo {
    let mut walker = SnapshotWalker::new(&mut reader, sink);
    let error = walker.read_fields().err();
    walker.finish(error)
}

/// As [`walk_from`], but leaves the rest of the stream unread.
pub(super) fn walk_until_fault(mut reader: impl Read, sink: &mut dyn SnapshotSink) -> SnapshotInfo {
    let mut walker = SnapshotWalker::new(&mut reader, sink);
    let error = walker.read_fields().err();
    let is_partial = walker.window.give_up_rest();
    SnapshotInfo {
        is_partial,
        ..walker.finish(error)
    }
}

pub(super) struct SnapshotWalker<'s> {
    window: StreamWindow<'s>,
    sink: &'s mut dyn SnapshotSink,
    info: SnapshotInfo,
    unusual: UnusualFields,
    /// Unusual fields of the current element. They are separate, because the element may be read again.
    element_unusual: UnusualFields,
}

impl<'s> SnapshotWalker<'s> {
    pub(super) fn new(reader: &'s mut dyn Read, sink: &'s mut dyn SnapshotSink) -> Self {
        Self {
            window: StreamWindow::new(reader),
            sink,
            info: SnapshotInfo::default(),
            unusual: UnusualFields::default(),
            element_unusual: UnusualFields::default(),
        }
    }

    /// Reads the rest of the stream and returns the facts.
    pub(super) fn finish(self, error: Option<WalkError>) -> SnapshotInfo {
        let SnapshotWalker {
            mut window,
            mut info,
            unusual,
            ..
        } = self;
        info.end = match &error {
            Some(WalkError::Bytes(error)) => error.offset() as u64,
            _ => window.offset(),
        };
        let drained = match &error {
            // The stream has already failed.
            Some(WalkError::Read { at, .. }) => Ok(*at),
            Some(WalkError::TooLong { limit }) => Ok(*limit),
            _ => window.drain(),
        };
        (info.size, info.error) = match (drained, error) {
            (Ok(size), error) => (size, error),
            // Known damage takes precedence over a later read error.
            (Err(read_error), error) => (window.offset(), error.or(Some(read_error))),
        };
        info.is_compressed = window.is_compressed();
        if info.error.is_none() {
            info.trailing_bytes = info.size - info.end;
        }
        info.unknown_fields = unusual.unknown.into();
        info.mistyped_fields = unusual.mistyped.into();
        info
    }

    /// The fields of a snapshot, up to its closing byte.
    pub(super) fn read_fields(&mut self) -> Result<(), WalkError> {
        self.info.starts_with_end = self.window.require(1)?.first() == Some(&0);
        while let Some((id, ttype)) = self.field()? {
            match (id, ttype) {
                (1, TType::I64) => {
                    self.info.timestamp_ms = Some(i64::from_be_bytes(self.window.read_array()?));
                }
                (3, TType::Set) => self.decode_each(id, elements::host)?,
                (4, TType::Set) => self.read_tasks()?,
                (5, TType::Set) => self.decode_each(id, elements::cron_job)?,
                (6, TType::Struct) => self.read_metadata()?,
                (8, TType::Set) => self.decode_each(id, elements::quota)?,
                (9, TType::Set) => self.decode_each(id, |lock, _, sink| sink.lock(lock))?,
                (10, TType::Set) => self.decode_each(id, elements::job_update)?,
                (11, TType::List) => {
                    self.info.db_statements += self.skip_list(id, TType::String)?;
                }
                (12, TType::Bool) => {
                    self.info.experimental_task_store = self.window.read_array::<1>()? != [0];
                }
                (13, TType::Set) => self.decode_each(id, elements::maintenance_request)?,
                _ => {
                    self.add_strange_field(id);
                    self.skip(ttype)?;
                }
            }
        }
        Ok(())
    }

    pub(super) fn field(&mut self) -> Result<Option<(i16, TType)>, WalkError> {
        if self.window.require(1)?.first() == Some(&0) {
            self.window.consume(1);
            return Ok(None);
        }
        self.with_cursor(|cursor| cursor.field())
    }

    /// Calls `read` for an element in the window. If bytes are missing, it calls `read` again from the start of the
    /// element, with a larger window.
    fn with_cursor<T>(
        &mut self,
        mut read: impl FnMut(&mut ThriftCursor<'_>) -> CursorResult<T>,
    ) -> Result<T, WalkError> {
        self.read_element(|cursor, _, _| read(cursor))
    }

    /// Reads the head of a set or list, and returns the number of its elements. If they have another type than
    /// `expected`, it skips them and returns 0.
    pub(super) fn read_item_count(&mut self, id: i16, expected: TType) -> Result<usize, WalkError> {
        let (elem, count) = self.with_cursor(|cursor| cursor.seq_head())?;
        if count == 0 || elem == expected {
            return Ok(count);
        }
        self.add_strange_field(id);
        self.skip_items(elem, count)?;
        Ok(0)
    }

    /// Skips a list, and returns how many elements of this type it has.
    pub(super) fn skip_list(&mut self, id: i16, elem: TType) -> Result<u64, WalkError> {
        let count = self.read_item_count(id, elem)?;
        self.skip_items(elem, count)?;
        Ok(count as u64)
    }

    fn read_tasks(&mut self) -> Result<(), WalkError> {
        for _ in 0..self.read_item_count(4, TType::Struct)? {
            self.read_element(|cursor, unusual, sink| {
                sink.task(&task::read_task(cursor, unusual)?);
                Ok(())
            })?;
        }
        Ok(())
    }

    fn read_metadata(&mut self) -> Result<(), WalkError> {
        let metadata = SchedulerMetadata::from_struct(self.decode_struct(1)?);
        self.unusual
            .check("schedulerMetadata", &metadata.other, SchedulerMetadata::IDS);
        self.info.metadata = Some(metadata);
        Ok(())
    }

    /// Calls `read` once the whole element is in the window.
    pub(super) fn read_element<T>(
        &mut self,
        mut read: impl FnMut(
            &mut ThriftCursor<'_>,
            &mut UnusualFields,
            &mut dyn SnapshotSink,
        ) -> CursorResult<T>,
    ) -> Result<T, WalkError> {
        loop {
            let mut cursor = ThriftCursor::new(self.window.bytes(), self.window.offset());
            match read(&mut cursor, &mut self.element_unusual, self.sink) {
                Ok(element) => {
                    self.info.invalid_texts += cursor.invalid_texts();
                    let used = cursor.consumed();
                    self.window.consume(used);
                    self.unusual.merge(&mut self.element_unusual);
                    return Ok(element);
                }
                Err(CursorError::Invalid(error)) => return Err(error.into()),
                Err(CursorError::NeedsMore { at, needed }) => {
                    self.element_unusual = UnusualFields::default();
                    if !self.window.read_more()? {
                        return Err(TBinaryError::Truncated { at, needed }.into());
                    }
                }
            }
        }
    }

    fn decode_each(&mut self, id: i16, decode: Decode) -> Result<(), WalkError> {
        self.info.in_thrift.extend(StoreName::of_field(id));
        for _ in 0..self.read_item_count(id, TType::Struct)? {
            decode(self.decode_struct(2)?, &mut self.unusual, self.sink);
        }
        Ok(())
    }

    /// Decodes a whole struct, `depth` levels below the snapshot.
    fn decode_struct(&mut self, depth: usize) -> Result<Struct, WalkError> {
        let at = self.window.offset();
        let fields = self.with_cursor(|cursor| {
            let bytes = cursor.struct_bytes(depth)?;
            Ok(ThriftReader::with_limit(bytes, ELEMENT_VALUES_MAX).read_struct())
        })?;
        fields.map_err(|error| match error {
            TBinaryError::TooMany { limit, .. } => WalkError::TooManyValues { at, limit },
            other => other.into(),
        })
    }

    fn add_strange_field(&mut self, id: i16) {
        let fields = &mut self.info.strange_fields;
        if fields.len() < STRANGE_FIELDS_MAX && !fields.contains(&id) {
            fields.push(id);
        }
    }

    /// Skips a field of the snapshot. Only one element of a container has to be in the window at a time, and no part
    /// of a text.
    pub(super) fn skip(&mut self, ttype: TType) -> Result<(), WalkError> {
        match ttype {
            TType::String => self.skip_text(),
            TType::Set | TType::List => {
                let (elem, count) = self.with_cursor(|cursor| cursor.seq_head())?;
                self.skip_items(elem, count)
            }
            TType::Map => {
                let (key, value, count) = self.with_cursor(|cursor| cursor.map_head())?;
                for _ in 0..count {
                    self.with_cursor(|cursor| cursor.skip(key, 1))?;
                    self.with_cursor(|cursor| cursor.skip(value, 1))?;
                }
                Ok(())
            }
            other => self.with_cursor(|cursor| cursor.skip(other, 0)),
        }
    }

    fn skip_items(&mut self, elem: TType, count: usize) -> Result<(), WalkError> {
        for _ in 0..count {
            match elem {
                TType::String => self.skip_text()?,
                _ => self.with_cursor(|cursor| cursor.skip(elem, 1))?,
            }
        }
        Ok(())
    }

    fn skip_text(&mut self) -> Result<(), WalkError> {
        let at = usize::try_from(self.window.offset()).unwrap_or(usize::MAX);
        let length = i32::from_be_bytes(self.window.read_array()?);
        let mut left =
            usize::try_from(length).map_err(|_| TBinaryError::NegativeLength { at, length })?;
        let mut check = Utf8Check::default();
        while left > 0 {
            let window = self.window.bytes();
            let piece = window.get(..left).unwrap_or(window);
            check.push(piece);
            let count = piece.len();
            self.window.consume(count);
            left -= count;
            if left > 0 && !self.window.read_more()? {
                return Err(TBinaryError::Truncated { at, needed: left }.into());
            }
        }
        self.info.invalid_texts += u64::from(!check.is_valid());
        Ok(())
    }
}
