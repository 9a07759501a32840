//! `sessions`, `brief`, `report`, `journal show` and `journal verify`: print the records of sessions, and change
//! nothing.

use std::{fmt::Write, path::Path};

use serde_json::json;
use thiserror::Error;

use super::{drills, start::LOOKED_INTO};
use engine::journal::{
    self, JournalError, LineHash, Listing, Record, Sessions, Standing, Torn, utc_text,
};
use session::{ApplyError, SEE_TO_IT, State};
use text::clean;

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

/// Lists every session in one line, newest first. Each line begins with the id.
pub fn sessions(root: &Path, as_json: bool) -> Result<String, SessionsError> {
    let listings = Sessions::at(root).list()?;
    if as_json {
        let list: Vec<_> = listings
            .iter()
            .map(|listing| listing_json(listing, left_by(root, listing)))
            .collect();
        return Ok(format!("{:#}\n", serde_json::Value::Array(list)));
    }
    if listings.is_empty() {
        return Ok(format!("no sessions in {}\n", root.display()));
    }
    let lines = listings.iter().map(|listing| match left_by(root, listing) {
        Some(left) => format!("{}; {left}\n", listing_line(listing, true).trim_end()),
        None => listing_line(listing, false),
    });
    Ok(lines.collect())
}

/// Describes what an unfinished session left on its cluster.
fn left_by(root: &Path, listing: &Listing) -> Option<String> {
    let open = match &listing.standing {
        _ if listing.went_on.is_some() => false,
        Standing::Unfinished => true,
        // Other finished sessions leave nothing to do.
        Standing::Ended { outcome } => outcome.contains(SEE_TO_IT),
        Standing::Damaged { .. } => false,
    };
    if !open {
        return None;
    }
    match load(root, &listing.id) {
        Ok((_, state)) => {
            let left: Vec<String> = left_changes(&state)
                .into_iter()
                .chain(repairs_on_return(&state))
                .collect();
            (!left.is_empty()).then(|| left.join("; "))
        }
        Err(error) => Some(format!(
            "it is unknown what it left changed: {}",
            clean::line(error.to_string())
        )),
    }
}

/// Describes what a session has left on its cluster: changes that are not undone, a service that it stopped.
pub(super) fn left_changes(state: &State) -> Option<String> {
    let changes = match state.changes() {
        0 => None,
        1 => Some("1 of its changes is not undone".to_owned()),
        count => Some(format!("{count} of its changes are not undone")),
    };
    let stopped = state.left_stopped().map(|step| {
        let service = step
            .actions
            .iter()
            .rev()
            .find_map(|action| Some(action.kind.stopped_service()?.as_str()));
        let (service, title) = (service.unwrap_or("a service"), clean::line(&step.title));
        format!("{service} is STOPPED since \u{201c}{title}\u{201d}")
    });
    // After the end, this data belongs to the person who put it there.
    let others = match state.left_as_found().count() {
        _ if state.is_over() => None,
        0 => None,
        count => Some(format!(
            "{count} of its changes cannot be undone, because someone else put data there"
        )),
    };
    let down = state.says_down().map(clean::line);
    let left: Vec<String> = down
        .into_iter()
        .chain(changes)
        .chain(others)
        .chain(stopped)
        .collect();
    (!left.is_empty()).then(|| left.join(", and "))
}

/// Lists what to do on each excluded host when it returns.
pub(super) fn repairs_on_return(state: &State) -> Vec<String> {
    let id = &state.session.opened.session;
    let told = state.open_ends().into_iter().map(|end| {
        let (host, todo) = (&end.host, clean::line(end.words()));
        format!(
            "when {host} returns: {todo} Then: `firstlight settle {host} --session {id} --because HOW`"
        )
    });
    told.collect()
}

/// Describes a session in one line. `waits` is true if an excluded host still has to be repaired.
pub(super) fn listing_line(listing: &Listing, waits: bool) -> String {
    let mut line = listing.id.clone();
    if let Some(heading) = &listing.heading {
        // All practice clusters have the same name.
        let practice = match &heading.directory {
            Some(directory) if heading.practice => {
                format!(" on the practice cluster {}", clean::line(directory))
            }
            _ if heading.practice => " on a practice cluster".to_owned(),
            _ => String::new(),
        };
        let (mode, cluster) = (heading.mode.word(), clean::line(&heading.cluster));
        let _ = write!(
            line,
            "  {cluster}  {mode}{practice}  {}",
            clean::line(&heading.runbook)
        );
        let _ = write!(
            line,
            "  by {} since {}",
            clean::line(&heading.operator),
            utc_text(heading.started.utc_ms)
        );
    }
    let standing = match &listing.standing {
        Standing::Ended { outcome } if !waits => {
            format!(
                "ended: {}",
                clean::line(outcome.replace(SEE_TO_IT, "has been repaired"))
            )
        }
        Standing::Ended { outcome } => format!("ended: {}", clean::line(outcome)),
        Standing::Unfinished => match &listing.went_on {
            Some(why) => format!("not finished on this machine: {}", clean::line(why)),
            None => "unfinished".to_owned(),
        },
        Standing::Damaged { why } => format!("DAMAGED: {}", clean::line(why)),
    };
    let _ = write!(line, "  {standing}");
    if let Some(last) = listing
        .last
        .filter(|_| listing.standing == Standing::Unfinished)
    {
        let _ = write!(line, ", last record {}", utc_text(last.utc_ms));
    }
    if listing.torn {
        line.push_str(", its last record is incomplete");
    }
    if let Some(holder) = &listing.held_by {
        let _ = write!(line, ", in use by {}", clean::line(holder.to_string()));
    }
    line + "\n"
}

fn listing_json(listing: &Listing, leaves: Option<String>) -> serde_json::Value {
    let (standing, said) = match &listing.standing {
        Standing::Ended { outcome } => ("ended", Some(outcome)),
        Standing::Unfinished => ("unfinished", None),
        Standing::Damaged { why } => ("damaged", Some(why)),
    };
    let heading = listing.heading.as_ref();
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
        "standing": standing,
        "said": said,
        "leaves": leaves,
        "torn": listing.torn,
        "went_on": listing.went_on,
        "driven_by": listing.held_by.as_ref().map(ToString::to_string),
    })
}

/// Prints the records of a session, one per line, in words or as JSON. Damage is reported at the end. Records that
/// contradict each other are printed as JSON.
pub fn journal_show(root: &Path, word: &str, as_json: bool) -> Result<String, SessionsError> {
    let sessions = Sessions::at(root);
    let session = sessions.resolve(word)?;
    let (records, end) = sessions.salvage(&session)?;
    let mut out = String::new();
    let mut wrong = end.map(|error| error.to_string());
    match fold(&session, &records) {
        Ok(state) if !as_json => {
            for told in ui::report::tell(&records, &state).timeline {
                let _ = writeln!(
                    out,
                    "{:>6}  {}  {}",
                    told.seq,
                    told.at.at,
                    clean::line(&told.words)
                );
            }
        }
        folded => {
            for record in &records {
                let event =
                    serde_json::to_string(&record.event).unwrap_or_else(|error| error.to_string());
                let _ = writeln!(
                    out,
                    "{:>6}  {}  {}",
                    record.seq,
                    utc_text(record.at.utc_ms),
                    escaped(&event)
                );
            }
            wrong = wrong.or(folded.err().map(|error| error.to_string()));
        }
    }
    if let Some(wrong) = wrong {
        let _ = writeln!(out, "{wrong}");
    }
    Ok(out)
}

/// Checks a journal. `what` is a session, or the path of a journal or of a session's directory.
pub fn journal_verify(root: &Path, what: &str) -> Result<String, SessionsError> {
    let path = Path::new(what);
    let verified = if what.contains('/') && path.exists() {
        journal::verify(path)?
    } else {
        let sessions = Sessions::at(root);
        journal::verify(sessions.dir(&sessions.resolve(what)?)?.path())?
    };
    let (first, last) = (
        utc_text(verified.first.utc_ms),
        utc_text(verified.last.utc_ms),
    );
    let mut out = format!(
        "complete: {} records from {first} to {last}\nhead: {}\n",
        verified.records, verified.head
    );
    if let Some(torn) = &verified.torn {
        let _ = writeln!(out, "{}", torn_line(torn));
    }
    Ok(out)
}

/// Describes an incomplete last record.
pub fn torn_line(torn: &Torn) -> String {
    let (len, offset, what) = (torn.bytes.len(), torn.offset, &torn.what);
    format!(
        "the last record is incomplete: {len} bytes from byte {offset} on ({what}). When the session is resumed, they are moved \
         to another file in its directory"
    )
}

/// Returns the report of a session as Markdown.
pub fn report(root: &Path, word: &str) -> Result<String, SessionsError> {
    let (records, state) = load(root, word)?;
    tell_if_old(root, &state);
    Ok(ui::report::markdown(&drills::story(root, &records, &state)))
}

/// Returns the report of a session as HTML.
pub fn report_html(root: &Path, word: &str) -> Result<String, SessionsError> {
    let (records, state) = load(root, word)?;
    tell_if_old(root, &state);
    Ok(ui::report::html(&drills::story(root, &records, &state)))
}

/// Warns if the session was continued on another machine, so that the record on this one is old.
fn tell_if_old(root: &Path, state: &State) {
    if let Some(why) = Sessions::at(root)
        .listing(&state.session.opened.session)
        .went_on
    {
        tell!(
            "firstlight: THIS RECORD IS OLD. The cluster may be in another state: {}",
            clean::line(why)
        );
    }
}

/// Returns the status of a session in about ten lines.
pub fn brief(root: &Path, word: Option<&str>) -> Result<String, SessionsError> {
    let word = word
        .map(str::to_owned)
        .or_else(|| Some(Sessions::at(root).unfinished(LOOKED_INTO).ok()?.next()?.id))
        .unwrap_or_else(|| "last".to_owned());
    let (_, state) = load(root, &word)?;
    tell_if_old(root, &state);
    let driven = Sessions::at(root)
        .listing(&state.session.opened.session)
        .held_by
        .is_some();
    Ok(ui::report::brief(&state, engine::system_clock(), driven))
}

/// Returns the report of a session as JSON.
pub fn report_json(root: &Path, word: &str) -> Result<String, SessionsError> {
    let (records, state) = load(root, word)?;
    Ok(format!(
        "{:#}\n",
        ui::report::json(&drills::story(root, &records, &state))
    ))
}

/// Reads the records of a session, and its state.
pub fn load(root: &Path, word: &str) -> Result<(Vec<Record>, State), SessionsError> {
    let sessions = Sessions::at(root);
    let session = sessions.resolve_to_read(word)?;
    let (records, _) = sessions.open_read_only(&session)?;
    let state = fold(&session, &records)?;
    Ok((records, state))
}

/// Returns the status of a session in one line.
pub(super) fn status_line(sessions: &Sessions, id: &str) -> String {
    match load(sessions.root(), id) {
        Ok((_, state)) => {
            let left = left_changes(&state)
                .map(|left| format!("; {left}"))
                .unwrap_or_default();
            format!("{}{left}", clean::line(ui::report::outcome(&state)))
        }
        Err(error) => clean::line(error.to_string()),
    }
}

fn fold(session: &str, records: &[Record]) -> Result<State, SessionsError> {
    let events = records
        .iter()
        .map(|record| (record.at, record.event.clone()));
    State::fold(events).map_err(|source| SessionsError::Fold {
        session: session.to_owned(),
        source,
    })
}

/// Returns the last hash, which identifies the whole journal.
pub fn head(records: &[Record]) -> LineHash {
    records.last().map_or(LineHash::NONE, |record| record.hash)
}

/// Escapes characters in JSON that a terminal would interpret or hide.
fn escaped(json: &str) -> String {
    let mut units = [0; 2];
    let mut out = String::with_capacity(json.len());
    for char in json.chars() {
        if char.is_control() || clean::is_hidden(char) {
            for unit in char.encode_utf16(&mut units) {
                let _ = write!(out, "\\u{unit:04x}");
            }
        } else {
            out.push(char);
        }
    }
    out
}
