//! What a kind tells the report about a predicted or a counted loss. The report does not read such outputs itself.

use std::{cmp::Reverse, collections::BTreeMap};

use serde::{Deserialize, Serialize};

/// The outputs of a kind with a [`ReportRole`](super::ReportRole), for people.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Loss {
    /// How much is lost, or will be.
    pub amount: String,
    /// The whole finding in a few sentences.
    pub headline: String,
    /// Why more may be lost.
    pub unknown: Option<String>,
    /// How much of it is back.
    pub restarts: Option<String>,
    /// A warning about work that goes on, and can lose more.
    pub goes_on: Option<String>,
    /// The same once the engineer has taken the offer of a waiting step.
    pub goes_on_after_offer: Option<String>,
    /// How to end what goes on.
    pub how_to_stop: Option<String>,
    /// Whether a count equals its prediction; `None` if they were not compared.
    pub is_as_predicted: Option<bool>,
    /// The most affected jobs.
    pub jobs: Vec<JobLoss>,
    pub totals: LossTotals,
    /// The owners who have to do something, each with that work.
    pub to_act: Vec<String>,
    /// The file with a message for every owner.
    pub messages_file: Option<String>,
    /// Jobs that somebody has to create again.
    pub to_create: Vec<String>,
    /// What is lost apart from tasks, in sentences.
    pub besides: String,
    /// Other changes that act without a person.
    pub changes: Vec<LossLine>,
    /// All findings, for the appendix.
    pub details: Vec<LossLine>,
    /// The saved files with the complete lists.
    pub files: Vec<String>,
}

impl Loss {
    /// The warning about work that goes on, or that is paused.
    pub fn ongoing(&self, has_taken_offer: bool) -> Option<String> {
        if has_taken_offer {
            self.goes_on_after_offer.clone()
        } else {
            self.goes_on.clone()
        }
    }
}

/// Tasks of a job that are or will be killed, with the people to tell.
#[derive(Debug, Clone, PartialEq)]
pub struct JobLoss {
    /// The job, or the id of a task whose job is unknown.
    pub job: String,
    pub tasks: u64,
    pub owners: Vec<String>,
    /// What became of them, if somebody has checked.
    pub restarts: Option<RestartCounts>,
}

/// The fates of the killed tasks' instances: the number of each kind.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct RestartCounts {
    /// Running again, with a new id.
    pub restarted: u64,
    /// When the last of these started, in milliseconds since 1970.
    pub restarted_ms: Option<i64>,
    /// The cluster will restart them, but they are not running yet.
    pub awaited: u64,
    /// Only their owners can start them again.
    pub gone_for_good: u64,
    pub unknown: u64,
}

#[derive(Debug, Clone, PartialEq)]
pub enum LossLine {
    Plain(String),
    /// A name between two texts.
    Named(String, String, String),
    /// A warning, and the rest of its line.
    Warning(String, String),
}

/// Sums over all jobs, taken before any list is cut.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct LossTotals {
    pub tasks: u64,
    pub jobs: usize,
    pub owners: usize,
    /// Owners whose tasks do not come back are first.
    pub by_owner: Vec<OwnerLoss>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct OwnerLoss {
    pub owner: String,
    pub tasks: u64,
    pub gone_for_good: u64,
    pub restarted: u64,
}

impl LossTotals {
    /// The journal keeps this many owners.
    const OWNERS_MAX: usize = 1_000;

    pub fn of(jobs: &[JobLoss]) -> Self {
        let mut owners: BTreeMap<&str, OwnerLoss> = BTreeMap::new();
        for job in jobs {
            let fates = job.restarts.unwrap_or_default();
            let nobody = job.owners.is_empty().then_some("unknown owners");
            for owner in job.owners.iter().map(String::as_str).chain(nobody) {
                let sum = owners.entry(owner).or_insert_with(|| OwnerLoss {
                    owner: owner.to_owned(),
                    ..OwnerLoss::default()
                });
                sum.tasks += job.tasks;
                sum.gone_for_good += fates.gone_for_good;
                sum.restarted += fates.restarted;
            }
        }
        let (owners, mut by_owner) = (owners.len(), owners.into_values().collect::<Vec<_>>());
        by_owner.sort_by_key(|sum| Reverse(sum.gone_for_good));
        by_owner.truncate(Self::OWNERS_MAX);
        Self {
            tasks: jobs.iter().map(|job| job.tasks).sum(),
            jobs: jobs.len(),
            owners,
            by_owner,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn owners_are_counted_before_their_list_is_cut() {
        let job = |number| JobLoss {
            job: String::new(),
            tasks: 2,
            owners: vec![format!("team{}", number % 1_500)],
            restarts: None,
        };
        let totals = LossTotals::of(&(0..3_000).map(job).collect::<Vec<_>>());
        assert_eq!(
            (
                totals.tasks,
                totals.jobs,
                totals.owners,
                totals.by_owner.len()
            ),
            (6_000, 3_000, 1_500, 1_000)
        );
        assert!(totals.by_owner.iter().all(|owner| owner.tasks == 4));
    }
}
