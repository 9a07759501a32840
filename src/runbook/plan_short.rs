//! Writes the usual route of a procedure for someone who works by hand: the main steps, their commands and their checks.

use super::{
    inventory::Inventory,
    model::{Danger, Runbook, Step, Target},
    need::Need,
    plan::{KnownValues, RowContext},
};
use text::{clean, wrap_hanging};

const WIDTH: usize = 100;
const HOST: &str = "<host>";

/// Returns the items that are no branches.
pub fn short(runbook: &Runbook, inventory: Option<&Inventory>, known: &KnownValues) -> String {
    let context = RowContext::new(runbook, inventory, known);
    let cluster = inventory.map_or_default(|inventory| format!(", on {}", inventory.cluster));
    let mut lines = vec![
        format!("{}{cluster}: the usual route, by hand", runbook.title),
        "Fill in each <value>. Go on only if the check passes on every host. Without --short, you get".to_owned(),
        "every step, its reason and its undo.".to_owned(),
    ];
    let usual = runbook
        .items()
        .into_iter()
        .filter(|item| item.outline.is_none_or(|item| item.when.is_none()));
    for (number, item) in (1..).zip(usual) {
        let is_chosen = item.outline.is_some_and(|item| !item.main.is_empty());
        lines.push(String::new());
        for (index, step) in (1..).zip(item.main_steps()) {
            let need = runbook.need(step, &context);
            if need.is_no() || !runbook.is_on_usual_route(step) {
                continue;
            }
            let condition = match &step.when {
                Some(when) if !need.is_expected() && !is_chosen => {
                    format!(", only if {}", context.describe_condition(when))
                }
                _ => String::new(),
            };
            let danger = if step.danger > Danger::Changes {
                format!("  [{}]", step.danger_label())
            } else {
                String::new()
            };
            lines.push(format!(
                "{number}.{index} {}{}{condition}{danger}",
                step.title,
                place(context, step)
            ));
            lines.extend(
                commands(runbook, context, step)
                    .iter()
                    .map(|line| format!("    {line}")),
            );
            let check = checks(runbook, context, step);
            if !check.is_empty() {
                lines.extend(wrap_hanging("  check: ", "         ", &check, WIDTH));
            }
        }
    }
    clean::text(&(lines.join("\n") + "\n"))
        .replace("<outputs.", "<")
        .replace("<inputs.", "<")
}

fn place(context: RowContext<'_>, step: &Step) -> String {
    let rows = context.rows_of(step);
    match &rows[..] {
        [(_, only)] => only.clone(),
        _ => format!(
            ", on {}",
            rows.iter()
                .filter_map(|(row, _)| Some(row.host?.as_str()))
                .collect::<Vec<_>>()
                .join(", ")
        ),
    }
}

/// A host that is not known yet can be any host of the runbook's only group.
fn possible_rows<'a>(
    runbook: &Runbook,
    context: RowContext<'a>,
    step: &Step,
) -> Vec<(RowContext<'a>, String)> {
    let mut rows = context.rows_of(step);
    if let ([(RowContext { host: None, .. }, _)], [group]) = (
        &rows[..],
        &runbook.needs.groups.keys().collect::<Vec<_>>()[..],
    ) {
        rows = context.rows(&Target::Group((*group).clone()));
    }
    rows
}

/// Hosts share each line that differs at most in their names.
fn commands(runbook: &Runbook, context: RowContext<'_>, step: &Step) -> Vec<String> {
    let by_host: Vec<_> = possible_rows(runbook, context, step)
        .iter()
        .map(|(row, _)| {
            let mut text = row.by_hand_commands(step, true).unwrap_or_default();
            if step.by_hand.0.is_empty() && step.on_paper.is_none() && step.instructions.is_none() {
                text = step
                    .action_kinds()
                    .map(|kind| row.describe_kind(kind) + "\n")
                    .collect();
            }
            (row.host.map_or(HOST, |host| host.as_str()), text)
        })
        .collect();
    let mut lines = Vec::new();
    for index in 0..by_host
        .iter()
        .map(|(_, text)| text.lines().count())
        .max()
        .unwrap_or(0)
    {
        let own = || {
            by_host
                .iter()
                .filter_map(|(host, text)| Some((*host, text.lines().nth(index)?)))
        };
        let shared = own()
            .take(1)
            .flat_map(|(host, line)| [line.to_owned(), line.replace(host, HOST)])
            .find(|shared| {
                own()
                    .filter(|(host, line)| shared.replace(HOST, host) == *line)
                    .count()
                    == by_host.len()
            });
        match shared {
            Some(line) => lines.push(line),
            // One line for each host would be pasted together, although only one of them applies.
            None if matches!(step.on, Target::Host(_)) => {
                let text = context.by_hand_commands(step, true).unwrap_or_default();
                lines.extend(text.lines().nth(index).map(str::to_owned));
            }
            None => lines.extend(own().map(|(host, line)| format!("{line}   # for {host}"))),
        }
    }
    lines
}

fn checks(runbook: &Runbook, context: RowContext<'_>, step: &Step) -> String {
    let rows = possible_rows(runbook, context, step);
    let gates = step.gates.iter().filter(|gate| {
        rows.iter()
            .any(|(row, _)| Need::when(gate.when.as_ref(), row).is_expected())
    });
    let said: Vec<_> = gates
        .map(|gate| {
            gate.say
                .as_ref()
                .map_or_else(|| context.describe_gate(gate), |say| context.display(say))
        })
        .collect();
    if said.is_empty() {
        context
            .display(&step.expect)
            .split(". ")
            .next()
            .unwrap_or_default()
            .to_owned()
    } else {
        said.join("; ")
    }
}
