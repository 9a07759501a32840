//! Warns of a log that was deleted under a running scheduler. Its files are lost when that process ends.

use super::{START, Schedulers};
use crate::doctor::{
    CHECK_TIMEOUT, CheckedHost,
    check_up::{CheckKind, CheckRow, CheckState, RowReason},
};
use actions::{
    context::Context,
    kinds::files::{HeldFiles, held_files},
};
use session::EarlierOutputs;

const SEE_WARNING: &str = "change nothing here, and keep the scheduler running: see the first row";

pub(super) async fn read(target: &CheckedHost) -> Option<Result<HeldFiles, String>> {
    let (env, earlier) = (&target.doctor.env, EarlierOutputs::new());
    let host = env.host(&target.name).ok()?;
    let context = Context::new(env, &target.name, host, &earlier, CHECK_TIMEOUT);
    Some(
        held_files(&context, &target.var("log_dir")?)
            .await
            .map_err(String::from),
    )
}

/// `others` has the rows of the files that still exist, with their verdict.
pub(super) fn rows(schedulers: &Schedulers, others: &[CheckRow]) -> Vec<CheckRow> {
    let rows = schedulers.iter().filter_map(|(host, scheduler)| {
        let is_log = |row: &&CheckRow| row.check == CheckKind::Log && row.is_on_host(&host.0);
        let log = others.iter().find(is_log)?.state;
        let row = match scheduler.deleted.as_ref()? {
            Ok(held) => judge(held, log)?,
            Err(_) if log == CheckState::Well => return None,
            Err(why) => CheckKind::Log.unknown(why.clone()).with_advice(
                "before you stop its scheduler, look for deleted files in /proc/PID/fd",
            ),
        };
        Some(row.on_host(&host.0))
    });
    rows.collect()
}

fn judge(held: &HeldFiles, log: CheckState) -> Option<CheckRow> {
    // LevelDB deletes the tables that it has merged, and a reader may still have one.
    let is_table = |name: &String| matches!(name.rsplit_once('.'), Some((_, "ldb" | "sst")));
    if held.names.is_empty() || log == CheckState::Well && held.names.iter().all(is_table) {
        return None;
    }
    let advice = match &held.warning {
        None => format!("recover with `{START}`: it saves these files before it stops a scheduler"),
        Some(why) => format!(
            "{why}. Copy them from /proc/PID/map_files, then recover with `{START}`: it saves the others"
        ),
    };
    let row = CheckKind::Log.bad(
        "DO NOT STOP OR RESTART the scheduler, or its host. Files of its log were deleted, but are still open. They are gone when the process ends",
    );
    Some(row.with_advice(advice).with_reason(RowReason::DataOnlyOpen))
}

/// Puts the warnings first, and withdraws each advice that contradicts them.
pub(super) fn put_first(rows: &mut [CheckRow]) {
    let is_warning = |row: &CheckRow| row.reason == Some(RowReason::DataOnlyOpen);
    rows.sort_by_key(|row| !is_warning(row));
    let (warnings, others) = rows.split_at_mut(rows.partition_point(is_warning));
    for row in others {
        let is_affected = row.host.is_some() && warnings.iter().any(|one| one.host == row.host);
        let may_contradict = row.reason == Some(RowReason::NeedsStart)
            || matches!(
                row.check,
                CheckKind::Log | CheckKind::LogDir | CheckKind::Service | CheckKind::Session
            );
        if is_affected && may_contradict && row.state != CheckState::Well {
            row.mend = Some(SEE_WARNING.to_owned());
            row.reason = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held(names: &[&str]) -> HeldFiles {
        HeldFiles {
            readable: names.len(),
            names: names.iter().map(ToString::to_string).collect(),
            warning: None,
        }
    }

    #[test]
    fn only_a_merged_table_of_a_sound_log_is_harmless() {
        for (names, log, warns) in [
            (&[][..], CheckState::NotWell, false),
            (&["000005.ldb"], CheckState::Well, false),
            (&["000005.ldb"], CheckState::NotWell, true),
            (&["000005.ldb", "000006.log"], CheckState::Well, true),
        ] {
            assert_eq!(judge(&held(names), log).is_some(), warns, "{names:?}");
        }
    }

    #[test]
    fn the_warning_comes_first_and_no_row_of_its_host_advises_a_restart() {
        let restart = |host| {
            let row = CheckKind::Flags.bad("").on_host(host);
            row.with_advice_to_start("restart it")
        };
        let stale = CheckKind::Log.bad("").on_host("s1").with_advice("stop it");
        let warning = judge(&held(&["LOCK"]), CheckState::NotWell).unwrap();
        let mut rows = [
            restart("s2"),
            restart("s1"),
            stale.with_reason(RowReason::StaleData),
            warning.on_host("s1"),
        ];
        put_first(&mut rows);
        assert!(rows[0].seen.starts_with("DO NOT STOP"));
        let advice: Vec<_> = rows[1..].iter().flat_map(|row| &row.mend).collect();
        assert_eq!(advice, ["restart it", SEE_WARNING, SEE_WARNING]);
        assert_eq!(rows[3].reason, None);
    }
}
