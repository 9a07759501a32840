//! Lets a drill follow its session if a colleague takes the session over with `resume --from`.
//!
//! The hosts have a copy of the journal, but not of the drill's own files. The practice cluster's directory therefore
//! says where these files are.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::Context as _;

use super::{activity, ask_who_continues, record::DrillRecord};
use crate::practice_clusters::PracticeSetup;
use driver::{plain::terminal as plain, run::OpenSession};
use engine::journal::SessionStore;

/// The file in the cluster's directory that names the directory of the drill's session.
const POINTER_FILE: &str = "drill-session";

/// Notes in the cluster's directory where the files of its drill are.
pub fn write_pointer(cluster: &Path, session: &Path) -> anyhow::Result<()> {
    let path = cluster.join(POINTER_FILE);
    fs::write(&path, session.as_os_str().as_encoded_bytes())
        .with_context(|| format!("writing {}", path.display()))
}

/// Continues the drill of a session that was just taken over, if it is one. Without its files, the session continues as
/// an ordinary practice.
pub fn adopt_drill(sessions: &SessionStore, session: &OpenSession, setup: &PracticeSetup) {
    if let Err(error) = copy_files(sessions, session, setup) {
        tell!("firstlight: this drill will have no surprises and no debrief: {error:#}");
    }
}

fn copy_files(
    sessions: &SessionStore,
    session: &OpenSession,
    setup: &PracticeSetup,
) -> anyhow::Result<()> {
    let Some(cluster) = setup.cluster_of(&session.state.session.opened) else {
        return Ok(());
    };
    let pointer = fs::read_to_string(cluster.dir().join(POINTER_FILE));
    let from = PathBuf::from(pointer.unwrap_or_default());
    if !from.ends_with(&session.id) {
        return Ok(());
    }
    let dir = sessions.dir(&session.id)?;
    let to = dir.path();
    if from != to {
        let record = DrillRecord::read(&from)?;
        let mut record = record.with_context(|| format!("{} is gone", from.display()))?;
        record.earlier_dirs.push(from.clone());
        record.write(to)?;
        let activity = from.join(activity::FILE);
        if activity.exists() {
            fs::copy(activity, to.join(activity::FILE))?;
        }
        write_pointer(cluster.dir(), to)?;
        // The first person is no longer offered this drill.
        let earlier = SessionStore::new(from.parent().unwrap_or(&from)).dir(&session.id)?;
        earlier.save_continued_elsewhere("a colleague took the drill over")?;
    }
    if plain::has_person() {
        ask_who_continues(
            sessions,
            &session.id,
            "This is a drill. Who takes over? A name, or only [Enter]: ",
        )?;
    }
    Ok(())
}
