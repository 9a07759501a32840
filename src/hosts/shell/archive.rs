//! Streams a directory from one host to another with tar.
//!
//! The files arrive in a private directory inside the target, which is on its file system also for a mount point. They
//! move into place only after the caller has compared them with the source.

use tokio::io::AsyncRead;

use super::{
    LOST_AND_FOUND, ShellHost,
    files::{OwnerRule, SYNC, attributes_script, script_reader},
    runner::{Operation, ScriptInput},
    syntax::{CHANGED, quote_path},
};
use crate::{Attributes, Result, transport::ScriptReader};

/// The name of the private directory.
pub const STAGING_DIR: &str = ".copy.firstlight-tmp";

/// Moves directories into `$0`. Only root can move one that it may not write in.
const MOVE_READ_ONLY: &str =
    r#"for d; do chmod u+w "$d" && mv -n -- "$d" "$0/" && chmod u-w "$0/${d##*/}" || exit; done"#;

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
        let give = owner.map_or(String::new(), |Attributes { uid, gid, .. }| format!(
            "find . -type f \\( -perm -4000 -o -perm -2000 \\) -exec chmod ug-s {{}} + || exit 1\n\
             if [ \"$(id -u)\" = 0 ]; then chown -hR {uid}:{gid} .; else chown -hR :{gid} . 2> /dev/null; :; fi"
        ));
        let script = format!(
            "tool tar; unset TAR_OPTIONS; cd -- {} && {{ find {STAGING_DIR} -type d -exec chmod u+w {{}} + 2> /dev/null; rm -rf {STAGING_DIR}; }} && mkdir -m 700 {STAGING_DIR} && cd {STAGING_DIR} && [ -O . ] || exit 1\n\
             mkdir new && cd new || exit 1\n\
             o=$(tar {} -xpf - 2>&1) || {{ printf '%s\\n' \"$o\" | grep -v 'time stamp' | head -n 1 >&2; exit 1; }}\n\
             rm -rf {LOST_AND_FOUND} {STAGING_DIR} || exit 1\n{give}",
            quote_path(target)?,
            tar.options()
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
        let script = format!(
            "{SYNC}p={}; s={}\n\
             there() {{ [ -e \"$1\" ] || [ -L \"$1\" ]; }}\n\
             merge() {{ chmod u+w \"$1\" || exit; for t in \"$2\"/* \"$2\"/.[!.]* \"$2\"/..?*; do f=$1/${{t##*/}}; there \"$t\" && there \"$f\" || continue\n\
             if [ -L \"$t\" ] || [ -L \"$f\" ]; then [ \"$(readlink -- \"$t\")\" = \"$(readlink -- \"$f\")\" ] && rm -f -- \"$f\" || exit {CHANGED}\n\
             elif [ -d \"$f\" ]; then ( merge \"$f\" \"$t\" ) || exit\n\
             else [ \"$(sha256sum < \"$f\")\" = \"$(sha256sum < \"$t\")\" ] && rm -f -- \"$f\" || exit {CHANGED}; fi; done\n\
             find \"$1\" -mindepth 1 -maxdepth 1 -type d ! -perm -200 -exec sh -c '{MOVE_READ_ONLY}' \"$2\" {{}} + || exit\n\
             find \"$1\" -mindepth 1 -maxdepth 1 -exec sh -c 'mv -n -- \"$@\" \"$0/\"' \"$2\" {{}} + && rmdir -- \"$1\"; }}\n\
             sync -f \"$s\" 2> /dev/null || sync\nmerge \"$s\" \"$p\" && rmdir -- \"${{s%/*}}\" || exit 1\n{}\nsync_file \"$p\"",
            quote_path(target)?,
            quote_path(&staged_path(target))?,
            attributes.map_or(String::new(), |attributes| attributes_script(
                &attributes,
                OwnerRule::Required
            )),
        );
        self.change(
            &script,
            Operation::short("write", target).with_long_timeout(),
        )
        .await
        .map(drop)
    }
}
