//! A runbook that was loaded before.

use runbook::{load::Origin, recent::load};

#[test]
fn the_text_decides_and_not_the_name() {
    for id in ["one", "two", "one"] {
        let text = format!(
            "format: 1\nid: {id}\ntitle: T\nphases: [{{ title: P, steps: [{{ title: S, danger: reads, confirm: key }}] }}]"
        );
        assert_eq!(
            load(Origin::Author, "same.yaml", text.as_bytes())
                .unwrap()
                .id
                .as_str(),
            id
        );
    }
    assert!(load(Origin::Author, "same.yaml", b"format: 1").is_err());
}

#[test]
fn a_stored_runbook_with_a_mistake_starts_no_new_session() {
    let text = b"format: 1\nid: a\ntitle: T\nphases: [{ title: P, steps: [{ title: S, why: '{{ inputs.none }}' }] }]";
    assert!(load(Origin::Journal, "a.yaml", text).is_ok());
    assert!(load(Origin::Author, "a.yaml", text).is_err());
}
