//! All hosts of an inventory, with their connections.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::Arc,
};

use runbook::{
    inventory::{Inventory, Reach},
    model::{HostName, LOCAL},
};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::{
    sync::{OnceCell, Semaphore},
    task::JoinSet,
};

use crate::{
    Host, HostError, HostIdentity, LocalHost,
    helper::HelperBinary,
    identity, local,
    network::Gateway,
    shell::ShellHost,
    ssh::{self, LoginMode, SshConnectError, SshErrorKind, SshMaster, SshTransport},
};

/// Number of open files per host: the socket of the connection, the pipes of a command, its output file, and a
/// parallel check.
const FILES_PER_HOST: u64 = 12;
/// Host variable in a practice cluster: while this file exists, the host counts as switched off.
const OFF_FILE: &str = "off_file";
/// Host variable in a practice cluster: while this file exists, the disk counts as full.
const FULL_FILE: &str = "full_file";
/// Maximum number of names in a sentence.
const LISTED_NAMES_MAX: usize = 2;
/// Number of open files that are needed without any host.
const FILES_MIN: u64 = 256;

/// The hosts of an inventory, by name. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Hosts {
    by_name: Arc<BTreeMap<HostName, Arc<dyn Host>>>,
    ssh_hosts: Arc<[Arc<SshHost>]>,
    /// The hosts that are this machine.
    local_hosts: Arc<Vec<HostName>>,
    shared: Arc<ssh::SshContext>,
    concurrency: usize,
}

/// A host that is reached over ssh.
#[derive(Debug)]
struct SshHost {
    name: HostName,
    master: Arc<SshMaster>,
    shell: ShellHost,
    gateway: Arc<Gateway>,
    same_machine: bool,
}

/// The result of connecting to one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectResult {
    /// Its name in the inventory.
    pub name: HostName,
    /// The destination for ssh.
    pub destination: String,
    /// The machine that answered, or the reason why none did.
    pub identity: Result<HostIdentity, String>,
}

/// Progress while connecting.
#[derive(Debug)]
pub enum ConnectEvent<'a> {
    /// ssh is about to ask the user at the terminal.
    Prompting(LoginPrompt<'a>),
    /// This host is finished.
    Finished(&'a ConnectResult),
}

/// A login that needs the user.
#[derive(Debug)]
pub struct LoginPrompt<'a> {
    /// The destination for ssh.
    pub destination: &'a str,
    /// The user who logs in, if it is known.
    pub user: Option<&'a str>,
    /// The names of the hosts that are reached by this login.
    pub hosts: String,
    /// Whether the destination is the jump host of these hosts.
    pub is_jump_host: bool,
    /// Why the user is needed.
    pub trouble: SshErrorKind,
    /// The reason as a sentence.
    pub why: &'a str,
}

/// A jump host that needs the user to log in, with the hosts that wait for it.
struct JumpHostLogin {
    jump_host: Arc<SshMaster>,
    error: SshConnectError,
    hosts: Vec<(usize, ConnectResult)>,
}

impl Hosts {
    /// Creates the hosts of an inventory and the operator's machine. `stub` is the exec stub for child
    /// processes, by default the running program. Connections are opened when they are first needed.
    pub fn new(inventory: &Inventory, stub: Option<&Path>) -> Self {
        Self::build(inventory, stub, None)
    }

    /// Creates the hosts of another inventory, which use the connections that `self` has already opened. Both have
    /// the same settings for ssh.
    #[must_use]
    pub fn for_other_inventory(&self, inventory: &Inventory) -> Self {
        Self::build(
            inventory,
            Some(&self.shared.stub),
            Some(Arc::clone(&self.shared)),
        )
    }

    fn build(
        inventory: &Inventory,
        stub: Option<&Path>,
        shared: Option<Arc<ssh::SshContext>>,
    ) -> Self {
        let local_name = HostName::from(LOCAL);
        let concurrency = usize::from(inventory.ssh.at_once.max(1));
        let mut by_name =
            BTreeMap::from([(local_name.clone(), local_host(inventory, &local_name, stub))]);
        let shared = shared.unwrap_or_else(|| {
            Arc::new(ssh::SshContext {
                stub: local::stub_path(stub),
                config: inventory.ssh.config.clone(),
                control: ssh::ControlDir::default(),
                start_permits: Arc::new(Semaphore::new(concurrency)),
                supports_remote_command: OnceCell::new(),
                pool: ssh::MasterPool::default(),
            })
        });
        let binary = HelperBinary::from_setting(&inventory.ssh.helper, &shared.stub).map(Arc::new);
        let (mut ssh_hosts, mut local_hosts) = (Vec::new(), Vec::new());
        for host in inventory.all_hosts() {
            let implementation = match &host.reach {
                Reach::Local => {
                    local_hosts.push(host.name.clone());
                    local_host(inventory, &host.name, stub)
                }
                Reach::Ssh(reach) => {
                    let master = ssh::MasterPool::master_for(&shared, &reach.to, reach.port);
                    let line = SshTransport::new(Arc::clone(&master), reach.sudo.clone());
                    let shell = ShellHost::new(host.name.clone(), Arc::new(line))
                        .with_helper(binary.clone());
                    let gateway = Gateway::register(Arc::clone(&master), shell.clone(), host);
                    gateway.set_loopback(&inventory.ssh.loopback);
                    ssh_hosts.push(Arc::new(SshHost {
                        gateway,
                        name: host.name.clone(),
                        master,
                        shell: shell.clone(),
                        same_machine: reach.same_machine,
                    }));
                    Arc::new(shell)
                }
            };
            by_name.insert(host.name.clone(), implementation);
        }
        Self {
            by_name: Arc::new(by_name),
            ssh_hosts: ssh_hosts.into(),
            local_hosts: Arc::new(local_hosts),
            shared,
            concurrency,
        }
    }

    /// Replaces the inventory's `ssh.loopback`.
    pub fn set_loopback(&self, addresses: &[String]) {
        self.ssh_hosts
            .iter()
            .for_each(|host| host.gateway.set_loopback(addresses));
    }

    /// Replaces one host by another implementation.
    #[must_use]
    pub fn with_host(mut self, host: Arc<dyn Host>) -> Self {
        Arc::make_mut(&mut self.by_name).insert(host.name().clone(), host);
        self
    }

    /// Returns the host with this name.
    pub fn get(&self, name: &HostName) -> Option<Arc<dyn Host>> {
        self.by_name.get(name).cloned()
    }

    /// Returns a host that uses the same ssh connection, but runs everything as another user through sudo.
    pub fn through_sudo(&self, name: &HostName, user: &str) -> Option<Arc<dyn Host>> {
        let host = self.ssh_hosts.iter().find(|host| &host.name == name)?;
        let line = SshTransport::new(Arc::clone(&host.master), Some(user.to_owned()));
        Some(Arc::new(ShellHost::new(name.clone(), Arc::new(line))))
    }

    /// Returns whether any host is reached over ssh.
    pub fn has_remote_hosts(&self) -> bool {
        !self.ssh_hosts.is_empty()
    }

    /// Connects to all ssh hosts in parallel and asks for their identity. If there is a user to ask, connections
    /// that need a password or an answer are opened one by one after that: first the jump hosts, each once for all
    /// hosts behind it.
    pub async fn connect(
        &self,
        interaction: LoginMode,
        report: &dyn Fn(ConnectEvent<'_>),
    ) -> Vec<ConnectResult> {
        if self.ssh_hosts.is_empty() {
            return Vec::new();
        }
        raise_open_file_limit(self.ssh_hosts.len());
        ssh::close_stale_connections(&self.shared).await;
        let mut connector = Connector {
            hosts: self,
            interaction,
            report,
            finished: BTreeMap::new(),
            logins: BTreeMap::new(),
            prompted_jump_hosts: Vec::new(),
        };
        let mut next: Vec<usize> = (0..self.ssh_hosts.len()).collect();
        while !next.is_empty() {
            let logins = connector.connect_in_batch_mode(&next).await;
            next.clear();
            for login in logins {
                next.extend(connector.log_in_to_jump_host(login).await);
            }
        }
        for (index, error) in std::mem::take(&mut connector.logins) {
            connector.log_in(index, &error).await;
        }
        connector.finished.into_values().collect()
    }

    /// Opens the connection to the ssh host with this index, and asks for its identity.
    async fn connect_one(
        &self,
        index: usize,
        interaction: LoginMode,
    ) -> Option<(ConnectResult, Option<SshConnectError>)> {
        let SshHost { name, master, .. } = &**self.ssh_hosts.get(index)?;
        let error = master.open(interaction).await.err();
        let identity = match &error {
            Some(error) => Err(error.why.clone()),
            None => self.get(name)?.identity().await.map_err(String::from),
        };
        Some((
            ConnectResult {
                name: name.clone(),
                destination: master.to().to_owned(),
                identity,
            },
            error,
        ))
    }

    /// Returns a warning for each pair of names that are one machine, because everything would be done twice
    /// there.
    pub fn duplicate_warnings(&self, reached: &[ConnectResult]) -> Vec<String> {
        let mut machines: Vec<(&HostName, HostIdentity)> = self
            .local_hosts
            .iter()
            .map(|name| (name, identity::local_identity()))
            .collect();
        let mut warnings = Vec::new();
        for ConnectResult {
            name,
            identity: result,
            ..
        } in reached
        {
            let Ok(identity) = result else { continue };
            for (other, machine) in &machines {
                let is_intended = self.may_share_machine(name) && self.may_share_machine(other);
                if is_intended || !machine.is_same_machine(identity) {
                    continue;
                }
                warnings.push(format!(
                    "{name} and {other} are the same machine ({}, machine-id {}): every step would run there twice. \
                     If this is intended, add `same_machine: true` below `reach: ssh:` of both hosts in the inventory",
                    identity.host_name, identity.machine_id
                ));
            }
            machines.push((name, identity.clone()));
        }
        warnings
    }

    /// Returns whether a host may be the same machine as another one. In practice clusters, several names for this
    /// machine are intended.
    fn may_share_machine(&self, name: &HostName) -> bool {
        self.local_hosts.contains(name)
            || self
                .ssh_hosts
                .iter()
                .any(|host| &host.name == name && host.same_machine)
    }

    /// Returns the identities of the ssh hosts that have answered so far.
    pub fn known_identities(&self) -> impl Iterator<Item = (&HostName, &HostIdentity)> {
        self.ssh_hosts
            .iter()
            .filter_map(|host| Some((&host.name, host.shell.identity_if_known()?)))
    }

    /// Returns a sentence about other sessions that recently started something on these hosts and have not
    /// ended, and one about hosts where that is unknown. Unreachable hosts were already reported.
    pub async fn other_session_warnings(
        &self,
        session: &str,
        has_ended: fn(&str) -> bool,
    ) -> Vec<String> {
        let results = self.on_ssh_hosts(|host| {
            let session = session.to_owned();
            async move { (host.name.clone(), host.shell.other_sessions(&session).await) }
        });
        let (mut sessions, mut hosts, mut unknown_hosts, mut why) =
            (BTreeSet::new(), Vec::new(), Vec::new(), None);
        for (name, mut others) in results.await {
            if let Ok(others) = &mut others {
                others.retain(|other| !has_ended(other));
            }
            match others {
                Ok(others) if others.is_empty() => {}
                Ok(others) => {
                    sessions.extend(others);
                    hosts.push(name.0);
                }
                Err(HostError::Unreachable { .. }) => {}
                Err(error) => {
                    unknown_hosts.push(name.0);
                    why.get_or_insert(error);
                }
            }
        }
        let others = sessions.first().map(|first| {
            format!(
                "SOMEONE ELSE may be working on {}: {} ran commands there in the last 24 hours, without finishing. \
                 To continue your own session instead: `firstlight resume {first}`",
                abbreviate_names(hosts),
                abbreviate_names(sessions.iter().map(|session| session_title(session)).collect()),
            )
        });
        let unknown = why.map(|why| {
            format!(
                "it is unknown whether someone else is working on {}: {why}",
                abbreviate_names(unknown_hosts)
            )
        });
        others.into_iter().chain(unknown).collect()
    }

    /// Deletes the files that hosts kept about a session's programs. Returns what could not be deleted.
    pub async fn remove_session_files(&self, session: &str) -> Vec<String> {
        let warnings = self.on_ssh_hosts(|host| {
            let session = session.to_owned();
            async move { host.shell.remove_session_files(&session).await }
        });
        warnings.await.into_iter().flatten().collect()
    }

    /// The program that knows [`crate::EXEC_STUB`].
    pub fn stub(&self) -> &Path {
        &self.shared.stub
    }

    /// Deletes the copies of Firstlight and closes all connections. If a program still runs over a connection,
    /// its result is unknown, unless the host keeps it.
    pub async fn close(&self) {
        self.on_ssh_hosts(|host| async move { host.shell.remove_helper().await })
            .await;
        self.on_ssh_hosts(|host| async move { host.master.close().await })
            .await;
        for jump_host in self.shared.pool.all() {
            jump_host.close().await;
        }
        self.shared.control.remove();
    }

    /// Runs a task on all ssh hosts, several at a time.
    async fn on_ssh_hosts<W: Future<Output: Send + 'static> + Send + 'static>(
        &self,
        work: impl Fn(Arc<SshHost>) -> W,
    ) -> Vec<W::Output> {
        let permits = Arc::new(Semaphore::new(self.concurrency));
        let mut tasks = JoinSet::new();
        for work in self.ssh_hosts.iter().cloned().map(work) {
            let permits = Arc::clone(&permits);
            tasks.spawn(async move {
                let _permit = permits.acquire().await;
                work.await
            });
        }
        tasks.join_all().await
    }
}

/// Returns the first names, and how many more there are.
fn abbreviate_names(mut names: Vec<String>) -> String {
    names.sort();
    let more = names.len().saturating_sub(LISTED_NAMES_MAX);
    names.truncate(LISTED_NAMES_MAX);
    let list = names.join(", ");
    if more > 0 {
        format!("{list} and {more} more")
    } else {
        list
    }
}

/// Raises the limit of open files as far as necessary and allowed.
fn raise_open_file_limit(hosts: usize) {
    let limit = getrlimit(Resource::Nofile);
    let needed = FILES_MIN + FILES_PER_HOST * hosts as u64;
    let needed = limit.maximum.map_or(needed, |maximum| maximum.min(needed));
    if limit.current.is_some_and(|current| current < needed) {
        // With a lower limit, commands on some hosts fail with an error.
        let _ = setrlimit(
            Resource::Nofile,
            Rlimit {
                current: Some(needed),
                ..limit
            },
        );
    }
}

/// The progress of [`Hosts::connect`]. A host is identified by its index in [`Hosts::ssh_hosts`].
struct Connector<'a> {
    hosts: &'a Hosts,
    interaction: LoginMode,
    report: &'a dyn Fn(ConnectEvent<'_>),
    finished: BTreeMap<usize, ConnectResult>,
    /// Hosts whose own login needs the user.
    logins: BTreeMap<usize, SshConnectError>,
    /// Jump hosts for which the user was already asked.
    prompted_jump_hosts: Vec<Arc<SshMaster>>,
}

impl Connector<'_> {
    fn finish(&mut self, index: usize, reached: ConnectResult) {
        (self.report)(ConnectEvent::Finished(&reached));
        self.finished.insert(index, reached);
    }

    /// Connects to these hosts without the user. Returns the jump hosts that need the user.
    async fn connect_in_batch_mode(&mut self, hosts: &[usize]) -> Vec<JumpHostLogin> {
        let permits = Arc::new(Semaphore::new(self.hosts.concurrency));
        let mut tasks = JoinSet::new();
        for &index in hosts {
            let (permits, hosts) = (Arc::clone(&permits), self.hosts.clone());
            tasks.spawn(async move {
                let _permit = permits.acquire().await;
                (index, hosts.connect_one(index, LoginMode::Batch).await)
            });
        }
        let mut waiting: Vec<JumpHostLogin> = Vec::new();
        while let Some(result) = tasks.join_next().await {
            let Ok((index, Some((reached, error)))) = result else {
                continue;
            };
            let error = error.filter(|error| {
                self.interaction == LoginMode::Interactive && error.kind.needs_user()
            });
            let Some(error) = error else {
                self.finish(index, reached);
                continue;
            };
            let Some(jump_host) = error.jump_host.clone() else {
                self.logins.insert(index, error);
                continue;
            };
            if self
                .prompted_jump_hosts
                .iter()
                .any(|other| Arc::ptr_eq(other, &jump_host))
            {
                self.finish(index, reached);
                continue;
            }
            match waiting
                .iter_mut()
                .find(|login| Arc::ptr_eq(&login.jump_host, &jump_host))
            {
                Some(pending) => pending.hosts.push((index, reached)),
                None => waiting.push(JumpHostLogin {
                    jump_host,
                    error,
                    hosts: vec![(index, reached)],
                }),
            }
        }
        waiting
    }

    /// Lets the user log in to a jump host. Returns the hosts to try again.
    async fn log_in_to_jump_host(&mut self, login: JumpHostLogin) -> Vec<usize> {
        let JumpHostLogin {
            jump_host,
            error,
            mut hosts,
        } = login;
        hosts.sort_by_key(|(index, _)| *index);
        let names = hosts
            .iter()
            .map(|(_, reached)| reached.name.to_string())
            .collect();
        self.announce(&jump_host, &error, abbreviate_names(names), true);
        let opened = jump_host.open(self.interaction).await;
        self.prompted_jump_hosts.push(jump_host);
        let Err(error) = opened else {
            return hosts.into_iter().map(|(index, _)| index).collect();
        };
        for (index, mut reached) in hosts {
            reached.identity = Err(error.why.clone());
            self.finish(index, reached);
        }
        Vec::new()
    }

    /// Lets the user log in to a host.
    async fn log_in(&mut self, index: usize, error: &SshConnectError) {
        // The same login may have been necessary for another host.
        if let Some(host) = self.hosts.ssh_hosts.get(index)
            && !host.master.is_open().await
        {
            self.announce(&host.master, error, host.name.to_string(), false);
        }
        if let Some((reached, _)) = self.hosts.connect_one(index, self.interaction).await {
            self.finish(index, reached);
        }
    }

    /// Tells the user that ssh is about to ask.
    fn announce(
        &self,
        master: &SshMaster,
        error: &SshConnectError,
        hosts: String,
        is_jump_host: bool,
    ) {
        (self.report)(ConnectEvent::Prompting(LoginPrompt {
            destination: master.to(),
            user: master.user(),
            hosts,
            is_jump_host,
            trouble: error.kind,
            why: &error.why,
        }));
    }
}

/// Returns this machine under one of its names. In a practice cluster, it can be switched off, and its disk can be
/// full.
fn local_host(inventory: &Inventory, name: &HostName, stub: Option<&Path>) -> Arc<dyn Host> {
    let [off, full] = [OFF_FILE, FULL_FILE].map(|var| {
        let file = inventory.host_var(name, var)?;
        file.as_str()
            .filter(|_| inventory.practice)
            .map(PathBuf::from)
    });
    let mut host = LocalHost::new(name.clone(), stub);
    (host.off_file, host.full_file) = (off, full);
    Arc::new(host)
}

/// Names a session with the time when it began, which its id starts with.
fn session_title(session: &str) -> String {
    let parts = [(0, 4), (4, 6), (6, 8), (9, 11), (11, 13)].map(|(from, to)| {
        let part = session.get(from..to)?;
        part.bytes()
            .all(|byte| byte.is_ascii_digit())
            .then_some(part)
    });
    let [Some(year), Some(month), Some(day), Some(hour), Some(minute)] = parts else {
        return format!("session {session}");
    };
    format!("session {session} (started {year}-{month}-{day} {hour}:{minute} UTC)")
}
