//! The promise that a plan which is called ready runs to its end, on the sites of `tests/data/wrong-sites.yaml`.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails")]

use std::{collections::BTreeMap, fs, process::Command};

use serde::Deserialize;
use serde_json::Value;

use super::{
    cluster_checks::leader,
    rig::{Ran, Rig},
};
use practice::{ControlVerb, PracticeService, Scenario};
use testing::needs;

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Cluster {
    Aurora,
    StoppedAurora,
    Etcd,
    EtcdWithLostMember,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Ending {
    BeforeTheStop,
    Completes,
    /// Only a start, or another change, can settle it.
    Later,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Row {
    on: Cluster,
    /// New values of the inventory: variables, or paths from its top.
    #[serde(default)]
    set: BTreeMap<String, Value>,
    /// A command that damages the cluster's directory, and one that repairs it.
    #[serde(default)]
    damage: (String, String),
    ends: Ending,
    says: String,
    /// The words of `doctor`, if they are others.
    doctor: Option<String>,
}

struct Site {
    rig: Rig,
    inventory: Value,
    answers: Value,
    is_etcd: bool,
}

impl Drop for Site {
    fn drop(&mut self) {
        if self.is_etcd {
            self.rig
                .run(&["practice", "etcd", "down", "--dir", &self.dir()]);
        }
    }
}

fn read_yaml<T: serde::de::DeserializeOwned>(path: &str) -> T {
    serde_yaml::from_str(&fs::read_to_string(path).unwrap()).unwrap()
}

fn in_project(path: &str) -> String {
    format!("{}/{path}", env!("CARGO_MANIFEST_DIR"))
}

impl Site {
    fn up(cluster: Cluster) -> Self {
        let (rig, scenario) = match cluster {
            Cluster::Aurora => (Rig::up(Scenario::Healthy, 1), "healthy"),
            Cluster::StoppedAurora => (Rig::up(Scenario::WipedLog, 1), "wiped-log"),
            Cluster::Etcd => (Rig::bare(), "healthy"),
            Cluster::EtcdWithLostMember => (Rig::bare(), "lost-member"),
        };
        let is_etcd = matches!(cluster, Cluster::Etcd | Cluster::EtcdWithLostMember);
        let folder = if is_etcd { "practice/etcd" } else { "practice" };
        let answers = read_yaml(&in_project(&format!(
            "assets/{folder}/{scenario}.answers.yaml"
        )));
        let mut site = Self {
            rig,
            inventory: Value::Null,
            answers,
            is_etcd,
        };
        let (rig, dir) = (&site.rig, site.dir());
        if is_etcd {
            rig.run(&[
                "practice",
                "etcd",
                "up",
                "--scenario",
                scenario,
                "--dir",
                &dir,
            ])
            .expect(0);
        } else if cluster == Cluster::Aurora {
            leader(rig);
            site.answers["inputs"]["keep_log"] = "no".into();
        } else {
            rig.cluster()
                .service("s1", PracticeService::Scheduler, ControlVerb::Stop)
                .unwrap();
        }
        let file = if is_etcd { "practice" } else { "inventory" };
        site.inventory = read_yaml(&format!("{dir}/{file}.yaml"));
        site.answers["retries"] = 0.into();
        site
    }

    fn dir(&self) -> String {
        self.rig.path("cluster").display().to_string()
    }

    fn shell(&self, command: &str) {
        let status = Command::new("sh")
            .args(["-c", command])
            .current_dir(self.dir())
            .status();
        assert!(status.unwrap().success(), "{command}");
    }

    /// A variable is set for the cluster if that has it, and else for s1 or m2. `OLD` stands for the right value.
    fn wrong_inventory(&self, row: &Row) -> String {
        let mut inventory = self.inventory.clone();
        let host = if self.is_etcd {
            "/groups/members/hosts/1/vars"
        } else {
            "/groups/schedulers/hosts/0/vars"
        };
        for (name, value) in &row.set {
            let (parent, key) = match name.rsplit_once('/') {
                Some(path) => path,
                None if inventory["cluster"]["vars"].get(name).is_some() => {
                    ("/cluster/vars", &**name)
                }
                None => (host, &**name),
            };
            let place = &mut inventory.pointer_mut(parent).unwrap()[key];
            *place = match value.as_str() {
                Some(text) => text
                    .replace("OLD", place.as_str().unwrap_or_default())
                    .into(),
                None => value.clone(),
            };
        }
        self.rig
            .file("wrong.yaml", &serde_yaml::to_string(&inventory).unwrap())
    }

    fn has_stopped(&self) -> bool {
        self.rig.sessions().iter().any(|session| {
            let journal = fs::read_to_string(session.join("journal.jsonl")).unwrap();
            journal.contains(r#""step_started":{"step":"stop"#)
        })
    }

    /// Returns how Firstlight's behaviour differs from the row.
    fn faults(&mut self, row: &Row) -> Vec<String> {
        self.answers["wait"] = match row.ends {
            Ending::BeforeTheStop => "1s",
            Ending::Later => "40s",
            Ending::Completes => "3min",
        }
        .into();
        let answers = self.rig.file(
            "answers.yaml",
            &serde_yaml::to_string(&self.answers).unwrap(),
        );
        let inventory = self.wrong_inventory(row);
        let runbook = self.answers["runbook"].as_str().unwrap();
        let run = [
            "run",
            runbook,
            "--cluster",
            &inventory,
            "--answers",
            &answers,
        ];
        self.shell(&row.damage.0);
        let doctor = self.rig.run(&["doctor", &inventory, "--json"]);
        let dry = self.rig.run(&[&run[..], &["--dry-run"]].concat());
        let real = self.rig.run(&run);
        self.shell(&row.damage.1);
        // An unfinished session would keep its lock, which `doctor` reports.
        let has_stopped = self.has_stopped();
        if !has_stopped && let Some(session) = self.rig.sessions().pop() {
            let id = session.file_name().unwrap().to_str().unwrap();
            self.rig.run(&[
                "sessions",
                "--cluster",
                &inventory,
                "--unmark",
                id,
                "--because",
                "the site was wrong",
            ]);
        }
        let says = |ran: &Ran, words: &str| ran.out.contains(words) || ran.err.contains(words);
        let (passes, is_refused) = (
            |ran: &Ran| ran.code == Some(0),
            row.ends == Ending::BeforeTheStop,
        );
        let expectations = [
            ("the stop", &real, has_stopped != is_refused),
            (
                "the run's exit code",
                &real,
                passes(&real) == (row.ends == Ending::Completes),
            ),
            ("the run's words", &real, says(&real, &row.says)),
            ("the dry run's exit code", &dry, passes(&dry) != is_refused),
            (
                "the dry run's words",
                &dry,
                !is_refused || says(&dry, &row.says),
            ),
            (
                "doctor's words",
                &doctor,
                !is_refused || says(&doctor, row.doctor.as_ref().unwrap_or(&row.says)),
            ),
        ];
        let unmet = expectations.into_iter().filter(|(.., is_met)| !is_met);
        unmet
            .map(|(what, ran, _)| {
                format!("=== {:?} {}: {what}: {}", row.set, row.damage.0, ran.tail())
            })
            .collect()
    }
}

fn check(clusters: &[Cluster], is_wanted: fn(Ending) -> bool) {
    let rows: Vec<Row> = read_yaml(&in_project("tests/data/wrong-sites.yaml"));
    let mut faults = Vec::new();
    for cluster in clusters {
        let mut shared = None;
        for row in rows
            .iter()
            .filter(|row| row.on == *cluster && is_wanted(row.ends))
        {
            faults.extend(shared.get_or_insert_with(|| Site::up(*cluster)).faults(row));
            shared.take_if(|site| site.has_stopped());
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
#[ignore = "long"]
fn a_wrong_aurora_site_is_refused_before_the_stop() {
    check(&[Cluster::Aurora], |ends| ends == Ending::BeforeTheStop);
}

#[test]
#[ignore = "long"]
fn a_wrong_aurora_site_with_stopped_schedulers_is_refused_too() {
    check(&[Cluster::StoppedAurora], |ends| {
        ends == Ending::BeforeTheStop
    });
}

#[test]
#[ignore = "long"]
fn any_other_wrong_aurora_site_is_recovered_or_gets_its_cause() {
    check(&[Cluster::Aurora, Cluster::StoppedAurora], |ends| {
        ends != Ending::BeforeTheStop
    });
}

#[test]
#[ignore = "long"]
fn a_wrong_etcd_site_is_refused_or_recovered() {
    if needs::programs(&["etcd", "etcdctl"]) {
        check(&[Cluster::Etcd, Cluster::EtcdWithLostMember], |_| true);
    }
}
