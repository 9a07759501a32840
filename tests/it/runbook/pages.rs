//! Where the import cuts a page, and what each step keeps.

use runbook::{
    load_runbook,
    markdown::{ImportError, runbook_from_page},
    model::{Danger, Runbook},
};

fn import(page: &str, section: Option<&str>) -> Runbook {
    load_runbook(
        "own",
        runbook_from_page("own", page, section)
            .unwrap()
            .yaml
            .as_bytes(),
    )
    .unwrap()
}

/// The words of each step, without their markup.
fn words(runbook: &Runbook) -> String {
    let steps = runbook.all_steps().map(|step| {
        let words = step
            .instructions
            .iter()
            .flat_map(|text| text.0.split(|char: char| !char.is_alphabetic()));
        words
            .filter(|word| !word.is_empty())
            .collect::<Vec<_>>()
            .join(" ")
    });
    steps.collect::<Vec<_>>().join(" | ")
}

#[test]
fn each_item_has_the_text_that_concerns_it() {
    for (page, wanted) in [
        ("If:\n- a\n- b\n\n```\nc\n```\nwarn", "If a b c warn"),
        ("If:\n1. a\n2. b\n\nafter", "If a | If b after"),
        ("If:\n1. a\n2. b\n\n> warn", "If a warn | If b warn"),
        (
            "If:\n1. a\n2. b\n\nElse:\n1. c\n2. d",
            "If a | If b | Else c | Else d",
        ),
        ("If:\n1. a\n```\nx\n```\nwarn\n\n1. b", "If a x warn | If b"),
        ("Run\n```\nx\n```\nIf:\n1. a\n2. b", "Run x If a | If b"),
        ("1. [a][r]\n2. b\n\n[r]: url", "a r r url | b"),
        (
            "<Tabs>\n<TabItem value='a' label='Old'>\n\n1. b\n2. c\n\n</TabItem>\n</Tabs>",
            "Only for Old b | Only for Old c",
        ),
        (
            "> warn\n\n=== \"A\"\n\n    1. a\n    2. b\n\n=== \"B\"\n\n    c\n\nlast",
            "warn | Only for A a warn | Only for A b warn | Only for B c warn | last",
        ),
        (
            "{{< tabs >}}\n{{% tab name=\"A\" %}}\na\n{{% /tab %}}\n{{% tab name=\"B\" %}}\nb\n{{% /tab %}}\n{{< /tabs >}}",
            "Only for A a | Only for B b",
        ),
        (
            "> u\n\n> v\n\n> w\n\nIf:\n\n> x\n\n1. a\n2. b",
            "u v w If a The page says this above the list x | u v w If b The page says this above the list x",
        ),
        (
            "If:\n1. a\n2. b\n\nElse:\n```\nc\n```\n> warn",
            "If a warn | If b warn | Else c warn",
        ),
        (
            "Run\n```\nv\nw\nx\ny\n```\nIf:\n1. a\n2. b",
            "Run v w x y If | If a | If b",
        ),
        (
            "1. a\n2. b\n\nafter\n\n**Stop:** warn",
            "a Stop warn | b after Stop warn",
        ),
        ("1. a\n2. b\n```\nx\n```\n> warn", "a warn | b x warn"),
        ("1. a[^1]\n2. b\n\n[^1]: only if", "a only if | b only if"),
        ("import Tabs from '@theme/Tabs';\n\na", "a"),
        ("1. [a](#x)\n2. [b](#y)", "a x b y"),
        ("!!! danger \"Why\"\n\n    1. a\n    2. b", "DANGER Why a b"),
        (
            ":::tip[Why]\n# a\n:::\n# Next\n# Last\nb",
            "TIP Why a |  | b",
        ),
    ] {
        assert_eq!(words(&import(page, None)), wanted, "{page}");
    }
}

#[test]
fn one_section_comes_with_the_text_above_it() {
    let page = "---\ntitle: 'Keys: rotate'\n---\nwarn\n## Do\n### Check\na\n## Undo\nonly if\n```\nx\n```\n### Check\n1. b\n#### More\nc";
    let one = import(page, Some("undo > check"));
    assert_eq!(
        (&*one.title, &*words(&one)),
        ("Keys: rotate: Check", "warn | only if | b | c")
    );
    assert_eq!(
        one.all_steps()
            .map(|step| step.danger == Danger::Changes)
            .collect::<Vec<_>>(),
        [false, false, true, false]
    );
    assert_eq!(
        runbook_from_page("own", page, Some("undo > check"))
            .unwrap()
            .left_out,
        ["Do", "the commands of Undo"]
    );
    for unclear in ["Check", "None"] {
        assert!(
            matches!(runbook_from_page("own", page, Some(unclear)), Err(ImportError::UnclearSection(all)) if all.len() == 5)
        );
    }
}

#[test]
fn each_list_of_a_section_can_be_skipped_alone() {
    let runbook = import("# Log\nIf:\n1. a\n2. b\n\nElse:\n1. c", None);
    assert_eq!(
        runbook
            .phases
            .iter()
            .map(|phase| &*phase.title)
            .collect::<Vec<_>>(),
        ["Log › List 1", "Log › List 2"]
    );
}

#[test]
fn a_list_in_a_tab_may_change_something() {
    let runbook = import("=== \"Old\"\n\n    1. Delete it", None);
    assert_eq!(runbook.phases[0].steps[0].danger, Danger::Changes);
}

#[test]
fn the_import_names_included_files() {
    let page = runbook_from_page("own", "a\n\n--8<-- \"warn.md\"\n", None).unwrap();
    assert_eq!(page.includes, ["--8<-- \"warn.md\""]);
}

#[test]
fn each_tab_is_a_section_with_its_name() {
    let page = "# T\n## Stop\nChoose:\n\n=== \"Debian\"\n\n    a\n\n=== \"Docker\"\n\n    b\n\nc";
    let titles: Vec<_> = import(page, None)
        .phases
        .into_iter()
        .map(|phase| phase.title)
        .collect();
    assert_eq!(
        titles,
        [
            "Stop",
            "Stop › Debian",
            "Stop › Docker",
            "Stop › After the tabs"
        ]
    );
}

#[test]
fn a_step_is_named_by_its_own_first_words() {
    let runbook = import(
        "## Steps\nDo this:\n\n1. Stop the **shop**. It takes a while.\n2. ```\n   sync\n   ```\n",
        None,
    );
    let titles: Vec<_> = runbook.all_steps().map(|step| &step.title).collect();
    assert_eq!(titles, ["Stop the shop", "sync"]);
}

#[test]
fn a_rollback_is_followed_only_after_a_yes() {
    let page = "# Upgrade\n\n## Install\n\n`apt install db`\n\n## 2. Roll back\n\n`apt remove db`\n\n### Data\n\n`cp old new`\n\n## Tell\n\nSay so.\n";
    assert_eq!(
        runbook_from_page("own", page, None).unwrap().questions,
        ["Follow “2. Roll back”?"]
    );
    let runbook = import(page, None);
    let conditions: Vec<_> = runbook
        .all_steps()
        .map(|step| step.when.is_some())
        .collect();
    assert_eq!(conditions, [false, false, true, true, false]);
    let (_, question) = runbook.all_inputs().next().unwrap();
    assert_eq!(question.default, Some("no".into()));
    assert_eq!(import(page, Some("2. Roll back")).all_inputs().count(), 0);
    assert_eq!(
        import("# Db\n\nText.\n\n## Rollback\n\n`a b`\n", None)
            .all_inputs()
            .count(),
        0
    );
}
