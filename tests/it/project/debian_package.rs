//! The files that `Cargo.toml` lists for the Debian package.

use std::process::Command;

use crate::e2e::rig::Rig;
use runbook::shipped::RUNBOOKS;

#[test]
fn the_packaged_runbooks_load_and_are_the_shipped_ones() {
    let rig = Rig::bare();
    let lines = include_str!("../../../Cargo.toml").lines().map(str::trim);
    for line in lines.filter(|line| line.starts_with("[\"runbooks/")) {
        let [pattern, to, _]: [String; 3] =
            serde_json::from_str(line.trim_end_matches(',')).unwrap();
        let copied = Command::new("sh")
            .args(["-c", &format!("install -D -t \"$0\" {pattern}")])
            .arg(rig.path(&to))
            .current_dir(env!("CARGO_MANIFEST_DIR"))
            .status();
        assert!(copied.unwrap().success(), "{line}");
    }
    for shipped in RUNBOOKS.iter() {
        let file = rig.path(&format!(
            "usr/share/doc/firstlight/runbooks/{}.yaml",
            shipped.name
        ));
        let file = file.to_str().unwrap();
        rig.run(&["lint", file]).expect(0);
        assert_eq!(rig.run(&["runbooks", file]).expect(0).out, shipped.yaml());
    }
}
