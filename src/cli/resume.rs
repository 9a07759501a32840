//! `resume`: continues an unfinished session, with the wizard or with an answers file.

use std::path::PathBuf;

use anyhow::bail;

use super::start::{choose_unfinished, list_unfinished, require_terminal, resume_in_wizard};
use crate::{
    drills,
    systems::{DRILLS, HOOKS, PRACTICE},
};
use driver::{
    corrected_inventory::{load_corrected, replace_inventory},
    exit::Exit,
    headless::{
        EventFormat, ensure_same_plan, late_answers,
        run::{ensure_complete, read_answers, run_with_answers},
    },
    locate,
    output::print_notices,
    run::reopen,
    take_over::{TakeOver, take_over},
};
use engine::journal::SessionStore;

#[derive(clap::Args)]
pub struct ResumeArgs {
    /// The session's id, the beginning or end of it, or `last` for the newest unfinished one. Without it, you
    /// choose from a list, if there are several.
    id: Option<String>,
    /// Continue with a corrected inventory: the cluster's name, or a path.
    #[arg(long, value_name = "FILE")]
    pub inventory: Option<String>,
    /// Continue without a terminal, with this answers file.
    #[arg(long)]
    answers: Option<PathBuf>,
    /// With --answers: print events as lines of JSON.
    #[arg(long, requires = "answers")]
    json: bool,
    /// With --answers: print every action and check.
    #[arg(long, requires = "answers")]
    verbose: bool,
    /// Take over a session whose machine is lost. Name a host of its cluster: its name in an inventory, or an ssh
    /// destination.
    #[arg(long, value_name = "HOST", conflicts_with = "id")]
    from: Option<String>,
    /// With --from: the cluster's name, or the path of your inventory for it, if the host alone does not tell which
    /// one. The session continues with the logins in it.
    #[arg(long, requires = "from")]
    pub cluster: Option<String>,
    /// With --from: why you take over, for the record.
    #[arg(long, visible_alias = "reason", value_name = "TEXT", requires = "from")]
    pub because: Option<String>,
}

pub fn run(args: &ResumeArgs) -> anyhow::Result<Exit> {
    let answers = args.answers.as_deref().map(read_answers).transpose()?;
    if answers.is_none() {
        require_terminal(&match args.from {
            Some(_) => "resume --from HOST --because TEXT --answers FILE".to_owned(),
            None => format!(
                "resume {} --answers FILE",
                args.id.as_deref().unwrap_or("ID")
            ),
        })?;
    }
    let sessions = locate::sessions()?;
    let mut session = match &args.from {
        Some(host) => {
            let said = TakeOver {
                cluster: args.cluster.as_deref(),
                inventory: args.inventory.as_deref(),
                because: args.because.as_deref(),
                answers: answers.as_ref(),
            };
            let session = take_over(&sessions, host, &said)?;
            drills::adopt_drill(&sessions, &session, &PRACTICE);
            session
        }
        None => reopen(&sessions, &choose_session(&sessions, args)?)?,
    };
    if let Some(inventory) = &args.inventory {
        if let Some(answers) = &answers {
            ensure_same_plan(answers, &load_corrected(&session.state, inventory)?.next)?;
        }
        session = replace_inventory(session, inventory)?;
    }
    let Some(answers) = answers else {
        return resume_in_wizard(&sessions, session);
    };
    ensure_same_plan(&answers, &session.state)?;
    ensure_complete(&session.state, &answers, args.verbose)?;
    let mut options = vec!["--answers".into()];
    options.extend(args.answers.clone().map(PathBuf::into_os_string));
    options.extend(args.json.then(|| "--json".into()));
    options.extend(args.verbose.then(|| "--verbose".into()));
    drills::enter_isolation(&session, options, &DRILLS)?;
    print_notices(late_answers(&session.state, &answers));
    drills::resume(session, &DRILLS, |session| {
        run_with_answers(
            &sessions,
            session,
            answers,
            EventFormat::of_options(args.json, args.verbose),
            &HOOKS,
        )
    })
}

/// Finds the session by its id or a part of it. Without one, a person chooses, and an answers file takes the last.
fn choose_session(sessions: &SessionStore, args: &ResumeArgs) -> anyhow::Result<String> {
    if args.id.is_some() || args.answers.is_some() {
        return Ok(sessions.resolve_to_resume(args.id.as_deref().unwrap_or("last"))?);
    }
    let open = list_unfinished(sessions)?;
    if let [only] = open.as_slice() {
        return Ok(only.id.clone());
    }
    match choose_unfinished(sessions, &open, None)? {
        Some(id) => Ok(id),
        None if open.is_empty() => {
            bail!("there is no unfinished session; `firstlight sessions` lists all of them")
        }
        None => bail!("no session was continued; `firstlight sessions` lists them"),
    }
}
