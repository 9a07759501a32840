//! What keeps a service down while nobody drives the session. No watch runs then, so a start block has to replace it.

use crate::{
    AttemptId, Event, RenderContext, ServiceChange, State, UndoEntry,
    decide::{DecideResult, DecisionDraft, not_yet},
};
use runbook::{
    kind::{Kind, Role, catalog},
    model::{Danger, HostName, Step, StepId, Target},
    overview::OnLeave,
};

/// An open watch with `on_leave`.
struct Guarded<'a> {
    step: &'a StepId,
    on_leave: &'a OnLeave,
    service: &'a str,
    hosts: Vec<HostName>,
}

impl State {
    fn guarded(&self) -> Option<Guarded<'_>> {
        self.runbook().all_steps().find_map(|model| {
            let (watch, Target::Group(group)) = (model.watch.as_ref()?, &model.on) else {
                return None;
            };
            Some(Guarded {
                step: &model.id,
                on_leave: watch.on_leave.as_ref()?,
                service: watch.stops.as_deref()?,
                hosts: self.hosts_for(model, group),
            })
            .filter(|guarded| {
                guarded
                    .hosts
                    .iter()
                    .any(|host| self.open_watch(model, host).is_some())
            })
        })
    }

    /// True if this session starts the service without ending its block.
    fn keeps_block(&self) -> bool {
        let context = RenderContext::local(self);
        let mut actions = self.runbook().all_steps().flat_map(|model| &model.actions);
        actions.any(|action| {
            action.kind.facts().keeps_block
                && context.applies_if_known(action.when.as_ref()) == Some(true)
        })
    }

    /// True if the block of this step keeps the service manager from restarting a service that has crashed.
    pub fn prevents_restart(&self, step: &StepId) -> bool {
        let mut kinds = self
            .runbook_step(step)
            .into_iter()
            .flat_map(Step::action_kinds);
        kinds.any(|kind| kind.facts().keeps_block)
            && self.keeps_block()
            && self.watch_stop_notice().is_none()
    }

    /// True if this session has blocked the service there, it is stopped or runs behind the block, and nothing else was seen since.
    fn is_safely_blocked(&self, host: &HostName) -> bool {
        let is_secured = self.side_actions.iter().any(|action| {
            &action.host == host
                && (self.is_bar(&action.kind)
                    || action.kind.stopped_service().is_some()
                        && matches!(action.result, Some(Ok(_))))
        });
        let last = self
            .service_changes
            .iter()
            .rfind(|change| &change.host == host);
        let is_undisturbed = self.unwanted_service().is_none()
            && self.relevant_drift().next().is_none()
            && self
                .current_step()
                .is_none_or(|step| step.reopen_reason.is_none());
        self.blocked_hosts.contains(host)
            && !self.has_failed_block(host)
            && (is_secured
                || is_undisturbed && last.is_some_and(|last| !last.is_start || self.keeps_block()))
    }

    /// True if a start fails on this host, because of its block or of `otherwise`.
    fn prevents_start(&self, host: &HostName, service: &str) -> bool {
        let is_barred = self.barred_hosts.contains(host)
            && self.absence_bar(host).is_some_and(|bar| !bar.undo_started);
        is_barred || self.inventory().blocks_every_start(service) && self.is_safely_blocked(host)
    }

    /// Says what [`Command::Secure`](crate::Command::Secure) does, if it is recommended before leaving.
    pub fn securing(&self) -> Option<String> {
        let Guarded {
            service,
            hosts,
            on_leave,
            ..
        } = self.guarded()?;
        let can_bar = on_leave.otherwise.is_some();
        let block = if self.inventory().blocks_every_start(service) {
            "block its start"
        } else if can_bar {
            "make its start fail"
        } else {
            "mark it as blocked (others CAN STILL START it)"
        };
        let is_secured =
            |host| self.prevents_start(host, service) || !can_bar && self.is_safely_blocked(host);
        (!hosts.iter().all(is_secured)).then(|| format!("stop every {service}, and {block}"))
    }

    /// True if leaving is safe only as far as this session knows. [`Command::Secure`](crate::Command::Secure) then runs the
    /// inventory's own `hold` command again, and stops nothing.
    pub fn renews_before_leaving(&self) -> bool {
        self.guarded().is_some() && self.securing().is_none() && !self.needed_blocks().is_empty()
    }

    /// Says whether a cluster that this session keeps down stays so if the engineer leaves now.
    pub fn describe_absence(&self) -> Option<String> {
        self.describe_downtime()?;
        let service = self.main_service()?;
        let first = self
            .service_changes
            .iter()
            .find(|change| change.service == service)?;
        let mut open = self.included_hosts(self.service_group(&first.host, service)?);
        open.retain(|host| !self.prevents_start(host, service));
        let was_blocked =
            self.keeps_block() && open.iter().all(|host| self.blocked_hosts.contains(host));
        let open = open
            .iter()
            .map(HostName::as_str)
            .collect::<Vec<_>>()
            .join(", ");
        Some(match self.guarded() {
            _ if open.is_empty() => {
                "Starts are blocked, so the cluster stays down until you resume this session."
                    .to_owned()
            }
            _ if was_blocked => format!(
                "Starts were blocked on {open}. Something has changed since, and MAY HAVE REMOVED THE BLOCK."
            ),
            None => format!("Nothing keeps others from starting {service} on {open}."),
            Some(Guarded { on_leave, .. }) => format!(
                "NOT SAFE without a running session: nothing prevents a start on {open}. {}",
                RenderContext::local(self).display(&on_leave.risk)
            ),
        })
    }

    /// Explains why the current step has to start a service again, if the stop before leaving is all that is known.
    pub fn own_stop(&self) -> Option<String> {
        let step = self.current_step()?;
        let Guarded { service, hosts, .. } = self.guarded()?;
        let is_own = step.reopen_reason.is_some()
            && self.runbook_step(&step.id)?.starts_service()
            && hosts
                .iter()
                .all(|host| self.stopped_at_leave.contains(host))
            && self.watch_stop_notice().is_none()
            && self.watch_warnings().is_empty();
        is_own.then(|| format!("every {service} was stopped when the session was left"))
    }

    /// The starts that the stop before leaving has ended, in the order of their hosts.
    pub(crate) fn starts_ended_at_leave(&self) -> Vec<&ServiceChange> {
        let last_on = |host| self.service_changes.iter().rfind(|last| &last.host == host);
        let last = self.stopped_at_leave.iter().filter_map(last_on);
        last.filter(|change| change.is_start).collect()
    }

    /// An attempt to unblock may work although nobody sees its result.
    pub(crate) fn block_may_end(&mut self, host: &HostName, kind: &Kind) {
        if let Some(Role::Blocks {
            is_release: true, ..
        }) = kind.role()
        {
            self.blocked_hosts.remove(host);
        }
    }

    /// Lists the block as a change when it begins, because its result may be lost. A block that is kept is listed already.
    pub(crate) fn absence_block_started(&mut self, host: &HostName, kind: &Kind) {
        if kind.blocks_start()
            && !self.keeps_block()
            && self.absence_block(host).is_none()
            && let Some(step) = self.guarded().map(|guarded| guarded.on_leave.block.clone())
            && let Some(entry) = kind
                .inverse()
                .and_then(|release| self.push_undo(&step, host, release))
        {
            entry.ends_at_start = true;
        }
    }

    /// The same for the action of `otherwise`.
    pub(crate) fn absence_bar_started(&mut self, host: &HostName, kind: &Kind) {
        if self.is_bar(kind)
            && let Some(step) = self.guarded().map(|guarded| guarded.step.clone())
            && let Some(entry) = (kind.inverse()).and_then(|undo| self.push_undo(&step, host, undo))
        {
            (entry.ends_at_start, entry.is_temporary) = (true, true);
        }
    }

    pub(crate) fn is_bar(&self, kind: &Kind) -> bool {
        let bar = (self.guarded()).and_then(|guarded| guarded.on_leave.otherwise.as_ref());
        bar.is_some_and(|bar| bar.name() == kind.name()) && kind.stopped_service().is_none()
    }

    fn absence_change(&self, host: &HostName, is_block: bool) -> Option<&UndoEntry> {
        self.open_changes().find(|entry| {
            entry.ends_at_start
                && &entry.host == host
                && matches!(entry.kind.role(), Some(Role::Blocks { .. })) == is_block
        })
    }

    fn absence_block(&self, host: &HostName) -> Option<&UndoEntry> {
        self.absence_change(host, true)
    }

    fn absence_bar(&self, host: &HostName) -> Option<&UndoEntry> {
        self.absence_change(host, false)
    }

    /// What was changed before leaving, and is in the way of this step. The bar stays until after a stop, because
    /// a service that keeps restarting would take its place. A step without a way back must not count as begun by its undo.
    pub(crate) fn absence_change_before(
        &self,
        model: &Step,
        action: &Kind,
        host: &HostName,
    ) -> Option<&UndoEntry> {
        let needs_data = !(action.is_read_only() || action.is_undo() || action.blocks_start())
            && action.stopped_service().is_none();
        let is_affected = needs_data && (model.starts_service() || model.danger == Danger::Changes);
        let bar = self.absence_bar(host).filter(|_| is_affected);
        bar.or_else(|| self.absence_block(host).filter(|_| model.starts_service()))
    }
}

impl DecisionDraft<'_> {
    /// The block comes first, so that nothing starts the service between the two.
    pub(crate) fn secure(&mut self) -> DecideResult {
        let Some(Guarded {
            on_leave, hosts, ..
        }) = self.state.guarded()
        else {
            return not_yet("nothing has to be stopped before you leave");
        };
        if self.state.is_busy() {
            return not_yet("an action is still running: wait for it");
        }
        let model = self.runbook_step(&on_leave.block)?;
        let Some(block) = model.action_kinds().find(|kind| kind.blocks_start()) else {
            return not_yet(format!("step {} blocks no start", model.id));
        };
        if !self.state.is_paused {
            self.emit(Event::Paused)?;
        }
        if self.state.renews_before_leaving() {
            let blocks = self.state.needed_blocks();
            return (blocks.into_iter())
                .try_for_each(|(host, kind)| self.start_renewal(&host, kind));
        }
        for host in hosts {
            let mut kind = self.render_kind(&model.id, &host, block)?;
            let (session, attempt) = (
                &self.state.session.opened.session,
                AttemptId(self.state.next_attempt),
            );
            kind.assign_attempt_names(&format!("{session}-{attempt}"));
            self.start_side_action(&host, kind)?;
        }
        Ok(())
    }

    pub(crate) fn stop_after_block(&mut self, host: &HostName) -> DecideResult {
        match self.state.guarded() {
            Some(Guarded { service, .. }) => {
                self.start_side_action(host, (catalog().built_in.stop_service)(service.into()))
            }
            None => Ok(()),
        }
    }

    pub(crate) fn bar_after_stop(&mut self, host: &HostName) -> DecideResult {
        let Some(guarded) = self.state.guarded() else {
            return Ok(());
        };
        let bar = (guarded.on_leave.otherwise.as_ref())
            .filter(|_| !self.state.prevents_start(host, guarded.service));
        match bar {
            Some(bar) => {
                let kind = self.render_kind(guarded.step, host, bar)?;
                self.start_side_action(host, kind)
            }
            None => Ok(()),
        }
    }
}
