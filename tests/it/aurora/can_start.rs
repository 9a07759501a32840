//! `can_start` on a stopped scheduler, with real files and sockets.

use std::{fs, net::TcpListener, os::unix::fs::PermissionsExt as _, path::Path, sync::Arc};

use serde_json::json;
use tempfile::TempDir;

use actions::{Environment, Secrets};
use aurora_kinds::StartOutputs;
use runbook::{inventory::load_inventory, output::Output as _};
use session::{AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Finding};

const LAST_START: &str = "\
I0104 13:01:42.888 [main, CommandLine] Parameters: \n\
I0104 13:01:42.888 [main, CommandLine] -http_port: 0 \n\
I0104 13:01:42.888 [main, CommandLine] -ip: null \n\
I0104 13:01:42.888 [main, CommandLine] -tier_config: null \n\
I0104 13:01:42.888 [main, CommandLine] -zk_use_curator: true \n\
I0104 13:01:42.889 [main, BuildInfo] Fetching build properties from build.properties \n";

struct Site {
    dir: TempDir,
    user: String,
    http_port: u16,
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

impl Site {
    fn new() -> Self {
        let dir = TempDir::new().unwrap();
        set_mode(dir.path(), 0o755);
        for name in ["db", "backups"] {
            fs::create_dir(dir.path().join(name)).unwrap();
            set_mode(&dir.path().join(name), 0o777);
        }
        // Root may write everywhere.
        let user = if rustix::process::geteuid().is_root() {
            "nobody".to_owned()
        } else {
            let id = std::process::Command::new("id")
                .arg("-un")
                .output()
                .unwrap();
            String::from_utf8(id.stdout).unwrap().trim().to_owned()
        };
        Self {
            dir,
            user,
            http_port: 9,
        }
    }

    /// Returns the fault and the warning for a flags file with this text.
    async fn check(&self, flags_file: &str) -> (String, String) {
        let home = self.dir.path().display();
        fs::write(self.dir.path().join("flags"), flags_file).unwrap();
        let inventory = json!({
            "format": 1, "cluster": { "name": "west" },
            "services": { "scheduler": { "start": ["a"], "stop": ["b"], "status": ["c"], "matches": format!("{home}/nothing") } },
            "groups": { "schedulers": { "hosts": [{ "name": "s1", "reach": "local", "vars": {
                "flags_file": format!("{home}/flags"), "log_dir": format!("{home}/db"), "backup_dir": format!("{home}/backups"),
                "log_file": format!("{home}/log"), "api_url": "http://127.0.0.1:9", "http_at": format!("127.0.0.1:{}", self.http_port),
            }}]}},
        });
        let inventory = load_inventory("west.yaml", inventory.to_string().as_bytes()).unwrap();
        let stub = Path::new(crate::binary());
        let env = Environment::with_stub(Arc::new(inventory), Secrets::default(), Some(stub));
        let kind = json!({ "can_start": {
            "among": "schedulers", "service": "scheduler", "quorum": "1", "user": self.user, "version": "0.22.0",
            "isolated": "zk://localhost:1111/mesos",
        }});
        let request = CheckRequest {
            purpose: CheckPurpose::Happened {
                attempt: AttemptId(1),
            },
            host: "local".into(),
            kind: serde_json::from_value(kind).unwrap(),
            earlier_outputs: EarlierOutputs::new(),
            delay_ms: 0,
            timeout_ms: 60_000,
        };
        let report = actions::check(&env, &request).await;
        assert!(!report.seen.contains("not tested"), "{report:?}");
        let host = StartOutputs::read(&report.outputs).hosts.pop().unwrap();
        assert_eq!(report.finding == Finding::Fails, host.fault.is_some());
        (
            host.fault.unwrap_or_default(),
            host.warning.unwrap_or_default(),
        )
    }
}

/// Each text is a part of the finding. An empty one stands for no finding.
#[track_caller]
fn assert_found((fault, warning): (String, String), expected: (&str, &str)) {
    let fits =
        |found: &str, part: &str| found.contains(part) && found.is_empty() == part.is_empty();
    assert!(
        fits(&fault, expected.0) && fits(&warning, expected.1),
        "fault: {fault}\nwarning: {warning}"
    );
}

fn flags(words: &str) -> String {
    format!("AURORA_FLAGS=( -http_port=0 {words} )\n")
}

#[tokio::test]
async fn a_flag_that_the_release_refuses_is_a_fault() {
    let site = Site::new();
    for (words, fault) in [
        ("-backup_interval=1hrs -of_our_own_build=1", ""),
        ("-zk_use_curator=true", "has no flag -zk_use_curator"),
        ("-backup_interval=1hour", "-backup_interval=1hour"),
        ("-http_port=0", "more than once"),
    ] {
        assert_found(site.check(&flags(words)).await, (fault, ""));
    }
}

#[tokio::test]
async fn what_is_not_certain_only_warns() {
    let site = Site::new();
    let of_service = flags("-backup_interval=$FROM_THE_SERVICE");
    assert_found(site.check(&of_service).await, ("", "-backup_interval"));
    fs::write(site.dir.path().join("log"), LAST_START).unwrap();
    for (words, warning) in [
        ("-ip=127.0.0.1", ""),
        ("-backup_intervall=1hrs", "did not list -backup_intervall"),
        // The inventory has the wrong version.
        ("-zk_use_curator=true", "may keep it from starting"),
        ("-tier_config=/no/such.json", "/no/such.json"),
    ] {
        assert_found(site.check(&flags(words)).await, ("", warning));
    }
}

/// Every flag that a start needs.
const REQUIRED: &str = "-cluster_name=w -zk_endpoints=127.0.0.1:9 -serverset_path=/a -backup_dir=/b -mesos_master_address=127.0.0.1:9";

impl Site {
    /// Writes a program that notes its user, its options and its arguments, and answers as Aurora 0.22.0 does. Returns a start
    /// script that runs it with these flags.
    fn start_script(&self, program: &str, text: &str, words: &str) -> String {
        let (home, path) = (self.dir.path().display(), self.dir.path().join(program));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        let script = format!(
            r#"#!/bin/sh
# SchedulerMain {text}
echo "$(id -un) $JAVA_OPTS $*" >>{home}/backups/asked
case "$*" in
*intervall*) echo 'E0105 12:09:57.294 [main, CommandLine] Unknown option: -backup_intervall ' >&2 ;;
*) echo "E0105 12:09:48.591 [main, CommandLine] Was passed main parameter '-firstlight_end_1' but no main parameter was defined" >&2 ;;
esac
exit 1
"#
        );
        fs::write(&path, script).unwrap();
        set_mode(&path, 0o755);
        fs::write(self.dir.path().join("libmesos.so"), "").unwrap();
        format!(
            "#!/bin/bash\nJAVA_OPTS=(-Xmx20g -server -Djava.library.path={home})\n\
             JAVA_OPTS=\"${{JAVA_OPTS[*]}}\" exec {} {REQUIRED} -native_log_file_path={home}/db {words}\n",
            path.display()
        )
    }

    fn take_calls(&self) -> Option<String> {
        let file = self.dir.path().join("backups/asked");
        let calls = fs::read_to_string(&file).ok()?;
        fs::remove_file(file).unwrap();
        Some(calls)
    }
}

const LAUNCHER: &str = "aurora/bin/aurora-scheduler";

#[tokio::test]
async fn the_launcher_judges_the_flags_as_the_schedulers_user_and_without_its_log() {
    let site = Site::new();
    // The tables refuse this flag, but a site's own build may have it.
    let good = site.start_script(LAUNCHER, "", "-zk_use_curator=true");
    assert_found(site.check(&good).await, ("", ""));
    let call = site.take_calls().unwrap();
    assert!(
        call.starts_with(&format!("{} -server -cluster_name=w ", site.user)),
        "{call}"
    );
    assert!(
        call.ends_with(" -firstlight_end_1 -firstlight_end_2\n"),
        "{call}"
    );
    assert!(!call.contains("/db") && !call.contains(":9"), "{call}");

    let misspelt = site.start_script(LAUNCHER, "", "-backup_intervall=1hrs");
    assert_found(
        site.check(&misspelt).await,
        ("Unknown option: -backup_intervall", ""),
    );
    assert_found(
        site.check(&good.replace("-serverset_path=/a", "")).await,
        ("lacks -serverset_path", ""),
    );
    fs::remove_file(site.dir.path().join("libmesos.so")).unwrap();
    assert_found(site.check(&good).await, ("libmesos.so", ""));
}

#[tokio::test]
async fn no_script_of_the_site_is_run() {
    let site = Site::new();
    for (program, text) in [
        ("local/bin/aurora-scheduler", ""),
        ("aurora/bin/aurora-scheduler-wrapper", ""),
        (LAUNCHER, "mesos-log initialize"),
        (LAUNCHER, "-Xloggc:/var/log/gc"),
    ] {
        let script = site.start_script(program, text, "-zk_use_curator=true");
        assert_found(
            site.check(&script).await,
            ("has no flag -zk_use_curator", ""),
        );
        assert_eq!(site.take_calls(), None, "{program} {text}");
    }
}

#[tokio::test]
async fn the_error_of_the_last_start_is_a_fault_until_something_has_changed() {
    let site = Site::new();
    let script = site.start_script(LAUNCHER, "", "");
    let (now, hour) = (
        std::time::SystemTime::now(),
        std::time::Duration::from_hours(1),
    );
    for (error, written, fault) in [
        ("The directory is on fire", now + hour, "on fire"),
        ("The directory is on fire", now - hour, ""),
        (
            "Failed to recover the log: Corruption: bad block",
            now + hour,
            "",
        ),
        (
            "java.net.BindException: Address already in use",
            now + hour,
            "",
        ),
    ] {
        let log = site.dir.path().join("log");
        fs::write(
            &log,
            format!("Exception in thread \"main\" java.lang.IllegalStateException: {error}\n"),
        )
        .unwrap();
        fs::File::open(log).unwrap().set_modified(written).unwrap();
        assert_found(site.check(&script).await, (fault, ""));
    }
}

#[tokio::test]
async fn a_directory_that_the_user_cannot_write_is_a_fault_and_a_missing_one_is_none() {
    let site = Site::new();
    let lock = site.dir.path().join("db/LOCK");
    fs::write(&lock, "").unwrap();
    set_mode(&lock, 0o444);
    assert_found(site.check(&flags("")).await, ("", "db/LOCK"));
    fs::remove_file(lock).unwrap();
    for name in ["backups", "db"] {
        let dir = site.dir.path().join(name);
        set_mode(&dir, 0o555);
        assert_found(site.check(&flags("")).await, (dir.to_str().unwrap(), ""));
        fs::remove_dir(dir).unwrap();
        assert_found(site.check(&flags("")).await, ("", ""));
    }
}

#[tokio::test]
async fn the_file_that_firstlight_has_put_in_the_place_of_an_empty_log_is_no_fault() {
    let site = Site::new();
    let log = site.dir.path().join("db");
    let bar = serde_json::json!({ "empty_log": { "bar": { "path": log, "to": log.with_extension("empty") } } });
    let world = super::kinds::single_host_world();
    super::kinds::run_knowing(&world, bar, session::EarlierOutputs::new()).await;
    assert!(log.is_file());
    assert_found(site.check(&flags("")).await, ("", ""));
}

#[tokio::test]
async fn a_port_of_another_program_is_a_fault_that_names_the_program() {
    let mut site = Site::new();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let mut other = std::process::Command::new("sleep")
        .arg("60")
        .stdin(std::os::fd::OwnedFd::from(listener))
        .spawn()
        .unwrap();
    let taken = format!("sleep (process {}) has its port {port}", other.id());
    let replica = format!("LIBPROCESS_PORT={port}\n{}", flags(""));
    assert_found(site.check(&replica).await, (&taken, ""));
    let elsewhere = format!("LIBPROCESS_IP=127.0.0.2\n{replica}");
    assert_found(site.check(&elsewhere).await, ("", ""));
    let http = format!("AURORA_FLAGS=( -http_port={port} )\n");
    // A container may publish its port as the inventory's.
    assert_found(site.check(&http).await, ("", &taken));
    site.http_port = port;
    assert_found(site.check(&http).await, (&taken, ""));
    other.kill().unwrap();
    other.wait().unwrap();
    assert_found(site.check(&replica).await, ("", ""));
}
