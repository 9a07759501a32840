//! `kill_limit`: compares a prediction with the most kills that an answers file allows.

use crate::{
    outputs::{ChosenOutputs, PredictedKills},
    plans::lists_every_task,
    tasks::impact::fetch_live_side,
};
use actions::prelude::*;
use runbook::model::NO_LIMIT;
use text::words::count;

fields! {
    /// Fails if more tasks would be killed than an answers file allows. It counts those of the first implicit reconciliation
    /// and the later ones, as the last page does. Kills that cannot be counted need the limit `any`.
    pub struct KillLimit {
        /// The answer to a question of the type `limit`. If it is empty, a person decides, and the check passes.
        pub at_most: Text,
        /// The register of `plans: record`.
        pub plan: Option<String> = default,
        /// Instead of `plan`: the register of `impact`, `rebuilt_log` or `unknown_tasks`.
        pub predicted: Option<String> = default,
        /// Base URL of the Mesos master. The kills count as known only while it lists every running task.
        pub master: Option<Text> = default,
    }
}

impl Spec for KillLimit {
    fn describe(&self) -> String {
        "no more tasks are killed than an answers file allows".to_owned()
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<ChosenOutputs>(&self.plan),
            read_as::<PredictedKills>(&self.predicted),
        ]
        .concat()
    }
}

impl Probe for KillLimit {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let of_plan = context
            .optional_result(self.plan.as_ref())
            .and_then(|plan: ChosenOutputs| plan.chosen?.plan.facts?.kills);
        let predicted = context
            .optional_result(self.predicted.as_ref())
            .and_then(|killed: PredictedKills| killed.in_all());
        if let Some(master) = self
            .master
            .as_ref()
            .filter(|_| !["", NO_LIMIT].contains(&self.at_most.as_str()))
            && !lists_every_task(&fetch_live_side(context, master.as_str()).await)
        {
            return self.judge(None);
        }
        self.judge(of_plan.or(predicted))
    }
}

impl KillLimit {
    /// `kills` is `None` if they cannot be counted.
    pub fn judge(&self, kills: Option<u64>) -> CheckResult {
        let limit: u64 = match self.at_most.as_str() {
            "" => return Ok(Report::passes("a person confirms the kills")),
            NO_LIMIT => {
                return Ok(Report::passes(
                    "the answers file allows any number of kills",
                ));
            }
            number => parse_number(number, "a number of tasks")?,
        };
        let why = match kills {
            Some(kills) if kills <= limit => {
                return Ok(Report::passes(format!(
                    "it kills {}, and the limit is {limit}",
                    count(kills, "task")
                )));
            }
            Some(kills) => format!(
                "it would kill {}, but the limit is {limit}. To accept that, write `kills_at_most: {kills}` under `inputs:`",
                count(kills, "task")
            ),
            None => format!(
                "the kills cannot be counted, so they may be more than {limit}. Repair the cause, which `firstlight doctor` names, \
                 and begin again. Or write `kills_at_most: {NO_LIMIT}` under `inputs:`"
            ),
        };
        Ok(Report::fails(why).with_cause(Cause::AboveLimit))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_count_within_the_limit_or_any_goes_on() {
        for (limit, kills, passes) in [
            ("7", Some(7), true),
            ("6", Some(7), false),
            ("0", Some(0), true),
            ("1000", None, false),
            ("any", None, true),
            ("", Some(7), true),
        ] {
            let check = KillLimit {
                at_most: limit.into(),
                plan: None,
                predicted: None,
                master: None,
            };
            let report = check.judge(kills).unwrap();
            assert_eq!(
                report.finding == Finding::Holds,
                passes,
                "{limit} {kills:?}"
            );
            assert_eq!(report.seen.contains("write `kills_at_most: "), !passes);
        }
    }
}
