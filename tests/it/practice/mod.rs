//! The practice cluster as real processes: it starts, responds like the recordings of a real scheduler, survives a commit,
//! and leaves nothing behind.

pub mod drills;
mod odd_paths;
pub mod own_system;
pub mod recorded;
pub mod returning;
mod timers;
mod up;

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{Read as _, Write as _},
    net::TcpStream,
    path::PathBuf,
    time::{Duration, Instant},
};

use crate::e2e::rig::quiet_options;
use aurora::{
    tjson,
    value::{Seq, Struct, TType, ThriftMessage, Value},
};
use practice::{
    Cluster, ControlReply, ControlVerb, LOOPBACK, Options, PlannedScheduler, PracticeService,
    Scenario,
};
use testing::needs;

/// Long enough for a machine with one busy core.
const PATIENCE: Duration = Duration::from_mins(1);
/// Longer than the session timeout of the practice cluster's ZooKeeper.
const SESSION_ENDS: Duration = Duration::from_secs(24);
const BYPASS: &str = "Bypass-Leader-Redirect: true\r\n";

/// A cluster that is stopped when the test ends.
pub struct TestCluster {
    /// The running cluster.
    pub cluster: Cluster,
    _dir: tempfile::TempDir,
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        let _ = self.cluster.down();
    }
}

pub fn create(scenario: Scenario, schedulers: usize, zookeeper: bool) -> TestCluster {
    create_with(Options {
        scenario,
        schedulers,
        zookeeper,
        ..quiet_options()
    })
}

fn create_with(mut options: Options) -> TestCluster {
    let dir = tempfile::tempdir().unwrap();
    options.dir = Some(dir.path().join("cluster"));
    TestCluster {
        cluster: Cluster::create(&options).unwrap(),
        _dir: dir,
    }
}

pub fn up(scenario: Scenario, schedulers: usize, zookeeper: bool) -> TestCluster {
    let up = create(scenario, schedulers, zookeeper);
    up.cluster.start().unwrap();
    up
}

impl TestCluster {
    pub fn schedulers(&self) -> &[PlannedScheduler] {
        &self.cluster.plan().schedulers
    }

    /// Waits until `check` returns a value. On a timeout, prints the schedulers' logs and panics.
    pub fn wait<T>(&self, what: &str, mut check: impl FnMut() -> Option<T>) -> T {
        let until = Instant::now() + PATIENCE;
        loop {
            if let Some(found) = check() {
                return found;
            }
            if Instant::now() > until {
                for scheduler in self.schedulers() {
                    let log = self.cluster.layout().home(&scheduler.name).log_file();
                    let text = std::fs::read_to_string(log).unwrap_or_default();
                    let tail: Vec<&str> = text.lines().rev().take(30).collect();
                    eprintln!(
                        "--- {}\n{}",
                        scheduler.name,
                        tail.into_iter().rev().collect::<Vec<_>>().join("\n")
                    );
                }
                panic!("never: {what}");
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    pub fn leader(&self) -> PlannedScheduler {
        self.wait("one leader", || {
            let leads = |scheduler: &&PlannedScheduler| {
                status(&scheduler.http_address(), "/leaderhealth") == Some(200)
            };
            let leaders: Vec<_> = self.schedulers().iter().filter(leads).collect();
            let [one] = leaders.as_slice() else {
                return None;
            };
            Some((*one).clone())
        })
    }

    /// The ids of the running tasks, according to the master.
    pub fn running(&self) -> BTreeSet<String> {
        let (_, body) = get(&master_of(&self.cluster), "/state").unwrap();
        let state: serde_json::Value = serde_json::from_slice(&body).unwrap();
        let frameworks = state["frameworks"].as_array().unwrap();
        let tasks = frameworks
            .iter()
            .flat_map(|framework| framework["tasks"].as_array().unwrap());
        tasks
            .map(|task| task["id"].as_str().unwrap().to_owned())
            .collect()
    }

    pub fn set_flags(&self, scheduler: &PlannedScheduler, edits: &[(&str, &str)]) {
        let file = self.cluster.layout().home(&scheduler.name).flags_file();
        let mut text = std::fs::read_to_string(&file).unwrap();
        for (from, to) in edits {
            assert!(text.contains(from), "{from} in {text}");
            text = text.replace(from, to);
        }
        std::fs::write(&file, text).unwrap();
    }

    fn all(&self, verb: ControlVerb) {
        self.schedulers()
            .iter()
            .for_each(|scheduler| self.serve(scheduler, verb));
    }

    pub fn serve(&self, scheduler: &PlannedScheduler, verb: ControlVerb) {
        let reply = self
            .cluster
            .service(&scheduler.name, PracticeService::Scheduler, verb)
            .unwrap();
        assert_eq!(
            matches!(reply, ControlReply::Running { .. }),
            verb == ControlVerb::Start,
            "{reply:?}"
        );
    }

    /// Pairs of normal flags and their replacements, which make a leader wait without Mesos.
    fn flags_without_mesos(&self) -> [(String, String); 2] {
        let plan = self.cluster.plan();
        let master = match plan.zookeeper_port {
            Some(port) => format!("zk://{LOOPBACK}:{port}/mesos"),
            None => format!("{LOOPBACK}:{}", plan.master_port),
        };
        let extra = "EXTRA_SCHEDULER_ARGS=\"";
        [
            (
                format!("MESOS_MASTER=\"{master}\""),
                format!(
                    "MESOS_MASTER=\"zk://localhost:{}/mesos/master\"",
                    plan.dead_port
                ),
            ),
            (
                extra.to_owned(),
                format!("{extra}-max_registration_delay=360mins "),
            ),
        ]
    }

    pub fn isolate_from_mesos(&self) {
        let edits = self.flags_without_mesos();
        let edits = edits
            .each_ref()
            .map(|(with, without)| (with.as_str(), without.as_str()));
        self.schedulers()
            .iter()
            .for_each(|scheduler| self.set_flags(scheduler, &edits));
    }

    fn reconnect_to_mesos(&self) {
        let edits = self.flags_without_mesos();
        let edits = edits
            .each_ref()
            .map(|(with, without)| (without.as_str(), with.as_str()));
        self.schedulers()
            .iter()
            .for_each(|scheduler| self.set_flags(scheduler, &edits));
    }

    /// Returns a leader that waits for Mesos, and the tasks that are running according to its state.
    pub fn unregistered_leader(&self) -> (PlannedScheduler, BTreeSet<String>) {
        self.wait("an unregistered leader", || {
            let waits = |scheduler: &PlannedScheduler| {
                let at = scheduler.http_address();
                let state = vars(&at).get("scheduler_lifecycle_LEADER_AWAITING_REGISTRATION")
                    == Some(&1.into());
                state
                    .then(|| running_of(&at))
                    .flatten()
                    .map(|tasks| (scheduler.clone(), tasks))
            };
            self.schedulers().iter().find_map(waits)
        })
    }

    /// Stages the newest backup, and queries its tasks.
    pub fn stage(&self, leader: &PlannedScheduler) -> Struct {
        let backup = newest_backup(self);
        let name = backup.file_name().unwrap().to_str().unwrap();
        let to = self
            .cluster
            .layout()
            .home(&leader.name)
            .backup_dir()
            .join(name);
        if to != backup {
            std::fs::copy(&backup, to).unwrap();
        }
        let staged = call(
            &leader.http_address(),
            "stageRecovery",
            Struct::new().with(1, name),
        )
        .unwrap();
        assert_eq!(code_of(&staged), 1, "{staged:?}");
        call(
            &leader.http_address(),
            "queryRecovery",
            Struct::new().with(1, Struct::new()),
        )
        .unwrap()
    }

    pub fn commit(&self, leader: &PlannedScheduler) {
        assert_eq!(
            code_of(&call(&leader.http_address(), "commitRecovery", Struct::new()).unwrap()),
            1
        );
        // The old leader closes its port and stays; only its supervisor can end it.
        self.wait("a closed port", || {
            status(&leader.http_address(), "/health")
                .is_none()
                .then_some(())
        });
    }
}

fn master_of(cluster: &Cluster) -> String {
    format!(
        "{}:{}",
        cluster.plan().address(),
        cluster.plan().master_port
    )
}

type Page = (u16, Vec<u8>);

pub fn send(at: &str, bytes: &[u8]) -> Option<(u16, String, Vec<u8>)> {
    let mut stream = TcpStream::connect(at).ok()?;
    stream.set_read_timeout(Some(PATIENCE)).ok()?;
    stream.write_all(bytes).ok()?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).ok()?;
    let split = answer.windows(4).position(|window| window == b"\r\n\r\n")?;
    let head = String::from_utf8_lossy(&answer[..split]).into_owned();
    let code = head.split(' ').nth(1)?.parse().ok()?;
    Some((code, head, answer[split + 4..].to_vec()))
}

fn get(at: &str, path: &str) -> Option<Page> {
    let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    send(at, request.as_bytes()).map(|(code, _, body)| (code, body))
}

fn status(at: &str, path: &str) -> Option<u16> {
    get(at, path).map(|(code, _)| code)
}

pub fn vars(at: &str) -> BTreeMap<String, serde_json::Value> {
    get(at, "/vars.json")
        .and_then(|(_, body)| serde_json::from_slice(&body).ok())
        .unwrap_or_default()
}

fn call(at: &str, method: &str, args: Struct) -> Option<Struct> {
    let body = tjson::encode_message(&ThriftMessage::call(method, 0, args)).unwrap();
    let head = format!(
        "POST /api HTTP/1.1\r\nHost: x\r\nConnection: close\r\n{BYPASS}Content-Type: application/x-thrift\r\n\
         Content-Length: {}\r\n\r\n",
        body.len()
    );
    let (code, _, body) = send(at, &[head.as_bytes(), &body].concat())?;
    assert_eq!(code, 200);
    tjson::decode_message(&body)
        .ok()?
        .body
        .get_struct(0)
        .cloned()
}

fn code_of(response: &Struct) -> i32 {
    response.get(1).and_then(Value::as_i32).unwrap()
}

/// Ids of the tasks with these statuses that a result lists.
pub fn ids(response: &Struct, member: i16, statuses: &[i32]) -> BTreeSet<String> {
    let tasks = response
        .get_struct(3)
        .unwrap()
        .get_struct(member)
        .unwrap()
        .get(1)
        .unwrap()
        .as_items()
        .unwrap();
    let tasks = tasks.iter().filter_map(Value::as_struct);
    let wanted =
        tasks.filter(|task| statuses.contains(&task.get(2).and_then(Value::as_i32).unwrap()));
    wanted
        .map(|task| task.get_struct(1).unwrap().str(1).unwrap().to_owned())
        .collect()
}

fn string_set(items: &[&str]) -> Value {
    Value::Set(Seq {
        elem: TType::String,
        items: items.iter().map(|item| Value::from(*item)).collect(),
    })
}

fn running_of(at: &str) -> Option<BTreeSet<String>> {
    let response = call(at, "getTasksStatus", Struct::new().with(1, Struct::new()))?;
    (code_of(&response) == 1).then(|| ids(&response, 3, &[2]))
}

fn newest_backup(up: &TestCluster) -> PathBuf {
    let dir = up.cluster.layout().home("s1").backup_dir();
    let mut names: Vec<PathBuf> = std::fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    names.sort();
    names.pop().unwrap()
}

fn healthy(zookeeper: bool) {
    let up = up(Scenario::Healthy, 3, zookeeper);
    let leader = up.leader();
    assert_eq!(
        vars(&leader.http_address())["scheduler_lifecycle_ACTIVE"],
        1
    );
    assert_eq!(vars(&leader.http_address())["framework_registered"], 1);
    let running = up.running();
    assert!(running.len() >= 38, "{}", running.len());
    assert_eq!(running_of(&leader.http_address()), Some(running.clone()));
    for other in up
        .schedulers()
        .iter()
        .filter(|scheduler| **scheduler != leader)
    {
        assert_eq!(status(&other.http_address(), "/leaderhealth"), Some(503));
        assert_eq!(status(&other.http_address(), "/scheduler"), Some(307));
        assert_eq!(status(&other.http_address(), "/health"), Some(200));
    }
    // Both reconciliations find nothing to kill.
    up.wait("an implicit reconciliation", || {
        (vars(&leader.http_address())
            .get("reconciliation_implicit_runs")?
            .as_i64()?
            > 0)
        .then_some(())
    });
    assert_eq!(up.running(), running);
    up.cluster.down().unwrap();
    assert!(!up.cluster.status().supervised);
    up.cluster.down().unwrap();
}

#[test]
#[ignore = "long"]
fn a_healthy_cluster_elects_one_leader_without_zookeeper() {
    healthy(false);
}

#[test]
#[ignore = "long"]
fn a_healthy_cluster_elects_one_leader_with_zookeeper() {
    if needs::zookeeper() {
        healthy(true);
    }
}

/// If the master could not be found again, every scheduler would give up.
#[test]
#[ignore = "long"]
fn the_master_is_found_again_after_a_zookeeper_outage() {
    if !needs::zookeeper() {
        return;
    }
    let up = up(Scenario::Healthy, 1, true);
    let leader = up.leader();
    let processes = up.cluster.status().processes;
    let (_, pid) = processes
        .iter()
        .find(|(name, _)| name == "zookeeper")
        .unwrap();
    let pid = rustix::process::Pid::from_raw(*pid).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::STOP).unwrap();
    std::thread::sleep(SESSION_ENDS);
    rustix::process::kill_process(pid, rustix::process::Signal::CONT).unwrap();
    up.serve(&leader, ControlVerb::Stop);
    up.serve(&leader, ControlVerb::Start);
    assert_eq!(up.leader(), leader);
    up.wait("it registers", || {
        (vars(&leader.http_address())
            .get("framework_registered")?
            .as_i64()?
            == 1)
            .then_some(())
    });
}

/// The whole recovery by hand: prepared schedulers, a new log, a backup, and the consequences.
fn recovery(zookeeper: bool) {
    let up = up(Scenario::CorruptLog, 3, zookeeper);
    let running = up.running();
    up.all(ControlVerb::Stop);
    up.isolate_from_mesos();
    for scheduler in up.schedulers() {
        let home = up.cluster.layout().home(&scheduler.name);
        std::fs::remove_dir_all(home.log_dir()).unwrap();
        let init = |words: &str| {
            let run = std::process::Command::new(home.mesos_log())
                .arg("initialize")
                .arg(format!("--path={}", home.log_dir().display()))
                .output()
                .unwrap();
            assert!(
                String::from_utf8_lossy(&run.stderr).contains(words),
                "{run:?}"
            );
            run.status.success()
        };
        assert!(init(""));
        assert!(!init("The log is not empty"));
    }
    up.all(ControlVerb::Start);
    let (leader, _) = up.unregistered_leader();
    for scheduler in up.schedulers() {
        // The others may still be starting.
        assert_eq!(
            up.wait("its port", || status(
                &scheduler.http_address(),
                "/leaderhealth"
            )),
            502
        );
        assert_eq!(status(&scheduler.http_address(), "/scheduler"), Some(503));
    }
    let query = up.stage(&leader);
    let wanted = ids(&query, 9, &[2]);
    assert_eq!(
        wanted.difference(&running).count(),
        4,
        "ended since the backup"
    );
    let every: Vec<i32> = (0..20).collect();
    let (known, pending, assigned) = (
        ids(&query, 9, &every),
        ids(&query, 9, &[0]),
        ids(&query, 9, &[9]),
    );
    assert_eq!(
        (
            pending.len(),
            assigned.len(),
            ids(&query, 9, &[6]).len(),
            ids(&query, 9, &[17]).len()
        ),
        (1, 1, 1, 1)
    );
    // Aurora kills the tasks that the backup does not know. A task that is pending in the backup is launched again and
    // refused, so it ends too.
    let doomed: BTreeSet<String> = running
        .iter()
        .filter(|id| !known.contains(*id))
        .cloned()
        .chain(pending)
        .collect();
    assert_eq!(doomed.len(), 7);
    up.commit(&leader);
    let reply = up
        .cluster
        .service(
            &leader.name,
            PracticeService::Scheduler,
            ControlVerb::Status,
        )
        .unwrap();
    assert!(matches!(reply, ControlReply::Running { .. }), "{reply:?}");
    let next = up.wait("a leader with the backup's tasks", || {
        let others = up
            .schedulers()
            .iter()
            .filter(|scheduler| **scheduler != leader)
            .collect::<Vec<_>>();
        others
            .into_iter()
            .find(|other| running_of(&other.http_address()).as_ref() == Some(&wanted))
            .cloned()
    });
    let log = std::fs::read_to_string(up.cluster.layout().home(&next.name).log_file()).unwrap();
    assert!(log.contains("Applying snapshot taken on "), "{log}");
    assert_eq!(
        up.running(),
        running,
        "nothing is killed before registration"
    );
    up.all(ControlVerb::Stop);
    up.reconnect_to_mesos();
    up.all(ControlVerb::Start);
    let leader = up.leader();
    let kept: BTreeSet<String> = wanted
        .union(&assigned)
        .filter(|id| running.contains(*id))
        .cloned()
        .collect();
    up.wait("the sweep", || {
        let now = up.running();
        // The pending, draining and missing tasks are replaced, and the assigned task runs.
        let whole = now.len() == wanted.len() + 3
            && running_of(&leader.http_address()).as_ref() == Some(&now);
        (now.is_disjoint(&doomed) && whole).then_some(())
    });
    let log = std::fs::read_to_string(up.cluster.layout().home(&leader.name).log_file()).unwrap();
    for words in [
        "Automatically resuming update IJobUpdateKey{job=IJobKey{role=search, environment=prod, name=indexer}",
        "Illegal state transition attempted: DELETED -> RUNNING (not allowed)",
        "Illegal state transition attempted: LOST -> RUNNING (not allowed)",
    ] {
        assert!(log.contains(words), "{words}");
    }
    let hosts = Struct::new().with(1, string_set(&["agent-08"]));
    up.wait("the drained host", || {
        let response = call(
            &leader.http_address(),
            "maintenanceStatus",
            Struct::new().with(1, hosts.clone()),
        )?;
        let status = response
            .get_struct(3)?
            .get_struct(10)?
            .get(1)?
            .as_items()?
            .first()?
            .as_struct()?
            .get(2)?
            .as_i32()?;
        (status == 4).then_some(())
    });
    assert!(kept.is_subset(&up.running()), "what both knew runs on");
    let kills = std::fs::read_to_string(up.cluster.layout().master_kills()).unwrap();
    assert_eq!(kills.lines().count(), doomed.len(), "{kills}");
}

#[test]
#[ignore = "long"]
fn a_manual_recovery_works_without_zookeeper() {
    recovery(false);
}

#[test]
#[ignore = "long"]
fn a_manual_recovery_works_with_zookeeper() {
    if needs::zookeeper() {
        recovery(true);
    }
}

#[test]
fn down_stops_all_processes_after_the_supervisor_was_killed() {
    let up = up(Scenario::Healthy, 2, false);
    let before = up.cluster.status();
    let (_, supervisor) = before
        .processes
        .iter()
        .find(|(name, _)| name == "supervisor")
        .unwrap();
    let pid = rustix::process::Pid::from_raw(*supervisor).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::KILL).unwrap();
    up.cluster.down().unwrap();
    for (name, pid) in before.processes {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
        assert!(stat.is_empty() || stat.contains(") Z "), "{name}: {stat}");
    }
    up.cluster.start().unwrap();
    up.leader();
}

/// Only a leader that was never ACTIVE stays after its commit.
#[test]
fn an_active_leader_ends_after_its_commit_even_if_it_has_lost_the_master() {
    let up = up(Scenario::Healthy, 1, false);
    let leader = up.leader();
    let pid_of = |wanted: &str| {
        let mut processes = up.cluster.status().processes.into_iter();
        processes.find_map(|(name, pid)| (name == wanted).then_some(pid))
    };
    let before = pid_of(&leader.name).unwrap();
    let master = rustix::process::Pid::from_raw(pid_of("mesos-master").unwrap()).unwrap();
    rustix::process::kill_process(master, rustix::process::Signal::KILL).unwrap();
    up.wait("a lost connection", || {
        let vars = vars(&leader.http_address());
        (vars.get("framework_registered") == Some(&0.into())).then_some(())
    });
    up.stage(&leader);
    let committed = call(&leader.http_address(), "commitRecovery", Struct::new()).unwrap();
    assert_eq!(code_of(&committed), 1);
    up.wait("a new process", || {
        pid_of(&leader.name).filter(|pid| *pid != before)
    });
}

#[test]
fn a_framework_that_was_removed_never_registers() {
    let up = up(Scenario::Healthy, 1, false);
    let leader = up.leader();
    let master = &master_of(&up.cluster);
    let state: serde_json::Value =
        serde_json::from_slice(&get(master, "/state").unwrap().1).unwrap();
    let body = format!(
        "frameworkId={}",
        state["frameworks"][0]["id"].as_str().unwrap()
    );
    let head = format!(
        "POST /master/teardown HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    assert_eq!(
        send(master, format!("{head}{body}").as_bytes()).unwrap().0,
        200
    );
    let state: serde_json::Value =
        serde_json::from_slice(&get(master, "/state").unwrap().1).unwrap();
    assert_eq!(state["frameworks"].as_array().unwrap().len(), 0);
    assert_eq!(state["completed_frameworks"][0]["name"], "Aurora");
    up.wait("the loop", || {
        let log =
            std::fs::read_to_string(up.cluster.layout().home(&leader.name).log_file()).unwrap();
        let died = log
            .matches("Received error message: Framework has been removed")
            .count();
        (died > 1 && log.contains("Driver exited, terminating lifecycle.")).then_some(())
    });
}

#[test]
#[ignore = "long"]
fn invalid_flags_are_refused_and_outside_traffic_can_be_blocked() {
    let up = up(Scenario::Healthy, 1, false);
    let leader = up.leader();
    let outside = || TcpStream::connect((practice::OUTSIDE, leader.http_port)).is_ok();
    assert!(outside());
    up.cluster
        .service("s1", PracticeService::OutsideTraffic, ControlVerb::Stop)
        .unwrap();
    // Another cluster may have this port outside for a moment.
    up.wait("no traffic from outside", || (!outside()).then_some(()));
    assert_eq!(status(&leader.http_address(), "/health"), Some(200));
    up.cluster
        .service("s1", PracticeService::OutsideTraffic, ControlVerb::Start)
        .unwrap();
    up.wait("traffic from outside", || outside().then_some(()));
    up.all(ControlVerb::Stop);
    assert_eq!(status(&leader.http_address(), "/health"), None);
    up.set_flags(
        &leader,
        &[("ARGS=\"", "ARGS=\"-max_registration_delay=360min ")],
    );
    let _ = up
        .cluster
        .service("s1", PracticeService::Scheduler, ControlVerb::Start);
    up.wait("the parser's words", || {
        let log = std::fs::read_to_string(up.cluster.layout().home("s1").log_file()).unwrap();
        log.contains("couldn't convert \"360min\" to one of [ns, us, ms, secs, mins, hrs, days]")
            .then_some(())
    });
    assert_eq!(status(&leader.http_address(), "/health"), None);
}

#[test]
fn each_damaged_scenario_has_no_leader_and_logs_the_cause() {
    let table = [
        (Scenario::CorruptLog, "Could not start the writer"),
        (
            Scenario::LostQuorum,
            "Received a recover response from a replica in EMPTY status",
        ),
        (
            Scenario::Flapping,
            "Read back a framed log entry that failed its checksum",
        ),
        (
            Scenario::WipedLog,
            "Replicated log has not been initialized",
        ),
        (Scenario::StaleBackup, "Could not start the writer"),
    ];
    for (scenario, words) in table {
        let up = up(scenario, 3, false);
        up.wait(words, || {
            let logs = up.schedulers().iter().map(|scheduler| {
                std::fs::read_to_string(up.cluster.layout().home(&scheduler.name).log_file())
                    .unwrap()
            });
            logs.into_iter()
                .any(|log| log.contains(words))
                .then_some(())
        });
        for scheduler in up.schedulers() {
            assert_ne!(
                status(&scheduler.http_address(), "/leaderhealth"),
                Some(200),
                "{scenario:?}"
            );
        }
    }
}
