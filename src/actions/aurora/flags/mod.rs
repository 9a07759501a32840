//! `flags`: edits a scheduler's flags, restores the original, and checks the flags in the file or of the
//! process.
//!
//! Flags that this release would not start with are refused before anything is written. The original is saved
//! in the session and next to the file before the file is changed. It is restored only if the file still has
//! the digest that the edit left; otherwise the message shows what somebody else changed. The service manager
//! reloads a changed unit.

pub(crate) mod handed;
mod log;
mod running;
mod store;

use std::collections::BTreeMap;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use self::{
    running::{look_at_process, started_with},
    store::{Content, FlagsStore, ResolvedFlags},
};
use crate::{
    EvidenceError,
    action::{Action, NOT_A_LOOK, NOT_AN_ACTION},
    context::{ActionError, ActionResult, Context, partly_done},
    needs::{self, Need},
};
use aurora::{
    flags::{Flags as Given, MasterAddress},
    flags_file::{Edited, diff},
};
use hosts::{Precondition, Replacement, above};
use runbook::{
    checker::Checker,
    kind::{Change, Format, Reference, Spec},
    problem::DocPath,
    text::{Slot, Text},
};
use session::{Finding, Prediction, Report};

/// A scheduler's flags, in the file that its service reads.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Flags {
    /// Change flags in their place. No flag is added twice.
    Edit {
        /// The file.
        file: Text,
        /// Flags with their values; names without the dash.
        #[serde(default)]
        set: BTreeMap<String, Text>,
        /// Flags that are set only if this version has them.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        where_known: BTreeMap<String, Text>,
        /// Flags that must be missing.
        #[serde(default)]
        unset: Vec<String>,
        /// Aurora's version, such as `0.22.0`. Flags that this version would not accept are refused.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<Text>,
        /// The form of the file: `debian`, `rpm`, `systemd`, `upstart`, `script`, `environment`, `arguments` or
        /// `command`. Without it, the host's `flags_form`, or else the form that Firstlight recognises.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        form: Option<Text>,
        /// The service that reads the flags. Its manager reloads a changed unit file, and its commands read and write
        /// flags of the form `command`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        service: Option<Text>,
        /// The service's log. With it, with `url`, or while the service runs, a dry run can check that the service
        /// really reads this file: it must have been started with the master in the file.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        log: Option<Text>,
        /// The service's address, for the same purpose as `log`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        url: Option<Text>,
        /// The path of the saved original; set automatically before the action runs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        keep: Option<Text>,
    },
    /// Restore the saved original.
    Restore {
        /// The file.
        file: Text,
        /// The path of the saved original.
        keep: Text,
        /// The flags that the edit set. If the file has neither these nor the original ones, someone else changed it,
        /// and it is not overwritten.
        #[serde(default)]
        set: BTreeMap<String, Text>,
        /// Flags that are set only if this version has them.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        where_known: BTreeMap<String, Text>,
        /// The flags that the edit removed.
        #[serde(default)]
        unset: Vec<String>,
        /// Aurora's version, such as `0.22.0`. Flags that this version would not accept are refused.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<Text>,
        /// The form of the file: `debian`, `rpm`, `systemd`, `upstart`, `script`, `environment`, `arguments` or
        /// `command`. Without it, the host's `flags_form`, or else the form that Firstlight recognises.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        form: Option<Text>,
        /// The service that reads the flags. Its manager reloads a changed unit file, and its commands read and write
        /// flags of the form `command`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        service: Option<Text>,
    },
    /// Check the flags in the file.
    File {
        /// The file.
        file: Text,
        /// Flags that must have this value.
        #[serde(default)]
        has: BTreeMap<String, Text>,
        /// Flags that are checked only if this version has them.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        where_known: BTreeMap<String, Text>,
        /// Flags that must have this value if the file has them. They can be set in another place as well.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        where_given: BTreeMap<String, Text>,
        /// Flags that must be missing.
        #[serde(default)]
        has_not: Vec<String>,
        /// Aurora's version, such as `0.22.0`. Flags that this version would not accept are refused.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<Text>,
        /// The form of the file: `debian`, `rpm`, `systemd`, `upstart`, `script`, `environment`, `arguments` or
        /// `command`. Without it, the host's `flags_form`, or else the form that Firstlight recognises.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        form: Option<Text>,
        /// The service that reads the flags. Its manager reloads a changed unit file, and its commands read and write
        /// flags of the form `command`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        service: Option<Text>,
    },
    /// Check the flags with which the service was started: its command line while it runs, or else its `/vars`, or else
    /// the flags in its log from the newest start.
    Running {
        /// The service.
        service: Text,
        /// Its log, for a process that does not stay up.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        log: Option<Text>,
        /// Its address, for a process whose command line cannot be read.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        url: Option<Text>,
        /// Flags that must have this value.
        #[serde(default)]
        has: BTreeMap<String, Text>,
        /// Flags that are checked only if this version has them.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        where_known: BTreeMap<String, Text>,
        /// Flags that must have this value if the service was started with them. Directories are equal if they lead to
        /// the same place, and `http_port` may be an address with a port. If only this is asked for, it compares the
        /// inventory with the service, including `version`, and passes if nothing shows how the service was started.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        where_given: BTreeMap<String, Text>,
        /// Flags that must be missing.
        #[serde(default)]
        has_not: Vec<String>,
        /// Aurora's version, such as `0.22.0`. Flags that this version would not accept are refused.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<Text>,
    },
}

/// Stands for the flags of a key that an action does not have.
static NONE: BTreeMap<String, Text> = BTreeMap::new();

/// The flags that an edit sets and removes, or that a check expects.
#[derive(Debug, Clone, Copy)]
pub struct Wanted<'a> {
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

impl Flags {
    /// Returns the flags that this action sets or checks.
    pub fn wanted(&self) -> Wanted<'_> {
        let where_given = match self {
            Self::File { where_given, .. } | Self::Running { where_given, .. } => where_given,
            Self::Edit { .. } | Self::Restore { .. } => &NONE,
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
            } => Wanted {
                set,
                where_known,
                where_given,
                unset,
                version: version.as_ref(),
            },
        }
    }

    /// The key of this action, then its keys for the flags that must be there and for those that must be missing.
    const fn keys(&self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Edit { .. } => ("edit", "set", "unset"),
            Self::Restore { .. } => ("restore", "set", "unset"),
            Self::File { .. } => ("file", "has", "has_not"),
            Self::Running { .. } => ("running", "has", "has_not"),
        }
    }
}

impl Spec for Flags {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        let (set, where_known, version) = match self {
            Self::Edit {
                file,
                set,
                where_known,
                unset: _,
                version,
                form,
                service,
                log,
                url,
                keep,
            } => {
                give(Slot::Plain(file));
                form.iter_mut()
                    .chain(service)
                    .chain(log)
                    .chain(url)
                    .chain(keep)
                    .for_each(|text| give(Slot::Plain(text)));
                (set, where_known, version)
            }
            Self::Restore {
                file,
                keep,
                set,
                where_known,
                unset: _,
                version,
                form,
                service,
            } => {
                give(Slot::Plain(file));
                give(Slot::Plain(keep));
                form.iter_mut()
                    .chain(service)
                    .for_each(|text| give(Slot::Plain(text)));
                (set, where_known, version)
            }
            Self::File {
                file,
                has,
                where_known,
                where_given,
                has_not: _,
                version,
                form,
                service,
            } => {
                give(Slot::Plain(file));
                where_given
                    .values_mut()
                    .for_each(|text| give(Slot::Plain(text)));
                form.iter_mut()
                    .chain(service)
                    .for_each(|text| give(Slot::Plain(text)));
                (has, where_known, version)
            }
            Self::Running {
                service,
                log,
                url,
                has,
                where_known,
                where_given,
                has_not: _,
                version,
            } => {
                give(Slot::Plain(service));
                where_given
                    .values_mut()
                    .for_each(|text| give(Slot::Plain(text)));
                log.iter_mut()
                    .chain(url)
                    .for_each(|text| give(Slot::Plain(text)));
                (has, where_known, version)
            }
        };
        set.values_mut()
            .chain(where_known.values_mut())
            .chain(version)
            .for_each(|text| give(Slot::Plain(text)));
    }

    fn change(&self) -> Option<Change> {
        match self {
            Self::Edit {
                file,
                set,
                where_known,
                unset,
                version,
                form,
                service,
                log: _,
                url: _,
                keep,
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
                Some(Change {
                    inverse: keep.clone().map(|keep| {
                        Self::Restore {
                            file: file.clone(),
                            keep,
                            set: set.clone(),
                            where_known: where_known.clone(),
                            unset: unset.clone(),
                            version: version.clone(),
                            form: form.clone(),
                            service: service.clone(),
                        }
                        .into()
                    }),
                    happened: Some(edited.into()),
                    // The edit saves the original before it writes the file.
                    may_leave_a_part: true,
                    ..Change::new("edits flags")
                })
            }
            // Restoring deletes the saved original last, so that no check can tell afterwards whether it happened.
            Self::Restore { .. } => Some(Change::new("restores flags")),
            Self::File { .. } | Self::Running { .. } => None,
        }
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        if let Some(version) = self.wanted().version {
            give(version, Format::Release);
        }
        if let Self::Edit { file, .. } | Self::File { file, .. } = self {
            give(file, Format::FlagsFile);
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Edit { file, keep, .. } => {
                let keep = keep
                    .as_ref()
                    .map(|keep| format!("; the original is saved as {keep}"));
                format!(
                    "in {file}: {}{}",
                    listed(&self.wanted(), "remove"),
                    keep.unwrap_or_default()
                )
            }
            Self::Restore { file, keep, .. } => format!("restore {file} from {keep}"),
            Self::File { file, .. } => format!("{file} has {}", listed(&self.wanted(), "no")),
            Self::Running { service, .. } => format!(
                "{service} was started with {}",
                listed(&self.wanted(), "no")
            ),
        }
    }

    fn settle_names(&mut self, tag: &str) {
        if let Self::Edit { file, keep, .. } = self
            && keep.is_none()
        {
            *keep = Some(Text(format!("{}.firstlight-{tag}", file.0)));
        }
    }

    fn references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        let service = match self {
            Self::Edit { service, .. }
            | Self::Restore { service, .. }
            | Self::File { service, .. } => service.as_ref(),
            Self::Running { service, .. } => Some(service),
        };
        let (own, _, _) = self.keys();
        service
            .into_iter()
            .for_each(|service| give(&[own, "service"], Reference::Service(service)));
    }

    fn check(&self, checker: &mut Checker<'_>, path: &DocPath) {
        let (own, key_set, key_unset) = self.keys();
        let (wanted, path) = (self.wanted(), path.key(own));
        let maps = [wanted.set, wanted.where_known, wanted.where_given];
        if wanted.unset.is_empty() && maps.iter().all(|flags| flags.is_empty()) {
            checker.report(
                &path,
                format!("there is no flag: add `{key_set}` or `{key_unset}`"),
                None,
            );
        }
        if !wanted.where_known.is_empty() && wanted.version.is_none() {
            let message =
                "`where_known` needs `version`, because the version decides which flags exist";
            checker.report(&path.key("where_known"), message, None);
        }
        let named = [
            (key_set, wanted.set),
            ("where_known", wanted.where_known),
            ("where_given", wanted.where_given),
        ];
        let named = named
            .into_iter()
            .flat_map(|(key, flags)| flags.keys().map(move |flag| (key, flag)));
        let named = named.map(|(key, flag)| (path.key(key).key(flag), flag));
        let unset = wanted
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
        for (at, flag) in wanted.unset.iter().enumerate() {
            if wanted.set.contains_key(flag) || wanted.where_known.contains_key(flag) {
                let message = format!("`{flag}` cannot be in `{key_set}` and in `{key_unset}`");
                checker.report(&path.key(key_unset).index(at), message, None);
            }
        }
    }

    fn hides_service(&self) -> bool {
        true
    }
}

/// Lists flags in one line, with `without` before each flag that must be missing.
fn listed(wanted: &Wanted<'_>, without: &str) -> String {
    let set = wanted
        .set
        .iter()
        .map(|(flag, value)| format!("-{flag}={value}"));
    let unset = wanted.unset.iter().map(|flag| format!("{without} -{flag}"));
    let known = wanted
        .where_known
        .iter()
        .map(|(flag, value)| format!("-{flag}={value} if this version has it"));
    let given = wanted
        .where_given
        .iter()
        .map(|(flag, value)| format!("-{flag}={value} if it is set"));
    set.chain(unset)
        .chain(known)
        .chain(given)
        .collect::<Vec<_>>()
        .join(", ")
}

/// Maximum number of names in the directory of a flags file.
const NAMES_MAX: usize = 100_000;
/// Maximum number of diff lines in a report.
const DIFF_LINES: usize = 60;
/// The flag whose value is never shown.
const SECRET: &str = "zk_digest_credentials";
/// The flag that keeps an isolated scheduler away from the real master.
const MASTER: &str = "mesos_master_address";

#[async_trait]
impl Action for Flags {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        match self {
            Flags::File {
                file,
                form,
                service,
                ..
            } => {
                let store = FlagsStore::of(context, file, form.as_ref(), service.as_ref())?;
                look_at_file(&store, self).await
            }
            Flags::Running {
                service, log, url, ..
            } => look_at_process(context, service, (log.as_ref(), url.as_ref()), self).await,
            Flags::Edit { .. } | Flags::Restore { .. } => Err(NOT_A_LOOK.to_owned()),
        }
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        match self {
            Flags::Edit {
                file,
                form,
                service,
                keep: Some(keep),
                ..
            } => {
                let store = FlagsStore::of(context, file, form.as_ref(), service.as_ref())
                    .map_err(ActionError::Refused)?;
                edit(&store, keep.as_str(), self).await
            }
            Flags::Edit { keep: None, .. } => Err(ActionError::Failed(
                "it is not defined where the original is kept".to_owned(),
            )),
            Flags::Restore {
                file,
                form,
                service,
                keep,
                ..
            } => {
                let store = FlagsStore::of(context, file, form.as_ref(), service.as_ref())
                    .map_err(ActionError::Failed)?;
                restore(&store, keep.as_str(), self).await
            }
            Flags::File { .. } | Flags::Running { .. } => {
                Err(ActionError::Failed(NOT_AN_ACTION.to_owned()))
            }
        }
    }

    async fn predict(&self, context: &Context<'_>) -> Option<Prediction> {
        let predicted = match self {
            Flags::Edit {
                file,
                form,
                service,
                ..
            } => {
                let store = FlagsStore::of(context, file, form.as_ref(), service.as_ref())
                    .map_err(ActionError::Failed);
                match store {
                    Ok(store) => predict_edit(&store, self).await,
                    Err(error) => Err(error),
                }
            }
            Flags::Restore { file, keep, .. } => predict_restore(context, file, keep).await,
            Flags::File { .. } | Flags::Running { .. } => return None,
        };
        Some(predicted.unwrap_or_else(ActionError::into_prediction))
    }

    fn preconditions(&self, _: &Context<'_>, report: &Report) -> Vec<Precondition> {
        match self {
            Flags::File { file, .. } => {
                // Flags that are managed by commands have no file and no digest.
                let digest = report
                    .outputs
                    .get("sha256")
                    .and_then(|digest| digest.as_str());
                digest
                    .map(|digest| Precondition::Holds(file.0.clone(), digest.to_owned()))
                    .into_iter()
                    .collect()
            }
            Flags::Running { .. } | Flags::Edit { .. } | Flags::Restore { .. } => Vec::new(),
        }
    }
}

async fn resolved(
    store: &FlagsStore<'_>,
    bytes: &[u8],
    flags: &Flags,
) -> Result<ResolvedFlags, ActionError> {
    let given = store.given(bytes).await.map_err(ActionError::Failed)?;
    ResolvedFlags::of(flags.wanted(), |flag| given.has(flag)).map_err(ActionError::Failed)
}

/// Returns the edited text.
async fn made(
    store: &FlagsStore<'_>,
    original: &[u8],
    flags: &Flags,
) -> Result<Edited, ActionError> {
    resolved(store, original, flags)
        .await?
        .edit(store, original)
        .await
}

async fn edit(store: &FlagsStore<'_>, keep: &str, flags: &Flags) -> ActionResult {
    let (context, path) = (store.context, store.path);
    let [current, kept] = store
        .read_both(keep)
        .await
        .map_err(ActionError::before_it_began)?;
    let Some(current) = current else {
        return Err(ActionError::Refused(format!("{path} does not exist")));
    };
    let outputs = json!({ "file": path, "keep": keep });
    if let Some(kept) = kept
        && !store.same(&kept.bytes, &current.bytes)
    {
        // The original tells which flags the release knows: the edit may remove that information.
        let made = made(store, &kept.bytes, flags).await;
        if made.is_ok_and(|made| store.same(&made.bytes, &current.bytes)) {
            store.reload(&current.bytes).await?;
            let words = format!("{path} is already edited; its original is at {keep}");
            return Ok(Report::holds(words).with_outputs(outputs));
        }
        return Err(ActionError::Failed(format!(
            "{keep} exists, but its text differs from {path}: nothing was changed"
        )));
    }
    let resolved = resolved(store, &current.bytes, flags)
        .await
        .map_err(ActionError::before_it_began)?;
    resolved.check().map_err(ActionError::Refused)?;
    let edited = resolved
        .edit(store, &current.bytes)
        .await
        .map_err(ActionError::before_it_began)?;
    let shown = lines(&edited.diff);
    context.sink.note(&shown.join("\n"));
    resolved
        .unchecked()
        .iter()
        .for_each(|words| context.sink.note(words));
    if context.stop.is_stopped() {
        return Err(ActionError::Cancelled(
            "stopped before anything was changed".to_owned(),
        ));
    }
    let mut details = shown;
    details.extend(resolved.unchecked());
    match context.keep("flags-original", current.bytes.clone()).await {
        Ok(kept) => details.push(format!(
            "the original is also saved in the session: {}",
            kept.path.display()
        )),
        // A check or a preview without a session saves nothing.
        Err(EvidenceError::NoSession) => {}
        Err(error) => {
            return Err(ActionError::Refused(format!(
                "the original could not be saved: {error}; nothing was changed"
            )));
        }
    }
    let Content { bytes, attributes } = &current;
    if edited.diff.is_empty() {
        context
            .host
            .write_atomic(keep, &mut bytes.as_slice(), attributes, None)
            .await?;
        // The process that wrote the file may have crashed before it reloaded the manager.
        store.reload(&current.bytes).await?;
        return Ok(Report::holds(format!("{path} already has these flags")).with_outputs(outputs));
    }
    let change = Replacement {
        seen: Some(bytes),
        with: &edited.bytes,
        like: attributes,
        keep: Some(keep),
    };
    let changed = store.replace(&change).await;
    if matches!(
        changed,
        Err(ActionError::Failed(_) | ActionError::Refused(_))
    ) {
        tell_of_others(store, bytes, change.with).await;
    }
    changed?;
    let words = format!("edited {path}; the original is at {keep}");
    Ok(Report::holds(words)
        .with_details(details)
        .with_outputs(outputs))
}

/// Reports a change by somebody else, if that is why nothing was changed.
async fn tell_of_others(store: &FlagsStore<'_>, seen: &[u8], made: &[u8]) {
    let Ok(now) = store.read().await else { return };
    let now = now.map(|current| current.bytes).unwrap_or_default();
    if !store.same(&now, seen) && !store.same(&now, made) {
        let since = diff(
            &String::from_utf8_lossy(seen),
            &String::from_utf8_lossy(&now),
        );
        store.context.sink.note(&format!(
            "someone else changed this at the same time:\n{}",
            lines(&since).join("\n")
        ));
    }
}

/// Returns the lines of a diff without secrets.
fn lines(text: &str) -> Vec<String> {
    text.lines()
        .take(DIFF_LINES)
        .map(|line| masked(&hosts::clean::line(line)))
        .collect()
}

fn masked(line: &str) -> String {
    without_digest(&without_user(line))
}

/// Removes user and password from an address such as `zk://user:password@host`.
fn without_user(line: &str) -> String {
    let mut parts = line.split("://");
    let mut shown = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.find([' ', '/', '"', '\'']).unwrap_or(part.len());
        let at = part.get(..end).and_then(|address| address.rfind('@'));
        shown.push_str("://");
        shown.push_str(&at.map_or_else(
            || part.to_owned(),
            |at| format!("***{}", part.get(at..).unwrap_or_default()),
        ));
    }
    shown
}

fn without_digest(line: &str) -> String {
    let Some(at) = line.find(SECRET).map(|at| at + SECRET.len()) else {
        return line.to_owned();
    };
    let (head, tail) = line.split_at(at);
    let quote = ['"', '\'', '\\'];
    // The character after the name is a sign or a space, then a quote may follow. A quoted value ends at the
    // next quote, any other at the next space.
    let value = tail.get(1..).unwrap_or_default().trim_start_matches(' ');
    let inside = value.trim_start_matches(quote);
    let ends: &[char] = if inside.len() < value.len() {
        &quote
    } else {
        &[' ', '"', '\'', '\\']
    };
    let rest = inside
        .find(ends)
        .and_then(|end| inside.get(end..))
        .unwrap_or_default();
    format!(
        "{head}{}***{}",
        tail.get(..1).unwrap_or_default(),
        without_digest(rest)
    )
}

async fn restore(store: &FlagsStore<'_>, keep: &str, flags: &Flags) -> ActionResult {
    let (context, path) = (store.context, store.path);
    let host = &*context.host;
    let [current, kept] = store.read_both(keep).await?;
    let Some(kept) = kept else {
        let nothing = nothing_kept(store, keep, current.as_ref(), flags).await?;
        // An interrupted edit left at most an incomplete copy.
        host.remove(keep).await?;
        return Ok(nothing);
    };
    let made = made(store, &kept.bytes, flags).await?;
    let (now, like) = current.map_or_else(
        || (None, kept.attributes),
        |current| (Some(current.bytes), current.attributes),
    );
    match now {
        Some(now) if store.same(&now, &kept.bytes) => {
            store.reload(&kept.bytes).await?;
            host.remove(keep).await?;
            Ok(Report::holds(format!(
                "{path} is already the original; removed {keep}"
            )))
        }
        Some(now) if !store.same(&now, &made.bytes) => Err(ActionError::Failed(three_ways(
            context, path, keep, &made, &now,
        ))),
        // The file is gone or still as the edit left it.
        now => {
            store
                .replace(&Replacement {
                    seen: now.as_deref(),
                    with: &kept.bytes,
                    like: &like,
                    keep: None,
                })
                .await?;
            let proof = store.proof(&kept.bytes);
            host.remove(keep).await.map_err(|error| {
                partly_done(error, &format!("the original {path} was restored"))
            })?;
            Ok(Report::holds(format!(
                "restored the original {path} ({proof}); removed {keep}"
            )))
        }
    }
}

async fn nothing_kept(
    store: &FlagsStore<'_>,
    keep: &str,
    current: Option<&Content>,
    flags: &Flags,
) -> ActionResult {
    let given = match current {
        Some(current) => store.given(&current.bytes).await.ok(),
        None => None,
    };
    let edited = given.is_some_and(|given| {
        let resolved = ResolvedFlags::of(flags.wanted(), |flag| given.has(flag));
        resolved.is_ok_and(|resolved| {
            let set = resolved
                .set
                .iter()
                .all(|(flag, value)| values(&given, flag) == [value.clone()]);
            set && !resolved.set.is_empty() && !resolved.unset.iter().any(|flag| given.has(flag))
        })
    });
    if edited && let Some(earlier) = earlier_original(store, keep).await {
        return Ok(Report::holds(format!(
            "there is no original at {keep}: an earlier edit of this session made the change, and its undo restores \
             {earlier}"
        )));
    }
    if edited {
        let path = store.path;
        return Err(ActionError::Failed(format!(
            "there is no original at {keep}, but {path} has the edited flags: remove them by hand"
        )));
    }
    Ok(Report::holds(format!(
        "the edit that would have saved {keep} did not happen: nothing to restore"
    )))
}

/// Returns the original that an earlier edit of this session saved. An edit that changes nothing saves none.
async fn earlier_original(store: &FlagsStore<'_>, keep: &str) -> Option<String> {
    let (directory, name) = keep.rsplit_once('/')?;
    let (session, _) = name.rsplit_once("-a")?;
    let names = store.context.host.list(directory, NAMES_MAX).await.ok()?;
    let earlier = names.into_iter().find(|entry| {
        entry
            .name
            .strip_prefix(session)
            .is_some_and(|rest| rest.starts_with("-a"))
    })?;
    Some(format!("{directory}/{}", earlier.name))
}

fn three_ways(context: &Context<'_>, path: &str, keep: &str, made: &Edited, now: &[u8]) -> String {
    let since = diff(&made.text, &String::from_utf8_lossy(now));
    context.sink.note(&format!(
        "what the edit changed:\n{}",
        lines(&made.diff).join("\n")
    ));
    context.sink.note(&format!(
        "what someone changed since:\n{}",
        lines(&since).join("\n")
    ));
    let changed: Vec<String> = lines(&since)
        .into_iter()
        .filter(|line| {
            (line.starts_with('+') || line.starts_with('-'))
                && !line.starts_with("+++")
                && !line.starts_with("---")
        })
        .take(4)
        .collect();
    format!(
        "{path} is neither the original nor the edited file: someone has changed it since ({}). It was not touched, \
         and the original is at {keep}. Merge the two by hand, or change {path} back to the edited version and undo \
         again",
        changed.join("  ")
    )
}

async fn look_at_file(store: &FlagsStore<'_>, flags: &Flags) -> Result<Report, String> {
    let path = store.path;
    let current = store.read().await?;
    let current = current.ok_or_else(|| format!("{path} does not exist"))?;
    let given = store.given(&current.bytes).await?;
    let wanted = flags.wanted();
    let mut resolved = ResolvedFlags::of(wanted, |flag| given.has(flag))?;
    let what_runs = !resolved.set.is_empty() || !resolved.unset.is_empty();
    // A variable with an unknown value names no directory.
    let named = wanted.where_given.iter().filter(|(flag, _)| {
        values(&given, flag)
            .iter()
            .any(|value| !value.is_empty() && !value.contains(['$', '%']))
    });
    resolved
        .set
        .extend(named.map(|(flag, value)| (flag.clone(), value.0.clone())));
    let mut found = compare(path, |flag| values(&given, flag), &resolved);
    if let Some(sha256) = store.digest(&current.bytes) {
        found = found.with_outputs(json!({ "sha256": sha256 }));
    }
    // Only the flags of the next start matter, not who manages the file.
    if what_runs
        && found.finding == Finding::Holds
        && let Some(why) = store.not_in_force(&current.bytes, &resolved.set).await?
    {
        return Ok(Report::fails(format!("{}, but {why}", found.seen)));
    }
    Ok(found)
}

fn values(given: &Given, flag: &str) -> Vec<String> {
    let fits = given.flags.iter().filter(|one| one.name == flag);
    fits.map(|one| one.value.clone().unwrap_or_default())
        .collect()
}

/// Compares two paths, ignoring a slash at the end.
fn is_same_path(one: &str, other: &str) -> bool {
    one.starts_with('/') && one.trim_end_matches('/') == other.trim_end_matches('/')
}

fn compare(place: &str, values: impl Fn(&str) -> Vec<String>, resolved: &ResolvedFlags) -> Report {
    let mut differ = Vec::new();
    for (flag, wanted) in &resolved.set {
        match values(flag).as_slice() {
            [value] if value == wanted || is_same_path(value, wanted) => {}
            [value] => differ.push(format!("-{flag} is {value}, not {wanted}")),
            [] => differ.push(format!("-{flag} is missing; it must be {wanted}")),
            several => {
                differ.push(format!(
                    "-{flag} is set {} times: {}",
                    several.len(),
                    several.join(" and ")
                ));
            }
        }
    }
    for flag in &resolved.unset {
        if let Some(value) = values(flag).first() {
            differ.push(format!("-{flag} is set to {value:?}, but must not be set"));
        }
    }
    if differ.is_empty() {
        return Report::holds(format!("{place} has the required flags"));
    }
    Report::new(Finding::Fails, format!("{place}: {}", differ.join("; "))).with_details(differ)
}

async fn predict_edit(store: &FlagsStore<'_>, flags: &Flags) -> Result<Prediction, ActionError> {
    let path = store.path;
    let Some(current) = store.read().await? else {
        return Ok(Prediction::new(
            Finding::Fails,
            format!("{path} does not exist"),
        ));
    };
    let resolved = resolved(store, &current.bytes, flags).await?;
    resolved.check().map_err(ActionError::Failed)?;
    let edited = resolved.edit(store, &current.bytes).await?;
    if edited.diff.is_empty() {
        return Ok(Prediction::new(
            Finding::Holds,
            format!("{path} already has these flags"),
        ));
    }
    needs::met(
        store.context,
        &[Need::Write(above(path)), Need::Give(current.attributes.uid)],
    )
    .await?;
    let mut details = lines(&edited.diff);
    match is_read(store, &current.bytes, flags, &resolved).await {
        Ok(()) => {}
        Err(Unread::Refuted(why)) => return Ok(Prediction::new(Finding::Fails, why)),
        Err(Unread::Unseen(why)) => details.push(format!(
            "it is unknown whether the scheduler reads {path}: {why}"
        )),
    }
    details.extend(resolved.unchecked());
    Ok(Prediction::new(Finding::Holds, format!("would edit {path}")).with(details))
}

/// Why it is unknown whether a scheduler gets its flags from a file.
enum Unread {
    Refuted(String),
    Unseen(String),
}

/// Returns the addresses of the master without credentials, because a log does not contain them.
fn master_addresses(given: &Given) -> Vec<String> {
    let texts = values(given, MASTER).into_iter();
    texts
        .map(|text| MasterAddress::parse(&text).map_or(text, |address| address.to_string()))
        .collect()
}

fn join_or_none(texts: &[String]) -> String {
    if texts.is_empty() {
        "none".to_owned()
    } else {
        texts.join(" and ")
    }
}

/// Checks that the scheduler reads this file: the master that it was started with must be the one in the file.
/// Otherwise an edit would not isolate the scheduler, and with an empty log it would kill every task.
async fn is_read(
    store: &FlagsStore<'_>,
    bytes: &[u8],
    flags: &Flags,
    resolved: &ResolvedFlags,
) -> Result<(), Unread> {
    let Flags::Edit {
        service: Some(service),
        log,
        url,
        ..
    } = flags
    else {
        return Ok(());
    };
    let Some(prepared) = resolved.set.get(MASTER) else {
        return Ok(());
    };
    let file = store.given(bytes).await.map_err(Unread::Unseen)?;
    let started = started_with(store.context, service, (log.as_ref(), url.as_ref())).await;
    let (place, started) = started.map_err(Unread::Unseen)?;
    let (in_file, at_start) = (master_addresses(&file), master_addresses(&started));
    // A variable with an unknown value cannot be compared.
    if at_start == in_file
        || at_start == [prepared.clone()]
        || in_file.iter().any(|value| value.contains('$'))
    {
        return Ok(());
    }
    Err(Unread::Refuted(format!(
        "the scheduler does not seem to read {path}: the file sets the master to {}, but {place} shows {}. Set \
         flags_file to the file that it reads. If this file was changed after the scheduler started, continue and \
         give that as the reason",
        join_or_none(&in_file),
        join_or_none(&at_start),
        path = store.path,
    )))
}

async fn predict_restore(
    context: &Context<'_>,
    file: &Text,
    keep: &Text,
) -> Result<Prediction, ActionError> {
    let there = context.host.stat(keep.as_str()).await?.is_some();
    let would = if there {
        format!("would put {keep} back to {file}")
    } else {
        format!("no original is at {keep}: nothing to restore")
    };
    Ok(Prediction::new(Finding::Holds, would))
}

#[cfg(test)]
mod tests {
    #[test]
    fn credentials_are_not_shown() {
        for (line, wanted) in [
            ("+-zk_digest_credentials=a:b", "+-zk_digest_credentials=***"),
            (
                " X=\"-zk_digest_credentials=a:b -c=1\"",
                " X=\"-zk_digest_credentials=*** -c=1\"",
            ),
            (
                " -zk_digest_credentials a:b -c=1",
                " -zk_digest_credentials *** -c=1",
            ),
            (
                "-zk_digest_credentials='a:b c' -d=1",
                "-zk_digest_credentials=***' -d=1",
            ),
            (
                "X=\"-zk_digest_credentials=\\\"a:b\\\" -d=1\"",
                "X=\"-zk_digest_credentials=***\\\" -d=1\"",
            ),
            (
                "-zk_digest_credentials=a:b -zk_digest_credentials c:d",
                "-zk_digest_credentials=*** -zk_digest_credentials ***",
            ),
            ("-zk_digest_credentials", "-zk_digest_credentials***"),
            (
                "-MESOS_MASTER=zk://a:b@h1,h2/mesos -b=c@d",
                "-MESOS_MASTER=zk://***@h1,h2/mesos -b=c@d",
            ),
            ("X='zk://a:b@h1' http://h2/@", "X='zk://***@h1' http://h2/@"),
            ("-a=1", "-a=1"),
        ] {
            assert_eq!(super::masked(line), wanted);
        }
    }
}
