//! Compares a state with the running tasks and with the newest state that a log knows.

use std::collections::BTreeSet;

use super::{Offer, Way};
use crate::{
    outputs::{KillCount, RebuiltOutputs},
    tasks::{
        aftermath::resumed,
        frameworks::describe_orphans,
        impact::{
            describe_listed_kills, framework_refusal, jobs_with_kills, kills_of_impact, lost_jobs,
            refusal,
        },
    },
};
use aurora::{
    impact::{BackupSide, LiveSide, TaskFate, predict, revived_jobs},
    replay::Setback,
};
use session::plans::Soundness;

#[derive(Clone)]
pub(super) struct Costs {
    pub offer: Offer,
    /// For the list of backups.
    pub impact: String,
}

impl Costs {
    pub fn of(
        way: Way,
        what: String,
        side: &BackupSide,
        mut setbacks: BTreeSet<Setback>,
        live: &LiveSide,
    ) -> Self {
        let (impact, prediction) = predict(side, live);
        let kills = KillCount::new(&impact);
        // Without a log, only their running tasks show newer jobs.
        setbacks.extend(lost_jobs(&impact).into_iter().map(Setback::Job));
        let is_refused = refusal(&impact).is_some();
        let updates = resumed(&impact.reverted.updates);
        let orphans = live.orphans_with(side.framework_id.as_deref());
        let offer = Offer {
            way,
            orphans,
            source: what,
            kills,
            kills_later: impact.counts.get(TaskFate::PendingRuns),
            restarts: Some(
                jobs_with_kills(&impact)
                    .iter()
                    .map(|(job, tasks)| {
                        (job.counts.sum(TaskFate::starts_new_task)
                            + job.counts.get(TaskFate::PendingRuns))
                        .min(*tasks)
                    })
                    .sum(),
            ),
            killed_jobs: jobs_with_kills(&impact)
                .into_iter()
                .map(|(job, tasks)| (job.job.clone(), (tasks, job.owners.first().cloned())))
                .collect(),
            killed: kills.exact().map(|_| prediction.killed_ids()),
            setbacks,
            revives: revived_jobs(side, live),
            at_ms: side.timestamp_ms,
            kill_doubt: side.unknown.doubt().map(str::to_owned),
            updates: updates
                .iter()
                .filter_map(|name| name.split(' ').next())
                .map(str::to_owned)
                .collect(),
            drains: resumed(&impact.reverted.maintenance),
            soundness: if is_refused {
                Soundness::Unsound
            } else {
                Soundness::Sound
            },
            ..Offer::default()
        };
        Self {
            offer,
            impact: describe_listed_kills(&kills_of_impact(&impact)) + &describe_orphans(orphans),
        }
    }

    /// The plan, and each of its setbacks by name.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        let setbacks = self
            .offer
            .setbacks
            .iter()
            .take(NAMED_MAX)
            .map(|setback| format!("- loses {setback}"));
        let more = self.offer.setbacks.len().saturating_sub(NAMED_MAX);
        [self.offer.describe()]
            .into_iter()
            .chain(setbacks)
            .chain((more > 0).then(|| format!("- and {more} more")))
            .chain(
                self.offer
                    .undo
                    .iter()
                    .flat_map(|undo| &undo.stay_dead)
                    .take(NAMED_MAX)
                    .map(|job| format!("- {job} stays dead")),
            )
    }
}

/// The journal keeps this many names of each plan.
const NAMED_MAX: usize = 50;

/// Describes the outputs of `rebuilt_log`. Only a replay finds and repairs what lost entries leave behind.
pub fn of_log(rebuilt: &RebuiltOutputs) -> Option<Offer> {
    let killed = &rebuilt.start.killed;
    rebuilt.fit.then(|| Offer {
        way: Way::Log,
        source: format!("from {}", rebuilt.from),
        kills: killed.kills.unwrap_or_default(),
        kills_later: killed
            .in_all()
            .zip(killed.at_first())
            .map_or(0, |(all, first)| all - first),
        killed_jobs: killed
            .killed_jobs
            .iter()
            .map(|job| (job.job.clone(), (job.kills, job.owners.first().cloned())))
            .collect(),
        orphans: rebuilt.start.orphans.unwrap_or(0),
        kill_doubt: rebuilt.start.doubt.clone(),
        has_holes: rebuilt.whole == Some(false),
        is_uncompared: rebuilt.whole.is_none(),
        lacks: Some(rebuilt.loses.clone()),
        soundness: if rebuilt.whole == Some(true) {
            Soundness::Sound
        } else {
            Soundness::Unknown
        },
        ..Offer::default()
    })
}

/// Judges a readable backup. A scheduler that has started with an empty log writes backups without the running tasks.
pub fn backup_soundness(
    framework_id: Option<&str>,
    tasks: Option<u64>,
    live: &LiveSide,
) -> Soundness {
    match tasks {
        _ if framework_refusal(framework_id, live).is_some() => Soundness::Unsound,
        Some(0) => Soundness::Unknown,
        _ if live.is_usurper(framework_id) => Soundness::Unknown,
        _ => Soundness::Sound,
    }
}
