//! The inventory: the hosts, how to reach them, and the values that texts can use.
//!
//! It is parsed and checked like a runbook, with the same errors and places, and never changes after that. A host's
//! variable replaces that of its group, and a group's variable replaces that of the cluster.

mod by_hand;
pub mod firewall;
mod load;
pub mod model;
mod needs;
pub mod raw;
mod service;

pub use by_hand::{OnHost, SERVICE_VERBS};
pub use firewall::{BlockName, Firewall, FirewallManager, FirewallTemplates};
pub use load::{inventory_yaml, load_inventory, load_unfinished};
pub use model::{
    Api, Group, Helper, Host, Inventory, Password, Reach, Ssh, SshReach, UNSEEN, Via, scalar_text,
};
pub use needs::check_against;
pub use service::{FlagCommands, Managed, Manager, STALE, ServiceTemplates};
