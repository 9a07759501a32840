//! The journal: records read back as written, a crash leaves a prefix of them, and any other content is refused.

use std::{
    fs,
    io::Write,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use proptest::prelude::*;
use serde_json::json;

use engine::journal::{
    DiskFault, Journal, JournalError, JournalHead, JournalHolder, JournalRecord, LineDamage,
    LineHash, MemoryDisk, RemoteSession, SessionStore, StoredStatus, TornTail, check_id, decode,
    encode, read, session_id, sessions_root, verify,
};
use runbook::{Mode, inventory::Inventory};
use session::{AttemptId, Event, Finding, Outcome, Report, SessionStart};
use text::units::Stamp;

const ID: &str = "20260301-040506-west-7k2m";

pub fn at(n: u64) -> Stamp {
    Stamp {
        utc_ms: 1_772_337_906_789 + i64::try_from(n).unwrap() * 1000,
        mono_ms: 4711 + n * 1000,
    }
}

pub fn opened(id: &str) -> SessionStart {
    SessionStart {
        session: id.to_owned(),
        mode: Mode::Recovery,
        operator: "ada".to_owned(),
        machine: "desk".to_owned(),
        version: "0.1.0".to_owned(),
        runbook_name: "restore".to_owned(),
        runbook: "id: restore\n".to_owned(),
        runbook_sha256: "00".to_owned(),
        revision: 1,
        inventory_name: "west.yaml".to_owned(),
        inventory: Inventory {
            local_backups: Vec::new(),
            team_steps: None,
            cluster: "west".to_owned(),
            practice: true,
            api: runbook::inventory::ApiConfig::default(),
            zookeeper_auth: None,
            ssh: runbook::inventory::SshConfig::default(),
            vars: [
                ("ratio".to_owned(), json!(0.1)),
                ("port".to_owned(), json!(8081)),
            ]
            .into(),
            services: [].into(),
            firewall: None,
            groups: [].into(),
        },
    }
}

fn result(text: &str) -> session::OutcomeParts {
    session::OutcomeParts {
        health: None,
        result: text.to_owned(),
        aftermath: Vec::new(),
        to_repair: Vec::new(),
    }
}

fn note(text: &str) -> Event {
    Event::note(text.to_owned())
}

/// A sequence of decisions. The events of each decision are written together.
fn decisions() -> Vec<Vec<Event>> {
    let done = Report::passes("stopped")
        .with_outputs(json!({"uptime": 0.300_000_000_000_000_04, "lost": ["a", "\u{1f600}"]}));
    vec![
        vec![Event::Opened(Box::new(opened(ID)))],
        vec![
            Event::Began,
            Event::StepReady {
                step: "stop".into(),
            },
        ],
        vec![note(
            "umlauts: äöü, a NUL as \u{0}, a line\nend, a \"quote\"",
        )],
        vec![
            Event::AttemptFinished {
                attempt: AttemptId(1),
                outcome: Outcome::Done(done),
                took_ms: 12,
            },
            Event::Observed {
                cause: None,
                step: "stop".into(),
                host: "s1".into(),
                gate: 0,
                finding: Finding::Unknown,
                seen: "no answer".to_owned(),
                details: vec![],
                outputs: serde_json::Value::Null,
            },
            Event::Paused,
        ],
        vec![Event::Ended {
            outcome: "recovered".to_owned(),
            parts: result("recovered"),
        }],
    ]
}

fn events() -> Vec<Event> {
    decisions().concat()
}

fn write_all(journal: &mut Journal) -> Result<usize, JournalError> {
    let mut written = 0;
    for (n, events) in decisions().iter().enumerate() {
        journal.append(at(n as u64), events)?;
        written += events.len();
    }
    Ok(written)
}

fn complete_journal() -> Vec<u8> {
    let disk = MemoryDisk::default();
    write_all(&mut Journal::new(
        Box::new(disk.clone()),
        JournalHead::EMPTY,
    ))
    .unwrap();
    disk.written()
}

fn read_bytes(bytes: &[u8]) -> Result<(Vec<JournalRecord>, Option<TornTail>), JournalError> {
    read(bytes, Path::new("journal.jsonl"))
}

fn events_of(records: &[JournalRecord]) -> Vec<Event> {
    records.iter().map(|record| record.event.clone()).collect()
}

/// Asserts that the records are a prefix of the written events, in order and numbered from 1.
fn check_prefix(records: &[JournalRecord]) {
    let events = events();
    assert!(records.len() <= events.len());
    assert_eq!(events_of(records), events[..records.len()]);
    for (n, record) in records.iter().enumerate() {
        assert_eq!(record.seq, n as u64 + 1);
    }
}

#[test]
fn records_read_back_as_written() {
    let disk = MemoryDisk::default();
    let mut journal = Journal::new(Box::new(disk.clone()), JournalHead::EMPTY);
    write_all(&mut journal).unwrap();
    let (records, torn) = read_bytes(&disk.written()).unwrap();
    assert_eq!(torn, None);
    assert_eq!(events_of(&records), events());
    assert_eq!(records[2].at, at(1));
    assert_eq!(journal.head().hash, records.last().unwrap().hash);
    assert_eq!(journal.head().bytes, disk.written().len() as u64);
    assert_eq!(
        (disk.appends(), disk.syncs()),
        (decisions().len(), decisions().len()),
        "one write, one sync each"
    );
}

/// The bytes are a contract: changing them requires a new format version.
#[test]
fn the_byte_format_of_a_record_is_stable() {
    let line = encode(1, at(0), LineHash::NONE, &note("hello")).unwrap();
    let zeros = "0".repeat(64);
    let covered = format!(
        r#"{{"v":1,"seq":1,"at":"2026-03-01T04:05:06.789Z","utc_ms":1772337906789,"mono_ms":4711,"prev":"{zeros}","event":{{"noted":{{"text":"hello"}}}}"#
    );
    let crc = crc32c::crc32c(covered.as_bytes());
    assert_eq!(
        String::from_utf8(line.clone()).unwrap(),
        format!("{covered},\"crc\":\"{crc:08x}\"}}\n")
    );
    let next = encode(2, at(0), LineHash::from_line(&line), &Event::Paused).unwrap();
    let by_hand = text::digest::sha256_hex(&line);
    assert!(
        String::from_utf8(next).unwrap().contains(&by_hand),
        "what sha256sum says of the line before"
    );
}

#[test]
fn a_transient_event_is_refused_and_closes_the_journal() {
    let disk = MemoryDisk::default();
    let mut journal = Journal::new(Box::new(disk.clone()), JournalHead::EMPTY);
    let fleeting = Event::Refreshed {
        step: "a".into(),
        host: "b".into(),
        gate: 0,
        seen: "c".to_owned(),
    };
    assert!(matches!(
        journal.append(at(0), &[note("x"), fleeting]),
        Err(JournalError::Refused { seq: 2, .. })
    ));
    assert!(matches!(
        journal.append(at(0), &[note("x")]),
        Err(JournalError::Poisoned(_))
    ));
    assert_eq!(disk.written(), b"");
}

#[test]
fn acknowledged_records_survive_a_frozen_disk() {
    let syncs = decisions().len();
    for freeze in 1..=syncs + 1 {
        let disk = MemoryDisk::with_fault(DiskFault::FreezeAtSync(freeze));
        let mut journal = Journal::new(Box::new(disk.clone()), JournalHead::EMPTY);
        let result = write_all(&mut journal);
        assert_eq!(result.is_ok(), freeze > syncs);
        assert_eq!(journal.closed_reason().is_some(), freeze <= syncs);
        let acknowledged: usize = decisions().iter().take(freeze - 1).map(Vec::len).sum();
        let written = disk.written();
        // Acknowledged records survive, however much of the last write reached the disk.
        for end in disk.synced()..=written.len() {
            let (records, torn) = read_bytes(&written[..end]).unwrap();
            check_prefix(&records);
            assert!(
                records.len() >= acknowledged,
                "{} of {acknowledged} at {end}",
                records.len()
            );
            let whole: usize = records.len();
            let line_end = written[..end].last().is_none_or(|byte| *byte == b'\n');
            assert_eq!(torn.is_none(), line_end, "{whole} records, cut at {end}");
        }
    }
}

#[test]
fn a_disk_error_stops_all_further_writes() {
    let size = complete_journal().len();
    let full = (0..size).step_by(7).map(DiskFault::FullAfter);
    for fault in full.chain((1..=decisions().len()).map(DiskFault::SyncFails)) {
        let disk = MemoryDisk::with_fault(fault);
        let mut journal = Journal::new(Box::new(disk.clone()), JournalHead::EMPTY);
        assert!(
            matches!(write_all(&mut journal), Err(JournalError::Disk { .. })),
            "{fault:?}"
        );
        let (before, appends) = (disk.written(), disk.appends());
        assert!(
            matches!(
                journal.append(at(99), &[note("more")]),
                Err(JournalError::Poisoned(_))
            ),
            "{fault:?}"
        );
        assert_eq!(
            (disk.written(), disk.appends()),
            (before.clone(), appends),
            "nothing is tried again"
        );
        let (records, _) = read_bytes(&before).unwrap();
        check_prefix(&records);
        assert!(records.len() as u64 >= journal.head().seq);
    }
}

#[test]
fn short_writes_are_completed() {
    for size in [1, 2, 100, 4096] {
        let disk = MemoryDisk::with_fault(DiskFault::ShortWrites(size));
        write_all(&mut Journal::new(
            Box::new(disk.clone()),
            JournalHead::EMPTY,
        ))
        .unwrap();
        assert_eq!(disk.written(), complete_journal(), "{size}");
        assert_eq!(disk.syncs(), decisions().len());
    }
}

#[test]
fn a_flipped_bit_is_always_detected() {
    let bytes = complete_journal();
    let last_line = bytes[..bytes.len() - 1]
        .iter()
        .rposition(|byte| *byte == b'\n')
        .unwrap();
    for n in 0..bytes.len() {
        for bit in [0, 3, 6] {
            let mut damaged = bytes.clone();
            damaged[n] ^= 1 << bit;
            match read_bytes(&damaged) {
                Ok((records, torn)) => {
                    check_prefix(&records);
                    assert!(
                        torn.is_some() && n >= last_line,
                        "bit {bit} of byte {n} went unseen"
                    );
                }
                Err(JournalError::Damaged { offset, .. }) => assert!(offset <= n as u64),
                Err(other) => panic!("{other}"),
            }
        }
    }
}

#[test]
fn nul_bytes_are_damage_in_the_middle_and_a_torn_write_at_the_end() {
    let bytes = complete_journal();
    let line_ends: Vec<_> = (0..bytes.len()).filter(|n| bytes[*n] == b'\n').collect();
    let mut hole = bytes.clone();
    hole[line_ends[1] + 1..=line_ends[2]].fill(0);
    let error = read_bytes(&hole).unwrap_err();
    assert!(
        matches!(
            &error,
            JournalError::Damaged {
                line: 3,
                what: LineDamage::Nul,
                ..
            }
        ),
        "{error}"
    );
    let mut tail = bytes;
    tail.extend_from_slice(&[0; 5000]);
    let (records, torn) = read_bytes(&tail).unwrap();
    assert_eq!(
        (records.len(), torn.unwrap().bytes.len()),
        (events().len(), 5000)
    );
}

/// No crash leaves such lines. Each is refused with its line number, even if it is the last line.
#[test]
fn a_journal_that_was_edited_by_hand_is_refused() {
    let text = String::from_utf8(complete_journal()).unwrap();
    let lines: Vec<_> = text.split_inclusive('\n').collect();
    let check = |lines: &[String], line: u64, part: &str| {
        let bytes = lines.concat();
        match read_bytes(bytes.as_bytes()) {
            Err(error @ JournalError::Damaged { line: found, .. }) => {
                assert_eq!(found, line, "{error}");
                assert!(error.to_string().contains(part), "{error}");
            }
            other => panic!("{part}: {other:?}"),
        }
    };
    let owned: Vec<String> = lines.iter().map(ToString::to_string).collect();
    let last = owned.len();
    let with = |at: usize, line: String| {
        owned
            .iter()
            .cloned()
            .enumerate()
            .map(|(n, l)| if n == at { line.clone() } else { l })
            .collect::<Vec<_>>()
    };
    let edit = |at: usize, from: &str, to: &str| {
        let edited = lines[at].replacen(from, to, 1);
        assert_ne!(edited, lines[at]);
        with(at, resealed(&edited))
    };
    check(
        &edit(1, "began", "begun"),
        2,
        "does not know its event: begun",
    );
    check(
        &edit(last - 1, "\"ended\"", "\"endid\""),
        last as u64,
        "endid",
    );
    check(
        &edit(last - 1, "\"v\":1", "\"v\":2"),
        last as u64,
        "format 2",
    );
    check(
        &edit(last - 1, "{\"v\":1", "{\"v\":1,\"w\":1"),
        last as u64,
        "unknown field `w`",
    );
    check(
        &edit(last - 1, "utc_ms\":1", "utc_ms\":2"),
        last as u64,
        "different times",
    );
    check(
        &edit(last - 1, &format!("\"seq\":{last}"), "\"seq\":77"),
        last as u64,
        "is 77",
    );
    check(&edit(2, "ready", "reidy"), 3, "does not know its event");
    check(&edit(3, "umlauts", "Umlauts"), 5, "was changed");
    let mut without = owned.clone();
    without.remove(2);
    check(&without, 3, "number is 4 instead of 3");
    let mut twice = owned.clone();
    twice.insert(2, owned[1].clone());
    check(&twice, 3, "number is 2 instead of 3");
    check(
        &[owned.clone(), vec!["\n".to_owned(), owned[1].clone()]].concat(),
        last as u64 + 1,
        "cut off",
    );
}

/// Returns the line with a correct checksum.
fn resealed(line: &str) -> String {
    let covered = &line[..line.rfind(",\"crc\"").unwrap()];
    format!(
        "{covered},\"crc\":\"{:08x}\"}}\n",
        crc32c::crc32c(covered.as_bytes())
    )
}

#[test]
fn oversized_and_deeply_nested_records_are_refused() {
    let endless = vec![b'x'; engine::journal::LINE_BYTES_MAX * 2];
    assert!(matches!(
        read_bytes(&endless),
        Err(JournalError::Damaged {
            line: 1,
            what: LineDamage::TooLong,
            ..
        })
    ));
    let event = note(&"x".repeat(engine::journal::LINE_BYTES_MAX));
    assert!(encode(1, at(0), LineHash::NONE, &event).is_err());
    // A value that is nested too deeply for the reader is refused when it is written, not when it is read.
    let deep = (0..500).fold(json!(1), |value, _| json!([value]));
    let report = Report::passes("deep").with_outputs(deep);
    let event = Event::AttemptFinished {
        attempt: AttemptId(1),
        outcome: Outcome::Done(report),
        took_ms: 0,
    };
    assert!(
        encode(1, at(0), LineHash::NONE, &event)
            .unwrap_err()
            .contains("read back")
    );
}

fn values() -> impl Strategy<Value = serde_json::Value> {
    let leaf = prop_oneof![
        Just(serde_json::Value::Null),
        any::<bool>().prop_map(|flag| json!(flag)),
        any::<i64>().prop_map(|number| json!(number)),
        any::<u64>().prop_map(|number| json!(number)),
        proptest::num::f64::NORMAL.prop_map(|number| json!(number)),
        ".*".prop_map(|text| json!(text)),
    ];
    leaf.prop_recursive(3, 12, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(|list| json!(list)),
            prop::collection::btree_map(".{0,8}", inner, 0..4).prop_map(|map| json!(map)),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_text_and_any_value_read_back(text in any::<String>(), outputs in values(), utc_ms in any::<i64>(), mono_ms in any::<u64>()) {
        let stamp = Stamp { utc_ms, mono_ms };
        let outcome = Outcome::Done(Report::passes(text).with_outputs(outputs));
        let event = Event::AttemptFinished { attempt: AttemptId(mono_ms), outcome, took_ms: 1 };
        let line = encode(9, stamp, LineHash([7; 32]), &event).unwrap();
        let record = decode(&line, 9, LineHash([7; 32])).unwrap();
        prop_assert_eq!(record.event, event);
        prop_assert_eq!(record.at, stamp);
    }

    #[test]
    fn a_modified_journal_reads_as_a_prefix_or_is_refused(from in any::<prop::sample::Index>(), len in 0_usize..300, new in prop::collection::vec(any::<u8>(), 0..300)) {
        let mut bytes = complete_journal();
        let from = from.index(bytes.len());
        let to = (from + len).min(bytes.len());
        let _removed: Vec<_> = bytes.splice(from..to, new).collect();
        if let Ok((records, _)) = read_bytes(&bytes) {
            check_prefix(&records);
        }
    }

    #[test]
    fn random_bytes_never_read_as_records(bytes in prop::collection::vec(any::<u8>(), 0..2000)) {
        if let Ok((records, _)) = read_bytes(&bytes) {
            prop_assert!(records.is_empty());
        }
    }

    #[test]
    fn session_ids_are_valid_directory_names_and_sort_by_time(cluster in any::<String>(), random in any::<u32>(), one in 0_i64..4_000_000_000_000, two in 0_i64..4_000_000_000_000) {
        let id = |utc_ms| session_id(Stamp { utc_ms, mono_ms: 0 }, &cluster, random);
        prop_assert!(check_id(&id(one)).is_ok(), "{}", id(one));
        if one / 1000 < two / 1000 {
            prop_assert!(id(one) < id(two));
        }
    }
}

#[test]
fn session_ids_are_normalized_and_invalid_ids_are_refused() {
    assert_eq!(
        session_id(at(0), "West  Coast/1!", 0),
        "20260301-040506-west-coast-1-0000"
    );
    assert_eq!(
        session_id(at(0), "\u{e9}\u{e9}", u32::MAX),
        "20260301-040506-cluster-zzzz"
    );
    for bad in [
        "",
        ".",
        "..",
        "a/b",
        "-x",
        "A",
        "a b",
        "journal.jsonl",
        &"x".repeat(81),
    ] {
        assert!(check_id(bad).is_err(), "{bad:?}");
    }
}

#[test]
fn the_sessions_directory_comes_from_xdg_state_home_or_home() {
    let root = |xdg: Option<&str>, home: Option<&str>| {
        sessions_root(xdg.map(Into::into), home.map(Into::into))
    };
    assert_eq!(
        root(Some("/state"), Some("/home/ada")),
        Some(PathBuf::from("/state/firstlight/sessions"))
    );
    for xdg in [None, Some(""), Some("relative")] {
        assert_eq!(
            root(xdg, Some("/home/ada")),
            Some(PathBuf::from("/home/ada/.local/state/firstlight/sessions"))
        );
    }
    assert_eq!(root(None, Some("home")), None);
    assert_eq!(root(None, None), None);
}

fn holder() -> JournalHolder {
    JournalHolder::this_process("grace", "laptop", at(50))
}

fn sessions() -> (tempfile::TempDir, SessionStore) {
    let temp = tempfile::tempdir().unwrap();
    let sessions = SessionStore::new(temp.path().join("state/firstlight/sessions"));
    (temp, sessions)
}

#[test]
fn only_the_owner_can_read_a_session_directory() {
    let (_temp, sessions) = sessions();
    let journal = sessions.create(&opened(ID), at(0)).unwrap();
    let dir = journal.dir().unwrap().clone();
    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    for private in [
        sessions.root(),
        dir.path(),
        &dir.kept(),
        dir.output(AttemptId(3)).parent().unwrap(),
    ] {
        assert_eq!(mode(private), 0o700, "{}", private.display());
    }
    for file in [dir.journal(), dir.path().join("lock")] {
        assert_eq!(mode(&file), 0o600, "{}", file.display());
    }
    assert!(dir.output(AttemptId(3)).ends_with("output/a3.log"));
    let names: Vec<_> = fs::read_dir(sessions.root())
        .unwrap()
        .map(|entry| entry.unwrap().file_name())
        .collect();
    assert_eq!(names, [ID]);
    assert!(matches!(
        sessions.create(&opened(ID), at(0)),
        Err(JournalError::Exists(_))
    ));
    assert!(matches!(
        sessions.create(&opened("../x"), at(0)),
        Err(JournalError::BadId(_))
    ));
}

#[test]
fn a_session_allows_one_writer_and_any_number_of_readers() {
    let (_temp, sessions) = sessions();
    let mut journal = sessions.create(&opened(ID), at(0)).unwrap();
    let Err(JournalError::Locked { by, .. }) = sessions.open_for_writing(ID, &holder()) else {
        panic!("not locked")
    };
    assert_eq!((by.operator.as_str(), by.pid), ("ada", std::process::id()));
    assert!(by.to_string().contains("ada on desk"), "{by}");
    journal.append(at(1), &[note("one")]).unwrap();
    assert_eq!(sessions.open_read_only(ID).unwrap().0.len(), 2);
    assert_eq!(sessions.list().unwrap()[0].held_by, Some(by));
    drop(journal);
    assert_eq!(sessions.list().unwrap()[0].held_by, None);
    let (mut journal, records, torn) = sessions.open_for_writing(ID, &holder()).unwrap();
    assert_eq!((records.len(), torn), (2, None));
    journal.append(at(2), &[note("two")]).unwrap();
    assert_eq!(journal.head().seq, 3);
    let verified = verify(journal.dir().unwrap().path()).unwrap();
    assert_eq!(
        (verified.records, verified.first, verified.last),
        (3, at(0), at(2))
    );
    assert_eq!(verified.head, journal.head().hash);
    assert_eq!(
        journal.head().bytes,
        fs::metadata(journal.dir().unwrap().journal())
            .unwrap()
            .len()
    );
}

/// A reader sees a prefix of the journal while the session writes, and never reports half a record as damage.
#[test]
fn a_concurrent_reader_sees_no_damage() {
    let (_temp, sessions) = sessions();
    let path = sessions
        .create(&opened(ID), at(0))
        .unwrap()
        .dir()
        .unwrap()
        .journal();
    let disk = MemoryDisk::default();
    let mut journal = Journal::new(Box::new(disk.clone()), JournalHead::EMPTY);
    journal.append(at(0), &decisions()[0]).unwrap();
    let first = disk.written().len();
    (1..2_000).for_each(|n| {
        journal
            .append(at(n), &[note("a line of some length, as most of them are")])
            .unwrap();
    });
    let bytes = disk.written();
    fs::write(&path, &bytes[..first]).unwrap();
    let writer = std::thread::spawn(move || {
        let mut file = fs::OpenOptions::new().append(true).open(path).unwrap();
        bytes[first..]
            .chunks(37)
            .for_each(|piece| file.write_all(piece).unwrap());
    });
    while !writer.is_finished() {
        sessions.open_read_only(ID).unwrap();
    }
    writer.join().unwrap();
    assert_eq!(sessions.open_read_only(ID).unwrap().0.len(), 2_000);
}

#[test]
fn a_torn_last_record_is_set_aside_and_the_session_continues() {
    let (_temp, sessions) = sessions();
    let mut journal = sessions.create(&opened(ID), at(0)).unwrap();
    journal.append(at(1), &[note("one")]).unwrap();
    let dir = journal.dir().unwrap().clone();
    drop(journal);
    for n in 1..=2 {
        let before = fs::read(dir.journal()).unwrap();
        fs::OpenOptions::new()
            .append(true)
            .open(dir.journal())
            .unwrap()
            .write_all(b"{\"v\":1,\"seq\"")
            .unwrap();
        assert!(sessions.list().unwrap()[0].is_torn);
        let (_, torn) = sessions.open_read_only(ID).unwrap();
        assert_eq!(torn.as_ref().unwrap().offset, before.len() as u64);
        assert_ne!(
            fs::read(dir.journal()).unwrap(),
            before,
            "a reader changes nothing"
        );
        let (mut journal, records, torn) = sessions.open_for_writing(ID, &holder()).unwrap();
        assert_eq!(torn.unwrap().bytes, b"{\"v\":1,\"seq\"");
        assert_eq!(
            fs::read(dir.path().join(format!("journal.torn-{n}"))).unwrap(),
            b"{\"v\":1,\"seq\""
        );
        assert_eq!(fs::read(dir.journal()).unwrap(), before);
        journal.append(at(2), &[note("more")]).unwrap();
        assert_eq!(
            sessions.open_read_only(ID).unwrap().0.len(),
            records.len() + 1
        );
    }
}

fn remote_copy<'a>(copy: &'a [u8], claim: &'a str) -> RemoteSession<'a> {
    RemoteSession {
        journal: copy,
        path: Path::new("a copy"),
        claim,
        why: "taken over",
    }
}

/// A session continues on another machine from a copy of its journal, and then returns.
#[test]
fn a_session_is_adopted_from_a_copy_of_its_journal() {
    let ((_here, here), (_there, there)) = (sessions(), sessions());
    let mut journal = here.create(&opened(ID), at(0)).unwrap();
    journal.append(at(1), &[note("one")]).unwrap();
    let dir = journal.dir().unwrap().clone();
    let copied = fs::read(dir.journal()).unwrap();
    // The copy ends in the middle of a record, and lacks the records that were written later.
    journal.append(at(2), &[note("two")]).unwrap();
    let torn = [&copied[..], b"{\"v\":1,\"seq\""].concat();
    assert_eq!(
        there
            .adopt(&remote_copy(&torn, "x.1"), &holder(), at(3))
            .unwrap(),
        ID
    );
    let (mut other, records, end) = there.open_for_writing(ID, &holder()).unwrap();
    assert_eq!(
        (records.len(), end, &records[2].event),
        (
            3,
            None,
            &Event::Noted {
                text: "taken over".to_owned(),
                takes_over: true,
                automatic: false,
            }
        )
    );
    assert_eq!(
        (dir.claim().unwrap(), other.dir().unwrap().claim().unwrap()),
        (ID.to_owned(), "x.1".to_owned())
    );
    other.append(at(4), &[note("three")]).unwrap();
    let further = fs::read(other.dir().unwrap().journal()).unwrap();
    // The copy is refused while the session is locked here. After that, the diverged local journal is kept next to it.
    let back = remote_copy(&further, "x.2");
    assert!(matches!(
        here.adopt(&back, &holder(), at(5)),
        Err(JournalError::Locked { .. })
    ));
    drop(journal);
    let own = fs::read(dir.journal()).unwrap();
    here.adopt(&back, &holder(), at(5)).unwrap();
    assert!(fs::read(dir.journal()).unwrap().starts_with(&further));
    assert_eq!(fs::read(dir.path().join("journal.other-1")).unwrap(), own);
    assert_eq!(
        (
            verify(dir.path()).unwrap().records,
            dir.claim().unwrap().as_str()
        ),
        (5, "x.2")
    );
    // Again, but this time the journals have not diverged.
    let last = fs::read(dir.journal()).unwrap();
    here.adopt(&remote_copy(&last, "x.3"), &holder(), at(6))
        .unwrap();
    assert!(!dir.path().join("journal.other-2").exists());
    // A damaged copy is refused, and changes nothing.
    let damaged = String::from_utf8_lossy(&last).replace("one", "0ne");
    assert!(matches!(
        here.adopt(&remote_copy(damaged.as_bytes(), "x.4"), &holder(), at(7)),
        Err(JournalError::Damaged { .. })
    ));
    assert!(matches!(
        here.adopt(&remote_copy(b"", "x.4"), &holder(), at(7)),
        Err(JournalError::Empty(_))
    ));
    assert_eq!(dir.claim().unwrap(), "x.3");
}

#[test]
fn a_damaged_session_is_listed_and_not_opened() {
    let (_temp, sessions) = sessions();
    let mut journal = sessions.create(&opened(ID), at(0)).unwrap();
    journal.append(at(1), &[note("one"), note("two")]).unwrap();
    let path = journal.dir().unwrap().journal();
    drop(journal);
    let text = fs::read_to_string(&path).unwrap().replace("one", "0ne");
    fs::write(&path, &text).unwrap();
    let error = sessions.open_for_writing(ID, &holder()).unwrap_err();
    assert!(
        matches!(
            error,
            JournalError::Damaged {
                line: 2,
                what: LineDamage::Checksum,
                ..
            }
        ),
        "{error}"
    );
    assert_eq!(
        fs::read_to_string(&path).unwrap(),
        text,
        "it is left as it is"
    );
    let listing = &sessions.list().unwrap()[0];
    assert!(matches!(&listing.status, StoredStatus::Damaged { why } if why.contains("line 2")));
    assert_eq!(listing.header.as_ref().unwrap().cluster, "west");
    let (records, error) = sessions.salvage(ID).unwrap();
    assert_eq!((records.len(), error.is_some()), (1, true));
    fs::write(&path, "").unwrap();
    assert!(matches!(
        sessions.open_for_writing(ID, &holder()),
        Err(JournalError::Empty(_))
    ));
    assert!(matches!(
        &sessions.list().unwrap()[0].status,
        StoredStatus::Damaged { .. }
    ));
}

/// Every new session waits for this search, so it does not read complete journals.
#[test]
fn unfinished_sessions_are_found_newest_first() {
    let (_temp, sessions) = sessions();
    for n in 0..6 {
        let mut journal = sessions
            .create(&opened(&format!("2026030{n}-000000-west-0000")), at(n))
            .unwrap();
        let end = Event::Ended {
            outcome: "done".to_owned(),
            parts: result("done"),
        };
        let more = if n % 2 == 0 {
            vec![note("it goes on")]
        } else {
            vec![end, note("it is over")]
        };
        journal.append(at(n + 1), &more).unwrap();
    }
    // The list of sessions reports the same status.
    let listed = sessions.list().unwrap();
    let over = |n: usize| (listed[n].records, listed[n].last, listed[n].status.clone());
    assert_eq!(
        over(0),
        (
            3,
            Some(at(6)),
            StoredStatus::Ended {
                outcome: result("done")
            }
        )
    );
    assert_eq!(over(1), (2, Some(at(5)), StoredStatus::Unfinished));
    assert_eq!(listed[0].header.as_ref().unwrap().started, at(5));
    let found = |most| -> Vec<String> {
        sessions
            .unfinished(most)
            .unwrap()
            .map(|one| one.id)
            .collect()
    };
    assert_eq!(
        found(9),
        ["4", "2", "0"].map(|n| format!("2026030{n}-000000-west-0000"))
    );
    assert_eq!(found(3).len(), 1);
    let one = sessions.unfinished(9).unwrap().next().unwrap();
    assert_eq!(
        (one.at, one.opened.inventory.cluster.as_str()),
        (at(4), "west")
    );
    // Damage between the first record and the last is only found when the session is resumed.
    let path = sessions.dir(&one.id).unwrap().journal();
    fs::write(
        &path,
        fs::read_to_string(&path)
            .unwrap()
            .replace("goes on", "g0es on"),
    )
    .unwrap();
    assert_eq!(found(9).len(), 3);
    fs::write(&path, "no record\n").unwrap();
    assert_eq!(found(9).len(), 2);
}

#[test]
fn sessions_are_found_by_part_of_their_name() {
    let (_temp, sessions) = sessions();
    assert_eq!(sessions.list().unwrap(), []);
    assert!(matches!(
        sessions.resolve("last"),
        Err(JournalError::NoSuchSession { .. })
    ));
    let other = "20260302-000000-east-0000";
    for (n, id) in [ID, other].into_iter().enumerate() {
        sessions.create(&opened(id), at(n as u64)).unwrap();
    }
    fs::create_dir(sessions.root().join(".20260303-x.new")).unwrap();
    fs::write(sessions.root().join("stray"), "").unwrap();
    let listed: Vec<_> = sessions
        .list()
        .unwrap()
        .into_iter()
        .map(|listing| listing.id)
        .collect();
    assert_eq!(listed, [other, ID]);
    assert_eq!(sessions.resolve("last").unwrap(), other);
    // For reading and resuming, `last` prefers a session that has more than its first record.
    assert_eq!(sessions.resolve_to_read("last").unwrap(), other);
    let (mut journal, ..) = sessions.open_for_writing(ID, &holder()).unwrap();
    journal.append(at(9), &[note("it has begun")]).unwrap();
    assert_eq!(sessions.resolve_to_read("last").unwrap(), ID);
    assert_eq!(sessions.resolve_to_resume("last").unwrap(), ID);
    drop(journal);
    for word in [ID, "20260301", "7k2m"] {
        assert_eq!(sessions.resolve(word).unwrap(), ID);
    }
    assert!(matches!(
        sessions.resolve("2026030"),
        Err(JournalError::Ambiguous { .. })
    ));
    for word in ["", "nope", "../x"] {
        assert!(
            matches!(
                sessions.resolve(word),
                Err(JournalError::NoSuchSession { .. })
            ),
            "{word:?}"
        );
    }
    assert!(matches!(
        sessions.open_read_only("nope"),
        Err(JournalError::NoSuchSession { .. })
    ));
}
