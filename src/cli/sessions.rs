//! `sessions`: lists the sessions of this machine, or those at work on a cluster.

use super::cluster_sessions;
use driver::{
    locate,
    output::{print, print_exact},
    sessions::list_sessions,
};

#[derive(clap::Args)]
pub struct SessionsArgs {
    /// Print JSON.
    #[arg(long)]
    json: bool,
    /// Ask the hosts of this cluster which session is at work, even if somebody else started it. A name, or the
    /// path of an inventory.
    #[arg(long)]
    cluster: Option<String>,
    /// With --cluster: remove the lock of a session that is over or has changed nothing. Its record is kept on this
    /// machine. The exit code is 7 if a host keeps the lock.
    #[arg(
        long,
        visible_alias = "unlock",
        value_name = "ID",
        requires = "cluster",
        conflicts_with = "json"
    )]
    unmark: Option<String>,
    /// With --unmark: why nobody will continue the session. Needed if its hosts do not know that it is over.
    #[arg(
        long,
        visible_alias = "reason",
        value_name = "TEXT",
        requires = "unmark"
    )]
    because: Option<String>,
}

pub fn run(args: &SessionsArgs) -> anyhow::Result<()> {
    let store = locate::sessions()?;
    let text = match (&args.cluster, &args.unmark) {
        (Some(cluster), Some(id)) => {
            cluster_sessions::unlock(&store, cluster, id, args.because.as_deref())?
        }
        (Some(cluster), None) => cluster_sessions::list_active(&store, cluster, args.json)?,
        (None, _) => list_sessions(store.root(), args.json)?,
    };
    if args.json {
        print_exact(&text)
    } else {
        print(&text)
    }
}
