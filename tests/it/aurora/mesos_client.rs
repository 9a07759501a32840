//! Fetching the master's state, from masters and from servers that are not masters.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, sync::Arc, time::Duration};

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
};

use crate::{
    aurora::client::{Script, Server, http, run},
    aurora::tls::certificates,
};
use aurora_kinds::{
    client::mesos::{MasterError, MasterOptions, TaskCounter, fetch_state, find_master_url},
    master_state,
};
use runbook::inventory::{ApiConfig, PasswordSource};

const STATE: &str = r#"{"version":"1.4.0","id":"m-1","pid":"master@10.0.0.1:5050","leader":"master@10.0.0.1:5050",
    "frameworks":[{"id":"f-1","name":"Aurora","active":true,"connected":true,"tasks":[
    {"id":"t-1","name":"www/prod/hello","framework_id":"f-1","slave_id":"s-1","state":"TASK_RUNNING","resources":{"cpus":1,"mem":2,"disk":3}}]}],
    "completed_frameworks":[],"slaves":[{"id":"s-1","hostname":"host-1"}]}"#;

fn quick() -> MasterOptions {
    MasterOptions {
        connect_timeout: Duration::from_secs(2),
        read_timeout: Duration::from_millis(400),
        total_timeout: Duration::from_secs(8),
        bytes_max: 1 << 20,
        ..MasterOptions::default()
    }
}

fn redirect_to(location: &str) -> Script {
    Script::Say(http(
        "307 Temporary Redirect",
        &format!("Location: {location}\r\n"),
        "",
    ))
}

fn state() -> Script {
    Script::Say(http("200 OK", "Content-Type: application/json\r\n", STATE))
}

#[test]
fn a_redirect_to_the_leading_master_is_followed_and_reported() {
    let leader = Server::start(vec![state()]);
    let at = leader.url.trim_start_matches("http:").to_owned();
    let follower = Server::start(vec![redirect_to(&format!("{at}/state"))]);
    let fetched = run(fetch_state(&follower.url, &quick())).unwrap();
    assert_eq!(fetched.state.aurora_frameworks().count(), 1);
    assert_eq!(fetched.redirected_by, [format!("{}/state", follower.url)]);
    assert_eq!(fetched.url, format!("{}/state", leader.url));
    assert!(fetched.describe_source().contains("redirected by"));
    assert_eq!(fetched.bytes, STATE.len() as u64);
    let request = leader.requests().remove(0);
    assert!(
        request.starts_with("GET /state ")
            && !request.to_ascii_lowercase().contains("authorization"),
        "{request}"
    );
}

#[test]
fn the_next_master_is_tried_if_one_is_unreachable() {
    let leader = Server::start(vec![state()]);
    let found = run(master_state(
        &format!("http://127.0.0.1:1, {}", leader.url),
        Duration::from_secs(20),
    ))
    .unwrap();
    assert_eq!(found.aurora_frameworks().count(), 1);
    let error = run(master_state(
        "http://127.0.0.1:1,http://127.0.0.1:2",
        Duration::from_secs(20),
    ))
    .unwrap_err();
    assert!(
        error.contains("127.0.0.1:1/") && error.contains("127.0.0.1:2/"),
        "{error}"
    );
}

/// The response of a standby master of an old release. `leader` is its JSON member that names the leader.
fn standby(leader: &str) -> Script {
    let body = format!(
        r#"{{"version":"0.28.2","id":"m-2","pid":"master@10.0.0.2:5050",{leader}"frameworks":[],"completed_frameworks":[],"slaves":[]}}"#
    );
    Script::Say(http("200 OK", "Content-Type: application/json\r\n", &body))
}

#[test]
fn the_empty_state_of_a_standby_master_is_never_accepted() {
    let leader = Server::start(vec![state()]);
    let at = leader.url.trim_start_matches("http://");
    let follower = Server::start(vec![standby(&format!(r#""leader":"master@{at}","#))]);
    let fetched = run(fetch_state(&follower.url, &quick())).unwrap();
    assert_eq!(fetched.state.aurora_frameworks().count(), 1);
    assert_eq!(fetched.redirected_by, [format!("{}/state", follower.url)]);
    for nobody in [
        "",
        r#""leader":"","#,
        r#""leader":"master@","#,
        r#""leader":"master@u:p@127.0.0.1:1","#,
    ] {
        let follower = Server::start(vec![standby(nobody)]);
        let error = run(fetch_state(&follower.url, &quick())).unwrap_err();
        assert!(
            matches!(error, MasterError::NotLeading { .. }),
            "{nobody}: {error}"
        );
    }
    let follower = Server::start(vec![standby(r#""leader":"master@127.0.0.1:1","#)]);
    let error = run(fetch_state(&follower.url, &quick())).unwrap_err();
    assert!(matches!(error, MasterError::NoAnswer { .. }), "{error}");
}

#[test]
fn fetch_falls_back_to_state_json_for_old_masters() {
    let server = Server::start(vec![Script::Say(http("404 Not Found", "", "")), state()]);
    let fetched = run(fetch_state(&server.url, &quick())).unwrap();
    assert!(fetched.url.ends_with("/master/state.json") && fetched.redirected_by.is_empty());
}

#[test]
fn foreign_redirects_and_invalid_responses_are_refused() {
    let refused = |scripts: Vec<Script>| {
        let server = Server::start(scripts);
        run(fetch_state(&server.url, &quick())).unwrap_err()
    };
    for elsewhere in [
        "http://127.0.0.1:1/login",
        "https://127.0.0.1:1/state",
        "http://u:p@127.0.0.1:1/state",
        "/state?x=1",
        "",
        "/state",
    ] {
        let error = refused(vec![redirect_to(elsewhere)]);
        assert!(
            matches!(error, MasterError::BadRedirect { .. }),
            "{elsewhere}: {error}"
        );
    }
    let error = refused(vec![
        redirect_to("/master/state"),
        redirect_to("/state"),
        redirect_to("/master/state"),
    ]);
    assert!(error.to_string().contains("too many redirects"), "{error}");
    for body in [
        "<html>proxy</html>",
        "{}",
        "[]",
        "{\"frameworks\":[]}",
        "",
        "{\"version\":\"1.4.0\",\"frameworks\":[",
    ] {
        let error = refused(vec![Script::Say(http("200 OK", "", body))]);
        assert!(
            matches!(error, MasterError::NotAState { .. }),
            "{body}: {error}"
        );
    }
    let error = refused(vec![Script::Say(http("503 Service Unavailable", "", "x"))]);
    assert!(
        matches!(error, MasterError::Status { status: 503, .. }),
        "{error}"
    );
    let head = b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{\"frameworks\":[".to_vec();
    let error = refused(vec![Script::Flood(head, b" ".repeat(8000))]);
    assert!(matches!(error, MasterError::TooLarge { .. }), "{error}");
    let error = refused(vec![Script::Silence]);
    assert!(matches!(error, MasterError::NoAnswer { .. }), "{error}");
    let cut = format!(
        "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{}",
        STATE.len(),
        &STATE[..STATE.len() - 9]
    );
    let error = refused(vec![Script::Say(cut.into_bytes())]);
    assert!(matches!(error, MasterError::NoAnswer { .. }), "{error}");
    assert!(matches!(
        run(fetch_state("ftp://x", &quick())),
        Err(MasterError::BadUrl { .. })
    ));
}

fn say(body: &str) -> Script {
    Script::Say(http("200 OK", "", body))
}

fn counters(running: u64) -> Script {
    say(&format!(
        r#"{{"master/elected":1,"master/frameworks_active":1,"master/frameworks_inactive":0,"master/tasks_running":{running}}}"#
    ))
}

fn wants_login() -> Script {
    Script::Say(http("401 Unauthorized", "WWW-Authenticate: Basic\r\n", ""))
}

fn private_file(dir: &Path, name: &str, text: &str) -> String {
    let path = dir.join(name);
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    path.display().to_string()
}

/// `oncall:word` in an Authorization header.
const LOGIN: &str = "Basic b25jYWxsOndvcmQ=";

#[test]
fn the_inventorys_login_goes_only_to_its_master_and_only_on_request() {
    let dir = tempfile::tempdir().unwrap();
    let options = MasterOptions::from_api(&ApiConfig {
        master_user: Some("oncall".to_owned()),
        master_password: Some(PasswordSource::File(private_file(
            dir.path(),
            "password",
            "word\n",
        ))),
        netrc: Some(false),
        ..ApiConfig::default()
    });
    let master = Server::start(vec![wants_login(), state(), wants_login(), counters(1)]);
    let fetched = run(fetch_state(&master.url, &options)).unwrap();
    assert!(fetched.state.counters.is_some());
    let sent: Vec<_> = master
        .requests()
        .iter()
        .map(|request| request.contains(LOGIN))
        .collect();
    assert_eq!(sent, [false, true, false, true]);

    let master = Server::start(vec![wants_login(), wants_login()]);
    let error = run(fetch_state(&master.url, &options))
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("rejects the user \"oncall\" from the inventory"),
        "{error}"
    );

    let leader = Server::start(vec![wants_login()]);
    let standby = Server::start(vec![redirect_to(&format!("{}/state", leader.url))]);
    let by_name = standby.url.replace("127.0.0.1", "localhost");
    let error = run(fetch_state(&by_name, &options))
        .unwrap_err()
        .to_string();
    assert!(error.contains("add 127.0.0.1 to master_url"), "{error}");
    assert!(!leader.requests().concat().contains(LOGIN));
}

#[test]
fn the_login_for_a_master_can_come_from_netrc() {
    let dir = tempfile::tempdir().unwrap();
    let backup = testing::aurora::data("backups/scheduler-backup-2026-11-22-16-04");
    let impact = |master: &Server, netrc: &str| {
        let ran = std::process::Command::new(crate::binary())
            .args(["backup", "impact", "--json", "--master", &master.url])
            .arg(&backup)
            .env("NETRC", private_file(dir.path(), "netrc", netrc))
            .output()
            .unwrap();
        String::from_utf8(ran.stdout).unwrap()
    };
    let said = impact(
        &Server::start(vec![wants_login()]),
        "machine other login a password b",
    );
    assert!(said.contains("add `machine 127.0.0.1 login USER"), "{said}");
    let master = Server::start(vec![wants_login(), state()]);
    let said = impact(&master, "machine 127.0.0.1 login oncall password word");
    assert!(said.contains("f-1"), "{said}");
    assert!(master.requests()[1].contains(LOGIN));
}

#[test]
fn tasks_count_as_hidden_only_if_a_second_state_lacks_them_too() {
    let (tasks, second) = (r#""tasks":["#, r#"{"id":"t-2","state":"TASK_RUNNING"},"#);
    let grown = STATE.replace(tasks, &format!("{tasks}{second}"));
    for (again, after, hidden) in [(STATE, 2, 1), (grown.as_str(), 3, 0)] {
        let master = Server::start(vec![state(), counters(2), say(again), counters(after)]);
        let fetched = run(fetch_state(&master.url, &MasterOptions::default())).unwrap();
        assert_eq!(fetched.state.hidden_tasks(), hidden);
    }
}

#[test]
fn running_tasks_are_not_counted_until_all_agents_are_back() {
    let recorded = |name| say(&testing::aurora::recorded_state(name).to_string());
    let agents = |missing: &str| {
        say(&format!(
            r#"{{"slaves":[],"recovered_slaves":[{missing}]}}"#
        ))
    };
    let counter = TaskCounter::default();
    let (scripts, expected): (Vec<_>, Vec<_>) = [
        (
            vec![counters(0), recorded("site/state-before-the-agent-is-back")],
            None,
        ),
        (vec![counters(3), agents("{}")], None),
        (vec![counters(7), agents("")], Some(7)),
        // The agents are not asked for again.
        (vec![counters(8)], Some(8)),
        (vec![counters(0), recorded("1.11/plain-unreachable")], None),
        (
            vec![counters(0), recorded("1.11/after-power-loss")],
            Some(0),
        ),
    ]
    .into_iter()
    .unzip();
    let master = Server::start(scripts.into_iter().flatten().collect());
    for count in expected {
        assert_eq!(
            run(counter.count(&master.url, &MasterOptions::default())),
            count
        );
    }
}

/// Serves [`STATE`] over TLS. Returns the port, and the certificate of its authority.
async fn tls_master(name: &str) -> (u16, String) {
    let (authority, config) = certificates(name);
    (serve_tls(config).await, authority)
}

async fn serve_tls(config: tokio_rustls::rustls::ServerConfig) -> u16 {
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            if let Ok(mut stream) = acceptor.accept(stream).await {
                drop(stream.read(&mut [0; 4096]).await);
                drop(stream.write_all(&http("200 OK", "", STATE)).await);
                drop(stream.shutdown().await);
            }
        }
    });
    port
}

async fn ask_over_tls(port: u16, api: &ApiConfig) -> Result<(), String> {
    let url = format!("https://localhost:{port}");
    let fetched = fetch_state(&url, &MasterOptions::from_api(api)).await;
    fetched.map(drop).map_err(|error| error.to_string())
}

#[tokio::test]
async fn a_master_gets_the_inventorys_client_certificate_and_a_missing_one_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let (authority, config, own) = crate::aurora::tls::mutual("localhost", true);
    let port = serve_tls(config).await;
    let mut api = ApiConfig {
        ca_file: Some(private_file(dir.path(), "ca.pem", &authority)),
        ..ApiConfig::default()
    };
    let why = ask_over_tls(port, &api).await.unwrap_err();
    assert!(
        why.contains("requires a client certificate") && !why.contains("CIPHERS"),
        "{why}"
    );

    let foreign = crate::aurora::tls::mutual("localhost", true).2;
    api.master_cert_file = Some(private_file(dir.path(), "both.pem", &foreign.concat()));
    let why = ask_over_tls(port, &api).await.unwrap_err();
    assert!(why.contains("rejects api.master_cert_file"), "{why}");

    api.master_cert_file = Some(private_file(dir.path(), "cert.pem", &own[0]));
    api.master_key_file = Some(private_file(dir.path(), "key.pem", &own[1]));
    assert_eq!(ask_over_tls(port, &api).await, Ok(()));
}

#[tokio::test]
async fn a_certificate_with_only_a_common_name_counts_if_the_inventory_has_it() {
    use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
    use tokio_rustls::rustls::{ServerConfig, crypto::ring, pki_types::PrivateKeyDer};
    let [authority_key, key] = [(); 2].map(|()| KeyPair::generate().unwrap());
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = params.self_signed(&authority_key).unwrap().pem();
    let mut own = CertificateParams::default();
    own.distinguished_name.push(DnType::CommonName, "localhost");
    let own = own
        .signed_by(&key, &Issuer::new(params, authority_key))
        .unwrap();
    #[expect(deprecated, reason = "the program has the same provider")]
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()));
    let config = config
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth();
    let key = PrivateKeyDer::try_from(key.serialize_der()).unwrap();
    let port = serve_tls(
        config
            .with_single_cert(vec![own.der().clone()], key)
            .unwrap(),
    )
    .await;
    let dir = tempfile::tempdir().unwrap();
    let trusting = |pem: &str| ApiConfig {
        ca_file: Some(private_file(dir.path(), "ca.pem", pem)),
        ..ApiConfig::default()
    };
    let why = ask_over_tls(port, &trusting(&authority)).await.unwrap_err();
    assert!(why.contains("It has only a common name"), "{why}");
    for pem in [own.pem(), authority + &own.pem()] {
        assert_eq!(ask_over_tls(port, &trusting(&pem)).await, Ok(()));
    }
}

#[tokio::test]
async fn a_master_with_tls_is_recognised_and_checked_with_the_inventorys_authority() {
    let dir = tempfile::tempdir().unwrap();
    let trusting = |authority: &str| ApiConfig {
        ca_file: Some(private_file(dir.path(), "ca.pem", authority)),
        ..ApiConfig::default()
    };
    let (port, authority) = tls_master("localhost").await;
    let (address, name) = (format!("127.0.0.1:{port}"), format!("localhost:{port}"));
    let api = trusting(&authority);
    let url = find_master_url(&address, Some(&name), &api).await;
    assert_eq!(url, format!("https://{name}"));
    let options = MasterOptions::from_api(&api);
    fetch_state(&url, &options).await.unwrap();
    let error = fetch_state(&format!("http://{address}"), &options)
        .await
        .unwrap_err();
    assert!(error.to_string().contains("write https://"), "{error}");

    let other = MasterOptions::from_api(&trusting(&certificates("other").0));
    let error = fetch_state(&url, &other).await.unwrap_err();
    assert!(
        error.to_string().contains("invalid peer certificate"),
        "{error}"
    );

    let plain = Server::start(vec![say("")]);
    let address = plain.url.trim_start_matches("http://");
    assert_eq!(find_master_url(address, None, &api).await, plain.url);
}

#[tokio::test]
async fn a_failed_handshake_names_both_of_its_causes() {
    /// A TLS record with the fatal alert `handshake_failure`.
    const ALERT: [u8; 7] = [21, 3, 3, 0, 2, 2, 40];
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.write_all(&ALERT).await.unwrap();
        drop(stream.read_to_end(&mut Vec::new()).await);
    });
    let dir = tempfile::tempdir().unwrap();
    let options = MasterOptions::from_api(&ApiConfig {
        ca_file: Some(private_file(dir.path(), "ca.pem", &certificates("m1").0)),
        ..ApiConfig::default()
    });
    let error = fetch_state(&url, &options).await.unwrap_err();
    assert!(
        ["LIBPROCESS_SSL_CIPHERS=", "api.master_cert_file"]
            .iter()
            .all(|cause| error.to_string().contains(cause)),
        "{error}"
    );
}
