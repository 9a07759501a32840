//! Writes a procedure on one page, in the order in which it runs: its phases, the items of its checklist, its
//! decisions, its changes and its branches.

use super::{
    inventory::Inventory,
    model::{ConfirmedWith, Danger, Runbook, Step},
    plan::{KnownValues, RowContext},
};
use text::{clean, wrap_hanging};

/// Leaves room for the mark of a comment on a line of 80 columns.
const WIDTH: usize = 78;
/// The column of the steps, next to the items of the checklist.
const STEP_COLUMN: usize = 26;
const LEGEND: &str = "- reads   ? you decide   * changes   ! replaces or deletes data\n(…) only if needed   [exit] the procedure can end here\n~ normally asks nothing: a default or your earlier choice answers it";

/// Returns the outline. It leaves out the steps that cannot run with this inventory and in this mode.
pub fn outline(runbook: &Runbook, inventory: Option<&Inventory>, known: &KnownValues) -> String {
    // It shows what a person is asked, and a person states no limit.
    let mut known = known.clone();
    for (_, input) in runbook.all_inputs() {
        if input.kind == crate::model::InputKind::Limit {
            known.inputs.insert(input.id.clone(), "".into());
        }
    }
    let known = &known;
    let context = RowContext::new(runbook, inventory, known);
    let column = if runbook.outline.is_empty() {
        2
    } else {
        STEP_COLUMN
    };
    let indent = " ".repeat(column + 2);
    let mut lines = wrap_hanging("", "", &runbook.title, WIDTH);
    lines.extend([LEGEND.to_owned(), String::new()]);
    for (number, shown) in (1..).zip(runbook.shown_phases()) {
        let always = if shown.runs_always() {
            ", also after an abort or an early end"
        } else {
            ""
        };
        lines.extend(wrap_hanging(
            &format!("{number} "),
            "  ",
            &format!("{}{always}", shown.title),
            WIDTH,
        ));
        // An item shares its line with the first text that follows it.
        let mut label: Option<String> = None;
        for &(phase, step) in &shown.steps {
            let mut texts = Vec::new();
            let mut items = runbook.outline.iter().flat_map(|section| &section.items);
            if let Some(item) = items.find(|item| item.from == step.id) {
                lines.extend(label.replace(format!("  {}", item.title)));
                lines.extend(label.take_if(|label| label.chars().count() >= column));
                texts.extend(
                    item.when
                        .as_ref()
                        .map(|when| format!("only if {}:", context.describe_condition(when))),
                );
            }
            if phase.always
                && !phase.serves
                && !shown.runs_always()
                && phase.steps.first() == Some(step)
            {
                texts.push("also after an abort or an early end:".to_owned());
            }
            let applies = runbook.need(step, &context).expectation();
            let is_notable = mark(step) != '-'
                || step.ends.is_some()
                || step.is_manual()
                || phase.serves && phase.steps.first() == Some(step);
            if applies != Some(false) && (is_notable || runbook.outline.is_empty()) {
                texts.push(describe(step, applies));
            }
            for text in texts {
                let lead = format!("{:column$}", label.take().unwrap_or_default());
                lines.extend(wrap_hanging(&lead, &indent, &text, WIDTH));
            }
        }
        lines.extend(label);
    }
    if !runbook.pause_steps.is_empty() {
        lines.push(crate::plan::ON_PAUSE.to_owned());
    }
    for step in &runbook.pause_steps {
        let text = describe(step, runbook.need(step, &context).expectation());
        lines.extend(wrap_hanging(&" ".repeat(column), &indent, &text, WIDTH));
    }
    clean::text(&(lines.join("\n") + "\n"))
}

fn mark(step: &Step) -> char {
    match step.danger {
        Danger::Destroys | Danger::PointOfNoReturn => '!',
        Danger::Changes => '*',
        Danger::Reads
            if step.decision.is_none() && step.inputs.is_empty() && step.checklist.is_empty() =>
        {
            '-'
        }
        Danger::Reads if is_normally_answered(step) => '~',
        Danger::Reads => '?',
    }
}

/// True if the step is confirmed with an earlier one, and has an answer to each of its questions.
fn is_normally_answered(step: &Step) -> bool {
    let mut inputs = step.inputs.iter();
    step.with.iter().any(|with| *with != ConfirmedWith::Abandon)
        && step.checklist.is_empty()
        && inputs.all(|input| input.optional || input.default.is_some() || input.agreed.is_some())
}

fn describe(step: &Step, applies: Option<bool>) -> String {
    let (open, close) = applies.map_or(("(", ")"), |_| ("", ""));
    let notes = [
        (step.is_manual(), " [by hand]"),
        (step.is_final(), " [NO UNDO]"),
        (step.ends.is_some(), " [exit]"),
    ];
    let notes: String = notes
        .into_iter()
        .filter_map(|(applies, note)| applies.then_some(note))
        .collect();
    format!("{} {open}{}{close}{notes}", mark(step), step.title)
}
