//! What a run does with a question of a team's runbook that its answers file leaves open.

use crate::e2e::rig::{Ran, Rig};

const STEPS: &str = "
- { id: ask, title: Ask, inputs: [{ id: how, title: How, type: choice, QUESTION }],
    ends: { when: { text: '{{ inputs.how }}', is: never }, outcome: nothing was changed } }
- { id: write, title: Write, danger: changes, confirm: key, undo: { none: it stays },
    do: [command: { shell: 'echo {{ inputs.how }} >DIR/written' }], gates: [files: { exists: { path: DIR/written } }] }";

fn own(steps: &str) -> Rig {
    let rig = Rig::bare();
    let steps = steps
        .replace("DIR/", &rig.path("").display().to_string())
        .replace('\n', "\n  ");
    rig.file(
        "own.yaml",
        &format!("format: 1\nid: own\ntitle: Own\nphases:\n- title: Work\n  steps:{steps}\n"),
    );
    rig.shell("firstlight plan own.yaml --mode recovery --answers >answers.yaml")
        .expect(0);
    rig
}

fn run(rig: &Rig) -> Ran {
    rig.shell("firstlight run own.yaml --answers answers.yaml")
}

#[test]
fn an_open_question_gets_the_recommendation_or_ends_the_run_with_a_line_that_goes_on() {
    let (yes, no) = ("advised: { mode: recovery }", "advised: { mode: training }");
    for (question, written, line) in [
        (
            "choices: [fast, slow, never], default: slow".to_owned(),
            "slow",
            None,
        ),
        (
            format!("choices: [{{ choice: fast, {yes} }}, slow, never]"),
            "fast",
            None,
        ),
        (
            format!("choices: [{{ choice: fast, {yes} }}, slow, never], default: fast"),
            "fast",
            None,
        ),
        (
            format!("choices: [{{ choice: fast, {yes} }}, slow, never], default: slow"),
            "slow",
            Some("how: slow"),
        ),
        (
            format!("choices: [{{ choice: fast, {no} }}, slow, never], default: slow"),
            "fast",
            Some("how: fast"),
        ),
        (
            format!("choices: [{{ choice: never, {yes} }}, slow]"),
            "slow",
            Some("how: slow"),
        ),
    ] {
        let rig = own(&STEPS.replace("QUESTION", &question));
        if let Some(line) = line {
            let said = run(&rig).expect(4).out;
            assert!(
                said.contains(line) && !said.contains("how: never"),
                "{question}: {said}"
            );
            assert!(!rig.path("written").exists());
            rig.shell(&format!("sed -i 's/^inputs:/&\\n  {line}/' answers.yaml"))
                .expect(0);
        }
        run(&rig).expect(0);
        let found = std::fs::read_to_string(rig.path("written")).unwrap();
        assert_eq!(found.trim(), written, "{question}");
    }
}

#[test]
fn the_template_never_says_that_a_person_has_done_a_step_or_that_a_box_is_true() {
    let rig = own("
- { id: copy, title: Copy the orders }
- { id: mark, title: Mark it, gates: [files: { exists: { path: DIR/own.yaml } }] }
- { id: empty, title: Empty them, checklist: [{ id: told, text: The shop knows. }], danger: changes, confirm: key, undo: { none: gone },
    do: [command: { argv: [touch, DIR/emptied] }], gates: [files: { exists: { path: DIR/emptied } }] }");
    let said = run(&rig).expect(4).out;
    assert!(
        said.contains("step `copy`") && said.contains("`told`") && !said.contains("`mark`"),
        "{said}"
    );
    assert!(!rig.path("emptied").exists());
    rig.shell("sed -i 's/# - /- /' answers.yaml").expect(0);
    run(&rig).expect(0);
    assert!(rig.path("emptied").exists());
}

#[test]
fn a_dry_run_without_a_file_shows_the_way_past_a_recommendation_to_change_nothing() {
    let question = "choices: [{ choice: never, advised: { mode: recovery } }, slow]";
    let rig = own(&STEPS.replace("QUESTION", question).replace(
        "title: Ask,",
        "title: Ask, decision: { headline: All is well },",
    ));
    let page = rig
        .shell("firstlight start own.yaml --dry-run")
        .expect(0)
        .out;
    for part in ["All is well", "Recommended: never", "How: slow", "1  Write"] {
        assert!(page.contains(part), "{part}: {page}");
    }
    assert!(!rig.path("written").exists());
}

#[test]
fn a_dry_run_shows_the_way_past_a_default_that_ends_the_run() {
    let rig = own(&STEPS.replace("QUESTION", "choices: [never, slow], default: never"));
    let page = rig.shell("firstlight start own.yaml --dry-run");
    let page = page.expect(0).out;
    assert!(
        page.contains("How: slow") && page.contains("1  Write"),
        "{page}"
    );
    let page = rig.shell("firstlight run own.yaml --answers answers.yaml --dry-run");
    let page = page.expect(0).out;
    assert!(
        page.contains("how: slow") && !page.contains("Nothing is known"),
        "{page}"
    );
}

#[test]
fn a_dry_run_marks_an_entry_that_nothing_recommends() {
    let list = r#"{"files": [{"id": "a", "name": "new.db", "never_first": true, "problems": ["It is foreign"]}]}"#;
    let pick = "type: pick, from: found, list: files, value: id, show: [name]";
    let rig = own(&format!(
        "\n- {{ id: find, title: Find, do: [{{ command: {{ argv: [echo, '{list}'], capture: json, reads: true }}, register: found }}] }}{}",
        STEPS.replace("type: choice, QUESTION", pick)
    ));
    let page = rig.shell("firstlight start own.yaml --dry-run");
    let page = page.expect(0).out;
    assert!(
        page.contains("How: new.db (NOT recommended). It is foreign")
            && page.contains("Nothing is recommended for “How”")
            && !page.contains("Nothing is known"),
        "{page}"
    );
}

#[test]
fn an_answer_that_is_not_offered_is_refused_once_with_those_that_go_on() {
    let question = "choices: [{ choice: fast, when: { mode: training } }, slow, never]";
    let rig = own(&STEPS.replace("QUESTION", question));
    rig.shell(r#"sed -i 's/how: ""/how: fast/' answers.yaml"#)
        .expect(0);
    let page = rig.shell("firstlight run own.yaml --answers answers.yaml --dry-run");
    let page = page.expect(4).out;
    assert_eq!(page.matches("  how: slow").count(), 1, "{page}");
}

#[test]
fn a_dry_run_names_the_step_that_refuses_by_its_title() {
    let rig = own("
- { id: look-here, title: Look around, gates: [{ files: { exists: { path: DIR/absent } }, within: 1s }], danger: reads, confirm: none }");
    for command in ["start own.yaml", "run own.yaml --answers answers.yaml"] {
        let page = rig.shell(&format!("firstlight {command} --dry-run"));
        let page = page.expect(22).out;
        assert!(
            page.contains("“Look around”: ") && !page.contains("`look-here`"),
            "{page}"
        );
    }
}

#[test]
fn a_dry_run_shows_only_answers_that_were_given() {
    let text = STEPS.replace("type: choice, QUESTION", "type: text");
    let page = own(&text).shell("firstlight start own.yaml --dry-run");
    let page = page.expect(0).out;
    assert!(
        page.contains("How: not answered yet") && page.contains("1  Write"),
        "{page}"
    );
    let question =
        "choices: [{ choice: fast, advised: { mode: recovery } }, slow, never], default: slow";
    let page = own(&STEPS.replace("QUESTION", question))
        .shell("firstlight run own.yaml --answers answers.yaml --dry-run");
    let page = page.expect(4).out;
    assert!(
        !page.contains("How: slow") && page.contains("1  Write"),
        "{page}"
    );
}

#[test]
fn lint_names_the_line_of_a_key_that_was_only_for_answers_files() {
    let rig = Rig::bare();
    let steps =
        "- title: A\n    confirm: { type: go }\n    planned: [{ when: { mode: recovery } }]";
    let file = rig.file(
        "own.yaml",
        &format!("format: 1\nid: own\ntitle: Own\nphases:\n- title: Work\n  steps:\n  {steps}\n"),
    );
    let ran = rig.run(&["lint", &file]);
    let said = ran.out + &ran.err;
    assert!(
        said.contains("own.yaml:9:5") && said.contains("(delete this line)"),
        "{said}"
    );
}
