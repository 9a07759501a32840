//! `log init`: writes an empty log, as `mesos-log initialize` does, or one that begins beyond an old log.

use std::path::Path;

use clap::Args;
use serde_json::json;

use super::{
    first_position::BeginArgs,
    new_log::{OwnerArgs, Planned, make, plan},
};
use crate::{
    cli::{
        args::EndsWith,
        output::{print, print_json},
        page::Page,
    },
    exit::Exit,
};
use ::text::words;
use hosts::Disk;
use logs::replog::{Begin, Finding, Severity, Status, begun_files, initialized_files, inspect};
use text::digest::sha256_hex;

#[derive(Debug, Args)]
pub struct InitArgs {
    /// The new directory (`-native_log_file_path`). It must be empty or not exist.
    #[arg(value_name = "DIR")]
    dir: String,
    #[command(flatten)]
    owner: OwnerArgs,
    #[command(flatten)]
    begin: BeginArgs,
    /// Show what would be written, and write nothing.
    #[arg(long)]
    dry_run: bool,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Writes the log, or shows what would be written.
pub(super) fn init(args: &InitArgs) -> anyhow::Result<Exit> {
    let begin = args.begin.position()?;
    let planned = plan(&args.dir, &args.owner)?;
    let files = begin.map_or_else(initialized_files, begun_files);
    if !args.dry_run {
        make(&planned, &files, &|path| verify(path, begin))?;
    }
    report(args, &planned, begin, &files)?;
    Ok(Exit::Done)
}

/// Reads the new log back, and checks that it is as intended.
fn verify(path: &Path, begin: Option<Begin>) -> anyhow::Result<()> {
    let found = inspect(&Disk::new(path)).summary;
    let view = &found.mesos_view;
    let damage = found
        .findings
        .iter()
        .find(|finding: &&Finding| finding.severity == Severity::Damage);
    let begins = view.begun_at == begin.map(Begin::position);
    if view.status == Some(Status::Voting) && view.written() == 0 && begins && damage.is_none() {
        return Ok(());
    }
    let said = logs::replog::verdict::one_line(&found);
    let why = format!(
        "{} was written, but is wrong: {said}. Do not start a scheduler with it",
        path.display()
    );
    Err(EndsWith::new(Exit::Failed, why).into())
}

fn report(
    args: &InitArgs,
    planned: &Planned,
    begin: Option<Begin>,
    files: &[(&'static str, Vec<u8>)],
) -> anyhow::Result<()> {
    let path = planned.target.display().to_string();
    if args.json {
        let files: Vec<_> = files
            .iter()
            .map(|(name, bytes)| json!({ "name": name, "bytes": bytes.len(), "sha256": sha256_hex(bytes) }))
            .collect();
        let owner = planned
            .owner
            .map(|(uid, gid)| json!({ "uid": uid, "gid": gid }));
        let value = json!({
            "path": path, "written": !args.dry_run, "status": "VOTING", "actions": u8::from(begin.is_some()),
            "begin": begin,
            "mode": format!("{:04o}", planned.mode), "owner": owner, "files": files,
        });
        return print_json(&value);
    }
    let mut page = Page::default();
    page.words("", &path);
    page.words(
        "",
        if args.dry_run {
            "nothing was written (--dry-run). This would be written:"
        } else {
            "initialized and checked: VOTING, no positions"
        },
    );
    if let Some(begin) = begin {
        page.field(
            "begins",
            &format!(
                "at position {}, promised {}",
                begin.position(),
                begin.promised()
            ),
        );
    }
    let owner = planned.owner.map_or_else(
        || "you".to_owned(),
        |(uid, gid)| format!("user {uid}, group {gid}"),
    );
    page.field("owner", &format!("{owner}; mode {:04o}", planned.mode));
    for (name, bytes) in files {
        page.words(
            "  ",
            &format!("{name}, {}", words::count(bytes.len() as u64, "byte")),
        );
        page.words("    sha256 ", &sha256_hex(bytes));
    }
    if !args.dry_run {
        page.words(
            "",
            "Initialize all replicas or none: two empty ones outvote one that still has data.",
        );
        elsewhere(&mut page, planned, begin);
    }
    print(page.text())
}

/// Adds what to do on the other hosts.
fn elsewhere(page: &mut Page, planned: &Planned, begin: Option<Begin>) {
    let Some(begin) = begin else {
        let text = "Is a host dead? When it comes back, its old log can undo the new one. Prevent that: begin the new log \
                    beyond the old one (--beyond, --begin).";
        page.words("", text);
        return;
    };
    page.words("", "Begin it at the same position on every other host:");
    let (path, at) = (
        planned.target.display().to_string(),
        begin.position().to_string(),
    );
    page.command(&["firstlight", "log", "init", &path, "--begin", &at]);
}
