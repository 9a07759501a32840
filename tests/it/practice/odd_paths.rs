//! Practice clusters in directories whose names mean something to a shell, to YAML or to a runbook.

use std::process::Command;

use crate::e2e::rig::Rig;
use practice::{Cluster, Options};

#[test]
fn the_flags_file_runs_no_part_of_its_path() {
    let rig = Rig::bare();
    let options = Options {
        dir: Some(rig.path(r#"it's $(echo a) `echo b` "$HOME" \c"#)),
        zookeeper: false,
        ..Options::new(crate::binary())
    };
    let home = Cluster::create(&options).unwrap().layout().home("s1");
    let script = r#". "$0"; printf %s "$LOGDB_FILE_PATH:$BACKUP_DIR""#;
    let ran = Command::new("sh")
        .args(["-c", script])
        .arg(home.flags_file())
        .output()
        .unwrap();
    let expected = format!(
        "{}:{}",
        home.log_dir().display(),
        home.backup_dir().display()
    );
    assert_eq!(String::from_utf8(ran.stdout).unwrap(), expected);
}

#[test]
fn a_path_that_an_inventory_cannot_have_is_refused_before_it_is_created() {
    let rig = Rig::bare();
    let (aurora, etcd) = (&["practice"][..], &["practice", "etcd"][..]);
    for (system, name) in [
        (aurora, "a\nb"),
        (aurora, "{{ host.name }}"),
        (etcd, "a\nb"),
        (etcd, "a\"b"),
        (etcd, "a\\b"),
    ] {
        let dir = rig.path(name);
        let ran = rig.run(&[system, &["up", "--dir", dir.to_str().unwrap()]].concat());
        assert!(ran.err.contains("choose another --dir"), "{}", ran.tail());
        assert!(!dir.exists());
    }
}
