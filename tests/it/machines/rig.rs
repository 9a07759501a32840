//! Machines made of namespaces on one bridge. They share the test's directory; everything else is separate.
//!
//! A machine's first process ends with the test, and so does everything on the machine.

use std::{
    fmt::Write as _,
    fs,
    net::TcpStream,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use serde_json::{Value, json};

use super::init::Init;
use crate::{
    actions::firewall::net,
    aurora::zk::ensemble,
    e2e::rig::{RECOVERY_TIMEOUT, Rig, quiet_options, wait_for},
    hosts::ssh::rig::keygen,
};
use hosts::EXEC_STUB;
use practice::{Cluster, Layout, Machines, Scenario};
use testing::needs;

/// How many bridge numbers are tried before giving up.
const NUMBERS: u8 = 250;
const ZOOKEEPER: &str = "/usr/share/java/zookeeper.jar";
/// Ports of ZooKeeper: for clients, between members, for its elections.
const ZOOKEEPER_PORTS: (u16, u16, u16) = (2181, 2888, 3888);
/// How long to wait for the processes of a crashed machine to end.
const ENDING: Duration = Duration::from_secs(30);
/// The machine that checks access from outside the cluster.
pub const PROBE: &str = "probe";

/// A machine.
pub struct Machine {
    pub name: String,
    pub address: String,
    /// Shell commands that its first process runs before anything else starts.
    pub boot_script: String,
    /// Its files.
    pub dir: PathBuf,
    init: Init,
    namespace: String,
    interface: String,
    first: Option<Child>,
}

/// A bridge with machines. The host that runs the test has the first address.
pub struct Site {
    dir: PathBuf,
    bridge: String,
    pub here: String,
    pub machines: Vec<Machine>,
    init: Init,
}

impl Site {
    /// Starts the practice cluster on separate machines, with an inventory like a real cluster's. If machines cannot be
    /// created, prints that and returns `None`.
    pub fn up(init: Init, scenario: Scenario, schedulers: usize) -> Option<(Self, Rig)> {
        Self::up_with(init, scenario, schedulers, |_| ())
    }

    /// Like `up`, but `prepare` can write to the cluster's disks before anything starts.
    pub fn up_with(
        init: Init,
        scenario: Scenario,
        schedulers: usize,
        prepare: impl FnOnce(&Cluster),
    ) -> Option<(Self, Rig)> {
        if !needs::zookeeper() || !possible(init, &[]) {
            return None;
        }
        let mut rig = Rig::bare();
        let mut site = Self::cabled(init, &rig.path("site"), schedulers);
        let members: Vec<&Machine> = site
            .machines
            .iter()
            .filter(|machine| machine.name != PROBE)
            .collect();
        let servers: Vec<String> = members
            .iter()
            .map(|one| format!("{}:{}", one.address, ZOOKEEPER_PORTS.0))
            .collect();
        let mut options = quiet_options();
        options.dir = Some(rig.path("cluster"));
        options.scenario = scenario;
        options.schedulers = schedulers;
        options.machines = Some(Machines {
            here: site.here.clone(),
            schedulers: members
                .iter()
                .map(|machine| machine.address.clone())
                .collect(),
            zookeeper: Some(servers.join(",")),
        });
        let cluster = Cluster::create(&options).unwrap();
        prepare(&cluster);
        site.install_services(cluster.layout());
        site.write_inventory(&cluster);
        site.machines.iter_mut().for_each(Machine::boot);
        for server in &servers {
            wait_for("ZooKeeper has a quorum", RECOVERY_TIMEOUT, || {
                ensemble::mode(server)
            });
        }
        cluster.start().unwrap();
        rig.adopt(cluster);
        Some((site, rig))
    }

    /// Creates the bridge and the machines' network links, but starts nothing.
    pub fn cabled(init: Init, dir: &Path, schedulers: usize) -> Self {
        sweep();
        fs::create_dir_all("/run/sshd").unwrap();
        fs::create_dir_all(dir).unwrap();
        keygen(&dir.join("client"));
        let taken = |number: &u8| {
            let made = Command::new("ip")
                .args(["link", "add", &format!("fl-{number}"), "type", "bridge"])
                .output();
            made.unwrap().status.success()
        };
        let number = (1..=NUMBERS).find(taken).unwrap();
        let bridge = format!("fl-{number}");
        let here = format!("10.78.{number}.1");
        net::ip(&[
            "link",
            "set",
            &bridge,
            "alias",
            &std::process::id().to_string(),
        ]);
        net::ip(&["address", "add", &format!("{here}/24"), "dev", &bridge]);
        net::ip(&["link", "set", &bridge, "up"]);
        let mut site = Self {
            dir: dir.to_owned(),
            bridge,
            here,
            machines: Vec::new(),
            init,
        };
        let names = (1..=schedulers)
            .map(|number| format!("s{number}"))
            .chain([PROBE.to_owned()]);
        for (at, name) in names.enumerate() {
            let machine = Machine::cabled(&site, &name, &format!("10.78.{number}.{}", 11 + at));
            site.machines.push(machine);
        }
        site
    }

    /// Installs the services of each machine.
    fn install_services(&self, layout: &Layout) {
        let (client, between, elections) = ZOOKEEPER_PORTS;
        let members = self
            .machines
            .iter()
            .filter(|machine| machine.name != PROBE)
            .enumerate();
        let servers: String = members
            .clone()
            .map(|(at, one)| format!("server.{}={}:{between}:{elections}\n", at + 1, one.address))
            .collect();
        for machine in &self.machines {
            machine.install_sshd(&self.dir);
        }
        for (at, machine) in members {
            let data = machine.dir.join("zookeeper");
            fs::create_dir_all(&data).unwrap();
            fs::write(data.join("myid"), format!("{}\n", at + 1)).unwrap();
            let config = format!(
                "dataDir={}\nclientPort={client}\ntickTime=750\ninitLimit=20\nsyncLimit=6\nadmin.enableServer=false\n\
                 maxClientCnxns=0\npreAllocSize=64\nautopurge.purgeInterval=0\n{servers}",
                data.display()
            );
            fs::write(data.join("zoo.cfg"), config).unwrap();
            machine.init.add_service(
                &machine.dir,
                "zookeeper",
                &format!(
                    "exec java -Xmx64m -Xms16m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xshare:auto \
                     -cp /etc/zookeeper/conf:{ZOOKEEPER}:/usr/share/java/\\* \
                     org.apache.zookeeper.server.quorum.QuorumPeerMain {0}/zoo.cfg > {0}/log 2>&1",
                    data.display()
                ),
            );
            let home = layout.home(&machine.name);
            machine.init.add_service(
                &machine.dir,
                "aurora-scheduler",
                &format!(
                    "exec {} >> {} 2>&1",
                    home.startup().display(),
                    home.log_file().display()
                ),
            );
            machine.init.names_flags(&machine.dir, &home.flags_file());
        }
    }

    /// Rewrites the practice cluster's inventory, so that the schedulers' hosts are reached over ssh.
    fn write_inventory(&self, cluster: &Cluster) {
        let path = cluster.inventory_path();
        let mut inventory: Value = serde_yaml::from_slice(&fs::read(&path).unwrap()).unwrap();
        for host in inventory["groups"]["schedulers"]["hosts"]
            .as_array_mut()
            .unwrap()
        {
            host["reach"] = json!({ "ssh": { "to": host["name"] } });
            host["vars"]["outside_at"] = host["vars"]["http_at"].clone();
            host["vars"]["services"] = json!(
                self.dir
                    .join(host["name"].as_str().unwrap())
                    .join("service")
            );
        }
        // All sites share /var/tmp, where its lock would be.
        let vars = json!({ "session_dir": self.dir.join(PROBE) });
        inventory["groups"]["probes"] = json!({ "hosts": [{ "name": PROBE, "reach": { "ssh": { "to": PROBE } }, "vars": vars }] });
        inventory["firewall"] = json!({ "manager": "nftables", "outside": PROBE });
        inventory["ssh"] = json!({ "config": self.ssh_config() });
        inventory["services"]["scheduler"] = self.init.scheduler();
        fs::write(path, serde_json::to_vec_pretty(&inventory).unwrap()).unwrap();
    }

    /// The directory with the site's files.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The path of the engineer's ssh configuration.
    pub fn ssh(&self) -> PathBuf {
        self.dir.join("ssh_config")
    }

    /// Writes the ssh configuration, and adds every host's key to the known hosts.
    pub fn ssh_config(&self) -> PathBuf {
        let (dir, config) = (self.dir.display(), self.ssh());
        let (mut text, mut known) = (String::new(), String::new());
        for Machine {
            name,
            address,
            dir: own,
            ..
        } in &self.machines
        {
            writeln!(
                text,
                "Host {name}\n  HostName {address}\n  HostKeyAlias {name}"
            )
            .unwrap();
            write!(
                known,
                "{name} {}",
                fs::read_to_string(own.join("key.pub")).unwrap()
            )
            .unwrap();
        }
        write!(
            text,
            "Host *\n  IdentityFile {dir}/client\n  IdentitiesOnly yes\n  IdentityAgent none\n  \
             UserKnownHostsFile {dir}/known_hosts\n  GlobalKnownHostsFile /dev/null\n  UpdateHostKeys no\n"
        )
        .unwrap();
        fs::write(self.dir.join("known_hosts"), known).unwrap();
        fs::write(&config, text).unwrap();
        config
    }
}

/// Whether this init system and these files are available, and machines can be created. Prints the reason if not.
pub fn possible(init: Init, files: &[&str]) -> bool {
    needs::programs(&[&["/usr/sbin/sshd", "ssh", "ssh-keygen"], files].concat())
        && net::possible()
        && init.possible()
}

/// Removes the networks of tests that were killed. A bridge's alias is the process id of its test.
fn sweep() {
    let alive = |alias: &str| alias.is_empty() || Path::new("/proc").join(alias).exists();
    for link in fs::read_dir("/sys/class/net").unwrap().flatten() {
        let name = link.file_name().to_string_lossy().into_owned();
        let alias = fs::read_to_string(link.path().join("ifalias")).unwrap_or_default();
        if !name.starts_with("fl-") || alive(alias.trim()) {
            continue;
        }
        for space in fs::read_dir("/run/netns").into_iter().flatten().flatten() {
            let space = space.file_name().to_string_lossy().into_owned();
            if space.starts_with(&format!("{name}-")) {
                let _ = Command::new("ip").args(["netns", "del", &space]).output();
                let _ = fs::remove_dir_all(Path::new("/etc/netns").join(space));
            }
        }
        let _ = Command::new("ip").args(["link", "del", &name]).output();
    }
}

impl Site {
    /// The machine with this name.
    pub fn machine(&mut self, name: &str) -> &mut Machine {
        self.machines
            .iter_mut()
            .find(|machine| machine.name == name)
            .unwrap()
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        self.machines.clear();
        let _ = Command::new("ip")
            .args(["link", "del", &self.bridge])
            .output();
    }
}

impl Machine {
    fn cabled(site: &Site, name: &str, address: &str) -> Self {
        let space = format!("{}-{name}", site.bridge);
        let dir = site.dir.join(name);
        fs::create_dir_all(dir.join("service")).unwrap();
        fs::create_dir_all(dir.join("home")).unwrap();
        // `ip netns exec` mounts these files over those in `/etc`.
        let etc = Path::new("/etc/netns").join(&space);
        fs::create_dir_all(&etc).unwrap();
        fs::write(
            etc.join("machine-id"),
            format!("{:032x}\n", fastrand::u128(..)),
        )
        .unwrap();
        fs::write(etc.join("hostname"), format!("{name}.example\n")).unwrap();
        // Named after the bridge and the machine. Interface names must be short.
        let wire = format!("{}-{}", site.bridge, address.rsplit('.').next().unwrap());
        net::ip(&["netns", "add", &space]);
        net::ip(&["-n", &space, "link", "set", "lo", "up"]);
        net::ip(&[
            "link", "add", &wire, "type", "veth", "peer", "name", "eth0", "netns", &space,
        ]);
        net::ip(&["link", "set", &wire, "master", &site.bridge, "up"]);
        net::ip(&[
            "-n",
            &space,
            "address",
            "add",
            &format!("{address}/24"),
            "dev",
            "eth0",
        ]);
        net::ip(&["-n", &space, "link", "set", "eth0", "up"]);
        let (name, address) = (name.to_owned(), address.to_owned());
        Self {
            name,
            address,
            boot_script: String::new(),
            dir,
            init: site.init,
            namespace: space,
            interface: wire,
            first: None,
        }
    }

    pub fn install_sshd(&self, site: &Path) {
        keygen(&self.dir.join("key"));
        let dir = self.dir.display();
        let config = format!(
            "ListenAddress {}\nHostKey {dir}/key\nAuthorizedKeysFile {}/client.pub\nPidFile none\nUsePAM no\nStrictModes no\n\
             PermitRootLogin yes\nPasswordAuthentication no\nKbdInteractiveAuthentication no\nMaxStartups 100\n\
             SetEnv HOME={dir}/home PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin\n",
            self.address,
            site.display(),
        );
        fs::write(self.dir.join("sshd_config"), config).unwrap();
        self.init.add_service(
            &self.dir,
            "sshd",
            &format!("exec /usr/sbin/sshd -D -e -f {dir}/sshd_config >> {dir}/sshd.log 2>&1"),
        );
    }

    /// Starts the machine, with a new boot id each time.
    pub fn boot(&mut self) {
        let boot_id = self.dir.join("boot_id");
        fs::write(&boot_id, format!("{:032x}\n", fastrand::u128(..))).unwrap();
        let begin = format!(
            "hostname {}.example; mount --bind {} /proc/sys/kernel/random/boot_id\n{}{}",
            self.name,
            boot_id.display(),
            self.boot_script,
            self.init.boot_command(&self.dir, &self.namespace)
        );
        let log = fs::File::options()
            .create(true)
            .append(true)
            .open(self.dir.join("boot.log"))
            .unwrap();
        let child = Command::new(crate::binary())
            .args([
                EXEC_STUB,
                &std::process::id().to_string(),
                "--",
                "ip",
                "netns",
                "exec",
                &self.namespace,
            ])
            .args([
                "unshare",
                "--uts",
                "--pid",
                "--fork",
                "--mount-proc",
                "--kill-child",
                "sh",
                "-c",
                &begin,
            ])
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn();
        self.first = Some(child.unwrap());
    }

    /// Waits until the ssh port accepts connections.
    pub fn wait_until_up(&self) {
        wait_for("a machine is up", RECOVERY_TIMEOUT, || {
            TcpStream::connect((self.address.as_str(), 22)).ok()
        });
    }

    /// Simulates a power failure. Waits for all processes, because they briefly outlive the first one and could answer
    /// after the next boot.
    pub fn crash(&mut self) {
        if let Some(mut first) = self.first.take() {
            let _ = first.kill();
            let _ = first.wait();
            let over = Instant::now() + ENDING;
            while !self.processes().is_empty() && Instant::now() < over {
                std::thread::sleep(Duration::from_millis(20));
            }
        }
        self.init.remove_cgroup(&self.namespace);
    }

    /// The ids of the machine's processes, as the test's host sees them.
    fn processes(&self) -> Vec<u8> {
        Command::new("ip")
            .args(["netns", "pids", &self.namespace])
            .output()
            .unwrap()
            .stdout
    }

    /// Runs a shell command in the machine's network namespace, and returns its output.
    pub fn shell(&self, line: &str) -> String {
        let ran = Command::new("ip")
            .args(["netns", "exec", &self.namespace, "sh", "-c", line])
            .output()
            .unwrap();
        assert!(
            ran.status.success(),
            "{line}: {}",
            String::from_utf8_lossy(&ran.stderr)
        );
        String::from_utf8(ran.stdout).unwrap()
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        self.crash();
        // A network namespace and its link briefly outlive the last process.
        let _ = Command::new("ip")
            .args(["link", "del", &self.interface])
            .output();
        let _ = Command::new("ip")
            .args(["netns", "del", &self.namespace])
            .output();
        // The parent directory stays, because another test may be about to use it.
        let _ = fs::remove_dir_all(Path::new("/etc/netns").join(&self.namespace));
    }
}
