//! Practice clusters: they are created with a damage, get a session, and are stopped afterwards.

pub mod life_cycle;
pub mod scripted;
