//! Reads the sessions of this machine, and describes them.

use std::{fmt::Write as _, path::Path};

use serde_json::{Value, json};
use thiserror::Error;

use super::{
    output::prefixed,
    page::{ColumnAlign, TextPage},
};
use engine::journal::{
    JournalError, JournalRecord, SessionListing, SessionStore, StoredStatus, TornTail, utc_text,
};
use session::{ApplyError, State};
use text::clean;
use ui::report::StatusReport;

/// Number of old sessions that are read before a new one begins. Older ones that changed something still have their
/// lock on the cluster's hosts.
pub const RECENT_SESSIONS_MAX: usize = 300;

/// Why a session cannot be shown.
#[derive(Debug, Error)]
pub enum SessionsError {
    /// The journal cannot be read.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// Its records contradict each other.
    #[error("session {session}: {source}; `firstlight journal show` prints its records")]
    Fold {
        session: String,
        /// The contradiction.
        source: ApplyError,
    },
}

/// Lists every session in one line, newest first. Each line begins with the id. A terminal gets a table.
pub fn list_sessions(root: &Path, as_json: bool) -> Result<String, SessionsError> {
    let store = SessionStore::new(root);
    let listings = store.ids()?.into_iter().rev().map(|id| {
        let mut records = Vec::new();
        let listing = store.listing_with(&id, &mut |record| records.push(record));
        let work = remaining_work(root, &listing, records);
        (listing, work)
    });
    let listings: Vec<_> = listings.collect();
    if as_json {
        let list = listings
            .iter()
            .map(|(listing, work)| listing_json(listing, work.as_deref()));
        return Ok(format!("{:#}\n", list.collect::<Value>()));
    }
    if listings.is_empty() {
        return Ok(format!("no sessions in {}\n", root.display()));
    }
    if std::io::IsTerminal::is_terminal(&std::io::stdout()) {
        return Ok(sessions_table(&listings));
    }
    let lines = listings.iter().map(|(listing, work)| match work {
        Some(work) => format!("{}; {work}\n", listing_line(listing, true).trim_end()),
        None => listing_line(listing, false),
    });
    Ok(lines.collect())
}

fn sessions_table(listings: &[(SessionListing, Option<String>)]) -> String {
    let mut rows = vec![["session", "by", "state"].map(str::to_owned).to_vec()];
    let mut notes = TextPage::default();
    for (listing, work) in listings {
        let status = match &listing.status {
            StoredStatus::Ended { outcome } => {
                text::truncate(&clean::line(outcome.describe()).to_string(), 36, '~')
            }
            StoredStatus::Damaged { .. } => "DAMAGED".to_owned(),
            StoredStatus::Unfinished if listing.held_by.is_some() => "in use".to_owned(),
            StoredStatus::Unfinished if listing.continued_elsewhere.is_some() => {
                "not finished on this machine".to_owned()
            }
            StoredStatus::Unfinished => "UNFINISHED".to_owned(),
        };
        let by = listing
            .header
            .as_ref()
            .map(|header| clean::line(&header.operator).to_string());
        rows.push(vec![
            listing.id.clone(),
            by.unwrap_or_default().clone(),
            status,
        ]);
        if let Some(work) = work {
            notes.hanging("! ", &format!("{}: {work}", listing.id));
        }
    }
    let mut page = TextPage::default();
    page.table(&[ColumnAlign::Left; 3], &rows);
    format!(
        "{}\n{}`firstlight brief SESSION` says more.\n",
        page.text(),
        notes.text()
    )
}

/// Returns whether a session is unfinished, or ended with a host to repair. Other sessions leave nothing to do.
pub fn may_leave_work(listing: &SessionListing) -> bool {
    match &listing.status {
        StoredStatus::Unfinished => true,
        StoredStatus::Ended { outcome } => !outcome.to_repair.is_empty(),
        StoredStatus::Damaged { .. } => false,
    }
}

/// Describes what an unfinished session left on its cluster. `records` is empty unless the listing has read them.
fn remaining_work(
    root: &Path,
    listing: &SessionListing,
    records: Vec<JournalRecord>,
) -> Option<String> {
    if listing.continued_elsewhere.is_some() || !may_leave_work(listing) {
        return None;
    }
    let state = if records.is_empty() {
        load(root, &listing.id).map(|(_, state)| state)
    } else {
        let session = listing.id.clone();
        replay(records).map_err(|source| SessionsError::Fold { session, source })
    };
    match state {
        // A newer practice cluster has taken its place, or it is gone.
        Ok(state)
            if state.inventory().practice
                && state.is_over()
                && is_inventory_file_same(&state) != Some(true) =>
        {
            None
        }
        Ok(state) => {
            let work: Vec<String> = remaining_changes(&state)
                .into_iter()
                .chain(repairs_on_return(&state))
                .collect();
            (!work.is_empty()).then(|| work.join("; "))
        }
        Err(error) => Some(format!(
            "it is unknown what it left changed: {}",
            clean::line(error.to_string())
        )),
    }
}

/// Compares the session's inventory with its file. `None` if that cannot be read.
pub(crate) fn is_inventory_file_same(state: &State) -> Option<bool> {
    let name = &state.session.opened.inventory_name;
    let bytes = super::input_file::read_regular_yaml(name)?;
    let mut now = runbook::inventory::load_inventory(name, &bytes).ok()?;
    // `--backup` is in no file.
    now.local_backups
        .clone_from(&state.inventory().local_backups);
    Some(now == *state.inventory())
}

/// Describes what a session has left on its cluster: changes that are not undone, a service that it stopped.
pub fn remaining_changes(state: &State) -> Option<String> {
    StatusReport::of_record(state, state.last_event_at).describe_remains()
}

/// Lists what to do on each excluded host when it returns.
pub fn repairs_on_return(state: &State) -> Vec<String> {
    let id = &state.session.opened.session;
    let lines = state.follow_ups().into_iter().map(|follow_up| {
        let (host, todo) = (&follow_up.host, clean::line(follow_up.describe()));
        format!(
            "{}: {todo} Then: `firstlight settle {host} --session {id} --because HOW`",
            state.when_to_repair(host)
        )
    });
    lines.collect()
}

/// Describes a session in one line. `needs_repair` is true if an excluded host still has to be repaired.
pub fn listing_line(listing: &SessionListing, needs_repair: bool) -> String {
    let mut line = listing.id.clone();
    if let Some(heading) = &listing.header {
        // All practice clusters have the same name.
        let practice = match &heading.directory {
            Some(directory) if heading.practice => {
                format!(" on the practice cluster {}", clean::line(directory))
            }
            _ if heading.practice => " on a practice cluster".to_owned(),
            _ => String::new(),
        };
        let [cluster, runbook, operator] =
            [&heading.cluster, &heading.runbook, &heading.operator].map(clean::line);
        let (mode, since) = (heading.mode.as_str(), utc_text(heading.started.utc_ms));
        let _ = write!(
            line,
            "  {cluster}  {mode}{practice}  {runbook}  by {operator} since {since}"
        );
    }
    let status = match &listing.status {
        StoredStatus::Ended { outcome }
            if !needs_repair
                && listing
                    .header
                    .as_ref()
                    .is_some_and(|header| header.practice) =>
        {
            format!(
                "ended: {}",
                clean::line(
                    session::OutcomeParts {
                        to_repair: Vec::new(),
                        ..outcome.clone()
                    }
                    .describe()
                )
            )
        }
        StoredStatus::Ended { outcome } if !needs_repair => {
            format!("ended: {}", clean::line(outcome.describe_repaired()))
        }
        StoredStatus::Ended { outcome } => format!("ended: {}", clean::line(outcome.describe())),
        StoredStatus::Unfinished => match &listing.continued_elsewhere {
            Some(why) => format!("not finished on this machine: {}", clean::line(why)),
            None => "unfinished".to_owned(),
        },
        StoredStatus::Damaged { why } => format!("DAMAGED: {}", clean::line(why)),
    };
    let _ = write!(line, "  {status}");
    if let Some(last) = listing.last
        && listing.status == StoredStatus::Unfinished
    {
        let _ = write!(line, ", last record {}", utc_text(last.utc_ms));
    }
    if listing.is_torn {
        line.push_str(", its last record is incomplete");
    }
    if let Some(holder) = &listing.held_by {
        let _ = write!(line, ", in use by {}", clean::line(holder.to_string()));
    }
    line + "\n"
}

fn listing_json(listing: &SessionListing, leaves: Option<&str>) -> Value {
    let (status, detail) = match &listing.status {
        StoredStatus::Ended { outcome } => ("ended", Some(&outcome.describe())),
        StoredStatus::Unfinished => ("unfinished", None),
        StoredStatus::Damaged { why } => ("damaged", Some(why)),
    };
    let heading = listing.header.as_ref();
    json!({
        "id": listing.id,
        "cluster": heading.map(|heading| &heading.cluster),
        "practice": heading.map(|heading| heading.practice),
        "mode": heading.map(|heading| heading.mode),
        "runbook": heading.map(|heading| &heading.runbook),
        "operator": heading.map(|heading| &heading.operator),
        "started": heading.map(|heading| utc_text(heading.started.utc_ms)),
        "last": listing.last.map(|last| utc_text(last.utc_ms)),
        "records": listing.records,
        "standing": status,
        "said": detail,
        "leaves": leaves,
        "torn": listing.is_torn,
        "went_on": listing.continued_elsewhere,
        "driven_by": listing.held_by.as_ref().map(ToString::to_string),
    })
}

/// Describes an incomplete last record.
pub fn describe_torn(torn: &TornTail) -> String {
    let (len, offset, what) = (torn.bytes.len(), torn.offset, &torn.damage);
    format!(
        "the last record is incomplete: {len} bytes from byte {offset} on ({what}). When the session is resumed, they are moved \
         to another file in its directory"
    )
}

/// Reads a session for a person. Warns if it was continued on another machine, so that the record on this one is old.
pub fn load_and_warn(
    root: &Path,
    id: &str,
) -> anyhow::Result<(Vec<JournalRecord>, State, SessionListing)> {
    let (records, state) = load(root, id)?;
    let listing = SessionStore::new(root).listing(&state.session.opened.session);
    if let Some(why) = &listing.continued_elsewhere {
        tell!(
            "firstlight: THIS RECORD IS OLD. The cluster may be in another state: {}",
            clean::line(why)
        );
    }
    Ok((records, state, listing))
}

/// Reads the records of a session, and its state.
pub fn load(root: &Path, id: &str) -> Result<(Vec<JournalRecord>, State), SessionsError> {
    let sessions = SessionStore::new(root);
    let session = sessions.resolve_to_read(id)?;
    let (records, _) = sessions.open_read_only(&session)?;
    let state = replay_borrowed(&session, &records)?;
    Ok((records, state))
}

/// The last other sessions on this cluster, the newest first.
pub fn earlier_sessions(
    sessions: &SessionStore,
    own: Option<&str>,
    inventory: &runbook::inventory::Inventory,
) -> Vec<State> {
    const SESSIONS_MAX: usize = 10;
    let others = sessions
        .newest_on(&inventory.cluster, SESSIONS_MAX)
        .into_iter()
        .filter(|id| Some(id.as_str()) != own);
    others
        .filter_map(|id| load(sessions.root(), &id).ok())
        .map(|(_, state)| state)
        .collect()
}

/// Returns the status of a session in one line.
pub fn status_line(sessions: &SessionStore, id: &str) -> String {
    match load(sessions.root(), id) {
        Ok((_, state)) => {
            clean::line(ui::report::outcome(&state)).to_string()
                + &prefixed("; ", remaining_changes(&state))
        }
        Err(error) => clean::line(error.to_string()).to_string(),
    }
}

/// Returns the state after these records.
pub fn replay(records: Vec<JournalRecord>) -> Result<State, ApplyError> {
    State::from_events(records.into_iter().map(|record| (record.at, record.event)))
}

/// Returns the state after records that the caller still needs. The error names the session.
pub fn replay_borrowed(session: &str, records: &[JournalRecord]) -> Result<State, SessionsError> {
    let events = records
        .iter()
        .map(|record| (record.at, record.event.clone()));
    State::from_events(events).map_err(|source| SessionsError::Fold {
        session: session.to_owned(),
        source,
    })
}
