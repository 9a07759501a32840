//! Groups changes into series, such as those of one script, and says what an undo does to them.

use std::collections::{BTreeMap, BTreeSet};

use super::{Deed, Moment, Moments, Wanted, moments::ONE_CHANGE_MS};
use crate::author::ANONYMOUS;

/// A script that waits for each job to end makes pauses up to this long.
pub(super) const PAUSE_MAX_MS: i64 = 120_000;

/// Kills and removed cron jobs that belong together, the oldest first. Any other change stands alone.
#[derive(Debug)]
pub struct Series<'a>(pub Vec<&'a Moment>);

impl Series<'_> {
    pub fn position(&self) -> u64 {
        self.0.first().map_or(0, |first| first.position)
    }

    fn kills(&self) -> u64 {
        self.0.iter().map(|moment| moment.deed.kills()).sum()
    }

    pub fn describe(&self) -> String {
        let mut all = BTreeMap::new();
        for moment in &self.0 {
            if let Deed::Killed(jobs) = &moment.deed {
                for (job, tasks) in jobs {
                    *all.entry(job.clone()).or_default() += tasks;
                }
            }
        }
        match self.0.first() {
            Some(first) if all.is_empty() => first.deed.describe(),
            _ => Deed::Killed(all).describe(),
        }
    }

    /// True if it may be an update, or the work of several people who share one name.
    fn is_unclear(&self) -> bool {
        let kills = || {
            self.0
                .iter()
                .filter(|moment| moment.users.contains(ANONYMOUS))
        };
        let has_pause = kills().zip(kills().skip(1)).any(|(one, next)| {
            next.from_ms
                .zip(one.until_ms)
                .is_some_and(|(now, then)| now.saturating_sub(then) > ONE_CHANGE_MS)
        });
        has_pause || self.0.iter().any(|moment| moment.may_be_update)
    }

    /// A change without a time counts as late as it can have been, so that an undo rather begins too early.
    fn goes_on_with(&self, next: &Moment) -> bool {
        let mut known = self
            .0
            .iter()
            .rev()
            .filter(|moment| !moment.users.is_empty());
        let is_same_user = next.users.is_empty()
            || known
                .next()
                .is_none_or(|last| !last.users.is_disjoint(&next.users));
        self.0.last().is_some_and(|last| {
            let times = next
                .from_ms
                .or(next.until_ms)
                .zip(last.until_ms.max(last.from_ms));
            last.removes()
                && next.removes()
                && times.is_none_or(|(now, then)| now.saturating_sub(then) <= PAUSE_MAX_MS)
        }) && is_same_user
    }
}

impl Moment {
    fn removes(&self) -> bool {
        !matches!(self.deed, Deed::Other(_))
    }
}

/// What going back to a position means for the jobs.
#[derive(Debug, Clone, Default)]
pub struct UndoEffects {
    /// The jobs and roles that only the chosen change and the rest of its series have changed.
    pub undone: BTreeSet<String>,
    /// Those that other people's changes have touched since.
    pub also_changed: BTreeSet<String>,
    /// The jobs that get killed tasks or a schedule back.
    pub back: BTreeSet<String>,
    /// The jobs that were killed shortly before the position.
    pub stay_dead: BTreeSet<String>,
    /// The positions and the texts of the changes before it, the newest first.
    pub earlier: Vec<(u64, String)>,
}

impl Moments {
    /// Other people's changes in between do not end a series.
    pub fn series(&self) -> Vec<Series<'_>> {
        let mut all: Vec<Series<'_>> = Vec::new();
        for moment in &self.all {
            match all
                .iter_mut()
                .rev()
                .find(|series| series.goes_on_with(moment))
            {
                Some(series) => series.0.push(moment),
                None => all.push(Series(vec![moment])),
            }
        }
        all
    }

    /// The series that killed the most, or else the last one.
    pub fn suspect(&self) -> Option<Series<'_>> {
        self.series().into_iter().max_by_key(Series::kills)
    }

    /// The suspect, if it stands out: it has killed twice as much as any other series, and more than any listed update.
    pub fn mistake(&self) -> Option<Series<'_>> {
        let suspect = self
            .suspect()
            .filter(|_| self.kill_beyond_reach().is_none())?;
        if suspect.is_unclear() && self.mass_kill.is_none() {
            return None;
        }
        let rival = |other: &Series<'_>| {
            let jobs = other
                .0
                .iter()
                .filter(|moment| !moment.removes())
                .flat_map(|moment| &moment.subjects);
            let replaced = jobs.filter_map(|job| self.replaced.get(job)).sum::<u64>();
            other.position() != suspect.position()
                && (other.kills() * 2 > suspect.kills()
                    || replaced >= suspect.kills() && self.mass_kill.is_none())
        };
        (!self.series().iter().any(rival)).then_some(suspect)
    }

    /// `state` is the one just before the position.
    pub fn undo(&self, position: u64, state: &Wanted) -> UndoEffects {
        let mut effects = UndoEffects::default();
        for Series(moments) in self.series() {
            let is_chosen = moments.iter().any(|moment| moment.position == position);
            for moment in moments {
                let subjects = || moment.subjects.iter().cloned();
                let removed = subjects().filter(|_| moment.removes());
                if moment.position < position {
                    effects.stay_dead.extend(removed);
                    continue;
                }
                effects
                    .back
                    .extend(removed.filter(|job| state.has_job(job)));
                if is_chosen {
                    effects.undone.extend(subjects());
                } else {
                    effects.also_changed.extend(subjects());
                }
            }
        }
        let truncated = self
            .recent_kills
            .iter()
            .filter(|kill| Some(kill.at_ms) < self.since_ms);
        effects
            .stay_dead
            .extend(truncated.map(|kill| kill.job.clone()));
        effects.stay_dead.retain(|job| !state.has_job(job));
        effects
            .undone
            .retain(|name| !effects.also_changed.contains(name));
        let earlier = self
            .all
            .iter()
            .rev()
            .filter(|moment| moment.position < position);
        effects.earlier = earlier
            .map(|moment| (moment.position, moment.deed.describe()))
            .collect();
        effects
    }
}
