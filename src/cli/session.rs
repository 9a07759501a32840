//! Opens or resumes a session, and runs it with the wizard or with an answers file.

use std::{
    io::{BufRead as _, IsTerminal as _},
    sync::{Arc, OnceLock},
    time::Duration,
};

use anyhow::Context as _;
use tokio::task::JoinHandle;

use super::{
    args::{EndsWith, bad_input},
    cluster_locks::{ClusterLocks, UnfinishedPolicy},
    connect,
    corrected_inventory::with_inventory,
    intact_copy,
    locate::{self, RunbookSource},
    output::{print, print_exact},
    plain,
    sessions::{left_changes, repairs_on_return},
    wizard::{self, LeftTo},
    write_report::Report,
};
use crate::{
    exit::Exit,
    headless::{self, Answers, Told, drive},
    plain::not_undone,
};
use actions::{Live, Secrets, World};
use engine::journal::{Holder, Journal, JournalError, SessionDir, Sessions, session_id};
use engine::{Engine, Handle, Health, Mirror, Observer, Perform, system_clock};
use hosts::Hosts;
use runbook::{
    Mode,
    inventory::{Inventory, load_inventory},
};
use session::{Command, Opened, State, decide};

/// After a signal, running actions may finish within this time. Then they are ended.
const FINISH_WITHIN: Duration = Duration::from_secs(10);

/// Longest wait for actions that were ended.
const END_WITHIN: Duration = Duration::from_secs(8);

/// A session that is ready to run.
pub struct Ready {
    pub id: String,
    pub state: State,
    /// True if another process began it.
    pub resumed: bool,
    kind: ReadyKind,
    dir: SessionDir,
    /// The connected hosts. A resumed session connects later, in `serve`.
    hosts: Option<Hosts>,
    /// The locks on its cluster's hosts. A resumed session sets them later, in `serve`.
    marks: Option<ClusterLocks>,
}

impl Ready {
    /// True if this process drives the session. Another one only reads it.
    pub fn is_driver(&self) -> bool {
        matches!(self.kind, ReadyKind::Write(_))
    }

    /// Uses hosts that are connected already.
    #[must_use]
    pub fn over(self, hosts: Hosts) -> Self {
        Self {
            hosts: Some(hosts),
            ..self
        }
    }
}

impl Ready {
    /// Records the events of a command before the session runs. Starts no action.
    pub fn record(&mut self, command: &Command) -> anyhow::Result<()> {
        let journal = match &mut self.kind {
            ReadyKind::Write(journal) => journal,
            ReadyKind::Read { why } => {
                return Err(EndsWith::new(Exit::Journal, why.clone()).into());
            }
        };
        let now = system_clock();
        let decision = decide(&self.state, now, command)?;
        journal.append(now, &decision.events)?;
        self.state = decision.next;
        Ok(())
    }
}

enum ReadyKind {
    Write(Box<Journal>),
    Read { why: String },
}

/// The source of the answers to the session's questions.
pub enum Front {
    /// A person at the terminal.
    Wizard,
    Headless {
        answers: Box<Answers>,
        /// Prints events as lines of JSON.
        json: bool,
    },
}

/// Opens a new session, unless another one is at work on the cluster.
pub fn open(
    sessions: &Sessions,
    found: &RunbookSource,
    inventory_name: &str,
    inventory: Inventory,
    mode: Mode,
    policy: UnfinishedPolicy,
) -> anyhow::Result<Ready> {
    let runbook = locate::loaded(found)?;
    let dangers = runbook::lint::dangers(&found.name, &found.bytes, &runbook);
    if dangers.has_errors() {
        let why = format!(
            "{dangers}\nNo session starts with these errors in steps that destroy something. `firstlight lint` shows them, too"
        );
        return Err(bad_input(why));
    }
    locate::usable(&runbook, inventory_name, &inventory, mode)?;
    // Before the session exists, because it would keep an inventory with wrong hosts.
    let hosts = connect::hosts(&inventory)?;
    let now = system_clock();
    let yaml = String::from_utf8(found.bytes.clone()).context("the runbook is not UTF-8")?;
    let id = session_id(now, &inventory.cluster, fastrand::u32(..));
    let opened = Opened {
        session: id.clone(),
        mode,
        operator: locate::operator(),
        machine: locate::machine(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        runbook_name: found.name.clone(),
        runbook: yaml,
        runbook_sha256: text::digest::sha256_hex(&found.bytes),
        inventory_name: inventory_name.to_owned(),
        inventory,
    };
    let journal = sessions.create(&opened, now)?;
    let state = State::open(opened, now)?;
    let dir = sessions.dir(&id)?;
    match ClusterLocks::begin(sessions, &state, &hosts, &dir, policy) {
        Ok(marks) => {
            let (kind, hosts, marks) = (
                ReadyKind::Write(Box::new(journal)),
                Some(hosts),
                Some(marks),
            );
            Ok(Ready {
                id,
                state,
                resumed: false,
                kind,
                dir,
                hosts,
                marks,
            })
        }
        Err(error) => {
            sessions.discard(journal)?;
            connect::close(&hosts)?;
            Err(error)
        }
    }
}

/// Resumes a session. If another process has it open, it can only be read.
pub fn reopen(sessions: &Sessions, id: &str) -> anyhow::Result<Ready> {
    let holder = Holder::this_process(&locate::operator(), &locate::machine(), system_clock());
    let dir = sessions.dir(id)?;
    let id = id.to_owned();
    match sessions.open_for_writing(&id, &holder) {
        Ok((journal, records, torn)) => {
            if let Some(torn) = torn {
                tell_torn(&id, &torn);
            }
            let state = State::fold(records.into_iter().map(|record| (record.at, record.event)))?;
            let kind = ReadyKind::Write(Box::new(journal));
            Ok(Ready {
                id,
                state,
                resumed: true,
                kind,
                dir,
                hosts: None,
                marks: None,
            })
        }
        Err(JournalError::Locked { by, .. }) => {
            let (records, _) = sessions.open_read_only(&id)?;
            let state = State::fold(records.into_iter().map(|record| (record.at, record.event)))?;
            let why = format!(
                "{} has this session open on {} (process {}); here you can only read it",
                by.operator, by.machine, by.pid
            );
            Ok(Ready {
                id,
                state,
                resumed: true,
                kind: ReadyKind::Read { why },
                dir,
                hosts: None,
                marks: None,
            })
        }
        Err(error) => Err(intact_copy::with_copy(sessions, &id, error)),
    }
}

/// Warns if the inventory file has changed, because the session keeps its own copy.
fn tell_of_another_inventory(state: &State) {
    let opened = &state.session.opened;
    let name = &opened.inventory_name;
    let now = std::fs::read(name)
        .ok()
        .and_then(|bytes| load_inventory(name, &bytes).ok());
    if !state.is_over() && now.is_some_and(|now| now != opened.inventory) {
        tell!(
            "firstlight: {name} has changed, but the session keeps the old version. To use the new one: \
             firstlight resume {} --inventory {name}",
            opened.session
        );
    }
}

fn tell_torn(id: &str, torn: &engine::journal::Torn) {
    tell!(
        "firstlight: session {id}: {}",
        super::sessions::torn_line(torn)
    );
}

/// Runs a session until its end, or until it is left.
pub fn serve(sessions: &Sessions, ready: Ready, front: Front) -> anyhow::Result<Exit> {
    let (id, mut left) = (ready.id.clone(), serve_once(sessions, ready, front)?);
    loop {
        match left {
            LeftTo::Exit(exit) => return Ok(exit),
            LeftTo::Mended => {
                let ready = reopen(sessions, &id)?;
                let name = ready.state.session.opened.inventory_name.clone();
                left = serve_once(
                    sessions,
                    with_inventory(sessions, ready, Some(&name))?,
                    Front::Wizard,
                )?;
            }
        }
    }
}

fn serve_once(sessions: &Sessions, mut ready: Ready, front: Front) -> anyhow::Result<LeftTo> {
    if ready.resumed && matches!(ready.kind, ReadyKind::Write(_)) {
        tell_of_another_inventory(&ready.state);
    }
    if ready.hosts.is_none() && matches!(ready.kind, ReadyKind::Write(_)) {
        ready.hosts = Some(connect::hosts(ready.state.inventory())?);
    }
    if let Some(hosts) = ready.hosts.clone()
        && let Err(error) = connect::same_machines(&hosts, &ready.dir)
            .and_then(|()| mark(sessions, &mut ready, &hosts))
    {
        connect::close(&hosts)?;
        return Err(error);
    }
    let hosts = ready.hosts.clone();
    // Children die with the thread that started them, so everything runs on this one.
    let runtime = crate::cli::runtime().context("starting the runtime")?;
    let exit = runtime.block_on(async {
        let exit = serve_on(sessions, ready, front).await;
        if let Some(hosts) = hosts {
            hosts.close().await;
        }
        exit
    });
    // A check that hangs in a blocking call must not keep the process.
    runtime.shutdown_timeout(Duration::from_millis(500));
    exit
}

/// Locks the hosts for a resumed session, unless it is over.
fn mark(sessions: &Sessions, ready: &mut Ready, hosts: &Hosts) -> anyhow::Result<()> {
    if ready.marks.is_none() && !ready.state.is_over() && matches!(ready.kind, ReadyKind::Write(_))
    {
        ready.marks = Some(ClusterLocks::begin(
            sessions,
            &ready.state,
            hosts,
            &ready.dir,
            UnfinishedPolicy::AllowUnchanged,
        )?);
    }
    Ok(())
}

async fn serve_on(sessions: &Sessions, ready: Ready, front: Front) -> anyhow::Result<LeftTo> {
    let Ready {
        id,
        state,
        resumed,
        kind,
        dir,
        hosts,
        marks,
    } = ready;
    let inventory = Arc::new(state.inventory().clone());
    let far = hosts.clone();
    let secrets = Secrets::default();
    // Before the first check that needs one.
    if let Front::Headless { answers, .. } = &front {
        super::headless::secrets_of(answers)?
            .into_iter()
            .for_each(|(input, secret)| secrets.put(input, secret));
    }
    let marked = marks.map(|marks| (marks.copies(&dir), marks));
    let (handle, world, engine) = match kind {
        ReadyKind::Write(journal) => {
            let hosts = hosts.unwrap_or_else(|| Hosts::new(&inventory, None));
            let reached = World::over(inventory, secrets.clone(), hosts).on_record(journal.place());
            let live = Arc::new(Live::new(reached, dir.clone()));
            let world: Arc<dyn Perform> = live;
            let (engine, handle) = Engine::new(state, *journal, Arc::clone(&world), system_clock);
            let engine = match &marked {
                Some((copies, _)) => engine.mirrored(Arc::clone(copies) as Arc<dyn Mirror>),
                None => engine,
            };
            let engine = tokio::spawn(async move {
                engine.run().await;
            });
            (handle, Some(world), engine)
        }
        ReadyKind::Read { why } => {
            let (observer, handle) = Observer::new(state, why, reread(sessions, &id));
            (handle, None, tokio::spawn(observer.run()))
        }
    };
    let warning = others_at_work(far.as_ref(), &id).await;
    // The wizard would cover the warning. A resumed session must not continue before it is read.
    let is_covered = matches!(front, Front::Wizard) && !plain::is_chosen() && at_a_terminal();
    let stops_here = warning.is_some() && is_covered && !is_read().await;
    if resumed && world.is_some() && !stops_here {
        let operator = locate::operator();
        let version = env!("CARGO_PKG_VERSION").to_owned();
        let resume = Command::Resume {
            operator,
            machine: locate::machine(),
            version,
            pid: std::process::id(),
        };
        handle.ask(resume).await?;
    }
    let report = world.as_ref().map(|_| Report::of(sessions, &id, &dir));
    let kept = report
        .as_ref()
        .map(|report| report.follow(handle.snapshots.clone()));
    let exit = match front {
        _ if stops_here && resumed => LeftTo::Exit(Exit::Left),
        _ if stops_here => {
            let why = "left at the warning that someone else may be at work".to_owned();
            drop(handle.ask(Command::Leave { why }).await);
            LeftTo::Exit(Exit::Left)
        }
        Front::Wizard if plain::is_chosen() => {
            LeftTo::Exit(plain::run(handle.clone(), world.as_ref(), &secrets, warning, &dir).await?)
        }
        Front::Wizard => {
            wizard::run(
                handle.clone(),
                world.as_ref(),
                &secrets,
                resumed,
                warning,
                &dir,
            )
            .await?
        }
        Front::Headless { answers, json } => {
            LeftTo::Exit(headless_front(handle.clone(), world.as_ref(), &answers, json).await)
        }
    };
    kept.inspect(JoinHandle::abort);
    if let Some(report) = report {
        report.finish().await;
    }
    if let Some(hosts) = far.filter(|_| handle.snapshots.borrow().state.is_over()) {
        for left in hosts.clear(&id).await {
            tell!("firstlight: {left}");
        }
    }
    let last = Arc::clone(&handle.snapshots.borrow().state);
    drop(handle);
    // The engine ends when the session was left. Actions that it still waits for have an unknown result.
    drop(tokio::time::timeout(Duration::from_secs(1), engine).await);
    if let Some((copies, marks)) = marked {
        marks.end(&copies, &dir, &last).await;
    }
    Ok(exit)
}

/// Warns of other sessions that left running commands on the hosts.
async fn others_at_work(far: Option<&Hosts>, id: &str) -> Option<String> {
    let said = far?.others(id).await;
    said.iter().for_each(|text| tell!("firstlight: {text}"));
    (!said.is_empty()).then(|| said.join(". "))
}

/// Waits until the user has read a warning. Returns false if the user stops here.
async fn is_read() -> bool {
    tell!("\nPress [Enter] to continue anyway, or Ctrl-C to stop here.");
    let typed =
        tokio::task::spawn_blocking(|| std::io::stdin().lock().read_line(&mut String::new()));
    tokio::select! {
        typed = typed => matches!(typed, Ok(Ok(1..))),
        _ = signalled() => false,
    }
}

fn reread(sessions: &Sessions, id: &str) -> engine::Reread {
    let (sessions, id) = (sessions.clone(), id.to_owned());
    let mut seen = 0;
    Box::new(move || {
        let (records, _) = sessions.open_read_only(&id).ok()?;
        if records.len() == seen {
            return None;
        }
        seen = records.len();
        State::fold(records.into_iter().map(|record| (record.at, record.event))).ok()
    })
}

async fn headless_front(
    handle: Handle,
    world: Option<&Arc<dyn Perform>>,
    answers: &Answers,
    json: bool,
) -> Exit {
    let walk = drive(handle.clone(), answers, system_clock, |told| {
        let said = if json {
            json_line(&told).map(|line| print_exact(&format!("{line}\n")))
        } else {
            headless::plain(&told).map(|line| print(&format!("{line}\n")))
        };
        // A closed standard output must not stop a recovery.
        drop(said);
    });
    let ended = tokio::select! {
        ended = walk => ended,
        signal = signalled() => {
            finish_what_runs(&handle, world).await;
            headless::Ended { exit: Exit::Left, why: format!("stopped by {signal}; the session can be resumed") }
        }
    };
    let state = handle.snapshots.borrow().state.clone();
    tell!("firstlight: {}", ended.why);
    for text in not_undone(&state)
        .into_iter()
        .chain(repairs_on_return(&state))
    {
        tell!("firstlight: {text}");
    }
    if !state.is_over() {
        drop(handle.ask(Command::Leave { why: ended.why }).await);
        let id = &state.session.opened.session;
        let left = left_changes(&state).map(|left| format!(": {left}"));
        tell!(
            "firstlight: the session is not finished{}. Continue it with `firstlight resume {id}`, without a terminal add `--answers FILE`",
            left.unwrap_or_default()
        );
    }
    ended.exit
}

fn json_line(told: &Told<'_>) -> Option<String> {
    let Told::Event(seq, at, event, _) = told;
    let line = serde_json::json!({ "seq": seq, "utc_ms": at.utc_ms, "event": event });
    serde_json::to_string(&line).ok()
}

/// Waits for a signal that ends this process, and returns its name.
pub async fn signalled() -> &'static str {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut int), Ok(mut term)) = (
        signal(SignalKind::interrupt()),
        signal(SignalKind::terminate()),
    ) else {
        return std::future::pending().await;
    };
    let hung_up = async {
        // Without a handler, what this process starts ignores it, too.
        let hangup = if ignores_hangup() {
            None
        } else {
            signal(SignalKind::hangup()).ok()
        };
        match hangup {
            Some(mut hangup) => hangup.recv().await,
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        _ = int.recv() => "SIGINT",
        _ = term.recv() => "SIGTERM",
        _ = hung_up => "SIGHUP",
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

/// Starts no new action, waits for the running ones, and ends them after some time.
pub async fn finish_what_runs(handle: &Handle, world: Option<&Arc<dyn Perform>>) {
    drop(handle.ask(Command::Hold).await);
    if !idle(handle, FINISH_WITHIN).await
        && let Some(world) = world
    {
        world.stop();
        idle(handle, END_WITHIN).await;
    }
}

async fn idle(handle: &Handle, within: Duration) -> bool {
    let mut snapshots = handle.snapshots.clone();
    let quiet = snapshots
        .wait_for(|snapshot| !snapshot.state.is_busy() || snapshot.health != Health::Writing);
    matches!(tokio::time::timeout(within, quiet).await, Ok(Ok(_)))
}

/// Returns whether standard input and output are a terminal.
pub fn at_a_terminal() -> bool {
    std::io::stdin().is_terminal() && std::io::stdout().is_terminal()
}
