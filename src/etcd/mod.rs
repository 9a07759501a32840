//! etcd: its parts of `discover` and `backup`. Its procedures are in `runbooks`, and its practice cluster is in `assets/practice/etcd`.

pub mod backup;
mod discover;
pub mod survey;

use crate::{discover::DiscoverArgs, system::System};
use driver::exit::Exit;

pub struct Etcd;

impl System for Etcd {
    fn discover(&self, args: &DiscoverArgs) -> Option<anyhow::Result<Exit>> {
        (!args.etcd.is_empty()).then(|| discover::discover(args))
    }
}
