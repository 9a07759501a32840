//! Runs the unfinished sessions of releases to their end, with the hosts and the answers that they left.
//!
//! Their records have absolute paths and fixed ports, so each runs in namespaces with a `/tmp` and a network of its own.

use std::process::Command;

use testing::needs;

const FILES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/released");
const FOURTH: &str = "594a4f28";
const FIFTH: &str = "969f22da";
const SIXTH: &str = "a9a3e022";
const SEVENTH: &str = "5e5213f7";
const EIGHTH: &str = "951719c6";
const NINTH: &str = "38f4e33e";
const UNSHARE: &str = "unshare --mount --net --pid --fork --kill-child --mount-proc";
/// The program and the test's `PATH` may be in the real `/tmp`.
const SET_UP: &str = r#"
    tar -xpf "$1"
    ip link set lo up
    mkdir fl/bin && touch fl/bin/firstlight && mount --bind "$2" fl/bin/firstlight
    chmod 1777 . && mount --no-canonicalize --rbind . /tmp
    export HOME=/tmp/fl PATH="/tmp/fl/bin:${FIRSTLIGHT_TEST_PATH:-$PATH}"
    unset XDG_STATE_HOME XDG_CONFIG_HOME
    cd "$HOME"
"#;
/// Gives the answers file `$answers` the digest that `resume` names, if it is for a shipped runbook. The refusal must leave
/// the journal as it is.
const NEW_DIGEST: &str = r#"
    if grep -qE '^runbook: (aurora|etcd)-' "$answers" && ! grep -qx 'plan: practice' "$answers"; then
        before="$(firstlight journal verify "$id")"
        firstlight resume "$id" --answers "$answers" 2>refusal || [ $? = 4 ]
        grep -q 'write the file again' refusal
        grep -q 'write this line yourself' refusal
        [ "$before" = "$(firstlight journal verify "$id")" ]
        sed -i "s/^plan: .*/$(grep -oE 'plan: [0-9a-f]{64}' refusal)/" "$answers"
    fi
"#;
/// Starts the stand-in for a team's chat and pager. It ends with the namespace.
const START_TEAM_SERVER: &str = "
    export CHAT_WEBHOOK=http://127.0.0.1:8099/chat
    python3 server.py >&2 &
    until (: </dev/tcp/127.0.0.1/8099) 2>/dev/null; do kill -0 $!; sleep 0.1; done
";
const COUNT_KEYS: &str = r#"
    for name in m1 m2 m3; do etcd/member start $name >&2; done
    . etcd/m1/settings
    ETCDCTL_API=3 etcdctl --command-timeout 60s --endpoints "$CLIENT" get "" --prefix --keys-only | grep -c ."#;

/// Resumes a session, and returns what `check` prints after its end. `None` if the test is skipped.
fn resume(release: &str, id: &str, answers: &str, check: &str) -> Option<String> {
    resume_after("", release, id, answers, check)
}

/// Like `resume`. The session must also lift its silence, and then tell the chat.
fn resume_with_team(release: &str, id: &str, answers: &str, check: &str) -> Option<String> {
    if !needs::programs(&["python3"]) {
        return None;
    }
    let check = format!("cat requests.log; echo; {check}");
    let printed = resume_after(START_TEAM_SERVER, release, id, answers, &check)?;
    let (requests, checked) = printed.split_once("\n\n").unwrap();
    let (_, later) = requests
        .split_once(r#""DELETE", "/silences/41""#)
        .unwrap_or_else(|| panic!("{requests}"));
    assert!(
        later.contains("/chat") && later.contains("is UP"),
        "{requests}"
    );
    Some(checked.to_owned())
}

fn resume_after(
    prepare: &str,
    release: &str,
    id: &str,
    answers: &str,
    check: &str,
) -> Option<String> {
    let script = format!(
        "{prepare}
        id={id} answers={answers}.answers.yaml{NEW_DIGEST}
        firstlight resume {id} --answers $answers >&2
        firstlight journal verify {id} >&2
        {check}"
    );
    in_release(release, &script)
}

/// Runs a script among the files that a release has left, and returns what it prints. `None` if the test is skipped.
fn in_release(release: &str, script: &str) -> Option<String> {
    let can_unshare = || needs::succeeds(&["sh", "-c", &format!("{UNSHARE} true")]);
    if !needs::programs(&["xz", "ip"]) || !needs::that(can_unshare(), "needs the right to mount") {
        return None;
    }
    let dir = tempfile::tempdir().unwrap();
    let script = format!("{SET_UP}{script}");
    let files = format!("{FILES}/{release}-unfinished.tar.xz");
    let mut unshare = UNSHARE.split(' ');
    let ran = Command::new(unshare.next().unwrap())
        .args(unshare)
        .args([
            "timeout",
            "400",
            "bash",
            "-ec",
            &script,
            "bash",
            &files,
            crate::binary(),
        ])
        .current_dir(dir.path())
        .output()
        .unwrap();
    assert!(
        ran.status.success(),
        "{}",
        String::from_utf8_lossy(&ran.stderr)
    );
    Some(String::from_utf8(ran.stdout).unwrap())
}

#[test]
fn an_imported_checklist_is_completed() {
    let id = "20261227-152917-failover-naa7";
    if let Some(brief) = resume(FOURTH, id, "failover", &format!("firstlight brief {id}")) {
        assert!(brief.contains("\nended "), "{brief}");
    }
}

#[test]
fn a_runbook_in_the_short_form_is_completed_after_a_failed_check() {
    let check = "grep -c discount.*20 shop/a/shop.ini shop/b/shop.ini";
    if let Some(found) = resume(FOURTH, "20261227-152925-shop-29d6", "sale", check) {
        assert_eq!(found, "shop/a/shop.ini:1\nshop/b/shop.ini:1\n");
    }
}

#[test]
fn a_runbook_with_includes_and_a_watch_is_completed_after_a_failed_check() {
    let check = "grep -c list=winter shop/a/shop.ini shop/b/shop.ini";
    for (release, id) in [
        (FIFTH, "20261231-030307-shop-d2jw"),
        (SIXTH, "20270101-015618-shop-n5k9"),
        (SEVENTH, "20270103-001026-shop-pm6g"),
        (EIGHTH, "20270104-114927-shop-ww3e"),
    ] {
        if let Some(found) = resume(release, id, "move", check) {
            assert_eq!(found, "shop/a/shop.ini:1\nshop/b/shop.ini:1\n");
        }
    }
}

fn assert_etcd_is_restored(release: &str, id: &str, answers: &str) {
    if !needs::programs(&["etcd", "etcdctl"]) {
        return;
    }
    if let Some(keys) = resume(release, id, answers, COUNT_KEYS) {
        assert_eq!(keys, "123\n");
    }
}

#[test]
#[ignore = "long"]
fn etcd_is_restored_after_its_data_was_renamed() {
    assert_etcd_is_restored(FOURTH, "20261227-153100-practice-etcd-xfgw", "etcd-pinned");
}

#[test]
#[ignore = "long"]
fn etcd_is_restored_after_the_copy_of_a_compressed_snapshot_was_interrupted() {
    assert_etcd_is_restored(FIFTH, "20261231-022956-practice-etcd-7szh", "etcd-planned");
}

#[test]
#[ignore = "long"]
fn etcd_is_restored_from_a_local_file_after_the_renaming_was_interrupted() {
    assert_etcd_is_restored(SIXTH, "20270101-020347-practice-etcd-x53a", "etcd-planned");
}

/// Their runbooks have keys that only answers files needed.
#[test]
fn a_session_with_a_retired_key_is_refused_with_a_way_on() {
    for (release, id) in [
        (FOURTH, "20261227-153135-practice-fh0c"),
        (FIFTH, "20261231-024048-practice-vh5y"),
        (SIXTH, "20270101-022539-practice-49z0"),
        (SIXTH, "20270101-021934-practice-bqv0"),
        (SEVENTH, "20270103-001819-practice-xk7y"),
        (SEVENTH, "20270103-001927-practice-anns"),
        (EIGHTH, "20270104-115756-practice-8n16"),
        (EIGHTH, "20270104-115823-practice-ym8w"),
        (NINTH, "20270105-121706-practice-cz4k"),
        (NINTH, "20270105-122442-practice-3k1v"),
        (NINTH, "20270105-121149-practice-etcd-vfnp"),
    ] {
        let script = format!(
            "before=$(firstlight journal verify {id})
            firstlight resume {id} --plain </dev/null 2>&1 || [ $? = 8 ]
            [ \"$before\" = \"$(firstlight journal verify {id})\" ]
            firstlight report {id} >/dev/null"
        );
        let Some(said) = in_release(release, &script) else {
            return;
        };
        for part in [
            "Finish or abort it with Firstlight 0.",
            "end the session by hand",
        ] {
            assert!(said.contains(part), "{id}: {said}");
        }
    }
}

#[test]
#[ignore = "long"]
fn etcd_is_restored_from_a_replayed_log_and_the_team_is_told() {
    if !needs::programs(&["etcd", "etcdctl"]) {
        return;
    }
    let id = "20270103-001450-practice-etcd-sxqv";
    if let Some(keys) = resume_with_team(SEVENTH, id, "etcd-replay", COUNT_KEYS) {
        assert_eq!(keys, "103\n");
    }
}

/// The directory `data.new` belongs to someone else.
#[test]
#[ignore = "long"]
fn etcd_is_restored_behind_a_link_and_keeps_the_files_of_others() {
    if !needs::programs(&["etcd", "etcdctl"]) {
        return;
    }
    let id = "20270104-115139-practice-etcd-gwse";
    let check = format!("test -L etcd/m1/data; test -e etcd/m3/data.new; {COUNT_KEYS}");
    if let Some(keys) = resume_with_team(EIGHTH, id, "etcd-replay", &check) {
        assert_eq!(keys, "103\n");
    }
}

#[test]
fn a_step_whose_block_has_run_is_confirmed() {
    let id = "20270105-120754-depot-pg61";
    if let Some(brief) = resume(NINTH, id, "count", &format!("firstlight brief {id}")) {
        assert!(brief.contains("\nended "), "{brief}");
    }
}

#[test]
fn a_roll_is_completed_after_a_failed_check_in_its_second_turn() {
    if let Some(files) = resume(NINTH, "20270105-120808-shop-4m1w", "roll", "ls shop/b") {
        assert!(
            files.contains("last-sign") && !files.contains("closed"),
            "{files}"
        );
    }
}
