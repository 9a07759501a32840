//! Editing, restoring and checking flags files of every form, on a real file system.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::actions::predict;
use crate::hosts::attributes::Attributes;
use actions::{Environment, EvidenceStore, Secrets, Sink, StopSignal, attempt, check};
use runbook::{
    inventory::load_inventory,
    kind::Kind,
    model::{HostName, StepId},
};
use session::{
    ActionRequest, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Finding, Outcome, Report,
};

const TIMEOUT_MS: u64 = 20_000;
const FORMS: [&str; 9] = [
    "debian",
    "rpm",
    "old-rpm",
    "aurora-scheduler.service",
    "drop-in.conf",
    "upstart.conf",
    "upstart-script.conf",
    "startup",
    "arguments",
];

struct Bench {
    dir: TempDir,
    world: Environment,
}

impl Bench {
    fn new() -> Self {
        let dir = TempDir::new().unwrap();
        let home = dir.path().display().to_string();
        let told = |name: &str| {
            let path = dir.path().join(name);
            fs::write(
                &path,
                format!("#!/bin/sh\necho \"{name} $*\" >> {home}/told\n"),
            )
            .unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        };
        told("systemctl");
        told("initctl");
        let yaml = format!(
            "format: 1\ncluster: {{ name: west }}\nservices:\n\
             \x20 scheduler: {{ manager: systemd, unit: aurora-scheduler, program: [{home}/systemctl], matches: x }}\n\
             \x20 job: {{ manager: upstart, unit: aurora-scheduler, program: [{home}/initctl], matches: x }}\n\
             \x20 odd:\n    start: [a]\n    stop: [b]\n    status: [c]\n    matches: {home}/nothing\n\
             \x20   flags: {{ read: [cat, {home}/odd], write: [/bin/sh, -c, \"sort > {home}/odd\"] }}\n\
             groups:\n  all:\n    hosts: [{{ name: s1, reach: local }}]\n"
        );
        let inventory = load_inventory("west.yaml", yaml.as_bytes())
            .unwrap_or_else(|problems| panic!("{problems}"));
        let stub = Path::new(crate::binary());
        let world = Environment::with_stub(Arc::new(inventory), Secrets::default(), Some(stub));
        let session = dir.path().join("session");
        fs::create_dir(&session).unwrap();
        let world = world.with_evidence(EvidenceStore::in_session(session));
        Self { dir, world }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn told(&self) -> String {
        fs::read_to_string(self.path("told")).unwrap_or_default()
    }

    async fn attempt(&self, kind: Kind) -> Outcome {
        let (host, step, guards) = (HostName::from("s1"), StepId::from("s"), Vec::new());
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

    async fn done(&self, kind: Kind) -> Report {
        match self.attempt(kind).await {
            Outcome::Done(report) => report,
            other => panic!("{other:?}"),
        }
    }

    async fn failed(&self, kind: Kind) -> String {
        match self.attempt(kind).await {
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

    /// The edit that isolates a scheduler, with the members of `more` added or replaced.
    fn edit(&self, file: &str, more: &Value) -> Kind {
        let mut edit = json!({
            "file": self.path(file),
            "keep": self.path("keep"),
            "set": { "mesos_master_address": "zk://localhost:1111/mesos/master", "max_registration_delay": "360mins" },
        });
        let (map, more) = (edit.as_object_mut().unwrap(), more.as_object().unwrap());
        map.extend(more.clone());
        serde_json::from_value(json!({ "flags": { "edit": edit } })).unwrap()
    }
}

fn data(name: &str) -> Vec<u8> {
    fs::read(format!(
        "{}/tests/data/flags/{name}",
        env!("CARGO_MANIFEST_DIR")
    ))
    .unwrap()
}

#[tokio::test]
#[ignore = "long"]
async fn every_form_is_edited_and_restored_byte_for_byte() {
    for name in FORMS {
        let bench = Bench::new();
        let before = data(name);
        fs::write(bench.path(name), &before).unwrap();
        fs::set_permissions(bench.path(name), fs::Permissions::from_mode(0o640)).unwrap();
        let service = if name.starts_with("upstart") {
            "job"
        } else {
            "scheduler"
        };
        let edit = bench.edit(name, &json!({ "service": service }));
        let undo = edit.inverse().unwrap();
        let done = bench.done(edit.clone()).await;
        assert!(
            done.details.iter().any(|line| line.starts_with('+')),
            "{name}: the diff is not shown: {done:?}"
        );
        let edited = fs::read(bench.path(name)).unwrap();
        assert_ne!(edited, before, "{name}");
        assert_eq!(
            fs::metadata(bench.path(name)).unwrap().permissions().mode() & 0o7777,
            0o640
        );
        assert_eq!(
            fs::read(bench.path("keep")).unwrap(),
            before,
            "{name}: kept on the host"
        );
        let kept = fs::read_dir(bench.path("session/evidence"))
            .unwrap()
            .map(|one| fs::read(one.unwrap().path()).unwrap());
        assert!(
            kept.into_iter().any(|bytes| bytes == before),
            "{name}: kept in the session"
        );
        let happened = bench.check(edit.happened_check().unwrap()).await;
        assert_eq!(happened.finding, Finding::Holds, "{name}: {happened:?}");
        assert!(
            bench
                .done(edit.clone())
                .await
                .seen
                .contains("already edited"),
            "{name}"
        );
        let proof = bench.done(undo.clone()).await.seen;
        assert!(proof.contains("SHA-256"), "{name}: {proof}");
        assert_eq!(fs::read(bench.path(name)).unwrap(), before, "{name}");
        assert!(!bench.path("keep").exists());
        assert!(
            bench.done(undo).await.seen.contains("nothing to restore"),
            "{name}"
        );
        let reloads = match name {
            "aurora-scheduler.service" | "drop-in.conf" => {
                let reload = "systemctl daemon-reload\n";
                format!(
                    "{reload}systemctl show -p NeedDaemonReload -p ExecStart aurora-scheduler\n{reload}{reload}"
                )
            }
            "upstart.conf" | "upstart-script.conf" => "initctl reload-configuration\n".repeat(3),
            _ => String::new(),
        };
        assert_eq!(bench.told(), reloads, "{name}");
    }
}

#[tokio::test]
async fn an_undo_takes_back_only_its_own_flags() {
    let before = "JAVA_OPTS=-Xmx1g\nA=1\nB=2\nC=3\nMESOS_MASTER='zk://m:2181/mesos'\nEXTRA_SCHEDULER_ARGS=\"-backup_interval=1hrs\"\n";
    for (from, to) in [("-Xmx1g", "-Xmx2g"), ("=1hrs", "=2hrs")] {
        // A colleague changes the edited file, or puts the original back with that change.
        for has_merged in [false, true] {
            let bench = Bench::new();
            fs::write(bench.path("flags"), before).unwrap();
            let edit = bench.edit("flags", &json!({}));
            bench.done(edit.clone()).await;
            let edited = fs::read_to_string(bench.path("flags")).unwrap();
            let theirs = if has_merged { before } else { &edited };
            fs::write(bench.path("flags"), theirs.replace(from, to)).unwrap();
            let seen = bench.done(edit.inverse().unwrap()).await.seen;
            assert!(seen.contains("changes stay"), "{seen}");
            let after = fs::read_to_string(bench.path("flags")).unwrap();
            let unquoted = |text: &str| text.replace(['\'', '"'], "");
            assert_eq!(unquoted(&after), unquoted(&before.replace(from, to)));
            assert!(!bench.path("keep").exists());
        }
    }
}

#[tokio::test]
async fn an_undo_that_is_impossible_names_the_host_the_file_and_the_values() {
    let bench = Bench::new();
    let file = bench.path("flags");
    fs::write(&file, "MESOS_MASTER=zk://m:2181/mesos\n").unwrap();
    let edit = bench.edit("flags", &json!({}));
    bench.done(edit.clone()).await;
    let edited = fs::read_to_string(&file).unwrap();
    let broken = format!("{edited}A=\"open\n");
    fs::write(&file, &broken).unwrap();
    let why = bench.failed(edit.inverse().unwrap()).await;
    let place = format!("{} on s1", file.display());
    let values = "set -mesos_master_address=zk://m:2181/mesos, remove -max_registration_delay";
    assert!(why.contains(&place) && why.contains(values), "{why}");
    assert_eq!(fs::read_to_string(&file).unwrap(), broken);

    fs::write(&file, edited).unwrap();
    fs::remove_file(bench.path("keep")).unwrap();
    let why = bench.failed(edit.inverse().unwrap()).await;
    assert!(
        why.contains(&place) && why.contains("-max_registration_delay=360mins"),
        "{why}"
    );
}

#[tokio::test]
async fn flags_in_an_at_file_count() {
    let bench = Bench::new();
    let more = bench.path("more");
    let main = format!(
        "AURORA_FLAGS=( -mesos_master_address=zk://m:2181/mesos @{} )\n",
        more.display()
    );
    fs::write(bench.path("flags"), main).unwrap();
    let edit = bench.edit("flags", &json!({}));
    assert!(
        bench
            .failed(edit.clone())
            .await
            .contains("more, which does not exist")
    );
    fs::write(&more, "# Ours\n\n-max_registration_delay=5mins\n").unwrap();
    assert!(
        bench
            .failed(edit.clone())
            .await
            .contains("flags_form: arguments")
    );
    fs::write(&more, "-cluster_name\nwest\n").unwrap();
    bench.done(edit).await;
    let has = json!({ "flags": { "file": { "file": bench.path("flags"), "has": { "cluster_name": "west" } } } });
    assert_eq!(
        bench
            .check(serde_json::from_value(has).unwrap())
            .await
            .finding,
        Finding::Holds
    );
}

#[tokio::test]
async fn a_repeated_edit_saves_no_isolated_file_as_the_original() {
    let bench = Bench::new();
    fs::write(bench.path("flags"), data("debian")).unwrap();
    let [first, second] = ["flags.session-a9", "flags.session-a10"].map(|keep| bench.path(keep));
    bench
        .done(bench.edit("flags", &json!({ "keep": first })))
        .await;
    let again = bench.edit("flags", &json!({ "keep": second }));
    let report = bench.done(again.clone()).await;
    assert!(again.changed_nothing(&report.outputs) && !second.exists());
    assert!(report.seen.ends_with("session-a9"), "{report:?}");
}

/// A shell script is edited according to the values that it evaluates to, and is restored byte for
/// byte.
#[tokio::test]
async fn shell_scripts_are_edited_and_restored() {
    let programs: [&[u8]; 4] = [
        b"if [ -d / ]; then\n  MESOS_MASTER=a:1\nelse\n  MESOS_MASTER=b:1\nfi\n",
        b"# Gr\xf6\xdfe\nMESOS_MASTER=a:1\nEXTRA_SCHEDULER_ARGS='-x=1'\nEXTRA_SCHEDULER_ARGS=\"-y=\\\"2\\\"\"\n",
        b"AURORA_FLAGS=(\n  -hostname=$(uname -n)\n  -mesos_master_address=a:1\n)\n",
        b"#!/bin/bash\nX=( -mesos_master_address=a:1 )\nY=( \"${X[@]}\" -y=1 )\nexec /x/aurora-scheduler \"${Y[@]}\"\n",
    ];
    for before in programs {
        let bench = Bench::new();
        let text = String::from_utf8_lossy(before);
        fs::write(bench.path("flags"), before).unwrap();
        let edit = bench.edit("flags", &json!({}));
        assert_ne!(
            bench.check(edit.happened_check().unwrap()).await.finding,
            Finding::Holds,
            "{text}"
        );
        bench.done(edit.clone()).await;
        let happened = bench.check(edit.happened_check().unwrap()).await;
        assert_eq!(happened.finding, Finding::Holds, "{text}: {happened:?}");
        assert!(
            bench
                .done(edit.clone())
                .await
                .seen
                .contains("already edited"),
            "{text}"
        );
        bench.done(edit.inverse().unwrap()).await;
        assert_eq!(fs::read(bench.path("flags")).unwrap(), before, "{text}");
    }
    // A value that depends on another command is not edited, and its check is unknown.
    let bench = Bench::new();
    let text = "MESOS_MASTER=$(look-it-up)\n";
    fs::write(bench.path("flags"), text).unwrap();
    let edit = bench.edit("flags", &json!({}));
    assert!(bench.failed(edit.clone()).await.contains("`look-it-up`"));
    assert_eq!(
        bench.check(edit.happened_check().unwrap()).await.finding,
        Finding::Unknown
    );
    assert_eq!(fs::read_to_string(bench.path("flags")).unwrap(), text);
}

#[tokio::test]
async fn invalid_edits_are_refused_before_anything_is_written() {
    let reconciliation = json!({ "reconciliation_initial_delay": "365days" });
    // The file, the request, and part of the refusal.
    for (name, more, words) in [
        (
            "debian",
            json!({ "set": { "max_registration_delay": "360min" } }),
            "write 360mins",
        ),
        (
            "debian",
            json!({ "set": { "mesos_master_address": "zk://localhost:1111" } }),
            "no path",
        ),
        (
            "debian",
            json!({ "set": reconciliation, "version": "0.8.0" }),
            "has no flag -reconciliation_initial_delay",
        ),
        (
            "debian",
            json!({ "where_known": reconciliation, "version": "mine" }),
            "Set the release",
        ),
        (
            "old-rpm",
            json!({ "version": "0.12.0" }),
            "has no flag -gc_executor_path",
        ),
        (
            "aurora-scheduler.service",
            json!({ "version": "0.19.0" }),
            "has no flag -zk_use_curator",
        ),
        (
            "upstart.conf",
            json!({ "version": "0.22.0", "unset": ["gc_executor_path"] }),
            "has no flag -logtostderr",
        ),
        ("debian", json!({ "form": "rpm" }), "no array is set"),
        ("debian", json!({ "form": "toml" }), "is not a form"),
        (
            "debian",
            json!({ "form": "command", "service": "scheduler" }),
            "has no `flags`",
        ),
        (
            "debian",
            json!({ "form": "systemd" }),
            "it does not start a program",
        ),
    ] {
        let bench = Bench::new();
        let before = data(name);
        fs::write(bench.path(name), &before).unwrap();
        let why = bench.failed(bench.edit(name, &more)).await;
        assert!(why.contains(words), "{name} {more}: {why}");
        assert_eq!(fs::read(bench.path(name)).unwrap(), before);
        assert!(
            !bench.path("keep").exists() && bench.told().is_empty(),
            "{name} {more}"
        );
    }
}

#[tokio::test]
async fn edit_sets_only_flags_that_the_release_knows() {
    let more = |version: &str| {
        let set = json!({ "reconciliation_initial_delay": "365days" });
        json!({ "where_known": set, "unset": ["gc_executor_path"], "version": version })
    };
    for (name, version, reconciles) in [
        ("debian", "0.8.0", false),
        ("debian", "0.9.0", true),
        ("old-rpm", "0.8.0", false),
    ] {
        let bench = Bench::new();
        fs::write(bench.path(name), data(name)).unwrap();
        let edit = bench.edit(name, &more(version));
        bench.done(edit.clone()).await;
        let text = fs::read_to_string(bench.path(name)).unwrap();
        assert_eq!(
            text.contains("-reconciliation_initial_delay=365days"),
            reconciles,
            "{name} {version}"
        );
        assert!(!text.contains("gc_executor_path"));
        assert_eq!(
            bench.check(edit.happened_check().unwrap()).await.finding,
            Finding::Holds
        );
    }
    // If a flag is already in the file, the release supports it, even if the version is unknown.
    let bench = Bench::new();
    fs::write(bench.path("x"), "-reconciliation_initial_delay=1mins\n").unwrap();
    let done = bench.done(bench.edit("x", &more("of our own"))).await;
    assert!(
        done.details
            .iter()
            .any(|line| line.contains("the release is unknown")),
        "{done:?}"
    );
    assert!(
        fs::read_to_string(bench.path("x"))
            .unwrap()
            .contains("=365days")
    );
}

#[tokio::test]
async fn flags_behind_commands_are_read_and_written_through_them() {
    let bench = Bench::new();
    let original = "-backup_dir=/b\n-mesos_master_address=zk://zk1:2181/mesos\n";
    fs::write(bench.path("odd"), original).unwrap();
    let edit = bench.edit(
        "kept-beside",
        &json!({ "form": "command", "service": "odd" }),
    );
    bench.done(edit.clone()).await;
    let wanted = "-backup_dir=/b\n-max_registration_delay=360mins\n-mesos_master_address=zk://localhost:1111/mesos/master\n";
    assert_eq!(fs::read_to_string(bench.path("odd")).unwrap(), wanted);
    assert_eq!(
        fs::metadata(bench.path("keep"))
            .unwrap()
            .permissions()
            .mode()
            & 0o777,
        0o600
    );
    assert_eq!(
        bench.check(edit.happened_check().unwrap()).await.finding,
        Finding::Holds
    );
    let undo = edit.inverse().unwrap();
    fs::write(bench.path("odd"), format!("{wanted}-vlog=9\n")).unwrap();
    bench.done(undo.clone()).await;
    let merged = fs::read_to_string(bench.path("odd")).unwrap();
    assert_eq!(merged, format!("{original}-vlog=9\n"));
    fs::write(bench.path("odd"), original).unwrap();
    bench.done(edit).await;
    assert!(bench.done(undo).await.seen.contains("flag by flag"));
    assert_eq!(fs::read_to_string(bench.path("odd")).unwrap(), original);
}

/// A confined service cannot read a file that lost its context.
#[tokio::test]
async fn context_access_list_and_other_attributes_survive_an_edit() {
    let bench = Bench::new();
    let file = bench.path("debian");
    fs::write(&file, data("debian")).unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
    let Some(attributes) = Attributes::set_on(file.clone()) else {
        return;
    };
    let edit = bench.edit("debian", &json!({}));
    bench.done(edit.clone()).await;
    attributes.assert_present("edited");
    bench.done(edit.inverse().unwrap()).await;
    attributes.assert_present("put back");
    assert_eq!(
        fs::metadata(&file).unwrap().permissions().mode() & 0o777,
        0o640
    );
}

#[tokio::test]
async fn file_check_fails_only_if_the_settings_contradict_it() {
    let bench = Bench::new();
    fs::write(
        bench.path("systemctl"),
        "#!/bin/sh\necho NeedDaemonReload=yes\n",
    )
    .unwrap();
    let unit = "[Service]\nExecStart=/usr/sbin/aurora-scheduler -cluster_name=%i -http_port=8081\n";
    let cases = [
        ("CLUSTER_NAME=\"west\"\n", Finding::Holds),
        ("CLUSTER_NAME=\"east\"\n", Finding::Fails),
        (
            "EXTRA_SCHEDULER_ARGS=\"-backup_interval=1hrs\"\n",
            Finding::Holds,
        ),
        (
            "#!/bin/sh\nexec /usr/sbin/aurora-scheduler -cluster_name=\"$CLUSTER_NAME\" -http_port=8081\n",
            Finding::Holds,
        ),
        (
            "#!/bin/sh\nexec /usr/sbin/aurora-scheduler -cluster_name=east -http_port=8081\n",
            Finding::Fails,
        ),
        (unit, Finding::Holds),
    ];
    for (text, finding) in cases {
        fs::write(bench.path("flags"), text).unwrap();
        let file = json!({ "file": bench.path("flags"), "service": "scheduler", "where_given": { "cluster_name": "west" } });
        let report = bench
            .check(serde_json::from_value(json!({ "flags": { "file": file } })).unwrap())
            .await;
        assert_eq!(report.finding, finding, "{text}: {report:?}");
    }
    // systemd has not reloaded the file. That matters only for a check of the flags of the next
    // start.
    let file = json!({ "file": bench.path("flags"), "service": "scheduler", "has": { "http_port": "8081" } });
    let report = bench
        .check(serde_json::from_value(json!({ "flags": { "file": file } })).unwrap())
        .await;
    assert!(
        report.finding == Finding::Fails && report.seen.contains("daemon-reload"),
        "{report:?}"
    );
    // A drop-in overrides the file.
    for (port, finding) in [("8081", Finding::Holds), ("8082", Finding::Fails)] {
        let shown = format!(
            "ExecStart={{ path=/x/aurora-scheduler ; argv[]=/x/aurora-scheduler -http_port={port} ; ignore_errors=no }}"
        );
        fs::write(
            bench.path("systemctl"),
            format!("#!/bin/sh\necho NeedDaemonReload=no\necho '{shown}'\n"),
        )
        .unwrap();
        let report = bench
            .check(serde_json::from_value(json!({ "flags": { "file": file } })).unwrap())
            .await;
        assert_eq!(report.finding, finding, "{report:?}");
    }
}

/// A scheduler with a blank log and the real master kills every task. So an edit that the scheduler
/// would not read must be detected while that is still harmless.
#[tokio::test]
async fn prediction_detects_a_file_that_the_scheduler_does_not_read() {
    let bench = Bench::new();
    let started = |master: &str| {
        format!(
            "I1122 16:04:37.689 [main, CommandLine] Parameters: \nI1122 16:04:37.693 [main, CommandLine] -mesos_master_address: {master} \n"
        )
    };
    for (log, finding, said) in [
        (started("zk://a:2181/mesos"), Finding::Holds, "would edit"),
        (
            started("zk://b:2181/mesos"),
            Finding::Fails,
            "Set flags_file to the file that it reads",
        ),
        // Logged during an earlier session.
        (
            started("zk://localhost:1111/mesos/master"),
            Finding::Holds,
            "would edit",
        ),
        (
            "nothing\n".to_owned(),
            Finding::Holds,
            "it is unknown whether the scheduler reads",
        ),
    ] {
        fs::write(
            bench.path("flags"),
            "MESOS_MASTER=zk://user:secret@a:2181/mesos\n",
        )
        .unwrap();
        fs::write(bench.path("log"), log).unwrap();
        let edit = bench.edit(
            "flags",
            &json!({ "service": "odd", "log": bench.path("log") }),
        );
        let found = predict(
            &bench.world,
            &HostName::from("s1"),
            &edit,
            &EarlierOutputs::new(),
            &[],
        )
        .await;
        assert!(
            found.possible == finding && format!("{found:?}").contains(said),
            "{found:?}"
        );
        assert!(!format!("{found:?}").contains("secret"), "{found:?}");
    }
}

/// The start script's use of the file counts, not the file's content alone.
#[tokio::test]
async fn edit_is_refused_if_the_start_script_would_override_it() {
    let bench = Bench::new();
    let [settings, site, script] = [
        "etc/default/aurora-scheduler",
        "etc/site.conf",
        "usr/bin/aurora-scheduler-startup",
    ];
    for place in [settings, script] {
        fs::create_dir_all(bench.path(place).parent().unwrap()).unwrap();
    }
    let (at, of_site) = (
        bench.path(settings).display().to_string(),
        bench.path(site).display().to_string(),
    );
    let starts = |reads: &str, flag: &str| {
        format!(
            "#!/bin/sh\nset -e\nmkdir -p /run/aurora\n{reads}\nexec aurora-scheduler -mesos_master_address=\"{flag}\" $EXTRA_SCHEDULER_ARGS\n"
        )
    };
    let both = format!(". '{at}'\n[ ! -r '{of_site}' ] || . '{of_site}'");
    for (text, of_site, finding) in [
        (
            starts(&format!(". {at}"), "$MESOS_MASTER"),
            "",
            Finding::Holds,
        ),
        (starts(&both, "$MESOS_MASTER"), "OTHER=1\n", Finding::Holds),
        // Another file is read after this one.
        (
            starts(&both, "$MESOS_MASTER"),
            "MESOS_MASTER=zk://a:2181/mesos\n",
            Finding::Fails,
        ),
        // A custom variable, which the edit does not know.
        (starts(&format!(". {at}"), "$MASTER"), "", Finding::Fails),
    ] {
        fs::write(
            bench.path(settings),
            "MESOS_MASTER=zk://a:2181/mesos\nMASTER=zk://a:2181/mesos\n",
        )
        .unwrap();
        fs::write(bench.path(site), of_site).unwrap();
        fs::write(bench.path(script), &text).unwrap();
        let edit = bench.edit(settings, &json!({}));
        let found = predict(
            &bench.world,
            &HostName::from("s1"),
            &edit,
            &EarlierOutputs::new(),
            &[],
        )
        .await;
        assert_eq!(found.possible, finding, "{text}: {found:?}");
        if finding == Finding::Holds {
            bench.done(edit).await;
            fs::remove_file(bench.path("keep")).unwrap();
        } else {
            bench.failed(edit).await;
            assert!(
                fs::read_to_string(bench.path(settings))
                    .unwrap()
                    .starts_with("MESOS_MASTER=zk://a:2181/mesos\n")
            );
        }
    }
}

/// Without a start script, it is unknown which of two variables a start reads.
#[tokio::test]
async fn edit_is_refused_if_another_variable_keeps_the_real_master() {
    let bench = Bench::new();
    fs::write(
        bench.path("flags"),
        "MASTER=zk://a:2181/mesos\nMESOS_MASTER=$MASTER\n",
    )
    .unwrap();
    let edit = bench.edit("flags", &json!({}));
    let found = predict(
        &bench.world,
        &HostName::from("s1"),
        &edit,
        &EarlierOutputs::new(),
        &[],
    )
    .await;
    assert!(
        found.possible == Finding::Fails
            && format!("{found:?}").contains("MASTER would still have zk://a"),
        "{found:?}"
    );
    assert!(bench.failed(edit).await.contains("start_script"));
}

/// A substitution can contain spaces and is still one word.
#[tokio::test]
async fn shell_substitution_in_a_value_is_replaced_completely() {
    let bench = Bench::new();
    fs::write(bench.path("delay"), "5mins\n").unwrap();
    let delay = bench.path("delay").display().to_string();
    for given in [
        &format!("$(cat {delay})"),
        "$(( 5 + 5 ))mins",
        "$(hostname)",
        "a\\$b",
    ] {
        let text = format!(
            "MESOS_MASTER=zk://a:2181/mesos\nEXTRA_SCHEDULER_ARGS=\"-hostname=h -max_registration_delay={given} -zk_in_proc=false\"\n"
        );
        fs::write(bench.path("flags"), text).unwrap();
        bench.done(bench.edit("flags", &json!({}))).await;
        fs::remove_file(bench.path("keep")).unwrap();
        let script = format!(
            ". {}; for word in $EXTRA_SCHEDULER_ARGS; do echo \"$word\"; done",
            bench.path("flags").display()
        );
        let said = std::process::Command::new("bash")
            .args(["-c", &script])
            .output()
            .unwrap();
        let mut words: Vec<String> = String::from_utf8(said.stdout)
            .unwrap()
            .lines()
            .map(str::to_owned)
            .collect();
        words.sort();
        assert_eq!(
            words,
            [
                "-hostname=h",
                "-max_registration_delay=360mins",
                "-zk_in_proc=false"
            ],
            "{given}"
        );
    }
}
