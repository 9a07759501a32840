//! `practice`: starts a damaged cluster on this machine, and a session on it.
//!
//! It stops everything that it started, however it ends. If it was killed, the next run cleans up.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use super::scripted::RunningSystem;
use crate::aurora_commands::practice::PracticeArgs;
use crate::{drills, systems::HOOKS};
use driver::{
    cluster_locks::UnfinishedPolicy,
    exit::Exit,
    headless::{AnswersFile, EventFormat, load_answers, run as headless},
    locate::{self, RunbookSource},
    output::prompt,
    page::TextPage,
    plain::terminal as plain,
    run::{Frontend, OpenSession, SessionSetup, reopen, run_and_print_paths},
    sessions::{RECENT_SESSIONS_MAX, status_line},
};
use engine::journal::{SessionListing, SessionStore, StoredStatus};
use practice::{Cluster, Options, Scenario, default_dir};
use runbook::{Mode, inventory::load_inventory, shipped::DEFAULT_RUNBOOK};

/// Runs `practice` without a subcommand. Without a person, the answers come from the file of the scenario.
pub fn run(args: &PracticeArgs) -> Result<Exit> {
    let sessions = locate::sessions()?;
    let options = args.cluster.options()?;
    let has_person = !args.headless && plain::has_person();
    if !args.headless && !has_person {
        tell!("firstlight: there is no terminal, so Firstlight answers its own questions.");
    }
    let (cluster, session) = if !args.fresh
        && let Some((id, cluster)) = find_unfinished(&sessions, &options)?
        && (!has_person || confirm_resume(&sessions, &id)?)
    {
        tell!("firstlight: continuing session {id}");
        cluster
            .start()
            .context("starting the practice cluster again")?;
        (cluster, reopen(&sessions, &id)?)
    } else {
        create_cluster_and_session(&sessions, &options)?
    };
    run_then_stop(
        cluster.dir(),
        || Ok(cluster.down()?),
        || {
            if has_person {
                let id = session.id.clone();
                return run_and_print_paths(&sessions, session, Frontend::Wizard, &HOOKS)
                    .inspect(|exit| print_resume_hint(*exit, &id));
            }
            let mut answers = scenario_answers(options.scenario)?;
            answers
                .inputs
                .insert("backup".into(), "recommended".to_owned());
            // The number of tasks in the commit's phrase depends on what the replay saves.
            answers.copies_phrases = true;
            headless::run_with_answers(
                &sessions,
                session,
                answers,
                event_format(args.headless && args.json, args.verbose),
                &HOOKS,
            )
        },
    )
}

/// Returns what a practice without a person prints.
pub fn event_format(is_json: bool, is_verbose: bool) -> EventFormat {
    if is_json || is_verbose {
        EventFormat::trace_or_json(is_json)
    } else {
        EventFormat::Story
    }
}

/// Returns the answers that recover from a scenario without a person.
pub fn scenario_answers(scenario: Scenario) -> Result<AnswersFile> {
    let (name, yaml) = scenario.answers();
    Ok(load_answers(name, yaml.as_bytes())?)
}

/// Runs a resumed session. Starts its practice cluster again, and stops it at the end if nothing else does. A drill
/// continues with its surprises, and ends with its debrief.
pub fn with_practice_cluster(
    session: OpenSession,
    drive: impl FnOnce(OpenSession) -> Result<Exit>,
) -> Result<Exit> {
    let sessions = locate::sessions()?;
    let id = session.id.clone();
    let continues = !session.state.is_over() && session.is_driver();
    let exit = restart_cluster_and_run(session, |session| {
        let _watch = drills::start_surprises(&sessions, &session);
        drive(session)
    })?;
    if continues {
        drills::finish(&sessions, &id);
    }
    Ok(exit)
}

fn restart_cluster_and_run(
    session: OpenSession,
    drive: impl FnOnce(OpenSession) -> Result<Exit>,
) -> Result<Exit> {
    let opened = &session.state.session.opened;
    if !opened.inventory.practice || session.state.is_over() {
        return drive(session);
    }
    if let Some(cluster) = RunningSystem::for_session(opened) {
        if !session.is_driver() {
            return drive(session);
        }
        cluster.ensure_not_replaced(session.state.session.opened_at)?;
        tell!("firstlight: restarting the practice system of this session …");
        return run_then_stop(
            cluster.dir(),
            || cluster.stop(),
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
    if cluster.has_live_starter() {
        return drive(session);
    }
    // It may still run if the process that started it was killed.
    if !cluster.is_supervised() {
        tell!("firstlight: restarting the practice cluster of this session …");
    }
    cluster
        .start()
        .context("starting the practice cluster again")?;
    run_then_stop(cluster.dir(), || Ok(cluster.down()?), || drive(session))
}

/// Runs `drive`, and then stops the cluster, also after an error.
pub fn run_then_stop(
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

fn create_cluster_and_session(
    sessions: &SessionStore,
    options: &Options,
) -> Result<(Cluster, OpenSession)> {
    tell!(
        "firstlight: starting a practice cluster ({}) on this machine …",
        options.scenario.name()
    );
    let cluster = Cluster::create(options).context("making the practice cluster")?;
    close_replaced(sessions, &cluster.inventory_path())?;
    // The first error is the one that matters.
    let session =
        start_and_open(sessions, options, &cluster).inspect_err(|_| drop(cluster.down()))?;
    Ok((cluster, session))
}

/// Starts the cluster and opens a session on it.
fn start_and_open(
    sessions: &SessionStore,
    options: &Options,
    cluster: &Cluster,
) -> Result<OpenSession> {
    cluster.start().context("starting the practice cluster")?;
    let mode = if options.scenario == Scenario::Healthy {
        Mode::Training
    } else {
        Mode::Recovery
    };
    let runbook = locate::runbook(DEFAULT_RUNBOOK)?;
    open_session(sessions, &runbook, &cluster.inventory_path(), mode)
}

/// Opens a session on a running practice cluster.
pub fn open_session(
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
        source: runbook.clone(),
        inventory_name,
        inventory,
        mode,
    };
    setup.open(sessions, UnfinishedPolicy::AllowUnchanged)
}

/// Prints how to continue a session that was left before its end.
pub fn print_resume_hint(exit: Exit, id: &str) {
    if exit == Exit::Left {
        tell!(
            "It is not finished. `firstlight resume {id}` continues it and restarts its cluster."
        );
    }
}

/// Finds the newest unfinished session on this practice cluster, if the cluster's files still exist.
fn find_unfinished(
    sessions: &SessionStore,
    options: &Options,
) -> Result<Option<(String, Cluster)>> {
    let dir = match &options.dir {
        Some(dir) => std::path::absolute(dir)?,
        None => default_dir(options.scenario.name())?,
    };
    let Ok(cluster) = Cluster::open(&dir) else {
        return Ok(None);
    };
    let id = resumable_session(
        sessions,
        &cluster.inventory_path(),
        cluster.plan().created_ms,
    )?;
    Ok(id.map(|id| (id, cluster)))
}

/// Returns the id of the session that is unfinished on a practice cluster, unless another process has it open.
pub fn resumable_session(
    sessions: &SessionStore,
    inventory: &Path,
    created_ms: i64,
) -> Result<Option<String>> {
    let newest = newest_unfinished_session(sessions, inventory, created_ms)?;
    Ok(newest
        .filter(|listing| listing.held_by.is_none())
        .map(|listing| listing.id))
}

/// Finds the newest unfinished session on the practice cluster with this inventory. Sessions that are older than the
/// cluster were on another one in the same place.
pub fn newest_unfinished_session(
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
