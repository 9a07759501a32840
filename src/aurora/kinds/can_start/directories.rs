//! The directories that a scheduler writes, and the files that its flags name.

use super::{Findings, Scheduler};
use crate::{
    flags::next_start::NextStart, log::empty_log::is_barred, schedulers::scheduler_dirs::SCRIPT,
};
use actions::{prelude::*, program::sh};
use hosts::{DiscardOutput, ProgramEnd, Run};

/// A scheduler reads these files at its start.
const FILE_FLAGS: [&str; 6] = [
    "framework_authentication_file",
    "shiro_ini_path",
    "kerberos_server_keytab",
    "webhook_config",
    "tier_config",
    "custom_executor_config",
];

pub(super) async fn check(
    scheduler: &Scheduler<'_>,
    next: Option<&NextStart>,
    findings: &mut Findings,
) {
    let Some(lines) = unusable_paths(scheduler, next).await else {
        findings.untested.push("directories");
        return;
    };
    let user = scheduler.check.user.as_str();
    for (what, path) in lines.iter().filter_map(|line| line.split_once(' ')) {
        match what {
            // The session that has put this file there takes it back before its start.
            "directory" if is_barred(scheduler.context, path).await.is_ok_and(|is| is) => {}
            "directory" => findings
                .faults
                .push(describe_unwritable(scheduler, path).await),
            // A restore replaces these files. An abort, and a training that keeps the log, start with them.
            "log" => findings.warnings.push(format!(
                "{user} cannot use {path}, so the scheduler cannot start with its present log"
            )),
            // A container may have the file.
            _ => {
                findings.lacks_a_file = true;
                findings.warnings.push(format!(
                    "its flags name {path}, which {user} cannot read on the host"
                ));
            }
        }
    }
}

/// `None` if this login cannot become the scheduler's user.
async fn unusable_paths(
    scheduler: &Scheduler<'_>,
    next: Option<&NextStart>,
) -> Option<Vec<String>> {
    let log = scheduler.var("log_dir").ok()?;
    let backups = scheduler.var("backup_dir").ok()?;
    let user = scheduler.check.user.as_str();
    let mut argv = sh(SCRIPT, &["sh", "start", user, &log, &backups]);
    let named = FILE_FLAGS.iter().filter_map(|name| next?.flags.get(name));
    argv.extend(
        named
            .filter(|path| path.starts_with('/'))
            .map(str::to_owned),
    );
    let run = Run::new(argv, scheduler.context.time_left());
    let ran = scheduler.context.exec(&run, &DiscardOutput).await.ok()?;
    (ran.end == ProgramEnd::Exited(0)).then(|| clean::exact_lines(&ran.stdout))
}

async fn describe_unwritable(scheduler: &Scheduler<'_>, path: &str) -> String {
    let user = scheduler.check.user.as_str();
    let word = quoted(path);
    let stat = scheduler.context.stat_target(path).await.ok().flatten();
    match stat.filter(|stat| stat.owner != user) {
        Some(stat) => format!(
            "{path} belongs to {}, not to {user}, who cannot write it. Correct `scheduler_user` in the inventory, or run \
             there: sudo chown -H -R {user} {word}",
            stat.owner
        ),
        None => format!(
            "{user} cannot write {path}. Unless its file system is read-only, run there: sudo chmod u+rwx {word}"
        ),
    }
}
