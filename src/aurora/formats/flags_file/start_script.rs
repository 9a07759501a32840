//! The script that reads a settings file and executes the scheduler. It may set other values after the file, or ignore
//! a new variable. It is therefore run as a probe, with the new content instead of the current file.

use super::{
    FlagsFile, FlagsFileError,
    deterministic::is_deterministic,
    evaluated_flags::{EvaluatedFlags, ShellProbe},
    form::FlagsFileForm,
    has_sh_shebang,
};

/// Its paths in the packages.
const PACKAGE_PATHS: [&str; 2] = [
    "/usr/bin/aurora-scheduler-startup",
    "/usr/sbin/aurora-scheduler-startup",
];

/// A start script that reads the settings file.
#[derive(Debug, Clone)]
pub struct StartScript {
    path: String,
    file: FlagsFile,
}

impl StartScript {
    /// Returns the possible paths of the script, below the same root as the settings file.
    pub fn possible_paths(settings_path: &str) -> Vec<String> {
        let root = settings_path
            .rfind("/etc/")
            .and_then(|at| settings_path.get(..at));
        root.into_iter()
            .flat_map(|root| PACKAGE_PATHS.map(|path| format!("{root}{path}")))
            .collect()
    }

    /// Returns the script with this text, if it reads the settings file.
    pub fn for_settings(settings_path: &str, path: &str, bytes: &[u8]) -> Option<Self> {
        let text = std::str::from_utf8(bytes)
            .ok()
            .filter(|text| text.contains(settings_path))?;
        let (text, by_sh) = (text.to_owned(), has_sh_shebang(text));
        let file = FlagsFile {
            text,
            is_not_utf8: false,
            form: FlagsFileForm::Script,
            regions: Vec::new(),
            is_run_by_sh: by_sh,
        };
        Some(Self {
            path: path.to_owned(),
            file,
        })
    }

    pub fn path(&self) -> &str {
        &self.path
    }

    /// Returns the settings, marked for the shell that runs this script.
    #[must_use]
    pub fn with_same_shell(&self, settings: FlagsFile) -> FlagsFile {
        FlagsFile {
            is_run_by_sh: self.file.is_run_by_sh,
            ..settings
        }
    }

    /// Returns the probe that finds out the scheduler's flags with these settings.
    pub fn probe(&self, settings: &FlagsFile, settings_path: &str) -> Option<ShellProbe> {
        let lines = settings.text.split_inclusive('\n');
        let text: String = lines.map(declared_globally).collect();
        let script = self.file.probe(&self.path)?;
        let script = ShellProbe {
            is_deterministic: is_deterministic(
                &self.file.text,
                Some((settings_path, &settings.text)),
            ),
            ..script
        };
        Some(script.with_env([
            format!("_fl_file={settings_path}"),
            format!("_fl_text={text}"),
        ]))
    }

    /// Returns the scheduler's flags from the output of the probe.
    ///
    /// # Errors
    /// The shell does not reach the scheduler's command, or the command has no flags.
    pub fn evaluate_probe(
        &self,
        stdout: &[u8],
        stderr: &[u8],
    ) -> Result<EvaluatedFlags, FlagsFileError> {
        self.file.evaluate_probe(stdout, stderr)
    }
}

/// Makes a declaration global: a variable that is declared inside a function would be lost after it.
fn declared_globally(line: &str) -> String {
    ["declare ", "typeset "]
        .iter()
        .find_map(|word| line.strip_prefix(word))
        .map_or_else(|| line.to_owned(), |rest| format!("declare -g {rest}"))
}
