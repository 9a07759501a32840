//! How fast a replica's directory of 250 MB in about a hundred tables is read and judged, and in how much memory.
//!
//! The benchmark fills a temporary directory with Aurora transactions of 4 KB each. A separate
//! process reads it, so that generating it is not measured. The whole inspection is measured: all
//! checksums, Mesos's records, a digest of every value, and a replay of every Aurora entry.
//! `FIRSTLIGHT_BENCH_MB` makes the directory smaller.
//!
//! The baseline is LevelDB opening and iterating over a copy, with checksums verified, in the same
//! run. It is the C++ library if `g++` and the headers (`libleveldb-dev`) are installed, otherwise
//! the `rusty-leveldb` crate; the output says which. Both are compared by CPU time, because
//! wall-clock time says little on a busy machine.
//!
//! Targets: faster than LevelDB, and under 50 MB of resident memory.

use std::{
    env,
    error::Error,
    fs,
    io::Write as _,
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, Instant},
};

use rustix::time::{ClockId, clock_gettime};

use aurora::{
    log_entry::{LogEntry, Op, Transaction},
    types::{ScheduledTask, TaskEvent},
};
use hosts::LocalDirectory;
use logs::replog::{
    ActionKind, DbWriter, FileChanges, LogAction, METADATA_KEY, MemoryDir, VotingStatus,
    encode_action, encode_key, encode_metadata, inspect,
};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const MEGABYTES: u64 = 250;
const VALUE_BYTES: usize = 4000;
const RUNS: usize = 5;
const MB_AIM: f64 = 50.0;

pub fn run(args: &[String]) -> Result<()> {
    if let [child, path] = args
        && child == "--child"
    {
        return measure(Path::new(path));
    }
    let megabytes = env::var("FIRSTLIGHT_BENCH_MB").map_or(Ok(MEGABYTES), |text| text.parse())?;
    let temp = tempfile::tempdir()?;
    let log = temp.path().join("log");
    let mut random = fastrand::Rng::with_seed(7);
    let positions = 1..=(megabytes << 20) / VALUE_BYTES as u64;
    let tables = write_log(
        &log,
        positions.map(|position| transaction(position, &mut random)),
    )?;
    println!(
        "made {} MB in {tables} tables, values of {VALUE_BYTES} bytes, in {}",
        size(&log)? >> 20,
        log.display()
    );
    let peer = peer(temp.path());
    let name = if peer.is_some() {
        "LevelDB (C++)"
    } else {
        "rusty-leveldb"
    };
    let (mut ratios, mut by_clock, mut peak) = (Vec::new(), Vec::new(), 0.0_f64);
    for run in 1..=RUNS {
        let out = Command::new(env::current_exe()?)
            .args(["replog", "--child"])
            .arg(&log)
            .output()?;
        let [clock, ours, mb] = figures(&out.stdout)?;
        let [their_clock, theirs] = run_peer(peer.as_deref(), &log, temp.path())?;
        println!(
            "run {run}: inspect {ours:.3} s of processor ({clock:.3} s by the clock), {name} open and iterate {theirs:.3} s ({their_clock:.3} s), ratio {:.2} ({:.2})",
            ours / theirs,
            clock / their_clock
        );
        peak = peak.max(mb);
        ratios.push(ours / theirs);
        by_clock.push(clock / their_clock);
    }
    let (ratio, by_clock) = (middle(ratios), middle(by_clock));
    println!(
        "median ratio of {RUNS} alternating runs: {ratio:.2} (aim under 1); by the clock {by_clock:.2}"
    );
    println!("peak resident memory: {peak:.1} MB (aim under {MB_AIM} MB)");
    if peer.is_none() {
        eprintln!(
            "NOT MEASURED BESIDE LEVELDB: its program does not build here (g++ and libleveldb-dev are needed)."
        );
        eprintln!(
            "The ratio above is to a slower reader in Rust and does not tell whether the aim is met."
        );
    }
    if peak > MB_AIM && !cfg!(debug_assertions) {
        return Err(format!("{peak:.1} MB are more than {MB_AIM}").into());
    }
    Ok(())
}

/// Bytes of all files.
fn size(dir: &Path) -> Result<u64> {
    fs::read_dir(dir)?.try_fold(0, |sum, entry| Ok(sum + entry?.metadata()?.len()))
}

fn apply(dir: &Path, changes: FileChanges) -> Result<()> {
    for (name, bytes) in changes.write {
        fs::write(dir.join(name), bytes)?;
    }
    for name in changes.delete {
        fs::remove_file(dir.join(name))?;
    }
    Ok(())
}

/// Writes the directory and returns its number of tables.
pub fn write_log(dir: &Path, payloads: impl Iterator<Item = Vec<u8>>) -> Result<usize> {
    fs::create_dir(dir)?;
    let (mut writer, _, changes) =
        DbWriter::open(&MemoryDir::new("log", std::collections::BTreeMap::new()))?;
    apply(dir, changes)?;
    let voting = encode_metadata(VotingStatus::Voting, 1);
    let (name, bytes) = writer.append(&[(METADATA_KEY, Some(&voting))]);
    let mut open = fs::OpenOptions::new()
        .append(true)
        .create(true)
        .open(dir.join(name))?;
    open.write_all(&bytes)?;
    for (position, payload) in (1..).zip(payloads) {
        let kind = Some(ActionKind::Append {
            len: payload.len() as u64,
        });
        let action = LogAction {
            position,
            promised: 1,
            performed: Some(1),
            learned: Some(true),
            kind,
        };
        let value = encode_action(&action, &payload);

        let (_, bytes) = writer.append(&[(&encode_key(position), Some(&value))]);
        open.write_all(&bytes)?;
        if writer.is_full() {
            apply(dir, writer.flush_to_level(2))?;
            let log = fs::read_dir(dir)?.filter_map(|entry| Some(entry.ok()?.path()));
            let log = log
                .filter(|path| path.extension().is_some_and(|kind| kind == "log"))
                .max();
            open = fs::OpenOptions::new()
                .append(true)
                .open(log.ok_or("no log")?)?;
        }
    }
    let tables = fs::read_dir(dir)?.filter_map(|entry| Some(entry.ok()?.path()));
    Ok(tables
        .filter(|path| path.extension().is_some_and(|kind| kind == "ldb"))
        .count())
}

fn transaction(position: u64, random: &mut fastrand::Rng) -> Vec<u8> {
    let mut task = ScheduledTask::default();
    task.assigned_task.task_id = format!("www-data-prod-hello-{position}-{:032x}", random.u128(..));
    let message: String = (0..VALUE_BYTES).map(|_| random.alphanumeric()).collect();
    task.task_events = Some(vec![TaskEvent {
        timestamp_ms: 1,
        message: Some(message),
        ..TaskEvent::default()
    }]);
    LogEntry::Transaction(Transaction::from_ops(&[Op::SaveTasks(vec![task])])).encode()
}

/// Returns the wall-clock and CPU seconds that some work takes.
fn timed<T>(work: impl FnOnce() -> T) -> (T, [f64; 2]) {
    let busy = || Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default();
    let (begun, before) = (Instant::now(), busy());
    let done = work();
    (
        done,
        [
            begun.elapsed().as_secs_f64(),
            busy().saturating_sub(before).as_secs_f64(),
        ],
    )
}

/// Runs in the child process. Prints both times, and the peak resident memory in MB.
fn measure(path: &Path) -> Result<()> {
    let (inspection, [clock, processor]) = timed(|| inspect(&LocalDirectory::new(path)));
    let summary = &inspection.summary;
    if summary.content.transactions == 0 {
        return Err(format!("{:?}", summary.findings).into());
    }
    println!("{clock} {processor} {}", peak_mb(std::process::id())?);
    Ok(())
}

pub fn peak_mb(pid: u32) -> Result<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .ok_or("no VmHWM")?;
    let kilobytes: f64 = line.split_whitespace().next().ok_or("no figure")?.parse()?;
    Ok(kilobytes / 1024.0)
}

/// Compiles the C++ baseline, if this machine can.
fn peer(temp: &Path) -> Option<PathBuf> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/bench/leveldb_peer.cc");
    let program = temp.join("peer");
    let built = Command::new("g++")
        .args(["-O2", "-o"])
        .arg(&program)
        .arg(source)
        .arg("-lleveldb")
        .output()
        .ok()?;
    built.status.success().then_some(program)
}

/// Times the baseline on a fresh copy, because opening a directory changes it.
fn run_peer(peer: Option<&Path>, log: &Path, temp: &Path) -> Result<[f64; 2]> {
    let copy = temp.join("copy");
    fs::create_dir(&copy)?;
    for entry in fs::read_dir(log)? {
        let entry = entry?;
        fs::copy(entry.path(), copy.join(entry.file_name()))?;
    }
    let times = match peer {
        Some(program) => {
            let out = Command::new(program).arg(&copy).output()?;
            if !out.status.success() {
                return Err("the peer cannot read the directory".into());
            }
            figures(&out.stdout)?
        }
        None => rusty(&copy)?,
    };
    fs::remove_dir_all(&copy)?;
    Ok(times)
}

fn rusty(dir: &Path) -> Result<[f64; 2]> {
    use rusty_leveldb::LdbIterator as _;
    let (read, times) = timed(|| -> Result<()> {
        let mut db = rusty_leveldb::DB::open(dir, rusty_leveldb::Options::default())?;
        let mut entries = db.new_iter()?;
        while entries.next().is_some() {}
        Ok(())
    });
    read.map(|()| times)
}

/// Parses the first numbers of a line.
fn figures<const N: usize>(stdout: &[u8]) -> Result<[f64; N]> {
    let text = String::from_utf8_lossy(stdout);
    let words: Vec<f64> = text
        .split_whitespace()
        .take(N)
        .map(str::parse)
        .collect::<std::result::Result<_, _>>()?;
    words.try_into().map_err(|_| "a figure is missing".into())
}

pub fn middle(mut figures: Vec<f64>) -> f64 {
    figures.sort_by(f64::total_cmp);
    figures.get(figures.len() / 2).copied().unwrap_or(f64::NAN)
}
