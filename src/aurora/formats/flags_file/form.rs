//! The formats of flags files, and the places of flags in them.

use super::{
    FlagsFileError, environment_file, systemd_unit,
    tokens::{Quoting, Region, assignments, is_flag, split_words},
    upstart,
};

/// The form of a flags file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FlagsFileForm {
    /// Shell variables that a start script expands.
    Variables,
    /// A bash array.
    Array,
    /// A unit file or drop-in of systemd.
    Unit,
    /// A job file of Upstart.
    Job,
    /// A start script.
    Script,
    /// Variables in a file that only systemd reads. This form must be named, because the text does not show it, and a
    /// shell would read it differently.
    Environment,
    /// Only flags.
    Arguments,
}

impl FlagsFileForm {
    /// Every form.
    pub const ALL: [Self; 7] = [
        Self::Variables,
        Self::Array,
        Self::Unit,
        Self::Job,
        Self::Script,
        Self::Environment,
        Self::Arguments,
    ];

    /// Returns its name in an inventory.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Variables => "debian",
            Self::Array => "rpm",
            Self::Unit => "systemd",
            Self::Job => "upstart",
            Self::Script => "script",
            Self::Environment => "environment",
            Self::Arguments => "arguments",
        }
    }

    /// Returns the form with this name.
    ///
    /// # Errors
    /// There is no form with this name.
    pub fn from_name(name: &str) -> Result<Self, FlagsFileError> {
        Self::ALL
            .into_iter()
            .find(|form| form.name() == name)
            .ok_or_else(|| FlagsFileError::NoSuchForm(name.chars().take(40).collect()))
    }

    /// Recognises the form of a text.
    pub(super) fn detect(text: &str) -> Result<Self, FlagsFileError> {
        if text.starts_with("#!") && !only_sets_variables(text) {
            return Ok(Self::Script);
        }
        if systemd_unit::is_unit_file(text) {
            return Ok(Self::Unit);
        }
        if upstart::is_job_file(text) {
            return Ok(Self::Job);
        }
        let variables = assignments(text);
        if variables
            .iter()
            .any(|region| region.quoting == Quoting::Array && region.has_flags(text))
        {
            return Ok(Self::Array);
        }
        let all_words = split_words(text, &Region::unnamed(0..text.len(), Quoting::File));
        match (
            variables.is_empty(),
            all_words.first().is_some_and(|word| is_flag(&word.text)),
        ) {
            (true, true) => Ok(Self::Arguments),
            (true, false) if !all_words.is_empty() => Err(FlagsFileError::UnknownForm),
            _ => Ok(Self::Variables),
        }
    }

    /// Returns the regions that may contain flags.
    pub(super) fn regions(self, text: &str) -> Result<Vec<Region>, FlagsFileError> {
        match self {
            Self::Variables | Self::Array => Ok(assignments(text)),
            Self::Unit => systemd_unit::regions(text),
            Self::Job => Ok(upstart::regions(text)),
            Self::Script => Ok(upstart::script_regions(text)),
            Self::Environment => Ok(environment_file::regions(text)),
            Self::Arguments => Ok(vec![Region::unnamed(0..text.len(), Quoting::File)]),
        }
    }

    /// Returns whether the file itself has the command that starts the scheduler.
    pub const fn has_command(self) -> bool {
        matches!(self, Self::Unit | Self::Job | Self::Script)
    }

    /// Returns whether a shell runs the file.
    pub(super) const fn is_read_by_shell(self) -> bool {
        matches!(
            self,
            Self::Variables | Self::Array | Self::Job | Self::Script
        )
    }
}

/// Returns whether no line of a shell file can start a program. The settings of the rpm package begin with `#!`, too.
fn only_sets_variables(text: &str) -> bool {
    let variables = assignments(text);
    let mut rest = text.to_owned();
    for region in variables.iter().rev() {
        let before_end = region.value.end..region.statement.end;
        let after = text.get(before_end).unwrap_or_default();
        rest.replace_range(region.statement.clone(), &format!("{after}\n"));
    }
    let code = rest.lines().filter_map(|line| line.split('#').next());
    !variables.is_empty()
        && code
            .flat_map(|line| line.split([';', '&', '|']))
            .all(|command| {
                let mut words = command.split_whitespace();
                words
                    .find(|word| !matches!(*word, "if" | "then" | "elif" | "else" | "fi"))
                    .is_none_or(|word| {
                        matches!(
                            word,
                            "[" | "[["
                                | "test"
                                | "export"
                                | "declare"
                                | "set"
                                | "unset"
                                | "ulimit"
                                | "umask"
                        )
                    })
            })
}
