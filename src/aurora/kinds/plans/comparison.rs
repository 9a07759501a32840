//! Compares Aurora's plans, and checks whether a chosen one still stands.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use actions::prelude::*;
use session::plans::{Plan, Soundness, recommend};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Way {
    /// The log, rebuilt from its replicas as it is.
    Log,
    /// The newest backup with the log's later changes, and with repairs.
    Replay,
    /// The same, with running tasks that no log knows.
    Adopt,
    /// The newest backup.
    #[default]
    Backup,
    OtherBackup,
    /// The state just before a change.
    Moment,
}

/// A plan with its costs.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Offer {
    pub way: Way,
    /// Follows the name of the way, such as `with later changes`.
    pub what: String,
    pub costs: String,
    /// The first jobs and other things that it loses, one in each line.
    #[serde(default)]
    pub details: String,
    /// `None` if the master cannot count them.
    pub kills: Option<u64>,
    /// The number of jobs, releases, quotas and cron jobs that go back.
    pub setbacks: usize,
    /// The running tasks of this cluster's other frameworks.
    #[serde(default)]
    pub orphans: u64,
    /// True if entries of the log are missing in it.
    pub has_holes: bool,
    /// The time after which changes may be missing.
    pub holes_from_ms: Option<i64>,
    /// The time of its state.
    pub at_ms: Option<i64>,
    /// The jobs whose updates go on.
    pub updates: String,
    pub adopts: Vec<String>,
    /// The names of the killed tasks and of the setbacks.
    #[serde(skip)]
    pub loses: Option<BTreeSet<String>>,
    #[serde(skip)]
    pub soundness: Soundness,
}

impl Offer {
    pub fn name(&self) -> &'static str {
        match self.way {
            Way::Log => "recover the log",
            Way::Moment => "go back",
            Way::Replay | Way::Adopt | Way::Backup | Way::OtherBackup => "restore a backup",
        }
    }

    pub fn describe(&self) -> String {
        format!("{} {}: {}", self.name(), self.what, self.costs)
    }

    pub fn add_detail(&mut self, line: &str) {
        self.details = format!("{}\n{line}", self.details).trim().to_owned();
    }

    pub fn loses_nothing(&self) -> bool {
        self.kills == Some(0) && self.setbacks == 0 && self.orphans == 0 && !self.has_holes
    }

    fn costs_more_than(&self, before: &Self) -> bool {
        self.kills
            .zip(before.kills)
            .is_some_and(|(now, then)| now > then)
            || self
                .at_ms
                .zip(before.at_ms)
                .is_some_and(|(now, then)| now < then)
            || self.setbacks > before.setbacks
            || self.has_holes && !before.has_holes
            || self.soundness == Soundness::Unsound
    }

    fn output(&self) -> Value {
        let mut output = json!(self);
        add_member(&mut output, "name", self.name().into());
        add_member(
            &mut output,
            "loses_nothing",
            yes_no(self.loses_nothing()).into(),
        );
        output
    }
}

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

/// What the engineer has chosen before the stop.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Chosen {
    pub plan: Offer,
    pub was_best: bool,
    /// The digest of an [`Way::OtherBackup`].
    pub backup: Option<String>,
    /// The position of a [`Way::Moment`].
    pub position: Option<u64>,
    /// The path of the best backup at that time.
    pub base: Option<String>,
}

impl Chosen {
    /// Takes a plan from the outputs of a comparison. `restore` means the first one.
    pub fn from_outputs(outputs: &Value, member: &str) -> Option<Self> {
        let plan =
            Offer::deserialize(outputs.get(if member == "restore" { "first" } else { member })?)
                .ok()?;
        Some(Self {
            was_best: outputs["best"] == json!(plan.way),
            plan,
            backup: None,
            position: None,
            base: outputs["best_backup"].as_str().map(str::to_owned),
        })
    }

    pub fn outputs(&self) -> Value {
        let mut outputs = json!(self);
        add_member(&mut outputs, "plan", self.plan.output());
        outputs
    }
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
                loses: offer.loses.clone(),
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
        let before = &chosen.plan;
        let now = self
            .best()
            .filter(|_| chosen.was_best)
            .or(self.offer(before.way));
        // On a running cluster, changes and backups keep coming until the stop.
        let is_same = |now: &Offer| {
            now.way == before.way
                // The file of the replay has been copied to a host, and is now the newest backup.
                || (before.way, now.way) == (Way::Replay, Way::Backup) && now.at_ms.is_some() && now.at_ms == before.at_ms
                || before.loses_nothing()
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
            Some(now) if now.costs_more_than(before) => {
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
            Some(format!("You chose to {}. {why}.", before.describe())),
        )
    }

    pub fn outputs(&self, chosen: Option<&Chosen>) -> Value {
        let first = self.first();
        let other = |way| {
            self.offer(way)
                .filter(|_| first.is_none_or(|first| first.way != way))
                .map(Offer::output)
        };
        let (now, differs) = chosen
            .map(|chosen| self.revisit(chosen))
            .unwrap_or_default();

        let survivor = now.map(|now| match now.way {
            Way::Log => "copy",
            way if self.best().is_some_and(|best| {
                best.way != Way::Log && [best.way, Way::Adopt].contains(&way)
            }) =>
            {
                "repair"
            }
            _ => "restore",
        });
        let none = json!({ "name": "restore a backup", "what": "NONE IS USABLE", "costs": "first copy one to a host" });
        let mut outputs = json!({
            "best": self.best().map_or("none".into(), |best| json!(best.way)), "no_recommendation": self.why_none_is_best(),
            "first": first.map_or(none, Offer::output), "adopt": other(Way::Adopt), "log": other(Way::Log), "backup": other(Way::Backup),
            "stands": yes_no(now.is_some() && differs.is_none()), "differs": differs, "survivor": survivor,
        });
        if let Value::Object(members) = &mut outputs {
            members.retain(|_, value| !value.is_null());
        }
        outputs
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

    #[test]
    fn a_replay_whose_gap_has_grown_is_asked_about_again() {
        let replay = |from_ms| Offer {
            way: Way::Replay,
            has_holes: true,
            holes_from_ms: Some(from_ms),
            ..Offer::default()
        };
        let chosen = Chosen {
            plan: replay(2),
            was_best: false,
            backup: None,
            position: None,
            base: None,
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
