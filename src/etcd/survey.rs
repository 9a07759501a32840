//! An etcd cluster: from what each member is started with to an inventory for `etcd-restore`.

use std::{cmp::Reverse, collections::BTreeSet};

use serde_json::json;

use super::{proposal::adapt, unsupported::Product};
use crate::discover::{
    draft::{COMMANDS, InventoryDraft, MANAGER, MANAGER_MEANING, MissingValue, VERBS, Variable},
    machine_facts::starts_other_programs,
    yaml::{Origin, YamlWriter},
};
use etcd_formats::member::ListedMember;
use runbook::inventory::{Reach, SshConfig, UNSEEN};

/// Prints the settings of the members on a host.
pub fn script() -> String {
    include_str!("find-members.sh").replace(
        ". ./kinds/scripts/find-settings.sh\n",
        etcd_kinds::FIND_SETTINGS,
    )
}

// Values that the user has to fill in if they are not found.
const MEMBER: Variable = (
    "member",
    "its --name and its peer address, as in --initial-cluster",
);
const CLIENT_URL: Variable = ("client", "its client URL");
const DATA_DIR: Variable = ("data_dir", "its --data-dir");
const SNAPSHOTS: Variable = (
    "snapshots",
    "the directory of its snapshots, one such file, or `none`",
);
const MATCHES: Variable = (
    "matches",
    "a text that only its command line has, or `pid_file`; {{ host.NAME }} is a variable of its host",
);

pub const SHOWN_VARIABLES: [Variable; 10] = [
    MEMBER,
    CLIENT_URL,
    DATA_DIR,
    ("wal_dir", "its --wal-dir"),
    SNAPSHOTS,
    (MANAGER, MANAGER_MEANING),
    ("unit", "its name in its service manager"),
    ("ca_file", "the authority of its certificate"),
    ("cert_file", "a client's certificate"),
    ("key_file", "the key of that certificate"),
];

/// The certificates with which etcdctl asks a member, each with the flag that names it.
const CERTIFICATES: [(&str, &str); 3] = [
    ("ca_file", "trusted-ca-file"),
    ("cert_file", "cert-file"),
    ("key_file", "key-file"),
];

/// The flags that contain a member's client URL.
const CLIENT_URL_FLAGS: [&str; 2] = ["advertise-client-urls", "listen-client-urls"];

/// The commands for a static pod, in the order of [`VERBS`]. Neither overwrites a manifest. kubelet would run a
/// backup, so those stay behind.
const POD_COMMANDS: [&str; 3] = [
    "cd /etc/kubernetes && mkdir -p manifests.firstlight && find manifests.firstlight -maxdepth 1 ! -type d ! -name '*.~*~' -exec mv -n -t manifests {} +",
    "cd /etc/kubernetes && mkdir -p manifests.firstlight && find manifests -maxdepth 1 ! -type d -exec mv --backup=numbered -t manifests.firstlight {} +",
    "pgrep -x etcd >/dev/null || exit 3",
];

/// How a member is started and stopped.
#[derive(Clone)]
enum StartMethod {
    /// By systemd.
    Unit(String),
    /// By kubelet, while its manifest is there.
    Pod,
}

/// An etcd member with the settings that it is started with.
#[derive(Clone)]
pub struct EtcdMember {
    pub reach: Reach,
    source: String,
    program: Option<String>,
    /// True if its command line has `--data-dir=`.
    has_data_dir_arg: bool,
    /// True if its command line has `--name=`.
    has_name_arg: bool,
    settings: Vec<(String, String)>,
    file: Option<String>,
    /// Directories of its container, each followed by a blank and its path on the host.
    mounts: Vec<String>,
    start_method: Option<StartMethod>,
    /// The members of its cluster. Empty if they were not read.
    pub list: Vec<ListedMember>,
    /// The usual directory for snapshots, if it has files on this host.
    snapshots: Option<String>,
    /// The text of its `--config-file`.
    config_text: Option<String>,
    /// Why that file gave no settings.
    pub config_problem: Option<String>,
    /// Where the host sees the files of its process. Empty if it is stopped.
    root: String,
    /// True if its host shows nothing of it, so that its settings are those of another member.
    is_proposed: bool,
}

impl EtcdMember {
    /// Reads the output of [`script`].
    pub fn parse_all(reach: &Reach, stdout: &str) -> Vec<Self> {
        let mut members: Vec<Self> = Vec::new();
        for line in stdout.lines() {
            let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
            if word == "MEMBER" {
                members.push(Self {
                    reach: reach.clone(),
                    source: rest.to_owned(),
                    program: None,
                    has_data_dir_arg: false,
                    has_name_arg: false,
                    settings: Vec::new(),
                    file: None,
                    mounts: Vec::new(),
                    start_method: None,
                    list: Vec::new(),
                    snapshots: None,
                    config_text: None,
                    config_problem: None,
                    root: String::new(),
                    is_proposed: false,
                });
            } else if let Some(member) = members.last_mut() {
                member.add_line(word, rest.to_owned());
            }
        }
        members.iter_mut().for_each(Self::apply_config_file);
        members
    }

    /// Proposes the settings of a listed member from those of this one.
    pub(super) fn proposed_as(&self, listed: &ListedMember, reach: &Reach) -> Self {
        let adapted = |value: &String| adapt(value, &self.entry(), listed);
        let known = [
            ("name", Some(&listed.name)),
            ("initial-advertise-peer-urls", listed.peers.first()),
            ("advertise-client-urls", listed.clients.first()),
        ];
        // The first value of a setting counts.
        let known = known
            .into_iter()
            .filter_map(|(name, value)| Some((name.to_owned(), value?.clone())));
        let others = (self.settings.iter()).map(|(name, value)| (name.clone(), adapted(value)));
        Self {
            reach: reach.clone(),
            source: format!("proposed from {}", self.name()),
            settings: known.chain(others).collect(),
            file: self.file.as_ref().map(adapted),
            mounts: self.mounts.iter().map(adapted).collect(),
            list: Vec::new(),
            is_proposed: true,
            ..self.clone()
        }
    }

    /// True if k3s or RKE2 has started it.
    pub(super) fn is_of_product(&self) -> bool {
        let paths = [self.file.as_deref(), self.setting("data-dir")];
        paths.into_iter().flatten().any(Product::owns)
    }

    fn origin(&self) -> Origin {
        if self.is_proposed {
            Origin::Assumed
        } else if self.root.is_empty() || self.config_text.is_some() {
            Origin::Read
        } else {
            Origin::Seen
        }
    }

    fn apply_config_file(&mut self) {
        let Some(text) = &self.config_text else {
            return;
        };
        self.settings.clear();
        self.has_data_dir_arg = false;
        self.has_name_arg = false;
        let file = self.file.as_deref().unwrap_or_default();
        match etcd_formats::config_file::parse(text) {
            _ if text.trim().is_empty() => {
                self.config_problem = Some(format!("{file} is empty, or cannot be read"));
            }
            Ok(settings) => self.settings.extend(settings),
            Err(why) => self.config_problem = Some(format!("{file} is not valid YAML: {why}")),
        }
    }

    fn peer_url(&self) -> Option<&str> {
        self.first_address(["initial-advertise-peer-urls", "listen-peer-urls"])
    }

    /// Its name and peer address.
    pub fn entry(&self) -> ListedMember {
        ListedMember::from_entry(&format!(
            "{}={}",
            self.name(),
            self.peer_url().unwrap_or_default()
        ))
    }

    /// The members in `--initial-cluster`. That flag lacks those that joined later, and keeps those that were removed.
    pub fn first_members(&self) -> Vec<ListedMember> {
        let entries = self
            .setting("initial-cluster")
            .unwrap_or_default()
            .split(',');
        entries
            .map(ListedMember::from_entry)
            .filter(|one| !one.name.is_empty())
            .collect()
    }

    /// Adds a line of the script's output.
    fn add_line(&mut self, word: &str, rest: String) {
        match word {
            "ARG" => self.add_argument(&rest),
            "ENV" => {
                let (name, value) = rest.split_once('=').unwrap_or((&rest, ""));
                let name = name
                    .trim_start_matches("ETCD_")
                    .to_ascii_lowercase()
                    .replace('_', "-");
                // The command line comes first, and wins.
                if self.setting(&name).is_none() {
                    self.settings.push((name, value.to_owned()));
                }
            }
            "YAML" => self
                .config_text
                .get_or_insert_default()
                .extend([&rest, "\n"]),
            "SNAPSHOTS" => self.snapshots = Some(rest),
            "ROOT" => self.root = rest,
            "PROGRAM" if self.program.is_none() => {
                self.program = rest.starts_with('/').then_some(rest);
            }
            "UNIT" if !starts_other_programs(&rest) => {
                self.start_method = Some(StartMethod::Unit(rest));
            }
            // The member reads the first one.
            "FILE" if self.file.is_none() => self.file = Some(rest),
            "MOUNT" => self.mounts.push(rest),
            "POD" => self.start_method = Some(StartMethod::Pod),
            _ => {}
        }
    }

    /// Adds a word of the command line: `--name=m1`, or `--name` with its value as the next word.
    fn add_argument(&mut self, word: &str) {
        self.has_data_dir_arg |= word.starts_with("--data-dir=");
        self.has_name_arg |= word.starts_with("--name=");
        match (word.strip_prefix('-'), self.settings.last_mut()) {
            (Some(flag), _) => {
                let flag = flag.trim_start_matches('-');
                let (name, value) = flag.split_once('=').unwrap_or((flag, ""));
                self.settings.push((name.to_owned(), value.to_owned()));
            }
            (None, Some((_, value))) if value.is_empty() => word.clone_into(value),
            (None, _) => {}
        }
    }

    fn setting(&self, name: &str) -> Option<&str> {
        let (_, value) = self
            .settings
            .iter()
            .find(|(known, value)| known == name && !value.is_empty())?;
        Some(value)
    }

    /// Returns a path setting, translated from the member's container to its host.
    fn host_path(&self, name: &str) -> Option<String> {
        let path = self.setting(name)?;
        let (outside, rest) = self
            .mounts
            .iter()
            .filter_map(|mount| {
                let (inside, outside) = mount.split_once(' ')?;
                Some((outside, path.strip_prefix(inside)?))
            })
            .filter(|(_, rest)| rest.is_empty() || rest.starts_with('/'))
            // The nearest mount counts.
            .max_by_key(|(_, rest)| Reverse(rest.len()))
            .unwrap_or(("", path));
        Some(format!("{outside}{rest}"))
    }

    /// False for a package that nobody has set up.
    pub fn is_configured(&self) -> bool {
        !self.settings.is_empty() || self.config_text.is_some()
    }

    /// True for such a package while it does not run.
    pub(super) fn is_only_installed(&self) -> bool {
        !self.is_configured() && self.root.is_empty()
    }

    /// Returns its name; `default` if it has none.
    pub fn name(&self) -> &str {
        self.setting("name").unwrap_or("default")
    }

    pub fn has_client_port(&self, port: u16) -> bool {
        let client = self.first_address(CLIENT_URL_FLAGS).unwrap_or_default();
        client.trim_end_matches('/').rsplit(':').next() == Some(port.to_string().as_str())
    }

    /// Returns its client URL, for messages.
    pub fn client_url(&self) -> &str {
        self.first_address(CLIENT_URL_FLAGS)
            .unwrap_or("an unknown address")
    }

    /// Returns the first URL in the first of these settings that it has.
    fn first_address(&self, names: [&str; 2]) -> Option<&str> {
        names
            .iter()
            .find_map(|name| self.setting(name))?
            .split(',')
            .next()
    }
}

/// Writes the inventory. `snapshots` is the directory that the engineer has named.
pub fn draft_etcd_inventory(
    cluster: &str,
    members: &[EtcdMember],
    ssh: &SshConfig,
    snapshots: Option<&str>,
) -> InventoryDraft {
    let mut lines = YamlWriter::default();
    let mut missing = Vec::new();
    lines.comment(
        0,
        &format!("The etcd cluster {cluster}, as `firstlight discover` found it."),
    );
    lines.line("format: 1\ncluster:");
    lines.value(2, "name", cluster, "");
    let (shared, own): (Vec<_>, Vec<_>) = CERTIFICATES
        .into_iter()
        .partition(|(_, flag)| is_shared(members, flag));
    if !shared.is_empty() {
        lines.line("  vars:");
    }
    for (key, flag) in shared {
        match members
            .iter()
            .find_map(|member| Some((member, member.host_path(flag)?)))
        {
            Some((member, path)) => lines.found(
                4,
                key,
                path,
                member.origin(),
                &format!("{}: --{flag}", member.name()),
            ),
            None => lines.value(4, key, "", "none: plain HTTP"),
        }
    }
    lines.ssh(ssh);
    write_service(&mut lines, members, &mut missing);
    let usual = members
        .iter()
        .find_map(|member| member.snapshots.as_deref());
    lines.line("groups:\n  members:\n    hosts:");
    for member in members {
        let name = member.name();
        lines.begin_host(name, &member.reach, &member.source);
        let peer = member.peer_url().map(|peer| format!("{name}={peer}"));
        let data = member
            .host_path("data-dir")
            .filter(|path| path.starts_with('/'));
        for (variable, value) in [
            (MEMBER, peer.as_deref()),
            (CLIENT_URL, member.first_address(CLIENT_URL_FLAGS)),
            (DATA_DIR, data.as_deref()),
            (SNAPSHOTS, snapshots.or(usual)),
        ] {
            if let Some(value) = value {
                let origin = match variable {
                    SNAPSHOTS if snapshots.is_some() => Origin::Typed,
                    SNAPSHOTS => Origin::Assumed,
                    _ => member.origin(),
                };
                lines.found(10, variable.0, value, origin, "");
            } else {
                lines.value(10, variable.0, UNSEEN, "");
                missing.push(MissingValue::new(Some(name), variable));
            }
        }
        for (key, flag) in &own {
            lines.found(
                10,
                key,
                member.host_path(flag).unwrap_or_default(),
                member.origin(),
                &format!("--{flag}"),
            );
        }
        let data = data.as_deref().unwrap_or(UNSEEN);
        if let Some(log) = member.host_path("wal-dir")
            && log.trim_end_matches('/') != format!("{data}/member/wal")
        {
            lines.found(
                10,
                "wal_dir",
                log,
                member.origin(),
                "its write-ahead log: --wal-dir",
            );
        }
        if let Some(file) = &member.file {
            lines.value(10, "settings_file", file, "its settings");
        }
        if let Some((parent, _)) = data.trim_end_matches('/').rsplit_once('/')
            && !parent.is_empty()
        {
            lines.value(10, "session_dir", parent, "for the lock of a session");
        }
    }
    InventoryDraft {
        yaml: lines.text,
        values: lines.values,
        findings: Vec::new(),
        missing,
    }
}

/// True if no two members have different values of a flag.
fn is_shared(members: &[EtcdMember], flag: &str) -> bool {
    let values: BTreeSet<_> = members
        .iter()
        .filter_map(|member| member.host_path(flag))
        .collect();
    values.len() <= 1
}

/// Writes how members are started, stopped and recognised.
fn write_service(lines: &mut YamlWriter, members: &[EtcdMember], missing: &mut Vec<MissingValue>) {
    lines.line("services:\n  etcd:");
    match members
        .iter()
        .find_map(|member| Some((member, member.start_method.as_ref()?)))
    {
        Some((member, StartMethod::Unit(unit))) => {
            lines.found(4, MANAGER, "systemd", member.origin(), "");
            lines.found(4, "unit", unit, member.origin(), &member.source);
            lines.value(4, "program", ["systemctl", "--no-block"], "Without --no-block, systemd waits until a member is ready, which needs most of the others.");
        }
        Some((_, StartMethod::Pod)) => {
            lines.line("    # A static pod runs while its manifest is there. The API server must not run during a restore, so all manifests are moved.");
            for (verb, shell) in VERBS.into_iter().zip(POD_COMMANDS) {
                lines.line(&format!("    {verb}: [sh, -c, {}]", json!(shell)));
            }
        }
        None => {
            lines.comment(4, "No unit of systemd was found. If a manager starts etcd, write `manager` and `unit` instead.");
            lines.commands(|_| None);
            missing.extend(COMMANDS.map(|command| MissingValue::new(None, command)));
        }
    }
    let matches = process_pattern(members).unwrap_or_else(|| {
        missing.push(MissingValue::new(None, MATCHES));
        UNSEEN
    });
    lines.value(4, "matches", matches, "its process, as the host sees it");
}

/// Returns a text that only a member's command line has: its directory, its name, or the path of its program.
fn process_pattern(members: &[EtcdMember]) -> Option<&str> {
    if members.iter().all(|member| {
        member.has_data_dir_arg
            && member.setting("data-dir") == member.host_path("data-dir").as_deref()
    }) {
        return Some("--data-dir={{ host.data_dir }}");
    }
    if members.iter().all(|member| member.has_name_arg) {
        return Some("--name={{ host.name }}");
    }
    let program = members.first()?.program.as_deref()?;
    // If several members run on one host, they have the same program.
    let is_distinct = members.iter().all(|own| {
        let neighbors = members.iter().filter(|other| other.reach == own.reach);
        neighbors.count() == 1 && own.program.as_deref() == Some(program)
    });
    is_distinct.then_some(program)
}

#[cfg(test)]
mod tests {
    use super::*;
    use runbook::inventory::{load_inventory, load_unfinished};

    const SERVICE: &str = "MEMBER /etc/default/etcd\nENV ETCD_NAME=e1\nENV ETCD_DATA_DIR=/var/lib/etcd\nENV \
                           ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.1:2380\nENV \
                           ETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.1:2379\nUNIT etcd.service\nPROGRAM /usr/bin/etcd\n";

    #[test]
    fn members_are_read_from_command_line_environment_or_files() {
        let pod = "MEMBER running process 7\nARG etcd\nARG --name=e2\nARG --data-dir=/var/lib/etcd\nARG \
                   --initial-advertise-peer-urls=https://10.0.0.2:2380\nARG --listen-client-urls=https://10.0.0.2:2379,x\nARG \
                   --cert-file=/pki/server.crt\nARG --initial-cluster=e2=https://10.0.0.2:2380,e3=https://10.0.0.3:2380\nENV \
                   ETCD_NAME=other\nPOD yes\n";
        for (stdout, name, manager) in [
            (SERVICE, "e1", "unit: etcd.service"),
            (pod, "e2", "mkdir -p manifests.firstlight"),
        ] {
            let members = EtcdMember::parse_all(&Reach::Local, stdout);
            let draft =
                draft_etcd_inventory("west", &members, &SshConfig::default(), Some("/backups"));
            assert_eq!(draft.missing, [], "{}", draft.yaml);
            let inventory = load_inventory("west.yaml", draft.yaml.as_bytes())
                .unwrap_or_else(|why| panic!("{why}\n{}", draft.yaml));
            let member = inventory.host_var(&name.into(), "member").unwrap();
            assert!(
                member
                    .as_str()
                    .unwrap()
                    .starts_with(&format!("{name}=http")),
                "{member}"
            );
            assert!(draft.yaml.contains(manager), "{}", draft.yaml);
            let runbook = runbook::shipped::RUNBOOKS
                .iter()
                .find(|runbook| runbook.name == "etcd-restore")
                .unwrap();
            let runbook = runbook::load_runbook(runbook.file, runbook.yaml().as_bytes()).unwrap();
            runbook::inventory::check_needs("west.yaml", &runbook, &inventory).unwrap();
        }
        assert_eq!(
            crate::etcd::membership::absent(&EtcdMember::parse_all(&Reach::Local, pod)).len(),
            1,
            "e3 is somewhere else"
        );
    }

    #[test]
    fn wal_dir_and_per_host_certificates_become_host_variables() {
        let member = |name: &str| {
            format!(
                "MEMBER running process 7\nARG etcd\nARG --name={name}\nARG --data-dir=/data\nARG --wal-dir=/fast/wal\nARG \
                 --initial-advertise-peer-urls=https://{name}:2380\nARG --listen-client-urls=https://{name}:2379\nARG \
                 --trusted-ca-file=/pki/ca.pem\nARG --cert-file=/pki/{name}.pem\nARG --key-file=/pki/{name}-key.pem\nUNIT \
                 etcd.service\n"
            )
        };
        let members = EtcdMember::parse_all(&Reach::Local, &(member("e1") + &member("e2")));
        let draft = draft_etcd_inventory("west", &members, &SshConfig::default(), Some("/backups"));
        let inventory = load_inventory("west.yaml", draft.yaml.as_bytes())
            .unwrap_or_else(|why| panic!("{why}\n{}", draft.yaml));
        for (var, value) in [
            ("wal_dir", "/fast/wal"),
            ("ca_file", "/pki/ca.pem"),
            ("cert_file", "/pki/e2.pem"),
            ("key_file", "/pki/e2-key.pem"),
        ] {
            assert_eq!(
                inventory.host_text(&"e2".into(), var).as_deref(),
                Some(value),
                "{}",
                draft.yaml
            );
        }
        assert_eq!(inventory.cluster_var("cert_file"), None, "{}", draft.yaml);
    }

    #[test]
    fn a_configuration_file_is_yaml_and_replaces_all_other_settings() {
        for (yaml, data_dir) in [
            ("data-dir: /a  # fast", Some("/a")),
            ("\"data-dir\":\n  '/a # b'", Some("/a # b")),
            ("{ \"data-dir\": \"/a\" }", Some("/a")),
            ("peer-transport-security: { cert-file: /peer }", None),
            ("data-dir: [", None),
        ] {
            let stdout = format!("{SERVICE}YAML {}", yaml.replace('\n', "\nYAML "));
            let member = EtcdMember::parse_all(&Reach::Local, &stdout).remove(0);
            assert_eq!(
                (
                    member.name(),
                    member.setting("data-dir"),
                    member.setting("cert-file")
                ),
                ("default", data_dir, None),
                "{yaml}"
            );
        }
    }

    #[test]
    fn missing_values_are_marked_and_refused() {
        let members = EtcdMember::parse_all(&Reach::Local, "MEMBER running process 7\nARG etcd\n");
        let draft = draft_etcd_inventory("west", &members, &SshConfig::default(), None);
        let missing: Vec<&str> = draft.missing.iter().map(|missing| missing.name).collect();
        assert_eq!(
            missing,
            [
                "start",
                "stop",
                "status",
                "matches",
                "member",
                "client",
                "data_dir",
                "snapshots"
            ]
        );
        assert!(load_inventory("west.yaml", draft.yaml.as_bytes()).is_err());
        load_unfinished("west.yaml", draft.yaml.as_bytes()).unwrap();
    }
}
