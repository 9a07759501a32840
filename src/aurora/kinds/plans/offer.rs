//! The facts about one plan, and the one place that words them.

use std::collections::{BTreeMap, BTreeSet};

use super::sources::short_time;
use crate::outputs::{Completeness, KillCount, PlanFacts, PlanRow, PlanWords, ShownPlan, Way};
use actions::prelude::*;
use aurora::replay::{Setback, UndoEffects};
use session::plans::{AgreedLosses, NamedLosses, Soundness};
use text::words::{count, utc_time};

/// The journal keeps this many names of a plan's killed jobs, and of its setbacks.
const NAMES_MAX: usize = 200;
const DETAILS_MAX: usize = 40;
const DOUBTS_MAX: usize = 3;

/// The backup that a plan begins with.
#[derive(Debug, Clone)]
pub struct BaseBackup {
    /// Its name and its host.
    pub file: String,
    pub age_ms: Option<i64>,
    pub taken_ms: Option<i64>,
    /// True if the plan adds changes from the log.
    pub is_amended: bool,
}

impl BaseBackup {
    /// An age alone would differ between two pages.
    pub(super) fn age_and_time(&self) -> String {
        self.age() + &phrase(", of ", self.taken_ms.map(short_time), "")
    }

    pub(super) fn age(&self) -> String {
        text::words::how_old(
            self.age_ms
                .map(|ms| if ms < 60_000 { ms } else { ms - ms % 60_000 }),
        )
    }
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Offer {
    pub way: Way,
    pub base: Option<BaseBackup>,
    /// Where its state comes from, such as `with later changes`.
    pub source: String,
    /// The time of that state.
    pub at_ms: Option<i64>,
    pub soundness: Soundness,
    /// At the first implicit reconciliation.
    pub kills: KillCount,
    pub kills_later: u64,
    /// The killed tasks that a new one of their job replaces.
    pub restarts: Option<u64>,
    /// The number of killed tasks of each job, with its first owner.
    pub killed_jobs: BTreeMap<String, (u64, Option<String>)>,
    /// Their ids; `None` if the master cannot name them all.
    pub killed: Option<BTreeSet<String>>,
    pub setbacks: BTreeSet<Setback>,
    /// The jobs that come back, although the master has seen them killed.
    pub revives: BTreeSet<String>,
    /// The running tasks of this cluster's other frameworks.
    pub orphans: u64,
    /// True if entries of the log are missing in it.
    pub has_holes: bool,
    /// The time after which changes may be missing.
    pub holes_from_ms: Option<i64>,
    /// The entries that a rebuilt log lacks.
    pub lacks: Option<String>,
    /// True if no log shows what has changed since its state.
    pub is_uncompared: bool,
    /// True if its costs do not count deleted files of the log, which are read after the stop.
    pub awaits_files: bool,
    /// The jobs whose updates go on.
    pub updates: Vec<String>,
    /// The agents whose drains go on.
    pub drains: Vec<String>,
    /// Why it may kill more tasks than were counted.
    pub kill_doubt: Option<String>,
    /// The updates that a repair has paused.
    pub paused_by_repair: u64,
    /// True if the engineer has had all updates paused.
    pub is_paused: bool,
    pub adopts: Vec<String>,
    /// The adopted jobs that may have been updated since.
    pub doubts: Vec<String>,
    /// Only for a [`Way::Moment`].
    pub undo: Option<UndoEffects>,
}

impl Offer {
    /// The undone change is no loss. Neither are the steps of an update that goes on.
    pub(super) fn set_undo(&mut self, effects: UndoEffects) {
        self.setbacks.retain(|setback| match setback {
            Setback::RevivedJob(_) => true,
            Setback::Release(job) | Setback::Instances(job) if self.updates.contains(job) => {
                effects.also_changed.contains(job)
            }
            _ => !effects.undone.contains(setback.subject()),
        });
        self.undo = Some(effects);
    }

    pub fn completeness(&self) -> Completeness {
        match (self.has_holes, self.is_uncompared) {
            (_, true) => Completeness::Unknown,
            (true, _) => Completeness::Holes,
            _ => Completeness::Whole,
        }
    }

    /// `None` if the master cannot count them.
    pub fn all_kills(&self) -> Option<u64> {
        (self.soundness != Soundness::Unsound).then_some(self.kills.exact()? + self.kills_later)
    }

    pub fn loses_nothing(&self) -> bool {
        self.all_kills() == Some(0)
            && self.setbacks.is_empty()
            && self.orphans == 0
            && self.kill_doubt.is_none()
            && self.completeness() == Completeness::Whole
    }

    /// The names of the killed tasks and of the setbacks.
    pub(super) fn loses(&self) -> Option<BTreeSet<String>> {
        Some(
            self.killed
                .clone()?
                .into_iter()
                .chain(self.set_back().into_keys())
                .collect(),
        )
    }

    /// By job, because a task gets a new id whenever it restarts.
    fn killed_by_job(&self) -> Option<NamedLosses> {
        self.all_kills()?;
        Some(
            self.killed_jobs
                .iter()
                .map(|(job, (tasks, _))| (format!("tasks of {job}"), *tasks))
                .collect(),
        )
    }

    fn set_back(&self) -> NamedLosses {
        self.setbacks
            .iter()
            .map(|setback| (setback.to_string(), 1))
            .collect()
    }

    /// Names what it loses that an earlier plan did not.
    pub(super) fn new_loss(&self, before: &PlanFacts) -> Option<String> {
        let set_back = before
            .set_back
            .as_ref()
            .and_then(|agreed| agreed.exceeded_by(&self.set_back()));
        set_back.or_else(|| before.killed.as_ref()?.exceeded_by(&self.killed_by_job()?))
    }

    pub(super) fn kills_more_than(&self, before: &PlanFacts) -> bool {
        self.all_kills()
            .zip(before.kills)
            .is_some_and(|(now, then)| now > then)
    }

    /// The numbers decide for a plan that was recorded without names.
    pub(super) fn is_worse_than(&self, before: &PlanFacts) -> bool {
        self.kills_more_than(before)
            || self
                .at_ms
                .zip(before.at_ms)
                .is_some_and(|(now, then)| now < then)
            || self.setbacks.len() > before.setbacks
            || self.has_holes && !before.has_holes
            || self.soundness == Soundness::Unsound
    }

    pub fn shown(&self) -> ShownPlan {
        let name = match self.way {
            Way::Log => "recover the log",
            Way::Moment => "go back",
            Way::Replay | Way::Adopt | Way::Backup | Way::OtherBackup => "restore a backup",
        };
        ShownPlan {
            name: name.to_owned(),
            title: Some(self.title()),
            what: self.what(),
            costs: self.costs(),
            facts: Some(PlanFacts {
                way: self.way,
                row: self.row(),
                does: Some(self.does()),
                details: self.details(),
                kills: self.all_kills(),

                setbacks: self.setbacks.len(),
                orphans: self.orphans,
                has_holes: self.has_holes,
                holes_from_ms: self.holes_from_ms,
                at_ms: self.at_ms,
                updates: self.updates.join(", "),
                adopts: self.adopts.clone(),
                loses_nothing: self.loses_nothing(),
                completeness: Some(self.completeness()),
                killed: self
                    .killed_by_job()
                    .map(|names| AgreedLosses::new(&names, NAMES_MAX)),
                set_back: Some(AgreedLosses::new(&self.set_back(), NAMES_MAX)),
            }),
        }
    }

    /// Its name in the list of plans.
    fn title(&self) -> String {
        match self.way {
            Way::Log => "recover the log",
            Way::Replay => "backup and later changes",
            Way::Adopt => "backup, and adopt tasks",
            Way::Backup | Way::OtherBackup => "the backup alone",
            Way::Moment => "undo a mistake",
        }
        .to_owned()
    }

    fn does(&self) -> String {
        let work = match self.way {
            Way::Log => "gives every host the log that is left, and needs no backup",
            Way::Replay => "restores the backup, and adds the later changes from the old log",
            Way::Adopt => {
                "restores the backup, and keeps running tasks that it lacks, with their job's last known config"
            }
            Way::Backup | Way::OtherBackup => "restores the backup without later changes",
            Way::Moment => "takes the cluster back to before that change, and loses all later ones",
        };
        let tasks = match (self.all_kills(), self.restarts) {
            _ if self.may_lose_less() => {
                "Its costs do not count the deleted files, which are read after the stop."
                    .to_owned()
            }
            (None, _) => "It is unknown how many tasks are killed.".to_owned(),
            (Some(0), _) => "No task is killed.".to_owned(),
            (Some(_), None) => String::new(),
            (Some(_), Some(0)) => "No killed task starts again.".to_owned(),
            (Some(kills), Some(restarts)) if restarts >= kills => {
                "The killed tasks start again.".to_owned()
            }
            (Some(kills), Some(restarts)) => {
                format!("Of the {kills} killed tasks, only {restarts} will start again.")
            }
        };
        let pauses = text_if(
            self.paused_by_repair > 0,
            format!(
                " It pauses {}.",
                count(self.paused_by_repair, "rolling update")
            ),
        );
        format!("{work}.{pauses} {tasks}")
    }

    /// The reason to recommend it, if it is the best plan.
    pub(super) fn merit(&self) -> &'static str {
        match self.way {
            _ if self.loses_nothing() => "it loses nothing",
            _ if self.orphans > 0 => "most running tasks then have a scheduler",
            _ => "it keeps the most without guessing",
        }
    }

    /// `backup_ms` is the time of the backup that it begins with.
    pub(crate) fn words(&self, backup_ms: Option<i64>) -> PlanWords {
        let backup = format!(
            "the backup{}",
            phrase(" of ", backup_ms.map(short_time), "")
        );
        let state = match self.way {
            Way::Moment => format!("the cluster {}", self.source),
            Way::Log => format!("the log {}", self.source),
            Way::Replay | Way::Adopt => format!("{backup}, {}", self.source),
            Way::Backup | Way::OtherBackup if self.loses_nothing() => {
                format!("{backup}; no job has changed since")
            }
            Way::Backup | Way::OtherBackup => format!("{backup}, without later changes"),
        };
        let guesses = text_if(
            !self.adopts.is_empty(),
            format!(
                "the config of {}{}",
                count(self.adopts.len() as u64, "job"),
                phrase("; ", self.describe_doubts(), "")
            ),
        );
        let since = self
            .holes_from_ms
            .or(backup_ms)
            .map_or_else(|| "the backup".to_owned(), short_time);
        let gap = match self.holes_from_ms {
            Some(_) => format!("any change after {since} that the old log lacks"),
            None if self.is_uncompared => format!("any other change since {since}"),
            None => text_if(self.has_holes, "any change that the old log lacks"),
        };
        PlanWords {
            state,
            guesses,
            doubt_since: (!gap.is_empty()).then_some(since),
            gap,
        }
    }

    pub fn describe(&self) -> String {
        self.shown().describe()
    }

    pub(super) fn what(&self) -> String {
        self.source.clone()
            + &phrase(" (", self.describe_doubts(), ")")
            + &text_if(self.is_paused, ", with its updates paused")
    }

    fn describe_doubts(&self) -> Option<String> {
        let names = self.doubts.iter().first_few(DOUBTS_MAX);
        (!names.is_empty()).then(|| format!("config in doubt: {names}"))
    }

    fn costs(&self) -> String {
        if self.soundness == Soundness::Unsound {
            return "the master refuses it".to_owned();
        }
        format!(
            "kills {}{}{}",
            self.kills.total_with(self.kills_later),
            phrase("; ", self.other_costs(), ""),
            text_if(
                self.may_lose_less(),
                "; this does not count the deleted log files, which are read after the stop"
            )
        )
    }

    fn may_lose_less(&self) -> bool {
        self.awaits_files && !self.loses_nothing()
    }

    /// Only a log's setbacks rank the plans, because the master forgets its kills.
    fn shown_setbacks(&self) -> BTreeSet<Setback> {
        let revived = self.revives.iter().cloned().map(Setback::RevivedJob);
        self.setbacks.iter().cloned().chain(revived).collect()
    }

    fn other_costs(&self) -> Vec<String> {
        let mut costs = Vec::from_iter(self.kill_doubt.clone());
        if self.orphans > 0 {
            costs.push(format!("leaves {} orphaned", self.orphans));
        }
        costs.extend(describe_setbacks(&self.shown_setbacks()));
        match (self.completeness(), &self.lacks) {
            (Completeness::Whole, _) => {}
            (Completeness::Holes, Some(entries)) => costs.push(format!("lacks {entries}")),
            (Completeness::Holes | Completeness::Unknown, _) => {
                let backup_ms = self.base.as_ref().and_then(|base| base.taken_ms);
                let since = match self.way {
                    Way::Backup | Way::OtherBackup => backup_ms,
                    _ if self.is_uncompared => backup_ms,
                    _ => self.holes_from_ms,
                };
                costs.push(since.map_or_else(
                    || "may lose other changes".to_owned(),
                    |since| format!("may lose changes after {}", short_time(since)),
                ));
            }
        }
        costs
    }

    /// `None` if its costs need a sentence.
    fn row(&self) -> Option<PlanRow> {
        let backup = self.base.as_ref().map_or_else(
            || format!("none; {}", self.source),
            |base| base.age() + &text_if(base.is_amended, " + changes"),
        );
        let mut also = self.other_costs();
        if !self.adopts.is_empty() {
            let jobs = count(self.adopts.len() as u64, "job");
            also.insert(0, format!("guesses the configuration of {jobs}"));
        }
        if self.may_lose_less() {
            also.insert(0, "deleted files not counted yet".to_owned());
        }
        Some(PlanRow {
            backup,
            kills: self.all_kills()?.to_string(),
            also: also.iter().joined_or("; ", "no other loss"),
        })
    }

    /// The first jobs and other things that it loses, one in each line.
    fn details(&self) -> String {
        let mut jobs = Vec::from_iter(&self.killed_jobs);
        jobs.sort_by_key(|(_, (tasks, _))| std::cmp::Reverse(tasks));
        let kills = jobs.iter().map(|(job, (tasks, owner))| {
            format!(
                "kills {} of {job}{}",
                count(*tasks, "task"),
                phrase(" (", owner, ")")
            )
        });
        let setbacks = self.shown_setbacks();
        let losses = setbacks
            .iter()
            .map(|setback| match setback {
                Setback::RevivedJob(job) => format!("revives {job}, which was killed or has ended"),
                _ => format!("loses {setback}"),
            })
            .chain(kills);
        let more = (jobs.len() + setbacks.len()).saturating_sub(DETAILS_MAX)
            + self.adopts.len().saturating_sub(DETAILS_MAX);
        let remarks = [
            (more > 0).then(|| format!("and {more} more")),
            self.holes_from_ms.map(|ms| {
                format!(
                    "the log has a gap: other changes after {} may be lost, too",
                    utc_time(ms)
                )
            }),
            (!self.drains.is_empty()).then(|| {
                let agents = self.drains.iter().first_few(DETAILS_MAX);
                format!("resumes the drain of {agents}, which may kill more tasks")
            }),
            (self.paused_by_repair > 0)
                .then(|| format!("pauses {}", count(self.paused_by_repair, "rolling update"))),
            (self.way == Way::Adopt).then(|| super::file::ADOPT_WARNING.to_owned()),
            self.base.as_ref().map(|base| format!("from {}", base.file)),
        ];
        let mut adopts = Vec::from_iter(&self.adopts);
        adopts.sort_by_key(|job| !self.doubts.contains(job));
        let adopts = adopts.into_iter().take(DETAILS_MAX).map(|job| {
            format!(
                "adopts {job}{}",
                text_if(self.doubts.contains(job), ": config in doubt")
            )
        });
        adopts
            .chain(losses.take(DETAILS_MAX))
            .chain(remarks.into_iter().flatten())
            .joined("\n")
    }
}

/// Such as `loses 1 job and 2 other changes` and `revives 3 jobs`.
fn describe_setbacks(setbacks: &BTreeSet<Setback>) -> Vec<String> {
    let nouns: Vec<_> = setbacks
        .iter()
        .filter_map(|setback| {
            Some(match setback {
                Setback::Job(_) => "job",
                Setback::Release(_) => "release",
                Setback::Instances(_) => "job size",
                Setback::Quota(_) => "quota",
                Setback::CronJob(_) => "cron change",
                Setback::RevivedJob(_) => return None,
            })
        })
        .collect();
    let worst = nouns.chunk_by(PartialEq::eq).next().unwrap_or_default();
    let more = (nouns.len() - worst.len()) as u64;
    let lost = phrase(
        "",
        worst.first().map(|noun| count(worst.len() as u64, noun)),
        &text_if(more > 0, format!(" and {}", count(more, "other change"))),
    );
    let revived = (setbacks.len() - nouns.len()) as u64;
    let mut parts = Vec::new();
    if !lost.is_empty() {
        parts.push(format!("loses {lost}"));
    }
    if revived > 0 {
        parts.push(format!("revives {}", count(revived, "job")));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_says_what_is_guessed_and_from_when_changes_may_be_lost() {
        let mut offer = Offer {
            way: Way::Adopt,
            base: Some(BaseBackup {
                file: String::new(),
                age_ms: None,
                taken_ms: Some(0),
                is_amended: true,
            }),
            kills: KillCount::Exact(0),
            has_holes: true,
            holes_from_ms: Some(60_000),
            adopts: vec!["a/b/c".to_owned()],
            ..Offer::default()
        };
        assert_eq!(
            offer.row().unwrap().also,
            "guesses the configuration of 1 job; may lose changes after 1970-01-01 00:01:00 UTC"
        );
        offer.way = Way::Backup;
        assert!(offer.costs().ends_with("after 1970-01-01 00:00:00 UTC"));
    }

    #[test]
    fn a_plan_names_a_killed_job_that_returns() {
        let offer = Offer {
            revives: ["ads/devel/old".to_owned()].into(),
            ..Offer::default()
        };
        assert!(offer.costs().contains("revives 1 job"));
        assert!(offer.details().starts_with("revives ads/devel/old"));
    }

    #[test]
    fn a_plan_says_that_its_costs_lack_the_deleted_files() {
        let mut offer = Offer {
            kills: KillCount::Exact(5),
            awaits_files: true,
            ..Offer::default()
        };
        let texts = |offer: &Offer| [offer.costs(), offer.does(), offer.row().unwrap().also];
        assert!(texts(&offer).iter().all(|text| text.contains("deleted")));
        offer.kills = KillCount::Exact(0);
        assert!(!texts(&offer).iter().any(|text| text.contains("deleted")));
    }

    #[test]
    fn a_backup_that_loses_nothing_lacks_no_later_changes() {
        let mut offer = Offer {
            kills: KillCount::Exact(0),
            ..Offer::default()
        };
        assert_eq!(
            offer.words(None).state,
            "the backup; no job has changed since"
        );
        offer.is_uncompared = true;
        assert_eq!(offer.words(None).state, "the backup, without later changes");
    }
}
