//! `command`: runs a program, a shell line or a script.

use std::{collections::BTreeMap, iter::once};

use crate::output::OutputType;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ChangeSpec, ExpectedOutput, Fields, KindFacts, KindField, Spec};
use crate::{
    checker::Checker,
    describe::{command_line, quote_word},
    inventory::HostVars,
    problem::DocPath,
    scripts,
    text::{ShellText, Text},
};

/// Runs one program (`argv`), shell line (`shell`) or script (`script`) on the host.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Command {
    /// The program and its arguments. No shell is used.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub argv: Vec<Text>,
    /// A line for `/bin/sh -c`. Inserted values are quoted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shell: Option<ShellText>,
    /// With `shell`: `true` fails at the first command that fails, also within a pipe (`set -e -o pipefail`). The host
    /// needs `bash` if its `/bin/sh` has no `pipefail`. Without it, only the exit code of the last command counts, and
    /// `lint` warns if that can hide a failure. `false` says that this is intended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub strict: Option<bool>,
    /// The name of a script next to the runbook. Firstlight copies it to the host, runs it with the program in its
    /// first line (`/bin/sh` if there is none), and removes it. Pass values in `args` and `env`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub script: Option<String>,
    /// With `script`: its arguments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<Text>,
    /// The working directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cwd: Option<Text>,
    /// The user who runs it. Root uses `runuser`; another account needs `sudo -E` without a password. Without `cwd`, it
    /// runs in `/`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run_as: Option<Text>,
    /// Environment variables to add.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, Text>,
    /// Exit codes that mean success. Without it, `[0]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ok: Vec<i32>,
    /// True if it changes nothing. Gates and guards need it.
    #[serde(default)]
    pub reads: bool,
    /// With `reads`: what it must print, such as `{ is: Primary }` or `{ at_least: 3 }`. The keys are `is`, `contains`,
    /// `matches`, `at_least`, `at_most`, `more_than` and `less_than`. The screen and the report show the printed value.
    /// If the command itself fails, the result is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub output: Option<ExpectedOutput>,
    /// How its standard output becomes outputs.
    #[serde(default)]
    pub capture: CaptureMode,
    /// With `capture: json`: the members that it prints. A missing one is an error when the command runs. A later step
    /// that uses another name is an error when the runbook is read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prints: Vec<String>,
    /// The name of one of the runbook's `commands`, which is also shown to people. Other keys next to it replace those
    /// of the command; `env` is added.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub r#use: Option<String>,
    /// Only for a person's block, whose `shell` gets the terminal. No file can have it.
    #[serde(skip)]
    pub block: Option<BlockSetup>,
}

#[derive(Debug, Clone, PartialEq, Default)]
pub struct BlockSetup {
    /// The variables that it must not get from the environment.
    pub unset: Vec<String>,
}

/// The part of a command's standard output that becomes outputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CaptureMode {
    /// Nothing.
    #[default]
    Nothing,
    /// All of it as `text`, without the last line break. A carriage return before it goes only if there is just one line.
    Text,
    /// A list of `lines`.
    Lines,
    /// The members of a JSON object. The member `seen` is shown on the screen.
    Json,
}

impl Command {
    /// True if any failed command of its shell line makes it fail.
    pub fn is_strict(&self) -> bool {
        self.strict == Some(true)
    }

    fn describe_program(&self) -> String {
        // A named command does not show its empty variables.
        let shown = self
            .env
            .iter()
            .filter(|(_, value)| self.r#use.is_none() || !value.0.is_empty());
        let env: Vec<String> = shown
            .map(|(name, value)| format!("{name}={}", quote_word(value)))
            .collect();
        let env = env.join(" ");
        let args = self
            .argv
            .iter()
            .skip(scripts::RUNNER_ARGS)
            .map(Text::as_str);
        if let Some(name) = &self.r#use {
            let with = if env.is_empty() { "" } else { " with " };
            let line =
                command_line(once(name.as_str()).chain(args.filter(|_| self.script.is_some())));
            return format!("“{line}”{with}{env}");
        }
        let line = match (&self.shell, &self.script) {
            (Some(shell), _) => shell.as_str().trim_end().to_owned(),
            (None, Some(script)) => command_line(once(script.as_str()).chain(args)),
            (None, None) => command_line(self.argv.iter().map(Text::as_str)),
        };
        let line = if self.is_strict() {
            // `set -e` would end the shell of a person who pastes the line.
            let line = format!("bash -e -o pipefail -c '{}'", line.replace('\'', r"'\''"));
            format!("{env} {line}").trim_start().to_owned()
        } else if env.is_empty() {
            line
        } else if self.shell.is_some() {
            // A shell expands a variable before it runs the assignments on the same line, so a second shell has to run
            // the line.
            format!("env {env} sh -c '{}'", line.replace('\'', r"'\''"))
        } else {
            format!("{env} {line}")
        };
        match &self.cwd {
            Some(cwd) => format!("cd {} && {line}", quote_word(cwd)),
            None => line,
        }
    }
}

/// The `args` of a script are a part of `argv` once the runbook is loaded.
impl Fields for Command {
    fn fields(&mut self) -> Vec<(&'static str, &mut dyn KindField)> {
        vec![
            ("argv", &mut self.argv),
            ("shell", &mut self.shell),
            ("cwd", &mut self.cwd),
            ("env", &mut self.env),
            ("run_as", &mut self.run_as),
            ("output", &mut self.output),
        ]
    }
}

impl Spec for Command {
    fn change(&self) -> Option<ChangeSpec> {
        (!self.reads).then_some(ChangeSpec {
            can_reattach: true,
            changes_files: true,
            ..ChangeSpec::new("may change something")
        })
    }

    fn outputs(&self) -> OutputType {
        match self.capture {
            CaptureMode::Text => OutputType::named(["text"]),
            CaptureMode::Lines => OutputType::named(["lines"]),
            CaptureMode::Json if !self.prints.is_empty() => OutputType::named(&self.prints),
            _ => OutputType::ANY,
        }
    }

    fn private_fields(&self) -> &'static [&'static str] {
        &["env"]
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            prints_outputs: self.capture == CaptureMode::Json,
            capture: Some(self.capture),
            ..KindFacts::default()
        }
    }

    fn programs(&self, _: &HostVars<'_>) -> Vec<String> {
        self.named_programs()
    }

    fn lint(&self, checker: &mut Checker<'_>, path: &DocPath) {
        if !self.ok.is_empty() && !self.ok.iter().any(|code| (0..256).contains(code)) {
            checker.error(
                path,
                "no exit code can match `ok`: write numbers from 0 to 255",
            );
        }
    }

    fn may_install_program(&self, program: &str) -> bool {
        !self.reads && (self.script.is_some() || self.may_install(super::file_name(program)))
    }

    fn describe(&self) -> String {
        let mut line = self.describe_program();
        if let Some(user) = &self.run_as {
            line = format!("as {user}: {line}");
        }
        match &self.output {
            Some(expected) => format!("{line} (prints {})", expected.describe()),
            None => line,
        }
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        match (&self.shell, self.argv.first()) {
            (None, None) if self.r#use.is_some() => {}
            (None, None) => checker.error(
                path,
                "there is nothing to run: add `argv`, `shell` or `script`",
            ),
            (Some(_), Some(_)) => {
                checker.error(path, "`argv` and `shell` exclude each other; keep one");
            }
            (Some(shell), None) => checker.require_non_empty(shell.as_str(), &path.key("shell")),
            (None, Some(program)) => {
                checker.require_non_empty(program.as_str(), &path.key("argv").index(0));
            }
        }
        if self.strict.is_some() && self.shell.is_none() && !self.argv.is_empty() {
            checker.error_with_advice(
                &path.key("strict"),
                "only `shell` can be strict",
                "leave it out; a script can begin with `#!/bin/bash` and `set -e -o pipefail`",
            );
        }
        if let Some(user) = &self.run_as {
            checker.require_non_empty(user.as_str(), &path.key("run_as"));
        }
        if let Some(expected) = &self.output {
            expected.validate(checker, &path.key("output"));
            if !self.reads {
                checker.error_with_advice(&path.key("output"), "only a check can compare its output", "add `reads: true` if the command changes nothing, or check the result in a gate");
            }
        }
        if !self.args.is_empty() {
            checker.error_with_advice(
                &path.key("args"),
                "only a script takes `args`",
                "write them into `argv`",
            );
        }
        if !self.prints.is_empty() && self.capture != CaptureMode::Json {
            checker.error_with_advice(
                &path.key("prints"),
                "only a JSON object has members",
                "write `capture: json`",
            );
        }
        for name in self.env.keys() {
            if name.is_empty() || name.contains(['=', '\0']) {
                checker.error(
                    &path.key("env").key(name),
                    format!("`{name}` is not a name for a variable"),
                );
            }
        }
    }
}
