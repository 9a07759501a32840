//! The outputs that other kinds, the report or the drills read. The comment of each kind explains their members.

mod backups;
mod impact;
mod log;
mod plans;

pub use crate::{
    log::log_group::LogGroupOutputs,
    schedulers::login::LoginOutputs,
    tasks::{kill_count::KillCount, master::MasterOutputs},
};
pub use backups::*;
pub use impact::*;
pub use log::*;
pub use plans::*;

runbook::kind::register! {
    runbook::kind::MemberLabels(&[
        ("active", "active tasks"),
        ("first", "kills"),
        ("impact", "running tasks"),
        ("later", "+later"),
    ])
}
