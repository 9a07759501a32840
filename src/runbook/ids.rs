//! The names of the parts of a runbook and of an inventory, each with its own type.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

macro_rules! id_type {
    ($(#[$meta:meta])* $name:ident) => {
        $(#[$meta])*
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize, JsonSchema)]
        #[serde(transparent)]
        #[schemars(inline, description = "")]
        pub struct $name(pub String);

        impl $name {
            /// The id as text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                Self(text.to_owned())
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&self.0)
            }
        }
    };
}

id_type! {
    /// Names a phase within a runbook.
    PhaseId
}
id_type! {
    /// Names a step within a runbook.
    StepId
}
id_type! {
    /// Names an input; unique within a runbook, so that `inputs.NAME` is unambiguous.
    InputId
}
id_type! {
    /// Names an item to acknowledge or tick.
    ItemId
}
id_type! {
    /// Names the outputs of an action, so that later steps can use them as `outputs.NAME`.
    Register
}
id_type! {
    /// Names a group of hosts of the inventory.
    GroupName
}
id_type! {
    /// Names a host of the inventory; `local` is the engineer's own machine.
    HostName
}
id_type! {
    /// Names a route within a runbook.
    RouteId
}
