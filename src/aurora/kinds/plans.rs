//! Aurora's ways to recover, for the session's comparison of plans.

use std::collections::BTreeSet;

use super::{
    impact::{describe_listed_kills, kills_of_impact},
    kill_count::KillCount,
};
use actions::prelude::*;
use aurora::{
    impact::{BackupSide, LiveSide, TaskFate, predict},
    replay::Setback,
};
use session::plans::{Plan, Soundness, recommend};

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Way {
    /// The log, rebuilt from its replicas as it is.
    Log,
    /// The newest backup with the log's later changes, and with repairs.
    Replay,
    Backup,
}

/// What a restored file does to the running tasks.
pub(super) struct Cost {
    /// For the list of backups.
    pub description: String,
    pub kills: Option<u64>,
    /// The outputs `total` and `kills` of `impact`, which the commit's phrase has.
    pub counts: Value,
    /// `None` if the master cannot name them all.
    killed: Option<BTreeSet<String>>,
    soundness: Soundness,
}

impl Cost {
    pub fn of(side: &BackupSide, live: &LiveSide) -> Self {
        let (impact, prediction) = predict(side, live);
        let (listed, count) = (kills_of_impact(&impact), KillCount::new(&impact));
        let total = count.total_with(impact.counts.get(TaskFate::PendingRuns));
        Self {
            description: describe_listed_kills(&listed),
            kills: listed.ok().map(|(kills, ..)| kills),
            counts: json!({ "total": total, "kills": count.to_output() }),
            killed: matches!(count, KillCount::Exact(_)).then(|| prediction.killed_ids()),
            soundness: super::impact::refusal(&impact)
                .map_or(Soundness::Sound, |_| Soundness::Unsound),
        }
    }

    pub fn kills_no_other_task_than(&self, other: &Self) -> bool {
        let both = self.killed.as_ref().zip(other.killed.as_ref());
        both.is_some_and(|(own, theirs)| own.is_subset(theirs))
    }

    fn plan(&self, id: Way, setbacks: &[Setback], contains: Vec<Way>) -> Plan<Way> {
        let setbacks = setbacks.iter().map(ToString::to_string);
        let loses = self
            .killed
            .as_ref()
            .map(|killed| killed.iter().cloned().chain(setbacks).collect());
        Plan {
            id,
            soundness: self.soundness,
            loses,
            contains,
        }
    }
}

/// `setbacks` are those of the plain backup. `log` is the soundness of a rebuilt log with the same entries as the replay.
pub(super) fn best_way(
    plain: &Cost,
    replay: &Cost,
    setbacks: &[Setback],
    log: Option<Soundness>,
) -> Option<Way> {
    let log = log.map(|soundness| Plan {
        soundness,
        ..replay.plan(Way::Log, &[], vec![Way::Replay, Way::Backup])
    });
    let files = [
        plain.plan(Way::Backup, setbacks, Vec::new()),
        replay.plan(Way::Replay, &[], vec![Way::Backup]),
    ];
    let plans: Vec<_> = log.into_iter().chain(files).collect();
    recommend(&plans).map(|plan| plan.id)
}
