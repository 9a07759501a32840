//! How long `backup replay` takes for 100,000 transactions over 200,000 tasks, and how much memory it needs.
//!
//! The baseline only reads the same files: `backup verify` and `log inspect`. Targets: three times their time, and 1 GB.

use std::{
    fs,
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use crate::{
    made::{Size, TAKEN_MS, write_backup},
    pty::Result,
    replog::{middle, peak_mb, write_log},
};
use aurora::{
    log_entry::{LogEntry, Op, Transaction},
    snapshot::decode_snapshot,
    types::TaskEvent,
};

const SIZE: Size = Size::of_tasks(200_000);
const TRANSACTIONS: u64 = 100_000;
const RUNS: usize = 5;
const MB_AIM: f64 = 1000.0;

pub fn run() -> Result<()> {
    let temp = tempfile::tempdir()?;
    let dir = temp.path();
    write_backup(&mut fs::File::create(dir.join("backup"))?, SIZE)?;
    write_log(&dir.join("log"), transactions()?)?;
    let (mut ratios, mut peak) = (Vec::new(), 0.0_f64);
    for run in 1..=RUNS {
        let reading = measure(dir, "backup verify backup")?.0 + measure(dir, "log inspect log")?.0;
        let (replay, mb) = measure(dir, "backup replay backup --log log --to new")?;
        fs::remove_file(dir.join("new")).map_err(|_| "the replay wrote no file")?;
        println!("run {run}: replay {replay:.2} s, verify and inspect {reading:.2} s");
        ratios.push(replay / reading);
        peak = peak.max(mb);
    }
    println!(
        "median ratio: {:.2} (aim: 3); peak resident memory: {peak:.0} MB (aim: {MB_AIM})",
        middle(ratios)
    );
    if peak > MB_AIM {
        return Err("the replay needs too much memory".into());
    }
    Ok(())
}

/// Each one saves a task of the backup with one more event.
fn transactions() -> Result<impl Iterator<Item = Vec<u8>>> {
    let mut bytes = Vec::new();
    write_backup(
        &mut bytes,
        Size {
            tasks: TRANSACTIONS,
            ..SIZE
        },
    )?;
    let tasks = decode_snapshot(&bytes)?
        .tasks
        .into_iter()
        .flat_map(|set| set.0);
    Ok(tasks.zip(TAKEN_MS + 1..).map(|(mut task, timestamp_ms)| {
        let event = TaskEvent {
            timestamp_ms,
            status: task.status,
            ..TaskEvent::default()
        };
        task.task_events.get_or_insert_default().push(event);
        LogEntry::Transaction(Transaction::from_ops(&[Op::SaveTasks(vec![task])])).encode()
    }))
}

/// Returns the seconds and the peak memory of a command.
pub fn measure(dir: &Path, args: &str) -> Result<(f64, f64)> {
    let begun = Instant::now();
    let mut child = Command::new(env!("CARGO_BIN_EXE_firstlight"))
        .args(args.split(' '))
        .current_dir(dir)
        .stdout(Stdio::null())
        .spawn()?;
    let mut peak = 0.0;
    while child.try_wait()?.is_none() {
        peak = peak_mb(child.id()).unwrap_or(peak);
        std::thread::sleep(Duration::from_millis(2));
    }
    Ok((begun.elapsed().as_secs_f64(), peak))
}
