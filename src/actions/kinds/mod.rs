//! The general kinds of actions and checks, each in its own file. A system lists its own kinds
//! with `kinds!`.
//!
//! A kind's file has its fields (`fields!`), its outputs (`outputs!`), its description (`Spec`) and its implementation
//! (`Probe` for a check, `ActionImpl` for a change). The runbook and the session know a kind only by its description.
//! `command`, `possible` and `undo` are part of the runbook language, so their fields are in `runbook::kind`.

pub(crate) mod block;
pub mod command;
pub mod config_management;
pub mod edit;
pub mod files;
pub mod firewall;
pub mod http;
pub mod one_of;
pub mod port;
pub mod possible;
pub mod process;
pub mod service;
pub mod tally;
pub mod undo;
pub mod wait;
pub mod zookeeper;

pub use http::Method;

use crate::{
    action::DynAction,
    context::Context,
    inventory_values::{InvalidValue, StepOnHost},
};
use runbook::{
    inventory::Inventory,
    kind::{BuiltInChecks, Kind},
    model::Runbook,
};
use session::Report;

/// The code behind the kinds of one package.
pub struct KindList {
    pub action_of: fn(&Kind) -> Option<&dyn DynAction>,
    /// Finds values of an inventory that these kinds could not use, beyond their formats.
    pub invalid_values: fn(&Runbook, &Inventory, &[StepOnHost<'_>]) -> Vec<InvalidValue>,
}

inventory_registry::collect!(KindList);

pub fn kind_lists() -> impl Iterator<Item = &'static KindList> {
    inventory_registry::iter::<KindList>.into_iter()
}

/// Exports and registers the kinds of a package.
#[macro_export]
macro_rules! kinds {
    (system: $system:expr, invalid_values: $invalid:expr,
     $($name:literal = $Kind:ident in $($module:ident)::+ : $purpose:literal,)*) => {
        $(pub use $($module)::+::$Kind;)*

        /// Returns the name, purpose and schema of each kind. Only tests call it, so the linker drops this code.
        pub fn schemas(
            generator: &mut schemars::SchemaGenerator,
        ) -> Vec<(&'static str, &'static str, schemars::Schema)> {
            vec![$(($name, $purpose, generator.subschema_for::<$Kind>()),)*]
        }

        runbook::kind::register! {
            runbook::kind::KindTypes(&[$(runbook::kind::KindType::new::<$Kind>($name, $system),)*])
        }

        runbook::kind::register! {
            $crate::kinds::KindList {
                action_of: |kind| {
                    $(if let Some(kind) = kind.get::<$Kind>() {
                        return Some(kind);
                    })*
                    None
                },
                invalid_values: $invalid,
            }
        }
    };
}

kinds! {
    system: None,
    invalid_values: |_, _, _| Vec::new(),
    "command" = Command in runbook::kind: "Run a program or a shell line on the row's host.",
    "service" = Service in service: "Start, stop or check a service with the inventory's commands.",
    "firewall" = Firewall in firewall: "Block connections from outside, allow them again, or check the rules.",
    "files" = Files in files: "Rename, restore, copy, delete or check files.",
    "edit" = Edit in edit: "Change lines of a configuration file, and keep the original.",
    "http" = Http in http: "Send one HTTP request.",
    "zookeeper" = Zookeeper in zookeeper: "Read a ZooKeeper node.",
    "wait" = Wait in wait: "Wait.",
    "process" = Process in process: "Check whether a service's process runs.",
    "port" = Port in port: "Check whether something accepts connections.",
    "config_management" = ConfigManagement in config_management: "Look for Puppet, Chef, Salt and ansible-pull.",
    "one_of" = OneOf in one_of: "Check whether one of several checks passes.",
    "tally" = Tally in tally: "Compare the results of an earlier step on all hosts.",
    "possible" = Possible in runbook::kind: "Predict whether later steps would be refused now.",
    "undo" = Undo in runbook::kind: "Undo what this session changed.",
}

/// Returns the implementation of a kind.
pub fn action_of(kind: &Kind) -> &dyn DynAction {
    let found = kind_lists().find_map(|list| (list.action_of)(kind));
    found.unwrap_or_else(|| unreachable!("every kind is made from an entry of a list"))
}

/// Runs a check once. An error becomes an unknown result.
pub async fn check_once(context: &Context<'_>, kind: &Kind) -> Report {
    if let Err(why) = context.require_registers(kind) {
        return Report::unknown(why);
    }
    action_of(kind)
        .check(context)
        .await
        .unwrap_or_else(Report::unknown)
}

runbook::kind::register! {
    BuiltInChecks {
        host_answers: || Files::Exists { path: "/".into() }.into(),
        stop_service: |service| Service::Stop(service).into(),
        has_no_process: |service| Process::Absent(service).into(),
        service_runs: |service| Service::Running(service).into(),
    }
}
