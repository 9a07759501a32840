//! Adds the debrief and the other drills to the report of a drill.

use std::{fs, path::Path};

use super::{
    DrillSetup, list, page,
    record::{DEBRIEF_FILE, DrillRecord},
    render_debrief,
};
use engine::journal::{JournalRecord, SessionStore};
use session::State;
use ui::report::{DrillSection, SessionReport};

/// Collects the report of a session. The report of a finished drill begins with its debrief.
pub fn build_report(
    root: &Path,
    records: &[JournalRecord],
    state: &State,
    setup: &DrillSetup,
) -> SessionReport {
    let mut report = ui::report::build_report(records, state);
    let sessions = SessionStore::new(root);
    report.summary.continued_in = sessions.successors(&report.session).pop();
    let drill = sessions.origin(&report.session);
    report.drill =
        drill_section(&sessions, &drill, state.is_over(), setup).unwrap_or_else(|error| {
            tell!("firstlight: the report lacks the debrief of the drill: {error:#}");
            None
        });
    if let Ok(Some(record)) = DrillRecord::for_session(&sessions, &drill) {
        // Everyone at one keyboard has the same login.
        for decision in report
            .decisions
            .iter_mut()
            .filter(|decision| decision.by == state.session.opened.operator)
        {
            match record
                .joined
                .iter()
                .rfind(|person| person.at_ms <= decision.at.utc_ms)
            {
                Some(person) => decision.by.clone_from(&person.name),
                None if record.names.is_empty() => {}
                None => decision.by = record.names.join(", "),
            }
        }
    }
    report
}

fn drill_section(
    sessions: &SessionStore,
    id: &str,
    is_over: bool,
    setup: &DrillSetup,
) -> anyhow::Result<Option<DrillSection>> {
    let dir = sessions.dir(id)?;
    let Some(record) =
        DrillRecord::read(dir.path())?.filter(|record| is_over || record.result.is_some())
    else {
        return Ok(None);
    };
    // The result is saved only when the trainee leaves the last page.
    if record.result.is_none() {
        let debrief = render_debrief(sessions, id, &record, false, setup)?;
        return Ok(debrief.map(|(lines, result)| DrillSection {
            people: result.people,
            debrief: page::render(&record, &lines)
                .lines()
                .map(str::to_owned)
                .collect(),
            drills: Vec::new(),
        }));
    }
    let debrief = fs::read_to_string(dir.path().join(DEBRIEF_FILE)).unwrap_or_default();
    Ok(Some(DrillSection {
        people: record.result.map_or_default(|result| result.people),
        debrief: debrief.lines().map(str::to_owned).collect(),
        drills: list::comparable_drills(sessions, id, &record.system, setup)?,
    }))
}
