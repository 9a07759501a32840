//! How long etcd is down for the restore of a large snapshot on three members, compared with the same work by hand.
//!
//! The members are those of the practice cluster, each behind its own ssh server. By hand means: stop, copy, rename, restore and
//! start, each on all hosts at once. The outage lasts while no member answers a read that needs the quorum.
//! Aim: at most 1.2 times that outage. `FIRSTLIGHT_BENCH_MB` sets the size, and arguments name other builds to run, too.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpStream,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::atomic::{AtomicBool, Ordering},
    time::{Duration, Instant},
};

use crate::{etcd::write_snapshot, pty::Result, rig::Rig};

const RUNS: usize = 4;
const MEMBERS: [(&str, &str); 3] = [("m1", "a"), ("m2", "b"), ("m3", "c")];
const ANSWERS: &str = "{ format: 1, runbook: etcd-restore, mode: recovery, plan: practice, acknowledge: { all: true }, \
    run: { all: true }, tick: { all: true }, inputs: { course: restore, source: large.db }, \
    type: { stop: stop practice-etcd, start: start practice-etcd } }";
/// Its arguments are the configuration of ssh, and the directory of the cluster.
const BY_HAND: &str = r#"
on() { ssh -F "$0" -oControlMaster=auto -oControlPersist=20 -S "$0.%n" "$@"; }
each() { "$1" m1 a & one=$!; "$1" m2 b & two=$!; "$1" m3 c && wait $one && wait $two || exit 1; }
stop() { on "$2" "$root/member stop $1"; }
copy() { on c "cat $root/m3/snapshots/large.db" | on "$2" "cat >$root/$1/copy.db"; }
restore() {
  on "$2" "cd $root/$1 && . ./settings && mv data data.aside-by-hand && ETCDCTL_API=3 \$(command -v etcdutl || echo etcdctl) \
    snapshot restore copy.db --data-dir data --name $1 --initial-advertise-peer-urls \$PEER --initial-cluster \$ALL 2>/dev/null >&2"
}
start() { on "$2" "$root/member start $1"; }
root=$1
for work in stop copy restore start; do each $work; done"#;

struct Cluster {
    rig: Rig,
    dir: PathBuf,
    /// The client addresses.
    clients: Vec<String>,
}

pub fn run(other_builds: &[String]) -> Result<()> {
    let megabytes = std::env::var("FIRSTLIGHT_BENCH_MB").map_or(Ok(500), |text| text.parse())?;
    let cluster = Cluster::with_snapshot(megabytes)?;
    let builds: Vec<_> = [crate::binary()]
        .into_iter()
        .chain(other_builds.iter().map(String::as_str))
        .collect();
    let (mut theirs, mut ours) = (Vec::new(), Vec::new());
    for run in 1..=RUNS {
        let (by_hand, _) = cluster.measure(cluster.by_hand())?;
        println!("run {run}: by hand, down for {by_hand:.1} s");
        theirs.push(by_hand);
        for build in &builds {
            let (outage, session) = cluster.measure(cluster.session(build))?;
            println!("run {run}: {build}, down for {outage:.1} s in a session of {session:.1} s");
            if *build == crate::binary() {
                ours.push(outage);
            }
        }
    }
    // In some runs of either, a stopping leader waits seven seconds for a successor.
    let shortest = |seconds: &[f64]| seconds.iter().copied().fold(f64::INFINITY, f64::min);
    let least = shortest(&ours) / shortest(&theirs);
    let ratio = median(ours) / median(theirs);
    println!(
        "median of {RUNS}: {ratio:.2} times the outage by hand; shortest runs: {least:.2} times (aim at most 1.2)"
    );
    Ok(())
}

fn median(mut seconds: Vec<f64>) -> f64 {
    seconds.sort_by(f64::total_cmp);
    seconds.iter().skip(RUNS / 2 - 1).take(2).sum::<f64>() / 2.0
}

impl Cluster {
    /// The members have the data of the snapshot.
    fn with_snapshot(megabytes: usize) -> Result<Self> {
        let rig = Rig::start(3, "").ok_or("there is no sshd")?;
        let dir = rig.dir.path().join("cluster");
        let mut cluster = Self {
            rig,
            dir,
            clients: Vec::new(),
        };
        let mut up = cluster.firstlight(crate::binary());
        up.args(["practice", "etcd", "--scenario", "healthy", "--dir"]);
        succeed(up.arg(&cluster.dir).arg("up"))?;
        let mut inventory = fs::read_to_string(cluster.dir.join("practice.yaml"))?;
        for (_, host) in MEMBERS {
            let reach = format!("reach: {{ ssh: {{ to: {host}, same_machine: true }} }}");
            inventory = inventory.replacen("reach: local", &reach, 1);
        }
        let clients = inventory
            .lines()
            .filter_map(|line| line.split_once("client: http://"));
        cluster.clients = clients.map(|(_, address)| address.to_owned()).collect();
        let ssh = format!("ssh: {{ config: {} }}\n", cluster.rig.config.display());
        fs::write(cluster.dir.join("over-ssh.yaml"), inventory + &ssh)?;
        fs::write(cluster.dir.join("answers.yaml"), ANSWERS)?;

        // 50,000 values of this size fill that many pages.
        write_snapshot(cluster.rig.dir.path(), megabytes * 18)?;
        let snapshot = cluster.dir.join("m3/snapshots/large.db");
        fs::remove_file(snapshot.with_file_name("nightly.db"))?;
        fs::rename(cluster.rig.dir.path().join("pods.db"), &snapshot)?;
        cluster.measure(cluster.by_hand())?;
        // This one has the members of the cluster.
        let mut save = Command::new("etcdctl");
        save.args([
            "--endpoints",
            cluster.clients.first().ok_or("there is no member")?,
        ]);
        succeed(save.args(["snapshot", "save"]).arg(&snapshot))?;
        println!(
            "the snapshot has {} MB",
            snapshot.metadata()?.len() / 1_000_000
        );
        Ok(cluster)
    }

    fn firstlight(&self, build: &str) -> Command {
        let mut command = Command::new(build);
        command.env("XDG_STATE_HOME", self.rig.dir.path().join("state"));
        command
    }

    fn by_hand(&self) -> Command {
        let mut command = Command::new("sh");
        command
            .args(["-c", BY_HAND])
            .arg(&self.rig.config)
            .arg(&self.dir);
        command
    }

    fn session(&self, build: &str) -> Command {
        let mut command = self.firstlight(build);
        command.args(["run", "etcd-restore", "--cluster", "./over-ssh.yaml"]);
        command
            .args(["--answers", "answers.yaml"])
            .current_dir(&self.dir);
        command
    }

    fn serves(&self) -> bool {
        self.clients
            .iter()
            .any(|address| is_healthy(address) == Some(true))
    }

    /// Returns the seconds of the outage, and those of the command.
    fn measure(&self, mut command: Command) -> Result<(f64, f64)> {
        let (began, has_ended) = (Instant::now(), AtomicBool::new(false));
        let (ran, took, outage) = std::thread::scope(|scope| {
            let watch = scope.spawn(|| {
                let (mut last_served, mut longest) = (Instant::now(), Duration::ZERO);
                while last_served.elapsed() < Duration::from_mins(20) {
                    let is_last = has_ended.load(Ordering::Relaxed);
                    if self.serves() {
                        longest = longest.max(last_served.elapsed());
                        last_served = Instant::now();
                        if is_last {
                            break;
                        }
                    }
                    std::thread::sleep(Duration::from_millis(100));
                }
                longest
            });
            let ran = succeed(&mut command).map_err(|error| error.to_string());
            has_ended.store(true, Ordering::Relaxed);
            (ran, began.elapsed(), watch.join())
        });
        ran?;
        for (member, _) in MEMBERS {
            remove_old_data(&self.dir.join(member))?;
        }
        succeed(&mut Command::new("sync"))?;
        let outage = outage.map_err(|_| "the watch has failed")?;
        Ok((outage.as_secs_f64(), took.as_secs_f64()))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for (member, _) in MEMBERS {
            let _ = succeed(Command::new(self.dir.join("member")).args(["stop", member]));
        }
    }
}

/// etcd answers this with a read that needs the quorum.
fn is_healthy(address: &str) -> Option<bool> {
    let (mut stream, mut answer) = (TcpStream::connect(address).ok()?, String::new());
    stream
        .set_read_timeout(Some(Duration::from_millis(300)))
        .ok()?;
    stream.write_all(b"GET /health HTTP/1.0\r\n\r\n").ok()?;
    stream.read_to_string(&mut answer).ok()?;
    Some(answer.contains(r#""health":"true""#))
}

fn remove_old_data(member: &Path) -> Result<()> {
    for entry in fs::read_dir(member)? {
        let path = entry?.path();
        if path.is_dir() && path.to_string_lossy().contains("data.aside-") {
            fs::remove_dir_all(path)?;
        }
    }
    Ok(())
}

fn succeed(command: &mut Command) -> Result<()> {
    let ran = command.stdin(Stdio::null()).output()?;
    if ran.status.success() {
        return Ok(());
    }
    Err(format!("{}: {}", ran.status, String::from_utf8_lossy(&ran.stderr)).into())
}
