//! Writes a backup as a whole log: a truncation to its first position, and one snapshot.

use super::{
    FirstPosition, NewFile, RebuildOutput, RebuildReport, ReplicaInspection,
    record::{ActionKind, LogAction},
    verdict::describe_replica,
    writer::LogBuilder,
};
use aurora::{
    impact::BackupSide,
    log_entry::{FRAMED_BYTES_MAX, entry_of_backup, split_into_frames},
};

/// The default of `-dlog_max_entry_size`.
const ENTRY_BYTES_MAX: usize = 512 << 10;
/// A larger log could not be read back. The entry adds four bytes.
pub const BACKUP_BYTES_MAX: u64 = FRAMED_BYTES_MAX as u64 - 4;

pub fn check_size(bytes: u64) -> Result<(), String> {
    if bytes > BACKUP_BYTES_MAX {
        return Err(
            "the file has more than 256 MiB. If it is a backup, take the official route".to_owned(),
        );
    }
    Ok(())
}

/// Returns the files of the log, once they read back as the state of the backup. The caller judges the backup itself.
pub fn log_from_backup(
    backup: Vec<u8>,
    begin: FirstPosition,
) -> Result<(Vec<NewFile>, ReplicaInspection), String> {
    check_size(backup.len() as u64)?;
    let planned = BackupSide::read(backup.as_slice()).map_err(|error| error.to_string())?;
    let frames = split_into_frames(&entry_of_backup(backup), ENTRY_BYTES_MAX);
    let mut builder = LogBuilder::beginning_at(begin.position(), begin.promised());
    for (position, frame) in (begin.position() + 1..).zip(frames) {
        let append = ActionKind::Append {
            len: frame.len() as u64,
        };
        builder.add(
            &LogAction::learned(position, begin.promised(), append),
            &frame,
        );
    }
    let built = RebuildOutput {
        files: builder.finish(),
        report: RebuildReport::default(),
    };
    let read = built.inspect();
    let held = &read.content.held;
    let is_same = read.is_usable()
        && read
            .content
            .newest_snapshot()
            .is_some_and(|snapshot| snapshot.timestamp_ms == planned.timestamp_ms)
        && held.framework_id == planned.framework_id
        && held.tasks == planned.tasks.len() as u64
        && planned
            .tasks
            .iter()
            .all(|task| read.tasks().status(task.id) == Some(task.state));
    if is_same {
        Ok((built.files, read))
    } else {
        Err(format!(
            "the new log does not read back as the backup: {}",
            describe_replica(&read)
        ))
    }
}
