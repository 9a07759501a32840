//! `firstlight drill`: a practice cluster with a hidden fault, and a debrief at the end.
//!
//! A drill is a session on a practice cluster with one more file, `drill.json`. The fault is
//! secret until the session is over: the seed stands for it.

mod activity;
mod debrief;
mod fault;
mod hand_over;
mod list;
mod page;
mod participants;
mod reactions;
mod record;
mod report;
mod surprise;
#[cfg(test)]
mod tests;
mod watch;

use std::{
    fs,
    io::{Write as _, stderr},
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::Context as _;

use super::{
    args::bad_input,
    headless,
    locate::{self, RunbookSource},
    output::{ask, print, print_exact},
    page::Page,
    plain,
    practice_session::{
        asked_to_resume, close_replaced, open_on, resumable_on, scenario_answers, stopped_after,
        tell_if_left, with_its_cluster,
    },
    practice_system::RunningSystem,
    session::{Front, Ready, reopen, serve},
};
use crate::{exit::Exit, headless::Answers};
pub use activity::recorder;
use engine::{
    journal::{Sessions, Standing},
    system_clock,
};
use fault::{Fault, System, seed_for};
pub use hand_over::take_along;
pub use list::Format;
use practice::{Cluster, Options, Scenario, default_dir};
use record::{DEBRIEF, DrillRecord, DrillResult, FORMAT, Joined};
pub use report::story;
use runbook::{Mode, model::HostName};

use surprise::What;
pub use surprise::{is_surprises, load_surprises, new_surprises};
use watch::{DrillCluster, Watch, watch};

/// Longest wait of a check if there are surprises and no person: a dead host never answers.
const WITHOUT_PERSON_MAX: Duration = Duration::from_secs(100);

/// Options of `drill`.
#[derive(clap::Args)]
pub struct DrillArgs {
    /// `aurora`, `etcd`, or the directory of your own practice system.
    #[arg(default_value = "aurora", value_parser = System::parse)]
    system: System,
    /// Repeat the drill with this number. The page at the end of each drill shows it.
    #[arg(long)]
    seed: Option<u64>,
    /// Choose the fault instead of leaving it to chance; `firstlight practice --list` shows those of Aurora, and `practice etcd --list` those of etcd.
    #[arg(long)]
    scenario: Option<String>,
    /// The people who take part, separated by commas. Without it, you are asked.
    #[arg(long)]
    names: Option<String>,
    /// More things that go wrong: a file, or one of host-dies, helpful-colleague, damaged-backup, full-disk, next-person, bad-day
    /// and random.
    #[arg(long, value_name = "FILE|NAME")]
    surprises: Option<String>,
    /// Start nothing, and print a command for the trainee that does not name the fault.
    #[arg(long)]
    prepare: bool,
    /// Recover without a terminal, to try the drill out.
    #[arg(long)]
    headless: bool,
    /// Continue a drill whose session was killed by a surprise.
    #[arg(long, hide = true, value_name = "ID")]
    take_over: Option<String>,
    /// Start a new drill, even if the last one is unfinished.
    #[arg(long)]
    fresh: bool,
}

/// Runs `drill`.
pub fn drill(args: &DrillArgs) -> anyhow::Result<Exit> {
    let sessions = locate::sessions()?;
    let has_person = !args.headless && plain::has_person();
    if let Some(id) = &args.take_over {
        return take_over(&sessions, id, has_person);
    }
    let mut record = planned(args).map_err(|error| bad_input(format!("{error:#}")))?;
    if args.prepare {
        print(&format!("{}\n", record.command()))?;
        return Ok(Exit::Done);
    }
    let dir = place_of(&record.system)?;
    if !has_person && let Some(why) = surprise::needs_person(&record.surprises) {
        return Err(bad_input(why));
    }
    if !args.fresh
        && let Some(id) = unfinished(&sessions, &dir)?
    {
        if !has_person {
            return Err(bad_input(format!(
                "the drill {id} is not finished. Continue it with `firstlight resume {id}`, or start a new one with --fresh"
            )));
        }
        if asked_to_resume(&sessions, &id)? {
            let question = "Who continues? A name, or only [Enter] if it is the same person: ";
            join(&sessions, &id, question)?;
            return with_its_cluster(reopen(&sessions, &id)?, |session| {
                walk(&sessions, session, None)
            });
        }
    }
    record.names = welcome(args, &dir, has_person)?;
    let answers = (!has_person).then(|| answers(&record)).transpose()?;
    begin(&sessions, &record, dir, answers)
}

/// Chooses the seed and reads the surprises.
fn planned(args: &DrillArgs) -> anyhow::Result<DrillRecord> {
    let system = &args.system;
    let wanted = args
        .scenario
        .as_ref()
        .map(|name| Fault::named(system, name))
        .transpose()?;
    let seed = match args.seed {
        Some(seed) => seed,
        None => seed_for(system, wanted.as_ref())?,
    };
    let fault = Fault::of(system, seed)?;
    anyhow::ensure!(
        wanted.is_none_or(|wanted| wanted == fault),
        "the seed {seed} means another fault than --scenario: leave out one of them"
    );
    Ok(DrillRecord {
        format: FORMAT,
        system: system.clone(),
        seed,
        surprises_from: args.surprises.clone(),
        surprises: match &args.surprises {
            Some(from) => surprise::find(from, system, seed)?,
            None => Vec::new(),
        },
        ..DrillRecord::default()
    })
}

/// The directory of the cluster. It is the same for every fault, so that it reveals nothing.
fn place_of(system: &System) -> anyhow::Result<PathBuf> {
    match system.scripts() {
        Some(system) => system.place("drill-"),
        None => Ok(default_dir("drill")?),
    }
}

/// Finds the newest unfinished session on the cluster of an earlier drill.
fn unfinished(sessions: &Sessions, dir: &Path) -> anyhow::Result<Option<String>> {
    let (inventory, created_ms) = match (Cluster::open(dir), RunningSystem::open(dir)) {
        (Ok(cluster), _) => (cluster.inventory_path(), cluster.plan().created_ms),
        (_, Some(cluster)) => (cluster.inventory_path(), cluster.created_ms()),
        _ => return Ok(None),
    };
    resumable_on(sessions, &inventory, created_ms)
}

/// Explains the drill, and asks who takes part.
fn welcome(args: &DrillArgs, dir: &Path, has_person: bool) -> anyhow::Result<Vec<String>> {
    let mut page = Page::default();
    page.paragraph(
        "This is a drill on a practice cluster. Something may be broken: find out what, and recover the cluster. At the \
         end you see what it was, and how long each decision took.",
    );
    if args.system == System::Aurora {
        page.paragraph(
            "If you want a colleague in the data centre to switch a dead host on, type this in another terminal:",
        );
        let dir = dir.display().to_string();
        page.command(&[
            "firstlight",
            "practice",
            "machine",
            "on",
            "HOST",
            "--dir",
            &dir,
        ]);
    }
    write!(stderr(), "{}", page.text())?;
    match &args.names {
        Some(names) => Ok(split(names)),
        None if has_person => asked("Who takes part? Names with commas, or only [Enter]: "),
        None => Ok(Vec::new()),
    }
}

fn asked(question: &str) -> anyhow::Result<Vec<String>> {
    Ok(split(&ask(question)?.unwrap_or_default()))
}

fn split(names: &str) -> Vec<String> {
    let names = names.split(',').map(|name| text::clean::line(name.trim()));
    names.filter(|name| !name.is_empty()).collect()
}

/// Asks who continues a drill, so that the debrief can tell the people apart.
fn join(sessions: &Sessions, id: &str, question: &str) -> anyhow::Result<()> {
    let dir = sessions.dir(id)?;
    let names = asked(question)?;
    if let Some(mut record) = DrillRecord::read(dir.path())?
        && !names.is_empty()
    {
        record.joined.push(Joined {
            at_ms: system_clock().utc_ms,
            name: names.join(", "),
        });
        record.write(dir.path())?;
    }
    Ok(())
}

/// The answers for a drill without a person.
fn answers(record: &DrillRecord) -> anyhow::Result<Answers> {
    let system = &record.system;
    let (mut answers, course) = match record.fault()? {
        Fault::Aurora(Scenario::Healthy) => (
            scenario_answers(Scenario::CorruptLog)?,
            Some("do not restore"),
        ),
        Fault::Aurora(scenario) => (scenario_answers(scenario)?, None),
        // The other files are for practice with a known damage, and have another runbook or mode.
        Fault::Etcd(damage) if damage.name != "all-lost" => {
            let is_up = matches!(damage.name.as_str(), "healthy" | "lost-member");
            (
                system.needed_scripts()?.answers("lost-quorum")?,
                is_up.then_some("leave it"),
            )
        }
        Fault::Etcd(damage) | Fault::Own(damage) => {
            (system.needed_scripts()?.answers(&damage.name)?, None)
        }
    };
    if let Some(course) = course {
        answers.inputs.insert("course".into(), course.to_owned());
    }
    if !record.surprises.is_empty() {
        answers.wait = Some(WITHOUT_PERSON_MAX);
    }
    Ok(answers)
}

/// Starts the cluster and the session, and stops the cluster at the end.
fn begin(
    sessions: &Sessions,
    record: &DrillRecord,
    dir: PathBuf,
    answers: Option<Answers>,
) -> anyhow::Result<Exit> {
    tell!("firstlight: starting the cluster …");
    let runbook = record.system.runbook()?;
    let (cluster, inventory) = create_cluster(record, dir, &runbook)?;
    close_replaced(sessions, &inventory)?;
    let mut session_id = None;
    let exit = stopped_after(
        cluster.dir(),
        || cluster.down(),
        || {
            if let DrillCluster::Aurora(cluster) = &cluster {
                cluster.start()?;
            }
            let session = open_on(sessions, &runbook, &inventory, Mode::Recovery)?;
            let dir = sessions.dir(&session.id)?;
            record.write(dir.path())?;
            hand_over::point_to(cluster.dir(), dir.path())?;
            session_id = Some(session.id.clone());
            let _watch = watched(sessions, &session);
            walk(sessions, session, answers)
        },
    )?;
    if let Some(id) = session_id {
        finish(sessions, &id);
    }
    Ok(exit)
}

/// Continues a drill after its session was killed. The cluster still runs.
fn take_over(sessions: &Sessions, id: &str, has_person: bool) -> anyhow::Result<Exit> {
    let record = named_drill(sessions, id)?;
    let mut page = Page::default();
    page.blank();
    page.paragraph(
        "The session was KILLED, as if this machine had lost its power. The cluster is as it was at that moment. The next \
         person takes over, and continues at the same action.",
    );
    write!(stderr(), "{}", page.text())?;
    let answers = if has_person {
        join(sessions, id, "Who takes over? A name, or only [Enter]: ")?;
        None
    } else {
        Some(answers(&record)?)
    };
    let session = reopen(sessions, id)?;
    let cluster = DrillCluster::of(&session.state.session.opened)
        .context("the cluster of this drill no longer exists")?;
    let exit = stopped_after(
        cluster.dir(),
        || cluster.down(),
        || {
            cluster.start()?;
            let _watch = watched(sessions, &session);
            walk(sessions, session, answers)
        },
    )?;
    finish(sessions, id);
    Ok(exit)
}

/// Reads a drill that the user named.
fn named_drill(sessions: &Sessions, id: &str) -> anyhow::Result<DrillRecord> {
    DrillRecord::of(sessions, id)?.ok_or_else(|| bad_input(format!("the session {id} is no drill")))
}

/// Creates the damaged cluster. Returns the path of its inventory, too.
fn create_cluster(
    record: &DrillRecord,
    dir: PathBuf,
    runbook: &RunbookSource,
) -> anyhow::Result<(DrillCluster, PathBuf)> {
    let scenario = match record.fault()? {
        Fault::Aurora(scenario) => scenario,
        Fault::Etcd(damage) | Fault::Own(damage) => {
            let system = record.system.needed_scripts()?;
            system.check(runbook)?;
            let cluster = RunningSystem::create(&system, &dir, &damage.name)?;
            let inventory = cluster.inventory_path();
            return Ok((DrillCluster::Scripts(cluster), inventory));
        }
    };
    // A drill that was killed leaves its cluster running.
    if let Ok(old) = Cluster::open(&dir)
        && !old.is_looked_after()
    {
        old.down()?;
    }
    let program = std::env::current_exe().context("finding this program")?;
    let options = Options {
        dir: Some(dir),
        scenario,
        seed: record.seed,
        secret: true,
        ..Options::new(program)
    };
    let cluster = Cluster::create(&options).context("making the cluster")?;
    let inventory = cluster.inventory_path();
    Ok((DrillCluster::Aurora(Box::new(cluster)), inventory))
}

fn walk(sessions: &Sessions, session: Ready, answers: Option<Answers>) -> anyhow::Result<Exit> {
    if let Some(answers) = answers {
        return walk_alone(sessions, session, answers);
    }
    let id = session.id.clone();
    let exit = serve(sessions, session, Front::Wizard)?;
    tell_if_left(exit, &id);
    Ok(exit)
}

/// Recovers without a person. If a host has died meanwhile, excludes it and continues. If a disk has filled up, frees
/// space and continues.
fn walk_alone(sessions: &Sessions, session: Ready, mut answers: Answers) -> anyhow::Result<Exit> {
    let id = session.id.clone();
    let cluster = DrillCluster::of(&session.state.session.opened);
    let mut exit = headless::walk(sessions, session, answers.clone(), false)?;
    while sessions.listing(&id).standing == Standing::Unfinished {
        let record = DrillRecord::of(sessions, &id)?.unwrap_or_default();
        let mut has_reacted = false;
        for surprise in record.happened {
            let host = HostName(surprise.host.unwrap_or_default());
            has_reacted |= match (surprise.what, &cluster) {
                (What::HostDies, _) => answers
                    .leave_out
                    .insert(host, "it died during the drill".to_owned())
                    .is_none(),
                (What::DiskFills, Some(DrillCluster::Aurora(cluster))) => {
                    let file = cluster.layout().home(host.as_str()).full_file();
                    fs::remove_file(file).is_ok()
                }
                _ => false,
            };
        }
        if !has_reacted {
            break;
        }
        exit = headless::walk(sessions, reopen(sessions, &id)?, answers.clone(), false)?;
    }
    Ok(exit)
}

/// Watches a session for its surprises, if it is a drill. The session continues without them if their file is damaged.
pub fn watched(sessions: &Sessions, session: &Ready) -> Option<Watch> {
    let header = &session.state.session;
    let cluster = DrillCluster::of(&header.opened).filter(|_| session.is_driver())?;
    watch(cluster, sessions, &session.id, header.at.utc_ms).unwrap_or_else(|error| {
        tell!("firstlight: no more surprises: {error:#}");
        None
    })
}

/// Prints and saves the debrief, if this session is a drill that is over.
pub fn finish(sessions: &Sessions, id: &str) {
    if let Err(error) = write_debrief(sessions, id) {
        tell!("firstlight: the debrief is incomplete: {error:#}");
    }
}

fn write_debrief(sessions: &Sessions, id: &str) -> anyhow::Result<()> {
    let dir = sessions.dir(id)?;
    if let Some(mut record) = DrillRecord::read(dir.path())?
        && let Some((page, result)) = debriefed(sessions, id, &record, false)?
    {
        record.result = Some(result);
        save_debrief(dir.path(), &record, &page)?;
        super::write_report::renew(sessions, id);
        print(&format!("\n{page}"))?;
        tell!("debrief: {}", dir.path().join(DEBRIEF).display());
        for dir in &record.earlier_dirs {
            save_debrief(dir, &record, &page)?;
        }
    }
    Ok(())
}

fn save_debrief(dir: &Path, record: &DrillRecord, page: &str) -> anyhow::Result<()> {
    let path = dir.join(DEBRIEF);
    fs::write(&path, page).with_context(|| format!("writing {}", path.display()))?;
    record.write(dir)
}

/// The page of a drill. `None` if the drill is not over.
fn debriefed(
    sessions: &Sessions,
    id: &str,
    record: &DrillRecord,
    reveal: bool,
) -> anyhow::Result<Option<(String, DrillResult)>> {
    let (records, _) = sessions.open_read_only(id)?;
    if !reveal && debrief::ended_at(&records).is_none() {
        return Ok(None);
    }
    let fault = record.fault()?;
    let debrief =
        debrief::debrief(&records, record, &fault).context("the records contradict each other")?;
    let activity = activity::read(sessions.dir(id)?.path());
    let result = debrief.result(&fault, activity.as_deref());
    let earlier = list::earlier(sessions, id, &result.scenario)?;
    let page = page::page(record, &fault, &debrief, activity.as_deref(), &earlier);
    Ok(Some((page, result)))
}

/// Runs `drills`: lists all drills, or prints the debrief of one.
pub fn drills(id: Option<&str>, format: Format, reveal: bool) -> anyhow::Result<()> {
    let sessions = locate::sessions()?;
    match id {
        Some(id) => print(&debrief_of(
            &sessions,
            &list::resolve(&sessions, id)?,
            reveal,
        )?),
        None if format == Format::Table => print(&list::list(&sessions, format)?),
        None => print_exact(&list::list(&sessions, format)?),
    }
}

fn debrief_of(sessions: &Sessions, id: &str, reveal: bool) -> anyhow::Result<String> {
    let record = named_drill(sessions, id)?;
    let dir = sessions.dir(id)?;
    // A colleague has finished it, so the journal here is incomplete.
    if dir.went_on().is_some()
        && let Ok(page) = fs::read_to_string(dir.path().join(DEBRIEF))
    {
        return Ok(page);
    }
    match debriefed(sessions, id, &record, reveal)? {
        Some((page, _)) => Ok(page),
        None => Err(bad_input(format!(
            "the drill {id} is not finished. `firstlight resume {id}` continues it; --reveal shows its fault"
        ))),
    }
}
