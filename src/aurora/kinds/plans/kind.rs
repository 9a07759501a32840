//! `plans`: what the engineer is offered after the diagnosis, and what they have chosen.

use super::{OfferPlans, RecordPlan, routes::OfferOutputs};
use crate::outputs::ChosenOutputs;
use actions::prelude::*;

fields! {
    /// The plans of a recovery, before and after the engineer's choice. It changes nothing.
    pub enum Plans {
        /// Check: turns the diagnosis into the answers of two questions, with their words and the recommendation. It always
        /// passes.
        ///
        /// The outputs `plans` and `routes` are lists for a `choice`. The direct route is recommended if only it passes its
        /// checks, unless configuration management is active and no start block holds. Other outputs, each only if it applies:
        /// - `no_login`: why Firstlight cannot make an administrator's calls
        /// - `official_lacks`: every problem that blocks only the official route, in sentences
        /// - `obstacle`: a problem of both routes, or else of the backups, in a sentence
        /// - `no_log_file`: the checks that are left out because a scheduler has no log file
        /// - `wrong_log_file`: the inventory names another file
        /// - `warning`: `official_lacks` and `wrong_log_file` together
        /// - `new_hosts`: the hosts that lack directories, which `new_dirs` lists. Their routes cannot be checked yet
        Offer(OfferPlans),
        /// Check: records the chosen plan with its costs, for the `chosen` of `recovery_plans`.
        /// It takes one of `plan`, `backup` and `moment`.
        ///
        /// Outputs `plan`, with the members of `first` in `recovery_plans`, unless no plans were compared. With `moment`, the
        /// sentences `comes_back`, `also_lost` and `stays_dead` name jobs and changes, if there are any.
        /// `stale` is `yes` if its state is older than `max_age`. With `service`, `risk` says if starts cannot be blocked
        /// while the log is replaced, or if the release was never run with the direct route.
        Record(RecordPlan),
    }
}

impl Spec for Plans {
    fn outputs(&self) -> OutputType {
        match self {
            Self::Offer(_) => OutputType::of::<OfferOutputs>(),
            Self::Record(_) => OutputType::of::<ChosenOutputs>(),
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Offer(_) => "compare the two routes, and list the plans".to_owned(),
            Self::Record(record) => record.describe(),
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        match self {
            Self::Offer(offer) => offer.needed_registers(),
            Self::Record(record) => record.needed_registers(),
        }
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        match self {
            Self::Offer(offer) => visit(&["offer", "service"], Reference::Service(&offer.service)),
            Self::Record(record) => {
                if let Some(service) = &record.service {
                    visit(&["record", "service"], Reference::Service(service));
                }
            }
        }
    }
}

impl Probe for Plans {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match self {
            Self::Offer(offer) => Ok(offer.check(context)),
            Self::Record(record) => record.check(context).await,
        }
    }
}
