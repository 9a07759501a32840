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
