//! Finds runbooks, inventories, sessions, the user and the machine's name: the only file that reads the environment for
//! them.

use std::{
    env,
    ffi::OsString,
    fs,
    io::{self, ErrorKind, Read as _},
    path::{Component, Path, PathBuf},
    time::Duration,
};

use anyhow::{Context as _, Result};

use super::{args::bad_input, cluster_identity, input_file, own_runbooks};
use crate::exit::Exit;
use actions::{
    admin_tool,
    client::{ClientOptions, Credentials, EnsembleAccess, SchedulerClient, read_serverset},
    client_options, find_invalid_values,
};
use aurora::{
    clusters::{self, ClusterEntry, SchedulerRoute},
    leader::{AdvertisedLeader, LeaderObservation, VarsObservation, advertised, by_vars},
};
use engine::{
    journal::{JournalHolder, SessionStore, sessions_root},
    system_clock,
};
use hosts::{Hosts, user_name};
use jiff::tz::TimeZone;
use runbook::{
    Mode, Problem, ProblemSeverity, Problems,
    inventory::{Inventory, check_needs, load_inventory, load_unfinished},
    load_runbook,
    locate::parse_structure,
    model::Runbook,
    problem::most_similar,
    scripts,
    shipped::{RUNBOOKS, RunbookRef},
};

/// Timeout for each scheduler that is asked whether it leads.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// Longest silence of the leader. Its pages are small.
const LEADER_READ_TIMEOUT: Duration = Duration::from_secs(15);
/// Longest time for reading ZooKeeper.
const ZOOKEEPER_TIMEOUT: Duration = Duration::from_secs(10);

/// Longest script that is sent to a host. Linux allows arguments of 128 KB.
const SCRIPT_BYTES_MAX: usize = 100 * 1024;

/// The text of a runbook.
#[derive(Clone)]
pub struct RunbookSource {
    /// The file name of a shipped runbook, or a path.
    pub name: String,
    pub bytes: Vec<u8>,
}

pub fn sessions() -> Result<SessionStore> {
    let root = sessions_root(env::var_os("XDG_STATE_HOME"), env::var_os("HOME"));
    Ok(SessionStore::new(root.context(
        "set HOME or XDG_STATE_HOME: sessions are stored below it",
    )?))
}

/// Returns the name of the person who runs Firstlight, also behind sudo.
pub fn operator() -> String {
    let names = ["SUDO_USER", "USER", "LOGNAME"];
    let from_env = names
        .iter()
        .find_map(|name| env::var(name).ok().filter(|value| !value.is_empty()));
    let uid = rustix::process::getuid().as_raw();
    from_env
        .or_else(|| user_name(uid))
        .unwrap_or_else(|| format!("uid {uid}"))
}

pub fn machine() -> String {
    let name = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    match name.trim() {
        "" => "this machine",
        name => name,
    }
    .to_owned()
}

/// Describes this process for the lock of a journal.
pub fn journal_holder() -> JournalHolder {
    JournalHolder::this_process(&operator(), &machine(), system_clock())
}

pub fn time_zone() -> TimeZone {
    TimeZone::try_system().unwrap_or_else(|_| {
        // The machine may have no list of zones, or not this one.
        let name = env::var("TZ").unwrap_or_default();
        text::units::zone::parse(name.trim_start_matches(':')).unwrap_or(TimeZone::UTC)
    })
}

/// Reads a runbook: a shipped one, one of the user's or the team's by its name, or a file.
pub fn runbook(name: &str) -> Result<RunbookSource> {
    match runbook::shipped::find(name) {
        RunbookRef::Shipped(embedded) => Ok(RunbookSource {
            name: embedded.file.to_owned(),
            bytes: embedded.with_scripts(),
        }),
        RunbookRef::Path(path) => {
            let bytes = input_file::read_yaml(path)
                .with_context(|| format!("reading the runbook {path}"))?;
            // Distinguishes a file in this directory from the shipped runbook with the same name.
            let is_shipped = RUNBOOKS.iter().any(|shipped| shipped.file == name);
            let name = if is_shipped {
                format!("./{name}")
            } else {
                name.to_owned()
            };
            Ok(RunbookSource {
                name,
                bytes: with_scripts(Path::new(path), bytes)?,
            })
        }
        RunbookRef::Unknown => {
            if let Some(path) = own_runbooks::find(name) {
                return runbook(&path.display().to_string());
            }
            let known = own_runbooks::names();
            let suggestion = most_similar(name, known.iter().map(String::as_str))
                .map_or_else(|| ".".to_owned(), |word| format!("; did you mean {word}?"));
            let why = format!(
                "there is no runbook {name}{suggestion} There are {}. A path must contain a slash or end in .yaml.",
                known.join(", ")
            );
            Err(bad_input(why))
        }
    }
}

/// Adds the scripts next to a runbook to its text. The loader reports a missing one, because it knows the line.
fn with_scripts(path: &Path, bytes: Vec<u8>) -> Result<Vec<u8>> {
    let mut texts = Vec::new();
    for name in scripts::external_names(&bytes) {
        let is_below = Path::new(&name)
            .components()
            .all(|part| matches!(part, Component::Normal(_)));
        let file = path.parent().unwrap_or(Path::new(".")).join(&name);
        if !is_below || !file.is_file() {
            continue;
        }
        let text = match input_file::read_text(&file, SCRIPT_BYTES_MAX) {
            Err(error) if error.kind() == ErrorKind::FileTooLarge => {
                return Err(bad_input(format!(
                    "{} is longer than {SCRIPT_BYTES_MAX} bytes: install it on the hosts",
                    file.display()
                )));
            }
            text => text.with_context(|| format!("reading the script {}", file.display()))?,
        };
        texts.push((name, text));
    }
    Ok(if texts.is_empty() {
        bytes
    } else {
        scripts::embed(&bytes, &texts)
    })
}

/// Returns the runbook for a cluster. If the default one for schedulers does not fit the inventory's groups, uses the
/// first shipped runbook that does, and prints a notice.
pub fn runbook_for(name: &str, inventory: &Inventory) -> Result<RunbookSource> {
    let is_default = RUNBOOKS.first().is_some_and(|first| first.name == name);
    let matching = RUNBOOKS.iter().filter(|_| is_default).find(|shipped| {
        load_runbook(shipped.file, &shipped.with_scripts()).is_ok_and(|runbook| {
            let mut groups = runbook.needs.groups.keys();
            groups.all(|group| inventory.groups.contains_key(group))
        })
    });
    match matching.filter(|other| other.name != name) {
        Some(other) => {
            tell!(
                "firstlight: {} has no schedulers; using the runbook {}",
                inventory.cluster,
                other.name
            );
            runbook(other.name)
        }
        None => runbook(name),
    }
}

/// The cluster that a command names.
#[derive(Debug)]
pub enum ClusterRef {
    Inventory {
        file: String,
        inventory: Box<Inventory>,
    },
    /// A cluster that only `clusters.json` knows. It has nothing but the schedulers' address.
    ClustersJson {
        file: String,
        entry: Box<ClusterEntry>,
    },
}

impl ClusterRef {
    /// The name that every answer must have.
    pub fn name(&self) -> &str {
        match self {
            Self::Inventory { inventory, .. } => &inventory.cluster,
            Self::ClustersJson { entry, .. } => &entry.name,
        }
    }

    /// Returns the credentials, certificates and time limits for calls to its schedulers.
    pub fn client_options(&self) -> Result<ClientOptions> {
        match self {
            Self::Inventory { inventory, .. } => Ok(client_options(
                &inventory.api,
                &Hosts::new(inventory, None),
            )?),
            Self::ClustersJson { entry, .. } => {
                let mut options = ClientOptions::default();
                if entry.auth_mechanism.is_some() {
                    let no_hosts = Inventory {
                        cluster: entry.name.clone(),
                        ..Inventory::default()
                    };
                    options.admin_tool = Some(admin_tool(
                        Vec::new(),
                        entry.auth_mechanism.clone(),
                        &Hosts::new(&no_hosts, None),
                    )?);
                } else {
                    options.credentials = Credentials::Netrc;
                }
                Ok(options)
            }
        }
    }

    pub fn master_url(&self) -> Option<String> {
        match self {
            Self::Inventory { inventory, .. } => inventory
                .cluster_var("master_url")?
                .as_str()
                .map(str::to_owned),
            Self::ClustersJson { .. } => None,
        }
    }

    /// Returns a client for the leader, and how it was found: by asking the inventory's schedulers, in ZooKeeper, or by
    /// its address in `clusters.json`. The caller has to check the cluster's name in each answer.
    pub async fn connect_to_leader(&self) -> Result<(SchedulerClient, String)> {
        let mut options = self.client_options()?;
        options.read_timeout = options.read_timeout.min(LEADER_READ_TIMEOUT);
        let (url, how) = match self {
            Self::Inventory { inventory, file } => {
                leader_from_inventory(inventory, file, &options).await?
            }
            Self::ClustersJson { entry, file } => leader_from_entry(entry, file).await?,
        };
        let client = SchedulerClient::new(&url, options)?;
        Ok((client.detect_version().await?, how))
    }

    pub fn file(&self) -> &str {
        match self {
            Self::Inventory { file, .. } | Self::ClustersJson { file, .. } => file,
        }
    }
}

/// Finds the leader by asking every scheduler of an inventory.
async fn leader_from_inventory(
    inventory: &Inventory,
    file: &str,
    options: &ClientOptions,
) -> Result<(String, String)> {
    let urls: Vec<_> = cluster_identity::all_hosts(inventory)
        .filter_map(|host| {
            let url = inventory
                .host_var(&host.name, "api_url")?
                .as_str()?
                .to_owned();
            Some((host.name.to_string(), url))
        })
        .collect();
    if urls.is_empty() {
        return Err(bad_input(format!(
            "no host in {file} has the variable api_url, the address of its scheduler"
        )));
    }
    // Schedulers that are down do not matter if another one leads.
    let (mut answered, mut unanswered) = (Vec::new(), Vec::new());
    for (host, url) in &urls {
        let quick = ClientOptions {
            connect_timeout: PROBE_TIMEOUT,
            read_timeout: PROBE_TIMEOUT,
            ..options.clone()
        };
        match SchedulerClient::new(url, quick)?.vars().await {
            Ok(vars) => answered.push((host.clone(), VarsObservation::Answered(vars.lifecycle()))),
            Err(error) => unanswered.push(format!("{host}: {error}")),
        }
    }
    let reason = match by_vars(&answered) {
        LeaderObservation::Leader(host) => {
            let url = urls
                .into_iter()
                .find_map(|(name, url)| (name == host).then_some(url));
            return Ok((
                url.unwrap_or_default(),
                format!("{host} reports that it leads"),
            ));
        }
        LeaderObservation::Several(names) => {
            format!("several report that they lead: {}", names.join(", "))
        }
        LeaderObservation::Unknown(why) => why,
        _ => "none of the schedulers that answer leads".to_owned(),
    };
    let unanswered = if unanswered.is_empty() {
        String::new()
    } else {
        format!(" ({})", unanswered.join("; "))
    };
    Err(Exit::Unknown.error(format!(
        "found no leader among the schedulers in {file}: {reason}{unanswered}"
    )))
}

/// Finds the leader as Aurora's own client does.
async fn leader_from_entry(entry: &ClusterEntry, file: &str) -> Result<(String, String)> {
    match entry.route() {
        SchedulerRoute::Direct(uri) => Ok((uri.to_owned(), format!("{file} names it"))),
        SchedulerRoute::Missing(why) => Err(bad_input(format!(
            "{file} has no address for {}: {why}",
            entry.name
        ))),
        SchedulerRoute::ZooKeeper { connect, path } => {
            let nodes = read_serverset(
                &EnsembleAccess::anonymous(&connect)?,
                path,
                ZOOKEEPER_TIMEOUT,
            )
            .await?;
            let place = format!("{path} in ZooKeeper at {connect}");
            let why = match advertised(&nodes, "http") {
                AdvertisedLeader::Leader(member) => {
                    return Ok((
                        format!("http://{}:{}", member.host, member.port),
                        format!("advertised under {place}"),
                    ));
                }
                AdvertisedLeader::Nobody(candidates) if candidates.is_empty() => format!(
                    "no scheduler is advertised under {place}, and there is no candidate for the election"
                ),
                AdvertisedLeader::Nobody(candidates) => format!(
                    "no scheduler is advertised under {place}. Candidates for the election: {}. A scheduler that is \
                     isolated from Mesos is not advertised: name it with scheduler_uri instead of zk, or use an inventory",
                    candidates
                        .iter()
                        .map(text::clean::line)
                        .collect::<Vec<_>>()
                        .join(", ")
                ),
                AdvertisedLeader::Unclear(why) => format!("{place} names no leader: {why}"),
            };
            Err(Exit::Unknown.error(why))
        }
    }
}

/// The environment variables that lead to inventories and `clusters.json`.
struct ConfigEnv {
    config: Option<OsString>,
    home: Option<OsString>,
    aurora_config: Option<OsString>,
}

impl ConfigEnv {
    fn read() -> Self {
        Self {
            config: env::var_os("XDG_CONFIG_HOME"),
            home: env::var_os("HOME"),
            aurora_config: env::var_os("AURORA_CONFIG_ROOT"),
        }
    }

    /// Returns the directory of the inventories.
    fn directory(&self) -> Option<PathBuf> {
        let config = self
            .config
            .as_ref()
            .map(PathBuf::from)
            .filter(|path| path.is_absolute());
        let root = config.or_else(|| Some(Path::new(self.home.as_ref()?).join(".config")))?;
        Some(root.join("firstlight"))
    }

    /// Returns the path of a cluster's inventory, which need not exist.
    fn inventory_path(&self, cluster: &str) -> Option<PathBuf> {
        if is_path(cluster) {
            return Some(cluster.into());
        }
        Some(self.directory()?.join(format!("{cluster}.yaml")))
    }
}

/// Finds the cluster for `--cluster`: the path of an inventory, or `$XDG_CONFIG_HOME/firstlight/NAME.yaml`, or an entry
/// in the `clusters.json` files of Aurora's client.
pub fn cluster(cluster: &str) -> Result<ClusterRef> {
    find_cluster(cluster, ConfigEnv::read())
}

fn find_cluster(cluster: &str, env: ConfigEnv) -> Result<ClusterRef> {
    let mut searched = Vec::new();
    match env.inventory_path(cluster) {
        Some(path) if is_path(cluster) || path.exists() => {
            let file = path.display().to_string();
            let bytes = input_file::read_yaml(&path)
                .with_context(|| format!("reading the inventory of {cluster} from {file}"))?;
            let inventory = Box::new(load_inventory(&file, &bytes)?);
            return Ok(ClusterRef::Inventory { file, inventory });
        }
        Some(path) => searched.push(format!("{} does not exist", path.display())),
        None => searched.push("neither XDG_CONFIG_HOME nor HOME is set".to_owned()),
    }
    let (named, known) = find_entry(cluster, env, &mut searched)?;
    if let Some((file, entry)) = named {
        return Ok(ClusterRef::ClustersJson { file, entry });
    }
    let suggestion = most_similar(cluster, known.iter().map(String::as_str))
        .map_or_else(String::new, |word| format!(" Did you mean {word}?"));
    let why = format!(
        "unknown cluster {cluster}: {}.{suggestion} The path of an inventory must contain a slash or end in .yaml",
        searched.join("; ")
    );
    Err(bad_input(why))
}

/// An entry with its file, and the names of all entries.
type EntryLookup = (Option<(String, Box<ClusterEntry>)>, Vec<String>);

/// Looks a name up in `clusters.json`. Describes the files that it tried in `searched`.
fn find_entry(cluster: &str, env: ConfigEnv, searched: &mut Vec<String>) -> Result<EntryLookup> {
    let mut known = Vec::new();
    let mut matching = None;
    for path in clusters::search_paths(env.aurora_config, env.home) {
        let file = path.display().to_string();
        let Some(bytes) = if_exists(read_clusters_file(&path), &file, searched)? else {
            continue;
        };
        let parsed = clusters::parse(&bytes)
            .map_err(|error| bad_input(format!("{file} cannot be used: {error}")))?;
        let nameless = match parsed.nameless {
            0 => String::new(),
            count => format!(", and {count} without a name"),
        };
        searched.push(format!(
            "{file} has {} clusters{nameless}",
            parsed.clusters.len()
        ));
        known.extend(parsed.clusters.keys().cloned());
        if let Some(why) = parsed.invalid.get(cluster) {
            return Err(bad_input(format!("{file} cannot be used: {why}")));
        }
        if let Some(entry) = parsed.clusters.get(cluster) {
            matching = Some((file, Box::new(entry.clone())));
        }
    }
    Ok((matching, known))
}

/// Returns the content of a file that need not exist. Adds a missing one to `searched`.
fn if_exists(
    read: io::Result<Vec<u8>>,
    file: &str,
    searched: &mut Vec<String>,
) -> Result<Option<Vec<u8>>> {
    match read {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            searched.push(format!("{file} does not exist"));
            Ok(None)
        }
        read => read.map(Some).with_context(|| format!("reading {file}")),
    }
}

/// Existing information about a cluster, for `discover`.
#[derive(Debug, Default)]
pub struct KnownCluster {
    /// The file of its inventory. It need not exist.
    pub file: Option<PathBuf>,
    /// The inventory, if there is one. It may still have `UNSEEN` values.
    pub inventory: Option<Inventory>,
    /// True if the file belongs to another practice cluster than the one in `clusters.json`. All have the same name.
    pub is_replaced: bool,
    /// Its entry in `clusters.json`, with the file.
    pub entry: Option<(String, Box<ClusterEntry>)>,
    /// Descriptions of the files that were read or do not exist.
    pub searched: Vec<String>,
}

pub fn known_cluster(cluster: &str) -> Result<KnownCluster> {
    let env = ConfigEnv::read();
    let file = env.inventory_path(cluster);
    let mut searched = Vec::new();
    let mut inventory = None;
    if let Some(path) = &file {
        let file = path.display().to_string();
        if let Some(bytes) = if_exists(input_file::read_yaml(path), &file, &mut searched)? {
            inventory = Some(load_unfinished(&file, &bytes)?);
        }
    }
    let (entry, _) = find_entry(cluster, env, &mut searched)?;
    let is_replaced = inventory
        .as_ref()
        .zip(entry.as_ref())
        .is_some_and(|(inventory, (_, entry))| is_other_practice(inventory, entry));
    Ok(KnownCluster {
        file,
        inventory: inventory.filter(|_| !is_replaced),
        is_replaced,
        entry,
        searched,
    })
}

/// Returns whether an inventory is of another practice cluster than this entry. Each one has its own ports.
fn is_other_practice(inventory: &Inventory, entry: &ClusterEntry) -> bool {
    let is_same = match entry.route() {
        SchedulerRoute::ZooKeeper { connect, .. } => inventory
            .cluster_var("zookeeper")
            .is_some_and(|configured| configured == connect.as_str()),
        SchedulerRoute::Direct(uri) => inventory.groups.keys().any(|group| {
            let hosts = inventory.hosts_of(group);
            let mut addresses = hosts
                .iter()
                .filter_map(|host| inventory.host_text(host, "http_at"));
            addresses.any(|address| uri.trim_end_matches('/').ends_with(&format!("//{address}")))
        }),
        SchedulerRoute::Missing(_) => true,
    };
    inventory.practice && !is_same
}

/// Reads one byte more than allowed, so that the parser notices a file that is too long.
fn read_clusters_file(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    fs::File::open(path)?
        .take(clusters::CLUSTERS_BYTES_MAX as u64 + 1)
        .read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Returns the inventory of a cluster. `clusters.json` is not enough for a session, which changes files and services.
pub fn inventory(cluster: &str) -> Result<(String, Inventory)> {
    match self::cluster(cluster)? {
        ClusterRef::Inventory { file, inventory } => Ok((file, *inventory)),
        ClusterRef::ClustersJson { file, .. } => Err(bad_input(format!(
            "{cluster} has no inventory yet, only an entry in {file}. Write one with its hosts, files and services: \
             `firstlight discover {cluster}`"
        ))),
    }
}

/// Returns every readable inventory in the user's configuration, with its file.
pub fn inventories() -> Vec<(String, Inventory)> {
    let Some(Ok(entries)) = ConfigEnv::read().directory().map(fs::read_dir) else {
        return Vec::new();
    };
    let mut files: Vec<String> = entries
        .flatten()
        .map(|entry| entry.path().display().to_string())
        .collect();
    files.retain(|file| {
        Path::new(file)
            .extension()
            .is_some_and(|extension| extension == "yaml")
    });
    files.sort();
    files
        .into_iter()
        .filter_map(|file| {
            let inventory = load_inventory(&file, &input_file::read_regular_yaml(&file)?).ok()?;
            Some((file, inventory))
        })
        .collect()
}

fn is_path(cluster: &str) -> bool {
    cluster.contains('/') || own_runbooks::is_yaml(Path::new(cluster))
}

pub fn parse_runbook(source: &RunbookSource) -> Result<Runbook> {
    Ok(load_runbook(&source.name, &source.bytes)?)
}

/// Loads a runbook and checks that the inventory has what it needs.
pub fn parse_runbook_for(
    source: &RunbookSource,
    inventory_name: &str,
    inventory: &Inventory,
) -> Result<Runbook> {
    let runbook = parse_runbook(source)?;
    check_needs(inventory_name, &runbook, inventory)?;
    Ok(runbook)
}

/// Checks that the inventory has what a runbook needs, and that every step can read its values. A session finds this
/// out before it begins.
pub fn ensure_usable(
    runbook: &Runbook,
    inventory_name: &str,
    inventory: &Inventory,
    mode: Mode,
) -> Result<()> {
    check_needs(inventory_name, runbook, inventory)?;
    let problems = unreadable_values(runbook, inventory_name, inventory, mode);
    if problems.0.is_empty() {
        Ok(())
    } else {
        Err(problems.into())
    }
}

/// Returns the values of an inventory that a runbook's steps cannot read, with their lines.
pub fn unreadable_values(
    runbook: &Runbook,
    inventory_name: &str,
    inventory: &Inventory,
    mode: Mode,
) -> Problems {
    let places = input_file::read_regular_yaml(inventory_name)
        .and_then(|bytes| parse_structure(inventory_name, &bytes).ok());
    let problems = find_invalid_values(runbook, inventory, mode)
        .into_iter()
        .map(|value| Problem {
            severity: ProblemSeverity::Error,
            file: inventory_name.to_owned(),
            position: places
                .as_ref()
                .map(|node| node.nearest(&value.path).position),
            path: value.path,
            message: value.why,
            suggestion: value
                .step
                .map(|step| format!("the step \u{201c}{step}\u{201d} needs it")),
        });
    let mut problems = Problems(problems.collect());
    problems.sort_and_dedup();
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn env(root: &Path) -> ConfigEnv {
        let at = |name: &str| Some(root.join(name).into_os_string());
        ConfigEnv {
            config: at("config"),
            home: at("home"),
            aurora_config: at("aurora"),
        }
    }

    fn write(path: &Path, text: &str) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    const INVENTORY: &str = "format: 1\ncluster: { name: west }\ngroups: { schedulers: { hosts: [{ name: a, reach: local }] } }\n";

    #[test]
    fn lookup_prefers_an_inventory_and_then_the_last_clusters_file() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path();
        write(
            &root.join("aurora/clusters.json"),
            r#"[{"name": "west", "scheduler_uri": "http://site:1"}, {"name": "east", "scheduler_uri": "http://site:2"}]"#,
        );
        write(
            &root.join("home/.aurora/clusters.json"),
            r#"{"x": {"name": "west", "scheduler_uri": "http://own:1"}}"#,
        );
        let of = |name: &str| match find_cluster(name, env(root)).unwrap() {
            ClusterRef::ClustersJson { entry, .. } => entry.scheduler_uri.unwrap(),
            ClusterRef::Inventory { file, .. } => file,
        };
        assert_eq!(of("west"), "http://own:1");
        assert_eq!(of("east"), "http://site:2");
        write(&root.join("config/firstlight/west.yaml"), INVENTORY);
        assert!(of("west").ends_with("config/firstlight/west.yaml"));
        assert!(
            of(&root
                .join("config/firstlight/west.yaml")
                .display()
                .to_string())
            .ends_with("west.yaml")
        );
        assert_eq!(find_cluster("west", env(root)).unwrap().name(), "west");
    }

    #[test]
    fn an_unknown_name_lists_the_searched_files() {
        let dir = tempfile::tempdir().unwrap();
        write(
            &dir.path().join("home/.aurora/clusters.json"),
            r#"[{"name": "west", "zk": "a"}, {}]"#,
        );
        let error = find_cluster("westt", env(dir.path()))
            .unwrap_err()
            .to_string();
        for expected in [
            "config/firstlight/westt.yaml does not exist",
            "aurora/clusters.json does not exist",
            "home/.aurora/clusters.json has 1 clusters, and 1 without a name",
            "Did you mean west?",
        ] {
            assert!(error.contains(expected), "{error}");
        }
        write(&dir.path().join("aurora/clusters.json"), "[{]");
        let error = find_cluster("west", env(dir.path()))
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("aurora/clusters.json cannot be used: it is not JSON"),
            "{error}"
        );
    }
}
