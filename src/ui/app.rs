//! The main loop of the wizard: it waits for events, updates the state and draws. Only this loop writes to the
//! terminal.
//!
//! A frame after a key is drawn at once. Changes by the engine or by an action are drawn at most [`FRAMES_PER_SECOND`]
//! times a second, and the clocks once a second.

use std::{
    io::{self, Write as _},
    sync::{
        Arc,
        mpsc::{Sender, channel},
    },
    time::{Duration, Instant},
};

use tokio::sync::watch;

use super::{
    act::{self, LEAVE_ASK, Pressed, Request, Situation},
    activity::{self, Activity, OnActivity},
    background,
    dialog::{NewInventory, Preview},
    input::Input,
    pending_decision,
    rows::{self, Loaded},
    terminal::{self, Screen},
    text,
    theme::Theme,
    title, touch,
    ui_state::{Facts, UiState},
    view::{self, Info, Scene},
    wake::{Remote, Wake, Wakes, spawn},
};
use ::text::{table::Table, units::Stamp};
use engine::{Handle, Health, LeaderBoard, LeaderSeen, Snapshot};
use runbook::model::{HostName, InputId, StepId};
use session::{Command, Refusal, State};

/// Most frames a second for changes that no key has caused.
const FRAMES_PER_SECOND: u64 = 20;
const FRAME: Duration = Duration::from_millis(1_000 / FRAMES_PER_SECOND);
/// Time between two frames for the clocks.
const TICK: Duration = Duration::from_secs(1);
/// The same while a step runs, for the spinner.
const TURN: Duration = Duration::from_millis(250);
/// After this time the engineer may have looked away.
pub const LONG: Duration = Duration::from_secs(20);
/// How often new output is read while an action runs.
const OUTPUT_LOOK: Duration = Duration::from_millis(100);
/// A frame that is written within this time counts as visible since the start of the write: the engineer may answer it
/// at once. A slower frame counts from its end.
const QUICK: Duration = Duration::from_millis(100);
/// A key that repeats within this time is being held.
const HELD: Duration = Duration::from_millis(150);

const BELL: &str = "\u{7}";

/// How the wizard ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TuiEnd {
    /// The session is not over: the engineer left it, or the caller ended the wizard.
    Left,
    /// The caller has to resume the session at once, with the corrected inventory.
    Mended,
    /// The session is over.
    Over,
    /// The terminal is gone. The process should exit without waiting for the threads that read it.
    TerminalLost,
}

/// Stores a secret. Secrets never become part of the session.
pub type KeepSecret = Box<dyn Fn(&InputId, String) + Send>;

/// Reads a saved table. The argument is what the step's output says about it (`file`, `sha256`). It runs on its own
/// thread and may be slow.
pub type OpenTable = Arc<dyn Fn(&serde_json::Value) -> Result<Table, String> + Send + Sync>;

/// Makes the preview of a step, as lines. It runs on its own thread and may be slow.
pub type Foresee = Arc<dyn Fn(&State, &StepId) -> Vec<String> + Send + Sync>;

/// Reads the inventory again. Returns the changes, or why the session cannot use it. It runs on its own thread.
pub type Reread = Arc<dyn Fn(&State) -> Result<Vec<String>, String> + Send + Sync>;

/// Checks a host that should be repaired. Returns what is still to be done there. It runs on its own thread.
pub type StillToDo = Arc<dyn Fn(&State, &HostName) -> Option<String> + Send + Sync>;

/// Options of the wizard.
pub struct TuiOptions {
    /// Colours and symbols.
    pub theme: Theme,
    /// True if the colours follow the terminal's background.
    pub ask_colours: bool,
    /// True if the terminal has a window title.
    pub window: bool,
    pub clock: fn() -> Stamp,
    /// Events from other threads.
    pub wakes: Wakes,
    /// True for a resumed session.
    pub resumed: bool,
    /// A message that is shown first.
    pub warning: Option<String>,
    /// A sentence about the speed of a practice cluster.
    pub practice: Option<String>,
    /// The length of earlier outages, for an exercise on a real cluster.
    pub outage: Option<String>,
    /// Path of the report.
    pub report: Option<String>,
    /// Opens tables. Without it, tables cannot be shown.
    pub open_table: Option<OpenTable>,
    /// Makes previews. Without it, there are none.
    pub foresee: Option<Foresee>,
    /// Reads the inventory again. Without it, the session keeps its inventory.
    pub reread: Option<Reread>,
    /// Checks hosts that should be repaired. Without it, the engineer's word counts.
    pub still_to_do: Option<StillToDo>,
    /// Stores secrets. Without it, the wizard cannot take any.
    pub keep_secret: Option<KeepSecret>,
    /// Receives mistyped phrases and opened help pages.
    pub on_activity: Option<OnActivity>,
}

impl TuiOptions {
    /// Options with nothing but a clock and events.
    pub fn new(clock: fn() -> Stamp, wakes: Wakes) -> Self {
        Self {
            theme: Theme::default(),
            ask_colours: false,
            window: true,
            clock,
            wakes,
            resumed: false,
            warning: None,
            practice: None,
            outage: None,
            report: None,
            open_table: None,
            foresee: None,
            reread: None,
            still_to_do: None,
            keep_secret: None,
            on_activity: None,
        }
    }
}

/// Runs the wizard on the calling thread, which owns the terminal until this returns. Use a separate thread, not one
/// of the async runtime: this blocks, possibly for ever if nobody reads the terminal.
pub fn run(handle: Handle, options: TuiOptions) -> io::Result<TuiEnd> {
    let remote = options.wakes.remote.clone();
    let mut app = App::new(handle, options)?;
    if app.options.ask_colours && app.screen.send(background::QUERY).is_err() || app.draw().is_err()
    {
        return Ok(TuiEnd::TerminalLost);
    }
    watch_snapshots(app.snapshots.clone(), remote)?;
    let Ok(input) = Input::start(app.remote().sender(), app.started) else {
        return Ok(TuiEnd::TerminalLost);
    };
    // If the terminal breaks after the first frame, it is gone.
    let end = app.serve().unwrap_or(TuiEnd::TerminalLost);
    input.stop(end == TuiEnd::TerminalLost);
    let writes = matches!(app.snapshot.health, Health::Writing);
    drop(app);
    // The terminal is back, and silent until the hosts have answered.
    if writes && matches!(end, TuiEnd::Left | TuiEnd::Over) {
        drop(writeln!(
            io::stderr(),
            "firstlight: leaving, after saving the session record on the hosts. If a host does not answer, this takes up to 30s."
        ));
    }
    Ok(end)
}

struct App {
    screen: Screen,
    snapshots: watch::Receiver<Snapshot>,
    snapshot: Snapshot,
    output: session::OutputStore,
    output_seen: (usize, u64),
    board: LeaderBoard,
    leader: Option<LeaderSeen>,
    asks: Sender<(u64, Command)>,
    options: TuiOptions,
    info: Info,
    ui: UiState,
    started: Instant,
    drawn: Instant,
    dirty: bool,
    urgent: bool,
    last_key: Option<(crossterm::event::KeyCode, Duration)>,
    end: Option<TuiEnd>,
    /// When the running steps were started; `None` while the engineer has to decide something.
    works: Option<Instant>,
    /// Number of excluded hosts that answer again.
    back: usize,
}

impl App {
    fn new(mut handle: Handle, options: TuiOptions) -> io::Result<Self> {
        let snapshot = handle.snapshots.borrow_and_update().clone();
        let started = Instant::now();
        terminal::flush_input();
        let mut screen = Screen::take(options.window)?;
        screen.listen_to_mouse(true)?;
        let info = Info {
            practice: options.practice.clone(),
            outage: options.outage.clone(),
            report: options.report.clone(),
        };
        let snapshots = handle.snapshots.clone();
        let output = handle.output.clone();
        let board = handle.leader.clone();
        let asks = carry_asks(handle, &options.wakes.remote)?;
        let resumed = options.resumed && !snapshot.state.is_over();
        let message = options
            .warning
            .clone()
            .or_else(|| resumed.then(|| text::RESUMED.to_owned()));
        Ok(Self {
            screen,
            snapshots,
            snapshot,
            output_seen: output.len(),
            output,
            leader: board.get(),
            board,
            asks,
            options,
            info,
            ui: UiState {
                message,
                ..UiState::default()
            },
            started,
            drawn: started,
            dirty: true,
            urgent: true,
            last_key: None,
            end: None,
            works: None,
            back: 0,
        })
    }

    fn remote(&self) -> &Remote {
        &self.options.wakes.remote
    }

    fn serve(&mut self) -> io::Result<TuiEnd> {
        self.take_changes();
        loop {
            if let Some(end) = self.end {
                return Ok(end);
            }
            let since = self.drawn.elapsed();
            if self.dirty && (self.urgent || since >= FRAME) || since >= self.tick() {
                self.draw()?;
            } else {
                self.wait(since)?;
            }
        }
    }

    /// Shorter while a step runs: the spinner turns.
    fn tick(&self) -> Duration {
        if self.works.is_some() { TURN } else { TICK }
    }

    /// Rings the bell after a long wait, and if an excluded host comes back after the end: it may already act in the
    /// cluster.
    fn notice(&mut self) {
        let state = &self.snapshot.state;
        let back = state
            .left_out
            .iter()
            .filter(|one| one.answers_again())
            .count();
        if back > self.back && state.is_over() {
            drop(self.screen.send(BELL));
            // The top of the last page says what to do about this host.
            self.ui.scroll = 0;
        }
        self.back = back;
        let works = pending_decision::shows_progress(self.situation(), &self.ui);
        match self.works {
            None if works => self.works = Some(Instant::now()),
            Some(since) if !works => {
                self.works = None;
                if since.elapsed() >= LONG {
                    // If the terminal is gone, the next frame notices it.
                    drop(self.screen.send(BELL));
                }
            }
            Some(_) | None => {}
        }
    }

    fn wait(&mut self, since: Duration) -> io::Result<()> {
        let busy = self.snapshot.state.is_busy();
        let mut limit = self.tick().saturating_sub(since);
        if busy {
            limit = limit.min(OUTPUT_LOOK);
        }
        if self.dirty {
            limit = limit.min(FRAME.saturating_sub(since));
        }
        if let Ok(wake) = self.options.wakes.receiver.recv_timeout(limit) {
            self.take(wake)?;
        }
        // If a key opened a dialog, draw it before the next key is handled.
        while self.end.is_none()
            && !self.urgent
            && let Ok(wake) = self.options.wakes.receiver.try_recv()
        {
            self.take(wake)?;
        }
        self.take_flags()?;
        let (leader, output) = (self.board.get(), self.output.len());
        self.dirty |= leader != self.leader || output != self.output_seen;
        (self.leader, self.output_seen) = (leader, output);
        Ok(())
    }

    fn take(&mut self, wake: Wake) -> io::Result<()> {
        let were_open = activity::open_pages(&self.ui);
        match wake {
            Wake::Key(event, read) => {
                let last = self.last_key.replace((event.code, read));
                let held = last
                    .is_some_and(|(code, at)| code == event.code && read.saturating_sub(at) < HELD);
                self.with_ui(|situation, ui| {
                    act::key(situation, ui, Pressed { event, read, held });
                });
            }
            Wake::Mouse(event, read) => {
                self.with_ui(|situation, ui| touch::mouse(situation, ui, event, read));
            }
            Wake::Paste(text) => self.with_ui(|situation, ui| act::paste(situation, ui, &text)),
            Wake::Loaded(number, result) => {
                self.with_ui(|situation, ui| rows::loaded(situation, ui, number, result));
            }
            Wake::Preview(number, lines) => Preview::arrived(&mut self.ui, number, lines),
            Wake::NewInventory(number, result) => {
                NewInventory::arrived(&mut self.ui, number, result);
            }
            Wake::Answered(number, answer) if number != LEAVE_ASK => {
                if matches!(answer, Err(Refusal::WrongPhrase { .. })) {
                    self.report(Activity::MistypedPhrase);
                }
                act::answered(&mut self.ui, number, answer);
                // The answer may let confirmed steps continue.
                self.with_ui(pending_decision::run_confirmed);
            }
            other => {
                self.take_from_outside(other);
                return Ok(());
            }
        }
        for page in activity::open_pages(&self.ui) {
            if !were_open.contains(&page) {
                self.report(page);
            }
        }
        (self.dirty, self.urgent) = (true, true);
        self.perform()
    }

    /// Handles the events that need no frame at once.
    fn take_from_outside(&mut self, wake: Wake) {
        match wake {
            // Draw every cell: the terminal may have cut the text while its size changed, even if the size is the same
            // again.
            Wake::Resize => {
                self.dirty = true;
                self.screen.forget();
            }
            Wake::Background(colours) if self.options.ask_colours => {
                self.options.theme.colours = colours;
                self.dirty = true;
            }
            Wake::Answered(LEAVE_ASK, _) => self.finish(),
            Wake::Lost => self.end = Some(TuiEnd::TerminalLost),
            _ => {}
        }
    }

    /// Changes the state of the screen.
    fn with_ui<T>(&mut self, change: impl FnOnce(Situation<'_>, &mut UiState) -> T) -> T {
        let mut ui = std::mem::take(&mut self.ui);
        let result = change(self.situation(), &mut ui);
        self.ui = ui;
        result
    }

    fn report(&self, activity: Activity) {
        if let Some(report) = &self.options.on_activity {
            report(&self.snapshot.state, activity);
        }
    }

    fn take_flags(&mut self) -> io::Result<()> {
        let flagged = self.remote().take_flags();
        if flagged.quit {
            self.finish();
        }
        if flagged.continued {
            self.screen.retake()?;
            (self.dirty, self.urgent) = (true, true);
        }
        if flagged.changed {
            self.take_changes();
        }
        Ok(())
    }

    fn take_changes(&mut self) {
        self.snapshot = self.snapshots.borrow_and_update().clone();
        self.with_ui(act::changed);
        self.notice();
        self.dirty = true;
        drop(self.perform());
    }

    fn perform(&mut self) -> io::Result<()> {
        std::mem::take(&mut self.ui.requests)
            .into_iter()
            .try_for_each(|request| self.perform_one(request))
    }

    /// Slow requests run on their own threads, so that the screen does not freeze. The wizard may have ended when they
    /// send their results.
    fn perform_one(&mut self, request: Request) -> io::Result<()> {
        let (sender, state) = (self.remote().sender(), Arc::clone(&self.snapshot.state));
        match request {
            // Check the host first: it counts as repaired only if nothing is left to do there.
            Request::Ask(number, Command::MarkRepaired { host, how }) => {
                let (look, asks) = (self.options.still_to_do.clone(), self.asks.clone());
                spawn("tui-returned", move || {
                    match look.and_then(|look| look(&state, &host)) {
                        Some(why) => {
                            drop(sender.send(Wake::Answered(number, Err(Refusal::NotYet(why)))));
                        }
                        None => drop(asks.send((number, Command::MarkRepaired { host, how }))),
                    }
                })?;
            }
            Request::Ask(number, command) => {
                if self.asks.send((number, command)).is_err() {
                    self.finish();
                }
            }
            Request::Secret(input, secret) => {
                if let Some(keep) = &self.options.keep_secret {
                    keep(&input, secret);
                }
            }
            Request::Load(number, file) if let Some(open) = self.options.open_table.clone() => {
                spawn("tui-table", move || {
                    let loaded = open(&file.evidence).map(|table| Arc::new(Loaded::new(table)));
                    drop(sender.send(Wake::Loaded(number, loaded)));
                })?;
            }
            Request::Load(number, _) => {
                let why = "tables cannot be opened here".to_owned();
                self.with_ui(|situation, ui| rows::loaded(situation, ui, number, Err(why)));
            }
            Request::Preview(number, step) if let Some(foresee) = self.options.foresee.clone() => {
                spawn("tui-foresee", move || {
                    drop(sender.send(Wake::Preview(number, foresee(&state, &step))));
                })?;
            }
            Request::Preview(number, _) => {
                let why = "you are only watching this session: there is no preview";
                Preview::arrived(&mut self.ui, number, vec![why.to_owned()]);
            }
            Request::Reread(number) if let Some(reread) = self.options.reread.clone() => {
                spawn("tui-inventory", move || {
                    drop(sender.send(Wake::NewInventory(number, reread(&state))));
                })?;
            }
            Request::Reread(number) => {
                let why = "You are only watching this session. Only the person who drives it can change its inventory.";
                NewInventory::arrived(&mut self.ui, number, Err(why.to_owned()));
            }
            Request::Copy(text) => self.screen.copy(&text)?,
            Request::Redraw => self.screen.forget(),
            Request::Mouse(listen) => self.screen.listen_to_mouse(listen)?,
            Request::Suspend => {
                if !self.screen.suspend()? {
                    self.ui
                        .say("not suspended: there is no shell that could continue Firstlight");
                }
            }
            Request::End => self.finish(),
        }
        Ok(())
    }

    fn finish(&mut self) {
        let over = self.snapshots.borrow().state.is_over();
        self.end = Some(match (over, self.ui.take_over) {
            (true, _) => TuiEnd::Over,
            (false, true) => TuiEnd::Mended,
            (false, false) => TuiEnd::Left,
        });
    }

    fn situation(&self) -> Situation<'_> {
        Situation {
            state: &self.snapshot.state,
            health: &self.snapshot.health,
            output: &self.output,
            leader: self.leader.as_ref(),
            now: (self.options.clock)(),
            takes_secrets: self.options.keep_secret.is_some(),
        }
    }

    fn draw(&mut self) -> io::Result<()> {
        let theme = self.options.theme;
        let situation = Situation {
            state: &self.snapshot.state,
            health: &self.snapshot.health,
            output: &self.output,
            leader: self.leader.as_ref(),
            now: (self.options.clock)(),
            takes_secrets: self.options.keep_secret.is_some(),
        };
        let scene = Scene {
            situation,
            ui: &self.ui,
            theme,
            info: &self.info,
        };
        let mut facts = Facts::default();
        let mut began = self.started.elapsed();
        self.screen.draw(|frame| {
            let area = frame.area();
            facts = view::draw(scene, area, frame.buffer_mut());
            if let Some(cursor) = facts.cursor {
                frame.set_cursor_position(cursor);
            }
            began = self.started.elapsed();
        })?;
        let ended = self.started.elapsed();
        let is_quick = ended.saturating_sub(began) <= QUICK;
        self.ui.drawn(facts, if is_quick { began } else { ended });
        self.screen
            .entitle(&theme.clean(&title::title(self.situation(), &self.ui)))?;
        self.drawn = Instant::now();
        let asks = self.ui.decided.is_some() && self.with_ui(pending_decision::ask_for_phrase);
        (self.dirty, self.urgent) = (asks, asks);
        Ok(())
    }
}

/// Starts a thread that sends commands to the engine, one at a time, and returns the answers.
fn carry_asks(handle: Handle, remote: &Remote) -> io::Result<Sender<(u64, Command)>> {
    let (asks, waiting) = channel::<(u64, Command)>();
    let sender = remote.sender();
    spawn("tui-ask", move || {
        for (number, command) in waiting {
            let answer = handle.ask_blocking(command);
            if sender.send(Wake::Answered(number, answer)).is_err() {
                return;
            }
        }
    })?;
    Ok(asks)
}

/// Starts a thread that reports new states of the session. It ends with the engine.
fn watch_snapshots(mut snapshots: watch::Receiver<Snapshot>, remote: Remote) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().build()?;
    spawn("tui-snapshots", move || {
        runtime.block_on(async {
            while snapshots.changed().await.is_ok() {
                remote.changed();
            }
        });
    })?;
    Ok(())
}
