//! Reads and writes a scheduler's flags: in a file of any supported format, or with two commands of the
//! inventory.

use std::{collections::BTreeMap, sync::Mutex};

use tokio::sync::OnceCell;

use super::{Flags, environment::ServiceOnHost, handed::FlagsEvaluation};
use crate::{RequestedFlags, leaders::roster::string_var};
use actions::{
    kinds::{
        files::{self, CONFIG_BYTES_MAX, with_mode},
        service::{run_checked, run_command},
    },
    prelude::*,
};
use aurora::{
    flags::Flags as Given,
    flags_file::{
        EditedFlagsFile, FlagsFile, FlagsFileForm, StartScript,
        evaluated_flags::EvaluatedFlags,
        script_text::{lines_that_reset, without_comments},
    },
    releases::AuroraVersion,
    releases::flag_rules::{self, BadFlag, FlagSupport},
};
use hosts::{Attributes, DiscardOutput, HostError, ProgramEnd, Replacement, Run, lock, parent_dir};
use runbook::inventory::{FlagCommands, ManagedService, NEEDS_RELOAD};

const LOG_PATH_FLAG: &str = "native_log_file_path";

/// Mode of the saved copy if the flags are not in a file: it may contain credentials.
const SAVED_COPY_MODE: u32 = 0o600;
/// Host variable with the format, if the kind does not name it.
const FORM_VAR: &str = "flags_form";
/// Host variable with the script that reads the flags file and starts the scheduler.
const SCRIPT_VAR: &str = "start_script";
/// Value of that variable if there is no script.
const NO_SCRIPT: &str = "none";
/// Format name for flags that are managed by commands.
const BY_COMMAND: &str = "command";
/// Maximum number of problems in one message.
const PROBLEMS_MAX: usize = 5;

/// The place of the flags, and how to read and write them.
pub(super) struct FlagsStore<'a> {
    pub context: &'a Context<'a>,
    pub path: &'a str,
    backend: FlagsBackend,
    managed: Option<&'a ManagedService>,
    /// Cache of the flags that each text results in. An evaluation needs a round trip to the host.
    evaluated: Mutex<Vec<(Vec<u8>, EvaluatedFlags)>>,
    /// The script that reads the file at a start.
    script: OnceCell<Option<StartScript>>,
    pub has_timed_out: std::sync::atomic::AtomicBool,
    /// The text of a script can show a flag's value. It proves no edit, and not that a flag is missing.
    takes_text: bool,
}

enum FlagsBackend {
    File(Option<FlagsFileForm>),
    Command(FlagCommands),
}

/// The content of a flags file.
pub(super) struct FlagsContent {
    pub bytes: Vec<u8>,
    pub attributes: Attributes,
    /// `None` if a command has printed it.
    pub modified_ms: Option<i64>,
}

impl<'a> FlagsStore<'a> {
    /// The program that writes the flags, if they are in no file.
    pub fn write_program(&self) -> Option<String> {
        match &self.backend {
            FlagsBackend::Command(commands) => self.context.render(commands.write.first()?).ok(),
            FlagsBackend::File(_) => None,
        }
    }

    pub fn new(context: &'a Context<'a>, flags: &'a Flags) -> Result<Self, String> {
        let (Flags::Edit {
            file: path,
            form,
            service,
            ..
        }
        | Flags::Restore {
            file: path,
            form,
            service,
            ..
        }
        | Flags::File {
            file: path,
            form,
            service,
            ..
        }) = flags
        else {
            return Err("the flags of a process are in no file".to_owned());
        };
        let service = service
            .as_ref()
            .map(|name| context.env.service(name))
            .transpose()?;
        let form_name = form
            .as_ref()
            .map(Text::to_string)
            .or_else(|| string_var(context.env, context.host_name, FORM_VAR));
        let how = match form_name.as_deref() {
            None => FlagsBackend::File(None),
            Some(BY_COMMAND) => {
                let commands = service.and_then(|service| service.flags.clone());
                FlagsBackend::Command(commands.ok_or(
                        "its flags are read and written by commands, but the inventory's service has no `flags`",
                    )?)
            }
            Some(configured) => FlagsBackend::File(Some(
                FlagsFileForm::from_name(configured).map_err(error_text)?,
            )),
        };
        Ok(Self {
            context,
            path: path.as_str(),
            backend: how,
            managed: service.and_then(|service| service.managed.as_ref()),
            evaluated: Mutex::default(),
            script: OnceCell::new(),
            has_timed_out: false.into(),
            takes_text: matches!(flags, Flags::File { has_not, .. } if has_not.is_empty()),
        })
    }

    pub async fn read(&self) -> Result<Option<FlagsContent>, ActionError> {
        match &self.backend {
            FlagsBackend::File(_) => {
                let [content] = read_files(self.context, [self.path]).await?;
                Ok(content)
            }
            FlagsBackend::Command(commands) => {
                let (command, ran) =
                    run_command(self.context, &commands.read, &DiscardOutput).await?;
                if ran.end != ProgramEnd::Exited(0) || ran.stdout_truncated {
                    return failed(format!(
                        "the flags could not be read: {}",
                        describe_exit_and_output(&ran, &command)
                    ));
                }
                let directory = parent_dir(self.path);
                let above = self.context.stat(directory).await?;
                let above = above.ok_or_else(|| HostError::NotFound(directory.to_owned()))?;
                let attributes = with_mode(above.attributes, SAVED_COPY_MODE);
                Ok(Some(FlagsContent {
                    bytes: ran.stdout,
                    modified_ms: None,
                    attributes,
                }))
            }
        }
    }

    /// Reads the flags and the saved copy.
    pub async fn read_with_original(
        &self,
        keep: &str,
    ) -> Result<[Option<FlagsContent>; 2], ActionError> {
        match &self.backend {
            FlagsBackend::File(_) => read_files(self.context, [self.path, keep]).await,
            FlagsBackend::Command(_) => {
                let [kept] = read_files(self.context, [keep]).await?;
                Ok([self.read().await?, kept])
            }
        }
    }

    pub fn parse(&self, bytes: &[u8]) -> Result<FlagsFile, String> {
        let form = match &self.backend {
            FlagsBackend::File(form) => *form,
            FlagsBackend::Command(_) => Some(FlagsFileForm::Arguments),
        };
        FlagsFile::parse_as(bytes, form).map_err(|error| format!("{}: {error}", self.path))
    }

    /// Returns the flags that the start script would pass with this text.
    pub async fn evaluate(&self, bytes: &[u8]) -> Result<EvaluatedFlags, String> {
        if let Some((_, handed)) = lock(&self.evaluated).iter().find(|(text, _)| text == bytes) {
            return Ok(handed.clone());
        }
        let flags = self.evaluate_afresh(bytes, false).await?;
        lock(&self.evaluated).push((bytes.to_vec(), flags.clone()));
        Ok(flags)
    }

    pub async fn evaluate_afresh(
        &self,
        bytes: &[u8],
        finds_guesses: bool,
    ) -> Result<EvaluatedFlags, String> {
        let file = self.parse(bytes)?;
        let script = self
            .script
            .get_or_try_init(|| self.start_script(file.form()))
            .await?;
        let file = script
            .iter()
            .fold(file, |file, script| script.with_same_shell(file));
        let service = self.service_on_host()?;
        let evaluation = FlagsEvaluation {
            host: &*self.context.host,
            cache: &self.context.env.caches.of(),
            service: service.as_ref(),
            path: self.path,
            timeout: self.context.time_left(),
            finds_guesses,
            has_timed_out: &self.has_timed_out,
            takes_text: self.takes_text,
        };
        let mut flags = evaluation.of_file(&file).await?;
        if flags.is_by_text {
            let code = without_comments(&String::from_utf8_lossy(bytes));
            let log = flags.flags.get(LOG_PATH_FLAG).map(str::to_owned);
            let log =
                log.or_else(|| string_var(self.context.env, self.context.host_name, "log_dir"));
            let resets = lines_that_reset(&[(self.path, code)], BTreeMap::new(), log.as_deref());
            if let Some(danger) = resets.into_iter().next() {
                return Err(danger);
            }
        }
        if let Some(script) = script
            && let Some(by_script) = evaluation.of_script(script, &file).await?
        {
            flags = flags.with_script_flags(by_script);
        }
        Ok(flags)
    }

    pub fn service_on_host(&self) -> Result<Option<ServiceOnHost>, String> {
        let Some(managed) = self.managed else {
            return Ok(None);
        };
        Ok(Some(ServiceOnHost {
            manager: managed.manager,
            unit: self.context.render(&managed.unit)?,
            program: self.context.render_all(&managed.program)?,
        }))
    }

    /// True if an evaluation of this text has reached the scheduler's command: in the file, or in its start script.
    pub fn follows_command(&self, bytes: &[u8]) -> bool {
        matches!(self.script.get(), Some(Some(_)))
            || self
                .parse(bytes)
                .is_ok_and(|file| file.form().has_command())
    }

    /// Returns the script that reads the file: the host's own, or else the one of the packages.
    async fn start_script(&self, form: FlagsFileForm) -> Result<Option<StartScript>, String> {
        if !matches!(
            (&self.backend, form),
            (
                FlagsBackend::File(_),
                FlagsFileForm::Variables | FlagsFileForm::Array
            )
        ) {
            return Ok(None);
        }
        let configured = string_var(self.context.env, self.context.host_name, SCRIPT_VAR);
        let paths = match &configured {
            Some(value) if value == NO_SCRIPT => return Ok(None),
            Some(path) => vec![path.clone()],
            None => StartScript::possible_paths(self.path),
        };
        if paths.is_empty() {
            return Ok(None);
        }
        let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
        let content = self
            .context
            .host
            .read_files(&paths, CONFIG_BYTES_MAX)
            .await?;
        let script = paths
            .iter()
            .zip(content)
            .find_map(|(script_path, content)| {
                StartScript::for_settings(self.path, script_path, &content?.bytes)
            });
        match configured.filter(|_| script.is_none()) {
            Some(path) => Err(format!(
                "{path}, which the inventory sets as {SCRIPT_VAR}, does not read {}",
                self.path
            )),
            None => Ok(script),
        }
    }

    /// Returns the flags that a scheduler gets with this text.
    pub async fn effective_flags(&self, bytes: &[u8]) -> Result<Given, String> {
        Ok(self.evaluate(bytes).await?.flags)
    }

    /// Compares two texts: byte by byte for files, flag by flag for commands.
    pub fn is_same(&self, one: &[u8], other: &[u8]) -> bool {
        match &self.backend {
            FlagsBackend::File(_) => one == other,
            FlagsBackend::Command(_) => match (self.parse(one), self.parse(other)) {
                (Ok(one), Ok(other)) => sorted_flags(&one) == sorted_flags(&other),
                _ => one == other,
            },
        }
    }

    /// Writes new flags, but only if the old ones are still as they were read. Saves the original first if a
    /// path is given, checks the result, and reloads the service manager if necessary.
    pub async fn replace(&self, change: &Replacement<'_>) -> Result<(), ActionError> {
        let bytes = change.new_content;
        match &self.backend {
            FlagsBackend::File(_) => replace_file(self.context, self.path, change).await?,
            FlagsBackend::Command(commands) => {
                if let (Some(keep), Some(original)) = (change.backup_path, change.old_content) {
                    self.context
                        .host
                        .write_atomic(keep, &mut &*original, change.attributes, None)
                        .await?;
                }
                // The original is already saved at this point.
                let read = self.read().await.or_else(failed)?;
                let now = read.map(|current| current.bytes);
                if let (Some(original), Some(now)) = (change.old_content, now)
                    && !self.is_same(&now, original)
                {
                    return Err(HostError::Changed(self.path.to_owned()).into());
                }
                let argv = self
                    .context
                    .render_all(&commands.write)
                    .map_err(ActionError::Failed)?;
                let mut run = Run::new(argv, self.context.time_left());
                run.stdin = Some(bytes.to_vec());
                run.detached = self.context.next_detached_id();
                let ran = self.context.exec(&run, &self.context.sink).await?;
                if ran.end != ProgramEnd::Exited(0) {
                    return in_doubt(format!(
                        "writing the flags: {}",
                        describe_exit_and_output(&ran, &run)
                    ));
                }
                let written = self.read().await?.map_or_default(|current| current.bytes);
                if !self.is_same(&written, bytes) {
                    return in_doubt(
                        "the command that reads the flags does not show the new flags",
                    );
                }
            }
        }
        self.reload(bytes).await
    }

    /// Returns the SHA-256 of the content, if it is a file.
    pub fn digest(&self, bytes: &[u8]) -> Option<String> {
        matches!(self.backend, FlagsBackend::File(_)).then(|| text::digest::sha256_hex(bytes))
    }

    /// Describes how the written flags were checked.
    pub fn describe_verification(&self, written: &[u8]) -> String {
        let digest = self.digest(written);
        digest.map_or_else(
            || "compared flag by flag".to_owned(),
            |digest| format!("SHA-256 {digest}"),
        )
    }

    /// Explains why a start would not use these flags although they are in the unit, according to the service
    /// manager.
    pub async fn why_not_in_effect(
        &self,
        bytes: &[u8],
        set: &BTreeMap<String, String>,
    ) -> Result<Option<String>, String> {
        let is_unit = self
            .parse(bytes)
            .is_ok_and(|file| file.form() == FlagsFileForm::Unit);
        let Some(argv) = self
            .managed
            .filter(|_| is_unit)
            .and_then(ManagedService::needs_reload_command)
        else {
            return Ok(None);
        };
        let (_, ran) = run_command(self.context, &argv, &DiscardOutput).await?;
        let stdout = String::from_utf8_lossy(&ran.stdout);
        if stdout.lines().any(|line| line.trim() == NEEDS_RELOAD) {
            return Ok(Some(
                "systemd has not read it since: run daemon-reload".to_owned(),
            ));
        }
        // The value of a variable is not shown.
        let command = stdout
            .lines()
            .find_map(|line| line.strip_prefix("ExecStart="))
            .filter(|line| !line.contains('$'));
        let is_another = command.is_some_and(|command| {
            set.iter()
                .any(|(flag, value)| !command.contains(&format!("-{flag}={value}")))
        });
        Ok(is_another.then(|| {
            "a drop-in or another unit file makes systemd start another command: see `systemctl cat`".to_owned()
        }))
    }

    /// Reloads the service manager after a change of a unit or job. Repeating this does no harm.
    pub async fn reload(&self, bytes: &[u8]) -> Result<(), ActionError> {
        let argv = match (self.parse(bytes).map(|file| file.form()), self.managed) {
            (Ok(FlagsFileForm::Unit | FlagsFileForm::Job), Some(managed)) => {
                managed.reload_command()
            }
            (Ok(FlagsFileForm::Unit), None) => {
                ["systemctl", "daemon-reload"].map(Text::from).to_vec()
            }
            // Upstart notices changed files itself, and no manager reads the other forms.
            _ => Vec::new(),
        };
        if argv.is_empty() {
            return Ok(());
        }
        match run_checked(self.context, "reload", &argv).await {
            Ok(_) => Ok(()),
            Err(error) => failed(format!(
                "{} is written, but the service manager was not told: {}",
                self.path,
                String::from(error)
            )),
        }
    }
}

/// Sorts the flags, because a command may return them in another order.
fn sorted_flags(file: &FlagsFile) -> Vec<(String, Option<String>)> {
    let mut flags: Vec<_> = file
        .flags()
        .flags
        .into_iter()
        .map(|flag| (flag.name, flag.value))
        .collect();
    flags.sort();
    flags
}

async fn read_files<const N: usize>(
    context: &Context<'_>,
    paths: [&str; N],
) -> Result<[Option<FlagsContent>; N], ActionError> {
    let files = files::read_files(context, paths).await?;
    Ok(files.map(|file| {
        file.map(|file| FlagsContent {
            bytes: file.bytes,
            modified_ms: Some(file.stat.modified_ms),
            attributes: file.stat.attributes,
        })
    }))
}

/// Replaces a file. After a lost connection, reads it again to see whether it was written.
async fn replace_file(
    context: &Context<'_>,
    path: &str,
    change: &Replacement<'_>,
) -> Result<(), ActionError> {
    let Err(error) = context.host.replace(path, change).await else {
        return Ok(());
    };
    if matches!(error, HostError::ConnectionLost { .. })
        && context
            .host
            .read_file(path, CONFIG_BYTES_MAX)
            .await
            .is_ok_and(|written| written == change.new_content)
    {
        return Ok(());
    }
    // The write may still arrive.
    Err(error.into())
}

/// The expected flags, limited to those that the release knows.
pub(super) struct ResolvedFlags {
    pub set: BTreeMap<String, String>,
    pub unset: Vec<String>,
    pub version: AuroraVersion,
}

impl ResolvedFlags {
    /// Selects the flags. A flag that is already given proves that the release knows it.
    pub fn new(requested: RequestedFlags<'_>, given: &Given) -> Result<Self, String> {
        let text = requested.version.map_or_default(Text::as_str);
        let version = AuroraVersion::parse(text).unwrap_or_default();
        let mut set: BTreeMap<String, String> = requested
            .set
            .iter()
            .map(|(name, value)| (name.clone(), value.0.clone()))
            .collect();
        for (name, value) in requested.where_known {
            match flag_rules::flag_support(&version, name) {
                FlagSupport::No => {}
                FlagSupport::Unknown if !given.has(name) => {
                    return Err(format!(
                        "it is unknown whether a scheduler of release {text:?} knows -{name}; if it does not, it \
                         cannot start. Set the release, for example 0.22.0"
                    ));
                }
                FlagSupport::Yes | FlagSupport::Unknown => {
                    set.insert(name.clone(), value.0.clone());
                }
            }
        }
        // An unknown flag that is not present needs no check.
        let matters = |name: &&String| {
            given.has(name) || flag_rules::flag_support(&version, name) != FlagSupport::No
        };
        let unset = requested.unset.iter().filter(matters).cloned().collect();
        Ok(Self {
            set,
            unset,
            version,
        })
    }

    /// Refuses flags with which a scheduler of this release would not start.
    pub fn validate(&self) -> Result<(), String> {
        for (name, value) in &self.set {
            if flag_rules::flag_support(&self.version, name) == FlagSupport::No {
                let (name, version) = (name.clone(), self.version.to_string());
                return Err(BadFlag::UnknownName { name, version }.to_string());
            }
            flag_rules::check_value(&self.version, name, Some(value)).map_err(error_text)?;
        }
        Ok(())
    }

    /// Returns the edited file. Compares what the scheduler gets before and after, and refuses if it would not
    /// start with it.
    pub async fn edit(
        &self,
        store: &FlagsStore<'_>,
        bytes: &[u8],
    ) -> Result<EditedFlagsFile, ActionError> {
        let file = store.parse(bytes).map_err(ActionError::Failed)?;
        let before = store.evaluate(bytes).await.map_err(ActionError::Failed)?;
        // First tries to edit the flags where they are, then with all variables expanded.
        let in_place = file.edit(&self.set, &self.unset);
        let mut why = in_place.as_ref().err().map(ToString::to_string);
        for edited in [
            in_place,
            file.rewrite_expanded(&before, &self.set, &self.unset),
        ]
        .into_iter()
        .flatten()
        {
            match store.evaluate(&edited.bytes).await {
                Ok(after) if before.is_exact_edit(&after, &self.set, &self.unset) => {
                    let checked = match after.stale_variable(&before, &self.set) {
                        Some((variable, value)) => Err(format!(
                            "{variable} would still have {value}, and it is unknown which of its variables a start \
                             reads: set `{SCRIPT_VAR}` to the script that reads it, or edit it by hand"
                        )),
                        None => self.validate_edited(edited, &after.flags),
                    };
                    return checked
                        .map_err(|why| ActionError::Failed(format!("{}: {why}", store.path)));
                }
                Ok(after) => {
                    let difference =
                        EvaluatedFlags::describe_difference(&after.flags, &self.set, &self.unset);
                    why.get_or_insert(format!(
                        "it cannot be edited safely: {difference}; edit it by hand"
                    ));
                }
                Err(_) => {}
            }
        }
        let why = why.unwrap_or_else(|| {
            "it cannot be edited safely, because the resulting flags would be unknown; edit it by hand".to_owned()
        });
        let other_file = text_if(
            before.at_files_ms.is_some(),
            ". If these flags are in the file after the @, make that `flags_file`, with `flags_form: arguments`",
        );
        failed(format!("{}: {why}{other_file}", store.path))
    }

    fn validate_edited(
        &self,
        edited: EditedFlagsFile,
        given: &Given,
    ) -> Result<EditedFlagsFile, String> {
        let problems = flag_rules::check(&self.version, given);
        if problems.is_empty() {
            return Ok(edited);
        }
        Err(problems.iter().take(PROBLEMS_MAX).joined("; "))
    }

    /// Describes what could not be checked, if anything.
    pub fn unchecked_note(&self) -> Option<String> {
        self.version.is_unknown().then(|| {
            "the release is unknown, so only the rules for all releases were checked, but no flag names".to_owned()
        })
    }
}
