//! Chooses the file that has a scheduler's flags, or says what is wrong with each one that might have them.

use super::{
    installation::Installation, machine::FoundScheduler, start_files::StartFile,
    trust::check_writers,
};
use crate::{
    aurora_commands::survey::{SourceRank, facts_from_flags},
    discover::connect::COMMAND_TIMEOUT,
};
use actions::program_cache::ProgramCache;
use aurora::{
    flags::Flags,
    flags_file::{
        FlagsFile, FlagsFileForm, evaluated_flags::EvaluatedFlags, script_text::lines_that_reset,
    },
};
use aurora_kinds::{FlagsEvaluation, ServiceEnvironment, ServiceOnHost};
use hosts::Host;
use runbook::inventory::ServiceManager;

/// The flag that a restore edits. Its value shows which of several files is in use.
const MASTER_FLAG: &str = "mesos_master_address";

pub(super) struct FlagsFileSearch<'a> {
    pub host: &'a dyn Host,
    /// The user that runs the commands.
    pub user: &'a str,
    /// The file that the engineer has named. No other one counts then.
    pub named: Option<&'a str>,
    pub installation: &'a Installation,
    pub service: Option<&'a ServiceOnHost>,
    /// The file of an earlier inventory, and those of the packages. They come after the service's own.
    pub usual: Vec<String>,
}

impl FlagsFileSearch<'_> {
    /// Adds the file and its values, and returns its flags.
    pub async fn run(&self, scheduler: &mut FoundScheduler) -> Result<Flags, Vec<String>> {
        let (mut files, mut others) = (self.installation.files.clone(), self.usual.clone());
        files.retain(|file| !file.is_followed || file.names_master());
        if let Some(named) = self.named {
            files.retain(|file| file.path == named && !file.is_followed);
            others = vec![named.to_owned()];
        }
        let (of_service, mut accepted, mut rejected) = (files.len(), Vec::new(), Vec::new());
        for path in others {
            if files.iter().all(|file| file.path != path) {
                match StartFile::read(self.host, &path).await {
                    Ok(file) => files.push(file),
                    Err(why) => rejected.push((path, why)),
                }
            }
        }
        let is_of_systemd = matches!(scheduler.managed(), Some((ServiceManager::Systemd, _)));
        let running_master = scheduler
            .flags
            .as_ref()
            .and_then(|flags| flags.get(MASTER_FLAG));
        for (index, file) in files.iter().enumerate() {
            match self
                .judge(
                    file,
                    is_of_systemd && index < of_service && !file.is_followed,
                )
                .await
            {
                Ok((
                    parsed,
                    EvaluatedFlags {
                        flags,
                        guessed,
                        is_by_text,
                        ..
                    },
                )) => {
                    let master = flags.get(MASTER_FLAG);
                    // A script gives the flags of the settings that it reads, but an edit belongs where they are written.
                    let is_elsewhere = is_by_text || parsed.flags().get(MASTER_FLAG) != master;
                    accepted.push((
                        (
                            master != running_master,
                            index >= of_service,
                            !file.names_master(),
                            is_elsewhere,
                        ),
                        &file.path,
                        parsed.form(),
                        guessed,
                        flags,
                    ));
                }
                Err(why) => rejected.push((file.path.clone(), why)),
            }
        }
        // A start script can add the address to listen on to the settings that it reads.
        let of_scripts = accepted
            .iter()
            .filter(|((_, is_unused, ..), ..)| !is_unused);
        let ip = of_scripts
            .flat_map(|(.., flags)| &flags.flags)
            .find(|flag| flag.name == "ip")
            .cloned();
        let Some((_, path, form, guessed, mut flags)) =
            accepted.into_iter().min_by_key(|(rank, ..)| *rank)
        else {
            return Err(rejected
                .iter()
                .map(|(path, why)| {
                    format!(
                        "cannot take the flags from {path} on {}: {why}",
                        self.host.name()
                    )
                })
                .collect());
        };
        flags.flags.extend(ip.filter(|_| !flags.has("ip")));
        let facts = &mut scheduler.facts;
        facts.add(
            "flags_file",
            path.as_str(),
            &format!("it sets -{MASTER_FLAG}, in the form {}", form.name()),
            SourceRank::File,
        );
        if form == FlagsFileForm::Environment {
            let from = "a unit of systemd names the file, and no shell can read it";
            facts.observe("flags_form", form.name(), from);
        }
        let mut read = facts_from_flags(&flags, path, SourceRank::File);
        for (flag, variable) in &guessed {
            let mut without = flags.clone();
            without.flags.retain(|given| given.name != *flag);
            let why =
                format!("{path} takes it from ${variable}, whose setting Firstlight cannot read");
            read.doubt_differences(&facts_from_flags(&without, path, SourceRank::File), &why);
        }
        facts.extend(read);
        if scheduler.pid.is_none() {
            scheduler.guessed_address = guessed
                .get("http_port")
                .or(guessed.get("hostname"))
                .cloned();
        }
        Ok(flags)
    }

    /// Warns of each line that would delete or initialize the log at a start.
    pub async fn dangers(&self, scheduler: &FoundScheduler) -> Vec<String> {
        let mut files = self.installation.files.clone();
        let chosen = scheduler.facts.text("flags_file");
        // A file that was refused is the likeliest to have such a line.
        let others = match chosen.or(self.named.map(str::to_owned)) {
            Some(path) => vec![path],
            None => self.usual.clone(),
        };
        for path in others {
            if files.iter().all(|file| file.path != path) {
                files.extend(StartFile::read(self.host, &path).await);
            }
        }
        let environment = ServiceEnvironment::read(self.host, self.service, "").await;
        let variables = environment
            .variables
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)));
        let log_dir = scheduler.facts.text("log_dir").or(scheduler
            .facts
            .guess("log_dir")
            .map(|guess| guess.value.clone()));
        let files: Vec<_> = files
            .iter()
            .map(|file| (file.path.as_str(), file.code()))
            .collect();
        lines_that_reset(&files, variables.collect(), log_dir.as_deref())
    }

    async fn judge(
        &self,
        file: &StartFile,
        is_of_unit: bool,
    ) -> Result<(FlagsFile, EvaluatedFlags), String> {
        if file.is_followed && !self.usual.contains(&file.path) {
            let users = [
                self.user,
                self.installation.user.as_deref().unwrap_or(self.user),
            ];
            check_writers(self.host, &file.path, &users)
                .await
                .map_err(|why| {
                    format!(
                        "{why}. If you trust the file, name it as the flags file (--flags-file)"
                    )
                })?;
        }
        let parsed = FlagsFile::parse(&file.bytes).map_err(|why| why.to_string())?;
        let may_be_environment = is_of_unit && parsed.form() == FlagsFileForm::Variables;
        let read = self.evaluate(&file.path, parsed).await;
        // A file that no shell can read, and that a unit names, is read by systemd only.
        if read.is_err()
            && may_be_environment
            && let Ok(parsed) = FlagsFile::parse_as(&file.bytes, Some(FlagsFileForm::Environment))
        {
            return self.evaluate(&file.path, parsed).await.or(read);
        }
        read
    }

    async fn evaluate(
        &self,
        path: &str,
        file: FlagsFile,
    ) -> Result<(FlagsFile, EvaluatedFlags), String> {
        let evaluation = FlagsEvaluation {
            host: self.host,
            cache: &ProgramCache::default(),
            service: self.service,
            path,
            timeout: COMMAND_TIMEOUT,
            finds_guesses: true,
            has_timed_out: &false.into(),
            takes_text: true,
        };
        let flags = evaluation.of_file(&file).await?;
        flags
            .flags
            .get(MASTER_FLAG)
            .ok_or_else(|| format!("it does not set -{MASTER_FLAG}"))?;
        Ok((file, flags))
    }
}
