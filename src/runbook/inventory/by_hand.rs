//! The commands that an engineer types on a host instead of Firstlight: the inventory's commands with the host's own
//! values, and with sudo if the inventory uses it.

use serde_json::Value;

use super::{Inventory, ManagedService, Reach, ServiceManager, SshReach};
use crate::{
    model::HostName,
    template::{self, Lookup, LookupError},
};
use text::shell::shell_quote;

/// The actions on a service for which there is a command to type.
pub const SERVICE_VERBS: [&str; 5] = ["start", "stop", "hold", "release", "start_held"];

/// The values of names in the inventory's texts, for one host.
#[derive(Debug, Clone, Copy)]
pub struct HostVars<'a> {
    pub inventory: &'a Inventory,
    pub host: &'a HostName,
}

impl Lookup for HostVars<'_> {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        let value = match path {
            ["cluster", name] => self.inventory.cluster_var(name),
            ["host", name] => self.inventory.host_var(self.host, name),
            _ => None,
        };
        value.ok_or(LookupError::Undefined)
    }
}

impl Inventory {
    /// Returns the lines that do one of [`SERVICE_VERBS`] to a service on a host, or `None` if the inventory has no
    /// such service.
    pub fn service_command_lines(
        &self,
        host: &HostName,
        service: &str,
        verb: &str,
    ) -> Option<String> {
        let vars = HostVars {
            inventory: self,
            host,
        };
        let templates = self.services.get(service)?;
        let sudo = match self
            .ssh_reach(&host.0)
            .and_then(|reach| reach.sudo.as_deref())
        {
            Some("root") => "sudo ".to_owned(),
            Some(user) => format!("sudo -u {user} "),
            None => String::new(),
        };
        let (words, no_command) = match verb {
            "start_held" if templates.runs_held() => {
                let lines = ["release", "start", "hold"]
                    .into_iter()
                    .map(|verb| self.service_command_lines(host, service, verb));
                return Some(lines.collect::<Option<Vec<_>>>()?.join("\n"));
            }
            "start" | "start_held" => (&templates.start, ""),
            "stop" => (&templates.stop, ""),
            "hold" => (
                &templates.hold,
                "no command can block its start: ask everyone not to start it",
            ),
            "release" => (&templates.release, "no command has blocked its start"),
            _ => return None,
        };
        if let (Some(managed), "hold" | "release") = (&templates.managed, verb)
            && let Some(file) = managed.start_block_file()
        {
            let file = template::render_known(&file, &vars);
            return Some(start_block_lines(managed, verb == "hold", &file, &sudo));
        }
        if words.is_empty() {
            // As a separate line, a shell reads this as a comment.
            return Some(format!("# {service}: {no_command}"));
        }
        let words: Vec<String> = words
            .iter()
            .map(|word| template::render_known(word, &vars))
            .collect();
        let line = shlex::try_join(words.iter().map(String::as_str));
        Some(sudo + &line.unwrap_or_else(|_| words.join(" ")))
    }

    /// Replaces the names of hosts after `ssh` and `scp` with their real destinations, and adds the options that this
    /// inventory needs. The names in an inventory are not always names that ssh knows.
    pub fn resolve_ssh_destinations(&self, lines: &str) -> String {
        let lines = lines
            .split('\n')
            .map(|line| self.resolve_line_destinations(line));
        lines.collect::<Vec<_>>().join("\n")
    }

    fn resolve_line_destinations(&self, line: &str) -> String {
        let mut program = "";
        let words = line.split(' ').map(|word| {
            let destination = match program {
                "ssh" => self.ssh_destination(word),
                "scp" => self.scp_destination(word).or_else(|| {
                    Some(
                        word.strip_prefix(crate::model::LOCAL)?
                            .strip_prefix(':')?
                            .to_owned(),
                    )
                }),
                _ => None,
            };
            match word {
                "ssh" | "scp" => program = word,
                "&&" | "||" | "|" => program = "",
                // The rest is a command for that host.
                _ if program == "ssh" && !word.starts_with('-') => program = "",
                _ => {}
            }
            match (word, &self.ssh.config) {
                ("scp", Some(config)) => format!("scp -F {}", shell_quote(config)),
                _ => destination.unwrap_or_else(|| word.to_owned()),
            }
        });
        words.collect::<Vec<_>>().join(" ")
    }

    fn ssh_reach(&self, name: &str) -> Option<&SshReach> {
        match &self.host(&HostName::from(name))?.2.reach {
            Reach::Ssh(reach) => Some(reach),
            Reach::Local => None,
        }
    }

    fn ssh_destination(&self, name: &str) -> Option<String> {
        let reach = self.ssh_reach(name)?;
        let config = self.ssh.config.as_ref();
        let config =
            config.map_or_else(String::new, |config| format!("-F {} ", shell_quote(config)));
        let port = reach
            .port
            .map_or_else(String::new, |port| format!("-p {port} "));
        Some(format!("{config}{port}{}", reach.to))
    }

    /// Replaces the name in `NAME:PATH`. A port needs the form of a URL.
    fn scp_destination(&self, word: &str) -> Option<String> {
        let (name, path) = word.split_once(':')?;
        let reach = self.ssh_reach(name)?;
        Some(match reach.port {
            Some(port) => format!("scp://{}:{port}/{path}", reach.to),
            None => format!("{}:{path}", reach.to),
        })
    }
}

/// Returns the lines that block or unblock a start with a file.
fn start_block_lines(managed: &ManagedService, hold: bool, file: &str, sudo: &str) -> String {
    let reload = managed
        .reload_command()
        .iter()
        .map(|word| shell_quote(word.as_str()))
        .collect::<Vec<_>>()
        .join(" ");
    let dir = shell_quote(file.rsplit_once('/').map_or("/", |(dir, _)| dir));
    let file = shell_quote(file);
    match (managed.manager, hold) {
        // Every systemd version knows this condition, but assertions only since version 218. A runtime mask would not
        // work, because a unit in /etc is stronger.
        (ServiceManager::Systemd, true) => format!(
            "{sudo}mkdir -p {dir}\nprintf '[Unit]\\nConditionPathExists=/held\\n' | {sudo}tee {file}\n{sudo}{reload}"
        ),
        (ServiceManager::Systemd, false) => format!("{sudo}rm {file}\n{sudo}{reload}"),
        (ServiceManager::Upstart, true) => format!("echo manual | {sudo}tee -a {file}"),
        (ServiceManager::Upstart, false) => format!("{sudo}sed -i /^manual/d {file}"),
        (_, true) => format!("{sudo}touch {file}"),
        (_, false) => format!("{sudo}rm {file}"),
    }
}

#[cfg(test)]
mod tests {
    use crate::inventory::load_inventory;

    #[test]
    fn host_names_in_commands_become_ssh_destinations() {
        let text = "format: 1\ncluster: { name: west }\nssh: { config: /etc/my config }\ngroups:\n  schedulers:\n    hosts:\n      - { \
                    name: s1, reach: { ssh: { to: ops@one.example, port: 2222 } } }\n      - { name: s2, reach: { ssh: { to: two } } \
                    }\n      - { name: s3, reach: local }\n";
        let inventory = load_inventory("west.yaml", text.as_bytes()).unwrap();
        for (typed, destination) in [
            (
                "mkdir s1 && ssh s1 \"tar s2\" | ssh s2 cat",
                "mkdir s1 && ssh -F '/etc/my config' -p 2222 ops@one.example \"tar s2\" | ssh -F '/etc/my config' two cat",
            ),
            (
                "scp s2:/a s1:/b\nssh s3 ls s1",
                "scp -F '/etc/my config' two:/a scp://ops@one.example:2222//b\nssh s3 ls s1",
            ),
            ("ls s1", "ls s1"),
        ] {
            assert_eq!(inventory.resolve_ssh_destinations(typed), destination);
        }
    }
}
