//! Formats events as single lines for plain output and log files. Steps are headings, and the lines below them name
//! only the host.

use runbook::model::{HostName, LOCAL, StepId};
use session::{Event, Finding, State};
use text::words;
use ui::report::{EventNames, describe_event, title};

/// The line for an event; `None` if it tells a reader nothing new. `by` is who drives the session.
pub fn event_line(state: &State, event: &Event, by: &str) -> Option<String> {
    let prefix = match event {
        Event::ExcludedHostObserved {
            finding: Finding::Fails,
            ..
        } if state.running_excluded_host().is_some() => {
            return state.returned_host_warning().map(|why| format!("!! {why}"));
        }
        Event::StepReady { step } => return Some(format!("== {}", title(state, step))),
        Event::Began => return Some(format!("begin: {}", state.runbook().title)),
        Event::Opened(_) | Event::Ended { .. } | Event::Resumed { .. } | Event::Left { .. } => "",
        Event::StepDone { .. } => "== ",
        Event::StepNotNeeded { .. }
        | Event::StepSkipped { .. }
        | Event::TurnsOrdered { .. }
        | Event::WentBack { .. }
        | Event::EndedEarly { .. } => "-- ",
        Event::StepReopened { .. }
        | Event::Rechecked {
            finding: Finding::Fails | Finding::Unknown,
            ..
        }
        | Event::HostExcluded { .. }
        | Event::HostIncluded { .. }
        | Event::ExcludedHostObserved { .. }
        | Event::HostRepaired { .. }
        | Event::SideActionStarted { .. }
        | Event::SideActionFinished { .. }
        | Event::Abandoned { .. }
        | Event::InventoryReplaced { .. }
        | Event::LockMissing { .. }
        | Event::ClockJumped { .. } => "!! ",
        Event::Forecast { warnings } if !warnings.is_empty() => "!! ",
        Event::Confirmed { typed: Some(_), .. }
        | Event::AttemptStarted { .. }
        | Event::AttemptFinished { .. }
        | Event::AttemptDoubted { .. }
        | Event::DoubtSettled { .. }
        | Event::Observed { .. }
        | Event::GuardsRechecked { .. }
        | Event::RecheckStarted { .. }
        | Event::Overridden { .. }
        | Event::Waived { .. }
        | Event::ValueEntered { .. }
        | Event::RowStopped { .. }
        | Event::RowByHand { .. }
        | Event::UndoByHand { .. }
        | Event::Noted { .. } => "   ",
        _ => return None,
    };
    Some(format!(
        "{prefix}{}",
        describe_event(
            &LineNames {
                state,
                operator: by
            },
            event
        )
    ))
}

/// Names for lines below the heading of a step.
struct LineNames<'a> {
    state: &'a State,
    operator: &'a str,
}

impl EventNames for LineNames<'_> {
    fn state(&self) -> &State {
        self.state
    }

    fn operator(&self) -> &str {
        self.operator
    }

    fn row(&self, _: &StepId, host: &HostName) -> String {
        if host.as_str() == LOCAL {
            "this machine".to_owned()
        } else {
            host.to_string()
        }
    }

    fn gate(&self, step: &StepId, host: &HostName, gate: usize) -> String {
        let row = self.state.row(step, host);
        let gate_state = row.and_then(|row| row.gates.get(gate));
        gate_state.map_or_else(
            || format!("gate {}", gate + 1),
            |gate| gate.rendered.say.clone(),
        )
    }

    fn format_duration(&self, ms: u64) -> String {
        words::duration(ms)
    }
}
