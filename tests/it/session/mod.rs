//! Tests the session core in a simulated world, without clock, disk or processes.

mod asks_first;
mod blocks;
mod cases;
mod choices;
mod everywhere_first;
mod failed_answers;
mod host_by_host;
mod ignores_stop;
mod interference;
mod interrupted_change;
mod kept;
mod later;
mod left_out;
mod mended;
mod no_return;
mod overrides;
mod picks;
mod plans;
mod question;
mod repairs;
mod resume;
mod serves;
pub mod sim;
mod starts;
mod undo_again;
mod unknown;
mod walk;
mod watches;

pub(crate) use self::walk::aurora_runbook;
