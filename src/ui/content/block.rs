//! A block that a person is about to run: the words of the question, for the wizard and for line mode.

use runbook::{
    blocks::{CodeBlock, gap_in, up_to_login},
    inventory::Reach,
    markdown::{Prompt, may_be_command},
    model::{HostName, Step, StepId, Target},
};
use session::{BlockEnd, BlockStart, Command, MissingBlock, State};
use text::{compose::JoinExt as _, secret::Secret};

pub const RECORDED: &str =
    "The record gets this text without passwords, and the exit code, but no output.";
/// The answer that runs a block despite a doubt.
pub const RUN_ANYWAY: &str = "run anyway";

#[derive(Debug, Clone, PartialEq)]
pub struct BlockChoice {
    pub step: StepId,
    /// Its position among the blocks of the step.
    index: usize,
    pub hosts: Vec<HostName>,
    /// A position in `hosts`. A step without `on` has no default, unless a prompt names the host.
    pub selected: Option<usize>,
    /// A text before and after editing. It does not count for a host with another text.
    edit: Option<(String, String)>,
}

/// What a person reads before a block runs.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct BlockQuestion {
    /// Its prompt, its directory and its variables, in sentences.
    pub facts: Vec<String>,
    /// With any of these, it takes [`RUN_ANYWAY`].
    pub doubts: Vec<String>,
    pub commands: String,
    /// The lines after a login, to copy.
    pub rest: String,
    /// The lines that count as sample output.
    pub output: String,
}

impl BlockQuestion {
    /// The lines that will not run, each group with its heading.
    pub fn left_out(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let groups = [
            (
                "The last line opens a shell. These are not run; paste them into it:",
                self.rest.as_str(),
            ),
            (
                "These lines have no prompt, so they count as output and are not run:",
                self.output.as_str(),
            ),
        ];
        groups.into_iter().filter(|(_, lines)| !lines.is_empty())
    }
}

impl BlockChoice {
    /// It selects the host that the prompt or an earlier `ssh` names, or else the first one on which this block has not succeeded yet.
    pub fn new(state: &State, model: &Step, index: usize) -> Result<Self, String> {
        let mut choice = Self {
            step: model.id.clone(),
            index,
            hosts: state.block_hosts(model),
            selected: None,
            edit: None,
        };
        let named = choice.block(state)?.prompt.and_then(|prompt| prompt.host);
        let named = named.or_else(|| state.login_destination(model, index));
        choice.selected = named.and_then(|name| {
            choice
                .hosts
                .iter()
                .position(|host| state.is_called(host, &name))
        });
        if choice.selected.is_none() && model.on != Target::Local {
            let is_open = |host: &HostName| !has_succeeded(state, &model.id, index, Some(host));
            choice.selected = choice.hosts.iter().position(is_open).or(Some(0));
        }
        choice.text(state)?;
        Ok(choice)
    }

    /// The first part of a block that has not succeeded yet.
    pub fn of_open_part(state: &State, model: &Step, index: usize) -> Result<Self, String> {
        let hosts = state.block_hosts(model);
        let blocks = hosts
            .first()
            .map_or_default(|host| state.blocks_on(model, host));
        let open =
            parts_of(&blocks, index).find(|part| !has_succeeded(state, &model.id, *part, None));
        Self::new(state, model, open.unwrap_or(index))
    }

    /// The next host, and after the last one the next part of the block.
    #[must_use]
    pub fn next(&self, state: &State) -> Self {
        let next = self.selected.map_or(0, |at| at + 1);
        let parts = parts_of(&self.blocks(state), self.index);
        let mut choice = self.clone();
        if next == self.hosts.len() {
            choice.index = if self.index + 1 < parts.end {
                self.index + 1
            } else {
                parts.start
            };
        }
        choice.selected = next.checked_rem(self.hosts.len());
        choice
    }

    pub fn has_parts(&self, state: &State) -> bool {
        parts_of(&self.blocks(state), self.index).len() > 1
    }

    pub fn host(&self) -> Option<&HostName> {
        self.hosts.get(self.selected?)
    }

    fn blocks(&self, state: &State) -> Vec<CodeBlock> {
        let (model, host) = (
            state.runbook_step(&self.step),
            self.host().or(self.hosts.first()),
        );
        model
            .zip(host)
            .map_or_default(|(model, host)| state.blocks_on(model, host))
    }

    fn block(&self, state: &State) -> Result<CodeBlock, String> {
        if self.hosts.is_empty() {
            return Err("this step has no host now".to_owned());
        }
        (self.blocks(state).into_iter().nth(self.index))
            .ok_or_else(|| "this step has no such block".to_owned())
    }

    fn unedited(&self, state: &State) -> Result<String, String> {
        (self.block(state)?.commands)
            .map_err(|why| format!("this block can only be copied, because {why}"))
    }

    fn text(&self, state: &State) -> Result<String, String> {
        let written = self.unedited(state)?;
        let edit = self.edit.as_ref().filter(|(before, _)| *before == written);
        Ok(edit.map_or(written.clone(), |(_, after)| after.clone()))
    }

    /// The text for the editor. It begins with the commands of earlier blocks that it lacks.
    pub fn text_to_edit(&self, state: &State) -> Result<String, String> {
        let text = self.text(state)?;
        let missing = self
            .start(state, &text)
            .into_iter()
            .flat_map(|start| start.missing);
        Ok(missing
            .flat_map(|block| block.commands)
            .chain([text])
            .joined("\n"))
    }

    pub fn set_text(&mut self, state: &State, text: String) {
        self.edit = self.unedited(state).ok().map(|before| (before, text));
    }

    fn start(&self, state: &State, text: &str) -> Option<BlockStart> {
        Some(state.block_start(
            state.runbook_step(&self.step)?,
            self.host()?,
            self.index,
            up_to_login(text).0,
        ))
    }

    pub fn question(&self, state: &State) -> Result<BlockQuestion, String> {
        let (block, text) = (self.block(state)?, self.text(state)?);
        let (commands, rest) = up_to_login(&text);
        let mut question = BlockQuestion {
            commands: commands.to_owned(),
            rest: rest.to_owned(),
            output: block.output.join("\n"),
            ..BlockQuestion::default()
        };
        let blocks = self.blocks(state);
        let parts = parts_of(&blocks, self.index);
        if let Some(prompt) = &block.prompt {
            if parts.len() > 1 {
                let (number, count) = (self.index - parts.start + 1, parts.len());
                question.facts.push(format!(
                    "This is part {number} of {count} of the block, behind the prompt `{}`.",
                    prompt.text
                ));
            } else if prompt.host.is_some() {
                question.facts.push(format!(
                    "The page has it behind the prompt `{}`.",
                    prompt.text
                ));
            }
        }
        if let (Some(host), Some(start)) = (self.host(), self.start(state, &text)) {
            let place = Place::of(state, host, &start);
            question.add_start(&place, &start, block.prompt.as_ref());
            let users = parts.filter_map(|part| blocks.get(part)?.prompt.as_ref()?.user.as_ref());
            if let Some(prompt) = &block.prompt {
                let has_other_user = users
                    .into_iter()
                    .any(|user| Some(user) != prompt.user.as_ref());
                let begins_with_cd =
                    !runbook::shell::variables::Variables::of(commands).needs_directory;
                question.doubts.extend(place.difference(
                    state,
                    prompt,
                    has_other_user,
                    begins_with_cd,
                ));
            }
        }
        if let Some(line) = block
            .output
            .iter()
            .find(|line| may_be_command(line) && !text.contains(command_in(line)))
        {
            question.doubts.push(format!(
                "`{}` may be a command, and is left out. You can add it with an edit.",
                line.trim()
            ));
        }
        Ok(question)
    }

    /// `is_deliberate` is true after [`RUN_ANYWAY`].
    pub fn command(&self, state: &State, is_deliberate: bool) -> Result<Command, String> {
        let host = self
            .host()
            .ok_or("choose where it runs: press Tab")?
            .clone();
        let (question, text) = (self.question(state)?, self.text(state)?);
        // After editing, the person has seen it.
        let is_edited = self.edit.as_ref().is_some_and(|(_, after)| *after == text);
        if let Some(gap) = gap_in(&question.commands).filter(|_| !is_edited) {
            return Err(format!("edit it first, and fill in the gap {gap}"));
        }
        if !is_deliberate && !question.doubts.is_empty() {
            return Err(format!(
                "read the warning first. To run it as it is, type `{RUN_ANYWAY}`"
            ));
        }
        Ok(Command::RunBlock {
            step: self.step.clone(),
            host,
            block: self.index,
            text: Secret::new(question.commands),
            recorded: String::new(),
        })
    }
}

impl BlockQuestion {
    fn add_start(&mut self, place: &Place<'_>, start: &BlockStart, prompt: Option<&Prompt>) {
        let directory = place
            .directory
            .as_deref()
            .unwrap_or("the directory of the login");
        let variables = text::compose::text_if(
            !start.variables.is_empty(),
            format!(", with {} from earlier blocks", start.variables.join(", ")),
        );
        self.facts
            .push(format!("It begins in {directory}{variables}."));
        let is_in_environment = |name: &&String| place.is_local && std::env::var_os(name).is_some();
        let (own, unset): (Vec<_>, Vec<_>) = start.never_set.iter().partition(is_in_environment);
        if !own.is_empty() {
            self.facts.push(format!(
                "It takes {} from your own environment.",
                own.iter().joined(", ")
            ));
        }
        self.doubts
            .extend(start.missing.iter().map(describe_missing));
        if !start.missing.is_empty() {
            self.doubts.push(
                "You can also edit this block: the editor has those commands in front of it."
                    .to_owned(),
            );
        }
        if !unset.is_empty() {
            self.doubts.push(format!(
                "It uses {}, which no block has set. You can add a value with an edit.",
                unset.iter().joined(", ")
            ));
        }
        if let Some(login) = start
            .login
            .as_ref()
            .filter(|_| prompt.is_none_or(|prompt| prompt.host.is_none()))
        {
            self.doubts.push(format!("The page has opened a shell with `{login}`, so this block may be meant for that one."));
        } else if start.follows_dialogue && prompt.is_none_or(|prompt| prompt.host.is_none()) {
            self.doubts.push("The last block has ended with a program that read your keys. If that was a shell, this block may be meant for it.".to_owned());
        }
    }
}

fn describe_missing(block: &MissingBlock) -> String {
    let (title, what) = (&block.step_title, &block.what);
    let commands = text::truncate(&block.commands.join("; "), 120, '…');
    format!(
        "It needs {what} from `{commands}`. That block, of the step “{title}”, must succeed first."
    )
}

/// Where a block would run, as far as that is known.
struct Place<'a> {
    host: &'a HostName,
    is_local: bool,
    user: Option<String>,
    directory: Option<String>,
}

impl<'a> Place<'a> {
    fn of(state: &State, host: &'a HostName, start: &BlockStart) -> Self {
        let directory = start.directory.clone();
        match state.inventory().host(host).map(|(_, _, host)| &host.reach) {
            Some(Reach::Ssh(ssh)) => {
                let login = ssh.to.split_once('@').map(|(user, _)| user.to_owned());
                Self {
                    host,
                    is_local: false,
                    user: ssh.sudo.clone().or(login),
                    directory,
                }
            }
            Some(Reach::Local) | None => {
                let own = std::env::current_dir()
                    .ok()
                    .map(|path| path.display().to_string());
                Self {
                    host,
                    is_local: true,
                    user: std::env::var("USER").ok(),
                    directory: directory.or(own),
                }
            }
        }
    }

    /// Says how a prompt contradicts it.
    fn difference(
        &self,
        state: &State,
        prompt: &Prompt,
        has_other_user: bool,
        begins_with_cd: bool,
    ) -> Option<String> {
        let (host, user) = (
            prompt.host.as_ref()?,
            prompt.user.as_deref().unwrap_or("root"),
        );
        let own_name = rustix::system::uname()
            .nodename()
            .to_string_lossy()
            .into_owned();
        let is_this_machine = self.is_local && own_name.split('.').next() == host.split('.').next();
        // A prompt can have only the last part of its directory.
        let is_there = |wanted: &str| {
            self.directory.as_ref().is_some_and(|own| {
                std::path::Path::new(own).ends_with(wanted.trim_start_matches("~/"))
            })
        };
        let elsewhere = prompt
            .directory
            .as_ref()
            .filter(|wanted| *wanted != "~" && !begins_with_cd && !is_there(wanted));
        if !state.is_called(self.host, host) && !is_this_machine {
            Some(format!(
                "Its prompt names the host {host}, and you have chosen {}.",
                self.host
            ))
        } else if let Some(own) = self.user.as_ref().filter(|own| *own != user) {
            Some(format!(
                "Its prompt names the user {user}, and it would run as {own}."
            ))
        } else if self.user.is_none() && has_other_user {
            Some(format!(
                "Its prompt names the user {user}, but all parts run as the user of your login."
            ))
        } else {
            elsewhere.map(|wanted| {
                format!("Its prompt names the directory {wanted}. You can add a `cd` with an edit.")
            })
        }
    }
}

/// The positions of all parts of the block that has this part.
fn parts_of(blocks: &[CodeBlock], index: usize) -> std::ops::Range<usize> {
    let shown = blocks.get(index).map(|block| &block.shown);
    let is_part = |block: &&CodeBlock| Some(&block.shown) == shown;
    let before = blocks.iter().take(index).rev().take_while(is_part).count();
    index - before..index + blocks.iter().skip(index).take_while(is_part).count()
}

fn has_succeeded(state: &State, step: &StepId, index: usize, host: Option<&HostName>) -> bool {
    state.block_runs.iter().any(|run| {
        (&run.step, run.block, run.end) == (step, Some(index), Some(BlockEnd::Succeeded))
            && host.is_none_or(|host| *host == run.host)
    })
}

/// A line without what may be its prompt.
fn command_in(line: &str) -> &str {
    line.trim()
        .split_once(' ')
        .map_or(line, |(_, command)| command.trim())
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
