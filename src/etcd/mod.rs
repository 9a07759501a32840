//! etcd: its parts of `discover` and `backup`, its practice cluster and its drills.

mod add_members;
pub mod backup;
mod discover;
mod doctor;
mod membership;
mod practice;
mod proposal;
pub mod survey;
mod unsupported;
mod watch;

use std::fs::File;

use crate::{
    backup_args::BackupCommand,
    discover::{DiscoverArgs, Discovery},
    doctor::{
        Doctor, DoctorRules,
        check_up::{CheckRow, UsableBackup},
    },
    system::{Document, HelperAnswer, System, documents},
};
use driver::exit::Exit;

pub(crate) use self::practice::PRACTICE;

pub(crate) const NAME: &str = "etcd";

pub(crate) struct Etcd;

#[derive(Debug, Clone, Default, clap::Args)]
pub struct DiscoverOptions {
    /// The `host` of an etcd member, or `host:port` (the client port) if several share a machine. Repeat the option for
    /// each member.
    #[arg(long, value_name = "HOST", conflicts_with_all = ["zookeeper", "serverset", "scheduler", "ansible"])]
    pub etcd: Vec<String>,
    /// With --etcd: the directory with snapshots on the members' hosts, one such file, or `none`.
    #[arg(long, value_name = "DIR", requires = "etcd")]
    pub snapshots: Option<String>,
}

impl System for Etcd {
    fn backup(&self, command: &BackupCommand) -> Option<anyhow::Result<Exit>> {
        backup::run(command)
    }

    fn watch(&self, running: &driver::run::RunningSession) -> Option<tokio::task::JoinHandle<()>> {
        watch::spawn(running)
    }

    fn next_inventory(
        &self,
        state: &session::State,
    ) -> Option<anyhow::Result<runbook::inventory::Inventory>> {
        add_members::after(state)
    }

    fn why_unusable(
        &self,
        inventory: &runbook::inventory::Inventory,
        backup: &str,
    ) -> Option<String> {
        inventory.services.get(NAME)?;
        match File::open(backup) {
            Ok(file) => etcd_formats::database::Database::read(file)
                .err()
                .map(|error| format!("it {error}")),
            Err(error) => Some(error.to_string()),
        }
    }

    fn manual_pages(&self) -> &'static [Document] {
        documents! {
            "manual/", ".md";
            "etcd": "Recover an etcd cluster",
        }
    }

    fn schemas(&self) -> &'static [Document] {
        documents! {
            "", ".schema.json";
            "backup-etcd": "The output of `backup inspect`, `list` and `diff` with `--json`, for snapshots of etcd",
        }
    }

    fn answer_on_host<'a>(&self, question: &'a [u8], _: &'a File) -> HelperAnswer<'a> {
        let question = question.to_vec();
        Box::pin(async {
            tokio::task::spawn_blocking(move || etcd_kinds::serve_helper_request(&question))
                .await
                .ok()?
        })
    }
}

impl Discovery for Etcd {
    fn discover(&self, args: &DiscoverArgs) -> Option<anyhow::Result<Exit>> {
        (!args.members.is_empty()).then(|| discover::discover(args))
    }
}

impl DoctorRules for Etcd {
    fn side_check(&self, inventory: &runbook::inventory::Inventory) -> Option<runbook::kind::Kind> {
        inventory.services.get(NAME)?;
        Some(etcd_kinds::EtcdMember::ApiCertificates {}.into())
    }

    fn check_backups(
        &self,
        runtime: &tokio::runtime::Runtime,
        doctor: &Doctor,
    ) -> Option<(CheckRow, Option<UsableBackup>)> {
        runtime.block_on(doctor::snapshots(doctor))
    }
}
