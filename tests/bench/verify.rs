//! How long `backup verify` takes for a real backup of 20,000 tasks, and how much memory it needs for a million.
//!
//! The peer is `openssl dgst -sha256`, which does a part of the same work. Aims: twice its time, and 150 MB.

use std::{
    fs::File,
    io::{BufWriter, Write as _},
    path::Path,
    process::{Command, Stdio},
    time::Instant,
};

use crate::{
    made::{Size, write_backup},
    pty::Result,
    replay::measure,
    replog::middle,
};

const REAL: &[u8] = include_bytes!("../data/aurora/backups/scheduler-backup-2026-11-22-16-22.gz");
const RUNS: usize = 21;
const TASKS: u64 = 1_000_000;
const MB_AIM: f64 = 150.0;

pub fn run() -> Result<()> {
    let temp = tempfile::tempdir()?;
    let dir = temp.path();
    std::io::copy(
        &mut flate2::read::GzDecoder::new(REAL),
        &mut File::create(dir.join("real"))?,
    )?;
    let (mut times, mut ratios) = (Vec::new(), Vec::new());
    for _ in 0..RUNS {
        let ours = seconds(
            dir,
            env!("CARGO_BIN_EXE_firstlight"),
            ["backup", "verify", "real"],
        )?;
        ratios.push(ours / seconds(dir, "openssl", ["dgst", "-sha256", "real"])?);
        times.push(ours);
    }
    println!(
        "20,000 real tasks: {:.3} s, {:.2} times openssl (aim: 2)",
        middle(times),
        middle(ratios)
    );
    let mut file = BufWriter::new(File::create(dir.join("large"))?);
    write_backup(&mut file, Size::of_tasks(TASKS))?;
    file.flush()?;
    let (seconds, mb) = measure(dir, "backup verify large")?;
    println!("a million generated tasks: {seconds:.2} s, {mb:.0} MB (aim: {MB_AIM})");
    if mb > MB_AIM {
        return Err("backup verify needs too much memory".into());
    }
    Ok(())
}

fn seconds(dir: &Path, program: &str, args: [&str; 3]) -> Result<f64> {
    let begun = Instant::now();
    let status = Command::new(program)
        .args(args)
        .current_dir(dir)
        .stdout(Stdio::null())
        .status()?;
    if !status.success() {
        return Err(format!("{program} has failed").into());
    }
    Ok(begun.elapsed().as_secs_f64())
}
