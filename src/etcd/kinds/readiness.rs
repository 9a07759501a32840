//! Finds the newest snapshot that a restore could use, for `doctor`. It reads no more files than that needs.

use std::path::PathBuf;

use actions::prelude::*;
use session::plans::Soundness;

use crate::{
    SourceSurvey, known_files::KnownFiles, limits, observe_all, ranking::RestoreSource,
    survey::SNAPSHOTS_MAX,
};

/// The snapshots of a cluster, as a restore would judge them. Each text says what is wrong.
#[derive(Debug)]
pub enum SnapshotReadiness {
    /// The newest one that can be restored, and what is wrong with newer files.
    Usable {
        newest: RestoreSource,
        unusable: Option<String>,
        unchecked: Option<String>,
    },
    /// Each file has to be unpacked first, and none is known to be of no use.
    Unchecked(String),
    NoneUsable(String),
    /// A file or a place that could not be read may have a usable one.
    Unknown(String),
    NoSnapshots(Option<String>),
}

impl SnapshotReadiness {
    /// `directory` keeps what was read until the next time.
    pub async fn of_group(context: &Context<'_>, group: &str, directory: Option<PathBuf>) -> Self {
        let known = context.env.caches.of::<KnownFiles>();
        if let Some(directory) = directory {
            known.keep_in(directory);
        }
        let readiness = Self::read(context, group).await;
        known.forget_others();
        readiness
    }

    async fn read(context: &Context<'_>, group: &str) -> Self {
        let mut members = observe_all(context, group).await;
        limits::refresh(context, &mut members).await;
        let newest = SourceSurvey::of_newest(context, group, members.clone(), 1).await;
        let readiness = Self::judge(&newest);
        if newest.sources.is_empty() || matches!(readiness, Self::Usable { .. }) {
            return readiness;
        }
        let mut all = SourceSurvey::of_newest(context, group, members, SNAPSHOTS_MAX).await;
        // Only the cluster's own keys show whether a snapshot with other members is from its former hosts.
        all.add_current(context).await;
        Self::judge(&all)
    }

    fn judge(survey: &SourceSurvey) -> Self {
        let (mut usable, mut unusable) = (Vec::new(), survey.damaged.clone());
        for judged in survey.ranking().sources {
            let source = judged.source;
            let foreign = match judged.soundness {
                Soundness::Unsound => judged.origin.warning(&source.database),
                _ => None,
            };
            match foreign.or(judged.obstacles.into_iter().next()) {
                _ if !source.is_snapshot() => {}
                Some(why) => unusable.push(format!("{}: {}: {why}", source.host, source.name)),
                None => usable.push(source),
            }
        }
        let unusable = (!unusable.is_empty()).then(|| unusable.iter().first_few(SHOWN_MAX));
        let unchecked = survey.unchecked.first().map(String::from);
        if let Some(newest) = usable.into_iter().max_by_key(|source| source.written_ms) {
            return Self::Usable {
                newest: newest.clone(),
                unusable,
                unchecked,
            };
        }
        if let Some(unread) = survey.unsearched.as_ref().or(survey.unread.first()) {
            return Self::Unknown(unread.clone());
        }
        match (unusable, unchecked) {
            // The packed file may be no snapshot at all, so it does not make up for a damaged one.
            (Some(unusable), Some(unchecked)) => Self::Unknown(format!("{unusable}. {unchecked}")),
            (Some(unusable), None) => Self::NoneUsable(unusable),
            (None, Some(unchecked)) => Self::Unchecked(unchecked),
            (None, None) => Self::NoSnapshots(survey.problems.first().cloned()),
        }
    }
}

const SHOWN_MAX: usize = 3;
