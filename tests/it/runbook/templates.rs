//! Templates in texts and commands: how values are rendered, quoted and compared.

use std::{cmp::Ordering, collections::BTreeMap, process::Command};

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::typed::{Typed, typed};
use runbook::{
    Mode,
    compare::{Comparison, compare_values},
    load_runbook,
    model::Condition,
    scripts, secret_mark,
    template::{
        Lookup, LookupError, RenderError, evaluate, parse, render, render_commands, render_known,
        render_shell,
    },
    text::{ShellText, Text},
};

struct Values(BTreeMap<String, Value>);

impl Lookup for Values {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        self.0
            .get(&path.join("."))
            .cloned()
            .ok_or(LookupError::Undefined)
    }
}

fn values(pairs: &[(&str, Value)]) -> Values {
    Values(
        pairs
            .iter()
            .map(|(name, value)| ((*name).to_owned(), value.clone()))
            .collect(),
    )
}

/// A command that the user pastes into a shell gets the exact value, inside or outside of quotes.
#[test]
fn typed_commands_keep_a_value_one_word() {
    struct Host(&'static str);
    impl Lookup for Host {
        fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
            match path {
                ["host", _] => Ok(self.0.into()),
                ["service", ..] => Ok("printf '%s|' a b".into()),
                _ => Err(LookupError::NotYet),
            }
        }
    }
    let typed = |text: &str, value| render_commands(&Text::from(text), &Host(value));
    let said = |line: &str| {
        String::from_utf8(
            Command::new("sh")
                .args(["-c", line])
                .output()
                .unwrap()
                .stdout,
        )
        .unwrap()
    };
    for value in [
        "/a b/db",
        "/it's",
        "/$HOME/`x`",
        "a;b",
        "/\"q\"",
        "\\",
        "",
        "/plain-1.2:3,4",
    ] {
        let wanted = format!("{value}.x|");
        assert_eq!(said(&typed("printf '%s|' {{ host.dir }}.x", value)), wanted);
        assert_eq!(
            said(&typed("printf '%s|' \"{{ host.dir }}.x\"", value)),
            wanted
        );
        assert_eq!(
            said(&typed("sh -c 'printf \"%s|\" {{ host.dir }}.x'", value)),
            wanted
        );
    }
    assert_eq!(
        typed("mv {{ host.dir }} {{ outputs.aside.to }}", "/a/b,c"),
        "mv /a/b,c <outputs.aside.to>"
    );
    assert_eq!(said(&typed("{{ service.scheduler.stop }}", "")), "a|b|");
}

#[test]
fn templates_are_rendered_or_refused_with_a_reason() {
    let lookup = values(&[
        ("a.b", json!("{{ a.c }}")),
        ("a.c", json!(8081)),
        ("a.list", json!([1])),
        ("a.map", json!({})),
        ("a.null", json!(null)),
        ("a.true", json!(true)),
    ]);
    let table: &[(&str, Result<&str, &str>)] = &[
        ("plain }} text", Ok("plain }} text")),
        ("{{a.b}}/{{  a.c  }}", Ok("{{ a.c }}/8081")),
        (r"\{{ a.b }} {{ a.true }}", Ok("{{ a.b }} true")),
        (
            "{{ a.list }}",
            Err("`a.list` is a list, not a single value: name one of its members"),
        ),
        (
            "{{ a.map }}",
            Err("`a.map` is a map, not a single value: name one of its members"),
        ),
        (
            "{{ a.null }}",
            Err("`a.null` is empty, not a single value: name one of its members"),
        ),
        ("{{ a.x }}", Err("`a.x` is not defined")),
        (
            "{{ a }}",
            Err(
                "`a` is not a name such as `inputs.backup`: only a name is allowed between the braces. Write `\\{{` for two braces that are not a placeholder",
            ),
        ),
        (
            "{{ a.b | upper }}",
            Err(
                "`a.b | upper` is not a name such as `inputs.backup`: only a name is allowed between the braces. Write `\\{{` for two braces that are not a placeholder",
            ),
        ),
        (
            "{{ a..b }}",
            Err(
                "`a..b` is not a name such as `inputs.backup`: only a name is allowed between the braces. Write `\\{{` for two braces that are not a placeholder",
            ),
        ),
        (
            "x {{ a.b",
            Err(r"`{{` has no `}}`: write `\{{` for two braces"),
        ),
    ];
    for (text, expected) in table {
        let found = render(&Text::from(*text), &lookup).map_err(|error| error.to_string());
        let expected = expected.map(str::to_owned).map_err(str::to_owned);
        assert_eq!(found, expected, "{text}");
    }
    assert_eq!(
        render_known(&Text::from("{{ a.x }} {{ a.c }} {{ a.list }}"), &lookup),
        "<a.x> 8081 <a.list>"
    );
}

#[test]
fn an_unknown_value_matters_only_if_it_decides_a_condition() {
    let lookup = values(&[("a.b", json!("yes"))]);
    let is = |name: &str, value: &str| Condition::Is {
        text: Text(format!("{{{{ a.{name} }}}}")),
        values: vec![Text::from(value)],
    };
    let unknown = || is("x", "yes");
    let holds = |condition: Condition| evaluate(&condition, Mode::Training, &lookup).ok();
    assert_eq!(holds(is("b", "yes")), Some(true));
    assert_eq!(holds(unknown()), None);
    assert_eq!(
        holds(Condition::All(vec![unknown(), is("b", "no")])),
        Some(false)
    );
    assert_eq!(holds(Condition::All(vec![unknown(), is("b", "yes")])), None);
    assert_eq!(
        holds(Condition::Any(vec![unknown(), is("b", "yes")])),
        Some(true)
    );
    assert_eq!(holds(Condition::Any(vec![unknown(), is("b", "no")])), None);
    assert_eq!(
        holds(Condition::Not(Box::new(Condition::Mode(Mode::Recovery)))),
        Some(true)
    );
}

fn through_a_shell(value: &str) -> String {
    let lookup = values(&[("a.b", json!(value))]);
    let line = render_shell(
        &ShellText::from("printf %s x{{ a.b }}; printf %s $(printf %s .)"),
        &lookup,
    )
    .unwrap();
    let output = Command::new("/bin/sh")
        .args(["-c", &line])
        .output()
        .unwrap();
    assert!(output.status.success(), "{line}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn nasty_values_stay_one_word() {
    let nasty = [
        "",
        " ",
        "a b",
        "'",
        "\"",
        "\\",
        "$(touch x)",
        "`touch x`",
        "$HOME",
        "; rm -rf /",
        "a\nb",
        "*",
        "~",
        "!x",
        "#",
        "-n",
        "'; echo 'x",
        "\u{1b}[31m",
        "é…\u{27e6}",
        "a=b",
        "{a,b}",
        "\t",
        "\\\n",
        "'\\''",
    ];
    for value in nasty {
        assert_eq!(through_a_shell(value), format!("x{value}."), "{value:?}");
    }
    let lookup = values(&[("a.b", json!("a\0b"))]);
    let error = render_shell(&ShellText::from("echo {{ a.b }}"), &lookup).unwrap_err();
    assert_eq!(
        error,
        RenderError::Unfit {
            name: "a.b".to_owned(),
            why: runbook::shell::insert::Unfit::Nul
        }
    );
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 60, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_value_stays_one_word(value in "[^\0]{0,40}") {
        prop_assert_eq!(through_a_shell(&value), format!("x{value}."));
    }

    #[test]
    fn any_text_is_parsed_or_refused(text in "([{}\\\\ .a-b]|\\{\\{|\\}\\}){0,20}") {
        let _ = parse(&text);
    }
}

#[test]
fn only_values_of_the_same_kind_can_be_ordered() {
    use Ordering::{Equal, Greater, Less};
    for (found, than, wanted) in [
        ("2", "10", Some(Less)),
        ("9007199254740993", "9007199254740992", Some(Greater)),
        ("-1", "0", Some(Less)),
        ("0.5", "+0.45", Some(Greater)),
        ("0.05", "0.1", Some(Less)),
        ("0.5", "0.75", Some(Less)),
        ("22.04", "22.10", Some(Less)),
        ("10.11", "10.6.0", Some(Greater)),
        ("10.11-MariaDB", "10.6", Some(Greater)),
        ("1.5h", "2.5m", Some(Greater)),
        ("1.0", "1", Some(Equal)),
        ("3.4.23", "3.5", Some(Less)),
        ("v3.10.0", "3.9.1", Some(Greater)),
        ("90min", "2h", Some(Less)),
        ("unknown", "3", None),
        ("", "3", None),
        ("3", "2h", None),
        ("nan", "1", None),
        ("3.4.23", "90s", None),
    ] {
        let wanted = wanted.map_or(Comparison::Unordered, Comparison::Ordered);
        assert_eq!(compare_values(found, than), wanted, "{found} {than}");
    }
}

#[test]
fn a_comparison_has_no_answer_if_decimals_and_versions_give_different_ones() {
    for (found, key, than, wanted) in [
        ("10.11", "at_least", "10.6", None),
        ("0.5", "less_than", "0.45", None),
        ("1.10", "more_than", "1.1", None),
        ("1.10", "at_least", "1.1", Some(true)),
        ("11.2", "at_least", "10.6", Some(true)),
    ] {
        let condition: Condition =
            serde_json::from_value(json!({ "text": "{{ a.b }}", key: than })).unwrap();
        match evaluate(
            &condition,
            Mode::Recovery,
            &values(&[("a.b", json!(found))]),
        ) {
            Ok(answer) => assert_eq!(Some(answer), wanted, "{found} {key} {than}"),
            Err(error) => assert!(
                wanted.is_none()
                    && error.is_never_known()
                    && error.to_string().contains(&format!("`{than}.0`")),
                "{found} {key} {than}: {error}"
            ),
        }
    }
}

#[test]
fn a_printed_json_number_is_never_a_version() {
    for (name, found, than, wanted) in [
        ("outputs.lag.s", json!(0.25), "0.5", Some(true)),
        ("outputs.lag.s", json!(0.5), "0.45", Some(false)),
        ("outputs.lag.s", json!(1e-7), "0.5", Some(true)),
        ("inputs.standby.lag", json!(0.25), "0.5", Some(true)),
        ("outputs.lag.s", json!("0.25"), "0.5", None),
        (
            "outputs.lag.s",
            json!("0.25"),
            "{{ outputs.limit.s }}",
            Some(true),
        ),
        ("outputs.lag.s", json!(0.25), "soon", None),
        ("cluster.version", json!(10.11), "10.6", None),
    ] {
        let condition = json!({ "text": format!("{{{{ {name} }}}}"), "less_than": than });
        let condition: Condition = serde_json::from_value(condition).unwrap();
        let known = values(&[(name, found.clone()), ("outputs.limit.s", json!(0.5))]);
        let answer = evaluate(&condition, Mode::Recovery, &known);
        assert_eq!(answer.ok(), wanted, "{name}: {found} and {than}");
    }
}

#[test]
fn a_script_is_embedded_in_the_runbook_and_runs_unchanged() {
    let yaml = "\
format: 1
id: small
title: Small
summary: One step.
commands: { asked: { script: a.sh, args: [\"x y\"], reads: true } }
phases:
  - id: only
    title: Only
    steps:
      - { id: see, title: See, why: It is., expect: It is there., by_hand: ls, danger: reads, confirm: none, do: [{ command: { use: asked } }] }
";
    assert_eq!(scripts::external_names(yaml.as_bytes()), ["a.sh"]);
    let script =
        "#!/usr/bin/env bash\nset -- \"$@\" {{1,2}}\nprintf '%s|' \"$@\" '\u{fc}'\nexit 3\n";
    let whole = scripts::embed(yaml.as_bytes(), &[("a.sh".to_owned(), script.to_owned())]);
    assert_eq!(scripts::external_names(&whole), Vec::<String>::new());
    let runbook =
        load_runbook("small.yaml", &whole).unwrap_or_else(|problems| panic!("{problems}"));
    let Typed::Command(command) = typed(&runbook.phases[0].steps[0].actions[0].kind) else {
        panic!("no command")
    };
    let argv = command
        .argv
        .iter()
        .map(|word| render(word, &values(&[])).unwrap());
    let argv: Vec<String> = argv.collect();
    let ran = Command::new(&argv[0]).args(&argv[1..]).output().unwrap();
    assert_eq!(
        (
            ran.status.code(),
            String::from_utf8(ran.stdout).unwrap().as_str()
        ),
        (Some(3), "x y|{1}|{2}|\u{fc}|")
    );
}

/// Only a step's own key `checks` names shared gates.
#[test]
fn a_header_may_be_called_checks() {
    let text = "{ format: 1, id: own, title: t, summary: s, phases: [{ id: p, title: t, steps: [{ id: s, title: t, why: w, \
                expect: e, by_hand: b, danger: reads, \
                gates: [{ http: { url: 'http://localhost/', headers: { checks: all } } }] }] }] }";
    let runbook = load_runbook("own.yaml", text.as_bytes()).unwrap();
    let Typed::Http(http) = typed(&runbook.phases[0].steps[0].gates[0].kind) else {
        panic!("not a request");
    };
    assert_eq!(http.headers["checks"].as_str(), "all");
}

#[test]
fn scripts_are_embedded_in_every_style_of_yaml() {
    let step = json!({ "id": "s", "title": "t", "why": "w", "expect": "e", "by_hand": "b", "danger": "reads",
                       "do": [{ "command": { "script": "a.sh", "reads": true } }] });
    let phases = json!([{ "id": "p", "title": "t", "steps": [step] }]);
    let json = json!({ "format": 1, "id": "own", "title": "t", "summary": "s", "phases": phases });
    let block = format!("format: 1\nid: own\ntitle: t\nsummary: s\nphases: {phases}\n");
    for text in [
        json.to_string(),
        format!("{json:#}\n"),
        format!("{json:#}\n").replace("  ", "\t"),
        format!("# {{ a }}\n---\n{json} # {{ b }}\n"),
        format!("{}, }}", json.to_string().strip_suffix('}').unwrap()),
        format!("---\n{block}...\n"),
        format!("  {}", block.replace('\n', "\n  ")),
        block.replace('\n', "\r"),
    ] {
        assert_eq!(scripts::external_names(text.as_bytes()), ["a.sh"], "{text}");
        let whole = scripts::embed(text.as_bytes(), &[("a.sh", "echo }\n")]);
        let runbook = load_runbook("own.yaml", &whole)
            .unwrap_or_else(|problems| panic!("{text}\n{problems}"));
        assert_eq!(runbook.scripts["a.sh"], "echo }\n");
    }
    let from_windows = scripts::embed(block.as_bytes(), &[("a.sh", "cd /\r\nls\r\n")]);
    let problems = runbook::lint::lint_source("own.yaml", &from_windows).to_string();
    assert!(
        problems.contains("end with a carriage return"),
        "{problems}"
    );
}

/// Renders a kind with one captured value, and a secret.
fn with_captured(kind: Value, value: &str) -> Result<Value, RenderError> {
    let lookup = values(&[
        ("outputs.a.b", json!(value)),
        ("inputs.typed", json!(value)),
        ("secrets.chat", json!(secret_mark::of("secrets.chat"))),
    ]);
    let mut kind = serde_json::from_value(kind).unwrap();
    runbook::template::render_kind(&mut kind, &lookup)?;
    Ok(json!(kind))
}

fn chat_secret() -> actions::Secrets {
    let secrets = actions::Secrets::default();
    secrets.insert("secrets.chat".into(), "to#ken".to_owned());
    secrets
}

#[test]
fn a_value_never_becomes_a_secret() {
    let mark = secret_mark::of("secrets.chat");
    // Two of the second value form a mark, and the third does so with the author's brackets.
    for value in [
        &mark,
        "ret:secrets.chat⟧ ⟦sec",
        "secret:secrets.chat",
        "⟦secret:⟧",
    ] {
        let text = "{{ secrets.chat }} {{ outputs.a.b }}{{ inputs.typed }} ⟦{{ outputs.a.b }}⟧";
        let command = json!({ "command": { "argv": ["{{ outputs.a.b }}"], "env": { "A": text } } });
        let command = &with_captured(command, value).unwrap()["command"];
        assert_eq!(command["argv"][0], value);
        let revealed = chat_secret().reveal(command["env"]["A"].as_str().unwrap());
        assert_eq!(
            revealed.unwrap(),
            format!("to#ken {value}{value} ⟦{value}⟧")
        );
    }
}

#[test]
fn a_secret_is_refused_where_others_can_see_it() {
    for command in [
        json!({ "argv": ["{{ secrets.chat }}"] }),
        json!({ "shell": "echo {{ secrets.chat }}" }),
    ] {
        let refused = with_captured(json!({ "command": command }), "");
        assert!(matches!(refused, Err(RenderError::ExposedSecret { .. })));
    }
}

#[test]
fn a_value_cannot_cut_off_the_path_of_a_url() {
    for (url, value, expected) in [
        ("http://h/s/VALUE", "#41", Some("http://h/s/%2341")),
        (
            "http://h/{{ secrets.chat }}/VALUE/x",
            "a#b",
            Some("http://h/to%23ken/a%23b/x"),
        ),
        ("http://h/s/VALUE", "", None),
        ("http://h/s/VALUE", " ", None),
        ("http://h/s/VALUE", "..", None),
        ("http://h/s{{ inputs.typed }}", "", Some("http://h/s")),
        ("http://h/s/VALUE", "a/%2E./b", None),
        (
            "http://h/s/VALUE",
            "a\tb\\c ",
            Some("http://h/s/a%09b%5Cc%20"),
        ),
        (
            "http://h/s?id=VALUE&z=1",
            "1+2#3&a=b",
            Some("http://h/s?id=1%2B2%233%26a=b&z=1"),
        ),
        ("http://h/s?VALUE", "a=1&b=2", Some("http://h/s?a=1&b=2")),
        ("http://h/s?page=VALUE", "", Some("http://h/s?page=")),
        ("VALUE", "http://h/a%20b#top", Some("http://h/a%20b#top")),
        (
            "http://hVALUE",
            "/a/b?c=d&e#f",
            Some("http://h/a/b?c=d&e#f"),
        ),
    ] {
        let http = json!({ "http": { "url": url.replace("VALUE", "{{ outputs.a.b }}") } });
        let sent = with_captured(http, value).map(|http| {
            chat_secret()
                .reveal_url(http["http"]["url"].as_str().unwrap())
                .unwrap()
        });
        assert_eq!(sent.ok().as_deref(), expected, "{url} with {value:?}");
    }
}

#[test]
fn additions_to_a_runbook_do_not_hide_its_invalid_bytes() {
    let whole = scripts::embed(b"format: 1\ntitle: Gr\xfc\xdfe\n", &[("a.sh", "ls\n")]);
    let problems = runbook::lint::lint_source("own.yaml", &whole).to_string();
    assert!(problems.contains("not UTF-8 in line 2"), "{problems}");
}
