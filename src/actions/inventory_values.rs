//! Finds inventory values that a later step could not read, before anything is started.
//!
//! Each value is parsed as in the step that needs it, for every host where that step may run. Only the
//! operator's own credential files are read, and no request is sent. Values that depend on results of earlier
//! steps are checked later.

use std::collections::{BTreeMap, BTreeSet};

use reqwest::Url;

use crate::{
    credentials::zookeeper_credentials,
    environment::all_host_names,
    kinds::{Port, Process, Service, kind_lists, port::parse_address, zookeeper::NO_ENSEMBLE},
    wording::error_text,
};
use runbook::{
    Mode,
    inventory::{HostVars, Inventory},
    kind::{Kind, ValueFormat, file_name},
    model::{Condition, GroupName, HostName, LOCAL, Runbook, Step, Target},
    problem::DocPath,
    template::{self, PlaceholderName},
    text::Text,
};
use text::units::{
    ensemble::{Ensemble, path_problem},
    master_address::MasterAddress,
};

/// An unreadable value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InvalidValue {
    /// Its path in the inventory.
    pub path: DocPath,
    /// The problem, and what to write instead.
    pub why: String,
    /// Title of the first step that needs the value, if a step does.
    pub step: Option<String>,
}

impl InvalidValue {
    pub fn new(path: DocPath, why: impl Into<String>, step: Option<&Step>) -> Self {
        Self {
            path,
            why: why.into(),
            step: step.map(|step| step.title.clone()),
        }
    }
}

/// A step on one of the hosts where it may run.
pub struct StepOnHost<'a> {
    inventory: &'a Inventory,
    pub step: &'a Step,
    host: HostName,
}

impl StepOnHost<'_> {
    fn lookup(&self) -> HostVars<'_> {
        HostVars {
            inventory: self.inventory,
            host: &self.host,
        }
    }

    pub fn render(&self, text: &Text) -> Option<String> {
        template::render(text, &self.lookup()).ok()
    }

    /// Returns whether a condition is true, or may still become true.
    fn applies(&self, when: Option<&Condition>, mode: Mode) -> bool {
        when.is_none_or(|when| template::evaluate(when, mode, &self.lookup()).unwrap_or(true))
    }

    /// Reports the first value in a text; `None` if parts of the text do not come from the inventory.
    pub fn problem_in(&self, text: &str, why: &str) -> Option<InvalidValue> {
        let names = template::names(text).ok()?;
        let paths = names
            .iter()
            .map(|name| inventory_path(name, self.inventory, &self.host));
        let first = paths.collect::<Option<Vec<_>>>()?.into_iter().next()?;
        Some(InvalidValue::new(first, why, Some(self.step)))
    }
}

/// Returns all values that the steps of a runbook or the scheduler client could not read.
pub fn find_invalid_values(
    runbook: &Runbook,
    inventory: &Inventory,
    mode: Mode,
) -> Vec<InvalidValue> {
    let mut rows = Vec::new();
    for (_, step) in runbook.steps_with_phases() {
        let hosts = possible_hosts(runbook, inventory, step).into_iter();
        rows.extend(hosts.map(|host| StepOnHost {
            inventory,
            step,
            host,
        }));
    }
    let mut problems = find_invalid_zones(inventory);
    let mut asks_zookeeper = false;
    for row in rows
        .iter()
        .filter(|row| !runbook::plan::need_on_cluster(runbook, row.step, inventory, mode).is_no())
    {
        let step = row.step;
        let actions = step
            .actions
            .iter()
            .map(|action| (&action.kind, &action.when));
        let gates = step.gates.iter().map(|gate| (&gate.kind, &gate.when));
        let kinds = actions
            .chain(gates)
            .filter(|(_, when)| row.applies(when.as_ref(), mode));
        for kind in kinds.map(|(kind, _)| kind).chain(step.guards()) {
            let mut rendered = kind.clone();
            template::render_known_kind(&mut rendered, &row.lookup());
            problems.extend(find_unidentifiable_process(&rendered, inventory, step));
            problems.extend(find_useless_status_command(&rendered, inventory, step));
            let (before, after) = (texts_of(kind), texts_of(&rendered));
            for (value, why) in find_invalid_texts(&rendered, inventory, &mut asks_zookeeper) {
                let mut sources = before
                    .iter()
                    .zip(&after)
                    .filter(|(_, text)| **text == value.0);
                problems.extend(sources.find_map(|(text, _)| row.problem_in(text, &why)));
            }
        }
    }
    if asks_zookeeper {
        problems.extend(find_unreadable_zookeeper_login(inventory));
    }
    for list in kind_lists() {
        problems.extend((list.invalid_values)(runbook, inventory, &rows));
    }
    problems.extend(find_shared_addresses(runbook, inventory));
    let mut paths = BTreeSet::new();
    problems.retain(|problem| paths.insert(problem.path.clone()));
    problems
}

/// Finds addresses that two hosts of a group share: a check of one host would describe the other.
fn find_shared_addresses(runbook: &Runbook, inventory: &Inventory) -> Vec<InvalidValue> {
    let mut problems = Vec::new();
    for (_, step) in runbook.steps_with_phases() {
        let Target::Group(group) = &step.on else {
            continue;
        };
        for gate in &step.gates {
            let mut formats = gate.kind.formats().into_iter();
            let own = formats.find(|(_, format)| matches!(format, ValueFormat::HostUrl));
            let ((Some(Port::Open(at) | Port::Closed(at)), _) | (_, Some((at, _)))) =
                (gate.kind.get(), own)
            else {
                continue;
            };
            let mut owners: BTreeMap<String, HostName> = BTreeMap::new();
            for host in inventory.hosts_of(group) {
                let row = StepOnHost {
                    inventory,
                    step,
                    host,
                };
                let Some(value) = row.render(at) else {
                    continue;
                };
                let Some(first) = owners.insert(value.trim().to_owned(), row.host.clone()) else {
                    continue;
                };
                let why =
                    format!("`{value}` is also the address of {first}: each host needs its own");
                // If the whole group has the same value, it is intentional.
                let blamed = row.problem_in(at.as_str(), &why);
                problems
                    .extend(blamed.filter(|problem| problem.path.to_string().contains(".hosts[")));
            }
        }
    }
    problems
}

/// Finds a service whose process cannot be identified, although a step checks whether it runs.
fn find_unidentifiable_process(
    kind: &Kind,
    inventory: &Inventory,
    step: &Step,
) -> Option<InvalidValue> {
    let Some(
        Process::Present(name)
        | Process::Running { service: name, .. }
        | Process::Absent(name)
        | Process::AbsentEverywhere { service: name, .. },
    ) = kind.get()
    else {
        return None;
    };
    let service = inventory.services.get(name.as_str())?;
    let path = DocPath::root().key("services").key(name.as_str());
    let why = "nothing identifies its process: set `matches` to a text that only its command line contains, or set \
     `pid_file`";
    (service.matches.is_none() && service.pid_file.is_none())
        .then(|| InvalidValue::new(path, why, Some(step)))
}

/// Finds a service whose status command always succeeds: after a stop it would still seem to run.
fn find_useless_status_command(
    kind: &Kind,
    inventory: &Inventory,
    step: &Step,
) -> Option<InvalidValue> {
    let Some(Service::Running(name) | Service::Stopped(name)) = kind.get() else {
        return None;
    };
    let service = inventory
        .services
        .get(name.as_str())
        .filter(|service| service.managed.is_none())?;
    let argv: Vec<&str> = service.status.iter().map(Text::as_str).collect();
    let path = DocPath::root()
        .key("services")
        .key(name.as_str())
        .key("status");
    let why = format!(
        "`{}` exits with 0 whether {name} runs or not: enter a command that exits with 3 if it does not run",
        argv.join(" ")
    );
    always_succeeds(&argv).then(|| InvalidValue::new(path, why, Some(step)))
}

/// Programs that always exit with 0.
const ALWAYS_SUCCEED: [&str; 11] = [
    "true", ":", "echo", "printf", "date", "hostname", "uptime", "whoami", "id", "sleep", "ps",
];

/// Returns whether a command obviously always exits with 0.
fn always_succeeds(argv: &[&str]) -> bool {
    let mut words = runbook::shell::unwrapped(argv).0.iter().copied();
    let program = words.next().map_or("", file_name);
    if !runbook::shell::SHELLS.contains(&program) {
        return ALWAYS_SUCCEED.contains(&program);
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
    let last_succeeds = matches!(last_words.as_slice(), ["exit", "0"])
        || !last_words.is_empty() && always_succeeds(&last_words);
    // A command after `&&` only runs if the one before it succeeds.
    last_succeeds && !before.ends_with('&') || finds_itself
}

/// Returns the hosts where a step may run. If the host is chosen during the session, all hosts are possible.
fn possible_hosts(runbook: &Runbook, inventory: &Inventory, step: &Step) -> Vec<HostName> {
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
    kind.clone()
        .visit_texts(&mut |slot| texts.push(slot.as_str().to_owned()));
    texts
}

fn inventory_path(
    name: &PlaceholderName,
    inventory: &Inventory,
    host: &HostName,
) -> Option<DocPath> {
    match name.parts().as_slice() {
        ["cluster", var] => inventory
            .vars
            .contains_key(*var)
            .then(|| cluster_var_path(var)),
        ["host", var] => host_var_path(inventory, host, var),
        _ => None,
    }
}

fn cluster_var_path(var: &str) -> DocPath {
    DocPath::root().key("cluster").key("vars").key(var)
}

/// Returns the path of a host's variable: at the host, its group or the cluster.
fn host_var_path(inventory: &Inventory, host: &HostName, var: &str) -> Option<DocPath> {
    if let Some((name, group, entry)) = inventory.host(host) {
        let path = DocPath::root().key("groups").key(name.as_str());
        if entry.vars.contains_key(var) {
            let index = group.hosts.position(host)?;
            return Some(path.key("hosts").index(index).key("vars").key(var));
        }
        if group.vars.contains_key(var) {
            return Some(path.key("vars").key(var));
        }
    }
    inventory
        .vars
        .contains_key(var)
        .then(|| cluster_var_path(var))
}

fn find_invalid_zones(inventory: &Inventory) -> Vec<InvalidValue> {
    let problems = all_host_names(inventory).filter_map(|host| {
        let text = inventory.host_text(host, ZONE_VAR)?;
        let why = text::units::zone::parse(&text).err()?;
        Some(InvalidValue::new(
            host_var_path(inventory, host, ZONE_VAR)?,
            why,
            None,
        ))
    });
    problems.collect()
}

/// Returns the values that a kind cannot read, each with the reason. Sets `asks_zookeeper` if it needs ZooKeeper.
fn find_invalid_texts<'k>(
    kind: &'k Kind,
    inventory: &Inventory,
    asks_zookeeper: &mut bool,
) -> Vec<(&'k Text, String)> {
    // Commands define the meaning of the file name.
    let by_commands = inventory
        .services
        .values()
        .any(|service| service.flags.is_some());
    let mut faults = Vec::new();
    for (text, format) in kind.formats() {
        let value = text.as_str().trim();
        match format {
            ValueFormat::FlagsFile if by_commands => continue,
            ValueFormat::ZooKeeper(_) if matches!(value, "" | NO_ENSEMBLE) => continue,
            ValueFormat::ZooKeeper(_) => *asks_zookeeper = true,
            _ => {}
        }
        faults.push((text, format_error(value, format, inventory)));
        if let ValueFormat::ZooKeeper(Some(path)) = format {
            let node = path.as_str().trim();
            faults.push((
                path,
                path_problem(node).map(|why| format!("`{node}`: {why}")),
            ));
        }
    }
    faults
        .into_iter()
        .filter_map(|(text, why)| Some((text, why.or_else(|| whitespace_error(text.as_str()))?)))
        .collect()
}

/// Describes what is wrong with a text, if anything.
fn format_error(value: &str, format: ValueFormat<'_>, inventory: &Inventory) -> Option<String> {
    match format {
        ValueFormat::Url | ValueFormat::HostUrl => url_error(value),
        ValueFormat::Parsed(problem) => problem(value),
        ValueFormat::MasterAddress => MasterAddress::parse(value).err().map(error_text),
        ValueFormat::Port => port_error(value),
        ValueFormat::Log if value == NO_LOG_FILE || value.starts_with(JOURNAL_PREFIX) => None,
        ValueFormat::Path | ValueFormat::Log | ValueFormat::FlagsFile => path_error(value),
        ValueFormat::OwnDirectory => path_error(value).or_else(|| top_level_error(value)),

        ValueFormat::Quorum(group) => count_error(value)
            .or_else(|| quorum_error(value, inventory.hosts_of(&GroupName::from(group?)).len())),
        ValueFormat::ZooKeeper(_) => value.parse::<Ensemble>().err().map(error_text),
    }
}

fn count_error(text: &str) -> Option<String> {
    let is_valid = text.parse::<usize>().is_ok_and(|count| count > 0);
    (!is_valid).then(|| {
        format!("`{text}` is not a number: enter how many replicas have to vote, for example 2")
    })
}

/// Checks that the quorum can be reached and that there cannot be two.
fn quorum_error(text: &str, hosts: usize) -> Option<String> {
    let quorum: usize = text.parse().ok()?;
    let majority = hosts / 2 + 1;
    let flag = "as in -native_log_quorum_size";
    // A single scheduler in the inventory is enough for a check.
    if quorum > hosts && hosts > 1 {
        Some(format!(
            "a quorum of {quorum} is not possible with {hosts} schedulers in the inventory: add the missing \
             schedulers, or enter {majority}, {flag}"
        ))
    } else {
        (quorum * 2 <= hosts).then(|| {
            format!(
                "{quorum} of {hosts} replicas are not a majority, so two halves could both write: enter {majority}, {flag}"
            )
        })
    }
}

fn path_error(text: &str) -> Option<String> {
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
pub fn top_level_error(text: &str) -> Option<String> {
    let parts = text.split('/').filter(|part| !part.is_empty()).count();
    (parts < 2).then(|| {
        format!(
            "`{text}` would be renamed as a whole: enter the directory that contains only the log"
        )
    })
}

/// Spaces and line ends around a path belong to it, but are invisible.
fn whitespace_error(text: &str) -> Option<String> {
    let inner = text.trim();
    let hidden = inner.starts_with('/') && inner != text;
    hidden
        .then(|| format!("`{inner}` has an invisible space or line end before or after it: enter it again, in quotes"))
}

fn port_error(text: &str) -> Option<String> {
    parse_address(text)
        .is_none()
        .then(|| format!("`{text}` is not an address with a port: enter it like s1:8081"))
}

pub fn url_error(text: &str) -> Option<String> {
    let is_valid = Url::parse(text)
        .is_ok_and(|url| matches!(url.scheme(), "http" | "https") && url.host_str().is_some());
    (!is_valid).then(|| format!("`{text}` is not a web address: enter it like http://s1:8081"))
}

/// Stands for the log of a program that keeps none.
pub const NO_LOG_FILE: &str = "none";

/// Prefix of a unit's name.
pub const JOURNAL_PREFIX: &str = "journal:";

/// Variable of a host, a group or the cluster with the time zone of its logs.
pub const ZONE_VAR: &str = "timezone";

fn find_unreadable_zookeeper_login(inventory: &Inventory) -> Option<InvalidValue> {
    let error = zookeeper_credentials(inventory).err()?;
    let path = DocPath::root().key("cluster").key("zookeeper_auth");
    Some(InvalidValue::new(path, error.to_string(), None))
}
#[cfg(test)]
mod tests {
    use super::always_succeeds;

    #[test]
    fn status_commands_that_always_succeed_are_detected() {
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
