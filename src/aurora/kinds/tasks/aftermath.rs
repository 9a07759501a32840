//! What a restore leaves for people to do: stop the updates and drains that resume.

use std::collections::BTreeSet;

use crate::{client::SchedulerClient, schedulers::api::change_error};
use actions::prelude::*;
use aurora::{
    impact::{RevertedChange, RevertedSection},
    releases::ReleaseWords,
    types::{JobUpdateQuery, JobUpdateStatus, JobUpdateSummary},
};
use text::words::count;

/// The report lists all paused updates.
const PAUSED_MAX: usize = 2;

/// The names of the updates or drains that continue after a restore.
pub(crate) fn resumed(section: &RevertedSection) -> Vec<String> {
    let items = section
        .items
        .iter()
        .filter(|item| item.change == RevertedChange::Resumes);
    items.map(|item| item.name.clone()).collect()
}

/// Its owner has reasons for that, so nobody is told to resume it.
pub(crate) fn is_paused_by_owner(update: &aurora::impact::RevertedItem) -> bool {
    update.change == RevertedChange::Stays && !update.is_own_pause
}

/// Names the jobs whose updates stay paused, in a sentence. Empty if there are none.
pub(crate) fn describe_paused(
    words: ReleaseWords,
    updates: &RevertedSection,
    which: &[RevertedChange],
) -> String {
    let paused = updates
        .items
        .iter()
        .filter(|item| which.contains(&item.change) && !is_paused_by_owner(item));
    let jobs: Vec<&str> = paused
        .filter_map(|item| item.name.split(' ').next())
        .collect();
    let more = jobs.len().saturating_sub(PAUSED_MAX);
    let names =
        jobs.iter().take(PAUSED_MAX).joined(", ") + &text_if(more > 0, format!(" and {more} more"));
    text_if(
        !jobs.is_empty(),
        format!(
            " Updates paused until the owner runs `{} resume`: {names}.",
            words.update()
        ),
    )
}

/// Empty without hosts.
pub(crate) fn drain_commands(words: ReleaseWords, cluster: &str, hosts: &[String]) -> String {
    let hosts = hosts
        .iter()
        .map(|host| shlex::try_quote(host).unwrap_or_default())
        .joined(",");
    text_if(
        !hosts.is_empty(),
        format!(
            "Only if the drains are no longer wanted:\n{} --hosts={hosts} {cluster}",
            words.end_drain()
        ),
    )
}

/// Pauses those of the named updates that are rolling, and reads their state again.
pub(crate) async fn pause_updates(
    release: Option<&str>,
    client: &SchedulerClient,
    names: &str,
) -> ActionResult {
    let names: BTreeSet<&str> = names.split(',').map(str::trim).collect();
    let rolling = rolling_updates(client, &names).await?;
    for update in &rolling {
        client
            .pause_job_update(update, "paused after a restore from a backup")
            .await
            .map_err(change_error)?;
    }
    if let Some(update) = rolling_updates(client, &names).await?.first() {
        return failed(format!("the update {} is still rolling", update.name()));
    }
    Ok(Report::passes(match rolling.len() {
        0 => "nothing to pause: these updates have already ended or are paused".to_owned(),
        paused => format!(
            "paused {}; owners continue with `{} resume`",
            count(paused as u64, "update"),
            ReleaseWords::of(release).update()
        ),
    }))
}

async fn rolling_updates(
    client: &SchedulerClient,
    names: &BTreeSet<&str>,
) -> Result<Vec<JobUpdateSummary>, ActionError> {
    let all = client
        .get_job_update_summaries(&JobUpdateQuery::default())
        .await;
    let mut updates = all.or_else(|error| failed(error.to_string()))?.value;
    updates.retain(|update| {
        let status = update.state.as_ref().and_then(|state| state.status);
        names.contains(update.name().as_str())
            && matches!(
                status,
                Some(JobUpdateStatus::RollingForward | JobUpdateStatus::RollingBack)
            )
    });
    Ok(updates)
}
