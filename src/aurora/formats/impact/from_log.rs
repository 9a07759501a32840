//! Treats a replicated log like a backup: which tasks a scheduler knows if it starts with this log.

use super::sides::{BackupSide, LiveSide, TaskDetail};
use crate::{
    brief::{TaskBrief, job_parts},
    types::ScheduleStatus,
};

impl BackupSide {
    /// Creates the backup side from the tasks that the master knows, with their status in the log. Tasks that
    /// are only in the log are skipped, because nothing can kill them.
    pub fn from_log(
        framework_id: Option<String>,
        live: &LiveSide,
        status: impl Fn(&str) -> Option<ScheduleStatus>,
    ) -> Self {
        let mut side = Self {
            framework_id: framework_id.filter(|id| !id.is_empty()),
            task_detail: TaskDetail::StatesOnly,
            ..Self::default()
        };
        let framework = side
            .framework_id
            .as_ref()
            .and_then(|id| live.master.state()?.framework(id));
        for task in framework
            .into_iter()
            .flat_map(|framework| framework.tasks.alive())
        {
            let Some(status) = status(task.id) else {
                continue;
            };
            let (role, environment, name) = job_parts(task.name);
            side.add(&TaskBrief {
                id: task.id,
                role,
                environment,
                name,
                status,
                ..TaskBrief::default()
            });
        }
        side
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::impact::{ImpactVerdict, TaskFate, assess};
    use crate::mesos::state::MasterState;

    #[test]
    fn tasks_that_are_missing_or_ended_in_the_log_are_killed() {
        let state = r#"{"frameworks":[{"id":"f","name":"Aurora","active":false,"connected":false,"tasks":[
            {"id":"a","name":"www/prod/web","state":"TASK_RUNNING","slave_id":"s"},
            {"id":"b","name":"www/prod/web","state":"TASK_RUNNING","slave_id":"s"},
            {"id":"c","name":"www/prod/api","state":"TASK_RUNNING","slave_id":"s"}]}],"slaves":[{"id":"s","hostname":"h"}],
            "completed_frameworks":[]}"#;
        let live = LiveSide::from_master(MasterState::from_slice(state.as_bytes()).unwrap());
        let held = |id: &str| match id {
            "a" => Some(ScheduleStatus::Running),
            "b" => Some(ScheduleStatus::Finished),
            _ => None,
        };
        let impact = assess(
            &BackupSide::from_log(Some("f".to_owned()), &live, held),
            &live,
        );
        let counts = [TaskFate::Kept, TaskFate::EndedInBackup, TaskFate::Killed]
            .map(|fate| impact.counts.get(fate));
        assert_eq!(
            (counts, impact.kills(), impact.verdict),
            ([1, 1, 1], 2, ImpactVerdict::Kills)
        );
    }
}
