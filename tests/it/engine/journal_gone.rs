//! If the journal of a running session is removed, the session makes no more changes and can be resumed.

use std::{
    fs,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use crate::engine::journal::{at, opened};
use actions::{Environment, Secrets, Sink, StopSignal, attempt, kinds::Files};
use engine::journal::{Journal, JournalError, JournalHolder, SessionStore};
use runbook::{
    kind::Kind,
    model::{HostName, LOCAL, StepId},
    text::Text,
};
use session::{ActionRequest, AttemptId, EarlierOutputs, Event, Outcome};

const ID: &str = "20260301-040506-west-7k2m";

fn note(text: &str) -> Event {
    Event::note(text.to_owned())
}

fn start_session(root: &Path) -> (SessionStore, Journal) {
    let sessions = SessionStore::new(root.join("firstlight/sessions"));
    let mut journal = sessions.create(&opened(ID), at(0)).unwrap();
    journal.append(at(1), &[note("one")]).unwrap();
    (sessions, journal)
}

fn resumed_record_count(sessions: &SessionStore) -> usize {
    let holder = JournalHolder::this_process("grace", "laptop", at(50));
    sessions.open_for_writing(ID, &holder).unwrap().1.len()
}

#[test]
fn the_journal_is_written_again_each_time_it_is_removed() {
    let temp = tempfile::tempdir().unwrap();
    let state = temp.path().join("state");
    let (sessions, mut journal) = start_session(&state);
    fs::remove_dir_all(&state).unwrap();
    let gone = journal.append(at(2), &[note("two")]).unwrap_err();
    assert!(
        gone.to_string()
            .contains("Firstlight has written it again: resume the session"),
        "{gone}"
    );
    assert_eq!(
        sessions.open_read_only(ID).unwrap().0.len(),
        3,
        "with what was written last"
    );
    // The session stays locked, because this process may still have an action in progress.
    let holder = JournalHolder::this_process("grace", "laptop", at(50));
    let Err(JournalError::Locked { by, .. }) = sessions.open_for_writing(ID, &holder) else {
        panic!("not locked")
    };
    assert_eq!(by.operator, "ada");
    fs::remove_dir_all(&state).unwrap();
    let place = journal.file().unwrap();
    assert!(matches!(place.check(), Err(JournalError::Vanished { .. })));
    drop((place, journal));
    assert_eq!(resumed_record_count(&sessions), 3);
}

#[test]
fn rewriting_the_journal_waits_until_the_removal_has_ended() {
    let temp = tempfile::tempdir().unwrap();
    let state = temp.path().join("state");
    let (sessions, mut journal) = start_session(&state);
    let over = Arc::new(AtomicBool::new(false));
    let removes = {
        let (over, state) = (Arc::clone(&over), state.clone());
        thread::spawn(move || {
            let until = std::time::Instant::now() + std::time::Duration::from_secs(1);
            while std::time::Instant::now() < until {
                drop(fs::remove_dir_all(&state));
            }
            over.store(true, Ordering::SeqCst);
        })
    };
    while state.exists() && !over.load(Ordering::SeqCst) {
        thread::yield_now();
    }
    journal.append(at(2), &[note("two")]).unwrap_err();
    assert!(
        over.load(Ordering::SeqCst),
        "it was taken for written while somebody removed it"
    );
    removes.join().unwrap();
    drop(journal);
    assert_eq!(resumed_record_count(&sessions), 3);
}

#[test]
fn a_file_that_replaced_the_journal_is_not_overwritten() {
    let temp = tempfile::tempdir().unwrap();
    let (_, mut journal) = start_session(temp.path());
    let path = journal.dir().unwrap().journal();
    fs::remove_file(&path).unwrap();
    fs::write(&path, "somebody's").unwrap();
    let gone = journal.append(at(2), &[note("two")]).unwrap_err();
    assert!(
        gone.to_string()
            .contains("find it before you resume the session"),
        "{gone}"
    );
    assert_eq!(fs::read_to_string(&path).unwrap(), "somebody's");
}

#[tokio::test]
async fn no_action_starts_after_the_journal_was_removed() {
    let temp = tempfile::tempdir().unwrap();
    let (_, journal) = start_session(&temp.path().join("state"));
    let inventory = Arc::new(opened(ID).inventory);
    let stub = Path::new(crate::binary());
    let world = Environment::with_stub(inventory, Secrets::default(), Some(stub))
        .with_journal(journal.file());
    let log = temp.path().join("log");
    let order = |to: &str| ActionRequest {
        attempt: AttemptId(1),
        step: StepId::from("s"),
        host: HostName::from(LOCAL),
        kind: Kind::from(Files::MoveAside {
            path: Text(log.display().to_string()),
            to: Some(Text(temp.path().join(to).display().to_string())),
        }),
        guards: Vec::new(),
        waived_guards: Vec::new(),
        awaited: Vec::new(),
        earlier_outputs: EarlierOutputs::new(),
        timeout_ms: 20_000,
    };
    fs::create_dir(&log).unwrap();
    let done = attempt(&world, &order("first"), &Sink::none(), &StopSignal::never()).await;
    assert!(matches!(done, Outcome::Done(_)), "{done:?}");
    fs::remove_dir_all(temp.path().join("state")).unwrap();
    let refused = attempt(
        &world,
        &order("second"),
        &Sink::none(),
        &StopSignal::never(),
    )
    .await;
    assert!(
        matches!(&refused, Outcome::Refused { why, .. } if why.contains("someone removed or replaced the journal")),
        "{refused:?}"
    );
    assert!(log.exists() && !temp.path().join("second").exists());
}
