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
pub(crate) mod rules;
pub(crate) mod surprise;
#[cfg(test)]
mod tests;
mod watch;

use std::{
    ffi::OsString,
    fs,
    io::{Write as _, stderr},
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::Context as _;

use crate::practice_clusters::life_cycle::{
    confirm_resume, print_resume_hint, resumable_in, run_again, run_new, with_practice_cluster,
};
use crate::practice_clusters::scripted::RunningSystem;
use driver::{
    exit::{Exit, bad_input},
    headless::{AnswersFile, EventFormat, run as headless},
    locate,
    output::{print, print_exact, prompt},
    page::TextPage,
    plain::terminal as plain,
    run::{Frontend, OpenSession, reopen, run_session},
};
use engine::{
    journal::{SessionStore, StoredStatus},
    system_clock,
};
use fault::{DrillFault, DrillSystem, choose_seed, draw_seed};
use record::{DEBRIEF_FILE, DrillRecord, DrillResult, FORMAT, LateParticipant};
use runbook::{Mode, model::HostName};
use surprise::SurpriseKind;
use watch::{SurpriseThread, spawn_watcher};

pub use activity::recorder;
pub use fault::DrillSetup;
pub use hand_over::adopt_drill;
pub use list::DrillListFormat;
pub use report::build_report;

pub use surprise::{load_surprises, new_surprises, surprise_warnings, surprises_schema};

/// Longest wait of a check if there are surprises and no person: a dead host never answers.
const HEADLESS_WAIT_MAX: Duration = Duration::from_secs(100);

/// Options of `drill`.
#[derive(clap::Args)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is an option of its own"
)]
pub struct DrillArgs {
    /// `aurora`, `etcd`, or the directory of your own practice system.
    #[arg(default_value = fault::DEFAULT_SYSTEM)]
    pub system: String,
    /// Repeat the drill with this number. The page at the end of each drill shows it.
    #[arg(long)]
    seed: Option<u64>,
    /// Choose the fault instead of leaving it to chance; `firstlight practice --list` shows those of Aurora, and `practice etcd --list` those of etcd.
    #[arg(long)]
    scenario: Option<String>,
    /// The people who take part, separated by commas. Without it, you are asked.
    #[arg(long)]
    names: Option<String>,
    /// More things that go wrong: a file, or names from the list below, joined with commas. `any` draws one of the
    /// list, and `random` one of its first two.
    #[arg(long, value_name = "FILE|NAME")]
    surprises: Option<String>,
    /// Start nothing, and print a command for the trainee that names neither the fault nor an included surprise.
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
    /// Let your own scripts and steps reach the network, Docker and all your files. Without it, they are isolated.
    #[arg(long)]
    no_isolation: bool,
}

/// Runs `drill`.
pub fn run_drill(
    args: &DrillArgs,
    system: &DrillSystem,
    setup: &DrillSetup,
) -> anyhow::Result<Exit> {
    let sessions = locate::sessions()?;
    let has_person = !args.headless && plain::has_person();
    if let Some(id) = &args.take_over {
        return take_over(&sessions, id, has_person, setup);
    }
    let mut record = plan_drill(&sessions, args, system, setup)
        .map_err(|error| bad_input(format!("{error:#}")))?;
    if args.prepare {
        record.surprises_from = args
            .surprises
            .as_ref()
            .map(|names| surprise::disguise(names, record.seed));
        print(&format!("{}\n", record.repeat_command()))?;
        return Ok(Exit::Done);
    }
    let dir = system.rules().cluster_dir()?;
    if !has_person && let Some(why) = surprise::why_person_is_needed(&record.surprises) {
        return Err(bad_input(why));
    }
    if !args.fresh
        && let Some(id) = resumable_in(&sessions, &dir, setup.practice)?
    {
        if !has_person {
            return Err(bad_input(format!(
                "the drill {id} is not finished. Continue it with `firstlight resume {id}`, or start a new one with --fresh"
            )));
        }
        if confirm_resume(&sessions, &id)? {
            let question = "Who continues? A name, or only [Enter] if it is the same person: ";
            ask_who_continues(&sessions, &id, question)?;
            return resume(reopen(&sessions, &id)?, setup, |session| {
                drive_session(&sessions, session, None, setup)
            });
        }
    }
    if let (DrillSystem::Own(own), false) = (system, args.no_isolation) {
        RunningSystem::isolate(own, &dir)?;
    }
    record.names = welcome(args, &record.fault(setup)?, has_person)?;
    let answers = (!has_person)
        .then(|| headless_answers(&record, setup))
        .transpose()?;
    start_drill(&sessions, &record, dir, answers, setup)
}

/// Chooses the seed and reads the surprises.
fn plan_drill(
    sessions: &SessionStore,
    args: &DrillArgs,
    system: &DrillSystem,
    setup: &DrillSetup,
) -> anyhow::Result<DrillRecord> {
    let wanted = args
        .scenario
        .as_ref()
        .map(|name| DrillFault::from_name(system, name))
        .transpose()?;
    let seed = match args.seed {
        Some(seed) => seed,
        None if let Some(wanted) = &wanted => choose_seed(system, wanted)?,
        None => draw_winnable_seed(
            system,
            list::last_fault(sessions, &system.name(), setup).as_ref(),
            args.surprises.as_deref(),
            setup,
        )?,
    };
    let fault = DrillFault::from_seed(system, seed)?;
    anyhow::ensure!(
        wanted.is_none_or(|wanted| wanted == fault),
        "the seed {seed} means another fault than --scenario: leave out one of them"
    );
    Ok(DrillRecord {
        format: FORMAT,
        system: system.name(),
        seed,
        surprises_from: args.surprises.clone(),
        surprises: match &args.surprises {
            Some(from) => surprise::find(from, system, seed, setup)?,
            None => Vec::new(),
        },
        ..DrillRecord::default()
    })
}

/// Draws a seed whose surprises leave something to restore.
fn draw_winnable_seed(
    system: &DrillSystem,
    last: Option<&DrillFault>,
    surprises: Option<&str>,
    setup: &DrillSetup,
) -> anyhow::Result<u64> {
    let Some(from) = surprises else {
        return draw_seed(system, last, false);
    };
    let seed = draw_seed(system, last, true)?;
    let fault = DrillFault::from_seed(system, seed)?;
    let planned = surprise::find(from, system, seed, setup)?;
    if fault.needs_newest_backup
        && planned
            .iter()
            .any(|surprise| surprise.what == SurpriseKind::NewestBackupDamaged)
    {
        return draw_seed(system, Some(&fault), true);
    }
    Ok(seed)
}

/// Explains the drill, and asks who takes part.
fn welcome(args: &DrillArgs, fault: &DrillFault, has_person: bool) -> anyhow::Result<Vec<String>> {
    let mut page = TextPage::default();
    page.paragraph(
        "This is a drill on a practice cluster. Something may be broken: find out what, and recover the cluster. At the \
         end you see what it was, and how long each decision took. It replaces the cluster of any earlier drill with this system.",
    );
    if !fault.complaint.is_empty() {
        page.paragraph(fault.complaint);
    }
    write!(stderr(), "{}", page.text())?;
    match &args.names {
        Some(names) => Ok(split_names(names)),
        None if has_person => ask_names("Who takes part? Names with commas, or only [Enter]: "),
        None => Ok(Vec::new()),
    }
}

fn ask_names(question: &str) -> anyhow::Result<Vec<String>> {
    Ok(split_names(&prompt(question)?.unwrap_or_default()))
}

fn split_names(names: &str) -> Vec<String> {
    let names = names
        .split(',')
        .map(|name| text::clean::line(name.trim()).to_string());
    names.filter(|name| !name.is_empty()).collect()
}

/// Asks who continues a drill, so that the debrief can tell the people apart.
fn ask_who_continues(sessions: &SessionStore, id: &str, question: &str) -> anyhow::Result<()> {
    let dir = sessions.dir(&sessions.origin(id))?;
    let names = ask_names(question)?;
    if let Some(mut record) = DrillRecord::read(dir.path())?
        && !names.is_empty()
    {
        record.joined.push(LateParticipant {
            at_ms: system_clock().utc_ms,
            name: names.join(", "),
        });
        record.write(dir.path())?;
    }
    Ok(())
}

/// The answers for a drill without a person.
fn headless_answers(record: &DrillRecord, setup: &DrillSetup) -> anyhow::Result<AnswersFile> {
    let system = setup.system(&record.system);
    let mut answers = system.rules().answers(&record.fault(setup)?)?;
    if !record.surprises.is_empty() {
        answers.wait = Some(HEADLESS_WAIT_MAX);
    }
    Ok(answers)
}

/// Starts the cluster and the session, and stops the cluster at the end.
fn start_drill(
    sessions: &SessionStore,
    record: &DrillRecord,
    dir: PathBuf,
    answers: Option<AnswersFile>,
    setup: &DrillSetup,
) -> anyhow::Result<Exit> {
    tell!("firstlight: starting the cluster …");
    let system = setup.system(&record.system);
    let rules = system.rules();
    let runbook = rules.runbook()?;
    let cluster = rules.start_cluster(&dir, &record.fault(setup)?, record.seed)?;
    let mut session_id = None;
    let exit = run_new(sessions, &*cluster, &runbook, Mode::Recovery, |session| {
        let dir = sessions.dir(&session.id)?;
        record.write(dir.path())?;
        hand_over::write_pointer(cluster.dir(), dir.path())?;
        session_id = Some(session.id.clone());
        let _watch = start_surprises(sessions, &session, setup);
        drive_session(sessions, session, answers, setup)
    })?;
    if let Some(id) = session_id {
        finish(sessions, &id, setup);
    }
    Ok(exit)
}

/// Replaces this process with `firstlight resume ID OPTIONS` inside the isolation of the session's practice, if it has one.
pub fn enter_isolation(
    session: &OpenSession,
    options: Vec<OsString>,
    setup: &DrillSetup,
) -> anyhow::Result<()> {
    let cluster = setup.practice.cluster_of(&session.state.session.opened);
    let Some(cluster) = cluster.filter(|_| session.is_driver() && !session.state.is_over()) else {
        return Ok(());
    };
    let sessions = locate::sessions()?;
    let origin = sessions.dir(&sessions.origin(&session.id))?;
    // A damaged record is reported where it is needed.
    let record = DrillRecord::read(origin.path())
        .ok()
        .flatten()
        .unwrap_or_default();
    let mut own = vec![session.dir.path().to_owned(), origin.path().to_owned()];
    own.extend(record.earlier_dirs);
    let mut arguments = vec!["resume".into(), session.id.clone().into()];
    arguments.extend(
        plain::is_enabled()
            .then(|| "--plain".into())
            .filter(|_| options.is_empty()),
    );
    RunningSystem::enter(cluster.dir(), [arguments, options].concat(), &own)
}

/// Runs any resumed session, with its practice cluster if it has one. A drill continues with its surprises, and ends with
/// its debrief.
pub fn resume(
    session: OpenSession,
    setup: &DrillSetup,
    drive: impl FnOnce(OpenSession) -> anyhow::Result<Exit>,
) -> anyhow::Result<Exit> {
    enter_isolation(&session, Vec::new(), setup)?;
    let sessions = locate::sessions()?;
    let id = session.id.clone();
    let continues = !session.state.is_over() && session.is_driver();
    let exit = with_practice_cluster(session, setup.practice, |session| {
        let _watch = start_surprises(&sessions, &session, setup);
        drive(session)
    })?;
    if continues {
        finish(&sessions, &id, setup);
    }
    Ok(exit)
}

/// Continues a drill after its session was killed. The cluster still runs.
fn take_over(
    sessions: &SessionStore,
    id: &str,
    has_person: bool,
    setup: &DrillSetup,
) -> anyhow::Result<Exit> {
    let record = require_drill(sessions, id)?;
    let mut page = TextPage::default();
    page.blank();
    page.paragraph(
        "The session was KILLED, as if this machine had lost its power. The cluster is as it was at that moment. The next \
         person takes over, and continues at the same action.",
    );
    write!(stderr(), "{}", page.text())?;
    let answers = if has_person {
        ask_who_continues(sessions, id, "Who takes over? A name, or only [Enter]: ")?;
        None
    } else {
        Some(headless_answers(&record, setup)?)
    };
    let session = reopen(sessions, id)?;
    let cluster = setup
        .practice
        .cluster_of(&session.state.session.opened)
        .context("the cluster of this drill no longer exists")?;
    let exit = run_again(&*cluster, || {
        let _watch = start_surprises(sessions, &session, setup);
        drive_session(sessions, session, answers, setup)
    })?;
    finish(sessions, id, setup);
    Ok(exit)
}

/// Reads a drill that the user named.
fn require_drill(sessions: &SessionStore, id: &str) -> anyhow::Result<DrillRecord> {
    DrillRecord::for_session(sessions, id)?
        .ok_or_else(|| bad_input(format!("the session {id} is no drill")))
}

fn drive_session(
    sessions: &SessionStore,
    session: OpenSession,
    answers: Option<AnswersFile>,
    setup: &DrillSetup,
) -> anyhow::Result<Exit> {
    if let Some(answers) = answers {
        return drive_headless(sessions, session, answers, setup);
    }
    let id = session.id.clone();
    let exit = run_session(
        sessions,
        session,
        Frontend::ChainedWizard,
        setup.practice.hooks,
    )?;
    print_resume_hint(exit, &id);
    match driver::run::open_next(sessions, &id, setup.practice.hooks)? {
        Some(next) => drive_session(sessions, next, None, setup),
        None => Ok(exit),
    }
}

/// Recovers without a person. If a host has died meanwhile, excludes it and continues. If a disk has filled up, frees
/// space and continues.
fn drive_headless(
    sessions: &SessionStore,
    session: OpenSession,
    mut answers: AnswersFile,
    setup: &DrillSetup,
) -> anyhow::Result<Exit> {
    let id = session.id.clone();
    let cluster = setup.practice.cluster_of(&session.state.session.opened);
    let mut exit = headless::run_with_answers(
        sessions,
        session,
        answers.clone(),
        EventFormat::Trace,
        setup.practice.hooks,
    )?;
    while sessions.listing(&id).status == StoredStatus::Unfinished {
        let record = DrillRecord::for_session(sessions, &id)?.unwrap_or_default();
        let mut has_reacted = false;
        for surprise in record.happened {
            let host = HostName(surprise.host.unwrap_or_default());
            has_reacted |= match (surprise.what, &cluster) {
                (SurpriseKind::HostDies, _) => answers
                    .leave_out
                    .insert(host, "it died during the drill".to_owned())
                    .is_none(),
                (SurpriseKind::DiskFills, Some(cluster)) => cluster.free_disk(host.as_str()),
                _ => false,
            };
        }
        if !has_reacted {
            break;
        }
        exit = headless::run_with_answers(
            sessions,
            reopen(sessions, &id)?,
            answers.clone(),
            EventFormat::Trace,
            setup.practice.hooks,
        )?;
    }
    Ok(exit)
}

/// Watches a session for its surprises, if it is a drill. The session continues without them if their file is damaged.
fn start_surprises(
    sessions: &SessionStore,
    session: &OpenSession,
    setup: &DrillSetup,
) -> Option<SurpriseThread> {
    let header = &session.state.session;
    let cluster = setup
        .practice
        .cluster_of(&header.opened)
        .filter(|_| session.is_driver())?;
    spawn_watcher(cluster, sessions, &session.id, header.opened_at.utc_ms).unwrap_or_else(|error| {
        tell!("firstlight: no more surprises: {error:#}");
        None
    })
}

/// What users report in this drill, if the cluster itself looks healthy.
pub fn complaint_of(session_dir: &Path, setup: &DrillSetup) -> Option<&'static str> {
    Some(
        DrillRecord::read(session_dir)
            .ok()??
            .fault(setup)
            .ok()?
            .complaint,
    )
    .filter(|text| !text.is_empty())
}

/// The names that the people in a drill have given. They all use one login.
pub fn people_of(sessions: &SessionStore, id: &str) -> Option<String> {
    let people = DrillRecord::for_session(sessions, &sessions.origin(id))
        .ok()??
        .people();
    (!people.is_empty()).then(|| people.join(", "))
}

/// The debrief for the wizard. [`finish`] reports a record that cannot be read.
pub fn debrief_of(id: &str, setup: &DrillSetup) -> Option<Vec<ui::DebriefLine>> {
    let sessions = locate::sessions().ok()?;
    let id = &sessions.origin(id);
    Some(
        render_debrief(
            &sessions,
            id,
            &require_drill(&sessions, id).ok()?,
            false,
            setup,
        )
        .ok()??
        .0,
    )
}

/// Prints and saves the debrief, if this session is a drill that is over.
fn finish(sessions: &SessionStore, id: &str, setup: &DrillSetup) {
    if let Err(error) = write_debrief(sessions, &sessions.origin(id), setup) {
        tell!("firstlight: the debrief is incomplete: {error:#}");
    }
}

fn write_debrief(sessions: &SessionStore, id: &str, setup: &DrillSetup) -> anyhow::Result<()> {
    let dir = sessions.dir(id)?;
    if let Some(mut record) = DrillRecord::read(dir.path())?
        && let Some((page, result)) = render_debrief(sessions, id, &record, false, setup)?
    {
        record.result = Some(result);
        let page = page::render(&record, &page);
        save_debrief(dir.path(), &record, &page)?;
        driver::write_report::rewrite(sessions, id, setup.practice.hooks);
        for next in sessions.successors(id) {
            driver::write_report::rewrite(sessions, &next, setup.practice.hooks);
        }
        print(&format!("\n{page}"))?;
        tell!("debrief: {}", dir.path().join(DEBRIEF_FILE).display());
        for dir in &record.earlier_dirs {
            save_debrief(dir, &record, &page)?;
        }
    }
    Ok(())
}

fn save_debrief(dir: &Path, record: &DrillRecord, page: &str) -> anyhow::Result<()> {
    let path = dir.join(DEBRIEF_FILE);
    fs::write(&path, page).with_context(|| format!("writing {}", path.display()))?;
    record.write(dir)
}

/// The page of a drill. `None` if the drill is not over.
fn render_debrief(
    sessions: &SessionStore,
    id: &str,
    record: &DrillRecord,
    reveal: bool,
    setup: &DrillSetup,
) -> anyhow::Result<Option<(Vec<ui::DebriefLine>, DrillResult)>> {
    let mut journals = vec![sessions.open_read_only(id)?.0];
    for next in sessions.successors(id) {
        journals.push(sessions.open_read_only(&next)?.0);
    }
    if !reveal
        && journals
            .iter()
            .any(|records| debrief::ended_at(records).is_none())
    {
        return Ok(None);
    }
    let fault = record.fault(setup)?;
    let system = setup.system(&record.system);
    let parts: Option<Vec<_>> = journals
        .iter()
        .map(|records| debrief::compute_debrief(records, record, &system, &fault))
        .collect();
    let debrief = parts
        .and_then(|parts| parts.into_iter().reduce(debrief::Debrief::followed_by))
        .context("the records contradict each other")?;
    let activity = activity::read(sessions.dir(id)?.path());
    let result = debrief.result(&fault, activity.as_deref());
    let earlier = list::describe_earlier(sessions, id, &record.system, &result.scenario, setup)?;
    let page = page::lines(record, &fault, &debrief, activity.as_deref(), &earlier);
    Ok(Some((page, result)))
}

/// Runs `drills`: lists all drills, or prints the debrief of one.
pub fn run_drills(
    id: Option<&str>,
    format: DrillListFormat,
    reveal: bool,
    setup: &DrillSetup,
) -> anyhow::Result<()> {
    let sessions = locate::sessions()?;
    match id {
        Some(id) => print(&debrief_page(
            &sessions,
            &list::resolve(&sessions, id)?,
            reveal,
            setup,
        )?),
        None if format == DrillListFormat::Table => {
            print(&list::render_list(&sessions, format, setup)?)
        }
        None => print_exact(&list::render_list(&sessions, format, setup)?),
    }
}

fn debrief_page(
    sessions: &SessionStore,
    id: &str,
    reveal: bool,
    setup: &DrillSetup,
) -> anyhow::Result<String> {
    let record = require_drill(sessions, id)?;
    let dir = sessions.dir(id)?;
    // A colleague has finished it, so the journal here is incomplete.
    if dir.continued_elsewhere().is_some()
        && let Ok(page) = fs::read_to_string(dir.path().join(DEBRIEF_FILE))
    {
        return Ok(page);
    }
    match render_debrief(sessions, id, &record, reveal, setup)? {
        Some((lines, _)) => Ok(page::render(&record, &lines)),
        None => Err(bad_input(format!(
            "the drill {id} is not finished. `firstlight resume {}` continues it; --reveal shows its fault",
            sessions.successors(id).last().map_or(id, String::as_str)
        ))),
    }
}
