//! Fetching the master's state, from masters and from servers that are not masters.

use crate::aurora_client::{Script, Server, http, run};
use firstlight::{
    actions::master_state,
    client::mesos::{MasterError, MasterOptions, fetch_state},
};
use std::time::Duration;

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
