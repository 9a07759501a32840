//! Recorded output of the real `aurora_admin`, and the client that calls it.

use std::{os::unix::fs::PermissionsExt as _, path::Path, time::Duration};

use crate::aurora::client::{Script, Server, recording, run};
use aurora::{
    admin::{AdminCall, AdminError, AdminOutput, CLUSTER, clusters_json, parse_output},
    api::{CommitOutcome, commit_outcome},
    clusters::{SchedulerRoute, parse},
    types::{ResponseCode, ScheduleStatus, TaskQuery},
};
use aurora_kinds::{
    admin_tool,
    client::{ClientError, ClientOptions, SchedulerClient, Sent},
};
use hosts::Hosts;
use runbook::inventory::Inventory;
use testing::aurora::data;

/// Command line, output and exit code of a recording.
fn recorded(name: &str) -> (String, AdminOutput) {
    let text = std::fs::read_to_string(data("aurora_admin").join(format!("{name}.txt"))).unwrap();
    // One recording lacks its command line.
    let (first, rest) = if text.starts_with('$') {
        text.split_once('\n').unwrap()
    } else {
        ("", text.as_str())
    };
    let (out, code) = match rest.rsplit_once("[exit ") {
        Some((out, code)) => (out, code.trim().trim_end_matches(']').parse().ok()),
        None => (rest, Some(1)),
    };
    (
        first.to_owned(),
        AdminOutput {
            exit_code: code,
            stdout: out.to_owned(),
            stderr: String::new(),
        },
    )
}

fn call_of(line: &str) -> Option<AdminCall> {
    let words: Vec<&str> = line
        .split_whitespace()
        .filter(|word| !word.starts_with("--"))
        .collect();
    let at = words
        .iter()
        .position(|word| word.starts_with("scheduler_"))?;
    let arg = || words.get(at + 2).map_or_default(|word| (*word).to_owned());
    Some(match words[at] {
        "scheduler_list_backups" => AdminCall::ListBackups,
        "scheduler_stage_recovery" => AdminCall::Stage(arg()),
        "scheduler_print_recovery_tasks" => AdminCall::PrintTasks,
        "scheduler_delete_recovery_tasks" => {
            AdminCall::DeleteTasks(arg().split(',').map(str::to_owned).collect())
        }
        "scheduler_commit_recovery" => AdminCall::Commit,
        "scheduler_unload_recovery" => AdminCall::Unload,
        "scheduler_backup_now" => AdminCall::BackupNow,
        "scheduler_snapshot" => AdminCall::Snapshot,
        other => panic!("{other}"),
    })
}

#[test]
fn every_recorded_command_is_understood() {
    let mut counts = (0, 0, 0);
    for entry in std::fs::read_dir(data("aurora_admin")).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|end| end != "txt") {
            continue;
        }
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        let (line, ran) = recorded(&name);
        let Some(call) = call_of(&line) else { continue };
        let words: Vec<&str> = line
            .split_whitespace()
            .skip_while(|word| *word != "aurora_admin")
            .collect();
        let own: Vec<String> = call.argv(&[], line.contains("--bypass"));
        let theirs: Vec<&str> = words
            .iter()
            .map(|word| {
                if ["proxy", "uri"].contains(word) {
                    CLUSTER
                } else {
                    word
                }
            })
            .collect();
        assert_eq!(own, theirs, "{name}");
        match parse_output(&call, &ran) {
            Ok(reply) if reply.response.code == ResponseCode::Ok => counts.0 += 1,
            Ok(reply) => {
                assert_eq!(
                    (reply.response.code, ran.exit_code),
                    (ResponseCode::Error, Some(1)),
                    "{name}"
                );
                assert!(!reply.response.text().is_empty(), "{name}");
                counts.1 += 1;
            }
            Err(_) => counts.2 += 1,
        }
    }
    assert_eq!(counts, (16, 5, 4));
}

#[test]
fn output_is_parsed_completely_and_errors_are_classified() {
    let reply = |name: &str| {
        let (line, ran) = recorded(name);
        parse_output(&call_of(&line).unwrap(), &ran)
    };
    let names = reply("02-list_backups").unwrap().names;
    assert_eq!((names.len(), names[0].as_str()), (18, "not-a-backup.txt"));
    let tasks = reply("08-print_recovery_tasks").unwrap().tasks;
    let after = reply("10-print_recovery_tasks").unwrap().tasks;
    assert_eq!(tasks.len(), after.len() + 2);
    assert!(
        tasks
            .iter()
            .all(|task| task.status.is_active() && task.job_key().is_some())
    );
    let staging = tasks
        .iter()
        .find(|task| task.id().starts_with("www-data-staging0-hello-1-"))
        .unwrap();
    assert_eq!(
        staging.job_key().unwrap().to_string(),
        "www-data/staging0/hello"
    );
    assert_eq!(
        (staging.assigned_task.instance_id, staging.status),
        (1, ScheduleStatus::Running)
    );
    assert_eq!(
        reply("04-stage_missing").unwrap().response.text(),
        "Backup /var/lib/aurora/01/run/backups/nope does not exist."
    );
    assert!(matches!(
        reply("05b-stage_huge_length"),
        Err(AdminError::Status { status: 500, .. })
    ));
    assert!(
        matches!(reply("22-nobody-listens"), Err(AdminError::NotReached(text)) if text.contains("Connection refused"))
    );
    assert!(
        matches!(reply("40-basic-no-credentials"), Err(AdminError::NotAllowed(text)) if text.contains("401"))
    );
    assert!(matches!(
        reply("50-dr-list-no-bypass"),
        Err(AdminError::Status { status: 503, .. })
    ));
    // One name fewer than announced means that output was lost.
    let (_, ran) = recorded("02-list_backups");
    let cut = AdminOutput {
        stdout: ran.stdout.replace("not-a-backup.txt\n", ""),
        ..ran
    };
    assert!(matches!(
        parse_output(&AdminCall::ListBackups, &cut),
        Err(AdminError::NoResult(_))
    ));
}

#[test]
fn commit_through_aurora_admin_has_the_same_three_outcomes() {
    let outcome = |ran: &AdminOutput| match parse_output(&AdminCall::Commit, ran) {
        Ok(reply) => commit_outcome(&reply.response),
        Err(error) => match ClientError::from(error) {
            error if error.sent() == Sent::No => CommitOutcome::NotCommitted {
                text: error.to_string(),
            },
            error => CommitOutcome::Unknown {
                why: error.to_string(),
            },
        },
    };
    assert_eq!(
        outcome(&recorded("55-dr-commit").1),
        CommitOutcome::Committed
    );
    assert!(
        matches!(outcome(&recorded("15-commit_nothing_staged").1), CommitOutcome::NotCommitted { text } if text == "No backup loaded.")
    );
    for refused in [
        "22-nobody-listens",
        "40-basic-no-credentials",
        "30-get_scheduler-no-leader",
    ] {
        assert!(
            matches!(
                outcome(&recorded(refused).1),
                CommitOutcome::NotCommitted { .. }
            ),
            "{refused}"
        );
    }
    for unknown in ["05b-stage_huge_length", "50-dr-list-no-bypass"] {
        assert!(
            matches!(outcome(&recorded(unknown).1), CommitOutcome::Unknown { .. }),
            "{unknown}"
        );
    }
    let ok = " INFO] Response from scheduler: OK (message: )\n";
    for (code, out, committed) in [
        (None, ok, false),
        (Some(1), ok, false),
        (Some(0), "", false),
        (Some(0), ok, true),
    ] {
        let found = outcome(&AdminOutput {
            exit_code: code,
            stdout: out.to_owned(),
            stderr: String::new(),
        });
        assert_eq!(
            found == CommitOutcome::Committed,
            committed,
            "{code:?} {out:?}"
        );
        assert!(
            committed || matches!(found, CommitOutcome::Unknown { .. }),
            "{found:?}"
        );
    }
    let told = AdminOutput {
        exit_code: Some(127),
        stdout: "sh: aurora_admin: not found".to_owned(),
        stderr: String::new(),
    };
    assert!(matches!(outcome(&told), CommitOutcome::NotCommitted { .. }));
}

/// A program that prints a recording and notes how it was called.
fn stub(dir: &Path, recording: &str, code: i32) -> String {
    let text = recorded(recording).1.stdout;
    std::fs::write(dir.join("says"), text).unwrap();
    let path = dir.join("aurora_admin");
    let script = format!(
        "#!/bin/sh\necho \"$@\" >> {dir}/called\ncat \"$AURORA_CONFIG_ROOT/clusters.json\" > {dir}/clusters\ncat {dir}/says >&2\nexit {code}\n",
        dir = dir.display()
    );
    std::fs::write(&path, script).unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    path.display().to_string()
}

fn client(server: &Server, program: &str) -> SchedulerClient {
    let hosts = Hosts::new(&Inventory::default(), Some(Path::new(crate::binary())));
    let command = admin_tool(
        vec![program.to_owned()],
        Some("KERBEROS".to_owned()),
        &hosts,
    )
    .unwrap();
    let options = ClientOptions {
        admin_tool: Some(command),
        total_timeout: Duration::from_secs(20),
        ..ClientOptions::default()
    };
    SchedulerClient::new(&format!("{}/api", server.url), options).unwrap()
}

#[test]
fn admin_calls_use_aurora_admin_and_reads_use_http() {
    let dir = tempfile::tempdir().unwrap();
    let program = stub(dir.path(), "08-print_recovery_tasks", 0);
    let server = Server::start(vec![
        Script::Say(recording("200-leader-GET-vars.json.http")),
        Script::Say(recording("031-getRoleSummary.json")),
    ]);
    let client = client(&server, &program);
    run(async {
        let query = TaskQuery {
            environment: Some("staging0".to_owned()),
            ..TaskQuery::default()
        };
        let staged = client.query_recovery(&query).await.unwrap();
        assert_eq!(
            (staged.value.len(), staged.cluster_name.as_deref()),
            (2, Some("oracle"))
        );
        assert_eq!(client.get_role_summary().await.unwrap().value.len(), 3);
        let by_role = TaskQuery {
            role: Some("ads".to_owned()),
            ..TaskQuery::default()
        };
        let refused = client.delete_recovery_tasks(&by_role).await.unwrap_err();
        assert!(
            refused.sent() == Sent::No && refused.to_string().contains("only delete tasks by id"),
            "{refused}"
        );
    });
    let called = std::fs::read_to_string(dir.path().join("called")).unwrap();
    assert_eq!(
        called.trim(),
        format!("scheduler_print_recovery_tasks --bypass-leader-redirect {CLUSTER}")
    );
    let clusters = std::fs::read(dir.path().join("clusters")).unwrap();
    assert_eq!(
        clusters,
        clusters_json(&server.url, Some("KERBEROS")).into_bytes()
    );
    let entry = parse(&clusters).unwrap().clusters.remove(CLUSTER).unwrap();
    assert_eq!(entry.route(), SchedulerRoute::Direct(&server.url));
    assert_eq!(server.requests().len(), 2);
}

#[test]
fn commit_runs_aurora_admin_exactly_once() {
    for (recording_name, code, committed) in [
        ("55-dr-commit", 0, true),
        ("15-commit_nothing_staged", 1, false),
        ("50-dr-list-no-bypass", 1, false),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let program = stub(dir.path(), recording_name, code);
        let server = Server::start(vec![Script::Say(recording(
            "200-leader-GET-vars.json.http",
        ))]);
        let outcome = run(client(&server, &program).commit_recovery());
        assert_eq!(
            outcome == CommitOutcome::Committed,
            committed,
            "{outcome:?}"
        );
        assert_eq!(
            std::fs::read_to_string(dir.path().join("called"))
                .unwrap()
                .lines()
                .count(),
            1
        );
    }
    let server = Server::start(vec![Script::Say(recording(
        "200-leader-GET-vars.json.http",
    ))]);
    let outcome = run(client(&server, "/no/such/aurora_admin").commit_recovery());
    assert!(
        matches!(outcome, CommitOutcome::NotCommitted { .. }),
        "{outcome:?}"
    );
}
