//! Finds out which scheduler leads, and which ones have led.

pub(crate) mod elections;
pub(crate) mod leader;
pub(crate) mod leadership;
pub(crate) mod registration;
pub(crate) mod roster;
pub(crate) mod same_host;
pub(crate) mod serverset;
pub(crate) mod serving_leader;
