//! Runs the scripts on the host of a member, with its variables from the inventory.

use actions::{
    prelude::*,
    program::{message_lines, sh},
};
use etcd_formats::member::ListedMember;
use hosts::{DiscardOutput, HostError, ProgramEnd, Run, RunResult};

/// The scripts get these in capitals. A missing one is empty.
pub const VARS: &[&str] = &[
    "member",
    "client",
    "data_dir",
    "wal_dir",
    "snapshots",
    "settings_file",
    "ca_file",
    "cert_file",
    "key_file",
    "login_file",
    "log_file",
    "api_cert_file",
    "api_key_file",
];
const REQUIRED_VARS: [&str; 3] = ["member", "client", "data_dir"];
const OUTPUT_BYTES_MAX: usize = 64 << 20;

/// The shell function that finds a moved manifest.
pub const FIND_SETTINGS: &str = include_str!("scripts/find-settings.sh");

/// The hosts have no files of ours, so the text of each replaces the line that includes it.
const INCLUDED: [(&str, &str); 9] = [
    (". ./causes.sh\n", include_str!("scripts/causes.sh")),
    (". ./user.sh\n", include_str!("scripts/user.sh")),
    (". ./limits.sh\n", include_str!("scripts/limits.sh")),
    (". ./old-data.sh\n", include_str!("scripts/old-data.sh")),
    (". ./settings.sh\n", include_str!("scripts/settings.sh")),
    (". ./find-settings.sh\n", FIND_SETTINGS),
    (". ./places.sh\n", include_str!("scripts/places.sh")),
    (". ./programs.sh\n", include_str!("scripts/programs.sh")),
    (". ./api-server.sh\n", include_str!("scripts/api-server.sh")),
];

/// Names the variables that the hosts of a group need.
pub fn visit_vars<'a>(group: &'a str, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
    visit(&[], Reference::Group(group));
    REQUIRED_VARS
        .into_iter()
        .for_each(|var| visit(&[], Reference::GroupVar { group, var }));
}

/// The lines `NAME VALUE` that a script has printed. A line without a value does not count.
pub struct Printed(String);

impl Printed {
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let values = self
            .0
            .lines()
            .filter_map(move |line| line.strip_prefix(name)?.strip_prefix(' '));
        values.filter(|value| !value.is_empty())
    }

    pub fn get<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.all(name).next()
    }

    pub fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// Where the script has moved the files that were in its way.
    pub fn kept_paths(&self) -> Option<Vec<String>> {
        self.has("kept")
            .then(|| self.all("kept").map(str::to_owned).collect())
    }

    fn from_result(ran: &RunResult, run: &Run) -> Result<Self, ActionError> {
        match ran.end {
            ProgramEnd::Exited(0) => Ok(Self(String::from_utf8_lossy(&ran.stdout).into_owned())),
            ProgramEnd::Exited(_) => {
                let lines = message_lines(ran);
                // The stack of a panic follows its cause.
                let is_panic = |line: &&String| {
                    line.starts_with("panic: ") || line.starts_with("fatal error: ")
                };
                let cause = lines.iter().find(is_panic).or(lines.last());
                failed(cause.cloned().unwrap_or_else(|| describe_exit(ran, run)))
            }
            _ => in_doubt(describe_exit_and_output(ran, run)),
        }
    }
}

pub struct MemberHost<'a> {
    pub context: Context<'a>,
}

impl<'a> MemberHost<'a> {
    /// The host of the step's row.
    pub fn own(context: &Context<'a>) -> Result<Self, String> {
        Self {
            context: context.for_host(context.host_name, context.host.clone()),
        }
        .checked()
    }

    pub fn named(context: &Context<'a>, name: &'a HostName) -> Result<Self, String> {
        Self {
            context: context.for_host(name, context.env.host(name)?),
        }
        .checked()
    }

    fn checked(self) -> Result<Self, String> {
        match REQUIRED_VARS.iter().find(|var| self.var(var).is_empty()) {
            Some(var) => Err(format!(
                "{} has no `{var}`: add it to the inventory",
                self.name()
            )),
            None => Ok(self),
        }
    }

    pub fn name(&self) -> &str {
        self.context.host_name.as_str()
    }

    pub fn var(&self, name: &str) -> String {
        let inventory = &self.context.env.inventory;
        let value = inventory
            .host_text(self.context.host_name, name)
            .unwrap_or_default();
        match name {
            "data_dir" | "wal_dir" => hosts::without_final_slash(&value).to_owned(),
            _ => value,
        }
    }

    /// Its name and peer address in the inventory.
    pub fn listed(&self) -> ListedMember {
        ListedMember::from_entry(&self.var("member"))
    }

    pub fn database_path(&self) -> String {
        self.var("data_dir") + "/member/snap/db"
    }

    /// A database next to the data, with a name that only this session uses.
    pub fn scratch_file(&self, purpose: &str) -> String {
        format!(
            "{}.{purpose}-{}.db",
            self.var("data_dir"),
            self.context.session_name()
        )
    }

    /// The file that `save-data.sh` writes if the runbook names none.
    pub fn saved_path(&self) -> String {
        self.var("data_dir") + ".survived.db"
    }

    /// Its unit of systemd, if the inventory has one for all hosts.
    fn unit(&self) -> Option<String> {
        let managed = self
            .context
            .env
            .inventory
            .services
            .get("etcd")?
            .managed
            .as_ref()?;
        (managed.manager == runbook::inventory::ServiceManager::Systemd
            && !managed.unit.0.contains("{{"))
        .then(|| managed.unit.0.clone())
    }

    fn command(&self, script: &str, args: &[&str]) -> Run {
        let script = INCLUDED
            .iter()
            .fold(script.to_owned(), |script, (line, text)| {
                script.replace(line, text)
            });
        let mut run = Run::new(
            sh(&script, &[&["sh"], args].concat()),
            self.context.time_left(),
        );
        run.env = VARS
            .iter()
            .map(|name| (name.to_uppercase(), self.var(name)))
            .chain([
                ("SESSION".to_owned(), self.context.session_name()),
                ("UNIT".to_owned(), self.unit().unwrap_or_default()),
            ])
            .collect();
        run.stdout_limit = OUTPUT_BYTES_MAX;
        run
    }

    /// Runs a script without showing its output.
    pub async fn exec(&self, script: &str, args: &[&str]) -> Result<RunResult, HostError> {
        self.context
            .exec(&self.command(script, args), &DiscardOutput)
            .await
    }

    /// Runs a script that only reads.
    pub async fn ask(&self, script: &str, args: &[&str]) -> Result<Printed, String> {
        let run = self.command(script, args);
        Ok(Printed::from_result(
            &self.context.exec(&run, &DiscardOutput).await?,
            &run,
        )?)
    }

    /// Runs a script that changes something. The host keeps it running under the name of the attempt.
    pub async fn change(
        &self,
        attempt: &Context<'_>,
        script: &str,
        args: &[&str],
    ) -> Result<Printed, ActionError> {
        let mut run = self.command(script, args);
        run.detached = attempt.next_detached_id();
        Printed::from_result(&attempt.exec(&run, &attempt.sink).await?, &run)
    }
}
