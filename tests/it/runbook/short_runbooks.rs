//! The short form of runbooks, checklists from Markdown pages, outlines, and the advice of `lint`.

use std::{
    fs,
    io::Write as _,
    process::{Command, Stdio},
};

use proptest::prelude::*;

use runbook::{
    lint::lint_source,
    load_runbook,
    markdown::runbook_from_page,
    model::{Confirm, Danger, Runbook},
    plan::{KnownValues, outline},
    shipped::RUNBOOKS,
};

const PAGE: &str = include_str!("../../data/runbook/failover.md");
const GATE: &str = "gates: [files: { exists: { path: /a } }]";

pub fn with_steps(steps: &str) -> String {
    format!("format: 1\nid: own\ntitle: Own\nphases:\n- title: Work\n  steps: [{steps}]\n")
}

fn load_clean(text: &str) -> Runbook {
    assert_eq!(
        lint_source("own", text.as_bytes()).to_string(),
        "",
        "{text}"
    );
    load_runbook("own", text.as_bytes()).unwrap()
}

/// An empty home directory in which Firstlight runs.
pub struct Home(tempfile::TempDir);

impl Home {
    pub fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    pub fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        fs::write(self.0.path().join(name), bytes).unwrap();
    }

    pub fn read(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.0.path().join(name)).ok()
    }

    /// Checks the exit code, and returns all output.
    pub fn run(&self, line: &str, input: &str, code: i32) -> String {
        let mut child = Command::new(crate::binary())
            .args(line.split(' '))
            .current_dir(&self.0)
            .env("HOME", self.0.path())
            .env_remove("XDG_STATE_HOME")
            .env_remove("XDG_CONFIG_HOME")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        child
            .stdin
            .take()
            .unwrap()
            .write_all(input.as_bytes())
            .unwrap();
        let ended = child.wait_with_output().unwrap();
        let said = String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap();
        assert_eq!(ended.status.code(), Some(code), "{line}\n{said}");
        said
    }

    /// Writes `answers.yaml`, which allows everything in this plan.
    pub fn allow(&self, plan: &str) {
        let digest = self.run(&format!("plan {plan} --digest"), "", 0);
        self.write("answers.yaml", format!("format: 1\nrunbook: own\nmode: recovery\nplan: {digest}tick: {{ all: true }}\nrun: {{ all: true }}\n"));
    }
}

#[test]
fn danger_and_confirmation_follow_from_what_a_step_has() {
    let input = "inputs: [{ id: a, title: A, type: text }]";
    for (keys, danger, confirm) in [
        ("", Danger::Changes, Confirm::Key),
        ("danger: reads", Danger::Reads, Confirm::Key),
        (GATE, Danger::Changes, Confirm::Key),
        (
            &format!("danger: reads, {GATE}"),
            Danger::Reads,
            Confirm::None,
        ),
        (input, Danger::Reads, Confirm::Key),
        (
            &format!("by_hand: b, {input}"),
            Danger::Changes,
            Confirm::Key,
        ),
        (
            &format!("id: a, why: w, expect: e, by_hand: b, danger: reads, {input}"),
            Danger::Reads,
            Confirm::None,
        ),
        (
            "do: [command: { argv: [ls], reads: true }]",
            Danger::Reads,
            Confirm::None,
        ),
        (
            "danger: destroys, confirm: { type: wiped }",
            Danger::Destroys,
            Confirm::Phrase("wiped".into()),
        ),
    ] {
        let runbook = load_clean(&with_steps(&format!("{{ title: T, {keys} }}")));
        let step = runbook.all_steps().next().unwrap();
        assert_eq!((step.danger, &step.confirm), (danger, &confirm), "{keys}");
        assert!(!runbook.needs_inventory());
    }
}

/// Journals contain these ids, so they never change.
#[test]
fn ids_are_made_from_the_first_words() {
    let runbook = load_clean(&with_steps(
        "{ title: 1. Stop it!, checklist: [It is off, It is off] }, title: Stop it, title: Begin, title: 停止, title: Go, \
         { title: X, id: go }, title: Tell everybody who may want to know about the outage",
    ));
    let ids: Vec<_> = runbook.all_steps().map(|step| step.id.as_str()).collect();
    assert_eq!(
        ids.join(" "),
        "stop-it stop-it-2 begin-3 step go-5 go tell-everybody-who-may-want-to-know"
    );
    assert_eq!(
        runbook.phases[0].steps[0].checklist[1].id.as_str(),
        "it-is-off-2"
    );
}

#[test]
fn needs_are_worked_out() {
    let text = with_steps(
        "{ title: T, on: db, on_return: Repeat it, by_hand: '{{ host.dir }} {{ cluster.zone }} {{ hosts.web.url }}', gates: [service: { running: pg }] }",
    );
    let short = "needs: { groups: { db: { remain: majority } } }";
    let long = "needs: { cluster: [zone], services: [pg], groups: { db: { vars: [dir], remain: majority }, web: { vars: [url] } } }";
    assert_eq!(
        load_clean(&format!("{text}{short}")),
        load_clean(&format!("{text}{long}"))
    );
    assert!(load_clean(&text).needs_inventory());
}

#[test]
fn lint_says_what_to_write_and_reports_everything_in_the_first_run() {
    let remove = "do: [files: { move_aside: { path: /a } }, files: { remove: { path: /b } }]";
    for (keys, advice) in [
        (
            &*format!("whyy: w, expect: '{{{{ inputs.x }}}}', {remove}"),
            "did you mean `why`|no input `x`|`danger` is missing|`confirm` is missing|`files: remove` in do[1]|add `guard`|add `gates`",
        ),
        (
            "gates: [{ command: { argv: [a], reads: true }, is: b }]",
            "to compare what a command prints",
        ),
        (
            "on: db, when: { text: '{{ host.name }}', is: a }",
            "move it to the entries of `do`",
        ),
        ("by_hand: '{{ host.name }}'", "add `on: GROUP`"),
        (
            "on: db, why: '{{ outputs.a.text }}', do: [{ command: { argv: [a], reads: true }, register: a }]",
            "{{ hosts.db.name }}",
        ),
        (
            "id: a, why: w, expect: e, by_hand: b, danger: reads",
            "`confirm: key` if a person does it",
        ),
        ("by_hand: a, instructions: b", "either `by_hand` or"),
        (
            "gates: [command: { argv: [a], reads: true, output: { at_least: 2G, at_most: '0.5' } }]",
            "compared with `2G`|`+0.5`",
        ),
        (
            "inputs: [{ id: p, title: P, type: secret }], gates: [edit: { equals: { file: /a, text: '{{ inputs.p }}' } }]",
            "is always refused",
        ),
        (
            "danger: changes, confirm: key, settles: [t], gates: [files: { exists: { path: /a/b } }], do: [edit: { write: { file: /a/b, keep: /a//b, text: t } }]",
            "is the file itself",
        ),
        (
            "gates: [edit: { equals: { file: '', text: t } }]",
            "`file` is empty",
        ),
        (
            "gates: [command: { argv: [a], reads: true, ok: [300] }]",
            "from 0 to 255",
        ),
        ("inputs: [a]", "{ id: …, title: …, type: … }"),
        (
            "why: jobs, and tasks newer than that",
            "a comma ends a text",
        ),
        ("by_hand: 'docker ps --format {{.Names}}'", "`\\{{`"),
        ("run: ls", "`by_hand: …` to show a command"),
    ] {
        let problems = lint_source(
            "own",
            with_steps(&format!("{{ title: T, {keys} }}")).as_bytes(),
        );
        assert_eq!(problems.0.len(), advice.split('|').count(), "{problems}");
        assert!(
            advice
                .split('|')
                .all(|part| problems.to_string().contains(part)),
            "{problems}"
        );
    }
}

#[test]
fn a_page_becomes_a_checklist() {
    let yaml = runbook_from_page("own", PAGE, None).unwrap().yaml;
    crate::project::schemas::assert_committed("tests/data/runbook/failover.yaml", &yaml);
    load_clean(&yaml);
}

proptest! {
    #[test]
    fn any_page_gives_a_valid_runbook_without_actions(page in "(\n|\r\n|\n# |\n## |\n- |\n  - |\n1\\. |\\[ \\] |\n```|\n> |<pre>|\n!!! note|\n:::|\n    |`|\\{|\\}|\\\\|: |\\. |é|Word|null|\t|\u{a0}|\u{1b}|'| ){0,30}") {
        if let Ok(runbook::markdown::ImportedPage { yaml, .. }) = runbook_from_page("own", &page, None) {
            prop_assert!(load_clean(&yaml).all_steps().all(runbook::model::Step::is_manual));
        }
    }
}

#[test]
fn an_imported_page_runs_without_an_inventory_and_none_of_its_commands_does() {
    let home = Home::new();
    for (page, why) in [
        (&b""[..], "no steps"),
        (b"- caf\xe9", "UTF-8"),
        (b"<!DOCTYPE html>", "is HTML"),
    ] {
        home.write("page.md", page);
        assert!(home.run("new own --from page.md", "", 3).contains(why));
    }
    home.run(
        "new own --from -",
        &format!("\u{feff}{}", PAGE.replace('\n', "\r\n")),
        0,
    );
    let written = home.read(".config/firstlight/runbooks/own.yaml").unwrap();
    assert!(written.ends_with(&runbook_from_page("own", PAGE, None).unwrap().yaml));
    home.allow("own");
    assert!(
        home.run("run own --answers answers.yaml --verbose", "", 0)
            .contains("touch promoted")
    );
    assert_eq!(home.read("promoted"), None);
    assert!(
        home.run("report last", "", 0)
            .contains("Standby**: done according to the answers file")
    );
    assert!(
        home.run("run etcd-restore --answers answers.yaml", "", 2)
            .contains("--cluster")
    );
}

#[test]
fn a_runbook_without_hosts_does_not_claim_to_change_a_cluster() {
    let home = Home::new();
    home.run("new own --from -", PAGE, 0);
    let said = home.run("start own --plain", ":quit\n", 11);
    assert!(said.contains("This is a real run"), "{said}");
}

#[test]
fn the_outline_of_a_shipped_runbook_has_every_change_and_decision_on_one_page() {
    for shipped in RUNBOOKS.iter() {
        let runbook = load_runbook(shipped.file, shipped.yaml().as_bytes()).unwrap();
        let page = outline(&runbook, None, &KnownValues::default());
        assert!(page.lines().count() <= 80, "{page}");
        let words = page.split_whitespace().collect::<Vec<_>>().join(" ");
        for step in runbook
            .all_steps()
            .filter(|step| step.danger > Danger::Reads || step.decision.is_some())
        {
            assert!(words.contains(&step.title), "{}\n{page}", step.title);
        }
    }
}

#[test]
fn the_outline_marks_the_decisions_of_the_default_runbook() {
    let page = Home::new().run("plan --outline", "", 0);
    assert!(page.contains("? Choose what to do") && page.contains("~ Choose the backup"));
}

#[test]
fn an_undo_of_everything_needs_no_undo() {
    load_clean(&with_steps(
        "{ title: T, danger: changes, confirm: key, do: [undo: everything] }",
    ));
}

#[test]
fn a_prediction_warns_before_the_first_change_and_stops_nothing() {
    let home = Home::new();
    let dir = home.0.path().display();
    let change = |id: &str, action: &str| {
        format!(
            "{{ id: {id}, title: {id}, danger: changes, confirm: key, settles: [{id}], {action}, gates: [files: {{ exists: {{ path: {dir}/f }} }}] }}"
        )
    };
    let steps = [
        change(
            "make",
            &format!(
                "do: [{{ command: {{ argv: [touch, {dir}/f] }}, register: made }}], undo: {{ none: stays }}"
            ),
        ),
        change(
            "set",
            &format!("do: [edit: {{ set: {{ file: {dir}/f, lines: {{ 'a=': b }} }} }}]"),
        ),
        change(
            "perhaps",
            "when: { text: '{{ outputs.made.stdout }}', is: x }, do: [files: { move_aside: { path: /no/such } }]",
        ),
    ];
    home.write("own.yaml", with_steps(&steps.join(", ")));
    home.allow("own.yaml");
    let said = home.run("run own.yaml --answers answers.yaml", "", 0);
    let (before, _) = said.split_once("[x] make").unwrap();
    assert!(before.contains("“set” may fail on local"), "{said}");
    assert!(!said.contains("“perhaps” may fail"), "{said}");
    assert_eq!(home.read("f").unwrap(), "a=b\n");
    let names = fs::read_dir(&home.0)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let originals: Vec<_> = names.filter(|name| name.contains("before")).collect();
    assert!(
        matches!(&originals[..], [name] if name.starts_with(".f.") && name.ends_with('~')),
        "{originals:?}"
    );
    assert!(!home.run("brief last", "", 0).contains("to undo"));
}
