//! The only way in which a test gets an outside program, or is skipped.
//!
//! `tests/run` gives each test process the `PATH` of a minimal Debian. [`programs`] adds to it, so a test that uses a
//! program without asking fails on every machine. A skipped test says so, and fails under `CI=true`.

use std::{
    env, fs,
    io::{ErrorKind, Write as _},
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
    sync::LazyLock,
};

/// Lines with a Debian package, the run that installs it, and its programs.
static PACKAGES: LazyLock<String> =
    LazyLock::new(|| String::from_utf8(crate::read("packages")).unwrap());

/// Makes programs or files of `tests/packages` available. Returns false if the test has to be skipped.
#[must_use]
pub fn programs(names: &[&str]) -> bool {
    let missing: Vec<_> = names.iter().filter(|name| !provide(name)).collect();
    for name in &missing {
        skip(package_of(name), &format!("{name} is not installed"));
    }
    missing.is_empty()
}

/// As [`programs`], for Debian's ZooKeeper. A practice cluster uses it from then on.
#[must_use]
pub fn zookeeper() -> bool {
    programs(&["/usr/share/java/zookeeper.jar"]) && programs(&["java"])
}

/// Returns false if the test has to be skipped, because it does not run as root.
#[must_use]
pub fn root() -> bool {
    that(succeeds(&["sh", "-c", "[ $(id -u) = 0 ]"]), "needs root")
}

/// Returns false if the test has to be skipped, because it cannot have mounts of its own.
#[must_use]
pub fn mounts() -> bool {
    let can_mount = succeeds(&["unshare", "--mount", "mount", "--bind", "/etc", "/etc"]);
    that(can_mount, "needs the right to mount")
}

/// Returns false if the test has to be skipped, because this machine forbids the isolation of a practice.
#[must_use]
pub fn isolation() -> bool {
    let can_isolate = succeeds(&["unshare", "-Urnpf", "--mount-proc", "true"]);
    that(can_isolate, "needs user namespaces")
}

/// Skips the test unless the machine can do something that no package brings. Returns the condition.
#[must_use]
pub fn that(is_possible: bool, why_not: &str) -> bool {
    if !is_possible {
        skip("-", why_not);
    }
    is_possible
}

/// Runs a program to find out whether the machine allows it.
pub fn succeeds(argv: &[&str]) -> bool {
    let (program, args) = argv.split_first().unwrap();
    let ran = Command::new(program).args(args).output();
    ran.is_ok_and(|ran| ran.status.success())
}

fn package_of(name: &str) -> &'static str {
    let lines = PACKAGES.lines().filter(|line| !line.starts_with('#'));
    let package = lines.map(str::split_whitespace).find_map(|mut words| {
        let package = words.next()?;
        words.skip(1).any(|word| word == name).then_some(package)
    });
    package.unwrap_or_else(|| panic!("add {name} to its line in tests/packages"))
}

/// Returns whether it is installed, and puts a program on this process's `PATH`.
fn provide(name: &str) -> bool {
    package_of(name);
    if Path::new(name).is_absolute() {
        return Path::new(name).exists();
    }
    let path = env::var_os("FIRSTLIGHT_TEST_PATH").or_else(|| env::var_os("PATH"));
    let mut places =
        env::split_paths(path.as_deref().unwrap_or_default()).map(|dir| dir.join(name));
    let Some(program) = places.find(|place| place.is_file()) else {
        return false;
    };
    if let Some(own) = env::var_os("FIRSTLIGHT_TEST_BIN")
        && let Err(error) = symlink(program, PathBuf::from(own).join(name))
    {
        assert_eq!(error.kind(), ErrorKind::AlreadyExists, "{name}: {error}");
    }
    true
}

fn skip(package: &str, why: &str) {
    assert!(
        env::var("CI").as_deref() != Ok("true"),
        "CI skips no test: {why}"
    );
    let thread = std::thread::current();
    let test = env::var("NEXTEST_TEST_NAME");
    let test = test.as_deref().ok().or(thread.name()).unwrap_or("a test");
    // Unlike `eprintln!`, this is shown for a test that passes.
    let message = format!("SKIPPED {test}: {why}\n");
    std::io::stderr().write_all(message.as_bytes()).unwrap();
    if let Some(list) = env::var_os("FIRSTLIGHT_TEST_SKIPPED") {
        let mut list = fs::File::options().append(true).open(list).unwrap();
        list.write_all(format!("{test}\t{package}\t{why}\n").as_bytes())
            .unwrap();
    }
}
