//! One host in a mount namespace of its own, with a data directory, a snapshot and a file of settings.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    fs,
    io::Read as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::Arc,
};

use async_trait::async_trait;
use serde_json::{Value, json};

use crate::{aurora::kinds::world, hosts::contract::stub};
use actions::{Environment, EvidenceStore, Sink, StopSignal, attempt, program::quoted};
use hosts::{
    Host, HostError,
    shell::ShellHost,
    transport::{LocalTransport, RunningScript, Transport},
};
use runbook::kind::Kind;
use session::{ActionRequest, AttemptId, EarlierOutputs, Finding, Outcome};

pub const SESSION: &str = "20260301-040506-west-7k2m";

/// The host keeps its programs' results in `/var/tmp`.
const PLAIN: &str = r#"own_disk() { cp -a "$1" ../moved; mount -t tmpfs -o mode=700 disk "$1"; cp -a ../moved/. "$1"; rm -r ../moved; }
mkdir -p data/member/snap snapshots
gzip -dc "$0/hourly-2.db.gz" | head -c -32 >data/member/snap/db
gzip -dc "$0/hourly-1.db.gz" >night.db
ln -s ../night.db snapshots/latest.db
echo STATE=new >settings
chmod go= data night.db
mount -t tmpfs results /var/tmp"#;

#[derive(Debug)]
struct Inside(String);

#[async_trait]
impl Transport for Inside {
    async fn start(&self, script: &str) -> Result<RunningScript, HostError> {
        let line = format!("{} {}", self.0, quoted(script));
        LocalTransport::new(Some(stub())).start(&line).await
    }
}

pub struct Site {
    _dir: tempfile::TempDir,
    home: String,
    /// Keeps the namespace.
    holder: Child,
    env: Environment,
    attempts: Cell<u64>,
    before: BTreeMap<PathBuf, Vec<u8>>,
    /// The data directory, as the inventory names it.
    pub data: String,
    pub registers: RefCell<EarlierOutputs>,
}

impl Site {
    pub fn new(name: &str, setup: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let top = dir.path().display();
        let home = format!("{top}/{name}");
        let session = dir.path().join(SESSION);
        fs::create_dir(&home).unwrap();
        fs::create_dir(&session).unwrap();
        let mut holder = Command::new("unshare")
            .args([
                "--mount",
                "sh",
                "-ec",
                &format!("{PLAIN}\n{setup}\necho; read -r end"),
            ])
            .arg(concat!(
                env!("CARGO_MANIFEST_DIR"),
                "/tests/data/kubernetes"
            ))
            .current_dir(&home)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        holder.stdout.take().unwrap().read_exact(&mut [0]).unwrap();

        let data = format!(
            "{home}/data{}",
            if name == "final-slash" { "/" } else { "" }
        );
        let vars = json!({
            "data_dir": data, "snapshots": format!("{home}/snapshots"),
            "member": "s1=http://127.0.0.1:2", "client": "http://127.0.0.1:1",
        });
        let mut env = world(&json!([{ "name": "s1", "reach": "local", "vars": vars }]))
            .with_evidence(EvidenceStore::in_session(session));
        let inside = Inside(format!(
            "exec nsenter -m -t {} env PATH={top}/bin:\"$PATH\" sh -c",
            holder.id()
        ));
        env.hosts = env
            .hosts
            .with_host(Arc::new(ShellHost::new("s1".into(), Arc::new(inside))));
        let mut site = Self {
            _dir: dir,
            home,
            holder,
            env,
            data,
            // All sites have one session, and may find a directory for results in the shared `/tmp`.
            attempts: Cell::new(fastrand::u32(..).into()),
            before: BTreeMap::new(),
            registers: RefCell::default(),
        };
        site.before = contents(&site.seen(""));
        site
    }

    pub fn host(&self) -> Arc<dyn Host> {
        self.env.host(&"s1".into()).unwrap()
    }

    /// A path for the host.
    pub fn path(&self, name: &str) -> String {
        Path::new(&self.home).join(name).display().to_string()
    }

    /// The same for this process.
    pub fn seen(&self, name: &str) -> PathBuf {
        format!("/proc/{}/root{}", self.holder.id(), self.path(name)).into()
    }

    pub fn command(&self, line: &str) -> Command {
        let mut command = Command::new("nsenter");
        let line = format!("cd \"$0\"; {line}");
        command.args([
            "-m",
            "-t",
            &self.holder.id().to_string(),
            "sh",
            "-ec",
            &line,
            &self.home,
        ]);
        command
    }

    pub fn shell(&self, line: &str) {
        assert!(self.command(line).status().unwrap().success(), "{line}");
    }

    /// Returns the outputs, or why it has failed.
    pub async fn run(&self, kind: Value) -> Result<Value, String> {
        Ok(self.change(kind).await?.0)
    }

    /// Also returns the action that undoes it.
    pub async fn change(&self, kind: Value) -> Result<(Value, Value), String> {
        self.attempts.set(self.attempts.get() + 1);
        let id = AttemptId(self.attempts.get());
        let mut kind: Kind = serde_json::from_value(kind).unwrap();
        kind.assign_attempt_names(&format!("{SESSION}-{id}"));
        let request = ActionRequest {
            attempt: id,
            step: "s".into(),
            host: "s1".into(),
            kind: kind.clone(),
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: self.registers.borrow().clone(),
            timeout_ms: 120_000,
        };
        match attempt(&self.env, &request, &Sink::none(), &StopSignal::never()).await {
            Outcome::Done(report) if report.finding == Finding::Holds => {
                let undo = kind.inverse_after(&report.outputs).or(kind.inverse());
                Ok((report.outputs, json!(undo)))
            }
            Outcome::Done(report) => Err(report.seen),
            Outcome::Refused { why, .. } | Outcome::Failed { why, .. } => Err(why),
            other => panic!("{}: {other:?}", self.home),
        }
    }

    /// Every file and link is somewhere, byte for byte.
    pub fn assert_contents_survive(&self) {
        let now = contents(&self.seen(""));
        for (path, bytes) in &self.before {
            assert!(
                now.values().any(|other| other == bytes),
                "{} is lost",
                path.display()
            );
        }
    }

    /// The link and the neighbours of the data are even in their places.
    pub fn assert_nothing_is_lost(&self) {
        self.assert_contents_survive();
        let now = contents(&self.seen(""));
        for (path, bytes) in &self.before {
            let may_move = ["db", "notes", "settings"]
                .iter()
                .any(|name| path.ends_with(name));
            assert!(
                may_move || now.get(path) == Some(bytes),
                "{} has changed",
                path.display()
            );
        }
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        // This closes its input.
        let _ = self.holder.wait();
    }
}

/// The content of a link is its target. etcd's logs are large, and none exists at first.
fn contents(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    if let Ok(target) = fs::read_link(path) {
        return [(path.into(), target.into_os_string().into_encoded_bytes())].into();
    }
    match fs::read_dir(path) {
        Ok(_) if path.ends_with("wal") => BTreeMap::new(),
        Ok(entries) => entries
            .flat_map(|entry| contents(&entry.unwrap().path()))
            .collect(),
        Err(_) => [(path.into(), fs::read(path).unwrap())].into(),
    }
}
