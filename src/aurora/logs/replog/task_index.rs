//! The tasks that a scheduler knows after it replayed a log, to look up single tasks by id.
//!
//! Ids are stored as digests, so that a million tasks need only 12 MB on the network. Callers know the id and
//! the job of a task already.

use super::digest::digest;
use aurora::types::ScheduleStatus;

/// Bytes of one task: the digest of its id, its status.
const TASK_BYTES: usize = 12;

/// The status of each task, sorted by the digest of its id.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TaskIndex(Vec<(u64, i32)>);

impl TaskIndex {
    pub(super) fn new(tasks: impl Iterator<Item = (u64, ScheduleStatus)>) -> Self {
        let mut tasks: Vec<(u64, i32)> = tasks.map(|(id, status)| (id, status.code())).collect();
        tasks.sort_unstable();
        Self(tasks)
    }

    /// Returns the status of the task with this id; `None` if the log does not contain it.
    pub fn status(&self, id: &str) -> Option<ScheduleStatus> {
        let id = digest(id.as_bytes());
        let index = self.0.binary_search_by_key(&id, |(key, _)| *key).ok()?;
        self.0
            .get(index)
            .map(|(_, status)| ScheduleStatus::from_code(*status))
    }

    /// Returns how many tasks of the log have a host but are not in `running`: a scheduler marks them as lost
    /// and restarts them.
    pub fn count_not_running<'a>(&self, running: impl Iterator<Item = &'a str>) -> u64 {
        let running: std::collections::BTreeSet<u64> =
            running.map(|id| digest(id.as_bytes())).collect();
        let missing = self.0.iter().filter(|(id, status)| {
            ScheduleStatus::from_code(*status).is_slave_assigned() && !running.contains(id)
        });
        missing.count() as u64
    }

    /// Serializes the list: 8 bytes of digest and 4 bytes of status per task, little endian.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.0
            .iter()
            .flat_map(|(id, status)| id.to_le_bytes().into_iter().chain(status.to_le_bytes()))
            .collect()
    }

    /// Reads the result of [`Self::to_bytes`]; `None` if the bytes are invalid.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (parts, rest) = bytes.as_chunks::<TASK_BYTES>();
        let tasks: Vec<(u64, i32)> = parts
            .iter()
            .filter_map(|part| {
                let (id, status) = part.split_first_chunk::<8>()?;
                Some((
                    u64::from_le_bytes(*id),
                    i32::from_le_bytes(*status.first_chunk()?),
                ))
            })
            .collect();
        (rest.is_empty() && tasks.is_sorted()).then_some(Self(tasks))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_is_found_by_its_id_after_a_round_trip() {
        let ids = [
            "www-prod-hello-0-a",
            "www-prod-hello-1-b",
            "www-prod-hello-2-c",
        ];
        let of = |id: &str| digest(id.as_bytes());
        let held = [
            (of(ids[0]), ScheduleStatus::Running),
            (of(ids[1]), ScheduleStatus::Killed),
        ];
        let held = TaskIndex::new(held.into_iter());
        let decoded = TaskIndex::from_bytes(&held.to_bytes()).unwrap();
        assert_eq!(decoded, held);
        let found = ids.map(|id| decoded.status(id));
        assert_eq!(
            found,
            [
                Some(ScheduleStatus::Running),
                Some(ScheduleStatus::Killed),
                None
            ]
        );
        assert_eq!(TaskIndex::from_bytes(&[0; 13]), None);
        assert_eq!(
            (
                held.count_not_running([ids[0]].into_iter()),
                held.count_not_running(std::iter::empty())
            ),
            (0, 1)
        );
    }
}
