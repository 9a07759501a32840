//! Takes checks from runbooks, as far as they are known without a session.

use super::{
    CheckedHost, Doctor,
    check_up::{CheckKind, CheckRow},
};
use driver::locate;
use runbook::{
    Mode,
    inventory::Inventory,
    kind::{Kind, LaterCheck, Spec},
    load_runbook,
    model::{Danger, GroupName, HostName, Runbook, Target},
    plan::HostLookup,
    shipped::RUNBOOKS,
    template,
};
use session::{Later, RenderContext, State, Turn, Walk};

/// A check of a runbook, with its texts rendered for one host.
pub struct RunbookCheck {
    row: CheckKind,
    kind: Kind,
    /// The advice if it does not pass.
    advice: String,
}

/// Runs the checks in order.
pub async fn run(target: &CheckedHost, checks: Vec<RunbookCheck>) -> Vec<CheckRow> {
    let mut rows = Vec::new();
    for RunbookCheck { row, kind, advice } in checks {
        rows.push(target.check(row, kind).await.with_advice(advice));
    }
    rows
}

/// Returns the last gate of this type in a step of a shipped runbook, with its texts rendered for a host.
/// Fails if the inventory lacks one of its values.
pub fn gate<S: Spec + Clone>(doctor: &Doctor, host: &HostName, step_id: &str) -> Result<S, String> {
    part_of_gate(doctor, host, step_id, |gate: &S| Some(gate.clone()))
}

/// As [`gate`], for the last gate of which `pick` returns a part. It needs only the values of that part.
pub fn part_of_gate<S: Spec + Clone>(
    doctor: &Doctor,
    host: &HostName,
    step_id: &str,
    pick: impl Fn(&S) -> Option<S>,
) -> Result<S, String> {
    let mut kind: Option<Kind> = (doctor.shipped.iter().flat_map(Runbook::steps_with_phases))
        .filter(|(_, step)| step.id.as_str() == step_id)
        .flat_map(|(_, step)| &step.gates)
        .filter_map(|gate| pick(gate.kind.get()?))
        .last()
        .map(Into::into);
    if let Some(kind) = &mut kind {
        let (inventory, host) = (doctor.inventory(), Some(host));
        template::render_kind(kind, &HostLookup { inventory, host })
            .map_err(|error| format!("the inventory is incomplete: {error}"))?;
    }
    kind.and_then(|kind| kind.get().cloned())
        .ok_or_else(|| format!("the runbook has no such check in the step `{step_id}`"))
}

/// Returns whether the inventory has all groups of a runbook. Other runbooks are for other systems.
pub fn fits(runbook: &Runbook, inventory: &Inventory) -> bool {
    let mut groups = runbook.needs.groups.keys();
    groups.all(|group| inventory.groups.contains_key(group))
}

/// Loads the shipped runbooks that fit the inventory.
pub fn shipped(inventory: &Inventory) -> anyhow::Result<Vec<Runbook>> {
    let mut all = Vec::new();
    for shipped in RUNBOOKS.iter() {
        all.push(load_runbook(shipped.file, shipped.yaml().as_bytes())?);
    }
    all.retain(|runbook| fits(runbook, inventory));
    Ok(all)
}

/// Returns a row for each value in the inventory that a runbook cannot read. A session checks this before it begins.
pub fn unreadable_values(runbooks: &[Runbook], file: &str, inventory: &Inventory) -> Vec<CheckRow> {
    let mut rows = Vec::new();
    for runbook in runbooks {
        for wrong in locate::unreadable_values(runbook, file, inventory, Mode::Recovery).0 {
            let line = wrong
                .position
                .map_or_default(|place| format!(", line {}", place.line));
            let reads = wrong
                .suggestion
                .map_or_default(|reads| format!("; {reads}"));
            let summary = format!("{}: {}", wrong.path, wrong.message);
            let advice = format!("correct it in {file}{line}; no session starts before{reads}");
            rows.push(CheckKind::Inventory.bad(summary).with_advice(advice));
        }
    }
    rows
}

/// Returns a row if the team's file would keep a session from starting. It runs none of its steps.
pub fn broken_team_steps(
    shipped: &[Runbook],
    file: &str,
    inventory: &Inventory,
) -> Option<CheckRow> {
    driver::team_steps::find(file, inventory)?;
    let source = locate::runbook(&shipped.first()?.id).ok()?;
    match driver::team_steps::add(source, file, inventory)
        .and_then(|source| locate::parse_runbook(&source))
    {
        Ok(runbook) => {
            actions::Secrets::default()
                .read_all(&runbook)
                .iter()
                .for_each(driver::runbook_notes::note);
            None
        }
        Err(error) => Some(
            CheckKind::Inventory
                .bad(format!("{error:#}").replace('\n', ". "))
                .with_advice("see `firstlight manual team`"),
        ),
    }
}

/// Returns the checks beside `possible` that every plan has to pass.
pub fn before_first_stop(target: &CheckedHost) -> Vec<RunbookCheck> {
    let names = lookup(target);
    let runbooks = target.doctor.shipped.iter();
    runbooks
        .flat_map(|runbook| runbook.all_steps().filter(|step| !runbook.is_branch(step)))
        .filter(|step| step.gates.iter().any(|gate| gate.kind.predicts_steps()))
        .flat_map(|step| LaterCheck::for_step(step, Mode::Recovery, &names))
        .filter(|check| !check.kind.predicts_steps())
        .map(|check| RunbookCheck {
            row: CheckKind::Inventory,
            kind: check.kind,
            advice: "correct the inventory; no restore starts before".to_owned(),
        })
        .collect()
}

/// The values that need no session.
struct OfInventory<'a>(RenderContext<'a>);

impl template::Lookup for OfInventory<'_> {
    fn is_data_directory(&self, var: &str) -> bool {
        self.0.is_data_directory(var)
    }

    fn get(&self, path: &[&str]) -> Result<serde_json::Value, template::LookupError> {
        match path {
            ["cluster" | "host" | "hosts", ..] => self.0.get(path),
            _ => Err(template::LookupError::NotYet),
        }
    }
}

/// Returns the checks of the steps that runbooks run on a host of this group before their first change, and at their
/// end. Leaves out checks that need results of other steps.
pub fn first_and_last(
    target: &CheckedHost,
    unbegun: &[State],
    group: &GroupName,
) -> Vec<RunbookCheck> {
    let mut checks: Vec<RunbookCheck> = Vec::new();
    for state in unbegun {
        let mut walk = Walk::new(state, Later::Unknown);
        let turns: Vec<_> = walk.by_ref().collect();
        let names = OfInventory(RenderContext::new(state, &target.name));
        let first = turns
            .iter()
            .take_while(|turn| turn.step.danger == Danger::Reads)
            .map(|turn| (CheckKind::Ready, turn));
        let last = turns
            .iter()
            .filter(|turn| turn.phase.serves)
            .map(|turn| (CheckKind::Serves, turn));
        for (row, Turn { step, need, .. }) in first.chain(last) {
            let way_on = if state.has_shipped_runbook() {
                let cluster = &target.doctor.cluster_arg;
                format!("For the diagnosis, run `firstlight start --cluster {cluster} --dry-run`")
            } else {
                "To list the procedures that can repair it, run `firstlight runbooks`".to_owned()
            };
            let advice = format!("\u{201c}{}\u{201d} failed. {way_on}", step.title);
            // The procedures for one system end with the same step.
            let is_new = checks.iter().all(|check| check.advice != advice);
            if !is_new || need.is_no() || !matches!(&step.on, Target::Group(of) if of == group) {
                continue;
            }
            for gate in step
                .gates
                .iter()
                .filter(|gate| gate.when.is_none() && !gate.kind.predicts_steps())
            {
                let mut kind = gate.kind.clone();
                if template::render_kind(&mut kind, &names).is_ok() {
                    let advice = advice.clone();
                    checks.push(RunbookCheck { row, kind, advice });
                }
            }
        }
    }
    checks
}

/// Runs the gates that compare the inventory with the cluster, and returns those that fail. Other rows say who is silent.
pub async fn missing_hosts(doctor: &Doctor) -> Vec<CheckRow> {
    let names = HostLookup {
        inventory: doctor.inventory(),
        host: None,
    };
    let mut rows = Vec::new();
    for gate in doctor
        .shipped
        .iter()
        .flat_map(Runbook::all_steps)
        .flat_map(|step| &step.gates)
    {
        let mut kind = gate.kind.clone();
        if kind.facts().checks_inventory && template::render_kind(&mut kind, &names).is_ok() {
            let report = doctor.check_here(kind).await;
            if report.finding == session::Finding::Fails {
                rows.push(
                    CheckKind::Inventory
                        .bad(report.seen)
                        .with_advice("correct the inventory; no restore starts before"),
                );
            }
        }
    }
    rows
}

fn lookup(target: &CheckedHost) -> HostLookup<'_> {
    HostLookup {
        inventory: target.doctor.inventory(),
        host: Some(&target.name),
    }
}
