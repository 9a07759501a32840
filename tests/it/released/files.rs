//! The answers files, digests and unfinished records of every release must keep working. If a test here fails, fix the
//! code, not the files.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails")]

use std::{collections::BTreeMap, fs};

use serde_json::{Value, json};

use crate::e2e::rig::Rig;
use driver::headless::{AnswersFile, load_answers, validate_answers};
use engine::journal::{JournalRecord, SessionStore, read};
use runbook::{
    Mode,
    inventory::load_inventory,
    load_runbook,
    model::{Confirm, ConfirmedWith, Runbook},
    plan::plan_digest,
    released::Release,
    shipped::RUNBOOKS,
};
use session::{Command, Event, SessionStart, State, decide};
use text::units::Stamp;

/// The files that one release wrote, by their paths.
struct Files(BTreeMap<String, String>);

impl Files {
    fn of(release: Release) -> Self {
        let packed: &[u8] = match release {
            Release::First => include_bytes!("../../data/released/b8edef4.json.gz"),
            Release::Second => include_bytes!("../../data/released/f5f1d8a5.json.gz"),
            Release::Third => include_bytes!("../../data/released/38965406.json.gz"),
            Release::Fourth => include_bytes!("../../data/released/594a4f28.json.gz"),
            Release::Fifth => include_bytes!("../../data/released/969f22da.json.gz"),
            Release::Sixth => include_bytes!("../../data/released/a9a3e022.json.gz"),
            Release::Seventh => include_bytes!("../../data/released/5e5213f7.json.gz"),
            Release::Eighth => include_bytes!("../../data/released/951719c6.json.gz"),
        };
        let text = std::io::read_to_string(flate2::read::GzDecoder::new(packed)).unwrap();
        Self(serde_json::from_str(&text).unwrap())
    }

    /// Returns the name and the text of each file in a directory.
    fn below(&self, dir: &str) -> Vec<(&str, &str)> {
        let files = self
            .0
            .iter()
            .filter_map(|(path, text)| Some((path.strip_prefix(dir)?, text.as_str())));
        files.collect()
    }

    /// Copies the contents of a directory into a test's directory.
    fn put_all(&self, rig: &Rig, dir: &str) {
        for (path, text) in self.below(dir) {
            fs::create_dir_all(rig.path(path).parent().unwrap()).unwrap();
            rig.file(path, text);
        }
    }

    /// Copies a file into a test's directory.
    fn put(&self, rig: &Rig, path: &str) -> String {
        rig.file(&path.replace('/', "-"), &self.0[path])
    }
}

fn data(name: &str) -> String {
    fs::read_to_string(format!(
        "{}/tests/data/released/{name}",
        env!("CARGO_MANIFEST_DIR")
    ))
    .unwrap()
}

fn answers(text: &str) -> AnswersFile {
    load_answers("answers.yaml", text.as_bytes()).unwrap_or_else(|why| panic!("{why}"))
}

/// A session of today's shipped runbook that has not begun.
fn new_session(id: &str, mode: Mode) -> State {
    let shipped = RUNBOOKS.iter().find(|shipped| shipped.name == id).unwrap();
    let name = if id.starts_with("etcd") {
        "etcd"
    } else {
        "practice"
    };
    let inventory = &Files::of(Release::Third).0[&format!("inventories/{name}.yaml")];
    let opened = SessionStart {
        session: "20260301-040506-practice-abcd".to_owned(),
        mode,
        operator: "ada".to_owned(),
        machine: "bastion".to_owned(),
        version: "0".to_owned(),
        runbook_name: shipped.file.to_owned(),
        runbook: shipped.yaml().to_owned(),
        runbook_sha256: String::new(),
        inventory_name: "inventory.yaml".to_owned(),
        inventory: load_inventory("inventory.yaml", inventory.as_bytes()).unwrap(),
    };
    State::open(
        opened,
        Stamp {
            utc_ms: 0,
            mono_ms: 0,
        },
    )
    .unwrap()
}

/// Returns what keeps a session with today's runbook from starting.
fn gaps(text: &str) -> Vec<String> {
    let answers = answers(text);
    validate_answers(&new_session(&answers.runbook, answers.mode), &answers).certain
}

/// Replaces each `all: true` with the list that `plan --answers` wrote for this runbook.
fn with_lists(text: &str, runbook: &Runbook) -> String {
    let steps = runbook
        .all_steps()
        .filter(|step| step.confirm == Confirm::Key);
    let ticks = runbook.all_steps().flat_map(|step| &step.checklist);
    let lists = [
        (
            "run",
            steps.map(|step| step.id.as_str()).collect::<Vec<_>>(),
        ),
        ("tick", ticks.map(|item| item.id.as_str()).collect()),
        (
            "acknowledge",
            runbook
                .consequences
                .iter()
                .map(|item| item.id.as_str())
                .collect(),
        ),
    ];
    lists.iter().fold(text.to_owned(), |text, (key, ids)| {
        text.replace(
            &format!("{key}: {{ all: true }}"),
            &format!("{key}: {{ only: [{}] }}", ids.join(", ")),
        )
    })
}

/// A new step that needs a key must only read, or be confirmed `with` an older one. A new question needs a default.
#[test]
#[ignore = "long"]
fn released_answers_are_enough_for_the_shipped_runbooks() {
    let mut problems = Vec::new();
    for release in Release::ALL {
        let mut loaded = BTreeMap::new();
        for (name, text) in Files::of(release).below("answers/") {
            let AnswersFile {
                runbook: id, mode, ..
            } = answers(text);
            let Some(source) = release.shipped_runbook(&id) else {
                continue;
            };
            let (released, today) = &*loaded
                .entry((id.clone(), mode.as_str()))
                .or_insert_with(|| (load_runbook(name, &source).unwrap(), new_session(&id, mode)));
            let gaps = |text: &str| validate_answers(today, &answers(text)).certain;
            let mut found = [gaps(text), gaps(&with_lists(text, released))].concat();
            // A template leaves these to a person.
            let is_left_empty = |gap: &String| {
                let id = gap.split('`').nth(1).unwrap_or_default();
                // A new step is allowed as soon as the phrase that includes it is filled in.
                let with = today
                    .runbook()
                    .step(&id.into())
                    .into_iter()
                    .flat_map(|step| &step.with);
                let with = with.filter_map(|with| match with {
                    ConfirmedWith::Step(id) => Some(id.as_str()),
                    _ => None,
                });
                name.contains("template")
                    && with
                        .chain([id])
                        .any(|id| text.contains(&format!("  {id}: \"\"")))
            };
            found.retain(|gap| !is_left_empty(gap));
            problems.extend(found.iter().map(|gap| format!("{release:?} {name}: {gap}")));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn only_a_step_that_the_author_could_not_list_is_allowed_with_another() {
    let old = &Files::of(Release::Second).0["answers/etcd-restore-only.answers.yaml"];
    for (from, to, gap) in [
        // An old step was removed from the list.
        ("hold, ", "", "step `hold` is not allowed"),
        // This list is for a version that had both steps.
        ("hold, ", "hold, tools, ", "step `writes` is not allowed"),
        // The step that `writes` belongs to is not allowed.
        (
            "  start: start practice-etcd\n",
            "",
            "step `writes` is not allowed",
        ),
        ("hold, ", "hold, holt, ", "no step `holt`"),
    ] {
        let gaps = gaps(&old.replace(from, to));
        assert!(
            gaps.iter().any(|found| found.contains(gap)),
            "{gap}: {gaps:?}"
        );
    }
}

#[test]
fn digests_never_change() {
    let mut wrong = Vec::new();
    for line in data("digests.tsv")
        .lines()
        .filter(|line| !line.starts_with('#'))
    {
        let [who, runbook, inventory, frozen] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let release = Release::ALL
            .into_iter()
            .find(|release| format!("{release:?}") == who);
        let with_files = release.unwrap_or(Release::Third);
        let source = with_files
            .shipped_runbook(runbook)
            .unwrap_or_else(|| data(runbook).into());
        let text = Files::of(with_files)
            .0
            .remove(inventory)
            .unwrap_or_else(|| data(inventory));
        let (inventory, mode) = (
            load_inventory(inventory, text.as_bytes()).unwrap(),
            Some(Mode::Recovery),
        );
        let digest = match release {
            Some(release) => release.digest(&source, &inventory, mode).unwrap(),
            None => plan_digest(
                &source,
                &load_runbook(runbook, &source).unwrap(),
                Some(&inventory),
                mode,
            ),
        };
        wrong.extend((digest != frozen).then(|| format!("{line} became {digest}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_digest_covers_what_runs_and_nothing_else() {
    let (runbook, inventory) = (data("every-kind.yaml"), data("every-kind.inventory.yaml"));
    let digest = |from: &str, to: &str| {
        assert!(runbook.contains(from) || inventory.contains(from), "{from}");
        let [source, inventory] =
            [&runbook, &inventory].map(|text| text.replacen(from, to, 1).into_bytes());
        let inventory = load_inventory("shop.yaml", &inventory).unwrap();
        plan_digest(
            &source,
            &load_runbook("r.yaml", &source).unwrap(),
            Some(&inventory),
            None,
        )
    };
    let original = digest("", "");
    for (from, to, counts) in [
        ("title: Files", "title: Rename", false),
        ("why: w", "why: because", false),
        ("by_hand: b", "by_hand: ls", false),
        ("text: I told them.", "text: They know.", false),
        ("none: it is gone", "none: no way back", false),
        ("# Every general kind", "# All kinds", false),
        ("ada@a.example", "ben@a.example", false),
        ("spare: /spare", "spare: /spare, unused: 1", false),
        ("argv: [ls,", "argv: [rm,", true),
        ("echo \"$1\"", "echo \"$2\"", true),
        (
            "may_skip: true",
            "may_skip: true\n        timeout: 1h",
            true,
        ),
        ("type: last", "type: final", true),
        ("dir: /srv/shop", "dir: /srv/other", true),
        ("zk.example", "zk2.example", true),
        ("[/srv/run, stop]", "[/srv/run, halt]", true),
        ("manager: nftables", "manager: iptables", true),
        ("- { name: b,", "- { name: c,", true),
    ] {
        assert_eq!(digest(from, to) != original, counts, "{to}");
    }
}

/// The digest of a release does not cover keys that came later.
#[test]
fn a_runbook_with_a_newer_key_has_no_digest_of_a_release() {
    let inventory =
        load_inventory("shop.yaml", data("every-kind.inventory.yaml").as_bytes()).unwrap();
    let digests = Release::ALL
        .map(|release| release.digest(data("every-kind.yaml").as_bytes(), &inventory, None));
    assert_eq!(
        digests.map(|digest| digest.is_some()),
        [false, false, true, true, true, true, true, true]
    );
}

/// Together they have `include`, `instructions`, `watch`, `agreed`, a second route and the short form.
#[test]
fn own_runbooks_of_releases_keep_their_digests() {
    assert_own_digests(Release::Fifth, &["move", "sale"]);
    assert_own_digests(Release::Sixth, &["move", "sale", "routes"]);
    assert_own_digests(Release::Seventh, &["move", "sale", "routes"]);
    assert_own_digests(Release::Eighth, &["move", "sale", "routes", "rotate"]);
}

/// Checks the runbooks for the inventory `shop`, and the two imported pages, which need none.
fn assert_own_digests(release: Release, for_shop: &[&str]) {
    let (rig, files) = (Rig::bare(), Files::of(release));
    files.put_all(&rig, "runbooks/");
    let shop = files.put(&rig, "inventories/shop.yaml");
    let in_shop = ["--cluster", shop.as_str()];
    let for_shop = for_shop.iter().map(|name| (*name, &in_shop[..]));
    for (name, cluster) in for_shop.chain([("failover", &[][..]), ("keys", &[])]) {
        let runbook = rig.path(&format!("{name}.yaml")).display().to_string();
        let plan = ["plan", &runbook, "--mode", "recovery", "--digest"];
        let printed = rig.run(&[&plan[..], cluster].concat()).expect(0).out;
        let released = answers(&files.0[&format!("answers/{name}.answers.yaml")]);
        assert_eq!(printed.trim(), released.plan, "{name}");
    }
}

/// The answers name an unknown step, which is found after the digest. So nothing runs.
#[test]
#[ignore = "long"]
fn released_digests_with_a_teams_steps_are_accepted() {
    assert_digests_with_a_teams_steps(Release::Seventh);
    assert_digests_with_a_teams_steps(Release::Eighth);
}

fn assert_digests_with_a_teams_steps(release: Release) {
    let (rig, files) = (Rig::bare(), Files::of(release));
    files.put_all(&rig, "runbooks/");
    files.put_all(&rig, "inventories/");
    let path = |name: &str| rig.path(&format!("{name}.yaml")).display().to_string();
    for (runbook, inventory, name) in [
        (path("notify").as_str(), "shop-team", "notify"),
        ("aurora-restore-from-backup", "held", "held"),
        ("etcd-restore", "etcd", "etcd-replay"),
    ] {
        let text = files.0[&format!("answers/{name}.answers.yaml")].replace("skip: {}\n", "");
        let answers = rig.file("answers.yaml", &(text + "skip: { no-such-step: why }\n"));
        let run = ["run", runbook, "--answers", &answers];
        let site = ["--cluster", &path(inventory), "--team-steps", &path("team")];
        let said = rig.run(&[run, site].concat()).expect(4).err;
        assert!(said.contains("no-such-step"), "{release:?} {name}: {said}");
    }
}

/// The answers lack something else, so that nothing runs.
#[test]
#[ignore = "long"]
fn released_digests_count_for_the_same_runbook_and_inventory_only() {
    let (second, third) = (Release::Second, Release::Third);
    for (release, runbook, inventory, answers) in [
        (second, "runbooks/mark.yaml", "shop", "mark"),
        (third, "runbooks/mark.yaml", "shop", "mark"),
        (
            third,
            "aurora-restore-from-backup",
            "practice",
            "aurora-template",
        ),
        (third, "etcd-restore", "etcd", "etcd-restore-template"),
        (
            third,
            "etcd-replace-member",
            "etcd",
            "etcd-replace-member-template",
        ),
        (
            Release::Fourth,
            "runbooks/mark.yaml",
            "shop",
            "mark-template",
        ),
        (
            Release::Fourth,
            "etcd-restore",
            "etcd",
            "etcd-restore-template",
        ),
    ] {
        let (rig, files) = (Rig::bare(), Files::of(release));
        let text = files.0[&format!("answers/{answers}.answers.yaml")].replace("skip: {}\n", "");
        let answers = rig.file("answers.yaml", &(text + "skip: { no-such-step: why }\n"));
        let inventory = &files.0[&format!("inventories/{inventory}.yaml")];
        let is_accepted = |runbook: &str, inventory: &str| {
            let inventory = rig.file("inventory.yaml", inventory);
            let said = rig
                .run(&[
                    "run",
                    runbook,
                    "--cluster",
                    &inventory,
                    "--answers",
                    &answers,
                ])
                .expect(4)
                .err;
            assert_ne!(
                said.contains("for another plan"),
                said.contains("no-such-step"),
                "{said}"
            );
            said.contains("no-such-step")
        };
        let mut path = runbook.to_owned();
        if let Some(own) = files.0.get(runbook) {
            let changed = rig.file("changed.yaml", &own.replace("/marked", "/other"));
            assert!(!is_accepted(&changed, inventory));
            path = files.put(&rig, runbook);
        }
        assert!(is_accepted(&path, inventory), "{release:?} {runbook}");
        let other = inventory.replacen("name: ", "name: other-", 1);
        assert!(!is_accepted(&path, &other), "{release:?} {runbook}");
    }
}

fn records(journal: &str) -> Vec<JournalRecord> {
    read(journal.as_bytes(), "journal.jsonl".as_ref())
        .unwrap()
        .0
}

fn put_journal(rig: &Rig, id: &str, journal: &str) {
    let dir = rig.state().join("firstlight/sessions").join(id);
    fs::create_dir_all(&dir).unwrap();
    fs::write(dir.join("journal.jsonl"), journal).unwrap();
}

/// Their hosts are gone, so only the decision to resume is made.
#[test]
fn unfinished_records_are_read_and_continue_with_their_answers() {
    let (rig, mut count) = (Rig::bare(), 0);
    for release in Release::ALL {
        let files = Files::of(release);
        for (id, journal) in files.below("unfinished/") {
            put_journal(&rig, id, journal);
            rig.run(&["journal", "verify", id]).expect(0);
            assert!(
                rig.run(&["report", id])
                    .expect(0)
                    .out
                    .contains("not finished"),
                "{id}"
            );
            let records = records(journal);
            let Event::Opened(opened) = &records[0].event else {
                panic!("{id}");
            };
            let mut state = State::open((**opened).clone(), records[0].at).unwrap();
            for record in &records[1..] {
                state.apply(record.at, &record.event).unwrap();
            }
            let resume = Command::Resume {
                operator: "ben".to_owned(),
                machine: "laptop".to_owned(),
                version: "0".to_owned(),
                pid: 1,
                asks_first: false,
            };
            let state = decide(&state, state.last_event_at, &resume).unwrap().next;
            let name = match state.runbook().id.as_str() {
                "mark" => "mark",
                "etcd-restore" => "etcd-lost-quorum",
                _ => "wiped-log",
            };
            let answers = answers(&files.0[&format!("answers/{name}.answers.yaml")]);
            assert_eq!(validate_answers(&state, &answers).certain, [""; 0], "{id}");
            count += 1;
        }
    }
    assert_eq!(count, 5);
}

/// An action had failed on one of two hosts. The record is moved to this test's directory.
#[test]
fn an_unfinished_session_is_completed_with_the_digest_of_its_release() {
    let (rig, files) = (Rig::bare(), Files::of(Release::Third));
    let shop = rig.path("shop");
    for host in ["a", "b"] {
        fs::create_dir_all(shop.join(host)).unwrap();
    }
    fs::write(shop.join("a/marked"), "").unwrap();
    let sessions = SessionStore::new(rig.state().join("firstlight/sessions"));
    let mut events = records(&files.0["unfinished/20261226-101600-shop-nx27"])
        .into_iter()
        .map(|record| {
            let text = json!(record.event)
                .to_string()
                .replace("/tmp/site/shop", shop.to_str().unwrap());
            (record.at, serde_json::from_str::<Event>(&text).unwrap())
        });
    let Some((at, Event::Opened(opened))) = events.next() else {
        panic!("the first event is missing");
    };
    let mut journal = sessions.create(&opened, at).unwrap();
    events.for_each(|(at, event)| journal.append(at, &[event]).unwrap());
    drop(journal);
    let text = &files.0["answers/mark.answers.yaml"];
    let resume = |text: &str| {
        rig.run(&[
            "resume",
            "last",
            "--answers",
            &rig.file("answers.yaml", text),
        ])
    };
    // That digest is for other directories.
    assert!(resume(text).expect(4).err.contains("for another plan"));
    let digest = Release::Third.digest(
        opened.runbook.as_bytes(),
        &opened.inventory,
        Some(opened.mode),
    );
    resume(&text.replace(&answers(text).plan, &digest.unwrap())).expect(0);
    assert!(shop.join("b/marked").exists());
}

/// It copied the last good log to the others, and started all schedulers.
#[test]
fn a_finished_record_does_not_claim_that_something_is_left() {
    let (rig, files) = (Rig::bare(), Files::of(Release::Second));
    let (id, journal) = files.below("finished/")[0];
    put_journal(&rig, id, journal);
    let report: Value =
        serde_json::from_str(&rig.run(&["report", "--json", id]).expect(0).out).unwrap();
    assert_eq!(report["stays"], Value::Null);
    let brief = rig.run(&["brief", id]).expect(0).out;
    assert!(!brief.contains("still in place"), "{brief}");
}
