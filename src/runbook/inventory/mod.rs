//! The inventory: the hosts, how to reach them, and the values that texts can use.
//!
//! It is parsed and checked like a runbook, with the same errors and places, and never changes after that. A host's
//! variable replaces that of its group, and a group's variable replaces that of the cluster.

mod by_hand;
pub mod firewall;
mod host_list;
mod load;
mod members;
pub mod model;
mod needs;
pub mod raw;
mod service;

pub use by_hand::{HostVars, SERVICE_VERBS};
pub use firewall::{FirewallConfig, FirewallManager, FirewallRuleName, FirewallTemplates};
pub use host_list::HostList;
pub use load::{inventory_yaml, load_inventory, load_unfinished};
pub use model::{
    ApiConfig, ApiTransport, HelperSource, HostGroup, Inventory, InventoryHost, PasswordSource,
    Reach, SshConfig, SshReach, UNSEEN, scalar_text,
};
pub use needs::check_needs;
pub use service::{FlagCommands, ManagedService, NEEDS_RELOAD, ServiceManager, ServiceTemplates};
