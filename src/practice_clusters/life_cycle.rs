//! The life of a practice cluster around a session, for `practice`, `drill` and `resume`.
//!
//! It stops everything that it started, however it ends. If it was killed, the next run cleans up.

use std::path::Path;

use anyhow::{Context as _, Result};

use super::{
    PracticeCluster, PracticeSetup,
    isolation::{Isolation, SESSION_MARK},
};
use driver::{
    cluster_locks::UnfinishedPolicy,
    exit::{Exit, bad_input},
    locate::RunbookSource,
    output::prompt,
    page::TextPage,
    run::{OpenSession, SessionSetup},
    sessions::{RECENT_SESSIONS_MAX, status_line},
};
use engine::journal::{SessionListing, SessionStore, StoredStatus};
use runbook::{Mode, inventory::load_inventory};

/// Runs a resumed session. Starts its practice cluster again, and stops it at the end if nothing else does.
pub fn with_practice_cluster(
    session: OpenSession,
    setup: &PracticeSetup,
    drive: impl FnOnce(OpenSession) -> Result<Exit>,
) -> Result<Exit> {
    let header = &session.state.session;
    if !header.opened.inventory.practice || session.state.is_over() || !session.is_driver() {
        return drive(session);
    }
    let Some(cluster) = setup.cluster_of(&header.opened) else {
        // An inventory without a directory is not managed from here.
        return match header.opened.inventory.practice_directory() {
            Some(dir) => Err(bad_input(format!(
                "the practice cluster of this session no longer exists in {dir}; start a new one"
            ))),
            None if session.dir.path().join(SESSION_MARK).exists() => Err(bad_input(
                "the practice cluster of this session no longer exists; start a new one",
            )),
            None => drive(session),
        };
    };
    if cluster.is_kept_running() {
        return drive(session);
    }
    if header.opened_at.utc_ms < cluster.created_ms() {
        return Err(bad_input(
            "a new practice cluster has replaced that of this session. Start over with `firstlight practice`",
        ));
    }
    tell!("firstlight: restarting the practice cluster of this session …");
    run_again(&*cluster, || drive(session))
}

/// Runs a new session on a cluster that was just started, and stops the cluster.
pub fn run_new(
    sessions: &SessionStore,
    cluster: &dyn PracticeCluster,
    runbook: &RunbookSource,
    mode: Mode,
    drive: impl FnOnce(OpenSession) -> Result<Exit>,
) -> Result<Exit> {
    run_then_stop(cluster, || {
        close_replaced(sessions, &cluster.inventory_path())?;
        drive(open_session(
            sessions,
            runbook,
            &cluster.inventory_path(),
            mode,
        )?)
    })
}

/// Starts a cluster again for a session that continues, and stops it.
pub fn run_again(
    cluster: &dyn PracticeCluster,
    drive: impl FnOnce() -> Result<Exit>,
) -> Result<Exit> {
    run_then_stop(cluster, || {
        cluster
            .start()
            .context("starting the practice cluster again")?;
        drive()
    })
}

/// Runs `drive`, and then stops the cluster, also after an error.
fn run_then_stop(
    cluster: &dyn PracticeCluster,
    drive: impl FnOnce() -> Result<Exit>,
) -> Result<Exit> {
    let result = drive();
    let down = cluster.stop();
    let exit = result?;
    down.context("stopping the practice cluster")?;
    if exit != Exit::Left {
        tell!(
            "cluster: stopped; its files are in {}",
            cluster.dir().display()
        );
    }
    Ok(exit)
}

/// A healthy cluster is for training.
pub const fn mode_for(is_healthy: bool) -> Mode {
    if is_healthy {
        Mode::Training
    } else {
        Mode::Recovery
    }
}

/// Opens a session on a running practice cluster.
pub(super) fn open_session(
    sessions: &SessionStore,
    runbook: &RunbookSource,
    inventory: &Path,
    mode: Mode,
) -> Result<OpenSession> {
    let inventory_name = inventory.display().to_string();
    let bytes = driver::input_file::read_yaml(inventory)
        .with_context(|| format!("reading {inventory_name}"))?;
    let inventory = load_inventory(&inventory_name, &bytes)?;
    let setup = SessionSetup {
        source: driver::team_steps::add(runbook.clone(), &inventory_name, &inventory)?,
        inventory_name,
        inventory,
        mode,
    };
    let session = setup.open(sessions, UnfinishedPolicy::AllowUnchanged)?;
    if Isolation::current()?.is_some() {
        std::fs::write(session.dir.path().join(SESSION_MARK), "")
            .context("marking the session as isolated")?;
    }
    Ok(session)
}

/// Prints how to continue a session that was left before its end.
pub fn print_resume_hint(exit: Exit, id: &str) {
    if exit == Exit::Left {
        tell!("It is not finished. `firstlight resume {id}` continues it.");
    }
}

/// Returns the newest unfinished session on the practice cluster in a directory.
pub fn unfinished_in(
    sessions: &SessionStore,
    dir: &Path,
    setup: &PracticeSetup,
) -> Result<Option<SessionListing>> {
    setup.open(dir).map_or(Ok(None), |cluster| {
        newest_unfinished_session(sessions, &cluster.inventory_path(), cluster.created_ms())
    })
}

/// Returns the id of that session, unless another process has it open.
pub fn resumable_in(
    sessions: &SessionStore,
    dir: &Path,
    setup: &PracticeSetup,
) -> Result<Option<String>> {
    let free = unfinished_in(sessions, dir, setup)?.filter(|listing| listing.held_by.is_none());
    Ok(free.map(|listing| listing.id))
}

/// Finds the newest unfinished session on the practice cluster with this inventory. Sessions that are older than the
/// cluster were on another one in the same place.
fn newest_unfinished_session(
    sessions: &SessionStore,
    inventory: &Path,
    created_ms: i64,
) -> Result<Option<SessionListing>> {
    let inventory = inventory.display().to_string();
    let all = sessions.unfinished(RECENT_SESSIONS_MAX)?;
    let mut listings = all
        .filter(|unfinished| {
            unfinished.opened.inventory.practice && unfinished.at.utc_ms >= created_ms
        })
        .filter(|unfinished| unfinished.opened.inventory_name == inventory)
        .map(|unfinished| sessions.listing(&unfinished.id));
    Ok(listings.find(|listing| listing.status == StoredStatus::Unfinished))
}

/// Closes the unfinished sessions on this inventory, because a new cluster replaces theirs. `resume` cannot continue
/// them.
pub fn close_replaced(sessions: &SessionStore, inventory: &Path) -> Result<()> {
    while let Some(replaced) = newest_unfinished_session(sessions, inventory, i64::MIN)? {
        sessions
            .dir(&replaced.id)?
            .save_continued_elsewhere("its practice cluster was replaced by a new one")?;
    }
    Ok(())
}

/// Asks whether to continue an unfinished session.
pub fn confirm_resume(sessions: &SessionStore, id: &str) -> Result<bool> {
    let mut page = TextPage::default();
    page.paragraph(&format!(
        "Unfinished session {id} on this practice cluster: {}.",
        status_line(sessions, id)
    ));
    let question = format!(
        "{}[Enter] continues it, [n] starts a new one, [q] leaves: ",
        page.text()
    );
    match prompt(&question)?.unwrap_or_default().as_str() {
        "" | "y" | "r" => Ok(true),
        "n" => Ok(false),
        _ => anyhow::bail!("left; nothing was started"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use runbook::inventory::Inventory;

    #[test]
    fn the_practice_directory_comes_from_the_service_commands() {
        let text = "format: 1\ncluster: { name: practice, practice: true }\nservices:\n  scheduler:\n    \
                    start: [firstlight, practice, service, start, s1, --dir, /drills/one]\n    stop: [x]\n    status: [x]\n    \
                    matches: x\ngroups: { schedulers: { hosts: [{ name: s1, reach: local }] } }\n";
        let inventory = load_inventory("/elsewhere/practice.yaml", text.as_bytes()).unwrap();
        assert_eq!(inventory.practice_directory(), Some("/drills/one"));
        assert_eq!(Inventory::default().practice_directory(), None);
    }
}
