//! `log init`: writes an empty log, as `mesos-log initialize` does, or one that begins beyond an old log.

use clap::Args;
use serde_json::json;

use super::new_log::{NewLogArgs, NewLogPlan, create_log, files_json, heading, plan};
use driver::{
    exit::Exit,
    output::{print, print_json},
    page::TextPage,
};
use logs::replog::{
    FirstPosition, NewFile, ReplicaSummary, VotingStatus, files_beginning_at, initialized_files,
};
use text::{digest::sha256_hex, words};

#[derive(Debug, Args)]
pub struct InitArgs {
    /// The new directory (`-native_log_file_path`). It must be empty or not exist.
    #[arg(value_name = "DIR")]
    dir: String,
    #[command(flatten)]
    new_log: NewLogArgs,
}

/// Writes the log, or shows what would be written.
pub(super) fn init(InitArgs { dir, new_log: args }: &InitArgs) -> anyhow::Result<Exit> {
    let begin = args.begin.position()?;
    let planned = plan(dir, args)?;
    let files = begin.map_or_else(initialized_files, files_beginning_at);
    if !args.dry_run {
        create_log(&planned, &files, &|summary| is_blank_log(summary, begin))?;
    }
    print_report(args, &planned, begin, &files)?;
    Ok(Exit::Done)
}

/// Returns whether a log votes, begins at the right position, and has no entries.
fn is_blank_log(summary: &ReplicaSummary, begin: Option<FirstPosition>) -> bool {
    let view = &summary.mesos_view;
    view.status == Some(VotingStatus::Voting)
        && view.written_actions() == 0
        && view.begun_at == begin.map(FirstPosition::position)
        && summary.first_damage().is_none()
}

fn print_report(
    args: &NewLogArgs,
    planned: &NewLogPlan,
    begin: Option<FirstPosition>,
    files: &[NewFile],
) -> anyhow::Result<()> {
    let path = planned.target.display().to_string();
    if args.json {
        let owner = planned
            .owner
            .map(|(uid, gid)| json!({ "uid": uid, "gid": gid }));
        let value = json!({
            "path": path, "written": !args.dry_run, "status": "VOTING", "actions": u8::from(begin.is_some()),
            "begin": begin,
            "mode": format!("{:04o}", planned.mode), "owner": owner, "files": files_json(files),
        });
        return print_json(&value);
    }
    let mut page = heading(
        &path,
        args.dry_run,
        "initialized and checked: VOTING, no positions",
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
        page.hanging(
            "  ",
            &format!("{name}, {}", words::count(bytes.len() as u64, "byte")),
        );
        page.hanging("    sha256 ", &sha256_hex(bytes));
    }
    if !args.dry_run {
        page.hanging(
            "",
            "Initialize all replicas or none: two empty ones outvote one that still has data.",
        );
        add_advice_for_other_hosts(&mut page, &path, begin);
    }
    print(page.text())
}

/// Adds what to do on the other hosts.
fn add_advice_for_other_hosts(page: &mut TextPage, path: &str, begin: Option<FirstPosition>) {
    let Some(begin) = begin else {
        let text = "Is a host dead? When it comes back, its old log can undo the new one. Prevent that: begin the new log \
                    beyond the old one (--beyond, --begin).";
        page.hanging("", text);
        return;
    };
    page.hanging("", "Begin it at the same position on every other host:");
    let position = begin.position().to_string();
    page.command(&["firstlight", "log", "init", path, "--begin", &position]);
}
