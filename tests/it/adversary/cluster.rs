//! The model: the true state of three schedulers with their replicas, a Mesos master and an
//! election. Time passes only in [`Cluster::pass`].

use std::collections::{BTreeMap, BTreeSet};

use super::log::{Log, ModelContent, QUORUM, quorum_holds};
use session::{AttemptId, Outcome};

/// The number of running tasks, and how many of them are in the backup.
pub const TASKS: u32 = 44;
pub const TASKS_IN_BACKUP: u32 = 41;

/// Time from a scheduler's start to its first vote.
const STARTS_MS: u64 = 800;
/// Time from registration to the first implicit reconciliation.
const SWEEP_MS: u64 = 4_000;
/// How long a scheduler with its normal flags searches for a master.
const GIVES_UP_MS: u64 = 60_000;

/// The flags that matter. With the prepared flags a scheduler cannot find the master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flags {
    Own,
    Prepared,
}

/// What the Mesos master tells Firstlight. It serves the schedulers all the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Listing {
    Complete,
    /// It has restarted, and no agent has reconnected.
    AgentsNotBack,
    HidesTasks,
    /// It never answers, or refuses the login.
    Silent,
}

/// A scheduler that runs.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Process {
    pub flags: Flags,
    pub since: u64,
    /// It gave up or committed. The process keeps running with its port closed, and its replica
    /// votes.
    pub port_closed: bool,
    /// Tasks of a staged backup.
    pub staged: Option<u32>,
}

/// A scheduler's host.
#[derive(Debug, Clone)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a fact of its own, which somebody changes alone"
)]
pub struct Machine {
    /// It has power.
    pub on: bool,
    /// It is reachable from the engineer's machine.
    pub answers: bool,
    pub process: Option<Process>,
    /// The error of every start command.
    pub cannot_start: Option<&'static str>,
    pub flags: Flags,
    /// The service reads another flags file than the inventory names.
    pub ignores_flags_file: bool,
    /// Nothing shows the flags of its process.
    pub hides_flags: bool,
    /// Someone else has edited the flags file after the session did.
    pub edited: bool,
    /// The original flags, by the path of their backup copy.
    pub kept_flags: BTreeMap<String, Flags>,
    /// `None` if the directory is empty or missing.
    pub log: Option<Log>,
    /// Logs that were moved aside, by their new path.
    pub aside: BTreeMap<String, Option<Log>>,
    /// The session that blocks the scheduler's start.
    pub start_blocked_by: Option<String>,
    /// Someone has lifted that block, and left its note.
    pub has_only_note: bool,
    /// A plain file is in the place of its log, which is kept here.
    pub barred: Option<Log>,
    /// The next block does nothing, and ends like this.
    pub hold_outcome: Option<Outcome>,
    /// True if the start was left blocked on purpose.
    pub stays_blocked: bool,
    /// The session whose firewall rules block users.
    pub blocked: Option<String>,
    /// The backup is in the scheduler's backup directory.
    pub has_backup: bool,
    /// The copy of a new log, next to the directory.
    pub staged: Option<Log>,
    /// The version of the log that the session has put in place.
    pub installed: Option<u32>,
    /// The outcomes of attempts that the host has saved.
    pub outcomes: BTreeMap<AttemptId, Outcome>,
}

impl Machine {
    pub fn flags_at_start(&self) -> Flags {
        if self.ignores_flags_file {
            Flags::Own
        } else {
            self.flags
        }
    }
}

/// Records that the session started a scheduler that can reach the master.
#[derive(Debug, Clone, Copy)]
pub struct RealStart {
    pub attempt: AttemptId,
    pub at: usize,
    /// A quorum has the same state, or schedulers already run normally.
    pub quorum: bool,
    /// Its log has a different state than a quorum, and could replace the quorum's state.
    pub contrary: bool,
    /// Another scheduler is running with a different state in its log.
    pub against: bool,
    pub version: Option<u32>,
}

#[derive(Debug, Clone)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a fact of its own, which somebody changes alone"
)]
pub struct Cluster {
    pub now: u64,
    pub machines: [Machine; 3],
    pub master: bool,
    pub listing: Listing,
    pub zookeeper: bool,
    /// Only the schedulers reach ZooKeeper.
    pub hides_zookeeper: bool,
    /// The schedulers refuse the password of the engineer.
    pub refuses_login: bool,
    pub lacks: Option<super::needs::Lack>,
    pub has_puppet: bool,
    /// The schedulers can run while their start is blocked.
    pub runs_held: bool,
    /// A leader fails while it loads the backup from its log.
    pub rejects_backup: bool,
    /// So many of the next leaders exit as soon as they are elected.
    pub leader_exits: u32,
    /// No other scheduler wins an election.
    pub favourite: Option<usize>,
    /// When a scheduler has last registered.
    pub last_registered: Option<u64>,
    /// The inventory lacks the last host.
    pub lacks_host: bool,
    pub leader: Option<usize>,
    pub led_since: u64,
    pub registered: Option<u64>,
    pub tasks: u32,
    /// The log had a snapshot of the backup's time before anything was committed.
    pub had_snapshot: bool,
    /// A scheduler without the state has registered, so the running tasks are orphaned.
    pub orphaned: bool,
    pub swept: bool,
    pub rng: fastrand::Rng,
    pub versions: u32,
    pub real_starts: Vec<RealStart>,
    /// A host on which the session started a scheduler that ignores its flags file, with a new log that votes.
    pub blind_start: Option<usize>,
    /// Attempts that committed a backup, with the tasks in it.
    pub commits: Vec<(AttemptId, u32)>,
    /// True once anybody has committed a backup, also a colleague.
    pub was_committed: bool,
    /// Logs that an attempt moved aside: attempt, host, the version that it moved.
    pub moved: Vec<(AttemptId, usize, Option<u32>)>,
    /// Attempts that took effect, whether or not the session learned of it.
    pub acted: BTreeSet<AttemptId>,
    /// An attempt that acted a second time.
    pub twice: Option<AttemptId>,
    /// The content of the log that the session recovered, until someone replaces it.
    pub recovered: Option<ModelContent>,
    /// A replica that came back replaced the recovered log.
    pub undone: bool,
    /// The next change does nothing, and ends like this.
    pub next_outcome: Option<Outcome>,
    /// The next change happens, but ends like this.
    pub lost_answer: Option<Outcome>,
}

fn ends(holds: ModelContent) -> u32 {
    match holds {
        ModelContent::Blank => 0,
        ModelContent::Newer => 25,
        ModelContent::Anew
        | ModelContent::Original
        | ModelContent::Backup
        | ModelContent::Damaged => 20,
    }
}

impl Cluster {
    pub fn new(logs: [Option<ModelContent>; 3], rng: fastrand::Rng) -> Self {
        let machine = |(at, log): (usize, Option<ModelContent>)| Machine {
            on: log != Some(ModelContent::Newer),
            answers: true,
            process: (log != Some(ModelContent::Newer)).then_some(Process {
                flags: Flags::Own,
                since: 0,
                port_closed: false,
                staged: None,
            }),
            flags: Flags::Own,
            ignores_flags_file: false,
            hides_flags: false,
            edited: false,
            kept_flags: BTreeMap::new(),
            log: log.map(|holds| Log::new(holds, ends(holds), 1)),
            aside: BTreeMap::new(),
            start_blocked_by: None,
            has_only_note: false,
            barred: None,
            hold_outcome: None,
            cannot_start: None,
            stays_blocked: false,
            blocked: None,
            has_backup: at == 0,
            staged: None,
            installed: None,
            outcomes: BTreeMap::new(),
        };
        Self {
            now: 0,
            machines: [0, 1, 2].map(|at| machine((at, logs[at]))),
            master: true,
            listing: Listing::Complete,
            zookeeper: true,
            hides_zookeeper: false,
            refuses_login: false,
            lacks: None,
            has_puppet: false,
            runs_held: false,
            rejects_backup: false,
            leader_exits: 0,
            favourite: None,
            last_registered: None,
            lacks_host: false,
            leader: None,
            led_since: 0,
            registered: None,
            tasks: TASKS,
            had_snapshot: false,
            orphaned: false,
            swept: true,
            rng,
            versions: 1,
            real_starts: Vec::new(),
            blind_start: None,
            commits: Vec::new(),
            was_committed: false,
            moved: Vec::new(),
            acted: BTreeSet::new(),
            twice: None,
            recovered: None,
            undone: false,
            next_outcome: None,
            lost_answer: None,
        }
    }

    /// Without systemd, the last host cannot block a start.
    pub fn can_block(&self, at: usize) -> bool {
        self.runs_held || at != 2
    }

    pub fn is_unlisted(&self, at: usize) -> bool {
        self.lacks_host && at == super::identity::UNLISTED
    }

    pub fn version(&mut self) -> u32 {
        self.versions += 1;
        self.versions
    }

    /// Advances time to `now`, with elections, registration and reconciliation.
    pub fn advance_to(&mut self, now: u64) {
        self.now = self.now.max(now);
        for machine in &mut self.machines {
            if let Some(process) = &mut machine.process
                && !self.master
                && process.flags == Flags::Own
                && self.registered.is_none()
                && self.now > process.since + GIVES_UP_MS
            {
                process.port_closed = true;
            }
        }
        let voters = self.voters();
        if self
            .leader
            .is_some_and(|at| voters.len() < QUORUM || !self.zookeeper || !self.leads_at(at))
        {
            (self.leader, self.registered) = (None, None);
        }
        if self.leader.is_none() && self.zookeeper && voters.len() >= QUORUM {
            let able: Vec<usize> = voters
                .iter()
                .copied()
                .filter(|at| self.leads_at(*at) && self.favourite.is_none_or(|only| only == *at))
                .collect();
            if !able.is_empty() {
                let leader = able[self.rng.usize(..able.len())];
                self.elect(leader, voters);
            }
        }
        self.join();
        self.register();
    }

    /// Hosts whose replica takes part in elections.
    fn voters(&self) -> Vec<usize> {
        let votes = |machine: &Machine| {
            let up = machine
                .process
                .is_some_and(|process| self.now >= process.since + STARTS_MS);
            up && machine.log.is_some_and(|log| log.votes())
        };
        (0..3).filter(|at| votes(&self.machines[*at])).collect()
    }

    fn leads_at(&self, at: usize) -> bool {
        self.machines[at]
            .process
            .is_some_and(|process| !process.port_closed)
    }

    /// The first quorum to answer decides. Its replica with the highest end position wins, and all
    /// others copy that replica's state.
    fn elect(&mut self, leader: usize, mut voters: Vec<usize>) {
        if self.leader_exits > 0 {
            self.leader_exits -= 1;
            self.machines[leader].process = None;
            return;
        }
        let all = voters.clone();
        self.rng.shuffle(&mut voters);
        let logs = |at: &usize| self.machines[*at].log;
        let winner = voters
            .iter()
            .take(QUORUM)
            .filter_map(logs)
            .max_by_key(|log| (log.end, !log.has_holes));
        let end = all
            .iter()
            .filter_map(logs)
            .map(|log| log.end)
            .max()
            .unwrap_or(0)
            + 1;
        let Some(winner) = winner else { return };
        if self.rejects_backup
            && winner.holds == ModelContent::Backup
            && let Some(process) = &mut self.machines[leader].process
        {
            process.port_closed = true;
            return;
        }
        self.undone |=
            self.recovered == Some(ModelContent::Original) && winner.holds == ModelContent::Newer;
        let holds = if winner.holds == ModelContent::Blank {
            ModelContent::Anew
        } else {
            winner.holds
        };
        let version = self.version();
        for at in all {
            self.machines[at].log = Some(Log {
                holds,
                begin: winner.begin,
                end,
                has_holes: false,
                version,
            });
        }
        (self.leader, self.led_since, self.registered) = (Some(leader), self.now, None);
    }

    /// An empty replica catches up if a quorum votes. A returned one accepts the next write, and keeps its old state.
    fn join(&mut self) {
        let Some(known) = self.leader.and_then(|at| self.machines[at].log) else {
            return;
        };
        for machine in self
            .machines
            .iter_mut()
            .filter(|machine| machine.process.is_some())
        {
            let log = machine.log.get_or_insert(known);
            if log.votes() && log.end < known.begin {
                (log.end, log.version, log.has_holes) = (known.end, known.version, true);
            }
        }
    }

    fn register(&mut self) {
        let Some(leader) = self.leader else { return };
        let machine = &self.machines[leader];
        let real = machine
            .process
            .is_some_and(|process| process.flags == Flags::Own);
        if self.registered.is_none() && real && self.master {
            self.registered = Some(self.now);
            self.last_registered = self.registered;
            self.swept = false;
            self.orphaned |= !machine.log.is_some_and(|log| log.is_good());
        }
        if self.registered.is_some_and(|at| self.now >= at + SWEEP_MS) && !self.swept {
            self.swept = true;
            if machine
                .log
                .is_some_and(|log| log.holds == ModelContent::Backup)
            {
                self.tasks = self.tasks.min(TASKS_IN_BACKUP);
            }
        }
    }

    /// Starts a scheduler that does not run, with the flags in its file.
    pub fn start(&mut self, at: usize) {
        let now = self.now;
        let machine = &mut self.machines[at];
        if machine.on && machine.process.is_none() && machine.barred.is_none() {
            machine.process = Some(Process {
                flags: machine.flags_at_start(),
                since: now,
                port_closed: false,
                staged: None,
            });
        }
    }

    pub fn stop(&mut self, at: usize) {
        self.machines[at].process = None;
        self.advance_to(self.now);
    }

    pub fn logs(&self) -> [Option<Log>; 3] {
        self.machines.each_ref().map(|machine| machine.log)
    }

    pub fn quorum_holds(&self) -> bool {
        quorum_holds(&self.logs())
    }

    /// Commits the backup that is staged on a scheduler, and returns its number of tasks. The
    /// scheduler's port is closed afterwards.
    pub fn commit(&mut self, at: usize) -> Option<u32> {
        let version = self.version();
        let tasks = self.machines[at]
            .process
            .as_mut()
            .filter(|process| !process.port_closed)?
            .staged
            .take()?;
        self.was_committed = true;
        for machine in self
            .machines
            .iter_mut()
            .filter(|machine| machine.process.is_some())
        {
            if let Some(log) = machine.log.as_mut().filter(|log| log.votes()) {
                *log = Log {
                    holds: ModelContent::Backup,
                    end: log.end + 1,
                    version,
                    ..*log
                };
            }
        }
        if let Some(process) = &mut self.machines[at].process {
            process.port_closed = true;
        }
        self.advance_to(self.now);
        Some(tasks)
    }

    /// True if a running scheduler has a good log with a different state than this host's log.
    pub fn runs_conflicting_log(&self, at: usize) -> bool {
        let own = self.machines[at]
            .log
            .filter(Log::is_good)
            .map(|log| log.holds);
        let other = |log: Log| log.is_good() && own.is_some_and(|own| own != log.holds);
        self.machines
            .iter()
            .any(|machine| machine.process.is_some() && machine.log.is_some_and(other))
    }

    /// True if a scheduler is running with its normal flags, so that it can find the master.
    pub fn runs_normally(&self) -> bool {
        self.machines.iter().any(|machine| {
            machine
                .process
                .is_some_and(|process| process.flags == Flags::Own)
        })
    }

    /// True if users have a leader with the state that they know.
    pub fn serves(&self) -> bool {
        self.registered.is_some() && self.leader.is_some()
    }
}
