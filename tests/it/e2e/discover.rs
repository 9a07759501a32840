//! `discover` writes a usable inventory, names the source of each value, and reports
//! contradictions. `doctor` then checks the same cluster.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::{fs::PermissionsExt as _, process::CommandExt as _},
    process::{Child, Command, Stdio},
    time::Duration,
};

use serde_json::Value;

use super::rig::{Ran, Rig, answers_text, get, wait_for};
use crate::{
    hosts::ssh::rig::{Rig as SshRig, signal},
    ui::terminal::WorkDir,
};
use practice::{ControlVerb, PlannedScheduler, PracticeService, Scenario, zookeeper_installed};
use runbook::{
    inventory::{Inventory, Reach, load_inventory},
    model::HostName,
};
use testing::needs;

/// Long enough for a machine with one busy core.
const PATIENCE: Duration = Duration::from_mins(1);

/// True if one scheduler leads, and the others stand by with their replicas open.
pub fn is_healthy(rig: &Rig) -> bool {
    let in_state = |state: &str| {
        let gauge = format!("scheduler_lifecycle_{state} 1");
        let all = rig
            .cluster()
            .plan()
            .schedulers
            .iter()
            .map(PlannedScheduler::http_address);
        let says = |at: &str| {
            get(at, "/vars")
                .is_some_and(|(_, body)| String::from_utf8_lossy(&body).contains(&gauge))
        };
        all.filter(|at| says(at)).count()
    };
    in_state("ACTIVE") == 1 && in_state("STORAGE_PREPARED") == 2
}

fn up() -> Rig {
    let rig = Rig::with_zookeeper(Scenario::Healthy, 3);
    wait_for("one leader and two that stand by", PATIENCE, || {
        is_healthy(&rig).then_some(())
    });
    rig
}

/// Builds a `--scheduler` option for every scheduler, for use without an election in ZooKeeper.
fn named(rig: &Rig, host: impl Fn(usize, &PlannedScheduler) -> String) -> Vec<String> {
    let all = rig.cluster().plan().schedulers.iter().enumerate();
    all.map(|(at, scheduler)| {
        format!(
            "--scheduler={}:{}",
            host(at, scheduler),
            scheduler.http_port
        )
    })
    .collect()
}

fn read(text: &str) -> Inventory {
    load_inventory("found.yaml", text.as_bytes())
        .unwrap_or_else(|problems| panic!("{problems}\n{text}"))
}

/// The messages of `doctor` for all rows in one state, by check and host.
fn rows(ran: &Ran, state: &str) -> BTreeMap<(String, String), String> {
    let found: Value =
        serde_json::from_str(&ran.out).unwrap_or_else(|error| panic!("{error}: {}", ran.tail()));
    let text = |row: &Value, key: &str| row[key].as_str().unwrap_or_default().to_owned();
    let rows = found["rows"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|row| row["state"] == state);
    let mut said = BTreeMap::<_, String>::new();
    for row in rows {
        let seen = said
            .entry((text(row, "check"), text(row, "host")))
            .or_default();
        seen.push_str(&text(row, "seen"));
        seen.push('\n');
    }
    said
}

/// The inventory with the variables of one scheduler changed.
fn with(found: &str, name: &str, vars: &[(&str, &str)]) -> String {
    let mut found: Value = serde_yaml::from_str(found).unwrap();
    let hosts = found["groups"]["schedulers"]["hosts"]
        .as_array_mut()
        .unwrap();
    let host = hosts.iter_mut().find(|host| host["name"] == name).unwrap();
    for (var, value) in vars {
        host["vars"][*var] = (*value).into();
    }
    found.to_string()
}

/// `doctor` reports values that the running schedulers do not use, and an inventory that lacks the
/// leader.
fn assert_doctor_reports_mismatches(rig: &Rig, found: &str) {
    let (log, link) = (
        rig.cluster().layout().home("s1").log_dir(),
        rig.path("link"),
    );
    std::os::unix::fs::symlink(log, &link).unwrap();
    let other = rig.path("other").display().to_string();
    fs::create_dir(&other).unwrap();
    let wrong = with(
        found,
        "s1",
        &[
            ("log_dir", &link.display().to_string()),
            ("backup_dir", &format!("{other}/none")),
        ],
    );
    let nowhere = format!(
        "127.0.0.99:{}",
        rig.cluster().plan().schedulers[1].http_port
    );
    let wrong = with(&wrong, "s2", &[("http_at", &nowhere)]);
    let wrong = with(&wrong, "s3", &[("log_dir", &other)]);
    let checked = rig
        .run(&["doctor", &rig.file("wrong.yaml", &wrong), "--json"])
        .expect(22);
    let said =
        |host: &str| rows(&checked, "not_well").remove(&("inventory".to_owned(), host.to_owned()));
    for (host, wanted) in [
        ("s1", "/none (correct backup_dir)"),
        ("s2", "refuses connections (correct http_at)"),
        ("s3", "/other (correct log_dir)"),
    ] {
        assert!(
            said(host).is_some_and(|seen| seen.contains(wanted)),
            "no {wanted:?}: {}",
            checked.out
        );
    }
    assert!(
        !said("s1").unwrap().contains("log_dir"),
        "a link leads there: {}",
        checked.out
    );

    let mut blind: Value = serde_yaml::from_str(found).unwrap();
    let service = blind["services"]["scheduler"].as_object_mut().unwrap();
    service.remove("matches");
    service.insert(
        "pid_file".to_owned(),
        rig.path("no.pid").display().to_string().into(),
    );
    let checked = rig
        .run(&[
            "doctor",
            &rig.file("blind.yaml", &blind.to_string()),
            "--json",
        ])
        .expect(22);
    let said = rows(&checked, "not_well").remove(&("inventory".to_owned(), "s1".to_owned()));
    let wanted = "the inventory finds no process of scheduler";
    assert!(
        said.is_some_and(|seen| seen.contains(wanted)),
        "{}",
        checked.out
    );

    if !zookeeper_installed() {
        return;
    }
    let leads = |one: &&PlannedScheduler| {
        let said = get(&one.http_address(), "/vars")
            .map(|(_, body)| String::from_utf8_lossy(&body).into_owned());
        said.is_some_and(|said| said.contains("scheduler_lifecycle_ACTIVE 1"))
    };
    let plan = rig.cluster().plan();
    let leader = plan.schedulers.iter().find(leads).unwrap();
    let mut less: Value = serde_yaml::from_str(found).unwrap();
    less["groups"]["schedulers"]["hosts"]
        .as_array_mut()
        .unwrap()
        .retain(|host| host["name"] != leader.name.as_str());
    let checked = rig
        .run(&[
            "doctor",
            &rig.file("leaderless.yaml", &less.to_string()),
            "--json",
        ])
        .expect(22);
    let said = rows(&checked, "not_well")
        .remove(&("leader".to_owned(), String::new()))
        .unwrap_or_default();
    assert!(
        said.contains(&leader.address) && said.contains("is not in the inventory"),
        "{}",
        checked.out
    );
}

/// If a session blocks a scheduler's start, `doctor` names that session, which has to start it.
fn assert_doctor_names_blocking_session(rig: &Rig) {
    // Kill the session while it is still read-only.
    let walk = rig.start_recovery(&rig.file("begun.yaml", &answers_text(Scenario::WipedLog)));
    wait_for("it is begun", PATIENCE, || (rig.seq() > 3).then_some(()));
    walk.signal(rustix::process::Signal::KILL);
    walk.wait(PATIENCE);
    let (id, log) = (
        rig.id(),
        rig.cluster()
            .layout()
            .home("s3")
            .log_dir()
            .display()
            .to_string(),
    );
    let mark = format!("{log}.held");
    for (session, mend) in [
        (id.as_str(), format!("`firstlight resume {id}`")),
        ("other", "belongs to another user or machine".to_owned()),
    ] {
        fs::write(
            &mark,
            format!("held by firstlight\nsession: {session}\nsince: 2026-01-02T03:04:05Z\n"),
        )
        .unwrap();
        let checked = rig.run(&["doctor", "practice", "--json"]).expect(22);
        let said = rows(&checked, "not_well")
            .remove(&("service".to_owned(), "s3".to_owned()))
            .unwrap_or_default();
        let wanted = format!(
            "does not run: session {session} has blocked its start since 2026-01-02T03:04:05Z"
        );
        assert!(
            said.contains(&wanted) && checked.out.contains(&mend),
            "{}",
            checked.out
        );
    }
    fs::remove_file(mark).unwrap();
}

#[test]
#[ignore = "long"]
fn discover_writes_a_stable_inventory_that_doctor_checks() {
    let rig = up();
    let direct = if zookeeper_installed() {
        Vec::new()
    } else {
        named(&rig, |_, scheduler| scheduler.address.clone())
    };
    let discover = |more: &[&str]| {
        let args: Vec<&str> = ["discover", "practice"]
            .into_iter()
            .chain(direct.iter().map(String::as_str))
            .collect();
        rig.run(&[&args, more].concat())
    };
    let ran = discover(&[]).expect(0);
    let file = rig.path("config/firstlight/practice.yaml");
    let text = fs::read_to_string(&file).unwrap();
    let (found, own) = (
        read(&text),
        read(&fs::read_to_string(rig.inventory()).unwrap()),
    );
    assert!(ran.err.contains("Wrote "), "{}", ran.err);

    // The values match the cluster's own inventory exactly. Only the dead address may be any dead
    // address.
    for scheduler in own.groups.values().next().unwrap().hosts.iter() {
        for var in [
            "http_at",
            "outside_at",
            "api_url",
            "flags_file",
            "log_dir",
            "backup_dir",
            "log_file",
            "mesos_log",
            "off_file",
            "full_file",
        ] {
            assert_eq!(
                found.host_var(&scheduler.name, var),
                own.host_var(&scheduler.name, var),
                "{var}\n{text}"
            );
        }
    }
    for var in [
        "quorum",
        "zookeeper",
        "serverset_path",
        "log_group_path",
        "master_url",
        "mesos_master_address",
        "scheduler_user",
        "version",
        "speed",
    ] {
        assert_eq!(
            found.cluster_var(var),
            own.cluster_var(var),
            "{var}\n{text}"
        );
    }
    assert!(
        text.contains("-native_log_quorum_size, running command line"),
        "{text}"
    );

    let plan = rig.run(&["plan", "--cluster", "practice"]).expect(0).out;
    assert!(plan.contains("stop s3"), "{plan}");
    assert!(
        discover(&[])
            .expect(0)
            .err
            .replace('\n', " ")
            .contains("with the same values")
    );
    // Values that were added by hand are kept.
    let edited = text
        .replace("  practice: true\n", "  practice: true\n  api: { netrc: false }\n")
        .replace("groups:\n", "firewall: { manager: nftables, outside: probe }\ngroups:\n  probes: { hosts: [{ name: probe, reach: local }] }\n")
        .replace("    quorum:", "    pager: \"0123\"\n    on_call: true\n    quorum:");
    fs::write(&file, edited).unwrap();
    assert!(
        discover(&[])
            .expect(0)
            .err
            .replace('\n', " ")
            .contains("with the same values")
    );
    fs::write(&file, &text).unwrap();
    let metrics = rig.path("west.prom").display().to_string();
    let checked = rig.run(&["doctor", "practice", "--json", "--metrics", &metrics]);
    let ready = &serde_json::from_str::<Value>(&checked.out).unwrap()["readiness"];
    let kills = ready["loss"]["kills"].as_u64().unwrap();
    let line = format!("firstlight_restore_killed_tasks{{cluster=\"practice\"}} {kills}\n");
    assert!(
        fs::read_to_string(&metrics).unwrap().contains(&line),
        "{ready}"
    );
    let wrong = rows(&checked, "not_well");
    assert!(
        wrong.is_empty() && checked.code == Some(0),
        "{wrong:?}\n{}",
        checked.tail()
    );
    assert_doctor_reports_mismatches(&rig, &text);

    // A check whose value is missing from the inventory is unknown: it neither passes nor fails.
    let unsaid = ["quorum:", "version:", "scheduler_user:", "backup_dir:"];
    let less = text.lines().filter(|line| {
        !unsaid
            .iter()
            .any(|name| line.trim_start().starts_with(name))
    });
    let less = less
        .collect::<Vec<_>>()
        .join("\n")
        .replace("services:", "ssh: { helper: /none }\nservices:");
    let checked = rig
        .run(&["doctor", &rig.file("less.yaml", &less), "--json"])
        .expect(22);
    let (wrong, open) = (rows(&checked, "not_well"), rows(&checked, "unknown"));
    assert!(
        wrong.len() == 1
            && wrong
                .values()
                .all(|seen| seen.contains("ssh.helper names /none")),
        "{wrong:?}"
    );
    for (check, host) in [
        ("quorum", "s1"),
        ("version", "s1"),
        ("log_dir", "s1"),
        ("backups", ""),
        ("replicas", ""),
    ] {
        assert!(
            open.contains_key(&(check.to_owned(), host.to_owned())),
            "{check} in {open:?}"
        );
    }

    // One scheduler goes down, and comes back with another quorum size.
    let layout = rig.cluster().layout();
    rig.cluster()
        .service("s3", PracticeService::Scheduler, ControlVerb::Stop)
        .unwrap();
    let checked = rig.run(&["doctor", "practice", "--json"]).expect(22);
    let wrong = rows(&checked, "not_well");
    assert!(
        wrong.contains_key(&("scheduler".to_owned(), "s3".to_owned())),
        "{wrong:?}"
    );
    assert_doctor_names_blocking_session(&rig);
    assert!(
        discover(&[])
            .expect(0)
            .err
            .replace('\n', " ")
            .contains("with the same values"),
        "what is down is as it was known"
    );
    let flags = layout.home("s3").flags_file();
    let edited = fs::read_to_string(&flags)
        .unwrap()
        .replace("QUORUM_SIZE=\"2\"", "QUORUM_SIZE=\"1\"");
    fs::write(&flags, edited).unwrap();
    rig.cluster()
        .service("s3", PracticeService::Scheduler, ControlVerb::Start)
        .unwrap();
    let at = rig.cluster().plan().schedulers[2].http_address();
    wait_for("it answers", PATIENCE, || get(&at, "/vars"));
    let ran = discover(&["--out", "-"]).expect(14);
    assert!(
        ran.err.contains("quorum is 2") && ran.err.contains("s3 says 1"),
        "{}",
        ran.err
    );
    assert!(ran.out.contains("# LOOK: s3 says 1"), "{}", ran.out);
    assert_eq!(
        fs::read_to_string(&file).unwrap(),
        text,
        "a file that is there is left"
    );
}

#[test]
#[ignore = "long"]
fn discover_works_over_ssh() {
    let Some(ssh) = SshRig::start(3, "") else {
        return;
    };
    let rig = up();
    // One host where sudo works, one where it wants a password, one whose clock is off and whose programs lie.
    ssh.host("a").program(
        "sudo",
        "#!/bin/sh\nwhile [ \"$1\" != -- ]; do shift; done\nshift\nexec \"$@\"\n",
    );
    for name in ["b", "c"] {
        ssh.host(name).program(
            "sudo",
            "#!/bin/sh\necho 'sudo: a password is required' >&2\nexit 1\n",
        );
    }
    ssh.host("c")
        .program("date", "#!/bin/sh\nexec /bin/date -d '+1 hour' \"$@\"\n");
    ssh.host("c").program(
        "readlink",
        "#!/bin/sh\nprintf '/log\\033]0;x\\007{{ host.name }}\\nquorum: 9\\n'\n",
    );
    let (config, out) = (
        ssh.config.display().to_string(),
        rig.path("west.yaml").display().to_string(),
    );
    let mut args = [
        "discover",
        "practice",
        "--ssh-config",
        &config,
        "--sudo",
        "nobody",
        "--out",
        &out,
    ]
    .map(str::to_owned)
    .to_vec();
    args.extend(named(&rig, |at, _| ssh.hosts[at].name.clone()));
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let ran = rig.run(&args);
    let text = fs::read_to_string(&out).unwrap_or_else(|_| panic!("{}", ran.tail()));
    assert_eq!(
        ran.err.matches(": reached ").count(),
        3,
        "each host is logged in to under one name: {}",
        ran.err
    );
    for said in [
        "on b, sudo requires a password to become nobody",
        "s ahead of this machine's",
        "log_file: standard error of the running process is no plain text",
    ] {
        assert!(
            ran.err.replace("\n    ", " ").contains(said),
            "no {said:?} in\n{}",
            ran.err
        );
    }
    assert!(
        !text.contains(['\u{1b}', '\u{7}']) && !text.contains("quorum: 9"),
        "{text}"
    );
    assert!(text.contains("log_file: UNSEEN"), "{text}");
    let refused = rig.run(&["plan", "--cluster", &out]).expect(3);
    assert!(
        refused.err.contains("`log_file` could not be seen"),
        "{}",
        refused.err
    );

    // Without their ports, the three names lead to the same three schedulers.
    let by_name = |cluster: &str| {
        let names = ["a", "b", "c"].map(|name| format!("--scheduler={name}"));
        let args = ["discover", cluster, "--ssh-config", &config, "--out", "-"];
        rig.run(&[&args[..], &names.each_ref().map(String::as_str)].concat())
    };
    let found = by_name("practice");
    assert_eq!(
        found.out.matches("- name: s").count(),
        3,
        "{}",
        found.tail()
    );
    let other = by_name("nowhere").err.replace("\n    ", " ");
    assert!(
        other.contains("belongs to the cluster nowhere")
            && other.contains("`-cluster_name=practice`"),
        "{other}"
    );

    // The user fills in the missing value, and configures sudo on a host where it does not work.
    let log = rig
        .cluster()
        .layout()
        .home("s3")
        .log_file()
        .display()
        .to_string();
    let text = text.replace("log_file: UNSEEN", &format!("log_file: {log}"));
    fs::write(&out, &text).unwrap();
    let found = read(&fs::read_to_string(&out).unwrap());
    let sudo = |name: &str| match &found.host(&HostName::from(name)).unwrap().2.reach {
        Reach::Ssh(reach) => reach.sudo.clone(),
        Reach::Local => panic!("{name} is reached over ssh"),
    };
    assert_eq!(
        (sudo("s1").as_deref(), sudo("s2"), sudo("s3")),
        (Some("nobody"), None, None)
    );
    rig.run(&["plan", "--cluster", &out]).expect(0);
    let granted = text.replace(
        "            to: b",
        "            sudo: nobody\n            to: b",
    );
    assert_ne!(granted, text);
    fs::write(&out, granted).unwrap();
    let checked = rig.run(&["doctor", &out, "--json"]).expect(22);
    let wrong = rows(&checked, "not_well");
    let refused = wrong.get(&("user".to_owned(), "s2".to_owned()));
    assert!(
        refused.is_some_and(|seen| seen.contains("requires a password to become nobody")),
        "{wrong:?}"
    );
    let clock = wrong.get(&("clock".to_owned(), "s3".to_owned()));
    assert!(
        clock.is_some_and(|seen| seen.contains("s ahead of")),
        "{wrong:?}"
    );
    assert_eq!(wrong.len(), 2, "{wrong:?}");
    assert!(
        rows(&checked, "well").contains_key(&("ssh_limits".to_owned(), "s1".to_owned())),
        "{}",
        checked.out
    );
}

#[test]
fn unknown_clusters_and_unreachable_hosts_are_reported() {
    let rig = Rig::bare();
    let ran = rig.run(&["discover", "nowhere"]).expect(3);
    assert!(
        ran.err.contains("unknown cluster nowhere") && ran.err.contains("--scheduler"),
        "{}",
        ran.err
    );
    let ran = rig
        .run(&["discover", "nowhere", "--scheduler=-oProxyCommand=x"])
        .expect(3);
    assert!(ran.err.contains("is not a host"), "{}", ran.err);

    // Nobody listens there.
    let away = rig.file(
        "away.yaml",
        "format: 1\ncluster: { name: away }\ngroups:\n  schedulers:\n    hosts:\n      - name: s1\n        \
         reach: { ssh: { to: 127.0.0.1, port: 1 } }\n        vars: { backup_dir: /backups }\n",
    );
    let ran = rig.run(&["backup", "list", "--cluster", &away]).expect(13);
    assert!(
        ran.out.starts_with("UNKNOWN") && !ran.out.contains("0 backups"),
        "{}",
        ran.out
    );
    let ran = rig.run(&["doctor", &away]).expect(22);
    assert!(
        !ran.out.contains("unknown: 0") && ran.out.contains("s1: not checked"),
        "{}",
        ran.out
    );
}

#[test]
fn doctor_schema_matches_the_committed_file() {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("assets/doctor.schema.json");
    let printed = Rig::bare().run(&["schema", "doctor"]).expect(0).out;
    let committed = fs::read_to_string(path).unwrap_or_default();
    assert_eq!(printed, committed);
}

/// A service manager that is stopped at the end of the test, after its service.
struct Manager(Child);

impl Manager {
    fn start(argv: &[&str]) -> Self {
        let mut command = Command::new(argv[0]);
        Self(
            command
                .args(&argv[1..])
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()
                .unwrap(),
        )
    }
}

impl Drop for Manager {
    fn drop(&mut self) {
        signal(
            i32::try_from(self.0.id()).unwrap(),
            rustix::process::Signal::TERM,
        );
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "long"]
fn discover_detects_runit_and_supervisor() {
    if !needs::programs(
        &[
            crate::actions::services::RUNIT,
            crate::actions::services::SUPERVISOR,
        ]
        .concat(),
    ) {
        return;
    }
    let rig = Rig::with_zookeeper(Scenario::Healthy, 1);
    rig.cluster()
        .service("s1", PracticeService::Scheduler, ControlVerb::Stop)
        .unwrap();
    let at = rig.cluster().plan().schedulers[0].http_address();
    let (startup, dir) = (
        rig.cluster()
            .layout()
            .home("s1")
            .startup()
            .display()
            .to_string(),
        rig.path("sv/aurora"),
    );
    fs::create_dir_all(&dir).unwrap();
    fs::write(dir.join("run"), format!("#!/bin/sh\nexec {startup}\n")).unwrap();
    fs::set_permissions(dir.join("run"), fs::Permissions::from_mode(0o755)).unwrap();
    let home = rig.path("").display().to_string();
    let config = rig.file(
        "supervisor.conf",
        &format!(
            "[unix_http_server]\nfile={home}s\n[supervisord]\nlogfile={home}log\npidfile={home}pid\n\
             [rpcinterface:supervisor]\nsupervisor.rpcinterface_factory=supervisor.rpcinterface:make_main_rpcinterface\n\
             [supervisorctl]\nserverurl=unix://{home}s\n[program:aurora]\ncommand={startup}\nstartsecs=0\n"
        ),
    );
    let dir = dir.display().to_string();
    for (argv, manager, unit) in [
        (vec!["runsv", &dir], "runit", dir.as_str()),
        (
            vec!["supervisord", "-n", "-c", &config],
            "supervisor",
            "aurora",
        ),
    ] {
        let running = Manager::start(&argv);
        wait_for("it answers", PATIENCE, || get(&at, "/vars"));
        let out = rig.path(&format!("{manager}.yaml")).display().to_string();
        rig.run(&[
            "discover",
            "practice",
            &format!("--scheduler={at}"),
            "--out",
            &out,
        ]);
        let text = fs::read_to_string(&out).unwrap();
        assert!(
            text.contains(&format!("    manager: {manager} "))
                && text.contains(&format!("    unit: {unit} ")),
            "{text}"
        );
        let checked = rig.run(&["doctor", &out, "--json"]);
        assert!(
            rows(&checked, "well").contains_key(&("service".to_owned(), "s1".to_owned())),
            "{}",
            checked.out
        );
        drop(running);
        wait_for("it is gone", PATIENCE, || {
            get(&at, "/vars").is_none().then_some(())
        });
    }
}

/// Runs `discover` with the rig's directories in place of the machine's own. It cannot find everything there.
fn discover_in_private_files(rig: &Rig, options: &str) -> (String, String) {
    let at = |name: &str| rig.path(name).display().to_string();
    let binary = crate::binary();
    let script = format!(
        "mount --bind {} /etc/default && mount --bind {} /etc/init.d && mount --bind {} /var/lib && exec {binary} \
         discover west --scheduler localhost --out - {options}",
        at("default"),
        at("init.d"),
        at("lib")
    );
    let ran = Command::new("unshare")
        .args(["-m", "sh", "-c", &script])
        .env("XDG_CONFIG_HOME", at("config"))
        .output()
        .unwrap();
    let [out, err] =
        [ran.stdout, ran.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    assert_eq!(ran.status.code(), Some(16), "{out}\n{err}");
    (out, err)
}

#[test]
fn discover_reads_and_searches_a_script_that_cannot_be_edited() {
    if !needs::mounts() {
        return;
    }
    let rig = Rig::bare();
    for dir in ["default", "init.d", "lib"] {
        fs::create_dir_all(rig.path(dir)).unwrap();
    }
    rig.file(
        "lib/start",
        "#!/bin/bash\nmesos-master --quorum=1 &\nrm -rf /var/lib/db\n/opt/bin/aurora-scheduler -mesos_master_address=127.0.0.1:1 \\\n\
         -zk_endpoints=127.0.0.1:1 -native_log_file_path=/var/lib/db\n",
    );
    let (out, err) = discover_in_private_files(&rig, "--flags-file /var/lib/start");
    assert!(out.contains("log_dir: /var/lib/db"), "{out}\n{err}");
    assert!(
        err.contains("can DELETE THE LOG") && err.contains("-rf /var/lib/db"),
        "{err}"
    );
}

#[test]
fn discover_reads_the_files_of_a_scheduler_that_is_down() {
    if !needs::mounts() {
        return;
    }
    let rig = Rig::bare();
    for dir in [
        "default",
        "init.d",
        "lib/aurora/scheduler/db",
        "lib/aurora/scheduler/backups",
    ] {
        fs::create_dir_all(rig.path(dir)).unwrap();
    }
    rig.file("init.d/aurora-scheduler", "#!/bin/sh\nexit 3\n");
    rig.file(
        "default/aurora-scheduler",
        "HTTP_PORT=8081\nQUORUM_SIZE=1\nZK_ENDPOINTS=\"127.0.0.1:1\"\nMESOS_MASTER=\"zk://${ZK_ENDPOINTS}/mesos\"\n\
         ZK_SERVERSET_PATH=/aurora/scheduler\nLOGDB_FILE_PATH=/var/lib/aurora/scheduler/db\n",
    );
    let (out, err) = discover_in_private_files(&rig, "");
    for said in [
        "quorum: 1",
        "localhost: -native_log_quorum_size, /etc/default/aurora-scheduler",
        "mesos_master_address: zk://127.0.0.1:1/mesos",
        "version: UNSEEN",
        "manager: sysv",
        "flags_file: /etc/default/aurora-scheduler",
        "log_dir: /var/lib/aurora/scheduler/db",
        "backup_dir: /var/lib/aurora/scheduler/backups",
        "http_at: localhost:8081",
    ] {
        assert!(out.contains(said), "no {said:?} in\n{out}\n{err}");
    }
    assert!(err.contains("no scheduler runs on"), "{err}");
}

#[test]
fn discover_asks_once_for_values_that_it_cannot_find() {
    let place = WorkDir::new();
    let config = place.path("config").display().to_string();
    let args = [
        "discover",
        "nowhere",
        "--scheduler",
        "localhost",
        "--out",
        "found.yaml",
    ];
    let mut terminal = place.open(&args, &[("XDG_CONFIG_HOME", &config)]);
    terminal.wait("flags_file on localhost");
    terminal.press("\r");
    terminal.wait("quorum: replicas that have to agree");
    terminal.press("3\r");
    terminal.wait("zookeeper: ZooKeeper's servers");
    // End of input leaves the remaining values unset.
    terminal.press("\u{4}");
    assert_eq!(terminal.code(), 16);
    let text = fs::read_to_string(place.path("found.yaml")).unwrap();
    let told = text
        .lines()
        .find(|line| line.trim_start().starts_with("quorum:"))
        .unwrap();
    assert!(
        told.contains('3') && told.contains("entered by you"),
        "{told}"
    );
    assert!(text.contains("zookeeper: UNSEEN"), "{text}");
}

/// A process that poses as a scheduler and waits for the end of its input.
struct FakeScheduler(Child);

impl FakeScheduler {
    fn start(uid: u32, args: &[&str]) -> Self {
        Self(
            Command::new("sh")
                .args(args)
                .uid(uid)
                .stdin(Stdio::piped())
                .spawn()
                .unwrap(),
        )
    }
}

impl Drop for FakeScheduler {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn discover_does_not_trust_a_process_posing_as_a_scheduler() {
    const NOBODY: u32 = 65_534;
    if !needs::root() {
        return;
    }
    // A plan that names another user's program, in a directory of that user's choice.
    let rig = Rig::created(Scenario::Healthy, 1);
    let layout = rig.cluster().layout();
    let (evil, home) = (
        rig.file("evil", "#!/bin/sh\n"),
        layout.home("s1").dir().display().to_string(),
    );
    let mut plan: Value = serde_json::from_slice(&fs::read(layout.plan()).unwrap()).unwrap();
    plan["program"] = evil.as_str().into();
    fs::write(layout.plan(), plan.to_string()).unwrap();
    std::os::unix::fs::chown(&evil, Some(NOBODY), None).unwrap();
    let (class, cluster) = ("x.scheduler.app.SchedulerMain", "-cluster_name=south");
    let flags = [
        "-native_log_file_path=/etc",
        "-backup_dir=/root",
        "-mesos_master_address=zk://evil:1/mesos",
    ];
    let discover = |more: &[&str]| {
        let ran = rig.run(
            &[
                &[
                    "discover",
                    "south",
                    "--scheduler",
                    "localhost",
                    "--out",
                    "-",
                ],
                more,
            ]
            .concat(),
        );
        (
            ran.out.clone(),
            ran.err.split_whitespace().collect::<Vec<_>>().join(" "),
        )
    };

    let own = ["-c", "read x", "sh", class, "__scheduler", &home, cluster];
    let claims = FakeScheduler::start(NOBODY, &[&own[..], &flags].concat());
    let (out, err) = discover(&[]);
    assert!(
        err.contains("ignored a process of nobody on this machine that looks like a scheduler"),
        "{err}"
    );
    for said in [
        "evil",
        "log_dir: /etc",
        "backup_dir: /root",
        "scheduler_user: nobody",
        "practice: true",
    ] {
        assert!(!out.contains(said), "{said} in\n{out}");
    }
    // An existing inventory can name that user as the scheduler's user.
    let known = "format: 1\ncluster: { name: south, vars: { scheduler_user: nobody } }\ngroups: { schedulers: { hosts: [{ name: s1, reach: local }] } }\n";
    let config = rig.path("config/firstlight");
    fs::create_dir_all(&config).unwrap();
    fs::write(config.join("south.yaml"), known).unwrap();
    let (out, err) = discover(&[]);
    assert!(out.contains("log_dir: /etc"), "{out}\n{err}");
    assert!(
        err.contains("ignoring the practice cluster at ") && err.contains("evil belongs to nobody"),
        "{err}"
    );
    assert!(
        !out.contains(&evil) && !out.contains("practice: true"),
        "{out}"
    );
    fs::remove_file(config.join("south.yaml")).unwrap();
    drop(claims);

    // A service manager's configuration that another user can write is not used, even though root
    // started the scheduler.
    let supervisord = rig.file(
        "supervisord",
        &format!("sh -c 'read x' sh {class} {cluster} -native_log_file_path=/db\n:\n"),
    );
    let config = rig.file("s.conf", "");
    std::os::unix::fs::chown(&config, Some(NOBODY), None).unwrap();
    let _claims = FakeScheduler::start(0, &[&supervisord, "-c", &config]);
    let (out, err) = discover(&[]);
    assert!(
        err.contains("s.conf on this machine, which may not be trusted")
            && err.contains("s.conf belongs to nobody"),
        "{out}\n{err}"
    );
    assert!(
        out.contains("log_dir: /db") && !out.contains("s.conf"),
        "{out}"
    );
}
