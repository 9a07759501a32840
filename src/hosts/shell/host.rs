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
use text::directory::Source;
use tokio::{io::AsyncRead, sync::OnceCell, time::timeout};

use super::{
    copied_dir::Copied,
    detached_scripts, exec,
    files::{self, SYNC},
    helper::Helper,
    lock_dir, metadata, preconditions, process_table,
    runner::{Feed, Operation, ScriptOutput, ask, last_line, look, look_together},
    syntax::{NO_TOOL, script_on, word},
};
use crate::{
    Answer, Aside, Attributes, Claim, Entry, FileContent, Host, HostError, Identity, Output,
    Precondition, Proc, Ran, Replacement, Result, Run, Site, Stat, Stop, Written, above,
    bytes::{number, split_line},
    clean, disk,
    file_locks::{holder_in, mounted, numbers},
    helper::Binary,
    lock,
    transport::{Line, LocalLine},
};

/// Maximum length of a name with its metadata in a list; a name has at most 255 bytes, a path some more.
const ENTRY_BYTES: usize = 1024;
/// Maximum size of a list of names.
const LIST_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Maximum size of all processes with their arguments; a Java service needs some thousand bytes.
const PROCESSES_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Longest time to clean up, because an ended session does not wait for an unreachable host.
const CLEAR_MAX: Duration = Duration::from_secs(10);
/// Maximum number of lines in answers about sessions.
const LINES_MAX: usize = 1024;
/// Maximum number of listed programs that still run.
const LEFT_LINES: usize = 20;
/// Messages for an address that does not answer; some firewalls cause them too.
const SILENCE: [&str; 2] = ["imed out", "o route to host"];
/// Maximum size of the list of locks.
const LOCKS_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum size of the list of mount points; a host with many containers has some thousand lines.
const MOUNTS_BYTES_MAX: usize = 4 * 1024 * 1024;

/// A machine that is controlled through its shell.
#[derive(Clone)]
pub struct ShellHost {
    pub(super) name: HostName,
    pub(super) line: Arc<dyn Line>,
    /// Whether the scripts run on this machine. Then they need not check which machine they are on.
    is_local: bool,
    own: Arc<OnceCell<Identity>>,
    /// Sessions of the programs that we currently run there, so that they are not mistaken for services.
    running: Arc<Mutex<BTreeSet<i32>>>,
    helper: Option<Arc<Helper>>,
    /// Conditions of the next change.
    still: Arc<Mutex<Vec<Precondition>>>,
}

impl Debug for ShellHost {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.name.fmt(f)
    }
}

impl ShellHost {
    /// Creates the host with its name in the inventory and its connection.
    pub fn new(name: HostName, transport: Arc<dyn Line>) -> Self {
        Self {
            name,
            line: transport,
            is_local: false,
            own: Arc::default(),
            running: Arc::default(),
            helper: None,
            still: Arc::default(),
        }
    }

    /// Creates the host for this machine; `stub` is the same as for [`LocalTransport::new`].
    pub fn local(name: HostName, stub: Option<&Path>) -> Self {
        Self {
            is_local: true,
            ..Self::new(name, Arc::new(LocalLine::new(stub)))
        }
    }

    /// Allows a copy of Firstlight on the host, if there is one to send.
    #[must_use]
    pub fn with_helper(mut self, binary: Option<Arc<Binary>>) -> Self {
        self.helper = binary.map(|binary| Arc::new(Helper::new(binary)));
        self
    }

    /// Returns the same host with conditions for its next change.
    #[must_use]
    pub fn with_preconditions(&self, preconditions: Vec<Precondition>) -> Self {
        Self {
            still: Arc::new(Mutex::new(preconditions)),
            ..self.clone()
        }
    }

    /// Tests the conditions of the next change, if no script makes it.
    pub async fn check_preconditions(&self) -> Result<()> {
        if lock(&self.still).is_empty() {
            return Ok(());
        }
        let operation = Operation::moment("look at", "the conditions");
        self.change(":", operation).await.map(drop)
    }

    /// Returns the sessions of the programs that we currently run there.
    pub(super) fn running(&self) -> std::sync::MutexGuard<'_, BTreeSet<i32>> {
        lock(&self.running)
    }

    /// Deletes the copy of Firstlight.
    pub async fn leave(&self) {
        if let Some(helper) = &self.helper {
            helper.leave(&*self.line).await;
        }
    }

    pub(super) async fn look<'a>(
        &self,
        body: &str,
        operation: Operation<'a>,
    ) -> Result<ScriptOutput<'a>> {
        look(&*self.line, body, operation).await
    }

    /// Returns the output of a read-only script that must succeed.
    async fn read(&self, body: &str, operation: Operation<'_>) -> Result<Vec<u8>> {
        self.look(body, operation).await?.success()
    }

    async fn look_together<'a, const N: usize>(
        &self,
        scripts: [String; N],
        operation: Operation<'a>,
    ) -> Result<[ScriptOutput<'a>; N]> {
        let outputs = look_together(&*self.line, &scripts, operation).await?;
        outputs
            .try_into()
            .map_err(|_| operation.io("an answer is missing"))
    }

    /// Returns a script that only runs on the machine that answered first.
    pub(super) async fn checked_script(&self, body: &str) -> Result<String> {
        Ok(script_on(self.expected_machine().await?, body))
    }

    /// Adds the machine check to a script that changes something. The first such script also tests the conditions.
    pub(super) async fn change_script(&self, body: &str) -> Result<String> {
        let machine = self.expected_machine().await?;
        let conditions = std::mem::take(&mut *lock(&self.still));
        Ok(script_on(
            machine,
            &format!("{}{body}", preconditions::script(&conditions)?),
        ))
    }

    /// Returns the output of a script that changes something and must succeed.
    pub(super) async fn change(&self, body: &str, operation: Operation<'_>) -> Result<Vec<u8>> {
        self.change_with(body, operation, Feed::Nothing)
            .await?
            .success()
    }

    pub(super) async fn change_with<'a>(
        &self,
        body: &str,
        operation: Operation<'a>,
        input: Feed<'_>,
    ) -> Result<ScriptOutput<'a>> {
        let script = self.change_script(body).await?;
        ask(&*self.line, &script, operation, input).await
    }

    /// Deletes the files about a session's programs. Returns the programs that still run, whose files are kept,
    /// or why nothing was done.
    pub async fn clear(&self, session: &str) -> Vec<String> {
        let name = &self.name;
        let operation = Operation::moment("clear", "what is kept of programs").within(CLEAR_MAX);
        let stdout = async {
            self.change(&detached_scripts::clear(session)?, operation)
                .await
        };
        match timeout(CLEAR_MAX, stdout).await {
            Ok(Ok(stdout)) => clean::lines(&stdout, LEFT_LINES)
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
    pub async fn others(&self, session: &str) -> Result<BTreeSet<String>> {
        let operation = Operation::moment("look for", "other sessions").within(CLEAR_MAX);
        let stdout = self
            .read(&detached_scripts::others(session)?, operation)
            .await?;
        Ok(clean::lines(&stdout, LINES_MAX).into_iter().collect())
    }

    /// Returns the machine on which a script may run; `None` if it needs no check.
    async fn expected_machine(&self) -> Result<Option<&Identity>> {
        if self.is_local {
            return Ok(None);
        }
        self.known_identity().await.map(Some)
    }

    /// Returns the identity of the machine, which is only read once.
    async fn known_identity(&self) -> Result<&Identity> {
        self.own.get_or_try_init(|| self.asked_identity()).await
    }

    /// Returns the identity of the machine, if it is known.
    pub fn machine(&self) -> Option<&Identity> {
        self.own.get()
    }

    async fn asked_identity(&self) -> Result<Identity> {
        let operation = Operation::moment("look at", "the machine's identity");
        let script = "first() { v=; [ -r \"$1\" ] && IFS= read -r v < \"$1\"; printf '%s\\n' \"$v\"; }\n\
                      first /proc/sys/kernel/hostname; first /etc/machine-id; first /proc/sys/kernel/random/boot_id; id -un";
        let stdout = self.read(script, operation).await?;
        let identity = Identity::from_texts(String::from_utf8_lossy(&stdout).lines());
        if identity.host_name.is_empty() || identity.user.is_empty() {
            return Err(
                operation.io("it cannot be identified: it is not Linux, or /proc is missing")
            );
        }
        Ok(identity)
    }
}

#[async_trait]
impl Host for ShellHost {
    fn name(&self) -> &HostName {
        &self.name
    }

    async fn identity(&self) -> Result<Identity> {
        self.known_identity().await.cloned()
    }

    fn guarded(&self, preconditions: Vec<Precondition>) -> Option<Arc<dyn Host>> {
        Some(Arc::new(self.with_preconditions(preconditions)))
    }

    async fn exec(&self, run: &Run, output: &dyn Output, stop: &Stop) -> Result<Ran> {
        exec::run(self, run, output, stop).await
    }

    async fn ask_helper(
        &self,
        request: &[u8],
        time_limit: Duration,
        output: &dyn Output,
        stop: &Stop,
    ) -> Result<Option<Vec<u8>>> {
        match &self.helper {
            Some(helper) => helper.ask(self, request, time_limit, output, stop).await,
            None => Ok(None),
        }
    }

    async fn read_file(&self, path: &str, limit: u64) -> Result<Vec<u8>> {
        let operation = Operation::moment("read", path).at_most(room_for(limit));
        let script = files::whole_script(&word(path)?, limit);
        parse_content(self.look(&script, operation).await?, limit)
    }

    async fn read_files(&self, paths: &[&str], limit: u64) -> Result<Vec<Option<FileContent>>> {
        let mut scripts = Vec::new();
        for path in paths {
            let p = word(path)?;
            scripts.extend([
                metadata::stat_target_script(&p),
                files::whole_script(&p, limit),
            ]);
        }
        let limit_bytes = room_for(limit)
            .saturating_add(ENTRY_BYTES)
            .saturating_mul(paths.len());
        let operation = Operation::moment("read", paths.first().copied().unwrap_or_default())
            .at_most(limit_bytes);
        let mut outputs = look_together(&*self.line, &scripts, operation)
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

    async fn read_end(&self, path: &str, limit: u64) -> Result<Vec<u8>> {
        let operation = Operation::moment("read", path).at_most(room_for(limit));
        let p = word(path)?;
        let script = format!(
            "regular {p}; s=$(size {p}) || exit 1; printf '%s\\n' \"$s\"; \
             if [ \"$s\" -gt {limit} ]; then tail -c {limit} < {p}; else head -c {limit} < {p}; fi"
        );
        let (len, bytes) = split_size(self.look(&script, operation).await?)?;
        if len > limit {
            // The first line is probably incomplete.
            return Ok(split_line(&bytes).1.to_vec());
        }
        Ok(bytes)
    }

    async fn reader(&self, path: &str) -> Result<Box<dyn AsyncRead + Send + Unpin>> {
        files::reader(&*self.line, path).await
    }

    async fn write_atomic(
        &self,
        path: &str,
        source: &mut (dyn AsyncRead + Send + Unpin),
        attributes: &Attributes,
        sha256: Option<&str>,
    ) -> Result<Written> {
        files::atomic(self, path, source, attributes, sha256).await
    }

    async fn replace(&self, path: &str, replacement: &Replacement<'_>) -> Result<()> {
        files::replace(self, path, replacement).await
    }

    async fn stat(&self, path: &str) -> Result<Option<Stat>> {
        let script = metadata::stat_script(&word(path)?);
        let operation = Operation::moment("look at", path);
        metadata::parse_stat(&self.look(&script, operation).await?, path)
    }

    async fn list(&self, path: &str, limit: usize) -> Result<Vec<Entry>> {
        let operation = Operation::moment("list", path).at_most(room_for_names(limit));
        let script = metadata::list_script(&word(path)?);
        metadata::parse_list(&self.look(&script, operation).await?, limit)
    }

    async fn tree(&self, path: &str, limit: usize, digest_limit: u64) -> Result<Vec<Entry>> {
        let operation = Operation::moment("list", path)
            .long()
            .at_most(room_for_names(limit));
        let script = metadata::tree_script(&word(path)?, digest_limit);
        metadata::parse_tree(&self.look(&script, operation).await?, limit, digest_limit)
    }

    async fn survey(&self, path: &str, to: &str, limit: usize, digest_limit: u64) -> Result<Site> {
        let (p, t, parent) = (word(path)?, word(to)?, word(above(path))?);
        let scripts = [
            metadata::stat_script(&p),
            metadata::tree_script(&p, digest_limit),
            metadata::stat_script(&t),
            metadata::list_script(&parent),
            metadata::mount_points_script(&p),
        ];
        let limit_bytes = room_for_names(limit).saturating_mul(2) + MOUNTS_BYTES_MAX;
        let operation = Operation::moment("list", path).long().at_most(limit_bytes);
        let [stat, entries, target, siblings, mounts] =
            self.look_together(scripts, operation).await?;
        let stat = metadata::parse_stat(&stat, path)?;
        Ok(Site {
            entries: match stat {
                Some(_) => metadata::parse_tree(&entries, limit, digest_limit)?,
                None => Vec::new(),
            },
            found: stat,
            target: metadata::parse_stat(&target, to)?,
            is_mount_point: metadata::is_mount_point(&mounts.success()?),
            beside: metadata::parse_list(&siblings, limit).unwrap_or_default(),
        })
    }

    async fn is_mount_point(&self, path: &str) -> Result<bool> {
        let operation = Operation::moment("look at", path).at_most(MOUNTS_BYTES_MAX);
        let script = metadata::mount_points_script(&word(path)?);
        Ok(metadata::is_mount_point(
            &self.read(&script, operation).await?,
        ))
    }

    async fn rename(&self, from: &str, to: &str) -> Result<()> {
        let (from, to) = (disk::guard(from)?, disk::guard(to)?);
        let script = files::rename_script(&word(from)?, &word(to)?, [""; 2]);
        let operation = Operation::moment("rename", from);
        files::run_rename(self, &script, operation, Feed::Nothing, to)
            .await
            .map(drop)
    }

    async fn set_aside(&self, path: &str, aside: &Aside<'_>) -> Result<()> {
        files::set_aside(self, path, aside).await
    }

    async fn put_back(&self, from: &str, to: &str, aside: &str, manifest: &str) -> Result<bool> {
        files::put_back(self, from, to, aside, manifest).await
    }

    async fn remove(&self, path: &str) -> Result<bool> {
        let path = disk::guard(path)?;
        let operation = Operation::moment("remove", path).long();
        let stdout = self
            .change(&files::remove_script(&word(path)?), operation)
            .await?;
        Ok(stdout.starts_with(b"removed"))
    }

    async fn make_dir(&self, path: &str, attributes: &Attributes) -> Result<()> {
        let operation = Operation::moment("make directory", path);
        let p = word(path.trim_end_matches('/'))?;
        let script = format!(
            "{SYNC}p={p}\n( umask 077; mkdir -- \"$p\" ) || exit 1\n{}\nsync_dir_of \"$p\"",
            files::give(attributes)
        );
        self.change(&script, operation).await.map(drop)
    }

    async fn take(&self, lock_dir: &Claim, files: &[(String, String)]) -> Result<()> {
        lock_dir::take(self, lock_dir, files).await
    }

    async fn let_go(&self, lock_dir: &Claim) -> Result<bool> {
        lock_dir::let_go(self, lock_dir).await
    }

    async fn append(&self, path: &str, expected_len: u64, bytes: &[u8]) -> Result<()> {
        lock_dir::append(self, path, expected_len, bytes).await
    }

    async fn sha256(&self, path: &str) -> Result<String> {
        let operation = Operation::moment("read", path).long();
        let p = word(path)?;
        let script = format!("tool sha256sum; regular {p}; sha256sum < {p}");
        let stdout = self.read(&script, operation).await?;
        let text = String::from_utf8_lossy(&stdout);
        let digest = text.split(' ').next().unwrap_or_default();
        if digest.len() == 64 && digest.chars().all(|char| char.is_ascii_hexdigit()) {
            return Ok(digest.to_owned());
        }
        Err(operation.io("sha256sum printed no checksum"))
    }

    async fn free_bytes(&self, path: &str) -> Result<u64> {
        let operation = Operation::moment("look at", path);
        // If stat cannot show file systems, df is used, which counts in blocks of 1024 bytes.
        let script = format!(
            "p={}\n[ -e \"$p\" ] || {{ ls -d -- \"$p\" > /dev/null; exit 1; }}\n\
             if f=$(stat -f -c '%a %S' -- \"$p\" 2> /dev/null); then printf '%s\\n' \"$f\"; else \
             f=$(df -Pk -- \"$p\") || exit 1; set -- $(printf '%s\\n' \"$f\" | tail -n 1); printf '%s 1024\\n' \"$4\"; fi",
            word(path)?
        );
        let stdout = self.read(&script, operation).await?;
        let text = String::from_utf8_lossy(&stdout);
        let mut numbers = text.split_ascii_whitespace().map(str::parse::<u64>);
        match (numbers.next(), numbers.next()) {
            (Some(Ok(blocks)), Some(Ok(bytes))) => Ok(blocks.saturating_mul(bytes)),
            _ => Err(operation.io("the free space is unknown")),
        }
    }

    async fn processes(&self) -> Result<Vec<Proc>> {
        let operation = Operation::moment("look at", "/proc").at_most(PROCESSES_BYTES_MAX);
        // Read before the process list too, because a program may end in between.
        let mut own_sessions = self.running().clone();
        let stdout = self.read(process_table::SCRIPT, operation).await?;
        own_sessions.extend(&*self.running());
        process_table::read(&stdout, &own_sessions)
            .ok_or_else(|| operation.io("it does not show all processes"))
    }

    async fn lock_holder(&self, path: &str) -> Result<Option<i32>> {
        let operation = Operation::moment("look at the lock of", path).at_most(LOCKS_BYTES_MAX);
        let p = word(path)?;
        let scripts = [
            metadata::stat_target_script(&p),
            format!("readlink -f -- {p}"),
            "cat /proc/self/mountinfo /proc/locks".to_owned(),
        ];
        let [stat, real_path, lists] = self.look_together(scripts, operation).await?;
        let Some(stat) = metadata::parse_stat(&stat, path)? else {
            return Ok(None);
        };
        let (real_path, lists) = (real_path.success()?, lists.success()?);
        let (real_path, lists) = (
            String::from_utf8_lossy(&real_path),
            String::from_utf8_lossy(&lists),
        );
        let devices = [
            numbers(stat.device),
            mounted(&lists, real_path.trim_end_matches('\n')),
        ];
        Ok(holder_in(&lists, stat.inode, &devices))
    }

    async fn connect(&self, address: &str, time_limit: Duration) -> Answer {
        let parts = address
            .rsplit_once(':')
            .map(|(host, port)| (host.trim_matches(['[', ']']), port));
        let Some((host, port)) = parts
            .filter(|(host, port)| is_address(host) && is_address(port) && !host.starts_with('-'))
        else {
            return Answer::Untried(format!("{address:?} is not address:port"));
        };
        let seconds = time_limit.as_secs().max(1);
        let script = format!(
            "t=; timeout -k 1 1 true 2> /dev/null && t='timeout -k 1 {seconds}'\n\
             if command -v bash > /dev/null; then $t bash -c ': 3<> \"/dev/tcp/$0/$1\"' {host} {port}; exit; fi\n\
             command -v nc > /dev/null || exit 90\n$t nc -z -v -w {seconds} {host} {port}"
        );
        let operation = Operation::moment("connect to", address)
            .within(time_limit.saturating_add(Duration::from_secs(10)));
        let output = match self.look(&script, operation).await {
            Ok(output) => output,
            Err(error) => return Answer::Untried(error.to_string()),
        };
        let (errors, last) = (String::from_utf8_lossy(&output.err), last_line(&output.err));
        match output.code {
            0 => Answer::Open,
            NO_TOOL => Answer::Untried("the host has neither bash nor nc to test it".to_owned()),
            _ if errors.contains("onnection refused") => Answer::Refused,
            _ if last.is_empty() => Answer::Silent(format!(
                "no answer within {}",
                text::words::span(time_limit)
            )),
            _ if SILENCE.iter().any(|message| errors.contains(message)) => Answer::Silent(last),
            _ => Answer::Untried(last),
        }
    }

    fn log_source(&self, path: &str) -> Box<dyn Source + Send> {
        Box::new(Copied::new(Arc::clone(&self.line), path))
    }
}

/// Returns whether a text only has characters of addresses and ports, so that a script needs no quotes.
fn is_address(text: &str) -> bool {
    text.chars()
        .all(|char| char.is_ascii_alphanumeric() || ".:_-%".contains(char))
}

/// Returns the maximum size of an answer with this many names.
fn room_for_names(limit: usize) -> usize {
    limit
        .saturating_add(3)
        .saturating_mul(ENTRY_BYTES)
        .min(LIST_BYTES_MAX)
}

/// Returns the maximum size of an answer with a file of this size.
fn room_for(len: u64) -> usize {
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
    let bytes = output.success()?;
    let (first, rest) = split_line(&bytes);
    let size = number(first).ok_or_else(|| operation.io("its answer has no number"))?;
    Ok((size, rest.to_vec()))
}
