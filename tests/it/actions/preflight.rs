//! Problems that must be found before the first stop: the login to Aurora, and a master address in a file. Also the
//! states of ZooKeeper that decide whether a scheduler may start.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpListener,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::Command,
    sync::Arc,
    time::Duration,
};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{
    actions::services::script,
    aurora::client::{Script, Server, http, recording},
    aurora::kinds::run_check,
    aurora::zk,
    e2e::rig::{Rig, wait_for},
};
use actions::{
    Environment, Secrets,
    ensemble::{EnsembleAccess, EnsembleError, EnsembleReader},
};
use practice::Scenario;
use runbook::inventory::load_inventory;
use session::{EarlierOutputs, Finding, Report};

/// An address that refuses connections.
const DOWN: &str = "http://127.0.0.1:1";
const NO_LOGIN: &str = "{ netrc: false }";
const LOGIN: &str = "{ user: ada, password: { file: DIR/password } }";
const PATIENCE: Duration = Duration::from_mins(2);

/// Runs a check on this machine. `DIR` in the inventory's `api` stands for the directory.
fn check(dir: &Path, api: &str, kind: Value) -> Report {
    let api = api.replace("DIR", &dir.display().to_string());
    let yaml = format!(
        "format: 1\ncluster: {{ name: west, api: {api} }}\ngroups: {{ all: {{ hosts: [{{ name: s1, reach: local }}] }} }}\n"
    );
    let inventory = load_inventory("west.yaml", yaml.as_bytes()).unwrap();
    let stub = Path::new(crate::binary());
    let mut report = None;
    zk::run(async {
        let world = Environment::with_stub(Arc::new(inventory), Secrets::default(), Some(stub));
        report = Some(run_check(&world, kind, &EarlierOutputs::new()).await);
    });
    let report = report.unwrap();
    assert!(!format!("{report:?}").contains("sesame"), "{report:?}");
    report
}

/// Checks the login at a scheduler whose flags file has this mechanism.
fn check_login(api: &str, url: &str, mechanism: &str) -> Report {
    let dir = TempDir::new().unwrap();
    let (password, flags) = (dir.path().join("password"), dir.path().join("flags"));
    fs::write(&password, "sesame\n").unwrap();
    fs::set_permissions(&password, fs::Permissions::from_mode(0o600)).unwrap();
    let text = format!("-cluster_name=west\n-http_authentication_mechanism={mechanism}\n");
    fs::write(&flags, text).unwrap();
    script(
        &dir.path().join("no-ticket"),
        "#!/bin/sh\necho 'AuthError: 401 Client Error: Unauthorized'; exit 1\n",
    );
    let kind = json!({ "aurora_login": { "url": url, "file": flags } });
    check(dir.path(), api, kind)
}

#[track_caller]
fn assert_report(report: &Report, finding: Finding, says: &str) {
    assert!(
        report.finding == finding && report.seen.contains(says),
        "{report:?}"
    );
}

/// The answer to `queryRecovery` with a response code and a text.
fn reply(code: u8, text: &str) -> Vec<u8> {
    let response =
        json!({ "1": { "i32": code }, "6": { "lst": ["rec", 1, { "1": { "str": text } }] } });
    let message = json!([1, "queryRecovery", 2, 0, { "0": { "rec": response } }]);
    http("200 OK", "", &message.to_string())
}

#[test]
fn a_running_scheduler_is_asked_whether_the_login_may_restore() {
    use Finding::{Fails, Holds};
    let recorded = |who: &str| recording(&format!("401-basic-{who}-listBackups.json"));
    let negotiate = http("401 Unauthorized", "WWW-Authenticate: Negotiate\r\n", "");
    for (api, answer, mechanism, finding, says) in [
        (NO_LOGIN, recorded("anon"), "NONE", Fails, "`cluster.api`"),
        (
            LOGIN,
            recorded("wrongpw"),
            "BASIC",
            Fails,
            "rejects the password of ada",
        ),
        (
            LOGIN,
            reply(4, "Subject ada lacks permission"),
            "BASIC",
            Fails,
            "ada may not restore",
        ),
        (
            LOGIN,
            reply(2, "No backup loaded."),
            "BASIC",
            Holds,
            "allows",
        ),
        (
            LOGIN,
            reply(6, "Storage is not READY"),
            "BASIC",
            Holds,
            "allows",
        ),
        (NO_LOGIN, negotiate, "NONE", Fails, "kinit"),
        (NO_LOGIN, recorded("root"), "NONE", Holds, "allows"),
        // The restore restarts the scheduler with the flags in the file.
        (
            NO_LOGIN,
            recorded("root"),
            "BASIC",
            Fails,
            "require a password",
        ),
    ] {
        let server = Server::start(vec![Script::Say(answer)]);
        assert_report(&check_login(api, &server.url, mechanism), finding, says);
        let requests = server.requests().concat();
        assert!(requests.contains("\"queryRecovery\"") || requests.contains("\"listBackups\""));
    }
}

#[test]
fn a_scheduler_that_is_down_fails_the_login_check_only_by_its_flags() {
    use Finding::{Fails, Holds};
    let tool = |name: &str| format!("{{ via: aurora_admin, command: [DIR/{name}] }}");
    for (api, mechanism, finding, tested, says) in [
        (NO_LOGIN, "NONE", Holds, Some("yes"), "require no login"),
        (LOGIN, "BASIC", Holds, Some("no"), "could not be tested"),
        (NO_LOGIN, "OTHER", Holds, Some("no"), "it is unknown"),
        (NO_LOGIN, "basic", Fails, None, "Firstlight has none"),
        (LOGIN, "NEGOTIATE", Fails, None, "via: aurora_admin"),
        (
            &LOGIN.replace("/password", "/gone"),
            "BASIC",
            Fails,
            None,
            "/gone",
        ),
        (&tool("no-ticket"), "NEGOTIATE", Fails, None, "kinit"),
        (&tool("missing"), "NEGOTIATE", Fails, None, "Install it"),
    ] {
        let report = check_login(api, DOWN, mechanism);
        assert_report(&report, finding, says);
        assert_eq!(report.outputs["tested"].as_str(), tested, "{report:?}");
    }
}

#[test]
#[ignore = "long"]
fn doctor_says_where_a_missing_password_belongs() {
    let rig = Rig::created(Scenario::Healthy, 1);
    let flags = rig.cluster().layout().home("s1").flags_file();
    let extra = "EXTRA_SCHEDULER_ARGS=\"";
    let with_login = format!("{extra}-http_authentication_mechanism=BASIC ");
    let text = fs::read_to_string(&flags).unwrap();
    fs::write(&flags, text.replace(extra, &with_login)).unwrap();
    let ran = Command::new(crate::binary())
        .args(["doctor", &rig.inventory(), "--json"])
        .env("NETRC", rig.path("no-netrc"))
        .env("XDG_STATE_HOME", rig.state())
        .output()
        .unwrap();
    assert_eq!(ran.status.code(), Some(22));
    let result: Value = serde_json::from_slice(&ran.stdout).unwrap();
    let mut rows = result["rows"].as_array().unwrap().iter();
    let row = rows.find(|row| row["check"] == "login").unwrap();
    let seen = row["seen"].as_str().unwrap();
    assert!(
        row["state"] == "not_well" && seen.contains("~/.netrc"),
        "{row}"
    );
}

#[test]
fn a_master_address_is_read_from_its_file_and_never_quoted() {
    use Finding::{Fails, Holds, Unknown};
    let dir = TempDir::new().unwrap();
    let file = dir.path().join("zk");
    let address = format!("file://{}", file.display());
    let results = || {
        ["master_address", "master_at", "no_master_at"]
            .map(|key| check(dir.path(), NO_LOGIN, json!({ "port": { key: address } })).finding)
    };
    assert_eq!(results(), [Fails, Fails, Unknown], "it does not exist");
    let master = TcpListener::bind("127.0.0.1:0").unwrap();
    let invalid = [Fails, Fails, Unknown];
    for (text, expected) in [
        (
            format!("{}\n", master.local_addr().unwrap()),
            [Holds, Holds, Fails],
        ),
        (
            "zk://ada:sesame@127.0.0.1:1/mesos\n".to_owned(),
            [Holds, Fails, Holds],
        ),
        ("zk://ada:sesame/x@127.0.0.1:1/mesos".to_owned(), invalid),
        ("zk://ada:1/sesame@127.0.0.1:1/mesos".to_owned(), invalid),
        ("ada:sesame@127.0.0.1:1".to_owned(), invalid),
        (String::new(), invalid),
        (address.clone(), invalid),
    ] {
        fs::write(&file, &text).unwrap();
        assert_eq!(results(), expected, "{text}");
    }
}

/// A server that opens no session, and answers `srvr` with these bytes. Without them it stays silent.
fn zookeeper(answer: Option<&'static [u8]>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let at = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        let mut silent = Vec::new();
        for mut stream in listener.incoming().flatten() {
            let mut word = [0; 4];
            let is_asked = stream.read_exact(&mut word).is_ok() && word == *b"srvr";
            match answer {
                Some(answer) if is_asked => drop(stream.write_all(answer)),
                None if is_asked => silent.push(stream),
                _ => {}
            }
        }
    });
    at
}

const NOT_SERVING: &[u8] = b"This ZooKeeper instance is not currently serving requests\n";
const READ_ONLY: &[u8] = b"Zookeeper version: 3.8.0\nMode: read-only\nNode count: 5\n";
const FOLLOWER: &[u8] = b"Zookeeper version: 3.8.0\nMode: follower\n";

#[test]
fn a_zookeeper_that_opens_no_session_is_explained() {
    for (answers, has_lost_quorum, says) in [
        (
            &[Some(READ_ONLY)] as &[_],
            true,
            "has no quorum, and is read-only",
        ),
        (&[Some(NOT_SERVING), None], true, "has no quorum"),
        (
            &[Some(NOT_SERVING), Some(FOLLOWER)],
            false,
            "works (follower)",
        ),
        (
            &[None],
            false,
            "or it expects TLS, which Firstlight does not support",
        ),
        (
            &[Some(b"\x15\x03\x03\x00\x02\x02\x50")],
            false,
            "expects TLS",
        ),
    ] {
        let servers: Vec<String> = answers.iter().copied().map(zookeeper).collect();
        let access = EnsembleAccess::anonymous(&servers.join(",")).unwrap();
        // A busy machine can miss the short time for the question.
        let error = wait_for(says, PATIENCE, || {
            let mut error = None;
            zk::run(async {
                error = EnsembleReader::open(&access, Duration::from_secs(2))
                    .await
                    .err();
            });
            error.filter(|error| error.to_string().contains(says))
        });
        assert_eq!(
            matches!(error, EnsembleError::NoQuorum(_)),
            has_lost_quorum,
            "{error}"
        );
    }
}

#[test]
fn a_lost_quorum_makes_the_master_unknown_but_an_unreadable_zookeeper_does_not() {
    let dir = TempDir::new().unwrap();
    for (answer, finding, says) in [
        (
            Some(NOT_SERVING),
            Finding::Unknown,
            "until ZooKeeper has a quorum",
        ),
        (None, Finding::Holds, "it is unknown whether a master leads"),
    ] {
        let kind = json!({ "port": { "master_at": format!("zk://{}/mesos", zookeeper(answer)) } });
        let report = wait_for(says, PATIENCE, || {
            Some(check(dir.path(), NO_LOGIN, kind.clone()))
                .filter(|report| report.seen.contains(says))
        });
        assert_eq!(report.finding, finding, "{report:?}");
    }
}
