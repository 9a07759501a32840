//! `backup verify` and `backup inspect` for one snapshot.

use schemars::JsonSchema;
use serde::Serialize;

use super::{EtcdOutput, open};
use driver::{
    exit::Exit,
    output::{print, print_json},
    page::TextPage,
};
use etcd_formats::{
    database::{Database, ReadError},
    diff::{KeyGroup, NamedKey, count_keys},
    member::ListedMember,
};
use text::words;

/// Without `--all`.
const GROUPS_SHOWN: usize = 20;

#[derive(Default, Serialize, JsonSchema)]
pub struct SnapshotSummary {
    pub file: String,
    /// True if it is intact and has keys. This does not say whose it is.
    pub fit: bool,
    /// Why it is not fit. The other members are then missing, if it cannot be read.
    problem: Option<String>,
    #[serde(flatten)]
    pub facts: Option<SnapshotFacts>,
    /// Every key, with `inspect --all`.
    #[serde(skip_serializing_if = "Option::is_none")]
    contents: Option<Vec<NamedKey>>,
}

#[derive(Serialize, JsonSchema)]
pub struct SnapshotFacts {
    pub revision: u64,
    /// The history before this revision is gone.
    compacted: u64,
    pub keys: u64,
    /// Each as `NAME=PEER`.
    members: Vec<String>,
    cluster_version: Option<String>,
    /// The uid of the namespace `kube-system`.
    kubernetes_uid: Option<String>,
    /// The keys that the API server needs, each with its provider.
    encryption_keys: Vec<String>,
    bytes: u64,
    sha256: String,
    has_checksum: bool,
}

impl SnapshotSummary {
    pub fn new(file: &str, read: Result<&Database, &ReadError>) -> Self {
        let problem = match read {
            Ok(database) => database
                .keys
                .is_empty()
                .then(|| "is EMPTY: it has no keys".to_owned()),
            Err(error) => Some(error.to_string()),
        };
        let facts = read.ok().map(|database| SnapshotFacts {
            revision: database.revision,
            compacted: database.compacted,
            keys: database.keys.len() as u64,
            members: database.members.iter().map(ListedMember::entry).collect(),
            cluster_version: database.version.clone(),
            kubernetes_uid: database.kubernetes_uid.clone(),
            encryption_keys: database.encryption_keys.iter().cloned().collect(),
            bytes: database.bytes,
            sha256: database.sha256.clone(),
            has_checksum: database.has_checksum,
        });
        Self {
            file: file.to_owned(),
            fit: problem.is_none(),
            problem,
            facts,
            contents: None,
        }
    }

    fn exit(&self) -> Exit {
        match self.facts {
            None => Exit::Unreadable,
            Some(_) if self.fit => Exit::Done,
            Some(_) => Exit::UnusableBackup,
        }
    }

    fn page(&self) -> TextPage {
        let (mut page, file) = (TextPage::default(), &self.file);
        page.paragraph(&match (&self.problem, &self.facts) {
            (Some(problem), _) => format!("DO NOT RESTORE it as it is: {file} {problem}. `firstlight backup list DIR` checks the files next to it."),
            (_, Some(facts)) if facts.has_checksum => format!("{file} is an intact snapshot of etcd."),
            _ => format!("{file} is a database of etcd. It has no checksum, so its values were not checked."),
        });
        let Some(facts) = &self.facts else {
            return page;
        };
        page.field("revision", &facts.revision.to_string());
        page.field("keys", &words::grouped(facts.keys));
        for (name, text) in [
            ("members", facts.members.join(", ")),
            ("etcd", facts.cluster_version.clone().unwrap_or_default()),
            (
                "Kubernetes",
                facts
                    .kubernetes_uid
                    .iter()
                    .map(|uid| format!("kube-system has the uid {uid}"))
                    .collect(),
            ),
            ("needs keys", facts.encryption_keys.join(", ")),
            ("size", words::bytes(facts.bytes)),
            ("sha256", facts.sha256.clone()),
        ] {
            if !text.is_empty() {
                page.field(name, &text);
            }
        }
        page
    }
}

pub fn verify(file: &str) -> anyhow::Result<Exit> {
    let summary = SnapshotSummary::new(file, open::read(file).as_ref());
    print(summary.page().text())?;
    Ok(summary.exit())
}

pub fn inspect(file: &str, json: bool, all: bool) -> anyhow::Result<Exit> {
    let read = open::read(file);
    let mut summary = SnapshotSummary::new(file, read.as_ref());
    let prefix = read.as_ref().ok().and_then(Database::kubernetes_prefix);
    let mut keys: Vec<_> = read
        .iter()
        .flat_map(|database| {
            database
                .keys
                .keys()
                .map(move |key| NamedKey::new(key, prefix, &[database]))
        })
        .collect();
    keys.sort();
    if json {
        summary.contents = all.then_some(keys);
        print_json(&EtcdOutput::Snapshot(&summary))?;
    } else {
        print(
            &(summary.page().text().to_owned()
                + &list_keys("It contains", keys.iter().collect(), all)),
        )?;
    }
    Ok(summary.exit())
}

/// Groups keys by namespace or prefix. With `all`, prints one complete line for each key.
pub fn list_keys(heading: &str, keys: Vec<&NamedKey>, all: bool) -> String {
    if keys.is_empty() {
        return String::new();
    }
    let mut page = TextPage::default();
    let groups = KeyGroup::all(keys.iter().copied());
    for group in groups.iter().take(GROUPS_SHOWN) {
        page.hanging(
            &format!("  {:<15} ", text::truncate(group.place, 40, '…')),
            &group.describe(usize::MAX),
        );
    }
    if groups.len() > GROUPS_SHOWN {
        page.line(&format!(
            "  and {} more: --all lists everything",
            groups.len() - GROUPS_SHOWN
        ));
    }
    let line = |key: &&NamedKey| match &key.resource {
        Some(resource) => format!(
            "  {:<15} {resource}/{}\n",
            key.namespace.as_deref().unwrap_or("-"),
            key.name
        ),
        None => format!("  {}\n", key.name),
    };
    let lines = if all {
        keys.iter().map(line).collect()
    } else {
        page.text().to_owned()
    };
    format!("\n{heading} {}:\n{lines}", count_keys(keys))
}
