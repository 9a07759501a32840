//! The costs of a restore as short rows, for the page that confirms it and for the last page.

use std::collections::BTreeSet;

use super::{aftermath::resumed, impact::jobs_with_kills, owners::role_of};
use crate::outputs::{CostRows, KillCount, PlanWords};
use actions::prelude::*;
use aurora::{
    impact::{RestoreImpact, RevertedChange, TaskFate},
    replay::Setback,
};
use text::words::count;

/// A row counts the others. The pane and the report name them.
const NAMED_MAX: usize = 3;

/// `gone` are the jobs that the restored state lacks.
pub(super) fn cost_rows(
    impact: &RestoreImpact,
    plan: PlanWords,
    gone: &[String],
    setbacks: &[Setback],
    orphans: u64,
    owners: &[&str],
    reconciles_after_ms: Option<u64>,
) -> CostRows {
    let jobs = gone.iter().map(|job| format!("the job {job}"));
    let changes = setbacks
        .iter()
        .filter(|setback| !matches!(setback, Setback::Job(_) | Setback::RevivedJob(_)));
    let revived = setbacks
        .iter()
        .filter(|setback| matches!(setback, Setback::RevivedJob(_)))
        .map(Setback::subject);
    let drains = resumed(&impact.reverted.maintenance)
        .iter()
        .first_few(NAMED_MAX);
    let mut resumes = parts([
        updates(impact, RevertedChange::Resumes),
        text_if(!drains.is_empty(), format!("the drain of {drains}")),
    ]);
    if !resumes.is_empty() {
        resumes += ", which may kill more tasks";
    }
    let doubt = phrase("", impact.backup.unknown.doubt(), " tasks");
    CostRows {
        restores: plan.state,
        guesses: plan.guesses,
        kills: kills(impact, reconciles_after_ms),
        loses: parts([
            jobs.first_few(NAMED_MAX),
            changes.first_few(NAMED_MAX),
            plan.gap,
        ]),
        revives: revived.first_few(NAMED_MAX),
        orphans: text_if(
            orphans > 0,
            format!("{} of another framework", count(orphans, "task")),
        ),
        resumes: parts([resumes, doubt]),
        pauses: updates(impact, RevertedChange::Stays),
        tell: owners.iter().first_few(NAMED_MAX),
    }
}

fn parts<const N: usize>(all: [String; N]) -> String {
    all.iter().filter(|part| !part.is_empty()).joined("; ")
}

fn kills(impact: &RestoreImpact, reconciles_after_ms: Option<u64>) -> String {
    let later = impact.counts.get(TaskFate::PendingRuns);
    let total = KillCount::new(impact).total_with(later);
    let killed = jobs_with_kills(impact);
    let roles: BTreeSet<_> = killed.iter().map(|(job, _)| role_of(&job.job)).collect();
    if roles.is_empty() {
        return total;
    }
    let when = if later > 0 { " or later" } else { "" };
    format!(
        "{total} of {}, {}{when}",
        roles.iter().first_few(NAMED_MAX),
        impact.kill_time_after(reconciles_after_ms)
    )
}

fn updates(impact: &RestoreImpact, change: RevertedChange) -> String {
    let all = impact
        .reverted
        .updates
        .items
        .iter()
        .filter(|item| item.change == change && !super::aftermath::is_paused_by_owner(item));
    // The name of an update is its job and its id.
    let jobs: Vec<_> = all.filter_map(|item| item.name.split(' ').next()).collect();
    match jobs.as_slice() {
        [] => String::new(),
        [job] => format!("the update of {job}"),
        _ => format!("the updates of {}", jobs.iter().first_few(NAMED_MAX)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use aurora::impact::{BackupSide, LiveSide, assess};

    #[test]
    fn kills_have_the_time_of_the_sites_flags() {
        let mut impact = assess(
            &BackupSide::default(),
            &LiveSide::without_answers(String::new()),
        );
        impact.counts = serde_json::from_str(r#"{"killed": 1}"#).unwrap();
        impact.by_job.push(aurora::impact::JobGroup {
            job: "search/prod/a".to_owned(),
            counts: serde_json::from_str(r#"{"killed": 1}"#).unwrap(),
            ..Default::default()
        });
        for (delay_ms, time) in [
            (Some(35 * 60_000), "35m after the start"),
            (Some(0), "right after the start"),
            (None, "at the first implicit reconciliation"),
        ] {
            let text = kills(&impact, delay_ms);
            assert!(text.ends_with(&format!("of search, {time}")), "{text}");
        }
    }

    #[test]
    fn every_kind_of_loss_has_its_words_and_unknown_kills_are_not_zero() {
        let impact = assess(
            &BackupSide::default(),
            &LiveSide::without_answers(String::new()),
        );
        let gone = ["a/b/1", "a/b/2", "a/b/3", "a/b/4"].map(str::to_owned);
        let plan = PlanWords {
            gap: "a gap".to_owned(),
            ..PlanWords::default()
        };
        let rows = cost_rows(
            &impact,
            plan,
            &gone,
            &[
                Setback::Quota("www".to_owned()),
                Setback::RevivedJob("a/b/old".to_owned()),
            ],
            2,
            &[],
            None,
        );
        assert_eq!(rows.kills, "an unknown number of tasks");
        assert_eq!(rows.revives, "a/b/old");
        assert_eq!(rows.orphans, "2 tasks of another framework");
        for part in ["a/b/3 and 1 more", "quota of www", "a gap"] {
            assert!(rows.loses.contains(part), "{}", rows.loses);
        }
    }
}
