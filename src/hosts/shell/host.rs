//! Implements the host for a remote machine, with one script per method.

use std::{
    collections::BTreeSet,
    path::Path,
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _},
    sync::OnceCell,
    time::timeout,
};

use super::{
    ask::{Operation, ScriptOutput, ask, ask_together},
    claim, detached_scripts, exec, facts,
    helper::Helper,
    preconditions,
    source::Copied,
    table,
    text::{reading_script, script_on, word},
    write,
};
use crate::lock;
use crate::{
    Answer, Aside, Attributes, Claim, Entry, FileContent, Host, HostError, Identity, Output,
    Precondition, Proc, Ran, Replacement, Run, Site, Stat, Stop, Written, above, clean, disk,
    helper::Binary,
    identity::TEXT_BYTES_MAX,
    line::{Line, LocalLine},
    processes,
};
use runbook::model::HostName;
use text::directory::Source;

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
/// Reason if the answer to one of several questions is missing.
const ANSWER_MISSING: &str = "an answer is missing";
/// Messages for an address that does not answer; some firewalls cause them too.
const SILENCE: [&str; 2] = ["imed out", "o route to host"];
/// Maximum size of the list of locks.
const LOCKS_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum size of the list of mount points; a host with many containers has some thousand lines.
const MOUNTS_BYTES_MAX: usize = 4 * 1024 * 1024;

/// A machine that is controlled through its shell.
#[derive(Debug, Clone)]
pub struct ShellHost {
    pub(super) name: HostName,
    pub(super) line: Arc<dyn Line>,
    /// Whether the scripts run on this machine. Then they need not check which machine they are on.
    is_local: bool,
    own: Arc<OnceCell<Identity>>,
    /// Sessions of the programs that we currently run there, so that they are not taken for services.
    running: Arc<Mutex<BTreeSet<i32>>>,
    helper: Option<Arc<Helper>>,
    /// Conditions of the next change.
    still: Arc<Mutex<Vec<Precondition>>>,
}

impl ShellHost {
    /// Creates the host with its name in the inventory and its connection.
    pub fn new(name: HostName, line: Arc<dyn Line>) -> Self {
        Self {
            name,
            line,
            is_local: false,
            own: Arc::default(),
            running: Arc::default(),
            helper: None,
            still: Arc::default(),
        }
    }

    /// Creates the host for this machine; `stub` is the same as for [`LocalLine::new`].
    pub fn local(name: HostName, stub: Option<&Path>) -> Self {
        Self {
            is_local: true,
            ..Self::new(name, Arc::new(LocalLine::new(stub)))
        }
    }

    /// Allows a copy of Firstlight on the host.
    #[must_use]
    pub fn with_helper(mut self, binary: Arc<Binary>) -> Self {
        self.helper = Some(Arc::new(Helper::new(binary)));
        self
    }

    /// Returns the same host with conditions for its next change.
    #[must_use]
    pub fn with_preconditions(&self, still: Vec<Precondition>) -> Self {
        Self {
            still: Arc::new(Mutex::new(still)),
            ..self.clone()
        }
    }

    /// Tests the conditions of the next change, if no script makes it.
    pub async fn check_preconditions(&self) -> Result<(), HostError> {
        if self.preconditions().is_empty() {
            return Ok(());
        }
        let operation = Operation::moment("look at", "the conditions");
        self.change(":", &operation)
            .await?
            .success(&operation)
            .map(drop)
    }

    fn preconditions(&self) -> std::sync::MutexGuard<'_, Vec<Precondition>> {
        lock(&self.still)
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

    async fn look(&self, body: &str, operation: &Operation<'_>) -> Result<ScriptOutput, HostError> {
        ask(&*self.line, &reading_script(body), operation).await
    }

    /// Returns a script that only runs on the machine that answered first.
    pub(super) async fn checked_script(&self, body: &str) -> Result<String, HostError> {
        Ok(script_on(self.expected_machine().await?, body))
    }

    /// Does the same for a script that changes something. The first such script also tests the conditions.
    pub(super) async fn change_script(&self, body: &str) -> Result<String, HostError> {
        let own = self.expected_machine().await?;
        let relied = std::mem::take(&mut *self.preconditions());
        Ok(script_on(
            own,
            &format!("{}{body}", preconditions::script(&relied)?),
        ))
    }

    async fn change(
        &self,
        body: &str,
        operation: &Operation<'_>,
    ) -> Result<ScriptOutput, HostError> {
        let script = self.change_script(body).await?;
        ask(&*self.line, &script, operation).await
    }

    /// Deletes the files about a session's programs. Returns the programs that still run, whose files are kept,
    /// or why nothing was done.
    pub async fn clear(&self, session: &str) -> Vec<String> {
        let name = &self.name;
        let operation = Operation {
            within: CLEAR_MAX,
            ..Operation::moment("clear", "what is kept of programs")
        };
        let said = async {
            self.change(&detached_scripts::clear(session)?, &operation)
                .await?
                .success(&operation)
        };
        match timeout(CLEAR_MAX, said).await {
            Ok(Ok(said)) => {
                let lines = clean::lines(&said, LEFT_LINES);
                lines
                    .into_iter()
                    .map(|line| {
                        format!("{name}: a program of this session is still running there: {line}")
                    })
                    .collect()
            }
            Ok(Err(error)) => vec![format!(
                "{name}: files of this session may still be there: {error}"
            )],
            Err(_) => vec![format!(
                "{name}: files of this session may still be there: the host does not answer"
            )],
        }
    }

    /// Returns other sessions that recently started something there and have not ended.
    pub async fn others(&self, session: &str) -> Result<BTreeSet<String>, HostError> {
        let operation = Operation {
            within: CLEAR_MAX,
            ..Operation::moment("look for", "other sessions")
        };
        let said = self
            .look(&detached_scripts::others(session)?, &operation)
            .await?
            .success(&operation)?;
        Ok(clean::lines(&said, LINES_MAX).into_iter().collect())
    }

    /// Returns the machine on which a script may run; `None` if it needs no check.
    async fn expected_machine(&self) -> Result<Option<&Identity>, HostError> {
        if self.is_local {
            return Ok(None);
        }
        self.known_identity().await.map(Some)
    }

    /// Returns the identity of the machine, which is only read once.
    async fn known_identity(&self) -> Result<&Identity, HostError> {
        self.own.get_or_try_init(|| self.asked_identity()).await
    }

    /// Returns the identity of the machine, if it is known.
    pub fn machine(&self) -> Option<&Identity> {
        self.own.get()
    }

    async fn asked_identity(&self) -> Result<Identity, HostError> {
        let operation = Operation::moment("look at", "the machine's identity");
        let script = "first() { v=; [ -r \"$1\" ] && IFS= read -r v < \"$1\"; printf '%s\\n' \"$v\"; }\n\
                      first /proc/sys/kernel/hostname; first /etc/machine-id; first /proc/sys/kernel/random/boot_id; id -un";
        let said = self.look(script, &operation).await?.success(&operation)?;
        let text = String::from_utf8_lossy(&said).into_owned();
        let mut lines = text
            .lines()
            .map(|line| line.chars().take(TEXT_BYTES_MAX).collect::<String>());
        let mut next = || lines.next().unwrap_or_default();
        let found = Identity {
            host_name: next(),
            machine_id: next(),
            boot_id: next(),
            user: next(),
        };
        if found.host_name.is_empty() || found.user.is_empty() {
            let why = "it cannot be identified: it is not Linux, or /proc is missing".to_owned();
            return Err(operation.io(why));
        }
        Ok(found)
    }

    /// Parses the output of [`facts::walk_script`], up to a limit.
    fn parse_walk(
        said: ScriptOutput,
        operation: &Operation<'_>,
        limit: usize,
    ) -> Result<Vec<Entry>, HostError> {
        // Files that disappear in the meantime are skipped; find reports them and continues.
        let vanished = String::from_utf8_lossy(&said.err)
            .lines()
            .all(|line| line.contains("No such file"));
        if said.code != 0 && (said.out.is_empty() || !vanished) {
            return Err(said.failure(operation));
        }
        let mut found =
            facts::read(&said.out, limit.saturating_add(1)).map_err(|why| operation.io(why))?;
        found.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(found)
    }

    /// Parses the output of [`facts::list_script`].
    fn parse_names(
        said: ScriptOutput,
        operation: &Operation<'_>,
        limit: usize,
    ) -> Result<Vec<Entry>, HostError> {
        let found = Self::parse_walk(said, operation, limit)?;
        if found.len() > limit {
            Err(facts::too_many(operation.path, limit))
        } else {
            Ok(found)
        }
    }

    /// Parses the output of [`facts::tree_script`].
    fn parse_tree(
        said: ScriptOutput,
        operation: &Operation<'_>,
        limit: usize,
        digested: u64,
    ) -> Result<Vec<Entry>, HostError> {
        let mut found = Self::parse_walk(said, operation, limit.saturating_add(1))?;
        // For a directory, only its contents are returned; for anything else, itself.
        if found
            .first()
            .is_some_and(|top| top.name.is_empty() && top.stat.kind == disk::FileKind::Directory)
        {
            found.remove(0);
        }
        let missing =
            |entry: &&Entry| entry.stat.kind == disk::FileKind::File && entry.sha256.is_none();
        let digests = digested > 0 && disk::bytes_of(&found) <= digested;
        if let Some(entry) = found.iter().find(missing).filter(|_| digests) {
            return Err(HostError::NotFound(format!(
                "{}/{}",
                operation.path, entry.name
            )));
        }
        if found.len() > limit {
            Err(facts::too_many(operation.path, limit))
        } else {
            Ok(found)
        }
    }

    /// Parses the output of [`facts::stat_script`].
    fn parse_stat(said: ScriptOutput, path: &str) -> Result<Option<Stat>, HostError> {
        let operation = Operation::moment("look at", path);
        if said.code != 0 {
            return match said.failure(&operation) {
                HostError::NotFound(_) => Ok(None),
                HostError::Io { why, .. } if why.contains("Not a directory") => Ok(None),
                error => Err(error),
            };
        }
        let found = facts::read(&said.out, 1).map_err(|why| operation.io(why))?;
        Ok(found.into_iter().next().map(|entry| entry.stat))
    }

    /// Parses the output of [`write::whole_script`].
    fn parse_content(
        said: ScriptOutput,
        operation: &Operation<'_>,
        limit: u64,
    ) -> Result<Vec<u8>, HostError> {
        let (len, bytes) = Self::split_first_number(said.success(operation)?, operation)?;
        if bytes.len() as u64 > limit {
            return Err(HostError::TooLarge {
                path: operation.path.to_owned(),
                len: len.max(bytes.len() as u64),
                limit,
            });
        }
        Ok(bytes)
    }

    /// Splits an answer into the number in its first line and the rest.
    fn split_first_number(
        bytes: Vec<u8>,
        operation: &Operation<'_>,
    ) -> Result<(u64, Vec<u8>), HostError> {
        let line_end = bytes
            .iter()
            .position(|byte| *byte == b'\n')
            .unwrap_or(bytes.len());
        let number = bytes
            .get(..line_end)
            .and_then(|line| std::str::from_utf8(line).ok()?.trim().parse().ok());
        let Some(number) = number else {
            let why = "its answer has no number".to_owned();
            return Err(operation.io(why));
        };
        Ok((
            number,
            bytes.get(line_end + 1..).unwrap_or_default().to_vec(),
        ))
    }
}

#[async_trait]
impl Host for ShellHost {
    fn name(&self) -> &HostName {
        &self.name
    }

    async fn identity(&self) -> Result<Identity, HostError> {
        self.known_identity().await.cloned()
    }

    fn guarded(&self, still: Vec<Precondition>) -> Option<Arc<dyn Host>> {
        Some(Arc::new(self.with_preconditions(still)))
    }

    async fn exec(&self, run: &Run, output: &dyn Output, stop: &Stop) -> Result<Ran, HostError> {
        exec::run(self, run, output, stop).await
    }

    async fn ask_helper(
        &self,
        question: &[u8],
        within: Duration,
        output: &dyn Output,
        stop: &Stop,
    ) -> Result<Option<Vec<u8>>, HostError> {
        match &self.helper {
            Some(helper) => helper.ask(self, question, within, output, stop).await,
            None => Ok(None),
        }
    }

    async fn read_file(&self, path: &str, limit: u64) -> Result<Vec<u8>, HostError> {
        let operation = Operation::moment("read", path).at_most(room_for(limit));
        let said = self
            .look(&write::whole_script(&word(path)?, limit), &operation)
            .await?;
        Self::parse_content(said, &operation, limit)
    }

    async fn read_files(
        &self,
        paths: &[&str],
        limit: u64,
    ) -> Result<Vec<Option<FileContent>>, HostError> {
        let mut looks = Vec::new();
        for path in paths {
            let p = word(path)?;
            looks.extend([
                facts::stat_target_script(&p),
                write::whole_script(&p, limit),
            ]);
        }
        let room = room_for(limit)
            .saturating_add(ENTRY_BYTES)
            .saturating_mul(paths.len());
        let together =
            Operation::moment("read", paths.first().copied().unwrap_or_default()).at_most(room);
        let mut said = ask_together(&*self.line, &looks, &together)
            .await?
            .into_iter();
        let mut found = Vec::new();
        for path in paths {
            let (Some(facts), Some(content)) = (said.next(), said.next()) else {
                break;
            };
            found.push(match Self::parse_stat(facts, path)? {
                Some(stat) => Some(FileContent {
                    stat,
                    bytes: Self::parse_content(content, &Operation::moment("read", path), limit)?,
                }),
                None => None,
            });
        }
        Ok(found)
    }

    async fn read_end(&self, path: &str, limit: u64) -> Result<Vec<u8>, HostError> {
        let operation = Operation::moment("read", path).at_most(room_for(limit));
        let p = word(path)?;
        let script = format!(
            "regular {p}; s=$(size {p}) || exit 1; printf '%s\\n' \"$s\"; \
             if [ \"$s\" -gt {limit} ]; then tail -c {limit} < {p}; else head -c {limit} < {p}; fi"
        );
        let (len, mut bytes) = Self::split_first_number(
            self.look(&script, &operation).await?.success(&operation)?,
            &operation,
        )?;
        if len > limit {
            disk::remove_first_line(&mut bytes);
        }
        Ok(bytes)
    }

    async fn reader(&self, path: &str) -> Result<Box<dyn AsyncRead + Send + Unpin>, HostError> {
        let p = word(path)?;
        let script = reading_script(&write::read_script(&p));
        let operation = Operation::moment("read", path);
        write::reader(&*self.line, &script, &operation).await
    }

    async fn write_atomic(
        &self,
        path: &str,
        from: &mut (dyn AsyncRead + Send + Unpin),
        like: &Attributes,
        sha256: Option<&str>,
    ) -> Result<Written, HostError> {
        write::atomic(self, path, from, like, sha256).await
    }

    async fn replace(&self, path: &str, change: &Replacement<'_>) -> Result<(), HostError> {
        write::replace(self, path, change).await
    }

    async fn stat(&self, path: &str) -> Result<Option<Stat>, HostError> {
        let operation = Operation::moment("look at", path);
        Self::parse_stat(
            self.look(&facts::stat_script(&word(path)?), &operation)
                .await?,
            path,
        )
    }

    async fn list(&self, path: &str, limit: usize) -> Result<Vec<Entry>, HostError> {
        let operation = Operation::moment("list", path).at_most(room_for_names(limit));
        Self::parse_names(
            self.look(&facts::list_script(&word(path)?), &operation)
                .await?,
            &operation,
            limit,
        )
    }

    async fn tree(&self, path: &str, limit: usize, digested: u64) -> Result<Vec<Entry>, HostError> {
        let operation = Operation::moment("list", path)
            .long()
            .at_most(room_for_names(limit));
        Self::parse_tree(
            self.look(&facts::tree_script(&word(path)?, digested), &operation)
                .await?,
            &operation,
            limit,
            digested,
        )
    }

    async fn survey(
        &self,
        path: &str,
        to: &str,
        limit: usize,
        digested: u64,
    ) -> Result<Site, HostError> {
        let (p, t, beside) = (word(path)?, word(to)?, word(above(path))?);
        let looks = [
            facts::stat_script(&p),
            facts::tree_script(&p, digested),
            facts::stat_script(&t),
            facts::list_script(&beside),
            facts::mount_points_script(&p),
        ];
        let room = room_for_names(limit).saturating_mul(2) + MOUNTS_BYTES_MAX;
        let operation = Operation::moment("list", path).long().at_most(room);
        let said = ask_together(&*self.line, &looks, &operation).await?;
        let Ok([found, entries, target, names, mounts]) = <[ScriptOutput; 5]>::try_from(said)
        else {
            return Err(operation.io(ANSWER_MISSING.to_owned()));
        };
        let found = Self::parse_stat(found, path)?;
        let entries = if found.is_some() {
            Self::parse_tree(entries, &operation, limit, digested)?
        } else {
            Vec::new()
        };
        let target = Self::parse_stat(target, to)?;
        let is_mount_point = facts::is_mount_point(&mounts.success(&operation)?);
        let beside = Self::parse_names(names, &operation, limit).unwrap_or_default();
        Ok(Site {
            found,
            entries,
            target,
            beside,
            is_mount_point,
        })
    }

    async fn is_mount_point(&self, path: &str) -> Result<bool, HostError> {
        let operation = Operation::moment("look at", path).at_most(MOUNTS_BYTES_MAX);
        let said = self
            .look(&facts::mount_points_script(&word(path)?), &operation)
            .await?;
        Ok(facts::is_mount_point(&said.success(&operation)?))
    }

    async fn rename(&self, from: &str, to: &str) -> Result<(), HostError> {
        disk::guard(Path::new(from))?;
        disk::guard(Path::new(to))?;
        let (from, to) = (from.trim_end_matches('/'), to.trim_end_matches('/'));
        let script = write::rename_script(&word(from)?, &word(to)?, [""; 2]);
        let operation = Operation::moment("rename", from);
        write::renamed(self.change(&script, &operation).await?, &operation, to)
    }

    async fn set_aside(&self, path: &str, aside: &Aside<'_>) -> Result<(), HostError> {
        write::set_aside(self, path, aside).await
    }

    async fn put_back(
        &self,
        from: &str,
        to: &str,
        aside: &str,
        manifest: &str,
    ) -> Result<bool, HostError> {
        write::put_back(self, from, to, [aside, manifest]).await
    }

    async fn remove(&self, path: &str) -> Result<bool, HostError> {
        disk::guard(Path::new(path))?;
        let path = path.trim_end_matches('/');
        let operation = Operation::moment("remove", path).long();
        let said = self
            .change(&write::remove_script(&word(path)?), &operation)
            .await?;
        Ok(said.success(&operation)?.starts_with(b"removed"))
    }

    async fn make_dir(&self, path: &str, like: &Attributes) -> Result<(), HostError> {
        let operation = Operation::moment("make directory", path);
        let p = word(path.trim_end_matches('/'))?;
        let script = format!(
            "p={p}\n( umask 077; mkdir -- \"$p\" ) || exit 1\n{}\nsync_dir_of \"$p\"",
            write::give(like)
        );
        self.change(&format!("{}{script}", write::SYNC), &operation)
            .await?
            .success(&operation)
            .map(|_| ())
    }

    async fn take(&self, claim: &Claim, files: &[(String, String)]) -> Result<(), HostError> {
        claim::take(self, claim, files).await
    }

    async fn let_go(&self, claim: &Claim) -> Result<bool, HostError> {
        claim::let_go(self, claim).await
    }

    async fn append(&self, path: &str, at: u64, bytes: &[u8]) -> Result<(), HostError> {
        claim::append(self, path, at, bytes).await
    }

    async fn sha256(&self, path: &str) -> Result<String, HostError> {
        let operation = Operation::moment("read", path).long();
        let p = word(path)?;
        let said = self
            .look(
                &format!("tool sha256sum; regular {p}; sha256sum < {p}"),
                &operation,
            )
            .await?
            .success(&operation)?;
        let text = String::from_utf8_lossy(&said).into_owned();
        let digest = text.split(' ').next().unwrap_or_default();
        if digest.len() == 64 && digest.chars().all(|char| char.is_ascii_hexdigit()) {
            return Ok(digest.to_owned());
        }
        Err(operation.io("sha256sum printed no checksum".to_owned()))
    }

    async fn free_bytes(&self, path: &str) -> Result<u64, HostError> {
        let operation = Operation::moment("look at", path);
        // If stat cannot show file systems, df is used, which counts in blocks of 1024 bytes.
        let script = format!(
            "p={}\n[ -e \"$p\" ] || {{ ls -d -- \"$p\" > /dev/null; exit 1; }}\n\
             if f=$(stat -f -c '%a %S' -- \"$p\" 2> /dev/null); then printf '%s\\n' \"$f\"; else \
             f=$(df -Pk -- \"$p\") || exit 1; set -- $(printf '%s\\n' \"$f\" | tail -n 1); printf '%s 1024\\n' \"$4\"; fi",
            word(path)?
        );
        let said = self.look(&script, &operation).await?.success(&operation)?;
        let text = String::from_utf8_lossy(&said).into_owned();
        let mut numbers = text.split_ascii_whitespace().map(str::parse::<u64>);
        match (numbers.next(), numbers.next()) {
            (Some(Ok(blocks)), Some(Ok(bytes))) => Ok(blocks.saturating_mul(bytes)),
            _ => Err(operation.io("the free space is unknown".to_owned())),
        }
    }

    async fn processes(&self) -> Result<Vec<Proc>, HostError> {
        let operation = Operation::moment("look at", "/proc").at_most(PROCESSES_BYTES_MAX);
        // Read before the process list too, because a program may end in between.
        let before = self.running().clone();
        let said = self
            .look(table::SCRIPT, &operation)
            .await?
            .success(&operation)?;
        table::read(
            &said,
            &before.into_iter().chain(self.running().clone()).collect(),
        )
        .ok_or_else(|| {
            let why = "it does not show all processes".to_owned();
            operation.io(why)
        })
    }

    async fn lock_holder(&self, path: &str) -> Result<Option<i32>, HostError> {
        let operation = Operation::moment("look at the lock of", path).at_most(LOCKS_BYTES_MAX);
        let p = word(path)?;
        let looks = [
            facts::stat_script(&p),
            format!("readlink -f -- {p}"),
            "cat /proc/self/mountinfo /proc/locks".to_owned(),
        ];
        let said = ask_together(&*self.line, &looks, &operation).await?;
        let Ok([found, real, lists]) = <[ScriptOutput; 3]>::try_from(said) else {
            return Err(operation.io(ANSWER_MISSING.to_owned()));
        };
        let Some(found) = Self::parse_stat(found, path)? else {
            return Ok(None);
        };
        let (real, lists) = (real.success(&operation)?, lists.success(&operation)?);
        let (real, lists) = (
            String::from_utf8_lossy(&real),
            String::from_utf8_lossy(&lists),
        );
        let mounted = processes::mounted(&lists, real.trim_end_matches('\n'));
        Ok(processes::holder_in(
            &lists,
            found.inode,
            &[processes::numbers(found.device), mounted],
        ))
    }

    async fn connect(&self, at: &str, within: Duration) -> Answer {
        let parts = at
            .rsplit_once(':')
            .map(|(host, port)| (host.trim_matches(['[', ']']), port));
        let Some((host, port)) = parts
            .filter(|(host, port)| is_address(host) && is_address(port) && !host.starts_with('-'))
        else {
            return Answer::Untried(format!("{at:?} is not address:port"));
        };
        let seconds = within.as_secs().max(1);
        let script = format!(
            "t=; timeout -k 1 1 true 2> /dev/null && t='timeout -k 1 {seconds}'\n\
             if command -v bash > /dev/null; then $t bash -c ': 3<> \"/dev/tcp/$0/$1\"' {host} {port}; exit; fi\n\
             command -v nc > /dev/null || exit 90\n$t nc -z -v -w {seconds} {host} {port}"
        );
        let operation = Operation {
            within: within.saturating_add(Duration::from_secs(10)),
            ..Operation::moment("connect to", at)
        };
        match self.look(&script, &operation).await {
            Ok(ScriptOutput { code: 0, .. }) => Answer::Open,
            Ok(ScriptOutput {
                code: super::text::NO_TOOL,
                ..
            }) => Answer::Untried("the host has neither bash nor nc to test it".to_owned()),
            Ok(said) if String::from_utf8_lossy(&said.err).contains("onnection refused") => {
                Answer::Refused
            }
            Ok(said) if said.last_error().is_empty() => {
                Answer::Silent(format!("no answer within {}", ::text::words::span(within)))
            }
            Ok(said)
                if SILENCE
                    .iter()
                    .any(|words| String::from_utf8_lossy(&said.err).contains(words)) =>
            {
                Answer::Silent(said.last_error())
            }
            Ok(said) => Answer::Untried(said.last_error()),
            Err(error) => Answer::Untried(error.to_string()),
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

/// Reads the first line of a stream byte by byte, so that nothing after it is consumed.
pub(super) async fn first_line(
    from: &mut (dyn AsyncRead + Send + Unpin),
    limit: usize,
) -> Option<Vec<u8>> {
    let mut line = Vec::new();
    while line.len() < limit {
        match from.read_u8().await.ok()? {
            b'\n' => return Some(line),
            byte => line.push(byte),
        }
    }
    None
}
