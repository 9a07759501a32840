//! Recognises configuration management in the output of `signs.sh`. A command line can have a secret, so none is kept.

use std::collections::BTreeSet;

use crate::prelude::*;
use runbook::kind::file_name;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConfigTool {
    Puppet,
    Chef,
    Salt,
    AnsiblePull,
}

/// What makes a tool run, and so decides how to pause it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trigger {
    /// Its lock stops it, whoever starts it.
    PuppetAgent,
    Service(String),
    Timer(String),
    Cron(String),
    /// One run, which is under way.
    Run,
}

#[derive(Debug, Default)]
pub struct HostTools {
    pub active: BTreeSet<(ConfigTool, Trigger)>,
    pub has_disabled_puppet: bool,
    /// True if the crontabs of the users could not be read.
    pub is_partial: bool,
}

impl ConfigTool {
    pub fn name(self) -> &'static str {
        match self {
            Self::Puppet => "Puppet",
            Self::Chef => "Chef",
            Self::Salt => "Salt",
            Self::AnsiblePull => "ansible-pull",
        }
    }
}

impl Trigger {
    pub fn pause(&self) -> String {
        match self {
            Self::PuppetAgent => "sudo puppet agent --disable Firstlight".to_owned(),
            Self::Service(name) => format!("sudo service {name} stop"),
            Self::Timer(unit) => format!("sudo systemctl stop {unit}"),
            Self::Cron(file) => format!("comment it out in {file}"),
            Self::Run => "wait until its run has ended".to_owned(),
        }
    }

    pub fn resume(&self) -> Option<String> {
        Some(match self {
            Self::PuppetAgent => "sudo puppet agent --enable".to_owned(),
            Self::Service(name) => format!("sudo service {name} start"),
            Self::Timer(unit) => format!("sudo systemctl start {unit}"),
            Self::Cron(file) => format!("restore its line in {file}"),
            Self::Run => return None,
        })
    }
}

impl HostTools {
    pub fn parse(printed: &str) -> Self {
        let mut found = Self::default();
        for (sign, rest) in printed.lines().filter_map(|line| line.split_once(' ')) {
            match sign {
                "process" => found.active.extend(of_process(rest)),
                "cron" => found.active.extend(of_cron_line(rest)),
                "timer" => found.active.extend(of_timer(rest)),
                "disabled" => found.has_disabled_puppet = true,
                "unread" => found.is_partial = true,
                _ => {}
            }
        }
        if found.has_disabled_puppet {
            found
                .active
                .remove(&(ConfigTool::Puppet, Trigger::PuppetAgent));
        }
        found
    }
}

/// The words of a command, without their directories.
fn words(line: &str) -> Vec<&str> {
    let words = line.split(|c: char| c.is_whitespace() || "'\";&|()".contains(c));
    words
        .filter(|word| !word.is_empty())
        .map(file_name)
        .collect()
}

/// The servers of these tools, such as `puppet master`, change nothing on their own host.
fn of_command(words: &[&str]) -> Option<(ConfigTool, Trigger)> {
    Some(match words {
        ["puppet", "agent", ..] | ["puppetd", ..] => (ConfigTool::Puppet, Trigger::PuppetAgent),
        // During a run, the agent's title is `puppet agent: applying configuration`.
        ["puppet", "apply" | "agent:", ..] => (ConfigTool::Puppet, Trigger::Run),
        [wrapper, ..] if wrapper.starts_with("run-puppet") || wrapper.starts_with("puppet-run") => {
            (ConfigTool::Puppet, Trigger::Run)
        }
        [name @ ("chef-client" | "cinc-client"), ..] => {
            (ConfigTool::Chef, Trigger::Service((*name).to_owned()))
        }
        ["chef-solo", ..] => (ConfigTool::Chef, Trigger::Run),
        [name @ "salt-minion", ..] => (ConfigTool::Salt, Trigger::Service((*name).to_owned())),
        ["salt-call", ..] => (ConfigTool::Salt, Trigger::Run),
        ["ansible-pull", ..] => (ConfigTool::AnsiblePull, Trigger::Run),
        _ => return None,
    })
}

fn of_process(line: &str) -> Option<(ConfigTool, Trigger)> {
    let is_interpreter = |word: &str| {
        ["sh", "bash"].contains(&word)
            || word.starts_with('-')
            || word.starts_with("ruby")
            || word.contains("python")
    };
    let words = words(line);
    of_command(words.get(words.iter().position(|word| !is_interpreter(word))?..)?)
}

fn of_cron_line(found: &str) -> Option<(ConfigTool, Trigger)> {
    let (file, line) = found.split_once(':')?;
    let words = words(line.split('#').next()?);
    Some(
        match (0..words.len()).find_map(|at| of_command(words.get(at..)?))? {
            agent @ (_, Trigger::PuppetAgent) => agent,
            (tool, _) => (tool, Trigger::Cron(clean::line(file))),
        },
    )
}

fn of_timer(line: &str) -> Option<(ConfigTool, Trigger)> {
    let unit = line.split_whitespace().next()?;
    let tool = unit
        .split(['-', '_', '.', '@'])
        .find_map(|part| match part {
            "puppet" => Some(ConfigTool::Puppet),
            "chef" | "cinc" => Some(ConfigTool::Chef),
            "salt" => Some(ConfigTool::Salt),
            "ansible" => Some(ConfigTool::AnsiblePull),
            _ => None,
        });
    Some((tool?, Trigger::Timer(quoted(&clean::line(unit)))))
}
