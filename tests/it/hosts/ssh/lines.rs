//! Runs the tests of connections and hosts over ssh.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;

use super::rig::{Rig, delaying_proxy, has_passwordless_sudo, stub};
use crate::hosts::{attributes::Attributes, contract::check_contract, line};
use hosts::{
    DiscardOutput, Host as _, HostError, LoginMode, Run, StopSignal,
    shell::ShellHost,
    ssh::{ControlDir, MasterPool, SshContext, SshMaster, SshTransport},
    transport::{RunningScript, ScriptEnd, Transport},
};
use runbook::model::HostName;
use testing::needs;

/// Output of a shell start file that could be mistaken for the output of a script.
const NOISE: &str = "echo NOISE; printf '\\033]0;title\\007\\036+\\n'; echo 'sudo: a password is required' >&2; echo rc=0\n";

pub fn master(rig: &Rig, to: &str) -> Arc<SshMaster> {
    let shared = SshContext {
        stub: stub().to_owned(),
        config: Some(rig.config.display().to_string()),
        control: ControlDir::default(),
        start_permits: Arc::new(tokio::sync::Semaphore::new(16)),
        supports_remote_command: tokio::sync::OnceCell::new(),
        pool: MasterPool::default(),
    };
    MasterPool::master_for(&Arc::new(shared), to, None)
}

pub fn line_to(rig: &Rig, to: &str) -> SshTransport {
    SshTransport::new(master(rig, to), None)
}

#[tokio::test]
#[ignore = "long"]
async fn an_ssh_host_meets_the_contract_despite_login_noise() {
    let Some(rig) = Rig::start(1, "Banner /etc/passwd") else {
        return;
    };
    fs::write(rig.host("a").home.join(".bashrc"), NOISE).unwrap();
    let hosts = rig.reached();
    check_contract(&*hosts.get(&HostName::from("a")).unwrap()).await;
    hosts.close().await;
}

#[tokio::test]
#[ignore = "long"]
async fn a_host_meets_the_contract_through_sudo() {
    let Some(rig) = Rig::start(1, "").filter(|_| has_passwordless_sudo()) else {
        return;
    };
    let hosts = rig.reached_by("sudo: root");
    check_contract(&*hosts.get(&HostName::from("a")).unwrap()).await;
    hosts.close().await;
}

#[tokio::test]
#[ignore = "long"]
async fn a_host_with_busybox_meets_the_contract() {
    let Some(rig) = Rig::start(1, "").filter(|_| needs::programs(&["busybox"])) else {
        return;
    };
    // busybox replaces the system's programs, including the shell.
    let applets = std::process::Command::new("busybox")
        .args(["--install", "-s"])
        .arg(&rig.host("a").bin)
        .status();
    assert!(applets.unwrap().success());
    let hosts = rig.reached();
    check_contract(&*hosts.get(&HostName::from("a")).unwrap()).await;
    hosts.close().await;
}

#[tokio::test]
async fn a_listing_omits_only_files_that_vanish_during_it() {
    let Some(rig) = Rig::start(1, "") else { return };
    let dir = rig.dir.path().join("db");
    fs::create_dir(&dir).unwrap();
    let names: Vec<String> = (0..9).map(|at| format!("{at:06}.log")).collect();
    let fill = || {
        names
            .iter()
            .for_each(|name| fs::write(dir.join(name), name).unwrap());
    };
    let first = |program: &str, does: &str| {
        let mark = rig.dir.path().join(program).display().to_string();
        let real = ["/usr/bin/", "/bin/"]
            .map(|dir| format!("{dir}{program}"))
            .into_iter()
            .find(|path| fs::exists(path).unwrap());
        format!(
            "#!/bin/sh\n[ \"$1\" = / ] || [ -e {mark} ] || {{ : > {mark}; {does}; }}\nexec {} \"$@\"\n",
            real.unwrap()
        )
    };
    let hosts = rig.reached();
    let host = hosts.get(&HostName::from("a")).unwrap();
    let path = dir.display().to_string();

    // If the files of a replica are replaced while it is read, it is read again.
    fill();
    rig.host("a").program(
        "find",
        &first(
            "find",
            "echo \"find: './000000.log': No such file or directory\" >&2; exit 1",
        ),
    );
    let source = host.open_directory(&path);
    let found = tokio::task::spawn_blocking(move || source.list())
        .await
        .unwrap()
        .unwrap();
    assert_eq!(found.len(), names.len());

    // A find without `-printf`.
    rig.host("a").program(
        "find",
        "#!/bin/sh\n[ \"$1\" = / ] && exit 1\nexec /usr/bin/find \"$@\"\n",
    );
    rig.host("a")
        .program("stat", &first("stat", "for f; do :; done; rm \"$f\""));
    let found = host.list(&path, 100).await.unwrap();
    assert_eq!(found.len(), names.len() - 1, "{found:?}");
    assert_eq!(fs::read_dir(&dir).unwrap().count(), names.len() - 1);
    hosts.close().await;
}

/// A confined service cannot read a file without its security context.
#[tokio::test]
async fn a_file_that_is_written_keeps_its_attributes() {
    let Some(rig) = Rig::start(1, "") else { return };
    let file = rig.dir.path().join("flags");
    fs::write(&file, "before").unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
    let Some(attributes) = Attributes::set_on(file.clone()) else {
        return;
    };
    let hosts = rig.reached();
    let host = hosts.get(&HostName::from("a")).unwrap();
    let path = file.display().to_string();
    let like = host.stat(&path).await.unwrap().unwrap().attributes;
    host.write_atomic(&path, &mut &b"after"[..], &like, None)
        .await
        .unwrap();
    assert_eq!(fs::read_to_string(&file).unwrap(), "after");
    attributes.assert_present("written");
    assert_eq!(
        fs::metadata(&file).unwrap().permissions().mode() & 0o777,
        0o640
    );
    hosts.close().await;
}

#[tokio::test]
async fn scripts_survive_a_wrapper_that_prints() {
    let Some(rig) = Rig::start(
        1,
        "ForceCommand echo before; echo before >&2; eval \"$SSH_ORIGINAL_COMMAND\"; echo after; exit 3",
    ) else {
        return;
    };
    let line = line_to(&rig, "a");
    // The exit code is the script's, not the wrapper's.
    assert_eq!(
        line::run_script(&line, "echo own; (exit 7)", "").await,
        ("own\n".to_owned(), String::new(), ScriptEnd::Exited(7))
    );
}

#[tokio::test]
async fn scripts_are_transferred_unchanged() {
    let Some(rig) = Rig::start(1, "") else { return };
    let master = master(&rig, "a");
    let line = SshTransport::new(Arc::clone(&master), None);
    line::check_scripts(&line).await;
    // More scripts than a server accepts on one connection.
    let all: Vec<_> = (0..30)
        .map(|at| {
            let line = line.clone();
            tokio::spawn(async move {
                line::run_script(&line, &format!("sleep 0.1; exit {at}"), "")
                    .await
                    .2
            })
        })
        .collect();
    for (at, ran) in all.into_iter().enumerate() {
        assert_eq!(
            ran.await.unwrap(),
            ScriptEnd::Exited(i32::try_from(at).unwrap())
        );
    }
    master.close().await;
}

#[tokio::test]
async fn sudo_is_used_and_its_refusal_is_clear() {
    let Some(rig) = Rig::start(1, "") else { return };
    // A fake sudo, so that the test does not depend on the configuration of this machine.
    rig.host("a").program(
        "sudo",
        "#!/bin/sh\n[ \"$1 $2\" = '-n -u' ] || exit 9\nAS=$3; export AS; shift 4; exec \"$@\"\n",
    );
    let master = master(&rig, "a");
    let line = SshTransport::new(Arc::clone(&master), Some("aurora".to_owned()));
    assert_eq!(
        line::run_script(&line, "echo $AS; exit 5", "").await,
        ("aurora\n".to_owned(), String::new(), ScriptEnd::Exited(5))
    );
    rig.host("a").program(
        "sudo",
        "#!/bin/sh\necho 'sudo: a password is required' >&2; exit 1\n",
    );
    let (_, _, ended) = line::run_script(&line, "echo $AS", "").await;
    let ScriptEnd::NotStarted { why } = ended else {
        panic!("{ended:?}")
    };
    for said in [
        "sudo requires a password to become aurora",
        "/etc/sudoers.d",
        "ALL=(aurora) NOPASSWD: ALL",
    ] {
        assert!(why.contains(said), "{why}");
    }
    master.close().await;
}

/// A connection that counts its scripts.
#[derive(Debug)]
pub struct Counted {
    line: SshTransport,
    pub scripts: AtomicUsize,
}

impl Counted {
    pub fn over(master: &Arc<SshMaster>) -> Arc<Self> {
        Arc::new(Self {
            line: SshTransport::new(Arc::clone(master), None),
            scripts: AtomicUsize::new(0),
        })
    }
}

#[async_trait]
impl Transport for Counted {
    async fn start(&self, script: &str) -> Result<RunningScript, HostError> {
        self.scripts.fetch_add(1, Ordering::Relaxed);
        self.line.start(script).await
    }

    async fn start_without_input(&self, script: &str) -> Result<RunningScript, HostError> {
        self.scripts.fetch_add(1, Ordering::Relaxed);
        self.line.start_without_input(script).await
    }
}

#[tokio::test]
#[ignore = "long"]
async fn each_call_is_one_script_however_far_away_the_host_is() {
    let Some(rig) = Rig::start(1, "") else { return };
    let host = rig.host("a");
    let port = delaying_proxy(&host.address, host.port, Duration::from_millis(100));
    rig.write_config(&[("a".to_owned(), host.address.clone(), port)]);
    let master = master(&rig, "a");
    let line = Counted::over(&master);
    let a = ShellHost::new(HostName::from("a"), Arc::clone(&line) as Arc<dyn Transport>);
    let dir = rig.dir.path().join("work");
    fs::create_dir(&dir).unwrap();
    let at = |name: &str| dir.join(name).display().to_string();
    a.identity().await.unwrap();
    let like = a.stat(&at("")).await.unwrap().unwrap().attributes;
    line.scripts.store(0, Ordering::Relaxed);
    let one = |what: &str| assert_eq!(line.scripts.swap(0, Ordering::Relaxed), 1, "{what}");
    let logins = host.commands();
    a.write_atomic(&at("f"), &mut &b"text"[..], &like, None)
        .await
        .unwrap();
    one("write_atomic");
    assert_eq!(a.read_file(&at("f"), 9).await.unwrap(), b"text");
    one("read_file");
    a.tree(&at(""), 9, 100).await.unwrap();
    one("tree");
    a.rename(&at("f"), &at("g")).await.unwrap();
    one("rename");
    a.processes().await.unwrap();
    one("processes");
    a.lock_holder(&at("g")).await.unwrap();
    one("lock_holder");
    let run = Run::new(vec!["true".to_owned()], Duration::from_secs(20));
    a.exec(&run, &DiscardOutput, &StopSignal::never())
        .await
        .unwrap();
    one("exec");
    let source = a.open_directory(&at(""));
    tokio::task::spawn_blocking(move || source.read("g", 9).unwrap())
        .await
        .unwrap();
    one("log_source");
    assert!(a.remove(&at("g")).await.unwrap());
    one("remove");
    // Short input is part of the script, so it needs no additional login.
    assert_eq!(host.commands() - logins, 1, "exec");
    master.close().await;
}

#[tokio::test]
async fn a_write_to_a_full_disk_keeps_the_old_file() {
    let Some(rig) = Rig::start(1, "") else { return };
    let small = rig.dir.path().join("small");
    fs::create_dir(&small).unwrap();
    let mount = |args: &[&str]| {
        std::process::Command::new(args[0])
            .args(&args[1..])
            .status()
            .is_ok_and(|ran| ran.success())
    };
    if !needs::mounts() {
        return;
    }
    assert!(mount(&[
        "mount",
        "-t",
        "tmpfs",
        "-o",
        "size=64k",
        "tmpfs",
        &small.display().to_string(),
    ]));
    let hosts = rig.reached();
    let a = hosts.get(&HostName::from("a")).unwrap();
    let path = small.join("f").display().to_string();
    fs::write(&path, "old").unwrap();
    let like = a.stat(&path).await.unwrap().unwrap().attributes;
    let error = a
        .write_atomic(&path, &mut &vec![b'x'; 200_000][..], &like, None)
        .await
        .unwrap_err();
    let left: Vec<_> = fs::read_dir(&small)
        .unwrap()
        .map(|entry| entry.unwrap().file_name())
        .collect();
    let stood = fs::read(&path).unwrap();
    hosts.close().await;
    assert!(mount(&["umount", &small.display().to_string()]));
    assert!(
        matches!(&error, HostError::Io { why, .. } if why.contains("No space left")),
        "{error:?}"
    );
    assert_eq!((stood, left), (b"old".to_vec(), vec!["f".into()]));
}

#[tokio::test]
async fn connections_of_a_killed_process_are_closed_by_the_next() {
    let Some(rig) = Rig::start(1, "") else { return };
    // The process must live until its connection is open, because connections of ended processes are closed.
    let mut owner = std::process::Command::new("sleep")
        .arg("600")
        .spawn()
        .unwrap();
    let dir = std::path::PathBuf::from(format!("/tmp/firstlight-{}-0", owner.id()));
    fs::create_dir(&dir).unwrap();
    let mut ssh = std::process::Command::new("ssh");
    ssh.arg("-F")
        .arg(&rig.config)
        .args(["-M", "-N", "-f", "-S"])
        .arg(dir.join("0-1"));
    assert!(
        ssh.args(["-oControlPersist=1m", "a"])
            .status()
            .unwrap()
            .success()
    );
    let before = rig.host("a").sessions();
    assert!(!before.is_empty());
    owner.kill().unwrap();
    owner.wait().unwrap();
    let hosts = rig.reached();
    hosts.connect(LoginMode::Batch, &|_| ()).await;
    super::rig::until("it is closed", || {
        !rig.host("a")
            .sessions()
            .iter()
            .any(|pid| before.contains(pid))
    });
    hosts.close().await;
}

#[tokio::test]
async fn close_leaves_no_connection_open() {
    let Some(rig) = Rig::start(2, "") else { return };
    let hosts = rig.reached();
    let reached = hosts.connect(LoginMode::Batch, &|_| ()).await;
    assert!(
        reached.iter().all(|reached| reached.identity.is_ok()),
        "{reached:?}"
    );
    assert_eq!(hosts.duplicate_warnings(&reached), Vec::<String>::new());
    assert!(rig.hosts.iter().all(|host| host.master().is_some()));
    hosts.close().await;
    assert!(rig.hosts.iter().all(|host| host.master().is_none()));
    super::rig::until("the connections are closed", || {
        rig.hosts.iter().all(|host| host.sessions().is_empty())
    });
}

/// Many hosts on one server, each with its own connection.
#[tokio::test]
#[ignore = "long"]
async fn commands_on_many_hosts_start_a_few_at_a_time() {
    const MANY: usize = 24;
    const AT_ONCE: i32 = 3;
    let Some(rig) = Rig::start(
        1,
        "ForceCommand echo + >> ~/turns; sleep 0.05; echo - >> ~/turns; eval \"$SSH_ORIGINAL_COMMAND\"",
    ) else {
        return;
    };
    let server = rig.host("a");
    let names: Vec<String> = (0..MANY).map(|at| format!("h{at}")).collect();
    rig.write_config(
        &names
            .iter()
            .map(|name| (name.clone(), server.address.clone(), server.port))
            .collect::<Vec<_>>(),
    );
    let known: String = names
        .iter()
        .map(|name| format!("{name} {}", server.public_key()))
        .collect();
    fs::write(&rig.known_hosts, known).unwrap();
    let hosts: String = names
        .iter()
        .map(|name| format!("      - {{ name: {name}, reach: {{ ssh: {{ to: {name}, same_machine: true }} }} }}\n"))
        .collect();
    let yaml = format!(
        "format: 1\ncluster: {{ name: west }}\nssh: {{ config: {}, at_once: {AT_ONCE} }}\ngroups:\n  all:\n    hosts:\n{hosts}",
        rig.config.display()
    );
    let inventory = runbook::inventory::load_inventory("west.yaml", yaml.as_bytes()).unwrap();
    let hosts = hosts::Hosts::new(&inventory, Some(stub()));
    let reached = hosts.connect(LoginMode::Batch, &|_| ()).await;
    assert!(
        reached.len() == MANY && reached.iter().all(|reached| reached.identity.is_ok()),
        "{reached:?}"
    );
    let all: Vec<_> = names
        .iter()
        .map(|name| {
            let host = hosts.get(&HostName::from(name.as_str())).unwrap();
            tokio::spawn(async move { host.free_bytes("/").await })
        })
        .collect();
    for free in all {
        assert!(free.await.unwrap().unwrap() > 0);
    }
    hosts.close().await;
    let turns = fs::read_to_string(server.home.join("turns")).unwrap();
    let steps = turns.lines().map(|line| if line == "+" { 1 } else { -1 });
    let running: Vec<i32> = steps
        .scan(0, |now, step| {
            *now += step;
            Some(*now)
        })
        .collect();
    // Firstlight logs in to a server one host after the other. Only the commands that follow may overlap.
    assert!(
        running.len() == MANY * 2
            && running
                .iter()
                .max()
                .is_some_and(|most| (1..=AT_ONCE).contains(most)),
        "{running:?}"
    );
}
