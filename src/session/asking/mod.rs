//! Questions, answers and confirmations.

pub mod agreed;
pub mod answer;
mod choices;
pub mod confirmations;
mod limits;
pub mod local_backups;
pub mod namesakes;
pub mod picks;
pub mod plans;
pub mod prepared;
pub mod questions;
pub mod sections;
mod ways_on;
