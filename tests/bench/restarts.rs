//! The outage of a recovery of Aurora, counted in plain restarts of schedulers that need 20 seconds to start.
//!
//! It lasts from the first closed port until a scheduler has registered. Aim: 3.5 restarts on the official route, and 1.3
//! on the direct one. The arguments are pairs: another build, and its answers file for the scenario `wiped-log`.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpStream,
    os::unix::fs::PermissionsExt as _,
    process::{Child, Command, Stdio},
    thread::sleep,
    time::{Duration, Instant},
};

use crate::pty::Result;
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
            let dir = tempfile::tempdir()?;
            let cluster = Cluster::create(&Options {
                dir: Some(dir.path().join("cluster")),
                scenario: Scenario::WipedLog,
                speed: 1.0,
                zookeeper: false,
                ..Options::new(crate::binary())
            })?;
            let answers = answers.replace("inputs:\n", &format!("inputs:\n  route: {route}\n"));
            fs::write(dir.path().join("answers.yaml"), answers)?;
            let mut command = Command::new(build);
            command.args([
                "run",
                "aurora-restore-from-backup",
                "--answers",
                "answers.yaml",
                "--cluster",
            ]);
            command.arg(cluster.inventory_path()).current_dir(&dir);
            command
                .env("XDG_STATE_HOME", dir.path())
                .stdout(Stdio::null());
            let figures = measure(&cluster, &mut command);
            cluster.down()?;
            let (outage, restart) = figures?;
            println!(
                "{route} route, {build}: {:.2} restarts (down for {outage:.1} s; a restart takes {restart:.1} s)",
                outage / restart
            );
        }
    }
    Ok(())
}

/// Returns the seconds of the outage, and those of a plain restart after it.
fn measure(cluster: &Cluster, command: &mut Command) -> Result<(f64, f64)> {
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
    wait_until(|| has_registered(cluster))?;
    Ok((outage, began.elapsed().as_secs_f64()))
}

fn outage_of(cluster: &Cluster, session: &mut Child) -> Result<f64> {
    let mut has_ended = || !matches!(session.try_wait(), Ok(None));
    wait_until(|| has_ended() || metrics(cluster).any(|vars| vars.is_none()))?;
    let began = Instant::now();
    wait_until(|| has_ended() || has_registered(cluster))?;
    if has_ended() {
        return Err("the recovery did not succeed".into());
    }
    Ok(began.elapsed().as_secs_f64())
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
        let launcher = cluster.layout().home(&scheduler.name).launcher();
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
