//! Writes the inventory of a cluster from everything that was found out about it.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{
    fact::{ChosenValue, Fact, Facts, settle},
    findings,
    service::{Service, ServiceControl},
    variables::{Scope, VARIABLES, Variable},
    yaml::{Lines, scalar},
};
use aurora::flags::Flags;
use runbook::inventory::{Manager, Reach, Ssh, SshReach, UNSEEN, scalar_text};

/// The inventory's key for the name of a service.
const UNIT: &str = "unit";
/// The comment after a missing name of the service.
const WHAT_UNIT: &str = "the scheduler's name in its service manager";
/// The fact about a host's firewall manager. It is no variable: the inventory has a separate part for it.
pub const FIREWALL: &str = "firewall";
/// The group that the shipped runbooks use.
const GROUP: &str = "schedulers";

/// A scheduler, with everything that was found out about it.
#[derive(Debug, Clone)]
pub struct Scheduler {
    /// Its host's name in the inventory.
    pub name: String,
    /// How the host is reached.
    pub reach: Reach,
    /// The source of that.
    pub from: String,
    /// Facts about it.
    pub facts: Facts,
    /// Its flags, while it runs.
    pub flags: Option<Flags>,
    pub service: Option<Service>,
    /// The seconds that its clock is ahead of ours, if known.
    pub ahead_secs: Option<i64>,
}

/// Everything that was found out about a cluster.
#[derive(Debug, Clone, Default)]
pub struct ClusterSurvey {
    /// The name that the user gave.
    pub asked: String,
    /// True for a practice cluster.
    pub practice: bool,
    /// How ssh is used.
    pub ssh: Ssh,
    /// Facts about the cluster that do not come from its schedulers.
    pub facts: Facts,
    pub schedulers: Vec<Scheduler>,
    /// The names of the clusters that the schedulers belong to, if none belongs to this one.
    pub others: BTreeSet<String>,
    /// The names of schedulers that restarted while they were read, and were not seen again.
    pub restarted: BTreeSet<String>,
    /// Problems during the discovery, in words.
    pub notes: Vec<String>,
    /// Parts of an earlier inventory that cannot be discovered, unchanged. `cluster` has those of the cluster.
    pub kept: serde_json::Map<String, Value>,
}

/// A value that was not found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissingValue {
    /// Its host; none for a value of the cluster.
    pub host: Option<String>,
    /// The variable.
    pub name: &'static str,
    /// Its meaning.
    pub what: &'static str,
}

/// An inventory with its problems.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Draft {
    /// Its text.
    pub yaml: String,
    /// Contradictions, in words.
    pub findings: Vec<String>,
    /// Values that a person has to fill in.
    pub open: Vec<MissingValue>,
}

/// Lists the missing values that a runbook needs.
pub fn open(seen: &ClusterSurvey) -> Vec<MissingValue> {
    let mut found = Vec::new();
    for Variable { name, of, what, .. } in
        VARIABLES.iter().copied().filter(|variable| variable.needed)
    {
        match of {
            Scope::Cluster if seen.said(name).is_empty() => found.push(MissingValue {
                host: None,
                name,
                what,
            }),
            Scope::Cluster => {}
            Scope::Host => {
                let without = seen
                    .schedulers
                    .iter()
                    .filter(|scheduler| scheduler.facts.of(name).is_empty());
                found.extend(without.map(|scheduler| MissingValue {
                    host: Some(scheduler.name.clone()),
                    name,
                    what,
                }));
            }
        }
    }
    if seen
        .service()
        .is_none_or(|(_, service)| service.is_nameless())
        && seen.facts.of(UNIT).is_empty()
    {
        found.push(MissingValue {
            host: None,
            name: UNIT,
            what: WHAT_UNIT,
        });
    }
    found
}

/// Writes the inventory.
pub fn draft(seen: &ClusterSurvey) -> Draft {
    let mut lines = Lines::default();
    let open = open(seen);
    let name = seen.name();
    lines.comment(
        0,
        &format!(
            "The inventory of {}, written by `firstlight discover`. The comment at each value says where it was found.",
            name.0
        ),
    );
    if !open.is_empty() {
        lines.comment(
            0,
            &format!("{UNSEEN} stands for a value that was not found. Write the value there."),
        );
    }
    lines.line("format: 1");
    cluster(&mut lines, seen, &name);
    if seen.ssh != Ssh::default() {
        lines.block(0, "ssh", &json!(seen.ssh), "");
    }
    services(&mut lines, seen);
    kept(&mut lines, 0, &seen.kept);
    firewall(&mut lines, seen);
    groups(&mut lines, seen);
    Draft {
        yaml: lines.0,
        findings: findings::all(seen),
        open,
    }
}

impl ClusterSurvey {
    /// Returns all facts about a variable, each with its host.
    pub(super) fn said(&self, name: &str) -> Vec<(Option<&str>, &Fact)> {
        let own = self.facts.of(name).iter().map(|fact| (None, fact));
        let hosts = self.schedulers.iter().flat_map(|scheduler| {
            scheduler
                .facts
                .of(name)
                .iter()
                .map(|fact| (Some(scheduler.name.as_str()), fact))
        });
        own.chain(hosts).collect()
    }

    /// Returns the most credible value of a cluster variable, as text.
    pub fn value(&self, name: &str) -> Option<String> {
        settle(&self.said(name)).map(|settled| scalar_text(&settled.value))
    }

    /// Returns the cluster's name according to its schedulers, and the source.
    pub(super) fn name(&self) -> (String, String) {
        let running = self.schedulers.iter().filter_map(|scheduler| {
            let name = scheduler.flags.as_ref()?.get("cluster_name")?;
            Some((scheduler.name.as_str(), name))
        });
        let running: Vec<(&str, &str)> = running.collect();
        match running.first() {
            Some((_, name)) => {
                let hosts: Vec<&str> = running
                    .iter()
                    .filter(|(_, other)| other == name)
                    .map(|(host, _)| *host)
                    .collect();
                (
                    (*name).to_owned(),
                    format!("{}: -cluster_name, running command line", hosts.join(", ")),
                )
            }
            None => (
                self.asked.clone(),
                "the name that you gave; no scheduler confirmed it".to_owned(),
            ),
        }
    }

    /// Explains that the user gave another name than the schedulers have, if no scheduler belongs to this cluster.
    pub fn wrong_name(&self) -> Option<String> {
        let names: Vec<&str> = self.others.iter().map(String::as_str).collect();
        let first = names.first()?;
        if self
            .schedulers
            .iter()
            .any(|scheduler| scheduler.flags.is_some())
        {
            return None;
        }
        let hosts: Vec<&str> = self
            .schedulers
            .iter()
            .map(|scheduler| scheduler.name.as_str())
            .collect();
        Some(format!(
            "NO SCHEDULER on {} belongs to the cluster {}. The schedulers there have `-cluster_name={}`, and `discover` needs \
             that name: run `firstlight discover {first}` with the same options",
            hosts.join(", "),
            self.asked,
            names.join("` and `-cluster_name=")
        ))
    }

    /// Explains that schedulers restarted while they were read.
    pub fn restart(&self) -> Option<String> {
        let names: Vec<&str> = self.restarted.iter().map(String::as_str).collect();
        (!names.is_empty()).then(|| {
            format!(
                "{} restarted while Firstlight read it. Run the same command again",
                names.join(", ")
            )
        })
    }

    /// Returns the schedulers' service: the first one that is known.
    pub(super) fn service(&self) -> Option<(&str, &Service)> {
        self.schedulers
            .iter()
            .find_map(|scheduler| Some((scheduler.name.as_str(), scheduler.service.as_ref()?)))
    }

    /// Returns the service's name if it is the same on all hosts.
    fn unit(&self) -> Option<&str> {
        let mut units = self
            .schedulers
            .iter()
            .filter_map(|scheduler| scheduler.unit());
        let first = units.next()?;
        units.all(|unit| unit == first).then_some(first)
    }
}

impl Scheduler {
    fn unit(&self) -> Option<&str> {
        match &self.service.as_ref()?.told {
            ServiceControl::Managed { unit, .. } => Some(unit),
            ServiceControl::Commands { .. } | ServiceControl::Kept(_) => None,
        }
    }
}

fn cluster(lines: &mut Lines, seen: &ClusterSurvey, (name, from): &(String, String)) {
    lines.line("cluster:");
    lines.value(2, "name", &json!(name), from);
    if seen.practice {
        lines.line("  practice: true");
    }
    if let Some(Value::Object(own)) = seen.kept.get("cluster") {
        kept(lines, 2, own);
    }
    lines.line("  vars:");
    for variable in VARIABLES
        .iter()
        .filter(|variable| variable.of == Scope::Cluster)
    {
        one(lines, 4, variable, settle(&seen.said(variable.name)));
    }
    others(lines, 4, &seen.facts);
}

/// Writes a variable with its value and source, or marks it as missing.
fn one(lines: &mut Lines, indent: usize, variable: &Variable, settled: Option<ChosenValue>) {
    match settled {
        Some(settled) => {
            for other in &settled.against {
                lines.comment(indent, &format!("LOOK: {other}"));
            }
            lines.value(indent, variable.name, &settled.value, &settled.from);
        }
        None if variable.needed => {
            lines.value(indent, variable.name, &json!(UNSEEN), variable.what);
        }
        None => {}
    }
}

/// Writes variables that only an earlier inventory has.
fn others(lines: &mut Lines, indent: usize, facts: &Facts) {
    let known =
        |name: &str| name == FIREWALL || VARIABLES.iter().any(|variable| variable.name == name);
    for (name, said) in facts.all().filter(|(name, _)| !known(name)) {
        let said: Vec<(Option<&str>, &Fact)> = said.iter().map(|fact| (None, fact)).collect();
        if let Some(settled) = settle(&said) {
            lines.value(indent, name, &settled.value, &settled.from);
        }
    }
}

/// Writes parts of an earlier inventory.
fn kept(lines: &mut Lines, indent: usize, parts: &serde_json::Map<String, Value>) {
    for (name, value) in parts
        .iter()
        .filter(|(name, _)| !matches!(name.as_str(), "cluster" | "groups" | "services"))
    {
        lines.block(indent, name, value, "as in the earlier inventory");
    }
}

/// Offers to block users. It is a comment, because it changes the hosts' firewall.
fn firewall(lines: &mut Lines, seen: &ClusterSurvey) {
    if seen.practice || seen.kept.contains_key(FIREWALL) {
        return;
    }
    let manager = seen
        .value(FIREWALL)
        .unwrap_or_else(|| "nftables, iptables, firewalld or custom".to_owned());
    let text =
        "To block users during a restore, uncomment the next line. See `firstlight manual hosts`.";
    lines.comment(0, text);
    lines.comment(0, &format!("firewall: {{ manager: {manager} }}"));
}

fn services(lines: &mut Lines, seen: &ClusterSurvey) {
    lines.line("services:");
    if let Some(Value::Object(others)) = seen.kept.get("services") {
        others.iter().for_each(|(name, service)| {
            lines.block(2, name, service, "as in the earlier inventory");
        });
    }
    lines.line("  scheduler:");
    let Some((host, service)) = seen.service() else {
        lines.value(
            4,
            "manager",
            &json!(Manager::Systemd.name()),
            "or upstart, sysv, runit, supervisor",
        );
        unseen_unit(lines, seen);
        lines.value(
            4,
            "matches",
            &json!("org.apache.aurora.scheduler.app.SchedulerMain"),
            "in every scheduler's command line",
        );
        return;
    };
    let from = format!("{host}: {}", service.from);
    if let ServiceControl::Kept(Value::Object(earlier)) = &service.told {
        return earlier
            .iter()
            .for_each(|(key, value)| lines.block(4, key, value, ""));
    }
    match &service.told {
        ServiceControl::Managed {
            manager,
            unit: _,
            program,
        } => {
            lines.value(4, "manager", &json!(manager.name()), &from);
            match seen.unit() {
                Some("") => unseen_unit(lines, seen),
                Some(unit) => lines.value(4, "unit", &json!(unit), ""),
                None => lines.value(
                    4,
                    "unit",
                    &json!("{{ host.unit }}"),
                    "the name differs between hosts",
                ),
            }
            if !program.is_empty() {
                lines.lead(4, &format!("program: {}", json!(program)), "");
            }
        }
        ServiceControl::Commands {
            start,
            stop,
            status,
        } => {
            for (verb, command) in [("start", start), ("stop", stop), ("status", status)] {
                lines.lead(
                    4,
                    &format!("{verb}: {}", json!(command)),
                    if verb == "start" { &from } else { "" },
                );
            }
        }
        ServiceControl::Kept(_) => {}
    }
    lines.value(4, "matches", &json!(service.matches), "");
}

/// Writes the service's name that a person gave, or marks it as missing.
fn unseen_unit(lines: &mut Lines, seen: &ClusterSurvey) {
    match seen.facts.of(UNIT).first() {
        Some(told) => lines.value(4, UNIT, &told.value, &told.from),
        None => lines.value(4, UNIT, &json!(UNSEEN), WHAT_UNIT),
    }
}

fn groups(lines: &mut Lines, seen: &ClusterSurvey) {
    lines.line("groups:");
    if let Some(Value::Object(groups)) = seen.kept.get("groups") {
        for (name, group) in groups {
            lines.block(2, name, group, "as in the earlier inventory");
        }
    }
    lines.line(&format!("  {GROUP}:"));
    let (common, own): (Vec<&Variable>, Vec<&Variable>) = VARIABLES
        .iter()
        .filter(|variable| variable.of == Scope::Host)
        .partition(|variable| seen.is_common(variable.name));
    if !common.is_empty() {
        lines.line("    vars:");
        for variable in &common {
            one(lines, 6, variable, settle(&seen.said(variable.name)));
        }
    }
    lines.line("    hosts:");
    let one_unit = seen.unit().is_some();
    for scheduler in &seen.schedulers {
        lines.lead(
            6,
            &format!("- name: {}", scalar(&json!(scheduler.name))),
            &scheduler.from,
        );
        reach(lines, &scheduler.reach);
        lines.line("        vars:");
        for variable in &own {
            let said: Vec<(Option<&str>, &Fact)> = scheduler
                .facts
                .of(variable.name)
                .iter()
                .map(|fact| (None, fact))
                .collect();
            one(lines, 10, variable, settle(&said));
        }
        if let (false, Some(unit)) = (one_unit, scheduler.unit()) {
            lines.value(10, "unit", &json!(unit), WHAT_UNIT);
        }
        others(lines, 10, &scheduler.facts);
    }
}

impl ClusterSurvey {
    /// Returns whether a host variable has the same value on all hosts.
    fn is_common(&self, name: &str) -> bool {
        let values = self.schedulers.iter().map(|scheduler| {
            let said: Vec<(Option<&str>, &Fact)> = scheduler
                .facts
                .of(name)
                .iter()
                .map(|fact| (None, fact))
                .collect();
            settle(&said)
                .filter(|settled| settled.against.is_empty())
                .map(|settled| scalar_text(&settled.value))
        });
        let values: Vec<Option<String>> = values.collect();
        let first = values.first().cloned().flatten();
        values.len() > 1 && first.is_some() && values.iter().all(|value| *value == first)
    }
}

pub(super) fn reach(lines: &mut Lines, reach: &Reach) {
    let Reach::Ssh(SshReach {
        to,
        port,
        sudo,
        same_machine,
    }) = reach
    else {
        return lines.line("        reach: local");
    };
    lines.line("        reach:");
    lines.line("          ssh:");
    lines.value(12, "to", &json!(to), "");
    if let Some(port) = port {
        lines.value(12, "port", &json!(port), "");
    }
    if let Some(sudo) = sudo {
        lines.value(12, "sudo", &json!(sudo), "sudo needs no password");
    }
    if *same_machine {
        lines.lead(12, "same_machine: true", "several schedulers share it");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discovery::{Rank, of_flags};
    use runbook::{inventory::load_inventory, model::HostName};

    fn scheduler(name: &str, more: &str, version: &str) -> Scheduler {
        let line = format!(
            "x -cluster_name=west -hostname={name} -http_port=8081 -zk_endpoints=zk1:2181 -serverset_path=/aurora/scheduler \
             -native_log_zk_group_path=/aurora/log -native_log_file_path=/db -backup_dir=/backups \
             -mesos_master_address=zk://zk1:2181/mesos {more}"
        );
        let flags = Flags::parse_line(&line);
        let mut facts = of_flags(&flags, "running command line", Rank::Running);
        facts.add("version", version, "its build, in /vars", Rank::Running);
        for (name, value) in [
            ("http_at", format!("{name}:8081")),
            ("outside_at", format!("{name}:8081")),
            ("api_url", format!("http://{name}:8081/api")),
            ("flags_file", "/etc/default/aurora-scheduler".to_owned()),
            ("log_file", "journal:aurora-scheduler".to_owned()),
            ("scheduler_user", "aurora".to_owned()),
            ("mesos_log", "none".to_owned()),
        ] {
            facts.add(name, value, "seen", Rank::Running);
        }
        let told = ServiceControl::Managed {
            manager: Manager::Systemd,
            unit: "aurora-scheduler".to_owned(),
            program: Vec::new(),
        };
        let service = Some(Service {
            told,
            matches: "x".to_owned(),
            from: "its control group".to_owned(),
        });
        let reach = Reach::Ssh(SshReach {
            to: name.to_owned(),
            port: None,
            sudo: Some("root".to_owned()),
            same_machine: false,
        });
        let from = "stands for election\nquorum: 9".to_owned();
        Scheduler {
            name: name.to_owned(),
            reach,
            from,
            facts,
            flags: Some(flags),
            service,
            ahead_secs: Some(0),
        }
    }

    fn west(schedulers: Vec<Scheduler>) -> ClusterSurvey {
        let mut seen = ClusterSurvey {
            asked: "west".to_owned(),
            schedulers,
            ..ClusterSurvey::default()
        };
        seen.facts
            .add("master_url", "http://m1:5050", "ZooKeeper", Rank::Running);
        seen.facts.add(
            "prepared_master_address",
            "zk://localhost:1111/mesos/master",
            "dead",
            Rank::Running,
        );
        seen
    }

    #[test]
    fn hosts_that_agree_make_a_whole_inventory_and_no_finding() {
        let two = "-native_log_quorum_size=2";
        let seen = west(
            ["s1", "s2", "s3"]
                .map(|name| scheduler(name, two, "0.22.0"))
                .to_vec(),
        );
        let draft = draft(&seen);
        assert_eq!(
            (draft.findings.as_slice(), draft.open.as_slice()),
            (&[][..], &[][..])
        );
        assert!(
            draft.yaml.contains("\n# firewall: { manager: nftables"),
            "{}",
            draft.yaml
        );
        let found = load_inventory("west.yaml", draft.yaml.as_bytes())
            .unwrap_or_else(|why| panic!("{why}\n{}", draft.yaml));
        let runbook = &runbook::shipped::RUNBOOKS[0];
        let runbook = runbook::load_runbook(runbook.file, runbook.yaml.as_bytes()).unwrap();
        runbook::inventory::check_against("west.yaml", &runbook, &found).unwrap();
        assert_eq!(
            found.host_var(&HostName::from("s2"), "log_dir"),
            Some("/db".into())
        );
        assert_eq!(
            found.cluster_var("quorum"),
            Some(2.into()),
            "a comment ended its line:\n{}",
            draft.yaml
        );
        // A value without its source would have to be believed.
        let vars = draft
            .yaml
            .lines()
            .zip(std::iter::once("").chain(draft.yaml.lines()));
        let bare = vars.filter(|(line, above)| {
            line.trim_start().starts_with("quorum") && !line.contains('#') && !above.contains('#')
        });
        assert_eq!(bare.count(), 0);
    }

    #[test]
    fn a_restart_explains_a_missing_scheduler() {
        let two = "-native_log_quorum_size=2";
        let mut seen = ClusterSurvey {
            asked: "west".to_owned(),
            schedulers: vec![
                scheduler("s1", two, "0.22.0"),
                scheduler("s2", two, "0.22.0"),
            ],
            ..ClusterSurvey::default()
        };
        let findings = draft(&seen).findings.join("\n");
        assert!(findings.contains("--scheduler"), "{findings}");
        seen.restarted.insert("s3".to_owned());
        let findings = draft(&seen).findings.join("\n");
        let said = "s3 restarted while Firstlight read it. Run the same command again";
        assert!(findings.contains(said), "{findings}");
        assert!(!findings.contains("--scheduler"), "{findings}");
    }

    #[test]
    fn hosts_that_disagree_are_findings_and_the_most_count() {
        let (one, two) = ("-native_log_quorum_size=1", "-native_log_quorum_size=2");
        for (schedulers, said) in [
            (
                vec![
                    ("s1", two, "0.22.0"),
                    ("s2", two, "0.22.0"),
                    ("s3", one, "0.22.0"),
                ],
                "quorum is 2",
            ),
            (
                vec![
                    ("s1", two, "0.21.0"),
                    ("s2", two, "0.22.0"),
                    ("s3", two, "0.22.0"),
                ],
                "version is 0.22.0",
            ),
            (
                vec![("s1", two, "0.22.0"), ("s2", two, "0.22.0")],
                "belongs to 3 schedulers, and 2 were found",
            ),
            (
                vec![
                    ("s1", "-native_log_quorum_size=1 -x=1", "0.22.0"),
                    ("s2", one, "0.22.0"),
                ],
                "-x differs: not given on s2; 1 on s1",
            ),
            (
                vec![
                    ("s1", two, "0.22.0"),
                    (
                        "s2",
                        "-native_log_quorum_size=2 -native_log_file_path=/other",
                        "0.22.0",
                    ),
                ],
                "log_dir differs: /db on s1; /other on s2",
            ),
        ] {
            let all = schedulers
                .into_iter()
                .map(|(name, more, version)| scheduler(name, more, version))
                .collect();
            let draft = draft(&west(all));
            assert!(
                draft.findings.iter().any(|finding| finding.contains(said)),
                "{said}: {:?}",
                draft.findings
            );
        }
        let mut late = scheduler("s1", one, "0.22.0");
        late.ahead_secs = Some(-90);
        assert_eq!(
            draft(&west(vec![late])).findings,
            ["the clock of s1 is 90 s behind this machine's"]
        );
    }

    #[test]
    fn the_name_that_the_schedulers_have_is_told() {
        let mut down = scheduler("s1", "", "");
        down.flags = None;
        let mut seen = west(vec![down]);
        assert_eq!(seen.wrong_name(), None);
        seen.others = ["prod".to_owned()].into();
        let said = &draft(&seen).findings[0];
        assert!(
            said.contains("on s1 belongs to the cluster west")
                && said.contains("`firstlight discover prod`"),
            "{said}"
        );
    }

    #[test]
    fn what_nobody_says_is_marked_and_refused() {
        let mut seen = west(vec![scheduler("s1", "-native_log_quorum_size=1", "")]);
        seen.schedulers[0].service = None;
        let draft = draft(&seen);
        assert_eq!(
            draft.open.iter().map(|open| open.name).collect::<Vec<_>>(),
            ["version", "unit"]
        );
        let problems = load_inventory("west.yaml", draft.yaml.as_bytes())
            .unwrap_err()
            .to_string();
        assert!(
            problems.contains("`version` could not be seen") && problems.contains("unit"),
            "{problems}"
        );
        assert!(runbook::inventory::load_unfinished("west.yaml", draft.yaml.as_bytes()).is_ok());
        for (name, value) in [("version", "0.22.0"), ("unit", "aurora-west.service")] {
            seen.facts
                .add(name, value, "said by the person who was asked", Rank::Told);
        }
        let told = super::draft(&seen);
        assert_eq!(told.open, []);
        let inventory = load_inventory("west.yaml", told.yaml.as_bytes()).unwrap();
        let managed = inventory.services["scheduler"].managed.as_ref().unwrap();
        assert_eq!(managed.unit.as_str(), "aurora-west.service");
    }
}
