//! Plans the rescue of a damaged database: a patch for a copy of the file, on which etcd then replays the member's log.
//!
//! The keys are rows in the order of their revisions, so a lost page is a gap in the revisions. If the log reaches back to
//! before the first damage, the copy ends there, and the replay writes everything again. Otherwise the copy keeps every row
//! that can be read. A wrong row then gets the bytes of the log, but nobody can say what a gap lacks.

mod additions;
mod pages;
mod patch;
mod rewind;

use std::collections::BTreeMap;

use text::words::grouped;
use thiserror::Error;

pub use self::{pages::RescueReader, patch::Patch};
use self::{
    pages::{Contents, Gap, IntactPages},
    rewind::Rewind,
};
use crate::{
    database::{Database, KeyVersion, ReadError, key_name},
    log_witness::Comparison,
    member::ListedMember,
    rows::{COMPACTED, row_key},
    wal::{LogPart, RaftFiles},
};

/// Each message completes "Its database cannot be rescued, because …".
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum NoRescue {
    #[error("no page says what it contains, or whether authentication was on")]
    NoRoot,
    #[error("authentication was on, or may have been, and its users or roles are unreadable")]
    NoUsers,
    #[error("none of its keys can be read")]
    NoKeys,
}

/// A reason why a rescue may lack something.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Doubt {
    #[error("it {0}")]
    History(ReadError),
    /// The text is that of the comparison.
    #[error("it {0}")]
    Differs(String),
    #[error("the changes {} cannot be read", describe_gaps(*.first, *.count))]
    Gaps { first: Gap, count: usize },
    #[error("it begins at a page that may be outdated")]
    OutdatedRoot,
    #[error("leases are lost, and their keys will not expire")]
    Leases,
    #[error("users or roles are lost")]
    Users,
    #[error("its log cannot be used, so the last writes are unknown")]
    NoLog,
}

fn describe_gaps(first: Gap, count: usize) -> String {
    let after = grouped(first.after.0);
    match (count, first.before) {
        (1, Some(before)) => format!("between the revisions {after} and {}", grouped(before.0)),
        (1, None) if first.after.0 == 0 => "of an unknown range of revisions".to_owned(),
        (1, None) => format!("after revision {after}"),
        _ => format!("in {count} places after revision {after}"),
    }
}

pub struct Rescue {
    pub patch: Patch,
    /// The contents of the patched copy.
    pub base: Database,
    /// False if etcd has to start without the log.
    pub uses_log: bool,
    /// Empty if nothing is missing.
    pub doubts: Vec<Doubt>,
}

/// A damaged database, and the log of its member.
pub struct DamagedMember<'a> {
    pages: IntactPages,
    log: Option<LogPart<'a>>,
}

impl<'a> DamagedMember<'a> {
    /// `files` has the whole log, from `WalReader::for_rescue`.
    pub fn new(reader: RescueReader, files: &'a RaftFiles) -> Result<Self, NoRescue> {
        let mut pages = reader.finish(files.whole().end().map(|end| end.index))?;
        let stored = pages.settings();
        let log = stored.applied_index.and_then(|applied| {
            let log = files.part_at(applied);
            let own = log.last()?.member_id;
            let is_member =
                stored.members.is_empty() || stored.members.iter().any(|one| one.id == own);
            let has_entry = log.entries().iter().any(|(index, _)| *index == applied);
            (is_member && has_entry).then_some(log)
        });
        // Only the log can show that nobody has changed the users since an outdated page.
        let knows_auth = pages.is_current || log.is_some();
        if !knows_auth || !pages.is_whole("auth") || stored.has_auth && !pages.has_all_users() {
            return Err(NoRescue::NoUsers);
        }
        pages.add_leases(&log.map_or_default(LogPart::entries));
        Ok(Self { pages, log })
    }

    /// The part of the log that continues the database.
    pub fn log(&self) -> Option<LogPart<'a>> {
        self.log
    }

    /// Ends the copy before its first damage. `None` if the log cannot be proven to continue it from there.
    pub fn rewound(&self) -> Option<Rescue> {
        let rewind = Rewind::find(&self.pages, self.log?)?;
        Some(self.rescue(&rewind.contents(&self.pages), Vec::new()))
    }

    /// Keeps every row that can be read, and adds the writes that the log is certain about.
    pub fn gathered(&self) -> Result<Rescue, NoRescue> {
        let gaps = self.pages.gaps();
        let mut contents = self.pages.with_freed_leaves(&gaps);
        let doubt = match gaps.first() {
            Some(first) => Some(Doubt::Gaps {
                first: *first,
                count: gaps.len(),
            }),
            None => self.mend(&mut contents),
        };
        if doubt.is_some() {
            if let Some(log) = self.log {
                additions::add(&mut contents, log, &self.pages.settings());
            }
            // Its history is not whole, so nobody may read it.
            let revision = contents.database().0.revision;
            contents.set_meta(COMPACTED, row_key((revision, 0), false));
        }
        let rescue = self.rescue(&contents, Vec::from_iter(doubt));
        if rescue.base.keys.is_empty() {
            return Err(NoRescue::NoKeys);
        }
        Ok(rescue)
    }

    /// Returns what is still wrong afterwards.
    fn mend(&self, contents: &mut Contents<'_>) -> Option<Doubt> {
        let compare = |database: &Database| {
            (self.log).map_or_else(Comparison::default, |log| Comparison::of(log, database))
        };
        additions::mend(contents, &compare(&contents.database().0).differences);
        let (database, fault) = contents.database();
        let differs = compare(&database).describe().map(Doubt::Differs);
        differs.or(fault.map(Doubt::History))
    }

    fn rescue(&self, contents: &Contents<'_>, mut doubts: Vec<Doubt>) -> Rescue {
        let (mut base, _) = contents.database();
        let is_orphan = |key: &KeyVersion| key.lease != 0 && !base.leases.contains(&key.lease);
        let lacks_leases = !self.pages.is_whole("lease") || base.keys.values().any(is_orphan);
        for (is_doubt, doubt) in [
            (!self.pages.is_current, Doubt::OutdatedRoot),
            (lacks_leases, Doubt::Leases),
            (!self.pages.has_all_users(), Doubt::Users),
            (self.log.is_none(), Doubt::NoLog),
        ] {
            if is_doubt {
                doubts.push(doubt);
            }
        }
        // A restore writes the members anew, so a lost list only matters for the replay.
        if let Some(file) = self.log.and_then(LogPart::last)
            && base.members.is_empty()
        {
            base.members
                .push(ListedMember::without_address(file.member_id));
        }
        Rescue {
            patch: Patch::new(contents, self.pages.page_size, self.pages.count),
            base,
            uses_log: self.log.is_some(),
            doubts,
        }
    }

    /// True if the replay has given the revision that the newest intact row has. A wrong beginning would shift all later ones.
    pub fn agrees_with(&self, result: &Database) -> bool {
        let entries = self.log.map_or_default(LogPart::entries);
        let writers = rewind::writers(&entries);
        let mut rows = BTreeMap::new();
        for row in self.pages.rows() {
            let version = row.change.version;
            let is_unique = |crc| {
                writers
                    .get(&(&row.key[..], crc))
                    .is_some_and(Option::is_some)
            };
            if !version.is_garbled && version.value_crc.is_some_and(is_unique) {
                rows.insert((key_name(&row.key), version.value_crc), version.revision);
            }
        }
        let both = result.keys.iter().filter_map(|(key, version)| {
            Some((
                version.revision,
                *rows.get(&(key.clone(), version.value_crc))?,
            ))
        });
        rows.values().all(|revision| *revision <= result.revision)
            && both
                .max()
                .is_none_or(|(replayed, stored)| replayed == stored)
    }
}
