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
    /// Its lock stops later runs, whoever starts them. The text is the program as sudo finds it.
    PuppetAgent(&'static str),
    Service(String),
    Timer(String),
    Cron(String),
    /// One run, which is under way or waits for its time.
    Run,
    /// A job in this cron file whose name only suggests the tool.
    UnclearJob(String),
    /// The same for a process.
    UnclearRun,
}

const AGENT: Trigger = Trigger::PuppetAgent("puppet");
/// sudo usually does not search this directory.
const VENDOR_AGENT: Trigger = Trigger::PuppetAgent("/opt/puppetlabs/bin/puppet");

#[derive(Debug, Default)]
pub struct HostTools {
    pub active: BTreeSet<(ConfigTool, Trigger)>,
    pub disabled_puppet: Option<Trigger>,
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
    pub fn is_unclear(&self) -> bool {
        matches!(self, Self::UnclearJob(_) | Self::UnclearRun)
    }

    pub fn pause(&self) -> String {
        match self {
            Self::PuppetAgent(program) => format!("sudo {program} agent --disable Firstlight"),
            Self::Service(name) => format!("sudo service {name} stop"),
            Self::Timer(unit) => format!("sudo systemctl stop {unit}"),
            Self::Cron(file) => format!("comment it out in {file}"),
            Self::Run => "wait until its run has ended".to_owned(),
            Self::UnclearJob(file) => format!("a job in {file} may run it: comment that out"),
            Self::UnclearRun => "a running script may start it: wait for its end".to_owned(),
        }
    }

    pub fn resume(&self) -> Option<String> {
        Some(match self {
            Self::PuppetAgent(program) => format!("sudo {program} agent --enable"),
            Self::Service(name) => format!("sudo service {name} start"),
            Self::Timer(unit) => format!("sudo systemctl start {unit}"),
            Self::Cron(file) | Self::UnclearJob(file) => format!("restore its line in {file}"),
            Self::Run | Self::UnclearRun => return None,
        })
    }
}

impl HostTools {
    pub fn parse(printed: &str) -> Self {
        let mut found = Self::default();
        let (mut agent, mut is_disabled) = (AGENT, false);
        for (sign, rest) in printed.lines().filter_map(|line| line.split_once(' ')) {
            match sign {
                "process" => found.active.extend(of_process(rest)),
                "cron" => found
                    .active
                    .extend(of_cron_line(rest).or_else(|| of_cron_wrapper(rest))),
                "script" => found.active.extend(of_cron_line(rest)),
                "timer" => found.active.extend(of_timer(rest)),
                "running" => found.active.extend([(ConfigTool::Puppet, Trigger::Run)]),
                "vendor" => agent = VENDOR_AGENT,
                "disabled" => is_disabled = true,
                "unread" => found.is_partial = true,
                _ => {}
            }
        }
        let has_agent = found.active.remove(&(ConfigTool::Puppet, AGENT));
        if is_disabled {
            found.disabled_puppet = Some(agent);
        } else if has_agent {
            found.active.insert((ConfigTool::Puppet, agent));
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
        ["puppet", "agent", ..] | ["puppetd", ..] => (ConfigTool::Puppet, AGENT),
        // During a run, the agent's title is `puppet agent: applying configuration`.
        ["puppet", "apply" | "agent:", ..] => (ConfigTool::Puppet, Trigger::Run),
        [wrapper, ..] if wrapper.starts_with("run-puppet") || wrapper.starts_with("puppet-run") => {
            (ConfigTool::Puppet, Trigger::Run)
        }
        [name @ ("chef-client" | "cinc-client"), ..]
            if has_option(words, &["-d", "--daemonize", "-i", "--interval"]) =>
        {
            (ConfigTool::Chef, Trigger::Service((*name).to_owned()))
        }
        ["chef-client" | "cinc-client" | "chef-solo", ..] => (ConfigTool::Chef, Trigger::Run),
        [name @ "salt-minion", ..] => (ConfigTool::Salt, Trigger::Service((*name).to_owned())),
        ["salt-call", ..] => (ConfigTool::Salt, Trigger::Run),
        ["ansible-pull", ..] => (ConfigTool::AnsiblePull, Trigger::Run),
        _ => return None,
    })
}

fn has_option(words: &[&str], options: &[&str]) -> bool {
    words
        .iter()
        .any(|word| options.iter().any(|option| word.starts_with(option)))
}

fn of_any_command(words: &[&str]) -> Option<(ConfigTool, Trigger)> {
    (0..words.len()).find_map(|at| of_command(words.get(at..)?))
}

/// The tool that a name such as `puppet-cron` or `ansible-pull.sh` suggests. A bare name is usually a user or a directory.
fn of_wrapper(name: &str) -> Option<ConfigTool> {
    /// Servers, readers and files.
    const HARMLESS: &str = "master server api exporter inventory log conf lock pid yml yaml json";
    let parts: Vec<_> = name.split(['-', '_', '.']).collect();
    let is_harmless =
        name.contains(['=', '@']) || HARMLESS.split(' ').any(|part| parts.contains(&part));
    of_name(name).filter(|_| parts.len() > 1 && !is_harmless)
}

fn of_name(name: &str) -> Option<ConfigTool> {
    name.split(['-', '_', '.', '@'])
        .find_map(|part| match part {
            "puppet" => Some(ConfigTool::Puppet),
            "chef" | "cinc" => Some(ConfigTool::Chef),
            "salt" => Some(ConfigTool::Salt),
            "ansible" => Some(ConfigTool::AnsiblePull),
            _ => None,
        })
}

fn of_process(line: &str) -> Vec<(ConfigTool, Trigger)> {
    let is_interpreter = |word: &&str| {
        ["sh", "bash", "dash"].contains(word)
            || word.starts_with('-')
            || word.starts_with("ruby")
            || word.contains("python")
    };
    let all = words(line);
    let command: Vec<_> = all.iter().copied().skip_while(is_interpreter).collect();
    // A cron job often sleeps or waits for a lock first. It goes on although its line is commented out.
    let waits =
        command.first() == Some(&"flock") || all.get(1) == Some(&"-c") && all.contains(&"sleep");
    let unclear = || {
        let mut names = command.iter().take(if waits { command.len() } else { 1 });
        Some((
            names.find_map(|name| of_wrapper(name))?,
            Trigger::UnclearRun,
        ))
    };
    let found = if waits {
        of_any_command(&command)
    } else {
        of_command(&command)
    };
    match found.or_else(unclear) {
        // Such an agent may have looked at the lock already.
        Some((tool, Trigger::PuppetAgent(_)))
            if has_option(&command, &["--onetime", "-o", "--test", "-t"]) =>
        {
            vec![(tool, AGENT), (tool, Trigger::Run)]
        }
        found => Vec::from_iter(found),
    }
}

/// Returns the file, and the words before a comment.
fn cron_words(found: &str) -> Option<(String, Vec<&str>)> {
    let (file, line) = found.split_once(':')?;
    Some((file.to_owned(), words(line.split('#').next()?)))
}

fn of_cron_line(found: &str) -> Option<(ConfigTool, Trigger)> {
    let (file, words) = cron_words(found)?;
    Some(match of_any_command(&words)? {
        agent @ (_, Trigger::PuppetAgent(_)) => agent,
        (tool, _) => (tool, Trigger::Cron(file)),
    })
}

fn of_cron_wrapper(found: &str) -> Option<(ConfigTool, Trigger)> {
    let (file, words) = cron_words(found)?;
    Some((
        words.into_iter().find_map(of_wrapper)?,
        Trigger::UnclearJob(file),
    ))
}

fn of_timer(line: &str) -> Option<(ConfigTool, Trigger)> {
    let unit = line.split_whitespace().next()?;
    Some((of_name(unit)?, Trigger::Timer(quoted(unit))))
}
