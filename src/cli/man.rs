//! `man`: writes a man page for each command, generated from the definitions of the command line.

use std::path::Path;

use anyhow::Context as _;

use super::help;

pub fn run(dir: &Path) -> anyhow::Result<()> {
    std::fs::create_dir_all(dir).with_context(|| format!("creating {}", dir.display()))?;
    clap_mangen::generate_to(help::for_man(), dir)
        .with_context(|| format!("writing man pages into {}", dir.display()))
}
