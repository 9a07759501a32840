//! `wait`: waits for some time. A stop request ends it immediately.

use crate::prelude::*;
use text::units::duration;

fields! {
    /// Waits.
    pub struct Wait {
        /// How long, such as `30s`.
        pub r#for: Text,
    }
}

impl Spec for Wait {
    fn describe(&self) -> String {
        format!("wait {}", self.r#for)
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_duration(&self.r#for, &path.key("for"));
    }
}

impl Probe for Wait {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let time = duration::parse(self.r#for.as_str())?;
        tokio::select! {
            () = tokio::time::sleep(time) => Ok(Report::passes(format!("waited {}", time_text(time)))),
            () = context.stop.stopped() => Err("stopped while waiting".to_owned()),
        }
    }

    fn predict(&self) -> Option<ActionPrediction> {
        Some(feasible(format!("would wait {}", self.r#for)))
    }
}
