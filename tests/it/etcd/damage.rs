//! Damages real databases page by page. Wherever the log covers the damage, the result is exact, or says that it is not.

use std::{collections::BTreeMap, fs};

use fastrand::Rng;

use super::{
    Drill,
    clusters::RESTORE,
    installed,
    rescue::{PAGE, Pages, patched},
    sound_files::MemberFiles,
    workload::Workload,
};
use etcd_formats::{
    database::{Database, KeyVersion, ReadError},
    log_witness::Comparison,
    rescue::{DamagedMember, RescueReader},
    wal::RaftFiles,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Damage {
    Zeroed,
    Outdated,
    FlippedBit,
    CutOff,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    /// Every key is as before.
    Harmless,
    /// Not noticed, in something that the log does not have.
    Uncovered,
    /// The rescue goes back to a state that the database had, and etcd replays the rest.
    Rewound,
    Exact,
    SaysIncomplete,
    NoRescue,
}

/// A real member, and what is true about it.
struct Subject {
    files: MemberFiles,
    /// Earlier states of its database.
    earlier: Vec<Vec<u8>>,
    truth: Database,
    log: RaftFiles,
    /// Keys with a put that keeps their value, which may be older than the log.
    kept: Vec<String>,
}

impl Subject {
    fn new(files: MemberFiles, earlier: Vec<Vec<u8>>, first_entry: u64) -> Self {
        Self {
            truth: Database::read(&files.database[..]).unwrap(),
            log: files.log_from(first_entry),
            files,
            earlier,
            kept: Vec::new(),
        }
    }

    /// Each damage of each page. A page that is free, or has not changed, gives none.
    fn damaged(&self, rng: &mut Rng) -> Vec<(Damage, usize, Vec<u8>)> {
        let (sound, mut all) = (&self.files.database, Vec::new());
        let pages = Pages(sound.clone());
        let used = pages.number(56, 8).max(pages.number(PAGE + 56, 8));
        for page in 2..used {
            let place = page * PAGE..(page + 1) * PAGE;
            let mut flipped = sound.clone();
            let filled = sound[place.clone()].iter().rposition(|byte| *byte != 0);
            flipped[place.start + rng.usize(..=filled.unwrap_or(0))] ^= 1 << rng.u8(..8);
            all.extend([
                (Damage::Zeroed, page, pages.without(&[page])),
                (Damage::FlippedBit, page, flipped),
                (Damage::CutOff, page, sound[..place.start].to_vec()),
            ]);
            let mut older: Vec<_> = self
                .earlier
                .iter()
                .filter_map(|file| file.get(place.clone()))
                .collect();
            older.dedup();
            for old in older
                .iter()
                .rev()
                .filter(|old| **old != &sound[place.clone()])
                .take(2)
            {
                let mut outdated = sound.clone();
                outdated[place.clone()].copy_from_slice(old);
                all.push((Damage::Outdated, page, outdated));
            }
        }
        all
    }

    /// The keys that are wrong, although the log has their last write. It has no counters of a key from before a compaction.
    fn covered_faults(&self, found: &Database) -> Vec<String> {
        let since = Comparison::of(self.log.whole(), &self.truth).since.unwrap();
        let logged = |version: &KeyVersion| (version.revision, version.value_crc, version.lease);
        // The first writes of a log cannot be told from transactions that have failed.
        let keys = self.truth.keys.iter().filter(|(key, version)| {
            let oldest = if self.kept.contains(key) {
                version.created
            } else {
                version.revision
            };
            oldest > since + 2
        });
        let wrong =
            keys.filter(|(key, version)| found.keys.get(*key).map(logged) != Some(logged(version)));
        let back = (found.keys.iter()).filter(|(key, version)| {
            !self.truth.keys.contains_key(*key) && version.revision > since + 2
        });
        wrong.chain(back).map(|(key, _)| key.clone()).collect()
    }

    fn judge(&self, bytes: &[u8], what: &str) -> Outcome {
        let exact_or = |found: &Database, exact| {
            assert_eq!(self.covered_faults(found), [""; 0], "{what}");
            if found.keys == self.truth.keys {
                exact
            } else {
                Outcome::Uncovered
            }
        };
        if let Ok(read) = Database::read(bytes)
            && Comparison::of(self.log.whole(), &read).differences.is_empty()
            // The diagnosis calls a database damaged that is ahead of its log.
            && read.applied_index <= self.log.whole().end().map(|end| end.index)
        {
            // etcd replays what a database with an older root lacks.
            if read.applied_index < self.truth.applied_index && read.leads_to(&self.truth) {
                return Outcome::Harmless;
            }
            return exact_or(&read, Outcome::Harmless);
        }
        let mut reader = RescueReader::default();
        reader.feed(bytes);
        let Ok(member) = DamagedMember::new(reader, &self.log) else {
            return Outcome::NoRescue;
        };
        let rewound = member.rewound();
        let is_rewound = rewound.is_some();
        let Ok(rescue) = rewound.map_or_else(|| member.gathered(), Ok) else {
            return Outcome::NoRescue;
        };
        let copy = Database::read(&patched(bytes, &rescue.patch)[..]);
        let copy = copy.unwrap_or_else(|error| panic!("{what}: the copy {error}"));
        assert_eq!(copy.keys, rescue.base.keys, "{what}");
        if !rescue.doubts.is_empty() {
            Outcome::SaysIncomplete
        } else if is_rewound {
            let mut faults = self.covered_faults(&copy);
            faults.retain(|key| {
                self.truth
                    .keys
                    .get(key)
                    .is_some_and(|own| own.revision <= copy.revision)
            });
            assert_eq!(faults, [""; 0], "{what}");
            Outcome::Rewound
        } else {
            exact_or(&copy, Outcome::Exact)
        }
    }
}

type Counts = BTreeMap<(Damage, Outcome), usize>;

fn print(counts: &Counts) {
    for ((damage, outcome), count) in counts {
        println!("{damage:?} {outcome:?} {count}");
    }
}

#[test]
fn damage_in_recorded_files_is_noticed_wherever_the_log_covers_it() {
    let (mut rng, mut counts) = (Rng::with_seed(7), Counts::new());
    let earlier = vec![MemberFiles::recorded("new").database];
    let subject = Subject::new(MemberFiles::recorded("compaction"), earlier, 100);
    for (damage, page, bytes) in subject.damaged(&mut rng).into_iter().step_by(3) {
        let outcome = subject.judge(&bytes, &format!("{damage:?}, page {page}"));
        *counts.entry((damage, outcome)).or_default() += 1;
    }
    print(&counts);
    for expected in [
        (Damage::Zeroed, Outcome::Rewound),
        (Damage::FlippedBit, Outcome::Exact),
    ] {
        assert!(counts.contains_key(&expected), "{expected:?}");
    }
}

#[test]
fn a_wrong_key_of_a_branch_a_lost_revision_and_a_page_in_two_trees_are_damage() {
    let pages = Pages(MemberFiles::recorded("new").database);
    let (branch, leaves) = (pages.bucket("key"), pages.keys());
    let element = pages.elements(branch).nth(3).unwrap();
    let read = |change: &dyn Fn(&mut Vec<u8>)| {
        let mut bytes = pages.0.clone();
        change(&mut bytes);
        Database::read(&bytes[..]).err()
    };
    let wrong_key = read(&|bytes| bytes[element + pages.number(element, 4) + 5] ^= 1);
    assert_eq!(wrong_key, Some(ReadError::Page(leaves[3] as u64)));
    // A leaf that reaches into the next page in use.
    let before = leaves
        .iter()
        .find(|page| leaves.contains(&(**page + 1)))
        .unwrap();
    let overlap = read(&|bytes| bytes[before * PAGE + 12] = 1);
    assert!(matches!(overlap, Some(ReadError::Page(_))), "{overlap:?}");
    let last_row = pages.elements(leaves[3]).last().unwrap();
    let shorter = read(&|bytes| {
        bytes[leaves[3] * PAGE + 10] -= 1;
        bytes[last_row..][..16].fill(0);
    });
    assert!(
        matches!(shorter, Some(ReadError::Missing(_))),
        "{shorter:?}"
    );
}

/// Only m1 keeps its data. Its log begins with a restore, and its odd seeds have a compaction.
fn real_subject(drill: &Drill, seed: u64) -> Subject {
    let mut workload = Workload::new(drill, seed);
    workload.has_plain_writes = seed % 4 < 2;
    workload.send(150);
    drill.shell("rm -f m?/snapshots/*; ./member stop m2; ./member stop m3; rm -r m2/data m3/data");
    drill.complete("etcd-restore", RESTORE);
    drill.ctl("m1", &["get", "x"]);
    let mut earlier = Vec::new();
    for round in 0..24 {
        workload.send(if round < 16 { 20 } else { 2 });
        if round == 10 && seed % 2 == 1 {
            workload.compact(10);
        }
        // etcd commits every 100 ms.
        std::thread::sleep(std::time::Duration::from_millis(150));
        earlier.push(fs::read(drill.cluster().join("m1/data/member/snap/db")).unwrap());
    }
    drill.shell(
        "for m in m1 m2 m3; do ./member stop $m; done; cp -a --sparse=always m1/data damaged",
    );
    Subject {
        kept: workload.kept,
        ..Subject::new(MemberFiles::of(drill), earlier, 0)
    }
}

/// `FIRSTLIGHT_RESTORES` is the number of noticed damages that a whole session repairs.
#[test]
#[ignore = "long"]
fn every_damaged_page_gives_an_exact_result_or_says_that_it_does_not() {
    if !installed() {
        return;
    }
    let number = |name, usual| std::env::var(name).map_or(usual, |text| text.parse().unwrap());
    let (seed, restores) = (
        number("FIRSTLIGHT_SEED", 1),
        number("FIRSTLIGHT_RESTORES", 3),
    );
    let (drill, mut rng, mut counts) = (Drill::up("healthy"), Rng::with_seed(seed), Counts::new());
    let subject = real_subject(&drill, seed);
    let truth = drill.all_keys();
    let mut repairable = Vec::new();
    for (damage, page, bytes) in subject.damaged(&mut rng) {
        let what = format!("seed {seed}: {damage:?}, page {page}");
        let outcome = subject.judge(&bytes, &what);
        *counts.entry((damage, outcome)).or_default() += 1;
        if matches!(outcome, Outcome::Rewound | Outcome::Exact) {
            repairable.push((what, bytes));
        }
    }
    print(&counts);
    rng.shuffle(&mut repairable);
    for (what, bytes) in repairable.iter().take(restores as usize) {
        drill.damage(bytes, "true");
        let said = drill.complete("etcd-restore", RESTORE);
        assert!(
            !said.contains("INCOMPLETE") && drill.all_keys() == truth,
            "{what}: {said}"
        );
    }
}

#[test]
fn a_wrong_lease_is_damage_and_comes_back_from_the_log() {
    let subject = Subject::new(MemberFiles::recorded("new"), Vec::new(), 0);
    let mut keys = subject.truth.keys.values();
    let lease = keys.find(|key| key.lease != 0).unwrap().lease.to_be_bytes();
    // A bit of the id in its key, and one in its value.
    for offset in [7, 9] {
        let mut bytes = subject.files.database.clone();
        for at in 0..bytes.len() {
            if bytes[at..].starts_with(&lease) {
                bytes[at + offset] ^= 4;
            }
        }
        assert_eq!(Database::read(&bytes[..]).err(), Some(ReadError::Lease));
        let mut reader = RescueReader::default();
        reader.feed(&bytes);
        let rescue = DamagedMember::new(reader, &subject.log)
            .unwrap()
            .gathered()
            .unwrap();
        assert_eq!(
            (rescue.doubts, &rescue.base.leases),
            (Vec::new(), &subject.truth.leases)
        );
    }
    let mut without = subject.truth.clone();
    without.leases.clear();
    assert!(
        Comparison::of(subject.log.whole(), &without)
            .describe()
            .is_some()
    );
}

/// The log has puts without a value, which would fit any value.
#[test]
fn a_changed_value_is_noticed_in_every_key_that_the_log_has_created() {
    let subject = Subject::new(MemberFiles::recorded("new"), Vec::new(), 0);
    let unnoticed = subject.truth.keys.keys().filter(|key| {
        let mut damaged = subject.truth.clone();
        damaged.keys.get_mut(*key).unwrap().value_crc = Some(0xdead);
        let found = Comparison::of(subject.log.whole(), &damaged);
        found.differences.is_empty()
    });
    assert_eq!(unnoticed.collect::<Vec<_>>(), [""; 0]);
}
