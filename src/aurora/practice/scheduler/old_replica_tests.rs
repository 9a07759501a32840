//! Tests an old replica that returns to restored ones, with directories of real replicas. The elections must end as the
//! real ones did.

use std::{
    collections::BTreeMap,
    fs,
    io::Read as _,
    net::TcpListener,
    path::{Path, PathBuf},
    rc::Rc,
};

use tempfile::TempDir;

use super::{members::Members, native_log::NativeLog};
use crate::{plan::PlannedScheduler, replica_store::Directory, web::AbortOnDrop};
use logs::replog::{VotingStatus, inspect};

/// Tasks in the newest snapshot of the old replica, and of the backup that was restored without it.
const OLD: Option<u64> = Some(42);
const RESTORED: Option<u64> = Some(38);

/// Recorded directories as a group of replicas, each of which may be up or down.
struct RecordedReplicas {
    _home: TempDir,
    dirs: Vec<PathBuf>,
    ports: Vec<u16>,
}

type RunningReplica = (Rc<NativeLog>, AbortOnDrop);

impl RecordedReplicas {
    fn new(names: [&str; 3]) -> Self {
        let packed = format!(
            "{}/../../../tests/data/replog/returning.pack.gz",
            env!("CARGO_MANIFEST_DIR")
        );
        let mut bytes = Vec::new();
        flate2::read::GzDecoder::new(fs::File::open(packed).unwrap())
            .read_to_end(&mut bytes)
            .unwrap();
        let line = bytes.iter().position(|byte| *byte == b'\n').unwrap();
        let index: BTreeMap<String, BTreeMap<String, Vec<(usize, usize)>>> =
            serde_json::from_slice(&bytes[..line]).unwrap();
        let pool = &bytes[line + 1..];
        let home = tempfile::tempdir().unwrap();
        let dirs = names
            .iter()
            .enumerate()
            .map(|(at, name)| {
                let dir = home.path().join(format!("s{}", at + 1));
                fs::create_dir(&dir).unwrap();
                for (file, ranges) in index.get(*name).into_iter().flatten() {
                    let parts: Vec<&[u8]> = ranges
                        .iter()
                        .map(|(at, len)| &pool[*at..at + len])
                        .collect();
                    fs::write(dir.join(file), parts.concat()).unwrap();
                }
                dir
            })
            .collect();
        let free: Vec<TcpListener> = names
            .iter()
            .map(|_| TcpListener::bind("127.0.0.1:0").unwrap())
            .collect();
        let ports = free
            .iter()
            .map(|listener| listener.local_addr().unwrap().port())
            .collect();
        Self {
            _home: home,
            dirs,
            ports,
        }
    }

    /// Starts a replica. Hosts are numbered from 1.
    async fn start(&self, host: usize) -> RunningReplica {
        let at = |port: &u16| PlannedScheduler {
            name: String::new(),
            address: "127.0.0.1".to_owned(),
            http_port: 0,
            libprocess_port: *port,
        };
        let members = self
            .ports
            .iter()
            .map(|port| at(port).libprocess_address())
            .collect();
        let members = Rc::new(Members::Fixed(members));
        let (log, server) =
            NativeLog::open(&self.dirs[host - 1], &at(&self.ports[host - 1]), 2, members)
                .await
                .unwrap();
        log.start_recovery();
        (log, server)
    }

    /// Tasks that a scheduler on this host would know.
    fn tasks(&self, host: usize) -> Option<u64> {
        tasks(&self.dirs[host - 1])
    }
}

fn tasks(dir: &Path) -> Option<u64> {
    inspect(&Directory::new(dir))
        .summary
        .content
        .snapshots
        .last()
        .map(|snapshot| snapshot.tasks)
}

/// Becomes the leader within the tries that a scheduler has, and writes an entry.
async fn lead((log, _): &RunningReplica) -> u64 {
    for _ in 0..20 {
        if log.elect().await.is_ok() {
            return log.append(&super::entry::noop()).await.unwrap();
        }
    }
    panic!("never elected");
}

fn run(test: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    tokio::task::LocalSet::new().block_on(&runtime, test);
}

const BLANK: [&str; 3] = ["returning/blank/r1", "returning/blank/r2", "returning/old"];
const BEGUN: [&str; 3] = ["returning/begun/r1", "returning/begun/r2", "returning/old"];

#[test]
fn an_old_replica_overwrites_a_restore_into_a_blank_log() {
    run(async {
        for leader in [1, 2, 3] {
            let group = RecordedReplicas::new(BLANK);
            assert_eq!((group.tasks(1), group.tasks(3)), (RESTORED, OLD));
            // The other restored replica is down.
            let other = if leader == 3 { 1 } else { 3 };
            let up = [group.start(leader).await, group.start(other).await];
            assert!(lead(&up[0]).await > 97);
            assert_eq!(group.tasks(leader), OLD, "s{leader} leads");
        }
    });
}

#[test]
fn a_restore_into_a_log_that_begins_later_survives_an_old_replica() {
    run(async {
        for (leader, other) in [(1, 3), (3, 2)] {
            let group = RecordedReplicas::new(BEGUN);
            let mut up = vec![group.start(leader).await, group.start(other).await];
            assert!(lead(&up[0]).await > 228);
            assert_eq!(
                group.tasks(leader),
                RESTORED,
                "s{leader} leads with s{other}"
            );
            // With all three replicas, and another leader.
            up.push(group.start(6 - leader - other).await);
            lead(&up[1]).await;
            assert_eq!(
                group.tasks(other),
                RESTORED,
                "s{other} leads after s{leader}"
            );
            lead(&up[2]).await;
            assert_eq!(
                [1, 2, 3].map(|host| group.tasks(host)),
                [RESTORED; 3],
                "s{leader}, s{other}"
            );
        }
    });
}

#[test]
fn a_replica_whose_log_was_moved_aside_catches_up() {
    run(async {
        let group = RecordedReplicas::new([BEGUN[0], BEGUN[1], "none"]);
        let up = [
            group.start(1).await,
            group.start(2).await,
            group.start(3).await,
        ];
        while up[2].0.status() != VotingStatus::Voting {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
        assert_eq!(group.tasks(3), RESTORED);
    });
}
