//! Compares a state with the running tasks and with the newest state that a log knows.

use std::collections::BTreeSet;

use super::{Offer, Way};
use crate::{
    aftermath::resumed,
    frameworks::describe_orphans,
    impact::{describe_listed_kills, framework_refusal, kills_of_impact, lost_jobs, refusal},
    kill_count::KillCount,
};
use actions::prelude::*;
use aurora::{
    impact::{BackupSide, LiveSide, TaskFate, predict},
    replay::Setback,
};
use session::plans::Soundness;
use text::words::count;

#[derive(Clone)]
pub(super) struct Costs {
    pub offer: Offer,
    pub setbacks: BTreeSet<Setback>,
    /// For the list of backups.
    pub impact: String,
    /// The outputs `total` and `kills` of `impact`, which the commit's phrase has.
    pub counts: Value,
    /// `None` if the master cannot name them all.
    pub killed: Option<BTreeSet<String>>,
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
        let (listed, number) = (kills_of_impact(&impact), KillCount::new(&impact));
        let total = number.total_with(impact.counts.get(TaskFate::PendingRuns));
        let killed = matches!(number, KillCount::Exact(_)).then(|| prediction.killed_ids());
        // Without a log, only their running tasks show newer jobs.
        setbacks.extend(lost_jobs(&impact).into_iter().map(Setback::Job));
        let is_refused = refusal(&impact).is_some();
        let updates = resumed(&impact.reverted.updates);
        let orphans = live.orphans_with(side.framework_id.as_deref());
        let offer = Offer {
            way,
            orphans,
            what,
            costs: if is_refused {
                "the master REFUSES it".to_owned()
            } else {
                format!(
                    "kills {total}{}{}",
                    describe_orphans(orphans),
                    describe_setbacks(&setbacks)
                )
            },
            kills: listed
                .as_ref()
                .ok()
                .and_then(|(kills, _, is_exact)| is_exact.then_some(*kills)),
            setbacks: setbacks.len(),
            details: describe_details(&impact, &setbacks),
            at_ms: side.timestamp_ms,
            updates: updates
                .iter()
                .filter_map(|name| name.split(' ').next())
                .joined(", "),
            loses: killed.as_ref().map(|killed| {
                killed
                    .iter()
                    .cloned()
                    .chain(setbacks.iter().map(ToString::to_string))
                    .collect()
            }),
            soundness: if is_refused {
                Soundness::Unsound
            } else {
                Soundness::Sound
            },
            ..Offer::default()
        };
        Self {
            offer,
            setbacks,
            impact: describe_listed_kills(&listed) + &describe_orphans(orphans),
            counts: json!({ "total": total, "kills": number.to_output() }),
            killed,
        }
    }

    /// The plan, and each of its setbacks by name.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        let setbacks = self
            .setbacks
            .iter()
            .take(NAMED_MAX)
            .map(|setback| clean::line(format!("- loses {setback}")));
        let more = self.setbacks.len().saturating_sub(NAMED_MAX);
        [self.offer.describe()]
            .into_iter()
            .chain(setbacks)
            .chain((more > 0).then(|| format!("- and {more} more")))
    }

    /// Says what it keeps that another plan loses.
    pub fn saves(&self, other: &Self) -> Option<String> {
        let tasks = other
            .killed
            .as_ref()
            .zip(self.killed.as_ref())
            .map_or(0, |(theirs, own)| theirs.difference(own).count());
        let mut names = other
            .setbacks
            .difference(&self.setbacks)
            .map(ToString::to_string);
        let mut parts = Vec::from_iter((tasks > 0).then(|| count(tasks as u64, "running task")));
        parts.extend(names.by_ref().take(2));
        parts.extend(
            Some(names.count())
                .filter(|more| *more > 0)
                .map(|more| format!("and {more} more")),
        );
        (!parts.is_empty()).then(|| clean::line(parts.join(", ")))
    }
}

fn describe_details(
    impact: &aurora::impact::RestoreImpact,
    setbacks: &BTreeSet<Setback>,
) -> String {
    const LINES_MAX: usize = 12;
    let jobs = crate::impact::jobs_with_kills(impact);
    let kills = jobs.iter().map(|(job, kills)| {
        format!(
            "kills {} of {}{}",
            count(*kills, "task"),
            job.job,
            phrase(" (", job.owners.first(), ")")
        )
    });
    let more = (jobs.len() + setbacks.len()).saturating_sub(LINES_MAX);
    let lines = setbacks
        .iter()
        .map(|setback| format!("loses {setback}"))
        .chain(kills)
        .take(LINES_MAX);
    lines
        .map(clean::line)
        .chain((more > 0).then(|| format!("and {more} more")))
        .joined("\n")
}

/// The journal keeps this many names of each plan.
const NAMED_MAX: usize = 50;

/// Such as `; loses 1 job and 2 other changes; revives 3 jobs`.
fn describe_setbacks(setbacks: &BTreeSet<Setback>) -> String {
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
    text_if(!lost.is_empty(), format!("; loses {lost}"))
        + &text_if(revived > 0, format!("; revives {}", count(revived, "job")))
}

/// Describes the outputs of `rebuilt_log`. Only a replay finds and repairs what lost entries leave behind.
pub fn of_log(rebuilt: &Value) -> Option<Offer> {
    let (kills, has_holes) = (rebuilt["kills"].as_u64(), rebuilt["whole"] != "yes");
    let total = kills
        .map_or(KillCount::Unknown, KillCount::Exact)
        .total_with(0);
    let lacks = phrase(
        "; lacks ",
        rebuilt["loses"].as_str().filter(|_| has_holes),
        "",
    );
    let orphans = rebuilt["orphans"].as_u64().unwrap_or(0);
    (rebuilt["fit"] == "yes").then(|| Offer {
        orphans,
        way: Way::Log,
        what: phrase("from ", rebuilt["from"].as_str(), ""),
        costs: format!("kills {total}{}{lacks}", describe_orphans(orphans)),
        kills,
        has_holes,
        soundness: if has_holes {
            Soundness::Unknown
        } else {
            Soundness::Sound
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
