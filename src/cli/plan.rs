//! `plan`: prints the whole procedure, its outline, its digest, or an answers file for it. Needs no connection to the cluster.

use anyhow::Context as _;

use super::args::{DEFAULT_RUNBOOK, parse_mode};
use driver::{
    headless::{answers_template, session_digest},
    locate,
    output::print,
    run::SessionSetup,
};
use runbook::{
    Mode,
    plan::{KnownValues, make_plan, outline, plan_digest, shipped_digest, short},
    shipped,
};

#[derive(clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each one is an option")]
pub struct PlanArgs {
    /// The name of a runbook (`firstlight runbooks` lists them), or a file.
    #[arg(default_value = DEFAULT_RUNBOOK)]
    runbook: String,
    /// The cluster's name, or the path of its inventory.
    #[arg(long)]
    cluster: Option<String>,
    /// `recovery` or `training`.
    #[arg(long, value_parser = parse_mode)]
    mode: Option<Mode>,
    /// Print one page: the phases, decisions, changes and branches.
    #[arg(long, conflicts_with_all = ["markdown", "digest", "answers"])]
    outline: bool,
    /// Print only the usual route, with its commands and checks. For Aurora, that is the official restore of a lost log.
    #[arg(long, conflicts_with_all = ["outline", "markdown", "digest", "answers"])]
    short: bool,
    /// Print Markdown.
    #[arg(long, conflicts_with = "digest")]
    markdown: bool,
    /// Print only the plan's digest, which an answers file must contain.
    #[arg(long)]
    digest: bool,
    /// Print an answers file for `firstlight run`, to fill in. It explains every question and phrase, and is
    /// valid for this plan only.
    #[arg(long, requires = "mode", conflicts_with_all = ["markdown", "digest"])]
    answers: bool,
}

pub fn run(args: &PlanArgs) -> anyhow::Result<()> {
    let (source, runbook, inventory) = match (&args.cluster, args.mode) {
        (cluster, Some(mode)) if args.answers => {
            let setup = SessionSetup::find(&args.runbook, cluster.as_deref(), mode)?;
            let state = setup.initial_state()?;
            return print(&answers_template(
                &state,
                &session_digest(&state, args.mode),
            ));
        }
        (Some(cluster), mode) => {
            let (name, inventory) = locate::inventory(cluster)?;
            let source = locate::runbook_for(&args.runbook, &inventory)?;
            let source = driver::team_steps::add(source, &name, &inventory)?;
            let runbook = locate::parse_runbook_for(&source, &name, &inventory)?;
            let wrong = locate::unreadable_values(
                &runbook,
                &name,
                &inventory,
                mode.unwrap_or(Mode::Recovery),
            )
            .0;
            for wrong in &wrong {
                tell!("firstlight: {wrong}");
            }
            if !wrong.is_empty() {
                tell!("firstlight: NO SESSION STARTS with {name} until you fix this");
            }
            let runbook = runbook.unrolled(&source.bytes, &inventory);
            (source, runbook, Some(inventory))
        }
        (None, _) => {
            let source = locate::runbook(&args.runbook)?;
            let source = driver::team_steps::add(
                source,
                locate::NO_INVENTORY,
                &runbook::inventory::Inventory::default(),
            )?;
            let runbook = locate::parse_runbook(&source).context("loading the runbook")?;
            if args.digest && runbook.needs_inventory() {
                tell!(
                    "firstlight: an answers file needs the digest for a cluster: add --cluster CLUSTER"
                );
            }
            (source, runbook, None)
        }
    };
    let digest = match shipped::by_file(&source.name) {
        Some(shipped) => shipped_digest(shipped.revision, &runbook, inventory.as_ref(), args.mode),
        None => plan_digest(&source.bytes, &runbook, inventory.as_ref(), args.mode),
    };
    // Without a mode, the plan has the steps of both.
    let known = KnownValues {
        mode: args.mode,
        ..KnownValues::default()
    };
    if args.short {
        return print(&short(&runbook, inventory.as_ref(), &known));
    }
    if args.outline {
        return print(&outline(&runbook, inventory.as_ref(), &known));
    }
    let plan = make_plan(&runbook, inventory.as_ref(), &known);
    print(&if args.markdown {
        format!("{}\nPlan digest: `{digest}`\n", plan.markdown())
    } else if args.digest {
        format!("{digest}\n")
    } else {
        format!("{}\nplan digest: {digest}\n", plan.explained_text())
    })
}
