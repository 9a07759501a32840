//! Interference with the cluster during a session: colleagues, supervisors, power cuts, a second
//! session.

use super::{
    cluster::{Cluster, Flags, Listing},
    log::{Log, ModelContent},
};

/// The session that somebody else opened.
pub const OTHER: &str = "another-session";

type Happens = fn(&mut Cluster, usize);

/// Everything that can interfere.
const ALL: [(&str, Happens); 26] = [
    ("the power fails", |cluster, at| {
        cluster.machines[at].on = false;
        cluster.stop(at);
    }),
    ("the power is back", boot),
    ("it reboots", |cluster, at| {
        cluster.stop(at);
        cluster.machines[at].on = false;
        boot(cluster, at);
    }),
    ("it cannot be reached", |cluster, at| {
        cluster.machines[at].answers = false;
    }),
    ("it can be reached", |cluster, at| {
        cluster.machines[at].answers = true;
    }),
    ("its scheduler dies, and is started again", |cluster, at| {
        if cluster.machines[at].process.is_some() {
            cluster.stop(at);
            supervised(cluster, at);
        }
    }),
    (
        "its scheduler closes its port, and does not exit",
        |cluster, at| {
            if let Some(process) = &mut cluster.machines[at].process {
                process.port_closed = true;
            }
        },
    ),
    ("a colleague starts its scheduler", supervised),
    ("a colleague stops its scheduler", Cluster::stop),
    ("a colleague puts its own flags back", |cluster, at| {
        cluster.machines[at].flags = Flags::Own;
    }),
    (
        "a colleague starts its scheduler with the flags of the other kind, whatever its file has",
        |cluster, at| {
            if let Some(process) = &mut cluster.machines[at].process {
                process.flags = if process.flags == Flags::Own {
                    Flags::Prepared
                } else {
                    Flags::Own
                };
            }
        },
    ),
    ("a colleague edits its flags file", |cluster, at| {
        cluster.machines[at].edited = true;
    }),
    ("its backup is removed", |cluster, at| {
        cluster.machines[at].has_backup = false;
    }),
    ("a colleague stages another backup", |cluster, at| {
        if let Some(process) = &mut cluster.machines[at].process {
            process.staged = process.staged.map(|tasks| tasks - 1);
        }
    }),
    ("a colleague commits what is staged there", |cluster, at| {
        cluster.commit(at);
    }),
    ("ZooKeeper comes or goes", |cluster, _| {
        cluster.zookeeper = !cluster.zookeeper;
    }),
    (
        "a colleague lets its scheduler go, and starts it",
        |cluster, at| {
            cluster.machines[at].start_blocked_by = None;
            supervised(cluster, at);
        },
    ),
    ("its log is removed", |cluster, at| {
        replace(cluster, at, None);
    }),
    ("its log is initialized by hand", |cluster, at| {
        replace(cluster, at, Some((ModelContent::Blank, 0)));
    }),
    ("an old log is restored there by hand", |cluster, at| {
        replace(cluster, at, Some((ModelContent::Original, 20)));
    }),
    (
        "what was moved aside there is moved back by hand",
        |cluster, at| {
            if let Some((_, log)) = cluster.machines[at].aside.pop_last() {
                replace(cluster, at, log.map(|log| (log.holds, log.end)));
            }
        },
    ),
    ("what was moved aside there is removed", |cluster, at| {
        cluster.machines[at].aside.clear();
    }),
    (
        "a second session stops its scheduler and holds it down",
        |cluster, at| {
            if cluster.machines[at].start_blocked_by.is_none() {
                cluster.stop(at);
                cluster.machines[at].start_blocked_by = Some(OTHER.to_owned());
            }
        },
    ),
    (
        "the Mesos master restarts, hides tasks, or stops answering",
        |cluster, at| {
            cluster.listing = [Listing::AgentsNotBack, Listing::HidesTasks, Listing::Silent][at];
        },
    ),
    ("the password is changed", |cluster, _| {
        cluster.refuses_login = !cluster.refuses_login;
    }),
    ("the Mesos master comes or goes", |cluster, _| {
        cluster.master = !cluster.master;
        if !cluster.master {
            cluster.registered = None;
        }
    }),
];

/// Applies a random interference to a random host, and returns both.
pub fn interfere(cluster: &mut Cluster) -> (&'static str, usize) {
    let (what, happens) = ALL[cluster.rng.usize(..ALL.len())];
    let at = cluster.rng.usize(..3);
    happens(cluster, at);
    cluster.advance_to(cluster.now);
    (what, at)
}

/// Ends all interference: machines run and answer, a master leads, and the second session unblocks
/// the schedulers.
pub fn calm_down(cluster: &mut Cluster) {
    (cluster.master, cluster.zookeeper, cluster.refuses_login) = (true, true, false);
    for at in 0..3 {
        boot(cluster, at);
        let machine = &mut cluster.machines[at];
        machine.answers = true;
        machine.start_blocked_by = machine.start_blocked_by.take().filter(|by| by != OTHER);
    }
}

pub fn boot(cluster: &mut Cluster, at: usize) {
    if !cluster.machines[at].on {
        cluster.machines[at].on = true;
        // Firewall rules that were not saved are lost.
        cluster.machines[at].blocked = None;
        supervised(cluster, at);
    }
}

/// A service manager starts the scheduler, unless its start is blocked.
pub fn supervised(cluster: &mut Cluster, at: usize) {
    if cluster.machines[at].start_blocked_by.is_none() {
        cluster.start(at);
    }
}

/// Replaces a log. A running scheduler is stopped first, and restarted afterwards.
pub fn replace(cluster: &mut Cluster, at: usize, log: Option<(ModelContent, u32)>) {
    let ran = cluster.machines[at].process.is_some();
    cluster.recovered = None;
    cluster.stop(at);
    let version = cluster.version();
    cluster.machines[at].log = log.map(|(holds, end)| Log::new(holds, end, version));
    if ran {
        supervised(cluster, at);
    }
}
