//! The outage of a recovery of Aurora, counted in plain restarts of schedulers that need 20 seconds to start.
//!
//! It lasts from the first closed port until a scheduler has registered. Aim: 3.5 restarts on the official route, and 1.3
//! on the direct one. Each host is behind its own ssh server, and the last start also shows how many processes the checks
//! start there; aim at most five a second. The arguments are pairs: another build, and its answers file for the scenario `wiped-log`.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpStream,
    os::unix::fs::PermissionsExt as _,
    process::{Child, Command, Stdio},
    thread::sleep,
    time::{Duration, Instant},
};

use crate::{pty::Result, rig::Rig};
use practice::{Cluster, ControlVerb, Options, PracticeService, Scenario};

const ANSWERS: &str = include_str!("../../assets/practice/wiped-log.answers.yaml");
const START_SECONDS: u32 = 20;
const WAIT_MAX: Duration = Duration::from_mins(5);

pub fn run(peers: &[String]) -> Result<()> {
    let mut builds = vec![(crate::binary(), ANSWERS.to_owned())];
    for pair in peers.chunks(2) {
        let [build, answers] = pair else {
            return Err("name each other build with its answers file".into());
        };
        builds.push((build, fs::read_to_string(answers)?));
    }
    for route in ["official", "direct"] {
        for (build, answers) in &builds {
            let rig = Rig::start(3, "").ok_or("there is no sshd")?;
            let dir = &rig.dir;
            let cluster = Cluster::create(&Options {
                dir: Some(dir.path().join("cluster")),
                scenario: Scenario::WipedLog,
                speed: 1.0,
                zookeeper: false,
                ..Options::new(crate::binary())
            })?;
            let answers = answers.replace("inputs:\n", &format!("inputs:\n  route: {route}\n"));
            fs::write(dir.path().join("answers.yaml"), answers)?;
            let mut inventory = fs::read_to_string(cluster.inventory_path())?;
            for host in ["a", "b", "c"] {
                let reach = format!("reach: {{ ssh: {{ to: {host}, same_machine: true }} }}");
                inventory = inventory.replacen("reach: local", &reach, 1);
            }
            let ssh = format!("ssh: {{ config: {} }}\n", rig.config.display());
            fs::write(cluster.inventory_path(), inventory + &ssh)?;
            let mut command = Command::new(build);
            command.args([
                "run",
                "aurora-restore-from-backup",
                "--answers",
                "answers.yaml",
                "--cluster",
            ]);
            command.arg(cluster.inventory_path()).current_dir(dir);
            command
                .env("XDG_STATE_HOME", dir.path())
                .stdout(Stdio::null());
            let figures = measure(&cluster, &mut command);
            cluster.down()?;
            let (outage, restart) = figures?;
            println!(
                "{route} route, {build}: {:.2} restarts (down for {:.1} s; a restart takes {:.1} s); \
                 {:.1} processes a second on each host during a start",
                outage.seconds / restart.seconds,
                outage.seconds,
                restart.seconds,
                (outage.processes - restart.processes) / 3.0
            );
        }
    }
    Ok(())
}

struct Downtime {
    seconds: f64,
    /// New processes and threads on this machine in each second of the last start.
    processes: f64,
}

/// Returns the outage, and a plain restart after it.
fn measure(cluster: &Cluster, command: &mut Command) -> Result<(Downtime, Downtime)> {
    slow_down(cluster)?;
    cluster.start()?;
    wait_until(|| metrics(cluster).all(|vars| vars.is_some()))?;
    let mut session = command.spawn()?;
    let outage = outage_of(cluster, &mut session);
    // It would go on to wait for the reconciliation.
    session.kill()?;
    session.wait()?;
    let outage = outage?;

    let began = Instant::now();
    for verb in [ControlVerb::Stop, ControlVerb::Start] {
        for scheduler in &cluster.plan().schedulers {
            cluster.service(&scheduler.name, PracticeService::Scheduler, verb)?;
        }
    }
    Ok((outage, downtime(began, || has_registered(cluster))?))
}

fn outage_of(cluster: &Cluster, session: &mut Child) -> Result<Downtime> {
    let mut has_ended = || !matches!(session.try_wait(), Ok(None));
    wait_until(|| has_ended() || metrics(cluster).any(|vars| vars.is_none()))?;
    let outage = downtime(Instant::now(), || has_ended() || has_registered(cluster))?;
    if has_ended() {
        return Err("the recovery did not succeed".into());
    }
    Ok(outage)
}

fn downtime(began: Instant, mut is_over: impl FnMut() -> bool) -> Result<Downtime> {
    let mut counts = Vec::new();
    wait_until(|| {
        counts.push((Instant::now(), fs::read_to_string("/proc/stat")));
        is_over()
    })?;
    let end = Instant::now();
    let count_before = |seconds| {
        let (_, stat) = counts
            .iter()
            .find(|(at, _)| (end - *at).as_secs() < seconds)?;
        let mut lines = stat.as_ref().ok()?.lines();
        lines.find_map(|line| line.strip_prefix("processes ")?.parse::<f64>().ok())
    };
    let (early, late) = count_before(17)
        .zip(count_before(5))
        .ok_or("/proc/stat has no count")?;
    Ok(Downtime {
        seconds: (end - began).as_secs_f64(),
        processes: (late - early) / 12.0,
    })
}

/// As with Java, the command line shows the flags at once, and the log grows during the start.
fn slow_down(cluster: &Cluster) -> Result<()> {
    let (program, slow) = (crate::binary(), cluster.dir().join("slow-start"));
    let script = format!(
        "#!/bin/sh\ncase \"$*\" in *{}*) ;; *) for i in $(seq {START_SECONDS}); do echo \"loading $i\"; sleep 1; done ;; esac\n\
         exec {program} \"$@\"\n",
        text::CHECK_MARK
    );
    fs::write(&slow, script)?;
    fs::set_permissions(&slow, fs::Permissions::from_mode(0o755))?;
    for scheduler in &cluster.plan().schedulers {
        let home = cluster.layout().home(&scheduler.name);
        // By default, a leader that is up a moment before the others waits 15 seconds. Chance would then decide the ratio.
        let retry = "EXTRA_SCHEDULER_ARGS=\"-native_log_election_timeout=1secs ";
        let flags = fs::read_to_string(home.flags_file())?;
        fs::write(
            home.flags_file(),
            flags.replace("EXTRA_SCHEDULER_ARGS=\"", retry),
        )?;
        let launcher = home.launcher();
        let script = fs::read_to_string(&launcher)?;
        fs::write(launcher, script.replace(program, &slow.to_string_lossy()))?;
    }
    Ok(())
}

/// The `/vars` of each scheduler, or `None` if it does not answer.
fn metrics(cluster: &Cluster) -> impl Iterator<Item = Option<String>> {
    cluster.plan().schedulers.iter().map(|scheduler| {
        let mut stream = TcpStream::connect(scheduler.http_address()).ok()?;
        stream.set_read_timeout(Some(Duration::from_secs(5))).ok()?;
        stream
            .write_all(b"GET /vars HTTP/1.1\r\nHost: bench\r\nConnection: close\r\n\r\n")
            .ok()?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).ok()?;
        Some(answer)
    })
}

fn has_registered(cluster: &Cluster) -> bool {
    (metrics(cluster).flatten()).any(|vars| vars.contains("framework_registered 1"))
}

fn wait_until(mut is_true: impl FnMut() -> bool) -> Result<()> {
    let began = Instant::now();
    while !is_true() {
        if began.elapsed() > WAIT_MAX {
            return Err("the cluster has not changed in time".into());
        }
        sleep(Duration::from_millis(100));
    }
    Ok(())
}
