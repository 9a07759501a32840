//! `practice`: starts a damaged cluster on this machine, and a session on it.
//!
//! It stops everything that it started, however it ends. If it was killed, the next run cleans up.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use super::{
    args::DEFAULT_RUNBOOK,
    cluster_locks::UnfinishedPolicy,
    drills, headless,
    locate::{self, RunbookSource},
    output::ask,
    page::Page,
    plain,
    practice::PracticeArgs,
    practice_system::RunningSystem,
    session::{Front, Ready, Setup, reopen, serve_and_tell},
    sessions::{LOOKED_INTO, status_line},
};
use crate::{
    exit::Exit,
    headless::{Answers, load_answers},
};
use engine::journal::{Listing, Sessions, Standing};
use practice::{Cluster, Options, Scenario, default_dir};
use runbook::{Mode, inventory::load_inventory};

/// Runs `practice` without a subcommand. Without a person, the answers come from the file of the scenario.
pub fn practice(args: &PracticeArgs) -> Result<Exit> {
    let sessions = locate::sessions()?;
    let options = args.cluster.options()?;
    let has_person = !args.headless && plain::has_person();
    if !args.headless && !has_person {
        tell!("firstlight: there is no terminal, so the answers file of this scenario is used.");
    }
    let (cluster, session) = if !args.fresh
        && let Some((id, cluster)) = unfinished(&sessions, &options)?
        && (!has_person || asked_to_resume(&sessions, &id)?)
    {
        tell!("firstlight: continuing session {id}");
        cluster
            .start()
            .context("starting the practice cluster again")?;
        (cluster, reopen(&sessions, &id)?)
    } else {
        begin(&sessions, &options)?
    };
    stopped_after(
        cluster.dir(),
        || Ok(cluster.down()?),
        || {
            if has_person {
                let id = session.id.clone();
                return serve_and_tell(&sessions, session, Front::Wizard)
                    .inspect(|exit| tell_if_left(*exit, &id));
            }
            let answers = scenario_answers(options.scenario)?;
            headless::walk(&sessions, session, answers, args.headless && args.json)
        },
    )
}

/// Returns the answers that recover from a scenario without a person.
pub fn scenario_answers(scenario: Scenario) -> Result<Answers> {
    let (name, yaml) = scenario.answers();
    Ok(load_answers(name, yaml.as_bytes())?)
}

/// Runs a resumed session. Starts its practice cluster again, and stops it at the end if nothing else does. A drill
/// continues with its surprises, and ends with its debrief.
pub fn with_its_cluster(session: Ready, drive: impl FnOnce(Ready) -> Result<Exit>) -> Result<Exit> {
    let sessions = locate::sessions()?;
    let id = session.id.clone();
    let continues = !session.state.is_over() && session.is_driver();
    let exit = on_its_cluster(session, |session| {
        let _watch = drills::watched(&sessions, &session);
        drive(session)
    })?;
    if continues {
        drills::finish(&sessions, &id);
    }
    Ok(exit)
}

fn on_its_cluster(session: Ready, drive: impl FnOnce(Ready) -> Result<Exit>) -> Result<Exit> {
    let opened = &session.state.session.opened;
    if !opened.inventory.practice || session.state.is_over() {
        return drive(session);
    }
    if let Some(cluster) = RunningSystem::of(opened) {
        if !session.is_driver() {
            return drive(session);
        }
        cluster.check_age(session.state.session.at)?;
        tell!("firstlight: restarting the practice system of this session …");
        return stopped_after(
            cluster.dir(),
            || cluster.down(),
            || {
                cluster.start()?;
                drive(session)
            },
        );
    }
    // An inventory without a directory is not managed from here.
    let Some(dir) = opened.inventory.practice_directory().map(PathBuf::from) else {
        return drive(session);
    };
    let cluster = Cluster::open(&dir).with_context(|| {
        format!(
            "the practice cluster of this session no longer exists in {}; start a new one",
            dir.display()
        )
    })?;
    if cluster.is_looked_after() {
        return drive(session);
    }
    // It may still run if the process that started it was killed.
    if !cluster.is_supervised() {
        tell!("firstlight: restarting the practice cluster of this session …");
    }
    cluster
        .start()
        .context("starting the practice cluster again")?;
    stopped_after(cluster.dir(), || Ok(cluster.down()?), || drive(session))
}

/// Runs `drive`, and then stops the cluster, also after an error.
pub fn stopped_after(
    cluster: &Path,
    down: impl FnOnce() -> Result<()>,
    drive: impl FnOnce() -> Result<Exit>,
) -> Result<Exit> {
    let result = drive();
    let down = down();
    let exit = result?;
    down.context("stopping the practice cluster")?;
    tell!("cluster: stopped; its files are in {}", cluster.display());
    Ok(exit)
}

fn begin(sessions: &Sessions, options: &Options) -> Result<(Cluster, Ready)> {
    tell!(
        "firstlight: starting a practice cluster ({}) on this machine …",
        options.scenario.name()
    );
    let cluster = Cluster::create(options).context("making the practice cluster")?;
    close_replaced(sessions, &cluster.inventory_path())?;
    // The first error is the one that matters.
    let session = start(sessions, options, &cluster).inspect_err(|_| drop(cluster.down()))?;
    Ok((cluster, session))
}

/// Starts the cluster and opens a session on it.
fn start(sessions: &Sessions, options: &Options, cluster: &Cluster) -> Result<Ready> {
    cluster.start().context("starting the practice cluster")?;
    let mode = if options.scenario == Scenario::Healthy {
        Mode::Training
    } else {
        Mode::Recovery
    };
    let runbook = locate::runbook(DEFAULT_RUNBOOK)?;
    open_on(sessions, &runbook, &cluster.inventory_path(), mode)
}

/// Opens a session on a running practice cluster.
pub fn open_on(
    sessions: &Sessions,
    runbook: &RunbookSource,
    inventory: &Path,
    mode: Mode,
) -> Result<Ready> {
    let inventory_name = inventory.display().to_string();
    let bytes = std::fs::read(inventory).with_context(|| format!("reading {inventory_name}"))?;
    let inventory = load_inventory(&inventory_name, &bytes)?;
    let setup = Setup {
        source: runbook.clone(),
        inventory_name,
        inventory,
        mode,
    };
    setup.open(sessions, UnfinishedPolicy::AllowUnchanged)
}

/// Prints how to continue a session that was left before its end.
pub fn tell_if_left(exit: Exit, id: &str) {
    if exit == Exit::Left {
        tell!(
            "It is not finished. `firstlight resume {id}` continues it and restarts its cluster."
        );
    }
}

/// Finds the newest unfinished session on this practice cluster, if the cluster's files still exist.
fn unfinished(sessions: &Sessions, options: &Options) -> Result<Option<(String, Cluster)>> {
    let dir = match &options.dir {
        Some(dir) => std::path::absolute(dir)?,
        None => default_dir(options.scenario.name())?,
    };
    let Ok(cluster) = Cluster::open(&dir) else {
        return Ok(None);
    };
    let id = resumable_on(
        sessions,
        &cluster.inventory_path(),
        cluster.plan().created_ms,
    )?;
    Ok(id.map(|id| (id, cluster)))
}

/// Returns the id of the session that is unfinished on a practice cluster, unless another process has it open.
pub fn resumable_on(
    sessions: &Sessions,
    inventory: &Path,
    created_ms: i64,
) -> Result<Option<String>> {
    let newest = unfinished_on(sessions, inventory, created_ms)?;
    Ok(newest
        .filter(|listing| listing.held_by.is_none())
        .map(|listing| listing.id))
}

/// Finds the newest unfinished session on the practice cluster with this inventory. Sessions that are older than the
/// cluster were on another one in the same place.
pub fn unfinished_on(
    sessions: &Sessions,
    inventory: &Path,
    created_ms: i64,
) -> Result<Option<Listing>> {
    let inventory = inventory.display().to_string();
    let all = sessions.unfinished(LOOKED_INTO)?;
    let mut listings = all
        .filter(|unfinished| {
            unfinished.opened.inventory.practice && unfinished.at.utc_ms >= created_ms
        })
        .filter(|unfinished| unfinished.opened.inventory_name == inventory)
        .map(|unfinished| sessions.listing(&unfinished.id));
    Ok(listings.find(|listing| listing.standing == Standing::Unfinished))
}

/// Closes the unfinished sessions on this inventory, because a new cluster replaces theirs. `resume` cannot continue
/// them.
pub fn close_replaced(sessions: &Sessions, inventory: &Path) -> Result<()> {
    while let Some(replaced) = unfinished_on(sessions, inventory, i64::MIN)? {
        sessions
            .dir(&replaced.id)?
            .keep_went_on("its practice cluster was replaced by a new one")?;
    }
    Ok(())
}

/// Asks whether to continue an unfinished session.
pub fn asked_to_resume(sessions: &Sessions, id: &str) -> Result<bool> {
    let mut page = Page::default();
    page.paragraph(&format!(
        "Unfinished session {id} on this practice cluster: {}.",
        status_line(sessions, id)
    ));
    let question = format!(
        "{}[Enter] continues it, [n] starts a new one, [q] leaves: ",
        page.text()
    );
    match ask(&question)?.unwrap_or_default().as_str() {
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
    fn a_practice_cluster_is_where_its_services_say() {
        let text = "format: 1\ncluster: { name: practice, practice: true }\nservices:\n  scheduler:\n    \
                    start: [firstlight, practice, service, start, s1, --dir, /drills/one]\n    stop: [x]\n    status: [x]\n    \
                    matches: x\ngroups: { schedulers: { hosts: [{ name: s1, reach: local }] } }\n";
        let inventory = load_inventory("/elsewhere/practice.yaml", text.as_bytes()).unwrap();
        assert_eq!(inventory.practice_directory(), Some("/drills/one"));
        assert_eq!(Inventory::default().practice_directory(), None);
    }
}
