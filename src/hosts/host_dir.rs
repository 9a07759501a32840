//! A directory on a host: the path that names it, its real place, and its neighbours.

use std::time::Duration;

use runbook::kind::file_name;

use crate::{
    DiscardOutput, Host, HostError, PathKind, ProgramEnd, Result, Run, Stat, StopSignal, parent_dir,
};

/// Part of the name of every directory that was moved away, and of its files.
pub(crate) const ASIDE_INFIX: &str = ".aside-";
const FOLLOW_TIMEOUT: Duration = Duration::from_mins(1);

/// A directory, which need not exist. Changes use its real place, so a link to it stays a link.
#[derive(Debug, Clone)]
pub struct HostDir {
    named: String,
    real: String,
    stat: Option<Stat>,
}

impl HostDir {
    /// Follows the path if it is a symbolic link. Links above it do no harm, and stay in the path.
    pub async fn find(host: &dyn Host, path: &str) -> Result<Self> {
        let named = without_final_slash(path).to_owned();
        let mut real = named.clone();
        let mut stat = host.stat(&named).await?;
        if stat
            .as_ref()
            .is_some_and(|stat| stat.kind == PathKind::Link)
        {
            real = link_target(host, &named).await?;
            stat = host.stat(&real).await?;
        }
        Ok(Self { named, real, stat })
    }

    pub fn real(&self) -> &str {
        &self.real
    }

    pub fn is_linked(&self) -> bool {
        self.named != self.real
    }

    /// What was at the real place when it was found.
    pub fn stat(&self) -> Option<&Stat> {
        self.stat.as_ref()
    }

    /// The name for contents that it had, or will get. It stays in place if the contents of a mount point are moved.
    pub fn aside_name(&self, tag: &str) -> String {
        format!("{}{ASIDE_INFIX}{tag}", file_name(&self.real))
    }

    /// Where such names can be: next to it, or inside it if it is a mount point.
    pub fn aside_places(&self) -> [&str; 2] {
        [parent_dir(&self.real), &self.real]
    }

    /// A path with that name on its own file system.
    pub async fn aside(&self, host: &dyn Host, tag: &str) -> Result<String> {
        if self.stat.is_some() && host.is_mount_point(&self.real).await? {
            return Ok(format!("{}/{}", self.real, self.aside_name(tag)));
        }
        Ok(format!("{}{ASIDE_INFIX}{tag}", self.real))
    }

    /// A session plans a rename before it has seen the link. This returns the same name next to the real place.
    pub fn real_aside(&self, planned: &str) -> String {
        match planned.strip_prefix(&format!("{}{ASIDE_INFIX}", self.named)) {
            Some(tag) if !tag.contains(ASIDE_INFIX) => format!("{}{ASIDE_INFIX}{tag}", self.real),
            _ => planned.to_owned(),
        }
    }
}

/// As [`Host::stat`], but follows a link. The link's own owner and mode mean nothing.
pub async fn stat_target(host: &dyn Host, path: &str) -> Result<Option<Stat>> {
    Ok(HostDir::find(host, path).await?.stat)
}

/// The root directory keeps its slash.
pub fn without_final_slash(path: &str) -> &str {
    match path.trim_end_matches('/') {
        "" => path,
        trimmed => trimmed,
    }
}

async fn link_target(host: &dyn Host, link: &str) -> Result<String> {
    let run = Run::from_args(&["readlink", "-f", "--", link], FOLLOW_TIMEOUT);
    let ran = host
        .exec(&run, &DiscardOutput, &StopSignal::never())
        .await?;
    let target = str::from_utf8(&ran.stdout).unwrap_or_default();
    match target.strip_suffix('\n') {
        Some(target) if ran.end == ProgramEnd::Exited(0) => Ok(target.to_owned()),
        _ => Err(HostError::io(
            "follow the link",
            link,
            "`readlink -f` finds no target. Mount its disk, or create the directory that it names",
        )),
    }
}
