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
    /// The differences, in words.
    pub differs: Vec<String>,
    take: Command,
    inventory: Inventory,
}

/// Reads an inventory for a session, and checks that it fits what the session has done.
pub fn load_corrected(state: &State, cluster: &str) -> Result<Corrected> {
    let (name, inventory) = locate::inventory(cluster)?;
    let opened = &state.session.opened;
    locate::usable(state.runbook(), &name, &inventory, opened.mode)?;
    let differs = inventory_differences(state.inventory(), &inventory);
    let take = Command::TakeInventory {
        operator: locate::operator(),
        name,
        inventory: Box::new(inventory.clone()),
    };
    decide(state, system_clock(), &take)
        .map_err(|why| bad_input(format!("the session cannot use {cluster}: {why}")))?;
    Ok(Corrected {
        differs,
        take,
        inventory,
    })
}

/// Returns the session with another inventory. It must not run yet.
pub fn with_inventory(mut ready: Ready, cluster: &str) -> Result<Ready> {
    let Corrected {
        differs,
        take,
        inventory,
    } = load_corrected(&ready.state, cluster)?;
    if differs.is_empty() {
        tell!("firstlight: the session already has this version of {cluster}");
        return Ok(ready);
    }
    if mark_paths(ready.state.inventory()) != mark_paths(&inventory) {
        remove_locks(&ready)?;
    }
    ready.record(&take)?;
    tell!(
        "firstlight: the session continues with {cluster}: {}",
        differs.join("; ")
    );
    Ok(ready)
}

/// Removes the locks from the old directories. `serve` sets them again.
fn remove_locks(ready: &Ready) -> Result<()> {
    let old = ready.state.inventory();
    let mark = mark_of(old, &ready.dir)?;
    tell_all(connect::with_hosts(old, async |hosts| {
        MarkPlaces::of(old, hosts).await.let_go(&mark).await
    })?);
    Ok(ready.dir.forget_claim()?)
}
