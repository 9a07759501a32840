//! Changes that Firstlight does not undo: the runbook says that there is no way back, or a person made them.

use std::fmt;

use crate::{
    Extent, Happened, RenderContext, State, StepState, UndoStatus,
    changes::undo::is_added_undo_step, state::StepRow,
};
use runbook::{
    CHANGES_NOTHING,
    kind::{Kind, Role},
    model::{Danger, HostName, LOCAL, Step, UndoPolicy},
};
use text::compose::{JoinExt as _, only_if};

/// Longer instructions are not repeated in a list of changes.
const REMINDER_BYTES_MAX: usize = 120;

/// The changes by a step that Firstlight does not undo.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IrreversibleChange {
    pub title: String,
    /// The hosts, or `local` for a step without hosts.
    pub hosts: Vec<HostName>,
    /// The runbook's reason, or how a person undoes it.
    pub advice: String,
    pub extent: Extent,
}

impl fmt::Display for IrreversibleChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "“{}”{}{}: {}",
            self.title,
            on_hosts(&self.hosts),
            match self.extent {
                Extent::Whole => "",
                Extent::Part => ", in part",
                Extent::Unknown => ", if it has happened",
            },
            self.advice
        )
    }
}

/// Returns ` on A, B`. The engineer's own machine is not named.
pub(crate) fn on_hosts(hosts: &[HostName]) -> String {
    let hosts: Vec<&str> = hosts
        .iter()
        .map(HostName::as_str)
        .filter(|host| *host != LOCAL)
        .collect();
    if hosts.is_empty() {
        String::new()
    } else {
        format!(" on {}", hosts.join(", "))
    }
}

impl State {
    /// The changes that Firstlight does not undo, newest first. After a completed session only those of watches,
    /// because the others were wanted.
    pub fn irreversible_changes(&self) -> Vec<IrreversibleChange> {
        if self.is_over() && self.end_reason().is_none() {
            return self.changes_by_watches().collect();
        }
        self.steps_with_phases()
            .rev()
            .filter(|(_, phase, model)| {
                !phase.always && !self.is_made_permanent(model) && !self.is_taken_back(&model.id)
            })
            .flat_map(|(step, _, model)| self.irreversible_changes_of(step, model))
            .chain(
                self.changes_by_watches()
                    .filter(|_| !self.will_start_in_cleanup()),
            )
            .collect()
    }

    /// Why the runbook lets the change of a step stay after an abort; `None` if it does not, or if there is none.
    pub fn why_change_stays(&self, model: &Step) -> Option<String> {
        let step = self
            .step(&model.id)
            .filter(|_| self.happened(&model.id) != Happened::No)?;
        if let Some(by) = self
            .done_models()
            .find(|done| self.settles(done, &model.id))
        {
            return (!self.is_undone(step)).then(|| format!("“{}” makes it final", by.title));
        }
        let change = self.irreversible_changes_of(step, model).into_iter().next();
        change.map(|change| change.advice)
    }

    /// True once this session may have changed the cluster, even if the changes are undone: by an action, or by a
    /// person's work.
    pub fn has_changed_anything(&self) -> bool {
        self.steps_with_models()
            .any(|(step, model)| step.has_ever_acted() || was_changed_by_hand(step, model))
            || self.changes_by_watches().next().is_some()
            || self.changing_blocks().next().is_some()
    }

    /// True if nothing was changed, and no change is running or in doubt.
    pub fn is_untouched(&self) -> bool {
        !self.has_changed_anything()
            && self
                .attempts
                .values()
                .all(|attempt| attempt.kind.is_read_only())
    }

    /// True once a step that stops a service has begun to act.
    pub fn has_run_a_stop(&self) -> bool {
        self.steps_with_models().any(|(step, model)| {
            step.has_acted()
                && model
                    .action_kinds()
                    .any(|kind| kind.stopped_service().is_some())
        })
    }

    /// Hosts on which the same extent of the step is known share an entry.
    fn irreversible_changes_of(&self, step: &StepState, model: &Step) -> Vec<IrreversibleChange> {
        let mut changes = self.changes_by_blocks(model);
        for extent in Extent::ALL {
            let rows: Vec<&StepRow> = step
                .telling_rows()
                .filter(|row| self.lacks_undo(model, row))
                .filter(|row| self.extent_on(model, row) == Some(extent))
                .filter(|row| !self.is_replaced(model, &row.host))
                .collect();
            if rows.is_empty() {
                continue;
            }
            changes.push(IrreversibleChange {
                title: model.title.clone(),
                hosts: rows.iter().map(|row| row.host.clone()).collect(),
                advice: self.advice_without_undo(model, &rows),
                extent,
            });
        }
        changes
    }

    /// True if a step may have changed something on this host that Firstlight does not undo.
    pub(super) fn lacks_undo(&self, model: &Step, row: &StepRow) -> bool {
        has_row_changed(model, row)
            && match model.undo {
                UndoPolicy::None(_) => true,
                UndoPolicy::Unneeded(_) => false,
                _ if self.is_final(model) => true,
                UndoPolicy::Actions(_) => {
                    is_done_by_person(model) && !self.has_undo(&model.id, &row.host)
                }
                // Firstlight has recorded only the actions that it has begun itself.
                UndoPolicy::Inverse | UndoPolicy::Again | UndoPolicy::Final => {
                    let recorded = self.complete_changes(&model.id, &row.host).count();
                    row.by_hand.is_some()
                        && recorded < model.changes().count() + row.undone_before_hand
                }
            }
    }

    /// The entries of the actions that have succeeded.
    pub(crate) fn complete_changes(
        &self,
        step: &runbook::model::StepId,
        host: &HostName,
    ) -> impl Iterator<Item = &crate::UndoEntry> {
        self.undo.iter().filter(move |entry| {
            entry.step == *step && entry.host == *host && !entry.is_partial && !entry.has_failed
        })
    }

    fn advice_without_undo(&self, model: &Step, rows: &[&StepRow]) -> String {
        let by_hand = match &model.undo {
            UndoPolicy::None(why) if why != CHANGES_NOTHING => return why.clone(),
            _ if model.is_final() => {
                return UndoPolicy::WHY_FINAL.to_owned() + &self.describe_old_data(model, rows);
            }
            UndoPolicy::None(_) => {
                let text = RenderContext::local(self).display(&model.by_hand);
                Some(text.trim().to_owned())
                    .filter(|text| text.lines().count() == 1 && text.len() <= REMINDER_BYTES_MAX)
            }
            _ => rows.iter().find_map(|row| row.by_hand.clone()),
        };
        let reminder = text::compose::phrase(" (what was done: ", by_hand, ")");
        if rows.iter().any(|row| self.has_undo(&model.id, &row.host)) {
            return format!("a person may have done a part of it; undo that by hand{reminder}");
        }
        format!("it was done by hand, so undo it by hand{reminder}")
    }

    /// Returns a sentence after a full stop, or nothing if the step has kept no old data on these hosts.
    fn describe_old_data(&self, model: &Step, rows: &[&StepRow]) -> String {
        let entries = self.undo.iter().filter(|entry| {
            // An interrupted action that had to run again has kept nothing.
            let is_kept = |row: &&StepRow| {
                row.host == entry.host
                    && !(entry.is_partial && self.happened_on(model, row) == Happened::Yes)
            };
            entry.step == model.id && rows.iter().any(is_kept)
        });
        let places = entries.filter_map(|entry| {
            let on = on_hosts(std::slice::from_ref(&entry.host));
            let doubt = only_if(entry.is_partial || entry.has_failed, " (if that exists)");
            Some(format!("{}{on}{doubt}", entry.old_data()?))
        });
        let places = places.joined(", ");
        only_if(!places.is_empty(), format!(". The old data is in {places}"))
    }

    /// True if a completed step makes the changes by this one permanent.
    fn is_made_permanent(&self, model: &Step) -> bool {
        self.done_at(&self.session.rare.settling)
            .any(|done| self.settles(done, &model.id))
    }

    /// True if nothing is left of a step's changes on a host: a later step has started or stopped the same services, or
    /// the change is in a place whose old contents were renamed. The entry for that rename then covers it.
    fn is_replaced(&self, model: &Step, host: &HostName) -> bool {
        let mut changes = model
            .changes()
            .filter(|kind| !kind.facts().only_saves_data)
            .peekable();
        changes.peek().is_some() && changes.all(|kind| self.is_kind_replaced(model, host, kind))
    }

    fn is_kind_replaced(&self, model: &Step, host: &HostName, kind: &Kind) -> bool {
        let position = self.position(&model.id);
        let place = match kind.role() {
            Some(Role::Starts(service) | Role::Stops(service) | Role::Blocks { service, .. }) => {
                let mut later_changes = self.service_changes.iter().filter(|change| {
                    &change.host == host && self.position(&change.step) > position
                });
                // A stop without a clear result is not among the services that are reported as stopped.
                let is_unclear_stop = kind.stopped_service().is_some()
                    && !(self.service_changes.iter())
                        .any(|change| &change.host == host && change.step == model.id);
                return later_changes.any(|change| change.service == service.as_str())
                    || self.has_own_cleanup() && !is_unclear_stop;
            }
            Some(Role::Creates { path, .. }) => Some(path),
            _ => kind.owned_path(),
        };
        let Some(Ok(place)) = place.map(|place| RenderContext::new(self, host).render(place))
        else {
            return false;
        };
        let mut earlier = self
            .undo
            .iter()
            .filter(|entry| &entry.host == host && self.position(&entry.step) < position);
        earlier.any(|entry| match entry.kind.role() {
            Some(Role::Restores { to, .. }) => {
                // If the rename was made final, what took its place is wanted, too.
                !matches!(entry.status, UndoStatus::LeftAsFound { .. })
                    && place.starts_with(to.as_str().trim_end_matches('/'))
            }
            _ => false,
        })
    }

    /// True if a step that also runs after an abort is still to start the services.
    fn will_start_in_cleanup(&self) -> bool {
        self.steps_with_phases()
            .any(|(step, phase, model)| phase.always && model.starts_service() && !step.is_closed())
    }

    /// True if the runbook has its own cleanup, which also takes care of the services. Services that it leaves stopped
    /// are reported separately ([`Self::step_that_left_stopped`]).
    fn has_own_cleanup(&self) -> bool {
        self.runbook()
            .steps_with_phases()
            .any(|(phase, step)| phase.always && !is_added_undo_step(step) && !step.id.is_of_team())
    }

    /// True for a step that has led to the point of no return, in a runbook that undoes its temporary changes also after
    /// a success. An abort then takes nothing more back than the usual end.
    pub fn has_done_its_work(&self, id: &runbook::model::StepId) -> bool {
        let Some((point, Happened::Yes)) = self.point_of_no_return() else {
            return false;
        };
        let mut all = self.runbook().steps_with_phases();
        let undoes_anyway =
            all.any(|(phase, step)| phase.always && step.runs_undo() && !is_added_undo_step(step));
        undoes_anyway && self.position(id) <= self.position(&point.id)
    }
}

/// True if a person has started a step without actions that changes something, according to the runbook.
fn was_changed_by_hand(step: &StepState, model: &Step) -> bool {
    is_done_by_person(model)
        && model.is_for_cluster()
        && step.telling_rows().any(|row| has_row_changed(model, row))
}

fn is_done_by_person(model: &Step) -> bool {
    model.danger > Danger::Reads && !model.has_changes() && !model.best_effort
}

/// Someone who confirmed a step without actions has done the work, or has started it.
pub(crate) fn has_row_changed(model: &Step, row: &StepRow) -> bool {
    row.has_acted || is_done_by_person(model) && !row.status.is_excluded()
}
