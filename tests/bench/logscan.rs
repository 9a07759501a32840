//! How fast a scheduler's log is scanned with all patterns, compared with a search tool that gets
//! the same patterns.
//!
//! The benchmark repeats the recorded logs of real schedulers until it has `FIRSTLIGHT_BENCH_MB`
//! megabytes (default 512). The baseline is `rg`, or `grep -E` in the C locale if `rg` is missing;
//! it counts the lines that match any pattern. Both read the same file from the page cache, in turns.

use std::{
    error::Error,
    fmt::Write as _,
    fs::File,
    io::{Read as _, Write as _},
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use logs::logscan::{LogClock, LogScan, PatternTable, Scanner};

const MB: u64 = 512;
const RUNS: usize = 5;
/// 2026-11-22 23:00 UTC.
const NOW_MS: i64 = 1_795_388_400_000;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

pub fn run() -> Result<()> {
    let mb = std::env::var("FIRSTLIGHT_BENCH_MB")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(MB);
    let dir = tempfile::tempdir()?;
    let log = dir.path().join("scheduler.log");
    let bytes = make(&log, mb << 20)?;
    let patterns = dir.path().join("patterns");
    std::fs::write(&patterns, alternation())?;
    println!("made {} MB in {}", bytes >> 20, log.display());
    let peer = ["rg", "grep"]
        .into_iter()
        .find(|name| Command::new(name).arg("--version").output().is_ok());
    let rate = |took: Duration| (bytes >> 20) as f64 / took.as_secs_f64();
    let mut ratios = Vec::new();
    for run in 1..=RUNS {
        let (scan, ours) = timed(|| scan(&log));
        let scan = scan?;
        print!(
            "run {run}: scan {ours:.2?} ({:.0} MB/s), {} lines, {} known",
            rate(ours),
            scan.lines,
            scan.matched
        );
        if let Some(peer) = peer {
            let (count, theirs) = timed(|| search(peer, &patterns, &log));
            let ratio = ours.as_secs_f64() / theirs.as_secs_f64();
            print!(
                "; {peer} {theirs:.2?} ({:.0} MB/s), {} lines; ratio {ratio:.2}",
                rate(theirs),
                count?
            );
            ratios.push(ratio);
        }
        println!();
    }
    ratios.sort_by(f64::total_cmp);
    match (peer, ratios.get(ratios.len() / 2)) {
        (Some(peer), Some(middle)) => {
            println!(
                "median ratio of {RUNS} alternating runs to {peer}: {middle:.2} (aim at most 1)"
            );
        }
        _ => eprintln!("NOT MEASURED BESIDE A SEARCH: neither rg nor grep is here."),
    }
    if peer == Some("grep") {
        eprintln!(
            "NOT MEASURED BESIDE RIPGREP: rg is not here, and grep does not tell whether the aim is met."
        );
    }
    Ok(())
}

fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let start = Instant::now();
    let done = work();
    (done, start.elapsed())
}

/// The patterns as one regular expression per line, in a form that both programs accept.
fn alternation() -> String {
    let mut out = String::new();
    for pattern in PatternTable::built_in().patterns() {
        let mut rest = pattern.text.as_str();
        if let Some(after) = rest.strip_prefix("{}") {
            rest = after;
        }
        rest = rest.strip_suffix("{}").unwrap_or(rest);
        let escape = |text: &str| {
            let special = |letter: char| {
                if r"\.+*?()|[]{}^$".contains(letter) {
                    format!("\\{letter}")
                } else {
                    letter.to_string()
                }
            };
            text.chars().map(special).collect::<String>()
        };
        let parts: Vec<String> = rest
            .split("{}")
            .map(|part| {
                part.split("{status}")
                    .map(escape)
                    .collect::<Vec<_>>()
                    .join("(VOTING|RECOVERING|STARTING|EMPTY)")
            })
            .collect();
        let _ = writeln!(out, "{}", parts.join(".*"));
    }
    out
}

fn make(path: &Path, size: u64) -> Result<u64> {
    let packed: &[u8] = include_bytes!("../data/logscan/logs.pack.gz");
    let mut pack = Vec::new();
    flate2::read::GzDecoder::new(packed).read_to_end(&mut pack)?;
    // Each file in the pack follows a line with its name.
    let lines = pack.split_inclusive(|byte| *byte == b'\n');
    let logs: Vec<u8> = lines
        .filter(|line| !line.starts_with(b"@ "))
        .flatten()
        .copied()
        .collect();
    let mut out = File::create(path)?;
    let copies = size.div_ceil(logs.len() as u64);
    for _ in 0..copies {
        out.write_all(&logs)?;
    }
    Ok(copies * logs.len() as u64)
}

fn scan(path: &Path) -> Result<LogScan> {
    let mut scanner = Scanner::new(LogClock::fixed(NOW_MS, 0));
    let mut file = File::open(path)?;
    let mut bytes = vec![0; 256 * 1024];
    loop {
        let count = file.read(&mut bytes)?;
        if count == 0 {
            return Ok(scanner.finish());
        }
        scanner.feed(bytes.get(..count).unwrap_or_default());
    }
}

fn search(peer: &str, patterns: &Path, log: &Path) -> Result<u64> {
    let mut command = Command::new(peer);
    if peer == "grep" {
        command.arg("-E").env("LC_ALL", "C");
    } else {
        command.args(["--no-config", "--no-unicode"]);
    }
    let out = command
        .arg("-c")
        .arg("-f")
        .arg(patterns)
        .arg(log)
        .stdin(Stdio::null())
        .output()?;
    Ok(String::from_utf8(out.stdout)?.trim().parse()?)
}
