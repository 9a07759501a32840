//! Decides how far a log is replayed: to its last entry, unless another usable log has a later term.
//!
//! An election would do the same. The entries after the commit mark may be confirmed writes. But a deposed leader has entries
//! there that nobody confirmed, and these would give its data the highest revision.

use std::cmp::Reverse;

use crate::{disk, member_host::MemberHost};
use actions::prelude::*;
use etcd_formats::{
    wal::{LogEnd, LogPart, RaftFiles},
    working_copy::LogEnding,
};

outputs! {
    pub(crate) struct FoundEnd {
        end: Option<LogEnd> as Serde,
    }
}

/// A damaged log does not fail the check, because the database alone can still be restored.
pub(crate) async fn check(context: &Context<'_>) -> CheckResult {
    let read = disk::read_log_end(&MemberHost::own(context)?).await;
    let (end, seen) = match read {
        Ok(log) => {
            let (end, damage) = (
                log.whole().end(),
                text_if(log.whole().is_cut, ", before its damage"),
            );
            let last = end.map(|end| format!("term {}, index {}", end.term, end.index));
            (
                end,
                last.iter().joined_or("", "its log has no entry") + &damage,
            )
        }
        Err(why) if context.host.is_silent() => return Err(why),
        Err(why) => (None, format!("its log was not read: {why}")),
    };
    Ok(Report::passes(seen).with_outputs(FoundEnd { end }.into()))
}

/// The results of [`check`].
pub(crate) struct LogEnds {
    all: Vec<LogEnd>,
    has_own: bool,
}

impl LogEnds {
    pub(crate) fn recorded(context: &Context<'_>, register: Option<&String>) -> Self {
        let (hosts, all): (Vec<_>, Vec<_>) = register
            .into_iter()
            .flat_map(|register| context.results::<FoundEnd>(register))
            .filter(|(name, _)| !context.is_excluded(name))
            .filter_map(|(name, found)| Some((name, found.end?)))
            .unzip();
        Self {
            all,
            has_own: hosts.contains(&context.host_name),
        }
    }

    /// The index of the last entry to replay from this host's log.
    pub(crate) fn last_to_replay(&self, log: LogPart<'_>) -> u64 {
        let is_overruled = |own: LogEnd| self.all.iter().any(|other| own.is_overruled_by(*other));
        let end = log.end().filter(|end| self.has_own && !is_overruled(*end));
        log.committed().max(end.map_or(0, |end| end.index))
    }
}

/// The host with the most up-to-date log, if that has every write of this host's log.
pub(crate) fn covering_host(
    context: &Context<'_>,
    register: &str,
    has_data: impl Fn(&HostName) -> bool,
) -> Option<HostName> {
    let own = context
        .result_of::<FoundEnd>(register, context.host_name)?
        .end?;
    let ends = context.results::<FoundEnd>(register);
    let (_, Reverse(best)) = ends
        .filter(|(name, _)| !context.is_excluded(name) && has_data(name))
        .filter_map(|(name, found)| Some((found.end?, Reverse(name))))
        .filter(|(end, _)| end.covers(own))
        .max()?;
    Some(best.clone())
}

/// The argument ENDING of `save-data.sh` for a member's own database. It is empty if the log stays as it is.
pub(crate) async fn commit_argument(
    ends: &LogEnds,
    read_end: impl Future<Output = Result<RaftFiles, String>>,
) -> Result<String, ActionError> {
    if !ends.has_own {
        return Ok(String::new());
    }
    // Someone may have started the member since its end was recorded.
    let files = read_end.await.map_err(ActionError::Failed)?;
    let (log, last) = (files.whole(), ends.last_to_replay(files.whole()));
    // A cut would hide the damage, and the result would pass for the member's whole data.
    let ending = LogEnding::new(log, None, last).filter(|_| !log.is_cut && last > log.committed());
    Ok(ending.map_or_default(|ending| bytes_argument(ending.offset, &ending.records)))
}

/// A place, and bytes for `printf %b`.
pub(crate) fn bytes_argument(place: impl std::fmt::Display, bytes: &[u8]) -> String {
    let escaped = bytes.iter().map(|byte| format!("\\0{byte:03o}"));
    format!("{place} {}", escaped.joined(""))
}
