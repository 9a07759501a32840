//! `write_risks`: what the engineer has to know before the stop, if Firstlight will replace the log.

use actions::prelude::*;
use aurora::releases::{AuroraVersion, TRIED};

fields! {
    /// Says from the inventory whether starts can be blocked, and whether the release was ever run with the direct route.
    /// It always passes. Output `warning`: only if there is a risk.
    pub struct WriteRisks {
        /// The scheduler's service.
        pub service: Text,
        /// `direct` for the direct route. Any other value stands for a recovered log.
        pub route: Text,
        /// True if the schedulers will run with an empty log instead. It then says whether starts stay blocked meanwhile.
        pub empty: bool = default,
    }
}

outputs! {
    struct Outputs {
        warning: Option<String>,
    }
}

pub(super) fn is_untried(release: Option<&str>) -> bool {
    release
        .and_then(AuroraVersion::parse)
        .is_none_or(|release| !release.was_tried())
}

impl Spec for WriteRisks {
    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn describe(&self) -> String {
        format!(
            "say whether starts of {} can be blocked, and whether this release was tried",
            self.service
        )
    }
}

impl Probe for WriteRisks {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        if self.empty {
            let warning = (!context.env.service(&self.service)?.runs_held()).then(|| {
                "Starts are NOT BLOCKED while the logs are empty, unless you pause.".to_owned()
            });
            let seen = warning
                .as_deref()
                .unwrap_or("starts stay blocked")
                .to_owned();
            return Ok(Report::passes(seen).with_outputs(Outputs { warning }.into()));
        }
        let inventory = &context.env.inventory;
        let unblocked = (!inventory.blocks_every_start(self.service.as_str())).then(|| {
            "Starts CANNOT BE BLOCKED here: tell others to start no scheduler.".to_owned()
        });
        let untried = (self.route.0 == super::ROUTE
            && is_untried(crate::site_release(inventory).as_deref()))
        .then(|| {
            let tried = TRIED.iter().map(|minor| format!("0.{minor}")).joined(", ");
            format!("The direct route was never run with this release, only with {tried}.")
        });
        let warning =
            Some(unblocked.iter().chain(&untried).joined(" ")).filter(|text| !text.is_empty());
        Ok(Report::passes(format!(
            "the log is written directly{}",
            phrase(". ", &warning, "")
        ))
        .with_outputs(Outputs { warning }.into()))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_listed_releases_were_tried() {
        assert_eq!(
            [
                Some("0.23.0-SNAPSHOT"),
                Some("0.21.0"),
                Some("unknown"),
                None
            ]
            .map(super::is_untried),
            [false, true, true, true]
        );
    }
}
