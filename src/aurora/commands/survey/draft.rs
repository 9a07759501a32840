//! Writes the inventory of a cluster from everything that was found out about it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{
    GROUP, SERVICE,
    fact::{ChosenValue, DiscoveredFacts, EARLIER_SOURCE, Guess, choose_among},
    findings,
    service::{DiscoveredService, ServiceControl},
    variables::{CLUSTER_VARIABLES, HOST_VARIABLES, is_needed},
};
use crate::discover::{
    draft::{
        COMMANDS, InventoryDraft, MANAGER, MANAGER_MEANING, MissingValue, OWN_COMMANDS, VERBS,
        Variable,
    },
    yaml::{Origin, YamlWriter},
};
use aurora::flags::Flags;
use runbook::inventory::{
    ApiConfig, Inventory, Reach, ServiceManager, SshConfig, UNSEEN, scalar_text,
};

/// The inventory's key for the name of a service.
pub const UNIT: &str = "unit";
/// The comment after a missing name of the service.
pub const UNIT_MEANING: &str = "the scheduler's name in its service manager";
/// The fact about a host's firewall manager. It is no variable: the inventory has a separate part for it.
pub const FIREWALL: &str = "firewall";

/// A scheduler, with everything that was found out about it.
#[derive(Clone)]
pub struct SurveyedScheduler {
    /// Its host's name in the inventory.
    pub name: String,
    /// Its name or address in a URL.
    pub http_host: String,
    /// False if its host did not answer.
    pub was_read: bool,
    pub reach: Reach,
    /// How its host was found, in words.
    pub source: String,
    pub facts: DiscoveredFacts,
    /// Its flags, while it runs.
    pub flags: Option<Flags>,
    pub service: Option<DiscoveredService>,
    /// The seconds that its clock is ahead of ours, if known.
    pub clock_ahead_secs: Option<i64>,
}

impl SurveyedScheduler {
    fn unit(&self) -> Option<&str> {
        Some(self.service.as_ref()?.managed()?.1)
    }
}

/// Everything that was found out about a cluster.
#[derive(Default)]
pub struct ClusterSurvey {
    /// The name that the user gave.
    pub requested_name: String,
    /// True for a practice cluster.
    pub practice: bool,
    pub ssh: SshConfig,
    /// True if no scheduler is on this machine.
    pub is_remote: bool,
    /// Facts about the cluster that do not come from its schedulers.
    pub facts: DiscoveredFacts,
    pub schedulers: Vec<SurveyedScheduler>,
    /// The names of the clusters that the schedulers belong to, if none belongs to this one.
    pub other_clusters: BTreeSet<String>,
    /// The names of schedulers that restarted while they were read, and were not seen again.
    pub restarted: BTreeSet<String>,
    /// Problems during the discovery, in words.
    pub notes: Vec<String>,
    pub sudo_problems: Vec<String>,
    /// One for each host on which no scheduler runs.
    pub stopped_notes: Vec<String>,
    /// True if a person corrects it on a page, and not with options.
    pub is_on_page: bool,
    /// The answers about a service that was not found, by key.
    pub typed_service: BTreeMap<&'static str, String>,
    /// The manager that runs on the hosts, for such a service.
    pub likely_manager: Option<ServiceManager>,
    /// An earlier inventory, or an empty one. Its parts that only a person can know are kept.
    pub earlier: Inventory,
    /// The schedulers' service in the earlier inventory, if it is kept.
    pub kept_service: Option<Value>,
}

impl ClusterSurvey {
    /// Chooses the value of a variable among the facts of the cluster and of all hosts.
    pub(super) fn choose_value(&self, name: &str) -> Option<ChosenValue> {
        let mut facts: Vec<_> = self
            .facts
            .get(name)
            .iter()
            .map(|fact| (None, fact))
            .collect();
        for scheduler in &self.schedulers {
            for fact in scheduler.facts.get(name) {
                facts.push((Some(scheduler.name.as_str()), fact));
            }
        }
        choose_among(&facts)
    }

    /// Returns the most credible value of a cluster variable, as text.
    pub fn value(&self, name: &str) -> Option<String> {
        Some(scalar_text(&self.choose_value(name)?.value))
    }

    pub fn guess(&self, name: &str) -> Option<&Guess> {
        self.schedulers
            .iter()
            .find_map(|scheduler| scheduler.facts.guess(name))
    }

    /// Lists the missing values that a runbook needs, variable by variable.
    pub fn missing_values(&self) -> Vec<MissingValue> {
        let mut values = Vec::new();
        for variable in CLUSTER_VARIABLES {
            if self.choose_value(variable.0).is_none() {
                values.push(MissingValue::new(None, variable));
            }
        }
        for variable in HOST_VARIABLES {
            for scheduler in &self.schedulers {
                if scheduler.facts.get(variable.0).is_empty() {
                    values.push(MissingValue::new(Some(&scheduler.name), variable));
                }
            }
        }
        let is_named = self
            .service()
            .is_some_and(|(_, service)| !matches!(service.managed(), Some((_, ""))));
        if self.needs_commands() {
            let open = COMMANDS
                .into_iter()
                .filter(|(verb, _)| !self.typed_service.contains_key(verb));
            values.extend(open.map(|command| MissingValue::new(None, command)));
        } else if !is_named && self.kept_service.is_none() && self.facts.get(UNIT).is_empty() {
            values.push(MissingValue::new(None, (UNIT, UNIT_MEANING)));
        }
        values.retain(|missing| is_needed(missing.name));
        values
    }

    pub fn lacks_service(&self) -> bool {
        self.service().is_none() && self.kept_service.is_none()
    }

    /// True if no manager that Firstlight knows can be meant. The page asks for the manager itself.
    pub fn needs_commands(&self) -> bool {
        self.lacks_service()
            && !self.is_on_page
            && self
                .typed_service
                .get(MANAGER)
                .map_or(self.likely_manager.is_none(), |manager| {
                    manager == OWN_COMMANDS
                })
    }

    /// Returns the names and flags of the running schedulers.
    pub fn running_flags(&self) -> Vec<(&str, &Flags)> {
        self.schedulers
            .iter()
            .filter_map(|scheduler| Some((scheduler.name.as_str(), scheduler.flags.as_ref()?)))
            .collect()
    }

    /// Returns the cluster's name according to its schedulers, and the source.
    pub(super) fn cluster_name(&self) -> (&str, String) {
        let running = self.running_flags();
        let Some(name) = running
            .iter()
            .find_map(|(_, flags)| flags.get("cluster_name"))
        else {
            return (
                &self.requested_name,
                if self.is_on_page {
                    "-cluster_name in the flags file"
                } else {
                    "the name that you gave; no scheduler confirmed it"
                }
                .to_owned(),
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
    pub fn wrong_name_note(&self) -> Option<String> {
        let first = self
            .other_clusters
            .first()
            .filter(|_| self.running_flags().is_empty())?;
        let hosts: Vec<_> = self
            .schedulers
            .iter()
            .map(|scheduler| scheduler.name.as_str())
            .collect();
        Some(format!(
            "NO SCHEDULER on {} belongs to the cluster {}. The schedulers there have `-cluster_name={}`, and `discover` needs \
             that name: run `firstlight discover {first}` with the same options",
            hosts.join(", "),
            self.requested_name,
            Vec::from_iter(self.other_clusters.clone()).join("` and `-cluster_name=")
        ))
    }

    /// Explains that schedulers restarted while they were read.
    pub fn restart_note(&self) -> Option<String> {
        self.restarted.first()?;
        let names = Vec::from_iter(self.restarted.clone()).join(", ");
        Some(format!(
            "{names} restarted while Firstlight read it. Run the same command again"
        ))
    }

    /// Returns all problems during the discovery, in words.
    pub fn problems(&self) -> Vec<String> {
        self.restart_note()
            .into_iter()
            .chain(self.sudo_problems.clone())
            .chain(self.notes.clone())
            .chain(self.stopped_notes.clone())
            .collect()
    }

    /// Returns the schedulers' service: the first one that is known, with its host.
    pub fn service(&self) -> Option<(&str, &DiscoveredService)> {
        self.schedulers
            .iter()
            .find_map(|scheduler| Some((scheduler.name.as_str(), scheduler.service.as_ref()?)))
    }

    /// Returns the service's name if it is the same on all hosts.
    fn common_unit(&self) -> Option<&str> {
        let mut units = self.schedulers.iter().filter_map(SurveyedScheduler::unit);
        let first = units.next()?;
        units.all(|unit| unit == first).then_some(first)
    }

    /// Returns whether a host variable has the same value on all hosts, and on at least two.
    fn is_common(&self, name: &str) -> bool {
        let values: Option<BTreeSet<String>> = self
            .schedulers
            .iter()
            .map(|scheduler| {
                let chosen = scheduler.facts.choose_value(name)?;
                chosen
                    .contradictions
                    .is_empty()
                    .then(|| scalar_text(&chosen.value))
            })
            .collect();
        self.schedulers.len() > 1 && values.is_some_and(|values| values.len() == 1)
    }
}

/// The values for a person to check, the most important first.
pub fn shown_variables() -> Vec<Variable> {
    let service = [(MANAGER, MANAGER_MEANING), (UNIT, UNIT_MEANING)];
    let all = [&CLUSTER_VARIABLES[..], &HOST_VARIABLES, &service].concat();
    let order = "flags_file version quorum log_dir backup_dir scheduler_user manager unit log_file zookeeper master_url \
              mesos_master_address serverset_path log_group_path http_at api_url";
    order
        .split(' ')
        .filter_map(|name| all.iter().copied().find(|(known, _)| *known == name))
        .collect()
}

/// Writes the inventory.
pub fn draft_inventory(survey: &ClusterSurvey) -> InventoryDraft {
    let mut lines = YamlWriter::default();
    let missing = survey.missing_values();
    let (name, from) = survey.cluster_name();
    let title = format!(
        "The inventory of {name}, written by `firstlight discover`. The comment at each value says where it was found."
    );
    lines.comment(0, &title);
    if !missing.is_empty() && !survey.is_on_page {
        let hint =
            format!("{UNSEEN} stands for a value that was not found. Write the value there.");
        lines.comment(0, &hint);
    }
    lines.line("format: 1\ncluster:");
    let origin = match (survey.running_flags().is_empty(), survey.is_on_page) {
        (false, _) => Origin::Seen,
        (true, true) => Origin::Read,
        (true, false) => Origin::Typed,
    };
    lines.found(2, "name", name, origin, &from);
    if survey.practice {
        lines.line("  practice: true");
    }
    if survey.earlier.api != ApiConfig::default() {
        lines.block(2, "api", &survey.earlier.api, EARLIER_SOURCE);
    }
    if let Some(auth) = &survey.earlier.zookeeper_auth {
        lines.block(2, "zookeeper_auth", auth, EARLIER_SOURCE);
    }
    lines.line("  vars:");
    for variable in CLUSTER_VARIABLES {
        write_variable(
            &mut lines,
            4,
            variable,
            survey.choose_value(variable.0),
            survey.guess(variable.0),
        );
    }
    write_other_variables(&mut lines, 4, &survey.facts);
    lines.ssh(&survey.ssh);
    write_services(&mut lines, survey);
    write_firewall(&mut lines, survey);
    write_groups(&mut lines, survey);
    InventoryDraft {
        yaml: lines.text,
        values: lines.values,
        findings: findings::collect(survey),
        missing,
    }
}

/// Writes a variable with its value and source, or marks it as missing.
fn write_variable(
    lines: &mut YamlWriter,
    indent: usize,
    (name, what): Variable,
    chosen: Option<ChosenValue>,
    guess: Option<&Guess>,
) {
    if let Some(chosen) = chosen {
        for other in &chosen.contradictions {
            lines.comment(indent, &format!("LOOK: {other}"));
        }
        lines.found(indent, name, chosen.value, chosen.origin, &chosen.source);
    } else if let Some(guess) = guess {
        lines.question(indent, name, &guess.value, &guess.why);
    } else if is_needed(name) {
        lines.value(indent, name, UNSEEN, what);
    }
}

/// Writes variables that only an earlier inventory has.
fn write_other_variables(lines: &mut YamlWriter, indent: usize, facts: &DiscoveredFacts) {
    for name in facts.by_name.keys() {
        if name != FIREWALL
            && CLUSTER_VARIABLES
                .iter()
                .chain(&HOST_VARIABLES)
                .all(|(known, _)| known != name)
            && let Some(chosen) = facts.choose_value(name)
        {
            lines.found(indent, name, chosen.value, chosen.origin, &chosen.source);
        }
    }
}

/// Keeps the earlier firewall, or offers to block users. The offer is a comment, because it changes the hosts' firewall.
fn write_firewall(lines: &mut YamlWriter, survey: &ClusterSurvey) {
    if let Some(firewall) = &survey.earlier.firewall {
        lines.block(0, FIREWALL, firewall.to_value(), EARLIER_SOURCE);
    } else if !survey.practice {
        let manager = survey.value(FIREWALL);
        let manager = manager
            .as_deref()
            .unwrap_or("nftables, iptables, firewalld or custom");
        lines.line("# To block users during a restore, uncomment the next line. See `firstlight manual setup firewall`.");
        lines.comment(0, &format!("firewall: {{ manager: {manager} }}"));
    }
}

fn write_services(lines: &mut YamlWriter, survey: &ClusterSurvey) {
    lines.line("services:");
    for (name, service) in &survey.earlier.services {
        if name != SERVICE {
            lines.block(2, name, service.to_value(), EARLIER_SOURCE);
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
        if survey.needs_commands() {
            lines.comment(4, "No service manager was found. If there is one, write `manager` and `unit` instead.");
            lines.commands(|verb| survey.typed_service.get(verb).cloned());
        } else {
            match (survey.typed_service.get(MANAGER), survey.likely_manager) {
                (Some(typed), _) => lines.found(4, MANAGER, typed, Origin::Typed, ""),
                (None, Some(likely)) if !survey.is_on_page => lines.found(
                    4,
                    MANAGER,
                    likely.name(),
                    Origin::Assumed,
                    "it runs; for another way, write start, stop and status",
                ),
                _ => lines.value(4, MANAGER, UNSEEN, ""),
            }
            write_unknown_unit(lines, survey);
        }
        let class = "org.apache.aurora.scheduler.app.SchedulerMain";
        return lines.value(4, "matches", class, "in every scheduler's command line");
    };
    let from = format!("{host}: {}", service.source);
    match &service.control {
        ServiceControl::Managed {
            manager, program, ..
        } => {
            lines.found(4, MANAGER, manager.name(), service.origin, &from);
            match survey.common_unit() {
                Some("") => write_unknown_unit(lines, survey),
                Some(unit) => lines.found(4, UNIT, unit, service.origin, ""),
                None => lines.value(4, UNIT, "{{ host.unit }}", "the name differs between hosts"),
            }
            if !program.is_empty() {
                lines.value(4, "program", program, "");
            }
        }
        ServiceControl::Commands(commands) => {
            for (verb, command) in VERBS.into_iter().zip(commands) {
                let from = if verb == "start" { &from } else { "" };
                lines.commented_line(4, &format!("{verb}: {}", json!(command)), from);
            }
        }
    }
    for (key, value) in &service.block_keys {
        lines.line(&format!("    {key}: {value}"));
    }
    lines.value(4, "matches", &service.matches, "");
}

/// Writes the service's name that a person gave, or marks it as missing.
fn write_unknown_unit(lines: &mut YamlWriter, survey: &ClusterSurvey) {
    match survey.facts.get(UNIT).first() {
        Some(answered) => lines.found(4, UNIT, &answered.value, Origin::Typed, &answered.source),
        None => lines.value(4, UNIT, UNSEEN, UNIT_MEANING),
    }
}

fn write_groups(lines: &mut YamlWriter, survey: &ClusterSurvey) {
    lines.line("groups:");
    for (name, group) in &survey.earlier.groups {
        if name.0 != GROUP {
            lines.block(2, &name.0, group, EARLIER_SOURCE);
        }
    }
    lines.line(&format!("  {GROUP}:"));
    let (common, own): (Vec<_>, Vec<_>) = HOST_VARIABLES
        .into_iter()
        // Every host needs a variable of its own. On the page, each may get another value.
        .partition(|(name, _)| *name != "http_at" && !survey.is_on_page && survey.is_common(name));
    if !common.is_empty() {
        lines.line("    vars:");
    }
    for variable in common {
        write_variable(
            lines,
            6,
            variable,
            survey.choose_value(variable.0),
            survey.guess(variable.0),
        );
    }
    lines.line("    hosts:");
    for scheduler in &survey.schedulers {
        lines.begin_host(&scheduler.name, &scheduler.reach, &scheduler.source);
        for &variable in &own {
            write_variable(
                lines,
                10,
                variable,
                scheduler.facts.choose_value(variable.0),
                scheduler
                    .facts
                    .guess(variable.0)
                    .or(survey.guess(variable.0)),
            );
        }
        if let (None, Some(unit)) = (survey.common_unit(), scheduler.unit()) {
            lines.value(10, UNIT, unit, UNIT_MEANING);
        }
        write_other_variables(lines, 10, &scheduler.facts);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::aurora_commands::survey::{SourceRank, facts_from_flags};
    use runbook::{
        inventory::{SshReach, load_inventory},
        model::HostName,
    };

    fn scheduler(name: &str, more: &str, version: &str) -> SurveyedScheduler {
        let line = format!(
            "x -cluster_name=west -hostname={name} -http_port=8081 -zk_endpoints=zk1:2181 -serverset_path=/aurora/scheduler \
             -native_log_zk_group_path=/aurora/log -native_log_file_path=/db -backup_dir=/backups \
             -mesos_master_address=zk://zk1:2181/mesos {more}"
        );
        let flags = Flags::parse_line(&line);
        let mut facts = facts_from_flags(&flags, "running command line", SourceRank::Running);
        facts.add(
            "version",
            version,
            "its build, in /vars",
            SourceRank::Running,
        );
        for (name, value) in [
            ("http_at", format!("{name}:8081")),
            ("outside_at", format!("{name}:8081")),
            ("api_url", format!("http://{name}:8081/api")),
            ("flags_file", "/etc/default/aurora-scheduler".to_owned()),
            ("log_file", "journal:aurora-scheduler".to_owned()),
            ("scheduler_user", "aurora".to_owned()),
            ("mesos_log", "none".to_owned()),
        ] {
            facts.add(name, value, "seen", SourceRank::Running);
        }
        let control = ServiceControl::Managed {
            manager: ServiceManager::Systemd,
            unit: "aurora-scheduler".to_owned(),
            program: Vec::new(),
        };
        let service = Some(DiscoveredService {
            control,
            block_keys: Vec::new(),
            matches: "x".to_owned(),
            origin: Origin::Seen,
            source: "its control group".to_owned(),
        });
        let reach = Reach::Ssh(SshReach {
            to: name.to_owned(),
            port: None,
            sudo: Some("root".to_owned()),
            same_machine: false,
        });
        let from = "stands for election\nquorum: 9".to_owned();
        SurveyedScheduler {
            name: name.to_owned(),
            http_host: name.to_owned(),
            was_read: true,
            reach,
            source: from,
            facts,
            flags: Some(flags),
            service,
            clock_ahead_secs: Some(0),
        }
    }

    fn west(schedulers: Vec<SurveyedScheduler>) -> ClusterSurvey {
        let mut survey = ClusterSurvey {
            requested_name: "west".to_owned(),
            schedulers,
            ..ClusterSurvey::default()
        };
        survey.facts.add(
            "master_url",
            "http://m1:5050",
            "ZooKeeper",
            SourceRank::Running,
        );
        survey.facts.add(
            "prepared_master_address",
            "zk://localhost:1111/mesos/master",
            "dead",
            SourceRank::Running,
        );
        survey
    }

    #[test]
    fn agreeing_hosts_give_a_complete_inventory() {
        let two = "-native_log_quorum_size=2";
        let survey = west(
            ["s1", "s2", "s3"]
                .map(|name| scheduler(name, two, "0.22.0"))
                .to_vec(),
        );
        let draft = draft_inventory(&survey);
        assert_eq!(
            (draft.findings.as_slice(), draft.missing.as_slice()),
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
        let runbook = runbook::load_runbook(runbook.file, runbook.yaml().as_bytes()).unwrap();
        runbook::inventory::check_needs("west.yaml", &runbook, &inventory).unwrap();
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
        // A value needs a comment with its source, so that the reader can verify it.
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
            requested_name: "west".to_owned(),
            schedulers: vec![
                scheduler("s1", two, "0.22.0"),
                scheduler("s2", two, "0.22.0"),
            ],
            ..ClusterSurvey::default()
        };
        let findings = draft_inventory(&survey).findings.join("\n");
        assert!(findings.contains("--scheduler"), "{findings}");
        survey.restarted.insert("s3".to_owned());
        let findings = draft_inventory(&survey).findings.join("\n");
        let expected = "s3 restarted while Firstlight read it. Run the same command again";
        assert!(findings.contains(expected), "{findings}");
        assert!(!findings.contains("--scheduler"), "{findings}");
    }

    #[test]
    fn disagreements_are_reported_and_the_majority_counts() {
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
                "belongs to 3 schedulers, but Firstlight found 2",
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
            let draft = draft_inventory(&west(all));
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
        late.clock_ahead_secs = Some(-90);
        assert_eq!(
            draft_inventory(&west(vec![late])).findings,
            ["the clock of s1 is 90 s behind this machine's"]
        );
    }

    #[test]
    fn other_cluster_name_is_reported() {
        let mut down = scheduler("s1", "", "");
        down.flags = None;
        let mut survey = west(vec![down]);
        assert_eq!(survey.wrong_name_note(), None);
        survey.other_clusters = ["prod".to_owned()].into();
        let expected = &draft_inventory(&survey).findings[0];
        assert!(
            expected.contains("on s1 belongs to the cluster west")
                && expected.contains("`firstlight discover prod`"),
            "{expected}"
        );
    }

    #[test]
    fn missing_values_are_marked_and_refused() {
        let mut survey = west(vec![scheduler("s1", "-native_log_quorum_size=1", "")]);
        survey.schedulers[0].service = None;
        let without_manager = draft_inventory(&survey).yaml;
        let problems = load_inventory("west.yaml", without_manager.as_bytes())
            .unwrap_err()
            .to_string();
        assert!(
            problems.contains("this command could not be seen")
                && !without_manager.contains("systemd"),
            "{without_manager}"
        );
        survey.likely_manager = Some(ServiceManager::Systemd);
        let draft = draft_inventory(&survey);
        assert_eq!(
            draft
                .missing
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
            survey.facts.add(
                name,
                value,
                "said by the person who was asked",
                SourceRank::User,
            );
        }
        let answered = super::draft_inventory(&survey);
        assert_eq!(answered.missing, []);
        let inventory = load_inventory("west.yaml", answered.yaml.as_bytes()).unwrap();
        let managed = inventory.services["scheduler"].managed.as_ref().unwrap();
        assert_eq!(managed.unit.as_str(), "aurora-west.service");
    }
}
