//! Implements the host for this machine.
//!
//! Changes and rare queries use the same scripts as on other machines. Reading files and processes, appending and
//! running programs need no shell: a session does that hundreds of times, and a program must end if this process is
//! killed.

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use runbook::model::HostName;
use text::directory::{DirError, DirSource, FileEntry};
use tokio::{io::AsyncRead, net::lookup_host, time::timeout};

use crate::{
    AsidePlan, Attributes, FileContent, Host, HostError, HostIdentity, LocalDirectory, LockDir,
    OutputSink, PortState, Precondition, ProcessInfo, Replacement, Result, Run, RunResult, Stat,
    StopSignal, TreeEntry, WrittenFile, child, disk, identity, processes, shell::ShellHost,
};

/// This machine, with its name in the inventory.
#[derive(Debug, Clone)]
pub struct LocalHost {
    /// Makes all changes.
    shell: ShellHost,
    stub: PathBuf,
    /// While this file exists, the machine counts as switched off. Only used in practice clusters.
    pub(super) off_file: Option<PathBuf>,
    /// While this file exists, the disk counts as full. Only used in practice clusters.
    pub(super) full_file: Option<PathBuf>,
}

impl LocalHost {
    /// Creates the host; `stub` is the program that knows [`super::EXEC_STUB`], by default the running one.
    pub fn new(name: HostName, stub: Option<&Path>) -> Self {
        Self {
            shell: ShellHost::local(name, stub),
            stub: stub_path(stub),
            off_file: None,
            full_file: None,
        }
    }

    /// Returns an error if the disk is full.
    fn check_space(&self, path: &str) -> Result<()> {
        match self
            .full_file
            .as_ref()
            .filter(|full_file| full_file.exists())
        {
            Some(full_file) => {
                let why = format!(
                    "No space left on device. In this practice, {} fills it",
                    full_file.display()
                );
                Err(HostError::io("write", path, why))
            }
            None => Ok(()),
        }
    }

    /// Returns the host for scripts, or an error if the machine is switched off.
    fn shell(&self) -> Result<&ShellHost> {
        if self.is_silent() {
            return Err(HostError::unreachable(format!(
                "{} does not answer: it is switched off",
                self.name()
            )));
        }
        Ok(&self.shell)
    }

    async fn blocking<T: Send + 'static>(
        &self,
        path: &str,
        work: impl FnOnce(&Path) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.shell()?;
        let owned = PathBuf::from(path);
        let result = tokio::task::spawn_blocking(move || work(&owned)).await;
        result.map_err(|error| HostError::io("work on", path, error))?
    }
}

/// Returns `stub`, or else a path of the running program that remains valid after an upgrade.
pub(super) fn stub_path(stub: Option<&Path>) -> PathBuf {
    stub.unwrap_or(Path::new("/proc/self/exe")).to_owned()
}

#[async_trait]
impl Host for LocalHost {
    fn is_silent(&self) -> bool {
        self.off_file.as_ref().is_some_and(|off| off.exists())
    }

    fn name(&self) -> &HostName {
        self.shell.name()
    }

    async fn identity(&self) -> Result<HostIdentity> {
        self.blocking("/proc", |_| Ok(identity::local_identity()))
            .await
    }

    async fn terminal_program(&self, script: &str) -> Result<Vec<String>> {
        Ok(["/bin/sh", "-c", script].map(str::to_owned).into())
    }

    fn archiver(&self) -> Option<&ShellHost> {
        self.check_space("").and_then(|()| self.shell()).ok()
    }

    fn with_guard(&self, preconditions: Vec<Precondition>) -> Option<Arc<dyn Host>> {
        Some(Arc::new(Self {
            shell: self.shell.with_preconditions(preconditions),
            ..self.clone()
        }))
    }

    async fn exec(
        &self,
        run: &Run,
        output: &dyn OutputSink,
        stop: &StopSignal,
    ) -> Result<RunResult> {
        self.shell()?;
        if let Some(detached) = &run.detached {
            if detached.may_have_started {
                let why = "programs on this machine end with the process that started them, and leave no result";
                return Err(HostError::connection_lost("find", run.program(), why));
            }
            self.shell.check_preconditions().await?;
        }
        child::run(&self.stub, run, output, stop).await
    }

    async fn read_file(&self, path: &str, limit: u64) -> Result<Vec<u8>> {
        self.blocking(path, move |path| disk::read_file(path, limit))
            .await
    }

    async fn read_files(&self, paths: &[&str], limit: u64) -> Result<Vec<Option<FileContent>>> {
        let mut files = Vec::new();
        for path in paths {
            files.push(
                self.blocking(path, move |path| disk::read_with_stat(path, limit))
                    .await?,
            );
        }
        Ok(files)
    }

    async fn read_tail(&self, path: &str, limit: u64) -> Result<Vec<u8>> {
        self.blocking(path, move |path| disk::read_tail(path, limit))
            .await
    }

    async fn reader(&self, path: &str) -> Result<Box<dyn AsyncRead + Send + Unpin>> {
        let file = self.blocking(path, disk::open).await?;
        Ok(Box::new(tokio::fs::File::from_std(file)))
    }

    async fn write_atomic(
        &self,
        path: &str,
        source: &mut (dyn AsyncRead + Send + Unpin),
        attributes: &Attributes,
        sha256: Option<&str>,
    ) -> Result<WrittenFile> {
        self.check_space(path)?;
        self.shell()?
            .write_atomic(path, source, attributes, sha256)
            .await
    }

    async fn replace(&self, path: &str, replacement: &Replacement<'_>) -> Result<()> {
        self.check_space(path)?;
        self.shell()?.replace(path, replacement).await
    }

    async fn stat(&self, path: &str) -> Result<Option<Stat>> {
        self.blocking(path, disk::stat).await
    }

    async fn list(&self, path: &str, limit: usize) -> Result<Vec<TreeEntry>> {
        self.blocking(path, move |path| disk::list(path, limit))
            .await
    }

    async fn tree(&self, path: &str, limit: usize, digest_limit: u64) -> Result<Vec<TreeEntry>> {
        self.blocking(path, move |path| disk::tree(path, limit, digest_limit))
            .await
    }

    async fn rename(&self, from: &str, to: &str) -> Result<()> {
        self.shell()?.rename(from, to).await
    }

    async fn remove(&self, path: &str) -> Result<bool> {
        self.shell()?.remove(path).await
    }

    async fn is_mount_point(&self, path: &str) -> Result<bool> {
        self.shell()?.is_mount_point(path).await
    }

    async fn set_aside(&self, path: &str, aside: &AsidePlan<'_>) -> Result<()> {
        self.shell()?.set_aside(path, aside).await
    }

    async fn restore_aside(
        &self,
        from: &str,
        to: &str,
        aside: &str,
        manifest: &str,
    ) -> Result<bool> {
        self.shell()?.restore_aside(from, to, aside, manifest).await
    }

    async fn make_dir(&self, path: &str, attributes: &Attributes) -> Result<()> {
        self.shell()?.make_dir(path, attributes).await
    }

    async fn acquire_lock(&self, lock_dir: &LockDir, files: &[(String, String)]) -> Result<()> {
        self.shell()?.acquire_lock(lock_dir, files).await
    }

    async fn release_lock(&self, lock_dir: &LockDir) -> Result<bool> {
        self.shell()?.release_lock(lock_dir).await
    }

    async fn append(&self, path: &str, expected_len: u64, bytes: &[u8]) -> Result<()> {
        self.check_space(path)?;
        let bytes = bytes.to_vec();
        self.blocking(path, move |path| disk::append(path, expected_len, &bytes))
            .await
    }

    async fn sha256(&self, path: &str) -> Result<String> {
        self.blocking(path, disk::sha256).await
    }

    async fn free_bytes(&self, path: &str) -> Result<u64> {
        self.check_space(path)?;
        self.shell()?.free_bytes(path).await
    }

    async fn processes(&self) -> Result<Vec<ProcessInfo>> {
        // Read before the process list, because a child may end in between.
        let mut own_sessions = child::child_sessions();
        let mut all = self.blocking("/proc", |_| processes::read_all()).await?;
        own_sessions.extend(child::child_sessions());
        let own_pid = std::process::id().cast_signed();
        // A new child does not have its own session yet.
        all.retain(|process| {
            process.pid != own_pid
                && !own_sessions.contains(&process.session)
                && !own_sessions.contains(&process.pid)
        });
        Ok(all)
    }

    async fn lock_holder(&self, path: &str) -> Result<Option<i32>> {
        self.blocking(path, processes::lock_holder).await
    }

    async fn probe_port(&self, address: &str, time_limit: Duration) -> PortState {
        if let Err(error) = self.shell() {
            return PortState::Unknown(error.to_string());
        }
        // A minimal machine may not be able to resolve this name.
        let fallback = match address.strip_prefix("localhost:") {
            Some(port) if lookup_host(address).await.is_err() => Some(format!("127.0.0.1:{port}")),
            Some(_) | None => None,
        };
        match timeout(
            time_limit,
            crate::names::connect(fallback.as_deref().unwrap_or(address)),
        )
        .await
        {
            Ok(Ok(_)) => PortState::Open,
            Ok(Err(error)) => match error.kind() {
                ErrorKind::ConnectionRefused => PortState::Refused,
                ErrorKind::HostUnreachable | ErrorKind::TimedOut => {
                    PortState::NoResponse(error.to_string())
                }
                _ => PortState::Unknown(error.to_string()),
            },
            Err(_) => PortState::NoResponse(format!(
                "no answer within {}",
                text::words::std_duration(time_limit)
            )),
        }
    }

    fn open_directory(&self, path: &str) -> Box<dyn DirSource + Send> {
        match self.shell() {
            Ok(_) => Box::new(LocalDirectory::new(Path::new(path))),
            Err(error) => Box::new(OfflineDirectory {
                path: path.to_owned(),
                why: error.to_string(),
            }),
        }
    }
}

/// A directory on a machine that is switched off.
struct OfflineDirectory {
    path: String,
    why: String,
}

impl DirSource for OfflineDirectory {
    fn path(&self) -> &str {
        &self.path
    }

    fn list(&self) -> Result<Vec<FileEntry>, DirError> {
        Err(DirError::Io(self.why.clone()))
    }

    fn read_at(&self, _: &str, _: u64, _: u64) -> Result<Vec<u8>, DirError> {
        Err(DirError::Io(self.why.clone()))
    }
}
