//! `completions`: prints completions for a shell, generated from the definitions of the command line.

use clap_complete::{Shell, generate};

use super::help;
use driver::output::print_exact;

pub fn run(shell: Shell) -> anyhow::Result<()> {
    let mut out = Vec::new();
    generate(shell, &mut help::command(), "firstlight", &mut out);
    print_exact(&String::from_utf8_lossy(&out))
}
