//! Starts real ssh servers on loopback addresses, each with its own home directory and key, and writes a client
//! configuration for them. Nothing outside the rig's directory is changed.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::{Ipv4Addr, TcpListener, TcpStream},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::{
        atomic::{AtomicU32, Ordering},
        mpsc,
    },
    thread,
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use hosts::Hosts;
use runbook::inventory::{Inventory, load_inventory};
use testing::needs;

const SSHD: &str = "/usr/sbin/sshd";
/// Longest time for a server to listen, or for a condition of a test to hold.
const WAIT_MAX: Duration = Duration::from_secs(30);

/// One host.
pub struct Host {
    pub name: String,
    pub address: String,
    pub port: u16,
    /// The home directory after a login.
    pub home: PathBuf,
    /// Programs that are found before the system's.
    pub bin: PathBuf,
    dir: PathBuf,
    sshd: Child,
}

/// The hosts `a`, `b`, ... and how they are reached.
pub struct Rig {
    pub dir: TempDir,
    pub hosts: Vec<Host>,
    /// For `ssh: { config: }` of an inventory, or `ssh -F`.
    pub config: PathBuf,
    pub known_hosts: PathBuf,
}

impl Rig {
    /// Starts hosts with additional lines in the configuration of their servers. `None` if no server is installed; in
    /// CI, that is an error.
    pub fn start(count: usize, more: &str) -> Option<Self> {
        if !needs::programs(&[SSHD, "ssh", "ssh-keygen"]) {
            return None;
        }
        // A server that root starts needs this directory.
        let _ = fs::create_dir_all("/run/sshd");
        let dir = TempDir::with_prefix("fl-").unwrap();
        keygen(&dir.path().join("client"));
        let names = ["a", "b", "c", "d", "e"];
        let hosts: Vec<Host> = names
            .iter()
            .take(count)
            .map(|name| Host::start(dir.path(), name, &own_address(), more))
            .collect();
        let (config, known_hosts) = (
            dir.path().join("ssh_config"),
            dir.path().join("known_hosts"),
        );
        let rig = Self {
            dir,
            hosts,
            config,
            known_hosts,
        };
        rig.know_all();
        let ways: Vec<(String, String, u16)> = rig
            .hosts
            .iter()
            .map(|host| (host.name.clone(), host.address.clone(), host.port))
            .collect();
        rig.write_config(&ways);
        Some(rig)
    }

    /// Writes the client's configuration: name, address and port of each host. It uses the fastest key exchange.
    pub fn write_config(&self, ways: &[(String, String, u16)]) {
        let dir = self.dir.path().display();
        let text: String = ways
            .iter()
            .map(|(name, address, port)| {
                format!(
                    "Host {name}\n  HostName {address}\n  Port {port}\n  HostKeyAlias {name}\n  IdentityFile {dir}/client\n  \
                     IdentitiesOnly yes\n  IdentityAgent none\n  UserKnownHostsFile {dir}/known_hosts\n  \
                     GlobalKnownHostsFile /dev/null\n  UpdateHostKeys no\n  KexAlgorithms curve25519-sha256\n"
                )
            })
            .collect();
        fs::write(&self.config, text).unwrap();
    }

    /// Adds the hosts' keys to the known hosts.
    pub fn know_all(&self) {
        let lines: String = self
            .hosts
            .iter()
            .map(|host| format!("{} {}", host.name, host.public_key()))
            .collect();
        fs::write(&self.known_hosts, lines).unwrap();
    }

    /// The host with this name.
    pub fn host(&self, name: &str) -> &Host {
        self.hosts.iter().find(|host| host.name == name).unwrap()
    }

    /// Returns an inventory of the hosts. `reach` contains more members of each host's `ssh`, such as `sudo: root`.
    pub fn inventory_yaml(&self, reach: &str) -> String {
        self.inventory_of(self.hosts.iter().map(|host| host.name.clone()), reach)
    }

    /// Returns an inventory with many names of the first host, from `h001`.
    pub fn wide_yaml(&self, count: usize) -> String {
        let host = &self.hosts[0];
        self.write_config(&[("h*".to_owned(), host.address.clone(), host.port)]);
        fs::write(&self.known_hosts, format!("h* {}", host.public_key())).unwrap();
        self.inventory_of((1..=count).map(|number| format!("h{number:03}")), "")
    }

    fn inventory_of(&self, names: impl Iterator<Item = String>, reach: &str) -> String {
        let reach = if reach.is_empty() {
            String::new()
        } else {
            format!(", {reach}")
        };
        let hosts: String = names
            .map(|name| {
                format!("      - {{ name: {name}, reach: {{ ssh: {{ to: {name}, same_machine: true{reach} }} }} }}\n")
            })
            .collect();
        format!(
            "format: 1\ncluster: {{ name: west, vars: {{ log_dir: none }} }}\nssh: {{ config: {} }}\ngroups:\n  schedulers:\n    hosts:\n{hosts}",
            self.config.display()
        )
    }

    pub fn inventory(&self, reach: &str) -> Inventory {
        load_inventory("west.yaml", self.inventory_yaml(reach).as_bytes()).unwrap()
    }

    /// Returns the hosts of the inventory.
    pub fn reached(&self) -> Hosts {
        self.reached_by("")
    }

    /// The same, with more members of each host's `ssh`.
    pub fn reached_by(&self, reach: &str) -> Hosts {
        Hosts::new(&self.inventory(reach), Some(stub()))
    }
}

/// Returns whether this user can become root through the real sudo. If not, prints that the test is skipped; in CI,
/// that is an error.
pub fn has_passwordless_sudo() -> bool {
    let become_root = ["sudo", "-n", "-u", "root", "true"];
    needs::programs(&["sudo"])
        && needs::that(
            needs::succeeds(&become_root),
            "needs sudo without a password",
        )
}

/// Returns a loopback address that no other test uses, so that free ports stay free.
fn own_address() -> String {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let (process, host) = (std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
    format!(
        "127.{}.{}.{}",
        1 + process / 250 % 250,
        1 + process % 250,
        1 + host % 250
    )
}

pub fn stub() -> &'static Path {
    Path::new(crate::binary())
}

pub fn keygen(path: &Path) {
    let made = Command::new("ssh-keygen")
        .args(["-q", "-t", "ed25519", "-N", "", "-f"])
        .arg(path)
        .status()
        .unwrap();
    assert!(made.success());
}

impl Host {
    fn start(rig: &Path, name: &str, address: &str, more: &str) -> Self {
        let dir = rig.join(name);
        let (home, bin) = (dir.join("home"), dir.join("bin"));
        fs::create_dir_all(&home).unwrap();
        fs::create_dir_all(&bin).unwrap();
        keygen(&dir.join("key"));
        let port = TcpListener::bind((address, 0))
            .unwrap()
            .local_addr()
            .unwrap()
            .port();
        let (shown, home_shown) = (dir.display(), home.display());
        let config = format!(
            "Port {port}\nListenAddress {address}\nHostKey {shown}/key\nAuthorizedKeysFile {}/client.pub\nPidFile none\n\
             UsePAM no\nStrictModes no\nPermitRootLogin yes\nPasswordAuthentication no\nKbdInteractiveAuthentication no\n\
             MaxStartups 100\nLogLevel VERBOSE\nSetEnv HOME={home_shown} PATH={}:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin\n{more}\n",
            rig.display(),
            bin.display(),
        );
        fs::write(dir.join("sshd_config"), config).unwrap();
        let sshd = launch(&dir);
        let host = Self {
            name: name.to_owned(),
            address: address.to_owned(),
            port,
            home,
            bin,
            dir,
            sshd,
        };
        until("the server listens", || {
            TcpStream::connect((address, port)).is_ok()
        });
        host
    }

    pub fn public_key(&self) -> String {
        fs::read_to_string(self.dir.join("key.pub")).unwrap()
    }

    /// Changes the host key, as after a reinstallation.
    pub fn change_key(&mut self) {
        self.stop();
        fs::remove_file(self.dir.join("key")).unwrap();
        fs::remove_file(self.dir.join("key.pub")).unwrap();
        keygen(&self.dir.join("key"));
        self.restart();
    }

    /// Simulates another machine at this address, with the same key but another host name. Prints a message and returns
    /// false if that is not possible here.
    pub fn becomes_another(&mut self) -> bool {
        let can_rename = needs::succeeds(&["unshare", "--uts", "hostname", "other"]);
        if !needs::that(can_rename, "needs the right to set a host name") {
            return false;
        }
        let config = self.dir.join("sshd_config");
        let text = fs::read_to_string(&config).unwrap();
        let wrapped = format!(
            "{text}\nForceCommand unshare --uts sh -c 'hostname other; eval \"$SSH_ORIGINAL_COMMAND\"'\n"
        );
        fs::write(&config, wrapped).unwrap();
        self.stop();
        self.restart();
        true
    }

    /// Changes lines of the server's configuration, and restarts it.
    pub fn configure(&mut self, changes: &[(&str, &str)]) {
        let config = self.dir.join("sshd_config");
        let mut text = fs::read_to_string(&config).unwrap();
        for (before, after) in changes {
            assert!(text.contains(before), "{before}");
            text = text.replace(before, after);
        }
        fs::write(&config, text).unwrap();
        self.stop();
        self.restart();
    }

    /// Accepts only this password for root, and no key. PAM asks for it if `with_pam`, as for a second factor. The password
    /// file is only seen by this server. False if this machine allows no such file, which is reported.
    pub fn takes_only_the_password(&mut self, password: &str, with_pam: bool) -> bool {
        if !needs::programs(&["openssl"]) || !needs::mounts() {
            return false;
        }
        let hash = Command::new("openssl")
            .args(["passwd", "-6", password])
            .output()
            .unwrap()
            .stdout;
        let hash = String::from_utf8(hash).unwrap();
        fs::write(
            self.dir.join("shadow"),
            format!("root:{}:19000:0:99999:7:::\n", hash.trim()),
        )
        .unwrap();
        let pam = "auth required pam_unix.so\naccount required pam_permit.so\nsession required pam_permit.so\n";
        fs::write(self.dir.join("pam"), pam).unwrap();
        let client = format!("{}/client.pub", self.dir.parent().unwrap().display());
        let keys = (client.as_str(), "none");
        if with_pam {
            let asks = (
                "KbdInteractiveAuthentication no",
                "KbdInteractiveAuthentication yes",
            );
            self.configure(&[keys, ("UsePAM no", "UsePAM yes"), asks]);
        } else {
            self.configure(&[
                keys,
                ("PasswordAuthentication no", "PasswordAuthentication yes"),
            ]);
        }
        true
    }

    /// Ends the server, and waits until the client has noticed. Until then, a command goes into the old connection, and its
    /// result is unknown.
    pub fn stop_noticed(&mut self) {
        let master = self.master().unwrap();
        self.stop();
        until("the client has closed its connection", || {
            !fs::read_dir(format!("/proc/{master}/fd")).is_ok_and(|mut open| open.next().is_some())
        });
    }

    /// Ends the server and all sessions, as if the machine had failed.
    pub fn stop(&mut self) {
        for pid in self.sessions() {
            signal(pid, Signal::KILL);
        }
        let _ = self.sshd.kill();
        let _ = self.sshd.wait();
    }

    /// Starts the server again.
    pub fn restart(&mut self) {
        self.sshd = launch(&self.dir);
        until("the server listens", || {
            TcpStream::connect((self.address.as_str(), self.port)).is_ok()
        });
    }

    /// Returns the server's processes for connections, and their children.
    pub fn sessions(&self) -> Vec<i32> {
        let mut found: Vec<i32> = Vec::new();
        let mut above = vec![i32::try_from(self.sshd.id()).unwrap()];
        while let Some(parent) = above.pop() {
            for pid in children(parent) {
                let name = fs::read(format!("/proc/{pid}/comm")).unwrap_or_default();
                if name.starts_with(b"sshd") {
                    found.push(pid);
                    above.push(pid);
                }
            }
        }
        found
    }

    /// Ends all connections.
    pub fn cut(&self) {
        for pid in self.sessions() {
            signal(pid, Signal::KILL);
        }
    }

    /// Pauses the server and its sessions, as if the machine hung.
    pub fn freeze(&self) {
        self.all(Signal::STOP);
    }

    /// Continues them.
    pub fn thaw(&self) {
        self.all(Signal::CONT);
    }

    fn all(&self, with: Signal) {
        for pid in self
            .sessions()
            .into_iter()
            .chain([i32::try_from(self.sshd.id()).unwrap()])
        {
            signal(pid, with);
        }
    }

    /// Returns the client's process that holds the connection.
    pub fn master(&self) -> Option<i32> {
        let sockets = sockets_to(&self.address, self.port);
        let holds = |pid: &i32| {
            let Ok(names) = fs::read_dir(format!("/proc/{pid}/fd")) else {
                return false;
            };
            names
                .flatten()
                .filter_map(|name| fs::read_link(name.path()).ok())
                .any(|link| {
                    sockets
                        .iter()
                        .any(|socket| link.as_os_str() == socket.as_str())
                })
        };
        masters().into_iter().find(holds)
    }

    /// Returns the number of commands so far.
    pub fn commands(&self) -> usize {
        self.log().matches("Starting session: ").count()
    }

    pub fn log(&self) -> String {
        fs::read_to_string(self.dir.join("log")).unwrap_or_default()
    }

    /// Adds a program that is found before the system's.
    pub fn program(&self, name: &str, text: &str) {
        let path = self.bin.join(name);
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.thaw();
        self.stop();
    }
}

fn launch(dir: &Path) -> Child {
    let log = fs::OpenOptions::new()
        .create(true)
        .append(true)
        .open(dir.join("log"))
        .unwrap();
    let mut sshd = Command::new(SSHD);
    if dir.join("shadow").exists() {
        let own = "mount --bind \"$0/shadow\" /etc/shadow; [ ! -e /etc/pam.d/sshd ] || mount --bind \"$0/pam\" /etc/pam.d/sshd";
        sshd = Command::new("unshare");
        sshd.args(["--mount", "sh", "-c", &format!("{own}; exec {SSHD} \"$@\"")])
            .arg(dir);
    }
    sshd.args(["-D", "-e", "-f"]).arg(dir.join("sshd_config"));
    sshd.stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(log)
        .spawn()
        .unwrap()
}

/// The direct children of a process.
pub fn children(parent: i32) -> Vec<i32> {
    pids()
        .into_iter()
        .filter(|pid| parent_of(*pid) == Some(parent))
        .collect()
}

/// Returns the parent of a process; `None` if it has ended.
pub fn parent_of(pid: i32) -> Option<i32> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    stat.rsplit_once(") ")?.1.split(' ').nth(1)?.parse().ok()
}

fn pids() -> Vec<i32> {
    let names = fs::read_dir("/proc").unwrap().flatten();
    names
        .filter_map(|name| name.file_name().to_str()?.parse().ok())
        .collect()
}

/// Returns the connections of this process. ssh's process title contains the socket.
fn masters() -> Vec<i32> {
    let own = format!("firstlight-{}-", std::process::id());
    let title = |pid: &i32| fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    pids()
        .into_iter()
        .filter(|pid| title(pid).starts_with("ssh") && title(pid).contains(&own))
        .collect()
}

/// Returns the inodes of sockets that are connected to a server, from the kernel's list.
fn sockets_to(address: &str, port: u16) -> Vec<String> {
    let address: Ipv4Addr = address.parse().unwrap();
    let server = format!("{:08X}:{port:04X}", u32::from_ne_bytes(address.octets()));
    let list = fs::read_to_string("/proc/net/tcp").unwrap();
    let fields = list
        .lines()
        .map(|line| line.split_ascii_whitespace().collect::<Vec<_>>());
    let to = fields.filter(|fields| fields.len() > 9 && fields[2] == server && fields[3] == "01");
    to.map(|fields| format!("socket:[{}]", fields[9])).collect()
}

pub fn signal(pid: i32, with: Signal) {
    if let Some(pid) = Pid::from_raw(pid).filter(|_| pid > 1) {
        let _ = kill_process(pid, with);
    }
}

/// Waits for a condition, up to a time limit.
pub fn until(what: &str, holds: impl Fn() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < WAIT_MAX, "in vain: {what}");
        thread::sleep(Duration::from_millis(10));
    }
}

/// Opens a port that forwards data with a delay, to simulate a distant host.
pub fn delaying_proxy(address: &str, port: u16, later: Duration) -> u16 {
    let listener = TcpListener::bind((address, 0)).unwrap();
    let own = listener.local_addr().unwrap().port();
    let target = (address.to_owned(), port);
    // The threads end with the process.
    thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let Ok(far) = TcpStream::connect((target.0.as_str(), target.1)) else {
                continue;
            };
            for end in [&near, &far] {
                end.set_nodelay(true).unwrap();
            }
            pass(near.try_clone().unwrap(), far.try_clone().unwrap(), later);
            pass(far, near, later);
        }
    });
    own
}

fn pass(mut from: TcpStream, mut to: TcpStream, later: Duration) {
    let (sender, receiver) = mpsc::sync_channel::<(Instant, Vec<u8>)>(1024);
    thread::spawn(move || {
        let mut bytes = [0; 16 * 1024];
        while let Ok(count) = from.read(&mut bytes)
            && count > 0
            && sender
                .send((Instant::now() + later, bytes[..count].to_vec()))
                .is_ok()
        {}
    });
    thread::spawn(move || {
        for (at, bytes) in receiver {
            thread::sleep(at.saturating_duration_since(Instant::now()));
            if to.write_all(&bytes).is_err() {
                break;
            }
        }
        let _ = to.shutdown(std::net::Shutdown::Both);
    });
}
