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
    activity::{self, Activity, OnActivity},
    background_colour,
    dialog::{NewInventory, Preview},
    handlers::{self, LEAVE_ASK, Pressed, Request, Situation},
    input::Input,
    messages, mouse, pending_decision,
    table_viewer::{self, Loaded},
    terminal::{self, Screen},
    theme::Theme,
    ui_state::{Facts, UiState},
    view::{self, Info, Scene},
    wakeup::{Remote, Wake, Wakes, spawn},
    window_title,
};
use engine::{Handle, Health, LeaderBoard, LeaderSeen, Snapshot};
use runbook::model::{HostName, InputId, StepId};
use session::{Command, Refusal, State};
use text::{table::Table, units::Stamp};

/// Most frames a second for changes that no key has caused.
const FRAMES_PER_SECOND: u64 = 20;
const FRAME: Duration = Duration::from_millis(1_000 / FRAMES_PER_SECOND);
/// Time between two frames for the clocks.
const TICK: Duration = Duration::from_secs(1);
/// Time between two frames while a step runs, for the spinner.
const TURN: Duration = Duration::from_millis(250);
/// After a wait of this length the bell rings, because the engineer may have looked away.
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

/// Reads a saved table. The argument is its entry in the step's output (`file`, `sha256`). It runs on its own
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
    /// Checks hosts that should be repaired. Without it, the engineer's confirmation is enough.
    pub still_to_do: Option<StillToDo>,
    /// Stores secrets. Without it, none can be entered.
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
    if app.options.ask_colours && app.screen.send(background_colour::QUERY).is_err()
        || app.draw().is_err()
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
    let is_writing = matches!(app.snapshot.health, Health::Writing);
    drop(app);
    // The terminal is restored, and stays silent until the hosts have answered.
    if is_writing && matches!(end, TuiEnd::Left | TuiEnd::Over) {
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
        let commands = carry_asks(handle, &options.wakes.remote)?;
        let resumed = options.resumed && !snapshot.state.is_over();
        let message = options
            .warning
            .clone()
            .or_else(|| resumed.then(|| messages::RESUMED.to_owned()));
        Ok(Self {
            screen,
            snapshots,
            snapshot,
            output_seen: output.len(),
            output,
            leader: board.get(),
            board,
            asks: commands,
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
            let since_frame = self.drawn.elapsed();
            if self.dirty && (self.urgent || since_frame >= FRAME) || since_frame >= self.tick() {
                self.draw()?;
            } else {
                self.wait(since_frame)?;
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
        let returned = state
            .left_out
            .iter()
            .filter(|host| host.answers_again())
            .count();
        if returned > self.back && state.is_over() {
            drop(self.screen.send(BELL));
            // The top of the last page says what to do about this host.
            self.ui.scroll = 0;
        }
        self.back = returned;
        let is_working = pending_decision::shows_progress(self.situation(), &self.ui);
        match self.works {
            None if is_working => self.works = Some(Instant::now()),
            Some(since) if !is_working => {
                self.works = None;
                if since.elapsed() >= LONG {
                    // If the terminal is gone, the next frame notices it.
                    drop(self.screen.send(BELL));
                }
            }
            Some(_) | None => {}
        }
    }

    fn wait(&mut self, since_frame: Duration) -> io::Result<()> {
        let busy = self.snapshot.state.is_busy();
        let mut limit = self.tick().saturating_sub(since_frame);
        if busy {
            limit = limit.min(OUTPUT_LOOK);
        }
        if self.dirty {
            limit = limit.min(FRAME.saturating_sub(since_frame));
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
        let open_before = activity::open_pages(&self.ui);
        match wake {
            Wake::Key(event, read_at) => {
                let last = self.last_key.replace((event.code, read_at));
                let held = last.is_some_and(|(code, last_at)| {
                    code == event.code && read_at.saturating_sub(last_at) < HELD
                });
                self.with_ui(|situation, ui| {
                    handlers::key(
                        situation,
                        ui,
                        Pressed {
                            event,
                            read: read_at,
                            held,
                        },
                    );
                });
            }
            Wake::Mouse(event, read_at) => {
                self.with_ui(|situation, ui| mouse::mouse(situation, ui, event, read_at));
            }
            Wake::Paste(text) => {
                self.with_ui(|situation, ui| handlers::paste(situation, ui, &text));
            }
            Wake::Loaded(request_id, result) => {
                self.with_ui(|situation, ui| {
                    table_viewer::loaded(situation, ui, request_id, result);
                });
            }
            Wake::Preview(request_id, lines) => Preview::arrived(&mut self.ui, request_id, lines),
            Wake::NewInventory(request_id, result) => {
                NewInventory::arrived(&mut self.ui, request_id, result);
            }
            Wake::Answered(request_id, answer) if request_id != LEAVE_ASK => {
                if matches!(answer, Err(Refusal::WrongPhrase { .. })) {
                    self.report(Activity::MistypedPhrase);
                }
                handlers::answered(&mut self.ui, request_id, answer);
                // The reply may let confirmed steps continue.
                self.with_ui(pending_decision::run_confirmed);
            }
            other => {
                self.take_from_outside(other);
                return Ok(());
            }
        }
        for page in activity::open_pages(&self.ui) {
            if !open_before.contains(&page) {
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

    /// Calls a handler, which needs the situation and the mutable screen state together.
    fn with_ui<T>(&mut self, change: impl FnOnce(Situation<'_>, &mut UiState) -> T) -> T {
        let mut ui = std::mem::take(&mut self.ui);
        let result = change(self.situation(), &mut ui);
        self.ui = ui;
        result
    }

    fn report(&self, activity: Activity) {
        if let Some(on_activity) = &self.options.on_activity {
            on_activity(&self.snapshot.state, activity);
        }
    }

    fn take_flags(&mut self) -> io::Result<()> {
        let flags = self.remote().take_flags();
        if flags.quit {
            self.finish();
        }
        if flags.continued {
            self.screen.retake()?;
            (self.dirty, self.urgent) = (true, true);
        }
        if flags.changed {
            self.take_changes();
        }
        Ok(())
    }

    fn take_changes(&mut self) {
        self.snapshot = self.snapshots.borrow_and_update().clone();
        self.with_ui(handlers::changed);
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
            Request::Ask(request_id, Command::MarkRepaired { host, how }) => {
                let (check, commands) = (self.options.still_to_do.clone(), self.asks.clone());
                spawn("tui-returned", move || {
                    match check.and_then(|check| check(&state, &host)) {
                        Some(why) => {
                            drop(
                                sender.send(Wake::Answered(request_id, Err(Refusal::NotYet(why)))),
                            );
                        }
                        None => {
                            drop(commands.send((request_id, Command::MarkRepaired { host, how })));
                        }
                    }
                })?;
            }
            Request::Ask(request_id, command) => {
                if self.asks.send((request_id, command)).is_err() {
                    self.finish();
                }
            }
            Request::Secret(input, secret) => {
                if let Some(store) = &self.options.keep_secret {
                    store(&input, secret);
                }
            }
            Request::Load(request_id, file) if let Some(open) = self.options.open_table.clone() => {
                spawn("tui-table", move || {
                    let loaded = open(&file.evidence).map(|table| Arc::new(Loaded::new(table)));
                    drop(sender.send(Wake::Loaded(request_id, loaded)));
                })?;
            }
            Request::Load(request_id, _) => {
                let why = "tables cannot be opened here".to_owned();
                self.with_ui(|situation, ui| {
                    table_viewer::loaded(situation, ui, request_id, Err(why));
                });
            }
            Request::Preview(request_id, step)
                if let Some(preview) = self.options.foresee.clone() =>
            {
                spawn("tui-foresee", move || {
                    drop(sender.send(Wake::Preview(request_id, preview(&state, &step))));
                })?;
            }
            Request::Preview(request_id, _) => {
                let why = "you are only watching this session: there is no preview";
                Preview::arrived(&mut self.ui, request_id, vec![why.to_owned()]);
            }
            Request::Reread(request_id) if let Some(reload) = self.options.reread.clone() => {
                spawn("tui-inventory", move || {
                    drop(sender.send(Wake::NewInventory(request_id, reload(&state))));
                })?;
            }
            Request::Reread(request_id) => {
                let why = "You are only watching this session. Only the person who drives it can change its inventory.";
                NewInventory::arrived(&mut self.ui, request_id, Err(why.to_owned()));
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
        let mut layout = Facts::default();
        let mut began = self.started.elapsed();
        self.screen.draw(|frame| {
            let area = frame.area();
            layout = view::draw(scene, area, frame.buffer_mut());
            if let Some(cursor) = layout.cursor {
                frame.set_cursor_position(cursor);
            }
            began = self.started.elapsed();
        })?;
        let ended = self.started.elapsed();
        let is_quick = ended.saturating_sub(began) <= QUICK;
        self.ui.drawn(layout, if is_quick { began } else { ended });
        self.screen
            .entitle(&theme.clean(&window_title::title(self.situation(), &self.ui)))?;
        self.drawn = Instant::now();
        let opened_dialog =
            self.ui.decided.is_some() && self.with_ui(pending_decision::ask_for_phrase);
        (self.dirty, self.urgent) = (opened_dialog, opened_dialog);
        Ok(())
    }
}

/// Starts a thread that sends commands to the engine, one at a time, and passes the replies to the main loop.
fn carry_asks(handle: Handle, remote: &Remote) -> io::Result<Sender<(u64, Command)>> {
    let (commands, queue) = channel::<(u64, Command)>();
    let sender = remote.sender();
    spawn("tui-ask", move || {
        for (request_id, command) in queue {
            let answer = handle.ask_blocking(command);
            if sender.send(Wake::Answered(request_id, answer)).is_err() {
                return;
            }
        }
    })?;
    Ok(commands)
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
