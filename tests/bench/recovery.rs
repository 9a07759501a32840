//! A whole recovery of a large practice cluster, by both routes. Other builds of Firstlight can be named as peers.

use std::{
    env,
    error::Error,
    fs,
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
    time::Instant,
};

use practice::{Cluster, Options, Scenario};

const PROGRAM: &str = env!("CARGO_BIN_EXE_firstlight");
const ANSWERS: &str = include_str!("../../assets/practice/corrupt-log.answers.yaml");
const TICKS_PER_SECOND: f64 = 100.0;

pub fn run(peers: &[String]) -> Result<(), Box<dyn Error>> {
    let tasks = env::var("FIRSTLIGHT_BENCH_TASKS").map_or(Ok(10_000), |text| text.parse())?;
    let mut outages = Vec::new();
    let own = [(PROGRAM, "official"), (PROGRAM, "direct")];
    for (program, route) in own
        .into_iter()
        .chain(peers.iter().map(|peer| (peer.as_str(), "official")))
    {
        let dir = tempfile::tempdir()?;
        let cluster = Cluster::create(&Options {
            dir: Some(dir.path().join("cluster")),
            scenario: Scenario::CorruptLog,
            tasks: Some(tasks),
            speed: 300.0,
            zookeeper: false,
            ..Options::new(PROGRAM)
        })?;
        let inputs = format!(
            "kills_at_most: any\n  course: backup\n  pause_updates: \"no\"\n  route: {route}"
        );
        let answers = ANSWERS.replace("kills_at_most: 3", &inputs);
        fs::write(dir.path().join("answers.yaml"), answers)?;
        let mut command = Command::new(program);
        command.args("run aurora-restore-from-backup --cluster cluster/inventory.yaml --answers answers.yaml --verbose".split(' ')).current_dir(&dir).env("XDG_STATE_HOME", dir.path());
        cluster.start()?;
        let figures = measure(&mut command);
        cluster.down()?;
        let (outage, figures) = figures?;
        println!("{tasks} tasks, {program}, {route} route: {figures}");
        outages.push(outage);
    }
    if let [official, direct, ..] = outages[..] {
        println!(
            "the direct route has {:.2} times the outage",
            direct / official
        );
    }
    Ok(())
}

/// The outage lasts from the stop to the normal start.
fn measure(command: &mut Command) -> Result<(f64, String), Box<dyn Error>> {
    let mut child = command.stdout(Stdio::piped()).spawn()?;
    let (pid, mut marks, mut peak_kb) = (child.id(), Vec::new(), 0);
    let read = |file| fs::read_to_string(format!("/proc/{pid}/{file}"));
    for line in BufReader::new(child.stdout.take().ok_or("no output")?).lines() {
        if [
            "== Stop every scheduler",
            "== Start every scheduler normally",
        ]
        .contains(&line?.as_str())
        {
            let ticks: f64 = read("stat")?
                .split(' ')
                .skip(13)
                .take(2)
                .flat_map(str::parse::<f64>)
                .sum();
            marks.push((Instant::now(), ticks / TICKS_PER_SECOND));
        }
        let status = read("status")?;
        peak_kb = status
            .split_whitespace()
            .skip_while(|word| *word != "VmHWM:")
            .nth(1)
            .map_or(Ok(peak_kb), str::parse::<u64>)?;
    }
    match (child.wait()?.success(), &marks[..]) {
        (true, [(stop, before), (start, after)]) => Ok((
            (*start - *stop).as_secs_f64(),
            format!(
                "outage {:.0?}, CPU time in it {:.1} s, peak memory {} MB",
                *start - *stop,
                after - before,
                peak_kb / 1024
            ),
        )),
        _ => Err("the recovery did not succeed".into()),
    }
}
