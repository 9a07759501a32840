//! Finds out which flags a scheduler gets from a file that a shell reads, by asking the shell.
//!
//! This code creates the probe, a script for `bash` on the scheduler's host, and parses its output. The
//! script follows the file like a real start, but starts nothing. The result is the command line of the file's own
//! command, or the flags that the packages' start scripts build from its variables.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use super::{
    EXTRA_ARGS_VARIABLE, EditedFlagsFile, FLAG_VARIABLES, FLAGS_ARRAY, FlagsFile, FlagsFileError,
    cannot_edit,
    deterministic::is_deterministic,
    form::FlagsFileForm,
    runs_without_flags,
    tokens::{Region, is_for_java, scheduler_arguments, split_words, texts},
    upstart, variable_for,
};
use crate::flags::{Flag, Flags};

const PROBE_SCRIPT: &str = include_str!("evaluated_flags.sh");
/// The default `PATH` of a service.
pub const SERVICE_PATH: &str = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// Runs the script with the environment that a service manager gives. `SYSTEMCTL_SKIP_REDIRECT` keeps an init script
/// from passing the call on to systemd.
const PROBE_ARGV: [&str; 9] = [
    "env",
    "-i",
    SERVICE_PATH,
    "LC_ALL=C",
    "SYSTEMCTL_SKIP_REDIRECT=1",
    "bash",
    "--noprofile",
    "--norc",
    "-c",
];
/// The number of characters of a problematic line that are shown.
const SHOWN_CHARS: usize = 120;
/// Typographic quotes, and the space that prevents a line break.
const TYPOGRAPHIC_CHARS: [char; 5] = ['\u{201c}', '\u{201d}', '\u{2018}', '\u{2019}', '\u{a0}'];
/// The beginning of the shell's error messages about the program's own input.
const STDERR_PREFIX: &str = "/dev/fd/4: ";

/// A program to run on the host, in the directory `/`, and its input.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShellProbe {
    /// The program with its arguments.
    pub argv: Vec<String>,
    /// Its standard input.
    pub input: Vec<u8>,
    /// True if the output is always the same, on every host and at any time.
    pub is_deterministic: bool,
}

impl ShellProbe {
    /// Sets variables of the service on the first line. They may be secret, so they are on no command line.
    #[must_use]
    pub fn with_variables(mut self, variables: &BTreeMap<String, String>) -> Self {
        for (name, value) in variables {
            let assignment = format!("{name}='{}'; ", value.replace('\'', r"'\''"));
            self.input.splice(..0, assignment.into_bytes());
        }
        self
    }

    /// Returns the variables that the file has used without setting them, from the probe's output.
    pub fn outside_variables(stdout: &[u8]) -> BTreeSet<String> {
        ProbeOutput::parse(stdout).outside
    }

    /// Adds variables to its environment.
    pub(super) fn with_env(mut self, variables: impl IntoIterator<Item = String>) -> Self {
        self.argv.splice(2..2, variables);
        self
    }
}

/// The flags that a scheduler gets.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EvaluatedFlags {
    pub flags: Flags,
    /// The words of the command line, or of the variable that holds most of them.
    pub words: Vec<String>,
    /// `None` unless the file has the command of the start, or a script that reads the file has it.
    pub command: Option<StartCommand>,
    /// When the newest file was written that the command names with `@`.
    pub at_files_ms: Option<i64>,
    /// That variable; `None` if the file has the command.
    list: Option<FlagList>,
    /// A variable that the file does not set. Its value may be unknown or secret, so no edit writes it out.
    pub unset_variable: Option<String>,
    /// The flags that depend on a variable whose setting is unknown, each with that variable.
    pub guessed: BTreeMap<String, String>,
    /// True if the shell could not follow the script. The scheduler may then get more flags than these.
    pub is_by_text: bool,
    /// Every variable with its value. Empty if the file's own command, or a script that reads the file, decides.
    variables: Vec<(String, String)>,
}

/// The command that starts the scheduler.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StartCommand {
    /// The words up to the scheduler's program or class.
    pub program: Vec<String>,
    pub args: Vec<String>,
    /// The variables that the script exports. They may be secret.
    pub environment: BTreeMap<String, String>,
}

/// A variable that holds flags.
#[derive(Debug, Clone, PartialEq, Eq)]
struct FlagList {
    name: String,
    is_array: bool,
    /// True if other variables contain one flag each.
    has_flag_variables: bool,
}

/// A variable with its final value.
struct ShellVariable {
    name: String,
    is_array: bool,
    value: String,
    words: Vec<String>,
}

impl ShellVariable {
    /// Returns whether it contains flags of a scheduler. Java options look similar.
    fn has_flags(&self) -> bool {
        !is_for_java(&self.name)
            && Flags::from_words(&self.words)
                .flags
                .iter()
                .any(|flag| flag.dashes == 1 && !flag.name.starts_with(['X', 'D']))
    }

    /// Returns whether all its flags are also in another variable, which was built from it.
    fn is_part_of(&self, other: &Self) -> bool {
        self.precedence() < other.precedence()
            && self.words.iter().all(|word| other.words.contains(word))
    }

    fn precedence(&self) -> (usize, bool, bool, &str) {
        // The packages' start scripts read these two for any flag.
        let is_standard = self.name == FLAGS_ARRAY || self.name == EXTRA_ARGS_VARIABLE;
        (self.words.len(), is_standard, self.is_array, &self.name)
    }
}

impl EvaluatedFlags {
    pub fn from_text(flags: Flags) -> Self {
        Self {
            flags,
            is_by_text: true,
            ..Self::default()
        }
    }

    /// Returns the same settings, with the flags that a start script builds from them.
    #[must_use]
    pub fn with_script_flags(self, script: Self) -> Self {
        Self {
            flags: script.flags,
            guessed: script.guessed,
            command: script.command,
            at_files_ms: script.at_files_ms,
            variables: Vec::new(),
            ..self
        }
    }

    /// Returns whether `after` differs only by the requested changes, also in the words that are not flags. An edit
    /// could otherwise leave half of a word behind.
    pub fn is_exact_edit<S: AsRef<str>>(
        &self,
        after: &Self,
        set: &BTreeMap<String, S>,
        unset: &[String],
    ) -> bool {
        self.differs_as_requested(&after.flags, set, unset)
            && loose_words(&self.words) == loose_words(&after.words)
    }

    /// Returns a variable that still has the address that a flag had `before`, if it is unclear which of the two a
    /// start reads.
    pub fn stale_variable<S: AsRef<str>>(
        &self,
        before: &Self,
        set: &BTreeMap<String, S>,
    ) -> Option<(&str, &str)> {
        let old = set
            .iter()
            .filter_map(|(name, new)| before.flags.get(name).filter(|old| *old != new.as_ref()));
        let old: Vec<&str> = old.filter(|old| old.contains(':')).collect();
        self.variables
            .iter()
            .find(|(_, value)| old.iter().any(|old| value.contains(old)))
            .map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Describes how the scheduler's flags would differ from the requested ones.
    pub fn describe_difference<S: AsRef<str>>(
        after: &Flags,
        set: &BTreeMap<String, S>,
        unset: &[String],
    ) -> String {
        let mismatch = set.iter().find_map(|(name, value)| match after.get(name) {
            Some(actual) if actual == value.as_ref() => None,
            Some(actual) => Some(format!(
                "a scheduler would get -{name}={actual}, not {}",
                value.as_ref()
            )),
            None => Some(format!("a scheduler would not get -{name}")),
        });
        let not_removed = unset.iter().find(|name| after.has(name));
        mismatch
            .or_else(|| not_removed.map(|name| format!("a scheduler would still get -{name}")))
            .unwrap_or_else(|| "a scheduler would get other flags than requested".to_owned())
    }

    /// Returns whether `after` differs from these flags only by the requested changes.
    pub fn differs_as_requested<S: AsRef<str>>(
        &self,
        after: &Flags,
        set: &BTreeMap<String, S>,
        unset: &[String],
    ) -> bool {
        let all_set = set
            .iter()
            .all(|(name, value)| after.values(name) == [Some(value.as_ref())]);
        all_set
            && !unset.iter().any(|name| after.has(name))
            && other_flags(&self.flags, set, unset).eq(other_flags(after, set, unset))
    }

    /// Returns the new command line, without flags that have a separate variable.
    fn words_with<S: AsRef<str>>(
        &self,
        set: &BTreeMap<String, S>,
        unset: &[String],
    ) -> Vec<String> {
        let mut words = Vec::new();
        let mut rest = self.words.iter().peekable();
        while let Some(word) = rest.next() {
            match parse_flag(word)
                .filter(|flag| set.contains_key(&flag.name) || unset.contains(&flag.name))
            {
                None => words.push(word.clone()),
                // The next word may be its value.
                Some(flag) if flag.value.is_none() => {
                    rest.next_if(|next| parse_flag(next).is_none());
                }
                Some(_) => {}
            }
        }
        let has_flag_variables = self
            .list
            .as_ref()
            .is_some_and(|list| list.has_flag_variables);
        let new = set
            .iter()
            .filter(|(name, _)| !has_flag_variables || variable_for(name).is_none());
        words.extend(new.map(|(name, value)| format!("-{name}={}", value.as_ref())));
        words
    }
}

fn parse_flag(word: &str) -> Option<Flag> {
    Flags::parse_args([word]).flags.pop()
}

/// Shortens a problematic line.
fn excerpt(line: &str) -> String {
    line.chars().take(SHOWN_CHARS).collect()
}

/// Returns the flags that are neither set nor removed.
fn other_flags<'f, S>(
    flags: &'f Flags,
    set: &'f BTreeMap<String, S>,
    unset: &'f [String],
) -> impl Iterator<Item = &'f Flag> {
    flags
        .flags
        .iter()
        .filter(|flag| !set.contains_key(&flag.name) && !unset.contains(&flag.name))
}

/// Returns words that are neither flags nor values of the flag before them.
fn loose_words(words: &[String]) -> Vec<&str> {
    let mut takes_value = false;
    let mut loose = Vec::new();
    for word in words {
        match parse_flag(word) {
            Some(flag) => takes_value = flag.value.is_none(),
            None if takes_value => takes_value = false,
            None => loose.push(word.as_str()),
        }
    }
    loose
}

/// Returns whether a variable of the Debian package contains a flag.
fn is_flag_variable(variable: &str) -> bool {
    FLAG_VARIABLES.iter().any(|(name, _)| *name == variable)
}

/// Returns whether a line of an init script expects the argument `start`.
fn expects_start(line: &str) -> bool {
    let line = line.trim_start();
    line.starts_with("start)")
        || line.starts_with("start|")
        || line.contains("$1") && line.contains("start")
}

impl FlagsFile {
    /// Returns the probe that finds out the scheduler's flags on the host; `None` if the text is enough.
    pub fn probe(&self, path: &str) -> Option<ShellProbe> {
        let (mode, input) = match self.form {
            FlagsFileForm::Variables | FlagsFileForm::Array => ("set", self.encoded(&self.text)),
            FlagsFileForm::Script => ("started", self.encoded(&self.text)),
            FlagsFileForm::Job => ("started", self.encoded(&upstart::as_script(&self.text))),
            _ => return None,
        };
        let mut argv: Vec<String> = PROBE_ARGV
            .iter()
            .chain(&[PROBE_SCRIPT, path, mode])
            .map(|word| (*word).to_owned())
            .collect();
        if self.form == FlagsFileForm::Script && self.text.lines().any(expects_start) {
            argv.push("start".to_owned());
        }
        let is_constant = is_deterministic(&self.text, None);
        Some(
            ShellProbe {
                argv,
                input,
                is_deterministic: is_constant,
            }
            .with_env(self.is_run_by_sh.then(|| "_fl_sh=1".to_owned())),
        )
    }

    /// Returns the scheduler's flags according to the text.
    ///
    /// # Errors
    /// Several variables hold flags, and only the unit knows which of them count.
    pub fn evaluate_text(&self) -> Result<EvaluatedFlags, FlagsFileError> {
        if self.form != FlagsFileForm::Environment {
            let words = self.written_command().unwrap_or_default();
            let command = from_command(&words, BTreeMap::new()).ok();
            return Ok(EvaluatedFlags {
                flags: self.flags(),
                command: command.and_then(|command| command.command),
                ..EvaluatedFlags::default()
            });
        }
        let settings: Vec<ShellVariable> = self
            .regions
            .iter()
            .map(|region| self.shell_variable(region))
            .collect();
        self.evaluate_settings(&settings)
    }

    /// The words of a unit's command. `None` if a variable or a specifier is among them.
    fn written_command(&self) -> Option<Vec<String>> {
        let words = split_words(&self.text, self.commands().next()?);
        let words: Vec<_> = words.into_iter().map(|word| word.text).collect();
        let is_plain = words.iter().all(|word| !word.contains(['$', '%']));
        is_plain.then_some(words)
    }

    fn shell_variable(&self, region: &Region) -> ShellVariable {
        let words: Vec<String> = split_words(&self.text, region)
            .into_iter()
            .map(|word| word.text)
            .collect();
        ShellVariable {
            name: region.name.clone(),
            is_array: false,
            value: words.join(" "),
            words,
        }
    }

    /// Returns the scheduler's flags from the output of [`Self::probe`].
    ///
    /// # Errors
    /// The shell gives no answer, or there are no flags in it.
    pub fn evaluate_probe(
        &self,
        stdout: &[u8],
        stderr: &[u8],
    ) -> Result<EvaluatedFlags, FlagsFileError> {
        self.refuse_windows_text()?;
        let stderr = String::from_utf8_lossy(stderr);
        let output = ProbeOutput::parse(stdout);
        if let Some(what) = output.bashism {
            let what = excerpt(&what);
            let why = format!(
                "/bin/sh reads it, which is not bash on this host, and reads this differently: `{what}`"
            );
            return Err(FlagsFileError::FlagsUnknown(why));
        }
        if let Some(command) = output.unknown_command {
            let command = excerpt(&command);
            let why = if command.starts_with('-') {
                format!(
                    "a shell would run `{command}` as a command: put quotes around the whole value, which systemd also accepts, or \
                     name the form `environment` if only systemd reads the file"
                )
            } else if command.contains("mesos-log initialize") {
                format!(
                    "it INITIALIZES THE LOG at a start, with `{command}`. A lost log would become an empty cluster: remove that line"
                )
            } else {
                return Err(FlagsFileError::NotFollowed(command));
            };
            return Err(FlagsFileError::FlagsUnknown(why));
        }
        let syntax = ["syntax error", "unexpected EOF", "unexpected end of file"];
        let mut lines = stderr.lines();
        if let Some(why) = lines.find(|line| syntax.iter().any(|message| line.contains(message))) {
            return Err(FlagsFileError::FlagsUnknown(format!(
                "bash cannot read it: {}",
                why.trim_start_matches(STDERR_PREFIX)
            )));
        }
        let evaluated = match (output.start_command, self.form.has_command()) {
            (Some(line), true) => from_command(&line, output.environment),
            (None, true) if output.reached_end => Err(FlagsFileError::NotHere(
                "it does not start a program".to_owned(),
            )),
            (None, false) if output.reached_end => self.evaluate_settings(&output.variables),
            _ => {
                if let Some((variable, message)) =
                    stderr.lines().find_map(|line| self.required_variable(line))
                {
                    let why = format!(
                        "it ends immediately if the variable {variable} is not set ({message}), and the service manager's value is \
                         unknown here: write the value into the file"
                    );
                    return Err(FlagsFileError::FlagsUnknown(why));
                }
                let why = stderr.lines().next().unwrap_or("without a reason");
                Err(FlagsFileError::FlagsUnknown(format!(
                    "bash stops before the end of the file: {}",
                    why.trim_start_matches(STDERR_PREFIX)
                )))
            }
        };
        let evaluated = EvaluatedFlags {
            unset_variable: output.unset_variable,
            ..evaluated?
        };
        if let Some(log) = evaluated.flags.get("native_log_file_path")
            && let Some(command) = output.removals.iter().find(|rm| removes_log(rm, log))
        {
            return Err(FlagsFileError::DeletesLog(excerpt(&command.join(" "))));
        }
        // A value that begins like this is not a flag, and not one of the words.
        let values = evaluated
            .variables
            .iter()
            .filter(|(name, _)| name == EXTRA_ARGS_VARIABLE || is_flag_variable(name))
            .map(|(_, value)| value);
        if let Some(word) = evaluated
            .words
            .iter()
            .chain(values)
            .find(|word| word.contains(TYPOGRAPHIC_CHARS))
        {
            let word = excerpt(word);
            let why = format!(
                "`{word}` has typographic quotes or spaces, which a shell reads as a part of the value: replace them by \
                 ordinary ones"
            );
            return Err(FlagsFileError::FlagsUnknown(why));
        }
        Ok(evaluated)
    }

    /// Returns the variable without which a shell ends, as in `${NAME:?message}`, from the shell's error message.
    fn required_variable<'c>(&self, error_line: &'c str) -> Option<(&'c str, &'c str)> {
        let (_, rest) = error_line.split_once(": line ")?;
        let (_, rest) = rest.split_once(": ")?;
        let (name, message) = rest.split_once(": ")?;
        let is_required = [":?", "?"]
            .iter()
            .any(|operator| self.text.contains(&format!("${{{name}{operator}")));
        is_required.then_some((name, message))
    }

    /// Refuses characters that Windows adds, because a shell reads them as a part of commands and values.
    fn refuse_windows_text(&self) -> Result<(), FlagsFileError> {
        let mut lines = self.text.split_inclusive('\n');
        let what = if lines.any(|line| line.ends_with("\r\n") && !line.starts_with('#')) {
            "its lines end with CR LF, as Windows writes them"
        } else if self.text.starts_with('\u{feff}') {
            "it begins with a byte-order mark, as Windows writes one"
        } else {
            return Ok(());
        };
        let why = format!(
            "{what}, which a shell reads as a part of the text: save the file without that"
        );
        Err(FlagsFileError::FlagsUnknown(why))
    }

    /// Builds the command line like the packages' start scripts: from one array, or from variables for one flag each
    /// and one for the others.
    fn evaluate_settings(
        &self,
        settings: &[ShellVariable],
    ) -> Result<EvaluatedFlags, FlagsFileError> {
        let with_flags: Vec<&ShellVariable> = settings
            .iter()
            .filter(|setting| setting.has_flags())
            .collect();
        let mut lists: Vec<&ShellVariable> = with_flags
            .iter()
            .filter(|first| !with_flags.iter().any(|other| first.is_part_of(other)))
            .copied()
            .collect();
        // The start scripts know these two.
        let standard = [FLAGS_ARRAY, EXTRA_ARGS_VARIABLE]
            .into_iter()
            .find_map(|name| lists.iter().find(|list| list.name == name).copied());
        if let Some(standard) = standard {
            // A start script of the user's own may also read one of the others. Names in lower case are left over from
            // a loop.
            lists.retain(|list| {
                list.name == standard.name
                    || list.name.contains(|c: char| c.is_ascii_uppercase())
                        && list
                            .words
                            .iter()
                            .any(|word| word.starts_with("-mesos_master_address"))
            });
        }
        if let [first, other, ..] = lists.as_slice() {
            let (first, other) = (&first.name, &other.name);
            let why = format!(
                "{first} and {other} both contain flags, and only the start script knows which one it uses"
            );
            return Err(FlagsFileError::FlagsUnknown(why));
        }
        let main_list = lists.first().copied();
        let words = main_list.map_or_default(|list| list.words.clone());
        let listed = Flags::from_words(&words);
        let mut flags: Vec<Flag> = FLAG_VARIABLES
            .iter()
            .filter_map(|(variable, flag)| {
                let setting = settings
                    .iter()
                    .find(|setting| setting.name == *variable && !setting.value.is_empty())?;
                Some(Flag::new(flag, Some(setting.value.clone())))
            })
            .collect();
        // If a file sets neither of them, it may have an empty array.
        let is_array = flags.is_empty()
            && (self.form == FlagsFileForm::Array || self.text.contains(FLAGS_ARRAY));
        let has_flag_variables = match main_list.map(|list| list.name.as_str()) {
            Some(FLAGS_ARRAY) => false,
            Some(EXTRA_ARGS_VARIABLE) => true,
            // If another list has the same flags, it was built from these variables.
            Some(_) => !flags.iter().any(|flag| listed.has(&flag.name)),
            None => !is_array,
        };
        if !has_flag_variables {
            flags.clear();
        }
        flags.extend(listed.flags);
        let by_form = if is_array {
            (FLAGS_ARRAY, true)
        } else {
            (EXTRA_ARGS_VARIABLE, false)
        };
        let (name, is_array) = main_list.map_or(by_form, |list| (&list.name, list.is_array));
        Ok(EvaluatedFlags {
            flags: Flags { flags },
            words,
            list: Some(FlagList {
                name: name.to_owned(),
                is_array,
                has_flag_variables,
            }),
            command: None,
            at_files_ms: None,
            unset_variable: None,
            guessed: BTreeMap::new(),
            is_by_text: false,
            variables: settings
                .iter()
                .map(|setting| (setting.name.clone(), setting.value.clone()))
                .collect(),
        })
    }

    /// Returns a file with all flags written out, if they cannot be edited in place: variables are set again at its
    /// end, and a command gets its resolved words.
    ///
    /// # Errors
    /// There is no place for them, or not all of them are known.
    pub fn rewrite_expanded<S: AsRef<str>>(
        &self,
        evaluated: &EvaluatedFlags,
        set: &BTreeMap<String, S>,
        unset: &[String],
    ) -> Result<EditedFlagsFile, FlagsFileError> {
        if !self.form.is_read_by_shell() {
            return Err(cannot_edit("no shell reads it"));
        }
        let new_words = evaluated.words_with(set, unset);
        if let Some(variable) = &evaluated.unset_variable {
            return Err(FlagsFileError::Unsafe(format!(
                "{variable} may be set elsewhere"
            )));
        }
        let quoted_words: Vec<String> = new_words
            .iter()
            .map(|word| quoted(word))
            .collect::<Result<_, _>>()?;
        let Some(list) = &evaluated.list else {
            return self.with_arguments(&quoted_words);
        };
        let mut text = self.text.clone() + self.missing_newline();
        if list.has_flag_variables {
            for (flag, value) in set {
                if let Some(variable) = variable_for(flag) {
                    text.extend([variable, "=", &quoted(value.as_ref())?, "\n"]);
                }
            }
            for variable in unset.iter().filter_map(|flag| variable_for(flag)) {
                text.extend(["unset ", variable, "\n"]);
            }
        }
        if new_words != evaluated.words {
            let value = if list.is_array {
                format!("(\n  {}\n)", quoted_words.join("\n  "))
            } else {
                quoted(&new_words.join(" "))?
            };
            text.extend([list.name.as_str(), "=", &value, "\n"]);
        }
        Ok(self.with_text(text))
    }

    /// Returns a file whose command has these arguments after the scheduler's name.
    fn with_arguments(&self, arguments: &[String]) -> Result<EditedFlagsFile, FlagsFileError> {
        let commands: Vec<_> = self.commands().collect();
        let [command] = commands.as_slice() else {
            return Err(cannot_edit("its command is not on a separate line"));
        };
        let written = split_words(&self.text, command);
        let from = first_argument(&texts(&written));
        let (Some(from), Some(last)) = (from, written.last()) else {
            return Err(cannot_edit("its command does not name the scheduler"));
        };
        let start = written
            .get(from)
            .map_or(last.span.end, |word| word.span.start);
        let gap = if start == last.span.end { " " } else { "" };
        let mut text = self.text.clone();
        text.replace_range(
            start..last.span.end,
            &format!("{gap}{}", arguments.join(" \\\n  ")),
        );
        Ok(self.with_text(text))
    }
}

/// Returns the position of the scheduler's first argument. If no word names the scheduler, `--` ends the arguments of
/// the program that starts it.
fn first_argument(words: &[&str]) -> Option<usize> {
    scheduler_arguments(words).or_else(|| words.iter().rposition(|word| *word == "--"))
}

fn quoted(word: &str) -> Result<String, FlagsFileError> {
    shlex::try_quote(word)
        .map(std::borrow::Cow::into_owned)
        .map_err(|_| cannot_edit("a word cannot be quoted"))
}

/// True if this `rm` takes the log's directory, or the file without which LevelDB begins anew.
fn removes_log(command: &[String], log: &str) -> bool {
    let current = Path::new(log).join("CURRENT");
    let is_recursive =
        (command.iter()).any(|word| word.starts_with('-') && word.contains(['r', 'R']));
    command
        .iter()
        .filter(|word| word.starts_with('/'))
        .any(|path| {
            let is_pattern = path
                .strip_suffix("/*")
                .is_some_and(|dir| Path::new(dir) == Path::new(log));
            is_pattern || current == Path::new(path) || is_recursive && current.starts_with(path)
        })
}

fn from_command(
    line: &[String],
    environment: BTreeMap<String, String>,
) -> Result<EvaluatedFlags, FlagsFileError> {
    let texts: Vec<&str> = line.iter().map(String::as_str).collect();
    let (program, words) = line.split_at(first_argument(&texts).unwrap_or(line.len()));
    let flags = Flags::from_words(words);
    if flags.flags.is_empty() && !words.iter().any(|word| word.starts_with('@')) {
        return Err(FlagsFileError::NotHere(runs_without_flags(&texts)));
    }
    Ok(EvaluatedFlags {
        flags,
        words: words.to_vec(),
        command: Some(StartCommand {
            program: program.to_vec(),
            args: words.to_vec(),
            environment,
        }),
        ..EvaluatedFlags::default()
    })
}

/// The parsed output of the probe. The script describes its format.
#[derive(Default)]
struct ProbeOutput {
    start_command: Option<Vec<String>>,
    environment: BTreeMap<String, String>,
    variables: Vec<ShellVariable>,
    unknown_command: Option<String>,
    removals: Vec<Vec<String>>,
    bashism: Option<String>,
    unset_variable: Option<String>,
    outside: BTreeSet<String>,
    reached_end: bool,
}

impl ProbeOutput {
    fn parse(stdout: &[u8]) -> Self {
        let mut words = stdout
            .split(|byte| *byte == 0)
            .map(|word| String::from_utf8_lossy(word).into_owned());
        let mut output = Self::default();
        while let Some(word) = words.next() {
            match word.as_str() {
                "started" => {
                    let line = read_words(&mut words);
                    // If the output has two starts, it does not describe one scheduler.
                    if output.start_command.replace(line).is_some() {
                        output.unknown_command = Some("several starts".to_owned());
                    }
                }
                "environment" => {
                    let variables = words.by_ref().take_while(|word| !word.is_empty());
                    let variables =
                        variables.filter(|word| !word.starts_with("_fl_") && word != SERVICE_PATH);
                    output.environment.extend(variables.filter_map(|word| {
                        let (name, value) = word.split_once('=')?;
                        Some((name.to_owned(), value.to_owned()))
                    }));
                }
                "set" => {
                    let [name, kind, value] =
                        std::array::from_fn(|_| words.next().unwrap_or_default());
                    output.variables.push(ShellVariable {
                        name,
                        is_array: kind == "array",
                        value,
                        words: read_words(&mut words),
                    });
                }
                "unknown" => output.unknown_command = words.next(),
                "removes" => output.removals.push(read_words(&mut words)),
                "foreign" => output.bashism = words.next(),
                "unset" => output.unset_variable = words.next(),
                "outside" => output
                    .outside
                    .extend(words.next().filter(|name| super::tokens::is_name(name))),
                "end" => output.reached_end = true,
                _ => {}
            }
        }
        output
    }
}

/// Reads the number of words, and then the words.
fn read_words(words: &mut impl Iterator<Item = String>) -> Vec<String> {
    let count = words
        .next()
        .and_then(|count| count.parse().ok())
        .unwrap_or(0);
    words.take(count).collect()
}
