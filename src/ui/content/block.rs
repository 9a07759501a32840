//! A block that a person is about to run: the words of the question, for the wizard and for line mode.

use runbook::{
    blocks::gap_in,
    inventory::Reach,
    model::{HostName, Step, StepId, Target},
};
use session::{BlockEnd, Command, State};

pub const RECORDED: &str = "This text and its exit code go into the record. Its output does not.";

#[derive(Debug, Clone, PartialEq)]
pub struct BlockChoice {
    pub step: StepId,
    /// Its position among the blocks of the step.
    index: usize,
    pub hosts: Vec<HostName>,
    /// A position in `hosts`. A step without `on` has no default.
    pub selected: Option<usize>,
    /// A text before and after editing. It does not count for a host with another text.
    edit: Option<(String, String)>,
}

impl BlockChoice {
    /// The first host is selected on which this block has not succeeded yet.
    pub fn new(state: &State, model: &Step, index: usize) -> Result<Self, String> {
        let mut choice = Self {
            step: model.id.clone(),
            index,
            hosts: state.block_hosts(model),
            selected: None,
            edit: None,
        };
        if model.on != Target::Local {
            let is_open = |host: &HostName| {
                let text = choice.written(state, host).ok();
                !state.block_runs.iter().any(|run| {
                    (&run.step, &run.host, Some(&run.text)) == (&model.id, host, text.as_ref())
                        && run.end == Some(BlockEnd::Succeeded)
                })
            };
            choice.selected = choice.hosts.iter().position(is_open).or(Some(0));
        }
        choice.text(state)?;
        Ok(choice)
    }

    fn written(&self, state: &State, host: &HostName) -> Result<String, String> {
        let blocks = state
            .runbook_step(&self.step)
            .map(|model| state.blocks_on(model, host));
        let block = blocks
            .into_iter()
            .flatten()
            .nth(self.index)
            .ok_or("this step has no such block")?;
        (block.commands).map_err(|why| format!("this block can only be copied, because {why}"))
    }

    fn unedited(&self, state: &State) -> Result<String, String> {
        let host = self.hosts.get(self.selected.unwrap_or(0));
        self.written(state, host.ok_or("this step has no host now")?)
    }

    pub fn text(&self, state: &State) -> Result<String, String> {
        let written = self.unedited(state)?;
        let edit = self.edit.as_ref().filter(|(before, _)| *before == written);
        Ok(edit.map_or(written.clone(), |(_, after)| after.clone()))
    }

    pub fn set_text(&mut self, state: &State, text: String) {
        self.edit = self.unedited(state).ok().map(|before| (before, text));
    }

    pub fn command(&self, state: &State) -> Result<Command, String> {
        let host = self.selected.and_then(|at| self.hosts.get(at));
        let (host, text) = (
            host.ok_or("choose where it runs: press Tab")?.clone(),
            self.text(state)?,
        );
        // After editing, the person has seen it.
        if let Some(gap) =
            gap_in(&text).filter(|_| self.edit.as_ref().is_none_or(|(_, after)| *after != text))
        {
            return Err(format!(
                "edit it first: a shell would read {gap} as a redirection"
            ));
        }
        let step = self.step.clone();
        Ok(Command::RunBlock { step, host, text })
    }
}

/// The machine and the account of a host.
pub fn describe_place(state: &State, host: &HostName) -> String {
    match state.inventory().host(host).map(|(_, _, host)| &host.reach) {
        Some(Reach::Ssh(ssh)) => {
            let user = text::compose::phrase(", as ", ssh.sudo.as_ref(), "");
            format!("{host} (ssh {}{user})", ssh.to)
        }
        Some(Reach::Local) => format!("{host} (this machine, as you)"),
        None => "this machine, as you".to_owned(),
    }
}
