//! `flags`: edits a scheduler's flags, restores the original, and checks the flags in the file or of the
//! process.
//!
//! Flags that this release would not start with are refused before anything is written. The original is saved
//! in the session and next to the file before the file is changed. If somebody else has changed the file since,
//! the undo takes back only the edited flags. The service manager reloads a changed unit.

mod at_files;
mod edit;
pub(crate) mod environment;
pub(crate) mod handed;
pub(crate) mod log;
pub(crate) mod next_start;
pub(crate) mod redact;
mod revert;
pub(crate) mod running;
mod store;
pub(crate) mod supervisor;

use std::collections::BTreeMap;

use self::{
    running::check_process,
    store::{FlagsStore, ResolvedFlags},
};
use crate::inventory_values::RELEASE;
use actions::prelude::*;
use aurora::flags::Flags as Given;
use aurora::releases::flag_rules::{self, BadFlag};
use hosts::Precondition;

fields! {
    /// A scheduler's flags, in the file that its service reads.
    pub enum Flags {
        /// Change flags in their place. No flag is added twice.
        Edit {
            /// The file.
            file: Text,
            /// Flags with their values; names without the dash.
            #[serde(default)]
            set: BTreeMap<String, Text>,
            /// Flags that are set only if this version has them.
            where_known: BTreeMap<String, Text> = default,
            /// Flags that must be missing.
            #[serde(default)]
            unset: Vec<String>,
            /// Aurora's version, such as `0.22.0`. Flags that this version would not accept are refused.
            version: Option<Text> = default,
            /// The form of the file: `debian`, `rpm`, `systemd`, `upstart`, `script`, `environment`, `arguments` or
            /// `command`. Without it, the host's `flags_form`, or else the form that Firstlight recognises.
            form: Option<Text> = default,
            /// The service that reads the flags. Its manager reloads a changed unit file, and its commands read and write
            /// flags of the form `command`.
            service: Option<Text> = default,
            /// The service's log. With it, with `url`, or while the service runs, a dry run can check that the service
            /// really reads this file: it must have been started with the master in the file.
            log: Option<Text> = default,
            /// The service's address, for the same purpose as `log`.
            url: Option<Text> = default,
            /// The path of the saved original; set automatically before the action runs.
            keep: Option<Text> = default,
        },
        /// Restore the saved original.
        Restore {
            /// The file.
            file: Text,
            /// The path of the saved original.
            keep: Text,
            /// The flags that the edit set. If someone else has changed the file since, only these are taken back.
            #[serde(default)]
            set: BTreeMap<String, Text>,
            /// Flags that are set only if this version has them.
            where_known: BTreeMap<String, Text> = default,
            /// The flags that the edit removed.
            #[serde(default)]
            unset: Vec<String>,
            /// Aurora's version, such as `0.22.0`. Flags that this version would not accept are refused.
            version: Option<Text> = default,
            /// The form of the file: `debian`, `rpm`, `systemd`, `upstart`, `script`, `environment`, `arguments` or
            /// `command`. Without it, the host's `flags_form`, or else the form that Firstlight recognises.
            form: Option<Text> = default,
            /// The service that reads the flags. Its manager reloads a changed unit file, and its commands read and write
            /// flags of the form `command`.
            service: Option<Text> = default,
        },
        /// Check the flags in the file.
        File {
            /// The file.
            file: Text,
            /// Flags that must have this value.
            #[serde(default)]
            has: BTreeMap<String, Text>,
            /// Flags that are checked only if this version has them.
            where_known: BTreeMap<String, Text> = default,
            /// Flags that must have this value if the file has them. They can be set in another place as well.
            where_given: BTreeMap<String, Text> = default,
            /// Flags that must be missing.
            #[serde(default)]
            has_not: Vec<String>,
            /// Aurora's version, such as `0.22.0`. Flags that this version would not accept are refused.
            version: Option<Text> = default,
            /// The form of the file: `debian`, `rpm`, `systemd`, `upstart`, `script`, `environment`, `arguments` or
            /// `command`. Without it, the host's `flags_form`, or else the form that Firstlight recognises.
            form: Option<Text> = default,
            /// The service that reads the flags. Its manager reloads a changed unit file, and its commands read and write
            /// flags of the form `command`.
            service: Option<Text> = default,
        },
        /// Check the flags with which the service was started: its command line while it runs, or else its `/vars`, or else
        /// the flags in its log from the newest start.
        Running {
            /// The service.
            service: Text,
            /// Its log, for a process that does not stay up.
            log: Option<Text> = default,
            /// Its address, for a process whose command line cannot be read.
            url: Option<Text> = default,
            /// Flags that must have this value.
            #[serde(default)]
            has: BTreeMap<String, Text>,
            /// Flags that are checked only if this version has them.
            where_known: BTreeMap<String, Text> = default,
            /// Flags that must have this value if the service was started with them. Directories are equal if they lead to
            /// the same place, and `http_port` may be an address with a port. If only this is asked for, it compares the
            /// inventory with the service, including `version`, and passes if nothing shows how the service was started.
            where_given: BTreeMap<String, Text> = default,
            /// Flags that must be missing.
            #[serde(default)]
            has_not: Vec<String>,
            /// Aurora's version, such as `0.22.0`. Flags that this version would not accept are refused.
            version: Option<Text> = default,
        },
    }
}

/// Stands for the flags of a key that an action does not have.
static NO_FLAGS: BTreeMap<String, Text> = BTreeMap::new();

/// The flags that an edit sets and removes, or that a check expects.
#[derive(Debug, Clone, Copy)]
pub struct RequestedFlags<'a> {
    /// Flags and their values.
    pub set: &'a BTreeMap<String, Text>,
    /// As `set`, but only if this version has the flag.
    pub where_known: &'a BTreeMap<String, Text>,
    /// As `set`, but only if the flag is given at all.
    pub where_given: &'a BTreeMap<String, Text>,
    /// Flags that must be missing.
    pub unset: &'a [String],
    /// Aurora's version.
    pub version: Option<&'a Text>,
}

impl RequestedFlags<'_> {
    /// True if no flag is required or forbidden. Flags are then only compared if they are given.
    pub(crate) fn is_compare_only(&self) -> bool {
        self.set.is_empty() && self.where_known.is_empty() && self.unset.is_empty()
    }
}

impl Flags {
    /// A check of a file that requires nothing.
    fn any_in(file: &Text, service: Option<&Text>) -> Self {
        Self::File {
            file: file.clone(),
            has: BTreeMap::new(),
            where_known: BTreeMap::new(),
            where_given: BTreeMap::new(),
            has_not: Vec::new(),
            version: None,
            form: None,
            service: service.cloned(),
        }
    }

    /// Returns the flags that this action sets or checks.
    pub fn requested(&self) -> RequestedFlags<'_> {
        let where_given = match self {
            Self::File { where_given, .. } | Self::Running { where_given, .. } => where_given,
            _ => &NO_FLAGS,
        };
        match self {
            Self::Edit {
                set,
                where_known,
                unset,
                version,
                ..
            }
            | Self::Restore {
                set,
                where_known,
                unset,
                version,
                ..
            }
            | Self::File {
                has: set,
                where_known,
                has_not: unset,
                version,
                ..
            }
            | Self::Running {
                has: set,
                where_known,
                has_not: unset,
                version,
                ..
            } => RequestedFlags {
                set,
                where_known,
                where_given,
                unset,
                version: version.as_ref(),
            },
        }
    }

    /// The key of this action, then its keys for the flags that must be there and for those that must be missing.
    const fn yaml_keys(&self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Edit { .. } => ("edit", "set", "unset"),
            Self::Restore { .. } => ("restore", "set", "unset"),
            Self::File { .. } => ("file", "has", "has_not"),
            Self::Running { .. } => ("running", "has", "has_not"),
        }
    }
}

outputs! {
    struct Outputs {
        file: Option<String>,
        keep: Option<String>,
        sha256: Option<String>,
        /// True if an earlier edit of this session has set these flags.
        was_edited: bool as Flag,
    }
}

impl Spec for Flags {
    fn outputs(&self) -> OutputType {
        OutputType::lenient::<Outputs>()
    }

    fn change(&self) -> Option<ChangeSpec> {
        match self.clone() {
            Self::Edit {
                file,
                set,
                where_known,
                unset,
                version,
                form,
                service,
                keep,
                ..
            } => {
                let edited = Self::File {
                    file: file.clone(),
                    has: set.clone(),
                    where_known: where_known.clone(),
                    where_given: BTreeMap::new(),
                    has_not: unset.clone(),
                    version: version.clone(),
                    form: form.clone(),
                    service: service.clone(),
                };
                let restore = keep.map(|keep| Self::Restore {
                    file,
                    keep,
                    set,
                    where_known,
                    unset,
                    version,
                    form,
                    service,
                });
                Some(ChangeSpec {
                    inverse: restore.map(Kind::from),
                    happened_check: Some(edited.into()),
                    // The edit saves the original before it writes the file.
                    may_leave_partial: true,
                    ..ChangeSpec::new("edits flags")
                })
            }
            // Restoring deletes the saved original last, so that no check can tell afterwards whether it happened.
            Self::Restore { .. } => Some(ChangeSpec::new("restores flags")),
            Self::File { .. } | Self::Running { .. } => None,
        }
    }

    fn changed_nothing(&self, outputs: &Value) -> bool {
        Outputs::read(outputs).was_edited
    }

    fn undo_command(&self) -> Option<String> {
        let Self::Restore { file, keep, .. } = self else {
            return None;
        };
        Some(format!(
            "sudo cp {} {}",
            quoted(keep.as_str()),
            quoted(file.as_str())
        ))
    }

    fn first_fields(&self) -> &'static [&'static str] {
        match self {
            Self::Edit { .. } => &["file", "form", "service", "log", "url", "keep"],
            Self::Restore { .. } => &["file", "keep", "form", "service"],
            Self::File { .. } => &["file", "where_given", "form", "service"],
            Self::Running { .. } => &["service", "where_given"],
        }
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        let mut formats =
            Vec::from_iter(self.requested().version.map(|version| (version, RELEASE)));
        if let Self::Edit { file, .. } | Self::File { file, .. } = self {
            formats.push((file, ValueFormat::FlagsFile));
        }
        formats
    }

    fn describe(&self) -> String {
        match self {
            Self::Edit { file, keep, .. } => {
                let keep = phrase("; the original is saved as ", keep, "");
                format!(
                    "in {file}: {}{keep}",
                    describe_flags(&self.requested(), "remove")
                )
            }
            Self::Restore { file, keep, .. } => format!("restore {file} from {keep}"),
            Self::File { file, .. } => {
                format!("{file} has {}", describe_flags(&self.requested(), "no"))
            }
            Self::Running { service, .. } => format!(
                "{service} was started with {}",
                describe_flags(&self.requested(), "no")
            ),
        }
    }

    fn assign_attempt_names(&mut self, tag: &str) {
        if let Self::Edit { file, keep, .. } = self {
            keep.get_or_insert(Text(format!("{file}.firstlight-{tag}")));
        }
    }

    fn visit_references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        let service = match self {
            Self::Edit { service, .. }
            | Self::Restore { service, .. }
            | Self::File { service, .. } => service.as_ref(),
            Self::Running { service, .. } => Some(service),
        };
        if let Some(service) = service {
            give(
                &[self.yaml_keys().0, "service"],
                Reference::Service(service),
            );
        }
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        let (key_action, key_set, key_unset) = self.yaml_keys();
        let (requested, path) = (self.requested(), path.key(key_action));
        if requested.is_compare_only() && requested.where_given.is_empty() {
            checker.report(
                &path,
                format!("there is no flag: add `{key_set}` or `{key_unset}`"),
                None,
            );
        }
        if !requested.where_known.is_empty() && requested.version.is_none() {
            let message =
                "`where_known` needs `version`, because the version decides which flags exist";
            checker.report(&path.key("where_known"), message, None);
        }
        let named = [
            (key_set, requested.set),
            ("where_known", requested.where_known),
            ("where_given", requested.where_given),
        ];
        let named = named
            .into_iter()
            .flat_map(|(key, flags)| flags.keys().map(move |flag| (key, flag)));
        let named = named.map(|(key, flag)| (path.key(key).key(flag), flag));
        let unset = requested
            .unset
            .iter()
            .enumerate()
            .map(|(at, flag)| (path.key(key_unset).index(at), flag));
        for (path, flag) in named.chain(unset) {
            if flag.starts_with('-') || flag.is_empty() || flag.contains(['=', ' ']) {
                let suggestion = Some(format!("did you mean `{}`?", flag.trim_start_matches('-')));
                checker.report(
                    &path,
                    format!("`{flag}` is not a flag's name: write it without dashes and value"),
                    suggestion,
                );
            }
        }
        for (at, flag) in requested.unset.iter().enumerate() {
            if requested.set.contains_key(flag) || requested.where_known.contains_key(flag) {
                let message = format!("`{flag}` cannot be in `{key_set}` and in `{key_unset}`");
                checker.report(&path.key(key_unset).index(at), message, None);
            }
        }
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            hides_service: true,
            original: match self {
                Self::Restore { keep, .. } => Some(keep),
                _ => None,
            },
            ..KindFacts::default()
        }
    }
}

/// Lists flags in one line, with `without` before each flag that must be missing.
fn describe_flags(requested: &RequestedFlags<'_>, without: &str) -> String {
    let set = requested
        .set
        .iter()
        .map(|(flag, value)| format!("-{flag}={value}"));
    let unset = requested
        .unset
        .iter()
        .map(|flag| format!("{without} -{flag}"));
    let known = requested
        .where_known
        .iter()
        .map(|(flag, value)| format!("-{flag}={value} if this version has it"));
    let given = requested
        .where_given
        .iter()
        .map(|(flag, value)| format!("-{flag}={value} if it is set"));
    set.chain(unset).chain(known).chain(given).joined(", ")
}

/// The flag that keeps an isolated scheduler away from the real master.
pub(crate) const MASTER_FLAG: &str = "mesos_master_address";

impl ActionImpl for Flags {
    fn early_check(&self) -> Option<EarlyCheck> {
        // An earlier step may still write the flags that another check requires.
        let compares = matches!(self, Self::File { .. }) && self.requested().is_compare_only();
        compares.then_some(EarlyCheck::MustPass)
    }

    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match self {
            Self::File { .. } => check_file(&FlagsStore::new(context, self)?, self).await,
            Self::Running {
                service, log, url, ..
            } => check_process(context, service, (log.as_ref(), url.as_ref()), self).await,
            _ => not_a_check(),
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let store = FlagsStore::new(context, self);
        match self {
            Self::Edit {
                keep: Some(keep), ..
            } => edit::edit(&store.or_else(refused)?, keep.as_str(), self).await,
            Self::Edit { keep: None, .. } => failed("it is not defined where the original is kept"),
            Self::Restore { keep, .. } => {
                edit::restore(&store.or_else(failed)?, keep.as_str(), self).await
            }
            _ => not_an_action(),
        }
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        Ok(Some(match self {
            Self::Edit { .. } => {
                edit::predict_edit(&FlagsStore::new(context, self).or_else(failed)?, self).await?
            }
            Self::Restore { file, keep, .. } => {
                feasible(match context.host.stat(keep.as_str()).await? {
                    Some(_) => format!("would put {keep} back to {file}"),
                    None => format!("no original is at {keep}: nothing to restore"),
                })
            }
            _ => return Ok(None),
        }))
    }

    fn preconditions(&self, _: &Context<'_>, report: &Report) -> Vec<Precondition> {
        // Flags that are managed by commands have no file and no digest.
        match (self, Outputs::read(&report.outputs).sha256) {
            (Self::File { file, .. }, Some(digest)) => {
                vec![Precondition::HasDigest(file.0.clone(), digest)]
            }
            _ => Vec::new(),
        }
    }
}

/// Returns the flags that the next start of a service gets from its file.
pub(super) async fn flags_in_file(
    context: &Context<'_>,
    file: &Text,
    service: Option<&Text>,
) -> Result<Given, String> {
    let flags = Flags::any_in(file, service);
    let store = FlagsStore::new(context, &flags)?;
    let content = store.read().await?;
    let content = content.ok_or_else(|| format!("{file} does not exist"))?;
    store.effective_flags(&content.bytes).await
}

async fn check_file(store: &FlagsStore<'_>, flags: &Flags) -> CheckResult {
    let path = store.path;
    let current = store.read().await?;
    let current = current.ok_or_else(|| format!("{path} does not exist"))?;
    let given = store.effective_flags(&current.bytes).await?;
    let requested = flags.requested();
    let mut resolved = ResolvedFlags::new(requested, &given)?;
    let has_requirements = !resolved.set.is_empty() || !resolved.unset.is_empty();
    // A variable with an unknown value names no directory.
    let named = requested.where_given.iter().filter(|(flag, _)| {
        *flag != running::PORT_FLAG
            && flag_values(&given, flag)
                .iter()
                .any(|value| !value.is_empty() && !value.contains(['$', '%']))
    });
    resolved
        .set
        .extend(named.map(|(flag, value)| (flag.clone(), value.0.clone())));
    let mut report = compare_flags(path, &given, &resolved);
    if report.finding == Finding::Fails && !requested.where_given.is_empty() {
        // A script's default contradicts nothing if the service may replace it.
        let guessed = store.evaluate_afresh(&current.bytes, true).await?.guessed;
        resolved.set.retain(|flag, _| {
            requested.set.contains_key(flag)
                || !(requested.where_given.contains_key(flag) && guessed.contains_key(flag))
        });
        report = compare_flags(path, &given, &resolved);
    }
    if let Some(sha256) = store.digest(&current.bytes) {
        report = report.with_outputs(
            Outputs {
                sha256: Some(sha256),
                ..Outputs::default()
            }
            .into(),
        );
    }
    if requested.version.is_some()
        && report.finding == Finding::Holds
        && let Some(twice) = flag_rules::check(&resolved.version, &given)
            .into_iter()
            .find(|bad| matches!(bad, BadFlag::Duplicate(_)))
    {
        return Ok(Report::fails(format!("{path}: {twice}")));
    }
    // Only the flags of the next start matter, not who manages the file.
    if has_requirements
        && report.finding == Finding::Holds
        && let Some(why) = store
            .why_not_in_effect(&current.bytes, &resolved.set)
            .await?
    {
        return Ok(Report::fails(format!("{}, but {why}", report.seen)));
    }
    // A container can publish another port, so only a start settles this.
    if report.finding == Finding::Holds
        && let Some((port, at)) = given
            .get(running::PORT_FLAG)
            .zip(requested.where_given.get(running::PORT_FLAG))
        && port.parse::<u16>().is_ok_and(|port| port != 0)
        && at.as_str().rsplit(':').next() != Some(port)
    {
        let problem =
            format!("{path} has -http_port={port}, but the inventory has {at} (correct http_at)");
        return Ok(Report::passes(&problem)
            .with_outputs(session::shared_outputs::Tolerated::doubt(problem).into()));
    }
    Ok(report)
}

fn flag_values(given: &Given, flag: &str) -> Vec<String> {
    let matching = given
        .flags
        .iter()
        .filter(|given_flag| given_flag.name == flag);
    matching
        .map(|given_flag| given_flag.value.clone().unwrap_or_default())
        .collect()
}

/// Compares two paths, ignoring a slash at the end.
fn is_same_path(one: &str, other: &str) -> bool {
    one.starts_with('/') && one.trim_end_matches('/') == other.trim_end_matches('/')
}

fn compare_flags(source: &str, given: &Given, resolved: &ResolvedFlags) -> Report {
    let mut differences = Vec::new();
    for (flag, expected) in &resolved.set {
        let values = flag_values(given, flag);
        let shown: Vec<String> = values
            .iter()
            .map(|value| redact::masked_value(flag, value))
            .collect();
        let (shown, required) = (shown.join(" and "), redact::masked_value(flag, expected));
        differences.push(match values.as_slice() {
            [value] if value == expected || is_same_path(value, expected) => continue,
            [_] => format!("-{flag} is {shown}, not {required}"),
            [] => format!("-{flag} is missing; it must be {required}"),
            several => format!("-{flag} is set {} times: {shown}", several.len()),
        });
    }
    for flag in &resolved.unset {
        if let Some(value) = flag_values(given, flag).first() {
            let value = redact::masked_value(flag, value);
            differences.push(format!("-{flag} is set to {value:?}, but must not be set"));
        }
    }
    if differences.is_empty() {
        return Report::passes(format!("{source} has the required flags"));
    }
    Report::fails(format!("{source}: {}", differences.join("; "))).with_details(differences)
}
