//! Aurora's ways to recover. `comparison` decides without I/O; the other modules read and write the files.

mod choices;
mod chosen_plan;
mod comparison;
mod costs;
pub(crate) mod deleted_logs;
mod file;
mod kind;
mod moments;
mod new_facts;
mod offer;
mod parked;
mod recovery_plans;
mod risks;
mod routes;
mod sources;
mod timeline;

pub use crate::outputs::{Chosen, Way};
pub use choices::Situation;
pub use chosen_plan::RecordPlan;
pub use comparison::{Comparison, LogPlace, best_backup};
pub use costs::backup_soundness;
pub use costs::of_log as offer_of_log;
pub use kind::Plans;
pub use new_facts::NoNewFacts;
pub(crate) use new_facts::lists_every_task;
pub use offer::Offer;
pub use recovery_plans::RecoveryPlans;
pub use routes::{OfferPlans, RouteFacts};
pub use sources::size_warning;
pub(crate) use sources::{best_listed_backup, listed_backups, read_backup};
