//! `backup_log`: builds a log that has a backup as its only snapshot, and saves it as evidence.

use crate::{
    outputs::{BackupEntry, BuiltLog},
    plans::read_backup,
};
use actions::prelude::*;
use logs::replog::{FirstPosition, from_backup::log_from_backup, verdict::describe_replica};

fields! {
    /// Builds a log from a backup of up to 256 MiB, reads it back, and compares it with the backup. It stays in the
    /// session's directory until `new_log` writes it to the hosts. Outputs `log` and `state`, as for `rebuilt_log`,
    /// and `origin`, a digest of its snapshot.
    pub struct BackupLog {
        /// The register of the `backup` that has checked the file.
        pub backup: String,
        /// The first position, from `log_begin` with `route: direct`.
        pub begin: Text,
    }
}

impl Spec for BackupLog {
    fn outputs(&self) -> OutputType {
        OutputType::of::<BuiltLog>()
    }

    fn describe(&self) -> String {
        format!(
            "build a log from the backup that begins at position {}, and read it back",
            self.begin
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<BackupEntry>([&self.backup])
    }
}

impl Probe for BackupLog {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let begin = FirstPosition::new(parse_number(self.begin.as_str(), "a position")?)
            .map_err(error_text)?;
        let unusable = |why| Ok(Report::fails(why).with_cause(Cause::UnusableFile));
        let Some(entry) = context
            .first_result::<BackupEntry>(&self.backup)
            .filter(|entry| entry.fit)
        else {
            return unusable("no backup has passed its checks".to_owned());
        };
        let backup = read_backup(context, &entry).await?;
        let built = tokio::task::spawn_blocking(move || log_from_backup(backup, begin)).await;
        let (files, read) = match built.map_err(error_text)? {
            Ok(built) => built,
            Err(why) => return unusable(why),
        };
        let (wal, mut notes) = (files.into_iter().next().unwrap_or_default().1, Vec::new());
        let Some(log) = context
            .save_as_output("backup-log.bin", wal, &mut notes)
            .await
        else {
            return Err(format!(
                "the log is not saved{}",
                phrase(": ", notes.last(), "")
            ));
        };
        let outputs = BuiltLog {
            log: Some(log),
            origin: Some(super::in_place::origin_digest(&read)),
            state: Some(super::state_digest(&read)),
        };
        Ok(Report::passes(describe_replica(&read)).with_outputs(outputs.into()))
    }
}
