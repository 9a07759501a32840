//! Firstlight reads stopped schedulers, however they were installed, and asks for little.

use std::{fs, os::unix::fs::PermissionsExt as _, process::Command};

use super::rig::Rig;
use crate::ui::terminal::WorkDir;
use runbook::inventory::load_inventory;
use testing::needs;

const FLAGS: &str = "-cluster_name=west -http_port=1 -zk_endpoints=127.0.0.9:1 -mesos_master_address=127.0.0.9:1 -serverset_path=/leader \
    -native_log_quorum_size=1 -native_log_zk_group_path=/replicas -native_log_file_path=/opt/db -backup_dir=/opt/backups";

const NOBODY: &str = "127.0.0.9:1";

/// A path and its text. `FLAGS…` stands for the flags.
type File = (&'static str, &'static str);

const LAUNCHER: File = (
    "/opt/aurora/bin/aurora-scheduler",
    "#!/bin/sh\ntouch /opt/ran\nCLASSPATH=$TOP/lib/aurora-api-0.1.0.jar:$TOP/lib/aurora-0.16.0.jar\n",
);
const SYSTEMCTL: File = (
    "/opt/bin/systemctl",
    "#!/bin/sh\nfor unit; do :; done\ncd /etc/systemd/system\necho FragmentPath=$PWD/$unit.service DropInPaths= $(ls $PWD/$unit.service.d/*)\n",
);
const DEFAULTS: File = (
    "/etc/default/aurora-scheduler",
    "CLUSTER_NAME=west\nHTTP_PORT=1\nQUORUM_SIZE=1\nZK_ENDPOINTS=127.0.0.9:1\nMESOS_MASTER=127.0.0.9:1\nZK_SERVERSET_PATH=/leader\nZK_LOGDB_PATH=/replicas\nLOGDB_FILE_PATH=/opt/db\nBACKUP_DIR=/opt/backups\n",
);
const SYSCONFIG: File = (
    "/etc/sysconfig/aurora",
    "#!/bin/bash\nexport TZ=UTC\nAURORA_FLAGS=(\nFLAGS…\n)\n",
);
const SCRIPT: File = (
    "/opt/aurora/run",
    "#!/bin/bash\ntouch /opt/ran\ntop=/opt/aurora\nall=(FLAGS…)\nexec \"$top/bin/aurora-scheduler\" \"${all[@]}\"\n",
);
const READS_DEFAULTS: File = (
    SCRIPT.0,
    "#!/bin/bash\n. /etc/default/aurora-scheduler\nexec /opt/aurora/bin/aurora-scheduler -mesos_master_address=$MESOS_MASTER\n",
);
const READS_SYSCONFIG: File = (
    "/opt/aurora/startup",
    "#!/bin/bash\n. /etc/sysconfig/aurora\nexec /opt/aurora/bin/aurora-scheduler \"${AURORA_FLAGS[@]}\"\n",
);
const UNIT: File = (
    "/etc/systemd/system/planner.service",
    "[Service]\nUser=games\nExecStart=/bin/bash /opt/aurora/run\n",
);
const RPM_UNIT: File = (
    UNIT.0,
    "[Service]\nUser=games\nExecStart=/opt/aurora/startup\n",
);
const JOB: &str = "/etc/init/aurora-scheduler.conf";

/// The files, with the flags file first. Then the manager, the unit, the user and the log.
const LAYOUTS: &[(&[File], &str)] = &[
    (
        &[DEFAULTS, READS_DEFAULTS, UNIT],
        "systemd planner games journal:planner",
    ),
    (
        &[
            DEFAULTS,
            READS_DEFAULTS,
            (JOB, "respawn\nsetuid games\nexec /opt/aurora/run\n"),
        ],
        "upstart aurora-scheduler games /var/log/upstart/aurora-scheduler.log",
    ),
    (
        &[SYSCONFIG, READS_SYSCONFIG, RPM_UNIT],
        "systemd planner games journal:planner",
    ),
    (
        &[
            SYSCONFIG,
            READS_SYSCONFIG,
            (
                "/etc/init.d/aurora",
                "#!/bin/bash\nname=aurora\ncase $1 in start) daemon /opt/$name/startup ;; esac\n",
            ),
            ("/var/log/aurora/aurora.log", ""),
            ("/var/log/aurora/aurora-error.log", ""),
        ],
        "sysv aurora daemon /var/log/aurora/aurora-error.log",
    ),
    (
        &[(
            UNIT.0,
            "[Service]\nExecStart=/opt/aurora/bin/aurora-scheduler FLAGS…\n",
        )],
        "systemd planner daemon journal:planner",
    ),
    (
        &[(
            JOB,
            "respawn\nenv TOP=/opt/aurora\nexec $TOP/bin/aurora-scheduler FLAGS…\n",
        )],
        "upstart aurora-scheduler daemon /var/log/upstart/aurora-scheduler.log",
    ),
    // The package's settings are there, but not in use.
    (
        &[SCRIPT, UNIT, DEFAULTS],
        "systemd planner games journal:planner",
    ),
    (
        &[
            SCRIPT,
            SYSCONFIG,
            READS_SYSCONFIG,
            RPM_UNIT,
            (
                "/etc/systemd/system/planner.service.d/own.conf",
                "[Service]\nExecStart=\nExecStart=/opt/aurora/run\n",
            ),
        ],
        "systemd planner games journal:planner",
    ),
    (
        &[
            SCRIPT,
            (
                "/etc/supervisord.conf",
                "[program:web]\ncommand=/opt/web\nuser=mail\n[program:planner]\ncommand = /opt/aurora/run\nuser = games ; not root\nredirect_stderr=true\nstdout_logfile=/opt/%(program_name)s.log\n",
            ),
        ],
        "supervisor planner games /opt/planner.log",
    ),
];

/// Returns Firstlight on a machine that has only these files. `servers` are ZooKeeper and the master.
fn on_machine(rig: &Rig, files: &[File], servers: [&str; 2], arguments: &str) -> Command {
    for dir in ["opt/db", "opt/backups", "etc", "var/log"] {
        fs::create_dir_all(rig.path(dir)).unwrap();
    }
    for (path, text) in [
        LAUNCHER,
        SYSTEMCTL,
        ("/opt/bin/initctl", "#!/bin/sh\ncase $1 in version) echo 'init (upstart 1.12.1)' ;; *) echo $2 stop/waiting ;; esac\n"),
        ("/opt/bin/journalctl", "#!/bin/sh\n"),
        ("/opt/bin/docker", "#!/bin/sh\n"),
    ]
    .iter()
    .chain(files)
    {
        let path = rig.path(path.trim_start_matches('/'));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(
            &path,
            text.replace("FLAGS…", FLAGS)
                .replacen(NOBODY, servers[0], 1)
                .replace(&format!("={NOBODY}"), &format!("={}", servers[1])),
        )
        .unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }
    let script = format!(
        "set -e; cp -RH /etc/passwd /etc/group /etc/hosts /etc/alternatives etc; chown daemon opt/db; chmod -R go-w opt etc
         touch firstlight; mount --bind \"$0\" firstlight; for dir in etc opt var/log; do mount --bind $dir /$dir; done
         if [ -d opt/open ]; then chmod 777 opt/open; fi
         printf systemd > /proc/1/comm; PATH=/opt/bin:$PATH ./firstlight {arguments}; exit"
    );
    let mut command = Command::new("unshare");
    command
        .args([
            "--mount",
            "--pid",
            "--fork",
            "--mount-proc",
            "sh",
            "-c",
            &script,
            crate::binary(),
        ])
        .current_dir(rig.path(""))
        .env("XDG_CONFIG_HOME", rig.path("config"))
        .env("XDG_STATE_HOME", rig.state());
    command
}

/// Returns the inventory and the messages.
fn discover(files: &[File], options: &str) -> (String, String) {
    let rig = Rig::bare();
    let ran = on_machine(
        &rig,
        files,
        [NOBODY; 2],
        &format!("discover west --scheduler localhost --out - {options}"),
    )
    .output()
    .unwrap();
    assert!(!rig.path("opt/ran").exists());
    let said = String::from_utf8(ran.stderr).unwrap();
    (
        String::from_utf8(ran.stdout).unwrap(),
        said.split_whitespace().collect::<Vec<_>>().join(" "),
    )
}

#[test]
#[ignore = "long"]
fn each_layout_reaches_the_diagnosis_with_enter_alone() {
    if !needs::mounts() || !needs::zookeeper() {
        return;
    }
    let site = Rig::with_zookeeper(practice::Scenario::WipedLog, 1);
    let plan = site.cluster().plan();
    let (zookeeper, master) = (
        plan.zookeeper().unwrap(),
        format!("127.0.0.1:{}", plan.master_port),
    );
    let backups = site.cluster().layout().home("s1").backup_dir();
    let backup = fs::read_dir(backups)
        .unwrap()
        .map(|file| file.unwrap().path())
        .max()
        .unwrap();
    for (files, expected) in LAYOUTS {
        let rig = Rig::bare();
        let log_file = expected
            .rsplit(' ')
            .next()
            .filter(|file| file.starts_with('/'))
            .map(|file| (file, ""));
        let mut command = on_machine(
            &rig,
            &[files, log_file.as_slice()].concat(),
            [&zookeeper, &master],
            &format!(
                "start --plain --host localhost --backup {} 2>&1",
                backup.display()
            ),
        );
        let (_, said) = crate::driver::plain::answered_seeing(&mut command, |said| {
            (said.contains("(recommended)") || said.ends_with("?\n")).then_some(":quit")
        });
        assert!(
            said.contains("The replicated log is lost") && said.contains("the backup alone"),
            "{expected}: {said}"
        );
        assert!(!rig.path("opt/ran").exists());
        let text = fs::read_to_string(rig.path("config/firstlight/west.yaml")).unwrap();
        load_inventory("found", text.as_bytes())
            .unwrap_or_else(|why| panic!("{expected}: {why}\n{text}\n{said}"));
        let values = [
            "flags_file:",
            "log_dir:",
            "version:",
            "manager:",
            "unit:",
            "scheduler_user:",
            "log_file:",
        ]
        .map(|key| {
            text.split_whitespace()
                .skip_while(|word| *word != key)
                .nth(1)
                .unwrap()
        });
        assert_eq!(
            values.join(" "),
            format!("{} /opt/db 0.16.0 {expected}", files[0].0),
            "{said}"
        );
    }
}

#[test]
#[ignore = "long"]
fn a_rejected_file_is_explained_and_can_be_named() {
    if !needs::mounts() {
        return;
    }
    let open = [
        ("/opt/open/aurora", SCRIPT.1),
        (UNIT.0, "[Service]\nExecStart=/opt/open/aurora\n"),
    ];
    for (files, options, expected) in [
        (&open[..], "", "other users may write /opt/open"),
        (
            &[SCRIPT, UNIT],
            "--flags-file /opt/typo",
            "/opt/typo on this machine: there is no such file",
        ),
        (
            &[(DEFAULTS.0, "HTTP_PORT=1\n")],
            "",
            "it does not set -mesos_master_address",
        ),
        (
            &[SCRIPT, UNIT, ("/etc/systemd/system/east.service", UNIT.1)],
            "",
            "east, planner",
        ),
    ] {
        let (text, said) = discover(files, options);
        assert!(
            text.contains("flags_file: UNSEEN") && said.contains(expected),
            "{text}\n{said}"
        );
    }
    let (text, said) = discover(&open, "--flags-file /opt/open/aurora");
    assert!(
        text.contains("log_dir: /opt/db") && !text.contains("UNSEEN"),
        "{text}\n{said}"
    );
}

#[test]
#[ignore = "long"]
fn the_flags_file_answers_most_questions_and_no_answer_is_lost() {
    let place = WorkDir::new();
    let [config, flags] = ["config", "flags"].map(|name| place.path(name).display().to_string());
    fs::write(&flags, FLAGS.replace("=west -http_port=1", "=nowhere")).unwrap();
    let mut terminal = place.open(
        &[
            "discover",
            "nowhere",
            "--scheduler",
            "localhost",
            "--out",
            "found.yaml",
        ],
        &[("XDG_CONFIG_HOME", &config)],
    );
    for (question, answers) in [
        ("flags_file on", "/typo"),
        ("keep /typo", &flags),
        ("scheduler_user:", "games"),
        ("version:", "newest"),
        ("must be a release", "r\r0.16.0"),
        ("http_port on", "1"),
        ("log_file on", "/opt/log"),
        ("manager:", "runit"),
        ("unit:", "planner"),
    ] {
        terminal.wait(question);
        terminal.press(&format!("{answers}\r"));
    }
    assert_eq!(terminal.code(), 14);
    let text = fs::read_to_string(place.path("found.yaml")).unwrap();
    let inventory = load_inventory("found", text.as_bytes()).unwrap();
    assert_eq!(inventory.cluster_var("manager"), None);
    for value in [
        "scheduler_user: games",
        "api_url: http://localhost:1/api",
        "manager: runit",
        "log_dir: /opt/db",
    ] {
        assert!(text.contains(value), "{value}: {text}");
    }
}

#[test]
#[ignore = "long"]
fn the_page_keeps_typed_answers_and_another_inventory() {
    let place = WorkDir::new();
    let [config, flags] = ["config", "flags"].map(|name| place.path(name).display().to_string());
    fs::write(
        &flags,
        FLAGS.replace("=west", "=nowhere").replace("/opt", &config),
    )
    .unwrap();
    let answer = |steps: &[(&str, &str)]| {
        let mut terminal = place.open(
            &["start", "aurora-restore-from-backup"],
            &[("XDG_CONFIG_HOME", &config)],
        );
        for (question, keys) in [("Which host", "localhost:1\r")].iter().chain(steps) {
            terminal.wait(question);
            terminal.press(keys);
        }
        terminal
    };
    let path = format!("{flags}\r");
    answer(&[
        ("No scheduler was recognised", "\r"),
        ("Not found: The file", &path),
        ("Not found: Aurora's release", "newest\r"),
        ("Not found: The user", "\u{3}"),
    ])
    .wait("continues with your answers");
    let other = place.path("config/firstlight/nowhere.yaml");
    fs::write(&other, "mine").unwrap();
    let mut terminal = answer(&[
        ("Not found: The user", "games\r"),
        ("Not found: The service manager", "monit\r"),
        ("does not know monit", "\u{15}commands\r"),
        ("command that starts", "echo start\r"),
        ("command that stops", "echo stop\r"),
        ("exits with 0", "exit 3\r"),
        ("Not found: The scheduler's log", "none\r"),
        ("> newest", "\u{15}0.16.0\r"),
    ]);
    terminal.wait("Save these values");
    std::thread::sleep(std::time::Duration::from_secs(1));
    for next in ["with other values", "consequences"] {
        terminal.press("\r");
        terminal.wait(next);
    }
    assert_eq!(fs::read_to_string(&other).unwrap(), "mine");
    let saved = fs::read_to_string(other.with_file_name("nowhere-2.yaml")).unwrap();
    assert!(
        saved.contains("version: 0.16.0") && saved.contains(r#"stop: ["sh","-c","echo stop"]"#),
        "{saved}"
    );
}

#[test]
#[ignore = "long"]
fn a_stopped_container_is_named_before_any_question() {
    if !needs::mounts() {
        return;
    }
    let docker = (
        "/opt/bin/docker",
        r#"#!/bin/sh
[ $1 != ps ] || exec echo 4f2a
echo '[{ "Name": "/planner", "Config": { "Image": "site/aurora-scheduler" } }]'
"#,
    );
    let rig = Rig::bare();
    let ran = on_machine(
        &rig,
        &[docker],
        [NOBODY; 2],
        "start --plain --host localhost 2>&1",
    )
    .output()
    .unwrap();
    let said = String::from_utf8(ran.stdout)
        .unwrap()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(
        said.contains("stopped container planner. Do NOT remove it") && said.contains("NO VOLUME"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn a_start_script_gets_the_variables_of_its_service() {
    if !needs::mounts() {
        return;
    }
    let script = (
        SCRIPT.0,
        "#!/bin/bash\n: ${TOP:=/default}\nexec /opt/aurora/bin/aurora-scheduler -mesos_master_address=127.0.0.9:1 -native_log_file_path=$TOP/db\n",
    );
    let systemctl = (
        SYSTEMCTL.0,
        "#!/bin/sh\ncase $* in *FragmentPath*) echo FragmentPath=/etc/systemd/system/planner.service ;; *ExecStart*) cat /opt/shown ;; esac\n",
    );
    let unit = |shown| {
        vec![
            UNIT,
            systemctl,
            ("/opt/shown", shown),
            ("/etc/own", "TOP=\"/file\"\n"),
        ]
    };
    let supervisor = vec![
        ("/etc/supervisord.conf", "[include]\nfiles = own/*.cfg\n"),
        (
            "/etc/own/a.cfg",
            "[program:planner]\ncommand: /opt/aurora/run\nenvironment = ZK=\"a,TOP=b\",\n  TOP=\"/program\" ; fast\n",
        ),
    ];
    for (mut files, expected) in [
        (
            unit("Environment=A=b TOP=/unit"),
            "log_dir: /unit/db # (read)",
        ),
        (
            unit("Environment=TOP=/unit\nEnvironmentFiles=/etc/own (ignore_errors=no)"),
            "log_dir: /file/db",
        ),
        (
            unit("Environment=\nExecStart={ argv[]=/bin/bash /opt/aurora/run ; }"),
            "log_dir: /default/db",
        ),
        (
            unit("Environment=\nExecStart={ argv[]=/opt/wrapper /opt/aurora/run ; }"),
            "it is /default/db log_dir: UNSEEN",
        ),
        (supervisor, "log_dir: /program/db"),
    ] {
        files.push(script);
        let (text, said) = discover(&files, "");
        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.contains("http://127.0.0.9:1 # (read)"), "{text}");
        assert!(words.contains(expected), "{expected}\n{text}\n{said}");
    }
}
