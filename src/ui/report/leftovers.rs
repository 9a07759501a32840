//! The part of the account about what a session leaves behind. It has the one list of its changes.

use std::collections::BTreeSet;

use serde::Serialize;

use super::{Moment, impact, sentence::title};
use crate::content::model;
use runbook::{kind::Role, model::HostName, plan::describe_on};
use session::{State, UndoEntry, UndoStatus};
use text::{clean, words::count};

/// The changes and files that the session leaves on the cluster.
#[derive(Serialize)]
pub struct Leftovers {
    /// The changes by this session, oldest first.
    pub changed: Vec<ChangeEntry>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<ExcludedHost>,
    /// The step that left services stopped, until the session continues or is aborted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left_stopped: Option<String>,
    /// Changes that Firstlight does not undo, each with the runbook's explanation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stays: Vec<String>,
    /// Renamed files and directories that are still there, with their paths.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kept_aside: Vec<(HostName, String)>,
    /// Copies of directories that this session made and that stay, with their paths.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub copied: Vec<(HostName, String)>,
    /// Data that would have been lost: host and path.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub saved: Vec<(HostName, String)>,
    /// When the first implicit reconciliation came, if it did.
    pub swept: Option<Moment>,
    /// Renamed files and directories that are gone: their paths, and who removed them.
    pub gone_aside: Vec<(HostName, String, String)>,
    /// The titles of the steps in `stays`.
    #[serde(skip)]
    pub staying_steps: Vec<String>,
    /// Says which service this session has left stopped, and where.
    #[serde(skip)]
    pub stopped_service: Option<String>,
    /// Steps that have stopped halfway on a host. An abort runs their written undo.
    #[serde(skip)]
    pub half_done: Vec<(String, HostName)>,
    /// True if a person has followed instructions whose changes Firstlight does not know.
    #[serde(skip)]
    pub has_followed_text: bool,
}

impl Leftovers {
    pub(super) fn new(state: &State) -> Self {
        let open_ends = state.follow_ups();
        let left_out = state.excluded_hosts.iter().map(|excluded| {
            let follow_up = open_ends
                .iter()
                .find(|follow_up| follow_up.host == excluded.host);
            ExcludedHost {
                host: excluded.host.clone(),
                at: excluded.at.into(),
                reason: excluded.reason.clone(),
                todo: follow_up.map_or_default(|follow_up| follow_up.tasks.clone()),
                seen_to: excluded.repair_note.clone(),
                when: state.when_to_repair(&excluded.host),
                missed: state.missed_changes(&excluded.host),
                returned: excluded.describe_return(state.main_service()),
                settle_command: format!(
                    "firstlight settle {} --session {} --because HOW",
                    excluded.host, state.session.opened.session
                ),
            }
        });
        let stays = state.irreversible_changes();
        let aside = session::aside_paths(state).into_iter();
        Self {
            changed: state
                .undo
                .iter()
                .map(|entry| ChangeEntry::new(state, entry))
                .collect(),
            left_out: left_out.collect(),
            left_stopped: state
                .step_that_left_stopped()
                .map(|step| step.title.clone()),
            stays: stays.iter().map(ToString::to_string).collect(),
            staying_steps: stays.into_iter().map(|change| change.title).collect(),
            kept_aside: session::remaining_aside_paths(state),
            saved: state.saved_paths.clone(),
            copied: session::backup_copies(state),
            swept: impact::sweep_time(state).map(Moment::from_ms),
            gone_aside: aside
                .filter_map(|entry| Some((entry.host, entry.path, entry.gone_reason?)))
                .collect(),
            stopped_service: state.describe_left_stopped(),
            half_done: state
                .half_done_rows()
                .map(|(model, row)| (model.title.clone(), row.host.clone()))
                .collect(),
            has_followed_text: model::has_followed_text(state),
        }
    }

    /// The changes that an abort would undo, newest first. Those on excluded hosts are part of their repair.
    pub fn open(&self) -> impl Iterator<Item = &ChangeEntry> + Clone {
        let is_excluded = |host| self.left_out.iter().any(|out| &out.host == host);
        let changes = self.changed.iter().rev();
        changes.filter(move |entry| entry.state == ChangeState::Open && !is_excluded(&entry.host))
    }

    /// The same, with each change once, and without what an interrupted action may have left.
    pub fn counted(&self) -> impl Iterator<Item = &ChangeEntry> + Clone {
        self.open().filter(|entry| entry.is_counted)
    }

    /// The changes that were not undone, because someone else has put something in their place. Each with that finding.
    pub fn not_undone(&self) -> impl Iterator<Item = (&ChangeEntry, &str)> {
        self.changed.iter().rev().filter_map(|entry| {
            let ChangeState::NotUndone(seen) = &entry.state else {
                return None;
            };
            Some((entry, seen.as_str()))
        })
    }

    /// The excluded hosts that somebody has to repair.
    pub fn to_repair(&self) -> impl Iterator<Item = &ExcludedHost> {
        self.left_out.iter().filter(|out| !out.todo.is_empty())
    }

    /// Says where the renamed directories are.
    pub fn describe_kept(&self) -> Option<String> {
        let ((host, path), others) = self.kept_aside.split_first()?;
        Some(if others.iter().all(|(_, other)| other == path) {
            let hosts: BTreeSet<_> = self.kept_aside.iter().map(|(host, _)| host).collect();
            format!("{path} on {}", model::host_list(&Vec::from_iter(hosts)))
        } else {
            format!("{path} on {host}; the report lists {} more", others.len())
        })
    }

    /// `stopped_service` for the middle of a sentence.
    fn stopped_in_clause(&self) -> Option<String> {
        Some(self.stopped_service.as_ref()?.replacen("The", "the", 1))
    }

    /// Says in a few words what an unfinished session has left, one part for each kind of thing.
    pub(super) fn in_short(&self, is_over: bool) -> Vec<String> {
        let mut parts = Vec::from_iter(describe_count(self.counted().count()));
        // After the end, this data belongs to the person who put it there.
        let blocked = self.not_undone().count();
        if blocked > 0 && !is_over {
            parts.push(format!(
                "{blocked} of its changes cannot be undone, because someone else put data there"
            ));
        }
        if let Some(step) = &self.left_stopped {
            parts.push(
                clean::line(match self.stopped_in_clause() {
                    Some(stopped) => stopped,
                    None => format!("“{step}” has stopped a service"),
                })
                .to_string(),
            );
        }
        parts
    }
}

/// Words a number of open changes; `None` for zero.
pub fn describe_count(changes: usize) -> Option<String> {
    let verb = if changes == 1 { "is" } else { "are" };
    (changes > 0).then(|| format!("{} {verb} not undone", count(changes as u64, "change")))
}

#[derive(Serialize)]
pub struct ExcludedHost {
    pub host: HostName,
    pub at: Moment,
    pub reason: String,
    /// The work to do there when it returns, in this order.
    pub todo: Vec<String>,
    /// How it was repaired, if it was.
    pub seen_to: Option<String>,
    #[serde(skip)]
    pub when: String,
    /// The titles of the changes that it lacks.
    #[serde(skip)]
    pub missed: Vec<String>,
    /// What the last check has found there, if it answers again.
    #[serde(skip)]
    pub returned: Option<String>,
    /// The command that records its repair.
    #[serde(skip)]
    pub settle_command: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChangeState {
    Open,
    /// Someone else has put something in its place, and the undo has found this.
    NotUndone(String),
    Undone,
    /// It was left to a person, who may have undone it.
    ByHand,
    Permanent,
}

/// A change by this session.
#[derive(Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct ChangeEntry {
    /// The step's title.
    pub step: String,
    pub host: HostName,
    /// The action that undoes it.
    pub undo: String,
    /// The same for a person, as a command if there is one.
    pub by_hand: String,
    /// True if it is still in place and should not stay.
    pub open: bool,
    /// `state` in words.
    pub status: String,
    #[serde(skip)]
    pub state: ChangeState,
    /// The work of undoing it by hand, for a list of things to do.
    #[serde(skip)]
    pub instruction: String,
    /// True if its undo puts renamed data back.
    #[serde(skip)]
    pub moves_back: bool,
    /// True if its undo starts a service.
    #[serde(skip)]
    pub starts_service: bool,
    /// True if its undo lifts the block of a start.
    #[serde(skip)]
    pub lifts_block: bool,
    /// True if its action was not completed. It may have left nothing.
    #[serde(skip)]
    pub is_partial: bool,
    /// False for an interrupted action, and for a failed one that a later entry names, too.
    #[serde(skip)]
    is_counted: bool,
    /// True if it is at a team's own service, and not on the cluster.
    #[serde(skip)]
    pub is_of_team: bool,
}

impl ChangeEntry {
    /// The `status` of a change about which there is nothing more to say.
    pub const STILL_CHANGED: &str = "still changed";

    fn new(state: &State, entry: &UndoEntry) -> Self {
        let (change_state, mut status) = describe_state(state, entry);
        let open = matches!(change_state, ChangeState::Open | ChangeState::NotUndone(_));
        if open
            && let Some((model, _)) = state.pending_point_of_no_return()
            && model.settles.contains(state.deciding_step(entry))
        {
            status = format!(
                "do NOT undo it before you know whether “{}” has happened",
                model.title
            );
        }
        let step = title(state, &entry.step);
        let is_partial = entry.is_partial || state.is_uncertain(entry);
        let lead = format!(
            "{} on {} by “{step}”; to undo it",
            if is_partial {
                "MAY BE CHANGED"
            } else {
                "STILL CHANGED"
            },
            entry.host
        );
        Self {
            host: entry.host.clone(),
            undo: describe_on(&entry.kind, state.inventory(), &entry.host),
            by_hand: entry.by_hand(state),
            instruction: entry.instruction(&lead, state),
            step,
            open,
            status,
            state: change_state,
            is_partial,
            is_counted: open && !entry.is_partial && !state.was_tried_again(entry),
            is_of_team: entry.step.is_of_team(),
            moves_back: matches!(entry.kind.role(), Some(Role::Restores { .. })),
            starts_service: entry.kind.starts_service(),
            lifts_block: matches!(
                entry.kind.role(),
                Some(Role::Blocks {
                    is_release: true,
                    ..
                })
            ),
        }
    }
}

fn describe_state(state: &State, entry: &UndoEntry) -> (ChangeState, String) {
    let permanent = |by| {
        let status = format!("permanent since “{}”", title(state, by));
        (ChangeState::Permanent, status)
    };
    if entry.status.is_open()
        && let Some(by) = state.replacing_step(entry)
    {
        return permanent(&by.id);
    }
    match &entry.status {
        UndoStatus::Open => (ChangeState::Open, ChangeEntry::STILL_CHANGED.to_owned()),
        UndoStatus::LeftAsFound { message, .. } => (
            ChangeState::NotUndone(message.clone()),
            format!("not undone: {message}"),
        ),
        UndoStatus::Undone { message, .. } => (ChangeState::Undone, format!("undone: {message}")),
        UndoStatus::ByHand { reason } => (
            ChangeState::ByHand,
            format!("undone or left by hand: {reason}"),
        ),
        UndoStatus::Settled { .. } if state.is_given_up(entry) => (
            ChangeState::ByHand,
            "its undo has failed, so undo it by hand".to_owned(),
        ),
        UndoStatus::Settled { by } => permanent(by),
    }
}
