//! What a restore of etcd checks before it stops a member, and what it leaves in place.

use std::fs;

use super::{
    Drill, KEYS,
    clusters::{REPLACE, RESTORE},
    installed,
};

impl Drill {
    /// Saves a snapshot on m1, and returns the answers that restore it.
    fn answers_for_new_snapshot(&self, file: &str) -> String {
        let path = self.cluster().join(file).display().to_string();
        self.ctl("m1", &["snapshot", "save", &path]);
        let source = format!("course: restore, source: \"m1:{path}\"");
        RESTORE.replace("course: restore", &source)
    }
}

#[test]
#[ignore = "long"]
fn snapshots_in_the_data_directory_stay_where_they_are() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.edit("practice.yaml", "/m1/snapshots", "/m1/data");
    let answers = drill.answers_for_new_snapshot("m1/data/monday.db");
    for (runbook, answers) in [
        ("etcd-restore", &*answers),
        ("etcd-replace-member", REPLACE),
    ] {
        let (code, said) = drill.run_runbook(runbook, answers);
        assert_eq!(code, Some(0), "{said}");
        assert!(fs::exists(drill.cluster().join("m1/data/monday.db")).unwrap());
        assert_eq!(drill.keys("m1"), KEYS);
    }
    let (_, said) = drill.run_program(&["backup", "list", "--cluster", &drill.inventory()]);
    assert!(
        said.contains("monday.db") && !said.contains("aside"),
        "{said}"
    );
}
