//! Controls services through their managers. runit, supervisord and Debian's `service` are real, each with its own
//! directory. systemd and Upstart are fakes that record their commands and answer with the texts of the real ones.

mod held_start;

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use serde_json::json;
use tempfile::TempDir;

use crate::e2e::rig::SHORT;
use actions::{Environment, Secrets, Sink, StopSignal, attempt, check};
use runbook::{
    inventory::load_inventory,
    kind::Kind,
    model::{HostName, StepId},
};
use session::{
    ActionRequest, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Finding, Outcome, Report,
};
use testing::needs;

const TIMEOUT_MS: u64 = 40_000;
const OURS: &str = "20261130-030405-west-abcd-a7";
const OTHERS: &str = "20261129-111111-west-9999-a3";

struct Bench {
    dir: TempDir,
    world: Environment,
}

impl Bench {
    /// Takes the YAML below `services:`. `DIR` is replaced with the directory.
    fn new(dir: TempDir, services: &str) -> Self {
        let services = services.replace("DIR", &dir.path().display().to_string());
        let yaml = format!(
            "format: 1\ncluster: {{ name: west }}\nservices:\n{services}\ngroups:\n  all:\n    hosts: [{{ name: s1, reach: local }}]\n"
        );
        let inventory = load_inventory("west.yaml", yaml.as_bytes())
            .unwrap_or_else(|problems| panic!("{problems}"));
        let stub = Path::new(crate::binary());
        let world = Environment::with_stub(Arc::new(inventory), Secrets::default(), Some(stub));
        Self { dir, world }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn marker_path(&self) -> String {
        self.path("db.held").display().to_string()
    }

    async fn attempt_with(&self, kind: Kind, guards: Vec<Kind>) -> Outcome {
        let (host, step) = (HostName::from("s1"), StepId::from("s"));
        let order = ActionRequest {
            attempt: AttemptId(1),
            step,
            host,
            kind,
            guards,
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: TIMEOUT_MS,
        };
        attempt(&self.world, &order, &Sink::none(), &StopSignal::never()).await
    }

    async fn done(&self, kind: Kind) -> String {
        match self.attempt_with(kind, Vec::new()).await {
            Outcome::Done(report) => report.seen,
            other => panic!("{other:?}"),
        }
    }

    async fn not_done(&self, kind: Kind) -> String {
        match self.attempt_with(kind, Vec::new()).await {
            Outcome::Refused { why, .. } | Outcome::Failed { why, .. } => why,
            other => panic!("{other:?}"),
        }
    }

    async fn check(&self, kind: Kind) -> Report {
        let purpose = CheckPurpose::Happened {
            attempt: AttemptId(1),
        };
        let host = HostName::from("s1");
        check(
            &self.world,
            &CheckRequest {
                purpose,
                host,
                kind,
                earlier_outputs: EarlierOutputs::new(),
                delay_ms: 0,
                timeout_ms: TIMEOUT_MS,
            },
        )
        .await
    }

    async fn holds(&self, verb: &str, service: &str) -> bool {
        let report = self.check(told(verb, service)).await;
        assert_ne!(report.finding, Finding::Unknown, "{report:?}");
        report.finding == Finding::Holds
    }

    /// Waits until a service runs, or is stopped.
    async fn until(&self, verb: &str, service: &str) {
        let started = Instant::now();
        while !self.holds(verb, service).await {
            assert!(started.elapsed() < SHORT, "{service} is never {verb}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    fn hold(&self, service: &str, by: &str) -> Kind {
        kind(
            json!({ "hold": { "service": service, "beside": self.path("db"), "because": "its log is replaced", "by": by } }),
        )
    }

    fn release(&self, service: &str, by: &str) -> Kind {
        kind(json!({ "release": { "service": service, "beside": self.path("db"), "by": by } }))
    }

    fn held(&self, service: &str) -> Kind {
        kind(json!({ "held": { "service": service, "beside": self.path("db") } }))
    }

    fn free(&self, service: &str) -> Kind {
        kind(json!({ "free": { "service": service, "beside": self.path("db") } }))
    }
}

fn kind(service: serde_json::Value) -> Kind {
    serde_json::from_value(json!({ "service": service })).unwrap()
}

fn told(verb: &str, service: &str) -> Kind {
    kind(json!({ verb: service }))
}

pub fn script(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

/// The programs of runit.
pub const RUNIT: &[&str] = &["runsvdir", "runsv", "sv"];
/// The programs of supervisor.
pub const SUPERVISOR: &[&str] = &["supervisord", "supervisorctl"];

/// A service manager that ends with the test, together with its services.
pub struct Manager {
    child: Child,
    signal: rustix::process::Signal,
}

impl Manager {
    fn start(command: &mut Command, signal: rustix::process::Signal) -> Self {
        let child = command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        Self { child, signal }
    }

    fn end(&mut self) {
        let pid = rustix::process::Pid::from_child(&self.child);
        if matches!(self.child.try_wait(), Ok(None)) {
            let _ = rustix::process::kill_process(pid, self.signal);
            let _ = self.child.wait();
        }
    }
}

impl Drop for Manager {
    fn drop(&mut self) {
        self.end();
    }
}

/// Starts runit for the services in the subdirectory `sv`.
pub fn runit(dir: &Path) -> Manager {
    // On SIGHUP, it stops its services before it exits.
    Manager::start(
        Command::new("runsvdir").arg("-P").arg(dir.join("sv")),
        rustix::process::Signal::HUP,
    )
}

/// Returns the process that `runsv` currently supervises.
fn pid_of(dir: &Path) -> Option<i32> {
    fs::read_to_string(dir.join("sv/scheduler/supervise/pid"))
        .ok()?
        .trim()
        .parse()
        .ok()
}

/// Waits until `runsv` has exited. Its service has ended by then.
fn wait_for_runsv_exit(dir: &Path) {
    let started = Instant::now();
    let free = || {
        let Ok(file) = fs::OpenOptions::new()
            .write(true)
            .open(dir.join("sv/scheduler/supervise/lock"))
        else {
            return true;
        };
        rustix::fs::flock(&file, rustix::fs::FlockOperation::NonBlockingLockExclusive).is_ok()
    };
    while !free() {
        assert!(started.elapsed() < SHORT, "runsv does not end");
        std::thread::sleep(Duration::from_millis(10));
    }
}

#[tokio::test]
#[ignore = "long"]
async fn runit_stops_blocks_and_starts_a_service() {
    if !needs::programs(RUNIT) {
        return;
    }
    let dir = TempDir::new().unwrap();
    script(
        &dir.path().join("sv/scheduler/run"),
        "#!/bin/sh\nexec sleep 600\n",
    );
    script(&dir.path().join("sv/crasher/run"), "#!/bin/sh\nexit 1\n");
    let services = "  scheduler: { manager: runit, unit: scheduler, dir: DIR/sv }\n  crasher: { manager: runit, unit: DIR/sv/crasher }";
    let bench = Bench::new(dir, services);
    let mut manager = runit(bench.dir.path());
    let up = bench.path("sv/scheduler/supervise/ok");
    let crashing = bench.path("sv/crasher/supervise/ok");
    let started = Instant::now();
    while !up.exists() || !crashing.exists() {
        assert!(started.elapsed() < SHORT, "runsvdir starts nothing");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    bench.until("running", "scheduler").await;
    // A killed service is restarted, and never counts as stopped in between.
    let before = pid_of(bench.dir.path()).expect("it runs");
    rustix::process::kill_process(
        rustix::process::Pid::from_raw(before).unwrap(),
        rustix::process::Signal::KILL,
    )
    .unwrap();
    let started = Instant::now();
    while !(bench.holds("running", "scheduler").await
        && pid_of(bench.dir.path()).is_some_and(|pid| pid != before))
    {
        assert!(
            !bench.holds("stopped", "scheduler").await,
            "about to be started again is not stopped"
        );
        assert!(started.elapsed() < SHORT, "it is not started again");
    }
    // A service that is stopped between two restarts stays down.
    assert!(
        bench
            .done(told("stop", "crasher"))
            .await
            .contains("stays down")
    );
    assert!(bench.holds("stopped", "crasher").await);
    assert!(
        bench
            .done(told("stop_unwatched", "crasher"))
            .await
            .ends_with("it is down")
    );
    // A start fails if the service does not come up.
    assert!(matches!(
        bench
            .attempt_with(told("start", "nobody"), Vec::new())
            .await,
        Outcome::Failed { .. }
    ));
    assert!(
        bench
            .done(told("stop", "scheduler"))
            .await
            .contains("stays down")
    );
    assert!(
        bench
            .done(told("stop", "scheduler"))
            .await
            .contains("stays down"),
        "stopped twice"
    );

    assert_eq!(
        bench.check(bench.free("scheduler")).await.finding,
        Finding::Holds
    );
    assert!(
        bench
            .done(bench.hold("scheduler", OURS))
            .await
            .contains("only holds back its own starts")
    );
    bench.done(bench.hold("scheduler", OURS)).await;
    let mark = fs::read_to_string(bench.marker_path()).unwrap();
    let down = bench.path("sv/scheduler/down");
    for words in [
        "its log is replaced",
        "session: 20261130-030405-west-abcd\n",
        "attempt: a7",
        "since: 20",
        &format!("rm -f {}", down.display()),
    ] {
        assert!(mark.contains(words), "{words} is not in\n{mark}");
    }
    assert!(down.exists());
    assert_eq!(
        bench.check(bench.held("scheduler")).await.finding,
        Finding::Holds
    );
    let free = bench.check(bench.free("scheduler")).await;
    assert!(
        free.finding == Finding::Fails && free.seen.contains("20261130-030405-west-abcd"),
        "{free:?}"
    );
    let guarded = bench
        .attempt_with(told("start", "scheduler"), vec![bench.free("scheduler")])
        .await;
    assert!(
        matches!(&guarded, Outcome::Refused { why, .. } if why.contains("must not be started")),
        "{guarded:?}"
    );
    assert!(
        bench
            .not_done(bench.hold("scheduler", OTHERS))
            .await
            .contains("20261130-030405-west-abcd")
    );
    assert!(
        bench
            .not_done(bench.release("scheduler", OTHERS))
            .await
            .contains("it was not removed")
    );
    // The service stays down even if the manager restarts, as after a reboot.
    manager.end();
    wait_for_runsv_exit(bench.dir.path());
    let mut manager = runit(bench.dir.path());
    let started = Instant::now();
    while bench.check(told("stopped", "scheduler")).await.finding != Finding::Holds {
        assert!(started.elapsed() < SHORT, "runsvdir does not come back");
    }
    assert!(!bench.holds("running", "scheduler").await);

    assert!(
        bench
            .done(bench.release("scheduler", OURS))
            .await
            .contains("unblocked the start of scheduler")
    );
    assert!(!down.exists() && !Path::new(&bench.marker_path()).exists());
    assert!(
        bench.holds("stopped", "scheduler").await,
        "letting go starts nothing"
    );
    assert!(
        bench
            .done(bench.release("scheduler", OURS))
            .await
            .contains("nothing to unblock")
    );
    bench.done(told("start", "scheduler")).await;
    bench.until("running", "scheduler").await;
    manager.end();
}

#[tokio::test]
#[ignore = "long"]
async fn supervisord_stops_and_starts_a_service() {
    if !needs::programs(SUPERVISOR) {
        return;
    }
    let dir = TempDir::new().unwrap();
    let home = dir.path().display().to_string();
    let conf = dir.path().join("c");
    fs::write(
        &conf,
        format!(
            "[unix_http_server]\nfile={home}/s\n[supervisord]\nlogfile={home}/log\npidfile={home}/pid\n\
             [rpcinterface:supervisor]\nsupervisor.rpcinterface_factory=supervisor.rpcinterface:make_main_rpcinterface\n\
             [supervisorctl]\nserverurl=unix://{home}/s\n\
             [program:scheduler]\ncommand=/bin/sleep 600\nstartsecs=0\nautorestart=true\n\
             [program:crasher]\ncommand=/bin/false\nstartsecs=1\nstartretries=100\nautorestart=true\n"
        ),
    )
    .unwrap();
    let with = "program: [supervisorctl, -c, DIR/c]";
    let services = format!(
        "  scheduler: {{ manager: supervisor, unit: scheduler, {with} }}\n  crasher: {{ manager: supervisor, unit: crasher, {with} }}\n  nobody: {{ manager: supervisor, unit: nobody, {with} }}"
    );
    let bench = Bench::new(dir, &services);
    let unreachable = bench.check(told("stopped", "scheduler")).await;
    assert_eq!(
        unreachable.finding,
        Finding::Unknown,
        "a supervisor that is not there says nothing: {unreachable:?}"
    );
    let _manager = Manager::start(
        Command::new("supervisord").arg("-n").arg("-c").arg(&conf),
        rustix::process::Signal::TERM,
    );
    let started = Instant::now();
    while bench.check(told("running", "scheduler")).await.finding != Finding::Holds {
        assert!(started.elapsed() < SHORT, "supervisord does not come up");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert!(
        bench
            .done(told("stop", "crasher"))
            .await
            .contains("stays down")
    );
    assert!(bench.holds("stopped", "crasher").await);
    bench.done(told("start", "scheduler")).await;
    assert!(
        bench
            .done(told("stop", "scheduler"))
            .await
            .contains("stays down")
    );
    assert!(
        bench
            .done(told("stop", "scheduler"))
            .await
            .contains("stays down"),
        "stopped twice"
    );
    assert!(
        bench.holds("stopped", "scheduler").await && !bench.holds("running", "scheduler").await
    );
    assert!(
        bench
            .not_done(told("start", "nobody"))
            .await
            .contains("no such process")
    );
    // supervisord cannot block a start. Only the marker file is written, and the message says so.
    assert!(
        bench
            .done(bench.hold("scheduler", OURS))
            .await
            .contains("cannot block a start")
    );
    let held = bench.check(bench.held("scheduler")).await;
    assert_eq!(held.finding, Finding::Holds);
    assert_eq!(held.outputs["enforced"], false);
    let guarded = bench
        .attempt_with(told("start", "scheduler"), vec![bench.free("scheduler")])
        .await;
    assert!(matches!(guarded, Outcome::Refused { .. }), "{guarded:?}");
    bench.done(bench.release("scheduler", OURS)).await;
    bench.done(told("restart", "scheduler")).await;
    bench.until("running", "scheduler").await;
}

/// A fake `systemctl` that records its commands. Our drop-in takes effect after `daemon-reload`. If the file `old`
/// exists, it acts like systemd in Debian 8, which ignores assertions.
const SYSTEMCTL: &str = r#"#!/bin/sh
home=$(dirname "$0")
echo "$*" >> "$home/told"
load=$(cat "$home/load"); active=$(cat "$home/active"); sub=$(cat "$home/sub")
case "$1" in
  show)
    printf 'LoadState=%s\nActiveState=%s\nSubState=%s\nDropInPaths=%s\n' "$load" "$active" "$sub" "$(cat "$home/read")"
    [ -e "$home/old" ] || echo AssertResult=yes ;;
  stop) echo inactive > "$home/active"; echo dead > "$home/sub" ;;
  reset-failed) [ -e "$home/stubborn" ] || rm -f "$home/limit" ;;
  start)
    if [ -e "$home/limit" ]; then cat "$home/limit" >&2; exit 1; fi
    if [ -e "$home/db.held" ] && grep -q ^Condition "$home/asserts" 2> /dev/null; then exit 0; fi
    if [ -e "$home/db.held" ] && [ -e "$home/asserts" ] && [ ! -e "$home/old" ]; then echo "Assertion failed on job for $2.service." >&2; exit 1; fi
    echo active > "$home/active"; echo running > "$home/sub" ;;
  daemon-reload) [ ! -e "$home/broken" ] || exit 1; echo "$home"/units/*.d/* > "$home/read"; rm -f "$home/asserts"; cat "$home"/units/*.d/* > "$home/asserts" 2> /dev/null || rm "$home/asserts" ;;
  *) echo "Unknown operation $1." >&2; exit 1 ;;
esac
"#;

fn systemd() -> Bench {
    let dir = TempDir::new().unwrap();
    script(&dir.path().join("systemctl"), SYSTEMCTL);
    for (name, text) in [
        ("load", "loaded"),
        ("active", "activating"),
        ("sub", "auto-restart"),
    ] {
        fs::write(dir.path().join(name), text).unwrap();
    }
    fs::create_dir(dir.path().join("units")).unwrap();
    let services = "  scheduler: { manager: systemd, unit: aurora-scheduler, program: [DIR/systemctl], dir: DIR/units, matches: x }";
    Bench::new(dir, services)
}

/// Returns the commands that a manager got, except the read-only ones.
fn take_commands(bench: &Bench) -> Vec<String> {
    let told = fs::read_to_string(bench.path("told")).unwrap();
    fs::remove_file(bench.path("told")).unwrap();
    told.lines()
        .filter(|line| {
            !["show", "status", "version"]
                .iter()
                .any(|check| line.starts_with(check))
        })
        .map(str::to_owned)
        .collect()
}

#[tokio::test]
async fn systemd_gets_the_right_commands_and_drop_in() {
    let bench = systemd();
    // The unit waits twenty seconds for `RestartSec`, so it is neither running nor stopped.
    assert!(
        !bench.holds("stopped", "scheduler").await && !bench.holds("running", "scheduler").await
    );
    bench.done(told("stop", "scheduler")).await;
    assert!(bench.holds("stopped", "scheduler").await);
    // A drop-in that systemd has not loaded blocks nothing. Blocking again reloads it.
    fs::write(bench.path("broken"), "").unwrap();
    bench.not_done(bench.hold("scheduler", OURS)).await;
    assert_eq!(
        bench.check(bench.held("scheduler")).await.finding,
        Finding::Fails
    );
    fs::remove_file(bench.path("broken")).unwrap();
    bench.done(bench.hold("scheduler", OURS)).await;
    assert_eq!(
        bench.check(bench.held("scheduler")).await.finding,
        Finding::Holds
    );
    let drop_in = bench.path("units/aurora-scheduler.service.d/zz-firstlight-hold.conf");
    assert!(
        fs::read_to_string(&drop_in)
            .unwrap()
            .contains(&format!("AssertPathExists=!{}", bench.marker_path()))
    );
    assert!(
        bench
            .not_done(told("start", "scheduler"))
            .await
            .contains("Assertion failed")
    );
    assert!(
        fs::read_to_string(bench.marker_path())
            .unwrap()
            .contains(&format!("rm -f {}", drop_in.display()))
    );
    bench.done(bench.release("scheduler", OURS)).await;
    assert_eq!(
        bench.check(bench.free("scheduler")).await.finding,
        Finding::Holds
    );
    assert!(!drop_in.parent().unwrap().exists());
    bench.done(told("start", "scheduler")).await;
    assert!(bench.holds("running", "scheduler").await);
    let wanted = [
        "stop aurora-scheduler",
        "daemon-reload",
        "daemon-reload",
        "reset-failed aurora-scheduler",
        "start aurora-scheduler",
        "daemon-reload",
        "reset-failed aurora-scheduler",
        "start aurora-scheduler",
    ];
    assert_eq!(take_commands(&bench), wanted);
}

#[tokio::test]
async fn the_start_limit_of_systemd_is_reset_or_else_explained() {
    let message = "Job for aurora-scheduler.service failed because start of the service was attempted too often.\n\
        See \"systemctl status aurora-scheduler.service\" and \"journalctl -xeu aurora-scheduler.service\" for details.\n\
        To force a start use \"systemctl reset-failed aurora-scheduler.service\"\n\
        followed by \"systemctl start aurora-scheduler.service\" again.\n";
    let bench = systemd();
    for (name, text) in [("active", "failed"), ("limit", message), ("stubborn", "")] {
        fs::write(bench.path(name), text).unwrap();
    }
    let why = bench.not_done(told("start", "scheduler")).await;
    assert!(message.lines().all(|line| why.contains(line)), "{why}");
    fs::remove_file(bench.path("stubborn")).unwrap();
    bench.done(told("start", "scheduler")).await;
    assert!(bench.holds("running", "scheduler").await);
}

#[tokio::test]
async fn an_old_systemd_blocks_the_start_with_a_condition() {
    let bench = systemd();
    fs::write(bench.path("old"), "").unwrap();
    bench.done(told("stop", "scheduler")).await;
    bench.done(bench.hold("scheduler", OURS)).await;
    assert_eq!(
        bench.check(bench.held("scheduler")).await.finding,
        Finding::Holds
    );
    // The old systemd silently skips the start.
    bench.done(told("start", "scheduler")).await;
    assert!(
        bench.holds("stopped", "scheduler").await,
        "it was started all the same"
    );
    // A drop-in from an earlier version of Firstlight blocks nothing on this systemd.
    let drop_in = bench.path("units/aurora-scheduler.service.d/zz-firstlight-hold.conf");
    let text = fs::read_to_string(&drop_in).unwrap();
    fs::write(
        &drop_in,
        text.replace("ConditionPathExists", "AssertPathExists"),
    )
    .unwrap();
    assert_eq!(
        bench.check(bench.held("scheduler")).await.finding,
        Finding::Fails
    );
    bench.done(bench.hold("scheduler", OURS)).await;
    assert_eq!(fs::read_to_string(&drop_in).unwrap(), text);
    bench.done(bench.release("scheduler", OURS)).await;
    bench.done(told("start", "scheduler")).await;
    assert!(bench.holds("running", "scheduler").await);
}

#[tokio::test]
async fn a_masked_unit_stays_masked_after_unblocking() {
    let bench = systemd();
    fs::write(bench.path("load"), "masked").unwrap();
    bench.done(bench.hold("scheduler", OURS)).await;
    assert!(
        bench
            .done(bench.release("scheduler", OURS))
            .await
            .contains("still is")
    );
    let free = bench.check(bench.free("scheduler")).await;
    assert!(
        free.finding == Finding::Fails && free.seen.contains("not because of Firstlight"),
        "{free:?}"
    );
}

#[tokio::test]
#[ignore = "long"]
async fn upstart_gets_the_right_commands_and_override() {
    let dir = TempDir::new().unwrap();
    script(
        &dir.path().join("initctl"),
        "#!/bin/sh\nhome=$(dirname \"$0\")\necho \"$*\" >> $home/told\ncase $1 in\n\
         start) [ -e $home/up ] && { echo 'initctl: Job is already running: aurora' >&2; exit 1; }; : > $home/up ;;\n\
         stop) [ -e $home/up ] || { echo 'initctl: Unknown instance:' >&2; exit 1; }; rm $home/up ;;\n\
         version) echo \"init (upstart $(cat $home/release))\"; exit ;;\nesac\n\
         if [ -e $home/up ]; then echo 'aurora start/running, process 812'; else echo 'aurora stop/waiting'; fi\n",
    );
    fs::create_dir(dir.path().join("init")).unwrap();
    fs::write(dir.path().join("release"), "1.12.1").unwrap();
    fs::write(dir.path().join("init/aurora.override"), "env GLOG_v=1").unwrap();
    let services =
        "  scheduler: { manager: upstart, unit: aurora, program: [DIR/initctl], dir: DIR/init }";
    let bench = Bench::new(dir, services);
    bench.done(told("start", "scheduler")).await;
    assert!(
        bench
            .done(told("start", "scheduler"))
            .await
            .contains("already runs")
    );
    bench.done(told("stop", "scheduler")).await;
    assert!(
        bench
            .done(told("stop", "scheduler"))
            .await
            .contains("Unknown instance")
    );
    assert!(bench.holds("stopped", "scheduler").await);
    bench.done(bench.hold("scheduler", OURS)).await;
    let file = bench.path("init/aurora.override");
    assert_eq!(
        fs::read_to_string(&file).unwrap(),
        "env GLOG_v=1\nmanual # held by firstlight\n"
    );
    assert_eq!(
        bench.check(bench.held("scheduler")).await.finding,
        Finding::Holds
    );
    bench.done(bench.release("scheduler", OURS)).await;
    assert_eq!(fs::read_to_string(&file).unwrap(), "env GLOG_v=1\n");
    // A symbolic link stays a link, and its target keeps its mode.
    let real = bench.path("aurora.override");
    fs::rename(&file, &real).unwrap();
    std::os::unix::fs::symlink(&real, &file).unwrap();
    let mode = || fs::metadata(&real).unwrap().permissions().mode();
    let before = mode();
    bench.done(bench.hold("scheduler", OURS)).await;
    assert!(
        fs::read_to_string(&real).unwrap().contains("manual") && mode() == before,
        "{:o}",
        mode()
    );
    bench.done(bench.release("scheduler", OURS)).await;
    assert_eq!(
        (fs::read_to_string(&real).unwrap().as_str(), mode()),
        ("env GLOG_v=1\n", before)
    );
    fs::remove_file(&file).unwrap();
    bench.done(bench.hold("scheduler", OURS)).await;
    bench.done(bench.release("scheduler", OURS)).await;
    assert!(!file.exists(), "what was not there is not there again");
    // Upstart in CentOS 6 reads no overrides. Only the marker file is written, and the message says so.
    fs::write(bench.path("release"), "0.6.5").unwrap();
    assert!(
        bench
            .done(bench.hold("scheduler", OURS))
            .await
            .contains("cannot block a start")
    );
    bench.done(bench.release("scheduler", OURS)).await;
    assert_eq!(
        take_commands(&bench),
        ["start aurora", "start aurora", "stop aurora", "stop aurora"]
    );
}

/// An init script as in Debian's packages. It finds the process by its id alone.
const INIT_SCRIPT: &str = r#"#!/bin/sh
. /lib/lsb/init-functions
case $1 in
    start) start-stop-daemon --start --oknodo --background --make-pidfile --pidfile DIR/pid --startas /bin/sleep -- 600 ;;
    stop) start-stop-daemon --stop --oknodo --retry TERM/10/KILL/5 --pidfile DIR/pid ;;
    status) status_of_proc -p DIR/pid /bin/sleep aurora ;;
    *) echo "Usage: $0 {start|stop|status}" >&2; exit 2 ;;
esac
"#;

#[tokio::test]
#[ignore = "long"]
async fn an_init_script_stops_and_starts_a_service() {
    if !needs::programs(&["/usr/sbin/service"]) {
        return;
    }
    let dir = TempDir::new().unwrap();
    let home = dir.path().display().to_string();
    script(
        &dir.path().join("init.d/aurora"),
        &INIT_SCRIPT.replace("DIR", &home),
    );
    // Simulate a machine that has only this init script, and was not booted by systemd.
    let begun = format!(
        "mount --bind {home}/init.d /etc/init.d && mount -t tmpfs tmpfs /run && exec /usr/sbin/service \"$@\""
    );
    let begun = format!("#!/bin/sh\nexec unshare --mount sh -c '{begun}' sh \"$@\"\n");
    script(&dir.path().join("service"), &begun);
    if !needs::mounts() {
        return;
    }
    let services = "  scheduler: { manager: sysv, unit: aurora, program: [DIR/service] }\n  nobody: { manager: sysv, unit: nobody, program: [DIR/service] }";
    let bench = Bench::new(dir, services);
    assert!(bench.holds("stopped", "scheduler").await);
    bench.done(told("start", "scheduler")).await;
    bench.until("running", "scheduler").await;
    assert!(
        bench
            .done(told("stop", "scheduler"))
            .await
            .contains("stays down")
    );
    assert!(bench.holds("stopped", "scheduler").await);
    // A service that crashed leaves its pid file behind.
    bench.done(told("restart", "scheduler")).await;
    bench.until("running", "scheduler").await;
    let pid = fs::read_to_string(bench.path("pid"))
        .unwrap()
        .trim()
        .parse()
        .unwrap();
    let pid = rustix::process::Pid::from_raw(pid).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::KILL).unwrap();
    bench.until("stopped", "scheduler").await;
    assert!(
        bench
            .done(told("stop", "scheduler"))
            .await
            .contains("stays down")
    );
    // A service that does not exist does not count as stopped.
    assert_eq!(
        bench.check(told("stopped", "nobody")).await.finding,
        Finding::Unknown
    );
    assert!(
        bench
            .done(bench.hold("scheduler", OURS))
            .await
            .contains("cannot block a start")
    );
    let released = bench.done(bench.release("scheduler", OURS)).await;
    assert!(released.starts_with("removed the note "), "{released}");
}

#[test]
fn the_inventory_validates_service_managers() {
    let load = |service: &str| {
        let yaml = format!(
            "format: 1\ncluster: {{ name: west }}\nservices:\n  scheduler:\n    {service}\ngroups:\n  all:\n    hosts: [{{ name: s1, reach: local }}]\n"
        );
        load_inventory("west.yaml", yaml.as_bytes())
    };
    for (service, place, words) in [
        (
            "{ unit: x, start: [a], stop: [b], status: [c] }",
            "5:13",
            "has no effect without `manager`",
        ),
        ("{ manager: systemd }", "5:16", "`unit` is missing"),
        (
            "{ manager: systemd, unit: x, start: [a] }",
            "5:41",
            "has no effect with `manager`",
        ),
        (
            "{ manager: systemd, unit: -x }",
            "5:31",
            "not the name of a service",
        ),
        (
            "{ manager: sysv, unit: x, dir: /y }",
            "5:36",
            "has no effect with this manager",
        ),
        ("{ manager: launchd, unit: x }", "5:16", "launchd"),
        ("{ start: [a] }", "5:5", "missing: `stop`, `status`"),
        (
            "{ start: [], stop: [b], status: [c] }",
            "5:14",
            "there is nothing to run",
        ),
        (
            "{ manager: runit, unit: x, hold: [a] }",
            "5:38",
            "`release` is missing",
        ),
        (
            "{ manager: runit, unit: \"{{ host.none }}\" }",
            "5:29",
            "host.none",
        ),
    ] {
        let problems = load(service).unwrap_err().to_string();
        assert!(
            problems.contains(&format!("west.yaml:{place}")) && problems.contains(words),
            "{service}:\n{problems}"
        );
    }
    for service in [
        "{ manager: systemd, unit: x, matches: y }",
        "{ manager: runit, unit: x, dir: /sv, hold: [a], release: [b] }",
        "{ start: [a], stop: [b], status: [c], hold: [d], release: [e], flags: { read: [f], write: [g] } }",
    ] {
        let inventory = load(service).unwrap();
        let again = load_inventory(
            "again",
            runbook::inventory::inventory_yaml(&inventory).as_bytes(),
        );
        assert_eq!(again.unwrap(), inventory, "{service}");
    }
}

#[tokio::test]
#[ignore = "long"]
async fn sigkill_ends_only_the_service_that_ignores_its_stop() {
    let dir = tempfile::tempdir().unwrap();
    let loops =
        |name: &str| format!("#!/bin/sh\n: {name}\ntrap '' TERM\nwhile :; do sleep 0.1; done\n");
    ["stubborn", "other"]
        .iter()
        .for_each(|name| script(&dir.path().join(name), &loops(name)));
    // Its command gives up after a while, as a manager does.
    script(
        &dir.path().join("stop"),
        "#!/bin/sh\nkill $(cat ${0%/*}/pid); sleep 3.1; exit 1\n",
    );
    let service =
        "  stubborn: { start: [x], stop: [DIR/stop], status: [x], matches: DIR/stubborn }\n";
    let bench = Bench::new(dir, service);
    let run = |name: &str| Command::new(bench.path(name)).spawn().unwrap();
    let (mut stubborn, mut other) = (run("stubborn"), run("other"));
    fs::write(bench.path("pid"), stubborn.id().to_string()).unwrap();

    let why = bench.not_done(told("stop", "stubborn")).await;
    let wanted = format!(
        "stubborn ignores its stop command: process {}, started at",
        stubborn.id()
    );
    assert!(why.starts_with(&wanted) && why.contains("SIGKILL"), "{why}");
    assert_eq!(stubborn.try_wait().unwrap(), None);

    let killed = kind(json!({ "kill": { "service": "stubborn" } }));
    let said = tokio::join!(bench.done(killed), async {
        tokio::task::spawn_blocking(move || stubborn.wait()).await
    })
    .0;
    assert!(said.contains("with SIGKILL"), "{said}");
    assert_eq!(other.try_wait().unwrap(), None, "another process goes on");
    other.kill().unwrap();
    other.wait().unwrap();
}
