//! A static program with `src/static_names.c` loads no module that the machine's `nsswitch.conf` names.

use std::process::Command;

use testing::needs;

/// The module ends the program with 9 as soon as it is loaded.
const SCRIPT: &str = r#"
    echo '#include <unistd.h>
    __attribute__((constructor)) static void trap(void) { _exit(9); }' | cc -xc -shared -fPIC -o libnss_trap.so.2 -
    echo '#include <netdb.h>
    #include <pwd.h>
    int main(int count, char **words) {
        struct addrinfo *found;
        return count > 1 ? getaddrinfo(words[1], 0, 0, &found) != 0 : !getpwuid(0);
    }' >ask.c
    cc -static -o plain ask.c
    cc -static -o ours ask.c "$0"
    printf 'hosts: trap files\npasswd: trap files\n' >nsswitch.conf
    echo 127.0.0.1 known.test >hosts
    echo root:x:0:0::/:/bin/sh >passwd
    mount --bind . /etc
    for run in plain 'plain known.test' ours 'ours known.test' 'ours unknown.test'; do
        LD_LIBRARY_PATH=. ./$run && echo 0 || echo $?
    done
"#;

#[test]
fn hosts_and_users_are_found_without_a_module() {
    if !needs::programs(&["cc", "as", "ld"]) || !needs::mounts() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/src/static_names.c");
    let ran = Command::new("unshare")
        .args(["--mount", "--net", "sh", "-ec", SCRIPT, source])
        .current_dir(&dir)
        .output()
        .unwrap();
    assert_eq!(
        String::from_utf8_lossy(&ran.stdout),
        "9\n9\n0\n0\n1\n",
        "{ran:?}"
    );
}
