//! The words for an undo: the list of changes, its effects, and how to correct it.

use super::{Offer, sources::short_time};
use crate::outputs::{
    BackupEntry, EarlierBackup, EffectTexts, MomentEntry, RecentChanges, SavedLog, Suspect,
};
use actions::prelude::*;
use aurora::{
    author::Author,
    replay::{Moment, Moments, Series, Setback, UndoEffects},
};
use session::shared_outputs::Correction;
use text::words::count;

/// The journal keeps the newest ones.
const LISTED_MAX: usize = 500;
const NAMED_MAX: usize = 6;
const EARLIER_MAX: usize = 20;

/// `backups` are the usable ones of the log's framework.
pub(super) fn outputs(moments: &Moments, backups: &[BackupEntry]) -> RecentChanges {
    let mistake = moments.mistake();
    // A long mistake is listed from its start.
    let newest = moments
        .all
        .iter()
        .rev()
        .enumerate()
        .take_while(|(later, moment)| {
            *later < LISTED_MAX
                || mistake
                    .as_ref()
                    .is_some_and(|series| moment.position >= series.position())
        });
    let listed: Vec<_> = newest.map(|(_, moment)| moment).collect();
    let series = moments.series();
    let entries: Vec<_> = listed
        .iter()
        .zip(0..)
        .map(|(moment, later)| MomentEntry {
            by: moment.users.iter().joined_or(", ", Author::Unknown.name()),
            undoes: "this change".to_owned()
                + &text_if(later > 0, format!(" and {}", count(later, "later one"))),
            series: series
                .iter()
                .filter(|series| series.0.len() > 1)
                .find_map(|Series(all)| {
                    let index = all
                        .iter()
                        .position(|other| other.position == moment.position)?;
                    Some(format!("{} of {}", index + 1, all.len()))
                }),
            detail_members: ["by", "undoes", "position"].map(str::to_owned).into(),
            ..entry(moment)
        })
        .collect();
    let since_ms = if moments.all.len() > listed.len() {
        listed.iter().filter_map(|moment| moment.at_ms).min()
    } else {
        moments.since_ms
    };
    let named = |series: Series<'_>| Suspect {
        position: series.position(),
        change: text::truncate(&series.describe(), 40, '…'),
    };
    let mistake = mistake.map(named);
    let before_kills = moments.kill_beyond_reach().and_then(|kill| {
        let timed = backups
            .iter()
            .filter_map(|entry| Some((entry.timestamp_ms?, entry)));
        let (at_ms, entry) = timed
            .filter(|(at_ms, _)| *at_ms < kill.first_ms)
            .max_by_key(|(at_ms, _)| *at_ms)?;
        Some(EarlierBackup {
            path: entry.path.clone(),
            sha256: entry.sha256.clone(),
            what: format!("the backup of {}", short_time(at_ms)),
        })
    });
    RecentChanges {
        moments: entries,
        suspect: moments.suspect().map(named),
        offer: match &mistake {
            Some(mistake) => Some(format!("such as “{}”", mistake.change)),
            None => (!listed.is_empty())
                .then(|| format!("shows {}", count(listed.len() as u64, "recent change"))),
        },
        mistake,
        reach: since_ms.map(short_time),
        damage: moments.mass_kill.as_ref().map(|kill| {
            let share = if kill.left == 0 { "All" } else { "Most" };
            let by = text_if(kill.user != aurora::author::ANONYMOUS, format!(" by the user {}", kill.user));
            format!(
                "{share} tasks were killed{by}, starting at {}",
                short_time(kill.first_ms)
            )
        }),
        beyond_reach: moments.kill_beyond_reach().map(|_| {
            "The log no longer reaches back to the first kill, and a later backup lacks the killed tasks.".to_owned()
                + &text_if(
                    before_kills.is_none(),
                    " No usable backup is older: name one with `start --backup`.",
                )
        }),
        before_kills,
    }
}

fn entry(moment: &Moment) -> MomentEntry {
    MomentEntry {
        position: moment.position,
        time: moment.at_ms.map_or("about then".to_owned(), short_time),
        change: moment.deed.describe(),
        name: moment.deed.describe(),
        ..MomentEntry::default()
    }
}

/// `None` without names.
fn sentence(
    label: &str,
    mut names: impl Iterator<Item = impl std::fmt::Display>,
) -> Option<String> {
    let first = names.by_ref().take(NAMED_MAX).joined(", ");
    let more = phrase(
        " and ",
        Some(names.count()).filter(|more| *more > 0),
        " more",
    );
    (!first.is_empty()).then(|| format!("{label}: {first}{more}."))
}

pub(super) fn describe_effects(offer: &Offer) -> EffectTexts {
    let Some(effects) = &offer.undo else {
        return EffectTexts::default();
    };
    let changes = offer
        .setbacks
        .iter()
        .filter(|setback| !matches!(setback, Setback::RevivedJob(_)));
    let tasks = offer
        .killed_jobs
        .iter()
        .map(|(job, (tasks, _))| format!("{} of {job}", count(*tasks, "task")));
    EffectTexts {
        comes_back: sentence("Comes back", effects.back.iter()),
        also_lost: sentence("Lost", changes.map(ToString::to_string).chain(tasks)),
        stays_dead: sentence("Killed earlier, and stays dead", effects.stay_dead.iter()),
    }
}

/// `file` is the backup that the undo restores. `None` if the log has no earlier change.
pub(super) fn correction(
    effects: &UndoEffects,
    file: &str,
    logs: &[SavedLog],
) -> Option<Correction> {
    const NEW: &str = "scheduler-backup-earlier";
    let (position, _) = effects.earlier.first().filter(|_| !logs.is_empty())?;
    let logs = logs
        .iter()
        .map(|log| format!("--log {}", quoted(&log.entries.path)))
        .joined(" ");
    Some(Correction {
        how: String::from(
            "Run these commands where this session began, with the position of the first wrong change after --before. \
             Then choose “another backup”, and the only file whose host is “here”. That kills the tasks that this undo has \
             started, and starts them again: for a quota or a single job, a repair by hand costs less. The next last page lists \
             the wrong change among the lost ones. Nobody should repeat it.",
        ),
        commands: vec![
            format!(
                "firstlight backup replay {} {logs} --before {position} --to {NEW}",
                quoted(file)
            ),
            format!("firstlight start --backup {NEW}"),
        ],
        earlier: effects
            .earlier
            .iter()
            .take(EARLIER_MAX)
            .map(|(position, change)| format!("{position}: {change}"))
            .collect(),
    })
}
