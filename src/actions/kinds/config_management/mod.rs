//! `config_management`: finds tools that would revert the changes of a session.

mod tools;

use std::collections::BTreeMap;

use futures_util::future::join_all;

use crate::{prelude::*, program::sh};
use hosts::{DiscardOutput, ProgramEnd, Run};
pub use tools::HostTools;
use tools::{ConfigTool, Trigger};

pub const SCRIPT: &str = include_str!("signs.sh");

fields! {
    /// Looks for Puppet, Chef, Salt and ansible-pull among the processes, cron jobs and systemd timers of a group. Without
    /// `paused`, it always passes. A tool that pushes its changes over ssh leaves no such sign.
    ///
    /// Outputs:
    /// - `found`: `yes` if one is active. `active` then names the tools and hosts, and `warning` adds how to pause them
    /// - `partial`: only if a host could not be searched fully
    /// - `rows`: a table with `tool`, `hosts` and `pause`. `how` has the same as lines, so that no command is cut off
    /// - `hint`: one line if none was found, otherwise empty
    /// - `reminder`: how to switch them on again, if there is one to switch on
    /// - `if_reverted`: for the step key of that name
    pub struct ConfigManagement {
        /// The group.
        pub among: String,
        /// True if it fails while a tool is active. Its message then says how to pause it.
        pub paused: bool = default,
    }
}

outputs! {
    struct Row {
        tool: String,
        hosts: String,
        pause: String,
    }

    pub struct ManagementOutputs {
        partial: Option<bool>,
        found: bool,
        active: Option<String>,
        warning: Option<String>,
        rows: Vec<Row>,
        how: String,
        hint: String,
        reminder: Option<String>,
        if_reverted: String,
    }
}

impl Spec for ConfigManagement {
    fn outputs(&self) -> OutputType {
        OutputType::of::<ManagementOutputs>()
    }

    fn describe(&self) -> String {
        format!(
            "search the processes, cron jobs and timers of the {} for Puppet, Chef, Salt and ansible-pull",
            self.among
        )
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit(&["among"], Reference::Group(&self.among));
    }
}

impl Probe for ConfigManagement {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let (names, run) = (
            context.hosts_of(&self.among),
            Run::new(sh(SCRIPT, &[]), context.time_left() / 2),
        );
        let search = async |name| {
            let host = context.for_host(name, context.env.host(name).ok()?);
            let ran = tokio::time::timeout(run.timeout, host.exec(&run, &DiscardOutput))
                .await
                .ok()?
                .ok()?;
            (ran.end == ProgramEnd::Exited(0))
                .then(|| HostTools::parse(&String::from_utf8_lossy(&ran.stdout)))
        };
        let found = join_all(names.iter().map(search)).await;
        let hosts: Vec<_> = names.iter().map(HostName::as_str).zip(found).collect();
        let report = self.judge(Self::report(&hosts));
        // The tool may be active on the host that did not answer.
        if self.paused
            && report.finding == Finding::Holds
            && hosts.iter().any(|(_, tools)| tools.is_none())
        {
            return Err(report.seen);
        }
        Ok(report)
    }
}

type HostsByTool<'a> = BTreeMap<(ConfigTool, Trigger), Vec<&'a str>>;

/// What to do, by a text such as `Puppet on s1, s2`.
fn to_do(
    tools: &HostsByTool<'_>,
    how: impl Fn(&Trigger) -> Option<String>,
) -> BTreeMap<String, Vec<String>> {
    let mut to_do = BTreeMap::<_, Vec<_>>::new();
    for ((tool, trigger), hosts) in tools {
        if let Some(text) = how(trigger) {
            to_do
                .entry(format!("{} on {}", tool.name(), hosts.join(", ")))
                .or_default()
                .push(text);
        }
    }
    to_do
}

/// Such as `Puppet on s1, s2 (COMMAND)`.
fn list(tools: &HostsByTool<'_>, how: impl Fn(&Trigger) -> Option<String>) -> Option<String> {
    let each = to_do(tools, how)
        .into_iter()
        .map(|(tool, texts)| format!("{tool} ({})", texts.join(", and ")));
    Some(each.joined(", ")).filter(|text| !text.is_empty())
}

impl ConfigManagement {
    /// Applies `paused` to a report.
    pub fn judge(&self, report: Report) -> Report {
        match ManagementOutputs::read(&report.outputs).warning {
            Some(warning) if self.paused => {
                Report::fails(text::words::capitalized(&warning) + ".").with_outputs(report.outputs)
            }
            _ => report,
        }
    }

    /// `None` is a host that could not be searched.
    pub fn report(hosts: &[(&str, Option<HostTools>)]) -> Report {
        let (mut active, mut to_resume) = (HostsByTool::new(), HostsByTool::new());
        let mut by_name = BTreeMap::<_, std::collections::BTreeSet<_>>::new();
        for (host, tools) in hosts
            .iter()
            .filter_map(|(host, tools)| Some((*host, tools.as_ref()?)))
        {
            for one in &tools.active {
                active.entry(one.clone()).or_default().push(host);
                by_name.entry(one.0).or_default().insert(host);
            }
            let disabled = tools
                .disabled_puppet
                .clone()
                .map(|agent| (ConfigTool::Puppet, agent));
            for one in tools.active.iter().cloned().chain(disabled) {
                to_resume.entry(one).or_default().push(host);
            }
        }
        let unread = hosts
            .iter()
            .filter(|(_, tools)| tools.as_ref().is_none_or(|tools| tools.is_partial));
        let unread = unread.map(|(host, _)| host).joined(", ");
        let unread = text_if(
            !unread.is_empty(),
            format!(" (NOT FULLY CHECKED: {unread})"),
        );
        let names = by_name
            .iter()
            .map(|(tool, hosts)| {
                let is_unclear = active
                    .keys()
                    .all(|(other, trigger)| other != tool || trigger.is_unclear());
                let doubt = text_if(is_unclear, " (an unclear sign)");
                format!("{} on {}{doubt}", tool.name(), hosts.iter().joined(", "))
            })
            .joined("; ");
        let pause = list(&active, |trigger| Some(trigger.pause()));
        let seen = match pause {
            Some(_) => format!("NOT PAUSED: {names}{unread}"),
            None => format!("no active Puppet, Chef, Salt or ansible-pull{unread}"),
        };
        let rows = active.iter().map(|((tool, trigger), hosts)| Row {
            tool: tool.name().to_owned(),
            hosts: hosts.join(", "),
            pause: trigger.pause(),
        });
        let how = to_do(&active, |trigger| Some(trigger.pause()))
            .into_iter()
            .map(|(tool, texts)| format!("{tool}:\n  {}", texts.join("\n  ")));
        let outputs = ManagementOutputs {
            how: how.joined("\n"),
            found: pause.is_some(),
            partial: (!unread.is_empty()).then_some(true),
            active: pause.as_ref().map(|_| names),
            rows: rows.collect(),
            hint: text_if(pause.is_none(), format!("No Puppet or similar tool was seen{unread}. If you have one, pause it until the end.")),
            reminder: list(&to_resume, Trigger::resume).map(|tools| format!("If you have paused it, switch on {tools}.")),
            if_reverted: match &pause {
                Some(tools) => format!("Configuration management has probably reverted a change. First pause {tools}."),
                None => "Configuration management, such as Puppet, or a colleague may have reverted a change. Stop that first.".to_owned(),
            },
            warning: pause.map(|tools| format!("configuration management can revert the changes of this run. Pause {tools}")),
        };
        Report::passes(seen).with_outputs(outputs.into())
    }
}
