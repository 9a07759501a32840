//! Streams a directory from one host to another with tar.
//!
//! The files arrive in a private directory inside the target, which is on its file system also for a mount point. They
//! move into place only after the caller has compared them with the source.

use tokio::io::AsyncRead;

use super::{
    LOST_AND_FOUND, ShellHost,
    files::{attribute_words, script_reader},
    runner::{Operation, ScriptInput},
    scripts::{EMPTY_WORD, call},
    syntax::quote_path,
};
use crate::{Attributes, Result, transport::ScriptReader};

/// The name of the private directory.
pub const STAGING_DIR: &str = ".copy.firstlight-tmp";

/// Returns where the files for a target directory arrive.
pub fn staged_path(target: &str) -> String {
    format!("{target}/{STAGING_DIR}/new")
}

/// The tar that both hosts have.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Tar {
    /// It keeps the holes of sparse files, and the extended attributes `user.*`.
    Gnu,
    Basic,
}

impl Tar {
    fn options(self) -> &'static str {
        match self {
            Self::Gnu => "--sparse --xattrs",
            Self::Basic => "",
        }
    }
}

impl ShellHost {
    /// Returns the contents of a directory as a tar stream. Some builds of busybox cannot exclude anything, so
    /// [`Self::unpack`] removes the same names again.
    pub async fn pack(&self, path: &str, tar: Tar) -> Result<ScriptReader> {
        let script = format!(
            "tool tar; unset TAR_OPTIONS; cd -- {} || exit 1; x='--exclude=./{LOST_AND_FOUND} --exclude=./{STAGING_DIR}'\n\
             tar -cf /dev/null $x /dev/null 2> /dev/null || x=; echo; tar {} -cf - $x .",
            quote_path(path)?,
            tar.options()
        );
        script_reader(&*self.transport, &script, path).await
    }

    /// Unpacks a stream at [`staged_path`]. With an `owner`, the files get its user and group as far as this account may
    /// give them away, and no bits that would lend its rights. Otherwise they keep the names of theirs.
    pub async fn unpack(
        &self,
        target: &str,
        archive: &mut (dyn AsyncRead + Send + Unpin),
        owner: Option<Attributes>,
        tar: Tar,
    ) -> Result<()> {
        let owner = owner.map(|Attributes { uid, gid, .. }| format!("{uid}:{gid}"));
        let script = call(
            include_str!("scripts/unpack.sh"),
            &[
                &quote_path(target)?,
                STAGING_DIR,
                owner.as_deref().unwrap_or(EMPTY_WORD),
                tar.options(),
            ],
        );
        let operation = Operation::short("write", target).with_timeout(std::time::Duration::MAX);
        self.change_with_input(&script, operation, ScriptInput::Stream(archive))
            .await?
            .into_stdout()
            .map(drop)
    }

    /// Moves the unpacked files into the target, which gets `attributes` if there are any. Equal files stay as they
    /// are, and no file is replaced.
    pub async fn publish(&self, target: &str, attributes: Option<Attributes>) -> Result<()> {
        let script = call(
            include_str!("scripts/publish.sh"),
            &[
                &quote_path(&staged_path(target))?,
                &quote_path(target)?,
                &attributes.as_ref().map_or_default(attribute_words),
            ],
        );
        self.change(
            &script,
            Operation::short("write", target).with_long_timeout(),
        )
        .await
        .map(drop)
    }
}
