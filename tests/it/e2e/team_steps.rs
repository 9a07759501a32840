//! The manual's example of a team's steps, on the practice cluster, with a chat, a pager and a shop on loopback.

use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::TcpListener,
    os::unix::fs::PermissionsExt as _,
    process::Command,
    sync::{Arc, Mutex},
};

use super::rig::{RECOVERY_TIMEOUT, Rig, SHORT, answers, wait_for};
use crate::{driver::plain::answered_seeing, runbook::team::example};
use practice::Scenario;
use runbook::shipped::DEFAULT_RUNBOOK;
use session::Event;

const SCENARIO: Scenario = Scenario::LostQuorum;
/// The exit code of a session that has recovered the log, and needed no backup.
const RECOVERED: i32 = 9;
const TOKEN: &str = "the-token-of-the-webhook";
const SENT: [&str; 5] = [
    "a recovery of practice is under way",
    r#"POST /silences {"cluster":"practice","duration":"2h"}"#,
    "GET /health",
    "DELETE /silences/7",
    "practice is ",
];

/// A server that keeps each request as `METHOD PATH BODY`.
struct Services {
    url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Services {
    fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::new(Mutex::new(Vec::new()));
        let kept = Arc::clone(&requests);
        std::thread::spawn(move || {
            for stream in listener.incoming().take(100).flatten() {
                let mut reader = BufReader::new(&stream);
                let lines = reader.by_ref().lines().map_while(Result::ok);
                let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
                let length = head
                    .iter()
                    .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
                let mut request = head[0].replace("HTTP/1.1", "");
                reader
                    .take(length.unwrap_or(0))
                    .read_to_string(&mut request)
                    .unwrap();
                kept.lock().unwrap().push(request);
                let status = if head[0].starts_with("POST") {
                    201
                } else {
                    200
                };
                // Some servers repeat the path.
                write!(
                    &stream,
                    "HTTP/1.0 {status} OK\r\n\r\n{{\"id\": 7, \"asked\": {:?}}}",
                    head[0]
                )
                .unwrap();
            }
        });
        Self { url, requests }
    }

    /// Writes the example, and returns its path.
    fn team_file(&self, rig: &Rig, chat: &str) -> String {
        let secret = rig.file("webhook", &format!("{chat}/{TOKEN}\n"));
        fs::set_permissions(&secret, fs::Permissions::from_mode(0o600)).unwrap();
        let text = example()
            .replace("env: CHAT_WEBHOOK", &format!("file: {secret}"))
            .replace("https://pager.example", &self.url)
            .replace("https://shop.example", &self.url);
        rig.file("team.yaml", &text)
    }

    #[track_caller]
    fn assert_got(&self, expected: &[&str]) -> String {
        let got = self.requests.lock().unwrap();
        assert_eq!(got.len(), expected.len(), "{got:#?}");
        assert!(
            got.iter()
                .zip(expected)
                .all(|(got, part)| got.contains(part)),
            "{got:#?}"
        );
        got.last().cloned().unwrap_or_default()
    }
}

fn start(rig: &Rig, team: &str, more: &[&str]) -> super::rig::Running {
    let run = [
        "run",
        DEFAULT_RUNBOOK,
        "--cluster",
        &rig.inventory(),
        "--answers",
        &answers(SCENARIO),
        "--team-steps",
        team,
    ];
    rig.start(&[&run, more].concat())
}

fn assert_no_record_has_the_secret(rig: &Rig) {
    let found = Command::new("grep")
        .args(["-r", TOKEN])
        .arg(rig.state())
        .output()
        .unwrap();
    assert_eq!(found.status.code(), Some(1), "{found:?}");
}

#[test]
#[ignore = "long"]
fn the_example_runs_to_the_end_and_a_dry_run_sends_nothing() {
    let rig = Rig::up(SCENARIO, 3);
    let services = Services::start();
    let team = services.team_file(&rig, &services.url);
    let dry = start(&rig, &team, &["--dry-run", "--verbose"]).wait(RECOVERY_TIMEOUT);
    assert!(dry.out.contains("Silence the pager"), "{}", dry.tail());
    rig.run(&["doctor", &rig.inventory(), "--team-steps", &team]);
    services.assert_got(&[]);
    start(&rig, &team, &[])
        .wait(RECOVERY_TIMEOUT)
        .expect(RECOVERED);
    assert!(services.assert_got(&SENT).contains("practice is UP"));
    assert!(rig.report().contains("Check the shop"));
    assert_no_record_has_the_secret(&rig);
}

#[test]
#[ignore = "long"]
fn an_abort_lifts_the_silence_and_tells_the_chat() {
    let rig = Rig::up(SCENARIO, 3);
    let services = Services::start();
    let team = services.team_file(&rig, &services.url);
    let mut command = Command::new(crate::binary());
    command.args([
        "start",
        "--plain",
        "--cluster",
        &rig.inventory(),
        "--team-steps",
        &team,
    ]);
    let (_, said) = answered_seeing(command.env("XDG_STATE_HOME", rig.state()), |said| {
        said.lines()
            .last()?
            .starts_with("Type: copy the log")
            .then_some(":abort the \"disk\" is back")
    });
    let last = services.assert_got(&SENT);
    assert!(
        last.contains("is DOWN") && last.contains(r#"the \"disk\" is back"#),
        "{last}\n{said}"
    );
}

#[test]
#[ignore = "long"]
fn a_resume_after_a_kill_keeps_the_steps_and_repeats_none() {
    let rig = Rig::up(SCENARIO, 3);
    let services = Services::start();
    let running = start(&rig, &services.team_file(&rig, &services.url), &[]);
    let is_stopped =
        |event: &Event| matches!(event, Event::StepDone { step } if step.as_str() == "hold");
    wait_for("the stop", RECOVERY_TIMEOUT, || {
        (!rig.sessions().is_empty() && rig.events().iter().any(is_stopped)).then_some(())
    });
    running.signal(rustix::process::Signal::KILL);
    running.wait(SHORT);
    rig.file("team.yaml", "changed");
    let resumed = rig
        .run(&["resume", &rig.id(), "--answers", &answers(SCENARIO)])
        .expect(RECOVERED);
    assert!(
        resumed.err.contains("team.yaml has changed"),
        "{}",
        resumed.err
    );
    services.assert_got(&SENT);
}

#[test]
#[ignore = "long"]
fn a_dead_chat_only_warns() {
    let rig = Rig::up(SCENARIO, 3);
    let services = Services::start();
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let team = services.team_file(&rig, &format!("http://{}", silent.local_addr().unwrap()));
    let ran = start(&rig, &team, &[])
        .wait(RECOVERY_TIMEOUT)
        .expect(RECOVERED);
    for text in [ran.err, rig.report()] {
        assert!(text.contains("“Tell the chat” may have failed"), "{text}");
    }
    services.assert_got(&SENT[1..4]);
    assert_no_record_has_the_secret(&rig);
}

#[test]
fn values_arrive_as_they_are() {
    let rig = Rig::bare();
    let services = Services::start();
    let inventory = r#"{ format: 1, cluster: { name: shop, practice: true, vars: { why: 'a "b" & c' } },
        groups: { all: { vars: { log_dir: none }, hosts: [{ name: s1, reach: local }, { name: s2, reach: local }] } } }"#;
    let runbook = r#"{ format: 1, id: own, title: T, phases: [{ title: P, steps: [{ title: S, best_effort: true, do: [http: {
        method: POST, url: "URL", query: { q: "{{ cluster.why }}" },
        json: { a: ["{{ cluster.why }}", 1, "1", true], b: { $json: "{{ remaining.all.name }}" } } }] }] }] }"#;
    rig.run(&[
        "run",
        &rig.file("own.yaml", &runbook.replace("URL", &services.url)),
        "--cluster",
        &rig.file("shop.yaml", inventory),
        "--answers",
        &rig.file(
            "answers.yaml",
            "{ format: 1, runbook: own, mode: recovery, plan: practice }",
        ),
    ])
    .expect(0);
    services.assert_got(&[
        r#"POST /?q=a+%22b%22+%26+c {"a":["a \"b\" & c",1,"1",true],"b":["s1","s2"]}"#,
    ]);
}

/// Runs a step with one request, and returns the result.
fn request(rig: &Rig, keys: &str) -> super::rig::Ran {
    let runbook = format!(
        "{{ format: 1, id: own, title: T, phases: [{{ title: P, steps: [{{ title: S, best_effort: true, do: [http: {{ {keys} }}] }}] }}] }}"
    );
    let answers = "{ format: 1, runbook: own, mode: recovery, plan: practice }";
    rig.run(&[
        "run",
        &rig.file("own.yaml", &runbook),
        "--cluster",
        &rig.file("shop.yaml", "{ format: 1, cluster: { name: shop, practice: true }, groups: { all: { vars: { log_dir: none }, hosts: [{ name: s1, reach: local }] } } }"),
        "--answers",
        &rig.file("answers.yaml", answers),
    ])
    .expect(0)
}

#[test]
fn a_request_goes_through_its_proxy_and_succeeds_with_201_unless_a_status_is_named() {
    let (rig, proxy) = (Rig::bare(), Services::start());
    let keys = format!(
        "method: POST, url: 'http://chat.invalid/a', proxy: '{}'",
        proxy.url
    );
    assert!(!request(&rig, &keys).err.contains("has failed"));
    assert!(
        request(&rig, &format!("{keys}, status: [200]"))
            .err
            .contains("has failed")
    );
    proxy.assert_got(&["POST http://chat.invalid/a"; 2]);
}

#[test]
fn a_run_that_gives_up_lifts_the_silence_and_tells_the_chat() {
    let (rig, services) = (Rig::bare(), Services::start());
    let runbook = "{ format: 1, id: own, title: T, points: { before_stop: stop, after_start: last }, phases: [{ title: P, steps: [\
        { title: Stop, danger: changes, confirm: key, idempotent: true, undo: { unneeded: so }, do: [command: { argv: ['false'] }] },\
        { title: Last, danger: reads }] }] }";
    let answers = "{ format: 1, runbook: own, mode: recovery, plan: practice, run: { all: true } }";
    let ran = rig.run(&[
        "run",
        &rig.file("own.yaml", runbook),
        "--cluster",
        &rig.file("shop.yaml", "{ format: 1, cluster: { name: practice, practice: true }, groups: { all: { vars: { log_dir: none }, hosts: [{ name: s1, reach: local }] } } }"),
        "--answers",
        &rig.file("answers.yaml", answers),
        "--team-steps",
        &services.team_file(&rig, &services.url),
    ]);
    let ran = ran.expect(7);
    services.assert_got(&[SENT[0], SENT[1], SENT[3], "is PAUSED at “Stop”"]);
    for text in [ran.err, rig.report()] {
        assert!(text.contains("“Call for help” has run"), "{text}");
    }
    assert_no_record_has_the_secret(&rig);
}

/// Writes a team's file that has these secrets, and does not use them.
pub fn with_secrets(dir: &std::path::Path, secrets: &[&str]) -> String {
    let mut places = serde_json::Map::new();
    for (number, secret) in secrets.iter().enumerate() {
        let file = dir.join(format!("secret-{number}"));
        fs::write(&file, secret).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
        places.insert(format!("s{number}"), serde_json::json!({ "file": file }));
    }
    let team = dir.join("team.yaml");
    fs::write(
        &team,
        serde_json::json!({ "format": 1, "secrets": places, "at_end": [{ "title": "Wait", "do": [{ "wait": { "for": "1s" } }] }] }).to_string(),
    )
    .unwrap();
    team.display().to_string()
}

#[test]
#[ignore = "long"]
fn a_recovery_completes_if_secrets_are_parts_of_its_paths() {
    let dir = tempfile::tempdir().unwrap();
    let year = jiff::ZonedDateTime::now().year().to_string();
    for scenario in [SCENARIO, Scenario::CorruptLog] {
        let rig = Rig::up(scenario, 3);
        let team = with_secrets(
            dir.path(),
            &[
                "aurora",
                "scheduler",
                "backup",
                "practice",
                "evidence",
                "tmp",
                &year,
            ],
        );
        let run = [
            "run",
            DEFAULT_RUNBOOK,
            "--cluster",
            &rig.inventory(),
            "--answers",
            &answers(scenario),
            "--team-steps",
            &team,
        ];
        let code = if scenario == SCENARIO { RECOVERED } else { 0 };
        rig.start(&run).wait(RECOVERY_TIMEOUT).expect(code);
    }
}
