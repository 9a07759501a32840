//! Entries of a backup other than tasks, by name, to compare two backups.
//!
//! Only a digest and a short description of each entry are kept, so that even an update with thousands of
//! events needs little memory.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hasher as _},
};

use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    brief::TaskBrief,
    snapshot::SnapshotSink,
    tbinary::encode_struct,
    types::{
        HostAttributes, HostMaintenanceRequest, MaintenanceMode, QuotaConfiguration, StoredCronJob,
        StoredJobUpdateDetails, locked_job,
    },
    value::Struct,
};

/// Maximum number of entries per kind: more than the largest cluster has hosts.
const ITEMS_MAX: usize = 200_000;
/// Maximum number of listed changes per kind; all are counted.
const CHANGES_MAX: usize = 1_000;
/// Maximum length of a name or a description, in bytes.
const TEXT_BYTES_MAX: usize = 300;

/// Kind of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ItemKind {
    /// Cron jobs, by job.
    CronJob,
    /// Quotas, by role.
    Quota,
    /// Job updates, by job and id.
    JobUpdate,
    Host,
    /// Locks, by job.
    Lock,
    /// Maintenance requests, by host.
    MaintenanceRequest,
}

impl ItemKind {
    /// Every kind, in display order.
    pub const ALL: [Self; 6] = [
        Self::CronJob,
        Self::Quota,
        Self::JobUpdate,
        Self::Host,
        Self::Lock,
        Self::MaintenanceRequest,
    ];
}

/// An entry that differs between two backups.
#[derive(Debug, PartialEq, Serialize, JsonSchema)]
pub struct ItemChange {
    /// Name of the job, role or host; job and id for an update.
    pub name: String,
    /// Its description in the first backup; absent if it is not there.
    pub before: Option<String>,
    /// Its description in the second backup; absent if it is not there. If both are equal, something else
    /// differs.
    pub after: Option<String>,
}

/// Differences between the entries of one kind.
#[derive(Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct ItemChanges {
    /// False if one backup stores them as SQL statements; then nothing is known.
    pub compared: bool,
    /// How many the first has.
    pub before: u64,
    /// How many the second has.
    pub after: u64,
    /// Only in the second.
    pub added: u64,
    /// Only in the first.
    pub removed: u64,
    /// In both, but different.
    pub changed: u64,
    /// All of these by name, the first 1,000.
    pub list: Vec<ItemChange>,
    /// How many are not listed.
    pub more: u64,
}

impl ItemChanges {
    /// Returns whether something differs.
    pub fn has_changes(&self) -> bool {
        self.added + self.removed + self.changed > 0
    }
}

struct ItemDigest {
    digest: u64,
    description: String,
}

/// The entries of one backup.
#[derive(Default)]
pub(super) struct BackupItems {
    by_kind: BTreeMap<ItemKind, BTreeMap<String, ItemDigest>>,
    /// One kind has too many entries.
    pub(super) too_many: bool,
}

impl BackupItems {
    fn add(&mut self, kind: ItemKind, name: String, description: String, fields: Struct) {
        let entries = self.by_kind.entry(kind).or_default();
        let (name, digest) = (truncate(name), digest(fields));
        if let Some(other) = entries.get_mut(&name) {
            // Sets have no order, so the digests of entries with the same name are combined in a way that does
            // not depend on the order.
            other.digest = other.digest.wrapping_add(digest);
            "several entries with this name".clone_into(&mut other.description);
        } else if entries.len() < ITEMS_MAX {
            entries.insert(
                name,
                ItemDigest {
                    digest,
                    description: truncate(description),
                },
            );
        } else {
            self.too_many = true;
        }
    }

    /// Compares the entries of one kind.
    pub(super) fn diff(&self, after: &Self, kind: ItemKind) -> ItemChanges {
        let empty = BTreeMap::new();
        let before = self.by_kind.get(&kind).unwrap_or(&empty);
        let after = after.by_kind.get(&kind).unwrap_or(&empty);
        let mut changes = ItemChanges {
            compared: true,
            before: before.len() as u64,
            after: after.len() as u64,
            ..ItemChanges::default()
        };
        let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
        for name in names {
            let (old, new) = (before.get(name), after.get(name));
            match (old, new) {
                (Some(old), Some(new)) if old.digest == new.digest => continue,
                (Some(_), Some(_)) => changes.changed += 1,
                (Some(_), None) => changes.removed += 1,
                (None, _) => changes.added += 1,
            }
            if changes.list.len() >= CHANGES_MAX {
                changes.more += 1;
                continue;
            }
            changes.list.push(ItemChange {
                name: name.clone(),
                before: old.map(|item| item.description.clone()),
                after: new.map(|item| item.description.clone()),
            });
        }
        changes
    }
}

/// Collects the entries of a backup, and passes its tasks to a function.
pub(super) struct ItemCollector<'a> {
    pub items: BackupItems,
    pub on_task: &'a mut dyn FnMut(&TaskBrief<'_>),
}

impl SnapshotSink for ItemCollector<'_> {
    fn task(&mut self, task: &TaskBrief<'_>) {
        (self.on_task)(task);
    }

    fn cron_job(&mut self, job: StoredCronJob) {
        let fields = job.to_struct();
        let config = job.job_configuration.unwrap_or_default();
        let schedule = match config.schedule() {
            "" => "no schedule",
            schedule => schedule,
        };
        let description = format!("{schedule}, {}", count(config.instance_count, "instance"));
        self.items
            .add(ItemKind::CronJob, config.name(), description, fields);
    }

    fn quota(&mut self, quota: QuotaConfiguration) {
        let fields = quota.to_struct();
        let amounts = quota.quota.unwrap_or_default();
        let (cpus, ram, disk) = amounts.resources_flat();
        let description = format!(
            "{} CPU, {} MiB RAM, {} MiB disk",
            or_question_mark(cpus),
            or_question_mark(ram),
            or_question_mark(disk)
        );
        self.items
            .add(ItemKind::Quota, quota.role, description, fields);
    }

    fn job_update(&mut self, update: StoredJobUpdateDetails) {
        let fields = update.to_struct();
        let description = update
            .status()
            .map_or("state unknown".to_owned(), |status| status.to_string());
        let name = update.summary().cloned().unwrap_or_default().name();
        self.items
            .add(ItemKind::JobUpdate, name, description, fields);
    }

    fn host(&mut self, host: HostAttributes) {
        let fields = host.to_struct();
        let description = match host.mode {
            None | Some(MaintenanceMode::None) => "in service".to_owned(),
            Some(mode) => mode.to_string(),
        };
        self.items
            .add(ItemKind::Host, host.host, description, fields);
    }

    fn lock(&mut self, lock: Struct) {
        let job = locked_job(&lock);
        let description = format!("by {}", lock.str(3).unwrap_or("?"));
        self.items
            .add(ItemKind::Lock, job.unwrap_or_default(), description, lock);
    }

    fn maintenance_request(&mut self, request: HostMaintenanceRequest) {
        let fields = request.to_struct();
        let description = format!("within {}", count(request.timeout_secs, "second"));
        self.items.add(
            ItemKind::MaintenanceRequest,
            request.host,
            description,
            fields,
        );
    }
}

/// Returns a digest that ignores what Thrift leaves open, such as the order of a set.
fn digest(fields: Struct) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(&encode_struct(&fields.canonical()));
    hasher.finish()
}

fn or_question_mark(amount: Option<impl ToString>) -> String {
    amount.map_or_else(|| "?".to_owned(), |amount| amount.to_string())
}

fn count(number: impl Into<i64>, noun: &str) -> String {
    let number = number.into();
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

fn truncate(mut text: String) -> String {
    if text.len() > TEXT_BYTES_MAX {
        text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
        text.push('…');
    }
    text
}
