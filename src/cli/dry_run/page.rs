//! The page of a dry run: what an approver has to know, and nothing that only the runbook's author needs.

use super::Findings;
use driver::{headless::trial::Trial, page::TextPage};
use runbook::{
    model::{Danger, Input, InputKind, Step, Target, UndoPolicy},
    output::Output as _,
};
use session::{
    EndReason, Need, RecordedAnswer, RenderContext, State, StepState, Turn,
    shared_outputs::{EntryLimits, EntryName, EntryNotes},
};
use text::{
    compose::{JoinExt as _, only_if},
    words::count,
};

/// Most lines of details below the plan, and most problems.
const LINES_MAX: usize = 8;
/// More hosts are only counted.
const HOSTS_MAX: usize = 5;

/// A later step that changes something.
pub(super) struct Change {
    title: String,
    hosts: Option<String>,
    is_expected: bool,
    is_by_person: bool,
    /// No abort undoes it, or the changes before it.
    is_final: bool,
}

impl Change {
    /// Also returns a step that only makes the earlier changes final.
    pub(super) fn of(state: &State, Turn { step, need, .. }: &Turn<'_>) -> Option<Self> {
        let has_no_undo = step.danger == Danger::Reads || matches!(step.undo, UndoPolicy::None(_));
        let is_final = step.is_final()
            || !step.settles.is_empty() && has_no_undo
            || step.danger == Danger::Destroys && step.undo.why_not_undone().is_some();
        if step.danger == Danger::Reads && !is_final || need.is_no() {
            return None;
        }
        let hosts = match &step.on {
            _ if step.id.host_of_turn().is_some() => None,
            Target::Local => None,
            Target::Host(name) => RenderContext::local(state).render(name).ok(),
            Target::Group(group) => match state.hosts_for(step, group) {
                hosts if hosts.len() > HOSTS_MAX => Some(count(hosts.len() as u64, "host")),
                hosts => Some(hosts.iter().joined(", ")),
            },
        };
        Some(Self {
            title: step.title.clone(),
            hosts,
            is_expected: matches!(need, Need::Yes | Need::Expected(_)),
            is_by_person: step.is_manual(),
            is_final,
        })
    }
}

pub(super) fn text(trial: &Trial, findings: &Findings, has_file: bool) -> String {
    let state = &trial.state;
    let mut page = TextPage::default();
    page.paragraph(&format!(
        "DRY RUN on {}: {}. Nothing is changed.",
        state.inventory().cluster,
        state.runbook().title
    ));
    write_diagnosis(&mut page, state);
    write_plan(&mut page, trial);
    write_changes(&mut page, trial, &findings.changes);
    write_list(
        &mut page,
        "Warnings",
        findings.warnings.iter().map(String::as_str).collect(),
    );
    let refusal = trial.refusal.iter().map(|refusal| refusal.why.as_str());
    let repeats_refusal = |problem: &&str| refusal.clone().any(|why| problem.contains(why));
    let problems = findings.problems.iter().map(String::as_str);
    let problems = problems.filter(|problem| !repeats_refusal(problem));
    let at_questions = stops_at_questions(state, has_file);
    let mut stops: Vec<_> = refusal.clone().chain(problems).collect();
    stops.extend(at_questions.iter().map(String::as_str));
    if stops.is_empty() && state.end_reason().is_none() {
        stops.push("Nothing is known to stop it.");
    }
    write_list(&mut page, "What would stop the run", stops);
    page.text().to_owned()
}

/// A file's answer can end the run. Without a file, the page has taken entries that a run would not.
fn stops_at_questions(state: &State, has_file: bool) -> Vec<String> {
    let inputs = reached(state).flat_map(|step| &step.inputs);
    let stops = inputs.filter_map(|input| {
        if has_file {
            let ends = state.end_reason().is_some() && state.ends_with_answer(input);
            return ends.then(|| state.describe_ways_on(input, "ends the run"));
        }
        let Some(RecordedAnswer::Picked { entry, .. }) = state.answers.get(&input.id) else {
            return None;
        };
        EntryLimits::read(entry).never_first.then(|| {
            format!(
                "Nothing is recommended for \u{201c}{}\u{201d}. This page shows the first entry, which someone would have to choose.",
                input.title
            )
        })
    });
    stops.collect()
}

/// The steps that have really run, and the one at which the trial has ended.
fn reached(state: &State) -> impl Iterator<Item = &Step> {
    let current = state.current_step().map(|step| &step.id);
    let steps = state.runbook().all_steps();
    steps.filter(move |model| {
        Some(&model.id) == current || state.step(&model.id).is_some_and(StepState::is_done)
    })
}

/// The first decision says what was found.
fn write_diagnosis(page: &mut TextPage, state: &State) {
    let context = RenderContext::local(state);
    let first = reached(state).find(|step| {
        step.decision.is_some() && step.danger == Danger::Reads && !step.inputs.is_empty()
    });
    let Some((step, decision)) = first.and_then(|step| Some((step, step.decision.as_ref()?)))
    else {
        return;
    };
    page.blank();
    page.line("Diagnosis");
    let headline = context
        .render_if_known(decision.alert.as_ref())
        .or_else(|| context.render(&decision.headline).ok());
    let texts = [
        headline,
        context.render_known_lines(decision.means.as_ref()),
        context.render_known_lines(decision.costs.as_ref()),
    ];
    for line in texts
        .iter()
        .flatten()
        .flat_map(|text| text.lines())
        .filter(|line| !line.trim().is_empty())
    {
        page.hanging("  ", line);
    }
    for input in step
        .inputs
        .iter()
        .filter(|input| !input.switch && state.may_recommend(input))
    {
        match context.recommended_choice(input) {
            Some(choice) if !state.goes_on_with(input, choice) => {
                let words = context.choice_words(choice);
                let because = text::compose::phrase(": ", words.because.or(words.means), "");
                page.hanging(
                    "  ",
                    &format!("Recommended: {}{because}", context.choice_label(choice)),
                );
                page.hanging(
                    "  ",
                    "The rest of this page counts only if you go on anyway.",
                );
            }
            None if matches!(input.kind, InputKind::Choice(_)) => {
                page.hanging("  ", "Firstlight recommends none of the answers.");
            }
            _ => {}
        }
    }
}

/// The answers, and the results that the page of the first change shows with them.
fn write_plan(page: &mut TextPage, trial: &Trial) {
    let state = &trial.state;
    let of_steps = reached(state)
        .filter(|step| step.decision.is_some() || !state.has_shipped_runbook())
        .flat_map(|step| &step.inputs);
    let of_runbook = state
        .runbook()
        .inputs
        .iter()
        .filter(|input| state.answers.contains_key(&input.id) || !state.has_shipped_runbook());
    let mut lines: Vec<_> = of_runbook
        .chain(of_steps)
        .filter_map(|input| answer_text(state, input))
        .collect();
    let later = state
        .runbook()
        .all_steps()
        .filter(|step| !state.step(&step.id).is_some_and(StepState::is_closed));
    let first_page = later
        .filter(|step| step.danger > Danger::Reads)
        .find_map(|step| step.decision.as_ref());
    let evidence = first_page
        .into_iter()
        .flat_map(|decision| &decision.evidence);
    let mut details = Vec::new();
    for report in evidence.filter_map(|(_, step)| trial.report(step)) {
        lines.push(text::words::capitalized(&report.seen));
        details.extend(&report.details);
    }
    if lines.is_empty() {
        return;
    }
    page.blank();
    page.line("Plan");
    for line in &lines {
        page.hanging("  ", line);
    }
    for line in details.iter().take(2 * LINES_MAX) {
        page.hanging("  - ", line);
    }
}

fn answer_text(state: &State, input: &Input) -> Option<String> {
    let context = RenderContext::local(state);
    // The default of such a question is no answer.
    if !state.is_asked(input)
        || state.may_recommend(input) && !state.answers.contains_key(&input.id)
    {
        return None;
    }
    let open = || RecordedAnswer::Text("not answered yet".to_owned());
    let is_typed = !input.optional && matches!(input.kind, InputKind::Text(_));
    let answer = match (
        context.answer(input).or_else(|| is_typed.then(open))?,
        &input.kind,
    ) {
        (RecordedAnswer::Picked { entry, value }, _) => {
            let name = EntryName::read(&entry).name.unwrap_or(value);
            let mark = only_if(EntryLimits::read(&entry).never_first, " (NOT recommended)");
            let problems = EntryNotes::read(&entry).problems.into_iter();
            let problems: String = problems.map(|problem| format!(". {}", problem.0)).collect();
            name + mark + &problems
        }
        (RecordedAnswer::Text(text), _)
            if input.switch
                && context.render_if_known(input.default.as_ref()).as_ref() == Some(&text) =>
        {
            return None;
        }
        (RecordedAnswer::Text(text), InputKind::Choice(choices)) => {
            let choice = choices.iter().find(|choice| choice.value == text)?;
            let is_recommended = context.recommended_choice(input) == Some(choice);
            context.choice_label(choice) + only_if(is_recommended, " (recommended)")
        }
        (RecordedAnswer::Text(text), _) => text,
        (RecordedAnswer::Secret, _) => return None,
    };
    let colon = only_if(!input.title.ends_with('?'), ":");
    Some(format!(
        "{}{colon} {answer}",
        text::words::capitalized(&input.title)
    ))
}

/// A shipped runbook has many steps for rare cases, which would hide the usual ones.
fn write_changes(page: &mut TextPage, trial: &Trial, changes: &[Change]) {
    let state = &trial.state;
    page.blank();
    if let Some(EndReason::Early { outcome, .. }) = state.end_reason() {
        return page.paragraph(&format!("The run ends before its first change: {outcome}"));
    }
    let finals = changes
        .iter()
        .enumerate()
        .filter(|(_, change)| change.is_final);
    let last_undo = finals
        .min_by_key(|(_, change)| !change.is_expected)
        .map(|(index, _)| index);
    let listed = changes.iter().enumerate();
    let listed: Vec<_> = listed
        .filter(|(index, change)| {
            change.is_expected || last_undo == Some(*index) || !state.has_shipped_runbook()
        })
        .collect();
    if listed.is_empty() {
        return page.line("No step changes anything.");
    }
    page.line("Changes, in order");
    for (number, (index, change)) in (1..).zip(listed) {
        let remarks = [
            change.hosts.as_ref().map(|hosts| format!(", on {hosts}")),
            change.is_by_person.then(|| ", by a person".to_owned()),
            (!change.is_expected && !state.has_shipped_runbook()).then(|| ", if needed".to_owned()),
            (last_undo == Some(index)).then(|| ": THE POINT OF NO RETURN".to_owned()),
        ];
        page.hanging(
            &format!("{number:>4}  "),
            &(change.title.clone() + &remarks.into_iter().flatten().joined("")),
        );
    }
    if last_undo.is_none() {
        page.hanging("  ", "There is no point of no return.");
    }
}

fn write_list(page: &mut TextPage, heading: &str, mut items: Vec<&str>) {
    let shown = page.text().split_whitespace().joined(" ");
    items.dedup();
    items.retain(|item| !shown.contains(&item.split_whitespace().joined(" ")));
    if items.is_empty() {
        return;
    }
    page.blank();
    page.line(heading);
    for line in items.iter().take(LINES_MAX).flat_map(|item| item.lines()) {
        // The lines for an answers file must stay whole.
        match line.strip_prefix("    ") {
            Some(answer) => page.code(&format!("  {answer}")),
            None => page.hanging("  ", line.trim_start()),
        }
    }
    if items.len() > LINES_MAX {
        page.hanging(
            "  ",
            &format!(
                "and {} more, which --verbose lists",
                items.len() - LINES_MAX
            ),
        );
    }
}
