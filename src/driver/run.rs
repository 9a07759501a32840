//! Opens or resumes a session, runs it with the wizard, line by line or with an answers file, and closes it.

use std::{
    io::{IsTerminal as _, stdin, stdout},
    string::FromUtf8Error,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use anyhow::{Context as _, Result};
use tokio::{task::JoinHandle, time::timeout};

use super::{
    cannot_resume::ensure_resumable,
    cluster_locks::{ClusterLocks, UnfinishedPolicy},
    connect,
    corrected_inventory::replace_inventory,
    intact_copy,
    locate::{self, RunbookSource},
    output::print_notices,
    sessions::earlier_sessions,
    sessions::{describe_torn, replay},
    wizard,
    write_report::{self, ReportWriter},
};
use crate::{
    Hooks,
    exit::{Exit, bad_input},
    headless::{AnswersFile, run as headless},
    plain::terminal as plain,
};
use actions::{Environment, HostExecutor, Secrets};
use engine::{
    Engine, EngineHandle, Executor, Observer, SessionSnapshot, WriteAccess,
    journal::{Journal, JournalError, SessionDir, SessionStore, session_id},
    system_clock,
};
use hosts::Hosts;
use runbook::{Mode, inventory::Inventory, model::Runbook, shipped};
use session::{Command, SessionStart, State, decide};

/// After a signal, running actions may finish within this time. Then they are ended.
const FINISH_TIMEOUT: Duration = Duration::from_secs(10);

/// Longest wait for actions that were ended.
const STOP_TIMEOUT: Duration = Duration::from_secs(8);

/// Whether `--learn` was given.
static LEARNS: AtomicBool = AtomicBool::new(false);

/// Lets the sessions of this process pause before each item of their checklist.
pub fn learn() -> Result<()> {
    if !plain::has_person() {
        return Err(Exit::Usage.error("--learn needs a terminal, or --plain"));
    }
    LEARNS.store(true, Ordering::Relaxed);
    Ok(())
}

/// Everything that a new session is made of.
pub struct SessionSetup {
    pub source: RunbookSource,
    pub inventory_name: String,
    pub inventory: Inventory,
    pub mode: Mode,
}

impl SessionSetup {
    /// Finds the runbook and the cluster of a command line.
    pub fn find(runbook: &str, cluster: Option<&str>, mode: Mode) -> Result<Self> {
        let source = locate::runbook(runbook)?;
        let (inventory_name, inventory) =
            cluster.map_or_else(|| locate::no_inventory(&source), locate::inventory)?;
        Ok(Self {
            source: crate::team_steps::add(source, &inventory_name, &inventory)?,
            inventory_name,
            inventory,
            mode,
        })
    }

    /// Loads the runbook and checks that the inventory has what it needs.
    pub fn checked_runbook(&self) -> Result<Runbook> {
        locate::parse_runbook_for(&self.source, &self.inventory_name, &self.inventory)
    }

    /// Returns the state of a session at its beginning, without a record on the disk.
    pub fn initial_state(&self) -> Result<State> {
        let runbook = self.checked_runbook()?;
        let opened = self.first_record("dry-run")?;
        Ok(State::with_runbook(opened, runbook, system_clock()))
    }

    fn first_record(&self, id: &str) -> Result<SessionStart, FromUtf8Error> {
        Ok(SessionStart {
            session: id.to_owned(),
            mode: self.mode,
            operator: locate::operator(),
            machine: locate::machine(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            runbook_name: self.source.name.clone(),
            runbook: String::from_utf8(self.source.bytes.clone())?,
            runbook_sha256: text::digest::sha256_hex(&self.source.bytes),
            revision: shipped::by_file(&self.source.name).map_or(1, |shipped| shipped.revision),
            inventory_name: self.inventory_name.clone(),
            inventory: self.inventory.clone(),
        })
    }

    /// Opens a new session, unless another one has locked the cluster.
    pub fn open(&self, sessions: &SessionStore, policy: UnfinishedPolicy) -> Result<OpenSession> {
        self.open_over(sessions, policy, None)
    }

    /// The same, over connections that are open already.
    pub fn open_over(
        &self,
        sessions: &SessionStore,
        policy: UnfinishedPolicy,
        earlier: Option<&Hosts>,
    ) -> Result<OpenSession> {
        let Self {
            source, inventory, ..
        } = self;
        let runbook = locate::parse_runbook(source)?;
        let dangers = runbook::lint::destructive_step_errors(&source.name, &source.bytes, &runbook);
        if dangers.has_errors() {
            let dangers = source.origins.relocate(dangers);
            return Err(bad_input(format!(
                "{dangers}\nNo session starts with these errors in steps that destroy something. `firstlight lint` shows them, too"
            )));
        }
        locate::ensure_usable(&runbook, &self.inventory_name, inventory, self.mode)?;
        // Before the session exists, because it would keep an inventory with wrong hosts.
        let hosts = connect::to_more_hosts(inventory, earlier)?;
        let now = system_clock();
        let id = session_id(now, &inventory.cluster, fastrand::u32(..));
        let opened = self.first_record(&id).context("the runbook is not UTF-8")?;
        let journal = sessions.create(&opened, now)?;
        let state = State::with_runbook(opened, runbook, now);
        let dir = sessions.dir(&id)?;
        match ClusterLocks::acquire(sessions, &state, &hosts, &dir, policy) {
            Ok(locks) => Ok(OpenSession {
                id,
                state,
                resumed: false,
                journal: Ok(journal),
                dir,
                hosts: Some(hosts),
                locks: Some(locks),
            }),
            Err(error) => {
                sessions.discard(journal)?;
                connect::close(&hosts)?;
                Err(error)
            }
        }
    }
}

/// Resumes a session. If another process has it open, it can only be read.
pub fn reopen(sessions: &SessionStore, id: &str) -> Result<OpenSession> {
    let dir = sessions.dir(id)?;
    let (journal, records) = match sessions.open_for_writing(id, &locate::journal_holder()) {
        Ok((journal, records, torn)) => {
            if let Some(torn) = torn {
                tell!("firstlight: session {id}: {}", describe_torn(&torn));
            }
            (Ok(journal), records)
        }
        Err(JournalError::Locked { by: holder, .. }) => {
            let why = describe_holder(&holder);
            (Err(why), sessions.open_read_only(id)?.0)
        }
        Err(error) => return Err(intact_copy::suggest_copy(sessions, id, error)),
    };
    let state = replay(records)?;
    if journal.is_ok() {
        ensure_resumable(&state)?;
    }
    crate::runbook_notes::note_changed_files(&state);
    Ok(OpenSession {
        id: id.to_owned(),
        state,
        resumed: true,
        journal,
        dir,
        hosts: None,
        locks: None,
    })
}

/// Opens the runbook that follows a session, if it is over and has named one.
pub fn open_next(
    sessions: &SessionStore,
    id: &str,
    hooks: &'static Hooks,
) -> Result<Option<OpenSession>> {
    let state = sessions
        .open_read_only(id)
        .ok()
        .and_then(|(records, _)| replay(records).ok());
    let Some((state, next)) = state
        .as_ref()
        .and_then(|state| Some((state, state.next_runbook()?)))
    else {
        return Ok(None);
    };
    let inventory = match (hooks.next_inventory)(state) {
        None => state.inventory().clone(),
        Some(Ok(inventory)) => inventory,
        Some(Err(error)) => {
            tell!("firstlight: {error:#}");
            return Ok(None);
        }
    };
    tell!("That session is over. A new one runs {next}:");
    let mut source = locate::runbook_for(next, state.inventory())?;
    if let Some(team) = &state.runbook().team_steps {
        source.bytes = team.add_to(&source.bytes);
    }
    let setup = SessionSetup {
        source,
        inventory_name: state.session.opened.inventory_name.clone(),
        inventory,
        mode: state.session.opened.mode,
    };
    let session = setup.open(sessions, UnfinishedPolicy::AllowUnchanged)?;
    if let Err(error) = sessions.link(id, &session.id) {
        tell!("firstlight: the report of {id} will not name the new session: {error}");
    }
    write_report::rewrite(sessions, id, hooks);
    Ok(Some(session))
}

/// A session that is ready to run.
pub struct OpenSession {
    pub id: String,
    pub state: State,
    /// True if another process began it.
    resumed: bool,
    /// The journal, or why this process can only read it.
    journal: Result<Journal, String>,
    pub dir: SessionDir,
    /// The connected hosts. A resumed session connects later, in `run_session`.
    pub hosts: Option<Hosts>,
    /// The locks on its cluster's hosts. A resumed session sets them later, in `run_session`.
    locks: Option<ClusterLocks>,
}

impl OpenSession {
    /// True if this process drives the session. Another one only reads it.
    pub fn is_driver(&self) -> bool {
        self.journal.is_ok()
    }

    /// Records the events of a command before the session runs. Starts no action.
    pub fn record(&mut self, command: &Command) -> Result<()> {
        let journal = self
            .journal
            .as_mut()
            .map_err(|why| Exit::Journal.error(why.clone()))?;
        let now = system_clock();
        let decision = decide(&self.state, now, command)?;
        journal.append(now, &decision.events)?;
        self.state = decision.next;
        Ok(())
    }

    /// Checks that the hosts are the same machines as before. Locks them for a resumed session, unless it is over.
    fn lock(&mut self, sessions: &SessionStore, hosts: &Hosts) -> Result<()> {
        connect::ensure_same_machines(hosts, &self.dir)?;
        if self.locks.is_none() && !self.state.is_over() && self.is_driver() {
            let policy = UnfinishedPolicy::AllowUnchanged;
            self.locks = Some(ClusterLocks::acquire(
                sessions,
                &self.state,
                hosts,
                &self.dir,
                policy,
            )?);
        } else if self.locks.is_none() && self.is_driver() {
            super::cluster_locks::release_after_crash(&self.state, hosts, &self.dir)?;
        }
        match self
            .locks
            .as_ref()
            .and_then(|locks| locks.why_missing.clone())
        {
            Some(why) => self.record(&Command::NoteMissingLock { why }),
            None => Ok(()),
        }
    }
}

/// The source of the answers to the session's questions.
pub enum Frontend {
    /// A person at the terminal.
    Wizard,
    /// The same, but the caller opens the runbook that follows the session, instead of a last page.
    ChainedWizard,
    Headless {
        answers: Box<AnswersFile>,
        format: crate::headless::EventFormat,
    },
}

/// Runs a session, and then prints the paths of its record and its report, unless a person has left it.
pub fn run_and_print_paths(
    sessions: &SessionStore,
    session: OpenSession,
    frontend: Frontend,
    hooks: &'static Hooks,
) -> Result<Exit> {
    let (id, dir) = (session.id.clone(), session.dir.clone());
    let has_person = !matches!(frontend, Frontend::Headless { .. });
    let exit = run_session(sessions, session, frontend, hooks)?;
    if has_person && exit == Exit::Left {
        return Ok(exit);
    }
    tell!("session: {id} in {}", dir.path().display());
    tell!("report:  {}", write_report::describe_paths(&dir));
    Ok(exit)
}

/// Runs a session until its end, or until it is left.
pub fn run_session(
    sessions: &SessionStore,
    mut session: OpenSession,
    frontend: Frontend,
    hooks: &'static Hooks,
) -> Result<Exit> {
    let id = session.id.clone();
    crate::debug_log::start(session.dir.path());
    loop {
        if let Some(exit) = connect_and_run(sessions, session, &frontend, hooks)? {
            return Ok(exit);
        }
        let resumed = reopen(sessions, &id)?;
        let name = resumed.state.session.opened.inventory_name.clone();
        session = replace_inventory(resumed, &name)?;
    }
}

/// Returns `None` if the wizard wants to resume the session with its corrected inventory.
fn connect_and_run(
    sessions: &SessionStore,
    mut session: OpenSession,
    frontend: &Frontend,
    hooks: &'static Hooks,
) -> Result<Option<Exit>> {
    if session.resumed && session.is_driver() {
        warn_if_inventory_changed(&session.state);
    }
    if session.hosts.is_none() && session.is_driver() {
        session.hosts = Some(connect::to_hosts(session.state.inventory())?);
    }
    let hosts = session.hosts.clone();
    if let Some(hosts) = &hosts
        && let Err(error) = session.lock(sessions, hosts)
    {
        connect::close(hosts)?;
        return Err(error);
    }
    if session.is_driver() && session.state.needs_forecast() {
        session.record(&Command::ExpectForecast)?;
    }
    // Children die with the thread that started them, so everything runs on this one.
    let runtime = super::runtime().context("starting the runtime")?;
    let exit = runtime.block_on(async {
        let exit = run_engine(sessions, session, frontend, hooks).await;
        if let Some(hosts) = hosts {
            hosts.close().await;
        }
        exit
    });
    // A check that hangs in a blocking call must not keep the process.
    runtime.shutdown_timeout(Duration::from_millis(500));
    exit
}

async fn run_engine(
    sessions: &SessionStore,
    session: OpenSession,
    frontend: &Frontend,
    hooks: &'static Hooks,
) -> Result<Option<Exit>> {
    let OpenSession {
        id,
        state,
        resumed,
        journal,
        dir,
        hosts,
        locks,
    } = session;
    // Read the secrets before the first check that needs one.
    let secrets = read_secrets(frontend, state.runbook())?;
    let locks = locks.map(|locks| (locks.journal_copies(&dir), locks));
    let (handle, executor, engine) = match journal {
        Ok(journal) => {
            let inventory = Arc::new(state.inventory().clone());
            let hosts = hosts
                .clone()
                .unwrap_or_else(|| Hosts::new(&inventory, None));
            let env = Environment::with_hosts(inventory, secrets.clone(), hosts)
                .with_journal(journal.file())
                .with_earlier_sessions(earlier_sessions(sessions, Some(&id), state.inventory()));
            let executor = Arc::new(HostExecutor::new(env, dir.clone()));
            let (mut engine, handle) = Engine::new(state, journal, executor.clone(), system_clock);
            if let Some((copies, _)) = &locks {
                engine = engine.with_mirror(copies.clone());
            }
            let engine = tokio::spawn(async move {
                let (state, journal) = engine.run_and_keep_journal().await;
                let is_due = state.pause.is_some() && state.has_due_pause_steps();
                is_due.then_some(state).zip(journal)
            });
            (handle, Some(executor), engine)
        }
        Err(why) => {
            let (observer, handle) = Observer::new(state, why, journal_reader(sessions, &id));
            let observing = tokio::spawn(async move {
                observer.run().await;
                None
            });
            (handle, None, observing)
        }
    };
    let warning = warn_of_other_sessions(hosts.as_ref(), &id).await;
    let running = RunningSession {
        handle,
        executor,
        secrets,
        dir,
        resumed,
        warning,
        hooks,
    };
    // The wizard would cover the warning. A resumed session must not continue before it is read.
    let is_wizard = is_wizard(frontend);
    let stops_here = running.warning.is_some() && is_wizard && !confirm_warning().await;
    let is_driver = running.executor.is_some();
    if resumed && is_driver && !stops_here {
        running.send(resume_command(is_wizard)).await?;
    }
    let goes_on_learning = running.state().has_lessons()
        && !stops_here
        && !matches!(frontend, Frontend::Headless { .. });
    if is_driver
        && (LEARNS.load(Ordering::Relaxed) || goes_on_learning)
        && !running.state().is_over()
    {
        running.send(Command::Learn).await?;
    }
    let report = is_driver.then(|| ReportWriter::new(sessions, &id, &running.dir, hooks));
    let following = report
        .as_ref()
        .map(|report| report.follow(running.handle.snapshots.clone()));
    let exit = match frontend {
        _ if stops_here && resumed => Some(Exit::Left),
        _ if stops_here => Some(
            running
                .leave("left at the warning that someone else may be at work")
                .await,
        ),
        Frontend::Wizard | Frontend::ChainedWizard if plain::is_enabled() => {
            Some(plain::run(&running).await?)
        }
        Frontend::Wizard => wizard::run(&running, false).await?,
        Frontend::ChainedWizard => wizard::run(&running, true).await?,
        Frontend::Headless { answers, format } => {
            Some(headless::run(&running, answers, *format).await)
        }
    };
    following.inspect(JoinHandle::abort);
    let mut last = running.handle.snapshots.borrow().clone();
    let mut engine = Some(engine);
    // Leaving has ended the engine.
    if let Some(ended) = engine.take_if(|_| is_driver && last.state.pause.is_some())
        && let Ok(Ok(Some((state, journal)))) = timeout(Duration::from_secs(1), ended).await
        && let (Some(_), Some(hosts)) = (exit, &hosts)
    {
        let mirror = locks.as_ref().map(|(copies, _)| copies.clone() as _);
        last = Box::pin(crate::on_pause::run(
            state, journal, &running, hosts, mirror,
        ))
        .await;
    }
    if let Some(report) = report {
        report.finish().await;
    }
    if let Some(hosts) = hosts
        && running.state().is_over()
    {
        print_notices(hosts.remove_session_files(&id).await);
    }
    if is_driver && exit.is_some() {
        print_what_stays(&last.state);
    }
    drop(running.handle);
    // The engine ends when the session was left. Actions that it still waits for have an unknown result.
    if let Some(engine) = engine {
        drop(timeout(Duration::from_secs(1), engine).await);
    }
    let is_taken_over =
        (locks.as_ref()).is_some_and(|(copies, _)| copies.takeover_reason().is_some());
    if let Some((copies, locks)) = locks {
        locks.release(&copies, &running.dir, &last.state).await;
    }
    if is_driver && !is_taken_over {
        return Ok(exit.map(|exit| exit_of_driver(exit, &last)));
    }
    Ok(exit)
}

/// A journal that cannot be written decides the exit code of an unfinished session, whatever else has stopped it.
fn exit_of_driver(exit: Exit, last: &SessionSnapshot) -> Exit {
    match last.access.why_read_only() {
        Some(why) if exit != Exit::Journal && !last.state.is_over() => {
            tell!("firstlight: {}", text::clean::line(why));
            Exit::Journal
        }
        _ => exit,
    }
}

fn is_wizard(frontend: &Frontend) -> bool {
    !matches!(frontend, Frontend::Headless { .. }) && !plain::is_enabled() && has_terminal()
}

fn read_secrets(frontend: &Frontend, runbook: &Runbook) -> Result<Secrets> {
    let secrets = match frontend {
        Frontend::Headless { answers, .. } => headless::read_secrets(answers)?,
        Frontend::Wizard | Frontend::ChainedWizard => Secrets::default(),
    };
    secrets
        .read_all(runbook)
        .iter()
        .for_each(crate::runbook_notes::note);
    Ok(secrets)
}

/// Says what stays on the cluster and at the team's services while nobody drives the session.
fn print_what_stays(state: &State) {
    let of_team = (!state.is_over()).then(|| state.describe_team_changes());
    let notices = [state.describe_absence(), of_team.flatten()];
    print_notices(
        notices
            .into_iter()
            .flatten()
            .map(|line| text::clean::line(line).to_string()),
    );
}

/// Only the wizard asks first: scripts type into line mode, and expect no further question.
fn resume_command(asks_first: bool) -> Command {
    Command::Resume {
        operator: locate::operator(),
        machine: locate::machine(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        pid: std::process::id(),
        asks_first,
    }
}

/// A session whose engine runs, as the wizard, line mode and an answers file see it.
pub struct RunningSession {
    pub handle: EngineHandle,
    /// Runs the actions. `None` if this process only reads the session.
    pub executor: Option<Arc<HostExecutor>>,
    pub secrets: Secrets,
    pub dir: SessionDir,
    /// True if another process began it.
    pub resumed: bool,
    /// A warning about other sessions that may be active on the hosts.
    pub warning: Option<String>,
    pub hooks: &'static Hooks,
}

impl RunningSession {
    pub fn state(&self) -> Arc<State> {
        self.handle.snapshots.borrow().state.clone()
    }

    /// Sends a command without which the session cannot go on.
    async fn send(&self, command: Command) -> Result<()> {
        let Err(refusal) = self.handle.send(command).await else {
            return Ok(());
        };
        Err(
            match self.handle.snapshots.borrow().access.why_read_only() {
                Some(why) => Exit::Journal.error(why),
                None => refusal.into(),
            },
        )
    }

    /// Records why the session is left before its end.
    pub async fn leave(&self, why: &str) -> Exit {
        let why = why.to_owned();
        drop(self.handle.send(Command::Leave { why }).await);
        Exit::Left
    }

    /// Leaves when nobody can be asked, and does first what the wizard would recommend. A signal cuts that short.
    pub async fn secure_and_leave(&self, why: &str) -> Exit {
        let securing = Box::pin(crate::absence::secure(&self.handle));
        drop(self.until_signal(securing).await);
        self.leave(why).await
    }

    /// Waits for `frontend`, and makes the forecast meanwhile. If a signal comes first, lets the running actions finish, and returns the reason to leave.
    pub async fn until_signal<T>(&self, frontend: impl Future<Output = T>) -> Result<T, String> {
        let signal = tokio::select! {
            end = frontend => return Ok(end),
            signal = wait_for_signal() => signal,
            never = Box::pin(crate::forecast::serve(self)) => match never {},
        };
        self.finish_actions().await;
        Err(format!("stopped by {signal}; the session can be resumed"))
    }

    /// Starts no new action, waits for the running ones, and ends them after some time.
    pub async fn finish_actions(&self) {
        drop(self.handle.send(Command::Pause).await);
        if !self.wait_until_idle(FINISH_TIMEOUT).await
            && let Some(executor) = &self.executor
        {
            executor.stop();
            self.wait_until_idle(STOP_TIMEOUT).await;
        }
    }

    async fn wait_until_idle(&self, limit: Duration) -> bool {
        let mut snapshots = self.handle.snapshots.clone();
        let idle = snapshots.wait_for(|snapshot| {
            !snapshot.state.is_busy() || snapshot.access != WriteAccess::Writable
        });
        matches!(timeout(limit, idle).await, Ok(Ok(_)))
    }
}

/// Warns if the inventory file has changed, because the session keeps its own copy.
fn warn_if_inventory_changed(state: &State) {
    let opened = &state.session.opened;
    let name = &opened.inventory_name;
    if !state.is_over() && crate::sessions::is_inventory_file_same(state) == Some(false) {
        tell!(
            "firstlight: {name} has changed, but the session keeps the old version. To use the new one: \
             firstlight resume {} --inventory {name}",
            opened.session
        );
    }
}

/// Warns of other sessions that left running commands on the hosts.
async fn warn_of_other_sessions(hosts: Option<&Hosts>, id: &str) -> Option<String> {
    let has_ended = |other: &str| {
        crate::locate::sessions()
            .is_ok_and(|sessions| crate::cluster_locks::has_ended_here(&sessions, other))
    };
    let warnings = hosts?.other_session_warnings(id, has_ended).await;
    print_notices(warnings.clone());
    (!warnings.is_empty()).then(|| warnings.join(". "))
}

/// Waits until the user has read a warning. Returns false if the user stops here.
async fn confirm_warning() -> bool {
    tell!("\nPress [Enter] to continue anyway, or Ctrl-C to stop here.");
    let typed = tokio::task::spawn_blocking(|| stdin().read_line(&mut String::new()));
    tokio::select! {
        typed = typed => matches!(typed, Ok(Ok(1..))),
        _ = wait_for_signal() => false,
    }
}

fn describe_holder(holder: &engine::journal::JournalHolder) -> String {
    format!(
        "{} has this session open on {} (process {}); here you can only read it",
        holder.operator, holder.machine, holder.pid
    )
}

fn journal_reader(sessions: &SessionStore, id: &str) -> engine::RereadState {
    let (sessions, id) = (sessions.clone(), id.to_owned());
    let mut record_count = 0;
    Box::new(move |snapshot| {
        let before = (record_count, snapshot.access.clone());
        let holder = sessions.holder(&id);
        if let Ok((records, _)) = sessions.open_read_only(&id)
            && std::mem::replace(&mut record_count, records.len()) != records.len()
            && let Ok(state) = replay(records)
        {
            snapshot.state = Arc::new(state);
        }
        snapshot.access = match holder {
            Ok(Some(holder)) => WriteAccess::ReadOnly(describe_holder(&holder)),
            Ok(None) if snapshot.state.is_over() => {
                WriteAccess::ReadOnly("the session is over".to_owned())
            }
            Ok(None) => WriteAccess::Vacant,
            Err(error) => {
                WriteAccess::ReadOnly(format!("it is unknown who drives this session: {error}"))
            }
        };
        before != (record_count, snapshot.access.clone())
    })
}

/// Waits for a signal that ends this process, and returns its name.
pub async fn wait_for_signal() -> &'static str {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut int), Ok(mut term)) = (
        signal(SignalKind::interrupt()),
        signal(SignalKind::terminate()),
    ) else {
        return std::future::pending().await;
    };
    let hangup_received = async {
        // Without a handler, child processes ignore it, too.
        if !ignores_hangup()
            && let Ok(mut hangup) = signal(SignalKind::hangup())
        {
            hangup.recv().await
        } else {
            std::future::pending().await
        }
    };
    // Ctrl-C is for the program that has the terminal.
    let interrupted =
        async { while int.recv().await.is_some() && engine::TerminalLoan::is_open() {} };
    tokio::select! {
        () = interrupted => "SIGINT",
        _ = term.recv() => "SIGTERM",
        _ = hangup_received => "SIGHUP",
    }
}

/// Returns true if this process was started with SIGHUP ignored, as by `nohup`, so that it continues when the
/// connection drops. Read only once, because a handler hides it.
fn ignores_hangup() -> bool {
    static AT_START: OnceLock<bool> = OnceLock::new();
    *AT_START.get_or_init(|| {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let ignored = status
            .lines()
            .find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
        // The lowest bit is that of signal 1.
        ignored.is_some_and(|ignored| ignored & 1 == 1)
    })
}

/// Returns whether standard input and output are a terminal.
pub fn has_terminal() -> bool {
    stdin().is_terminal() && stdout().is_terminal()
}
