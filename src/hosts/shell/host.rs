//! Implements the host for a remote machine, with one script per method.

use std::{
    collections::BTreeSet,
    fmt::{self, Debug, Formatter},
    path::Path,
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use runbook::model::HostName;
use text::directory::DirSource;
use tokio::{io::AsyncRead, sync::OnceCell, time::timeout};

use super::{
    copied_dir::CopiedDirectory,
    detached_scripts, exec, files,
    helper::RemoteHelper,
    lock_dir, metadata, preconditions, process_table,
    runner::{
        Operation, ScriptInput, ScriptOutput, last_line, run_read_only, run_read_only_batch,
        run_script,
    },
    scripts::call,
    syntax::{NO_TOOL, quote_path, script_for_machine},
};
use crate::{
    AsidePlan, Attributes, FileContent, Host, HostError, HostIdentity, LockDir, OutputSink,
    PortState, Precondition, ProcessInfo, RenameSurvey, Replacement, Result, Run, RunResult, Stat,
    StopSignal, TreeEntry, WrittenFile,
    bytes::{parse_number, split_line},
    clean, disk,
    file_locks::{device_numbers, find_lock_holder, mount_device},
    helper::HelperBinary,
    lock, parent_dir,
    transport::{LocalTransport, Transport},
};

/// Maximum length of a name with its metadata in a list; a name has at most 255 bytes, a path some more.
const ENTRY_BYTES: usize = 1024;
/// Maximum size of a list of names.
const LIST_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Maximum size of all processes with their arguments; a Java service needs some thousand bytes.
const PROCESSES_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Longest time to clean up, because an ended session does not wait for an unreachable host.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of lines in answers about sessions.
const SESSION_LINES_MAX: usize = 1024;
/// Maximum number of listed programs that still run.
const STILL_RUNNING_LINES_MAX: usize = 20;
/// Messages for an address that does not answer; some firewalls cause them too.
const NO_RESPONSE_MESSAGES: [&str; 2] = ["imed out", "o route to host"];
/// Maximum size of the list of locks.
const LOCKS_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum size of the list of mount points; a host with many containers has some thousand lines.
const MOUNTS_BYTES_MAX: usize = 4 * 1024 * 1024;

/// A machine that is controlled through its shell.
#[derive(Clone)]
pub struct ShellHost {
    pub(super) name: HostName,
    pub(super) transport: Arc<dyn Transport>,
    /// Whether the scripts run on this machine. Then they need not check which machine they are on.
    is_local: bool,
    identity: Arc<OnceCell<HostIdentity>>,
    /// Sessions of the programs that we currently run there, so that they are not mistaken for services.
    running_sessions: Arc<Mutex<BTreeSet<i32>>>,
    helper: Option<Arc<RemoteHelper>>,
    /// Conditions of the next change.
    preconditions: Arc<Mutex<Vec<Precondition>>>,
}

impl Debug for ShellHost {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.name.fmt(f)
    }
}

impl ShellHost {
    /// Creates the host with its name in the inventory and its connection.
    pub fn new(name: HostName, transport: Arc<dyn Transport>) -> Self {
        Self {
            name,
            transport,
            is_local: false,
            identity: Arc::default(),
            running_sessions: Arc::default(),
            helper: None,
            preconditions: Arc::default(),
        }
    }

    /// Creates the host for this machine; `stub` is the same as for [`LocalTransport::new`].
    pub fn local(name: HostName, stub: Option<&Path>) -> Self {
        Self {
            is_local: true,
            ..Self::new(name, Arc::new(LocalTransport::new(stub)))
        }
    }

    /// Allows a copy of Firstlight on the host, if there is one to send.
    #[must_use]
    pub fn with_helper(mut self, binary: Option<Arc<HelperBinary>>) -> Self {
        self.helper = binary.map(|binary| Arc::new(RemoteHelper::new(binary)));
        self
    }

    /// Returns the same host with conditions for its next change.
    #[must_use]
    pub fn with_preconditions(&self, preconditions: Vec<Precondition>) -> Self {
        Self {
            preconditions: Arc::new(Mutex::new(preconditions)),
            ..self.clone()
        }
    }

    /// Tests the conditions of the next change, if no script makes it.
    pub async fn check_preconditions(&self) -> Result<()> {
        if lock(&self.preconditions).is_empty() {
            return Ok(());
        }
        let operation = Operation::short("look at", "the conditions");
        self.change(":", operation).await.map(drop)
    }

    /// Returns the sessions of the programs that we currently run there.
    pub(super) fn running_sessions(&self) -> std::sync::MutexGuard<'_, BTreeSet<i32>> {
        lock(&self.running_sessions)
    }

    /// Deletes the copy of Firstlight.
    pub async fn remove_helper(&self) {
        if let Some(helper) = &self.helper {
            helper.uninstall(&*self.transport).await;
        }
    }

    pub(super) async fn inspect<'a>(
        &self,
        body: &str,
        operation: Operation<'a>,
    ) -> Result<ScriptOutput<'a>> {
        run_read_only(&*self.transport, body, operation).await
    }

    /// Returns the output of a read-only script that must succeed.
    async fn read(&self, body: &str, operation: Operation<'_>) -> Result<Vec<u8>> {
        self.inspect(body, operation).await?.into_stdout()
    }

    async fn inspect_batch<'a, const N: usize>(
        &self,
        scripts: [String; N],
        operation: Operation<'a>,
    ) -> Result<[ScriptOutput<'a>; N]> {
        let outputs = run_read_only_batch(&*self.transport, &scripts, operation).await?;
        outputs
            .try_into()
            .map_err(|_| operation.io_error("an answer is missing"))
    }

    /// Returns a script that only runs on the machine that answered first.
    pub(super) async fn script_with_machine_check(&self, body: &str) -> Result<String> {
        Ok(script_for_machine(self.expected_machine().await?, body))
    }

    /// Adds the machine check to a script that changes something. The first such script also tests the conditions.
    pub(super) async fn change_script(&self, body: &str) -> Result<String> {
        let machine = self.expected_machine().await?;
        let conditions = std::mem::take(&mut *lock(&self.preconditions));
        Ok(script_for_machine(
            machine,
            &format!("{}{body}", preconditions::script(&conditions)?),
        ))
    }

    /// Returns the output of a script that changes something and must succeed.
    pub(super) async fn change(&self, body: &str, operation: Operation<'_>) -> Result<Vec<u8>> {
        self.change_with_input(body, operation, ScriptInput::Empty)
            .await?
            .into_stdout()
    }

    pub(super) async fn change_with_input<'a>(
        &self,
        body: &str,
        operation: Operation<'a>,
        input: ScriptInput<'_>,
    ) -> Result<ScriptOutput<'a>> {
        let script = self.change_script(body).await?;
        run_script(&*self.transport, &script, operation, input).await
    }

    /// Deletes the files about a session's programs. Returns the programs that still run, whose files are kept,
    /// or why nothing was done.
    pub async fn remove_session_files(&self, session: &str) -> Vec<String> {
        let name = &self.name;
        let operation =
            Operation::short("clear", "what is kept of programs").with_timeout(CLEANUP_TIMEOUT);
        let stdout = async {
            self.change(&detached_scripts::cleanup_script(session)?, operation)
                .await
        };
        match timeout(CLEANUP_TIMEOUT, stdout).await {
            Ok(Ok(stdout)) => clean::lines(&stdout, STILL_RUNNING_LINES_MAX)
                .into_iter()
                .map(|line| {
                    format!("{name}: a program of this session is still running there: {line}")
                })
                .collect(),
            Ok(Err(error)) => vec![format!(
                "{name}: files of this session may still be there: {error}"
            )],
            Err(_) => vec![format!(
                "{name}: files of this session may still be there: the host does not answer"
            )],
        }
    }

    /// Returns other sessions that recently started something there and have not ended.
    pub async fn other_sessions(&self, session: &str) -> Result<BTreeSet<String>> {
        let operation =
            Operation::short("look for", "other sessions").with_timeout(CLEANUP_TIMEOUT);
        let stdout = self
            .read(
                &detached_scripts::other_sessions_script(session)?,
                operation,
            )
            .await?;
        Ok(clean::exact_lines(&stdout)
            .into_iter()
            .take(SESSION_LINES_MAX)
            .collect())
    }

    /// Returns the machine on which a script may run; `None` if it needs no check.
    async fn expected_machine(&self) -> Result<Option<&HostIdentity>> {
        if self.is_local {
            return Ok(None);
        }
        self.cached_identity().await.map(Some)
    }

    /// Returns the identity of the machine, which is only read once.
    async fn cached_identity(&self) -> Result<&HostIdentity> {
        self.identity.get_or_try_init(|| self.read_identity()).await
    }

    /// Returns the identity of the machine, if it is known.
    pub fn identity_if_known(&self) -> Option<&HostIdentity> {
        self.identity.get()
    }

    async fn read_identity(&self) -> Result<HostIdentity> {
        let operation = Operation::short("look at", "the machine's identity");
        let script = "first() { v=; [ -r \"$1\" ] && IFS= read -r v < \"$1\"; printf '%s\\n' \"$v\"; }\n\
                      first /proc/sys/kernel/hostname; first /etc/machine-id; first /proc/sys/kernel/random/boot_id; id -un";
        let stdout = self.read(script, operation).await?;
        let identity = HostIdentity::from_texts(String::from_utf8_lossy(&stdout).lines());
        if identity.host_name.is_empty() || identity.user.is_empty() {
            return Err(
                operation.io_error("it cannot be identified: it is not Linux, or /proc is missing")
            );
        }
        Ok(identity)
    }
}

#[async_trait]
impl Host for ShellHost {
    fn is_silent(&self) -> bool {
        self.transport.is_silent()
    }

    fn name(&self) -> &HostName {
        &self.name
    }

    async fn identity(&self) -> Result<HostIdentity> {
        self.cached_identity().await.cloned()
    }

    async fn terminal_program(&self, script: &str) -> Result<Vec<String>> {
        self.transport.terminal_program(script).await
    }

    fn archiver(&self) -> Option<&ShellHost> {
        Some(self)
    }

    fn with_guard(&self, preconditions: Vec<Precondition>) -> Option<Arc<dyn Host>> {
        Some(Arc::new(self.with_preconditions(preconditions)))
    }

    async fn exec(
        &self,
        run: &Run,
        output: &dyn OutputSink,
        stop: &StopSignal,
    ) -> Result<RunResult> {
        exec::run(self, run, output, stop).await
    }

    async fn ask_helper(
        &self,
        request: &[u8],
        time_limit: Duration,
        output: &dyn OutputSink,
        stop: &StopSignal,
    ) -> Result<Option<Vec<u8>>> {
        match &self.helper {
            Some(helper) => helper.ask(self, request, time_limit, output, stop).await,
            None => Ok(None),
        }
    }

    async fn read_file(&self, path: &str, limit: u64) -> Result<Vec<u8>> {
        let operation = Operation::short("read", path).with_output_limit(content_limit(limit));
        let script = files::content_script(&quote_path(path)?, limit);
        parse_content(self.inspect(&script, operation).await?, limit)
    }

    async fn read_files(&self, paths: &[&str], limit: u64) -> Result<Vec<Option<FileContent>>> {
        let mut scripts = Vec::new();
        for path in paths {
            let p = quote_path(path)?;
            scripts.extend([
                metadata::stat_target_script(&p),
                files::content_script(&p, limit),
            ]);
        }
        let limit_bytes = content_limit(limit)
            .saturating_add(ENTRY_BYTES)
            .saturating_mul(paths.len());
        let operation = Operation::short("read", paths.first().copied().unwrap_or_default())
            .with_output_limit(limit_bytes);
        let mut outputs = run_read_only_batch(&*self.transport, &scripts, operation)
            .await?
            .into_iter();
        let mut files = Vec::new();
        for path in paths {
            let (Some(metadata), Some(mut content)) = (outputs.next(), outputs.next()) else {
                break;
            };
            content.operation.path = path;
            files.push(match metadata::parse_stat(&metadata, path)? {
                Some(stat) => Some(FileContent {
                    stat,
                    bytes: parse_content(content, limit)?,
                }),
                None => None,
            });
        }
        Ok(files)
    }

    async fn read_tail(&self, path: &str, limit: u64) -> Result<Vec<u8>> {
        let operation = Operation::short("read", path).with_output_limit(content_limit(limit));
        let p = quote_path(path)?;
        let script = format!(
            "regular {p}; s=$(size {p}) || exit 1; printf '%s\\n' \"$s\"; \
             if [ \"$s\" -gt {limit} ]; then tail -c {limit} < {p}; else head -c {limit} < {p}; fi"
        );
        let (len, bytes) = split_size(self.inspect(&script, operation).await?)?;
        if len > limit {
            // The first line is probably incomplete.
            return Ok(split_line(&bytes).1.to_vec());
        }
        Ok(bytes)
    }

    async fn reader(&self, path: &str) -> Result<Box<dyn AsyncRead + Send + Unpin>> {
        files::reader(&*self.transport, path).await
    }

    async fn write_atomic(
        &self,
        path: &str,
        source: &mut (dyn AsyncRead + Send + Unpin),
        attributes: &Attributes,
        sha256: Option<&str>,
    ) -> Result<WrittenFile> {
        files::write_atomic(self, path, source, attributes, sha256).await
    }

    async fn replace(&self, path: &str, replacement: &Replacement<'_>) -> Result<()> {
        files::replace(self, path, replacement).await
    }

    async fn stat(&self, path: &str) -> Result<Option<Stat>> {
        let script = metadata::stat_script(&quote_path(path)?);
        let operation = Operation::short("look at", path);
        metadata::parse_stat(&self.inspect(&script, operation).await?, path)
    }

    async fn list(&self, path: &str, limit: usize) -> Result<Vec<TreeEntry>> {
        let operation = Operation::short("list", path).with_output_limit(listing_limit(limit));
        let script = metadata::list_script(&quote_path(path)?);
        metadata::parse_list(&self.inspect(&script, operation).await?, limit)
    }

    async fn tree(&self, path: &str, limit: usize, digest_limit: u64) -> Result<Vec<TreeEntry>> {
        let operation = Operation::short("list", path)
            .with_long_timeout()
            .with_output_limit(listing_limit(limit));
        let script = metadata::tree_script(&quote_path(path)?, digest_limit);
        metadata::parse_tree(
            &self.inspect(&script, operation).await?,
            limit,
            digest_limit,
        )
    }

    async fn survey(
        &self,
        path: &str,
        to: &str,
        limit: usize,
        digest_limit: u64,
    ) -> Result<RenameSurvey> {
        let (p, t, parent) = (
            quote_path(path)?,
            quote_path(to)?,
            quote_path(parent_dir(path))?,
        );
        let scripts = [
            metadata::stat_script(&p),
            metadata::tree_script(&p, digest_limit),
            metadata::stat_script(&t),
            metadata::list_script(&parent),
            metadata::mount_points_script(&p),
        ];
        let limit_bytes = listing_limit(limit).saturating_mul(2) + MOUNTS_BYTES_MAX;
        let operation = Operation::short("list", path)
            .with_long_timeout()
            .with_output_limit(limit_bytes);
        let [stat, entries, target, siblings, mounts] =
            self.inspect_batch(scripts, operation).await?;
        let stat = metadata::parse_stat(&stat, path)?;
        Ok(RenameSurvey {
            entries: match stat {
                Some(_) => metadata::parse_tree(&entries, limit, digest_limit)?,
                None => Vec::new(),
            },
            stat,
            target: metadata::parse_stat(&target, to)?,
            is_mount_point: metadata::is_mount_point(&mounts.into_stdout()?),
            siblings: metadata::parse_list(&siblings, limit).unwrap_or_default(),
        })
    }

    async fn is_mount_point(&self, path: &str) -> Result<bool> {
        let operation = Operation::short("look at", path).with_output_limit(MOUNTS_BYTES_MAX);
        let script = metadata::mount_points_script(&quote_path(path)?);
        Ok(metadata::is_mount_point(
            &self.read(&script, operation).await?,
        ))
    }

    async fn rename(&self, from: &str, to: &str) -> Result<()> {
        let (from, to) = (disk::check_movable(from)?, disk::check_movable(to)?);
        let script = call(
            include_str!("scripts/rename.sh"),
            &[&quote_path(from)?, &quote_path(to)?],
        );
        let operation = Operation::short("rename", from);
        files::run_rename(self, &script, operation, ScriptInput::Empty, to)
            .await
            .map(drop)
    }

    async fn set_aside(&self, path: &str, aside: &AsidePlan<'_>) -> Result<()> {
        files::set_aside(self, path, aside).await
    }

    async fn restore_aside(
        &self,
        from: &str,
        to: &str,
        aside: &str,
        manifest: &str,
    ) -> Result<bool> {
        files::restore_aside(self, from, to, aside, manifest).await
    }

    async fn remove(&self, path: &str) -> Result<bool> {
        let path = disk::check_movable(path)?;
        let operation = Operation::short("remove", path).with_long_timeout();
        let script = call(include_str!("scripts/remove.sh"), &[&quote_path(path)?]);
        let stdout = self.change(&script, operation).await?;
        Ok(stdout.starts_with(b"removed"))
    }

    async fn make_dir(&self, path: &str, attributes: &Attributes) -> Result<()> {
        let operation = Operation::short("make directory", path);
        let script = call(
            include_str!("scripts/make-directory.sh"),
            &[
                &quote_path(path.trim_end_matches('/'))?,
                &files::attribute_words(attributes),
            ],
        );
        self.change(&script, operation).await.map(drop)
    }

    async fn acquire_lock(&self, lock_dir: &LockDir, files: &[(String, String)]) -> Result<()> {
        lock_dir::acquire(self, lock_dir, files).await
    }

    async fn release_lock(&self, lock_dir: &LockDir) -> Result<bool> {
        lock_dir::release(self, lock_dir).await
    }

    async fn append(&self, path: &str, expected_len: u64, bytes: &[u8]) -> Result<()> {
        lock_dir::append(self, path, expected_len, bytes).await
    }

    async fn sha256(&self, path: &str) -> Result<String> {
        let operation = Operation::short("read", path).with_long_timeout();
        let p = quote_path(path)?;
        let script = format!("tool sha256sum; regular {p}; sha256sum < {p}");
        let stdout = self.read(&script, operation).await?;
        let text = String::from_utf8_lossy(&stdout);
        let digest = text.split(' ').next().unwrap_or_default();
        if digest.len() == 64 && digest.chars().all(|char| char.is_ascii_hexdigit()) {
            return Ok(digest.to_owned());
        }
        Err(operation.io_error("sha256sum printed no checksum"))
    }

    async fn free_bytes(&self, path: &str) -> Result<u64> {
        let operation = Operation::short("look at", path);
        // If stat cannot show file systems, df is used, which counts in blocks of 1024 bytes.
        let script = format!(
            "p={}\n[ -e \"$p\" ] || {{ ls -d -- \"$p\" > /dev/null; exit 1; }}\n\
             if f=$(stat -f -c '%a %S' -- \"$p\" 2> /dev/null); then printf '%s\\n' \"$f\"; else \
             f=$(df -Pk -- \"$p\") || exit 1; set -- $(printf '%s\\n' \"$f\" | tail -n 1); printf '%s 1024\\n' \"$4\"; fi",
            quote_path(path)?
        );
        let stdout = self.read(&script, operation).await?;
        let text = String::from_utf8_lossy(&stdout);
        let mut numbers = text.split_ascii_whitespace().map(str::parse::<u64>);
        match (numbers.next(), numbers.next()) {
            (Some(Ok(blocks)), Some(Ok(bytes))) => Ok(blocks.saturating_mul(bytes)),
            _ => Err(operation.io_error("the free space is unknown")),
        }
    }

    async fn processes(&self) -> Result<Vec<ProcessInfo>> {
        let operation = Operation::short("look at", "/proc").with_output_limit(PROCESSES_BYTES_MAX);
        // Read before the process list too, because a program may end in between.
        let mut own_sessions = self.running_sessions().clone();
        let stdout = self.read(process_table::SCRIPT, operation).await?;
        own_sessions.extend(&*self.running_sessions());
        process_table::parse(&stdout, &own_sessions)
            .ok_or_else(|| operation.io_error("it does not show all processes"))
    }

    async fn lock_holder(&self, path: &str) -> Result<Option<i32>> {
        let operation =
            Operation::short("look at the lock of", path).with_output_limit(LOCKS_BYTES_MAX);
        let p = quote_path(path)?;
        let scripts = [
            metadata::stat_target_script(&p),
            format!("readlink -f -- {p}"),
            "cat /proc/self/mountinfo /proc/locks".to_owned(),
        ];
        let [stat, real_path, lists] = self.inspect_batch(scripts, operation).await?;
        let Some(stat) = metadata::parse_stat(&stat, path)? else {
            return Ok(None);
        };
        let (real_path, lists) = (real_path.into_stdout()?, lists.into_stdout()?);
        let (real_path, lists) = (
            String::from_utf8_lossy(&real_path),
            String::from_utf8_lossy(&lists),
        );
        let devices = [
            device_numbers(stat.device),
            mount_device(&lists, real_path.trim_end_matches('\n')),
        ];
        Ok(find_lock_holder(&lists, stat.inode, &devices))
    }

    async fn probe_port(&self, address: &str, time_limit: Duration) -> PortState {
        let own_view = crate::network::as_seen_on(self.name(), address);
        let parts = own_view
            .as_deref()
            .unwrap_or(address)
            .rsplit_once(':')
            .map(|(host, port)| (host.trim_matches(['[', ']']), port));
        let Some((host, port)) = parts
            .filter(|(host, port)| is_address(host) && is_address(port) && !host.starts_with('-'))
        else {
            return PortState::Unknown(format!("{address:?} is not address:port"));
        };
        let seconds = time_limit.as_secs().max(1);
        let script = format!(
            "t=; timeout -k 1 1 true 2> /dev/null && t='timeout -k 1 {seconds}'\n\
             if command -v bash > /dev/null; then $t bash -c ': 3<> \"/dev/tcp/$0/$1\"' {host} {port}; exit; fi\n\
             command -v nc > /dev/null || exit 90\n$t nc -z -v -w {seconds} {host} {port}"
        );
        let operation = Operation::short("connect to", address)
            .with_timeout(time_limit.saturating_add(Duration::from_secs(10)));
        let output = match self.inspect(&script, operation).await {
            Ok(output) => output,
            Err(error) => return PortState::Unknown(error.to_string()),
        };
        let (errors, last) = (
            String::from_utf8_lossy(&output.stderr),
            last_line(&output.stderr),
        );
        match output.code {
            0 => PortState::Open,
            NO_TOOL => PortState::Unknown("the host has neither bash nor nc to test it".to_owned()),
            _ if errors.contains("onnection refused") => PortState::Refused,
            _ if last.is_empty() => PortState::NoResponse(format!(
                "no answer within {}",
                text::words::std_duration(time_limit)
            )),
            _ if NO_RESPONSE_MESSAGES
                .iter()
                .any(|message| errors.contains(message)) =>
            {
                PortState::NoResponse(last)
            }
            _ => PortState::Unknown(last),
        }
    }

    fn open_directory(&self, path: &str) -> Box<dyn DirSource + Send> {
        Box::new(CopiedDirectory::new(Arc::clone(&self.transport), path))
    }
}

/// Returns whether a text only has characters of addresses and ports, so that a script needs no quotes.
fn is_address(text: &str) -> bool {
    text.chars()
        .all(|char| char.is_ascii_alphanumeric() || ".:_-%".contains(char))
}

/// Returns the maximum size of an answer with this many names.
fn listing_limit(limit: usize) -> usize {
    limit
        .saturating_add(3)
        .saturating_mul(ENTRY_BYTES)
        .min(LIST_BYTES_MAX)
}

/// Returns the maximum size of an answer with a file of this size.
fn content_limit(len: u64) -> usize {
    usize::try_from(len.saturating_add(64)).unwrap_or(usize::MAX)
}

/// Parses the output of [`files::content_script`].
fn parse_content(output: ScriptOutput, limit: u64) -> Result<Vec<u8>> {
    let path = output.operation.path;
    let (len, bytes) = split_size(output)?;
    let read = bytes.len() as u64;
    if read > limit {
        return Err(HostError::TooLarge {
            path: path.to_owned(),
            len: len.max(read),
            limit,
        });
    }
    Ok(bytes)
}

/// Splits an answer into the size in its first line and the rest.
fn split_size(output: ScriptOutput) -> Result<(u64, Vec<u8>)> {
    let operation = output.operation;
    let bytes = output.into_stdout()?;
    let (first, rest) = split_line(&bytes);
    let size = parse_number(first).ok_or_else(|| operation.io_error("its answer has no number"))?;
    Ok((size, rest.to_vec()))
}
