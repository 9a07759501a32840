//! Adds the debrief and the other drills to the report of a drill.

use std::{fs, path::Path};

use super::{
    list,
    record::{DEBRIEF, DrillRecord},
};
use engine::journal::{Record, Sessions};
use session::State;
use ui::report::{DrillTold, Story};

/// Collects the report of a session. The report of a finished drill begins with its debrief.
pub fn story(root: &Path, records: &[Record], state: &State) -> Story {
    let mut report = ui::report::tell(records, state);
    report.drill = told(&Sessions::at(root), &report.session).unwrap_or_else(|error| {
        tell!("firstlight: the report lacks the debrief of the drill: {error:#}");
        None
    });
    report
}

fn told(sessions: &Sessions, id: &str) -> anyhow::Result<Option<DrillTold>> {
    let dir = sessions.dir(id)?;
    let Some(record) = DrillRecord::read(dir.path())?.filter(|record| record.result.is_some())
    else {
        return Ok(None);
    };
    let debrief = fs::read_to_string(dir.path().join(DEBRIEF)).unwrap_or_default();
    Ok(Some(DrillTold {
        debrief: debrief.lines().map(str::to_owned).collect(),
        drills: list::done(sessions, id, record.system)?,
    }))
}
