//! The real program, driven like a script, against clusters of real processes. The tests check the
//! cluster's state afterwards, not just the program's output.

pub mod aborts;
mod bad_input;
mod busy;
mod by_hand;
mod can_start;
pub mod cluster_checks;
pub mod dead_host;
mod deadlock;
mod direct;
pub mod discover;
mod doctor_tasks;
mod inventory;
mod kills;
mod large_sites;
mod layouts;
mod lessons;
mod log_places;
mod old_aurora;
mod on_paper;
mod one_session;
mod phrases;
mod plain;
mod record;
mod restarts;
pub mod rig;
mod roll;
mod rolling;
mod same_name;
pub mod scenarios;
mod signals;
mod starts;
pub mod survivor;
pub mod team_steps;
mod unprepared;
mod wrong_inventory;
mod wrong_sites;
