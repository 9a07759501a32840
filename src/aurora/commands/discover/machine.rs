//! Searches one machine for schedulers, with their flags, files and service. Changes nothing.

use std::{collections::BTreeSet, sync::Arc};

use jiff::Timestamp;

use super::facts_script::{
    BACKUP_DIRS, FLAGS_FILES, LOG_DIRS, LOG_FILES, MESOS_LOG_PROGRAMS, machine_facts_script,
};
use super::{
    flags_file::FlagsFileSearch,
    installation::{Installation, find_service},
    places::PossibleHost,
    practice,
    trust::{UnverifiedScheduler, check_writers, find_schedulers, this_machine},
};
use crate::{
    aurora_commands::survey::{
        DiscoveredFacts, DiscoveredService, FIREWALL, HttpAddress, ServiceControl, SourceRank,
        belongs_to_cluster, facts_from_flags, http_address, main_class, normalize_release,
        service_from_files, service_from_process, supervisor_program_name,
    },
    discover::{connect::command_stdout, is_safe_host_name, machine_facts::MachineFacts},
};
use actions::inventory_values::NO_LOG_FILE;
use aurora::{flags::Flags, flags_file::FlagsFile};
use hosts::{Host, ProcessInfo};
use runbook::inventory::{ServiceManager, UNSEEN};

/// Parent processes of a scheduler that are searched for its service manager.
const PARENTS_MAX: usize = 6;

/// A running scheduler, or the files of a stopped one.
#[derive(Default)]
pub(super) struct FoundScheduler {
    pub pid: Option<i32>,
    pub facts: DiscoveredFacts,
    /// Its flags, while it runs.
    pub flags: Option<Flags>,
    /// Its address, from its flags.
    pub address: HttpAddress,
    /// The unknown variable that its address depends on.
    pub guessed_address: Option<String>,
    pub service: Option<DiscoveredService>,
    pub clock_ahead_secs: Option<i64>,
    pub practice: Option<practice::PracticeHome>,
    /// True if it certainly does not run. Then another program answers at its port.
    pub absent: bool,
    /// The names of other clusters whose schedulers or flags files are on its machine.
    pub other_clusters: BTreeSet<String>,
    /// True if a flags file was found, and belongs to this cluster.
    pub has_own_file: bool,
    pub has_container: bool,
    /// The name and the addresses that its machine has for itself.
    pub machine_names: Vec<String>,
    /// The manager that runs on its machine, if it is the only one.
    pub likely_manager: Option<ServiceManager>,
    /// Its `-cluster_name`.
    pub cluster_name: Option<String>,
}

impl FoundScheduler {
    /// Returns its name in a practice cluster.
    pub fn practice_name(&self) -> Option<String> {
        self.practice.as_ref().map(practice::PracticeHome::name)
    }

    pub fn managed(&self) -> Option<(ServiceManager, &str)> {
        self.service.as_ref()?.managed()
    }
}

/// A scheduler that ended while it was read. Its process cannot be checked any more, so only its name and its place are
/// used.
pub(super) struct EndedScheduler {
    pub name: String,
    address: HttpAddress,
    log_dir: Option<String>,
}

impl EndedScheduler {
    /// Returns whether this is the same scheduler after its restart.
    pub fn is_same_as(&self, scheduler: &FoundScheduler) -> bool {
        let is_same_log = self.log_dir.is_some() && self.log_dir == scheduler.facts.text("log_dir");
        let is_nameless = self.log_dir.is_none() && self.address.port.is_none();
        is_same_log
            || is_nameless
            || self.address.port.is_some() && self.address == scheduler.address
    }
}

/// The schedulers of a machine.
#[derive(Default)]
pub(super) struct MachineSearchResult {
    /// Host name and boot id, if the machine answers. They are the same for all names of one machine.
    pub machine_id: Option<String>,
    /// The user that commands run as with sudo, if sudo is needed.
    pub sudo: Option<String>,
    pub sudo_problem: Option<String>,
    pub schedulers: Vec<FoundScheduler>,
    pub notes: Vec<String>,
    /// The note to show if no scheduler of the cluster runs here.
    pub none_running_note: Option<String>,
    /// Schedulers that ended while they were read.
    pub ended: Vec<EndedScheduler>,
    /// True if the processes were listed.
    pub has_process_list: bool,
    pub is_this_machine: bool,
}

/// Selects the schedulers of one cluster.
pub(super) struct SchedulerFilter {
    pub cluster: String,
    /// `host:port,host:port` of its ZooKeeper.
    pub ensemble: Option<String>,
    /// The schedulers' user in an earlier inventory.
    pub user: Option<String>,
    /// The value of `--flags-file`.
    pub flags_file: Option<String>,
    /// The places on this machine.
    pub places: Vec<PossibleHost>,
}

impl SchedulerFilter {
    fn accepts(&self, flags: &Flags) -> bool {
        let port = http_address(flags).port;
        port.is_some() && self.places.iter().any(|place| place.port == port)
            || !self.places.iter().all(|place| place.only_this_port)
                && belongs_to_cluster(flags, &self.cluster, self.ensemble.as_deref())
    }
}

pub(super) async fn search(host: &dyn Host, filter: &SchedulerFilter) -> MachineSearchResult {
    let mut result = MachineSearchResult::default();
    let notes = &mut result.notes;
    let name = host.name();
    let identity = match host.identity().await {
        Ok(identity) => identity,
        Err(error) => {
            notes.push(format!("could not read {name}: {error}"));
            return result;
        }
    };
    result.machine_id = Some(format!("{} {}", identity.host_name, identity.boot_id));
    let processes = host.processes().await.unwrap_or_else(|error| {
        notes.push(format!(
            "it is unknown whether a scheduler runs on {name}: {error}"
        ));
        Vec::new()
    });
    result.has_process_list = !processes.is_empty();
    let (unverified, foreign): (Vec<_>, Vec<_>) = processes
        .iter()
        .filter(|process| !process.is_zombie && main_class(&process.args).is_some())
        .map(|process| (process, flags_of(process)))
        .partition(|(_, flags)| filter.accepts(flags));
    let schedulers = find_schedulers(
        host,
        &unverified,
        &identity.user,
        filter.user.as_deref(),
        notes,
    )
    .await;
    let here = this_machine(&identity).await;
    result.is_this_machine = here.is_some();
    for (process, flags) in schedulers.ended {
        let home = practice::PracticeHome::from_process(process, here.as_deref()).await;
        result.ended.push(EndedScheduler {
            name: home
                .ok()
                .flatten()
                .map_or(name.0.clone(), |home| home.name()),
            address: http_address(flags),
            log_dir: flags.get("native_log_file_path").map(str::to_owned),
        });
    }
    let machine = MachineReader {
        host,
        local_host: here,
        user: &identity.user,
        processes: &processes,
        process_facts: schedulers.facts,
        filter,
    };
    for running in &schedulers.trusted {
        match machine.read_scheduler(Some(running), notes).await {
            Ok(scheduler) => result.schedulers.push(scheduler),
            Err(why) => notes.push(format!("could not read the scheduler on {name}: {why}")),
        }
    }
    if schedulers.trusted.is_empty() {
        let others: BTreeSet<_> = foreign
            .iter()
            .filter_map(|(_, flags)| cluster_name(flags))
            .filter(|name| *name != filter.cluster)
            .collect();
        let only = if others.is_empty() {
            ""
        } else {
            ", only one with -cluster_name="
        };
        let names = Vec::from_iter(others.clone()).join(" and ");
        result.none_running_note = Some(format!(
            "no scheduler runs on {name}{only}{names}: its values are from files"
        ));
        match machine.read_scheduler(None, notes).await {
            Ok(mut scheduler) => {
                scheduler.pid = super::cut_line::find(host, &processes, &scheduler).await;
                if scheduler.pid.is_some() {
                    result.none_running_note = None;
                    notes.push(format!("the scheduler on {name} runs, but the host cuts its command line: its values are from files"));
                }
                scheduler.other_clusters.extend(others);
                result.schedulers.push(scheduler);
            }
            Err(why) => notes.push(format!("could not read the files on {name}: {why}")),
        }
    }
    result
}

/// Returns the flags of a process. If its command line is truncated, the last flag is incomplete and is dropped.
fn flags_of(process: &ProcessInfo) -> Flags {
    let mut flags = FlagsFile::flags_from_argv(&process.args);
    if process.may_be_truncated() {
        flags.flags.pop();
    }
    flags
}

/// Returns the name of a scheduler's cluster. Anyone can start a process with such a flag, so only a plain name counts.
fn cluster_name(flags: &Flags) -> Option<String> {
    let name = flags.get("cluster_name")?;
    is_safe_host_name(name).then(|| name.to_owned())
}

/// Returns these properties of a unit of systemd, as `Name=value` lines. Empty if they cannot be read.
pub(super) async fn unit_properties(host: &dyn Host, unit: &str, properties: [&str; 3]) -> String {
    let mut argv = vec!["systemctl", "show"];
    argv.extend(properties.into_iter().flat_map(|name| ["-p", name]));
    argv.extend(["--", unit]);
    command_stdout(host, &argv).await.unwrap_or_default()
}

struct MachineReader<'a> {
    host: &'a dyn Host,
    /// The same host, if it is this machine.
    local_host: Option<Arc<dyn Host>>,
    /// The user that runs the commands.
    user: &'a str,
    processes: &'a [ProcessInfo],
    /// Facts about its schedulers' processes, which may have ended since.
    process_facts: MachineFacts,
    filter: &'a SchedulerFilter,
}

impl MachineReader<'_> {
    /// Collects the values of one scheduler. Without a process, reads the files of a stopped one.
    async fn read_scheduler(
        &self,
        running: Option<&UnverifiedScheduler<'_>>,
        notes: &mut Vec<String>,
    ) -> Result<FoundScheduler, String> {
        let mut scheduler = FoundScheduler::default();
        if let Some((process, flags)) = running {
            scheduler.pid = Some(process.pid);
            scheduler.flags = Some(flags.clone());
            scheduler.facts = facts_from_flags(flags, "running command line", SourceRank::Running);
            match practice::PracticeHome::from_process(process, self.local_host.as_deref()).await {
                Ok(home) => scheduler.practice = home,
                Err(why) => notes.push(why),
            }
        }
        let root = scheduler
            .practice
            .as_ref()
            .map_or_default(practice::PracticeHome::root);
        let before = Timestamp::now().as_millisecond();
        let mut machine_facts = MachineFacts::parse(
            &command_stdout(self.host, &["sh", "-c", &machine_facts_script(&root, &[])]).await?,
        );
        scheduler.clock_ahead_secs =
            machine_facts.clock_ahead_secs(before, Timestamp::now().as_millisecond());
        scheduler.machine_names = machine_facts
            .get("names")
            .unwrap_or_default()
            .split_whitespace()
            .map(str::to_owned)
            .collect();
        scheduler.service = match running {
            Some((process, _)) => {
                machine_facts.add_process(process.pid, &self.process_facts);
                self.service_of(process, &machine_facts, notes).await
            }
            None => service_from_files(&machine_facts),
        };
        if machine_facts.get("monit").is_some() && scheduler.practice.is_none() {
            notes.push("Monit runs, and may restart a stopped scheduler. If it watches the scheduler, replace `manager` with its commands".to_owned());
        } else if machine_facts.may_run(ServiceManager::Systemd) {
            scheduler.likely_manager = Some(ServiceManager::Systemd);
        }
        // The control group of a practice scheduler is that of the program that started it.
        if let Some(home) = &scheduler.practice
            && !matches!(
                scheduler.managed(),
                Some((ServiceManager::Runit | ServiceManager::Supervisor, _))
            )
        {
            scheduler.service = Some(home.service());
        }
        if running.is_none() && scheduler.service.is_none() {
            scheduler.service = find_service(self.host, &machine_facts, notes).await;
        }
        let service = scheduler
            .service
            .as_ref()
            .and_then(DiscoveredService::on_host);
        let installation = Installation::read(self.host, service.as_ref()).await;
        let mut usual = machine_facts.existing_paths(&root, &FLAGS_FILES);
        if let ([place], None) = (self.filter.places.as_slice(), running) {
            usual.splice(..0, place.facts.text("flags_file"));
        }
        let search = FlagsFileSearch {
            host: self.host,
            user: self.user,
            named: self.filter.flags_file.as_deref(),
            installation: &installation,
            service: service.as_ref(),
            usual,
        };
        // An inventory that names the file of a running scheduler needs no explanation.
        let is_known = running.is_some()
            && search.named.is_none()
            && self
                .filter
                .places
                .iter()
                .any(|place| place.facts.text("flags_file").is_some());
        let in_file = search
            .run(&mut scheduler)
            .await
            .map_err(|rejected| notes.extend(rejected.into_iter().filter(|_| !is_known)))
            .ok();
        notes.splice(..0, search.dangers(&scheduler).await);
        if let Some(flags) = scheduler.flags.as_ref().or(in_file.as_ref()) {
            scheduler.address = http_address(flags);
            scheduler.cluster_name = cluster_name(flags);
            if running.is_some() || self.filter.accepts(flags) {
                scheduler.has_own_file = !scheduler.facts.get("flags_file").is_empty();
            } else {
                scheduler.other_clusters.extend(cluster_name(flags));
            }
        }
        if in_file.is_none() && scheduler.practice.is_none() {
            let warnings = super::containers::warnings(self.host).await;
            scheduler.has_container = !warnings.is_empty();
            notes.splice(..0, warnings);
        }
        add_machine_facts(&root, &machine_facts, &installation, &mut scheduler);
        if scheduler.facts.get("scheduler_user").is_empty() {
            add_user(self.host, &installation, &mut scheduler.facts).await;
        }
        Ok(scheduler)
    }

    /// Returns the service of a running scheduler, with its name in supervisord.
    async fn service_of(
        &self,
        process: &ProcessInfo,
        machine_facts: &MachineFacts,
        notes: &mut Vec<String>,
    ) -> Option<DiscoveredService> {
        let (mut parents, mut pids, mut next) = (Vec::new(), vec![process.pid], process.parent);
        while parents.len() < PARENTS_MAX
            && let Some(parent) = self.processes.iter().find(|other| other.pid == next)
        {
            parents.push(parent.args.as_slice());
            pids.push(parent.pid);
            next = parent.parent;
        }
        let mut service =
            service_from_process(process.pid, &process.args, &parents, machine_facts)?;
        if let ServiceControl::Managed {
            manager,
            unit,
            program,
        } = &mut service.control
        {
            let trusted_users = [
                self.user,
                machine_facts
                    .get_for_process("owner", process.pid)
                    .unwrap_or_default(),
            ];
            for file in std::iter::once(&*unit).chain(&*program) {
                if file.starts_with('/')
                    && let Err(why) = check_writers(self.host, file, &trusted_users).await
                {
                    notes.push(format!(
                        "ignored {file} on {}, which may not be trusted: {why}",
                        self.host.name()
                    ));
                    return None;
                }
            }
            if *manager == ServiceManager::Supervisor {
                // Its status command exits with 3 while any of its programs is down, and searches the current directory
                // for a configuration.
                let mut argv = vec!["sh", "-c", "cd / && \"$@\" status; exit 0", "sh"];
                argv.extend(program.iter().map(String::as_str));
                if program.is_empty() {
                    argv.push("supervisorctl");
                }
                let status = command_stdout(self.host, &argv).await.unwrap_or_default();
                *unit = supervisor_program_name(&status, &pids).unwrap_or_default();
            }
        }
        Some(service)
    }
}

/// Adds the user of a stopped scheduler: the service's, or else the owner of its log or of its backups.
async fn add_user(host: &dyn Host, installation: &Installation, facts: &mut DiscoveredFacts) {
    // A script that root starts may become another user.
    if let Some(user) = installation.user.as_deref().filter(|user| *user != "root") {
        return facts.assume("scheduler_user", user, "the user of its service");
    }
    for variable in ["log_dir", "backup_dir"] {
        // Someone may have made the second one with sudo, to copy a backup there.
        if let Some(dir) = facts.text(variable)
            && let Ok(Some(stat)) = host.stat(&format!("{dir}/.")).await
            && (variable == "log_dir" || stat.owner != "root")
        {
            return facts.assume("scheduler_user", stat.owner, &format!("owner of {dir}"));
        }
    }
}

/// Adds values that are not in the flags: user, directories, log file, version, time zone.
fn add_machine_facts(
    root: &str,
    machine_facts: &MachineFacts,
    installation: &Installation,
    scheduler: &mut FoundScheduler,
) {
    let by_default = "it exists; the packages' default";
    let facts = &mut scheduler.facts;
    let [owner, output] =
        ["owner", "errors"].map(|what| machine_facts.get_for_process(what, scheduler.pid?));
    if let Some(owner) = owner {
        facts.observe("scheduler_user", owner, "owner of the running process");
    }
    for (variable, places) in [("log_dir", &LOG_DIRS[..]), ("backup_dir", &BACKUP_DIRS)] {
        if let Some(dir) = machine_facts.existing_paths(root, places).first() {
            facts.assume(variable, dir.as_str(), by_default);
        }
    }
    if let Some(out) = output
        && out.starts_with('/')
        && !out.starts_with("/dev/")
        && !out.ends_with(" (deleted)")
    {
        facts.observe("log_file", out, "standard error of the running process");
    } else if let Some(dir) = machine_facts.get("svlogd") {
        facts.observe("log_file", dir, "directory of the service's svlogd");
    } else if let Some((ServiceManager::Systemd, unit)) = scheduler
        .service
        .as_ref()
        .and_then(DiscoveredService::managed)
    {
        facts.assume(
            "log_file",
            format!("journal:{unit}"),
            "the service of systemd",
        );
    } else if let Some(file) = machine_facts.existing_paths(root, &LOG_FILES).first() {
        facts.assume("log_file", file.as_str(), by_default);
    } else if let Some(file) = &installation.log_file {
        if installation.has_log_file {
            facts.assume("log_file", file.as_str(), "the log of its service");
        } else {
            facts.assume(
                "log_file",
                NO_LOG_FILE,
                "the log of its service does not exist",
            );
        }
    }
    if let Some((release, file)) = installation
        .files
        .iter()
        .find_map(|file| Some((file.release()?, file)))
    {
        facts.assume(
            "version",
            release,
            &format!("the class path in {}", file.path),
        );
    }
    match (
        machine_facts
            .existing_paths(root, &MESOS_LOG_PROGRAMS)
            .first(),
        machine_facts.get("mesos-log"),
    ) {
        (Some(program), in_path) if in_path.is_none() || !root.is_empty() => {
            facts.observe("mesos_log", program.as_str(), "it exists");
        }
        (_, Some(program)) => facts.observe("mesos_log", program, "in PATH"),
        _ => facts.assume(
            "mesos_log",
            "none",
            "not installed; Firstlight writes the same bytes",
        ),
    }
    if let Some(manager) = machine_facts.get("firewall") {
        facts.assume(FIREWALL, manager, "it is installed");
    }
    for package in ["deb", "rpm"] {
        if let Some(release) = machine_facts.get(package).and_then(normalize_release) {
            facts.add(
                "version",
                release,
                &format!("the installed {package} package"),
                SourceRank::File,
            );
        }
    }
    if let Some(zone) = machine_facts.zone(scheduler.pid) {
        let from = if zone == UNSEEN {
            "its TZ could not be read: write it as +02:00"
        } else {
            "the machine's time zone"
        };
        facts.observe("timezone", zone, from);
    }
}
