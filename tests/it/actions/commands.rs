//! Commands whose output is compared, that run as another user, or that start a service.

use super::*;
use testing::needs;

#[tokio::test]
async fn a_check_compares_the_output_and_shows_it() {
    let bench = Bench::new();
    for (line, output, finding, shown) in [
        (
            "echo ' Primary'",
            json!({ "is": "Primary" }),
            Finding::Holds,
            "“Primary”",
        ),
        (
            "echo non-Primary",
            json!({ "is": ["Primary", "x"] }),
            Finding::Fails,
            "“non-Primary”, but must print “Primary” or “x”",
        ),
        (
            "echo 10",
            json!({ "at_least": "9", "less_than": "11" }),
            Finding::Holds,
            "“10”",
        ),
        (
            "echo 12",
            json!({ "at_least": "9", "less_than": "11" }),
            Finding::Fails,
            "“12”",
        ),
        (
            "echo a1",
            json!({ "contains": "1", "matches": "a." }),
            Finding::Holds,
            "“a1”",
        ),
        (
            "true",
            json!({ "at_most": "0" }),
            Finding::Unknown,
            "printed nothing",
        ),
        (
            "echo NULL",
            json!({ "at_most": "0" }),
            Finding::Unknown,
            "“NULL”",
        ),
        (
            "echo 10.11",
            json!({ "more_than": "10.6" }),
            Finding::Unknown,
            "“10.11”",
        ),
        (
            "echo 0; exit 1",
            json!({ "is": "0" }),
            Finding::Unknown,
            "exit code 1",
        ),
    ] {
        let report = bench
            .check(kind(
                json!({ "command": { "shell": line, "reads": true, "output": output } }),
            ))
            .await;
        assert!(
            report.finding == finding && report.seen.contains(shown),
            "{line}: {report:?}"
        );
    }
}

#[tokio::test]
async fn a_command_runs_as_another_user_with_its_variables() {
    let bench = Bench::new();
    let as_user = |user: &str| {
        kind(json!({ "command": {
            "shell": "echo $(id -un) $WORD $PWD", "env": { "WORD": "w" }, "run_as": user, "reads": true, "capture": "text",
        }}))
    };
    let refused = bench.check(as_user("no-such-user")).await;
    assert!(
        refused.finding == Finding::Unknown && refused.seen.contains("cannot run programs as"),
        "{refused:?}"
    );
    if !needs::root() {
        return;
    }
    assert_eq!(
        bench.check(as_user("nobody")).await.outputs,
        json!({ "text": "nobody w /" })
    );
}

#[tokio::test]
async fn a_second_start_command_is_undone_by_the_usual_stop() {
    let bench = Bench::new();
    let line = "setsid sleep 600 >/dev/null 2>&1 </dev/null & echo $! > $0";
    let start = kind(
        json!({ "service": { "start_with": { "service": "daemon", "argv": ["sh", "-c", line, bench.text("pid")] } } }),
    );
    bench.done(start.clone()).await;
    let again = bench.failed(start.clone()).await;
    bench.done(start.inverse().unwrap()).await;
    assert!(
        again.contains("already runs") && !bench.path("pid").exists(),
        "{again}"
    );
}
