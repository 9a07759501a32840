//! `scheduler_dirs`: the directories for a scheduler's log and backups, which a new host does not have yet.

use crate::outputs::BackupList;
use actions::{inventory_values::NO_LOG_FILE, prelude::*, program::sh};
use hosts::{DiscardOutput, ProgramEnd, Run};
use runbook::{
    kind::{Fields as _, KindField},
    text::TextSlot,
};

fields! {
    /// The directories of a scheduler, and what its user may do in them.
    pub enum SchedulerDirs {
        /// Check: always passes. Output `missing`: the directories that the recovery has to create.
        Look(Dirs),
        /// Create the missing ones for the user. Those that exist stay as they are.
        Create(Dirs),
        /// Check: the user can read the backups that a restore would use.
        Readable(Dirs),
    }
}

fields! {
    /// A scheduler's directories.
    pub struct Dirs {
        /// The directory of the replicated log.
        pub log: Text,
        /// The directory of the backups.
        pub backups: Text,
        /// The scheduler's user.
        pub user: Text,
        /// For `look`: the scheduler's log file. If neither it nor the replicated log exists, there is the output `never_ran`.
        pub log_file: Option<Text> = default,
        /// For `look`: the scheduler's service. With it, a log file counts as `none` if it is missing, or gets no line from the
        /// running scheduler. There is then the output `no_log_file`, and `wrong_log_file` says why.
        pub service: Option<Text> = default,
        /// For `readable`: the register of `backups`. The newest usable one of this host must be readable.
        pub listed: Option<String> = default,
        /// For `readable`: another file that must be readable if this host has it.
        pub chosen: Option<Text> = default,
    }
}

outputs! {
    pub struct DirsOutputs {
        missing: Option<String>,
        never_ran: Option<bool>,
        no_log_file: Option<bool>,
        wrong_log_file: Option<String>,
    }
}

impl KindField for Dirs {
    fn visit_texts<'a>(&'a mut self, visit: &mut dyn FnMut(TextSlot<'a>)) {
        self.fields()
            .into_iter()
            .for_each(|(_, field)| field.visit_texts(visit));
    }
}

pub(crate) const SCRIPT: &str = concat!(
    include_str!("as_user.sh"),
    include_str!("scheduler_dirs.sh")
);
/// The script's exit code if it cannot become the user.
const UNTESTED: i32 = 3;

impl Spec for SchedulerDirs {
    fn change(&self) -> Option<ChangeSpec> {
        matches!(self, Self::Create(_)).then(|| ChangeSpec::new("creates directories"))
    }

    fn outputs(&self) -> OutputType {
        OutputType::of::<DirsOutputs>()
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<BackupList>(&self.dirs().listed)
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![
            (&self.dirs().log, ValueFormat::Path),
            (&self.dirs().backups, ValueFormat::Path),
        ]
    }

    fn describe(&self) -> String {
        let Dirs {
            log, backups, user, ..
        } = self.dirs();
        match self {
            Self::Look(_) => format!("see whether {log} and {backups} have to be created"),
            Self::Create(_) => {
                format!("create {log} and {backups} for {user}, if they are missing")
            }
            Self::Readable(_) => format!("{user} can read the backups in {backups}"),
        }
    }
}

impl SchedulerDirs {
    /// Returns the warning of `look` about the log file.
    pub fn wrong_log_file(report: &Report) -> Option<String> {
        DirsOutputs::read(&report.outputs).wrong_log_file
    }

    fn dirs(&self) -> &Dirs {
        let (Self::Look(dirs) | Self::Create(dirs) | Self::Readable(dirs)) = self;
        dirs
    }

    fn program(&self, context: &Context<'_>, mode: &str) -> Run {
        let Dirs {
            log,
            backups,
            user,
            listed,
            chosen,
            ..
        } = self.dirs();
        let listed: Option<BackupList> = listed
            .as_ref()
            .and_then(|register| context.result_of(register, context.host_name));
        let newest = listed.and_then(|list| {
            list.backups
                .into_iter()
                .filter(|entry| entry.fit)
                .min_by_key(|entry| entry.rank)
        });
        let mut argv = sh(SCRIPT, &["sh", mode, &user.0, &log.0, &backups.0]);
        argv.extend(newest.map(|entry| entry.path));
        argv.extend(
            chosen
                .iter()
                .map(|path| path.0.clone())
                .filter(|path| path.starts_with(&backups.0)),
        );
        Run::new(argv, context.time_left())
    }
}

impl ActionImpl for SchedulerDirs {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let run = self.program(
            context,
            match self {
                Self::Look(_) => "look",
                Self::Readable(_) => "readable",
                Self::Create(_) => return not_a_check(),
            },
        );
        let ran = context.ask(&run).await?;
        let (user, paths) = (
            &self.dirs().user,
            clean::exact_lines(&ran.stdout)
                .iter()
                .take(4)
                .map(|path| quoted(path))
                .joined(" "),
        );
        Ok(match (self, &ran.end) {
            (Self::Look(dirs), ProgramEnd::Exited(0)) => {
                report_missing(context, dirs, paths).await?
            }
            (_, ProgramEnd::Exited(0)) if paths.is_empty() => {
                Report::passes(format!("{user} can read backups"))
            }
            (_, ProgramEnd::Exited(0)) => {
                let repair = format!("sudo chown {user} {paths} && sudo chmod u+rwX {paths}");
                Report::fails(format!("{user} cannot read backups. Run there: {repair}"))
                    .with_cause(Cause::PermissionDenied)
            }
            (_, ProgramEnd::Exited(UNTESTED)) => Report::passes(format!(
                "not tested, because this login cannot become {user}"
            )),
            _ => Report::unknown(describe_exit(&ran, &run)),
        })
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let Self::Create(Dirs { user, .. }) = self else {
            return not_an_action();
        };
        let run = self.program(context, "create");
        let ran = context.exec(&run, &DiscardOutput).await?;
        if ran.end != ProgramEnd::Exited(0) {
            return failed(describe_exit_and_output(&ran, &run));
        }
        Ok(Report::passes(format!(
            "created for {user}: {}",
            output_lines(&ran).iter().joined_or(", ", "nothing")
        )))
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        let Self::Create(Dirs { user, .. }) = self else {
            return Ok(None);
        };
        actions::needs::require(context, &[actions::needs::Need::User(&user.0)]).await?;
        Ok(Some(feasible(format!("would {}", self.describe()))))
    }
}

async fn report_missing(context: &Context<'_>, dirs: &Dirs, paths: String) -> CheckResult {
    let file = dirs
        .log_file
        .as_ref()
        .filter(|file| file.0.starts_with('/') && !file.0.contains(['*', '?']));
    let never_ran = match file {
        Some(file) => {
            context.host.stat(&dirs.log.0).await?.is_none()
                && context.host.stat(&file.0).await?.is_none()
        }
        None => false,
    };
    let is_none = dirs.log_file == Some(NO_LOG_FILE.into());
    let wrong_log_file = match (&dirs.log_file, &dirs.service) {
        (Some(log), Some(service)) if !is_none && !never_ran => {
            super::silent_log::why_silent(context, log.as_str(), service).await
        }
        _ => None,
    };
    let missing = (!paths.is_empty()).then_some(paths);
    let seen = format!(
        "{}{}directories to create: {}",
        phrase("", &wrong_log_file, "; "),
        text_if(never_ran, "no log file, as on a new host; "),
        missing.as_deref().unwrap_or("none")
    );
    let outputs = DirsOutputs {
        missing,
        never_ran: never_ran.then_some(true),
        no_log_file: (is_none || wrong_log_file.is_some()).then_some(true),
        wrong_log_file: wrong_log_file.map(|why| {
            format!("{why}, so Firstlight does not read it. Correct `log_file` in the inventory.")
        }),
    };
    Ok(Report::passes(seen).with_outputs(outputs.into()))
}
