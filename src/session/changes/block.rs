//! A block of a person's step that Firstlight runs in the terminal, because the person asks for it.
//!
//! It runs beside the step, which the person still confirms, and whose gates still decide. Firstlight cannot undo it, and
//! never runs it again by itself.

use serde::{Deserialize, Serialize};

use super::irreversible::on_hosts;
use crate::{
    ApplyError, AttemptId, BlockLeft, Effect, Event, Extent, Finding, IrreversibleChange, Outcome,
    RenderContext, State, StepStatus,
    decide::{DecideResult, DecisionDraft, not_yet},
    progress::step_status::{awaits_recheck, why_not_current},
};
use runbook::{
    blocks::{CodeBlock, up_to_login, why_not_runnable},
    kind::{BlockSetup, Command},
    model::{Danger, HostName, LOCAL, Step, StepId, Target, UndoPolicy},
    output::Output as _,
    text::ShellText,
};
use text::compose::JoinExt as _;

/// A person ends a block with Ctrl-C, so this limit is only a formality: a week.
const TIMEOUT_MS: u64 = 7 * 24 * 3_600_000;
/// A sentence has this many characters of a block.
const SHORT_CHARS_MAX: usize = 100;

#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct BlockRun {
    #[serde(skip)]
    attempt: AttemptId,
    pub step: StepId,
    /// Its number among the blocks of the step.
    #[serde(skip)]
    pub block: Option<usize>,
    pub host: HostName,
    /// Without passwords.
    pub text: String,
    /// `None` while it runs.
    pub end: Option<BlockEnd>,
    /// Its exit code in words, or why it has none.
    pub seen: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BlockEnd {
    Succeeded,
    Failed,
    NotStarted,
    Unknown,
}

impl BlockRun {
    /// Its beginning in one line, and its host.
    pub fn name(&self) -> String {
        let text = text::truncate(&self.text.replace('\n', " ↵ "), SHORT_CHARS_MAX, '…');
        format!("`{text}`{}", on_hosts(std::slice::from_ref(&self.host)))
    }

    pub fn describe(&self) -> String {
        let (name, seen) = (self.name(), &self.seen);
        match self.end {
            None => format!("{name} has begun, and has no result yet"),
            Some(BlockEnd::Succeeded) => format!("{name} has ended with {seen}"),
            Some(BlockEnd::Failed) => format!("{name} has FAILED: {seen}"),
            Some(BlockEnd::NotStarted) => format!("{name} was not run: {seen}"),
            Some(BlockEnd::Unknown) => format!("The result of {name} is UNKNOWN: {seen}"),
        }
    }

    pub fn is_unknown(&self) -> bool {
        matches!(self.end, None | Some(BlockEnd::Unknown))
    }
}

impl State {
    /// The hosts on which a person can run a block of this step.
    pub fn block_hosts(&self, model: &Step) -> Vec<HostName> {
        let mut hosts = Vec::new();
        match &model.on {
            Target::Group(group) => hosts = self.hosts_for(model, group),
            Target::Host(name) => {
                hosts.extend(RenderContext::local(self).render(name).map(HostName));
            }
            Target::Local => {
                hosts.push(LOCAL.into());
                for host in self
                    .inventory()
                    .groups
                    .keys()
                    .flat_map(|group| self.inventory().hosts_of(group))
                {
                    hosts.extend((!hosts.contains(&host)).then_some(host));
                }
            }
        }
        hosts.retain(|host| {
            let applies =
                RenderContext::new(self, host).applies_if_known(model.by_hand_when.as_ref());
            self.exclusion(host).is_none() && applies != Some(false)
        });
        hosts
    }

    /// A step without `on` has the same blocks wherever they run.
    pub fn blocks_on(&self, model: &Step, host: &HostName) -> Vec<CodeBlock> {
        let context = match model.on {
            Target::Local => RenderContext::local(self),
            _ => RenderContext::new(self, host),
        };
        let mut blocks = self.runbook().blocks(model, &context);
        for commands in blocks.iter_mut().flat_map(|block| &mut block.commands) {
            if model.instructions.is_none() {
                *commands = self.inventory().resolve_ssh_destinations(commands);
            }
        }
        blocks
    }

    /// The current step, if a person can run its blocks. Otherwise, why not.
    pub fn step_with_blocks(&self) -> Result<&Step, String> {
        let step = self
            .current_step()
            .filter(|step| matches!(step.status, StepStatus::Ready | StepStatus::Active));
        let model = step.and_then(|step| self.runbook_step(&step.id));
        let model = model.filter(|model| self.runbook().has_blocks(model));
        let model = model.ok_or("only the blocks of your own steps without `do` can be run")?;
        let why = if self.inventory().practice {
            "a practice runs no block, because it could reach real machines: copy it instead"
        } else if self.is_paused {
            "the session is paused: nothing new is started until you continue (p)"
        } else if self.running_block().is_some() || awaits_recheck(self, model) {
            "Firstlight is still working: try again in a moment"
        } else {
            return why_not_current(self, &model.id).map_or(Ok(model), Err);
        };
        Err(why.to_owned())
    }

    /// True if the current step has a block that a person can run now.
    pub fn offers_block(&self) -> bool {
        self.step_with_blocks().is_ok_and(|model| {
            let hosts = self.block_hosts(model);
            let blocks = hosts.first().map(|host| self.blocks_on(model, host));
            blocks
                .into_iter()
                .flatten()
                .any(|block| block.commands.is_ok())
        })
    }

    pub fn running_block(&self) -> Option<&BlockRun> {
        self.block_runs.last().filter(|run| run.end.is_none())
    }

    /// The blocks without a result, as long as nobody has completed their step.
    pub fn unknown_blocks(&self) -> impl Iterator<Item = &BlockRun> {
        self.block_runs.iter().filter(|run| {
            run.is_unknown() && self.step(&run.step).is_some_and(|step| !step.is_done())
        })
    }

    /// The blocks that may have changed something.
    pub(crate) fn changing_blocks(&self) -> impl DoubleEndedIterator<Item = &BlockRun> {
        self.block_runs.iter().filter(|run| {
            run.end != Some(BlockEnd::NotStarted)
                && self
                    .runbook_step(&run.step)
                    .is_some_and(|model| model.danger > Danger::Reads)
        })
    }

    /// The blocks of a step, newest first, unless its undo covers them.
    pub(super) fn changes_by_blocks(&self, model: &Step) -> Vec<IrreversibleChange> {
        let own = self.changing_blocks().rev().filter(|run| {
            run.step == model.id
                && !matches!(model.undo, UndoPolicy::Unneeded(_))
                && !self.has_undo(&run.step, &run.host)
        });
        let changes = own.map(|run| IrreversibleChange {
            title: model.title.clone(),
            hosts: Vec::new(),
            advice: format!("you ran {}, so undo that by hand", run.name()),
            extent: if run.end == Some(BlockEnd::Succeeded) {
                Extent::Whole
            } else {
                Extent::Unknown
            },
        });
        let mut changes: Vec<_> = changes.collect();
        changes.dedup();
        changes
    }

    pub(crate) fn block_started(
        &mut self,
        attempt: AttemptId,
        (step, block): (&StepId, Option<usize>),
        host: &HostName,
        text: &str,
    ) -> Result<(), ApplyError> {
        if attempt.0 != self.next_attempt {
            return Err(ApplyError::Attempt(attempt));
        }
        self.next_attempt += 1;
        self.is_just_resumed = false;
        let (step, host, text) = (step.clone(), host.clone(), text.to_owned());
        self.block_runs.push(BlockRun {
            attempt,
            step,
            block,
            host,
            text,
            end: None,
            seen: String::new(),
        });
        Ok(())
    }

    pub(crate) fn block_left(&mut self, left: &BlockLeft) {
        if let Some(run) = self.block_runs.last()
            && let Some(at) = self.position(&run.step).zip(run.block)
        {
            self.block_terminals
                .entry(run.host.clone())
                .or_default()
                .add(left, at);
        }
    }

    pub(crate) fn block_finished(&mut self, end: BlockEnd, seen: &str) {
        if let Some(run) = self.block_runs.last_mut().filter(|run| run.end.is_none()) {
            (run.end, run.seen) = (Some(end), seen.to_owned());
        }
    }
}

impl DecisionDraft<'_> {
    pub(crate) fn run_block(
        &mut self,
        (step, block): (&StepId, usize),
        host: &HostName,
        text: &str,
        recorded: &str,
    ) -> DecideResult {
        match self.state.step_with_blocks() {
            Ok(model) if model.id != *step => {
                return not_yet("this is not the current step any more");
            }
            Ok(model) if !self.state.block_hosts(model).contains(host) => {
                return not_yet(format!("this step does not run on {host}"));
            }
            Ok(_) => {}
            Err(why) => return not_yet(why),
        }
        if let Some(why) = why_not_runnable(text) {
            return not_yet(format!("this text cannot be run: {why}"));
        }
        if !up_to_login(text).1.is_empty() {
            return not_yet("the lines after a login are meant for that shell: copy them");
        }
        let unset = self
            .state
            .block_start(self.runbook_step(step)?, host, block, text)
            .unset;
        // The text is final, so it goes in after the values of the guards.
        let mut command = Command {
            block: Some(BlockSetup { unset }),
            ..Command::default()
        };
        let mut request =
            match self.guarded_request(self.runbook_step(step)?, host, &command.clone().into()) {
                Ok(request) => request,
                Err(refused) => return not_yet(ending(&refused).1),
            };
        // The programs of later steps are checked before their first change.
        let programs = self.programs_guard(step, host);
        request
            .guards
            .retain(|guard| Some(guard) != programs.as_ref());
        command.shell = Some(ShellText(text.to_owned()));
        (request.kind, request.timeout_ms) = (command.into(), TIMEOUT_MS);
        self.emit(Event::BlockStarted {
            attempt: request.attempt,
            step: step.clone(),
            host: host.clone(),
            block: Some(block),
            text: recorded
                .split('\n')
                .map(text::mask::secret_values)
                .joined("\n"),
        })?;
        self.push_effect(Effect::Attempt(request));
        Ok(())
    }

    /// Returns `None` if the attempt is no block.
    pub(crate) fn finish_block(
        &mut self,
        id: AttemptId,
        outcome: &Outcome,
    ) -> Option<DecideResult> {
        self.state.running_block().filter(|run| run.attempt == id)?;
        if let Outcome::Done(report) = outcome
            && let Some(left) = BlockLeft::from_json(&report.outputs)
            && let Err(refusal) = self.emit(Event::BlockLeft(left))
        {
            return Some(Err(refusal));
        }
        let (end, seen) = ending(outcome);
        Some(self.emit(Event::BlockFinished { end, seen }))
    }
}

fn ending(outcome: &Outcome) -> (BlockEnd, String) {
    match outcome {
        Outcome::Done(report) => {
            let end = match report.finding {
                Finding::Holds => BlockEnd::Succeeded,
                Finding::Fails => BlockEnd::Failed,
                Finding::Unknown => BlockEnd::Unknown,
            };
            (end, report.seen.clone())
        }
        Outcome::Failed { why, .. } => (BlockEnd::Failed, why.clone()),
        Outcome::Refused { why, .. } | Outcome::Cancelled { why } => {
            (BlockEnd::NotStarted, why.clone())
        }
        Outcome::InDoubt { why } => (BlockEnd::Unknown, why.clone()),
    }
}
