//! Decides how far a log is replayed: to its last entry, unless another usable log has a later term.
//!
//! An election would do the same. The entries after the commit mark may be confirmed writes. But a deposed leader has entries
//! there that nobody confirmed, and these would give its data the highest revision.

use crate::{disk, member_host::MemberHost};
use actions::prelude::*;
use etcd_formats::wal::LogEnd;

outputs! {
    pub(crate) struct FoundEnd {
        end: Option<LogEnd> as Serde,
    }
}

/// A damaged log does not fail the check, because the database alone can still be restored.
pub(crate) async fn check(context: &Context<'_>) -> CheckResult {
    let read = disk::read_log_end(&MemberHost::own(context)?).await;
    let (end, seen) = match read.map(|log| log.end()) {
        Ok(Some(end)) => (Some(end), format!("term {}, index {}", end.term, end.index)),
        Ok(None) => (None, "its log has no entry".to_owned()),
        Err(why) if context.host.is_silent() => return Err(why),
        Err(why) => (None, clean::line(format!("its log was not read: {why}"))),
    };
    Ok(Report::passes(seen).with_outputs(FoundEnd { end }.into()))
}

/// The argument COMMIT of `save-data.sh`. It is empty if the replay ends at the log's own commit mark.
pub(crate) async fn commit_argument(
    context: &Context<'_>,
    host: &MemberHost<'_>,
    register: Option<&String>,
) -> Result<String, ActionError> {
    let ends: Vec<_> = register
        .into_iter()
        .flat_map(|register| context.results::<FoundEnd>(register))
        .filter(|(name, _)| !context.is_excluded(name))
        .filter_map(|(name, found)| Some((name, found.end?)))
        .collect();
    if ends.iter().all(|(name, _)| name.as_str() != host.name()) {
        return Ok(String::new());
    }
    // Someone may have started the member since its end was recorded.
    let log = disk::read_log_end(host)
        .await
        .map_err(ActionError::Failed)?;
    let is_overruled = |own: LogEnd| ends.iter().any(|(_, other)| own.is_overruled_by(*other));
    Ok(match log.commit_record() {
        Some((offset, record)) if !log.end().is_some_and(is_overruled) => {
            let escaped = record.iter().map(|byte| format!("\\0{byte:03o}"));
            format!("{offset} {}", escaped.joined(""))
        }
        _ => String::new(),
    })
}
