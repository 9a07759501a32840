//! Actions and checks against real processes, real files and a loopback server.

mod commands;
mod config_management;
mod copy_dir;
pub mod firewall;
pub mod preflight;
pub mod put_back;
pub mod services;
mod whole_files;

use std::{
    collections::BTreeMap,
    fs,
    io::{Read as _, Write as _},
    net::TcpListener,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::e2e::rig::SHORT;
use actions::{
    Environment, Preview, Secrets, Sink, StopSignal, attempt, check,
    kinds::{Files, Http, Port, Process, Service},
};
use runbook::{
    inventory::Inventory,
    kind::{Command, Kind},
    model::{HostName, InputId, LOCAL, StepId},
    text::{ShellText, Text},
};
use session::{
    ActionRequest, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Finding, Outcome,
    OutputStore, Report, Stream,
};
use testing::needs;

const TIMEOUT_MS: u64 = 10_000;

/// Predicts one action, in a preview of its own.
pub async fn predict(
    env: &Environment,
    host: &HostName,
    kind: &Kind,
    outputs: &EarlierOutputs,
    before: &[(HostName, Kind)],
) -> session::ActionPrediction {
    let (preview, before) = (Preview::new(env), Arc::new(before.to_vec()));
    preview
        .predict_within(host, kind, outputs, &before, SHORT)
        .await
}

struct Bench {
    dir: TempDir,
    world: Environment,
    output: OutputStore,
    secrets: Secrets,
}

impl Bench {
    fn new() -> Self {
        let dir = TempDir::new().unwrap();
        let home = dir.path().display().to_string();
        let inventory: Inventory = serde_json::from_value(json!({
            "cluster": "west",
            "vars": { "home": home },
            "services": { "daemon": {
                "start": ["/bin/sh", "-c", "setsid sleep 600 >/dev/null 2>&1 </dev/null & echo $! > {{ cluster.home }}/pid"],
                "stop": ["/bin/sh", "-c", "kill $(cat {{ cluster.home }}/pid) && rm {{ cluster.home }}/pid"],
                "status": ["/bin/sh", "-c", "test -e {{ cluster.home }}/pid || exit 3; kill -0 $(cat {{ cluster.home }}/pid)"],
                "pid_file": "{{ cluster.home }}/pid",
            }, "matched": {
                "start": ["true"], "stop": ["true"], "status": ["false"], "matches": "{{ cluster.home }}/no-such-program",
            }},
            "groups": { "all": { "hosts": [{ "name": "s1", "reach": "local" }] } },
        }))
        .unwrap();
        let secrets = Secrets::default();
        let stub = Path::new(crate::binary());
        let world = Environment::with_stub(Arc::new(inventory), secrets.clone(), Some(stub));
        Self {
            dir,
            world,
            output: OutputStore::default(),
            secrets,
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn text(&self, name: &str) -> Text {
        Text(self.path(name).display().to_string())
    }

    fn order(&self, kind: Kind, guards: Vec<Kind>, timeout_ms: u64) -> ActionRequest {
        let host = HostName::from(LOCAL);
        ActionRequest {
            attempt: AttemptId(1),
            step: StepId::from("s"),
            host,
            kind,
            guards,
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms,
        }
    }

    fn sink(&self) -> Sink {
        let file = fs::File::create(self.path("output")).unwrap();
        Sink::new(
            AttemptId(1),
            HostName::from(LOCAL),
            self.output.clone(),
            self.secrets.clone(),
            Some(file),
        )
    }

    async fn attempt(&self, kind: Kind) -> Outcome {
        attempt(
            &self.world,
            &self.order(kind, Vec::new(), TIMEOUT_MS),
            &self.sink(),
            &StopSignal::never(),
        )
        .await
    }

    async fn done(&self, kind: Kind) -> Report {
        match self.attempt(kind).await {
            Outcome::Done(report) => report,
            other => panic!("{other:?}"),
        }
    }

    async fn failed(&self, kind: Kind) -> String {
        match self.attempt(kind).await {
            Outcome::Refused { why, .. } | Outcome::Failed { why, .. } => why,
            other => panic!("{other:?}"),
        }
    }

    async fn look_for(&self, kind: Kind, timeout_ms: u64) -> Report {
        let purpose = CheckPurpose::Happened {
            attempt: AttemptId(1),
        };
        let host = HostName::from(LOCAL);
        check(
            &self.world,
            &CheckRequest {
                purpose,
                host,
                kind,
                earlier_outputs: EarlierOutputs::new(),
                delay_ms: 0,
                timeout_ms,
            },
        )
        .await
    }

    async fn check(&self, kind: Kind) -> Report {
        self.look_for(kind, TIMEOUT_MS).await
    }

    fn lines(&self, stream: Stream) -> Vec<String> {
        self.output.with_lines(|lines| {
            lines
                .iter()
                .filter(|line| line.stream == stream)
                .map(|line| line.text.to_owned())
                .collect()
        })
    }
}

fn kind(value: serde_json::Value) -> Kind {
    serde_json::from_value(value).unwrap()
}

fn shell(line: &str) -> Command {
    Command {
        shell: Some(ShellText::from(line)),
        ..Command::default()
    }
}

fn run(line: &str) -> Kind {
    Kind::from(shell(line))
}

fn reads(line: &str) -> Kind {
    Kind::from(Command {
        reads: true,
        ..shell(line)
    })
}

fn alive(pid: i32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    !stat.is_empty() && !stat.contains(") Z ")
}

fn pid_in(path: &Path) -> i32 {
    fs::read_to_string(path).unwrap().trim().parse().unwrap()
}

async fn until(what: &str, so: impl Fn() -> bool) {
    let started = Instant::now();
    while !so() {
        assert!(started.elapsed() < SHORT, "{what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test]
async fn command_outcome_is_done_failed_or_in_doubt() {
    let bench = Bench::new();
    let cases: Vec<(Kind, &str)> = vec![
        (run("true"), "done"),
        (run("echo no >&2; exit 4"), "failed: exit code 4: no"),
        (
            Kind::from(Command {
                ok: vec![4],
                ..shell("exit 4")
            }),
            "done",
        ),
        (run("kill -9 $$"), "in doubt: killed by signal 9"),
        (run("/no/such/program"), "failed: exit code 127"),
        (
            Kind::from(Command {
                argv: vec![Text::from("/no/such/program")],
                ..Command::default()
            }),
            "failed: exit code 127: firstlight: cannot run /no/such/program",
        ),
        (
            Kind::from(Command::default()),
            "Refused { why: \"neither a program",
        ),
        (reads("exit 1"), "failed: exit code 1"),
        (reads("exit 0"), "done"),
    ];
    for (kind, wanted) in cases {
        let shown = format!("{kind:?}");
        let found = match bench.attempt(kind).await {
            Outcome::Done(_) => "done".to_owned(),
            Outcome::Failed { why, .. } => format!("failed: {why}"),
            Outcome::InDoubt { why } => format!("in doubt: {why}"),
            other => format!("{other:?}"),
        };
        assert!(found.starts_with(wanted), "{shown}: {found}");
    }
}

#[tokio::test]
async fn command_stdout_is_captured_as_outputs() {
    use runbook::kind::CaptureMode;
    let bench = Bench::new();
    let with = |line: &str, capture| {
        Kind::from(Command {
            capture,
            ..shell(line)
        })
    };
    let cases = [
        (
            with("printf 'a\\nb\\n'", CaptureMode::Text),
            json!({ "text": "a\nb" }),
        ),
        (
            with("printf 'a\\nb\\n'", CaptureMode::Lines),
            json!({ "lines": ["a", "b"] }),
        ),
        (
            with("echo '{\"n\": 1}'", CaptureMode::Json),
            json!({ "n": 1 }),
        ),
        (with("echo x", CaptureMode::Nothing), json!(null)),
    ];
    for (kind, wanted) in cases {
        assert_eq!(bench.done(kind).await.outputs, wanted);
    }
    assert!(
        bench
            .failed(with("echo x", CaptureMode::Json))
            .await
            .contains("not print a JSON object")
    );
}

#[tokio::test]
#[ignore = "long"]
async fn timeout_kills_the_process_group_and_is_in_doubt() {
    let bench = Bench::new();
    // The shell ignores TERM, and so does what it starts: both are killed.
    let line = format!(
        "trap '' TERM; sleep 600 & echo $! > {}; wait; sleep 600",
        bench.text("child")
    );
    let order = bench.order(run(&line), Vec::new(), 500);
    let outcome = attempt(&bench.world, &order, &bench.sink(), &StopSignal::never()).await;
    assert!(
        matches!(&outcome, Outcome::InDoubt { why } if why.contains("took too long")),
        "{outcome:?}"
    );
    let child = pid_in(&bench.path("child"));
    until("the grandchild is gone", || !alive(child)).await;
}

#[tokio::test]
async fn stopping_ends_a_command_and_is_in_doubt() {
    let bench = Bench::new();
    let (stopper, stop) = StopSignal::pair();
    let order = bench.order(
        run(&format!("echo $$ > {}; sleep 600", bench.text("pid"))),
        Vec::new(),
        TIMEOUT_MS,
    );
    let sink = bench.sink();
    let (outcome, ()) = tokio::join!(attempt(&bench.world, &order, &sink, &stop), async {
        until("it began", || {
            fs::read_to_string(bench.path("pid")).is_ok_and(|text| text.ends_with('\n'))
        })
        .await;
        stopper.stop();
    });
    assert!(
        matches!(&outcome, Outcome::InDoubt { why } if why.contains("stopped")),
        "{outcome:?}"
    );
    assert!(!alive(pid_in(&bench.path("pid"))));
    // Stopped before it begins: nothing happens at all.
    let order = bench.order(run("touch never"), Vec::new(), TIMEOUT_MS);
    let outcome = attempt(&bench.world, &order, &sink, &stop).await;
    assert!(matches!(outcome, Outcome::Cancelled { .. }), "{outcome:?}");
}

#[tokio::test]
async fn daemon_that_keeps_the_pipes_open_does_not_block_a_command() {
    let bench = Bench::new();
    let line = format!(
        "setsid sleep 600 & echo $! > {}; echo ok",
        bench.text("pid")
    );
    let report = bench.done(run(&line)).await;
    assert!(
        report.seen.contains("still keeps its output open"),
        "{}",
        report.seen
    );
    let daemon = pid_in(&bench.path("pid"));
    assert!(alive(daemon), "a daemon that was meant to stay was ended");
    let pid = rustix::process::Pid::from_raw(daemon).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::KILL).unwrap();
}

#[tokio::test]
async fn a_child_has_no_terminal_no_input_and_a_session_of_its_own() {
    if !needs::programs(&["ps"]) {
        return;
    }
    let bench = Bench::new();
    let report = bench
        .done(run("(echo bad > /dev/tty) 2>/dev/null && echo tty; cat; ps -o sid= -p $$ | tr -d ' '; echo $$"))
        .await;
    let lines = bench.lines(Stream::Out);
    assert_eq!(lines.len(), 2, "{lines:?} {report:?}");
    assert_eq!(lines[0], lines[1], "not the leader of its session");
}

#[tokio::test]
async fn hostile_output_is_sanitized_for_display_and_saved_raw() {
    let bench = Bench::new();
    bench
        .done(run(
            r"printf '\033]52;c;ZXZpbA==\007\033[31mred\tx\377\n\033[2Jno end'",
        ))
        .await;
    assert_eq!(
        bench.lines(Stream::Out),
        ["red     x\\xff".to_owned(), "no end".to_owned()]
    );
    let kept = fs::read(bench.path("output")).unwrap();
    assert!(
        kept.windows(4).any(|part| part == b"\x1b[31"),
        "the file has the bytes as they came"
    );
}

#[tokio::test]
#[ignore = "long"]
async fn endless_output_times_out_and_its_file_is_bounded() {
    let bench = Bench::new();
    let order = bench.order(run("yes"), Vec::new(), 400);
    let outcome = attempt(&bench.world, &order, &bench.sink(), &StopSignal::never()).await;
    assert!(matches!(outcome, Outcome::InDoubt { .. }), "{outcome:?}");
    assert!(fs::metadata(bench.path("output")).unwrap().len() < 70 * 1024 * 1024);
}

#[tokio::test]
async fn secrets_reach_the_environment_and_nothing_else() {
    let bench = Bench::new();
    bench
        .secrets
        .insert(InputId::from("password"), "hunter2".to_owned());
    let mark = Text::from("\u{27e6}secret:password\u{27e7}");
    let env = BTreeMap::from([("PASSWORD".to_owned(), mark)]);
    let kind = Kind::from(Command {
        env,
        ..shell("test \"$PASSWORD\" = hunter2 && echo it is $PASSWORD")
    });
    let report = bench.done(kind).await;
    assert_eq!(report.details, ["it is ***"]);
    assert!(bench.lines(Stream::Out).contains(&"it is ***".to_owned()));
    assert!(!String::from_utf8_lossy(&fs::read(bench.path("output")).unwrap()).contains("hunter2"));
}

#[tokio::test]
async fn action_runs_only_if_its_guards_pass() {
    let bench = Bench::new();
    let here = Kind::from(Files::Exists {
        path: bench.text("here"),
    });
    let touch = run(&format!("touch {}", bench.text("done")));
    for (guard, word) in [
        (here.clone(), "does not exist"),
        (reads("sleep 600"), "is unknown"),
    ] {
        let order = bench.order(touch.clone(), vec![guard], 600);
        let outcome = attempt(&bench.world, &order, &bench.sink(), &StopSignal::never()).await;
        assert!(
            matches!(&outcome, Outcome::Refused { why, .. } if why.contains(word)),
            "{outcome:?}"
        );
        assert!(!bench.path("done").exists());
    }
    fs::write(bench.path("here"), "").unwrap();
    let order = bench.order(touch, vec![here], TIMEOUT_MS);
    assert!(matches!(
        attempt(&bench.world, &order, &bench.sink(), &StopSignal::never()).await,
        Outcome::Done(_)
    ));
    assert!(bench.path("done").exists());
}

#[tokio::test]
async fn a_waived_guard_lets_the_action_run_only_while_it_has_no_result() {
    let bench = Bench::new();
    let touch = run(&format!("touch {}", bench.text("done")));
    let failing = Kind::from(Files::Exists {
        path: bench.text("here"),
    });
    let unknown = Kind::from(Process::AbsentEverywhere {
        service: Text("scheduler".to_owned()),
        group: "nobody".to_owned(),
    });
    for (guard, is_waived, runs) in [
        (&failing, true, false),
        (&unknown, false, false),
        (&unknown, true, true),
    ] {
        let mut order = bench.order(touch.clone(), vec![guard.clone()], TIMEOUT_MS);
        order.waived_guards.extend(is_waived.then(|| guard.clone()));
        let outcome = attempt(&bench.world, &order, &bench.sink(), &StopSignal::never()).await;
        assert_eq!(bench.path("done").exists(), runs, "{outcome:?}");
        if let Outcome::Refused { unknown_guard, .. } = outcome {
            assert_eq!(unknown_guard.as_ref(), (guard == &unknown).then_some(guard));
        }
    }
}

#[tokio::test]
async fn a_preview_asks_each_question_once_and_the_next_one_asks_again() {
    let bench = Bench::new();
    let (host, start) = (LOCAL.into(), Service::Start("daemon".into()).into());
    let says_stopped = async |preview: &Preview<'_>| {
        let foreseen = preview.predict(&host, &start, &Arc::default()).await;
        foreseen.summary.contains("does not run")
    };
    let first = Preview::new(&bench.world);
    assert!(says_stopped(&first).await);
    fs::write(bench.path("pid"), std::process::id().to_string()).unwrap();
    assert!(says_stopped(&first).await);
    assert!(!says_stopped(&Preview::new(&bench.world)).await);
    fs::remove_file(bench.path("pid")).unwrap();
}

#[tokio::test]
async fn the_previews_of_a_dry_run_share_their_answers_until_a_prediction_is_repeated() {
    let bench = Bench::new();
    let env = bench.world.clone().for_dry_run();
    let (host, start) = (LOCAL.into(), Service::Start("daemon".into()).into());
    let says_stopped = async || {
        let preview = Preview::new(&env);
        let foreseen = preview.predict(&host, &start, &Arc::default()).await;
        foreseen.summary.contains("does not run")
    };
    let check_after = async |delay_ms, kind| {
        let request = CheckRequest {
            purpose: CheckPurpose::Happened {
                attempt: AttemptId(0),
            },
            host: host.clone(),
            kind,
            earlier_outputs: EarlierOutputs::new(),
            delay_ms,
            timeout_ms: TIMEOUT_MS,
        };
        check(&env, &request).await.finding
    };
    assert!(says_stopped().await);
    fs::write(bench.path("pid"), std::process::id().to_string()).unwrap();
    let running = Service::Running("daemon".into()).into();
    assert_eq!(check_after(0, running).await, Finding::Holds);
    assert!(says_stopped().await);
    check_after(1, Kind::programs_exist(Vec::new())).await;
    assert!(!says_stopped().await);
    fs::remove_file(bench.path("pid")).unwrap();
}

#[tokio::test]
async fn service_and_process_checks_follow_start_and_stop() {
    let bench = Bench::new();
    let daemon = || Text::from("daemon");
    let present = || Kind::from(Process::Present(daemon()));
    let absent = || Kind::from(Process::Absent(daemon()));
    let running = || Kind::from(Service::Running(daemon()));
    assert_eq!(bench.check(present()).await.finding, Finding::Fails);
    assert_eq!(bench.check(running()).await.finding, Finding::Fails);
    let foreseen = predict(
        &bench.world,
        &HostName::from(LOCAL),
        &Kind::from(Service::Start(daemon())),
        &EarlierOutputs::new(),
        &[],
    )
    .await;
    assert!(foreseen.summary.contains("does not run"), "{foreseen:?}");
    bench.done(Kind::from(Service::Start(daemon()))).await;
    until("it runs", || {
        fs::read_to_string(bench.path("pid")).is_ok_and(|text| text.ends_with('\n'))
    })
    .await;
    assert_eq!(bench.check(present()).await.finding, Finding::Holds);
    assert_eq!(bench.check(absent()).await.finding, Finding::Fails);
    assert_eq!(bench.check(running()).await.finding, Finding::Holds);
    let pid = pid_in(&bench.path("pid"));
    bench.done(Kind::from(Service::Stop(daemon()))).await;
    until("it ended", || !alive(pid)).await;
    let everywhere = Kind::from(Process::AbsentEverywhere {
        service: daemon(),
        group: "all".to_owned(),
    });
    assert_eq!(bench.check(everywhere).await.finding, Finding::Holds);
    // A pid file that names another program, started after the file was written, does not identify
    // the service.
    fs::write(bench.path("pid"), format!("{}\n", std::process::id())).unwrap();
    let long_ago = std::time::SystemTime::UNIX_EPOCH;
    fs::File::options()
        .write(true)
        .open(bench.path("pid"))
        .unwrap()
        .set_modified(long_ago)
        .unwrap();
    // The check always ignores our own process.
    assert_eq!(bench.check(absent()).await.finding, Finding::Holds);
    fs::write(bench.path("pid"), "1\n").unwrap();
    fs::File::options()
        .write(true)
        .open(bench.path("pid"))
        .unwrap()
        .set_modified(long_ago)
        .unwrap();
    assert_eq!(bench.check(absent()).await.finding, Finding::Unknown);
    fs::write(bench.path("pid"), "none of your business").unwrap();
    assert_eq!(bench.check(absent()).await.finding, Finding::Unknown);
    assert_eq!(
        bench
            .check(Kind::from(Process::Absent(Text::from("matched"))))
            .await
            .finding,
        Finding::Holds
    );
    assert_eq!(
        bench
            .check(Kind::from(Service::Running(Text::from("matched"))))
            .await
            .finding,
        Finding::Unknown
    );
    assert_eq!(
        bench
            .check(Kind::from(Process::Absent(Text::from("nobody"))))
            .await
            .finding,
        Finding::Unknown
    );
}

#[tokio::test]
async fn ports_are_open_closed_or_unknown() {
    let bench = Bench::new();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let at = Text(listener.local_addr().unwrap().to_string());
    let port = Text(listener.local_addr().unwrap().port().to_string());
    assert_eq!(
        bench
            .check(Kind::from(Port::Open(at.clone())))
            .await
            .finding,
        Finding::Holds
    );
    assert_eq!(
        bench.check(Kind::from(Port::Open(port))).await.finding,
        Finding::Holds
    );
    assert_eq!(
        bench
            .check(Kind::from(Port::Closed(at.clone())))
            .await
            .finding,
        Finding::Fails
    );
    let dead = crate::closed_address().port();
    for (address, wanted) in [
        (
            format!("zk://localhost:{dead}/mesos/master"),
            Finding::Holds,
        ),
        (
            format!("zk://me:secret@127.0.0.1:{dead},localhost:{dead}/mesos"),
            Finding::Holds,
        ),
        (format!("127.0.0.1:{dead}"), Finding::Holds),
        // The driver aborts without a path. One server that answers is already a danger. A name
        // that does not resolve is neither dead nor alive.
        (format!("zk://localhost:{dead}"), Finding::Fails),
        (format!("zk://localhost:{dead},{at}/mesos"), Finding::Fails),
        (
            format!("zk://no-such-host.invalid:{dead},{at}/mesos"),
            Finding::Fails,
        ),
        (
            format!("zk://no-such-host.invalid:{dead},localhost:{dead}/mesos"),
            Finding::Unknown,
        ),
        ("file:///etc/mesos/zk".to_owned(), Finding::Unknown),
    ] {
        let report = bench
            .check(Kind::from(Port::NoMasterAt(Text::from(address.as_str()))))
            .await;
        assert_eq!(report.finding, wanted, "{address}: {}", report.seen);
        assert!(!report.seen.contains("secret"));
    }
    crate::stop_listening(&listener);
    assert_eq!(
        bench
            .check(Kind::from(Port::Closed(at.clone())))
            .await
            .finding,
        Finding::Holds
    );
    assert_eq!(
        bench.check(Kind::from(Port::Open(at))).await.finding,
        Finding::Fails
    );
    assert_eq!(
        bench
            .check(Kind::from(Port::Open(Text::from("nowhere"))))
            .await
            .finding,
        Finding::Unknown
    );
}

/// Answers every request with the same bytes until the test ends. Sends nothing if they are empty.
fn server(answer: &'static str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let at = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let Ok(mut stream) = stream else { return };
            let mut bytes = [0; 4096];
            let _ = stream.read(&mut bytes);
            if answer == "silence" {
                std::thread::park();
            }
            let _ = stream.write_all(answer.as_bytes());
        }
    });
    format!("http://{at}/x")
}

fn http(url: &str) -> Http {
    serde_json::from_value(json!({ "url": url })).unwrap()
}

#[tokio::test]
async fn http_distinguishes_failed_in_doubt_and_unknown() {
    use actions::kinds::Method;
    let bench = Bench::new();
    let ok = server("HTTP/1.1 200 OK\r\nContent-Length: 8\r\nConnection: close\r\n\r\n{\"a\": 1}");
    let redirect = server(
        "HTTP/1.1 307 T\r\nLocation: http://127.0.0.1:1/\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
    );
    let closes = server("");
    let silence = server("silence");
    let nobody = "http://127.0.0.1:1/".to_owned();
    let cases = [
        (&ok, Finding::Holds, "done"),
        (&redirect, Finding::Fails, "failed"),
        (&closes, Finding::Unknown, "in doubt"),
        (&silence, Finding::Unknown, "in doubt"),
        (&nobody, Finding::Unknown, "failed"),
        (
            &"https://127.0.0.1:1/".to_owned(),
            Finding::Unknown,
            "failed",
        ),
    ];
    for (url, seen, ended) in cases {
        let report = bench.look_for(Kind::from(http(url)), 700).await;
        assert_eq!(report.finding, seen, "{url}: {report:?}");
        let order = bench.order(
            Kind::from(Http {
                method: Method::Post,
                ..http(url)
            }),
            Vec::new(),
            700,
        );
        let found = match attempt(&bench.world, &order, &bench.sink(), &StopSignal::never()).await {
            Outcome::Done(_) => "done",
            Outcome::Failed { .. } => "failed",
            Outcome::InDoubt { .. } => "in doubt",
            other => panic!("{other:?}"),
        };
        assert_eq!(found, ended, "{url}");
    }
    let contains = Kind::from(Http {
        contains: Some(Text::from("\"b\"")),
        ..http(&ok)
    });
    assert_eq!(bench.check(contains).await.finding, Finding::Fails);
    let capture = Kind::from(Http {
        capture: runbook::kind::CaptureMode::Json,
        ..http(&ok)
    });
    assert_eq!(bench.check(capture).await.outputs, json!({ "a": 1 }));
    let redirected = bench.check(Kind::from(http(&redirect))).await;
    assert!(
        redirected.seen.contains("307 to http://127.0.0.1:1/"),
        "{}",
        redirected.seen
    );
}

#[tokio::test]
async fn check_that_times_out_is_killed_and_unknown() {
    let bench = Bench::new();
    let line = format!("sleep 600 & echo $! > {}; wait", bench.text("child"));
    let report = bench.look_for(reads(&line), 3_000).await;
    assert_eq!(report.finding, Finding::Unknown);
    let child = pid_in(&bench.path("child"));
    until("what the look started is gone", || !alive(child)).await;
    let wait: Kind = Kind::from(actions::kinds::Wait {
        r#for: Text::from("1ms"),
    });
    assert_eq!(bench.check(wait).await.finding, Finding::Holds);
}

#[tokio::test]
async fn move_aside_removes_the_leftovers_of_a_killed_move() {
    let bench = Bench::new();
    fs::create_dir(bench.path("db")).unwrap();
    fs::write(bench.path("db/one"), "1").unwrap();
    fs::create_dir(bench.path("db.aside-SESSION-a3")).unwrap();
    let goes = [
        ".db.aside-SESSION-a5.manifest.firstlight-tmp",
        "db.aside-SESSION-a6.manifest",
    ];
    let stays = [
        "db.aside-SESSION-a3.manifest",
        "db.aside-ANOTHER-a5.manifest",
    ];
    goes.iter()
        .chain(&stays)
        .for_each(|name| fs::write(bench.path(name), "{}").unwrap());
    let to = Some(bench.text("db.aside-SESSION-a7"));
    bench
        .done(Kind::from(Files::MoveAside {
            path: bench.text("db"),
            to,
        }))
        .await;
    let left: Vec<_> = goes
        .iter()
        .filter(|name| bench.path(name).exists())
        .collect();
    assert!(left.is_empty(), "{left:?}");
    assert!(stays.iter().all(|name| bench.path(name).exists()));
    assert!(bench.path("db.aside-SESSION-a7.manifest").exists());
}

#[tokio::test]
async fn a_directory_moves_aside_and_back() {
    let bench = Bench::new();
    let log = bench.path("db");
    fs::create_dir_all(log.join("sub")).unwrap();
    fs::write(log.join("CURRENT"), "MANIFEST-1\n").unwrap();
    fs::write(log.join("sub/x"), "deep").unwrap();
    fs::set_permissions(&log, fs::Permissions::from_mode(0o750)).unwrap();
    let aside = Files::MoveAside {
        path: bench.text("db/"),
        to: Some(bench.text("db.aside")),
    };
    let foreseen = predict(
        &bench.world,
        &HostName::from(LOCAL),
        &Kind::from(aside.clone()),
        &EarlierOutputs::new(),
        &[],
    )
    .await;
    assert_eq!(foreseen.possible, Finding::Holds, "{foreseen:?}");
    assert!(
        foreseen.summary.contains("2 files, 15 bytes"),
        "{foreseen:?}"
    );
    assert!(log.join("CURRENT").exists(), "a prediction moved something");
    bench.done(Kind::from(aside.clone())).await;
    assert_eq!(fs::read_dir(&log).unwrap().count(), 0);
    assert_eq!(
        fs::metadata(&log).unwrap().permissions().mode() & 0o7777,
        0o750
    );
    assert_eq!(
        fs::read_to_string(bench.path("db.aside/sub/x")).unwrap(),
        "deep"
    );
    let manifest = fs::read_to_string(bench.path("db.aside.manifest")).unwrap();
    assert!(
        manifest.contains("\"name\":\"CURRENT\"") && manifest.contains("\"sha256\":\""),
        "{manifest}"
    );
    assert!(
        bench
            .failed(Kind::from(aside))
            .await
            .contains("already exists")
    );
    // The path has new content, which is itself moved aside.
    fs::write(log.join("NEW"), "new").unwrap();
    let back = Kind::from(Files::MoveBack {
        real: None,
        from: bench.text("db.aside"),
        to: bench.text("db"),
        left: None,
        absent: false,
    });
    let report = bench.done(back.clone()).await;
    assert!(report.seen.contains("db.aside.replaced"), "{}", report.seen);
    assert_eq!(
        fs::read_to_string(log.join("CURRENT")).unwrap(),
        "MANIFEST-1\n"
    );
    assert_eq!(
        fs::read_to_string(bench.path("db.aside.replaced/NEW")).unwrap(),
        "new"
    );
    assert!(!bench.path("db.aside.manifest").exists());
    assert!(bench.done(back).await.seen.contains("nothing to restore"));
}

#[tokio::test]
async fn save_deleted_recovers_files_that_a_process_has_open() {
    let bench = Bench::new();
    let log = bench.path("a log");
    fs::create_dir(&log).unwrap();
    let files = [
        ("CURRENT", "MANIFEST-000004\n"),
        ("MANIFEST-000004", "names"),
        ("000005.log", "\0\u{1}values\n\n"),
        ("LOCK", ""),
    ];
    for (name, text) in files {
        fs::write(log.join(name), text).unwrap();
    }
    let save = Files::SaveDeleted {
        path: bench.text("a log"),
        to: Some(bench.text("a log.deleted")),
    };
    assert!(
        bench
            .done(Kind::from(save.clone()))
            .await
            .seen
            .contains("nothing to save"),
        "all is there"
    );
    assert!(!bench.path("a log.deleted").exists());
    // Like LevelDB, keep everything but CURRENT open. One file is not deleted, and one is open twice.
    let held: Vec<fs::File> = ["MANIFEST-000004", "000005.log", "000005.log", "LOCK"]
        .map(|name| fs::File::open(log.join(name)).unwrap())
        .into();
    for name in ["CURRENT", "MANIFEST-000004", "000005.log"] {
        fs::remove_file(log.join(name)).unwrap();
    }
    let foreseen = predict(
        &bench.world,
        &HostName::from(LOCAL),
        &Kind::from(save.clone()),
        &EarlierOutputs::new(),
        &[],
    )
    .await;
    assert!(
        foreseen.summary.contains("would save 2 deleted files"),
        "{foreseen:?}"
    );
    let report = bench.done(Kind::from(save.clone())).await;
    assert_eq!(report.outputs["to"], bench.text("a log.deleted").0);
    for (name, text) in files {
        assert_eq!(
            fs::read_to_string(bench.path("a log.deleted").join(name)).unwrap(),
            text,
            "{name}"
        );
    }
    assert_eq!(
        fs::read_dir(&log).unwrap().count(),
        1,
        "the directory itself stays as it is"
    );
    drop(held);
    assert_eq!(
        bench.done(Kind::from(save)).await.outputs["to"],
        "none",
        "it is gone with the process"
    );
}

#[tokio::test]
async fn move_and_remove_refuse_dangerous_paths() {
    let bench = Bench::new();
    fs::write(bench.path("real"), "a file").unwrap();
    std::os::unix::fs::symlink(bench.path("real"), bench.path("link")).unwrap();
    let link = bench.path("link").display().to_string();
    for path in [
        "/",
        "",
        "relative/path",
        "/etc",
        "//",
        "/tmp/../etc",
        "/tmp/./x",
        link.as_str(),
    ] {
        let to = Some(bench.text("away"));
        let aside = Kind::from(Files::MoveAside {
            path: Text::from(path),
            to,
        });
        assert!(
            bench.failed(aside).await.contains("refused to change"),
            "{path}"
        );
        let remove = Kind::from(Files::Remove {
            path: Text::from(path),
            only_if_sha256: None,
        });
        assert!(
            bench.failed(remove).await.contains("refused to change"),
            "{path}"
        );
    }
    assert!(bench.path("link").is_symlink());
}

/// `mesos-log` cannot start a log at a position, so it is not called.
#[tokio::test]
async fn initialize_log_begins_at_the_given_position() {
    let bench = Bench::new();
    let kind = |begin: &str, user: &str| -> Kind {
        let (path, with) = (bench.path("log"), "/no/such/mesos-log");
        serde_json::from_value(
            json!({ "initialize_log": { "path": path, "with": with, "user": user, "begin": begin } }),
        )
        .unwrap()
    };
    let user = hosts::user_name(rustix::process::geteuid().as_raw()).unwrap();
    for (begin, user, says) in [
        ("soon", user.as_str(), "neither a position nor"),
        ("0", &user, "cannot begin at position 0"),
        ("1201", "nobody-like-this", "not to nobody-like-this"),
    ] {
        let outcome = bench.attempt(kind(begin, user)).await;
        assert!(
            matches!(&outcome, Outcome::Refused { why, .. } if why.contains(says)),
            "{outcome:?}"
        );
        assert!(!bench.path("log").exists());
    }
    assert!(
        bench
            .failed(kind("none", &user))
            .await
            .contains("/no/such/mesos-log")
    );
    let done = bench.done(kind("1201", &user)).await;
    assert_eq!(done.outputs, json!({ "begin": 1201 }));
    let asked = json!({ "replica": { "path": bench.path("log"), "status": "VOTING", "blank": true, "sound": true } });
    let seen = bench.check(serde_json::from_value(asked).unwrap()).await;
    assert_eq!(
        (seen.finding, &seen.outputs["begin"]),
        (Finding::Holds, &json!(1201)),
        "{seen:?}"
    );
    // Another program has initialized the log meanwhile. Only a log that is exactly as requested
    // counts as done.
    let found = bench.done(kind("1201", &user)).await;
    assert!(
        found
            .seen
            .contains("another program has already initialized the log")
            && found.outputs == done.outputs,
        "{found:?}"
    );
    for other in ["none", "1202"] {
        assert!(
            bench
                .failed(kind(other, &user))
                .await
                .contains("is not empty"),
            "{other}"
        );
    }
}

#[tokio::test]
async fn copy_gets_its_final_name_only_when_verified() {
    let bench = Bench::new();
    fs::write(bench.path("from"), "content").unwrap();
    let digest = "ed7002b439e9ac845f22357d822bac1444730fbdb6016d3ec9432297b9ec9f73";
    let copy = |sha256: &str, to: &str| {
        Kind::from(Files::Copy {
            owner: None,
            rename_other: false,
            from: bench.text("from"),
            from_host: Some(Text::from("s1")),
            to: bench.text(to),
            sha256: Some(Text::from(sha256)),
        })
    };
    assert!(
        bench
            .failed(copy(&"0".repeat(64), "to"))
            .await
            .contains("not copied")
    );
    assert!(!bench.path("to").exists());
    assert_eq!(
        bench.done(copy(digest, "to")).await.outputs["copied"],
        "yes"
    );
    assert_eq!(fs::read_to_string(bench.path("to")).unwrap(), "content");
    assert_eq!(bench.done(copy(digest, "to")).await.outputs["copied"], "no");
    let same = Kind::from(Files::Same {
        path: bench.text("to"),
        sha256: Text::from(digest),
    });
    assert_eq!(bench.check(same.clone()).await.finding, Finding::Holds);
    fs::write(bench.path("to"), "other").unwrap();
    assert_eq!(bench.check(same).await.finding, Finding::Fails);
    assert!(
        bench
            .failed(copy(digest, "to"))
            .await
            .contains("other content")
    );
    let remove = Kind::from(Files::Remove {
        path: bench.text("to"),
        only_if_sha256: Some(Text::from(digest)),
    });
    let left = bench.done(remove.clone()).await;
    assert!(
        left.finding == Finding::Fails && left.seen.contains("was not removed"),
        "{left:?}"
    );
    fs::write(bench.path("to"), "content").unwrap();
    bench.done(remove.clone()).await;
    assert!(bench.done(remove).await.seen.contains("nothing to remove"));
    assert!(
        bench
            .failed(copy(digest, "no/such/dir"))
            .await
            .contains("does not exist")
    );
    let names: Vec<_> = fs::read_dir(bench.dir.path())
        .unwrap()
        .flatten()
        .map(|name| name.file_name())
        .collect();
    assert!(
        !names
            .iter()
            .any(|name| name.to_string_lossy().contains("firstlight-tmp")),
        "{names:?}"
    );
}

#[tokio::test]
async fn copy_can_keep_a_different_file_under_a_longer_name() {
    let bench = Bench::new();
    fs::write(bench.path("from"), "new").unwrap();
    fs::write(bench.path("to"), "content").unwrap();
    let copy = Kind::from(Files::Copy {
        owner: None,
        rename_other: true,
        from: bench.text("from"),
        from_host: None,
        to: bench.text("to"),
        sha256: None,
    });
    let done = bench.done(copy.clone()).await;
    assert!(done.seen.ends_with("/to-ed7002b4"), "{done:?}");
    assert_eq!(done.outputs["copied"], "yes");
    assert_eq!(bench.done(copy).await.outputs["copied"], "no");
    let read = |name| fs::read_to_string(bench.path(name)).unwrap();
    assert_eq!([read("to"), read("to-ed7002b4")], ["new", "content"]);
}

const DEFAULTS: &str = "# Aurora scheduler\nCLUSTER_NAME=\"west\"\nZK_ENDPOINTS=\"a:2181,b:2181\"\nMESOS_MASTER=\"zk://${ZK_ENDPOINTS}/mesos\"\n\n# more\nEXTRA_SCHEDULER_ARGS=\"-gc_executor_path=/x -max_registration_delay=1mins\"\nGLOG_v=0\n";

fn flag_values(values: &[(&str, &str)]) -> BTreeMap<String, Text> {
    values
        .iter()
        .map(|(name, value)| ((*name).to_owned(), Text::from(*value)))
        .collect()
}

#[tokio::test]
async fn flags_are_edited_in_place_and_restored_byte_for_byte() {
    let bench = Bench::new();
    let file = bench.path("defaults");
    fs::write(&file, DEFAULTS).unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
    let set = flag_values(&[
        ("mesos_master_address", "zk://localhost:1111/mesos/master"),
        ("max_registration_delay", "360mins"),
        ("reconciliation_initial_delay", "365days"),
    ]);
    let unset = vec!["gc_executor_path".to_owned()];
    let edit = kind(json!({ "flags": { "edit": {
        "file": bench.text("defaults"), "set": set, "unset": unset, "keep": bench.text("keep"),
    } } }));
    let foreseen = predict(
        &bench.world,
        &HostName::from(LOCAL),
        &edit,
        &EarlierOutputs::new(),
        &[],
    )
    .await;
    assert!(
        foreseen
            .details
            .iter()
            .any(|line| line.starts_with("+MESOS_MASTER")),
        "{foreseen:?}"
    );
    assert_eq!(fs::read_to_string(&file).unwrap(), DEFAULTS);
    bench.done(edit.clone()).await;
    let wanted = DEFAULTS
        .replace(
            "zk://${ZK_ENDPOINTS}/mesos",
            "zk://localhost:1111/mesos/master",
        )
        .replace(
            "-gc_executor_path=/x -max_registration_delay=1mins",
            "-max_registration_delay=360mins -reconciliation_initial_delay=365days",
        );
    assert_eq!(fs::read_to_string(&file).unwrap(), wanted);
    assert_eq!(
        fs::metadata(&file).unwrap().permissions().mode() & 0o7777,
        0o640
    );
    let seen = bench
        .check(kind(json!({ "flags": { "file": { "file": bench.text("defaults"), "has": set, "has_not": unset } } })))
        .await;
    assert_eq!(seen.finding, Finding::Holds, "{seen:?}");
    assert!(
        bench
            .done(edit.clone())
            .await
            .seen
            .contains("already edited")
    );
    let restore = kind(json!({ "flags": { "restore": {
        "file": bench.text("defaults"), "keep": bench.text("keep"), "set": set, "unset": unset,
    } } }));
    fs::write(&file, format!("{wanted}# by someone else\n")).unwrap();
    bench.done(restore.clone()).await;
    let merged = fs::read_to_string(&file).unwrap();
    assert_eq!(merged, format!("{DEFAULTS}# by someone else\n"));
    fs::write(&file, DEFAULTS).unwrap();
    bench.done(edit.clone()).await;
    bench.done(restore.clone()).await;
    assert_eq!(fs::read_to_string(&file).unwrap(), DEFAULTS);
    assert!(!bench.path("keep").exists());
    assert!(
        bench
            .done(restore)
            .await
            .seen
            .contains("nothing to restore")
    );
    fs::write(bench.path("keep"), "another original").unwrap();
    assert!(bench.failed(edit).await.contains("nothing was changed"));
    let minutes = kind(json!({ "flags": { "edit": {
        "file": bench.text("defaults"), "set": { "max_registration_delay": "360min" }, "keep": bench.text("keep2"),
    } } }));
    assert!(bench.failed(minutes).await.contains("360min"));
}

/// A process that is killed while it writes leaves `.NAME.firstlight-tmp` and no `NAME`.
#[tokio::test]
async fn undo_removes_the_temp_file_of_a_killed_write() {
    let bench = Bench::new();
    fs::write(bench.path("defaults"), DEFAULTS).unwrap();
    let set = flag_values(&[("max_registration_delay", "360mins")]);
    let (file, keep) = (bench.text("defaults"), bench.text("keep"));
    let undos = [
        kind(json!({ "flags": { "restore": { "file": file, "keep": keep, "set": set } } })),
        Kind::from(Files::Remove {
            path: bench.text("keep"),
            only_if_sha256: None,
        }),
    ];
    for undo in undos {
        let draft = bench.path(".keep.firstlight-tmp");
        fs::write(&draft, "half").unwrap();
        bench.done(undo.clone()).await;
        assert!(!draft.exists(), "{undo:?}");
    }
}

#[tokio::test]
async fn undo_of_a_repeated_edit_leaves_the_restore_to_the_first_edit() {
    let bench = Bench::new();
    fs::write(bench.path("defaults"), DEFAULTS).unwrap();
    let (file, set) = (
        bench.text("defaults"),
        flag_values(&[("max_registration_delay", "360mins")]),
    );
    let keep = |attempt: &str| bench.text(&format!("defaults.firstlight-{attempt}"));
    let edit = json!({ "flags": { "edit": { "file": file, "set": set, "keep": keep("S-a1") } } });
    bench.done(kind(edit)).await;
    let restore = |keep: Text| {
        kind(json!({ "flags": { "restore": { "file": file, "keep": keep, "set": set } } }))
    };
    assert!(
        bench
            .failed(restore(keep("T-a2")))
            .await
            .contains("by hand"),
        "another session's original is not ours"
    );
    assert!(
        bench
            .done(restore(keep("S-a2")))
            .await
            .seen
            .contains("its undo restores")
    );
    bench.done(restore(keep("S-a1"))).await;
    assert_eq!(
        fs::read_to_string(bench.path("defaults")).unwrap(),
        DEFAULTS
    );
}

#[test]
fn flags_files_of_every_form_are_edited_or_refused() {
    use aurora::flags_file::FlagsFile;
    // Before, set, unset, after.
    type Case = (
        &'static str,
        &'static [(&'static str, &'static str)],
        &'static [&'static str],
        Result<&'static str, &'static str>,
    );
    let cases: &[Case] = &[
        ("-a=1 -b=2\n", &[("b", "3")], &[], Ok("-a=1 -b=3\n")),
        ("-a=1 -b=2\n", &[("c", "3")], &["a"], Ok("-b=2 -c=3\n")),
        ("-a=1\n-b=2\n", &[("c", "3")], &["a"], Ok("-b=2\n-c=3\n")),
        ("-a=1\n-b=2", &[("c", "3")], &["b"], Ok("-a=1\n-c=3")),
        ("-a=1\n", &[], &["a"], Ok("")),
        ("-a=1\n", &[("b", "2")], &[], Ok("-a=1\n-b=2\n")),
        (
            "# c -a=9\n-a 1\n",
            &[("a", "2")],
            &[],
            Ok("# c -a=9\n-a=2\n"),
        ),
        ("-a=1 -a=2\n", &[("a", "3")], &[], Err("more than once")),
        ("-a='x y'\n", &[("b", "2")], &[], Ok("-a='x y'\n-b=2\n")),
        ("-a=1\n", &[("b", "x;rm")], &[], Err("shell would change")),
        ("-a=1\n", &[("b", "$(x)")], &[], Err("shell would change")),
        (
            "-a=1\n",
            &[("a", "1")],
            &["a"],
            Err("cannot be both set and removed"),
        ),
        (
            "",
            &[("a", "1")],
            &[],
            Ok("EXTRA_SCHEDULER_ARGS=\"-a=1\"\n"),
        ),
        (
            "# nothing",
            &[("mesos_master_address", "x:1")],
            &[],
            Ok("# nothing\nMESOS_MASTER=\"x:1\"\n"),
        ),
        (
            "EXTRA_SCHEDULER_ARGS=\"\"\n",
            &[("a", "1")],
            &[],
            Ok("EXTRA_SCHEDULER_ARGS=\"-a=1\"\n"),
        ),
        (
            "EXTRA_SCHEDULER_ARGS=\n",
            &[("a", "1")],
            &[],
            Ok("EXTRA_SCHEDULER_ARGS=\"-a=1\"\n"),
        ),
        (
            "EXTRA_SCHEDULER_ARGS=-b=1\n",
            &[("a", "1")],
            &[],
            Ok("EXTRA_SCHEDULER_ARGS=\"-b=1 -a=1\"\n"),
        ),
        (
            "export EXTRA_SCHEDULER_ARGS='-a=1  -b=2'\n",
            &[("a", "2")],
            &["b"],
            Ok("export EXTRA_SCHEDULER_ARGS='-a=2'\n"),
        ),
        (
            "X=\"-a=1 -b=2\"\n",
            &[("a", "2")],
            &[],
            Ok("X=\"-a=2 -b=2\"\n"),
        ),
        (
            "EXTRA_SCHEDULER_ARGS=\"-mesos_master_address=a:1\"\n",
            &[("mesos_master_address", "b:2")],
            &[],
            Ok("EXTRA_SCHEDULER_ARGS=\"-mesos_master_address=b:2\"\n"),
        ),
        (
            "MESOS_MASTER=a:1\nEXTRA_SCHEDULER_ARGS=\"-mesos_master_address=a:1\"\n",
            &[("mesos_master_address", "b:2")],
            &[],
            Err("more than once"),
        ),
        (
            "MESOS_MASTER=a:1\n",
            &[("mesos_master_address", "b:2")],
            &[],
            Ok("MESOS_MASTER=\"b:2\"\n"),
        ),
        (
            "MESOS_MASTER=a:1\nX=1\n",
            &[],
            &["mesos_master_address"],
            Ok("X=1\n"),
        ),
        (
            "AURORA_FLAGS=(\n  -a=1\n  # -b=9\n  -b=2\n)\n",
            &[("b", "3"), ("c", "4")],
            &["a"],
            Ok("AURORA_FLAGS=(\n  # -b=9\n  -b=3\n  -c=4\n)\n"),
        ),
        (
            "AURORA_FLAGS=( -a=1 )\n",
            &[("mesos_master_address", "b:2")],
            &[],
            Ok("AURORA_FLAGS=( -a=1 -mesos_master_address=b:2 )\n"),
        ),
        (
            "EXTRA_SCHEDULER_ARGS=\"-a=1 \\\n  -b=2\"\n",
            &[("b", "3")],
            &[],
            Ok("EXTRA_SCHEDULER_ARGS=\"-a=1 \\\n  -b=3\"\n"),
        ),
        (
            "EXTRA_SCHEDULER_ARGS=\"-a=1\"'-b=2'\n",
            &[("a", "3")],
            &[],
            Err("several quoted parts"),
        ),
        (
            "if true; then\n. /etc/other\nfi\nGLOG_v=0\n",
            &[("a", "1")],
            &[],
            Ok("if true; then\n. /etc/other\nfi\nGLOG_v=0\nEXTRA_SCHEDULER_ARGS=\"-a=1\"\n"),
        ),
        (
            "just words\n",
            &[("a", "1")],
            &[],
            Err("neither variables nor flags"),
        ),
    ];
    for (before, set, unset, wanted) in cases {
        let set: BTreeMap<String, &str> = set
            .iter()
            .map(|(name, value)| ((*name).to_owned(), *value))
            .collect();
        let unset: Vec<String> = unset.iter().map(|name| (*name).to_owned()).collect();
        let found = FlagsFile::parse(before.as_bytes()).and_then(|file| file.edit(&set, &unset));
        match (found, wanted) {
            (Ok(edited), Ok(after)) => {
                assert_eq!(edited.text, *after, "{before:?} {set:?} {unset:?}");
                if !after.is_empty() {
                    let again = FlagsFile::parse(after.as_bytes()).unwrap();
                    for (name, value) in &set {
                        assert_eq!(again.values(name), [*value], "{after:?}");
                    }
                    let twice = again.edit(&set, &unset).unwrap();
                    assert_eq!(twice.text, *after, "an edit of what was edited changes it");
                }
            }
            (Err(error), Err(word)) => {
                assert!(error.to_string().contains(word), "{before:?}: {error}");
            }
            (found, wanted) => panic!("{before:?}: {found:?} {wanted:?}"),
        }
    }
    let file = FlagsFile::parse(DEFAULTS.as_bytes()).unwrap();
    assert_eq!(
        file.values("mesos_master_address"),
        ["zk://a:2181,b:2181/mesos"]
    );
}

proptest::proptest! {
    #[test]
    fn flags_files_of_any_bytes_do_not_panic(text in "[-a-c=\"'\\\\ \n#()$;é]{0,60}") {
        use aurora::flags_file::FlagsFile;
        if let Ok(file) = FlagsFile::parse(text.as_bytes()) {
            let set = BTreeMap::from([("a".to_owned(), "1")]);
            let _ = file.edit(&set, &["b".to_owned()]);
            let _ = file.flags();
        }
    }
}

/// Each problem is reported with its step.
#[tokio::test]
async fn possible_check_reports_all_problems_of_later_steps() {
    let bench = Bench::new();
    fs::create_dir(bench.path("log")).unwrap();
    fs::write(bench.path("file"), "").unwrap();
    std::os::unix::fs::symlink("file", bench.path("link")).unwrap();
    let aside = |name: &str| json!({ "whole": { "files": { "move_aside": { "path": bench.text(name) } } } });
    let ahead = |actions: serde_json::Value| {
        kind(json!({ "possible": { "steps": ["a"], "actions": actions } }))
    };
    let fine = json!({ "step": "Move", "known": aside("log") });
    let held = bench
        .check(ahead(
            json!([fine, { "step": "Tell", "known": { "not_yet": "nobody leads yet" } }]),
        ))
        .await;
    assert_eq!(
        (held.finding, held.seen.as_str()),
        (
            Finding::Holds,
            "the later steps are possible; 1 of 2 actions cannot be checked yet"
        )
    );
    assert!(
        held.details
            .iter()
            .any(|line| line.contains("Tell") && line.contains("nobody leads yet")),
        "{held:?}"
    );
    let report = bench
        .check(ahead(json!([
            fine,
            { "step": "Follow", "known": aside("link") },
            { "step": "Flag", "known": { "whole": { "flags": { "edit": { "file": bench.text("none"), "set": { "a": "1" } } } } } },
            { "step": "Name", "perhaps": true, "known": { "never": "`host.x` is not defined" } },
        ])))
        .await;
    assert_eq!(report.finding, Finding::Fails);
    for (step, why) in [
        ("Follow", "symbolic link"),
        ("Flag", "does not exist"),
        ("Name", "`host.x` is not defined"),
    ] {
        assert!(
            report.seen.contains(step) && report.seen.contains(why),
            "{step}: {}",
            report.seen
        );
    }
    assert!(!report.seen.contains("Move"), "{}", report.seen);
}

#[tokio::test]
#[ignore = "long"]
async fn a_slow_shell_does_not_make_an_edit_of_the_flags_impossible() {
    let bench = Bench::new();
    let script = "#!/bin/bash\nwhile [ $SECONDS -lt 20 ]; do :; done\nexec aurora-scheduler -cluster_name=west -mesos_master_address=m:5050\n";
    fs::write(bench.path("start"), script).unwrap();
    let edit = json!({ "flags": { "edit": { "file": bench.text("start"), "set": { "cluster_name": "east" } } } });
    let actions = json!([{ "step": "Flag", "known": { "whole": edit } }]);
    let possible = json!({ "possible": { "steps": ["a"], "actions": actions } });
    let report = bench.look_for(kind(possible), 60_000).await;
    assert_eq!(report.finding, Finding::Unknown, "{report:?}");
    assert!(report.seen.contains("bash did not finish"), "{report:?}");
}

/// The original is restored byte for byte, but never over a later change by someone else.
#[tokio::test]
async fn line_edit_is_undone_unless_someone_changed_the_file() {
    let bench = Bench::new();
    let (file, path) = (bench.text("etcd"), bench.path("etcd"));
    fs::write(&path, "NAME=e1\n  STATE=new").unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
    let lines = json!({ "STATE=": "existing", "TOKEN=": "x y" });
    let mut edit = kind(json!({ "edit": { "set": { "file": file, "lines": lines } } }));
    edit.assign_attempt_names("a1");
    let has = kind(json!({ "edit": { "has": { "file": file, "lines": lines } } }));
    assert_eq!(bench.check(has.clone()).await.finding, Finding::Fails);
    let predicted = predict(
        &bench.world,
        &HostName::from(LOCAL),
        &edit,
        &EarlierOutputs::new(),
        &[],
    )
    .await;
    assert!(
        predicted
            .details
            .iter()
            .any(|line| line.contains("STATE=existing")),
        "{predicted:?}"
    );
    let done = bench.done(edit.clone()).await;
    assert!(
        done.details
            .iter()
            .any(|line| line.starts_with('+') && line.contains("TOKEN=***")),
        "{done:?}"
    );
    assert_eq!(
        fs::read_to_string(&path).unwrap(),
        "NAME=e1\n  STATE=existing\nTOKEN=x y\n"
    );
    assert_eq!(
        fs::metadata(&path).unwrap().permissions().mode() & 0o777,
        0o640
    );
    assert_eq!(bench.check(has).await.finding, Finding::Holds);
    assert!(bench.done(edit.clone()).await.seen.contains("already"));

    let back = edit.inverse().unwrap();
    fs::write(&path, "NAME=e1\n  STATE=existing\nTOKEN=x y\nMORE=1\n").unwrap();
    let why = bench.failed(back.clone()).await;
    assert!(
        why.contains("someone has changed") && why.contains("+MORE="),
        "{why}"
    );
    fs::write(&path, "NAME=e1\n  STATE=existing\nTOKEN=x y\n").unwrap();
    bench.done(back.clone()).await;
    assert_eq!(fs::read_to_string(&path).unwrap(), "NAME=e1\n  STATE=new");
    bench.done(back).await;
    fs::write(&path, "STATE=1\nSTATE=2\n").unwrap();
    assert!(bench.failed(edit).await.contains("more than one line"));
}

/// Runs a `tally` over three hosts with these revisions, and one without a result.
async fn tally_of(revisions: [Value; 3]) -> Report {
    let mut bench = Bench::new();
    let hosts: Vec<_> = ["a", "b", "c", "d"]
        .map(|name| json!({ "name": name, "reach": "local" }))
        .into();
    let inventory: Inventory = serde_json::from_value(
        json!({ "cluster": "west", "groups": { "all": { "hosts": hosts } } }),
    )
    .unwrap();
    bench.world = Environment::with_stub(Arc::new(inventory), bench.secrets.clone(), None);
    let found = ["a", "b", "c"].into_iter().zip(revisions);
    let found = found.map(|(host, revision)| {
        (
            HostName::from(host),
            json!({ "revision": revision, "data": true }),
        )
    });
    let known = EarlierOutputs::from([("member".into(), found.collect::<BTreeMap<_, _>>())]);
    let weigh =
        json!({ "found": "member", "count": { "full": { "data": "yes" } }, "most": "revision" });
    let purpose = CheckPurpose::Happened {
        attempt: AttemptId(1),
    };
    let asked = CheckRequest {
        purpose,
        host: HostName::from(LOCAL),
        kind: kind(json!({ "tally": weigh })),
        earlier_outputs: known,
        delay_ms: 0,
        timeout_ms: TIMEOUT_MS,
    };
    check(&bench.world, &asked).await
}

#[tokio::test]
async fn tally_names_no_host_if_another_may_have_a_higher_value() {
    for (value, why) in [
        (json!(""), "b gave no value"),
        (Value::Null, "b gave no value"),
        (json!("n/a"), "b gave `n/a`"),
        (json!("90s"), "cannot be compared"),
        (json!("10.11"), "another as versions"),
    ] {
        let report = tally_of([json!("10.6"), value, json!("9.1")]).await;
        assert!(
            report.finding == Finding::Unknown && report.seen.contains(why),
            "{}",
            report.seen
        );
    }
    for (values, best, tied, silent) in [
        (["9", "unknown", "7"], "unknown", "unknown", 2),
        (["10.6", "10.11", "11.2"], "c", "no", 1),
        (["9", "7", "9"], "a", "yes", 1),
        (["none"; 3], "none", "no", 1),
    ] {
        let outputs = tally_of(values.map(Value::from)).await.outputs;
        assert_eq!(
            json!([outputs["best"], outputs["tied"], outputs["silent"]]),
            json!([best, tied, silent])
        );
    }
}

#[tokio::test]
async fn tally_compares_json_numbers_as_numbers() {
    let outputs = tally_of([json!(0.25), json!(0.5), json!(0.125)])
        .await
        .outputs;
    assert_eq!(json!([outputs["best"], outputs["most"]]), json!(["b", 0.5]));
}

/// A host without a result counts towards the total.
#[tokio::test]
async fn tally_counts_and_ranks_the_results_of_all_hosts() {
    let report = tally_of([json!("9"), json!(10), json!("none")]).await;
    let mut outputs = report.outputs;
    assert_eq!(outputs["rows"].as_array().unwrap().len(), 4);
    outputs.as_object_mut().unwrap().remove("rows");
    let wanted = json!({
        "hosts": 4, "majority": 3, "silent": 1, "full": 3, "full_on": "a, b, c", "best": "b", "most": "10", "tied": "no",
    });
    assert_eq!(outputs, wanted, "{}", report.seen);
}

#[tokio::test]
async fn a_command_has_to_print_what_its_runbook_declares() {
    let bench = Bench::new();
    let command = |line: &str| {
        kind(
            json!({ "command": { "shell": line, "capture": "json", "prints": ["up"], "reads": true } }),
        )
    };
    let report = bench
        .check(command(r#"echo '{"up": 1, "seen": "it is up"}'"#))
        .await;
    assert_eq!(
        (report.finding, report.seen.as_str()),
        (Finding::Holds, "it is up")
    );
    let report = bench.check(command(r#"echo '{"upp": 1}'"#)).await;
    assert!(
        report.finding == Finding::Unknown && report.seen.contains("did not print `up`"),
        "{report:?}"
    );
    assert_eq!(
        bench
            .check(command(r#"echo '{"up": 0, "seen": "it is down"}'; exit 1"#))
            .await
            .seen,
        "it is down"
    );
}
