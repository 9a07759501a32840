//! `run`: starts a session without a terminal, with an answers file.

use std::path::PathBuf;

use super::dry_run::dry_run;
use crate::systems::HOOKS;
use driver::{
    cluster_identity::may_be_same,
    cluster_locks::UnfinishedPolicy,
    exit::Exit,
    headless::{
        EventFormat, ensure_same_plan,
        run::{ensure_complete, read_answers, run_with_answers},
    },
    locate,
    run::SessionSetup,
    sessions::{load, remaining_changes},
};
use engine::journal::SessionStore;
use runbook::inventory::Inventory;

#[derive(clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option")]
pub struct RunArgs {
    /// The name of a runbook (`firstlight runbooks` lists them), or a file.
    runbook: String,
    /// The cluster's name, or the path of its inventory. A runbook without hosts needs none.
    #[arg(long)]
    cluster: Option<String>,
    /// The answers file. Its form is described below.
    #[arg(long)]
    answers: PathBuf,
    #[command(flatten)]
    backups: super::local_backups::LocalBackups,
    /// Print events as lines of JSON.
    #[arg(long)]
    json: bool,
    /// Print every action and check. With --dry-run: every predicted action.
    #[arg(long)]
    verbose: bool,
    /// Print what the run would do, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Start although an unfinished session of yours left changes on the cluster. This session then takes the
    /// changed state for the original.
    #[arg(long, visible_alias = "ignore-unfinished")]
    beside: bool,
}

pub fn run(args: &RunArgs) -> anyhow::Result<Exit> {
    let answers = read_answers(&args.answers)?;
    let mut setup = SessionSetup::find(&args.runbook, args.cluster.as_deref(), answers.mode)?;
    crate::practice_clusters::scripted::RunningSystem::enter_for(
        &setup.inventory_name,
        &setup.inventory,
    )?;
    args.backups.add_to(&mut setup)?;
    if args.dry_run {
        // A script gives the same options to the dry run and to the run.
        if args.json {
            tell!("firstlight: --json has no effect with --dry-run");
        }
        return dry_run(setup, Some(&answers), args.verbose);
    }
    let state = setup.initial_state()?;
    ensure_same_plan(&answers, &state)?;
    ensure_complete(&state, &answers, args.verbose)?;
    let sessions = locate::sessions()?;
    let policy = if args.beside {
        UnfinishedPolicy::AllowAll
    } else {
        refuse_second_session(&sessions, &setup.inventory)?;
        UnfinishedPolicy::AllowUnchanged
    };
    run_with_answers(
        &sessions,
        setup.open(&sessions, policy)?,
        answers,
        EventFormat::of_options(args.json, args.verbose),
        &HOOKS,
    )
}

/// Refuses if an unfinished session of this user left changes on the same cluster. A second one would take the changed
/// state for the original, and restore that in the end.
fn refuse_second_session(sessions: &SessionStore, inventory: &Inventory) -> anyhow::Result<()> {
    for session in sessions.unfinished(usize::MAX)? {
        let (id, its_inventory) = (session.id, &session.opened.inventory);
        if (&its_inventory.cluster, its_inventory.practice)
            != (&inventory.cluster, inventory.practice)
            || !may_be_same(its_inventory, inventory)
        {
            continue;
        }
        let state = match load(sessions.root(), &id) {
            Ok((_, state)) => state,
            Err(error) => {
                tell!(
                    "firstlight: warning: it is unknown whether session {id} left changes on this cluster: {error}"
                );
                continue;
            }
        };
        // Practice clusters share a name.
        let is_other_cluster = inventory.practice && state.inventory() != inventory;
        if let Some(changes) = remaining_changes(&state).filter(|_| !is_other_cluster) {
            return Err(Exit::MissingAnswer.error(format!(
                "session {id} on {} is not finished: {changes}. Continue it with `firstlight resume {id}`. `--beside` starts \
                 another one anyway, but it regards the changed state as the original",
                inventory.cluster
            )));
        }
    }
    Ok(())
}
