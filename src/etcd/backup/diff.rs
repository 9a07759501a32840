//! `backup diff` for two snapshots: what a restore of the first does to a cluster that has the second.

use schemars::JsonSchema;
use serde::Serialize;

use super::{
    EtcdOutput,
    inspect::{SnapshotSummary, list_keys},
    open,
};
use driver::{
    exit::Exit,
    output::{print, print_json},
    page::TextPage,
};
use etcd_formats::{
    diff::{KeyChange, KeyDifferences},
    origin::Origin,
};
use text::words;

#[derive(Serialize, JsonSchema)]
pub struct SnapshotDiff {
    before: SnapshotSummary,
    after: SnapshotSummary,
    /// Present if the second file does not continue the first.
    warning: Option<&'static str>,
    differences: KeyDifferences,
}

pub fn diff(before: &str, after: &str, json: bool, all: bool) -> anyhow::Result<Exit> {
    let read = |file: &str| {
        open::read(file).map_err(|error| Exit::Unreadable.error(format!("{file} {error}")))
    };
    let (first, second) = (read(before)?, read(after)?);
    let diff = SnapshotDiff {
        before: SnapshotSummary::new(before, Ok(&first)),
        after: SnapshotSummary::new(after, Ok(&second)),
        warning: match Origin::of(&first, &[], Some(&second)) {
            Origin::Foreign | Origin::EarlierLife | Origin::Replaced => {
                Some("These files are of DIFFERENT CLUSTERS.")
            }
            Origin::Unknown | Origin::OtherMembers => {
                Some("It is unknown whether these files are of the same cluster.")
            }
            Origin::Own if first.revision > second.revision => {
                Some("The first file has the higher revision.")
            }
            Origin::Own | Origin::GivenUp => (!first.leads_to(&second)).then_some(
                "The second file does not continue the first: the cluster was restored in between.",
            ),
        },
        differences: KeyDifferences::between(&first, &second),
    };
    let exit = if diff.differences.0.is_empty() {
        Exit::Done
    } else {
        Exit::Differs
    };
    if json {
        return print_json(&EtcdOutput::Diff(&diff)).map(|()| exit);
    }
    let mut page = TextPage::default();
    for (label, file, database) in [("first", before, &first), ("second", after, &second)] {
        page.field(
            label,
            &format!(
                "{file}: revision {}, {}",
                database.revision,
                words::count(database.keys.len() as u64, "key")
            ),
        );
    }
    diff.warning
        .iter()
        .for_each(|warning| page.paragraph(warning));
    let mut parts = vec![page.text().to_owned()];
    for change in KeyChange::ALL {
        let keys =
            diff.differences.0.iter().filter(|one| {
                one.change == change && !one.data_is_gone && (all || !one.key.routine)
            });
        parts.push(list_keys(
            &format!("A restore of the first {}", change.restore_verb()),
            keys.map(|one| &one.key).collect(),
            all,
        ));
    }
    let volumes = diff.differences.0.iter().filter(|one| one.data_is_gone);
    parts.push(list_keys(
        "It brings back NO DATA of volumes with the policy Delete, only",
        volumes.map(|one| &one.key).collect(),
        all,
    ));
    match diff.differences.routine_count() {
        _ if exit == Exit::Done => parts.push("They have the same keys, at the same revisions.\n".to_owned()),
        _ if all => {}
        0 => parts.push("\n--all lists every name.\n".to_owned()),
        folded => parts.push(format!("\nAlso different: {folded} of the events, leases, pods and other objects that\ncontrollers create again. --all lists every name.\n")),
    }
    print(&parts.concat()).map(|()| exit)
}
