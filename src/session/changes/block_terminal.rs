//! A page describes one terminal. This says what a block takes over from the blocks before it, and what is missing.
//!
//! The session knows only the directory and the names of the variables, and no record has them.

use std::collections::{BTreeMap, BTreeSet};

use crate::{State, StepStatus, state::CloseReason};
use runbook::{
    blocks::{CodeBlock, up_to_login},
    inventory::Reach,
    model::{HostName, LOCAL, Step, Target},
    outputs,
    shell::{
        self, Login,
        variables::{Move, Variables, is_always_set, setting_commands},
    },
};
use text::compose::JoinExt as _;

outputs! {
    /// What a block has left in its terminal.
    #[derive(PartialEq)]
    pub struct BlockLeft {
        directory: String,
        /// True if it has chosen that directory.
        moved: bool,
        /// True if it has read a file of settings.
        sourced: bool,
        /// True if its last command has read the person's keys, and is no known login.
        dialogue: bool,
        /// The variables that it has set or unset.
        set: Vec<String>,
        unset: Vec<String>,
    }
}

/// The number of a block's step, and its own number there.
type Position = (usize, usize);

/// What the blocks on one host have left since this process began, and which block has left it.
#[derive(Debug, Clone, Default)]
pub struct BlockTerminal {
    directory: Option<String>,
    moved_at: Option<Position>,
    sourced_at: Option<Position>,
    set_at: BTreeMap<String, Position>,
    unset: BTreeSet<String>,
    dialogue_at: Option<Position>,
}

impl BlockTerminal {
    pub(crate) fn add(&mut self, left: &BlockLeft, at: Position) {
        self.directory = Some(left.directory.clone());
        self.dialogue_at = left.dialogue.then_some(at);
        if left.moved {
            self.moved_at = Some(at);
        }
        if left.sourced {
            self.sourced_at = Some(at);
        }
        for name in &left.set {
            self.set_at.insert(name.clone(), at);
            self.unset.remove(name);
        }
        self.unset.extend(left.unset.iter().cloned());
    }

    fn lacks(&self, name: &str, set_by: Position) -> bool {
        self.set_at.get(name).is_none_or(|at| *at < set_by)
    }
}

/// How a block would begin.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct BlockStart {
    /// `None` before the first block on this host.
    pub directory: Option<String>,
    /// The variables that it takes over.
    pub variables: Vec<String>,
    pub missing: Vec<MissingBlock>,
    /// The variables that it relies on, and that no block sets.
    pub never_set: Vec<String>,
    /// The command of an earlier block that has opened the shell for which this one may be meant.
    pub login: Option<String>,
    /// True if an earlier block has just ended with a program that may have been a shell.
    pub follows_dialogue: bool,
    /// The variables that only an earlier block may set. They do not come from the environment instead.
    pub(crate) unset: Vec<String>,
}

/// An earlier block whose directory or variables a block lacks.
#[derive(Debug, Clone, PartialEq)]
pub struct MissingBlock {
    pub step_title: String,
    /// Its commands that set them.
    pub commands: Vec<String>,
    /// Such as "the directory and OLD".
    pub what: String,
}

struct Earlier<'a> {
    at: Position,
    step: &'a Step,
    block: CodeBlock,
    leaves: Variables,
    /// The login within which it stands.
    within: Option<(Position, Login)>,
}

impl State {
    /// `index` is the block's number in its step, and `text` is what would run.
    pub fn block_start(
        &self,
        model: &Step,
        host: &HostName,
        index: usize,
        text: &str,
    ) -> BlockStart {
        let terminal = self.block_terminals.get(host).cloned().unwrap_or_default();
        let (mut earlier, login) = self.earlier_blocks(model, host, index);
        earlier.retain(|one| one.within == login && self.is_for_host(one, model, host));
        let own = Variables::of(text);
        // The last block that sets a variable decides.
        let setters: BTreeMap<&String, &Earlier<'_>> = (earlier.iter())
            .flat_map(|one| one.leaves.sets.iter().map(move |name| (name, one)))
            .collect();
        let is_exported =
            |name: &String| earlier.iter().any(|one| one.leaves.exports.contains(name));
        let matters = |name: &String| {
            own.takes.contains(name) || is_exported(name) && !own.sets.contains(name)
        };
        let is_absolute = |one: &Earlier<'_>| one.leaves.moves == Some(Move::Absolute);
        let first_move = earlier
            .iter()
            .rfind(|one| is_absolute(one))
            .map(|one| one.at);
        let added = self.added_commands(model, host, index, text);
        let mut missing = Vec::new();
        for one in &earlier {
            let mut what = Vec::new();
            if own.needs_directory
                && one.leaves.moves.is_some()
                && Some(one.at) >= first_move
                && terminal.moved_at < Some(one.at)
            {
                what.push("the directory".to_owned());
            }
            let is_last_setter =
                |name: &&String| setters.get(name).is_some_and(|last| last.at == one.at);
            let names = one.leaves.sets.iter().filter(is_last_setter);
            what.extend(
                names
                    .filter(|name| matters(name) && terminal.lacks(name, one.at))
                    .cloned(),
            );
            if one.leaves.sources && !own.sources && terminal.sourced_at < Some(one.at) {
                what.push("the settings that it reads".to_owned());
            }
            let commands = setting_commands(up_to_login(&one.block.written).0);
            let is_repeated = commands.iter().all(|command| added.contains(command));
            if !what.is_empty() && !is_repeated {
                missing.push(MissingBlock {
                    step_title: one.step.title.clone(),
                    commands,
                    what: what.iter().joined(", "),
                });
            }
        }
        let is_known = |name: &String| terminal.set_at.contains_key(name);
        BlockStart {
            variables: (terminal.set_at.keys())
                .filter(|name| !terminal.unset.contains(*name))
                .cloned()
                .collect(),
            missing,
            never_set: (own.relies_on.iter())
                .filter(|name| !is_known(name) && !setters.contains_key(name))
                .cloned()
                .collect(),
            login: login
                .filter(|(at, login)| !self.is_in_login(host, *at, login))
                .map(|(_, login)| login.command),
            unset: (setters.into_keys())
                .filter(|name| !is_known(name) && !is_always_set(name))
                .cloned()
                .collect(),
            follows_dialogue: (terminal.dialogue_at)
                .is_some_and(|at| Some(at) < self.position(&model.id).map(|step| (step, index))),
            directory: terminal.directory,
        }
    }

    /// The commands for the directory and the variables that a person has added to a block.
    fn added_commands(
        &self,
        model: &Step,
        host: &HostName,
        index: usize,
        text: &str,
    ) -> Vec<String> {
        let mut added = setting_commands(text);
        let block = self.blocks_on(model, host).into_iter().nth(index);
        for written in block
            .iter()
            .flat_map(|block| setting_commands(&block.written))
        {
            if let Some(at) = added.iter().rposition(|command| *command == written) {
                added.remove(at);
            }
        }
        added
    }

    /// The destination of the `ssh` within which the page has this block.
    pub fn login_destination(&self, model: &Step, index: usize) -> Option<String> {
        self.earlier_blocks(model, &LOCAL.into(), index).1?.1.host
    }

    /// Returns the blocks before one, and the login that they leave open.
    fn earlier_blocks(
        &self,
        model: &Step,
        host: &HostName,
        index: usize,
    ) -> (Vec<Earlier<'_>>, Option<(Position, Login)>) {
        let own = (self.position(&model.id).unwrap_or_default(), index);
        let (mut all, mut logins) = (Vec::new(), Vec::new());
        for (position, (state, step)) in self.steps_with_models().enumerate().take(own.0 + 1) {
            if matches!(
                state.status,
                StepStatus::Closed(CloseReason::NotNeeded { .. })
            ) {
                continue;
            }
            let hosts = self.block_hosts(step);
            if !hosts.contains(host) && !matches!(model.on, Target::Local) {
                continue;
            }
            let Some(written_for) = hosts.iter().find(|own| *own == host).or(hosts.first()) else {
                continue;
            };
            for (number, block) in self.blocks_on(step, written_for).into_iter().enumerate() {
                let (at, within) = ((position, number), logins.last().cloned());
                if at >= own {
                    break;
                }
                // A prompt shows where the page is now.
                if block
                    .prompt
                    .as_ref()
                    .is_some_and(|prompt| prompt.host.is_some())
                {
                    logins.clear();
                }
                for piece in shell::pieces(&block.written) {
                    if piece.leaves_shell {
                        logins.pop();
                    }
                    // A step that names its hosts ends its own logins.
                    logins.extend(
                        piece
                            .opens_shell
                            .filter(|_| step.on == model.on)
                            .map(|login| (at, login)),
                    );
                }
                let leaves = Variables::of(up_to_login(&block.written).0);
                all.push(Earlier {
                    at,
                    step,
                    block,
                    leaves,
                    within,
                });
            }
        }
        (all, logins.pop())
    }

    /// A step without `on` is for this machine, unless its page is one without hosts.
    fn is_for_host(&self, earlier: &Earlier<'_>, model: &Step, host: &HostName) -> bool {
        let has_run_there = (self.block_runs.iter()).any(|run| {
            (&run.step, run.block, &run.host) == (&earlier.step.id, Some(earlier.at.1), host)
        });
        let named = earlier
            .block
            .prompt
            .as_ref()
            .and_then(|prompt| prompt.host.as_deref());
        let is_for_another = named.is_some_and(|name| {
            let mut hosts = self.inventory().all_hosts().map(|other| &other.name);
            !self.is_called(host, name) && hosts.any(|other| self.is_called(other, name))
        });
        let is_for_step = match earlier.step.on {
            Target::Local => model.on == Target::Local,
            _ => self.block_hosts(earlier.step).contains(host),
        };
        has_run_there || is_for_step && !is_for_another
    }

    /// True if the login leads to this host, or if a person has already said that its blocks are for this host.
    fn is_in_login(&self, host: &HostName, at: Position, login: &Login) -> bool {
        let mut runs = self.block_runs.iter().filter(|run| run.host == *host);
        login
            .host
            .as_ref()
            .is_some_and(|name| self.is_called(host, name))
            || runs.any(|run| self.position(&run.step).zip(run.block) > Some(at))
    }

    /// True if a prompt or an `ssh` can mean this host by that name.
    pub fn is_called(&self, host: &HostName, name: &str) -> bool {
        let bare = |name: &str| {
            name.rsplit('@')
                .next()
                .unwrap_or_default()
                .to_ascii_lowercase()
        };
        // A prompt has a name without its domain.
        let is_same = |own: &str| {
            let (own, name) = (bare(own), bare(name));
            own == name
                || own.starts_with(&format!("{name}."))
                || name.starts_with(&format!("{own}."))
        };
        let reach = self.inventory().host(host).map(|(_, _, host)| &host.reach);
        host.as_str() != LOCAL && is_same(host.as_str())
            || matches!(reach, Some(Reach::Ssh(ssh)) if is_same(&ssh.to))
    }
}
