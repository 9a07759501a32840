//! Replays every recorded exchange with a real scheduler against a practice scheduler in the same situation.
//!
//! The tests compare the status, the headers that a client acts on, and the body. The body is compared completely if the
//! practice scheduler has the exact state of the recording, and otherwise by its code, texts and result fields.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use crate::practice::{TestCluster, create, send, up, vars};
use aurora::{
    tbinary, tjson,
    value::{Struct, ThriftMessage, Value},
};
use practice::{Cluster, ControlVerb, PlannedScheduler, Scenario};

/// How much of a response must match the recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Depth {
    /// Everything, in any order.
    Whole,
    /// The code, the texts, and which fields are present.
    Shape,
}

/// Headers that a client acts on.
const HEADERS: [&str; 7] = [
    "content-type",
    "location",
    "www-authenticate",
    "allow",
    "content-encoding",
    "vary",
    "set-cookie",
];
const BYPASS: &str = "Bypass-Leader-Redirect: true\r\n";
/// The backup of the exact state in which the reads were recorded.
const POPULATED: &str = "scheduler-backup-2026-11-22-16-04";
/// The leader's address in the recordings.
const RECORDED_LEADER: &str = "127.0.0.1:18081";

fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/aurora")
}

/// The sorted names of the recordings with this prefix. `.bin` comes before `.json`.
fn recordings_with_prefix(begin: &str) -> Vec<String> {
    let mut names: Vec<String> = std::fs::read_dir(data().join("http"))
        .unwrap()
        .filter_map(|entry| {
            entry
                .unwrap()
                .file_name()
                .to_str()?
                .strip_suffix(".request")
                .map(str::to_owned)
        })
        .filter(|name| name.starts_with(begin))
        .collect();
    names.sort();
    names
}

fn read(name: &str, what: &str) -> Vec<u8> {
    std::fs::read(data().join("http").join(format!("{name}.{what}"))).unwrap()
}

/// The head's status and headers.
fn head_of(head: &str) -> (u16, Vec<(String, String)>) {
    let mut lines = head.lines();
    let status = lines
        .next()
        .unwrap()
        .split(' ')
        .nth(1)
        .unwrap()
        .parse()
        .unwrap();
    let mut headers: Vec<(String, String)> = lines
        .filter_map(|line| line.split_once(": "))
        .map(|(name, value)| {
            (
                name.to_lowercase(),
                value.split("Expires").next().unwrap().trim().to_owned(),
            )
        })
        .filter(|(name, _)| HEADERS.contains(&name.as_str()))
        .collect();
    headers.sort();
    (status, headers)
}

fn message(body: &[u8]) -> Option<Struct> {
    let body = unpacked(body);
    let message: ThriftMessage = if body.first() == Some(&b'[') {
        tjson::decode_message(&body).ok()?
    } else {
        tbinary::decode_message(&body).ok()?
    };
    Some(message.body)
}

fn unpacked(body: &[u8]) -> Vec<u8> {
    use std::io::Read as _;
    let mut plain = Vec::new();
    match flate2::read::GzDecoder::new(body).read_to_end(&mut plain) {
        Ok(_) if body.starts_with(&[0x1f, 0x8b]) => plain,
        _ => body.to_vec(),
    }
}

/// Normalizes a value for comparison: ignores order, and the time of a cron job's next run.
fn normalize(value: &Value) -> Value {
    let struct_of = |of: &Struct| {
        let summary = matches!(
            of.fields.as_slice(),
            [
                (1, Value::Struct(_)),
                (2, Value::Struct(_)),
                (3, Value::I64(_))
            ]
        );
        let kept = of.fields.iter().filter(|(id, _)| !(summary && *id == 3));
        let mut fields: Vec<(i16, Value)> =
            kept.map(|(id, value)| (*id, normalize(value))).collect();
        fields.sort_by_key(|(id, _)| *id);
        Struct { fields }
    };
    match value {
        Value::Struct(of) => Value::Struct(struct_of(of)),
        Value::List(seq) | Value::Set(seq) => {
            let mut seq = seq.clone();
            seq.items = seq.items.iter().map(normalize).collect();
            seq.items.sort_by_key(|item| format!("{item:?}"));
            Value::List(seq)
        }
        other => other.clone(),
    }
}

fn comparable(body: &[u8], depth: Depth, dirs: &[String]) -> Option<String> {
    let body = message(body)?;
    let text = match depth {
        Depth::Whole => format!("{:?}", normalize(&Value::from(body))),
        Depth::Shape => {
            let response = body.get_struct(0).cloned().unwrap_or_default();
            let members = |of: Option<&Struct>| {
                of.map(|of| of.fields.iter().map(|(id, _)| *id).collect::<BTreeSet<_>>())
            };
            format!(
                "{:?} {:?} {:?}",
                response.get(1),
                response.get(6).map(normalize),
                members(response.get_struct(3))
            )
        }
    };
    let text = dirs
        .iter()
        .fold(text, |text, dir| text.replace(dir, "BACKUPS"));
    let text = text.replace("/var/lib/aurora/01/run/backups", "BACKUPS");
    Some(
        text.replace("\"oracle\"", "CLUSTER")
            .replace("\"practice\"", "CLUSTER"),
    )
}

/// Replays recordings against a cluster, and collects the responses that differ.
struct Replay<'a> {
    up: &'a TestCluster,
    leader: &'a str,
    mismatches: Vec<String>,
    matched: usize,
}

impl<'a> Replay<'a> {
    fn new(up: &'a TestCluster, leader: &'a str) -> Self {
        Self {
            up,
            leader,
            mismatches: Vec::new(),
            matched: 0,
        }
    }

    fn send(&mut self, to: &PlannedScheduler, name: &str, depth: Depth, extra: &str) {
        let request = read(name, "request");
        let split = request
            .windows(2)
            .position(|window| window == b"\r\n")
            .unwrap()
            + 2;
        let request = [&request[..split], extra.as_bytes(), &request[split..]].concat();
        let response = read(name, "response");
        let Some((_, head, body)) = send(&to.http_address(), &request) else {
            if !response.is_empty() {
                self.mismatches.push(format!("{name}: no answer"));
            }
            return;
        };
        let dirs = self.up.schedulers().iter();
        let dirs: Vec<String> = dirs
            .map(|one| {
                self.up
                    .cluster
                    .layout()
                    .home(&one.name)
                    .backup_dir()
                    .display()
                    .to_string()
            })
            .collect();
        let split = response
            .windows(4)
            .position(|window| window == b"\r\n\r\n")
            .unwrap();
        let recorded =
            String::from_utf8_lossy(&response[..split]).replace(RECORDED_LEADER, self.leader);
        let (wanted, got) = (head_of(&recorded), head_of(&head));
        let before = self.mismatches.len();
        if wanted != got {
            self.mismatches
                .push(format!("{name}: recorded {wanted:?}, got {got:?}"));
        }
        let recorded = &response[split + 4..];
        let (wanted, got) = (
            comparable(recorded, depth, &dirs),
            comparable(&body, depth, &dirs),
        );
        if wanted != got {
            self.mismatches.push(format!(
                "{name}:\n  recorded {wanted:?}\n  got      {got:?}"
            ));
        }
        let head_only = request.starts_with(b"HEAD");
        if wanted.is_none() && !head_only && body.is_empty() != recorded.is_empty() {
            self.mismatches.push(format!(
                "{name}: a body of {} bytes, recorded {}",
                body.len(),
                recorded.len()
            ));
        }
        self.matched += usize::from(self.mismatches.len() == before);
    }

    fn done(self, at_least: usize) {
        assert!(
            self.mismatches.is_empty(),
            "{} differ:\n{}",
            self.mismatches.len(),
            self.mismatches.join("\n")
        );
        assert!(self.matched >= at_least, "only {} were sent", self.matched);
    }
}

fn put_backups(cluster: &Cluster, name: &str) {
    for entry in std::fs::read_dir(data().join("backups"))
        .unwrap()
        .map(Result::unwrap)
    {
        std::fs::copy(
            entry.path(),
            cluster
                .layout()
                .home(name)
                .backup_dir()
                .join(entry.file_name()),
        )
        .unwrap();
    }
}

fn leader_and_standby(up: &TestCluster) -> (PlannedScheduler, PlannedScheduler) {
    let leader = up.leader();
    let standby = up
        .schedulers()
        .iter()
        .find(|scheduler| **scheduler != leader)
        .unwrap()
        .clone();
    (leader, standby)
}

#[test]
fn leader_and_standby_pages_match_the_recordings() {
    let up = up(Scenario::Healthy, 2, false);
    let (leader, standby) = leader_and_standby(&up);
    let at = leader.http_address();
    let mut replay = Replay::new(&up, &at);
    for name in recordings_with_prefix("2") {
        let to = if name.contains("-standby-") {
            &standby
        } else {
            &leader
        };
        if name.starts_with("200-leader-GET-mname_") {
            // The host and port in the response depend on the cluster.
            let (status, head, _) = send(
                &to.http_address(),
                b"GET /mname/search/prod/frontend/0 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n",
            )
            .unwrap();
            assert!(
                status == 307 && head.to_lowercase().contains("location: http://agent-"),
                "{head}"
            );
            continue;
        }
        replay.send(to, &name, Depth::Shape, "");
    }
    replay.send(
        &leader,
        "301-createJob-after-backup-then-lost.bin",
        Depth::Shape,
        "",
    );
    replay.done(80);
}

#[test]
fn admin_calls_match_the_recordings() {
    let up = up(Scenario::Healthy, 2, false);
    let (leader, standby) = leader_and_standby(&up);
    for scheduler in [&leader, &standby] {
        put_backups(&up.cluster, &scheduler.name);
        let dir = up.cluster.layout().home(&scheduler.name).backup_dir();
        // Create the target of the recorded path with `..`, and the files that were random in the recordings.
        let beside = dir.parent().unwrap().join("backups-first");
        std::fs::create_dir_all(&beside).unwrap();
        std::fs::copy(
            dir.join(POPULATED),
            beside.join("scheduler-backup-2026-11-22-15-33"),
        )
        .unwrap();
        let longest = [0x0b, 0, 1, 0x7f, 0xff, 0xff, 0xff, b'x'];
        std::fs::write(dir.join("scheduler-backup-2026-11-01-00-07"), longest).unwrap();
        for name in ["10", "12"] {
            std::fs::copy(
                dir.join(POPULATED),
                dir.join(format!("scheduler-backup-2026-11-01-00-{name}")),
            )
            .unwrap();
        }
    }
    let at = leader.http_address();
    let mut replay = Replay::new(&up, &at);
    for begin in ["040", "050", "06", "07", "08"] {
        for name in recordings_with_prefix(begin) {
            let depth = if begin == "040" {
                Depth::Shape
            } else {
                Depth::Whole
            };
            replay.send(&leader, &name, depth, "");
        }
    }
    for form in [".bin", ".json"] {
        for name in recordings_with_prefix("09")
            .into_iter()
            .filter(|name| name.ends_with(form))
        {
            replay.send(&leader, &name, Depth::Whole, "");
        }
    }
    for name in [
        "100-snapshot.bin",
        "100-snapshot.json",
        "302-stageRecovery.bin",
    ] {
        replay.send(&leader, name, Depth::Shape, "");
    }
    for begin in ["11", "50"] {
        for name in recordings_with_prefix(begin) {
            let depth = if name.starts_with("114") {
                Depth::Shape
            } else {
                Depth::Whole
            };
            replay.send(&standby, &name, depth, "");
        }
    }
    replay.done(90);
}

/// The schedulers cannot register with Mesos, and their log has the state of the recordings.
#[test]
fn an_unregistered_leader_matches_the_recordings() {
    let up = create(Scenario::WipedLog, 2, false);
    let plan = up.cluster.plan().clone();
    let master = format!("MESOS_MASTER=\"127.0.0.1:{}\"", plan.master_port);
    let prepared = format!(
        "MESOS_MASTER=\"zk://localhost:{}/mesos/master\"",
        plan.dead_port
    );
    for scheduler in up.schedulers() {
        let extra = (
            "EXTRA_SCHEDULER_ARGS=\"",
            "EXTRA_SCHEDULER_ARGS=\"-max_registration_delay=360mins ",
        );
        up.set_flags(scheduler, &[(&master, &prepared), extra]);
        let home = up.cluster.layout().home(&scheduler.name);
        let path = format!("--path={}", home.log_dir().display());
        let _ = std::fs::remove_dir_all(home.log_dir());
        assert!(
            std::process::Command::new(home.mesos_log())
                .args(["initialize", &path])
                .status()
                .unwrap()
                .success()
        );
        put_backups(&up.cluster, &scheduler.name);
    }
    up.cluster.start().unwrap();
    let waits = |not: Option<&str>| {
        up.wait("an unregistered leader", || {
            let ready = |one: &&PlannedScheduler| {
                let vars = vars(&one.http_address());
                let leads =
                    vars.get("scheduler_lifecycle_LEADER_AWAITING_REGISTRATION") == Some(&1.into());
                leads
                    && vars.contains_key("mem_storage_quota_size")
                    && not != Some(one.name.as_str())
            };
            up.schedulers().iter().find(ready).cloned()
        })
    };
    let first = waits(None);
    let mut replay = Replay::new(&up, "nobody");
    for name in ["530", "531", "532"]
        .iter()
        .flat_map(|begin| recordings_with_prefix(begin))
    {
        replay.send(&first, &name, Depth::Shape, "");
    }
    let body = tjson::encode_message(&ThriftMessage::call(
        "stageRecovery",
        0,
        Struct::new().with(1, POPULATED),
    ))
    .unwrap();
    let head = |body: &[u8]| {
        format!(
            "POST /api HTTP/1.1\r\nHost: x\r\nConnection: close\r\n{BYPASS}Content-Type: application/x-thrift\r\n\
             Content-Length: {}\r\n\r\n",
            body.len()
        )
    };
    send(
        &first.http_address(),
        &[head(&body).as_bytes(), &body].concat(),
    )
    .unwrap();
    let commit =
        tjson::encode_message(&ThriftMessage::call("commitRecovery", 0, Struct::new())).unwrap();
    send(
        &first.http_address(),
        &[head(&commit).as_bytes(), &commit].concat(),
    )
    .unwrap();
    up.cluster
        .service(
            &first.name,
            practice::PracticeService::Scheduler,
            ControlVerb::Stop,
        )
        .unwrap();
    let next = waits(Some(&first.name));
    for name in ["01", "02", "03"]
        .iter()
        .flat_map(|begin| recordings_with_prefix(begin))
    {
        // Tasks of the recorded cluster changed between the backup and these responses. Also, no defined order decides
        // which tasks are on a page.
        let moved = ["010", "011", "021", "022", "030"]
            .iter()
            .any(|begin| name.starts_with(begin));
        let depth = if moved { Depth::Shape } else { Depth::Whole };
        replay.send(&next, &name, depth, BYPASS);
    }
    for name in recordings_with_prefix("533") {
        replay.send(&next, &name, Depth::Shape, "");
    }
    replay.done(28);
}

#[test]
fn authentication_matches_the_recordings() {
    let up = create(Scenario::Healthy, 1, false);
    let only = up.schedulers()[0].clone();
    let ini = up.cluster.dir().join("shiro.ini");
    let users = "[users]\nroot = secret, admin\nwfarner = password, eng\nksweeney = 12345\n\
                 [roles]\nadmin = *\neng = thrift.AuroraSchedulerManager:*\n";
    std::fs::write(&ini, users).unwrap();
    let extra = format!(
        "EXTRA_SCHEDULER_ARGS=\"-http_authentication_mechanism=BASIC -shiro_ini_path={} ",
        ini.display()
    );
    up.set_flags(&only, &[("EXTRA_SCHEDULER_ARGS=\"", &extra)]);
    up.cluster.start().unwrap();
    let leader = up.leader();
    let at = leader.http_address();
    let mut replay = Replay::new(&up, &at);
    for name in recordings_with_prefix("4") {
        replay.send(&leader, &name, Depth::Shape, "");
    }
    replay.done(30);
}

#[test]
fn quit_and_abort_endpoints_match_the_recordings() {
    let up = up(Scenario::Healthy, 1, false);
    let leader = up.leader();
    let mut replay = Replay::new(&up, "nobody");
    replay.send(
        &leader,
        "510-leader-POST-quitquitquit.http",
        Depth::Shape,
        "",
    );
    up.wait("it is back", || {
        (vars(&leader.http_address())
            .get("jvm_uptime_secs")?
            .as_i64()?
            < 60)
            .then_some(())
    });
    replay.done(1);
    let leader = up.leader();
    assert!(
        send(
            &leader.http_address(),
            &read("511-leader-POST-abortabortabort.http", "request")
        )
        .is_none()
    );
}
