//! Finds inventory values that a later step could not read, before anything is started.
//!
//! Each value is parsed as in the step that needs it, for every host where that step may run. Only the
//! operator's own credential files are read, and no request is sent. Values that depend on results of earlier
//! steps are checked later.

use std::collections::{BTreeMap, BTreeSet};

use reqwest::Url;

use super::{
    aurora::log_source::{JOURNAL, ZONE_VAR},
    reach::{client_options, digest_of},
};
use crate::kinds::{
    Files, Master, Port, Process, Service, Typed, Vars, port::address, typed,
    zookeeper::NO_ENSEMBLE,
};
use ::aurora::{
    ensemble::{Ensemble, path_fault},
    flags::MasterAddress,
    version::AuroraVersion,
};
use hosts::Hosts;
use runbook::{
    Mode,
    inventory::{Inventory, OnHost, Password},
    kind::{Format, Kind},
    model::{Condition, GroupName, HostName, LOCAL, Runbook, Step, Target},
    problem::DocPath,
    template::{self, Name},
    text::{Slot, Text},
};

/// An unreadable value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unreadable {
    /// Its path in the inventory.
    pub path: DocPath,
    /// The problem, and what to write instead.
    pub why: String,
    /// Title of the first step that needs the value, if a step does.
    pub step: Option<String>,
}

/// Returns all values that the steps of a runbook or the scheduler client could not read.
pub fn unreadable(runbook: &Runbook, inventory: &Inventory, mode: Mode) -> Vec<Unreadable> {
    let mut found = zones(inventory);
    let mut asks_zookeeper = false;
    for (_, step) in runbook.steps() {
        for host in hosts_of(runbook, inventory, step) {
            let names = OnHost {
                inventory,
                host: &host,
            };
            if !applies(step.when.as_ref(), mode, &names) {
                continue;
            }
            let actions = step
                .actions
                .iter()
                .filter(|action| applies(action.when.as_ref(), mode, &names))
                .map(|action| &action.kind);
            let gates = step
                .gates
                .iter()
                .filter(|gate| applies(gate.when.as_ref(), mode, &names))
                .map(|gate| &gate.kind);
            for kind in actions.chain(gates).chain(&step.guard) {
                let mut rendered = kind.clone();
                template::render_known_kind(&mut rendered, &names);
                found.extend(unseen_process(&rendered, inventory, step));
                found.extend(status_of_nothing(&rendered, inventory, step));
                let (before, after) = (texts_of(kind), texts_of(&rendered));
                for Wrong { value, why } in wrong(&rendered, inventory, &mut asks_zookeeper) {
                    let mut of_it = before
                        .iter()
                        .zip(&after)
                        .filter(|(_, text)| **text == value);
                    let path = of_it.find_map(|(text, _)| whose(text, inventory, &host));
                    found.extend(path.map(|path| Unreadable {
                        path,
                        why,
                        step: Some(step.title.clone()),
                    }));
                }
            }
        }
    }
    found.extend(credentials(inventory, asks_zookeeper));
    found.extend(moved_with_backups(runbook, inventory));
    found.extend(real_masters(runbook, inventory));
    found.extend(shared_addresses(runbook, inventory));
    let mut seen = BTreeSet::new();
    found.retain(|one| seen.insert(one.path.clone()));
    found
}

/// Returns whether a condition is true, or may still become true.
fn applies(when: Option<&Condition>, mode: Mode, names: &OnHost<'_>) -> bool {
    when.is_none_or(|when| template::holds(when, mode, names).unwrap_or(true))
}

/// Finds backup directories inside a directory that a step renames: the backups would no longer be found.
fn moved_with_backups(runbook: &Runbook, inventory: &Inventory) -> Vec<Unreadable> {
    let (mut moved, mut dirs) = (Vec::new(), Vec::new());
    for (_, step) in runbook.steps() {
        for action in &step.actions {
            if let Typed::Files(Files::MoveAside { path, .. }) = typed(&action.kind) {
                moved.push((step, path));
            } else if let Typed::Backups(asked) = typed(&action.kind) {
                dirs.push(&asked.dir);
            }
        }
    }
    let mut found = Vec::new();
    for (step, moved) in moved {
        for host in hosts_of(runbook, inventory, step) {
            let names = OnHost {
                inventory,
                host: &host,
            };
            let Some(outer) = template::render(moved, &names)
                .ok()
                .filter(|outer| top(outer.trim()).is_none())
            else {
                continue;
            };
            let outer = format!("{}/", outer.trim().trim_end_matches('/'));
            let within = dirs.iter().filter(|dir| {
                template::render(dir, &names).is_ok_and(|dir| {
                    format!("{}/", dir.trim().trim_end_matches('/')).starts_with(&outer)
                })
            });
            found.extend(within.filter_map(|dir| {
                let why = format!(
                    "this directory is in {outer}, which is renamed before the backups are read: copy the backups to \
                     another place, and enter that path"
                );
                Some(Unreadable { path: whose(dir.as_str(), inventory, &host)?, why, step: Some(step.title.clone()) })
            }));
        }
    }
    found
}

/// Finds addresses that must have no master, but are those of the real master. Isolated schedulers would
/// connect to it.
fn real_masters(runbook: &Runbook, inventory: &Inventory) -> Vec<Unreadable> {
    let (mut none, mut real) = (Vec::new(), BTreeSet::new());
    for (_, step) in runbook.steps() {
        for host in hosts_of(runbook, inventory, step) {
            let names = OnHost {
                inventory,
                host: &host,
            };
            for kind in step
                .guard
                .iter()
                .chain(step.gates.iter().map(|gate| &gate.kind))
            {
                let (Typed::Port(Port::NoMasterAt(at) | Port::MasterAt(at))
                | Typed::Master(Master { url: at, .. })) = typed(kind)
                else {
                    continue;
                };
                let masters = template::render(at, &names)
                    .ok()
                    .map(|text| masters_at(text.trim()));
                if matches!(typed(kind), Typed::Port(Port::NoMasterAt(_))) {
                    none.push((step, at, host.clone(), masters));
                } else {
                    real.extend(masters.into_iter().flatten());
                }
            }
        }
    }
    let reached = none.into_iter().filter_map(|(step, at, host, masters)| {
        let master = masters?.into_iter().find(|master| real.contains(master))?;
        let why = format!(
            "{master} is the real Mesos master: a scheduler with an empty log would connect to it and kill every \
             task. Enter an address where nothing answers, such as zk://localhost:1111/mesos/master"
        );
        Some(Unreadable { path: whose(at.as_str(), inventory, &host)?, why, step: Some(step.title.clone()) })
    });
    reached.collect()
}

/// Returns each place where an address, or a comma-separated list, leads to a master.
fn masters_at(text: &str) -> Vec<String> {
    match MasterAddress::parse(text) {
        Ok(MasterAddress::ZooKeeper { hosts, path }) => hosts
            .iter()
            .map(|host| format!("{host}{}", path.trim_end_matches('/')))
            .collect(),
        Ok(MasterAddress::Direct(at)) => vec![at.to_string()],
        Ok(MasterAddress::File(_)) => Vec::new(),
        Err(_) => {
            let urls = text
                .split(',')
                .filter_map(|one| Url::parse(one.trim()).ok());
            urls.filter_map(|url| {
                Some(format!(
                    "{}:{}",
                    url.host_str()?,
                    url.port_or_known_default()?
                ))
            })
            .collect()
        }
    }
}

/// Finds addresses that two hosts of a group share: a check of one host would describe the other.
fn shared_addresses(runbook: &Runbook, inventory: &Inventory) -> Vec<Unreadable> {
    let mut found = Vec::new();
    for (_, step) in runbook.steps() {
        let Target::Group(group) = &step.on else {
            continue;
        };
        for gate in &step.gates {
            let (Typed::Port(Port::Open(at) | Port::Closed(at))
            | Typed::Vars(Vars { url: at, .. })) = typed(&gate.kind)
            else {
                continue;
            };
            let mut known: BTreeMap<String, HostName> = BTreeMap::new();
            for host in inventory.hosts_of(group) {
                let Ok(value) = template::render(
                    at,
                    &OnHost {
                        inventory,
                        host: &host,
                    },
                ) else {
                    continue;
                };
                let Some(first) = known.insert(value.trim().to_owned(), host.clone()) else {
                    continue;
                };
                let why =
                    format!("`{value}` is also the address of {first}: each host needs its own");
                // If the whole group has the same value, it is intentional.
                let path = whose(at.as_str(), inventory, &host)
                    .filter(|path| path.to_string().contains(".hosts["));
                found.extend(path.map(|path| Unreadable {
                    path,
                    why,
                    step: Some(step.title.clone()),
                }));
            }
        }
    }
    found
}

/// Finds a service whose process cannot be identified, although a step checks whether it runs.
fn unseen_process(kind: &Kind, inventory: &Inventory, step: &Step) -> Option<Unreadable> {
    let Typed::Process(
        Process::Present(name)
        | Process::Absent(name)
        | Process::AbsentEverywhere { service: name, .. },
    ) = typed(kind)
    else {
        return None;
    };
    let service = inventory.services.get(name.as_str())?;
    (service.matches.is_none() && service.pid_file.is_none()).then(|| Unreadable {
        path: DocPath::root().key("services").key(name.as_str()),
        why: "nothing identifies its process: set `matches` to a text that only its command line contains, or set \
              `pid_file`"
            .to_owned(),
        step: Some(step.title.clone()),
    })
}

/// Finds a service whose status command always succeeds: after a stop it would still seem to run.
fn status_of_nothing(kind: &Kind, inventory: &Inventory, step: &Step) -> Option<Unreadable> {
    let Typed::Service(Service::Running(name) | Service::Stopped(name)) = typed(kind) else {
        return None;
    };
    let service = inventory
        .services
        .get(name.as_str())
        .filter(|service| service.managed.is_none())?;
    let argv: Vec<&str> = service.status.iter().map(Text::as_str).collect();
    always_succeeds(&argv).then(|| Unreadable {
        path: DocPath::root().key("services").key(name.as_str()).key("status"),
        why: format!(
            "`{}` exits with 0 whether {name} runs or not: enter a command that exits with 3 if it does not run",
            argv.join(" ")
        ),
        step: Some(step.title.clone()),
    })
}

/// Programs that always exit with 0.
const CONTENT: [&str; 11] = [
    "true", ":", "echo", "printf", "date", "hostname", "uptime", "whoami", "id", "sleep", "ps",
];
/// Programs that run another program.
const WRAPPERS: [&str; 5] = ["sudo", "env", "nice", "exec", "command"];

/// Returns whether a command obviously always exits with 0.
fn always_succeeds(argv: &[&str]) -> bool {
    let mut words = argv.iter().copied().skip_while(|word| {
        WRAPPERS.contains(&word.rsplit('/').next().unwrap_or_default())
            || word.starts_with('-')
            || word.contains('=')
    });
    let program = words
        .next()
        .map(|word| word.rsplit('/').next().unwrap_or_default())
        .unwrap_or_default();
    if !matches!(program, "sh" | "bash" | "dash" | "ash" | "ksh" | "zsh") {
        return CONTENT.contains(&program);
    }
    let script = words
        .skip_while(|word| !(word.starts_with('-') && word.ends_with('c')))
        .nth(1)
        .unwrap_or_default();
    let script = script.trim().trim_end_matches(';');
    // `grep` finds its own process.
    let finds_itself = script.contains("ps ")
        && script.contains("grep ")
        && !script.contains("-v")
        && !script.contains('[');
    let (before, last) = script
        .rsplit_once([';', '\n', '&', '|'])
        .unwrap_or(("", script));
    let last_words: Vec<&str> = last.split_whitespace().collect();
    let content = matches!(last_words.as_slice(), ["exit", "0"])
        || !last_words.is_empty() && always_succeeds(&last_words);
    // A command after `&&` only runs if the one before it succeeds.
    content && !before.ends_with('&') || finds_itself
}

/// Returns the hosts where a step may run. If the host is chosen during the session, all hosts are possible.
fn hosts_of(runbook: &Runbook, inventory: &Inventory, step: &Step) -> Vec<HostName> {
    match &step.on {
        Target::Local => vec![HostName::from(LOCAL)],
        Target::Group(group) => inventory.hosts_of(group),
        Target::Host(_) => runbook
            .needs
            .groups
            .keys()
            .flat_map(|group| inventory.hosts_of(group))
            .collect(),
    }
}

fn texts_of(kind: &Kind) -> Vec<String> {
    let mut texts = Vec::new();
    kind.clone().texts(&mut |slot| {
        texts.push(match slot {
            Slot::Plain(text) | Slot::Private(text) => text.0.clone(),
            Slot::Shell(text) => text.as_str().to_owned(),
        });
    });
    texts
}

/// Returns the path of a text's value; `None` if parts of it do not come from the inventory.
fn whose(text: &str, inventory: &Inventory, host: &HostName) -> Option<DocPath> {
    let names = template::names(text).ok()?;
    let paths: Option<Vec<DocPath>> = names
        .iter()
        .map(|name| place_of(name, inventory, host))
        .collect();
    paths?.into_iter().next()
}

fn place_of(name: &Name, inventory: &Inventory, host: &HostName) -> Option<DocPath> {
    match name.parts().as_slice() {
        ["cluster", var] => inventory.vars.contains_key(*var).then(|| of_cluster(var)),
        ["host", var] => place_of_var(inventory, host, var),
        _ => None,
    }
}

fn of_cluster(var: &str) -> DocPath {
    DocPath::root().key("cluster").key("vars").key(var)
}

/// Returns the path of a host's variable: at the host, its group or the cluster.
fn place_of_var(inventory: &Inventory, host: &HostName, var: &str) -> Option<DocPath> {
    if let Some((name, group, entry)) = inventory.host(host) {
        let path = DocPath::root().key("groups").key(name.as_str());
        if entry.vars.contains_key(var) {
            let at = group.hosts.iter().position(|known| known.name == *host)?;
            return Some(path.key("hosts").index(at).key("vars").key(var));
        }
        if group.vars.contains_key(var) {
            return Some(path.key("vars").key(var));
        }
    }
    inventory.vars.contains_key(var).then(|| of_cluster(var))
}

fn zones(inventory: &Inventory) -> Vec<Unreadable> {
    let hosts = inventory.groups.values().flat_map(|group| &group.hosts);
    let wrong = hosts.filter_map(|host| {
        let text = inventory.host_text(&host.name, ZONE_VAR)?;
        let why = text::units::zone::read(&text).err()?;
        Some(Unreadable {
            path: place_of_var(inventory, &host.name, ZONE_VAR)?,
            why,
            step: None,
        })
    });
    wrong.collect()
}

/// Finds credentials that cannot be read on this machine.
fn credentials(inventory: &Inventory, asks_zookeeper: bool) -> Vec<Unreadable> {
    let cluster = DocPath::root().key("cluster");
    let api = client_options(&inventory.api, &Hosts::new(inventory, None))
        .err()
        .map(|error| {
            let (key, hint) = match &inventory.api.password {
                Some(Password::File(file)) if !file.starts_with('/') => {
                    ("password", ": enter the complete path, starting with /")
                }
                Some(_) => ("password", ""),
                None => ("ca_file", ""),
            };
            Unreadable {
                path: cluster.key("api").key(key),
                why: format!("{error}{hint}"),
                step: None,
            }
        });
    let zookeeper = digest_of(inventory)
        .err()
        .filter(|_| asks_zookeeper)
        .map(|error| Unreadable {
            path: cluster.key("zookeeper_auth"),
            why: error.to_string(),
            step: None,
        });
    api.into_iter().chain(zookeeper).collect()
}

/// An expanded value that its kind cannot read.
struct Wrong {
    value: String,
    why: String,
}

/// Returns the values that a kind cannot read. Sets `asks_zookeeper` if it needs ZooKeeper.
fn wrong(kind: &Kind, inventory: &Inventory, asks_zookeeper: &mut bool) -> Vec<Wrong> {
    let mut found = Vec::new();
    kind.formats(&mut |text, format| {
        // Commands define the meaning of the file name.
        let by_commands = inventory
            .services
            .values()
            .any(|service| service.flags.is_some());
        if by_commands && matches!(format, Format::FlagsFile) {
            return;
        }
        let mut node = None;
        if let Format::ZooKeeper(path) = format {
            if matches!(text.as_str().trim(), "" | NO_ENSEMBLE) {
                return;
            }
            *asks_zookeeper = true;
            node = path;
        }
        found.extend(fault(text, format, inventory));
        found.extend(node.and_then(|path| {
            let node = path.as_str().trim();
            Wrong::of(path, path_fault(node).map(|why| format!("`{node}`: {why}")))
        }));
    });
    found
}

impl Wrong {
    fn of(text: &Text, why: Option<String>) -> Option<Self> {
        let why = why.or_else(|| around(text.as_str()))?;
        Some(Self {
            value: text.0.clone(),
            why,
        })
    }
}

/// Describes what is wrong with a text, if anything.
fn fault(text: &Text, format: Format<'_>, inventory: &Inventory) -> Option<Wrong> {
    let value = text.as_str().trim();
    let why = match format {
        Format::Url => url(value),
        Format::MasterUrls => masters(value),
        Format::MasterAddress => MasterAddress::parse(value)
            .err()
            .map(|error| error.to_string()),
        Format::Port => port(value),
        Format::Log if value.starts_with(JOURNAL) => None,
        Format::Path | Format::Log | Format::FlagsFile => path(value),
        Format::OwnDirectory => path(value).or_else(|| top(value)),
        Format::Release => release(value),
        Format::Quorum(group) => count(value)
            .or_else(|| no_quorum(value, inventory.hosts_of(&GroupName::from(group?)).len())),
        Format::ZooKeeper(_) => value
            .parse::<Ensemble>()
            .err()
            .map(|error| error.to_string()),
    };
    Wrong::of(text, why)
}

fn count(text: &str) -> Option<String> {
    let fits = text.parse::<usize>().is_ok_and(|count| count > 0);
    (!fits).then(|| {
        format!("`{text}` is not a number: enter how many replicas have to vote, for example 2")
    })
}

/// Checks that the quorum can be reached and that there cannot be two.
fn no_quorum(text: &str, hosts: usize) -> Option<String> {
    let quorum: usize = text.parse().ok()?;
    let right = hosts / 2 + 1;
    let flag = "as in -native_log_quorum_size";
    // A single scheduler in the inventory is enough for a check.
    if quorum > hosts && hosts > 1 {
        Some(format!(
            "a quorum of {quorum} is not possible with {hosts} schedulers in the inventory: add the missing \
             schedulers, or enter {right}, {flag}"
        ))
    } else {
        (quorum * 2 <= hosts).then(|| {
            format!(
                "{quorum} of {hosts} replicas are not a majority, so two halves could both write: enter {right}, {flag}"
            )
        })
    }
}

fn release(text: &str) -> Option<String> {
    let version = AuroraVersion::parse(text).filter(|version| !version.is_far_beyond_the_newest());
    if let Some(release) = text
        .trim()
        .strip_prefix(['v', 'V'])
        .filter(|_| version.is_some())
    {
        return Some(format!("`{text}` is the name of a tag: enter {release}"));
    }
    if version
        .as_ref()
        .is_some_and(AuroraVersion::is_before_the_first)
    {
        // Without quotes, 0.20 is a number and loses its last zero.
        return Some(format!(
            "`{text}` is not an Aurora release: enter it completely, for example 0.{}0.0",
            text.trim_start_matches("0.")
        ));
    }
    version
        .is_none()
        .then(|| format!("`{text}` is not an Aurora release: enter it like 0.22.0"))
}

fn path(text: &str) -> Option<String> {
    if text.contains(['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}']) {
        return Some(format!(
            "`{text}` contains typographic quotation marks: remove them"
        ));
    }
    if text.contains(['*', '?']) {
        return Some(format!("`{text}` is a pattern: enter one path"));
    }
    (!text.starts_with('/'))
        .then(|| format!("`{text}` does not begin with /: enter the complete path"))
}

/// A renamed directory must belong to a single program.
fn top(text: &str) -> Option<String> {
    let parts = text.split('/').filter(|part| !part.is_empty()).count();
    (parts < 2).then(|| {
        format!(
            "`{text}` would be renamed as a whole: enter the directory that contains only the log"
        )
    })
}

/// Spaces and line ends around a path belong to it, but are invisible.
fn around(text: &str) -> Option<String> {
    let inner = text.trim();
    let hidden = inner.starts_with('/') && inner != text;
    hidden
        .then(|| format!("`{inner}` has an invisible space or line end before or after it: enter it again, in quotes"))
}

fn port(text: &str) -> Option<String> {
    address(text)
        .is_none()
        .then(|| format!("`{text}` is not an address with a port: enter it like s1:8081"))
}

fn url(text: &str) -> Option<String> {
    let fits = Url::parse(text)
        .is_ok_and(|url| matches!(url.scheme(), "http" | "https") && url.host_str().is_some());
    (!fits).then(|| format!("`{text}` is not a web address: enter it like http://s1:8081"))
}

/// Checks a comma-separated list of addresses.
fn masters(text: &str) -> Option<String> {
    text.split(',').map(str::trim).find_map(|one| {
        let page = ["/state", "/state.json"]
            .into_iter()
            .find(|page| one.trim_end_matches('/').ends_with(page));
        url(one)
            .or_else(|| page.map(|page| format!("`{one}` is a page of the master: remove {page}")))
    })
}

#[cfg(test)]
mod tests {
    use super::always_succeeds;

    #[test]
    fn a_status_that_always_succeeds_is_known_by_its_text() {
        for (argv, wanted) in [
            (&["true"][..], true),
            (&["/bin/true"], true),
            (&["sudo", "-n", "true"], true),
            (&["echo", "ok"], true),
            (&["sh", "-c", "exit 0"], true),
            (&["sh", "-c", "service aurora status || true"], true),
            (&["sh", "-c", "service aurora status; true"], true),
            (&["bash", "-ec", "ps aux | grep aurora"], true),
            (&["sh", "-c", "service aurora status && true"], false),
            (&["sh", "-c", "ps aux | grep '[a]urora'"], false),
            (&["sh", "-c", "exit 3"], false),
            (&["false"], false),
            (
                &["/opt/firstlight", "practice", "service", "status", "s1"],
                false,
            ),
            (&["systemctl", "is-active", "aurora"], false),
            (&["kill", "-0", "77"], false),
        ] {
            assert_eq!(always_succeeds(argv), wanted, "{argv:?}");
        }
    }
}
