//! Actions and checks, as earlier releases described them in a plan. Never reword them: digests depend on every
//! character.
//!
//! A kind is read in its form as JSON, which never changes, because journals have it.

use std::iter::once;

use serde_json::{Map, Value};

use super::Release;
use crate::{
    describe::HostLookup,
    inventory::{
        FirewallManager, FirewallRuleName, HostVars, Inventory, ManagedService, Reach,
        ServiceManager, ServiceTemplates, scalar_text,
    },
    model::{HostName, Runbook},
    scripts::RUNNER_ARGS,
    template::render_known,
    text::Text,
};
use text::shell::shell_quote;

const WORDING: &str = include_str!("../assets/released/wording.tsv");

/// Kinds whose only member names what they do.
const KINDS_WITH_VERB: [&str; 8] = [
    "service", "firewall", "files", "edit", "process", "port", "flags", "aurora",
];

/// The name of a kind, with its verb, and its fields. A single value is the field `it`.
struct KindFields {
    name: String,
    fields: Map<String, Value>,
}

impl KindFields {
    fn new(kind: &Value) -> Self {
        let only = |value: &Value| {
            let member = value.as_object().and_then(|members| members.iter().next());
            member.map_or_else(Default::default, |(name, value)| {
                (name.clone(), value.clone())
            })
        };
        let (mut name, mut value) = only(kind);
        if KINDS_WITH_VERB.contains(&name.as_str()) {
            let (verb, fields) = only(&value);
            (name, value) = (format!("{name}.{verb}"), fields);
        }
        let fields = match value {
            Value::Object(fields) => fields,
            value => Map::from_iter([("it".to_owned(), value)]),
        };
        Self { name, fields }
    }

    /// Returns a field, unless it is not set.
    fn get(&self, name: &str) -> Option<String> {
        match self.fields.get(name)? {
            Value::Null | Value::Bool(false) => None,
            Value::Array(items) if items.is_empty() => None,
            Value::Array(_) => Some(self.list(name).join(", ")),
            value => Some(scalar_text(value)),
        }
    }

    fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    fn text(&self, name: &str) -> String {
        self.get(name).unwrap_or_default()
    }

    fn items(&self, name: &str) -> impl Iterator<Item = &Value> {
        self.fields
            .get(name)
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
    }

    fn list(&self, name: &str) -> Vec<String> {
        self.items(name).map(scalar_text).collect()
    }

    /// Returns one text for each member of a map.
    fn pairs(&self, name: &str, write: impl Fn(&str, &str) -> String) -> Vec<String> {
        let members = self
            .fields
            .get(name)
            .and_then(Value::as_object)
            .into_iter()
            .flatten();
        members
            .map(|(key, value)| write(key, &scalar_text(value)))
            .collect()
    }

    fn set(&mut self, name: &str, text: impl Into<String>) {
        self.fields
            .insert(name.to_owned(), Value::String(text.into()));
    }

    /// Inserts the fields into a wording. The head of the file with the wordings explains their form.
    fn fill(&self, wording: &str) -> String {
        let parts = wording.split(['[', ']']).enumerate().map(|(index, part)| {
            let (mut filled, mut is_complete) = (String::new(), true);
            for (index, piece) in part.split(['{', '}']).enumerate() {
                if index % 2 == 0 {
                    filled.push_str(piece);
                } else {
                    is_complete &= self.has(piece.trim_start_matches('?'));
                    filled.push_str(&self.text(piece));
                }
            }
            if is_complete || index % 2 == 0 {
                filled
            } else {
                String::new()
            }
        });
        parts.collect()
    }

    /// Returns the end of the name of a wording that depends on the values.
    fn variant(&self) -> Option<String> {
        let variant = match self.name.as_str() {
            "files.move_back" if self.has("absent") => "absent",
            "port.shut_from" if self.has("open") => "open",
            "log_lines" if self.has("snapshot") => "snapshot",
            "initialize_log" if self.has("log") => "log",
            "initialize_log" if self.get("begin").is_some_and(|begin| begin != "none") => "begin",
            "initialize_log" if self.text("with") == "none" => "none",
            "zookeeper" => return Some(self.fields.get("exists")?.as_bool()?.to_string()),
            "master" => return Some(self.fields.get("registered")?.as_bool()?.to_string()),
            _ => return None,
        };
        Some(variant.to_owned())
    }

    /// Adds the parts of a wording that are the same in all releases, and are no fields.
    fn add_parts(&mut self) {
        if let Some(url) = self.get(if self.name == "impact" {
            "staged"
        } else {
            "url"
        }) {
            let url = url.trim_end_matches('/');
            self.set("base", url.strip_suffix("/api").unwrap_or(url));
        }
        if let Some(beside) = self.get("beside") {
            self.set("mark", format!("{}.held", beside.trim_end_matches('/')));
        }
        match self.name.as_str() {
            "http" => {
                self.set(
                    "method",
                    self.get("method")
                        .unwrap_or("GET".to_owned())
                        .to_uppercase(),
                );
                let status = self.has("status").then(|| self.list("status").join(" or "));
                self.set("list", status.unwrap_or("200".to_owned()));
            }
            "edit.set" | "edit.has" => {
                let lines = self.pairs("lines", |prefix, rest| format!("`{prefix}{rest}`"));
                self.set("list", lines.join(", "));
            }
            "log_lines" => {
                let what = self
                    .get("contains")
                    .map(|text| format!("lines with \"{text}\""));
                self.set("what", what.unwrap_or("known lines".to_owned()));
                let bounds = if self.has("at_least") && self.has("at_most") {
                    ", {at_least} to {at_most}"
                } else {
                    "[, at least {at_least}][, at most {at_most}]"
                };
                self.set("bounds", self.fill(bounds));
            }
            "vars" => {
                let equal = |name| self.pairs(name, |name, value| format!("{name} = {value}"));
                let mut parts = equal("has");
                parts.extend(Some(equal("any").join(" or ")).filter(|any| !any.is_empty()));
                parts.extend(
                    self.pairs("at_least", |name, count| format!("{name} at least {count}")),
                );
                self.set("list", parts.join(", "));
            }
            "serverset" => {
                self.set("who", self.get("member").unwrap_or("a member".to_owned()));
                let is = match self.text("is").as_str() {
                    "absent" => "is not advertised",
                    "only" => "is the only one advertised",
                    _ => "is advertised",
                };
                self.set("is", is);
            }
            "leader" => {
                let ways = match (self.has("log_var"), self.has("connect")) {
                    (true, true) => "/vars, the logs and ZooKeeper",
                    (true, false) => "/vars and the logs",
                    (false, true) => "/vars and ZooKeeper",
                    (false, false) => "/vars",
                };
                self.set("ways", ways);
            }
            "replica" => {
                self.fields
                    .retain(|name, value| name != "begins" || value != "none");
                let list = self.fill(
                    "[, status {status}][{?blank}, no actions][, begins at {begins}][{?unlocked}, not locked]\
                     [{?sound}, no damage][, newest snapshot of {snapshot} ms][, owned by {owner}]\
                     [{?unchanged}, unchanged since it was judged]",
                );
                if let Some(list) = list.strip_prefix(", ") {
                    self.set("list", list);
                }
            }
            _ => {}
        }
    }
}

/// Describes kinds and services for one host.
pub(super) struct Wording<'a> {
    pub release: Release,
    pub runbook: &'a Runbook,
    pub inventory: &'a Inventory,
    pub host: Option<&'a HostName>,
}

impl Wording<'_> {
    pub(super) fn step_title(&self, id: &str) -> String {
        let title = self.runbook.step(&id.into()).map_or(id, |step| &step.title);
        format!("“{title}”")
    }

    /// Describes a kind with the inventory's commands.
    pub(super) fn kind_on_host(&self, kind: &Value) -> String {
        let (words, fields) = (self.kind(kind), KindFields::new(kind));
        match fields.name.split_once('.') {
            Some(("service", verb)) => self.service_commands(verb, &fields).unwrap_or(words),
            Some(("firewall", verb)) => match self.firewall_commands(verb, &fields) {
                Some(commands) => format!("{words}: {commands}"),
                None => words,
            },
            _ => words,
        }
    }

    /// Describes a kind without the inventory.
    pub(super) fn kind(&self, kind: &Value) -> String {
        let mut kind = KindFields::new(kind);
        if kind.name == "command" {
            return self.command(&kind);
        }
        kind.add_parts();
        let counts_tasks = matches!(kind.name.as_str(), "aurora.staged" | "aurora.ready");
        if counts_tasks && kind.text("tasks") == "none" && self.release != Release::First {
            kind.set("tasks", "no");
        }
        if let Some(list) = self.list(&kind) {
            kind.set("list", list);
        }
        let name = match kind.variant() {
            Some(variant) => format!("{}.{variant}", kind.name),
            None => kind.name.clone(),
        };
        let release = self.release.choose(["1", "2", "3"]);
        let wording = WORDING.lines().rev().find_map(|line| {
            let (since, wording) = line
                .strip_prefix(&name)?
                .strip_prefix('\t')?
                .split_once('\t')?;
            (since <= release).then_some(wording)
        });
        kind.fill(wording.unwrap_or(&name))
    }

    /// Returns the part `list` of a wording, if it depends on the release or the runbook.
    fn list(&self, kind: &KindFields) -> Option<String> {
        let parts: Vec<String> = match kind.name.as_str() {
            "one_of" => {
                let checks = kind.items("looks").map(|check| self.kind(check));
                return Some(checks.collect::<Vec<_>>().join(", OR "));
            }
            "possible" => kind
                .list("steps")
                .iter()
                .map(|id| self.step_title(id))
                .collect(),
            "tally" => {
                let word = self.release.choose(["most", "most", "highest"]);
                let mut parts = kind.pairs("count", |name, _| name.to_owned());
                parts.extend(kind.get("most").map(|most| format!("the {word} {most}")));
                parts.extend(parts.is_empty().then(|| "hosts".to_owned()));
                parts
            }
            "flags.edit" | "flags.file" | "flags.running" => {
                let [known, given] = match self.release {
                    Release::Third => [" if this version has it", " if it is set"],
                    _ => [" where the release has it", " where it names one"],
                };
                let flags =
                    |name, end| kind.pairs(name, |flag, value| format!("-{flag}={value}{end}"));
                let without = |name, word| {
                    kind.list(name)
                        .into_iter()
                        .map(move |flag| format!("{word} -{flag}"))
                };
                let mut parts = [flags("set", ""), flags("has", "")].concat();
                parts.extend(without("unset", "remove").chain(without("has_not", "no")));
                [
                    parts,
                    flags("where_known", known),
                    flags("where_given", given),
                ]
                .concat()
            }
            _ => return None,
        };
        Some(parts.join(", "))
    }

    fn command(&self, command: &KindFields) -> String {
        let name = command.get("use");
        let mut env = command.pairs("env", |key, value| match (&name, value) {
            (Some(_), "") => String::new(),
            _ => format!("{key}={}", command_line(once(value.to_owned()))),
        });
        env.retain(|pair| !pair.is_empty());
        let (env, argv) = (env.join(" "), command.list("argv"));
        let args = argv
            .iter()
            .skip(RUNNER_ARGS)
            .filter(|_| command.has("script"))
            .cloned();
        if let Some(name) = name {
            let with = if env.is_empty() { "" } else { " with " };
            let line = match self.release {
                Release::Third => command_line(once(name).chain(args)),
                _ => name,
            };
            return format!("“{line}”{with}{env}");
        }
        let line = match (command.get("shell"), command.get("script")) {
            (Some(shell), _) => shell.trim_end().to_owned(),
            (None, Some(script)) => command_line(once(script).chain(args)),
            (None, None) => command_line(argv.iter().cloned()),
        };
        let line = if env.is_empty() {
            line
        } else if command.has("shell") && self.release != Release::First {
            format!("env {env} sh -c '{}'", line.replace('\'', r"'\''"))
        } else {
            format!("{env} {line}")
        };
        match command.get("cwd") {
            Some(cwd) => format!("cd {} && {line}", command_line(once(cwd))),
            None => line,
        }
    }

    fn inventory_command(&self, words: &[Text]) -> String {
        let Self {
            inventory, host, ..
        } = *self;
        command_line(
            words
                .iter()
                .map(|word| render_known(word, &HostLookup { inventory, host })),
        )
    }

    fn service_commands(&self, verb: &str, kind: &KindFields) -> Option<String> {
        let service = self.service(&kind.get("it").or_else(|| kind.get("service"))?)?;
        let line = |words: &[Text]| self.inventory_command(words);
        let with_mark = |words: &[Text], what| {
            let and = if words.is_empty() { "" } else { " && " };
            let beside = kind.text("beside");
            format!(
                "{}{and}{what} {}.held",
                line(words),
                beside.trim_end_matches('/')
            )
        };
        let status = line(&service.status);
        Some(match (verb, service.managed.is_some()) {
            ("start", _) => line(&service.start),
            ("stop", _) => line(&service.stop),
            ("restart", _) => format!("{} && {}", line(&service.stop), line(&service.start)),
            ("running", true) => format!("{status} (says that it runs)"),
            ("stopped", true) => {
                let word = self.release.choose(["down", "down", "stopped"]);
                format!("{status} (says that it is {word})")
            }
            ("running", false) => format!("{status} (exits 0)"),
            ("stopped", false) => format!("{status} (exits 3)"),
            ("hold", _) => with_mark(&service.hold, "write"),
            ("release", _) => with_mark(&service.release, "remove"),
            _ => return None,
        })
    }

    /// Returns a service with the commands that the release sent to its manager.
    fn service(&self, name: &str) -> Option<ServiceTemplates> {
        let mut service = self.inventory.services.get(name)?.clone();
        let Some(managed) = &service.managed else {
            return Some(service);
        };
        let unit = match (managed.manager, &managed.dir) {
            (ServiceManager::Runit, dir) if !managed.unit.0.starts_with('/') => {
                format!(
                    "{}/{}",
                    dir.as_ref().map_or("/etc/service", Text::as_str),
                    managed.unit
                )
            }
            _ => managed.unit.0.clone(),
        };
        [service.start, service.stop, service.status] = ["start", "stop", "status"].map(|verb| {
            let words = match (managed.manager, verb) {
                (ServiceManager::Systemd, "status") => {
                    let properties = [
                        "LoadState",
                        "ActiveState",
                        "SubState",
                        "DropInPaths",
                        "AssertResult",
                    ];
                    let properties = properties.into_iter().take(self.release.choose([4, 5, 5]));
                    let options = properties.flat_map(|property| ["-p", property]);
                    once("show").chain(options).chain([unit.as_str()]).collect()
                }
                (ServiceManager::Sysv, _) => vec![&unit, verb],
                (ServiceManager::Runit, "start" | "stop") => vec!["-w", "30", verb, &unit],
                _ => vec![verb, &unit],
            };
            manager_command(managed, &words)
        });
        Some(service)
    }

    fn firewall_commands(&self, verb: &str, kind: &KindFields) -> Option<String> {
        let id = kind.get("session").filter(|id| !id.contains(['<', '{']));
        let name =
            FirewallRuleName::new(&kind.text("port"), id.as_deref().unwrap_or("SESSION")).ok();
        let table = match &name {
            Some(name) if self.release == Release::First => format!("inet {}", name.legacy_table()),
            Some(name) => format!("inet {}", name.table()),
            None => "its own table".to_owned(),
        };
        let chain = match name.filter(|_| id.is_some()) {
            Some(name) => format!("chain {}", name.chain()),
            None => "a chain of its own".to_owned(),
        };
        Some(match (&self.inventory.firewall.as_ref()?.manager, verb) {
            (FirewallManager::Nftables, "block") => format!("nft -f, table {table}"),
            (FirewallManager::Nftables, "unblock") => format!("nft delete table {table}"),
            (FirewallManager::Nftables, _) => format!("nft list table {table}"),
            (FirewallManager::Iptables, "block" | "unblock") => {
                format!("iptables-restore --noflush and ip6tables-restore --noflush, {chain}")
            }
            (FirewallManager::Iptables, _) => format!("iptables-save and ip6tables-save, {chain}"),
            (FirewallManager::Firewalld, _) => {
                format!("firewall-cmd --direct --passthrough ipv4 and ipv6, {chain}, not permanent")
            }
            (FirewallManager::Custom(own), "block") => self.inventory_command(&own.block),
            (FirewallManager::Custom(own), "unblock") => self.inventory_command(&own.unblock),
            (FirewallManager::Custom(own), "blocked") => {
                format!("{} (exits 0)", self.inventory_command(&own.status))
            }
            (FirewallManager::Custom(own), _) => {
                format!("{} (exits 3)", self.inventory_command(&own.status))
            }
        })
    }

    /// Returns the value of `service.NAME.VERB`.
    pub(super) fn by_hand(&self, host: &HostName, name: &str, verb: &str) -> Option<String> {
        let (inventory, service) = (self.inventory, self.service(name)?);
        let vars = HostVars { inventory, host };
        let sudo = match inventory.host(host).map(|(.., host)| &host.reach) {
            Some(Reach::Ssh(reach)) => reach.sudo.as_deref(),
            _ => None,
        };
        let sudo = match sudo {
            Some("root") => "sudo ".to_owned(),
            Some(user) => format!("sudo -u {user} "),
            None => String::new(),
        };
        let (words, no_command) = match (verb, self.release) {
            ("start", _) => (&service.start, ""),
            ("stop", _) => (&service.stop, ""),
            ("hold", Release::Third) => (
                &service.hold,
                "no command can block its start: ask everyone not to start it",
            ),
            ("hold", _) => (
                &service.hold,
                "nothing keeps it from being started: tell whoever could do it",
            ),
            ("release", Release::Third) => (&service.release, "no command has blocked its start"),
            ("release", _) => (&service.release, "nothing kept it from being started"),
            _ => return None,
        };
        if let (Some(managed), "hold" | "release") = (&service.managed, verb)
            && let Some(file) = managed.start_block_file()
        {
            return Some(self.start_block(
                managed,
                verb == "hold",
                &render_known(&file, &vars),
                &sudo,
            ));
        }
        if words.is_empty() {
            return Some(format!("# {name}: {no_command}"));
        }
        let words = words
            .iter()
            .map(|word| shell_quote(&render_known(word, &vars)));
        Some(sudo + &words.collect::<Vec<_>>().join(" "))
    }

    fn start_block(&self, managed: &ManagedService, hold: bool, file: &str, sudo: &str) -> String {
        let quote = |word: &str| match self.release {
            Release::First => word.to_owned(),
            _ => shell_quote(word),
        };
        let reload = manager_command(managed, &["daemon-reload"]);
        let reload = reload
            .iter()
            .map(|word| quote(word.as_str()))
            .collect::<Vec<_>>()
            .join(" ");
        let (dir, file) = (
            quote(file.rsplit_once('/').map_or("/", |(dir, _)| dir)),
            quote(file),
        );
        let rule = self.release.choose(["Assert", "Condition", "Condition"]);
        match (managed.manager, hold) {
            (ServiceManager::Systemd, true) => format!(
                "{sudo}mkdir -p {dir}\nprintf '[Unit]\\n{rule}PathExists=/held\\n' | {sudo}tee {file}\n{sudo}{reload}"
            ),
            (ServiceManager::Systemd, false) => format!("{sudo}rm {file}\n{sudo}{reload}"),
            (ServiceManager::Upstart, true) => format!("echo manual | {sudo}tee -a {file}"),
            (ServiceManager::Upstart, false) => format!("{sudo}sed -i /^manual/d {file}"),
            (_, true) => format!("{sudo}touch {file}"),
            (_, false) => format!("{sudo}rm {file}"),
        }
    }
}

fn manager_command(managed: &ManagedService, words: &[&str]) -> Vec<Text> {
    let usual = match managed.manager {
        ServiceManager::Systemd => "systemctl",
        ServiceManager::Upstart => "initctl",
        ServiceManager::Sysv => "service",
        ServiceManager::Runit => "sv",
        ServiceManager::Supervisor => "supervisorctl",
    };
    let usual = managed.program.is_empty().then_some(usual);
    let words = usual
        .into_iter()
        .chain(words.iter().copied())
        .map(Text::from);
    managed.program.iter().cloned().chain(words).collect()
}

fn command_line(words: impl Iterator<Item = String>) -> String {
    let quoted = words.map(|word| {
        let is_unknown = word.starts_with('<') && word.ends_with('>') && word.contains('.');
        if is_unknown { word } else { shell_quote(&word) }
    });
    quoted.collect::<Vec<_>>().join(" ")
}

/// The first release wrote every unit, and later ones only the largest two, without milliseconds.
pub(super) fn duration(release: Release, ms: u64) -> String {
    let (seconds, days) = (ms / 1_000, ms / 86_400_000);
    let day = release.choose([if days > 1 { "days" } else { "day" }, "d", "d"]);
    let units = [
        (days, day),
        (seconds / 3_600 % 24, "h"),
        (seconds / 60 % 60, "m"),
        (seconds % 60, "s"),
        (
            if release == Release::First || seconds == 0 {
                ms % 1_000
            } else {
                0
            },
            "ms",
        ),
    ];
    let shown = units
        .iter()
        .skip_while(|(count, _)| *count == 0)
        .take(release.choose([5, 2, 2]));
    let parts = shown
        .filter(|(count, _)| *count > 0)
        .map(|(count, unit)| format!("{count}{unit}"));
    if ms == 0 {
        "0s".to_owned()
    } else {
        parts.collect::<Vec<_>>().join(" ")
    }
}
