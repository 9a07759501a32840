//! Returns the pages that the wizard shows on a key, as text for the line mode.

use super::{Info, Scene};
use crate::{
    compose::{Joined, non_empty, only_if, prefixed},
    dialog,
    doc::Doc,
    evidence_files,
    handlers::Situation,
    messages,
    model::{self, Item},
    theme::Theme,
    ui_state::UiState,
};
use engine::{Health, LeaderSeen, LeaderTone};
use runbook::model::StepId;
use session::{OutputStore, State};
use text::units::Stamp;
use text::words::bytes;

/// The evidence for a decision, or the findings of another step.
pub fn evidence_text(state: &State, id: &StepId, now: Stamp, width: u16) -> String {
    let (output, ui, info) = (OutputStore::default(), UiState::default(), Info::default());
    let health = Health::Writing;
    let situation = Situation {
        state,
        health: &health,
        output: &output,
        leader: None,
        now,
        takes_secrets: false,
    };
    let scene = Scene {
        situation,
        ui: &ui,
        theme: Theme::RECORDED,
        info: &info,
    };
    let evidence = Doc::record(width, |doc| {
        if scene
            .decision()
            .is_some_and(|pending| pending.step.id == *id && pending.has_evidence())
        {
            return dialog::findings(scene, doc, id);
        }
        for row in model::rows(state, id) {
            dialog::found_on(scene, doc, id, &Item::Row(row.host.clone()));
        }
    });
    if evidence.trim().is_empty() {
        messages::ALL_SHOWN.to_owned()
    } else {
        evidence
    }
}

/// The saved tables, each with its file.
pub fn lists_text(state: &State) -> String {
    let tables = evidence_files::all(state)
        .into_iter()
        .filter(evidence_files::SavedFile::is_table);
    let lines = tables.map(|file| format!("{}, {}: {}", file.name, bytes(file.bytes), file.path));
    non_empty(&lines.joined("\n"))
        .unwrap_or("no step has saved a list yet")
        .to_owned()
}

/// Describes the leader, and how much of the cluster is up.
pub fn cluster_text(leader: &LeaderSeen) -> String {
    let cluster = leader.beside.as_deref();
    let sign = only_if(leader.tone == LeaderTone::Unknown, "? ");
    Theme::RECORDED.clean(&match leader.tone {
        LeaderTone::Unwatched => format!("cluster: {}", cluster.unwrap_or("not counted yet")),
        _ => format!("leader: {sign}{}{}", leader.words, prefixed("; ", cluster)),
    })
}
