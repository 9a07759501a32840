//! Who has ended a task, according to its events. The messages are the same from Aurora 0.5 to 0.22.

use crate::types::{ScheduleStatus, ScheduledTask};

/// Begins the message of each event that a repair adds.
pub(crate) const OWN_MARK: &str = "Firstlight: ";
/// Without a login, every user has this name.
pub const ANONYMOUS: &str = "UNSECURE";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Author {
    /// With the name of the login. Scripts are persons, too.
    Person(String),
    Cron,
    /// A step of an update. Its start is a person's change.
    Update,
    Drain,
    Preemption,
    Failure,
    /// The task has finished its work.
    Completion,
    Firstlight,
    /// Also that of a LOST task, because a restore can cause that state.
    Unknown,
}

impl Author {
    /// Returns who has begun to end a task, and when. `None` if nothing has.
    pub fn of_end(task: &ScheduledTask) -> Option<(Self, i64)> {
        use ScheduleStatus::{Draining, Failed, Finished, Killing, Preempting, Restarting};
        let events = || task.task_events.iter().flatten();
        // A kill is final, even if a drain or a restart came first.
        let event = events().find(|event| event.status == Killing).or_else(|| {
            events().find(|event| {
                event.status.is_terminal()
                    || matches!(event.status, Draining | Preempting | Restarting)
            })
        })?;
        let message = event.message.as_deref().unwrap_or_default();
        if let Some(user) = message.strip_prefix("Transition forced by ") {
            return Some((Self::Person(user.to_owned()), event.timestamp_ms));
        }
        let by = message
            .strip_prefix("Killed by ")
            .or(message.strip_prefix("Restarted by "));
        // The user's own message follows on the next line.
        let user = by.map(|by| {
            by.split_once('\n')
                .map_or(by, |(user, _)| user.trim_end_matches('.'))
        });
        let author = match (event.status, user) {
            _ if message.starts_with(OWN_MARK) => Self::Firstlight,
            _ if message.starts_with("Killed for job update") => Self::Update,
            (Killing, Some("cronScheduler")) => Self::Cron,
            (Killing | Restarting, Some(user)) => Self::Person(user.to_owned()),
            (Draining, _) => Self::Drain,
            (Preempting, _) => Self::Preemption,
            (Failed, _) => Self::Failure,
            (Finished, _) => Self::Completion,
            _ => Self::Unknown,
        };
        Some((author, event.timestamp_ms))
    }

    /// True for Aurora's own work, which is nobody's mistake.
    pub fn is_ordinary(&self) -> bool {
        !matches!(self, Self::Person(_) | Self::Firstlight | Self::Unknown)
    }

    /// True if the task would have ended without a restore, too.
    pub fn explains_end(&self) -> bool {
        !matches!(self, Self::Firstlight | Self::Unknown)
    }

    /// Follows “by”.
    pub fn name(&self) -> &str {
        match self {
            Self::Person(user) => user,
            Self::Cron => "cron",
            Self::Update => "an update",
            Self::Drain => "a drain",
            Self::Preemption => "a preemption",
            Self::Failure => "a failure",
            Self::Completion => "finishing",
            Self::Firstlight => "Firstlight",
            Self::Unknown => "unknown",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::TaskEvent;

    #[test]
    fn the_event_that_began_the_end_names_the_author() {
        use ScheduleStatus::{Draining, Failed, Killed, Killing, Lost, Running};
        let deploy = || Some(Author::Person("deploy".to_owned()));
        for (events, expected) in [
            (vec![(Running, "")], None),
            (vec![(Failed, "Transition forced by deploy")], deploy()),
            (vec![(Killing, "Killed by deploy"), (Failed, "")], deploy()),
            (
                vec![
                    (Draining, ""),
                    (Killing, "Killed by deploy.\nno longer needed"),
                ],
                deploy(),
            ),
            (
                vec![(Killing, "Killed by cronScheduler"), (Killed, "")],
                Some(Author::Cron),
            ),
            (
                vec![(Killing, "Killed for job update 46b269de"), (Lost, "")],
                Some(Author::Update),
            ),
            (vec![(Draining, ""), (Killed, "")], Some(Author::Drain)),
            (
                vec![(Failed, "Killed by the kernel")],
                Some(Author::Failure),
            ),
            (
                vec![(Killed, "Firstlight: a repair")],
                Some(Author::Firstlight),
            ),
            (vec![(Killed, "")], Some(Author::Unknown)),
            (vec![(Lost, "Task timed out")], Some(Author::Unknown)),
        ] {
            let typed = events.iter().map(|(status, message)| TaskEvent {
                status: *status,
                message: Some((*message).to_owned()),
                ..TaskEvent::default()
            });
            let task = ScheduledTask {
                task_events: Some(typed.collect()),
                ..ScheduledTask::default()
            };
            assert_eq!(
                Author::of_end(&task).map(|(author, _)| author),
                expected,
                "{events:?}"
            );
        }
    }
}
