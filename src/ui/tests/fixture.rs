//! A session without an engine: the fixture decides commands and applies their events, and the test gives the results.

use std::{sync::Arc, time::Duration};

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use ratatui::{buffer::Buffer, layout::Rect};

pub(crate) use crate::runtime::scripted::text_of;
use crate::{
    dialog::Preview,
    drawing::theme::{Colours, SymbolSet, Theme},
    flows::table_viewer::{self, LoadedTable},
    keys::{
        handlers::{self, KeyPress, Situation, UiRequest},
        mouse,
    },
    ui_state::{FrameLayout, UiState},
    view::{Scene, StaticInfo, draw},
};
use engine::{LeaderDisplay, WriteAccess};
use runbook::{
    Mode,
    inventory::load_inventory,
    model::{HostName, LOCAL, StepId},
};
use session::{
    ActionRequest, AttemptId, CheckRequest, Command, Effect, GivenAnswer, Outcome, OutputLine,
    OutputStore, Refusal, RenderContext, Report, SessionStart, State, StepStatus, Stream, decide,
};
use text::table::{Column, ColumnKind, Table};
use text::units::Stamp;

/// A terminal without colours and Unicode.
pub const BARE: Theme = Theme {
    symbols: SymbolSet::Ascii,
    colours: Colours::None,
};

pub const RUNBOOK: &str = include_str!("small.yaml");

pub const INVENTORY: &str = r"
format: 1
cluster: { name: west, practice: PRACTICE, vars: { user: aurora } }
services:
  scheduler: { start: [start], stop: [stop], status: [status] }
groups:
  schedulers:
    vars: { log: /var/lib/aurora/db, log_dir: /var/lib/aurora/db }
    hosts:
      - { name: s1, reach: local }
      - { name: s2, reach: local }
      - { name: s3, reach: local }
";

/// The state before anything was acknowledged.
pub fn opened(mode: Mode, practice: bool) -> SessionStart {
    let inventory = INVENTORY.replace("PRACTICE", &practice.to_string());
    SessionStart {
        session: "2026-11-22-west-1".to_owned(),
        mode,
        operator: "ada".to_owned(),
        machine: "ops1".to_owned(),
        version: "0.1.0".to_owned(),
        runbook_name: "small".to_owned(),
        runbook: RUNBOOK.to_owned(),
        runbook_sha256: "0".repeat(64),
        revision: 1,
        inventory_name: "west".to_owned(),
        inventory: load_inventory("west", inventory.as_bytes()).unwrap(),
    }
}

/// A session and its screen.
pub struct Fixture {
    pub state: State,
    pub now: Stamp,
    pub ui: UiState,
    pub theme: Theme,
    pub info: StaticInfo,
    pub health: WriteAccess,
    pub output: OutputStore,
    pub leader: Option<LeaderDisplay>,
    pub checks: Vec<CheckRequest>,
    pub actions: Vec<ActionRequest>,
    pub size: (u16, u16),
    pub clock: Duration,
    pub executed: Vec<UiRequest>,
    /// The table that a request to load a table returns.
    pub table: Option<Table>,
    /// The sequence number of the last change that the wizard was notified of.
    pub notified_seq: u64,
}

impl Fixture {
    pub fn new(mode: Mode, practice: bool) -> Self {
        let now = Stamp {
            utc_ms: 1_800_000_000_000,
            mono_ms: 5_000_000,
        };
        Self {
            state: State::open(opened(mode, practice), now).unwrap(),
            now,
            ui: UiState::default(),
            theme: Theme::default(),
            info: StaticInfo {
                report_path: Some("/home/ada/report.md".to_owned()),
                ..StaticInfo::default()
            },
            health: WriteAccess::Writable,
            output: OutputStore::default(),
            leader: None,
            checks: Vec::new(),
            actions: Vec::new(),
            size: (80, 24),
            clock: Duration::from_secs(1),
            executed: Vec::new(),
            table: None,
            notified_seq: 0,
        }
    }

    pub fn recovery() -> Self {
        Self::new(Mode::Recovery, false)
    }

    /// Advances the session's clock.
    pub fn wait(&mut self, ms: u64) {
        self.now.utc_ms += ms as i64;
        self.now.mono_ms += ms;
    }

    /// Decides a command, applies its events and queues its effects.
    pub fn send(&mut self, command: &Command) -> Result<u64, Refusal> {
        let decision = decide(&self.state, self.now, command)?;
        for event in &decision.events {
            self.state.apply(self.now, event).unwrap();
        }
        for effect in decision.effects {
            match effect {
                Effect::Interrupt(_) => {}
                Effect::Attempt(request) | Effect::Reattach(request) => self.actions.push(request),
                Effect::Check(check) => self.checks.push(check),
            }
        }
        Ok(self.state.seq)
    }

    /// Accepts the consequences and starts the session.
    pub fn begin(&mut self) {
        for item in self.state.runbook().consequences.clone() {
            let shown = item.text.as_str().to_owned();
            self.send(&Command::Acknowledge {
                item: item.id,
                shown,
            })
            .unwrap();
        }
        self.send(&Command::Begin).unwrap();
    }

    /// Lets every action succeed and every check pass, until there are no more requests.
    pub fn settle(&mut self) {
        for _ in 0..100 {
            if self.actions.is_empty() && self.checks.is_empty() {
                self.changed();
            }
            if self.actions.is_empty() && self.checks.is_empty() {
                return;
            }
            self.finish_attempts(|_| Outcome::Done(backups()));
            self.finish_checks(|_| Report::passes("seen, all is well"));
        }
    }

    pub fn finish_attempts(&mut self, end: impl Fn(&ActionRequest) -> Outcome) {
        for request in std::mem::take(&mut self.actions) {
            let command = Command::Finished {
                attempt: request.attempt,
                outcome: end(&request),
            };
            self.send(&command).unwrap();
        }
    }

    pub fn finish_checks(&mut self, end: impl Fn(&CheckRequest) -> Report) {
        for check in std::mem::take(&mut self.checks) {
            let command = Command::Checked {
                purpose: check.purpose.clone(),
                report: end(&check),
            };
            self.send(&command).unwrap();
        }
    }

    /// Runs the session until the step with this id is ready.
    pub fn run_to(&mut self, target: &str) {
        self.begin();
        for _ in 0..50 {
            self.settle();
            let Some(step) = self.state.current_step().map(|step| step.id.clone()) else {
                return;
            };
            if step.as_str() == target {
                return;
            }
            self.prepare(&step);
            self.run(&step);
        }
        panic!("{target} is not reached");
    }

    pub fn run(&mut self, id: &StepId) {
        let local = HostName::from(LOCAL);
        let (_, model) = self.state.phase_and_step(id).unwrap();
        let typed = match &model.confirm {
            runbook::model::Confirm::Phrase(text) => Some(
                RenderContext::new(&self.state, &local)
                    .render(text)
                    .unwrap(),
            ),
            _ => None,
        };
        let seen_seq = self.state.seq;
        self.send(&Command::Run {
            step: id.clone(),
            typed,
            shown: "shown".to_owned(),
            seen_seq,
            unattended: false,
        })
        .unwrap();
    }

    fn prepare(&mut self, id: &StepId) {
        let (_, model) = self.state.phase_and_step(id).unwrap();
        let model = model.clone();
        for item in model.checklist {
            self.send(&Command::Tick {
                step: id.clone(),
                item: item.id,
                on: true,
            })
            .unwrap();
        }
        if id.as_str() == "decide" {
            self.answer("unsure", GivenAnswer::Text("unsure".to_owned()));
            self.answer("which", GivenAnswer::Text("restore".to_owned()));
        }
    }

    pub fn answer(&mut self, input: &str, given: GivenAnswer) {
        self.send(&Command::Answer {
            input: input.into(),
            given,
        })
        .unwrap();
    }

    pub fn situation(&self) -> Situation<'_> {
        Situation {
            state: &self.state,
            health: &self.health,
            output: &self.output,
            leader: self.leader.as_ref(),
            now: self.now,
            can_store_secrets: true,
        }
    }

    fn with_ui<T>(&mut self, change: impl FnOnce(Situation<'_>, &mut UiState) -> T) -> T {
        let mut ui = std::mem::take(&mut self.ui);
        let result = change(self.situation(), &mut ui);
        self.ui = ui;
        result
    }

    pub fn paste(&mut self, text: &str) {
        self.with_ui(|situation, ui| handlers::handle_paste(situation, ui, text));
    }

    pub fn status(&self, step: &str) -> StepStatus {
        self.state.step(&step.into()).unwrap().status.clone()
    }

    #[track_caller]
    pub fn assert_shows(&mut self, text: &str) {
        let screen = self.screen();
        // Beside the checklist, a sentence may be wrapped.
        let page = screen.lines().filter_map(|line| line.rsplit('│').next());
        let flowed = page
            .flat_map(str::split_whitespace)
            .collect::<Vec<_>>()
            .join(" ");
        assert!(
            screen.contains(text) || flowed.contains(text),
            "{text:?} is not on\n{screen}"
        );
    }

    /// Draws a frame, as the loop does, and stores its layout.
    pub fn frame(&mut self) -> Buffer {
        let (buffer, facts) = self.frame_at(self.size);
        self.clock += Duration::from_millis(50);
        let at = self.clock;
        self.ui.record_frame(facts, at);
        if self.with_ui(crate::keys::phrase_field::follow) {
            self.frame()
        } else {
            buffer
        }
    }

    pub fn frame_at(&self, (width, height): (u16, u16)) -> (Buffer, FrameLayout) {
        let area = Rect::new(0, 0, width, height);
        let mut buffer = Buffer::empty(area);
        let scene = Scene {
            situation: self.situation(),
            ui: &self.ui,
            theme: self.theme,
            info: &self.info,
        };
        let facts = draw(scene, area, &mut buffer);
        (buffer, facts)
    }

    /// Returns the text on the screen.
    pub fn screen(&mut self) -> String {
        text_of(&self.frame())
    }

    /// Draws the screen, presses a key, and does everything that follows.
    pub fn key(&mut self, code: KeyCode) {
        self.frame();
        self.clock += handlers::READING_TIME;
        self.raw_key(KeyEvent::new(code, KeyModifiers::NONE), self.clock, false);
    }

    pub fn char(&mut self, char: char) {
        self.key(KeyCode::Char(char));
    }

    pub fn ctrl(&mut self, char: char) {
        self.frame();
        self.clock += handlers::READING_TIME;
        self.raw_key(
            KeyEvent::new(KeyCode::Char(char), KeyModifiers::CONTROL),
            self.clock,
            false,
        );
    }

    pub fn enter(&mut self) {
        self.key(KeyCode::Enter);
    }

    pub fn type_text(&mut self, text: &str) {
        for char in text.chars() {
            self.char(char);
        }
    }

    /// Delivers a key event without drawing a frame first.
    pub fn raw_key(&mut self, event: KeyEvent, read: Duration, held: bool) {
        self.with_ui(|situation, ui| {
            handlers::handle_key(
                situation,
                ui,
                KeyPress {
                    event,
                    read_at: read,
                    is_held: held,
                },
            );
        });
        self.follow();
    }

    /// Presses the left button on this text.
    pub fn click(&mut self, text: &str) {
        let screen = self.screen();
        let found = screen.lines().enumerate().find_map(|(row, line)| {
            let at = line.find(text)?;
            Some((line.get(..at)?.chars().count(), row))
        });
        let (column, row) = found.unwrap_or_else(|| panic!("{text} is not on\n{screen}"));
        self.mouse(
            MouseEventKind::Down(MouseButton::Left),
            (column as u16, row as u16),
        );
    }

    pub fn mouse(&mut self, kind: MouseEventKind, (column, row): (u16, u16)) {
        self.frame();
        self.clock += handlers::READING_TIME;
        let event = MouseEvent {
            kind,
            column,
            row,
            modifiers: KeyModifiers::NONE,
        };
        let read = self.clock;
        self.with_ui(|situation, ui| mouse::handle_mouse(situation, ui, event, read));
        self.follow();
    }

    /// Executes the queued requests, and notifies the wizard if the session has changed.
    fn follow(&mut self) {
        self.perform();
        if self.state.seq != self.notified_seq {
            self.changed();
        }
    }

    fn perform(&mut self) {
        for request in std::mem::take(&mut self.ui.requests) {
            if let UiRequest::Send(number, command) = &request {
                let answer = self.send(command);
                handlers::handle_reply(&mut self.ui, *number, answer);
            }
            if let UiRequest::LoadTable(number, file) = &request {
                let table = self
                    .table
                    .clone()
                    .ok_or_else(|| format!("opening {}: No such file", file.path));
                let table = table.map(|table| Arc::new(LoadedTable::new(table)));
                self.with_ui(|situation, ui| {
                    table_viewer::handle_loaded(situation, ui, *number, table);
                });
            }
            if let UiRequest::Preview(number, _) = &request {
                Preview::handle_result(
                    &mut self.ui,
                    *number,
                    vec![
                        "s1: would write 2 lines".to_owned(),
                        "    + -x=1".to_owned(),
                    ],
                );
            }
            self.executed.push(request);
        }
    }

    /// Does the same as the wizard after each change of the session.
    pub fn changed(&mut self) {
        for _ in 0..10 {
            self.with_ui(handlers::handle_state_change);
            if self.ui.requests.is_empty() {
                break;
            }
            self.perform();
        }
        self.notified_seq = self.state.seq;
    }

    pub fn push_output(&self, host: &str, text: &str) {
        self.output.push(OutputLine {
            attempt: AttemptId(1),
            host: host.into(),
            stream: Stream::Out,
            text: text.to_owned(),
        });
    }
}

/// The answers of a healthy cluster.
pub fn backups() -> Report {
    let entry = |name: &str, age: &str, tasks: u32| serde_json::json!({ "name": name, "age": age, "tasks": tasks });
    let mut list = vec![
        entry("scheduler-backup-2026-11-22-18-00", "1h12min", 412),
        entry("scheduler-backup-2026-11-22-17-00", "2h12min", 398),
    ];
    let mut unfit = entry("scheduler-backup-2026-11-22-19-00", "12min", 0);
    unfit["rank"] = 1.into();
    unfit["fit"] = "no".into();
    unfit["bytes"] = 4_096.into();
    unfit["problems"] = serde_json::json!([
        "the file holds zeros only",
        "nothing of it can be restored\u{1b}[2J"
    ]);
    list.push(unfit);
    let kept = |file: &str, digit: &str| {
        let path = format!("/home/ada/.local/state/firstlight/s/evidence/{file}");
        serde_json::json!({ "file": format!("evidence/{file}"), "path": path, "sha256": digit.repeat(64), "bytes": 23_000 })
    };
    let outputs = serde_json::json!({
        "backups": list,
        "lost": "yes",
        "staged": kept("a7-staged.table.jsonl", "7"),
        "impact": { "text": kept("a7-impact.txt", "8") },
    });
    Report::passes("done as asked").with_outputs(outputs)
}

/// Staged tasks, some of them with names that a hostile client may choose.
pub fn staged(rows: usize) -> Table {
    let columns = vec![
        Column::groupable("role", "role"),
        Column::groupable("env", "env"),
        Column::groupable("job", "job"),
        Column::with_kind("instance", "inst", ColumnKind::Number),
        Column::groupable("status", "status"),
        Column::groupable("host", "host"),
        Column::with_kind("ram", "ram", ColumnKind::Bytes),
        Column::with_kind("since", "since", ColumnKind::Time),
    ];
    let mut table = Table::new("staged tasks", columns).unwrap();
    for row in 0..rows {
        let role = ["www-data", "ads", "search-infra"][row % 3];
        let env = ["prod", "prod", "staging"][row % 7 % 3];
        let job = if row == 4 {
            "\u{1b}[2J漢字\u{202e}\tevil\nname".to_owned()
        } else {
            format!("job{}", row % 11)
        };
        let key = format!("{}-{role}-{env}-{row}", 1_300_000_000_000_u64 + row as u64);
        let status = ["RUNNING", "PENDING", "RUNNING", "KILLING"][row % 4];
        let cells = [
            role.to_owned(),
            env.to_owned(),
            job,
            (row / 11).to_string(),
            status.to_owned(),
            format!("rack{}-{:02}.example.org", row % 5, row % 40),
            (128_000_000 + row * 1_000_000).to_string(),
            (1_799_990_000_000_u64 + row as u64 * 1_000).to_string(),
        ];
        let detail = [
            format!("{status} 2027-01-15 07:41:02  from the scheduler"),
            "constraint: limit host 1".to_owned(),
        ];
        table.push(&key, cells, detail).unwrap();
    }
    table
}
