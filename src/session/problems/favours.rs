//! What an imagined colleague does on a practice cluster, so that nobody needs a second terminal.

use crate::{
    Cause, RowStatus, State,
    decide::{DecideResult, DecisionDraft, not_yet},
};
use runbook::{
    kind::{Command, Kind},
    model::{HostName, LOCAL},
};

/// The host variable with a shell line that switches the host on.
const SWITCH_ON_VAR: &str = "switch_on";
/// The host variable with the file that makes its disk count as full.
const FULL_FILE_VAR: &str = "full_file";

pub struct Favour {
    pub host: HostName,
    /// Completes "Ask a colleague …".
    pub say: String,
    pub kind: Kind,
}

impl State {
    /// The favours that would help now, first those that the current step waits for.
    pub fn favours(&self) -> impl Iterator<Item = Favour> {
        let step = self
            .current_step()
            .filter(|_| self.inventory().practice && !self.runs_side_action());
        let rows = step.into_iter().flat_map(|step| &step.rows);
        let for_rows = rows.filter_map(|row| match &row.status {
            _ if row.stop_cause() == Some(&Cause::DiskFull) => {
                let file = self.inventory().host_text(&row.host, FULL_FILE_VAR)?;
                Some(favour(
                    &row.host,
                    format!("to free space on {}", row.host),
                    ["rm", "-f", &file],
                ))
            }
            RowStatus::InDoubt { attempt, .. } if self.attempts.get(attempt)?.is_host_silent => {
                self.switch_on(&row.host)
            }
            _ => self.switch_on(row.silent_host()?),
        });
        // A safety check may notice that a host is back before its watch does.
        let running = self.unwanted_service().map(|(host, _)| host);
        let away = self.excluded_hosts.iter().filter(move |out| {
            step.is_some()
                && out.repair_note.is_none()
                && !(out.has_returned() || out.has_stayed)
                && running != Some(&out.host)
        });
        for_rows.chain(away.filter_map(|out| self.switch_on(&out.host)))
    }

    fn switch_on(&self, host: &HostName) -> Option<Favour> {
        let line = self.inventory().host_text(host, SWITCH_ON_VAR)?;
        Some(favour(
            host,
            format!("to switch {host} on"),
            ["sh", "-c", &line],
        ))
    }
}

fn favour(host: &HostName, say: String, argv: [&str; 3]) -> Favour {
    Favour {
        host: host.clone(),
        say,
        kind: Command {
            argv: argv.map(Into::into).into(),
            ..Command::default()
        }
        .into(),
    }
}

impl DecisionDraft<'_> {
    pub(crate) fn ask_colleague(&mut self, host: &HostName) -> DecideResult {
        let Some(favour) = self.state.favours().find(|favour| &favour.host == host) else {
            return not_yet(format!("a colleague can do nothing for {host} now"));
        };
        self.start_side_action(&LOCAL.into(), favour.kind)
    }
}
