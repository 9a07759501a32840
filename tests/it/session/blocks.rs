//! Which blocks of a person's step can run, and what the session says about one that has.

use serde_json::json;

use super::sim::{Healthy, INVENTORY, Sim};
use runbook::Mode;
use session::{Command, Effect, Outcome, Report};

fn runbook(step: &serde_json::Value) -> String {
    let inputs = [
        json!({ "id": "plain", "title": "Plain", "type": "text", "default": "db-1" }),
        json!({ "id": "odd", "title": "Odd", "type": "text", "default": "a b; rm x" }),
        json!({ "id": "key", "title": "Key", "type": "secret", "optional": true }),
    ];
    let steps = [step, &json!({ "title": "Last" })];
    json!({ "format": 1, "id": "own", "title": "Own", "inputs": inputs, "phases": [{ "title": "One", "steps": steps }] }).to_string()
}

fn begun(step: &serde_json::Value) -> Sim<Healthy> {
    let mut sim = Sim::new(&runbook(step), Mode::Recovery, Healthy);
    sim.begin();
    sim
}

fn run_block(text: &str) -> Command {
    Command::RunBlock {
        step: "work".into(),
        host: "s2".into(),
        text: text.to_owned(),
    }
}

#[test]
fn only_shell_commands_with_safe_values_can_run() {
    for (markdown, expected) in [
        ("```sh\n# a comment\nls\n```", Ok("# a comment\nls")),
        ("Run:\n\n    ls -l", Ok("ls -l")),
        (
            "```console\n$ ls \\\n  -l\nrm -rf x\nroot@db1:~# id\nuid=0\n```",
            Ok("ls \\\n  -l\nid"),
        ),
        ("```\n[ada@db1 ~]$ id\nuid=0\n```", Ok("id")),
        ("```sh\nrm {{ inputs.odd }}\n```", Ok("rm 'a b; rm x'")),
        (
            "```sh\nssh db \"rm {{ inputs.plain }}\"\n```",
            Ok("ssh db \"rm db-1\""),
        ),
        (
            "```sh\nssh db rm {{ inputs.odd }}\n```",
            Err("may not stay one word"),
        ),
        (
            "```sh\ncat <<END\n{{ inputs.odd }}\nEND\n```",
            Err("may not stay one word"),
        ),
        (
            "```sh\nlogin {{ inputs.key }}\n```",
            Err("needs the secret"),
        ),
        ("```yaml\nreboot: true\n```", Err("it is yaml")),
        ("```console\nreboot required\n```", Err("sample output")),
        (
            "The output looks like this:\n\n```\nreboot required\n```",
            Err("sample output"),
        ),
        ("```\n# status\nreboot required\n```", Err("sample output")),
        ("```sh\nmysql> shutdown;\n```", Err("another program")),
        (
            "```\n$ cat <<END\nit's\nEND\nit's\n```",
            Ok("cat <<END\nit's\nEND"),
        ),
        ("```\n$ cat <<END\n> x\n> END\nx\n```", Err("unclear")),
    ] {
        let sim = begun(&json!({ "id": "work", "title": "Work", "instructions": markdown }));
        let blocks = sim
            .state
            .blocks_on(sim.state.step_with_blocks().unwrap(), &"s1".into());
        match (&blocks[0].commands, expected) {
            (Ok(commands), Ok(expected)) => assert_eq!(commands, expected),
            (Err(why), Err(expected)) => assert!(why.contains(expected), "{why}"),
            (found, _) => panic!("{markdown}: {found:?}"),
        }
        assert_eq!(sim.state.offers_block(), expected.is_ok(), "{markdown}");
    }
}

#[test]
fn a_block_has_its_guards_and_an_abort_lists_it_unless_nothing_can_have_changed() {
    let done = || Outcome::Done(Report::passes("exit code 0"));
    for (danger, outcome, listed) in [
        ("changes", done(), Some("“Work”: you ran `touch x` on s2")),
        (
            "changes",
            Outcome::failed("exit code 1"),
            Some("if it has happened"),
        ),
        ("changes", Outcome::refused("a guard has failed"), None),
        ("reads", done(), None),
    ] {
        let guard = json!([{ "command": { "argv": ["safe"], "reads": true } }]);
        let mut sim = begun(
            &json!({ "id": "work", "title": "Work", "by_hand": "touch x", "danger": danger, "guard": guard }),
        );
        sim.send(&run_block("touch x")).unwrap();
        let Some(Effect::Attempt(request)) = sim.pending.pop_front() else {
            panic!("nothing runs")
        };
        assert_eq!(request.guards.len(), 1);
        assert!(sim.state.needs_journal_copy(&request));
        sim.send(&Command::Finished {
            attempt: request.attempt,
            outcome,
        })
        .unwrap();
        assert_eq!(
            sim.current().unwrap(),
            "work",
            "the person still confirms it"
        );
        let dialog = ui::abandon_text(&sim.replay(), 200);
        assert_eq!(dialog.contains("touch x"), listed.is_some(), "{dialog}");
        assert!(dialog.contains(listed.unwrap_or_default()), "{dialog}");
    }
}

#[test]
fn after_a_crash_the_result_is_unknown_and_nothing_runs_again() {
    let step = json!({ "id": "work", "title": "Work", "by_hand": "touch x" });
    let (mut sim, opened) = (
        begun(&step),
        Sim::new(&runbook(&step), Mode::Recovery, Healthy).state,
    );
    sim.send(&run_block("touch y")).unwrap();
    let sim = sim.resumed_after_crash(&opened, sim.events.len(), Healthy);
    assert!(
        !sim.pending
            .iter()
            .any(|effect| matches!(effect, Effect::Attempt(_)))
    );
    let news = ui::resume_text(&sim.state, 200).unwrap();
    assert!(
        news.contains("The result of `touch y` on s2 is UNKNOWN"),
        "{news}"
    );
}

#[test]
fn no_block_runs_in_a_practice_or_a_shipped_runbook_or_on_another_host() {
    let step = json!({ "id": "work", "title": "Work", "by_hand": "touch x" });
    let practice = INVENTORY.replacen("name: west", "name: west\n  practice: true", 1);
    let on_s1 =
        json!({ "id": "work", "title": "Work", "by_hand": "touch x", "on": { "host": "s1" } });
    for (inventory, runbook, why) in [
        (&practice[..], runbook(&step), "a practice runs no block"),
        (
            INVENTORY,
            runbook(&step).replace("\"own\"", "\"etcd-restore\""),
            "your own steps",
        ),
        (INVENTORY, runbook(&on_s1), "does not run on s2"),
    ] {
        let mut sim = Sim::over(inventory, &runbook, Mode::Recovery, Healthy);
        sim.begin();
        let refusal = sim.send(&run_block("touch x")).unwrap_err().to_string();
        assert!(refusal.contains(why), "{refusal}");
    }
}
