//! `command`: runs a program, a shell line or a script.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Change, Spec};
use crate::{
    checker::Checker,
    describe::{command_line, quoted},
    inventory::OnHost,
    problem::DocPath,
    scripts,
    text::{ShellText, Slot, Text},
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
    /// Environment variables to add.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, Text>,
    /// Exit codes that mean success. Without it, `[0]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ok: Vec<i32>,
    /// True if it changes nothing. Gates and guards need it.
    #[serde(default)]
    pub reads: bool,
    /// How its standard output becomes outputs.
    #[serde(default)]
    pub capture: Capture,
    /// With `capture: json`: the members that it prints. A missing one is an error when the command runs. A later step
    /// that uses another name is an error when the runbook is read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prints: Vec<String>,
    /// The name of one of the runbook's `commands`, which is also shown to people. Other keys next to it replace those
    /// of the command; `env` is added.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub r#use: Option<String>,
}

/// The part of a command's standard output that becomes outputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Capture {
    /// Nothing.
    #[default]
    Nothing,
    /// All of it as `text`, without the last line break.
    Text,
    /// A list of `lines`.
    Lines,
    /// The members of a JSON object. The member `seen` is shown on the screen.
    Json,
}

impl Spec for Command {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        self.argv
            .iter_mut()
            .for_each(|text| give(Slot::Plain(text)));
        self.shell
            .iter_mut()
            .for_each(|text| give(Slot::Shell(text)));
        self.cwd.iter_mut().for_each(|text| give(Slot::Plain(text)));
        self.env
            .values_mut()
            .for_each(|text| give(Slot::Private(text)));
    }

    fn change(&self) -> Option<Change> {
        (!self.reads).then_some(Change {
            can_reattach: true,
            changes_files: true,
            ..Change::new("may change something")
        })
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        match self.capture {
            Capture::Text => Some(&["text"]),
            Capture::Lines => Some(&["lines"]),
            Capture::Nothing | Capture::Json => None,
        }
    }

    fn declared(&self) -> Option<Vec<String>> {
        (self.capture == Capture::Json && !self.prints.is_empty()).then(|| self.prints.clone())
    }

    fn prints_outputs(&self) -> bool {
        self.capture == Capture::Json
    }

    fn programs(&self, _: &OnHost<'_>) -> Vec<String> {
        self.named_programs()
    }

    fn may_bring(&self, program: &str) -> bool {
        !self.reads && (self.script.is_some() || self.may_install(super::file_name(program)))
    }

    fn describe(&self) -> String {
        if let Some(name) = &self.r#use {
            let given: Vec<String> = (self
                .env
                .iter()
                .filter(|(_, value)| !value.as_str().is_empty()))
            .map(|(name, value)| format!("{name}={}", quoted(value)))
            .collect();
            let with = if given.is_empty() {
                String::new()
            } else {
                format!(" with {}", given.join(" "))
            };
            let args = self
                .script
                .iter()
                .flat_map(|_| self.argv.iter().skip(scripts::HEAD).map(Text::as_str));
            return format!(
                "\u{201c}{}\u{201d}{with}",
                command_line(std::iter::once(name.as_str()).chain(args))
            );
        }
        let mut line = match (&self.shell, &self.script) {
            (Some(shell), _) => shell.as_str().trim_end().to_owned(),
            (None, Some(script)) => {
                let args = self.argv.iter().skip(scripts::HEAD).map(Text::as_str);
                command_line(std::iter::once(script.as_str()).chain(args))
            }
            (None, None) => command_line(self.argv.iter().map(Text::as_str)),
        };
        let env: Vec<String> = self
            .env
            .iter()
            .map(|(name, value)| format!("{name}={}", quoted(value)))
            .collect();
        if !env.is_empty() {
            // A shell expands a variable before it runs the assignments on the same line, so a second shell has to run
            // the line.
            let program = if self.shell.is_some() {
                format!(
                    "env {} sh -c '{}'",
                    env.join(" "),
                    line.replace('\'', r"'\''")
                )
            } else {
                format!("{} {line}", env.join(" "))
            };
            line = program;
        }
        if let Some(cwd) = &self.cwd {
            line = format!("cd {} && {line}", quoted(cwd));
        }
        line
    }

    fn check(&self, checker: &mut Checker<'_>, path: &DocPath) {
        match (&self.shell, self.argv.first()) {
            (None, None) if self.r#use.is_some() => {}
            (None, None) => checker.report(
                path,
                "there is nothing to run: add `argv`, `shell` or `script`",
                None,
            ),
            (Some(_), Some(_)) => checker.report(
                path,
                "`argv` and `shell` exclude each other; keep one",
                None,
            ),
            (Some(shell), None) => checker.filled(shell.as_str(), &path.key("shell")),
            (None, Some(program)) => checker.filled(program.as_str(), &path.key("argv").index(0)),
        }
        if !self.args.is_empty() {
            checker.report(
                &path.key("args"),
                "only a script takes `args`",
                Some("write them into `argv`".to_owned()),
            );
        }
        if !self.prints.is_empty() && self.capture != Capture::Json {
            checker.report(
                &path.key("prints"),
                "only a JSON object has members",
                Some("write `capture: json`".to_owned()),
            );
        }
        for name in self.env.keys() {
            let well_formed = !name.is_empty() && !name.contains(['=', '\0']);
            if !well_formed {
                checker.report(
                    &path.key("env").key(name),
                    format!("`{name}` is not a name for a variable"),
                    None,
                );
            }
        }
    }
}
