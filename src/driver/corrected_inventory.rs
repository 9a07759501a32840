//! Gives a corrected inventory to an unfinished session.
//!
//! Errors, and changes that the session does not allow, are reported before anything is recorded. If the log
//! directories change, the session's locks move with them.

use anyhow::Result;

use super::{cluster_locks::session_lock, connect, locate, output::print_notices};
use crate::{exit::bad_input, run::OpenSession};
use actions::{LockLocations, lock_paths};
use engine::system_clock;
use session::{Command, State, decide, inventory_differences};

/// A corrected inventory for a session.
pub struct CorrectedInventory {
    /// Descriptions of the differences from the session's inventory.
    pub differences: Vec<String>,
    /// The session once it has this inventory.
    pub next: State,
    command: Command,
}

/// Reads an inventory for a session, and checks that it fits what the session has done.
pub fn load_corrected(state: &State, cluster: &str) -> Result<CorrectedInventory> {
    let (name, mut inventory) = locate::inventory(cluster)?;
    inventory
        .local_backups
        .clone_from(&state.inventory().local_backups);
    inventory
        .team_steps
        .clone_from(&state.inventory().team_steps);
    let opened = &state.session.opened;
    locate::ensure_usable(state.runbook(), &name, &inventory, opened.mode)?;
    let differences = inventory_differences(state.inventory(), &inventory);
    let command = Command::ReplaceInventory {
        operator: locate::operator(),
        name,
        inventory: Box::new(inventory),
    };
    let decision = decide(state, system_clock(), &command)
        .map_err(|why| bad_input(format!("the session cannot use {cluster}: {why}")))?;
    Ok(CorrectedInventory {
        differences,
        next: decision.next,
        command,
    })
}

/// Returns the session with another inventory. It must not run yet.
pub fn replace_inventory(mut session: OpenSession, cluster: &str) -> Result<OpenSession> {
    let CorrectedInventory {
        differences,
        next,
        command,
    } = load_corrected(&session.state, cluster)?;
    if differences.is_empty() {
        tell!("firstlight: the session already has this version of {cluster}");
        return Ok(session);
    }
    if lock_paths(session.state.inventory()) != lock_paths(next.inventory()) {
        remove_locks(&session)?;
    }
    session.record(&command)?;
    tell!(
        "firstlight: the session continues with {cluster}: {}",
        differences.join("; ")
    );
    Ok(session)
}

/// Removes the locks from the old directories. `run_session` sets them again.
fn remove_locks(session: &OpenSession) -> Result<()> {
    let old = session.state.inventory();
    let lock = session_lock(old, &session.dir)?;
    print_notices(connect::with_hosts(old, async |hosts| {
        LockLocations::from_inventory(old, hosts)
            .await
            .release(&lock)
            .await
    })?);
    Ok(session.dir.remove_claim()?)
}
