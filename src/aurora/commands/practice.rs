//! The options and subcommands of `firstlight practice` for Aurora's cluster.

use std::{
    fmt::Write as _,
    io::Write as _,
    path::{Path, PathBuf},
    pin::pin,
    time::Duration,
};

use anyhow::{Context as _, Result};
use futures_util::future::poll_immediate;

use crate::{drills::DrillSetup, practice_clusters::life_cycle::close_replaced};
use driver::{exit::Exit, locate, run::wait_for_signal};
use practice::{
    Cluster, ControlReply, ControlVerb, Options, PracticeService, Release, Scenario, default_dir,
    exec_bound, run_master, run_mesos_log, run_scheduler, run_supervisor,
};
use text::shell::shell_quote;

/// The exit code for a stopped service, as in `systemctl status`.
const EXIT_STOPPED: i32 = 3;
const EXIT_UNKNOWN: i32 = 4;

/// Options of `practice` itself. Options of a cluster may also be written before the subcommand.
#[derive(clap::Args)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is an option of its own"
)]
pub struct PracticeArgs {
    /// List the scenarios.
    #[arg(long, conflicts_with_all = ["headless", "fresh", "scenario"])]
    pub list: bool,
    /// Pause before each item of the checklist, and explain it: its reason, its commands, and what it prevents.
    #[arg(long, conflicts_with_all = ["headless", "list"])]
    pub learn: bool,
    /// Recover without a terminal, with the answers file of the scenario.
    #[arg(long)]
    pub headless: bool,
    /// With --headless: print events as lines of JSON.
    #[arg(long, requires = "headless")]
    pub json: bool,
    /// Without a terminal: print every action and check, not only the checklist and the decisions.
    #[arg(long)]
    pub verbose: bool,
    /// Create a new cluster, even if a session with the old one is unfinished.
    #[arg(long)]
    pub fresh: bool,
    /// The cluster.
    #[command(flatten)]
    pub cluster: ClusterArgs,
}

/// Options for a new practice cluster.
#[derive(clap::Args)]
pub struct ClusterArgs {
    /// The damage; `firstlight practice --list` shows all. Without it, corrupt-log.
    #[arg(long, value_parser = Scenario::parse)]
    pub scenario: Option<Scenario>,
    /// The release of Aurora that it plays: 0.8 or 0.22. Without it, 0.22.
    #[arg(long, value_name = "RELEASE", value_parser = Release::parse)]
    pub aurora: Option<Release>,
    /// The number of schedulers, 1 to 7. Without it, 3.
    #[arg(long)]
    pub schedulers: Option<usize>,
    /// A number from which the cluster's jobs and tasks are generated. Without it, 1.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Make a large cluster with this many tasks, many owners and up to 48 backups. 100000 need 6 GB of disk and 3 GB
    /// of memory. It runs without `ZooKeeper`.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(100..=500_000))]
    pub tasks: Option<u32>,
    /// Keep the cluster busy: a cron job kills its overdue runs, an update rolls, and one job keeps crashing.
    #[arg(long)]
    pub busy: bool,
    /// How many times faster than a real cluster this one waits. Without it, 60, or 300 if Firstlight answers its own
    /// questions. Two waits are never shortened: the time until a scheduler gives up, and, during a session, the hour
    /// between two backups.
    #[arg(long)]
    pub speed: Option<f64>,
    /// The cluster's directory. Without it, one below `$XDG_STATE_HOME/firstlight/practice`.
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// Elect the leader with a lock file, even if `ZooKeeper` is installed.
    #[arg(long)]
    pub no_zookeeper: bool,
    /// Use a supervisor that cannot block starts, like supervisord.
    #[arg(long)]
    pub no_start_block: bool,
}

impl ClusterArgs {
    /// Fills in the defaults.
    pub fn options(&self) -> Result<Options> {
        let defaults = Options::new(std::env::current_exe().context("finding this program")?);
        Ok(Options {
            dir: self.dir.clone(),
            busy: self.busy,
            blocks_starts: !self.no_start_block,
            scenario: self.scenario.unwrap_or(defaults.scenario),
            release: self.aurora.unwrap_or(defaults.release),
            schedulers: self.schedulers.unwrap_or(defaults.schedulers),
            seed: self.seed.unwrap_or(defaults.seed),
            speed: self.speed.unwrap_or(defaults.speed),
            tasks: self.tasks.map(|tasks| tasks as usize),
            // A practice scheduler has one thread, so a large state would make it lose its session.
            zookeeper: !self.no_zookeeper && self.tasks.is_none(),
            ..defaults
        })
    }

    /// Adds the options that are written before the subcommand.
    fn merge(self, before: Self) -> Result<Self> {
        Ok(Self {
            scenario: merge_option("--scenario", before.scenario, self.scenario)?,
            aurora: merge_option("--aurora", before.aurora, self.aurora)?,
            schedulers: merge_option("--schedulers", before.schedulers, self.schedulers)?,
            seed: merge_option("--seed", before.seed, self.seed)?,
            tasks: merge_option("--tasks", before.tasks, self.tasks)?,
            speed: merge_option("--speed", before.speed, self.speed)?,
            dir: merge_option("--dir", before.dir, self.dir)?,
            busy: before.busy || self.busy,
            no_zookeeper: before.no_zookeeper || self.no_zookeeper,
            no_start_block: before.no_start_block || self.no_start_block,
        })
    }
}

/// Merges an option that may be written in either of two places.
fn merge_option<T>(name: &str, before: Option<T>, own: Option<T>) -> Result<Option<T>> {
    if before.is_some() && own.is_some() {
        return Err(Exit::Usage.error(format!("{name} is given twice")));
    }
    Ok(own.or(before))
}

/// Options that select a cluster.
const LOCATION_OPTIONS: [&str; 2] = ["--scenario", "--dir"];
/// Options that create a cluster.
const CLUSTER_OPTIONS: [&str; 10] = [
    "--aurora",
    "--no-start-block",
    "--busy",
    "--tasks",
    "--scenario",
    "--dir",
    "--schedulers",
    "--seed",
    "--speed",
    "--no-zookeeper",
];

impl PracticeArgs {
    /// Refuses other options before a subcommand.
    pub fn allow_only(&self, accepted: &[&str], hint: &str) -> Result<()> {
        match self.given_options().find(|name| !accepted.contains(name)) {
            Some(other) => Err(Exit::Usage.error(format!(
                "this subcommand of `practice` has no option {other}{hint}"
            ))),
            None => Ok(()),
        }
    }

    /// Returns the options on the command line.
    pub fn given_options(&self) -> impl Iterator<Item = &'static str> {
        let cluster = &self.cluster;
        let all = [
            (self.list, "--list"),
            (self.learn, "--learn"),
            (self.headless, "--headless"),
            (self.json, "--json"),
            (self.verbose, "--verbose"),
            (self.fresh, "--fresh"),
            (cluster.scenario.is_some(), "--scenario"),
            (cluster.aurora.is_some(), "--aurora"),
            (cluster.dir.is_some(), "--dir"),
            (cluster.schedulers.is_some(), "--schedulers"),
            (cluster.seed.is_some(), "--seed"),
            (cluster.tasks.is_some(), "--tasks"),
            (cluster.speed.is_some(), "--speed"),
            (cluster.busy, "--busy"),
            (cluster.no_zookeeper, "--no-zookeeper"),
            (cluster.no_start_block, "--no-start-block"),
        ];
        all.into_iter()
            .filter_map(|(given, name)| given.then_some(name))
    }
}

/// The action on traffic from outside.
#[derive(Clone, Copy, clap::ValueEnum)]
pub enum FirewallVerb {
    /// Block it.
    Block,
    /// Allow it.
    Unblock,
    /// Show whether it is blocked.
    Status,
}

/// The action on a machine.
#[derive(Clone, Copy, clap::ValueEnum)]
pub enum Power {
    /// Switch it off, as in a power failure.
    Off,
    /// Switch it on. Its scheduler starts, too, unless its start is blocked.
    On,
    /// Show whether it is on.
    Status,
}

/// Subcommands of `practice`.
#[derive(clap::Subcommand)]
pub enum ClusterCommand {
    /// Start a cluster, and keep it until Ctrl-C.
    Up(ClusterArgs),
    /// Show what is running in a cluster.
    Status(LocationArgs),
    /// Stop a cluster and all its processes.
    Down(LocationArgs),
    /// Start, stop or check a service. The exit code is 0 if it runs, and 3 if it does not.
    Service {
        /// The command.
        verb: ControlVerb,
        /// The scheduler.
        host: String,
        /// Which service.
        #[arg(default_value = "scheduler")]
        service: PracticeService,
        /// The place of its cluster.
        #[command(flatten)]
        place: LocationArgs,
    },
    /// Block or allow traffic from outside to a scheduler, or check it. The exit code is 0 if it is blocked, and 3 if
    /// it is not.
    Firewall {
        /// The command.
        verb: FirewallVerb,
        /// The scheduler.
        host: String,
        /// The place of its cluster.
        #[command(flatten)]
        place: LocationArgs,
    },
    /// Switch a scheduler's machine off or on, or check it. The exit code is 0 if it is on, and 3 if it is off.
    Machine {
        /// The command.
        power: Power,
        /// The scheduler.
        host: String,
        /// The place of its cluster.
        #[command(flatten)]
        place: LocationArgs,
    },
    /// The cluster's init.
    #[command(name = "__supervise", hide = true)]
    Supervise {
        /// The cluster's directory.
        #[arg(long)]
        dir: PathBuf,
    },
    /// The cluster's Mesos master.
    #[command(name = "__master", hide = true)]
    Master {
        /// The cluster's directory.
        #[arg(long)]
        dir: PathBuf,
    },
    /// One scheduler.
    #[command(name = "__scheduler", hide = true)]
    Scheduler {
        /// Its home.
        home: String,
        /// Its class and flags.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<String>,
    },
    /// The stand-in for Mesos's tool.
    #[command(name = "__mesos-log", hide = true, disable_help_flag = true)]
    MesosLog {
        /// Its arguments.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        args: Vec<String>,
    },
    /// The stand-in for Aurora's tool.
    #[command(name = "__aurora-admin", hide = true, disable_help_flag = true)]
    AuroraAdmin {
        /// Its arguments.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        args: Vec<String>,
    },
    /// Becomes another program that dies with its parent.
    #[command(name = "__exec", hide = true)]
    Exec {
        /// The parent.
        #[arg(long)]
        parent: i32,
        /// The program and its arguments.
        #[arg(last = true)]
        argv: Vec<String>,
    },
}

/// Options that select a cluster.
#[derive(clap::Args)]
pub struct LocationArgs {
    /// The cluster's directory.
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// The scenario of a cluster in the default directory. Without it, corrupt-log.
    #[arg(long, value_parser = Scenario::parse)]
    pub scenario: Option<Scenario>,
}

impl LocationArgs {
    /// Returns the cluster's directory, also if the options are written before the subcommand.
    fn dir(self, before: ClusterArgs) -> Result<PathBuf> {
        let dir = merge_option("--dir", before.dir, self.dir)?;
        let scenario = merge_option("--scenario", before.scenario, self.scenario)?;
        let Some(dir) = dir else {
            return Ok(default_dir(
                scenario.unwrap_or(Scenario::CorruptLog).name(),
            )?);
        };
        // With both options, never touch a cluster of another scenario.
        if let Some((wanted, cluster)) = scenario.zip(Cluster::open(&dir).ok())
            && let Some(actual) = cluster.plan().scenario
            && actual != wanted
        {
            let (actual, wanted) = (actual.name(), wanted.name());
            return Err(Exit::Usage.error(format!(
                "the cluster in {} has the scenario {actual}, not {wanted}",
                dir.display()
            )));
        }
        Ok(dir)
    }
}

impl ClusterCommand {
    /// Refuses options before the subcommand that it does not have.
    fn check_options(&self, before: &PracticeArgs) -> Result<()> {
        let accepted: &[&str] = match self {
            Self::Up(_) => &CLUSTER_OPTIONS,
            Self::Status(_)
            | Self::Down(_)
            | Self::Service { .. }
            | Self::Firewall { .. }
            | Self::Machine { .. } => &LOCATION_OPTIONS,
            _ => &[],
        };
        before.allow_only(accepted, "")
    }
}

/// Runs `practice` or one of its subcommands, and returns the exit code.
pub fn run(args: PracticeArgs, command: Option<ClusterCommand>, setup: &DrillSetup) -> Result<i32> {
    let Some(command) = command else {
        if args.list {
            return write_stdout(&list_scenarios()).map(|()| 0);
        }
        return Ok(super::practice_cluster::run(&args, setup)? as i32);
    };
    command.check_options(&args)?;
    match command {
        ClusterCommand::Up(own) => up(&own.merge(args.cluster)?),
        ClusterCommand::Status(place) => status(&place.dir(args.cluster)?),
        ClusterCommand::Down(place) => {
            let dir = place.dir(args.cluster)?;
            let cluster = Cluster::open(&dir)?;
            let status = cluster.status();
            cluster.down()?;
            let dir = dir.display();
            write_stdout(&if status.supervised || !status.processes.is_empty() {
                format!("stopped: {dir}\n")
            } else {
                format!("not running: {dir}. For another cluster, add --scenario or --dir\n")
            })?;
            Ok(0)
        }
        ClusterCommand::Service {
            verb,
            host,
            service,
            place,
        } => control(&place.dir(args.cluster)?, &host, service, verb),
        ClusterCommand::Firewall { verb, host, place } => {
            firewall(&place.dir(args.cluster)?, &host, verb)
        }
        ClusterCommand::Machine { power, host, place } => {
            let verb = match power {
                Power::Off => ControlVerb::Stop,
                Power::On => ControlVerb::Start,
                Power::Status => ControlVerb::Status,
            };
            control(
                &place.dir(args.cluster)?,
                &host,
                PracticeService::Machine,
                verb,
            )
        }
        ClusterCommand::Supervise { dir } => Ok(run_supervisor(&dir).map(|()| 0)?),
        ClusterCommand::Master { dir } => Ok(run_master(&dir).map(|()| 0)?),
        ClusterCommand::Scheduler { home, command } => {
            // The class comes first, as on a JVM's command line.
            let flags = command.get(1..).unwrap_or_default();
            Ok(run_scheduler(&home, flags)?)
        }
        ClusterCommand::AuroraAdmin { args } => {
            practice::run_aurora_admin(&args, &mut std::io::stderr())
                .map_err(anyhow::Error::from_boxed)
        }
        ClusterCommand::MesosLog { args } => {
            let outcome = run_mesos_log(&args);
            std::io::stderr()
                .write_all(outcome.stderr.as_bytes())
                .context("writing")?;
            write_stdout(&outcome.stdout)?;
            Ok(outcome.code)
        }
        ClusterCommand::Exec { parent, argv } => match exec_bound(parent, &argv)? {},
    }
}

/// Lists the scenarios, one per line.
fn list_scenarios() -> String {
    let widths = Scenario::ALL.iter().map(|scenario| scenario.name().len());
    let width = widths.max().unwrap_or(0);
    Scenario::ALL
        .iter()
        .map(|scenario| format!("{:width$}  {}\n", scenario.name(), scenario.about()))
        .collect()
}

/// Time between two checks whether the cluster was stopped from another terminal.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

fn up(args: &ClusterArgs) -> Result<i32> {
    let runtime = driver::runtime().context("starting")?;
    // Before the cluster starts: from now on, no signal ends this process without stopping the cluster.
    let mut signal = pin!(wait_for_signal());
    // Its first poll installs the handlers.
    if runtime.block_on(poll_immediate(&mut signal)).is_some() {
        return Ok(0);
    }
    let cluster = Cluster::create(&args.options()?)?;
    close_replaced(&locate::sessions()?, &cluster.inventory_path())?;
    cluster.start()?;
    write_stdout(&describe(&cluster))?;
    runtime.block_on(async {
        let stopped = async {
            while cluster.is_supervised() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        tokio::select! {
            _ = signal => {}
            // From another terminal.
            () = stopped => {}
        }
    });
    cluster.down()?;
    write_stdout("stopped\n")?;
    Ok(0)
}

/// Describes a running cluster: its files, addresses and first commands.
fn describe(cluster: &Cluster) -> String {
    let plan = cluster.plan();
    let zookeeper = plan.zookeeper().unwrap_or_else(|| "none".to_owned());
    let mut text = format!(
        "practice cluster \"{}\" is up in {}\n\
         \x20 inventory      {}\n\
         \x20 clusters.json  {}\n\
         \x20 speed          {} times faster than a real cluster\n\
         \x20 zookeeper      {zookeeper}\n\
         \x20 mesos master   http://127.0.0.1:{}\n",
        plan.scenario.map_or("secret", Scenario::name),
        cluster.dir().display(),
        cluster.inventory_path().display(),
        cluster.layout().clusters_json().display(),
        plan.speed,
        plan.master_port,
    );
    for scheduler in &plan.schedulers {
        let _ = writeln!(
            text,
            "  {:<14} http://{}",
            scheduler.name,
            scheduler.http_address()
        );
    }
    let (dir, name) = (shell_quote(&cluster.dir().to_string_lossy()), &plan.cluster);
    let _ = write!(
        text,
        "To use it like a real cluster, type in another terminal:\n\
         \x20 export AURORA_CONFIG_ROOT={dir}\n\
         \x20 firstlight discover {name}\n\
         \x20 firstlight start --cluster {name}\n\
         Ctrl-C stops the cluster.\n"
    );
    text
}

fn status(dir: &Path) -> Result<i32> {
    let status = Cluster::open(dir)?.status();
    let mut text = String::new();
    for (name, pid) in &status.processes {
        writeln!(text, "{name:<14} process {pid}")?;
    }
    for (name, reply) in &status.schedulers {
        writeln!(text, "{name:<14} {}", describe_reply(reply))?;
    }
    if !status.supervised {
        text.push_str("the cluster is not running\n");
    }
    write_stdout(&text)?;
    Ok(if status.supervised { 0 } else { EXIT_STOPPED })
}

fn send(
    dir: &Path,
    host: &str,
    service: PracticeService,
    verb: ControlVerb,
) -> Result<ControlReply> {
    Ok(Cluster::open(dir)?.service(host, service, verb)?)
}

/// Starts, stops or checks a service or a machine.
fn control(dir: &Path, host: &str, service: PracticeService, verb: ControlVerb) -> Result<i32> {
    let reply = match send(dir, host, service, verb) {
        Ok(reply) => reply,
        Err(error) => {
            std::io::stderr()
                .write_all(format!("{host}: {error:#}\n").as_bytes())
                .context("writing")?;
            return Ok(EXIT_UNKNOWN);
        }
    };
    write_stdout(&format!("{host}: {}\n", describe_reply(&reply)))?;
    Ok(match (verb, &reply) {
        (_, ControlReply::Refused { .. }) => EXIT_UNKNOWN,
        (ControlVerb::Status, ControlReply::Stopped { .. }) => EXIT_STOPPED,
        (ControlVerb::Start, ControlReply::Stopped { .. }) => 1,
        _ => 0,
    })
}

/// The firewall blocks by stopping the service for traffic from outside.
fn firewall(dir: &Path, host: &str, verb: FirewallVerb) -> Result<i32> {
    let verb = match verb {
        FirewallVerb::Block => ControlVerb::Stop,
        FirewallVerb::Unblock => ControlVerb::Start,
        FirewallVerb::Status => ControlVerb::Status,
    };
    let (code, message) = match (verb, send(dir, host, PracticeService::OutsideTraffic, verb)) {
        (_, Err(error)) => (EXIT_UNKNOWN, format!("{error:#}")),
        (_, Ok(ControlReply::Refused { why })) => (EXIT_UNKNOWN, why),
        (ControlVerb::Start, Ok(ControlReply::Stopped { detail })) => (1, detail),
        (_, Ok(ControlReply::Stopped { detail })) => (0, detail),
        (ControlVerb::Start, _) => (0, "traffic from outside is allowed".to_owned()),
        (ControlVerb::Status, _) => (EXIT_STOPPED, "traffic from outside is allowed".to_owned()),
        _ => (1, "traffic from outside is still allowed".to_owned()),
    };
    write_stdout(&format!("{host}: {message}\n"))?;
    Ok(code)
}

fn describe_reply(reply: &ControlReply) -> String {
    match reply {
        ControlReply::Running { pid: Some(pid) } => format!("running, process {pid}"),
        ControlReply::Running { pid: None } => "running".to_owned(),
        ControlReply::Stopped { detail } => format!("not running: {detail}"),
        ControlReply::Refused { why } => format!("refused: {why}"),
    }
}

fn write_stdout(text: &str) -> Result<()> {
    let mut out = std::io::stdout();
    out.write_all(text.as_bytes())
        .and_then(|()| out.flush())
        .context("writing to standard output")
}
