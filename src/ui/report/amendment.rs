//! How a restored backup differs from the file that the cluster wrote: later changes, holes, repairs and adopted jobs.

use serde::{Deserialize, Serialize};

use super::page::{ReportPage, Tone, plain, strong};
use session::{RecordedAnswer, State};

/// The member `amended` of a chosen entry.
#[derive(Serialize, Deserialize)]
pub struct Amendment {
    changes: Vec<String>,
    /// Jobs whose tasks may have an outdated configuration.
    pub deploy_again: Vec<String>,
}

impl Amendment {
    /// `None` until the choice is permanent.
    pub fn find(state: &State) -> Option<Self> {
        state.passed_point_of_no_return()?;
        state.answers.values().find_map(|answer| match answer {
            RecordedAnswer::Picked { entry, .. } => Self::deserialize(entry.get("amended")?).ok(),
            RecordedAnswer::Text(_) | RecordedAnswer::Secret => None,
        })
    }

    pub fn write(&self, page: &mut ReportPage) {
        page.heading("Added to the backup");
        if !self.deploy_again.is_empty() {
            let jobs = self.deploy_again.join(", ");
            page.notice(
                Tone::Warn,
                strong("Deploy these jobs again:").plain(format!(
                    " {jobs}. Their adopted tasks may have an outdated configuration."
                )),
            );
        }
        page.list(self.changes.iter().map(plain).collect());
    }
}
