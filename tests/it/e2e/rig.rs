//! The fixture of every end-to-end test: a temporary directory, the program with a time limit, and
//! a practice cluster that stops with the test.

use std::{
    fs::File,
    io::{Read as _, Write as _},
    net::TcpStream,
    os::unix::process::ExitStatusExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use engine::journal::JournalError;
use practice::{Cluster, Options, Scenario};
use session::Event;
use testing::needs;

/// The runbook under test.
pub const RUNBOOK: &str = "aurora-restore-from-backup";
/// Time limit for one recovery on a loaded machine. An idle machine takes half a minute.
pub const RECOVERY_TIMEOUT: Duration = Duration::from_mins(4);
/// Time limit for read-only commands.
pub const SHORT: Duration = Duration::from_mins(1);
/// The cluster's waits are shorter by this factor: a reconciliation after 31 minutes comes after
/// six seconds.
const SPEED: f64 = 300.0;
/// How many lines of each log a failed test prints.
const TAIL_LINES: usize = 30;
/// The maximum number of characters in each of those lines.
const TAIL_WIDTH: usize = 300;
/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The result of a run of the program.
#[derive(Debug)]
pub struct Ran {
    /// Its exit code; none if a signal ended it.
    pub code: Option<i32>,
    /// The signal that ended it.
    pub signal: Option<i32>,
    /// Standard output.
    pub out: String,
    /// Standard error.
    pub err: String,
}

impl Ran {
    /// Asserts the exit code.
    #[track_caller]
    pub fn expect(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "{}", self.tail());
        self
    }

    /// The exit status and the end of the output, for failure messages.
    pub fn tail(&self) -> String {
        let out: Vec<&str> = self.out.lines().rev().take(25).collect();
        let out = out.into_iter().rev().collect::<Vec<_>>().join("\n");
        format!(
            "code {:?}, signal {:?}\n--- out\n{out}\n--- err\n{}",
            self.code, self.signal, self.err
        )
    }
}

/// A running program. It is killed at the end of the test.
pub struct Running {
    child: Child,
    out: PathBuf,
    err: PathBuf,
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Running {
    /// True once it has ended.
    pub fn ended(&mut self) -> bool {
        self.child.try_wait().unwrap().is_some()
    }

    /// Sends it a signal.
    pub fn signal(&self, signal: rustix::process::Signal) {
        let pid = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(pid, signal).unwrap();
    }

    /// Waits for its end, within a limit.
    #[track_caller]
    pub fn wait(mut self, limit: Duration) -> Ran {
        let until = Instant::now() + limit;
        let status = loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                break status;
            }
            assert!(
                Instant::now() < until,
                "not over after {limit:?}:\n{}",
                self.read().tail()
            );
            std::thread::sleep(POLL_INTERVAL);
        };
        Ran {
            code: status.code(),
            signal: status.signal(),
            ..self.read()
        }
    }

    /// What it has printed so far.
    pub fn read(&self) -> Ran {
        let text =
            |path| String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into_owned();
        Ran {
            code: None,
            signal: None,
            out: text(&self.out),
            err: text(&self.err),
        }
    }
}

/// A directory with the program's state, and perhaps a cluster.
pub struct Rig {
    dir: tempfile::TempDir,
    cluster: Option<Cluster>,
    state: PathBuf,
}

impl Drop for Rig {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.print_log_tails();
            self.dir
                .disable_cleanup(std::env::var_os("FIRSTLIGHT_TEST_KEEP").is_some());
        }
        if let Some(cluster) = &self.cluster {
            let _ = cluster.down();
        }
    }
}

/// Prints the last lines of a log, to explain a failure.
pub fn print_end(file: &Path) {
    let text = String::from_utf8_lossy(&std::fs::read(file).unwrap_or_default()).into_owned();
    let lines: Vec<&str> = text.lines().collect();
    eprintln!("--- the end of {}", file.display());
    for line in &lines[lines.len().saturating_sub(TAIL_LINES)..] {
        eprintln!("{}", line.chars().take(TAIL_WIDTH).collect::<String>());
    }
}

impl Rig {
    /// Without a cluster.
    pub fn bare() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let state = dir.path().join("state");
        Self {
            dir,
            cluster: None,
            state,
        }
    }

    /// Prints the end of the scheduler logs and journals. They explain a failure, and are deleted
    /// with the test.
    fn print_log_tails(&self) {
        let cluster = self.cluster.iter();
        let mut files: Vec<PathBuf> = cluster
            .flat_map(|cluster| {
                cluster
                    .plan()
                    .schedulers
                    .iter()
                    .map(|one| cluster.layout().home(&one.name).log_file())
            })
            .collect();
        files.extend(self.sessions().iter().map(|dir| dir.join("journal.jsonl")));
        files.iter().for_each(|file| print_end(file));
    }

    /// With a cluster that is created but not started.
    pub fn created(scenario: Scenario, schedulers: usize) -> Self {
        Self::create(scenario, schedulers, false)
    }

    /// With a ZooKeeper and a corrupt log. Each leader gives up after a second, and is restarted.
    pub fn crashing() -> Self {
        let rig = Self::create(Scenario::CorruptLog, 3, needs::zookeeper());
        add_flags(rig.cluster(), "-native_log_election_timeout=50ms");
        rig.started()
    }

    /// With a busy cluster that runs.
    pub fn busy(scenario: Scenario) -> Self {
        Self::create_from(
            Options {
                busy: true,
                ..quiet_options()
            },
            scenario,
            3,
            false,
        )
        .started()
    }

    /// With a running cluster whose supervisor cannot block a start.
    pub fn without_blocks(scenario: Scenario) -> Self {
        let options = Options {
            blocks_starts: false,
            ..quiet_options()
        };
        Self::create_from(options, scenario, 3, false).started()
    }

    /// With a running cluster of Aurora 0.8.
    pub fn old(scenario: Scenario, zookeeper: bool) -> Self {
        let options = Options {
            release: practice::Release::V0_8,
            ..quiet_options()
        };
        Self::create_from(options, scenario, 3, zookeeper && needs::zookeeper()).started()
    }

    fn create(scenario: Scenario, schedulers: usize, zookeeper: bool) -> Self {
        Self::create_from(quiet_options(), scenario, schedulers, zookeeper)
    }

    fn create_from(
        mut options: Options,
        scenario: Scenario,
        schedulers: usize,
        zookeeper: bool,
    ) -> Self {
        let mut rig = Self::bare();

        options.dir = Some(rig.path("cluster"));
        options.scenario = scenario;
        options.schedulers = schedulers;
        options.zookeeper = zookeeper;
        rig.cluster = Some(Cluster::create(&options).unwrap());
        rig
    }

    /// With a cluster that runs. Its schedulers elect their leader with a lock file.
    pub fn up(scenario: Scenario, schedulers: usize) -> Self {
        Self::create(scenario, schedulers, false).started()
    }

    /// With a cluster that runs, and a real ZooKeeper. Without one, the test still runs, but counts as skipped.
    pub fn with_zookeeper(scenario: Scenario, schedulers: usize) -> Self {
        Self::create(scenario, schedulers, needs::zookeeper()).started()
    }

    pub fn started(self) -> Self {
        self.cluster().start().unwrap();
        self
    }

    /// Waits until a check of the newest session does not pass and says `words`, and then stops the program. Returns
    /// its result, also if it ends by itself.
    pub fn stop_at_check(&self, mut running: Running, words: &str) -> Ran {
        wait_for(words, RECOVERY_TIMEOUT, || {
            if running.ended() {
                return Some(());
            }
            let journal =
                std::fs::read_to_string(self.sessions().pop()?.join("journal.jsonl")).ok()?;
            let mut observed = journal
                .lines()
                .filter(|line| line.contains(r#"{"observed":"#));
            observed
                .any(|line| line.contains(words) && !line.contains(r#""finding":"holds""#))
                .then(|| running.signal(rustix::process::Signal::TERM))
        });
        running.wait(SHORT)
    }

    /// Stops the program once the only session has done this step. Fails if it ends before.
    #[track_caller]
    pub fn stop_after(&self, mut running: Running, step: &str) {
        let is_done = || {
            let done = |event: &Event| matches!(event, Event::StepDone { step: done } if done.as_str() == step);
            !self.sessions().is_empty() && self.events().iter().any(done)
        };
        wait_for(step, RECOVERY_TIMEOUT, || {
            if running.ended() {
                return Some(());
            }
            is_done().then(|| running.signal(rustix::process::Signal::TERM))
        });
        let ran = running.wait(SHORT);
        assert!(is_done(), "{}", ran.tail());
    }

    /// Runs something while the backups of `s1` cannot be listed. A session stops there, before any change.
    pub fn without_backups<T>(&self, run: impl FnOnce() -> T) -> T {
        let dir = self.cluster().layout().home("s1").backup_dir();
        let away = self.path("backups-away");
        std::fs::rename(&dir, &away).unwrap();
        std::fs::write(&dir, "").unwrap();
        let result = run();
        std::fs::remove_file(&dir).unwrap();
        std::fs::rename(&away, &dir).unwrap();
        result
    }

    /// Takes ownership of a cluster, and stops it on drop.
    pub fn adopt(&mut self, cluster: Cluster) {
        self.cluster = Some(cluster);
    }

    /// The cluster.
    pub fn cluster(&self) -> &Cluster {
        self.cluster.as_ref().unwrap()
    }

    /// A path in the rig's directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Where the program keeps its state.
    pub fn state(&self) -> &Path {
        &self.state
    }

    /// Keeps the program's state elsewhere from here on.
    pub fn state_at(&mut self, state: &Path) {
        state.clone_into(&mut self.state);
    }

    /// Writes a file in the rig's directory, and returns its path.
    pub fn file(&self, name: &str, text: &str) -> String {
        let path = self.path(name);
        std::fs::write(&path, text).unwrap();
        path.display().to_string()
    }

    /// Starts the program.
    pub fn start(&self, args: &[&str]) -> Running {
        // Under `nohup`, the program would inherit an ignored SIGHUP.
        let mut command = Command::new("env");
        command.args(["--default-signal=HUP", crate::binary()]);
        self.start_with(command, args)
    }

    /// Starts a command that runs the program.
    pub fn start_with(&self, mut command: Command, args: &[&str]) -> Running {
        let n = fastrand::u64(..);
        let (out, err) = (
            self.path(&format!("{n:016x}.out")),
            self.path(&format!("{n:016x}.err")),
        );
        let child = command
            .args(args)
            .env("XDG_STATE_HOME", &self.state)
            .env("XDG_CONFIG_HOME", self.path("config"))
            .env("AURORA_CONFIG_ROOT", self.path("cluster"))
            .env("USER", "tester")
            .env("FIRSTLIGHT_LOG", "1")
            .stdin(Stdio::null())
            .stdout(File::create(&out).unwrap())
            .stderr(File::create(&err).unwrap())
            .spawn()
            .unwrap();
        Running { child, out, err }
    }

    /// Runs the program to its end.
    #[track_caller]
    pub fn run(&self, args: &[&str]) -> Ran {
        self.start(args).wait(RECOVERY_TIMEOUT)
    }

    /// Runs a script in its directory, with the program on the `PATH`. All that it prints is in `out`.
    #[track_caller]
    pub fn shell(&self, script: &str) -> Ran {
        let programs = Path::new(crate::binary()).parent().unwrap().display();
        let mut shell = Command::new("sh");
        shell.current_dir(self.path("")).env(
            "PATH",
            format!("{programs}:{}", std::env::var("PATH").unwrap()),
        );
        self.start_with(shell, &["-e", "-c", &format!("exec 2>&1\n{script}")])
            .wait(RECOVERY_TIMEOUT)
    }

    /// The cluster's inventory.
    pub fn inventory(&self) -> String {
        self.cluster().inventory_path().display().to_string()
    }

    /// Starts the recovery with these answers.
    pub fn start_recovery(&self, answers: &str) -> Running {
        self.start(&[
            "run",
            RUNBOOK,
            "--cluster",
            &self.inventory(),
            "--answers",
            answers,
            "--verbose",
        ])
    }

    /// Directories of sessions, oldest first.
    pub fn sessions(&self) -> Vec<PathBuf> {
        let Ok(entries) = std::fs::read_dir(self.state.join("firstlight/sessions")) else {
            return Vec::new();
        };
        let mut dirs: Vec<_> = entries
            .map(|entry| entry.unwrap().path())
            .filter(|dir| !hidden(dir))
            .collect();
        dirs.sort();
        // Names do not show the order of two sessions that start within the same second.
        dirs.sort_by_key(|dir| {
            std::fs::metadata(dir)
                .and_then(|found| found.created())
                .ok()
        });
        dirs
    }

    /// The only session's directory.
    #[track_caller]
    pub fn session(&self) -> PathBuf {
        let mut dirs = self.sessions();
        assert_eq!(dirs.len(), 1, "{dirs:?}");
        dirs.pop().unwrap()
    }

    /// The only session's id.
    pub fn id(&self) -> String {
        self.session()
            .file_name()
            .unwrap()
            .to_str()
            .unwrap()
            .to_owned()
    }

    /// How many records its journal has at this moment.
    pub fn seq(&self) -> usize {
        let Some(dir) = self.sessions().pop() else {
            return 0;
        };
        std::fs::read(dir.join("journal.jsonl")).map_or(0, |bytes| {
            bytes
                .split_inclusive(|byte| *byte == b'\n')
                .filter(|line| line.ends_with(b"\n"))
                .count()
        })
    }

    /// The journal's events, as the library reads them.
    pub fn events(&self) -> Vec<Event> {
        let dir = self.session();
        let sessions = engine::journal::SessionStore::new(dir.parent().unwrap());
        // A new session has a directory before it has its first record.
        let records = match sessions.open_read_only(dir.file_name().unwrap().to_str().unwrap()) {
            Err(JournalError::Empty(_)) => Vec::new(),
            read => read.unwrap().0,
        };
        records.into_iter().map(|record| record.event).collect()
    }

    /// Asserts that `journal verify` succeeds.
    #[track_caller]
    pub fn verify(&self) {
        self.run(&["journal", "verify", &self.id()]).expect(0);
    }

    /// The report that is stored next to the journal.
    pub fn report(&self) -> String {
        std::fs::read_to_string(self.session().join("report.md")).unwrap()
    }
}

fn hidden(path: &Path) -> bool {
    path.file_name()
        .is_some_and(|name| name.to_string_lossy().starts_with('.'))
}

/// The path of a file with [`answers_text`].
pub fn answers(scenario: Scenario) -> String {
    let (dir, text) = (env!("CARGO_TARGET_TMPDIR"), answers_text(scenario));
    let path = format!("{dir}/{}.answers.yaml", scenario.name());
    // Other tests read it meanwhile.
    let new = format!("{path}.{:x}", fastrand::u64(..));
    std::fs::write(&new, text).unwrap();
    std::fs::rename(new, &path).unwrap();
    path
}

/// The answers shipped with a scenario, with more room for changes. Most tests want a restore that loses something, so they
/// name the backup alone.
pub fn answers_text(scenario: Scenario) -> String {
    let course = match scenario {
        Scenario::KilledJobs => "",
        Scenario::LostQuorum | Scenario::NewFramework | Scenario::BrokenSnapshot => {
            "  course: restore\n"
        }
        Scenario::Healthy => "  course: backup\n  keep_log: \"yes\"\n",
        _ => "  course: backup\n",
    };
    let lines = scenario.answers().1.lines();
    let kept = lines.filter(|line| {
        !["kills_at_most:", "course: restore", "old-backup:"]
            .iter()
            .any(|key| line.contains(key))
    });
    let text: String = kept.flat_map(|line| [line, "\n"]).collect();
    text.replace(
        "inputs:\n",
        &format!("inputs:\n  kills_at_most: 7\n  pause_updates: \"no\"\n{course}"),
    )
    .replace(
        "type:\n",
        "type:\n  old-backup: restore an old backup of practice\n",
    )
}

/// Polls until `check` returns a value.
#[track_caller]
pub fn wait_for<T>(what: &str, limit: Duration, mut check: impl FnMut() -> Option<T>) -> T {
    let until = Instant::now() + limit;
    loop {
        let began = Instant::now();
        if let Some(found) = check() {
            return found;
        }
        assert!(Instant::now() < until, "never: {what}");
        // A check that reads a whole journal must not take a core from the program.
        std::thread::sleep((began.elapsed() * 2).clamp(POLL_INTERVAL, POLL_INTERVAL * 10));
    }
}

/// Fetches a page from the server at `address:port`.
pub fn get(at: &str, path: &str) -> Option<(u16, Vec<u8>)> {
    let mut stream = TcpStream::connect(at).ok()?;
    stream.set_read_timeout(Some(SHORT)).ok()?;
    stream
        .write_all(
            format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").as_bytes(),
        )
        .ok()?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).ok()?;
    let split = answer.windows(4).position(|window| window == b"\r\n\r\n")?;
    let code = std::str::from_utf8(answer.get(9..12)?).ok()?.parse().ok()?;
    Some((code, answer.split_off(split + 4)))
}

/// The options of every test's cluster. It waits less, and writes a snapshot or a backup only on request.
pub fn quiet_options() -> Options {
    Options {
        speed: SPEED,
        slow_snapshots: true,
        ..Options::new(crate::binary())
    }
}

/// Gives all schedulers more flags, from their next start on.
pub fn add_flags(cluster: &Cluster, flags: &str) {
    let extra = "EXTRA_SCHEDULER_ARGS=\"";
    for scheduler in &cluster.plan().schedulers {
        let file = cluster.layout().home(&scheduler.name).flags_file();
        let text = std::fs::read_to_string(&file).unwrap();
        std::fs::write(file, text.replace(extra, &format!("{extra}{flags} "))).unwrap();
    }
}

/// Gives the file a limit that only the commit compares, so that a run with any kill ends there with the code 4.
pub fn without_commit(answers: &str) -> String {
    answers.replace("kills_at_most: 7", "kills_at_most: 0")
        + "skip: { within-limit: the test ends at the commit }\n"
}
