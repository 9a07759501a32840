//! The rescue of a damaged database: each page of a recorded one, and each kind of page on a real etcd.

use std::fs;

use serde_json::Value;

use super::{Drill, clusters::RESTORE, installed, snapshots::data};
use etcd_formats::{
    database::{Database, ReadError},
    rescue::{DamagedMember, Doubt, NoRescue, Patch, Rescue, RescueReader},
    wal::RaftFiles,
};

pub const PAGE: usize = 4096;
const STOP: &str = "for m in m1 m2 m3; do ./member stop $m; done";
const DATABASE: &str = "m1/data/member/snap/db";

/// A database, with the places of its pages.
#[derive(Clone)]
pub struct Pages(pub Vec<u8>);

impl Pages {
    pub fn number(&self, at: usize, len: usize) -> usize {
        let bytes = self.0[at..at + len].iter().rev();
        bytes.fold(0, |number, byte| number << 8 | usize::from(*byte))
    }

    pub fn root(&self) -> usize {
        let newest = [0, PAGE]
            .into_iter()
            .max_by_key(|at| self.number(at + 64, 8));
        self.number(newest.unwrap() + 32, 8)
    }

    pub fn elements(&self, page: usize) -> impl Iterator<Item = usize> + use<> {
        (1..=self.number(page * PAGE + 10, 2)).map(move |place| page * PAGE + 16 * place)
    }

    fn leaves(&self, page: usize) -> Vec<usize> {
        if self.number(page * PAGE + 8, 2) != 1 {
            return vec![page];
        }
        let children = self.elements(page).map(|at| self.number(at + 8, 8));
        children.flat_map(|child| self.leaves(child)).collect()
    }

    /// The first page of a bucket that is too large for the root.
    pub fn bucket(&self, name: &str) -> usize {
        let leaves = self.leaves(self.root()).into_iter();
        let mut names = leaves
            .flat_map(|leaf| self.elements(leaf))
            .map(|at| (at + self.number(at + 4, 4), self.number(at + 8, 4)));
        let (at, len) = names
            .find(|(at, len)| &self.0[*at..at + len] == name.as_bytes())
            .unwrap();
        let page = self.number(at + len, 8);
        assert_ne!(page, 0, "{name} is inside the root");
        page
    }

    pub fn keys(&self) -> Vec<usize> {
        self.leaves(self.bucket("key"))
    }

    /// The leaf of the keys that has this text.
    fn leaf_with(&self, text: &str) -> usize {
        let has_text = |page: &usize| {
            let mut parts = self.0[page * PAGE..][..PAGE].windows(text.len());
            parts.any(|part| part == text.as_bytes())
        };
        self.keys().into_iter().find(has_text).unwrap()
    }

    pub fn without(&self, pages: &[usize]) -> Vec<u8> {
        let mut bytes = self.0.clone();
        for page in pages {
            bytes[page * PAGE..][..PAGE].fill(0);
        }
        bytes
    }
}

pub fn patched(damaged: &[u8], patch: &Patch) -> Vec<u8> {
    let mut bytes = [&damaged[..patch.length as usize], &patch.appended].concat();
    for (offset, new) in &patch.replaced {
        bytes[*offset as usize..][..new.len()].copy_from_slice(new);
    }
    bytes
}

fn without_log(damaged: &[u8]) -> Result<Rescue, NoRescue> {
    let mut reader = RescueReader::default();
    damaged.chunks(50_000).for_each(|piece| reader.feed(piece));
    DamagedMember::new(reader, &RaftFiles::default())?.gathered()
}

#[test]
fn a_lost_page_costs_only_its_rows_and_is_named() {
    let mut bytes = data("hourly-3.db");
    bytes.truncate(bytes.len() - 32);
    let (truth, pages) = (Database::read(&bytes[..]).unwrap(), Pages(bytes));
    let (leaves, branch) = (pages.keys(), pages.bucket("key"));
    for page in leaves.iter().step_by(7).chain([&branch]) {
        let damaged = pages.without(&[*page]);
        let rescue = without_log(&damaged).unwrap();
        let copy = Database::read(&patched(&damaged, &rescue.patch)[..]).unwrap();
        assert_eq!(copy.keys, rescue.base.keys, "page {page}");
        assert!(matches!(rescue.doubts[0], Doubt::Gaps { count: 1, .. }));
        let keys = truth.keys.iter();
        let lost = keys.filter(|(key, version)| copy.keys.get(*key) != Some(version));
        let rows = if *page == branch {
            0
        } else {
            pages.elements(*page).count()
        };
        assert!(lost.count() <= rows, "page {page}");
    }
    // Without a log, an earlier root does not show whether authentication is on now.
    for lost in [&[pages.root()][..], &[0, 1]] {
        let refusal = without_log(&pages.without(lost)).err();
        assert_eq!(refusal, Some(NoRescue::NoUsers));
    }
    assert_eq!(
        without_log(&vec![7; 9 * PAGE]).err(),
        Some(NoRescue::NoRoot)
    );
}

#[test]
fn a_page_with_the_rows_of_another_one_is_a_gap() {
    let pages = Pages(data("hourly-3.db"));
    let leaves = pages.keys().into_iter();
    let short: Vec<_> = leaves
        .filter(|page| pages.number(page * PAGE + 12, 4) == 0)
        .collect();
    let (mut bytes, [from, to]) = (pages.0.clone(), [short[9], short[3]]);
    bytes.copy_within(from * PAGE + 8..(from + 1) * PAGE, to * PAGE + 8);
    let rescue = without_log(&bytes).unwrap();
    assert!(matches!(rescue.doubts[0], Doubt::Gaps { count: 1, .. }));
}

#[test]
fn a_page_that_counts_too_few_rows_is_damaged() {
    let mut bytes = data("hourly-3.db");
    bytes.truncate(bytes.len() - 32);
    let pages = Pages(bytes);
    for page in [pages.keys()[3], pages.bucket("key")] {
        let mut bytes = pages.0.clone();
        bytes[page * PAGE + 10] -= 1;
        assert_eq!(
            Database::read(&bytes[..]),
            Err(ReadError::Page(page as u64))
        );
        assert!(!without_log(&bytes).unwrap().doubts.is_empty());
    }
}

impl Drill {
    pub(super) fn ctl_script(&self, lines: &str) {
        self.shell(&format!(
            r#"for m in m1 m2 m3; do ./member start $m; done
            . m1/settings; ctl() {{ etcdctl --endpoints $CLIENT --command-timeout 30s "$@"; }}
            pad=$(printf %0300d 0); {lines}"#
        ));
    }

    /// The keys below `/old` are from before the log. Only m1 keeps its data, and `damaged` has a copy of that.
    fn without_snapshot(last_lines: &str) -> (Self, Value, Pages) {
        let drill = Self::up("healthy");
        drill.ctl_script(
            r"for key in $(seq 40); do ctl put /old/$key $pad; done
            for key in 1 2 3; do ctl del /old/$key; done",
        );
        drill.complete("etcd-restore", RESTORE);
        drill.ctl_script(
            r#"lease() { ctl lease grant 3600 | cut -d' ' -f2; }
            ended=$(lease); ctl put /ended x --lease $ended
            for key in $(seq 30); do ctl put /logged/$key $pad; done
            for key in $(seq 30); do ctl put /leased/$key x --lease $(lease); done
            ctl put /middle $pad; ctl put /ended-too x --lease $ended; ctl lease revoke $ended
            for key in $(seq 20); do printf 'mod("/txn/%s") = "0"\n\nput /txn/%s %s\n\n\n' $key $key $pad | ctl txn; done
            ctl del --prefix /logged/2; ctl put /old/4 changed; ctl put /large $(printf %020000d 0)
            for key in $(seq 15); do ctl put /last/$key $pad; done"#
        );
        let truth = drill.all_keys();
        drill.ctl_script(&format!(
            "{last_lines}; {STOP}; rm -r m?/snapshots/*; cp -a --sparse=always m1/data damaged"
        ));
        let pages = Pages(fs::read(drill.cluster().join(DATABASE)).unwrap());
        (drill, truth, pages)
    }

    /// Every key with its value, its revisions and its lease.
    pub(super) fn all_keys(&self) -> Value {
        self.ctl_script("true");
        let all = self.ctl("m1", &["get", "--prefix", "/", "-w", "json"]);
        serde_json::from_str::<Value>(&all).unwrap()["kvs"].take()
    }

    pub(super) fn damage(&self, database: &[u8], more: &str) {
        self.shell(&format!(
            "{STOP}; rm -rf m?/data m?/data.aside-*; cp -a --sparse=always damaged m1/data; {more}"
        ));
        fs::write(self.cluster().join(DATABASE), database).unwrap();
    }

    /// Asserts that the rescue has to be named and says so, and returns the keys that it has lost or changed.
    fn rescue_incomplete(&self, truth: &Value, says: &str) -> Vec<Value> {
        let (code, said) = self.run_runbook("etcd-restore", RESTORE);
        assert!(
            code == Some(4) && said.contains("source: rescue of m1"),
            "{said}"
        );
        assert!(!said.contains("stop service etcd"), "{said}");
        assert!(!said.contains("survived.db"), "{said}");
        let named = RESTORE.replace("restore }", "restore, source: rescue of m1 }");
        let said = self.complete("etcd-restore", &named);
        for text in ["missing, outdated, or back after their deletion", says] {
            assert!(said.contains(text), "{text}: {said}");
        }
        let now = self.all_keys();
        let is_there = |one: &&Value| {
            let mut now = now.as_array().unwrap().iter();
            now.any(|other| other["key"] == one["key"] && other["value"] == one["value"])
        };
        let truth = truth.as_array().unwrap().iter();
        truth.filter(|one| !is_there(one)).cloned().collect()
    }
}

#[test]
#[ignore = "long"]
fn a_page_that_the_log_covers_is_rescued_exactly() {
    if !installed() {
        return;
    }
    let (drill, truth, pages) = Drill::without_snapshot("true");
    let last = *pages.keys().last().unwrap();
    for lost in [
        vec![last],
        vec![pages.leaf_with("/middle"), pages.leaf_with("/txn/15")],
        vec![pages.leaf_with("/large")],
    ] {
        let damaged = pages.without(&lost);
        drill.damage(&damaged, "true");
        let said = drill.complete("etcd-restore", RESTORE);
        assert!(said.contains("from the rescue of m1"), "{said}");
        assert!(!said.contains("INCOMPLETE"), "{said}");
        assert_eq!(drill.all_keys(), truth, "{lost:?}");
        drill.shell("! ls m1/*.db; cp m1/data.aside-*/member/snap/db kept");
        assert!(fs::read(drill.cluster().join("kept")).unwrap() == damaged);
    }
}

#[test]
#[ignore = "long"]
fn every_other_kind_of_page_gives_a_rescue_that_says_it_is_incomplete() {
    if !installed() {
        return;
    }
    let (drill, truth, pages) = Drill::without_snapshot("true");
    let (old, middle) = (pages.leaf_with("/old/20"), pages.leaf_with("/logged/15"));
    let rows = pages.elements(old).count();
    for (lost, more, says, lost_max) in [
        // The log adds the rows of the second page.
        (vec![old, middle], "true", "in 2 places", rows),
        (vec![old], "rm -r m1/data/member/wal", "log cannot be", rows),
        (
            vec![pages.bucket("key")],
            "true",
            "an unknown range of revisions",
            0,
        ),
        (vec![pages.root()], "true", "may be outdated", 0),
        (vec![0, 1], "true", "may be outdated", 0),
        (vec![pages.bucket("lease")], "true", "leases are lost", 0),
    ] {
        drill.damage(&pages.without(&lost), more);
        let missing = drill.rescue_incomplete(&truth, says);
        assert!(missing.len() <= lost_max, "{says}: {missing:?}");
    }
}

#[test]
#[ignore = "long"]
fn lost_users_are_refused_while_authentication_is_on() {
    if !installed() {
        return;
    }
    let (drill, _, pages) = Drill::without_snapshot(
        "for user in root $(seq 14); do ctl user add $user:x; done
        ctl user grant-role root root; ctl auth enable",
    );
    drill.damage(&pages.without(&[pages.bucket("authUsers")]), "true");
    let (_, said) = drill.run_runbook("etcd-restore", RESTORE);
    for text in ["its users or roles are unreadable", "--backup FILE"] {
        assert!(said.contains(text), "{said}");
    }
    let brief = drill.firstlight(&["brief", "last"]);
    assert!(!brief.contains("restore the cluster"), "{brief}");
}
