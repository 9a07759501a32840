//! The runbook author's guide: its examples run exactly as printed.

use std::{fs, process::Command};

use super::shown::{assert_console, blocks, section};
use crate::e2e::rig::Rig;

const GUIDE: &str = include_str!("../../../assets/manual/runbooks.md");
const ADVANCED: &str = include_str!("../../../assets/manual/advanced.md");

/// Each piece of YAML replaces the step with its title, and the runbook passes `lint` after each one.
#[test]
fn the_first_runbook_has_ten_lines_and_grows() {
    let rig = Rig::bare();
    let mut blocks = blocks(section(GUIDE, "Start with ten lines")).into_iter();
    let (_, first) = blocks.next().unwrap();
    let mut pieces: Vec<String> = first.split_inclusive('\n').map(str::to_owned).collect();
    assert_eq!(pieces.len(), 10);
    for (language, text) in blocks {
        rig.file("sale.yaml", &pieces.concat());
        match language {
            "yaml" => {
                let title = text.lines().next().unwrap();
                let piece = pieces.iter_mut().find(|piece| piece.starts_with(title));
                text.clone_into(piece.unwrap());
            }
            "console" => assert_console(&rig, text),
            _ => drop(rig.shell(text).expect(0)),
        }
        assert_eq!(
            runbook::lint::lint_source("sale", pieces.concat().as_bytes()).to_string(),
            ""
        );
    }
}

#[test]
fn the_rolling_restart_is_short_and_good_for_lint_and_for_editors() {
    let (_, text) = blocks(section(GUIDE, "Host by host"))[0];
    assert!(text.lines().count() <= 40);
    assert_eq!(
        runbook::lint::lint_source("roll", text.as_bytes()).to_string(),
        ""
    );
    let (mut schemas, mut compiler) = (boon::Schemas::new(), boon::Compiler::new());
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/assets/runbook.schema.json");
    let schema = compiler.compile(file, &mut schemas).unwrap();
    let document: serde_json::Value = serde_yaml::from_str(text).unwrap();
    schemas.validate(&document, schema).unwrap();
}

#[test]
fn the_example_runs_as_the_page_prints_it() {
    let rig = Rig::bare();
    let mut runbook = String::new();
    for (language, text) in blocks(section(ADVANCED, "A complete example")) {
        match language {
            "yaml" => {
                runbook.push_str(text);
                rig.file("prices.yaml", &runbook);
            }
            "console" => assert_console(&rig, text),
            _ => drop(rig.shell(text).expect(0)),
        }
    }
    rig.shell(
        "firstlight plan prices.yaml --cluster ./shop.yaml --mode recovery --answers >answers.yaml
 firstlight run prices.yaml --cluster ./shop.yaml --answers answers.yaml",
    )
    .expect(0);
    for server in ["a", "b", "c"] {
        assert_eq!(
            fs::read_to_string(rig.path(server).join("prices")).unwrap(),
            "revision 9\n"
        );
    }
    let beside = fs::read_dir(rig.path("a")).unwrap().count();
    assert!(beside > 1, "the old list is kept");
}

#[test]
#[ignore = "long"]
fn the_practice_system_runs_as_the_page_prints_it() {
    let rig = Rig::bare();
    let [(_, commands), (_, aborts)] = blocks(section(GUIDE, "Rehearse"))[..] else {
        panic!("the section has other examples");
    };
    let said = rig.shell(commands).expect(0).out;
    assert!(
        said.contains("clocks is UP") && said.contains("DEBRIEF"),
        "{said}"
    );
    assert_console(&rig, aborts);
}

/// A runbook that was begun with `new` lints clean, is listed, and its name works where a path does.
#[test]
fn new_runbook_passes_lint_and_is_found_by_name() {
    let home = tempfile::tempdir().unwrap();
    let team = home.path().join("team");
    fs::create_dir(&team).unwrap();
    let run = |args: &[&str]| {
        let mut command = Command::new(crate::binary());
        command
            .args(args)
            .env("HOME", home.path())
            .env("FIRSTLIGHT_RUNBOOKS", &team);
        let ended = command.env_remove("XDG_CONFIG_HOME").output().unwrap();
        let said = String::from_utf8_lossy(&ended.stderr) + String::from_utf8_lossy(&ended.stdout);
        (ended.status.code(), said.into_owned())
    };
    assert_eq!(run(&["new", "drain-node"]).0, Some(0));
    assert_eq!(
        run(&["new", "drain-node"]).0,
        Some(3),
        "it is there already"
    );
    assert_eq!(run(&["new", "../drain"]).0, Some(3));
    assert_eq!(
        run(&["new", "etcd-restore"]).0,
        Some(3),
        "that one is shipped"
    );
    let (code, said) = run(&["lint", "drain-node"]);
    assert!(
        code == Some(0) && said.trim_end().ends_with("drain-node.yaml: good"),
        "{said}"
    );
    assert!(run(&["plan", "drain-node"]).1.contains("Mark each server"));
    // The user's own runbook takes precedence over the team's.
    fs::copy(
        home.path()
            .join(".config/firstlight/runbooks/drain-node.yaml"),
        team.join("drain-node.yaml"),
    )
    .unwrap();
    fs::write(team.join("broken.yaml"), "format: 1\n").unwrap();
    let (_, listed) = run(&["runbooks"]);
    for wanted in [
        "aurora-restore-from-backup",
        "etcd-restore",
        "drain-node",
        "does not load",
        "the name is taken",
    ] {
        assert!(listed.contains(wanted), "{wanted}: {listed}");
    }
    let (code, said) = run(&["lint", "drain-nod"]);
    assert!(
        code == Some(3) && said.contains("did you mean drain-node?"),
        "{said}"
    );
}

/// Without a terminal, a secret comes from the environment or a private file, and is never
/// recorded.
#[test]
fn headless_run_reads_a_secret_and_never_records_it() {
    let home = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(home.path().join(name), text).unwrap();
    write(
        "shop.yaml",
        "format: 1\ncluster: { name: shop }\ngroups: {}\n",
    );
    write(
        "login.yaml",
        "format: 1\nid: login\ntitle: Log in\nsummary: Uses a password.\ninputs: [{ id: word, title: Password, type: secret \
         }]\nphases:\n  - id: use\n    title: Use it\n    steps:\n      - id: use\n        title: Use it\n        why: It is \
         needed.\n        expect: It fits.\n        by_hand: log in\n        danger: reads\n        do:\n          - command: { \
         shell: 'test ${#WORD} = 8 && echo $WORD', env: { WORD: '{{ inputs.word }}' }, reads: true }\n",
    );
    let run = |args: &[&str]| {
        let mut command = Command::new(crate::binary());
        command
            .args(args)
            .current_dir(&home)
            .env("HOME", home.path())
            .env("LOGIN_WORD", "hunter22");
        let ended = command.env_remove("XDG_STATE_HOME").output().unwrap();
        (
            ended.status.code(),
            String::from_utf8(ended.stdout).unwrap(),
            String::from_utf8(ended.stderr).unwrap(),
        )
    };
    let (_, digest, _) = run(&[
        "plan",
        "login.yaml",
        "--cluster",
        "./shop.yaml",
        "--mode",
        "recovery",
        "--digest",
    ]);
    write("word", "hunter22\n");
    let walk = |place: &str| {
        let text = format!(
            "format: 1\nrunbook: login\nmode: recovery\nplan: {}\nsecrets: {{ word: {place} }}\n",
            digest.trim()
        );
        write("answers.yaml", &text);
        run(&[
            "run",
            "login.yaml",
            "--cluster",
            "./shop.yaml",
            "--answers",
            "answers.yaml",
        ])
    };
    for (place, code, said) in [
        (
            "{ env: NO_SUCH_WORD }",
            Some(4),
            "the environment variable NO_SUCH_WORD",
        ),
        ("{ file: word }", Some(4), "chmod 600 word"),
        ("{ env: LOGIN_WORD }", Some(0), "completed"),
    ] {
        let (ended, _, words) = walk(place);
        assert!(
            ended == code && words.contains(said),
            "{place}: {ended:?} {words}"
        );
    }
    fs::set_permissions(
        home.path().join("word"),
        std::os::unix::fs::PermissionsExt::from_mode(0o600),
    )
    .unwrap();
    assert_eq!(walk("{ file: word }").0, Some(0));
    let kept = Command::new("grep")
        .args(["-rl", "hunter22"])
        .arg(home.path().join(".local"))
        .output()
        .unwrap();
    assert_eq!(
        String::from_utf8_lossy(&kept.stdout),
        "",
        "the secret stands in the record"
    );
}
