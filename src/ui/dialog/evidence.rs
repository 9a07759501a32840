//! Shows what was found on one host, for one check, or for a decision.

use crate::{
    content::model::{self, PageItem, ago},
    drawing::{doc::Doc, theme::TextRole},
    view::{Scene, row_text, write_decision_table},
};
use runbook::output::Output as _;
use runbook::{model::StepId, plan};
use serde_json::Value;
use session::RowStatus;
use session::shared_outputs::EvidenceLines;
use text::words::duration;

/// Adds the findings behind a decision.
pub fn show_findings(scene: Scene<'_>, doc: &mut Doc, step: &StepId) {
    let state = scene.state();
    let Some(decision) = state
        .runbook_step(step)
        .and_then(|model| model.decision.as_ref())
    else {
        return;
    };
    write_decision_table(state, decision, usize::MAX, doc);
    let source = decision
        .table
        .as_ref()
        .and_then(|table| state.step_with_register(table.from.as_str()));
    let listed = decision.evidence.iter().map(|(_, id)| id);
    for id in source.map(|step| &step.id).into_iter().chain(listed) {
        for row in model::rows(state, id) {
            show_titled_findings(scene, doc, id, &PageItem::Row(row.host.clone()));
        }
    }
}

pub fn show_titled_findings(scene: Scene<'_>, doc: &mut Doc, id: &StepId, item: &PageItem) {
    if item
        .host()
        .is_some_and(|host| scene.state().row(id, host).is_some())
    {
        let mut section = Doc::new(scene.theme, doc.width);
        let title = show_item_findings(scene, &mut section, id, item);
        doc.text(TextRole::Strong, &title);
        doc.append(section, usize::MAX);
        doc.gap();
    }
}

/// Adds the findings of an action. The output `page` is written for readers; without it, `samples` is shown.
fn show_outputs(doc: &mut Doc, outputs: &Value) {
    let EvidenceLines { page, samples } = EvidenceLines::read(outputs);
    let show = |doc: &mut Doc, lines: &[String]| {
        for text in lines {
            doc.marked(TextRole::Plain, "  ", TextRole::Plain, text);
        }
    };
    show(doc, &page);
    if page.is_empty() {
        for (kind, lines) in &samples {
            doc.text(TextRole::Strong, kind);
            show(doc, lines);
        }
    }
    doc.gap();
}

/// Adds what was found on one host or for one check, and returns a title.
pub fn show_item_findings(scene: Scene<'_>, doc: &mut Doc, id: &StepId, item: &PageItem) -> String {
    let (state, now) = (scene.state(), scene.situation.now);
    let Some(((step, model), host)) = model::step(state, id).zip(item.host()) else {
        return String::new();
    };
    let title = format!("{}{}", model.title, model::on_host(host));
    let Some(row) = step.row(host) else {
        doc.text(TextRole::Dim, "not started");
        return title;
    };
    if let PageItem::Row(_) = item {
        let (line, role) = row_text(scene, step, model, row);
        doc.text(role, &line);
        if let RowStatus::Running { attempt, .. } | RowStatus::InDoubt { attempt, .. } = &row.status
            && let Some(record) = state.attempts.get(attempt)
        {
            doc.fact(
                "action  ",
                &format!("{attempt}: {}", plan::describe(&record.kind)),
            );
        }
        doc.gap();
        for outputs in model
            .actions
            .iter()
            .filter_map(|action| state.outputs.get(action.register.as_ref()?)?.get(host))
        {
            show_outputs(doc, outputs);
        }
    }
    let since = model::checks_started(row).unwrap_or(now);
    for (index, (gate, result)) in model.gates.iter().zip(&row.gates).enumerate() {
        if matches!(item, PageItem::Gate(_, only) if *only != index) {
            continue;
        }
        let view = session::gate_view(gate, result, since, now);
        doc.text(
            TextRole::Strong,
            &format!("{}. {}", index + 1, result.rendered.say),
        );
        if result.rendered.not_needed.is_none() {
            doc.labelled(
                "  checks   ",
                TextRole::Dim,
                &plan::describe(&result.rendered.kind),
            );
        }
        doc.fact("  passed   ", if view.has_passed { "yes" } else { "no" });
        if result
            .observation
            .as_ref()
            .is_none_or(|observation| observation.message != view.reason)
        {
            doc.fact("  reason   ", &view.reason);
        }
        if let Some(observation) = &result.observation {
            let (checked, unchanged) = (
                ago(now, observation.checked_at),
                duration(observation.checked_at.since(observation.since)),
            );
            doc.finding(
                "  ",
                observation.finding,
                &format!(
                    "{} (checked {checked}, unchanged for {unchanged})",
                    observation.message
                ),
            );
            // Skip details that the line above already has.
            for detail in observation
                .details
                .iter()
                .filter(|detail| !observation.message.contains(*detail))
            {
                doc.fact("      ", detail);
            }
        }
        doc.gap();
    }
    title
}
