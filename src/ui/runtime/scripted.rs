//! The wizard without a terminal, an engine or a clock. Tests of other packages press its keys and read its screen.

use std::time::Duration;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui::{
    buffer::{Buffer, Cell},
    layout::Rect,
};

use crate::{
    drawing::theme::Theme,
    keys::{
        handlers::{self, KeyPress, READING_TIME, Situation, UiRequest},
        phrase_field,
    },
    ui_state::UiState,
    view::{Scene, StaticInfo, draw},
};
use engine::WriteAccess;
use session::{Command, OutputStore, Refusal, Stamp, State};

/// Takes the place of the engine.
pub trait ScriptedSession {
    fn state(&self) -> &State;
    fn now(&self) -> Stamp;
    fn send(&mut self, command: &Command) -> Result<(), Refusal>;
}

/// A wizard on a screen of 80 by 24, unless it has another size.
#[derive(Default)]
pub struct ScriptedWizard {
    ui: UiState,
    output: OutputStore,
    clock: Duration,
    notified_seq: u64,
    /// Columns and lines.
    pub size: Option<(u16, u16)>,
    /// What the status line sees of the cluster.
    pub leader: Option<engine::LeaderDisplay>,
}

impl ScriptedWizard {
    /// Lets the wizard react to the session, and returns the text on its screen.
    pub fn screen(&mut self, session: &mut dyn ScriptedSession) -> String {
        self.follow(session);
        loop {
            let (columns, lines) = self.size.unwrap_or((80, 24));
            let area = Rect::new(0, 0, columns, lines);
            let mut buffer = Buffer::empty(area);
            let situation = Situation {
                leader: self.leader.as_ref(),
                ..situation(session, &self.output)
            };
            handlers::prepare_frame(situation, &mut self.ui);
            let scene = Scene {
                situation,
                ui: &self.ui,
                theme: Theme::default(),
                info: &StaticInfo::default(),
            };
            let layout = draw(scene, area, &mut buffer);
            self.ui.record_frame(layout, self.clock);
            if !phrase_field::follow(situation, &mut self.ui) {
                return text_of(&buffer);
            }
        }
    }

    /// Reads the screen, and then presses these keys.
    pub fn press(&mut self, session: &mut dyn ScriptedSession, keys: &[KeyCode]) {
        for key in keys {
            if !self.ui.is_confirming_run() || *key == KeyCode::Enter {
                self.screen(session);
            }
            self.clock += READING_TIME;
            let press = KeyPress {
                event: KeyEvent::new(*key, KeyModifiers::NONE),
                read_at: self.clock,
                is_held: false,
            };
            handlers::handle_key(situation(session, &self.output), &mut self.ui, press);
            self.follow(session);
        }
    }

    /// Sends the wizard's commands, and tells it about each change, until it has nothing more to send.
    fn follow(&mut self, session: &mut dyn ScriptedSession) {
        while !self.ui.requests.is_empty() || session.state().seq != self.notified_seq {
            for request in std::mem::take(&mut self.ui.requests) {
                if let UiRequest::Send(number, command) = request {
                    let reply = session.send(&command).map(|()| session.state().seq);
                    handlers::handle_reply(&mut self.ui, number, reply);
                }
            }
            if std::mem::replace(&mut self.notified_seq, session.state().seq) != self.notified_seq {
                handlers::handle_state_change(situation(session, &self.output), &mut self.ui);
            }
        }
    }
}

fn situation<'a>(session: &'a dyn ScriptedSession, output: &'a OutputStore) -> Situation<'a> {
    Situation {
        state: session.state(),
        health: &WriteAccess::Writable,
        output,
        leader: None,
        now: session.now(),
        can_store_secrets: false,
    }
}

/// A buffer as lines of text.
pub(crate) fn text_of(buffer: &Buffer) -> String {
    let lines = buffer.content.chunks(usize::from(buffer.area.width).max(1));
    let lines = lines.map(|cells| cells.iter().map(Cell::symbol).collect::<String>());
    lines.map(|line| format!("{}\n", line.trim_end())).collect()
}
