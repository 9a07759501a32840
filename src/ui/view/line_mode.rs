//! Returns the pages that the wizard shows on a key, as text for the line mode.

use super::{Scene, StaticInfo};
use crate::{
    content::{
        evidence_files, messages,
        model::{self, PageItem},
    },
    dialog,
    drawing::{compose::non_empty, doc::Doc, theme::Theme},
    keys::handlers::Situation,
    report::StatusReport,
    ui_state::UiState,
};
use engine::{LeaderDisplay, LeaderPhase, WriteAccess};
use runbook::model::StepId;
use session::{OutputStore, State};
use text::compose::{JoinExt, only_if, prefixed};
use text::units::Stamp;
use text::words::bytes;

/// Returns a page of a wizard in which nobody has pressed a key.
fn render_page(
    state: &State,
    now: Stamp,
    width: u16,
    write: impl FnOnce(Scene<'_>, &mut Doc),
) -> String {
    let (output, ui, info) = (
        OutputStore::default(),
        UiState::default(),
        StaticInfo::default(),
    );
    let health = WriteAccess::Writable;
    let situation = Situation {
        state,
        health: &health,
        output: &output,
        leader: None,
        now,
        can_store_secrets: false,
    };
    let scene = Scene {
        situation,
        ui: &ui,
        theme: Theme::PLAIN_TEXT,
        info: &info,
    };
    Doc::render_text(width, |doc| write(scene, doc))
}

/// The page that follows the end of a session, with the details of its pane.
pub fn last_page_text(state: &State, now: Stamp, width: u16) -> String {
    let account = StatusReport::new(state, now);
    Doc::render_text(width, |doc| {
        super::summary::write_page(&account, doc);
        doc.gap();
        super::summary::write_details(&account, None, doc);
    })
}

/// What a person reads after the wizard has ended: the rows of the last page, or else where the session stands.
pub fn closing_text(account: &StatusReport, width: u16) -> String {
    if account.summary.over {
        Doc::render_text(width, |doc| super::summary::write_page(account, doc))
    } else {
        account.lines_on_leaving().join("\n")
    }
}

/// The evidence for a decision, or the findings of another step.
pub fn evidence_text(state: &State, id: &StepId, now: Stamp, width: u16) -> String {
    let evidence = render_page(state, now, width, |scene, doc| {
        if scene
            .decision()
            .is_some_and(|pending| pending.step.id == *id && pending.has_evidence())
        {
            return dialog::show_findings(scene, doc, id);
        }
        for row in model::rows(state, id) {
            dialog::show_item_findings(scene, doc, id, &PageItem::Row(row.host.clone()));
        }
    });
    if evidence.trim().is_empty() {
        messages::NO_MORE_EVIDENCE.to_owned()
    } else {
        evidence
    }
}

/// The saved tables, each with its file.
pub fn tables_text(state: &State) -> String {
    let tables = evidence_files::all(state)
        .into_iter()
        .filter(evidence_files::SavedFile::is_table);
    let lines = tables.map(|file| format!("{}, {}: {}", file.name, bytes(file.bytes), file.path));
    non_empty(&lines.joined("\n"))
        .unwrap_or("no step has saved a list yet")
        .to_owned()
}

/// Describes the leader, and how much of the cluster is up.
pub fn cluster_text(state: &State, leader: &LeaderDisplay) -> String {
    let cluster = leader
        .running_members
        .as_ref()
        .map(|members| members.description.as_str());
    let sign = only_if(leader.phase == LeaderPhase::Unknown, "? ");
    let service = match state.picture.serving() {
        Some((serving, _)) if serving.is_up => "UP; ",
        Some(_) => "DOWN; ",
        None => "",
    };
    Theme::PLAIN_TEXT.clean(&match leader.phase {
        LeaderPhase::Unwatched => {
            format!("cluster: {service}{}", cluster.unwrap_or("not counted yet"))
        }
        _ => format!(
            "{service}leader: {sign}{}{}",
            leader.description,
            prefixed("; ", cluster)
        ),
    })
}
