//! The ordinary slips of authors, which `lint` and the dry run find.

use crate::e2e::rig::Rig;
use runbook::lint::lint_source;

const UNCAPTURED: &str = "title: S, do: [{ command: { argv: [date] }, register: day }], gates: [command: { argv: [echo, '{{ outputs.day.text }}'] }]";

fn runbook(step: &str) -> String {
    let step = step.replace("argv:", "reads: true, argv:");
    format!("format: 1\nid: own\ntitle: T\nphases: [{{ title: P, steps: [{{ {step} }}] }}]\n")
}

#[test]
fn each_slip_is_a_warning() {
    let action = |action: &str| runbook(&format!("title: S, do: [{action}]"));
    for (text, says) in [
        (runbook(UNCAPTURED), "needs `capture: text`"),
        (action("command: { argv: [ls -l] }"), "name of the program"),
        (action("command: { argv: [ls, $HOME/a] }"), "no shell reads"),
        (
            action("command: { argv: ['{{ cluster.program }}', sh, -c, ls $HOME] }"),
            "",
        ),
        (
            action(r#"http: { url: 'http://a', body: '["{{ cluster.name }}"]' }"#),
            "write `json",
        ),
        (
            action("http: { url: 'http://{{ cluster.name }}/?a=b', body: '{{ cluster.name }}' }"),
            "",
        ),
        (
            runbook("title: S, on: all") + "needs: { groups: { all: { remain: 1 } } }",
            "add `on_return`",
        ),
        (
            action("http: { url: 'http://a', json: [] }"),
            "add `method: POST`",
        ),
        (
            runbook("title: S") + "secrets: { a: { env: $A } }",
            "without `$`",
        ),
    ] {
        let problems = lint_source("own", text.as_bytes());
        assert!(
            !problems.has_errors() && problems.to_string().contains(says),
            "{text}{problems}"
        );
        assert_eq!(problems.0.is_empty(), says.is_empty(), "{problems}");
    }
}

#[test]
fn the_keys_of_ansible_lead_to_ours() {
    let problems =
        lint_source("own", runbook("name: S, hosts: all, shell: ls").as_bytes()).to_string();
    for ours in ["mean `title`", "mean `on`", "command: { shell"] {
        assert!(problems.contains(ours), "{problems}");
    }
}

#[test]
fn a_dry_run_fails_on_an_output_that_is_never_captured() {
    let rig = Rig::bare();
    let own = rig.file("own.yaml", &runbook(UNCAPTURED));
    let digest = rig.run(&["plan", &own, "--digest"]).expect(0).out;
    let answers = rig.file(
        "answers.yaml",
        &format!("format: 1\nrunbook: own\nmode: recovery\nplan: {digest}"),
    );
    rig.run(&["run", &own, "--answers", &answers, "--dry-run"])
        .expect(22);
}
