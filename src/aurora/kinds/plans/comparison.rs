//! Compares Aurora's plans, and checks whether a chosen one still stands.

use super::Offer;
use crate::outputs::{BackupEntry, BaseFile, Chosen, PlansOutputs, ShownPlan, SurvivorUse, Way};
use session::plans::{Plan, Soundness, recommend};

/// How a rebuilt log relates to the newest backup, and to the replay.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum LogPlace {
    /// It has the changes of both.
    #[default]
    Ahead,
    /// The replay also has entries of an excluded host.
    BehindReplay,
    BehindBackup,
    /// It is of another history than the backup.
    Apart,
}

#[derive(Debug, Default)]
pub struct Comparison {
    pub offers: Vec<Offer>,
    pub log_place: LogPlace,
    /// Why a plan is missing that would probably be better than these.
    pub unbuilt: Option<String>,
}

impl Comparison {
    pub fn offer(&self, way: Way) -> Option<&Offer> {
        self.offers.iter().find(|offer| offer.way == way)
    }

    /// Adoption is a guess, and only the engineer knows a reason for an earlier state. So these never compete.
    pub fn best(&self) -> Option<&Offer> {
        use LogPlace::{Ahead, BehindBackup, BehindReplay};
        let competing = [Way::Log, Way::Backup, Way::Replay]
            .into_iter()
            .filter_map(|way| self.offer(way));
        let plans: Vec<_> = competing
            .map(|offer| Plan {
                id: offer.way,
                soundness: offer.soundness,
                loses: offer.loses(),
                contains: match (offer.way, self.log_place) {
                    (Way::Log, Ahead) => vec![Way::Replay, Way::Backup],
                    (Way::Replay, BehindReplay | BehindBackup) => vec![Way::Log, Way::Backup],
                    (Way::Log, BehindReplay) | (Way::Replay, _) => vec![Way::Backup],
                    (Way::Backup, BehindBackup) => vec![Way::Log],
                    _ => Vec::new(),
                },
            })
            .collect();
        self.offer(recommend(&plans)?.id)
            .filter(|best| best.way == Way::Log || self.unbuilt.is_none())
    }

    /// The plan at the top of the list, also if none is recommended.
    pub fn first(&self) -> Option<&Offer> {
        self.best().or_else(|| {
            [Way::Log, Way::Replay, Way::Backup]
                .into_iter()
                .find_map(|way| self.offer(way))
        })
    }

    /// Says what the engineer has to find out.
    fn why_none_is_best(&self) -> Option<String> {
        let why = match &self.unbuilt {
            _ if self.best().is_some()
                || self
                    .offers
                    .iter()
                    .all(|offer| offer.soundness == Soundness::Unsound) =>
            {
                return None;
            }
            Some(why) => format!("the log's later changes could not be added, because {why}"),
            None => "the log and the backup have different histories. Find out which one ran last"
                .to_owned(),
        };
        Some(format!("No plan is recommended: {why}."))
    }

    /// Returns the plan to go on with, and why the engineer has to be asked again, if so.
    pub fn revisit(&self, chosen: &Chosen) -> (Option<&Offer>, Option<String>) {
        let Some(before) = &chosen.plan.facts else {
            return (None, None);
        };
        let now = self
            .best()
            .filter(|_| chosen.was_best)
            .or(self.offer(before.way));
        // On a running cluster, changes and backups keep coming until the stop.
        let is_same = |now: &Offer| {
            now.way == before.way
                // The file of the replay has been copied to a host, and is now the newest backup.
                || (before.way, now.way) == (Way::Replay, Way::Backup) && now.at_ms.is_some() && now.at_ms == before.at_ms
                || before.loses_nothing
                    && now.loses_nothing()
                    && ![now.way, before.way].contains(&Way::Log)
        };
        let why = match now {
            None => "That is no longer possible".to_owned(),
            Some(now)
                if before.way == Way::Backup && now.at_ms.is_some() && now.at_ms < before.at_ms =>
            {
                format!(
                    "That file is gone or damaged. You can still {}",
                    now.describe()
                )
            }
            Some(now) if !is_same(now) => format!("Now the best plan is to {}", now.describe()),
            Some(now)
                if let Some(best) = self.best()
                    && chosen.named_best
                    && best.way != now.way
                    && !now.loses_nothing() =>
            {
                format!("Now the best plan is to {}", best.describe())
            }
            Some(now) if let Some(loss) = now.new_loss(before) => format!(
                "The plan has become worse, and loses {loss}: {}",
                now.describe()
            ),
            Some(now) if now.is_worse_than(before) => {
                format!("The plan has become worse: {}", now.describe())
            }
            Some(now)
                if now
                    .holes_from_ms
                    .zip(before.holes_from_ms)
                    .is_some_and(|(now, then)| now < then) =>
            {
                format!(
                    "It may now also lack earlier changes, perhaps because a backup is damaged. You can still {}",
                    now.describe()
                )
            }
            Some(_) if chosen.was_best && self.best().is_none() => {
                "It may no longer be the best plan".to_owned()
            }
            Some(_) => return (now, None),
        };
        (
            now,
            Some(format!("You chose to {}. {why}.", chosen.plan.describe())),
        )
    }

    /// True if the choice stands for the best plan, and that is now another one, which loses no more.
    fn has_better(&self, chosen: &Chosen) -> bool {
        let Some((best, before)) = self.best().zip(chosen.plan.facts.as_ref()) else {
            return false;
        };
        // A gap is no new loss if the earlier plan lacked every later change.
        let is_worse = if before.way == Way::Backup {
            best.kills_more_than(before) || best.at_ms < before.at_ms && best.way != Way::Log
        } else {
            best.is_worse_than(before) || best.new_loss(before).is_some()
        };
        chosen.was_best && best.way != before.way && !is_worse
    }

    /// Says if the chosen plan would now begin with other contents. A newer backup that leads to the same state does not count.
    pub fn other_base(
        &self,
        chosen: &Chosen,
        now: &BaseFile,
        listed: &[BackupEntry],
    ) -> Option<String> {
        let (before, offer) = (chosen.base_file.as_ref()?, self.revisit(chosen).0?);
        let is_same_state = now.timestamp_ms > before.timestamp_ms
            && (offer.way == Way::Moment || offer.loses_nothing());
        let uses_base = !matches!(offer.way, Way::Log | Way::OtherBackup);
        (uses_base && now.sha256 != before.sha256 && !is_same_state).then(|| {
            if before.what == now.what {
                return format!("The file of your plan has changed: {}.", now.what);
            }
            let entry = listed
                .iter()
                .find(|entry| BaseFile::of(entry).what == before.what);
            let fate = match entry {
                Some(entry) if entry.fit => "",
                Some(_) => ", which is DAMAGED or cannot be read",
                None => ", which is no longer listed",
            };
            format!(
                "Your plan began with {}{fate}. It would now begin with another file: {}.",
                before.what, now.what
            )
        })
    }

    pub fn outputs(&self, chosen: Option<&Chosen>) -> PlansOutputs {
        let first = self.first();
        let other = |way| {
            self.offer(way)
                .filter(|_| first.is_none_or(|first| first.way != way))
                .map(Offer::shown)
        };
        let (now, differs) = chosen.map_or_default(|chosen| self.revisit(chosen));

        let survivor = now.map(|now| match now.way {
            Way::Log => SurvivorUse::Copy,
            way if self.best().is_some_and(|best| {
                best.way != Way::Log && [best.way, Way::Adopt].contains(&way)
            }) =>
            {
                SurvivorUse::Repair
            }
            _ => SurvivorUse::Restore,
        });
        let none = ShownPlan {
            name: "restore a backup".to_owned(),
            title: Some("restore a backup".to_owned()),
            what: "none is usable".to_owned(),
            costs: "first copy one to a host".to_owned(),
            facts: None,
        };
        PlansOutputs {
            best: self.best().map(|best| best.way),
            why_best: self.best().map(|best| best.merit().to_owned()),
            backup_age: self
                .offers
                .iter()
                .find_map(|offer| offer.base.as_ref())
                .map(super::offer::BaseBackup::age_and_time),
            no_recommendation: self.why_none_is_best(),
            first: first.map_or(none, Offer::shown),
            adopt: other(Way::Adopt),
            log: other(Way::Log),
            backup: other(Way::Backup),
            replay: other(Way::Replay),
            stands: now.is_some() && differs.is_none(),
            better: differs.is_some() && chosen.is_some_and(|chosen| self.has_better(chosen)),
            differs,
            survivor,
            ..PlansOutputs::default()
        }
    }
}

/// Returns the index of the best of these backups, each with its time. A newer one contains the older ones.
pub fn best_backup(backups: &[(Soundness, Option<i64>)]) -> Option<usize> {
    let all = || backups.iter().enumerate();
    let plans: Vec<_> = all()
        .map(|(id, (soundness, at_ms))| Plan {
            id,
            soundness: *soundness,
            loses: None,
            contains: all()
                .filter(|(_, (_, other))| other <= at_ms)
                .map(|(id, _)| id)
                .collect(),
        })
        .collect();
    recommend(&plans).map(|plan| plan.id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outputs::KillCount;
    use aurora::replay::Setback;

    fn only(offer: Offer) -> Comparison {
        Comparison {
            offers: vec![offer],
            ..Comparison::default()
        }
    }

    #[test]
    fn a_base_backup_is_known_by_its_contents() {
        let file = |what: &str, sha256: &str| BaseFile {
            what: what.to_owned(),
            sha256: Some(sha256.to_owned()),
            timestamp_ms: Some(1),
        };
        let plans = only(Offer::default());
        let outputs = PlansOutputs {
            base_file: Some(file("b on s1", "aa")),
            ..plans.outputs(None)
        };
        let chosen = outputs.choose("restore").unwrap();
        let said = |now, listed| plans.other_base(&chosen, &now, listed);
        assert_eq!(said(file("b on s2", "aa"), &[]), None);
        assert!(
            said(file("b on s1", "bb"), &[])
                .unwrap()
                .contains("has changed")
        );
        assert!(
            said(file("a on s1", "bb"), &[])
                .unwrap()
                .contains("no longer listed")
        );
        let damaged = [BackupEntry {
            host: "s1".into(),
            name: "b".to_owned(),
            fit: false,
            ..BackupEntry::default()
        }];
        let text = said(file("a on s1", "bb"), &damaged).unwrap();
        assert!(text.contains("b on s1, which is DAMAGED"), "{text}");
    }

    #[test]
    fn another_loss_of_the_same_size_is_asked_about_again() {
        let losing = |job: &str, tasks, role: &str| {
            only(Offer {
                kills: KillCount::Exact(tasks),
                killed_jobs: [(job.to_owned(), (tasks, None))].into(),
                setbacks: [Setback::Quota(role.to_owned())].into(),
                ..Offer::default()
            })
        };
        let chosen = losing("a/test/toy", 2, "a")
            .outputs(None)
            .choose("restore")
            .unwrap();
        let why = |now: Comparison| now.revisit(&chosen).1;
        assert_eq!(why(losing("a/test/toy", 1, "a")), None);
        assert!(
            why(losing("www/prod/shop", 2, "a"))
                .unwrap()
                .contains("www/prod/shop")
        );
        assert!(
            why(losing("a/test/toy", 2, "www"))
                .unwrap()
                .contains("quota of www")
        );
    }

    #[test]
    fn a_plan_that_may_lack_changes_never_loses_nothing() {
        let plan = |is_uncompared| Offer {
            kills: KillCount::Exact(0),
            is_uncompared,
            ..Offer::default()
        };
        assert!(plan(false).loses_nothing() && !plan(true).loses_nothing());
    }

    #[test]
    fn every_plan_can_be_named_and_then_stays_the_plan() {
        let ways = [
            ("log", Way::Log),
            ("replay", Way::Replay),
            ("adopt", Way::Adopt),
            ("backup", Way::Backup),
        ];
        let offer = |way| Offer {
            way,
            ..Offer::default()
        };
        let all = Comparison {
            offers: ways.map(|(_, way)| offer(way)).into(),
            ..Comparison::default()
        };
        for (name, way) in ways {
            let (now, differs) = all.revisit(&all.outputs(None).choose(name).unwrap());
            assert_eq!((now.unwrap().way, differs), (way, None));
        }
    }

    #[test]
    fn only_an_unnamed_plan_follows_a_better_one() {
        let offer = |way, tasks| Offer {
            way,
            kills: KillCount::Exact(tasks),
            at_ms: Some(1),
            ..Offer::default()
        };
        let chosen = |name, way| only(offer(way, 3)).outputs(None).choose(name).unwrap();
        let after = |chosen, offers: Vec<_>| {
            let outputs = Comparison {
                offers,
                ..Comparison::default()
            }
            .outputs(Some(&chosen));
            (outputs.stands, outputs.better)
        };
        let gains = || vec![offer(Way::Backup, 3), offer(Way::Replay, 0)];
        assert_eq!(
            after(chosen("restore", Way::Backup), gains()),
            (false, true)
        );
        assert_eq!(
            after(chosen("backup", Way::Backup), gains()),
            (false, false)
        );
        let loses = vec![Offer {
            at_ms: Some(0),
            ..offer(Way::Backup, 7)
        }];
        assert_eq!(after(chosen("restore", Way::Replay), loses), (false, false));
    }

    #[test]
    fn a_replay_whose_gap_has_grown_is_asked_about_again() {
        let replay = |from_ms| Offer {
            way: Way::Replay,
            has_holes: true,
            holes_from_ms: Some(from_ms),
            ..Offer::default()
        };
        let chosen = Chosen {
            plan: replay(2).shown(),
            ..Chosen::default()
        };
        let asks = [1, 2, 3].map(|from_ms| {
            Comparison {
                offers: vec![replay(from_ms)],
                ..Comparison::default()
            }
            .revisit(&chosen)
            .1
            .is_some()
        });
        assert_eq!(asks, [true, false, false]);
    }
}
