//! Finds the ordinary slips of authors. Such a runbook is valid, but does not do what was meant.

use crate::{
    checker::{Checker, is_made_of},
    inventory::PasswordSource,
    kind::{CaptureMode, Command, Kind, file_name},
    model::{Danger, Runbook, Step, Target},
    problem::DocPath,
    template::{self, PlaceholderName, TemplatePart},
};

/// These pass their arguments to a shell, or have variables of their own.
const INTERPRETERS: [&str; 10] = [
    "sh", "bash", "dash", "ksh", "zsh", "ssh", "su", "awk", "perl", "jq",
];

impl Runbook {
    /// Says why this output can never have a value, if the `capture` of its register does not give it.
    pub(crate) fn why_not_captured(&self, name: &PlaceholderName) -> Option<String> {
        let ["outputs", register, output, ..] = *name.parts() else {
            return None;
        };
        let mut has_writer = false;
        for step in self.all_steps() {
            for (own, kind) in step.writers().filter(|(own, _)| own.as_str() == register) {
                let may_have_it = match kind.facts().capture? {
                    CaptureMode::Nothing => false,
                    CaptureMode::Text => output == "text",
                    CaptureMode::Lines => output == "lines",
                    CaptureMode::Json => true,
                };
                if may_have_it
                    || step.may_fail_in(own) && ["problem", "no_result"].contains(&output)
                {
                    return None;
                }
                has_writer = true;
            }
        }
        let needed = if ["text", "lines"].contains(&output) {
            output
        } else {
            "json"
        };
        has_writer.then(|| format!("`{name}` never has a value: the action with `register: {register}` needs `capture: {needed}`"))
    }

    /// The same for the first such output that an action or a check uses.
    pub fn why_value_is_missing(&self, kind: &Kind) -> Option<String> {
        let mut names = Vec::new();
        kind.clone().visit_texts(&mut |slot| {
            names.extend(template::names(slot.as_str()).unwrap_or_default());
        });
        names.iter().find_map(|name| self.why_not_captured(name))
    }
}

pub(crate) fn lint_argv(checker: &mut Checker<'_>, kind: &Kind, path: &DocPath) {
    let Some(command) = kind
        .get::<Command>()
        .filter(|command| command.script.is_none())
    else {
        return;
    };
    let words = path.key("command").list("argv", &command.argv);
    if let Some((path, program)) = words.first() {
        let parts = template::parse(program.as_str()).unwrap_or_default();
        if parts
            .iter()
            .any(|part| matches!(part, TemplatePart::Literal(text) if text.contains(' ')))
        {
            checker.warn(
                path,
                "this whole text counts as the name of the program",
                Some("write each word as its own entry, or use `shell`"),
            );
        }
    }
    for (path, word) in words
        .iter()
        .take_while(|(_, word)| !INTERPRETERS.contains(&file_name(word.as_str())))
    {
        let mut after_dollar = word.as_str().split('$').skip(1);
        if after_dollar.any(|rest| {
            rest.trim_start_matches('{')
                .starts_with(|first: char| first.is_ascii_uppercase())
        }) || word.as_str().starts_with("~/")
        {
            checker.warn(
                path,
                "no shell reads `argv`, so the program gets `$NAME` and `~` as they are",
                Some("use `shell`, or write the value"),
            );
        }
    }
}

pub(crate) fn lint_remain(checker: &mut Checker<'_>, runbook: &Runbook) {
    for (path, step) in crate::names::steps_with_paths(runbook) {
        if step.on_return.is_some() && step.on == Target::Local {
            checker.warn(
                &path.key("on_return"),
                "this is never shown, because the step runs on your own machine",
                Some("move it to a step with `on`"),
            );
        }
    }
    let has_work_for_all = (runbook.all_steps())
        .any(|step| step.on_return.is_some() && matches!(step.on, Target::Host(_)));
    for (group, needs) in &runbook.needs.groups {
        let steps: Vec<&Step> = runbook
            .all_steps()
            .filter(|step| step.on == Target::Group(group.clone()))
            .collect();
        if needs.remain.is_some()
            && !has_work_for_all
            && steps.iter().any(|step| step.danger > Danger::Reads)
            && steps.iter().all(|step| step.on_return.is_none())
        {
            checker.warn(
                &DocPath::root()
                    .key("needs")
                    .key("groups")
                    .key(group.as_str())
                    .key("remain"),
                "a host can be excluded, but no step says what it needs when it returns",
                Some("add `on_return` to a step that changes these hosts"),
            );
        }
    }
}

pub(crate) fn lint_secret_places(checker: &mut Checker<'_>, runbook: &Runbook) {
    for (name, place) in &runbook.secrets {
        if matches!(place, PasswordSource::Env(variable) if !is_made_of(variable, "_")) {
            let path = DocPath::root().key("secrets").key(name);
            checker.warn(
                &path,
                "`env` is the name of a variable",
                Some("write it without `$`, and never write its value"),
            );
        }
    }
}
