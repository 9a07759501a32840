//! Preconditions are tested again in the command that makes the change.

use std::{
    collections::BTreeMap,
    fs,
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex},
};

use async_trait::async_trait;
use serde_json::json;

use super::contract::{Case, WITHIN, digest, stub};
use actions::{Environment, EvidenceStore, Secrets, Sink, attempt, check};
use hosts::{
    AsidePlan, DetachedId, DiscardOutput, HostError, Hosts, Precondition, Run, StopSignal,
    shell::ShellHost,
    transport::{LocalTransport, RunningScript, Transport},
};
use runbook::{
    inventory::load_inventory,
    model::{HostName, StepId},
};
use session::{
    ActionRequest, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Finding, Outcome,
};

/// A process with these words in its command line. Dropping it ends it.
struct Busy(Child);

impl Busy {
    fn by(words: &[&str]) -> Self {
        let mut command = Command::new("sh");
        command
            .args(["-c", "sleep 60; :", "sh"])
            .args(words)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        Self(command.spawn().unwrap())
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub async fn guards(case: &Case<'_>) {
    // Scripts encode vowels. Without any, the script itself contains this text, and must not find itself.
    let mark = format!("xzqw-{}", fastrand::u64(..));
    let mut ended = Busy::by(&["ended"]);
    ended.0.kill().unwrap();
    let running = Busy::by(&[&mark, "it's", "two  words", "$(x) *"]);
    // A grep that stops at NUL bytes only finds this script.
    let _script = Busy::by(&["of several lines\nfirstlight-script\n"]);
    let file = case.put("a file", b"state");
    let (lives, is_gone) = (
        case.put("lives.pid", running.0.id().to_string().as_bytes()),
        ended.0.id().to_string(),
    );
    let (zombie, no_number) = (
        case.put("zombie.pid", format!(" {is_gone}\r\n").as_bytes()),
        case.put("no.pid", b"x\n"),
    );
    let pid_file =
        |name: &str, text: String| Precondition::ProcessEnded(case.put(name, text.as_bytes()));
    let text = |text: &str| Precondition::NoProcessWith(text.to_owned());
    let all = [
        (text(&format!("{mark} it's two  words $(x) *")), false),
        (text("two  words"), false),
        (text(&format!("{mark} it's two words")), true),
        (text(&format!("{mark}-")), true),
        (
            pid_file("server.pid", format!("{}\n/data\n5432\n", running.0.id())),
            false,
        ),
        (
            pid_file("crashed.pid", format!("{is_gone}\n/data\n1\n")),
            true,
        ),
        (
            pid_file("workers.pid", format!("{is_gone}\n{}", running.0.id())),
            false,
        ),
        (pid_file("empty.pid", String::new()), false),
        (Precondition::ProcessEnded(lives), false),
        (Precondition::ProcessEnded(no_number), false),
        (Precondition::ProcessEnded(zombie), true),
        (Precondition::ProcessEnded(case.at("none.pid")), true),
        (
            Precondition::HasDigest(file.clone(), digest(b"state")),
            true,
        ),
        (
            Precondition::HasDigest(file.clone(), digest(b"state").to_uppercase()),
            true,
        ),
        (
            Precondition::HasDigest(file.clone(), digest(b"other")),
            false,
        ),
        (Precondition::Exists(file.clone()), true),
        (Precondition::Exists(case.at("none")), false),
        (Precondition::Absent(case.at("none")), true),
        (Precondition::Absent(file), false),
    ];
    let (log, aside, manifest) = (case.at("log"), case.at("aside"), case.at("manifest"));
    for (still, so) in all {
        fs::create_dir(&log).unwrap();
        // All conditions count, not only the first.
        let relied = vec![Precondition::Exists(log.clone()), still.clone()];
        let host = case.host.with_guard(relied.clone()).unwrap();
        let like = &case.attributes(0o755);
        let moved = host
            .set_aside(
                &log,
                &AsidePlan {
                    destination: &aside,
                    manifest_path: &manifest,
                    manifest_text: "{}",
                    attributes: like,
                },
            )
            .await;
        if so {
            moved.unwrap_or_else(|error| panic!("{still:?}: {error}"));
            // Later changes are not tested again.
            fs::remove_dir(&log).unwrap();
            assert!(host.remove(&aside).await.unwrap() && host.remove(&manifest).await.unwrap());
            continue;
        }
        assert_eq!(
            moved.unwrap_err(),
            HostError::PreconditionFailed(still.to_string())
        );
        assert!(
            !fs::exists(&aside).unwrap() && !fs::exists(&manifest).unwrap(),
            "{still:?}"
        );
        let began = case.at("began");
        let mut run = Run::new(vec!["touch".to_owned(), began.clone()], WITHIN);
        run.detached = Some(DetachedId {
            session: mark.clone(),
            attempt: "a1".to_owned(),
            number: 1,
            may_have_started: false,
        });
        let host = case.host.with_guard(relied).unwrap();
        let ran = host.exec(&run, &DiscardOutput, &StopSignal::never()).await;
        assert_eq!(
            ran.unwrap_err(),
            HostError::PreconditionFailed(still.to_string())
        );
        assert!(!fs::exists(&began).unwrap(), "{still:?}");
        fs::remove_dir(&log).unwrap();
    }
}

/// Runs a function between an action's guards and its change.
struct Meddling {
    line: LocalTransport,
    meddle: Mutex<Option<Box<dyn FnOnce() + Send>>>,
}

impl std::fmt::Debug for Meddling {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Meddling")
    }
}

#[async_trait]
impl Transport for Meddling {
    async fn start(&self, script: &str) -> Result<RunningScript, HostError> {
        // Only scripts with preconditions contain this exit code.
        if script.contains("exit 86") {
            let meddle = self.meddle.lock().unwrap().take();
            meddle.unwrap()();
        }
        self.line.start(script).await
    }
}

#[tokio::test]
async fn a_change_is_refused_if_its_guard_fails_at_the_last_moment() {
    let dir = tempfile::tempdir().unwrap();
    let at = |name: &str| dir.path().join(name).display().to_string();
    let mark = format!("scheduler-{}", fastrand::u64(..));
    fs::create_dir(at("log")).unwrap();
    fs::write(at("log/CURRENT"), "x").unwrap();
    fs::write(at("flags"), "CLUSTER_NAME=\"west\"\n").unwrap();
    let text = format!(
        "format: 1\ncluster: {{ name: west }}\ngroups: {{ schedulers: {{ hosts: [{{ name: a, reach: local }}] }} }}\nservices:\n  \
         scheduler: {{ start: [touch, {}], stop: [\"true\"], status: [\"true\"], matches: {mark} }}\n",
        at("started")
    );
    let inventory = load_inventory("west.yaml", text.as_bytes())
        .unwrap_or_else(|problems| panic!("{problems}"));
    let running = Arc::new(Mutex::new(None));
    let (starts, flags, held) = (Arc::clone(&running), at("flags"), at("log.held"));
    let is_started = move || drop(starts.lock().unwrap().replace(Busy::by(&[&mark])));
    let everywhere = json!({ "process": { "absent_everywhere": { "service": "scheduler", "group": "schedulers" } } });
    let of_west = json!({ "flags": { "file": { "file": at("flags"), "where_given": { "cluster_name": "west" } } } });
    let free = json!({ "service": { "free": { "service": "scheduler", "beside": at("log") } } });
    let move_aside = json!({ "files": { "move_aside": { "path": at("log"), "to": at("aside") } } });
    let start = json!({ "service": { "start": "scheduler" } });
    let cases: [(_, _, Box<dyn FnOnce() + Send>, _); 3] = [
        (
            of_west,
            &move_aside,
            Box::new(move || fs::write(flags, "CLUSTER_NAME=\"east\"\n").unwrap()),
            "has changed",
        ),
        (
            free,
            &start,
            Box::new(move || fs::write(held, "by somebody").unwrap()),
            "log.held exists",
        ),
        (everywhere, &move_aside, Box::new(is_started), "is running"),
    ];
    for (number, (guard, kind, meddle, why)) in (1..).zip(cases) {
        let line = Meddling {
            line: LocalTransport::new(Some(stub())),
            meddle: Mutex::new(Some(meddle)),
        };
        let a = ShellHost::new(HostName::from("a"), Arc::new(line));
        let hosts = Hosts::new(&inventory, Some(stub())).with_host(Arc::new(a));
        let evidence =
            EvidenceStore::in_session(dir.path().join(format!("guarded-{}", fastrand::u64(..))));
        let world = Environment::with_hosts(Arc::new(inventory.clone()), Secrets::default(), hosts)
            .with_evidence(evidence);
        let order = ActionRequest {
            attempt: AttemptId(number),
            step: StepId::from("s"),
            host: HostName::from("a"),
            kind: serde_json::from_value(kind.clone()).unwrap(),
            guards: vec![serde_json::from_value(guard).unwrap()],
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: 30_000,
        };
        let outcome = attempt(&world, &order, &Sink::none(), &StopSignal::never()).await;
        assert!(
            matches!(&outcome, Outcome::Refused { why: said, .. } if said.contains(why)),
            "{why}: {outcome:?}"
        );
        assert!(
            fs::exists(at("log/CURRENT")).unwrap() && !fs::exists(at("aside")).unwrap(),
            "{why}"
        );
        assert!(!fs::exists(at("started")).unwrap(), "{why}");
    }
    assert!(running.lock().unwrap().is_some());
}

/// The log of an excluded host was not checked, and may contain the data that the others lost.
#[tokio::test]
async fn absent_everywhere_fails_if_an_excluded_host_runs_again() {
    let mark = format!("scheduler-{}", fastrand::u64(..));
    let text = format!(
        "format: 1\ncluster: {{ name: west }}\ngroups:\n  schedulers:\n    hosts: [{{ name: a, reach: local, vars: {{ mark: none-of-them }} }}, \
         {{ name: b, reach: local, vars: {{ mark: {mark} }} }}]\nservices:\n  \
         scheduler: {{ start: [\"true\"], stop: [\"true\"], status: [\"true\"], matches: \"{{{{ host.mark }}}}\" }}\n"
    );
    let inventory = load_inventory("west.yaml", text.as_bytes())
        .unwrap_or_else(|problems| panic!("{problems}"));
    let world = Environment::with_stub(Arc::new(inventory), Secrets::default(), Some(stub()));
    let out = BTreeMap::from([(HostName::from("b"), "its disk died".to_owned())]);
    let asked = || {
        CheckRequest {
        purpose: CheckPurpose::Happened { attempt: AttemptId(1) },
        host: HostName::from("a"),
        kind: serde_json::from_value(
            json!({ "process": { "absent_everywhere": { "service": "scheduler", "group": "schedulers" } } }),
        )
        .unwrap(),
        earlier_outputs: EarlierOutputs { excluded_hosts: out.clone(), ..EarlierOutputs::new() },
        delay_ms: 0,
        timeout_ms: 10_000,
    }
    };
    let found = check(&world, &asked()).await;
    assert_eq!(found.finding, Finding::Holds, "{found:?}");
    let running = Busy::by(&[&mark]);
    let found = check(&world, &asked()).await;
    assert!(
        found.finding == Finding::Fails && found.seen.contains("b was excluded as dead"),
        "{found:?}"
    );
    drop(running);
}
