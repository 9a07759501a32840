//! The safety rules for runbooks. Anyone who runs a runbook should check them first.
//!
//! A step that destroys something needs a guard, a typed confirmation, and an undo or the reason why there is none. A
//! step that changes something needs a confirmation and a gate. An error refuses a runbook that is shipped with
//! Firstlight; a warning is for the author to judge. The rules only read the checked model.

use super::{
    checker::Checker,
    compare::{Comparison, compare_values, disambiguation_advice, is_decimal_or_version},
    kind::{Command, ExpectedOutput, Kind, Role, file_name},
    load::{CHANGES_NOTHING, has_inverse, load_repaired, merge_problems, read_runbook_structure},
    model::{Condition, Confirm, Danger, Runbook, Step, UNDO_STEP_ID, UndoPolicy},
    names::{is_secret, steps_with_paths},
    output::lint::lint_registers,
    problem::{DocPath, ProblemSeverity, Problems},
    shell::{
        Needs, SHELLS,
        hidden_failure::{HiddenFailure, find_hidden_failure},
        insert,
    },
    slips,
    template::{self, PlaceholderName},
    text::{Text, TextSlot},
};
use ::text::compose::JoinExt as _;

/// The shortest phrase, in characters, that nobody types by habit.
const PHRASE_CHARS_MIN: usize = 5;

/// Loads a runbook and checks the safety rules. Returns every problem with its place.
pub fn lint_source(name: &str, bytes: &[u8]) -> Problems {
    let (runbook, shape, mut problems) = match load_repaired(name, bytes, &|_| {}) {
        Ok(loaded) => loaded,
        Err(problems) => return problems,
    };
    if let Some(runbook) = &runbook
        && shape.problems.0.is_empty()
        && problems.0.is_empty()
        && let Some(node) = read_runbook_structure(bytes)
    {
        let mut checker = Checker::new(name, &node);
        crate::output::lint::lint_outputs(&mut checker, runbook, &node);
        problems = checker.problems;
    }
    let unsafe_steps = runbook
        .iter()
        .flat_map(|runbook| lint(name, bytes, runbook).0);
    // A warning can be about a key that was only misspelt.
    problems.0.extend(
        unsafe_steps.filter(|problem| {
            problem.severity == ProblemSeverity::Error || shape.repaired.is_empty()
        }),
    );
    merge_problems(shape, problems)
}

fn lint(name: &str, bytes: &[u8], runbook: &Runbook) -> Problems {
    let mut checker = Checker::without_positions(name);
    for (path, step) in steps_with_paths(runbook) {
        if step.kinds().next().is_none()
            && !has_items_or_inputs(step)
            && step.decision.is_none()
            && step.confirm == Confirm::None
            && step.ends.is_none()
            && step.settles.is_empty()
        {
            checker.warn(
                &path,
                "the step does nothing and waits for nobody, so nobody sees it",
                Some("write `confirm: key` if a person does it"),
            );
        }
        if step.confirm == Confirm::None
            && step
                .watch
                .as_ref()
                .is_some_and(|watch| watch.stops.is_some())
        {
            checker.warn(
                &path.key("watch"),
                "this watch can stop a service, but nobody confirms its step",
                Some("write `confirm: key`"),
            );
        }
        lint_danger(&mut checker, step, &path);
        lint_confirmation(&mut checker, step, &path);
        lint_gates(&mut checker, step, &path);
        lint_unknown_results(&mut checker, step, &path);
        let mut kinds = path.list("guard", step.guards());
        kinds.extend(path.list("do", step.action_kinds()));
        kinds.extend(path.list("gates", step.gates.iter().map(|gate| &gate.kind)));
        for (path, kind) in &kinds {
            if let Some(fields) = kind.get() {
                lint_command(&mut checker, runbook, fields, &path.key("command"));
            }
        }
        kinds.extend(path.list(
            "undo",
            step.undo.actions().iter().map(|action| &action.kind),
        ));
        if let Some(in_doubt) = &step.in_doubt {
            let path = path.key("in_doubt");
            kinds.push((path.key("happened"), &in_doubt.happened));
            kinds.extend(
                in_doubt
                    .did_not
                    .iter()
                    .map(|kind| (path.key("did_not"), kind)),
            );
        }
        let watch = step
            .watch
            .iter()
            .map(|watch| (path.key("watch"), &watch.kind));
        let explain = step.explain.iter().map(|kind| (path.key("explain"), kind));
        for (path, kind) in kinds.iter().cloned().chain(watch).chain(explain) {
            lint_registers(&mut checker, runbook, step, kind, &path.key(kind.name()));
        }
        for (path, kind) in kinds {
            lint_hidden_failure(&mut checker, kind, &path.key("command"));
            lint_secrets(&mut checker, runbook, kind, &path);
            slips::lint_argv(&mut checker, kind, &path);
            kind.lint(&mut checker, &path.key(kind.name()));
            let output = kind
                .get::<Command>()
                .and_then(|command| command.output.as_ref());
            for (_, limit) in output.into_iter().flat_map(ExpectedOutput::limits) {
                lint_limit(&mut checker, limit, &path.key("command").key("output"));
            }
        }
        lint_conditions(&mut checker, step, &path);
        lint_unless(&mut checker, runbook, step, &path.key("unless"));
        if step.id.as_str() == UNDO_STEP_ID && runbook.cleanup_step().is_none() {
            let message = format!(
                "`{UNDO_STEP_ID}` is reserved for the step that undoes the changes after an abort"
            );
            checker.error_with_advice(&path.key("id"), message, "choose another id");
        }
    }
    lint_scripts(&mut checker, runbook);
    lint_serves_phase(&mut checker, runbook);
    // The end point undoes the changes of a team's steps.
    if !runbook.is_team_file() {
        lint_unsettled_changes(&mut checker, runbook);
    }
    slips::lint_secret_places(&mut checker, runbook);
    slips::lint_remain(&mut checker, runbook);
    let mut problems = checker.problems;
    // The places are only needed if there are problems.
    if !problems.0.is_empty()
        && let Some(node) = read_runbook_structure(bytes)
    {
        for problem in &mut problems.0 {
            problem.position = Some(node.nearest(&problem.path).position);
        }
    }
    problems.sort_and_dedup();
    problems
}

/// Returns the errors of steps that destroy something. Such a step would run without a guard, a typed phrase or a
/// gate. Other errors are left to the author.
pub fn destructive_step_errors(name: &str, bytes: &[u8], runbook: &Runbook) -> Problems {
    let dangerous: Vec<DocPath> = steps_with_paths(runbook)
        .filter(|(_, step)| {
            step.danger >= Danger::Destroys
                || step
                    .action_kinds()
                    .any(|kind| kind.min_danger().0 >= Danger::Destroys)
        })
        .map(|(path, _)| path)
        .collect();
    let mut problems = lint(name, bytes, runbook);
    problems.0.retain(|problem| {
        problem.severity == ProblemSeverity::Error
            && dangerous.iter().any(|path| path.contains(&problem.path))
    });
    problems
}

fn has_items_or_inputs(step: &Step) -> bool {
    !step.checklist.is_empty() || !step.inputs.is_empty()
}

/// A phase with `serves: true` must be the last one, and may only check.
fn lint_serves_phase(checker: &mut Checker<'_>, runbook: &Runbook) {
    for (index, phase) in runbook
        .phases
        .iter()
        .enumerate()
        .filter(|(_, phase)| phase.serves)
    {
        let path = DocPath::root().key("phases").index(index);
        if index + 1 != runbook.phases.len() && !runbook.is_team_file() {
            checker.error(
                &path.key("serves"),
                "another phase comes after it: only the last phase can have `serves`",
            );
        }
        for (path, step) in path.list("steps", &phase.steps) {
            let asks = step.confirm != Confirm::None || has_items_or_inputs(step);
            if asks || !step.actions.is_empty() || step.gates.is_empty() {
                let message = "a phase with `serves` runs after everything else and only checks: its steps need gates, and \
                               can have no `do` and no question";
                checker.error_with_advice(
                    &path,
                    message,
                    "write `confirm: none`, and put the checks under `gates`",
                );
            }
        }
    }
}

/// Warns about changes that no step makes final.
///
/// A clean-up with `undo: everything` also restores the files that they replaced. Without a clean-up, they count as
/// unfinished: the next session on the cluster is refused, because it could take them for the original state.
fn lint_unsettled_changes(checker: &mut Checker<'_>, runbook: &Runbook) {
    let undoable = (steps_with_paths(runbook).zip(runbook.steps_with_phases()))
        .map(|((path, step), (phase, _))| (path, step, phase.always))
        .filter(|(_, step, _)| {
            step.undo.why_not_undone().is_none() && !runbook.is_settled(&step.id)
        });
    if let Some(cleanup) = runbook.cleanup_step() {
        // Changes before the last one that stays may only prepare it.
        let last_lasting = (steps_with_paths(runbook).zip(runbook.steps_with_phases()))
            .filter(|(_, (phase, step))| !phase.always && step.danger > Danger::Reads)
            .filter(|(_, (_, step))| {
                step.undo.why_not_undone().is_some() || runbook.is_settled(&step.id)
            })
            .map(|((path, _), _)| path)
            .last();
        let is_temporary = |step: &Step| {
            let mut changes = step
                .action_kinds()
                .filter_map(|kind| kind.change())
                .peekable();
            changes.peek().is_some() && changes.all(|change| change.is_temporary)
        };
        for (path, step, always) in undoable {
            let (effect, result) = if step
                .action_kinds()
                .any(|kind| kind.role() == Some(Role::SetsAside))
            {
                (
                    "the renamed file replaces the new one at the end",
                    "the new file",
                )
            } else if !always
                && !is_temporary(step)
                && last_lasting.as_ref().is_none_or(|last| *last < path)
            {
                (
                    "even a successful run does not keep this change",
                    "the change",
                )
            } else {
                continue;
            };
            let message = format!("{effect}, because `{}` undoes everything", cleanup.id);
            let advice = format!(
                "write `settles: [{}]` in the step that makes {result} final",
                step.id
            );
            checker.warn(&path, &message, Some(&advice));
        }
        return;
    }
    let (paths, ids): (Vec<_>, Vec<_>) = undoable
        .filter(|(_, _, always)| !always)
        .map(|(path, step, _)| (path, step.id.as_str()))
        .unzip();
    if let Some(path) = paths.last() {
        let ids = ids.join(", ");
        let message = format!(
            "no step makes the changes of `{ids}` final: a successful run still counts as unfinished, and the next run \
             on the cluster is refused"
        );
        checker.warn(
            path,
            message,
            Some(&format!("write `settles: [{ids}]` in the last step")),
        );
    }
}

/// `danger` must cover the actions, and a step that destroys something needs a guard.
fn lint_danger(checker: &mut Checker<'_>, step: &Step, path: &DocPath) {
    for (path, action) in path.list("do", &step.actions) {
        let (minimum, why) = action.kind.min_danger();
        if step.danger < minimum {
            let message = format!("`danger` is too low for this action, which {why}");
            checker.error_with_advice(
                &path,
                message,
                &format!("write `danger: {}`", minimum.as_str()),
            );
        }
    }
    // A guard is checked before an action, and the work of a person has none.
    if step.danger < Danger::Destroys || step.actions.is_empty() {
        return;
    }
    if step.guard.is_empty() {
        let message = "a step that destroys something needs a guard, which is checked right before each action";
        checker.error_with_advice(path, message, "add `guard`");
    }
    if matches!(&step.undo, UndoPolicy::None(reason) if reason == CHANGES_NOTHING) {
        let message =
            "a step that destroys something needs an undo, or the reason why there is none";
        checker.error_with_advice(path, message, "add `undo`");
    }
}

fn lint_confirmation(checker: &mut Checker<'_>, step: &Step, path: &DocPath) {
    let path = path.key("confirm");
    match &step.confirm {
        Confirm::None if step.danger > Danger::Reads && !step.best_effort => {
            checker.error_with_advice(
                &path,
                "a step without a confirmation may only read",
                "write `confirm: key`",
            );
        }
        Confirm::Key if step.danger >= Danger::Destroys => {
            let message = "a step that destroys something needs a typed phrase, not a key";
            checker.error_with_advice(&path, message, "write `confirm: { type: … }`");
        }
        Confirm::Phrase(phrase) => {
            let path = path.key("type");
            if phrase.0.chars().count() < PHRASE_CHARS_MIN {
                let message = format!(
                    "a phrase with less than {PHRASE_CHARS_MIN} characters is typed by habit"
                );
                checker.warn(&path, message, None);
            }
            if step.danger == Danger::PointOfNoReturn && !phrase.has_placeholder() {
                let advice = "name the target, as in `{{ cluster.name }}`";
                checker.warn(
                    &path,
                    "the phrase is the same on every cluster",
                    Some(advice),
                );
            }
        }
        Confirm::None | Confirm::Key => {}
    }
}

fn lint_gates(checker: &mut Checker<'_>, step: &Step, path: &DocPath) {
    // An undo needs no gate, because it checks each change while it restores it.
    if step.gates.is_empty() && !step.best_effort && step.changes().any(|kind| !kind.is_undo()) {
        checker.error_with_advice(
            path,
            "the step changes something, but no gate checks the result",
            "add `gates`",
        );
    }
    for (path, gate) in path.list("gates", &step.gates) {
        if gate.stable_for_ms > gate.within_ms {
            let message = "the gate counts as failed before it can pass for that long";
            checker.warn(
                &path,
                message,
                Some("make `within` longer than `stable_for`"),
            );
        }
    }
    if step.may_skip && step.danger == Danger::PointOfNoReturn {
        checker.warn(
            &path.key("may_skip"),
            "a step that cannot be undone can be skipped",
            None,
        );
    }
}

fn lint_unknown_results(checker: &mut Checker<'_>, step: &Step, path: &DocPath) {
    if step.idempotent || step.best_effort || step.in_doubt.is_some() {
        return;
    }
    for (path, action) in path.list("do", &step.actions) {
        let mut kind = action.kind.clone();
        kind.assign_attempt_names("lint");
        if !kind.is_read_only() && kind.happened_check().is_none() && !kind.is_undo() {
            let message = "if its answer is lost, only a person can tell whether it happened";
            let advice = "add `in_doubt`, or `idempotent: true` if repeating it does no harm";
            checker.warn(&path, message, Some(advice));
        }
    }
    if matches!(step.undo, UndoPolicy::Actions(_))
        && step.action_kinds().all(has_inverse)
        && step.has_changes()
    {
        checker.warn(
            &path.key("undo"),
            "each of its actions already has an inverse",
            Some("leave `undo` out"),
        );
    }
}

fn lint_command(checker: &mut Checker<'_>, runbook: &Runbook, command: &Command, path: &DocPath) {
    let program = command.argv.first().map(|text| file_name(&text.0));
    // The arguments of a script belong to the script, not to the shell that runs it.
    let evaluates = command.script.is_none()
        && program.is_some_and(|program| SHELLS.contains(&program))
        && command.argv.contains(&Text::from("-c"));
    for (path, text) in path.list("argv", &command.argv) {
        if evaluates && text.has_placeholder() {
            checker.error_with_advice(
                &path,
                "a shell would run this value as a program",
                "use `shell`, which quotes it",
            );
        }
        if template::names(&text.0)
            .iter()
            .flatten()
            .any(|name| is_secret(runbook, name))
        {
            let message = "every user of the host can see a secret in the arguments";
            checker.error_with_advice(&path, message, "give it to the program through `env`");
        }
    }
    let parts = command
        .shell
        .as_ref()
        .and_then(|shell| template::parse(shell.as_str()).ok());
    let parts = parts.unwrap_or_default();
    let names = parts.iter().filter_map(template::TemplatePart::name);
    if let Some((name, _)) = names
        .zip(insert::holes(&parts))
        .find(|(_, hole)| hole.needs == Needs::PlainWord)
    {
        let message = format!(
            "a shell reads `{name}` a second time, so the step is refused if its value has a space or a special character"
        );
        checker.warn(&path.key("shell"), message, None);
    }
}

/// Objects if a shell line can succeed although one of its commands fails.
fn lint_hidden_failure(checker: &mut Checker<'_>, kind: &Kind, path: &DocPath) {
    let Some(command) = kind
        .get::<Command>()
        .filter(|command| command.strict != Some(false))
    else {
        return;
    };
    let (key, line, advice) = match (&command.shell, command.argv.as_slice()) {
        (Some(line), _) => (
            "shell",
            line.as_str(),
            "add `strict: true` next to `shell`, or `strict: false` to let it go on after a failure",
        ),
        (None, [shell, option, line, ..])
            if command.script.is_none()
                && SHELLS.contains(&file_name(&shell.0))
                && option.0 == "-c" =>
        {
            (
                "argv",
                line.as_str(),
                "write the line as `shell` with `strict: true`, or with `strict: false` to let it go on after a failure",
            )
        }
        _ => return,
    };
    let (message, advice) = match find_hidden_failure(line, command.is_strict()) {
        Some(HiddenFailure::InPipe(program)) => {
            let message = format!(
                "a failure of `{program}` is not seen: only the last command of a pipe counts"
            );
            return checker.error_with_advice(&path.key(key), message, advice);
        }
        Some(HiddenFailure::BeforeNext(program)) => (
            format!(
                "a failure of `{program}` is not seen: the next command runs anyway, and only the last one counts"
            ),
            advice,
        ),
        Some(HiddenFailure::BeforeAnd(program)) => (
            format!(
                "a failure of `{program}` is not seen: even a strict shell continues if a command before `&&` fails"
            ),
            "write each command on its own line, or use `if`",
        ),
        None => return,
    };
    checker.warn(&path.key(key), message, Some(advice));
}

/// Warns about scripts that a host would read differently than their author.
fn lint_scripts(checker: &mut Checker<'_>, runbook: &Runbook) {
    for (name, script) in &runbook.scripts {
        if script.lines().count() == script.matches("\r\n").count() && !script.is_empty() {
            checker.warn(
                &DocPath::root(),
                format!("the lines of the script `{name}` end with a carriage return, which a shell takes as part of the last word"),
                Some("save it with Unix line ends"),
            );
        }
    }
}

fn lint_conditions(checker: &mut Checker<'_>, step: &Step, path: &DocPath) {
    let mut conditions = vec![
        (path.clone(), step.when.as_ref()),
        (path.key("ends"), step.ends.as_ref().map(|end| &end.when)),
    ];
    conditions.extend(path.list("do", step.actions.iter().map(|action| action.when.as_ref())));
    conditions.extend(path.list("gates", step.gates.iter().map(|gate| gate.when.as_ref())));
    conditions.extend(
        path.list(
            "undo",
            step.undo
                .actions()
                .iter()
                .map(|action| action.when.as_ref()),
        ),
    );
    conditions.extend(path.list(
        "inputs",
        step.inputs.iter().map(|input| input.when.as_ref()),
    ));
    conditions.extend(path.list(
        "checklist",
        step.checklist.iter().map(|item| item.when.as_ref()),
    ));
    for (path, condition) in conditions {
        if let Some(condition) = condition {
            lint_condition(checker, condition, &path.key("when"));
        }
    }
}

/// `unless` takes an unknown value for "no". That is dangerous before a change.
fn lint_unless(checker: &mut Checker<'_>, runbook: &Runbook, step: &Step, path: &DocPath) {
    let Some(unless) = &step.unless else { return };
    lint_condition(checker, unless, path);
    if step.danger > Danger::Reads
        && let Some(name) = doubtful_value(runbook, unless)
    {
        let condition = flow_yaml(unless);
        let advice = format!(
            "write `when: {{ not: {condition} }}`, which runs no step on an unknown value. To run it then, write \
             `unless: {{ all: [{{ text: \"{{{{ {name} }}}}\", known: true }}, {condition}] }}`"
        );
        let message =
            format!("`unless` lets this change run if its command gives no usable `{name}`");
        checker.error_with_advice(path, message, &advice);
    }
}

/// Writes a condition as YAML in one line.
fn flow_yaml(condition: &Condition) -> String {
    let quoted = |text: &Text| serde_json::Value::from(text.as_str());
    let list = |parts: &[Condition]| parts.iter().map(flow_yaml).joined(", ");
    let keys = match condition {
        Condition::Mode(mode) => format!("mode: {}", serde_json::json!(mode)),
        Condition::Is { text, values } => format!(
            "text: {}, is: [{}]",
            quoted(text),
            values.iter().map(quoted).joined(", ")
        ),
        Condition::Compare { text, how, than } => {
            format!(
                "text: {}, {}: {}",
                quoted(text),
                how.as_str().replace(' ', "_"),
                quoted(than)
            )
        }
        Condition::Known(text) => format!("text: {}, known: true", quoted(text)),
        Condition::All(parts) => format!("all: [{}]", list(parts)),
        Condition::Any(parts) => format!("any: [{}]", list(parts)),
        Condition::Not(part) => format!("not: {}", flow_yaml(part)),
    };
    format!("{{ {keys} }}")
}

/// Finds a value in a condition that its command may not give, or not in a form that can be compared.
fn doubtful_value(runbook: &Runbook, condition: &Condition) -> Option<PlaceholderName> {
    let (texts, needs_order): (Vec<&Text>, _) = match condition {
        Condition::Mode(_) | Condition::Known(_) => return None,
        Condition::Not(part) => return doubtful_value(runbook, part),
        // Its author has thought of an unknown value.
        Condition::All(parts) if matches!(parts.first(), Some(Condition::Known(_))) => return None,
        Condition::All(parts) | Condition::Any(parts) => {
            return parts.iter().find_map(|part| doubtful_value(runbook, part));
        }
        Condition::Is { text, values } => (values.iter().chain([text]).collect(), false),
        Condition::Compare { text, than, .. } => (vec![text, than], true),
    };
    let may_lack = |step: &Step, wanted: &str| {
        let mut writers = step
            .writers()
            .filter(|(register, _)| register.as_str() == wanted);
        writers.any(|(register, kind)| {
            kind.get::<Command>().is_some_and(|command| {
                // With `prints`, the command fails if a member is missing.
                let is_unchecked = kind.facts().prints_outputs && command.prints.is_empty();
                is_unchecked || needs_order || step.may_skip || step.may_fail_in(register)
            })
        })
    };
    let mut names = texts
        .into_iter()
        .flat_map(|text| template::names(&text.0).unwrap_or_default());
    names.find(|name| match *name.parts() {
        ["outputs", register, ..] => runbook.all_steps().any(|step| may_lack(step, register)),
        _ => false,
    })
}

/// Warns about a limit that gives no answer: always, as `2G`, or for some values, as `10.6`. It is no error, because a
/// person can override the check.
fn lint_limit(checker: &mut Checker<'_>, limit: &Text, path: &DocPath) {
    // `.0` is the lowest value in both readings.
    if is_decimal_or_version(limit.0.trim()) && !limit.0.ends_with(".0") {
        let message = format!(
            "`{limit}` can be a decimal number or a version. Unless it is compared with a JSON number, the session stops if the answer depends on that"
        );
        checker.warn(path, message, Some(&disambiguation_advice(&limit.0)));
    } else if !limit.has_placeholder()
        && compare_values(&limit.0, &limit.0) == Comparison::Unordered
    {
        let message =
            format!("nothing can be compared with `{limit}`, so the result is always unknown");
        checker.warn(
            path,
            message,
            Some("write a number without a unit, a version, or a time such as `90s`"),
        );
    }
}

/// An action with a secret in any other place is refused when it runs. A command's arguments have their own message.
fn lint_secrets(checker: &mut Checker<'_>, runbook: &Runbook, kind: &Kind, path: &DocPath) {
    let argv = kind
        .get::<Command>()
        .map_or(&[][..], |command| &command.argv);
    kind.clone().visit_texts(&mut |slot| {
        if let TextSlot::Plain(text) = slot
            && !argv.contains(text)
            && let Some(name) = template::names(&text.0)
                .iter()
                .flatten()
                .find(|name| is_secret(runbook, name))
        {
            let message = format!(
                "`{name}` is a secret, so this `{}` is always refused",
                kind.label()
            );
            checker.error_with_advice(path, message, "give it to a `command` through `env`");
        }
    });
}

fn lint_condition(checker: &mut Checker<'_>, condition: &Condition, path: &DocPath) {
    match condition {
        Condition::Compare { than, .. } => lint_limit(checker, than, path),
        Condition::All(parts) | Condition::Any(parts) => {
            for part in parts {
                lint_condition(checker, part, path);
            }
        }
        Condition::Not(part) => lint_condition(checker, part, path),
        _ => {}
    }
}
