//! Finds where a team's runbook reaches beyond its practice system. It reads only the text of the runbook.

use std::{collections::BTreeSet, net::IpAddr, path::Path};

use actions::kinds::Http;
use runbook::{
    describe::HostLookup,
    inventory::Inventory,
    kind::{Command, Kind, first_words, shell_words},
    model::{HostName, LOCAL, Runbook, Step, Target},
    template::render_known_kind,
    text::{ShellText, Text},
};
use text::compose::{JoinExt as _, text_if};

/// A shell runs these itself, and they change nothing.
const HARMLESS: [&str; 7] = ["cd", "echo", "printf", "test", "true", "false", "pwd"];
/// The next word after one of these begins a command, too.
const KEYWORDS: [&str; 9] = [
    "if", "then", "elif", "else", "while", "until", "do", "{", "!",
];

#[derive(Debug, Default)]
pub struct Outside {
    /// The addresses of other machines, each with whether a request to it may change something.
    requests: BTreeSet<(String, bool)>,
    /// The programs that changes run, unless they are files of the system.
    programs: BTreeSet<String>,
}

impl Outside {
    /// `dir` is the directory of the system in this inventory.
    pub fn of(runbook: &Runbook, inventory: &Inventory, dir: &Path) -> Self {
        let mut outside = Self::default();
        for step in runbook.all_steps().chain(&runbook.pause_steps) {
            let hosts = match &step.on {
                Target::Group(group) => inventory.hosts_of(group),
                Target::Local => vec![HostName::from(LOCAL)],
                Target::Host(_) => driver::cluster_identity::all_hosts(inventory)
                    .map(|host| host.name.clone())
                    .collect(),
            };
            for host in &hosts {
                let host = Some(host);
                for mut kind in all_kinds(step).cloned() {
                    render_known_kind(&mut kind, &HostLookup { inventory, host });
                    outside.add(&kind, runbook, dir);
                }
            }
        }
        outside
    }

    fn add(&mut self, kind: &Kind, runbook: &Runbook, dir: &Path) {
        let changes = !kind.is_read_only();
        let mut urls = Vec::from_iter(kind.get::<Http>().map(|http| http.url.as_str()));
        if let Some(command) = kind.get::<Command>() {
            let script = (command.script.iter()).filter_map(|name| runbook.scripts.get(name));
            let script = script.map(String::as_str);
            let args = command.args.iter().map(Text::as_str);
            let texts = command.all_texts().chain(args).chain(script.clone());
            let words = texts.flat_map(shell_words);
            urls.extend(words.filter(|word| word.starts_with("http") && word.contains("://")));
            let lines = command.shell.iter().map(ShellText::as_str).chain(script);
            let programs = lines
                .flat_map(programs_of)
                .chain(command.argv.first().map(ToString::to_string));
            (self.programs).extend(programs.filter(|name| changes && is_outside(name, dir)));
        }
        urls.retain(|url| !is_on_this_machine(url));
        let requests = urls.into_iter().map(|url| (without_secrets(url), changes));
        self.requests.extend(requests);
    }

    pub fn changing_requests(&self) -> Vec<&str> {
        let changing = self.requests.iter().filter(|(_, changes)| *changes);
        changing.map(|(url, _)| url.as_str()).collect()
    }

    pub fn notes(&self) -> impl Iterator<Item = String> {
        let requests = (self.requests.iter())
            .map(|(url, changes)| format!("{url}{}", text_if(*changes, " (a CHANGE)")));
        let notes = [
            (
                "sends real requests to other machines",
                requests.joined(", "),
            ),
            (
                "makes changes with programs from outside its directory",
                self.programs.iter().joined(", "),
            ),
        ];
        let notes = notes.into_iter().filter(|(_, list)| !list.is_empty());
        notes.map(|(what, list)| format!("this practice {what}: {list}"))
    }
}

fn all_kinds(step: &Step) -> impl Iterator<Item = &Kind> {
    let undo = step.undo.actions().iter().map(|action| &action.kind);
    let offer = step.offer.iter().map(|offer| &offer.kind);
    let watch = step.watch.iter().map(|watch| &watch.kind);
    let kinds = step.kinds().chain(step.guards()).chain(&step.explain);
    kinds.chain(undo).chain(offer).chain(watch)
}

fn programs_of(script: &str) -> Vec<String> {
    let words = script.split_inclusive(char::is_whitespace).map(|word| {
        if KEYWORDS.contains(&word.trim()) {
            "\n"
        } else {
            word
        }
    });
    let script = words.collect::<String>().replace("$(", "\n");
    first_words(&script)
        .into_iter()
        .map(str::to_owned)
        .collect()
}

/// A word that is no program here, such as a function, does not count.
fn is_outside(program: &str, dir: &Path) -> bool {
    if program.contains('/') {
        return program.starts_with('/') && !Path::new(program).starts_with(dir);
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    !HARMLESS.contains(&program)
        && std::env::split_paths(&path).any(|dir| dir.join(program).is_file())
}

/// An address that only the run will know can be anywhere.
fn is_on_this_machine(url: &str) -> bool {
    let address = without_secrets(url);
    let host_and_port = address.split('/').nth(2).unwrap_or_default();
    let host = match host_and_port.strip_prefix('[') {
        Some(rest) => rest.split(']').next(),
        None => host_and_port.split(':').next(),
    };
    host.is_some_and(|host| {
        host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
    })
}

/// Keeps the scheme and the server: a password or a token can be in any other part.
fn without_secrets(url: &str) -> String {
    let Some((scheme, rest)) = url.split_once("://") else {
        return url.to_owned();
    };
    let server = rest.split(['/', '?', '#']).next().unwrap_or_default();
    format!(
        "{scheme}://{}",
        server.rsplit('@').next().unwrap_or_default()
    )
}
