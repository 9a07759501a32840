//! Runs a scheduler from its start to its exit.
//!
//! It logs each step with the messages of the real scheduler. The first reason to end counts. If it was never ACTIVE,
//! because it committed a backup without being registered, or could not register in time, it closes its port, but its
//! process stays. The real scheduler does the same since 0.21.

use std::{future::pending, path::PathBuf, rc::Rc, time::Duration};

use aurora::log_entry::SkippedFrames;
use tokio::{
    net::TcpListener,
    signal::unix::{SignalKind, signal},
    sync::mpsc,
    task::spawn_local,
    time::{self, Instant, sleep},
};

use super::{
    core::{Core, ExitReason, SchedulerLifecycle, StorageState},
    driver::{Driver, log_exit},
    election::LeaderElection,
    entry::{self, ReadNotice, ReplayEntry},
    flags::CheckedFlags,
    http,
    log_output::{
        RELEASE, log_early, log_error, log_info, log_raw, log_warn, mesos_error, mesos_fatal,
        mesos_info,
    },
    members::Members,
    native_log::{LogError, NativeLog},
    recovery,
    state::SchedulerStore,
};
use crate::{
    error::{IoContext as _, PracticeError, Result},
    layout::SchedulerHome,
    plan::{ClusterPlan, OUTSIDE, PlannedScheduler},
    web::{self, AbortOnDrop},
    zookeeper,
};

/// The class whose arguments the flags are.
pub const CLASS: &str = "org.apache.aurora.scheduler.app.SchedulerMain";
/// An option that Java 17 no longer has.
const REMOVED_OPTION: &str = "UseConcMarkSweepGC";
const LEADER_THREAD: &str = "LeaderSelector-0";
/// The time limit for leaving the election.
const LEAVE_TIMEOUT: Duration = Duration::from_millis(900);
/// A shorter pause between two tries to start the writer would only fill the log.
const WRITER_PAUSE_MIN: Duration = Duration::from_millis(100);
/// The time limit for sending the last answers.
const FLUSH_DELAY: Duration = Duration::from_millis(150);

/// Runs one scheduler; returns its exit code.
pub fn run(home: &str, args: &[String]) -> Result<i32> {
    if std::env::var("JAVA_OPTS").is_ok_and(|options| options.contains(REMOVED_OPTION)) {
        log_raw(&format!(
            "Unrecognized VM option '{REMOVED_OPTION}'\nError: Could not create the Java Virtual Machine."
        ));
        return Ok(1);
    }
    let home = SchedulerHome::new(home);
    let cluster = ClusterPlan::for_home(&home)?;
    let is_old = RELEASE.get_or_init(|| cluster.1.release).is_old();
    let parse = if is_old {
        CheckedFlags::parse_old
    } else {
        CheckedFlags::parse
    };
    let flags = match parse(args) {
        Ok(flags) => flags,
        Err(why) if is_old => {
            let error = format!("java.lang.IllegalArgumentException: {why}");
            log_error(
                "main",
                "SchedulerMain",
                &format!("Failed to apply arguments\n{error}"),
            );
            return Ok(1);
        }
        Err(why) => {
            log_raw(&format!("Usage: {CLASS} [options]"));
            log_error("main", "CommandLine", &why);
            return Ok(1);
        }
    };
    let command = format!("{CLASS} {}", args.join(" "));
    let runtime = web::runtime(home.dir())?;
    let (core, ends) = Core::new(cluster, home, flags, command);
    let code = tokio::task::LocalSet::new().block_on(&runtime, run_until_exit(core, ends));
    // Do not wait for a disk or a peer, like a JVM that halts.
    runtime.shutdown_timeout(Duration::ZERO);
    code
}

async fn run_until_exit(core: Rc<Core>, mut ends: mpsc::Receiver<ExitReason>) -> Result<i32> {
    let mut term =
        signal(SignalKind::terminate()).context("watching signals in", core.home.dir())?;
    log_flags(&core);
    if let Err(why) = prepare_backup_dir(&core) {
        log_uncaught(&format!(
            "com.google.inject.ProvisionException: Unable to provision, see the following errors:\n\n\
             1) Error in custom provider, java.lang.IllegalArgumentException: {why}"
        ));
        return Ok(1);
    }
    if !core.home.libmesos().exists() {
        let path = core.home.libmesos();
        log_uncaught(&format!(
            "java.lang.UnsatisfiedLinkError: Can't load library: {}",
            path.display()
        ));
        return Ok(1);
    }
    let ports = match open_ports(&core).await {
        Err(error) if is_port_taken(&error) => {
            log_uncaught(
                "java.lang.IllegalStateException: Expected to be healthy after starting.\n\
                 Caused by: java.net.BindException: Address already in use",
            );
            return Ok(1);
        }
        opened => opened?,
    };
    let mut log_server = None;
    let end = tokio::select! {
        Some(end) = ends.recv() => end,
        _ = async {
            term.recv().await;
            // The leader needs this replica to finish its round.
            if core.plan.busy && !core.registered.get() {
                sleep(Duration::from_secs(1)).await;
            }
            core.routine.lock().await
        } => ExitReason::Signal,
        failed = start_and_lead(&core, &mut log_server) => {
            if let Err(error) = failed {
                if is_port_taken(&error) {
                    let at = core.own.libprocess_address();
                    let why = format!("Failed to initialize: Failed to bind on {at}: Address already in use");
                    mesos_fatal("process.cpp:1124", &why);
                    return Ok(1);
                }
                log_failure(&error);
            }
            ExitReason::Failed
        }
    };
    // Unlike a JVM, another scheduler can restart before this one has ended. If this replica elected it, that leader
    // would lose its quorum at its first write, and end.
    if end == ExitReason::Signal {
        drop(log_server);
    }
    if end != ExitReason::Abort {
        shut_down(&core, end, ports, term).await;
    }
    if let Ok(log) = core.log() {
        // The end of its ZooKeeper session has the same effect, only later.
        let _ = time::timeout(LEAVE_TIMEOUT, log.members.leave()).await;
    }
    Ok(0)
}

fn is_port_taken(error: &PracticeError) -> bool {
    matches!(error, PracticeError::Io { source, .. } if source.kind() == std::io::ErrorKind::AddrInUse)
}

fn log_uncaught(exception: &str) {
    let text = format!("Uncaught exception from Thread[main,5,main]:{exception}");
    log_error("main", "SchedulerMain", &text);
}

fn prepare_backup_dir(core: &Core) -> Result<(), String> {
    let dir = core.flags.text("backup_dir");
    if !std::path::Path::new(dir).exists() {
        std::fs::create_dir_all(dir).map_err(|_| format!("Unable to create backup dir {dir}."))?;
        log_info(
            "main",
            "BackupModule",
            &format!("Created backup dir {dir}."),
        );
    }
    rustix::fs::access(dir, rustix::fs::Access::WRITE_OK)
        .map_err(|_| format!("Backup dir {dir} is not writable."))
}

/// Logs a failure.
fn log_failure(error: &PracticeError) {
    match error {
        PracticeError::Log { why, .. } => {
            mesos_error("replica.cpp:774", &format!("EXIT with status 1: {why}"));
        }
        other => log_error(
            "main",
            "SchedulerLifecycle",
            &format!("Caught unchecked exception: {other}"),
        ),
    }
}

fn log_flags(core: &Core) {
    let rule = "-".repeat(71);
    if core.plan.release.is_old() {
        let head = vec![rule.clone(), "Command line argument values".to_owned()];
        for line in [head, core.flags.printed_old(), vec![rule]].concat() {
            log_early("com.twitter.common.args.ArgScanner process", &line);
        }
        return;
    }
    let head = vec![rule.clone(), "Parameters:".to_owned()];
    for line in [head, core.flags.printed(), vec![rule]].concat() {
        log_info("main", "CommandLine", &line);
    }
    log_info(
        "main",
        "BuildInfo",
        "Fetching build properties from build.properties",
    );
    log_info(
        "TimeSeriesRepositoryImpl STARTING",
        "TimeSeriesRepositoryImpl",
        &format!(
            "Build Info key: build.version has value {}",
            core.plan.release.version()
        ),
    );
}

/// Opens the HTTP port, for this machine and for others.
async fn open_ports(core: &Rc<Core>) -> Result<[AbortOnDrop; 2]> {
    if core.plan.zookeeper().is_some() {
        log_warn(
            "main",
            "ServiceDiscoveryModule",
            "Running without ZooKeeper digest credentials. ZooKeeper ACLs are disabled.",
        );
    }
    let port = core.flags.int("http_port");
    // On a separate machine no other scheduler needs the port, and a firewall controls it.
    let shared = core.plan.machines.is_none();
    let address = match core.flags.text("ip") {
        _ if shared => &core.own.address,
        ip @ "127.0.0.1" => ip,
        _ => "0.0.0.0",
    };
    let inside = listen(core, address, port).await?;
    log_info(
        "HttpServerLauncher STARTING",
        "AbstractConnector",
        &format!("Started ServerConnector@b3d6a35{{HTTP/1.1, (http/1.1)}}{{{address}:{port}}}"),
    );
    let mut changed =
        signal(SignalKind::window_change()).context("watching signals in", core.home.dir())?;
    let core = Rc::clone(core);
    let watch = spawn_local(async move {
        let mut outside = None;
        loop {
            let blocked = !shared || core.home.block_file().exists();
            if blocked {
                outside = None;
            } else if outside.is_none() {
                // If the address does not exist, the port is closed to the outside.
                outside = listen(&core, OUTSIDE, port).await.ok();
            }
            if changed.recv().await.is_none() {
                pending::<()>().await;
            }
        }
    });
    Ok([inside, AbortOnDrop(watch)])
}

async fn listen(core: &Rc<Core>, address: &str, port: u16) -> Result<AbortOnDrop> {
    let listener = TcpListener::bind((address, port))
        .await
        .context("listening for", core.home.dir())?;
    let core = Rc::clone(core);
    Ok(web::serve(
        listener,
        Rc::new(move |request| Box::pin(http::handle(Rc::clone(&core), request))),
    ))
}

/// Runs from the first state to the end of leadership. Returns only after a failure.
async fn start_and_lead(core: &Rc<Core>, log_server: &mut Option<AbortOnDrop>) -> Result<()> {
    core.set_lifecycle("main", SchedulerLifecycle::PreparingStorage);
    let client = zookeeper::connect(&core.plan).await?;
    let members = match &client {
        Some(client) => {
            Members::group(client.clone(), core.flags.text("native_log_zk_group_path")).await?
        }
        None => Members::Fixed(
            core.plan
                .schedulers
                .iter()
                .map(PlannedScheduler::libprocess_address)
                .collect(),
        ),
    };
    let members = Rc::new(members);
    let path = PathBuf::from(core.flags.text("native_log_file_path"));
    let quorum = core.flags.int("native_log_quorum_size");
    let (log, server) = NativeLog::open(&path, &core.own, quorum, Rc::clone(&members)).await?;
    *log_server = Some(server);
    let log = core.log.get_or_init(|| log);
    members.join(&core.own).await?;
    log.start_recovery();
    core.set_storage_state("main", StorageState::Prepared);
    core.set_lifecycle("main", SchedulerLifecycle::StoragePrepared);
    log_info("main", "Lifecycle", "Awaiting shutdown");
    let own = core.own.clone();
    let election = match client {
        Some(client) => {
            LeaderElection::with_zookeeper(
                client,
                core.flags.text("serverset_path"),
                own,
                core.plan.release,
            )
            .await?
        }
        None => LeaderElection::with_lock_file(core.layout.dir().join("election.lock"), own),
    };
    let election = core.election.get_or_init(|| election);
    tokio::select! {
        result = async { election.win_in_turn(&core.layout).await?; lead(core).await } => result,
        () = election.until_lost() => {
            log_error(LEADER_THREAD, "SchedulerLifecycle", "Lost leadership, committing suicide.");
            core.fail().await
        }
    }
}

/// Leads until there is a reason to end.
async fn lead(core: &Rc<Core>) -> Result<()> {
    core.set_lifecycle(
        LEADER_THREAD,
        SchedulerLifecycle::LeaderAwaitingRegistration,
    );
    log_info(
        LEADER_THREAD,
        "SchedulerLifecycle",
        "Elected as leading scheduler!",
    );
    if !start_storage(core).await {
        return core.fail().await;
    }
    core.set_storage_state(LEADER_THREAD, StorageState::Ready);
    let driver = Driver::new(Rc::clone(core))?;
    if !driver.start() {
        log_exit();
        return core.fail().await;
    }
    let (sender, requests) = mpsc::channel(4);
    core.driver.get_or_init(|| sender);
    let text = format!(
        "Giving up on registration in {}",
        core.flags.time_text("max_registration_delay")
    );
    log_info(LEADER_THREAD, "SchedulerLifecycle", &text);

    tokio::select! {
        () = driver.run(requests) => {}
        () = registration_limit(core) => {
            log_error("Lifecycle-0", "SchedulerLifecycle", "Framework has not been registered within the tolerated delay.");
            core.request_exit(ExitReason::NotRegistered);
        }
        () = sleep(core.flags.time("max_leading_duration")) => {
            log_info("Lifecycle-0", "SchedulerLifecycle", "Triggering automatic failover.");
            core.request_exit(ExitReason::Quit);
        }
        () = write_snapshots(core) => {}
    }
    pending().await
}

async fn registration_limit(core: &Core) {
    let limit = core.flags.time("max_registration_delay");
    sleep(core.plan.for_size(limit)).await;
    if core.lifecycle.get() != SchedulerLifecycle::LeaderAwaitingRegistration {
        pending::<()>().await;
    }
}

/// Writes snapshots at their interval while the scheduler is active, as since 0.20.
async fn write_snapshots(core: &Core) {
    let real = core.flags.time("dlog_snapshot_interval");
    let pause = core
        .plan
        .for_size(core.plan.compress_time(real).max(Duration::from_secs(1)));
    let mut last = Instant::now();
    loop {
        sleep(pause).await;
        if core.lifecycle.get() == SchedulerLifecycle::Active
            && last.elapsed() >= core.saving_interval(real)
        {
            last = Instant::now();
            // If the log cannot be written, the scheduler is already ending.
            let _ = recovery::snapshot(core).await;
        }
    }
}

/// Becomes the log's writer and replays the log. Returns false after it has logged the reason for a failure.
async fn start_storage(core: &Rc<Core>) -> bool {
    let Ok(log) = core.log() else { return false };
    if !start_writer(core, log).await {
        return false;
    }
    if core.append(&entry::noop()).await.is_err() {
        log_error(
            LEADER_THREAD,
            "LogPersistence",
            "Error writing noop prior to a read",
        );
        return false;
    }
    match replay(core, log) {
        Ok(()) => true,
        Err(why) => {
            let text = format!(
                "Caught unchecked exception: org.apache.aurora.scheduler.storage.Storage$StorageException: \
                 org.apache.aurora.scheduler.storage.DistributedSnapshotStore$RecoveryFailedException: {why}"
            );
            log_error(LEADER_THREAD, "SchedulerLifecycle", &text);
            false
        }
    }
}

/// Without a quorum, it tries more often than a real scheduler, but for just as long: the others start in real time.
async fn start_writer(core: &Core, log: &Rc<NativeLog>) -> bool {
    let one_try = core.flags.time("native_log_election_timeout");
    let tries = core.flags.int::<u32>("native_log_election_retries").max(1);
    let elected = async {
        let mut refusals = 0;
        while refusals < tries {
            mesos_info("log.cpp:549", "Attempting to start the writer");
            let Err(error) = log.elect().await else {
                return true;
            };
            mesos_info(
                "log.cpp:569",
                "Could not start the writer, but can be retried",
            );
            // After a higher proposal it tries again immediately.
            if matches!(error, LogError::PromiseLost) {
                refusals += 1;
            } else {
                sleep(core.plan.compress_time(one_try).max(WRITER_PAUSE_MIN)).await;
            }
        }
        false
    };
    if time::timeout(one_try.saturating_mul(tries), elected).await == Ok(true) {
        return true;
    }
    let text = "Caught unchecked exception: org.apache.aurora.scheduler.log.Log$Stream$StreamAccessException: \
                Problem writing to log: Retry limit has been reached during election";
    log_error(LEADER_THREAD, "SchedulerLifecycle", text);
    false
}

fn replay(core: &Core, log: &NativeLog) -> Result<(), String> {
    let appended = log.read();
    let bytes: usize = appended.iter().map(Vec::len).sum();
    core.count("scheduler_log_bytes_read", bytes as i64);
    core.count("scheduler_log_entries_read", appended.len() as i64);
    let entries = entry::read(&appended, |notice| match notice {
        ReadNotice::Inflating(size) => {
            core.count("scheduler_log_deflated_entries_read", 1);
            log_info(
                LEADER_THREAD,
                "Entries",
                &format!("Inflating deflated log entry of size {size}"),
            );
        }
        ReadNotice::Skipped(SkippedFrames::ChunkWithoutHeader) => {
            log_warn(
                LEADER_THREAD,
                "StreamManagerImpl",
                "Found a frame with no preceding header, skipping.",
            );
        }
        ReadNotice::Skipped(SkippedFrames::Aborted { required, found }) => {
            core.count("scheduler_log_bad_frames_read", 1);
            let text = format!(
                "Found an aborted transaction, required {required} frames and found {found}"
            );
            log_info(LEADER_THREAD, "StreamManagerImpl", &text);
        }
    })?;
    let mut state = SchedulerStore::default();
    for entry in entries {
        match entry {
            ReplayEntry::Noop => {}
            ReplayEntry::Snapshot(snapshot) => {
                state = SchedulerStore::from_snapshot(&snapshot);
                log_info(
                    LEADER_THREAD,
                    "LogPersistence",
                    &format!("Applying snapshot taken on {}", java_date(state.timestamp)),
                );
                log_info(LEADER_THREAD, "SnapshotterImpl", "Restoring snapshot.");
                log_info(LEADER_THREAD, "Loader", "Resetting storage");
                SchedulerStore::check_quotas(&snapshot)?;
            }
            ReplayEntry::Transaction(ops) => ops.iter().try_for_each(|op| state.apply(op))?,
        }
    }
    *core.state.borrow_mut() = state;
    Ok(())
}

/// `Sun Nov 22 16:04:53 UTC 2026`, in the zone of the host.
fn java_date(ms: i64) -> String {
    let at = jiff::Timestamp::from_millisecond(ms)
        .unwrap_or_default()
        .to_zoned_datetime(jiff::tz::TimeZone::system());
    at.strftime("%a %b %d %H:%M:%S %Z %Y").to_string()
}

/// Ends in the right order, and returns when the process can exit.
async fn shut_down(
    core: &Rc<Core>,
    end: ExitReason,
    ports: [AbortOnDrop; 2],
    mut term: tokio::signal::unix::Signal,
) {
    let stays = match end {
        ExitReason::Committed { was_active } => !was_active,
        ExitReason::NotRegistered => core.lifecycle.get() != SchedulerLifecycle::Active,
        ExitReason::Signal | ExitReason::Quit | ExitReason::Abort | ExitReason::Failed => false,
    };
    if !matches!(end, ExitReason::Committed { .. }) {
        step_down(core).await;
        log_info("main", "SchedulerMain", "Stopping scheduler services.");
    }
    // The last answer is on its way.
    sleep(FLUSH_DELAY).await;
    log_info(
        "TearDownShutdownRegistry STOPPING",
        "ShutdownRegistry$ShutdownRegistryImpl",
        "Action controller has already completed, subsequent calls ignored.",
    );
    log_info(
        "TimeSeriesRepositoryImpl STOPPING",
        "TimeSeriesRepositoryImpl",
        "Variable sampler shut down",
    );
    log_info(
        "HttpServerLauncher STOPPING",
        "JettyServerModule",
        "Shutting down embedded http server",
    );
    drop(ports);
    log_info("main", "SchedulerMain", "Application run() exited.");
    if stays && !core.plan.release.is_old() {
        // A thread of the task-SLA client keeps the process alive, and its replica continues to vote.
        term.recv().await;
    }
}

async fn step_down(core: &Core) {
    let thread = "TearDownShutdownRegistry STOPPING";
    if core.lifecycle.get() != SchedulerLifecycle::Dead {
        core.set_lifecycle(thread, SchedulerLifecycle::Dead);
    }
    if let Some(election) = core.election.get() {
        // If ZooKeeper does not answer, the end of the session has the same effect.
        let _ = time::timeout(LEAVE_TIMEOUT, election.leave()).await;
    }
    core.registered.set(false);
    if core.storage.get() != StorageState::Stopped {
        core.set_storage_state(thread, StorageState::Stopped);
    }
    log_shutdown(thread);
}

/// Logs the first lines of a shutdown.
pub fn log_shutdown(thread: &str) {
    log_info(thread, "Lifecycle", "Shutting down application");
    log_info(
        thread,
        "ShutdownRegistry$ShutdownRegistryImpl",
        "Executing 3 shutdown commands.",
    );
}
