//! The safety rules for runbooks. Anyone who runs a runbook should check them first.
//!
//! A step that destroys something needs a guard, a typed confirmation, and an undo or the reason why there is none. A
//! step that changes something needs a confirmation and a gate. An error refuses a runbook that is shipped with
//! Firstlight; a warning is for the author to judge. The rules only read the checked model; [`lint_source`] adds the
//! places in the file.

use super::{
    check::{has_inverse, load_runbook},
    kind::{Command, Kind, Role},
    locate::locate,
    model::{Confirm, Danger, InputKind, Runbook, Step, Undo},
    names::steps,
    problem::{DocPath, Problem, Problems, Severity},
    template,
};

/// The shortest phrase, in characters, that nobody types by habit.
const PHRASE_CHARS_MIN: usize = 5;
/// Programs that run the argument after `-c` as a program.
const SHELLS: [&str; 5] = ["sh", "bash", "dash", "ksh", "zsh"];
/// Words in a shell line that make a shell read a quoted value again, without its quotes.
const EVALUATES: [&str; 6] = ["eval", "ssh", "su", "sh -c", "bash -c", "xargs"];

/// Loads a runbook and checks the safety rules. Returns every problem with its place.
pub fn lint_source(name: &str, bytes: &[u8]) -> Problems {
    match load_runbook(name, bytes) {
        Ok(runbook) => lint_loaded(name, bytes, &runbook),
        Err(problems) => problems,
    }
}

fn lint_loaded(name: &str, bytes: &[u8], runbook: &Runbook) -> Problems {
    let mut problems = lint(name, runbook);
    // The places are only needed if there are problems.
    if let Some(node) = (!problems.0.is_empty())
        .then(|| locate(name, bytes).ok())
        .flatten()
    {
        for problem in &mut problems.0 {
            problem.place = Some(node.nearest(&problem.path).place);
        }
    }
    problems.settle();
    problems
}

/// Returns the errors of steps that destroy something. Such a step would run without a guard, a typed phrase or a
/// gate. Other errors are left to the author.
pub fn dangers(name: &str, bytes: &[u8], runbook: &Runbook) -> Problems {
    let dangerous: Vec<DocPath> = steps(runbook)
        .filter(|(_, step)| {
            let mut actions = step.actions.iter();
            step.danger >= Danger::Destroys
                || actions.any(|action| action.kind.least_danger().0 >= Danger::Destroys)
        })
        .map(|(path, _)| path)
        .collect();
    let mut found = lint_loaded(name, bytes, runbook);
    found.0.retain(|problem| {
        problem.severity == Severity::Error
            && dangerous.iter().any(|path| path.holds(&problem.path))
    });
    found
}

/// Checks the safety rules for a checked runbook. `file` is the beginning of every problem.
pub fn lint(file: &str, runbook: &Runbook) -> Problems {
    let mut lint = Lint {
        file,
        runbook,
        problems: Problems::default(),
    };
    for (path, step) in steps(runbook) {
        lint.texts(step, &path);
        lint.danger(step, &path);
        lint.confirmation(step, &path);
        lint.evidence(step, &path);
        lint.doubt(step, &path);
        lint.commands(step, &path);
    }
    lint.serves();
    lint.cleanup();
    lint.unsettled();
    lint.problems
}

struct Lint<'a> {
    file: &'a str,
    runbook: &'a Runbook,
    problems: Problems,
}

impl Lint<'_> {
    fn add(
        &mut self,
        severity: Severity,
        path: &DocPath,
        message: impl Into<String>,
        suggestion: &str,
    ) {
        self.problems.0.push(Problem {
            severity,
            file: self.file.to_owned(),
            place: None,
            path: path.clone(),
            message: message.into(),
            suggestion: (!suggestion.is_empty()).then(|| suggestion.to_owned()),
        });
    }

    fn error(&mut self, path: &DocPath, message: impl Into<String>, suggestion: &str) {
        self.add(Severity::Error, path, message, suggestion);
    }

    fn warn(&mut self, path: &DocPath, message: impl Into<String>, suggestion: &str) {
        self.add(Severity::Warning, path, message, suggestion);
    }

    fn texts(&mut self, step: &Step, path: &DocPath) {
        for (key, text) in [
            ("why", &step.why),
            ("expect", &step.expect),
            ("by_hand", &step.by_hand),
        ] {
            if text.as_str().trim().is_empty() {
                self.error(
                    &path.key(key),
                    "it is empty: every step needs a reason, what to expect, and how to do it by hand",
                    "",
                );
            }
        }
        let does_nothing = step.actions.is_empty() && step.gates.is_empty();
        let has_question =
            !step.checklist.is_empty() || !step.inputs.is_empty() || step.decision.is_some();
        if does_nothing && !has_question {
            self.warn(path, "the step has no action, no check and no question", "");
        }
    }

    /// A phase with `serves: true` must be the last one, and may only check.
    fn serves(&mut self) {
        let phases = DocPath::root().key("phases");
        let last = self.runbook.phases.len().saturating_sub(1);
        for (at, phase) in self
            .runbook
            .phases
            .iter()
            .enumerate()
            .filter(|(_, phase)| phase.serves)
        {
            let path = phases.index(at);
            if at != last {
                self.error(
                    &path.key("serves"),
                    "another phase comes after it: only the last phase can have `serves`",
                    "",
                );
            }
            for (at, step) in phase.steps.iter().enumerate() {
                let asks = step.confirm != Confirm::None
                    || !step.checklist.is_empty()
                    || !step.inputs.is_empty();
                if asks || !step.actions.is_empty() || step.gates.is_empty() {
                    let message = "a phase with `serves` runs after everything else and only checks: its steps need gates, and \
                                   can have no `do` and no question";
                    self.error(
                        &path.key("steps").index(at),
                        message,
                        "write `confirm: none`, and put the checks under `gates`",
                    );
                }
            }
        }
    }

    /// A clean-up with `undo: everything` also restores what an earlier step replaced, unless another step settles
    /// that one.
    fn cleanup(&mut self) {
        let undoing = self
            .runbook
            .phases
            .iter()
            .filter(|phase| phase.always)
            .flat_map(|phase| &phase.steps);
        let Some(cleanup) = undoing.into_iter().find(|step| step.runs_undo()) else {
            return;
        };
        let runbook = self.runbook;
        for (path, step) in steps(runbook) {
            let replaces = step
                .actions
                .iter()
                .any(|action| action.kind.role() == Some(Role::SetsAside));
            if replaces && step.undo.why_not().is_none() && !runbook.is_settled(&step.id) {
                let message = format!(
                    "the renamed file replaces the new one at the end, because `{}` undoes everything",
                    cleanup.id
                );
                let suggestion = format!(
                    "write `settles: [{}]` in the step that makes the new file final",
                    step.id
                );
                self.warn(&path, message, &suggestion);
            }
        }
    }

    /// Changes that no step settles count as unfinished. The next session on the cluster is then refused, because it
    /// could take the changes for the original state.
    fn unsettled(&mut self) {
        let runbook = self.runbook;
        if runbook
            .phases
            .iter()
            .filter(|phase| phase.always)
            .flat_map(|phase| &phase.steps)
            .any(Step::runs_undo)
        {
            return;
        }
        let walked = runbook
            .steps()
            .filter(|(phase, _)| !phase.always)
            .map(|(_, step)| &step.id);
        let walked: Vec<_> = walked.collect();
        let open: Vec<(DocPath, &Step)> = steps(runbook)
            .filter(|(_, step)| walked.contains(&&step.id) && step.undo.why_not().is_none())
            .filter(|(_, step)| !runbook.is_settled(&step.id))
            .collect();
        let Some((path, _)) = open.last() else { return };
        let ids = open
            .iter()
            .map(|(_, step)| step.id.as_str())
            .collect::<Vec<_>>()
            .join(", ");
        let message = format!(
            "no step makes the changes of `{ids}` final: a successful run still counts as unfinished, and the next run \
             on the cluster is refused"
        );
        self.warn(
            path,
            message,
            &format!("write `settles: [{ids}]` in the last step"),
        );
    }

    /// `danger` must cover the actions, and a step that destroys something needs a guard.
    fn danger(&mut self, step: &Step, path: &DocPath) {
        for (at, action) in step.actions.iter().enumerate() {
            let (least, why) = action.kind.least_danger();
            if step.danger < least {
                let message = format!("`danger` is too low for this action, which {why}");
                self.error(
                    &path.key("do").index(at),
                    message,
                    &format!("write `danger: {}`", word(least)),
                );
            }
        }
        if step.danger < Danger::Destroys {
            return;
        }
        if step.guard.is_empty() {
            let message = "a step that destroys something needs a guard, which is checked right before each action";
            self.error(path, message, "add `guard`");
        }
        if matches!(&step.undo, Undo::None(reason) if reason == super::check::CHANGES_NOTHING) {
            self.error(
                path,
                "a step that destroys something needs an undo, or the reason why there is none",
                "add `undo`",
            );
        }
    }

    fn confirmation(&mut self, step: &Step, path: &DocPath) {
        let own = path.key("confirm");
        match &step.confirm {
            Confirm::None if step.danger > Danger::Reads => {
                self.error(
                    &own,
                    "a step without a confirmation may only read",
                    "write `confirm: key`",
                );
            }
            Confirm::Key if step.danger >= Danger::Destroys => {
                let suggestion = "write `confirm: { type: … }`";
                self.error(
                    &own,
                    "a step that destroys something needs a typed phrase, not a key",
                    suggestion,
                );
            }
            Confirm::Phrase(phrase) => {
                if phrase.as_str().chars().count() < PHRASE_CHARS_MIN {
                    let message = format!(
                        "a phrase with less than {PHRASE_CHARS_MIN} characters is typed by habit"
                    );
                    self.warn(&own.key("type"), message, "");
                }
                if step.danger == Danger::PointOfNoReturn && !phrase.as_str().contains("{{") {
                    let message = "the phrase is the same on every cluster";
                    self.warn(
                        &own.key("type"),
                        message,
                        "name the target, as in `{{ cluster.name }}`",
                    );
                }
            }
            Confirm::None | Confirm::Key => {}
        }
    }

    fn evidence(&mut self, step: &Step, path: &DocPath) {
        // An undo needs no gate, because it checks each change while it restores it.
        let changes = step
            .actions
            .iter()
            .any(|action| !action.kind.looks() && !action.kind.undoes());
        if changes && step.gates.is_empty() {
            let message = "the step changes something, but no gate checks the result";
            self.error(path, message, "add `gates`");
        }
        if step.danger > Danger::Reads && step.actions.is_empty() && step.gates.is_empty() {
            let message = "the step is done by hand, but no gate checks the result";
            self.warn(path, message, "add `gates`");
        }
        for (at, gate) in step.gates.iter().enumerate() {
            if gate.stable_for_ms > gate.within_ms {
                let message = "the gate counts as failed before it can pass for that long";
                self.warn(
                    &path.key("gates").index(at),
                    message,
                    "make `within` longer than `stable_for`",
                );
            }
        }
        if step.may_skip && step.danger == Danger::PointOfNoReturn {
            self.warn(
                &path.key("may_skip"),
                "a step that cannot be undone can be skipped",
                "",
            );
        }
    }

    fn doubt(&mut self, step: &Step, path: &DocPath) {
        if step.idempotent || step.in_doubt.is_some() {
            return;
        }
        for (at, action) in step.actions.iter().enumerate() {
            let mut kind = action.kind.clone();
            kind.settle_names("lint");
            if !kind.looks() && kind.did_it_happen().is_none() && !kind.undoes() {
                let message = "if its answer is lost, only a person can tell whether it happened";
                let suggestion =
                    "add `in_doubt`, or `idempotent: true` if repeating it does no harm";
                self.warn(&path.key("do").index(at), message, suggestion);
            }
        }
        if matches!(step.undo, Undo::Actions(_))
            && step.actions.iter().all(|action| has_inverse(&action.kind))
        {
            let changes = step.actions.iter().any(|action| !action.kind.looks());
            if changes {
                self.warn(
                    &path.key("undo"),
                    "each of its actions already has an inverse",
                    "leave `undo` out",
                );
            }
        }
    }

    fn commands(&mut self, step: &Step, path: &DocPath) {
        let actions = step
            .actions
            .iter()
            .enumerate()
            .map(|(at, action)| (path.key("do").index(at), &action.kind));
        let gates = step
            .gates
            .iter()
            .enumerate()
            .map(|(at, gate)| (path.key("gates").index(at), &gate.kind));
        let guards = step
            .guard
            .iter()
            .enumerate()
            .map(|(at, kind)| (path.key("guard").index(at), kind));
        let kinds: Vec<(DocPath, &Kind)> = actions.chain(gates).chain(guards).collect();
        for (path, kind) in kinds {
            if let Some(command) = kind.get::<Command>() {
                self.command(command, &path.key("command"));
            }
        }
    }

    fn command(&mut self, command: &Command, path: &DocPath) {
        let program = command
            .argv
            .first()
            .and_then(|text| text.as_str().rsplit('/').next())
            .unwrap_or_default();
        // The arguments of a script belong to the script, not to the shell that runs it.
        let evaluates = command.script.is_none()
            && SHELLS.contains(&program)
            && command.argv.iter().any(|text| text.as_str() == "-c");
        for (at, text) in command.argv.iter().enumerate() {
            let path = path.key("argv").index(at);
            if evaluates && text.as_str().contains("{{") {
                self.error(
                    &path,
                    "a shell would run this value as a program",
                    "use `shell`, which quotes it",
                );
            }
            if self.uses_secret(text.as_str()) {
                let message = "every user of the host can see a secret in the arguments";
                self.error(&path, message, "give it to the program through `env`");
            }
        }
        if let Some(shell) = command
            .shell
            .as_ref()
            .filter(|shell| shell.as_str().contains("{{"))
        {
            let text = format!(" {} ", shell.as_str());
            let word = EVALUATES
                .iter()
                .find(|word| text.contains(&format!(" {word} ")));
            if let Some(word) = word {
                let message = format!(
                    "`{word}` reads its arguments again, and then the value is no longer quoted"
                );
                self.warn(&path.key("shell"), message, "");
            }
        }
    }

    fn uses_secret(&self, text: &str) -> bool {
        let names = template::names(text).unwrap_or_default();
        names.iter().any(|name| match name.parts().as_slice() {
            ["inputs", id, ..] => self
                .runbook
                .inputs()
                .any(|(_, input)| input.id.as_str() == *id && input.kind == InputKind::Secret),
            _ => false,
        })
    }
}

fn word(danger: Danger) -> &'static str {
    match danger {
        Danger::Reads => "reads",
        Danger::Changes => "changes",
        Danger::Destroys => "destroys",
        Danger::PointOfNoReturn => "point_of_no_return",
    }
}
