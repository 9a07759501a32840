//! Follows a serverset on a real ensemble while sessions expire and members fail, and checks what is reported.

use std::time::Duration;

use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use zookeeper_client as zk;

use super::{
    access,
    ensemble::{self, Ensemble, SESSION, WAIT_MAX, announce, create_path, endpoint},
    run,
};
use actions::ensemble::follow;
use aurora::{
    leader::{Roster, RosterEntry},
    leadership::{LeaderHistory, LeaderStatus},
};
use text::units::{Stamp, ensemble::ServersetReading};

/// Longer than the follower's session timeout, plus the time that the ensemble needs to notice it.
const STILL: Duration = Duration::from_secs(10);

fn roster() -> Roster {
    let entry = |(host, port)| RosterEntry {
        host: String::from(host),
        aliases: Vec::new(),
        http_port: Some(port),
    };
    Roster(
        [("s1", 8081), ("s2", 8081), ("s3", 8081)]
            .into_iter()
            .map(entry)
            .collect(),
    )
}

fn now() -> Stamp {
    let at = jiff::Timestamp::now().as_millisecond();
    Stamp {
        utc_ms: at,
        mono_ms: at as u64,
    }
}

/// A task that follows a path, and its observations.
struct Follower {
    history: LeaderHistory,
    seen: UnboundedReceiver<ServersetReading>,
    task: tokio::task::JoinHandle<()>,
}

impl Drop for Follower {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Follower {
    fn of(zk: &Ensemble, path: &'static str) -> Self {
        let (to, seen) = unbounded_channel();
        let access = access(&zk.connect(), None);
        let task = tokio::spawn(async move {
            follow(&access, path, move |sighting| drop(to.send(sighting))).await;
        });
        Self {
            history: LeaderHistory::new(roster(), "http"),
            seen,
            task,
        }
    }

    /// Waits until the leader's status meets a condition.
    async fn until(&mut self, what: &str, so: impl Fn(&LeaderStatus) -> bool) {
        let wait = async {
            while !self.history.current().is_some_and(|span| so(&span.status)) {
                let sighting = self.seen.recv().await.unwrap();
                self.history.record(&sighting, now());
            }
        };
        let waited = tokio::time::timeout(WAIT_MAX, wait).await;
        assert!(
            waited.is_ok(),
            "never: {what}: {:#?}",
            self.history.timeline()
        );
    }

    async fn until_is(&mut self, wanted: LeaderStatus) {
        self.until(&wanted.describe(), |standing| *standing == wanted)
            .await;
    }

    async fn until_blind(&mut self) {
        self.until("blind", |standing| {
            matches!(standing, LeaderStatus::Unknown(_))
        })
        .await;
    }
}

fn elected(name: &str) -> LeaderStatus {
    LeaderStatus::Elected(name.to_owned())
}

fn advertised(name: &str) -> LeaderStatus {
    LeaderStatus::Advertised(name.to_owned())
}

/// Returns the session of a scheduler that dies silently. Its nodes are deleted when the session expires.
async fn mortal(zk: &Ensemble) -> zk::Client {
    let connector = zk::Client::connector()
        .with_session_timeout(SESSION)
        .with_detached();
    connector.connect(&zk.connect()).await.unwrap()
}

#[test]
#[ignore = "long"]
fn the_follower_sees_every_change_of_leader() {
    let Some(zk) = ensemble::shared() else { return };
    let _guard = zk.lock_shared();
    run(async {
        let mut follower = Follower::of(zk, "/flapping/scheduler");
        follower.until_is(LeaderStatus::Nobody).await;
        let keeper = zk.writer().await;
        create_path(&keeper, "/flapping/scheduler").await;
        let first = mortal(zk).await;
        announce(&first, "/flapping/scheduler/_c_f0-lock-", "s1").await;
        follower.until_is(elected("s1")).await;
        announce(
            &first,
            "/flapping/scheduler/member_",
            &endpoint("s1", 8081, "ALIVE"),
        )
        .await;
        follower.until_is(advertised("s1")).await;
        let second = zk.writer().await;
        announce(&second, "/flapping/scheduler/_c_a0-lock-", "s2").await;
        // The second candidate waits behind the leader. Nothing changes until the leader's session expires.
        drop(first);
        follower.until_is(elected("s2")).await;
        let member = announce(
            &second,
            "/flapping/scheduler/member_",
            &endpoint("s2", 8081, "ALIVE"),
        )
        .await;
        follower.until_is(advertised("s2")).await;
        keeper
            .set_data(&member, endpoint("s2", 8081, "STOPPING").as_bytes(), None)
            .await
            .unwrap();
        follower
            .until("another status", |standing| {
                matches!(standing, LeaderStatus::Unclear(_))
            })
            .await;
        announce(
            &keeper,
            "/flapping/scheduler/member_",
            &endpoint("s3", 8081, "ALIVE"),
        )
        .await;
        follower
            .until(
                "two members",
                |standing| matches!(standing, LeaderStatus::Several(names) if names.len() == 2),
            )
            .await;
        drop((second, keeper));
        follower.until_is(LeaderStatus::Nobody).await;
        assert_eq!(
            (follower.history.elections(), follower.history.gap_ms()),
            (2, 0),
            "{:#?}",
            follower.history.timeline()
        );
    });
}

#[test]
#[ignore = "long"]
fn a_watch_survives_member_failures_and_reports_its_gaps() {
    let Some(zk) = ensemble::shared() else { return };
    let _guard = zk.lock_exclusive();
    run(async {
        let keeper = zk.writer().await;
        create_path(&keeper, "/gaps").await;
        let lasting = zk::CreateMode::Persistent.with_acls(zk::Acls::anyone_all());
        keeper
            .create("/gaps/_c_1-lock-0000000001", b"s1", &lasting)
            .await
            .unwrap();
        drop(keeper);
        let mut follower = Follower::of(zk, "/gaps");
        follower.until_is(elected("s1")).await;
        // Restart one member after the other. The follower continues, whichever member it was connected to.
        for n in 0..ensemble::MEMBERS {
            zk.kill(n);
            zk.start(n);
            zk.wait_serving();
        }
        follower.until_is(elected("s1")).await;
        let writer = zk.writer().await;
        writer
            .delete("/gaps/_c_1-lock-0000000001", None)
            .await
            .unwrap();
        writer
            .create("/gaps/_c_1-lock-0000000002", b"s2", &lasting)
            .await
            .unwrap();
        drop(writer);
        follower.until_is(elected("s2")).await;
        // Freeze the ensemble for longer than the session timeout. The follower sees nothing during that time.
        (0..ensemble::MEMBERS).for_each(|n| zk.freeze(n));
        follower.until_blind().await;
        let before = follower.history.elections();
        (0..ensemble::MEMBERS).for_each(|n| zk.thaw(n));
        follower.until_is(elected("s2")).await;
        let last = follower.history.current().unwrap();
        assert!(
            !last.is_start_known && follower.history.gap_ms() > 0,
            "{:#?}",
            follower.history.timeline()
        );
        assert_eq!(
            follower.history.elections(),
            before,
            "the same node leads: nothing is made of a gap"
        );
        zk.wait_serving();
        // Without a quorum, the status is unknown, and never "no leader".
        let leader = zk.leader();
        let other = (leader + 1) % ensemble::MEMBERS;
        zk.kill(leader);
        zk.kill(other);
        follower.until_blind().await;
        tokio::time::timeout(Duration::from_secs(30), async {
            let words = |follower: &Follower| follower.history.current().unwrap().status.describe();
            while !words(&follower).contains("quorum") {
                let sighting = follower.seen.recv().await.unwrap();
                assert!(
                    matches!(sighting, ServersetReading::Failed(_)),
                    "{sighting:?}"
                );
                follower.history.record(&sighting, now());
            }
        })
        .await
        .unwrap();
        zk.start(leader);
        zk.start(other);
        zk.wait_serving();
        follower.until_is(elected("s2")).await;
    });
}

/// Simulates a suspended machine: the follower does not answer the ensemble, which expires its session.
#[test]
#[ignore = "long"]
fn a_follower_finds_the_new_leader_after_its_session_expired() {
    let Some(zk) = ensemble::shared() else { return };
    let _guard = zk.lock_shared();
    let lasting = zk::CreateMode::Persistent.with_acls(zk::Acls::anyone_all());
    run(async {
        let keeper = zk.writer().await;
        create_path(&keeper, "/still").await;
        keeper
            .create("/still/_c_1-lock-0000000001", b"s1", &lasting)
            .await
            .unwrap();
        drop(keeper);
        let mut follower = Follower::of(zk, "/still");
        follower.until_is(elected("s1")).await;
        let meanwhile = || {
            run(async {
                tokio::time::sleep(STILL).await;
                let writer = zk.writer().await;
                writer
                    .delete("/still/_c_1-lock-0000000001", None)
                    .await
                    .unwrap();
                writer
                    .create("/still/_c_1-lock-0000000002", b"s2", &lasting)
                    .await
                    .unwrap();
            });
        };
        // The follower runs entirely on this thread, so waiting for the other thread suspends it.
        std::thread::scope(|scope| scope.spawn(meanwhile).join().unwrap());
        follower.until_blind().await;
        follower.until_is(elected("s2")).await;
    });
}
