//! etcd as on real hosts: the members require TLS and client certificates, and run as the service of Debian's package or as
//! static pods of a kubelet. Firstlight discovers them and restores them over ssh.

use std::{fmt::Write as _, fs, path::Path, process::Command};

use rcgen::{BasicConstraints, CertificateParams, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair};

use super::{
    init::Init,
    rig::{Machine, PROBE, Site, possible},
};
use crate::e2e::rig::{RECOVERY_TIMEOUT, Rig, wait_for};

const MEMBERS: usize = 3;
/// The number of keys that are written before two members lose their data.
const KEYS: usize = 60;
/// The unit file of Debian's package.
const UNIT: &str = "/lib/systemd/system/etcd.service";
/// An image of etcd, as containerd unpacks it.
const IMAGE: &str = "containerd/io.containerd.snapshotter.v1.overlayfs/snapshots/7/fs";
/// Where certificates are on each host.
const PKI: &str = "/etc/kubernetes/pki/etcd";

/// The login that every request needs once authentication is enabled.
const LOGIN: &str = "root:secret";

/// A fake kubelet. It runs each manifest's command while the manifest exists, and lists the pods' processes in a control
/// group.
const KUBELET: &str = r#"image=$1 pods=/sys/fs/cgroup/kubepods.slice; mkdir -p $pods /run/pods
for dir in lib lib64 usr/lib usr/bin dev proc etc/kubernetes/pki; do mkdir -p $image/$dir; mount --rbind /$dir $image/$dir; done
data=$image/var/lib/etcd; mkdir -p $data $image/fast; mount --bind /var/lib/disk $image/fast
while sleep 0.2; do
  for pod in /run/pods/*; do
    [ -f "$pod" ] && [ ! -f "/etc/kubernetes/manifests/${pod##*/}" ] || continue
    kill "$(cat "$pod")"; rm "$pod"
  done
  for manifest in /etc/kubernetes/manifests/*.yaml; do
    pod=/run/pods/${manifest##*/}
    [ -f "$manifest" ] && ! kill -0 "$(cat "$pod" 2>/dev/null)" 2>/dev/null || continue
    # A pod sees the directory that has this path now, and not one that was moved away.
    case $manifest in */etcd.yaml) umount -l $data 2>/dev/null; mount --bind /var/lib/etcd $data ;; esac
    set -- $(sed -n '/:$/d; s/^ *- //p' "$manifest")
    sh -c 'echo $$ > $0/cgroup.procs; exec chroot "$@"' $pods "$image" "$@" >>"/var/lib/${manifest##*/}.log" 2>&1 &
    echo $! >"$pod"
  done
done"#;

/// How members are started.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Deployment {
    Service,
    Pod,
}

struct Members {
    site: Site,
    rig: Rig,
    login: Option<&'static str>,
}

impl Members {
    /// Starts three members with a leader and keys. If a program is missing, prints that and returns `None`.
    fn up(runs: Deployment) -> Option<Self> {
        if !possible(Init::Systemd, &[UNIT, "etcd", "etcdctl", "pgrep", "curl"]) {
            return None;
        }
        let rig = Rig::bare();
        let mut site = Site::cabled(Init::Systemd, &rig.path("site"), MEMBERS);
        let here = site.dir().to_owned();
        site.machines.retain(|machine| machine.name != PROBE);
        let all: Vec<String> = site
            .machines
            .iter()
            .map(|one| format!("{}=https://{}:2380", one.name, one.address))
            .collect();
        let authority = authority();
        for machine in &mut site.machines {
            machine.install_sshd(&here);
            own_files(machine);
            certificates(machine, &authority);
            match runs {
                Deployment::Service => service(machine, &all.join(",")),
                Deployment::Pod => pod(machine, &all.join(",")),
            }
        }
        site.ssh_config();
        site.machines.iter_mut().for_each(Machine::boot);
        let members = Self {
            site,
            rig,
            login: None,
        };
        let put =
            "for key in $(seq -w 0 59); do etcdctl put /orders/$key x >/dev/null || exit 1; done";
        wait_for("etcd takes keys", RECOVERY_TIMEOUT, || {
            members.etcdctl("s1", put).0.then_some(())
        });
        Some(members)
    }

    /// Runs a shell command on a machine over ssh.
    fn on(&self, name: &str, line: &str) -> (bool, String) {
        let config = self.site.ssh().display().to_string();
        let ran = Command::new("ssh")
            .args(["-F", &config, &format!("root@{name}"), line])
            .output()
            .unwrap();
        (
            ran.status.success(),
            String::from_utf8_lossy(&ran.stdout).into_owned()
                + &String::from_utf8_lossy(&ran.stderr),
        )
    }

    /// Runs a local shell command, with `etcdctl` set up for a member and its certificates.
    fn etcdctl(&self, name: &str, line: &str) -> (bool, String) {
        let machine = self
            .site
            .machines
            .iter()
            .find(|machine| machine.name == name)
            .unwrap();
        let pki = machine
            .dir
            .join("etc/kubernetes/pki/etcd")
            .display()
            .to_string();
        let ran = Command::new("sh")
            .args(["-c", line])
            .envs(self.login.map(|login| ("ETCDCTL_USER", login)))
            .envs([
                ("ETCDCTL_API", "3"),
                (
                    "ETCDCTL_ENDPOINTS",
                    &format!("https://{}:2379", machine.address),
                ),
            ])
            .envs(
                ["CACERT ca.crt", "CERT server.crt", "KEY server.key"].map(|one| {
                    let (name, file) = one.split_once(' ').unwrap();
                    (format!("ETCDCTL_{name}"), format!("{pki}/{file}"))
                }),
            )
            .output()
            .unwrap();
        (
            ran.status.success(),
            String::from_utf8_lossy(&ran.stdout).into_owned(),
        )
    }

    /// Asserts that every member returns all keys.
    fn assert_all_keys(&self) {
        for machine in &self.site.machines {
            let count = "etcdctl get /orders/ --prefix --keys-only | grep -c .";
            assert_eq!(
                self.etcdctl(&machine.name, count),
                (true, format!("{KEYS}\n")),
                "{}",
                machine.name
            );
        }
    }

    /// Runs `discover`, and returns the path of the inventory that it wrote.
    fn discover(&self) -> String {
        let config = self.site.ssh().display().to_string();
        let inventory = self.rig.path("west.yaml").display().to_string();
        let args = [
            "discover",
            "west",
            "--ssh-config",
            &config,
            "--user",
            "root",
            "--snapshots",
            "/var/backups",
        ];
        let members = [
            "--etcd", "s1", "--etcd", "s2", "--etcd", "s3", "--out", &inventory,
        ];
        self.rig.run(&[&args[..], &members[..]].concat()).expect(0);
        inventory
    }

    /// Runs a runbook with these confirmation phrases.
    fn run_runbook(&self, runbook: &str, inventory: &str, phrases: &str) {
        let digest = self
            .rig
            .run(&[
                "plan",
                runbook,
                "--cluster",
                inventory,
                "--mode",
                "recovery",
                "--digest",
            ])
            .expect(0);
        let mut text = format!(
            "format: 1\nrunbook: {runbook}\nmode: recovery\nplan: {}\nwait: 3min\n",
            digest.out.trim()
        );
        write!(
            text,
            "acknowledge: {{ all: true }}\nrun: {{ all: true }}\ntick: {{ all: true }}\n{phrases}"
        )
        .unwrap();
        let answers = self.rig.file("answers.yaml", &text);
        self.rig
            .run(&[
                "run",
                runbook,
                "--cluster",
                inventory,
                "--answers",
                &answers,
            ])
            .expect(0);
        self.assert_all_keys();
    }

    /// Stops these members, deletes their data, and starts them again with the given commands.
    fn wipe(&self, names: &[&str], stop: &str, start: &str) {
        for line in [stop, "rm -rf /var/lib/etcd/*", start] {
            for name in names {
                let (ran, said) = self.on(name, line);
                assert!(ran, "{line}: {said}");
            }
        }
    }
}

/// Gives a machine its own `/etc` and `/var/lib`.
fn own_files(machine: &mut Machine) {
    let (etc, lib) = (machine.dir.join("etc"), machine.dir.join("lib"));
    assert!(
        Command::new("cp")
            .args(["-a", "/etc"])
            .arg(&etc)
            .status()
            .unwrap()
            .success()
    );
    fs::create_dir_all(lib.join("etcd")).unwrap();
    assert!(
        Command::new("chown")
            .arg("etcd:")
            .arg(lib.join("etcd"))
            .status()
            .unwrap()
            .success()
    );
    fs::write(
        etc.join("machine-id"),
        format!("{:032x}\n", fastrand::u128(..)),
    )
    .unwrap();
    fs::write(etc.join("hostname"), format!("{}.example\n", machine.name)).unwrap();
    machine.boot_script = format!(
        "mount --bind {} /etc; mount --bind {} /var/lib\n",
        etc.display(),
        lib.display()
    );
}

fn authority() -> (String, Issuer<'static, KeyPair>) {
    let key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let pem = params.clone().self_signed(&key).unwrap().pem();
    (pem, Issuer::new(params, key))
}

/// One certificate for server, peer and client, as kubeadm's `server.crt` is.
fn certificates(machine: &Machine, (authority, issuer): &(String, Issuer<'static, KeyPair>)) {
    let pki = machine
        .dir
        .join("etc")
        .join(PKI.trim_start_matches("/etc/"));
    fs::create_dir_all(&pki).unwrap();
    let key = KeyPair::generate().unwrap();
    let mut params =
        CertificateParams::new(vec![machine.address.clone(), "127.0.0.1".to_owned()]).unwrap();
    params.extended_key_usages = vec![
        ExtendedKeyUsagePurpose::ServerAuth,
        ExtendedKeyUsagePurpose::ClientAuth,
    ];
    let certificate = params.signed_by(&key, issuer).unwrap();
    for (name, text) in [
        ("ca.crt", authority.clone()),
        ("server.crt", certificate.pem()),
        ("server.key", key.serialize_pem()),
    ] {
        fs::write(pki.join(name), &text).unwrap();
        fs::write(pki.join(name.replace("server", &machine.name)), text).unwrap();
    }
}

/// A member's flags and their values.
fn settings(machine: &Machine, all: &str) -> Vec<(&'static str, String)> {
    let at = |port: u16| format!("https://{}:{port}", machine.address);
    let pki = |name: &str| format!("{PKI}/{name}");
    vec![
        ("name", machine.name.clone()),
        (
            "listen-client-urls",
            format!("{},https://127.0.0.1:2379", at(2379)),
        ),
        ("advertise-client-urls", at(2379)),
        ("listen-peer-urls", at(2380)),
        ("initial-advertise-peer-urls", at(2380)),
        ("initial-cluster", all.to_owned()),
        ("trusted-ca-file", pki("ca.crt")),
        ("cert-file", pki("server.crt")),
        ("key-file", pki("server.key")),
        ("client-cert-auth", "true".to_owned()),
        ("peer-trusted-ca-file", pki("ca.crt")),
        ("peer-cert-file", pki("server.crt")),
        ("peer-key-file", pki("server.key")),
        ("peer-client-cert-auth", "true".to_owned()),
    ]
}

/// Installs Debian's unit, without its dependencies, which these machines lack.
fn service(machine: &Machine, all: &str) {
    let unit = fs::read_to_string(UNIT).unwrap();
    let unit: Vec<&str> = unit
        .lines()
        .filter(|line| !line.starts_with("After=") && !line.starts_with("Wants="))
        .collect();
    Init::add_unit(
        &machine.dir,
        "etcd",
        &unit
            .join("\n")
            .replace("[Unit]", "[Unit]\nDefaultDependencies=no"),
    );
    let mut text = "ETCD_INITIAL_CLUSTER_STATE=\"new\"\n".to_owned();
    for (name, value) in settings(machine, all) {
        writeln!(
            text,
            "ETCD_{}=\"{value}\"",
            name.to_uppercase().replace('-', "_")
        )
        .unwrap();
    }
    fs::write(machine.dir.join("etc/default/etcd"), text).unwrap();
}

/// Writes a manifest like kubeadm's, next to that of an API server. The host has etcd's programs only in the image.
fn pod(machine: &mut Machine, all: &str) {
    let image = machine.dir.join("lib").join(IMAGE);
    fs::create_dir_all(image.join("usr/local/bin")).unwrap();
    let installed = |program: &&str| Path::new("/usr/bin").join(program).exists();
    for program in ["etcd", "etcdctl", "etcdutl"].into_iter().filter(installed) {
        fs::copy(
            Path::new("/usr/bin").join(program),
            image.join("usr/local/bin").join(program),
        )
        .unwrap();
        writeln!(
            machine.boot_script,
            "mount --bind /dev/null /usr/bin/{program}"
        )
        .unwrap();
    }
    let manifests = machine.dir.join("etc/kubernetes/manifests");
    fs::create_dir_all(&manifests).unwrap();
    let mut text =
        "spec:\n  containers:\n  - command:\n    - /usr/local/bin/etcd\n    - --data-dir=/var/lib/etcd\n    - \
                    --wal-dir=/fast/log\n"
            .to_owned();
    for (name, value) in settings(machine, all) {
        // Each host's certificate is named after the host.
        writeln!(
            text,
            "    - --{name}={}",
            value.replace("/server.", &format!("/{}.", machine.name))
        )
        .unwrap();
    }
    machine.boot_script += "mkdir -p /var/lib/disk; mount -t tmpfs disk /var/lib/disk\n";
    fs::write(manifests.join("etcd.yaml"), text).unwrap();
    let other =
        "spec:\n  containers:\n  - command:\n    - /usr/bin/sleep\n    - --\n    - 100000\n";
    fs::write(manifests.join("kube-apiserver.yaml"), other).unwrap();
    let script = machine.dir.join("kubelet");
    fs::write(&script, KUBELET).unwrap();
    Init::Systemd.add_service(
        &machine.dir,
        "kubelet",
        &format!("exec sh {} /var/lib/{IMAGE}", script.display()),
    );
}

#[test]
#[ignore = "long"]
fn tls_members_under_systemd_are_restored_and_replaced() {
    let Some(members) = Members::up(Deployment::Service) else {
        return;
    };
    members.wipe(
        &["s2", "s3"],
        "systemctl stop etcd",
        "systemctl --no-block start etcd",
    );
    let inventory = members.discover();
    members.run_runbook(
        "etcd-restore",
        &inventory,
        "inputs: { course: restore }\ntype: { stop: stop west, start: start west }\n",
    );
    members.wipe(
        &["s2"],
        "systemctl stop etcd",
        "systemctl --no-block start etcd",
    );
    members.run_runbook(
        "etcd-replace-member",
        &inventory,
        "type: { stop: replace s2 }\n",
    );
}

/// A kubeadm setup, with what careful admins add: a separate disk for the write-ahead log, and users.
#[test]
#[ignore = "long"]
fn tls_members_in_static_pods_are_restored_and_replaced() {
    let Some(mut members) = Members::up(Deployment::Pod) else {
        return;
    };
    let users =
        "etcdctl user add root:secret && etcdctl user grant-role root root && etcdctl auth enable";
    assert!(members.etcdctl("s1", users).0);
    members.login = Some(LOGIN);
    let inventory = members.discover();
    let text = fs::read_to_string(&inventory).unwrap();
    assert!(
        text.contains("wal_dir: /var/lib/disk/log")
            && text.contains("cert_file: /etc/kubernetes/pki/etcd/s2.crt"),
        "{text}"
    );
    fs::write(
        &inventory,
        text.replace(
            "\n  vars:\n",
            "\n  vars:\n    login_file: /etc/kubernetes/login\n",
        ),
    )
    .unwrap();
    for name in ["s1", "s2", "s3"] {
        assert!(
            members
                .on(name, &format!("echo {LOGIN} >/etc/kubernetes/login"))
                .0
        );
    }
    let checked = members.rig.run(&["doctor", &inventory]).expect(22).out;
    assert!(
        checked.contains("To fix: 1; unknown: 0") && checked.contains("NO SNAPSHOT"),
        "{checked}"
    );

    let away = "cd /etc/kubernetes; mv manifests/etcd.yaml .; while pgrep -x etcd; do sleep 0.2; done; rm -rf /var/lib/disk/log";
    let back = "cd /etc/kubernetes; mv etcd.yaml manifests";
    members.wipe(&["s2", "s3"], away, back);
    let spares = "/etc/kubernetes/manifests/old/etcd.orig /etc/kubernetes/manifests.stopped/spare";
    assert!(
        members
            .on(
                "s1",
                &format!("mkdir $(dirname {spares}) && touch {spares}")
            )
            .0
    );
    let server = "pgrep -fo 100000";
    let before = members.on("s1", server);
    members.run_runbook(
        "etcd-restore",
        &inventory,
        "inputs: { course: restore }\ntype: { stop: stop west, start: start west }\n",
    );
    assert!(
        members.on("s1", &format!("ls {spares}")).0,
        "other files stay where they are"
    );
    let after = members.on("s1", server);
    assert!(
        before.0 && after.0 && before != after,
        "the API server did not run meanwhile: {before:?}, {after:?}"
    );
    members.wipe(&["s2"], away, back);
    members.run_runbook(
        "etcd-replace-member",
        &inventory,
        "type: { stop: replace s2 }\n",
    );
    let found = members.rig.run(&["doctor", &inventory]).expect(22).out;
    assert!(
        found.contains("To fix: 1; unknown: 0") && found.contains("NO SNAPSHOT"),
        "{found}"
    );
}

#[test]
#[ignore = "long"]
fn one_host_name_leads_to_the_diagnosis() {
    let Some(members) = Members::up(Deployment::Service) else {
        return;
    };
    members.wipe(&["s2", "s3"], "systemctl stop etcd", "true");
    let mut command = Command::new(crate::binary());
    command
        .args(["start", "--plain", "--host", "root@s1", "--ssh-config"])
        .arg(members.site.ssh());
    command
        .env("XDG_STATE_HOME", members.rig.state())
        .env("XDG_CONFIG_HOME", members.rig.path("config"));
    let (_, said) =
        crate::driver::plain::answered_seeing(&mut command, |said| match said.lines().last()? {
            line if line.starts_with("hosts [") => Some("s1 s2 s3"),
            "snapshots?" => Some("none"),
            line => (line.ends_with('?')
                || said.contains("(recommended)")
                || line.ends_with("Choose a number"))
            .then_some(":quit"),
        });
    assert!(
        said.contains("etcd: 3 members")
            && said.to_lowercase().contains("quorum")
            && said.contains("1 of 3"),
        "{said}"
    );
}
