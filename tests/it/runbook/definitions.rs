//! Named conditions and defaults for kinds mean the same as what they stand for.

use runbook::{load_runbook, plan::plan_digest};

fn runbook(top: &str, step: &str) -> String {
    format!(
        "format: 1\nid: a\ntitle: A\nsummary: A\n{top}\nphases:\n- id: p\n  title: P\n  steps:\n  \
         - {{ id: s, title: S, why: w, expect: e, by_hand: h, danger: reads, {step} }}\n"
    )
}

fn assert_same(top: &str, short: &str, long: &str) {
    let [short, long] = [runbook(top, short), runbook("", long)].map(|text| {
        let loaded = load_runbook("a", text.as_bytes()).unwrap_or_else(|error| panic!("{error}"));
        (plan_digest(text.as_bytes(), &loaded, None, None), loaded)
    });
    assert_eq!(short, long);
}

#[test]
fn a_name_stands_for_its_condition_and_for_nothing_else() {
    let action = "command: { argv: [x], reads: true, env: { when: real } }";
    assert_same(
        "conditions: { real: { mode: recovery }, drill: { not: real } }",
        &format!("when: drill, do: [{{ {action}, when: {{ any: [real] }} }}]"),
        &format!(
            "when: {{ not: {{ mode: recovery }} }}, do: [{{ {action}, when: {{ any: [{{ mode: recovery }}] }} }}]"
        ),
    );
}

#[test]
fn a_default_fills_in_the_keys_that_are_left_out() {
    assert_same(
        "defaults: { replica: { path: /log } }",
        "gates: [replica: { path: /own }, one_of: { looks: [replica: {}, replica: { blank: true }] }]",
        "gates: [replica: { path: /own }, one_of: { looks: [replica: { path: /log }, replica: { path: /log, blank: true }] }]",
    );
    assert_same(
        "defaults: { files: { path: /all, exists: { path: /one } } }",
        "gates: [files: { exists: {} }, files: { same: { sha256: ab } }]",
        "gates: [files: { exists: { path: /one } }, files: { same: { path: /all, sha256: ab } }]",
    );
    assert_same(
        "defaults: { command: { strict: true, env: { A: 1, B: 1 } } }",
        "do: [command: { shell: x, reads: true, env: { B: 2 } }, command: { argv: [x], reads: true }]",
        "do: [command: { shell: x, strict: true, reads: true, env: { A: 1, B: 2 } }, \
         command: { argv: [x], reads: true, env: { A: 1, B: 1 } }]",
    );
}

#[test]
fn a_mistake_is_reported_once() {
    let doubling: String = (0..7)
        .map(|n| format!("\n  c{}: {{ all: [c{n}, c{n}] }}", n + 1))
        .collect();
    let doubling = format!("conditions:\n  c0: {{ mode: recovery }}{doubling}");
    for (top, step, expected) in [
        (
            "conditions: { real: { mode: recovery } }",
            "when: rael",
            "did you mean `real`?",
        ),
        (
            "conditions: { a: { not: a } }",
            "when: a",
            "only use those above it",
        ),
        (
            "conditions: { a: { is: x } }",
            "when: a",
            "conditions.a.text: `text` is missing",
        ),
        (&doubling, "when: c7", "more than 200 parts"),
        ("defaults: [a]", "", "expected a map"),
        ("defaults: { replika: {} }", "", "did you mean `replica`?"),
        (
            "defaults: { files: { pathh: a } }",
            "",
            "did you mean `path`?",
        ),
        (
            "defaults: { files: { path: [] } }",
            "gates: [files: { exists: {} }]",
            "expected a text",
        ),
        (
            "defaults: { command: { reads: true } }",
            "",
            "cannot have a default",
        ),
        ("", "gates: [replica: {}]", "`path` is missing"),
    ] {
        let problems = load_runbook("a", runbook(top, step).as_bytes()).unwrap_err();
        assert!(
            problems.0.len() == 1 && problems.to_string().contains(expected),
            "{problems}"
        );
    }
}

#[test]
fn plans_show_the_phases_of_the_wizard_and_branches_in_words() {
    use runbook::plan::{KnownValues, make_plan, outline};
    for shipped in runbook::shipped::RUNBOOKS.iter() {
        let runbook = runbook::load_runbook(shipped.file, shipped.yaml().as_bytes()).unwrap();
        let plan = make_plan(&runbook, None, &KnownValues::default()).explained_text();
        let page = outline(&runbook, None, &KnownValues::default());
        assert!(
            runbook
                .numbered_steps()
                .map(|(.., step)| step)
                .eq(runbook.all_steps())
        );
        for (number, section) in (1..).zip(&runbook.outline) {
            let title = &section.title;
            assert!(
                plan.contains(&format!("\n{number}. {title}"))
                    && page.contains(&format!("\n{number} {title}"))
            );
            for item in &section.items {
                assert!(
                    runbook
                        .numbered_steps()
                        .any(|(_, phase, step)| step.id == item.from && phase == title)
                );
            }
        }
        let branches = plan
            .lines()
            .filter(|line| line.starts_with("  only if:") || line.starts_with("  unless:"));
        let raw: Vec<_> = branches
            .chain(page.lines())
            .filter(|line| line.contains('<'))
            .collect();
        assert_eq!(raw, [""; 0]);
    }
}

#[test]
fn an_outline_in_another_order_does_not_reorder_the_plan() {
    let yaml = "format: 1\nid: x\ntitle: X\noutline:\n\
        - { title: One, items: [{ title: A, from: a }, { title: C, from: c }] }\n\
        - { title: Two, items: [{ title: B, from: b }, { title: D, from: d }] }\n\
        phases: [{ title: All, steps: [{ title: a }, { title: b }, { title: c }, { title: d }, { title: e }] }]";
    let runbook = runbook::load_runbook("", yaml.as_bytes()).unwrap();
    let steps: Vec<_> = runbook
        .numbered_steps()
        .map(|(number, _, step)| number + &step.title)
        .collect();
    assert_eq!(steps, ["1.1a", "1.2b", "1.3c", "2.1d", "2.2e"]);
}

#[test]
fn the_words_of_a_named_condition_are_a_branch_and_change_no_digest() {
    let [worded, bare] = [
        "conditions: { real: { say: it is real, mode: recovery } }",
        "conditions: { real: { mode: recovery } }",
    ]
    .map(|top| {
        let text = runbook(top, "when: real");
        let loaded = load_runbook("a", text.as_bytes()).unwrap();
        (plan_digest(text.as_bytes(), &loaded, None, None), loaded)
    });
    assert_eq!(worded.0, bare.0);
    assert_eq!(worded.1.branches[0].say, "it is real");
    let listed = runbook(
        "branches: [{ when: { mode: recovery }, say: it is real }]",
        "",
    );
    let refusal = load_runbook("a", listed.as_bytes())
        .unwrap_err()
        .to_string();
    assert!(
        refusal.contains("write `say` in each condition"),
        "{refusal}"
    );
    let wrong = runbook(
        "conditions: { real: { say: [a], mode: recovery } }",
        "when: real",
    );
    assert_eq!(load_runbook("a", wrong.as_bytes()).unwrap_err().0.len(), 1);
}

#[test]
fn the_short_plan_has_the_official_route_with_the_cluster_s_values() {
    let inventory =
        runbook::inventory::load_inventory("west", crate::session::sim::INVENTORY.as_bytes())
            .unwrap();
    let aurora =
        runbook::load_runbook("aurora", runbook::shipped::RUNBOOKS[0].yaml().as_bytes()).unwrap();
    insta::assert_snapshot!(
        "short_plan",
        runbook::plan::short(
            &aurora,
            Some(&inventory),
            &runbook::plan::KnownValues::default()
        )
    );
}

#[test]
fn only_an_optional_question_offers_the_table_of_its_own_step() {
    for (optional, is_accepted) in [("true", true), ("false", false)] {
        let step = format!(
            "confirm: key, inputs: [{{ id: some, title: T, type: rows, from: found, table: table, optional: {optional} }}], \
             do: [{{ command: {{ argv: [x], reads: true, capture: json }}, register: found }}]"
        );
        let loaded = load_runbook("a", runbook("", &step).as_bytes());
        assert_eq!(loaded.is_ok(), is_accepted, "{:?}", loaded.err());
    }
}

#[test]
fn only_actions_with_conditions_share_a_register() {
    let action = "command: { argv: [x], reads: true }, register: found";
    for (when, is_accepted) in [(", when: { mode: training }", true), ("", false)] {
        let step =
            format!("do: [{{ {action}, when: {{ mode: recovery }} }}, {{ {action}{when} }}]");
        let loaded = load_runbook("a", runbook("", &step).as_bytes());
        assert_eq!(loaded.is_ok(), is_accepted, "{step}");
    }
}
