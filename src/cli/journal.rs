//! `journal show` and `journal verify`: print and check the journal of a session.

use std::{fmt::Write as _, path::Path};

use anyhow::Result;

use driver::{
    locate,
    output::print,
    sessions::{describe_torn, replay_borrowed},
};
use engine::journal::{self, SessionStore, utc_text};
use text::clean;

#[derive(clap::Subcommand)]
pub enum JournalCommand {
    /// Check every record, its checksum and the chain of hashes.
    Verify {
        /// The session's id, the beginning or end of it, or `last`.
        #[arg(default_value = "last")]
        id: String,
    },
    /// Print the records in words.
    Show {
        /// The session's id, the beginning or end of it, or `last`.
        #[arg(default_value = "last")]
        id: String,
        /// Print complete records as JSON.
        #[arg(long)]
        json: bool,
    },
}

pub fn run(command: JournalCommand) -> Result<()> {
    let sessions = locate::sessions()?;
    print(&match command {
        JournalCommand::Verify { id } => journal_verify(sessions.root(), &id)?,
        JournalCommand::Show { id, json } => journal_show(sessions.root(), &id, json)?,
    })
}

/// Prints the records of a session, one per line, in words or as JSON. Damage is reported at the end. Records that
/// contradict each other are printed as JSON.
pub fn journal_show(root: &Path, id: &str, as_json: bool) -> Result<String> {
    let sessions = SessionStore::new(root);
    let session = sessions.resolve(id)?;
    let (records, end) = sessions.salvage(&session)?;
    let mut out = String::new();
    let mut damage = end.map(|error| error.to_string());
    match replay_borrowed(&session, &records) {
        Ok(state) if !as_json => {
            for entry in ui::report::build_report(&records, &state).timeline {
                writeln!(
                    out,
                    "{:>6}  {}  {}",
                    entry.seq,
                    entry.at.at,
                    clean::line(&entry.words)
                )?;
            }
        }
        folded => {
            let events = sessions.stored_events(&session, records.len())?;
            for (record, event) in records.iter().zip(events) {
                writeln!(
                    out,
                    "{:>6}  {}  {}",
                    record.seq,
                    utc_text(record.at.utc_ms),
                    escape_invisible(&event.to_string())
                )?;
            }
            damage = damage.or(folded.err().map(|error| error.to_string()));
        }
    }
    if let Some(damage) = damage {
        writeln!(out, "{damage}")?;
    }
    Ok(out)
}

/// Checks a journal. `id_or_path` is a session's id, or the path of a journal or of a session's directory.
pub fn journal_verify(root: &Path, id_or_path: &str) -> Result<String> {
    let path = Path::new(id_or_path);
    let verified = if id_or_path.contains('/') && path.exists() {
        journal::verify(path)?
    } else {
        let sessions = SessionStore::new(root);
        journal::verify(sessions.dir(&sessions.resolve(id_or_path)?)?.path())?
    };
    let [first, last] = [verified.first, verified.last].map(|at| utc_text(at.utc_ms));
    let mut out = format!(
        "complete: {} records from {first} to {last}\nhead: {}\n",
        verified.records, verified.head
    );
    if let Some(torn) = &verified.torn {
        writeln!(out, "{}", describe_torn(torn))?;
    }
    Ok(out)
}

/// Escapes characters in JSON that a terminal would interpret or hide.
fn escape_invisible(json: &str) -> String {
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
