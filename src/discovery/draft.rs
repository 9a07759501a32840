//! Writes the inventory of a cluster from everything that was found out about it.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{
    GROUP, SERVICE,
    fact::{ChosenValue, EARLIER, Facts, settle},
    findings,
    service::{Service, ServiceControl, VERBS},
    variables::{OF_CLUSTER, OF_HOST, Variable, is_needed},
    yaml::Lines,
};
use aurora::flags::Flags;
use runbook::inventory::{Api, Inventory, Manager, Reach, Ssh, UNSEEN, scalar_text};

/// The inventory's key for the name of a service.
const UNIT: &str = "unit";
/// The comment after a missing name of the service.
const WHAT_UNIT: &str = "the scheduler's name in its service manager";
/// The fact about a host's firewall manager. It is no variable: the inventory has a separate part for it.
pub const FIREWALL: &str = "firewall";

/// A scheduler, with everything that was found out about it.
#[derive(Clone)]
pub struct Scheduler {
    /// Its host's name in the inventory.
    pub name: String,
    pub reach: Reach,
    /// How its host was found, in words.
    pub from: String,
    pub facts: Facts,
    /// Its flags, while it runs.
    pub flags: Option<Flags>,
    pub service: Option<Service>,
    /// The seconds that its clock is ahead of ours, if known.
    pub ahead_secs: Option<i64>,
}

impl Scheduler {
    fn unit(&self) -> Option<&str> {
        Some(self.service.as_ref()?.managed()?.1)
    }
}

/// Everything that was found out about a cluster.
#[derive(Default)]
pub struct ClusterSurvey {
    /// The name that the user gave.
    pub asked: String,
    /// True for a practice cluster.
    pub practice: bool,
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
    /// An earlier inventory, or an empty one. Its parts that only a person can know are kept.
    pub earlier: Inventory,
    /// The schedulers' service in the earlier inventory, if it is kept.
    pub kept_service: Option<Value>,
}

/// A value that was not found.
#[derive(Debug, PartialEq, Eq)]
pub struct MissingValue {
    /// Its host; none for a value of the cluster.
    pub host: Option<String>,
    /// The variable.
    pub name: &'static str,
    pub what: &'static str,
}

impl MissingValue {
    pub(super) fn new(host: Option<&str>, (name, what): Variable) -> Self {
        let host = host.map(str::to_owned);
        Self { host, name, what }
    }
}

/// An inventory with its problems.
pub struct Draft {
    pub yaml: String,
    /// Contradictions, in words.
    pub findings: Vec<String>,
    /// Values that a person has to fill in.
    pub open: Vec<MissingValue>,
}

impl ClusterSurvey {
    /// Chooses the value of a variable among the facts of the cluster and of all hosts.
    pub(super) fn chosen(&self, name: &str) -> Option<ChosenValue> {
        let mut facts: Vec<_> = self
            .facts
            .of(name)
            .iter()
            .map(|fact| (None, fact))
            .collect();
        for scheduler in &self.schedulers {
            for fact in scheduler.facts.of(name) {
                facts.push((Some(scheduler.name.as_str()), fact));
            }
        }
        settle(&facts)
    }

    /// Returns the most credible value of a cluster variable, as text.
    pub fn value(&self, name: &str) -> Option<String> {
        Some(scalar_text(&self.chosen(name)?.value))
    }

    /// Lists the missing values that a runbook needs, variable by variable.
    pub fn missing(&self) -> Vec<MissingValue> {
        let mut values = Vec::new();
        for variable in OF_CLUSTER {
            if self.chosen(variable.0).is_none() {
                values.push(MissingValue::new(None, variable));
            }
        }
        for variable in OF_HOST {
            for scheduler in &self.schedulers {
                if scheduler.facts.of(variable.0).is_empty() {
                    values.push(MissingValue::new(Some(&scheduler.name), variable));
                }
            }
        }
        let is_named = self
            .service()
            .is_some_and(|(_, service)| !matches!(service.managed(), Some((_, ""))));
        if !is_named && self.kept_service.is_none() && self.facts.of(UNIT).is_empty() {
            values.push(MissingValue::new(None, (UNIT, WHAT_UNIT)));
        }
        values.retain(|missing| is_needed(missing.name));
        values
    }

    /// Returns the names and flags of the running schedulers.
    pub fn running(&self) -> Vec<(&str, &Flags)> {
        self.schedulers
            .iter()
            .filter_map(|scheduler| Some((scheduler.name.as_str(), scheduler.flags.as_ref()?)))
            .collect()
    }

    /// Returns the cluster's name according to its schedulers, and the source.
    pub(super) fn name(&self) -> (&str, String) {
        let running = self.running();
        let Some(name) = running
            .iter()
            .find_map(|(_, flags)| flags.get("cluster_name"))
        else {
            return (
                &self.asked,
                "the name that you gave; no scheduler confirmed it".to_owned(),
            );
        };
        let hosts: Vec<_> = running
            .iter()
            .filter_map(|(host, flags)| (flags.get("cluster_name")? == name).then_some(*host))
            .collect();
        (
            name,
            format!("{}: -cluster_name, running command line", hosts.join(", ")),
        )
    }

    /// Explains that the user gave another name than the schedulers have, if no scheduler belongs to this cluster.
    pub fn wrong_name(&self) -> Option<String> {
        let first = self.others.first().filter(|_| self.running().is_empty())?;
        let hosts: Vec<_> = self
            .schedulers
            .iter()
            .map(|scheduler| scheduler.name.as_str())
            .collect();
        Some(format!(
            "NO SCHEDULER on {} belongs to the cluster {}. The schedulers there have `-cluster_name={}`, and `discover` needs \
             that name: run `firstlight discover {first}` with the same options",
            hosts.join(", "),
            self.asked,
            Vec::from_iter(self.others.clone()).join("` and `-cluster_name=")
        ))
    }

    /// Explains that schedulers restarted while they were read.
    pub fn restart(&self) -> Option<String> {
        self.restarted.first()?;
        let names = Vec::from_iter(self.restarted.clone()).join(", ");
        Some(format!(
            "{names} restarted while Firstlight read it. Run the same command again"
        ))
    }

    /// Returns all problems during the discovery, in words.
    pub fn problems(&self) -> Vec<String> {
        self.restart()
            .into_iter()
            .chain(self.notes.clone())
            .collect()
    }

    /// Returns the schedulers' service: the first one that is known, with its host.
    pub(super) fn service(&self) -> Option<(&str, &Service)> {
        self.schedulers
            .iter()
            .find_map(|scheduler| Some((scheduler.name.as_str(), scheduler.service.as_ref()?)))
    }

    /// Returns the service's name if it is the same on all hosts.
    fn unit(&self) -> Option<&str> {
        let mut units = self.schedulers.iter().filter_map(Scheduler::unit);
        let first = units.next()?;
        units.all(|unit| unit == first).then_some(first)
    }

    /// Returns whether a host variable has the same value on all hosts, and on at least two.
    fn is_common(&self, name: &str) -> bool {
        let values: Option<BTreeSet<String>> = self
            .schedulers
            .iter()
            .map(|scheduler| {
                let chosen = scheduler.facts.chosen(name)?;
                chosen
                    .against
                    .is_empty()
                    .then(|| scalar_text(&chosen.value))
            })
            .collect();
        self.schedulers.len() > 1 && values.is_some_and(|values| values.len() == 1)
    }
}

/// Writes the inventory.
pub fn draft(survey: &ClusterSurvey) -> Draft {
    let mut lines = Lines::default();
    let missing = survey.missing();
    let (name, from) = survey.name();
    let title = format!(
        "The inventory of {name}, written by `firstlight discover`. The comment at each value says where it was found."
    );
    lines.comment(0, &title);
    if !missing.is_empty() {
        let hint =
            format!("{UNSEEN} stands for a value that was not found. Write the value there.");
        lines.comment(0, &hint);
    }
    lines.line("format: 1\ncluster:");
    lines.value(2, "name", name, &from);
    if survey.practice {
        lines.line("  practice: true");
    }
    if survey.earlier.api != Api::default() {
        lines.block(2, "api", &survey.earlier.api, EARLIER);
    }
    if let Some(auth) = &survey.earlier.zookeeper_auth {
        lines.block(2, "zookeeper_auth", auth, EARLIER);
    }
    lines.line("  vars:");
    for variable in OF_CLUSTER {
        write_variable(&mut lines, 4, variable, survey.chosen(variable.0));
    }
    write_other_variables(&mut lines, 4, &survey.facts);
    lines.ssh(&survey.ssh);
    write_services(&mut lines, survey);
    write_firewall(&mut lines, survey);
    write_groups(&mut lines, survey);
    Draft {
        yaml: lines.0,
        findings: findings::all(survey),
        open: missing,
    }
}

/// Writes a variable with its value and source, or marks it as missing.
fn write_variable(
    lines: &mut Lines,
    indent: usize,
    (name, what): Variable,
    chosen: Option<ChosenValue>,
) {
    if let Some(chosen) = chosen {
        for other in &chosen.against {
            lines.comment(indent, &format!("LOOK: {other}"));
        }
        lines.value(indent, name, chosen.value, &chosen.from);
    } else if is_needed(name) {
        lines.value(indent, name, UNSEEN, what);
    }
}

/// Writes variables that only an earlier inventory has.
fn write_other_variables(lines: &mut Lines, indent: usize, facts: &Facts) {
    for name in facts.by_name.keys() {
        if name != FIREWALL
            && OF_CLUSTER
                .iter()
                .chain(&OF_HOST)
                .all(|(known, _)| known != name)
            && let Some(chosen) = facts.chosen(name)
        {
            lines.value(indent, name, chosen.value, &chosen.from);
        }
    }
}

/// Keeps the earlier firewall, or offers to block users. The offer is a comment, because it changes the hosts' firewall.
fn write_firewall(lines: &mut Lines, survey: &ClusterSurvey) {
    if let Some(firewall) = &survey.earlier.firewall {
        lines.block(0, FIREWALL, firewall.to_value(), EARLIER);
    } else if !survey.practice {
        let manager = survey.value(FIREWALL);
        let manager = manager
            .as_deref()
            .unwrap_or("nftables, iptables, firewalld or custom");
        lines.line("# To block users during a restore, uncomment the next line. See `firstlight manual hosts`.");
        lines.comment(0, &format!("firewall: {{ manager: {manager} }}"));
    }
}

fn write_services(lines: &mut Lines, survey: &ClusterSurvey) {
    lines.line("services:");
    for (name, service) in &survey.earlier.services {
        if name != SERVICE {
            lines.block(2, name, service.written(), EARLIER);
        }
    }
    lines.line("  scheduler:");
    if let Some(Value::Object(kept)) = &survey.kept_service {
        for (key, value) in kept {
            lines.block(4, key, value, "");
        }
        return;
    }
    let Some((host, service)) = survey.service() else {
        lines.value(
            4,
            "manager",
            Manager::Systemd.name(),
            "or upstart, sysv, runit, supervisor",
        );
        write_unseen_unit(lines, survey);
        let class = "org.apache.aurora.scheduler.app.SchedulerMain";
        return lines.value(4, "matches", class, "in every scheduler's command line");
    };
    let from = format!("{host}: {}", service.from);
    match &service.control {
        ServiceControl::Managed {
            manager, program, ..
        } => {
            lines.value(4, "manager", manager.name(), &from);
            match survey.unit() {
                Some("") => write_unseen_unit(lines, survey),
                Some(unit) => lines.value(4, UNIT, unit, ""),
                None => lines.value(4, UNIT, "{{ host.unit }}", "the name differs between hosts"),
            }
            if !program.is_empty() {
                lines.line(&format!("    program: {}", json!(program)));
            }
        }
        ServiceControl::Commands(commands) => {
            for (verb, command) in VERBS.into_iter().zip(commands) {
                let from = if verb == "start" { &from } else { "" };
                lines.lead(4, &format!("{verb}: {}", json!(command)), from);
            }
        }
    }
    lines.value(4, "matches", &service.matches, "");
}

/// Writes the service's name that a person gave, or marks it as missing.
fn write_unseen_unit(lines: &mut Lines, survey: &ClusterSurvey) {
    match survey.facts.of(UNIT).first() {
        Some(answered) => lines.value(4, UNIT, &answered.value, &answered.from),
        None => lines.value(4, UNIT, UNSEEN, WHAT_UNIT),
    }
}

fn write_groups(lines: &mut Lines, survey: &ClusterSurvey) {
    lines.line("groups:");
    for (name, group) in &survey.earlier.groups {
        if name.0 != GROUP {
            lines.block(2, &name.0, group, EARLIER);
        }
    }
    lines.line(&format!("  {GROUP}:"));
    let (common, own): (Vec<_>, Vec<_>) = OF_HOST
        .into_iter()
        .partition(|(name, _)| survey.is_common(name));
    if !common.is_empty() {
        lines.line("    vars:");
    }
    for variable in common {
        write_variable(lines, 6, variable, survey.chosen(variable.0));
    }
    lines.line("    hosts:");
    for scheduler in &survey.schedulers {
        lines.host(&scheduler.name, &scheduler.reach, &scheduler.from);
        for &variable in &own {
            write_variable(lines, 10, variable, scheduler.facts.chosen(variable.0));
        }
        if let (None, Some(unit)) = (survey.unit(), scheduler.unit()) {
            lines.value(10, UNIT, unit, WHAT_UNIT);
        }
        write_other_variables(lines, 10, &scheduler.facts);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discovery::{Rank, of_flags};
    use runbook::{
        inventory::{SshReach, load_inventory},
        model::HostName,
    };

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
        let control = ServiceControl::Managed {
            manager: Manager::Systemd,
            unit: "aurora-scheduler".to_owned(),
            program: Vec::new(),
        };
        let service = Some(Service {
            control,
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
        let mut survey = ClusterSurvey {
            asked: "west".to_owned(),
            schedulers,
            ..ClusterSurvey::default()
        };
        survey
            .facts
            .add("master_url", "http://m1:5050", "ZooKeeper", Rank::Running);
        survey.facts.add(
            "prepared_master_address",
            "zk://localhost:1111/mesos/master",
            "dead",
            Rank::Running,
        );
        survey
    }

    #[test]
    fn hosts_that_agree_make_a_whole_inventory_and_no_finding() {
        let two = "-native_log_quorum_size=2";
        let survey = west(
            ["s1", "s2", "s3"]
                .map(|name| scheduler(name, two, "0.22.0"))
                .to_vec(),
        );
        let draft = draft(&survey);
        assert_eq!(
            (draft.findings.as_slice(), draft.open.as_slice()),
            (&[][..], &[][..])
        );
        assert!(
            draft.yaml.contains("\n# firewall: { manager: nftables"),
            "{}",
            draft.yaml
        );
        let inventory = load_inventory("west.yaml", draft.yaml.as_bytes())
            .unwrap_or_else(|why| panic!("{why}\n{}", draft.yaml));
        let runbook = &runbook::shipped::RUNBOOKS[0];
        let runbook = runbook::load_runbook(runbook.file, runbook.yaml.as_bytes()).unwrap();
        runbook::inventory::check_against("west.yaml", &runbook, &inventory).unwrap();
        assert_eq!(
            inventory.host_var(&HostName::from("s2"), "log_dir"),
            Some("/db".into())
        );
        assert_eq!(
            inventory.cluster_var("quorum"),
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
        let mut survey = ClusterSurvey {
            asked: "west".to_owned(),
            schedulers: vec![
                scheduler("s1", two, "0.22.0"),
                scheduler("s2", two, "0.22.0"),
            ],
            ..ClusterSurvey::default()
        };
        let findings = draft(&survey).findings.join("\n");
        assert!(findings.contains("--scheduler"), "{findings}");
        survey.restarted.insert("s3".to_owned());
        let findings = draft(&survey).findings.join("\n");
        let expected = "s3 restarted while Firstlight read it. Run the same command again";
        assert!(findings.contains(expected), "{findings}");
        assert!(!findings.contains("--scheduler"), "{findings}");
    }

    #[test]
    fn hosts_that_disagree_are_findings_and_the_most_count() {
        let (one, two) = ("-native_log_quorum_size=1", "-native_log_quorum_size=2");
        for (schedulers, expected) in [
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
                draft
                    .findings
                    .iter()
                    .any(|finding| finding.contains(expected)),
                "{expected}: {:?}",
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
        let mut survey = west(vec![down]);
        assert_eq!(survey.wrong_name(), None);
        survey.others = ["prod".to_owned()].into();
        let expected = &draft(&survey).findings[0];
        assert!(
            expected.contains("on s1 belongs to the cluster west")
                && expected.contains("`firstlight discover prod`"),
            "{expected}"
        );
    }

    #[test]
    fn what_nobody_says_is_marked_and_refused() {
        let mut survey = west(vec![scheduler("s1", "-native_log_quorum_size=1", "")]);
        survey.schedulers[0].service = None;
        let draft = draft(&survey);
        assert_eq!(
            draft
                .open
                .iter()
                .map(|missing| missing.name)
                .collect::<Vec<_>>(),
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
            survey
                .facts
                .add(name, value, "said by the person who was asked", Rank::Told);
        }
        let answered = super::draft(&survey);
        assert_eq!(answered.open, []);
        let inventory = load_inventory("west.yaml", answered.yaml.as_bytes()).unwrap();
        let managed = inventory.services["scheduler"].managed.as_ref().unwrap();
        assert_eq!(managed.unit.as_str(), "aurora-west.service");
    }
}
