//! What the values of Kubernetes objects change about a restore.

use super::snapshots::hourly;
use etcd_formats::{
    database::{Database, KeyVersion},
    diff::{
        KeyChange::{self, Created, Deleted},
        KeyDifferences,
    },
    kubernetes::Mark,
};

/// An object in protobuf with one field in its metadata (part 1) or its spec (part 2).
fn object(part: u8, field: u8, text: &str) -> Vec<u8> {
    let wrap = |field: u8, bytes: &[u8]| [&[field << 3 | 2, bytes.len() as u8], bytes].concat();
    [
        b"k8s\0".to_vec(),
        wrap(2, &wrap(part, &wrap(field, text.as_bytes()))),
    ]
    .concat()
}

fn with(mut database: Database, objects: &[(&str, Vec<u8>)]) -> Database {
    for (path, value) in objects {
        let key = format!("/registry/{path}");
        database
            .marks
            .extend(Mark::of(&key, value).map(|mark| (key.clone(), mark)));
        database.keys.insert(
            key,
            KeyVersion {
                revision: 1,
                value_crc: None,
                ..KeyVersion::default()
            },
        );
    }
    database
}

fn names(differences: &KeyDifferences, change: KeyChange) -> Vec<&str> {
    differences
        .notable(change)
        .map(|key| key.name.as_str())
        .collect()
}

#[test]
fn what_no_controller_creates_again_is_a_loss() {
    assert_eq!(
        hourly(3).marks,
        [].into(),
        "all real pods have an owner, and all services a selector"
    );
    let later = with(
        hourly(3),
        &[
            ("pods/shop/debug", object(1, 1, "debug")),
            ("pods/shop/json", br#"{"metadata":{}}"#.to_vec()),
            ("pods/shop/owned", object(1, 13, "web")),
            ("services/specs/shop/outside", object(2, 3, "None")),
            ("services/endpoints/shop/outside", Vec::new()),
            ("services/specs/shop/inside", object(2, 2, "app")),
            ("services/endpoints/shop/inside", Vec::new()),
        ],
    );
    assert_eq!(
        names(&KeyDifferences::between(&hourly(3), &later), Created),
        ["outside", "debug", "json", "inside", "outside"]
    );
}

#[test]
fn a_reclaimed_volume_does_not_come_back() {
    let before = with(
        hourly(3),
        &[
            ("persistentvolumes/gone", object(2, 5, "Delete")),
            ("persistentvolumes/kept", object(2, 5, "Retain")),
        ],
    );
    let differences = KeyDifferences::between(&before, &hourly(3));
    assert_eq!(names(&differences, Deleted), ["kept"]);
    assert!(
        differences
            .volume_warning()
            .unwrap()
            .contains("the volume gone")
    );
}

#[test]
fn a_namespace_that_was_being_deleted_does_not_come_back() {
    for (field, back) in [(8, vec!["billing"]), (9, vec![])] {
        let before = with(
            hourly(1),
            &[("namespaces/billing", object(1, field, "a time"))],
        );
        assert_eq!(
            KeyDifferences::between(&before, &hourly(3)).namespaces(Deleted),
            back
        );
    }
}

#[test]
fn the_prefix_of_the_keys_does_not_matter() {
    let [before, after] = [2, 3].map(|hour| Database {
        keys: hourly(hour)
            .keys
            .into_iter()
            .map(|(key, version)| (key.replace("/registry", "/kubernetes.io"), version))
            .collect(),
        ..Database::default()
    });
    assert_eq!(
        before.identity_key().unwrap(),
        "/kubernetes.io/namespaces/kube-system"
    );
    for change in KeyChange::ALL {
        assert_eq!(
            KeyDifferences::between(&before, &after).describe(change),
            KeyDifferences::between(&hourly(2), &hourly(3)).describe(change)
        );
    }
}

#[test]
fn a_count_names_a_place_only_if_all_keys_are_there() {
    for (second, cell) in [
        ("secrets/shop/b", "2 in shop"),
        ("secrets/web/b", "2 in 2 places"),
    ] {
        let later = with(
            hourly(3),
            &[("secrets/shop/a", Vec::new()), (second, Vec::new())],
        );
        assert_eq!(
            KeyDifferences::between(&hourly(3), &later).brief(Created),
            cell
        );
    }
}
