//! Test machines as network namespaces, each linked to the host, and a `Host` whose programs run in
//! a namespace.

use std::{
    fs::{self, File},
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    os::fd::AsFd as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::atomic::{AtomicU32, Ordering},
    thread,
    time::Duration,
};

use async_trait::async_trait;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tempfile::TempDir;
use tokio::io::AsyncRead;

use hosts::{
    AsidePlan, Attributes, EXEC_STUB, FileContent, Host, HostError, HostIdentity, LocalHost,
    LockDir, OutputSink, PortState, ProcessInfo, Replacement, Run, RunResult, Stat, StopSignal,
    TreeEntry, WrittenFile,
};
use logs::replog::DirSource;
use runbook::model::HostName;
use testing::needs;

/// Timeout for an answer from another namespace.
const ANSWER: Duration = Duration::from_secs(2);

/// The machines that are linked to the host, in the order of their networks.
pub const OUTSIDE: usize = 0;
pub const PEER: usize = 1;
pub const OPERATOR: usize = 2;
const NAMES: [&str; 3] = ["out", "peer", "oper"];

static COUNT: AtomicU32 = AtomicU32::new(0);

/// True if namespaces can be created here. If not, the test is skipped with a message, or fails in
/// CI.
pub fn possible() -> bool {
    let ipv4 = ["iptables", "iptables-restore", "iptables-save"];
    let ipv6 = ["ip6tables", "ip6tables-restore", "ip6tables-save"];
    if !needs::programs(&[&["ip", "nft"][..], &ipv4, &ipv6].concat()) {
        return false;
    }
    let name = format!(
        "fl-{}-try-{}",
        std::process::id(),
        COUNT.fetch_add(1, Ordering::Relaxed)
    );
    let made = Command::new("ip")
        .args(["netns", "add", &name])
        .output()
        .is_ok_and(|ran| ran.status.success());
    if made {
        let _ = Command::new("ip").args(["netns", "del", &name]).output();
    }
    needs::that(made, "needs the right to make network namespaces")
}

/// True if firewalld can run here. If not, the test is skipped with a message, or fails in CI.
pub fn firewalld() -> bool {
    needs::programs(&["firewalld", "firewall-cmd", "dbus-daemon"])
}

/// A host and three machines around it. Dropping it removes everything, also after a panic.
pub struct Net {
    pub host: String,
    around: Vec<String>,
    pub bin: TempDir,
    daemons: Vec<Child>,
}

impl Net {
    pub fn new() -> Self {
        let tag = format!(
            "fl-{}-{}",
            std::process::id(),
            COUNT.fetch_add(1, Ordering::Relaxed)
        );
        let host = format!("{tag}-host");
        let around: Vec<String> = NAMES.iter().map(|name| format!("{tag}-{name}")).collect();
        let net = Self {
            host,
            around,
            bin: TempDir::new().unwrap(),
            daemons: Vec::new(),
        };
        let etc = net.etc();
        fs::create_dir_all(&etc).unwrap();
        fs::write(
            etc.join("hosts"),
            "127.0.0.1 localhost\n10.77.1.2 peer.example\nfd77:1::2 peer.example\n",
        )
        .unwrap();
        ip(&["netns", "add", &net.host]);
        ip(&["-n", &net.host, "link", "set", "lo", "up"]);
        for (at, name) in net.around.iter().enumerate() {
            let wire = format!("w{at}");
            ip(&["netns", "add", name]);
            ip(&[
                "-n", &net.host, "link", "add", &wire, "type", "veth", "peer", "name", "eth0",
                "netns", name,
            ]);
            for (space, link, last) in [(&net.host, wire.as_str(), 1), (name, "eth0", 2)] {
                ip(&[
                    "-n",
                    space,
                    "address",
                    "add",
                    &format!("10.77.{at}.{last}/24"),
                    "dev",
                    link,
                ]);
                ip(&[
                    "-n",
                    space,
                    "address",
                    "add",
                    &format!("fd77:{at}::{last}/64"),
                    "dev",
                    link,
                    "nodad",
                ]);
                ip(&["-n", space, "link", "set", link, "up"]);
            }
        }
        net
    }

    fn etc(&self) -> PathBuf {
        Path::new("/etc/netns").join(&self.host)
    }

    /// The host's addresses as seen from one of the machines.
    pub fn at(who: usize, port: u16) -> [SocketAddr; 2] {
        [
            format!("10.77.{who}.1:{port}").parse().unwrap(),
            format!("[fd77:{who}::1]:{port}").parse().unwrap(),
        ]
    }

    /// Connects from one of the machines.
    pub fn connect(&self, who: usize, to: SocketAddr) -> std::io::Result<TcpStream> {
        connect_in(&self.around[who], to)
    }

    pub fn connect_inside(&self, to: &str) -> std::io::Result<TcpStream> {
        connect_in(&self.host, to.parse().unwrap())
    }

    /// A machine as a host of the inventory.
    pub fn machine(&self, name: &str, who: usize) -> NamespaceHost {
        NamespaceHost::new(name, &self.around[who])
    }

    /// Runs an echo server on the host, for IPv4 and IPv6.
    pub fn listen(&self, port: u16) {
        let listener = within(&self.host, move || TcpListener::bind(("::", port)).unwrap());
        thread::spawn(move || {
            for mut stream in listener.incoming().map_while(Result::ok) {
                thread::spawn(move || {
                    let mut bytes = [0; 64];
                    while let Ok(count @ 1..) = stream.read(&mut bytes) {
                        if stream.write_all(&bytes[..count]).is_err() {
                            return;
                        }
                    }
                });
            }
        });
    }

    /// Runs a shell command on the host, and returns its stdout.
    pub fn shell(&self, line: &str) -> String {
        let ran = Command::new("ip")
            .args(["netns", "exec", &self.host, "sh", "-c", line])
            .env("PATH", self.path())
            .output();
        let ran = ran.unwrap();
        assert!(
            ran.status.success(),
            "{line}: {}",
            String::from_utf8_lossy(&ran.stderr)
        );
        String::from_utf8(ran.stdout).unwrap()
    }

    fn path(&self) -> String {
        format!(
            "{}:/usr/sbin:/usr/bin:/sbin:/bin",
            self.bin.path().display()
        )
    }

    /// All rules of the host, without the parts that change on their own.
    pub fn rules(&self) -> String {
        self.shell("nft -s list ruleset; iptables-save; ip6tables-save 2>/dev/null")
            .lines()
            .filter(|line| !line.starts_with('#'))
            .map(|line| format!("{line}\n"))
            .collect()
    }

    /// Runs firewalld on the host, on a message bus of its own. It lets everybody in to these ports.
    pub fn run_firewalld(&mut self, ports: &[u16]) {
        let dir = self.bin.path().display().to_string();
        let bus = format!("unix:path={dir}/bus");
        let ports: String = ports
            .iter()
            .map(|port| format!("<port protocol=\"tcp\" port=\"{port}\"/>"))
            .collect();
        fs::create_dir(self.bin.path().join("zones")).unwrap();
        for (name, text) in [
            ("zones/public.xml", format!("<zone>{ports}</zone>")),
            (
                "firewalld.conf",
                "DefaultZone=public\nFirewallBackend=nftables\n".to_owned(),
            ),
            (
                "bus.conf",
                format!(
                    "<busconfig><type>system</type><listen>{bus}</listen><auth>EXTERNAL</auth><policy context=\"default\">\
                     <allow user=\"*\"/><allow own=\"*\"/><allow send_destination=\"*\"/><allow receive_sender=\"*\"/></policy></busconfig>"
                ),
            ),
            (
                "firewall-cmd",
                format!(
                    "#!/bin/sh\nDBUS_SYSTEM_BUS_ADDRESS={bus} exec /usr/bin/firewall-cmd \"$@\"\n"
                ),
            ),
        ] {
            let path = self.bin.path().join(name);
            fs::write(&path, text).unwrap();
            fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755))
                .unwrap();
        }
        for daemon in [
            format!("exec dbus-daemon --nofork --config-file={dir}/bus.conf"),
            format!(
                "until [ -S {dir}/bus ]; do sleep 0.05; done\n\
                 exec firewalld --nofork --nopid --system-config={dir} --log-file={dir}/log"
            ),
        ] {
            let mut command = Command::new(crate::binary());
            command.args([EXEC_STUB, &std::process::id().to_string(), "--"]);
            command.args(["ip", "netns", "exec", &self.host, "sh", "-c", &daemon]);
            command
                .env("PATH", self.path())
                .env("DBUS_SYSTEM_BUS_ADDRESS", &bus);
            self.daemons.push(
                command
                    .stdin(Stdio::null())
                    .stdout(Stdio::null())
                    .stderr(Stdio::null())
                    .spawn()
                    .unwrap(),
            );
        }
        self.shell("n=0; until firewall-cmd --state; do n=$((n + 1)); [ $n -lt 100 ] || exit 1; sleep 0.2; done");
    }

    /// The host, by its name in the inventory.
    pub fn as_host(&self, name: &str) -> NamespaceHost {
        NamespaceHost {
            path: Some(self.path()),
            ..NamespaceHost::new(name, &self.host)
        }
    }
}

impl Drop for Net {
    fn drop(&mut self) {
        for daemon in &mut self.daemons {
            let _ = daemon.kill();
            let _ = daemon.wait();
        }
        for name in self.around.iter().chain([&self.host]) {
            let _ = Command::new("ip").args(["netns", "del", name]).output();
        }
        // Keep the parent directory, because another test may be about to use it.
        let _ = fs::remove_dir_all(self.etc());
    }
}

pub fn ip(args: &[&str]) {
    let ran = Command::new("ip").args(args).output().unwrap();
    assert!(
        ran.status.success(),
        "ip {args:?}: {}",
        String::from_utf8_lossy(&ran.stderr)
    );
}

/// Runs `work` on a thread in a namespace. Sockets that it creates stay in that namespace.
fn within<T: Send + 'static>(name: &str, work: impl FnOnce() -> T + Send + 'static) -> T {
    let space = File::open(Path::new("/run/netns").join(name)).unwrap();
    let inside = move || {
        move_into_link_name_space(space.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
        work()
    };
    thread::spawn(inside).join().unwrap()
}

fn connect_in(name: &str, to: SocketAddr) -> std::io::Result<TcpStream> {
    let stream = within(name, move || TcpStream::connect_timeout(&to, ANSWER))?;
    stream.set_read_timeout(Some(ANSWER))?;
    Ok(stream)
}

/// The local machine, except that programs and connections use a network namespace.
#[derive(Debug)]
pub struct NamespaceHost {
    inner: LocalHost,
    name: String,
    /// The `PATH` for programs.
    path: Option<String>,
    /// A prefix for every command line.
    pub before: Vec<String>,
}

impl NamespaceHost {
    fn new(host: &str, name: &str) -> Self {
        let stub = Path::new(crate::binary());
        let inner = LocalHost::new(HostName::from(host), Some(stub));
        Self {
            inner,
            name: name.to_owned(),
            path: None,
            before: Vec::new(),
        }
    }
}

#[async_trait]
impl Host for NamespaceHost {
    fn name(&self) -> &HostName {
        self.inner.name()
    }

    async fn identity(&self) -> Result<HostIdentity, HostError> {
        self.inner.identity().await
    }

    async fn exec(
        &self,
        run: &Run,
        output: &dyn OutputSink,
        stop: &StopSignal,
    ) -> Result<RunResult, HostError> {
        let mut run = run.clone();
        let space = ["ip", "netns", "exec", &self.name].map(str::to_owned);
        run.argv = space
            .into_iter()
            .chain(self.before.clone())
            .chain(run.argv)
            .collect();
        if let Some(path) = &self.path {
            run.env.insert("PATH".to_owned(), path.clone());
        }
        self.inner.exec(&run, output, stop).await
    }

    async fn probe_port(&self, at: &str, within: Duration) -> PortState {
        let (name, to) = (self.name.clone(), at.to_owned());
        let connected = tokio::task::spawn_blocking(move || {
            let runtime = move || {
                let runtime = tokio::runtime::Builder::new_current_thread()
                    .enable_all()
                    .build()
                    .unwrap();
                let host = LocalHost::new(HostName::from("x"), None);
                runtime.block_on(host.probe_port(&to, within))
            };
            self::within(&name, runtime)
        });
        connected.await.unwrap()
    }

    async fn read_file(&self, path: &str, limit: u64) -> Result<Vec<u8>, HostError> {
        self.inner.read_file(path, limit).await
    }

    async fn acquire_lock(
        &self,
        claim: &LockDir,
        files: &[(String, String)],
    ) -> Result<(), HostError> {
        self.inner.acquire_lock(claim, files).await
    }

    async fn release_lock(&self, claim: &LockDir) -> Result<bool, HostError> {
        self.inner.release_lock(claim).await
    }

    async fn append(&self, path: &str, at: u64, bytes: &[u8]) -> Result<(), HostError> {
        self.inner.append(path, at, bytes).await
    }

    async fn read_files(
        &self,
        paths: &[&str],
        limit: u64,
    ) -> Result<Vec<Option<FileContent>>, HostError> {
        self.inner.read_files(paths, limit).await
    }

    async fn read_tail(&self, path: &str, limit: u64) -> Result<Vec<u8>, HostError> {
        self.inner.read_tail(path, limit).await
    }

    async fn reader(&self, path: &str) -> Result<Box<dyn AsyncRead + Send + Unpin>, HostError> {
        self.inner.reader(path).await
    }

    async fn write_atomic(
        &self,
        path: &str,
        from: &mut (dyn AsyncRead + Send + Unpin),
        like: &Attributes,
        sha256: Option<&str>,
    ) -> Result<WrittenFile, HostError> {
        self.inner.write_atomic(path, from, like, sha256).await
    }

    async fn stat(&self, path: &str) -> Result<Option<Stat>, HostError> {
        self.inner.stat(path).await
    }

    async fn list(&self, path: &str, limit: usize) -> Result<Vec<TreeEntry>, HostError> {
        self.inner.list(path, limit).await
    }

    async fn tree(
        &self,
        path: &str,
        limit: usize,
        digested: u64,
    ) -> Result<Vec<TreeEntry>, HostError> {
        self.inner.tree(path, limit, digested).await
    }

    async fn rename(&self, from: &str, to: &str) -> Result<(), HostError> {
        self.inner.rename(from, to).await
    }

    async fn replace(&self, path: &str, change: &Replacement<'_>) -> Result<(), HostError> {
        self.inner.replace(path, change).await
    }

    async fn set_aside(&self, path: &str, aside: &AsidePlan<'_>) -> Result<(), HostError> {
        self.inner.set_aside(path, aside).await
    }

    async fn restore_aside(
        &self,
        from: &str,
        to: &str,
        aside: &str,
        manifest: &str,
    ) -> Result<bool, HostError> {
        self.inner.restore_aside(from, to, aside, manifest).await
    }

    async fn remove(&self, path: &str) -> Result<bool, HostError> {
        self.inner.remove(path).await
    }

    async fn make_dir(&self, path: &str, like: &Attributes) -> Result<(), HostError> {
        self.inner.make_dir(path, like).await
    }

    async fn sha256(&self, path: &str) -> Result<String, HostError> {
        self.inner.sha256(path).await
    }

    async fn is_mount_point(&self, path: &str) -> Result<bool, HostError> {
        self.inner.is_mount_point(path).await
    }

    async fn free_bytes(&self, path: &str) -> Result<u64, HostError> {
        self.inner.free_bytes(path).await
    }

    async fn processes(&self) -> Result<Vec<ProcessInfo>, HostError> {
        self.inner.processes().await
    }

    async fn lock_holder(&self, path: &str) -> Result<Option<i32>, HostError> {
        self.inner.lock_holder(path).await
    }

    fn open_directory(&self, path: &str) -> Box<dyn DirSource + Send> {
        self.inner.open_directory(path)
    }
}
