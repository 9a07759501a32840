//! Prints the events of a session without a person.

use super::event_line;
use crate::output::{print, print_exact};
use session::{Event, RenderContext, Stamp, State};
use ui::Story;

/// What is printed on standard output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventFormat {
    /// The checklist, the decisions, the problems and the last page.
    Story,
    /// Every action and check.
    Trace,
    /// Every event, as a line of JSON.
    Json,
    /// Only warnings, and why a session has not ended.
    Quiet,
}

impl EventFormat {
    pub fn of_options(is_json: bool, is_verbose: bool) -> Self {
        match (is_json, is_verbose) {
            (true, _) => Self::Json,
            (false, true) => Self::Trace,
            (false, false) => Self::Story,
        }
    }
}

/// A closed standard output must not stop a recovery, so it ignores errors.
pub(super) struct EventPrinter {
    format: EventFormat,
    story: Story,
    /// The state right after the last event that the story has seen. The engine's state may be further on.
    story_state: State,
}

impl EventPrinter {
    pub fn new(format: EventFormat, state: &State) -> Self {
        Self {
            format,
            story: Story::default(),
            story_state: state.clone(),
        }
    }

    pub fn print_event(&mut self, (seq, at, event): &(u64, Stamp, Event), latest: &State) {
        for warning in latest
            .excluded_entry_warnings(event)
            .into_iter()
            .chain(latest.unused_backup_warnings(event))
            .chain(latest.namesake_warning(event))
            .chain(step_warning(latest, event))
        {
            tell!("firstlight: warning: {warning}");
        }
        drop(match self.format {
            EventFormat::Story => print(&self.story_text(*seq, *at, event, latest)),
            EventFormat::Quiet => Ok(()),
            EventFormat::Trace => print(&trace_text(latest, event)),
            EventFormat::Json => {
                let line = serde_json::json!({ "seq": seq, "utc_ms": at.utc_ms, "event": event });
                print_exact(&format!("{line}\n"))
            }
        });
    }

    /// Prints a line that a long action has written.
    pub fn print_output(&self, line: &str) {
        match self.format {
            EventFormat::Story | EventFormat::Quiet => {}
            EventFormat::Trace => drop(print(&format!("{line}\n"))),
            EventFormat::Json => tell!("{line}"),
        }
    }

    fn story_text(&mut self, seq: u64, at: Stamp, event: &Event, latest: &State) -> String {
        let state = &mut self.story_state;
        // Events are lost if nobody reads the output for a long time.
        if seq > state.seq && (seq != state.seq + 1 || state.apply(at, event).is_err()) {
            *state = latest.clone();
        }
        if is_incident(event) {
            trace_text(state, event)
        } else {
            self.story.tell(state, at, event)
        }
    }
}

fn step_warning(state: &State, event: &Event) -> Option<String> {
    let text = match event {
        Event::Watched { warning, .. } => {
            return warning
                .as_ref()
                .map(|line| text::clean::line(line).to_string());
        }
        Event::StepDone { step } if !state.failures_of(step).is_empty() => {
            return Some(text::clean::line(state.failures_of(step).join("; ")).to_string());
        }
        Event::StepDone { step } => &state.runbook_step(step)?.warning,
        Event::StepReopened { step, .. } => &state.runbook_step(step)?.if_reverted,
        _ => return None,
    };
    RenderContext::local(state)
        .render_if_known(text.as_ref())
        .map(|line| text::clean::line(line).to_string())
}

/// True for the events that a smooth session does not have.
fn is_incident(event: &Event) -> bool {
    matches!(
        event,
        Event::RowStopped { .. }
            | Event::AttemptDoubted { .. }
            | Event::DoubtSettled { .. }
            | Event::Overridden { .. }
            | Event::StepSkipped { .. }
            | Event::StepReopened { .. }
            | Event::HostExcluded { .. }
            | Event::HostIncluded { .. }
            | Event::Forecast { .. }
            | Event::LockMissing { .. }
            | Event::ClockJumped { .. }
    )
}

fn trace_text(state: &State, event: &Event) -> String {
    let Some(line) = event_line(state, event, "the answers file") else {
        return String::new();
    };
    match event {
        Event::StepReady { step } => format!("{line}\n{}", ui::instructions_text(state, step)),
        _ => line + "\n",
    }
}
