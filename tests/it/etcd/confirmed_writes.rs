//! After a crash of a real etcd, a restore keeps every write that was confirmed to a client.

use std::{
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use super::{Drill, UP, clusters::RESTORE, etcdctl, installed};

const MEMBERS: [&str; 3] = ["m1", "m2", "m3"];
const STOP: &str = "for m in m1 m2 m3; do ./member stop $m; done";
const DAMAGE: &str = "damage() { for m; do dd if=/dev/zero of=$m/data/member/snap/db bs=4096 seek=2 count=99 conv=notrunc; done; }";

impl Drill {
    /// Kills all members, and keeps a copy of their data.
    fn cut_power(&self) {
        self.shell(&format!(
            "kill -9 $(cat m?/pid) || true; {STOP}; for m in m1 m2 m3; do cp -a --sparse=always $m/data $m/crashed; done"
        ));
    }

    /// Damages the data of the crash, and restores the cluster. Returns its keys below `/w/`, and the output.
    fn restore_after(&self, damage: &str, input: &str) -> (Vec<String>, String) {
        self.shell(&format!(
            "{STOP}; rm -rf m?/data m?/data.aside-*; for m in m1 m2 m3; do cp -a $m/crashed $m/data; done; {DAMAGE}; {damage}"
        ));
        let answers = RESTORE.replace("course: restore", &format!("course: restore{input}"));
        let said = self.complete("etcd-restore", &answers);
        self.shell("for m in m1 m2 m3; do ./member start $m; done; ! ls m?/*.db");
        let keys = self.ctl("m1", &["get", "--prefix", "--keys-only", "/w/"]);
        (keys.split_whitespace().map(str::to_owned).collect(), said)
    }

    fn put_keys(&self, keys: std::ops::Range<u32>) {
        for key in keys {
            self.ctl("m1", &["put", &format!("/w/{key}"), "x"]);
        }
    }
}

#[test]
#[ignore = "long"]
fn a_crash_during_writes_loses_no_confirmed_one() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    let confirmed = Mutex::new(Vec::new());
    let is_over = AtomicBool::new(false);
    let until = Instant::now() + UP;
    let write = |member: &str| {
        for number in
            (0..10_000).take_while(|_| !is_over.load(Ordering::Relaxed) && Instant::now() < until)
        {
            let key = format!("/w/{member}-{number}");
            if etcdctl(&drill.cluster(), member, &["put", &key, "x"])
                .status
                .success()
            {
                confirmed.lock().unwrap().push(key);
            }
        }
    };
    std::thread::scope(|scope| {
        for member in MEMBERS {
            scope.spawn(|| write(member));
        }
        while confirmed.lock().unwrap().len() < 40 {
            assert!(Instant::now() < until, "the cluster takes no writes");
            std::thread::sleep(Duration::from_millis(10));
        }
        drill.cut_power();
        is_over.store(true, Ordering::Relaxed);
    });
    for damage in [
        "damage m1 m2 m3",
        "damage m1 m2 m3; rm -r m3/data/member/wal",
        "damage m1 m2 m3; rm m3/snapshots/*",
    ] {
        let (keys, said) = drill.restore_after(damage, "");
        let mut lost = confirmed.lock().unwrap().clone();
        lost.retain(|key| !keys.contains(key));
        assert!(lost.is_empty(), "{damage}: {lost:?}\n{said}");
    }
}

/// The former leader has the longest log, but nobody has confirmed its last entries.
#[test]
#[ignore = "long"]
fn a_later_term_outweighs_a_longer_log() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell(
        r"all=$(sed -n s/^CLIENT=//p m?/settings | paste -sd,); . m1/settings
        etcdctl --endpoints $all move-leader $(etcdctl --endpoints $all member list | sed -n 's/, started, m1,.*//p')",
    );
    // Without a quorum, a leader steps down after its election timeout. Paused, it does not notice that time.
    drill.shell(
        r"kill -STOP $(cat m1/pid); ./member off m2; ./member off m3; . m1/settings
        for n in $(seq 12); do etcdctl --endpoints $CLIENT --dial-timeout 6s --command-timeout 6s put /w/unconfirmed-$n x & done
        sleep 3; kill -CONT $(cat m1/pid); wait; kill -9 $(cat m1/pid); ./member stop m1; ./member on m2; ./member on m3",
    );
    drill.ctl("m2", &["put", "/w/confirmed", "x"]);
    drill.cut_power();
    for damage in ["rm -r m3/data", "damage m2; rm -r m3/data m3/snapshots/*"] {
        let (keys, said) = drill.restore_after(damage, "");
        assert_eq!(keys, ["/w/confirmed"], "{damage}: {said}");
    }
    // The log of m1 is cut among those entries. That of m2 cannot be replayed, but its last file shows the later term.
    let (keys, said) = drill.restore_after(
        "damage m1 m2; rm -r m3/data; w=$(ls m1/data/member/wal/*.wal); at=$(grep -abo unconfirmed- $w | tail -n 1)
        printf U | dd of=$w bs=1 seek=${at%:*} conv=notrunc; cd m2/data/member/wal; first=$(ls *.wal)
        cp $first 0000000000000001-00000000000fffff.wal; dd if=/dev/zero of=$first bs=512 seek=3 count=1 conv=notrunc",
        "",
    );
    assert!(
        keys.is_empty() && said.contains("later writes may be lost"),
        "{keys:?}: {said}"
    );
}

#[test]
#[ignore = "long"]
fn an_old_or_emptied_database_does_not_hide_the_log() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.recreate_with_flags("--snapshot-count 20");
    drill.put_keys(0..5);
    drill.shell(
        "./member stop m1; cp m1/data/member/snap/db old; ./member start m1; rm m3/snapshots/*",
    );
    drill.put_keys(5..35);
    drill.cut_power();
    let old = "rm -r m2/data m3/data; cp old m1/data/member/snap/db";
    let with_gap = format!(
        "{old}; dd if=/dev/zero of=$(ls m1/data/member/wal/*.wal) bs=512 seek=3 count=1 conv=notrunc"
    );
    let emptied = "rm -r m2/data m3/data; cp old m3/snapshots; : >m1/data/member/snap/db; ./member start m1; sleep 1; ./member stop m1";
    for (damage, input, count, says) in [
        (old, "", 35, "log of m1 + data of m1"),
        (old, ", source: data of m1", 5, "surviving data of m1"),
        (&with_gap, "", 5, "The log of m1 is not used: it is damaged"),
        (emptied, "", 35, "log of m1 + old"),
    ] {
        let (keys, said) = drill.restore_after(damage, input);
        assert_eq!(keys.len(), count, "{damage}: {said}");
        assert!(said.contains(says), "{damage}: {said}");
    }
}
