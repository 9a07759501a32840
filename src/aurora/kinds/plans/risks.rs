//! What the engineer has to know before the stop, if Firstlight will replace the log.

use actions::prelude::*;
use aurora::releases::{AuroraVersion, TRIED};

pub(super) fn is_untried(release: Option<&str>) -> bool {
    release
        .and_then(AuroraVersion::parse)
        .is_none_or(|release| !release.was_tried())
}

/// For the official route, on which the schedulers run with an empty log.
pub(super) fn of_empty_log(context: &Context<'_>, service: &Text) -> Result<Vec<String>, String> {
    if context.env.service(service)?.runs_held() {
        return Ok(Vec::new());
    }
    let risk = "Starts are NOT BLOCKED while the logs are empty, unless you pause.";
    Ok(vec![risk.to_owned()])
}

/// For a recovered log, and for the direct route.
pub(super) fn of_written_log(
    context: &Context<'_>,
    service: &Text,
    is_direct: bool,
) -> Vec<String> {
    let inventory = &context.env.inventory;
    let mut risks = Vec::new();
    if !inventory.blocks_every_start(service.as_str()) {
        risks.push("Starts CANNOT BE BLOCKED here: tell others to start no scheduler.".to_owned());
    }
    if is_direct && is_untried(crate::site_release(inventory).as_deref()) {
        let tried = TRIED.iter().map(|minor| format!("0.{minor}")).joined(", ");
        risks.push(format!(
            "The direct route was never run with this release, only with {tried}."
        ));
    }
    risks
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
