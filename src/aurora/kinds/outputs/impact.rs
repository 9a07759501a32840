//! The tasks that a restore kills: predicted, and counted afterwards.

use std::{cmp::Reverse, collections::BTreeMap};

use super::KillCount;
use actions::prelude::*;
use aurora::{
    author::Author,
    impact::{ImpactVerdict, Reverted, TaskFate},
};
use session::shared_outputs::Message;

output_words! {
    VerdictWord for ImpactVerdict {
        KillsNone = "kills-none",
        Kills = "kills",
        MustNotRestore = "must-not-restore",
        Unknown = "unknown",
    }
}

output_words! {
    pub enum JobFate {
        Gone = "GONE",
    }
}

outputs! {
    /// The part that every prediction has.
    pub struct PredictedKills {
        /// At the first implicit reconciliation.
        kills: Option<KillCount> as OrUnknown,
        kills_text: String,
        killed_jobs: Vec<KilledJob>,
        killed_jobs_omitted: Option<usize>,
        totals: Option<LossTotals>,
        owners_text: String,
    }

    pub struct KilledJob {
        job: String,
        after: Option<JobFate> as OrEmpty,
        /// The sum of `first` and `later`.
        kills: u64,
        killed: u64,
        later: u64,
        first: u64,
        owners: Vec<String>,
    }

    /// The costs of a restore, each in the words that follow its name. A row is empty if there is nothing to say.
    pub struct CostRows {
        restores: String,
        guesses: String,
        kills: String,
        loses: String,
        revives: String,
        orphans: String,
        resumes: String,
        pauses: String,
        tell: String,
    }

    pub struct ImpactOutputs {
        rows: Option<CostRows>,
        besides: String,
        gone: Vec<String>,
        gone_text: String,
        killed: PredictedKills as Flat,
        to_act: Vec<String>,
        setbacks_text: String,
        orphans_text: String,
        messages_file: Option<EvidenceFile>,
        goes_on_if_paused: String,
        verdict: Option<ImpactVerdict> as VerdictWord,
        headline: String,
        total: String,
        messages: Vec<Message>,
        updates: String,
        updated_jobs: String,
        drain_commands: String,
        unknown_text: Option<String> as OrEmpty,
        goes_on: String,
        starts: Option<u64>,
        kept: Option<u64>,
        unknown: Option<u64>,
        running: Option<u64> as OrNull,
        counts: BTreeMap<String, u64>,
        roles: Vec<AffectedRole>,
        jobs: Vec<AffectedJob>,
        owners: Vec<AffectedOwner>,
        framework_id: Option<String> as OrEmpty,
        warnings: Vec<String>,
        reverted: Reverted as Serde,
        master_lists: Option<bool>,
        file_on: Option<Vec<HostName>>,
        files: Option<ImpactFiles> as Flat,
    }

    pub struct AffectedRole {
        name: String,
        kills: u64,
    }

    pub struct AffectedJob {
        job: String,
        kills: u64,
        starts: u64,
        owners: Vec<String>,
    }

    pub struct AffectedOwner {
        owner: String,
        jobs: Vec<String>,
    }

    pub struct ImpactFiles {
        table: Option<EvidenceFile>,
        list: String,
        tasks_csv: Option<EvidenceFile> as OrNull,
        jobs_csv: Option<EvidenceFile> as OrNull,
        text: Option<EvidenceFile> as OrNull,
        evidence: Option<EvidenceFile> as OrNull,
        prediction: Option<EvidenceFile> as OrNull,
    }

    /// What a start with a certain log kills.
    pub struct KillsAtStart {
        killed: PredictedKills as Flat,
        orphans: Option<u64>,
        /// `None` if it is known to cost nothing.
        costs: Option<String>,
        spares: Option<String>,
        when_text: Option<String>,
        /// Why it may kill more.
        doubt: Option<String>,
    }

    pub struct OutcomeOutputs {
        as_predicted: Option<bool> as OrUnknown,
        /// `None` if the master could not say what ran before the restore, or what runs after it.
        counted: Option<CountedTasks> as Flat,
        /// Why more may be lost.
        unknown: Option<String>,
        evidence: Option<EvidenceFile>,
    }

    /// An optional number is `None` if it was not counted.
    pub struct CountedTasks {
        killed: u64,
        killed_besides: u64,
        killed_later: u64,
        lost_text: Option<String> as OrEmpty,
        again: Option<u64>,
        for_good: Option<u64>,
        lost_jobs: Vec<CountedJob>,
        totals: Option<LossTotals>,
        awaited: Option<u64>,
        undecided: Option<u64>,
        still_alive: Option<u64>,
        kept: Option<u64>,
        ended: u64,
        gone_unpredicted: u64,
        restarted: u64,
        not_restarted: u64,
        new: Option<u64>,
        lost: Vec<String>,
        differences: Vec<String>,
        owners_text: String,
    }

    pub struct CountedJob {
        /// The job, or the id of a task whose job is unknown.
        job: String,
        tasks: u64,
        /// `None` if nobody has checked.
        restarts: Option<Restarts> as Flat,
        owners: Vec<String>,
    }

    /// What became of the instances of killed tasks.
    #[derive(Copy)]
    pub struct Restarts {
        /// Running again, with a new id.
        again: u64,
        /// When the last of these started.
        since_ms: Option<i64> as OrNull,
        /// Aurora will restart them, but they are not running yet.
        awaited: u64,
        /// Only their owners can start them again.
        for_good: u64,
        unknown: u64,
    }

    /// Sums over all jobs, taken before any list is cut.
    pub struct LossTotals {
        tasks: u64,
        jobs: usize,
        owners: usize,
        /// Owners whose tasks do not come back are first.
        by_owner: Vec<OwnerLoss>,
    }

    pub struct OwnerLoss {
        owner: String,
        tasks: u64,
        gone_for_good: u64,
        restarted: u64,
    }
}

impl PredictedKills {
    /// Those at the first implicit reconciliation, if the master has listed every task.
    pub fn at_first(&self) -> Option<u64> {
        self.kills?.exact()
    }

    /// With those that are killed later.
    pub fn in_all(&self) -> Option<u64> {
        let listed = self.killed_jobs.iter().map(|job| job.kills).sum();
        Some(
            self.at_first()?
                .max(self.totals.as_ref().map_or(listed, |totals| totals.tasks)),
        )
    }
}

impl ImpactOutputs {
    /// True if the restored state may have had such work, which nobody could see or announce.
    pub fn may_hide(&self, author: &Author) -> bool {
        match author {
            Author::Update => self.reverted.updates.in_backup.is_none(),
            Author::Drain => self.reverted.maintenance.in_backup.is_none(),
            _ => false,
        }
    }

    pub fn killed_later(&self) -> u64 {
        self.counts
            .get(TaskFate::PendingRuns.name())
            .copied()
            .unwrap_or(0)
    }

    /// The running tasks that count neither as killed nor as kept.
    pub fn other_tasks(&self) -> Option<u64> {
        self.running?
            .checked_sub(self.killed.at_first()? + self.kept? + self.killed_later())
    }
}

impl CountedTasks {
    /// The list of ids may be cut; the counts are complete.
    pub fn gone(&self) -> u64 {
        (self.killed + self.killed_besides + self.gone_unpredicted).max(self.lost.len() as u64)
    }
}

impl From<&KilledJob> for CountedJob {
    fn from(job: &KilledJob) -> Self {
        Self {
            job: job.job.clone(),
            tasks: job.kills,
            restarts: None,
            owners: job.owners.clone(),
        }
    }
}

impl LossTotals {
    /// The journal keeps this many owners.
    const OWNERS_MAX: usize = 1_000;

    pub fn of(jobs: &[CountedJob]) -> Self {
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
                sum.gone_for_good += fates.for_good;
                sum.restarted += fates.again;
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
        let job = |number| CountedJob {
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
