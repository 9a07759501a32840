//! `vars`: reads the metrics and flags that a scheduler exports.
//!
//! A missing metric is unknown: this release does not have it, or it is not exported yet.

use std::collections::BTreeMap;

use crate::{client::ClientError, schedulers::api::scheduler_client};
use actions::{context::worse_finding, prelude::*};

/// Returns the base URL of a scheduler's pages. `url` may also be the URL of its API, which is a path below them.
pub(crate) fn base_url(url: &Text) -> &str {
    let url = url.as_str().trim_end_matches('/');
    url.strip_suffix("/api").unwrap_or(url)
}

fields! {
    /// Checks a scheduler's `/vars`.
    pub struct Vars {
        /// Base URL.
        pub url: Text,
        /// Names, and the values that they must have. Separate several allowed values with `|`.
        pub has: BTreeMap<String, Text> = default,
        /// At least one of these must have its value.
        pub any: BTreeMap<String, Text> = default,
        /// Counters, and the number that they must have reached.
        pub at_least: BTreeMap<String, u64> = default,
    }
}

impl Spec for Vars {
    fn outputs(&self) -> OutputType {
        OutputType {
            is_strict: false,
            ..OutputType::named(self.has.keys().chain(self.at_least.keys()))
        }
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.url, ValueFormat::HostUrl)]
    }

    fn describe(&self) -> String {
        let counts = self
            .at_least
            .iter()
            .map(|(name, count)| format!("{name} at least {count}"));
        let parts: Vec<String> = [
            describe_pairs(&self.has, ", "),
            describe_pairs(&self.any, " or "),
        ]
        .into_iter()
        .filter(|part| !part.is_empty())
        .chain(counts)
        .collect();
        format!("GET {}/vars: {}", base_url(&self.url), parts.join(", "))
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.url, &path.key("url"));
        if self.has.is_empty() && self.any.is_empty() && self.at_least.is_empty() {
            checker.report(
                path,
                "there is no value to check: add `has`, `any` or `at_least`",
                None,
            );
        }
    }
}

fn describe_pairs(pairs: &BTreeMap<String, Text>, between: &str) -> String {
    let pairs = pairs
        .iter()
        .map(|(name, value)| format!("{name} = {value}"));
    pairs.joined(between)
}

impl Probe for Vars {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let actual = fetch(context, &self.url).await?;
        let value = |name: &str| actual.values.get(name).map(ToString::to_string);
        let has = self.has.iter().map(|(name, expected)| {
            let passes = value(name).is_some_and(|actual| is_allowed(&actual, expected));
            (name, passes, expected.as_str().replace('|', " or "))
        });
        let at_least = self.at_least.iter().map(|(name, expected)| {
            let passes = value(name)
                .and_then(|actual| actual.parse::<f64>().ok())
                .is_some_and(|actual| actual >= *expected as f64);
            (name, passes, format!("at least {expected}"))
        });
        let (mut lines, mut worst) = (Vec::new(), Finding::Holds);
        for (name, passes, expected) in has.chain(at_least) {
            match value(name) {
                Some(actual) if passes => lines.push(format!("{name} is {actual}")),
                Some(actual) => {
                    lines.insert(0, format!("{name} is {actual}, not {expected}"));
                    worst = Finding::Fails;
                }
                None => {
                    lines.insert(0, format!("{name} is missing"));
                    worst = worse_finding(worst, Finding::Unknown);
                }
            }
        }
        // The result of `any` is unknown only if all its metrics are missing.
        let mut any = Finding::Unknown;
        for (name, expected) in &self.any {
            let Some(actual) = value(name) else {
                lines.push(format!("{name} is missing"));
                continue;
            };
            any = finding_from_bool(any == Finding::Holds || is_allowed(&actual, expected));
            lines.push(format!("{name} is {actual}"));
        }
        if !self.any.is_empty() {
            worst = worse_finding(worst, any);
        }
        let names = self.has.keys().chain(self.at_least.keys());
        let outputs: serde_json::Map<String, Value> = names
            .filter_map(|name| Some((name.clone(), value(name)?.into())))
            .collect();
        Ok(Report::new(worst, lines.join("; "))
            .with_details(lines)
            .with_outputs(outputs.into()))
    }
}

/// Returns whether a value is one of those in `allowed`, which are separated by `|`.
fn is_allowed(value: &str, allowed: &Text) -> bool {
    allowed
        .as_str()
        .split('|')
        .any(|option| option.trim() == value)
}

/// Returns the command-line flags that a scheduler exports.
pub(crate) async fn fetch_flags(
    context: &Context<'_>,
    url: &Text,
) -> Result<aurora::flags::Flags, String> {
    fetch(context, url)
        .await?
        .flags()
        .filter(|flags| !flags.flags.is_empty())
        .ok_or_else(|| format!("/vars of {url} shows no command line"))
}

/// Reads the metrics of a scheduler.
pub(crate) async fn fetch(
    context: &Context<'_>,
    url: &Text,
) -> Result<aurora::vars::Vars, ClientError> {
    scheduler_client(context, url)?.vars().await
}
