//! The checklist of a session: the runbook's outline, with only the items on the path that this session takes.

use std::ops::Range;

use crate::content::model;
use runbook::model::{Condition, Danger, Phase, Step, StepId};
use session::{
    Availability, CloseReason, EndReason, Happened, RenderContext, Stamp, State, StepDisplayStatus,
    StepState, StepStatus, display_status,
};
use text::compose::JoinExt;

pub struct Section<'a> {
    pub title: &'a str,
    pub items: Vec<Item<'a>>,
    /// True if an abort has left out some of its steps.
    is_cut_off: bool,
}

#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Item<'a> {
    pub title: &'a str,
    pub status: StepDisplayStatus,
    /// The positions of its steps.
    pub steps: Range<usize>,
    /// The step that shows it best: the current one, else the first one that was needed.
    pub step: &'a StepId,
    pub is_current: bool,
    pub took_ms: Option<u64>,
    pub has_no_undo: bool,
    pub was_overridden: bool,
    /// True if its mark says whether the cluster is up after an abort, and not whether its steps have worked.
    is_verdict_of_abort: bool,
}

type Part<'a> = (&'a StepState, (&'a Phase, &'a Step));

/// An item as the runbook has it.
struct Declared<'a> {
    title: &'a str,
    steps: Range<usize>,
    when: Option<&'a Condition>,
    unless: Option<&'a Condition>,
}

pub fn sections(state: &State, now: Stamp) -> Vec<Section<'_>> {
    let mut sections = sections_at(state, now, 0..state.steps.len());
    mark_end_of_undo(state, &mut sections);
    sections
}

/// Only the items that have a step at one of these positions.
pub fn sections_at(state: &State, now: Stamp, window: Range<usize>) -> Vec<Section<'_>> {
    let has_outline = !state.runbook().outline.is_empty();
    let declared = if has_outline {
        items_of_outline(state)
    } else {
        items_of_steps(state, window.clone())
    };
    let own = |item: &Declared<'_>| parts(state, item.steps.clone());
    let applies =
        |when: Option<&Condition>| RenderContext::local(state).applies_if_known(when) == Some(true);
    let ending_branch = (declared.iter().flat_map(|(_, items)| items))
        .filter(|item| {
            has_outline
                && item.when.is_some()
                && applies(item.when)
                && own(item).any(|(step, (_, model))| model.ends.is_some() && !step.is_closed())
        })
        .map(|item| item.steps.start)
        .min();
    let is_listed = |item: &&Declared<'_>| {
        let mut needed = own(item).filter(|(step, _)| was_needed(step));
        if item.unless.is_some() && applies(item.unless) {
            return needed.any(|(step, _)| step.has_acted() || step.status == StepStatus::Ready);
        }
        let is_cut_off = state.end_reason().is_some()
            || item.unless.is_none() && ending_branch.is_some_and(|at| at < item.steps.start);
        needed.any(|(step, (phase, model))| {
            step.status != StepStatus::Locked
                || applies(item.when) && !state.is_off_route(model) && (phase.always || !is_cut_off)
        })
    };
    let listed = declared.iter().map(|(title, items)| Section {
        title,
        items: items
            .iter()
            .filter(|item| item.steps.start < window.end && window.start < item.steps.end)
            .filter(is_listed)
            .filter_map(|declared| item(state, now, declared.title, declared.steps.clone()))
            .collect(),
        is_cut_off: is_aborted(state)
            && items.iter().flat_map(own).any(|(step, _)| step.is_cut_off),
    });
    // An outline always shows the same phases, also one that a branch leaves out.
    listed
        .filter(|section| has_outline || !section.items.is_empty())
        .collect()
}

fn parts(state: &State, positions: Range<usize>) -> impl Iterator<Item = Part<'_>> {
    positions.filter_map(|at| Some((state.steps.get(at)?.as_ref(), state.phase_and_step_at(at)?)))
}

impl Section<'_> {
    /// One mark for all of its items.
    pub fn status(&self) -> StepDisplayStatus {
        if self.items.iter().any(|item| item.is_current) {
            return StepDisplayStatus::Ready;
        }
        if self.items.is_empty() {
            return StepDisplayStatus::NotNeeded;
        }
        let has_work = self.items.iter().any(|item| !item.is_verdict_of_abort);
        let counted = self.items.iter();
        let mut counted = counted.filter(|item| !(has_work && item.is_verdict_of_abort));
        let is_done = |item: &Item<'_>| item.status == StepDisplayStatus::Done;
        let has_result = (self.items.iter()).any(|item| item.has_no_undo && is_done(item));
        match counted.find(|item| !is_done(item)) {
            Some(item) if has_result && item.status == StepDisplayStatus::Undone => {
                StepDisplayStatus::Incomplete
            }
            Some(item) => item.status,
            None if self.is_cut_off => StepDisplayStatus::Incomplete,
            None => StepDisplayStatus::Done,
        }
    }

    pub fn heading(&self) -> String {
        format!(
            "{}{}",
            self.title,
            text::compose::only_if(self.items.is_empty(), ": left out")
        )
    }
}

/// Without an outline, each phase is a section, and each step an item.
fn items_of_steps(state: &State, positions: Range<usize>) -> Vec<(&str, Vec<Declared<'_>>)> {
    let steps = positions.filter_map(|at| Some((at, state.phase_and_step_at(at)?)));
    let steps: Vec<_> = steps.collect();
    let phases = steps.chunk_by(|(_, (one, _)), (_, (next, _))| std::ptr::eq(*one, *next));
    let sections = phases.filter_map(|steps| {
        let items = steps.iter().map(|&(at, (_, step))| Declared {
            title: &step.title,
            steps: at..at + 1,
            when: step.when.as_ref(),
            unless: None,
        });
        let (_, (phase, _)) = steps.first()?;
        Some((phase.title.as_str(), items.collect()))
    });
    sections.collect()
}

/// An item lasts until the next one begins, in whatever section that is.
fn items_of_outline(state: &State) -> Vec<(&str, Vec<Declared<'_>>)> {
    let outline = &state.runbook().outline;
    let all = outline.iter().flat_map(|section| &section.items);
    let mut starts: Vec<usize> = all.filter_map(|item| state.position(&item.from)).collect();
    starts.sort_unstable();
    let sections = outline.iter().map(|section| {
        let items = section.items.iter().filter_map(|item| {
            let start = state.position(&item.from)?;
            let end = starts.get(starts.partition_point(|other| *other <= start));
            Some(Declared {
                title: &item.title,
                steps: start..end.copied().unwrap_or(state.steps.len()),
                when: item.when.as_ref(),
                unless: item.unless.as_ref(),
            })
        });
        (&*section.title, items.collect())
    });
    sections.collect()
}

/// On a path without a point of no return, the undo ends where a destructive step becomes permanent.
fn mark_end_of_undo(state: &State, sections: &mut [Section<'_>]) {
    if sections
        .iter()
        .flat_map(|section| &section.items)
        .any(|item| item.has_no_undo)
    {
        return;
    }
    let settles = |(step, (_, model)): Part<'_>| {
        let mut earlier = model.settles.iter().filter_map(|id| state.runbook_step(id));
        was_needed(step) && earlier.any(|earlier| earlier.danger == Danger::Destroys)
    };
    for item in sections.iter_mut().flat_map(|section| &mut section.items) {
        item.has_no_undo = parts(state, item.steps.clone()).any(settles);
    }
}

/// An abort closes even a step that has begun as not needed. So can another answer, after going back.
fn was_needed(step: &StepState) -> bool {
    !model::is_not_needed(step)
        || step.rows.iter().any(|row| row.has_acted)
        || step.confirmed
        || !step.earlier_rows.is_empty()
}

fn item<'a>(state: &'a State, now: Stamp, title: &'a str, steps: Range<usize>) -> Option<Item<'a>> {
    let parts: Vec<_> = parts(state, steps.clone()).collect();
    let all = parts.iter().map(|(step, _)| *step);
    let needed = all.clone().filter(|step| was_needed(step));
    let open = all.clone().find(|step| !step.is_closed());
    let current =
        open.filter(|step| step.status != StepStatus::Locked && state.is_current(&step.id));
    let health = parts
        .iter()
        .any(|(_, (phase, model))| phase.serves && model.is_for_cluster())
        .then(|| state.cluster_health())
        .flatten();
    let status = match (current, health.as_ref().map(|health| health.availability)) {
        (Some(step), _) => display_status(state, step, now),
        _ if open.is_some() => StepDisplayStatus::Locked,
        // These steps are done whatever their result is.
        _ if parts.iter().any(|(step, (_, model))| {
            !model.is_for_cluster() && display_status(state, step, now) == StepDisplayStatus::Failed
        }) =>
        {
            StepDisplayStatus::Failed
        }
        (_, Some(Availability::Down)) => StepDisplayStatus::Failed,
        (_, Some(Availability::Unknown)) => StepDisplayStatus::InDoubt,
        _ => status_of_closed(state, &parts),
    };
    let took_ms =
        (open.is_none() || current.is_some()).then(|| state.step_times.sum_ms(steps.clone(), now));
    Some(Item {
        title,
        status,
        steps,
        step: &current.or(needed.clone().next())?.id,
        is_current: current.is_some(),
        took_ms,
        has_no_undo: parts
            .iter()
            .any(|(_, (_, model))| model.is_for_cluster() && state.is_final(model)),
        is_verdict_of_abort: health.is_some() && is_aborted(state),
        was_overridden: state
            .overrides
            .iter()
            .any(|entry| all.clone().any(|step| step.id == entry.step)),
    })
}

fn is_aborted(state: &State) -> bool {
    matches!(state.end_reason(), Some(EndReason::Abandoned { .. }))
}

/// True if a step has started services, and the cleanup has stopped them.
fn was_stopped_again(state: &State, step: &StepState) -> bool {
    let is_cleanup = |id| (state.phase_and_step(id)).is_some_and(|(phase, _)| phase.always);
    let changes = state.service_changes.iter();
    let mut since = changes.skip_while(|change| !(change.is_start && change.step == step.id));
    !is_cleanup(&step.id) && since.any(|change| !change.is_start && is_cleanup(&change.step))
}

/// The mark of an item whose steps are all over.
fn status_of_closed(state: &State, parts: &[Part<'_>]) -> StepDisplayStatus {
    let steps = parts.iter().map(|(step, _)| *step);
    let has_happened = |step: &&StepState| state.happened(&step.id) != Happened::No;
    let changed: Vec<&StepState> = steps.clone().filter(has_happened).collect();
    // The cleanup of a whole recovery also undoes steps, but those have done their work.
    // An item of an outline is a task, which stays done. Without an outline, the mark is about the change itself.
    let has_outline = !state.runbook().outline.is_empty();
    let is_given_up =
        |step: &StepState| is_aborted(state) && !(has_outline && state.has_done_its_work(&step.id));
    let is_taken_back = |step: &&StepState| {
        (is_given_up(step) || step.id.is_of_team() && !state.is_over())
            && (state.is_undone(step) || was_stopped_again(state, step))
    };
    // A change without an entry, such as a new file in a renamed directory, goes with the one that is undone. The stop
    // that began the outage does not go with the block that follows it.
    let stays = |step: &&StepState| {
        let has_entry = state.undo.iter().any(|entry| entry.step == step.id);
        let is_first_stop =
            (state.service_changes.first()).is_some_and(|first| first.step == step.id);
        let has_no_undo = (state.runbook_step(&step.id))
            .is_some_and(|model| model.is_final() || state.why_change_stays(model).is_some());
        (has_entry || is_first_stop || has_no_undo) && !state.is_undone(step)
    };
    if changed.iter().any(is_taken_back) && !changed.iter().any(stays) {
        return StepDisplayStatus::Undone;
    }
    let mut entries = state.undo.iter();
    if entries
        .any(|entry| state.is_given_up(entry) && steps.clone().any(|step| step.id == entry.step))
    {
        return StepDisplayStatus::InDoubt;
    }
    let is_left = |step: &&StepState| match &step.status {
        StepStatus::Closed(CloseReason::Skipped { .. }) => true,
        _ => is_aborted(state) && step.is_cut_off,
    };
    let left: Vec<&StepState> = steps.clone().filter(is_left).collect();
    let is_partly_undone = |step: &&StepState| {
        is_given_up(step) && state.has_begun_undo(&step.id) && !state.is_undone(step)
    };
    let only_reads =
        |step: &&StepState| (state.runbook_step(&step.id)).is_some_and(|own| !own.has_changes());
    let lacks_only_checks =
        !is_aborted(state) && left.iter().all(only_reads) && steps.clone().any(StepState::is_done);
    if changed.iter().any(is_partly_undone) {
        StepDisplayStatus::Incomplete
    } else if left.is_empty() {
        StepDisplayStatus::Done
    } else if lacks_only_checks {
        StepDisplayStatus::Incomplete
    } else if changed.is_empty() {
        StepDisplayStatus::Skipped
    } else if !changed.iter().any(|step| state.has_known_change(step)) {
        StepDisplayStatus::InDoubt
    } else {
        StepDisplayStatus::Incomplete
    }
}

/// The checklist in words, for line mode.
pub fn checklist_text(state: &State, now: Stamp) -> String {
    let theme = crate::Theme::PLAIN_TEXT;
    let sections = sections(state, now).into_iter().map(|section| {
        let items = section.items.iter().map(|item| {
            let no_undo = text::compose::only_if(item.has_no_undo, ", no undo");
            format!(
                "\n  {}: {}{no_undo}",
                item.title,
                theme.condition(item.status).1
            )
        });
        section.heading() + &items.joined("")
    });
    theme.clean(&sections.joined("\n"))
}
