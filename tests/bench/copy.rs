//! `copy_dir` between two ssh servers, compared with `ssh tar | ssh tar` and a sync.
//!
//! Both use connections that are already open, and pass the data through this machine. Only `copy_dir` also compares
//! the digest of every file. Target: at most twice the time.

use std::{error::Error, fs, process::Command, sync::Arc, time::Instant};

use crate::rig::{Rig, stub};
use actions::{Environment, Secrets, Sink, StopSignal, attempt, kinds::Files};
use session::{ActionRequest, AttemptId, EarlierOutputs, Outcome};

const FILES: usize = 10_000;
const FILE_BYTES: usize = 8_192;
const RUNS: usize = 5;
const PEER: &str = r#"on() { ssh -F "$0" -oControlMaster=auto -oControlPersist=20 -S "$0.%n" "$@"; }
on a "tar -C $1 -cf - ." | on b "mkdir $2 && tar -C $2 -xf - && sync -f $2""#;

pub fn run() -> Result<(), Box<dyn Error>> {
    let rig = Rig::start(2, "").ok_or("there is no sshd")?;
    let path = |name: &str| rig.dir.path().join(name).display().to_string();
    let mut bytes = vec![0; FILE_BYTES];
    for file in 0..FILES {
        let dir = path(&format!("from/{}", file % 10));
        fs::create_dir_all(&dir)?;
        fastrand::fill(&mut bytes);
        fs::write(format!("{dir}/{file}"), &bytes)?;
    }
    let runtime = driver::runtime()?;
    let _entered = runtime.enter();
    let env = Environment::with_stub(
        Arc::new(rig.inventory("")),
        Secrets::default(),
        Some(stub()),
    );
    let mut ratios = Vec::new();
    // The first run opens the connections, and does not count.
    for run in 0..=RUNS {
        let began = Instant::now();
        let peer = Command::new("sh")
            .args(["-c", PEER])
            .arg(&rig.config)
            .args([path("from"), path(&format!("tar-{run}"))])
            .status()?;
        let (theirs, began) = (began.elapsed(), Instant::now());
        let copy = Files::CopyDir {
            from: path("from").as_str().into(),
            from_host: Some("a".into()),
            to: path(&format!("to-{run}")).as_str().into(),
            keep_owners: true,
        };
        let request = ActionRequest {
            attempt: AttemptId(1),
            step: "copy".into(),
            host: "b".into(),
            kind: copy.into(),
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: 600_000,
        };
        let outcome =
            runtime.block_on(attempt(&env, &request, &Sink::none(), &StopSignal::never()));
        let ours = began.elapsed();
        if !peer.success() || !matches!(outcome, Outcome::Done(_)) {
            return Err(format!("tar: {peer}; copy_dir: {outcome:?}").into());
        }
        println!("run {run}: tar {theirs:.2?}, copy_dir {ours:.2?}");
        ratios.extend((run > 0).then(|| ours.div_duration_f64(theirs)));
    }
    ratios.sort_by(f64::total_cmp);
    println!(
        "median of {RUNS}: {:.2} times tar (aim at most 2)",
        ratios.get(RUNS / 2).ok_or("nothing was measured")?
    );
    Ok(())
}
