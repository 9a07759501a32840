//! The replicated log on a real disk, and the commands of `firstlight log`.

pub mod causes;
pub mod cli;
pub mod disk;
pub mod handed_over;
pub mod scan_cli;
pub mod sites;
pub mod store;
