//! Which blocks of a person's step can run, and what the session says about one that has.

use serde_json::json;

use super::sim::{Healthy, INVENTORY, Sim};
use runbook::Mode;
use session::{Command, Effect, Outcome, Report};

fn runbook(step: &serde_json::Value) -> String {
    let inputs = [
        json!({ "id": "plain", "title": "Plain", "type": "text", "default": "db-1" }),
        json!({ "id": "odd", "title": "Odd", "type": "text", "default": "a b; rm x" }),
        json!({ "id": "dir", "title": "Directory", "type": "text", "default": "/spare/" }),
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
        block: 0,
        text: text::secret::Secret::new(text.to_owned()),
        recorded: text.to_owned(),
    }
}

#[test]
fn only_shell_commands_with_safe_values_can_run() {
    for (markdown, expected) in [
        ("```sh\n# a comment\nls\n```", Ok("# a comment\nls")),
        ("Run:\n\n    ls -l", Ok("ls -l")),
        (
            "```console\n$ ls \\\n  -l\nrm -rf x\n$ for a in b; do\n> id\n> done\nuid=0\n```",
            Ok("ls \\\n  -l\nfor a in b; do\nid\ndone"),
        ),
        (
            "```sh\n# 3.5\" disks\nrm {{ inputs.odd }}\n```",
            Ok("# 3.5\" disks\nrm 'a b; rm x'"),
        ),
        (
            "```sh\nrsync {{ inputs.dir }} live/\n```",
            Ok("rsync /spare/ live/"),
        ),
        (
            "```sh\ncat <<db-1\n{{ inputs.plain }}\nreboot\ndb-1\n```",
            Err("in a here-document"),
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
        (
            "```\n ~ kubectl exec -it db -- sh\n/data $ rm -r wal\n```",
            Err("another shell"),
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
        if let Ok(commands) = expected
            && !markdown.contains('$')
        {
            let page = ui::question_text(&sim.state, &"work".into(), 200);
            assert!(commands.lines().all(|line| page.contains(line)), "{page}");
        }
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

/// The question before a block of a step without `on`, none of whose blocks has run.
fn question(blocks: &[&str], index: usize, host: &str) -> (ui::BlockChoice, Sim<Healthy>) {
    let markdown: Vec<String> = blocks
        .iter()
        .map(|code| format!("```sh\n{code}\n```\n"))
        .collect();
    let sim = begun(&json!({ "id": "work", "title": "Work", "instructions": markdown.concat() }));
    let mut choice =
        ui::BlockChoice::new(&sim.state, sim.state.step_with_blocks().unwrap(), index).unwrap();
    choice.selected = choice.hosts.iter().position(|own| own.as_str() == host);
    (choice, sim)
}

#[test]
fn a_block_that_may_not_do_what_its_page_means_takes_a_deliberate_answer() {
    // The hosts are on this machine, so their user is that of the test.
    let user = std::env::var("USER").unwrap_or_else(|_| "root".to_owned());
    let at_home = format!("{user}@s1.example:~# rm -r data");
    let in_spool = format!("{user}@s1:/srv/spool# rm -r ./*");
    for (blocks, index, doubt) in [
        (
            &["cd /srv/spool", "rm -rf ./*"][..],
            1,
            Some("It needs the directory from `cd /srv/spool`"),
        ),
        (
            &["cd /a", "cd /b", "cd c", "ls"],
            3,
            Some(
                "`cd /b`. That block, of the step “Work”, must succeed first. It needs the directory from `cd c`",
            ),
        ),
        (&["cd ..", "cd ..\nls"], 1, Some("It needs the directory")),
        (&["cd /srv/spool", "cd /tmp && ls"], 1, None),
        (&["(cd /srv/spool; ls)", "ls"], 1, None),
        (&["OLD=1", "rm -r releases/$OLD"], 1, Some("It needs OLD")),
        (
            &["OLD=1", "rm -r releases/${OLD:-0}"],
            1,
            Some("It needs OLD"),
        ),
        (&["OLD=1", "ls"], 1, None),
        (
            &["export KUBECONFIG=staging", "kubectl delete ns shop"],
            1,
            Some("It needs KUBECONFIG"),
        ),
        (
            &[". ./staging.env", "deploy"],
            1,
            Some("the settings that it reads"),
        ),
        (
            &["rm -rf $NOWHERE/*"],
            0,
            Some("It uses NOWHERE, which no block has set"),
        ),
        (&["[ -z \"$NOWHERE\" ] || echo $HOME"], 0, None),
        (
            &["ssh s2", "rm -r data"],
            1,
            Some("opened a shell with `ssh s2`"),
        ),
        (&["ssh <server>", "rm -r data"], 1, Some("`ssh ‹server›`")),
        (&["ssh ada@s1", "rm -r data"], 1, None),
        (
            &["sudo -iu postgres\npsql -l", "rm -r data"],
            1,
            Some("`sudo -iu postgres`"),
        ),
        (&["ssh s2\nls\nexit", "rm -r data"], 1, None),
        (&["s2# rm -r data"], 0, Some("names the host s2")),
        (
            &["s1# cd /srv/spool", "rm -rf ./*"],
            1,
            Some("It needs the directory"),
        ),
        (&["root@s2:~# rm -r data"], 0, Some("names the host s2")),
        (&[at_home.as_str()], 0, None),
        (
            &[in_spool.as_str()],
            0,
            Some("names the directory /srv/spool"),
        ),
        (&["$ ls\n# reboot"], 0, Some("`# reboot` may be a command")),
    ] {
        let (choice, sim) = question(blocks, index, "s1");
        let doubts = choice.question(&sim.state).unwrap().doubts.join(" ");
        assert!(
            doubts.contains(doubt.unwrap_or_default()),
            "{blocks:?}: {doubts}"
        );
        assert_eq!(
            choice.command(&sim.state, false).is_ok(),
            doubt.is_none(),
            "{blocks:?}: {doubts}"
        );
        choice.command(&sim.state, true).unwrap();
    }
}

#[test]
fn a_block_ends_with_a_login_and_is_split_by_its_prompts() {
    let (choice, mut sim) = question(&["ls\nssh s2\n\nrm -r cache\n# done"], 0, "local");
    let asked = choice.question(&sim.state).unwrap();
    assert_eq!(
        [asked.commands, asked.rest],
        ["ls\nssh s2", "rm -r cache\n# done"]
    );
    let refusal = sim
        .send(&run_block("su -\nrm -r cache"))
        .unwrap_err()
        .to_string();
    assert!(refusal.contains("after a login"), "{refusal}");

    let (_, sim) = question(
        &["root@s2:~# promote\npromoted\nroot@s2:~# ls\nroot@s1:~# rm -r data"],
        0,
        "s2",
    );
    let parts = [0, 1].map(|index| {
        let choice =
            ui::BlockChoice::new(&sim.state, sim.state.step_with_blocks().unwrap(), index).unwrap();
        let asked = choice.question(&sim.state).unwrap();
        assert!(
            asked.facts[0].contains(&format!("`root@{}:~#`", choice.host().unwrap())),
            "{asked:?}"
        );
        [
            choice.host().unwrap().to_string(),
            asked.commands,
            asked.output,
        ]
    });
    assert_eq!(
        parts,
        [["s2", "promote\nls", "promoted"], ["s1", "rm -r data", ""]]
    );
}

#[test]
fn the_host_of_an_earlier_login_is_proposed() {
    let (_, sim) = question(&["ssh ada@s2", "ls"], 1, "local");
    let choice = ui::BlockChoice::new(&sim.state, sim.state.step_with_blocks().unwrap(), 1);
    assert_eq!(choice.unwrap().host(), Some(&"s2".into()));
}
