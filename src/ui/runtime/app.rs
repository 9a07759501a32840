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

use crate::{
    content::pending_decision,
    dialog::{NewInventory, Preview, RunBlock},
    drawing::theme::Theme,
    flows::table_viewer::{self, LoadedTable},
    keys::{
        handlers::{self, KeyPress, LEAVE_REQUEST_ID, Situation, UiRequest},
        mouse,
    },
    runtime::{
        activity::{self, Activity, OnActivity},
        background_colour, hand_over,
        input::InputThreads,
        terminal::{self, Screen},
        wakeup::{UiWaker, Wakeup, Wakeups, spawn},
        window_title,
    },
    ui_state::{FrameLayout, UiState},
    view::{self, Scene, StaticInfo},
};
use engine::{EngineHandle, LeaderDisplay, SessionSnapshot, SharedLeader, WriteAccess};
use runbook::model::{HostName, InputId, StepId};
use session::{Command, Refusal, State};
use text::{table::Table, units::Stamp};

/// Most frames a second for changes that no key has caused.
const FRAMES_PER_SECOND: u64 = 20;
const FRAME_INTERVAL: Duration = Duration::from_millis(1_000 / FRAMES_PER_SECOND);
/// Time between two frames for the clocks.
const CLOCK_INTERVAL: Duration = Duration::from_secs(1);
/// Time between two frames while a step runs, for the spinner.
const SPINNER_INTERVAL: Duration = Duration::from_millis(250);
/// After a wait of this length the bell rings, because the engineer may have looked away.
pub const LONG_WAIT: Duration = Duration::from_secs(20);
/// How often new output is read while an action runs.
const OUTPUT_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A frame that is written within this time counts as visible since the start of the write: the engineer may answer it
/// at once. A slower frame counts from its end.
const QUICK_FRAME_MAX: Duration = Duration::from_millis(100);
/// A key that repeats within this time is being held.
const KEY_REPEAT_MAX: Duration = Duration::from_millis(150);

const BELL: &str = "\u{7}";

/// How the wizard ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TuiExit {
    /// The session is not over: the engineer left it, or the caller ended the wizard.
    Left,
    /// The caller has to resume the session at once, with the corrected inventory.
    InventoryChanged,
    /// The caller has to send [`Command::Secure`], and then leave.
    SecureAndLeave,
    /// The caller has to resume the session that it has watched.
    TakeOver,
    /// The session is over.
    Over,
    /// The terminal is gone. The process should exit without waiting for the threads that read it.
    TerminalLost,
}

/// Stores a secret. Secrets never become part of the session.
pub type StoreSecretFn = Box<dyn Fn(&InputId, String) + Send>;

/// Reads a saved table. The argument is its entry in the step's output (`file`, `sha256`). It runs on its own
/// thread and may be slow.
pub type OpenTableFn =
    Arc<dyn Fn(&runbook::output::EvidenceFile) -> Result<Table, String> + Send + Sync>;

/// Makes the preview of a step, as lines. It runs on its own thread and may be slow.
pub type PreviewFn = Arc<dyn Fn(&State, &StepId) -> Vec<String> + Send + Sync>;

/// Reads the inventory again. Returns the changes, or why the session cannot use it. It runs on its own thread.
pub type ReloadInventoryFn = Arc<dyn Fn(&State) -> Result<Vec<String>, String> + Send + Sync>;

/// Checks a host that should be repaired. Returns what is still to be done there. It runs on its own thread.
pub type RemainingRepairsFn = Arc<dyn Fn(&State, &HostName) -> Option<String> + Send + Sync>;

/// Options of the wizard.
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub struct TuiOptions {
    /// Colours and symbols.
    pub theme: Theme,
    /// True if the colours follow the terminal's background.
    pub detect_background: bool,
    /// True if the terminal has a window title.
    pub has_window_title: bool,
    pub clock: fn() -> Stamp,
    /// Events from other threads.
    pub wakeups: Wakeups,
    /// True for a resumed session.
    pub resumed: bool,
    /// A message that is shown first.
    pub warning: Option<String>,
    /// A sentence about the speed of a practice cluster.
    pub practice_note: Option<String>,
    /// In a drill: what users report.
    pub complaint: Option<&'static str>,
    /// The length of earlier outages, for an exercise on a real cluster.
    pub outage_note: Option<String>,
    /// Notes about the runbook, for the first page.
    pub notes: Vec<String>,
    /// Path of the report.
    pub report_path: Option<String>,
    /// True if the wizard ends by itself when another runbook follows.
    pub is_chained: bool,
    /// Returns the debrief of the session with this id, if it is a drill.
    pub debrief: fn(&str) -> Option<Vec<crate::DebriefLine>>,
    /// Opens tables. Without it, tables cannot be shown.
    pub open_table: Option<OpenTableFn>,
    /// Makes previews. Without it, there are none.
    pub preview: Option<PreviewFn>,
    /// Reads the inventory again. Without it, the session keeps its inventory.
    pub reload_inventory: Option<ReloadInventoryFn>,
    /// Checks hosts that should be repaired. Without it, the engineer's confirmation is enough.
    pub remaining_repairs: Option<RemainingRepairsFn>,
    /// Stores secrets. Without it, none can be entered.
    pub store_secret: Option<StoreSecretFn>,
    /// Receives mistyped phrases and opened help pages.
    pub on_activity: Option<OnActivity>,
}

impl TuiOptions {
    /// Options with nothing but a clock and events.
    pub fn new(clock: fn() -> Stamp, wakes: Wakeups) -> Self {
        Self {
            theme: Theme::default(),
            detect_background: false,
            has_window_title: true,
            clock,
            wakeups: wakes,
            resumed: false,
            warning: None,
            practice_note: None,
            complaint: None,
            outage_note: None,
            notes: Vec::new(),
            report_path: None,
            debrief: |_| None,
            is_chained: false,
            open_table: None,
            preview: None,
            reload_inventory: None,
            remaining_repairs: None,
            store_secret: None,
            on_activity: None,
        }
    }
}

/// Runs the wizard on the calling thread, which owns the terminal until this returns. Use a separate thread, not one
/// of the async runtime: this blocks, possibly for ever if nobody reads the terminal.
pub fn run(handle: EngineHandle, options: TuiOptions) -> io::Result<TuiExit> {
    let remote = options.wakeups.waker.clone();
    let mut app = App::new(handle, options)?;
    if app.options.detect_background && app.screen.send(background_colour::QUERY).is_err()
        || app.draw().is_err()
    {
        return Ok(TuiExit::TerminalLost);
    }
    watch_snapshots(app.snapshots.clone(), remote)?;
    let Ok(input) = InputThreads::start(app.waker().sender(), app.started) else {
        return Ok(TuiExit::TerminalLost);
    };
    app.input = Some(input);
    // If the terminal breaks after the first frame, it is gone.
    let end = app.run_loop().unwrap_or(TuiExit::TerminalLost);
    if let Some(input) = app.input.take() {
        input.stop(end == TuiExit::TerminalLost);
    }
    let is_writing = matches!(app.snapshot.access, WriteAccess::Writable);
    let has_hosts = !app.snapshot.state.inventory().groups.is_empty();
    let is_practice = app.snapshot.state.inventory().practice;
    drop(app);
    // The terminal is restored, and stays silent until the hosts have answered.
    if is_writing && has_hosts && !is_practice && matches!(end, TuiExit::Left | TuiExit::Over) {
        drop(writeln!(
            io::stderr(),
            "firstlight: saving the session record on the hosts, for up to 30s"
        ));
    }
    Ok(end)
}

struct App {
    screen: Screen,
    input: Option<InputThreads>,
    handle: EngineHandle,
    snapshots: watch::Receiver<SessionSnapshot>,
    snapshot: SessionSnapshot,
    output: session::OutputStore,
    output_len: (usize, u64),
    leader_board: SharedLeader,
    leader: Option<LeaderDisplay>,
    commands: Sender<(u64, Command)>,
    options: TuiOptions,
    info: StaticInfo,
    ui: UiState,
    started: Instant,
    last_frame: Instant,
    dirty: bool,
    urgent: bool,
    last_key: Option<(crossterm::event::KeyCode, Duration)>,
    exit: Option<TuiExit>,
    /// When the running steps were started; `None` while the engineer has to decide something.
    working_since: Option<Instant>,
    /// Number of excluded hosts that answer again.
    returned_hosts: usize,
}

impl App {
    fn new(mut handle: EngineHandle, options: TuiOptions) -> io::Result<Self> {
        let snapshot = handle.snapshots.borrow_and_update().clone();
        let started = Instant::now();
        terminal::flush_input();
        let mut screen = Screen::acquire(options.has_window_title)?;
        screen.capture_mouse(true)?;
        let info = StaticInfo {
            practice_note: options.practice_note.clone(),
            complaint: options.complaint,
            outage_note: options.outage_note.clone(),
            notes: options.notes.clone(),
            report_path: options.report_path.clone(),
        };
        let snapshots = handle.snapshots.clone();
        let output = handle.output.clone();
        let board = handle.leader.clone();
        let commands = spawn_command_sender(handle.clone(), &options.wakeups.waker)?;
        let resumed = options.resumed && !snapshot.state.is_over();
        let message = options
            .warning
            .clone()
            .or_else(|| (resumed && !options.notes.is_empty()).then(|| options.notes.join("; ")));
        Ok(Self {
            screen,
            input: None,
            handle,
            snapshots,
            snapshot,
            output_len: output.len(),
            output,
            leader: board.get(),
            leader_board: board,
            commands,
            info,
            ui: UiState {
                message,
                ..UiState::default()
            },
            options,
            started,
            last_frame: started,
            dirty: true,
            urgent: true,
            last_key: None,
            exit: None,
            working_since: None,
            returned_hosts: 0,
        })
    }

    fn waker(&self) -> &UiWaker {
        &self.options.wakeups.waker
    }

    fn run_loop(&mut self) -> io::Result<TuiExit> {
        self.handle_state_change();
        loop {
            if let Some(end) = self.exit {
                return Ok(end);
            }
            let since_frame = self.last_frame.elapsed();
            if self.dirty && (self.urgent || since_frame >= FRAME_INTERVAL)
                || since_frame >= self.frame_interval()
            {
                self.draw()?;
            } else {
                self.wait(since_frame)?;
            }
        }
    }

    /// Shorter while a step runs: the spinner turns.
    fn frame_interval(&self) -> Duration {
        if self.working_since.is_some() {
            SPINNER_INTERVAL
        } else {
            CLOCK_INTERVAL
        }
    }

    /// Rings the bell after a long wait, and if an excluded host comes back after the end: it may already act in the
    /// cluster.
    fn ring_bell_if_needed(&mut self) {
        let state = &self.snapshot.state;
        let returned = state
            .excluded_hosts
            .iter()
            .filter(|host| host.has_returned())
            .count();
        if returned > self.returned_hosts && state.is_over() {
            drop(self.screen.send(BELL));
            // The top of the last page says what to do about this host.
            self.ui.scroll = 0;
        }
        self.returned_hosts = returned;
        let is_working = pending_decision::shows_progress(self.situation(), &self.ui);
        match self.working_since {
            None if is_working => self.working_since = Some(Instant::now()),
            Some(since) if !is_working => {
                self.working_since = None;
                if since.elapsed() >= LONG_WAIT {
                    // If the terminal is gone, the next frame notices it.
                    drop(self.screen.send(BELL));
                }
            }
            Some(_) | None => {}
        }
    }

    fn wait(&mut self, since_frame: Duration) -> io::Result<()> {
        let busy = self.snapshot.state.is_busy();
        let mut limit = self.frame_interval().saturating_sub(since_frame);
        if busy {
            limit = limit.min(OUTPUT_POLL_INTERVAL);
        }
        if self.dirty {
            limit = limit.min(FRAME_INTERVAL.saturating_sub(since_frame));
        }
        if let Ok(wake) = self.options.wakeups.receiver.recv_timeout(limit) {
            self.handle_wakeup(wake)?;
        }
        // If a key opened a dialog, draw it before the next key is handled. Letters of a phrase can share a frame.
        while self.exit.is_none()
            && (!self.urgent || self.is_typing_phrase())
            && let Ok(wake) = self.options.wakeups.receiver.try_recv()
        {
            self.handle_wakeup(wake)?;
        }
        self.handle_flags()?;
        let (leader, output) = (self.leader_board.get(), self.output.len());
        self.dirty |= leader != self.leader || output != self.output_len;
        (self.leader, self.output_len) = (leader, output);
        Ok(())
    }

    fn is_typing_phrase(&self) -> bool {
        self.ui.is_confirming_run()
            && self.ui.dialog.as_ref().is_some_and(|field| {
                field
                    .drawn
                    .is_some_and(|(revision, _)| revision < field.revision)
            })
    }

    fn handle_wakeup(&mut self, wake: Wakeup) -> io::Result<()> {
        let open_before = activity::open_pages(&self.ui);
        match wake {
            Wakeup::Key(event, read_at) => {
                let last = self.last_key.replace((event.code, read_at));
                let held = last.is_some_and(|(code, last_at)| {
                    code == event.code && read_at.saturating_sub(last_at) < KEY_REPEAT_MAX
                });
                self.with_ui(|situation, ui| {
                    handlers::handle_key(
                        situation,
                        ui,
                        KeyPress {
                            event,
                            read_at,
                            is_held: held,
                        },
                    );
                });
            }
            Wakeup::Mouse(event, read_at) => {
                self.with_ui(|situation, ui| mouse::handle_mouse(situation, ui, event, read_at));
            }
            Wakeup::Paste(text) => {
                self.with_ui(|situation, ui| handlers::handle_paste(situation, ui, &text));
            }
            Wakeup::TableLoaded(request_id, result) => {
                self.with_ui(|situation, ui| {
                    table_viewer::handle_loaded(situation, ui, request_id, result);
                });
            }
            Wakeup::Preview(request_id, lines) => {
                Preview::handle_result(&mut self.ui, request_id, lines);
            }
            Wakeup::NewInventory(request_id, result) => {
                NewInventory::handle_result(&mut self.ui, request_id, result);
            }
            Wakeup::Reply(request_id, answer) if request_id != LEAVE_REQUEST_ID => {
                if matches!(answer, Err(Refusal::WrongPhrase { .. })) {
                    self.report_activity(Activity::MistypedPhrase);
                }
                handlers::handle_reply(&mut self.ui, request_id, answer);
                // The reply may let confirmed steps continue.
                self.with_ui(pending_decision::run_confirmed);
            }
            other => {
                self.handle_background_wakeup(other);
                return Ok(());
            }
        }
        for page in activity::open_pages(&self.ui) {
            if !open_before.contains(&page) {
                self.report_activity(page);
            }
        }
        (self.dirty, self.urgent) = (true, true);
        self.execute_requests()
    }

    /// Handles the events that need no frame at once.
    fn handle_background_wakeup(&mut self, wake: Wakeup) {
        match wake {
            // Draw every cell: the terminal may have cut the text while its size changed, even if the size is the same
            // again.
            Wakeup::Resize => {
                self.dirty = true;
                self.screen.invalidate();
            }
            Wakeup::Background(colours) if self.options.detect_background => {
                self.options.theme.colours = colours;
                self.dirty = true;
            }
            Wakeup::Reply(LEAVE_REQUEST_ID, _) => self.finish(),
            Wakeup::TerminalLost => self.exit = Some(TuiExit::TerminalLost),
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

    fn report_activity(&self, activity: Activity) {
        // After the end, the details are the session's result, and no help.
        let is_result = activity == Activity::Details && self.snapshot.state.is_over();
        if let Some(on_activity) = self.options.on_activity.as_ref().filter(|_| !is_result) {
            on_activity(&self.snapshot.state, activity);
        }
    }

    fn handle_flags(&mut self) -> io::Result<()> {
        let flags = self.waker().take_flags();
        if flags.quit {
            self.finish();
        }
        if flags.continued {
            self.screen.reacquire()?;
            (self.dirty, self.urgent) = (true, true);
        }
        if flags.changed {
            self.handle_state_change();
        }
        Ok(())
    }

    fn handle_state_change(&mut self) {
        self.snapshot = self.snapshots.borrow_and_update().clone();
        if self.snapshot.state.is_over() && self.ui.debrief.is_none() {
            self.ui.debrief = (self.options.debrief)(&self.snapshot.state.session.opened.session);
        }
        if self.options.is_chained && self.snapshot.state.next_runbook().is_some() {
            self.finish();
        }
        self.with_ui(handlers::handle_state_change);
        self.ring_bell_if_needed();
        self.dirty = true;
        drop(self.execute_requests());
    }

    fn execute_requests(&mut self) -> io::Result<()> {
        std::mem::take(&mut self.ui.requests)
            .into_iter()
            .try_for_each(|request| self.execute(request))
    }

    /// Slow requests run on their own threads, so that the screen does not freeze. The wizard may have ended when they
    /// send their results.
    fn execute(&mut self, request: UiRequest) -> io::Result<()> {
        let (sender, state) = (self.waker().sender(), Arc::clone(&self.snapshot.state));
        match request {
            // Check the host first: it counts as repaired only if nothing is left to do there.
            UiRequest::Send(request_id, Command::MarkRepaired { host, how }) => {
                let (check, commands) = (
                    self.options.remaining_repairs.clone(),
                    self.commands.clone(),
                );
                spawn("tui-returned", move || {
                    match check.and_then(|check| check(&state, &host)) {
                        Some(why) => {
                            drop(sender.send(Wakeup::Reply(request_id, Err(Refusal::NotYet(why)))));
                        }
                        None => {
                            drop(commands.send((request_id, Command::MarkRepaired { host, how })));
                        }
                    }
                })?;
            }
            UiRequest::Send(request_id, command) => {
                if self.commands.send((request_id, command)).is_err() {
                    self.finish();
                }
            }
            UiRequest::StoreSecret(input, secret) => {
                if let Some(store) = &self.options.store_secret {
                    store(&input, secret);
                }
            }
            UiRequest::LoadTable(request_id, file)
                if let Some(open) = self.options.open_table.clone() =>
            {
                spawn("tui-table", move || {
                    let loaded =
                        open(&file.evidence).map(|table| Arc::new(LoadedTable::new(table)));
                    drop(sender.send(Wakeup::TableLoaded(request_id, loaded)));
                })?;
            }
            UiRequest::LoadTable(request_id, _) => {
                let why = "tables cannot be opened here".to_owned();
                self.with_ui(|situation, ui| {
                    table_viewer::handle_loaded(situation, ui, request_id, Err(why));
                });
            }
            UiRequest::Preview(request_id, step)
                if let Some(preview) = self.options.preview.clone() =>
            {
                spawn("tui-foresee", move || {
                    drop(sender.send(Wakeup::Preview(request_id, preview(&state, &step))));
                })?;
            }
            UiRequest::Preview(request_id, _) => {
                let why = "you are only watching this session: there is no preview";
                Preview::handle_result(&mut self.ui, request_id, vec![why.to_owned()]);
            }
            UiRequest::ReloadInventory(request_id)
                if let Some(reload) = self.options.reload_inventory.clone() =>
            {
                spawn("tui-inventory", move || {
                    drop(sender.send(Wakeup::NewInventory(request_id, reload(&state))));
                })?;
            }
            UiRequest::ReloadInventory(request_id) => {
                let why = "You are only watching this session. Only the person who drives it can change its inventory.";
                NewInventory::handle_result(&mut self.ui, request_id, Err(why.to_owned()));
            }
            UiRequest::Copy(text) => self.screen.copy(&text)?,
            UiRequest::Redraw => self.screen.invalidate(),
            UiRequest::CaptureMouse(listen) => self.screen.capture_mouse(listen)?,
            UiRequest::Suspend => {
                if !self.screen.suspend()? {
                    self.ui.show_message(
                        "not suspended: there is no shell that could continue Firstlight",
                    );
                }
            }
            UiRequest::RunBlock(command, rest) => self.lend_terminal(|app| {
                let result = hand_over::run_block(&app.handle, command, &rest);
                hand_over::wait_for_enter(&result, || app.waker().is_asked_to_quit());
            })?,
            UiRequest::EditBlock(text) => {
                let edited = self.lend_terminal(|_| hand_over::edit_block(&text))?;
                RunBlock::handle_edited(&state, &mut self.ui, edited);
            }
            UiRequest::TakeOver => self.exit = Some(TuiExit::TakeOver),
            UiRequest::Exit => self.finish(),
        }
        Ok(())
    }

    /// The engine goes on meanwhile.
    fn lend_terminal<T>(&mut self, borrower: impl FnOnce(&Self) -> T) -> io::Result<T> {
        if let Some(input) = self.input.take() {
            input.stop(false);
        }
        terminal::restore_terminal()?;
        terminal::flush_input();
        let result = borrower(self);
        self.screen.reenter_modes()?;
        self.input = Some(InputThreads::start(self.waker().sender(), self.started)?);
        self.ui.visible_question = None;
        Ok(result)
    }

    fn finish(&mut self) {
        let over = self.snapshots.borrow().state.is_over();
        self.exit = Some(match (over, self.ui.has_new_inventory) {
            (true, _) => TuiExit::Over,
            (false, true) => TuiExit::InventoryChanged,
            (false, false) if self.ui.secures_first => TuiExit::SecureAndLeave,
            (false, false) => TuiExit::Left,
        });
    }

    fn situation(&self) -> Situation<'_> {
        Situation {
            state: &self.snapshot.state,
            health: &self.snapshot.access,
            output: &self.output,
            leader: self.leader.as_ref(),
            now: (self.options.clock)(),
            can_store_secrets: self.options.store_secret.is_some(),
        }
    }

    fn draw(&mut self) -> io::Result<()> {
        self.with_ui(handlers::prepare_frame);
        let theme = self.options.theme;
        let situation = Situation {
            state: &self.snapshot.state,
            health: &self.snapshot.access,
            output: &self.output,
            leader: self.leader.as_ref(),
            now: (self.options.clock)(),
            can_store_secrets: self.options.store_secret.is_some(),
        };
        let scene = Scene {
            situation,
            ui: &self.ui,
            theme,
            info: &self.info,
        };
        let mut layout = FrameLayout::default();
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
        let is_quick = ended.saturating_sub(began) <= QUICK_FRAME_MAX;
        self.ui
            .record_frame(layout, if is_quick { began } else { ended });
        self.screen
            .set_title(&theme.clean(&window_title::title(self.situation(), &self.ui)))?;
        self.last_frame = Instant::now();
        let opened_dialog = self.with_ui(crate::keys::phrase_field::follow);
        (self.dirty, self.urgent) = (opened_dialog, opened_dialog);
        Ok(())
    }
}

/// Starts a thread that sends commands to the engine, one at a time, and passes the replies to the main loop.
fn spawn_command_sender(
    handle: EngineHandle,
    remote: &UiWaker,
) -> io::Result<Sender<(u64, Command)>> {
    let (commands, queue) = channel::<(u64, Command)>();
    let sender = remote.sender();
    spawn("tui-ask", move || {
        for (request_id, command) in queue {
            let answer = handle.send_blocking(command);
            if sender.send(Wakeup::Reply(request_id, answer)).is_err() {
                return;
            }
        }
    })?;
    Ok(commands)
}

/// Starts a thread that reports new states of the session. It ends with the engine.
fn watch_snapshots(
    mut snapshots: watch::Receiver<SessionSnapshot>,
    remote: UiWaker,
) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().build()?;
    spawn("tui-snapshots", move || {
        runtime.block_on(async {
            while snapshots.changed().await.is_ok() {
                remote.notify_changed();
            }
        });
    })?;
    Ok(())
}
