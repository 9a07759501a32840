//! Excluded hosts: how the session continues without them, and what has to be done there when they return.
//!
//! Firstlight never decides that a host is dead; only a person can.

use crate::{
    Attempt, Finding, HealthCheck, RenderContext, RowStatus, Stamp, State, StepState, StepStatus,
    UndoStatus, why_cannot_go_back,
};
use runbook::{
    model::{Danger, GroupName, HostName, Input, Step, Target},
    plan::describe_on,
};

/// An excluded host.
#[derive(Debug, Clone, PartialEq)]
pub struct Exclusion {
    pub host: HostName,
    pub reason: String,
    pub at: Stamp,
    /// Actions that were started there and may have happened.
    pub in_doubt: Vec<Attempt>,
    /// True if it still answered, and was excluded because a step or a check had failed there.
    pub has_stayed: bool,
    /// True once its service was found stopped.
    pub was_stopped: bool,
    /// The last finding about its service, since the host answers again.
    pub last_check: Option<(Finding, String)>,
    /// How it was repaired after its return.
    pub repair_note: Option<String>,
}

/// A repair that an excluded host needs when it returns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FollowUp {
    pub host: HostName,
    /// Why it was excluded.
    pub reason: String,
    /// The work, in this order.
    pub tasks: Vec<String>,
}

impl FollowUp {
    /// The work in one line.
    pub fn describe(&self) -> String {
        let tasks = self.tasks.iter().enumerate().map(|(index, task)| {
            format!(
                "({}) {}",
                index + 1,
                text::instruction::in_one_line(task).trim_end_matches('.')
            )
        });
        tasks.collect::<Vec<_>>().join("; ") + "."
    }
}

impl Exclusion {
    /// The exclusion in a few words.
    pub fn describe(&self) -> String {
        format!("{} is excluded: {}", self.host, self.reason)
    }
}

impl State {
    /// The exclusion of a host, if it is excluded.
    pub fn exclusion(&self, host: &HostName) -> Option<&Exclusion> {
        self.excluded_hosts
            .iter()
            .find(|excluded| &excluded.host == host)
    }

    /// The included hosts of a group, in order.
    pub fn included_hosts(&self, group: &GroupName) -> Vec<HostName> {
        let mut hosts = self.inventory().hosts_of(group);
        hosts.retain(|host| self.exclusion(host).is_none());
        hosts
    }

    /// The first open step that has to run on the host that this question names.
    pub fn step_on_answer(&self, input: &Input) -> Option<&Step> {
        let open = self
            .steps_with_models()
            .filter(|(step, _)| !step.is_closed());
        open.map(|(_, model)| model).find(|model| {
            let Target::Host(text) = &model.on else {
                return false;
            };
            let names = runbook::template::names(text.as_str()).unwrap_or_default();
            (names.iter()).any(|name| name.parts() == ["inputs", input.id.as_str()])
                && self.will_run(model) == Some(true)
        })
    }

    pub(crate) fn why_host_cannot_answer(&self, input: &Input, host: &HostName) -> Option<String> {
        self.exclusion(host)?;
        Some(format!(
            "{host} is excluded, and “{}” would have to run there: choose another host",
            self.step_on_answer(input)?.title
        ))
    }

    /// Why a host cannot be excluded now; `None` if it can.
    pub fn why_cannot_exclude(&self, host: &HostName) -> Option<String> {
        if self.is_over() {
            return Some("the session is over".to_owned());
        }
        if self.holds_up_undo(host)
            && !self.has_quorum_rule(host)
            && self.inventory().host(host).is_some()
        {
            return self.why_host_is_busy(host);
        }
        let groups = self.used_groups_of(host);
        if groups.is_empty() {
            return Some(format!("there is no host {host} in the inventory"));
        }
        if let Some(excluded) = self.exclusion(host) {
            return Some(excluded.describe());
        }
        groups
            .iter()
            .find_map(|group| self.why_too_few_without(host, group))
            .or_else(|| self.why_host_is_busy(host))
    }

    /// True if the runbook says how many hosts of one of its groups have to remain.
    pub fn has_quorum_rule(&self, host: &HostName) -> bool {
        let needs = &self.runbook().needs.groups;
        let mut groups = self.used_groups_of(host).into_iter();
        groups.any(|group| needs.get(group).is_some_and(|needs| needs.remain.is_some()))
    }

    /// Compares the remaining hosts of a group with the number that the runbook needs.
    fn why_too_few_without(&self, host: &HostName, group: &GroupName) -> Option<String> {
        let needs = self.runbook().needs.groups.get(group);
        let Some(remain) = needs.and_then(|needs| needs.remain.as_ref()) else {
            return Some(format!(
                "the runbook does not say how many {group} have to remain, so none can be excluded"
            ));
        };
        let total = self.inventory().hosts_of(group).len();
        let text = RenderContext::local(self)
            .render(remain)
            .map_err(|error| error.to_string());
        let number = text.and_then(|text| match text.trim() {
            "majority" => Ok(total / 2 + 1),
            digits => digits.parse().map_err(|_| format!("{text:?} is no number")),
        });
        let remain = match number {
            Ok(number) => number.max(1),
            Err(why) => {
                return Some(format!(
                    "it is unknown how many {group} have to remain: {why}"
                ));
            }
        };
        let remaining = self.included_hosts(group).len().saturating_sub(1);
        if remaining >= remain {
            return None;
        }
        let excluded_note: Vec<String> = self
            .excluded_hosts
            .iter()
            .map(|excluded| excluded.host.to_string())
            .collect();
        let excluded_note = if excluded_note.is_empty() {
            String::new()
        } else {
            format!(" ({} already excluded)", excluded_note.join(", "))
        };
        Some(format!(
            "without {host}, {remaining} of {total} {group} would remain{excluded_note}, but {remain} are needed: bring a host back first"
        ))
    }

    /// Why running work prevents the exclusion of a host. Its actions must end first, and so must steps that cannot run
    /// a second time on another host.
    fn why_host_is_busy(&self, host: &HostName) -> Option<String> {
        if self
            .attempts
            .values()
            .any(|attempt| &attempt.host == host && attempt.doubt.is_none())
        {
            return Some(format!(
                "an action is running on {host}: wait until it ends, or until its result is unknown"
            ));
        }
        let (step, model) = self.steps_with_models().find(|(step, model)| {
            step.status == StepStatus::Active && model.danger == Danger::PointOfNoReturn
        })?;
        let row = step
            .row(host)
            .filter(|row| row.has_acted || row.status.is_in_doubt())?;
        let title = &model.title;
        let advice = match row.status {
            RowStatus::InDoubt { .. } => {
                "first say whether it has happened (d); the other hosts show it"
            }
            _ => "first override its checks (o), if the other hosts show that it has happened",
        };
        Some(format!(
            "“{title}” was started for {host} and must not run twice: {advice}"
        ))
    }

    /// The first step that was started on the others without this host.
    pub(crate) fn first_step_without(&self, host: &HostName) -> Option<&StepState> {
        (self.all_steps()).find(|step| step.excludes_host(host) || self.has_missed_turn(step, host))
    }

    /// Why an excluded host cannot be included again; `None` if it can. It can if no later step needs what it has
    /// missed.
    pub fn why_cannot_include(&self, host: &HostName) -> Option<String> {
        let Some(excluded) = self.exclusion(host) else {
            return Some(format!("{host} is not excluded"));
        };
        if self.is_over() || excluded.repair_note.is_some() {
            return Some("the session is over, or the host is already repaired".to_owned());
        }
        let why = if excluded
            .in_doubt
            .iter()
            .any(|attempt| !self.is_idempotent(attempt))
        {
            "it is unknown what was done there".to_owned()
        } else {
            let missed = self.first_step_without(host)?;
            if self.is_current(&missed.id) {
                return None;
            }
            why_cannot_go_back(self, &missed.id)?
        };
        Some(format!(
            "{host} stays excluded: {why}. The last page says how to repair it"
        ))
    }

    /// Says when an excluded host can be repaired.
    pub fn when_to_repair(&self, host: &HostName) -> String {
        match self.exclusion(host) {
            Some(excluded) if excluded.has_returned() => format!("now that {host} is back"),
            Some(excluded) if excluded.has_stayed => format!("when the fault on {host} is fixed"),
            _ => format!("when {host} returns"),
        }
    }

    /// The repairs that excluded hosts still need.
    pub fn follow_ups(&self) -> Vec<FollowUp> {
        let unrepaired = self
            .excluded_hosts
            .iter()
            .filter(|excluded| excluded.repair_note.is_none());
        let follow_ups = unrepaired.map(|excluded| FollowUp {
            host: excluded.host.clone(),
            reason: excluded.reason.clone(),
            tasks: self.repair_tasks(excluded),
        });
        follow_ups
            .filter(|follow_up| !follow_up.tasks.is_empty())
            .collect()
    }

    fn repair_tasks(&self, excluded: &Exclusion) -> Vec<String> {
        let (inventory, host) = (self.inventory(), &excluded.host);
        let (mut tasks, mut unblocking) = (Vec::new(), Vec::new());
        for entry in self.undo.iter().rev() {
            if &entry.host == host && entry.status == UndoStatus::Open {
                let lead = format!("undo “{}”", self.step_title(&entry.step));
                let is_block = self
                    .runbook_step(&entry.step)
                    .is_some_and(|model| model.changes().all(runbook::kind::Kind::blocks_start));
                let list = if is_block {
                    &mut unblocking
                } else {
                    &mut tasks
                };
                list.push(entry.instruction(&lead, self));
            }
        }
        for attempt in &excluded.in_doubt {
            if attempt.inverse.is_none() {
                let action = describe_on(&attempt.kind, inventory, host);
                tasks.push(format!("check whether this has happened: {action}"));
            }
        }
        let context = RenderContext::new(self, host);
        let missed = self
            .all_steps()
            .filter(|step| self.was_done_without(step, host));
        for model in missed.filter_map(|step| self.runbook_step(&step.id)) {
            let Some(text) = &model.on_return else {
                continue;
            };
            // The start stays blocked until the old data is out of the way.
            if model.starts_service() {
                tasks.append(&mut unblocking);
            }
            tasks.push(context.render_commands(text).trim_end().to_owned());
        }
        [tasks, unblocking].concat()
    }

    /// The titles of the steps whose changes the other hosts have, and this one lacks.
    pub fn missed_changes(&self, host: &HostName) -> Vec<String> {
        let missed = self
            .all_steps()
            .filter(|step| self.was_done_without(step, host));
        missed
            .map(|step| self.step_title(&step.id).to_owned())
            .collect()
    }

    /// True if a step ran on the other hosts and was not undone there.
    fn was_done_without(&self, step: &StepState, host: &HostName) -> bool {
        if self.has_missed_turn(step, host) {
            return self.is_done_in_other_turn(step);
        }
        let mut changed = self
            .undo
            .iter()
            .filter(|entry| entry.step == step.id && &entry.host != host)
            .peekable();
        let was_undone = changed.peek().is_some()
            && changed.all(|entry| {
                matches!(
                    entry.status,
                    UndoStatus::Undone { .. } | UndoStatus::ByHand { .. }
                )
            });
        (step.excludes_host(host) || self.has_work_for_neighbour(step, host))
            && step.has_acted()
            && !was_undone
    }

    /// True if a step on one other host of the same group says what this host needs.
    fn has_work_for_neighbour(&self, step: &StepState, host: &HostName) -> bool {
        let has_work = self.runbook_step(&step.id).is_some_and(|model| {
            model.on_return.is_some() && matches!(model.on, runbook::model::Target::Host(_))
        });
        let groups = self.used_groups_of(host);
        has_work
            && step.rows.iter().any(|row| {
                let mut own = self.inventory().groups_of(&row.host);
                &row.host != host && own.any(|group| groups.contains(&group))
            })
    }

    /// The excluded host on which a step would have to run, if it is for a single host.
    pub(crate) fn excluded_target(&self, model: &Step) -> Option<&Exclusion> {
        let Target::Host(text) = &model.on else {
            return None;
        };
        let name = RenderContext::local(self).render(text).ok()?;
        self.exclusion(&HostName(name))
    }

    /// Refuses the session's first change if a later step would have to run on an excluded host.
    pub(crate) fn why_later_step_cannot_run(&self, model: &Step) -> Option<String> {
        if self.excluded_hosts.is_empty()
            || model.danger == Danger::Reads
            || self.end_reason().is_some()
            || self.has_changed_anything()
        {
            return None;
        }
        let open = || {
            self.steps_with_phases()
                .filter(|(step, ..)| !step.is_closed())
        };
        let may_change = |name: &runbook::template::PlaceholderName| {
            open().any(|(_, _, step)| match *name.parts() {
                ["outputs", register, ..] => step.has_register(register),
                ["inputs", id, ..] => step.inputs.iter().any(|input| input.id.as_str() == id),
                _ => false,
            })
        };
        open().find_map(|(_, phase, later)| {
            let (Target::Host(text), excluded) = (&later.on, self.excluded_target(later)?) else {
                return None;
            };
            let is_needed = later.id != model.id && !phase.always && !later.may_skip && self.will_run(later) == Some(true);
            let is_final = !runbook::template::names(text.as_str()).ok()?.iter().any(may_change);
            (is_needed && is_final).then(|| {
                format!(
                    "{}, and “{}” would have to run there. Nothing is changed yet: include it again, go back to the step that names it, or abort",
                    excluded.describe(),
                    later.title
                )
            })
        })
    }

    /// The excluded hosts, as lines for the state of the cluster.
    pub(crate) fn excluded_host_checks(&self) -> impl Iterator<Item = HealthCheck> {
        self.excluded_hosts.iter().map(|excluded| HealthCheck {
            is_count: false,
            host: Some(excluded.host.clone()),
            description: "it takes part".to_owned(),
            finding: Finding::Unknown,
            message: match &excluded.last_check {
                Some((Finding::Holds, _)) if excluded.has_stayed => {
                    format!("excluded: {}", excluded.reason)
                }
                Some((_, seen)) if excluded.still_runs() => {
                    format!("excluded: {}; {seen}", excluded.reason)
                }
                Some((Finding::Holds, _)) => format!("excluded: {}; it is back", excluded.reason),
                Some((Finding::Fails, seen)) => {
                    format!("excluded: {}; it is back: {seen}", excluded.reason)
                }
                Some((Finding::Unknown, _)) | None => match &excluded.repair_note {
                    Some(how) => format!("excluded: {}; repaired since: {how}", excluded.reason),
                    None => format!("excluded: {}", excluded.reason),
                },
            },
        })
    }
}
