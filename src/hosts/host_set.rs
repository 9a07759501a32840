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
    Host, HostError, Identity, LocalHost,
    helper::Binary,
    identity, local,
    shell::ShellHost,
    ssh::{self, Master, NotOpened, Person, SshLine, Trouble},
};

/// Number of open files per host: the socket of the connection, the pipes of a command, its output file, and a
/// parallel check.
const FILES_EACH: u64 = 12;
/// Host variable in a practice cluster: while this file exists, the host counts as switched off.
const OFF_FILE: &str = "off_file";
/// Host variable in a practice cluster: while this file exists, the disk counts as full.
const FULL_FILE: &str = "full_file";
/// Maximum number of names in a sentence.
const NAMED_MAX: usize = 2;
/// Number of open files that are needed without any host.
const FILES_MIN: u64 = 256;

/// The hosts of an inventory, by name. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Hosts {
    by_name: Arc<BTreeMap<HostName, Arc<dyn Host>>>,
    ssh_hosts: Arc<[Arc<SshHost>]>,
    /// The hosts that are this machine.
    local_hosts: Arc<Vec<HostName>>,
    shared: Arc<ssh::Shared>,
    at_once: usize,
}

/// A host that is reached over ssh.
#[derive(Debug)]
struct SshHost {
    name: HostName,
    master: Arc<Master>,
    shell: ShellHost,
    same_machine: bool,
}

/// The result of connecting to one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reached {
    /// Its name in the inventory.
    pub name: HostName,
    /// The destination for ssh.
    pub to: String,
    /// The machine that answered, or the reason why none did.
    pub found: Result<Identity, String>,
}

/// Progress while connecting.
#[derive(Debug)]
pub enum ReachEvent<'a> {
    /// ssh is about to ask the user at the terminal.
    Asks(Login<'a>),
    /// This host is finished.
    Settled(&'a Reached),
}

/// A login that needs the user.
#[derive(Debug)]
pub struct Login<'a> {
    /// The destination for ssh.
    pub to: &'a str,
    /// The user who logs in, if it is known.
    pub user: Option<&'a str>,
    /// The names of the hosts that are reached by this login.
    pub hosts: String,
    /// Whether the destination is the jump host of these hosts.
    pub is_jump_host: bool,
    /// Why the user is needed.
    pub trouble: Trouble,
    /// The reason as a sentence.
    pub why: &'a str,
}

/// A jump host that needs the user to log in, with the hosts that wait for it.
struct Behind {
    jump_host: Arc<Master>,
    error: NotOpened,
    hosts: Vec<(usize, Reached)>,
}

impl Hosts {
    /// Creates the hosts of an inventory and the operator's machine. `stub` is the exec stub for child
    /// processes, by default the running program. Connections are opened when they are first needed.
    pub fn new(inventory: &Inventory, stub: Option<&Path>) -> Self {
        Self::with(inventory, stub, None)
    }

    /// Creates the hosts of another inventory, which use the connections that `self` has already opened. Both have
    /// the same settings for ssh.
    #[must_use]
    pub fn and_of(&self, inventory: &Inventory) -> Self {
        Self::with(
            inventory,
            Some(&self.shared.stub),
            Some(Arc::clone(&self.shared)),
        )
    }

    fn with(inventory: &Inventory, stub: Option<&Path>, shared: Option<Arc<ssh::Shared>>) -> Self {
        let local_name = HostName::from(LOCAL);
        let concurrency = usize::from(inventory.ssh.at_once.max(1));
        let mut by_name =
            BTreeMap::from([(local_name.clone(), local_host(inventory, &local_name, stub))]);
        let shared = shared.unwrap_or_else(|| {
            Arc::new(ssh::Shared {
                stub: local::stub_path(stub),
                config: inventory.ssh.config.clone(),
                control: ssh::ControlDir::default(),
                beginnings: Arc::new(Semaphore::new(concurrency)),
                knows_no_command: OnceCell::new(),
                jump_hosts: ssh::JumpHosts::default(),
            })
        });
        let binary = Binary::wanted(&inventory.ssh.helper, &shared.stub).map(Arc::new);
        let (mut ssh_hosts, mut local_hosts) = (Vec::new(), Vec::new());
        for host in inventory.groups.values().flat_map(|group| &group.hosts) {
            let implementation = match &host.reach {
                Reach::Local => {
                    local_hosts.push(host.name.clone());
                    local_host(inventory, &host.name, stub)
                }
                Reach::Ssh(reach) => {
                    let master = ssh::JumpHosts::host(&shared, &reach.to, reach.port);
                    let line = SshLine::new(Arc::clone(&master), reach.sudo.clone());
                    let shell = ShellHost::new(host.name.clone(), Arc::new(line))
                        .with_helper(binary.clone());
                    ssh_hosts.push(Arc::new(SshHost {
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
            at_once: concurrency,
        }
    }

    /// Replaces one host by another implementation.
    #[must_use]
    pub fn reaching(mut self, host: Arc<dyn Host>) -> Self {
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
        let line = SshLine::new(Arc::clone(&host.master), Some(user.to_owned()));
        Some(Arc::new(ShellHost::new(name.clone(), Arc::new(line))))
    }

    /// Returns whether any host is reached over ssh.
    pub fn are_far(&self) -> bool {
        !self.ssh_hosts.is_empty()
    }

    /// Connects to all ssh hosts in parallel and asks for their identity. If there is a user to ask, connections
    /// that need a password or an answer are opened one by one after that: first the jump hosts, each once for all
    /// hosts behind it.
    pub async fn connect(
        &self,
        interaction: Person,
        report: &dyn Fn(ReachEvent<'_>),
    ) -> Vec<Reached> {
        if self.ssh_hosts.is_empty() {
            return Vec::new();
        }
        open_files_for(self.ssh_hosts.len());
        ssh::sweep(&self.shared).await;
        let mut connector = Connecting {
            hosts: self,
            person: interaction,
            tell: report,
            finished: BTreeMap::new(),
            logins: BTreeMap::new(),
            asked: Vec::new(),
        };
        let mut next: Vec<usize> = (0..self.ssh_hosts.len()).collect();
        while !next.is_empty() {
            let logins = connector.open(&next).await;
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
    async fn reach(
        &self,
        index: usize,
        interaction: Person,
    ) -> Option<(Reached, Option<NotOpened>)> {
        let SshHost { name, master, .. } = &**self.ssh_hosts.get(index)?;
        let error = master.open(interaction).await.err();
        let identity = match &error {
            Some(error) => Err(error.why.clone()),
            None => self.get(name)?.identity().await.map_err(String::from),
        };
        Some((
            Reached {
                name: name.clone(),
                to: master.to().to_owned(),
                found: identity,
            },
            error,
        ))
    }

    /// Returns a warning for each pair of names that are one machine, because everything would be done twice
    /// there.
    pub fn doubles(&self, reached: &[Reached]) -> Vec<String> {
        let mut machines: Vec<(&HostName, Identity)> = self
            .local_hosts
            .iter()
            .map(|name| (name, identity::own()))
            .collect();
        let mut warnings = Vec::new();
        for Reached {
            name,
            found: result,
            ..
        } in reached
        {
            let Ok(identity) = result else { continue };
            for (other, machine) in &machines {
                let is_intended = self.may_share(name) && self.may_share(other);
                if is_intended || !machine.same_machine(identity) {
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
    fn may_share(&self, name: &HostName) -> bool {
        self.local_hosts.contains(name)
            || self
                .ssh_hosts
                .iter()
                .any(|host| &host.name == name && host.same_machine)
    }

    /// Returns the identities of the ssh hosts that have answered so far.
    pub fn machines(&self) -> impl Iterator<Item = (&HostName, &Identity)> {
        self.ssh_hosts
            .iter()
            .filter_map(|host| Some((&host.name, host.shell.machine()?)))
    }

    /// Returns a sentence about other sessions that recently started something on these hosts and have not
    /// ended, and one about hosts where that is unknown. Unreachable hosts were already reported.
    pub async fn others(&self, session: &str) -> Vec<String> {
        let results = self.on_all(|host| {
            let session = session.to_owned();
            async move { (host.name.clone(), host.shell.others(&session).await) }
        });
        let (mut sessions, mut hosts, mut unknown_hosts, mut why) =
            (BTreeSet::new(), Vec::new(), Vec::new(), None);
        for (name, others) in results.await {
            match others {
                Ok(others) if others.is_empty() => {}
                Ok(others) => {
                    sessions.extend(others);
                    hosts.push(name.0);
                }
                Err(HostError::NotReached { .. }) => {}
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
                first_names(hosts),
                first_names(sessions.iter().map(|session| session_title(session)).collect()),
            )
        });
        let unknown = why.map(|why| {
            format!(
                "it is unknown whether someone else is working on {}: {why}",
                first_names(unknown_hosts)
            )
        });
        others.into_iter().chain(unknown).collect()
    }

    /// Deletes the files that hosts kept about a session's programs. Returns what could not be deleted.
    pub async fn clear(&self, session: &str) -> Vec<String> {
        let warnings = self.on_all(|host| {
            let session = session.to_owned();
            async move { host.shell.clear(&session).await }
        });
        warnings.await.into_iter().flatten().collect()
    }

    /// Deletes the copies of Firstlight and closes all connections. If a program still runs over a connection,
    /// its result is unknown, unless the host keeps it.
    pub async fn close(&self) {
        self.on_all(|host| async move { host.shell.leave().await })
            .await;
        self.on_all(|host| async move { host.master.close().await })
            .await;
        for jump_host in self.shared.jump_hosts.all() {
            jump_host.close().await;
        }
        self.shared.control.remove();
    }

    /// Runs a task on all ssh hosts, several at a time.
    async fn on_all<W: Future<Output: Send + 'static> + Send + 'static>(
        &self,
        work: impl Fn(Arc<SshHost>) -> W,
    ) -> Vec<W::Output> {
        let permits = Arc::new(Semaphore::new(self.at_once));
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
fn first_names(mut names: Vec<String>) -> String {
    names.sort();
    let more = names.len().saturating_sub(NAMED_MAX);
    names.truncate(NAMED_MAX);
    let list = names.join(", ");
    if more > 0 {
        format!("{list} and {more} more")
    } else {
        list
    }
}

/// Raises the limit of open files as far as necessary and allowed.
fn open_files_for(hosts: usize) {
    let limit = getrlimit(Resource::Nofile);
    let needed = FILES_MIN + FILES_EACH * hosts as u64;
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
struct Connecting<'a> {
    hosts: &'a Hosts,
    person: Person,
    tell: &'a dyn Fn(ReachEvent<'_>),
    finished: BTreeMap<usize, Reached>,
    /// Hosts whose own login needs the user.
    logins: BTreeMap<usize, NotOpened>,
    /// Jump hosts for which the user was already asked.
    asked: Vec<Arc<Master>>,
}

impl Connecting<'_> {
    fn finish(&mut self, index: usize, reached: Reached) {
        (self.tell)(ReachEvent::Settled(&reached));
        self.finished.insert(index, reached);
    }

    /// Connects to these hosts without the user. Returns the jump hosts that need the user.
    async fn open(&mut self, hosts: &[usize]) -> Vec<Behind> {
        let permits = Arc::new(Semaphore::new(self.hosts.at_once));
        let mut tasks = JoinSet::new();
        for &index in hosts {
            let (permits, hosts) = (Arc::clone(&permits), self.hosts.clone());
            tasks.spawn(async move {
                let _permit = permits.acquire().await;
                (index, hosts.reach(index, Person::Away).await)
            });
        }
        let mut waiting: Vec<Behind> = Vec::new();
        while let Some(result) = tasks.join_next().await {
            let Ok((index, Some((reached, error)))) = result else {
                continue;
            };
            let error = error
                .filter(|error| self.person == Person::AtTheTerminal && error.trouble.needs_user());
            let Some(error) = error else {
                self.finish(index, reached);
                continue;
            };
            let Some(jump_host) = error.jump_host.clone() else {
                self.logins.insert(index, error);
                continue;
            };
            if self
                .asked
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
                None => waiting.push(Behind {
                    jump_host,
                    error,
                    hosts: vec![(index, reached)],
                }),
            }
        }
        waiting
    }

    /// Lets the user log in to a jump host. Returns the hosts to try again.
    async fn log_in_to_jump_host(&mut self, login: Behind) -> Vec<usize> {
        let Behind {
            jump_host,
            error,
            mut hosts,
        } = login;
        hosts.sort_by_key(|(index, _)| *index);
        let names = hosts
            .iter()
            .map(|(_, reached)| reached.name.to_string())
            .collect();
        self.announce(&jump_host, &error, first_names(names), true);
        let opened = jump_host.open(self.person).await;
        self.asked.push(jump_host);
        let Err(error) = opened else {
            return hosts.into_iter().map(|(index, _)| index).collect();
        };
        for (index, mut reached) in hosts {
            reached.found = Err(error.why.clone());
            self.finish(index, reached);
        }
        Vec::new()
    }

    /// Lets the user log in to a host.
    async fn log_in(&mut self, index: usize, error: &NotOpened) {
        // The same login may have been necessary for another host.
        if let Some(host) = self.hosts.ssh_hosts.get(index)
            && !host.master.is_open().await
        {
            self.announce(&host.master, error, host.name.to_string(), false);
        }
        if let Some((reached, _)) = self.hosts.reach(index, self.person).await {
            self.finish(index, reached);
        }
    }

    /// Tells the user that ssh is about to ask.
    fn announce(&self, master: &Master, error: &NotOpened, hosts: String, is_jump_host: bool) {
        (self.tell)(ReachEvent::Asks(Login {
            to: master.to(),
            user: master.user(),
            hosts,
            is_jump_host,
            trouble: error.trouble,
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
    (host.off, host.full) = (off, full);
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
