//! A session's lock and the copies of its journal. The hosts are local directories.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use tokio::time::timeout;

use crate::engine::journal::{at, opened};
use actions::{ClusterLockResult, JournalCopies, LockLocations, LockOwner, fetch_predictions};
use engine::{
    Mirror as _,
    journal::{Journal, SessionStore},
};
use hosts::Hosts;
use runbook::inventory::load_inventory;
use session::Event;

const ID: &str = "20260301-040506-west-7k2m";
const WITHIN: Duration = Duration::from_secs(30);

struct CopiesFixture {
    dir: tempfile::TempDir,
    places: LockLocations,
    journal: Journal,
}

fn mark(session: &str) -> LockOwner {
    LockOwner {
        cluster: "west".to_owned(),
        session: session.to_owned(),
        claim: session.to_owned(),
        operator: "ada".to_owned(),
        machine: "desk".to_owned(),
        since: "2026-03-01T04:05:06Z".to_owned(),
    }
}

impl CopiesFixture {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let host = |name: &str| {
            let home = dir.path().join(name);
            fs::create_dir(&home).unwrap();
            format!(
                "{{ name: {name}, reach: local, vars: {{ log_dir: {}/db }} }}",
                home.display()
            )
        };
        let text = format!(
            "format: 1\ncluster: {{ name: west }}\ngroups: {{ schedulers: {{ hosts: [{}, {}] }} }}\n",
            host("a"),
            host("b")
        );
        let inventory = load_inventory("west.yaml", text.as_bytes()).unwrap();
        let hosts = Hosts::new(&inventory, Some(Path::new(crate::binary())));
        let places = LockLocations::from_inventory(&inventory, &hosts).await;
        let journal = SessionStore::new(dir.path().join("sessions"))
            .create(&opened(ID), at(0))
            .unwrap();
        Self {
            dir,
            places,
            journal,
        }
    }

    fn home(&self, host: &str) -> PathBuf {
        self.dir.path().join(host)
    }

    fn copy(&self, host: &str) -> PathBuf {
        self.home(host)
            .join("db.session")
            .join(ID)
            .join("journal.jsonl")
    }

    fn journal_path(&self) -> PathBuf {
        self.journal.dir().unwrap().journal()
    }

    fn copies(&self) -> JournalCopies {
        let sessions = SessionStore::new(self.dir.path().join("sessions"));
        let is_obsolete: actions::journal_copies::IsObsolete =
            std::sync::Arc::new(move |lock| driver::cluster_locks::is_obsolete(&sessions, lock));
        JournalCopies::start(
            self.journal_path(),
            &self.places,
            &mark(ID),
            false,
            &is_obsolete,
        )
    }

    /// Writes one more record, and waits for it to be on the hosts.
    async fn append_and_mirror(&mut self, copies: &JournalCopies) -> Result<(), String> {
        self.journal
            .append(at(1), &[Event::note("more".to_owned())])
            .unwrap();
        timeout(WITHIN, copies.wait_until_copied(self.journal.head()))
            .await
            .unwrap()
    }

    #[track_caller]
    fn assert_copies_match(&self) {
        for host in ["a", "b"] {
            assert!(same(&self.copy(host), &self.journal_path()), "{host}");
        }
    }
}

fn same(one: &Path, other: &Path) -> bool {
    fs::read(one).unwrap() == fs::read(other).unwrap()
}

#[tokio::test]
async fn torn_and_diverged_copies_are_repaired_on_each_host() {
    let mut setting = CopiesFixture::new().await;
    assert!(matches!(
        setting.places.acquire(&mark(ID)).await,
        ClusterLockResult::Acquired {
            already_locked: 0,
            newly_locked: 2,
            ..
        }
    ));
    let copies = setting.copies();
    setting.append_and_mirror(&copies).await.unwrap();
    setting.assert_copies_match();
    // One copy has a torn last record, and the other has diverged.
    let torn = fs::read(setting.copy("a")).unwrap();
    fs::write(setting.copy("a"), [&torn[..], b"{\"v\":1,"].concat()).unwrap();
    fs::write(setting.copy("b"), b"{}\n").unwrap();
    setting.append_and_mirror(&copies).await.unwrap();
    setting.assert_copies_match();
    // Another process of the same session continues with the existing copies.
    copies.finish().await;
    assert!(matches!(
        setting.places.acquire(&mark(ID)).await,
        ClusterLockResult::Acquired {
            already_locked: 2,
            newly_locked: 0,
            ..
        }
    ));
    let copies = setting.copies();
    setting.append_and_mirror(&copies).await.unwrap();
    setting.assert_copies_match();
    assert_eq!(copies.finish().await, Vec::<String>::new());
    assert_eq!(
        setting.places.release(&mark(ID)).await,
        Vec::<String>::new()
    );
    assert_eq!(fs::read_dir(setting.home("a")).unwrap().count(), 0);
}

#[tokio::test]
async fn at_least_one_host_must_store_a_copy() {
    let mut setting = CopiesFixture::new().await;
    setting.places.acquire(&mark(ID)).await;
    let copies = setting.copies();
    setting.append_and_mirror(&copies).await.unwrap();
    let away = |host: &str| {
        (
            setting.dir.path().join(host),
            setting.dir.path().join(format!("{host}-away")),
        )
    };
    let [a, b] = ["a", "b"].map(away);
    fs::rename(&a.0, &a.1).unwrap();
    setting.append_and_mirror(&copies).await.unwrap();
    fs::rename(&b.0, &b.1).unwrap();
    let why = setting.append_and_mirror(&copies).await.unwrap_err();
    assert!(
        why.contains("no host could store a copy") && why.contains("b: "),
        "{why}"
    );
    // A host that returns gets the complete journal.
    fs::rename(&a.1, &a.0).unwrap();
    setting.append_and_mirror(&copies).await.unwrap();
    assert!(same(&setting.copy("a"), &setting.journal_path()));
    let behind = copies.finish().await;
    assert!(
        behind.len() == 1 && behind[0].starts_with("b does not have the complete session record"),
        "{behind:?}"
    );
}

#[tokio::test]
async fn a_takeover_is_detected_at_the_next_record() {
    let mut setting = CopiesFixture::new().await;
    setting.places.acquire(&mark(ID)).await;
    let copies = setting.copies();
    setting.append_and_mirror(&copies).await.unwrap();
    assert_eq!(copies.takeover_reason(), None);
    let claim = LockOwner::next_claim(ID, [ID].into_iter(), 7);
    let ben = LockOwner {
        claim,
        operator: "ben".to_owned(),
        ..mark(ID)
    };
    assert_eq!(
        setting.places.take_over(&ben).await.unwrap(),
        Vec::<String>::new()
    );
    // A second takeover fails, and the previous owner can no longer write.
    let late = LockOwner {
        claim: LockOwner::next_claim(ID, [ID].into_iter(), 8),
        ..ben.clone()
    };
    assert!(
        setting
            .places
            .take_over(&late)
            .await
            .unwrap_err()
            .contains("ben on desk")
    );
    let why = setting.append_and_mirror(&copies).await.unwrap_err();
    assert!(
        why.starts_with("ben on desk took over this session"),
        "{why}"
    );
    assert_eq!(
        timeout(WITHIN, copies.wait_for_takeover()).await.unwrap(),
        why
    );
    let ClusterLockResult::HeldByOther(found) = setting.places.acquire(&mark(ID)).await else {
        panic!("it is ben's")
    };
    assert_eq!(found.owner, ben);
    // A different session is refused on the first host, and leaves nothing on the others.
    fs::rename(
        setting.home("b").join("db.session"),
        setting.home("b").join("gone"),
    )
    .unwrap();
    let other = setting
        .places
        .acquire(&mark("20260302-000000-west-0000"))
        .await;
    assert!(matches!(other, ClusterLockResult::HeldByOther(_)));
    assert!(!setting.home("b").join("db.session").exists());
}

/// Anyone who takes the session over needs the prediction, to compare the outcome with it.
#[tokio::test]
async fn the_newest_prediction_is_copied_with_the_journal() {
    let mut setting = CopiesFixture::new().await;
    let evidence = setting.journal_path().with_file_name("evidence");
    fs::create_dir(&evidence).unwrap();
    fs::write(
        evidence.join("which-local-prediction.json"),
        "{\"kills\": 6}",
    )
    .unwrap();
    fs::write(evidence.join("which-local-impact.txt"), "{}").unwrap();
    let copies = setting.copies();
    setting.append_and_mirror(&copies).await.unwrap();
    let names = |dir: &Path| {
        let found = fs::read_dir(dir)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let mut names: Vec<String> = found.collect();
        names.sort();
        names
    };
    assert_eq!(
        names(setting.copy("a").parent().unwrap()),
        ["journal.jsonl", "which-local-prediction.json", "who"]
    );
    let (found, _) = setting.places.find_locks().await;
    let elsewhere = setting.dir.path().join("elsewhere");
    fs::create_dir(&elsewhere).unwrap();
    fetch_predictions(&setting.places, &found[0], &elsewhere)
        .await
        .unwrap();
    assert_eq!(
        names(&elsewhere.join("evidence")),
        ["which-local-prediction.json"]
    );
    let brought =
        fs::read_to_string(elsewhere.join("evidence/which-local-prediction.json")).unwrap();
    assert_eq!(brought, "{\"kills\": 6}");
    assert!(setting.places.release(&mark(ID)).await.is_empty());
    assert!(!setting.home("a").join("db.session").exists());
}

#[tokio::test]
async fn a_returned_host_loses_only_the_lock_of_a_session_that_has_ended_here() {
    use crate::session::sim::{Healthy, Sim};
    const RUNBOOK: &str = "format: 1\nid: own\ntitle: T\nphases: [{ title: P, steps: [{ title: S, danger: reads, confirm: key }] }]";
    for (has_ended, is_taken_over) in [(true, false), (false, false), (true, true)] {
        let mut setting = CopiesFixture::new().await;
        let mut sim = Sim::new(RUNBOOK, runbook::Mode::Recovery, Healthy);
        sim.begin();
        if has_ended {
            sim.run().unwrap();
        }
        let mut old = mark("20260201-040506-west-abcd");
        let mut start = sim.state.session.opened.clone();
        start.session.clone_from(&old.session);
        let sessions = SessionStore::new(setting.home("sessions"));
        let mut journal = sessions.create(&start, at(0)).unwrap();
        let events: Vec<_> = sim.events.drain(1..).map(|(_, event)| event).collect();
        journal.append(at(1), &events).unwrap();
        if is_taken_over {
            old.claim += ".1-00ff00ff";
        }
        setting.places.all[1].acquire(&old).await;
        let copies = setting.copies();
        let goes_on = setting.append_and_mirror(&copies).await.is_ok();
        assert_eq!(goes_on, has_ended && !is_taken_over);
        assert_eq!(copies.removed_locks().len(), usize::from(goes_on));
    }
}
