//! Runs a real `ZooKeeper` of Debian's package for the practice cluster, on loopback, with its own data. Also the few
//! calls that the cluster's processes make to it.

use std::{ffi::OsString, path::Path, time::Duration};

use zookeeper_client as zk;

use super::{
    error::{PracticeError, Result},
    layout::Layout,
    plan::{ClusterPlan, create_dir, write_file},
};

/// Its path in Debian's package.
const JAR: &str = "/usr/share/java/zookeeper.jar";
/// Its configuration of logging, first on the class path.
const CONF: &str = "/etc/zookeeper/conf";
/// ZooKeeper allows sessions of up to 20 ticks.
const TICK_MS: u32 = 750;
/// Aurora's `-zk_session_timeout`.
pub const SESSION_TIMEOUT: Duration = Duration::from_secs(15);
/// The cluster's data are a few dozen nodes.
const HEAP: &str = "-Xmx96m";
/// Aurora's `-zk_connection_timeout`.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns whether Debian's package and Java are installed.
pub fn installed() -> bool {
    Path::new(JAR).exists() && java().is_some()
}

fn java() -> Option<std::path::PathBuf> {
    std::env::split_paths(&std::env::var_os("PATH")?)
        .map(|dir| dir.join("java"))
        .find(|path| path.is_file())
}

/// Writes its configuration and makes its directory.
pub fn prepare(layout: &Layout, address: &str, port: u16) -> Result<()> {
    let dir = layout.zookeeper();
    let data = dir.join("data");
    create_dir(&data)?;
    let text = format!(
        "dataDir={}\nclientPort={port}\nclientPortAddress={address}\ntickTime={TICK_MS}\n\
         admin.enableServer=false\n4lw.commands.whitelist=*\nmaxClientCnxns=0\n\
         preAllocSize=64\nautopurge.purgeInterval=0\n",
        data.to_string_lossy().replace('\\', r"\\")
    );
    write_file(&dir.join("zoo.cfg"), &text)
}

/// The command line that runs it.
pub fn argv(layout: &Layout) -> Vec<OsString> {
    vec![
        java().unwrap_or_else(|| "java".into()).into(),
        HEAP.into(),
        "-Xms16m".into(),
        // One compiler tier and the serial collector: a small server that should stay small.
        "-XX:+UseSerialGC".into(),
        "-XX:TieredStopAtLevel=1".into(),
        "-cp".into(),
        format!("{CONF}:{JAR}:/usr/share/java/*").into(),
        "org.apache.zookeeper.server.quorum.QuorumPeerMain".into(),
        layout.zookeeper().join("zoo.cfg").into(),
    ]
}

/// Opens a session with the cluster's `ZooKeeper`; `None` if it has none.
pub async fn connect(plan: &ClusterPlan) -> Result<Option<zk::Client>> {
    let Some(servers) = plan.zookeeper() else {
        return Ok(None);
    };
    let connecting = zk::Client::connector()
        .with_session_timeout(SESSION_TIMEOUT)
        .with_connection_timeout(CONNECT_TIMEOUT)
        .connect(&servers)
        .await;
    connecting.map(Some).map_err(call_error("connecting"))
}

/// Creates a path with its parents.
pub async fn make_path(client: &zk::Client, path: &str) -> Result<()> {
    let options = zk::CreateMode::Persistent.with_acls(zk::Acls::anyone_all());
    client
        .mkdir(path, &options)
        .await
        .map_err(call_error("creating a path"))
}

/// Makes an ephemeral node whose name ends with a sequence number; returns its full path.
pub async fn announce(client: &zk::Client, prefix: &str, data: &[u8]) -> Result<String> {
    let options = zk::CreateMode::EphemeralSequential.with_acls(zk::Acls::anyone_all());
    let (_, sequence) = client
        .create(prefix, data, &options)
        .await
        .map_err(call_error("announcing"))?;
    Ok(format!("{prefix}{sequence}"))
}

/// Converts the error of a call.
pub fn call_error(operation: &'static str) -> impl FnOnce(zk::Error) -> PracticeError {
    move |error| PracticeError::ZooKeeper {
        operation,
        why: error.to_string(),
    }
}

/// Returns the data of the nodes in `dir` whose names start with `prefix`, as far as they can be read.
pub async fn read_children(client: &zk::Client, dir: &str, prefix: &str) -> Vec<Vec<u8>> {
    let mut nodes = Vec::new();
    for name in client.list_children(dir).await.unwrap_or_default() {
        if name.starts_with(prefix)
            && let Ok((data, _)) = client.get_data(&format!("{dir}/{name}")).await
        {
            nodes.push(data);
        }
    }
    nodes
}

/// Returns `HOST:PORT` from the JSON object at `pointer` in a node's data. `host` is the name of its member for the
/// host.
pub fn address_in(data: &[u8], pointer: &str, host: &str) -> Option<String> {
    let data: serde_json::Value = serde_json::from_slice(data).ok()?;
    let address = data.pointer(pointer)?;
    Some(format!(
        "{}:{}",
        address.get(host)?.as_str()?,
        address.get("port")?.as_u64()?
    ))
}
