//! Every change of the shipped runbooks with all that protects it, one fact per line. A weaker check shows in the diff
//! of the snapshot. `INSTA_UPDATE=always` writes the snapshots again.

use runbook::{
    kind::Kind,
    load_runbook,
    model::{Condition, Confirm, Gate, Step, Target, UndoPolicy},
};
use text::words::duration;

fn kind_text(kind: &Kind) -> String {
    let fields = serde_json::to_string(kind).unwrap();
    let fields = fields.replace("{{ ", "<").replace(" }}", ">");
    let fields = fields.replace("\":", ": ").replace(",\"", ", ");
    fields[1..fields.len() - 1].replace('"', "")
}

fn condition_text(condition: &Condition) -> String {
    let joined = |all: &[Condition], word| {
        let texts: Vec<_> = all.iter().map(condition_text).collect();
        format!("({})", texts.join(word))
    };
    let text = match condition {
        Condition::Mode(mode) => format!("mode is {mode:?}"),
        Condition::Is { text, values } => {
            let values: Vec<_> = values.iter().map(|value| format!("`{value}`")).collect();
            format!("{text} is {}", values.join(" or "))
        }
        Condition::Compare { text, how, than } => format!("{text} {how:?} {than}"),
        Condition::Known(text) => format!("{text} is known"),
        Condition::All(all) => joined(all, " and "),
        Condition::Any(any) => joined(any, " or "),
        Condition::Not(not) => format!("not {}", condition_text(not)),
    };
    text.replace("{{ ", "<").replace(" }}", ">")
}

fn if_text(kind: &Kind, when: Option<&Condition>) -> String {
    let when = when.map(|when| format!(", if {}", condition_text(when)));
    kind_text(kind) + &when.unwrap_or_default()
}

fn gate_text(gate: &Gate) -> String {
    let is_final = !gate.allows_override();
    let no_override = if is_final { ", NO OVERRIDE" } else { "" };
    format!(
        "{}, stable for {}, valid for {}{no_override}",
        if_text(&gate.kind, gate.when.as_ref()),
        duration(gate.stable_for_ms),
        duration(gate.valid_for_ms)
    )
}

fn facts(step: &Step) -> Vec<(&'static str, String)> {
    let on = match &step.on {
        Target::Local => "local".to_owned(),
        Target::Host(host) => host.to_string(),
        Target::Group(group) => format!("{group}, {:?}", step.order),
    };
    let confirm = match &step.confirm {
        Confirm::Phrase(phrase) => format!("phrase `{phrase}`"),
        Confirm::Key if !step.with.is_empty() => format!("with {:?}", step.with),
        Confirm::Key | Confirm::None => format!("{:?}", step.confirm),
    };
    let mut facts = vec![
        ("step", format!("{}, on {on}", step.danger_label())),
        ("confirm", confirm),
    ];
    if !step.route.is_empty() {
        facts.push(("route", step.route_text()));
    }
    facts.extend(step.when.iter().map(|when| ("if", condition_text(when))));
    facts.extend(
        step.unless
            .iter()
            .map(|unless| ("unless", condition_text(unless))),
    );
    facts.extend(step.stands_for.iter().map(|id| ("is for", id.to_string())));
    facts.extend(step.takes_back.iter().map(|id| ("voids", id.to_string())));
    facts.extend(step.guards().map(|kind| ("guard", kind_text(kind))));
    for action in &step.actions {
        let is_read = action.kind.is_read_only();
        let role = if is_read { "reads" } else { "CHANGE" };
        facts.push((role, if_text(&action.kind, action.when.as_ref())));
    }
    facts.extend(step.gates.iter().map(|gate| ("gate", gate_text(gate))));
    facts.extend(step.watch.iter().map(|watch| {
        let (end, then) = (watch.describe_end(), watch.describe_reaction());
        (
            "watch",
            format!("{}, or {then}, until {end}", kind_text(&watch.kind)),
        )
    }));
    let holds = step.holds_until.iter();
    facts.extend(holds.map(|id| ("holds", format!("until {id}"))));
    facts.extend(step.settles.iter().map(|id| ("settles", id.to_string())));
    facts.extend(step.may_skip.then(|| ("may", "be skipped".to_owned())));
    facts.extend(step.idempotent.then(|| ("may", "run twice".to_owned())));
    match &step.undo {
        _ if !step.has_changes() => {}
        UndoPolicy::Inverse => facts.push(("undo", "the inverse".to_owned())),
        UndoPolicy::Again => facts.push(("undo", "again".to_owned())),
        UndoPolicy::None(why) => facts.push(("undo", format!("NONE: {why}"))),
        UndoPolicy::Final => facts.push(("undo", "NONE".to_owned())),
        UndoPolicy::Unneeded(why) => facts.push(("undo", format!("unneeded: {why}"))),
        UndoPolicy::Actions(actions) => {
            let actions = actions.iter();
            facts.extend(actions.map(|undo| ("undo", if_text(&undo.kind, undo.when.as_ref()))));
        }
    }
    facts
}

#[test]
fn every_change_keeps_its_guards_gates_and_undo() {
    for shipped in runbook::shipped::RUNBOOKS.iter() {
        let runbook = load_runbook(shipped.file, shipped.yaml().as_bytes()).unwrap();
        let steps = runbook.all_steps().map(|step| {
            let lines = facts(step).into_iter();
            let lines = lines.map(|(role, text)| format!("{}  {role:<7}  {text}\n", step.id));
            lines.collect::<Vec<_>>().concat()
        });
        let routes = runbook.routes.iter().map(|route| {
            let when = route
                .when
                .as_ref()
                .map_or("no other applies".to_owned(), condition_text);
            format!("route {}, if {when}\n", route.id)
        });
        let table = routes.chain(steps).collect::<Vec<_>>().join("\n");
        insta::assert_snapshot!(runbook.id.clone(), table);
    }
}
