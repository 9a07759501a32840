//! The report of a session, for people and programs that were not there.
//!
//! [`build_report`] collects the contents from the records of a journal. [`markdown`] and [`html`] write the same pages
//! in two formats, and [`json`] writes everything. Reports also work for unfinished sessions. `status.rs` has the facts
//! that the first page shares with [`brief`] and with the last page of the wizard.
//!
//! Events contain no secrets, so reports contain none either. Texts from hosts are never treated as markup. A report
//! only states what was found, who confirmed it, and what is unknown; it does not judge.

mod appendix;
mod brief;
mod course;
mod decisions;
mod drill;
mod entries;
pub(crate) mod findings;
mod first_page;
mod gather;
mod html;
mod impact;
mod leftover_findings;
pub(crate) mod leftovers;
mod markdown;
mod markup;
mod page;
mod recommendation;
mod sentence;
pub(crate) mod standing;
pub(crate) mod status;
mod unknowns;

pub use brief::BRIEF_LABEL_WIDTH;
pub use drill::{ComparedDrill, DrillSection};
pub use entries::{Moment, SessionReport};
pub use findings::Subject;
pub use gather::build_report;
pub use html::html;
pub use leftovers::ChangeState;
pub use markdown::markdown;
pub(crate) use recommendation::has_repair_commands;
pub(crate) use sentence::describe_sighting;
pub use sentence::{EventNames, describe_event, title};
pub use standing::{Standing, UndoOutlook};
pub use status::{StatusReport, outcome};

/// The status in about five lines. `is_driven` is false if no process has the session open.
pub fn brief(state: &session::State, now: session::Stamp, is_driven: bool) -> String {
    brief::write(&StatusReport::build(state, now, is_driven))
}

/// The report as a JSON object.
pub fn json(report: &SessionReport) -> serde_json::Value {
    serde_json::to_value(report).unwrap_or_default()
}
