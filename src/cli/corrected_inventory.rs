//! Gives a corrected inventory to an unfinished session.
//!
//! Errors, and changes that the session does not allow, are reported before anything is recorded. If the log
//! directories change, the session's locks move with them.

use anyhow::Result;

use super::{
    args::bad_input, cluster_locks::mark_of, connect, locate, output::tell_all, session::Ready,
};
use actions::{MarkPlaces, mark_paths};
use engine::system_clock;
use runbook::inventory::Inventory;
use session::{Command, State, decide, inventory_differences};

/// A corrected inventory for a session.
pub struct Corrected {
    /// Descriptions of the differences from the session's inventory.
    pub differs: Vec<String>,
    take: Command,
    inventory: Inventory,
}

/// Reads an inventory for a session, and checks that it fits what the session has done.
pub fn load_corrected(state: &State, cluster: &str) -> Result<Corrected> {
    let (name, inventory) = locate::inventory(cluster)?;
    let opened = &state.session.opened;
    locate::usable(state.runbook(), &name, &inventory, opened.mode)?;
    let differences = inventory_differences(state.inventory(), &inventory);
    let command = Command::TakeInventory {
        operator: locate::operator(),
        name,
        inventory: Box::new(inventory.clone()),
    };
    decide(state, system_clock(), &command)
        .map_err(|why| bad_input(format!("the session cannot use {cluster}: {why}")))?;
    Ok(Corrected {
        differs: differences,
        take: command,
        inventory,
    })
}

/// Returns the session with another inventory. It must not run yet.
pub fn with_inventory(mut session: Ready, cluster: &str) -> Result<Ready> {
    let Corrected {
        differs: differences,
        take: command,
        inventory,
    } = load_corrected(&session.state, cluster)?;
    if differences.is_empty() {
        tell!("firstlight: the session already has this version of {cluster}");
        return Ok(session);
    }
    if mark_paths(session.state.inventory()) != mark_paths(&inventory) {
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
fn remove_locks(session: &Ready) -> Result<()> {
    let old = session.state.inventory();
    let lock = mark_of(old, &session.dir)?;
    tell_all(connect::with_hosts(old, async |hosts| {
        MarkPlaces::of(old, hosts).await.let_go(&lock).await
    })?);
    Ok(session.dir.forget_claim()?)
}
