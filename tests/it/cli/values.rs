//! A value of the inventory, an answer or a captured output reaches its action unchanged, or nothing is changed.

use std::{fs, os::unix::fs::PermissionsExt as _};

use serde_json::{Value, json};

use super::command_line::Home;

const PASSWORD: &str = "made-up-Kq7x2";

/// Captures the file `in`, and then runs a step with these keys.
struct Trial {
    home: Home,
}

impl Trial {
    fn new(captured: &[u8], keys: &Value) -> Self {
        let home = Home::new();
        home.cluster("shop");
        fs::write(home.path().join("in"), captured).unwrap();
        home.write("password", PASSWORD);
        let password = home.path().join("password");
        fs::set_permissions(&password, fs::Permissions::from_mode(0o600)).unwrap();
        let read = json!({ "command": { "argv": ["cat", "in"], "reads": true, "capture": "text" }, "register": "old" });
        let mut change = json!({
            "id": "change", "title": "Change", "on": "all", "danger": "changes", "confirm": "key", "idempotent": true,
            "gates": [{ "command": { "argv": ["true"], "reads": true } }], "undo": { "none": "nothing" },
        });
        (change.as_object_mut().unwrap()).extend(keys.as_object().unwrap().clone());
        let steps = json!([{ "title": "Read", "do": [read] }, change, { "title": "Look", "danger": "reads", "settles": ["change"] }]);
        let runbook = json!({
            "format": 1, "id": "own", "title": "Own", "secrets": { "db": { "file": password } }, "phases": [{ "title": "Work", "steps": steps }],
        });
        let text = runbook.to_string().replace("OLD", "{{ outputs.old.text }}");
        home.write(
            "own.yaml",
            &text.replace("HOME", &home.path().display().to_string()),
        );
        Self { home }
    }

    /// Returns the exit code, and all that it printed.
    fn run(&self, answers: &str) -> (Option<i32>, String) {
        self.home
            .answers("own", "shop", &format!("wait: 1s\n{answers}"));
        let (code, out, err) = self.home.walk("own", "shop");
        let mut grep = std::process::Command::new("grep");
        let found = grep
            .args(["-r", PASSWORD])
            .arg(self.home.path().join(".local"))
            .output()
            .unwrap();
        assert_eq!(found.status.code(), Some(1), "the record has the password");
        (
            code,
            (out + &err)
                .split_whitespace()
                .collect::<Vec<_>>()
                .join(" "),
        )
    }

    fn file(&self, name: &str) -> Option<Vec<u8>> {
        fs::read(self.home.path().join(name)).ok()
    }
}

fn writing(value: &str) -> Value {
    json!([
        { "command": { "argv": ["sh", "-c", "printf %s \"$1\" > argv", "sh", value] } },
        { "command": { "shell": format!("printf %s {value} > shell") } },
        { "command": { "shell": "printf %s \"$V\" > env", "env": { "V": value } } },
        { "edit": { "write": { "file": "HOME/file", "text": value } } },
    ])
}

#[track_caller]
fn assert_written(trial: &Trial, expected: &str) {
    for name in ["argv", "shell", "env", "file"] {
        assert_eq!(
            trial.file(name).map(String::from_utf8),
            Some(Ok(expected.to_owned())),
            "{name}"
        );
    }
}

#[test]
fn captured_text_loses_only_its_last_line_break() {
    for (printed, expected) in [
        (
            "a\tb \u{1b}[1m\u{200b}⟦\u{7}\r\nc/ \r\n\n",
            "a\tb \u{1b}[1m\u{200b}⟦\u{7}\r\nc/ \r\n",
        ),
        ("a\r\nb\r\n", "a\r\nb\r"),
        ("db1\r\n", "db1"),
    ] {
        let trial = Trial::new(printed.as_bytes(), &json!({ "do": writing("OLD") }));
        let (code, said) = trial.run("");
        assert_eq!(code, Some(0), "{said}");
        assert_written(&trial, expected);
    }
}

#[test]
fn an_answer_and_its_default_keep_every_space() {
    let inputs = json!([{ "id": "name", "title": "Name", "type": "text", "default": "OLD" }]);
    for (answers, expected) in [
        (
            "inputs: { name: \" a\u{a0}b\\t\u{200d} \" }",
            " a\u{a0}b\t\u{200d} ",
        ),
        ("", "x\ty "),
    ] {
        let trial = Trial::new(
            b"x\ty \n",
            &json!({ "inputs": inputs, "do": writing("{{ inputs.name }}") }),
        );
        let (code, said) = trial.run(answers);
        assert_eq!(code, Some(0), "{said}");
        assert_written(&trial, expected);
    }
}

#[test]
fn a_step_that_cannot_pass_a_value_on_changes_nothing() {
    let secret = format!("login={PASSWORD}");
    let first = json!({ "command": { "argv": ["touch", "changed"] } });
    let write = json!({ "edit": { "write": { "file": "HOME/file", "text": "OLD" } } });
    let in_env = json!({ "command": { "argv": ["true"], "env": { "V": "OLD" } } });
    for (printed, keys, why) in [
        (
            secret.as_bytes(),
            json!({ "do": [first, write] }),
            "contains a secret",
        ),
        (
            secret.as_bytes(),
            json!({ "do": [first], "undo": [in_env] }),
            "could not run after a resume",
        ),
        (
            "x⟦withheld:0⟧".as_bytes(),
            json!({ "do": [first, in_env] }),
            "contains a secret",
        ),
        (
            b"Gr\xfc\xdfe",
            json!({ "do": [first, in_env] }),
            "not printed as UTF-8",
        ),
        (
            b"1\nADMIN=yes",
            json!({ "do": [first, { "edit": { "set": { "file": "HOME/in", "lines": { "K=": "OLD" } } } }] }),
            "line break",
        ),
        (
            &vec![b'a'; 200_000],
            json!({ "do": [first], "undo": [in_env] }),
            "128 KiB",
        ),
        (b"a\0b", json!({ "do": [first, in_env] }), "NUL byte"),
        (
            b"many",
            json!({ "do": [first], "undo": [{ "command": { "shell": "echo $((OLD))" } }] }),
            "no whole number",
        ),
    ] {
        let trial = Trial::new(printed, &keys);
        let (code, said) = trial.run("");
        assert!(
            code != Some(0) && said.contains(why),
            "{keys}: {code:?} {said}"
        );
        assert_eq!(trial.file("changed"), None, "{keys}");
    }
}

#[test]
fn the_environment_gets_the_original_of_a_masked_result() {
    let printed = format!("a\t{PASSWORD} b");
    let trial = Trial::new(printed.as_bytes(), &json!({ "do": [writing("OLD")[2]] }));
    let (code, said) = trial.run("");
    assert_eq!(
        (code, trial.file("env")),
        (Some(0), Some(printed.into())),
        "{said}"
    );
}

#[test]
fn an_undo_never_runs_with_the_stars_of_its_own_step() {
    let print =
        json!({ "command": { "argv": ["cat", "password"], "capture": "text" }, "register": "new" });
    let undo = json!({ "command": { "shell": "printf %s {{ outputs.new.text }} > undone" } });
    let trial = Trial::new(b"", &json!({ "do": [print], "undo": [undo] }));
    let (code, said) = trial.run("abort_after: change");
    assert!(
        code != Some(0) && said.contains("do it by hand"),
        "{code:?} {said}"
    );
    assert_eq!(trial.file("undone"), None);
}

#[test]
fn no_output_makes_the_journal_unwritable() {
    for (byte, code) in [(0xff, 0), (0x01, 7)] {
        let trial = Trial::new(
            &vec![byte; 1 << 20],
            &json!({ "do": [{ "command": { "argv": ["true"] } }] }),
        );
        let (ended, said) = trial.run("");
        assert_eq!(ended, Some(code), "{}", text::truncate(&said, 900, '…'));
        assert_eq!(trial.home.run(&["journal", "verify", "last"]).0, Some(0));
    }
}

#[test]
fn an_undo_writes_captured_text_back() {
    let undo = json!({ "edit": { "write": { "file": "HOME/in", "text": "OLD\n" } } });
    let trial = Trial::new(
        b"a\tb\n",
        &json!({ "do": [{ "command": { "shell": ": > in" } }], "undo": [undo] }),
    );
    let (code, said) = trial.run("abort_after: change");
    assert_eq!(
        (code, trial.file("in")),
        (Some(10), Some(b"a\tb\n".into())),
        "{said}"
    );
}

#[test]
fn a_picked_entry_keeps_its_spaces_and_the_digits_of_its_numbers() {
    let printed = br#"{ "list": [{ "name": "a" }, { "name": "a ", "version": 1.10, "id": 123456789012345678901234567890 }] }"#;
    let inputs = json!([{ "id": "one", "title": "One", "type": "pick", "from": "old", "list": "list", "value": "name" }]);
    let value = "{{ inputs.one }}{{ inputs.one.version }}/{{ inputs.one.id }}";
    let trial = Trial::new(printed, &json!({ "inputs": inputs, "do": writing(value) }));
    let runbook = String::from_utf8(trial.file("own.yaml").unwrap()).unwrap();
    trial.home.write(
        "own.yaml",
        &runbook.replace(r#""capture":"text""#, r#""capture":"json""#),
    );
    let (code, said) = trial.run("inputs: { one: 'a ' }");
    assert_eq!(code, Some(0), "{said}");
    assert_written(&trial, "a 1.10/123456789012345678901234567890");
}

#[test]
fn after_a_resume_a_step_that_needs_a_masked_result_changes_nothing() {
    let guard = json!([{ "files": { "exists": { "path": "HOME/ready" } } }]);
    let actions = json!([{ "command": { "argv": ["touch", "changed"] } }, writing("OLD")[2]]);
    let trial = Trial::new(
        PASSWORD.as_bytes(),
        &json!({ "guard": guard, "do": actions }),
    );
    assert_eq!(trial.run("").0, Some(7));
    trial.home.write("ready", "");
    let (code, out, err) = trial
        .home
        .run(&["resume", "last", "--answers", "own.answers.yaml"]);
    assert!(
        code != Some(0) && (out + &err).contains("`outputs.old.text` contains a secret"),
        "{err}"
    );
    assert_eq!(trial.file("changed"), None);
}
