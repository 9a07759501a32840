//! Reads the files that contain a scheduler's flags, and edits the flags in their place.
//!
//! There is no I/O here. These forms are known:
//!
//! - *Variables*: shell assignments (`/etc/default/aurora-scheduler`). Some variables contain one flag each, and
//!   `EXTRA_SCHEDULER_ARGS` contains any flags.
//! - *Array*: a bash array of flags (`/etc/sysconfig/aurora-scheduler`, earlier `/etc/sysconfig/aurora`).
//! - *Unit*: a systemd unit or drop-in with the flags in its command.
//! - *Job*: a job of Upstart.
//! - *Script*: a start script.
//! - *Environment*: variables that systemd passes to the service.
//! - *Arguments*: `-flag=value` words, on one line or one per line. A command that prints the flags uses this form,
//!   too.
//!
//! An edit changes no other byte. It replaces a flag in place, because a scheduler does not start if a flag is given
//! twice. It refuses a file that cannot be edited like this, with the reason.
//!
//! A file that a shell reads is a program. Only the shell knows which assignment counts, the result of `$( … )`, and
//! which branch runs. [`evaluated_flags`] therefore asks the shell before and after an edit, and [`start_script`] does
//! the same with the script that reads the file.

mod deterministic;
mod edit;
mod environment_file;
pub mod evaluated_flags;
mod form;
pub mod script_text;
mod start_script;
mod systemd_unit;
mod tokens;
mod upstart;

use thiserror::Error;

use self::tokens::{
    Quoting, Region, WrittenFlag, scheduler_arguments, split_name, split_words, texts,
};
use crate::flags::{Flag, Flags};

pub use self::{
    environment_file::environment_variables, form::FlagsFileForm, start_script::StartScript,
    upstart::with_override,
};

/// Variables of the Debian package that contain one flag each.
const FLAG_VARIABLES: [(&str, &str); 9] = [
    ("CLUSTER_NAME", "cluster_name"),
    ("HTTP_PORT", "http_port"),
    ("QUORUM_SIZE", "native_log_quorum_size"),
    ("ZK_ENDPOINTS", "zk_endpoints"),
    ("MESOS_MASTER", "mesos_master_address"),
    ("ZK_SERVERSET_PATH", "serverset_path"),
    ("ZK_LOGDB_PATH", "native_log_zk_group_path"),
    ("LOGDB_FILE_PATH", "native_log_file_path"),
    ("BACKUP_DIR", "backup_dir"),
];
/// The variable that can contain any flag.
const EXTRA_ARGS_VARIABLE: &str = "EXTRA_SCHEDULER_ARGS";
/// The array of the RPM packages that contains the flags.
const FLAGS_ARRAY: &str = "AURORA_FLAGS";
/// The deepest nesting of variables that is resolved.
const EXPANSIONS_MAX: usize = 8;
/// The longest value after its variables were resolved, in bytes. A variable that names itself several times would
/// grow without end.
const EXPANDED_BYTES_MAX: usize = 64 * 1024;

/// The reason why a flags file cannot be edited.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum FlagsFileError {
    #[error("it is not text: it contains zero bytes")]
    NotText,
    #[error("it contains neither variables nor flags")]
    UnknownForm,
    /// It does not have the requested form.
    #[error("it does not have the form {0:?}: {1}")]
    WrongForm(&'static str, &'static str),
    /// The requested form does not exist.
    #[error(
        "{0:?} is not a form of flags files: debian, rpm, systemd, upstart, script, environment, arguments, command"
    )]
    NoSuchForm(String),
    /// The flags are in another file.
    #[error("the flags are not in this file: {0}")]
    NotHere(String),
    /// The flag may be given in another file.
    #[error(
        "-{flag} may be given in {variable}, which this file does not set: edit the file that sets it"
    )]
    Elsewhere { flag: String, variable: String },
    /// The effect of an edit is uncertain.
    #[error("it cannot be edited safely: {0}; edit it by hand")]
    Unsafe(String),
    /// A scheduler would not start with it.
    #[error(
        "-{0} is given more than once, and a scheduler does not start with that: remove one by hand"
    )]
    Duplicate(String),
    /// The value would need quoting that the file's reader may not undo.
    #[error("the value {value:?} of -{flag} contains characters that a shell would change")]
    Value { flag: String, value: String },
    /// Quotes of several kinds in one value.
    #[error("the value of {0} has several quoted parts: edit it by hand")]
    MixedQuotes(String),
    /// The shell that reads it does not show the scheduler's flags.
    #[error("the scheduler's flags are unknown: {0}")]
    FlagsUnknown(String),
    /// The shell stops at a command that it may not run. [`FlagsFile::flags_by_text`] may still read the script.
    #[error(
        "the scheduler's flags are unknown: that depends on `{0}`, which Firstlight does not run for a check"
    )]
    NotFollowed(String),
    #[error(
        "it DELETES THE LOG at a start, with `{0}`. No restore would last: remove that command"
    )]
    DeletesLog(String),
    /// The flag is both set and unset.
    #[error("-{0} cannot be both set and removed")]
    SetAndUnset(String),
}

fn cannot_edit(why: &str) -> FlagsFileError {
    FlagsFileError::Unsafe(why.to_owned())
}

/// A flags file.
#[derive(Debug, Clone)]
pub struct FlagsFile {
    text: String,
    /// True if it is not UTF-8. Each byte then counts as one character, and is written back unchanged.
    is_not_utf8: bool,
    form: FlagsFileForm,
    regions: Vec<Region>,
    /// True if `/bin/sh` reads it, which may not be bash.
    is_run_by_sh: bool,
}

/// An edited file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EditedFlagsFile {
    /// The whole new text.
    pub text: String,
    /// The new content.
    pub bytes: Vec<u8>,
    /// A unified diff; empty if nothing changes.
    pub diff: String,
}

impl FlagsFile {
    /// Reads a file's bytes, and recognises the form.
    ///
    /// # Errors
    /// Its form is unknown, or it cannot be edited safely.
    pub fn parse(bytes: &[u8]) -> Result<Self, FlagsFileError> {
        Self::parse_as(bytes, None)
    }

    /// As [`Self::parse`], with a given form.
    ///
    /// # Errors
    /// It has another form, or cannot be edited safely.
    pub fn parse_as(bytes: &[u8], form: Option<FlagsFileForm>) -> Result<Self, FlagsFileError> {
        if bytes.contains(&0) {
            return Err(FlagsFileError::NotText);
        }
        let utf8 = std::str::from_utf8(bytes);
        let text = utf8.map_or_else(
            |_| bytes.iter().map(|byte| char::from(*byte)).collect(),
            str::to_owned,
        );
        let form = match form {
            Some(form) => form,
            None => FlagsFileForm::detect(&text)?,
        };
        let regions = form.regions(&text)?;
        // Upstart always uses `/bin/sh`.
        let by_sh =
            form == FlagsFileForm::Job || form == FlagsFileForm::Script && has_sh_shebang(&text);
        let file = Self {
            text,
            is_not_utf8: utf8.is_err(),
            form,
            regions,
            is_run_by_sh: by_sh,
        };
        file.check_form()?;
        Ok(file)
    }

    /// Returns the flags in the words of a command line, without those of the program that starts the scheduler.
    pub fn flags_from_argv(args: &[String]) -> Flags {
        Flags::from_words(Self::arguments_in(args))
    }

    /// Returns the words of a command line that are the scheduler's own.
    pub fn arguments_in(args: &[String]) -> &[String] {
        let texts: Vec<&str> = args.iter().map(String::as_str).collect();
        args.get(scheduler_arguments(&texts).unwrap_or(0)..)
            .unwrap_or_default()
    }

    pub const fn form(&self) -> FlagsFileForm {
        self.form
    }

    /// Refuses a file in which flags cannot be found.
    fn check_form(&self) -> Result<(), FlagsFileError> {
        match self.form {
            // An array that is set element by element has the usual name.
            FlagsFileForm::Array
                if !self.regions.iter().any(|region| {
                    region.quoting == Quoting::Array || region.name == FLAGS_ARRAY
                }) =>
            {
                Err(FlagsFileError::WrongForm("rpm", "no array is set in it"))
            }
            FlagsFileForm::Variables
                if self.regions.is_empty()
                    && FlagsFileForm::detect(&self.text).is_ok_and(|form| form != self.form) =>
            {
                Err(FlagsFileError::WrongForm(
                    "debian",
                    "no variable is set in it",
                ))
            }
            FlagsFileForm::Environment if self.regions.is_empty() => Err(
                FlagsFileError::WrongForm("environment", "no variable is set in it"),
            ),
            FlagsFileForm::Unit
                if !self
                    .used_regions()
                    .any(|region| region.has_flags(&self.text)) =>
            {
                Err(FlagsFileError::NotHere(self.where_flags_may_be()))
            }
            _ => Ok(()),
        }
    }

    /// Describes where the flags may be, if the file's command has none.
    fn where_flags_may_be(&self) -> String {
        let files = systemd_unit::environment_files(&self.text);
        if !files.is_empty() {
            return format!("its variables come from {}", files.join(", "));
        }
        match self.commands().next() {
            Some(command) => runs_without_flags(&texts(&split_words(&self.text, command))),
            None => "it does not start a program".to_owned(),
        }
    }

    fn commands(&self) -> impl Iterator<Item = &Region> {
        self.regions
            .iter()
            .filter(|region| region.quoting.is_command())
    }

    /// Returns the last assignment of a variable.
    fn assignment(&self, variable: &str) -> Option<&Region> {
        self.regions.iter().rfind(|region| region.name == variable)
    }

    /// Returns the regions that count. If the file has the command, these are the ones that the command uses.
    fn used_regions(&self) -> impl Iterator<Item = &Region> {
        let has_no_command = self.commands().next().is_none();
        let words = self
            .commands()
            .flat_map(|region| split_words(&self.text, region));
        let used: Vec<String> = words
            .filter_map(|word| referenced_variable(&word.text))
            .collect();
        self.regions.iter().filter(move |region| {
            has_no_command || region.name.is_empty() || used.contains(&region.name)
        })
    }

    /// Returns a variable of the command that this file does not set, and that may contain flags. Not needed if the
    /// shell is asked.
    fn unresolved_variable(&self) -> Option<String> {
        if self.form.is_read_by_shell() {
            return None;
        }
        self.commands().find_map(|region| {
            let all = split_words(&self.text, region);
            let texts = texts(&all);
            let from = scheduler_arguments(&texts).unwrap_or(0);
            texts
                .into_iter()
                .skip(from)
                .filter_map(referenced_variable)
                .find(|name| self.assignment(name).is_none())
        })
    }

    /// Returns the values of a flag according to the text. A scheduler only starts if there is at most one.
    pub fn values(&self, flag: &str) -> Vec<String> {
        let all = self.flags().flags.into_iter();
        all.filter(|written| written.name == flag)
            .map(|written| written.value.unwrap_or_default())
            .collect()
    }

    /// Returns every flag according to the text, including variables that contain one flag.
    pub fn flags(&self) -> Flags {
        let written = self.written_flags().into_iter().map(|(_, written)| {
            let value = written.value.map(|value| self.expanded(&value));
            Flag::new(&written.name, value)
        });
        let from_variables = FLAG_VARIABLES.iter().filter_map(|(_, name)| {
            let value = self.variable_region(name)?.content(&self.text);
            Some(Flag::new(name, Some(self.expanded(value))))
        });
        Flags {
            flags: written.chain(from_variables).collect(),
        }
    }

    /// Returns the job with the stanzas of its `.override`. It can be evaluated, but is no file to write.
    ///
    /// # Errors
    /// The result cannot be read.
    pub fn overridden_by(&self, changes: &str) -> Result<Self, FlagsFileError> {
        Self::parse_as(
            with_override(&self.text, changes).as_bytes(),
            Some(FlagsFileForm::Job),
        )
    }

    /// Returns the flags that a start script writes once, with a plain value. `None` if the master's address is not
    /// among them. They show what the script says, but prove no edit.
    pub fn flags_by_text(&self) -> Option<Flags> {
        // Only the shell knows which of several assignments counts.
        let mut plain = self.clone();
        plain.regions.retain(|region| {
            let same_name = self
                .regions
                .iter()
                .filter(|other| other.name == region.name);
            region.name.is_empty() || region.quoting == Quoting::Array || same_name.count() == 1
        });
        let words: Vec<String> = (plain.regions.iter())
            .flat_map(|region| split_words(&self.text, region))
            .filter(|word| referenced_variable(&word.text).is_none())
            .map(|word| plain.expanded(&word.text))
            .collect();
        let all = Flags::from_words(&words);
        let mut found = all.clone();
        // The programs of Mesos take two dashes.
        found.flags.retain(|flag| {
            let same_name = |other: &&Flag| other.name == flag.name && other.dashes == 1;
            let is_plain = flag.value.iter().all(|value| !value.contains(['$', '`']));
            flag.dashes == 1 && is_plain && all.flags.iter().filter(same_name).count() == 1
        });
        (self.form.has_command() && found.has("mesos_master_address")).then_some(found)
    }

    fn written_flags(&self) -> Vec<(&Region, WrittenFlag)> {
        let mut flags = Vec::new();
        for region in self.used_regions() {
            for flag in region.flags(&self.text) {
                flags.push((region, flag));
            }
        }
        flags
    }

    /// Returns the last assignment of the variable that contains a flag.
    fn variable_region(&self, flag: &str) -> Option<&Region> {
        if !matches!(
            self.form,
            FlagsFileForm::Variables | FlagsFileForm::Environment
        ) {
            return None;
        }
        let variable = variable_for(flag)?;
        self.regions
            .iter()
            .rfind(|region| region.name == variable && region.quoting != Quoting::Array)
    }

    /// Returns a value in which the variables of this file are resolved.
    fn expanded(&self, value: &str) -> String {
        let mut value = value.to_owned();
        for _ in 0..EXPANSIONS_MAX {
            let next = self.expanded_once(&value);
            if next == value || next.len() > EXPANDED_BYTES_MAX {
                break;
            }
            value = next;
        }
        value
    }

    fn expanded_once(&self, value: &str) -> String {
        let mut out = String::with_capacity(value.len());
        let mut rest = value;
        while let Some((before, after)) = rest.split_once('$') {
            out.push_str(before);
            let braced = after
                .strip_prefix('{')
                .and_then(|inner| inner.split_once('}'));
            let (name, after_name) = braced.unwrap_or_else(|| split_name(after));
            let value = self
                .assignment(name)
                .filter(|_| !name.is_empty())
                .and_then(|region| self.text.get(region.inner.clone()));
            match value.filter(|_| out.len() <= EXPANDED_BYTES_MAX) {
                Some(value) => {
                    out.push_str(value);
                    rest = after_name;
                }
                None => {
                    out.push('$');
                    rest = after;
                }
            }
        }
        out.push_str(rest);
        out
    }
}

/// Returns the variable of the Debian package that contains a flag.
fn variable_for(flag: &str) -> Option<&'static str> {
    let (variable, _) = FLAG_VARIABLES.iter().find(|(_, name)| *name == flag)?;
    Some(variable)
}

/// Describes a command that has no flags, by its first words.
fn runs_without_flags(command: &[&str]) -> String {
    let start = command.get(..3).unwrap_or(command).join(" ");
    format!("it runs {start:?} without any flags")
}

/// Returns whether a script's first line names `/bin/sh`.
fn has_sh_shebang(script: &str) -> bool {
    let line = script
        .lines()
        .next()
        .and_then(|line| line.strip_prefix("#!"))
        .unwrap_or_default();
    let program = line.split_whitespace().find(|word| !word.ends_with("/env"));
    program.is_some_and(|program| matches!(program.rsplit('/').next(), Some("sh" | "dash")))
}

/// Returns the variable in a word such as `$X`, `${X}` or `"${X[@]}"`.
fn referenced_variable(word: &str) -> Option<String> {
    let name = word.strip_prefix('$')?;
    let name = name
        .strip_prefix('{')
        .and_then(|name| name.strip_suffix('}'))
        .unwrap_or(name);
    let name = name
        .strip_suffix("[@]")
        .or_else(|| name.strip_suffix("[*]"))
        .unwrap_or(name);
    (tokens::is_name(name) || name == "@" || name == "*").then(|| name.to_owned())
}

#[cfg(test)]
mod tests;
