//! The values in texts and conditions, also as a prediction sees them.

pub mod context;
pub mod foresight;
pub mod later_actions;
pub mod missing_values;
pub mod prediction;
mod refused_values;
pub mod shared_outputs;
pub mod time_factor;
pub mod walk;
