//! Detached programs: they survive a lost connection and the end of Firstlight, and start only once.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use rustix::process::Signal;

use super::rig::{Rig, has_passwordless_sudo, parent_of, signal, until};
use crate::e2e::rig as program;
use actions::{Environment, EvidenceStore, Secrets, Sink, attempt, kinds::Service, reattach};
use hosts::{
    DetachedId, DiscardOutput, Host, HostError, Hosts, OutputSink, ProgramEnd, Run, StopSignal,
};
use runbook::{
    inventory::load_inventory,
    kind::{CaptureMode, Command, Kind},
    model::{HostName, StepId},
    text::{ShellText, Text},
};
use session::{
    ActionRequest, AttemptId, EarlierOutputs, Event, Outcome, OutputStore, Report, Stream,
};
use testing::needs;

pub const A_WHILE: Duration = Duration::from_mins(1);

/// A program that counts its runs, and waits for a file before it continues.
pub struct Waiting {
    dir: PathBuf,
}

impl Waiting {
    pub fn new(rig: &Rig) -> Self {
        let dir = rig.dir.path().join("waiting");
        fs::create_dir(&dir).unwrap();
        Self { dir }
    }

    pub fn line(&self) -> String {
        let dir = self.dir.display();
        format!(
            "echo one; echo oops >&2; echo $$ >> {dir}/runs; until [ -e {dir}/go ]; do sleep 0.05; done; printf 'two\\nthree'"
        )
    }

    pub fn go(&self) {
        fs::write(self.dir.join("go"), "").unwrap();
    }

    pub fn runs(&self) -> usize {
        fs::read_to_string(self.dir.join("runs"))
            .unwrap_or_default()
            .lines()
            .count()
    }

    fn pid(&self) -> i32 {
        fs::read_to_string(self.dir.join("runs"))
            .unwrap()
            .trim()
            .parse()
            .unwrap()
    }
}

/// Returns the directory for this user's detached programs. All hosts of the rig are this machine.
fn user_dir() -> PathBuf {
    Path::new("/var/tmp").join(format!("firstlight-{}", rustix::process::getuid().as_raw()))
}

/// Returns the directory for the programs of a session.
fn session_dir(session: &str) -> PathBuf {
    user_dir().join(session)
}

/// The session of one test. Its files are deleted at the end.
pub struct Session(pub String);

impl Session {
    pub fn new(rig: &Rig) -> Self {
        Self(
            rig.dir
                .path()
                .file_name()
                .unwrap()
                .to_str()
                .unwrap()
                .to_owned(),
        )
    }

    fn detached(&self, attempt: &str, begun: bool) -> Option<DetachedId> {
        Some(DetachedId {
            session: self.0.clone(),
            attempt: attempt.to_owned(),
            number: 1,
            may_have_started: begun,
        })
    }

    fn world(&self, rig: &Rig, hosts: &Hosts) -> Environment {
        let evidence = EvidenceStore::in_session(rig.dir.path().join(&self.0));
        Environment::with_hosts(
            Arc::new(rig.inventory("")),
            Secrets::default(),
            hosts.clone(),
        )
        .with_evidence(evidence)
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(session_dir(&self.0));
    }
}

fn name() -> HostName {
    HostName::from("a")
}

fn shell(line: &str, detached: Option<DetachedId>) -> Run {
    let mut run = Run::new(["sh", "-c", line].map(str::to_owned).to_vec(), A_WHILE);
    run.detached = detached;
    run
}

fn order(line: &str) -> ActionRequest {
    let command = Command {
        shell: Some(ShellText::from(line)),
        capture: CaptureMode::Lines,
        ..Command::default()
    };
    let (step, kind) = (StepId::from("s"), Kind::from(command));
    ActionRequest {
        attempt: AttemptId(7),
        step,
        host: name(),
        kind,
        guards: Vec::new(),
        waived_guards: Vec::new(),
        awaited: Vec::new(),
        earlier_outputs: EarlierOutputs::new(),
        timeout_ms: 60_000,
    }
}

/// Collects the output.
#[derive(Default)]
struct CollectedOutput(Mutex<String>);

impl OutputSink for CollectedOutput {
    fn receive(&self, stream: Stream, bytes: &[u8]) {
        if stream != Stream::Note {
            self.0
                .lock()
                .unwrap()
                .push_str(&String::from_utf8_lossy(bytes));
        }
    }
}

/// Waits for a condition, up to a time limit, without blocking other tasks.
async fn wait_until(what: &str, holds: impl Fn() -> bool) {
    for _ in 0..1500 {
        if holds() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    panic!("in vain: {what}");
}

#[track_caller]
fn done(outcome: Outcome) -> Report {
    match outcome {
        Outcome::Done(report) => report,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
#[ignore = "long"]
async fn an_action_survives_a_lost_connection() {
    let Some(rig) = Rig::start(1, "") else { return };
    let (hosts, session, waiting) = (rig.reached(), Session::new(&rig), Waiting::new(&rig));
    let (world, order) = (session.world(&rig, &hosts), order(&waiting.line()));
    let store = OutputStore::default();
    let sink = Sink::new(
        order.attempt,
        name(),
        store.clone(),
        Secrets::default(),
        None,
    );
    let never = StopSignal::never();
    let (outcome, ()) = tokio::join!(attempt(&world, &order, &sink, &never), async {
        // Twice, because each connection continues where the last one ended.
        for _ in 0..2 {
            wait_until("it runs and is heard", || {
                waiting.runs() == 1 && !rig.host("a").sessions().is_empty()
            })
            .await;
            tokio::time::sleep(Duration::from_millis(500)).await;
            rig.host("a").cut();
        }
        waiting.go();
    });
    assert_eq!(
        done(outcome).outputs,
        serde_json::json!({ "lines": ["one", "two", "three"] })
    );
    assert_eq!(waiting.runs(), 1);
    let said: Vec<String> =
        store.with_lines(|lines| lines.iter().map(|line| line.text.to_owned()).collect());
    let count = |what: &str| said.iter().filter(|line| line.contains(what)).count();
    assert_eq!(
        (count("one"), count("oops"), count("three")),
        (2, 2, 2),
        "the command line itself, then each once: {said:?}"
    );
    assert!(
        count("tries to find it until its time is over") >= 1,
        "{said:?}"
    );
    hosts.close().await;
}

#[tokio::test]
async fn another_process_reattaches_to_a_program() {
    assert_reattaches("").await;
}

/// The real sudo, which may start other processes in between.
#[tokio::test]
async fn another_process_reattaches_to_a_program_through_sudo() {
    if has_passwordless_sudo() {
        assert_reattaches("sudo: root").await;
    }
}

async fn assert_reattaches(reach: &str) {
    let Some(rig) = Rig::start(1, "") else { return };
    let (hosts, session, waiting) = (
        rig.reached_by(reach),
        Session::new(&rig),
        Waiting::new(&rig),
    );
    let world = session.world(&rig, &hosts);
    let order = order(&waiting.line());
    let (none, never) = (Sink::none(), StopSignal::never());
    {
        // Dropped in the middle, as if the process had died.
        let attempt = attempt(&world, &order, &none, &never);
        let begun = wait_until("it runs", || waiting.runs() == 1);
        tokio::select! { outcome = attempt => panic!("{outcome:?}"), () = begun => {} }
    }
    let expected = serde_json::json!({ "lines": ["one", "two", "three"] });
    // First while the program runs, then after its end.
    let (outcome, ()) = tokio::join!(reattach(&world, &order, &none, &never), async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        waiting.go();
    });
    assert_eq!(done(outcome).outputs, expected);
    assert_eq!(
        done(reattach(&world, &order, &none, &never).await).outputs,
        expected
    );
    assert_eq!(waiting.runs(), 1);
    // The program does not start a second time.
    let again = attempt(&world, &order, &none, &never).await;
    assert!(
        matches!(&again, Outcome::InDoubt { why } if why.contains("a7 was already started on this host")),
        "{again:?}"
    );
    // If the host does not know the program, the result is unknown, and the program never starts.
    let other = ActionRequest {
        attempt: AttemptId(8),
        ..order.clone()
    };
    let unknown = reattach(&world, &other, &none, &never).await;
    assert!(
        matches!(&unknown, Outcome::InDoubt { why } if why.contains("does not know this program")),
        "{unknown:?}"
    );
    assert!(matches!(
        attempt(&world, &other, &none, &never).await,
        Outcome::InDoubt { .. }
    ));
    assert_eq!(waiting.runs(), 1);
    // The files of ended programs are deleted if there are eight of them. The end of the session deletes the rest.
    for number in 9..=15 {
        let next = ActionRequest {
            attempt: AttemptId(number),
            ..order.clone()
        };
        done(attempt(&world, &next, &none, &never).await);
    }
    let left: Vec<_> = fs::read_dir(session_dir(&session.0).join("a"))
        .unwrap()
        .map(|entry| entry.unwrap().file_name())
        .collect();
    assert!(
        left.len() == 3
            && left
                .iter()
                .all(|name| name.to_string_lossy().starts_with("a15-1")),
        "{left:?}"
    );
    assert_eq!(
        hosts.remove_session_files(&session.0).await,
        Vec::<String>::new()
    );
    assert!(!session_dir(&session.0).exists());
    hosts.close().await;
}

#[tokio::test]
async fn output_is_not_fetched_if_its_secret_is_no_longer_known() {
    let Some(rig) = Rig::start(1, "") else { return };
    let (hosts, session) = (rig.reached(), Session::new(&rig));
    let command = |capture| Command {
        shell: Some(ShellText::from("echo \"it is $TOKEN\"")),
        env: [(
            "TOKEN".to_owned(),
            Text::from("\u{27e6}secret:token\u{27e7}"),
        )]
        .into(),
        capture,
        ..Command::default()
    };
    let order = |capture| ActionRequest {
        kind: Kind::from(command(capture)),
        ..order("")
    };
    let knows = session.world(&rig, &hosts);
    knows.secrets.insert("token".into(), "s3cret".to_owned());
    let store = OutputStore::default();
    let sink = Sink::new(
        AttemptId(7),
        name(),
        store.clone(),
        Secrets::default(),
        None,
    );
    let never = StopSignal::never();
    let report = done(attempt(&knows, &order(CaptureMode::Nothing), &Sink::none(), &never).await);
    assert_eq!(report.details, ["it is ***"]);
    let forgot = session.world(&rig, &hosts);
    let report = done(reattach(&forgot, &order(CaptureMode::Nothing), &sink, &never).await);
    assert_eq!(
        (report.seen.as_str(), report.details.len()),
        ("exit code 0", 0)
    );
    let outcome = reattach(&forgot, &order(CaptureMode::Text), &sink, &never).await;
    assert!(
        matches!(&outcome, Outcome::Failed { why, .. } if why.contains("may contain a secret")),
        "{outcome:?}"
    );
    store.with_lines(|lines| assert!(lines.iter().all(|line| !line.text.contains("s3cret"))));
    hosts.close().await;
}

#[tokio::test]
async fn reattach_does_not_finish_an_interrupted_restart() {
    let Some(rig) = Rig::start(1, "") else { return };
    let (hosts, session, waiting) = (rig.reached(), Session::new(&rig), Waiting::new(&rig));
    let started = rig.dir.path().join("started");
    let argv = |line: &str| serde_json::json!(["sh", "-c", line]);
    let services = format!(
        "services:\n  web: {{ stop: {}, start: {}, status: [\"false\"] }}\n",
        argv(&waiting.line()),
        argv(&format!("touch {}", started.display()))
    );
    let inventory =
        load_inventory("west.yaml", (rig.inventory_yaml("") + &services).as_bytes()).unwrap();
    let mut world = session.world(&rig, &hosts);
    world.inventory = Arc::new(inventory);
    let restart = |attempt| ActionRequest {
        attempt: AttemptId(attempt),
        kind: Kind::from(Service::Restart(Text::from("web"))),
        ..order("")
    };
    let (first, none, never) = (restart(1), Sink::none(), StopSignal::never());
    tokio::select! {
        outcome = attempt(&world, &first, &none, &never) => panic!("{outcome:?}"),
        () = wait_until("it is being stopped", || waiting.runs() == 1) => {}
    }
    waiting.go();
    let outcome = reattach(&world, &first, &none, &never).await;
    let said = "stopped it, but the process that ran it had ended before this program started";
    assert!(
        matches!(&outcome, Outcome::Failed { why, .. } if why.starts_with(said)),
        "{outcome:?}"
    );
    assert!(!started.exists());
    // The second run does both.
    done(attempt(&world, &restart(2), &none, &never).await);
    assert!(started.exists());
    assert_eq!(waiting.runs(), 2);
    hosts.close().await;
}

#[tokio::test]
#[ignore = "long"]
async fn a_reboot_or_kill_leaves_a_program_in_doubt_with_a_reason() {
    let Some(rig) = Rig::start(1, "") else { return };
    let (hosts, session, waiting) = (rig.reached(), Session::new(&rig), Waiting::new(&rig));
    let a = hosts.get(&name()).unwrap();
    let never = StopSignal::never();
    let begun = |attempt: &str| shell(&waiting.line(), session.detached(attempt, false));
    let found = |attempt: &str| shell(&waiting.line(), session.detached(attempt, true));
    let why = |error: HostError| match error {
        HostError::ConnectionLost { why, .. } => why,
        other => panic!("{other:?}"),
    };
    let run = begun("a1");
    let (ran, ()) = tokio::join!(a.exec(&run, &DiscardOutput, &never), async {
        wait_until("it runs", || waiting.runs() == 1).await;
        // No other program starts while this one runs.
        let beside = a
            .exec(&begun("a2"), &DiscardOutput, &never)
            .await
            .unwrap_err();
        assert!(
            beside
                .to_string()
                .contains("a1-1 still runs there, as process"),
            "{beside}"
        );
        let left = hosts.remove_session_files(&session.0).await;
        assert!(
            left.len() == 1 && left[0].contains("a1-1 as process"),
            "{left:?}"
        );
        // Another boot id simulates a reboot.
        let run = session_dir(&session.0).join("a/a1-1");
        let other = fs::read_to_string(&run)
            .unwrap()
            .replacen(|char: char| char != ' ', "x", 8);
        fs::write(&run, other).unwrap();
    });
    assert!(why(ran.unwrap_err()).contains("the host was restarted while it ran"));
    assert!(
        why(a
            .exec(&found("a1"), &DiscardOutput, &never)
            .await
            .unwrap_err())
        .contains("the host was restarted")
    );
    signal(waiting.pid(), Signal::KILL);
    // The program and its keeper are killed.
    fs::remove_file(waiting.dir.join("runs")).unwrap();
    let run = begun("a3");
    let (ran, ()) = tokio::join!(a.exec(&run, &DiscardOutput, &never), async {
        wait_until("it runs", || waiting.runs() == 1).await;
        let keeper = parent_of(waiting.pid()).unwrap();
        [keeper, waiting.pid()]
            .into_iter()
            .for_each(|pid| signal(pid, Signal::KILL));
    });
    assert!(why(ran.unwrap_err()).contains("left no exit code"));
    hosts.close().await;
}

#[tokio::test]
async fn a_detached_program_behaves_like_any_other() {
    let Some(rig) = Rig::start(1, "") else { return };
    fs::write(
        rig.host("a").home.join(".bashrc"),
        "echo NOISE; echo NOISE >&2; printf '\\036out 5\\n'\n",
    )
    .unwrap();
    let (hosts, session) = (rig.reached(), Session::new(&rig));
    let a = hosts.get(&name()).unwrap();
    let never = StopSignal::never();
    a.identity().await.unwrap();
    // Input, variables and all bytes arrive unchanged.
    let mut run = shell(
        "cat; printf '%s' \"$SECRET\"; pwd; umask; exit 7",
        session.detached("a1", false),
    );
    run.env
        .insert("SECRET".to_owned(), "it's a\n\\0secret ".to_owned());
    (run.stdin, run.cwd) = (Some(b"in\0put\n\n".to_vec()), Some("/usr".to_owned()));
    let (taken, before) = (CollectedOutput::default(), rig.host("a").commands());
    let ran = a.exec(&run, &taken, &never).await.unwrap();
    assert_eq!(rig.host("a").commands() - before, 1);
    let umask = std::process::Command::new("sh")
        .args(["-c", "umask"])
        .output()
        .unwrap()
        .stdout;
    let expected = format!(
        "in\0put\n\nit's a\n\\0secret /usr\n{}",
        String::from_utf8(umask).unwrap()
    );
    assert_eq!(
        (ran.end, String::from_utf8(ran.stdout).unwrap()),
        (ProgramEnd::Exited(7), expected.clone())
    );
    assert_eq!(*taken.0.lock().unwrap(), expected);
    let files = fs::read_dir(session_dir(&session.0).join("a"))
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let secret = |path: &PathBuf| {
        !path.ends_with("a1-1.out")
            && fs::read(path)
                .unwrap()
                .windows(6)
                .any(|some| some == b"secret")
    };
    assert_eq!(files.filter(secret).count(), 0);
    // More output than the host keeps: the beginning is returned, and a message says that the rest is missing.
    let flood = shell(
        "head -c 9000000 /dev/zero && echo well >&2",
        session.detached("a2", false),
    );
    let ran = a.exec(&flood, &DiscardOutput, &never).await.unwrap();
    assert_eq!(
        (ran.end, ran.stdout_truncated, ran.stderr),
        (ProgramEnd::Exited(0), true, b"well\n".to_vec())
    );
    // A service that the program started is listed as a process.
    let marker = "86399.25";
    let left = shell(
        &format!("sleep {marker} & echo $!"),
        session.detached("a3", false),
    );
    let ran = a.exec(&left, &DiscardOutput, &never).await.unwrap();
    assert!(ran.output_left_open);
    let processes = a.processes().await.unwrap();
    let service: i32 = String::from_utf8(ran.stdout)
        .unwrap()
        .trim()
        .parse()
        .unwrap();
    signal(service, Signal::KILL);
    assert!(
        processes
            .iter()
            .any(|process| process.pid == service && process.args.contains(&marker.to_owned()))
    );
    hosts.close().await;
}

#[tokio::test]
async fn stopping_a_detached_program_ends_its_process_group() {
    let Some(rig) = Rig::start(1, "") else { return };
    let (hosts, session, waiting) = (rig.reached(), Session::new(&rig), Waiting::new(&rig));
    let a = hosts.get(&name()).unwrap();
    a.identity().await.unwrap();
    let (stopper, stop) = StopSignal::pair();
    let line = format!("({}) & wait", waiting.line());
    let run = shell(&line, session.detached("a1", false));
    let (ran, ()) = tokio::join!(a.exec(&run, &DiscardOutput, &stop), async {
        wait_until("it runs", || waiting.runs() == 1).await;
        stopper.stop();
    });
    assert_eq!(ran.unwrap().end, ProgramEnd::Stopped);
    let gone = |pid: i32| {
        fs::read_to_string(format!("/proc/{pid}/stat")).map_or(true, |stat| stat.contains(") Z "))
    };
    assert!(gone(waiting.pid()));
    hosts.close().await;
}

/// Some servers allow only one command per connection (`MaxSessions 1`).
#[tokio::test]
async fn checks_work_during_a_program_with_max_sessions_1() {
    let Some(rig) = Rig::start(1, "MaxSessions 1") else {
        return;
    };
    let (hosts, session, waiting) = (rig.reached(), Session::new(&rig), Waiting::new(&rig));
    let a = hosts.get(&name()).unwrap();
    a.identity().await.unwrap();
    let (stopper, stop) = StopSignal::pair();
    let run = shell(&waiting.line(), session.detached("a1", false));
    let (ran, ()) = tokio::join!(a.exec(&run, &DiscardOutput, &stop), async {
        wait_until("it runs", || waiting.runs() == 1).await;
        let looks = tokio::join!(
            a.free_bytes("/"),
            a.free_bytes("/"),
            a.free_bytes("/"),
            a.free_bytes("/")
        );
        assert!(
            looks.0.is_ok() && looks.1.is_ok() && looks.2.is_ok() && looks.3.is_ok(),
            "{looks:?}"
        );
        stopper.stop();
    });
    assert_eq!(ran.unwrap().end, ProgramEnd::Stopped);
    hosts.close().await;
    until("every connection is closed", || {
        rig.host("a").sessions().is_empty()
    });
}

/// Many inventories use `pgrep -f` and `pkill -f`, which must not find our scripts.
#[tokio::test]
async fn pgrep_does_not_find_the_shell_that_runs_it() {
    if !needs::programs(&["pgrep"]) {
        return;
    }
    let Some(rig) = Rig::start(1, "") else { return };
    let (hosts, session) = (rig.reached(), Session::new(&rig));
    let a = hosts.get(&name()).unwrap();
    let word = format!("org.example.{}.Main", session.0);
    for detached in [None, session.detached("a1", false)] {
        let mut run = Run::new(
            ["pgrep", "-l", "-f", &word].map(str::to_owned).to_vec(),
            A_WHILE,
        );
        run.detached = detached;
        let ran = a
            .exec(&run, &DiscardOutput, &StopSignal::never())
            .await
            .unwrap();
        assert_eq!(
            (ran.end, String::from_utf8(ran.stdout).unwrap()),
            (ProgramEnd::Exited(1), String::new())
        );
    }
    hosts.close().await;
}

/// Returns a host with separate directories for temporary files; `None` if that is not possible here.
async fn host_with_mounts(rig: &Rig, mounts: &str) -> Option<Arc<dyn Host>> {
    if !needs::mounts() {
        return None;
    }
    let wrap = format!(
        "#!/bin/sh\nexec unshare --mount sh -c '{mounts}; eval \"$SSH_ORIGINAL_COMMAND\"'\n"
    );
    rig.host("a").program("wrapped", &wrap);
    let a = rig.reached().get(&name()).unwrap();
    assert!(a.stat("/var/tmp/other").await.unwrap().is_some());
    Some(a)
}

#[tokio::test]
async fn a_program_avoids_a_directory_that_others_control() {
    let Some(rig) = Rig::start(1, "ForceCommand wrapped") else {
        return;
    };
    let (session, waiting) = (Session::new(&rig), Waiting::new(&rig));
    let other = rig.dir.path().join("other");
    let mount = format!("mount --bind {} /var/tmp", other.display());
    let place = other.join(user_dir().file_name().unwrap());
    fs::create_dir_all(&place).unwrap();
    fs::write(other.join("other"), "").unwrap();
    fs::set_permissions(&other, fs::Permissions::from_mode(0o1777)).unwrap();
    let Some(a) = host_with_mounts(&rig, &mount).await else {
        return;
    };
    let never = StopSignal::never();
    // The directory belongs to another user, or everybody can write to it.
    for (attempt, owner, mode) in [("a1", 65534, 0o700), ("a2", 0, 0o777)] {
        std::os::unix::fs::chown(&place, Some(owner), None).unwrap();
        fs::set_permissions(&place, fs::Permissions::from_mode(mode)).unwrap();
        let _ = fs::remove_file(waiting.dir.join("runs"));
        let _ = fs::remove_file(waiting.dir.join("go"));
        let run = shell(&waiting.line(), session.detached(attempt, false));
        {
            let begun = wait_until("it runs", || waiting.runs() == 1);
            tokio::select! { ran = a.exec(&run, &DiscardOutput, &never) => panic!("{ran:?}"), () = begun => {} }
        }
        // The program is found again, even if the usual directory can be used now.
        std::os::unix::fs::chown(&place, Some(0), None).unwrap();
        fs::set_permissions(&place, fs::Permissions::from_mode(0o700)).unwrap();
        waiting.go();
        let found = a
            .exec(
                &shell("", session.detached(attempt, true)),
                &DiscardOutput,
                &never,
            )
            .await
            .unwrap();
        assert_eq!(String::from_utf8(found.stdout).unwrap(), "one\ntwo\nthree");
        assert!(
            fs::read_dir(&place).unwrap().next().is_none(),
            "it was used"
        );
    }
}

#[tokio::test]
async fn the_last_session_removes_the_directory_of_the_user() {
    let Some(rig) = Rig::start(1, "ForceCommand wrapped") else {
        return;
    };
    let other = rig.dir.path().join("other");
    fs::create_dir(&other).unwrap();
    fs::write(other.join("other"), "").unwrap();
    let mount = format!("mount --bind {} /var/tmp", other.display());
    let Some(a) = host_with_mounts(&rig, &mount).await else {
        return;
    };
    let sessions =
        ["first", "second"].map(|name| Session(format!("{}-{name}", Session::new(&rig).0)));
    for session in &sessions {
        let run = shell("true", session.detached("a1", false));
        let ran = a.exec(&run, &DiscardOutput, &StopSignal::never()).await;
        assert_eq!(ran.unwrap().end, ProgramEnd::Exited(0));
    }
    let (hosts, place) = (rig.reached(), other.join(user_dir().file_name().unwrap()));
    hosts.get(&name()).unwrap().identity().await.unwrap();
    for session in &sessions {
        assert!(place.exists());
        assert_eq!(
            hosts.remove_session_files(&session.0).await,
            Vec::<String>::new()
        );
    }
    assert!(!place.exists());
    hosts.close().await;
}

#[tokio::test]
async fn a_program_starts_only_if_a_temporary_directory_has_space() {
    let Some(rig) = Rig::start(1, "ForceCommand wrapped") else {
        return;
    };
    let session = Session::new(&rig);
    let full = "mount -t tmpfs -o size=4k,nr_inodes=12 tmpfs DIR && head -c 9999 /dev/zero > DIR/other 2> /dev/null";
    let mark = Path::new("/dev/shm").join(&session.0);
    let run = |attempt| {
        shell(
            &format!("touch {}", mark.display()),
            session.detached(attempt, false),
        )
    };
    let one = format!(
        "{}; mount -t tmpfs tmpfs /tmp",
        full.replace("DIR", "/var/tmp")
    );
    let Some(a) = host_with_mounts(&rig, &one).await else {
        return;
    };
    assert_eq!(
        a.exec(&run("a1"), &DiscardOutput, &StopSignal::never())
            .await
            .unwrap()
            .end,
        ProgramEnd::Exited(0)
    );
    assert!(mark.exists());
    fs::remove_file(&mark).unwrap();
    let both = format!(
        "{}; {}",
        full.replace("DIR", "/var/tmp"),
        full.replace("DIR", "/tmp")
    );
    let a = host_with_mounts(&rig, &both).await.unwrap();
    let error = a
        .exec(&run("a2"), &DiscardOutput, &StopSignal::never())
        .await
        .unwrap_err();
    assert!(
        matches!(&error, HostError::Io { why, .. } if why.contains("No space left on device")),
        "{error:?}"
    );
    assert!(!mark.exists());
}

/// Starts a runbook that runs one command on the host. Returns the path of the answers file too.
fn walk(own: &program::Rig, inventory: &str, line: &str) -> (String, program::Running) {
    start_runbook(own, inventory, &RUNBOOK.replace("LINE", line))
}

pub fn start_runbook(
    own: &program::Rig,
    inventory: &str,
    runbook: &str,
) -> (String, program::Running) {
    let inventory = own.file("west.yaml", inventory);
    let runbook = own.file("small.yaml", runbook);
    let digest = own
        .run(&[
            "plan",
            &runbook,
            "--cluster",
            &inventory,
            "--digest",
            "--mode",
            "recovery",
        ])
        .expect(0)
        .out;
    let answers = format!(
        "format: 1\nrunbook: small\nmode: recovery\nplan: {}\nacknowledge: {{ all: true }}\nrun: {{ all: true }}\n",
        digest.trim()
    );
    let answers = own.file("answers.yaml", &answers);
    let running = own.start(&[
        "run",
        &runbook,
        "--cluster",
        &inventory,
        "--answers",
        &answers,
    ]);
    (answers, running)
}

#[test]
fn another_session_on_the_same_host_is_reported() {
    let Some(rig) = Rig::start(1, "") else { return };
    let waiting = Waiting::new(&rig);
    let (ada, ben) = (program::Rig::bare(), program::Rig::bare());
    let (_, first) = walk(&ada, &rig.inventory_yaml(""), &waiting.line());
    until("it runs", || waiting.runs() == 1);
    // The inventory of another cluster contains the same host.
    let other = rig.inventory_yaml("").replace("name: west", "name: east");
    let second = walk(&ben, &other, "true").1.wait(A_WHILE).expect(0);
    // Other tests may run at the same time.
    assert!(
        second
            .err
            .contains("SOMEONE ELSE may be working on a: session "),
        "{}",
        second.err
    );
    waiting.go();
    let first = first.wait(A_WHILE).expect(0);
    assert!(!first.err.contains(&ben.id()), "{}", first.err);
}

#[test]
fn unmark_removes_the_temporary_folder_of_a_session() {
    let Some(rig) = Rig::start(1, "") else { return };
    let (waiting, own) = (Waiting::new(&rig), program::Rig::bare());
    let inventory = format!(
        "{}    vars: {{ session_dir: {} }}\n",
        rig.inventory_yaml(""),
        own.path("").display()
    );
    let (_, walk) = walk(&own, &inventory, &waiting.line());
    until("it runs", || waiting.runs() == 1);
    walk.signal(Signal::KILL);
    walk.wait(A_WHILE);
    waiting.go();
    let id = own.id();
    until("it has ended", || {
        let mut files = std::fs::read_dir(session_dir(&id).join("a"))
            .unwrap()
            .flatten();
        files.any(|file| {
            std::fs::read_to_string(file.path())
                .unwrap()
                .contains("whole")
        })
    });
    let inventory = own.file("west.yaml", &inventory);
    own.run(&[
        "sessions",
        "--cluster",
        &inventory,
        "--unmark",
        &id,
        "--because",
        "given up",
    ])
    .expect(0);
    assert!(!session_dir(&id).exists());
}

#[test]
fn a_killed_session_reattaches_to_its_action_on_resume() {
    let Some(rig) = Rig::start(1, "") else { return };
    let waiting = Waiting::new(&rig);
    let own = program::Rig::bare();
    let (answers, walk) = walk(&own, &rig.inventory_yaml(""), &waiting.line());
    until("it runs", || waiting.runs() == 1);
    walk.signal(Signal::KILL);
    walk.wait(A_WHILE);
    let id = own.id();
    assert!(session_dir(&id).exists());
    let resumed = own.start(&["resume", &id, "--answers", &answers]);
    std::thread::sleep(Duration::from_millis(500));
    waiting.go();
    resumed.wait(A_WHILE).expect(0);
    assert_eq!(waiting.runs(), 1);
    assert!(
        !own.events()
            .iter()
            .any(|event| matches!(event, Event::AttemptDoubted { .. }))
    );
    assert!(!session_dir(&id).exists(), "the session is over");
}

/// The host hangs while its service is stopped, until the step has timed out, so the result is unknown. The stop is not
/// sent again. When the host answers, it reports that the service was stopped.
#[test]
#[ignore = "long"]
fn a_stop_on_a_host_that_hangs_is_in_doubt_and_not_sent_again() {
    let Some(rig) = Rig::start(1, "") else { return };
    let waiting = Waiting::new(&rig);
    let own = program::Rig::bare();
    let stop = serde_json::to_string(&waiting.line()).unwrap();
    let services = format!(
        "services:\n  web: {{ start: [\"true\"], stop: [sh, -c, {stop}], status: [\"true\"] }}\n"
    );
    let runbook = RUNBOOK
        .replace(
            "confirm: key",
            "confirm: key\n        idempotent: true\n        timeout: 4s",
        )
        .replace(
            "groups: { schedulers: {} }",
            "groups: { schedulers: {} }\n  services: [web]",
        )
        .replace(
            "command:\n              shell: |\n                LINE",
            "service: { stop: web }",
        );
    let (_, walk) = start_runbook(&own, &(rig.inventory_yaml("") + &services), &runbook);
    until("it is being stopped", || waiting.runs() == 1);
    rig.host("a").freeze();
    waiting.go();
    let settled = |event: &Event| matches!(event, Event::DoubtSettled { .. });
    let doubt = |event: &Event| {
        matches!(
            event,
            Event::AttemptFinished {
                outcome: Outcome::InDoubt { .. },
                ..
            }
        ) || settled(event)
    };
    until("it is in doubt", || own.events().iter().any(doubt));
    std::thread::sleep(Duration::from_secs(2));
    rig.host("a").thaw();
    let walked = walk.wait(A_WHILE);
    let events = own.events();
    assert!(!events.iter().any(settled), "{}", walked.tail());
    walked.expect(0);
    assert_eq!(waiting.runs(), 1);
}

const RUNBOOK: &str = r#"
format: 1
id: small
title: Small
summary: One step.
needs:
  groups: { schedulers: {} }
phases:
  - id: one
    title: One
    steps:
      - id: change
        title: Change
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: key
        undo: { none: "there is none" }
        do:
          - command:
              shell: |
                LINE
"#;
