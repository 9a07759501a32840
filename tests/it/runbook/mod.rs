//! Loads runbook and inventory files, and checks the error messages, the lint rules and the plan.

pub mod definitions;
pub mod includes;
pub mod inventory;
pub mod outputs;
mod own_procedures;
pub mod own_scripts;
mod pages;
mod recent;
mod registers;
mod routes;
pub mod safety_table;
mod shell_values;
pub mod short_runbooks;
mod slips;
pub mod team;
pub mod templates;

use std::{collections::BTreeMap, path::Path};

use proptest::prelude::*;
use serde_json::{Value, json};

use runbook::{
    Mode,
    inventory::{check_needs, inventory_yaml, load_inventory},
    lint::lint_source,
    load_runbook,
    model::{HostName, InputId, RowOrder, StepId, UndoPolicy},
    plan::{self, KnownValues, make_plan},
};

const ROLLING: &str = include_str!("../../data/runbooks/rolling-restart.yaml");
const ROLLING_INVENTORY: &str = include_str!("../../data/runbooks/rolling-restart.inventory.yaml");

/// Compares a text with a file of the test data. With `FIRSTLIGHT_BLESS` set, writes the file instead.
fn golden(path: &Path, found: &str) {
    if std::env::var_os("FIRSTLIGHT_BLESS").is_some() {
        assert!(
            std::fs::write(path, found).is_ok(),
            "{} is not written",
            path.display()
        );
        return;
    }
    let expected = std::fs::read_to_string(path).unwrap_or_default();
    assert_eq!(
        found,
        expected,
        "{} differs; FIRSTLIGHT_BLESS=1 writes it anew",
        path.display()
    );
}

fn data(path: &str) -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/data/runbook")
        .join(path)
}

#[test]
fn the_rolling_restart_runbook_loads_and_passes_lint() {
    let runbook = load_runbook("rolling-restart.yaml", ROLLING.as_bytes())
        .unwrap_or_else(|error| panic!("{error}"));
    let inventory = load_inventory("inventory.yaml", ROLLING_INVENTORY.as_bytes())
        .unwrap_or_else(|error| panic!("{error}"));
    check_needs("inventory.yaml", &runbook, &inventory).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(
        lint_source("rolling-restart.yaml", ROLLING.as_bytes()).to_string(),
        ""
    );
    assert_eq!(runbook.steps_with_phases().count(), 7);
    let rest = runbook.step(&StepId::from("restart-rest")).unwrap();
    assert_eq!(
        (rest.order, &rest.undo),
        (RowOrder::OneAtATime, &UndoPolicy::Inverse)
    );
    let again = load_inventory("again.yaml", inventory_yaml(&inventory).as_bytes());
    assert_eq!(again.unwrap_or_else(|error| panic!("{error}")), inventory);
}

#[test]
fn bad_files_are_refused_with_all_their_problems_at_once() {
    let mut seen = 0;
    for entry in std::fs::read_dir(data("bad")).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "yaml") {
            continue;
        }
        seen += 1;
        let name = path.file_name().unwrap().to_str().unwrap();
        let bytes = std::fs::read(&path).unwrap();
        let problems = if name.starts_with("inventory") {
            load_inventory(name, &bytes).map(drop).unwrap_err()
        } else {
            load_runbook(name, &bytes).map(drop).unwrap_err()
        };
        golden(&path.with_extension("expected"), &format!("{problems}\n"));
    }
    assert!(seen >= 10, "only {seen} files");
}

/// Misspells each key of a valid file in turn. The one problem must point to that key, and no follow-up errors may
/// appear.
#[test]
fn a_misspelt_key_gives_one_problem_with_a_suggestion() {
    let lines: Vec<&str> = ROLLING.lines().collect();
    let mut tried = 0;
    for (at, line) in lines.iter().enumerate() {
        let indent = line.len() - line.trim_start_matches([' ', '-']).len();
        let Some((key, rest)) = line[indent..].split_once(':') else {
            continue;
        };
        if line.starts_with('#') || key.contains(' ') || matches!(key, "web" | "format") {
            continue;
        }
        tried += 1;
        let wrong = format!("{}{key}{}:{rest}", &line[..indent], &key[key.len() - 1..]);
        let mut copy = lines.clone();
        copy[at] = &wrong;
        let problems = load_runbook("x.yaml", copy.join("\n").as_bytes())
            .map(drop)
            .unwrap_err();
        let text = problems.to_string();
        let place = format!("x.yaml:{}:{}: ", at + 1, indent + 1);
        assert!(
            text.starts_with(&place) && text.ends_with(&format!("(did you mean `{key}`?)")),
            "{wrong}\n{text}"
        );
        assert_eq!(problems.0.len(), 1, "{wrong}\n{text}");
    }
    assert!(tried > 80, "only {tried} keys");
}

#[test]
fn oversized_and_binary_files_are_refused() {
    let deep = format!("format: 1\nid: {}x{}", "[".repeat(40), "]".repeat(40));
    let wide = format!("format: 1\nid: [{}]", "a,".repeat(60_000));
    let long = format!("format: 1\n# {}\n", "x".repeat(1024 * 1024));
    let binary = b"format: 1\nid: \xff\n".to_vec();
    for (bytes, expected) in [
        (
            deep.into_bytes(),
            "nested deeper than the 32 levels allowed",
        ),
        (wide.into_bytes(), "more than the 50000 nodes allowed"),
        (long.into_bytes(), "more than the 1048576 allowed"),
        (binary, "not UTF-8 in line 2"),
    ] {
        let problems = load_runbook("x.yaml", &bytes).unwrap_err().to_string();
        assert!(
            problems.contains(expected) && problems.lines().count() == 1,
            "{problems}"
        );
    }
}

/// A runbook of one step, made of the lines of that step.
fn one_step(lines: &str) -> String {
    let indented = lines
        .lines()
        .fold(String::new(), |all, line| all + "        " + line + "\n");
    format!(
        "format: 1\nid: one\ntitle: One\nsummary: One step\nneeds:\n  cluster: [zone]\n  groups:\n    web: \
         {{ vars: [port] }}\n  services: [web]\nphases:\n  - id: p\n    title: P\n    steps:\n      - id: s\n        \
         title: S\n        why: w\n        expect: e\n        by_hand: b\n        on: web\n{indented}"
    )
}

#[test]
fn unquoted_scalars_keep_their_exact_text() {
    let yaml = one_step(
        "danger: changes\nconfirm: key\ndo:\n  - flags: { edit: { file: 0123, set: { a: 360mins, b: 8081, c: 1e3, d: \
         true, e: no, f: 0x1F, g: 1.50, h: ~x } } }\ngates:\n  - port: { open: 'a:1' }",
    );
    let runbook = load_runbook("x.yaml", yaml.as_bytes()).unwrap_or_else(|error| panic!("{error}"));
    let step = runbook.step(&StepId::from("s")).unwrap();
    let kind = serde_json::to_value(&step.actions[0].kind).unwrap();
    let set = json!({ "a": "360mins", "b": "8081", "c": "1e3", "d": "true", "e": "no", "f": "0x1F", "g": "1.50", "h": "~x" });
    assert_eq!(kind["flags"]["edit"]["file"], "0123");
    assert_eq!(kind["flags"]["edit"]["set"], set);
}

#[test]
fn variables_keep_their_type_unless_json_would_respell_them() {
    let yaml = "format: 1\ncluster:\n  name: c\n  vars: { a: 12, b: 1e3, c: 0123, d: true, e: no, f: 1.5, g: True }\ngroups: \
                {}\n";
    let inventory =
        load_inventory("x.yaml", yaml.as_bytes()).unwrap_or_else(|error| panic!("{error}"));
    let vars: BTreeMap<&str, Value> = inventory
        .vars
        .iter()
        .map(|(name, value)| (name.as_str(), value.clone()))
        .collect();
    let expected =
        json!({ "a": 12, "b": "1e3", "c": "0123", "d": true, "e": "no", "f": 1.5, "g": "True" });
    assert_eq!(serde_json::to_value(vars).unwrap(), expected);
}

#[test]
fn shell_placeholders_are_refused_where_quoting_is_unsafe() {
    let refused = [
        ("echo '{{ host.port }}'", "within single quotes"),
        ("echo \"{{ host.port }}\"", "within double quotes"),
        ("echo `echo {{ host.port }}`", "within backquotes"),
        ("true # {{ host.port }}", "in a comment"),
        ("cat <<E\n{{ host.port }}\nE", "in a here-document"),
        ("echo ${x:-{{ host.port }}}", "within `${ }`"),
        ("echo $HOME{{ host.port }}", "a variable's name"),
        ("echo $\\{{ {{ host.port }} }", "within `${ }`"),
        ("echo ${{ host.port }}", "right after `$`"),
        (
            "echo \"$(echo \"{{ host.port }}\")\"",
            "within double quotes",
        ),
        (
            "echo \"${x:-\"a\"}\" \"{{ host.port }}\"",
            "within double quotes",
        ),
        (
            "echo ${x:-\"}\"}\" {{ host.port }}\"",
            "within double quotes",
        ),
        ("echo $'\\'' {{ host.port }} '", "in different ways"),
        ("echo ${x:-{a} # }{{ host.port }}", "in a comment"),
        ("echo $((echo a) # ) {{ host.port }}", "in different ways"),
        ("cat <\\\n<E\n{{ host.port }}\nE", "in a here-document"),
        ("(( 1 << 2 ))\necho {{ host.port }}", "in different ways"),
        ("echo 'x", "a single quote has no end"),
    ];
    for (shell, expected) in refused {
        let yaml = one_step(&format!(
            "danger: reads\ndo:\n  - command: {{ reads: true, shell: {} }}",
            json!(shell)
        ));
        let problems = load_runbook("x.yaml", yaml.as_bytes())
            .map(drop)
            .unwrap_err()
            .to_string();
        assert!(problems.contains(expected), "{shell}: {problems}");
    }
    let fine = [
        "echo {{ host.port }}",
        "a={{ host.port }}; echo \"$a\" '$b' # why not",
        "echo \"it's\" $(echo {{ host.port }}) x{{ host.name }}y > {{ host.port }}",
        "echo \"${HOME}/x\" {{ host.port }} \\' {{ host.port }}",
        "echo a#{{ host.port }} $# {{ host.port }}\n# comment\necho {{ host.port }}",
    ];
    for shell in fine {
        let yaml = one_step(&format!(
            "danger: reads\ndo:\n  - command: {{ reads: true, shell: {} }}",
            json!(shell)
        ));
        load_runbook("x.yaml", yaml.as_bytes()).unwrap_or_else(|error| panic!("{shell}: {error}"));
    }
}

#[test]
fn lint_reports_unsafe_steps() {
    let remove = "  - files: { remove: { path: /x } }";
    let cases = [
        (
            format!("danger: changes\nconfirm: none\ndo:\n{remove}\nundo: {{ none: gone }}"),
            "x.yaml:14:9: phases[0].steps[0]: the step changes something, but no gate checks the result (add `gates`)\n\
             x.yaml:21:18: phases[0].steps[0].confirm: a step without a confirmation may only read (write `confirm: \
             key`)\nx.yaml:23:13: phases[0].steps[0].do[0]: `danger` is too low for this action, which deletes \
             something for good (write `danger: destroys`)",
        ),
        (
            format!(
                "danger: destroys\nconfirm: key\ndo:\n{remove}\ngates:\n  - files: {{ absent: {{ path: /x }} }}\nundo: {{ \
                 none: gone }}"
            ),
            "phases[0].steps[0]: a step that destroys something needs a guard, which is checked right before each \
             action (add `guard`)",
        ),
        (
            "danger: reads\ndo:\n  - command: { reads: true, argv: [/bin/sh, -c, 'ls {{ host.port }}'] }".to_owned(),
            "do[0].command.argv[2]: a shell would run this value as a program (use `shell`, which quotes it)",
        ),
        (
            "danger: reads\ndo:\n  - command: { reads: true, shell: 'ssh h ls {{ host.port }}' }".to_owned(),
            "warning: phases[0].steps[0].do[0].command.shell: a shell reads `host.port` a second time",
        ),
        (
            "danger: changes\nconfirm: key\ndo:\n  - command: { argv: [reboot] }\nundo: { none: x }\ngates:\n  - wait: { \
             for: 1s }"
                .to_owned(),
            "warning: phases[0].steps[0].do[0]: if its answer is lost, only a person can tell whether it happened",
        ),
    ];
    for (step, expected) in cases {
        let found = lint_source("x.yaml", one_step(&step).as_bytes()).to_string();
        assert!(
            found.contains(expected),
            "{found}\n--- does not contain ---\n{expected}"
        );
    }
}

#[test]
fn lint_asks_for_settles_if_a_cleanup_undoes_everything() {
    let runbook = |settles: &str| {
        format!(
            "format: 1\nid: x\ntitle: X\nsummary: s\nphases:\n  - id: a\n    title: A\n    steps:\n\
             \x20     - {{ id: replace, title: T, why: w, expect: e, by_hand: b, danger: changes, confirm: key, do: [{{ files: {{ move_aside: {{ path: /x }} }} }}], gates: [{{ files: {{ exists: {{ path: /x }} }} }}] }}\n\
             \x20     - {{ id: keep, title: T, why: w, expect: e, by_hand: b, danger: reads, {settles}gates: [{{ files: {{ exists: {{ path: /x }} }} }}] }}\n\
             \x20 - id: c\n    title: C\n    always: true\n    steps:\n\
             \x20     - {{ id: put-back, title: T, why: w, expect: e, by_hand: b, danger: changes, confirm: key, undo: {{ none: n }}, do: [{{ undo: everything }}] }}\n"
        )
    };
    let found = |settles: &str| lint_source("x.yaml", runbook(settles).as_bytes()).to_string();
    assert!(
        found("").contains("`put-back` undoes everything (write `settles: [replace]`"),
        "{}",
        found("")
    );
    assert_eq!(found("settles: [replace], "), "");
}

#[test]
fn an_inventory_is_checked_against_the_needs_of_a_runbook() {
    let runbook = load_runbook("r.yaml", ROLLING.as_bytes()).unwrap();
    let yaml = "format: 1\ncluster: { name: c, vars: { release: /r } }\nservices:\n  webs: { start: [a], stop: [a], \
                status: [a] }\ngroups:\n  web:\n    hosts:\n      - { name: w1, reach: local, vars: { port: 1, hom: /x } }\n";
    let inventory =
        load_inventory("i.yaml", yaml.as_bytes()).unwrap_or_else(|error| panic!("{error}"));
    let problems = check_needs("i.yaml", &runbook, &inventory)
        .unwrap_err()
        .to_string();
    let expected = "i.yaml: cluster.vars.releases: it is missing; `rolling-restart` needs it (did you mean `release`?)\n\
                    i.yaml: groups.web.hosts: 1 hosts, but `rolling-restart` needs at least 2\n\
                    i.yaml: groups.web.hosts[0].vars.home: it is missing; `rolling-restart` on host `w1` needs it (did \
                    you mean `hom`?)\n\
                    i.yaml: services.web: it is missing; `rolling-restart` needs it (did you mean `webs`?)";
    assert_eq!(problems, expected);
}

#[test]
fn a_plan_lists_every_command() {
    let runbook = load_runbook("r.yaml", ROLLING.as_bytes()).unwrap();
    let text = ROLLING_INVENTORY
        .replace("ROOT", "/srv/web")
        .replace("PORT", "808");
    let inventory = load_inventory("i.yaml", text.as_bytes()).unwrap();
    let bare = make_plan(&runbook, None, &KnownValues::default());
    assert!(
        bare.text().contains("http://127.0.0.1:<host.port>/health"),
        "{}",
        bare.text()
    );
    let known = KnownValues {
        mode: Some(Mode::Training),
        inputs: [("release", "v2; rm -rf /"), ("canary", "web2")]
            .map(|(id, value)| (InputId::from(id), Value::from(value)))
            .into(),
    };
    let full = make_plan(&runbook, Some(&inventory), &known);
    golden(&data("rolling-restart.plan.txt"), full.text());
    golden(&data("rolling-restart.plan.md"), &full.markdown());
    let explained = bare.explained_text();
    assert!(
        explained.contains("<host.port>: the value of that host in the inventory")
            && explained.contains("<inputs.release>: your answer to \u{201c}"),
        "{explained}"
    );
    let stop = &runbook.step(&StepId::from("restart-rest")).unwrap().actions[0].kind;
    let line = plan::describe_on(stop, &inventory, &HostName::from("web3"));
    assert_eq!(
        (plan::describe(stop).as_str(), line.as_str()),
        ("stop service web", "/srv/web/bin/web stop /srv/web/web3")
    );
}

#[test]
fn every_shipped_runbook_passes_lint() {
    for runbook in runbook::shipped::RUNBOOKS.iter() {
        let problems = lint_source(runbook.file, runbook.yaml().as_bytes());
        assert!(problems.0.is_empty(), "{problems}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_text_is_read_or_refused(text in any::<String>()) {
        let _ = load_runbook("x.yaml", text.as_bytes());
        let _ = load_inventory("x.yaml", text.as_bytes());
    }

    #[test]
    fn any_yaml_like_text_is_read_or_refused(text in "([\\[\\]{}:,&*!|>'\"%@`#?\\- \n\ta-c0-2~.]|<<|: |- |format: 1\n|\\{\\{ ){0,60}") {
        let _ = load_runbook("x.yaml", text.as_bytes());
        let _ = load_inventory("x.yaml", text.as_bytes());
    }

    #[test]
    fn a_damaged_runbook_is_read_or_refused(at in 0..ROLLING.len(), length in 0..80usize, put in "[\\[\\]{}:\\- \na-z]{0,12}") {
        let mut bytes = ROLLING.as_bytes().to_vec();
        let end = (at + length).min(bytes.len());
        bytes.splice(at..end, put.bytes());
        match load_runbook("x.yaml", &bytes) {
            Ok(runbook) => drop(make_plan(&runbook, None, &KnownValues::default()).markdown()),
            Err(problems) => prop_assert!(problems.has_errors()),
        }
    }
}

#[test]
fn a_plan_names_the_last_step_that_found_a_value() {
    let shipped = runbook::shipped::RUNBOOKS.first().unwrap();
    let with_two_finals = shipped.yaml().replace("last_leader", "final");
    let runbook = load_runbook(shipped.file, with_two_finals.as_bytes()).unwrap();
    let explained = make_plan(&runbook, None, &KnownValues::default()).explained_text();
    let words = explained.split_whitespace().collect::<Vec<_>>().join(" ");
    let first = "found by the step \u{201c}Diagnose the stopped log";
    assert!(
        words.contains(&format!("<outputs.final.reason>: {first}")),
        "{explained}"
    );
    assert!(
        words.contains("<outputs.final.name>: found by the step"),
        "{explained}"
    );
    assert!(
        !words.contains(&format!("<outputs.final.name>: {first}")),
        "{explained}"
    );
}

/// Returns what `lint` says about a step that only runs this command.
fn lint_of_command(command: &Value) -> String {
    let step = format!("danger: reads\ndo:\n  - command: {command}");
    lint_source("x.yaml", one_step(&step).as_bytes()).to_string()
}

#[test]
fn lint_finds_a_failure_that_a_shell_hides() {
    for (line, strict, hidden) in [
        ("dump | gzip >saved", None, Some("dump")),
        ("cp a b\ndate >saved\n", None, Some("cp")),
        ("cd /data; rm -r old", None, Some("cd")),
        ("echo a >b; c", None, Some("echo")),
        ("x=$(a b)\necho \"$x\"", None, Some("x=$(a b)")),
        ("if a; then b; fi\nc", None, Some("b")),
        ("for x in a b; do cp $x /; done; c", None, Some("cp")),
        ("set -e\ndump |\n  gzip", None, Some("dump")),
        ("a {{ host.port }} && b\nc", Some(true), Some("a")),
        ("a | b\nc", Some(true), None),
        ("a | b\nc", Some(false), None),
        ("[ -e a ] && b\nc", Some(true), None),
        ("a &&\n  b \\\n  c # d; e | f\n", None, None),
        ("set -eu\na\nb", None, None),
        ("a || exit 1\nb 2>&1", None, None),
        ("X=1; echo \"a; $(b \"|\")\" | c 'd|e' f\\;g", None, None),
        ("if a; then b; else c; fi", None, None),
        ("until a; do sleep 1; done; b", None, None),
        ("case $x in\n a|b) c\n ;;\n *) d;;\nesac", None, None),
        ("psql <<'END'\na; b | c;\nEND\n", None, None),
        ("a; [ $? = 3 ]", None, None),
        ("f() { a; }\nf", None, None),
    ] {
        let mut command = json!({ "shell": line, "reads": true });
        if let Some(strict) = strict {
            command["strict"] = strict.into();
        }
        let found = lint_of_command(&command);
        match hidden {
            Some(program) => assert!(
                found.contains("warning") != found.contains("of a pipe")
                    && found.contains(&format!("a failure of `{program}` is not seen")),
                "{line}: {found}"
            ),
            None => assert_eq!(found, "", "{line}"),
        }
    }
    let found = lint_of_command(&json!({ "argv": ["sh", "-c", "a; b"], "reads": true }));
    assert!(found.contains("as `shell` with `strict: true`"), "{found}");
    let found = lint_of_command(&json!({ "argv": ["a"], "strict": true, "reads": true }));
    assert!(found.contains("only `shell` can be strict"), "{found}");
}

#[test]
fn lint_warns_about_a_limit_that_can_be_a_decimal_or_a_version() {
    for (limit, warns) in [
        ("10.6", true),
        ("10.6.0", false),
        ("+0.75", false),
        ("10", false),
    ] {
        let step = format!(
            "danger: reads\ndo:\n  - wait: {{ for: 1s }}\n    when: {{ not: {{ text: '{{{{ host.port }}}}', at_least: {limit} }} }}"
        );
        let found = lint_source("x.yaml", one_step(&step).as_bytes()).to_string();
        assert!(
            if warns {
                found.contains("write `10.6.0`")
            } else {
                found.is_empty()
            },
            "{limit}: {found}"
        );
    }
}

#[test]
fn lint_warns_if_a_cleanup_undoes_the_last_change() {
    let step = |id: &str, keys: &str| {
        format!(
            "{{ id: {id}, title: T, why: w, expect: e, by_hand: b, danger: changes, confirm: key, idempotent: true, {keys} }}"
        )
    };
    let change = "do: [{ command: { argv: [a] } }], gates: [{ wait: { for: 1s } }]";
    let undoable = step(
        "stop",
        &format!("{change}, undo: [{{ command: {{ argv: [b] }} }}]"),
    );
    let lasting = step("work", &format!("{change}, undo: {{ none: n }}"));
    let cleanup = step("put-back", "do: [{ undo: everything }], undo: { none: n }");
    let found = |first: &str, second: &str| {
        let runbook = format!(
            "{{ format: 1, id: x, title: X, summary: s, phases: [{{ id: a, title: A, steps: [{first}, {second}] }}, \
             {{ id: c, title: C, always: true, steps: [{cleanup}] }}] }}"
        );
        lint_source("x.yaml", runbook.as_bytes()).to_string()
    };
    assert_eq!(found(&undoable, &lasting), "");
    let warning = found(&lasting, &undoable);
    assert!(
        warning.contains("`put-back` undoes everything (write `settles: [stop]`"),
        "{warning}"
    );
}

#[test]
fn what_pasting_leaves_in_a_file_is_named() {
    let good = "format: 1\ncluster:\n  name: shop\n  practice: true\ngroups:\n  all:\n    hosts:\n      - { name: a, reach: local }\n";
    for (text, expected) in [
        (
            good.replace("name: shop", "name:\u{a0}shop"),
            "i.yaml:3:8: an invisible character",
        ),
        (
            good.replace("  name: shop", "\u{a0} name: shop"),
            "no-break space U+00A0",
        ),
        (
            good.replace("format: 1", "format:\u{a0}1"),
            "i.yaml:1:8: an invisible character",
        ),
        (good.replace("- {", "-\u{2003}{"), "unusual space U+2003"),
        (
            good.replace("reach: ", "reach:\u{202f}"),
            "no-break space U+202F",
        ),
        (
            good.replace("local", "local\u{200b}"),
            "zero-width character U+200B",
        ),
        (
            format!("```yaml\n{good}```\n"),
            "i.yaml:1:1: this line is the fence of a Markdown block",
        ),
        (
            format!("{good}```\n"),
            "i.yaml:9:1: this line is the fence of a Markdown block",
        ),
    ] {
        let problems = load_inventory("i.yaml", text.as_bytes())
            .unwrap_err()
            .to_string();
        assert!(problems.contains(expected), "{text}\n{problems}");
    }
    let with_spaces = ROLLING.replace("is there", "is\u{a0}there");
    assert!(load_runbook("r.yaml", with_spaces.as_bytes()).is_ok());
    let shipped = runbook::shipped::RUNBOOKS.first().unwrap().yaml();
    let runbook = load_runbook("r.yaml", shipped.as_bytes()).unwrap();
    for end in ["\r", "\r\n"] {
        assert_eq!(
            load_runbook("r.yaml", shipped.replace('\n', end).as_bytes()).unwrap(),
            runbook
        );
    }
}

#[test]
fn a_file_with_thousands_of_errors_gets_a_short_answer() {
    let keys = |prefix: &str| {
        (0..20_000)
            .map(|n| format!("{prefix}{n}: 1"))
            .collect::<Vec<_>>()
            .join(", ")
    };
    let unknown = format!("{{ format: 1, {} }}", keys("key"));
    let problems = load_runbook("x.yaml", unknown.as_bytes()).unwrap_err();
    assert!(
        problems.0.len() < 100
            && problems
                .to_string()
                .contains("more unknown keys follow: 19950")
    );
    let invalid = one_step(&format!(
        "danger: reads\ndo:\n  - command: {{ argv: [a], reads: true, env: {{ {} }} }}",
        keys("a=")
    ));
    assert!(
        load_runbook("x.yaml", invalid.as_bytes())
            .unwrap_err()
            .0
            .len()
            <= 500
    );
}
