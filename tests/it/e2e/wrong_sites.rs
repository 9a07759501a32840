//! The promise that a plan which is called ready runs to its end, on the sites of `tests/data/wrong-sites.yaml`.
//! `FIRSTLIGHT_SITES=log_dir,mount` runs only the rows that contain one of these texts.

use std::{collections::BTreeMap, fs, process::Command};

use serde::Deserialize;
use serde_json::Value;

use super::{
    cluster_checks::leader,
    rig::{RECOVERY_TIMEOUT, Ran, Rig},
};
use practice::{ControlVerb, PracticeService, Scenario};
use testing::needs;

#[derive(Debug, Clone, Copy, PartialEq, Deserialize)]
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
    #[serde(flatten)]
    change: Change,
    ends: Ending,
    /// The exit codes of `doctor` and of the dry run.
    codes: (i32, i32),
    /// A text that a sound site does not print. All three commands print it for a refused site, the run for one that
    /// fails later, and the verbose run or dry run for one that completes.
    says: String,
    /// The words of `doctor`, if they are others, or if the site is not refused.
    doctor: Option<String>,
    /// The id of a row of `doctor` that fails.
    fails: Option<String>,
}

/// How a site differs from a sound one. Commands and paths begin in the cluster's directory.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Change {
    /// New values of the inventory: variables, or paths from its top.
    set: BTreeMap<String, Value>,
    /// A directory whose files are open from before the damage until the repair.
    open: Option<String>,
    /// A command that damages the cluster, and one that repairs it.
    damage: (String, String),
    /// A command that mounts something. Only Firstlight sees that, and not the cluster.
    mount: Option<String>,
}

/// What the three commands did on a site.
struct Results {
    doctor: Ran,
    dry: Ran,
    real: Ran,
    has_stopped: bool,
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
        if !is_etcd {
            site.answers["inputs"]["route"] = "official".into();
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
    fn wrong_inventory(&self, change: &Change) -> String {
        let mut inventory = self.inventory.clone();
        let host = if self.is_etcd {
            "/groups/members/hosts/1/vars"
        } else {
            "/groups/schedulers/hosts/0/vars"
        };
        for (name, value) in &change.set {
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

    fn run(&self, change: &Change, args: &[&str]) -> Ran {
        let Some(mount) = &change.mount else {
            return self.rig.run(args);
        };
        let script = format!(r#"{mount} && exec "$@""#);
        let mut command = Command::new("unshare");
        command
            .args(["--mount", "sh", "-c", &script, "sh", crate::binary()])
            .current_dir(self.dir());
        self.rig.start_with(command, args).wait(RECOVERY_TIMEOUT)
    }

    fn open_files(&self, dir: &str) -> Vec<fs::File> {
        let files = fs::read_dir(format!("{}/{dir}", self.dir())).unwrap();
        files
            .map(|file| fs::File::open(file.unwrap().path()).unwrap())
            .collect()
    }

    /// Changes the site, runs `doctor`, the dry run and the run, and repairs the site.
    fn results(&mut self, change: &Change, ends: Ending) -> Results {
        self.answers["wait"] = match ends {
            Ending::BeforeTheStop => "1s",
            Ending::Later => "40s",
            Ending::Completes => "3min",
        }
        .into();
        // Its later changes are known only after the stop.
        if change.open.is_some() {
            self.answers["inputs"]["kills_at_most"] = "any".into();
        }
        let answers = self.rig.file(
            "answers.yaml",
            &serde_yaml::to_string(&self.answers).unwrap(),
        );
        let inventory = self.wrong_inventory(change);
        let runbook = self.answers["runbook"].as_str().unwrap();
        let mut run = vec![
            "run",
            runbook,
            "--cluster",
            &inventory,
            "--answers",
            &answers,
        ];
        run.extend((ends == Ending::Completes).then_some("--verbose"));
        let _open = change.open.as_ref().map(|dir| self.open_files(dir));
        self.shell(&change.damage.0);
        let doctor = self.run(change, &["doctor", &inventory, "--json"]);
        let dry = self.run(change, &[&run[..], &["--dry-run"]].concat());
        let real = self.run(change, &run);
        self.shell(&change.damage.1);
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

        Results {
            doctor,
            dry,
            real,
            has_stopped,
        }
    }
}

fn says(ran: &Ran, words: &str) -> bool {
    ran.out.contains(words) || ran.err.contains(words)
}

fn has_failed_row(doctor: &Ran, id: &str) -> bool {
    let found: Value = serde_json::from_str(&doctor.out).unwrap_or_default();
    let mut rows = found["rows"].as_array().into_iter().flatten();
    rows.any(|row| row["check"] == id && row["state"] == "not_well")
}

impl Row {
    /// Returns how Firstlight's behaviour differs from the row.
    fn faults(&self, results: &Results) -> Vec<String> {
        let Results {
            doctor, dry, real, ..
        } = results;
        let is_refused = self.ends == Ending::BeforeTheStop;
        let completes = self.ends == Ending::Completes;
        let mut faults = Vec::new();
        let mut expect = |what: &str, ran: &Ran, is_met: bool| {
            if !is_met {
                let (on, change) = (self.on, &self.change);
                faults.push(format!("=== {on:?} {change:?}: {what}: {}", ran.tail()));
            }
        };
        expect("the stop", real, results.has_stopped != is_refused);
        expect("the run's code", real, (real.code == Some(0)) == completes);
        expect("doctor's code", doctor, doctor.code == Some(self.codes.0));
        expect("the dry run's code", dry, dry.code == Some(self.codes.1));
        let is_said = says(real, &self.says) || completes && says(dry, &self.says);
        expect("the run's words", real, is_said);
        if is_refused {
            expect("the dry run's words", dry, says(dry, &self.says));
        }
        if is_refused || self.doctor.is_some() {
            let words = self.doctor.as_ref().unwrap_or(&self.says);
            expect("doctor's words", doctor, says(doctor, words));
        }
        if let Some(id) = &self.fails {
            expect("doctor's row", doctor, has_failed_row(doctor, id));
        }
        faults
    }
}

/// Returns the rows of a cluster, without those that are not asked for or cannot run here.
fn rows_of(cluster: Cluster) -> Vec<Row> {
    let wanted = std::env::var("FIRSTLIGHT_SITES").unwrap_or_default();
    let all: Vec<Value> = read_yaml(&in_project("tests/data/wrong-sites.yaml"));
    all.into_iter()
        .filter(|row| wanted.split(',').any(|text| row.to_string().contains(text)))
        .map(|row| serde_json::from_value::<Row>(row).unwrap())
        .filter(|row| row.on == cluster && (row.change.mount.is_none() || needs::mounts()))
        .collect()
}

fn check(clusters: &[Cluster], is_wanted: fn(Ending) -> bool) {
    let mut faults = Vec::new();
    for cluster in clusters {
        let mut shared = None;
        for row in rows_of(*cluster).iter().filter(|row| is_wanted(row.ends)) {
            let site = shared.get_or_insert_with(|| Site::up(*cluster));
            faults.extend(row.faults(&site.results(&row.change, row.ends)));
            shared.take_if(|site| site.has_stopped());
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// Recovers the unchanged site. `doctor` ends with `code`, and no command prints a text of the table.
fn check_sound(cluster: Cluster, code: i32) {
    let rows = rows_of(cluster);
    if rows.is_empty() {
        return;
    }
    let mut site = Site::up(cluster);
    let sound = site.results(&Change::default(), Ending::Completes);
    let all = [
        sound.doctor.expect(code),
        sound.dry.expect(0),
        sound.real.expect(0),
    ];
    let printed: Vec<&String> = rows
        .iter()
        .flat_map(|row| row.doctor.iter().chain([&row.says]))
        .filter(|words| all.iter().any(|ran| says(ran, words)))
        .collect();
    assert!(printed.is_empty(), "{cluster:?} prints {printed:?}");
}

#[test]
#[ignore = "long"]
fn a_sound_aurora_site_prints_no_text_of_the_table() {
    check_sound(Cluster::Aurora, 0);
    check_sound(Cluster::StoppedAurora, 22);
}

#[test]
#[ignore = "long"]
fn a_sound_etcd_site_prints_no_text_of_the_table() {
    if needs::programs(&["etcd", "etcdctl"]) {
        check_sound(Cluster::Etcd, 0);
        check_sound(Cluster::EtcdWithLostMember, 22);
    }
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
fn an_unusual_aurora_site_is_recovered() {
    check(&[Cluster::Aurora], |ends| ends != Ending::BeforeTheStop);
}

#[test]
#[ignore = "long"]
fn any_other_stopped_aurora_site_is_recovered_or_gets_its_cause() {
    check(&[Cluster::StoppedAurora], |ends| {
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
