//! `report`: prints the record of a session as Markdown, JSON or HTML.

use std::path::Path;

use anyhow::Result;

use crate::{drills::build_report, systems::DRILLS};
use driver::{
    locate,
    output::{print, print_exact},
    sessions::load_and_warn,
};

#[derive(clap::Args)]
pub struct ReportArgs {
    /// The session's id, the beginning or end of it, or `last`.
    #[arg(default_value = "last")]
    id: String,
    /// Print JSON instead of Markdown.
    #[arg(long)]
    json: bool,
    /// Print one self-contained HTML file with more detail: `firstlight report --html > report.html`.
    #[arg(long, conflicts_with = "json")]
    html: bool,
}

pub fn run(args: &ReportArgs) -> Result<()> {
    let sessions = locate::sessions()?;
    let (root, id) = (sessions.root(), &args.id);
    if args.json {
        print_exact(&json(root, id)?)
    } else if args.html {
        let (records, state, _) = load_and_warn(root, id)?;
        print_exact(&ui::report::html(&build_report(
            root, &records, &state, &DRILLS,
        )))
    } else {
        print(&markdown(root, id)?)
    }
}

pub fn markdown(root: &Path, id: &str) -> Result<String> {
    let (records, state, _) = load_and_warn(root, id)?;
    Ok(ui::report::markdown(&build_report(
        root, &records, &state, &DRILLS,
    )))
}

pub fn json(root: &Path, id: &str) -> Result<String> {
    let (records, state, _) = load_and_warn(root, id)?;
    Ok(format!(
        "{:#}\n",
        ui::report::json(&build_report(root, &records, &state, &DRILLS))
    ))
}
